//! The scrapers `processes`, which counts processes, and `process`, which measures each.

use super::files::{Host, field, field_text, numbers, read, seconds, unreadable};
use super::{Measure, Scrape};
use crate::metrics::{Catalog, Resource, Table, counter, gauge, sum};
use crate::settings::{Filter, duration};
use base::{Error, Result};
use config::keys::Keys;
use std::collections::BTreeMap;
use std::path::Path;

pub const PROCESSES: Table = &[
    ("system.processes.count", sum("{processes}").by(&["status"])),
    ("system.processes.created", counter("{processes}")),
];
pub const PROCESS: Table = &[
    ("process.cpu.time", counter("s").by(&["state"])),
    ("process.disk.io", counter("By").by(&["direction"])),
    ("process.memory.usage", sum("By")),
    ("process.memory.virtual", sum("By")),
    ("process.context_switches", counter("{count}").by(&["type"]).off()),
    ("process.cpu.utilization", gauge("1").by(&["state"]).off()),
    ("process.disk.operations", counter("{operations}").by(&["direction"]).off()),
    ("process.memory.utilization", gauge("1").off()),
    ("process.open_file_descriptors", sum("{count}").off()),
    ("process.paging.faults", counter("{faults}").by(&["type"]).off()),
    ("process.signals_pending", sum("{signals}").off()),
    ("process.threads", sum("{threads}").off()),
    ("process.uptime", gauge("s").off()),
];
const ATTRIBUTES: &[&str] = &[
    "process.pid",
    "process.parent_pid",
    "process.command",
    "process.command_line",
    "process.executable.name",
    "process.executable.path",
    "process.owner",
];
/// The kernel cuts the names of processes to this length.
const NAME_BYTES_MAX: usize = 15;

/// Indexes of the columns of `/proc/PID/stat`, where 0 is the process state that follows the name.
const PARENT: usize = 1;
const MINOR_FAULTS: usize = 7;
const MAJOR_FAULTS: usize = 9;
const THREADS: usize = 17;
const START: usize = 19;
const CPU_TIMES: [(&str, usize); 3] = [("user", 11), ("system", 12), ("wait", 39)];
type Stat = [i64; 40];

pub fn processes(host: &Host, Scrape { system, .. }: &mut Scrape) -> Result<()> {
    let stat = host.read("stat")?;
    let pids = host.numbered("")?;
    let mut counts = BTreeMap::new();
    for text in pids.iter().filter_map(|pid| host.read(&format!("{pid}/stat")).ok()) {
        let status = match text.rsplit_once(") ").and_then(|(_, rest)| rest.chars().next()) {
            // The numbers of running and blocked processes are taken from `/proc/stat` below.
            Some('R' | 'D') => continue,
            Some('S') => "sleeping",
            Some('I') => "idle",
            Some('T' | 't') => "stopped",
            Some('W') => "paging",
            Some('Z') => "zombies",
            _ => "unknown",
        };
        *counts.entry(status).or_insert(0) += 1;
    }
    counts.extend([("running", field(&stat, "procs_running")), ("blocked", field(&stat, "procs_blocked"))]);
    let rest = counts.values().fold(pids.len() as i64, |rest, count| rest.saturating_sub(*count));
    counts.extend((rest > 0).then_some(("unknown", rest)));
    for (status, count) in counts {
        system.int("system.processes.count", &[status], count);
    }
    system.int("system.processes.created", &[], field(&stat, "processes"));
    Ok(())
}

struct ProcessScraper {
    filter: Filter,
    age_min_ns: i64,
    wants_io: bool,
    wants_switches: bool,
    wants_descriptors: bool,
    /// Kinds of errors that are not reported.
    muted: Vec<&'static str>,
    /// The first error of the current scrape.
    error: Option<Error>,
    /// Time and values of the last scrape, by PID and start time.
    previous: BTreeMap<(i64, i64), (i64, Stat)>,
}

pub fn process(keys: &Keys, catalog: &mut Catalog) -> Measure {
    catalog.declare_attributes(keys, ATTRIBUTES, true);
    catalog.declare_attributes(keys, &["process.cgroup"], false);
    keys.section("metrics").section("process.handles").only(
        "enabled",
        &false.into(),
        "only Windows has this metric; remove it",
    );
    let mutes_all = keys.flag("mute_process_all_errors").unwrap_or(false);
    let is_muted =
        |kind: &&str| keys.flag(&format!("mute_process_{kind}_error")).unwrap_or(false) || mutes_all;
    let mut scraper = ProcessScraper {
        filter: Filter::read(keys, "", "names"),
        age_min_ns: duration(keys, "scrape_process_delay").unwrap_or_default().as_nanos() as i64,
        wants_io: catalog.wants("disk"),
        wants_switches: catalog.wants("context_switches"),
        wants_descriptors: catalog.wants("file_descriptors"),
        muted: ["name", "exe", "io", "user", "cgroup"].into_iter().filter(is_muted).collect(),
        error: None,
        previous: BTreeMap::new(),
    };
    Box::new(move |host, scrape| scraper.scrape(host, scrape))
}

impl ProcessScraper {
    fn scrape(&mut self, host: &Host, scrape: &mut Scrape) -> Result<()> {
        let cpus = host.logical_cpus()?;
        let memory_bytes = field(&host.read("meminfo")?, "MemTotal");
        let users = read(Path::new("/etc/passwd")).unwrap_or_default();
        let previous = std::mem::take(&mut self.previous);
        for pid in host.numbered("")? {
            let file = |name: &str| host.read(&format!("{pid}/{name}"));
            // The process may have ended since the directory was listed.
            let (Ok(stat), Ok(status)) = (file("stat"), file("status")) else { continue };
            let stat: Stat = numbers(stat.rsplit(')').next().unwrap_or_default());
            let start_ns = scrape.boot_ns.saturating_add(((seconds(stat[START]) * 1e3).round() * 1e6) as i64);
            let age_ns = scrape.now_ns.saturating_sub(start_ns).max(0);
            let Some(mut process) =
                self.identify(host, pid, &status, &users).filter(|_| age_ns >= self.age_min_ns)
            else {
                continue;
            };
            process.start_ns = Some(start_ns);
            process.set_int("process.parent_pid", stat[PARENT]);
            let before = previous.get(&(pid, start_ns)).filter(|(then_ns, _)| *then_ns < scrape.now_ns);
            for (state, at) in CPU_TIMES {
                let share = before.map(|(then_ns, before)| {
                    seconds(stat[at] - before[at]) * 1e9 / (scrape.now_ns - then_ns) as f64 / cpus as f64
                });
                process.double("process.cpu.time", &[state], seconds(stat[at]));
                process.double("process.cpu.utilization", &[state], share);
            }
            self.previous.insert((pid, start_ns), (scrape.now_ns, stat));
            let resident_bytes = field(&status, "VmRSS");
            process.int("process.memory.usage", &[], resident_bytes);
            process.int("process.memory.virtual", &[], field(&status, "VmSize"));
            // Unlike other utilizations, this one is a percentage in the Collector.
            process.double(
                "process.memory.utilization",
                &[],
                f64::from(100.0 * resident_bytes as f32 / memory_bytes as f32),
            );
            process.int("process.paging.faults", &["major"], stat[MAJOR_FAULTS]);
            process.int("process.paging.faults", &["minor"], stat[MINOR_FAULTS]);
            process.int("process.threads", &[], stat[THREADS]);
            process.int(
                "process.signals_pending",
                &[],
                i64::from_str_radix(field_text(&status, "SigPnd"), 16).ok(),
            );
            process.double("process.uptime", &[], age_ns as f64 / 1e9);
            self.read_further_files(host, pid, &mut process);
            scrape.processes.push(process);
        }
        self.error.take().map_or(Ok(()), Err)
    }

    /// The resource of a process; `None` if the filter excludes it.
    fn identify(&mut self, host: &Host, pid: i64, status: &str, users: &str) -> Option<Resource> {
        let line = self.checked("name", host.read(&format!("{pid}/cmdline")))?;
        let command = line.split('\0').next().unwrap_or_default();
        let short = field_text(status, "Name");
        let long = command.rsplit('/').next().unwrap_or_default();
        // If the kernel may have truncated the name, the command's file name has the full one.
        let name = if short.len() >= NAME_BYTES_MAX && long.starts_with(short) { long } else { short };
        if !self.filter.accepts(name) {
            return None;
        }
        let link = host.proc.join(format!("{pid}/exe"));
        // Kernel threads have neither a command nor an executable.
        let path = if line.is_empty() {
            None
        } else {
            self.checked("exe", link.read_link().map_err(|error| unreadable(&link, &error)))
        };
        let cgroup = self.checked("cgroup", host.read(&format!("{pid}/cgroup")));
        let mut process = Resource::default();
        process.set_int("process.pid", pid);
        process.set("process.executable.name", name);
        process.set("process.executable.path", &path.unwrap_or_default().to_string_lossy());
        process.set("process.cgroup", cgroup.unwrap_or_default().trim_end());
        process.set("process.command", command);
        process.set("process.command_line", &line.trim_end_matches('\0').replace('\0', " "));
        let uid = field(status, "Uid").to_string();
        let user = users
            .lines()
            .find(|line| line.split(':').nth(2) == Some(&uid))
            .and_then(|line| line.split(':').next());
        if let Some(user) =
            self.checked("user", user.ok_or_else(|| Error::invalid(format!("/etc/passwd has no user {uid}"))))
        {
            process.set("process.owner", user);
        }
        Some(process)
    }

    fn read_further_files(&mut self, host: &Host, pid: i64, process: &mut Resource) {
        if self.wants_io
            && let Some(text) = self.checked("io", host.read(&format!("{pid}/io")))
        {
            for (direction, bytes, calls) in [("read", "rchar", "syscr"), ("write", "wchar", "syscw")] {
                process.int("process.disk.io", &[direction], field(&text, bytes));
                process.int("process.disk.operations", &[direction], field(&text, calls));
            }
        }
        if self.wants_descriptors
            && let Some(open) = self.checked("io", host.numbered(&format!("{pid}/fd")))
        {
            process.int("process.open_file_descriptors", &[], open.len() as i64);
        }
        if self.wants_switches
            && let Ok(threads) = host.numbered(&format!("{pid}/task"))
        {
            let mut voluntary = 0_i64;
            let mut involuntary = 0_i64;
            for status in threads.iter().filter_map(|id| host.read(&format!("{pid}/task/{id}/status")).ok()) {
                voluntary = voluntary.saturating_add(field(&status, "voluntary_ctxt_switches"));
                involuntary = involuntary.saturating_add(field(&status, "nonvoluntary_ctxt_switches"));
            }
            process.int("process.context_switches", &["voluntary"], voluntary);
            process.int("process.context_switches", &["involuntary"], involuntary);
        }
    }

    /// Converts `result` to an option, and keeps its error if it is the first of the scrape and `kind` is not
    /// muted.
    fn checked<T>(&mut self, kind: &str, result: Result<T>) -> Option<T> {
        if let Err(error) = &result
            && self.error.is_none()
            && !self.muted.contains(&kind)
        {
            self.error =
                Some(Error::unavailable(format!("{error}; mute_process_{kind}_error hides this error")));
        }
        result.ok()
    }
}
