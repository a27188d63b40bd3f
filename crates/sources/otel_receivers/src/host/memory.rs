//! The scrapers `memory` and `paging`.

use super::Scrape;
use super::files::{Host, field, numbers, ratio};
use crate::metrics::{Table, counter, gauge, sum};
use base::Result;

const HUGE_PAGE_STATE: &[&str] = &["system.memory.linux.hugepages.state"];
pub const MEMORY: Table = &[
    ("system.memory.usage", sum("By").by(&["state"])),
    ("system.memory.utilization", gauge("1").by(&["state"]).off()),
    ("system.memory.limit", sum("By").off()),
    ("system.memory.page_size", gauge("By").off()),
    ("system.linux.memory.available", sum("By").off()),
    ("system.linux.memory.dirty", sum("By").off()),
    ("system.memory.linux.shared", sum("By").off()),
    ("system.memory.linux.hugepages.limit", sum("{page}").off()),
    ("system.memory.linux.hugepages.page_size", sum("By").off()),
    ("system.memory.linux.hugepages.reserved", sum("{page}").off()),
    ("system.memory.linux.hugepages.surplus", sum("{page}").off()),
    ("system.memory.linux.hugepages.usage", sum("{page}").by(HUGE_PAGE_STATE).off()),
    ("system.memory.linux.hugepages.utilization", gauge("1").by(HUGE_PAGE_STATE).off()),
];
pub const PAGING: Table = &[
    ("system.paging.faults", counter("{faults}").by(&["type"])),
    ("system.paging.operations", counter("{operations}").by(&["direction", "type"])),
    ("system.paging.usage", sum("By").by(&["device", "state"])),
    ("system.paging.utilization", gauge("1").by(&["device", "state"]).off()),
];

pub fn memory(host: &Host, Scrape { system, .. }: &mut Scrape) -> Result<()> {
    let text = host.read("meminfo")?;
    let get = |name: &str| field(&text, name);
    for (state, bytes) in [
        ("used", get("MemTotal") - get("MemAvailable")),
        ("free", get("MemFree")),
        ("buffered", get("Buffers")),
        ("cached", get("Cached").saturating_add(get("SReclaimable"))),
        ("slab_reclaimable", get("SReclaimable")),
        ("slab_unreclaimable", get("SUnreclaim")),
    ] {
        system.int("system.memory.usage", &[state], bytes);
        system.double("system.memory.utilization", &[state], ratio(bytes, get("MemTotal")));
    }
    for (metric, name) in [
        ("system.memory.limit", "MemTotal"),
        ("system.linux.memory.available", "MemAvailable"),
        ("system.linux.memory.dirty", "Dirty"),
        ("system.memory.linux.shared", "Shmem"),
        ("system.memory.linux.hugepages.limit", "HugePages_Total"),
        ("system.memory.linux.hugepages.page_size", "Hugepagesize"),
        ("system.memory.linux.hugepages.reserved", "HugePages_Rsvd"),
        ("system.memory.linux.hugepages.surplus", "HugePages_Surp"),
    ] {
        system.int(metric, &[], get(name));
    }
    let total = get("HugePages_Total");
    let free = get("HugePages_Free");
    for (state, pages) in [("free", free), ("used", total - free)] {
        system.int("system.memory.linux.hugepages.usage", &[state], pages);
        system.double("system.memory.linux.hugepages.utilization", &[state], ratio(pages, total));
    }
    system.int("system.memory.page_size", &[], rustix::param::page_size() as i64);
    Ok(())
}

pub fn paging(host: &Host, Scrape { system, .. }: &mut Scrape) -> Result<()> {
    let text = host.read("vmstat")?;
    // The Collector multiplies these counts by 4096, and existing alerts have thresholds on that scale.
    let get = |name: &str| field(&text, name).saturating_mul(4096);
    system.int("system.paging.faults", &["major"], get("pgmajfault"));
    system.int("system.paging.faults", &["minor"], get("pgfault") - get("pgmajfault"));
    for (direction, major, minor) in [("page_in", "pswpin", "pgpgin"), ("page_out", "pswpout", "pgpgout")] {
        system.int("system.paging.operations", &[direction, "major"], get(major));
        system.int("system.paging.operations", &[direction, "minor"], get(minor));
    }
    for (device, rest) in host.read("swaps")?.lines().skip(1).filter_map(|line| line.split_once([' ', '\t']))
    {
        let [_, total, used] = numbers(rest).map(|size| size.saturating_mul(1024));
        for (state, bytes) in [("used", used), ("free", total - used)] {
            system.int("system.paging.usage", &[device, state], bytes);
            system.double("system.paging.utilization", &[device, state], bytes as f64 / total as f64);
        }
    }
    Ok(())
}
