//! The messages of backups and restores.

use super::Destination;
use super::folder::StateId;
use model::{Signal, Tenant};
use std::path::Path;
use store::block::BlockMeta;
use store::{Conflict, StoredForm, block_names_text};

pub fn no_states(destination: &Destination) -> String {
    format!("{destination} has no states; the next `trefoil backup` into it records one")
}

pub fn no_blocks(place: &str, tenant: &Tenant) -> String {
    format!("{place} has no blocks of the tenant {tenant}")
}

/// A time to the second.
pub fn time(ts_ns: i64) -> String {
    let second_ns = base::unit::SECOND_NS;
    model::time::rfc3339(ts_ns.div_euclid(second_ns).saturating_mul(second_ns))
}

pub fn may_count_twice(place: &str) -> String {
    format!(
        "{place} has blocks that were not recorded as one state. That does no harm in a snapshot, but if an earlier release backed up \
         into the folder more than once, aggregated metrics and sampled traces may count twice"
    )
}

pub fn newer_is_incomplete(newest: StateId) -> String {
    format!(
        "the newer state {newest} was not restored, because it lacks blocks that its storage had lost; `--state {newest}` restores its other \
         data"
    )
}

pub fn newer_is_unrecorded(folder: &Path, id: &str) -> String {
    format!(
        "an earlier release or a server has written newer blocks into {} that no backup has recorded; `--state {id}` restores them",
        folder.display()
    )
}

pub fn lost_before(place: &str, lost: &[BlockMeta]) -> String {
    format!(
        "{place} is incomplete, because these blocks were missing or damaged when it was made: {}. An older state or another backup \
         may have their data",
        block_names_text(lost)
    )
}

pub fn lost_since(place: &str, lost: &[BlockMeta]) -> String {
    format!(
        "{place} lists blocks whose objects are missing or damaged: {}. If there is another backup, delete those of these objects that \
         are in the storage now, and restore that backup, too",
        block_names_text(lost)
    )
}

/// Tells which rows were left out, why, and how to get them.
pub fn left_out(signal: Signal, tenant: &Tenant, conflict: Conflict, (min_ns, max_ns): (i64, i64)) -> String {
    let (what, why) = match conflict.stored {
        StoredForm::Sums => ("series", "the storage has their sums"),
        StoredForm::Series => ("sums", "the storage has the series that they add up"),
        StoredForm::Sample => ("spans", "the storage has a sample that stands for them"),
        StoredForm::Spans => ("sampled spans", "the storage has the same spans unsampled"),
        StoredForm::OtherVersion => (
            "alert history and notifications",
            "the storage has these lines, and only their erased values differ",
        ),
    };
    let extent = if conflict.is_missing { ", but only for a part of this data" } else { "" };
    format!(
        "left out {what} of the {} of {tenant} between {} and {}, which would count twice: {why}{extent}. To get them, restore into an \
         empty storage",
        signal.name(),
        time(min_ns),
        time(max_ns)
    )
}
