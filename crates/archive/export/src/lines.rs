//! Log lines as rows of a table.

use crate::columns::Columns;
use crate::schema::SCALAR_COLUMNS;
use crate::table::Table;
use base::Result;
use model::Run;
use query::logql::run::pipeline::{Pipeline, Scratch};

/// Adds the lines of `run` that pass `pipeline`.
pub fn add(table: &mut Table, run: &Run, pipeline: &Pipeline) -> Result<()> {
    let pipeline = pipeline.for_stream(&run.stream.labels);
    let mut scratch = Scratch::default();
    for stored in run.rows.rows() {
        base::pool::check_cancelled()?;
        let Some(mut line) = pipeline.line(&mut scratch, stored) else { continue };
        table.row(|row| {
            row.integer(stored.ts_ns);
            // A single invalid UTF-8 value would make every query on this column fail.
            let valid = str::from_utf8(line.text());
            row.text(&valid.map_or_else(|_| String::from_utf8_lossy(line.text()), Into::into));
            row.optional(SCALAR_COLUMNS, valid.is_err().then_some(line.text()), Columns::bytes);
            row.labels(line.stream_labels());
            row.labels(line.metadata_labels());
            row.labels(line.parsed_labels());
        })?;
    }
    Ok(())
}
