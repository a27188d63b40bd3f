//! A recording: one line of JSON with the plan, and one for each history. Times in `_s` count from the start of the histories.

use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;

pub struct Recording {
    pub plan: Plan,
    pub histories: Vec<History>,
}

/// The settings and events that all histories share.
#[derive(Deserialize)]
pub struct Plan {
    pub start_unix_s: i64,
    /// Start of the part with reloads and restarts.
    pub sparse_from_s: i64,
    pub end_s: i64,
    /// Stands for the address of the receivers in configurations.
    pub stand_in_url: String,
    pub external_url: String,
    /// Answer of all receivers.
    pub answer: String,
    root_route: Value,
    /// Time of each item of [`History::configs`].
    route_loads_s: Vec<i64>,
    rule_loads: Vec<(i64, Value)>,
    pub restarts: Vec<Restart>,
}

#[derive(Deserialize)]
pub struct Restart {
    pub stop_s: i64,
    pub start_s: i64,
}

#[derive(Deserialize)]
pub struct History {
    pub name: String,
    pub series: Vec<Series>,
    pub silences: Vec<Value>,
    /// Versions of its routes, receivers, inhibitions and time intervals.
    configs: Vec<BTreeMap<String, Vec<Value>>>,
    /// The messages of Alertmanager.
    pub messages: Vec<Message>,
    /// The alerts that Prometheus has resolved, with `labels` and `endsAt`.
    pub ends: Vec<Value>,
}

#[derive(Deserialize)]
pub struct Series {
    pub name: String,
    pub labels: BTreeMap<String, String>,
    /// Minutes from which the series has another value.
    pub changes: Vec<(i64, f64)>,
}

#[derive(Clone, Deserialize)]
pub struct Message {
    pub at_s: i64,
    /// Has `path`, `authorization` and `body`.
    pub request: Value,
}

impl Recording {
    pub fn read(file: &Path) -> Self {
        let text = std::io::read_to_string(flate2::read::GzDecoder::new(std::fs::File::open(file).unwrap()))
            .unwrap();
        let mut lines = text.lines();
        let plan = serde_json::from_str(lines.next().unwrap()).unwrap();
        Self { plan, histories: lines.map(|line| serde_json::from_str(line).unwrap()).collect() }
    }

    /// The configuration of Alertmanager, if one is loaded at `at_s`.
    pub fn routes_at(&self, at_s: i64) -> Option<Value> {
        let version = self.plan.route_loads_s.iter().position(|load_s| *load_s == at_s)?;
        let joined = |key: &str| -> Vec<Value> {
            self.histories.iter().flat_map(|history| history.configs[version][key].clone()).collect()
        };
        let mut route = self.plan.root_route.clone();
        let mut receivers = joined("receivers");
        route["routes"] = joined("routes").into();
        receivers.push(json!({"name": route["receiver"]}));
        Some(json!({
            "route": route,
            "receivers": receivers,
            "inhibit_rules": joined("inhibit_rules"),
            "time_intervals": joined("time_intervals"),
        }))
    }

    /// The rule file, if one is loaded at `at_s`.
    pub fn rules_at(&self, at_s: i64) -> Option<Value> {
        let mut file = self.plan.rule_loads.iter().find(|(load_s, _)| *load_s == at_s)?.1.clone();
        for group in file["groups"].as_array_mut().unwrap() {
            group["align_evaluation_time_on_interval"] = true.into();
        }
        Some(file)
    }
}
