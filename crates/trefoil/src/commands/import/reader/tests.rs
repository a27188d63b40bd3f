use super::*;

#[test]
fn samples_after_the_range_do_not_count_as_too_old() {
    let floats = [9, 10, 20, 21, 22].map(|ts_ms| (ts_ms, 1.0)).into();
    let options = ReadOptions { labels: Labels::default(), from_ms: 10, to_ms: 20 };
    let mut summary = ReadSummary::default();
    let parts = prepare(SeriesPart { floats, ..SeriesPart::default() }, &options, &mut summary);
    assert_eq!(parts[0].floats, [(10, 1.0), (20, 1.0)]);
    assert_eq!(summary.samples_too_old, 1);
}
