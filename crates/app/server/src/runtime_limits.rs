//! Each tenant's limits: the configured limits, overridden by the runtime file. The file is reloaded when it
//! changes. While it is invalid, the last valid version stays in force.

use crate::retention::{RetentionSettings, Setting, enforced_limits};
use anyhow::{Context, Result};
use arc_swap::ArcSwap;
use auth::Tenancy;
use auth::audit::{AuditEntry, AuditLog};
use base::Reload;
use base::Warning;
use base::metrics::{Metric, Registry};
use base::unit::ByteSize;
use config::{Config, DerivedLimit};
use ingest_rules::{HashKey, RuleSet};
use limits::{Limits, TenantLimits};
use migrate::parse_overrides;
use model::Tenant;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use store::{ReadSizeLimits, SizeLimits};
use tokio::sync::watch;

static SUCCESSFUL: Metric = Metric::gauge(
    "loki_runtime_config_last_reload_successful",
    "Whether the runtime file is readable and valid.",
    &[],
);

static INVALID: Warning = Warning {
    cause: "the runtime file is invalid, so its last valid version is in force",
    fix: "correct the file of `runtime_config.file`, whose error is in the log",
};

/// The runtime file in messages.
const FILE_NAME: &str = "the runtime file";

/// Current limits of all tenants.
pub struct RuntimeLimits {
    current: ArcSwap<Snapshot>,
    tenancy: Tenancy,
    /// This lock is held while `current` is replaced, because both a configuration reload and a reload of the
    /// runtime file replace it.
    file: Mutex<Reload<Option<String>>>,
    /// The settings that destroy data, with the current overrides.
    retention: watch::Sender<Arc<RetentionSettings>>,
    /// The audit log for changes of limits. It is set once the stores are open.
    audit: OnceLock<Arc<AuditLog>>,
}

/// The limits from one configuration and one version of the runtime file. They are replaced together, so that
/// retention never combines `retention_enabled` from one configuration with the periods from another.
struct Snapshot {
    /// The configuration of the file.
    config: Arc<Config>,
    stored: StoredSetting,
    /// `config` with the stored retention, if that applies.
    effective: Arc<Config>,
    shared_limits: Vec<DerivedLimit>,
    /// The runtime file; `None` without one.
    text: Option<String>,
    single: Arc<LimitSet>,
    /// The limits while the server has several tenants.
    shared: Arc<LimitSet>,
    sizes: SizeLimits,
    retention: Arc<RetentionSettings>,
}

/// The retention that the installation stores.
#[derive(Clone)]
struct StoredSetting {
    setting: Option<Setting>,
    /// Whether the file names a retention, so that `setting` does not apply.
    file_wins: bool,
}

struct LimitSet {
    /// Limits of tenants without overrides.
    defaults: Entry,
    overrides: BTreeMap<String, Entry>,
}

struct Entry {
    configured: Arc<Limits>,
    /// See [`enforced_limits`].
    enforced: Arc<Limits>,
}

impl RuntimeLimits {
    /// Loads the runtime file of `config`, if it names one.
    ///
    /// # Errors
    /// The file is missing or invalid.
    pub fn open(config: &Config) -> Result<Arc<Self>> {
        Self::with_tenancy(config, &[], Tenancy::default(), true)
    }

    /// Like [`RuntimeLimits::open`], but `shared_limits` replace the defaults of `config` while `tenancy` has several tenants.
    /// `names_retention` says whether the file overrules a stored retention.
    ///
    /// # Errors
    /// The file is missing or invalid.
    pub fn with_tenancy(
        config: &Config,
        shared_limits: &[DerivedLimit],
        tenancy: Tenancy,
        names_retention: bool,
    ) -> Result<Arc<Self>> {
        let stored = StoredSetting { setting: None, file_wins: names_retention };
        let snapshot = Snapshot::new(Arc::new(config.clone()), stored, shared_limits, read(config)?)?;
        Ok(Arc::new(Self {
            tenancy,
            file: Mutex::new(Reload::in_force(FILE_NAME, snapshot.text.clone())),
            retention: watch::Sender::new(snapshot.retention.clone()),
            current: ArcSwap::from_pointee(snapshot),
            audit: OnceLock::new(),
        }))
    }

    /// Validates the ingest rules of a runtime file without a server configuration. A placeholder hash key is
    /// used, because the file does not show whether the server has one.
    ///
    /// # Errors
    /// The first invalid rule, with its tenant.
    pub fn check_ingest_rules(overrides: &BTreeMap<String, Limits>) -> Result<()> {
        check_rules(overrides, &HashKey::placeholder())
    }

    /// Limits by tenant.
    pub fn by_tenant(self: &Arc<Self>) -> TenantLimits {
        let limits = self.clone();
        Arc::new(move |tenant| limits.get(tenant, |entry| &entry.configured))
    }

    /// Like [`RuntimeLimits::by_tenant`], but all retention periods are 0 while retention is off.
    pub(crate) fn enforced(self: &Arc<Self>) -> TenantLimits {
        let limits = self.clone();
        Arc::new(move |tenant| limits.get(tenant, |entry| &entry.enforced))
    }

    fn get(&self, tenant: &Tenant, choose: fn(&Entry) -> &Arc<Limits>) -> Arc<Limits> {
        let current = self.current.load();
        let set = if self.tenancy.has_several() { &current.shared } else { &current.single };
        choose(set.overrides.get(tenant.as_str()).unwrap_or(&set.defaults)).clone()
    }

    /// The limits on the size of stored data.
    pub(crate) fn size_limits(self: &Arc<Self>) -> ReadSizeLimits {
        let limits = self.clone();
        Arc::new(move || limits.current.load().sizes)
    }

    /// Follows the settings that destroy data.
    pub(crate) fn watch_retention(&self) -> watch::Receiver<Arc<RetentionSettings>> {
        self.retention.subscribe()
    }

    /// The configuration with the retention in force, which may be the stored one.
    pub(crate) fn config(&self) -> Arc<Config> {
        self.current.load().effective.clone()
    }

    /// The limit on the size of all stored data, if there is one.
    pub(crate) fn size_limit(&self) -> Option<ByteSize> {
        self.config().retention.total.filter(|size| size.0 > 0)
    }

    /// Whether the file names a retention, so that the stored one does not apply.
    pub(crate) fn file_wins(&self) -> bool {
        self.current.load().stored.file_wins
    }

    /// The retention that the installation stores.
    pub(crate) fn stored(&self) -> Option<Setting> {
        self.current.load().stored.setting.clone()
    }

    /// Applies the retention that the installation stores, unless the file names one.
    pub(crate) fn set_stored(&self, setting: Option<Setting>) {
        let _file = self.file.lock();
        let old = self.current.load_full();
        if old.stored.setting == setting {
            return;
        }
        let stored = StoredSetting { setting, file_wins: old.stored.file_wins };
        match Snapshot::new(old.config.clone(), stored, &old.shared_limits, old.text.clone()) {
            Ok(new) => self.publish(new.after(&old)),
            Err(error) => tracing::error!(%error, "cannot apply the stored retention to the runtime file"),
        }
    }

    /// Records changes of the runtime file in `audit` from now on.
    pub fn note_changes(&self, audit: Arc<AuditLog>) {
        let _ = self.audit.set(audit);
    }

    /// Applies the limits of a reloaded `config`, if they are valid and `confirm` succeeds. The argument of
    /// `confirm` says whether the new limits delete different data than the current ones.
    ///
    /// # Errors
    /// An invalid runtime file, and the error of `confirm`. Nothing has changed then.
    pub(crate) fn reload(
        &self,
        config: &Arc<Config>,
        shared_limits: &[DerivedLimit],
        names_retention: bool,
        confirm: impl FnOnce(bool) -> Result<()>,
    ) -> Result<()> {
        let mut file = self.file.lock();
        let old = self.current.load_full();
        let stored = StoredSetting { setting: old.stored.setting.clone(), file_wins: names_retention };
        let with_text = |text| Snapshot::new(config.clone(), stored.clone(), shared_limits, text);
        let new = read(config).and_then(with_text).or_else(|error| {
            // A broken runtime file has its own warning, and must not block a reload that removes a user, for
            // example.
            let is_same_file = config.runtime_config.file == old.config.runtime_config.file;
            if is_same_file { with_text(old.text.clone()) } else { Err(error) }
        })?;
        confirm(new.retention != old.retention)?;
        if new.text != old.text {
            *file = Reload::in_force(FILE_NAME, new.text.clone());
        }
        self.publish(new.after(&old));
        Ok(())
    }

    fn publish(&self, snapshot: Snapshot) {
        let retention = snapshot.retention.clone();
        self.current.store(Arc::new(snapshot));
        self.retention.send_replace(retention);
    }

    /// Starts a task that checks the runtime file every `interval`, and reloads it if it has changed.
    pub(crate) fn follow_file(self: &Arc<Self>, interval: Duration, registry: &Registry) {
        let limits = self.clone();
        let registry = registry.clone();
        base::task::spawn_restarting("runtime_config", move || {
            limits.clone().watch(interval, registry.clone())
        });
    }

    async fn watch(self: Arc<Self>, interval: Duration, registry: Registry) {
        let successful = registry.gauge(&SUCCESSFUL, &[]);
        successful.set(1.0);
        loop {
            tokio::time::sleep(interval).await;
            let (is_in_force, tenants) = self.read_again();
            successful.set(f64::from(u8::from(is_in_force)));
            registry.warnings().set(&INVALID, "", !is_in_force);
            if let Some(audit) = self.audit.get().filter(|_| !tenants.is_empty()) {
                let details = "the runtime file has changed".to_owned();
                audit
                    .write(AuditEntry { kind: "limits", tenant: tenants, details, ..AuditEntry::default() })
                    .await;
            }
        }
    }

    /// Reloads the runtime file. Returns whether its newest version is in effect, and the names of the
    /// tenants whose limits changed, joined by `|`.
    fn read_again(&self) -> (bool, String) {
        let mut file = self.file.lock();
        let old = self.current.load_full();
        let mut tenants = String::new();
        let is_in_force = file.update(read(&old.config), |text| {
            let new =
                Snapshot::new(old.config.clone(), old.stored.clone(), &old.shared_limits, text.clone())?;
            tenants = changed_tenants(&old.single.overrides, &new.single.overrides);
            self.publish(Snapshot { sizes: old.sizes, ..new });
            Ok(())
        });
        (is_in_force, tenants)
    }
}

impl Snapshot {
    /// Builds the limits from `config` and the runtime file's `text`. Logs the keys of `text` that have no
    /// effect.
    fn new(
        config: Arc<Config>,
        stored: StoredSetting,
        shared_limits: &[DerivedLimit],
        text: Option<String>,
    ) -> Result<Self> {
        let setting = stored.setting.as_ref().filter(|_| !stored.file_wins);
        let effective =
            setting.map_or_else(|| config.clone(), |setting| Arc::new(setting.applied_to(&config)));
        let is_total_default = setting.is_some_and(|setting| setting.is_default);
        let defaults = &effective.limits_config;
        let is_enabled = effective.compactor.retention_enabled;
        let parse = |defaults: &Limits| match &text {
            Some(text) => parse_overrides(text, defaults),
            None => Ok(Default::default()),
        };
        let (overrides, warnings) = parse(defaults)?;
        check_rules(&overrides, &HashKey::of_config(&config))?;
        for warning in warnings {
            tracing::warn!(%warning, "key of the runtime file is not used");
        }
        let single = LimitSet::new(defaults.clone(), overrides, is_enabled);
        let mut shared_defaults = defaults.clone();
        shared_limits.iter().for_each(|limit| limit.apply(&mut shared_defaults));
        let shared = if shared_defaults == *defaults && !defaults.accepts_any_age() {
            single.clone()
        } else {
            let mut overrides = parse(&shared_defaults)?.0;
            overrides.values_mut().chain([&mut shared_defaults]).for_each(Limits::bound_age);
            LimitSet::new(shared_defaults, overrides, is_enabled)
        };
        let overrides =
            single.overrides.iter().map(|(tenant, entry)| (tenant.clone(), entry.configured.clone()));
        let retention =
            Arc::new(RetentionSettings::new(&effective).with_overrides(is_enabled, &overrides.collect()));
        let shared_limits = shared_limits.to_vec();
        let sizes = SizeLimits { is_total_default, ..SizeLimits::of(&effective) };
        Ok(Self { config, stored, effective, shared_limits, text, single, shared, sizes, retention })
    }

    /// Continues the [`SizeLimits::revision`] of `old`.
    fn after(mut self, old: &Self) -> Self {
        let restarts_rounds =
            self.retention != old.retention || self.sizes.is_enabled != old.sizes.is_enabled;
        self.sizes.revision = old.sizes.revision + u64::from(restarts_rounds);
        self
    }
}

impl LimitSet {
    /// `is_enabled` is `compactor.retention_enabled`.
    fn new(defaults: Limits, overrides: BTreeMap<String, Limits>, is_enabled: bool) -> Arc<Self> {
        let entry = |limits: Limits| {
            let configured = Arc::new(limits);
            Entry { enforced: enforced_limits(&configured, is_enabled), configured }
        };
        let overrides = overrides.into_iter().map(|(tenant, limits)| (tenant, entry(limits))).collect();
        Arc::new(Self { defaults: entry(defaults), overrides })
    }
}

/// The runtime file of `config`; `None` if it names none.
fn read(config: &Config) -> Result<Option<String>> {
    let file = &config.runtime_config.file;
    let text = (!file.is_empty()).then(|| base::text_file::read(file));
    text.transpose().with_context(|| format!("cannot read the runtime file {file}"))
}

fn check_rules(overrides: &BTreeMap<String, Limits>, key: &HashKey) -> Result<()> {
    overrides.iter().try_for_each(|(tenant, limits)| {
        RuleSet::check(limits, key)
            .and_then(|()| api::push::check_document_fields(limits))
            .map_err(|error| anyhow::anyhow!("overrides.{tenant}: {error}"))
    })
}

/// Names of the tenants whose limits differ, joined by `|`.
fn changed_tenants(before: &BTreeMap<String, Entry>, after: &BTreeMap<String, Entry>) -> String {
    let differs = |tenant: &&String| {
        let [old, new] = [before, after].map(|all| all.get(*tenant).map(|entry| &entry.configured));
        old != new
    };
    let names: BTreeSet<&str> =
        before.keys().chain(after.keys()).filter(differs).map(String::as_str).collect();
    names.into_iter().collect::<Vec<_>>().join("|")
}
