//! `tail_sampling`: decides on whole traces by policies.
//!
//! Spans are not kept here. Each is looked at once, when it arrives, and leaves a few facts about its trace, from which the policies
//! decide later. The caller keeps the requests until then.

mod policy;
mod span_test;

use super::settings::Settings;
use crate::data::Telemetry;
use base::unit::{ByteSize, Period};
use base::{Error, Result};
use policy::{Decision, Policy};
use serde_json::Value;
use span_test::SpanTest;
use std::collections::{HashMap, VecDeque};

/// Most decisions that are remembered for late spans.
const DECISIONS_MAX: usize = 1_000_000;

type TraceId = [u8; 16];

/// The processor `tail_sampling`.
#[derive(Debug)]
pub struct TailSampler {
    /// Time in which the spans of a trace must arrive.
    pub decision_wait: Period,
    /// Maximum size of the spans that wait.
    pub memory: ByteSize,
    /// Policies that drop traces come first, so that no rate is used up for these.
    policies: Vec<Policy>,
    tests: Vec<SpanTest>,
    stops_at_first_match: bool,
    /// Larger traces are dropped; 0 if none is.
    trace_bytes_max: u64,
    /// Traces with spans that wait.
    open: HashMap<TraceId, TraceFacts>,
    /// Decisions for spans that come when no other of their trace waits.
    decisions: HashMap<TraceId, bool>,
    /// Keys of `decisions`, the oldest first.
    decided: VecDeque<TraceId>,
    decisions_max: usize,
}

/// Facts that the spans of a trace have shown.
#[derive(Debug)]
struct TraceFacts {
    /// Whether a span has passed each of the tests.
    passed: Vec<bool>,
    is_kept: Option<bool>,
    /// Spans for which nobody has asked yet.
    waiting: u64,
    spans: u64,
    bytes: u64,
    start_ns: u64,
    end_ns: u64,
}

impl TailSampler {
    /// The processor with the keys of the Collector, and `memory`.
    ///
    /// # Errors
    /// Settings that it does not have, or cannot use.
    pub fn new(settings: &Value) -> Result<Self> {
        let settings = &mut Settings::new(settings)?;
        let mut tests = Vec::new();
        let policies = settings.sections("policies")?.into_iter();
        let policies = policies.map(|keys| Policy::read(keys, &mut tests, 0).map(|(_, policy)| policy));
        let mut policies = policies.collect::<Result<Vec<_>, _>>()?;
        policies.sort_by_key(|policy| !matches!(policy, Policy::Drop(_)));
        let mut cache = settings.section("decision_cache")?;
        let cached = cache.take::<usize>("sampled_cache_size")?;
        let cached = cached.saturating_add(cache.take("non_sampled_cache_size")?);
        cache.finish()?;
        let strategy: String = settings.take("sampling_strategy")?;
        if !["", "trace-complete"].contains(&strategy.as_str()) {
            return Err(Error::invalid(format!(
                "the agent has only the sampling_strategy trace-complete, not {strategy:?}"
            )));
        }
        // These say where spans wait, and let decisions be made earlier, with fewer spans.
        settings.skip(&[
            "expected_new_traces_per_sec",
            "block_on_overflow",
            "decision_wait_after_root_received",
            "drop_pending_traces_on_shutdown",
            "tail_storage",
        ]);
        let sampler = Self {
            decision_wait: settings.optional("decision_wait")?.unwrap_or(Period::seconds(30)),
            memory: settings.optional("memory")?.unwrap_or(ByteSize(256 << 20)),
            policies,
            tests,
            stops_at_first_match: settings.take("sample_on_first_match")?,
            trace_bytes_max: settings.take("maximum_trace_size_bytes")?,
            open: HashMap::new(),
            decisions: HashMap::new(),
            decided: VecDeque::new(),
            decisions_max: cached
                .max(settings.optional("num_traces")?.unwrap_or(0))
                .clamp(50_000, DECISIONS_MAX),
        };
        settings.finish()?;
        Ok(sampler)
    }

    /// Looks at the spans of a request.
    pub fn note(&mut self, data: Telemetry<'_>, now_ns: i64) {
        let Self { tests, open, decisions, .. } = self;
        // The new binding shortens the lifetime of the request to that of the tests, from which conditions borrow.
        let mut data: Telemetry<'_> = data;
        for group in &mut data.resources {
            for scope in &mut group.scopes {
                for span in &mut scope.items {
                    let id = trace_id(&span.text(1));
                    let facts = open.entry(id).or_insert_with(|| TraceFacts {
                        passed: vec![false; tests.len()],
                        is_kept: decisions.get(&id).copied(),
                        waiting: 0,
                        spans: 0,
                        bytes: 0,
                        start_ns: u64::MAX,
                        end_ns: 0,
                    });
                    facts.waiting += 1;
                    if facts.is_kept.is_some() {
                        continue;
                    }
                    facts.spans += 1;
                    facts.bytes += span.received_bytes() as u64;
                    facts.start_ns = facts.start_ns.min(span.number(7));
                    facts.end_ns = facts.end_ns.max(span.number(8));
                    for (test, passed) in tests.iter().zip(&mut facts.passed) {
                        *passed = *passed || test.holds(&mut group.resource, &mut scope.scope, span, now_ns);
                    }
                }
            }
        }
    }

    /// Whether a span goes on, to be asked once for each that was noted. The first span of a trace decides, and the others follow.
    pub fn keeps(&mut self, id: &[u8], now_ns: i64) -> bool {
        let id = trace_id(id);
        let Some(mut facts) = self.open.remove(&id) else { return false };
        let is_kept = facts.is_kept.unwrap_or_else(|| self.decide(&id, &facts, now_ns));
        (facts.is_kept, facts.waiting) = (Some(is_kept), facts.waiting - 1);
        if facts.waiting > 0 {
            self.open.insert(id, facts);
        } else if self.decisions.insert(id, is_kept).is_none() {
            self.decided.push_back(id);
            if self.decided.len() > self.decisions_max {
                self.decided.pop_front().map(|oldest| self.decisions.remove(&oldest));
            }
        }
        is_kept
    }

    /// Number of traces with spans that wait.
    pub fn open_traces(&self) -> usize {
        self.open.len()
    }

    fn decide(&mut self, id: &TraceId, facts: &TraceFacts, now_ns: i64) -> bool {
        if self.trace_bytes_max > 0 && facts.bytes > self.trace_bytes_max {
            return false;
        }
        let mut is_kept = false;
        for policy in &mut self.policies {
            match policy.decide(id, facts, now_ns) {
                Decision::Dropped => return false,
                Decision::Sampled if self.stops_at_first_match => return true,
                Decision::Sampled => is_kept = true,
                Decision::NotSampled => {}
            }
        }
        is_kept
    }
}

fn trace_id(bytes: &[u8]) -> TraceId {
    let mut id = TraceId::default();
    id.iter_mut().zip(bytes).for_each(|(to, from)| *to = *from);
    id
}

#[cfg(test)]
mod tests;
