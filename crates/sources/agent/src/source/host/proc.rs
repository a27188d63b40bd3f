//! Metrics about processors, memory and tasks from the files in `/proc`.

use super::{Host, Samples};
use crate::source::kernel::{TICKS_PER_SECOND, field, number, numbered, numbers, pressure_seconds, text};
use std::collections::BTreeMap;

/// Columns of a CPU in `/proc/stat`. Two columns of guest time follow, which `user` and `nice` already
/// include.
const CPU_MODES: [&str; 8] = ["user", "nice", "system", "idle", "iowait", "irq", "softirq", "steal"];
/// Numbers in `/proc/vmstat` that node exporter has.
const VMSTAT: [&str; 7] = ["oom_kill", "pgpgin", "pgpgout", "pswpin", "pswpout", "pgfault", "pgmajfault"];

/// The lines `cpuN …` of a file: the number of the processor, and the numbers after it.
fn processor_lines(text: &str) -> impl Iterator<Item = (&str, Vec<f64>)> {
    let lines = text.lines().filter_map(|line| line.strip_prefix("cpu")?.split_once(' '));
    lines.filter(|(cpu, _)| !cpu.is_empty()).map(|(cpu, rest)| (cpu, numbers(rest).collect()))
}

pub fn processors(samples: &mut Samples, host: &Host) {
    for (cpu, ticks) in processor_lines(&host.paths.proc_text("stat")) {
        let own = CPU_MODES.iter().map(|mode| ("node_cpu_seconds_total", mode));
        let of_guests = CPU_MODES[..2].iter().map(|mode| ("node_cpu_guest_seconds_total", mode));
        for ((name, mode), ticks) in own.chain(of_guests).zip(ticks) {
            samples.add(name, &[("cpu", cpu), ("mode", mode)], ticks / TICKS_PER_SECOND);
        }
    }
}

pub fn activity(samples: &mut Samples, host: &Host) {
    let text = host.paths.proc_text("stat");
    for (key, name) in [
        ("btime", "node_boot_time_seconds"),
        ("ctxt", "node_context_switches_total"),
        ("processes", "node_forks_total"),
        // The first number is the sum of the others.
        ("intr", "node_intr_total"),
        ("procs_running", "node_procs_running"),
        ("procs_blocked", "node_procs_blocked"),
    ] {
        samples.add_some(name, &[], field(&text, key));
    }
}

pub fn scheduler(samples: &mut Samples, host: &Host) {
    for (cpu, values) in processor_lines(&host.paths.proc_text("schedstat")) {
        let Some([running_ns, waiting_ns, slices]) = values.get(6..9) else { continue };
        samples.add("node_schedstat_running_seconds_total", &[("cpu", cpu)], running_ns / 1e9);
        samples.add("node_schedstat_waiting_seconds_total", &[("cpu", cpu)], waiting_ns / 1e9);
        samples.add("node_schedstat_timeslices_total", &[("cpu", cpu)], *slices);
    }
}

pub fn load(samples: &mut Samples, host: &Host) {
    let text = host.paths.proc_text("loadavg");
    for (name, value) in ["node_load1", "node_load5", "node_load15"].iter().zip(numbers(&text)) {
        samples.add(name, &[], value);
    }
}

pub fn memory(samples: &mut Samples, host: &Host) {
    for line in host.paths.proc_text("meminfo").lines() {
        let Some((name, rest)) = line.split_once(':') else { continue };
        let Some(value) = numbers(rest).next() else { continue };
        let name = name.replace('(', "_").replace(')', "");
        if rest.ends_with("kB") {
            samples.add(&format!("node_memory_{name}_bytes"), &[], value * 1024.0);
        } else {
            samples.add(&format!("node_memory_{name}"), &[], value);
        }
    }
}

pub fn paging(samples: &mut Samples, host: &Host) {
    let text = host.paths.proc_text("vmstat");
    for name in VMSTAT {
        samples.add_some(&format!("node_vmstat_{name}"), &[], field(&text, name));
    }
}

/// Time for which tasks have waited for a resource.
pub fn pressure(samples: &mut Samples, host: &Host) {
    for resource in ["cpu", "io", "memory", "irq"] {
        for (kind, seconds) in pressure_seconds(&host.paths.proc_text(&format!("pressure/{resource}"))) {
            // CPU is never fully stalled on a whole host, because some task is always running.
            if (resource, kind) != ("cpu", "stalled") {
                samples.add(&format!("node_pressure_{resource}_{kind}_seconds_total"), &[], seconds);
            }
        }
    }
}

pub fn open_files(samples: &mut Samples, host: &Host) {
    let text = host.paths.proc_text("sys/fs/file-nr");
    samples.add_some("node_filefd_allocated", &[], numbers(&text).next());
    samples.add_some("node_filefd_maximum", &[], numbers(&text).nth(2));
}

fn add_setting(samples: &mut Samples, host: &Host, name: &str, file: &str) {
    samples.add_some(name, &[], number(host.paths.proc.join("sys/kernel").join(file)));
}

pub fn entropy(samples: &mut Samples, host: &Host) {
    add_setting(samples, host, "node_entropy_available_bits", "random/entropy_avail");
    add_setting(samples, host, "node_entropy_pool_size_bits", "random/poolsize");
}

pub fn hung_tasks(samples: &mut Samples, host: &Host) {
    // The first name is node exporter's; existing rules may use the second.
    for name in ["node_kernel_hung_tasks_total", "node_kernel_hung_tasks"] {
        add_setting(samples, host, name, "hung_task_detect_count");
    }
}

pub fn processes(samples: &mut Samples, host: &Host) {
    let mut states = BTreeMap::<String, f64>::new();
    let mut threads = 0.0;
    for (_, folder) in numbered(&host.paths.proc, "") {
        let stat = text(folder.join("stat"));
        // The split is at the last `) `, because the program name before it may contain any character.
        let Some((_, rest)) = stat.rsplit_once(") ") else { continue };
        let mut words = rest.split(' ');
        *states.entry(words.next().unwrap_or_default().to_owned()).or_default() += 1.0;
        // The number of threads is field 20 of the file. The state, which was just consumed, is field 3.
        threads += words.nth(16).and_then(|word| word.parse().ok()).unwrap_or(0.0);
    }
    for (state, count) in &states {
        samples.add("node_processes_state", &[("state", state)], *count);
    }
    samples.add("node_processes_pids", &[], states.values().sum());
    samples.add("node_processes_threads", &[], threads);
    add_setting(samples, host, "node_processes_max_processes", "pid_max");
    add_setting(samples, host, "node_processes_max_threads", "threads-max");
}

pub fn interrupts(samples: &mut Samples, host: &Host) {
    let text = host.paths.proc_text("interrupts");
    let mut lines = text.lines();
    let heading = lines.next().unwrap_or_default();
    let cpus: Vec<&str> = heading.split_whitespace().map(|cpu| cpu.trim_start_matches("CPU")).collect();
    for (kind, rest) in lines.filter_map(|line| line.trim_start().split_once(':')) {
        let words: Vec<&str> = rest.split_whitespace().collect();
        let Some(description) = words.get(cpus.len()..).filter(|words| !words.is_empty()) else { continue };
        // A numbered interrupt has one word for its controller, followed by its devices. A named one, such as
        // `NMI`, has only a description.
        let info_words = if kind.parse::<u32>().is_ok() { 1 } else { description.len() };
        let info = description[..info_words].join(" ");
        let devices = description[info_words..].join(" ");
        for (cpu, count) in cpus.iter().zip(numbers(rest)) {
            let labels = [("cpu", *cpu), ("type", kind), ("info", &info), ("devices", &devices)];
            samples.add("node_interrupts_total", &labels, count);
        }
    }
}
