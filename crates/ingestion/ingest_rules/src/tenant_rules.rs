//! The rules in force for each tenant, and their counters.

use crate::collisions::CollisionWatch;
use crate::evaluation::{RuleEffect, RuleOutcome};
use crate::hash_key::{HashKey, SECRET_BYTES_MIN};
use crate::plan::PlanCache;
use crate::rule::{IngestRule, configured_rules, rule_settings};
use crate::rule_set::RuleSet;
use crate::sample_rules::SampleRules;
use crate::spacing::{LineSpacer, SharedTimes};
use base::metrics::{Counter, Metric, Registry};
use base::{Error, Pool, Result};
use config::Config;
use config::storage::Secret;
use hidden_fields::renaming::Renaming;
use limits::Limits;
use model::{Batch, BoxFuture, Signal, Tenant};
use push_admission::lines::Repeats;
use quick_cache::sync::Cache;
use std::sync::{Arc, OnceLock};

/// Compiled rules are cached for this many tenants. Other tenants' rules are compiled again at their next
/// push.
const TENANTS_MAX: usize = 4096;

const LABELS: &[&str] = &["tenant", "signal", "rule"];

/// Counters in the order of the fields of [`RuleEffect`].
static COUNTERS: [Metric; 4] = [
    Metric::counter(
        "trefoil_ingest_rule_dropped_rows_total",
        "Lines, samples and spans that an ingest rule has dropped.",
        LABELS,
    ),
    Metric::counter(
        "trefoil_ingest_rule_dropped_bytes_total",
        "Uncompressed bytes that an ingest rule has dropped, without labels.",
        LABELS,
    ),
    Metric::counter(
        "trefoil_ingest_rule_changed_rows_total",
        "Lines, samples and spans that an ingest rule has changed.",
        LABELS,
    ),
    Metric::counter(
        "trefoil_ingest_rule_rejected_rows_total",
        "Lines, samples and spans that exceeded a limit after an ingest rule.",
        LABELS,
    ),
];

/// Source of the rules that tenants have stored through the API.
pub trait StoredRules: Send + Sync {
    /// The rules of `tenant`. Every push asks, so they come from memory, in the same `Arc` until they change.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] while they are unknown.
    fn rules<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, Result<Arc<[IngestRule]>>>;
}

/// The ingest rules of all tenants. Rules from a tenant's limits come before its stored rules.
pub struct TenantRules {
    key: HashKey,
    stored: Option<Arc<dyn StoredRules>>,
    registry: Registry,
    /// This state belongs to `StateKind::ConfiguredState`.
    tenants: Cache<Tenant, Arc<Compilation>>,
    /// Allocated for the first tenant with rules.
    plans: OnceLock<Arc<PlanCache>>,
    pub(crate) spacer: Arc<LineSpacer>,
}

/// The rules of a tenant with their sources. A failure is kept, too, so that it is not repeated for each push.
struct Compilation {
    limits: Arc<Limits>,
    stored: Option<Arc<[IngestRule]>>,
    result: Result<Arc<ActiveRules>>,
}

/// The rules in force for one tenant.
pub struct ActiveRules {
    set: RuleSet,
    sample_rules: SampleRules,
    plans: Arc<PlanCache>,
    /// Signal and name of each rule.
    names: Vec<(String, String)>,
    counters: Vec<[Counter; 4]>,
    pool: OnceLock<Pool>,
    collisions: CollisionWatch,
}

impl TenantRules {
    /// Makes the rules of a server.
    pub fn new(key: HashKey, stored: Option<Arc<dyn StoredRules>>, registry: Registry) -> Self {
        Self {
            key,
            stored,
            registry,
            tenants: Cache::new(TENANTS_MAX),
            plans: OnceLock::new(),
            spacer: Arc::default(),
        }
    }

    /// The same rules on a node of a cluster with `config`.
    #[must_use]
    pub fn in_cluster(self, config: &Config, shared: Arc<dyn SharedTimes>) -> Self {
        let secrets = [&config.trefoil.cluster_secret, &config.distributor.ingest_rules_hash_key];
        let secret = secrets.into_iter().map(Secret::reveal).find(|secret| secret.len() >= SECRET_BYTES_MIN);
        Self { spacer: Arc::new(LineSpacer::in_cluster(secret, shared)), ..self }
    }

    /// Answers a message that another node has given to its [`SharedTimes`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] for a damaged message.
    pub fn answer_claims(&self, message: &[u8], now_ns: i64) -> Result<Vec<u8>> {
        self.spacer.answer(message, now_ns)
    }

    /// The key from which [`HashKey::for_tenant`] derives that of each tenant.
    pub fn hash_key(&self) -> &HashKey {
        &self.key
    }

    /// The rules of `tenant`, which has `limits`; `None` if it has none for `signal`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] if they are unknown or invalid on this node. Nothing may be stored then.
    pub async fn get(
        &self,
        tenant: &Tenant,
        signal: Signal,
        limits: &Arc<Limits>,
    ) -> Result<Option<Arc<ActiveRules>>> {
        let stored = match &self.stored {
            Some(stored) => Some(stored.rules(tenant).await?).filter(|rules| !rules.is_empty()),
            None => None,
        };
        let known = self.tenants.get(tenant);
        if known.is_none() && stored.is_none() && matches!(rule_settings(limits), ([], [], [])) {
            return Ok(None);
        }
        let compilation = match known {
            Some(known) if known.has_sources(limits, stored.as_deref()) => known,
            outdated => {
                let result = self.compile(tenant, limits, stored.as_deref().unwrap_or_default());
                if let Err(error) = &result {
                    tracing::error!(%tenant, %error, "pushes are rejected until the ingest rules are corrected");
                }
                let new = Arc::new(Compilation { limits: limits.clone(), stored, result });
                // Remove the counters of rules that no longer exist.
                let old_names = outdated.as_deref().map_or(&[][..], Compilation::names);
                for (signal, name) in old_names.iter().filter(|name| !new.names().contains(name)) {
                    COUNTERS
                        .iter()
                        .for_each(|metric| self.registry.remove(metric, &[tenant.as_str(), signal, name]));
                }
                self.tenants.insert(tenant.clone(), new.clone());
                new
            }
        };
        match &compilation.result {
            Ok(rules) => Ok(rules.set.has_rules(signal).then(|| rules.clone())),
            Err(error) => Err(Error::unavailable(format!(
                "this node cannot apply the rules of tenant {tenant}: {error}"
            ))),
        }
    }

    fn compile(&self, tenant: &Tenant, limits: &Limits, stored: &[IngestRule]) -> Result<Arc<ActiveRules>> {
        let mut rules = configured_rules(limits)?;
        rules.extend(stored.iter().filter(|rule| !rule.disabled).cloned());
        let counters = |rule: &IngestRule| {
            COUNTERS
                .each_ref()
                .map(|metric| self.registry.counter(metric, &[tenant.as_str(), &rule.signal, &rule.name]))
        };
        Ok(Arc::new(ActiveRules {
            set: RuleSet::compile(&rules, &self.key.for_tenant(tenant))?,
            sample_rules: SampleRules::new(&rules, self.key.for_tenant(tenant)),
            plans: self.plans.get_or_init(Arc::default).clone(),
            pool: OnceLock::new(),
            collisions: CollisionWatch::default(),
            counters: rules.iter().map(counters).collect(),
            names: rules.into_iter().map(|rule| (rule.signal, rule.name)).collect(),
        }))
    }
}

impl Compilation {
    fn has_sources(&self, limits: &Arc<Limits>, stored: Option<&[IngestRule]>) -> bool {
        let old = self.stored.as_deref().unwrap_or_default();
        let new = stored.unwrap_or_default();
        (Arc::ptr_eq(&self.limits, limits) || rule_settings(&self.limits) == rule_settings(limits))
            && (std::ptr::eq(old, new) || old == new)
    }

    fn names(&self) -> &[(String, String)] {
        self.result.as_ref().map(|rules| rules.names.as_slice()).unwrap_or_default()
    }
}

impl ActiveRules {
    /// The compiled rules.
    pub fn set(&self) -> &RuleSet {
        &self.set
    }

    /// Ids of the rules for metrics. They are the same on all nodes, and may be stored.
    pub fn sample_rule_ids(&self) -> Vec<u64> {
        self.sample_rules.ids()
    }

    /// The rules for metrics that have neither the name nor the content of a rule with the `applied` ids; `None` if there are none.
    ///
    /// # Errors
    /// The errors of [`RuleSet::compile`].
    pub fn sample_rules_except(&self, applied: &[u64]) -> Result<Option<Arc<RuleSet>>> {
        self.sample_rules.except(applied)
    }

    /// The tenant's own sibling of the `shared` pool. Other tenants do not wait for a slow rule that runs there.
    pub fn pool(&self, shared: &Pool) -> &Pool {
        self.pool.get_or_init(|| shared.sibling())
    }

    /// Like [`RuleSet::apply`], but caches for each stream the decisions that depend only on its labels.
    ///
    /// # Errors
    /// The errors of [`RuleSet::apply`].
    pub(crate) fn apply(
        &self,
        batch: &Batch,
        renamings: &[Renaming<'_>],
        limits: &Limits,
        spacer: &LineSpacer,
        repeats: Repeats,
    ) -> Result<RuleOutcome> {
        let outcome = self.set.apply_cached(batch, renamings, limits, &self.plans, spacer, repeats)?;
        let changing = self.names.iter().zip(&outcome.effects).filter(|(_, effect)| effect.changed_rows > 0);
        if batch.signal().has_series()
            && changing.clone().next().is_some()
            && let Some(series) = self.collisions.find(batch, &outcome.batch)
        {
            let rules = Vec::from_iter(changing.map(|((_, name), _)| name.as_str())).join(", ");
            tracing::warn!(
                tenant = %batch.tenant(), rules, metric = series.get("__name__"),
                "ingest rules give different series equal labels, so their samples are mixed and rates are wrong; keep the label \
                 that tells them apart, hash it, or drop the metric"
            );
        }
        Ok(outcome)
    }

    pub(crate) fn count(&self, effects: &[RuleEffect]) {
        for (counters, effect) in self.counters.iter().zip(effects) {
            let values =
                [effect.dropped_rows, effect.dropped_bytes, effect.changed_rows, effect.rejected_rows];
            for (counter, value) in counters.iter().zip(values).filter(|(_, value)| *value > 0) {
                counter.add(value as f64);
            }
        }
    }
}
