//! Raises a built-in alert for each problem of the installation.
//! `docs/internals/design/outages.md#health-alerts` has the reasons.
//!
//! Every 30 seconds, `look` collects the cluster's problems and `Sightings` counts the checks that found each
//! one. A problem that has lasted, or whose alert is already firing, is raised with an end time a few minutes
//! ahead. Its alert resolves when later checks stop renewing it.

use crate::alert_distributor::AlertDistributor;
use crate::cluster::HttpCluster;
use crate::external_url::external_url;
use alert_state::{BuiltIn, PostedAlert};
use api::context::Core;
use api::health::{Problem, ProblemKind};
use api::manual::section_url;
use auth::Tenancy;
use base::Clock;
use base::metrics::{Metric, Registry};
use base::unit::MINUTE_NS;
use model::{Labels, Tenant};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

static PROBLEMS: Metric = Metric::gauge(
    "trefoil_problems",
    "Problems of the installation that have lasted for minutes, by their built-in alert. Up to three rulers report the same ones.",
    &["alert", "node"],
);

static NOTIFYING: Metric = Metric::gauge(
    "trefoil_health_alerts_notifying",
    "1 if this node raises the built-in alerts on problems and they have a receiver, so that rules need not alert on them; otherwise 0.",
    &[],
);

/// Time between two checks for problems.
const INTERVAL: Duration = Duration::from_secs(30);
/// Number of checks that must find a problem before its alert fires, which takes three minutes. Each check
/// that does not find it subtracts one. Checks are counted instead of timed, because a paused process has not
/// seen what happened meanwhile.
const PENDING_LOOKS: u8 = 7;
/// Time for which one message keeps its alert firing. It is long enough for a node to restart and find the
/// problem again.
const VALID_NS: i64 = 5 * MINUTE_NS;

/// Sends the alerts about the installation to the tenant of the operator.
#[derive(Clone)]
pub struct OperatorAlerts {
    sink: AlertDistributor,
    tenancy: Tenancy,
    audit_tenant: Option<Tenant>,
    /// The server whose UI the alerts link to.
    server_url: String,
}

impl OperatorAlerts {
    pub fn new(Core { config, .. }: &Core, tenancy: &Tenancy, sink: AlertDistributor) -> Self {
        Self {
            sink,
            tenancy: tenancy.clone(),
            audit_tenant: Tenant::new(&config.trefoil.audit_tenant).ok(),
            server_url: external_url(config),
        }
    }

    /// Returns the operator's tenant. With several tenants, that is the one that has the audit log.
    fn tenant(&self) -> Tenant {
        self.audit_tenant.clone().filter(|_| self.tenancy.has_several()).unwrap_or_else(Tenant::single)
    }

    /// Fires `alert` for the time range `time_ns`, with the section `guide` of the manual as its runbook.
    pub fn raise(&self, mut alert: PostedAlert, guide: &str, time_ns: Range<i64>) {
        let runbook = section_url(&self.server_url, guide);
        alert.annotations =
            Labels::from_pairs(alert.annotations.iter().chain([("runbook_url", runbook.as_str())]));
        self.sink.raise(&self.tenant(), alert, &format!("{}/ui/server", self.server_url), time_ns);
    }
}

fn built_in(kind: ProblemKind) -> BuiltIn {
    match kind {
        ProblemKind::NodeMissing => BuiltIn::NODE_MISSING,
        ProblemKind::Unhealthy => BuiltIn::UNHEALTHY,
        ProblemKind::BucketUnavailable => BuiltIn::BUCKET_UNAVAILABLE,
        ProblemKind::BlocksNotStored => BuiltIn::BLOCKS_NOT_STORED,
        ProblemKind::DiskFull => BuiltIn::DISK_FULL,
        ProblemKind::DiskRunningOut => BuiltIn::DISK_RUNNING_OUT,
        ProblemKind::CompactionFailing => BuiltIn::COMPACTION_FAILING,
        ProblemKind::NeedsAttention => BuiltIn::NEEDS_ATTENTION,
    }
}

/// The kind, node and subject of the problems that share an alert.
type Key = (ProblemKind, String, String);

/// For each problem, the number of checks that have found it minus the number that have not. The count is
/// capped at `PENDING_LOOKS`, and a problem is forgotten when its count falls to 0.
#[derive(Default)]
struct Sightings(BTreeMap<Key, u8>);

impl Sightings {
    fn add_look(&mut self, found: &BTreeMap<Key, Vec<Problem>>) {
        self.0.retain(|key, count| {
            *count -= u8::from(!found.contains_key(key));
            *count > 0
        });
        for key in found.keys() {
            let count = self.0.entry(key.clone()).or_default();
            *count = PENDING_LOOKS.min(*count + 1);
        }
    }

    fn has_lasted(&self, key: &Key) -> bool {
        self.0.get(key) == Some(&PENDING_LOOKS)
    }
}

struct HealthAlerts {
    alerts: OperatorAlerts,
    cluster: Arc<HttpCluster>,
    /// Whether problems raise alerts. They are counted and logged in any case.
    is_on: bool,
    clock: Clock,
    registry: Registry,
    compaction_interval_ns: i64,
}

/// Starts the periodic check for problems.
pub fn start(core: &Core, alerts: OperatorAlerts, cluster: Arc<HttpCluster>) {
    let watcher = Arc::new(HealthAlerts {
        alerts,
        cluster,
        is_on: core.config.trefoil.health_alerts,
        clock: core.clock.clone(),
        registry: core.registry.clone(),
        compaction_interval_ns: core.config.compactor.compaction_interval.ns(),
    });
    base::task::spawn_restarting("health_alerts", move || watcher.clone().run());
}

impl HealthAlerts {
    async fn run(self: Arc<Self>) {
        // `shown` holds the gauge values of the previous check. `logged` holds the problems that have already
        // been logged, so that each is logged once while it lasts.
        let mut sightings = Sightings::default();
        let mut shown = BTreeMap::new();
        let mut logged = BTreeSet::<Key>::new();
        loop {
            tokio::time::sleep(INTERVAL).await;
            let is_notifying = self.is_on && self.alerts.sink.has_receiver(&self.alerts.tenant());
            self.registry.gauge(&NOTIFYING, &[]).set(f64::from(is_notifying));
            let found = self.look().await;
            sightings.add_look(&found);
            logged.retain(|key| found.contains_key(key));
            let mut counts = BTreeMap::<_, u32>::new();
            for (key, problems) in &found {
                let alert = alert_of(problems);
                let since_ns = self.firing_since_ns(&alert.labels);
                if since_ns.is_none() && !sightings.has_lasted(key) {
                    continue;
                }
                *counts.entry((built_in(key.0).name, key.1.clone())).or_default() += 1;
                let guide = key.0.guide(&key.2);
                if logged.insert(key.clone()) {
                    let manual = section_url(&self.alerts.server_url, guide);
                    let problem = alert.annotations.get("summary");
                    tracing::info!(
                        problem,
                        manual,
                        "a problem has lasted for minutes; the manual explains what to do"
                    );
                }
                if self.is_on {
                    let now_ns = self.clock.now_ns();
                    let ends_ns = now_ns.saturating_add(self.valid_ns(key.0));
                    self.alerts.raise(alert, guide, since_ns.unwrap_or(now_ns)..ends_ns);
                }
            }
            self.show(&mut shown, counts);
        }
    }

    /// Returns the current problems, or none if this node is not responsible for the operator's alerts. Each
    /// responsible node checks independently, so the alerts depend on no single node.
    async fn look(&self) -> BTreeMap<Key, Vec<Problem>> {
        let mut found = BTreeMap::<_, Vec<_>>::new();
        if self.alerts.sink.is_responsible_for(&self.alerts.tenant()) {
            for problem in self.cluster.known_problems().await {
                let key = (problem.kind, problem.node.clone(), problem.subject.clone());
                found.entry(key).or_default().push(problem);
            }
        }
        found
    }

    /// Returns since when the alert with `labels` has been firing. An alert that another node or an earlier
    /// process raised keeps firing, without a new pending period.
    fn firing_since_ns(&self, labels: &Labels) -> Option<i64> {
        self.alerts.sink.firing_since_ns(&self.alerts.tenant(), labels)
    }

    fn valid_ns(&self, kind: ProblemKind) -> i64 {
        match kind {
            // A restarted process finds this failure again only when it first runs compaction.
            ProblemKind::CompactionFailing => {
                VALID_NS.max(self.compaction_interval_ns.saturating_add(3 * MINUTE_NS))
            }
            _ => VALID_NS,
        }
    }

    /// Sets the gauges to `counts`, and removes the series in `shown` that no longer have a count.
    fn show(&self, shown: &mut Counts, counts: Counts) {
        for (alert, node) in shown.keys().filter(|key| !counts.contains_key(*key)) {
            self.registry.remove(&PROBLEMS, &[alert, node]);
        }
        for ((alert, node), count) in &counts {
            self.registry.gauge(&PROBLEMS, &[alert, node]).set(f64::from(*count));
        }
        *shown = counts;
    }
}

/// Numbers of problems by the label values of [`PROBLEMS`].
type Counts = BTreeMap<(&'static str, String), u32>;

/// Builds one alert for `problems`, which share a key. Its labels are the same on all nodes, so that their
/// alerts are deduplicated.
fn alert_of(problems: &[Problem]) -> PostedAlert {
    let Some(first) = problems.first() else { return PostedAlert::default() };
    let mut labels = vec![("instance", first.node.as_str()), ("cause", first.subject.as_str())];
    labels.retain(|(_, value)| !value.is_empty());
    let texts: Vec<&str> = problems.iter().map(|problem| problem.text.as_str()).collect();
    built_in(first.kind).alert(&labels, &first.summary(), &texts.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a problem has lasted after `looks`, in which `x` finds it.
    fn has_lasted(looks: &str) -> bool {
        let key = (ProblemKind::Unhealthy, String::new(), String::new());
        let mut sightings = Sightings::default();
        for look in looks.chars() {
            sightings.add_look(&(look == 'x').then(|| (key.clone(), Vec::new())).into_iter().collect());
        }
        sightings.has_lasted(&key)
    }

    #[test]
    fn a_problem_lasts_if_most_looks_find_it() {
        assert!(has_lasted("xxxxxxx") && has_lasted("xxx.xxx.xxx"));
        assert!(!has_lasted("xxxxxx") && !has_lasted(&"x.".repeat(20)));
        assert!(!has_lasted("xxxxxxxxxxxxxx.......xxxxxx"), "an earlier problem does not shorten the wait");
    }
}
