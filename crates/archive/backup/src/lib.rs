//! Copies of a whole storage: backups and their restore. `docs/internals/design/backup.md` has the reasons.

mod document_copies;
mod left_marker;
pub mod mount_note;
pub mod older_blocks;
pub mod restore;
pub mod restore_gap;
pub mod restored_copy;
pub mod schedule;
mod states;
mod warning_store;

pub use states::{
    BackupOutcome, Destination, HostFiles, Keep, NOT_IN_STORAGE, PruneOutcome, RestoredBlocks, RunOptions,
    State, StateSummary, back_up, decode_untrusted, has_states, list_states, open_storage, prune,
};
pub use warning_store::report_missing_in;
