//! Nodes ask each other for documents while the bucket is unavailable.

use base::Result;
use bucket::Bucket;
use bytes::Bytes;
use cluster::Members;
use cluster::rpc::{Client, Services};
use cluster::transport::{Request, Service, Transport as _};
use futures_util::future::{BoxFuture, join_all};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tenant_state::documents::{Peers, answer_peer, set_peers};

const OPERATION: &str = "documents";

/// Timeout of a request to a peer.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Nodes that are asked at a time.
const PEERS_MAX: usize = 3;

/// Lets `bucket` fetch documents from other nodes, and serves their requests for documents.
pub(super) fn share(services: &Services, bucket: &Bucket, client: Arc<Client>, members: Members) {
    services.add(OPERATION, Arc::new(DocumentService(bucket.clone())));
    set_peers(bucket, Box::new(OtherNodes { members, client, next: AtomicUsize::new(0) }));
}

struct OtherNodes {
    members: Members,
    client: Arc<Client>,
    /// Index of the next node to ask. Requests rotate through all nodes, because some may lack the document
    /// too.
    next: AtomicUsize,
}

impl Peers for OtherNodes {
    fn ask(&self, request: Bytes) -> BoxFuture<'_, Vec<Bytes>> {
        let view = self.members.view();
        let others =
            view.members().iter().filter(|status| status.is_healthy && !view.is_own(&status.member.name));
        let mut addresses: Vec<_> = others.map(|status| status.member.address.clone()).collect();
        let first = self.next.fetch_add(PEERS_MAX, Ordering::Relaxed) % addresses.len().max(1);
        addresses.rotate_left(first);
        let answers = join_all(addresses.into_iter().take(PEERS_MAX).map(|address| {
            let request = Request { operation: OPERATION, body: request.clone(), timeout: TIMEOUT };
            async move { self.client.send(&address, request).await }
        }));
        // A node that fails counts like one that lacks the document.
        Box::pin(async move { answers.await.into_iter().flatten().collect() })
    }
}

struct DocumentService(Bucket);

impl Service for DocumentService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move { answer_peer(&self.0, &body).await })
    }
}
