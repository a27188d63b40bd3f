//! Log lines in responses, and how they are printed.

mod compact;
mod whole;

use super::csv::LineColumns;
use crate::args::OutputFormat;
use crate::output;
use crate::terminal::Colors;
use anyhow::{Context, Result, bail};
use compact::CompactLayout;
use model::{Labels, LabelsBuilder};
use serde_json::Value;
use std::io::IsTerminal;
use whole::WholeLayout;

/// Line of a response.
#[derive(Debug, PartialEq, Eq, Hash, Clone)]
pub struct Line {
    /// Timestamp in Unix nanoseconds.
    pub ts_ns: i64,
    /// All labels: those of the stream, structured metadata and labels that the query has parsed.
    pub labels: Labels,
    /// Names of labels that are structured metadata.
    pub metadata: Vec<String>,
    /// Names of labels that the query has parsed.
    pub parsed: Vec<String>,
    /// Text of the line.
    pub text: String,
}

impl Line {
    /// The text to display. An event without a body is shown by its name.
    fn shown_text(&self) -> &str {
        if self.text.is_empty() { self.labels.get("event_name").unwrap_or_default() } else { &self.text }
    }
}

/// Parses the lines in the `data` of a response.
pub fn parse_lines(data: &Value) -> Result<Vec<Line>> {
    let mut lines = Vec::new();
    for stream in data["result"].as_array().into_iter().flatten() {
        let labels = labels(&stream["stream"]);
        for value in stream["values"].as_array().into_iter().flatten() {
            let (Some(ts), Some(text)) = (value[0].as_str(), value[1].as_str()) else {
                bail!("the response contains a line without timestamp or text: {value}");
            };
            let ts_ns = ts.parse().with_context(|| format!("the response contains the timestamp {ts:?}"))?;
            lines.push(line(ts_ns, text, &labels, &value[2]));
        }
    }
    Ok(lines)
}

/// A line of the stream with `labels`. `categories` has its structured metadata and parsed labels.
fn line(ts_ns: i64, text: &str, labels: &Labels, categories: &Value) -> Line {
    let names = |category: &str| -> Vec<String> {
        categories[category].as_object().into_iter().flatten().map(|(name, _)| name.clone()).collect()
    };
    let metadata = names("structuredMetadata");
    let parsed = names("parsed");
    let mut all = labels.clone();
    if !(metadata.is_empty() && parsed.is_empty()) {
        let mut builder = LabelsBuilder::from(labels.as_ref());
        for category in ["structuredMetadata", "parsed"] {
            for (name, value) in categories[category].as_object().into_iter().flatten() {
                builder.set(name, value.as_str().unwrap_or_default());
            }
        }
        all = builder.build();
    }
    Line { ts_ns, labels: all, metadata, parsed, text: text.to_owned() }
}

/// A JSON object of labels.
pub fn labels(labels: &Value) -> Labels {
    let pairs = labels.as_object().into_iter().flatten();
    Labels::from_pairs(pairs.filter_map(|(n, v)| Some((n.as_str(), v.as_str()?))))
}

/// A JSON object of labels as `{a="b"}`.
pub fn labels_text(object: &Value) -> String {
    labels(object).to_string()
}

/// A line as `logcli -o jsonl` prints it. The names of labels that do not belong to the stream are added, so that `trefoil load`
/// can store the same line again.
fn json_row(line: &Line, has_labels: bool) -> Value {
    let mut row = serde_json::json!({"timestamp": model::time::rfc3339(line.ts_ns), "line": line.text});
    if has_labels {
        let labels = line.labels.iter().map(|(name, value)| (name.to_owned(), Value::from(value)));
        row["labels"] = Value::Object(labels.collect());
    }
    for (field, names) in [("metadata", &line.metadata), ("parsed", &line.parsed)] {
        if has_labels && !names.is_empty() {
            row[field] = names.clone().into();
        }
    }
    row
}

/// Prints lines to standard output, with labels aligned in a column.
pub struct LinePrinter {
    format: OutputFormat,
    has_labels: bool,
    /// Set only on a terminal, because scripts rely on getting all labels.
    compact: Option<CompactLayout>,
    whole: WholeLayout,
    csv: LineColumns,
}

/// Maximum width of the labels column. Longer labels shift the text of their line.
const LABELS_WIDTH_MAX: usize = 60;

impl LinePrinter {
    /// A printer for `format`. `no_labels` leaves out the labels.
    pub fn new(format: OutputFormat, no_labels: bool) -> Self {
        let has_labels = !no_labels;
        let colors = Colors::stdout();
        let is_compact = matches!(format, OutputFormat::Default) && std::io::stdout().is_terminal();
        let compact =
            is_compact.then(|| CompactLayout::new(has_labels, colors, jiff::tz::TimeZone::system()));
        Self {
            format,
            has_labels,
            compact,
            whole: WholeLayout::new(has_labels),
            csv: LineColumns::new(has_labels),
        }
    }

    /// Prints the lines of one response.
    pub fn print(&mut self, lines: &[Line]) {
        match (self.format, &mut self.compact) {
            (OutputFormat::Raw, _) => {
                lines.iter().for_each(|line| output::print_as_is(&format!("{}\n", line.text)))
            }
            (OutputFormat::Jsonl, _) => {
                lines.iter().for_each(|line| println!("{}", json_row(line, self.has_labels)))
            }
            (OutputFormat::Csv, _) => self.csv.rows(lines).iter().for_each(|row| println!("{row}")),
            (OutputFormat::Default, Some(layout)) => {
                layout.rows(lines).iter().for_each(|row| println!("{row}"))
            }
            (OutputFormat::Default, None) => {
                // Standard output has one row for each line, so that scripts can count them.
                if let Some(common) = self.whole.share_labels(lines) {
                    eprintln!("common labels: {common}");
                }
                lines.iter().for_each(|line| println!("{}", self.whole.row(line)))
            }
        }
    }
}
