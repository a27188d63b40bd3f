//! Tables of `| stats` in the terminal.

use super::client::Client;
use super::csv;
use super::metric_result::{number, short};
use super::query::print_stats;
use super::whole_result;
use crate::args::{OutputFormat, QueryOptions};
use crate::terminal::print_table;
use anyhow::Result;
use query::logql::parse::ast::Expr;
use serde_json::Value;

/// Floats represent every integer below this bound exactly. Larger numbers are printed as floats, because their last digits are rounded.
const EXACT_MAX: f64 = (1u64 << f64::MANTISSA_DIGITS) as f64;

/// Whether the result of a query in LogQL is a table.
pub fn is_table(query: &str) -> bool {
    matches!(query::logql::parse(query), Ok(Expr::Table(_)))
}

/// Asks for a table and prints it: aligned, with tabs (`raw`), as CSV, or as one JSON object for each row. Returns the number of rows.
pub async fn print(client: &Client, options: &QueryOptions, range_ns: (i64, i64)) -> Result<usize> {
    let data = whole_result::fetch(client, options, range_ns, |data| read(data).1.len()).await?;
    let (heading, rows) = read(&data);
    let row_count = rows.len();
    match options.output {
        OutputFormat::Default => {
            let cell = |cell: &Value| {
                cell.as_f64().filter(|number| number.abs() < EXACT_MAX).map_or_else(|| text(cell), short)
            };
            print_table(&heading, rows.iter().map(|row| row.iter().map(cell).collect()).collect());
        }
        OutputFormat::Raw => {
            rows.iter().for_each(|row| println!("{}", row.iter().map(text).collect::<Vec<_>>().join("\t")));
        }
        OutputFormat::Csv => {
            csv::print_row(&heading);
            let cell = |cell: &Value| cell.as_str().map_or_else(|| text(cell), str::to_owned);
            rows.iter().for_each(|row| csv::print_row(row.iter().map(cell)));
        }
        OutputFormat::Jsonl => {
            for row in rows {
                println!("{}", heading.iter().copied().zip(row).collect::<Value>());
            }
        }
    }
    if options.stats {
        print_stats(&data);
    }
    Ok(row_count)
}

/// Returns the heading and the rows in the `data` of a response. Empty cells are null.
///
/// The response has one series per cell, row by row, so each row is a chunk with one series per statistic.
fn read(data: &Value) -> (Vec<&str>, Vec<Vec<Value>>) {
    let names = |kind: &str| -> Vec<&str> {
        data["columns"][kind].as_array().into_iter().flatten().filter_map(Value::as_str).collect()
    };
    let by = names("by");
    let statistics = names("statistics");
    let cells = data["result"].as_array().map_or(&[][..], Vec::as_slice);
    let rows = cells.chunks(statistics.len().max(1)).map(|row| {
        let labels = by.iter().map(|name| row[0]["metric"][name].clone());
        let numbers = row.iter().map(|cell| match number(&cell["value"][1]) {
            Some(whole) if whole == whole.trunc() && whole.abs() < EXACT_MAX => Value::from(whole as i64),
            other => Value::from(other),
        });
        labels.chain(numbers).collect()
    });
    let rows = rows.collect();
    ([by, statistics].concat(), rows)
}

/// Formats a cell. Control characters are replaced, because values come from log lines and could break the table or control the terminal.
fn text(cell: &Value) -> String {
    match cell {
        Value::Null => String::new(),
        Value::String(text) => text.replace(char::is_control, " "),
        number => number.to_string(),
    }
}
