use super::*;
use crate::RateLimiter;

const LIMIT: RateLimit = RateLimit { per_second: 1000.0, burst: 1500.0 };
const SECONDS: i64 = 120;

fn key() -> RateKey {
    RateKey { tenant: Tenant::single(), signal: Signal::Line, policy: None }
}

/// The tokens per second that three distributors accept if `offered` tells their demand at each second. Only the first `upgraded` of
/// them exchange demands.
fn accepted(upgraded: usize, offered: impl Fn(i64) -> [u64; 3]) -> [u64; 3] {
    let nodes = <[(RateShares, RateLimiter); 3]>::default();
    let limits = Limits::default();
    let mut totals = [0; 3];
    for tenth in 0..10 * SECONDS {
        let now_ns = tenth * SECOND_NS / 10;
        for (at, (shares, limiter)) in nodes.iter().enumerate() {
            if tenth % 10 == 0 && shares.update(2, now_ns) && at < upgraded {
                let others = (0..upgraded).filter(|other| *other != at);
                shares.set_answers(others.map(|other| nodes[other].0.demands(now_ns)).collect(), now_ns);
            }
            let tokens = offered(tenth / 10)[at] / 10;
            let share = shares.share(key(), &limits, LIMIT, tokens, now_ns);
            totals[at] += tokens * u64::from(limiter.try_take(&Tenant::single(), share, tokens, now_ns));
        }
    }
    totals.map(|total| total / SECONDS as u64)
}

#[test]
fn demands_within_the_limit_are_accepted_however_they_are_spread() {
    for offered in [[600, 0, 0], [0, 0, 1000], [700, 200, 50], [330, 330, 330]] {
        assert_eq!(accepted(3, |_| offered), offered);
    }
}

#[test]
fn a_flood_gets_the_rest_and_the_total_holds() {
    for (upgraded, offered, expected) in [
        (3, [5000, 0, 0], [1000, 0, 0]),
        (3, [5000, 200, 0], [800, 200, 0]),
        (3, [5000, 700, 100], [450, 450, 100]),
        (3, [5000, 5000, 5000], [333, 333, 333]),
        (2, [5000, 0, 5000], [667, 0, 333]),
        (1, [5000, 0, 0], [333, 0, 0]),
    ] {
        let found = accepted(upgraded, |_| offered);
        assert!((0..3).all(|at| found[at].abs_diff(expected[at]) <= 35), "{offered:?}: {found:?}");
    }
}

#[test]
fn a_flood_that_moves_between_nodes_gains_little() {
    for period_s in [1, 3, 10, 40] {
        let offered = |second: i64| [0, 1, 2].map(|at| if second / period_s % 3 == at { 5000 } else { 0 });
        let total: u64 = accepted(3, offered).iter().sum();
        assert!(total <= 1200, "{period_s} s: {total}");
    }
}

#[test]
fn an_idle_distributor_asks_nobody_and_old_answers_do_not_count() {
    let shares = RateShares::default();
    let limits = Limits::default();
    let rate = |limits, now_ns| shares.share(key(), limits, LIMIT, 1000, now_ns).per_second;
    assert!(!shares.update(1, 0));
    assert_eq!(rate(&limits, 0), 500.0);
    assert!(shares.update(1, 0));
    shares.set_answers(vec![Vec::new()], 0);
    assert_eq!((rate(&limits, 0), rate(&limits, VALID_NS)), (1000.0, 500.0));
    let local = Limits { ingestion_rate_strategy: "local".to_owned(), ..Limits::default() };
    assert_eq!(rate(&local, VALID_NS), 1000.0);
    assert!(!shares.update(1, VALID_NS + ASKING_NS));
    assert_eq!(shares.demands(VALID_NS + ASKING_NS), []);
}
