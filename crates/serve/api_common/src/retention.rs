//! The retention report: which data is kept, how much space it takes, and what the next retention run deletes.

use config::Config;
use config::retention::Retention;
use model::BoxFuture;
use serde::Serialize;
use std::sync::Arc;

/// Makes reports on retention, and changes the stored one.
pub trait ReportRetention: Send + Sync {
    /// Builds a report for the current settings, overridden by the values set in `proposed`. Changes nothing.
    ///
    /// # Errors
    /// The bucket is unreachable, or too many reports are queued.
    fn report<'a>(&'a self, proposed: &'a Retention) -> BoxFuture<'a, base::Result<RetentionReport>>;

    /// Stores the values set in `proposed` as the retention of the installation.
    ///
    /// # Errors
    /// The server's file names a retention, its disk is not confirmed, or the bucket is unreachable.
    fn store<'a>(&'a self, proposed: &'a Retention) -> BoxFuture<'a, base::Result<()>>;

    /// The configuration with the retention in force, which may be the stored one.
    fn config(&self) -> Arc<Config>;

    /// Bytes that the stored data may grow by before `retention.total` deletes some; `None` without that limit.
    fn room_bytes(&self) -> Option<u64>;
}

/// The retention of all tenants.
#[derive(Clone, Debug, Serialize)]
pub struct RetentionReport {
    /// Logs, metrics and traces.
    pub signals: Vec<SignalRetention>,
    /// Space that retention keeps free on the block disk, or 0 if disabled. Data deleted to free this space is not included in
    /// [`SignalRetention::expired`].
    pub free_space_bytes: u64,
    /// Limit on the size of all signals together, or 0 if there is none.
    pub total_bytes: u64,
    /// Whether that limit is the one that the first start has stored.
    pub is_total_default: bool,
    /// Whether the server's file names the retention, so that none can be stored.
    pub is_set_by_file: bool,
    /// Number of tenants for which the runtime file has other rules.
    pub tenants_with_overrides: usize,
    /// Interval between retention runs.
    pub interval_seconds: i64,
    /// Notes for the user about compactors with different settings, and about data that the report omits.
    pub notes: Vec<String>,
}

/// The retention of one signal.
#[derive(Clone, Debug, Serialize)]
pub struct SignalRetention {
    /// `logs`, `metrics` or `traces`.
    pub signal: &'static str,
    /// The limits of this node, written as in the key `retention`.
    pub retention: String,
    /// Number of its rules in `retention_stream`.
    pub selector_rules: usize,
    /// Size of its blocks.
    pub stored_bytes: u64,
    /// Time of its oldest data in a block, Unix milliseconds.
    pub oldest_ms: Option<i64>,
    /// Estimated size of its blocks in a year; `None` if too little has arrived for an estimate.
    pub bytes_in_a_year: Option<u64>,
    /// The data that the next round deletes, for each tenant that has some.
    pub expired: Vec<ExpiredData>,
}

/// Data of one tenant and signal that is beyond its retention.
#[derive(Clone, Debug, Serialize)]
pub struct ExpiredData {
    /// The tenant that owns the data.
    pub tenant: String,
    /// Number of log lines, samples or spans.
    pub entries: u64,
    /// Uncompressed size of the entries.
    pub bytes: u64,
    /// Timestamp of the oldest entry, in Unix milliseconds.
    pub oldest_ms: i64,
    /// Timestamp of the newest entry, in Unix milliseconds.
    pub newest_ms: i64,
    /// Whether the numbers depend on the sizes of blocks that have yet to be rewritten.
    pub is_estimate: bool,
}
