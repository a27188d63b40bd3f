use super::*;
use rand::{RngExt as _, SeedableRng as _};

const SYNC: Duration = Duration::from_micros(500);
const RUN: Duration = Duration::from_secs(120);

/// Simulates a log. Each sender first pushes at its time in `arrivals`, and again at `next(arrival, answer)`. Returns the numbers of
/// records and of syncs.
fn simulate(
    mut delay: Option<CommitDelay>,
    mut arrivals: Vec<Duration>,
    mut next: impl FnMut(Duration, Duration) -> Duration,
) -> (f64, f64) {
    let (mut now, mut records, mut syncs) = (Duration::ZERO, 0.0, 0.0);
    while now < RUN {
        let first = now.max(*arrivals.iter().min().unwrap());
        let waiting = delay.as_mut().and_then(|delay| delay.should_wait(first - now).then_some(delay));
        let start = first + if waiting.is_some() { DELAY } else { Duration::ZERO };
        let last = *arrivals.iter().filter(|at| **at <= start).max().unwrap();
        waiting.into_iter().for_each(|delay| delay.note_wait(last.saturating_sub(first)));
        (now, syncs) = (start + SYNC, syncs + 1.0);
        for arrival in arrivals.iter_mut().filter(|at| **at <= start) {
            (*arrival, records) = (next(*arrival, now), records + 1.0);
        }
    }
    (records, syncs)
}

#[test]
fn senders_that_wait_for_their_answers_keep_their_speed() {
    for (senders, pause_us) in
        [(1, 100), (1, 3_000), (1, 10_000), (1, 30_000), (1, 100_000), (4, 100), (4, 5_000)]
    {
        let arrivals = Vec::from_iter((0..senders).map(|sender| sender * SYNC));
        let [plain, delayed] = [None, Some(CommitDelay::default())].map(|delay| {
            simulate(delay, arrivals.clone(), |_, answer| answer + Duration::from_micros(pause_us)).0
        });
        assert!(
            delayed >= 0.998 * plain,
            "{senders} senders, {pause_us} µs: {delayed} instead of {plain} pushes"
        );
    }
}

#[test]
fn a_hundred_agents_share_their_syncs() {
    let second = Duration::from_secs(1);
    let even = Vec::from_iter((0..100).map(|agent| agent * second / 100));
    let mut random = rand::rngs::StdRng::seed_from_u64(1);
    let scattered = Vec::from_iter((0..100).map(|_| second.mul_f64(random.random())));
    for arrivals in [even, scattered] {
        let (records, syncs) =
            simulate(Some(CommitDelay::default()), arrivals, |arrival, _| arrival + second);
        assert!(records >= 2.0 * syncs, "{records} records in {syncs} syncs");
    }
}
