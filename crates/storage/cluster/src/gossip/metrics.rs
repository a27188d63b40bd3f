//! Metrics of the members, under the names that Loki's dashboards use.

use crate::fitness;
use crate::health::{Health, Problem};
use crate::losses::Losses;
use crate::member::{Role, State};
use crate::view::View;
use base::metrics::{Gauge, Metric, Registry};
use model::BoxFuture;
use std::time::Duration;
use tokio::sync::watch;

static MEMBERS: Metric = Metric::gauge(
    "loki_ring_members",
    "Members of the cluster with a role, by their state.",
    &["name", "state"],
);

static CLUSTER_MEMBERS: Metric = Metric::gauge(
    "loki_memberlist_client_cluster_members_count",
    "Members of the cluster that this node knows.",
    &[],
);

static INGESTER_HEALTHY: Metric =
    Metric::gauge("loki_ingester_healthy", "Whether this ingester is active in the ring, and fit.", &[]);

static HEALTHY: Metric = Metric::gauge(
    "trefoil_cluster_healthy",
    "Whether no loss is unconfirmed and all acknowledged data survives the loss of one more node, as this node sees it.",
    &[],
);

static LOSSES: Metric = Metric::gauge(
    "trefoil_unconfirmed_losses",
    "Lost directories, blocks and disks that this node knows, and whose loss nobody has confirmed.",
    &["kind"],
);

static UNFIT: Metric = Metric::gauge(
    "trefoil_node_unfit",
    "Whether this node is worse off than its peers, because of its clock or its access to the bucket.",
    &["cause"],
);

/// Causes of unfitness in the order of their gauges.
const CAUSES: [&str; 2] = [fitness::CLOCK, fitness::BUCKET];
/// Kinds of losses in the order of [`Losses::counts`].
const LOSS_KINDS: [&str; 3] = ["directory", "block", "disk"];
/// Time between two updates of the gauges of losses.
const LOSSES_INTERVAL: Duration = Duration::from_secs(1);

/// States with their label values. Unhealthy members are counted under two spellings: the alerts in Trefoil's
/// chart select one, and Mimir's and Tempo's alerts select the other.
const STATES: [(ReportedState, &str); 5] = [
    (ReportedState::Healthy(State::Joining), "JOINING"),
    (ReportedState::Healthy(State::Active), "ACTIVE"),
    (ReportedState::Healthy(State::Leaving), "LEAVING"),
    (ReportedState::Unhealthy, "UNHEALTHY"),
    (ReportedState::Unhealthy, "Unhealthy"),
];
/// Roles with their names in Loki's metrics.
const ROLES: [(Role, &str); 5] = [
    (Role::Ingester, "ingester"),
    (Role::Distributor, "distributor"),
    (Role::QueryFrontend, "scheduler"),
    (Role::Compactor, "compactor"),
    (Role::Ruler, "ruler"),
];

/// The state under which a member is counted.
#[derive(Clone, Copy)]
enum ReportedState {
    Healthy(State),
    /// Unhealthy in any state, or unlisted.
    Unhealthy,
}

/// Gauges of the members.
pub struct MemberMetrics {
    by_role: [[Gauge; STATES.len()]; ROLES.len()],
    all: Gauge,
    healthy: Gauge,
    losses: [Gauge; 3],
    unfit: [Gauge; 2],
    /// Used to create the health gauge that only ingesters have.
    registry: Registry,
}

impl MemberMetrics {
    /// Creates the gauges.
    pub fn new(registry: &Registry) -> Self {
        let gauge = |role, state| registry.gauge(&MEMBERS, &[role, state]);
        Self {
            by_role: ROLES.map(|(_, role)| STATES.map(|(_, state)| gauge(role, state))),
            all: registry.gauge(&CLUSTER_MEMBERS, &[]),
            healthy: registry.gauge(&HEALTHY, &[]),
            losses: LOSS_KINDS.map(|kind| registry.gauge(&LOSSES, &[kind])),
            unfit: CAUSES.map(|cause| registry.gauge(&UNFIT, &[cause])),
            registry: registry.clone(),
        }
    }

    /// Keeps the gauges of `health` and `losses` up to date. Never returns.
    pub fn show_health<'a>(
        &'a self,
        mut health: watch::Receiver<Health>,
        losses: impl Fn() -> Losses + Send + 'a,
    ) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            loop {
                let current = health.borrow_and_update().clone();
                let [directories, blocks, disks] = losses().counts();
                let lost_in_cluster =
                    current.problems.iter().filter(|one| matches!(one, Problem::MayBeLost(_)));
                let counts = [directories, blocks, disks + lost_in_cluster.count() as u64];
                self.losses.iter().zip(counts).for_each(|(gauge, count)| gauge.set(count as f64));
                self.healthy.set(f64::from(u8::from(current.is_safe() && counts == [0; 3])));
                if let Ok(Err(_)) = tokio::time::timeout(LOSSES_INTERVAL, health.changed()).await {
                    std::future::pending::<()>().await;
                }
            }
        })
    }

    /// Sets the gauges of the members from `view`.
    pub fn update(&self, view: &View) {
        self.all.set(view.members().len() as f64);
        let own = view.member(view.own_name()).map(|own| &own.member);
        if let Some(own) = own.filter(|own| own.configured_roles().contains(&Role::Ingester)) {
            let is_healthy = own.state == State::Active && own.unfitness.is_none();
            self.registry.gauge(&INGESTER_HEALTHY, &[]).set(f64::from(u8::from(is_healthy)));
        }
        for (cause, gauge) in CAUSES.iter().zip(&self.unfit) {
            let is_unfit = own.is_some_and(|own| own.is_unfit_by(cause));
            gauge.set(f64::from(u8::from(is_unfit)));
        }
        for ((role, _), gauges) in ROLES.iter().zip(&self.by_role) {
            for ((state, _), gauge) in STATES.iter().zip(gauges) {
                gauge.set(count_members(view, *role, *state) as f64);
            }
        }
    }
}

/// Counts the members in `view` that have `role` and are reported under `state`.
fn count_members(view: &View, role: Role, state: ReportedState) -> usize {
    let listed = view.members().iter().filter(|status| status.member.roles.contains(&role));
    match state {
        ReportedState::Healthy(state) => {
            listed.filter(|status| status.is_healthy && status.member.state == state).count()
        }
        ReportedState::Unhealthy => {
            let unlisted = view.unlisted_members().filter(|(_, member)| member.has_role(role));
            listed.filter(|status| !status.is_healthy).count() + unlisted.count()
        }
    }
}
