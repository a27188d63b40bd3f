//! Processor time, memory and open files of this process, under the names that programs with a Prometheus client have.

use base::metrics::{Metric, Registry};

static CPU: Metric =
    Metric::counter("process_cpu_seconds_total", "Processor time that the process has used.", &[]);
static MEMORY: Metric = Metric::gauge("process_resident_memory_bytes", "Memory that the process holds.", &[]);
static START: Metric =
    Metric::gauge("process_start_time_seconds", "Start of the process, as a Unix time.", &[]);
static FILES: Metric = Metric::gauge("process_open_fds", "Open files and connections.", &[]);

/// Unit of processor times in `/proc`, the same on every Linux.
const TICKS_PER_SECOND: f64 = 100.0;

/// Updates the metrics from `/proc`. On systems other than Linux they are not set.
pub fn update(registry: &Registry) {
    let read = |file: &str| std::fs::read_to_string(format!("/proc/{file}")).unwrap_or_default();
    if let Some((cpu_ticks, start_ticks)) = times(&read("self/stat")) {
        // The registry adds to counters, and this number is a total.
        let cpu = registry.counter(&CPU, &[]);
        cpu.add((cpu_ticks / TICKS_PER_SECOND - cpu.get()).max(0.0));
        if let Some(boot) = field(&read("stat"), "btime") {
            registry.gauge(&START, &[]).set(boot + start_ticks / TICKS_PER_SECOND);
        }
    }
    if let Some(kib) = field(&read("self/status"), "VmRSS:") {
        registry.gauge(&MEMORY, &[]).set(kib * 1024.0);
    }
    if let Ok(files) = std::fs::read_dir("/proc/self/fd") {
        registry.gauge(&FILES, &[]).set(files.count() as f64);
    }
}

/// Processor time, and start after that of the host, in ticks. The name before them may contain spaces.
fn times(stat: &str) -> Option<(f64, f64)> {
    let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
    let number = |at: usize| fields.get(at)?.parse::<f64>().ok();
    Some((number(11)? + number(12)?, number(19)?))
}

/// First number after `name` at the start of a line.
fn field(text: &str, name: &str) -> Option<f64> {
    text.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_stand_after_the_name() {
        let stat = "7 (a ) b) S 1 7 7 0 -1 4194560 100 0 0 0 250 50 0 0 20 0 9 0 12345 1000 200";
        assert_eq!(times(stat), Some((300.0, 12345.0)));
        assert_eq!(times("7 (a"), None);
        assert_eq!(field("cpu 1\nbtime 1700\n", "btime"), Some(1700.0));
    }
}
