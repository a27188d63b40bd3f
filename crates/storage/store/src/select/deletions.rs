//! The deletions of a selection, divided by the way in which each source leaves out their rows.

use super::page_search::{PageDeletions, PreparedDeletion};
use crate::block::BlockMeta;
use crate::head::Head;
use model::{Deletion, Deletions};
use std::sync::Arc;

/// All deletions of a selection.
pub struct ScanDeletions {
    all: Deletions,
    /// The deletions that have an id, by which the positions of their rows are cached.
    identified: Arc<PageDeletions>,
    others: Deletions,
}

/// The deletions that may remove rows from one block or head.
#[derive(Clone, Default)]
pub struct SourceDeletions {
    /// Deletions whose rows are found once and then skipped by position, so that the scan keeps all its fast
    /// paths.
    pub by_position: Option<Arc<PageDeletions>>,
    /// Deletions that are applied to the complete rows that each scan returns.
    pub by_content: Deletions,
}

impl ScanDeletions {
    pub fn new(all: &Deletions) -> Self {
        let identified = PageDeletions::new(all.iter().filter_map(PreparedDeletion::new).map(Arc::new));
        let others = all.iter().filter(|deletion| deletion.id().is_none()).cloned().collect();
        Self { all: all.clone(), identified: Arc::new(identified), others }
    }

    pub fn of_block(&self, meta: &BlockMeta) -> SourceDeletions {
        let received_ns = (meta.received_min_ns, meta.received_max_ns);
        let concerns = |deletion: &dyn Deletion| {
            deletion.concerns(received_ns.0, received_ns.1) && meta.overlaps(deletion.range())
        };
        SourceDeletions {
            by_position: self.identified.filtered(concerns),
            by_content: super::concerning(&self.others, received_ns),
        }
    }

    /// Returns the deletions for a head, which are all applied by content. A delete request flushes the heads and spares later
    /// rows, so it concerns a head only for a moment, and the positions of its rows are not worth caching.
    pub fn of_head(&self, head: &Head) -> SourceDeletions {
        SourceDeletions {
            by_position: None,
            by_content: super::concerning(&self.all, super::received_in_head(head)),
        }
    }
}
