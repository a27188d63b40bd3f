//! Evaluation of recording and alerting rules in this process.

use crate::alert_distributor::AlertDistributor;
use crate::external_url::external_url;
use crate::integration_alerts;
use crate::kubernetes::ClusterObjects;
use crate::reload_result::ReloadResult;
use crate::remote_write;
use crate::stores::Stores;
use alert_analysis::Analyzer;
use anyhow::Result;
use api::context::{RuleServices, SignalStore};
use base::{ByteBudget, Clock, Pool};
use bucket::Bucket;
use config::Config;
use limits::TenantLimits;
use model::PerSignal;
use rules::Ruler;
use rules::engines::Engines;
use rules::evaluator::{AlertSink, Environment, Predecessor};
use rules::expand::External;
use rules::expression::Ambiguous;
use rules::group::{GroupDefaults, GroupSource};
use rules::ruler::Assignment;
use rules::shares::Shares;
use rules::source::{CHECK_INTERVAL, FileWatch, LoadedFiles, RuleFiles, Trigger};
use std::sync::Arc;
use store::Phase;
use tenant_state::{Documents, StateKind};
use tokio::sync::watch;

/// Parts of the process that rules use.
pub struct RulerParts<'a> {
    /// Configuration.
    pub config: &'a Arc<Config>,
    /// Stores of this process. Rules begin when they are ready.
    pub stores: &'a Stores,
    /// Stores that rules read and write.
    pub by_signal: &'a PerSignal<SignalStore>,
    /// Decides which rule groups this process evaluates.
    pub assignment: Arc<dyn Assignment>,
    /// Bucket with the rules of the API.
    pub bucket: &'a Bucket,
    pub limits: &'a TenantLimits,
    pub tenancy: &'a auth::Tenancy,
    pub clock: &'a Clock,
    /// Metrics of the process.
    pub registry: &'a base::metrics::Registry,
    /// Compute threads.
    pub pool: &'a Pool,
    /// See [`api::context::Core::pseudonym_key`].
    pub pseudonym_key: &'a label_access::PseudonymKey,
    /// Memory for all queries of the process.
    pub query_memory: &'a ByteBudget,
    /// Limits on the rule groups and alerts of tenants.
    pub quotas: &'a quota::Quotas,
    pub distributor: AlertDistributor,
    /// The Kubernetes cluster that provides PrometheusRule objects.
    pub objects: Option<&'a ClusterObjects>,
    /// Requests to agents for debug logs and unsampled spans. Firing alerts add such requests.
    pub detail: &'a Arc<fleet::detail::DetailRequests>,
    /// The pin service, through which firing alerts pin data.
    pub pins: &'a Arc<pins::PinService>,
    /// States of error groups, which the alerts about new errors need.
    pub marks: &'a error_groups::MarkStore,
    /// Holds recent diagnoses.
    pub error_cache: &'a Arc<error_groups::SummaryCache>,
    /// The built-in integrations, and those of the operator.
    pub integrations: &'a integrations::Catalog,
    /// Records what rules read, unless that is turned off.
    pub recorder: Option<&'a Arc<usage::Recorder>>,
    /// Sources whose stop freezes rules.
    pub stops: stopped_sources::Stops,
    /// The Prometheus whose alerts the rules continue.
    pub predecessor: Option<Arc<Predecessor>>,
    /// The server's own changes that can explain missing data.
    pub own_changes: &'a Arc<api::own_changes::OwnChanges>,
    /// Locations of rule files, which change when the configuration is reloaded.
    pub files: watch::Receiver<RuleFiles>,
}

/// Creates the ruler. It starts when the stores are ready, and watches for changed rules from then on.
///
/// # Errors
/// Invalid settings of remote write.
pub fn start(parts: &RulerParts<'_>) -> Result<RuleServices> {
    let config = parts.config.clone();
    let files = parts.files.clone();
    let sink = parts.distributor.clone();
    let notifier = parts.distributor.notifier.clone();
    let sink = crate::detail::DetailOfAlerts::new(parts.detail.clone(), parts.clock.clone(), sink);
    let ambiguous = Ambiguous::preferring(config.ruler.prefer_promql);
    let sink = pins::PinningSink::start(parts.pins.clone(), ambiguous, Arc::new(sink));
    let environment = environment(parts, Arc::new(sink))?;
    let defaults = GroupDefaults { interval_ns: config.ruler.evaluation_interval.ns(), ambiguous };
    let ruler = Ruler::new(environment, defaults);
    let ruler = Arc::new(ruler.with_assignment(parts.assignment.clone()));
    ruler.set_loaded(GroupSource::Files, false);
    ruler.set_loaded(GroupSource::Api, !config.ruler.enable_api);
    ruler.set_loaded(GroupSource::Integrations, !parts.integrations.enables_any_alerts());
    let registry = parts.registry.clone();
    let documents = Documents::open(parts.bucket, StateKind::RuleGroups);
    let allows_source_tenants = config.ruler.tenant_federation.enabled;
    let store = || Arc::new(rules::store::RuleStore::new(documents, ruler.clone(), allows_source_tenants));
    let services = RuleServices {
        ruler: ruler.clone(),
        store: config.ruler.enable_api.then(store),
        notifier,
        others: None,
    };
    let stores = parts.stores.clone();
    let store = services.store.clone();
    let objects = parts.objects.cloned();
    let catalog = parts.integrations.clone();
    let predecessor = parts.predecessor.clone();
    base::task::spawn("ruler_start", async move {
        if let Some(predecessor) = predecessor {
            predecessor.wait_for_alerts().await;
        }
        wait_until_ready(&stores).await;
        if let Some(objects) = objects {
            base::task::spawn("kubernetes_rules", objects.follow_rules(ruler.clone()));
        }
        if catalog.enables_any_alerts() {
            let ruler = ruler.clone();
            let store = store.clone();
            let stores = stores.clone();
            base::task::spawn_restarting("integration_alerts", move || {
                integration_alerts::follow(ruler.clone(), catalog.clone(), store.clone(), stores.clone())
            });
        }
        if let Some(store) = store {
            base::task::spawn_restarting("rule_store", move || follow_store(store.clone(), stores.clone()));
        }
        base::task::spawn_restarting("rule_files", move || {
            watch_files(files.clone(), ruler.clone(), registry.clone())
        });
    });
    Ok(services)
}

fn environment(parts: &RulerParts<'_>, sink: Arc<dyn AlertSink>) -> Result<Environment> {
    let ruler = &parts.config.ruler;
    let append = remote_write::for_rules(
        parts.config,
        parts.tenancy,
        parts.by_signal.metrics.append.clone(),
        parts.registry,
        parts.clock,
    )?;
    // Rules read through the same view as users, even if they have no owner.
    let view = |store: &SignalStore| {
        label_access::Policy::unrestricted().restrict(
            store.select.clone(),
            parts.pool.clone(),
            parts.pseudonym_key,
        )
    };
    let stores = parts.by_signal.as_ref().map(view);
    // Rules get their own pool, so that they do not queue behind other queries.
    let pool = parts.pool.sibling();
    let mut engines = Engines::new(stores, parts.limits.clone(), pool.clone(), parts.clock.clone())
        .with_pseudonym_key(parts.pseudonym_key.clone());
    if let Some(recorder) = parts.recorder.cloned() {
        engines = engines
            .with_recorder(Arc::new(move |store, policy| recorder.wrap(store, usage::Reader::Rule, policy)));
    }
    let analyzer = Arc::new(Analyzer::new(
        parts.marks.clone(),
        parts.integrations.clone(),
        parts.own_changes.lookup(),
        parts.error_cache.clone(),
    ));
    Ok(Environment {
        engines: engines
            .with_computed_metrics(analyzer.clone())
            .with_memory(parts.query_memory.clone())
            .with_lookback(parts.config.querier.lookback_delta.ns()),
        append,
        logs: Some(parts.by_signal.logs.append.clone()),
        sink,
        external: Arc::new(External {
            labels: parts.distributor.external_labels(),
            url: external_url(parts.config),
        }),
        pool,
        clock: parts.clock.clone(),
        shares: Shares::new(ruler.max_concurrent_evals),
        quotas: parts.quotas.clone(),
        resend_ns: ruler.resend_delay.ns(),
        outage_tolerance_ns: ruler.for_outage_tolerance.ns(),
        registry: parts.registry.clone(),
        evidence: ruler.alert_evidence,
        analysis: Some(analyzer),
        stops: parts.stops.clone(),
        predecessor: parts.predecessor.clone(),
    })
}

async fn wait_until_ready(stores: &Stores) {
    let mut progress = stores.startup_progress();
    while progress.phase() != Phase::Ready && progress.changed().await {}
}

/// Reads the rules in the bucket whenever other servers change them.
async fn follow_store(store: Arc<rules::store::RuleStore>, stores: Stores) {
    // `trefoil restore` writes rules after their rows, which must be visible before the first evaluation.
    store.follow(&|| Box::pin(stores.read_new_blocks())).await;
}

/// Gives the rules in files to the ruler whenever they change.
async fn watch_files(
    mut places: watch::Receiver<RuleFiles>,
    ruler: Arc<Ruler>,
    registry: base::metrics::Registry,
) {
    let result = ReloadResult::new(&registry);
    let mut file_watch = FileWatch::default();
    let mut trigger = Trigger::Reload;
    let mut has_errors = false;
    loop {
        let files = places.borrow_and_update().clone();
        let ruler = ruler.clone();
        let errors;
        (file_watch, errors) = base::task::run_blocking(move || {
            let errors = file_watch.check(&files, trigger).map(|loaded| apply_files(&ruler, loaded));
            (file_watch, errors)
        })
        .await;
        has_errors = errors.map_or(has_errors, |count| count > 0);
        result.report_rule_files(has_errors);
        trigger = match tokio::time::timeout(CHECK_INTERVAL, places.changed()).await {
            Ok(Ok(())) => Trigger::Reload,
            // At shutdown there are no more changes.
            Ok(Err(_)) => return,
            Err(_) => Trigger::Timer,
        };
    }
}

/// Replaces the rule groups that come from files, and returns the number of errors.
fn apply_files(ruler: &Ruler, LoadedFiles { groups, errors, unknown }: LoadedFiles) -> usize {
    for error in &errors {
        tracing::error!(
            error,
            "cannot load a rule file; its rules run only if it has been valid since the start"
        );
    }
    if !groups.is_empty() {
        tracing::info!(groups = groups.len(), "loaded the rule files");
    }
    // Set the groups before the unknown files. Otherwise a group of a repaired file would count as removed
    // for a moment.
    ruler.set_groups(|key| key.source() == GroupSource::Files, groups);
    ruler.set_unknown_files(unknown);
    ruler.set_loaded(GroupSource::Files, true);
    errors.len()
}
