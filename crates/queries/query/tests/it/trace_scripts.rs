//! Runs `tests/scripts/traceql/eval/*.test`: TraceQL queries on single traces. `tests/scripts/traceql/README.md`
//! describes the format. `BLESS=1` writes the current results to the scripts.

use model::SpanColumns;
use model::attribute::Value;
use model::span::{Event, Link, Origin, Span};
use query::traceql;
use query::traceql::parse::ast;
use query::traceql::run::pipeline;
use query::traceql::run::pipeline::{FieldUses, OriginSpan, Trace};
use std::path::{Path, PathBuf};

fn scripts() -> std::io::Result<Vec<PathBuf>> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/scripts/traceql/eval");
    let mut scripts = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        scripts.push(entry?.path());
    }
    scripts.retain(|path| path.extension().is_some_and(|extension| extension == "test"));
    scripts.sort();
    Ok(scripts)
}

/// Reads the spans of a `trace` block. Children are indented deeper than their parent.
fn trace(body: &[&str]) -> Vec<(Span, Origin)> {
    // Id and parent id of the ancestors of the current line.
    let mut path: Vec<([u8; 8], [u8; 8])> = Vec::new();
    let line = |(at, line): (usize, &&str)| {
        let depth = (line.len() - line.trim_start().len()) / 2;
        path.truncate(depth);
        let mut span = Span { trace_id: [1; 16], span_id: [at as u8 + 1; 8], ..Span::default() };
        let above = path.last().copied().unwrap_or_default();
        span.parent_id = above.0;
        if line.ends_with(" shared") {
            (span.span_id, span.parent_id) = above;
        }
        path.push((span.span_id, span.parent_id));
        let mut origin = Origin::default();
        let mut words = line.trim_end_matches(" shared").split_whitespace();
        span.name = words.next().unwrap().to_owned();
        words.for_each(|word| set_property(word, &mut span, &mut origin));
        (span, origin)
    };
    body.iter().enumerate().map(line).collect()
}

/// Reads a property of a span: `1s..2s`, `server`, `error`, `parent=unknown`, `event=name`, `link=1`, `event.a=1`, `link.a=1`,
/// `resource.a=1` or `a=1`.
fn set_property(word: &str, span: &mut Span, origin: &mut Origin) {
    if let Some((start, end)) = word.split_once("..") {
        span.start_ns = query::shared::go::parse_duration_ns(start).unwrap();
        span.duration_ns = query::shared::go::parse_duration_ns(end).unwrap() - span.start_ns;
        return;
    }
    let Some((name, text)) = word.split_once('=') else {
        match (ast::SpanKind::from_text(word), ast::Status::from_text(word)) {
            (Some(kind), _) => span.kind = kind as u8,
            (_, Some(status)) => span.status = status as u8,
            _ => panic!("{word} is not a property of spans"),
        }
        return;
    };
    let details = &mut span.details;
    let (attributes, name) = match name.split_once('.').unwrap_or((name, "")) {
        ("parent", "") => return span.parent_id.fill(255),
        ("event", "") => {
            return details.events.push(Event {
                ts_ns: span.start_ns,
                name: text.to_owned(),
                ..Event::default()
            });
        }
        ("link", "") => {
            return details.links.push(Link { span_id: [text.parse().unwrap(); 8], ..Link::default() });
        }
        ("event", name) => (&mut details.events.last_mut().unwrap().attributes, name),
        ("link", name) => (&mut details.links.last_mut().unwrap().attributes, name),
        ("resource", name) => (&mut origin.resource.attributes, name),
        _ => (&mut span.attributes, name),
    };
    attributes.push((name.to_owned(), value(text)));
}

/// Reads `1`, `1.5`, `true` or `[a,b]`; any other text is a string.
fn value(text: &str) -> Value {
    if let Some(list) = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        return Value::Array(list.split(',').filter(|item| !item.is_empty()).map(value).collect());
    }
    let int = text.parse().map(Value::Int);
    int.or_else(|_| text.parse().map(Value::Double))
        .or_else(|_| text.parse().map(Value::Bool))
        .unwrap_or_else(|_| Value::String(text.to_owned()))
}

/// Formats the result of `query`: one line for each spanset, with the names of its spans and its attributes. If the
/// query has a `select`, a line for each span with its fields follows.
fn result_text(spans: &[(Span, Origin)], query: &str) -> String {
    let columns = SpanColumns::from_spans(spans.iter().map(|(span, _)| span));
    let origins = spans.iter().map(|(_, origin)| origin);
    let spans = columns.spans().zip(origins).map(|(span, origin)| OriginSpan { span, origin });
    let spans: Vec<OriginSpan<'_>> = spans.collect();
    let trace = Trace::new(&spans);
    let pipeline = match traceql::parse(query).map(|query| query.expr) {
        Ok(ast::Expr::Spans(pipeline)) => pipeline,
        Ok(ast::Expr::Metrics(_)) => return "series\n".to_owned(),
        Err(error) => return format!("refused: {error}\n"),
    };
    let has_select = pipeline.stages.iter().any(|stage| matches!(stage, ast::Stage::Select(_)));
    let fields = pipeline.fields();
    let uses = FieldUses::of(&pipeline);
    let mut out = String::new();
    for set in trace.run(&pipeline) {
        let names: Vec<&str> = set.spans.iter().map(|at| spans[*at].span.name()).collect();
        out += &names.join(" ");
        for (name, value) in &set.attributes {
            out += &format!(" | {name} = {}", value_text(value));
        }
        out.push('\n');
        for at in set.spans.iter().filter(|_| has_select) {
            let values = fields.iter().map(|field| (field, trace.shown_value(&uses, field, *at)));
            let values = values.filter(|(_, value)| *value != pipeline::Value::Nil);
            let values = values.map(|(field, value)| format!("{field} = {}", value_text(&value)));
            out += &format!("  {}: {}\n", spans[*at].span.name(), values.collect::<Vec<_>>().join(", "));
        }
    }
    if out.is_empty() { "nothing\n".to_owned() } else { out }
}

fn value_text(value: &pipeline::Value<'_>) -> String {
    match value {
        pipeline::Value::Nil => "nil".to_owned(),
        pipeline::Value::Opaque => "?".to_owned(),
        pipeline::Value::Int(value) => value.to_string(),
        pipeline::Value::Float(value) => format!("{value:?}"),
        pipeline::Value::Duration(ns) => base::unit::go_duration_text(*ns),
        pipeline::Value::Bool(value) => value.to_string(),
        pipeline::Value::Text(text) => format!("{text:?}"),
        pipeline::Value::Status(status) => status.text().to_owned(),
        pipeline::Value::Kind(kind) => kind.text().to_owned(),
        pipeline::Value::Array(values) => {
            format!("[{}]", values.iter().map(value_text).collect::<Vec<_>>().join(", "))
        }
    }
}

/// Returns `script` with the current results.
fn replay(script: &str) -> String {
    let mut out = String::new();
    let mut spans = Vec::new();
    let mut lines = script.lines().peekable();
    while let Some(line) = lines.next() {
        let mut body = Vec::new();
        while let Some(line) = lines.next_if(|line| line.starts_with("  ")) {
            body.push(&line[2..]);
        }
        let indent = |body: &[&str]| body.iter().map(|line| format!("  {line}\n")).collect::<String>();
        match line {
            "gives" => continue,
            "trace" => spans = trace(&body),
            _ => {}
        }
        out += &format!("{line}\n{}", indent(&body));
        if line == "ask" {
            let result = result_text(&spans, &body.join("\n"));
            out += &format!("gives\n{}", indent(&result.lines().collect::<Vec<_>>()));
        }
    }
    out
}

#[test]
fn queries_return_the_results_in_the_scripts() {
    let scripts = scripts().unwrap();
    assert!(scripts.len() > 2, "no scripts found");
    let mut differences = Vec::new();
    for path in scripts {
        let script = std::fs::read_to_string(&path).unwrap();
        let replayed = replay(&script);
        if std::env::var_os("BLESS").is_some() {
            std::fs::write(&path, replayed).unwrap();
            continue;
        }
        if script != replayed {
            let pairs = script.lines().zip(replayed.lines()).enumerate();
            let first = pairs.into_iter().find(|(_, (expected, actual))| expected != actual);
            differences.push(format!("{}: first difference {first:?}", path.display()));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
