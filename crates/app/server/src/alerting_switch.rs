//! Decides whether a server evaluates rules and notifies receivers.
//!
//! A backup, or storage that was restored from one, contains the rules, receivers and notification log of a
//! running installation. A second server on that data sees no new data, so it would resolve the alerts that
//! are firing in production, and page people about absent data.
//!
//! A restore therefore leaves a mark in the bucket, which `MarkWatch` looks for. A server that finds it turns
//! alerting off, unless it is the original server or `trefoil.alerting_enabled` is true. A second mark, which
//! says that this server replaces the original, turns alerting on again.

use crate::noted_disk::NotedDisk;
use anyhow::{Context as _, Result};
use backup::restored_copy::{StorageMark, read_replacement_mark, read_storage_mark, remove_storage_mark};
use bucket::{Bucket, ChangeCursor};
use config::Config;
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// Name of an empty marker file in the data directory. It records that this server found the mark of
/// [`backup::restored_copy`] and is not the original server.
const DISK_MARK: &str = "restored-copy";
/// Time between two checks whether a restore has happened while the server runs. The checks share their
/// bucket requests with other change checks.
const WATCH_INTERVAL: Duration = Duration::from_millis(500);
/// Time after which a mark that could not be read is requested again.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// Whether alerting is on. A restore can switch it off or on while the server runs.
#[derive(Clone, Default)]
pub struct AlertingSwitch(Arc<Mutex<Position>>);

/// The last two states are reported as problems, because no operator chose them and the server may be meant
/// to replace a lost one.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Position {
    #[default]
    On,
    OffBySetting,
    OffOnBackup,
    OffOnRestoredCopy,
}

/// Watches the bucket for the mark that a restore leaves, and sets the switch accordingly.
#[derive(Clone)]
struct MarkWatch {
    switch: AlertingSwitch,
    bucket: Bucket,
    /// `trefoil.alerting_enabled`.
    setting: Option<bool>,
    disk: Arc<NotedDisk>,
    disk_mark: PathBuf,
}

impl MarkWatch {
    /// Reads the restore marks and updates the switch. Returns false if the bucket does not respond.
    /// `is_first` is true if the bucket has not responded to any earlier call.
    async fn look(&self, is_first: bool) -> Result<bool> {
        let Ok(mark) = read_storage_mark(&self.bucket).await else { return Ok(false) };
        if mark.is_some() || self.switch.is_restored_copy() {
            let Ok(replacement) = read_replacement_mark(&self.bucket).await else { return Ok(false) };
            if let Some(StorageMark { origin }) = replacement {
                return self.replace(origin.as_deref(), mark.is_some()).map(|()| true);
            }
        }
        let Some(StorageMark { origin }) = mark else { return Ok(true) };
        // If this disk belongs to the original server, the restore only replaced its lost bucket. If the mark
        // names no origin, every disk counts as the original except a new one at the first look.
        let is_original = match &origin {
            Some(id) => self.disk.has_belonged_to(id),
            None => !(self.disk.is_new && is_first),
        };
        if self.setting != Some(true) && !is_original {
            let mut position = self.switch.0.lock();
            if *position == Position::On {
                *position = Position::OffOnRestoredCopy;
            }
            if !self.disk_mark.exists() {
                base::replace_file(&self.disk_mark, b"").with_context(|| cannot_change(&self.disk_mark))?;
            }
        } else if self.switch.is_on() {
            if let Some(id) = &origin {
                self.disk.change(|note| note.add(id));
            }
            base::task::spawn_job("restored_copy", remove_storage_mark(self.bucket.clone()));
        }
        Ok(true)
    }

    /// Takes over from the installation `origin`. `has_mark` is true if the storage is still marked as a
    /// restored copy.
    fn replace(&self, origin: Option<&str>, has_mark: bool) -> Result<()> {
        if self.disk_mark.exists() {
            std::fs::remove_file(&self.disk_mark).with_context(|| cannot_change(&self.disk_mark))?;
        }
        if self.switch.is_restored_copy() {
            *self.switch.0.lock() = Position::On;
        }
        if let Some(id) = origin {
            self.disk.change(|note| note.add(id));
        }
        if has_mark {
            base::task::spawn_job("restored_copy", remove_storage_mark(self.bucket.clone()));
        }
        Ok(())
    }

    /// Checks the marks again after each change of the bucket, for as long as a restore can change the
    /// switch.
    async fn run(self, mut has_looked: bool) {
        let mut cursor = ChangeCursor::default();
        // A restore always changes this folder, so changes to other folders can be ignored.
        let folder = self.bucket.with_prefix("cluster").unwrap_or_else(|_| self.bucket.clone());
        while self.switch.is_on() || self.switch.is_restored_copy() {
            tokio::time::sleep(WATCH_INTERVAL).await;
            if folder.may_have_changed(&mut cursor).await {
                let was_on = self.switch.is_on();
                let has_answered = self.look(!has_looked).await.unwrap_or_else(|error| {
                    tracing::warn!("{error:#}");
                    true
                });
                has_looked |= has_answered;
                if !has_answered {
                    cursor = ChangeCursor::default();
                    tokio::time::sleep(RETRY_PAUSE).await;
                }
                if let Some(problem) = self.switch.problem().filter(|_| was_on) {
                    tracing::warn!("{problem}");
                }
            }
        }
        std::future::pending::<()>().await;
    }
}

fn cannot_change(path: &Path) -> String {
    format!("cannot change {}", path.display())
}

impl AlertingSwitch {
    /// # Errors
    /// The mark in the data directory cannot be changed.
    pub async fn open(config: &Config, bucket: &Bucket, disk: Arc<NotedDisk>) -> Result<Self> {
        let setting = config.trefoil.alerting_enabled;
        let disk_mark = Path::new(&config.common.path_prefix).join(DISK_MARK);
        if setting == Some(true) && disk_mark.exists() {
            std::fs::remove_file(&disk_mark).with_context(|| cannot_change(&disk_mark))?;
        }
        let switch = Self(Arc::new(Mutex::new(match setting {
            Some(false) => Position::OffBySetting,
            None if bucket.local_directory().is_some_and(backup::has_states) => Position::OffOnBackup,
            None if disk_mark.exists() => Position::OffOnRestoredCopy,
            Some(true) | None => Position::On,
        })));
        let watch = MarkWatch { switch: switch.clone(), bucket: bucket.clone(), setting, disk, disk_mark };
        let has_looked = watch.look(true).await?;
        base::task::spawn_restarting("restored_copy_watch", move || watch.clone().run(has_looked));
        Ok(switch)
    }

    pub fn is_on(&self) -> bool {
        *self.0.lock() == Position::On
    }

    fn is_restored_copy(&self) -> bool {
        *self.0.lock() == Position::OffOnRestoredCopy
    }

    /// Returns a note for the status if alerting is off by configuration.
    pub fn note(&self) -> Option<&'static str> {
        (*self.0.lock() == Position::OffBySetting).then_some(
            "no rules are evaluated and nobody is notified, because trefoil.alerting_enabled is false",
        )
    }

    /// Returns a problem for the status if alerting is off because the storage is a backup or a restored
    /// copy.
    pub fn problem(&self) -> Option<&'static str> {
        match *self.0.lock() {
            Position::On | Position::OffBySetting => None,
            Position::OffOnBackup => Some(
                "no rules are evaluated and nobody is notified, because the storage is a backup; set trefoil.alerting_enabled to \
                 false if this server is only for queries, or to true if this server replaces the one whose data it has",
            ),
            Position::OffOnRestoredCopy => Some(
                "no rules are evaluated and nobody is notified, because the storage is a restored copy; set trefoil.alerting_enabled \
                 to false for as long as this server is a test, or run `trefoil restore --replace` if this server replaces the one whose data it has",
            ),
        }
    }
}
