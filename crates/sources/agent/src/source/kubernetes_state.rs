//! Metrics on the objects of a cluster, with the names of kube-state-metrics. They are either scraped from
//! kube-state-metrics ([`exporter`]) or generated from the objects by tables ([`pods`], [`workloads`],
//! [`cluster`]).

mod admission;
mod cluster;
mod cron;
mod exporter;
mod metric;
mod network;
mod object;
mod pods;
mod special;
mod workloads;

use super::Source;
use super::job::Job;
use super::plan::{Emits, SourcePlan};
use super::samples;
use super::series_writer::SampleOutput;
use super::stop::Stop;
use crate::graph::{GraphInput, SERIES_MAX};
use crate::outbox::Intake;
use crate::status::SourceRegistry;
use agent_config::{AgentConfig, KubernetesStateConfig};
use base::{Clock, Error, Result};
use config::discovery::KubernetesDiscoveryConfig;
use exporter::Exporter;
use kubernetes::quantity;
use kubernetes::{Group, KubernetesApi, ObjectQuery, ObjectWatcher};
use metric::Kind;
use model::BoxFuture;
use object::{ALL, ObjectSeries, Round, SeriesMaker};
use scrape::Scraper;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Name of the source in the status.
const NAME: &str = "kubernetes_state";
/// The `instance` label of generated series. It is the same on all agents, so that series continue when the
/// leader changes.
const INSTANCE: &str = "trefoil-agent";
/// Interval at which the source checks whether the exporter responds. For up to this long, both the exporter's series and the
/// generated ones can exist.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// Pause before the credentials are read again.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// Kinds that the built-in rules and dashboards need.
static REQUIRED_KINDS: [Kind; 17] = [
    pods::PODS,
    workloads::DEPLOYMENTS,
    workloads::REPLICA_SETS,
    workloads::STATEFUL_SETS,
    workloads::DAEMON_SETS,
    workloads::JOBS,
    workloads::CRON_JOBS,
    workloads::AUTOSCALERS,
    workloads::DISRUPTION_BUDGETS,
    cluster::NODES,
    cluster::NAMESPACES,
    cluster::QUOTAS,
    cluster::VOLUMES,
    cluster::CLAIMS,
    cluster::STORAGE_CLASSES,
    cluster::SERVICES,
    cluster::INGRESSES,
];

/// Kinds that are read if RBAC allows it.
static OPTIONAL_KINDS: [Kind; 13] = [
    workloads::REPLICATION_CONTROLLERS,
    cluster::LEASES,
    cluster::LIMIT_RANGES,
    cluster::SIGNING_REQUESTS,
    cluster::ATTACHMENTS,
    network::ENDPOINT_SLICES,
    network::POLICIES,
    admission::MUTATING_WEBHOOKS,
    admission::MUTATING_POLICIES,
    admission::MUTATING_BINDINGS,
    admission::VALIDATING_WEBHOOKS,
    admission::VALIDATING_POLICIES,
    admission::VALIDATING_BINDINGS,
];

/// Kinds that are read only if `resources` names them, because they are confidential or deprecated.
static OPT_IN_KINDS: [Kind; 3] = [cluster::CONFIG_MAPS, cluster::SECRETS, network::ENDPOINTS];

fn kinds() -> impl Iterator<Item = &'static Kind> {
    REQUIRED_KINDS.iter().chain(&OPTIONAL_KINDS).chain(&OPT_IN_KINDS)
}

/// Checks the settings.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for an unknown source or kind, and for an interval below a second.
pub fn check(config: &KubernetesStateConfig) -> Result<()> {
    if !matches!(config.source.as_str(), "auto" | "api") {
        return Err(Error::invalid(format!("{NAME}.source must be auto or api, not {:?}", config.source)));
    }
    if config.interval.duration() < LOOK_INTERVAL {
        return Err(Error::invalid(format!("{NAME}.interval must be at least 1s, not {}", config.interval)));
    }
    let listed = config.metric_labels_allowlist.keys().chain(config.metric_annotations_allowlist.keys());
    let mut names = config.resources.iter().chain(listed).filter(|name| *name != ALL);
    match names.find(|name| kinds().all(|kind| kind.plural != *name)) {
        None => Ok(()),
        Some(name) => {
            let known = kinds().map(|kind| kind.plural).collect::<Vec<_>>().join(", ");
            Err(Error::invalid(format!("{NAME}: there is no resource {name:?}; there are {known}")))
        }
    }
}

/// The settings whose change restarts the source.
#[derive(Clone, Debug, PartialEq)]
pub struct StateSettings {
    pub config: KubernetesStateConfig,
    pub cluster: KubernetesDiscoveryConfig,
    /// The objects of the kind `ServiceMonitor` that the agents follow.
    pub monitors: Option<ObjectQuery>,
}

struct ClusterState {
    settings: StateSettings,
    prepared: Option<StateSource>,
}

pub(super) fn plans(config: &AgentConfig) -> Result<Vec<SourcePlan>> {
    let own = &config.kubernetes_state;
    check(own)?;
    if !own.enabled {
        return Ok(Vec::new());
    }
    let monitors = &config.prometheus_operator.service_monitors;
    let monitors = (config.prometheus_operator.enabled && monitors.enabled).then(|| ObjectQuery {
        namespaces: monitors.namespaces.clone(),
        label_selector: monitors.selector.clone(),
        ..ObjectQuery::new("monitoring.coreos.com/v1", "servicemonitors")
    });
    let settings =
        StateSettings { config: own.clone(), cluster: config.kubernetes_group.cluster(), monitors };
    let source = Box::new(ClusterState { settings: settings.clone(), prepared: None });
    Ok(vec![SourcePlan::new(NAME, Emits::Series, own.send_to.clone(), source).depending_on(settings)])
}

impl Source for ClusterState {
    fn run(&self, _: Arc<Job>, stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            self.prepared.as_ref().ok_or_else(|| Error::bug("the source was not prepared"))?.run(stop).await;
            Ok(())
        })
    }

    fn prepare(&mut self, job: &Job) -> Result<()> {
        let SampleOutput { intake, graph_input, sources, clock, .. } = job.sample_output();
        let settings = self.settings.clone();
        let group = job.group().clone();
        let scraper = super::scrape::scraper(job, false)?;
        self.prepared = Some(StateSource { settings, group, scraper, intake, graph_input, sources, clock });
        Ok(())
    }
}

/// The source with the parts of the agent that it uses.
pub struct StateSource {
    pub settings: StateSettings,
    pub group: Group,
    /// A scraper that is used only for the exporter.
    pub scraper: Scraper,
    pub intake: Intake,
    pub graph_input: GraphInput,
    pub sources: SourceRegistry,
    pub clock: Clock,
}

/// The watched objects of one kind, and the series that were sent for them in the previous round.
struct KindState {
    kind: &'static Kind,
    /// Whether a failed list sets `up` to 0.
    is_required: bool,
    objects: ObjectWatcher<ObjectSeries>,
    sent: Vec<Arc<ObjectSeries>>,
}

impl StateSource {
    /// Sends the cluster's state while this agent is the elected leader, until `stop` is set.
    pub async fn run(&self, mut stop: Stop) {
        // After a panic, the scraper may still be running its old job.
        self.scraper.shutdown().await;
        while !stop.is_set() {
            tokio::select! {
                () = self.group.wait_for_election(true) => {}
                () = stop.wait() => break,
            }
            tokio::select! {
                () = self.work() => {}
                () = self.group.wait_for_election(false) => {}
                () = stop.wait() => {}
            }
            // No stale markers are written, because the next leader continues the series.
            self.scraper.shutdown().await;
            self.sources.remove_job(NAME);
        }
    }

    /// Provides the series until the future is dropped. While kube-state-metrics is available, it is scraped.
    /// Otherwise the objects are watched, and series are generated from them at each interval.
    async fn work(&self) {
        let StateSettings { config, monitors, .. } = &self.settings;
        let api = self.connect().await;
        let mut exporter = match config.source.as_str() {
            "auto" => Some(Exporter::find(&api, config, monitors.as_ref()).await),
            _ => None,
        };
        // `shown` names the exporter in the status, and is `None` while series are generated instead. `due`
        // is the time of the next generated round.
        let mut watched = Vec::<KindState>::new();
        let mut shown = None;
        let mut due = Instant::now();
        loop {
            let are_made = !watched.is_empty();
            let origin =
                exporter.as_mut().and_then(|exporter| exporter.follow(&self.scraper, config, are_made));
            if origin != shown {
                self.sources.remove_job(NAME);
                origin.iter().for_each(|origin| self.sources.update(NAME, origin, |_| {}));
                shown = origin;
            }
            if shown.is_none() && watched.is_empty() {
                watched = self.watch(&api).await;
                due = Instant::now();
            }
            if shown.is_some() && !watched.is_empty() {
                self.end(&std::mem::take(&mut watched)).await;
            }
            if shown.is_none() && due <= Instant::now() {
                self.send(&mut watched).await;
                due = (due + config.interval.duration()).max(Instant::now());
            }
            let look = Instant::now() + LOOK_INTERVAL;
            tokio::time::sleep_until(if shown.is_none() { look.min(due) } else { look }).await;
        }
    }

    async fn connect(&self) -> KubernetesApi {
        loop {
            match KubernetesApi::new(&self.settings.cluster) {
                Ok(api) => {
                    self.sources.remove_job(NAME);
                    return api;
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot read the state of Kubernetes; trying again");
                    self.sources.update(NAME, "API server", |source| source.error = Some(error.to_string()));
                }
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Starts watching the selected kinds. They are listed one after the other, so that only one page of
    /// objects is in memory at a time.
    async fn watch(&self, api: &KubernetesApi) -> Vec<KindState> {
        let config = &self.settings.config;
        let mut watched = Vec::new();
        let has_defaults = config.resources.is_empty() || config.resources.iter().any(|name| name == ALL);
        for kind in kinds() {
            let is_in = |kinds: &[Kind]| kinds.iter().any(|other| other.plural == kind.plural);
            let is_named = config.resources.iter().any(|name| name == kind.plural);
            if !is_named && (!has_defaults || is_in(&OPT_IN_KINDS)) {
                continue;
            }
            let namespaces = if kind.has_namespace { config.namespaces.clone() } else { Vec::new() };
            let query = ObjectQuery { namespaces, ..ObjectQuery::new(kind.api_version, kind.plural) };
            let maker = SeriesMaker::new(kind, config);
            let mut objects = ObjectWatcher::start(api, &query, move |object| Some(maker.series(&object)));
            objects.ready().await;
            if !is_named && is_in(&OPTIONAL_KINDS) && objects.is_forbidden() {
                tracing::info!(
                    resource = kind.plural,
                    "RBAC forbids listing this optional kind, so it has no series"
                );
                continue;
            }
            let is_required = is_named || is_in(&REQUIRED_KINDS);
            watched.push(KindState { kind, is_required, objects, sent: Vec::new() });
        }
        watched
    }

    fn labels(&self) -> Vec<(String, String)> {
        let defaults = [("job", exporter::NAME), ("instance", INSTANCE)];
        let labels: BTreeMap<&str, &str> =
            defaults.into_iter().chain(self.settings.config.labels.iter()).collect();
        let labels = labels.into_iter().filter(|(_, text)| !text.is_empty());
        labels.map(|(name, text)| (name.to_owned(), text.to_owned())).collect()
    }

    /// Sends all series, and `up`, which is 0 while a required kind cannot be listed.
    async fn send(&self, watched: &mut [KindState]) {
        let labels = self.labels();
        let now_ns = self.clock.now_ns();
        let round = Round { labels: &labels, ts_ms: now_ns / 1_000_000 };
        let mut is_up = true;
        for KindState { kind, is_required, objects, sent } in watched {
            let now = objects.all();
            let count = self.store(round.changes(sent, &now), round).await;
            *sent = now;
            let error = objects.error();
            is_up &= error.is_none() || !*is_required;
            self.sources.update(NAME, kind.plural, |source| {
                if error.is_some() && source.error.is_none() {
                    tracing::warn!(
                        resource = kind.plural,
                        error,
                        "cannot read the state of a kind of objects"
                    );
                }
                source.lines += count;
                source.last_ns = now_ns;
                source.error = error;
            });
        }
        self.store(std::iter::once(round.series("up", &[], f64::from(u8::from(is_up)))), round).await;
    }

    /// Writes stale markers for all series, because the exporter's series replace them.
    async fn end(&self, watched: &[KindState]) {
        let labels = self.labels();
        let round = Round { labels: &labels, ts_ms: self.clock.now_ns() / 1_000_000 };
        for KindState { sent, .. } in watched {
            self.store(round.changes(sent, &[]), round).await;
        }
        let stale = f64::from_bits(model::sample::STALE_BITS);
        self.store(std::iter::once(round.series("up", &[], stale)), round).await;
    }

    /// Passes series to the outbox, a request at a time. Returns their number.
    async fn store<'a>(
        &self,
        mut series: impl Iterator<Item = wire::series::Series<'a>> + Send,
        round: Round<'a>,
    ) -> u64 {
        let mut count = 0;
        loop {
            let part: Vec<_> = series.by_ref().take(SERIES_MAX).collect();
            if part.is_empty() {
                return count;
            }
            let length = part.len() as u64;
            match samples::store_series(&self.intake, &self.graph_input, part, round.ts_ms).await {
                Ok(()) => count += length,
                Err(error) => tracing::warn!(%error, "samples of the state of Kubernetes are lost"),
            }
        }
    }
}

#[cfg(test)]
mod tests;
