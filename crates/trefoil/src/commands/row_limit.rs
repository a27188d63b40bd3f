//! The option `--limit` of the commands that print lines, traces and tables.

use crate::args::{OutputFormat, QueryOptions};
use crate::terminal::Colors;

/// Rows that a command prints without `--limit`.
const ROWS_DEFAULT: usize = 30;

/// The most rows that a command prints.
#[derive(Clone, Copy)]
pub struct RowLimit {
    /// 0 means all.
    pub count: usize,
    /// Whether the user has chosen the limit and wants no summary.
    is_silent: bool,
}

impl RowLimit {
    /// The limit for the value of `--limit`. A CSV has all rows by default, because nothing in the file would show that it is cut.
    pub fn new(limit: Option<usize>, output: OutputFormat) -> Self {
        let default = if matches!(output, OutputFormat::Csv) { 0 } else { ROWS_DEFAULT };
        Self { count: limit.unwrap_or(default), is_silent: false }
    }

    pub fn of_query(options: &QueryOptions) -> Self {
        Self {
            is_silent: options.quiet && options.limit.is_some(),
            ..Self::new(options.limit, options.output)
        }
    }

    pub fn is_all(self) -> bool {
        self.count == 0
    }

    pub fn is_reached(self, printed: usize) -> bool {
        !self.is_all() && printed == self.count
    }

    /// Says on standard error if the number of `printed` rows has reached the limit. `rows` names them, such as `traces`.
    pub fn report(self, printed: usize, rows: &str) {
        if self.is_reached(printed) && !self.is_silent {
            let note = format!("stopped at --limit {}; use --limit 0 to print all {rows}", self.count);
            eprintln!("{}", Colors::stderr().dim(&note));
        }
    }
}
