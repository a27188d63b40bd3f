//! Names and labels of series as they are written in the text formats.

use crate::WireError;
use crate::series::MetricType;
use model::sample::METRIC_NAME;
use std::borrow::Cow;
use std::fmt::Write as _;

/// Name and value of a label.
pub type LabelText<'a> = (Cow<'a, str>, Cow<'a, str>);

/// Maximum number of labels of a series. A lower, configurable limit applies later, at ingestion.
const LABELS_MAX: usize = 10_000;

/// The labels of `series`, with the name as `__name__`. Bucket bounds and quantiles are normalised to the
/// notation of OpenMetrics: `le="1"` becomes `le="1.0"`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a text that is not a valid series.
pub fn series_labels(series: &str, kind: MetricType) -> Result<Vec<LabelText<'_>>, WireError> {
    let (name, rest) = series.split_at(series.find('{').unwrap_or(series.len()));
    let name = name.trim_end();
    let mut labels = Vec::new();
    if !name.is_empty() {
        labels.push((Cow::Borrowed(METRIC_NAME), Cow::Borrowed(name)));
    }
    if let Some(list) = rest.strip_prefix('{') {
        let behind = label_list(list, &mut labels)?;
        if !behind.trim().is_empty() {
            return Err(unexpected(behind));
        }
    }
    let number_label = match kind {
        MetricType::Histogram | MetricType::GaugeHistogram => "le",
        MetricType::Summary => "quantile",
        _ => return Ok(labels),
    };
    for (_, value) in labels.iter_mut().filter(|(name, _)| name == number_label) {
        if let Ok(number) = value.parse::<f64>() {
            let text = float_text(number);
            if text != *value {
                *value = Cow::Owned(text);
            }
        }
    }
    Ok(labels)
}

/// Reads labels up to the closing brace and returns the text after it. A quoted text without a value is the name of the metric.
pub(super) fn label_list<'a>(text: &'a str, labels: &mut Vec<LabelText<'a>>) -> Result<&'a str, WireError> {
    let mut rest = text.trim_start();
    loop {
        if let Some(behind) = rest.strip_prefix('}') {
            return Ok(behind);
        }
        if labels.len() >= LABELS_MAX {
            return Err(WireError::invalid(format!("a series has more than {LABELS_MAX} labels")));
        }
        let (name, behind) = match rest.strip_prefix('"') {
            Some(quoted) => unquote(quoted)?,
            None => {
                let end = rest.find(['=', ' ', '\t', ',', '}', '"']).unwrap_or(rest.len());
                (Cow::Borrowed(&rest[..end]), &rest[end..])
            }
        };
        let is_quoted = rest.starts_with('"');
        let behind = behind.trim_start();
        rest = match behind.strip_prefix('=') {
            Some(value) if !name.is_empty() => {
                let value = value.trim_start();
                let (value, behind) = unquote(value.strip_prefix('"').ok_or_else(|| unexpected(value))?)?;
                labels.push((name, value));
                behind
            }
            None if is_quoted => {
                if labels.first().is_some_and(|(name, _)| name == METRIC_NAME) {
                    return Err(WireError::invalid(format!("a series has the second name {name:?}")));
                }
                labels.insert(0, (Cow::Borrowed(METRIC_NAME), name));
                behind
            }
            _ => return Err(unexpected(rest)),
        };
        rest = rest.trim_start();
        rest = match rest.strip_prefix(',') {
            Some(behind) => behind.trim_start(),
            None if rest.starts_with('}') => rest,
            None => return Err(unexpected(rest)),
        };
    }
}

/// Returns the unescaped text before the closing quote, and the input after the quote.
fn unquote(text: &str) -> Result<(Cow<'_, str>, &str), WireError> {
    let end = text.find(['"', '\\']).ok_or_else(|| WireError::invalid("a quote is not closed"))?;
    if text.as_bytes()[end] == b'"' {
        return Ok((Cow::Borrowed(&text[..end]), &text[end + 1..]));
    }
    let mut value = text[..end].to_owned();
    let mut characters = text[end..].char_indices();
    while let Some((at, character)) = characters.next() {
        match character {
            '"' => return Ok((Cow::Owned(value), &text[end + at + 1..])),
            '\\' => match characters.next() {
                Some((_, 'n')) => value.push('\n'),
                Some((_, escaped @ ('"' | '\\'))) => value.push(escaped),
                Some((_, other)) => value.extend(['\\', other]),
                None => break,
            },
            other => value.push(other),
        }
    }
    Err(WireError::invalid("a quote is not closed"))
}

#[cold]
pub(super) fn unexpected(text: &str) -> WireError {
    let shown: String = text.chars().take(40).collect();
    WireError::invalid(format!("unexpected text {shown:?}"))
}

/// Writes the text of a series. The name comes first, and needs quotes if it is not a legacy Prometheus name.
pub fn write_series(out: &mut String, name: &str, labels: &[LabelText<'_>]) {
    let is_plain = is_legacy_name(name, true);
    if is_plain {
        out.push_str(name);
        if labels.is_empty() {
            return;
        }
    }
    out.push('{');
    if !is_plain {
        put_quoted(out, name);
    }
    for (name, value) in labels {
        if !out.ends_with('{') {
            out.push(',');
        }
        if is_legacy_name(name, false) {
            out.push_str(name);
        } else {
            put_quoted(out, name);
        }
        out.push('=');
        put_quoted(out, value);
    }
    out.push('}');
}

/// Whether `name` has only letters, digits and underscores (and colons if `allows_colons`), and no digit at the start.
pub fn is_legacy_name(name: &str, allows_colons: bool) -> bool {
    let is_allowed = |c: u8| c.is_ascii_alphanumeric() || c == b'_' || (allows_colons && c == b':');
    !name.is_empty() && !name.as_bytes()[0].is_ascii_digit() && name.bytes().all(is_allowed)
}

fn put_quoted(out: &mut String, text: &str) {
    out.push('"');
    for character in text.chars() {
        match character {
            '\n' => out.push_str("\\n"),
            '"' | '\\' => out.extend(['\\', character]),
            other => out.push(other),
        }
    }
    out.push('"');
}

/// A number as OpenMetrics writes it in labels: `1.0`, `0.25`, `1e+06`, `+Inf`.
pub fn float_text(value: f64) -> String {
    if value.is_nan() {
        return "NaN".to_owned();
    }
    if value.is_infinite() {
        return if value > 0.0 { "+Inf" } else { "-Inf" }.to_owned();
    }
    let scientific = format!("{value:e}");
    let (digits, exponent) = scientific.split_once('e').unwrap_or((&scientific, "0"));
    let exponent: i32 = exponent.parse().unwrap_or_default();
    let mut text = String::new();
    // Writing to a string cannot fail.
    let _ = match exponent {
        ..-4 | 6.. => {
            let sign = if exponent < 0 { '-' } else { '+' };
            write!(text, "{digits}e{sign}{:02}", exponent.abs())
        }
        _ => write!(text, "{value}"),
    };
    if !text.contains(['e', '.']) {
        text.push_str(".0");
    }
    text
}
