use super::*;
use base::unit::SECOND_NS;

const START_NS: i64 = 20_000 * DAY_NS;

/// A server with a right clock, on a host that has been up for a day.
struct Host {
    now: Reading,
    judgement: Judgement,
    /// Distances by which the bucket and the peers are ahead of the wall clock; the peers have a wall clock and a confirmed one.
    bucket_ahead_ns: Option<i64>,
    peers_ahead_ns: Vec<(i64, i64)>,
}

impl Host {
    fn new() -> Self {
        let now = Reading { wall_ns: START_NS, monotonic_ns: DAY_NS };
        Self { now, judgement: Judgement::believing(now), bucket_ahead_ns: None, peers_ahead_ns: Vec::new() }
    }

    fn evidence(&self) -> Evidence {
        let peer = |&(ahead_ns, confirmed_ahead_ns): &(i64, i64)| PeerClock {
            name: "peer".into(),
            ahead_ns,
            confirmed_ahead_ns,
            age_ns: 0,
        };
        let peers: Vec<_> = self.peers_ahead_ns.iter().map(peer).collect();
        Evidence::new(self.bucket_ahead_ns.map(|ns| self.now.wall_ns + ns), &peers, self.now.wall_ns)
    }

    fn pass(&mut self, ns: i64) {
        self.now = Reading { wall_ns: self.now.wall_ns + ns, monotonic_ns: self.now.monotonic_ns + ns };
    }

    fn observe(&mut self) {
        let evidence = self.evidence();
        self.judgement.observe(self.now, &evidence);
    }

    /// Does what `event` says: a verb, and durations.
    fn apply(&mut self, event: &str) {
        let mut words = event.split_whitespace();
        let verb = words.next().unwrap();
        let durations: Vec<i64> = words.map(duration_ns).collect();
        match (verb, durations.as_slice()) {
            ("run", &[ns]) => {
                for _ in 0..ns / MINUTE_NS {
                    self.pass(MINUTE_NS);
                    self.observe();
                }
            }
            ("step", &[ns]) => self.now.wall_ns += ns,
            ("restart", &[pause_ns, step_ns]) => {
                self.pass(pause_ns);
                self.now.wall_ns += step_ns;
                self.judgement = self.judgement.after_restart(self.now);
            }
            ("boot", &[ns]) => {
                self.now = Reading { wall_ns: self.now.wall_ns + ns, monotonic_ns: MINUTE_NS };
                self.judgement = self.judgement.after_boot(self.now);
            }
            ("bucket", ahead) => self.bucket_ahead_ns = ahead.first().copied(),
            ("peers", ahead) => {
                self.peers_ahead_ns = ahead.chunks(2).map(|pair| (pair[0], pair[1])).collect();
            }
            _ => panic!("{event}"),
        }
        self.observe();
    }

    /// The lag of the confirmed time in whole minutes, and the cause of the doubt.
    fn outcome(&self) -> (i64, Option<Cause>) {
        let lag_minutes = (self.judgement.unconfirmed_ns() + MINUTE_NS / 2) / MINUTE_NS;
        (lag_minutes, self.judgement.doubt(&self.evidence()).map(|doubt| doubt.cause))
    }
}

fn duration_ns(text: &str) -> i64 {
    let (number, unit) = text.split_at(text.len() - 1);
    let units = [("s", SECOND_NS), ("m", MINUTE_NS), ("h", HOUR_NS), ("d", DAY_NS)];
    number.parse::<i64>().unwrap() * units.iter().find(|(name, _)| *name == unit).unwrap().1
}

/// Each case has events, which are separated by commas, and the lag and the cause that they lead to.
fn check(cases: &[(&str, &str, Option<Cause>)]) {
    for (events, lag, cause) in cases {
        let mut host = Host::new();
        events.split(',').for_each(|event| host.apply(event));
        assert_eq!(host.outcome(), (duration_ns(lag) / MINUTE_NS, *cause), "{events}");
    }
}

#[test]
fn waiting_confirms_no_step() {
    check(&[
        ("step 6m, run 30d", "6m", Some(Cause::Step)),
        ("step 365d, run 30d", "365d", Some(Cause::Step)),
        ("step 365d, run 2d, step -365d", "0m", None),
        ("step 4m", "4m", None),
        ("step 4m, run 3d", "0m", None),
        ("step 4m, run 1m, step 4m, run 1m, step 4m, run 10d", "12m", Some(Cause::Step)),
        ("restart 31d 0s", "0m", None),
        ("restart 1m 2d, run 10d", "2d", Some(Cause::Step)),
        ("step 2d, restart 1m 0s, run 10d", "2d", Some(Cause::Step)),
        ("step 2d, boot 10h, run 10d", "2d", Some(Cause::Step)),
        ("step 365d, boot -364d, run 1h", "0m", None),
    ]);
}

#[test]
fn running_confirms_a_gap_in_proportion() {
    check(&[
        ("boot 2m, run 1m", "0m", None),
        ("boot 64h, run 2h", "64h", None),
        ("boot 64h, run 3h", "0m", None),
        ("boot 30d, run 23h", "30d", Some(Cause::Gap)),
        ("boot 30d, run 25h", "0m", None),
        ("boot 30d, run 13h, boot 11h, run 13h", "0m", None),
        ("boot 30d, run 20h, restart 10h 0s", "30d", Some(Cause::Gap)),
        ("boot 365d, run 30d", "365d", Some(Cause::LongGap)),
        ("boot 365d, run 1h, step -365d", "0m", None),
        // A host without a battery starts in the past, and learns the time from the network.
        ("boot -19000d, run 2m, step 19030d, run 25h", "0m", None),
        ("boot 0s, run 20m, step 30d, run 25h", "30d", Some(Cause::Step)),
    ]);
}

#[test]
fn a_crash_loop_does_not_creep() {
    for (first, again) in
        [("boot 30d", "boot 0s"), ("restart 0s 30d", "restart 1h 0s"), ("step 30d", "boot 0s")]
    {
        let mut host = Host::new();
        host.apply(first);
        (0..1000).for_each(|_| host.apply(again));
        assert_eq!(host.judgement.unconfirmed_ns(), 30 * DAY_NS, "{first}, {again}");
    }
    let mut host = Host::new();
    (0..1000).for_each(|_| host.apply("restart 1s 4m"));
    assert_eq!(host.outcome(), (4000, Some(Cause::Step)));
}

#[test]
fn a_step_back_that_lasts_takes_the_confirmed_time_along() {
    check(&[
        ("step -365d, run 30m, step 365d", "0m", None),
        ("step -365d, run 2h, step 365d", "365d", Some(Cause::Step)),
    ]);
}

#[test]
fn other_clocks_confirm_and_contradict() {
    let bucket = Cause::Contradicted("the object store");
    let peers = Cause::Contradicted("most other nodes");
    check(&[
        ("step 365d, bucket -1s", "0m", None),
        ("boot 365d, bucket 1h", "0m", None),
        ("boot 30d, bucket -29d, run 3d", "29d", Some(bucket)),
        ("bucket -10m", "10m", Some(bucket)),
        ("step 30d, peers 0s 0s 0s 0s", "0m", None),
        ("step 30d, peers 0s 0s 0s -30d", "30d", Some(Cause::Step)),
        ("step 30d, peers 0s 0s 0s 0s 0s -30d", "0m", None),
        // All nodes have the same step, or were switched off together.
        ("step 30d, peers 0s -30d 0s -30d", "30d", Some(Cause::Step)),
        ("boot 30d, peers 0s -30d 0s -30d, run 25h", "0m", None),
        ("boot 30d, peers -30d -30d -30d -30d, run 3d", "30d", Some(peers)),
        ("peers -30d -30d 0s 0s", "0m", None),
        ("peers -1h -1h, peers 0s 0s", "0m", None),
        ("peers -400d -400d, run 1h", "0m", None),
        ("boot 30d, peers -30d -30d, run 3d", "30d", Some(peers)),
        ("step 30d, peers -30d -30d, bucket 0s", "30d", Some(peers)),
    ]);
}

#[test]
fn receive_times_after_a_recent_long_pause_do_not_count() {
    for (hours, expected) in [
        (Vec::<i64>::new(), None),
        (vec![3, 1, 2], Some(3)),
        (vec![1, 2, 9000, 9011], Some(2)),
        (vec![1, 2, 9000, 18_000], Some(9000)),
        // A pinned block, and a retention of one day.
        (vec![1, 3000, 3012, 3024], Some(3024)),
    ] {
        let times_ns = hours.iter().map(|hour| hour * HOUR_NS).collect();
        assert_eq!(settled_time_ns(times_ns), expected.map(|hour: i64| hour * HOUR_NS), "{hours:?}");
    }
}

#[test]
fn a_doubt_names_the_size_the_time_and_the_fix() {
    let mut host = Host::new();
    host.apply("boot 30d");
    assert_eq!(
        host.judgement.doubt(&host.evidence()).unwrap().to_string(),
        "the system clock is 30d ahead of the last time that the server has recorded, so deletion by age lags by that much. The clock \
         shows 2024-11-03T00:00:00Z. If that is wrong, correct it; if it is right, wait for 1d, or run `trefoil cluster confirm-time`"
    );
}
