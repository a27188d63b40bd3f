//! Usage: the volume of each service, team, metric and log pattern, and the last time that it was read.
//!
//! Volumes come from the indexes of the stores. Queries only record their selectors, which a report matches with the streams.
//! `docs/internals/design/ingest-rules.md#usage-reports` has the reasons.

mod attribution;
mod document;
mod erasure;
pub mod exposition;
pub mod ledger;
mod reads;
mod recorder;
pub mod report;
mod saved_documents;
mod saved_rules;
mod service;
mod source;

pub use attribution::Dimension;
pub use reads::{ReadLog, Reader, Reads};
pub use recorder::Recorder;
pub use saved_documents::document_without;
pub use service::{UsageParts, UsageService};
pub use source::{Source, Volume};

#[cfg(test)]
mod tests;
