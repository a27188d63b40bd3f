//! Components that work beside the stores: rules, alerts, deletes, scrapes, and metrics from spans.

use crate::alert_distributor::AlertDistributor;
use crate::cluster::{ClusterNode, HttpCluster, OwnHealth, Rulers};
use crate::health_alerts::{self, OperatorAlerts};
use crate::installation::Installation;
use crate::kafka::Consumers;
use crate::kubernetes::ClusterObjects;
use crate::lifecycle::{self, ReloadedParts, Reloader};
use crate::process_history::ProcessHistory;
use crate::retention_report::RetentionReporter;
use crate::ruler::{self, RulerParts};
use crate::runtime_limits::RuntimeLimits;
use crate::stores::Stores;
use crate::{
    alertmanager, deletes, ha_tracker, incident_viewer, push_groups, remote_write, sampling, scraper, slos,
};
use ::alertmanager::AlertmanagerService;
use anyhow::{Context as _, Result};
use api::context::{
    Access, Context, ContextParts, Core, Incidents, Process, RuleServices, Services, SignalStore,
};
use api::own_changes::OwnChanges;
use auth::Tenancy;
use auth::audit::AuditLog;
use auth::token::SharedTokens;
use backup::older_blocks;
use base::metrics::Registry;
use base::{Clock, Pool};
use bucket::Bucket;
use cluster::handoff::Handoff;
use config::Config;
use dashboards::DashboardStore;
use deletion::deletes::DeleteRequests;
use error_groups::MarkStore;
use fleet::detail::DetailRequests;
use label_access::PseudonymKey;
use model::{PerSignal, Tenant};
use push_admission::samples::StoredMetricMetadata;
use quota::Quotas;
use rules::source::RuleFiles;
use spanmetrics::SpanMetrics;
use std::sync::Arc;
use tenant_state::{Documents, Holders, StateKind};
use tokio::sync::watch;
use usage::UsageService;
use wire::series::MetricType;

/// Components that all services use.
pub struct Foundation {
    /// The configuration with which the server started.
    pub config: Arc<Config>,
    /// Configuration in force, which a reload replaces.
    pub current: watch::Sender<Arc<Config>>,
    /// The clock of all components.
    pub clock: Clock,
    /// Metrics of the process.
    pub registry: Registry,
    /// Compute threads.
    pub pool: Pool,
    /// Storage of blocks and documents.
    pub bucket: Bucket,
    /// Limits of each tenant.
    pub limits: Arc<RuntimeLimits>,
    /// The retention that the installation stores.
    pub retention: Arc<crate::stored_retention::StoredRetention>,
    /// Whether the server has several tenants.
    pub tenancy: Tenancy,
    /// Membership of a cluster.
    pub node: ClusterNode,
    /// Stores of this process.
    pub stores: Stores,
    /// The confirmed time of all nodes.
    pub time: crate::cluster::ClusterTime,
    /// The import of the Prometheus that the server has replaced.
    pub import: Option<Arc<crate::prometheus_import::PrometheusImport>>,
}

impl Foundation {
    fn quotas(&self) -> Quotas {
        let Self { config, limits, clock, registry, .. } = self;
        Quotas::new(limits.by_tenant(), config.memory_plan().object_bytes, clock.clone(), registry.clone())
    }

    fn retention_reporter(&self, pins: Arc<pins::PinStore>) -> Arc<RetentionReporter> {
        let Self { current, limits, node, bucket, .. } = self;
        let agreed = node.retention().clone();
        let stored = self.retention.clone();
        let stores = self.stores.shared();
        Arc::new(RetentionReporter::new(
            current.subscribe(),
            limits.clone(),
            agreed,
            stored,
            stores,
            bucket.clone(),
            pins,
        ))
    }

    fn follow_access_labels(&self, access: &Access, rules: &RuleServices, span_metrics: &Arc<SpanMetrics>) {
        let config = self.current.subscribe();
        crate::access_labels::protect(config.clone(), access.clone(), rules, &self.stores.shared().metrics);
        crate::access_labels::start(config, access.clone(), rules.ruler.clone(), span_metrics.clone());
    }
}

/// Longest time for which a node waits for its span metrics to be stored before it leaves.
const LAST_COUNTS_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(5);

/// Running services.
pub struct RunningServices {
    rules: RuleServices,
    alertmanager: Arc<AlertmanagerService>,
    span_metrics: Arc<SpanMetrics>,
    metadata: Arc<StoredMetricMetadata>,
    usage: Arc<UsageService>,
    reloaded: ReloadedParts,
    consumers: Consumers,
    /// The holders of state. The delete requests have only a weak reference to them, because some holders own the stores.
    #[expect(dead_code, reason = "it keeps them alive")]
    holders: Arc<Holders>,
}

impl RunningServices {
    /// Writes the metrics from spans regularly, once `stores` are ready. Never returns.
    pub async fn run(&self, stores: &Stores) {
        let mut progress = stores.startup_progress();
        while progress.phase() != store::Phase::Ready && progress.changed().await {}
        self.span_metrics.run().await;
    }

    /// Stores the span metrics counted so far. This must happen before leaving, because a leaving node
    /// accepts no samples and all nodes may leave together.
    pub async fn prepare_leave(&self) {
        // If the time runs out, the shutdown tries again and reports a loss.
        let _ = tokio::time::timeout(LAST_COUNTS_TIMEOUT, self.span_metrics.finish()).await;
    }

    /// The configuration with the retention in force, which may be the stored one.
    pub fn config_in_force(&self) -> Arc<Config> {
        self.reloaded.limits.config()
    }

    /// Ends all services. The stores must still accept their last samples.
    pub async fn shutdown(&self) {
        self.consumers.shutdown().await;
        self.span_metrics.shutdown().await;
        self.rules.ruler.shutdown();
        self.alertmanager.store_alerts().await;
        self.metadata.save().await;
        self.usage.shutdown().await;
        self.reloaded.shutdown().await;
    }
}

/// Starts all services. Returns the context for the HTTP server, the running services, and the handoff, which
/// keeps rows safe when nodes leave.
///
/// # Errors
/// The settings of a service are invalid.
pub async fn start(
    foundation: &Foundation,
    pins: Arc<pins::PinStore>,
    process: Process,
    installation: Installation,
) -> Result<(Context, RunningServices, Arc<Handoff>)> {
    let Foundation { config, clock, registry, pool, bucket, limits, tenancy, node, stores, .. } = foundation;
    let (mut by_signal, handoff) = node.connect(stores, pool, registry);
    copy_older_blocks(foundation, &mut by_signal).await?;
    if node.shares_targets() {
        node.sources().connect(&mut by_signal);
    }
    let forwarder = remote_write::start(config, tenancy, &mut by_signal.metrics, registry, clock)?;
    let quotas = foundation.quotas();
    let deletes = deletes::start(config, stores, &mut by_signal, bucket, &quotas, pool, node.division())?;
    sampling::start(config, stores, &by_signal, bucket, &limits.enforced(), pins.clone(), node)?;
    let retention = foundation.retention_reporter(pins.clone());
    let core = start_core(foundation, by_signal, quotas).await?;
    let shared = SharedWithRuler::start(foundation, &core, pins, &deletes)?;
    let (rule_files, watched_rule_files) = watch::channel(lifecycle::rule_files(config));
    let objects = ClusterObjects::new(config, registry)?;
    let span_metrics = span_metrics(node, &core);
    let Alerting { alertmanager, routes, rules, distributor } =
        start_alerting(foundation, &core, &shared, &span_metrics, objects.as_ref(), watched_rule_files)?;
    let SharedWithRuler { detail, pins, marks, usage, own_changes, ingest_rules, tenant_rules, .. } = shared;
    let alert_labels = distributor.external_labels();
    let cluster = watch_health(foundation, &core, distributor);
    let access = open_access(foundation, &core)?;
    crate::daily_export::start(&core, limits, bucket, stores, node, cluster.clone())?;
    let metadata = keep_metric_metadata(&core, bucket, &stores.shared().metrics)?;
    foundation.follow_access_labels(&access, &rules, &span_metrics);
    let scrape_jobs = scraper::start(&core, stores, tenant_rules.clone(), node)?;
    remote_write::send_metadata(&forwarder, core.admission.clone(), tenancy.clone());
    let config = foundation.current.clone();
    let limits = limits.clone();
    let reloaded = ReloadedParts { config, limits, scrape_jobs, forwarder, rule_files, routes, alert_labels };
    let services = Services {
        dashboards: Some(open_dashboards(foundation, &core, objects.as_ref())?),
        integrations: shared.integrations,
        marks: Some(marks),
        error_cache: Some(shared.error_cache),
        prometheus_import: foundation.import.as_ref().map(|import| import.status()),
        metric_metadata: Some(metadata.clone()),
        usage: Some(usage.clone()),
        rules: Some(rules.clone()),
        alertmanager: Some(alertmanager.clone()),
        scraper: Some(reloaded.scrape_jobs.scraper.clone()),
        pushgateway: push_groups::start(foundation, &core, &deletes, tenant_rules.clone(), cluster.clone()),
        rejected_objects: objects.map(|objects| objects.rejected).unwrap_or_default(),
        ingest_rule_store: Some(ingest_rules),
        own_changes: Some(own_changes),
        tenant_rules: Some(tenant_rules),
        span_metrics: Some(span_metrics.clone()),
        deletes: Some(deletes.clone()),
        detail: Some(detail),
        pins: Some(pins),
        retention: Some(retention),
        lifecycle: Some(Reloader::start(installation, &core, bucket, reloaded.clone(), &access)),
        incidents: Incidents { encoder: Some(incident_viewer::ENCODER), opened: None },
    };
    let context = Context::new(ContextParts { core, access, services, cluster, process: Arc::new(process) });
    let consumers = Consumers::start(&context, stores, node.sources())?;
    keep_documents(bucket);
    let holders = crate::holders::start(&context, bucket, &deletes).await?;
    let running =
        RunningServices { rules, alertmanager, span_metrics, metadata, usage, reloaded, consumers, holders };
    Ok((context, running, handoff))
}

/// Starts the disk warnings, health alerts and process history, and returns the API's view of the cluster,
/// whose status includes them.
fn watch_health(
    Foundation { current, tenancy, node, stores, time, .. }: &Foundation,
    core: &Core,
    distributor: AlertDistributor,
) -> Arc<HttpCluster> {
    let alerts = OperatorAlerts::new(core, tenancy, distributor);
    let reports = OwnHealth {
        disks: crate::disk_warnings::start(core, node, stores, alerts.clone()),
        history: ProcessHistory::start(core),
        config: current.subscribe(),
    };
    let cluster = Arc::new(HttpCluster::new(node, stores.clone(), time.clone(), reports));
    health_alerts::start(core, alerts, cluster.clone());
    cluster
}

/// Adds the server's earlier directory to the object store, unless a move does. Until that ends, reads
/// through `by_signal` report the missing data. They also report the time that a restore has lost.
async fn copy_older_blocks(foundation: &Foundation, by_signal: &mut PerSignal<SignalStore>) -> Result<()> {
    let Foundation { config, bucket, node, stores, .. } = foundation;
    // The retention of one directory must not delete the data of an existing installation.
    if bucket.local_directory().is_none()
        && node.has_adopted_data()
        && let Some(directory) = bucket::current_directory(config)
        && let Err(error) = foundation.retention.take_over_from(&directory).await
    {
        tracing::warn!(%error, "cannot take over the stored retention; run `trefoil retention set` again");
    }
    backup::restore_gap::warn_in(bucket, by_signal.values_mut().map(|store| &mut store.select));
    let own_stores = stores.by_signal().map(|store| store.operate).into_values().into();
    let views = by_signal.values_mut().into_iter().map(|store| &mut store.select).collect();
    older_blocks::start(config, bucket, own_stores, views, &node.name()).await
}

async fn start_core(
    foundation: &Foundation,
    mut stores: PerSignal<SignalStore>,
    quotas: Quotas,
) -> Result<Core> {
    let Foundation { config, clock, registry, pool, bucket, limits, node, .. } = foundation;
    let limits = &limits.by_tenant();
    let query_memory = api::context::query_memory(config);
    let delta_sums = stores.metrics.delta_sums(limits, &query_memory, pool);
    if let Some(import) = &foundation.import {
        import.warn_in(&mut stores.metrics.select);
    }
    let admission = ha_tracker::start(config, bucket, node).await?;
    node.share_rates(&admission, clock);
    Ok(Core {
        config: config.clone(),
        stores,
        delta_sums: node.share_delta_sums(delta_sums, pool),
        limits: node.limits(limits.clone()),
        clock: clock.clone(),
        registry: registry.clone(),
        pool: pool.clone(),
        query_memory,
        quotas,
        pseudonym_key: pseudonym_key(config)?,
        admission,
    })
}

/// Services that both the ruler and the handlers use.
struct SharedWithRuler {
    detail: Arc<DetailRequests>,
    pins: Arc<pins::PinService>,
    marks: MarkStore,
    error_cache: Arc<error_groups::SummaryCache>,
    integrations: integrations::Catalog,
    usage: Arc<UsageService>,
    own_changes: Arc<OwnChanges>,
    ingest_rules: Arc<ingest_rules::stored::IngestRuleStore>,
    tenant_rules: Arc<ingest_rules::TenantRules>,
}

impl SharedWithRuler {
    fn start(
        foundation: &Foundation,
        core: &Core,
        pins: Arc<pins::PinStore>,
        deletes: &Arc<DeleteRequests>,
    ) -> Result<Self> {
        let Foundation { bucket, node, stores, .. } = foundation;
        let detail = Arc::new(DetailRequests::new(
            Documents::open(bucket, StateKind::DetailRequests),
            core.clock.clone(),
            core.quotas.clone(),
        ));
        let marks = MarkStore::new(
            Documents::open(bucket, StateKind::Marks),
            core.quotas.clone(),
            core.clock.clone(),
        );
        let followed = marks.clone();
        base::task::spawn_restarting("marks", move || followed.clone().follow());
        let followed = detail.clone();
        base::task::spawn_restarting("detail_requests", move || followed.clone().follow());
        let (ingest_rules, tenant_rules) = crate::stored_ingest_rules::start(core, bucket, node)?;
        let own_changes = OwnChanges::new(
            core.quotas.clone(),
            core.clock.clone(),
            ingest_rules.clone(),
            node.sources().stops(),
        );
        // Agents move to other nodes of a cluster during a restart, and would then be listed as silent here.
        if !foundation.config.is_cluster_node() {
            crate::agent_list::keep(
                foundation.config.common.path_prefix.as_ref(),
                own_changes.agents.clone(),
                core.clock.clone(),
            );
        }
        Ok(Self {
            own_changes,
            ingest_rules,
            tenant_rules,
            detail,
            pins: crate::pinning::start(core, pins, node.division()),
            marks,
            error_cache: crate::error_cache::start(core, stores, deletes),
            integrations: crate::integration_alerts::open_catalog(&foundation.config)?,
            usage: crate::usage_records::start(core, stores, bucket, deletes, node.division())?,
        })
    }
}

/// Gives hidden labels the same pseudonyms on all nodes and after restarts.
fn pseudonym_key(config: &Config) -> Result<PseudonymKey> {
    if config.trefoil.hidden_fields.is_empty() {
        return Ok(PseudonymKey::default());
    }
    let secrets = sessions::server_secrets(config)?;
    Ok(secrets.first().map(|secret| PseudonymKey::from_secret(secret.as_bytes())).unwrap_or_default())
}

/// Keeps the documents of all services in the local copy, if there is one.
fn keep_documents(bucket: &Bucket) {
    if bucket.local_copy().is_some() {
        let bucket = bucket.clone();
        base::task::spawn_restarting("document_copy", move || tenant_state::keep_documents(&bucket));
    }
}

struct Alerting {
    alertmanager: Arc<AlertmanagerService>,
    routes: Arc<alertmanager::FallbackFile>,
    rules: RuleServices,
    distributor: AlertDistributor,
}

/// Starts the Alertmanager, and the ruler that sends to it.
fn start_alerting(
    foundation: &Foundation,
    core: &Core,
    SharedWithRuler { detail, pins, marks, usage, own_changes, integrations, error_cache, .. }: &SharedWithRuler,
    span_metrics: &Arc<SpanMetrics>,
    objects: Option<&ClusterObjects>,
    files: watch::Receiver<RuleFiles>,
) -> Result<Alerting> {
    let Foundation { config, clock, registry, pool, bucket, limits, node, stores, .. } = foundation;
    if let Some(reason) = node.alerting().problem().or(node.alerting().note()) {
        tracing::warn!("{reason}");
    }
    let rulers = Rulers::new(node, config.clone());
    let (alertmanager, routes) = alertmanager::start(
        config,
        &core.stores.logs,
        bucket,
        registry,
        &core.quotas,
        rulers.clone(),
        objects,
    )?;
    let notifier = rules::notifier::Notifier::start(config, registry).context("cannot send alerts")?;
    let distributor = AlertDistributor::new(config, alertmanager.clone(), rulers.clone(), notifier)?;
    let mut rules = ruler::start(&RulerParts {
        config,
        stores,
        by_signal: &core.stores,
        assignment: rulers.clone(),
        tenancy: &foundation.tenancy,
        bucket,
        limits: &limits.by_tenant(),
        clock,
        registry,
        pool,
        pseudonym_key: &core.pseudonym_key,
        query_memory: &core.query_memory,
        quotas: &core.quotas,
        distributor: distributor.clone(),
        objects,
        detail,
        pins,
        marks,
        error_cache,
        integrations,
        recorder: usage.recorder(),
        stops: node.sources().stops(),
        predecessor: foundation.import.as_ref().and_then(|import| import.predecessor()),
        own_changes,
        files,
    })?;
    rules.others = node.other_rulers(&rules.ruler);
    rulers.serve(&rules.ruler, &alertmanager);
    alertmanager::follow_tenants(config, rulers, stores, rules.ruler.clone());
    crate::span_metrics_alert::start(core, span_metrics.clone(), distributor.clone());
    slos::start(rules.ruler.clone(), node.slo_peers(&rules.ruler), span_metrics.clone());
    Ok(Alerting { alertmanager, routes, rules, distributor })
}

fn span_metrics(node: &ClusterNode, core: &Core) -> Arc<SpanMetrics> {
    let append = core.stores.metrics.append.clone();
    let limits = core.limits.clone();
    let name = node.name_in_cluster();
    let metrics = SpanMetrics::new(append, limits, core.clock.clone(), core.registry.clone(), name);
    let metrics =
        node.join_service_graphs(metrics.with_data_directory(core.config.common.path_prefix.as_ref()));
    node.sources().add_span_metrics(&metrics);
    metrics
}

fn open_dashboards(
    foundation: &Foundation,
    core: &Core,
    objects: Option<&ClusterObjects>,
) -> Result<DashboardStore> {
    let settings = &foundation.config.trefoil;
    let store = DashboardStore::new(
        Documents::open(&foundation.bucket, StateKind::Dashboards),
        &settings.dashboards_directory,
        core.quotas.clone(),
    );
    if let Some(objects) = objects {
        objects.provision_dashboards(store.provisioned().clone());
    }
    Ok(store)
}

/// Reads the tokens, and opens the audit log if `trefoil.audit_tenant` is set.
fn open_access(foundation: &Foundation, core: &Core) -> Result<Access> {
    let Foundation { config, bucket, tenancy, node, .. } = foundation;
    // An explicitly configured token file is not shared: the operator gives it to each node, and revokes tokens by editing it.
    let shares_file = config.trefoil.token_file.is_empty();
    let disk = node.disk_in_cluster().filter(|_| shares_file);
    let shared_tokens = SharedTokens::new(Documents::open(bucket, StateKind::Tokens), disk);
    let audit = match config.trefoil.audit_tenant.as_str() {
        "" => None,
        tenant => {
            let tenant = Tenant::new(tenant).context("invalid trefoil.audit_tenant")?;
            let append = core.stores.logs.append.clone();
            Some(Arc::new(AuditLog::new(append, tenant, core.clock.clone(), node.name_in_cluster())))
        }
    };
    let access = Access::open(
        config,
        Some(shared_tokens),
        tenancy.clone(),
        audit,
        core.clock.clone(),
        core.quotas.clone(),
        core.registry.warnings().clone(),
    )?;
    Ok(access.with_sign_in(
        config,
        Documents::open(bucket, StateKind::Sessions),
        core.clock.clone(),
        core.registry.clone(),
    )?)
}

/// Loads the metadata of metrics, stores them from now on, and gives their types to label aggregation and downsampling.
fn keep_metric_metadata(
    core: &Core,
    bucket: &Bucket,
    metrics: &store::Store,
) -> Result<Arc<StoredMetricMetadata>> {
    let metadata = Arc::new(StoredMetricMetadata::new(
        core.admission.clone(),
        Documents::open(bucket, StateKind::MetricMetadata),
    ));
    let saved = metadata.clone();
    base::task::spawn_restarting("metric_metadata", move || saved.clone().run());
    let read = metadata.clone();
    metrics.set_metric_types(Arc::new(move |tenant| {
        let read = read.clone();
        Box::pin(
            async move { Ok(read.types(&tenant).await?.into_iter().filter_map(counter_or_gauge).collect()) },
        )
    }));
    Ok(metadata)
}

fn counter_or_gauge((name, kind): (String, MetricType)) -> Option<(String, store::MetricType)> {
    match kind {
        MetricType::Counter => Some((name, store::MetricType::Counter)),
        MetricType::Gauge | MetricType::Info | MetricType::StateSet => Some((name, store::MetricType::Gauge)),
        MetricType::GaugeHistogram => Some((format!("{name}_bucket"), store::MetricType::Gauge)),
        _ => None,
    }
}
