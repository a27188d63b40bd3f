//! The sources and the stops that a node announces to the other members.

use crate::{Feed, Source, Stop};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Largest encoded announcement. It travels with every heartbeat of its node.
const BYTES_MAX: usize = 8 << 10;

/// Limits on how many tenants and label values the feeds may name. They are tried in turn until an
/// announcement fits.
const COUNTS_MAX: [usize; 5] = [256, 64, 16, 4, 1];

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Announcement {
    /// Sources of the node, whether they run or not.
    #[serde(default)]
    pub sources: Vec<Source>,
    /// Its own sources that have stopped, and the orphaned ones of any node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stops: Vec<Stop>,
}

impl Announcement {
    /// Reads the field of a member's record. Returns `None` if the member's release announces nothing or uses
    /// another format.
    pub fn decode(value: &Value) -> Option<Self> {
        Self::deserialize(value).ok()
    }

    /// Encodes the announcement as a field of this node's member record. If it is too large, the feeds are widened: they name
    /// fewer tenants and label values, and so cover more data.
    pub fn encode(mut self) -> Value {
        for count_max in COUNTS_MAX {
            self.all_sources().for_each(|source| source.feed.widen(count_max));
            if self.fits() {
                return serde_json::to_value(self).unwrap_or_default();
            }
        }
        // It is still too large, so keep only the kind and the signals of each source, and remove the
        // resulting duplicates.
        self.all_sources().for_each(|source| {
            let signals = std::mem::take(&mut source.feed.signals);
            *source = Source::new(source.kind, Feed { signals, ..Feed::everything() });
        });
        self.sources.sort_by_key(|source| source.kind);
        self.sources.dedup();
        self.stops.sort_by_key(|stop| (stop.is_orphan(), stop.node.clone(), stop.source.kind, stop.since_ns));
        self.stops.dedup_by(|later, first| later.is_same(first));
        // Orphans are dropped first, because the other members have noticed them, too.
        while !self.fits() && self.stops.pop().is_some() {}
        serde_json::to_value(self).unwrap_or_default()
    }

    fn all_sources(&mut self) -> impl Iterator<Item = &mut Source> {
        self.sources.iter_mut().chain(self.stops.iter_mut().map(|stop| &mut stop.source))
    }

    fn fits(&self) -> bool {
        serde_json::to_vec(self).is_ok_and(|bytes| bytes.len() <= BYTES_MAX)
    }
}
