//! The wiring of a server: opens the stores, joins the cluster, starts the services beside them, and stops all in order.
//!
//! Start reading at [`start`]. The roles of a process decide which requests it handles itself and which it
//! forwards to other cluster members.

mod access_labels;
mod agent_list;
mod alert_distributor;
mod alert_holders;
mod alerting_switch;
mod alertmanager;
mod backups;
mod cluster;
mod config_source;
mod daily_export;
mod deletes;
mod detail;
mod disk_warnings;
mod error_cache;
pub mod error_text;
mod external_url;
mod first_admin;
mod ha_tracker;
mod health_alerts;
mod holders;
mod incident_viewer;
mod installation;
mod integration_alerts;
mod kafka;
mod kubernetes;
mod lifecycle;
mod noted_disk;
mod pinning;
mod process;
mod process_history;
mod process_info;
mod prometheus_import;
mod push_groups;
mod reload_result;
mod remote_write;
mod retention;
mod retention_report;
mod ruler;
mod runtime_limits;
mod sampling;
mod scraper;
mod services;
pub mod setup;
mod slos;
mod sources;
mod span_metrics_alert;
mod stop_signal;
mod storage;
mod stored_ingest_rules;
mod stored_retention;
mod stores;
mod usage_records;

pub use alert_distributor::to_posted_alert;
pub use config_source::ConfigSource;
pub use first_admin::{FirstAdmin, FirstAdminOffer};
pub use incident_viewer::IncidentViewer;
pub use installation::{Installation, LocalServer, is_in_image, retention_text};
pub use lifecycle::RELOADED_KEYS;
pub use process::{RunningServer, ServerOptions, start};
pub use runtime_limits::RuntimeLimits;
pub use stop_signal::{StopSignals, stop_signal};
pub use stored_retention::{waits_for_confirmation, with_stored_retention};
pub use stores::StartupProgress;
