//! The lasting warnings about the background work of a store.

use crate::engine::Engine;
use base::{Result, Warning};

static STUCK_BLOCK: Warning = Warning {
    cause: "a block cannot be rewritten, so compaction, retention or label aggregation leave it as it is",
    fix: "repair or unarchive the block that the log names, and restart the node",
};

static FAILING_WORK: Warning = Warning {
    cause: "compaction, retention or other background work on blocks fails",
    fix: "remove the cause that the log names, and the next round catches up",
};

impl Engine {
    /// Notes that some work on a block has failed, and is not tried again by this process.
    pub fn give_up_on_block(&self) {
        self.metrics.compaction_failures.inc();
        self.registry.warnings().set(&STUCK_BLOCK, self.signal.name(), true);
    }

    /// Reports the result of a round of background work. `work` completes "cannot …".
    pub fn report_round<T>(&self, work: &str, result: Result<T>) {
        // An outage of the bucket has its own warning.
        let is_failing = result.as_ref().is_err_and(|error| !self.bucket.is_outage(error));
        self.registry.warnings().set(&FAILING_WORK, &format!("{} {work}", self.signal.name()), is_failing);
        if let Err(error) = result {
            tracing::warn!(%error, "cannot {work}; will try again");
        }
    }
}
