//! Results of rules that other nodes evaluate.

use base::{Error, Result};
use bytes::Bytes;
use cluster::Members;
use cluster::member::Role;
use cluster::rpc::{Client, Services};
use cluster::transport::{Request, Service, Transport as _};
use futures_util::future::{BoxFuture, join_all};
use model::Tenant;
use rules::Ruler;
use rules::group::{GroupKey, GroupStatus};
use rules::ruler::OtherRulers;
use std::sync::Arc;
use std::time::Duration;

/// Name of the operation that returns the results of a ruler.
const RULES: &str = "rules";

/// Time for an answer.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Groups with their newest results.
type Statuses = Vec<(GroupKey, GroupStatus)>;

/// Asks the rulers of other nodes.
pub struct RulerPeers {
    members: Members,
    client: Arc<Client>,
}

impl RulerPeers {
    /// Lets other nodes ask `ruler`, too.
    pub(super) fn new(members: Members, client: Arc<Client>, services: &Services, ruler: Arc<Ruler>) -> Self {
        services.add(RULES, Arc::new(RulesService(ruler)));
        Self { members, client }
    }

    async fn ask(&self, address: &str, body: Bytes) -> Result<Statuses> {
        let request = Request { operation: RULES, body, timeout: TIMEOUT };
        let answer = self.client.send(address, request).await?;
        serde_json::from_slice(&answer)
            .map_err(|e| Error::corrupt("cannot read the results of a ruler").with_source(e))
    }
}

impl OtherRulers for RulerPeers {
    fn statuses(&self, tenant: &Tenant) -> BoxFuture<'_, Statuses> {
        let body = Bytes::copy_from_slice(tenant.as_str().as_bytes());
        Box::pin(async move {
            let view = self.members.view();
            let rulers = self.members.with_role(Role::Ruler);
            let others = rulers.iter().filter(|member| !view.is_own(&member.name));
            let answers = others.map(|member| {
                let body = body.clone();
                async move {
                    self.ask(&member.address, body).await.unwrap_or_else(|error| {
                        tracing::warn!(ruler = %member.name, %error, "the results of some rules are missing");
                        Statuses::new()
                    })
                }
            });
            join_all(answers).await.into_iter().flatten().collect()
        })
    }
}

/// Answers the operation [`RULES`].
struct RulesService(Arc<Ruler>);

impl Service for RulesService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let tenant = Tenant::new(&String::from_utf8_lossy(&body))?;
            let statuses = serde_json::to_vec(&self.0.statuses(&tenant));
            statuses.map(Bytes::from).map_err(|e| Error::bug("results of rules have no JSON").with_source(e))
        })
    }
}
