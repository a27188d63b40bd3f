//! The selections that find errors.

use crate::Reader;
use crate::collector::Collector;
use crate::context::USER_ATTRIBUTES;
use base::Result;
use futures_util::TryStreamExt as _;
use model::time::rfc3339;
use model::{
    DETECTED_LEVEL, Direction, LineFilter, MatchOp, Matcher, Needle, Predicate, Reduction, Run, ScanStats,
    Selection, Signal, SpanFields, TimeRange,
};
use query::shared::engine::check_scanned_bytes;
use std::sync::Arc;

const ERROR_LEVELS: &str = "(?i)error|fatal|critical|crit|severe|panic|dpanic|alert|emerg|emergency";

/// Texts of which a crash has one. Runtimes print crashes without a level.
const CRASH_TEXTS: [&str; 6] =
    ["Traceback (most recent", "panic: ", "panicked at ", "\tat ", "   at ", "\ngoroutine "];

/// Rows after which a selection stops. Spans come in columns, and most are skipped at a glance.
const LINES_MAX: usize = 5_000_000;
const SPANS_MAX: usize = 50_000_000;

/// Rows that are given to the pool at once.
const BATCH_ROWS: usize = 2048;

/// What a scan reads.
pub struct Scope {
    /// Empty for all services.
    pub services: Vec<String>,
    pub has_logs: bool,
    pub has_spans: bool,
    pub stats: Arc<ScanStats>,
}

impl Scope {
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

pub fn service_label(signal: Signal) -> &'static str {
    if signal == Signal::Span { "resource.service.name" } else { "service_name" }
}

/// Predicates of selections that share no line, each with whether its lines are errors only if they have a stack trace.
fn line_selections() -> Result<[(Vec<Predicate>, bool); 4]> {
    let test = |name, op, value| Matcher::new(name, op, value).map(Predicate::Metadata);
    let other_level = test(DETECTED_LEVEL, MatchOp::NotRegex, ERROR_LEVELS)?;
    let (no_type, no_message) =
        (test("exception_type", MatchOp::Equal, "")?, test("exception_message", MatchOp::Equal, "")?);
    let any = CRASH_TEXTS.iter().map(|text| Needle::text(text.as_bytes())).collect();
    let crash = Predicate::Line(LineFilter { negated: false, any });
    Ok([
        (vec![test(DETECTED_LEVEL, MatchOp::Regex, ERROR_LEVELS)?], false),
        (vec![test("exception_type", MatchOp::NotEqual, "")?, other_level.clone()], false),
        (vec![test("exception_message", MatchOp::NotEqual, "")?, no_type.clone(), other_level], false),
        (vec![test(DETECTED_LEVEL, MatchOp::Regex, "unknown|")?, crash, no_type, no_message], true),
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
        for tenant in self.tenants.iter().filter(|_| range.start_ns < range.end_ns) {
            let selection = |signal| -> Result<Selection> {
                Ok(Selection {
                    matchers: scope.matchers(signal)?,
                    direction: Direction::Backward,
                    stats: scope.stats.clone(),
                    ..Selection::new(tenant.clone(), signal, range, self.memory.clone())
                })
            };
            for (predicates, needs_stack) in line_selections()?.into_iter().filter(|_| scope.has_logs) {
                let lines = Selection { predicates, ..selection(Signal::Line)? };
                collector = self.read(collector, lines, needs_stack).await?;
            }
            if scope.has_spans {
                let reduction = Reduction {
                    names: Some(USER_ATTRIBUTES.map(str::to_owned).into()),
                    spans: Some(SpanFields { details: true, ..SpanFields::default() }),
                    ..Reduction::default()
                };
                let spans = Selection { reduction: Some(Arc::new(reduction)), ..selection(Signal::Span)? };
                collector = self.read(collector, spans, false).await?;
            }
        }
        Ok(collector)
    }

    async fn read(
        &self,
        mut collector: Collector,
        selection: Selection,
        needs_stack: bool,
    ) -> Result<Collector> {
        let (signal, stats) = (selection.signal, selection.stats.clone());
        let (rows_max, noun) =
            if signal == Signal::Span { (SPANS_MAX, "Spans") } else { (LINES_MAX, "Log lines") };
        let mut runs = self.stores[signal].select(selection);
        let (mut rows, mut is_done) = (0, false);
        while !is_done {
            let (mut batch, batch_end): (Vec<Run>, _) = (Vec::new(), rows + BATCH_ROWS);
            let mut held = self.memory.lease(0)?;
            while !is_done && rows < batch_end {
                let run = runs.try_next().await?;
                is_done = run.is_none();
                let Some(run) = run else { break };
                held.grow(run.rows.held_bytes())?;
                rows += run.rows.len();
                if rows >= rows_max {
                    (is_done, collector.is_cut_short) = (true, true);
                    if !collector.is_looking_back {
                        let time = rfc3339(run.bound_ns);
                        collector.note(format!("{noun} before {time} were not read: there are more than {rows_max}. Choose a service or a shorter range."));
                    }
                }
                batch.push(run);
            }
            // The look-back has a smaller limit of its own, at which it ends without an error.
            if !collector.is_looking_back {
                check_scanned_bytes(&stats, &self.limits)?;
            }
            let add = move || {
                batch.into_iter().try_for_each(|run| collector.add_run(signal, run, needs_stack))?;
                Ok::<_, base::Error>(collector)
            };
            collector = self.pool.run(add).await??;
        }
        Ok(collector)
    }
}
