//! `tail_sampling`: decides on whole traces by policies.
//!
//! The sampler stores no spans. `note` inspects each span when it arrives, and updates a few facts about its
//! trace. The caller holds the requests during `decision_wait`, and then calls `verdict` for each span. The
//! first such call for a trace applies the policies to its facts. The decision is remembered for spans that
//! arrive late.

mod policy;
mod probability;
mod span_test;

use super::settings::Settings;
use super::verdict::Verdict;
use crate::data::Telemetry;
use base::unit::{ByteSize, Period};
use base::{Error, Result};
use config::keys::Harmless;
use model::Tenant;
use policy::{Decision, Policy};
use serde_json::Value;
use span_test::SpanTest;
use std::collections::{HashMap, VecDeque};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128_with_seed};

/// Maximum number of decisions that are remembered for late spans.
const DECISIONS_MAX: usize = 1_000_000;

const HARMLESS: Harmless = &[
    ("expected_new_traces_per_sec", "it only reserves memory"),
    ("block_on_overflow", "the agent drops no trace for lack of memory"),
    (
        "decision_wait_after_root_received",
        "the agent waits for all of decision_wait, and so sees at least the same spans",
    ),
    ("drop_pending_traces_on_shutdown", "the agent applies the policies to the waiting traces when it stops"),
    ("tail_storage", "waiting spans are always on the agent's disk"),
];

type TraceId = [u8; 16];

/// Identifies a trace among those of all tenants.
pub type TraceKey = u128;

/// Returns the key of a trace. Senders choose the IDs, so one tenant must not decide on the traces of another by using theirs.
pub fn trace_key(tenant: Option<&Tenant>, id: &[u8]) -> TraceKey {
    xxh3_128_with_seed(id, tenant.map_or(0, |tenant| xxh3_64(tenant.as_str().as_bytes())))
}

/// The processor `tail_sampling`.
#[derive(Debug)]
pub struct TailSampler {
    /// Time in which the spans of a trace must arrive.
    pub decision_wait: Period,
    /// Maximum size of the spans that wait.
    pub memory: ByteSize,
    /// How long a dropped trace is still sent if an error log line or an exemplar refers to it. The Collector
    /// has no such setting.
    pub reference_wait: Period,
    /// Maximum size of the spans that are held for that time.
    pub reference_memory: ByteSize,
    /// The policies, with those that drop traces first, so that dropped traces use up no rate limit.
    policies: Vec<Policy>,
    tests: Vec<SpanTest>,
    stops_at_first_match: bool,
    /// Whether trace states get the probability with which their trace was kept.
    records_probability: bool,
    /// Traces with more bytes are dropped. 0 means no limit.
    trace_bytes_max: u64,
    /// Traces with spans that wait.
    open: HashMap<TraceKey, TraceFacts>,
    /// Decisions on traces that have no waiting spans left. They apply to spans that arrive late.
    decisions: HashMap<TraceKey, Verdict>,
    /// Keys of `decisions`, the oldest first.
    decided: VecDeque<TraceKey>,
    decisions_max: usize,
}

/// Facts that the spans of a trace have shown.
#[derive(Debug)]
struct TraceFacts {
    /// Whether a span has passed each of the tests.
    passed: Vec<bool>,
    verdict: Option<Verdict>,
    /// Number of spans whose verdict has not been requested yet.
    waiting: u64,
    spans: u64,
    bytes: u64,
    start_ns: u64,
    end_ns: u64,
}

impl TailSampler {
    /// The processor with the keys of the Collector, `memory`, `record_probability`, `reference_wait` and `reference_memory`.
    ///
    /// # Errors
    /// Settings that it does not have, or cannot use.
    pub fn new(settings: &Value) -> Result<Self> {
        Settings::read(settings, Self::read)
    }

    fn read(settings: &Settings) -> Result<Self> {
        let mut tests = Vec::new();
        let mut policies =
            settings.each("policies", |keys| Policy::read(keys, &mut tests, 0).map(|named| named.policy));
        policies.sort_by_key(|policy| !matches!(policy, Policy::Drop(_)));
        let cache = settings.section("decision_cache");
        let cached = cache.take::<usize>("sampled_cache_size");
        let cached = cached.saturating_add(cache.take("non_sampled_cache_size"));
        let strategy: String = settings.take("sampling_strategy");
        if !["", "trace-complete"].contains(&strategy.as_str()) {
            return Err(Error::invalid(format!(
                "the agent has only the sampling_strategy trace-complete, not {strategy:?}"
            )));
        }
        settings.allow(HARMLESS);
        let sampler = Self {
            decision_wait: settings.optional("decision_wait").unwrap_or(Period::seconds(30)),
            memory: settings.optional("memory").unwrap_or(ByteSize(256 << 20)),
            reference_wait: settings.optional("reference_wait").unwrap_or(Period(0)),
            reference_memory: settings.optional("reference_memory").unwrap_or(ByteSize(32 << 20)),
            policies,
            tests,
            stops_at_first_match: settings.take("sample_on_first_match"),
            records_probability: settings.optional("record_probability").unwrap_or(true),
            trace_bytes_max: settings.take("maximum_trace_size_bytes"),
            open: HashMap::new(),
            decisions: HashMap::new(),
            decided: VecDeque::new(),
            decisions_max: cached
                .max(settings.optional("num_traces").unwrap_or(0))
                .clamp(50_000, DECISIONS_MAX),
        };
        Ok(sampler)
    }

    /// Updates the facts of the traces in a request. It reads the span fields 1 (trace ID), 7 (start time)
    /// and 8 (end time).
    pub fn note(&mut self, tenant: Option<&Tenant>, data: Telemetry<'_>, now_ns: i64) {
        let Self { tests, open, decisions, .. } = self;
        // The new binding shortens the lifetime of the request to that of the tests, from which conditions borrow.
        let mut data: Telemetry<'_> = data;
        for group in &mut data.resources {
            for scope in &mut group.scopes {
                for span in &mut scope.items {
                    let id = trace_key(tenant, &span.text(1));
                    let facts = open.entry(id).or_insert_with(|| TraceFacts {
                        passed: vec![false; tests.len()],
                        verdict: decisions.get(&id).copied(),
                        waiting: 0,
                        spans: 0,
                        bytes: 0,
                        start_ns: u64::MAX,
                        end_ns: 0,
                    });
                    facts.waiting += 1;
                    if facts.verdict.is_some() {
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

    /// Returns the decision on the trace of a span. It must be called exactly once for each span that was noted. The decision is
    /// made at the first call for a trace, and later calls return the same one.
    pub fn verdict(&mut self, tenant: Option<&Tenant>, id: &[u8], now_ns: i64) -> Verdict {
        let key = trace_key(tenant, id);
        let Some(mut facts) = self.open.remove(&key) else { return Verdict::Dropped };
        let verdict = facts.verdict.unwrap_or_else(|| self.decide(&trace_id(id), &facts, now_ns));
        (facts.verdict, facts.waiting) = (Some(verdict), facts.waiting - 1);
        if facts.waiting > 0 {
            self.open.insert(key, facts);
        } else if self.decisions.insert(key, verdict).is_none() {
            self.decided.push_back(key);
            if self.decided.len() > self.decisions_max {
                self.decided.pop_front().map(|oldest| self.decisions.remove(&oldest));
            }
        }
        verdict
    }

    /// Number of traces with spans that wait.
    pub fn open_traces(&self) -> usize {
        self.open.len()
    }

    fn decide(&mut self, id: &TraceId, facts: &TraceFacts, now_ns: i64) -> Verdict {
        if self.trace_bytes_max > 0 && facts.bytes > self.trace_bytes_max {
            return Verdict::Excluded;
        }
        // Compute the probability first, because the decision consumes rate limit tokens.
        let (probability, position) = probability::of_trace(&self.policies, id, facts, now_ns);
        let verdict = match self.apply_policies(id, facts, now_ns) {
            Decision::Dropped if probability == 0.0 => Verdict::Excluded,
            decision => Verdict::new(decision == Decision::Sampled, probability, position),
        };
        if self.records_probability { verdict } else { verdict.unrecorded() }
    }

    fn apply_policies(&mut self, id: &TraceId, facts: &TraceFacts, now_ns: i64) -> Decision {
        let mut result = Decision::NotSampled;
        for policy in &mut self.policies {
            match policy.decide(id, facts, now_ns) {
                Decision::NotSampled => {}
                Decision::Sampled if !self.stops_at_first_match => result = Decision::Sampled,
                last => return last,
            }
        }
        result
    }
}

fn trace_id(bytes: &[u8]) -> TraceId {
    let mut id = TraceId::default();
    id.iter_mut().zip(bytes).for_each(|(to, from)| *to = *from);
    id
}

#[cfg(test)]
mod tests;
