//! LogQL, the query language for log lines.

pub mod detect;
pub mod parse;
pub mod patterns;
pub mod plan;
pub mod reserved_labels;
pub mod run;
pub mod volume;

pub use parse::{parse, parse_row_selector, parse_selector, pretty, print};
