//! Detects retries of requests with logs. A server could not detect them, because the agent shifts the
//! timestamps of equal lines and joins requests.

use super::{Push, TENANT_HEADER};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::hash::Hash as _;
use std::mem::discriminant;
use wire::port::{MessageFormat, Protocol, PushError, PushOutcome};
use wire::push::MISSING_TS_NS;
use wire::{loki, otlp};
use xxhash_rust::xxh3::Xxh3;

/// Maximum number of requests that are remembered. SDKs retry within a minute.
const REQUESTS_MAX: usize = 4096;

/// Hashes of the requests that were stored last.
#[derive(Default)]
pub struct StoredRequests(Mutex<VecDeque<u64>>);

impl StoredRequests {
    /// Passes `push` to `store`, unless it was stored before. A push with any line that lacks a timestamp never counts as a retry.
    ///
    /// # Errors
    /// The errors of `store`.
    pub async fn store_once<F>(&self, push: Push, store: impl FnOnce(Push) -> F) -> F::Output
    where
        F: Future<Output = Result<PushOutcome, PushError>>,
    {
        let Some(hash) = hash(&push) else { return store(push).await };
        if self.has(hash) && has_all_times(&push) {
            return Ok(PushOutcome::default());
        }
        store(push).await.inspect(|_| self.add(hash))
    }

    fn has(&self, hash: u64) -> bool {
        self.0.lock().contains(&hash)
    }

    fn add(&self, hash: u64) {
        let mut hashes = self.0.lock();
        if hashes.len() >= REQUESTS_MAX {
            hashes.pop_front();
        }
        hashes.push_back(hash);
    }
}

/// The hash of a push with logs; `None` for any other push. A retry comes from the same address in the same protocol.
fn hash(push: &Push) -> Option<u64> {
    let is_otlp = matches!(push.format, MessageFormat::OtlpProto | MessageFormat::OtlpJson);
    // The format does not tell this, because raw records of Kafka get Loki's format too, and two equal ones are two events.
    let is_loki = matches!(push.protocol, Protocol::Loki | Protocol::LegacyLoki | Protocol::LokiGrpc);
    let has_logs = is_loki || (is_otlp && push.protocol.signal().keeps_repeats());
    has_logs.then(|| {
        let mut hasher = Xxh3::new();
        let sender = (push.peer, discriminant(&push.protocol), push.headers.get(TENANT_HEADER));
        (sender, &push.message).hash(&mut hasher);
        hasher.digest()
    })
}

fn has_all_times(push: &Push) -> bool {
    let message = &push.message[..];
    match push.format {
        MessageFormat::OtlpProto => otlp::proto::logs(message).is_ok_and(|logs| logs.has_all_times()),
        MessageFormat::OtlpJson => otlp::json::logs(message).is_ok_and(|logs| logs.has_all_times()),
        MessageFormat::LokiProto | MessageFormat::LokiPlainProto => {
            loki::proto::push(message).is_ok_and(|lines| are_timed(&lines))
        }
        MessageFormat::LokiJson => loki::json::push(message, None).is_ok_and(|lines| are_timed(&lines)),
        MessageFormat::LegacyJson => {
            loki::legacy_json::push(message, None).is_ok_and(|lines| are_timed(&lines))
        }
        _ => false,
    }
}

fn are_timed(lines: &wire::Push<'_>) -> bool {
    lines.streams().iter().flat_map(|stream| lines.entries(stream)).all(|entry| entry.ts_ns != MISSING_TS_NS)
}
