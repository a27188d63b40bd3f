//! Scans the stores for errors.
//!
//! Log lines are read with four disjoint selections: lines with an error level, other lines with
//! `exception_type`, other lines with only `exception_message`, and the remaining lines whose text suggests
//! an error. Spans are read with one selection. Each selection is passed to the `Collector` in batches,
//! newest first, until it ends or reaches a limit.

use crate::Reader;
use crate::collector::Collector;
use crate::context::{service_label, user_attributes};
use base::{Lease, Result};
use exceptions::{FINGERPRINT_FIELD, error_texts};
use futures_util::TryStreamExt as _;
use model::time::rfc3339;
use model::{
    DETECTED_LEVEL, Direction, LineFilter, MatchOp, Matcher, Needle, Predicate, Reduction, Run, RunStream,
    ScanStats, Selection, Signal, SpanFields, TimeRange,
};
use query_shared::engine::check_scanned_bytes;
use std::sync::Arc;

const ERROR_LEVELS: &str = "(?i)error|fatal|critical|crit|severe|panic|dpanic|alert|emerg|emergency";

/// Number of rows after which a selection stops. The limit for spans is higher, because they are columnar and most are skipped cheaply.
const LINES_MAX: usize = 5_000_000;
const SPANS_MAX: usize = 50_000_000;

/// Number of rows passed to the pool at once.
const BATCH_ROWS: usize = 2048;

/// The part of the data that a scan reads.
pub struct Scope {
    /// Empty for all services.
    pub services: Vec<String>,
    pub has_logs: bool,
    /// Spans that began earlier are not read.
    pub spans_since_ns: i64,
    /// Time at which a look-back stops.
    pub deadline_ns: i64,
    /// The work of a look-back, which is limited as a whole.
    pub stats: Arc<ScanStats>,
}

impl Scope {
    /// The scope of `service`, or of all services if it is empty.
    pub fn of_service(service: &str, has_logs: bool, spans_since_ns: i64) -> Self {
        let services = Vec::from_iter((!service.is_empty()).then(|| service.to_owned()));
        Self { services, has_logs, spans_since_ns, deadline_ns: i64::MAX, stats: Arc::default() }
    }

    pub fn matchers(&self, signal: Signal) -> Result<Vec<Matcher>> {
        let name = service_label(signal);
        Ok(match &self.services[..] {
            [] => Vec::new(),
            [service] => vec![Matcher::new(name, MatchOp::Equal, service)?],
            services => {
                let escaped: Vec<String> =
                    services.iter().map(|service| regex_syntax::escape(service)).collect();
                vec![Matcher::new(name, MatchOp::Regex, &escaped.join("|"))?]
            }
        })
    }
}

/// Returns the predicates of four disjoint line selections. Each comes with a flag that is set if the metadata of its lines does not
/// indicate an error.
fn line_selections() -> Result<[(Vec<Predicate>, bool); 4]> {
    let test = |name, op, value| Matcher::new(name, op, value).map(Predicate::Metadata);
    let other_level = test(DETECTED_LEVEL, MatchOp::NotRegex, ERROR_LEVELS)?;
    let no_type = test("exception_type", MatchOp::Equal, "")?;
    let no_message = test("exception_message", MatchOp::Equal, "")?;
    let any = error_texts().map(|text| Needle::text(text.as_bytes())).collect();
    let crash = Predicate::Line(LineFilter { negated: false, any });
    Ok([
        (vec![test(DETECTED_LEVEL, MatchOp::Regex, ERROR_LEVELS)?], false),
        (vec![test("exception_type", MatchOp::NotEqual, "")?, other_level.clone()], false),
        (
            vec![test("exception_message", MatchOp::NotEqual, "")?, no_type.clone(), other_level.clone()],
            false,
        ),
        (vec![other_level, crash, no_type, no_message], true),
    ])
}

impl Reader {
    /// Gives the errors of `range` to `collector`, the newest first, and log lines before spans.
    pub(crate) async fn scan(
        &self,
        mut collector: Collector,
        range: TimeRange,
        scope: &Scope,
    ) -> Result<Collector> {
        let is_looking_back = collector.is_looking_back;
        for tenant in self.tenants.iter().filter(|_| range.start_ns < range.end_ns) {
            let selection = |signal| -> Result<Selection> {
                Ok(Selection {
                    matchers: scope.matchers(signal)?,
                    direction: Direction::Backward,
                    // Several selections scan the same lines, so the limit on scanned bytes applies to each one separately.
                    stats: if is_looking_back { scope.stats.clone() } else { Arc::default() },
                    ..Selection::new(tenant.clone(), signal, range, self.memory.clone())
                })
            };
            for (predicates, has_no_level) in line_selections()?.into_iter().filter(|_| scope.has_logs) {
                let lines = Selection { predicates, ..selection(Signal::Line)? };
                collector = self.read(collector, lines, scope, has_no_level).await?;
            }
            if scope.spans_since_ns < range.end_ns {
                let range = TimeRange::new(range.start_ns.max(scope.spans_since_ns), range.end_ns);
                let reduction = Reduction {
                    names: Some(user_attributes().chain([FINGERPRINT_FIELD]).map(str::to_owned).collect()),
                    spans: Some(SpanFields {
                        details: true,
                        durations: true,
                        parents: true,
                        ..SpanFields::default()
                    }),
                    ..Reduction::default()
                };
                let spans =
                    Selection { range, reduction: Some(Arc::new(reduction)), ..selection(Signal::Span)? };
                collector = self.read(collector, spans, scope, false).await?;
            }
        }
        Ok(collector)
    }

    /// Reads one selection. A failure before the range only ends the look-back, because the range itself can still be answered.
    async fn read(
        &self,
        mut collector: Collector,
        selection: Selection,
        scope: &Scope,
        has_no_level: bool,
    ) -> Result<Collector> {
        let signal = selection.signal;
        let stats = selection.stats.clone();
        let range = selection.range;
        let (rows_max, noun) = match signal {
            Signal::Line | Signal::Sample => (LINES_MAX, "Log lines"),
            Signal::Span => (SPANS_MAX, "Spans"),
        };
        let mut runs = self.stores[signal].select(selection);
        let mut rows = 0;
        loop {
            if collector.is_looking_back && (collector.is_cut_short || self.is_exhausted(scope)) {
                collector.is_cut_short = true;
                return Ok(collector);
            }
            let (batch, _held) = match self.next_batch(&mut runs).await {
                Ok(batch) => batch,
                Err(error) => return collector.fail(error),
            };
            let Some(bound_ns) = batch.last().map(|run| run.bound_ns) else { return Ok(collector) };
            let batch_rows: usize = batch.iter().map(|run| run.rows.len()).sum();
            let add = move || match batch
                .into_iter()
                .try_for_each(|run| collector.add_run(signal, run, has_no_level))
            {
                Ok(()) => Ok(collector),
                Err(error) => collector.fail(error),
            };
            collector = self.pool.run(add).await??;
            rows += batch_rows;
            if batch_rows < BATCH_ROWS {
                return Ok(collector);
            }
            let has_exceeded_limit =
                !collector.is_looking_back && check_scanned_bytes(&stats, &self.limits).is_err();
            if rows >= rows_max || has_exceeded_limit {
                collector.is_cut_short = true;
                collector.gaps.has_exceeded_limit |= has_exceeded_limit;
                let reason = if has_exceeded_limit {
                    "the scan has reached the limit max_querier_bytes_read".to_owned()
                } else {
                    format!("there are more than {rows_max}")
                };
                if !collector.is_looking_back {
                    let from = rfc3339(range.start_ns);
                    let to = rfc3339(bound_ns);
                    collector.note(format!(
                        "{noun} from {from} to {to} were not all read: {reason}. Choose a service or a shorter range."
                    ));
                }
                return Ok(collector);
            }
        }
    }

    /// The next runs with their memory. They have fewer than [`BATCH_ROWS`] rows only at the end.
    async fn next_batch(&self, runs: &mut RunStream) -> Result<(Vec<Run>, Lease)> {
        let mut batch = Vec::new();
        let mut held = self.memory.lease(0)?;
        let mut rows = 0;
        while rows < BATCH_ROWS
            && let Some(run) = runs.try_next().await?
        {
            held.grow(run.rows.held_bytes())?;
            rows += run.rows.len();
            batch.push(run);
        }
        Ok((batch, held))
    }

    fn is_exhausted(&self, scope: &Scope) -> bool {
        self.clock.now_ns() > scope.deadline_ns || check_scanned_bytes(&scope.stats, &self.limits).is_err()
    }
}
