//! Summaries of stored data that take several queries: field statistics, deployments and the service map.

pub mod deployments;
pub mod fields;
mod name_pattern;
mod notes;
mod querier;
pub mod service_map;

pub use notes::Notes;
pub use querier::Querier;
