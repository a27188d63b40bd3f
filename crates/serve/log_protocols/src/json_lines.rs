//! JSON lines: one object in each line.

use crate::documents::{Content, DocumentsBuilder, Envelope};
use crate::json;
use wire::WireError;

/// Adds each line of `body` as an item. Empty lines count, so that errors have the numbers of their lines.
///
/// # Errors
/// The request takes too much memory.
pub fn decode(body: &[u8], documents: &mut DocumentsBuilder<'_>) -> Result<(), WireError> {
    json::lines(body).try_for_each(|line| match line.trim_ascii() {
        [] => documents.end_item(Ok(())),
        line => documents.add(Envelope::default(), Content::Document(line)),
    })
}
