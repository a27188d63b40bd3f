//! Detects the level of a log line. These sources are tried in order: `detected_level`, a word in a stream label or in metadata listed in
//! `log_level_fields`, an OTLP severity number, a field of a JSON or logfmt line, a number or another name in labels and metadata, and
//! whatever else `logline` finds in the line.

use crate::lines::metadata::{DETECTED_LEVEL, MetadataSet};
use limits::Limits;
use logline::{LevelReader, LevelSource, RankedLevel, RequestSigns};
use model::log_level::{self, LogLevel};

/// Level of lines in which none is detected.
const UNKNOWN: &str = "unknown";

/// Metadata with the severity number of OTLP.
const SEVERITY_NUMBER: &str = "severity_number";

/// Level detection with the settings of a tenant.
#[derive(Debug)]
pub struct LevelDetector {
    reader: LevelReader,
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
    /// The level of the status, if the metadata describes a request.
    pub of_status: Option<LogLevel>,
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
            of_status: self.of_status.or(shared.of_status),
        }
    }
}

impl LevelDetector {
    /// A detector with the settings in `limits`; `None` when they turn detection off.
    pub fn new(limits: &Limits) -> Option<Self> {
        (limits.discover_log_levels && limits.allow_structured_metadata).then(|| Self {
            reader: LevelReader::new(&limits.log_level_fields, limits.log_level_from_json_max_depth),
        })
    }

    /// Finds the hints in `metadata`.
    pub fn hints<'s>(&self, metadata: &'s MetadataSet) -> LevelHints<'s> {
        let mut hints = LevelHints::default();
        let mut request = RequestSigns::default();
        for (name, value) in metadata.iter() {
            if name == DETECTED_LEVEL.as_bytes() {
                hints.detected = Some(value);
            } else if name == SEVERITY_NUMBER.as_bytes() {
                hints.severity_number = Some(value).filter(|value| !value.is_empty());
            }
            if let Some(position) = self.reader.fields().position(name)
                && hints.field.is_none_or(|(first, _)| position < first)
            {
                hints.field = Some((position, value));
            }
            hints.stated = RankedLevel::better(hints.stated, self.reader.fields().level(name, value));
            request.note(name, value);
        }
        LevelHints { of_status: request.level(), ..hints }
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
        // pino-loki sends the number of the level as a label.
        let label_number =
            label.and_then(|value| LogLevel::of_field(b"level", value)).filter(|stated| stated.is_number);
        let label = label.filter(|_| label_number.is_none());
        if let Some(word) = hints.detected.or(label).or_else(|| field.filter(is_level)) {
            return canonical(word).map_or(word, str::as_bytes);
        }
        if let Some(number) = hints.severity_number {
            return severity_level(number).as_bytes();
        }
        let stated = label_number.map(|stated| stated.level).or(hints.stated.map(|stated| stated.level));
        if let Some(number) = field.filter(|_| stated.is_none()) {
            return number;
        }
        let level = match self.reader.read(text) {
            Some(found) if found.source == LevelSource::Field => Some(found.level),
            Some(found) if found.source != LevelSource::Word => stated.or(Some(found.level)),
            found => stated.or(hints.of_status).or(found.map(|found| found.level)),
        };
        level.map_or(UNKNOWN, LogLevel::name).as_bytes()
    }

    /// The level that the text of a line tells.
    pub fn of_text(&self, text: &[u8]) -> &'static str {
        self.reader.read(text).map_or(UNKNOWN, |found| found.level.name())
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
