//! Metrics of the members, under the names that Loki's dashboards use.

use crate::health::Health;
use crate::member::{Role, State};
use crate::view::View;
use base::metrics::{Gauge, Metric, Registry};
use model::BoxFuture;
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

static HEALTHY: Metric = Metric::gauge(
    "trefoil_cluster_healthy",
    "Whether all acknowledged data survives the loss of one more node, as this node sees it.",
    &[],
);

/// Names of states in the order of their gauges.
const STATES: [&str; 4] = ["JOINING", "ACTIVE", "LEAVING", "UNHEALTHY"];
/// Roles with their names in Loki's metrics.
const ROLES: [(Role, &str); 5] = [
    (Role::Ingester, "ingester"),
    (Role::Distributor, "distributor"),
    (Role::QueryFrontend, "scheduler"),
    (Role::Compactor, "compactor"),
    (Role::Ruler, "ruler"),
];

/// Gauges of the members.
pub struct MemberMetrics {
    by_role: [[Gauge; 4]; 5],
    all: Gauge,
    healthy: Gauge,
}

impl MemberMetrics {
    /// Creates the gauges.
    pub fn new(registry: &Registry) -> Self {
        let gauge = |role, state| registry.gauge(&MEMBERS, &[role, state]);
        Self {
            by_role: ROLES.map(|(_, role)| STATES.map(|state| gauge(role, state))),
            all: registry.gauge(&CLUSTER_MEMBERS, &[]),
            healthy: registry.gauge(&HEALTHY, &[]),
        }
    }

    /// Shows `health` and each change of it. Never returns.
    pub fn show_health(&self, mut health: watch::Receiver<Health>) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            loop {
                self.healthy.set(f64::from(u8::from(health.borrow_and_update().is_healthy())));
                if health.changed().await.is_err() {
                    std::future::pending::<()>().await;
                }
            }
        })
    }

    /// Shows `view`.
    pub fn update(&self, view: &View) {
        self.all.set(view.members().len() as f64);
        for ((role, _), gauges) in ROLES.iter().zip(&self.by_role) {
            let mut counts = [0u32; 4];
            for status in view.members().iter().filter(|status| status.member.roles.contains(role)) {
                let state = match status.member.state {
                    _ if !status.is_healthy => 3,
                    State::Joining => 0,
                    State::Active => 1,
                    State::Leaving => 2,
                };
                counts[state] += 1;
            }
            for (gauge, count) in gauges.iter().zip(counts) {
                gauge.set(f64::from(count));
            }
        }
    }
}
