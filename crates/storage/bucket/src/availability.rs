//! Tracks whether the bucket is responding to this process.

use crate::Access;
use base::Error;
use base::metrics::Gauge;
use parking_lot::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// How long a bucket counts as full after it rejected a put. A successful put does not reset this, because a small object may fit where a
/// block does not.
const FULL_FOR: Duration = Duration::from_secs(180);

/// Whether the bucket answers.
#[derive(Debug)]
pub struct Availability {
    outage: Mutex<Option<Outage>>,
    /// Number of responses and response chunks received so far.
    answers: AtomicU64,
    /// Whether the last request has failed, for each [`Access`].
    failed: [AtomicBool; 2],
    /// Whether a listing has got status 404, and no request has succeeded since.
    is_bucket_missing: AtomicBool,
    /// Time of the last put that the store has rejected for its quota.
    full_at: Mutex<Option<Instant>>,
    /// The last probe, which all readers share.
    pub probe: Mutex<Option<Probe>>,
    gauge: Gauge,
}

/// A request that only shows whether the bucket answers.
#[derive(Clone, Debug)]
pub struct Probe {
    pub sent_at: Instant,
    /// The value of [`Availability::answers`] at `sent_at`.
    pub answers: u64,
    /// How long after `sent_at` no further probe is sent to a slow bucket.
    pub pause: Duration,
    /// The duration of the probe, and the cause if the bucket is unavailable.
    pub result: watch::Receiver<Option<(Duration, Option<String>)>>,
}

#[derive(Debug)]
struct Outage {
    since: Instant,
    cause: String,
}

impl Availability {
    pub fn new(gauge: Gauge) -> Self {
        gauge.set(1.0);
        Self {
            outage: Mutex::default(),
            answers: AtomicU64::new(0),
            failed: Default::default(),
            is_bucket_missing: AtomicBool::new(false),
            full_at: Mutex::default(),
            probe: Mutex::default(),
            gauge,
        }
    }

    /// Notes the result of a request.
    pub fn note_result(&self, access: Access, has_failed: bool) {
        self.failed[access as usize].store(has_failed, Ordering::Relaxed);
    }

    /// Whether the last request with `access` has failed.
    pub fn has_failed(&self, access: Access) -> bool {
        self.failed[access as usize].load(Ordering::Relaxed)
    }

    /// Notes that a listing has got status 404, which a working bucket never sends.
    pub fn note_missing_bucket(&self) {
        self.is_bucket_missing.store(true, Ordering::Relaxed);
    }

    /// Whether the bucket itself is not found, so that status 404 says nothing about an object.
    pub fn is_bucket_missing(&self) -> bool {
        self.is_bucket_missing.load(Ordering::Relaxed)
    }

    /// Notes that the store has rejected a put for its quota.
    pub fn note_full(&self) {
        *self.full_at.lock() = Some(Instant::now());
    }

    /// Whether the store has recently rejected a put because of its quota.
    pub fn is_full(&self) -> bool {
        self.full_at.lock().is_some_and(|at| at.elapsed() < FULL_FOR)
    }

    /// Number that grows with each answer.
    pub fn answers(&self) -> u64 {
        self.answers.load(Ordering::Relaxed)
    }

    /// Notes that a request was answered, or that a part of an answer has arrived.
    pub fn note_answer(&self) {
        self.answers.fetch_add(1, Ordering::Relaxed);
        self.is_bucket_missing.store(false, Ordering::Relaxed);
        if let Some(outage) = self.outage.lock().take() {
            self.gauge.set(1.0);
            tracing::info!(after = ?outage.since.elapsed(), "the bucket answers again");
        }
    }

    /// Notes that the bucket has not answered a probe.
    pub fn note_outage(&self, cause: &Error) {
        let mut outage = self.outage.lock();
        let now = Instant::now();
        if outage.is_none() {
            self.gauge.set(0.0);
            tracing::warn!(
                error = %cause,
                "the bucket does not answer; continuing with the state that this server last read"
            );
            *outage = Some(Outage { since: now, cause: cause.to_string() });
        }
    }

    /// Cause of the outage, if there is one.
    pub fn outage(&self) -> Option<String> {
        self.outage.lock().as_ref().map(|outage| outage.cause.clone())
    }
}
