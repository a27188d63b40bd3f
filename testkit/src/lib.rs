//! Ports and child processes for the tests, the benchmarks and the development tasks.

mod child;
mod ports;

pub use child::ChildGuard;
pub use ports::free_ports;
