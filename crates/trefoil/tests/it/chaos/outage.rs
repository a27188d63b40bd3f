//! Outages over a real MinIO: volumes lose content, objects expire, the bucket or a role is down, and a node has a wrong clock, no bucket
//! or the previous release. Data and alerts must stay right. A run goes on after a violation, with a new cluster if necessary, and lists all
//! violations at its end.

mod alerts;
mod deployment;
mod documents;
mod downtime;
mod expiry;
mod kind;
mod minio;
mod receiver;
mod releases;
mod report;
mod rule_watch;
mod silences;
mod unfit;
mod volume;

use super::cluster::Cluster;
use crate::harness::Random;
use crate::harness::program;
use deployment::Deployment;
use futures_util::FutureExt as _;
use kind::Kind;
use minio::Minio;
use report::{Report, attempt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Size at which rows are written to blocks: some are in blocks, and the newest only in write-ahead logs.
const FLUSH_BYTES: &str = "300KB";
/// Longest time for one fault. Its steps have shorter limits of their own.
const FAULT_LIMIT: Duration = Duration::from_secs(900);

/// Parameters of a run.
pub struct Plan {
    /// Number of nodes with all roles. One more process is only querier and ruler.
    pub ingesters: usize,
    /// Time after which no fault begins, once each kind has had its turn.
    pub duration: Duration,
    pub seed: u64,
    /// Names of the kinds of faults, separated by commas, or `all`.
    pub faults: String,
    /// Evaluation interval of the rules.
    pub interval: Duration,
    /// Program of the previous release, for the faults with a mixed cluster.
    pub old_program: Option<PathBuf>,
}

impl Plan {
    /// Lets one fault follow another, prints the summary, and fails if there was a violation.
    pub async fn run(&self) {
        let mut kinds = Kind::parse_list(&self.faults);
        eprintln!("{} ingesters and a ruler for {:?}, seed {}", self.ingesters, self.duration, self.seed);
        let mut cluster = Cluster::new(self.ingesters + 1, FLUSH_BYTES);
        let minio = Minio::start().await;
        let report = Arc::new(Report::new());
        kinds.retain(|kind| self.can_run(*kind, &cluster, &report));
        // An upgrade needs a cluster that the previous release has founded. All other faults hit a cluster of this one.
        let (upgrades, others) = kinds.into_iter().partition(|kind| *kind == Kind::Upgrade);
        let upgrades = Schedule::new(upgrades, Duration::ZERO, self.seed);
        let others = Schedule::new(others, self.duration, self.seed);
        if let Some(old_program) = &self.old_program {
            self.run_schedule(upgrades, old_program, &mut cluster, &minio, &report).await;
        }
        self.run_schedule(others, &program(), &mut cluster, &minio, &report).await;
        let violations = report.print_summary(self.seed);
        if violations > 0 {
            let folder = std::env::temp_dir().join(format!("trefoil-chaos-{}", self.seed));
            cluster.nodes.iter().for_each(|node| node.copy_log(&folder));
            eprintln!("the logs of the nodes are in {}", folder.display());
        }
        // Nodes that are dropped in a panic would print their logs behind the summary.
        drop(cluster);
        assert!(violations == 0, "{violations} violations with the seed {}", self.seed);
    }

    /// Whether this run has what `kind` needs. If not, the summary says so, unless the kind was chosen by its name: that fails.
    fn can_run(&self, kind: Kind, cluster: &Cluster, report: &Report) -> bool {
        let need = match kind {
            Kind::Upgrade | Kind::Rollback if self.old_program.is_none() => "--old-program",
            Kind::Clock(_) if !cluster.nodes[0].can_jump_clock() => "a C compiler",
            _ => return true,
        };
        assert!(self.faults == "all", "{} needs {need}", kind.name());
        report.add_skipped(format!("{} is skipped: it needs {need}", kind.name()));
        false
    }

    /// Runs the faults of `schedule` on clusters that start with `program`.
    async fn run_schedule(
        &self,
        mut schedule: Schedule,
        program: &Path,
        cluster: &mut Cluster,
        minio: &Minio,
        report: &Arc<Report>,
    ) {
        while !schedule.is_over() {
            report.begin(report::START, "a new cluster starts");
            match Deployment::start(self, program, cluster, minio.unused_storage(), report).await {
                Ok(deployment) => run_faults(deployment, &mut schedule, report).await,
                Err(problem) => return report.add_violation(problem),
            }
        }
    }
}

/// Runs faults until the schedule is over, or until one leaves the cluster unfit for the next.
async fn run_faults(mut deployment: Deployment<'_>, schedule: &mut Schedule, report: &Report) {
    let mut has_expired = false;
    let faults = async {
        while let Some((kind, mut random)) = schedule.draw() {
            has_expired |= matches!(kind, Kind::Expire(_));
            report.begin(kind.name(), kind.name());
            deployment.load.begin_epoch();
            let fault = kind.run(&mut deployment, &mut random).boxed_local();
            attempt("the fault does not come to its end", FAULT_LIMIT, fault).await??;
            deployment.check_recovery().await?;
        }
        report.begin(report::END, "the last checks");
        deployment.finish(has_expired).await
    };
    if let Err(problem) = faults.await {
        report.add_violation(problem);
    }
    report.count(|counts| counts.rows += deployment.load.acknowledged());
}

/// Order of the faults: all kinds in random order, again and again.
struct Schedule {
    kinds: Vec<Kind>,
    /// Kinds that have not had their turn in this round.
    remaining: Vec<Kind>,
    drawn: usize,
    end: Instant,
    random: Random,
}

impl Schedule {
    fn new(kinds: Vec<Kind>, duration: Duration, seed: u64) -> Self {
        let end = Instant::now() + duration;
        let random = Random((seed << 1) | 1);
        Self { kinds, remaining: Vec::new(), drawn: 0, end, random }
    }

    fn is_over(&self) -> bool {
        self.kinds.is_empty() || self.drawn >= self.kinds.len() && Instant::now() >= self.end
    }

    /// The next fault. It has random numbers of its own, so that its outcome does not change the later faults of a seed.
    fn draw(&mut self) -> Option<(Kind, Random)> {
        if self.is_over() {
            return None;
        }
        if self.remaining.is_empty() {
            self.remaining.clone_from(&self.kinds);
        }
        self.drawn += 1;
        let kind = self.remaining.swap_remove(self.random.index(self.remaining.len()));
        Some((kind, Random((self.random.below(u64::MAX) << 1) | 1)))
    }
}
