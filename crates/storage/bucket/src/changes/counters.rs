//! Change counters: the nodes of a cluster tell each other which folder they have changed, without a request to the bucket.

use crate::Bucket;
use crate::changes::OtherServers;
use base::unit::SECOND_NS;
use futures_util::future::BoxFuture;

/// If the counters were not read for this long, the process is assumed to have been paused. A running server reads them at least every two
/// seconds.
const PAUSE_NS: i64 = 5 * SECOND_NS;

/// Counts the changes that each cluster member has made, per top-level folder. The folder `""` stands for the whole bucket.
pub trait ChangeCounters: Send + Sync {
    /// Returns this node's current view of the changes that may affect `folder`.
    fn read(&self, folder: &str) -> ChangeCounts;
    /// Counts a change by this node. The others learn of it within seconds.
    fn increment(&self, folder: &str);
    /// Waits until the responsive members have received this node's counts.
    fn publish(&self) -> BoxFuture<'_, ()>;
}

/// Result of [`ChangeCounters::read`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChangeCounts {
    /// A digest that changes whenever a count changes, or a process joins or leaves the cluster.
    pub digest: u64,
    pub coverage: Coverage,
}

/// Says which members' changes show in the counters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Coverage {
    /// The counters include the changes of all members.
    Complete,
    /// A member is unreachable. If it is still alive, it announces its changes by deleting the change mark.
    SilentMember,
}

/// Detects pauses of this process using the wall clock, which keeps running while a virtual machine is suspended. After a pause, the counts
/// are stale although all members still look healthy.
#[derive(Default)]
pub(super) struct Pauses {
    read_ns: Option<i64>,
    count: u64,
}

impl Pauses {
    /// Number of pauses up to `now_ns`.
    fn count(&mut self, now_ns: i64) -> u64 {
        let last_ns = self.read_ns.replace(now_ns).unwrap_or(now_ns);
        self.count += u64::from(now_ns.abs_diff(last_ns) > PAUSE_NS.unsigned_abs());
        self.count
    }
}

impl Bucket {
    /// Connects this bucket to the `counters` of its cluster. Only the first call has an effect.
    pub fn set_change_counters(&self, counters: Box<dyn ChangeCounters>) {
        let _ = self.inner.changes.counters.set(counters);
    }

    /// Whether the counters reflect the changes of all servers. If so, the change mark is needed only to detect changes by commands.
    pub fn counts_all_changes(&self) -> bool {
        self.coverage() == Some(Coverage::Complete) && self.other_servers() == OtherServers::Announcing
    }

    /// Increments the change counter for `prefix` without a bucket request. Only nodes that use counters see this change.
    pub fn count_change(&self, prefix: &str) {
        if let Some(counters) = self.counters() {
            counters.increment(&self.top_folder(prefix));
        }
    }

    /// Returns the counters of the cluster. `None` without a cluster, and for a local directory, which is listed instead.
    pub(super) fn counters(&self) -> Option<&dyn ChangeCounters> {
        self.inner.changes.counters.get().filter(|_| self.local_directory().is_none()).map(Box::as_ref)
    }

    pub(super) fn coverage(&self) -> Option<Coverage> {
        self.counts("").map(|counts| counts.coverage)
    }

    /// The counts for the objects below `prefix`. A pause of this process counts as a change of all objects.
    pub(super) fn counts(&self, prefix: &str) -> Option<ChangeCounts> {
        let counts = self.counters()?.read(&self.top_folder(prefix));
        let pauses = self.inner.changes.pauses.lock().count(self.clock().now_ns());
        Some(ChangeCounts { digest: counts.digest.wrapping_add(pauses), ..counts })
    }

    /// Returns the top-level folder of the bucket that contains the objects below `prefix`.
    pub(super) fn top_folder(&self, prefix: &str) -> String {
        let part = self.prefix.strip_prefix(self.inner.changes.root()).unwrap_or_default();
        let path = if part.is_empty() { prefix } else { part };
        path.split('/').next().unwrap_or_default().to_owned()
    }
}
