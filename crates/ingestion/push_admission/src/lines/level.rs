//! Detects the level of a log line. These sources are tried in order: `detected_level`, a stream label, metadata listed in
//! `log_level_fields`, an OTLP severity number, a field of a JSON or logfmt line, other metadata, a known prefix, a word in the text. This
//! runs for every line, so it allocates only to strip colour codes, and reads each byte at most once per method.

mod fields;
mod json;
mod logfmt;
mod prefix;
mod words;

use crate::lines::metadata::{DETECTED_LEVEL, MetadataSet};
use fields::{LevelFields, RankedLevel};
use limits::Limits;
use model::colours;
use model::log_level::{self, LogLevel};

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
    /// The best level that any field states, also as a number or under a name that is not in `log_level_fields`.
    pub stated: Option<RankedLevel>,
    /// Value of `severity_number`.
    pub severity_number: Option<&'s [u8]>,
}

impl<'s> LevelHints<'s> {
    /// Combines the hints of a line with the hints in its shared metadata. If both have the same name, the shared value wins.
    fn or_shared(self, shared: Self) -> Self {
        let field = match (self.field, shared.field) {
            (Some(own), Some(shared)) => Some(if own.0 < shared.0 { own } else { shared }),
            (own, shared) => own.or(shared),
        };
        LevelHints {
            detected: shared.detected.or(self.detected),
            field,
            stated: RankedLevel::better(shared.stated, self.stated),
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
            hints.stated = RankedLevel::better(hints.stated, self.fields.level(name, value));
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
        // A word that is not a known level is kept, as in Loki, unless the severity number says that the line
        // is an error. An attribute such as `level=gold` belongs to the application, and must not hide the
        // error.
        let is_error = || {
            hints.severity_number.is_some_and(|number| matches!(severity_level(number), "error" | "fatal"))
        };
        let is_level =
            |value: &&[u8]| !log_level::is_number(value) && (canonical(value).is_some() || !is_error());
        if let Some(word) = hints.detected.or(label).or_else(|| field.filter(is_level)) {
            return canonical(word).map_or(word, str::as_bytes);
        }
        match (hints.severity_number, hints.stated) {
            (Some(number), _) => severity_level(number).as_bytes(),
            (None, Some(stated)) => self.of_fields(text).unwrap_or(stated.level.name()).as_bytes(),
            (None, None) => field.unwrap_or_else(|| self.of_text(text).as_bytes()),
        }
    }

    /// The level in the fields of a JSON or logfmt line.
    fn of_fields(&self, text: &[u8]) -> Option<&'static str> {
        if json::is_object(text) {
            json::find(text, &self.fields, self.json_depth_max).map(LogLevel::name)
        } else {
            logfmt::find(&colours::remove(text), &self.fields).and_then(canonical)
        }
    }

    /// The level that the text of a line names.
    pub fn of_text(&self, text: &[u8]) -> &'static str {
        if json::is_object(text) {
            let level = json::find(text, &self.fields, self.json_depth_max);
            return level.map_or_else(|| words::find(&colours::remove_from_json(text)), LogLevel::name);
        }
        let text = &*colours::remove(text);
        prefix::find(text)
            .or_else(|| words::find_without_field(text, &self.fields))
            .or_else(|| logfmt::find(text, &self.fields).and_then(canonical))
            .unwrap_or_else(|| words::find(text))
    }
}

/// The canonical name of the level `word`, such as `warn` for `WARNING`.
fn canonical(word: &[u8]) -> Option<&'static str> {
    LogLevel::of_value(word).map(LogLevel::name)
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
