//! Lists label names and values. Without matchers, they come from key indexes, block indexes and the lists of
//! the heads, so most streams are never visited. Other nodes send the streams of their heads.

use crate::block::BlockMeta;
use crate::block_cache::RoundTrips;
use crate::engine::Engine;
use crate::head::QUICK_TEXTS;
use crate::key_index::{RowConditions, find_blocks, find_label_texts};
use crate::label_set::{LabelPart, TextSet, near};
use crate::select::peer_streams;
use base::Result;
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::{ScanStats, StreamQuery};
use parking_lot::Mutex;
use std::sync::Arc;

/// Number of blocks that are opened in parallel.
const PARALLEL_BLOCKS: usize = 16;

/// Returns the label names or values in the streams that match `query`, sorted.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] when the store is not ready or a block cannot be read.
pub async fn label_texts(engine: &Arc<Engine>, query: StreamQuery, part: LabelPart) -> Result<Vec<String>> {
    engine.check_ready()?;
    let query = Arc::new(query);
    let part = Arc::new(part);
    let texts: Arc<Mutex<TextSet>> = Arc::default();
    let mut heads = engine.own_heads(&query.tenant);
    heads.retain(|head| !head.add_few_label_texts(&query, &part, &mut texts.lock()));
    if !heads.is_empty() {
        let query = query.clone();
        let part = part.clone();
        let texts = texts.clone();
        let read =
            move || heads.iter().for_each(|head| head.add_label_texts(&query, &part, &mut texts.lock()));
        engine.pool.run(read).await?;
    }
    for (stream, _) in peer_streams(engine, &query).await? {
        part.add_of(stream.labels.as_ref(), &mut texts.lock());
    }
    let blocks_in = (&query.tenant, query.range);
    let metas = match query.matchers.as_slice() {
        [] => find_label_texts(engine, blocks_in, &part, &texts, &query.completeness).await?,
        matchers => {
            let wanted = RowConditions::streams(matchers);
            find_blocks(engine, blocks_in, wanted, &ScanStats::default(), &query.completeness).await?
        }
    };
    let blocks = futures_util::stream::iter(metas).map(|meta| {
        let query = query.clone();
        let part = part.clone();
        let texts = texts.clone();
        async move {
            let completeness = query.completeness.clone();
            let Err(error) = add_block_texts(engine, &meta, query, part, texts).await else { return Ok(()) };
            engine.skip_unreadable(&meta, error, &completeness).await
        }
    });
    blocks.buffer_unordered(PARALLEL_BLOCKS).try_collect::<()>().await?;
    let texts = std::mem::take(&mut *texts.lock());
    engine.pool.run_unless_short(texts.len() <= QUICK_TEXTS, move || texts.into_sorted()).await
}

async fn add_block_texts(
    engine: &Engine,
    meta: &BlockMeta,
    query: Arc<StreamQuery>,
    part: Arc<LabelPart>,
    texts: Arc<Mutex<TextSet>>,
) -> Result<()> {
    let block = engine.block_cache.get(meta, &ScanStats::default(), &RoundTrips::default()).await?;
    let count = match &*part {
        LabelPart::Names => block.index().name_count(),
        LabelPart::Values(name) => block.index().value_count(name),
    };
    // Without matchers, a block within a day of the range contributes all its labels, unfiltered.
    let counts_in_whole = query.matchers.is_empty() && near(query.range).covers(meta.min_ns, meta.max_ns);
    let is_short = counts_in_whole && count <= QUICK_TEXTS;
    let read = move || -> Result<()> {
        let index = block.index();
        let mut texts = texts.lock();
        let mut add = |text: &str| texts.add(text);
        if counts_in_whole {
            match &*part {
                LabelPart::Names => index.names().for_each(&mut add),
                LabelPart::Values(name) => index.values(name).for_each(&mut add),
            }
            return Ok(());
        }
        let streams = block.matching_streams(&query.matchers, query.range)?;
        match &*part {
            LabelPart::Names => index.names_in(&streams)?.for_each(&mut add),
            LabelPart::Values(name) => index.values_in(&streams, name)?.for_each(&mut add),
        }
        Ok(())
    };
    engine.pool.run_unless_short(is_short, read).await?
}
