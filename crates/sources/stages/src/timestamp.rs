//! `timestamp`: sets the time of lines by an extracted value.

use super::{Stage, StageContext};
use crate::entry::Entry;
use agent_config::TimestampStageConfig;
use base::unit::{DAY_NS, SECOND_NS};
use base::{Clock, Error, Result};
use jiff::tz::TimeZone;
use jiff::{Timestamp as Instant, ZonedDateTime};
use model::Labels;
use std::collections::HashMap;
use std::sync::Arc;

/// Layouts that have a name.
const LAYOUTS: &[(&str, &str)] = &[
    ("ANSIC", "Mon Jan _2 15:04:05 2006"),
    ("UnixDate", "Mon Jan _2 15:04:05 MST 2006"),
    ("RubyDate", "Mon Jan 02 15:04:05 -0700 2006"),
    ("RFC822", "02 Jan 06 15:04 MST"),
    ("RFC822Z", "02 Jan 06 15:04 -0700"),
    ("RFC850", "Monday, 02-Jan-06 15:04:05 MST"),
    ("RFC1123", "Mon, 02 Jan 2006 15:04:05 MST"),
    ("RFC1123Z", "Mon, 02 Jan 2006 15:04:05 -0700"),
    ("RFC3339", "2006-01-02T15:04:05Z07:00"),
    ("RFC3339Nano", "2006-01-02T15:04:05.999999999Z07:00"),
];
/// Streams whose last time is remembered.
const STREAMS_MAX: usize = 10_000;

/// The stage `timestamp`.
pub struct Timestamp {
    source: String,
    formats: Vec<Format>,
    zone: TimeZone,
    /// The last time of each stream, for `action_on_failure: fudge`. A line whose time cannot be parsed gets
    /// this time plus 1 ns. `None` for `skip`.
    last: Option<HashMap<Labels, i64>>,
    clock: Clock,
    /// The time format in the status, for lines that match and for the others.
    format_name: Arc<str>,
    mismatch_name: Arc<str>,
}

#[derive(Clone, Debug)]
enum Format {
    /// A Unix timestamp. The value is the length of its unit in nanoseconds.
    Unix(i64),
    Layout(String),
}

impl Timestamp {
    pub fn new(config: &TimestampStageConfig, context: &StageContext) -> Result<Self> {
        if config.source.is_empty() || config.format.is_empty() {
            return Err(Error::invalid("set source and format"));
        }
        let zone = match config.location.as_str() {
            "" => TimeZone::UTC,
            name => TimeZone::get(name)
                .map_err(|error| Error::invalid(format!("location {name:?}")).with_source(error))?,
        };
        let last = match config.action_on_failure.as_str() {
            "fudge" => Some(HashMap::new()),
            "skip" => None,
            other => {
                return Err(Error::invalid(format!(
                    "action_on_failure must be fudge or skip, not {other:?}"
                )));
            }
        };
        let formats = std::iter::once(&config.format).chain(&config.fallback_formats);
        Ok(Self {
            source: config.source.clone(),
            formats: formats.map(|text| Format::new(text)).collect(),
            zone,
            last,
            clock: context.clock.clone(),
            format_name: config.format.as_str().into(),
            mismatch_name: format!("no match of {}", config.format).into(),
        })
    }
}

impl Stage for Timestamp {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let text = entry.extracted.text(&self.source);
        let now_ns = self.clock.now_ns();
        let parse =
            |text: &str| self.formats.iter().find_map(|format| format.parse(text, &self.zone, now_ns));
        let found = text.and_then(|text| parse(&text));
        let format = if found.is_some() { &self.format_name } else { &self.mismatch_name };
        entry.note(|decisions| decisions.note_time(format, found.is_some()));
        let Some(last) = &mut self.last else {
            entry.ts_ns = found.unwrap_or(entry.ts_ns);
            return Some(entry);
        };
        if let Some(ts_ns) = found {
            if last.len() >= STREAMS_MAX {
                last.clear();
            }
            last.insert(entry.labels.build(), ts_ns);
            entry.ts_ns = ts_ns;
        } else if let Some(ts_ns) = last.get_mut(&entry.labels.build()) {
            *ts_ns = ts_ns.saturating_add(1);
            entry.ts_ns = *ts_ns;
        }
        Some(entry)
    }
}

impl Format {
    fn new(text: &str) -> Self {
        match text {
            "Unix" => Self::Unix(SECOND_NS),
            "UnixMs" => Self::Unix(1_000_000),
            "UnixUs" => Self::Unix(1_000),
            "UnixNs" => Self::Unix(1),
            _ => {
                let layout =
                    LAYOUTS.iter().find(|(name, _)| *name == text).map_or(text, |(_, layout)| layout);
                Self::Layout(layout.to_owned())
            }
        }
    }

    /// Parses `text` into Unix nanoseconds. A date without a year gets the latest year that puts it at most
    /// one day in the future.
    fn parse(&self, text: &str, zone: &TimeZone, now_ns: i64) -> Option<i64> {
        let layout = match self {
            Self::Unix(unit_ns) => return unix_ns(text, *unit_ns),
            Self::Layout(layout) => layout,
        };
        let is_rfc3339 = layout.starts_with("2006-01-02T15:04:05") && layout.ends_with("Z07:00");
        if is_rfc3339 && let Some(ts_ns) = rfc3339_ns(text) {
            return Some(ts_ns);
        }
        let time = template::parse_time(layout, text, zone)?;
        if time.year() != 0 {
            return to_ns(&time);
        }
        let now = Instant::from_nanosecond(now_ns.saturating_add(DAY_NS).into())
            .ok()?
            .to_zoned_datetime(zone.clone());
        let in_year = |year: i16| {
            time.datetime().with().year(year).build().ok()?.to_zoned_datetime(time.time_zone().clone()).ok()
        };
        let this_year = in_year(now.year()).filter(|time| *time <= now);
        to_ns(&this_year.or_else(|| in_year(now.year() - 1))?)
    }
}

fn to_ns(time: &ZonedDateTime) -> Option<i64> {
    i64::try_from(time.timestamp().as_nanosecond()).ok()
}

/// Unix nanoseconds of a number such as `1562708916.000000123` in a unit.
fn unix_ns(text: &str, unit_ns: i64) -> Option<i64> {
    let (whole, fraction) = text.trim().split_once('.').unwrap_or((text.trim(), ""));
    let mut ns = whole.parse::<i64>().ok()?.checked_mul(unit_ns)?;
    let mut digit_ns = unit_ns;
    for digit in fraction.chars() {
        digit_ns /= 10;
        ns = ns.checked_add(i64::from(digit.to_digit(10)?) * digit_ns)?;
    }
    Some(ns)
}

/// Unix nanoseconds of a time such as `2019-01-01T01:00:00.000000001Z`.
pub fn rfc3339_ns(text: &str) -> Option<i64> {
    // The parser accepts more than RFC 3339, so first check that the separator follows a date of ten
    // characters.
    let is_plain = text.as_bytes().get(10).is_some_and(|byte| matches!(byte, b'T' | b't' | b' '));
    let instant: Instant = is_plain.then(|| text.parse().ok())??;
    i64::try_from(instant.as_nanosecond()).ok()
}
