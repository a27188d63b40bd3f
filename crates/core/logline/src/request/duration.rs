//! Durations of requests.

/// The unit of a duration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Unit {
    Seconds,
    Milliseconds,
    Microseconds,
    Nanoseconds,
}

/// The words for units in the names of fields.
const NAMES: [(&[&str], Unit); 4] = [
    (&["ms", "msec", "millis", "milliseconds"], Unit::Milliseconds),
    (&["s", "sec", "secs", "seconds"], Unit::Seconds),
    (&["us", "µs", "μs", "usec", "micros", "microseconds"], Unit::Microseconds),
    (&["ns", "nanos", "nanoseconds"], Unit::Nanoseconds),
];

impl Unit {
    /// The number of units in a second.
    pub fn per_second(self) -> u32 {
        match self {
            Self::Seconds => 1,
            Self::Milliseconds => 1_000,
            Self::Microseconds => 1_000_000,
            Self::Nanoseconds => 1_000_000_000,
        }
    }

    pub(crate) fn of_name(name: &str) -> Option<Self> {
        NAMES.iter().find(|(names, _)| names.contains(&name)).map(|(_, unit)| *unit)
    }
}

/// The duration of a request.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Duration {
    /// A finite number of units, not negative.
    pub number: f64,
    /// `None` if neither the value, nor its name, nor the program tells the unit.
    pub unit: Option<Unit>,
}

impl Duration {
    /// The duration in seconds, if its unit is known.
    pub fn seconds(self) -> Option<f64> {
        Some(self.number / f64::from(self.unit?.per_second()))
    }

    /// Reads a number of `unit`, or a value that names its units, such as `1m30s`.
    pub(crate) fn parse(text: &[u8], unit: Option<Unit>) -> Option<Self> {
        let text = str::from_utf8(text).ok()?;
        let duration = match text.parse() {
            Ok(number) => Self { number, unit },
            Err(_) => Self { number: written_seconds(text)?, unit: Some(Unit::Seconds) },
        };
        (duration.number.is_finite() && duration.number >= 0.0).then_some(duration)
    }
}

fn written_seconds(mut text: &str) -> Option<f64> {
    let is_of_number = |character: char| character.is_ascii_digit() || character == '.';
    let mut seconds = 0.0;
    loop {
        let (number, rest) = text.split_at(text.find(|character| !is_of_number(character))?);
        let (unit, rest) = rest.split_at(rest.find(is_of_number).unwrap_or(rest.len()));
        let number: f64 = number.parse().ok()?;
        seconds += match unit.trim() {
            "h" => number * 3600.0,
            "m" => number * 60.0,
            unit => number / f64::from(Unit::of_name(unit)?.per_second()),
        };
        if rest.is_empty() {
            return Some(seconds);
        }
        text = rest;
    }
}
