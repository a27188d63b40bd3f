//! Fields of log lines: labels, metadata, and what `| parse` would find in the text.

use super::counts::{FieldCounts, Origin};
use super::sample::{Sample, count_in_time};
use super::{ROWS_MAX, Selection};
use crate::Querier;
use base::unit::MS_NS;
use base::{Error, Result};
use logql::detect;
use logql::parse::ast::{Expr, LogExpr, Stage};
use logql::run::RangeQuery;
use model::{QueryResult, ResultStream, Series};

const NOT_LINES: &str = "query must select lines, not compute a metric";

/// Counts the values of all fields in a sample of the log lines of `selection`. `side` is 0 for the first
/// selection and 1 for the second.
///
/// A metric query first counts the matching lines over time. The sample is then read in parts of the range,
/// according to these counts.
pub async fn count(
    querier: &dyn Querier,
    selection: &Selection,
    side: usize,
    counts: &mut FieldCounts,
) -> Result<()> {
    let Expr::Log(lines) = logql::parse(&selection.query)? else {
        return Err(Error::invalid(NOT_LINES));
    };
    let rows_max = match querier.limits().max_entries_limit_per_query {
        0 => ROWS_MAX,
        lines_max => ROWS_MAX.min(lines_max),
    };
    let has_joins = lines.stages.iter().any(|stage| matches!(stage, Stage::Join(_)));
    let sample = Sample { range: selection.range, rows_max, has_joins };
    let timeout = querier.limits().query_timeout.duration();
    let matches = count_in_time(timeout, matches_over_time(querier, &lines, &sample)).await;
    let parts = sample.parts(matches, &mut counts.notes);
    for part in parts {
        let query = querier.log_query(part.range, part.limit)?;
        let query = RangeQuery { query: selection.query.clone(), categorize: true, cursor: None, ..query };
        let QueryResult::Streams(streams) = querier.run_log_query(query).await? else {
            return Err(Error::invalid(NOT_LINES));
        };
        let mut part_counts = std::mem::take(counts);
        let count = querier.pool().run(move || {
            add_lines(&streams, side, &mut part_counts)?;
            Ok::<_, Error>(part_counts)
        });
        *counts = count.await??;
    }
    Ok(())
}

/// Counts the matching lines at the steps of `sample`.
async fn matches_over_time(querier: &dyn Querier, lines: &LogExpr, sample: &Sample) -> Result<Vec<Series>> {
    let steps = sample.steps();
    // A line that a stage cannot parse would fail a metric query.
    let can_fail = lines.stages.iter().any(|stage| !matches!(stage, Stage::LineFilter(_) | Stage::Search(_)));
    let drop_errors = if can_fail { " | drop __error__, __error_details__" } else { "" };
    let query = RangeQuery {
        query: format!("sum(count_over_time({lines}{drop_errors} [{}ms]))", steps.step_ns / MS_NS),
        start_ns: steps.start_ns,
        end_ns: steps.end_ns,
        step_ns: steps.step_ns,
        interval_ns: 0,
        align: false,
        cursor: None,
        ..querier.log_query(sample.range, sample.rows_max)?
    };
    match querier.run_log_query(query).await? {
        QueryResult::Matrix(series) => Ok(series),
        _ => Err(Error::invalid(NOT_LINES)),
    }
}

fn add_lines(streams: &[ResultStream], side: usize, counts: &mut FieldCounts) -> Result<()> {
    for stream in streams {
        for line in &stream.lines {
            counts.add_row(side);
            stream.labels.iter().for_each(|(name, value)| counts.add(side, Origin::Label, name, value, None));
            for (name, value) in line.metadata.iter() {
                counts.add(side, Origin::Metadata, name, value, None);
            }
        }
    }
    detect::for_each_field(streams, &[detect::Parser::Parse], |(name, value), parser, _| {
        if let Some(parser) = parser {
            counts.add(side, Origin::Line, name, value, Some(parser.text()));
        }
        Ok(())
    })
}
