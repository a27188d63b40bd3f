//! The in-memory queue of requests whose traces await a sampling decision.
//!
//! `TraceQueue::add` shows each request to a `TraceChoice` and queues it. When the wait is over, or the queue
//! is full, `TraceQueue::take` asks for a verdict on each span, and rewrites the request so that only the
//! sampled spans remain.

use super::dropped::DroppedSpans;
use crate::outbox::{Protocol, SignalRequest, reference_key};
use crate::spans::{Outcome, Span, rewrite};
use base::unit::{ByteSize, Period};
use bytes::Bytes;
use model::Tenant;
use otel_processors::steps::verdict::Verdict;
use std::collections::VecDeque;
use wal::Position;
use wire::WireError;

/// Maximum number of tracked traces. Beyond it, decisions are made before the wait is over.
const TRACES_MAX: usize = 1_000_000;
/// Bytes of spans that may arrive between two rounds of decisions, on top of the memory limit. Beyond that,
/// the queue counts as overloaded.
const ARRIVING_BYTES_MAX: u64 = 128 << 20;

/// A sampling policy, which decides which traces are kept.
pub trait TraceChoice: Send {
    /// Records the spans of an export request for later decisions, and returns their number.
    fn note(&mut self, tenant: Option<&Tenant>, body: &[u8], now_ns: i64) -> Result<u64, WireError>;

    /// Starts a round of decisions on the given number of spans.
    fn begin_round(&mut self, _spans: u64, _now_ns: i64) {}

    /// Decides whether a span of this trace is kept.
    fn verdict(&mut self, tenant: Option<&Tenant>, trace_id: &[u8], now_ns: i64) -> Verdict;

    /// Signals that all decisions of this round have been made.
    fn end_round(&mut self, _now_ns: i64) {}

    /// Number of traces for which memory is held.
    fn traces(&self) -> usize;
}

/// Requests whose traces are not decided on yet.
pub struct TraceQueue {
    choice: Box<dyn TraceChoice>,
    wait: Period,
    memory: ByteSize,
    waiting: VecDeque<WaitingRequest>,
    waiting_bytes: u64,
    /// Sampled spans that could not be delivered, and are offered again.
    unsent: Vec<SignalRequest>,
    /// Unsampled spans; `None` unless the caller has asked to collect them.
    unsampled: Option<Vec<SignalRequest>>,
    /// Unsampled spans that are held in case their trace is referenced; `None` if that feature is off.
    pub dropped: Option<DroppedSpans>,
}

struct WaitingRequest {
    request: SignalRequest,
    spans: u64,
    received_ns: i64,
    /// Position of the request in the WAL.
    position: Position,
}

impl TraceQueue {
    /// Creates a queue that holds each request for `wait`, or less if the requests exceed `memory`.
    pub fn new(choice: Box<dyn TraceChoice>, wait: Period, memory: ByteSize) -> Self {
        Self {
            choice,
            wait,
            memory,
            waiting: VecDeque::new(),
            waiting_bytes: 0,
            unsent: Vec::new(),
            unsampled: None,
            dropped: None,
        }
    }

    /// Whether requests arrive faster than their spans can be forwarded, even though decisions are already
    /// made early.
    pub fn is_overloaded(&self) -> bool {
        self.waiting_bytes > self.memory.0.saturating_add(ARRIVING_BYTES_MAX)
            || self.choice.traces() > 2 * TRACES_MAX
    }

    /// Queues an export request that is stored at `position` in the WAL.
    pub fn add(&mut self, request: SignalRequest, position: Position, received_ns: i64) {
        match self.choice.note(request.tenant.as_ref(), &request.body, received_ns) {
            Ok(spans) => {
                self.waiting_bytes += request.body.len() as u64;
                self.waiting.push_back(WaitingRequest { request, spans, received_ns, position });
            }
            Err(error) => tracing::warn!(%error, "spans on the disk cannot be read"),
        }
    }

    /// Decides on the requests that are due, or on every request if `all` is set, and returns the sampled
    /// spans. If unsent spans are pending, returns only those.
    pub fn take(&mut self, now_ns: i64, all: bool) -> Vec<SignalRequest> {
        if !self.unsent.is_empty() {
            return std::mem::take(&mut self.unsent);
        }
        let due = self.take_due(now_ns, all);
        self.choice.begin_round(due.iter().map(|waiting| waiting.spans).sum(), now_ns);
        let mut kept = Vec::new();
        for WaitingRequest { request, .. } in due {
            // Decoding cannot fail, because these spans were decoded when they were queued.
            let mut verdicts = Vec::new();
            let mut held = Vec::new();
            let body = rewrite(&request.body, &mut |span| {
                let verdict = self.choice.verdict(request.tenant.as_ref(), span.trace_id, now_ns);
                verdicts.push(verdict);
                match (&mut self.dropped, verdict) {
                    (Some(_), Verdict::Represented | Verdict::Dropped) => {
                        held.push(reference_key(request.tenant.as_ref(), span.trace_id));
                    }
                    (Some(dropped), Verdict::Kept) => {
                        dropped.keep_trace(request.tenant.as_ref(), span.trace_id)
                    }
                    _ => {}
                }
                outcome(span, Some(verdict).filter(|verdict| verdict.is_kept()))
            });
            let has_dropped = verdicts.iter().any(|verdict| !verdict.is_kept());
            // If the unsampled spans are needed too, a second pass extracts them. It replays the recorded
            // verdicts, and keeps exactly the spans that the first pass removed.
            if (self.unsampled.is_some() && has_dropped) || !held.is_empty() {
                let mut verdicts = verdicts.into_iter();
                let mut dropped =
                    |span: &Span<'_>| outcome(span, verdicts.next().filter(|verdict| !verdict.is_kept()));
                let rest = rewrite(&request.body, &mut dropped).unwrap_or_default();
                let rest =
                    SignalRequest { protocol: Protocol::OtlpTraces, body: rest.into(), ..request.clone() };
                if let Some(dropped) = self.dropped.as_mut().filter(|_| !held.is_empty()) {
                    dropped.add(&rest, held, now_ns);
                }
                if let Some(unsampled) = &mut self.unsampled {
                    unsampled.push(rest);
                }
            }
            let body = Bytes::from(body.unwrap_or_default());
            if !body.is_empty() {
                kept.push(SignalRequest { protocol: Protocol::OtlpTraces, body, ..request });
            }
        }
        self.choice.end_round(now_ns);
        kept
    }

    /// Makes `TraceQueue::take` collect the unsampled spans, until the next call of `take_unsampled`.
    pub fn collect_unsampled(&mut self) {
        self.unsampled.get_or_insert_default();
    }

    /// Returns the collected unsampled spans, and stops collecting.
    pub fn take_unsampled(&mut self) -> Vec<SignalRequest> {
        self.unsampled.take().unwrap_or_default()
    }

    /// Puts back requests from `TraceQueue::take` that could not be delivered. Its next call returns them
    /// again.
    pub fn keep_unsent(&mut self, requests: Vec<SignalRequest>) {
        self.unsent = requests;
    }

    /// Returns the WAL position of the oldest waiting request.
    pub fn first_waiting(&self) -> Option<Position> {
        self.waiting.iter().map(|waiting| waiting.position).min()
    }

    /// Removes the requests that have waited long enough, and the oldest requests while the queue is over its
    /// limits.
    fn take_due(&mut self, now_ns: i64, all: bool) -> Vec<WaitingRequest> {
        let wait_ns = self.wait.ns();
        let mut due = Vec::new();
        while let Some(first) = self.waiting.front() {
            let is_full = self.waiting_bytes > self.memory.0 || self.choice.traces() > TRACES_MAX;
            if !all && !is_full && now_ns.saturating_sub(first.received_ns) < wait_ns {
                break;
            }
            let Some(waiting) = self.waiting.pop_front() else { break };
            self.waiting_bytes -= waiting.request.body.len() as u64;
            due.push(waiting);
        }
        due
    }
}

/// Keeps the span and records `verdict` in its trace state, or removes the span if `verdict` is `None`.
fn outcome(span: &Span<'_>, verdict: Option<Verdict>) -> Outcome {
    verdict.map_or(Outcome::Removed, |verdict| Outcome::Kept(verdict.trace_state(span.trace_state)))
}

#[cfg(test)]
mod tests {
    use super::super::shares::Shares;
    use super::*;
    use crate::outbox::TraceReferences;
    use crate::spans::{filter, spans};
    use agent_config::TraceSamplingConfig;
    use base::unit::SECOND_NS;
    use model::span::sampling::{SamplingState, UNSAMPLED_ENTRY};
    use wire::protobuf::{put_bytes, put_varint};

    const AT: Position = Position { segment: 0, sequence: 0 };

    /// A request with one span of each trace: its id, duration and status.
    fn request(spans: &[(u8, u64, u64)]) -> SignalRequest {
        let mut scope = Vec::new();
        put_bytes(&mut scope, 1, b"\x0a\x03lib");
        for (id, duration_ns, code) in spans {
            let mut span = Vec::new();
            let mut status = Vec::new();
            put_bytes(&mut span, 1, &[*id; 16]);
            span.push(7 << 3 | 1);
            span.extend(1000u64.to_le_bytes());
            span.push(8 << 3 | 1);
            span.extend((1000 + duration_ns).to_le_bytes());
            put_varint(&mut status, 3, *code);
            put_bytes(&mut span, 15, &status);
            put_bytes(&mut scope, 2, &span);
        }
        let mut resource = Vec::new();
        let mut body = Vec::new();
        put_bytes(&mut resource, 1, b"\x10\x01");
        put_bytes(&mut resource, 2, &scope);
        put_bytes(&mut body, 1, &resource);
        SignalRequest { protocol: Protocol::OtlpTraces, tenant: None, body: body.into() }
    }

    fn queue(config: &TraceSamplingConfig) -> TraceQueue {
        TraceQueue::new(Box::new(Shares::new(config).unwrap()), config.decision_wait, config.memory)
    }

    fn add(sampler: &mut TraceQueue, request: SignalRequest, received_ns: i64) {
        sampler.add(request, AT, received_ns);
    }

    fn ids(requests: &[SignalRequest]) -> Vec<u8> {
        let mut ids = Vec::new();
        for request in requests {
            filter(&request.body, &mut |span| {
                ids.push(span.trace_id[0]);
                false
            })
            .unwrap();
        }
        ids
    }

    #[test]
    fn failed_and_slow_traces_are_kept() {
        let config = TraceSamplingConfig {
            percent: 0.0,
            slower_than: Period(500),
            decision_wait: Period::seconds(10),
            memory: ByteSize(1 << 20),
            ..TraceSamplingConfig::default()
        };
        let mut sampler = queue(&config);
        add(&mut sampler, request(&[(1, 10, 0), (2, 600, 0), (3, 10, 0)]), 0);
        add(&mut sampler, request(&[(3, 10, 2), (4, 10, 1)]), 5 * SECOND_NS);
        assert!(sampler.take(9 * SECOND_NS, false).is_empty(), "spans may follow");
        assert_eq!(ids(&sampler.take(10 * SECOND_NS, false)), [2, 3], "an error in a later request counts");
        assert_eq!(ids(&sampler.take(15 * SECOND_NS, false)), [3]);
        assert_eq!(request(&[(1, 1, 0)]).body, filter(&request(&[(1, 1, 0)]).body, &mut |_| true).unwrap());
    }

    #[test]
    fn tenants_do_not_share_decisions() {
        let policy = serde_json::json!({"type": "status_code", "status_code": {"status_codes": ["ERROR"]}});
        let tail = otel_processors::steps::tail::TailSampler::new(&serde_json::json!({"policies": [policy]}))
            .unwrap();
        let config = TraceSamplingConfig { percent: 0.0, ..TraceSamplingConfig::default() };
        for mut sampler in
            [queue(&config), TraceQueue::new(Box::new(tail), config.decision_wait, config.memory)]
        {
            let tenant = Some(Tenant::try_from("other".to_owned()).unwrap());
            add(&mut sampler, request(&[(1, 1, 2), (2, 1, 0)]), 0);
            add(&mut sampler, SignalRequest { tenant, ..request(&[(1, 1, 0), (2, 1, 2)]) }, 0);
            assert_eq!(ids(&sampler.take(0, true)), [1, 2]);
        }
    }

    #[test]
    fn a_share_of_the_rest_is_kept() {
        let config = TraceSamplingConfig { percent: 25.0, ..TraceSamplingConfig::default() };
        let mut sampler = queue(&config);
        let spans: Vec<_> = (0..=255).map(|id| (id, 1, 0)).collect();
        add(&mut sampler, request(&spans), 0);
        let kept = ids(&sampler.take(0, true)).len();
        assert!((32..96).contains(&kept), "{kept} of 256");
        assert!(Shares::new(&TraceSamplingConfig::default()).is_none(), "all are kept by default");
    }

    fn trace_states(requests: &[SignalRequest]) -> Vec<String> {
        let mut states = Vec::new();
        for request in requests {
            spans(&request.body, &mut |span| states.push(String::from_utf8_lossy(span.trace_state).into()))
                .unwrap();
        }
        states
    }

    #[test]
    fn ordinary_traces_record_their_probability() {
        let sample = |percent: f64, record_probability: bool, request: SignalRequest| {
            let mut sampler =
                queue(&TraceSamplingConfig { percent, record_probability, ..Default::default() });
            sampler.collect_unsampled();
            add(&mut sampler, request, 0);
            (sampler.take(0, true), trace_states(&sampler.take_unsampled()))
        };
        let all = || request(&(0..=255).map(|id| (id, 1, if id == 0 { 2 } else { 0 })).collect::<Vec<_>>());
        let probabilities = |requests: &[SignalRequest]| {
            let mut found: Vec<_> =
                trace_states(requests).iter().map(|state| SamplingState::read(state).probability()).collect();
            found.dedup();
            found
        };
        let (kept, unsampled) = sample(25.0, true, all());
        assert_eq!(probabilities(&kept), [None, Some(0.25)], "the failed trace stands only for itself");
        assert!(!unsampled.is_empty() && unsampled.iter().all(|state| state == UNSAMPLED_ENTRY));
        // A second agent chooses by the same hash.
        assert_eq!(probabilities(&sample(50.0, true, kept[0].clone()).0), [None, Some(0.25)]);
        assert_eq!(probabilities(&sample(12.5, true, kept[0].clone()).0), [None, Some(0.125)]);
        for (percent, records) in [(25.0, false), (0.0, true)] {
            let (kept, unsampled) = sample(percent, records, all());
            assert!(trace_states(&kept).iter().chain(&unsampled).all(String::is_empty), "{percent}");
        }
    }

    #[test]
    fn referenced_traces_are_sent_once_and_without_weight() {
        let mut sampler = queue(&TraceSamplingConfig { percent: 0.1, ..Default::default() });
        sampler.dropped = DroppedSpans::new(Period(100), ByteSize(1 << 20));
        let references = TraceReferences::default();
        references.add(None, &[1; 16]);
        references.add(Some(&Tenant::new("other").unwrap()), &[3; 16]);
        add(&mut sampler, request(&[(1, 1, 0), (2, 1, 0), (3, 1, 0), (2, 2, 0)]), 0);
        assert!(sampler.take(0, true).is_empty());
        let mut dropped = sampler.dropped.unwrap();
        let early = dropped.take_referenced(&references, 0).requests;
        assert_eq!((ids(&early), trace_states(&early)), (vec![1], vec![UNSAMPLED_ENTRY.to_owned()]));
        references.add(None, &[2; 16]);
        let late = dropped.take_referenced(&references, 100);
        assert_eq!((ids(&late.requests), late.spans, late.evicted_spans), (vec![2, 2], 2, 0));
        references.add(None, &[3; 16]);
        assert!(dropped.take_referenced(&references, 101).requests.is_empty(), "the time is over");
    }

    #[test]
    fn a_trace_that_turns_out_failed_or_slow_gets_its_dropped_spans_back() {
        let mut sampler =
            queue(&TraceSamplingConfig { percent: 0.1, slower_than: Period(500), ..Default::default() });
        sampler.dropped = DroppedSpans::new(Period::seconds(90), ByteSize(1 << 20));
        let mut round = |spans: &[(u8, u64, u64)], second: i64| {
            add(&mut sampler, request(spans), second * SECOND_NS);
            let kept = sampler.take(second * SECOND_NS, true);
            let dropped = sampler.dropped.as_mut().unwrap();
            let restored = dropped.take_referenced(&TraceReferences::default(), second * SECOND_NS).requests;
            assert!(trace_states(&restored).iter().all(|state| state == UNSAMPLED_ENTRY));
            (ids(&kept), ids(&restored))
        };
        assert_eq!(round(&[(1, 1, 0), (2, 1, 0), (3, 1, 0)], 0), (vec![], vec![]));
        assert_eq!(round(&[(1, 600, 0)], 15), (vec![1], vec![1]));
        assert_eq!(round(&[], 50), (vec![], vec![]));
        assert_eq!(round(&[(2, 1, 2), (3, 1, 0)], 60), (vec![2], vec![2]));
        assert_eq!(round(&[(1, 1, 0)], 70), (vec![], vec![1]), "the sampler has forgotten that it was slow");
    }

    #[test]
    fn references_yield_to_drop_policies_and_to_the_memory_limit() {
        let errors = serde_json::json!({"type": "status_code", "status_code": {"status_codes": ["ERROR"]}});
        let settings =
            serde_json::json!({"policies": [{"type": "drop", "drop": {"drop_sub_policy": [errors]}}]});
        let tail = otel_processors::steps::tail::TailSampler::new(&settings).unwrap();
        assert!(tail.reference_wait.is_zero(), "the Collector knows no references");
        let mut sampler = TraceQueue::new(Box::new(tail), Period(0), ByteSize(1 << 20));
        sampler.dropped = DroppedSpans::new(Period(100), ByteSize(1));
        let references = TraceReferences::default();
        references.add(None, &[1; 16]);
        references.add(None, &[2; 16]);
        add(&mut sampler, request(&[(1, 1, 2), (2, 1, 0), (3, 1, 0)]), 0);
        assert!(sampler.take(0, true).is_empty());
        let found = sampler.dropped.unwrap().take_referenced(&references, 0);
        assert_eq!((ids(&found.requests), found.evicted_spans), (vec![2], 1));
    }

    #[test]
    fn a_budget_limits_ordinary_traces_and_keeps_them_whole() {
        let config = TraceSamplingConfig {
            spans_per_second: 64,
            decision_wait: Period::seconds(1),
            ..TraceSamplingConfig::default()
        };
        let mut sampler = queue(&config);
        let spans: Vec<_> = (0..=255).map(|id| (id, 1, 0)).collect();
        add(&mut sampler, request(&spans), 0);
        let first = ids(&sampler.take(SECOND_NS, false));
        assert!((32..96).contains(&first.len()), "{} of 256 with a budget of 64", first.len());
        // The load sinks, but the traces are the same.
        add(&mut sampler, request(&spans[..128]), SECOND_NS);
        let expected: Vec<u8> = first.into_iter().filter(|id| *id < 128).collect();
        assert_eq!(ids(&sampler.take(3 * SECOND_NS, false)), expected);
    }

    #[test]
    fn more_bytes_than_can_be_sent_on_are_an_overload() {
        let config =
            TraceSamplingConfig { percent: 1.0, memory: ByteSize(1), ..TraceSamplingConfig::default() };
        let mut sampler = queue(&config);
        let mut half = Vec::new();
        put_bytes(&mut half, 9, &vec![0; ARRIVING_BYTES_MAX as usize / 2]);
        let half = Bytes::from(half);
        for _ in 0..2 {
            assert!(!sampler.is_overloaded());
            let request = SignalRequest { body: half.clone(), ..request(&[]) };
            sampler.add(request, AT, 0);
        }
        assert!(sampler.is_overloaded());
        sampler.take(0, false);
        assert!(!sampler.is_overloaded(), "the oldest are decided on early");
    }
}
