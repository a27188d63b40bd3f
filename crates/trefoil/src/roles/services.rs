//! Components that work beside the stores: rules, alerts, deletes, scrapes, and metrics from spans.

use super::cluster::ClusterNode;
use super::kafka::Consumers;
use super::lifecycle::{self, ReloadedParts};
use super::ruler::{self, RulerParts};
use super::stores::Stores;
use super::{alertmanager, deletes, older_blocks, remote_write, sampling};
use crate::args::RunOptions;
use anyhow::{Context as _, Result};
use api::admission::samples::StoredMetricMetadata;
use api::audit::AuditLog;
use api::context::{Process, RuleServices};
use api::detail::DetailRequests;
use api::token::SharedTokens;
use base::metrics::Registry;
use base::{Clock, Pool};
use bucket::{Bucket, Documents};
use cluster::handoff::Handoff;
use config::Config;
use model::{Tenant, TenantLimits};
use spanmetrics::SpanMetrics;
use std::sync::Arc;
use tokio::sync::watch;

/// Part of the bucket with the tokens that all nodes know.
const ACCESS_FOLDER: &str = "access";

/// Components that all services use.
pub struct Foundation {
    /// Configuration of the process.
    pub config: Arc<Config>,
    /// Metrics of the process.
    pub registry: Registry,
    /// Compute threads.
    pub pool: Pool,
    /// Storage of blocks and documents.
    pub bucket: Bucket,
    /// Limits of each tenant.
    pub limits: TenantLimits,
    /// Membership of a cluster.
    pub node: ClusterNode,
    /// Stores of this process.
    pub stores: Stores,
}

/// Running services.
pub struct Services {
    rules: RuleServices,
    span_metrics: Arc<SpanMetrics>,
    metric_metadata: Arc<StoredMetricMetadata>,
    reloaded: ReloadedParts,
    consumers: Consumers,
}

impl Services {
    /// Writes the metrics from spans regularly. Never returns.
    pub async fn run(&self) {
        self.span_metrics.run().await;
    }

    /// Ends all services. The stores must still accept their last samples.
    pub async fn shutdown(&self) {
        self.consumers.shutdown().await;
        self.span_metrics.flush().await;
        self.rules.ruler.shutdown();
        self.metric_metadata.save().await;
        self.reloaded.shutdown().await;
    }
}

/// Starts all services. Returns also the context for the server, and what keeps rows safe when nodes leave.
///
/// # Errors
/// Invalid settings of one of them.
pub async fn start(
    foundation: &Foundation,
    process: Process,
    options: RunOptions,
) -> Result<(api::Context, Services, Arc<Handoff>)> {
    let Foundation { config, registry, pool, bucket, limits, node, stores } = foundation;
    let (mut by_signal, handoff) = node.connect(stores, pool, registry);
    let older_blocks = older_blocks::start(config, bucket, stores, &mut by_signal, &node.name()).await?;
    let forwarder = remote_write::start(config, &mut by_signal.metrics, registry)?;
    let deletes = deletes::start(config, &mut by_signal, bucket, limits, pool, node.maintenance())?;
    let owners = node.alertmanager_owners();
    let alertmanager = alertmanager::start(config, &by_signal.logs, bucket, registry, &owners)?;
    let query_memory = api::context::query_memory(config);
    let (rule_files, watched_rule_files) = watch::channel(lifecycle::rule_files(config));
    let unwatched = |folder| bucket.with_prefix(folder).map(Documents::unwatched);
    let detail = Arc::new(DetailRequests::new(unwatched("detail")?, Clock::System));
    let mut rules = ruler::start(&RulerParts {
        config,
        stores,
        by_signal: &by_signal,
        ownership: node.rule_ownership(),
        bucket,
        limits,
        registry,
        pool,
        query_memory: &query_memory,
        alertmanager: &alertmanager,
        owners: &owners,
        detail: &detail,
        files: watched_rule_files,
    })?;
    rules.others = node.other_rulers(&rules.ruler);
    sampling::start(stores, &by_signal.traces, bucket, limits, node.maintenance())?;
    let append = by_signal.metrics.append.clone();
    let name = node.name_in_cluster();
    let shared_limits = node.limits(limits.clone());
    let span_metrics = node.join_service_graphs(SpanMetrics::new(
        append,
        shared_limits.clone(),
        Clock::System,
        registry.clone(),
        name,
    ));
    let mut context = api::Context::new(config.clone(), by_signal, pool.clone());
    context.limits = shared_limits;
    context.query_memory = query_memory;
    context.rules = Some(rules.clone());
    context.alertmanager = Some(alertmanager);
    context.deletes = Some(deletes);
    context.incidents.encoder = Some(super::open::ENCODER);
    context.detail = Some(detail);
    context.span_metrics = Some(span_metrics.clone());
    context.documents = Some(unwatched("web")?);
    super::kubernetes::provide_boards(&context, registry)?;
    // An operator who names the file gives it to each node, and takes tokens back by changing it.
    let shares_file = config.trefoil.token_file.is_empty();
    let disk = node.disk_in_cluster().filter(|_| shares_file);
    let documents = Documents::unwatched(bucket.with_prefix(ACCESS_FOLDER)?);
    context.shared_tokens = Some(SharedTokens::new(documents, disk));
    context.audit = audit_log(config, &context, node.name_in_cluster())?;
    context.registry = registry.clone();
    context.process = Arc::new(process);
    context.cluster = Arc::new(node.http_cluster(older_blocks));
    let (context, reloaded) =
        lifecycle::start(options, context, bucket, stores, rule_files, forwarder).await?;
    let context = if config.pattern_ingester.enabled { context.with_pattern_miners() } else { context };
    let metric_metadata = keep_metric_metadata(&context, bucket)?;
    let consumers = Consumers::start(&context, stores)?;
    Ok((context, Services { rules, span_metrics, metric_metadata, reloaded, consumers }, handoff))
}

/// The log of changes, if a tenant is to have it.
fn audit_log(
    config: &Config,
    context: &api::Context,
    node: Option<Arc<str>>,
) -> Result<Option<Arc<AuditLog>>> {
    let tenant = config.trefoil.audit_tenant.as_str();
    if tenant.is_empty() {
        return Ok(None);
    }
    let tenant = Tenant::new(tenant).context("invalid trefoil.audit_tenant")?;
    let append = context.stores.logs.append.clone();
    Ok(Some(Arc::new(AuditLog::new(append, tenant, Clock::System, node))))
}

/// Loads the metadata of metrics, and stores them from now on.
fn keep_metric_metadata(context: &api::Context, bucket: &Bucket) -> Result<Arc<StoredMetricMetadata>> {
    let documents = Documents::unwatched(bucket.with_prefix("metadata")?);
    let metadata = Arc::new(StoredMetricMetadata::new(context.admission.clone(), documents));
    tokio::spawn(metadata.clone().run());
    Ok(metadata)
}
