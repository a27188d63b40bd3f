//! Exports each day of each tenant and signal to a bucket. The destination holds all state, so any node can
//! continue.
//!
//! A day is due once it has ended and the configured delay has passed. At each check, `export_tenant` lists
//! the days that the destination already has, and asks the node which days have received late rows.
//! `update_day` then exports each missing day, and writes a new revision of each day whose late rows are not
//! exported yet. The `day` module makes each of these writes safe against crashes and concurrent nodes.

mod day;
mod settings;

pub use settings::Settings;

use crate::{Export, Scope};
use base::budget::Refusal;
use base::metrics::{Metric, Registry};
use base::unit::{ByteSize, DAY_NS};
use base::{ByteBudget, Clock, Error, ErrorKind, Pool, Result, Warning};
use bucket::Bucket;
use day::{Day, DayFolder, Revision, STATE_FOLDER};
use limits::{Limits, TenantLimits};
use model::late_days::{LateDays, LateDaysQuery};
use model::{BoxFuture, Select, Signal, StreamQuery, Tenant, TimeRange};
use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use tokio::sync::Mutex;

static FAILURES: Metric = Metric::counter(
    "trefoil_daily_export_failures_total",
    "Failed attempts of the daily export.",
    &["signal"],
);
static ROWS: Metric = Metric::counter(
    "trefoil_daily_export_rows_total",
    "Log lines, samples and spans that the daily export has written.",
    &["signal"],
);
static PENDING: Metric = Metric::gauge(
    "trefoil_daily_export_pending_days",
    "Days that were due but not exported after the last check, summed over tenants.",
    &["signal"],
);

static FAILING: Warning = Warning {
    cause: "the daily export fails",
    fix: "remove the cause that the log names, and the missed days follow",
};

/// Maximum time between a row's arrival and its flush to a block. Blocks that appear even later are found after a restart.
const FLUSH_DELAY_MAX_NS: i64 = 2 * DAY_NS;

/// After this many failed days for one tenant, a check continues with the next tenant. One damaged day must
/// not block all others.
const FAILED_DAYS_MAX: usize = 3;

const TOO_LARGE: Refusal = Refusal { kind: ErrorKind::Limit, advice: "raise trefoil.query_memory" };

/// The interface that the daily export needs from the server.
pub trait Node: Send + Sync {
    /// Whether the node can read all data.
    fn is_ready(&self) -> bool;
    /// Whether this node is responsible for exporting `signal`. For a short time, two nodes may both think so.
    fn exports(&self, signal: Signal) -> bool;
    /// The tenants with data of `signal`. If a tenant appears late, its earlier days are exported then.
    fn tenants(&self, signal: Signal) -> Vec<Tenant>;
    /// The store of `signal`, without the rows of delete requests.
    fn store(&self, signal: Signal) -> Arc<dyn Select>;
    /// Returns the days that may have received late rows of `signal`.
    fn late_days<'a>(&'a self, signal: Signal, query: &'a LateDaysQuery) -> BoxFuture<'a, Result<LateDays>>;
}

/// The daily export of one node.
pub struct DailyExport {
    pub settings: Settings,
    pub destination: Bucket,
    pub node: Box<dyn Node>,
    /// Limits whose retention periods are 0 while retention is off.
    pub limits: TenantLimits,
    /// Whether retention deletes blocks by total size or to free disk space, in which case the age of deleted data is unpredictable.
    pub has_size_retention: Box<dyn Fn() -> bool + Send + Sync>,
    /// Memory of all queries, of which the export takes at most half.
    pub memory: ByteBudget,
    pub pool: Pool,
    pub clock: Clock,
    pub registry: Registry,
    pub exported: ExportedDays,
}

/// For each signal and tenant, the range of due days that was last found to be fully exported. The destination is not listed again for that
/// tenant until the range changes. This state is classified as `StateKind::Counters`.
#[derive(Default)]
pub struct ExportedDays(Mutex<HashMap<Signal, HashMap<Tenant, Range<i64>>>>);

impl DailyExport {
    /// Exports the days that are due, once every check interval. Never returns.
    pub fn run(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            loop {
                while !self.node.is_ready() || !self.clock.has_confirmed_time() {
                    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
                }
                self.check().await;
                tokio::time::sleep(self.settings.check_interval.duration()).await;
            }
        })
    }

    async fn check(&self) {
        for &signal in &self.settings.signals {
            self.registry.counter(&FAILURES, &[signal.name()]).add(0.0);
            let pending = if self.node.exports(signal) { self.export_signal(signal).await } else { Ok(0) };
            self.registry.warnings().set(&FAILING, signal.name(), !matches!(pending, Ok(0)));
            match pending {
                Ok(days) => self.registry.gauge(&PENDING, &[signal.name()]).set(days as f64),
                Err(error) => {
                    tracing::error!(signal = signal.name(), %error, "the daily export cannot use its destination; check trefoil.daily_export, and if it has never worked, set its `from` so that the missed days are exported");
                    self.registry.counter(&FAILURES, &[signal.name()]).inc();
                }
            }
        }
    }

    /// Exports the due days of `signal` for all tenants. Returns the number of days that remain due, or 0 if
    /// another node has taken over.
    async fn export_signal(&self, signal: Signal) -> Result<usize> {
        let due = self.first_day().await?.0
            ..Day::at(self.clock.confirmed_ns().saturating_sub(self.settings.delay.ns())).0;
        let tenants = if self.settings.tenants.is_empty() {
            self.node.tenants(signal)
        } else {
            self.settings.tenants.clone()
        };
        let mut by_signal = self.exported.0.lock().await;
        let exported = by_signal.entry(signal).or_default();
        let mut pending = 0;
        for tenant in tenants {
            let checked = exported.get(&tenant);
            if checked == Some(&due) {
                continue;
            }
            // After a complete check, only rows received since then can be missing, as well as older rows
            // that had not been flushed yet.
            let received_after_ns = checked.map_or(i64::MIN, |days| days.end * DAY_NS - FLUSH_DELAY_MAX_NS);
            match self.export_tenant(&tenant, signal, due.clone(), received_after_ns).await? {
                None => return Ok(0),
                Some(0) => drop(exported.insert(tenant, due.clone())),
                Some(days) => pending += days,
            }
        }
        Ok(pending)
    }

    /// Exports the `due` days that are not exported yet, or that have received late rows after
    /// `received_after_ns`. Returns the number of days that remain, or `None` if another node has taken over.
    async fn export_tenant(
        &self,
        tenant: &Tenant,
        signal: Signal,
        due: Range<i64>,
        received_after_ns: i64,
    ) -> Result<Option<usize>> {
        let revisions = day::revisions(&self.destination, tenant, signal).await?;
        let range = TimeRange::new(due.start * DAY_NS, due.end.max(due.start) * DAY_NS);
        let query = LateDaysQuery {
            tenant: tenant.clone(),
            range,
            delay_ns: self.settings.delay.ns(),
            received_after_ns,
        };
        let mut failures = 0;
        let mut skipped = 0;
        let late = self.node.late_days(signal, &query).await.unwrap_or_else(|error| {
            failures += 1;
            self.report_failure(tenant, signal, &error, "the daily export cannot look for late data");
            LateDays::new()
        });
        let is_finished = |day: &Day| revisions.get(day).is_some_and(|revision| revision.is_finished);
        // The oldest day goes first, because retention deletes it first.
        let days: Vec<Day> =
            due.map(Day).filter(|day| !is_finished(day) || late.contains_key(&day.0)).collect();
        if revisions.is_empty()
            && let Err(error) = self.check_has_data(tenant).await
        {
            self.report_failure(tenant, signal, &error, "the daily export skips a tenant");
            return Ok(Some(days.len().max(1)));
        }
        for &day in &days {
            let revision = revisions.get(&day).copied().unwrap_or_default();
            // After `FAILED_DAYS_MAX` failures, the remaining days are skipped, except for the newest.
            if !self.node.exports(signal) {
                return Ok(None);
            } else if failures >= FAILED_DAYS_MAX && days.last() != Some(&day) {
                skipped += 1;
            } else if let Err(error) =
                self.update_day(tenant, signal, day, revision, late.get(&day.0).copied()).await
            {
                self.report_failure(tenant, signal, &error, &format!("the daily export of {day} failed"));
                failures += 1;
            }
        }
        Ok(Some(failures + skipped))
    }

    fn report_failure(&self, tenant: &Tenant, signal: Signal, error: &Error, text: &str) {
        tracing::error!(%tenant, signal = signal.name(), %error, "{text}");
        self.registry.counter(&FAILURES, &[signal.name()]).inc();
    }

    /// Completes the newest `revision` of a day. Adds a further revision if the newest does not include the late rows that arrived at
    /// `received_ns`.
    async fn update_day(
        &self,
        tenant: &Tenant,
        signal: Signal,
        day: Day,
        revision: Revision,
        received_ns: Option<i64>,
    ) -> Result<()> {
        let folder = |number| {
            let mut folder = DayFolder::new(&self.destination, tenant, signal, day, number);
            folder.received_ns = received_ns;
            folder
        };
        let newest = folder(revision.number);
        if revision.number == 0 && !revision.is_finished {
            self.export_day(tenant, signal, day, &newest, 0).await?;
        } else if !revision.is_finished {
            self.revise_day(tenant, signal, day, &newest).await?;
        }
        if received_ns.is_some() && received_ns > newest.read_received_ns().await? {
            self.revise_day(tenant, signal, day, &folder(revision.number + 1)).await?;
        }
        Ok(())
    }

    /// Replaces a day's files if the day now has more rows, unless the existing files may contain rows that the store has since deleted.
    async fn revise_day(
        &self,
        tenant: &Tenant,
        signal: Signal,
        day: Day,
        folder: &DayFolder<'_>,
    ) -> Result<()> {
        let age_ns = self.clock.now_ns() - day.range().start_ns;
        // Whether retention cannot have deleted any rows of this day yet.
        let is_whole = !(self.has_size_retention)()
            && Settings::shortest_lifetime_ns(signal, &(self.limits)(tenant)).is_none_or(|ns| age_ns < ns);
        // The number of published rows, or `None` if the files must not be replaced. Then the minimum of
        // `u64::MAX` rows below ends the revision without changing any file.
        let rows = folder.published_rows().await?.filter(|_| is_whole);
        if rows.is_none() && folder.keep_earlier_files().await? {
            let error = Error::invalid(format!(
                "the files of {day} stay as they are, because they were removed, or may have data that the server no longer has; \
                 save the late data with `trefoil export`"
            ));
            self.report_failure(tenant, signal, &error, "the daily export may lack late data");
        }
        self.export_day(tenant, signal, day, folder, rows.map_or(u64::MAX, |rows| rows + 1)).await
    }

    /// Fails for a tenant without data of any signal. Its name may be misspelled, and its empty days would look complete.
    async fn check_has_data(&self, tenant: &Tenant) -> Result<()> {
        if Signal::ALL.into_iter().any(|signal| self.node.tenants(signal).contains(tenant)) {
            return Ok(());
        }
        // A new tenant has only data that is not flushed yet.
        for signal in Signal::ALL {
            let query =
                StreamQuery::new(tenant.clone(), signal, TimeRange::new(0, i64::MAX), self.memory.clone());
            if !self.node.store(signal).label_names(query).await?.is_empty() {
                return Ok(());
            }
        }
        Err(Error::invalid(format!(
            "the tenant {tenant} has no data; correct trefoil.daily_export.tenants, or its export begins when it has some"
        )))
    }

    /// Returns the first day to export: the configured `from`, or else the day before the export first used
    /// this destination.
    async fn first_day(&self) -> Result<Day> {
        // This object is written even if `from` is set, so that an unwritable destination is noticed before a day is due.
        let name = format!("{STATE_FOLDER}/first_day");
        let stored = match day::read(&self.destination, &name).await? {
            Some(stored) => stored,
            None => {
                let yesterday = Day::at(self.clock.confirmed_ns() - DAY_NS);
                self.destination.create(&name, yesterday.to_string().into()).await?;
                self.destination.get(&name).await?
            }
        };
        let first = self.settings.first_day.or_else(|| Day::parse(String::from_utf8_lossy(&stored).trim()));
        first.ok_or_else(|| Error::corrupt(format!("{name} holds no date; set trefoil.daily_export.from")))
    }

    /// Returns a warning if retention by size may have deleted part of `day`. Such retention removes the
    /// oldest rows first, so a day is complete while the day before it still has rows.
    async fn size_warning(&self, tenant: &Tenant, signal: Signal, day: Day) -> Result<Option<&'static str>> {
        if !(self.has_size_retention)() {
            return Ok(None);
        }
        let query = StreamQuery::new(tenant.clone(), signal, Day(day.0 - 1).range(), self.memory.clone());
        Ok(self.node.store(signal).label_names(query).await?.is_empty().then_some(
            "the day before has no data, so retention by size may have deleted some of this day's data too",
        ))
    }

    /// Writes `folder`. See [`DayFolder::write`] for `rows_min`.
    async fn export_day(
        &self,
        tenant: &Tenant,
        signal: Signal,
        day: Day,
        folder: &DayFolder<'_>,
        rows_min: u64,
    ) -> Result<()> {
        let limits =
            Arc::new(Limits { max_querier_bytes_read: ByteSize(0), ..Limits::clone(&(self.limits)(tenant)) });
        let export = Export::of_all_rows(Scope {
            tenant: tenant.clone(),
            signal,
            range: day.range(),
            store: self.node.store(signal),
            limits: limits.clone(),
            memory: self.memory.part("daily export", self.memory.limit_bytes() / 2, TOO_LARGE),
            pool: self.pool.clone(),
        })
        .await?;
        let size_warning = self.size_warning(tenant, signal, day).await?;
        let warning = || {
            let age_ns = self.clock.now_ns() - day.range().start_ns;
            Settings::age_warning(signal, &limits, age_ns).or_else(|| size_warning.map(str::to_owned))
        };
        if let Some(manifest) = folder.write(&export, rows_min, &warning).await? {
            self.registry.counter(&ROWS, &[signal.name()]).add(manifest.rows as f64);
            tracing::info!(%tenant, signal = signal.name(), %day, rows = manifest.rows, "exported a day");
            for warning in &manifest.warnings {
                tracing::warn!(%tenant, signal = signal.name(), %day, %warning, "the daily export may lack data");
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
