//! Buffers that a thread reuses from line to line.

use super::labels::LabelSet;
use super::stage::JsonScratch;
use template::TemplateScratch;

/// Buffers of one thread for [`super::StreamPipeline::line`] and [`super::StreamPipeline::sample`].
#[derive(Debug, Default)]
pub struct Scratch {
    pub(super) labels: LabelSet,
    /// The line as rewritten by the most recent stage that changed the text.
    pub(super) text: Vec<u8>,
    /// Output buffer for the next stage that changes the text.
    pub(super) next_text: Vec<u8>,
    pub(super) buffers: Buffers,
    /// Canonical bytes of the labels that the caller gets.
    pub(super) label_bytes: Vec<u8>,
}

/// Buffers of the stages.
#[derive(Debug, Default)]
pub(super) struct Buffers {
    pub(super) json: JsonScratch,
    /// Label name made from a field name.
    pub(super) name: String,
    /// Label name with the suffix for clashes.
    pub(super) suffixed: String,
    /// Route made from a path.
    pub(super) route: Vec<u8>,
    /// Output of a template.
    pub(super) formatted: String,
    pub(super) template: TemplateScratch,
}
