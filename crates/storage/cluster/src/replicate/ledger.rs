//! Tracks which other disks have copies of this node's unflushed rows.

use model::{LogName, LogState, RecordPosition};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Ids of the disks that hold copies, ascending.
pub type Disks = Vec<Arc<str>>;

/// The disks with copies of each record.
#[derive(Debug, Default)]
pub struct Ledger(Mutex<Records>);

#[derive(Debug, Default)]
struct Records {
    /// The disks with copies, by log. Records with the same disks share one entry, which has the position of the last of them.
    copied: BTreeMap<LogName, BTreeMap<Disks, RecordPosition>>,
    /// Acknowledged records that are still being copied to further nodes.
    unfinished: BTreeMap<(LogName, RecordPosition), Disks>,
}

impl Ledger {
    fn records(&self) -> MutexGuard<'_, Records> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records that `disks` have copies of a record, and that further disks may still get one.
    pub fn begin(&self, log: LogName, position: RecordPosition, disks: Disks) {
        self.records().unfinished.insert((log, position), disks);
    }

    /// Records the final set of `disks` that have copies of a record.
    pub fn finish(&self, log: LogName, position: RecordPosition, mut disks: Disks) {
        disks.sort_unstable();
        let mut records = self.records();
        records.unfinished.remove(&(log, position));
        let last = records.copied.entry(log).or_default().entry(disks).or_insert(position);
        *last = position.max(*last);
    }

    /// Returns the disks that hold copies of a store's unflushed rows, with one list for each group of rows.
    /// `state` is the current state of the store's write-ahead log.
    pub fn rows_in_memory(&self, state: &LogState) -> BTreeSet<Disks> {
        let mut rows = BTreeSet::new();
        if let Some(log) = state.name.as_ref().and_then(|name| name.parse::<LogName>().ok()) {
            let mut records = self.records();
            if let Some(copied) = records.copied.get_mut(&log) {
                copied.retain(|_, last| *last > state.stored_to);
                rows.extend(copied.keys().cloned());
            }
            let end = RecordPosition { segment: u64::MAX, sequence: u64::MAX };
            let unfinished = records.unfinished.range((log, state.stored_to)..=(log, end));
            rows.extend(
                unfinished.filter(|((_, at), _)| *at > state.stored_to).map(|(_, disks)| disks.clone()),
            );
        }
        // The holders of copies of replayed rows are unknown, so these rows count as having no copies.
        if state.replayed.is_some() {
            rows.insert(Disks::new());
        }
        rows
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_forgotten_when_they_are_in_blocks() {
        let ledger = Ledger::default();
        let log = LogName(7);
        let at = |sequence| RecordPosition { segment: 1, sequence };
        ledger.finish(log, at(1), vec!["b".into(), "a".into()]);
        ledger.finish(log, at(3), vec!["a".into()]);
        ledger.finish(log, at(2), vec!["a".into(), "b".into()]);
        let rows = |stored_to, replayed: Option<&str>| {
            let name = Some(log.to_string().into());
            let replayed = replayed.map(Arc::from);
            let state = LogState { name, stored_to, replayed, last: at(9) };
            ledger.rows_in_memory(&state).into_iter().collect::<Vec<_>>()
        };
        assert_eq!(rows(at(0), None), [vec!["a".into()], vec!["a".into(), "b".into()]]);
        assert_eq!(rows(at(2), None), [vec!["a".into()]]);
        assert_eq!(rows(at(3), None), Vec::<Disks>::new());
        assert_eq!(rows(at(3), Some("old")), [Disks::new()]);
        ledger.begin(log, at(4), vec!["c".into()]);
        assert_eq!(rows(at(3), None), [vec!["c".into()]]);
        ledger.finish(log, at(4), vec!["c".into(), "b".into()]);
        assert_eq!(rows(at(3), None), [vec!["b".into(), "c".into()]]);
    }
}
