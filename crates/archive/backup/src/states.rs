//! A backup is a folder or a bucket with a list of states: the blocks and documents that a storage had at one moment (`docs/internals/design/backup.md`).
//!
//! ```text
//! @states/blocks/…          the blocks of all states
//! @states/7/record          which of them the state 7 has
//! @states/7/documents/…     its documents, as hard links where they equal those of the state before
//! catalogue/, acme/, …      the newest state as an ordinary bucket, made of hard links
//! ```
//!
//! Servers read nothing in `@states`, because no tenant has that name. Whatever they do to the bucket beside it, the states stay as they are.
//! A backup in an object store has only `@states`, and each state has its own copy of the documents.

mod destination;
mod documents;
mod draft;
mod files;
mod folder;
mod lease;
mod messages;
mod prune;
mod record;
mod run;
mod state;

pub use destination::{Destination, open_storage};
pub use folder::has_states;
pub use prune::{Keep, PruneOutcome, prune};
pub use record::{HostFiles, decode_untrusted};
pub use run::{BackupOutcome, NOT_IN_STORAGE, RunOptions, back_up};
pub use state::{RestoredBlocks, State, StateSummary, list_states};

#[cfg(test)]
mod tests;
