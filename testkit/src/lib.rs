//! Ports, child processes and schemas for the tests, the benchmarks and the development tasks.

mod child;
mod ports;
pub mod schemas;

pub use child::ChildGuard;
pub use ports::free_ports;
