//! The destinations of a source of the agent.

use serde::{Deserialize, Serialize};

/// Names of clients and steps that get data, for each signal.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(from = "ListOrSignals")]
pub struct SendTo {
    /// Names for lines.
    pub logs: Vec<String>,
    /// Names for metrics.
    pub metrics: Vec<String>,
    /// Names for traces.
    pub traces: Vec<String>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum ListOrSignals {
    List(Vec<String>),
    Signals(Signals),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Signals {
    #[serde(default)]
    logs: Vec<String>,
    #[serde(default)]
    metrics: Vec<String>,
    #[serde(default)]
    traces: Vec<String>,
}

impl From<ListOrSignals> for SendTo {
    fn from(names: ListOrSignals) -> Self {
        match names {
            ListOrSignals::List(names) => Self { logs: names.clone(), metrics: names.clone(), traces: names },
            ListOrSignals::Signals(Signals { logs, metrics, traces }) => Self { logs, metrics, traces },
        }
    }
}
