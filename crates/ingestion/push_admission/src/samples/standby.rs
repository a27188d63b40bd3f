//! Buffers requests from HA replicas that are not elected. When the elected replica goes silent, these requests fill the gap until
//! failover.

use super::RequestReplica;
use bytes::Bytes;
use hashbrown::HashMap;
use model::Tenant;
use parking_lot::Mutex;

/// Maximum total size of the buffered requests. Further requests are dropped, so a failover then leaves a gap.
const BYTES_MAX: usize = 64 << 20;

/// Longest time for which a request is kept.
const AGE_NS_MAX: i64 = 300_000_000_000;

/// Number of HA clusters at which those without recent requests are evicted.
const CLUSTERS_MAX: usize = 10_000;

/// Requests by tenant and cluster.
#[derive(Debug, Default)]
pub struct StandbyRequests(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// This state belongs to [`tenant_state::StateKind::AdmissionCaches`].
    clusters: HashMap<(Tenant, Vec<u8>), Vec<StandbyRequest>>,
    bytes: usize,
}

#[derive(Debug)]
struct StandbyRequest {
    replica: Vec<u8>,
    received_ns: i64,
    body: Bytes,
}

impl StandbyRequests {
    /// Buffers the `body` of a request from `replica`, which is not elected.
    pub fn hold(&self, tenant: &Tenant, replica: &RequestReplica, received_ns: i64, body: Bytes) {
        let mut state = self.0.lock();
        if state.bytes + body.len() > BYTES_MAX || state.clusters.len() >= CLUSTERS_MAX {
            state.remove_old(received_ns);
        }
        let State { clusters, bytes } = &mut *state;
        if *bytes + body.len() <= BYTES_MAX {
            let requests = clusters.entry((tenant.clone(), replica.cluster.clone())).or_default();
            remove_old(requests, bytes, received_ns);
            *bytes += body.len();
            requests.push(StandbyRequest { replica: replica.name.clone(), received_ns, body });
        }
    }

    /// Drops the requests of `tenant`.
    pub fn forget_tenant(&self, tenant: &Tenant) {
        let State { clusters, bytes } = &mut *self.0.lock();
        for (_, requests) in clusters.extract_if(|(owner, _), _| owner == tenant) {
            *bytes -= requests.iter().map(|request| request.body.len()).sum::<usize>();
        }
    }

    /// Takes the requests that the newly elected `replica` has sent after `after_ns`. The other buffered
    /// requests of its HA cluster are discarded.
    pub fn take(&self, tenant: &Tenant, replica: &RequestReplica, after_ns: i64) -> Vec<Bytes> {
        let mut state = self.0.lock();
        if state.clusters.is_empty() {
            return Vec::new();
        }
        let requests = state.clusters.remove(&(tenant.clone(), replica.cluster.clone())).unwrap_or_default();
        state.bytes -= requests.iter().map(|request| request.body.len()).sum::<usize>();
        let is_missing =
            |request: &StandbyRequest| request.replica == replica.name && request.received_ns > after_ns;
        requests.into_iter().filter(is_missing).map(|request| request.body).collect()
    }
}

impl State {
    /// Removes the old requests of all clusters.
    fn remove_old(&mut self, now_ns: i64) {
        let Self { clusters, bytes } = self;
        clusters.retain(|_, requests| {
            remove_old(requests, bytes, now_ns);
            !requests.is_empty()
        });
    }
}

/// Removes expired requests and subtracts their size from `bytes`.
fn remove_old(requests: &mut Vec<StandbyRequest>, bytes: &mut usize, now_ns: i64) {
    requests.retain(|request| {
        let is_recent = now_ns.saturating_sub(request.received_ns) <= AGE_NS_MAX;
        *bytes -= if is_recent { 0 } else { request.body.len() };
        is_recent
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_requests_of_other_clusters_make_room() {
        let requests = StandbyRequests::default();
        let tenant = Tenant::single();
        let replica = |cluster: &str| RequestReplica {
            cluster: cluster.into(),
            name: b"r".to_vec(),
            is_accepted: false,
        };
        let body = || Bytes::from(vec![0; BYTES_MAX / 2 + 1]);
        requests.hold(&tenant, &replica("a"), 1, body());
        requests.hold(&tenant, &replica("b"), 2, body());
        assert!(requests.take(&tenant, &replica("b"), 0).is_empty(), "there is no room");
        requests.hold(&tenant, &replica("b"), AGE_NS_MAX + 2, body());
        assert_eq!(requests.take(&tenant, &replica("b"), 0).len(), 1);
        assert!(requests.take(&tenant, &replica("a"), 0).is_empty());
    }
}
