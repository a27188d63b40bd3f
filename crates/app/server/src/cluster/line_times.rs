//! Coordinates the timestamps of identical log lines across nodes.

use super::ClusterNode;
use base::{Clock, Result};
use bytes::Bytes;
use cluster::distribute::Relay;
use cluster::transport::Service;
use config::Config;
use futures_util::future::BoxFuture;
use ingest_rules::{SharedTimes, TenantRules};
use model::Tenant;
use std::sync::Arc;
use std::time::Duration;

const LINE_TIMES: &str = "line_times";

impl ClusterNode {
    /// Lets `rules` give distinct timestamps to identical log lines that arrive at different nodes.
    pub fn share_line_times(&self, rules: TenantRules, config: &Config, clock: &Clock) -> Arc<TenantRules> {
        let Some(network) = &self.network else { return Arc::new(rules) };
        let risk = "equal log lines of different pushes can be stored as one";
        let relay = Relay::new(LINE_TIMES, risk, self.members.clone(), network.client.clone());
        let rules = Arc::new(rules.in_cluster(config, Arc::new(TimeRelay(relay))));
        network.services.add(LINE_TIMES, Arc::new(TimeService(rules.clone(), clock.clone())));
        rules
    }
}

struct TimeRelay(Relay);

impl SharedTimes for TimeRelay {
    fn relay<'a>(
        &'a self,
        tenant: &'a Tenant,
        message: Vec<u8>,
        local: &'a (dyn Fn(&[u8]) -> Result<Vec<u8>> + Sync),
    ) -> BoxFuture<'a, Result<Vec<u8>>> {
        self.0.pass(tenant, message, local)
    }
}

struct TimeService(Arc<TenantRules>, Clock);

impl Service for TimeService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move { self.0.answer_claims(&body, self.1.now_ns()).map(Bytes::from) })
    }
}
