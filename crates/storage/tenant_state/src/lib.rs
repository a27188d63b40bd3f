//! All state that a server keeps besides rows: rules, dashboards, tokens, alerts, caches (`docs/internals/design/tenant-state.md`).
//!
//! ```text
//! StateKind    the registry: each kind declares its readers, deletion, removal, expiry, quota and backup
//! Documents    the stored state of a kind, with writes under contention, the local copy and notice of changes
//! Holders      the owners of state in this process, which learn of deletions and of removed tenants
//! ```

pub mod alert_texts;
mod cache;
pub mod collection;
mod coverage;
pub mod documents;
mod erasure;
mod holders;
pub mod kind;
mod known_erasures;
mod removal;

pub use bucket::formats;
pub use collection::Collection;
pub use coverage::CurrentErasures;
pub use documents::{Document, Documents, Edit, Turn, Versions, keep_documents, repair_urgent_documents};
pub use erasure::{DeletedValues, Erasure, ErasureStage};
pub use holders::{Holder, Holders};
pub use kind::StateKind;
pub use known_erasures::{Erasures, KnownErasures, RULE_WINDOW_MAX_NS, Reading};

/// An identical request within this window counts as a retry and creates no second object. Clients retry because they cannot know whether a
/// request that timed out was stored.
pub const RETRY_WINDOW_NS: i64 = 30 * base::unit::MINUTE_NS;
