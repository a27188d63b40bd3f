use super::*;
use crate::batch::BatchBuilder;
use crate::completeness::Completeness;
use crate::filter::{LineFilter, Needle, Predicate};
use crate::labels::LabelsRef;
use crate::matcher::{MatchOp, Matcher};
use crate::projection::Projection;
use crate::time::TimeRange;
use base::ByteBudget;
use futures_util::{FutureExt, StreamExt};

fn push(store: &MemoryStore, app: &str, rows: &[(i64, &str)]) {
    let labels = Labels::from_pairs([("app", app)]);
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
    let lines = rows.iter().map(|(ts_ns, text)| RowRef {
        ts_ns: *ts_ns,
        body: text.as_bytes(),
        metadata: LabelsRef::EMPTY,
    });
    batch.add_rows(labels.as_ref(), lines);
    store.append(batch.build()).now_or_never().unwrap().unwrap();
}

fn selection(direction: Direction) -> Selection {
    Selection {
        matchers: vec![Matcher::new("app", MatchOp::Regex, "a|b").unwrap()],
        direction,
        ..Selection::new(
            Tenant::single(),
            Signal::Line,
            TimeRange::new(0, 1000),
            ByteBudget::unbounded("query"),
        )
    }
}

fn collect(store: &MemoryStore, selection: Selection) -> Vec<Run> {
    store.select(selection).map(|run| run.unwrap()).collect().now_or_never().unwrap()
}

fn texts(runs: &[Run]) -> Vec<(i64, String)> {
    let rows = runs.iter().flat_map(|run| {
        let lines = &run.rows;
        lines
            .rows()
            .map(|row| (row.ts_ns, String::from_utf8_lossy(row.body).into_owned()))
            .collect::<Vec<_>>()
    });
    let mut rows: Vec<_> = rows.collect();
    rows.sort();
    rows
}

#[test]
fn rows_come_back_once_in_time_order() {
    let store = MemoryStore::new();
    push(&store, "a", &[(5, "five"), (1, "one"), (5, "five"), (5, "cinq")]);
    push(&store, "c", &[(2, "not selected")]);
    let runs = collect(&store, selection(Direction::Forward));
    assert_eq!(runs.len(), 1);
    let lines = &runs[0].rows;
    let rows: Vec<_> = lines.rows().map(|row| (row.ts_ns, row.body)).collect();
    assert_eq!(rows, [(1, &b"one"[..]), (5, b"five"), (5, b"cinq")]);
}

#[test]
fn shuffled_runs_hold_the_same_rows_and_keep_their_bounds() {
    let store = MemoryStore::new();
    let rows: Vec<(i64, String)> = (0..60).map(|n| (n * 7 % 50, format!("row {n}"))).collect();
    for (at, (ts_ns, text)) in rows.iter().enumerate() {
        push(&store, ["a", "b"][at % 2], &[(*ts_ns, text)]);
    }
    let expected = texts(&collect(&store, selection(Direction::Forward)));
    for seed in 0..20 {
        for direction in [Direction::Forward, Direction::Backward] {
            let runs = collect(&store.shuffled(seed), selection(direction));
            assert_eq!(texts(&runs), expected);
            for (at, run) in runs.iter().enumerate() {
                for ts_ns in runs[at + 1..].iter().flat_map(|later| later.rows.ts_ns().to_vec()) {
                    match direction {
                        Direction::Forward => assert!(ts_ns >= run.bound_ns),
                        Direction::Backward => assert!(ts_ns <= run.bound_ns),
                    }
                }
            }
        }
    }
}

#[test]
fn predicates_and_projection_are_honoured() {
    let store = MemoryStore::new();
    push(&store, "a", &[(1, "an error"), (2, "fine")]);
    let mut selection = selection(Direction::Forward);
    let any = vec![Needle::text(b"error")];
    selection.predicates.push(Predicate::Line(LineFilter { negated: false, any }));
    selection.projection = Projection { body: false, metadata: false };
    let stats = selection.stats.clone();
    let runs = collect(&store, selection);
    let lines = runs[0].rows.as_ref();
    assert_eq!((lines.len(), lines.body_len(0), lines.row(0).body), (1, 8, &b""[..]));
    assert_eq!(stats.head_rows.load(Ordering::Relaxed), 2);
    assert_eq!(stats.rows_passed.load(Ordering::Relaxed), 1);
}

#[test]
fn slow_followers_are_told_how_many_batches_they_missed() {
    let store = MemoryStore::new();
    let mut events = store.follow(&Tenant::single());
    for n in 0..FOLLOWER_QUEUE as i64 + 10 {
        push(&store, "a", &[(n, "x")]);
    }
    let mut received = 0;
    while let Some(Some(FollowEvent::Batch(batch))) = events.next().now_or_never() {
        received += batch.row_count();
    }
    push(&store, "a", &[(9999, "x")]);
    let Some(Some(FollowEvent::Missed(missed))) = events.next().now_or_never() else { panic!("no event") };
    assert_eq!(received + missed, FOLLOWER_QUEUE as u64 + 10);
}

#[test]
fn stream_stats_count_rows_and_bytes() {
    let store = MemoryStore::new();
    push(&store, "a", &[(1, "abc"), (9, "de")]);
    let streams = |range| {
        let tenant = Tenant::single();
        let signal = Signal::Line;
        let matchers = vec![];
        let completeness = Completeness::REQUIRED;
        let budget = ByteBudget::unbounded("streams");
        let query = StreamQuery {
            tenant,
            signal,
            range,
            matchers,
            completeness,
            budget,
            arrived_within_ns: None,
            keeps_runs: false,
        };
        store.streams(query).now_or_never().unwrap().unwrap()
    };
    assert_eq!(streams(TimeRange::ALL)[0].runs, [RunStats { min_ns: 1, max_ns: 9, rows: 2, bytes: 5 }]);
    assert!(streams(TimeRange::new(10, 20)).is_empty());
}
