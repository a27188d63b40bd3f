//! Holds the span metrics of all tenants and writes them to the store.

mod recovery;

use crate::journal::Journal;
use crate::limit_watch::{LimitWatch, ReachedLimit};
use crate::repeats::{self, Claim, CountedStreams};
use crate::settings::Settings;
use crate::slo::Thresholds;
use crate::tenant::{TenantCounts, TenantMetrics};
use crate::{AccessLabels, MeetingPlaces};
use base::metrics::{Metric, Registry};
use base::unit::HOUR_NS;
use base::{Clock, Error, ErrorKind, Pool, Result, Warning};
use hashbrown::HashMap;
use limits::TenantLimits;
use model::stream::fingerprint;
use model::{Ack, Append, Batch, BoxFuture, Tenant};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;
use tenant_state::{Erasure, Holder};

/// Time between two searches for tenants whose samples are due.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum number of batches for late spans in one collection of a tenant, so that a steady flow of them cannot hold up the others.
const LATE_BATCHES_MAX: usize = 100;

static SERIES: Metric = Metric::gauge(
    "tempo_metrics_generator_registry_active_series",
    "Series that are generated from spans.",
    &["tenant"],
);

static OVERFLOWED: Metric = Metric::counter(
    "tempo_metrics_generator_registry_series_limited_total",
    "Observations that went to a series with the label metric_overflow, because the tenant has metrics_generator_max_active_series.",
    &["tenant"],
);

static DROPPED: Metric = Metric::counter(
    "tempo_metrics_generator_processor_service_graphs_dropped_spans",
    "Spans that the service graph did not count, because too many waited for their counterpart.",
    &["tenant"],
);

static EXPIRED: Metric = Metric::counter(
    "tempo_metrics_generator_processor_service_graphs_expired_edges",
    "Spans whose counterpart did not come.",
    &["tenant"],
);

static DISCARDED: Metric = Metric::counter(
    "tempo_metrics_generator_spans_discarded_total",
    "Spans that are stored but left out of generated metrics by filter_policies or metrics_generator_ingestion_time_range_slack.",
    &["reason", "tenant"],
);

/// Tempo's reason in [`DISCARDED`] for late spans.
const LATE: &str = "outside_metrics_ingestion_slack";

static LATE_FOR_BUDGETS: Warning = Warning {
    cause: "spans of services with an SLO have arrived late, so the recorded error budgets and the service graph lack them",
    fix: "query traces_slo_requests_total and traces_slo_bad_requests_total for that time, and raise \
          metrics_generator_ingestion_time_range_slack if spans are always late; this warning ends an hour after the last late span",
};

type SharedMetrics = Arc<Mutex<TenantMetrics>>;

/// Counts spans, and stores the resulting span metrics alongside each tenant's other metrics.
pub struct SpanMetrics {
    /// This state belongs to [`tenant_state::StateKind::SpanMetrics`].
    tenants: Mutex<HashMap<Tenant, SharedMetrics>>,
    /// This state belongs to [`tenant_state::StateKind::ConfiguredState`].
    slos: Mutex<HashMap<Tenant, Arc<Thresholds>>>,
    /// Access labels by tenant. The `None` entry applies to tenants without their own entry. This state belongs to
    /// [`tenant_state::StateKind::ConfiguredState`].
    access: Mutex<HashMap<Option<Tenant>, Arc<AccessLabels>>>,
    /// The tenants whose unconfirmed batch could not be stored. This state belongs to [`tenant_state::StateKind::Counters`].
    failing: Mutex<BTreeSet<Tenant>>,
    limit_watch: Mutex<LimitWatch>,
    counted: Mutex<CountedStreams>,
    /// The next [`Claim::attempt`] or name of a journal. Each process begins at another number.
    attempt: AtomicU64,
    disk: Option<recovery::Disk>,
    /// Held during a collection, so that each tenant has one unconfirmed batch.
    collecting: tokio::sync::Mutex<()>,
    /// Monotonic time at which [`LATE_FOR_BUDGETS`] ends.
    late_warning_end_ns: AtomicI64,
    limits: TenantLimits,
    append: Arc<dyn Append>,
    clock: Clock,
    registry: Registry,
    /// Label that tells the series of several processes apart; `None` for a single process.
    instance: Option<Arc<str>>,
    /// The other nodes of a cluster.
    pub(crate) meeting_places: Option<Arc<dyn MeetingPlaces>>,
}

impl SpanMetrics {
    /// Writes to `append`. In a cluster `instance` is the name of this process.
    pub fn new(
        append: Arc<dyn Append>,
        limits: TenantLimits,
        clock: Clock,
        registry: Registry,
        instance: Option<Arc<str>>,
    ) -> Self {
        let tenants = Mutex::default();
        let meeting_places = None;
        Self {
            tenants,
            slos: Mutex::default(),
            access: Mutex::default(),
            failing: Mutex::default(),
            limit_watch: Mutex::default(),
            counted: Mutex::default(),
            attempt: fingerprint(format!("{instance:?} {}", clock.now_ns()).as_bytes()).into(),
            disk: None,
            collecting: tokio::sync::Mutex::default(),
            late_warning_end_ns: i64::MIN.into(),
            limits,
            append,
            clock,
            registry,
            instance,
            meeting_places,
        }
    }

    /// Enables pairing of client and server spans that arrive at different nodes.
    #[must_use]
    pub fn with_meeting_places(self, places: Arc<dyn MeetingPlaces>) -> Self {
        Self { meeting_places: Some(places), ..self }
    }

    /// Replaces the SLOs whose requests are counted: tenant, service, and the latency threshold in nanoseconds if there is one.
    pub fn set_slos<'a>(&self, slos: impl Iterator<Item = (&'a Tenant, &'a str, Option<i64>)>) {
        let mut tenants = HashMap::<Tenant, Arc<Thresholds>>::new();
        for (tenant, service, latency_ns) in slos {
            let thresholds = Arc::make_mut(tenants.entry(tenant.clone()).or_default());
            thresholds.entry(service.to_owned()).or_default().insert(latency_ns);
        }
        *self.slos.lock() = tenants;
    }

    /// Replaces the labels that series inherit from resources. The entry without a tenant holds for all tenants.
    pub fn set_access_labels(&self, by_tenant: BTreeMap<Option<Tenant>, AccessLabels>) {
        let shared = by_tenant.get(&None).cloned().unwrap_or_default();
        let with_shared = |own: AccessLabels| Arc::new(shared.clone().into_iter().chain(own).collect());
        *self.access.lock() = by_tenant.into_iter().map(|(tenant, own)| (tenant, with_shared(own))).collect();
    }

    fn access_labels(&self, tenant: &Tenant) -> Arc<AccessLabels> {
        let access = self.access.lock();
        access.get(&Some(tenant.clone())).or_else(|| access.get(&None)).cloned().unwrap_or_default()
    }

    /// Counts the spans of a stored batch, unless it repeats a recent one. Returns whether they are the first of their tenant.
    /// The work runs on `pool`, unless it `is_short`.
    ///
    /// # Errors
    /// The work has panicked, or the answer of another node is damaged.
    pub fn count(
        self: Arc<Self>,
        batch: Batch,
        pool: Pool,
        is_short: bool,
    ) -> BoxFuture<'static, Result<bool>> {
        Box::pin(async move {
            let is_wanted = || !Settings::new(&(self.limits)(batch.tenant())).is_off();
            let Some(places) = self.meeting_places.clone().filter(|_| is_wanted()) else {
                return pool.run_unless_short(is_short, move || self.observe(&batch)).await;
            };
            // Run in a separate task that outlives the client: a retry will not count the streams granted to this attempt.
            let counting = base::task::spawn_job("span_metrics", async move {
                let metrics = self.clone();
                let pushed = batch.clone();
                let claim = pool.run_unless_short(is_short, move || metrics.claim(&pushed)).await?;
                let local = |message: &[u8]| self.answer_claim(message);
                let answer = places.relay(batch.tenant(), claim.encode(), &local).await?;
                let repeated = claim.repeated(Claim::decode(&answer)?);
                pool.run_unless_short(is_short, move || self.observe_without(&batch, || repeated)).await
            });
            counting.await.map_err(|error| Error::bug("counting spans panicked").with_source(error))?
        })
    }

    /// Answers a message that a node has given to [`MeetingPlaces::relay`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] for a damaged message.
    pub fn answer_claim(&self, message: &[u8]) -> Result<Vec<u8>> {
        Ok(self.grant(&Claim::decode(message)?).encode())
    }

    fn claim(&self, batch: &Batch) -> Claim {
        Claim { attempt: self.attempt.fetch_add(1, Ordering::Relaxed), hashes: repeats::hashes(batch) }
    }

    fn grant(&self, claim: &Claim) -> Claim {
        self.counted.lock().grant(claim)
    }

    /// Like [`SpanMetrics::count`], but asks no other node.
    pub fn observe(&self, batch: &Batch) -> bool {
        self.observe_without(batch, || {
            let claim = self.claim(batch);
            claim.repeated(self.grant(&claim))
        })
    }

    /// Counts `batch` without the streams at the positions that `repeated` returns.
    fn observe_without(&self, batch: &Batch, repeated: impl FnOnce() -> Vec<usize>) -> bool {
        self.with_metrics(batch.tenant(), |metrics, now_ns| {
            let repeated = repeated();
            if repeated.is_empty() {
                metrics.observe(batch, now_ns);
            } else {
                metrics.observe(&batch.without_streams(&repeated), now_ns);
            }
        })
    }

    /// Calls `change` with the metrics of `tenant`, unless span metrics are off for it. Returns whether the tenant's metrics were newly
    /// created.
    pub(crate) fn with_metrics(&self, tenant: &Tenant, change: impl FnOnce(&mut TenantMetrics, i64)) -> bool {
        let settings = Settings::new(&(self.limits)(tenant));
        if settings.is_off() {
            return false;
        }
        let (metrics, is_new) = self.metrics_of(tenant, &settings);
        let now_ns = self.clock.now_ns();
        let mut metrics = metrics.lock();
        metrics.set_settings(settings);
        metrics.slos = self.slos.lock().get(tenant).cloned();
        metrics.access = self.access_labels(tenant);
        change(&mut metrics, now_ns);
        is_new
    }

    /// The metrics of `tenant`, and whether they had to be made with `settings`.
    fn metrics_of(&self, tenant: &Tenant, settings: &Settings) -> (SharedMetrics, bool) {
        let mut tenants = self.tenants.lock();
        let is_new = !tenants.contains_key(tenant);
        let metrics = tenants.entry(tenant.clone()).or_insert_with(|| {
            let mut metrics =
                TenantMetrics::new(settings.clone(), self.instance.clone(), self.clock.now_ns());
            metrics.journal = self.new_journal(tenant);
            Arc::new(Mutex::new(metrics))
        });
        (metrics.clone(), is_new)
    }

    /// The tenants whose spans have exceeded the limit on series in the last minutes.
    pub fn reached_limits(&self) -> Vec<(Tenant, ReachedLimit)> {
        self.limit_watch.lock().reached(self.clock.now_ns())
    }

    /// The metrics of each tenant.
    pub(crate) fn tenants(&self) -> Vec<(Tenant, SharedMetrics)> {
        self.tenants.lock().iter().map(|(tenant, metrics)| (tenant.clone(), metrics.clone())).collect()
    }

    /// The tenants whose samples wait because a write has failed.
    pub fn failing_tenants(&self) -> BTreeSet<Tenant> {
        let mut failing = self.failing.lock();
        failing.retain(|tenant| self.tenants.lock().contains_key(tenant));
        failing.clone()
    }

    /// Writes the samples of each tenant when they are due. Never returns.
    pub fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let collects = async {
                loop {
                    self.collect(TenantMetrics::is_due).await;
                    tokio::time::sleep(CHECK_INTERVAL).await;
                }
            };
            tokio::join!(collects, self.run_moves(), self.run_journals());
        })
    }

    /// Writes the samples of all tenants now.
    pub fn flush(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.collect(|_, _| true))
    }

    /// Stores all counts before shutdown, including those of unpaired spans. A second call stores whatever has arrived since.
    pub fn finish(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.tenants().iter().for_each(|(_, metrics)| metrics.lock().finish(self.clock.now_ns()));
            self.collect(|metrics, _| metrics.has_unstored()).await;
        })
    }

    /// Like [`SpanMetrics::finish`], when no more spans can arrive. What the store does not take is left for the next start.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.finish().await;
            self.close_journals().await;
        })
    }

    async fn collect(&self, is_due: impl Fn(&TenantMetrics, i64) -> bool) {
        let _turn = self.collecting.lock().await;
        for (tenant, metrics) in self.tenants() {
            let now_ns = self.clock.now_ns();
            let (is_due, is_urgent) = {
                let mut metrics = metrics.lock();
                metrics.expire(now_ns);
                (is_due(&metrics, now_ns), metrics.is_urgent())
            };
            if is_due {
                self.store_present(&tenant, &metrics).await;
            }
            if is_due || is_urgent {
                self.store_late(&tenant, &metrics).await;
            }
        }
        let has_late_spans = self.clock.monotonic_ns() < self.late_warning_end_ns.load(Ordering::Relaxed);
        self.registry.warnings().set_passing(&LATE_FOR_BUDGETS, has_late_spans);
        // Keep a tenant that has received spans meanwhile: its metrics are then still referenced elsewhere, or not empty.
        self.tenants.lock().retain(|_, metrics| Arc::strong_count(metrics) > 1 || !metrics.lock().is_empty());
    }

    /// Stores a sample of each regular (not late) series, unless the previous batch still cannot be stored.
    async fn store_present(&self, tenant: &Tenant, metrics: &SharedMetrics) {
        metrics.lock().attempted_ns = self.clock.now_ns();
        self.write_unconfirmed(metrics).await;
        let now_ns = self.clock.now_ns();
        let counts = {
            let mut metrics = metrics.lock();
            if metrics.unconfirmed.is_some() {
                return;
            }
            let (batch, counts) = metrics.collect(tenant, now_ns);
            metrics.unconfirmed = Some(batch);
            counts
        };
        self.report(tenant, counts);
        self.limit_watch.lock().update(tenant, &counts, now_ns);
        self.write_unconfirmed(metrics).await;
    }

    /// Stores the samples for late spans that are due, until the store fails.
    async fn store_late(&self, tenant: &Tenant, metrics: &SharedMetrics) {
        for _ in 0..LATE_BATCHES_MAX {
            {
                let mut metrics = metrics.lock();
                if metrics.unconfirmed.is_some() {
                    return;
                }
                let Some(batch) = metrics.collect_late(tenant, self.clock.now_ns()) else { return };
                metrics.unconfirmed = Some(batch);
            }
            self.write_unconfirmed(metrics).await;
        }
    }

    /// Writes the unconfirmed batch. If the store is unavailable or the call is cancelled, the batch is kept for a retry, which is
    /// safe because the store deduplicates identical samples.
    async fn write_unconfirmed(&self, metrics: &SharedMetrics) {
        let Some(batch) = metrics.lock().unconfirmed.clone() else { return };
        let tenant = batch.tenant().clone();
        let series = batch.stream_count();
        let appended = if batch.is_empty() { Ok(Ack::default()) } else { self.append.append(batch).await };
        match appended {
            Ok(ack) if ack.rejected.is_empty() => {}
            Ok(ack) => {
                let rejected = ack.rejected.len();
                tracing::warn!(
                    %tenant, series, rejected,
                    "the tenant has too many series for its span metrics"
                );
            }
            Err(error) => {
                tracing::warn!(%tenant, series, %error, "cannot store span metrics");
                // A batch that the store will never take must not hold up the later ones.
                if !matches!(
                    error.kind(),
                    ErrorKind::Invalid | ErrorKind::Limit | ErrorKind::Corrupt | ErrorKind::Bug
                ) {
                    self.failing.lock().insert(tenant);
                    return;
                }
            }
        }
        self.failing.lock().remove(&tenant);
        metrics.lock().confirm();
    }

    fn report(&self, tenant: &Tenant, counts: TenantCounts) {
        let labels = [tenant.as_str()];
        self.registry.gauge(&SERIES, &labels).set(counts.series as f64);
        let counters = [
            (&OVERFLOWED, counts.overflowed),
            (&DROPPED, counts.dropped_spans),
            (&EXPIRED, counts.expired_spans),
        ];
        for (metric, count) in counters.into_iter().filter(|(_, count)| *count > 0) {
            self.registry.counter(metric, &labels).add(count as f64);
        }
        if counts.late_spans.not_in_budgets > 0 {
            let now_ns = self.clock.monotonic_ns();
            if self.late_warning_end_ns.swap(now_ns + HOUR_NS, Ordering::Relaxed) <= now_ns {
                tracing::warn!(%tenant, "{}; {}", LATE_FOR_BUDGETS.cause, LATE_FOR_BUDGETS.fix);
            }
        }
        let discarded = [
            (LATE, counts.late_spans.uncounted),
            ("service_graphs_late", counts.late_spans.not_in_graph),
            ("span_metrics_filtered", counts.filtered_spans),
            ("service_graphs_filtered", counts.filtered_request_spans),
        ];
        for (reason, count) in discarded.into_iter().filter(|(_, count)| *count > 0) {
            self.registry.counter(&DISCARDED, &[reason, tenant.as_str()]).add(count as f64);
        }
    }
}

impl Holder for SpanMetrics {
    fn erase<'a>(&'a self, erasure: &'a Erasure) -> BoxFuture<'a, Result<()>> {
        let metrics = self.tenants.lock().get(erasure.tenant()).cloned();
        if metrics.as_ref().is_some_and(|metrics| metrics.lock().erase(erasure, self.clock.now_ns())) {
            tracing::warn!(
                tenant = %erasure.tenant(), requested = model::time::rfc3339(erasure.created_ns),
                "span metrics have written deleted series again before this node learned of the delete request; repeat the request"
            );
        }
        Box::pin(async move {
            if let Some(metrics) = metrics {
                self.write_journal(&metrics).await;
            }
            Ok(())
        })
    }

    fn forget_tenant<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, ()> {
        let metrics = self.tenants.lock().remove(tenant);
        self.limit_watch.lock().forget_tenant(tenant);
        self.registry.remove(&SERIES, &[tenant.as_str()]);
        Box::pin(async move {
            let Some(metrics) = metrics else { return };
            metrics.lock().journal.iter_mut().for_each(Journal::close);
            self.write_journal(&metrics).await;
        })
    }
}

#[cfg(test)]
mod tests;
