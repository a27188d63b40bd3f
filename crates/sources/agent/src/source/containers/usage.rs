//! Converts the files of a cgroup (v1 or v2) to metrics with cAdvisor's names.

use super::hierarchy::Hierarchy;
use crate::source::kernel::{KernelPaths, TICKS_PER_SECOND, field, number, numbers, pressure_seconds, text};
use crate::source::series_writer::Samples;
use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::time::UNIX_EPOCH;

/// Cgroup v1 reports a number above this for memory without a limit.
const UNLIMITED_BYTES: f64 = (1u64 << 62) as f64;

/// Metrics from `memory.stat`, with their keys in version 1 and in version 2.
const MEMORY_STATISTICS: [(&str, &str, &str); 5] = [
    ("container_memory_rss", "total_rss", "anon"),
    ("container_memory_cache", "total_cache", "file"),
    ("container_memory_mapped_file", "total_mapped_file", "file_mapped"),
    ("container_memory_total_active_file_bytes", "total_active_file", "active_file"),
    ("container_memory_total_inactive_file_bytes", "total_inactive_file", "inactive_file"),
];

/// Metrics about disks: their key in `io.stat` of version 2, and their file and operation in version 1.
const DISK_STATISTICS: [(&str, &str, &str, &str); 4] = [
    ("container_fs_reads_bytes_total", "rbytes", "io_service_bytes", "Read"),
    ("container_fs_writes_bytes_total", "wbytes", "io_service_bytes", "Write"),
    ("container_fs_reads_total", "rios", "io_serviced", "Read"),
    ("container_fs_writes_total", "wios", "io_serviced", "Write"),
];

/// Paths of disks by `MAJOR:MINOR`.
pub type DiskNames = HashMap<String, String>;

/// The disks of the host.
pub fn disk_names(paths: &KernelPaths) -> DiskNames {
    let entry = |line: &str| {
        let mut words = line.split_whitespace();
        Some((format!("{}:{}", words.next()?, words.next()?), format!("/dev/{}", words.next()?)))
    };
    paths.proc_text("diskstats").lines().filter_map(entry).collect()
}

/// The metrics of the cgroup at `path`; `None` if it is gone.
pub fn sample(hierarchy: &Hierarchy, path: &str, paths: &KernelPaths, disks: &DiskNames) -> Option<Samples> {
    let mut samples = Samples::default();
    let folder = |controller| hierarchy.folder(controller, path);
    let own = folder("cpuacct");
    if hierarchy.is_unified {
        cpu_v2(&mut samples, &own)?;
        memory_v2(&mut samples, &own, (path == "/").then_some(paths));
        disks_v2(&mut samples, &own, disks);
        pressure(&mut samples, &own);
    } else {
        cpu_v1(&mut samples, &own, &folder("cpu"))?;
        memory_v1(&mut samples, &folder("memory"));
        disks_v1(&mut samples, &folder("blkio"), disks);
    }
    let tasks = folder("pids");
    if let Some(threads) = number(tasks.join("pids.current")) {
        samples.add("container_threads", &[], threads);
        samples.add("container_threads_max", &[], limit(&tasks.join("pids.max")));
    }
    // The start time comes from a file, because the folder's time changes with each new child cgroup.
    let made = std::fs::metadata(own.join("cgroup.procs")).and_then(|metadata| metadata.modified()).ok();
    let made = made.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    samples.add_some("container_start_time_seconds", &[], made.map(|time| time.as_secs() as f64));
    Some(samples)
}

/// The limit in a file; 0 if there is none.
fn limit(file: &Path) -> f64 {
    number(file).filter(|limit| *limit < UNLIMITED_BYTES).unwrap_or(0.0)
}

/// The share of the processors that a cgroup may use. Times are microseconds.
struct CpuLimits {
    quota: Option<f64>,
    period: Option<f64>,
    shares: Option<f64>,
}

fn add_cpu_limits(samples: &mut Samples, limits: &CpuLimits, stat: &str, throttled_seconds: Option<f64>) {
    samples.add_some("container_spec_cpu_period", &[], limits.period);
    samples.add_some("container_spec_cpu_shares", &[], limits.shares);
    // Without a quota nothing is throttled, and a share of throttled periods would be 0 of 0.
    let Some(quota) = limits.quota.filter(|quota| *quota > 0.0) else { return };
    samples.add("container_spec_cpu_quota", &[], quota);
    samples.add_some("container_cpu_cfs_periods_total", &[], field(stat, "nr_periods"));
    samples.add_some("container_cpu_cfs_throttled_periods_total", &[], field(stat, "nr_throttled"));
    samples.add_some("container_cpu_cfs_throttled_seconds_total", &[], throttled_seconds);
}

fn cpu_v1(samples: &mut Samples, accounting: &Path, scheduling: &Path) -> Option<()> {
    let used_ns = number(accounting.join("cpuacct.usage"))?;
    samples.add("container_cpu_usage_seconds_total", &[("cpu", "total")], used_ns / 1e9);
    let ticks = text(accounting.join("cpuacct.stat"));
    for mode in ["user", "system"] {
        let seconds = field(&ticks, mode).map(|ticks| ticks / TICKS_PER_SECOND);
        samples.add_some(&format!("container_cpu_{mode}_seconds_total"), &[], seconds);
    }
    let [quota, period, shares] =
        ["cpu.cfs_quota_us", "cpu.cfs_period_us", "cpu.shares"].map(|file| number(scheduling.join(file)));
    let stat = text(scheduling.join("cpu.stat"));
    let throttled = field(&stat, "throttled_time").map(|ns| ns / 1e9);
    add_cpu_limits(samples, &CpuLimits { quota, period, shares }, &stat, throttled);
    Some(())
}

fn cpu_v2(samples: &mut Samples, folder: &Path) -> Option<()> {
    let stat = text(folder.join("cpu.stat"));
    let seconds = |key: &str| field(&stat, key).map(|microseconds| microseconds / 1e6);
    samples.add("container_cpu_usage_seconds_total", &[("cpu", "total")], seconds("usage_usec")?);
    samples.add_some("container_cpu_user_seconds_total", &[], seconds("user_usec"));
    samples.add_some("container_cpu_system_seconds_total", &[], seconds("system_usec"));
    let max = text(folder.join("cpu.max"));
    let mut max = max.split_whitespace().map(|word| word.parse().ok());
    // Kubernetes maps the shares from 2 to 262,144 onto the weights from 1 to 10,000.
    let shares =
        number(folder.join("cpu.weight")).map(|weight| (2.0 + (weight - 1.0) * 262_142.0 / 9999.0).floor());
    let limits = CpuLimits { quota: max.next().flatten(), period: max.next().flatten(), shares };
    add_cpu_limits(samples, &limits, &stat, seconds("throttled_usec"));
    Some(())
}

/// Adds the memory metrics that cgroup v1 and v2 share. `prefix` is `total_` for the keys of v1 in `stat`,
/// and empty for v2.
fn add_memory_use(samples: &mut Samples, used_bytes: f64, stat: &str, prefix: &str) {
    samples.add("container_memory_usage_bytes", &[], used_bytes);
    // The kubelet evicts by the working set: the usage minus the inactive page cache, which the kernel
    // reclaims first.
    let inactive = field(stat, &format!("{prefix}inactive_file")).unwrap_or(0.0);
    samples.add("container_memory_working_set_bytes", &[], (used_bytes - inactive).max(0.0));
    for (name, in_v1, in_v2) in MEMORY_STATISTICS {
        samples.add_some(name, &[], field(stat, if prefix.is_empty() { in_v2 } else { in_v1 }));
    }
    for kind in ["pgfault", "pgmajfault"] {
        let labels = [("failure_type", kind), ("scope", "container")];
        samples.add_some("container_memory_failures_total", &labels, field(stat, &format!("{prefix}{kind}")));
    }
}

fn memory_v1(samples: &mut Samples, folder: &Path) {
    let Some(used_bytes) = number(folder.join("memory.usage_in_bytes")) else { return };
    let stat = text(folder.join("memory.stat"));
    add_memory_use(samples, used_bytes, &stat, "total_");
    samples.add("container_memory_swap", &[], field(&stat, "total_swap").unwrap_or(0.0));
    samples.add_some(
        "container_memory_max_usage_bytes",
        &[],
        number(folder.join("memory.max_usage_in_bytes")),
    );
    samples.add_some("container_memory_failcnt", &[], number(folder.join("memory.failcnt")));
    samples.add_some(
        "container_oom_events_total",
        &[],
        field(&text(folder.join("memory.oom_control")), "oom_kill"),
    );
    samples.add("container_spec_memory_limit_bytes", &[], limit(&folder.join("memory.limit_in_bytes")));
    samples.add(
        "container_spec_memory_swap_limit_bytes",
        &[],
        limit(&folder.join("memory.memsw.limit_in_bytes")),
    );
    let reserved = limit(&folder.join("memory.soft_limit_in_bytes"));
    samples.add("container_spec_memory_reservation_limit_bytes", &[], reserved);
}

/// Adds the memory metrics of a version 2 cgroup. `machine` is set for the root cgroup, which has no `memory.current`.
fn memory_v2(samples: &mut Samples, folder: &Path, machine: Option<&KernelPaths>) {
    let stat = text(folder.join("memory.stat"));
    let of_machine = || {
        let memory = machine?.proc_text("meminfo");
        let of_cgroups = field(&stat, "anon").zip(field(&stat, "file")).map(|(anon, file)| anon + file);
        of_cgroups.or_else(|| Some((field(&memory, "MemTotal:")? - field(&memory, "MemFree:")?) * 1024.0))
    };
    let Some(used_bytes) = number(folder.join("memory.current")).or_else(of_machine) else { return };
    add_memory_use(samples, used_bytes, &stat, "");
    samples.add("container_memory_swap", &[], number(folder.join("memory.swap.current")).unwrap_or(0.0));
    samples.add_some("container_memory_max_usage_bytes", &[], number(folder.join("memory.peak")));
    let events = text(folder.join("memory.events"));
    samples.add_some("container_memory_failcnt", &[], field(&events, "max"));
    samples.add_some("container_oom_events_total", &[], field(&events, "oom_kill"));
    samples.add("container_spec_memory_limit_bytes", &[], limit(&folder.join("memory.max")));
    samples.add("container_spec_memory_swap_limit_bytes", &[], limit(&folder.join("memory.swap.max")));
    samples.add("container_spec_memory_reservation_limit_bytes", &[], limit(&folder.join("memory.min")));
}

/// Adds the disk metrics of cgroup v1, from lines such as `8:0 Read 4096`.
fn disks_v1(samples: &mut Samples, folder: &Path, disks: &DiskNames) {
    let mut tables = BTreeMap::new();
    for (name, _, file, operation) in DISK_STATISTICS {
        let table = tables.entry(file).or_insert_with(|| {
            // Only the `_recursive` file includes child cgroups, but old kernels do not have it.
            let sums = text(folder.join(format!("blkio.throttle.{file}_recursive")));
            if sums.is_empty() { text(folder.join(format!("blkio.throttle.{file}"))) } else { sums }
        });
        for (disk, rest) in table.lines().filter_map(|line| line.split_once(' ')) {
            if let (Some(device), Some(rest)) = (disks.get(disk), rest.strip_prefix(operation)) {
                samples.add_some(name, &[("device", device)], numbers(rest).next());
            }
        }
    }
}

/// Adds the disk metrics of cgroup v2, from lines such as `8:0 rbytes=4096 wbytes=0 rios=1 wios=0`.
fn disks_v2(samples: &mut Samples, folder: &Path, disks: &DiskNames) {
    for (disk, rest) in text(folder.join("io.stat")).lines().filter_map(|line| line.split_once(' ')) {
        let Some(device) = disks.get(disk) else { continue };
        for (key, value) in rest.split(' ').filter_map(|pair| pair.split_once('=')) {
            if let Some((name, ..)) = DISK_STATISTICS.iter().find(|(_, known, ..)| *known == key) {
                samples.add_some(name, &[("device", device)], value.parse().ok());
            }
        }
    }
}

fn pressure(samples: &mut Samples, folder: &Path) {
    for resource in ["cpu", "memory", "io"] {
        for (kind, seconds) in pressure_seconds(&text(folder.join(format!("{resource}.pressure")))) {
            samples.add(&format!("container_pressure_{resource}_{kind}_seconds_total"), &[], seconds);
        }
    }
}
