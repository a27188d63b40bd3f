//! Reads the observations for a diagnosis from the stores, within the limits of a query.
//! `docs/internals/design/diagnosis.md` says what is read, and within which bounds.
//!
//! `Reader::diagnose` first lists the services and their streams (`Inventory`). `observe` then reads spans,
//! logs, metrics and deployments concurrently, followed by the same time of day one day and one week earlier.
//! The crate `diagnosis` turns the result into a report. A range with too much data is diagnosed in two parts
//! by `overview`.

mod context;
mod deployments;
mod examples;
mod expression;
mod grid;
mod instances;
mod inventory;
mod logs;
mod measures;
mod metric;
pub mod namesakes;
mod overview;
pub mod own_changes;
mod requests;
pub mod service_requests;
mod spans;
pub mod version_labels;
pub mod versions;

use base::{ByteBudget, Clock, Error, ErrorKind, Pool, Result};
use context::Context;
use diagnosis::{Observations, Report};
use integrations::Catalog;
use inventory::Inventory;
use limits::Limits;
use logql::run::limits::{check_length, clip_to_lookback};
use model::{BoxFuture, PerSignal, Select, Tenant, TimeRange};
use namesakes::Services;
use overview::Budget;
use std::sync::Arc;
use tokio::time::Instant;

pub use logs::queries_of_line;

/// Minutes that are read before the same time on an earlier day. Log volumes are read for longer, so that
/// they cover the whole grid of a one-hour diagnosis.
const EARLIER_MINUTES: usize = 50;
const EARLIER_VOLUME_MINUTES: usize = 140;
/// Earlier days are in the bucket, whose outage must not delay the diagnosis of recent data.
const EARLIER_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(10);

/// The stores, with the permissions and limits of one caller.
#[derive(Clone)]
pub struct Reader {
    pub stores: PerSignal<Arc<dyn Select>>,
    pub pool: Pool,
    pub clock: Clock,
    /// At least one.
    pub tenants: Vec<Tenant>,
    pub limits: Arc<Limits>,
    pub memory: ByteBudget,
    /// The integrations, whose `meanings` define what each metric measures.
    pub integrations: Catalog,
    /// Changes to the Trefoil server itself that may explain missing data.
    pub changes: Vec<own_changes::RecordedChange>,
}

/// The subject of a diagnosis.
#[derive(Clone, Debug)]
pub struct Request {
    pub range: TimeRange,
    /// Empty for all environments.
    pub environment: String,
    /// Empty for all namespaces.
    pub namespace: String,
    /// Ids of the findings that users have marked as expected.
    pub expected: Vec<String>,
}

/// A report, with the values by which it can be filtered.
#[derive(Clone, Debug, Default)]
pub struct Diagnosis {
    pub report: Report,
    pub environments: Vec<String>,
    pub namespaces: Vec<String>,
    /// Maps the display names in the report back to services.
    pub services: Arc<Services>,
}

impl Reader {
    /// Reads the range and its baseline, and diagnoses them. A part of the data that exceeds a limit is left out, with a note.
    ///
    /// # Errors
    /// [`ErrorKind::Limit`] for a range beyond `max_query_length`, [`ErrorKind::Cancelled`] after `query_timeout`, and errors of the
    /// stores: data that may be missing must not look like silence.
    pub fn diagnose<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<Diagnosis>> {
        Box::pin(async move {
            let timeout = self.limits.query_timeout;
            if timeout.is_zero() {
                return self.diagnose_within(request, overview::BUDGET, None).await;
            }
            let deadline = Instant::now() + timeout.duration() * 3 / 4;
            let diagnosis = self.diagnose_within(request, overview::BUDGET, Some(deadline));
            tokio::time::timeout(timeout.duration(), diagnosis).await.unwrap_or_else(|_| {
                let text = format!(
                    "the diagnosis took longer than query_timeout ({timeout}); choose a shorter range"
                );
                Err(Error::new(ErrorKind::Cancelled, text))
            })
        })
    }

    /// Diagnoses the range at once, or in two parts if it exceeds `budget`.
    async fn diagnose_within(
        &self,
        request: &Request,
        budget: Budget,
        deadline: Option<Instant>,
    ) -> Result<Diagnosis> {
        check_length(&self.limits, request.range.start_ns, request.range.end_ns)?;
        match Box::pin(overview::divide(self, request, budget)).await? {
            Some(division) => Box::pin(overview::diagnose(self, request, division, deadline)).await,
            None => Ok(Box::pin(self.read_and_diagnose(request)).await?.0),
        }
    }

    async fn read_and_diagnose(&self, request: &Request) -> Result<(Diagnosis, Inventory)> {
        let context = self.context(request.range)?;
        let inventory = Inventory::read(&context, request).await?;
        let observations = observe(&context, &inventory, request).await?;
        let report = self.pool.run(move || diagnosis::diagnose(&observations)).await?;
        let environments = inventory.environments.clone();
        let namespaces = inventory.namespaces.clone();
        // Drops the stream lists, because their memory is accounted for only while the context lives.
        let inventory = Inventory { spans: None, lines: Arc::default(), ..inventory };
        let services = inventory.scope.services.clone();
        Ok((Diagnosis { report, environments, namespaces, services }, inventory))
    }

    /// Oldest time that the tenant may read.
    fn oldest_ns(&self) -> i64 {
        let now_ns = self.clock.now_ns();
        clip_to_lookback(&self.limits, i64::MIN, now_ns, now_ns).unwrap_or(now_ns)
    }

    fn context(&self, range: TimeRange) -> Result<Context<'_>> {
        check_length(&self.limits, range.start_ns, range.end_ns)?;
        let now_ns = self.clock.now_ns();
        let oldest_ns = self.oldest_ns();
        let context = Context::new(self, grid::of_range(range, oldest_ns, now_ns), oldest_ns, now_ns);
        if range.start_ns < oldest_ns {
            let limit = self.limits.max_query_lookback;
            context.note(format!("Data older than max_query_lookback ({limit}) was not read."));
        }
        Ok(context)
    }
}

async fn observe(context: &Context<'_>, inventory: &Inventory, request: &Request) -> Result<Observations> {
    let (traffic, logs, measures, deployments) = futures_util::future::try_join4(
        Box::pin(spans::read(context, inventory)),
        Box::pin(logs::read_within(context, inventory, 1.0)),
        Box::pin(measures::read(context, inventory)),
        Box::pin(deployments::read(context, inventory)),
    )
    .await?;
    let spans::Traffic { collected, is_sample, aggregates, instances } = traffic;
    let mut seen = Observations {
        spans: collected.spans,
        call_conditions: collected.call_conditions,
        aggregates,
        measures,
        deployments,
        ..observations(context, inventory, request)
    };
    let demand = Box::pin(logs.add_to(&mut seen, collected.exceptions, context, inventory)).await?;
    requests::join_instances(&mut seen.instances, instances);
    let read = |days| Box::pin(observe_earlier(context, days, inventory, (&seen, is_sample), &demand));
    let (day, week) = futures_util::future::join(read(1), read(7)).await;
    // A service that has been missing since the day before may be missing because of a change since then.
    let start_ns = day.first().map_or(context.grid, |day| day.grid).start_ns;
    Ok(Observations {
        own_changes: Box::pin(own_changes::read(context, inventory, start_ns)).await?,
        earlier: day.into_iter().chain(week).collect(),
        is_incomplete: context.is_incomplete.load(std::sync::atomic::Ordering::Relaxed),
        notes: context.notes(),
        ..seen
    })
}

/// Reads the same time of day `days` earlier. Returns an empty list if that time may not be read, or if
/// reading fails, which also adds a note.
async fn observe_earlier(
    today: &Context<'_>,
    days: i64,
    inventory: &Inventory,
    (seen, is_sample): (&Observations, bool),
    demand: &logs::earlier::Demand,
) -> Vec<Observations> {
    let Some(context) = today.earlier(days, EARLIER_MINUTES) else { return Vec::new() };
    let read = async {
        let mut all = vec![Box::pin(spans::earlier::read(&context, inventory, seen, is_sample)).await?];
        Box::pin(demand.add_logs(&context, &mut all[0])).await?;
        today.take_over(context);
        if let Some(context) = today.earlier(days, EARLIER_VOLUME_MINUTES) {
            all.push(Observations { grid: context.grid, has_only_volumes: true, ..Observations::default() });
            Box::pin(demand.add_logs(&context, &mut all[1])).await?;
            today.take_over(context);
        }
        Ok(all)
    };
    let late = |_| Err(Error::new(ErrorKind::Cancelled, "reading took too long"));
    tokio::time::timeout(EARLIER_TIMEOUT, read).await.unwrap_or_else(late).unwrap_or_else(|error| {
        let day = if days == 1 { "day" } else { "week" };
        today.note(format!("Nothing was compared with the {day} before: {}.", error.message()));
        Vec::new()
    })
}

/// Observations without data, with the notes of all that was read so far.
fn observations(context: &Context<'_>, inventory: &Inventory, request: &Request) -> Observations {
    Observations {
        grid: context.grid,
        range_start_ns: request.range.start_ns.clamp(context.range.start_ns, context.range.end_ns),
        unsettled_ns: context.unsettled_ns(),
        expected: request.expected.clone(),
        notes: context.notes(),
        environments: inventory.scope.services.environments(),
        selectors: inventory.scope.selectors.clone(),
        ..Observations::default()
    }
}

#[cfg(test)]
mod tests;
