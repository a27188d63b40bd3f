//! The memory of the host, and the limits of control groups.

use std::fs;
use std::path::Path;

/// Bytes of memory of the container of this process, or of the host.
pub fn memory_limit_bytes() -> Option<u64> {
    limit_below(Path::new("/"))
}

/// Reads the limits from `proc` and `sys` below `root`.
fn limit_below(root: &Path) -> Option<u64> {
    let read = |path: &str| fs::read_to_string(root.join(path)).unwrap_or_default();
    let machine = read("proc/meminfo").lines().find_map(|line| {
        let kib: u64 = line.strip_prefix("MemTotal:")?.trim().strip_suffix("kB")?.trim().parse().ok()?;
        Some(kib << 10)
    });
    let groups = read("proc/self/cgroup");
    let limits = groups.lines().filter_map(|line| {
        // `0::/path` is a group of version 2, `4:memory:/path` one of version 1.
        let (_, group) = line.split_once(':')?;
        match group.split_once(':')? {
            ("", path) => smallest_limit(root, "sys/fs/cgroup", path, "memory.max"),
            ("memory", path) => smallest_limit(root, "sys/fs/cgroup/memory", path, "memory.limit_in_bytes"),
            _ => None,
        }
    });
    limits.chain(machine).min()
}

/// The smallest limit of the control group `path` and the groups around it. A container may see its own group as the
/// outermost one, although `path` names it as the host does.
fn smallest_limit(root: &Path, mount: &str, path: &str, file: &str) -> Option<u64> {
    let mount = root.join(mount);
    let group = mount.join(path.trim_start_matches('/'));
    let groups = group.ancestors().take_while(|group| group.starts_with(&mount));
    let limit = |group: &Path| fs::read_to_string(group.join(file)).ok()?.trim().parse().ok();
    groups.filter_map(limit).min()
}

#[cfg(test)]
mod tests;
