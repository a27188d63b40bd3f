//! Runs the sources and clients of an agent. A reload keeps those with unchanged settings running.

mod group;
mod place;
mod reload;
mod upkeep;

pub use place::{DEFAULT_DIRECTORY, outbox_directory};

use crate::client::{AgentFacts, Client, OutboxPart, client_name, former_client_names};
use crate::entry::Entry;
use crate::graph::Graph;
use crate::import;
use crate::outbox::detail::{self, Detail};
use crate::outbox::{Delivery, Intake, Outbox, OutboxOptions, WhenFull};
use crate::program::Configuration;
use crate::route::{Destinations, server_name};
use crate::sampling::Sampling;
use crate::source::driver::RunningSource;
use crate::source::file::OldPositions;
use crate::source::plan::repeated;
use crate::source::probes;
use crate::source::push::memory::PushMemory;
use crate::source::statsd::StatsdReceivers;
use crate::stage::{PredicateCompiler, StageContext};
use crate::status::{self, AgentStatus, ClientStatus};
use agent_config::{AgentConfig, ClientConfig, DetailConfig};
use base::metrics::Registry;
use base::{Clock, Error, Result};
use config::kubernetes::KubernetesGroupConfig;
use kubernetes::Group;
use model::BoxFuture;
use model::Labels;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;

/// Time that sources get to stop at shutdown. Without a limit, they would wait forever on a full disk, or on
/// a full outbox that no server drains.
const SOURCES_TIMEOUT: Duration = Duration::from_secs(5);
/// Key prefix of the positions of files.
const FILE_KIND: &str = "file|";

/// The data directory of an agent, and its dependencies from the process.
#[derive(Clone, Debug)]
pub struct AgentOptions {
    /// Directory for the outbox, unless the configuration names one.
    pub directory: PathBuf,
    /// Registry for metrics.
    pub registry: Registry,
    /// Clock.
    pub clock: Clock,
    /// See [`StageContext::predicate_compiler`].
    pub predicate_compiler: PredicateCompiler,
}

/// A running agent.
pub struct Agent {
    options: AgentOptions,
    outbox: Arc<Outbox>,
    intake: Intake,
    stages: StageContext,
    facts: AgentFacts,
    group: Group,
    /// The `detail` settings with which the agent was started.
    detail: DetailConfig,
    state: tokio::sync::Mutex<State>,
    /// States of the servers, in the order of the configuration.
    clients: Mutex<Vec<Arc<Mutex<ClientStatus>>>>,
    served_prober: Mutex<Option<Arc<probe::Prober>>>,
    own_prober: probes::OwnProber,
    statsd_receivers: StatsdReceivers,
    push_memory: PushMemory,
    /// Notified when a source ends, also for a reload.
    source_end: Arc<Notify>,
    is_stopping: AtomicBool,
}

#[derive(Default)]
struct State {
    config: AgentConfig,
    clients: BTreeMap<String, RunningClient>,
    destinations: Destinations,
    sources: Vec<RunningSource>,
    membership: Option<RunningTask<KubernetesGroupConfig>>,
    graph: Arc<Graph>,
    /// The task that maintains the graph: it sends on the data that steps have held or generated.
    graph_task: Option<RunningTask<()>>,
}

/// A task with the settings with which it was started.
#[derive(Debug)]
struct RunningTask<T> {
    config: T,
    stop: watch::Sender<bool>,
    task: JoinHandle<()>,
}

#[derive(Debug)]
struct RunningClient {
    config: ClientConfig,
    status: Arc<Mutex<ClientStatus>>,
    stop: watch::Sender<bool>,
    task: JoinHandle<()>,
}

impl Agent {
    /// Opens the outbox and starts everything in `config`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for settings that cannot be used; errors of the outbox.
    pub fn start(
        config: impl Into<Configuration>,
        options: AgentOptions,
    ) -> BoxFuture<'static, Result<Arc<Self>>> {
        Self::start_with(config.into(), options)
    }

    fn start_with(
        Configuration { config, programs }: Configuration,
        options: AgentOptions,
    ) -> BoxFuture<'static, Result<Arc<Self>>> {
        Box::pin(async move {
            detail::check(&config)?;
            let place = place::OutboxPlace::find(&config, &options.directory);
            base::file::make_directory_private(&options.directory);
            base::file::make_directory_private(&place.directory);
            let (outbox, intake) = Outbox::open(OutboxOptions {
                directory: place.directory.clone(),
                bytes_max: config.disk_buffer.max_size.0.max(1 << 20),
                when_full: WhenFull::parse(&config.disk_buffer.when_full)?,
                registry: options.registry.clone(),
                clock: options.clock.clone(),
            })?;
            place.claim();
            tracing::info!(directory = %place.directory.display(), "the disk buffer is open");
            if config.detail.enabled {
                let clock = options.clock.clone();
                let registry = options.registry.clone();
                outbox.set_detail(Detail::open(outbox.directory(), &config.detail, clock, registry)?);
            }
            let state = State { destinations: Destinations::load(outbox.directory()), ..State::default() };
            let agent = Arc::new(Self {
                detail: config.detail.clone(),
                stages: StageContext {
                    clock: options.clock.clone(),
                    ..StageContext::new(options.predicate_compiler)
                },
                facts: AgentFacts { started_ns: options.clock.now_ns(), ..AgentFacts::default() },
                options,
                outbox,
                intake,
                group: Group::default(),
                state: tokio::sync::Mutex::new(state),
                clients: Mutex::default(),
                served_prober: Mutex::default(),
                own_prober: probes::OwnProber::default(),
                statsd_receivers: StatsdReceivers::default(),
                push_memory: PushMemory::default(),
                source_end: Arc::default(),
                is_stopping: AtomicBool::new(false),
            });
            Sampling::report_abandoned(&agent.outbox, &config).await;
            agent.apply(Configuration { config, programs }).await?;
            agent.report_abandoned_lines(&*agent.state.lock().await);
            Ok(agent)
        })
    }

    /// Applies `config`. Sources and clients whose settings are unchanged keep running.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for settings that cannot be used. Nothing has changed then.
    pub fn apply(&self, config: impl Into<Configuration>) -> BoxFuture<'_, Result<()>> {
        self.apply_with(config.into())
    }

    fn apply_with(&self, config: Configuration) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let applied = self.try_apply(config).await;
            *self.facts.reload_error.lock() = applied.as_ref().err().map(Error::to_string);
            applied
        })
    }

    async fn try_apply(&self, config: Configuration) -> Result<()> {
        let mut state = self.state.lock().await;
        let reload = self.prepare(&state, config)?;
        self.outbox.set_overdraft(true);
        self.commit(&mut state, reload).await;
        self.outbox.set_overdraft(false);
        Ok(())
    }

    /// Returns the prober that serves `/probe`; `None` if that endpoint is disabled.
    pub fn served_prober(&self) -> Option<Arc<probe::Prober>> {
        self.served_prober.lock().clone()
    }

    /// Replaces the running clients with those of `configs`. `new` and `names` are in the same order as
    /// `configs`. First updates the clients' read positions in the outbox, and then restarts only the clients
    /// whose settings have changed.
    async fn change_clients(
        &self,
        state: &mut State,
        configs: Vec<(ClientConfig, OutboxPart)>,
        new: Vec<Client>,
        names: &[String],
    ) {
        for (_, name) in
            configs.iter().zip(names).filter(|((config, _), _)| state.destinations.is_stranger(config))
        {
            self.outbox.add_client(name);
        }
        let former: Vec<_> =
            configs.iter().map(|(config, part)| former_client_names(config, *part)).collect();
        // A renamed client takes over the read position of its former name. If several clients claim the same
        // former name, the position is not renamed, so that all of them start from it.
        let has_one_successor = |old: &&String| {
            !names.contains(old) && former.iter().filter(|own| own.contains(old)).count() == 1
        };
        for (own, name) in former.iter().zip(names) {
            for former in own.iter().filter(has_one_successor) {
                self.outbox.rename_client(former, name);
            }
        }
        self.outbox.set_clients(names);
        let has_no_log_client = configs.iter().all(|(_, part)| *part != OutboxPart::Lines);
        self.facts.has_no_log_client.store(has_no_log_client, Ordering::Relaxed);
        self.outbox.set_protocols(crate::client::protocols(configs.iter().map(|(config, _)| config)));
        let mut old = std::mem::take(&mut state.clients);
        let mut statuses = Vec::new();
        for (((config, _), client), name) in configs.into_iter().zip(new).zip(names) {
            let running = match old.remove(name) {
                Some(running) if running.config == config => running,
                running => {
                    if let Some(running) = running {
                        running.stop().await;
                    }
                    let (stop, stopped) = watch::channel(false);
                    let status = client.status();
                    let client = Arc::new(client);
                    let task = base::task::spawn_restarting("agent_client", move || {
                        let client = client.clone();
                        let stopped = stopped.clone();
                        async move { client.run(stopped).await }
                    });
                    RunningClient { config, status, stop, task }
                }
            };
            statuses.push(running.status.clone());
            state.clients.insert(name.clone(), running);
        }
        for (_, running) in old {
            running.stop().await;
        }
        *self.clients.lock() = statuses;
    }

    /// Imports the positions that other agents have left, but only while the outbox has no file position of
    /// its own.
    fn imported_positions(&self, config: &AgentConfig) -> OldPositions {
        let mut imported = OldPositions::default();
        if self.outbox.positions(FILE_KIND).is_empty() {
            let own = self.options.directory.join("positions.json");
            let file = if config.positions.filename.is_empty() {
                own
            } else {
                config.positions.filename.clone().into()
            };
            imported.add(&file);
            config.positions.take_over.iter().for_each(|place| imported.add(Path::new(place)));
        }
        imported
    }

    /// Rewrites Promtail's positions file periodically. Never returns.
    pub fn export_positions(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            loop {
                let positions = self.state.lock().await.config.positions.clone();
                tokio::time::sleep(positions.sync_period.duration().max(Duration::from_secs(1))).await;
                self.write_positions(Path::new(&positions.filename));
            }
        })
    }

    fn write_positions(&self, file: &Path) {
        if file.as_os_str().is_empty() {
            return;
        }
        let positions = self.outbox.positions(FILE_KIND);
        if positions.is_empty() {
            return;
        }
        if let Err(error) = import::write(file, positions.values().map(String::as_str)) {
            tracing::warn!(%error, "the positions file of Promtail is not up to date");
        }
    }

    /// Records for the status why the newest configuration could not be read. `None` clears the error.
    pub fn note_reload_error(&self, error: Option<String>) {
        *self.facts.reload_error.lock() = error;
    }

    /// Checks whether the agent is ready. Startup needs no check, because an `Agent` exists only after it.
    ///
    /// # Errors
    /// The error of [`base::task::check`], and [`base::ErrorKind::Unavailable`] while a port of a source cannot be opened, and
    /// from the beginning of [`Agent::stop`] on.
    pub fn check_ready(&self) -> Result<()> {
        base::task::check()?;
        if self.is_stopping.load(Ordering::Relaxed) {
            return Err(Error::unavailable("the agent is shutting down"));
        }
        let of_client = || self.clients.lock().iter().find_map(|client| client.lock().closed_port.clone());
        if let Some(address) = self.facts.sources.closed_port().or_else(of_client) {
            return Err(Error::unavailable(format!(
                "cannot listen on {address}; `trefoil agent status` shows why"
            )));
        }
        Ok(())
    }

    /// State of all sources and servers.
    pub fn status(&self) -> AgentStatus {
        AgentStatus {
            sources: self.facts.sources.all(),
            unmatched_patterns: self.facts.sources.unmatched(),
            unread_files: self.facts.sources.unread(),
            clients: self.clients.lock().iter().map(|client| client.lock().clone()).collect(),
            outbox_bytes: self.outbox.bytes(),
            outbox_warning: self.outbox.warning(),
            scrapes: self.facts.sources.scrapers.list(),
            reload_error: self.facts.reload_error.lock().clone(),
        }
    }

    /// All metrics in Prometheus' text format.
    pub fn metrics(&self) -> String {
        self.outbox.update_metrics();
        let mut out = self.options.registry.render();
        out.push_str(&self.stages.metrics.render(self.options.clock.now_ns()));
        out.push_str(&self.push_memory.metrics());
        out.push_str(&status::metrics(&self.facts.sources.all()));
        out
    }

    /// Submits the process's own log lines to the outbox, each with its time in Unix nanoseconds.
    pub fn send_lines<'a>(&'a self, labels: &'a Labels, lines: Vec<(i64, String)>) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let entries = lines.into_iter().map(|(ts_ns, line)| Entry::new(ts_ns, line, labels)).collect();
            self.intake.submit(Delivery { entries, ..Delivery::default() }).await;
        })
    }

    /// Stops all sources, gives servers up to `timeout` for the last lines, and closes the outbox. Everything else is sent after the
    /// next start.
    pub fn stop(&self, timeout: Duration) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.is_stopping.store(true, Ordering::Relaxed);
            let mut state = self.state.lock().await;
            self.outbox.set_overdraft(true);
            stop_task(state.membership.take()).await;
            if tokio::time::timeout(SOURCES_TIMEOUT, self.stop_sources(&mut state)).await.is_err() {
                tracing::warn!(
                    "the disk buffer accepts no more lines; the remaining lines are read after the \
                     next start"
                );
            }
            self.outbox.wait_until_sent(timeout).await;
            for (_, client) in std::mem::take(&mut state.clients) {
                client.stop().await;
            }
            self.write_positions(Path::new(&state.config.positions.filename));
            self.outbox.close().await;
        })
    }

    /// Stops all sources, and waits until their last lines are in the outbox.
    async fn stop_sources(&self, state: &mut State) {
        RunningSource::stop_all(std::mem::take(&mut state.sources)).await;
        stop_task(state.graph_task.take()).await;
        // Deliveries are written in order, so once this empty one is stored, all earlier ones have been
        // written.
        self.intake.store(Delivery::default()).await;
    }

    /// Waits until [`Agent::has_ended`]. Only one task may wait at a time.
    pub fn wait_until_ended(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            while !self.has_ended().await {
                self.source_end.notified().await;
            }
        })
    }

    /// Whether all sources have ended by themselves, as standard input does.
    pub fn has_ended(&self) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let state = self.state.lock().await;
            // An agent without sources keeps running, because a reload may add one. A panic must not look like success.
            !state.sources.is_empty()
                && state.sources.iter().all(RunningSource::is_finished)
                && base::task::check().is_ok()
        })
    }
}

async fn stop_task<T>(running: Option<RunningTask<T>>) {
    if let Some(running) = running {
        running.stop.send_replace(true);
        if let Err(error) = running.task.await {
            tracing::error!(%error, "a task of the agent panicked");
        }
    }
}

impl RunningClient {
    async fn stop(self) {
        self.stop.send_replace(true);
        if let Err(error) = self.task.await {
            tracing::error!(%error, "a client panicked");
        }
    }
}

/// Checks the settings of an agent without starting it.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for settings that cannot be used.
pub fn check(config: &AgentConfig, predicate_compiler: PredicateCompiler) -> Result<()> {
    reload::CheckedParts::new(config, &StageContext::new(predicate_compiler)).map(drop)
}

/// Each client with each part of the outbox that it sends.
fn clients_by_part(config: &AgentConfig, has_only_lines: bool) -> Result<Vec<(ClientConfig, OutboxPart)>> {
    let mut clients: Vec<(ClientConfig, OutboxPart)> = Vec::new();
    for client in config.clients.iter().chain(&config.client) {
        crate::client::check(client)?;
        let parts = OutboxPart::wanted_by(client);
        let parts = parts.filter(|part| !has_only_lines || *part == OutboxPart::Lines);
        clients.extend(parts.map(|part| (client.clone(), part)));
    }
    Ok(clients)
}

/// Returns the outbox name of each client. Fails if two clients have the same name.
fn client_names(clients: &[(ClientConfig, OutboxPart)]) -> Result<Vec<String>> {
    let names: Vec<String> = clients.iter().map(|(config, part)| client_name(config, *part)).collect();
    let configured: Vec<String> =
        clients.iter().map(|(config, part)| part.name_of(&server_name(config))).collect();
    for list in [&configured, &names] {
        if let Some(name) = repeated(list.iter().map(String::as_str)) {
            return Err(Error::invalid(format!(
                "two clients are called {name:?}; give one of them another name"
            )));
        }
    }
    Ok(names)
}

#[cfg(test)]
mod tests;
