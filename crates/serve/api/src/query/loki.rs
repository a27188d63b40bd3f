//! Loki's API for queries, and the additions to it.

pub mod detected;
pub mod drilldown_limits;
pub mod explain;
pub mod format_query;
pub mod index_shards;
pub mod index_stats;
pub mod index_volume;
pub mod labels;
pub mod legacy;
pub mod line_context;
mod pagination;
pub mod patterns;
pub mod query;
mod query_log;
mod selector;
pub mod series;
pub mod tail;

use crate::query::QueryRequest;

/// Header with options for the format of responses.
const ENCODING_FLAGS_HEADER: &str = "X-Loki-Response-Encoding-Flags";

impl QueryRequest {
    /// Whether lines in the response have their labels by category: of the stream, of structured metadata, parsed.
    fn has_categorized_labels(&self) -> bool {
        let flags = self.headers.get(ENCODING_FLAGS_HEADER).and_then(|flags| flags.to_str().ok());
        flags.is_some_and(|flags| flags.split(',').any(|flag| flag == "categorize-labels"))
    }
}
