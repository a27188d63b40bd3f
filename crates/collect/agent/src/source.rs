//! Sources of lines, metrics and traces.

pub mod command;
pub mod containers;
pub mod events;
pub mod file;
pub mod host;
pub mod job;
pub mod journal;
pub mod kafka;
mod kernel;
pub mod kubernetes_state;
pub mod labels;
pub mod limits;
pub mod otlp;
pub mod pod_logs;
pub mod probes;
pub mod push;
pub mod samples;
pub mod scrape;
pub mod series_writer;
pub mod stop;
pub mod syslog;
