//! Sampling of stored traces: all are kept for a while, then those that somebody may search for, and a share of the others.
//!
//! ```text
//! window of 4 hours, old enough ─▶ Survey: counts and latencies of operations ─▶ ids of traces to keep
//!                                                     blocks rewritten without the others ◀─┘
//! ```
//!
//! A trace is kept or removed as a whole. Rates stay true, because the metrics of spans were made before
//! (`docs/design/storage.md`).

mod sampler;
mod survey;

pub use sampler::{Sampler, SamplerParts};
