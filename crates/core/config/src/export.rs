//! The daily export of Parquet files.

use crate::storage::{AzureConfig, GcsConfig, S3Config};
use base::setting::settings;
use base::unit::{HOUR_NS, MINUTE_NS, Period};

settings! {
    /// Daily export of all data as Parquet files.
    pub struct DailyExportConfig {
        /// Export each day (UTC) after it has ended. Requires one of `directory`, `s3`, `azure` and `gcs`.
        enabled: bool = false,
        /// Local directory that receives the files. The nodes of a cluster must share it.
        directory: String = String::new(),
        /// Bucket of Amazon S3 or a compatible service that receives the files.
        s3: S3Config,
        /// Container of Azure Blob Storage that receives the files.
        azure: AzureConfig,
        /// Bucket of Google Cloud Storage that receives the files.
        gcs: GcsConfig,
        /// Prefix of every file name; a `/` is added behind it. Empty: no prefix.
        prefix: String = String::new(),
        /// Tenants to export. Empty: all.
        tenants: Vec<String> = Vec::new(),
        /// Signals to export: `logs`, `metrics` and `traces`. Empty: all.
        signals: Vec<String> = Vec::new(),
        /// First day to export, such as `2026-03-01`. Empty: the day before the server first writes to this destination.
        from: String = String::new(),
        /// Time to wait for late data after a day has ended. A day that gets data after that is exported again.
        delay: Period = Period(3 * HOUR_NS),
        /// Interval between checks for days that are due, and between attempts after a failure.
        check_interval: Period = Period(10 * MINUTE_NS),
    }
}
