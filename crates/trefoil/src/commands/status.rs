//! `trefoil alerts`, `silences`, `errors` and `usage`: print lists from the server as tables.

use super::client::Client;
use crate::args::{ErrorsOptions, ListOptions, UsageOptions};
use crate::output::visible;
use crate::terminal::{Colors, bytes_text, grouped, print_table, time_text};
use anyhow::Result;
use base::Clock;
use base::unit::MS_NS;
use model::time::{parse_rfc3339, rfc3339};
use serde_json::Value;

/// Maximum number of characters of a summary, comment or message in a table.
const TEXT_CHARS_MAX: usize = 100;

/// Runs `trefoil alerts`. The Alertmanager also has the alerts of other senders, and knows which are muted.
pub async fn alerts(options: ListOptions) -> Result<()> {
    let Some(answer) = fetch(&options, "/alertmanager/api/v2/alerts", &[]).await? else { return Ok(()) };
    let row = |alert: &Value| {
        let is_muted_by = |field: &str| !items(&alert["status"][field]).is_empty();
        let state = match (is_muted_by("silencedBy"), is_muted_by("inhibitedBy")) {
            (true, _) => "silenced",
            (_, true) => "inhibited",
            _ => "firing",
        };
        let labels =
            alert["labels"].as_object().into_iter().flatten().filter(|(name, _)| *name != "alertname");
        vec![
            text(&alert["labels"]["alertname"]),
            state.to_owned(),
            time(&alert["startsAt"]),
            visible(&labels.map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" ")),
            text(&alert["annotations"]["summary"]),
        ]
    };
    let mut rows: Vec<_> = items(&answer).iter().map(row).collect();
    rows.sort();
    print_rows(&["alert", "state", "since", "labels", "summary"], rows, "no alert is firing");
    Ok(())
}

/// Runs `trefoil silences`.
pub async fn silences(options: ListOptions) -> Result<()> {
    let Some(answer) = fetch(&options, "/alertmanager/api/v2/silences", &[]).await? else { return Ok(()) };
    let matcher = |matcher: &Value| {
        let operator = match (matcher["isEqual"] != false, matcher["isRegex"] == true) {
            (true, false) => "=",
            (true, true) => "=~",
            (false, false) => "!=",
            (false, true) => "!~",
        };
        format!("{}{operator}{}", text(&matcher["name"]), visible(&matcher["value"].to_string()))
    };
    let row = |silence: &Value| {
        vec![
            text(&silence["id"]),
            text(&silence["status"]["state"]),
            time(&silence["endsAt"]),
            items(&silence["matchers"]).iter().map(matcher).collect::<Vec<_>>().join(" "),
            text(&silence["createdBy"]),
            text(&silence["comment"]),
        ]
    };
    let rows = items(&answer).iter().filter(|silence| silence["status"]["state"] != "expired").map(row);
    let heading = ["id", "state", "until", "matchers", "creator", "comment"];
    print_rows(&heading, rows.collect(), "no silence is active or pending");
    Ok(())
}

/// Runs `trefoil errors`.
pub async fn errors(options: ErrorsOptions) -> Result<()> {
    let (start_ns, end_ns) = options.range.resolve(Clock::System.now_ns())?;
    let service = options.service.unwrap_or_default();
    let params = [("start", rfc3339(start_ns)), ("end", rfc3339(end_ns)), ("service", service)];
    let Some(answer) = fetch(&options.list, "/trefoil/api/v1/errors", &params).await? else { return Ok(()) };
    let row = |group: &Value| {
        let kind = text(&group["type"]);
        let separator = if kind.is_empty() { "" } else { ": " };
        vec![
            text(&group["id"]),
            grouped(number(&group["count"])),
            text(group.get("displayName").unwrap_or(&group["service"])),
            text(&group["state"]),
            time(&group["lastSeenMs"]),
            format!("{kind}{separator}{}", text(&group["message"])),
        ]
    };
    print_table(
        &["id", "count", "service", "state", "last seen", "error"],
        items(&answer["errors"]).iter().map(row).collect(),
    );
    Ok(())
}

/// Runs `trefoil usage`.
pub async fn usage(options: UsageOptions) -> Result<()> {
    let (start_ns, end_ns) = options.range.resolve(Clock::System.now_ns())?;
    let params = [
        ("start", rfc3339(start_ns)),
        ("end", rfc3339(end_ns)),
        ("by", options.by.clone()),
        ("signal", options.signal.unwrap_or_default()),
        ("unread", options.unread.to_string()),
        ("limit", options.limit.to_string()),
    ];
    let Some(answer) = fetch(&options.list, "/trefoil/api/v1/usage", &params).await? else { return Ok(()) };
    let row = |row: &Value| {
        let [bytes, count] = volume_cells(row);
        let reads = ["queryMs", "dashboardMs", "ruleMs"].map(|reader| &row["lastRead"][reader]);
        let last_read = match reads.into_iter().filter(|ms| !ms.is_null()).max_by_key(|ms| number(ms)) {
            Some(ms) => time(ms),
            None if answer["readsSinceMs"].is_null() => "unknown".to_owned(),
            None => "unread".to_owned(),
        };
        vec![
            if row["name"] == "" { "(none)".to_owned() } else { text(&row["name"]) },
            bytes,
            count,
            grouped(number(&row["series"])),
            last_read,
        ]
    };
    let [rows_title, series_title] = match answer["signal"].as_str() {
        Some("metrics") => ["samples", "series"],
        Some("traces") => ["spans", "streams"],
        _ => ["lines", "streams"],
    };
    let rows: Vec<_> = items(&answer["rows"]).iter().map(row).collect();
    let shown = rows.len() as u64;
    let count = number(&answer["rowCount"]);
    print_table(&[options.by.as_str(), "bytes", rows_title, series_title, "last read"], rows);
    if shown < count {
        hint(&format!("these are the first {shown} of {count} rows; raise --limit to see more"));
    }
    if items(&answer["rows"]).iter().any(|row| !row["rowsBetween"].is_null()) {
        hint(
            "some stored data lies partly outside the time range, so its volume is uncertain; widen the range",
        );
    }
    Ok(())
}

/// The bytes and the number of lines, samples or spans in a row of the usage report.
fn volume_cells(row: &Value) -> [String; 2] {
    let bytes = number(&row["bytes"]);
    let [least, most] = items(&row["rowsBetween"]) else {
        return [bytes_text(bytes), grouped(number(&row["rows"]))];
    };
    let from = if number(least) == 0 { "up".to_owned() } else { grouped(number(least)) };
    let bytes = if bytes == 0 { "unknown".to_owned() } else { format!("about {}", bytes_text(bytes)) };
    [bytes, format!("{from} to {}", grouped(number(most)))]
}

/// Requests a list and prints its notes. Returns `None` if the list was printed as JSON.
async fn fetch(options: &ListOptions, path: &str, params: &[(&str, String)]) -> Result<Option<Value>> {
    let client = Client::new(&options.connection)?;
    let answer = client.get(path, params).await?;
    items(&answer["notes"]).iter().filter_map(Value::as_str).for_each(|note| client.warn(note));
    if options.json {
        println!("{answer}");
        return Ok(None);
    }
    Ok(Some(answer))
}

fn print_rows(heading: &[&str], rows: Vec<Vec<String>>, if_empty: &str) {
    if rows.is_empty() { hint(if_empty) } else { print_table(heading, rows) }
}

fn hint(text: &str) {
    eprintln!("{}", Colors::stderr().dim(text));
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn number(value: &Value) -> u64 {
    value.as_u64().unwrap_or(0)
}

/// Truncates a text from the server to one short line and escapes its control characters, because it may quote untrusted log lines.
fn text(value: &Value) -> String {
    let whole = visible(value.as_str().unwrap_or_default()).replace('\n', "\\n");
    let cut = if whole.chars().count() > TEXT_CHARS_MAX { "…" } else { "" };
    whole.chars().take(TEXT_CHARS_MAX).chain(cut.chars()).collect()
}

/// A time that the server gives in Unix milliseconds or in RFC 3339.
fn time(value: &Value) -> String {
    let ts_ns = value.as_i64().map(|ms| ms.saturating_mul(MS_NS));
    ts_ns.or_else(|| parse_rfc3339(value.as_str()?).ok()).map(time_text).unwrap_or_default()
}
