//! The HTTP and gRPC layer: server, router, tenants, and the endpoints for pushes, queries and administration.
//!
//! `router.rs` holds the table of all endpoints: start there.

mod admin;
pub mod admission;
pub mod agents;
pub mod alerts;
pub mod audit;
mod changes;
pub mod client_address;
pub mod cluster;
pub mod context;
pub mod detail;
mod documents;
pub mod error;
mod gzip;
pub mod long_query;
mod machines;
pub mod params;
pub mod patterns;
mod provided_boards;
pub mod push;
mod query;
pub mod reports;
mod router;
pub mod rules;
pub mod server;
pub mod shutdown;
pub mod slow_queries;
pub mod tenant;
pub mod token;
mod web;

pub use context::Context;
pub use machines::Incidents;
pub use provided_boards::ProvidedBoards;
pub use server::Server;
