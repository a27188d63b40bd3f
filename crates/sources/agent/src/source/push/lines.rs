//! Lines that other agents and programs push: in the formats of Loki, as OTLP, and as plain text.

use super::memory::PushMemory;
use super::retries::StoredRequests;
use super::{Push, Receiver, endpoints, response, run_to_end, serve, unavailable};
use crate::entry::Entry;
use crate::source::job::Job;
use crate::source::labels::MessageLabels;
use crate::source::stop::Stop;
use crate::source::{JobSource, Source};
use crate::stage::decisions::READING_TIME;
use ::limits::OtlpConfig;
use agent_config::{AgentConfig, LogSourceConfig, LokiPushConfig, TextMap};
use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use axum::routing::{get, post};
use model::{BoxFuture, Tenant};
use std::sync::Arc;
use wire::otlp::rules::AttributeRules;
use wire::otlp::translate::to_push;
use wire::port::cors::AllowedOrigins;
use wire::port::paths::{self, Paths};
use wire::port::{AnswerFormat, MessageFormat, Protocol, PushError, PushOutcome};
use wire::push::{MISSING_TS_NS, MetadataPair};

/// Maximum number of lines in a push. Short lines take hundreds of times their length in memory.
const LINES_MAX: usize = 1_000_000;
/// Alloy's push path, which lacks the `/loki` prefix.
const SHORT_PATH: Paths = &[("/api/v1/push", Protocol::Loki)];
/// Paths for plain text, of Promtail and of Alloy.
const TEXT_PATHS: [&str; 3] = ["/promtail/api/v1/raw", "/loki/api/v1/raw", "/api/v1/raw"];

/// Everything that requests share.
pub struct LineReceiver {
    labels: Arc<MessageLabels>,
    own_labels: TextMap,
    keeps_times: bool,
    name: String,
    rules: AttributeRules,
    stored_requests: StoredRequests,
    job: Arc<Job>,
}

struct PushPort {
    config: LokiPushConfig,
    labels: Arc<MessageLabels>,
}

pub(in crate::source) fn source(job: &LogSourceConfig, _: &AgentConfig) -> base::Result<JobSource> {
    let Some(config) = job.loki_push_api.clone() else { return Ok(None) };
    Ok(Some(Box::new(PushPort { config, labels: Arc::new(MessageLabels::new(&job.relabel_configs)?) })))
}

impl Source for PushPort {
    fn run(&self, job: Arc<Job>, mut stop: Stop) -> BoxFuture<'_, base::Result<()>> {
        Box::pin(async move {
            let config = &self.config;
            let address =
                network::listen::address(&config.server.http_listen_address, config.server.http_listen_port);
            let receiver = Arc::new(LineReceiver {
                labels: self.labels.clone(),
                own_labels: config.labels.clone(),
                keeps_times: config.use_incoming_timestamp,
                ..LineReceiver::new(&address, job.clone())?
            });
            let router = routes().with_state(receiver);
            serve(&address, router, AllowedOrigins::default(), &job, &mut stop).await;
            Ok(())
        })
    }

    /// A restart is not possible, because open connections would keep using the old stages.
    fn can_restart(&self) -> bool {
        false
    }
}

/// The routes of the port of `loki_push_api`.
pub(crate) fn routes() -> Router<Arc<LineReceiver>> {
    let text = TEXT_PATHS.iter().fold(Router::new(), |router, path| router.route(path, post(text)));
    endpoints(&[paths::LOKI, SHORT_PATH, paths::GRPC]).merge(text).route("/ready", get(|| async { "ready" }))
}

/// Handles a plain-text push, in which each line of the body becomes a log line.
async fn text(State(receiver): State<Arc<LineReceiver>>, headers: HeaderMap, body: Body) -> Response {
    let received = run_to_end(async move {
        let mut memory = receiver.memory().reservation();
        // Whatever the content type says, the body is text.
        let (format, body) = Protocol::LokiOtlp.read(&headers, memory.read(body).await?)?;
        let text = memory.unpack(&format, body)?;
        // An invalid UTF-8 byte grows to three bytes, as a replacement character.
        let text_bytes: usize =
            text.utf8_chunks().map(|chunk| chunk.valid().len() + 3 * chunk.invalid().len()).sum();
        let held_bytes = (text.len() + text_bytes) as u64;
        memory.hold(held_bytes)?;
        let text = String::from_utf8_lossy(&text);
        let now_ns = receiver.job.clock.now_ns();
        let lines = text.lines().filter(|line| !line.is_empty());
        let count = lines.clone().count();
        let Some(labels) = receiver.labels.apply(&receiver.own_labels, []) else {
            receiver.job.note_left_out(&receiver.name, count);
            return Ok(PushOutcome::default());
        };
        check_count(count)?;
        memory.hold(held_bytes + entry_bytes(count, text_bytes))?;
        let entries =
            (0..).zip(lines).map(|(at, line)| Entry::new(now_ns + at, line.to_owned(), &labels)).collect();
        receiver.deliver(entries).await
    });
    response(AnswerFormat::new(Protocol::Loki, &HeaderMap::new()).answer(received.await))
}

/// Estimates the memory that `count` entries with `text_bytes` of text need until they are on disk. It covers
/// the entries as received, after the stages, and in a record.
fn entry_bytes(count: usize, text_bytes: usize) -> u64 {
    2 * (count * size_of::<Entry>() + text_bytes) as u64
}

/// Estimates the memory of the entries for `push`. Metadata that is shared in the message counts once for
/// each entry, because each gets its own copy.
fn entry_bytes_of(push: &wire::Push<'_>) -> u64 {
    let pair_bytes =
        |(name, value): &MetadataPair<'_>| size_of::<(String, String)>() + name.len() + value.len();
    let mut text_bytes = 0;
    for stream in push.streams() {
        for entry in push.entries(stream) {
            text_bytes += entry.line.len()
                + entry.metadata.iter().chain(entry.shared_metadata).map(pair_bytes).sum::<usize>();
        }
    }
    entry_bytes(push.entry_count(), text_bytes)
}

/// Rejects pushes with more lines than fit into memory.
fn check_count(lines: usize) -> Result<(), PushError> {
    if lines <= LINES_MAX {
        return Ok(());
    }
    let text = format!("a push of {lines} lines is larger than {LINES_MAX}; send it in parts");
    Err(PushError::new(StatusCode::PAYLOAD_TOO_LARGE, text))
}

impl Receiver for LineReceiver {
    fn memory(&self) -> &PushMemory {
        self.job.push_memory()
    }

    async fn receive(&self, push: Push) -> Result<PushOutcome, PushError> {
        // Timestamps that the agent replaces may be too coarse to tell a retry from new lines.
        if !self.keeps_times {
            return self.accept(push).await;
        }
        self.stored_requests.store_once(push, |push| self.accept(push)).await
    }
}

impl LineReceiver {
    /// A receiver that passes lines to `job` as they are.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`] only.
    pub fn new(name: &str, job: Arc<Job>) -> base::Result<Self> {
        Ok(Self {
            labels: Arc::new(MessageLabels::new(&[])?),
            own_labels: TextMap::default(),
            keeps_times: true,
            name: name.to_owned(),
            rules: AttributeRules::new(&OtlpConfig::default())?,
            stored_requests: StoredRequests::default(),
            job,
        })
    }

    /// Stores a push that is no retry.
    ///
    /// # Errors
    /// The errors of [`Receiver::receive`].
    pub async fn accept(&self, push: Push) -> Result<PushOutcome, PushError> {
        let tenant = push.tenant()?;
        let now_ns = self.job.clock.now_ns();
        let Push { format, message, mut memory, .. } = push;
        let decoded_bytes = memory.hold_decoded(&format, &message)?;
        let (entries, entry_bytes, invalid) = {
            let lines = wire::port::lines(&format, &message, |logs, budget| {
                to_push(logs, &self.rules, &[], now_ns, budget)
            })?;
            check_count(lines.entry_count())?;
            let entry_bytes = entry_bytes_of(&lines);
            // Half of the memory for the entries is allocated only after the message is dropped.
            memory.hold(entry_bytes.max(decoded_bytes).max(2 * message.len() as u64 + entry_bytes / 2))?;
            let mut entries = self.entries(&lines, tenant.as_ref(), now_ns);
            if matches!(format, MessageFormat::OtlpProto | MessageFormat::OtlpJson) {
                // Each stream is sorted by time, because OTLP orders records by scope, and the job remembers
                // only its last few timestamps when it keeps equal lines apart.
                for stream in entries.chunk_by_mut(|one, next| one.labels.current() == next.labels.current())
                {
                    stream.sort_by_key(|entry| entry.ts_ns);
                }
            }
            self.job.note_left_out(&self.name, lines.entry_count().saturating_sub(entries.len()));
            self.job.note_time_format(
                &self.name,
                if self.keeps_times { "time of the sender" } else { READING_TIME },
            );
            (entries, entry_bytes, lines.invalid)
        };
        drop(message);
        memory.hold(entry_bytes)?;
        let error = invalid.first_error.map(PushError::from);
        Ok(PushOutcome { rejected: invalid.count, error, ..self.deliver(entries).await? })
    }

    fn entries(&self, push: &wire::Push<'_>, tenant: Option<&Tenant>, now_ns: i64) -> Vec<Entry> {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let mut entries = Vec::with_capacity(push.entry_count());
        for stream in push.streams() {
            let facts = stream.labels.iter().map(|(name, value)| (name.as_ref(), value.as_ref()));
            let Some(labels) = self.labels.apply_all(&self.own_labels, facts) else { continue };
            for (at, entry) in (0..).zip(push.entries(stream)) {
                let is_kept = self.keeps_times && entry.ts_ns != MISSING_TS_NS;
                let ts_ns = if is_kept { entry.ts_ns } else { now_ns + at };
                let pair = |(name, value): &MetadataPair<'_>| (text(name), text(value));
                let metadata = entry.metadata.iter().chain(entry.shared_metadata).map(pair).collect();
                let new = Entry::new(ts_ns, text(entry.line), &labels);
                entries.push(Entry { metadata, tenant: tenant.cloned(), ..new });
            }
        }
        entries
    }

    async fn deliver(&self, entries: Vec<Entry>) -> Result<PushOutcome, PushError> {
        self.deliver_at(entries, None).await
    }

    /// Passes lines through the stages, and returns when they are in the outbox, together with the key and `position` of their source.
    ///
    /// # Errors
    /// 503 when the agent is ending.
    pub async fn deliver_at(
        &self,
        entries: Vec<Entry>,
        position: Option<(String, String)>,
    ) -> Result<PushOutcome, PushError> {
        let stored = entries.len() as u64;
        if !self.job.send_durably(&self.name, entries, position).await {
            return Err(unavailable("the agent is shutting down"));
        }
        Ok(PushOutcome { stored, ..PushOutcome::default() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outbox::{Content, Importance, Outbox};
    use crate::source::job::JobContext;
    use crate::stage::{Flush, Pipeline, StageContext};
    use serde_json::json;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_push_has_a_bounded_number_of_lines() {
        let dir = tempfile::tempdir().unwrap();
        let context = JobContext::for_test(dir.path());
        let job = Arc::new(Job::new("test", Pipeline::default(), Importance::Normal, &context));
        let receiver = Arc::new(LineReceiver::new("test", job).unwrap());
        for (lines, status) in [(10, 204), (LINES_MAX + 1, 413)] {
            let body = Body::from("a\n".repeat(lines));
            let answer = text(State(receiver.clone()), HeaderMap::new(), body).await;
            assert_eq!(answer.status().as_u16(), status, "{lines} lines");
        }
    }

    /// Texts of the lines that `outbox` has.
    fn stored(outbox: &Outbox) -> Vec<String> {
        let mut reader = outbox.reader("test");
        let mut texts = Vec::new();
        while let Some(record) = reader.next_record().unwrap() {
            for part in record.parts {
                let Content::Lines(batch) = part.content else { continue };
                for stream in batch.streams() {
                    texts.extend(stream.rows().map(|row| String::from_utf8_lossy(row.body).into_owned()));
                }
            }
        }
        texts
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_retry_in_the_protocol_of_loki_adds_nothing_if_its_times_are_kept() {
        let timed = json!({"ts": "2026-01-01T00:00:00Z", "line": "row skipped"});
        let untimed = json!({"line": "row skipped"});
        for (entry, keeps_times, expected) in [(&timed, true, 3), (&untimed, true, 6), (&timed, false, 6)] {
            let dir = tempfile::tempdir().unwrap();
            let context = JobContext::for_test(dir.path());
            let job = Arc::new(Job::new("test", Pipeline::default(), Importance::Normal, &context));
            let receiver = LineReceiver { keeps_times, ..LineReceiver::new("test", job).unwrap() };
            let body = json!({"streams": [{"labels": r#"{app="a"}"#, "entries": [entry, entry, entry]}]});
            for _ in 0..2 {
                let push = Push {
                    protocol: Protocol::LegacyLoki,
                    format: MessageFormat::LegacyJson,
                    message: body.to_string().into(),
                    headers: HeaderMap::new(),
                    peer: None,
                    memory: receiver.memory().reservation(),
                };
                receiver.receive(push).await.unwrap();
            }
            assert_eq!(stored(&context.outbox).len(), expected, "{entry}, keeps times: {keeps_times}");
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn lines_that_wait_to_be_joined_survive_the_process() {
        let dir = tempfile::tempdir().unwrap();
        let start = || {
            let context = JobContext::for_test(dir.path());
            let stages = [json!({"multiline": {"firstline": r"^\S", "max_wait_time": "1h"}})];
            let pipeline = Pipeline::parse(&stages, &StageContext::default()).unwrap();
            let job = Arc::new(Job::new("test", pipeline, Importance::Normal, &context));
            (context, Arc::new(LineReceiver::new("test", job).unwrap()))
        };
        let push = async |receiver: &Arc<LineReceiver>, body: &'static str| {
            let answer = text(State(receiver.clone()), HeaderMap::new(), Body::from(body)).await;
            assert_eq!(answer.status().as_u16(), 204);
        };
        let (context, receiver) = start();
        push(&receiver, "one\ntwo\n").await;
        push(&receiver, " more\n").await;
        assert_eq!(stored(&context.outbox), ["one"]);
        context.outbox.close().await;
        drop((context, receiver));

        let (context, receiver) = start();
        receiver.job.restore().await;
        push(&receiver, " and more\nthree\n").await;
        assert_eq!(stored(&context.outbox), ["one", "two\n more\n and more"]);
        receiver.job.flush(Flush::All).await;
        push(&receiver, "four\nfive\n").await;
        assert_eq!(stored(&context.outbox)[2..], ["three", "four"]);
        assert_eq!(context.outbox.positions("held|").len(), 1, "the others are given out");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn held_lines_of_older_versions_are_sent() {
        let dir = tempfile::tempdir().unwrap();
        let context = JobContext::for_test(dir.path());
        let job = Job::new("test", Pipeline::default(), Importance::Normal, &context);
        let old = json!([{"ts_ns": 1, "line": "old", "labels": model::Labels::from_pairs([("a", "b")])}]);
        job.send_durably("", Vec::new(), Some(("push|test|0000000000000000".to_owned(), old.to_string())))
            .await;
        let job = job.of_source("syslog_source", Default::default());
        job.restore().await;
        job.wait_until_stored().await;
        assert!(stored(&context.outbox).is_empty(), "they belong to another source of the job");
        let job = job.of_source("push_source", Default::default());
        job.restore().await;
        job.wait_until_stored().await;
        assert_eq!(stored(&context.outbox), ["old"]);
        assert!(context.outbox.positions("").is_empty());
    }
}
