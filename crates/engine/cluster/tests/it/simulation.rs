//! Clusters in simulated time: the code of this crate, over stores that follow the rules of `docs/design/cluster.md` in memory. Nodes
//! are killed, disks lost, cloned and rolled back, messages delayed, rejected and lost, and the bucket fails. Every acknowledged row must
//! be in each later answer that does not warn, and a rule over these answers must send no false message.
//!
//! A seed decides everything, so a failed history can be repeated: `TREFOIL_SIMULATION_FIRST=<seed>`. `cargo x simulate` runs many.

mod changes;
mod disk;
mod disk_faults;
mod gossiping;
mod outage;
mod rule;
mod store;
mod unfit;
mod upgrade;
mod world;

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use world::World;

/// Number of histories without `TREFOIL_SIMULATION_SEEDS`.
const SEEDS: u64 = 16;
/// Histories in which each left-out rule must show.
const SEEDS_BROKEN: u64 = 3000;

/// Rule that a variant leaves out, by its number in the design.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Broken {
    /// No rule.
    Nothing,
    /// 1: rows are acknowledged before other logs have them.
    CopiesAreNotAwaited,
    /// 2: the WAL is truncated before the catalogue has an entry.
    LogIsTruncatedFirst,
    /// 3: a flush covers rows that arrived after it began.
    FlushCoversLaterRows,
    /// 5: positions start again after a restart.
    PositionsAreReused,
    /// 7: a query reads the catalogue before the heads.
    CatalogueIsReadFirst,
    /// 8: a log that was replayed keeps its name.
    LogKeepsName,
    /// 9: nodes leave without writing their rows to blocks.
    LeavesWithoutWriting,
    /// 10: a cluster with rows that only copies have is called healthy.
    CopiesAreNoProblem,
    /// 10: a cluster with rows in too few logs is called healthy.
    FewCopiesAreNoProblem,
    /// 10: a cluster is always called healthy.
    NothingIsAProblem,
    /// 11: a disk is not compared with what it has confirmed.
    DisksAreKnownByTheirIds,
    /// Rules act on answers that may lack rows.
    RulesIgnoreWarnings,
}

/// Kind of the faults of a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum History {
    /// Nodes and connections fail for a while.
    ShortFaults,
    /// Nodes and disks are removed permanently.
    Changes,
    /// Disks keep their id but not their content.
    DiskFaults,
    /// The bucket fails, or loses objects.
    Outages,
    /// Clocks step, one node or all lose the bucket, and roles stop.
    UnfitNodes,
    /// Nodes are upgraded and rolled back.
    Upgrades,
}

impl History {
    /// Kinds in which clients push rows.
    const WITH_ROWS: &[Self] = &[Self::ShortFaults, Self::DiskFaults, Self::Outages, Self::Changes];
    /// Kinds in which disks and bucket keep their content.
    const OF_NODES: &[Self] = &[Self::ShortFaults, Self::Changes];
}

fn setting(name: &str, default: u64) -> u64 {
    std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(default)
}

/// Runs histories on all cores, of each of `kinds` in turn. Returns the first violation that was found.
fn run(kinds: &[History], broken: Broken, seeds: Range<u64>) -> Option<String> {
    let (next, violation) = (AtomicU64::new(seeds.start), std::sync::Mutex::new(None));
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    std::thread::scope(|scope| {
        for _ in 0..cores {
            scope.spawn(|| {
                while violation.lock().unwrap().is_none() {
                    crate::real_time::wait_until_idle();
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= seeds.end {
                        break;
                    }
                    let kind = kinds[(seed % kinds.len() as u64) as usize];
                    if let Err(found) = World::run(seed, kind, broken) {
                        *violation.lock().unwrap() = Some(format!("seed {seed}: {found}"));
                    }
                }
            });
        }
    });
    violation.into_inner().unwrap()
}

/// The seeds that the environment asks for.
fn seeds() -> Range<u64> {
    let first = setting("TREFOIL_SIMULATION_FIRST", 0);
    first
        ..first
            + setting(
                "TREFOIL_SIMULATION_SEEDS",
                if first > 0 { 1 } else { testkit::campaign(History::WITH_ROWS.len() as u64, SEEDS) },
            )
}

#[test]
fn every_acknowledged_row_is_found() {
    let violation = run(History::WITH_ROWS, Broken::Nothing, seeds());
    assert!(violation.is_none(), "{}", violation.unwrap());
}

#[test]
fn work_is_with_the_nodes_that_can_do_it() {
    assert_eq!(run(&[History::UnfitNodes], Broken::Nothing, seeds()), None);
}

#[test]
fn no_node_runs_beside_formats_that_it_cannot_read() {
    assert_eq!(run(&[History::Upgrades], Broken::Nothing, seeds()), None);
}

/// In this history a node gets no push after its restart, one of its earlier followers is removed, and
/// then its own disk.
#[test]
fn an_idle_node_does_not_name_followers_that_are_gone() {
    assert_eq!(run(History::OF_NODES, Broken::Nothing, 49_699..49_700), None);
}

#[test]
fn every_rule_is_needed() {
    // Each with the history from which on the search begins, so that it is short.
    let rules = [
        (Broken::CopiesAreNotAwaited, 36),
        (Broken::LogIsTruncatedFirst, 39),
        (Broken::FlushCoversLaterRows, 2),
        (Broken::PositionsAreReused, 14),
        (Broken::CatalogueIsReadFirst, 3),
        (Broken::LogKeepsName, 89),
        (Broken::LeavesWithoutWriting, 25),
        (Broken::CopiesAreNoProblem, 161),
        (Broken::FewCopiesAreNoProblem, 91),
        (Broken::NothingIsAProblem, 43),
        (Broken::RulesIgnoreWarnings, 15),
    ];
    for (rule, first) in rules {
        let violation = run(History::OF_NODES, rule, first..first + SEEDS_BROKEN);
        assert!(violation.is_some(), "{rule:?}: no history shows why the rule is needed");
        eprintln!("without {rule:?}: {}", violation.unwrap_or_default());
    }
}

#[test]
fn a_disk_that_is_known_by_its_id_alone_loses_rows() {
    let violation = run(&[History::DiskFaults], Broken::DisksAreKnownByTheirIds, 13..13 + SEEDS_BROKEN);
    let violation = violation.expect("no history shows why the rule is needed");
    eprintln!("{violation}");
    let is_silent_loss = ["the true alert", "absent() fires"].iter().any(|sign| violation.contains(sign));
    assert!(is_silent_loss, "rows are missing without a warning");
}

/// In this history a node starts while its view still has a dead one, and loses its disk soon after.
#[test]
fn a_starting_node_does_not_name_followers_that_are_gone() {
    assert_eq!(run(&[History::DiskFaults], Broken::Nothing, 17_577..17_578), None);
}

/// In this history a clone and its original have one id for a moment, and only the first of them to take a new one knows of the other.
#[test]
fn the_cluster_is_not_healthy_before_both_clones_have_noticed_each_other() {
    assert_eq!(run(&[History::DiskFaults], Broken::Nothing, 553..554), None);
}
