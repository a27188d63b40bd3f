use super::*;
use crate::labels::Labels;
use proptest::prelude::*;

type Row = (i64, Vec<u8>, Option<u8>);

/// Short texts of few letters and some metadata, so that many rows are equal.
fn any_rows() -> impl Strategy<Value = Vec<Row>> {
    let text = prop::collection::vec(prop::sample::select(b"abc".as_slice()), 0..4);
    prop::collection::vec((0i64..20, text, prop::option::of(0u8..3)), 0..40)
}

fn columns(rows: &[Row]) -> RowColumns {
    let set =
        |(_, _, id): &Row| Labels::from_pairs(id.iter().map(|id| ("id", ["0", "1", "2"][usize::from(*id)])));
    let sets: Vec<Labels> = rows.iter().map(set).collect();
    RowColumns::from_rows(rows.iter().zip(&sets).map(|((ts_ns, text, _), set)| RowRef {
        ts_ns: *ts_ns,
        body: text,
        metadata: set.as_ref(),
    }))
}

fn listed(rows: RowsRef<'_>) -> Vec<(i64, Vec<u8>, Vec<u8>)> {
    rows.rows().map(|row| (row.ts_ns, row.body.to_vec(), row.metadata.bytes().to_vec())).collect()
}

/// The same rows with each distinct body and metadata once.
fn reduced(rows: &RowColumns) -> ReducedRows {
    let mut distinct: Vec<RowRef<'_>> = Vec::new();
    let content_of = |row: RowRef<'_>| {
        let content =
            distinct.iter().position(|known| (known.body, known.metadata) == (row.body, row.metadata));
        content.unwrap_or_else(|| {
            distinct.push(
                rows.rows().find(|other| (other.body, other.metadata) == (row.body, row.metadata)).unwrap(),
            );
            distinct.len() - 1
        }) as u32
    };
    let contents = rows.rows().map(content_of).collect();
    let RowColumns { bodies, ends, metadata, metadata_ends, .. } = RowColumns::from_rows(distinct);
    ReducedRows {
        ts_ns: rows.ts_ns.clone(),
        bodies: ReducedBodies::Texts { bytes: bodies, ends },
        metadata,
        metadata_ends,
        contents: Some(contents),
        counts: None,
    }
}

proptest! {
    #[test]
    fn reduced_rows_are_sliced_and_joined_as_plain_ones(
        rows in any_rows(), other in any_rows(), at in 0usize..50, has_counts: bool,
    ) {
        let plain = columns(&rows);
        let at = at.min(plain.len());
        let mut reduced = reduced(&plain);
        prop_assert_eq!(listed(reduced.as_ref()), listed(plain.as_ref()));
        prop_assert_eq!(listed(RunRows::Reduced(reduced.clone()).into_plain().as_ref()), listed(plain.as_ref()));
        if has_counts {
            reduced.counts = Some((1..).take(rows.len()).collect());
        }
        let all = RunRows::Reduced(reduced);
        let front = all.slice(0..at);
        let back = all.slice(at..plain.len());
        let other = RunRows::Plain(columns(&other));
        let joined = RunRows::concat(&[&other, &front, &other, &back]);
        let joined = joined.as_ref();
        let other = other.as_ref();
        let expected = [listed(other), listed(plain.as_ref())[..at].to_vec(), listed(other), listed(plain.as_ref())[at..].to_vec()];
        prop_assert_eq!(listed(joined), expected.concat());
        prop_assert_eq!(joined.count_in(0..joined.len()), all.as_ref().count_in(0..all.len()) + 2 * other.len());
        let bytes = |rows: RowsRef<'_>| rows.body_bytes(0..rows.len());
        prop_assert_eq!(bytes(joined), bytes(all.as_ref()) + 2 * bytes(other));
    }

    #[test]
    fn numbers_are_sliced_and_joined_as_texts(numbers in prop::collection::vec(0u64..1000, 0..20), at in 0usize..20, shared: bool) {
        let at = at.min(numbers.len());
        let templates = [Some(b" ".to_vec()), None].map(|after| NumberTemplate { before: b"ms=".to_vec(), after }).into();
        let template_ids = numbers.iter().map(|number| u32::from(*number < 100)).collect();
        let text = |number: &u64| if *number < 100 { "ms=".into() } else { format!("ms={number} ").into_bytes() };
        let texts: Vec<Vec<u8>> = numbers.iter().map(text).collect();
        let contents = shared.then(|| (0..numbers.len() as u32).collect());
        let numbers: Vec<f64> = numbers.iter().map(|number| *number as f64).collect();
        let rows = RunRows::Reduced(ReducedRows {
            ts_ns: (0..numbers.len() as i64).collect(),
            bodies: ReducedBodies::Numbers(Arc::new(NumberBodies { templates, template_ids, numbers })),
            contents,
            ..ReducedRows::default()
        });
        let joined = RunRows::concat(&[&rows.slice(at..texts.len()), &rows.slice(0..at)]);
        let bodies: Vec<&[u8]> = joined.rows().map(|row| row.body).collect();
        prop_assert_eq!(bodies, [&texts[at..], &texts[..at]].concat());
    }

    #[test]
    fn slices_joined_again_are_the_same_rows(rows in any_rows(), at in 0usize..50, body: bool, metadata: bool) {
        let mut all = columns(&rows);
        let whole = listed(all.as_ref());
        let at = at.min(all.len());
        let mut front = all.slice(0..at);
        let mut back = all.slice(at..all.len());
        prop_assert_eq!(listed(front.as_ref()), &whole[..at]);
        prop_assert_eq!(listed(back.as_ref()), &whole[at..]);
        for columns in [&mut all, &mut front, &mut back] {
            columns.project(Projection { body, metadata });
        }
        let joined = RowColumns::concat(&[&front, &back]);
        prop_assert_eq!(&joined.ends, &all.ends);
        prop_assert_eq!(listed(joined.as_ref()), listed(all.as_ref()));
        let again = joined.slice(at..joined.len());
        let lengths: Vec<usize> = (0..again.len()).map(|row| again.body_len(row)).collect();
        prop_assert_eq!(lengths, rows[at..].iter().map(|row| row.1.len()).collect::<Vec<_>>());
    }
}
