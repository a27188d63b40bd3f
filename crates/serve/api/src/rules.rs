//! Rules and alerts, in the APIs of Loki, Mimir and Prometheus.

pub mod manage;
pub mod noise;
pub mod status;
