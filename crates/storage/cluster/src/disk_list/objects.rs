//! The object names in the disk list, and how a listing of them is interpreted.
//!
//! - `cluster/disks/ID/NUMBER` is an announcement of a disk. The highest number counts.
//! - `cluster/disks/ID/NUMBER.released-TIME` is a release mark, which ends the announcements up to that
//!   number.
//! - `cluster/disks/ID/NUMBER.lost` reports that rows of that announcement are missing.

use crate::disks::Disk;
use base::unit::HOUR_NS;
use bucket::Object;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub const PREFIX: &str = "cluster/disks";
/// Separator between the number and the time in the name of a release mark.
const RELEASED: &str = ".released-";
/// Name suffix of the objects that report missing rows on a disk.
const LOST: &str = ".lost";
/// Time for which a mark is kept, for nodes that were down or cut off and still know the disk.
pub const MARK_KEPT_NS: i64 = 24 * HOUR_NS;

pub fn object_name(id: &str, number: u64) -> String {
    format!("{PREFIX}/{id}/{number:020}")
}

/// Name of the mark that releases the announcements of the disk called `id` up to `number`.
pub fn mark_name(id: &str, number: u64, now_ns: i64) -> String {
    format!("{}{RELEASED}{now_ns}", object_name(id, number))
}

/// Name of the object that reports missing rows for announcement `number` of the disk `id`.
pub fn loss_name(id: &str, number: u64) -> String {
    format!("{}{LOST}", object_name(id, number))
}

/// Parses an object name into the disk id, the announcement number and, for a release mark, the release time.
fn parse(name: &str) -> Option<(Arc<str>, u64, Option<i64>)> {
    let (id, rest) = name.strip_prefix(PREFIX)?.strip_prefix('/')?.split_once('/')?;
    Some(match rest.split_once(RELEASED) {
        Some((number, at_ns)) => (id.into(), number.parse().ok()?, Some(at_ns.parse().ok()?)),
        None => (id.into(), rest.parse().ok()?, None),
    })
}

/// A listing of the objects.
#[derive(Debug, Default)]
pub struct Objects {
    /// Number of the newest announcement of each disk.
    pub newest: BTreeMap<Arc<str>, u64>,
    /// For each disk with a release mark, the highest announcement number that is released.
    pub released: BTreeMap<Arc<str>, u64>,
    /// Ids of the listed disks whose newest announcement a server has reported as lost.
    pub lost: BTreeSet<Arc<str>>,
    /// Objects that can be deleted, in this order. Each entry is a disk id and an object name.
    pub outdated: Vec<(Arc<str>, String)>,
}

impl Objects {
    /// Reads the names in `listing`, which is sorted.
    pub fn new(listing: Vec<Object>, now_ns: i64) -> Self {
        let (losses, listing): (Vec<_>, Vec<_>) =
            listing.into_iter().partition(|object| object.name.ends_with(LOST));
        let parsed: Vec<_> =
            listing.into_iter().filter_map(|object| Some((parse(&object.name)?, object.name))).collect();
        let mut objects = Self::default();
        for ((id, number, released_ns), _) in &parsed {
            let numbers = if released_ns.is_some() { &mut objects.released } else { &mut objects.newest };
            numbers.insert(id.clone(), *number);
        }
        for ((id, number, released_ns), name) in parsed {
            let is_replaced = objects.newest.get(&id).is_some_and(|newest| *newest > number);
            let is_over = match released_ns {
                Some(at_ns) => now_ns.saturating_sub(at_ns) > MARK_KEPT_NS,
                None => !objects.has(&id),
            };
            if is_replaced || is_over {
                objects.outdated.push((id, name));
            }
        }
        for Object { name, .. } in losses {
            let Some((id, number, _)) = name.strip_suffix(LOST).and_then(parse) else { continue };
            if objects.has(&id) && objects.newest.get(&id) == Some(&number) {
                objects.lost.insert(id);
            } else {
                objects.outdated.push((id, name));
            }
        }
        objects
    }

    /// Notes a release that a node has reported.
    pub fn add_release(&mut self, id: &Arc<str>, number: u64) {
        let known = self.released.entry(id.clone()).or_default();
        *known = number.max(*known);
    }

    /// Returns the ids of the disks that may hold unflushed rows, with the numbers of their newest
    /// announcements.
    pub fn listed(&self) -> impl Iterator<Item = (&Arc<str>, u64)> {
        self.newest.iter().filter(|(id, _)| self.has(id)).map(|(id, number)| (id, *number))
    }

    /// Whether the disk called `id` has an announcement that is not released.
    pub fn has(&self, id: &str) -> bool {
        self.newest.get(id) > self.released.get(id)
    }

    pub fn is_released(&self, disk: &Disk) -> bool {
        self.released.get(&disk.id).is_some_and(|released| *released >= disk.number)
    }

    /// Whether the bucket has lost the announcement of `disk`: it is neither listed nor released.
    pub fn has_lost(&self, disk: &Disk) -> bool {
        !self.has(&disk.id) && !self.is_released(disk)
    }
}
