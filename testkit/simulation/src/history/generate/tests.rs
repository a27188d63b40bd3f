//! The coverage of the seeds of CI. A change of the generator changes their histories, and then needs new seeds.

use super::*;
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;

/// The variants of an enum, which serde lists when it rejects an unknown one.
fn variants<T: DeserializeOwned + std::fmt::Debug>() -> Vec<String> {
    let error = serde_json::from_str::<T>(r#""?""#).unwrap_err().to_string();
    let names: Vec<String> = error.split('`').skip(3).step_by(2).map(str::to_owned).collect();
    assert!(names.len() > 1, "{error}");
    names
}

/// The `wanted` variants that no fault of `histories` has. `Link::To(Host::Bucket)` counts as `To` and as `ToBucket`.
fn missing(histories: &[History], wanted: impl IntoIterator<Item = String>) -> Vec<String> {
    let faults = format!("{:?}", Vec::from_iter(histories.iter().map(|history| &history.faults)))
        .replace("To(", "To To");
    let words: BTreeSet<&str> = faults.split(|letter: char| !letter.is_alphanumeric()).collect();
    wanted.into_iter().filter(|name| !words.contains(name.as_str())).collect()
}

fn histories() -> Vec<History> {
    CI_SEEDS.iter().copied().map(History::generate).collect()
}

fn clusters() -> Vec<History> {
    histories().into_iter().filter(History::is_cluster).collect()
}

#[test]
fn the_seeds_of_ci_have_every_kind_of_fault() {
    let kinds = [
        variants::<FaultKind>(),
        variants::<NodeFault>(),
        variants::<Stop>(),
        variants::<Link>(),
        variants::<LinkFault>(),
    ];
    // Servers open no connections to clients.
    let links =
        variants::<Host>().into_iter().filter(|host| host != "Clients").map(|host| format!("To{host}"));
    assert_eq!(missing(&histories(), kinds.concat().into_iter().chain(links)), [""; 0]);
}

#[test]
fn the_clusters_of_ci_have_every_stop_every_link_to_peers_and_faults_of_clocks_and_the_bucket() {
    let others = ["ToNode", "ToBucket", "WrongClock"].map(str::to_owned).to_vec();
    assert_eq!(missing(&clusters(), [variants::<Stop>(), variants::<Link>(), others].concat()), [""; 0]);
}

#[test]
fn a_cluster_of_ci_must_page_during_a_lasting_link_fault() {
    let must_page = |history: &History| match history.faults.as_slice() {
        [Fault { time, kind: FaultKind::Node(_, NodeFault::Link(_, LinkFault::Drop)) }] => {
            let due = FAULTS_END / 2..FAULTS_END - 1;
            time.end == FAULTS_END
                && history.must_page(due.clone(), |node| node.scrapes && node.has_rule_file)
                && history
                    .incidents
                    .iter()
                    .any(|it| it.replica.number != Replica::SILENCED && due.contains(&it.time.start))
        }
        _ => false,
    };
    assert!(clusters().iter().any(must_page));
}

#[test]
fn the_clusters_of_ci_have_a_slow_receiver_and_each_target_fails_during_a_fault_of_a_node() {
    assert!(clusters().iter().any(|history| history.settings.receiver_delay_s > 1));
    for replica in Replica::exporters() {
        let fails = |history: &History| {
            let mut starts = history.incidents_of(replica).map(|time| time.start);
            starts.any(|start| history.faults_during(start..start).any(|fault| fault.node().is_some()))
        };
        assert!(clusters().iter().any(fails), "{replica}");
    }
}

#[test]
fn ci_compares_a_cluster_and_a_single_server_with_their_runs_without_faults() {
    let compared =
        histories().into_iter().filter(|history| history.workloads.contains(&Workload::Comparison));
    assert_eq!(
        BTreeSet::from_iter(compared.map(|history| history.is_cluster())),
        BTreeSet::from([false, true])
    );
}

#[test]
fn a_cluster_of_ci_has_successive_deaths_and_loses_the_last_disk() {
    let has_deaths = |history: &History| {
        let lasting = || history.faults.iter().filter(|fault| fault.time.end == FAULTS_END);
        lasting().filter(|fault| fault.is_restart()).count() > 1 && lasting().any(Fault::loses_disk)
    };
    assert!(clusters().iter().any(has_deaths));
}

#[test]
fn a_cluster_of_ci_has_a_late_store_a_second_installation_and_a_move() {
    assert_eq!(missing(&clusters(), ["LateStore", "SecondInstallation", "Move"].map(str::to_owned)), [""; 0]);
}

#[test]
fn a_history_of_ci_has_a_backlog() {
    assert!(histories().iter().any(|history| history.workloads.contains(&Workload::Backlog)));
}
