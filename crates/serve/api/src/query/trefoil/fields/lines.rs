//! Fields of log lines: labels, metadata, and what `json` or `logfmt` would find in the text.

use super::counts::{FieldCounts, Origin};
use super::sample::{Sample, count_in_time};
use super::{ROWS_MAX, Selection};
use crate::error::{HttpError, HttpResult};
use crate::query::QueryRequest;
use crate::query::loki::query::{range_query_in, run_range};
use base::unit::MS_NS;
use model::{QueryResult, ResultStream, Series};
use query::logql;
use query::logql::detect;
use query::logql::parse::ast::{Expr, LogExpr, Stage};
use query::logql::run::RangeQuery;

const NOT_LINES: &str = "query must select lines, not compute a metric";

/// Counts the values of all fields in lines of `selection`.
pub async fn count(
    request: &QueryRequest,
    selection: &Selection,
    side: usize,
    counts: &mut FieldCounts,
) -> HttpResult<()> {
    let Expr::Log(lines) = logql::parse(&selection.query)? else {
        return Err(HttpError::bad_request(NOT_LINES));
    };
    let rows_max = match request.limits().max_entries_limit_per_query {
        0 => ROWS_MAX,
        lines_max => ROWS_MAX.min(lines_max),
    };
    let has_joins = lines.stages.iter().any(|stage| matches!(stage, Stage::Join(_)));
    let sample = Sample { range: selection.range, rows_max, has_joins };
    let timeout = request.limits().query_timeout.duration();
    let matches = count_in_time(timeout, matches_over_time(request, &lines, &sample)).await;
    let parts = sample.parts(matches, &mut counts.notes);
    for part in parts {
        let query = range_query_in(request, part.range, part.limit)?;
        let query = RangeQuery { query: selection.query.clone(), categorize: true, cursor: None, ..query };
        let QueryResult::Streams(streams) = run_range(request, query).await?.answer else {
            return Err(HttpError::bad_request(NOT_LINES));
        };
        let mut part_counts = std::mem::take(counts);
        let count = request.resources.pool.run(move || {
            add_lines(&streams, side, &mut part_counts)?;
            Ok::<_, base::Error>(part_counts)
        });
        *counts = count.await??;
    }
    Ok(())
}

/// Counts the matching lines at the steps of `sample`.
async fn matches_over_time(
    request: &QueryRequest,
    lines: &LogExpr,
    sample: &Sample,
) -> HttpResult<Vec<Series>> {
    let steps = sample.steps();
    // A line that a stage cannot parse would fail a metric query.
    let can_fail = lines.stages.iter().any(|stage| !matches!(stage, Stage::LineFilter(_)));
    let drop_errors = if can_fail { " | drop __error__, __error_details__" } else { "" };
    let query = RangeQuery {
        query: format!("sum(count_over_time({lines}{drop_errors} [{}ms]))", steps.step_ns / MS_NS),
        start_ns: steps.start_ns,
        end_ns: steps.end_ns,
        step_ns: steps.step_ns,
        interval_ns: 0,
        align: false,
        cursor: None,
        ..range_query_in(request, sample.range, sample.rows_max)?
    };
    match run_range(request, query).await?.answer {
        QueryResult::Matrix(series) => Ok(series),
        _ => Err(HttpError::bad_request(NOT_LINES)),
    }
}

fn add_lines(streams: &[ResultStream], side: usize, counts: &mut FieldCounts) -> base::Result<()> {
    for stream in streams {
        for line in &stream.lines {
            counts.add_row(side);
            stream.labels.iter().for_each(|(name, value)| counts.add(side, Origin::Label, name, value, None));
            for (name, value) in line.metadata.iter() {
                counts.add(side, Origin::Metadata, name, value, None);
            }
        }
    }
    detect::for_each_field(streams, |(name, value), parser, _| {
        if let Some(parser) = parser {
            counts.add(side, Origin::Line, name, value, Some(parser.text()));
        }
        Ok(())
    })
}
