//! Reduces the samples of a metric to one value for each step, while they are read.
//!
//! PromQL would hold all samples at once, and its `increase` needs windows of several samples, which blur the
//! start of a failure.
//!
//! `Reducer` keeps a `Partial` for each series. `Partial::add_run` adds the samples of one run to their
//! steps, and `Partial::finish` adds the increases between runs and corrects both ends of a counter. An
//! increase is split by time: if a counter grows by 30 between two samples, and a third of that interval lies
//! in one step, that step gets 10.

mod native;

pub use native::HistogramPart;

use crate::context::{Context, Sink, too_many};
use crate::grid::{self, spread};
use base::unit::{MINUTE_NS, SECOND_NS};
use base::{Lease, Result};
use diagnosis::observations::{Grid, Series};
use hashbrown::HashMap;
use integrations::meanings::Selector;
use model::{
    Labels, MatchOp, Matcher, Projection, Reduction, Run, Selection, Signal, TimeRange, decode_float,
};
use std::sync::Arc;

/// Maximum number of series of one metric, unless `cardinality_limit` is lower.
pub const SERIES_MAX: usize = 50_000;
/// Maximum number of samples of one metric. An overview has a deadline instead.
const SAMPLES_MAX: usize = 500_000_000;
/// Margin around the grid that is also read, to find the samples just before and after it.
const MARGIN_NS: i64 = 2 * MINUTE_NS;
/// Assumed scrape interval of a series that has only one sample.
const INTERVAL_NS: i64 = 15 * SECOND_NS;
/// A counter is taken to belong to a newly started process if its first value is at most this many times its
/// usual increase per sample.
const FIRST_INCREASES_MAX: f64 = 2.0;
/// Bytes of a series besides its labels and values.
const SERIES_BYTES: usize = 256;

/// How samples are reduced to one value per step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reading {
    /// Mean of the samples; NaN without one.
    Gauge,
    /// Increase of a counter. The increase between two samples is spread evenly over the time between them.
    Increase,
    /// Increase per second; NaN before the first sample and after the last.
    Rate,
    /// Increase of a counter of rare events, in the step of the sample that shows it.
    Events,
    /// Number of times that a start timestamp has advanced, which counts restarts.
    Starts,
}

/// The series of a metric, sorted by labels, and their memory.
pub struct Metric {
    pub series: Vec<(Labels, Series)>,
    _memory: Lease,
}

/// Unix nanoseconds and value.
type Point = (i64, f64);

/// The state of one series while its runs are being read.
struct Partial {
    values: Series,
    /// Number of samples in each step. Only gauges use it.
    counts: Vec<u32>,
    /// First and last sample of each run. Runs come in any order, so the increases between them are added at the end.
    ends: Vec<(Point, Point)>,
    /// The two newest samples, the older one first.
    newest: [Option<Point>; 2],
}

struct Reducer {
    grid: Grid,
    reading: Reading,
    /// Set if native histograms are read instead of floats.
    part: Option<HistogramPart>,
    /// Keyed by the tenant's index and the labels of the series.
    series: HashMap<(usize, Labels), Partial>,
    series_max: usize,
    samples: usize,
    samples_max: usize,
    memory: Lease,
}

pub fn matchers(selector: &Selector) -> Result<Vec<Matcher>> {
    Ok([&selector.conditions[..], &[Matcher::new("__name__", MatchOp::Equal, &selector.name)?]].concat())
}

/// Reads `part` of the native histograms of `selector`, or its floats if `part` is `None`.
pub async fn read(
    context: &Context<'_>,
    selector: &Selector,
    part: Option<HistogramPart>,
    reading: Reading,
    series_max: usize,
) -> Result<Metric> {
    let margin_ns = if reading == Reading::Gauge { 0 } else { MARGIN_NS };
    let range =
        TimeRange::new(context.range.start_ns - margin_ns, context.range.end_ns.saturating_add(margin_ns));
    let selection = Selection {
        matchers: matchers(selector)?,
        projection: Projection { body: true, metadata: false },
        reduction: Some(Arc::new(Reduction::floats())),
        ..context.selection(Signal::Sample, range)?
    };
    let limit = context.reader.limits.cardinality_limit;
    let series_max = if limit == 0 { series_max } else { series_max.min(limit) };
    let grid = context.grid;
    let memory = context.lease()?;
    let now_ns = context.now_ns;
    let samples_max = if context.is_overview { usize::MAX } else { SAMPLES_MAX };
    let reducer =
        Reducer { grid, reading, part, series: HashMap::new(), series_max, samples: 0, samples_max, memory };
    let reducer = context.scan(selection, reducer).await?;
    context.reader.pool.run(move || reducer.finish(now_ns)).await
}

impl Sink for Reducer {
    fn add(&mut self, tenant: usize, run: &Run) -> Result<()> {
        self.samples += run.rows.len();
        if self.samples > self.samples_max {
            return Err(too_many(self.samples_max, "samples"));
        }
        if let Some(part) = self.part {
            let histograms = native::Histograms::of_run(run);
            for (labels, values) in histograms.series(part, &run.stream.labels) {
                self.add_values(tenant, labels, &histograms.ts_ns, &values)?;
            }
            return Ok(());
        }
        let labels = run.stream.labels.clone();
        if let Some((ts_ns, values)) = run.rows.floats() {
            return self.add_values(tenant, labels, ts_ns, values);
        }
        let values: Vec<f64> =
            run.rows.rows().map(|row| decode_float(row.body).unwrap_or(f64::NAN)).collect();
        self.add_values(tenant, labels, run.rows.ts_ns(), &values)
    }
}

impl Reducer {
    fn add_values(&mut self, tenant: usize, labels: Labels, ts_ns: &[i64], values: &[f64]) -> Result<()> {
        let grid = self.grid;
        let reading = self.reading;
        let key = (tenant, labels);
        let mut bytes = size_of::<(Point, Point)>();
        if !self.series.contains_key(&key) {
            if self.series.len() >= self.series_max {
                return Err(base::Error::limit(format!("there are more than {} series", self.series_max)));
            }
            bytes += SERIES_BYTES + key.1.bytes().len() + grid.steps * (size_of::<f64>() + size_of::<u32>());
        }
        self.memory.grow(bytes as u64)?;
        let partial = self.series.entry(key).or_insert_with(|| Partial {
            values: grid::zeros(grid),
            counts: vec![0; if reading == Reading::Gauge { grid.steps } else { 0 }],
            ends: Vec::new(),
            newest: [None; 2],
        });
        partial.add_run(grid, reading, ts_ns, values);
        Ok(())
    }

    fn finish(self, now_ns: i64) -> Metric {
        let Self { grid, reading, series, memory, .. } = self;
        let mut partials: Vec<(Labels, Partial)> =
            series.into_iter().map(|((_, labels), one)| (labels, one)).collect();
        partials.sort_by(|a, b| a.0.cmp(&b.0));
        let target =
            |labels: &Labels| ["job", "instance"].map(|name| labels.get(name).unwrap_or_default().to_owned());
        let mut target_starts: HashMap<[String; 2], i64> = HashMap::new();
        for (labels, partial) in &mut partials {
            partial.ends.sort_by_key(|(first, _)| first.0);
            if let Some(((first_ns, _), _)) = partial.ends.first() {
                let start_ns = target_starts.entry(target(labels)).or_insert(*first_ns);
                *start_ns = (*start_ns).min(*first_ns);
            }
        }
        let series = partials.into_iter().map(|(labels, partial)| {
            let target_start_ns = target_starts.get(&target(&labels)).copied().unwrap_or(i64::MAX);
            (labels, partial.finish(grid, reading, target_start_ns, now_ns))
        });
        Metric { series: series.collect(), _memory: memory }
    }
}

impl Partial {
    fn add_run(&mut self, grid: Grid, reading: Reading, ts_ns: &[i64], values: &[f64]) {
        // Skips staleness markers, which are NaN.
        let mut points =
            ts_ns.iter().copied().zip(values.iter().copied()).filter(|(_, value)| value.is_finite());
        if reading == Reading::Gauge {
            for (step, value) in points.filter_map(|(ts_ns, value)| Some((grid.step_of(ts_ns)?, value))) {
                self.values[step] += value;
                self.counts[step] += 1;
            }
            return;
        }
        let Some(first) = points.next() else { return };
        let mut before_last = None;
        let mut last = first;
        // Fast path: in a long grid, most samples fall into the same step as their predecessor, so their
        // increase need not be split.
        let is_spread = matches!(reading, Reading::Increase | Reading::Rate);
        let mut step = 0;
        let mut step_end_ns = i64::MIN;
        for point in points {
            if point.0 < step_end_ns {
                self.values[step] += increase(last.1, point.1);
            } else {
                self.add_increase(grid, reading, last, point);
                if let Some(next) = grid.step_of(point.0).filter(|_| is_spread) {
                    (step, step_end_ns) = (next, grid.start_of(next + 1));
                }
            }
            (before_last, last) = (Some(last), point);
        }
        self.ends.push((first, last));
        let mut newest = [self.newest[0], self.newest[1], before_last, Some(last)];
        newest.sort_by_key(|point| point.map(|(ts_ns, _)| ts_ns));
        self.newest = [newest[2], newest[3]];
    }

    fn add_increase(&mut self, grid: Grid, reading: Reading, from: Point, to: Point) {
        let amount = match reading {
            // Tolerates 2 seconds, because a start time that is computed from the boot time jitters.
            Reading::Starts => f64::from(u8::from(to.1 > from.1 + 2.0)),
            _ => increase(from.1, to.1),
        };
        if amount > 0.0 {
            let from_ns = if matches!(reading, Reading::Events | Reading::Starts) { to.0 } else { from.0 };
            spread(grid, &mut self.values, (from_ns, to.0), amount);
        }
    }

    /// Returns the final value of each step. `target_start_ns` is the earliest sample time among all series
    /// with the same job and instance.
    fn finish(mut self, grid: Grid, reading: Reading, target_start_ns: i64, now_ns: i64) -> Series {
        let ends = std::mem::take(&mut self.ends);
        ends.windows(2).for_each(|pair| self.add_increase(grid, reading, pair[0].1, pair[1].0));
        // The first and the last sample of the series.
        let life = ends.first().map(|(first, _)| *first).zip(self.newest[1]);
        match (reading, life) {
            (Reading::Gauge, _) => {
                self.values.iter_mut().zip(&self.counts).for_each(|(sum, count)| *sum /= f64::from(*count));
            }
            (Reading::Rate, _) => {
                // The divisor is the part of each step that lies between the first and the last sample. Steps
                // outside get 0 / 0, which is NaN.
                let mut seconds = grid::zeros(grid);
                if let Some(((first_ns, _), (last_ns, _))) = life {
                    spread(grid, &mut seconds, (first_ns, last_ns), (last_ns - first_ns) as f64 / 1e9);
                }
                self.values.iter_mut().zip(seconds).for_each(|(value, seconds)| *value /= seconds);
            }
            (Reading::Increase, Some((first, last))) => {
                let interval_ns = self.newest[0].map_or(INTERVAL_NS, |before| last.0 - before.0);
                // A counter that appears later than the other series of its target began at 0, as an error counter does with the
                // first error.
                let is_late = first.0.saturating_sub(target_start_ns) > interval_ns / 2;
                // The counter of a new process began at 0 too. Without its first value, a release would look like a drop of
                // traffic.
                let usual_increase =
                    grid::total(&self.values) * interval_ns as f64 / (last.0 - first.0).max(1) as f64;
                let is_young =
                    first.0 - interval_ns > grid.start_ns && first.1 <= FIRST_INCREASES_MAX * usual_increase;
                if is_late || is_young {
                    spread(grid, &mut self.values, (first.0 - interval_ns, first.0), first.1.max(0.0));
                }
                // The next sample is not due yet, so the last increase is extrapolated. Otherwise traffic would seem to fall.
                let waited_ns = now_ns.saturating_sub(last.0);
                let is_alive = waited_ns > 0 && waited_ns < interval_ns.min(MARGIN_NS) * 3 / 2;
                if let Some(before) = self.newest[0].filter(|_| is_alive) {
                    let amount = increase(before.1, last.1) * waited_ns as f64 / interval_ns as f64;
                    spread(grid, &mut self.values, (last.0, now_ns), amount);
                }
            }
            _ => {}
        }
        self.values
    }
}

/// Returns a counter's increase between two samples. A decrease is treated as a reset to 0.
fn increase(from: f64, to: f64) -> f64 {
    if to >= from { to - from } else { to.max(0.0) }
}
