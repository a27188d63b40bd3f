//! Compares sums with naive evaluations of the original series.

use super::*;
use base::unit::{HOUR_NS, MINUTE_NS, SECOND_NS};
use model::day_border::{is_end, is_start};
use model::sample::{Buckets, Histogram, decode_float, is_stale};
use proptest::prelude::*;

const MIDNIGHT_NS: i64 = 101 * DAY_NS;
const INTERVAL_NS: i64 = 5 * MINUTE_NS;

/// Rows by the label `pod`. The sum has the empty name.
type RowsBySeries = BTreeMap<String, Vec<Row>>;

fn labels(name: &str, pod: &str) -> Labels {
    Labels::from_pairs([("__name__", name), ("pod", pod)].into_iter().filter(|pair| !pair.1.is_empty()))
}

fn decode(rows: &RowColumns) -> Vec<Row> {
    rows.rows().map(|row| (row.ts_ns, Sample::decode(row.body).unwrap(), row.metadata.to_owned())).collect()
}

/// Replaces one day of all series by their sum, as the store does.
fn aggregate(
    stored: &mut RowsBySeries,
    name: &str,
    metric_type: Option<MetricType>,
    day: i64,
) -> Result<(), Skip> {
    let target =
        Target { labels: labels(name, ""), interval_ns: INTERVAL_NS, metric_type, evident_type: None };
    let mut sum = Sum::new(target, Day(day));
    for (pod, rows) in stored.iter_mut() {
        let stream = Stream::new(labels(name, pod));
        let all = encode(rows.clone());
        let mut neighbours = Neighbours::default();
        neighbours.add(Day(day), &all);
        let read = RowColumns::from_rows(all.rows().filter(|row| Day(day).read_range(0).contains(row.ts_ns)));
        let mut distant = DistantRows::default();
        all.ts_ns.iter().for_each(|ts_ns| distant.add(Day(day), *ts_ns, *ts_ns));
        let member = Member { stream: &stream, rows: &read, neighbours: &neighbours, distant, sparse_ns: 0 };
        let borders = match sum.add(member) {
            Err(Skip::Gap) => continue,
            added => added?,
        };
        rows.retain(|row| !Day(day).range().contains(row.0));
        rows.extend(borders.iter().flat_map(decode));
    }
    stored.entry(String::new()).or_default().extend(decode(&sum.finish()?));
    Ok(())
}

fn floats(rows: &[Row]) -> Vec<(i64, f64)> {
    encode(rows.to_vec()).rows().map(|row| (row.ts_ns, decode_float(row.body).unwrap())).collect()
}

/// The increase of all series until `ts_ns`, if each grows evenly between its samples.
fn naive_increase(series: &[Vec<(i64, f64)>], ts_ns: i64) -> f64 {
    let mut total = 0.0;
    for samples in series {
        let samples: Vec<_> = samples.iter().filter(|sample| !is_stale(sample.1)).collect();
        for pair in samples.windows(2).filter(|pair| pair[0].0 < pair[1].0) {
            let increase = if pair[1].1 < pair[0].1 { pair[1].1 } else { pair[1].1 - pair[0].1 };
            total += increase * ((ts_ns - pair[0].0) as f64 / (pair[1].0 - pair[0].0) as f64).clamp(0.0, 1.0);
        }
    }
    total
}

fn naive_sum(series: &[Vec<(i64, f64)>], ts_ns: i64) -> Option<f64> {
    let newest = series.iter().filter_map(|samples| samples.iter().rfind(|sample| sample.0 <= ts_ns));
    let present = newest.filter(|sample| sample.0 > ts_ns - LOOKBACK_NS && !is_stale(sample.1));
    present.map(|sample| sample.1).reduce(|a, b| a + b)
}

/// Series around a midnight, with resets, gaps and staleness markers.
fn series() -> impl Strategy<Value = RowsBySeries> {
    let step = (prop_oneof![45 => Just(60i64), 5 => 1..600i64, 1 => 3600..10_000i64], 0..20u8, 0..100u8);
    let start_s = prop_oneof![-2400..600i64, -7200..-3600i64, (-40..10i64).prop_map(|minutes| minutes * 60)];
    let one = (start_s, prop::collection::vec(step, 1..50)).prop_map(|(mut second, steps)| {
        let mut value = 1000.0;
        let row = |(gap_s, event, increase): (i64, u8, u8)| {
            second += gap_s;
            value = f64::from(increase) + if event == 0 { 0.0 } else { value };
            let ts_ns = MIDNIGHT_NS + second * SECOND_NS;
            if event == 1 { marker(ts_ns) } else { (ts_ns, Sample::Float(value), Labels::default()) }
        };
        steps.into_iter().map(row).collect::<Vec<Row>>()
    });
    prop::collection::btree_map("[a-d]", one, 1..4)
}

fn check(original: &RowsBySeries, stored: &RowsBySeries, metric_type: MetricType) {
    let [before, after] =
        [original, stored].map(|all| all.values().map(|rows| floats(rows)).collect::<Vec<_>>());
    for ts_ns in (-9..20).map(|step| MIDNIGHT_NS + step * INTERVAL_NS).chain([MIDNIGHT_NS + DAY_NS]) {
        // An increase across midnight may move within the time between its two samples.
        let is_at_midnight = |samples: &Vec<(i64, f64)>| {
            let count = |until_ns| samples.iter().filter(|one| one.0 <= until_ns && !is_stale(one.1)).count();
            count(ts_ns) == count(MIDNIGHT_NS) && (1..count(i64::MAX)).contains(&count(ts_ns))
        };
        if metric_type == MetricType::Gauge {
            assert_eq!(naive_sum(&before, ts_ns), naive_sum(&after, ts_ns), "at {}", ts_ns - MIDNIGHT_NS);
        } else if !before.iter().any(is_at_midnight) {
            let before = naive_increase(&before, ts_ns);
            let after = naive_increase(&after, ts_ns);
            assert!((before - after).abs() < 1e-4, "{before} became {after} at {}", ts_ns - MIDNIGHT_NS);
        }
    }
}

proptest! {
    #[test]
    fn a_counter_keeps_its_increase_with_any_gaps_and_pinned_days(
        gaps_hours in prop::collection::vec(prop_oneof![3 => 1..24i64, 1 => 24..90i64], 2..12),
        is_pinned in prop::collection::vec(prop::bool::weighted(0.2), 50),
    ) {
        let mut rows = Vec::new();
        let mut hour = 0;
        for gap_hours in gaps_hours {
            hour += gap_hours;
            let row = |minute: i64| (MIDNIGHT_NS + minute * MINUTE_NS, Sample::Float(minute as f64), Labels::default());
            rows.extend([60 * hour + 1, 60 * hour + 2].map(row));
        }
        let before = naive_increase(&[floats(&rows)], i64::MAX);
        let mut stored = RowsBySeries::from([("a".to_owned(), rows)]);
        for day in (0..=hour / 24).filter(|day| !is_pinned[*day as usize]) {
            let mut changed = stored.clone();
            match aggregate(&mut changed, "x", Some(MetricType::Counter), 101 + day) {
                Ok(()) => stored = changed,
                Err(reason) => prop_assert_eq!(reason, Skip::Sparse),
            }
        }
        // Like PromQL, this takes no increase from the days between two cuts.
        let mut parts = Vec::new();
        for rows in stored.values() {
            let mut samples = floats(rows);
            samples.retain(|sample| !is_stale(sample.1));
            let is_joined = |one: &(i64, f64), next: &(i64, f64)| {
                next.0 - one.0 <= DAY_NS || !is_start(next.0) && !is_end(one.0)
            };
            parts.extend(samples.chunk_by(is_joined).map(<[_]>::to_vec));
        }
        let after = naive_increase(&parts, i64::MAX);
        prop_assert!((before - after).abs() < 1e-4, "{before} became {after}");
    }

    #[test]
    fn sums_agree_in_any_order_of_days_and_with_late_and_repeated_series(
        mut original in series(),
        late in series(),
        metric_type in prop_oneof![Just(MetricType::Counter), Just(MetricType::Gauge)],
        days in prop_oneof![Just([100, 101]), Just([101, 100])],
    ) {
        let mut stored = original.clone();
        for day in days {
            let result = aggregate(&mut stored, "x", Some(metric_type), day).map_err(Skip::name);
            prop_assume!(result != Err("sparse"));
            result.unwrap();
            check(&original, &stored, metric_type);
        }
        original.extend(late.into_iter().map(|(pod, rows)| (format!("late-{pod}"), rows)));
        for (pod, rows) in &original {
            stored.entry(pod.clone()).or_default().extend(rows.clone());
        }
        for day in [100, 101] {
            let result = aggregate(&mut stored, "x", Some(metric_type), day).map_err(Skip::name);
            prop_assume!(result != Err("sparse"));
            result.unwrap();
        }
        check(&original, &stored, metric_type);
        prop_assert!(stored.iter().all(|(pod, rows)| pod.is_empty() || rows.is_empty()));
    }
}

#[test]
fn a_rarely_scraped_counter_keeps_its_share_of_the_increase_across_midnight() {
    let row = |at: i64| (MIDNIGHT_NS + at * MINUTE_NS, Sample::Float((at + 9) as f64), Labels::default());
    let original = RowsBySeries::from([("a".to_owned(), vec![row(-9), row(1), row(11)])]);
    let mut stored = original.clone();
    aggregate(&mut stored, "x_total", Some(MetricType::Counter), 101).unwrap();
    check(&original, &stored, MetricType::Counter);
}

fn each_minute(samples: impl IntoIterator<Item = Sample>) -> Vec<Row> {
    let row = |(minute, sample)| (MIDNIGHT_NS + HOUR_NS + minute * MINUTE_NS, sample, Labels::default());
    (0i64..).zip(samples).map(row).collect()
}

fn histogram(schema: i32, counts: &[f64]) -> Histogram {
    let positive = Buckets { spans: vec![(1, counts.len() as u32)], counts: counts.to_vec() };
    Histogram { schema, count: counts.iter().sum(), positive, ..Histogram::default() }
}

#[test]
fn histograms_get_the_coarsest_schema_and_keep_their_greatest_exemplar() {
    let sample = |schema, counts: &[f64]| Sample::Histogram(Box::new(histogram(schema, counts)));
    // The count of the last sample rises, so only its second bucket shows the reset.
    let fine = [sample(1, &[1.0, 1.0, 1.0]), sample(1, &[2.0, 3.0, 4.0]), sample(1, &[9.0, 1.0, 9.0])];
    let coarse = [sample(0, &[5.0]), sample(0, &[105.0]), Sample::Exemplar(2.0), Sample::Exemplar(1.0)];
    let mut stored =
        RowsBySeries::from([("a".to_owned(), each_minute(fine)), ("b".to_owned(), each_minute(coarse))]);
    aggregate(&mut stored, "x", None, 101).unwrap();
    assert_eq!([&stored[""][1].1, &stored[""][2].1], [&Sample::Exemplar(2.0), &sample(0, &[113.0, 12.0])]);
}

#[test]
fn groups_that_cannot_be_added_are_skipped() {
    let values = |value: fn(f64) -> f64| each_minute((0..30).map(|at| Sample::Float(value(f64::from(at)))));
    let wide = Histogram { zero_threshold: 1.0, ..histogram(0, &[1.0]) };
    let histograms = |all: Vec<Histogram>| each_minute(all.into_iter().map(Box::new).map(Sample::Histogram));
    for (name, pod, rows, reason) in [
        ("page_faults", "a", values(|at| at), Skip::UnknownType),
        ("rejections", "a", values(|at| 5000.0 + (at / 20.0).floor()), Skip::UnknownType),
        ("threads_total", "a", values(|at| 10.0 + at % 3.0), Skip::UnknownType),
        ("x_sum", "a", values(|at| -at), Skip::InvalidValue),
        ("x", "a", values(|_| f64::NAN), Skip::InvalidValue),
        ("x", "", values(|_| 1.0), Skip::Collision),
        ("x", "a", histograms(vec![histogram(0, &[1.0]), wide]), Skip::Incompatible),
        ("x", "a", histograms(vec![histogram(8, &[1.0; 4000])]), Skip::TooLarge),
    ] {
        assert_eq!(
            aggregate(&mut RowsBySeries::from([(pod.to_owned(), rows)]), name, None, 101),
            Err(reason),
            "{name}"
        );
    }
}

/// Adds series that have samples at the given minutes of a day. Returns the reason if they are skipped.
fn skip_reason(metric_type: MetricType, interval_ns: i64, members: &[&[i64]]) -> Option<&'static str> {
    let target =
        Target { labels: labels("x", ""), interval_ns, metric_type: Some(metric_type), evident_type: None };
    let mut sum = Sum::new(target, Day(101));
    let added = members.iter().enumerate().try_for_each(|(pod, minutes)| {
        let row = |minute: &i64| (MIDNIGHT_NS + minute * MINUTE_NS, Sample::Float(1.0), Labels::default());
        let stream = Stream::new(labels("x", &pod.to_string()));
        let rows = encode(minutes.iter().map(row).collect());
        sum.add(Member {
            stream: &stream,
            rows: &rows,
            neighbours: &Neighbours::default(),
            distant: DistantRows::default(),
            sparse_ns: 0,
        })
        .map(drop)
    });
    added.and_then(|()| sum.finish()).err().map(Skip::name)
}

#[test]
fn series_that_would_vanish_between_the_samples_of_their_sum_are_skipped() {
    use MetricType::{Counter, Gauge};
    let steady = Vec::from_iter(1..200);
    let hourly = [17, 77, 137];
    let short_lived = [17, 18, 19];
    assert_eq!(skip_reason(Gauge, HOUR_NS, &[&hourly]), Some("sparse"));
    assert_eq!(skip_reason(Gauge, HOUR_NS, &[&steady, &hourly]), Some("sparse"));
    assert_eq!(skip_reason(Gauge, HOUR_NS, &[&short_lived]), Some("sparse"));
    assert_eq!(skip_reason(Counter, MINUTE_NS, &[&[600]]), Some("sparse"));

    assert_eq!(skip_reason(Gauge, 5 * MINUTE_NS, &[&hourly]), None);
    assert_eq!(skip_reason(Gauge, HOUR_NS, &[&[48, 58, 68, 78, 88, 98, 108, 118]]), None);
    assert_eq!(skip_reason(Gauge, HOUR_NS, &[&steady, &short_lived]), None);
    assert_eq!(skip_reason(Counter, HOUR_NS, &[&hourly]), None);
}

#[test]
fn a_counter_whose_increase_across_midnight_is_lost_is_reported() {
    for (last_minute, next_minute, count) in [(-10, 10, 0), (-90, 10, 0), (-10, 90, 1)] {
        let row = |minute: i64| {
            (MIDNIGHT_NS + minute * MINUTE_NS, Sample::Float((100 + minute) as f64), Labels::default())
        };
        let rows = [last_minute - 1, last_minute, next_minute, next_minute + 1].map(row);
        let (read, later): (Vec<_>, Vec<_>) =
            rows.into_iter().partition(|row| Day(100).read_range(0).contains(row.0));
        let mut stored = RowsBySeries::from([("a".to_owned(), read)]);
        aggregate(&mut stored, "hits_total", Some(MetricType::Counter), 100).unwrap();
        stored.get_mut("a").unwrap().extend(later);
        let metric_type = Some(MetricType::Counter);
        let evident_type = None;
        let mut sum = Sum::new(
            Target { labels: labels("hits_total", ""), interval_ns: INTERVAL_NS, metric_type, evident_type },
            Day(101),
        );
        for (pod, rows) in stored {
            let stream = Stream::new(labels("hits_total", &pod));
            sum.add(Member {
                stream: &stream,
                rows: &encode(rows),
                neighbours: &Neighbours::default(),
                distant: DistantRows::default(),
                sparse_ns: 0,
            })
            .unwrap();
        }
        assert_eq!(sum.interrupted_counters, count, "{last_minute} {next_minute}");
    }
}
