//! Applies a configuration whole or not at all. [`Agent::prepare`] can fail but changes nothing; [`Agent::commit`] cannot fail.

use super::{Agent, RunningTask, State, client_names, clients_by_part, group, stop_task, upkeep};
use crate::client::{self, Client, OutboxPart};
use crate::graph::{self, Graph};
use crate::held;
use crate::outbox::{Delivery, Protocol, detail};
use crate::program::Configuration;
use crate::route::Destinations;
use crate::source::driver::{PreparedSource, RunningSource};
use crate::source::job::JobContext;
use crate::source::limits::LineLimits;
use crate::source::plan::{self, Emits, SourcePlan};
use crate::source::push::memory::PushLimits;
use crate::source::stop::Stop;
use crate::stage::StageContext;
use agent_config::{AgentConfig, ClientConfig, TextMap};
use base::{Error, Result};
use kubernetes::Membership;
use probe::Prober;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// The parts of a configuration that can be built on any host. `trefoil check` builds them too.
pub struct CheckedParts {
    graph: Arc<Graph>,
    plans: Vec<SourcePlan>,
    clients: Vec<(ClientConfig, OutboxPart)>,
    client_names: Vec<String>,
    line_limits: Arc<LineLimits>,
    push_limits: PushLimits,
    own_prober: Option<Prober>,
}

/// Everything that a reload puts in place.
pub struct Reload {
    config: AgentConfig,
    /// The checked parts. `plans` holds only the plans of the sources that keep running.
    checked: CheckedParts,
    new_sources: Vec<PreparedSource>,
    new_clients: Vec<Client>,
    destinations: Destinations,
    membership: Option<Membership>,
    served_prober: Option<Prober>,
}

impl CheckedParts {
    pub fn new(config: &AgentConfig, stages: &StageContext) -> Result<Self> {
        detail::check(config)?;
        Membership::check(&config.kubernetes_group)?;
        let graph = Arc::new(Graph::new(config, stages)?);
        let plans = plan::all(config, &graph, stages)?;
        let has_only_lines = plans.iter().all(|plan| matches!(plan.emits, Emits::Nothing | Emits::Lines));
        let clients = clients_by_part(config, has_only_lines)?;
        check_series_have_client(config, &plans)?;
        let is_own_prober = config.prometheus_operator.local_prober == scrape::OWN_PROBER;
        Ok(Self {
            graph,
            plans,
            client_names: client_names(&clients)?,
            clients,
            line_limits: Arc::new(LineLimits::new(&config.limits_config, stages)?),
            push_limits: PushLimits::new(&config.limits_config, base::memory::available_bytes())?,
            own_prober: is_own_prober.then(|| Prober::new(&config.probes)).transpose()?,
        })
    }
}

/// Checks that some client takes the series of sources without `send_to`.
fn check_series_have_client(config: &AgentConfig, plans: &[SourcePlan]) -> Result<()> {
    let mut clients = config.clients.iter().chain(&config.client).peekable();
    if clients.peek().is_none() || client::protocols(clients).contains(&Protocol::RemoteWrite) {
        return Ok(());
    }
    match plans.iter().find(|plan| plan.emits == Emits::Series && plan.send_to.is_none()) {
        Some(SourcePlan { name, .. }) => Err(Error::invalid(format!(
            "no client gets the metrics of {name:?}; set metrics_url beside otlp_url, add metrics to signals, or do without these \
             metrics"
        ))),
        None => Ok(()),
    }
}

/// Whether two clients differ at most in their names.
fn has_same_destination(first: &ClientConfig, second: &ClientConfig) -> bool {
    let unnamed = |client: &ClientConfig| ClientConfig {
        name: String::new(),
        former_names: Vec::new(),
        components: TextMap::default(),
        ..client.clone()
    };
    unnamed(first) == unnamed(second)
}

/// Whether `checked` has more clients, and keeps the destinations of all running ones.
fn only_adds_clients(state: &State, checked: &CheckedParts) -> bool {
    let kept = checked.client_names.iter().zip(&checked.clients).filter(|(name, (config, _))| {
        state.clients.get(name.as_str()).is_some_and(|running| has_same_destination(&running.config, config))
    });
    kept.count() == state.clients.len() && checked.clients.len() > state.clients.len()
}

impl Agent {
    /// Validates a configuration and builds its new sources and clients, without starting them.
    pub(super) fn prepare(
        &self,
        state: &State,
        Configuration { mut config, programs }: Configuration,
    ) -> Result<Reload> {
        programs.check(&config)?;
        if config.detail != self.detail {
            return Err(Error::invalid("the section detail has changed; restart the agent to apply it"));
        }
        let destinations = state
            .destinations
            .assign(&mut Vec::from_iter(config.clients.iter_mut().chain(&mut config.client)));
        let mut checked = CheckedParts::new(&config, &self.stages)?;
        // Processors have state, so an equal graph is not replaced.
        let has_same_graph = checked.graph.settings() == state.graph.settings();
        if has_same_graph {
            checked.graph = state.graph.clone();
        }
        let context = JobContext {
            clock: self.options.clock.clone(),
            intake: self.intake.clone(),
            outbox: self.outbox.clone(),
            sources: self.facts.sources.clone(),
            limits: checked.line_limits.clone(),
            graph: checked.graph.clone(),
            imported: Arc::new(self.imported_positions(&config)),
            job_names: Arc::new(plan::job_names(&config)),
            registry: self.options.registry.clone(),
            group: self.group.clone(),
            programs,
            push_memory: self.push_memory.clone(),
            own_prober: self.own_prober.clone(),
            statsd_receivers: self.statsd_receivers.clone(),
            source_end: self.source_end.clone(),
        };
        let keeps_running = |plan: &SourcePlan| {
            let has_same_route = has_same_graph
                || (plan.send_to.is_none() && state.graph.is_same_without_routes(&context.graph, &config));
            let has_same_limits =
                plan.emits == Emits::Series || state.config.limits_config == config.limits_config;
            has_same_route
                && has_same_limits
                && state.sources.iter().any(|source| source.plan().is_same(plan))
        };
        let new_plans = checked.plans.extract_if(.., |plan| !keeps_running(plan));
        let new_sources =
            new_plans.map(|plan| PreparedSource::new(plan, &context, &self.stages)).collect::<Result<_>>()?;
        let new_clients = checked.clients.iter().map(|(config, part)| {
            Client::new(config, *part, self.outbox.clone(), self.facts.clone(), &self.options.registry)
        });
        Ok(Reload {
            new_sources,
            destinations,
            new_clients: new_clients.collect::<Result<_>>()?,
            membership: group::membership(&config.kubernetes_group)?,
            served_prober: config.probes.serve.then(|| Prober::new(&config.probes)).transpose()?,
            checked,
            config,
        })
    }

    /// Puts a prepared reload into effect: stops the obsolete sources, changes the clients, replaces the
    /// graph, and starts the new sources, in this order.
    pub(super) async fn commit(&self, state: &mut State, reload: Reload) {
        let Reload { config, checked, new_sources, new_clients, destinations, membership, served_prober } =
            reload;
        let only_adds = only_adds_clients(state, &checked);
        self.warn_if_outbox_moves(&config);
        self.push_memory.set_limits(checked.push_limits);
        self.own_prober.set(checked.own_prober);
        *self.served_prober.lock() = served_prober.map(Arc::new);
        self.change_group(state, &config.kubernetes_group, membership).await;
        let mut obsolete = Vec::new();
        for running in std::mem::take(&mut state.sources) {
            if let Some(plan) = checked.plans.iter().find(|plan| plan.is_same(running.plan())) {
                running.plan().source.update(&*plan.source);
                state.sources.push(running);
            } else {
                obsolete.push(running);
            }
        }
        // All old sources end before a new one starts, which may need their ports and positions.
        let must_flush = obsolete
            .iter()
            .any(|source| only_adds || matches!(source.plan().emits, Emits::Lines | Emits::Otlp));
        let mut stopping = std::pin::pin!(async {
            RunningSource::stop_all(obsolete).await;
            if must_flush {
                self.intake.store(Delivery::default()).await;
            }
        });
        // The old sources' last data should go to the old clients, so the sources stop first. The wait is
        // limited, because they cannot stop while a misconfigured client keeps the outbox full.
        let patience = if only_adds { Duration::MAX } else { super::SOURCES_TIMEOUT };
        let has_stopped = tokio::time::timeout(patience, &mut stopping).await.is_ok();
        self.change_clients(state, checked.clients, new_clients, &checked.client_names).await;
        // Identities are saved after the clients' positions. Otherwise, after a crash, a new client without a
        // position would take over the position of a removed one.
        self.change_destinations(state, destinations);
        if !has_stopped {
            tracing::warn!(
                "the old sources could not stop before the clients changed; removed clients do not get their last data"
            );
            stopping.await;
        }
        if !Arc::ptr_eq(&checked.graph, &state.graph) {
            self.change_graph(state, checked.graph).await;
        }
        state.sources.extend(new_sources.into_iter().map(PreparedSource::start));
        state.config = config;
    }

    fn warn_if_outbox_moves(&self, config: &AgentConfig) {
        let directory = super::outbox_directory(config, &self.options.directory);
        if directory.as_path() != self.outbox.directory() {
            tracing::warn!(
                from = %self.outbox.directory().display(), to = %directory.display(),
                "the disk buffer changes its place at the next start; move its files while the agent is stopped, or its data is not sent and logs are read again"
            );
        }
    }

    fn change_destinations(&self, state: &mut State, new: Destinations) {
        new.warn_of_changed_targets(&state.destinations);
        if new != state.destinations
            && let Err(error) = new.save(self.outbox.directory())
        {
            tracing::warn!(%error, "cannot save the identities of clients; do not edit the clients until the disk buffer is empty");
        }
        state.destinations = new;
    }

    async fn change_graph(&self, state: &mut State, graph: Arc<Graph>) {
        if state.graph_task.is_some() {
            stop_task(state.graph_task.take()).await;
            // The new graph must not restore lines that the old one has just released.
            self.intake.store(Delivery::default()).await;
        }
        state.graph = graph.clone();
        if graph.is_empty() {
            return;
        }
        let clock = self.options.clock.clone();
        let (stop, stopped) = Stop::new();
        graph.restore(&self.outbox, &self.intake, clock.now_ns()).await;
        let task = base::task::spawn(
            "agent_graph",
            upkeep::run(graph, self.intake.clone(), self.outbox.clone(), clock, stopped),
        );
        state.graph_task = Some(RunningTask { config: (), stop, task });
    }

    /// Warns about held lines whose job or processor was removed. These lines cannot be sent, because the
    /// removed stages might have masked them.
    pub(super) fn report_abandoned_lines(&self, state: &State) {
        let sources =
            state.sources.iter().map(|source| held::prefix(source.plan().kind, &source.plan().name));
        let processors =
            state.config.processors.iter().map(|step| held::prefix(graph::HELD_KIND, &step.name));
        let known: Vec<String> = sources.chain(processors).collect();
        let stored = self.outbox.positions(&format!("{}|", held::KIND));
        let abandoned = stored.keys().filter(|key| !known.iter().any(|prefix| key.starts_with(prefix)));
        for name in abandoned.filter_map(|key| key.split('|').nth(1)).collect::<BTreeSet<_>>() {
            tracing::warn!(
                name,
                "stored lines wait for a job or processor that is gone; add it again to send them"
            );
        }
    }
}
