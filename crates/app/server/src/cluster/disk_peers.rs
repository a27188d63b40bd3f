//! Nodes tell each other the state of their disks, so that any of them shows the warnings of all.

use super::ClusterNode;
use api::cluster::{ClusterDisks, DiskReport};
use base::Result;
use bytes::Bytes;
use cluster::Members;
use cluster::checked_json::to_json;
use cluster::member::Member;
use cluster::transport::{NoTransport, Request, Service, Transport};
use futures_util::future::{BoxFuture, join_all};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;

/// Its answer is a JSON list of [`DiskReport`]s.
const OPERATION: &str = "disk_space";

/// Time for an answer, which comes from memory.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The disks of this process at their last measurement.
#[derive(Default)]
pub struct DiskReports(Mutex<Vec<DiskReport>>);

impl DiskReports {
    pub fn set(&self, reports: Vec<DiskReport>) {
        *self.0.lock() = reports;
    }

    fn get(&self) -> Vec<DiskReport> {
        self.0.lock().clone()
    }
}

/// The disks of all nodes.
pub struct DiskPeers {
    own: Arc<DiskReports>,
    members: Members,
    transport: Arc<dyn Transport>,
}

impl DiskPeers {
    /// Lets `own` answer the peers of `node`.
    pub fn new(node: &ClusterNode, own: Arc<DiskReports>) -> Self {
        let transport: Arc<dyn Transport> = match &node.network {
            Some(network) => {
                network.services.add(OPERATION, own.clone());
                network.client.clone()
            }
            None => Arc::new(NoTransport),
        };
        Self { own, members: node.members.clone(), transport }
    }

    pub async fn disks(&self) -> ClusterDisks {
        let view = self.members.view();
        let others = view.members().iter().filter(|status| !view.is_own(&status.member.name));
        let questions = others.map(|status| async { (&status.member.name, self.ask(&status.member).await) });
        let mut all = ClusterDisks { disks: self.own.get(), unanswered: Vec::new() };
        for (name, answer) in join_all(questions.collect::<Vec<_>>()).await {
            match answer {
                Some(disks) => all.disks.extend(disks),
                None => all.unanswered.push(name.to_string()),
            }
        }
        all.disks.sort_by(|a, b| a.node.cmp(&b.node));
        all
    }

    /// `None` for a node that is down, or of a release without this operation.
    async fn ask(&self, member: &Member) -> Option<Vec<DiskReport>> {
        let request = Request { operation: OPERATION, body: Bytes::new(), timeout: TIMEOUT };
        serde_json::from_slice(&self.transport.send(&member.address, request).await.ok()?).ok()
    }
}

impl Service for DiskReports {
    fn answer(&self, _body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move { Ok(to_json(&self.get())?.into()) })
    }
}
