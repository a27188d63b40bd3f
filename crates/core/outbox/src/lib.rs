//! Disk buffer for data that is sent to other servers and must not be lost.
//!
//! ```text
//! append ─▶ Queue (write-ahead log) ─▶ a Feed for each server ─▶ retry, until an Answer is final ─▶ Feed::confirm
//! ```
//!
//! A [`Queue`] remembers which records each server has received, also after a restart. A process can have
//! several queues. [`retry`] and [`Answer`] serve senders without a queue on the disk, too.

mod absence;
mod answer;
mod feed;
mod positions;
mod queue;
mod reserve;
mod retry;

pub use answer::{Answer, Verdict, grpc_failure};
pub use feed::{Feed, Portion};
pub use queue::{Queue, QueueOptions, server_name};
pub use retry::{Attempt, retry};
pub use wal::Position;
