//! Ports, child processes, rotated logs, schemas and outside corpora for the tests, the benchmarks and the development tasks.

pub mod allocations;
mod campaign;
mod child;
mod corpus;
mod exceptions;
mod ports;
pub mod rotation;
mod routes;
pub mod schemas;

pub use campaign::{FULL_CAMPAIGNS_VARIABLE, campaign};
pub use child::ChildGuard;
pub use corpus::{Corpus, python};
pub use exceptions::{Exception, assert_only_exceptions_differ};
pub use ports::free_ports;
pub use routes::route_paths;
