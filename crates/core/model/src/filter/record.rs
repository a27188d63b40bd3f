//! Filters on a whole log record: its text and its structured metadata.

use super::{LineFilter, Needle};
use crate::go_regex::{GoRegex, quote_meta};
use crate::labels::LabelsRef;
use crate::row::{DETECTED_LEVEL, RowRef};
use base::Result;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Metadata that word searches skip, because its values would match by chance. The server derives it, or it
/// describes the transport of an OTLP record. Never remove a name from this list: stored key indexes lack the
/// words of these values.
const UNSEARCHED_NAMES: [&str; 5] =
    [DETECTED_LEVEL, "observed_timestamp", "severity_number", "flags", "dropped_attributes_count"];

/// Metadata that holds random ids. A search word matches such an id only in full, not as a substring.
const ID_NAMES: [&str; 2] = ["trace_id", "span_id"];

/// A condition that either the text of a record or one of its metadata pairs can satisfy.
#[derive(Clone, Debug, PartialEq)]
pub struct RecordFilter {
    /// Needles for the text. If this filter is negated, a record passes only if its metadata has no hit
    /// either.
    pub text: LineFilter,
    /// Whether the needles are also searched in the values for which [`is_searched`] holds.
    pub searches_values: bool,
    /// Names of the metadata that holds ids.
    pub id_names: Vec<String>,
    /// Ids to search for. A metadata pair is a hit if its name is in `id_names` and its value is in this set.
    pub ids: BTreeSet<String>,
}

impl RecordFilter {
    /// Builds a filter for records that contain `word`, ignoring case. With `negated`, the filter selects the
    /// records that do not contain it.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a word that is too long for a regular expression.
    pub fn of_word(word: &str, negated: bool) -> Result<Self> {
        let lower = word.to_lowercase();
        let upper = word.to_uppercase();
        // A word without letters that have a case needs no regular expression.
        let needle = if lower == upper {
            Needle::text(word.as_bytes())
        } else {
            Needle::Regex(Arc::new(GoRegex::new(&format!("(?i){}", quote_meta(word)))?))
        };
        let ids = if is_id(word.as_bytes()) { [lower, upper].into() } else { BTreeSet::new() };
        let text = LineFilter { negated, any: vec![needle] };
        let id_names = ID_NAMES.map(str::to_owned).into();
        Ok(Self { text, searches_values: true, id_names, ids })
    }

    /// Whether `row` passes.
    pub fn matches(&self, row: &RowRef<'_>) -> bool {
        if self.has_hit(row.metadata) { !self.text.negated } else { self.text.matches(row.body) }
    }

    /// Whether a pair of `metadata` is a hit.
    pub fn has_hit(&self, metadata: LabelsRef<'_>) -> bool {
        metadata.pairs().any(|(name, value)| self.is_hit(name, value))
    }

    /// Whether this metadata pair contains a needle or one of the searched ids.
    pub fn is_hit(&self, name: &[u8], value: &[u8]) -> bool {
        if self.searches_values && is_searched(name, value) {
            return self.text.any.iter().any(|needle| needle.is_match(value));
        }
        self.is_id_name(name) && str::from_utf8(value).is_ok_and(|value| self.ids.contains(value))
    }

    /// Whether metadata with this name can be a hit.
    pub fn tests(&self, name: &[u8]) -> bool {
        self.searches_values && is_searched(name, b"") || self.is_id_name(name)
    }

    fn is_id_name(&self, name: &[u8]) -> bool {
        self.id_names.iter().any(|one| one.as_bytes() == name)
    }

    /// Each combination of a name and an id.
    pub fn id_pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.id_names.iter().flat_map(|name| self.ids.iter().map(move |id| (name.as_str(), id.as_str())))
    }
}

/// Whether a search for words looks into the value of this pair of metadata.
pub fn is_searched(name: &[u8], value: &[u8]) -> bool {
    let is_among = |names: &[&str]| names.iter().any(|one| one.as_bytes() == name);
    !(name.starts_with(b"__") || is_among(&UNSEARCHED_NAMES) || is_among(&ID_NAMES) && is_id(value))
}

/// Whether `text` looks like a span id or a trace id: 16 or 32 hexadecimal digits.
fn is_id(text: &[u8]) -> bool {
    matches!(text.len(), 16 | 32) && text.iter().all(u8::is_ascii_hexdigit)
}
