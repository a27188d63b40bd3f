//! Time in which series of metrics have fewer samples than were sent.

use parking_lot::Mutex;

/// A period in which only a few samples of each interval are stored, because downsampling has removed the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SparseTime {
    /// Length of the intervals. The stored samples around a removed one are at most two of them apart.
    pub interval_ns: i64,
    /// Time of the newest sample that this may concern, Unix nanoseconds.
    pub until_ns: i64,
}

/// The sparse periods that a selection has encountered.
#[derive(Debug, Default)]
pub struct SparseTimes(Mutex<Option<SparseTime>>);

impl SparseTimes {
    /// Adds a time.
    pub fn add(&self, time: SparseTime) {
        let mut known = self.0.lock();
        let SparseTime { interval_ns, until_ns } = known.unwrap_or(time);
        *known = Some(SparseTime {
            interval_ns: interval_ns.max(time.interval_ns),
            until_ns: until_ns.max(time.until_ns),
        });
    }

    /// A time that covers all that were added.
    pub fn get(&self) -> Option<SparseTime> {
        *self.0.lock()
    }
}
