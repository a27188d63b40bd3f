use super::*;
use crate::head::HeadBudget;
use model::{BatchBuilder, Direction, Labels, LabelsRef, RowRef, Signal, Tenant};
use proptest::prelude::*;
use std::collections::BTreeSet;
use std::sync::LazyLock;
use wal::Position;

const STREAMS: usize = 5;

/// Row as (time, number of its stream, text).
type Row = (i64, usize, String);

fn stream(number: usize) -> Labels {
    Labels::from_pairs([("n", number.to_string().as_str())])
}

fn read(heads: &[Arc<Head>], query: &RecentQuery) -> Result<NearestRows> {
    static POOL: LazyLock<Pool> = LazyLock::new(|| Pool::new(2).unwrap());
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    runtime.block_on(read_nearest(&POOL, heads.to_vec(), query.clone(), Arc::default()))
}

fn head(rows: &[Row]) -> Arc<Head> {
    let head = Head::new(HeadBudget::new(u64::MAX));
    for (ts_ns, number, text) in rows {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, 0);
        let row = RowRef { ts_ns: *ts_ns, body: text.as_bytes(), metadata: LabelsRef::EMPTY };
        batch.add_rows(stream(*number).as_ref(), [row]);
        head.insert(&batch.build(), Position { segment: 1, sequence: 0 });
    }
    Arc::new(head)
}

fn query(direction: Direction, row_limit: Option<usize>, bytes_enough: u64) -> RecentQuery {
    RecentQuery {
        tenant: Tenant::single(),
        signal: Signal::Line,
        range: TimeRange::ALL,
        matchers: Vec::new(),
        predicates: Vec::new(),
        direction,
        row_limit,
        bytes_enough,
        from: None,
        source: model::RecentSource::Own,
        hashes_bodies: false,
    }
}

proptest! {
    /// Answers joined by their positions have every row once, nearest first, and each has as many as asked for.
    #[test]
    fn parts_have_every_row_once(
        heads in prop::collection::vec(prop::collection::vec((0i64..40, 0..STREAMS, 0u8..3), 0..200), 1..3),
        is_forward in any::<bool>(),
        is_estimated in any::<bool>(),
        row_limit in prop::option::of(1usize..50),
        bytes_enough in prop_oneof![Just(1u64), 100..3000u64, Just(u64::MAX)],
    ) {
        let heads: Vec<Vec<Row>> = heads.into_iter()
            .map(|rows| rows.into_iter().map(|(ts_ns, number, text)| (ts_ns, number, format!("text {text}"))).collect())
            .collect();
        let expected: BTreeSet<Row> = heads.iter().flatten().cloned().collect();
        let heads: Vec<Arc<Head>> = heads.iter().map(|rows| head(rows)).collect();
        let direction = if is_forward { Direction::Forward } else { Direction::Backward };
        let mut query = query(direction, row_limit, bytes_enough);
        if is_estimated {
            // The size of a part of samples is estimated. Their bodies do not matter for that.
            (query.signal, query.row_limit) = (Signal::Sample, None);
        }
        let mut found = BTreeSet::new();
        let mut last_ns = None;
        loop {
            let (streams, next) = read(&heads, &query).unwrap();
            let mut times = Vec::new();
            for (stream, rows) in streams {
                for row in rows.rows() {
                    let number = stream.labels.get("n").unwrap().parse().unwrap();
                    let text = String::from_utf8(row.body.to_vec()).unwrap();
                    prop_assert!(found.insert((row.ts_ns, number, text)), "a row came twice");
                    times.push(row.ts_ns);
                }
            }
            let (first, last) = if is_forward { (times.iter().min(), times.iter().max()) } else { (times.iter().max(), times.iter().min()) };
            if let (Some(last_ns), Some(first)) = (last_ns, first) {
                let is_behind = if is_forward { *first > last_ns } else { *first < last_ns };
                prop_assert!(is_behind);
            }
            last_ns = last.copied().or(last_ns);
            let Some(next) = next else { break };
            prop_assert!(!times.is_empty());
            query.from = Some(next);
        }
        prop_assert_eq!(found, expected);
    }
}

#[test]
fn many_rows_with_one_time_come_by_stream() {
    let text = "x".repeat(BYTES_MAX as usize / 3);
    let rows: Vec<Row> = (0..STREAMS).map(|number| (7, number, text.clone())).collect();
    let heads = [head(&rows)];
    let mut query = query(Direction::Backward, None, 1);
    let mut streams = Vec::new();
    loop {
        let (found, next) = read(&heads, &query).unwrap();
        assert!((1..=2).contains(&found.len()));
        streams.extend(found.into_iter().map(|(stream, _)| stream.fingerprint));
        let Some(next) = next else { break };
        assert_eq!(next.ts_ns, 7);
        query.from = Some(next);
    }
    assert_eq!((streams.len(), streams.is_sorted()), (STREAMS, true));
    query.from = None;
    let rows: Vec<Row> = (0..4).map(|row| (7, 0, format!("{row}{text}"))).collect();
    assert_eq!(read(&[head(&rows)], &query).unwrap_err().kind(), base::ErrorKind::Limit);
}
