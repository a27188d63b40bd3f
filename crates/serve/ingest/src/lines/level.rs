//! Detects the level of a line. The first of these that names one counts: metadata, a label of the stream, an OTLP
//! severity number, a field of a JSON or logfmt line, a word in the text. Runs for every line, so it allocates nothing and
//! reads each byte at most once per method.

mod fields;
mod json;
mod logfmt;
mod words;

use crate::lines::metadata::{DETECTED_LEVEL, MetadataSet};
use fields::LevelFields;
use model::Limits;

/// Level of lines in which none is detected.
const UNKNOWN: &str = "unknown";

/// Metadata with the severity number of OTLP.
const SEVERITY_NUMBER: &str = "severity_number";

/// Level detection with the settings of a tenant.
#[derive(Debug)]
pub struct LevelDetector {
    fields: LevelFields,
    /// Depth of nested JSON objects that are searched; 0 means no limit.
    json_depth_max: usize,
}

/// Metadata that can name the level of a line.
#[derive(Clone, Copy, Debug, Default)]
pub struct LevelHints<'s> {
    /// Value of `detected_level`, set by the client.
    pub detected: Option<&'s [u8]>,
    /// Value of the first field in `log_level_fields` that is present, with its position in that list.
    pub field: Option<(usize, &'s [u8])>,
    /// Value of `severity_number`.
    pub severity_number: Option<&'s [u8]>,
}

impl<'s> LevelHints<'s> {
    /// Combines hints of a line with those that lines share. Of equal names the shared one counts.
    fn or_shared(self, shared: Self) -> Self {
        let field = match (self.field, shared.field) {
            (Some(own), Some(shared)) => Some(if own.0 < shared.0 { own } else { shared }),
            (own, shared) => own.or(shared),
        };
        LevelHints {
            detected: shared.detected.or(self.detected),
            field,
            severity_number: shared.severity_number.or(self.severity_number),
        }
    }
}

impl LevelDetector {
    /// A detector with the settings in `limits`; `None` when they turn detection off.
    pub fn new(limits: &Limits) -> Option<Self> {
        (limits.discover_log_levels && limits.allow_structured_metadata).then(|| Self {
            fields: LevelFields::new(&limits.log_level_fields),
            json_depth_max: limits.log_level_from_json_max_depth,
        })
    }

    /// Finds the hints in `metadata`.
    pub fn hints<'s>(&self, metadata: &'s MetadataSet) -> LevelHints<'s> {
        let mut hints = LevelHints::default();
        for (name, value) in metadata.iter() {
            if name == DETECTED_LEVEL.as_bytes() {
                hints.detected = Some(value);
            } else if name == SEVERITY_NUMBER.as_bytes() {
                hints.severity_number = Some(value).filter(|value| !value.is_empty());
            }
            if let Some(position) = self.fields.position(name)
                && hints.field.is_none_or(|(first, _)| position < first)
            {
                hints.field = Some((position, value));
            }
        }
        hints
    }

    /// The level of a line with `text`. `label` is the level that the labels of its stream name; `own` and `shared` are
    /// hints in its metadata. Empty when the first hint is an empty text.
    pub fn level<'s>(
        &self,
        label: Option<&'s [u8]>,
        own: LevelHints<'s>,
        shared: LevelHints<'s>,
        text: &[u8],
    ) -> &'s [u8] {
        let hints = own.or_shared(shared);
        let field = hints.field.map(|(_, value)| value);
        match hints.detected.or(label).or(field) {
            Some(level) => canonical(level).map_or(level, str::as_bytes),
            None => match hints.severity_number {
                Some(number) => severity_level(number).as_bytes(),
                None => self.of_text(text).as_bytes(),
            },
        }
    }

    /// The level that the text of a line names.
    pub fn of_text(&self, text: &[u8]) -> &'static str {
        let field = if json::is_object(text) {
            json::find(text, &self.fields, self.json_depth_max)
        } else {
            match words::find_without_field(text, &self.fields) {
                Some(level) => return level,
                None => logfmt::find(text, &self.fields),
            }
        };
        field.and_then(canonical).unwrap_or_else(|| words::find(text))
    }
}

/// The canonical name of the level `word`, such as `warn` for `WARNING`.
fn canonical(word: &[u8]) -> Option<&'static str> {
    const NAMES: [(&str, &str); 14] = [
        ("info", "info"),
        ("error", "error"),
        ("warn", "warn"),
        ("debug", "debug"),
        ("warning", "warn"),
        ("trace", "trace"),
        ("fatal", "fatal"),
        ("critical", "critical"),
        ("err", "error"),
        ("inf", "info"),
        ("wrn", "warn"),
        ("dbg", "debug"),
        ("trc", "trace"),
        ("information", "info"),
    ];
    NAMES.iter().find(|(name, _)| word.eq_ignore_ascii_case(name.as_bytes())).map(|(_, level)| *level)
}

/// The level of an OTLP severity number, which is given as text.
fn severity_level(number: &[u8]) -> &'static str {
    let number = std::str::from_utf8(number).ok().and_then(|text| text.parse::<i64>().ok());
    match number {
        None => "info",
        Some(0) => UNKNOWN,
        Some(..=4) => "trace",
        Some(5..=8) => "debug",
        Some(9..=12) => "info",
        Some(13..=16) => "warn",
        Some(17..=20) => "error",
        Some(21..=24) => "fatal",
        Some(_) => UNKNOWN,
    }
}

#[cfg(test)]
mod tests;
