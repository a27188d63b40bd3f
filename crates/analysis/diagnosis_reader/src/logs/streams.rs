//! Selects the lines of some services.

use crate::context::Context;
use crate::inventory::{Scope, application_lines};
use crate::namesakes::PlaceFilter;
use base::Result;
use diagnosis::observations::{Level, Name};
use model::service;
use model::{
    DETECTED_LEVEL, Direction, LabelsRef, MatchOp, Matcher, Predicate, Selection, Signal, StreamStats,
};
use std::collections::BTreeSet;
use std::sync::Arc;

pub const LEVELS: [Level; 3] = [Level::Error, Level::Warning, Level::Info];
const ERROR_LEVELS: &str = "error|critical|fatal";
const WARNING_LEVEL: &str = "warn";

/// The streams of lines in a grid that the scope admits.
#[derive(Clone)]
pub struct LineStreams {
    pub scope: Arc<Scope>,
    pub all: Arc<Vec<StreamStats>>,
}

impl LineStreams {
    /// The lines of `services` in the grid, and perhaps of some others.
    pub async fn selection(
        &self,
        context: &Context<'_>,
        services: &BTreeSet<Name>,
        level: Option<Level>,
    ) -> Result<Selection> {
        let Self { scope, all } = self.clone();
        let services = services.clone();
        let narrow = move || {
            let is_chosen = |stats: &&StreamStats| {
                scope.service_of(stats.stream.labels.as_ref()).is_some_and(|name| services.contains(name))
            };
            scope.matchers(all.iter().filter(is_chosen).collect::<Vec<_>>().into_iter())
        };
        Ok(Selection {
            matchers: [context.reader.pool.run(narrow).await??, application_lines()?].concat(),
            predicates: level.map(level_matcher).transpose()?.map(Predicate::Metadata).into_iter().collect(),
            // Newest first: example traces come from the newest lines, so older lines need not be searched
            // for a trace id.
            direction: Direction::Backward,
            ..context.selection(Signal::Line, context.range)?
        })
    }
}

/// Position of the level of a line in [`LEVELS`].
pub fn level_position(metadata: LabelsRef<'_>) -> usize {
    match metadata.get(DETECTED_LEVEL) {
        Some("error" | "critical" | "fatal") => 0,
        Some(WARNING_LEVEL) => 1,
        _ => 2,
    }
}

/// Condition on the lines of a level.
pub fn level_matcher(level: Level) -> Result<Matcher> {
    match level {
        Level::Error => Matcher::new(DETECTED_LEVEL, MatchOp::Regex, ERROR_LEVELS),
        Level::Warning => Matcher::new(DETECTED_LEVEL, MatchOp::Equal, WARNING_LEVEL),
        Level::Info => {
            Matcher::new(DETECTED_LEVEL, MatchOp::NotRegex, &format!("{ERROR_LEVELS}|{WARNING_LEVEL}"))
        }
    }
}

/// Returns a LogQL selector for the service named in `labels`, narrowed by `filter`.
pub fn selector(labels: LabelsRef<'_>, filter: &PlaceFilter) -> String {
    let (label, value) = service::name_pair(labels).unwrap_or_default();
    filter.selector(label, MatchOp::Equal, value)
}

/// Divides services into the cheapest ones, which cost at most `budget` together, and the others.
pub fn affordable(mut costs: Vec<(Name, f64)>, mut budget: f64) -> (BTreeSet<Name>, BTreeSet<Name>) {
    costs.sort_by(|a, b| a.1.total_cmp(&b.1));
    let mut chosen = BTreeSet::new();
    let mut omitted = BTreeSet::new();
    for (service, cost) in costs {
        budget -= cost;
        if budget >= 0.0 { &mut chosen } else { &mut omitted }.insert(service);
    }
    (chosen, omitted)
}

/// Adds a note that names some of `services`, if there are any.
pub fn note_services(context: &Context<'_>, before: &str, services: &BTreeSet<Name>, after: &str) {
    if !services.is_empty() {
        context.note(format!("{before} {} {after}.", diagnosis::names(services.iter().map(|name| &**name))));
    }
}
