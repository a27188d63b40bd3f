//! Resources that a measured server uses.

use anyhow::{Context as _, Result};
use std::collections::HashMap;
use std::path::{Path, PathBuf};

/// Unit of CPU times in `/proc`.
const TICKS_PER_SECOND: f64 = 100.0;

/// Resources that a process has used since its start.
pub struct Usage {
    /// CPU time of all threads, in steps of 10 ms.
    pub cpu_seconds: f64,
    /// The same without steps, but only of threads that still run.
    pub thread_seconds: f64,
    /// Bytes that were written to the disk.
    pub disk_bytes: u64,
    pub memory_mb: f64,
    pub peak_memory_mb: f64,
    ns_by_thread: HashMap<PathBuf, u64>,
}

impl Usage {
    /// Resources that the process `id` has used so far.
    pub fn of_process(id: u32) -> Result<Self> {
        let process = format!("/proc/{id}");
        let mut ns_by_thread = HashMap::new();
        for thread in std::fs::read_dir(format!("{process}/task"))? {
            let thread = thread?.path();
            // A thread may end meanwhile.
            let stat = std::fs::read_to_string(thread.join("schedstat")).unwrap_or_default();
            ns_by_thread
                .insert(thread, stat.split(' ').next().and_then(|ns| ns.parse::<u64>().ok()).unwrap_or(0));
        }
        let field = |file: &str, name: &str| -> Result<u64> {
            let text = std::fs::read_to_string(format!("{process}/{file}"))?;
            let line = text.lines().find_map(|line| line.strip_prefix(name));
            let value = line.with_context(|| format!("{file} has no {name}"))?;
            Ok(value.trim().trim_end_matches("kB").trim().parse()?)
        };
        // User and system time are the 12th and 13th field after the name, which stands in parentheses.
        let stat = std::fs::read_to_string(format!("{process}/stat"))?;
        let fields = stat.rsplit_once(") ").map_or("", |(_, fields)| fields).split(' ');
        let ticks: u64 = fields.skip(11).take(2).filter_map(|field| field.parse::<u64>().ok()).sum();
        Ok(Self {
            cpu_seconds: ticks as f64 / TICKS_PER_SECOND,
            thread_seconds: ns_by_thread.values().sum::<u64>() as f64 / 1e9,
            disk_bytes: field("io", "write_bytes:")?,
            memory_mb: field("status", "VmRSS:")? as f64 * 1.024 / 1000.0,
            peak_memory_mb: field("status", "VmHWM:")? as f64 * 1.024 / 1000.0,
            ns_by_thread,
        })
    }

    /// CPU seconds since `before`. Work of threads that have ended meanwhile is only known in coarse steps.
    pub fn cpu_since(&self, before: &Self) -> f64 {
        let earlier_ns = |thread| before.ns_by_thread.get(thread).copied().unwrap_or(0);
        let ns: u64 =
            self.ns_by_thread.iter().map(|(thread, ns)| ns.saturating_sub(earlier_ns(thread))).sum();
        // User and system time are rounded separately.
        (ns as f64 / 1e9).max(self.cpu_seconds - before.cpu_seconds - 2.0 / TICKS_PER_SECOND)
    }
}

/// Bytes of all files below `directory`.
pub fn size_of_directory(directory: &Path) -> std::io::Result<u64> {
    files_below(directory)?.iter().map(|file| Ok(file.metadata()?.len())).sum()
}

/// Paths of all regular files below `directory`, in alphabetical order.
pub fn files_below(directory: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(directory)?.flatten() {
        let kind = entry.file_type()?;
        if kind.is_dir() {
            files.extend(files_below(&entry.path())?);
        } else if kind.is_file() {
            files.push(entry.path());
        }
    }
    files.sort();
    Ok(files)
}
