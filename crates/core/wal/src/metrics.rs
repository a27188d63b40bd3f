//! Metrics of a write-ahead log, labelled with the name of the log.

use base::metrics::{Counter, Histogram, Metric, Registry};

static RECORDS: Metric =
    Metric::counter("trefoil_wal_records_total", "Records written to the write-ahead log.", &["log"]);
static BYTES: Metric = Metric::counter(
    "trefoil_wal_written_bytes_total",
    "Bytes of records written to the write-ahead log.",
    &["log"],
);
static CORRUPTIONS: Metric = Metric::counter(
    "trefoil_wal_corruptions_total",
    "Damaged ranges found in the write-ahead log.",
    &["log"],
);
static DISK_FULL: Metric = Metric::counter(
    "trefoil_wal_disk_full_failures_total",
    "Records rejected because the disk of the write-ahead log was full.",
    &["log"],
);
static SYNC_SECONDS: Metric = Metric::histogram(
    "trefoil_wal_sync_seconds",
    "Duration of syncs of the write-ahead log in seconds.",
    &["log"],
    &[0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0],
);

/// Metrics of one log.
#[derive(Clone, Debug)]
pub struct Metrics {
    /// Records written.
    pub records: Counter,
    /// Bytes written, including record headers.
    pub bytes: Counter,
    /// Damaged ranges found by replay.
    pub corruptions: Counter,
    /// Records rejected because the disk was full.
    pub disk_full: Counter,
    /// Duration of syncs in seconds.
    pub sync_seconds: Histogram,
}

impl Metrics {
    /// Registers the metrics of the log called `log` in `registry`.
    pub fn new(registry: &Registry, log: &str) -> Self {
        let counter = |metric| registry.counter(metric, &[log]);
        Self {
            records: counter(&RECORDS),
            bytes: counter(&BYTES),
            corruptions: counter(&CORRUPTIONS),
            disk_full: counter(&DISK_FULL),
            sync_seconds: registry.histogram(&SYNC_SECONDS, &[log]),
        }
    }
}
