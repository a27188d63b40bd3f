//! A backup is a folder with a list of states: the blocks and documents that a storage had at one moment (`docs/internals/design/backup.md`).
//!
//! ```text
//! @states/blocks/…          the blocks of all states
//! @states/7/record          which of them the state 7 has
//! @states/7/documents/…     its documents, as hard links where they equal those of the state before
//! catalogue/, acme/, …      the newest state as an ordinary bucket, made of hard links
//! ```
//!
//! Servers read nothing in `@states`, because no tenant has that name. Whatever they do to the bucket beside it, the states stay as they are.

mod documents;
mod files;
mod folder;
mod messages;
mod prune;
mod record;
mod run;
mod state;

pub use folder::{has_states, is_busy, states_directory};
pub use prune::{PruneOutcome, prune};
pub use record::decode_untrusted;
pub use run::{BackupOutcome, back_up};
pub use state::{RestoredBlocks, State, StateSummary, list_states};

#[cfg(test)]
mod tests;
