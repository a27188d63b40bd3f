//! Whether retention is enabled, and the limits on the size of stored blocks. A reload can change these
//! settings, and the other compactors of a cluster can extend them.

use config::Config;
use model::PerSignal;
use std::sync::Arc;

/// Limits on the size of stored blocks. 0 stands for no limit.
#[derive(Clone, Copy, Debug)]
pub struct SizeLimits {
    /// Whether retention runs at all.
    pub is_enabled: bool,
    /// Changes with each reload that affects which data is deleted. The next retention round is then delayed
    /// as it is after a start, which leaves time to correct a mistake.
    pub revision: u64,
    /// Maximum size of all blocks of each signal.
    pub block_bytes: PerSignal<u64>,
    /// Space that stays free on the disk of the blocks.
    pub free_bytes: u64,
    /// Maximum size of the blocks and key indexes of all signals together.
    pub total_bytes: u64,
    /// Whether nobody has chosen `total_bytes`, so that its deletions need a warning.
    pub is_total_default: bool,
}

impl SizeLimits {
    /// The limits in `config`.
    pub fn of(config: &Config) -> Self {
        let block_bytes = PerSignal::from(config.compactor.retention_sizes().map(|size| size.0));
        let is_enabled = config.compactor.retention_enabled;
        let free_bytes = config.compactor.retention_free_space.0;
        let total_bytes = config.retention.total.unwrap_or_default().0;
        Self { is_enabled, revision: 0, block_bytes, free_bytes, total_bytes, is_total_default: false }
    }
}

/// Returns the current [`SizeLimits`].
pub type ReadSizeLimits = Arc<dyn Fn() -> SizeLimits + Send + Sync>;
