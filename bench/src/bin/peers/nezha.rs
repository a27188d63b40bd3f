//! Reads the logs and spans of the Nezha data set (<https://github.com/IntelligentDDS/Nezha>).

use crate::Run;
use anyhow::{Context as _, Result, ensure};
use bench::usage::files_below;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Line {
    pub ts_ns: i64,
    pub pod: String,
    pub node: String,
    pub trace_id: String,
    pub span_id: String,
    pub text: String,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    pub start_ns: i64,
    pub duration_ns: i64,
    pub pod: String,
    pub trace_id: u128,
    pub span_id: u64,
    /// 0 for a root.
    pub parent_id: u64,
    pub name: String,
}

/// Name of the deployment of `pod`.
pub fn service(pod: &str) -> &str {
    pod.rsplitn(3, '-').last().unwrap_or(pod)
}

/// All lines, oldest first; `None` without the data set.
pub fn lines(run: &Run) -> Result<Option<Vec<Line>>> {
    read(run, "_log.csv", |[_, time, node, pod, _, trace_id, span_id, text]| {
        Some(Line { ts_ns: parse_time(&time)?, pod, node, trace_id, span_id, text })
    })
}

/// All spans, oldest first; `None` without the data set.
pub fn spans(run: &Run) -> Result<Option<Vec<Span>>> {
    read(run, "_trace.csv", |[trace_id, span_id, parent_id, pod, name, start, end, _]| {
        Some(Span {
            start_ns: parse_time(&start)?,
            duration_ns: parse_time(&end)? - parse_time(&start)?,
            pod,
            trace_id: u128::from_str_radix(&trace_id, 16).ok()?,
            span_id: u64::from_str_radix(&span_id, 16).ok()?,
            parent_id: if parent_id == "root" { 0 } else { u64::from_str_radix(&parent_id, 16).ok()? },
            name,
        })
    })
}

fn parse_time(text: &str) -> Option<i64> {
    text.parse().ok().filter(|ns| *ns > 0)
}

fn read<T: Ord>(run: &Run, suffix: &str, parse: fn([String; 8]) -> Option<T>) -> Result<Option<Vec<T>>> {
    let Some(folder) = &run.options.nezha else {
        run.report
            .missing("real logs and spans; name the folder of the Nezha data set with --nezha".to_owned());
        return Ok(None);
    };
    let mut files = files_below(folder).with_context(|| format!("{} cannot be read", folder.display()))?;
    files.retain(|file| file.to_string_lossy().ends_with(suffix));
    files.truncate(run.scaled(files.len()));
    let mut rows = Vec::new();
    let mut records = 0;
    for file in &files {
        let bytes = std::fs::read(file)?;
        for record in split_unquoted(&String::from_utf8_lossy(&bytes), '\n').skip(1) {
            let fields: Vec<_> = split_unquoted(record.trim_end_matches('\r'), ',').map(unquote).collect();
            rows.extend(fields.try_into().ok().and_then(parse));
            records += 1;
        }
    }
    ensure!(!rows.is_empty(), "{} has no file *{suffix} with valid rows", folder.display());
    let valid = rows.len();
    rows.sort_unstable();
    // Files overlap, and Trefoil would drop the duplicates that ClickHouse keeps.
    rows.dedup();
    let malformed = records - valid;
    let repeated = valid - rows.len();
    println!(
        "\n{} files *{suffix}; {malformed} malformed and {repeated} repeated rows are left out",
        files.len()
    );
    Ok(Some(rows))
}

/// Splits CSV at each `separator` outside of quotes.
fn split_unquoted(text: &str, separator: char) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    text.split_terminator(move |character| {
        is_quoted ^= character == '"';
        character == separator && !is_quoted
    })
}

fn unquote(field: &str) -> String {
    let inner = field.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    inner.map_or_else(|| field.to_owned(), |inner| inner.replace("\"\"", "\""))
}
