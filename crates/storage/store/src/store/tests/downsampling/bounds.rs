//! The bounds that `docs/reference/retention.md` promises, checked against the samples that were sent.

use super::*;
use crate::MetricType;
use model::sample::{Buckets, Histogram, STALE_BITS, Sample, is_stale};
use model::{PinnedRows, PinnedSelection, ReadPins};
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// The samples begin two hours before a midnight.
const FIRST_NS: i64 = START_NS - 2 * HOUR_NS;
const LENGTH_NS: i64 = 5 * HOUR_NS;
const WINDOWS_MINUTES: [i64; 3] = [1, 60, 170];

const COUNTERS: [&str; 4] = ["declared", "crashing", "requests_total", "latency"];
/// Series that change rarely, or that no rule or only a pin selects.
const EXACT: [&str; 5] = ["up", "idle", "rare", "other", "pinned"];

/// Values by the label `series`, and the time.
type Points = BTreeMap<(String, i64), f64>;
type SampleList = Vec<(i64, f64)>;

struct Random(u64);

impl Random {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % limit
    }
}

/// A series with missed scrapes, long gaps and staleness markers. Its samples are up to `jitter_ms` late.
fn scraped(
    random: &mut Random,
    (spacing_ns, jitter_ms): (i64, u64),
    mut next: impl FnMut(&mut Random, i64, f64) -> f64,
) -> SampleList {
    let mut samples = Vec::new();
    let mut value = 1.0;
    let mut at = 0;
    while at < LENGTH_NS / spacing_ns {
        let ts_ns =
            FIRST_NS + at * spacing_ns + 3 * SECOND_NS + random.below(jitter_ms + 1) as i64 * 1_000_000;
        value = next(random, at, value);
        let event = random.below(600);
        samples.push((ts_ns, if event == 0 { f64::from_bits(STALE_BITS) } else { value }));
        at += match event {
            0..3 => 2 + random.below(100) as i64,
            3..6 => 2,
            _ => 1,
        };
    }
    samples
}

fn series(seed: u64) -> BTreeMap<&'static str, SampleList> {
    let random = &mut Random(seed);
    let regular = (STEP_NS, 0);
    let late = (STEP_NS, 700);
    let counter = |resets_in: u64| {
        move |random: &mut Random, at: i64, value: f64| match random.below(resets_in) {
            0 => 0.0,
            _ => value + random.below(if at % 300 < 30 { 200 } else { 10 }) as f64,
        }
    };
    let noise = |random: &mut Random, at: i64, _| 50.0 * (at as f64 / 57.3).sin() + random.below(100) as f64;
    let outages = |_: &mut Random, at: i64, _| f64::from(at % 97 > 3);
    BTreeMap::from([
        ("declared", scraped(random, late, counter(400))),
        ("crashing", scraped(random, regular, counter(30))),
        ("requests_total", scraped(random, (MINUTE_NS, 0), counter(100))),
        ("latency", scraped(random, regular, counter(400))),
        ("temperature", scraped(random, late, noise)),
        ("queue", scraped(random, regular, |random, _, _| random.below(30).saturating_sub(24).pow(4) as f64)),
        ("up", scraped(random, regular, outages)),
        ("idle", scraped(random, (10 * MINUTE_NS, 0), |_, at, _| (at / 13) as f64)),
        ("rare", scraped(random, (80 * MINUTE_NS, 0), noise)),
        ("other", scraped(random, late, noise)),
        ("pinned", scraped(random, late, noise)),
    ])
}

async fn write(store: &Store, series: &BTreeMap<&str, SampleList>, received_ns: i64) {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, received_ns);
    for (name, samples) in series {
        for &(ts_ns, count) in samples {
            let positive = Buckets { spans: vec![(1, 2)], counts: vec![count / 4.0, count * 0.75] };
            let histogram = Histogram { count, sum: 2.0 * count, positive, ..Histogram::default() };
            let is_histogram = *name == "latency" && !is_stale(count);
            let mut body = Vec::new();
            let sample =
                if is_histogram { Sample::Histogram(Box::new(histogram)) } else { Sample::Float(count) };
            sample.encode(&mut body);
            batch.add_row(RowRef { ts_ns, body: &body, metadata: LabelsRef::EMPTY });
        }
        batch.end_stream(Labels::from_pairs([("__name__", *name), ("series", *name)]).as_ref());
    }
    write_unchecked(store, batch.build()).await;
}

/// The answer at each multiple of 20 minutes. A histogram is replaced by its count.
async fn points(store: &Arc<Store>, text: &str) -> Points {
    let steps = Steps { start_ns: FIRST_NS, end_ns: FIRST_NS + LENGTH_NS, step_ns: 20 * MINUTE_NS };
    let mut points = Points::new();
    for series in answer_at(store, text, steps).await {
        for (ts_ns, value) in &series.points {
            let value = value.float().unwrap_or_else(|| value.histogram().unwrap().count);
            points.insert((series.labels.get("series").unwrap().to_owned(), *ts_ns), value);
        }
    }
    points
}

/// The query of all series with `function`, or of their plain values if that is empty.
fn query(function: &str, minutes: i64) -> String {
    let all = r#"{series!=""}"#;
    if function.is_empty() { all.to_owned() } else { format!("{function}({all}[{minutes}m])") }
}

/// Answers by function and window in minutes.
async fn answers(store: &Arc<Store>) -> BTreeMap<(&'static str, i64), Points> {
    let mut answers = BTreeMap::from([(("", 0), points(store, &query("", 0)).await)]);
    for function in
        ["count_over_time", "resets", "increase", "irate", "avg_over_time", "min_over_time", "max_over_time"]
    {
        for minutes in WINDOWS_MINUTES {
            answers.insert((function, minutes), points(store, &query(function, minutes)).await);
        }
    }
    answers
}

fn between(samples: &[(i64, f64)], before_ns: i64, end_ns: i64) -> SampleList {
    samples
        .iter()
        .copied()
        .filter(|(ts_ns, value)| before_ns < *ts_ns && *ts_ns <= end_ns && !is_stale(*value))
        .collect()
}

fn extremes(values: impl Iterator<Item = f64>) -> (f64, f64) {
    values
        .fold((f64::INFINITY, f64::NEG_INFINITY), |(least, most), value| (least.min(value), most.max(value)))
}

fn increase(pair: &[(i64, f64)]) -> f64 {
    if pair[1].1 < pair[0].1 { pair[1].1 } else { pair[1].1 - pair[0].1 }
}

/// The least and the greatest value that the guide permits after `intervals_ns` were applied. `before` is the answer before.
fn bounds(
    (function, window_ns): (&str, i64),
    (name, samples): (&str, &[(i64, f64)]),
    (end_ns, before): (i64, f64),
    intervals_ns: &[i64],
) -> (f64, f64) {
    let Some(&interval_ns) = intervals_ns.last() else { return (before, before) };
    let is_counter = COUNTERS.contains(&name);
    let margin_ns = interval_ns + 2 * if name == "requests_total" { MINUTE_NS } else { STEP_NS };
    let [inner, own, outer] =
        [-margin_ns, 0, margin_ns].map(|ns| between(samples, end_ns - window_ns - ns, end_ns + ns));
    let [(inner_least, inner_most), (least, most)] =
        [&inner, &outer].map(|samples| extremes(samples.iter().map(|sample| sample.1)));
    let is_aligned = end_ns % interval_ns == 0 && window_ns % interval_ns == 0;
    match function {
        _ if EXACT.contains(&name) => (before, before),
        "count_over_time" => (before, before),
        "" if is_aligned => (before, before),
        "resets" if is_counter => (before, before),
        "increase" if is_counter => {
            let [inner, outer] = [inner, outer].map(|samples| samples.windows(2).map(increase).sum::<f64>());
            (inner, outer * (1.0 + 2.2 / (own.len() - 1) as f64))
        }
        "irate" if is_counter => {
            let rates = outer.windows(2).map(|pair| increase(pair) * 1e9 / (pair[1].0 - pair[0].0) as f64);
            let (least, most) = extremes(rates);
            (least * 0.999, most * 1.001)
        }
        "avg_over_time" if is_aligned && !is_counter => {
            let magnitude = own.iter().map(|sample| sample.1.abs()).sum::<f64>() / own.len() as f64;
            let error = (1.01f64.powi(intervals_ns.len() as i32) - 1.0) * magnitude;
            (before - error, before + error)
        }
        "" | "avg_over_time" => (least, most),
        "min_over_time" => (least, inner_least.min(most)),
        "max_over_time" => (inner_most.max(least), most),
        _ => (f64::NEG_INFINITY, f64::INFINITY),
    }
}

async fn check(
    store: &Arc<Store>,
    series: &BTreeMap<&str, SampleList>,
    before: &BTreeMap<(&str, i64), Points>,
    intervals_ns: &[i64],
) {
    for ((function, minutes), before) in before {
        let mut after = points(store, &query(function, *minutes)).await;
        // A window with too few samples may have gained an increase.
        let is_short = |name: &str| *minutes == 1 && ["requests_total", "idle"].contains(&name);
        after.retain(|key, _| before.contains_key(key) || !(*function == "increase" && is_short(&key.0)));
        assert_eq!(Vec::from_iter(before.keys()), Vec::from_iter(after.keys()), "{function} {minutes}");
        for (((name, end_ns), before), after) in before.iter().zip(after.into_values()) {
            let window = (*function, minutes * MINUTE_NS);
            let samples = &series[name.as_str()];
            let (least, most) =
                bounds(window, (name.as_str(), samples.as_slice()), (*end_ns, *before), intervals_ns);
            let rounding = 1e-9 * after.abs().max(1.0);
            let minute = (end_ns - FIRST_NS) / MINUTE_NS;
            assert!(
                (least - rounding..=most + rounding).contains(&after),
                "{function}({name}[{minutes}m]) at minute {minute} was {before} and is {after}, not {least} to {most}, after {intervals_ns:?}"
            );
        }
    }
}

/// Checks that a query which restores only some samples answers as one that restores all.
async fn check_partial_restoration(store: &Arc<Store>) {
    for function in ["rate", "irate", "changes", "sum_over_time", "min_over_time", "first_over_time"] {
        let text = query(function, 50);
        let of_all = format!(r#"{text} or (mad_over_time({{series!=""}}[1d] @ end()) < 0)"#);
        let some = points(store, &text).await;
        let all = points(store, &of_all).await;
        assert_eq!(Vec::from_iter(some.keys()), Vec::from_iter(all.keys()), "{text}");
        for ((key, some), all) in some.iter().zip(all.values()) {
            assert!(
                (some - all).abs() <= 1e-9 * all.abs().max(1.0),
                "{text} of {key:?} is {some}, not {all}"
            );
        }
    }
}

struct Pin(PinnedRows);

impl ReadPins for Pin {
    fn pinned_rows<'a>(&'a self, _: &'a Tenant, _: Signal, _: i64) -> BoxFuture<'a, Result<PinnedRows>> {
        Box::pin(std::future::ready(Ok(self.0.clone())))
    }
}

/// A store with one pinned series, and the list of its rules.
async fn open_with_pin(setup: &mut TestSetup) -> (Arc<Store>, Arc<Mutex<Vec<DownsamplingRule>>>) {
    let rules: Arc<Mutex<Vec<DownsamplingRule>>> = Arc::default();
    let current = rules.clone();
    setup.limits =
        Arc::new(move |_| Arc::new(Limits { downsampling: current.lock().clone(), ..Limits::default() }));
    let matchers = vec![Matcher::new("series", MatchOp::Equal, "pinned").unwrap()];
    let pin = PinnedSelection { hash: 1, range: TimeRange::ALL, matchers, predicate: None };
    let shared = setup.shared().with_pins(Arc::new(Pin(PinnedRows(vec![Arc::new(pin)]))));
    let store = Store::open(Signal::Sample, shared).await.unwrap();
    store.started().await.unwrap();
    let declared = [("declared", MetricType::Counter), ("queue", MetricType::Gauge)];
    store.set_metric_types(Arc::new(move |_| {
        Box::pin(async move { Ok(declared.map(|(name, kind)| (name.to_owned(), kind)).into()) })
    }));
    (Arc::new(store), rules)
}

#[tokio::test(flavor = "multi_thread")]
async fn answers_stay_within_their_bounds() {
    let short_ns = 5 * MINUTE_NS;
    let long_ns = HOUR_NS;
    for (seed, intervals_ns) in [(1, &[short_ns, long_ns][..]), (2, &[long_ns][..])] {
        let series = series(seed);
        let mut setup = TestSetup::new();
        let (store, rules) = open_with_pin(&mut setup).await;
        let downsample = async || {
            assert!(store.engine.downsample(NOW_NS, CompactionMode::Forced).await.unwrap() > 0);
            store.compact_now().await.unwrap();
        };
        write(&store, &series, NOW_NS - 1).await;
        let mut before = answers(&store).await;
        for (count, interval_ns) in (1..).zip(intervals_ns) {
            let selector = r#"{series!="other",series!=""}"#.to_owned();
            let after = Period(DAY_NS);
            rules.lock().push(DownsamplingRule { selector, after, interval: Period(*interval_ns) });
            downsample().await;
            check(&store, &series, &before, &intervals_ns[..count]).await;
        }
        check_partial_restoration(&store).await;
        let stored = store.engine.catalogue.state().all_blocks().map(|meta| meta.rows).sum::<u64>() as usize;
        let sent: usize = series.values().map(Vec::len).sum();
        let spared = series["other"].len() + series["pinned"].len();
        assert!((stored - spared) * 6 < sent - spared, "{stored} of {sent} samples are left");
        // A restore puts the original samples beside the downsampled ones.
        write(&store, &series, NOW_NS).await;
        check(&store, &series, &before, &[]).await;
        downsample().await;
        // Copies that were downsampled in different ways have kept different samples for their averages.
        before.retain(|(function, _), _| *function != "avg_over_time" || intervals_ns.len() == 1);
        check(&store, &series, &before, intervals_ns).await;
    }
}
