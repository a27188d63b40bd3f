//! `trefoil diagnose`: prints the findings of a server.

use super::client::Client;
use crate::args::{DiagnoseOptions, FindingsFormat, TimeRangeOptions};
use crate::output::visible;
use crate::terminal::{Colors, time_text};
use anyhow::Result;
use base::Clock;
use base::unit::{HOUR_NS, MS_NS};
use model::time::rfc3339;
use serde_json::Value;

/// Sections of the API with their headings, in the order in which they are printed.
const SECTIONS: [(&str, &str); 3] =
    [("now", "Now"), ("earlier", "Earlier"), ("worth_a_look", "Worth a look")];

/// Runs `trefoil diagnose`.
pub async fn run(options: DiagnoseOptions) -> Result<()> {
    let client = Client::new(&options.connection)?;
    let (start_ns, end_ns) = range(&client, &options.range).await?;
    let params = [
        ("start", rfc3339(start_ns)),
        ("end", rfc3339(end_ns)),
        ("service", options.service.unwrap_or_default()),
        ("environment", options.environment.unwrap_or_default()),
        ("namespace", options.namespace.unwrap_or_default()),
    ];
    let answer = client.get("/trefoil/api/v1/findings", &params).await?;
    match options.output {
        FindingsFormat::Json => println!("{answer}"),
        FindingsFormat::Default => {
            println!(
                "{} to {}\n\n{}",
                time_text(start_ns),
                time_text(end_ns),
                report(&answer, Colors::stdout())
            );
        }
    }
    client.require_complete("findings may be wrong or missing")
}

/// Resolves the time range of the options. If the server shows an incident file, "now" is the end of the file, and the default range is the
/// whole file.
async fn range(client: &Client, options: &TimeRangeOptions) -> Result<(i64, i64)> {
    let given = options.resolve(Clock::System.now_ns())?;
    let start = client.get("/trefoil/api/v1/start", &[]).await?;
    let time_ns = |field: &str| start["incident"][field].as_i64().map(|ms| ms.saturating_mul(MS_NS));
    let Some((start_ns, end_ns)) = time_ns("startMs").zip(time_ns("endMs")) else { return Ok(given) };
    let range = options.resolve(end_ns)?;
    let is_default = options.from.is_none() && range == (end_ns - HOUR_NS, end_ns);
    Ok(if is_default { (start_ns, end_ns) } else { range })
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Formats a text from the server on one line and escapes its control characters, because it may quote untrusted log lines.
fn text(value: &Value) -> String {
    visible(value.as_str().unwrap_or_default()).replace('\n', "\\n")
}

fn time(ms: &Value) -> Option<String> {
    ms.as_i64().map(|ms| time_text(ms.saturating_mul(MS_NS)))
}

/// The answer of the server as paragraphs.
fn report(answer: &Value, colors: Colors) -> String {
    let findings = items(&answer["findings"]);
    let mut paragraphs = Vec::new();
    let mut rank = 0;
    if findings.is_empty() {
        paragraphs.push(match items(&answer["services"]).len() {
            0 => "No findings, and no service has data. Check the range, the tenant and the filters."
                .to_owned(),
            1 => "No findings in 1 service.".to_owned(),
            count => format!("No findings in {count} services."),
        });
    }
    let missing: Vec<_> = items(&answer["unexamined"]).iter().map(|one| text(&one["text"])).collect();
    if !missing.is_empty() && findings.is_empty() && !items(&answer["services"]).is_empty() {
        paragraphs.push(format!("Not examined: {}.", missing.join("; ")));
    }
    // A finding that is part of another listed finding is printed below that one, and gets no number of its
    // own.
    let is_part = |part: &Value, whole: &Value| part["partOf"].is_string() && part["partOf"] == whole["id"];
    let incidents = findings.iter().filter(|one| !findings.iter().any(|whole| is_part(one, whole)));
    for (section, heading) in SECTIONS {
        for (at, finding) in incidents.clone().filter(|finding| finding["section"] == section).enumerate() {
            rank += 1;
            let heading = if at == 0 { format!("{}\n", colors.bold(heading)) } else { String::new() };
            let mut lines = finding_lines(finding, colors);
            let parts = findings.iter().filter(|part| is_part(part, finding));
            lines.extend(parts.map(|part| format!("At the same time: {}", text(&part["summary"]))));
            paragraphs.push(format!("{heading}{rank:>3}. {}", lines.join("\n     ")));
        }
    }
    let notes: Vec<_> = items(&answer["notes"]).iter().map(|note| format!("Note: {}", text(note))).collect();
    paragraphs.extend((!notes.is_empty()).then(|| notes.join("\n")));
    paragraphs.extend(answer.get("limits").map(|limits| colors.dim(&text(limits))));
    paragraphs.join("\n\n")
}

fn finding_lines(finding: &Value, colors: Colors) -> Vec<String> {
    let summary = text(&finding["summary"]);
    let start = time(&finding["startMs"]).unwrap_or_default();
    let services = finding.get("displayNames").unwrap_or(finding);
    let mut facts = vec![
        Some(text(&services["service"])).filter(|name| !name.is_empty()).unwrap_or("all services".to_owned()),
        text(&finding["kind"]).replace('_', " "),
        time(&finding["endMs"]).map_or(format!("since {start}"), |end| format!("{start} to {end}")),
    ];
    facts.extend(
        finding["occurrences"].as_u64().filter(|count| *count > 1).map(|count| format!("{count} times")),
    );
    facts.extend((finding["confidence"] == "weak").then(|| "weak evidence".to_owned()));
    facts.extend((finding["isExpected"] == true).then(|| "expected".to_owned()));
    facts
        .extend(finding["partOf"].as_str().map(|_| format!("probably part of {}", text(&finding["partOf"]))));
    facts.push(format!("id {}", text(&finding["id"])));
    let summary = if finding["section"] == "now" { colors.error(&summary) } else { summary };
    // Findings that an incident file has stored may have no headline.
    let mut lines = Vec::from_iter(finding.get("headline").map(|headline| colors.bold(&text(headline))));
    lines.extend([summary, colors.dim(&facts.join(", "))]);
    for (field, label) in [("affected", "Affected"), ("candidates", "Other candidates")] {
        let names: Vec<_> = items(&services[field]).iter().map(text).collect();
        lines.extend((!names.is_empty()).then(|| format!("{label}: {}", names.join(", "))));
    }
    for evidence in items(&finding["evidence"]) {
        let at = time(&evidence["timeMs"]).map(|time| format!(" ({time})")).unwrap_or_default();
        lines.push(format!("- {}{at}", text(&evidence["text"])));
        if let query @ Value::Object(_) = &evidence["query"] {
            lines.push(colors.dim(&format!("  {}: {}", text(&query["language"]), text(&query["text"]))));
        }
        if let id @ Value::String(_) = &evidence["traceId"] {
            lines.push(colors.dim(&format!("  trace: {}", text(id))));
        }
    }
    lines
}

#[cfg(test)]
mod tests;
