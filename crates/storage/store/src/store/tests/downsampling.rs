//! Downsampling: queries of old samples answer nearly as before.

mod bounds;

use super::*;
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS};
use limits::DownsamplingRule;
use promql::query::{LOOKBACK_NS, MetricQuery};
use promql::run::{MetricAnswer, MetricEngine, MetricOutcome, MetricSeries};
use query_shared::eval::window::Steps;

/// Time of the first sample, six hours long.
const START_NS: i64 = NOW_NS / DAY_NS * DAY_NS - 40 * DAY_NS;
const STEP_NS: i64 = 15 * SECOND_NS;
const SAMPLES: i64 = 6 * HOUR_NS / STEP_NS;

fn setup(rules: &[(&str, i64, i64)]) -> TestSetup {
    let rule = |(selector, days, minutes): &(&str, i64, i64)| DownsamplingRule {
        selector: (*selector).to_owned(),
        after: Period(days * DAY_NS),
        interval: Period(minutes * MINUTE_NS),
    };
    let mut setup = TestSetup::new();
    let downsampling = rules.iter().map(rule).collect();
    setup.limits = Limits { downsampling, ..Limits::default() }.fixed();
    setup
}

/// Opens the store of metrics.
async fn open(setup: &TestSetup) -> Arc<Store> {
    let store = Store::open(Signal::Sample, setup.shared()).await.unwrap();
    store.started().await.unwrap();
    Arc::new(store)
}

/// Sample number `at` of a gauge that goes up and down in an hour and a half with some noise.
fn gauge(at: i64) -> f64 {
    100.0 + 50.0 * (at as f64 / 57.3).sin() + (at * 7919 % 101) as f64 / 10.0
}

/// Appends a counter that is reset every 100 minutes, and the [`gauge`].
async fn fill(store: &Store) {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, NOW_NS);
    let counter = |at: i64| (at % 400 * 7 + at % 3) as f64;
    for (name, value) in [("requests_total", &counter as &dyn Fn(i64) -> f64), ("temperature", &gauge)] {
        for at in 0..SAMPLES {
            let body = model::sample::float_body(value(at));
            batch.add_row(RowRef { ts_ns: START_NS + at * STEP_NS, body: &body, metadata: LabelsRef::EMPTY });
        }
        batch.end_stream(Labels::from_pairs([("__name__", name), ("job", "a")]).as_ref());
    }
    store.append(batch.build()).await.unwrap();
    store.flush(None).await.unwrap();
}

async fn answer(store: &Arc<Store>, text: &str) -> Vec<MetricSeries> {
    let start_ns = START_NS + HOUR_NS;
    let end_ns = START_NS + 6 * HOUR_NS - MINUTE_NS;
    answer_at(store, text, Steps { start_ns, end_ns, step_ns: 7 * MINUTE_NS }).await
}

async fn answer_at(store: &Arc<Store>, text: &str, steps: Steps) -> Vec<MetricSeries> {
    match outcome(store, text, steps).await.answer {
        MetricAnswer::Matrix(series) => series,
        other => panic!("{other:?}"),
    }
}

async fn outcome(store: &Arc<Store>, text: &str, steps: Steps) -> MetricOutcome {
    let query = MetricQuery {
        tenants: vec![Tenant::single()],
        text: text.to_owned(),
        expr: promql_syntax::parse(text).unwrap(),
        steps,
        instant: false,
        lookback_ns: LOOKBACK_NS,
    };
    let engine = MetricEngine::new(store.clone(), POOL.clone());
    engine.metrics(query, &Limits::default()).await.unwrap()
}

/// Largest difference between two answers at the same time, as a part of the largest value.
fn difference(before: &[MetricSeries], after: &[MetricSeries]) -> f64 {
    assert_eq!(before.len(), after.len());
    let mut largest = 0f64;
    let mut difference = 0f64;
    for (before, after) in before.iter().zip(after) {
        assert_eq!((&before.labels, before.points.len()), (&after.labels, after.points.len()));
        for ((ts_ns, before), (other_ns, after)) in before.points.iter().zip(&after.points) {
            assert_eq!(ts_ns, other_ns);
            let before = before.float().unwrap();
            let after = after.float().unwrap();
            largest = largest.max(before.abs());
            difference = difference.max((before - after).abs());
        }
    }
    difference / largest
}

#[tokio::test(flavor = "multi_thread")]
async fn queries_of_old_samples_answer_as_before() {
    let setup = setup(&[("", 30, 5)]);
    let store = open(&setup).await;
    fill(&store).await;
    let queries = [
        ("requests_total", 0.03),
        ("rate(requests_total[5m])", 0.05),
        ("rate(requests_total[1h])", 0.01),
        ("increase(requests_total[2h])", 0.01),
        ("resets(requests_total[3h])", 0.0),
        ("temperature", 0.1),
        ("max_over_time(temperature[1h])", 0.1),
        ("min_over_time(temperature[1h])", 0.2),
        ("avg_over_time(temperature[1h])", 0.04),
        ("max_over_time(rate(requests_total[10m])[1h:5m])", 0.05),
    ];
    let mut before = Vec::new();
    for (text, _) in queries {
        before.push(answer(&store, text).await);
    }
    let rows = |store: &Store| store.engine.catalogue.state().all_blocks().map(|meta| meta.rows).sum::<u64>();
    assert_eq!(store.engine.downsample(START_NS + 30 * DAY_NS, CompactionMode::Forced).await.unwrap(), 0);
    assert_eq!(rows(&store), 2 * SAMPLES as u64);
    assert_eq!(store.engine.downsample(NOW_NS, CompactionMode::Forced).await.unwrap(), 1);
    assert!(rows(&store) * 6 < 2 * SAMPLES as u64, "{} rows are left", rows(&store));
    for ((text, allowed), before) in queries.iter().zip(&before) {
        let difference = difference(before, &answer(&store, text).await);
        assert!(difference <= *allowed, "{text} differs by {difference}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_answer_from_downsampled_samples_says_that_it_is_approximate() {
    let setup = setup(&[("", 30, 5)]);
    let store = open(&setup).await;
    fill(&store).await;
    let infos = async |start_ns: i64| {
        let steps = Steps { start_ns, end_ns: start_ns + HOUR_NS, step_ns: MINUTE_NS };
        Vec::from_iter(outcome(&store, "temperature", steps).await.annotations.infos).concat()
    };
    assert_eq!(infos(START_NS).await, "");
    store.engine.downsample(NOW_NS, CompactionMode::Forced).await.unwrap();
    assert!(infos(START_NS).await.contains("interval of 5m, so results for that time are approximate"));
    assert_eq!(infos(START_NS + DAY_NS).await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn samples_that_were_sent_twice_are_downsampled_as_if_they_had_been_sent_once() {
    let mut answers = Vec::new();
    for repeated_count in [0, SAMPLES / 7] {
        let setup = setup(&[("", 30, 30)]);
        let store = open(&setup).await;
        fill(&store).await;
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, NOW_NS);
        for at in (0..repeated_count).map(|number| 7 * number) {
            let body = model::sample::float_body(gauge(at));
            let row = RowRef { ts_ns: START_NS + at * STEP_NS, body: &body, metadata: LabelsRef::EMPTY };
            batch.add_rows(Labels::from_pairs([("__name__", "temperature"), ("job", "a")]).as_ref(), [row]);
        }
        store.append(batch.build()).await.unwrap();
        store.flush(None).await.unwrap();
        store.engine.downsample(NOW_NS, CompactionMode::Forced).await.unwrap();
        answers.push(answer(&store, "avg_over_time(temperature[30m])").await);
    }
    assert!(difference(&answers[0], &answers[1]) == 0.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rebuilt_catalogue_knows_which_blocks_were_downsampled() {
    let setup = setup(&[("", 30, 30)]);
    let store = open(&setup).await;
    fill(&store).await;
    store.engine.downsample(NOW_NS, CompactionMode::Forced).await.unwrap();
    let query = "count_over_time(temperature[5m])";
    let before = answer(&store, query).await;
    for object in setup.bucket.list("catalogue").await.unwrap() {
        setup.bucket.delete(&object.name).await.unwrap();
    }

    let without_rules = TestSetup { bucket: setup.bucket.clone(), ..TestSetup::new() };
    assert!(difference(&before, &answer(&open(&without_rules).await, query).await) == 0.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_rule_applies_once_to_its_series() {
    let mut setup = setup(&[(r#"{__name__="requests_total"}"#, 30, 5), (r#"{job="b"}"#, 30, 60)]);
    let store = open(&setup).await;
    fill(&store).await;
    let count = async |store: &Arc<Store>, name: &str| {
        let mut all = selection(Direction::Forward);
        all.signal = Signal::Sample;
        all.matchers = vec![Matcher::new("__name__", MatchOp::Equal, name).unwrap()];
        runs(&**store, all).await.iter().map(|run| run.rows.ts_ns().len() as i64).sum::<i64>()
    };
    assert_eq!(store.engine.downsample(NOW_NS, CompactionMode::Forced).await.unwrap(), 1);
    let counted = count(&store, "requests_total").await;
    assert!(counted < SAMPLES / 15, "{counted}");
    assert_eq!(count(&store, "temperature").await, SAMPLES);
    let store = Arc::into_inner(store).unwrap();
    kill(store).await;
    // The catalogue tells a restarted store what was done, until other rules are due.
    let store = open(&setup).await;
    assert_eq!(store.engine.downsample(NOW_NS, CompactionMode::Forced).await.unwrap(), 0);
    kill(Arc::into_inner(store).unwrap()).await;
    let rule = |minutes| DownsamplingRule {
        selector: String::new(),
        after: Period(DAY_NS),
        interval: Period(minutes * MINUTE_NS),
    };
    setup.limits = Limits { downsampling: vec![rule(60)], ..Limits::default() }.fixed();
    let store = open(&setup).await;
    assert_eq!(store.engine.downsample(NOW_NS, CompactionMode::Forced).await.unwrap(), 1);
    assert!(count(&store, "requests_total").await < counted);
    // Windows shorter than an interval still have values.
    let rate = answer(&store, "rate(requests_total[5m])").await;
    assert_eq!(rate[0].points.len(), 43);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rate_needs_no_two_samples_where_samples_were_removed() {
    let setup = setup(&[("", 30, 60)]);
    let store = open(&setup).await;
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, NOW_NS);
    for at in 0..=12 {
        let body = model::sample::float_body(1800.0 * at as f64);
        batch.add_row(RowRef {
            ts_ns: START_NS + at * 30 * MINUTE_NS,
            body: &body,
            metadata: LabelsRef::EMPTY,
        });
    }
    batch.end_stream(Labels::from_pairs([("__name__", "rare_total")]).as_ref());
    store.append(batch.build()).await.unwrap();
    store.flush(None).await.unwrap();
    let before = answer(&store, "rare_total").await;
    assert_eq!(store.engine.downsample(NOW_NS, CompactionMode::Forced).await.unwrap(), 1);
    assert!(difference(&before, &answer(&store, "rare_total").await) == 0.0);
    let points = answer(&store, "rate(rare_total[5m]) == 1 and increase(rare_total[5m]) == 300").await;
    assert_eq!(points[0].points.len(), 42);
}

#[tokio::test(flavor = "multi_thread")]
async fn samples_that_arrive_late_are_thinned_out_before_blocks_are_merged() {
    let setup = setup(&[("", 30, 5)]);
    let store = open(&setup).await;
    fill(&store).await;
    store.engine.downsample(NOW_NS, CompactionMode::Forced).await.unwrap();
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, NOW_NS);
    for at in 0..SAMPLES {
        let body = model::sample::float_body(at as f64);
        batch.add_row(RowRef { ts_ns: START_NS + at * STEP_NS, body: &body, metadata: LabelsRef::EMPTY });
    }
    batch.end_stream(Labels::from_pairs([("__name__", "late_total")]).as_ref());
    store.append(batch.build()).await.unwrap();
    store.flush(None).await.unwrap();
    assert_eq!(store.compact_now().await.unwrap().merges, 0);
    assert_eq!(store.engine.downsample(NOW_NS, CompactionMode::Forced).await.unwrap(), 1);
    assert_eq!(store.compact_now().await.unwrap().merges, 1);
    assert_eq!(store.engine.downsample(NOW_NS, CompactionMode::Forced).await.unwrap(), 0);
    assert_eq!(answer(&store, "rate(late_total[5m])").await[0].points.len(), 43);
}

#[tokio::test]
async fn the_backlog_has_the_due_blocks_of_all_tenants() {
    let setup = setup(&[("", 1, 5)]);
    let store = open(&setup).await;
    for tenant in ["one", "two", "three"] {
        let mut batch = BatchBuilder::new(Tenant::new(tenant).unwrap(), Signal::Sample, NOW_NS);
        let row = RowRef { ts_ns: NOW_NS, body: &model::sample::float_body(1.0), metadata: LabelsRef::EMPTY };
        batch.add_rows(Labels::from_pairs([("__name__", "up")]).as_ref(), [row]);
        write_unchecked(&store, batch.build()).await;
    }
    setup.bucket.set_connection(bucket::Connection::Refuses);
    store.engine.downsample(NOW_NS + 2 * DAY_NS, crate::CompactionMode::Forced).await.unwrap_err();
    assert_eq!(store.maintenance_share().backlog, 3);
}
