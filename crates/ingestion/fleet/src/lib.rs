//! The agents that report to a server, their configurations, and requests for the debug logs and unsampled spans on their disks.

pub mod agents;
pub mod configurations;
pub mod detail;
pub mod targets;
