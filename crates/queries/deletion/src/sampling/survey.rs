//! Decides which traces of a time window survive sampling.
//!
//! `Survey::add` builds a histogram of durations for each operation (a service and a span name), and
//! `Survey::finish` derives the threshold for slow spans from it. `Survey::is_special` then picks out the
//! spans that failed, are slow or belong to a rare operation. `KeptTraces` remembers their traces, and
//! samples all other traces by a hash of the trace id.

use hashbrown::{HashMap, HashSet};
use model::span::sampling::Draw;
use model::span::{STATUS_ERROR, SpanHead, TraceId};

/// Maximum number of operations that are counted separately. Further operations share one entry, whose
/// service and name are empty.
const OPERATIONS_MAX: usize = 20_000;

/// An operation with fewer spans in a window is rare.
const RARE_SPANS: u64 = 100;

/// At most this share of each operation's spans counts as slow.
const SLOW_SHARE: f64 = 0.01;

/// Number of histogram buckets for each doubling of the duration.
const STEPS: f64 = 4.0;

/// Buckets of durations, from a nanosecond to hours.
const BUCKETS: usize = 200;

/// Maximum number of traces per window that are kept for a specific reason, such as an error. Their ids take about 100 MB.
const KEPT_MAX: usize = 4_000_000;

/// Durations of the spans of an operation.
#[derive(Debug)]
struct Operation {
    spans: u64,
    /// Number of spans by [`bucket_of`].
    durations: Box<[u32; BUCKETS]>,
    /// Index of the first bucket whose spans are slow. `BUCKETS` means that no span is slow.
    slow_from: usize,
}

/// Operations by service and name.
#[derive(Debug, Default)]
pub struct Survey {
    operations: HashMap<(Box<str>, Box<str>), Operation>,
}

/// Hashed ids of the traces that are kept for a specific reason, such as an error, and not at random.
#[derive(Debug, Default)]
pub struct KeptTraces(HashSet<u64>);

/// Position of a duration among the buckets.
fn bucket_of(duration_ns: i64) -> usize {
    let position = (duration_ns.max(1) as f64).log2() * STEPS;
    (position as usize).min(BUCKETS - 1)
}

impl Survey {
    /// Counts a span of `service`.
    pub fn add(&mut self, service: &str, span: &SpanHead<'_>) {
        let is_full = self.operations.len() >= OPERATIONS_MAX;
        let known = self.operations.contains_key(&key(service, span.name));
        let key = if known || !is_full { key(service, span.name) } else { key("", "") };
        let new = || Operation { spans: 0, durations: Box::new([0; BUCKETS]), slow_from: BUCKETS };
        let operation = self.operations.entry(key).or_insert_with(new);
        operation.spans += 1;
        operation.durations[bucket_of(span.duration_ns)] += 1;
    }

    /// Sets each operation's `slow_from`, so that the buckets from there on hold at most `SLOW_SHARE` of its
    /// spans. Call it once, after all spans have been counted.
    pub fn finish(&mut self) {
        for operation in self.operations.values_mut() {
            let slow_max = (operation.spans as f64 * SLOW_SHARE) as u64;
            let mut slow = 0;
            for (bucket, spans) in operation.durations.iter().enumerate().rev() {
                slow += u64::from(*spans);
                if slow > slow_max {
                    break;
                }
                operation.slow_from = bucket;
            }
        }
    }

    /// Whether a span of `service` is a reason to keep its trace.
    pub fn is_special(&self, service: &str, span: &SpanHead<'_>) -> bool {
        let operation =
            self.operations.get(&key(service, span.name)).or_else(|| self.operations.get(&key("", "")));
        span.status == STATUS_ERROR
            || operation.is_none_or(|operation| {
                operation.spans < RARE_SPANS || bucket_of(span.duration_ns) >= operation.slow_from
            })
    }
}

fn key(service: &str, name: &str) -> (Box<str>, Box<str>) {
    (service.into(), name.into())
}

impl KeptTraces {
    /// Keeps a trace. Returns false when there are too many.
    pub fn add(&mut self, id: &TraceId) -> bool {
        self.0.insert(hash(id));
        self.0.len() <= KEPT_MAX
    }

    /// Whether a trace is kept, either for a specific reason or as part of the random `share` of the other traces.
    pub fn has(&self, id: &TraceId, share: f64) -> bool {
        let hash = hash(id);
        share >= 1.0 || (hash as f64) < share * u64::MAX as f64 || self.0.contains(&hash)
    }

    /// Returns the random draw that kept a trace when `share` of the ordinary traces are kept. Returns `None`
    /// for a trace that was certain to be kept.
    pub fn draw(&self, id: &TraceId, share: f64) -> Option<Draw> {
        let hash = hash(id);
        (share < 1.0 && !self.0.contains(&hash)).then(|| Draw::new(share, hash as f64 / u64::MAX as f64))
    }
}

/// Hashes a trace id, with an even distribution even for sequential ids. The function must not change, so that a trace always gets the same
/// sampling decision.
fn hash(id: &TraceId) -> u64 {
    let id = u128::from_be_bytes(*id);
    let mut hash = (id >> 64) as u64 ^ (id as u64);
    for factor in [0xbf58_476d_1ce4_e5b9, 0x94d0_49bb_1331_11eb] {
        hash = (hash ^ hash >> 30).wrapping_mul(factor);
    }
    hash ^ hash >> 31
}

#[cfg(test)]
mod tests;
