//! Writes a table in the text format of Prometheus or in OpenMetrics.

use super::point::Point;
use super::table::{Family, Table};
use crate::client::naming::LabelMap;
use std::fmt::Write as _;
use std::ops::Bound::{Excluded, Included, Unbounded};
use wire::otlp::metrics::PointExemplar;
use wire::series::MetricType;

/// Size after which a chunk ends.
const CHUNK_BYTES: usize = 64 << 10;

/// The response to one scrape, written in chunks. The table may change between chunks.
pub struct Page {
    is_open_metrics: bool,
    has_timestamps: bool,
    /// Name and key of the last series that was written; `None` when the page is complete.
    last: Option<(String, String)>,
    out: String,
}

/// Formats labels as `name="value",…`, without the braces and without `__name__`.
pub fn label_text(labels: &LabelMap<'_>) -> String {
    let mut out = String::new();
    for (name, value) in labels.iter().filter(|(name, _)| *name != "__name__") {
        out.extend([if out.is_empty() { "" } else { "," }, name, "=\""]);
        put_escaped(&mut out, value, true);
        out.push('"');
    }
    out
}

fn put_escaped(out: &mut String, text: &str, escapes_quotes: bool) {
    for letter in text.chars() {
        match letter {
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '"' if escapes_quotes => out.push_str("\\\""),
            _ => out.push(letter),
        }
    }
}

impl Page {
    /// A page at its beginning.
    pub fn new(is_open_metrics: bool, has_timestamps: bool) -> Self {
        Self { is_open_metrics, has_timestamps, last: Some(Default::default()), out: String::new() }
    }

    /// The next part of the page; `None` after the last.
    pub fn next_chunk(&mut self, table: &Table) -> Option<String> {
        let (last_name, last_key) = self.last.take()?;
        for (name, family) in table.families.range::<String, _>((Included(&last_name), Unbounded)) {
            // Resumes after the last series of the previous chunk, which already has that family's header.
            let start = if *name == last_name { Excluded(&last_key) } else { Unbounded };
            if start == Unbounded && !family.series.is_empty() {
                self.put_header(name, family);
            }
            for (key, series) in family.series.range::<String, _>((start, Unbounded)) {
                self.put_point(name, family.kind, series.labels.as_ref().unwrap_or(key), &series.point);
                if self.out.len() >= CHUNK_BYTES {
                    self.last = Some((name.clone(), key.clone()));
                    return Some(std::mem::take(&mut self.out));
                }
            }
        }
        if self.is_open_metrics {
            self.out.push_str("# EOF\n");
        }
        Some(std::mem::take(&mut self.out))
    }

    fn put_header(&mut self, name: &str, family: &Family) {
        let (name, kind) = match family.kind {
            MetricType::Counter if self.is_open_metrics => {
                name.strip_suffix("_total").map_or((name, "unknown"), |name| (name, "counter"))
            }
            MetricType::Counter => (name, "counter"),
            MetricType::Gauge => (name, "gauge"),
            MetricType::Histogram => (name, "histogram"),
            MetricType::Summary => (name, "summary"),
            _ => (name, if self.is_open_metrics { "unknown" } else { "untyped" }),
        };
        self.out.extend(["# HELP ", name, " "]);
        put_escaped(&mut self.out, &family.help, self.is_open_metrics);
        self.out.extend(["\n# TYPE ", name, " ", kind, "\n"]);
    }

    /// Writes the lines of one series: one for a plain value, or for a histogram or summary one for each
    /// bucket or quantile, followed by `_sum` and `_count`.
    fn put_point(&mut self, name: &str, kind: MetricType, labels: &str, point: &Point) {
        let (suffix, label, last) = match kind {
            MetricType::Histogram => ("_bucket", "le", Some((f64::INFINITY, point.count as f64))),
            MetricType::Summary => ("", "quantile", None),
            _ => {
                self.put_name(name, "", labels);
                self.put_number(point.value);
                return self.end_line(point, point.exemplars.last().filter(|_| kind == MetricType::Counter));
            }
        };
        // The previous bucket's bound. A bucket shows the last exemplar whose value lies within it.
        let mut below = f64::NEG_INFINITY;
        for (level, value) in point.levels.iter().copied().chain(last) {
            self.out.extend([
                name,
                suffix,
                "{",
                labels,
                if labels.is_empty() { "" } else { "," },
                label,
                "=\"",
            ]);
            self.put_number(level);
            self.out.push_str("\"} ");
            match kind {
                MetricType::Histogram => _ = write!(self.out, "{value}"),
                _ => self.put_number(value),
            }
            self.end_line(
                point,
                point.exemplars.iter().rfind(|exemplar| below < exemplar.value && exemplar.value <= level),
            );
            below = level;
        }
        self.put_name(name, "_sum", labels);
        self.put_number(point.value);
        self.end_line(point, None);
        self.put_name(name, "_count", labels);
        let _ = write!(self.out, "{}", point.count);
        self.end_line(point, None);
    }

    fn put_name(&mut self, name: &str, suffix: &str, labels: &str) {
        match labels {
            "" => self.out.extend([name, suffix, " "]),
            _ => self.out.extend([name, suffix, "{", labels, "} "]),
        }
    }

    /// Formats a number as Go does. A bound's text identifies its series: `le="1"` and `le="1.0"` are
    /// different labels.
    fn put_number(&mut self, value: f64) {
        let out = &mut self.out;
        if value.is_infinite() {
            out.push_str(if value > 0.0 { "+Inf" } else { "-Inf" });
        } else if value.is_nan() || value == 0.0 || (1e-4..1e6).contains(&value.abs()) {
            let _ = write!(
                out,
                "{value}{}",
                if self.is_open_metrics && value.fract() == 0.0 { ".0" } else { "" }
            );
        } else if let Some((digits, exponent)) = format!("{value:e}").split_once('e') {
            let _ = write!(out, "{digits}e{:+03}", exponent.parse::<i32>().unwrap_or(0));
        }
    }

    fn end_line(&mut self, point: &Point, exemplar: Option<&PointExemplar<'_>>) {
        if self.has_timestamps && point.time_ns > 0 {
            let ts_ms = point.time_ns / 1_000_000;
            self.out.push(' ');
            if self.is_open_metrics {
                self.put_number(ts_ms as f64 / 1e3);
            } else {
                _ = write!(self.out, "{ts_ms}");
            }
        }
        if let Some(exemplar) =
            exemplar.filter(|exemplar| self.is_open_metrics && exemplar.trace_id != [0; 16])
        {
            let _ = write!(self.out, " # {{trace_id=\"{}\"", base::hex::encode(&exemplar.trace_id));
            if exemplar.span_id != [0; 8] {
                let _ = write!(self.out, ",span_id=\"{}\"", base::hex::encode(&exemplar.span_id));
            }
            self.out.push_str("} ");
            self.put_number(exemplar.value);
            self.out.push(' ');
            self.put_number(exemplar.time_ns as f64 / 1e9);
        }
        self.out.push('\n');
    }
}
