//! Filters on a whole log record: its text and its structured metadata.

use super::field_term::FieldTerm;
use super::{LineFilter, Needle, spelling};
use crate::labels::LabelsRef;
use crate::row::{DETECTED_LEVEL, RowRef};
use base::Result;
use std::collections::BTreeSet;

/// Metadata that word searches skip, because its values would match by chance. The server derives it, or it
/// describes the transport of an OTLP record. Never remove a name from this list: stored key indexes lack the
/// words of these values.
const UNINDEXED_NAMES: [&str; 5] =
    [DETECTED_LEVEL, "observed_timestamp", "severity_number", "flags", "dropped_attributes_count"];

/// Metadata that holds random ids. A search word matches such an id only in full, not as a substring.
const ID_NAMES: [&str; 2] = ["trace_id", "span_id"];

/// A condition that either the text of a record or one of its metadata pairs can satisfy.
#[derive(Clone, Debug, PartialEq)]
pub struct RecordFilter {
    /// Needles for the text and for the values of the record's own attributes. If this filter is negated, a
    /// record passes only if its metadata has no hit either.
    pub text: LineFilter,
    /// Names of the metadata that holds ids.
    pub id_names: Vec<String>,
    /// Ids to search for. A metadata pair is a hit if its name is in `id_names` and its value is in this set.
    pub ids: BTreeSet<String>,
    /// Tests of metadata by name. They also reach the metadata that the needles skip.
    pub attributes: Vec<AttributeTest>,
}

/// A test of the metadata with one name.
#[derive(Clone, Debug, PartialEq)]
pub struct AttributeTest {
    /// Name of the metadata.
    pub name: String,
    /// The pair is a hit if its value has this needle.
    pub value: Needle,
}

impl AttributeTest {
    /// Whether [`is_indexed`] holds for every value with this name.
    pub fn is_indexed(&self) -> bool {
        is_indexed(self.name.as_bytes(), b"") && !ID_NAMES.contains(&self.name.as_str())
    }
}

impl RecordFilter {
    /// Builds a filter for records that contain one of `words`, in any case and spelling. With `negated`, the
    /// filter selects the records that contain none.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a word that is too long for a regular expression.
    pub fn of_words(words: &[&str], negated: bool) -> Result<Self> {
        let any = words.iter().copied().map(spelling::needle).collect::<Result<_>>()?;
        let ids = words.iter().copied().filter(|word| is_id(word.as_bytes())).flat_map(in_both_cases);
        Ok(Self {
            text: LineFilter { negated, any },
            id_names: ID_NAMES.map(str::to_owned).into(),
            ids: ids.collect(),
            attributes: Vec::new(),
        })
    }

    /// Makes the field of `term` count like a word of the filter, both in the text and in metadata.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a term that is too long for a regular expression.
    pub fn add_field(&mut self, term: &FieldTerm<'_>) -> Result<()> {
        self.text.any.push(term.text_needle()?);
        for name in term.label_names() {
            // Key indexes have such an id only as a whole pair.
            if ID_NAMES.contains(&name.as_str()) && is_id(term.value.as_bytes()) && !term.is_prefix {
                self.ids.extend(in_both_cases(term.value));
            } else {
                self.attributes.push(AttributeTest { name, value: term.value_needle()? });
            }
        }
        Ok(())
    }

    /// Whether `row` passes.
    pub fn matches(&self, row: &RowRef<'_>) -> bool {
        if self.has_hit(row.metadata) { !self.text.negated } else { self.text.matches(row.body) }
    }

    /// Whether a pair of `metadata` is a hit.
    pub fn has_hit(&self, metadata: LabelsRef<'_>) -> bool {
        metadata.pairs().any(|(name, value)| self.is_hit(name, value))
    }

    /// Whether this metadata pair contains a needle, is one of the searched ids, or passes a test of its name.
    pub fn is_hit(&self, name: &[u8], value: &[u8]) -> bool {
        let has_needle = || is_searched(name, value) && self.text.any.iter().any(|one| one.is_match(value));
        let has_id = || self.is_id_name(name) && str::from_utf8(value).is_ok_and(|id| self.ids.contains(id));
        has_needle() || has_id() || self.tests_of(name).any(|test| test.value.is_match(value))
    }

    /// Whether metadata with this name can be a hit.
    pub fn tests(&self, name: &[u8]) -> bool {
        is_searched(name, b"") || self.is_id_name(name) || self.tests_of(name).next().is_some()
    }

    fn tests_of(&self, name: &[u8]) -> impl Iterator<Item = &AttributeTest> {
        self.attributes.iter().filter(move |test| test.name.as_bytes() == name)
    }

    fn is_id_name(&self, name: &[u8]) -> bool {
        self.id_names.iter().any(|one| one.as_bytes() == name)
    }

    /// Each combination of a name and an id.
    pub fn id_pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.id_names.iter().flat_map(|name| self.ids.iter().map(move |id| (name.as_str(), id.as_str())))
    }
}

/// Whether key indexes have the words of the value of this pair of metadata.
pub fn is_indexed(name: &[u8], value: &[u8]) -> bool {
    let is_among = |names: &[&str]| names.iter().any(|one| one.as_bytes() == name);
    !(name.starts_with(b"__") || is_among(&UNINDEXED_NAMES) || is_among(&ID_NAMES) && is_id(value))
}

/// Whether a search for words looks into the value of this pair of metadata.
fn is_searched(name: &[u8], value: &[u8]) -> bool {
    is_indexed(name, value) && !describes_process(name)
}

/// Whether `name` is an attribute of OpenTelemetry's resources that describes the process or its host. Every record of the
/// process has it, so a word in its value, as in `-XX:+HeapDumpOnOutOfMemoryError`, says nothing about one of them.
///
/// Stored metadata does not tell the resource from the record. The names are those of the semantic conventions, and not whole
/// namespaces, because a record may have its own `process_step` or `host_header`.
fn describes_process(name: &[u8]) -> bool {
    const STARTS: [&[u8]; 10] = [
        b"container_image_",
        b"container_runtime",
        b"host_cpu_",
        b"host_image_",
        b"process_command",
        b"process_executable_",
        b"process_runtime_",
        b"telemetry_auto_",
        b"telemetry_distro_",
        b"telemetry_sdk_",
    ];
    const NAMES: [&[u8]; 18] = [
        b"container_id",
        b"host_arch",
        b"host_id",
        b"host_ip",
        b"host_mac",
        b"host_name",
        b"host_type",
        b"os_build_id",
        b"os_description",
        b"os_name",
        b"os_type",
        b"os_version",
        b"process_owner",
        b"process_parent_pid",
        b"process_pid",
        b"process_title",
        b"service_instance_id",
        b"service_version",
    ];
    NAMES.contains(&name) || STARTS.iter().any(|start| name.starts_with(start))
}

/// Whether `text` looks like a span id or a trace id: 16 or 32 hexadecimal digits.
fn is_id(text: &[u8]) -> bool {
    matches!(text.len(), 16 | 32) && text.iter().all(u8::is_ascii_hexdigit)
}

fn in_both_cases(id: &str) -> [String; 2] {
    [id.to_lowercase(), id.to_uppercase()]
}

#[cfg(test)]
mod tests;
