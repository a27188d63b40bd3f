//! Pruning, batches and shards change no result, and memory does not follow the range.

use super::{SECOND, block_on, query};
use crate::query::MetricQuery;
use crate::run::sample::Value;
use crate::run::{MetricAnswer, MetricEngine, MetricOutcome, MetricSeries};
use base::unit::{ByteSize, DAY_NS, HOUR_NS, MINUTE_NS};
use base::{Pool, Result};
use limits::Limits;
use model::row::RowColumnsBuilder;
use model::sample::{Buckets, Histogram, STALE_BITS, Sample};
use model::{
    BoxFuture, Labels, LabelsRef, ReducedRows, RowRef, Run, RunRows, RunStream, Select, Selection,
    SparseTime, Stream, StreamQuery, StreamStats, day_border,
};
use query_shared::eval::window::Steps;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

type SampleList = Vec<(i64, Sample)>;

/// Store whose series are lists of samples. It returns them in runs of `run_ns`, the first two of them exchanged.
#[derive(Clone)]
struct ListStore {
    series: Arc<Vec<(Labels, SampleList)>>,
    run_ns: i64,
    sparse: Option<SparseTime>,
    selections: Arc<AtomicU64>,
}

impl ListStore {
    fn new(series: impl IntoIterator<Item = Vec<(i64, Sample)>>, run_ns: i64) -> Self {
        let labels =
            |number: usize| Labels::from_pairs([("__name__", "m_total"), ("s", number.to_string().as_str())]);
        Self {
            series: Arc::new((0..).map(labels).zip(series).collect()),
            run_ns,
            sparse: None,
            selections: Arc::default(),
        }
    }

    fn evaluate(&self, query: MetricQuery, memory_bytes: u64) -> Result<MetricOutcome> {
        let limits = Limits { max_query_memory: ByteSize(memory_bytes), ..Limits::default() };
        block_on(MetricEngine::new(Arc::new(self.clone()), Pool::inline()).metrics(query, &limits))
    }

    /// Evaluates `text` over all samples at once: a window that needs each sample keeps the whole scan in one batch.
    fn evaluate_plainly(&self, text: &str, steps: Steps) -> MetricOutcome {
        let text = format!("({text}) or (mad_over_time(m_total[10y] @ end()) < 0)");
        let outcome = self.evaluate(at(&text, steps), u64::MAX).unwrap();
        assert!(outcome.samples.peak >= self.series[0].1.len() as u64 / 2, "{text}");
        outcome
    }
}

impl Select for ListStore {
    fn select(&self, selection: Selection) -> RunStream {
        self.selections.fetch_add(1, Relaxed);
        let mut runs = Vec::new();
        for (labels, samples) in &*self.series {
            let until = |ts_ns: i64| samples.partition_point(|sample| sample.0 < ts_ns);
            let selected = &samples[until(selection.range.start_ns)..until(selection.range.end_ns)];
            let mut parts: Vec<_> =
                selected.chunk_by(|a, b| a.0 / self.run_ns == b.0 / self.run_ns).collect();
            if parts.len() > 1 {
                parts.swap(0, 1);
            }
            let stream = Arc::new(Stream::new(labels.clone()));
            let run = |part| Run {
                stream: stream.clone(),
                rows: rows_of(part),
                new_streams: 0,
                bound_ns: i64::MIN,
            };
            runs.extend(parts.into_iter().map(run));
        }
        // The time becomes known after the first runs, as that of a block that is opened late.
        let sparse = self.sparse.filter(|time| selection.range.start_ns <= time.until_ns);
        let report = std::iter::from_fn(move || {
            selection.stats.legacy_sparse.add(sparse?);
            None
        });
        Box::pin(futures_util::stream::iter(runs.into_iter().map(Ok).chain(report)))
    }

    fn streams(&self, _: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        unreachable!("PromQL lists no streams")
    }
}

fn rows_of(samples: &[(i64, Sample)]) -> RunRows {
    let float =
        |(_, sample): &(i64, Sample)| if let Sample::Float(value) = sample { Some(*value) } else { None };
    if let Some(values) = samples.iter().map(float).collect() {
        return RunRows::Reduced(ReducedRows::from_floats(
            samples.iter().map(|sample| sample.0).collect(),
            values,
        ));
    }
    let mut rows = RowColumnsBuilder::default();
    for (ts_ns, sample) in samples {
        let mut body = Vec::new();
        sample.encode(&mut body);
        rows.push(RowRef { ts_ns: *ts_ns, body: &body, metadata: LabelsRef::EMPTY });
    }
    RunRows::Plain(rows.build())
}

/// Seeded numbers.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % limit
    }
}

/// A counter over `length_ns` with rare resets, gaps, markers, exemplars, repeated times and cuts of label aggregation. `sample` makes
/// a sample of its value.
fn troubled_counter(seed: u64, length_ns: i64, sample: impl Fn(i64, f64) -> Sample) -> Vec<(i64, Sample)> {
    let mut random = Random(seed);
    let mut samples = Vec::new();
    let mut ts_ns = 0;
    let mut value = 0.0;
    while ts_ns < length_ns {
        ts_ns += 5 * MINUTE_NS + random.below(3) as i64 * SECOND;
        value += random.below(4) as f64 / 4.0;
        match random.below(1500) {
            0..6 => value = 1.0,
            6..9 => ts_ns += 7 * HOUR_NS,
            9..15 => samples.push((ts_ns - SECOND, sample(ts_ns, f64::from_bits(STALE_BITS)))),
            15..17 => samples.push((ts_ns - SECOND, sample(ts_ns, f64::NAN))),
            17..19 => samples.push((ts_ns, sample(ts_ns, value + 1.0))),
            19..21 => samples.push((ts_ns, Sample::Exemplar(0.5))),
            21..23 => ts_ns = (ts_ns / DAY_NS + 1 + random.below(2) as i64) * DAY_NS + day_border::START_NS,
            23 => {
                ts_ns = (ts_ns / DAY_NS + 1) * DAY_NS;
                samples.push((ts_ns + day_border::END_NS, sample(ts_ns, value)));
                (ts_ns, value) = (ts_ns + DAY_NS + 2 * HOUR_NS, value + 50.0);
            }
            _ => {}
        }
        samples.push((ts_ns, sample(ts_ns, value)));
    }
    samples
}

fn float(_: i64, value: f64) -> Sample {
    Sample::Float(value)
}

/// A histogram with `count` observations, whose schema changes every five days.
fn histogram(ts_ns: i64, count: f64) -> Sample {
    let sum = count;
    let count = if count.is_nan() { 0.0 } else { count };
    let positive = Buckets { spans: vec![(0, 1)], counts: vec![count] };
    let schema = (ts_ns / (5 * DAY_NS) % 2) as i32;
    Sample::Histogram(Box::new(Histogram { schema, count, sum, positive, ..Histogram::default() }))
}

fn at(text: &str, steps: Steps) -> MetricQuery {
    MetricQuery { steps, instant: steps.count() == 1, ..query(text) }
}

fn steps(start_ns: i64, end_ns: i64, count: i64) -> Steps {
    Steps { start_ns, end_ns, step_ns: (end_ns - start_ns) / count }
}

fn series_of(outcome: &MetricOutcome) -> &[MetricSeries] {
    match &outcome.answer {
        MetricAnswer::Vector(series) | MetricAnswer::Matrix(series) => series,
        other => panic!("{other:?}"),
    }
}

/// Asserts that both have the same points, and some. Values may differ by rounding.
fn assert_same(outcome: &MetricOutcome, expected: &MetricOutcome, text: &str) {
    let points = |outcome: &MetricOutcome| -> Vec<(Labels, i64, f64)> {
        let number = |value: &Value| value.float().unwrap_or_else(|| value.histogram().unwrap().count);
        let of_series = |one: &MetricSeries| -> Vec<_> {
            one.points.iter().map(|(ts_ns, value)| (one.labels.clone(), *ts_ns, number(value))).collect()
        };
        series_of(outcome).iter().flat_map(of_series).collect()
    };
    let expected = points(expected);
    let points = points(outcome);
    assert!(!expected.is_empty(), "{text}");
    assert_eq!(points.len(), expected.len(), "{text}");
    for (point, expected) in points.iter().zip(&expected) {
        let is_close = (point.2 - expected.2).abs() <= 1e-12 * expected.2.abs()
            || point.2.is_nan() && expected.2.is_nan();
        assert!(
            (&point.0, point.1) == (&expected.0, expected.1) && is_close,
            "{text}: {point:?}, expected {expected:?}"
        );
    }
}

const FUNCTIONS: [&str; 17] = [
    "rate",
    "increase",
    "delta",
    "irate",
    "idelta",
    "resets",
    "changes",
    "sum_over_time",
    "avg_over_time",
    "count_over_time",
    "min_over_time",
    "max_over_time",
    "last_over_time",
    "first_over_time",
    "ts_of_last_over_time",
    "ts_of_max_over_time",
    "deriv",
];

#[test]
fn functions_have_the_values_that_they_have_over_all_samples() {
    let mixed = |ts_ns: i64, value| {
        if ts_ns / (4 * DAY_NS) % 2 == 0 { float(ts_ns, value) } else { histogram(ts_ns, value) }
    };
    let gauge = |ts_ns: i64, value: f64| {
        Sample::Float(if value.is_nan() { value } else { (ts_ns % 1009) as f64 / 7.0 })
    };
    let length_ns = 20 * DAY_NS;
    let series = [
        troubled_counter(1, length_ns, float),
        troubled_counter(2, length_ns, float),
        troubled_counter(3, length_ns, gauge),
        troubled_counter(4, length_ns, histogram),
        troubled_counter(5, length_ns, mixed),
    ];
    let in_days = ListStore::new(series.clone(), DAY_NS);
    let in_hours = ListStore::new(series, HOUR_NS);
    let whole = steps(DAY_NS, length_ns, 37);
    let shapes =
        [(&in_days, "3h", whole), (&in_days, "3d", whole), (&in_hours, "19d", Steps::instant(length_ns))];
    for (function, (store, range, steps)) in
        FUNCTIONS.iter().flat_map(|function| shapes.map(|shape| (function, shape)))
    {
        let text = format!("{function}(m_total[{range}])");
        assert_same(
            &store.evaluate(at(&text, steps), 1 << 30).unwrap(),
            &store.evaluate_plainly(&text, steps),
            &text,
        );
    }
    for text in [
        "m_total",
        "timestamp(m_total offset 7h)",
        "rate(m_total[2d]) + irate(m_total[1d] offset 1h) * changes(m_total[3d]) + count_over_time(m_total[2d] @ end())",
        "increase(m_total[2h] anchored)",
        "topk(2, m_total) or sum(rate(m_total[1d]))",
    ] {
        assert_same(
            &in_days.evaluate(at(text, whole), 1 << 30).unwrap(),
            &in_days.evaluate_plainly(text, whole),
            text,
        );
    }
}

/// Counters with a sample each minute, and a reset each week.
fn steady_counters(count: usize, length_ns: i64) -> ListStore {
    let sample = |minute: i64| (minute * MINUTE_NS, Sample::Float((minute % 10_000) as f64 * 0.37));
    ListStore::new(vec![(0..=length_ns / MINUTE_NS).map(sample).collect(); count], DAY_NS)
}

#[test]
fn omitted_samples_count_in_the_statistics() {
    let outcome =
        steady_counters(2, DAY_NS).evaluate(at("rate(m_total[6h])", steps(12 * HOUR_NS, DAY_NS, 3)), 1 << 30);
    let counts = outcome.unwrap().samples;
    assert_eq!((counts.queryable, counts.read), (vec![720; 4], vec![720, 480, 480, 480]));
    assert!(counts.peak < 50, "{}", counts.peak);
}

#[test]
fn a_subquery_at_the_times_of_the_samples_has_their_values() {
    let store = steady_counters(2, 9 * DAY_NS);
    for (function, steps) in FUNCTIONS
        .into_iter()
        .zip([steps(4 * DAY_NS, 9 * DAY_NS, 7), Steps::instant(9 * DAY_NS)].iter().cycle())
    {
        let text = format!("{function}(m_total[4d:1m])");
        let expected = store.evaluate_plainly(&format!("{function}(m_total[4d])"), *steps);
        assert_same(&store.evaluate(at(&text, *steps), 1 << 20).unwrap(), &expected, &text);
    }
}

#[test]
fn a_chart_of_a_month_is_read_at_once_in_the_memory_of_three_days() {
    let store = steady_counters(10, 30 * DAY_NS);
    let stats = |days: i64| {
        store.evaluate(at("sum(rate(m_total[45m]))", steps(0, days * DAY_NS, 100)), 1 << 30).unwrap().stats
    };
    let of_days = stats(3);
    let of_month = stats(30);
    assert_eq!(of_month.selections, 1);
    assert!(of_month.peak_memory_bytes <= 2 * of_days.peak_memory_bytes, "{of_days:?} {of_month:?}");
}

#[test]
fn slices_and_batches_give_the_answer_of_one_read_in_a_fraction_of_its_memory() {
    let series =
        |sample: fn(i64, f64) -> Sample| (1..=3).map(move |seed| troubled_counter(seed, 30 * DAY_NS, sample));
    let floats = ListStore::new(series(float), HOUR_NS);
    let histograms = ListStore::new(series(histogram), 3 * HOUR_NS);
    let chart = steps(0, 30 * DAY_NS, 720);
    let end = Steps::instant(30 * DAY_NS);
    for (store, text, steps) in [
        (&floats, "sum(rate(m_total[45m]))", chart),
        (&floats, "increase(m_total[30d])", end),
        (&floats, "count_over_time(m_total[30d]) + irate(m_total[29d])", end),
        (&floats, "max_over_time(count(rate(m_total[20m]))[30d:5m])", end),
        (&histograms, "increase(m_total[30d])", end),
    ] {
        let at_once = store.evaluate(at(text, steps), u64::MAX).unwrap();
        let divided = store.evaluate(at(text, steps), at_once.stats.peak_memory_bytes / 2).unwrap();
        assert!(divided.stats.selections >= 10, "{text}");
        assert_same(&divided, &at_once, text);
    }
}

#[test]
fn a_query_that_does_not_fit_is_divided_by_steps_or_by_series() {
    let store = steady_counters(40, DAY_NS);
    for (text, steps) in [
        ("quantile(0.5, m_total * 2)", steps(0, DAY_NS, 720)),
        ("sum(quantile_over_time(0.5 + 0.4, m_total[1d])) / count(m_total)", Steps::instant(DAY_NS)),
        ("sum(quantile_over_time(0.9, m_total[1h:1m]))", steps(0, DAY_NS, 24)),
    ] {
        let at_once = store.evaluate(at(text, steps), 1 << 30).unwrap();
        let divided = store.evaluate(at(text, steps), 200_000).unwrap();
        assert!(at_once.stats.peak_memory_bytes > 400_000, "{text}");
        assert_same(&divided, &at_once, text);
        assert_eq!(divided.samples.queryable, at_once.samples.queryable, "{text}");
    }
}

#[test]
fn a_query_that_cannot_fit_fails_after_few_selections() {
    let store = steady_counters(40, 2 * DAY_NS);
    for text in ["m_total", "sum(quantile_over_time(0.9, m_total[1d:1m]))"] {
        let before = store.selections.load(Relaxed);
        let error = store.evaluate(at(text, steps(DAY_NS, 2 * DAY_NS, 720)), 200_000).unwrap_err();
        assert!(error.message().starts_with("query memory limit exceeded"), "{error}");
        let selections = store.selections.load(Relaxed) - before;
        assert!(selections < 300, "{text}: {selections}");
    }
}

#[test]
fn series_with_the_same_labels_are_joined_before_they_are_pruned() {
    let mut store = steady_counters(2, DAY_NS);
    let mut series = (*store.series).clone();
    series[1].0 = series[0].0.clone();
    store.series = Arc::new(series);
    let outcome =
        store.evaluate(at("count_over_time(m_total[12h])", Steps::instant(13 * HOUR_NS)), 1 << 30).unwrap();
    assert_eq!(series_of(&outcome)[0].points, [(13 * HOUR_NS, Value::Float(720.0))]);
}

#[test]
fn a_line_is_drawn_only_through_stored_neighbours() {
    let square = |minute: i64| (minute * MINUTE_NS, Sample::Float((minute * minute) as f64));
    let sparse = Some(SparseTime { interval_ns: HOUR_NS, until_ns: 9 * DAY_NS });
    let store = ListStore { sparse, ..ListStore::new([(0..14_400).map(square).collect()], DAY_NS) };
    let text = "avg_over_time(m_total[1d])";
    let steps = steps(DAY_NS, 10 * DAY_NS, 9);
    assert_same(
        &store.evaluate(at(text, steps), 1 << 30).unwrap(),
        &store.evaluate_plainly(text, steps),
        text,
    );
}

#[test]
fn parts_change_no_result_and_threads_no_bit() {
    let scaled = |seed: u64| move |ts_ns, value| float(ts_ns, value * 1.1f64.powi(seed as i32 * 7));
    let series =
        (0..40).map(|seed| troubled_counter(seed, (1 + seed as i64 % 7) * 6 * HOUR_NS, scaled(seed)));
    let mut store = ListStore::new(series, DAY_NS);
    for (number, (labels, _)) in Arc::make_mut(&mut store.series).iter_mut().enumerate() {
        *labels = model::LabelsBuilder::from(labels.as_ref()).set("t", &(number % 3).to_string()).build();
    }
    let operands = ["m_total", "rate(m_total[1h])", "quantile_over_time(1 / 2, m_total[1h])"];
    let operators =
        ["sum", "avg by (t)", "min without (s)", "max", "count by (t)", "group by (s)", "stddev", "-"];
    for text in
        operators.iter().flat_map(|operator| operands.map(|operand| format!("{operator} ({operand})")))
    {
        for steps in [steps(0, 40 * HOUR_NS, 50), Steps::instant(20 * HOUR_NS)] {
            let whole = store.evaluate(at(&text, steps), 1 << 30).unwrap();
            let [one, four] = [1, 4].map(|threads| {
                let engine = MetricEngine::new(Arc::new(store.clone()), Pool::new(threads).unwrap());
                block_on(engine.with_part_points(700).metrics(at(&text, steps), &Limits::default())).unwrap()
            });
            assert_same(&four, &whole, &text);
            assert_eq!(four.samples, whole.samples, "{text}");
            assert_eq!(format!("{:?}", four.answer), format!("{:?}", one.answer), "{text}");
        }
    }
}

#[test]
fn many_large_leaves_are_not_held_at_once() {
    let samples = || (0..10).map(|minute| (minute * MINUTE_NS, Sample::Float(1.0))).collect();
    let store = ListStore::new((0..500).map(|_| samples()), DAY_NS);
    let query = || at(&["sum(-m_total)"; 30].join(" + "), Steps::instant(9 * MINUTE_NS));
    let whole = store.evaluate(query(), 1 << 30).unwrap();
    let limits =
        Limits { max_query_memory: ByteSize(whole.stats.peak_memory_bytes * 3 / 2), ..Limits::default() };
    let engine = MetricEngine::new(Arc::new(store.clone()), Pool::inline()).with_part_points(700);
    assert_same(&block_on(engine.metrics(query(), &limits)).unwrap(), &whole, "a sum of 30 leaves");
}
