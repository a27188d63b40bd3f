//! Scheduled backups.

use crate::storage::{AzureConfig, GcsConfig, S3Config};
use base::setting::settings;
use base::unit::{DAY_NS, Period};

settings! {
    /// Scheduled backups.
    pub struct BackupConfig {
        /// Directory or bucket that receives the backups: a path, `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX` or
        /// `azure://CONTAINER/PREFIX`. The nodes of a cluster must share a directory. Empty: no scheduled backups.
        destination: String = String::new(),
        /// Time between two backups.
        interval: Period = Period(DAY_NS),
        /// Time of the day (UTC) at which a backup begins. With a shorter interval, the others follow from it.
        at: String = "02:00".to_owned(),
        /// Number of complete backups to keep. Older ones in the destination are removed, also manual ones. 0 keeps all.
        keep: u32 = 7,
        /// Endpoint and credentials for an `s3://` destination. Empty: those of `common.storage.s3`.
        s3: S3Config,
        /// Account and credentials for an `azure://` destination. Empty: those of `common.storage.azure`.
        azure: AzureConfig,
        /// Credentials for a `gs://` destination. Empty: those of `common.storage.gcs`.
        gcs: GcsConfig,
    }
}
