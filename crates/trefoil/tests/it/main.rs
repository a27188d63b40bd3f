//! Tests of the binary with real clients and real object stores, and under crashes and faults.

// Functions outside of tests may panic as well.
#![allow(clippy::unwrap_used)]

mod access_guards;
mod agent_group;
mod agent_guards;
mod agent_sources;
mod agents;
mod alert_errors;
mod alert_limits;
mod alert_noise;
mod alert_routing;
mod alertmanager_objects;
mod alerts;
mod amazon;
mod chaos;
mod clients;
mod cluster;
mod cluster_alerts;
mod cluster_deletes;
mod command_line;
mod crash;
mod dashboard_limits;
mod deletes;
mod detail;
mod diagnosis;
mod earlier_release;
mod incident_file;
mod ingest_control;
mod ingest_rule_paths;
mod ingestion_policies;
mod joins;
mod kafka;
mod kubernetes_api;
mod kubernetes_objects;
mod label_lists;
mod load;
mod metrics;
mod object_flood;
mod object_stores;
mod process;
mod protective_keys;
mod receiver_guards;
mod replace_prometheus;
mod roles;
mod rule_import;
mod rule_limits;
mod rule_tools;
mod sampling;
mod security;
mod server;
mod shop_incident;
mod sign_in;
mod signals;
mod slos;
mod snapshot;
mod suite;
mod targets;
#[cfg(debug_assertions)]
mod task_panics;
mod team_alerts;
mod token_server;
mod tools;
mod tracers;
mod traffic;
mod usage;
