//! The Collector's layouts of times, for OTTL and the operators of log receivers.

use base::{Error, Result};
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};

/// A time without a year may be this far in the future. A later one belongs to the year before.
const FUTURE_NS_MAX: i64 = 7 * 86_400 * 1_000_000_000;

/// Layout directives with their Go equivalents. In both notations, fractional seconds follow a dot.
const DIRECTIVES: &[(char, &str)] = &[
    ('Y', "2006"),
    ('y', "06"),
    ('m', "01"),
    ('o', "_1"),
    ('q', "1"),
    ('b', "Jan"),
    ('h', "Jan"),
    ('B', "January"),
    ('d', "02"),
    ('e', "_2"),
    ('g', "2"),
    ('a', "Mon"),
    ('A', "Monday"),
    ('H', "15"),
    ('I', "03"),
    ('l', "3"),
    ('p', "PM"),
    ('P', "pm"),
    ('M', "04"),
    ('S', "05"),
    ('L', "000"),
    ('f', "000000"),
    ('s', "000000000"),
    ('z', "-0700"),
    ('Z', "MST"),
    ('i', "-07"),
    ('j', "-07:00"),
    ('k', "-07:00:00"),
    ('w', "-070000"),
    ('D', "01/02/06"),
    ('x', "01/02/06"),
    ('F', "2006-01-02"),
    ('T', "15:04:05"),
    ('X', "15:04:05"),
    ('r', "03:04:05 pm"),
    ('R', "15:04"),
    ('n', "\n"),
    ('t', "\t"),
    ('%', "%"),
    ('c', "Mon Jan 02 15:04:05 2006"),
];

/// Directives that accept more forms when parsing than they produce when formatting. Each entry has the
/// letters of the directives and their Go forms, which are tried in order.
const LENIENT: &[(&str, &[&str])] = &[
    ("Lfs", &["999999999"]),
    ("z", &["Z0700", "Z07:00", "Z07"]),
    ("m", &["01", "1"]),
    ("o", &["1"]),
    ("d", &["02", "_2"]),
    ("I", &["03", "3"]),
    ("M", &["04", "4"]),
    ("S", &["05", "5"]),
    ("F", &["2006-1-2"]),
    ("Dx", &["1/2/2006", "1/2/06"]),
    ("r", &["3:4:5 pm"]),
    ("c", &["Mon Jan 2 15:4:5 2006"]),
];

/// A layout for reading times.
#[derive(Clone, Debug)]
pub struct TimeLayout {
    /// Layouts of Go that are tried in order.
    alternatives: Vec<String>,
}

impl TimeLayout {
    /// Takes a layout of Go, such as `2006-01-02`.
    pub fn go(layout: &str) -> Self {
        Self { alternatives: vec![layout.to_owned()] }
    }

    /// Translates a layout with directives, such as `%Y-%m-%d`.
    ///
    /// # Errors
    /// An unknown directive.
    pub fn strptime(format: &str) -> Result<Self> {
        let zone_forms = if format.contains("%z") { 3 } else { 1 };
        // Each form of `%z` is combined with the first form of all other directives, and then with their
        // second. For example, `%m/%d` gives the layouts `01/02` and `1/_2`.
        let alternative = |number: usize| {
            translate(format, |directive| {
                let (_, forms) = LENIENT.iter().find(|(names, _)| names.contains(directive))?;
                let form = if directive == 'z' { number % zone_forms } else { number / zone_forms };
                forms.get(form).or(forms.last()).copied()
            })
        };
        Ok(Self { alternatives: (0..2 * zone_forms).map(alternative).collect::<Result<_>>()? })
    }

    /// Parses `text`. A time that names no zone is in `zone`.
    pub fn parse(&self, text: &str, zone: &TimeZone) -> Option<ZonedDateTime> {
        self.alternatives.iter().find_map(|layout| parse_in_named_zone(layout, text, zone))
    }
}

/// Parses a time, and resolves its zone abbreviation if the layout has one (`MST`) and no numeric offset. An
/// abbreviation that `zone` does not use must be the name of a zone, such as `UTC`; otherwise the result is
/// `None`.
fn parse_in_named_zone(layout: &str, text: &str, zone: &TimeZone) -> Option<ZonedDateTime> {
    let time = template::parse_time(layout, text, zone)?;
    if !layout.contains("MST")
        || layout.contains("07")
        || text.contains(time.time_zone().to_offset_info(time.timestamp()).abbreviation())
    {
        return Some(time);
    }
    let mut words = text.rsplit(|letter: char| !letter.is_ascii_uppercase()).filter(|word| word.len() >= 3);
    template::parse_time(layout, text, &words.find_map(|word| TimeZone::get(word).ok())?)
}

/// Translates a layout with directives into the layout of Go that writes the same.
pub(crate) fn go_layout(format: &str) -> Result<String> {
    translate(format, |_| None)
}

fn translate(format: &str, preferred: impl Fn(char) -> Option<&'static str>) -> Result<String> {
    let mut out = String::with_capacity(2 * format.len());
    let mut letters = format.chars();
    while let Some(letter) = letters.next() {
        if letter != '%' {
            out.push(letter);
            continue;
        }
        let directive = letters.next().unwrap_or('%');
        let known =
            preferred(directive).or_else(|| Some(DIRECTIVES.iter().find(|(name, _)| *name == directive)?.1));
        out.push_str(known.ok_or_else(|| Error::invalid(format!("there is no directive %{directive}")))?);
    }
    Ok(out)
}

/// Converts a parsed time to Unix nanoseconds. A missing year is taken from `now_ns`.
pub fn unix_ns(time: &ZonedDateTime, now_ns: i64) -> Option<i64> {
    let ns = |time: &ZonedDateTime| i64::try_from(time.timestamp().as_nanosecond()).ok();
    if time.year() != 0 {
        return ns(time);
    }
    let latest_ns = now_ns.saturating_add(FUTURE_NS_MAX);
    let year = time.time_zone().to_datetime(Timestamp::from_nanosecond(now_ns.into()).ok()?).year();
    let in_year = |year| {
        ns(&time
            .datetime()
            .with()
            .year(year)
            .build()
            .ok()?
            .to_zoned_datetime(time.time_zone().clone())
            .ok()?)
    };
    in_year(year).filter(|ns| *ns <= latest_ns).or_else(|| in_year(year - 1))
}
