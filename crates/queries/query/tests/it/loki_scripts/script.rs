//! Parser of Loki's test scripts. Their README describes the language.

use model::sample::Sample;
use model::{Batch, BatchBuilder, Labels, RowRef, Signal, Tenant};
use query::promql::series_notation as values;
use query::shared::eval::window::Steps;
use query::shared::go;

/// Time 0 of scripts: 2026-01-01T00:00:00Z.
pub const EPOCH_NS: i64 = 1_767_225_600 * 1_000_000_000;

/// Command of a script.
pub enum Command {
    /// `clear`: deletes all lines.
    Clear,
    /// `load`: stores lines.
    Load(Batch),
    /// `eval`: evaluates a query.
    Eval(Box<Eval>),
}

/// Query with its expected result.
pub struct Eval {
    pub query: String,
    pub times: Times,
    pub expected: Expectation,
}

/// Times for which a query is evaluated, as Unix nanoseconds.
#[derive(Clone, Copy)]
pub enum Times {
    Instant(i64),
    Range(Steps),
}

/// Expectation result of a query.
pub enum Expectation {
    Scalar(f64),
    /// Series with a point for each step; `None` where it has no value. No series: an empty result.
    Series {
        series: Vec<(Labels, Vec<Option<f64>>)>,
        /// Whether their order matters.
        ordered: bool,
    },
    Failure(Message),
}

/// Expectation text of an error.
pub enum Message {
    Any,
    /// A part of the text.
    Part(String),
    /// Regular expression that a part of the text matches.
    Regex(String),
}

/// Parses a script. Each command has the number of its line, and is parsed on its own, so that a malformed one does not
/// hide the others.
pub fn parse(text: &str) -> Vec<(usize, Result<Command, String>)> {
    let lines: Vec<&str> = text.lines().collect();
    let mut commands = Vec::new();
    let mut at = 0;
    while at < lines.len() {
        let number = at + 1;
        let head = without_comment(lines[at]);
        at += 1;
        if head.is_empty() {
            continue;
        }
        let mut body = Vec::new();
        while let Some(line) = lines.get(at).filter(|line| !line.trim().is_empty()) {
            let is_comment = line.trim_start().starts_with('#');
            if !is_comment && !line.starts_with([' ', '\t']) {
                break;
            }
            body.push(without_comment(line));
            at += 1;
        }
        body.retain(|line| !line.is_empty());
        let command = match head.split_whitespace().next().unwrap_or("") {
            "clear" => Ok(Command::Clear),
            "load" => load(&body).map(Command::Load),
            "eval" => eval(head, &body).map(|eval| Command::Eval(Box::new(eval))),
            word => Err(format!("unknown command {word:?}")),
        };
        commands.push((number, command));
    }
    commands
}

/// The line without a comment at its end, which begins with `#` outside of quotes, and without spaces around it.
fn without_comment(line: &str) -> &str {
    let mut quote = None;
    for (at, c) in line.char_indices() {
        match quote {
            Some(open) if c == open => quote = None,
            Some(_) => {}
            None if c == '"' || c == '`' => quote = Some(c),
            None if c == '#' => return line[..at].trim(),
            None => {}
        }
    }
    line.trim()
}

fn duration(text: &str) -> Result<i64, String> {
    match text {
        "0" => Ok(0),
        _ => go::parse_duration_ns(text).map_err(|_| format!("{text:?} is no duration")),
    }
}

/// Splits off a text between quotes, in which nothing is escaped.
fn quoted(text: &str) -> Result<(&str, &str), String> {
    let text = text.trim_start();
    let quote = text.chars().next().filter(|c| ['"', '`'].contains(c));
    let quote = quote.ok_or_else(|| format!("no quote: {text}"))?;
    text[1..].split_once(quote).ok_or_else(|| format!("missing closing quote: {text}"))
}

/// Splits off labels in braces. Unlike those of stored series, labels of results may be empty.
fn labels(text: &str) -> Result<(Labels, &str), String> {
    let mut rest = text.trim_start().strip_prefix('{').ok_or_else(|| format!("no labels: {text}"))?;
    let mut pairs = Vec::new();
    loop {
        rest = rest.trim_start().trim_start_matches(',').trim_start();
        if let Some(rest) = rest.strip_prefix('}') {
            let pairs = pairs.iter().map(|(name, value): &(&str, String)| (*name, value.as_str()));
            return Ok((Labels::from_pairs(pairs), rest));
        }
        let (name, after) = rest.split_once('=').ok_or_else(|| format!("a label without a value: {rest}"))?;
        let (value, after) = values::quoted(after.trim_start()).map_err(|error| error.to_string())?;
        pairs.push((name.trim().trim_matches('"'), value));
        rest = after;
    }
}

fn load(body: &[&str]) -> Result<Batch, String> {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Line, EPOCH_NS);
    for line in body {
        add_lines(&mut batch, line).map_err(|error| format!("{line}: {error}"))?;
    }
    Ok(batch.build())
}

/// Adds the lines of `{…} "text" @ 10s [repeat every 10s for 6] [metadata a="1"]`. A stream has no empty labels.
fn add_lines(batch: &mut BatchBuilder, line: &str) -> Result<(), String> {
    let (stream, rest) = labels(line)?;
    let stream = Labels::from_pairs(stream.iter().filter(|(_, value)| !value.is_empty()));
    let (text, rest) = quoted(rest)?;
    let rest = rest.trim_start().strip_prefix('@').ok_or("no time")?.trim_start();
    let (start, mut rest) = rest.split_once(' ').unwrap_or((rest, ""));
    let start_ns = EPOCH_NS + duration(start)?;
    let mut step_ns = 0;
    let mut count = 1;
    let mut metadata = Vec::new();
    while let Some(clause) = rest.trim_start().strip_prefix('[') {
        let (clause, after) = clause.split_once(']').ok_or("missing closing bracket")?;
        if let Some(repeat) = clause.strip_prefix("repeat every") {
            let (step, times) = repeat.trim().split_once(" for ").ok_or("a repetition without a number")?;
            step_ns = duration(step.trim())?;
            count = times.trim().parse::<i64>().map_err(|error| error.to_string())?;
        } else {
            let mut pairs = clause.strip_prefix("metadata").ok_or("an unknown clause")?.trim();
            while !pairs.is_empty() {
                let (name, after) = pairs.split_once('=').ok_or("metadata without a value")?;
                let (value, after) = quoted(after)?;
                metadata.push((name.trim().trim_matches('"'), value));
                pairs = after.trim_start();
            }
        }
        rest = after;
    }
    if !rest.trim().is_empty() {
        return Err(format!("unexpected {rest:?}"));
    }
    let metadata = Labels::from_pairs(metadata);
    let texts: Vec<String> = (0..count).map(|number| text.replace("{{.i}}", &number.to_string())).collect();
    let rows = (0..).zip(&texts).map(|(number, text)| RowRef {
        ts_ns: start_ns + number * step_ns,
        body: text.as_bytes(),
        metadata: metadata.as_ref(),
    });
    batch.add_rows(stream.as_ref(), rows);
    Ok(())
}

/// Splits off the words in front of a query: `at 60s`, `from 0s to 60s step 10s`.
fn words<const COUNT: usize>(mut text: &str) -> Result<([&str; COUNT], &str), String> {
    let mut words = [""; COUNT];
    for word in &mut words {
        let (first, rest) = text.trim_start().split_once(' ').ok_or("an incomplete query")?;
        (*word, text) = (first, rest);
    }
    Ok((words, text.trim()))
}

fn eval(head: &str, body: &[&str]) -> Result<Eval, String> {
    let ([_, kind], rest) = words(head)?;
    let (times, query) = match kind {
        "instant" => {
            let ([_, time], query) = words(rest)?;
            (Times::Instant(EPOCH_NS + duration(time)?), query)
        }
        "range" => {
            let ([_, start, _, end, _, step], query) = words(rest)?;
            let start_ns = EPOCH_NS + duration(start)?;
            let end_ns = EPOCH_NS + duration(end)?;
            (Times::Range(Steps { start_ns, end_ns, step_ns: duration(step)? }), query)
        }
        _ => return Err(format!("unknown kind of query {kind:?}")),
    };
    Ok(Eval { query: query.to_owned(), times, expected: expected(body)? })
}

fn expected(body: &[&str]) -> Result<Expectation, String> {
    let mut series = Vec::new();
    let mut ordered = false;
    let mut is_empty = false;
    for line in body {
        if let Some(failure) = line.strip_prefix("expect fail") {
            let failure = failure.trim();
            return Ok(Expectation::Failure(
                match (failure.strip_prefix("msg:"), failure.strip_prefix("regex:")) {
                    (Some(part), _) => Message::Part(part.trim().to_owned()),
                    (_, Some(regex)) => Message::Regex(regex.trim().to_owned()),
                    _ => Message::Any,
                },
            ));
        }
        match *line {
            "expect empty" => is_empty = true,
            "expect ordered" => ordered = true,
            // Some of Loki's own ways of execution give other values.
            line if line.starts_with("skip ") => {}
            line if line.starts_with('{') => {
                let (labels, rest) = labels(line)?;
                series.push((labels, points(rest)?));
            }
            line => {
                return go::parse_float(line)
                    .map(Expectation::Scalar)
                    .map_err(|_| format!("unexpected {line:?}"));
            }
        }
    }
    if series.is_empty() == is_empty {
        Ok(Expectation::Series { series, ordered })
    } else {
        Err("no expected result, or several".to_owned())
    }
}

fn points(text: &str) -> Result<Vec<Option<f64>>, String> {
    let float = |sample: Option<Sample>| match sample {
        None => Ok(None),
        Some(Sample::Float(value)) => Ok(Some(value)),
        Some(_) => Err("a value that is no number".to_owned()),
    };
    values::points(text).map_err(|error| error.to_string())?.into_iter().map(float).collect()
}
