//! Series in the notation of Prometheus' tests: `http{code="200"} 0+10x5 _ stale {{sum:1 count:1}}`.
//!
//! `1+2x3` expands to 1 3 5 7, and `3x5` to six samples with the value 3. `_` is a step without a sample, and
//! `_x3` is three such steps.

use super::run::sample::histogram::Histogram;
use base::{Error, Result};
use model::Labels;
use model::sample::{Buckets, Histogram as Stored, ResetHint, STALE_BITS, Sample};
use query_shared::go;

/// Maximum number of points of a series.
const POINTS_MAX: usize = 10_000_000;

/// Parses the metric name and labels at the start of `line`. Returns them with the rest of the line.
///
/// # Errors
/// A message that describes the malformed part.
pub fn labels(line: &str) -> Result<(Labels, &str)> {
    let end = line.find(|c: char| !(c.is_ascii_alphanumeric() || c == '_' || c == ':')).unwrap_or(line.len());
    let (name, rest) = line.split_at(end);
    let mut pairs: Vec<(String, String)> = Vec::new();
    if !name.is_empty() {
        pairs.push(("__name__".to_owned(), name.to_owned()));
    }
    let trimmed = rest.trim_start();
    if !trimmed.starts_with('{') || trimmed.starts_with("{{") {
        return Ok((to_labels(&pairs), rest));
    }
    let mut rest = trimmed[1..].trim_start();
    loop {
        if let Some(after) = rest.strip_prefix('}') {
            return Ok((to_labels(&pairs), after));
        }
        let (label, after) = if rest.starts_with(['"', '\'', '`']) {
            quoted(rest)?
        } else {
            let end = rest.find(|c: char| !(c.is_alphanumeric() || c == '_')).unwrap_or(rest.len());
            (rest[..end].to_owned(), &rest[end..])
        };
        rest = after.trim_start();
        if let Some(after) = rest.strip_prefix('=') {
            let (value, after) = quoted(after.trim_start())?;
            pairs.push((label, value));
            rest = after.trim_start();
        } else {
            pairs.push(("__name__".to_owned(), label));
        }
        rest = rest.strip_prefix(',').unwrap_or(rest).trim_start();
        if rest.is_empty() {
            return Err(Error::invalid("labels without closing brace"));
        }
    }
}

fn to_labels(pairs: &[(String, String)]) -> Labels {
    let non_empty = pairs.iter().filter(|(_, value)| !value.is_empty());
    Labels::from_pairs(non_empty.map(|(name, value)| (name.as_str(), value.as_str())))
}

/// Parses a quoted string at the start of `text`. Returns its contents and the rest of the text.
///
/// # Errors
/// A missing quote.
pub fn quoted(text: &str) -> Result<(String, &str)> {
    let quote = text
        .chars()
        .next()
        .filter(|c| "\"'`".contains(*c))
        .ok_or_else(|| Error::invalid(format!("no quote: {text}")))?;
    let mut escaped = false;
    for (at, c) in text.char_indices().skip(1) {
        if escaped {
            escaped = false;
        } else if c == '\\' && quote != '`' {
            escaped = true;
        } else if c == quote {
            let inner = &text[1..at];
            let plain = match quote {
                '`' => inner.to_owned(),
                _ => unescaped(inner),
            };
            return Ok((plain, &text[at + 1..]));
        }
    }
    Err(Error::invalid(format!("missing closing quote: {text}")))
}

fn unescaped(text: &str) -> String {
    let mut out = String::new();
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match (c, if c == '\\' { chars.next() } else { None }) {
            ('\\', Some('n')) => out.push('\n'),
            ('\\', Some('t')) => out.push('\t'),
            ('\\', Some(other)) => out.push(other),
            (other, _) => out.push(other),
        }
    }
    out
}

/// Parses the points of a series; `None` for a step without a sample.
///
/// # Errors
/// A message that describes the malformed point, or reports too many points.
pub fn points(text: &str) -> Result<Vec<Option<Sample>>> {
    let mut points = Vec::new();
    for token in tokens(text) {
        let (token, repeats) = match token.rsplit_once('x') {
            Some((before, repeats)) if repeats.chars().all(|c| c.is_ascii_digit()) && !repeats.is_empty() => {
                (before.to_owned(), repeats.parse::<usize>().map_err(|e| Error::invalid(e.to_string()))?)
            }
            _ => (token.clone(), 0),
        };
        if repeats >= POINTS_MAX - points.len().min(POINTS_MAX) {
            return Err(Error::invalid(format!("a series has more than {POINTS_MAX} points")));
        }
        match token.as_str() {
            "_" => points.extend(std::iter::repeat_n(None, repeats.max(1))),
            "stale" => {
                points.extend(std::iter::repeat_n(
                    Some(Sample::Float(f64::from_bits(STALE_BITS))),
                    repeats + 1,
                ));
            }
            token if token.starts_with("{{") => points.extend(histograms(token, repeats)?),
            token => {
                let (start, step) = number_and_step(token)?;
                let mut value = start;
                for _ in 0..=repeats {
                    points.push(Some(Sample::Float(value)));
                    value += step;
                }
            }
        }
    }
    Ok(points)
}

/// Splits `text` at white space outside braces, and drops a trailing `#` comment.
fn tokens(text: &str) -> Vec<String> {
    let mut tokens = vec![String::new()];
    let mut depth = 0;
    for c in text.chars() {
        match c {
            '{' => depth += 1,
            '}' => depth -= 1,
            '#' if depth == 0 => break,
            _ => {}
        }
        match tokens.last_mut() {
            Some(last) if depth > 0 || !c.is_whitespace() => last.push(c),
            _ => tokens.push(String::new()),
        }
    }
    tokens.retain(|token| !token.is_empty());
    tokens
}

fn number(text: &str) -> Result<f64> {
    go::parse_float(text).map_err(|_| Error::invalid(format!("not a number: {text}")))
}

/// Splits a token such as `1+2` into its start value and increment. A plain number has the increment 0.
fn number_and_step(token: &str) -> Result<(f64, f64)> {
    if let Ok(value) = number(token) {
        return Ok((value, 0.0));
    }
    let bytes = token.as_bytes();
    // Find the operator, skipping a leading sign and the sign of an exponent.
    let sign = (1..bytes.len())
        .find(|at| matches!(bytes[*at], b'+' | b'-') && !matches!(bytes[at - 1], b'e' | b'E' | b'+' | b'-'));
    let sign = sign.ok_or_else(|| Error::invalid(format!("not a point: {token}")))?;
    let step = token[sign..].strip_prefix('+').unwrap_or(&token[sign..]);
    let step = step.strip_prefix("--").unwrap_or(step);
    Ok((number(&token[..sign])?, number(step)?))
}

/// Expands `{{…}}`, `{{…}}+{{…}}` or `{{…}}-{{…}}` into `repeats + 1` samples. The second histogram is added
/// or subtracted at each step.
fn histograms(token: &str, repeats: usize) -> Result<Vec<Option<Sample>>> {
    let end = token.find("}}").ok_or_else(|| Error::invalid(format!("not a histogram: {token}")))? + 2;
    let (first, rest) = token.split_at(end);
    let first = histogram(first)?;
    let step = match rest.chars().next() {
        None => None,
        Some(sign) => Some((sign, histogram(&rest[1..])?)),
    };
    let mut value = Histogram::from_stored(&first);
    let mut points = Vec::new();
    for _ in 0..=repeats {
        points.push(Some(Sample::Histogram(Box::new(value.to_stored()))));
        if let Some((sign, step)) = &step {
            let step = Histogram::from_stored(step);
            let mut ignore = |_| {};
            let hint = value.hint;
            value = match sign {
                '+' => value.add(&step, &mut ignore),
                _ => value.subtract(&step, &mut ignore),
            }
            .map_err(|_| Error::invalid(format!("histograms with incompatible schemas: {token}")))?;
            value.hint = hint;
        }
    }
    Ok(points)
}

/// Parses `{{schema:1 sum:5 count:4 buckets:[1 2 1] offset:0}}`.
fn histogram(text: &str) -> Result<Stored> {
    let inner = text.trim().strip_prefix("{{").and_then(|text| text.strip_suffix("}}"));
    let mut rest = inner.ok_or_else(|| Error::invalid(format!("not a histogram: {text}")))?.trim();
    let mut value = Stored::default();
    let mut offset = 0;
    let mut n_offset = 0;
    let mut buckets = Vec::new();
    let mut n_buckets = Vec::new();
    while let Some((key, after)) = rest.split_once(':') {
        let (word, list, after) = match after.strip_prefix('[') {
            Some(after) => {
                let (list, after) =
                    after.split_once(']').ok_or_else(|| Error::invalid("missing closing bracket"))?;
                ("", list.split_whitespace().map(number).collect::<Result<Vec<_>, _>>()?, after)
            }
            None => {
                let (word, after) = after.split_once(char::is_whitespace).unwrap_or((after, ""));
                (word, Vec::new(), after)
            }
        };
        match key.trim() {
            "schema" => value.schema = number(word)? as i32,
            "sum" => value.sum = number(word)?,
            "count" => value.count = number(word)?,
            "z_bucket" => value.zero_count = number(word)?,
            "z_bucket_w" => value.zero_threshold = number(word)?,
            "offset" => offset = number(word)? as i32,
            "n_offset" => n_offset = number(word)? as i32,
            "buckets" => buckets = list,
            "n_buckets" => n_buckets = list,
            "custom_values" => value.custom_values = list,
            "counter_reset_hint" => {
                value.reset_hint = match word {
                    "gauge" => ResetHint::Gauge,
                    "reset" => ResetHint::Reset,
                    "not_reset" => ResetHint::NotReset,
                    _ => ResetHint::Unknown,
                };
            }
            other => return Err(Error::invalid(format!("unknown field {other:?} of a histogram"))),
        }
        rest = after.trim_start();
    }
    let spans = |offset: i32, counts: Vec<f64>| {
        if counts.is_empty() {
            Buckets::default()
        } else {
            Buckets { spans: vec![(offset, counts.len() as u32)], counts }
        }
    };
    value.positive = spans(offset, buckets);
    value.negative = spans(n_offset, n_buckets);
    Ok(value)
}
