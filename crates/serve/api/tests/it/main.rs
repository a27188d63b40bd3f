//! Tests of the HTTP and gRPC endpoints over a store in memory.

#![allow(clippy::unwrap_used)] // in tests, also in the functions around them

mod conformance;
mod endpoints;
mod grafana;
mod limits;
mod loki_additions;
mod prometheus;
mod query_limits;
mod reference_server;
mod schemas;
mod server;
mod small_store;
mod tokens;
