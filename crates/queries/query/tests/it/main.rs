//! Tests of the query engines through their public interface.

// Functions outside of tests may panic as well.
#![allow(clippy::unwrap_used)]

mod bounds;
mod bucket_costs;
mod cliffs;
mod conformance;
mod fields;
mod joins;
mod label_pushdown;
mod laws;
mod loki_scripts;
mod naive;
mod page_store;
mod pages;
mod parse_conformance;
mod parse_scripts;
mod pipelines;
mod promql_scripts;
mod regex_memory;
mod scripts;
mod tables;
mod trace_scripts;
