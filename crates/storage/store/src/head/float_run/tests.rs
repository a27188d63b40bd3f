use super::*;
use model::{BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant};
use proptest::prelude::*;

/// Appends `samples` as one batch. Returns the number of dropped duplicates.
fn append(run: &mut OpenFloats, samples: &[(i64, f64)]) -> u64 {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
    for (ts_ns, value) in samples {
        batch.add_row(RowRef { ts_ns: *ts_ns, body: &float_body(*value), metadata: LabelsRef::EMPTY });
    }
    batch.end_stream(Labels::from_pairs([("__name__", "a")]).as_ref());
    let batch = batch.build();
    let mut sets = Vec::new();
    let Some(stream) = batch.streams().next() else { return 0 };
    run.append(&mut BatchCursor::new(&stream, &mut sets))
}

fn samples(rows: &ReducedRows) -> Vec<(i64, u64)> {
    let model::ReducedBodies::Floats(values) = &rows.bodies else { panic!("no floats") };
    rows.ts_ns.iter().copied().zip(values.iter().map(|value| value.to_bits())).collect()
}

#[test]
fn a_steady_counter_takes_few_bytes() {
    let mut run = OpenFloats::default();
    for scrape in 0..240 {
        append(
            &mut run,
            &[(1_700_000_000_123_000_000 + scrape * 15_000 * MS_NS, 1e6 + 37.0 * scrape as f64)],
        );
    }
    let run = run.close();
    // The first segment is packed.
    assert!(run.held_bytes() < 112 * 2 + 50, "{} bytes", run.held_bytes());
}

#[test]
fn a_gauge_of_pages_takes_about_a_byte() {
    let mut run = OpenFloats::default();
    for scrape in 0..512 {
        let pages = 100_000 + scrape * scrape % 61;
        run.add(1_700_000_000_123_000_000 + scrape * 15_000 * MS_NS, (pages * 4096) as f64);
    }
    let run = run.close();
    assert!(run.held_bytes() <= 560, "{} bytes", run.held_bytes());
}

fn value() -> impl Strategy<Value = f64> {
    prop_oneof![
        any::<u64>().prop_map(f64::from_bits),
        (-1_000_000i64..1_000_000).prop_map(|value| value as f64),
        (-1_000_000i64..1_000_000).prop_map(|value| value as f64 / 100.0),
        Just(0.0),
        Just(-0.0),
        Just(9_007_199_254_740_991.0),
        Just(-9_007_199_254_740_992.0),
    ]
}

proptest! {
    #[test]
    fn samples_are_restored(
        input in prop::collection::vec(
            (prop_oneof![any::<i64>(), (0i64..20).prop_map(|step| step * 15_000 * MS_NS)], value()), 0..40,
        ),
        cut in 0usize..40,
        range in prop_oneof![Just(TimeRange::ALL), (0i64..20, 0i64..20).prop_map(|(a, b)| TimeRange::new(a * 15_000 * MS_NS, b * 15_000 * MS_NS))],
    ) {
        let mut run = OpenFloats::default();
        let mut expected: Vec<(i64, u64)> = input.iter().map(|(ts_ns, value)| (*ts_ns, value.to_bits())).collect();
        let before = expected.len();
        expected.dedup();
        prop_assert_eq!(append(&mut run, &input), (before - expected.len()) as u64);
        prop_assert_eq!(run.is_ascending(), expected.is_sorted_by(|a, b| a.0 < b.0));
        let first: Vec<_> = expected.iter().take(cut).copied().collect();
        let in_range = |samples: &[(i64, u64)]| -> Vec<(i64, u64)> {
            samples.iter().filter(|sample| range == TimeRange::ALL || range.contains(sample.0)).copied().collect()
        };
        prop_assert_eq!(samples(&run.samples(cut, range)), in_range(&first));
        prop_assert_eq!(samples(&run.copy_prefix(cut).samples(usize::MAX, range)), in_range(&first));
        let run = run.close();
        prop_assert_eq!(samples(&run.samples(usize::MAX, range)), in_range(&expected));
        let columns = run.prefix(cut).columns();
        let bodies: Vec<_> = columns.rows().map(|row| (row.ts_ns, decode_float(row.body).unwrap().to_bits())).collect();
        prop_assert_eq!(bodies, first);
    }
}

proptest! {
    #[test]
    fn segments_outside_of_the_range_are_skipped(
        input in prop::collection::vec((prop_oneof![9 => Just(2 * MS_NS), 1 => 1..3 * MS_NS], value()), 1..=512),
        borders in prop::collection::vec((prop::sample::select(vec![0usize, 60, 127, 128, 256, 384, 511]), -1i64..2), 2),
        cut in 100usize..700,
    ) {
        let mut run = OpenFloats::default();
        let mut ts_ns = 0;
        let mut all = Vec::new();
        for (step_ns, value) in input {
            ts_ns += step_ns;
            run.add(ts_ns, value);
            all.push((ts_ns, value.to_bits()));
        }
        let border_ns = |(row, shift_ns): (usize, i64)| all[row.min(all.len() - 1)].0 + shift_ns;
        let range = TimeRange::new(border_ns(borders[0]), border_ns(borders[1]));
        let expected: Vec<_> = all.iter().take(cut).filter(|sample| range.contains(sample.0)).copied().collect();
        prop_assert_eq!(&samples(&run.samples(cut, range)), &expected);
        prop_assert_eq!(&samples(&run.close().samples(cut, range)), &expected);
    }
}

proptest! {
    /// Most segments can be packed. A few samples that prevent it lie among them.
    #[test]
    fn packed_segments_are_restored(
        input in prop::collection::vec((0i64..3, -1000i64..1000), 120..=512),
        (first_ns, step_ms) in (any::<i64>(), prop_oneof![4 => Just(15_000i64), 1 => Just(-1_000i64), 1 => Just(1i64 << 40)]),
        (base, scale) in (prop::sample::select(vec![0i64, 1 << 40, (1 << 53) - 900]), prop::sample::select(SCALES.to_vec())),
        others in prop::collection::vec((0usize..512, 0i64..2, value()), 0..3),
        (from, to, cut) in (0usize..512, 0usize..512, 100usize..700),
    ) {
        let sample = |(row, (delay_ms, integer)): (i64, &(i64, i64))| {
            (first_ns.wrapping_add((row * step_ms + delay_ms).wrapping_mul(MS_NS)), (base + integer) as f64 / scale)
        };
        let mut all: Vec<(i64, f64)> = (0..).zip(&input).map(sample).collect();
        for (row, delay_ns, value) in others {
            if let Some(sample) = all.get_mut(row) {
                *sample = (sample.0.wrapping_add(delay_ns), value);
            }
        }
        let mut run = OpenFloats::default();
        all.iter().for_each(|(ts_ns, value)| assert!(run.add(*ts_ns, *value)));
        let range = TimeRange::new(all[from % all.len()].0, all[to % all.len()].0);
        let first: Vec<_> = all.iter().take(cut).map(|(ts_ns, value)| (*ts_ns, value.to_bits())).collect();
        let in_range: Vec<_> = first.iter().filter(|sample| range.contains(sample.0)).copied().collect();
        prop_assert_eq!(&samples(&run.samples(cut, range)), &in_range);
        let run = run.close();
        prop_assert_eq!(&samples(&run.samples(cut, range)), &in_range);
        let columns = run.prefix(cut).columns();
        let bodies: Vec<_> = columns.rows().map(|row| (row.ts_ns, decode_float(row.body).unwrap().to_bits())).collect();
        prop_assert_eq!(bodies, first);
    }
}
