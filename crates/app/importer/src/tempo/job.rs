//! Imports one block, or the blocks that have replaced it since the plan.

use super::block::{Block, Status};
use super::catalog::{Catalog, exists};
use crate::output::Output;
use crate::state::State;
use crate::tempo_files::{ReadOptions, Source};
use base::{Error, ErrorKind, Result};
use bucket::ReadOnlyBucket;
use bytes::Bytes;
use parking_lot::Mutex;
use std::ops::Range;
use std::sync::Arc;
use tokio::runtime::Handle;

struct DataFile<'a> {
    bucket: &'a ReadOnlyBucket,
    name: String,
    size_bytes: u64,
    runtime: Handle,
}

impl Source for DataFile<'_> {
    fn size(&self) -> u64 {
        self.size_bytes
    }

    fn read(&self, ranges: &[Range<u64>]) -> Result<Vec<Bytes>> {
        self.runtime.block_on(self.bucket.get_ranges(&self.name, self.size_bytes, ranges))
    }
}

/// Whether an error concerns only one block.
fn is_damage(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Limit)
}

/// The part of the context that jobs need.
#[derive(Clone)]
pub struct Import {
    pub bucket: ReadOnlyBucket,
    pub range: Range<i64>,
    pub state: Arc<State>,
}

impl Import {
    pub fn run(&self, planned: Arc<Block>, catalog: &Mutex<Catalog>, output: &mut Output) -> Result<()> {
        // Replacements share the planned block's part of the progress bar.
        let mut progress_bytes = planned.meta.size_bytes;
        let mut blocks = vec![planned];
        while let Some(block) = blocks.pop() {
            match self.send(&block, &mut progress_bytes, output) {
                Err(error) if error.kind() == ErrorKind::Missing => {
                    blocks.extend(self.replacements(&block, catalog, output)?);
                }
                Err(error) if is_damage(&error) => output.problem(format!("block {}: {error}", block.folder)),
                result => result?,
            }
        }
        output.advance(1, progress_bytes);
        Ok(())
    }

    fn send(&self, block: &Block, progress_bytes: &mut u64, output: &mut Output) -> Result<()> {
        let name = format!("{}/data.parquet", block.folder);
        let (size_bytes, runtime) =
            output.block_on(async { (self.bucket.size(&name).await, Handle::current()) });
        let file = DataFile { bucket: &self.bucket, name, size_bytes: size_bytes?, runtime };
        let reader = crate::tempo_files::Block::open(&block.meta, &file)?;
        let options = ReadOptions {
            range: block.cut(&self.range),
            request_bytes: output.push_bytes(),
            ..ReadOptions::default()
        };
        let count = reader.row_groups();
        let mut is_complete = true;
        for group in 0..count {
            output.progress().check_running()?;
            let id = block.work_id(&self.range, Some(group));
            if !self.state.contains(id) {
                let read = reader
                    .read(group, &options, &mut |request, spans| output.push(&block.target, request, spans));
                let is_accepted = output.flush()?;
                is_complete &= is_accepted && read.is_ok();
                match read {
                    Ok(()) if is_accepted => output.finish(&[id])?,
                    Err(error) if is_damage(&error) => {
                        output.problem(format!(
                            "block {}, row group {} of {count}: {error}",
                            block.folder,
                            group + 1
                        ));
                    }
                    result => result?,
                }
            }
            let step = *progress_bytes / (count - group) as u64;
            *progress_bytes -= step;
            output.advance(0, step);
        }
        if is_complete { output.finish(&[block.work_id(&self.range, None)]) } else { Ok(()) }
    }

    /// Returns the blocks that may hold the spans of `gone` now, unless another job imports them.
    fn replacements(
        &self,
        gone: &Block,
        catalog: &Mutex<Catalog>,
        output: &Output,
    ) -> Result<Vec<Arc<Block>>> {
        let folder = &gone.folder;
        if output.block_on(exists(&self.bucket, &format!("{folder}/meta.json")))? {
            output.problem(format!("block {folder}: data.parquet is missing"));
            return Ok(Vec::new());
        }
        let mut catalog = catalog.lock();
        for problem in output.block_on(catalog.update(&self.bucket))? {
            output.problem(problem);
        }
        let mut blocks = catalog.claim_replacements(gone);
        blocks.retain(|block| block.status(&self.range, &self.state) == Status::Pending);
        if catalog.has_replacement(gone) {
            (output.progress().warn)(&format!(
                "block {folder} was deleted during the import; the compacted blocks of its time range are imported instead"
            ));
        } else {
            output.problem(format!(
                "block {folder} was deleted during the import, and no compaction has replaced it; \
                 raise Tempo's block_retention and repeat the import"
            ));
        }
        Ok(blocks)
    }
}
