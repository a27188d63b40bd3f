//! Holds dropped spans for a while, because an error line or an exemplar may still point to their trace, or a
//! later span may make the sampler keep it.
//!
//! A reference never changes a verdict. The spans are sent marked as unsampled, so sampling weights do not
//! depend on when the reference arrives.

use crate::outbox::{SignalRequest, TraceReferences, reference_key};
use crate::spans::filter;
use base::unit::{ByteSize, Period};
use bytes::Bytes;
use model::Tenant;
use std::collections::VecDeque;

/// Approximate limit on the bytes of spans that one round restores. The rest follow in the next round.
const ROUND_BYTES: usize = 16 << 20;

/// Requests with dropped spans, the oldest first.
pub struct DroppedSpans {
    wait: Period,
    memory: ByteSize,
    requests: VecDeque<DroppedRequest>,
    bytes: u64,
    /// Traces from which the sampler has kept spans. They count as referenced, but only for this sampler.
    kept: TraceReferences,
}

struct DroppedRequest {
    /// The spans, compressed by snappy.
    request: SignalRequest,
    /// Sorted keys of the traces that may still be sent.
    keys: Vec<u64>,
    /// Version of the references at the last comparison with `keys`. The request is skipped until the version
    /// changes.
    version: u64,
    dropped_ns: i64,
    spans: u64,
    bytes: u64,
}

/// Result of a search for referenced spans.
#[derive(Default)]
pub struct ReferencedSpans {
    pub requests: Vec<SignalRequest>,
    pub spans: u64,
    /// Spans that were given up early for lack of memory.
    pub evicted_spans: u64,
}

impl DroppedSpans {
    /// Holds spans for `wait`, as long as they fit into `memory`. `None` if `wait` is 0.
    pub fn new(wait: Period, memory: ByteSize) -> Option<Self> {
        (!wait.is_zero()).then(|| Self {
            wait,
            memory,
            requests: VecDeque::new(),
            bytes: 0,
            kept: TraceReferences::default(),
        })
    }

    /// Notes that the sampler keeps a trace, so that its dropped spans are sent too.
    pub fn keep_trace(&mut self, tenant: Option<&Tenant>, trace_id: &[u8]) {
        self.kept.add(tenant, trace_id);
    }

    /// Holds a request of dropped spans. `keys` has the trace key of each span that a reference could still
    /// rescue.
    pub fn add(&mut self, request: &SignalRequest, mut keys: Vec<u64>, dropped_ns: i64) {
        let spans = keys.len() as u64;
        keys.sort_unstable();
        keys.dedup();
        keys.shrink_to_fit();
        // Compression fails only near 4 GiB. Copying frees the spare capacity that the encoder has reserved.
        let body = Bytes::copy_from_slice(
            &snap::raw::Encoder::new().compress_vec(&request.body).unwrap_or_default(),
        );
        let bytes = (size_of::<DroppedRequest>() + body.len() + size_of_val(&keys[..])) as u64;
        self.bytes += bytes;
        let request = SignalRequest { body, ..request.clone() };
        self.requests.push_back(DroppedRequest { request, keys, version: 0, dropped_ns, spans, bytes });
    }

    /// Takes out the spans of referenced and kept traces. Then discards requests whose wait is over, and the
    /// oldest requests beyond the memory limit.
    pub fn take_referenced(&mut self, references: &TraceReferences, now_ns: i64) -> ReferencedSpans {
        let mut found = ReferencedSpans::default();
        let mut bytes = 0;
        let version = references.version() + self.kept.version();
        for held in self.requests.iter_mut().filter(|held| held.version != version) {
            held.version = version;
            let mut keys = references.take_referenced(&mut held.keys);
            keys.extend(self.kept.take_referenced(&mut held.keys));
            keys.sort_unstable();
            if keys.is_empty() {
                continue;
            }
            let (request, spans) = held.restore(&keys);
            held.spans = held.spans.saturating_sub(spans);
            found.spans += spans;
            bytes += request.body.len();
            found.requests.push(request);
            if bytes >= ROUND_BYTES {
                break;
            }
        }
        while let Some(oldest) = self.requests.front() {
            // A request expires only after it has been compared with the current references, which
            // `ROUND_BYTES` can delay.
            let is_over =
                now_ns.saturating_sub(oldest.dropped_ns) >= self.wait.ns() && oldest.version == version;
            if !is_over && self.bytes <= self.memory.0 {
                break;
            }
            found.evicted_spans += if is_over { 0 } else { oldest.spans };
            self.bytes -= oldest.bytes;
            self.requests.pop_front();
        }
        found
    }
}

impl DroppedRequest {
    /// A request with the spans of the traces with the sorted `keys`, and the number of these spans.
    fn restore(&self, keys: &[u64]) -> (SignalRequest, u64) {
        // Decoding cannot fail, because this process encoded and compressed the body itself.
        let all = snap::raw::Decoder::new().decompress_vec(&self.request.body).unwrap_or_default();
        let mut spans = 0;
        let body = filter(&all, &mut |span| {
            let is_wanted =
                keys.binary_search(&reference_key(self.request.tenant.as_ref(), span.trace_id)).is_ok();
            spans += u64::from(is_wanted);
            is_wanted
        });
        (SignalRequest { body: body.unwrap_or_default().into(), ..self.request.clone() }, spans)
    }
}
