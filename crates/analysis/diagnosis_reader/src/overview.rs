//! Diagnoses a range with too much data in two parts: the recent part from all signals, and an overview of
//! the whole range from those metrics that do not grow with pods and traffic. The parts need separate grids,
//! because a signal that covered only the end of a grid would look as if it had just begun.

mod merge;

use crate::context::Context;
use crate::inventory::Inventory;
use crate::metric;
use crate::requests::{self, MetricTraffic};
use crate::{Diagnosis, Reader, Request, deployments, grid, measures, observations, own_changes};
use base::Result;
use base::unit::{HOUR_NS, MINUTE_NS};
use diagnosis::{Observations, Report};
use integrations::meanings::Selector;
use model::time::rfc3339;
use model::{Signal, StreamStats, TimeRange};
use tokio::time::Instant;

/// Longest range that is never divided.
const UNDIVIDED_NS_MAX: i64 = 3 * HOUR_NS;

/// Ages of the hours in which the data rate is measured. The latest hour alone could fall in a night, a
/// weekend or an outage.
const MEASURED_AGES_NS: [i64; 3] = [0, 12 * HOUR_NS, 72 * HOUR_NS];

/// The amount of data that a diagnosis may read, including its baseline.
#[derive(Clone, Copy)]
pub struct Budget {
    pub lines: f64,
    pub spans: f64,
    pub samples: f64,
    /// Series of one metric about pods or processes.
    pub series: f64,
    pub overview_samples: f64,
}

/// The default budget. It stays below the limits of the individual reads, because other hours may have more data than the
/// measured ones.
pub const BUDGET: Budget =
    Budget { lines: 80e6, spans: 200e6, samples: 400e6, series: 25_000.0, overview_samples: 2.5e9 };

/// Share of the budget for the recent part of a divided range. It is small enough for all errors in that part
/// to be searched for messages.
const RECENT_SHARE: f64 = 0.25;
/// Share of a limit on scanned bytes that the plan may use. The rest is a safety margin.
const SCANNED_SHARE: f64 = 0.8;
/// Assumed lifetime of a pod, used to estimate series churn.
const POD_HOURS: f64 = 24.0;

/// The two parts of a range.
pub struct Division {
    recent: TimeRange,
    /// Oldest time that the overview reads, as range or as baseline.
    oldest_ns: i64,
}

fn rows_in(context: &Context<'_>, streams: &[StreamStats]) -> f64 {
    let hour = diagnosis::observations::Grid { step_ns: context.range.length_ns(), steps: 1, ..context.grid };
    grid::rows(hour, streams)[0]
}

/// The number of times that the lines of the grid fit into the tenant's limits on scanned bytes, with a margin.
fn fitting_scans(context: &Context<'_>, lines: &[StreamStats]) -> f64 {
    let limits = &context.reader.limits;
    let mut bytes = grid::zeros(context.grid);
    for run in lines.iter().flat_map(|stats| &stats.runs) {
        grid::spread(context.grid, &mut bytes, (run.min_ns, run.max_ns), run.bytes as f64);
    }
    let limits = [query_shared::engine::split_bytes_max(limits).unwrap_or(0), limits.max_query_bytes_read.0];
    let limit_bytes = limits.into_iter().filter(|bytes| *bytes > 0).min();
    limit_bytes.map_or(f64::INFINITY, |limit| SCANNED_SHARE * limit as f64 / grid::total(&bytes).max(1.0))
}

/// Returns the total number of samples of `selectors` in the grid, and the largest series count of any one
/// selector.
async fn size_of_metrics(context: &Context<'_>, selectors: Vec<Selector>) -> Result<(f64, f64)> {
    let mut samples = 0.0;
    let mut series = 0;
    for selector in selectors {
        let streams = context.streams(Signal::Sample, metric::matchers(&selector)?).await;
        // A metric that exceeds a limit counts as empty, because the diagnosis skips it too, with a note.
        let streams = context.optional(&selector.name, streams)?.unwrap_or_default();
        (samples, series) = (samples + rows_in(context, &streams), series.max(streams.len()));
    }
    Ok((samples, series as f64))
}

/// Returns how many hours `budget` covers at the data rates of the hour before `end_ns`, and the number of samples that an
/// overview reads in that hour.
async fn measure_hour(reader: &Reader, request: &Request, budget: Budget, end_ns: i64) -> Result<(f64, f64)> {
    // These 30 minutes and their baseline make a grid of one hour.
    let hour = reader.context(TimeRange::new(end_ns - 30 * MINUTE_NS, end_ns))?;
    let inventory = Inventory::read(&hour, request).await?;
    // An overview reads only the `lasting` metrics. The `changing` ones have new series with each new pod or
    // process.
    let [lasting, changing] = measures::selectors(&inventory);
    let (lasting, _) = size_of_metrics(&hour, [lasting, requests::selectors(&inventory)].concat()).await?;
    let (changing, series) = size_of_metrics(&hour, changing).await?;
    let spans = inventory.spans.as_ref().map_or(0.0, |streams| rows_in(&hour, streams));
    // The scarcest resource decides. The last term assumes that all series are replaced once in `POD_HOURS`.
    let affordable_hours = (budget.lines / rows_in(&hour, &inventory.lines))
        .min(fitting_scans(&hour, &inventory.lines))
        .min(budget.spans / spans)
        .min(budget.samples / (lasting + changing))
        .min((budget.series / series - 1.0) * POD_HOURS);
    Ok((affordable_hours, lasting))
}

/// Divides the requested range if reading it would exceed `budget`. The data rate is estimated from the
/// indexes, for a few sample hours.
pub async fn divide(reader: &Reader, request: &Request, budget: Budget) -> Result<Option<Division>> {
    let end_ns = request.range.end_ns.min(reader.clock.now_ns());
    let range = TimeRange::new(request.range.start_ns.max(reader.oldest_ns()), end_ns);
    if range.length_ns() <= UNDIVIDED_NS_MAX {
        return Ok(None);
    }
    let mut affordable_hours = f64::INFINITY;
    let mut lasting = 0.0_f64;
    for age_ns in MEASURED_AGES_NS.into_iter().filter(|age_ns| *age_ns < range.length_ns()) {
        let (hours, samples) = measure_hour(reader, request, budget, end_ns - age_ns).await?;
        (affordable_hours, lasting) = (affordable_hours.min(hours), lasting.max(samples));
    }
    // The baseline is as long as the range.
    let ns_of = |hours: f64| (hours as i64).max(1).saturating_mul(HOUR_NS);
    if ns_of(affordable_hours / 2.0) >= range.length_ns() {
        return Ok(None);
    }
    let recent_ns = ns_of(affordable_hours / 2.0 * RECENT_SHARE);
    Ok(Some(Division {
        recent: TimeRange::new(end_ns - recent_ns, end_ns),
        oldest_ns: end_ns.saturating_sub(ns_of(budget.overview_samples / lasting)).max(reader.oldest_ns()),
    }))
}

/// Diagnoses both parts. If the overview is not finished by `deadline`, it is left out with a note.
pub async fn diagnose(
    reader: &Reader,
    request: &Request,
    Division { recent, oldest_ns }: Division,
    deadline: Option<Instant>,
) -> Result<Diagnosis> {
    let (mut diagnosis, inventory) =
        Box::pin(reader.read_and_diagnose(&Request { range: recent, ..request.clone() })).await?;
    let now_ns = reader.clock.now_ns();
    let mut context =
        Context::new(reader, grid::of_range(request.range, oldest_ns, now_ns), oldest_ns, now_ns);
    context.is_overview = true;
    let read = Box::pin(diagnose_overview(&context, &inventory, request));
    let overview = match deadline {
        Some(deadline) => tokio::time::timeout_at(deadline, read).await.ok().transpose()?,
        None => Some(read.await?),
    };
    let [recent_start, start] = [recent.start_ns, request.range.start_ns.max(oldest_ns)].map(rfc3339);
    let note = match overview {
        Some(_) => format!(
            "The range has too much data, so logs, spans, pods and processes were diagnosed only since {recent_start}. \
             Since {start}, the metrics of requests, hosts and queues were diagnosed. Choose a shorter range to see all about an earlier time."
        ),
        None => format!(
            "Only the time since {recent_start} was diagnosed, because the rest has too much data to read within query_timeout. \
             Choose a shorter range to see an earlier time."
        ),
    };
    let whole = TimeRange::new(request.range.start_ns.max(oldest_ns), recent.end_ns);
    diagnosis.report = merge::reports((diagnosis.report, recent), (overview.unwrap_or_default(), whole));
    diagnosis.report.notes.insert(0, note);
    Ok(diagnosis)
}

/// Diagnoses the whole range from metrics and deployments. It reuses the `inventory` of the recent part.
async fn diagnose_overview(
    context: &Context<'_>,
    inventory: &Inventory,
    request: &Request,
) -> Result<Report> {
    let mut counted = MetricTraffic::default();
    counted.read_span_metrics(context, inventory).await?;
    if counted.requests.is_empty() {
        counted.read_others(context, inventory).await?;
    }
    let own_changes = Box::pin(own_changes::read(context, inventory, context.range.start_ns)).await?;
    let measures = Box::pin(measures::read(context, inventory)).await?;
    let deployments = deployments::read(context, inventory).await?;
    let observations = Observations {
        aggregates: counted.take_aggregates(),
        own_changes,
        measures,
        deployments,
        ..observations(context, inventory, request)
    };
    context.reader.pool.run(move || diagnosis::diagnose(&observations)).await
}
