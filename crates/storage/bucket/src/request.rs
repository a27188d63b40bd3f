//! Requests to a storage backend with timeouts and retries. Every request can be repeated: objects are
//! immutable, and whoever creates one checks afterwards whether it won.
//!
//! A request passes through three layers. `execute_with_progress` checks admission, and records the result in
//! the metrics and in `Availability`. `send_if_mounted` guards against an unmounted directory.
//! `send_with_retries` makes the attempts: a failed one is retried up to `retries_max` times, and a throttled
//! one until the time is used up.

use crate::Access;
use crate::admission::AdmissionGate;
use crate::availability::Availability;
use crate::backend::{Backend, Conflicts, status_of};
use crate::fault_injection::FaultInjector;
use crate::metrics::{BucketMetrics, Operation, RepairKind};
use crate::mount_guard::MountGuard;
use crate::wrong_setting::WrongSetting;
use base::{Backoff, Error, ErrorKind, ErrorReason, Result};
use config::storage::FaultInjectionConfig;
use futures_util::future::BoxFuture;
use object_store::Error as StoreError;
use std::error::Error as _;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::time::Instant;

/// Retries of a request that failed or hung.
pub const RETRIES_MAX: u32 = 2;
/// Timeout for one attempt, excluding transfer time. It restarts whenever a chunk of the response arrives.
pub const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for a request with all its attempts, excluding transfer time. It also restarts whenever a chunk arrives.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// The slowest supported rate of one upload: four concurrent uploads share 1 MiB/s. It determines the transfer time allowed for requests
/// whose progress cannot be observed.
const TRANSFER_BYTES_PER_SECOND: u64 = 256 << 10;
/// Pause before the first retry. It doubles with each further retry, up to [`RETRY_PAUSE_MAX`].
const RETRY_PAUSE: Duration = Duration::from_millis(120);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(3);
/// Pause before the first retry when the store asks for fewer requests. Amazon advises about two seconds, and twice as
/// much with each further retry.
const BUSY_PAUSE: Duration = Duration::from_millis(2400);

/// The error source for a request that got no response in time.
#[derive(Debug)]
pub(crate) struct TimedOut;

impl std::fmt::Display for TimedOut {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("timed out")
    }
}

impl std::error::Error for TimedOut {}

/// Description of a request, for its timeout, metrics and errors.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// The operation on the backend.
    pub operation: Operation,
    /// Name of the object, or the prefix of a listing.
    pub name: &'a str,
    /// Time to transfer the bytes, in addition to the fixed timeouts.
    pub transfer_time: Duration,
}

/// Progress of a response. Its timeouts begin again with each part that arrives, because several responses can share a slow
/// connection.
#[derive(Debug)]
pub struct Progress {
    created: Instant,
    /// Time of the last part, in milliseconds since `created`.
    last_ms: AtomicU64,
}

impl Default for Progress {
    fn default() -> Self {
        Self { created: Instant::now(), last_ms: AtomicU64::new(0) }
    }
}

impl Progress {
    /// Notes that a part has arrived.
    pub fn note(&self) {
        self.last_ms.store(self.created.elapsed().as_millis() as u64, Ordering::Relaxed);
    }

    fn last(&self) -> Instant {
        self.created + Duration::from_millis(self.last_ms.load(Ordering::Relaxed))
    }
}

/// Whether and when a failed request should be retried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Retry {
    Never,
    /// The store or the connection failed.
    Soon,
    /// The store is throttling requests.
    Later,
}

impl<'a> Request<'a> {
    /// Describes a request that transfers `bytes` without reporting progress.
    pub fn new(operation: Operation, name: &'a str, bytes: u64) -> Self {
        Self { operation, name, transfer_time: Duration::from_secs(bytes / TRANSFER_BYTES_PER_SECOND) }
    }
}

/// Executes requests to one backend.
#[derive(Debug)]
pub struct RequestExecutor {
    /// Name of the backend in errors.
    address: String,
    conflicts: Conflicts,
    retries_max: u32,
    pub faults: FaultInjector,
    pub availability: Availability,
    pub admission: AdmissionGate,
    /// Whether the store has ever answered with status 429.
    pub has_rate_limit: AtomicBool,
    /// Set for a directory that may be on a volume of its own.
    pub mount_guard: OnceLock<Arc<MountGuard>>,
    metrics: BucketMetrics,
}

impl RequestExecutor {
    /// Executes requests to `backend`, each with up to `retries_max` retries after failures.
    pub fn new(
        backend: &Backend,
        retries_max: u32,
        faults: &FaultInjectionConfig,
        metrics: BucketMetrics,
    ) -> Self {
        let address = backend.route.as_ref().map_or_else(|| backend.address.clone(), |route| route.name());
        let availability = Availability::new(metrics.available.clone());
        Self {
            address,
            conflicts: backend.conflicts,
            retries_max,
            faults: FaultInjector::new(faults),
            availability,
            admission: AdmissionGate::default(),
            has_rate_limit: AtomicBool::new(false),
            mount_guard: OnceLock::new(),
            metrics,
        }
    }

    /// Counts an object that was put back.
    pub fn count_repair(&self, kind: RepairKind) {
        // `RepairKind::ALL` has the order of the declaration.
        self.metrics.repairs[kind as usize].inc();
    }

    /// Counts transferred bytes.
    pub fn count_bytes(&self, operation: Operation, bytes: u64) {
        self.metrics.operation(operation).bytes.add(bytes as f64);
    }

    /// Calls `send` until it succeeds, fails permanently, or retries or time are used up.
    ///
    /// # Errors
    /// The messages name the backend, the operation and the object. The kind is [`ErrorKind::Missing`] if the
    /// object does not exist, [`ErrorKind::Conflict`] if it exists already, [`ErrorKind::Invalid`] for an
    /// impossible name or a request that the store does not implement, [`ErrorKind::Bug`] for an operation
    /// that the client does not support, and [`ErrorKind::Unavailable`] for everything else, timeouts
    /// included.
    pub async fn execute<T, F>(&self, request: Request<'_>, send: impl Fn() -> F) -> Result<T>
    where
        F: Future<Output = object_store::Result<T>>,
    {
        self.execute_with_progress(request, &Progress::default(), send).await
    }

    /// Like [`RequestExecutor::execute`]. `send` notes the `progress` of the response.
    ///
    /// # Errors
    /// Errors of [`RequestExecutor::execute`].
    pub async fn execute_with_progress<T, F>(
        &self,
        request: Request<'_>,
        progress: &Progress,
        send: impl Fn() -> F,
    ) -> Result<T>
    where
        F: Future<Output = object_store::Result<T>>,
    {
        self.admission.check(request.operation, request.name)?;
        let metrics = self.metrics.operation(request.operation);
        let started = Instant::now();
        let mut response = self.send_if_mounted(request, progress, send).await;
        metrics.total.inc();
        metrics.seconds.observe(started.elapsed().as_secs_f64());
        let failure = response.as_ref().err().map(Error::kind);
        match failure {
            Some(ErrorKind::Missing) if self.availability.is_bucket_missing() => {
                metrics.failures.inc();
                // No caller may conclude that the object was deleted. For an upload, the error already refers to the bucket.
                if request.operation != Operation::Upload {
                    let text = format!("{}: the bucket is not found (status 404)", self.address);
                    response = Err(Error::unavailable(text));
                }
            }
            // Missing and Conflict are not failures, because callers use them to find out whether an object exists.
            Some(kind) if !matches!(kind, ErrorKind::Missing | ErrorKind::Conflict) => metrics.failures.inc(),
            _ => self.availability.note_answer(),
        }
        let has_failed = response.as_ref().is_err_and(|error| error.kind() == ErrorKind::Unavailable);
        match request.operation {
            Operation::Upload => self.availability.note_result(Access::Write, has_failed),
            // A bucket that rejects only deletions can be used.
            Operation::Delete => {}
            _ => self.availability.note_result(Access::Read, has_failed),
        }
        response
    }

    /// Starts an outage if the bucket's directory has lost its content, and ends the outage when the content is back.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] while the content is missing.
    pub fn check_mount(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let Some(guard) = self.mount_guard.get() else { return Ok(()) };
            let was_missing = guard.is_missing();
            guard.check().await.inspect_err(|error| self.availability.note_outage(error))?;
            if was_missing {
                self.availability.note_answer();
            }
            Ok(())
        })
    }

    /// Sends a request, but never writes to an empty mount point or trusts a result from one. A read that finds its object needs no check.
    async fn send_if_mounted<T, F>(
        &self,
        request: Request<'_>,
        progress: &Progress,
        send: impl Fn() -> F,
    ) -> Result<T>
    where
        F: Future<Output = object_store::Result<T>>,
    {
        let guard = self.mount_guard.get();
        if guard.is_some() && matches!(request.operation, Operation::Upload | Operation::Delete) {
            self.check_mount().await?;
        }
        let response = self.send_with_retries(request, progress, send).await;
        let may_be_empty = response.is_err() || request.operation == Operation::Iter;
        if guard.is_some_and(|guard| may_be_empty || !guard.is_settled()) {
            self.check_mount().await?;
        }
        response
    }

    async fn send_with_retries<T, F>(
        &self,
        request: Request<'_>,
        progress: &Progress,
        send: impl Fn() -> F,
    ) -> Result<T>
    where
        F: Future<Output = object_store::Result<T>>,
    {
        let started = Instant::now();
        let deadline = || started.max(progress.last()) + REQUEST_TIMEOUT + request.transfer_time;
        let mut backoff = Backoff::new(RETRY_PAUSE, RETRY_PAUSE_MAX);
        let mut busy_backoff = Backoff::new(BUSY_PAUSE, Duration::MAX);
        let mut failures = 0;
        let mut paused = Duration::ZERO;
        loop {
            let sent = Instant::now();
            let attempt_deadline =
                || deadline().min(sent.max(progress.last()) + ATTEMPT_TIMEOUT + request.transfer_time);
            let response =
                timeout_at(attempt_deadline, self.faults.apply(request.operation, request.name, send()))
                    .await;
            let (error, retry) = match response {
                Some(Ok(value)) => return Ok(value),
                Some(Err(e)) => {
                    self.has_rate_limit.fetch_or(status_of(&e) == Some(TOO_MANY_REQUESTS), Ordering::Relaxed);
                    if request.operation == Operation::Iter && status_of(&e) == Some(NOT_FOUND) {
                        self.availability.note_missing_bucket();
                    }
                    (self.error(request, &e), self.retry_after(&e))
                }
                None => (self.timeout_error(request), Retry::Soon),
            };
            let wait = match retry {
                Retry::Never => return Err(error),
                Retry::Soon if failures == self.retries_max => return Err(error),
                Retry::Soon => {
                    failures += 1;
                    backoff.pause()
                }
                // These retries do not count towards `retries_max`. Only their time limits them.
                Retry::Later => busy_backoff.pause(),
            };
            // Backoff must not use up the transfer time. Otherwise a listing could sleep for many minutes after the store has recovered,
            // while its caller holds a lock and reports nothing.
            paused += wait;
            if paused >= REQUEST_TIMEOUT || Instant::now() + wait >= deadline() {
                return Err(error);
            }
            tracing::debug!(%error, ?wait, "request to object storage failed and is retried");
            tokio::time::sleep(wait).await;
        }
    }

    fn timeout_error(&self, request: Request<'_>) -> Error {
        let address = &self.address;
        let operation = request.operation.name();
        let name = request.name;
        let limit = ATTEMPT_TIMEOUT + request.transfer_time;
        Error::unavailable(format!("{address}: no response to {operation} {name} within {limit:?}"))
            .with_source(TimedOut)
    }

    fn error(&self, Request { operation, name, .. }: Request<'_>, e: &StoreError) -> Error {
        let kind = match e {
            StoreError::NotFound { .. } => ErrorKind::Missing,
            // Another put of the same name is in progress, so it is not known yet whether the object will exist.
            StoreError::AlreadyExists { .. } if self.conflicts.asks_to_repeat(e) => ErrorKind::Unavailable,
            StoreError::AlreadyExists { .. } | StoreError::Precondition { .. } => ErrorKind::Conflict,
            StoreError::InvalidPath { .. } => ErrorKind::Invalid,
            StoreError::NotSupported { .. } | StoreError::NotImplemented { .. } => ErrorKind::Bug,
            _ if is_not_implemented(e) => ErrorKind::Invalid,
            // Rejected credentials are included: they may be replaced while the process runs.
            _ => ErrorKind::Unavailable,
        };
        // Only the text of `e` is kept: the error itself may hold a response with its connection.
        let error = Error::new(kind, format!("{}: {} {name}: {e}", self.address, operation.name()));
        if crate::is_full_bucket(&error) {
            self.availability.note_full();
            return error;
        }
        match WrongSetting::of(e) {
            Some(advice) => error.with_source(advice),
            None if is_disk_full(e) => error.with_reason(ErrorReason::DiskFull),
            None => error,
        }
    }

    fn retry_after(&self, e: &StoreError) -> Retry {
        match e {
            StoreError::AlreadyExists { .. } if self.conflicts.asks_to_repeat(e) => Retry::Soon,
            StoreError::Generic { .. } | StoreError::JoinError { .. } => match status_of(e) {
                _ if is_not_implemented(e) => Retry::Never,
                Some(TOO_MANY_REQUESTS | SERVICE_UNAVAILABLE) => Retry::Later,
                // Amazon S3 can also report throttling in the body of a response with status 200.
                _ if e.to_string().contains("<Code>SlowDown</Code>") => Retry::Later,
                _ => Retry::Soon,
            },
            _ => Retry::Never,
        }
    }
}

const NOT_FOUND: u16 = 404;
const TOO_MANY_REQUESTS: u16 = 429;
const NOT_IMPLEMENTED: u16 = 501;
const SERVICE_UNAVAILABLE: u16 = 503;

/// Whether the store reports `NotImplemented`. Some stores send this error code with status 400 instead of 501.
fn is_not_implemented(e: &StoreError) -> bool {
    status_of(e) == Some(NOT_IMPLEMENTED) || e.to_string().contains("<Code>NotImplemented</Code>")
}

fn is_disk_full(e: &StoreError) -> bool {
    std::iter::successors(e.source(), |&cause| cause.source())
        .filter_map(|cause| cause.downcast_ref::<io::Error>())
        .any(|cause| matches!(cause.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded))
}

/// Waits for `response` until `deadline`, which may be extended during the wait.
async fn timeout_at<T>(deadline: impl Fn() -> Instant, response: impl Future<Output = T>) -> Option<T> {
    tokio::pin!(response);
    loop {
        let end = deadline();
        match tokio::time::timeout_at(end, &mut response).await {
            Ok(response) => return Some(response),
            Err(_) if deadline() > end => {}
            Err(_) => return None,
        }
    }
}

#[cfg(test)]
mod tests;
