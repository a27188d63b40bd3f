//! Times at which a group is evaluated. Groups with the same interval are spread over it.

use crate::group::Group;
use base::unit::MS_NS;
use xxhash_rust::xxh3::xxh3_64;

/// Evaluation times of a group: all multiples of the interval, moved by an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Schedule {
    interval_ns: i64,
    offset_ns: i64,
}

impl Schedule {
    /// The schedule of `group`. Its offset depends only on the identity of the group, so restarts do not move it.
    pub fn new(group: &Group, interval_ns: i64) -> Self {
        let key = &group.key;
        let hash = xxh3_64(format!("{}\0{:?}\0{key}", key.tenant, key.origin).as_bytes());
        let offset_ns = if group.definition.align_evaluation_time_on_interval {
            0
        } else {
            (hash % interval_ns.unsigned_abs().max(1)) as i64 / MS_NS * MS_NS
        };
        Self { interval_ns, offset_ns }
    }

    pub fn interval_ns(&self) -> i64 {
        self.interval_ns
    }

    /// The newest evaluation time that is not after `now_ns`.
    pub fn last_before_ns(&self, now_ns: i64) -> i64 {
        now_ns - (now_ns - self.offset_ns).rem_euclid(self.interval_ns)
    }

    /// Returns the latest evaluation time up to `now_ns`, even after the clock has jumped in either
    /// direction. Returns `None` if the timer fired early, so that `next_ns` is still the next evaluation
    /// time.
    pub fn due_ns(&self, next_ns: i64, now_ns: i64) -> Option<i64> {
        Some(self.last_before_ns(now_ns)).filter(|last_ns| last_ns + self.interval_ns != next_ns)
    }

    /// The first evaluation time after `now_ns`.
    pub fn next_after_ns(&self, now_ns: i64) -> i64 {
        self.last_before_ns(now_ns) + self.interval_ns
    }
}

#[cfg(test)]
mod tests;
