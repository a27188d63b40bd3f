//! Chooses gauges without a meaning by their names.

/// Parts of the names of other gauges that say how busy, full or late something is.
const TELLING_PARTS: [&str; 16] = [
    "cpu",
    "mem_",
    "memory_",
    "disk",
    "load",
    "utilization",
    "utilisation",
    "usage",
    "saturation",
    "busy",
    "percent",
    "_ratio",
    "queue",
    "backlog",
    "pending",
    "_lag",
];
/// Ends of the names of counters, limits and times.
const UNTELLING_ENDS: [&str; 15] = [
    "_total",
    "_sum",
    "_count",
    "_bucket",
    "_created",
    "_info",
    "_max",
    "_min",
    "_limit",
    "_limits",
    "_size",
    "_capacity",
    "_threshold",
    "_timestamp",
    "_timestamp_seconds",
];
/// Families whose telling metrics have meanings, and those about monitoring itself.
const UNTELLING_STARTS: [&str; 18] = [
    "node_",
    "container_",
    "kube",
    "k8s_",
    "machine_",
    "system_",
    "go_",
    "jvm_",
    "v8js_",
    "process_",
    "traces_",
    "trefoil_",
    "prometheus_",
    "otel",
    "scrape_",
    "kafka_consumer",
    "db_client_",
    "alerts",
];

/// Whether a metric without a meaning is worth reading, by its name.
pub fn is_telling(name: &str) -> bool {
    let name = name.to_ascii_lowercase().replace('.', "_");
    (TELLING_PARTS.iter().any(|part| name.contains(part)) || name.contains("temperature"))
        && !UNTELLING_ENDS.iter().any(|end| name.ends_with(end))
        && !UNTELLING_STARTS.iter().any(|start| name.starts_with(start))
}
