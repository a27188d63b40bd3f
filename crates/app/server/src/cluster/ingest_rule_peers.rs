//! Nodes ask each other for the stored ingest rules while the bucket is down.

use super::ClusterNode;
use base::Result;
use bytes::Bytes;
use cluster::Members;
use cluster::rpc::Client;
use cluster::transport::{Request, Service, Transport as _};
use futures_util::future::{BoxFuture, join_all};
use ingest_control::{IngestRuleStore, Peers};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

const OPERATION: &str = "ingest_rules";

/// Time for an answer.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Nodes that are asked at a time.
const PEERS_MAX: usize = 3;

impl ClusterNode {
    /// Lets `store` ask the other nodes, and answer them.
    pub fn share_ingest_rules(&self, store: &Arc<IngestRuleStore>) {
        let Some(network) = &self.network else { return };
        network.services.add(OPERATION, Arc::new(RuleService(store.clone())));
        let (members, client) = (self.members.clone(), network.client.clone());
        store.set_peers(Box::new(OtherNodes { members, client, next: AtomicUsize::new(0) }));
    }
}

struct OtherNodes {
    members: Members,
    client: Arc<Client>,
    /// Position of the next node to ask. All get their turn, because some may know nothing either.
    next: AtomicUsize,
}

impl Peers for OtherNodes {
    fn ask(&self, request: Vec<u8>) -> BoxFuture<'_, Vec<Vec<u8>>> {
        let (view, body) = (self.members.view(), Bytes::from(request));
        let others =
            view.members().iter().filter(|status| status.is_healthy && !view.is_own(&status.member.name));
        let mut addresses: Vec<_> = others.map(|status| status.member.address.clone()).collect();
        let first = self.next.fetch_add(PEERS_MAX, Ordering::Relaxed) % addresses.len().max(1);
        addresses.rotate_left(first);
        let answers = join_all(addresses.into_iter().take(PEERS_MAX).map(|address| {
            let request = Request { operation: OPERATION, body: body.clone(), timeout: TIMEOUT };
            async move { self.client.send(&address, request).await }
        }));
        Box::pin(async move { answers.await.into_iter().flatten().map(Vec::from).collect() })
    }
}

struct RuleService(Arc<IngestRuleStore>);

impl Service for RuleService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        let store = self.0.clone();
        Box::pin(task::run_blocking(move || store.answer_peer(&body).map(Bytes::from)))
    }
}
