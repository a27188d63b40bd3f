//! Query languages: from a query's text to its answer, over any [`model::Select`].
//!
//! Each language has a folder with the same three parts: `parse` (text to syntax tree), `plan` (which part of the work the
//! store can do) and `run` (evaluation). Code that several languages use is in [`shared`], and [`join`]
//! lets one query use the answer of another. This crate does not know how rows are
//! stored or how answers are sent.

pub mod join;
pub mod logql;
pub mod promql;
mod row_selector;
pub mod shared;
pub mod traceql;

pub use row_selector::parse_row_selector;
