//! The ingest rules that tenants manage over the API, and the preview of a rule on stored data. The crate `ingest_rules` applies them.

#![deny(missing_docs)]

mod preview;
mod store;
pub mod text;

pub use preview::{Preview, READ_BYTES_MAX, Report, parse_untrusted_query};
pub use store::{Edit, IngestRuleStore, RuleList};
