//! Ports, child processes, rotated logs and schemas for the tests, the benchmarks and the development tasks.

mod campaign;
mod child;
mod ports;
pub mod rotation;
pub mod schemas;

pub use campaign::{FULL_CAMPAIGNS_VARIABLE, campaign};
pub use child::ChildGuard;
pub use ports::free_ports;
