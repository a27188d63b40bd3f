//! The decisions about the format version, without I/O and without a clock: the first version, and when it rises.

use crate::format_record::{UNSTORED_VERSION, Wait};
use crate::member::Member;
use crate::membership::MemberStatus;
use base::unit::{HOUR_NS, MINUTE_NS};
use bucket::formats::{OLDEST_VERSION, StoredFormat};
use std::sync::Arc;

/// Time without an older release after which the version rises.
pub const RISE_AFTER_NS: i64 = 24 * HOUR_NS;
/// Maximum time that one check adds to the wait. A host that was suspended for a day has not run the release for that day.
const STEP_MAX_NS: i64 = HOUR_NS;
/// A folder that releases with the format version `UNSTORED_VERSION` write by default, and earlier releases
/// never write.
pub const USAGE_FOLDER: &str = "usage";
/// A folder that every bucket with blocks has.
const CATALOGUE_FOLDER: &str = "catalogue";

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

/// Evidence of which release an installation without a stored version has run.
#[derive(Debug, Default)]
pub struct Evidence {
    /// The other members.
    pub others: Vec<Arc<Member>>,
    /// The version that the data directory shows; `None` if it is new.
    pub disk: Option<u32>,
    /// Folders in the root of the bucket; `None` while it does not answer.
    pub folders: Option<Vec<String>>,
    /// Whether the bucket lists disks of nodes that are down.
    pub has_missing_disks: bool,
}

impl Evidence {
    /// Returns the format version to store first, for a release that reads versions up to `reads`.
    ///
    /// The starting point is the version of the data directory. Without one, it is guessed from the members
    /// and the bucket's folders, and only an installation without signs of earlier use gets `reads`. The
    /// result is raised to cover the formats whose folders exist, and is capped at the version that all other
    /// members can read.
    pub fn first_version(&self, reads: u32) -> u32 {
        let of_members = self.others.iter().map(|member| member.reads_format()).min();
        let has = |folder: &str| self.folders.iter().flatten().any(|found| found == folder);
        let in_use = StoredFormat::ALL.iter().filter(|format| format.folder().is_some_and(has));
        let in_use = in_use.map(|format| format.version()).max();
        let has_earlier_member = self.others.iter().any(|member| member.format.is_none());
        let of_installation = match self.disk {
            Some(version) => version,
            None if has_earlier_member || has(USAGE_FOLDER) => UNSTORED_VERSION,
            None if self.folders.is_none() || has(CATALOGUE_FOLDER) || self.has_missing_disks => {
                OLDEST_VERSION
            }
            None => reads,
        };
        of_installation.max(in_use.unwrap_or(OLDEST_VERSION)).min(of_members.unwrap_or(reads))
    }
}
