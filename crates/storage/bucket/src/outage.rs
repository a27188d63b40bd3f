//! Detects bucket outages, for callers that can continue without the bucket and must not wait for their requests to time out.

use crate::Bucket;
use crate::availability::Probe;
use crate::metrics::Operation;
use crate::request::Request;
use base::{Error, ErrorKind, Result};
use futures_util::TryStreamExt as _;
use futures_util::future::BoxFuture;
use object_store::path::Path;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};

/// Time that a request may go unanswered before the bucket is probed.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// Longest time between two probes of a slow bucket. The time doubles with each slow probe.
const PROBE_PAUSE_MAX: Duration = Duration::from_secs(8);
/// Time after which a probe without an answer begins an outage.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// The empty folder that a probe lists. Unlike a read, a listing distinguishes a missing bucket from a missing object. The folder has its
/// own prefix, because stores throttle by prefix, and one throttled prefix must not stop the reads of all others.
const PROBE_FOLDER: &str = "probe";

impl Bucket {
    /// Returns the cause if the bucket is in an outage that [`Bucket::unless_away`] has detected.
    pub fn outage(&self) -> Option<String> {
        self.inner.requests.availability.outage()
    }

    /// Whether `error` of [`Bucket::unless_away`] is due to an outage, and not to a single request.
    pub fn is_outage(&self, error: &Error) -> bool {
        error.kind() == ErrorKind::Unavailable
            && (self.outage().is_some() || self.inner.requests.admission.is_closed())
    }

    /// Awaits `read`, which consists of requests to this bucket, but fails if the bucket stops responding to probes. Detecting an outage
    /// takes three seconds; once the outage is known, this fails immediately. `read` may be dropped at any point.
    ///
    /// # Errors
    /// Errors of `read`; [`ErrorKind::Unavailable`] during an outage.
    pub async fn unless_away<T>(&self, mut read: BoxFuture<'_, Result<T>>) -> Result<T> {
        self.check_outage()?;
        loop {
            if let Ok(result) = timeout(PROBE_INTERVAL, &mut read).await {
                // The failure may affect just one object, so a probe decides whether this is an outage.
                if result.as_ref().is_err_and(|error| error.kind() == ErrorKind::Unavailable) {
                    let _ = self.wait_for_probe(Duration::ZERO).await;
                }
                return result;
            }
            tokio::select! {
                biased;
                result = &mut read => return result,
                probed = self.wait_for_probe(PROBE_INTERVAL) => probed?,
            }
        }
    }

    /// Whether the bucket works but refuses to read the object `name`, as it does for an archived one. Bypasses the cache.
    pub fn refuses_to_read<'a>(&'a self, name: &'a str) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            let Ok(path) = self.path(name) else { return false };
            let read = self.unless_away(Box::pin(self.fetch(&path, 0..1))).await;
            read.is_err_and(|error| error.kind() == ErrorKind::Unavailable && !self.is_outage(&error))
        })
    }

    /// Fails during an outage, and starts a background probe to check whether the outage has ended.
    fn check_outage(&self) -> Result<()> {
        let Some(cause) = self.outage() else { return Ok(()) };
        self.probe(PROBE_INTERVAL);
        Err(Error::unavailable(cause))
    }

    /// Returns the last probe if it is recent enough, and sends a new one otherwise. A slow or unfinished probe is reused until its pause
    /// is over, and any other probe until it is `age_max` old.
    fn probe(&self, age_max: Duration) -> Probe {
        let availability = &self.inner.requests.availability;
        let mut last = availability.probe.lock();
        let is_slow =
            |probe: &&Probe| probe.result.borrow().as_ref().is_none_or(|(took, _)| *took > PROBE_INTERVAL);
        let slow_pause = last.as_ref().filter(is_slow).map(|probe| probe.pause);
        if let Some(probe) =
            last.as_ref().filter(|probe| probe.sent_at.elapsed() < slow_pause.unwrap_or(age_max))
        {
            return probe.clone();
        }
        let pause = slow_pause.map_or(PROBE_TIMEOUT, |pause| PROBE_PAUSE_MAX.min(2 * pause));
        let (sender, result) = watch::channel(None);
        let sent_at = Instant::now();
        let bucket = self.clone();
        // The probe has the timeouts of a normal request, so that an outage also ends if the bucket is slower than `PROBE_TIMEOUT`.
        base::task::spawn_job("bucket_probe", async move {
            let folder = Path::from(format!("{}/{PROBE_FOLDER}", bucket.inner.root));
            let list = || async { bucket.inner.backend.list(&folder, None).try_next().await.map(drop) };
            let listed =
                bucket.inner.requests.execute(Request::new(Operation::Iter, folder.as_ref(), 0), list).await;
            let failure = listed.err().filter(|error| error.kind() == ErrorKind::Unavailable);
            sender.send_replace(Some((sent_at.elapsed(), failure.map(|error| error.to_string()))));
        });
        last.insert(Probe { sent_at, answers: availability.answers(), pause, result }).clone()
    }

    /// Begins an outage unless the bucket answers a probe in time. See [`Bucket::probe`] for `age_max`.
    fn wait_for_probe(&self, age_max: Duration) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let availability = &self.inner.requests.availability;
            let mut probe = self.probe(age_max);
            let ended =
                timeout_at(probe.sent_at + PROBE_TIMEOUT, probe.result.wait_for(Option::is_some)).await;
            // The result of a probe is its duration and, if it failed, the cause. `None` means that it has
            // not ended in time.
            let cause = match ended.ok().and_then(|result| result.ok()?.clone()) {
                Some((_, None)) => return Ok(()),
                Some((_, Some(cause))) if probe.sent_at.elapsed() <= PROBE_TIMEOUT => cause,
                // Other responses have arrived meanwhile, so the bucket works. Large responses can saturate a slow connection.
                _ if availability.answers() != probe.answers => return Ok(()),
                Some((_, Some(cause))) => cause,
                None => format!("{}: no response within {PROBE_TIMEOUT:?}", self.address()),
            };
            let error = Error::unavailable(cause);
            availability.note_outage(&error);
            Err(error)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Connection;
    use tokio::time::Instant;

    #[tokio::test(start_paused = true)]
    async fn only_the_first_read_of_an_outage_waits() {
        let bucket = Bucket::memory();
        bucket.put("a", "1".into()).await.unwrap();
        bucket.set_connection(Connection::Hangs);
        for waited in [3, 0] {
            let started = Instant::now();
            assert_eq!(bucket.unless_away(bucket.get("a")).await.unwrap_err().kind(), ErrorKind::Unavailable);
            assert_eq!(started.elapsed().as_secs(), waited);
        }
        tokio::time::sleep(PROBE_INTERVAL).await;
        bucket.set_connection(Connection::Works);
        tokio::time::sleep(PROBE_PAUSE_MAX / 2).await;
        assert!(bucket.unless_away(bucket.get("a")).await.is_err(), "this read starts the probe");
        tokio::time::sleep(Duration::from_millis(1)).await;
        assert_eq!(bucket.unless_away(bucket.get("a")).await.unwrap(), "1");
    }

    /// Twenty readers each issue reads in sequence for one minute.
    #[tokio::test(start_paused = true)]
    async fn a_slower_bucket_gets_no_more_requests() {
        let mut counts = Vec::new();
        for latency_ms in [900, 1500, 2300, 5000, 9000] {
            let hang = base::unit::Period(latency_ms * base::unit::MS_NS);
            let faults =
                config::storage::FaultInjectionConfig { hang_percent: 100, hang, ..Default::default() };
            let bucket = Bucket::faulty_memory(&faults, 0);
            let read_often = async || loop {
                drop(bucket.unless_away(bucket.get("a")).await);
                tokio::time::sleep(Duration::from_millis(100)).await;
            };
            let readers = futures_util::future::join_all((0..20).map(|_| read_often()));
            let _: std::result::Result<Vec<()>, _> = timeout(Duration::from_secs(60), readers).await;
            counts.push(bucket.inner.requests.faults.request_count());
        }
        assert!(counts[0] >= 1000 && counts[4] >= 20, "requests are not counted: {counts:?}");
        assert!(counts.is_sorted_by(|one, next| one >= next), "{counts:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_single_failed_request_is_no_outage() {
        let bucket = Bucket::memory();
        let failing = Box::pin(async { Err::<(), _>(Error::unavailable("the connection was reset")) });
        assert!(!bucket.is_outage(&bucket.unless_away(failing).await.unwrap_err()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_probe_behind_large_answers_is_no_outage() {
        let bucket = Bucket::memory();
        bucket.set_connection(Connection::Hangs);
        let arriving = async {
            for _ in 0..20 {
                tokio::time::sleep(Duration::from_millis(700)).await;
                bucket.inner.requests.availability.note_answer();
            }
            Ok(())
        };
        bucket.unless_away(Box::pin(arriving)).await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_read_of_a_working_bucket_is_no_outage() {
        let bucket = Bucket::memory();
        let long = async {
            tokio::time::sleep(Duration::from_secs(60)).await;
            Ok(7)
        };
        assert_eq!(bucket.unless_away(Box::pin(long)).await.unwrap(), 7);
        assert_eq!(bucket.outage(), None);
    }
}
