//! Exchange of rules between nodes while the bucket is down, for a node whose disk is new or old.

use super::{IngestRuleStore, Versions};
use base::{Error, Result};
use model::{BoxFuture, Tenant};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Size of the documents in one answer. Later requests get the rest.
const ANSWER_BYTES_MAX: usize = 8 << 20;

/// The other nodes of a cluster.
pub trait Peers: Send + Sync {
    /// Passes `request` to [`IngestRuleStore::answer_peer`] of some nodes, and returns the answers that arrive.
    fn ask(&self, request: Vec<u8>) -> BoxFuture<'_, Vec<Vec<u8>>>;
}

/// Answer to a request, which has the [`Versions`] that its sender has read.
#[derive(Serialize, Deserialize)]
struct Answer {
    listed: Option<Versions>,
    /// Tenant, version and content.
    newer: Vec<(Tenant, u64, String)>,
}

impl IngestRuleStore {
    /// Sets the nodes to query. Only the first call counts.
    pub fn set_peers(&self, peers: Box<dyn Peers>) {
        let _ = self.peers.set(peers);
    }

    /// Returns the documents that the sender of `request` lacks.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a request that cannot be read.
    pub fn answer_peer(&self, request: &[u8]) -> Result<Vec<u8>> {
        let known: Versions = serde_json::from_slice(request)
            .map_err(|error| Error::invalid(format!("cannot read a request for ingest rules: {error}")))?;
        let (mut answer, mut bytes) = (Answer { listed: self.listed.borrow().clone(), newer: Vec::new() }, 0);
        for (tenant, list) in self.lists.read().iter() {
            if list.damage.is_none() && known.get(tenant) < Some(&list.version) && bytes < ANSWER_BYTES_MAX {
                bytes += list.text.len();
                answer.newer.push((tenant.clone(), list.version, list.text.clone()));
            }
        }
        Ok(json!(answer).to_string().into_bytes())
    }

    fn intact_versions(&self) -> Versions {
        let lists = self.lists.read();
        let intact = lists.iter().filter(|(_, list)| list.damage.is_none());
        intact.map(|(tenant, list)| (tenant.clone(), list.version)).collect()
    }

    pub(super) async fn ask_peers(&self) {
        let Some(peers) = self.peers.get() else { return };
        let answers = peers.ask(json!(self.intact_versions()).to_string().into_bytes()).await;
        let answers: Vec<Answer> =
            answers.iter().filter_map(|text| serde_json::from_slice(text).ok()).collect();
        for (tenant, version, text) in answers.iter().flat_map(|answer| &answer.newer) {
            self.install(tenant, *version, text);
        }
        // This comes last, because it lets pushes through.
        answers.into_iter().filter_map(|answer| answer.listed).for_each(|listed| self.note_listing(listed));
    }
}
