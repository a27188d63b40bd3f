use super::*;
use rand::{RngExt as _, SeedableRng as _};

const SYNC: Duration = Duration::from_micros(500);
const RUN: Duration = Duration::from_secs(120);

/// A sender: the time of its first push, and the pause before each further one.
#[derive(Clone, Copy, Debug)]
struct Sender {
    at: Duration,
    pause: Duration,
    /// Whether the pause begins with the answer, and not with the push.
    waits: bool,
}

/// Simulates a log. Returns the numbers of records and of syncs.
fn simulate(mut delay: Option<CommitDelay>, mut senders: Vec<Sender>) -> (f64, f64) {
    let mut now = Duration::ZERO;
    let mut records = 0;
    let mut syncs = 0.0;
    while now < RUN {
        let first = now.max(senders.iter().map(|sender| sender.at).min().unwrap());
        let has_waited = delay.as_ref().is_some_and(|delay| delay.should_wait(first - now));
        let answer = first + if has_waited { DELAY } else { Duration::ZERO } + SYNC;
        let before = records;
        for sender in senders.iter_mut().filter(|sender| sender.at + SYNC <= answer) {
            sender.at = if sender.waits { answer } else { sender.at } + sender.pause;
            records += 1;
        }
        delay.iter_mut().for_each(|delay| delay.note_group(records - before, answer - now, has_waited));
        (now, syncs) = (answer, syncs + 1.0);
    }
    (records as f64, syncs)
}

/// A hundred agents that push once a second, at even distances or at random times.
fn agents(seed: Option<u64>) -> Vec<Sender> {
    let pause = Duration::from_secs(1);
    let mut random = seed.map(rand::rngs::StdRng::seed_from_u64);
    let at = |agent| random.as_mut().map_or(agent * pause / 100, |random| pause.mul_f64(random.random()));
    (0..100).map(at).map(|at| Sender { at, pause, waits: false }).collect()
}

#[test]
fn senders_that_wait_for_their_answers_keep_their_speed() {
    let alone = [100, 3_000, 10_000, 18_000, 30_000].map(|pause_us| (vec![pause_us], Vec::new()));
    let several =
        [vec![100; 4], vec![5_000; 4], vec![3_000, 16_000], vec![16_000; 2]].map(|all| (all, Vec::new()));
    let among_agents = [100, 3_000].map(|pause_us| (vec![pause_us], agents(Some(1))));
    for (pauses_us, mut senders) in alone.into_iter().chain(several).chain(among_agents) {
        let sender = |(number, pause_us)| Sender {
            at: SYNC * number,
            pause: Duration::from_micros(pause_us),
            waits: true,
        };
        senders.extend((0u32..).zip(pauses_us.clone()).map(sender));
        let [plain, delayed] =
            [None, Some(CommitDelay::default())].map(|delay| simulate(delay, senders.clone()).0);
        assert!(delayed >= 0.995 * plain, "pauses of {pauses_us:?} µs: {delayed} instead of {plain} pushes");
    }
}

#[test]
fn a_hundred_agents_share_their_syncs() {
    for seed in [None, Some(1), Some(2), Some(3)] {
        let (records, syncs) = simulate(Some(CommitDelay::default()), agents(seed));
        assert!(records >= 1.7 * syncs, "seed {seed:?}: {records} records in {syncs} syncs");
    }
}
