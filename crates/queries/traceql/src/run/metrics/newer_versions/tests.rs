use super::*;
use base::unit::SECOND_NS;
use model::span::Origin;
use model::{Labels, SpanColumns, SpanRows, Stream};
use std::sync::Arc;

/// A run of the stream `service`, with the start and id of each span.
fn run_of(service: &str, spans: &[(i64, u64)]) -> SpanRun {
    let columns = SpanColumns {
        starts_ns: Arc::new(spans.iter().map(|span| span.0).collect()),
        span_ids: Arc::new(spans.iter().map(|span| span.1.to_be_bytes()).collect()),
        ..SpanColumns::default()
    };
    let stream = Arc::new(Stream::new(Labels::from_pairs([("service", service)])));
    SpanRun { spans: SpanRows::new(columns), stream, origin: Arc::new(Origin::default()) }
}

/// A hundred spans start each second. Each has an earlier version from 0 to 14 seconds before, and a namesake in another stream.
#[test]
fn versions_within_the_distance_are_found_while_others_are_forgotten() {
    let count = 20_000;
    let step_ns = SECOND_NS / 100;
    let distance_ns = |id: u64| (id % 15) as i64 * SECOND_NS;
    let versions = |id: u64| [(id as i64 * step_ns - distance_ns(id), id), (id as i64 * step_ns, id)];
    let mut spans: Vec<(i64, u64)> = (0..count).flat_map(versions).collect();
    spans.sort_unstable();
    let mut newer = NewerVersions::new(&ByteBudget::unbounded("test")).unwrap();
    let mut replaced = Vec::new();
    let mut most_known = 0;
    for part in spans.rchunks(300) {
        replaced.extend(newer.replaced(&run_of("a", part)).into_iter().map(|row| part[row]));
        let (start_ns, id) = part[0];
        assert!(newer.replaced(&run_of(&id.to_string(), &[(start_ns - 1, id)])).is_empty());
        newer.advance(start_ns);
        most_known = most_known.max(newer.spans.len());
    }
    replaced.sort_unstable_by_key(|span| span.1);
    let expected = (0..count).filter(|id| (1..=VERSION_DISTANCE_NS).contains(&distance_ns(*id)));
    assert!(replaced.into_iter().eq(expected.map(|id| versions(id)[0])));
    assert!(most_known < 2 * FORGETTING_LEN_MIN, "{most_known}");
}
