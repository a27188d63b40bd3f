//! Health of the cluster: whether all members run, and each acknowledged row survives the loss of one more node.

use crate::disks::Disk;
use crate::member::{Role, State};
use crate::report::Survey;
use crate::view::View;
use std::sync::Arc;

/// The problems of a cluster. If there are none, each acknowledged row is in a block, or in the synced WALs
/// of a quorum of running nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Health {
    /// Problems, the worst first.
    pub problems: Vec<Problem>,
}

/// A reason for which the loss of one more node could lose rows, or for which rows or members are missing already.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Problem {
    /// The unflushed rows of this ingester cannot be read, and too few of the nodes with copies are up.
    MayBeLost(Arc<str>),
    /// Repairs of this ingester do not succeed, for this cause.
    Failure(Arc<str>, String),
    /// The disk of this ingester holds less than it has confirmed, or is the clone of another one.
    LostWrites(Arc<str>),
    /// The running ingesters form no quorum, because too many are missing.
    TooFewIngesters,
    /// The member is down, and has not left gracefully.
    Missing(Arc<str>),
    /// The list of disks in the bucket was never read.
    Unknown,
    /// The ingester does not answer.
    Silent(Arc<str>),
    /// The ingester replays its log.
    Replaying(Arc<str>),
    /// Some rows of the ingester are in too few write-ahead logs. It is flushing them.
    FewCopies(Arc<str>),
    /// This ingester holds copies of rows whose writer is gone, and is to flush them to blocks.
    Copies(Arc<str>),
    /// The ingester is flushing its rows, and exits afterwards.
    Leaving(Arc<str>),
}

impl Problem {
    /// Whether the condition clears by itself, without action from an operator.
    pub fn is_temporary(&self) -> bool {
        !matches!(self, Self::MayBeLost(_) | Self::TooFewIngesters | Self::Missing(_))
    }
}

impl std::fmt::Display for Problem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::MayBeLost(node) => write!(
                f,
                "newest data of {node} may be lost, because it is down together with the nodes that had \
                 copies: start it with its disk, or accept the loss with `trefoil cluster confirm-loss \
                 {node}`"
            ),
            Self::Failure(node, cause) => write!(f, "{node} {cause}"),
            Self::LostWrites(node) => {
                write!(
                    f,
                    "the disk of {node} has lost data or is a clone; the data is being flushed to blocks"
                )
            }
            Self::TooFewIngesters => write!(
                f,
                "too few ingesters are running for a quorum, so a push is acknowledged only when its data is in a block; \
                 start the missing ones"
            ),
            Self::Missing(node) => write!(
                f,
                "{node} is missing, because it stopped answering without leaving the cluster: start it or a replacement, or run \
                 `trefoil cluster forget {node}` if it is gone for good"
            ),
            Self::Unknown => write!(f, "the list of ingesters has not been read from the bucket yet"),
            Self::Silent(node) => {
                write!(f, "{node} does not answer; the other ingesters will flush its data to blocks")
            }
            Self::Replaying(node) => write!(f, "{node} reads its write-ahead log"),
            Self::FewCopies(node) => write!(f, "{node} is flushing data that has too few copies"),
            Self::Copies(node) => write!(f, "{node} is flushing the data of a removed ingester"),
            Self::Leaving(node) => write!(f, "{node} is flushing its data and leaving the cluster"),
        }
    }
}

impl Health {
    /// Derives the health from `survey`. Each row should be in `copies` write-ahead logs. `has_written` takes
    /// a disk that is gone and the id of a disk that held copies of its rows, and returns whether those
    /// copies have been flushed to blocks.
    pub fn of(survey: &Survey, copies: usize, has_written: impl Fn(&Disk, &str) -> bool) -> Self {
        let mut problems = Vec::new();
        for disk in survey.absent_disks(copies) {
            let is_there = |id: &str| survey.has_disk(id) || has_written(&disk, id);
            let node = disk.node.clone();
            problems.push(if disk.may_miss_rows(is_there) {
                Problem::MayBeLost(node)
            } else {
                Problem::Silent(node)
            });
        }
        for (name, report) in &survey.reports {
            let is_shared =
                survey.reports.iter().any(|(other, its)| other != name && its.disk == report.disk);
            if report.lacks_rows || report.disk.is_empty() || is_shared {
                problems.push(Problem::LostWrites(name.clone()));
            }
            if report.is_leaving {
                problems.push(Problem::Leaving(name.clone()));
            } else if report.is_replaying() {
                problems.push(Problem::Replaying(name.clone()));
            } else if survey.has_few_copies(name, copies, |disk| survey.keeps_disk(disk))
                || survey.is_distrusted(name, copies, |disk| survey.keeps_disk(disk))
            {
                problems.push(Problem::FewCopies(name.clone()));
            }
        }
        let holders = survey.orphans().into_values().flatten();
        problems.extend(holders.map(Problem::Copies));
        problems.extend(missing_members(&survey.view, copies));
        if !survey.view.knows_disks() {
            problems.push(Problem::Unknown);
        }
        if problems.iter().any(Problem::is_temporary) {
            let failures =
                survey.reports.iter().filter_map(|(name, report)| Some((name, report.failure.clone()?)));
            problems.extend(failures.map(|(name, cause)| Problem::Failure(name.clone(), cause)));
        }
        problems.sort_unstable();
        problems.dedup();
        Self { problems }
    }

    /// Whether the loss of one more node loses nothing. Members may be missing, as long as the others form a quorum.
    pub fn is_safe(&self) -> bool {
        self.problems.iter().all(|problem| matches!(problem, Problem::Missing(_)))
    }

    /// Whether no rows wait for a repair or for a disk.
    pub fn is_settled(&self) -> bool {
        self.problems.iter().all(|problem| matches!(problem, Problem::Missing(_) | Problem::TooFewIngesters))
    }

    /// Whether a recovery is in progress that needs no action by an operator.
    pub fn is_changing(&self) -> bool {
        self.problems.iter().any(Problem::is_temporary)
    }
}

/// Reports the expected members that are missing, and whether too few ingesters are left for a write quorum.
fn missing_members(view: &View, copies: usize) -> impl Iterator<Item = Problem> {
    let running =
        view.ingesters().filter(|status| status.is_healthy && status.member.state != State::Leaving);
    let lacks_quorum = running.count() < view.write_quorum(copies)
        && view.missing_members().any(|(_, member)| member.has_role(Role::Ingester));
    let missing = view.missing_members().map(|(name, _)| Problem::Missing(name.clone()));
    missing.chain(lacks_quorum.then_some(Problem::TooFewIngesters))
}
