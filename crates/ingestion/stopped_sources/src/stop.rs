//! A stop: a period during which a source delivers no data.

use crate::Source;
use base::unit::{MINUTE_NS, SECOND_NS};
use model::time::rfc3339;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// Maximum time after an outage for senders to deliver their buffered data.
pub const CATCH_UP_NS: i64 = 2 * MINUTE_NS;

/// Longest time after a stop for which rules wait because their range has a gap.
pub const RECOVERY_NS_MAX: i64 = 10 * MINUTE_NS;

/// Longest time that it takes to notice a stop.
pub(crate) const DETECTION_NS: i64 = MINUTE_NS;

/// If this process has not been seen running for longer than this, the interval counts as a gap.
const GAP_NS_MIN: u64 = 10 * SECOND_NS as u64;

/// A source that has stopped on one node. Times are in Unix nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stop {
    pub node: Arc<str>,
    pub source: Source,
    /// The failure that the source reported. `None` if its node is down and no other node has taken over; such a source is *orphaned*.
    pub failure: Option<String>,
    /// Time at which the stop was noticed.
    pub since_ns: i64,
    /// Earliest time at which it may have begun.
    pub earliest_ns: i64,
    /// An operator has declared that the node is gone for good.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_dismissed: bool,
    /// Time at which the source resumed.
    #[serde(skip)]
    pub ended_ns: Option<i64>,
}

/// The ongoing and recently ended stops that this process knows of. Clones share the same state.
#[derive(Clone, Debug, Default)]
pub struct Stops {
    list: Arc<Mutex<Arc<[Stop]>>>,
    /// The period during which this process has run without a gap, or `None` if that is not tracked.
    awake_ns: Arc<Mutex<Option<Range<i64>>>>,
    /// The start of the time in which other nodes have been there to accept pushes, or `None` if there are none.
    others_since_ns: Arc<Mutex<Option<i64>>>,
    /// Whether the stored records of scrapes have yet to be read.
    pub is_loading: Arc<AtomicBool>,
}

impl Stops {
    pub fn get(&self) -> Arc<[Stop]> {
        self.list.lock().clone()
    }

    pub fn set(&self, stops: Vec<Stop>) {
        *self.list.lock() = stops.into();
    }

    /// Notes that this process runs at `now_ns`, and whether it `is_serving` yet. Call it every second.
    pub fn note_running(&self, is_serving: bool, now_ns: i64) {
        let since_ns = self.awake_since_ns(now_ns).filter(|_| is_serving).unwrap_or(now_ns);
        *self.awake_ns.lock() = Some(since_ns..now_ns);
    }

    /// Notes since when other nodes that accept pushes have been running; `None` if none does.
    pub fn note_others(&self, since_ns: Option<i64>) {
        *self.others_since_ns.lock() = since_ns;
    }

    /// Whether other nodes have been there to accept pushes from `time_ns` on.
    pub fn have_others_run_since(&self, time_ns: i64) -> bool {
        self.others_since_ns.lock().is_some_and(|since_ns| since_ns <= time_ns)
    }

    /// The time at which the most recent gap of this process ended. A shutdown, a pause, host sleep and a clock jump all count as gaps.
    pub fn awake_since_ns(&self, now_ns: i64) -> Option<i64> {
        let awake_ns = self.awake_ns.lock().clone()?;
        Some(if now_ns.abs_diff(awake_ns.end) > GAP_NS_MIN { now_ns } else { awake_ns.start })
    }
}

impl Stop {
    pub(crate) fn new(node: &Arc<str>, source: Source, failure: Option<&str>, since_ns: i64) -> Self {
        let node = node.clone();
        let failure = failure.map(str::to_owned);
        let earliest_ns = since_ns - DETECTION_NS;
        Self { node, source, failure, since_ns, earliest_ns, is_dismissed: false, ended_ns: None }
    }

    pub fn is_orphan(&self) -> bool {
        self.failure.is_none()
    }

    pub fn lasts(&self) -> bool {
        self.ended_ns.is_none()
    }

    /// Whether both stops concern the same source on the same node, and are either both orphaned or both not.
    pub fn is_same(&self, other: &Self) -> bool {
        self.node == other.node && self.source.is_same(&other.source) && self.is_orphan() == other.is_orphan()
    }
}

impl fmt::Display for Stop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { node, source, .. } = self;
        let time = |ts_ns: i64| rfc3339(ts_ns / SECOND_NS * SECOND_NS);
        let since = time(self.since_ns);
        match (self.ended_ns.map(time), &self.failure) {
            (Some(end), _) => write!(f, "{source} on {node} was stopped from {since} to {end}"),
            (None, Some(failure)) => {
                write!(f, "{source} on {node} has been stopped since {since}: {failure}")
            }
            (None, None) => write!(
                f,
                "{source} on {node} has been stopped since {since}: the node is down, and no other one has taken over"
            ),
        }
    }
}
