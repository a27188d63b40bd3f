//! Policies, which decide on a trace by what its spans have shown.

use super::span_test::SpanTest;
use super::{TraceFacts, TraceId};
use crate::steps::settings::Settings;
use base::unit::SECOND_NS;
use base::{Error, Result, TokenBucket};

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

#[derive(Debug)]
pub enum Policy {
    Always,
    /// The index of a span test, and whether some span must have passed it (`true`) or none may have (`false`).
    Spans(usize, bool),
    /// Shortest and longest duration in milliseconds.
    Latency(u64, u64),
    /// Smallest and largest number of spans.
    Count(u64, u64),
    Share {
        salt: String,
        threshold: u64,
    },
    Rate {
        counts_bytes: bool,
        per_second: f64,
        burst: f64,
        bucket: TokenBucket,
    },
    And(Vec<Policy>),
    Not(Box<Policy>),
    Drop(Vec<Policy>),
    /// The first part that wants a trace decides, within its spans for the current second.
    Composite {
        parts: Vec<RateLimit>,
        second: i64,
    },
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

/// A part of a composite policy.
#[derive(Debug)]
pub struct RateLimit {
    pub policy: Policy,
    pub spans_max: u64,
    pub spans: u64,
}

impl Policy {
    /// Reads a policy with its name. Its tests of spans are added to `tests`.
    pub fn read(keys: &Settings, tests: &mut Vec<SpanTest>, depth: usize) -> Result<(String, Self)> {
        if depth > DEPTH_MAX {
            return Err(Error::invalid(format!("more than {DEPTH_MAX} policies are nested")));
        }
        let (name, kind): (String, String) = (keys.take("name"), keys.take("type"));
        let own = &keys.section(&kind);
        keys.allow(OTHER_TYPES);
        Self::of_kind(&kind, own, tests, depth)
            .map_err(|error| Error::invalid(format!("policy {name:?}: {error}")))
            .map(|policy| (name, policy))
    }

    fn of_kind(kind: &str, keys: &Settings, tests: &mut Vec<SpanTest>, depth: usize) -> Result<Self> {
        let mut parts = |keys: &Settings| -> Result<Vec<(String, Self)>> {
            let key = format!("{kind}_sub_policy");
            let parts = keys.sections(&key).into_iter().map(|part| Self::read(&part, tests, depth + 1));
            let parts = parts.collect::<Result<Vec<_>, _>>()?;
            if parts.is_empty() { Err(Error::invalid(format!("{key} is missing"))) } else { Ok(parts) }
        };
        let unnamed = |parts: Vec<(String, Self)>| parts.into_iter().map(|(_, policy)| policy).collect();
        let or_all = |limit: u64| if limit == 0 { u64::MAX } else { limit };
        Ok(match kind {
            "always_sample" => Self::Always,
            "latency" => match (keys.take::<u64>("threshold_ms"), keys.take("upper_threshold_ms")) {
                (lower, 0) => Self::Latency(lower, u64::MAX),
                (lower, upper) => Self::Latency(lower.saturating_add(1), upper),
            },
            "span_count" => Self::Count(keys.take("min_spans"), or_all(keys.take("max_spans"))),
            "probabilistic" => Self::Share {
                salt: keys
                    .optional("hash_salt")
                    .filter(|salt: &String| !salt.is_empty())
                    .unwrap_or(DEFAULT_SALT.into()),
                threshold: (u64::MAX as f64 * keys.take::<f64>("sampling_percentage") / 100.0) as u64,
            },
            "rate_limiting" | "bytes_limiting" => {
                let counts_bytes = kind == "bytes_limiting";
                let per_second: f64 =
                    keys.take(if counts_bytes { "bytes_per_second" } else { "spans_per_second" });
                let burst =
                    keys.optional("burst_capacity").filter(|burst| *burst > 0.0).unwrap_or(2.0 * per_second);
                Self::Rate { counts_bytes, per_second, burst, bucket: TokenBucket::full(burst, 0) }
            }
            "and" => Self::And(unnamed(parts(keys)?)),
            "drop" => Self::Drop(unnamed(parts(keys)?)),
            "not" => Self::Not(Box::new(Self::And(unnamed(parts(keys)?)))),
            "composite" => Self::composite(parts(keys)?, keys)?,
            _ => {
                tests.push(SpanTest::read(kind, keys)?);
                Self::Spans(tests.len() - 1, !keys.take::<bool>("invert_match"))
            }
        })
    }

    fn composite(parts: Vec<(String, Self)>, keys: &Settings) -> Result<Self> {
        let total: u64 = keys.take("max_total_spans_per_second");
        keys.allow(&[("policy_order", "the Collector goes by the order of the policies themselves, too")]);
        let mut percents: Vec<(String, f64)> = Vec::new();
        for allocation in keys.sections("rate_allocation") {
            percents.push((allocation.take("policy"), allocation.take("percent")));
        }
        let even = total / parts.len() as u64;
        let allowance = |(name, policy): (String, Self)| {
            let percent = percents.iter().find(|(other, percent)| *other == name && *percent > 0.0);
            let spans_max = percent.map_or(even, |(_, percent)| (total as f64 * percent / 100.0) as u64);
            RateLimit { policy, spans_max: spans_max.min(total), spans: 0 }
        };
        Ok(Self::Composite { parts: parts.into_iter().map(allowance).collect(), second: 0 })
    }

    /// Whether a policy that depends only on the facts chooses a trace.
    pub fn holds(&self, facts: &TraceFacts) -> bool {
        match self {
            Self::Spans(at, wanted) => facts.passed[*at] == *wanted,
            Self::Latency(min, max) => {
                (*min..=*max).contains(&(facts.end_ns.saturating_sub(facts.start_ns) / 1_000_000))
            }
            Self::Count(min, max) => (*min..=*max).contains(&facts.spans),
            other => matches!(other, Self::Always),
        }
    }

    pub fn decide(&mut self, id: &TraceId, facts: &TraceFacts, now_ns: i64) -> Decision {
        let wants = |policy: &mut Self| policy.decide(id, facts, now_ns) == Decision::Sampled;
        let is_sampled = match self {
            Self::Always | Self::Spans(..) | Self::Latency(..) | Self::Count(..) => self.holds(facts),
            Self::Share { salt, threshold } => *threshold > 0 && hash(salt, id) <= *threshold,
            Self::Rate { counts_bytes, per_second, burst, bucket } => {
                bucket.fill(*per_second, *burst, now_ns);
                bucket.try_take(facts.size(*counts_bytes))
            }
            Self::And(parts) => parts.iter_mut().all(wants),
            Self::Not(policy) => !wants(policy),
            Self::Drop(parts) => {
                return if parts.iter_mut().all(wants) { Decision::Dropped } else { Decision::NotSampled };
            }
            Self::Composite { parts, second } => {
                if std::mem::replace(second, now_ns / SECOND_NS) != now_ns / SECOND_NS {
                    parts.iter_mut().for_each(|part| part.spans = 0);
                }
                let first = parts.iter_mut().find_map(|part| wants(&mut part.policy).then_some(part));
                let fitting = first.filter(|part| part.spans + facts.spans <= part.spans_max);
                fitting.map(|part| part.spans += facts.spans).is_some()
            }
        };
        if is_sampled { Decision::Sampled } else { Decision::NotSampled }
    }
}

/// Hashes the salt and the trace id with FNV-1a.
pub fn hash(salt: &str, id: &TraceId) -> u64 {
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3);
    salt.as_bytes().iter().chain(id).fold(0xcbf2_9ce4_8422_2325, step)
}
