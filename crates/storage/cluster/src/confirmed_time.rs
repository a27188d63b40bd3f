//! Maintains the confirmed time, which retention uses instead of the wall clock: stores it, compares it with
//! other clocks, and reports a suspicious system clock.

mod judgement;
mod record;

use crate::Members;
use base::clock::{Reading, TOLERANCE_NS};
use base::metrics::{Gauge, Metric, Registry};
use base::unit::{MINUTE_NS, SECOND_NS};
use base::{Clock, Error, Result};
use bucket::Bucket;
use judgement::{Doubt, Evidence, Judgement, rounded, time_text};
use record::RecordFile;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// Time between two readings of the clocks.
const INTERVAL: Duration = Duration::from_secs(1);

/// Initial interval for polling the catalogues while they load. It doubles up to [`INTERVAL`].
const CATALOGUE_PAUSE: Duration = Duration::from_millis(5);

/// Time between two writes of the record while the clocks run normally. After a power loss, the apparent
/// downtime is too long by at most this much.
const RECORD_INTERVAL_NS: i64 = 10 * MINUTE_NS;

/// Interval between requests for the bucket's time while the clock is not confirmed.
const BUCKET_INTERVAL_NS: i64 = 5 * MINUTE_NS;

/// Timeout for reading the bucket's time.
const BUCKET_TIMEOUT: Duration = Duration::from_secs(5);

static UNCONFIRMED: Metric = Metric::gauge(
    "trefoil_clock_unconfirmed_seconds",
    "Distance by which the system clock is ahead of the time that deletion by age uses; 0 unless the clock is in doubt.",
    &[],
);

/// Returns the times at which the stores have received their blocks' rows, in Unix nanoseconds; `None` until all catalogues are read.
pub type ReceiveTimes = Arc<dyn Fn() -> Option<Vec<i64>> + Send + Sync>;

/// Sets the confirmed time of a server's clock.
pub struct Timekeeper {
    clock: Clock,
    file: RecordFile,
    unconfirmed_seconds: Gauge,
    state: parking_lot::Mutex<State>,
    /// The judgement of the last attempt to write the record. Its lock keeps the writes of the file in order.
    recorded: tokio::sync::Mutex<Option<Judgement>>,
}

#[derive(Default)]
struct State {
    /// `None` until a record or the catalogues have been read.
    judgement: Option<Judgement>,
    doubt: Option<Doubt>,
    /// Kept only while the clock is not confirmed.
    bucket_time: Option<BucketTime>,
}

/// The last request for the bucket's time.
#[derive(Clone, Copy)]
struct BucketTime {
    asked: Reading,
    /// `None` if the bucket has not answered, or has no clock of its own.
    answer_ns: Option<i64>,
}

impl BucketTime {
    /// Whether the bucket's answer is still usable. A clock step invalidates it, because the monotonic clock
    /// may have stood still, as in a paused virtual machine.
    fn is_current(&self, now: Reading) -> bool {
        let age_ns = now.monotonic_ns - self.asked.monotonic_ns;
        age_ns < BUCKET_INTERVAL_NS
            && (now.wall_ns - self.asked.wall_ns).abs_diff(age_ns) < MINUTE_NS.unsigned_abs()
    }
}

impl Timekeeper {
    /// Gives `clock` the confirmed time that is recorded in the directory `data`, or none. Call it before anything uses the clock.
    pub fn open(data: &Path, clock: &Clock, registry: &Registry) -> Arc<Self> {
        let file = RecordFile::new(data);
        let judgement = file.resume(clock.reading()).unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot use the record of the confirmed time; the times in the catalogues replace it");
            None
        });
        clock.set_confirmed(judgement.map(|judgement| judgement.confirmed()));
        Arc::new(Self {
            clock: clock.clone(),
            file,
            unconfirmed_seconds: registry.gauge(&UNCONFIRMED, &[]),
            state: parking_lot::Mutex::new(State { judgement, ..State::default() }),
            recorded: tokio::sync::Mutex::default(),
        })
    }

    /// Watches the clock. Never returns.
    pub async fn run(self: Arc<Self>, receive_times: ReceiveTimes, bucket: Bucket, members: Members) {
        self.begin_without_record(&receive_times, &bucket, &members).await;
        loop {
            if self.needs_bucket_time() {
                let bucket_time = self.ask(&bucket).await;
                // The operator may have confirmed the clock meanwhile.
                let is_needed = self.clock.unconfirmed_ns() > TOLERANCE_NS;
                self.state.lock().bucket_time = is_needed.then_some(bucket_time);
            }
            self.observe(&mut self.state.lock(), &members);
            self.record(false).await;
            tokio::time::sleep(INTERVAL).await;
        }
    }

    /// The reason for which the clock is in doubt, and the fix.
    pub fn doubt(&self) -> Option<String> {
        self.state.lock().doubt.map(|doubt| doubt.to_string())
    }

    /// Accepts the wall clock as confirmed, because the operator states that the current time is `time_ns`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if the clock shows another time.
    pub async fn confirm(&self, time_ns: i64) -> Result<()> {
        let now = self.clock.reading();
        let distance_ns = now.wall_ns.saturating_sub(time_ns).saturating_abs();
        if distance_ns > TOLERANCE_NS {
            return Err(Error::invalid(format!(
                "the clock shows {}, which is {} away from {}; correct the wrong one",
                time_text(now.wall_ns),
                rounded(distance_ns),
                time_text(time_ns)
            )));
        }
        tracing::info!(time = time_text(now.wall_ns), "the operator has confirmed the system clock");
        {
            let mut state = self.state.lock();
            state.bucket_time = None;
            self.publish(&mut state, Judgement::believing(now), None);
        }
        self.record(true).await;
        Ok(())
    }

    /// Waits for the catalogues if there is no record, and makes the first judgement from them and from all evidence.
    async fn begin_without_record(&self, receive_times: &ReceiveTimes, bucket: &Bucket, members: &Members) {
        let mut pause = CATALOGUE_PAUSE;
        while self.state.lock().judgement.is_none() {
            let Some(receive_times_ns) = receive_times() else {
                tokio::time::sleep(pause).await;
                pause = (pause * 2).min(INTERVAL);
                continue;
            };
            let first = Judgement::from_store(self.clock.reading(), receive_times_ns);
            let bucket_time = self.ask(bucket).await;
            let mut state = self.state.lock();
            if state.judgement.is_none() {
                (state.judgement, state.bucket_time) = (Some(first), Some(bucket_time));
                self.observe(&mut state, members);
            }
        }
    }

    /// Whether the bucket's time must be requested now. A server with a confirmed clock makes no such
    /// requests.
    fn needs_bucket_time(&self) -> bool {
        let mut state = self.state.lock();
        if self.clock.unconfirmed_ns() <= TOLERANCE_NS {
            state.bucket_time = None;
            return false;
        }
        state.bucket_time.is_none_or(|known| !known.is_current(self.clock.reading()))
    }

    async fn ask(&self, bucket: &Bucket) -> BucketTime {
        let answer = tokio::time::timeout(BUCKET_TIMEOUT, bucket.own_time_ns()).await;
        // Errors are ignored, because an outage is reported elsewhere. The bucket read its clock before now, so the estimate of
        // its time can only be too early.
        BucketTime { answer_ns: answer.ok().and_then(Result::ok).flatten(), asked: self.clock.reading() }
    }

    fn observe(&self, state: &mut State, members: &Members) {
        let Some(mut judgement) = state.judgement else { return };
        let peers = members.peer_clocks();
        let now = self.clock.reading();
        let bucket_ns = state.bucket_time.filter(|known| known.is_current(now)).and_then(|known| {
            Some(known.answer_ns?.saturating_add(now.monotonic_ns - known.asked.monotonic_ns))
        });
        let evidence = Evidence::new(bucket_ns, &peers, now.wall_ns);
        judgement.observe(now, &evidence);
        self.publish(state, judgement, judgement.doubt(&evidence));
    }

    /// Hands `judgement` to the clock, and reports `doubt`.
    fn publish(&self, state: &mut State, judgement: Judgement, doubt: Option<Doubt>) {
        self.clock.set_confirmed(Some(judgement.confirmed()));
        self.unconfirmed_seconds.set(doubt.map_or(0, |doubt| doubt.unconfirmed_ns / SECOND_NS) as f64);
        match (state.doubt, doubt) {
            (Some(old), Some(new))
                if old.cause == new.cause
                    && (old.unconfirmed_ns - new.unconfirmed_ns).abs() <= TOLERANCE_NS => {}
            (_, Some(new)) => tracing::warn!("{new}"),
            (Some(_), None) => tracing::info!("the system clock is no longer in doubt"),
            (None, None) => {}
        }
        (state.judgement, state.doubt) = (Some(judgement), doubt);
    }

    /// Writes the record if it is due. After a failure, it is due again at the usual time.
    async fn record(&self, is_forced: bool) {
        let mut recorded = self.recorded.lock().await;
        let Some(judgement) = self.state.lock().judgement else { return };
        let is_current = |last: Judgement| {
            judgement.monotonic_ns - last.monotonic_ns < RECORD_INTERVAL_NS && !judgement.differs_from(last)
        };
        if !is_forced && recorded.is_some_and(is_current) {
            return;
        }
        *recorded = Some(judgement);
        let file = self.file.clone();
        let written =
            base::task::spawn_blocking_job("confirmed_time_record", move || file.write(judgement)).await;
        // A panic of the job is logged where it happens.
        if let Ok(Err(error)) = written {
            tracing::warn!(%error, "cannot record the confirmed time; will try again");
        }
    }
}
