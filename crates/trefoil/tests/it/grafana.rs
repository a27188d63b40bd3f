//! The requests of Grafana's data sources and of its alerting.

mod alerting;
mod canonical;
mod protobuf;
mod provisioning;
mod recordings;
mod tempo_differences;
