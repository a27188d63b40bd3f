//! Runs groups of rules: starts, replaces and ends their evaluation when rules change.

use crate::engines::Engines;
use crate::evaluator::{Environment, GroupEvaluator};
use crate::file::RuleGroup;
use crate::group::{Group, GroupDefaults, GroupKey, GroupStatus};
use crate::schedule::Schedule;
use base::unit::MINUTE_NS;
use base::{ErrorKind, Pool, Result};
use model::{BoxFuture, Tenant};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// Time after the start, or after the group came to this process, in which senders deliver what they kept during an outage.
const CATCH_UP_NS: i64 = 2 * MINUTE_NS;

/// Time after the same moment in which an alert takes over its state from before.
const RESTORATION_NS: i64 = 10 * MINUTE_NS;

/// Whether this process evaluates a group. In a cluster, one ruler should.
pub type Ownership = Arc<dyn Fn(&GroupKey) -> bool + Send + Sync>;

/// Rulers of other processes.
pub trait OtherRulers: Send + Sync {
    /// Newest results of the groups of `tenant` that others evaluate. Those of a ruler that does not answer are missing.
    fn statuses(&self, tenant: &Tenant) -> BoxFuture<'_, Vec<(GroupKey, GroupStatus)>>;
}

/// Evaluates groups of rules.
pub struct Ruler {
    environment: Arc<Environment>,
    is_owned: Ownership,
    defaults: GroupDefaults,
    groups: Mutex<BTreeMap<GroupKey, GroupTask>>,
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
    /// Waits until the task has stopped, and takes its state.
    async fn finish(self) -> Option<GroupEvaluator> {
        self.task.await.ok()?;
        self.evaluator.lock().take()
    }
}

impl Ruler {
    /// Creates a ruler without groups. Groups need a tokio runtime.
    pub fn new(environment: Environment, defaults: GroupDefaults) -> Self {
        let is_owned: Ownership = Arc::new(|_| true);
        Self { environment: Arc::new(environment), is_owned, defaults, groups: Mutex::default() }
    }

    /// The group `definition` as this ruler would evaluate it.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for an invalid expression or template.
    pub fn parse(&self, key: GroupKey, definition: RuleGroup) -> Result<Group> {
        Group::new(key, definition, self.defaults)
    }

    /// Engines for the expressions of rules.
    pub fn engines(&self) -> &Engines {
        &self.environment.engines
    }

    /// Threads for templates.
    pub fn pool(&self) -> &Pool {
        &self.environment.pool
    }

    /// Sets which groups this process evaluates. Without it, it is all of them.
    #[must_use]
    pub fn with_ownership(self, is_owned: Ownership) -> Self {
        Self { is_owned, ..self }
    }

    /// Replaces all groups for whose key `is_owned` is true by `wanted`. Groups that did not change go on undisturbed, and
    /// rules that did not change keep their alerts.
    pub fn set_groups(&self, is_owned: impl Fn(&GroupKey) -> bool, wanted: Vec<(GroupKey, RuleGroup)>) {
        let mut groups = self.groups.lock();
        let keys: BTreeSet<&GroupKey> = wanted.iter().map(|(key, _)| key).collect();
        let removed = groups.keys().filter(|key| is_owned(key) && !keys.contains(key));
        let removed: Vec<_> = removed.cloned().collect();
        for key in removed {
            if let Some(task) = groups.remove(&key) {
                let _ = task.stop.send(true);
                task::spawn_job("rule_group_end", async move {
                    if let Some(evaluator) = task.finish().await {
                        evaluator.end().await;
                    }
                });
            }
        }
        for (key, definition) in wanted {
            if groups.get(&key).is_some_and(|task| task.group.definition == definition) {
                continue;
            }
            match Group::new(key.clone(), definition, self.defaults) {
                Ok(group) => {
                    let previous = groups.remove(&key);
                    groups.insert(key, self.start(Arc::new(group), previous));
                }
                Err(error) => {
                    tracing::error!(%error, tenant = %key.tenant, group = %key, "invalid rule group")
                }
            }
        }
    }

    fn start(&self, group: Arc<Group>, mut previous: Option<GroupTask>) -> GroupTask {
        let (stop, stopped) = watch::channel(false);
        let (environment, is_owned) = (self.environment.clone(), self.is_owned.clone());
        let evaluator = Arc::new(Mutex::new(None));
        let (own_group, result) = (group.clone(), evaluator.clone());
        // After a panic the group begins as after a start of the process: it restores its alerts from the store.
        let task = task::spawn_restarting("rule_group", move || {
            let running = run(
                environment.clone(),
                is_owned.clone(),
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

    /// Groups of `tenant`, sorted by key.
    pub fn groups(&self, tenant: &Tenant) -> Vec<Arc<Group>> {
        let groups = self.groups.lock();
        groups
            .values()
            .filter(|task| task.group.key.tenant == *tenant)
            .map(|task| task.group.clone())
            .collect()
    }

    /// Newest results of the groups of `tenant` that this process evaluates.
    pub fn statuses(&self, tenant: &Tenant) -> Vec<(GroupKey, GroupStatus)> {
        let own = self.groups(tenant).into_iter().filter(|group| (self.is_owned)(&group.key));
        own.map(|group| (group.key.clone(), group.status())).collect()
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
    is_owned: Ownership,
    group: Arc<Group>,
    previous: Option<GroupTask>,
    mut stopped: watch::Receiver<bool>,
) -> GroupEvaluator {
    let (schedule, clock) = (Schedule::new(&group), environment.clock.clone());
    let previous = match previous {
        Some(previous) => {
            let _ = previous.stop.send(true);
            previous.finish().await
        }
        None => None,
    };
    let mut evaluator = GroupEvaluator::new(environment, group.clone(), previous);
    let mut started_ns = clock.now_ns();
    let mut next_ns = schedule.next_after(started_ns);
    loop {
        // Not longer than an interval, in case that the clock is set back.
        let wait_ns = (next_ns - clock.now_ns()).clamp(0, schedule.interval_ns());
        tokio::select! {
            () = tokio::time::sleep(Duration::from_nanos(wait_ns.unsigned_abs())) => {}
            _ = stopped.wait_for(|stopped| *stopped) => return evaluator,
        }
        let now_ns = clock.now_ns();
        // The clock may have been set back; otherwise the wait may end a moment too early.
        let due_ns = match schedule.last_before(now_ns) {
            last_ns if next_ns - last_ns > schedule.interval_ns() => last_ns,
            last_ns => last_ns.max(next_ns),
        };
        if !is_owned(&group.key) {
            // The owner writes the states of alerts to metrics. They are read when the group comes to this process.
            (evaluator.needs_restoration, started_ns) = (true, now_ns);
            next_ns = due_ns + schedule.interval_ns();
            continue;
        }
        if evaluator.needs_restoration {
            match evaluator.restore(due_ns).await {
                Ok(Some(evaluated_ns)) => {
                    let first_ns = schedule.next_after(evaluated_ns);
                    evaluator.add_missed(first_ns, due_ns - schedule.interval_ns(), started_ns + CATCH_UP_NS);
                }
                Ok(None) => {}
                Err(error) if error.kind() == ErrorKind::Unavailable => {
                    tracing::debug!(%error, group = %group.key, "the evaluation of rules waits for the store");
                    next_ns = due_ns + schedule.interval_ns();
                    continue;
                }
                Err(error) => {
                    tracing::warn!(%error, group = %group.key, "cannot restore the state of a rule group");
                }
            }
            evaluator.needs_restoration = false;
        } else {
            evaluator.add_missed(next_ns, due_ns - schedule.interval_ns(), 0);
        }
        evaluator.evaluate(due_ns).await;
        let now_ns = clock.now_ns();
        if now_ns - started_ns > RESTORATION_NS {
            evaluator.end_restoration();
        }
        evaluator.make_up_missed(now_ns).await;
        next_ns = due_ns + schedule.interval_ns();
    }
}
