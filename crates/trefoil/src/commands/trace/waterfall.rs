//! Renders a trace as a text waterfall: the span tree, with a timing bar next to each span.

use super::tree::{Row, rows};
use crate::terminal::{Colors, count_text, duration_text, local_time_text};
use base::hex;
use model::attribute::Value;
use model::span::{Attributes, Origin, STATUS_ERROR};
use model::trace::ScopeSpans;
use std::collections::BTreeSet;

/// Deepest level that is indented further.
const INDENTED_DEPTH_MAX: usize = 20;

const DURATION_WIDTH: usize = 8;

/// Narrowest bars.
const BAR_WIDTH_MIN: usize = 20;

/// Longest name of a service that is not cut.
const SERVICE_WIDTH_MAX: usize = 20;

/// Longest text of an attribute.
const VALUE_CHARS_MAX: usize = 200;

/// Layout options for the waterfall.
pub struct Layout {
    /// Width in characters.
    pub width: usize,
    /// Maximum number of spans that are shown, besides their ancestors.
    pub spans_max: usize,
    /// Also show attributes and events.
    pub is_verbose: bool,
    /// Colors for services and errors.
    pub colors: Colors,
}

/// Widths of the columns before the durations, in characters.
#[derive(Clone, Copy)]
struct Widths {
    service: usize,
    operation: usize,
    bar: usize,
}

/// Time range of the trace in nanoseconds.
#[derive(Clone, Copy)]
struct Range {
    start_ns: i64,
    length_ns: i64,
}

/// Draws the spans in `scopes`.
pub fn draw(scopes: &[ScopeSpans], layout: &Layout) -> Vec<String> {
    let spans = || scopes.iter().flat_map(|scope| &scope.spans);
    let start_ns = spans().map(|span| span.start_ns).min().unwrap_or(0);
    let end_ns = spans().map(|span| span.start_ns.saturating_add(span.duration_ns)).max().unwrap_or(0);
    let range = Range { start_ns, length_ns: end_ns.saturating_sub(start_ns).max(1) };
    let rows = rows(scopes, layout.spans_max);
    let labels: Vec<[String; 2]> = rows.iter().map(|row| [service(row.origin), operation(row)]).collect();
    let widest = |column: usize| labels.iter().map(|label| label[column].chars().count()).max().unwrap_or(0);
    let service = widest(0).min(SERVICE_WIDTH_MAX);
    // Names get half of the width at most.
    let operation = widest(1).min((layout.width / 2).saturating_sub(service));
    let bar = layout.width.saturating_sub(service + operation + DURATION_WIDTH + 3).max(BAR_WIDTH_MIN);
    let widths = Widths { service, operation, bar };
    let mut lines = header(scopes, &rows, range, layout.colors);
    for (row, label) in rows.iter().zip(&labels) {
        lines.push(line(row, label, range, widths, layout.colors));
        let indent = " ".repeat(service + 3 + 2 * row.depth.min(INDENTED_DEPTH_MAX));
        if layout.is_verbose {
            lines.extend(details(row).iter().map(|detail| format!("{indent}{}", layout.colors.dim(detail))));
        }
        if row.hidden > 0 {
            let hidden = format!("… {} more", count_text(row.hidden as u64, "span"));
            lines.push(format!("{indent}{}", layout.colors.dim(&hidden)));
        }
    }
    lines
}

fn header(scopes: &[ScopeSpans], rows: &[Row<'_>], range: Range, colors: Colors) -> Vec<String> {
    let Some(first) = rows.first() else { return vec!["the trace has no spans".to_owned()] };
    let spans = || scopes.iter().flat_map(|scope| &scope.spans);
    let services: BTreeSet<String> = scopes.iter().map(|scope| service(&scope.origin)).collect();
    let errors = spans().filter(|span| span.status == STATUS_ERROR).count();
    let mut counts =
        vec![count_text(spans().count() as u64, "span"), count_text(services.len() as u64, "service")];
    if errors > 0 {
        counts.push(colors.error(&count_text(errors as u64, "error")));
    }
    let title = format!("{} {}", service(first.origin), plain(&first.span.name));
    vec![
        format!("{}  {}  {}", colors.bold(&title), duration_text(range.length_ns), counts.join(", ")),
        colors.dim(&format!("{}  {}", hex::encode(&first.span.trace_id), local_time_text(range.start_ns))),
        String::new(),
    ]
}

fn line(
    row: &Row<'_>,
    [service, operation]: &[String; 2],
    range: Range,
    widths: Widths,
    colors: Colors,
) -> String {
    let operation = fitted(operation, widths.operation);
    let is_error = row.span.status == STATUS_ERROR;
    let operation = if is_error { colors.error(&operation) } else { operation };
    let bar = bar(row, range, widths.bar);
    let bar = if is_error { colors.error(&bar) } else { colors.of(service, &bar) };
    let duration = duration_text(row.span.duration_ns);
    let message = match plain(&row.span.status_message) {
        message if is_error && !message.is_empty() => format!("  {}", colors.error(&message)),
        _ => String::new(),
    };
    let name = colors.of(service, &fitted(service, widths.service));
    format!("{name} {operation} {bar} {duration:>DURATION_WIDTH$}{message}").trim_end().to_owned()
}

/// Draws a span's time range, relative to the whole trace, as a bar in a field of `width` characters.
fn bar(row: &Row<'_>, range: Range, width: usize) -> String {
    let position = |time_ns: i64| {
        let share = time_ns.saturating_sub(range.start_ns) as f64 / range.length_ns as f64;
        (share.clamp(0.0, 1.0) * width as f64).round() as usize
    };
    let start = position(row.span.start_ns).min(width - 1);
    let end = position(row.span.start_ns.saturating_add(row.span.duration_ns));
    let (bar, length) = match end.saturating_sub(start) {
        0 => ("▏".to_owned(), 1),
        length => ("█".repeat(length), length),
    };
    format!("{}{bar}{}", " ".repeat(start), " ".repeat(width.saturating_sub(start + length)))
}

/// The name of a span with its place in the tree.
fn operation(row: &Row<'_>) -> String {
    let indent = match row.depth.min(INDENTED_DEPTH_MAX) {
        0 => String::new(),
        depth => format!("{}└ ", "  ".repeat(depth - 1)),
    };
    let mark = if row.span.status == STATUS_ERROR { " ✗" } else { "" };
    format!("{indent}{}{mark}", plain(&row.span.name))
}

fn service(origin: &Origin) -> String {
    let attribute = origin.resource.attributes.iter().find(|(name, _)| name == "service.name");
    attribute.map_or_else(|| "?".to_owned(), |(_, value)| text(value))
}

/// Attributes, events and links of a span.
fn details(row: &Row<'_>) -> Vec<String> {
    let span = row.span;
    let mut lines = pairs(&span.attributes);
    for event in &span.details.events {
        let after = duration_text(event.ts_ns.saturating_sub(span.start_ns));
        lines.push(format!("{after} after its start: {}", plain(&event.name)));
        lines.extend(pairs(&event.attributes).into_iter().map(|pair| format!("  {pair}")));
    }
    lines.extend(
        span.details.links.iter().map(|link| format!("linked to trace {}", hex::encode(&link.trace_id))),
    );
    lines
}

fn pairs(attributes: &Attributes) -> Vec<String> {
    attributes.iter().map(|(name, value)| format!("{} = {}", plain(name), text(value))).collect()
}

fn text(value: &Value) -> String {
    let text = match value {
        Value::Empty => String::new(),
        Value::String(text) => plain(text),
        Value::Bool(flag) => flag.to_string(),
        Value::Int(number) => number.to_string(),
        Value::Double(number) => number.to_string(),
        Value::Bytes(bytes) => hex::encode(bytes),
        Value::Array(values) => format!("[{}]", values.iter().map(text).collect::<Vec<_>>().join(", ")),
        Value::Map(pairs_of_map) => format!("{{{}}}", pairs(pairs_of_map).join(", ")),
    };
    match text.char_indices().nth(VALUE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

/// `text` without characters that control the terminal.
pub fn plain(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect()
}

/// Pads or truncates `text` to exactly `width` characters.
fn fitted(text: &str, width: usize) -> String {
    match text.chars().count() {
        length if length <= width => format!("{text:<width$}"),
        _ => text.chars().take(width.saturating_sub(1)).chain(['…']).collect(),
    }
}

#[cfg(test)]
mod tests;
