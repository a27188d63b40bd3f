//! Limits of each tenant: those of the configuration, overridden by the runtime file. The file is reloaded when
//! it changes. While it is invalid, the last valid version stays in force.

use crate::retention::RetentionSettings;
use anyhow::{Context, Result};
use arc_swap::ArcSwap;
use auth::Tenancy;
use auth::audit::{AuditEntry, AuditLog};
use base::Reload;
use base::Warning;
use base::metrics::{Metric, Registry};
use config::{Config, DerivedLimit};
use ingest_rules::{HashKey, RuleSet};
use migrate::parse_overrides;
use model::{Limits, TenantLimits};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::watch;

static SUCCESSFUL: Metric = Metric::gauge(
    "loki_runtime_config_last_reload_successful",
    "Whether the runtime file is readable and valid.",
    &[],
);

/// Current limits of all tenants.
pub struct RuntimeLimits {
    /// Limits of tenants without overrides.
    defaults: Arc<Limits>,
    /// The same while the server has several tenants.
    shared_defaults: Arc<Limits>,
    tenancy: Tenancy,
    file: Option<PathBuf>,
    hash_key: HashKey,
    overrides: ArcSwap<Overrides>,
    /// The same overrides on top of `shared_defaults`.
    shared_overrides: ArcSwap<Overrides>,
    has_retention: bool,
    /// The settings that destroy data, with the current overrides.
    retention: watch::Sender<Arc<RetentionSettings>>,
    /// Where changes are noted, once the stores are there.
    audit: OnceLock<Arc<AuditLog>>,
}

static INVALID: Warning = Warning {
    cause: "the runtime file is invalid, so its last valid version is in force",
    fix: "correct the file of `runtime_config.file`, whose error is in the log",
};

/// Limits by tenant.
type Overrides = BTreeMap<String, Arc<Limits>>;

impl RuntimeLimits {
    /// Loads the runtime file of `config`, if it names one.
    ///
    /// # Errors
    /// The file is missing or invalid.
    pub fn open(config: &Config) -> Result<Arc<Self>> {
        Self::with_tenancy(config, &[], Tenancy::default())
    }

    /// Like [`RuntimeLimits::open`], but `shared_limits` replace the defaults of `config` while `tenancy` has several tenants.
    ///
    /// # Errors
    /// The file is missing or invalid.
    pub fn with_tenancy(
        config: &Config,
        shared_limits: &[DerivedLimit],
        tenancy: Tenancy,
    ) -> Result<Arc<Self>> {
        let mut shared_defaults = config.limits_config.clone();
        shared_limits.iter().for_each(|limit| limit.apply(&mut shared_defaults));
        let file = &config.runtime_config.file;
        let file = (!file.is_empty()).then(|| PathBuf::from(file));
        let limits = Self {
            defaults: Arc::new(config.limits_config.clone()),
            shared_defaults: Arc::new(shared_defaults),
            tenancy,
            hash_key: HashKey::of_config(config),
            file,
            overrides: ArcSwap::default(),
            shared_overrides: ArcSwap::default(),
            has_retention: config.compactor.retention_enabled,
            retention: watch::Sender::new(Arc::new(RetentionSettings::new(config))),
            audit: OnceLock::new(),
        };
        if let Some(text) = limits.read()? {
            limits.apply(&text)?;
        }
        Ok(Arc::new(limits))
    }

    /// Checks the ingest rules of a runtime file on its own, which does not show whether the server has a key for hashes.
    ///
    /// # Errors
    /// The first invalid rule, with its tenant.
    pub fn check_ingest_rules(overrides: &BTreeMap<String, Limits>) -> Result<()> {
        check_rules(overrides, &HashKey::placeholder())
    }

    /// Limits by tenant.
    pub fn by_tenant(self: &Arc<Self>) -> TenantLimits {
        let limits = self.clone();
        Arc::new(move |tenant| {
            let (overrides, defaults) = if limits.tenancy.has_several() {
                (&limits.shared_overrides, &limits.shared_defaults)
            } else {
                (&limits.overrides, &limits.defaults)
            };
            overrides.load().get(tenant.as_str()).unwrap_or(defaults).clone()
        })
    }

    /// Follows the settings that destroy data.
    pub(crate) fn watch_retention(&self) -> watch::Receiver<Arc<RetentionSettings>> {
        self.retention.subscribe()
    }

    /// Notes changes in `audit` from now on.
    pub fn note_changes(&self, audit: Arc<AuditLog>) {
        let _ = self.audit.set(audit);
    }

    /// Reloads the file whenever it has changed. Never returns.
    pub async fn watch(self: Arc<Self>, interval: Duration, registry: Registry) {
        let successful = registry.gauge(&SUCCESSFUL, &[]);
        successful.set(1.0);
        let mut file = Reload::in_force("the runtime file", self.read().ok().flatten());
        loop {
            tokio::time::sleep(interval).await;
            let before = self.overrides.load_full();
            let is_in_force =
                file.update(self.read(), |text| text.as_deref().map_or(Ok(()), |text| self.apply(text)));
            successful.set(f64::from(u8::from(is_in_force)));
            registry.warnings().set(&INVALID, "", !is_in_force);
            let tenants = changed_tenants(&before, &self.overrides.load());
            if let Some(audit) = self.audit.get().filter(|_| !tenants.is_empty()) {
                let details = "the runtime file has changed".to_owned();
                audit
                    .write(AuditEntry { kind: "limits", tenant: tenants, details, ..AuditEntry::default() })
                    .await;
            }
        }
    }

    fn read(&self) -> Result<Option<String>> {
        let Some(file) = &self.file else { return Ok(None) };
        let text = base::text_file::read(file)
            .with_context(|| format!("cannot read the runtime file {}", file.display()))?;
        Ok(Some(text))
    }

    /// Replaces all overrides by those in `text` and logs keys without effect.
    fn apply(&self, text: &str) -> Result<()> {
        let (overrides, warnings) = parse_overrides(text, &self.defaults)?;
        check_rules(&overrides, &self.hash_key)?;
        for warning in warnings {
            tracing::warn!(%warning, "key of the runtime file is not used");
        }
        let overrides = into_overrides(overrides);
        let shared_overrides = if self.shared_defaults == self.defaults {
            overrides.clone()
        } else {
            into_overrides(parse_overrides(text, &self.shared_defaults)?.0)
        };
        self.retention
            .send_modify(|known| *known = Arc::new(known.with_overrides(self.has_retention, &overrides)));
        self.overrides.store(overrides);
        self.shared_overrides.store(shared_overrides);
        Ok(())
    }
}

fn into_overrides(parsed: BTreeMap<String, Limits>) -> Arc<Overrides> {
    Arc::new(parsed.into_iter().map(|(tenant, limits)| (tenant, Arc::new(limits))).collect())
}

fn check_rules(overrides: &BTreeMap<String, Limits>, key: &HashKey) -> Result<()> {
    overrides.iter().try_for_each(|(tenant, limits)| {
        RuleSet::check(limits, key)
            .and_then(|()| api::push::check_document_fields(limits))
            .map_err(|error| anyhow::anyhow!("overrides.{tenant}: {error}"))
    })
}

/// Names of the tenants whose limits differ, joined by `|`.
fn changed_tenants(before: &Overrides, after: &Overrides) -> String {
    let names = before.keys().chain(after.keys()).filter(|tenant| before.get(*tenant) != after.get(*tenant));
    let names: BTreeSet<&str> = names.map(String::as_str).collect();
    names.into_iter().collect::<Vec<_>>().join("|")
}
