//! The clocks of other nodes, as their answers in gossip have shown them.
//!
//! A sample is kept as a distance from this node's monotonic clock. So it stays valid while time passes, and a step of this node's
//! wall clock shows in the next comparison, without another message. A step of a peer shows with its next answer.

use crate::view::View;
use base::Clock;
use base::unit::SECOND_NS;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum round trip of a usable sample. The error of a sample is at most half its round trip. Longer round
/// trips come from a paused or overloaded node.
const ROUND_TRIP_MAX_NS: i64 = 2 * SECOND_NS;

/// The clocks of a healthy peer, compared with this node's wall clock. Negative distances mean that the peer is behind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerClock {
    /// Name of the peer.
    pub name: Arc<str>,
    /// How far the peer's wall clock is ahead.
    pub ahead_ns: i64,
    /// How far the peer's [`Clock::confirmed_ns`] is ahead.
    pub confirmed_ahead_ns: i64,
    /// Time since the peer was asked. A node asks two peers a second, so in a large cluster most samples are many seconds old.
    pub age_ns: i64,
}

/// The clocks of a node when it answers, Unix nanoseconds.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct ClockReading {
    wall_ns: i64,
    confirmed_ns: i64,
}

impl ClockReading {
    pub fn of(clock: &Clock) -> Self {
        Self { wall_ns: clock.now_ns(), confirmed_ns: clock.confirmed_ns() }
    }
}

/// Times of this node's monotonic clock at which a request was sent and its answer arrived.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RoundTrip {
    pub sent_ns: i64,
    pub answered_ns: i64,
}

/// The newest sample of each peer.
#[derive(Debug, Default)]
pub(crate) struct ClockReadings(BTreeMap<Arc<str>, TimedReading>);

#[derive(Debug)]
struct TimedReading {
    incarnation: u64,
    reading: ClockReading,
    round_trip: RoundTrip,
}

impl ClockReadings {
    /// Notes the `reading` in an answer of the process that has `name` and `incarnation`.
    pub fn note(&mut self, name: &Arc<str>, incarnation: u64, reading: ClockReading, round_trip: RoundTrip) {
        if round_trip.answered_ns - round_trip.sent_ns <= ROUND_TRIP_MAX_NS {
            self.0.insert(name.clone(), TimedReading { incarnation, reading, round_trip });
        }
    }

    /// Drops the samples of nodes that are no members.
    pub fn retain_members(&mut self, view: &View) {
        self.0.retain(|name, _| view.member(name).is_some());
    }

    /// Compares the healthy peers in `view` with `clock`, ordered by name.
    pub fn compare(&self, view: &View, clock: &Clock) -> Vec<PeerClock> {
        let wall_ns = clock.now_ns();
        let monotonic_ns = clock.monotonic_ns();
        let compare = |(name, sample): (&Arc<str>, &TimedReading)| {
            let status = view.member(name).filter(|status| status.is_healthy && !view.is_own(name))?;
            let RoundTrip { sent_ns, answered_ns } = sample.round_trip;
            // The time that this node's current wall clock gives for the middle of the round trip.
            let own_then_ns = wall_ns.saturating_sub(monotonic_ns - sent_ns.midpoint(answered_ns));
            (status.member.incarnation == sample.incarnation).then(|| PeerClock {
                name: name.clone(),
                ahead_ns: sample.reading.wall_ns.saturating_sub(own_then_ns),
                confirmed_ahead_ns: sample.reading.confirmed_ns.saturating_sub(own_then_ns),
                age_ns: monotonic_ns - sent_ns,
            })
        };
        self.0.iter().filter_map(compare).collect()
    }
}
