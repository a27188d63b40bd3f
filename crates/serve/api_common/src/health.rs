//! The health of an installation. The cluster status, the exit code of the status command, the UI and the
//! built-in alerts are all derived from one list of problems.

mod guides;

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default)]
pub struct ClusterHealth {
    /// All problems that need an operator if they persist, most severe first.
    pub problems: Vec<Problem>,
    /// Whether lost blocks are the only reason that the cluster is unhealthy. Waiting does not fix that, and a restart cannot make it
    /// worse.
    pub has_only_lost_blocks: bool,
    /// Facts that need no action.
    pub notes: Vec<String>,
}

#[derive(Clone, Debug)]
pub struct Problem {
    pub kind: ProblemKind,
    /// The affected node. It is empty if the problem can affect several nodes, which `text` then names.
    pub node: String,
    /// Distinguishes this problem from others of the same kind on the same node. It is stable while the problem lasts, and may be empty.
    pub subject: String,
    /// A one-line description that any user may see. It names the nodes, the cause and the fix.
    pub text: String,
    /// Whether rows are missing, or the loss of one more node could lose some. Rollouts wait only for such problems, because a
    /// rollout may be the fix for the others.
    pub is_unhealthy: bool,
}

/// Each kind has its own built-in alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ProblemKind {
    NodeMissing,
    /// Any other reason for which the cluster is unhealthy.
    Unhealthy,
    BucketUnavailable,
    BlocksNotStored,
    DiskFull,
    DiskRunningOut,
    CompactionFailing,
    /// Any other lasting warning.
    NeedsAttention,
}

/// Recent statistics of one process, for the built-in dashboard. Nodes exchange them with each other.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeHistory {
    pub node: String,
    /// Unix seconds, ascending.
    pub times: Vec<i64>,
    /// Each statistic's value at each of `times`, or `None` where it had no value. Counters are totals since the process started.
    pub values: BTreeMap<String, Vec<Option<f64>>>,
}

impl ClusterHealth {
    pub fn is_healthy(&self) -> bool {
        self.problems.iter().all(|problem| !problem.is_unhealthy)
    }

    /// Returns the text of each problem whose `is_unhealthy` flag equals the argument.
    pub fn texts(&self, is_unhealthy: bool) -> Vec<&str> {
        let wanted = self.problems.iter().filter(|problem| problem.is_unhealthy == is_unhealthy);
        wanted.map(|problem| problem.text.as_str()).collect()
    }
}

impl Problem {
    /// A problem that leaves the cluster healthy.
    pub fn new(kind: ProblemKind, subject: &str, text: String) -> Self {
        Self { kind, node: String::new(), subject: subject.to_owned(), text, is_unhealthy: false }
    }

    pub fn unhealthy(text: String) -> Self {
        Self { is_unhealthy: true, ..Self::new(ProblemKind::Unhealthy, "", text) }
    }

    /// The section of the manual that helps with it.
    pub fn guide(&self) -> &'static str {
        self.kind.guide(&self.subject)
    }

    /// A headline.
    pub fn summary(&self) -> String {
        let node = &self.node;
        match self.kind {
            ProblemKind::NodeMissing => format!("The node {node} is missing"),
            ProblemKind::Unhealthy if node.is_empty() => "Trefoil is not healthy".to_owned(),
            ProblemKind::Unhealthy => format!("Trefoil is not healthy on {node}"),
            ProblemKind::BucketUnavailable => "The bucket cannot be reached".to_owned(),
            ProblemKind::BlocksNotStored => "Blocks cannot be stored".to_owned(),
            ProblemKind::DiskFull => format!("A disk of {node} is full"),
            ProblemKind::DiskRunningOut => format!("A disk of {node} is running out of space"),
            ProblemKind::CompactionFailing | ProblemKind::NeedsAttention => {
                let mut letters = self.subject.chars();
                letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
            }
        }
    }
}
