//! `trefoil explain`: prints the plan of a query, its estimated reads and, with `--run`, its actual costs.

use super::client::Client;
use super::time::parse_duration;
use crate::args::ExplainOptions;
use crate::terminal::{Colors, bytes_text, count_text, grouped, ratio_bar, time_text};
use anyhow::Result;
use base::unit::{Period, SECOND_NS};
use serde_json::Value;
use std::fmt::Write as _;

/// Width of bars in characters.
const BAR_WIDTH: usize = 24;
/// Maximum width of the column with stages. A longer stage pushes the rest of its row to the right.
const STAGE_WIDTH_MAX: usize = 40;

/// Runs `trefoil explain`.
pub async fn run(options: ExplainOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let (start, end) = options.time_range.resolve(base::Clock::System.now_ns())?;
    let mut params = vec![
        ("query", options.query.clone()),
        ("start", start.to_string()),
        ("end", end.to_string()),
        ("limit", options.limit.to_string()),
        ("direction", if options.forward { "forward" } else { "backward" }.to_owned()),
        ("run", options.run.to_string()),
    ];
    if let Some(step) = &options.step {
        params.push(("step", parse_duration("--step", step)?.to_string()));
    }
    let response = client.get("/loki/api/v1/explain", &params).await?;
    if options.json {
        println!("{}", serde_json::to_string_pretty(&response["data"])?);
        return Ok(());
    }
    let mut report = Report { colors: Colors::stdout(), text: String::new() };
    report.add(&response["data"]);
    print!("{}", report.text);
    Ok(())
}

/// Text of the report. Writing to it cannot fail.
struct Report {
    colors: Colors,
    text: String,
}

impl Report {
    fn add(&mut self, data: &Value) {
        self.line(&self.colors.bold(text(&data["query"])));
        let tree = items(&data["root"]);
        // The tree of a single leaf would only repeat the query.
        if tree.len() > 1 {
            self.line("");
            tree.iter().for_each(|line| self.line(&format!("  {}", text(line))));
        }
        for (number, leaf) in (1..).zip(items(&data["leaves"])) {
            self.line("");
            self.add_leaf(leaf, number);
        }
        self.line("");
        match &data["actual"] {
            Value::Null if matches!(text(&data["language"]), "promql" | "traceql") => {}
            Value::Null => {
                let hint = "The query was not run. Use --run to see its actual costs.";
                self.line(&self.colors.dim(hint));
            }
            actual => self.add_actual(actual),
        }
    }

    fn line(&mut self, line: &str) {
        let _ = writeln!(self.text, "{line}");
    }

    fn row(&mut self, name: &str, value: &str) {
        let name = self.colors.dim(&format!("{name:<10}"));
        let _ = writeln!(self.text, "  {name} {value}");
    }

    fn add_leaf(&mut self, leaf: &Value, number: usize) {
        let heading = self.colors.bold(&format!("leaf {number}"));
        self.line(&format!("{heading}  {}", text(&leaf["text"])));
        let start = leaf["startNs"].as_i64().unwrap_or(0);
        let end = leaf["endNs"].as_i64().unwrap_or(0);
        let length = Period(end.saturating_sub(start) / SECOND_NS * SECOND_NS);
        self.row("time", &format!("{} to {} ({length})", time_text(start), time_text(end)));
        self.row("selector", text(&leaf["selector"]));
        self.add_stages(items(&leaf["stages"]));
        self.row("reads", text(&leaf["reads"]));
        self.add_estimate(&leaf["estimate"]);
    }

    /// Adds each stage with the component that executes it and the reason.
    fn add_stages(&mut self, stages: &[Value]) {
        let width = |stage: &Value| text(&stage["text"]).chars().count().min(STAGE_WIDTH_MAX);
        let width = stages.iter().map(width).max().unwrap_or(0);
        for (index, stage) in stages.iter().enumerate() {
            let component = text(&stage["doneBy"]);
            let padded = format!("{component:<6}");
            let colored = match component {
                "store" => self.colors.success(&padded),
                "both" => self.colors.warning(&padded),
                _ => self.colors.error(&padded),
            };
            let reason = self.colors.dim(text(&stage["why"]));
            let stage = text(&stage["text"]);
            let name = if index == 0 { "stages" } else { "" };
            self.row(name, &format!("{stage:<width$}  {colored} {reason}"));
        }
    }

    fn add_estimate(&mut self, estimate: &Value) {
        let count = |name: &str| number(&estimate[name]);
        self.row("streams", &grouped(count("streams")));
        let rows_text = |rows: &Value| {
            format!("{}, {}", count_text(number(&rows["rows"]), "line"), bytes_text(number(&rows["bytes"])))
        };
        self.row("in memory", &rows_text(&estimate["heads"]));
        let pages = count("pages");
        let blocks = format!("{} of {} in the time range", count("blocks"), count("blocksInRange"));
        self.row("in blocks", &format!("{blocks}, {}", count_text(pages, "page")));
        if pages == 0 {
            return;
        }
        let skipped = count("pagesSkipped");
        let filters = match estimate["usesFilters"].as_bool() {
            Some(true) => {
                let bar = self.colors.success(&ratio_bar(skipped, pages, BAR_WIDTH));
                format!("{} skipped, {} left  {bar}", count_text(skipped, "page"), pages.saturating_sub(skipped))
            }
            _ => "not used: they need a search for a word of four or more letters, a long ID or a metadata value"
                .to_owned(),
        };
        self.row("filters", &filters);
        if count("pagesCounted") > 0 {
            let pages = count_text(count("pagesCounted"), "page");
            self.row("counts", &format!("{pages} answered from stored counts, without reading log lines"));
        }
        self.row("to search", &rows_text(&estimate["rows"]));
        self.add_sections(items(&estimate["sections"]));
    }

    /// Adds the bytes to fetch by section.
    fn add_sections(&mut self, sections: &[Value]) {
        let largest = sections.iter().map(|section| number(&section["storedBytes"])).max().unwrap_or(0);
        let mut total = 0;
        for (index, section) in sections.iter().enumerate() {
            let stored = number(&section["storedBytes"]);
            let raw = number(&section["rawBytes"]);
            total += stored;
            let kind = text(&section["kind"]);
            let uncompressed = if raw > stored { format!("of {}", bytes_text(raw)) } else { String::new() };
            let bar = self.colors.success(&ratio_bar(stored, largest, BAR_WIDTH));
            let name = if index == 0 { "to fetch" } else { "" };
            self.row(name, &format!("{kind:<10} {:>9} {uncompressed:<13} {bar}", bytes_text(stored)));
        }
        let note = self.colors.dim("without caches");
        self.row("", &format!("{:<10} {:>9} {note}", "total", bytes_text(total)));
    }

    fn add_actual(&mut self, actual: &Value) {
        let count = |name: &str| number(&actual["scan"][name]);
        let seconds = |name: &str| actual[name].as_f64().unwrap_or(0.0);
        self.line(&format!(
            "{}  {:.3} s; thread time: {:.3} s in the store, {:.3} s in the engine",
            self.colors.bold("actual"),
            seconds("execSeconds"),
            count("scanNs") as f64 / 1e9,
            seconds("computeSeconds"),
        ));
        self.row(
            "result",
            &format!(
                "{} lines or points in {} streams or series",
                grouped(number(&actual["entriesReturned"])),
                grouped(number(&actual["seriesReturned"]))
            ),
        );
        let counted = match count("pagesCounted") {
            0 => String::new(),
            pages => format!(", {} answered from stored counts", grouped(pages)),
        };
        self.row(
            "pages",
            &format!(
                "{} of {} read, {} skipped by filters{counted}",
                grouped(count("pagesRead")),
                grouped(count("pagesConsidered")),
                grouped(count("pagesSkipped"))
            ),
        );
        self.row(
            "lines",
            &format!(
                "{} read from blocks, {} from memory; {} passed the store, {} the pipeline",
                grouped(count("blockRows")),
                grouped(count("headRows")),
                grouped(count("rowsPassed")),
                grouped(number(&actual["linesPassed"]))
            ),
        );
        self.row(
            "fetched",
            &format!(
                "{} in {} to the storage, at most {} in sequence for one block",
                bytes_text(count("fetchedBytes")),
                count_text(count("bucketRequests"), "request"),
                count("bucketRounds")
            ),
        );
        self.row("memory", &format!("at most {}", bytes_text(number(&actual["peakMemoryBytes"]))));
        for warning in items(&actual["warnings"]) {
            self.row("warning", &self.colors.warning(text(warning)));
        }
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn number(value: &Value) -> u64 {
    value.as_u64().unwrap_or(0)
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
