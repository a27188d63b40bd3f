//! Reports that each node keeps in memory. Any node can collect them from all nodes for the UI or the status.

use super::ClusterNode;
use base::Result;
use bytes::Bytes;
use cluster::Members;
use cluster::checked_json::to_json;
use cluster::member::Member;
use cluster::transport::{NoTransport, Request, Service, Transport};
use futures_util::future::{BoxFuture, join_all};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::sync::Arc;
use std::time::Duration;

/// Timeout of a request. It is short, because peers respond from memory.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Makes the reports of this node.
struct OwnReports<R>(Box<dyn Fn() -> Vec<R> + Send + Sync>);

/// The reports of all nodes.
pub struct PeerReports<R> {
    /// Name of the operation that returns a node's reports as a JSON list.
    operation: &'static str,
    own: Arc<OwnReports<R>>,
    members: Members,
    transport: Arc<dyn Transport>,
}

impl<R: Serialize + DeserializeOwned + 'static> PeerReports<R> {
    /// Registers `operation` on `node`, so that peers can fetch the reports that `own` produces.
    pub fn new(
        node: &ClusterNode,
        operation: &'static str,
        own: impl Fn() -> Vec<R> + Send + Sync + 'static,
    ) -> Self {
        let own = Arc::new(OwnReports(Box::new(own)));
        let transport: Arc<dyn Transport> = match &node.network {
            Some(network) => {
                network.services.add(operation, own.clone());
                network.client.clone()
            }
            None => Arc::new(NoTransport),
        };
        Self { operation, own, members: node.members.clone(), transport }
    }

    /// Returns the reports of all nodes that answer, and the names of the others.
    pub async fn collect(&self) -> (Vec<R>, Vec<String>) {
        let view = self.members.view();
        let others = view.members().iter().filter(|status| !view.is_own(&status.member.name));
        let questions = others.map(|status| async { (&status.member.name, self.ask(&status.member).await) });
        let mut reports = (self.own.0)();
        let mut unanswered = Vec::new();
        for (name, answer) in join_all(questions.collect::<Vec<_>>()).await {
            match answer {
                Some(of_node) => reports.extend(of_node),
                None => unanswered.push(name.to_string()),
            }
        }
        (reports, unanswered)
    }

    /// Fetches the reports of `member`. Returns `None` if it is down, or runs a release without this
    /// operation.
    async fn ask(&self, member: &Member) -> Option<Vec<R>> {
        let request = Request { operation: self.operation, body: Bytes::new(), timeout: TIMEOUT };
        serde_json::from_slice(&self.transport.send(&member.address, request).await.ok()?).ok()
    }
}

impl<R: Serialize + 'static> Service for OwnReports<R> {
    fn answer(&self, _body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move { Ok(to_json(&(self.0)())?.into()) })
    }
}
