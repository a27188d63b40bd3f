//! The `retention` key. It combines the settings that Loki, Mimir and Tempo spread over several sections:
//! whether retention is enabled, its periods and its size limits.

use base::Error;
use base::unit::{ByteSize, DAY_NS, Period};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};
use std::fmt;
use std::str::FromStr;

/// Keys of the signals, in the order of [`Retention::by_signal`].
pub const SIGNAL_KEYS: [&str; 3] = ["logs", "metrics", "traces"];
const DEFAULT_KEY: &str = "default";
const FREE_SPACE_KEY: &str = "free_space";
const TOTAL_KEY: &str = "total";

const FOREVER: &str = "forever";
const SEPARATOR: &str = " or ";

/// Minimum age. It catches `6m` written for six months, which means six minutes and would delete almost all
/// data.
const AGE_MIN: Period = Period(DAY_NS);

/// The limits of one signal. Data is deleted when it is beyond either; 0 is no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RetentionLimit {
    /// Age of the oldest data.
    pub age: Period,
    /// Size of the data of all tenants in long-term storage.
    pub size: ByteSize,
}

/// The value of `retention`. The default value means that the key is not set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Retention {
    default: Option<RetentionLimit>,
    signals: [Option<RetentionLimit>; 3],
    /// Space that stays free on the disk of the blocks.
    pub free_space: Option<ByteSize>,
    /// Size of the blocks and key indexes of all signals together; 0 is no limit.
    pub total: Option<ByteSize>,
}

impl Retention {
    /// The limits of logs, metrics and traces; `None` for a signal about which the value says nothing.
    pub fn by_signal(&self) -> [Option<RetentionLimit>; 3] {
        self.signals.map(|limit| limit.or(self.default))
    }

    /// Whether the key has a value.
    pub fn is_set(&self) -> bool {
        *self != Self::default()
    }

    /// Returns this value with the limits of `earlier` that it does not name. A plain `forever` lifts them all.
    #[must_use]
    pub fn over(&self, earlier: &Self) -> Self {
        let forever = Self { default: Some(RetentionLimit::default()), ..Self::default() };
        if *self == forever {
            return forever;
        }
        let named = self.by_signal();
        let before = earlier.by_signal();
        Self {
            default: None,
            signals: std::array::from_fn(|signal| named[signal].or(before[signal])),
            free_space: self.free_space.or(earlier.free_space),
            total: self.total.or(earlier.total),
        }
    }

    /// Reads the key as it is in a file.
    ///
    /// # Errors
    /// A sentence with the wrong value and the right form.
    pub fn from_value(value: &Value) -> Result<Self, Error> {
        let mut retention = Self::default();
        let Value::Object(keys) = value else {
            retention.default = text_of(value).map(|text| text.parse()).transpose()?;
            return Ok(retention);
        };
        for (key, value) in keys {
            let text = text_of(value);
            let limit = || text.as_deref().map(str::parse::<RetentionLimit>).transpose();
            let size = || text.as_deref().map(|text| size_of_key(key, text)).transpose();
            match (key.as_str(), SIGNAL_KEYS.iter().position(|signal| signal == key)) {
                (_, Some(signal)) => retention.signals[signal] = limit()?,
                (DEFAULT_KEY, _) => retention.default = limit()?,
                (FREE_SPACE_KEY, _) => retention.free_space = size()?,
                (TOTAL_KEY, _) => retention.total = size()?,
                _ => {
                    return Err(Error::invalid(format!(
                        "{key:?} is no key of this section; its keys are logs, metrics, traces, default, total and free_space"
                    )));
                }
            }
        }
        Ok(retention)
    }

    fn to_value(&self) -> Value {
        let text = |limit: Option<RetentionLimit>| limit.map(|limit| limit.to_string());
        if self.signals == [None; 3] && self.free_space.is_none() && self.total.is_none() {
            return text(self.default).unwrap_or_default().into();
        }
        let others = [
            (DEFAULT_KEY, text(self.default)),
            (FREE_SPACE_KEY, self.free_space.map(|size| size.to_string())),
            (TOTAL_KEY, self.total.map(|size| size.to_string())),
        ];
        let keys = SIGNAL_KEYS.into_iter().zip(self.signals.map(text)).chain(others);
        Map::from_iter(keys.filter_map(|(key, text)| Some((key.to_owned(), text?.into())))).into()
    }
}

/// The text of a value; `None` if it is empty.
fn text_of(value: &Value) -> Option<String> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text.trim().to_owned()).filter(|text| !text.is_empty()),
        other => Some(other.to_string()),
    }
}

/// Parses a size, whose unit must end with `B`. Without that rule `6M` and `30` would be sizes, although they
/// may be meant as months and days.
fn size_of(text: &str) -> Option<ByteSize> {
    text.parse().ok().filter(|_| text.ends_with(['B', 'b']))
}

fn size_of_key(key: &str, text: &str) -> Result<ByteSize, Error> {
    let none = (text == "0").then_some(ByteSize(0));
    size_of(text)
        .or(none)
        .ok_or_else(|| Error::invalid(format!("{key} is {text:?}; write a size such as 20GB")))
}

impl FromStr for RetentionLimit {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        if text == FOREVER {
            return Ok(Self::default());
        }
        let mut age = None;
        let mut size = None;
        for part in text.split(SEPARATOR).map(str::trim) {
            match (part.parse::<Period>(), size_of(part)) {
                (Ok(period), _) if !period.is_zero() && period < AGE_MIN => {
                    return Err(Error::invalid(format!(
                        "{part} is less than the minimum of 1d; `m` means minutes, so write months as days, such as 180d"
                    )));
                }
                (Ok(period), _) if age.is_none() => age = Some(period),
                (_, Some(bytes)) if size.is_none() => size = Some(bytes),
                _ => {
                    return Err(Error::invalid(format!(
                        "{text:?} is not a retention; write an age such as 30d, a size such as 200GB, both as `30d or 200GB`, or forever, \
                         and use keys such as retention.logs for one signal"
                    )));
                }
            }
        }
        Ok(Self { age: age.unwrap_or_default(), size: size.unwrap_or_default() })
    }
}

impl fmt::Display for RetentionLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let age = match self.age.ns() {
            0 => None,
            ns if ns % DAY_NS == 0 => Some(format!("{}d", ns / DAY_NS)),
            _ => Some(self.age.to_string()),
        };
        let parts = Vec::from_iter(age.into_iter().chain((self.size.0 > 0).then(|| self.size.to_string())));
        if parts.is_empty() { f.write_str(FOREVER) } else { f.write_str(&parts.join(SEPARATOR)) }
    }
}

impl Serialize for Retention {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.to_value().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Retention {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::from_value(&Value::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Retention, Error> {
        Retention::from_value(&crate::yaml::parse(&format!("key: {text}")).unwrap()["key"])
    }

    #[test]
    fn each_form_gives_the_limits_of_the_signals_and_is_read_back() {
        for (text, expected) in [
            ("30d", ["30d", "30d", "30d"]),
            ("200GB or 2w", ["14d or 200GB"; 3]),
            ("0", ["forever"; 3]),
            ("''", [""; 3]),
            ("{default: 36h, metrics: forever, traces: 5GB}", ["1d12h", "forever", "5GB"]),
            ("{logs: 1y or 1TB, traces: null, free_space: 20GB, total: 2TB}", ["365d or 1TB", "", ""]),
        ] {
            let retention = read(text).unwrap();
            let limits =
                retention.by_signal().map(|limit| limit.map(|it| it.to_string()).unwrap_or_default());
            assert_eq!(limits, expected, "{text}");
            assert_eq!(Retention::from_value(&retention.to_value()).unwrap(), retention, "{text}");
        }
    }

    #[test]
    fn a_change_keeps_the_limits_that_it_does_not_name() {
        let earlier = read("{logs: 9d, total: 5GB}").unwrap();
        for (change, expected) in [
            ("{traces: 2d}", "{logs: 9d, traces: 2d, total: 5GB}"),
            ("30d", "{logs: 30d, metrics: 30d, traces: 30d, total: 5GB}"),
            ("{total: 0}", "{logs: 9d, total: 0}"),
            ("forever", "forever"),
        ] {
            assert_eq!(read(change).unwrap().over(&earlier), read(expected).unwrap(), "{change}");
        }
    }

    #[test]
    fn a_value_that_could_be_meant_differently_is_rejected() {
        for text in [
            "30",
            "6m",
            "6M",
            "-30d",
            "200G",
            "30d or 60d",
            "1GB or 2GB",
            "true",
            "[30d]",
            "{log: 30d}",
            "{logs: {age: 30d}}",
            "{free_space: 20}",
            "{total: 30d}",
        ] {
            assert!(read(text).is_err(), "{text}");
        }
    }
}
