//! Explains an empty result of a query that filters on a field in the text of lines, but has no parser before the filter.

use crate::QueryRequest;
use crate::loki::query::engine;
use model::{DETECTED_LEVEL, Direction, QueryResult, TimeRange};
use query::logql::parse::ast::{LabelFilter, LogExpr, Stage};
use query::logql::parse::properties::LabelEffect;
use query::logql::plan::Plan;
use query::logql::run::RangeQuery;
use query::traceql::run::NoteLevel;

/// Number of the newest lines that are searched for the field.
const SAMPLE_LINES: usize = 20;

/// Adds a note to `request` if `| parse` finds a field that its query over `range` tests without a parser.
pub async fn explain(request: &QueryRequest, range: TimeRange) {
    if let Some(name) = unparsed_field(request, range).await {
        let note = format!("{name} is a field in the text of these lines; put `| parse` before its filter");
        request.notes.add(NoteLevel::Info, &note);
    }
}

/// The query itself has succeeded, so a sample that fails only means that there is no note.
async fn unparsed_field(request: &QueryRequest, mut range: TimeRange) -> Option<String> {
    let expr = query::logql::parse(request.params.get("query")).ok()?;
    let log = match Plan::new(expr).ok()? {
        Plan::Log(log) => log,
        Plan::Table(table) => table.log,
        Plan::Metric(plan) => {
            let leaf = plan.leaves.into_iter().find(|leaf| !unparsed_names(&leaf.range.log).is_empty())?;
            range.start_ns = range.start_ns.saturating_sub(leaf.range.range_ns);
            leaf.range.log
        }
    };
    let names = unparsed_names(&log);
    if names.is_empty() {
        return None;
    }
    let sample = RangeQuery {
        tenants: request.tenants.all().to_vec(),
        query: LogExpr { matchers: log.matchers.clone(), stages: vec![Stage::Parse] }.to_string(),
        start_ns: range.start_ns,
        end_ns: range.end_ns,
        step_ns: range.length_ns().max(1),
        interval_ns: 0,
        limit: SAMPLE_LINES,
        direction: Direction::Backward,
        categorize: true,
        align: false,
        cursor: None,
        partial: None,
        now_ns: request.now_ns,
    };
    let outcome = engine(request).range(sample, &request.limits()).await.ok()?;
    let QueryResult::Streams(streams) = &outcome.answer else { return None };
    let is_parsed =
        |name: &&str| streams.iter().flat_map(|one| &one.lines).any(|line| line.parsed.get(name).is_some());
    names.into_iter().find(is_parsed).map(str::to_owned)
}

/// The names that filters test before any stage has changed the labels, without those that never need a parser.
fn unparsed_names(log: &LogExpr) -> Vec<&str> {
    let mut names = Vec::new();
    for stage in log.stages.iter().take_while(|stage| stage.properties().labels == LabelEffect::Unchanged) {
        if let Stage::LabelFilter(filter) = stage {
            add_names(filter, &mut names);
        }
    }
    names.retain(|name| *name != DETECTED_LEVEL && !name.starts_with("__"));
    names
}

fn add_names<'f>(filter: &'f LabelFilter, names: &mut Vec<&'f str>) {
    match filter {
        LabelFilter::And(left, right) | LabelFilter::Or(left, right) => {
            add_names(left, names);
            add_names(right, names);
        }
        LabelFilter::Text(matcher) => names.push(&matcher.name),
        LabelFilter::Number { name, .. }
        | LabelFilter::Duration { name, .. }
        | LabelFilter::Bytes { name, .. }
        | LabelFilter::Ip { name, .. } => names.push(name),
    }
}
