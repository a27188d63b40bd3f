//! The known differences between the agent and Promtail, Alloy and the Collector.
//!
//! Each difference is a row of [`TOPICS`] with a detector. `trefoil check`, the agent's log and the page
//! `docs/reference/collectors/differences.md` are all made from these rows, so a difference cannot be
//! documented without being reported. For each difference and each collector that it concerns,
//! `differences/examples.yaml` has one configuration that triggers it and one that does not.

mod delivery;
mod metrics;
mod part;
mod processors;
mod receivers;
mod sources;
mod stages;

pub use part::Part;

use super::Collector;
use agent_config::AgentConfig;
use regex::Regex;
use std::collections::BTreeSet;
use std::fmt;
use std::sync::LazyLock;

/// All differences, by their headings in the manual.
const TOPICS: [(&str, &[Difference]); 8] = [
    ("Sources of logs", sources::ROWS),
    ("Stages", stages::ROWS),
    ("The receivers filelog, syslog and journald", receivers::ROWS),
    ("Operators", receivers::OPERATORS),
    ("Metrics", metrics::ROWS),
    ("Processors and connectors", processors::ROWS),
    ("Ports and exporters", delivery::ROWS),
    ("Variables", delivery::VARIABLES),
];

const PROMTAIL: &[Collector] = &[Collector::Agent];
const ALLOY: &[Collector] = &[Collector::Alloy];
const COLLECTOR: &[Collector] = &[Collector::OpenTelemetry];
const PROMTAIL_AND_ALLOY: &[Collector] = &[Collector::Agent, Collector::Alloy];
const ALLOY_AND_COLLECTOR: &[Collector] = &[Collector::Alloy, Collector::OpenTelemetry];

/// Decides whether a difference applies to one part. The second argument is all parts of the configuration.
type Detector = fn(&Part, &[Part]) -> bool;

/// A case in which the agent behaves differently from the original collector, given the same file.
struct Difference {
    title: &'static str,
    originals: &'static [Collector],
    /// The kinds of part to which the difference can apply, separated by spaces.
    kinds: &'static str,
    /// Complete sentences in Markdown.
    text: &'static str,
    detector: Detector,
    is_minor: bool,
}

impl Difference {
    /// Creates a difference that applies to every part of these `kinds`.
    const fn new(
        title: &'static str,
        originals: &'static [Collector],
        kinds: &'static str,
        text: &'static str,
    ) -> Self {
        Self { title, originals, kinds, text, detector: |_, _| true, is_minor: false }
    }

    const fn when(self, detector: Detector) -> Self {
        Self { detector, ..self }
    }

    /// Marks a difference that applies to ordinary files, but shows only with unusual input, during failures or in small details.
    const fn minor(self) -> Self {
        Self { is_minor: true, ..self }
    }
}

/// A difference that applies to a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// The title of the difference in the manual.
    pub title: &'static str,
    /// The parts of the configuration to which the difference applies.
    pub places: BTreeSet<String>,
    /// The description of the difference, as plain text.
    pub text: String,
    /// Whether the difference shows only with unusual input, during failures or in small details.
    pub is_minor: bool,
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let places = Vec::from_iter(self.places.iter().map(String::as_str));
        write!(f, "{}: {}", places.join(", "), self.text)
    }
}

/// Returns the differences that apply to `config`. It was translated from files for `originals`, and `written` has the parts of those
/// files.
pub fn find(config: &AgentConfig, originals: &[Collector], written: Vec<Part>) -> Vec<Note> {
    let mut parts = written;
    parts.extend(part::of_config(config));
    let rows = TOPICS.iter().flat_map(|(_, rows)| *rows);
    let note = |row: &Difference| {
        let meeting = parts.iter().filter(|part| part.is(row.kinds) && (row.detector)(part, &parts));
        let places: BTreeSet<String> = meeting.map(|part| part.place.clone()).collect();
        let Difference { title, text, is_minor, .. } = *row;
        (!places.is_empty()).then(|| Note { title, places, text: without_markup(text), is_minor })
    };
    rows.filter(|row| row.originals.iter().any(|one| originals.contains(one))).filter_map(note).collect()
}

fn without_markup(text: &str) -> String {
    static LINK: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\[([^\]]+)\]\([^)]+\)").ok());
    LINK.as_ref().map_or(text.into(), |link| link.replace_all(text, "$1")).replace('`', "")
}

#[cfg(test)]
mod tests;
