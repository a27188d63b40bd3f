//! The worker that performs all operations on one tenant's groups. They run sequentially, so that a sample with an old value never follows
//! a newer sample or a staleness marker.

use crate::environment::Environment;
use crate::group::{Family, Group};
use crate::groups::Change;
use crate::samples::{RejectedSeries, SampleWriter};
use crate::sampling::{REPORTED_LABELS, Round};
use crate::stored::{Commit, StoredGroups};
use base::metrics::Metric;
use base::unit::{MS_NS, SECOND_NS};
use base::{Error, ErrorKind, Result};
use model::{Signal, Tenant};
use std::sync::Arc;
use stopped_sources::LabelValues;
use tenant_state::Erasure;

const INTERVAL_NS_MIN: i64 = 100 * MS_NS;

/// If a round is this late, the process may have been paused while another node owned the tenant.
const PAUSE_NS: i64 = 3 * SECOND_NS;

static GROUPS: Metric =
    Metric::gauge("trefoil_pushgateway_groups", "Pushgateway groups that this node samples.", &["tenant"]);
static FAILURES: Metric = Metric::counter(
    "trefoil_pushgateway_sampling_failures_total",
    "Rounds in which Pushgateway groups could not be read, expired or completely sampled.",
    &["tenant"],
);

pub struct Worker {
    environment: Arc<Environment>,
    tenant: Tenant,
    pub stored: StoredGroups,
    samples: SampleWriter,
    /// Start of the last round of sampling.
    sampled_ns: i64,
    is_failing: bool,
    /// Whether the samples of the last round were stored, or were rejected only by a limit.
    has_sampled: bool,
    /// Ids of the ingest rules that have been applied to every stored version of the groups. A new worker knows of none, because its
    /// predecessor may have ended between applying a rule and erasing the versions from before it.
    erased_for_rules: Vec<u64>,
    /// The delete requests that have been applied to the groups.
    applied_erasures: Vec<Erasure>,
}

impl Worker {
    pub fn new(environment: Arc<Environment>, tenant: Tenant) -> Self {
        Self {
            stored: StoredGroups::new(environment.clone(), &tenant),
            samples: SampleWriter::new(environment.clone(), tenant.clone()),
            environment,
            tenant,
            sampled_ns: 0,
            is_failing: false,
            has_sampled: false,
            erased_for_rules: Vec::new(),
            applied_erasures: Vec::new(),
        }
    }

    /// The groups, the last pushed first.
    pub async fn list(&mut self) -> Result<Vec<Arc<Group>>> {
        if !self.stored.is_loaded {
            self.stored.refresh().await?;
        }
        self.apply_erasures().await?;
        let mut groups: Vec<_> = self.stored.groups.lock().all().cloned().collect();
        groups.sort_by_key(|group| std::cmp::Reverse(group.push_time_ms));
        Ok(groups)
    }

    /// Stores `changes` and appends their samples. Returns the result of each.
    pub async fn change(&mut self, changes: Arc<[Change]>) -> Result<Vec<Result<()>>> {
        // Stale markers must not pile up while the store fails.
        self.write(Vec::new()).await?;
        // Apply the delete requests first. After a push, the older series of its group would count as pushed after the requests,
        // and would survive.
        self.apply_erasures().await?;
        let Commit { mut results, new_families } = self.stored.commit(changes.clone()).await?;
        let rejected = self.write(new_families).await.map_err(|error| {
            Error::unavailable(format!("the group is changed, but queries do not show it yet: {error}"))
        })?;
        for (change, result) in changes.iter().zip(&mut results) {
            if matches!(change, Change::DeleteAll) {
                *result = self.stored.erase_history().await;
            }
        }
        if rejected.series.is_empty() {
            return Ok(results);
        }
        let groups = self.stored.groups.lock();
        for (change, result) in changes.iter().zip(&mut results).filter(|(_, result)| result.is_ok()) {
            let Change::Push(push) = change else { continue };
            let series = groups.get(&push.key).into_iter().flat_map(Group::series);
            if let count @ 1.. = series.filter(|(labels, _)| rejected.series.contains(labels)).count() {
                *result = Err(Error::limit(format!(
                    "the group is stored, but {count} of its series get no samples: {}; send fewer series or raise the limit",
                    rejected.reason
                )));
            }
        }
        Ok(results)
    }

    /// Time until the next round; negative if it is late.
    pub fn wait_ns(&self) -> i64 {
        let interval_ns = (self.environment.limits)(&self.tenant).pushgateway_sample_interval.0;
        interval_ns.max(INTERVAL_NS_MIN) - (self.environment.clock.now_ns() - self.sampled_ns).abs()
    }

    /// Samples all groups. `listed_version` is the newest version of the document that this node knows about.
    pub async fn run_round(&mut self, listed_version: u64) -> Round {
        let now_ns = self.environment.clock.now_ns();
        let is_late = self.wait_ns() < -PAUSE_NS && !self.environment.documents.is_alone();
        (self.sampled_ns, self.has_sampled) = (now_ns, false);
        let is_outdated = !self.stored.is_loaded || listed_version > self.stored.version();
        let refreshed = if is_late || is_outdated || self.stored.is_in_doubt {
            self.stored.refresh().await
        } else {
            Ok(())
        };
        // During an outage of the bucket nobody can change the groups, so the known ones are still right.
        let result = if self.stored.is_loaded { self.sample().await.and(refreshed) } else { refreshed };
        let registry = &self.environment.registry;
        let labels = [self.tenant.as_str()];
        registry.gauge(&GROUPS, &labels).set(self.stored.groups.lock().all().len() as f64);
        registry.counter(&FAILURES, &labels).add(f64::from(result.is_err()));
        if let (false, Err(error)) = (std::mem::replace(&mut self.is_failing, result.is_err()), result) {
            tracing::warn!(tenant = %self.tenant, %error, "cannot update or sample all Pushgateway groups; will try again");
        }
        Round { series: self.series().await, has_sampled: self.has_sampled }
    }

    async fn series(&self) -> LabelValues {
        if !self.stored.is_loaded {
            return LabelValues::default();
        }
        let groups = self.stored.groups.clone();
        base::task::run_blocking(move || {
            let mut values = LabelValues::of_names(REPORTED_LABELS);
            groups.lock().all().flat_map(|group| group.series()).for_each(|(labels, _)| values.add(labels));
            values
        })
        .await
    }

    /// Expires old groups, applies new ingest rules, and writes a sample for every series. It then erases the
    /// stored versions that may predate a rule.
    async fn sample(&mut self) -> Result<()> {
        let limits = (self.environment.limits)(&self.tenant);
        let expired = match limits.pushgateway_group_expiry.0 {
            ..=0 => Ok(()),
            expiry_ns => {
                let oldest_ns = self.environment.clock.confirmed_ns() - expiry_ns;
                self.maintain(Change::Expire(oldest_ns / MS_NS)).await
            }
        };
        let mut rule_ids = Vec::new();
        if let Some(rules) = self.environment.rules.get(&self.tenant, Signal::Sample, &limits).await? {
            let version = self.stored.version();
            rule_ids = rules.sample_rule_ids();
            self.maintain(Change::ApplyRules(rules)).await?;
            // A push that was admitted before a rule was added can be stored after the erasure for that rule.
            if self.stored.version() != version {
                self.erased_for_rules.clear();
            }
        }
        let families = self.list().await?.iter().flat_map(|group| group.families()).cloned().collect();
        let written = self.write(families).await;
        // A limit of the tenant rejects samples on purpose.
        self.has_sampled = written
            .as_ref()
            .err()
            .is_none_or(|error| matches!(error.kind(), ErrorKind::Limit | ErrorKind::Rate));
        let RejectedSeries { series, reason } = written?;
        let erased = self.erase_versions_without(rule_ids).await;
        match series.len() {
            0 => expired.and(erased),
            count => Err(Error::limit(format!("{count} series get no samples: {reason}"))),
        }
    }

    /// Erases the earlier versions of the groups if one of the rules with `rule_ids` may not have been applied to them.
    async fn erase_versions_without(&mut self, rule_ids: Vec<u64>) -> Result<()> {
        if !rule_ids.iter().all(|id| self.erased_for_rules.contains(id)) {
            self.stored.erase_history().await?;
        }
        self.erased_for_rules = rule_ids;
        Ok(())
    }

    /// Removes the series that new delete requests cover.
    async fn apply_erasures(&mut self) -> Result<()> {
        let current = self.stored.erasures();
        let is_new =
            |one: &&Erasure| !self.applied_erasures.iter().any(|old| Arc::ptr_eq(&old.rows, &one.rows));
        let new: Vec<Erasure> = current.iter().filter(is_new).cloned().collect();
        if !new.is_empty() {
            self.maintain(Change::Erase(new)).await?;
        }
        self.applied_erasures = current;
        Ok(())
    }

    async fn maintain(&mut self, change: Change) -> Result<()> {
        self.stored.commit(Arc::new([change])).await?.results.into_iter().collect()
    }

    /// Appends samples of `families`, and the stale markers that are due.
    async fn write(&mut self, families: Vec<Arc<Family>>) -> Result<RejectedSeries> {
        let ended = self.stored.groups.lock().ended.clone();
        let rejected = self.samples.write(families, ended).await?;
        self.stored.groups.lock().ended = Default::default();
        Ok(rejected)
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.environment.registry.remove(&GROUPS, &[self.tenant.as_str()]);
    }
}
