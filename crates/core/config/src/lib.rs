//! Every setting of Trefoil, declared once: key, meaning, type and its only default.
//!
//! To add a setting, declare a field in the struct of its section and read `config.section.key` where it takes
//! effect. The configuration file, flags, `trefoil check`, `trefoil config` and
//! `docs/reference/configuration.md` know it then.
//!
//! | file | holds |
//! |---|---|
//! | `sections.rs` | the whole configuration and its sections |
//! | `cluster.rs` | how nodes find each other, and the roles of a process |
//! | `storage.rs` | sections that say where blocks are stored |
//! | `retention.rs` | the one key for how long data is kept |
//! | `ruler.rs` | sections about recording and alerting rules |
//! | `alerting.rs` | receivers of alerts outside of this server |
//! | `reports.rs` | dashboards that are sent by mail |
//! | `integrations.rs` | dashboards and alerts that appear with known metrics |
//! | `backup.rs` | scheduled backups |
//! | `export.rs` | the daily export of Parquet files |
//! | `kafka.rs` | consumers and producers of Kafka |
//! | `operator.rs` | scrape jobs from the objects of the Prometheus operator |
//! | `scrape.rs` | scraping of targets, and servers that get all samples |
//! | `discovery.rs` | how addresses of targets are found |
//! | `kubernetes.rs` | objects of Kubernetes that configure a process, and the group of agents |
//! | `client.rs` | options of requests to other servers |
//! | `cloud.rs` | identities for requests to Amazon, Azure and Google |
//! | `local.rs` | types of settings that refer to this host, which tenants cannot set |
//! | `sign_in.rs` | the ways in which people sign in |
//! | `access.rs` | roles, access by label and hidden fields |
//! | `tenants.rs` | what names the tenant of a request |
//! | `tls.rs` | encryption of ports |
//! | `receivers.rs` | ports for clients of Jaeger and Zipkin |
//! | `overrides.rs` | limits that differ for one tenant; the crate `limits` declares `limits_config` |
//! | `masked.rs` | URLs, parameters and labels without their secrets |
//! | `memory.rs` | sizes that follow the memory of the container |
//! | `derived_limits.rs` | defaults of limits that follow that memory |
//! | `yaml.rs` | YAML whose scalars get the type that is declared for them |
//! | `keys.rs` | the tree from which translations take keys, and which names those that are left |
//! | `conversions.rs` | large sections from and to trees of YAML |
//! | `tuning.rs` | values without a key, which only tests change |
//!
//! Keys have Loki's names (Mimir's for metrics, Tempo's for traces) where the meaning is the same, so that an
//! existing file works. Names and meanings of keys are a promise to operators: add keys, never rename them.

pub mod access;
pub mod alerting;
pub mod backup;
pub mod client;
pub mod cloud;
pub mod cluster;
mod conversions;
mod derived_limits;
pub mod discovery;
pub mod export;
pub mod headers;
pub mod integrations;
pub mod kafka;
pub mod keys;
pub mod kubernetes;
mod local;
pub mod masked;
mod memory;
pub mod operator;
mod overrides;
pub mod receivers;
mod reference;
pub mod reports;
pub mod retention;
pub mod ruler;
pub mod scrape;
pub mod sections;
mod send_to;
pub mod sign_in;
pub mod storage;
mod tenants;
mod testing;
mod text_map;
pub mod tls;
mod tuning;
pub mod yaml;

pub use cluster::Role;
pub use derived_limits::DerivedLimit;
pub use limits::{Limits, Networks};
pub use local::LocalPath;
pub use memory::MemoryPlan;
pub use overrides::with_overrides;
pub use reference::reference_page;
pub use sections::Config;
pub use send_to::SendTo;
pub use storage::Secret;
pub use tenants::TenantSource;
pub use text_map::TextMap;
pub use tuning::Tuning;
