//! `time_parser`, and the section `timestamp` of other parsers.

use crate::field::Field;
use crate::settings::{choice, choose, optional, required, time_zone};
use crate::transformer::Edit;
use crate::value::{Value, as_string};
use base::Error;
use config::keys::Keys;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::TimeZone;
use model::go_regex::decode_utf8;
use otel_processors::time_layout::{TimeLayout, unix_ns};

const SECOND_NS: i64 = 1_000_000_000;

/// The epoch layouts, each with the length of its unit in nanoseconds and the number of digits after the decimal point.
const EPOCH_LAYOUTS: &[(&str, (i64, u32))] = &[
    ("s", (SECOND_NS, 0)),
    ("ms", (1_000_000, 0)),
    ("us", (1_000, 0)),
    ("ns", (1, 0)),
    ("s.ms", (SECOND_NS, 3)),
    ("s.us", (SECOND_NS, 6)),
    ("s.ns", (SECOND_NS, 9)),
];

#[derive(Clone, Copy)]
enum LayoutType {
    Strptime,
    Go,
    Epoch,
}

pub fn parser(keys: &Keys) -> Option<Edit> {
    let from = required(keys, "parse_from", Field::parse);
    let location = optional(keys, "location", time_zone);
    let section = keys.section("time_zone_locations");
    let named_zone =
        |(name, _): (String, Keys)| required(&section, &name, time_zone).map(|zone| (name, zone));
    let zones: Vec<_> = section.entries().into_iter().filter_map(named_zone).collect();
    let types =
        [("strptime", LayoutType::Strptime), ("gotime", LayoutType::Go), ("epoch", LayoutType::Epoch)];
    let layout = match choice(keys, "layout_type", &types).unwrap_or(LayoutType::Strptime) {
        LayoutType::Strptime => required(keys, "layout", TimeLayout::strptime),
        LayoutType::Go => required(keys, "layout", |layout| Ok(TimeLayout::go(layout))),
        LayoutType::Epoch => return epoch_parser(keys, from),
    };
    let from = from?;
    let layout = layout?;
    let written = keys.text("layout")?;
    let location =
        location.unwrap_or_else(|| if written.ends_with('Z') { TimeZone::UTC } else { TimeZone::system() });
    Some(Box::new(move |record| {
        let text = decode_utf8(as_string(from.require(record)?)?);
        let named = zones
            .iter()
            .find(|(name, _)| text.split(|c: char| !c.is_alphanumeric()).any(|word| word == name));
        let time = layout.parse(&text, named.map_or(&location, |(_, zone)| zone));
        let time_ns = time.and_then(|time| unix_ns(&time, record.observed_ns));
        record.time_ns = time_ns
            .ok_or_else(|| Error::invalid(format!("the time does not have the layout {written:?}")))?;
        Ok(())
    }))
}

fn epoch_parser(keys: &Keys, from: Option<Field>) -> Option<Edit> {
    let ((unit_ns, digits), from) = required(keys, "layout", |name| choose(name, EPOCH_LAYOUTS)).zip(from)?;
    Some(Box::new(move |record| {
        let time_ns = epoch_ns(from.require(record)?, unit_ns, digits);
        record.time_ns =
            time_ns.ok_or_else(|| Error::invalid("the time is not a number in the unit of the layout"))?;
        Ok(())
    }))
}

fn epoch_ns(value: &Value, unit_ns: i64, digits: u32) -> Option<i64> {
    let text = match value {
        Value::Int(number) => return number.checked_mul(unit_ns),
        Value::Double(number) if digits == 0 => return (*number as i64).checked_mul(unit_ns),
        Value::Double(number) => format!("{number:.*}", digits as usize).into(),
        Value::String(text) => decode_utf8(text),
        _ => return None,
    };
    // As in the Collector, the part after the point counts units: `1.5` in `s.ms` has 5 milliseconds.
    let (whole, part) = if digits == 0 { (&*text, "0") } else { text.split_once('.')? };
    let part_ns = part.parse::<i64>().ok()?.checked_mul(10_i64.pow(9 - digits))?;
    whole.parse::<i64>().ok()?.checked_mul(unit_ns)?.checked_add(part_ns)
}

/// Parses a time of RFC 3339 into Unix nanoseconds.
pub fn rfc3339_ns(text: &[u8]) -> Option<i64> {
    DateTimeParser::new().parse_timestamp(text).ok()?.as_nanosecond().try_into().ok()
}
