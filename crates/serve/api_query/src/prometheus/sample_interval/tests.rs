use super::*;
use base::ByteBudget;
use base::unit::MS_NS;
use model::memory_store::MemoryStore;
use model::sample::{exemplar_body, float_body};
use model::{Append as _, BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant};
use std::ops::Range;

/// Times of samples in seconds.
fn every(interval_s: usize, minutes: Range<i64>) -> Vec<i64> {
    (minutes.start * 60..minutes.end * 60).step_by(interval_s).collect()
}

/// Measures the first two hours. Each sample is up to 40 ms late, and is followed by `exemplars`.
async fn measured_s(series: &[Vec<i64>], exemplars: i64) -> i64 {
    let store = MemoryStore::new();
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
    for (number, times_s) in series.iter().enumerate() {
        for time_s in times_s {
            let ts_ns = time_s * SECOND_NS + time_s % 41 * MS_NS;
            batch.add_row(RowRef { ts_ns, body: &float_body(1.0), metadata: LabelsRef::EMPTY });
            for ts_ns in (1..=exemplars).map(|at| ts_ns + at * SECOND_NS) {
                batch.add_row(RowRef { ts_ns, body: &exemplar_body(1.0), metadata: LabelsRef::EMPTY });
            }
        }
        batch.end_stream(Labels::from_pairs([("job", number.to_string().as_str())]).as_ref());
    }
    store.append(batch.build()).await.unwrap();
    let range = TimeRange::new(0, 120 * MINUTE_NS);
    let selection = Selection::new(Tenant::single(), Signal::Sample, range, ByteBudget::unbounded("test"));
    measure(&store, selection).await.unwrap() / SECOND_NS
}

#[tokio::test]
async fn the_slowest_series_decides() {
    let fast = every(15, 0..120);
    for (case, series, expected_s) in [
        ("steady", vec![fast.clone()], 15),
        ("mixed", vec![fast.clone(), every(60, 0..120)], 60),
        ("a short job in the middle", vec![fast.clone(), every(60, 50..53)], 60),
        ("a slow job after the range", vec![fast.clone(), every(60, 130..150)], 15),
        ("a long gap", vec![[every(15, 0..10), every(15, 100..120)].concat()], 15),
        ("a recent gap", vec![[every(15, 0..115), every(15, 119..120)].concat()], 15),
        ("scrapes became faster", vec![[every(60, 0..60), every(15, 60..120)].concat()], 60),
        ("a last export", vec![vec![60, 120, 123]], 60),
        ("five minutes", vec![fast.clone(), every(300, 0..120)], 300),
        ("ten minutes", vec![every(600, 0..120)], 300),
        ("one sample", vec![vec![60]], 0),
    ] {
        assert_eq!(measured_s(&series, 0).await, expected_s, "{case}");
    }
    assert_eq!(measured_s(&[fast, every(60, 0..120)], 3).await, 60);
}

#[tokio::test]
async fn a_downsampled_series_has_the_interval_of_its_restored_samples() {
    let store = MemoryStore::new();
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
    for ts_ns in [1, 2, 3].map(|at| at * 30 * MINUTE_NS) {
        let segment = Segment::new(ts_ns - 30 * MINUTE_NS, ts_ns, 59, 30 * MINUTE_NS).unwrap();
        batch.add_row(RowRef { ts_ns, body: &float_body(1.0), metadata: segment.metadata().as_ref() });
    }
    batch.end_stream(Labels::from_pairs([("job", "old")]).as_ref());
    store.append(batch.build()).await.unwrap();
    let range = TimeRange::new(0, 120 * MINUTE_NS);
    let selection = Selection::new(Tenant::single(), Signal::Sample, range, ByteBudget::unbounded("test"));
    assert_eq!(measure(&store, selection).await.unwrap(), 30 * SECOND_NS);
}
