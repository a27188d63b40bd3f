//! The metrics of which measures are made. Names are stems: see [`crate::inventory::stem`].

use crate::metric::Conditions;
use crate::metric::Reading::{self, Events, Gauge, Rate, Starts};
use Subject::{Consumer, Container, Host, Pod, Process};
use diagnosis::observations::MeasureKind::{
    self, CpuCores, MemoryBytes, OomKills, QueueLag, Restarts, Saturation, Up,
};
use model::MatchOp::{Equal, NotRegex, Regex};

/// The subject of the series of a metric. Those of one subject are added up.
#[derive(Clone, Copy, PartialEq)]
pub enum Subject {
    Host,
    Pod,
    /// One container of a pod, which has limits of its own.
    Container,
    /// The program that reports the metric.
    Process,
    /// A consumer group and its topic.
    Consumer,
}

/// How the series of a subject make its measure.
#[derive(Clone, Copy)]
pub enum Formula {
    Sum,
    /// One minus their mean.
    NotIdle,
    /// Their sum divided by that of another metric.
    Share(&'static str, Conditions),
    /// One minus that share.
    NotFree(&'static str),
    /// Their sum while a gauge is 1.
    While(&'static str, Conditions),
}

#[derive(Clone, Copy)]
pub struct Recipe {
    pub kind: MeasureKind,
    pub title: &'static str,
    pub subject: Subject,
    pub metric: &'static str,
    pub conditions: Conditions,
    pub reading: Reading,
    pub formula: Formula,
    /// Labels of which the first that is there tells the measures of a subject apart. Its value ends the title.
    pub details: &'static [&'static str],
}

pub const fn sum(
    kind: MeasureKind,
    title: &'static str,
    subject: Subject,
    metric: &'static str,
    reading: Reading,
) -> Recipe {
    Recipe { kind, title, subject, metric, conditions: &[], reading, formula: Formula::Sum, details: &[] }
}

const fn share(title: &'static str, subject: Subject, used: &'static str, limit: &'static str) -> Recipe {
    sum(Saturation, title, subject, used, Gauge).by(Formula::Share(limit, &[]))
}

impl Recipe {
    const fn by(self, formula: Formula) -> Self {
        Self { formula, ..self }
    }

    const fn only(self, conditions: Conditions) -> Self {
        Self { conditions, ..self }
    }

    const fn each(self, details: &'static [&'static str]) -> Self {
        Self { details, ..self }
    }
}

const CPU: &str = "CPU usage";
const MEMORY: &str = "memory usage";
const MEMORY_LIMIT: &str = "usage of the memory limit";
const POOL: &str = "connection pool";
const RESTARTS: &str = "restarts";
const OOM_KILLS: &str = "OOM kills";
const WORKING_SET: &str = "container_memory_working_set";
const POD_RESTARTS: &str = "kube_pod_container_status_restarts";
const USED: Conditions = &[("state", Equal, "used")];
const POOL_NAMES: &[&str] = &["db_client_connection_pool_name", "pool_name", "pool", "db_name"];

/// Recipes in order of precedence: a subject is measured by the first one of each title that has data for it.
pub const RECIPES: &[Recipe] = &[
    sum(Saturation, "CPU", Host, "node_cpu", Rate).only(&[("mode", Equal, "idle")]).by(Formula::NotIdle),
    sum(Saturation, "CPU", Host, "system_cpu_time", Rate)
        .only(&[("state", Equal, "idle")])
        .by(Formula::NotIdle),
    sum(Saturation, "memory", Host, "node_memory_MemAvailable", Gauge)
        .by(Formula::NotFree("node_memory_MemTotal")),
    sum(Saturation, "memory", Host, "system_memory_usage", Gauge)
        .only(USED)
        .by(Formula::Share("system_memory_usage", &[("state", Regex, "used|free|cached|buffered|inactive")])),
    sum(Saturation, "disk", Host, "node_filesystem_avail", Gauge)
        .only(&[("fstype", NotRegex, "tmpfs|ramfs|overlay|squashfs|iso9660")])
        .by(Formula::NotFree("node_filesystem_size"))
        .each(&["mountpoint"]),
    share("disk", Host, "system_filesystem_usage", "system_filesystem_usage")
        .only(&[("state", Equal, "used"), ("type", NotRegex, "tmpfs|ramfs|overlay|squashfs|iso9660")])
        .each(&["mountpoint"]),
    share("volume", Host, "kubelet_volume_stats_used", "kubelet_volume_stats_capacity")
        .each(&["persistentvolumeclaim"]),
    sum(OomKills, OOM_KILLS, Host, "node_vmstat_oom_kill", Events),
    sum(CpuCores, CPU, Pod, "container_cpu_usage", Rate),
    sum(CpuCores, CPU, Pod, "k8s_pod_cpu_usage", Gauge),
    sum(CpuCores, CPU, Pod, "k8s_pod_cpu_time", Rate),
    sum(CpuCores, CPU, Process, "process_cpu", Rate),
    sum(CpuCores, CPU, Process, "process_cpu_time", Rate),
    sum(CpuCores, CPU, Process, "jvm_cpu_time", Rate),
    sum(MemoryBytes, MEMORY, Pod, WORKING_SET, Gauge),
    sum(MemoryBytes, MEMORY, Pod, "k8s_pod_memory_working_set", Gauge),
    sum(MemoryBytes, MEMORY, Process, "process_resident_memory", Gauge),
    sum(MemoryBytes, MEMORY, Process, "process_memory_usage", Gauge),
    sum(MemoryBytes, MEMORY, Process, "jvm_memory_used", Gauge),
    sum(MemoryBytes, MEMORY, Process, "go_memory_used", Gauge),
    sum(Saturation, "CPU throttling", Container, "container_cpu_cfs_throttled_periods", Rate)
        .by(Formula::Share("container_cpu_cfs_periods", &[])),
    sum(Saturation, "usage of the CPU limit", Pod, "k8s_pod_cpu_limit_utilization", Gauge),
    sum(Saturation, MEMORY_LIMIT, Container, WORKING_SET, Gauge)
        .by(Formula::Share("kube_pod_container_resource_limits", &[("resource", Equal, "memory")])),
    share(MEMORY_LIMIT, Container, WORKING_SET, "container_spec_memory_limit"),
    sum(Saturation, MEMORY_LIMIT, Container, "k8s_container_memory_limit_utilization", Gauge),
    sum(Saturation, MEMORY_LIMIT, Pod, "k8s_pod_memory_limit_utilization", Gauge),
    sum(Restarts, RESTARTS, Pod, POD_RESTARTS, Events),
    sum(Restarts, RESTARTS, Pod, "k8s_container_restarts", Events),
    sum(Restarts, RESTARTS, Process, "process_start_time", Starts),
    sum(OomKills, OOM_KILLS, Container, POD_RESTARTS, Events).by(Formula::While(
        "kube_pod_container_status_last_terminated_reason",
        &[("reason", Equal, "OOMKilled")],
    )),
    sum(OomKills, OOM_KILLS, Container, "container_oom_events", Events),
    share(POOL, Process, "db_client_connection_count", "db_client_connection_max")
        .only(&[("db_client_connection_state", Equal, "used")])
        .each(POOL_NAMES),
    share(POOL, Process, "db_client_connections_usage", "db_client_connections_max")
        .only(USED)
        .each(POOL_NAMES),
    share(POOL, Process, "hikaricp_connections_active", "hikaricp_connections_max").each(POOL_NAMES),
    share(POOL, Process, "go_sql_in_use_connections", "go_sql_max_open_connections").each(POOL_NAMES),
    share("connections", Process, "pg_stat_activity_count", "pg_settings_max_connections"),
    share(
        "connections",
        Process,
        "mysql_global_status_threads_connected",
        "mysql_global_variables_max_connections",
    ),
    share("file descriptors", Process, "process_open_fds", "process_max_fds"),
    sum(QueueLag, "consumer lag", Consumer, "kafka_consumergroup_lag", Gauge),
    sum(QueueLag, "consumer lag", Consumer, "kafka_consumer_group_lag", Gauge),
    sum(Up, "up", Process, "up", Gauge),
];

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
/// Families of which [`RECIPES`] has all that tells, and those about monitoring itself.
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

/// Whether a metric that no recipe has is worth reading, by its name.
pub fn is_telling(name: &str) -> bool {
    let name = name.to_ascii_lowercase().replace('.', "_");
    (TELLING_PARTS.iter().any(|part| name.contains(part)) || name.contains("temperature"))
        && !UNTELLING_ENDS.iter().any(|end| name.ends_with(end))
        && !UNTELLING_STARTS.iter().any(|start| name.starts_with(start))
}
