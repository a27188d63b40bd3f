//! The task that scrapes one target at regular times.
//!
//! `run` sleeps until `next_time` and calls `scrape`, which fetches the response (`request_or_hand_on`),
//! turns it into samples (`to_batch`) and gives them to the receiver (`pass_on`).
//!
//! In a cluster, several nodes may run a task for the same target, but only its owner scrapes it. If the
//! owner cannot reach the target, other nodes try as *witnesses* (`witness`). If one succeeds, it stores that
//! scrape and the owner hands the target on.

use crate::adaptive::{Adaptation, ScrapeMoment};
use crate::answer::{self, DecodedAnswer, ScrapeTime};
use crate::context::ScrapeContext;
use crate::endpoint::Endpoint;
use crate::failure_log;
use crate::fetch::{self, Answer, FetchError};
use crate::report::{ExtraReport, Report, ReportSeries};
use crate::series_cache::SeriesCache;
use crate::share::{Claim, Share, TargetId};
use crate::status::{Health, TargetStatus};
use crate::target_settings::TargetSettings;
use crate::{MetricDescription, Receiver};
use base::unit::{MS_NS, Period, SECOND_NS};
use base::{ErrorKind, Result, masked};
use model::{Batch, BatchBuilder};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// A scrape that starts at most this late gets its scheduled time as its timestamp, because regular intervals compress well.
const LATE_NS_MAX: i64 = 10 * MS_NS;

/// Time by which the clock of a witness may be behind that of the owner.
const SKEW_NS_MAX: i64 = SECOND_NS;

/// A request that ends this long after its timeout means that this process was stalled. Nothing then shows whether the target has
/// answered in time.
const STALL_MIN: Duration = Duration::from_secs(1);

/// Answers up to this size are decoded at once, larger ones on the compute threads.
const INLINE_BYTES_MAX: usize = 32 << 10;

/// Shortest time between two warnings about one target, so that one which flaps does not fill the log.
const WARNING_PAUSE: Duration = Duration::from_secs(600);

/// Command for the task of a target.
#[derive(Clone)]
enum Command {
    /// Scrape with these settings.
    Run(Arc<TargetSettings>),
    /// Write staleness markers for all series and stop.
    End,
    /// Stop without staleness markers, because the process shuts down or another process takes over the
    /// target.
    Stop,
}

/// Target with its task.
pub struct Target {
    state: Arc<TargetState>,
    commands: watch::Sender<Command>,
    task: JoinHandle<()>,
}

/// State of a target between scrapes.
#[derive(Default)]
struct TargetState {
    /// See [`Receiver::for_target`].
    own_receiver: Option<Arc<dyn Receiver>>,
    share: Option<Arc<Share>>,
    cache: Mutex<SeriesCache>,
    adaptation: Mutex<Adaptation>,
    last: Mutex<LastScrape>,
    /// Time of the last warning, and whether the recovery after it is still to be logged.
    warning: Mutex<Option<(Instant, bool)>>,
}

impl TargetState {
    fn receiver<'a>(&'a self, shared: &'a ScrapeContext) -> &'a dyn Receiver {
        self.own_receiver.as_deref().unwrap_or(&*shared.receiver)
    }

    fn owns(&self, endpoint: &Endpoint) -> bool {
        self.share.as_ref().is_none_or(|share| share.owns(endpoint))
    }

    /// Discards the state from earlier scrapes. The node that now scrapes the target tracks its series and writes their staleness markers.
    fn forget_scrapes(&self) {
        *self.cache.lock() = SeriesCache::default();
        *self.adaptation.lock() = Adaptation::default();
        *self.last.lock() = LastScrape::default();
    }
}

#[derive(Clone, Debug, Default)]
struct LastScrape {
    health: Health,
    error: String,
    /// See [`FetchError::is_unreachable`].
    is_unreachable: bool,
    start_ns: i64,
    seconds: f64,
}

impl Target {
    /// Starts to scrape. Needs a tokio runtime.
    pub fn start(shared: Arc<ScrapeContext>, settings: TargetSettings) -> Self {
        let own_receiver = shared.receiver.for_target();
        let share = shared.share.get().cloned();
        let state = Arc::new(TargetState { own_receiver, share, ..TargetState::default() });
        let (commands, receiver) = watch::channel(Command::Run(Arc::new(settings)));
        let task_state = state.clone();
        let task = base::task::spawn_restarting("scrape_target", move || {
            run(shared.clone(), task_state.clone(), receiver.clone())
        });
        Self { state, commands, task }
    }

    /// Uses other settings from the next scrape on.
    pub fn update(&self, settings: TargetSettings) {
        self.commands.send_replace(Command::Run(Arc::new(settings)));
    }

    /// Stops scraping and marks the series stale.
    pub fn end(self) {
        self.commands.send_replace(Command::End);
    }

    /// Stops scraping without marking the series stale, because another process takes over the target.
    pub fn hand_over(self) {
        self.commands.send_replace(Command::Stop);
    }

    /// Stops scraping without marking the series stale, so that they continue after a restart.
    pub async fn stop(self) {
        self.commands.send_replace(Command::Stop);
        let _ = self.task.await;
    }

    /// Address and labels; `None` once it ends.
    pub fn endpoint(&self) -> Option<Arc<Endpoint>> {
        let Command::Run(settings) = &*self.commands.borrow() else { return None };
        Some(settings.endpoint.clone())
    }

    /// Whether this process owns the target, rather than another node of its cluster.
    pub fn is_own(&self) -> bool {
        self.endpoint().is_some_and(|endpoint| self.state.owns(&endpoint))
    }

    /// The target's status, for the UI and the API. `None` unless this process scrapes it.
    pub fn status(&self) -> Option<TargetStatus> {
        let endpoint = self.endpoint().filter(|endpoint| self.state.owns(endpoint))?;
        let last = self.state.last.lock().clone();
        Some(TargetStatus {
            discovered: endpoint.discovered.clone(),
            labels: endpoint.labels.clone(),
            url: masked::urls(&endpoint.url),
            interval: self.state.adaptation.lock().interval(endpoint.interval).prometheus_text(),
            timeout: endpoint.timeout.prometheus_text(),
            health: last.health,
            last_error: last.error,
            last_scrape_ns: last.start_ns,
            last_seconds: last.seconds,
        })
    }

    /// Metrics that the target describes.
    pub fn descriptions(&self) -> Vec<MetricDescription> {
        self.state.cache.lock().descriptions()
    }
}

/// Scrapes until a command ends it.
async fn run(shared: Arc<ScrapeContext>, state: Arc<TargetState>, mut commands: watch::Receiver<Command>) {
    // The settings of the last scrape that this process made. `None` if there was none, or another node has
    // taken over.
    let mut last: Option<Arc<TargetSettings>> = None;
    let mut last_ns = 0;
    let mut claim = None;
    loop {
        let command = commands.borrow_and_update().clone();
        let settings = match command {
            Command::Run(settings) => settings,
            Command::End => {
                drop(claim);
                return end(&shared, &state, last.as_deref()).await;
            }
            Command::Stop => return,
        };
        // In a cluster, claim the target at the start and whenever the claim no longer fits the settings.
        if let Some(share) = state
            .share
            .as_ref()
            .filter(|_| !claim.as_ref().is_some_and(|claim: &Claim| claim.is_for(&settings)))
        {
            claim = Some(share.claim(settings.clone()));
        }
        let is_changed = |last: &Arc<TargetSettings>| !Arc::ptr_eq(&last.job, &settings.job);
        if last.as_ref().is_some_and(is_changed) {
            state.cache.lock().flush();
            *state.adaptation.lock() = Adaptation::default();
        }
        let interval = state.adaptation.lock().interval(settings.endpoint.interval);
        let now_ns = shared.clock.now_ns();
        // Schedule from the last scrape if it is recent, so that no scrape is skipped because the last one
        // took longer than the interval, or repeated because the clock shows a time just before it.
        let usual_ns = settings.endpoint.interval.0;
        let follows_last = (-usual_ns..usual_ns.saturating_mul(2)).contains(&(now_ns - last_ns));
        let after_ns = if follows_last { last_ns } else { now_ns };
        let scheduled_ns = next_time(after_ns, interval, &settings.endpoint, shared.seed);
        let pause = Duration::from_nanos((scheduled_ns - now_ns).max(0) as u64);
        tokio::select! {
            () = tokio::time::sleep(pause) => {
                last_ns = scheduled_ns.max(shared.clock.now_ns());
                if is_own_turn(&shared, &state, &settings).await {
                    scrape(&shared, &state, &settings, scheduled_ns).await;
                    last = Some(settings);
                } else if last.take().is_some() {
                    state.forget_scrapes();
                }
            }
            changed = commands.changed() => if changed.is_err() { return },
        }
    }
}

/// Whether this process makes the scrape that is due.
async fn is_own_turn(shared: &Arc<ScrapeContext>, state: &TargetState, settings: &TargetSettings) -> bool {
    let Some(share) = &state.share else { return true };
    share.wait_for_claims().await;
    let is_own = share.owns(&settings.endpoint);
    let id = TargetId::of(&settings.endpoint);
    if !is_own && share.is_retry_due(id) {
        // Restart the retry delay. It is cleared if the samples of this attempt are stored.
        share.set_capable(id, false);
        witness(shared, share, id).await;
    }
    is_own
}

/// Scrapes a target as a witness, in addition to its owner, and returns whether this node can reach it. The samples are stored only on
/// success, with the timestamp of the owner's scrape.
pub async fn witness(shared: &Arc<ScrapeContext>, share: &Arc<Share>, id: TargetId) -> bool {
    let Some(settings) = share.settings(id) else { return false };
    let start = Instant::now();
    let now_ns = shared.clock.now_ns();
    let interval = settings.endpoint.interval;
    // Find the most recent scheduled time, which is that of the owner's scrape. It may lie slightly ahead of
    // this node's clock.
    let after_ns = now_ns + SKEW_NS_MAX.min(interval.0 / 10) - interval.0;
    let scheduled_ns = next_time(after_ns, interval, &settings.endpoint, shared.seed);
    let answer = request(shared, &settings).await;
    let Some(answer) = answer.filter(|answer| !is_unreachable(answer)) else { return false };
    let shared = shared.clone();
    let share = Some(share.clone());
    // The owner must not wait for the store.
    base::task::spawn_job("scrape_witness", async move {
        let state = Arc::new(TargetState {
            own_receiver: shared.receiver.for_target(),
            share,
            ..TargetState::default()
        });
        let time = ScrapeTime { tenant: shared.tenant.clone(), ts_ms: scheduled_ns / MS_NS, now_ns };
        if let Some(batch) = to_batch(&shared, &state, &settings, (time, scheduled_ns, start), answer).await {
            pass_on(&shared, &state, &settings, batch).await;
        }
    });
    true
}

/// Fetches the target's response. Returns `None` if this process was stalled past the timeout.
async fn request(shared: &ScrapeContext, settings: &TargetSettings) -> Option<Result<Answer, FetchError>> {
    let start = tokio::time::Instant::now();
    let answer = match &settings.error {
        Some(error) => Err(FetchError::new(error)),
        None => fetch::fetch(settings, shared.prober.get(), shared.share.get().is_some()).await,
    };
    let has_stalled = start.elapsed() > settings.endpoint.timeout.duration() + STALL_MIN;
    (!has_stalled).then_some(answer)
}

fn is_unreachable(answer: &Result<Answer, FetchError>) -> bool {
    answer.as_ref().is_err_and(|error| error.is_unreachable)
}

/// Fetches the target's response. Returns `None` if only other nodes can reach the target; they then store this scrape and take the target
/// over.
async fn request_or_hand_on(
    shared: &ScrapeContext,
    state: &TargetState,
    settings: &TargetSettings,
) -> Option<Result<Answer, FetchError>> {
    let Some(share) = &state.share else { return request(shared, settings).await };
    let own = request(shared, settings);
    let others = share.is_reached_by_others(&settings.endpoint);
    let was_unreachable = state.last.lock().is_unreachable;
    // If the target was unreachable last time, ask the witnesses in parallel: two timeouts in a row can take
    // longer than the interval.
    let (answer, is_reached_by_others) = if was_unreachable {
        let (answer, is_reached) = tokio::join!(own, others);
        (answer?, is_reached)
    } else {
        let answer = own.await?;
        let is_reached = is_unreachable(&answer) && others.await;
        (answer, is_reached)
    };
    if is_unreachable(&answer) && is_reached_by_others {
        let job = &settings.job.config.job_name;
        let url = masked::urls(&settings.endpoint.url);
        tracing::warn!(job, url, "this node cannot reach a target, and leaves it to a node that can");
        share.set_capable(TargetId::of(&settings.endpoint), false);
        return None;
    }
    Some(answer)
}

/// The next scrape time after `now_ns`. Each target has a fixed offset within the interval, which spreads the load and is stable across
/// restarts.
fn next_time(now_ns: i64, interval: Period, endpoint: &Endpoint, seed: u64) -> i64 {
    let interval = interval.0.max(MS_NS);
    let hash = xxh3_64_with_seed(endpoint.url.as_bytes(), xxh3_64_with_seed(endpoint.labels.bytes(), seed));
    let offset = (hash % (interval / MS_NS) as u64) as i64 * MS_NS;
    let passed = (now_ns - offset).rem_euclid(interval);
    now_ns - passed + interval
}

/// Scrapes a target once and passes on its samples.
async fn scrape(
    shared: &ScrapeContext,
    state: &Arc<TargetState>,
    settings: &Arc<TargetSettings>,
    scheduled_ns: i64,
) {
    let start = Instant::now();
    let now_ns = shared.clock.now_ns();
    let tolerance = match state.share {
        // If two nodes scrape the same target, their samples must get the same timestamp.
        Some(_) => settings.endpoint.interval.0,
        None => LATE_NS_MAX.min(settings.endpoint.interval.0 / 100),
    };
    let is_on_time = (now_ns - scheduled_ns).abs() <= tolerance;
    let ts_ms = if is_on_time { scheduled_ns } else { now_ns } / MS_NS;
    let time = ScrapeTime { tenant: shared.tenant.clone(), ts_ms, now_ns };
    let Some(answer) = request_or_hand_on(shared, state, settings).await else { return };
    let Some(batch) = to_batch(shared, state, settings, (time, scheduled_ns, start), answer).await else {
        return;
    };
    // The witnesses of the next scrape may need a second timeout.
    let interval = state.adaptation.lock().interval(settings.endpoint.interval);
    state.receiver(shared).expect_next(interval.duration() + 2 * settings.endpoint.timeout.duration());
    pass_on(shared, state, settings, batch).await;
}

/// Converts the result of a request into the samples of the scrape, including `up`, and updates the target's
/// status and metrics. Returns `None` only if the decoding job could not run.
async fn to_batch(
    shared: &ScrapeContext,
    state: &Arc<TargetState>,
    settings: &Arc<TargetSettings>,
    (time, scheduled_ns, start): (ScrapeTime, i64, Instant),
    answer: Result<Answer, FetchError>,
) -> Option<Batch> {
    let ScrapeTime { ts_ms, now_ns, .. } = time.clone();
    let is_unreachable = is_unreachable(&answer);
    // -1 means that the body exceeded the size limit.
    let body_bytes = match &answer {
        Ok(answer) => answer.body.len() as i64,
        Err(error) => -i64::from(error.is_too_large),
    };
    prepare_receiver(shared, state, settings, &time).await;
    let decoded = decode(shared, state, settings, &time, answer).await;
    let DecodedAnswer { batch, counts, error, exceeds_label_limits } = match decoded {
        Ok(decoded) => decoded,
        // Only when threads are missing or the program has a bug.
        Err(error) => {
            tracing::error!(%error, url = masked::urls(&settings.endpoint.url), "cannot decode a scrape");
            return None;
        }
    };
    let seconds = start.elapsed().as_secs_f64();
    let mut batch = adapt(shared, state, settings, &time, scheduled_ns, batch, error.is_none());
    let extra = settings.job.has_extra_metrics.then(|| ExtraReport {
        timeout_seconds: settings.endpoint.timeout.duration().as_secs_f64(),
        sample_limit: settings.job.limits.samples,
        body_bytes,
    });
    let report = Report { is_up: error.is_none(), seconds, counts, extra };
    ReportSeries::new(&settings.endpoint.labels).add(&mut batch, ts_ms, &report);
    shared.metrics.dropped.add(counts.dropped as f64);
    let sample_limit = settings.job.limits.samples;
    for (is_exceeded, counter) in [
        (body_bytes < 0, &shared.metrics.body_size_limit),
        (exceeds_label_limits, &shared.metrics.label_limits),
        (sample_limit > 0 && counts.kept > sample_limit, &shared.metrics.sample_limit),
    ] {
        counter.add(f64::from(u8::from(is_exceeded)));
    }
    let health = if error.is_none() { Health::Up } else { Health::Down };
    log_result(state, settings, error.as_deref(), now_ns);
    let error = error.unwrap_or_default();
    *state.last.lock() = LastScrape { health, error, is_unreachable, start_ns: now_ns, seconds };
    let descriptions = state.cache.lock().take_changed_descriptions();
    if !descriptions.is_empty() {
        shared.receiver.describe(descriptions);
    }
    Some(batch.build())
}

/// Calls [`Receiver::begin_scrape`], while the cache still has the series of the last scrape.
async fn prepare_receiver(
    shared: &ScrapeContext,
    state: &TargetState,
    settings: &TargetSettings,
    time: &ScrapeTime,
) {
    let markers = || {
        let mut batch = answer::markers_of_last_scrape(&state.cache.lock(), time);
        ReportSeries::new(&settings.endpoint.labels).end(
            &mut batch,
            time.ts_ms,
            settings.job.has_extra_metrics,
        );
        batch.build()
    };
    if state.receiver(shared).begin_scrape(&markers).await {
        *state.adaptation.lock() = Adaptation::default();
    }
}

/// Logs that a target goes down or recovers. The failure log gets every failed scrape.
fn log_result(state: &TargetState, settings: &TargetSettings, error: Option<&str>, now_ns: i64) {
    let job = &settings.job.config.job_name;
    let url = || masked::urls(&settings.endpoint.url);
    let mut warning = state.warning.lock();
    let Some(error) = error else {
        if warning.as_mut().is_some_and(|(_, is_open)| std::mem::take(is_open)) {
            tracing::info!(job, url = url(), "a target is up again");
        }
        return;
    };
    let error = masked::urls(error);
    if warning.is_none_or(|(time, is_open)| !is_open && time.elapsed() >= WARNING_PAUSE) {
        *warning = Some((Instant::now(), true));
        tracing::warn!(job, url = url(), error, "a target is down");
    } else {
        tracing::debug!(url = url(), error, "a scrape has failed");
    }
    failure_log::write(&settings.job.failure_log, now_ns, job, &url(), &error);
}

/// Returns the part of `batch` to store: all of it, unless the job is adaptive. A failed scrape resets the
/// target to its usual interval.
fn adapt(
    shared: &ScrapeContext,
    state: &TargetState,
    settings: &TargetSettings,
    time: &ScrapeTime,
    scheduled_ns: i64,
    batch: BatchBuilder,
    is_up: bool,
) -> BatchBuilder {
    let mut adaptation = state.adaptation.lock();
    let Some(adaptive) = settings.job.adaptive.as_ref().filter(|_| is_up) else {
        *adaptation = Adaptation::default();
        return batch;
    };
    let usual = settings.endpoint.interval;
    let scraped = batch.build();
    let mut out = time.batch();
    let previous_ns = state.last.lock().start_ns;
    let elapsed_ns = if previous_ns == 0 { usual.0 } else { (time.now_ns - previous_ns).max(0) };
    let moment = ScrapeMoment { scheduled_ns, ts_ms: time.ts_ms, usual };
    let written = adaptation.thin(adaptive, &scraped, moment, &mut out);
    let fixed_scrapes = elapsed_ns as f64 / usual.0 as f64;
    shared.metrics.count_adaptive(&settings.job.config.job_name, fixed_scrapes, scraped.row_count(), written);
    out
}

async fn decode(
    shared: &ScrapeContext,
    state: &Arc<TargetState>,
    settings: &Arc<TargetSettings>,
    time: &ScrapeTime,
    answer: Result<Answer, FetchError>,
) -> Result<DecodedAnswer> {
    let answer = match answer {
        Ok(answer) => answer,
        Err(error) => return Ok(answer::without_answer(&mut state.cache.lock(), time, Some(error.text))),
    };
    let is_large = answer.body.len() > INLINE_BYTES_MAX;
    let state = state.clone();
    let settings = settings.clone();
    let time = time.clone();
    let job = move || {
        let TargetSettings { job, endpoint, .. } = &*settings;
        answer::decode(job, endpoint, &mut state.cache.lock(), &time, answer.format, &answer.body)
    };
    if is_large { shared.pool.run(job).await } else { Ok(job()) }
}

/// Gives `batch` to the receiver. In a cluster, the result also tells whether this node is capable of serving
/// the target.
async fn pass_on(shared: &ScrapeContext, state: &TargetState, settings: &TargetSettings, batch: Batch) {
    let descriptions = || state.cache.lock().descriptions();
    let rows = batch.row_count();
    let result =
        state.receiver(shared).append_of_target(batch, &settings.endpoint.discovered, &descriptions).await;
    if let Some(share) = &state.share {
        let is_cut_off = result.as_ref().is_err_and(|error| error.kind() == ErrorKind::Unavailable);
        share.set_capable(TargetId::of(&settings.endpoint), !is_cut_off);
    }
    if let Err(error) = result {
        shared.metrics.lost.add(rows as f64);
        tracing::warn!(%error, samples = rows, "samples of a scrape are lost");
    }
}

/// Writes staleness markers for all series of a removed target, unless another node has taken it over.
async fn end(shared: &ScrapeContext, state: &TargetState, settings: Option<&TargetSettings>) {
    let Some(settings) = settings else { return };
    if let Some(share) = &state.share
        && share.is_taken_over(&settings.endpoint).await
    {
        return;
    }
    let now_ns = shared.clock.now_ns();
    let time = ScrapeTime { tenant: shared.tenant.clone(), ts_ms: now_ns / MS_NS, now_ns };
    let mut batch = answer::without_answer(&mut state.cache.lock(), &time, None).batch;
    let series = ReportSeries::new(&settings.endpoint.labels);
    series.end(&mut batch, time.ts_ms, settings.job.has_extra_metrics);
    pass_on(shared, state, settings, batch.build()).await;
}
