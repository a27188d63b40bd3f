//! TraceQL, the query language of Tempo.

pub mod parse;
mod plan;
pub mod run;
mod span_filter;

pub use parse::{parse, print};
pub use span_filter::SpanFilter;
