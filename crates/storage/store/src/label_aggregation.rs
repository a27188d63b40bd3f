//! Label aggregation: replaces old series by their sums, one day at a time (`docs/internals/design/retention.md#label-aggregation`).
//!
//! ```text
//! find the groups ─▶ add them up ─▶ put the sums ─▶ copy the blocks without their members ─▶ one catalogue entry
//! ```
//!
//! An interrupted run changes nothing. The stored series show what is left to do, so the catalogue has no record of it.

mod other_sums;
mod plan;
mod read;
mod write;

use crate::block::BlockMeta;
use crate::compact::CompactionMode;
use crate::engine::Engine;
use crate::passing_errors::may_pass;
use aggregation::{Day, Rules, Skip};
use base::{Error, ErrorKind, Result};
use model::pinned::PinnedRows;
use model::{BoxFuture, Labels, RowSelector, Tenant, TimeRange};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Time after which no further day is started, so that compaction and retention continue during a long backlog.
const ROUND_TIME: Duration = Duration::from_secs(600);
/// Memory for the labels and border rows of the series that are aggregated together.
pub const PLAN_BYTES: u64 = 48 << 20;
/// Maximum number of parts into which the groups of a day are divided to fit into the memory.
const SHARDS_MAX: u64 = 256;

/// Settings and objects of a tenant that decide which series are aggregated.
#[derive(Clone)]
struct Conditions {
    rules: Rules,
    retention: Vec<RowSelector>,
    policy_labels: Vec<String>,
    pinned: PinnedRows,
    /// The settings behind `rules` and `retention`.
    text: Arc<str>,
}

/// Work on some groups of one day.
struct Job {
    tenant: Tenant,
    day: Day,
    conditions: Conditions,
    /// `(number, count)` selects the groups for which `fingerprint % count == number`.
    shard: (u64, u64),
    /// The time range of the rows that are read. `blocks` has the blocks with rows in this range or in
    /// [`Day::search_range`].
    range: TimeRange,
    blocks: Vec<Arc<BlockMeta>>,
    mode: CompactionMode,
}

/// Number of series that stay as they are, with an example, for each reason.
#[derive(Default)]
struct SkippedSeries(BTreeMap<Skip, (usize, Labels)>);

impl SkippedSeries {
    fn add(&mut self, reason: Skip, count: usize, example: &Labels) {
        self.0.entry(reason).or_insert_with(|| (0, example.clone())).0 += count;
    }
}

impl Conditions {
    fn of_day(&self, day: Day, now_ns: i64) -> Self {
        let pinned = self.pinned.overlapping(day.start_ns(), day.end_ns());
        Self { rules: self.rules.due(day, now_ns), pinned, ..self.clone() }
    }

    /// A hash that changes whenever a day with these blocks has to be looked at again.
    fn hash(&self, blocks: &[Arc<BlockMeta>]) -> u64 {
        let mut hasher = DefaultHasher::new();
        (&self.text, self.rules.selectors().len(), &self.policy_labels, self.pinned.fingerprint())
            .hash(&mut hasher);
        blocks.iter().for_each(|meta| meta.name.hash(&mut hasher));
        hasher.finish()
    }

    /// Checks that `series` may be replaced by `sum`: no access policy or retention rule may depend on the
    /// labels that the sum lacks, and the series must not be pinned.
    fn check(&self, series: &Labels, sum: &Labels) -> Result<(), Skip> {
        let differs =
            |rule: &RowSelector| rule.matches_stream(series.as_ref()) != rule.matches_stream(sum.as_ref());
        if self.policy_labels.iter().any(|name| series.get(name) != sum.get(name)) {
            Err(Skip::AccessPolicy)
        } else if self.retention.iter().any(differs) {
            Err(Skip::Retention)
        } else if self.pinned.matches_stream(series.as_ref()) {
            Err(Skip::Pinned)
        } else {
            Ok(())
        }
    }
}

impl Job {
    /// In the background, pauses for as long as the work since `began` has taken, to leave CPU time for
    /// queries.
    async fn pause(&self, began: Instant) {
        if self.mode == CompactionMode::Background {
            tokio::time::sleep(began.elapsed()).await;
        }
    }
}

impl Engine {
    /// Aggregates the days for which a rule is due at `now_ns`, and returns the number of replaced series, counted for each day.
    /// Failures are logged. The future can be dropped at any point.
    pub fn aggregate_labels(
        &self,
        now_ns: i64,
        mode: CompactionMode,
        plan_bytes: u64,
    ) -> BoxFuture<'_, usize> {
        Box::pin(async move {
            let mut finished = self.aggregation.finished.lock().await;
            let has_rules = |tenant: &&Tenant| {
                self.signal.has_floats()
                    && !(self.limits)(tenant).label_aggregation.is_empty()
                    && self.owns_tenant(tenant, mode.scope())
            };
            let tenants: Vec<Tenant> = self.catalogue.state().tenants().filter(has_rules).cloned().collect();
            finished.retain(|tenant, _| tenants.contains(tenant));
            let began = Instant::now();
            let mut replaced = 0;
            for tenant in &tenants {
                let Some(conditions) = self.aggregation_conditions(tenant, now_ns).await else { continue };
                let Some(blocks) = self.blocks_to_aggregate(tenant, TimeRange::ALL).await else { continue };
                let mut days = BTreeSet::new();
                blocks
                    .iter()
                    .for_each(|meta| days.extend(Day::between(meta.min_ns, meta.max_ns.min(now_ns))));
                let finished = finished.entry(tenant.clone()).or_default();
                finished.retain(|day, _| days.contains(day));
                for day in days {
                    let conditions = conditions.of_day(day, now_ns);
                    if conditions.rules.selectors().len() == 0 || began.elapsed() > ROUND_TIME {
                        break;
                    }
                    let Some(blocks) = self.blocks_to_aggregate(tenant, day.range()).await else { break };
                    let hash = conditions.hash(&blocks);
                    // Skip a day that has received rows lately, so that an import of old data can end first.
                    let settled_ns = now_ns.saturating_sub(self.config.compactor.compaction_interval.ns());
                    let is_fresh = blocks.iter().any(|meta| meta.received_max_ns > settled_ns);
                    if finished.get(&day) == Some(&hash) || is_fresh && mode == CompactionMode::Background {
                        continue;
                    }
                    match self.aggregate_day((tenant, day), &conditions, now_ns, mode, plan_bytes).await {
                        Ok(count) => replaced += count,
                        Err(error) if may_pass(&error) => {
                            let read = self.blocks_to_aggregate(tenant, day.search_range()).await;
                            if self.refused_block(&error, &read.unwrap_or(blocks)).await.is_some() {
                                continue;
                            }
                            tracing::warn!(%tenant, %error, "cannot aggregate labels now; will try again");
                            break;
                        }
                        Err(error) => {
                            let day = model::time::rfc3339(day.start_ns());
                            tracing::error!(%tenant, day, %error, "cannot aggregate the labels of a day; it stays as it is until the next start");
                            self.give_up_on_block();
                        }
                    }
                    finished.insert(day, hash);
                }
            }
            replaced
        })
    }

    /// Returns the blocks in `range`, or logs why the tenant has to wait.
    async fn blocks_to_aggregate(&self, tenant: &Tenant, range: TimeRange) -> Option<Vec<Arc<BlockMeta>>> {
        let blocks = self.catalogue.blocks(tenant, range).await;
        blocks.inspect_err(|error| tracing::warn!(%tenant, %error, "label aggregation is waiting")).ok()
    }

    /// Returns the current conditions, or logs why the tenant has to wait.
    async fn aggregation_conditions(&self, tenant: &Tenant, now_ns: i64) -> Option<Conditions> {
        let policy_labels = self.aggregation.policy_labels.get()?;
        let pinned = self.pinned_rows(tenant, now_ns).await?;
        let read = async {
            let limits = (self.limits)(tenant);
            let parse = |text: &str| (self.parse_selector)(self.signal, text);
            let rules = Rules::new(&limits.label_aggregation, &parse)?;
            let kept = limits.stream_retention(self.signal);
            let retention = kept.iter().map(|rule| parse(&rule.selector)).collect::<Result<_>>()?;
            let policy_labels = policy_labels(tenant.clone(), rules.removed_labels()).await?;
            // A sum would keep the deleted values, under labels that the request does not match.
            if !self.separation_times(tenant)?.is_empty() {
                return Err(Error::unavailable("a delete request has to finish first"));
            }
            let text = format!("{:?} {kept:?}", limits.label_aggregation).into();
            Ok(Conditions { rules, retention, policy_labels, pinned, text })
        };
        read.await.inspect_err(|error| tracing::warn!(%tenant, %error, "label aggregation is waiting")).ok()
    }

    /// Aggregates all groups of a day, in as many shards as the memory requires.
    async fn aggregate_day(
        &self,
        (tenant, day): (&Tenant, Day),
        conditions: &Conditions,
        now_ns: i64,
        mode: CompactionMode,
        plan_bytes: u64,
    ) -> Result<usize> {
        let mut shards = vec![(0, 1)];
        let mut replaced = 0;
        while let Some(shard @ (number, count)) = shards.pop() {
            // Held during compaction as well, so that only one store at a time needs the memory for it.
            let _turn = self.unmergeable_blocks.lock().await;
            let state = self.catalogue.state_of(tenant, TimeRange::ALL).await?;
            let interval_ns = |meta: &Arc<BlockMeta>| Some(meta.downsampled?.interval_ns);
            let longest_ns = state.blocks(tenant, day.range()).iter().filter_map(interval_ns).max();
            let range = day.read_range(longest_ns.unwrap_or(0));
            let searched = range.hull(day.search_range());
            let blocks = state.blocks(tenant, searched);
            let conditions = conditions.clone();
            let job = Arc::new(Job { tenant: tenant.clone(), day, conditions, shard, range, blocks, mode });
            match self.aggregate_shard(&job, now_ns, plan_bytes).await {
                // The shard needs too much memory, so split it in two: `(0, 1)` becomes `(0, 2)` and `(1,
                // 2)`.
                Err(error) if error.kind() == ErrorKind::Limit && count < SHARDS_MAX => {
                    shards.extend([(number, 2 * count), (number + count, 2 * count)]);
                }
                done => replaced += done?,
            }
        }
        Ok(replaced)
    }

    async fn aggregate_shard(&self, job: &Arc<Job>, now_ns: i64, plan_bytes: u64) -> Result<usize> {
        let tenant = &job.tenant;
        let day = model::time::rfc3339(job.day.start_ns());
        let plan = other_sums::skip_members(self, job, plan::plan(self, job, plan_bytes).await?).await?;
        let output = write::write(self, job, plan).await?;
        if output.replaced > 0 {
            // The rules, pins or policies may have changed while the sums were written. If so, the result is
            // not committed.
            let current = self.aggregation_conditions(tenant, now_ns).await;
            let is_same =
                current.is_some_and(|now| now.of_day(job.day, now_ns).hash(&[]) == job.conditions.hash(&[]));
            if !is_same || !self.replace(&output.inputs, output.metas).await? {
                return Err(Error::unavailable(format!(
                    "the blocks or the conditions of {day} have changed"
                )));
            }
            self.metrics.aggregated(tenant).add(output.replaced as f64);
            tracing::info!(%tenant, day, series = output.replaced, "replaced series by their sums");
        }
        for (skip, (series, example)) in output.skipped.0 {
            let reason = skip.name();
            self.metrics.not_aggregated(tenant, reason).add(series as f64);
            tracing::warn!(%tenant, day, series, reason, %example, "series keep their labels: {}", skip.explanation());
        }
        Ok(output.replaced)
    }
}
