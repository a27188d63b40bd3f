//! Distributors fetch the SLOs from the rulers, because only rulers need to have the rule files.

use base::{Error, Result};
use bytes::Bytes;
use cluster::Members;
use cluster::member::{Role, State};
use cluster::rpc::{Client, Services};
use cluster::transport::{Request, Service, Transport as _};
use futures_util::future::{BoxFuture, join_all};
use rules::Ruler;
use rules::sli::SpanSli;
use std::sync::Arc;
use std::time::Duration;

/// Name of the operation that returns the indicators of a ruler's SLOs.
const SPAN_SLIS: &str = "span_slis";

/// Timeout of a request to another ruler.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The rulers of other nodes.
#[derive(Clone)]
pub struct SloPeers {
    members: Members,
    client: Arc<Client>,
}

impl SloPeers {
    /// Creates the client, and also starts serving other nodes' requests from `ruler`.
    pub(super) fn new(members: Members, client: Arc<Client>, services: &Services, ruler: Arc<Ruler>) -> Self {
        services.add(SPAN_SLIS, Arc::new(SloService(ruler)));
        Self { members, client }
    }

    /// Returns the indicators of the rulers that answer, if this node is a distributor.
    pub async fn span_slis(&self) -> Vec<SpanSli> {
        let view = self.members.view();
        let own = self.members.own();
        // An unfit distributor still gets spans over gRPC.
        if own.state != State::Active || !own.configured_roles().contains(&Role::Distributor) {
            return Vec::new();
        }
        let rulers = self.members.with_role(Role::Ruler);
        let others = rulers.iter().filter(|member| !view.is_own(&member.name));
        let requests: Vec<_> = others.map(|member| self.ask(&member.address)).collect();
        join_all(requests).await.concat()
    }

    async fn ask(&self, address: &str) -> Vec<SpanSli> {
        let request = Request { operation: SPAN_SLIS, body: Bytes::new(), timeout: TIMEOUT };
        let slis = self.client.send(address, request).await.and_then(|answer| {
            serde_json::from_slice(&answer)
                .map_err(|error| Error::corrupt("the answer cannot be read").with_source(error))
        });
        slis.inspect_err(|error| tracing::debug!(address, %error, "cannot get the SLOs of a ruler"))
            .unwrap_or_default()
    }
}

/// Answers the operation [`SPAN_SLIS`].
struct SloService(Arc<Ruler>);

impl Service for SloService {
    fn answer(&self, _body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        let ruler = self.0.clone();
        Box::pin(async move {
            let json = base::task::run_blocking(move || serde_json::to_vec(&ruler.span_slis())).await;
            json.map(Bytes::from).map_err(|error| Error::bug("SLOs have no JSON").with_source(error))
        })
    }
}
