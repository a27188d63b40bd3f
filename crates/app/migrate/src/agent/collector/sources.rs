//! The Collector's log receivers as jobs of the agent.

use super::super::network::Kind;
use crate::effect::{KeyEffect, used_as};
use config::keys::Keys;
use serde_json::json;

/// Returns the job for the receiver `name`, or `None` if `kind` is not a log receiver. The agent checks the keys of its settings.
pub fn log_receiver(kind: &str, name: &str, keys: &Keys) -> Option<(Kind, KeyEffect)> {
    let kind = match kind {
        "filelog" | "file_log" => "filelog",
        "syslog" | "journald" => kind,
        _ => return None,
    };
    let job = json!({"job_name": name, "receiver": {"type": kind, "settings": keys.take_rest()}});
    Some((Kind::Lines(vec![job]), used_as("scrape_configs.receiver")))
}
