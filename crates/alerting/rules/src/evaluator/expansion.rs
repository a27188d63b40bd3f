//! Expands the label and annotation templates for a rule's alerts, within the tenant's limits.
//!
//! A firing alert must be delivered, so the labels of all alerts are expanded first, and only they can fail
//! the evaluation by exceeding a limit. Annotations get the remaining budget, and are truncated beyond it.
//! The work is split into short jobs; between them, memory is charged, queries are evaluated and other
//! tenants can use the pool.

use super::GroupEvaluator;
use super::freeze::freezes;
use crate::alert::{ANNOTATION_COPIES, alert_bytes};
use crate::expand::{
    AlertTemplates, AlertTexts, Annotations, Expander, QueryResults, ResultSample, annotation_bytes,
    query_result_bytes,
};
use crate::expression::Expression;
use crate::group::ParsedRule;
use base::{Error, Result};
use model::Labels;
use quota::{Charge, Limit, limit};
use std::sync::Arc;
use std::time::{Duration, Instant};
use template::Outcome;

/// Maximum number of rounds in which the queries of an alert's templates are evaluated. A query can depend on the result of
/// another.
const QUERY_ROUNDS_MAX: usize = 10;

/// Memory of a query besides its text and its result, with room for an error.
const QUERY_BYTES: usize = 500;

/// Output size and run time after which an expansion job ends.
const JOB_BYTES_MAX: usize = 1 << 20;
const JOB_TIME_MAX: Duration = Duration::from_millis(50);

/// Time limit for expanding the labels of all alerts of a rule; their annotations get the same time again.
/// Waits and queries do not count.
const RULE_TIME_MAX: Duration = Duration::from_secs(10);

/// Total annotation size for one rule's alerts. It is exceeded if an alert would otherwise get less than
/// [`SHARE_BYTES_MIN`].
const RULE_BYTES_MAX: usize = 16 << 20;
const SHARE_BYTES_MIN: usize = 4 << 10;

/// Size of the annotations of an alert while memory is short.
const SHORT_BYTES: usize = 512;

/// Alerts of a rule in the order of their samples.
#[derive(Default)]
pub(super) struct ExpandedAlerts {
    pub texts: Vec<AlertTexts>,
    /// Number of alerts with a truncated annotation, and the reason for the last one.
    pub truncated: Option<(usize, String)>,
}

/// Memory that an evaluation needs. Memory up to the current size of the charge is always granted, so that the alerts of a rule
/// continue when other rules have used up the tenant's remaining memory.
pub(super) struct Reservation<'a> {
    pub charge: &'a mut Charge,
    pub bytes: usize,
}

impl Reservation<'_> {
    pub fn add(&mut self, more: usize) -> Result<()> {
        let bytes = self.bytes.saturating_add(more);
        self.charge.resize(self.charge.bytes().max(bytes as u64))?;
        self.bytes = bytes;
        Ok(())
    }

    /// Adds `more` bytes only if the tenant, which uses `used_bytes` now, would then use at most half of its memory limit.
    fn add_to_half(&mut self, more: usize, used_bytes: u64) -> Result<()> {
        let before = self.charge.bytes();
        let growth = (self.bytes.saturating_add(more) as u64).saturating_sub(before);
        // Test the limit by briefly charging enough to double the tenant's new total, then keep only the real
        // growth.
        self.charge.grow(used_bytes.saturating_add(2 * growth))?;
        self.charge.set(before + growth);
        self.add(more)
    }
}

/// Expands the templates for a sample, given with its index. Returns the output and its size in bytes.
type Expand<T> = Arc<dyn Fn(&mut Expander<'_>, &ResultSample, usize) -> Result<(T, usize)> + Send + Sync>;

struct Expansion<'a> {
    evaluator: &'a GroupEvaluator,
    templates: Arc<AlertTemplates>,
    samples: Arc<Vec<ResultSample>>,
    keeps_result_labels: bool,
    ts_ns: i64,
    size: Limit,
    queries: QueryResults,
    query_charge: Charge,
    spent: Duration,
}

impl GroupEvaluator {
    /// Executes the templates of a rule for each sample, with the queries in them.
    pub(super) async fn expand(
        &self,
        rule: &ParsedRule,
        samples: Vec<ResultSample>,
        ts_ns: i64,
        memory: &mut Reservation<'_>,
    ) -> Result<ExpandedAlerts> {
        let Some(mut expansion) = self.expansion(rule, samples, ts_ns) else {
            return Ok(ExpandedAlerts::default());
        };
        let extra_bytes = rule.link_bytes() + ANNOTATION_COPIES * expansion.templates.annotation_bytes_min();
        let labels = expansion.labels(memory, extra_bytes).await?;
        expansion.annotations(labels, memory).await
    }

    /// Executes only the templates of the labels.
    pub(super) async fn expand_labels(
        &self,
        rule: &ParsedRule,
        samples: Vec<ResultSample>,
        ts_ns: i64,
    ) -> Result<Vec<Labels>> {
        let Some(mut expansion) = self.expansion(rule, samples, ts_ns) else { return Ok(Vec::new()) };
        expansion.labels(&mut Reservation { charge: &mut self.new_charge(), bytes: 0 }, 0).await
    }

    fn expansion(&self, rule: &ParsedRule, samples: Vec<ResultSample>, ts_ns: i64) -> Option<Expansion<'_>> {
        let templates = rule.templates.clone().filter(|_| !samples.is_empty())?;
        let limits = self.limits();
        Some(Expansion {
            evaluator: self,
            templates,
            samples: Arc::new(samples),
            keeps_result_labels: rule.reads_logs_or_spans,
            ts_ns,
            size: limit!(limits.ruler_max_alert_size_bytes, bytes),
            queries: QueryResults::default(),
            query_charge: self.new_charge(),
            spent: Duration::ZERO,
        })
    }

    /// Evaluates a query in a template.
    async fn query(&self, text: String, ts_ns: i64) -> Result<Vec<ResultSample>> {
        let ambiguous = self.group.ambiguous;
        let expression = base::task::run_blocking(move || Expression::parse(&text, ambiguous)).await?;
        self.environment.engines.recording().instant(&self.scope, &expression, self.data_ns(ts_ns)).await
    }
}

impl Expansion<'_> {
    /// Labels of all alerts. Each alert is charged with `extra_bytes` more.
    async fn labels(&mut self, memory: &mut Reservation<'_>, extra_bytes: usize) -> Result<Vec<Labels>> {
        let size = self.size;
        let count = self.samples.len();
        let expand: Expand<Labels> = Arc::new(move |expander, sample, _| {
            let labels = expander.labels(sample, size)?;
            let bytes = alert_bytes(&labels) + extra_bytes;
            Ok((labels, bytes))
        });
        let mut all = Vec::with_capacity(count);
        while all.len() < count {
            if self.spent > RULE_TIME_MAX {
                return Err(Error::limit(format!(
                    "the label templates of {count} alerts take longer than {RULE_TIME_MAX:?}; simplify them"
                )));
            }
            let (labels, bytes) = self.next(all.len(), &expand).await?;
            memory
                .add(bytes)
                .map_err(|error| Error::limit(format!("cannot keep {count} alerts: {error}")))?;
            all.extend(labels);
        }
        Ok(all)
    }

    /// Adds annotations to the `labels` of all alerts.
    async fn annotations(
        &mut self,
        labels: Vec<Labels>,
        memory: &mut Reservation<'_>,
    ) -> Result<ExpandedAlerts> {
        let labels = Arc::new(labels);
        let count = self.samples.len();
        let evaluator = self.evaluator;
        let mut expanded = ExpandedAlerts { texts: Vec::with_capacity(count), truncated: None };
        // `shortage` is set once memory has run short, and holds the reduced byte limit per alert and the
        // reason to report.
        let mut bytes_left = RULE_BYTES_MAX;
        let mut shortage = None::<(usize, String)>;
        self.spent = Duration::ZERO;
        while expanded.texts.len() < count {
            let from = expanded.texts.len();
            let (bytes_max, reason) = self.allowance(bytes_left / (count - from), shortage.as_ref());
            let (annotations, bytes) =
                self.next(from, &self.annotation_job(labels.clone(), bytes_max)).await?;
            // The minimum size of the annotations was already charged with the labels.
            let more = bytes.saturating_sub(annotations.len() * self.templates.annotation_bytes_min());
            // Long annotations leave half of the memory free, for the alerts of other rules.
            let added = if more > annotations.len() * SHORT_BYTES {
                memory.add_to_half(ANNOTATION_COPIES * more, evaluator.charged_bytes())
            } else {
                memory.add(ANNOTATION_COPIES * more)
            };
            // Repeat the job with a smaller limit: first `SHORT_BYTES`, then 0. The output for 0 is accepted
            // in any case.
            if let Err(error) = added {
                let shorter = if bytes_max > SHORT_BYTES { SHORT_BYTES } else { 0 };
                shortage = Some((shorter, format!("memory is short: {error}")));
                if bytes_max > 0 {
                    continue;
                }
            }
            bytes_left = bytes_left.saturating_sub(bytes);
            let ended_with = |wanted| annotations.iter().filter(|(_, outcome)| *outcome == wanted).count();
            let long = ended_with(Outcome::TooLong);
            let slow = ended_with(Outcome::TooSlow);
            if long + slow > 0 {
                let before = expanded.truncated.take().map_or(0, |(count, _)| count);
                let reason =
                    if slow > 0 { "their templates are too slow; simplify them".to_owned() } else { reason };
                expanded.truncated = Some((before + long + slow, reason));
            }
            let texts = labels.iter().zip(self.samples.iter()).skip(from).zip(annotations);
            expanded.texts.extend(texts.map(|((labels, sample), (annotations, _))| AlertTexts {
                labels: labels.clone(),
                annotations,
                result_labels: self.keeps_result_labels.then(|| sample.labels.clone()),
            }));
        }
        Ok(expanded)
    }

    /// Returns the byte limit for the annotations of each of the next alerts, and the reason to report if
    /// they are truncated.
    fn allowance(&self, share_bytes: usize, shortage: Option<&(usize, String)>) -> (usize, String) {
        let share_bytes = share_bytes.max(SHARE_BYTES_MIN);
        let Limit { setting, value } = self.size;
        match shortage {
            _ if self.spent > RULE_TIME_MAX => {
                (0, format!("their templates take longer than {RULE_TIME_MAX:?} together; simplify them"))
            }
            Some(shortage) => shortage.clone(),
            None if self.size.allows(share_bytes as u64) => (
                share_bytes,
                format!("the alerts of a rule share {RULE_BYTES_MAX} bytes for annotations; shorten them"),
            ),
            None => {
                (share_bytes, format!("an alert may have {value} bytes; shorten them, or raise {setting}"))
            }
        }
    }

    fn annotation_job(&self, labels: Arc<Vec<Labels>>, bytes_max: usize) -> Expand<(Annotations, Outcome)> {
        let alert_bytes_max = if self.size.value == 0 { usize::MAX } else { self.size.value as usize };
        Arc::new(move |expander, sample, at| {
            let label_bytes = labels.get(at).map_or(0, |labels| labels.bytes().len());
            let bytes_max = bytes_max.min(alert_bytes_max.saturating_sub(label_bytes));
            let (annotations, outcome) = expander.annotations(sample, bytes_max);
            let bytes = annotation_bytes(&annotations);
            Ok(((annotations, outcome), bytes))
        })
    }

    /// Expands the sample at `from` and as many following ones as fit into one job. Returns their output with
    /// its size.
    ///
    /// Templates run synchronously and cannot wait for a query. A job therefore records the queries that it
    /// lacks. These are evaluated here, and the job is repeated if it produced nothing, for at most
    /// `QUERY_ROUNDS_MAX` rounds.
    async fn next<T: Send + 'static>(&mut self, from: usize, expand: &Expand<T>) -> Result<(Vec<T>, usize)> {
        let evaluator = self.evaluator;
        let ts_ns = self.ts_ns;
        let mut round = 0;
        loop {
            round += 1;
            let is_last = round == QUERY_ROUNDS_MAX || self.spent > RULE_TIME_MAX;
            let templates = self.templates.clone();
            let samples = self.samples.clone();
            let expand = expand.clone();
            let external = evaluator.environment.external.clone();
            let mut queries = std::mem::take(&mut self.queries);
            let turn = evaluator.share.templates.acquire().await;
            let job = evaluator.environment.pool.run(move || {
                let started = Instant::now();
                let expander = Expander::new(&templates, &external, ts_ns, &mut queries);
                let output = run_job(expander, &samples, from, is_last, &expand);
                (output, queries, started.elapsed())
            });
            let (output, queries, spent) = job.await?;
            drop(turn);
            (self.queries, self.spent) = (queries, self.spent + spent);
            let missing = self.queries.take_missing();
            for text in missing.into_iter().filter(|_| !is_last) {
                self.add_query(text).await?;
            }
            let (output, bytes) = output?;
            if !output.is_empty() {
                return Ok((output, bytes));
            }
        }
    }

    /// Evaluates a query of a template. If its result does not fit in memory, the expanded text shows an
    /// error. Missing data freezes the rule instead, because an error text in a label would end the alert and
    /// start another one.
    async fn add_query(&mut self, text: String) -> Result<()> {
        if self.query_charge.grow((QUERY_BYTES + 2 * text.len()) as u64).is_err() {
            return Ok(());
        }
        let result = match self.evaluator.query(text.clone(), self.ts_ns).await {
            Ok(samples) => self.query_charge.grow(query_result_bytes(&samples) as u64).map(|()| samples),
            Err(error) if freezes(&error) => return Err(error),
            Err(error) => Err(error),
        };
        self.queries.insert(text, result);
        Ok(())
    }
}

/// Expands samples starting at `from`, until the job reaches its limits or a sample needs a query result. If
/// `is_last`, the first sample is accepted even without its query result.
fn run_job<T>(
    mut expander: Expander<'_>,
    samples: &[ResultSample],
    from: usize,
    is_last: bool,
    expand: &Expand<T>,
) -> Result<(Vec<T>, usize)> {
    let started = Instant::now();
    let mut output = Vec::new();
    let mut bytes = 0;
    for (at, sample) in samples.iter().enumerate().skip(from) {
        let result = expand(&mut expander, sample, at);
        if expander.misses_query() && !(is_last && at == from) {
            break;
        }
        let (expanded, more) = result?;
        output.push(expanded);
        bytes += more;
        if bytes > JOB_BYTES_MAX || started.elapsed() > JOB_TIME_MAX {
            break;
        }
    }
    Ok((output, bytes))
}
