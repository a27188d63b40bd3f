use super::*;
use crate::tests::decoded;
use crate::{elasticsearch, json_lines};
use base::unit::SECOND_NS;
use limits::Limits;
use proptest::prelude::*;

const START_NS: i64 = 1_800_000_000 * SECOND_NS;

fn assign(
    tracker: &RepeatTracker,
    body: &str,
    after_s: i64,
    node: (usize, usize),
) -> (Vec<i64>, PendingLines) {
    let (mut documents, ()) = decoded(&Limits::default(), &[], |documents| {
        if body.contains("create") {
            elasticsearch::decode_bulk(body.as_bytes(), "", documents).map(drop)
        } else {
            json_lines::decode(body.as_bytes(), documents).map(drop)
        }
    });
    let arrival = Arrival {
        tenant: &Tenant::single(),
        now_ns: START_NS + after_s * SECOND_NS,
        node,
        repeated_body: &[],
    };
    let request = tracker.assign_times(&mut documents, arrival);
    (documents.streams[0].lines.iter().map(|line| line.ts_ns.unwrap() - START_NS).collect(), request)
}

fn stored(tracker: &RepeatTracker, body: &str, after_s: i64) -> Vec<i64> {
    let (times, request) = assign(tracker, body, after_s, (0, 1));
    request.acknowledge();
    times
}

fn body(seconds: &[i64]) -> String {
    seconds
        .iter()
        .map(|second| format!("{{\"msg\":\"a\",\"ts\":{}}}\n", START_NS / SECOND_NS + second))
        .collect()
}

#[test]
fn a_retry_gets_the_same_times_in_any_batches_and_a_repeat_gets_new_ones() {
    let tracker = RepeatTracker::new(START_NS, 1);
    assert_eq!(assign(&tracker, &body(&[1, 1]), 2, (0, 1)).0, [SECOND_NS, SECOND_NS + 1]);
    assert_eq!(stored(&tracker, &body(&[1]), 3), [SECOND_NS]);
    assert_eq!(stored(&tracker, &body(&[1, 1]), 4), [SECOND_NS + 1, SECOND_NS + 2]);
}

#[test]
fn a_document_with_an_id_keeps_its_time() {
    let tracker = RepeatTracker::new(START_NS, 1);
    let action = "{\"create\":{\"_id\":1}}\n";
    let both = format!("{action}{}{action}{{}}", body(&[-1]));
    for (after_s, arrival_s) in [(1, 1), (300, 1), (599, 1), (1300, 1300)] {
        assert_eq!(stored(&tracker, &both, after_s), [-SECOND_NS, arrival_s * SECOND_NS]);
    }
}

proptest! {
    /// The twin is a count of the acknowledged lines. A failed request is stored too, as in the worst case.
    #[test]
    fn a_store_of_distinct_rows_has_each_line_once(
        nodes in 1_usize..4,
        requests in prop::collection::vec((0_usize..3, prop::collection::vec(-8_i64..3, 1..5), 0..3, 0..10), 1..20),
    ) {
        let start = |second: i64, node: usize| {
            let tracker = RepeatTracker::new(START_NS + second * SECOND_NS, node as u64);
            tracker.lock().entries_max = 4;
            tracker
        };
        let mut trackers: Vec<_> = (0..nodes).map(|node| start(0, node)).collect();
        let mut store = BTreeSet::new();
        let mut count = 0;
        for ((node, ages, failures, restart), now_s) in requests.into_iter().zip(1..) {
            let node = node % nodes;
            let seconds = ages.iter().map(|age| now_s + age).collect::<Vec<_>>();
            if restart == 0 {
                trackers[node] = start(now_s, node);
            }
            for attempt in 0..=failures {
                let (times, request) = assign(&trackers[node], &body(&seconds), now_s, (node, nodes));
                prop_assert!(times.iter().zip(&seconds).all(|(ns, second)| (0..MS_NS).contains(&(ns - second * SECOND_NS))));
                store.extend(times);
                if attempt == failures {
                    request.acknowledge();
                }
            }
            count += seconds.len();
            prop_assert_eq!(store.len(), count);
        }
    }
}
