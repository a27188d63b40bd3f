//! Decides whether a server evaluates rules and notifies receivers.
//!
//! A backup, and a storage that was restored from one, have the rules, the receivers and the notification log of a running
//! installation. A second server on that data sees no new rows, so it would resolve the alerts that fire in production, and page for
//! absent data.

use anyhow::{Context as _, Result};
use backup::restored_copy::{has_storage_mark, remove_storage_mark};
use bucket::Bucket;
use config::Config;
use std::path::Path;

/// Empty file in a data directory whose first start has found the mark of [`backup::restored_copy`].
const DISK_MARK: &str = "restored-copy";

/// Whether alerting is on, and why not. Nobody has chosen the last two, so they count as problems: the server may be meant to replace
/// a lost one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum AlertingSwitch {
    On,
    OffBySetting,
    OffOnBackup,
    OffOnRestoredCopy,
}

impl AlertingSwitch {
    /// `is_new_disk` says that no server has run in the data directory. Any other disk without a mark belongs to the original
    /// installation, which has only lost its bucket.
    ///
    /// # Errors
    /// The mark in the data directory cannot be changed.
    pub async fn open(config: &Config, bucket: &Bucket, is_new_disk: bool) -> Result<Self> {
        let (setting, disk_mark) =
            (config.trefoil.alerting_enabled, Path::new(&config.common.path_prefix).join(DISK_MARK));
        let cannot_change = || format!("cannot change {}", disk_mark.display());
        if setting == Some(true) && disk_mark.exists() {
            std::fs::remove_file(&disk_mark).with_context(cannot_change)?;
        } else if setting != Some(true) && is_new_disk && has_storage_mark(bucket).await {
            base::file::create_directory(Path::new(&config.common.path_prefix))
                .with_context(cannot_change)?;
            base::replace_file(&disk_mark, b"").with_context(cannot_change)?;
        }
        let switch = match setting {
            Some(false) => Self::OffBySetting,
            None if bucket.local_directory().is_some_and(backup::has_states) => Self::OffOnBackup,
            None if disk_mark.exists() => Self::OffOnRestoredCopy,
            Some(true) | None => Self::On,
        };
        if switch.is_on() && (setting.is_some() || !is_new_disk) {
            task::spawn_job("restored_copy", remove_storage_mark(bucket.clone()));
        }
        Ok(switch)
    }

    pub fn is_on(self) -> bool {
        self == Self::On
    }

    /// The sentence among the notes of the status.
    pub fn note(self) -> Option<&'static str> {
        (self == Self::OffBySetting).then_some(
            "no rules are evaluated and nobody is notified, because trefoil.alerting_enabled is false",
        )
    }

    /// The sentence among the problems of the status.
    pub fn problem(self) -> Option<&'static str> {
        match self {
            Self::On | Self::OffBySetting => None,
            Self::OffOnBackup => Some(
                "no rules are evaluated and nobody is notified, because the storage is a backup; set trefoil.alerting_enabled to \
                 false to only query it, or to true if this server replaces the one whose data it has",
            ),
            Self::OffOnRestoredCopy => Some(
                "no rules are evaluated and nobody is notified, because the storage is a restored copy; set trefoil.alerting_enabled \
                 to false to only query it, or start once with true if this server replaces the one whose data it has",
            ),
        }
    }
}
