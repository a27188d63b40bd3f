//! Index of the log of copies: tracks which segments still hold rows that are not in any block.

use crate::catalogue::State;
use base::Result;
use hashbrown::HashMap;
use model::{LogCopy, LogName, Tenant};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use wal::{Position, Replay};

/// Copies that must be kept.
#[derive(Debug, Default)]
pub struct Index {
    /// The position of the last copied record of each log and tenant, for each segment of the log of copies.
    segments: BTreeMap<u64, HashMap<(LogName, Tenant), Position>>,
    names: BTreeMap<LogName, Arc<str>>,
    /// Catalogue sequence number at the last call of `forget_stored`, or 0 if copies have been added since.
    entry: u64,
    /// Number of taken records that were considered for each log.
    taken: BTreeMap<LogName, usize>,
}

impl Index {
    /// The index of all copies in `replay`. Does blocking disk I/O.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk cannot be read.
    pub fn read(replay: &mut Replay) -> Result<Self> {
        let mut index = Self::default();
        for record in replay {
            let record = record?;
            // Damaged copies are left out. Other nodes have copies, too.
            if let Ok(copy) = LogCopy::decode(record.payload)
                && let Ok((_, tenant)) = copy.owner()
            {
                index.add(record.position.segment, &copy, tenant);
            }
        }
        Ok(index)
    }

    /// Adds a copy in `segment` of the log of copies.
    pub fn add(&mut self, segment: u64, copy: &LogCopy, tenant: Tenant) {
        let position = Position { segment: copy.segment, sequence: copy.sequence };
        let last = self.segments.entry(segment).or_default().entry((copy.log, tenant)).or_insert(position);
        *last = position.max(*last);
        self.names.entry(copy.log).or_insert_with(|| copy.log.to_string().into());
        // A copy may arrive when its rows are in blocks already.
        self.entry = 0;
    }

    /// Names of the logs with copies, ascending.
    pub fn names(&self) -> Vec<Arc<str>> {
        self.names.values().cloned().collect()
    }

    /// First segment that must be kept.
    pub fn first_segment(&self) -> Option<u64> {
        self.segments.first_key_value().map(|(segment, _)| *segment)
    }

    /// Forgets copies that the catalogue covers. Returns the logs from which records were taken since the
    /// last call. Only reading their copies shows which are still needed.
    pub fn forget_stored(&mut self, state: &State) -> Vec<LogName> {
        if std::mem::replace(&mut self.entry, state.sequence) == state.sequence {
            return Vec::new();
        }
        let covered: BTreeMap<LogName, _> =
            self.names.iter().map(|(log, name)| (*log, state.checkpoints_of(name))).collect();
        for copies in self.segments.values_mut() {
            copies.retain(|(log, tenant), last| {
                let covered = covered.get(log).and_then(|covered| covered.as_ref()?.get(tenant));
                covered < Some(&*last)
            });
        }
        self.drop_unused();
        let counts: Vec<_> = self.names.iter().map(|(log, name)| (*log, state.taken_count(name))).collect();
        let is_new = |(log, count): &(LogName, usize)| self.taken.insert(*log, *count).unwrap_or(0) != *count;
        counts.into_iter().filter(is_new).map(|(log, _)| log).collect()
    }

    /// Replaces the entries for `log` in the segments up to `last` with those in `needed`.
    pub fn replace(&mut self, log: LogName, needed: Self, last: u64) {
        for copies in self.segments.range_mut(..=last).map(|(_, copies)| copies) {
            copies.retain(|(other, _), _| *other != log);
        }
        for (segment, copies) in needed.segments {
            self.segments.entry(segment).or_default().extend(copies);
        }
        self.drop_unused();
    }

    fn drop_unused(&mut self) {
        self.segments.retain(|_, copies| !copies.is_empty());
        let used: BTreeSet<LogName> =
            self.segments.values().flat_map(|copies| copies.keys().map(|(log, _)| *log)).collect();
        self.names.retain(|log, _| used.contains(log));
        self.taken.retain(|log, _| used.contains(log));
    }
}
