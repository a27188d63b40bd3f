//! Replaces values irreversibly, before they are stored.

use crate::masker::Masker;
use crate::renaming::{self, Renaming};
use crate::rule::{Rule, hides_field, replacement};
use base::Result;
use model::{Labels, LabelsBuilder, LabelsRef, RowRef, Signal};
use std::sync::Arc;

/// Masks or hashes the values that a hidden-fields rule would hide. The rewriting methods return `None` if
/// their input contains no such value.
pub struct Rewriter(Masker);

impl Rewriter {
    /// Compiles a rule for rows of `signal`. With `hash_key`, a keyed hash of each value takes the place of the mask.
    ///
    /// # Errors
    /// The errors of [`crate::HiddenFields::new`].
    pub fn new(
        signal: Signal,
        fields: &[String],
        values: &[String],
        patterns: &[String],
        hash_key: Option<&[u8]>,
    ) -> Result<Self> {
        let rule = Rule::for_rewriting(fields, values, patterns, hash_key)?;
        Ok(Self(Masker::without_pseudonyms(Arc::new([Arc::new(rule)]), signal)))
    }

    /// Whether the rule hides the field under its original name, `renaming.sent`.
    pub fn covers(&self, renaming: Renaming<'_>) -> bool {
        // Generic names are ignored here. A rule for `name` or `id` would otherwise merge all OTLP series.
        if renaming::OTLP_METRICS.contains(&renaming) {
            let mut fields = self.0.rules.iter().flat_map(|rule| &rule.fields);
            return fields.any(|field| !field.is_generic() && field.is_in(renaming.sent.as_bytes()));
        }
        hides_field(&self.0.rules, renaming.sent.as_bytes())
    }

    /// Rewrites the labels of a stream, some of which come from `renamings`.
    pub fn stream_labels<'a>(
        &self,
        labels: LabelsRef<'_>,
        renamings: impl Iterator<Item = Renaming<'a>>,
    ) -> Option<Labels> {
        self.with_renamed(labels, self.0.stream_labels(labels), renamings)
    }

    /// Replaces in `rewritten` the value of each label that `renamings` derive from a hidden field. The
    /// replacements are computed from the `old` values, so that no value is hashed twice.
    fn with_renamed<'a>(
        &self,
        old: LabelsRef<'_>,
        mut rewritten: Option<Labels>,
        renamings: impl Iterator<Item = Renaming<'a>>,
    ) -> Option<Labels> {
        for Renaming { stored, .. } in renamings.filter(|renaming| self.covers(*renaming)) {
            if let Some(value) = old.get(stored) {
                let mut labels = LabelsBuilder::from(rewritten.as_ref().map_or(old, Labels::as_ref));
                rewritten = Some(labels.set(stored, &replacement(&self.0.rules, value.as_bytes())).build());
            }
        }
        rewritten
    }

    /// Rewrites the metadata of a row.
    pub fn metadata(&self, metadata: LabelsRef<'_>) -> Option<Labels> {
        self.with_renamed(metadata, self.0.metadata(metadata), renaming::recorded(metadata))
    }

    /// Rewrites the body of a row.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] for a row that cannot be decoded.
    pub fn body(&self, row: RowRef<'_>) -> Result<Option<Vec<u8>>> {
        self.0.body(row)
    }
}
