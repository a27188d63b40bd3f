//! Objects expire as under a lifecycle rule, and a node is restarted or replaced before or after their repair.

use super::deployment::{Deployment, Stop};
use super::documents;
use super::report::{Outcome, print_step};
use crate::chaos::load;
use crate::harness::Random;
use bucket::Bucket;
use std::time::{Duration, Instant};

/// Longest time until nodes have put back what the bucket has lost.
const REPAIR_LIMIT: Duration = Duration::from_secs(120);
const PAUSE: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Objects {
    Cluster,
    Catalogue,
    /// Rules, configurations of the Alertmanager, silences and dashboards.
    Documents,
    /// All of these. Blocks stay, because nobody could put them back.
    All,
}

impl Objects {
    /// Folders whose objects expire.
    fn folders(self) -> &'static [&'static str] {
        match self {
            Self::Cluster => &["cluster"],
            Self::Catalogue => &["catalogue"],
            Self::Documents => &["rules", "alerts", "web"],
            Self::All => &["cluster", "catalogue", "rules", "alerts", "web"],
        }
    }
}

/// Deletes all of `objects` or their older half, and checks that all rows and documents are still there afterwards.
pub async fn expire(deployment: &mut Deployment<'_>, objects: Objects, random: &mut Random) -> Outcome {
    let is_partial = random.below(3) == 0;
    let waits = random.is_heads();
    let node = random.index(deployment.cluster.nodes.len());
    let stop = [Stop::Terminate, Stop::Kill, Stop::LoseDisk][random.index(3)];
    deployment.flush().await?;
    for folder in objects.folders() {
        delete(&deployment.bucket, folder, is_partial).await;
    }
    if waits {
        // Nodes notice a lost document when it is read, and else only after many minutes.
        deployment.check_documents().await?;
        tokio::time::sleep(deployment.interval).await;
        wait_for_repair(deployment).await;
    }
    deployment.restart(node, stop).await?;
    deployment.wait_until_healthy(false).await?;
    // A catalogue forks only when nodes add entries to it.
    deployment.flush().await?;
    deployment.check_documents().await?;
    if !waits {
        wait_for_repair(deployment).await;
    }
    deployment.check_rows(node, load::ALL_EPOCHS).await
}

async fn delete(bucket: &Bucket, folder: &str, is_partial: bool) {
    let mut objects = Vec::new();
    for object in bucket.list(folder).await.unwrap() {
        // A node may have deleted the object since the listing.
        if let Ok(modified_ns) = bucket.modified_ns(&object.name).await {
            objects.push((modified_ns, object.name));
        }
    }
    objects.sort();
    let count = if is_partial { objects.len().div_ceil(2) } else { objects.len() };
    print_step(&format!("delete the oldest {count} of {} objects in {folder}/", objects.len()));
    for (_, name) in &objects[..count] {
        bucket.delete(name).await.unwrap();
    }
}

/// Waits until the bucket has the id of the cluster, each catalogue and each document.
async fn wait_for_repair(deployment: &Deployment<'_>) {
    let mut missing = documents::prefixes();
    missing.extend(
        ["cluster/id", "catalogue/logs/", "catalogue/metrics/", "catalogue/traces/"].map(String::from),
    );
    let began = Instant::now();
    while began.elapsed() < REPAIR_LIMIT {
        for folder in Objects::All.folders() {
            let objects = deployment.bucket.list(folder).await.unwrap();
            missing.retain(|prefix| !objects.iter().any(|object| object.name.starts_with(prefix)));
        }
        if missing.is_empty() {
            return print_step("the objects are back");
        }
        tokio::time::sleep(PAUSE).await;
    }
    deployment.report.add_violation(format!("the bucket still lacks {missing:?} after {REPAIR_LIMIT:?}"));
}
