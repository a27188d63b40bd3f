//! The newest traces of a message. They include the traces of an ongoing failure, so they show which messages occur together.

use std::cmp::Reverse;

const TRACES_MAX: usize = 20;

/// Times and ids of traces, newest first.
#[derive(Default)]
pub struct Examples(Vec<(Reverse<i64>, u128)>);

impl Examples {
    /// Offers the trace of an occurrence at `ts_ns`, and returns the additional memory in bytes. `trace_id`
    /// is called only if the occurrence is among the newest.
    pub fn add(&mut self, ts_ns: i64, trace_id: impl FnOnce() -> Option<u128>) -> usize {
        let count = self.0.len();
        let position = self.0.partition_point(|(own, _)| own.0 >= ts_ns);
        if let Some(id) = (position < TRACES_MAX).then(trace_id).flatten()
            && self.0.iter().all(|(_, known)| *known != id)
        {
            self.0.truncate(TRACES_MAX - 1);
            self.0.insert(position, (Reverse(ts_ns), id));
        }
        (self.0.len() - count) * 2 * size_of::<(i64, u128)>()
    }

    pub fn merge(&mut self, other: &Self) {
        for (ts_ns, id) in &other.0 {
            self.add(ts_ns.0, || Some(*id));
        }
    }

    pub fn ids(&self) -> Vec<u128> {
        self.0.iter().map(|(_, id)| *id).collect()
    }
}
