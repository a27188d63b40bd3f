//! Parser of promqltest scripts.

use model::sample::{Buckets, Histogram, ResetHint, Sample, float_body};
use model::{Batch, BatchBuilder, Labels, RowRef, Signal, Tenant};
use query::promql::series_notation as values;
use query::shared::eval::window::Steps;
use query::shared::go;
use std::collections::BTreeMap;

/// Command of a script.
pub enum Command {
    /// `clear`: deletes all samples.
    Clear,
    /// `load`: stores samples.
    Load(Batch),
    /// `eval`: evaluates a query.
    Eval(Box<Eval>),
}

/// Query with its expected result.
#[derive(Clone, Debug)]
pub struct Eval {
    pub line: usize,
    pub query: String,
    pub steps: Steps,
    pub instant: bool,
    pub ordered: bool,
    /// Expected annotations and errors.
    pub expectations: Vec<Expectation>,
    pub result: ExpectedResult,
}

/// Expected annotation or error: `expect fail msg: …`.
#[derive(Clone, Debug)]
pub struct Expectation {
    /// `fail`, `warn`, `no_warn`, `info` or `no_info`.
    pub kind: String,
    /// Pattern of the message; `None` for any message.
    pub message: Option<MessagePattern>,
}

/// Pattern of a message.
#[derive(Clone, Debug)]
pub enum MessagePattern {
    /// The complete message.
    Text(String),
    /// Regular expression that a part of the message matches.
    Regex(String),
}

/// Expected result of a query.
#[derive(Clone, Debug)]
pub enum ExpectedResult {
    Scalar(f64),
    Text(String),
    /// Series with a point for each step, or with one point for an instant query.
    Series(Vec<(Labels, Vec<Option<Sample>>)>),
    /// Series with the steps of their points, which differ from those of the query.
    Range(Steps, Vec<(Labels, Vec<Option<Sample>>)>),
}

impl Eval {
    /// Whether an instant query and a range query can have different results.
    pub fn depends_on_range(&self) -> bool {
        ["start()", "end()", "range()", "step()"].iter().any(|word| self.query.contains(word))
    }
}

fn duration(text: &str) -> Result<i64, String> {
    let (sign, digits) = text.strip_prefix('-').map_or((1, text), |digits| (-1, digits));
    if let Ok(seconds) = digits.parse::<f64>() {
        return Ok(sign * (seconds * 1000.0).round() as i64 * 1_000_000);
    }
    query::shared::syntax::duration::parse(digits).map(|ns| sign * ns).map_err(|error| error.to_string())
}

/// Parses a script. Each command is parsed on its own, so that a malformed one does not hide the others.
pub fn parse(text: &str) -> Vec<Result<Command, String>> {
    let lines: Vec<&str> = text.lines().collect();
    let mut commands = Vec::new();
    let mut at = 0;
    while at < lines.len() {
        let start = at;
        let head = lines[at].trim();
        at += 1;
        if head.is_empty() || head.starts_with('#') {
            continue;
        }
        while lines.get(at).is_some_and(|line| !line.trim().is_empty() && line.starts_with([' ', '\t'])) {
            at += 1;
        }
        let body = lines[start + 1..at].iter().map(|line| line.trim());
        let body: Vec<&str> = body.filter(|line| !line.starts_with('#')).collect();
        let word = head.split_whitespace().next().unwrap_or("");
        let command = match word {
            "clear" => Ok(Command::Clear),
            "load" | "load_with_nhcb" => load(head, &body).map(Command::Load),
            word if word.starts_with("eval") => {
                eval(start + 1, head, &body).map(|eval| Command::Eval(Box::new(eval)))
            }
            _ => Err(format!("unknown command {word:?}")),
        };
        commands.push(command.map_err(|error| format!("{}: {error}", start + 1)));
    }
    commands
}

/// Points of each series; `None` for a step without a sample.
type SeriesPoints = BTreeMap<Labels, Vec<Option<Sample>>>;

fn load(head: &str, body: &[&str]) -> Result<Batch, String> {
    let step = head.split_whitespace().nth(1).ok_or("load without a step")?;
    let step_ns = duration(step)?;
    let mut series = SeriesPoints::new();
    let mut starts: BTreeMap<Labels, Vec<i64>> = BTreeMap::new();
    for line in body {
        let (labels, rest) = values::labels(line).map_err(|error| format!("{line}: {error}"))?;
        if let Some(offsets) = rest.strip_prefix("@st") {
            starts.insert(labels, start_times(offsets, step_ns)?);
            continue;
        }
        // A later line replaces an earlier one of the same series.
        series.insert(labels, values::points(rest).map_err(|error| format!("{line}: {error}"))?);
    }
    if head.starts_with("load_with_nhcb") {
        series.extend(custom_histograms(&series));
    }
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
    for (labels, points) in series {
        let bodies = (0i64..).zip(&points).filter_map(|(at, point)| {
            let mut body = Vec::new();
            point.as_ref()?.encode(&mut body);
            Some((at * step_ns, body))
        });
        let mut bodies: Vec<(i64, Vec<u8>)> = bodies.collect();
        // Admission adds the value 0 at the time where a counter began.
        let starts_ns = starts.get(&labels).into_iter().flatten();
        let starts_ns = starts_ns.filter(|start_ns| points.iter().flatten().all(is_float) && **start_ns > 0);
        for start_ns in starts_ns {
            let place = bodies.partition_point(|(ts_ns, _)| ts_ns < start_ns);
            if bodies.get(place).is_none_or(|(ts_ns, _)| ts_ns != start_ns) {
                bodies.insert(place, (*start_ns, float_body(0.0).to_vec()));
            }
        }
        let rows = bodies.iter().map(|(ts_ns, body)| RowRef {
            ts_ns: *ts_ns,
            body,
            metadata: model::LabelsRef::EMPTY,
        });
        batch.add_rows(labels.as_ref(), rows);
    }
    Ok(batch.build())
}

fn is_float(sample: &Sample) -> bool {
    matches!(sample, Sample::Float(_))
}

/// Parses the times at which the counter of each sample began, as offsets from its own time: `_ -1m -30s-1mx2`.
fn start_times(text: &str, step_ns: i64) -> Result<Vec<i64>, String> {
    let mut offsets = Vec::new();
    for item in text.split_whitespace() {
        let repeated =
            item.rsplit_once('x').and_then(|(item, count)| Some((item, count.parse::<usize>().ok()?)));
        let (item, repeats) = repeated.unwrap_or((item, 0));
        if item == "_" {
            offsets.extend(std::iter::repeat_n(None, repeats.max(1)));
            continue;
        }
        let sign = item.char_indices().skip(1).find(|(_, c)| ['+', '-'].contains(c)).map(|(at, _)| at);
        let (first, growth) = item.split_at(sign.unwrap_or(item.len()));
        let plain = |text: &str| duration(text.trim_start_matches('+'));
        let mut offset_ns = plain(first)?;
        let growth_ns = if growth.is_empty() { 0 } else { plain(growth)? };
        for _ in 0..=repeats {
            offsets.push(Some(offset_ns));
            offset_ns += growth_ns;
        }
    }
    let times = (0i64..).zip(offsets).filter_map(|(at, offset_ns)| Some(at * step_ns + offset_ns?));
    Ok(times.collect())
}

/// Converts the classic histograms among `series` to native ones with custom buckets.
fn custom_histograms(series: &SeriesPoints) -> SeriesPoints {
    #[derive(Default)]
    struct Classic {
        /// Upper bound and cumulative count, ascending by bound.
        buckets: Vec<(f64, f64)>,
        count: Option<f64>,
        sum: f64,
    }
    let mut histograms: BTreeMap<Labels, BTreeMap<usize, Classic>> = BTreeMap::new();
    for (labels, points) in series {
        let name = labels.get("__name__").unwrap_or("");
        let suffix = ["_bucket", "_count", "_sum"].into_iter().find(|suffix| name.ends_with(suffix));
        let Some(suffix) = suffix else { continue };
        let others = labels.iter().filter(|(label, _)| !["__name__", "le"].contains(label));
        let base =
            Labels::from_pairs(others.chain([("__name__", name.strip_suffix(suffix).unwrap_or(name))]));
        let bound = go::parse_float(labels.get("le").unwrap_or("")).unwrap_or(f64::NAN);
        for (at, point) in points.iter().enumerate() {
            let Some(Sample::Float(value)) = point else { continue };
            let histogram = histograms.entry(base.clone()).or_default().entry(at).or_default();
            match suffix {
                "_count" => histogram.count = Some(*value),
                "_sum" => histogram.sum = *value,
                _ => {
                    let place = histogram.buckets.partition_point(|bucket| bucket.0 < bound);
                    if histogram.buckets.get(place).is_none_or(|bucket| bucket.0 != bound) {
                        histogram.buckets.insert(place, (bound, *value));
                    }
                }
            }
        }
    }
    let native = |Classic { mut buckets, count, sum }: Classic| {
        let count = count.or(buckets.last().map(|bucket| bucket.1)).unwrap_or(0.0);
        if buckets.last().is_none_or(|bucket| bucket.0 != f64::INFINITY) {
            buckets.push((f64::INFINITY, count));
        }
        let mut before = 0.0;
        let counts = buckets.iter().map(|bucket| bucket.1 - std::mem::replace(&mut before, bucket.1));
        let positive = Buckets { spans: vec![(0, buckets.len() as u32)], counts: counts.collect() };
        buckets.pop();
        Sample::Histogram(Box::new(Histogram {
            schema: -53,
            is_integer: false,
            reset_hint: ResetHint::Unknown,
            zero_threshold: 0.0,
            zero_count: 0.0,
            count,
            sum,
            positive,
            negative: Buckets::default(),
            custom_values: buckets.into_iter().map(|bucket| bucket.0).collect(),
        }))
    };
    let points = |by_step: BTreeMap<usize, Classic>| {
        let mut points = vec![None; by_step.last_key_value().map_or(0, |(at, _)| at + 1)];
        by_step.into_iter().for_each(|(at, classic)| points[at] = Some(native(classic)));
        points
    };
    histograms.into_iter().map(|(labels, by_step)| (labels, points(by_step))).collect()
}

/// Splits off the first word.
fn word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_once(char::is_whitespace).unwrap_or((text, ""))
}

fn eval(line: usize, head: &str, body: &[&str]) -> Result<Eval, String> {
    let (command, rest) = word(head);
    let (kind, rest) = word(rest);
    let (steps, query) = match kind {
        "instant" => {
            let (_, rest) = word(rest);
            let (time, query) = word(rest);
            (Steps::instant(duration(time)?), query)
        }
        "range" => range(rest)?,
        _ => return Err(format!("unknown kind of query {kind:?}")),
    };
    let mut eval = Eval {
        line,
        query: query.trim().to_owned(),
        steps,
        instant: kind == "instant",
        ordered: command == "eval_ordered",
        expectations: Vec::new(),
        result: ExpectedResult::Series(Vec::new()),
    };
    for (name, kind) in [("eval_fail", "fail"), ("eval_warn", "warn"), ("eval_info", "info")] {
        if command == name {
            eval.expectations.push(Expectation { kind: kind.to_owned(), message: None });
        }
    }
    body.iter().try_for_each(|line| add_expectation(&mut eval, line))?;
    Ok(eval)
}

/// Parses `from 0 to 10m step 1m`. Returns also the rest of the line.
fn range(text: &str) -> Result<(Steps, &str), String> {
    let (_, rest) = word(text);
    let (start, rest) = word(rest);
    let (_, rest) = word(rest);
    let (end, rest) = word(rest);
    let (_, rest) = word(rest);
    let (step, rest) = word(rest);
    Ok((Steps { start_ns: duration(start)?, end_ns: duration(end)?, step_ns: duration(step)? }, rest))
}

/// Parses a line below `eval`.
fn add_expectation(eval: &mut Eval, line: &str) -> Result<(), String> {
    for (prefix, regex) in [("expected_fail_message", false), ("expected_fail_regexp", true)] {
        if let Some(text) = line.strip_prefix(prefix) {
            let text = text.trim().to_owned();
            let message = if regex { MessagePattern::Regex(text) } else { MessagePattern::Text(text) };
            eval.expectations.push(Expectation { kind: "fail".to_owned(), message: Some(message) });
            return Ok(());
        }
    }
    if let Some(rest) = line.strip_prefix("expect ") {
        let (kind, rest) = word(rest);
        let rest = rest.trim();
        match kind {
            "ordered" => eval.ordered = true,
            "string" => {
                eval.result =
                    ExpectedResult::Text(values::quoted(rest).map_err(|error| error.to_string())?.0);
            }
            "range" => {
                let (_, rest) = word(rest);
                eval.result = ExpectedResult::Range(range(rest)?.0, Vec::new());
            }
            _ => {
                let message = match (rest.strip_prefix("msg:"), rest.strip_prefix("regex:")) {
                    (Some(text), _) => Some(MessagePattern::Text(text.trim().to_owned())),
                    (_, Some(text)) => Some(MessagePattern::Regex(text.trim().to_owned())),
                    _ => None,
                };
                eval.expectations.push(Expectation { kind: kind.to_owned(), message });
            }
        }
        return Ok(());
    }
    if let Ok(number) = go::parse_float(line) {
        eval.result = ExpectedResult::Scalar(number);
        return Ok(());
    }
    let (labels, rest) = values::labels(line).map_err(|error| error.to_string())?;
    let points = values::points(rest).map_err(|error| error.to_string())?;
    match &mut eval.result {
        ExpectedResult::Series(series) | ExpectedResult::Range(_, series) => series.push((labels, points)),
        _ => return Err(format!("a series after another kind of result: {line}")),
    }
    Ok(())
}
