//! Responses of Loki about labels, series, statistics and patterns, and of some small endpoints.

use crate::json_text::{put_integer, put_string};
use crate::response::{put_array, put_key, put_labels, put_strings};
use model::LabelsRef;

/// Encodes a response of `labels` or `label/<name>/values`. Without texts it has no `data`, as in Loki.
pub fn strings<T: AsRef<str>>(texts: &[T]) -> Vec<u8> {
    let mut out = b"{\"status\":\"success\"".to_vec();
    if !texts.is_empty() {
        put_key(&mut out, "data");
        put_strings(&mut out, texts);
    }
    out.push(b'}');
    out
}

/// Encodes a response of `series`.
pub fn series<'a>(sets: impl IntoIterator<Item = LabelsRef<'a>>) -> Vec<u8> {
    let mut out = b"{\"status\":\"success\",\"data\":".to_vec();
    put_array(&mut out, sets, put_labels);
    out.push(b'}');
    out
}

/// Statistics of `index/stats`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct IndexStats {
    /// Number of streams.
    pub streams: u64,
    /// Number of runs, which are the counterpart of chunks in Loki.
    pub chunks: u64,
    /// Bytes of lines and structured metadata.
    pub bytes: u64,
    /// Number of lines.
    pub entries: u64,
}

/// Encodes a response of `index/stats`.
pub fn index_stats(stats: &IndexStats) -> Vec<u8> {
    let mut out = b"{".to_vec();
    for (key, value) in [
        ("streams", stats.streams),
        ("chunks", stats.chunks),
        ("bytes", stats.bytes),
        ("entries", stats.entries),
    ] {
        put_key(&mut out, key);
        put_integer(&mut out, value);
    }
    out.push(b'}');
    out
}

/// A pattern of log lines with its count over time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pattern {
    /// Text of the pattern, with `<_>` for variable parts.
    pub pattern: String,
    /// Level of the lines; empty when unknown.
    pub level: String,
    /// Unix seconds and number of lines.
    pub samples: Vec<(i64, u64)>,
}

/// Encodes a response of `patterns`.
pub fn patterns(patterns: &[Pattern]) -> Vec<u8> {
    let mut out = b"{\"status\":\"success\",\"data\":".to_vec();
    put_array(&mut out, patterns, |out, pattern| {
        out.push(b'{');
        put_key(out, "pattern");
        put_string(out, pattern.pattern.as_bytes());
        if !pattern.level.is_empty() {
            put_key(out, "level");
            put_string(out, pattern.level.as_bytes());
        }
        put_key(out, "samples");
        put_array(out, &pattern.samples, |out, (seconds, lines)| {
            out.push(b'[');
            put_integer(out, *seconds);
            out.push(b',');
            put_integer(out, *lines);
            out.push(b']');
        });
        out.push(b'}');
    });
    out.push(b'}');
    out
}

/// Encodes a response of `format_query`: the formatted query or the error in it.
pub fn format_query(formatted: Result<&str, &str>) -> Vec<u8> {
    let (status, key, text) = match formatted {
        Ok(query) => ("success", "data", query),
        Err(error) => ("invalid-query", "error", error),
    };
    object([("status", status), (key, text)])
}

/// Encodes an object of strings. `status/buildinfo` and `log_level` respond with one.
pub fn object<'a>(fields: impl IntoIterator<Item = (&'a str, &'a str)>) -> Vec<u8> {
    let mut out = b"{".to_vec();
    for (key, text) in fields {
        put_key(&mut out, key);
        put_string(&mut out, text.as_bytes());
    }
    out.push(b'}');
    out
}
