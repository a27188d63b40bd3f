//! Kinds of faults, and their names on the command line.

use super::deployment::{Deployment, Stop};
use super::downtime::{self, Companion};
use super::expiry::{self, Objects};
use super::releases;
use super::report::Outcome;
use super::unfit::{self, Direction};
use super::volume::{self, Damage, Files};
use crate::harness::Random;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A node ends and starts again. Every release survives this, so it shows whether the checks raise false alarms.
    Restart(Stop),
    Volume(Damage),
    Expire(Objects),
    BucketDown(Companion),
    /// All ingesters but one are killed.
    MajorityDown,
    IngestersDown,
    DistributorsDown,
    /// The clock of one node steps, and is corrected later.
    Clock(Direction),
    /// One node alone loses the bucket.
    BucketForOne,
    /// A cluster of the previous release is upgraded, and one node is rolled back.
    Upgrade,
    /// One node of a cluster that this release has founded starts with the previous release.
    Rollback,
}

const KINDS: [(&str, Kind); 23] = [
    ("restart", Kind::Restart(Stop::Terminate)),
    ("kill", Kind::Restart(Stop::Kill)),
    ("lose-disk", Kind::Restart(Stop::LoseDisk)),
    ("old-snapshot", Kind::Volume(Damage::OldSnapshot)),
    ("clone", Kind::Volume(Damage::Clone)),
    ("remove-copies", Kind::Volume(Damage::Remove(Files::Copies))),
    ("remove-wal", Kind::Volume(Damage::Remove(Files::Wal))),
    ("truncate", Kind::Volume(Damage::Truncate)),
    ("expire-cluster", Kind::Expire(Objects::Cluster)),
    ("expire-catalogue", Kind::Expire(Objects::Catalogue)),
    ("expire-documents", Kind::Expire(Objects::Documents)),
    ("expire-all", Kind::Expire(Objects::All)),
    ("bucket-down", Kind::BucketDown(Companion::None)),
    ("bucket-and-kill", Kind::BucketDown(Companion::Kill)),
    ("bucket-and-restart", Kind::BucketDown(Companion::Restart)),
    ("majority-down", Kind::MajorityDown),
    ("ingesters-down", Kind::IngestersDown),
    ("distributors-down", Kind::DistributorsDown),
    ("clock-ahead", Kind::Clock(Direction::Ahead)),
    ("clock-behind", Kind::Clock(Direction::Behind)),
    ("bucket-for-one", Kind::BucketForOne),
    ("upgrade", Kind::Upgrade),
    ("rollback", Kind::Rollback),
];

impl Kind {
    /// Parses names with commas between them, or `all`.
    pub fn parse_list(names: &str) -> Vec<Self> {
        if names == "all" {
            return KINDS.map(|(_, kind)| kind).into();
        }
        let parse = |name: &str| match KINDS.iter().find(|(known, _)| *known == name) {
            Some((_, kind)) => *kind,
            None => panic!("unknown fault {name:?}; choose from {}", KINDS.map(|(name, _)| name).join(",")),
        };
        names.split(',').map(parse).collect()
    }

    pub fn name(self) -> &'static str {
        KINDS.iter().find(|(_, kind)| *kind == self).unwrap().0
    }

    /// Carries out the fault. All nodes run again afterwards.
    pub async fn run(self, deployment: &mut Deployment<'_>, random: &mut Random) -> Outcome {
        let ingesters = deployment.ingesters();
        match self {
            Self::Restart(stop) => {
                let node = random.index(deployment.cluster.nodes.len());
                deployment.stop(node, stop).await;
                tokio::time::sleep(deployment.interval).await;
                deployment.start_nodes(&[node]).await
            }
            Self::Volume(damage) => volume::damage(deployment, damage, random).await,
            Self::Expire(objects) => expiry::expire(deployment, objects, random).await,
            Self::BucketDown(companion) => downtime::cut_bucket(deployment, companion, random).await,
            Self::MajorityDown => downtime::kill_ingesters(deployment, ingesters - 1, random).await,
            Self::IngestersDown => downtime::kill_ingesters(deployment, ingesters, random).await,
            Self::DistributorsDown => downtime::stop_distributors(deployment, random).await,
            Self::Clock(direction) => unfit::step_clock(deployment, direction, random).await,
            Self::BucketForOne => unfit::cut_bucket(deployment, random).await,
            Self::Upgrade => releases::upgrade(deployment, random).await,
            Self::Rollback => releases::roll_back(deployment, random).await,
        }
    }
}
