//! Metrics about disks and software RAID arrays.

use super::{Host, Samples};
use crate::source::kernel::{entries, number, word};

/// Sectors in `/proc/diskstats` have this size, whatever that of the device is.
const SECTOR_BYTES: f64 = 512.0;
const MILLISECONDS: f64 = 0.001;
/// Columns of `/proc/diskstats` with their units. Older kernels lack the last ones.
const COLUMNS: [(&str, f64); 17] = [
    ("reads_completed_total", 1.0),
    ("reads_merged_total", 1.0),
    ("read_bytes_total", SECTOR_BYTES),
    ("read_time_seconds_total", MILLISECONDS),
    ("writes_completed_total", 1.0),
    ("writes_merged_total", 1.0),
    ("written_bytes_total", SECTOR_BYTES),
    ("write_time_seconds_total", MILLISECONDS),
    ("io_now", 1.0),
    ("io_time_seconds_total", MILLISECONDS),
    ("io_time_weighted_seconds_total", MILLISECONDS),
    ("discards_completed_total", 1.0),
    ("discards_merged_total", 1.0),
    ("discarded_sectors_total", 1.0),
    ("discard_time_seconds_total", MILLISECONDS),
    ("flush_requests_total", 1.0),
    ("flush_requests_time_seconds_total", MILLISECONDS),
];

pub fn statistics(samples: &mut Samples, host: &Host) {
    for line in host.paths.proc_text("diskstats").lines() {
        let mut words = line.split_whitespace();
        let (Some(major), Some(minor), Some(device)) = (words.next(), words.next(), words.next()) else {
            continue;
        };
        if host.excluded_disks.matches(device) {
            continue;
        }
        samples.add("node_disk_info", &[("device", device), ("major", major), ("minor", minor)], 1.0);
        for ((name, unit), value) in COLUMNS.iter().zip(words) {
            let value = value.parse::<f64>().ok().map(|value| value * unit);
            samples.add_some(&format!("node_disk_{name}"), &[("device", device)], value);
        }
    }
}

/// Adds the metrics of Linux software RAID (md) arrays.
pub fn arrays(samples: &mut Samples, host: &Host) {
    for (device, block) in entries(host.paths.sys.join("block")) {
        let folder = block.join("md");
        let Some(required) = word(folder.join("raid_disks")).split(' ').next().and_then(|n| n.parse().ok())
        else {
            continue;
        };
        let members = entries(&folder).into_iter().filter(|(name, _)| name.starts_with("dev-"));
        let states: Vec<&str> =
            members.map(|(_, member)| member_state(&word(member.join("state")))).collect();
        for state in ["active", "failed", "spare"] {
            let count = states.iter().filter(|other| **other == state).count() as f64;
            samples.add("node_md_disks", &[("device", &device), ("state", state)], count);
        }
        samples.add("node_md_disks_required", &[("device", &device)], required);
        samples.add_some("node_md_degraded", &[("device", &device)], number(folder.join("degraded")));
        let current = match word(folder.join("sync_action")).as_str() {
            _ if word(folder.join("array_state")) == "inactive" => "inactive",
            "recover" => "recovering",
            "resync" => "resync",
            "check" | "repair" => "check",
            _ => "active",
        };
        for state in ["active", "inactive", "recovering", "resync", "check"] {
            samples.add(
                "node_md_state",
                &[("device", &device), ("state", state)],
                f64::from(state == current),
            );
        }
    }
}

/// The state of a disk in an array, from its flags.
fn member_state(flags: &str) -> &'static str {
    let has = |flag: &str| flags.split(',').any(|other| other == flag);
    match (has("faulty"), has("in_sync")) {
        (true, _) => "failed",
        (false, true) => "active",
        (false, false) => "spare",
    }
}
