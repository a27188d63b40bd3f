//! Lists the blocks and head runs that hold the rows of a time range. A caller compares these lists to tell
//! whether a cached result is still valid.

use crate::engine::Engine;
use base::Result;
use model::{Deletions, RunStats, StreamQuery};
use std::sync::Arc;

/// A block, or a run in a head.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowSource {
    /// Name of the block, which comes from its content. `None` for a run in a head, which may change at any time.
    pub block: Option<String>,
    /// Time of the oldest row, Unix nanoseconds.
    pub min_ns: i64,
    /// Time of the newest row, Unix nanoseconds.
    pub max_ns: i64,
    /// Bytes of the rows before compression.
    pub bytes: u64,
}

/// Lists the blocks in the range of `query`, and its runs in the heads of all nodes. Opens no block.
///
/// # Errors
/// Errors of [`super::streams`].
pub async fn row_sources(engine: &Arc<Engine>, query: StreamQuery) -> Result<Vec<RowSource>> {
    engine.check_ready()?;
    let query = Arc::new(query);
    // Heads come first, so that rows which are flushed meanwhile are in the catalogue.
    let (recent, _lease) = super::recent_streams(engine, &query, &Deletions::default()).await?;
    let state = engine.state_for_read(&query.tenant, query.range, &query.completeness).await?;
    let of_run = |RunStats { min_ns, max_ns, bytes, .. }| RowSource { block: None, min_ns, max_ns, bytes };
    let mut sources: Vec<RowSource> = recent.into_iter().flat_map(|(_, runs)| runs).map(of_run).collect();
    for meta in state.blocks(&query.tenant, query.range) {
        let block = Some(meta.name.clone());
        sources.push(RowSource { block, min_ns: meta.min_ns, max_ns: meta.max_ns, bytes: meta.raw_bytes });
    }
    Ok(sources)
}
