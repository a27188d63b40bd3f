//! Counts the lines of each service by level, and chooses the lines whose messages are read.

mod messages;
mod writer;

use crate::context::{Context, Sink};
use crate::grid::{self, step_of};
use crate::instances;
use crate::inventory::{Inventory, Scope, application_lines};
use crate::namesakes::{PlaceFilter, place_label_names};
use base::{Lease, Result};
use diagnosis::observations::{Grid, Level, LogVolume, Message, Name, Series};
use logql::plan::Plan;
use logql::run::limits::{check_blocked, check_matchers};
use model::service;
use model::{
    DETECTED_LEVEL, Direction, LabelsRef, Limits, MatchOp, Matcher, Predicate, Projection, Reduction, Run,
    Selection, Signal, StreamStats, TimeGrid,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use writer::Writer;

/// Most lines that are counted. Only their times and levels are read.
const COUNTED_LINES_MAX: f64 = 100e6;
/// Most services that a note names.
const NAMED_MAX: usize = 5;

const LEVELS: [Level; 3] = [Level::Error, Level::Warning, Level::Info];
const ERROR_LEVELS: &str = "error|critical|fatal";
const WARNING_LEVEL: &str = "warn";

/// A message, with the fingerprint of its exception.
pub struct MessageGroup {
    pub fingerprint: Option<u64>,
    pub message: Message,
    writer: Writer,
}

impl MessageGroup {
    /// An exception in the events of spans.
    pub fn of_spans(fingerprint: u64, message: Message) -> Self {
        Self { fingerprint: Some(fingerprint), message, writer: Writer::default() }
    }
}

/// Lines of each service, in the order of [`LEVELS`].
type Counts = BTreeMap<Name, [Series; 3]>;

struct Counter {
    grid: Grid,
    scope: Arc<Scope>,
    counts: Counts,
    memory: Lease,
}

/// Position of the level of a line in [`LEVELS`].
fn level_position(metadata: LabelsRef<'_>) -> usize {
    match metadata.get(DETECTED_LEVEL) {
        Some("error" | "critical" | "fatal") => 0,
        Some(WARNING_LEVEL) => 1,
        _ => 2,
    }
}

/// Condition on the lines of a level.
fn level_matcher(level: Level) -> Result<Matcher> {
    match level {
        Level::Error => Matcher::new(DETECTED_LEVEL, MatchOp::Regex, ERROR_LEVELS),
        Level::Warning => Matcher::new(DETECTED_LEVEL, MatchOp::Equal, WARNING_LEVEL),
        Level::Info => {
            Matcher::new(DETECTED_LEVEL, MatchOp::NotRegex, &format!("{ERROR_LEVELS}|{WARNING_LEVEL}"))
        }
    }
}

impl Sink for Counter {
    fn add(&mut self, _tenant: usize, run: &Run) -> Result<()> {
        let service = self.scope.service_of(run.stream.labels.as_ref());
        let Some(counts) = service.and_then(|service| self.counts.get_mut(service)) else { return Ok(()) };
        let rows = run.rows.as_ref();
        let mut levels = vec![None; rows.shared_contents()];
        for (position, ts_ns) in rows.ts_ns.iter().enumerate() {
            let Some(step) = step_of(self.grid, *ts_ns) else { continue };
            let level_of_row = || level_position(rows.row(position).metadata);
            let level = match levels.get_mut(rows.content(position)) {
                Some(known) => *known.get_or_insert_with(level_of_row),
                None => level_of_row(),
            };
            counts[level][step] += f64::from(rows.count(position));
        }
        Ok(())
    }
}

pub async fn read(
    context: &Context<'_>,
    inventory: &Inventory,
) -> Result<(Vec<LogVolume>, Vec<MessageGroup>)> {
    let counted = context.optional("Logs", Box::pin(count(context, inventory)).await)?;
    let Some(counter) = counted.flatten() else { return Ok(Default::default()) };
    let reads =
        (0..LEVELS.len()).map(|position| messages::read(context, inventory, &counter.counts, position));
    let mut groups = Vec::new();
    for own in futures_util::future::join_all(reads).await {
        groups.extend(context.optional("Some log messages", own)?.unwrap_or_default());
    }
    writer::name_writers(&mut groups);
    let volume = |(service, [errors, warnings, mut lines]): (Name, [Series; 3])| {
        grid::add(&mut lines, &errors);
        grid::add(&mut lines, &warnings);
        (grid::total(&lines) > 0.0).then_some(LogVolume { service, lines, errors })
    };
    context.keep(counter.memory);
    Ok((counter.counts.into_iter().filter_map(volume).collect(), groups))
}

/// Estimated number of lines of each service that may be read, and the services for which `blocked_queries` forbids it.
fn estimate(
    range: Grid,
    scope: &Scope,
    streams: &[StreamStats],
    limits: &Limits,
) -> (Vec<(Name, f64)>, BTreeSet<Name>) {
    let (mut estimates, mut selectors) = (BTreeMap::<&str, [f64; 1]>::new(), BTreeSet::new());
    for stats in streams {
        let labels = stats.stream.labels.as_ref();
        let service = scope.service_of(labels).unwrap_or_default();
        grid::add_rows(range, estimates.entry(service).or_default(), stats);
        if !limits.blocked_queries.is_empty() {
            selectors.insert((service, selector(labels, &PlaceFilter::default())));
        }
    }
    let check = |query: &str| check_blocked(limits, query, &Plan::new(logql_syntax::parse(query)?)?);
    let blocked = selectors.into_iter().filter(|(_, query)| check(query).is_err());
    let blocked: BTreeSet<Name> = blocked.map(|(service, _)| service.into()).collect();
    estimates.retain(|service, _| !blocked.contains(*service));
    (estimates.into_iter().map(|(service, [rows])| (service.into(), rows)).collect(), blocked)
}

/// LogQL for the lines that have the name of the service of a stream, and pass `filter`.
fn selector(labels: LabelsRef<'_>, filter: &PlaceFilter) -> String {
    let (label, value) = service::name_pair(labels).unwrap_or_default();
    filter.selector(label, MatchOp::Equal, value)
}

async fn count(context: &Context<'_>, inventory: &Inventory) -> Result<Option<Counter>> {
    let (grid, scope, streams) = (context.grid, inventory.scope.clone(), inventory.lines.clone());
    let (range, limits) =
        (Grid { step_ns: context.range.length_ns(), steps: 1, ..grid }, context.reader.limits.clone());
    let own_scope = scope.clone();
    let (estimates, blocked) =
        context.reader.pool.run(move || estimate(range, &own_scope, &streams, &limits)).await?;
    note_services(context, "The logs of", &blocked, "were not read, because blocked_queries forbids it");
    let (services, omitted) = affordable(estimates, COUNTED_LINES_MAX);
    note_services(
        context,
        "The logs of",
        &omitted,
        "were not read, because they are too many for this range",
    );
    if services.is_empty() {
        return Ok(None);
    }
    let mut names: Vec<String> = service::NAME_LABELS
        .into_iter()
        .chain(place_label_names())
        .chain([DETECTED_LEVEL])
        .map(str::to_owned)
        .collect();
    if scope.is_filtered() {
        names.extend(instances::INSTANCE.map(str::to_owned));
    }
    // Cells exclude their start, and steps their end.
    let cells = TimeGrid { edge_ns: grid.start_ns - 1, width_ns: grid.step_ns };
    let selection = Selection {
        projection: Projection { body: false, metadata: true },
        reduction: Some(Arc::new(Reduction {
            names: Some(names),
            grid: Some(cells),
            ..Reduction::default()
        })),
        ..selection(context, inventory, &services, None).await?
    };
    check_matchers(&context.reader.limits, &selection.matchers)?;
    let memory = context
        .reader
        .memory
        .lease((services.len() * LEVELS.len() * grid.steps * size_of::<f64>()) as u64)?;
    let counts = services.into_iter().map(|service| (service, LEVELS.map(|_| grid::zeros(grid)))).collect();
    context.scan(selection, Counter { grid, scope, counts, memory }).await.map(Some)
}

/// The lines of `services` in the grid, and perhaps of some others.
async fn selection(
    context: &Context<'_>,
    inventory: &Inventory,
    services: &BTreeSet<Name>,
    level: Option<Level>,
) -> Result<Selection> {
    let (scope, streams, services) = (inventory.scope.clone(), inventory.lines.clone(), services.clone());
    let narrow = move || {
        let is_chosen = |stats: &&StreamStats| {
            scope.service_of(stats.stream.labels.as_ref()).is_some_and(|name| services.contains(name))
        };
        scope.matchers(streams.iter().filter(is_chosen).collect::<Vec<_>>().into_iter())
    };
    Ok(Selection {
        matchers: [context.reader.pool.run(narrow).await??, application_lines()?].concat(),
        predicates: level.map(level_matcher).transpose()?.map(Predicate::Metadata).into_iter().collect(),
        // The newest lines give the examples of traces, so that older ones need not be searched for an id.
        direction: Direction::Backward,
        ..context.selection(Signal::Line, context.range)?
    })
}

/// Divides services into the cheapest ones, which cost at most `budget` together, and the others.
fn affordable(mut costs: Vec<(Name, f64)>, mut budget: f64) -> (BTreeSet<Name>, BTreeSet<Name>) {
    costs.sort_by(|a, b| a.1.total_cmp(&b.1));
    let (mut chosen, mut omitted) = (BTreeSet::new(), BTreeSet::new());
    for (service, cost) in costs {
        budget -= cost;
        if budget >= 0.0 { &mut chosen } else { &mut omitted }.insert(service);
    }
    (chosen, omitted)
}

/// Adds a note that names some of `services`, if there are any.
fn note_services(context: &Context<'_>, before: &str, services: &BTreeSet<Name>, after: &str) {
    let named: Vec<&str> = services.iter().take(NAMED_MAX).map(|name| &**name).collect();
    let others = match services.len() - named.len() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    if !named.is_empty() {
        context.note(format!("{before} {}{others} {after}.", named.join(", ")));
    }
}

/// Adds the exceptions of spans to those of lines. One that is both recorded and logged counts once.
pub fn add_exceptions(groups: &mut Vec<MessageGroup>, exceptions: Vec<MessageGroup>) {
    let key = |group: &MessageGroup| Some((group.message.service.clone(), group.fingerprint?));
    let logged: BTreeMap<(Name, u64), usize> = groups
        .iter()
        .enumerate()
        .rev()
        .filter_map(|(position, group)| Some((key(group)?, position)))
        .collect();
    for exception in exceptions {
        let Some(position) = key(&exception).and_then(|key| logged.get(&key)) else {
            groups.push(exception);
            continue;
        };
        let known = &mut groups[*position].message;
        known
            .count
            .iter_mut()
            .zip(exception.message.count)
            .for_each(|(count, other)| *count = count.max(other));
        if known.trace_ids.is_empty() {
            known.trace_ids = exception.message.trace_ids;
        }
    }
}
