//! Failures of the background work of a store, and the lasting warnings about them.

use crate::block::BlockMeta;
use crate::compact::MergeError;
use crate::engine::Engine;
use crate::passing_errors::{is_of_missing_object, may_pass};
use base::{Error, ErrorKind, Result, Warning};
use std::sync::Arc;

static STUCK_BLOCK: Warning = Warning {
    cause: "a block cannot be rewritten, so compaction, retention or label aggregation leave it as it is",
    fix: "repair the block that the log names, and restart the node",
};

static FAILING_WORK: Warning = Warning {
    cause: "compaction, retention or other background work on blocks fails",
    fix: "remove the cause that the log names, and the next round catches up",
};

/// The warnings that a restarted process can detect again only in its first round of compaction.
pub static MAINTENANCE_WARNINGS: [&Warning; 2] = [&STUCK_BLOCK, &FAILING_WORK];

impl Engine {
    /// Notes that some work on a block has failed, and is not tried again by this process.
    pub fn give_up_on_block(&self) {
        self.metrics.compaction_failures.inc();
        self.metrics.backlog("damaged").add(1.0);
        self.registry.warnings().set(&STUCK_BLOCK, self.signal.name(), true);
    }

    /// Gives up some work on a block after `error`. `work` completes "cannot …".
    ///
    /// # Errors
    /// The cause of `error` if it may be temporary, so that the next round tries again.
    pub fn give_up_unless_passing(&self, work: &str, meta: &BlockMeta, error: MergeError) -> Result<()> {
        match error {
            MergeError::Other(error) if may_pass(&error) => Err(error),
            MergeError::Input(_, error) | MergeError::Other(error) => {
                tracing::error!(tenant = %meta.tenant, block = meta.name, %error, "cannot {work}; it stays as it is until the next start");
                self.give_up_on_block();
                Ok(())
            }
        }
    }

    /// Returns the block among `blocks` that caused `error` because the bucket, although it works, refuses to
    /// read it, as it does for an archived or a missing object. Work on other blocks can then continue, and the next round
    /// retries this block.
    pub async fn refused_block<'b>(
        &self,
        error: &Error,
        blocks: &'b [Arc<BlockMeta>],
    ) -> Option<&'b BlockMeta> {
        for meta in blocks {
            let is_lost = is_of_missing_object(error) && matches!(self.is_lost(meta).await, Ok(true));
            if is_lost {
                self.lost_blocks.findings.lock().suspect(meta);
            }
            let may_be_refused = error.kind() == ErrorKind::Unavailable;
            if is_lost || may_be_refused && self.bucket.refuses_to_read(&meta.name).await {
                tracing::error!(tenant = %meta.tenant, block = meta.name, %error, "cannot read a block; going on with the others");
                self.metrics.compaction_failures.inc();
                return Some(meta);
            }
        }
        None
    }

    /// Runs a round of background work, and raises or clears its warning. `work` completes "cannot …". A
    /// process that has handed its work to others skips the round, which clears the warning. Returns whether
    /// the warning is raised.
    pub async fn run_round<T>(&self, work: &str, round: impl Future<Output = Result<T>>) -> bool {
        let result = if self.division.takes_part(self.signal) { round.await.map(drop) } else { Ok(()) };
        // An outage of the bucket has its own warning.
        let is_failing = result.as_ref().is_err_and(|error| !self.bucket.is_outage(error));
        self.registry.warnings().set(&FAILING_WORK, &format!("{} {work}", self.signal.name()), is_failing);
        if let Err(error) = result {
            tracing::warn!(%error, "cannot {work}; will try again");
        }
        is_failing
    }
}
