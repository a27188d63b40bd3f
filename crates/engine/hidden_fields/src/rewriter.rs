//! Replaces values irreversibly, before they are stored.

use crate::masker::Masker;
use crate::rule::Rule;
use base::Result;
use model::{Labels, LabelsRef, Signal};
use std::sync::Arc;

/// Masks or hashes the values that a rule of hidden fields would hide. Each function returns `None` if its input has none.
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

    /// Rewrites the labels of a stream.
    pub fn stream_labels(&self, labels: LabelsRef<'_>) -> Option<Labels> {
        self.0.stream_labels(labels)
    }

    /// Rewrites the metadata of a row.
    pub fn metadata(&self, metadata: LabelsRef<'_>) -> Option<Labels> {
        self.0.metadata(metadata)
    }

    /// Rewrites the body of a row.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] for a row that cannot be decoded.
    pub fn body(&self, body: &[u8]) -> Result<Option<Vec<u8>>> {
        self.0.body(body)
    }
}
