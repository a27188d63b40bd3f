//! Stores, settings and shared state that handlers use.

use crate::admission::AdmissionState;
use crate::agents::AgentRegistry;
use crate::audit::AuditLog;
use crate::cluster::{Cluster, SingleProcess};
use crate::detail::DetailRequests;
use crate::patterns::PatternMiners;
use crate::slow_queries::SlowQueries;
use crate::token::{SharedTokens, TokenRegistry};
use alertmanager::AlertmanagerService;
use base::budget::Refusal;
use base::metrics::Registry;
use base::{ByteBudget, Clock, ErrorKind, Pool};
use bucket::Documents;
use config::Config;
use model::select::BoxFuture;
use model::{Append, Follow, Operate, PerSignal, Select, TenantLimits};
use retention::deletes::DeleteRequests;
use rules::Ruler;
use rules::notifier::Notifier;
use rules::ruler::OtherRulers;
use rules::store::RuleStore;
use scrape::Scraper;
use spanmetrics::SpanMetrics;
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

/// Error for a query that finds the memory used up by others.
const BUSY: Refusal = Refusal {
    kind: ErrorKind::Unavailable,
    advice: "ask again when other queries have ended; trefoil.query_memory sets the limit",
};

/// The store of one signal, by the interfaces that handlers use.
#[derive(Clone)]
pub struct SignalStore {
    /// Stores the batches of pushes.
    pub append: Arc<dyn Append>,
    /// Reads streams and rows for queries.
    pub select: Arc<dyn Select>,
    /// Sends new batches to tails.
    pub follow: Arc<dyn Follow>,
    /// Flushes and compacts on demand.
    pub operate: Arc<dyn Operate>,
}

impl SignalStore {
    /// Uses `store` for all interfaces.
    pub fn new<S: Append + Select + Follow + Operate + 'static>(store: Arc<S>) -> Self {
        Self { append: store.clone(), select: store.clone(), follow: store.clone(), operate: store }
    }
}

/// Services about recording and alerting rules.
#[derive(Clone)]
pub struct RuleServices {
    /// Groups that are evaluated, with their results.
    pub ruler: Arc<Ruler>,
    /// Groups that clients manage; `None` when `ruler.enable_api` is off.
    pub store: Option<Arc<RuleStore>>,
    /// Alertmanagers that get the alerts; `None` without any.
    pub notifier: Option<Arc<Notifier>>,
    /// Rulers that evaluate other groups; `None` for a process without a cluster.
    pub others: Option<Arc<dyn OtherRulers>>,
}

/// State of the reports of a server.
#[derive(Default)]
pub struct Reports {
    /// URL of this server on its own machine, without a slash at the end.
    pub(crate) url: std::sync::OnceLock<String>,
    /// Held while Chromium runs: it takes much memory, and has one folder.
    pub(crate) drawing: tokio::sync::Mutex<()>,
}

/// The server's state as handlers get it. Each request clones it several times, so clones share the fields. Setting a field copies them all
/// if another clone is left: set what differs before the server starts.
#[derive(Clone)]
pub struct Context(Arc<ServerState>);

impl Deref for Context {
    type Target = ServerState;

    fn deref(&self) -> &ServerState {
        &self.0
    }
}

impl DerefMut for Context {
    fn deref_mut(&mut self) -> &mut ServerState {
        Arc::make_mut(&mut self.0)
    }
}

/// The fields of [`Context`].
#[derive(Clone)]
pub struct ServerState {
    /// Store of each signal.
    pub stores: PerSignal<SignalStore>,
    /// Limits by tenant. They may change while the process runs.
    pub limits: TenantLimits,
    /// Current time; tests set it.
    pub clock: Clock,
    /// Metrics of the process itself, served on `/metrics`.
    pub registry: Registry,
    /// Threads for decoding, evaluation and encoding, so that no connection waits for them.
    pub pool: Pool,
    /// Memory for the queries of all tenants and of rules, with the replies that clients have not read yet.
    pub query_memory: ByteBudget,
    /// Configuration of the process.
    pub config: Arc<Config>,
    /// Build, configuration and log level for the administration endpoints.
    pub process: Arc<Process>,
    /// Miners of log patterns; `None` when `pattern_ingester` is disabled.
    pub patterns: Option<PatternMiners>,
    /// Boards and saved views of the web application; `None` if this process stores none.
    pub documents: Option<Documents>,
    /// Boards that are not stored, such as those in ConfigMaps.
    pub provided_boards: crate::provided_boards::ProvidedBoards,
    /// Recording and alerting rules; `None` if this process evaluates none.
    pub rules: Option<RuleServices>,
    /// Fetches the metrics of other programs; `None` if this process does not.
    pub scraper: Option<Arc<Scraper>>,
    /// Reads the configuration again and ends the process; `None` in tests.
    pub lifecycle: Option<Arc<dyn Lifecycle>>,
    /// Agents that report to this process.
    pub agents: Arc<AgentRegistry>,
    /// Requests for what agents keep on their disks; `None` if this process takes none.
    pub detail: Option<Arc<DetailRequests>>,
    /// The slowest queries that this process has answered.
    pub slow_queries: Arc<SlowQueries>,
    /// Makes files of incidents, or shows one.
    pub incidents: crate::Incidents,
    /// Boards that are sent by mail.
    pub reports: Arc<Reports>,
    /// Requests to delete rows; `None` if this process takes none.
    pub deletes: Option<Arc<DeleteRequests>>,
    /// Makes metrics of stored spans; `None` if this process makes none.
    pub span_metrics: Option<Arc<SpanMetrics>>,
    /// Notifies receivers of alerts; `None` if this process has no Alertmanager.
    pub alertmanager: Option<Arc<AlertmanagerService>>,
    /// Caches and rate limiters of admission.
    pub admission: Arc<AdmissionState>,
    /// The other nodes.
    pub cluster: Arc<dyn Cluster>,
    /// Log of changes and refusals; `None` if this process writes none.
    pub audit: Option<Arc<AuditLog>>,
    /// Tokens that all nodes know; `None` if this process knows only those of its file.
    pub shared_tokens: Option<SharedTokens>,
    /// Tokens that requests need if `trefoil.require_token` is set.
    pub tokens: Arc<TokenRegistry>,
}

/// Memory for all queries of a process with `config`.
pub fn query_memory(config: &Config) -> ByteBudget {
    ByteBudget::with_refusal("server's query", config.memory_plan().query_bytes, BUSY)
}

impl Context {
    /// A context for tests with `store` for all signals and the configuration [`Config::for_tests`].
    pub fn with_store<S: Append + Select + Follow + Operate + 'static>(store: Arc<S>, pool: Pool) -> Self {
        let store = SignalStore::new(store);
        Self::new(Arc::new(Config::for_tests()), PerSignal::new(|_| store.clone()), pool)
    }

    /// A context with the limits of `config` for all tenants; callers replace the fields that differ.
    pub fn new(config: Arc<Config>, stores: PerSignal<SignalStore>, pool: Pool) -> Self {
        Self(Arc::new(ServerState {
            stores,
            limits: config.limits_config.clone().fixed(),
            clock: Clock::System,
            registry: Registry::default(),
            pool,
            query_memory: query_memory(&config),
            config,
            process: Arc::default(),
            patterns: None,
            documents: None,
            provided_boards: crate::provided_boards::ProvidedBoards::default(),
            rules: None,
            scraper: None,
            lifecycle: None,
            alertmanager: None,
            agents: Arc::default(),
            incidents: crate::Incidents::default(),
            detail: None,
            reports: Arc::default(),
            slow_queries: Arc::default(),
            deletes: None,
            span_metrics: None,
            admission: Arc::default(),
            cluster: Arc::new(SingleProcess),
            audit: None,
            shared_tokens: None,
            tokens: Arc::default(),
        }))
    }

    /// Adds miners of log patterns, which see every stored line. Must be called inside a tokio runtime.
    #[must_use]
    pub fn with_pattern_miners(mut self) -> Self {
        let patterns = PatternMiners::start(self.pool.clone(), self.clock.clone());
        let logs = &mut self.stores.logs;
        logs.append = patterns.observe(logs.append.clone());
        self.patterns = Some(patterns);
        self
    }
}

/// Build, configuration and log level of the process.
pub struct Process {
    /// Version and origin of the program.
    pub build: Build,
    /// Writes the configuration as YAML, for `/config`.
    pub config_text: Box<dyn Fn(ConfigMode) -> String + Send + Sync>,
    /// Flags of the command line with their values.
    pub flags: BTreeMap<String, String>,
    /// Start of the process, Unix nanoseconds.
    pub start_ns: i64,
    /// Level of the process's own log, for `/log_level`.
    pub log_level: Box<dyn LogLevel>,
    /// Names and states (`Running`, `Starting`, …) of the parts of the process, for `/services`.
    pub services: Box<dyn Fn() -> Vec<(String, String)> + Send + Sync>,
}

/// Settings that `/config` shows: its parameter `mode`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigMode {
    /// All settings with the values in effect.
    Effective,
    /// Settings that differ from their defaults.
    Changed,
    /// Defaults of all settings.
    Defaults,
    /// The effective settings with Prometheus' keys if the process runs with a file of Prometheus, else [`ConfigMode::Effective`].
    Prometheus,
}

/// Control over the process.
pub trait Lifecycle: Send + Sync {
    /// Reads the configuration again and applies what can change while the process runs.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an invalid configuration. The previous one stays in force.
    fn reload(&self) -> BoxFuture<'_, base::Result<()>>;

    /// Whether the last reload has succeeded, and its time in Unix nanoseconds.
    fn last_reload(&self) -> (bool, i64);

    /// Ends the process as `SIGTERM` does.
    fn quit(&self);
}

/// The level of the process's own log.
pub trait LogLevel: Send + Sync {
    /// Returns `debug`, `info`, `warn` or `error`.
    fn get(&self) -> String;

    /// Changes the level.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an unknown level.
    fn set(&self, level: &str) -> base::Result<()>;
}

/// Version and origin of the program, for the `buildinfo` endpoints and the metric `loki_build_info`.
#[derive(Clone, Debug, Default)]
pub struct Build {
    /// Version of the program.
    pub version: String,
    /// Commit.
    pub revision: String,
    /// Branch.
    pub branch: String,
    /// Time of the build in RFC 3339.
    pub date: String,
    /// User who built it.
    pub user: String,
    /// Version of the compiler.
    pub compiler: String,
}

/// The log level of servers that write no log.
struct FixedLevel;

impl LogLevel for FixedLevel {
    fn get(&self) -> String {
        "info".to_owned()
    }

    fn set(&self, level: &str) -> base::Result<()> {
        Err(base::Error::invalid(format!("the log level is fixed, {level:?} was not set")))
    }
}

impl Default for Process {
    fn default() -> Self {
        Self {
            build: Build { version: env!("CARGO_PKG_VERSION").to_owned(), ..Build::default() },
            config_text: Box::new(|_| String::new()),
            flags: BTreeMap::new(),
            start_ns: Clock::System.now_ns(),
            log_level: Box::new(FixedLevel),
            services: Box::new(Vec::new),
        }
    }
}
