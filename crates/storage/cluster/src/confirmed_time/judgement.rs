//! Decides which time is confirmed, from this host's clocks and those of the object store and the peers. It
//! does no I/O.
//!
//! Deletion by age uses the confirmed time, so that a wall clock which jumps ahead cannot delete data early.
//! The confirmed time advances with the monotonic clock. The wall clock can be ahead of it by a *gap* (a
//! pause between two boots, which no clock measured) or by a *step* (a jump seen while running). Running long
//! enough confirms a gap, but not a large step. Other clocks can confirm or contradict both.
//! `Judgement::observe` applies these rules to each reading.
//!
//! `docs/internals/design/retention.md#the-confirmed-time` has the reasons.

use crate::peer_clocks::PeerClock;
use base::clock::{Reading, TOLERANCE_NS};
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS, Period};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A gap is confirmed once the server has run for the gap divided by this number: a night after half an hour,
/// a month after a day.
const GAP_PER_RUNNING_TIME: i64 = 30;

/// Longest gap that running time alone can confirm.
const GAP_MAX_NS: i64 = 100 * DAY_NS;

/// Longest gap that raises no alert: a long weekend.
const QUIET_GAP_MAX_NS: i64 = 4 * DAY_NS;

/// Time after the host's boot during which a clock step counts as part of the gap. A host without a
/// battery-backed clock learns the time only after booting.
const BOOT_NS: i64 = 15 * MINUTE_NS;

/// Steps within the tolerance are accepted gradually, at the elapsed time divided by this number. That is far
/// faster than a clock drifts.
const TIME_PER_CORRECTION: i64 = 1000;

/// If the wall clock stays behind the confirmed time for this long, the confirmed time is considered wrong
/// and is reset.
const BEHIND_MAX_NS: i64 = HOUR_NS;

/// Minimum advance of the confirmed time that is taken from other clocks. Otherwise nodes would push each
/// other forward by their measurement errors.
const GAIN_MIN_NS: i64 = MINUTE_NS;

/// After a long pause between the receive times of blocks, the later times are trusted only once they span
/// this long. It is shorter than every retention period, because the time between a pinned block and the
/// retained ones also looks like a pause.
const SETTLED_NS: i64 = 12 * HOUR_NS;

/// The times of other hosts, Unix nanoseconds.
#[derive(Clone, Copy, Debug, Default)]
pub struct Evidence {
    /// The clock of a remote object store.
    pub bucket_ns: Option<i64>,
    /// A time that the confirmed clocks of most peers have reached.
    pub peers_confirmed_ns: Option<i64>,
    /// A time that the wall clocks of most peers have not passed.
    pub peers_wall_ns: Option<i64>,
    /// Whether there is only one peer, whose clock is then as likely to be wrong as this node's.
    pub is_peer_alone: bool,
}

impl Evidence {
    /// Builds the evidence from the object store's time and from `peers`, whose offsets are relative to this
    /// node's wall clock `wall_ns`.
    pub fn new(bucket_ns: Option<i64>, peers: &[PeerClock], wall_ns: i64) -> Self {
        let sorted = |ahead_ns: fn(&PeerClock) -> i64| {
            let mut times: Vec<_> =
                peers.iter().map(|peer| wall_ns.saturating_add(ahead_ns(peer)).max(0)).collect();
            times.sort_unstable();
            times
        };
        let half = peers.len() / 2;
        Self {
            bucket_ns: bucket_ns.map(|time_ns| time_ns.max(0)),
            peers_confirmed_ns: sorted(|peer| peer.confirmed_ahead_ns).into_iter().nth_back(half),
            peers_wall_ns: sorted(|peer| peer.ahead_ns).into_iter().nth(half),
            is_peer_alone: peers.len() == 1,
        }
    }

    /// Returns the earliest time of another clock that is clearly behind the wall clock of `own`, and who owns that clock. A
    /// single peer counts only if this node's clock is unconfirmed anyway.
    fn contradiction(&self, own: &Judgement) -> Option<(i64, &'static str)> {
        let peers_ns =
            self.peers_wall_ns.filter(|_| !self.is_peer_alone || own.unconfirmed_ns() > TOLERANCE_NS);
        let clocks = [(self.bucket_ns, "the object store"), (peers_ns, "most other nodes")];
        let earliest = clocks.into_iter().filter_map(|(time_ns, owner)| Some((time_ns?, owner))).min();
        earliest.filter(|(time_ns, _)| own.wall_ns - time_ns > TOLERANCE_NS)
    }
}

/// A server's knowledge of the time at one reading of its clocks. No field is negative.
///
/// The wall clock is ahead of the confirmed time by a gap, in which the host may have been switched off, and by steps, which were seen
/// against the monotonic clock: `confirmed_ns` + gap = `steady_ns`, and `steady_ns` + steps = `wall_ns`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Judgement {
    pub monotonic_ns: i64,
    pub wall_ns: i64,
    /// The wall clock without its unconfirmed steps.
    pub steady_ns: i64,
    /// The confirmed time. It stays later than `wall_ns` after a step back, so that correcting the clock
    /// again does not count as a step forward.
    pub confirmed_ns: i64,
    /// Running time that counts towards the confirmation of the gap.
    pub waited_ns: i64,
    /// Running time for which the wall clock has been behind the confirmed time.
    pub behind_ns: i64,
}

impl Judgement {
    /// Returns a judgement that accepts the wall clock as confirmed.
    pub fn believing(now: Reading) -> Self {
        let Reading { wall_ns, monotonic_ns } = now;
        Self { monotonic_ns, wall_ns, steady_ns: wall_ns, confirmed_ns: wall_ns, waited_ns: 0, behind_ns: 0 }
    }

    /// Creates the first judgement of a server that has no recorded one, from the times at which the stored
    /// blocks were received.
    pub fn from_store(now: Reading, receive_times_ns: Vec<i64>) -> Self {
        let earlier_ns =
            settled_time_ns(receive_times_ns).filter(|time_ns| now.wall_ns - time_ns > TOLERANCE_NS);
        Self { confirmed_ns: earlier_ns.unwrap_or(now.wall_ns), ..Self::believing(now) }
    }

    /// Resumes in a new process on a host that has not rebooted, so the monotonic clock has measured the
    /// pause.
    pub fn after_restart(mut self, now: Reading) -> Self {
        self.pass_until(now.monotonic_ns);
        self
    }

    /// Resumes after a pause that no clock has measured. An unconfirmed step stays unconfirmed, unless the wall clock shows that
    /// the step was reverted.
    pub fn after_boot(self, now: Reading) -> Self {
        let without_step_ns = now.wall_ns - self.step_ns();
        let has_step = without_step_ns >= self.confirmed_ns - TOLERANCE_NS;
        let steady_ns = if has_step { without_step_ns } else { now.wall_ns }.max(self.confirmed_ns);
        Self { monotonic_ns: now.monotonic_ns, wall_ns: now.wall_ns, steady_ns, ..self }
    }

    /// Updates the judgement of a running server with the next reading of its clocks.
    pub fn observe(&mut self, now: Reading, evidence: &Evidence) {
        let elapsed_ns = self.pass_until(now.monotonic_ns);
        let was_behind = self.is_behind();
        if now.monotonic_ns < BOOT_NS {
            self.steady_ns = self.steady_ns.saturating_add((now.wall_ns - self.wall_ns).max(0));
        }
        self.wall_ns = now.wall_ns;
        self.follow_step_back(if was_behind { elapsed_ns } else { 0 });
        self.follow_correction(elapsed_ns);
        match evidence.contradiction(self) {
            Some((time_ns, _)) => {
                self.follow_evidence(evidence, time_ns);
                (self.confirmed_ns, self.waited_ns) = (self.confirmed_ns.min(time_ns), 0);
            }
            None => {
                self.follow_evidence(evidence, self.wall_ns);
                self.wait_for_gap(elapsed_ns);
            }
        }
    }

    /// The confirmed time, for [`base::Clock::set_confirmed`].
    pub fn confirmed(&self) -> Reading {
        Reading { wall_ns: self.confirmed_ns, monotonic_ns: self.monotonic_ns }
    }

    /// Distance by which the wall clock is ahead of the confirmed time.
    pub fn unconfirmed_ns(&self) -> i64 {
        (self.wall_ns - self.confirmed_ns).max(0)
    }

    /// Returns the doubt that should be reported to the operator.
    pub fn doubt(&self, evidence: &Evidence) -> Option<Doubt> {
        let cause = match evidence.contradiction(self) {
            Some((_, owner)) => Cause::Contradicted(owner),
            None if self.step_ns() > TOLERANCE_NS => Cause::Step,
            None if self.gap_ns() > GAP_MAX_NS => Cause::LongGap,
            None if self.gap_ns() > QUIET_GAP_MAX_NS => Cause::Gap,
            None => return None,
        };
        let wait_ns = self.gap_ns() / GAP_PER_RUNNING_TIME - self.waited_ns;
        Some(Doubt { cause, unconfirmed_ns: self.unconfirmed_ns(), wall_ns: self.wall_ns, wait_ns })
    }

    /// Whether the state differs from `earlier` by more than the passing of time explains.
    pub fn differs_from(&self, mut earlier: Self) -> bool {
        earlier.pass_until(self.monotonic_ns);
        let times = |of: &Self| [of.wall_ns, of.steady_ns, of.confirmed_ns];
        times(self).into_iter().zip(times(&earlier)).any(|(now, then)| (now - then).abs() > GAIN_MIN_NS)
    }

    fn gap_ns(&self) -> i64 {
        self.steady_ns - self.confirmed_ns
    }

    fn step_ns(&self) -> i64 {
        (self.wall_ns - self.steady_ns).max(0)
    }

    fn is_behind(&self) -> bool {
        self.confirmed_ns - self.wall_ns > TOLERANCE_NS
    }

    /// Advances all times with the monotonic clock, and returns the elapsed nanoseconds.
    fn pass_until(&mut self, monotonic_ns: i64) -> i64 {
        let elapsed_ns = (monotonic_ns - self.monotonic_ns).max(0);
        for time_ns in
            [&mut self.monotonic_ns, &mut self.wall_ns, &mut self.steady_ns, &mut self.confirmed_ns]
        {
            *time_ns = time_ns.saturating_add(elapsed_ns);
        }
        elapsed_ns
    }

    /// Handles a backward step of the wall clock, which first cancels earlier forward steps and then shortens the gap. If the
    /// wall clock stays behind the confirmed time, that is set back too, so that a wrong confirmed time cannot later confirm the
    /// same wrong clock.
    fn follow_step_back(&mut self, elapsed_ns: i64) {
        self.behind_ns = if self.is_behind() { self.behind_ns.saturating_add(elapsed_ns) } else { 0 };
        if self.behind_ns >= BEHIND_MAX_NS {
            (self.confirmed_ns, self.behind_ns) = (self.wall_ns, 0);
        }
        self.steady_ns = self.steady_ns.min(self.wall_ns).max(self.confirmed_ns);
    }

    /// Accepts a small step gradually, as clock drift. See `TIME_PER_CORRECTION`.
    fn follow_correction(&mut self, elapsed_ns: i64) {
        if self.step_ns() <= TOLERANCE_NS {
            let gain_ns = self.step_ns().min(elapsed_ns / TIME_PER_CORRECTION);
            self.steady_ns += gain_ns;
            self.confirmed_ns += gain_ns;
        }
    }

    /// Advances the confirmed time to a time that the bucket or the peers have reached too, at most to `latest_ns`.
    fn follow_evidence(&mut self, evidence: &Evidence, latest_ns: i64) {
        let reached_ns = evidence.bucket_ns.max(evidence.peers_confirmed_ns).unwrap_or(0).min(latest_ns);
        if reached_ns - self.confirmed_ns > GAIN_MIN_NS {
            (self.confirmed_ns, self.steady_ns) = (reached_ns, self.steady_ns.max(reached_ns));
        }
    }

    /// Counts running time towards the gap, and confirms the gap once there is enough. A gap above
    /// `GAP_MAX_NS` is never confirmed this way.
    fn wait_for_gap(&mut self, elapsed_ns: i64) {
        if self.gap_ns() > GAP_MAX_NS {
            self.waited_ns = 0;
            return;
        }
        self.waited_ns = self.waited_ns.saturating_add(elapsed_ns);
        if self.waited_ns >= self.gap_ns() / GAP_PER_RUNNING_TIME {
            (self.confirmed_ns, self.waited_ns) = (self.steady_ns, 0);
        }
    }
}

/// Returns the newest time in `times_ns`. Times after a recent long pause are ignored, because a wrong clock
/// may have written them.
fn settled_time_ns(mut times_ns: Vec<i64>) -> Option<i64> {
    times_ns.retain(|time_ns| *time_ns > 0);
    times_ns.sort_unstable();
    let newest_ns = *times_ns.last()?;
    let is_recent_pause =
        |pair: &&[i64]| newest_ns - pair[1] < SETTLED_NS && pair[1] - pair[0] > QUIET_GAP_MAX_NS;
    Some(times_ns.windows(2).find(is_recent_pause).map_or(newest_ns, |pair| pair[0]))
}

/// The reason for which a wall clock is not confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// Another clock is behind the wall clock. The text names its owner, such as "the object store".
    Contradicted(&'static str),
    /// The wall clock has jumped forward against the monotonic clock.
    Step,
    /// A gap that will be confirmed once the server has run long enough.
    Gap,
    /// A gap that is too long for running time to confirm.
    LongGap,
}

/// A wall clock that is so far ahead of the confirmed time that the operator is warned.
#[derive(Clone, Copy, Debug)]
pub struct Doubt {
    pub cause: Cause,
    pub unconfirmed_ns: i64,
    wall_ns: i64,
    /// Running time that is left until a [`Cause::Gap`] is confirmed.
    wait_ns: i64,
}

impl fmt::Display for Doubt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let size = rounded(self.unconfirmed_ns);
        let time = time_text(self.wall_ns);
        match self.cause {
            Cause::Contradicted(owner) => write!(f, "the system clock is {size} ahead of that of {owner}")?,
            Cause::Step => {
                write!(f, "the system clock has stepped, and is {size} ahead of the confirmed time")?;
            }
            Cause::Gap | Cause::LongGap => {
                write!(f, "the system clock is {size} ahead of the last time that the server has recorded")?;
            }
        }
        write!(
            f,
            ", so deletion by age lags by that much. The clock shows {time}. If that is wrong, correct it; if it is right, "
        )?;
        match self.cause {
            Cause::Contradicted(_) => write!(f, "correct the other clock"),
            Cause::Gap => {
                write!(
                    f,
                    "wait for {}, or run `trefoil cluster confirm-time`",
                    rounded(self.wait_ns.max(MINUTE_NS))
                )
            }
            Cause::Step | Cause::LongGap => write!(f, "run `trefoil cluster confirm-time`"),
        }
    }
}

/// A duration in whole days, or in minutes if it is short.
pub fn rounded(duration_ns: i64) -> String {
    match duration_ns.saturating_add(DAY_NS / 2) / DAY_NS {
        ..=2 => Period((duration_ns + MINUTE_NS / 2) / MINUTE_NS * MINUTE_NS).to_string(),
        days => format!("{days}d"),
    }
}

/// A Unix time in whole minutes, so that a message about it does not change with each request.
pub fn time_text(time_ns: i64) -> String {
    model::time::rfc3339(time_ns / MINUTE_NS * MINUTE_NS)
}

#[cfg(test)]
mod tests;
