use super::*;
use crate::samples::SampleAdmission;
use futures_util::TryStreamExt as _;
use limits::Limits;
use model::memory_store::MemoryStore;
use model::sample::{Histogram, Sample};
use model::{RunStream, Selection, Signal, StreamQuery, StreamStats, Tenant, TimeRange};
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};
use wire::histogram::{iter_counts, reduce_resolution, to_spans};
use wire::series::{Series, SeriesVisitor as _};

const START_MS: i64 = 1_741_640_400_000;
const DAY_S: i64 = 86_400;

/// Start and end in seconds, and the value.
type Interval = (i64, i64, f64);

fn process_with(store: &(impl Append + Clone + 'static), select: impl Select + 'static) -> DeltaSums {
    DeltaSums::new(DeltaSumParts {
        append: Arc::new(store.clone()),
        select: Arc::new(select),
        limits: Limits::default().fixed(),
        memory: ByteBudget::unbounded("test"),
        pool: Pool::inline(),
    })
}

fn process(store: &MemoryStore) -> DeltaSums {
    process_with(store, store.shuffled(7))
}

fn batch(deltas: &[(i64, i64, Sample)]) -> Batch {
    let tenant = Tenant::single();
    let limits = Limits::default();
    let mut admission =
        SampleAdmission::new(&tenant, &limits, (START_MS + 3 * DAY_S * 1000) * MS_NS, 1 << 20);
    for (start_s, end_s, sample) in deltas {
        let labels = vec![(&b"__name__"[..], &b"hits"[..])];
        let starts_ms = vec![START_MS + start_s * 1000];
        let mut series = Series { labels, starts_ms, is_delta: true, ..Series::default() };
        match sample {
            Sample::Histogram(histogram) => {
                series.histograms.push((START_MS + end_s * 1000, (**histogram).clone()))
            }
            Sample::Float(value) | Sample::Exemplar(value) => {
                series.floats.push((START_MS + end_s * 1000, *value))
            }
        }
        admission.visit_series(&series).unwrap();
    }
    let admitted = admission.finish();
    assert!(admitted.has_deltas && admitted.rejections.text().is_none());
    admitted.batch
}

fn floats(deltas: &[Interval]) -> Batch {
    batch(&Vec::from_iter(
        deltas.iter().map(|(start_s, end_s, value)| (*start_s, *end_s, Sample::Float(*value))),
    ))
}

/// The stored rows in order: milliseconds, sample and metadata.
async fn rows(store: &MemoryStore) -> Vec<(i64, Sample, Labels)> {
    let all = Selection::new(Tenant::single(), Signal::Sample, TimeRange::ALL, ByteBudget::unbounded("test"));
    let runs: Vec<_> = store.select(all).try_collect().await.unwrap();
    let row = |row: RowRef<'_>| {
        (row.ts_ns / MS_NS - START_MS, Sample::decode(row.body).unwrap(), row.metadata.to_owned())
    };
    let mut rows: Vec<_> = runs.iter().flat_map(|run| run.rows.rows()).map(row).collect();
    rows.sort_by_key(|row| row.0);
    rows
}

/// The stored floats, with a star for a mark.
async fn shown(store: &MemoryStore) -> String {
    let text = |(ts_ms, sample, metadata): (i64, Sample, Labels)| {
        let Sample::Float(value) = sample else { panic!("{sample:?}") };
        format!("{ts_ms} {value}{}", if metadata.is_empty() { "" } else { "*" })
    };
    Vec::from_iter(rows(store).await.into_iter().map(text)).join(", ")
}

/// Sends each delta twice, each time to a new process.
async fn stored(deltas: &[Interval]) -> String {
    let store = MemoryStore::new();
    for delta in deltas.iter().flat_map(|delta| [*delta; 2]) {
        process(&store).append(floats(&[delta])).await.unwrap();
    }
    shown(&store).await
}

#[tokio::test]
async fn a_delta_after_a_pause_rises_from_the_sum_before_it() {
    let deltas =
        [(0, 10, 1.0), (10, 20, 1.0), (60, 70, 5.0), (900, 910, 50.0), (910, 920, 1.0), (500, 510, 1.0)];
    let expected = "0 0, 10000 1, 20000 2, 60000 2, 70000 7, 900000 7, 910000 57, 920000 58, 920001 59*";
    assert_eq!(stored(&deltas).await, expected);
    let always_rare = [(0, 60, 1.0), (600, 660, 1.0), (1200, 1260, 1.0)];
    assert_eq!(stored(&always_rare).await, "0 0, 60000 1, 600000 1, 660000 2, 1200000 2, 1260000 3");
}

#[tokio::test]
async fn regular_deltas_add_one_plain_sample_each() {
    // Some senders begin an interval a little late, or with its first event.
    for (period_s, length_s) in [(10, 10), (10, 1), (60, 59), (60, 1), (240, 239)] {
        let delta = |number: i64| (number * period_s - length_s, number * period_s, 1.0);
        let rows = stored(&Vec::from_iter((1..30).map(delta))).await;
        assert!(!rows.contains('*') && rows.split(", ").count() <= 29 + 2, "{rows}");
    }
}

#[tokio::test]
async fn a_sum_begins_again_after_an_idle_day_and_after_a_value_that_is_no_number() {
    let idle = [(0, 60, 5.0), (DAY_S + 60, DAY_S + 120, 7.0)];
    assert_eq!(stored(&idle).await, "0 0, 60000 5, 86460000 0, 86520000 7");
    let invalid = [(0, 60, f64::NAN), (60, 120, 7.0), (120, 180, 1.0)];
    assert_eq!(stored(&invalid).await, "0 0, 60000 NaN, 60001 0, 120000 7*, 180000 8");
}

#[tokio::test]
async fn the_sender_learns_of_deltas_that_are_too_late() {
    let store = MemoryStore::new();
    let newest = (2 * DAY_S, 2 * DAY_S + 1, 1.0);
    process(&store).append(floats(&[newest])).await.unwrap();
    let ack =
        process(&store).append(floats(&[(0, 60, 5.0), (2 * DAY_S + 1, 2 * DAY_S + 2, 1.0)])).await.unwrap();
    assert_eq!(ack.rejected, [RejectedStream { stream: 0, reason: RejectReason::LateDeltas { rows: 1 } }]);
    assert_eq!(shown(&store).await, "172800000 0, 172801000 1, 172802000 2");
}

#[tokio::test]
async fn the_mark_of_a_delta_never_changes() {
    let store = MemoryStore::new();
    process(&store).append(floats(&[(10, 20, 1.0)])).await.unwrap();
    process(&store).append(floats(&[(0, 10, 2.0)])).await.unwrap();
    assert_eq!(rows(&store).await[2].2.get("__delta__"), Some("1 1741640410000 e5975251f53d3c78"));
}

/// A store that cannot read its rows from some time on.
struct TruncatedStore(MemoryStore, i64);

impl Select for TruncatedStore {
    fn select(&self, selection: Selection) -> RunStream {
        selection.completeness.report_missing("a node is down".to_owned()).unwrap();
        let range = TimeRange::new(selection.range.start_ns, (START_MS + self.1 * 1000) * MS_NS);
        self.0.select(Selection { range, ..selection })
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        self.0.streams(query)
    }
}

#[tokio::test]
async fn a_sum_that_may_lack_a_sample_falls_only_to_zero() {
    let store = MemoryStore::new();
    process(&store).append(floats(&[(0, 10, 100.0), (10, 20, 9.0)])).await.unwrap();
    for delta in [(10, 20, 9.0), (20, 30, 1.0)] {
        process_with(&store, TruncatedStore(store.clone(), 15)).append(floats(&[delta])).await.unwrap();
    }
    assert_eq!(shown(&store).await, "0 0, 10000 100, 20000 109, 20001 0, 30000 1*");
}

#[tokio::test]
async fn the_next_push_reports_a_sum_that_two_nodes_have_continued_at_once() {
    for (other, is_conflict) in [((10, 20, 9.0), false), ((10, 20, 1.0), true), ((10, 21, 1.0), true)] {
        let store = MemoryStore::new();
        let sums = process(&store);
        sums.append(floats(&[(0, 10, 100.0), (10, 20, 9.0)])).await.unwrap();
        process_with(&store, TruncatedStore(store.clone(), 15)).append(floats(&[other])).await.unwrap();
        sums.append(floats(&[(21, 30, 1.0)])).await.unwrap();
        assert_eq!(sums.0.warned_minute.load(Ordering::Relaxed) != 0, is_conflict, "{other:?}");
    }
}

/// A store that is at its limit on series, and never returns old rows.
#[derive(Clone)]
struct OverloadedStore;

impl Select for OverloadedStore {
    fn select(&self, selection: Selection) -> RunStream {
        match selection.range.end_ns {
            i64::MAX => Box::pin(futures_util::stream::empty()),
            _ => Box::pin(futures_util::stream::pending()),
        }
    }

    fn streams(&self, _: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        Box::pin(std::future::pending())
    }
}

impl Append for OverloadedStore {
    fn append(&self, _: Batch) -> BoxFuture<'_, Result<Ack>> {
        let rejected =
            vec![model::RejectedStream { stream: 0, reason: model::RejectReason::OwnerLimit { limit: 7 } }];
        Box::pin(std::future::ready(Ok(Ack { rejected })))
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_search_makes_the_sender_retry_and_resets_no_sum() {
    let store = MemoryStore::new();
    let delta = floats(&[(900, 910, 1.0)]);
    process(&store).append(floats(&[(0, 10, 5.0)])).await.unwrap();
    let error = process_with(&store, OverloadedStore).append(delta.clone()).await.unwrap_err();
    assert_eq!(error.kind(), base::ErrorKind::Busy);
    process(&store).append(delta).await.unwrap();
    assert_eq!(shown(&store).await, "0 0, 10000 5, 900000 5, 910000 6");
}

#[tokio::test]
async fn late_deltas_do_not_hide_a_limit() {
    let store = MemoryStore::new();
    let newest = (2 * DAY_S, 2 * DAY_S + 1, 1.0);
    process(&store).append(floats(&[newest])).await.unwrap();
    let ack = process_with(&OverloadedStore, store).append(floats(&[(0, 60, 5.0), newest])).await.unwrap();
    let rejected =
        Vec::from_iter(ack.rejected.into_iter().map(|rejected| (rejected.stream, rejected.reason)));
    assert_eq!(
        rejected,
        [(0, RejectReason::LateDeltas { rows: 1 }), (1, RejectReason::OwnerLimit { limit: 7 })]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn simultaneous_pushes_of_one_series_take_turns() {
    let store = MemoryStore::new();
    let sums = process(&store);
    let pushes = (0..200).map(|number| sums.append(floats(&[(number, number + 1, 1.0)])));
    futures_util::future::try_join_all(pushes).await.unwrap();
    assert_eq!(rows(&store).await.pop().unwrap().1, Sample::Float(200.0));
}

/// The observations of a delta as a histogram with `schema`. Each is the index of its bucket in the finest schema.
fn histogram(observations: &[i64], schema: i32) -> Histogram {
    let mut counts = BTreeMap::new();
    observations.iter().for_each(|index| *counts.entry(*index).or_default() += 1.0);
    let count = observations.len() as f64;
    let positive = to_spans(counts).unwrap();
    let mut histogram =
        Histogram { schema: 8, is_integer: true, count, sum: count, positive, ..Histogram::default() };
    reduce_resolution(&mut histogram, schema);
    histogram
}

proptest! {
    /// Up to three senders share a series. Their deltas come in any order and any number of times, in pushes of any size.
    #[test]
    fn each_delta_counts_once(
        mut observations in prop::collection::vec((prop::collection::vec(-900..900i64, 1..4), 5..9i32), 45),
        pushes in prop::collection::vec(prop::collection::vec(0..45usize, 1..4), 1..40),
        (senders, period_s, is_histogram) in (1..4i64, prop::sample::select(vec![15, 60, 1000]), any::<bool>()),
    ) {
        // Equal deltas of one interval count as one, so each sender has a bucket of its own.
        observations.iter_mut().zip(0..).for_each(|((values, _), number)| values.push(1000 + 100 * (number % senders)));
        let delta = |number: usize| {
            let end_s = (number as i64 / senders + 1) * period_s;
            let (values, schema) = &observations[number];
            let sample = match is_histogram {
                true => Sample::Histogram(Box::new(histogram(values, *schema))),
                // Tenths are not exact, and the senders of one interval differ.
                false => Sample::Float(values.len() as f64 * 0.1 + (number as i64 % senders) as f64),
            };
            (end_s - period_s.min(60), end_s, sample)
        };
        let store = MemoryStore::new();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let samples = runtime.block_on(async {
            for push in &pushes {
                let sums = process(&store);
                sums.append(batch(&Vec::from_iter(push.iter().copied().map(delta)))).await.unwrap();
                assert_eq!(sums.0.warned_minute.load(Ordering::Relaxed), 0);
            }
            rows(&store).await
        });
        prop_assert!(samples.is_sorted_by(|one, next| one.0 < next.0), "{samples:?}");
        let sent: BTreeSet<usize> = pushes.into_iter().flatten().collect();
        match &samples[samples.len() - 1].1 {
            Sample::Histogram(sum) => {
                let all = Vec::from_iter(sent.iter().flat_map(|number| observations[*number].0.clone()));
                let expected = histogram(&all, sent.iter().map(|number| observations[*number].1).min().unwrap());
                prop_assert_eq!((sum.count, sum.sum, sum.schema), (expected.count, expected.sum, expected.schema));
                prop_assert!(iter_counts(&sum.positive).eq(iter_counts(&expected.positive)));
            }
            sum => {
                let value = |sample: &Sample| if let Sample::Float(value) = sample { *value } else { f64::NAN };
                let expected: f64 = sent.iter().map(|number| value(&delta(*number).2)).sum();
                prop_assert!((value(sum) - expected).abs() < 1e-9, "{samples:?}");
                prop_assert!(samples.is_sorted_by(|one, next| value(&one.1) <= value(&next.1)));
            }
        }
    }
}
