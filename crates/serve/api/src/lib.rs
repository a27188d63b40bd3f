//! The HTTP and gRPC servers, the table of routes and the embedded UI. The handlers are in `api_push`, `api_query`, `api_alerts` and
//! `api_admin`, and the parts that they share are in `api_common`.
//!
//! `router.rs` holds the table of all endpoints: start there.

mod audit_middleware;
mod router;
pub mod server;
mod web;

pub use api_admin::usage::update as update_process_metrics;
pub use api_alerts::reports;
pub use api_common::context::Context;
pub use api_common::local_caller::is_loopback;
pub use api_common::{
    anonymous, cluster, context, format_version, health, long_query, manual, own_changes, retention, shutdown,
};
pub use api_push as push;
pub use api_query::query_notes::NOTES_HEADER;
pub use server::Server;

#[cfg(test)]
mod tests;
