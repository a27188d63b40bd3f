//! Tracks changes on the server's side that stop data from arriving: saved ingest rules, limits that reject data, and stopped agents and
//! sources. Findings mention them, and charts show them as annotations.

use base::unit::{MINUTE_NS, MS_NS};
use diagnosis::own_changes::OwnChangeKind;
use diagnosis_reader::own_changes::{ChangeLookup, RecordedChange};
use fleet::agents::AgentRegistry;
use ingest_rules::stored::IngestRuleStore;
use model::service::first_value;
use model::{Labels, Signal, Tenant};
use parking_lot::Mutex;
use push_pipeline::LimitKind;
use std::collections::VecDeque;
use std::sync::Arc;
use stopped_sources::Stops;

/// Rejections less than this far apart count as one change.
const PAUSE_NS_MIN: i64 = 10 * MINUTE_NS;
/// Maximum number of rejection periods that are remembered, for all tenants together.
const REJECTIONS_MAX: usize = 256;
/// Labels that name the host on which an agent runs.
const HOST_LABELS: [&str; 5] = ["host", "host_name", "hostname", "k8s_node_name", "node_name"];

/// The server components from which these changes are collected.
pub struct OwnChanges {
    rules: Arc<IngestRuleStore>,
    stops: Stops,
    /// The agents that report to this process.
    pub agents: Arc<AgentRegistry>,
    clock: base::Clock,
    /// Oldest first.
    rejections: Mutex<VecDeque<Rejections>>,
}

/// A period in which this process has rejected data.
struct Rejections {
    tenant: Tenant,
    signal: Signal,
    limit: LimitKind,
    first_ns: i64,
    last_ns: i64,
}

/// A change that may concern all streams of `signals`.
fn change(
    kind: OwnChangeKind,
    tenant: &Tenant,
    signals: Vec<Signal>,
    at_ns: i64,
    text: String,
) -> RecordedChange {
    RecordedChange {
        is_partial: false,
        kind,
        text,
        at_ns,
        tenant: tenant.clone(),
        signals,
        matchers: Vec::new(),
        test: None,
    }
}

impl OwnChanges {
    /// Makes the registry of agents, and follows `rules` and `stops`.
    pub fn new(
        quotas: quota::Quotas,
        clock: base::Clock,
        rules: Arc<IngestRuleStore>,
        stops: Stops,
    ) -> Arc<Self> {
        let agents = Arc::new(AgentRegistry::new(quotas));
        Arc::new(Self { rules, stops, agents, clock, rejections: Mutex::default() })
    }

    /// Returns the callback through which a diagnosis reads these changes.
    pub fn lookup(self: &Arc<Self>) -> ChangeLookup {
        let changes = self.clone();
        Arc::new(move |tenant: &Tenant, is_restricted| changes.of_tenant(tenant, is_restricted))
    }

    /// Returns the changes that affect `tenant`. Restricted readers may not list rules or agents, so those names are omitted if
    /// `is_restricted` is set.
    pub fn of_tenant(&self, tenant: &Tenant, is_restricted: bool) -> Vec<RecordedChange> {
        let mut all = self.of_rules(tenant, is_restricted);
        all.extend(self.of_limits(tenant));
        all.extend(self.of_agents(tenant, is_restricted));
        all.extend(self.of_sources(tenant));
        all
    }

    fn of_rules(&self, tenant: &Tenant, is_restricted: bool) -> Vec<RecordedChange> {
        let list = self.rules.known(tenant);
        let mut all = Vec::new();
        for rule in list.rules.iter().filter(|rule| !rule.disabled) {
            let ("drop" | "sample" | "relabel", Ok(signal), Ok(matchers)) =
                (rule.action.as_str(), rule.parse_signal(), rule.stream_matchers())
            else {
                continue;
            };
            let name = if is_restricted {
                "an ingest rule".to_owned()
            } else {
                format!("the ingest rule {}", rule.name)
            };
            let text = format!("{name} began to {} {}", rule.action, rule.signal);
            all.extend(list.saved_ns(&rule.name).into_iter().map(|at_ns| RecordedChange {
                matchers: matchers.clone(),
                // A log rule affects only some lines of its streams if it samples, or if stages follow its
                // stream selector.
                is_partial: signal.has_text_bodies()
                    && (rule.action == "sample" || !rule.selector.trim_end().ends_with('}')),
                ..change(OwnChangeKind::IngestRule, tenant, vec![signal], at_ns, text.clone())
            }));
        }
        all
    }

    fn of_limits(&self, tenant: &Tenant) -> Vec<RecordedChange> {
        let describe = |one: &Rejections| {
            let limit = match (one.limit, one.signal) {
                (LimitKind::Rate, _) => "a rate limit",
                (LimitKind::Cardinality, Signal::Sample) => "the limit on series",
                (LimitKind::Cardinality, _) => "the limit on streams",
            };
            let text = format!("{limit} of Trefoil began to reject {}", one.signal.name());
            change(OwnChangeKind::Limit, tenant, vec![one.signal], one.first_ns, text)
        };
        self.rejections.lock().iter().filter(|one| one.tenant == *tenant).map(describe).collect()
    }

    fn of_agents(&self, tenant: &Tenant, is_restricted: bool) -> Vec<RecordedChange> {
        let now_ms = self.clock.now_ns() / MS_NS;
        let reports = self.agents.list(std::slice::from_ref(tenant), now_ms).reports;
        let silent = reports.iter().filter(|one| one.is_silent(now_ms)).map(|one| one.listed(now_ms));
        let describe = |agent: wire::agents::ListedAgent| {
            let host = agent.report.name;
            let name = if is_restricted { "an agent".to_owned() } else { format!("the agent on {host}") };
            let at_ns = agent.reported_ms * MS_NS;
            let text = format!("{name} stopped reporting");
            // A stream that names no host may come from any agent.
            let may_send = move |labels: &Labels| {
                first_value(labels.as_ref(), &HOST_LABELS)
                    .is_none_or(|own| own.split('.').next() == host.split('.').next())
            };
            RecordedChange {
                test: Some(Arc::new(may_send)),
                ..change(OwnChangeKind::Agent, tenant, Signal::ALL.into(), at_ns, text)
            }
        };
        silent.map(describe).collect()
    }

    fn of_sources(&self, tenant: &Tenant) -> Vec<RecordedChange> {
        let mut all = Vec::new();
        for stop in self.stops.get().iter() {
            let feed = stop.source.feed.clone();
            let signals =
                Signal::ALL.into_iter().filter(|signal| feed.may_match(tenant, *signal, &[])).collect();
            // The name of a job or a consumer group may be another tenant's.
            let source = stopped_sources::Source { name: String::new(), ..stop.source.clone() };
            all.push(RecordedChange {
                test: Some(Arc::new(move |labels: &Labels| !feed.labels.excludes(labels))),
                ..change(
                    OwnChangeKind::Source,
                    tenant,
                    signals,
                    stop.since_ns,
                    format!("{source} of Trefoil stopped"),
                )
            });
        }
        all
    }

    /// Notes that a limit has just rejected data.
    pub(crate) fn add_rejection(&self, tenant: &Tenant, signal: Signal, limit: LimitKind) {
        let now_ns = self.clock.now_ns();
        let mut all = self.rejections.lock();
        let newest =
            all.iter_mut().rfind(|one| (one.signal, one.limit) == (signal, limit) && one.tenant == *tenant);
        if let Some(period) = newest.filter(|period| now_ns - period.last_ns < PAUSE_NS_MIN) {
            period.last_ns = now_ns;
            return;
        }
        if all.len() >= REJECTIONS_MAX {
            all.pop_front();
        }
        all.push_back(Rejections {
            tenant: tenant.clone(),
            signal,
            limit,
            first_ns: now_ns,
            last_ns: now_ns,
        });
    }
}
