//! The sampling policy of a receiver: keeps failed and slow traces, and a share of the rest.
//!
//! The decision depends on a hash of the trace id, so all agents keep the same traces. Errors and durations
//! count only if this agent has seen them; in a group, it sees all spans of its traces. With a span budget,
//! the share adapts to the load.

use super::budget::SpanBudget;
use super::queue::TraceChoice;
use crate::spans::spans;
use agent_config::TraceSamplingConfig;
use base::unit::SECOND_NS;
use model::Tenant;
use model::stream::fingerprint;
use otel_processors::steps::tail::{TraceKey, trace_key};
use otel_processors::steps::verdict::Verdict;
use std::collections::HashMap;
use wire::WireError;

/// Number of hash buckets, which sets the resolution of the sampling rate.
const SHARES: u64 = 10_000;

/// Facts about recent traces, and the share of the ordinary ones that is kept.
pub struct Shares {
    config: TraceSamplingConfig,
    traces: HashMap<TraceKey, Trace>,
    /// Share of ordinary traces that is kept, from 0 to 1.
    share: f64,
    budget: Option<SpanBudget>,
    /// Spans of notable traces in this round.
    notable_spans: u64,
}

/// Facts about a trace.
struct Trace {
    has_error: bool,
    start_ns: u64,
    end_ns: u64,
    seen_ns: i64,
    /// The probabilistic decision for this trace, once made. Later spans reuse it, even if the share has
    /// changed.
    verdict: Option<Verdict>,
}

impl Shares {
    /// Creates the policy; `None` if the settings keep all traces.
    pub fn new(config: &TraceSamplingConfig) -> Option<Self> {
        let share = (config.percent / 100.0).clamp(0.0, 1.0);
        let budget = (config.spans_per_second > 0).then(|| SpanBudget::new(config.spans_per_second, share));
        (share < 1.0 || budget.is_some()).then(|| Self {
            config: config.clone(),
            traces: HashMap::new(),
            share,
            budget,
            notable_spans: 0,
        })
    }

    /// Whether a trace has an error or is slow.
    fn is_notable(&self, key: TraceKey) -> bool {
        self.traces.get(&key).is_some_and(|trace| {
            let slower_ns = u64::try_from(self.config.slower_than.ns()).unwrap_or(0);
            trace.has_error || (slower_ns > 0 && trace.end_ns.saturating_sub(trace.start_ns) >= slower_ns)
        })
    }

    /// Decides on an ordinary trace by the hash of its id. With a share of 0.1, the buckets 0 to 999 are
    /// kept.
    fn draw(&mut self, key: TraceKey, trace_id: &[u8]) -> Verdict {
        let shares = (self.share * SHARES as f64) as u64;
        let draw = || {
            let hash = fingerprint(trace_id);
            // The fraction places the trace within its hash bucket.
            let position = (hash % SHARES) as f64 + hash as f64 / u64::MAX as f64;
            Verdict::new(hash % SHARES < shares, shares as f64 / SHARES as f64, position / SHARES as f64)
        };
        match self.traces.get_mut(&key) {
            Some(trace) => *trace.verdict.get_or_insert_with(draw),
            None => draw(),
        }
    }
}

impl TraceChoice for Shares {
    fn note(&mut self, tenant: Option<&Tenant>, body: &[u8], now_ns: i64) -> Result<u64, WireError> {
        let mut count = 0;
        spans(body, &mut |span| {
            count += 1;
            let new = Trace { has_error: false, start_ns: u64::MAX, end_ns: 0, seen_ns: 0, verdict: None };
            let trace = self.traces.entry(trace_key(tenant, span.trace_id)).or_insert(new);
            trace.has_error |= span.has_error;
            trace.start_ns = trace.start_ns.min(span.start_ns);
            trace.end_ns = trace.end_ns.max(span.end_ns);
            trace.seen_ns = now_ns;
        })?;
        Ok(count)
    }

    fn begin_round(&mut self, spans: u64, now_ns: i64) {
        self.notable_spans = 0;
        if let Some(budget) = &mut self.budget {
            self.share = budget.share(spans, now_ns);
        }
    }

    fn verdict(&mut self, tenant: Option<&Tenant>, trace_id: &[u8], _: i64) -> Verdict {
        let key = trace_key(tenant, trace_id);
        let is_notable = self.is_notable(key);
        self.notable_spans += u64::from(is_notable);
        let verdict = if is_notable { Verdict::Kept } else { self.draw(key, trace_id) };
        if self.config.record_probability { verdict } else { verdict.unrecorded() }
    }

    fn end_round(&mut self, now_ns: i64) {
        if let Some(budget) = &mut self.budget {
            budget.note_notable(self.notable_spans, now_ns);
        }
        // Late spans follow the decision on their trace for a while.
        let wait_ns = self.config.decision_wait.ns();
        self.traces.retain(|_, trace| now_ns.saturating_sub(trace.seen_ns) < 3 * wait_ns.max(SECOND_NS));
    }

    fn traces(&self) -> usize {
        self.traces.len()
    }
}
