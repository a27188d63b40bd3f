//! Scrapes of targets, whose samples go to the store of metrics.

use crate::cluster::ClusterNode;
use crate::sources::Sources;
use crate::stores::Stores;
use anyhow::Result;
use api::context::Core;
use base::{Error, ErrorKind, Pool};
use config::Config;
use ingest_rules::{AdmittedAppend, AdmittedBatch, Arrival, Intake, ScrapedSamples, TenantRules};
use limits::TenantLimits;
use model::select::BoxFuture;
use model::{Batch, Signal, Tenant};
use parking_lot::Mutex;
use push_admission::AdmissionState;
use push_admission::samples::CachedMetadata;
use scrape::{Environment, MetricDescription, Receiver, Scraper};
use std::sync::Arc;
use std::time::Duration;
use stopped_sources::{Report, Source, Targets};
use store::Phase;

/// Stores scraped samples. Each target has its own instance.
struct StoreReceiver {
    append: Arc<AdmittedAppend>,
    admission: Arc<AdmissionState>,
    rules: Arc<TenantRules>,
    limits: TenantLimits,
    pool: Pool,
    target: Mutex<TargetRules>,
    sources: Arc<Sources>,
    /// The targets of the last scrape, and the time within which the next scrape is due. The targets' scrape
    /// records end when this value is dropped.
    next: Mutex<(Arc<Targets>, Option<Duration>)>,
}

/// The ingest rules of a target. Rules run after the scraper has tracked staleness, so the scraper cannot end
/// the series that a change of the rules replaces.
#[derive(Default)]
struct TargetRules {
    /// Rules of the newest scrape; `None` before the first one, and while the rules are unknown.
    current: Option<Intake>,
    /// The rules of the previous scrape if they differ from `current`, with stale markers for the series of
    /// that scrape.
    replaced: Option<(Intake, Batch)>,
}

impl StoreReceiver {
    /// Applies the ingest rules to `batch` and stores it. If the rules have just changed, it also writes
    /// stale markers for the series that only the old rules produced.
    async fn store(&self, batch: Batch) -> base::Result<()> {
        let limits = (self.limits)(batch.tenant());
        let (current, replaced) = {
            let mut target = self.target.lock();
            (target.current.clone(), target.replaced.take())
        };
        let intake = match current {
            Some(intake) => intake,
            None => Intake::open(&self.rules, batch.tenant(), batch.signal(), &limits).await?,
        };
        let is_short = intake.rules().is_none() && replaced.is_none();
        let admit = move || -> base::Result<AdmittedBatch> {
            let admitted = intake.admit(&ScrapedSamples(batch), Arrival::default(), &limits)?;
            // A failed scrape is not repeated, so its effects count at once.
            intake.count(&admitted.outcome().effects);
            // If the old rules fail, they stored no series that would need stale markers.
            let markers = replaced.and_then(|(old, markers)| {
                old.admit(&ScrapedSamples(markers), Arrival::default(), &limits).ok()
            });
            Ok(match markers {
                Some(markers) => admitted.ending_other_series(&markers),
                None => admitted,
            })
        };
        let admitted = self.pool.run_unless_short(is_short, admit).await??;
        let ack = self.append.append(&admitted).await?;
        if let Some(why) = ack.series_text(admitted.batch()) {
            return Err(Error::limit(format!("{} new series were rejected: {why}", ack.rejected.len())));
        }
        let rejected = &admitted.outcome().rejected;
        if rejected.rows > 0 { Err(Error::limit(rejected.reason.clone())) } else { Ok(()) }
    }
}

impl Receiver for StoreReceiver {
    fn for_target(&self) -> Option<Arc<dyn Receiver>> {
        Some(Arc::new(Self {
            append: self.append.clone(),
            admission: self.admission.clone(),
            rules: self.rules.clone(),
            limits: self.limits.clone(),
            pool: self.pool.clone(),
            target: Mutex::default(),
            sources: self.sources.clone(),
            next: Mutex::default(),
        }))
    }

    fn begin_scrape<'a>(&'a self, markers: &'a (dyn Fn() -> Batch + Sync)) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            let tenant = Tenant::single();
            let limits = (self.limits)(&tenant);
            // After an error, `append` tries again and reports it.
            let current = Intake::open(&self.rules, &tenant, Signal::Sample, &limits).await.ok();
            let mut target = self.target.lock();
            let is_replaced = |old: &Intake| current.as_ref().is_some_and(|new| !new.has_rules_of(old));
            let replaced = target.current.take().filter(is_replaced).map(|old| (old, markers()));
            *target = TargetRules { current, replaced };
            target.replaced.is_some()
        })
    }

    fn append(&self, batch: Batch) -> BoxFuture<'_, base::Result<()>> {
        Box::pin(async move {
            let Some(within) = self.next.lock().1.take() else { return self.store(batch).await };
            let targets = Arc::new(Targets::of(&batch));
            self.sources.note_scrape(&targets, within, false);
            self.next.lock().0 = targets.clone();
            let result = self.store(batch).await;
            // A rejection by a tenant limit is intended, so the scrape still counts as stored.
            let is_rejection = |error: &Error| {
                matches!(error.kind(), ErrorKind::Invalid | ErrorKind::Limit | ErrorKind::Rate)
            };
            self.sources.note_scrape(&targets, within, result.as_ref().err().is_none_or(is_rejection));
            result
        })
    }

    fn expect_next(&self, within: Duration) {
        self.next.lock().1 = Some(within);
    }

    fn describe(&self, metrics: Vec<MetricDescription>) {
        let metadata = metrics
            .into_iter()
            .map(|MetricDescription { name, kind, help, unit }| (name, CachedMetadata { kind, help, unit }));
        self.admission.metric_metadata.put(&Tenant::single(), metadata.collect());
    }
}

/// A scraper that follows the jobs of the configuration.
pub struct ScrapeJobs {
    pub scraper: Arc<Scraper>,
    /// The newest configuration, until the stores are ready for its samples.
    waiting: Mutex<Option<Arc<Config>>>,
}

impl ScrapeJobs {
    /// Replaces the jobs with the ones in `config`, which [`Scraper::check`] has accepted.
    pub fn set(&self, config: Arc<Config>) {
        match &mut *self.waiting.lock() {
            Some(waiting) => *waiting = config,
            None => self.apply(&config),
        }
    }

    fn apply(&self, config: &Config) {
        if let Err(error) = self.scraper.apply(&config.global, &config.scrape_configs) {
            tracing::error!(%error, "cannot scrape");
        }
    }
}

/// Creates a scraper for `core`. It begins with the configured jobs when the stores are ready.
///
/// # Errors
/// Jobs that are not valid.
pub fn start(
    core: &Core,
    stores: &Stores,
    rules: Arc<TenantRules>,
    node: &ClusterNode,
) -> Result<Arc<ScrapeJobs>> {
    let config = &core.config;
    Scraper::check(&config.global, &config.scrape_configs)?;
    let receiver = StoreReceiver {
        append: Arc::new(AdmittedAppend::new(core.stores.metrics.append.clone())),
        admission: core.admission.clone(),
        rules,
        limits: core.limits.clone(),
        pool: core.pool.clone(),
        target: Mutex::default(),
        sources: node.sources().clone(),
        next: Mutex::default(),
    };
    let scraper = Arc::new(node.share_targets(Scraper::new(Environment {
        receiver: Arc::new(receiver),
        tenant: Tenant::single(),
        pool: core.pool.clone(),
        clock: core.clock.clone(),
        registry: core.registry.clone(),
        seed: seed(config, node.shares_targets()),
    })));
    let reporting = scraper.clone();
    node.sources().add(move || {
        let has_jobs = !reporting.job_names().is_empty();
        Vec::from_iter(has_jobs.then(|| Report { source: Source::any_scraper(), failure: None }))
    });
    let jobs = Arc::new(ScrapeJobs { scraper, waiting: Mutex::new(Some(config.clone())) });
    let stores = stores.clone();
    let started = jobs.clone();
    base::task::spawn("scrape_start", async move {
        let mut progress = stores.startup_progress();
        while progress.phase() != Phase::Ready {
            if !progress.changed().await {
                return;
            }
        }
        let mut waiting = started.waiting.lock();
        waiting.take().inspect(|config| started.apply(config));
    });
    Ok(jobs)
}

/// Returns a seed that differs between the servers of an HA pair, so that they scrape at different times. All
/// nodes of a cluster use the same seed, so that a target keeps its schedule when it moves to another node.
fn seed(config: &Config, shares_targets: bool) -> u64 {
    if shares_targets {
        return 0;
    }
    let host = base::platform::host_name();
    let text = format!("{host}{:?}", config.global.external_labels);
    model::stream::fingerprint(text.as_bytes())
}
