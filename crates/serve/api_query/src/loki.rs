//! Loki's API for queries, and the additions to it.

mod description;
pub mod detected;
pub mod drilldown_limits;
mod escaped_names;
pub mod explain;
pub mod format_query;
pub mod index_shards;
pub mod index_stats;
pub mod index_volume;
pub mod labels;
pub mod legacy;
pub mod line_context;
mod missing_parser;
mod pagination;
pub mod patterns;
pub mod query;
mod query_log;
mod selector;
pub mod series;
mod sizes;
mod sort_keys;
pub mod tail;

use crate::QueryRequest;
use ::query::logql::run::ExcessSeries;

/// Header with options for the format of responses.
const ENCODING_FLAGS_HEADER: &str = "X-Loki-Response-Encoding-Flags";

/// Header in which clients describe a query, as pairs such as `Source=logvolhist` with commas between them.
const QUERY_TAGS_HEADER: &str = "X-Query-Tags";

/// Source in the query tags of Grafana's Logs Drilldown.
const LOGS_DRILLDOWN_SOURCE: &str = "grafana-lokiexplore-app";

impl QueryRequest {
    /// Decides what to do if a result has too many series. Logs Drilldown charts every field, however many values it has, and shows the
    /// truncation warning. Other clients may not show it, so they get an error.
    fn excess_series(&self) -> ExcessSeries {
        if self.is_logs_drilldown() { ExcessSeries::Truncate } else { ExcessSeries::Reject }
    }

    fn is_logs_drilldown(&self) -> bool {
        let tags =
            self.headers.get(QUERY_TAGS_HEADER).and_then(|tags| tags.to_str().ok()).unwrap_or_default();
        tags.split(',').filter_map(|tag| tag.split_once('=')).any(|(name, value)| {
            name.eq_ignore_ascii_case("source") && value.eq_ignore_ascii_case(LOGS_DRILLDOWN_SOURCE)
        })
    }

    /// Whether the response should group each line's labels into stream labels, structured metadata and parsed labels.
    fn has_categorized_labels(&self) -> bool {
        let flags = self.headers.get(ENCODING_FLAGS_HEADER).and_then(|flags| flags.to_str().ok());
        flags.is_some_and(|flags| flags.split(',').any(|flag| flag == "categorize-labels"))
    }
}
