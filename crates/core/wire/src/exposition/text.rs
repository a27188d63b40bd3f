//! Decoder for Prometheus' text and for OpenMetrics.

use super::labels::{LabelText, label_list, unexpected};
use super::{Description, ExpositionVisitor, Sample, SampleExemplar, SampleValue};
use crate::WireError;
use crate::series::MetricType;
use memchr::memchr;
use std::borrow::Cow;

/// The two text formats, which differ in the unit of timestamps and in the end marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialect {
    /// Times are milliseconds.
    Prometheus,
    /// Times are seconds, and the text ends with `# EOF`.
    OpenMetrics,
}

/// Decodes `body`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the number of the first line that cannot be read, and the errors of `visitor`.
pub fn decode(body: &[u8], dialect: Dialect, visitor: &mut dyn ExpositionVisitor) -> Result<(), WireError> {
    let text = std::str::from_utf8(body).map_err(|_| WireError::invalid("the text is not UTF-8"))?;
    let mut decoder = Decoder::new(dialect);
    let mut rest = text;
    while !rest.is_empty() {
        let end = memchr(b'\n', rest.as_bytes()).unwrap_or(rest.len());
        decoder.decode_line(&rest[..end], visitor)?;
        rest = rest.get(end + 1..).unwrap_or_default();
    }
    match dialect {
        Dialect::OpenMetrics if !decoder.has_ended => {
            Err(WireError::invalid("the text does not end with # EOF"))
        }
        _ => Ok(()),
    }
}

/// Decodes lines one after the other.
pub struct Decoder {
    dialect: Dialect,
    /// Type of the metric whose samples follow.
    kind: MetricType,
    has_ended: bool,
    /// Number of the last line.
    number: u64,
}

impl Decoder {
    /// A decoder at the start of a text.
    pub fn new(dialect: Dialect) -> Self {
        Self { dialect, kind: MetricType::Unknown, has_ended: false, number: 0 }
    }

    /// Decodes the next line, which has no line feed.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the number of the line, and the errors of `visitor`.
    pub fn decode_line(&mut self, line: &str, visitor: &mut dyn ExpositionVisitor) -> Result<(), WireError> {
        self.number += 1;
        let line = if self.number == 1 { base::text_file::without_mark(line) } else { line };
        if self.has_ended {
            return Err(WireError::invalid("there is text behind # EOF"));
        }
        let result = match line.as_bytes().first() {
            None => Ok(()),
            Some(b'#') => {
                self.comment(line, visitor);
                Ok(())
            }
            Some(_) => self.sample(line, visitor),
        };
        result.map_err(|error| match error.kind() {
            base::ErrorKind::Invalid => WireError::invalid(format!("line {}: {error}", self.number)),
            _ => error,
        })
    }

    /// Reads `# TYPE name counter`, `# HELP name text`, `# UNIT name seconds`, `# EOF` or a comment.
    fn comment(&mut self, line: &str, visitor: &mut dyn ExpositionVisitor) {
        let text = line[1..].trim_start_matches([' ', '\t']);
        if self.dialect == Dialect::OpenMetrics && text.trim_end() == "EOF" {
            self.has_ended = true;
            return;
        }
        let Some((keyword, rest)) = text.split_once([' ', '\t']) else { return };
        if !["TYPE", "HELP", "UNIT"].contains(&keyword) {
            return;
        }
        let rest = rest.trim_start_matches([' ', '\t']);
        let (name, rest) = match rest.strip_prefix('"').and_then(|quoted| quoted.split_once('"')) {
            Some((name, rest)) => (name, rest),
            None => rest.split_once([' ', '\t']).unwrap_or((rest, "")),
        };
        let rest = rest.trim_start_matches([' ', '\t']);
        let description = match keyword {
            "TYPE" => {
                self.kind = kind(rest.trim_end());
                Description::Kind(self.kind)
            }
            "HELP" => Description::Help(unescaped(rest)),
            _ => Description::Unit(rest.trim_end()),
        };
        visitor.visit_description(name, description);
    }

    /// Reads `name{label="value"} 1.5 1700000000000 # {trace_id="1"} 0.5`.
    fn sample(&mut self, line: &str, visitor: &mut dyn ExpositionVisitor) -> Result<(), WireError> {
        if line.trim().is_empty() {
            return Ok(());
        }
        let end = series_end(line)?;
        let (series, rest) = line.split_at(end);
        let (numbers, exemplar) = match memchr(b'#', rest.as_bytes()) {
            Some(at) => (&rest[..at], Some(&rest[at + 1..])),
            None => (rest, None),
        };
        let mut numbers = numbers.split_ascii_whitespace();
        let value = numbers.next().ok_or_else(|| WireError::invalid("a sample has no value"))?;
        let value = value.parse::<f64>().map_err(|_| unexpected(value))?;
        let ts_ms = numbers.next().map(|time| self.time(time)).transpose()?;
        if let Some(more) = numbers.next() {
            return Err(unexpected(more));
        }
        let exemplars = exemplar.map(|text| self.exemplar(text)).transpose()?.into_iter().collect();
        let series = series.trim_end();
        visitor.visit_sample(Sample {
            series,
            kind: self.kind,
            ts_ms,
            value: SampleValue::Float(value),
            exemplars,
        })
    }

    fn time(&self, text: &str) -> Result<i64, WireError> {
        match self.dialect {
            Dialect::Prometheus => text.parse().map_err(|_| unexpected(text)),
            Dialect::OpenMetrics => seconds(text),
        }
    }

    /// Reads `{trace_id="1"} 0.5 1700000000.5`.
    fn exemplar<'a>(&self, text: &'a str) -> Result<SampleExemplar<'a>, WireError> {
        let text = text.trim_start();
        let mut labels: Vec<LabelText<'a>> = Vec::new();
        let rest = label_list(text.strip_prefix('{').ok_or_else(|| unexpected(text))?, &mut labels)?;
        let mut numbers = rest.split_ascii_whitespace();
        let value = numbers.next().ok_or_else(|| WireError::invalid("an exemplar has no value"))?;
        let value = value.parse::<f64>().map_err(|_| unexpected(value))?;
        Ok(SampleExemplar { labels, value, ts_ms: numbers.next().map(seconds).transpose()? })
    }
}

/// Parses a timestamp in seconds, and returns it in milliseconds.
fn seconds(text: &str) -> Result<i64, WireError> {
    let seconds = text.parse::<f64>().ok().filter(|seconds| seconds.is_finite());
    Ok((seconds.ok_or_else(|| unexpected(text))? * 1000.0).round() as i64)
}

/// Position after the name and labels at the start of `line`.
fn series_end(line: &str) -> Result<usize, WireError> {
    let bytes = line.as_bytes();
    let name_end = bytes.iter().position(|byte| matches!(byte, b'{' | b' ' | b'\t')).unwrap_or(bytes.len());
    let spaces = bytes[name_end..].iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count();
    if bytes.get(name_end + spaces) != Some(&b'{') {
        return Ok(name_end);
    }
    let mut at = name_end + spaces;
    let mut is_quoted = false;
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'\\' if is_quoted => at += 1,
            b'"' => is_quoted = !is_quoted,
            b'}' if !is_quoted => return Ok(at + 1),
            _ => {}
        }
        at += 1;
    }
    Err(WireError::invalid("the labels of a series have no end"))
}

fn kind(name: &str) -> MetricType {
    match name {
        "counter" => MetricType::Counter,
        "gauge" => MetricType::Gauge,
        "histogram" => MetricType::Histogram,
        "gaugehistogram" => MetricType::GaugeHistogram,
        "summary" => MetricType::Summary,
        "info" => MetricType::Info,
        "stateset" => MetricType::StateSet,
        _ => MetricType::Unknown,
    }
}

fn unescaped(text: &str) -> Cow<'_, str> {
    if !text.contains('\\') {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len());
    let mut characters = text.chars();
    while let Some(character) = characters.next() {
        match character {
            '\\' => match characters.next() {
                Some('n') => out.push('\n'),
                Some(escaped @ ('\\' | '"')) => out.push(escaped),
                Some(other) => out.extend(['\\', other]),
                None => out.push('\\'),
            },
            other => out.push(other),
        }
    }
    Cow::Owned(out)
}
