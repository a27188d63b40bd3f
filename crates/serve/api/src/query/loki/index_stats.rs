//! `/loki/api/v1/index/stats`: size of the selected streams.

use crate::error::HttpResult;
use crate::query::loki::selector;
use crate::query::{QueryRequest, limits};
use model::Signal;
use wire::response::metadata::{IndexStats, index_stats};

/// Returns the number of streams, chunks, bytes and lines in the range, without reading lines.
pub async fn stats(request: QueryRequest) -> HttpResult {
    let range = request.params.forward_range(request.now_ns)?;
    let matchers = selector::matchers(request.params.get("query"))?;
    let range = limits::clamp_range(range, &request.limits(), request.now_ns)?;
    let streams = request.streams(Signal::Line, range, &matchers).await?;
    let totals = query::logql::volume::index_stats(&streams, range);
    request.json_with_warnings(index_stats(&IndexStats {
        streams: totals.streams,
        chunks: totals.runs,
        bytes: totals.bytes,
        entries: totals.rows,
    }))
}
