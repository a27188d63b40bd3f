//! Proposes a shorter retention and an ingest rule for the data of a row.

use super::Row;
use super::tally::Tally;
use crate::attribution::METRIC_LABEL;
use crate::source::Source;
use base::unit::DAY_NS;
use limits::StreamRetention;
use model::labels::GoQuoted;
use model::{Labels, RowSelector, Signal};
use row_selector::parse_row_selector;
use serde::Serialize;
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};

/// Proposed periods. The longest one below the current period is chosen.
const PERIOD_DAYS: [i64; 3] = [7, 3, 1];

/// Share of lines and spans that a proposed rule keeps.
const SAMPLE_RATE: f64 = 0.1;

/// A row that needs more selectors gets no proposals.
const SELECTORS_MAX: usize = 16;

/// Matches a standalone number from 500 to 599. Log formats differ too much to tell a status from other numbers, so only fractional seconds
/// and the size in the Common Log Format are excluded.
const SERVER_ERROR: &str = concat!(
    // After a delimiter or a colour code, but not after a point or a decimal comma.
    r"(^|[^\w., ]|\D,|\\t|\\u0022|\[[\d;]*m",
    // After a space, unless a quoted request and its status precede that.
    r#"|(^|\D|(^|\D)\d\d?|(^|[^ ]|[^"] )\d{3}) )"#,
    r"5\d\d\b|,5\d\d(,|$)",
);

/// Common names of the status in labels and structured metadata.
const STATUS_LABELS: [&str; 9] = [
    "status",
    "status_code",
    "statusCode",
    "code",
    "http_status",
    "http_status_code",
    "http_response_status_code",
    "response_code",
    "response_status",
];

const SERVER_LOG_LABEL: &str = "service_name";

/// The proposals for a row. Each list has either one entry for each selector of the row, or no entries.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Proposals {
    /// Entries of `retention_stream`.
    pub retention: Vec<Value>,
    pub ingest_rules: Vec<Value>,
}

/// Adds queries and proposals to the rows that have a name. A row with a `service` is a log pattern of that
/// service, and its name is the pattern.
pub fn add(tally: &Tally, rows: &mut [Row]) {
    let source = &tally.source;
    let signal = tally.source.signal;
    let rules = retention_rules(source);
    let is_masked = |text: &str| !source.policy.hidden().is_empty() && text.contains(hidden_fields::MASK);
    let mut texts = HashMap::new();
    for row in rows.iter_mut().filter(|row| !row.name.is_empty()) {
        let selectors: &Vec<String> = texts
            .entry(row.group)
            .or_insert_with(|| tally.selectors(row.group).iter().map(|one| print(signal, one)).collect());
        if selectors.len() > SELECTORS_MAX
            || selectors.iter().any(|text| parse_row_selector(signal, text).is_err())
        {
            continue;
        }
        let filter = row.service.as_ref().map(|_| line_filter(&row.name)).unwrap_or_default();
        row.queries = selectors.iter().map(|selector| format!("{selector}{filter}")).collect();
        // Rules see the real values, so a masked one would select nothing.
        if is_masked(&row.name) || selectors.iter().any(|text| is_masked(text)) {
            continue;
        }
        let streams = &tally.groups[row.group].streams;
        if signal.has_own_streams() && streams.iter().any(is_server_log) {
            continue;
        }
        if !streams.iter().all(is_generated_metric) {
            row.proposals.ingest_rules =
                row.queries.iter().map(|query| ingest_rule(signal, row, query)).collect();
        }
        if row.service.is_none()
            && let Some((priority, days)) = shorter_retention(source, &rules, streams)
        {
            let period = format!("{days}d");
            let entry =
                |text| json!({"signal": signal, "selector": text, "priority": priority, "period": period});
            row.proposals.retention = selectors.iter().map(entry).collect();
        }
    }
}

fn retention_rules(source: &Source) -> Vec<(RowSelector, StreamRetention)> {
    let parsed =
        |rule: StreamRetention| Some((parse_row_selector(source.signal, &rule.selector).ok()?, rule));
    source.limits.stream_retention(source.signal).into_iter().filter_map(parsed).collect()
}

/// Returns the stream labels that proposals depend on, in addition to the labels in their selectors.
pub fn label_names(source: &Source) -> impl Iterator<Item = String> + use<> {
    let matchers = retention_rules(source).into_iter().flat_map(|(selector, _)| selector.streams);
    matchers.map(|matcher| matcher.name.clone()).chain([SERVER_LOG_LABEL, METRIC_LABEL].map(str::to_owned))
}

/// Whether a stream holds the server's own logs. They share their service with the audit log, whose retention
/// a proposal must not shorten even if the reader cannot see it.
fn is_server_log(labels: &Labels) -> bool {
    labels.get(SERVER_LOG_LABEL) == Some("trefoil")
}

/// Whether the server itself writes this metric. Ingest rules do not apply to such metrics.
fn is_generated_metric(labels: &Labels) -> bool {
    let name = labels.get(METRIC_LABEL).unwrap_or_default();
    model::span::is_span_metric(name) || name.starts_with("ALERTS")
}

/// Writes a selector in the query language of `signal`.
fn print(signal: Signal, conditions: &[[String; 3]]) -> String {
    let condition = |[name, operator, value]: &[String; 3]| match signal {
        Signal::Span => format!("{name} {operator} {}", GoQuoted(value)),
        Signal::Line | Signal::Sample if label_access::label_name(name) == *name => {
            format!("{name}{operator}{}", GoQuoted(value))
        }
        Signal::Line | Signal::Sample => format!("{}{operator}{}", GoQuoted(name), GoQuoted(value)),
    };
    let conditions: Vec<String> = conditions.iter().map(condition).collect();
    match signal {
        Signal::Span => format!("{{ {} }}", conditions.join(" && ")),
        Signal::Line | Signal::Sample => format!("{{{}}}", conditions.join(", ")),
    }
}

/// Returns a LogQL line filter for `pattern`. It is a regular expression, because a placeholder stands for
/// one word. In LogQL's `|>` it stands for any text, which would drop other lines too.
fn line_filter(pattern: &str) -> String {
    let literals: Vec<String> = pattern.split("<_>").map(regex_syntax::escape).collect();
    let expression = format!("^{}$", literals.join(r"\S+"));
    if expression.contains(|c: char| c == '`' || c.is_control()) {
        format!(" |~ {}", GoQuoted(&expression))
    } else {
        format!(" |~ `{expression}`")
    }
}

/// Narrows `selector` to the rows that report no failure.
fn without_failures(signal: Signal, selector: &str) -> String {
    match (signal, selector.strip_suffix(" }")) {
        (Signal::Line, _) => {
            let statuses = STATUS_LABELS.map(|label| format!(r#" | {label}!~"5..""#)).concat();
            format!(r#"{selector} !~ `{SERVER_ERROR}`{statuses} | detected_level!~"error|critical|fatal""#)
        }
        (Signal::Span, Some(conditions)) => format!("{conditions} && status != error }}"),
        (Signal::Span, None) | (Signal::Sample, _) => selector.to_owned(),
    }
}

/// Proposes an ingest rule. Metrics and patterns are dropped, and the logs and spans of a whole service or team are sampled. Logs and spans
/// that report a failure are kept.
fn ingest_rule(signal: Signal, row: &Row, selector: &str) -> Value {
    let drops = !signal.has_events() || row.service.is_some();
    let action = if drops { "drop" } else { "sample" };
    let subject = row.service.as_ref().unwrap_or(&row.name);
    let subject = subject.replace(|c: char| !c.is_ascii_alphanumeric() && c != '_', "-");
    let name =
        format!("{action}-{subject:.48}-{:06x}", model::stream::fingerprint(selector.as_bytes()) >> 40);
    let selector = without_failures(signal, selector);
    let mut rule = json!({"name": name, "signal": signal, "selector": selector, "action": action});
    if !drops {
        rule["rate"] = SAMPLE_RATE.into();
    }
    rule
}

/// Returns the priority and the period in days for a rule that shortens the retention of `streams`, or `None`
/// if there is nothing to propose.
///
/// The new rule overrides the rule that covers all of `streams`, or else the default retention. Exceptions
/// for some of the streams, such as an audit log, keep their precedence.
fn shorter_retention(
    source: &Source,
    rules: &[(RowSelector, StreamRetention)],
    streams: &BTreeSet<Labels>,
) -> Option<(i64, i64)> {
    let covering = rules.iter().filter(|(selector, _)| {
        selector.rows.is_empty() && streams.iter().all(|labels| selector.matches_stream(labels.as_ref()))
    });
    let (priority, period) =
        match covering.map(|(_, rule)| rule).min_by_key(|rule| (Reverse(rule.priority), rule.period)) {
            // Somebody has decided to keep these streams forever.
            Some(rule) if rule.period.is_zero() => return None,
            // Among equal priorities the shorter period wins.
            Some(rule) => (rule.priority, rule.period),
            None => {
                let lowest = rules.iter().map(|(_, rule)| rule.priority.saturating_sub(1)).fold(0, i64::min);
                (lowest, source.limits.retention(source.signal))
            }
        };
    Some((priority, PERIOD_DAYS.into_iter().find(|days| period.is_zero() || days * DAY_NS < period.ns())?))
}
