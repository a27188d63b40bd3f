//! Scheduled backups, configured by `trefoil.backup`.
//!
//! The destination is the only record of past backups. A restart or a change of leader therefore neither repeats a backup nor overlooks a
//! missing one.

use crate::mount_note::check_mount;
use crate::restored_copy::replaces;
use crate::states::{
    Destination, HostFiles, Keep, NOT_IN_STORAGE, RunOptions, StateSummary, back_up, open_storage, prune,
};
use anyhow::{Context as _, Result, bail};
use base::metrics::{Metric, Registry};
use base::unit::{HOUR_NS, MINUTE_NS, Period, SECOND_NS};
use base::{Backoff, Clock, Warning};
use bucket::Bucket;
use cluster::identity::stored_id;
use cluster::installation::DiskNote;
use config::Config;
use model::BoxFuture;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// Maximum interval between checks of the clock and of leadership. These checks send no requests.
const CHECK_PAUSE: Duration = Duration::from_secs(10);
/// Initial pause before retrying after a failure. It doubles with each attempt.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(900);
const FLUSH_TIMEOUT: Duration = Duration::from_secs(600);
/// A run may always take at least this long before the backup counts as missed.
const RUN_TIME_MIN: Duration = Duration::from_secs(60);
/// A state further in the future than this was recorded with a wrong clock. It must not satisfy the backups that are due before its
/// timestamp.
const CLOCK_TOLERANCE_NS: i64 = 10 * MINUTE_NS;

static COMPLETE_UNTIL: Metric = Metric::gauge(
    "trefoil_backup_complete_timestamp_seconds",
    "Time up to which the newest scheduled backup is complete, on the node that makes the backups.",
    &[],
);

static MISSED: Warning = Warning {
    cause: "a scheduled backup is missing or incomplete",
    fix: "remove the cause that the log names, and the server repeats the backup within 15 minutes",
};

static NOT_PRUNED: Warning = Warning {
    cause: "old backups cannot be removed",
    fix: "remove the cause that the log names, or set trefoil.backup.keep to 0",
};

/// The checked settings of `trefoil.backup`.
#[derive(Clone, Copy, Debug)]
pub struct Schedule {
    interval: Period,
    /// Offset from midnight (UTC) at which one of the backups is due.
    at_ns: i64,
    keep: Option<NonZeroUsize>,
}

impl Schedule {
    /// Checks the settings. Returns `None` if there is no destination.
    ///
    /// # Errors
    /// A setting cannot be honoured.
    pub fn new(config: &Config) -> Result<Option<Self>> {
        let settings = &config.trefoil.backup;
        if settings.destination.is_empty() || Destination::is_url(&settings.destination) {
            // A bucket in a section is rejected also without a destination, because its owner expects backups.
            let url = Some(settings.destination.as_str()).filter(|url| !url.is_empty());
            Destination::store_at(url.unwrap_or("s3://bucket"), config)
                .context("trefoil.backup.destination")?;
        }
        if settings.destination.is_empty() {
            return Ok(None);
        }
        let interval = settings.interval;
        let at = &settings.at;
        if interval.ns() < SECOND_NS {
            bail!("trefoil.backup.interval: {interval} is too short; set at least 1s");
        }
        let number =
            |text: &str, end: u8| text.parse::<u8>().ok().filter(|number| *number < end).map(i64::from);
        let at_ns = at
            .split_once(':')
            .and_then(|(hour, minute)| Some(number(hour, 24)? * HOUR_NS + number(minute, 60)? * MINUTE_NS))
            .with_context(|| {
                format!("trefoil.backup.at: {at:?} is not a time of the day such as \"02:00\"")
            })?;
        Ok(Some(Self { interval, at_ns, keep: NonZeroUsize::new(settings.keep as usize) }))
    }

    /// Like [`Schedule::new`], with the destination. Sends no request.
    ///
    /// # Errors
    /// Also wrong settings of the destination's store, and a destination that is a part of `storage`.
    pub fn with_destination(config: &Config, storage: &Bucket) -> Result<Option<(Self, Destination)>> {
        let Some(schedule) = Self::new(config)? else { return Ok(None) };
        let destination = Destination::open(&config.trefoil.backup.destination, config)?;
        destination.check_apart_from(storage).context("trefoil.backup.destination")?;
        Ok(Some((schedule, destination)))
    }

    /// Returns the most recent time, up to `now_ns`, at which a backup was due.
    fn due_ns(&self, now_ns: i64) -> i64 {
        now_ns.saturating_sub((now_ns - self.at_ns).rem_euclid(self.interval.ns()))
    }
}

/// The interface that scheduled backups need from the server.
pub trait Node: Send + Sync {
    /// Whether this node is the one that makes backups. It is harmless if two nodes both think so.
    fn leads(&self) -> bool;
    fn is_ready(&self) -> bool;
    /// Writes the acknowledged rows of all ingesters to blocks.
    fn flush(&self) -> BoxFuture<'_, base::Result<()>>;
    /// Reads the host files to back up. This does blocking disk I/O.
    fn host_files(&self) -> Result<HostFiles>;
}

/// The scheduled backups of one process.
pub struct ScheduledBackups {
    pub schedule: Schedule,
    pub config: Arc<Config>,
    pub destination: Destination,
    pub node: Arc<dyn Node>,
    pub clock: Clock,
    pub registry: Registry,
}

impl ScheduledBackups {
    /// Makes each backup when it is due, until `stop` completes. `stop` is polled only between runs.
    pub fn run<'a>(&'a self, mut stop: BoxFuture<'a, ()>) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let mut backoff = Backoff::new(RETRY_PAUSE, RETRY_PAUSE_MAX);
            let mut done_ns = None;
            loop {
                let due_ns = self.schedule.due_ns(self.clock.now_ns());
                let mut retry_pause = None;
                if !self.node.leads() {
                    done_ns = None;
                    self.clear_status();
                } else if done_ns != Some(due_ns) {
                    if self.try_backup(due_ns).await {
                        done_ns = Some(due_ns);
                        backoff.reset();
                    } else {
                        retry_pause = Some(backoff.pause());
                    }
                }
                let next_ns = due_ns.saturating_add(self.schedule.interval.ns());
                let until_next = Period(next_ns.saturating_sub(self.clock.now_ns()).max(0)).duration();
                if timeout(retry_pause.unwrap_or(until_next.min(CHECK_PAUSE)), &mut stop).await.is_ok() {
                    return self.clear_status();
                }
            }
        })
    }

    /// Returns whether the backup that was due at `due_ns` exists now.
    async fn try_backup(&self, due_ns: i64) -> bool {
        let made = self.watch(self.make_backup(due_ns)).await;
        self.warn(&MISSED, made.is_err());
        match &made {
            // Prune only after a new backup, which leaves time to correct a `keep` that was lowered by mistake.
            Ok(true) => self.watch(self.remove_old_states()).await,
            Ok(false) => {}
            Err(error) => {
                tracing::error!(destination = %self.destination, "the scheduled backup has failed: {error:#}");
            }
        }
        made.is_ok()
    }

    fn clear_status(&self) {
        self.registry.remove(&COMPLETE_UNTIL, &[]);
        self.warn(&MISSED, false);
        self.warn(&NOT_PRUNED, false);
    }

    fn warn(&self, warning: &'static Warning, holds: bool) {
        self.registry.warnings().set(warning, "", holds);
    }

    /// Waits for `work`, and warns if it takes so long that the next backup is missed.
    async fn watch<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = Box::pin(work);
        let limit = self.schedule.interval.duration().max(RUN_TIME_MIN);
        if let Ok(result) = timeout(limit, &mut work).await {
            return result;
        }
        tracing::error!(destination = %self.destination, "the scheduled backup has not ended within {limit:?}");
        self.warn(&MISSED, true);
        work.await
    }

    /// Adds a state, unless the newest one is complete up to `due_ns`. Returns whether it has added one.
    async fn make_backup(&self, due_ns: i64) -> Result<bool> {
        while !self.node.is_ready() {
            sleep(Duration::from_millis(200)).await;
        }
        let storage = open_storage(&self.config).await?;
        storage.set_clock(self.clock.clone());
        let newest = StateSummary::newest_whole(&self.destination).await?;
        check_mount(&self.destination, &self.config).await?;
        check_installation(&storage, &self.destination, newest.as_ref(), &self.config).await?;
        let current = due_ns..=self.clock.now_ns().saturating_add(CLOCK_TOLERANCE_NS);
        if let Some(until_ns) = newest.as_ref().and_then(|state| state.complete_until_ns) {
            self.show_time(until_ns);
            if current.contains(&until_ns) {
                return Ok(false);
            }
        }
        let started_ns = self.clock.now_ns();
        let flushed = self.flush().await;
        // An incomplete state is better than none, but one for each interval is enough.
        let has_incomplete = newest.is_some_and(|state| current.contains(&state.created_ns));
        if has_incomplete && flushed.is_err() {
            return flushed.map(|()| false);
        }
        let node = self.node.clone();
        let options = RunOptions {
            tenant: None,
            flushed_ns: flushed.is_ok().then_some(started_ns),
            host_files: Some(base::task::run_blocking(move || node.host_files()).await?),
            must_be_complete: has_incomplete,
        };
        let outcome = back_up(&storage, &self.destination, &options, &mut |_, _, _| {}).await?;
        check_mount(&self.destination, &self.config).await?;
        outcome.check_nothing_lost()?;
        flushed?;
        let until_ns = outcome.complete_until_ns.context(NOT_IN_STORAGE)?;
        self.show_time(until_ns);
        let state = outcome.state;
        let blocks = outcome.blocks.blocks;
        let bytes = outcome.blocks.bytes;
        tracing::info!(destination = %self.destination, state, blocks, bytes, "made a backup");
        Ok(true)
    }

    async fn flush(&self) -> Result<()> {
        let flushed = timeout(FLUSH_TIMEOUT, self.node.flush()).await;
        flushed
            .with_context(|| format!("the flush has not ended within {FLUSH_TIMEOUT:?}"))?
            .context("the flush has failed")
    }

    fn show_time(&self, until_ns: i64) {
        self.registry.gauge(&COMPLETE_UNTIL, &[]).set(until_ns as f64 / SECOND_NS as f64);
    }

    async fn remove_old_states(&self) {
        let Some(keep) = self.schedule.keep else { return };
        let pruned = prune(&self.destination, Keep::Complete(keep)).await;
        if let Err(error) = &pruned {
            tracing::error!(destination = %self.destination, "{}: {error:#}", NOT_PRUNED.cause);
        }
        self.warn(&NOT_PRUNED, pruned.is_err());
    }
}

/// Checks that the installation in `storage`, whose settings are `config`, may add to the backup at `destination`.
///
/// # Errors
/// The backup belongs to another installation; errors of both buckets.
pub async fn check_destination(storage: &Bucket, destination: &Destination, config: &Config) -> Result<()> {
    let newest = StateSummary::newest_whole(destination).await?;
    check_installation(storage, destination, newest.as_ref(), config).await
}

/// Rejects a destination whose `newest` state is neither of this installation nor of its predecessor. A test server with a copy
/// of the configuration, or a server that has lost its data, would otherwise prune its backups.
async fn check_installation(
    storage: &Bucket,
    destination: &Destination,
    newest: Option<&StateSummary>,
    config: &Config,
) -> Result<()> {
    let Some(id) = newest.and_then(|state| state.installation.as_deref()) else { return Ok(()) };
    let note = DiskNote::read(Path::new(&config.common.path_prefix));
    if note.is_some_and(|note| note.has(id)) || stored_id(storage).await?.as_deref() == Some(id) {
        return Ok(());
    }
    if replaces(storage, Some(id)).await? {
        return Ok(());
    }
    bail!(
        "{destination} has the backups of another installation, which this server does not add to or prune; choose another \
         destination, or run `trefoil restore --replace` if this server replaces that installation"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::unit::DAY_NS;

    fn schedule(change: impl FnOnce(&mut config::backup::BackupConfig)) -> Result<Option<Schedule>> {
        let mut config = Config::default();
        config.trefoil.backup.destination = "s3://backups/trefoil".to_owned();
        change(&mut config.trefoil.backup);
        Schedule::new(&config)
    }

    #[test]
    fn backups_are_due_at_the_time_of_the_day_and_in_steps_from_it() {
        let nightly = schedule(|_| {}).unwrap().unwrap();
        let day_ns = 20_000 * DAY_NS;
        assert_eq!(nightly.due_ns(day_ns + 2 * HOUR_NS), day_ns + 2 * HOUR_NS);
        assert_eq!(nightly.due_ns(day_ns + 2 * HOUR_NS - 1), day_ns - 22 * HOUR_NS);
        let often =
            schedule(|backup| (backup.interval, backup.at) = (Period(6 * HOUR_NS), "23:30".to_owned()));
        assert_eq!(often.unwrap().unwrap().due_ns(day_ns + 12 * HOUR_NS), day_ns + 690 * MINUTE_NS);
    }

    #[test]
    fn a_setting_that_cannot_be_honoured_is_named() {
        let error =
            |change: fn(&mut config::backup::BackupConfig)| format!("{:#}", schedule(change).unwrap_err());
        assert!(error(|backup| backup.at = "24:00".to_owned()).contains("trefoil.backup.at"));
        assert!(error(|backup| backup.interval = Period(0)).contains("trefoil.backup.interval"));
        let text = error(|backup| backup.destination = "s3://key:hidden@backups".to_owned());
        assert!(text.contains("s3://BUCKET/PREFIX") && !text.contains("hidden"), "{text}");
        let text =
            error(|backup| (backup.destination, backup.s3.bucketnames) = (String::new(), "b".to_owned()));
        assert!(text.contains("name it only in trefoil.backup.destination"), "{text}");
    }
}
