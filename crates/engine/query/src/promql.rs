//! PromQL, the query language for samples of metrics.

pub mod parse;
pub(crate) mod plan;
pub mod query;
pub mod run;
pub mod series_notation;

pub use parse::{parse, parse_selector, pretty, print};
pub use query::MetricQuery;
