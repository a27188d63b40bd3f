//! Runs groups of rules: starts, replaces and ends their evaluation when rules change.

use crate::engines::Engines;
use crate::evaluator::{Environment, GroupEvaluator};
use crate::file::{GroupSize, RuleGroup};
use crate::group::{Group, GroupDefaults, GroupKey, GroupSource, GroupStatus, Origin};
use crate::schedule::Schedule;
use crate::sli::{REQUEST_RATE, SpanSli};
use crate::source::UnknownFiles;
use base::{Lease, Pool, Result};
use model::{BoxFuture, Tenant};
use parking_lot::Mutex;
use quota::ObjectKind;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tenant_state::Erasure;
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// Time for which a group waits after a delete request, so that it confirms its alerts once for all selections.
const ERASURE_PAUSE: Duration = Duration::from_millis(200);

/// If an evaluation is overdue by more than this, the ruler reports itself as failing, and another ruler
/// tries the group too.
const EVALUATION_NS_MAX: i64 = base::unit::MINUTE_NS;

/// Decides which groups this process evaluates. It is harmless if two rulers evaluate one group.
pub trait Assignment: Send + Sync {
    fn is_own<'a>(&'a self, group: &'a GroupKey) -> BoxFuture<'a, bool>;

    /// Whether most nodes run on the other side of a partition.
    fn is_cut_off(&self) -> bool;

    /// Time by which this node's clock is ahead of the slowest other clock, ignoring clocks that are clearly
    /// wrong.
    fn clock_lead_ns(&self) -> i64;
}

/// Whether a ruler can evaluate a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ability {
    Able,
    /// It has frozen rules, or its evaluation hangs.
    Failing,
    /// It has not loaded the source of the group yet.
    Loading,
    Lacking,
}

/// Rulers of other processes.
pub trait OtherRulers: Send + Sync {
    /// Returns the newest results for `tenant`'s groups that other rulers evaluate. A ruler that does not
    /// answer is reported to `completeness`. `memory` grows by their size.
    ///
    /// # Errors
    /// A rejection by `memory` or by `completeness`.
    fn statuses<'a>(
        &'a self,
        tenant: &Tenant,
        memory: &'a mut Lease,
        completeness: model::Completeness,
    ) -> BoxFuture<'a, Result<Vec<(GroupKey, GroupStatus)>>>;

    /// Fetches the groups with `keys` from rule files that only other rulers have. `memory` and
    /// `completeness` work as in [`OtherRulers::statuses`].
    ///
    /// # Errors
    /// A rejection by `memory` or by `completeness`.
    fn file_groups<'a>(
        &'a self,
        keys: Vec<GroupKey>,
        memory: &'a mut Lease,
        completeness: model::Completeness,
    ) -> BoxFuture<'a, Result<Vec<Arc<Group>>>>;
}

/// Evaluates groups of rules.
pub struct Ruler {
    environment: Arc<Environment>,
    assignment: Option<Arc<dyn Assignment>>,
    is_loaded: watch::Sender<BTreeMap<GroupSource, bool>>,
    unknown_files: Mutex<UnknownFiles>,
    defaults: GroupDefaults,
    /// Threads for replays, for which the evaluation of rules must not wait.
    pub(crate) replay_pool: Pool,
    groups: Mutex<BTreeMap<GroupKey, GroupTask>>,
    changes: watch::Sender<()>,
}

/// Running evaluation of a group.
struct GroupTask {
    group: Arc<Group>,
    stop: watch::Sender<bool>,
    task: JoinHandle<()>,
    /// State that the task leaves when it has stopped.
    evaluator: Arc<Mutex<Option<GroupEvaluator>>>,
}

impl GroupTask {
    /// Stops the task, waits for it, and takes its state.
    async fn finish(self) -> Option<GroupEvaluator> {
        let _ = self.stop.send(true);
        self.task.await.ok()?;
        self.evaluator.lock().take()
    }
}

impl Ruler {
    /// Creates a ruler without groups. Groups need a tokio runtime.
    pub fn new(environment: Environment, defaults: GroupDefaults) -> Self {
        let replay_pool = environment.pool.sibling();
        Self {
            environment: Arc::new(environment),
            assignment: None,
            is_loaded: watch::Sender::default(),
            unknown_files: Mutex::default(),
            defaults,
            replay_pool,
            groups: Mutex::default(),
            changes: watch::Sender::new(()),
        }
    }

    /// The group `definition` as this ruler would evaluate it.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an invalid expression or template.
    pub fn parse(&self, key: GroupKey, definition: RuleGroup) -> Result<Group> {
        Group::new(key, definition, self.defaults)
    }

    /// Engines for the expressions of rules.
    pub fn engines(&self) -> &Engines {
        &self.environment.engines
    }

    pub(crate) fn environment(&self) -> &Environment {
        &self.environment
    }

    /// Sets which groups this process evaluates. Without it, it is all of them.
    #[must_use]
    pub fn with_assignment(self, assignment: Arc<dyn Assignment>) -> Self {
        Self { assignment: Some(assignment), ..self }
    }

    /// Replaces all groups for whose key `is_owned` is true by `wanted`. Groups that did not change keep
    /// running, and rules that did not change keep their alerts. It parses the changed groups, which can take
    /// long.
    pub fn set_groups(&self, is_owned: impl Fn(&GroupKey) -> bool, wanted: Vec<(GroupKey, RuleGroup)>) {
        let keys: BTreeSet<&GroupKey> = wanted.iter().map(|(key, _)| key).collect();
        let is_removed = |key: &&GroupKey| is_owned(key) && !keys.contains(key);
        let removed: Vec<_> = self.groups.lock().keys().filter(is_removed).cloned().collect();
        removed.iter().for_each(|key| self.remove_group(key));
        for (key, definition) in wanted {
            if self.groups.lock().get(&key).is_some_and(|task| task.group.definition == definition) {
                continue;
            }
            let size = GroupSize::of(&key.namespace, &definition);
            match self.load(key.clone(), definition, size) {
                Ok(group) => self.set_group(Arc::new(group)),
                Err(error) => {
                    tracing::error!(%error, tenant = %key.tenant, group = %key, "invalid rule group");
                }
            }
        }
    }

    /// Parses a group from the bucket or a file, and charges its memory even if that exceeds the limits.
    pub(crate) fn load(&self, key: GroupKey, definition: RuleGroup, size: GroupSize) -> Result<Group> {
        let mut charge = self.environment.quotas.charge(&key.tenant, ObjectKind::RuleGroup);
        charge.set(size.bytes);
        Ok(self.parse(key, definition)?.with_charge(charge))
    }

    /// Loads a stored group whose rules cannot be parsed. The rules are not evaluated, but clients can still
    /// read, replace and delete the group.
    pub(crate) fn load_unevaluated(
        &self,
        key: GroupKey,
        mut definition: RuleGroup,
        size: GroupSize,
    ) -> Result<Group> {
        let rules = std::mem::take(&mut definition.rules);
        let mut group = self.load(key, definition, size)?;
        group.definition.rules = rules;
        Ok(group)
    }

    /// Adds `group`, or replaces the group with its key. Rules that did not change keep their alerts.
    pub(crate) fn set_group(&self, group: Arc<Group>) {
        let mut groups = self.groups.lock();
        let previous = groups.remove(&group.key);
        // The new task has to wait for an evaluation in progress. The alerts stay listed meanwhile.
        if let Some(previous) = &previous {
            group.inherit_status(&previous.group);
        }
        groups.insert(group.key.clone(), self.start(group, previous));
        self.changes.send_replace(());
    }

    /// Ends the evaluation of a group, and its series.
    pub(crate) fn remove_group(&self, key: &GroupKey) {
        let Some(task) = self.groups.lock().remove(key) else { return };
        self.changes.send_replace(());
        base::task::spawn_job("rule_group_end", async move {
            if let Some(evaluator) = task.finish().await {
                evaluator.end().await;
            }
        });
    }

    fn start(&self, group: Arc<Group>, mut previous: Option<GroupTask>) -> GroupTask {
        group.follow_erasures(&self.environment.shares.erasures);
        let (stop, stopped) = watch::channel(false);
        let environment = self.environment.clone();
        let assignment = self.assignment.clone();
        let evaluator = Arc::new(Mutex::new(None));
        let own_group = group.clone();
        let result = evaluator.clone();
        // After a panic, the group restores its alerts from the store, as it does when the process starts.
        let task = base::task::spawn_restarting("rule_group", move || {
            let running = run(
                environment.clone(),
                assignment.clone(),
                own_group.clone(),
                previous.take(),
                stopped.clone(),
            );
            let result = result.clone();
            async move {
                let evaluator = running.await;
                *result.lock() = Some(evaluator);
            }
        });
        GroupTask { group, stop, task, evaluator }
    }

    /// Tenants that have groups.
    pub fn tenants(&self) -> BTreeSet<Tenant> {
        self.groups.lock().keys().map(|key| key.tenant.clone()).collect()
    }

    /// Groups of `tenant`, sorted by key.
    pub fn groups(&self, tenant: &Tenant) -> Vec<Arc<Group>> {
        let (namespace, name) = Default::default();
        let first = GroupKey { tenant: tenant.clone(), origin: Origin::File, namespace, name };
        let groups = self.groups.lock();
        let own = groups.range(first..).take_while(|(key, _)| key.tenant == *tenant);
        own.map(|(_, task)| task.group.clone()).collect()
    }

    /// Returns the newest results for `tenant`'s groups that this process evaluates.
    pub fn statuses(&self, tenant: &Tenant) -> Vec<(GroupKey, Arc<GroupStatus>)> {
        let own = self.groups(tenant).into_iter().filter(|group| !group.internal_status().rules.is_empty());
        own.map(|group| (group.key.clone(), group.shared_status())).collect()
    }

    /// Returns a receiver that is notified when a group is added, changed or removed.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    /// Indicators that the SLOs of all groups read, wherever the groups are evaluated.
    pub fn span_slis(&self) -> BTreeSet<SpanSli> {
        let groups: Vec<_> = self.groups.lock().values().map(|task| task.group.clone()).collect();
        let mut slis = BTreeSet::new();
        for group in groups {
            for rule in group.rules.iter().filter(|rule| rule.definition.record == REQUEST_RATE) {
                slis.extend(
                    group.source_tenants.iter().filter_map(|tenant| SpanSli::find(tenant, &rule.expression)),
                );
            }
        }
        slis
    }

    /// Names of the labels in the policies of all groups, each with the tenant of its group.
    pub fn policy_labels(&self) -> BTreeSet<(Tenant, String)> {
        let mut labels = BTreeSet::new();
        for GroupTask { group, .. } in self.groups.lock().values() {
            let matchers = group.definition.owner.iter().flat_map(|owner| owner.policy.matchers()).flatten();
            labels.extend(matchers.map(|matcher| (group.key.tenant.clone(), matcher.name.clone())));
        }
        labels
    }

    /// Hides what `erasure` may have deleted in the alerts of all groups that read its tenant, and lets these confirm their alerts.
    pub fn erase(&self, erasure: &Erasure) {
        if !self.environment.shares.erasures.learn(erasure, self.environment.clock.now_ns()) {
            return;
        }
        let tenant = erasure.tenant();
        for GroupTask { group, .. } in self.groups.lock().values() {
            if group.key.tenant == *tenant || group.source_tenants.contains(tenant) {
                group.clear_blind();
                group.has_erasure.notify_one();
            }
        }
    }

    /// Notes whether all groups of `source` are loaded. Until they are, a missing one does not count as removed.
    pub fn set_loaded(&self, source: GroupSource, is_loaded: bool) {
        self.is_loaded.send_modify(|sources| _ = sources.insert(source, is_loaded));
    }

    /// Waits until the rule files and the groups in the bucket have been read for the first time, which
    /// happens just after the server has become ready. Returns false if that takes longer than `patience`.
    pub async fn wait_for_first_load(&self, patience: Duration) -> bool {
        let mut sources = self.is_loaded.subscribe();
        let has_loaded = sources.wait_for(|sources| {
            [GroupSource::Files, GroupSource::Api].iter().all(|source| sources.get(source) != Some(&false))
        });
        tokio::time::timeout(patience, has_loaded).await.is_ok()
    }

    /// Records the rule files that could not be loaded. Their groups do not count as removed.
    pub fn set_unknown_files(&self, files: UnknownFiles) {
        *self.unknown_files.lock() = files;
    }

    /// Returns `tenant`'s rule files that have never been valid since the start, so that none of their rules
    /// run.
    pub fn invalid_files(&self, tenant: &Tenant) -> Vec<String> {
        self.unknown_files.lock().names(tenant)
    }

    pub fn ability(&self, key: &GroupKey) -> Ability {
        let Some(group) = self.groups.lock().get(key).map(|task| task.group.clone()) else {
            let is_loading = self.is_loaded.borrow().get(&key.source()) == Some(&false)
                || self.unknown_files.lock().may_have(key);
            return if is_loading { Ability::Loading } else { Ability::Lacking };
        };
        let status = group.internal_status();
        let interval_ns = group.limited_interval_ns(&self.engines().limits_of(&key.tenant));
        let overdue_ns =
            self.environment.clock.now_ns().saturating_sub(interval_ns.saturating_add(EVALUATION_NS_MAX));
        let is_frozen = status.rules.iter().any(|rule| rule.frozen_since_ns.is_some());
        if is_frozen || status.evaluated_ns.is_some_and(|ns| ns < overdue_ns) {
            Ability::Failing
        } else {
            Ability::Able
        }
    }

    /// Drops the alerts of `tenant` without notifying anyone. Groups that are still defined restart with
    /// empty state.
    pub async fn forget_tenant(&self, tenant: &Tenant) {
        let mut ended = Vec::new();
        {
            let mut groups = self.groups.lock();
            for (_, running) in groups.iter_mut().filter(|(key, _)| key.tenant == *tenant) {
                running.task.abort();
                let group = running.group.clone();
                ended.push(std::mem::replace(running, self.start(group, None)));
            }
        }
        for GroupTask { group, task, .. } in ended {
            let _ = task.await;
            group.set_status(GroupStatus::default());
        }
    }

    /// Ends all evaluations, also those in progress: the next start makes up for them.
    pub fn shutdown(&self) {
        for task in std::mem::take(&mut *self.groups.lock()).into_values() {
            task.task.abort();
        }
    }
}

/// Evaluates `group` on schedule until it is stopped, and returns its state.
async fn run(
    environment: Arc<Environment>,
    assignment: Option<Arc<dyn Assignment>>,
    group: Arc<Group>,
    previous: Option<GroupTask>,
    mut stopped: watch::Receiver<bool>,
) -> GroupEvaluator {
    let clock = environment.clock.clone();
    let previous = match previous {
        Some(previous) => previous.finish().await,
        None => None,
    };
    let mut evaluator = GroupEvaluator::new(environment, group.clone(), previous);
    let mut schedule = Schedule::new(&group, evaluator.update_interval());
    let mut next_ns = schedule.next_after_ns(clock.now_ns());
    loop {
        // Waits at most one interval, in case the clock is set back.
        let wait_ns = (next_ns - clock.now_ns()).clamp(0, schedule.interval_ns());
        let erasure = async {
            group.has_erasure.notified().await;
            tokio::time::sleep(ERASURE_PAUSE).await;
        };
        let mut has_erasure = false;
        tokio::select! {
            () = tokio::time::sleep(Duration::from_nanos(wait_ns.unsigned_abs())) => {}
            _ = stopped.wait_for(|stopped| *stopped) => return evaluator,
            () = erasure, if wait_ns > 0 => has_erasure = true,
        }
        if has_erasure {
            Box::pin(evaluator.confirm_alerts()).await;
            continue;
        }
        let now_ns = clock.now_ns();
        if evaluator.update_interval() != schedule.interval_ns() {
            schedule = Schedule::new(&group, evaluator.update_interval());
            next_ns = schedule.next_after_ns(now_ns);
            continue;
        }
        let Some(due_ns) = schedule.due_ns(next_ns, now_ns) else { continue };
        if let Some(assignment) = &assignment
            && !assignment.is_own(&group.key).await
        {
            evaluator.release();
        } else {
            evaluator.is_cut_off = assignment.as_ref().is_some_and(|assignment| assignment.is_cut_off());
            evaluator.clock_lead_ns = assignment.as_ref().map_or(0, |assignment| assignment.clock_lead_ns());
            evaluator.run_turn(schedule, next_ns, due_ns).await;
        }
        next_ns = due_ns + schedule.interval_ns();
    }
}
