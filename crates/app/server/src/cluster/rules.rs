//! Results of rules that other nodes evaluate.

use base::{Error, Lease, Result};
use bytes::Bytes;
use cluster::Members;
use cluster::member::Role;
use cluster::rpc::{Client, Services};
use cluster::transport::{Request, Service, Transport as _};
use futures_util::future::{BoxFuture, join_all};
use model::{Completeness, Tenant};
use rules::Ruler;
use rules::group::{GroupKey, GroupStatus};
use rules::ruler::OtherRulers;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

/// Name of the operation that returns the results of a ruler.
const RULES: &str = "rules";

/// Time for an answer.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Answers that are encoded at the same time.
const ANSWERS_MAX: usize = 2;

/// Memory of parsed results for each byte of their JSON.
const PARSED_FACTOR: u64 = 2;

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
        services.add(RULES, Arc::new(RulesService { ruler, permits: Arc::new(Semaphore::new(ANSWERS_MAX)) }));
        Self { members, client }
    }

    /// The name of a ruler with its answer.
    async fn ask(&self, name: String, address: &str, body: Bytes) -> (String, Result<Bytes>) {
        (name, self.client.send(address, Request { operation: RULES, body, timeout: TIMEOUT }).await)
    }
}

impl OtherRulers for RulerPeers {
    fn statuses<'a>(
        &'a self,
        tenant: &Tenant,
        memory: &'a mut Lease,
        completeness: Completeness,
    ) -> BoxFuture<'a, Result<Statuses>> {
        let body = Bytes::copy_from_slice(tenant.as_str().as_bytes());
        Box::pin(async move {
            let view = self.members.view();
            let rulers = self.members.with_role(Role::Ruler);
            let others = rulers.iter().filter(|member| !view.is_own(&member.name));
            let asked = others.map(|member| self.ask(member.name.to_string(), &member.address, body.clone()));
            let answers = join_all(asked).await;
            let bytes = answers.iter().flat_map(|(_, answer)| answer).map(|answer| answer.len() as u64);
            memory.grow(PARSED_FACTOR * bytes.sum::<u64>())?;
            task::run_blocking(move || parse(answers, &completeness)).await
        })
    }
}

/// The results in the `answers` of rulers. Reports the rulers whose results are missing.
fn parse(answers: Vec<(String, Result<Bytes>)>, completeness: &Completeness) -> Result<Statuses> {
    let mut statuses = Statuses::new();
    for (ruler, answer) in answers {
        let unreadable = |error| Error::corrupt("the answer cannot be read").with_source(error);
        match answer.and_then(|answer| serde_json::from_slice::<Statuses>(&answer).map_err(unreadable)) {
            Ok(more) => statuses.extend(more),
            Err(error) => {
                tracing::warn!(ruler, %error, "the results of some rules are missing");
                completeness.report_missing(format!(
                    "alerts and states of rules may be missing, because the ruler {ruler} does not answer"
                ))?;
            }
        }
    }
    // Two rulers may evaluate a group, and the last result counts.
    statuses.sort_by_key(|(_, status)| {
        (status.evaluated_ns, status.rules.iter().all(|rule| rule.error.is_none()))
    });
    Ok(statuses)
}

/// Answers the operation [`RULES`].
struct RulesService {
    ruler: Arc<Ruler>,
    permits: Arc<Semaphore>,
}

impl Service for RulesService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let tenant = Tenant::new(&String::from_utf8_lossy(&body))?;
            // Each answer is a copy of all alerts of a tenant, so few are made at a time.
            let (permit, ruler) = (self.permits.clone().acquire_owned().await, self.ruler.clone());
            let statuses = task::run_blocking(move || {
                let _permit = permit;
                serde_json::to_vec(&ruler.statuses(&tenant))
            })
            .await;
            statuses.map(Bytes::from).map_err(|e| Error::bug("results of rules have no JSON").with_source(e))
        })
    }
}
