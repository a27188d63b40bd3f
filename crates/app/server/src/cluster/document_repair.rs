//! A starting ruler asks its peers to restore the rules, routes and silences that the bucket has lost.
//!
//! The new ruler cannot notice the loss of a document that it has never copied. Without the repair, it would
//! take over tenants and then evaluate none of their rules, or send their silenced alerts.

use base::Result;
use bucket::Bucket;
use bytes::Bytes;
use cluster::Members;
use cluster::member::Role;
use cluster::rpc::{Client, Services};
use cluster::transport::{Request, Service, Transport as _};
use futures_util::future::{BoxFuture, join_all};
use std::sync::Arc;
use std::time::Duration;

/// Name of the operation that compares a node's urgent documents with the bucket.
const REPAIR_DOCUMENTS: &str = "repair_documents";

/// Timeout of a repair request. After it, the repair is left to the peers' background tasks.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum number of peers that are asked. One peer would be enough, unless it has just started too.
const PEERS_MAX: usize = 3;

/// Serves the repair requests of starting nodes.
pub(super) fn serve(services: &Services, bucket: &Bucket) {
    services.add(REPAIR_DOCUMENTS, Arc::new(RepairService(bucket.clone())));
}

/// Waits for the repair by some other rulers, if this node is a ruler. Call it before the node reads any document.
pub(super) async fn ask_peers(client: &Client, members: &Members) {
    let own = members.own();
    if !own.roles.contains(&Role::Ruler) {
        return;
    }
    let rulers = members.with_role(Role::Ruler);
    let peers = rulers.iter().filter(|peer| peer.name != own.name).take(PEERS_MAX);
    let requests: Vec<_> = peers.map(|peer| ask(client, &peer.address)).collect();
    join_all(requests).await;
}

async fn ask(client: &Client, address: &str) {
    let request = Request { operation: REPAIR_DOCUMENTS, body: Bytes::new(), timeout: TIMEOUT };
    // The bucket may be down, which must not keep the node from starting.
    if let Err(error) = client.send(address, request).await {
        tracing::debug!(address, %error, "a ruler has not compared its documents with the bucket");
    }
}

/// Answers the operation [`REPAIR_DOCUMENTS`].
struct RepairService(Bucket);

impl Service for RepairService {
    fn answer(&self, _body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move { tenant_state::repair_urgent_documents(&self.0).await.map(|()| Bytes::new()) })
    }
}
