//! Sends on what must not be lost.
//!
//! ```text
//! append ─▶ Queue (write-ahead log) ─▶ a Feed for each server ─▶ retry, until an Answer is final ─▶ Feed::confirm
//! ```
//!
//! A [`Queue`] knows up to where each server has the records, also after a restart. A process can have several. [`retry`] and
//! [`Answer`] serve senders without a queue on the disk, too.

mod answer;
mod feed;
mod positions;
mod queue;
mod reserve;
mod retry;

pub use answer::{Answer, Verdict};
pub use feed::{Feed, Portion};
pub use queue::{Queue, QueueOptions, server_name};
pub use retry::{Attempt, retry};
pub use wal::Position;
