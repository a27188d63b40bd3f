//! Decides whether this node's clock is the wrong one.
//!
//! This node and the peers that agree with it are counted against the largest group of other peers that agree
//! with each other. If this node's side is larger, its clock is right; if it is smaller, the clock is wrong.
//! In a tie, such as between two nodes, the clock is wrong if it has stepped away from a peer that it agreed
//! with before.

use base::unit::SECOND_NS;

/// Largest distance between clocks that agree. It is far above the error of a sample, and far below the minutes after which alerts
/// expire and series end.
pub const TOLERANCE_NS: i64 = 30 * SECOND_NS;
/// A clock that counts as wrong must come this close to recover, so that a clock near the limit does not move work back and
/// forth.
pub const RECOVERY_TOLERANCE_NS: i64 = TOLERANCE_NS / 2;
/// Smallest change of the wall clock against the monotonic one that counts as a step.
const STEP_MIN_NS: i64 = 5 * SECOND_NS;

/// The state of the majority vote on this node's clock. An *offset* is the wall clock minus the monotonic
/// clock; only a clock step changes it much.
#[derive(Debug)]
pub struct ClockVote {
    /// The offset when this node last agreed with a majority, or at its start.
    agreed_offset_ns: i64,
    is_wrong: bool,
}

impl ClockVote {
    pub fn new(offset_ns: i64) -> Self {
        Self { agreed_offset_ns: offset_ns, is_wrong: false }
    }

    /// Returns how far this node's clock is ahead, if it is the wrong one. `peers_ahead_ns` has, for each peer, how far the
    /// peer's clock is ahead of this node's.
    pub fn judge(&mut self, peers_ahead_ns: &[i64], offset_ns: i64) -> Option<i64> {
        let tolerance_ns = if self.is_wrong { RECOVERY_TOLERANCE_NS } else { TOLERANCE_NS };
        let (agreeing, mut dissenting): (Vec<i64>, Vec<i64>) =
            peers_ahead_ns.iter().partition(|ahead_ns| ahead_ns.saturating_abs() <= tolerance_ns);
        dissenting.sort_unstable();
        let own_votes = agreeing.len() + 1;
        let rivals = largest_group(&dissenting);
        if rivals.len() < own_votes {
            if !agreeing.is_empty() {
                self.agreed_offset_ns = offset_ns;
            }
            self.is_wrong = false;
            return None;
        }
        let step_ns = offset_ns.saturating_sub(self.agreed_offset_ns);
        let agreed_before_step = |ahead_ns: &i64| {
            step_ns.saturating_abs() >= STEP_MIN_NS
                && ahead_ns.saturating_add(step_ns).saturating_abs() <= TOLERANCE_NS
        };
        // The first dissenting peer with which this clock would agree if it had not stepped.
        let abandoned_ns = dissenting.iter().copied().find(agreed_before_step);
        // After a tie, a wrong clock still counts as wrong: the majority may just have lost a node.
        self.is_wrong |= rivals.len() > own_votes || abandoned_ns.is_some();
        self.is_wrong.then(|| abandoned_ns.unwrap_or(rivals[rivals.len() / 2]).saturating_neg())
    }
}

/// The longest run of `sorted_ns` whose clocks all agree with each other.
fn largest_group(sorted_ns: &[i64]) -> &[i64] {
    let group_from = |(at, first_ns): (usize, &i64)| {
        &sorted_ns[at..sorted_ns.partition_point(|ns| *ns <= first_ns.saturating_add(TOLERANCE_NS))]
    };
    sorted_ns.iter().enumerate().map(group_from).max_by_key(|group| group.len()).unwrap_or_default()
}
