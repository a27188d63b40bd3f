//! The decisions about the format version, without I/O and without a clock: the first version, and when it rises.

use crate::format_record::Wait;
use crate::membership::MemberStatus;
use base::unit::{HOUR_NS, MINUTE_NS};
use bucket::formats::OLDEST_VERSION;

/// Time without an older release after which the version rises.
const RISE_AFTER_NS: i64 = 24 * HOUR_NS;
/// Maximum time that one check adds to the wait. A host that was suspended for a day has not run the release for that day.
const STEP_MAX_NS: i64 = HOUR_NS;

impl Wait {
    /// Returns the wait `elapsed_ns` later, for a node that reads the version `reads`. `now_ns` is only used
    /// to number a new attempt.
    #[must_use]
    pub fn advanced(self, elapsed_ns: i64, reads: u32, members: &[MemberStatus], now_ns: i64) -> Self {
        // The elapsed time is added before the maximum is taken, because the waits of the other members already include it.
        let own = Self { waited_ns: self.waited_ns.saturating_add(elapsed_ns.clamp(0, STEP_MAX_NS)), ..self };
        let records = members.iter().filter_map(|status| status.member.format.as_ref());
        let wait =
            records.filter(|record| record.reads == reads).map(|record| record.wait).fold(own, Ord::max);
        match older_members(members, reads).next() {
            None => wait,
            // A wait of less than a minute is not published yet, so it can be reset without a new attempt.
            Some(_) if wait.in_whole_minutes().waited_ns == 0 => wait.in_whole_minutes(),
            Some(_) => wait.restarted(now_ns),
        }
    }

    /// Starts a new attempt. Its number is at least the wall clock, so that it also supersedes the attempts
    /// of nodes that this node has not met yet.
    #[must_use]
    pub fn restarted(self, now_ns: i64) -> Self {
        Self { attempt: self.attempt.saturating_add(1).max(now_ns), waited_ns: 0 }
    }

    /// The wait as it is published and noted on the disk, so that both change only once a minute.
    #[must_use]
    pub fn in_whole_minutes(self) -> Self {
        Self { waited_ns: self.waited_ns - self.waited_ns % MINUTE_NS, ..self }
    }

    /// Time until the version rises.
    pub fn left_ns(self) -> i64 {
        RISE_AFTER_NS.saturating_sub(self.waited_ns).max(0)
    }
}

/// The members that cannot read `version`, including those that are down.
pub fn older_members(members: &[MemberStatus], version: u32) -> impl Iterator<Item = &MemberStatus> {
    members.iter().filter(move |status| status.member.reads_format() < version)
}

/// The version for a bucket that has none: the newest that all `members` read.
pub fn first_version(members: &[MemberStatus]) -> u32 {
    let read_by_all = members.iter().map(|status| status.member.reads_format()).min();
    read_by_all.unwrap_or(OLDEST_VERSION).max(OLDEST_VERSION)
}
