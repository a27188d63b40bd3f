//! Blocks from an untrusted source.

use crate::block::{Block, BlockMeta, FOOTER_BYTES, object_name, read_meta, tail_len};
use crate::catalogue::{Catalogue, Change};
use base::{ByteBudget, Error, Lease, Result};
use bucket::Bucket;
use bytes::Bytes;
use model::{BoxFuture, ScanStats, Signal, Tenant, TimeRange};
use page::ScanRequest;

/// Maximum memory of the tables and labels of all blocks together.
const TABLE_BYTES_MAX: u64 = 1 << 30;
/// Maximum decoded size of one page.
const PAGE_BYTES_MAX: u64 = 256 << 20;

/// Maximum number of bytes of all decoded pages together. It bounds the time of the check, and of each later query.
const DECODED_BYTES_MAX: u64 = 16 << 30;

/// Decodes every row of `blocks`, and then adds them to `bucket` and its catalogues. Their names are made of their content.
/// Returns their catalogue data.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`] for a damaged block and for one of another tenant, [`base::ErrorKind::Limit`] for blocks that
/// unpack to too much. Nothing is added then.
pub fn import_blocks<'a>(
    bucket: &'a Bucket,
    tenant: &'a Tenant,
    blocks: &'a [Bytes],
) -> BoxFuture<'a, Result<Vec<BlockMeta>>> {
    Box::pin(async move {
        let tables = ByteBudget::new("block index", TABLE_BYTES_MAX);
        let rows = ByteBudget::new("unpacked block", DECODED_BYTES_MAX);
        let mut tables = tables.lease(0)?;
        let mut rows = rows.lease(0)?;
        let mut metas = Vec::new();
        for bytes in blocks {
            let block = open(bytes)?;
            if block.meta().tenant != *tenant {
                return Err(Error::corrupt(format!("a block belongs to the tenant {}", block.meta().tenant)));
            }
            tables.grow(block.held_bytes())?;
            // The index stores each value only once, so the labels of all streams can be much larger than the
            // index.
            for ordinal in 0..block.meta().streams {
                tables.grow(block.stream(ordinal)?.labels.bytes().len() as u64)?;
            }
            read_rows(&block, bytes, &mut rows)?;
            metas.push(block.meta().clone());
        }
        for (meta, bytes) in metas.iter().zip(blocks) {
            bucket.put(&meta.name, bytes.clone()).await?;
        }
        for signal in Signal::ALL {
            let writer = format!("{:032x}", rand::random::<u128>());
            let catalogue = Catalogue::new(bucket.clone(), signal, writer, bucket.clock().clone());
            catalogue.refresh().await?;
            let added = metas.iter().filter(|meta| meta.signal == signal).cloned().collect();
            catalogue.commit(&Change { added, ..Change::default() }).await?;
        }
        bucket.announce_change().await;
        Ok(metas)
    })
}

fn open(bytes: &Bytes) -> Result<Block> {
    let last = |count: u64| {
        let start = (bytes.len() as u64).checked_sub(count);
        start.map(|start| bytes.slice(start as usize..)).ok_or_else(|| Error::corrupt("a block is too short"))
    };
    let tail = last(tail_len(&last(FOOTER_BYTES as u64)?)?)?;
    let mut meta = read_meta("of the file", bytes.len() as u64, &tail)?;
    meta.name = object_name(&meta.tenant, meta.signal, meta.min_ns, bytes);
    Block::open(meta, &tail)
}

/// Decodes all pages, and counts their size on `unpacked`.
fn read_rows(block: &Block, bytes: &Bytes, unpacked: &mut Lease) -> Result<()> {
    let request = ScanRequest::all();
    let ordinals = block.matching_streams(&[], TimeRange::ALL)?;
    let mut rows = 0;
    for page in block.plan(&ordinals, &request).pages {
        if page.decoded_bytes > PAGE_BYTES_MAX {
            let size = page.decoded_bytes;
            return Err(Error::limit(format!(
                "a page unpacks to {size} bytes; the maximum is {PAGE_BYTES_MAX}"
            )));
        }
        let part = |range: &std::ops::Range<u64>| {
            let part = bytes.get(range.start as usize..range.end as usize);
            part.map(|part| bytes.slice_ref(part))
                .ok_or_else(|| Error::corrupt("a page lies outside of its block"))
        };
        let parts = page.parts.iter().map(part).collect::<Result<Vec<_>>>()?;
        let runs = block.scan_page(&page, &parts, &request, &ScanStats::default())?;
        unpacked.grow(page.decoded_bytes.max(runs.iter().map(|(_, run)| run.held_bytes()).sum()))?;
        rows += runs.iter().map(|(_, run)| run.len() as u64).sum::<u64>();
    }
    if rows != block.meta().rows {
        return Err(Error::corrupt(format!("a block has {rows} rows instead of {}", block.meta().rows)));
    }
    Ok(())
}
