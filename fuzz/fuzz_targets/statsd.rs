//! StatsD and DogStatsD, as a datagram and as a stream. A flush has each series once, and no more than the limit.
#![no_main]

use statsd::{Aggregator, Framing, Mapper, Settings, Snapshot};
use std::sync::LazyLock;

const MAPPINGS: &str = "mappings: [{match: '*.*', name: $1, labels: {k: $2}, observer_type: histogram}]";

static SETTINGS: LazyLock<Settings> = LazyLock::new(|| Settings {
    mapper: Mapper::new("", &config::yaml::parse(MAPPINGS).unwrap(), base::unit::Period(1)).unwrap(),
    labels: model::Labels::from_pairs([("job", "statsd")]),
    honors_labels: false,
    series_max: 40,
    bytes_max: 4000,
});

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let mut aggregator = Aggregator::new(SETTINGS.clone());
    let mut framing = Framing::default();
    aggregator.add(bytes, 1);
    bytes.chunks(7).for_each(|piece| framing.add(piece, &mut aggregator, 2));
    framing.end(true, &mut aggregator, 2);
    let mut seen = std::collections::HashSet::new();
    assert!(aggregator.flush(3).iter().flat_map(Snapshot::rows).all(|row| seen.insert(row.labels)));
    assert!(seen.len() <= SETTINGS.series_max);
    aggregator.flush(4);
    assert_eq!(aggregator.series_count(), 0);
});
