//! Fields of log lines: labels, metadata, and what `json` or `logfmt` would find in the text.

use super::counts::{FieldCounts, Origin};
use super::{ROWS_MAX, Selection};
use crate::error::{HttpError, HttpResult};
use crate::query::QueryRequest;
use crate::query::loki::query::{range_query_in, run_range};
use model::{QueryResult, ResultStream, TimeRange};
use query::logql::detect;
use query::logql::run::RangeQuery;

/// Parts of the range from which lines are taken, so that the sample is not only of its end.
const PARTS: i64 = 8;

/// Counts the values of all fields in lines of `selection`.
pub async fn count(
    request: &QueryRequest,
    selection: &Selection,
    side: usize,
    counts: &mut FieldCounts,
) -> HttpResult<()> {
    let length_ns = selection.range.length_ns() / PARTS;
    for part in 0..PARTS {
        let start_ns = selection.range.start_ns + part * length_ns;
        let end_ns = if part + 1 == PARTS { selection.range.end_ns } else { start_ns + length_ns };
        let query = range_query_in(request, TimeRange::new(start_ns, end_ns), ROWS_MAX / PARTS as usize)?;
        let query = RangeQuery { query: selection.query.clone(), categorize: true, cursor: None, ..query };
        let QueryResult::Streams(streams) = run_range(request, query).await?.answer else {
            return Err(HttpError::bad_request("query must select lines, not compute a metric"));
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
    })
}
