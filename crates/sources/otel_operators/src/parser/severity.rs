//! `severity_parser`, and the section `severity` of other parsers.

use crate::field::Field;
use crate::settings::{choice, required};
use crate::transformer::Edit;
use crate::value::Value;
use base::Error;
use config::keys::Keys;
use model::go_regex::decode_utf8;
use std::borrow::Cow;
use std::collections::HashMap;
use std::ops::RangeInclusive;

/// Names of the OTLP severity numbers 1 to 24.
const NAMES: [&str; 24] = [
    "TRACE", "TRACE2", "TRACE3", "TRACE4", "DEBUG", "DEBUG2", "DEBUG3", "DEBUG4", "INFO", "INFO2", "INFO3",
    "INFO4", "WARN", "WARN2", "WARN3", "WARN4", "ERROR", "ERROR2", "ERROR3", "ERROR4", "FATAL", "FATAL2",
    "FATAL3", "FATAL4",
];

#[derive(Default)]
struct Mapping {
    /// Severity numbers by words in lower case.
    words: HashMap<String, u8>,
    /// Number ranges with their severities, sorted by width. The narrowest range that contains a number wins.
    ranges: Vec<(RangeInclusive<i64>, u8)>,
}

pub fn parser(keys: &Keys) -> Option<Edit> {
    let mut mapping = Mapping::default();
    let levels = keys.section("mapping");
    let names = Mapping::preset(false);
    for (name, _) in levels.entries() {
        // The Collector maps the values of any other name, such as `warning` or `critical`, to no severity.
        let severity = names.find(&name.to_lowercase()).unwrap_or_else(|| {
            tracing::warn!("{}: {name} is not a severity, so its values get none; use trace, debug, info, warn, error or fatal", levels.path());
            0
        });
        levels.items(&name).iter().for_each(|item| mapping.add(item, severity));
    }
    mapping.ranges.sort_by_key(|(range, _)| range.end().abs_diff(*range.start()));
    // `None` means no preset. Otherwise the flag says whether the preset has the synonyms `warning` and
    // `err`.
    let presets = [("default", Some(true)), ("otel", Some(false)), ("aliases", Some(false)), ("none", None)];
    let preset =
        choice(keys, "preset", &presets).unwrap_or(Some(true)).map(Mapping::preset).unwrap_or_default();
    let overwrites_text = keys.flag("overwrite_text").unwrap_or(false);
    let from = required(keys, "parse_from", Field::parse)?;
    let mut lower = String::new();
    Some(Box::new(move |record| {
        let word = match from.require(record)? {
            Value::String(word) | Value::Bytes(word) => decode_utf8(word).into_owned(),
            Value::Int(number) => number.to_string(),
            Value::Double(number) if number.fract() == 0.0 => number.to_string(),
            _ => return Err(Error::invalid("the severity is neither a string nor a whole number")),
        };
        lower.clear();
        if word.is_ascii() {
            lower.push_str(&word);
            lower.make_ascii_lowercase();
        } else {
            lower.extend(word.chars().flat_map(char::to_lowercase));
        }
        record.severity = mapping.find(&lower).or_else(|| preset.find(&lower)).unwrap_or(0);
        record.severity_text = match record.severity.checked_sub(1) {
            Some(at) if overwrites_text || word.is_empty() => Cow::Borrowed(NAMES[usize::from(at)]),
            _ => Cow::Owned(word),
        };
        Ok(())
    }))
}

impl Mapping {
    fn preset(has_synonyms: bool) -> Self {
        let mut words = HashMap::new();
        for (name, severity) in NAMES.iter().map(|name| name.to_lowercase()).zip(1_u8..) {
            if has_synonyms {
                words.insert(name.replace("warn", "warning").replace("error", "err"), severity);
            }
            words.extend([(name, severity), (severity.to_string(), severity)]);
        }
        Self { words, ranges: Vec::new() }
    }

    fn add(&mut self, item: &Keys, severity: u8) {
        if item.peek().is_object() {
            match item.read::<i64>("min").zip(item.read::<i64>("max")) {
                Some((min, max)) => self.ranges.push((min.min(max)..=max.max(min), severity)),
                None => item.refuse("", "a range needs the whole numbers min and max"),
            }
            return;
        }
        let Ok(word) = config::yaml::read::<String>(item.take_all()) else {
            return item.refuse("", "a word, a number or a range is expected here");
        };
        if let [digit @ b'2'..=b'5', b'x', b'x'] = word.as_bytes() {
            let first = i64::from(digit - b'0') * 100;
            self.ranges.push((first..=first + 99, severity));
        } else {
            self.words.insert(word.to_lowercase(), severity);
        }
    }

    fn find(&self, word: &str) -> Option<u8> {
        self.words.get(word).copied().or_else(|| {
            let number = word.parse().ok()?;
            self.ranges.iter().find(|(range, _)| range.contains(&number)).map(|(_, severity)| *severity)
        })
    }
}
