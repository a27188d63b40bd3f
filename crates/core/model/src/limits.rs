//! Limits of tenants. The limits themselves are declared in the crate `limits`.

use crate::signal::Signal;
use crate::tenant::Tenant;
use base::unit::{ByteSize, Period};
use std::sync::Arc;

pub use ::limits::*;

/// Current limits of each tenant. Look them up for every request: overrides are reloaded while the process runs.
pub type TenantLimits = Arc<dyn Fn(&Tenant) -> Arc<Limits> + Send + Sync>;

impl Signal {
    /// Time for which rows of this signal are kept; 0 keeps them forever.
    pub fn retention_period(self, limits: &Limits) -> Period {
        match self {
            Self::Line => limits.retention_period,
            Self::Sample => limits.compactor_blocks_retention_period,
            Self::Span => limits.block_retention,
        }
    }

    /// Rules that replace the retention period of single streams.
    pub fn stream_retention(self, limits: &Limits) -> Vec<StreamRetention> {
        limits.retention_stream.iter().filter(|rule| rule.signal == self.name()).cloned().collect()
    }

    /// Maximum number of active streams on each of the `leaders` nodes over which a tenant's streams are spread; 0 disables the
    /// limit. A global limit is divided by `leaders`, a local one is not.
    pub fn max_streams(self, limits: &Limits, leaders: u64) -> u64 {
        let (global, local) = match self {
            Self::Line => (limits.max_global_streams_per_user, limits.max_streams_per_user),
            Self::Sample => (limits.max_global_series_per_user, 0),
            Self::Span => (0, 0),
        };
        [global.div_ceil(leaders.max(1)), local].into_iter().filter(|limit| *limit > 0).min().unwrap_or(0)
    }

    /// Like [`Signal::max_streams`], but for the streams of one owner: the first owner in [`crate::StreamOwner`].
    pub fn max_streams_of_owner(self, limits: &Limits, leaders: u64) -> u64 {
        let global = if self == Self::Sample { limits.max_global_series_per_metric } else { 0 };
        global.div_ceil(leaders.max(1))
    }

    /// Bytes that one stream can receive in a second and in a burst. `None` disables the limit.
    pub fn stream_rate(self, limits: &Limits) -> Option<(ByteSize, ByteSize)> {
        (self == Self::Line).then_some((limits.per_stream_rate_limit, limits.per_stream_rate_limit_burst))
    }
}
