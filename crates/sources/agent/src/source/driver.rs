//! Runs a source: restores its held lines, runs the timers of its stages, retries after errors, restarts after panics, and flushes when
//! the source stops.

use super::job::{Job, JobContext};
use super::plan::SourcePlan;
use super::stop::Stop;
use crate::outbox::Delivery;
use crate::stage::{Flush, StageContext};
use base::{Backoff, Result};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// Time between two checks of the timers of stages.
const FLUSH_INTERVAL: Duration = Duration::from_millis(500);
/// Pauses before a source runs again after an error.
const RETRY_PAUSE_MIN: Duration = Duration::from_secs(1);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(5);
/// An error that keeps occurring is logged again after this time.
const LOG_INTERVAL: Duration = Duration::from_secs(300);

/// A source that has everything it needs, so that starting it cannot fail.
pub struct PreparedSource {
    driver: Arc<Driver>,
    job: Job,
}

/// A source that runs. Dropping it stops the source without waiting for it.
pub struct RunningSource {
    driver: Arc<Driver>,
    stop: watch::Sender<bool>,
    task: JoinHandle<()>,
}

struct Driver {
    plan: SourcePlan,
    context: JobContext,
    stages: StageContext,
    has_ended: AtomicBool,
}

impl PreparedSource {
    /// Builds the stages of a source and lets it prepare.
    ///
    /// # Errors
    /// The errors of [`SourcePlan::new_job`] and [`super::Source::prepare`].
    pub fn new(mut plan: SourcePlan, context: &JobContext, stages: &StageContext) -> Result<Self> {
        let job = plan.new_job(context, stages)?;
        plan.source.prepare(&job)?;
        let context = context.clone();
        let stages = stages.clone();
        Ok(Self {
            driver: Arc::new(Driver { plan, context, stages, has_ended: AtomicBool::new(false) }),
            job,
        })
    }

    pub fn start(self) -> RunningSource {
        let Self { driver, job } = self;
        let (stopping, stop) = Stop::new();
        let own = driver.clone();
        let mut job = Some(job);
        let mut run = move || {
            let own = own.clone();
            let job = job.take();
            let stop = stop.clone();
            async move {
                own.run(job, stop).await;
                own.has_ended.store(true, Ordering::Release);
                own.context.source_end.notify_one();
            }
        };
        let task = if driver.plan.source.can_restart() {
            base::task::spawn_restarting(driver.plan.kind, run)
        } else {
            base::task::spawn(driver.plan.kind, run())
        };
        RunningSource { driver, stop: stopping, task }
    }
}

impl RunningSource {
    pub fn plan(&self) -> &SourcePlan {
        &self.driver.plan
    }

    /// Whether the source has ended by itself, as standard input does.
    pub fn is_finished(&self) -> bool {
        self.driver.has_ended.load(Ordering::Acquire)
    }

    /// Stops all `sources` at once, and waits until they have handed over their last data.
    pub async fn stop_all(sources: Vec<Self>) {
        for source in &sources {
            source.stop.send_replace(true);
        }
        for Self { driver, task, .. } in sources {
            if let Err(error) = task.await {
                tracing::error!(job = %driver.plan.name, %error, "a source panicked");
            }
            driver.context.sources.remove_job(&driver.plan.name);
        }
    }
}

impl Driver {
    /// Runs the source until it ends. `job` is `None` on a restart after a panic.
    async fn run(&self, job: Option<Job>, mut stop: Stop) {
        let job = if job.is_some() { job } else { self.job_after_panic(stop.clone()).await };
        let Some(job) = job.map(Arc::new) else { return };
        tokio::select! {
            () = job.graph().wait_for_metadata() => {}
            () = stop.wait() => {}
        }
        if self.plan.source.rereads_held_lines() {
            return self.run_with_retries(&job, stop).await;
        }
        job.restore().await;
        // Dropping `running` sets `ended`, which stops the timers when the source has ended.
        let (running, mut ended) = Stop::new();
        let source = async {
            self.run_with_retries(&job, stop).await;
            drop(running);
        };
        // A flush is never cancelled, because that would lose the lines that the stages have just released.
        let has_timers = job.pipeline.lock().can_keep();
        let timers = async {
            while has_timers && !ended.is_set() {
                ended.sleep(FLUSH_INTERVAL).await;
                job.flush(Flush::Idle(job.clock.now_ns())).await;
            }
        };
        tokio::join!(source, timers);
        job.close().await;
    }

    async fn run_with_retries(&self, job: &Arc<Job>, mut stop: Stop) {
        let name = self.plan.source.status_name().unwrap_or(&job.name);
        let mut pauses = Backoff::new(RETRY_PAUSE_MIN, RETRY_PAUSE_MAX);
        let mut logged: Option<(String, Instant)> = None;
        while let Err(error) = self.plan.source.run(job.clone(), stop.clone()).await {
            let error = error.to_string();
            job.note_error(name, &error);
            if logged.as_ref().is_none_or(|(last, at)| *last != error || at.elapsed() > LOG_INTERVAL) {
                tracing::error!(job = %job.name, %error, "a source cannot be read; trying again");
                logged = Some((error, Instant::now()));
            }
            stop.sleep(pauses.pause()).await;
            if stop.is_set() {
                return;
            }
            // The next run reads its positions from the outbox.
            job.wait_until_stored().await;
            job.note_start(name);
        }
    }

    /// Creates a job with fresh stages, because the old ones may have panicked in the middle of a line.
    /// Returns `None` if the source is stopped first.
    async fn job_after_panic(&self, mut stop: Stop) -> Option<Job> {
        self.context.intake.store(Delivery::default()).await;
        while !stop.is_set() {
            match self.plan.new_job(&self.context, &self.stages) {
                Ok(job) => return Some(job),
                Err(error) => {
                    tracing::error!(job = %self.plan.name, %error, "cannot restart a source; trying again");
                }
            }
            stop.sleep(RETRY_PAUSE_MAX).await;
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source::Source;
    use crate::source::plan::Emits;
    use model::BoxFuture;
    use std::sync::atomic::AtomicUsize;

    struct Unreliable(Arc<AtomicUsize>);

    impl Source for Unreliable {
        fn run(&self, _: Arc<Job>, _: Stop) -> BoxFuture<'_, Result<()>> {
            Box::pin(async move {
                match self.0.fetch_add(1, Ordering::Relaxed) {
                    0 => panic!("on purpose"),
                    1 => Err(base::Error::unavailable("on purpose")),
                    _ => Ok(()),
                }
            })
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_source_starts_again_after_a_panic_and_after_an_error() {
        let dir = tempfile::tempdir().unwrap();
        let starts = Arc::new(AtomicUsize::new(0));
        let plan = SourcePlan::new("test", Emits::Lines, None, Box::new(Unreliable(starts.clone())));
        let context = JobContext::for_test(dir.path());
        let running = PreparedSource::new(plan, &context, &StageContext::default()).unwrap().start();
        running.task.await.unwrap();
        assert_eq!(starts.load(Ordering::Relaxed), 3);
        assert!(context.sources.all().iter().all(|source| source.error.is_none()));
        base::task::check().unwrap();
    }
}
