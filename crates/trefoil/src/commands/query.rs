//! `trefoil query`, `trefoil context` and `trefoil instant`.

use super::client::{Client, Rejection};
use super::language;
use super::lines::{LinePrinter, parse_lines};
use super::metric_result::{self, ResultSeries};
use super::pager::Pager;
use super::row_limit::RowLimit;
use super::step_gaps;
use super::table;
use super::time::{REQUEST_RANGE_NS, parse_duration, parse_time};
use super::traces::TraceSearch;
use super::whole_result;
use super::words;
use crate::args::{ContextOptions, InstantOptions, Language, OutputFormat, QueryOptions};
use crate::terminal::{Colors, ProgressBar, bytes_text};
use anyhow::{Result, bail};
use base::unit::{DAY_NS, MINUTE_NS, Period, SECOND_NS};
use mcp::variables;
use serde_json::Value;

/// Number of points in a plot if no step is given.
const POINTS: i64 = 240;

/// Value of `$__interval` and similar variables in `trefoil instant`. For PromQL, the server chooses a window at least this long.
const INSTANT_WINDOW_NS: i64 = 5 * MINUTE_NS;

/// Runs `trefoil query`.
pub async fn query(mut options: QueryOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let range_ns = options.time_range.resolve(base::Clock::System.now_ns())?;
    if is_search(&client, &options, range_ns).await {
        options.query = search_query(&client, &options).await;
        if !options.quiet {
            eprintln!("{}", Colors::stderr().dim(&format!("searching {}", options.query)));
        }
    }
    let language = options.lang.unwrap_or_else(|| language::recognize(&options.query));
    let limit = RowLimit::of_query(&options);
    let result = match (language, language::is_metric_query(language, &options.query)) {
        (Language::Logql, _) if table::is_table(&options.query) => {
            table::print(&client, &options, range_ns).await
        }
        // The limit does not apply to points.
        (_, true) => metrics(&client, &options, language, range_ns).await.map(|()| 0),
        (Language::Traceql, false) => {
            let search = TraceSearch { query: &options.query, limit, output: options.output };
            let count = search.run(&client, range_ns).await;
            if matches!(count, Ok(0)) && !options.quiet {
                print_language(options.lang, &options.query);
            }
            count
        }
        (_, false) if whole_result::has_result_stage(&options.query) => {
            lines_in_one_request(&client, &options, range_ns).await
        }
        (_, false) => lines(&client, &options, range_ns).await,
    };
    let printed = result.map_err(|error| language::with_example(error, language, &options.query))?;
    let rows = match language {
        Language::Traceql => "traces",
        _ if table::is_table(&options.query) => "rows",
        _ => "lines",
    };
    limit.report(printed, rows);
    // A user who requests all results is exporting them, and a script sees only the exit code.
    if limit.is_all() && !options.partial {
        client.require_complete("the output may be incomplete; --partial accepts that")?;
    }
    Ok(())
}

/// Whether the query is a word search in log lines. Words that are also valid PromQL, such as `up`, count as a search only if they name no
/// metric.
async fn is_search(client: &Client, options: &QueryOptions, (start_ns, end_ns): (i64, i64)) -> bool {
    let text = &options.query;
    match options.lang {
        None if words::is_only_words(text) => true,
        None if words::is_words(text) => {
            let names = words::metric_names(text);
            if names.is_empty() {
                return false;
            }
            let mut params: Vec<_> = names.into_iter().map(|name| ("match[]", name.to_owned())).collect();
            let start_ns = start_ns.saturating_sub(query::promql::query::LOOKBACK_NS);
            params.extend([("start", seconds_text(start_ns)), ("end", seconds_text(end_ns))]);
            match client.get("/api/v1/label/__name__/values", &params).await {
                Ok(answer) => answer["data"].as_array().is_none_or(Vec::is_empty),
                // Loki has no metrics API. Any other failure will surface again in the search itself.
                Err(_) => true,
            }
        }
        Some(Language::Logql) => words::is_words(text) && !language::is_valid(Language::Logql, text),
        _ => false,
    }
}

/// Converts the search words in `options` into a query that this server can parse.
async fn search_query(client: &Client, options: &QueryOptions) -> String {
    let query = words::to_query(&options.query);
    let error = client.get("/loki/api/v1/format_query", &[("query", query.clone())]).await.err();
    // Any other failure will surface again in the search itself.
    let rejection = error.as_ref().and_then(|error| error.downcast_ref::<Rejection>());
    if !rejection.is_some_and(|rejection| matches!(rejection.status.as_u16(), 400 | 404)) {
        return query;
    }
    if !options.quiet {
        client.warn("the server lacks `| search`, so words are not found in structured metadata");
    }
    words::to_line_filters(&options.query)
}

/// Expands `$__interval` and similar variables. PromQL is left unchanged, because the server chooses windows that suit the samples.
fn with_step(language: Language, query: &str, step_ns: i64) -> String {
    match language {
        Language::Promql => query.to_owned(),
        Language::Logql | Language::Traceql => variables::expand(query, |_| step_ns),
    }
}

/// Prints the lines of a query page by page, and returns their number.
async fn lines(client: &Client, options: &QueryOptions, (start_ns, end_ns): (i64, i64)) -> Result<usize> {
    let mut pager = Pager::new(options, start_ns, end_ns);
    let mut progress = ProgressBar::new("reading", pager.total_ms(), options.quiet);
    let mut printer = LinePrinter::new(options.output, options.no_labels);
    while !pager.is_finished() {
        let response = match client.get("/loki/api/v1/query_range", &pager.params(options)).await {
            Err(error) if pager.lower_limit(whole_result::allowed_rows(client, &error).await) => continue,
            response => response?,
        };
        progress.clear();
        let data = &response["data"];
        printer.print(&pager.add_page(parse_lines(data)?));
        progress.set(pager.progress_ms(), &format!("{} lines", pager.line_count()));
        if options.stats && pager.is_finished() {
            progress.clear();
            print_stats(data);
        }
    }
    drop(progress);
    print_summary(options, pager.line_count(), end_ns - start_ns);
    pager.require_complete()?;
    Ok(pager.line_count())
}

/// Prints the lines of a query that cannot be paged, in the order of the response, and returns their number.
async fn lines_in_one_request(
    client: &Client,
    options: &QueryOptions,
    range_ns: (i64, i64),
) -> Result<usize> {
    let data = whole_result::fetch(client, options, range_ns, count_lines).await?;
    let lines = parse_lines(&data)?;
    LinePrinter::new(options.output, options.no_labels).print(&lines);
    if options.stats {
        print_stats(&data);
    }
    print_summary(options, lines.len(), range_ns.1 - range_ns.0);
    Ok(lines.len())
}

fn count_lines(data: &Value) -> usize {
    let streams = data["result"].as_array().into_iter().flatten();
    streams.filter_map(|stream| stream["values"].as_array()).map(Vec::len).sum()
}

fn print_summary(options: &QueryOptions, line_count: usize, range_ns: i64) {
    if !options.quiet && !RowLimit::of_query(options).is_reached(line_count) {
        eprintln!("{}", Colors::stderr().dim(&summary(line_count, range_ns)));
        if line_count == 0 {
            print_language(options.lang, &options.query);
        }
    }
}

/// Explains that an empty result may come from the wrong language, unless the user has chosen one.
fn print_language(lang: Option<Language>, query: &str) {
    if lang.is_none()
        && let Some(note) = language::language_note(query)
    {
        eprintln!("{}", Colors::stderr().dim(&note));
    }
}

fn summary(line_count: usize, range_ns: i64) -> String {
    match line_count {
        0 => {
            let range = Period(range_ns / SECOND_NS * SECOND_NS);
            format!("no lines found in a time range of {range}; try a longer --since")
        }
        1 => "1 line".to_owned(),
        count => format!("{count} lines"),
    }
}

/// Prints the cost that the `data` of a response reports.
pub fn print_stats(data: &Value) {
    let summary = &data["stats"]["summary"];
    let number = |name: &str| summary[name].as_f64().unwrap_or(0.0);
    eprintln!(
        "processed {} in {:.3}s: {} lines, {} after filters",
        bytes_text(number("totalBytesProcessed") as u64),
        number("execTime"),
        number("totalLinesProcessed"),
        number("totalPostFilterLines"),
    );
}

/// Prints a metric query over a time range.
async fn metrics(
    client: &Client,
    options: &QueryOptions,
    language: Language,
    range_ns: (i64, i64),
) -> Result<()> {
    let step_ns = match &options.step {
        Some(step) => parse_duration("--step", step)?.ns(),
        None => default_step_ns(range_ns.1 - range_ns.0),
    };
    if step_ns <= 0 {
        bail!("--step must be longer than 0");
    }
    let observe = |response: &Value| {
        if options.stats {
            print_stats(&response["data"]);
        }
    };
    let series = range_series(client, language, &options.query, range_ns, step_ns, observe).await?;
    let gaps = step_gaps::warning(language, &options.query, step_ns);
    match options.output {
        OutputFormat::Jsonl => metric_result::print_json(&series),
        OutputFormat::Csv => metric_result::print_csv(&series),
        // An empty table would suggest a longer range, which would only widen the gaps.
        _ if series.is_empty() && gaps.is_some() => {
            eprintln!("{}", Colors::stderr().dim("no results at these steps"))
        }
        _ => metric_result::print_plot(&series, range_ns, step_ns),
    }
    if let Some(warning) = gaps.filter(|_| !options.quiet) {
        client.warn(&warning);
    }
    if series.is_empty() && !options.quiet {
        print_language(options.lang, &options.query);
    }
    Ok(())
}

/// Result of a metric query at each step of `range_ns`. For LogQL and TraceQL the server may widen the range to multiples of the
/// step. Calls `observe` with each response of the server.
pub async fn range_series(
    client: &Client,
    language: Language,
    query: &str,
    range_ns: (i64, i64),
    step_ns: i64,
    observe: impl Fn(&Value),
) -> Result<Vec<ResultSeries>> {
    let mut series = Vec::new();
    for (start_ns, end_ns) in parts(language, range_ns, step_ns) {
        let (path, name) = match language {
            Language::Logql => ("/loki/api/v1/query_range", "query"),
            Language::Promql => ("/api/v1/query_range", "query"),
            Language::Traceql => ("/tempo/api/metrics/query_range", "q"),
        };
        let mut params = vec![
            (name, with_step(language, query, step_ns)),
            ("start", seconds_text(start_ns)),
            ("end", seconds_text(end_ns)),
            ("step", seconds_text(step_ns)),
        ];
        params.extend(matches!(language, Language::Traceql).then(|| ("exemplars", "0".to_owned())));
        let response = client.get(path, &params).await?;
        observe(&response);
        metric_result::join(&mut series, read_series(language, &response, end_ns));
    }
    Ok(series)
}

/// A step in whole seconds that gives a plot enough points.
fn default_step_ns(length_ns: i64) -> i64 {
    (length_ns / POINTS / SECOND_NS).max(1) * SECOND_NS
}

/// A time or duration in seconds, to the millisecond.
fn seconds_text(ns: i64) -> String {
    format!("{}.{:03}", ns.div_euclid(SECOND_NS), ns.rem_euclid(SECOND_NS) / 1_000_000)
}

/// Splits a range into parts that servers accept by default. Each part begins at the step at which the one before it ends, so
/// that no part is empty and no point is lost if the server aligns the steps.
fn parts(language: Language, (start_ns, end_ns): (i64, i64), step_ns: i64) -> Vec<(i64, i64)> {
    let length_max_ns = match language {
        // Loki's API accepts a range that is a single time, so with a longer step each point gets its own
        // request.
        Language::Logql if step_ns > REQUEST_RANGE_NS => {
            let times = (0..=(end_ns - start_ns) / step_ns).map(|step| start_ns + step * step_ns);
            return times.map(|at_ns| (at_ns, at_ns)).collect();
        }
        Language::Logql => REQUEST_RANGE_NS,
        Language::Promql => return vec![(start_ns, end_ns)],
        // Tempo's API rejects a range that is a single time.
        Language::Traceql if start_ns == end_ns => return vec![(start_ns.saturating_sub(step_ns), end_ns)],
        Language::Traceql => DAY_NS,
    };
    let length_ns = (length_max_ns / step_ns).max(1) * step_ns;
    let mut parts = Vec::new();
    let mut at_ns = start_ns;
    loop {
        let last_ns = at_ns.saturating_add(length_ns).min(end_ns);
        parts.push((at_ns, last_ns));
        if last_ns == end_ns {
            return parts;
        }
        at_ns = last_ns;
    }
}

fn read_series(language: Language, response: &Value, time_ns: i64) -> Vec<ResultSeries> {
    match language {
        Language::Traceql => metric_result::parse_tempo(response, time_ns),
        _ => metric_result::parse_data(&response["data"]),
    }
}

/// Fails with a hint if the query is a single word that names no metric, because it was probably meant as a
/// search in logs.
fn check_word(lang: Option<Language>, query: &str, series: &[ResultSeries]) -> Result<()> {
    if lang.is_some() || !series.is_empty() || !language::is_word(query) {
        return Ok(());
    }
    bail!(
        "there is no metric {query} in this time range. To search lines: {}",
        language::search_example(query)
    )
}

/// Runs `trefoil context`.
pub async fn context(options: ContextOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let params = [
        ("query", options.query.clone()),
        ("time", parse_time("--time", &options.time)?.to_string()),
        ("before", options.before.to_string()),
        ("after", options.after.to_string()),
        ("since", parse_duration("--since", &options.since)?.to_string()),
    ];
    let response = client.get("/loki/api/v1/context", &params).await;
    let response =
        response.map_err(|error| language::with_example(error, Language::Logql, &options.query))?;
    let mut lines = parse_lines(&response["data"])?;
    lines.sort_by_key(|line| line.ts_ns);
    LinePrinter::new(options.output, options.no_labels).print(&lines);
    Ok(())
}

/// Runs `trefoil instant`.
pub async fn instant(options: InstantOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let language = options.lang.unwrap_or_else(|| language::recognize(&options.query));
    let time_ns = options.now.as_ref().map(|now| parse_time("--now", now)).transpose()?;
    let (path, query, time) = match language {
        Language::Logql => ("/loki/api/v1/query", "query", "time"),
        Language::Promql => ("/api/v1/query", "query", "time"),
        Language::Traceql => ("/tempo/api/metrics/query", "q", "end"),
    };
    let mut params = vec![(query, with_step(language, &options.query, INSTANT_WINDOW_NS))];
    // Without `--now`, the server uses its own clock.
    params.extend(time_ns.map(|time_ns| (time, seconds_text(time_ns))));
    let response = client.get(path, &params).await;
    let response = response.map_err(|error| language::with_example(error, language, &options.query))?;
    let series = read_series(language, &response, time_ns.unwrap_or_else(|| base::Clock::System.now_ns()));
    check_word(options.lang, &options.query, &series)?;
    match options.output {
        OutputFormat::Jsonl => metric_result::print_json(&series),
        OutputFormat::Csv => metric_result::print_csv(&series),
        _ => metric_result::print_values(&series),
    }
    if series.is_empty() {
        print_language(options.lang, &options.query);
    }
    Ok(())
}

#[cfg(test)]
mod tests;
