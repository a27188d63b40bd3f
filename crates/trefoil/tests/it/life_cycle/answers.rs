//! The answers of a server about the episodes.

use super::bounds::{self, Function, Points};
use super::deployment::{get, items};
use super::episode::{Episode, SERVICES, USERS};
use super::promql;
use crate::harness::Server;
use base::unit::{HOUR_NS, MINUTE_NS, SECOND_NS};
use model::Signal;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

const STEP_NS: i64 = 2 * MINUTE_NS;

/// The rows of one signal that a user has left in one service during an episode. Steps treat all of them alike.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cell {
    pub episode: usize,
    pub signal: Signal,
    pub service: &'static str,
    pub user: &'static str,
}

/// A query of metrics. It adds up the pods.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Question {
    OfFloats(Function),
    OfHistograms(Function),
    Quantile,
}

impl Question {
    fn all() -> impl Iterator<Item = Self> {
        let of_floats = Function::OF_GAUGES.into_iter().chain(Function::OF_COUNTERS).map(Self::OfFloats);
        of_floats.chain(Function::OF_COUNTERS.map(Self::OfHistograms)).chain([Self::Quantile])
    }

    pub fn function(self) -> Function {
        match self {
            Self::OfFloats(function) | Self::OfHistograms(function) => function,
            Self::Quantile => Function::Rate,
        }
    }

    fn query(self) -> String {
        let sum = |selector| format!("sum by (job, user, shape) ({})", self.function().query(selector));
        match self {
            Self::OfFloats(Function::Rate | Function::Increase) => sum(r#"{shape="counter"}"#),
            Self::OfFloats(_) => sum(r#"{shape=~"noise|steps|sparse|gap"}"#),
            Self::OfHistograms(_) => format!("histogram_count({})", sum("histogram")),
            Self::Quantile => format!("histogram_quantile(0.9, {})", sum("histogram")),
        }
    }
}

/// The results of the queries for one cell. Only the fields of its signal are set.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Content {
    /// Times and texts, sorted.
    pub lines: Vec<(i64, String)>,
    /// The results of each question, by the shape of the series.
    pub series: BTreeMap<(Question, String), Points>,
    pub traces: TraceCounts,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TraceCounts {
    pub stored: usize,
    /// Number of traces by their weights.
    pub estimated: usize,
    pub failed: usize,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Answers {
    /// The cells of which anything was found.
    pub cells: BTreeMap<Cell, Content>,
    /// The uids of the dashboards.
    pub dashboards: BTreeSet<String>,
}

impl Content {
    /// Describes the first difference from `other`, unless there is none.
    pub fn difference(&self, other: &Self) -> Option<String> {
        if (&self.lines, self.traces) != (&other.lines, other.traces) {
            return Some(format!(
                "{:?} against {:?}",
                (&self.lines, self.traces),
                (&other.lines, other.traces)
            ));
        }
        self.series.keys().chain(other.series.keys()).find_map(|key| {
            let own = self.series.get(key);
            let others = other.series.get(key);
            let is_equal = own.zip(others).is_some_and(|(own, others)| bounds::are_equal(own, others));
            (!is_equal).then(|| format!("{key:?}: {own:?} against {others:?}"))
        })
    }
}

impl Answers {
    /// Each query covers all `episodes`, so that it reads raw and rewritten data together.
    pub async fn ask(server: &Server, episodes: &[Episode]) -> Self {
        let start_ns = episodes.iter().map(|episode| episode.start_ns).min().unwrap();
        let end_ns = episodes.iter().map(Episode::end_ns).max().unwrap();
        let [start, end] = [start_ns - HOUR_NS, end_ns + HOUR_NS].map(|ns| (ns / SECOND_NS).to_string());
        let range = [("start", &*start), ("end", &*end)];
        let mut answers = Self::default();
        answers.add_lines(server, &range).await;
        answers.add_traces(server, &range).await;
        answers.add_series(server, episodes, [start_ns, end_ns, STEP_NS]).await;
        let dashboards = get(server, "/api/search", &[("type", "dash-db")]).await;
        answers.dashboards =
            items(&dashboards).map(|found| found["uid"].as_str().unwrap().to_owned()).collect();
        answers
    }

    fn content(&mut self, episode: usize, signal: Signal, service: &str, user: &str) -> &mut Content {
        let known = |names: &[&'static str], name: &str| *names.iter().find(|known| **known == name).unwrap();
        let cell = Cell { episode, signal, service: known(&SERVICES, service), user: known(&USERS, user) };
        self.cells.entry(cell).or_default()
    }

    async fn add_lines(&mut self, server: &Server, range: &[(&str, &str)]) {
        let query =
            [&[("query", r#"{app=~".+"} | logfmt episode, user"#), ("limit", "5000")], range].concat();
        for stream in items(&get(server, "/loki/api/v1/query_range", &query).await["data"]["result"]) {
            let label = |name: &str| stream["stream"][name].as_str().unwrap();
            let content =
                self.content(label("episode").parse().unwrap(), Signal::Line, label("app"), label("user"));
            let line = |line: &Value| {
                (line[0].as_str().unwrap().parse().unwrap(), line[1].as_str().unwrap().to_owned())
            };
            content.lines.extend(items(&stream["values"]).map(line));
            content.lines.sort();
        }
    }

    async fn add_traces(&mut self, server: &Server, range: &[(&str, &str)]) {
        for hint in ["", "with(extrapolate=false)"] {
            let query = format!(
                "{{}} | count_over_time() by (span.episode, resource.service.name, span.user, status) {hint}"
            );
            let answer = get(server, "/tempo/api/metrics/query", &[&[("q", &*query)], range].concat()).await;
            for series in items(&answer["series"]) {
                let label = |name: &str| {
                    let label = items(&series["labels"]).find(|label| label["key"] == name).unwrap();
                    label["value"]["stringValue"].as_str().unwrap()
                };
                let episode = label("span.episode").parse().unwrap();
                let service = label("resource.service.name");
                let counts = &mut self.content(episode, Signal::Span, service, label("span.user")).traces;
                let count = series["value"].as_f64().unwrap().round() as usize;
                if hint.is_empty() {
                    counts.estimated += count;
                    counts.failed += if label("status") == "error" { count } else { 0 };
                } else {
                    counts.stored += count;
                }
            }
        }
    }

    async fn add_series(&mut self, server: &Server, episodes: &[Episode], steps_ns: [i64; 3]) {
        for question in Question::all() {
            for (labels, points) in promql::range(server, &question.query(), steps_ns).await {
                let label = |name: &str| labels[name].as_str().unwrap();
                for episode in episodes {
                    let window_ends = episode.start_ns + question.function().window_ns()..=episode.end_ns();
                    let points: Points =
                        points.range(window_ends).map(|(time_ns, value)| (*time_ns, *value)).collect();
                    if !points.is_empty() {
                        let content =
                            self.content(episode.number, Signal::Sample, label("job"), label("user"));
                        content.series.insert((question, label("shape").to_owned()), points);
                    }
                }
            }
        }
    }

    /// The cells that differ in `other`, each with its first difference.
    pub fn differences(&self, other: &Self) -> Vec<(Cell, String)> {
        let cells: BTreeSet<_> = self.cells.keys().chain(other.cells.keys()).collect();
        let nothing = Content::default();
        let difference = |cell| {
            self.cells.get(cell).unwrap_or(&nothing).difference(other.cells.get(cell).unwrap_or(&nothing))
        };
        cells.into_iter().filter_map(|cell| Some((*cell, difference(cell)?))).collect()
    }
}
