//! Building blocks that are independent of logs, metrics and traces. They include errors, a clock that tests
//! can set, memory budgets, shared limits, a pool of compute threads, units, backoff, atomic file
//! replacement, the process's own metrics and warnings, and the calls that differ between operating systems.

#![deny(missing_docs)]

pub mod backoff;
pub mod budget;
pub mod clock;
pub mod csv;
pub mod disk;
pub mod error;
pub mod file;
pub mod fnv32;
pub mod hex;
pub mod masked;
pub mod memory;
pub mod metrics;
pub mod mount;
mod opaque_arc;
pub mod platform;
pub mod pool;
pub mod reload;
pub mod secret;
pub mod setting;
pub mod shares;
pub mod task;
pub mod text_file;
pub mod tokens;
pub mod unit;
mod warning;

pub use backoff::Backoff;
pub use budget::{ByteBudget, Lease};
pub use clock::Clock;
pub use error::{Error, ErrorKind, ErrorReason, Result};
pub use file::replace_file;
pub use opaque_arc::OpaqueArc;
pub use pool::Pool;
pub use reload::Reload;
pub use tokens::TokenBucket;
pub use warning::{Warning, Warnings};
