//! Estimate of the work for a selection. Reads the tails and filters of blocks, but no pages.

use super::block_window::parallel_blocks;
use super::plan::{self, BlockPlan, ReadPlan};
use crate::block::BlockMeta;
use crate::engine::Engine;
use crate::key_index::{RowConditions, find_blocks};
use base::Result;
use futures_util::{StreamExt as _, TryStreamExt as _};
use hashbrown::HashSet;
use model::{Deletions, Estimate, RowsEstimate, SectionKind, Selection};
use page::ScanRequest;
use std::sync::Arc;

/// Estimates how much `selection` would read. The work for the estimate is counted in the statistics of the
/// selection.
///
/// # Errors
/// Errors of [`super::streams`].
pub async fn estimate(engine: &Arc<Engine>, selection: Selection) -> Result<Estimate> {
    engine.check_ready()?;
    let Some(plan) = ReadPlan::new(&selection, &engine.pool) else { return Ok(Estimate::default()) };
    let mut streams: HashSet<u64, foldhash::fast::RandomState> = HashSet::default();
    let mut estimate = Estimate { uses_filters: plan.request.can_use_filters(), ..Estimate::default() };
    let query = Arc::new(selection.stream_query());
    let range = selection.range;
    let (recent, _lease) = super::recent_streams(engine, &query, &Deletions::default()).await?;
    for (stream, runs) in recent {
        streams.insert(stream.fingerprint);
        for run in runs {
            estimate.heads.add(RowsEstimate { rows: run.rows, bytes: run.bytes });
        }
    }
    let wanted = RowConditions::of(&selection, &plan.request);
    let metas =
        find_blocks(engine, (&selection.tenant, range), wanted, &plan.stats, &plan.completeness).await?;
    let state = engine.known_state_of(&selection.tenant, range).unwrap_or_else(|| engine.known_state());
    let in_range = state.blocks_of(&selection.tenant).map_or(0, |all| all.overlapping(range).count());
    estimate.blocks_in_range = in_range.saturating_sub(metas.len()) as u64;
    let parallel_blocks = parallel_blocks(&engine.bucket, &metas, estimate.uses_filters, &selection.budget);
    let blocks = futures_util::stream::iter(metas).map(|meta| {
        let plan = plan.clone();
        async move {
            let completeness = plan.completeness.clone();
            match plan::plan_block(engine, &meta, plan, None, None).await {
                Ok(block) => Ok(Some((block, meta))),
                Err(error) => engine.skip_unreadable(&meta, error, &completeness).await.map(|()| None),
            }
        }
    });
    let mut blocks = blocks.buffer_unordered(parallel_blocks);
    while let Some(planned) = blocks.try_next().await? {
        let Some((block, meta)) = planned else { continue };
        streams.extend(block.streams.iter().map(|(_, stream)| stream.fingerprint));
        estimate.add(&estimate_block(&block, &meta, &plan.request), false);
    }
    estimate.streams = streams.len() as u64;
    Ok(estimate)
}

fn estimate_block(block: &BlockPlan, meta: &BlockMeta, request: &ScanRequest) -> Estimate {
    let pages = block.pages.len() as u64;
    let mut estimate = Estimate {
        blocks_in_range: 1,
        blocks: u64::from(pages + block.skipped_pages > 0),
        pages: pages + block.skipped_pages,
        pages_skipped: block.skipped_pages,
        ..Estimate::default()
    };
    estimate.add_section(SectionKind::Directory, meta.tail_bytes, meta.tail_bytes);
    if block.filter_bytes > 0 {
        estimate.add_section(SectionKind::Search, block.filter_bytes, block.filter_bytes);
    }
    for plan in &block.pages {
        if plan.counted.is_some() {
            estimate.pages_counted += 1;
            let sections = block.block.page(plan.page).into_iter().flat_map(page::Page::sections);
            let counts = sections.filter(|section| section.tag == page::Tag::COUNTS);
            counts.for_each(|section| {
                estimate.add_section(section.kind(), section.stored_len.into(), section.raw_len.into());
            });
            continue;
        }
        for run in &plan.runs {
            estimate.rows.add(RowsEstimate { rows: run.rows, bytes: run.bytes });
        }
        for section in block.block.page(plan.page).into_iter().flat_map(|page| page.needed_sections(request))
        {
            estimate.add_section(section.kind(), section.stored_len.into(), section.content_bytes());
        }
    }
    estimate
}
