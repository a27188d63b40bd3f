//! The variants of a metric's name that exporters and pipelines make.

/// Returns a metric name without the suffixes that only some exporters add, and with dots replaced by
/// underscores. For example, `process.cpu_seconds_total` gives `process_cpu`.
pub fn stem(name: &str) -> String {
    let name = name.strip_suffix("_total").unwrap_or(name);
    let plain = ["_bytes", "_seconds", "_ratio"].iter().find_map(|unit| name.strip_suffix(unit));
    plain.unwrap_or(name).replace('.', "_")
}
