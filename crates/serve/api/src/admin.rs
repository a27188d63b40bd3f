//! Endpoints for administration and monitoring, and Loki's endpoints for deletion.

pub mod cluster_status;
pub mod delete;
pub mod ha_tracker;
pub mod lifecycle;
pub(crate) mod page;
pub mod process;
pub mod retention;
pub mod ring;
pub mod storage;
pub mod targets;
pub mod tenants;
pub mod tokens;
mod twin_metrics;
pub mod usage;
