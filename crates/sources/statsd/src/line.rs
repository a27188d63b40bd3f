//! The syntax of a metric: `name:value|type|@rate|#tag:value`.

use std::borrow::Cow;

/// Lowest sample rate. It keeps the sums of weights finite.
const RATE_MIN: f64 = 1e-9;

/// The type of a metric, as `match_metric_type` names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricType {
    Counter,
    Gauge,
    Observer,
    Set,
}

#[derive(Clone, Copy, Debug)]
pub struct Value<'a> {
    pub kind: MetricType,
    /// The value as it was sent.
    pub text: &'a str,
    /// The value, in seconds for a timer, and 0 for a set.
    pub number: f64,
    /// The inverse of the sample rate.
    pub weight: f64,
}

/// Name and value of a tag. Both may be empty.
pub type Tag<'a> = (&'a str, &'a str);

#[derive(Debug)]
pub struct Line<'a> {
    pub name: Cow<'a, str>,
    pub tags: Vec<Tag<'a>>,
    pub values: Vec<Value<'a>>,
}

impl<'a> Line<'a> {
    pub fn parse(text: &'a str) -> Option<Self> {
        let (name, rest) = text.split_once(':')?;
        let (name, name_tags) = split_name(name);
        let mut line = Self { name, tags: tags(name_tags, '=').collect(), values: Vec::new() };
        // Plain StatsD can put several values on a line, as in `1|c:2|ms` or `1|c|@0.1:2|ms`, so a colon in
        // the type or in the rate after it starts another value. Later colons belong to DogStatsD tags and
        // extensions such as `|c:CONTAINER`.
        let mut parts = rest.split('|').skip(1);
        let has_several = parts.next()?.contains(':')
            || parts.next().is_some_and(|rate| rate.starts_with('@') && rate.contains(':'));
        if has_several {
            rest.split(':').try_for_each(|part| line.add(part))?;
        } else {
            line.add(rest)?;
        }
        (!line.name.is_empty()).then_some(line)
    }

    /// Parses one `value|type|@rate|#tags` group. Except for sets, `value` can be a list such as `1:2:3`.
    fn add(&mut self, text: &'a str) -> Option<()> {
        let mut parts = text.split('|');
        let values = parts.next()?;
        let (kind, divisor) = match parts.next()? {
            "c" => (MetricType::Counter, 1.0),
            "g" => (MetricType::Gauge, 1.0),
            "ms" => (MetricType::Observer, 1000.0),
            "h" | "d" => (MetricType::Observer, 1.0),
            "s" => (MetricType::Set, 1.0),
            _ => return None,
        };
        let mut weight = 1.0;
        for part in parts {
            if let Some(rate) = part.strip_prefix('@') {
                let rate = finite(rate).filter(|rate| *rate == 0.0 || *rate >= RATE_MIN)?;
                weight = if rate == 0.0 { 1.0 } else { rate.recip() };
            } else if let Some(list) = part.strip_prefix('#') {
                self.tags.extend(tags(list, ':'));
            }
        }
        if kind == MetricType::Set {
            self.values.push(Value { kind, text: values, number: 0.0, weight });
            return Some(());
        }
        for text in values.split(':') {
            self.values.push(Value { kind, text, number: finite(text)? / divisor, weight });
        }
        Some(())
    }
}

fn finite(text: &str) -> Option<f64> {
    text.parse().ok().filter(|number: &f64| number.is_finite())
}

/// Separates the tags of SignalFx (`a[k=v]b`), InfluxDB (`a,k=v`) and Librato (`a#k=v`) from a name.
fn split_name(name: &str) -> (Cow<'_, str>, &str) {
    if let Some((before, rest)) = name.split_once('[')
        && let Some((tags, after)) = rest.split_once(']')
    {
        return ([before, after].concat().into(), tags);
    }
    let (name, tags) = name.split_once([',', '#']).unwrap_or((name, ""));
    (name.into(), tags)
}

pub fn tags(list: &str, separator: char) -> impl Iterator<Item = Tag<'_>> {
    let tags = list.split(',').map(|tag| tag.trim_start_matches('#')).filter(|tag| !tag.is_empty());
    tags.map(move |tag| tag.split_once(separator).unwrap_or((tag, "")))
}

/// Converts a name to a Prometheus name as statsd_exporter does. Each invalid character becomes `_`, a run of
/// dashes becomes a single `_`, and a leading digit gets the prefix `_`.
pub fn escape(name: &str) -> Cow<'_, str> {
    let is_valid = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let begins_with_digit = name.starts_with(|c: char| c.is_ascii_digit());
    if !begins_with_digit && name.chars().all(is_valid) {
        return name.into();
    }
    let kept = name.char_indices().filter(|(at, c)| *c != '-' || !name[..*at].ends_with('-'));
    let replaced = kept.map(|(_, c)| if is_valid(c) { c } else { '_' });
    begins_with_digit.then_some('_').into_iter().chain(replaced).collect()
}
