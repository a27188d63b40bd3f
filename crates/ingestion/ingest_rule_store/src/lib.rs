//! The ingest rules that tenants manage over the API. The crate `ingest_rules` applies them.

#![deny(missing_docs)]

mod store;
pub mod text;

pub use store::{Edit, IngestRuleStore, RuleList, TEXT_BYTES};
