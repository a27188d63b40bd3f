use super::*;
use bytes::Bytes;
use model::{LineFilter, MatchOp, Matcher, Needle, Predicate, Projection, RowRef};
use proptest::prelude::*;

type RawRow = (i64, Vec<u8>, Option<u8>);

/// Few times, short texts of few letters and some metadata, so that all combinations occur.
fn rows() -> impl Strategy<Value = Vec<RawRow>> {
    let text = prop::collection::vec(prop::sample::select(b"abc".as_slice()), 0..4);
    prop::collection::vec((0i64..20, text, prop::option::of(0u8..3)), 0..40)
}

fn columns(rows: &[RawRow]) -> RowColumns {
    let sets: Vec<model::Labels> = rows
        .iter()
        .map(|(_, _, set)| match set {
            Some(value) => model::Labels::from_pairs([("id", value.to_string().as_str())]),
            None => model::Labels::default(),
        })
        .collect();
    let lines = rows.iter().zip(&sets);
    RowColumns::from_rows(lines.map(|((ts_ns, text, _), set)| RowRef {
        ts_ns: *ts_ns,
        body: text,
        metadata: set.as_ref(),
    }))
}

fn listed(lines: &RowColumns) -> Vec<(i64, Vec<u8>, Vec<u8>)> {
    lines.rows().map(|row| (row.ts_ns, row.body.to_vec(), row.metadata.bytes().to_vec())).collect()
}

/// The rows without metadata, and their metadata as sets.
fn split_metadata(lines: &RowColumns) -> (RowColumns, MetadataSets) {
    let mut bytes = Vec::new();
    let mut ends = Vec::new();
    let mut row_numbers = Vec::new();
    let mut known: Vec<&[u8]> = vec![b""];
    for row in lines.rows() {
        let set = row.metadata.bytes();
        let number = known.iter().position(|other| *other == set).unwrap_or_else(|| {
            known.push(set);
            bytes.extend_from_slice(set);
            ends.push(bytes.len() as u32);
            known.len() - 1
        });
        row_numbers.push(number as u16);
    }
    let plain = RowColumns { metadata: Bytes::new(), metadata_ends: Vec::new(), ..lines.clone() };
    (plain, MetadataSets::new(bytes.into(), ends, row_numbers.into_iter()))
}

proptest! {
    #[test]
    fn matching_rows_are_returned_complete(raw in rows(), needle in "[abc]{0,2}", negated: bool, set in 0u8..4) {
        let any = vec![Needle::text(needle.as_bytes())];
        let mut predicates = vec![Predicate::Line(LineFilter { negated, any })];
        if set < 3 {
            let matcher = Matcher::new("id", MatchOp::NotEqual, &set.to_string()).unwrap();
            predicates.push(Predicate::Metadata(matcher));
        }
        let range = TimeRange::new(5, 15);
        let lines = columns(&raw);
        let stats = ScanStats::default();
        let request = ScanRequest::new(range, &predicates, Projection { body: false, metadata: false });
        let filtered = filter_rows(&lines, None, None, &request, &stats);
        let times = &lines.ts_ns;
        let bytes = lines.rows().map(|row| row.body.len() as u64 + row.metadata.pair_bytes());
        if let (Some(min_ns), Some(max_ns)) = (times.iter().min(), times.iter().max()) {
            let run_stats =
                RunStats { min_ns: *min_ns, max_ns: *max_ns, rows: lines.len() as u64, bytes: bytes.sum() };
            let again = ScanStats::default();
            prop_assert_eq!(&filter_rows(&lines, None, Some(&run_stats), &request, &again), &filtered);
            let counted = |stats: &ScanStats| {
                [&stats.head_bytes, &stats.head_rows, &stats.metadata_bytes, &stats.rows_passed]
                    .map(|count| count.load(Ordering::Relaxed))
            };
            prop_assert_eq!(counted(&again), counted(&stats));
            let (plain, sets) = split_metadata(&lines);
            for run_stats in [None, Some(&run_stats)] {
                let again = ScanStats::default();
                let filtered_again = filter_rows(&plain, Some(&sets), run_stats, &request, &again);
                prop_assert_eq!(listed(&filtered_again), listed(&filtered));
                prop_assert_eq!(counted(&again), counted(&stats));
            }
        }
        let passes = |row: &RowRef<'_>| range.contains(row.ts_ns) && predicates.iter().all(|p| p.matches(row));
        let expected = RowColumns::from_rows(lines.rows().filter(passes));
        prop_assert_eq!(listed(&filtered), listed(&expected));
        prop_assert_eq!(stats.rows_passed.into_inner(), expected.len() as u64);
        prop_assert_eq!(stats.head_rows.into_inner(), raw.iter().filter(|row| range.contains(row.0)).count() as u64);
    }
}
