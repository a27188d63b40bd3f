//! Keeps the retention in the installation's record, and applies it (`docs/internals/design/retention.md#the-stored-retention`).
//!
//! The record has the *setting*, which people change, and the retention *in force*: all settings by which the
//! owners of the bucket delete, wherever they come from. Other servers delete no more than that.

use crate::cluster::ClusterNode;
use crate::noted_disk::NotedDisk;
use crate::retention::{AgreedRetention, RetentionSettings, Setting};
use crate::runtime_limits::RuntimeLimits;
use base::disk::DiskSpace;
use base::metrics::Registry;
use base::{Error, ErrorKind, Result, Warning, Warnings};
use bucket::Bucket;
use cluster::installation::{Description, InstallationRecord, Standing, Start};
use config::Config;
use migrate::{LoadedConfig, Product};
use serde::Deserialize as _;
use serde_json::{Value, json};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

const SETTING: &str = "setting";
const IN_FORCE: &str = "in_force";

/// Bounds of the pause after which an outdated record is looked at again. It doubles each time.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(60);

static HELD_BACK: Warning = Warning {
    cause: "this server has a new disk, so it deletes no more than the retention that its bucket has stored",
    fix: "if the data in the bucket belongs to this server, run `trefoil cluster confirm-loss --retention`",
};

/// The stored retention, as one server follows it.
pub struct StoredRetention {
    record: Arc<InstallationRecord>,
    standing: watch::Receiver<Standing>,
    limits: Arc<RuntimeLimits>,
    agreed: Arc<AgreedRetention>,
    warnings: Warnings,
    has_block_disk: bool,
    /// The setting that this process stores if it turns out to begin the installation.
    default_setting: Option<Setting>,
    is_first_start: Box<dyn Fn() -> bool + Send + Sync>,
    /// Stands in for a retention in force that no owner has stored yet.
    inherited: Value,
}

impl StoredRetention {
    /// Applies the stored retention to `limits` and to `node`, and follows it from now on.
    pub async fn start(
        node: &ClusterNode,
        limits: &Arc<RuntimeLimits>,
        bucket: &Bucket,
        product: Product,
        registry: &Registry,
    ) -> Arc<Self> {
        let revision = node.record().current();
        // A cluster without blocks may still have data in its write-ahead logs.
        let has_run = !revision.description.members.is_empty();
        let gets_default = !has_run && product == Product::Trefoil && !limits.file_wins();
        let default_setting = gets_default.then(|| {
            let space = bucket.local_directory().and_then(DiskSpace::of);
            Setting::of_first_start(&limits.config(), space.filter(|space| space.total_bytes > 0))
        });
        let stored = Arc::new(Self {
            record: node.record().clone(),
            standing: node.watch_standing(),
            limits: limits.clone(),
            agreed: node.retention().clone(),
            warnings: registry.warnings().clone(),
            has_block_disk: bucket.local_directory().is_some(),
            default_setting,
            is_first_start: node.first_start_test(),
            inherited: retention_of_members(&revision.description),
        });
        let in_bucket = stored.apply();
        // Once the stores have opened, the disk is no longer new, so no later start would store the default.
        if stored.first_setting().is_some() {
            stored.store(&in_bucket).await;
        }
        node.retention().set_own(limits.watch_retention());
        if let Some(setting) = limits.stored().filter(|setting| setting.value.is_set() && !limits.file_wins())
        {
            tracing::info!(retention = %json!(setting.value), "the stored retention applies");
        }
        let followed = stored.clone();
        base::task::spawn_restarting("stored_retention", move || followed.clone().follow());
        stored
    }

    /// Stores `setting`, and applies it at once on this node.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] if the file names a retention or the disk is not confirmed; errors of the bucket.
    pub async fn set(&self, setting: &Setting) -> Result<()> {
        let conflict = |text: String| Err(Error::new(ErrorKind::Conflict, text));
        if self.limits.file_wins() {
            return conflict(
                "the server's file or flags name a retention, which wins; change it there, or remove it"
                    .to_owned(),
            );
        }
        let standing = *self.standing.borrow();
        match standing {
            Standing::Owner => {}
            Standing::Guest => return conflict(format!("{}; {}", HELD_BACK.cause, HELD_BACK.fix)),
            Standing::Undecided => {
                return Err(Error::unavailable(
                    "the server has not checked its bucket yet; try again in a minute",
                ));
            }
        }
        self.record.change(&|description| put(description, SETTING, json!(setting))).await?;
        self.apply();
        Ok(())
    }

    /// Stores the setting of the directory that the server had before its object store. A move copies it, but a restore does not.
    ///
    /// # Errors
    /// Errors of the directory and of the bucket.
    pub async fn take_over_from(&self, directory: &Path) -> Result<()> {
        let Some(setting) = setting_of_directory(directory).await? else { return Ok(()) };
        let edit = |description: &mut Description| {
            if get(description, SETTING).is_none() {
                put(description, SETTING, json!(setting));
            }
        };
        self.record.change(&edit).await.map(drop)
    }

    fn first_setting(&self) -> Option<&Setting> {
        self.default_setting.as_ref().filter(|_| (self.is_first_start)())
    }

    /// Applies the newest revision that this process knows, and returns its retention in force.
    fn apply(&self) -> RetentionSettings {
        let description = &self.record.current().description;
        let setting = setting_in(description, self.has_block_disk).or_else(|| self.first_setting().cloned());
        self.limits.set_stored(setting);
        let standing = *self.standing.borrow();
        let in_force = get(description, IN_FORCE).unwrap_or(&self.inherited);
        // Settings that this release cannot read keep everything.
        let in_bucket = RetentionSettings::deserialize(in_force).unwrap_or_default();
        let ceiling = (standing != Standing::Owner).then(|| in_bucket.clone());
        let own = self.limits.watch_retention().borrow().clone();
        let is_held_back = ceiling.as_ref().is_some_and(|ceiling| ceiling.holds_back(&own));
        let is_reported = is_held_back && standing == Standing::Guest && self.agreed.is_compactor();
        self.warnings.set(&HELD_BACK, "", is_reported);
        self.agreed.set_ceiling(ceiling);
        in_bucket
    }

    /// Never returns.
    async fn follow(self: Arc<Self>) {
        let mut revisions = self.record.watch();
        let mut standing = self.standing.clone();
        let mut own = self.limits.watch_retention();
        let mut pause = PAUSE_MIN;
        loop {
            let in_bucket = self.apply();
            let is_settled = self.store(&in_bucket).await;
            tokio::select! {
                // With a fixed order, simulations can be repeated.
                biased;
                Ok(()) = revisions.changed() => pause = PAUSE_MIN,
                Ok(()) = standing.changed() => pause = PAUSE_MIN,
                Ok(()) = own.changed() => pause = PAUSE_MIN,
                () = tokio::time::sleep(pause), if !is_settled => pause = PAUSE_MAX.min(2 * pause),
                else => return,
            }
        }
    }

    /// Brings the record up to date. Returns `false` if that has failed, or waits for the other compactors.
    async fn store(&self, in_bucket: &RetentionSettings) -> bool {
        let own = self.limits.watch_retention().borrow().clone();
        let standing = *self.standing.borrow();
        let decides = self.agreed.may_replace(in_bucket, &own, standing);
        // Compactors that disagree would overwrite each other's settings without end.
        let in_force = (decides && self.agreed.all_have(&own)).then(|| json!(*own));
        let first = self.first_setting();
        let file_decides = in_force.is_some() && self.limits.file_wins();
        let edit = |description: &mut Description| {
            if let Some(first) = first
                && get(description, SETTING).is_none()
            {
                put(description, SETTING, json!(first));
            }
            // The data can outgrow the default limit now, and a start without the file's retention must not cut it back.
            if file_decides && setting_in(description, true).is_some_and(|setting| setting.is_default) {
                put(description, SETTING, json!(Setting { is_default: true, ..Setting::default() }));
            }
            let known = in_force.as_ref().or(get(description, IN_FORCE)).unwrap_or(&self.inherited).clone();
            put(description, IN_FORCE, known);
        };
        let current = self.record.current();
        let mut wanted = current.description.clone();
        edit(&mut wanted);
        if wanted != current.description
            && let Err(error) = self.record.change(&edit).await
        {
            tracing::debug!(%error, "cannot store the retention; will try again");
            return false;
        }
        !decides || in_force.is_some()
    }
}

/// Returns the configuration of `loaded` with the retention that `bucket` stores, unless the file names one.
///
/// # Errors
/// Errors of the bucket.
pub async fn with_stored_retention(loaded: &LoadedConfig, bucket: &Bucket) -> Result<Config> {
    if loaded.names_retention {
        return Ok(loaded.config.clone());
    }
    let revision = InstallationRecord::open(bucket).await.refresh().await?;
    let setting = setting_in(&revision.description, bucket.local_directory().is_some());
    Ok(setting.map_or_else(|| loaded.config.clone(), |setting| setting.applied_to(&loaded.config)))
}

/// Whether the server with `limits` is a guest on `bucket`, and would delete more as an owner. It is `false` if no
/// server has run in the data directory, as on another host.
///
/// # Errors
/// Errors of the bucket.
pub async fn waits_for_confirmation(limits: &RuntimeLimits, bucket: &Bucket) -> Result<bool> {
    let config = limits.config();
    let Some(disk_id) = store::disk_id::read(&config.wal_directory()) else { return Ok(false) };
    let revision = InstallationRecord::open(bucket).await.refresh().await?;
    let description = &revision.description;
    let id = &description.id;
    let start = Start::on_blocks(id, NotedDisk::open(&config).noted_facts());
    let is_guest = !id.is_empty() && start.standing_in(id, description, &disk_id) == Standing::Guest;
    let in_force = get(description, IN_FORCE).cloned().unwrap_or_else(|| retention_of_members(description));
    let in_bucket = RetentionSettings::deserialize(&in_force).unwrap_or_default();
    let own = limits.watch_retention().borrow().clone();
    Ok(is_guest && in_bucket.holds_back(&own))
}

/// The setting that the storage in `directory` has, as it applies in an object store.
async fn setting_of_directory(directory: &Path) -> Result<Option<Setting>> {
    let local = store::folder_bucket(directory)?;
    let revision = InstallationRecord::open(&local).await.refresh().await?;
    Ok(setting_in(&revision.description, false))
}

/// The stored setting; `None` also if this release cannot read it, which keeps everything.
fn setting_in(description: &Description, has_block_disk: bool) -> Option<Setting> {
    let mut setting = Setting::deserialize(get(description, SETTING)?).ok()?;
    // The default limit was made for a disk, from which the data has moved to an object store.
    if setting.is_total_of_disk && !has_block_disk {
        setting.value.total = None;
    }
    Some(setting)
}

/// The settings of the compactors in the record if they agree, and otherwise those that keep everything.
/// Call it before this node joins, because its own settings then replace them.
fn retention_of_members(description: &Description) -> Value {
    match Vec::from_iter(description.retention.values())[..] {
        [only] => Value::clone(only),
        _ => json!(RetentionSettings::default()),
    }
}

fn get<'a>(description: &'a Description, key: &str) -> Option<&'a Value> {
    description.stored_retention.as_ref()?.get(key)
}

fn put(description: &mut Description, key: &str, value: Value) {
    let keys = description.stored_retention.as_ref().and_then(Value::as_object);
    let mut keys = keys.cloned().unwrap_or_default();
    keys.insert(key.to_owned(), value);
    description.stored_retention = Some(keys.into());
}

#[cfg(test)]
mod tests;
