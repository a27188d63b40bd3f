//! Limits that all distributors enforce jointly.

use super::ClusterNode;
use super::peer_reports::PeerReports;
use base::Clock;
use cluster::Members;
use cluster::member::{Role, State};
use cluster::view::View;
use limits::{Limits, TenantLimits};
use model::Tenant;
use parking_lot::Mutex;
use push_admission::{AdmissionState, RateDemands};
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

/// Time between two polls of the other distributors' demand on rate limits, while this node needs that data.
const DEMANDS_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Serialize, Deserialize)]
struct DemandReport {
    node: Arc<str>,
    demands: RateDemands,
}

/// A tenant's whole limits, and one distributor's share of them.
struct Part {
    whole: Arc<Limits>,
    distributors: usize,
    part: Arc<Limits>,
}

/// Gives each distributor its part of the limits that are declared as shared.
pub fn divide(limits: TenantLimits, members: Members) -> TenantLimits {
    // Return the same `Arc` while nothing changes, because callers cache derived values by its identity.
    let parts: Mutex<HashMap<Tenant, Part>> = Mutex::default();
    Arc::new(move |tenant| {
        let whole = limits(tenant);
        let distributors = distributors(&members.view()).count();
        if distributors < 2 {
            return whole;
        }
        let mut parts = parts.lock();
        if let Some(known) = parts.get(tenant)
            && known.distributors == distributors
            && Arc::ptr_eq(&known.whole, &whole)
        {
            return known.part.clone();
        }
        let part = Arc::new(whole.part(distributors));
        parts.insert(tenant.clone(), Part { whole, distributors, part: part.clone() });
        part
    })
}

/// Names of the nodes that share the limits.
fn distributors(view: &View) -> impl Iterator<Item = &Arc<str>> {
    let healthy = view.members().iter().filter(|status| status.is_healthy).map(|status| &status.member);
    healthy
        .filter(|member| member.state == State::Active && member.roles.contains(&Role::Distributor))
        .map(|member| &member.name)
}

impl ClusterNode {
    /// Lets `admission` use the share of each rate limit that the other distributors leave unused.
    pub fn share_rates(&self, admission: &Arc<AdmissionState>, clock: &Clock) {
        if self.network.is_none() {
            return;
        }
        let node = self.name();
        let own = admission.clone();
        let own_clock = clock.clone();
        let report = move || {
            vec![DemandReport { node: node.clone(), demands: own.rate_shares.demands(own_clock.now_ns()) }]
        };
        let reports = Arc::new(PeerReports::new(self, "rate_demands", report));
        let admission = admission.clone();
        let members = self.members.clone();
        let clock = clock.clone();
        base::task::spawn_restarting("rate_demands", move || {
            follow_demands(admission.clone(), reports.clone(), members.clone(), clock.clone())
        });
    }
}

async fn follow_demands(
    admission: Arc<AdmissionState>,
    reports: Arc<PeerReports<DemandReport>>,
    members: Members,
    clock: Clock,
) {
    loop {
        let view = members.view();
        let peers: Vec<&Arc<str>> = distributors(&view).filter(|name| !view.is_own(name)).collect();
        if admission.rate_shares.update(peers.len(), clock.now_ns()) {
            let (answers, _) = reports.collect().await;
            let of_peers = answers.into_iter().filter(|answer| peers.contains(&&answer.node));
            admission
                .rate_shares
                .set_answers(of_peers.map(|answer| answer.demands).collect(), clock.now_ns());
        }
        tokio::time::sleep(DEMANDS_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cluster::member::Member;

    fn member(name: &str) -> Member {
        Member { state: State::Active, ..Member::new(name, "", vec![Role::Distributor]) }
    }

    #[test]
    fn distributors_share_the_series_of_span_metrics() {
        let members = Members::new(member("a"), Clock::manual(0));
        let limits = divide(Limits::default().fixed(), members.clone());
        let tenant = Tenant::single();
        let whole = limits(&tenant);
        let other = Members::new(member("b"), Clock::manual(0));
        members.merge(other.read(|membership, now_ns| membership.news_of(&["b".into()], now_ns))).unwrap();
        let part = limits(&tenant);
        assert_eq!(part.metrics_generator_max_active_series * 2, whole.metrics_generator_max_active_series);
        assert!(Arc::ptr_eq(&part, &limits(&tenant)));
    }
}
