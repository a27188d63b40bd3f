//! Events and service checks of DogStatsD, which become log lines.

use crate::line::{self, Line, MetricType, Tag, Value};
use base::unit::SECOND_NS;
use std::collections::BTreeMap;

/// An event or a service check.
#[derive(Clone, Debug, PartialEq)]
pub struct Event {
    /// Unix nanoseconds.
    pub ts_ns: i64,
    pub text: String,
    /// Tags and attributes, with valid label names.
    pub metadata: BTreeMap<String, String>,
}

impl Event {
    /// Parses `5,4}:title|text|t:error`, which follows `_e{`.
    pub(crate) fn parse(text: &str, now_ns: i64) -> Option<Self> {
        let (lengths, rest) = text.split_once("}:")?;
        let (title_length, body_length) = lengths.split_once(',')?;
        let (title, rest) = split_part(rest, title_length.parse().ok()?)?;
        let (body, rest) = split_part(rest, body_length.parse().ok()?)?;
        let text =
            if body.is_empty() || body == title { title.to_owned() } else { format!("{title}: {body}") };
        let (mut event, _) = Self::new("event", &text, rest, now_ns)?;
        let level = match event.metadata.get("alert_type").map(String::as_str) {
            Some("error") => "error",
            Some("warning") => "warn",
            _ => "info",
        };
        event.set("level", level);
        Some(event)
    }

    /// Parses `name|2|m:message`, which follows `_sc|`. Also returns the status as a gauge.
    pub(crate) fn parse_check(text: &str, now_ns: i64) -> Option<(Self, Line<'_>)> {
        let (text, message) = text.split_once("|m:").unwrap_or((text, ""));
        let mut parts = text.splitn(3, '|');
        let name = parts.next().filter(|name| !name.is_empty())?;
        let code = parts.next()?;
        let (number, status, level) = match code {
            "0" => (0.0, "OK", "info"),
            "1" => (1.0, "WARNING", "warn"),
            "2" => (2.0, "CRITICAL", "error"),
            "3" => (3.0, "UNKNOWN", "warn"),
            _ => return None,
        };
        // Clients append their origin after the message.
        let end = ["|c:", "|e:", "|card:"].iter().filter_map(|mark| message.find(mark)).min();
        let text = match &message[..end.unwrap_or(message.len())] {
            "" => format!("{name} is {status}"),
            message => format!("{name} is {status}: {}", message.replace("m\\:", "m:")),
        };
        let (mut event, tags) = Self::new("service_check", &text, parts.next().unwrap_or_default(), now_ns)?;
        event.set("level", level);
        let values = vec![Value { kind: MetricType::Gauge, text: code, number, weight: 1.0 }];
        Some((event, Line { name: name.into(), tags, values }))
    }

    fn new<'a>(kind: &str, text: &str, attributes: &'a str, now_ns: i64) -> Option<(Self, Vec<Tag<'a>>)> {
        let mut event = Self { ts_ns: now_ns, text: text.replace("\\n", "\n"), metadata: BTreeMap::new() };
        let mut tags = Vec::new();
        for part in attributes.split('|') {
            match part.split_once(':') {
                _ if part.starts_with('#') => tags.extend(line::tags(part, ':')),
                // Add the sub-second part of the arrival time, so that identical events within one second stay distinct.
                Some(("d", seconds)) => {
                    event.ts_ns = seconds
                        .parse::<i64>()
                        .ok()?
                        .checked_mul(SECOND_NS)?
                        .checked_add(now_ns % SECOND_NS)?;
                }
                Some(("h", host)) => tags.push(("host", host)),
                Some(("k", key)) => event.set("aggregation_key", key),
                Some(("p", priority)) => event.set("priority", priority),
                Some(("s", source)) => event.set("source_type", source),
                Some(("t", alert_type)) => event.set("alert_type", alert_type),
                _ => {}
            }
        }
        for (name, value) in &tags {
            event.set(name, if value.is_empty() { "true" } else { value });
        }
        event.set("statsd_type", kind);
        Some((event, tags))
    }

    fn set(&mut self, name: &str, value: &str) {
        let name = wire::label_name::normalize(name.as_bytes()).unwrap_or("tag".into());
        self.metadata.insert(name.into_owned(), value.to_owned());
    }
}

/// Splits at the `|` that follows a text of `length` bytes. Some clients count UTF-16 code units instead.
fn split_part(text: &str, length: usize) -> Option<(&str, &str)> {
    let split = |at: usize| match text.split_at_checked(at)? {
        (part, "") => Some((part, "")),
        (part, rest) => Some((part, rest.strip_prefix('|')?)),
    };
    split(length).or_else(|| {
        let mut units = 0;
        let (at, last) = text.char_indices().find(|(_, c)| {
            units += c.len_utf16();
            units == length
        })?;
        split(at + last.len_utf8())
    })
}
