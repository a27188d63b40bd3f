//! The agents that report to a server, and requests for the debug logs and unsampled spans that they keep on their disks.

pub mod agents;
pub mod detail;
