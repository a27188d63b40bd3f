//! Hidden fields: values that are masked for a reader in logs, metrics and traces, and that the reader's
//! filters cannot match.
//!
//! `text` masks one text, `masker` applies that to labels and rows, and `select` puts it between a store and the query
//! engines. `docs/internals/design/access.md#hidden-fields` has the reasons.

mod field_name;
mod known_labels;
mod masker;
mod pseudonym;
pub mod renaming;
mod rewriter;
mod rule;
mod select;
mod text;
mod value_kind;

pub use pseudonym::PseudonymKey;
pub use rewriter::Rewriter;

use base::{Pool, Result};
use field_name::FieldName;
use limits::Limits;
use masker::Masker;
use model::{Batch, BatchBuilder, Labels, LabelsBuilder, LabelsRef, RowRef, Select};
use rule::Rule;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::sync::Arc;

/// Text that replaces a hidden value.
pub const MASK: &str = "***";

/// A set of rules that hide values. Cheap to clone. The default hides nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct HiddenFields(Arc<[Arc<Rule>]>);

impl HiddenFields {
    /// Compiles the rule `name`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a rule that hides nothing, an unknown kind of values or a wrong pattern.
    pub fn new(name: &str, fields: &[String], values: &[String], patterns: &[String]) -> Result<Self> {
        Ok(Self(Arc::new([Arc::new(Rule::new(name, fields, values, patterns)?)])))
    }

    /// Returns `fields`, followed by the labels to which `limits` rename those fields. The renamings of the
    /// default settings are already built into every rule.
    pub fn with_renamed_labels(fields: &[String], limits: &Limits) -> Vec<String> {
        let names: Vec<_> = fields.iter().filter_map(|name| FieldName::new(name).ok()).collect();
        let labels = renaming::configured_labels(&names, limits);
        fields.iter().cloned().chain(labels.into_iter().map(str::to_owned)).collect()
    }

    /// Whether nothing is hidden.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Names of the rules, sorted.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|rule| rule.source.name.as_str())
    }

    /// Hides what either set hides.
    #[must_use]
    pub fn union(&self, other: &Self) -> Self {
        let mut rules = [&*self.0, &*other.0].concat();
        rules.sort_by(|one, other| one.source.cmp(&other.source));
        rules.dedup();
        Self(rules.into())
    }

    /// Whether this set has every field, kind and pattern of `other`, whatever the rules are called.
    pub fn includes(&self, other: &Self) -> bool {
        let mut needed = other.0.iter().flat_map(|rule| rule.source.entries());
        needed.all(|entry| self.0.iter().any(|rule| rule.source.entries().any(|own| own == entry)))
    }

    /// Masks the hidden values in a log line or any other text.
    pub fn mask_text<'a>(&self, text: &'a str) -> Cow<'a, str> {
        text::mask_str(&self.0, text).map_or(Cow::Borrowed(text), Cow::Owned)
    }

    /// Masks the value of the label, attribute or field `name`.
    pub fn mask_value<'a>(&self, name: &str, value: &'a str) -> Cow<'a, str> {
        self.masked_value(name, value).map_or(Cow::Borrowed(value), Cow::Owned)
    }

    fn masked_value(&self, name: &str, value: &str) -> Option<String> {
        if rule::hides_copy(&self.0, name, value) {
            Some(MASK.to_owned())
        } else {
            text::mask_field(&self.0, name, value)
        }
    }

    /// Masks labels for display. Different label sets may become equal.
    pub fn mask_labels(&self, labels: LabelsRef<'_>) -> Labels {
        self.mask_labels_if(labels, |_| true)
    }

    /// Masks the labels of a series that is written on the reader's behalf, for example by a recording rule.
    /// Without this, the reader could write a guessed value and compare its pseudonym with that of a hidden
    /// value. Values that are already masked are left unchanged, so that their series remain distinct.
    pub fn mask_output_labels(&self, labels: LabelsRef<'_>) -> Labels {
        self.mask_labels_if(labels, |value| !value.contains(MASK))
    }

    fn mask_labels_if(&self, labels: LabelsRef<'_>, applies: fn(&str) -> bool) -> Labels {
        let mut changed = None;
        for (name, value) in labels.iter().filter(|(_, value)| applies(value)) {
            if let Some(masked) = self.masked_value(name, value) {
                changed.get_or_insert_with(|| LabelsBuilder::from(labels)).set(name, &masked);
            }
        }
        changed.map_or_else(|| labels.to_owned(), |mut labels| labels.build())
    }

    /// Masks a batch for a live tail. Callers should run this on the compute pool.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] for a row that cannot be decoded.
    pub fn mask_batch(&self, batch: &Batch, key: &PseudonymKey) -> Result<Batch> {
        if self.is_empty() {
            return Ok(batch.clone());
        }
        let masker = Masker::new(self.0.clone(), key, batch.tenant(), batch.signal());
        let mut masked = BatchBuilder::new(batch.tenant().clone(), batch.signal(), batch.received_ns());
        for stream in batch.streams() {
            for row in stream.rows() {
                let body = masker.body(row)?;
                let metadata = masker.metadata(row.metadata);
                masked.add_row(RowRef {
                    ts_ns: row.ts_ns,
                    body: body.as_deref().unwrap_or(row.body),
                    metadata: metadata.as_ref().map_or(row.metadata, Labels::as_ref),
                });
            }
            let labels = masker.stream_labels(stream.labels);
            masked.end_stream(labels.as_ref().map_or(stream.labels, Labels::as_ref));
        }
        Ok(masked.build())
    }

    /// Returns a view of `store` in which the hidden values are masked before any matcher or filter sees them.
    pub fn wrap(&self, store: Arc<dyn Select>, pool: Pool, key: &PseudonymKey) -> Arc<dyn Select> {
        if self.is_empty() {
            store
        } else {
            Arc::new(select::MaskedStore { store, rules: self.0.clone(), pool, key: key.clone() })
        }
    }
}

#[cfg(test)]
mod tests;
