//! The steps of a push after its body is read: decoding, admission, ingest rules, rate limits and the append to the store.
//!
//! Requests over HTTP and gRPC, packets and the records of Kafka all enter through [`store()`] or [`store_push`]. The module `steps`
//! has what all signals share, and `lines`, `samples` and `spans` have what differs between them.

pub mod body;
mod context;
mod deleted_rows;
mod headroom;
pub mod kafka;
pub mod lines;
mod otlp_processes;
mod push;
mod rows;
mod samples;
mod spans;
mod steps;
mod store;

pub use context::{LimitKind, PushContext, PushParts, RejectionObserver};
pub use deleted_rows::DeletedRows;
pub use push::{Decoder, INLINE_BYTES_MAX, Push};
pub use samples::SAMPLES_RECEIVED;
pub use store::{store, store_push};
