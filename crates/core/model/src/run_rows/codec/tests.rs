use super::*;
use proptest::prelude::*;

fn any_texts(count: usize) -> impl Strategy<Value = (Bytes, Vec<u32>)> {
    prop::collection::vec("[a-c]{0,4}", count).prop_map(|texts| {
        let ends = texts.iter().scan(0, |end, text| {
            *end += text.len() as u32;
            Some(*end)
        });
        (texts.concat().into(), ends.collect())
    })
}

fn any_plain() -> impl Strategy<Value = RunRows> {
    prop::collection::vec(any::<i64>(), 0..20).prop_flat_map(|mut ts_ns| {
        ts_ns.sort_unstable();
        any_texts(ts_ns.len()).prop_map(move |(bodies, ends)| {
            RunRows::Plain(RowColumns { ts_ns: ts_ns.clone(), bodies, ends, ..RowColumns::default() })
        })
    })
}

fn any_reduced() -> impl Strategy<Value = RunRows> {
    let rows = prop::collection::vec((0i64..100, 0u32..3, any::<u32>()), 0..20);
    (rows, any_texts(3), any::<bool>(), any::<bool>()).prop_map(
        |(mut rows, (bytes, ends), has_counts, has_bodies)| {
            rows.sort_unstable();
            let column = |of: fn(&(i64, u32, u32)) -> u32| rows.iter().map(of).collect::<Vec<u32>>();
            RunRows::Reduced(ReducedRows {
                ts_ns: rows.iter().map(|row| row.0).collect(),
                bodies: ReducedBodies::Texts { bytes: if has_bodies { bytes } else { Bytes::new() }, ends },
                contents: Some(column(|row| row.1)),
                counts: has_counts.then(|| column(|row| row.2)),
                ..ReducedRows::default()
            })
        },
    )
}

proptest! {
    #[test]
    fn rows_are_read_as_written(rows in prop_oneof![any_plain(), any_reduced()]) {
        let mut bytes = Vec::new();
        rows.clone().encode(&mut bytes);
        bytes.push(7);
        let mut rest = &bytes[..];
        prop_assert_eq!(RunRows::decode(&mut rest).unwrap(), rows);
        prop_assert_eq!(rest, [7]);
    }

    #[test]
    fn damaged_rows_do_not_panic(rows in prop_oneof![any_plain(), any_reduced()], at in any::<usize>(), byte in any::<u8>()) {
        let mut bytes = Vec::new();
        rows.encode(&mut bytes);
        let length = bytes.len();
        bytes[at % length] = byte;
        if let Ok(rows) = RunRows::decode(&mut &bytes[..]) {
            prop_assert_eq!(rows.rows().count(), rows.len());
        }
        let _ = RunRows::decode(&mut &bytes[..at % length]);
    }
}
