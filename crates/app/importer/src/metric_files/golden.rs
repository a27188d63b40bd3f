//! Tests that read the files in `golden/`, which Prometheus and VictoriaMetrics wrote.

use crate::metric_files::series::SeriesPart;
use crate::metric_files::{Source, SourceKind, find};
use model::Labels;
use model::sample::{Buckets, Histogram, ResetHint, STALE_BITS};
use std::path::{Path, PathBuf};

const START_MS: i64 = 1_700_000_000_000;

fn golden(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("golden/metric_files").join(name)
}

fn read(source: &Source, position: u64) -> Vec<(SeriesPart, u64)> {
    let mut found = Vec::new();
    let visit = &mut |part: SeriesPart, next| {
        found.push((part, next));
        Ok(())
    };
    source.read(position, visit).unwrap();
    found.sort_by_key(|(part, _)| part.labels.to_string());
    found
}

fn histogram(is_integer: bool, positive: Buckets, negative: Buckets) -> Histogram {
    let zero_count = if is_integer { 1.0 } else { 0.5 };
    Histogram {
        schema: i32::from(is_integer),
        is_integer,
        reset_hint: ResetHint::Unknown,
        zero_threshold: 0.001,
        zero_count,
        count: zero_count + positive.counts.iter().chain(&negative.counts).sum::<f64>(),
        sum: 0.0,
        positive,
        negative,
        custom_values: Vec::new(),
    }
}

/// The series that a Prometheus 2.42 has received.
fn expected() -> Vec<SeriesPart> {
    let times = |count: i64| (0..count).map(|at| (at, START_MS + 15_000 * at));
    let floats = |labels: &[(&str, &str)], floats| SeriesPart {
        labels: Labels::from_pairs(labels.iter().copied()),
        floats,
        histograms: Vec::new(),
    };
    let histograms = |kind, histograms| SeriesPart {
        labels: Labels::from_pairs([("__name__", "latency"), ("kind", kind)]),
        floats: Vec::new(),
        histograms,
    };
    let fractions = times(5).map(|(at, ts_ms)| {
        let at = at as f64;
        let positive = Buckets { spans: vec![(0, 2)], counts: vec![1.5 * at, 2.5] };
        let negative = Buckets { spans: vec![(1, 1)], counts: vec![0.25] };
        (ts_ms, Histogram { sum: 2.5 * at, ..histogram(false, positive, negative) })
    });
    let integers = times(5).map(|(at, ts_ms)| {
        let at = at as f64;
        let positive =
            Buckets { spans: vec![(2, 2), (3, 1)], counts: vec![3.0 + at, 5.0 + at, 4.0 + 2.0 * at] };
        (ts_ms, Histogram { sum: 1.5 * at, ..histogram(true, positive, Buckets::default()) })
    });
    vec![
        floats(
            &[("__name__", "bytes_total"), ("device", "größe"), ("job", "node")],
            times(130).map(|(at, ts_ms)| (ts_ms + at % 3, 1.5 * (at * at) as f64)).collect(),
        ),
        histograms("float", fractions.collect()),
        histograms("int", integers.collect()),
        floats(
            &[("__name__", "up"), ("instance", "a:9100"), ("job", "node")],
            times(130).map(|(at, ts_ms)| (ts_ms, f64::from(at != 70))).collect(),
        ),
    ]
}

/// Removes the counter reset hints, which depend on a histogram's position in its chunk.
fn without_hints(mut part: SeriesPart) -> SeriesPart {
    part.histograms.iter_mut().for_each(|(_, histogram)| histogram.reset_hint = ResetHint::Unknown);
    part
}

#[test]
fn a_block_and_a_log_of_prometheus() {
    let sources = find(&golden("prometheus")).unwrap();
    let [block, log] = &sources[..] else { panic!("{sources:?}") };
    let in_block: Vec<_> = read(block, 0).into_iter().map(|(part, _)| without_hints(part)).collect();
    let mut expected = expected();
    let log = Source { kind: SourceKind::Log { from_ms: i64::MIN }, ..log.clone() };
    let in_log: Vec<_> = read(&log, 0).into_iter().map(|(part, _)| without_hints(part)).collect();
    assert_eq!(in_log, expected);
    // A user has deleted three samples from the block.
    expected[3].floats.drain(2..5);
    assert_eq!(in_block, expected);
}

#[test]
fn the_log_goes_on_behind_the_blocks() {
    let sources = find(&golden("prometheus")).unwrap();
    assert_eq!(sources[1].kind, SourceKind::Log { from_ms: START_MS + 1_935_001 });
    assert!(read(&sources[1], 0).is_empty());
}

#[test]
fn a_block_goes_on_from_every_series() {
    let block = &find(&golden("prometheus")).unwrap()[0];
    let all = read(block, 0);
    let end = block.end().unwrap().unwrap();
    for (_, next) in &all {
        let rest = read(block, *next);
        assert_eq!(rest.len(), all.iter().filter(|(_, other)| other > next).count());
        assert!(*next <= end);
    }
}

#[test]
fn exports_of_victoriametrics() {
    let sources = ["victoriametrics/native.bin", "victoriametrics/export.jsonl"]
        .map(|name| find(&golden(name)).unwrap());
    let [native, json] = sources.map(|sources| read(&sources[0], 0));
    assert_eq!(json.len(), 4);
    assert_eq!(json.iter().map(|(part, _)| part.floats.len()).sum::<usize>(), 131 + 300 + 300 + 50);
    let parts = |found: Vec<(SeriesPart, u64)>| found.into_iter().map(|(part, _)| part).collect::<Vec<_>>();
    assert_eq!(parts(native), parts(json));
}

/// The series in `xor2`, which the storage library of Prometheus 3.13 wrote with XOR2 and start timestamps. By the label
/// `start`, these are absent, constant, the previous time, changing now and then, or beginning late.
fn expected_with_start_times() -> Vec<SeriesPart> {
    // These interval changes lie on both sides of every boundary between two encodings.
    let changes =
        [0, 0, 0, 0, 1, -1, 4095, -4096, 4096, -4097, 0, 0, 0, 524_287, -524_288, 524_288, -524_289];
    let mut parts = Vec::new();
    let stale = f64::from_bits(STALE_BITS);
    for name in ["floats", "fractions", "integers"] {
        for start in 0..5 {
            let labels = Labels::from_pairs([("__name__", name), ("start", start.to_string().as_str())]);
            let mut part = SeriesPart { labels, floats: Vec::new(), histograms: Vec::new() };
            let mut ts_ms = START_MS;
            let mut interval_ms = 15_000;
            let is_integer = name == "integers";
            for at in 0..140 {
                interval_ms += changes[at % changes.len()];
                ts_ms += interval_ms;
                let x = at as f64;
                if name == "floats" {
                    let values = [1.0, (x / 3.0).floor(), x * x / 7.0, -(x % 5.0), x % 2.0 * 1e300];
                    part.floats.push((ts_ms, if at % 11 == start { stale } else { values[start] }));
                } else if at < 24 {
                    let positive = Buckets { spans: vec![(2, 2)], counts: vec![1.0 + x, 2.0 + x] };
                    let counts = histogram(true, positive, Buckets::default());
                    part.histograms.push((ts_ms, Histogram { sum: 1.5 * x, is_integer, ..counts }));
                } else if at == 24 {
                    part.histograms
                        .push((ts_ms, Histogram { sum: stale, is_integer, ..Histogram::default() }));
                }
            }
            parts.push(part);
        }
    }
    parts
}

#[test]
fn a_block_and_a_log_with_xor2_and_start_timestamps() {
    let sources = find(&golden("xor2")).unwrap();
    let log = Source { kind: SourceKind::Log { from_ms: i64::MIN }, ..sources[1].clone() };
    for source in [&sources[0], &log] {
        let found = read(source, 0);
        assert_eq!(found.len(), 15);
        assert_eq!(found[14].0.histograms[3].1.reset_hint, ResetHint::Gauge);
        for ((part, _), expected) in found.into_iter().zip(expected_with_start_times()) {
            assert!(part.floats.iter().all(|(_, value)| !value.is_nan() || value.to_bits() == STALE_BITS));
            // Texts are compared, because NaN is not equal to itself.
            assert_eq!(format!("{:?}", without_hints(part)), format!("{expected:?}"));
        }
    }
}
