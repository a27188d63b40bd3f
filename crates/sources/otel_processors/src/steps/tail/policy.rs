//! Policies, which decide on a trace by what its spans have shown.

use super::span_test::SpanTest;
use super::{TraceFacts, TraceId};
use crate::steps::settings::Settings;
use base::unit::SECOND_NS;
use base::{Error, Result, TokenBucket};
use fnv::FnvHasher;
use std::hash::Hasher as _;
use std::ops::RangeInclusive;

/// Deepest nesting of policies.
const DEPTH_MAX: usize = 16;
/// The Collector's default salt, so that both keep the same traces.
const DEFAULT_SALT: &str = "default-hash-seed";

/// Result of one policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    Sampled,
    /// Another policy may keep the trace.
    NotSampled,
    /// The trace is dropped, and no other policy can keep it.
    Dropped,
}

/// A policy of the Collector's `tail_sampling`, with the state of its rate limits.
#[derive(Debug)]
pub enum Policy {
    Condition(Condition),
    /// Samples the traces whose [`hash`] is at most `threshold`.
    Probabilistic {
        salt: String,
        threshold: u64,
    },
    RateLimit(RateLimit),
    And(Vec<Policy>),
    Not(Box<Policy>),
    /// Drops the traces that all of these policies sample.
    Drop(Vec<Policy>),
    Composite(Composite),
}

/// A policy that depends only on the facts of a trace, and neither on its id nor on earlier decisions.
#[derive(Debug)]
pub enum Condition {
    Always,
    /// Some span has passed the test with this index in [`TraceFacts::passed`].
    AnySpan {
        test: usize,
    },
    NoSpan {
        test: usize,
    },
    LatencyMs(RangeInclusive<u64>),
    SpanCount(RangeInclusive<u64>),
}

/// Samples traces as long as a token bucket has room for them.
#[derive(Debug)]
pub struct RateLimit {
    unit: RateUnit,
    per_second: f64,
    burst: f64,
    bucket: TokenBucket,
}

#[derive(Clone, Copy, Debug)]
enum RateUnit {
    Spans,
    Bytes,
}

/// Divides a number of spans per second among policies. The first policy that samples a trace decides: if its allocation is used up,
/// the later ones are not asked.
#[derive(Debug)]
pub struct Composite {
    pub allocations: Vec<Allocation>,
    /// The second in which the used spans were counted, in Unix time.
    current_second: i64,
}

/// A policy of a [`Composite`] with its spans per second.
#[derive(Debug)]
pub struct Allocation {
    pub policy: Policy,
    spans_max: u64,
    spans_used: u64,
}

/// A policy with the name by which `rate_allocation` refers to it.
pub struct NamedPolicy {
    name: String,
    pub policy: Policy,
}

const UNUSED: &str = "the section of another type has no effect in the Collector either";
const OTHER_TYPES: config::keys::Harmless = &[
    ("latency", UNUSED),
    ("span_count", UNUSED),
    ("probabilistic", UNUSED),
    ("rate_limiting", UNUSED),
    ("bytes_limiting", UNUSED),
    ("and", UNUSED),
    ("drop", UNUSED),
    ("not", UNUSED),
    ("composite", UNUSED),
    ("string_attribute", UNUSED),
    ("numeric_attribute", UNUSED),
    ("boolean_attribute", UNUSED),
    ("status_code", UNUSED),
    ("trace_state", UNUSED),
    ("ottl_condition", UNUSED),
];

impl Policy {
    /// Reads a policy with its name. Its tests of spans are added to `tests`.
    pub fn read(keys: &Settings, tests: &mut Vec<SpanTest>, depth: usize) -> Result<NamedPolicy> {
        if depth > DEPTH_MAX {
            return Err(Error::invalid(format!("more than {DEPTH_MAX} policies are nested")));
        }
        let name: String = keys.take("name");
        let kind: String = keys.take("type");
        let own = &keys.section(&kind);
        keys.allow(OTHER_TYPES);
        Self::of_kind(&kind, own, tests, depth)
            .map_err(|error| Error::invalid(format!("policy {name:?}: {error}")))
            .map(|policy| NamedPolicy { name, policy })
    }

    fn of_kind(kind: &str, keys: &Settings, tests: &mut Vec<SpanTest>, depth: usize) -> Result<Self> {
        let unnamed = |parts: Vec<NamedPolicy>| parts.into_iter().map(|part| part.policy).collect();
        let mut parts = || Self::read_parts(kind, keys, tests, depth);
        Ok(match kind {
            "probabilistic" => Self::probabilistic(keys),
            "rate_limiting" => Self::RateLimit(RateLimit::read(keys, "spans_per_second", RateUnit::Spans)),
            "bytes_limiting" => Self::RateLimit(RateLimit::read(keys, "bytes_per_second", RateUnit::Bytes)),
            "and" => Self::And(unnamed(parts()?)),
            "drop" => Self::Drop(unnamed(parts()?)),
            "not" => Self::Not(Box::new(Self::And(unnamed(parts()?)))),
            "composite" => Self::Composite(Composite::read(parts()?, keys)),
            _ => Self::Condition(Condition::read(kind, keys, tests)?),
        })
    }

    /// Reads the policies inside another one. There is at least one.
    fn read_parts(
        kind: &str,
        keys: &Settings,
        tests: &mut Vec<SpanTest>,
        depth: usize,
    ) -> Result<Vec<NamedPolicy>> {
        let key = format!("{kind}_sub_policy");
        let parts = keys.sections(&key).into_iter().map(|part| Self::read(&part, tests, depth + 1));
        let parts = parts.collect::<Result<Vec<_>>>()?;
        if parts.is_empty() { Err(Error::invalid(format!("{key} is missing"))) } else { Ok(parts) }
    }

    fn probabilistic(keys: &Settings) -> Self {
        let salt = keys.optional("hash_salt").filter(|salt: &String| !salt.is_empty());
        let percent: f64 = keys.take("sampling_percentage");
        Self::Probabilistic {
            salt: salt.unwrap_or_else(|| DEFAULT_SALT.to_owned()),
            threshold: (u64::MAX as f64 * percent / 100.0) as u64,
        }
    }

    /// Decides on a trace, and charges it to the rate limits that sample it.
    pub fn decide(&mut self, id: &TraceId, facts: &TraceFacts, now_ns: i64) -> Decision {
        let samples = |policy: &mut Self| policy.decide(id, facts, now_ns) == Decision::Sampled;
        let is_sampled = match self {
            Self::Condition(condition) => condition.holds(facts),
            Self::Probabilistic { salt, threshold } => *threshold > 0 && hash(salt, id) <= *threshold,
            Self::RateLimit(limit) => limit.try_take(facts, now_ns),
            Self::And(parts) => parts.iter_mut().all(samples),
            Self::Not(policy) => !samples(policy),
            Self::Drop(parts) => {
                return if parts.iter_mut().all(samples) { Decision::Dropped } else { Decision::NotSampled };
            }
            Self::Composite(composite) => composite.try_take(id, facts, now_ns),
        };
        if is_sampled { Decision::Sampled } else { Decision::NotSampled }
    }
}

impl Condition {
    fn read(kind: &str, keys: &Settings, tests: &mut Vec<SpanTest>) -> Result<Self> {
        Ok(match kind {
            "always_sample" => Self::Always,
            // The lower threshold itself is excluded only if there is an upper one.
            "latency" => match (keys.take::<u64>("threshold_ms"), keys.take("upper_threshold_ms")) {
                (lower, 0) => Self::LatencyMs(lower..=u64::MAX),
                (lower, upper) => Self::LatencyMs(lower.saturating_add(1)..=upper),
            },
            "span_count" => match (keys.take("min_spans"), keys.take("max_spans")) {
                (min, 0) => Self::SpanCount(min..=u64::MAX),
                (min, max) => Self::SpanCount(min..=max),
            },
            _ => {
                let test = tests.len();
                tests.push(SpanTest::read(kind, keys)?);
                if keys.take("invert_match") { Self::NoSpan { test } } else { Self::AnySpan { test } }
            }
        })
    }

    pub fn holds(&self, facts: &TraceFacts) -> bool {
        match self {
            Self::Always => true,
            Self::AnySpan { test } => facts.passed[*test],
            Self::NoSpan { test } => !facts.passed[*test],
            Self::LatencyMs(range) => {
                range.contains(&(facts.end_ns.saturating_sub(facts.start_ns) / 1_000_000))
            }
            Self::SpanCount(range) => range.contains(&facts.spans),
        }
    }
}

impl RateLimit {
    fn read(keys: &Settings, rate_key: &str, unit: RateUnit) -> Self {
        let per_second: f64 = keys.take(rate_key);
        let burst = keys.optional("burst_capacity").filter(|burst| *burst > 0.0).unwrap_or(2.0 * per_second);
        Self { unit, per_second, burst, bucket: TokenBucket::full(burst, 0) }
    }

    fn cost(&self, facts: &TraceFacts) -> f64 {
        match self.unit {
            RateUnit::Spans => facts.spans as f64,
            RateUnit::Bytes => facts.bytes as f64,
        }
    }

    /// Whether the trace would be sampled now. Nothing is charged.
    pub fn has_room(&self, facts: &TraceFacts, now_ns: i64) -> bool {
        let mut copy = self.bucket;
        copy.fill(self.per_second, self.burst, now_ns) >= self.cost(facts)
    }

    fn try_take(&mut self, facts: &TraceFacts, now_ns: i64) -> bool {
        self.bucket.fill(self.per_second, self.burst, now_ns);
        self.bucket.try_take(self.cost(facts))
    }
}

impl Composite {
    fn read(parts: Vec<NamedPolicy>, keys: &Settings) -> Self {
        let total: u64 = keys.take("max_total_spans_per_second");
        keys.allow(&[("policy_order", "the Collector goes by the order of the policies themselves, too")]);
        let mut percents: Vec<(String, f64)> = Vec::new();
        for allocation in keys.sections("rate_allocation") {
            percents.push((allocation.take("policy"), allocation.take("percent")));
        }
        let even_share = total / parts.len() as u64;
        let allocate = |NamedPolicy { name, policy }| {
            let percent = percents.iter().find(|(other, percent)| *other == name && *percent > 0.0);
            let share = percent.map_or(even_share, |(_, percent)| (total as f64 * percent / 100.0) as u64);
            Allocation { policy, spans_max: share.min(total), spans_used: 0 }
        };
        Self { allocations: parts.into_iter().map(allocate).collect(), current_second: 0 }
    }

    /// Whether the trace would fit into `allocation` now. Nothing is charged.
    pub fn has_room(&self, allocation: &Allocation, facts: &TraceFacts, now_ns: i64) -> bool {
        let used = if self.current_second == now_ns / SECOND_NS { allocation.spans_used } else { 0 };
        used + facts.spans <= allocation.spans_max
    }

    fn try_take(&mut self, id: &TraceId, facts: &TraceFacts, now_ns: i64) -> bool {
        if self.current_second != now_ns / SECOND_NS {
            self.current_second = now_ns / SECOND_NS;
            self.allocations.iter_mut().for_each(|allocation| allocation.spans_used = 0);
        }
        let samples =
            |allocation: &mut Allocation| allocation.policy.decide(id, facts, now_ns) == Decision::Sampled;
        let Some(first) = self.allocations.iter_mut().position(samples) else { return false };
        let has_room = self.has_room(&self.allocations[first], facts, now_ns);
        if has_room {
            self.allocations[first].spans_used += facts.spans;
        }
        has_room
    }
}

/// Hashes the salt and the trace id with FNV-1a, as the Collector does.
pub fn hash(salt: &str, id: &TraceId) -> u64 {
    let mut hasher = FnvHasher::default();
    hasher.write(salt.as_bytes());
    hasher.write(id);
    hasher.finish()
}
