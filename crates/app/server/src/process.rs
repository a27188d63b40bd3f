//! Starts and stops all components of a server.

use crate::cluster::ClusterNode;
use crate::first_admin::FirstAdmin;
use crate::installation::Installation;
use crate::process_info::process_info;
use crate::prometheus_import::PrometheusImport;
use crate::runtime_limits::RuntimeLimits;
use crate::services::{self, Foundation, RunningServices};
use crate::stop_signal::StopSignals;
use crate::storage::{create_data_directory, open_bucket, unless_refused};
use crate::stored_retention::StoredRetention;
use crate::stores::{StartupProgress, Stores};
use anyhow::Result;
use api::context::{Build, Context, LogLevel};
use auth::Tenancy;
use base::metrics::Registry;
use base::{Clock, Pool};
use cluster::confirmed_time::Timekeeper;
use cluster::handoff::Handoff;
use config::{Config, DerivedLimit};
use model::BoxFuture;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use store::SharedResources;
use tenant_state::{Documents, StateKind};
use tokio::sync::watch;

/// Everything that a server gets from the command line.
pub struct ServerOptions {
    /// The configuration in force at the start.
    pub config: Config,
    /// The limits that override `config` while the server has several tenants.
    pub shared_limits: Vec<DerivedLimit>,
    /// The installation that `config` came from. A reload reads the configuration from it again.
    pub installation: Installation,
    /// Version and origin of the program.
    pub build: Build,
    /// Level of the process's own log.
    pub log_level: Box<dyn LogLevel>,
    /// The clock for all components. Their timers follow the runtime's clock.
    pub clock: Clock,
}

/// A server whose ports are bound. Its stores may still replay their write-ahead logs.
pub struct RunningServer {
    http: api::Server,
    first_admin: Option<FirstAdmin>,
    data: PathBuf,
    bucket: bucket::Bucket,
    node: ClusterNode,
    stores: Stores,
    services: RunningServices,
    handoff: Arc<Handoff>,
    flush_on_shutdown: bool,
}

/// Starts all components. Connections are accepted from [`RunningServer::run`] on.
///
/// # Errors
/// Invalid settings, a data directory or bucket that cannot keep data, and ports that are taken.
pub fn start(options: ServerOptions) -> BoxFuture<'static, Result<RunningServer>> {
    Box::pin(start_all(options))
}

async fn start_all(options: ServerOptions) -> Result<RunningServer> {
    let ServerOptions { mut config, shared_limits, mut installation, build, log_level, clock } = options;
    let start_ns = clock.now_ns();
    installation.check_retention_is_meant(&config)?;
    let data = create_data_directory(&config)?;
    installation.claim_new_directory(&config);
    let tenancy = Tenancy::open(&config);
    tenancy.check_settings(&config)?;
    let registry = Registry::default();
    let pool = Pool::new(config.trefoil.threads)?;
    base::task::count_panics_in(&registry);
    let timekeeper = Timekeeper::open(&data, &clock, &registry);
    let (bucket, bucket_move) = open_bucket(&config, &registry, &clock).await?;
    installation.confirm_retention(&mut config, &bucket).await?;
    let config = Arc::new(config);
    let limits = open_limits(&config, &shared_limits, &installation, &tenancy, &registry)?;
    let release = format!("{} (commit {:.12})", build.version, build.revision);
    let mut node =
        unless_refused(&bucket, Box::pin(ClusterNode::open(&config, &bucket, &registry, release))).await?;
    node.take_part_in(bucket_move);
    let retention = StoredRetention::start(&node, &limits, &bucket, installation.product(), &registry).await;
    let pins = Arc::new(pins::PinStore::new(Documents::open(&bucket, StateKind::Pins)));
    let shared = SharedResources::new(
        config.clone(),
        bucket.clone(),
        node.retention().limits(limits.enforced()),
        clock.clone(),
        registry.clone(),
        pool.clone(),
    )
    .with_selector_parser(query::parse_row_selector)
    .with_size_limits(node.retention().size_limits(limits.size_limits()))
    .with_pins(pins.clone())
    .with_division(node.division())
    .with_copies(node.has_copies());
    let stores = Stores::open(&shared).await?;
    // Record the run only now: the stores have locked the directory, so a second server started there by
    // mistake cannot overwrite the record.
    installation.log_and_record(&config, &limits.config());
    crate::storage::warn_of_volatile_directories(&config, &bucket, &registry);
    node.check_disk(&stores).await;
    let time = node.keep_time(timekeeper, &stores);
    start_cleanup(&config, &stores);
    let current = watch::Sender::new(config.clone());
    let process =
        process_info(current.subscribe(), installation.product(), build, log_level, stores.clone(), start_ns);
    let flush_on_shutdown = config.ingester.wal.flush_on_shutdown;
    let import = PrometheusImport::open(&installation, &config, &limits.enforced(), &clock).await;
    let foundation = Foundation {
        config,
        current,
        clock,
        registry,
        pool,
        bucket,
        limits,
        retention,
        tenancy,
        node,
        stores,
        time,
        import,
    };
    let (context, services, handoff) =
        services::start(&foundation, pins, process, installation.clone()).await?;
    let http = bind(&foundation, context.clone(), installation.clone()).await?;
    let first_admin = FirstAdmin::prepare(&context, installation.product()).await?;
    let Foundation { bucket, node, stores, .. } = foundation;
    Ok(RunningServer { http, first_admin, data, bucket, node, stores, services, handoff, flush_on_shutdown })
}

/// Reads the limits of the tenants, and follows the runtime file.
fn open_limits(
    config: &Config,
    shared_limits: &[config::DerivedLimit],
    installation: &Installation,
    tenancy: &Tenancy,
    registry: &Registry,
) -> Result<Arc<RuntimeLimits>> {
    let names_retention = config.compactor.retention_enabled || installation.load()?.names_retention;
    let limits = RuntimeLimits::with_tenancy(config, shared_limits, tenancy.clone(), names_retention)?;
    limits.follow_file(config.runtime_config.period.duration(), registry);
    Ok(limits)
}

/// Binds the ports, and starts the work that needs the whole `context`.
async fn bind(foundation: &Foundation, context: Context, installation: Installation) -> Result<api::Server> {
    let Foundation { current, bucket, limits, node, stores, import, .. } = foundation;
    if let Some(audit) = context.access().audit.clone() {
        limits.note_changes(audit);
    }
    let http = api::Server::bind(context.clone()).await?;
    api::reports::start(&context, http.local_url())?;
    node.serve_http(&http);
    crate::backups::start(&context, current.subscribe(), bucket, node, installation)?;
    if let Some(import) = import.clone() {
        import.start(context, stores.clone());
    }
    Ok(http)
}

/// Starts the tasks that free space in the caches and on the disk.
fn start_cleanup(config: &Config, stores: &Stores) {
    let cleaned = stores.clone();
    let interval = config.compactor.compaction_interval.duration();
    base::task::spawn_restarting("cache_cleanup", move || cleaned.clone().clean_caches(interval));
    let watched = stores.clone();
    base::task::spawn_restarting("disk_space", move || watched.clone().make_room());
}

impl RunningServer {
    /// The HTTP server with its bound ports.
    pub fn http(&self) -> &api::Server {
        &self.http
    }

    /// The means to create the first administrator, if the server needs one and the environment names none.
    pub fn first_admin(&self) -> Option<FirstAdmin> {
        self.first_admin.clone()
    }

    /// The data directory.
    pub fn data(&self) -> &Path {
        &self.data
    }

    /// The configuration with the retention in force, which may be the stored one.
    pub fn config_in_force(&self) -> Arc<Config> {
        self.services.config_in_force()
    }

    /// Follows the start of the stores.
    pub fn startup_progress(&self) -> StartupProgress {
        self.stores.startup_progress()
    }

    /// Serves until `signals` stop it, or until this process must leave its cluster. Then runs `after_requests` and stops all components.
    ///
    /// # Errors
    /// The reason why the process had to leave its cluster, or why its bucket was rejected.
    pub fn run(
        self,
        signals: StopSignals,
        after_requests: BoxFuture<'static, ()>,
    ) -> BoxFuture<'static, Result<()>> {
        let Self { http, bucket, node, stores, services, handoff, flush_on_shutdown, .. } = self;
        Box::pin(async move {
            let result = tokio::select! {
                result = run_until_stopped(http, signals, &node, &stores, &services, &handoff, flush_on_shutdown) => result,
                () = services.run(&stores) => Ok(()),
                // No flush can succeed, so the rows stay in the write-ahead log for the next start.
                error = bucket.refusal() => Err(error.into()),
            };
            tracing::info!("shutting down");
            after_requests.await;
            services.shutdown().await;
            stores.shutdown().await;
            node.stop().await;
            result
        })
    }
}

/// Serves until `signals` stop it, or until this process must leave its cluster. `flush_on_shutdown` is
/// passed to [`ClusterNode::leave`].
async fn run_until_stopped(
    server: api::Server,
    signals: StopSignals,
    node: &ClusterNode,
    stores: &Stores,
    services: &RunningServices,
    handoff: &Handoff,
    flush_on_shutdown: bool,
) -> Result<()> {
    let mut result = Ok(());
    let shutdown = server.shutdown_sender();
    let delay = server.shutdown_delay();
    let stop = async {
        tokio::select! {
            () = signals.stop => {
                shutdown.announce();
                // After a panic, the shutdown has little time, and the stores need all of it.
                if base::task::check().is_ok() {
                    tokio::time::sleep(delay).await;
                    services.prepare_leave().await;
                }
            }
            error = node.run(stores.startup_progress(), handoff) => result = Err(error.into()),
        }
        node.leave(handoff, flush_on_shutdown, signals.abort).await;
    };
    server.run(stop).await;
    result
}
