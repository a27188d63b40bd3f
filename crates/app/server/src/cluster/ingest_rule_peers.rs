//! Nodes of earlier releases ask for the stored ingest rules while the bucket is down.

use super::ClusterNode;
use base::Result;
use bytes::Bytes;
use cluster::transport::Service;
use futures_util::future::BoxFuture;
use ingest_rule_store::IngestRuleStore;
use std::sync::Arc;
use std::time::Duration;

const OPERATION: &str = "ingest_rules";

impl ClusterNode {
    /// Lets `store` answer the other nodes.
    pub fn share_ingest_rules(&self, store: &Arc<IngestRuleStore>) {
        let Some(network) = &self.network else { return };
        network.services.add(OPERATION, Arc::new(RuleService(store.clone())));
    }
}

struct RuleService(Arc<IngestRuleStore>);

impl Service for RuleService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        let store = self.0.clone();
        Box::pin(task::run_blocking(move || store.answer_peer(&body).map(Bytes::from)))
    }
}
