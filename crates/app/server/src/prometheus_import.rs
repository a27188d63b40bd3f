//! Imports the history of the Prometheus server that this server has replaced, newest first. Prometheus'
//! files are never modified.
//!
//! Until a block or WAL is imported, reads of its time range are incomplete. Queries then return a warning,
//! and rules that need that range are paused.

mod progress;
mod view;

use crate::installation::Installation;
use crate::stores::Stores;
use api::context::{Context, ImportStatus};
use api::push::import::{UnstoredRows, store_samples};
use base::unit::{ByteSize, MS_NS};
use base::{Clock, Error, Result, Warning};
use config::Config;
use futures_util::{StreamExt as _, stream};
use importer::Retention;
use importer::metric_files::{Source, SourceKind};
use importer::samples::{Batch, KeptSamples, Position, ReadOptions, read_all};
use limits::TenantLimits;
use model::{Labels, Signal, Tenant, TimeRange};
use parking_lot::Mutex;
use progress::Progress;
use rules::evaluator::Predecessor;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use store::Phase;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

static FAILED: Warning = Warning {
    cause: "a part of Prometheus' history cannot be imported, so queries of that time are incomplete, and rules that read it are frozen",
    fix: "remove the cause that the log names, or move that block or WAL out of Prometheus' directory; the server keeps trying",
};

static REJECTED: Warning = Warning {
    cause: "limits have rejected samples of Prometheus' history",
    fix: "raise the limit that the log names, or move the block or WAL out of Prometheus' directory, and restart the server",
};

/// Maximum numbers of concurrent pushes and waiting pushes. Scrapes and queries need the other cores.
const PUSHES_MAX: usize = 2;

/// Attempts to store a push while the store is busy, and the time between two.
const ATTEMPTS_MAX: u32 = 120;
const ATTEMPT_PAUSE: Duration = Duration::from_secs(1);

/// Bounds of the pause before failed sources are retried. The pause doubles after each failure.
const RETRY_PAUSE_MIN: Duration = Duration::from_secs(2);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(600);

const SAVE_INTERVAL: Duration = Duration::from_secs(1);
const LOG_INTERVAL: Duration = Duration::from_secs(30);

/// The import leaves a tenth of the disk free for new samples, but at most this many bytes.
const RESERVE_BYTES_MAX: u64 = 2 << 30;

/// A Prometheus block or WAL that has yet to be imported.
#[derive(Clone)]
struct Part {
    source: Source,
    key: String,
    range: TimeRange,
}

/// The state of the import in this process.
pub struct PrometheusImport {
    directory: PathBuf,
    config: Arc<Config>,
    limits: TenantLimits,
    clock: Clock,
    progress: Mutex<Progress>,
    /// The times whose samples may be missing, by the keys of their parts.
    missing: Mutex<Vec<(String, TimeRange)>>,
    status: watch::Sender<ImportStatus>,
    /// `None` if nothing was left to import at the start.
    predecessor: Option<Arc<Predecessor>>,
}

/// Sources with rejected samples. They are retried only after a restart, when the limits may be different.
#[derive(Default)]
struct Rejections {
    keys: BTreeSet<String>,
    errors: Vec<String>,
}

impl PrometheusImport {
    /// Finds out what is left to import; `None` for a server that has not replaced Prometheus.
    pub async fn open(
        installation: &Installation,
        config: &Arc<Config>,
        limits: &TenantLimits,
        clock: &Clock,
    ) -> Option<Arc<Self>> {
        let directory = installation.prometheus_directory(config)?;
        let config = config.clone();
        let limits = limits.clone();
        let clock = clock.clone();
        Some(Arc::new(base::task::run_blocking(move || Self::new(&directory, config, limits, clock)).await))
    }

    fn new(directory: &Path, config: Arc<Config>, limits: TenantLimits, clock: Clock) -> Self {
        let directory = directory.canonicalize().unwrap_or_else(|_| directory.to_owned());
        let status = ImportStatus { directory: directory.display().to_string(), ..ImportStatus::default() };
        let progress = Mutex::new(Progress::read(Path::new(&config.common.path_prefix), clock.now_ns()));
        let missing = Mutex::default();
        let status = watch::Sender::new(status);
        let mut import =
            Self { directory, config, limits, clock, progress, missing, status, predecessor: None };
        // An error can be ignored here, because the first import pass reports it.
        let _ = import.plan(&BTreeSet::new());
        let is_due = !import.missing.get_mut().is_empty();
        import.predecessor = is_due.then(|| Arc::new(Predecessor::new(import.progress.get_mut().switch_ns)));
        import.status.send_modify(|status| status.has_ended = !is_due);
        import
    }

    pub fn status(&self) -> watch::Receiver<ImportStatus> {
        self.status.subscribe()
    }

    pub fn predecessor(&self) -> Option<Arc<Predecessor>> {
        self.predecessor.clone()
    }

    fn retention(&self) -> Result<Retention> {
        let limits = (self.limits)(&Tenant::single());
        let signal = Signal::Sample;
        let period = limits.retention(signal);
        let rules = limits.stream_retention(signal);
        Retention::new(signal, period, rules, self.clock.now_ns())
    }

    /// Lists the parts that are not imported, expired or `skipped`, and marks their time ranges as missing.
    fn plan(&self, skipped: &BTreeSet<String>) -> Result<Vec<Part>> {
        let found = importer::metric_files::find_own(&self.directory)
            .and_then(|found| Ok((found, self.retention()?)));
        let mut progress = self.progress.lock();
        let (found, retention) = found.inspect_err(|_| {
            // Without a listing, everything before the switch counts as missing, unless an earlier import was
            // complete.
            let unknown = (String::new(), TimeRange::new(i64::MIN, progress.switch_ns));
            *self.missing.lock() = Vec::from_iter((!progress.is_complete).then_some(unknown));
        })?;
        progress.follow(found.iter().map(|(source, _)| source), self.clock.now_ns());
        let mut parts = Vec::new();
        let mut total_bytes = 0;
        for (source, range_ms) in found {
            let [start_ns, end_ns] = [range_ms.start, range_ms.end].map(|ms| ms.saturating_mul(MS_NS));
            let key = progress::key(&source);
            let end_ns = end_ns.min(progress.switch_ns);
            if end_ns > retention.oldest_ns() {
                total_bytes += source.bytes;
                if !progress.done.contains(&key) && !skipped.contains(&key) {
                    parts.push(Part { source, key, range: TimeRange::new(start_ns.min(end_ns), end_ns) });
                }
            }
        }
        *self.missing.lock() = parts.iter().map(|part| (part.key.clone(), part.range)).collect();
        let done_bytes = total_bytes - parts.iter().map(|part| part.source.bytes).sum::<u64>();
        self.status.send_modify(|status| (status.done_bytes, status.total_bytes) = (done_bytes, total_bytes));
        Ok(parts)
    }

    /// Starts to import in the background.
    pub fn start(self: Arc<Self>, context: Context, stores: Stores) {
        let Some(predecessor) = self.predecessor() else { return };
        base::task::spawn("prometheus_import", async move {
            let directory = self.directory.display().to_string();
            tracing::info!(
                directory,
                "importing Prometheus' history, newest first; each rule waits for the time that it reads"
            );
            self.save().await;
            predecessor.set_alerts(self.read_alerts().await, self.clock.now_ns());
            let mut startup = stores.startup_progress();
            while startup.phase() != Phase::Ready && startup.changed().await {}
            let mut rejections = Rejections::default();
            let mut pause = RETRY_PAUSE_MIN;
            loop {
                let errors = self.import_all(&context, &mut rejections).await;
                self.progress.lock().is_complete |= errors.is_empty();
                self.save().await;
                predecessor.end_import();
                let warnings = context.registry().warnings();
                warnings.set(&FAILED, "", !errors.is_empty());
                warnings.set(&REJECTED, "", !rejections.errors.is_empty());
                let all = [&errors[..], &rejections.errors].concat();
                self.status.send_modify(|status| (status.has_ended, status.errors) = (true, all));
                if errors.is_empty() {
                    return tracing::info!(directory, "the import of Prometheus' history has ended");
                }
                tokio::time::sleep(pause).await;
                pause = (pause * 2).min(RETRY_PAUSE_MAX);
            }
        });
    }

    /// Reads the last states of alerts before any samples are imported, because Alertmanager resolves an
    /// alert that is not sent again within a few minutes.
    async fn read_alerts(&self) -> Vec<(Labels, i64, f64)> {
        let wal = self.directory.join(importer::metric_files::log::MAIN);
        let read = move || match wal.is_dir() {
            true => importer::metric_files::log::last_floats(&wal, &Predecessor::is_alert_state),
            false => Ok(Vec::new()),
        };
        // The import of the WAL meets the same error, and raises the warning.
        let failed =
            |error: &Error| tracing::error!(%error, "cannot read Prometheus' alerts, so they begin anew");
        base::task::run_blocking(read).await.inspect_err(failed).unwrap_or_default()
    }

    /// Tries each part once, and returns the errors.
    async fn import_all(self: &Arc<Self>, context: &Context, rejections: &mut Rejections) -> Vec<String> {
        let planner = self.clone();
        let skipped = rejections.keys.clone();
        let (parts, mut errors) = match base::task::run_blocking(move || planner.plan(&skipped)).await {
            Ok(parts) => (parts, Vec::new()),
            Err(error) => (Vec::new(), vec![error.to_string()]),
        };
        errors.iter().for_each(|error| tracing::error!(error, "cannot list Prometheus' history"));
        for part in parts {
            let path = part.source.path.display().to_string();
            match self.import(context, &part).await {
                Ok(None) => self.progress.lock().finish(&part.key),
                Ok(Some(reason)) => {
                    tracing::error!(path, reason, "samples of Prometheus' history were rejected");
                    rejections.keys.insert(part.key.clone());
                    rejections.errors.push(format!("{path}: {reason}"));
                }
                Err(error) => {
                    tracing::error!(path, %error, "cannot import a part of Prometheus' history; will try again");
                    errors.push(error.to_string());
                    continue;
                }
            }
            self.missing.lock().retain(|(key, _)| *key != part.key);
            self.save().await;
            tracing::info!(path, percent = self.percent(), "imported a part of Prometheus' history");
        }
        errors
    }

    /// Stores the samples of `part`. Returns the reason if some were rejected.
    async fn import(&self, context: &Context, part: &Part) -> Result<Option<String>> {
        self.check_space()?;
        let offset = self.progress.lock().positions.get(&part.key).copied().unwrap_or(0);
        let kept = KeptSamples { retention: self.retention()?, ..KeptSamples::default() };
        let options = ReadOptions { labels: Labels::default(), from_ms: i64::MIN, to_ms: i64::MAX, kept };
        let (sender, mut batches) = mpsc::channel(PUSHES_MAX);
        let (ended, summary) = tokio::sync::oneshot::channel();
        let sources = [part.source.clone()];
        let starts = [Position { offset, is_filtered: false }];
        // The process does not wait for this thread when it exits.
        let read = move || drop(ended.send(read_all(&sources, &starts, &options, &sender)));
        base::task::spawn_job_thread("import_reader", read)
            .map_err(|error| Error::unavailable("cannot start a thread").with_source(error))?;
        let pushes = stream::poll_fn(move |task| batches.poll_recv(task)).map(|batch| push(context, batch));
        let mut answers = pushes.buffered(PUSHES_MAX).boxed();
        let before_bytes = self.status.borrow().done_bytes;
        let mut rejection = None;
        let mut saved = Instant::now();
        let mut logged = Instant::now();
        while let Some(answer) = answers.next().await {
            let (batch, unstored) = answer?;
            rejection = rejection.or(unstored.error);
            // Only blocks can be resumed; a WAL is always read from its start.
            if rejection.is_none() && part.source.kind == SourceKind::Block {
                self.progress.lock().positions.insert(part.key.clone(), batch.position.offset);
            }
            self.status.send_modify(|status| status.done_bytes = before_bytes + batch.bytes);
            if saved.elapsed() >= SAVE_INTERVAL {
                saved = Instant::now();
                self.save().await;
                self.check_space()?;
            }
            if logged.elapsed() >= LOG_INTERVAL {
                logged = Instant::now();
                tracing::info!(path = %part.source.path.display(), percent = self.percent(), "importing Prometheus' history");
            }
        }
        let summary = summary.await.map_err(|_| Error::bug("the reader of Prometheus' files has failed"))?;
        match summary.errors.into_iter().next() {
            Some(error) => {
                self.status.send_modify(|status| status.done_bytes = before_bytes);
                Err(Error::corrupt(error))
            }
            None => Ok(rejection),
        }
    }

    fn percent(&self) -> u64 {
        let status = self.status.borrow();
        (status.done_bytes.saturating_mul(100) / status.total_bytes.max(1)).min(100)
    }

    /// Fails if the disk is nearly full. Prometheus' files stay on the disk, which may have no room for a
    /// second copy of the history.
    fn check_space(&self) -> Result<()> {
        let path = &self.config.common.path_prefix;
        let Ok(disk) = rustix::fs::statvfs(path.as_str()) else { return Ok(()) };
        let [free, total] = [disk.f_bavail, disk.f_blocks].map(|blocks| blocks.saturating_mul(disk.f_frsize));
        let reserve = (total / 10).min(RESERVE_BYTES_MAX);
        if free >= reserve {
            return Ok(());
        }
        Err(Error::limit(format!(
            "the disk of {path} has {} free, and the import leaves {} for new samples; enlarge it, or move away the blocks of \
             Prometheus that the log names as imported",
            ByteSize(free),
            ByteSize(reserve)
        )))
    }

    /// Saves the progress. A failure only means that some samples are imported again, and duplicates are
    /// stored once.
    async fn save(&self) {
        let progress = self.progress.lock().clone();
        let data = PathBuf::from(&self.config.common.path_prefix);
        if let Err(error) = base::task::run_blocking(move || progress.write(&data)).await {
            tracing::warn!(%error, "cannot record the progress of the import; a restart will repeat a part of it");
        }
    }
}

async fn push(context: &Context, batch: Batch) -> Result<(Batch, UnstoredRows)> {
    if batch.body.is_empty() {
        return Ok((batch, UnstoredRows::default()));
    }
    let tenant = Tenant::single();
    let mut attempts = 1;
    loop {
        match store_samples(context, &tenant, batch.body.clone()).await {
            Ok(unstored) => return Ok((batch, unstored)),
            Err(error) if attempts >= ATTEMPTS_MAX => return Err(error),
            Err(_) => attempts += 1,
        }
        tokio::time::sleep(ATTEMPT_PAUSE).await;
    }
}
