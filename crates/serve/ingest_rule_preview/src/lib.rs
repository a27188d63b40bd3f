//! Previews ingest rules by running stored rows through the same rule engine as pushes, and comparing the
//! output with the input.
//!
//! `Preview::report` lists the streams that the rules may select. It reads all their rows if that fits the
//! size and time limits (`read_all`), and otherwise a weighted sample (`read_sample`, `pieces`). A `Trial`
//! applies the rules and accumulates the totals. From it, `collisions` finds series that would be merged, and
//! `dependents` finds the queries that would be affected.

#![deny(missing_docs)]

mod collisions;
mod dependents;
mod example;
mod pieces;
mod trial;

pub use dependents::parse_untrusted_query;

use base::{ByteBudget, Error, Lease, Pool, Result};
use collisions::Collisions;
use dashboards::TenantDashboards;
use dependents::Dependents;
use example::Example;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use ingest_rules::stored::TEXT_BYTES;
use ingest_rules::{HashKey, IngestRule, RuleSet};
use limits::Limits;
use model::attribute::TextType;
use model::go_regex::within_total;
use model::time::rfc3339;
use model::{
    BoxFuture, Labels, MatchOp, Matcher, RowColumns, Select, Selection, Signal, StreamStats, Tenant,
    TimeRange,
};
use pieces::Piece;
use query::promql::parse::ast::METRIC_NAME;
use rules::group::Group;
use serde::Serialize;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};
use trial::{Size, Trial};

/// At most this many bytes of rows are passed through the rules.
pub const READ_BYTES_MAX: u64 = 64 << 20;

/// Timeout for a whole preview, unless `query_timeout` is shorter. Each step of the preview gets a fifth of it.
const TIMEOUT: Duration = Duration::from_secs(60);

const PIECES_AT_ONCE: usize = 4;
const RUNS_PER_JOB: usize = 16;

/// With fewer affected rows than this in the sample, sampling error alone can shift the estimate by 10%.
const AFFECTED_ROWS_MIN: u64 = 400;

/// Hash key that previews use instead of the server's key. With the real key, any reader could hash guessed values and compare them with
/// stored ones.
const PREVIEW_KEY: &str = "the key of previews is no secret";

/// A preview request. The preview reveals only what is in `store`, `dashboards` and `groups`, so these must be restricted to what the
/// caller may see.
pub struct Preview {
    /// Rules of one signal. Disabled ones count as enabled.
    pub rules: Vec<IngestRule>,
    /// The rules currently in force, for any signal. An active rule with the same name as a previewed rule is treated as replaced.
    pub active_rules: Vec<IngestRule>,
    /// The server's hash key. It is used only to validate rules that hash values.
    pub hash_key: HashKey,
    /// Owner of the data.
    pub tenant: Tenant,
    /// Signal of the rules.
    pub signal: Signal,
    /// Time range of the rows to preview.
    pub range: TimeRange,
    /// If the data is larger than this, a sample of about this size is used.
    pub read_bytes_max: u64,
    /// Store of the signal.
    pub store: Arc<dyn Select>,
    /// Dashboards to check.
    pub dashboards: Option<TenantDashboards>,
    /// Rule groups to check.
    pub groups: Vec<Arc<Group>>,
    /// The recorded reads of the tenant, which include those of dashboards and rules in other programs.
    pub reads: Option<Arc<usage::ReadLog>>,
    /// Limits of the tenant.
    pub limits: Arc<Limits>,
    /// Memory of the preview.
    pub memory: ByteBudget,
    /// Compute threads.
    pub pool: Pool,
}

/// Result of a preview, as `docs/reference/http.md` describes it.
#[derive(Serialize)]
pub struct Report {
    signal: Signal,
    start: String,
    end: String,
    sampled: bool,
    read_share: f64,
    before: Amount,
    after: Amount,
    saved: Amount,
    changed_rows: i64,
    examples: Vec<Example>,
    collisions: Collisions,
    dependents: Dependents,
    /// Reasons why the result is approximate or incomplete.
    pub warnings: Vec<String>,
}

impl Report {
    /// Whether the rules give different series the same labels.
    pub fn has_collisions(&self) -> bool {
        self.collisions.series > 0
    }
}

#[derive(Clone, Copy, Serialize)]
struct Amount {
    rows: i64,
    bytes: i64,
    streams: i64,
}

impl Preview {
    /// Makes the preview.
    ///
    /// # Errors
    /// An invalid rule, errors of the store, too little memory for the list of streams, and the timeout.
    pub fn run(self) -> BoxFuture<'static, Result<Report>> {
        Box::pin(async move { timeout(self.timeout(), self.report()).await.map_err(|_| too_slow())? })
    }

    fn timeout(&self) -> Duration {
        Some(self.limits.query_timeout.duration())
            .filter(|time| !time.is_zero())
            .unwrap_or(TIMEOUT)
            .min(TIMEOUT)
    }

    /// End of a step that begins now.
    fn step_deadline(&self) -> Instant {
        Instant::now() + self.timeout() / 5
    }

    async fn report(&self) -> Result<Report> {
        let text_bytes = serde_json::json!(self.rules).to_string().len() as u64;
        if !TEXT_BYTES.allows(text_bytes) {
            return Err(Error::limit(format!(
                "the rules have {text_bytes} bytes, and a tenant can store {}; shorten them",
                TEXT_BYTES.value
            )));
        }
        let mut rules = self.rules.clone();
        let key = self.hash_key.clone();
        rules.iter_mut().for_each(|rule| rule.disabled = false);
        let compile = move || {
            within_total(|| RuleSet::compile(&rules, &key))?;
            RuleSet::compile(&rules, &HashKey::new(PREVIEW_KEY))
        };
        let rules = Arc::new(self.pool.run(compile).await??);
        let matchers = self.matchers().await?;
        let (mut streams, _lease) = self.streams(&matchers).await?;
        let is_pushed = self.pushed_filter();
        streams.retain(|stats| is_pushed(&stats.stream.labels));
        let streams = Arc::<[StreamStats]>::from(streams);
        let range = self.range;
        let mut complete = None;
        if pieces::bytes_within(&streams, range) <= self.read_bytes_max as f64 {
            let read = self.read_all(Trial::new(self, rules.clone())?, &matchers);
            complete = timeout_at(self.step_deadline(), read).await.ok().transpose()?;
        }
        let sampled = complete.is_none();
        let trial = Arc::new(match complete {
            Some(trial) => trial,
            None => self.read_sample(Trial::new(self, rules)?, streams).await?,
        });
        let read_share = if sampled { trial.read_rows as f64 / trial.before.rows.max(1.0) } else { 1.0 };
        let mut warnings = self.warnings(&trial, sampled.then_some(read_share));
        let (stream_count, collisions) = collisions::find(self, &trial, &mut warnings).await?;
        let dependents = dependents::find(self, &trial, &mut warnings).await?;
        let amount = |size: Size, streams: usize| Amount {
            rows: size.rows.round() as i64,
            bytes: size.bytes.round() as i64,
            streams: streams as i64,
        };
        let before = amount(trial.before, trial.streams.len());
        let after = amount(trial.after, stream_count);
        let rows = before.rows - after.rows;
        let bytes = before.bytes - after.bytes;
        Ok(Report {
            signal: self.signal,
            start: rfc3339(range.start_ns),
            end: rfc3339(range.end_ns),
            sampled,
            read_share,
            before,
            after,
            saved: Amount { rows, bytes, streams: before.streams - after.streams },
            changed_rows: trial.changed_rows.round() as i64,
            examples: trial.examples.clone(),
            collisions,
            dependents,
            warnings,
        })
    }

    /// Returns the matchers that all rules have in common. Every stream that any rule selects matches them.
    async fn matchers(&self) -> Result<Vec<Matcher>> {
        let mut common: Option<Vec<Matcher>> = None;
        for rule in &self.rules {
            if rule.parse_signal()? != self.signal {
                return Err(Error::invalid(
                    "the rules are for several signals; preview one signal at a time",
                ));
            }
            let own = match self.signal {
                Signal::Span => dependents::resource_matchers(&rule.selector),
                Signal::Line | Signal::Sample => rule.stream_matchers()?,
            };
            common.get_or_insert_with(|| own.clone()).retain(|matcher| own.contains(matcher));
        }
        let mut matchers = common.unwrap_or_default();
        if self.signal.has_attribute_labels() && !matchers.is_empty() {
            // TraceQL also matches a string inside an array, which is stored under another label. A matcher
            // is dropped if such a label exists, because it would miss those streams.
            let names = self.store.label_names(self.selection(&[], self.range).stream_query()).await?;
            matchers.retain(|matcher| {
                !TextType::labels_of(&matcher.name)
                    .any(|label| label != matcher.name && names.contains(&label))
            });
        }
        Ok(matchers)
    }

    /// Returns a predicate that accepts pushed streams and rejects streams that the server writes itself. Ingest rules do not apply to the
    /// latter.
    fn pushed_filter(&self) -> impl Fn(&Labels) -> bool + use<> {
        let recorded =
            self.groups.iter().flat_map(|group| &group.rules).map(|rule| rule.definition.record.as_str());
        let own: HashSet<String> =
            recorded.chain(["ALERTS", "ALERTS_FOR_STATE"]).map(str::to_owned).collect();
        let signal = self.signal;
        move |labels| match signal {
            Signal::Line => model::OwnStream::of(Signal::Line, labels.as_ref()).is_none(),
            Signal::Sample => !labels.get(METRIC_NAME).is_some_and(|name| own.contains(name)),
            Signal::Span => true,
        }
    }

    fn selection(&self, matchers: &[Matcher], range: TimeRange) -> Selection {
        let all = Selection::new(self.tenant.clone(), self.signal, range, self.memory.clone());
        Selection { matchers: matchers.to_vec(), ..all }
    }

    /// Lists streams, with the lease on their memory.
    async fn streams(&self, matchers: &[Matcher]) -> Result<(Vec<StreamStats>, Lease)> {
        let streams = self.store.streams(self.selection(matchers, self.range).stream_query()).await?;
        let lease = self.memory.lease(streams.iter().map(StreamStats::held_bytes).sum())?;
        Ok((streams, lease))
    }

    async fn read_all(&self, mut trial: Trial, matchers: &[Matcher]) -> Result<Trial> {
        let mut runs = self.store.select(self.selection(matchers, self.range)).ready_chunks(RUNS_PER_JOB);
        let is_pushed = self.pushed_filter();
        while let Some(ready) = runs.next().await {
            let mut ready = ready.into_iter().collect::<Result<Vec<_>>>()?;
            ready.retain(|run| is_pushed(&run.stream.labels));
            let _lease = self.memory.lease(ready.iter().map(|run| run.rows.held_bytes()).sum())?;
            let job = move || {
                let added = ready
                    .into_iter()
                    .try_for_each(|run| trial.add(&run.stream.labels, &run.rows.into_plain(), 1.0));
                added.map(|()| trial)
            };
            trial = self.pool.run(job).await??;
        }
        Ok(trial)
    }

    /// Runs a weighted sample of `streams` through the rules. If time runs out, the pieces read so far are
    /// scaled up to represent all of them.
    async fn read_sample(&self, mut trial: Trial, streams: Arc<[StreamStats]>) -> Result<Trial> {
        let listed = streams.clone();
        let range = self.range;
        let bytes_max = self.read_bytes_max;
        let pieces = self.pool.run(move || pieces::choose(&listed, range, bytes_max)).await?;
        let planned = pieces.iter().map(Piece::represented_bytes).sum::<f64>();
        let mut done = 0.0;
        let mut reads =
            stream::iter(pieces).map(|piece: Piece| self.read_piece(piece)).buffered(PIECES_AT_ONCE);
        let deadline = self.step_deadline();
        while Instant::now() < deadline
            && let Ok(Some(read)) = timeout_at(deadline, reads.next()).await
        {
            let (piece, parts, _lease) = read?;
            done += piece.represented_bytes();
            let job = move || {
                parts
                    .iter()
                    .try_for_each(|rows| trial.add(&piece.labels, rows, piece.row_weight()))
                    .map(|()| trial)
            };
            trial = self.pool.run(job).await??;
        }
        drop(reads);
        if done == 0.0 {
            return Err(too_slow());
        }
        trial.scale(planned / done);
        let deadline = self.step_deadline();
        self.pool.run(move || trial.add_unread(&streams, deadline).map(|()| trial)).await?
    }

    /// Reads the rows of `piece` and keeps one per stride.
    fn read_piece(&self, piece: Piece) -> BoxFuture<'_, Result<(Piece, Vec<RowColumns>, Lease)>> {
        Box::pin(async move {
            let matchers: Result<Vec<_>> =
                piece.labels.iter().map(|(name, value)| Matcher::new(name, MatchOp::Equal, value)).collect();
            let mut runs = self.store.select(self.selection(&matchers?, piece.range));
            let mut parts = Vec::new();
            let mut lease = self.memory.lease(0)?;
            let mut position = 0;
            while let Some(run) = runs.try_next().await? {
                // Streams with further labels match too.
                if run.stream.labels == piece.labels {
                    let first = position;
                    let piece = piece.clone();
                    position += run.rows.len() as u64;
                    let rows = self.pool.run(move || piece.thin(&run.rows.into_plain(), first)).await?;
                    lease.grow(rows.held_bytes())?;
                    parts.push(rows);
                }
            }
            Ok((piece, parts, lease))
        })
    }

    fn warnings(&self, trial: &Trial, read_share: Option<f64>) -> Vec<String> {
        let mut warnings = trial.warnings.clone();
        if let Some(share) = read_share {
            warnings.push(format!(
                "The numbers are estimates from an even sample of {} log lines, samples or spans, which is \
                 {:.2} % of the data.",
                trial.read_rows,
                share * 100.0
            ));
            if trial.affected_rows < AFFECTED_ROWS_MIN {
                warnings.push(format!(
                    "The rule affects only {} items of the sample, so the estimate is rough. Choose a \
                     shorter time for exact numbers.",
                    trial.affected_rows
                ));
            }
        }
        if let Some(reason) = &trial.rejection {
            warnings.push(format!(
                "Some data counts as saved because it would be rejected after the rule: {reason}"
            ));
        }
        if self.signal.forms_traces() && self.rules.iter().any(|rule| rule.action == "sample") {
            warnings.push(
                "Span metrics, the SLOs that use them and TraceQL metrics would estimate their counts from the \
                 kept spans. The counts of rare failures or slow requests can be far off, so alerts may fire wrongly \
                 or not at all. Exclude such spans in the selector."
                    .to_owned(),
            );
        }
        if self.rules.iter().any(|rule| rule.action == "hash") {
            warnings.push(
                "The preview uses another key than pushes do, so stored hashes will differ from these."
                    .to_owned(),
            );
        }
        if trial
            .changed_streams()
            .any(|(labels, _)| labels.get(METRIC_NAME).is_some_and(model::span::is_span_metric))
        {
            warnings.push(
                "The numbers include span metrics. The rule does not apply to those that this server makes."
                    .to_owned(),
            );
        }
        warnings
    }
}

fn too_slow() -> Error {
    Error::unavailable("the preview takes too long; choose a shorter time or a narrower selector")
}

#[cfg(test)]
mod tests;
