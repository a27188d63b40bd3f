//! Faults after which a volume has its old id, but not its old content. One more disk is lost as soon as the cluster calls itself healthy.

use super::deployment::{Deployment, Stop};
use super::report::{Outcome, print_step};
use crate::chaos::network::run;
use crate::chaos::node::Node;
use crate::harness::Random;
use rustix::process::Signal;
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Time in which rows reach only two disks.
const EXPOSURE: Duration = Duration::from_secs(4);
/// Size of a segment without records.
const HEADER_BYTES: u64 = 40;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    /// The node returns with an older snapshot of its volume.
    OldSnapshot,
    /// A new node starts from a clone of the volume, and the original is lost later.
    Clone,
    /// A folder or one file is removed, while the node runs or is down.
    Remove(Files),
    /// The ends of the segments are cut off while the node is down.
    Truncate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Files {
    /// Copies of the records of other nodes.
    Copies,
    /// The node's own write-ahead logs.
    Wal,
}

/// Damages the volume of one ingester, and then takes the disk of another.
pub async fn damage(deployment: &mut Deployment<'_>, damage: Damage, random: &mut Random) -> Outcome {
    let count = deployment.ingesters();
    let first = random.index(deployment.ingesters());
    let [victim, partner, third] = [0, 1, 2].map(|offset| (first + offset) % count);
    let data = deployment.cluster.nodes[victim].data();
    let snapshot = tempfile::tempdir().unwrap();
    let snapshot = snapshot.path().join("data");
    let sizes = measure_segments(&data);
    match damage {
        Damage::OldSnapshot => copy_volume(&deployment.cluster.nodes[victim], &snapshot),
        Damage::Clone => start_clone(deployment, victim, third).await?,
        Damage::Remove(_) | Damage::Truncate => (),
    }
    // Rows that reach three disks survive the damage of one and the loss of another, whatever the cluster notices.
    deployment.stop(third, Stop::Kill).await;
    tokio::time::sleep(EXPOSURE).await;
    deployment.start_nodes(&[third]).await?;
    deployment.wait_until_healthy(false).await?;

    let is_running = matches!(damage, Damage::Remove(_)) && random.is_heads();
    if !is_running {
        let keeps_disk = matches!(damage, Damage::Remove(_) | Damage::Truncate);
        deployment.stop(victim, if keeps_disk { Stop::Kill } else { Stop::LoseDisk }).await;
    }
    match damage {
        Damage::OldSnapshot => copy_folder(&snapshot, &data),
        Damage::Clone => (),
        Damage::Remove(files) => remove(&data, files, random),
        Damage::Truncate => truncate(&data, &sizes, random.below(3) * 20),
    }
    if !is_running {
        deployment.start_nodes(&[victim]).await?;
    }
    deployment.wait_until_healthy(is_running).await?;
    deployment.restart(partner, Stop::LoseDisk).await
}

/// Replaces the node in `place` by a new one that starts from a clone of the volume of `original`.
async fn start_clone(deployment: &mut Deployment<'_>, original: usize, place: usize) -> Outcome {
    deployment.stop(place, Stop::Terminate).await;
    let cluster = &mut *deployment.cluster;
    cluster.nodes[place].lose_disk();
    cluster.nodes[place].configure(format!("clone-{}", deployment.load.epochs()), &cluster.shared);
    copy_volume(&cluster.nodes[original], &cluster.nodes[place].data());
    if let Err(problem) = deployment.start_nodes(&[place]).await {
        // A refusal that names the owner of the volume is as safe as a new id.
        let nodes = &deployment.cluster.nodes;
        let name = &deployment.cluster.nodes[original].name;
        if !problem.contains("has ended") || !nodes[place].last_log_line().contains(name) {
            return Err(problem);
        }
        print_step("the clone refuses to start");
        deployment.restart(place, Stop::LoseDisk).await?;
    }
    deployment.wait_until_healthy(false).await
}

/// Copies the data directory of a running node as it is at one moment.
fn copy_volume(node: &Node, to: &Path) {
    print_step(&format!("snapshot of {}", node.name));
    node.signal(Signal::STOP);
    copy_folder(&node.data(), to);
    node.signal(Signal::CONT);
}

fn copy_folder(from: &Path, to: &Path) {
    run("cp", &["-a", from.to_str().unwrap(), to.to_str().unwrap()]);
}

/// Removes a segment with records, its folder, or the folders of all signals.
fn remove(data: &Path, files: Files, random: &mut Random) {
    let copies = data.join("wal/copies");
    let mut segments = find_segments(&data.join("wal"));
    segments.retain(|segment| segment.starts_with(&copies) == (files == Files::Copies));
    let folder = |segment: &PathBuf| segment.parent().unwrap().to_owned();
    let mut paths: Vec<PathBuf> = match (random.below(3), segments.get(random.index(segments.len()))) {
        (0, Some(segment)) => vec![segment.clone()],
        (1, Some(segment)) => vec![folder(segment)],
        _ if files == Files::Copies => vec![copies],
        _ => segments.iter().map(folder).collect(),
    };
    paths.dedup();
    for path in paths {
        print_step(&format!("remove {}", path.strip_prefix(data).unwrap().display()));
        // A running node may create a file in the folder meanwhile, or remove the segment itself.
        let _ = if path.is_dir() { std::fs::remove_dir_all(path) } else { std::fs::remove_file(path) };
    }
}

/// Sizes of all segments with records.
fn measure_segments(data: &Path) -> HashMap<PathBuf, u64> {
    let measure = |segment: PathBuf| segment.metadata().ok().map(|metadata| (segment, metadata.len()));
    find_segments(&data.join("wal")).into_iter().filter_map(measure).collect()
}

/// Cuts each segment off at most `torn_bytes` behind its `earlier` size, as a disk does that has lost its last synced writes.
fn truncate(data: &Path, earlier: &HashMap<PathBuf, u64>, torn_bytes: u64) {
    print_step(&format!("truncate the segments {torn_bytes} bytes behind their earlier ends"));
    for (segment, bytes) in measure_segments(data) {
        let kept = earlier.get(&segment).unwrap_or(&HEADER_BYTES) + torn_bytes;
        std::fs::OpenOptions::new().write(true).open(segment).unwrap().set_len(kept.min(bytes)).unwrap();
    }
}

/// Segments with records below `folder`, sorted by log and number.
fn find_segments(folder: &Path) -> Vec<PathBuf> {
    let mut segments = Vec::new();
    for path in std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()) {
        let has_records = path.metadata().is_ok_and(|metadata| metadata.len() > HEADER_BYTES);
        if path.is_dir() {
            segments.extend(find_segments(&path));
        } else if has_records && path.extension().is_some_and(|extension| extension == "wal") {
            segments.push(path);
        }
    }
    segments.sort();
    segments
}
