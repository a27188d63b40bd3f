//! Fetches the results and the file-based rule groups of the rulers on other nodes, and serves those of this
//! node.

use base::{Error, Lease, Result};
use bytes::Bytes;
use cluster::Members;
use cluster::member::Role;
use cluster::rpc::{Client, Services};
use cluster::transport::{Request, Service, Transport as _};
use futures_util::future::{BoxFuture, join_all};
use model::{Completeness, Tenant};
use rules::Ruler;
use rules::file::{Namespaces, parse_namespaces, to_yaml};
use rules::group::{Group, GroupKey, GroupStatus, Origin};
use rules::ruler::OtherRulers;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

/// Name of the operation that returns the results of a ruler.
const RULES: &str = "rules";

/// Name of the operation that returns groups of a ruler's files as YAML.
const FILE_GROUPS: &str = "rule_file_groups";

/// Timeout of a request to another ruler.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum number of responses that are encoded at the same time.
const ANSWERS_MAX: usize = 2;

/// Memory of parsed results for each byte of their JSON.
const PARSED_FACTOR: u64 = 2;

/// Memory of parsed rules for each byte of their YAML.
const PARSED_RULES_FACTOR: u64 = 10;

/// Groups with their newest results.
type Statuses = Vec<(GroupKey, GroupStatus)>;

/// Asks the rulers of other nodes.
pub struct RulerPeers {
    members: Members,
    client: Arc<Client>,
    ruler: Arc<Ruler>,
}

impl RulerPeers {
    /// Creates the client, and also starts serving other nodes' requests from `ruler`.
    pub(super) fn new(members: Members, client: Arc<Client>, services: &Services, ruler: Arc<Ruler>) -> Self {
        let permits = Arc::new(Semaphore::new(ANSWERS_MAX));
        for (operation, answer) in [(RULES, encode_statuses as Encoder), (FILE_GROUPS, encode_file_groups)] {
            services.add(
                operation,
                Arc::new(RulesService { ruler: ruler.clone(), permits: permits.clone(), answer }),
            );
        }
        Self { members, client, ruler }
    }

    /// Sends the request to all other rulers, and returns each ruler's name with its response.
    async fn ask_all(&self, operation: &'static str, body: Bytes) -> Vec<(String, Result<Bytes>)> {
        let view = self.members.view();
        let rulers = self.members.with_role(Role::Ruler);
        let others = rulers.iter().filter(|member| !view.is_own(&member.name));
        let request = || Request { operation, body: body.clone(), timeout: TIMEOUT };
        join_all(others.map(|member| self.ask(member.name.to_string(), &member.address, request()))).await
    }

    async fn ask(&self, name: String, address: &str, request: Request) -> (String, Result<Bytes>) {
        (name, self.client.send(address, request).await)
    }
}

fn total_bytes(answers: &[(String, Result<Bytes>)]) -> u64 {
    answers.iter().flat_map(|(_, answer)| answer).map(|answer| answer.len() as u64).sum()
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
            let answers = self.ask_all(RULES, body).await;
            memory.grow(PARSED_FACTOR * total_bytes(&answers))?;
            base::task::run_blocking(move || parse(answers, &completeness)).await
        })
    }

    fn file_groups<'a>(
        &'a self,
        keys: Vec<GroupKey>,
        memory: &'a mut Lease,
        completeness: Completeness,
    ) -> BoxFuture<'a, Result<Vec<Arc<Group>>>> {
        Box::pin(async move {
            let Some(tenant) = keys.first().map(|key| key.tenant.clone()) else { return Ok(Vec::new()) };
            let answers =
                self.ask_all(FILE_GROUPS, serde_json::to_vec(&keys).unwrap_or_default().into()).await;
            memory.grow(PARSED_RULES_FACTOR * total_bytes(&answers))?;
            let ruler = self.ruler.clone();
            let groups = base::task::run_blocking(move || parse_groups(&ruler, &tenant, answers)).await;
            if let Some(key) = keys.iter().find(|key| !groups.contains_key(key)) {
                tracing::warn!(group = %key, "no ruler has sent the rules of a group in its files");
                completeness.report_missing(
                    "some groups are missing, because only other rulers have their files".to_owned(),
                )?;
            }
            Ok(groups.into_values().collect())
        })
    }
}

/// Parses the groups in the `answers` from the rulers that support the operation.
fn parse_groups(
    ruler: &Ruler,
    tenant: &Tenant,
    answers: Vec<(String, Result<Bytes>)>,
) -> BTreeMap<GroupKey, Arc<Group>> {
    let texts = answers.into_iter().filter_map(|(_, answer)| answer.ok());
    let mut groups = BTreeMap::new();
    for (namespace, definitions) in
        texts.flat_map(|text| parse_namespaces(&String::from_utf8_lossy(&text))).flatten()
    {
        for definition in definitions {
            let key = GroupKey::new(tenant, Origin::File, &namespace, &definition.name);
            groups.extend(ruler.parse(key.clone(), definition).map(|group| (key, Arc::new(group))));
        }
    }
    groups
}

/// Parses the rulers' `answers`, and reports to `completeness` the rulers whose results are missing.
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
    // Two rulers may evaluate the same group. Sort the newest result last, because the last one counts.
    statuses.sort_by_key(|(_, status)| {
        (status.evaluated_ns, status.rules.iter().all(|rule| rule.error.is_none()))
    });
    Ok(statuses)
}

/// Builds the response for a request body.
type Encoder = fn(&Ruler, &[u8]) -> Result<Vec<u8>>;

fn encode_statuses(ruler: &Ruler, body: &[u8]) -> Result<Vec<u8>> {
    let statuses = ruler.statuses(&Tenant::new(&String::from_utf8_lossy(body))?);
    serde_json::to_vec(&statuses)
        .map_err(|error| Error::bug("results of rules have no JSON").with_source(error))
}

fn encode_file_groups(ruler: &Ruler, body: &[u8]) -> Result<Vec<u8>> {
    let keys: BTreeSet<GroupKey> = serde_json::from_slice(body)
        .map_err(|error| Error::invalid("the keys of groups cannot be read").with_source(error))?;
    let mut namespaces = Namespaces::new();
    for group in keys.first().map(|key| ruler.groups(&key.tenant)).unwrap_or_default() {
        if keys.contains(&group.key) {
            namespaces.entry(group.key.namespace.clone()).or_default().push(group.definition.clone());
        }
    }
    to_yaml(&namespaces).map(String::into_bytes)
}

/// Answers one operation.
struct RulesService {
    ruler: Arc<Ruler>,
    permits: Arc<Semaphore>,
    answer: Encoder,
}

impl Service for RulesService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            // Each answer is a copy of all alerts or rules of a tenant, so few are made at a time.
            let permit = self.permits.clone().acquire_owned().await;
            let ruler = self.ruler.clone();
            let answer = self.answer;
            base::task::run_blocking(move || {
                let _permit = permit;
                answer(&ruler, &body).map(Bytes::from)
            })
            .await
        })
    }
}
