//! Sends the outbox (the agent's disk buffer) to a server. Data is retried until the server accepts it or
//! rejects it permanently.
//!
//! `send_all` reads a batch of records, turns it into requests, and confirms the batch once all of them are
//! finished. `send` retries one request with backoff until `meaning` finds a response final. `deliver` acts
//! on that `Outcome`: it splits a request that timed out or was rejected, and sends the halves.
//!
//! Sending one request at a time keeps log lines in order. A retry has the same lines with the same
//! timestamps, so the server drops the duplicates.

mod detail;
mod file;
mod grpc;
mod http;
mod kafka;
mod location;
pub mod naming;
mod otlp;
mod prometheus;
mod report;
mod request;
mod target_report;

pub use grpc::retry_seconds;
pub use otlp::halves;
pub use report::AgentFacts;

use crate::entry::start_of;
use crate::metrics::ClientMetrics;
use crate::outbox::{Outbox, OutboxReader, Protocol};
use crate::route::{buffer_name, known_name, server_name};
use crate::status::ClientStatus;
use ::kafka::Producer;
use ::outbox::{Answer, Attempt, Portion, Verdict, retry};
use agent_config::ClientConfig;
use base::metrics::Registry;
use base::{Backoff, Error, Result, masked};
use detail::DetailWork;
use file::FileExporter;
use forward::Sender;
use grpc::Channel;
use http::Addresses;
use location::Location;
use model::Signal;
use network::{HttpClient, IdentityOptions};
use otlp::{OtlpFormat, Transport};
use parking_lot::Mutex;
use prometheus::PrometheusExporter;
use request::{Request, requests};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// The timeout doubles after each attempt that times out, up to this limit, so that a busy server can still
/// answer. A longer configured timeout is used as it is.
const TIMEOUT_MAX: Duration = Duration::from_secs(60);
/// Maximum length of a server's error message in the log and in the status.
const REASON_BYTES_MAX: usize = 500;
/// Requests with fewer lines are not split for a slow server.
const SPLIT_LINES_MIN: u64 = 100;
/// Lower limit for the batch size, which is halved whenever the server is too slow.
const SLOW_BATCH_BYTES: usize = 16 << 10;

/// Names of signals in settings.
const LOGS: &str = "logs";
const METRICS: &str = "metrics";
const TRACES: &str = "traces";

/// The part of the outbox that a client sends. The parts are sent separately, so that logs are still
/// delivered when a server fails on metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutboxPart {
    /// Lines, and logs in OTLP.
    Lines,
    /// Metrics and traces.
    Signals,
}

/// Sends a part of the outbox to one server.
pub struct Client {
    config: ClientConfig,
    part: OutboxPart,
    name: String,
    /// Name by which `send_to` refers to the server.
    server: String,
    location: Location,
    http: HttpClient,
    /// Replaces `http` if the client produces to Kafka.
    producer: Option<Producer>,
    /// Replaces `http` if the client writes to a file.
    file: Option<FileExporter>,
    /// Replaces `http` if the client exposes its metrics for scraping.
    prometheus: Option<PrometheusExporter>,
    format: OtlpFormat,
    remote_write: Sender,
    /// Carries the requests in OTLP if the server has gRPC.
    channel: Option<Channel>,
    outbox: Arc<Outbox>,
    metrics: ClientMetrics,
    status: Arc<Mutex<ClientStatus>>,
    facts: AgentFacts,
    /// Current batch size. It stays below `batchsize` while the server is too slow for full batches.
    batch_bytes: AtomicUsize,
    /// Whether the server has accepted lines as backfill after it had rejected them in an ordinary push.
    takes_old_lines: AtomicBool,
    detail_work: DetailWork,
}

/// Final result of a request.
enum Outcome {
    /// The server has everything.
    Complete,
    /// The server has stored a part, and will never take the other `refused` lines, spans or samples.
    Partial { refused: u64, text: String },
    /// The server has rejected the request, but may accept a part of it.
    Refused { status: u16, text: String },
    /// The server will never take any of the data.
    Unwanted { status: u16, text: String },
    /// There was no answer in time. Sending fewer lines may succeed.
    TooSlow,
}

impl OutboxPart {
    /// Returns the parts of the outbox that are sent to the server in `config`.
    pub fn wanted_by(config: &ClientConfig) -> impl Iterator<Item = Self> {
        let wants = |signals: &[&str]| {
            config.signals.is_empty() || config.signals.iter().any(|name| signals.contains(&name.as_str()))
        };
        let has_lines = wants(&[LOGS]) && config.prometheus_exporter.is_none();
        let parts = [(Self::Lines, has_lines), (Self::Signals, wants(&[METRICS, TRACES]))];
        parts.into_iter().filter_map(|(part, is_wanted)| is_wanted.then_some(part))
    }

    /// Returns the part that holds the requests in `protocol`.
    pub fn of(protocol: Protocol) -> Self {
        if protocol == Protocol::OtlpLogs { Self::Lines } else { Self::Signals }
    }

    /// Returns the name of the client that sends this part to the server `name`.
    pub fn name_of(self, name: &str) -> String {
        match self {
            Self::Lines => name.to_owned(),
            Self::Signals => format!("{name} (metrics and traces)"),
        }
    }
}

/// Name of a client in the outbox.
pub fn client_name(config: &ClientConfig, part: OutboxPart) -> String {
    let signal = match part {
        OutboxPart::Lines => Signal::Line,
        OutboxPart::Signals if config.components.0.contains_key(METRICS) => Signal::Sample,
        OutboxPart::Signals => Signal::Span,
    };
    part.name_of(&buffer_name(config, signal))
}

/// Returns the names that a client may have had in the outbox: its unmasked name or URL, which can contain a
/// password, its `former_names`, and its URL. A client with `components` has only its `former_names`.
pub fn former_client_names(config: &ClientConfig, part: OutboxPart) -> Vec<String> {
    if !config.components.0.is_empty() {
        return config.former_names.iter().map(|name| part.name_of(name)).collect();
    }
    let others = config.former_names.iter().map(String::as_str).chain([config.server_url()]);
    let others = others.map(|name| part.name_of(&::outbox::server_name(name)));
    std::iter::once(part.name_of(known_name(config))).chain(others).collect()
}

/// Checks the settings of a client.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for settings that cannot be used.
pub fn check(config: &ClientConfig) -> Result<()> {
    if let Some(name) = config.signals.iter().find(|name| ![LOGS, METRICS, TRACES].contains(&name.as_str())) {
        return Err(Error::invalid(format!(
            "signals of a client are logs, metrics and traces, not {name:?}"
        )));
    }
    producer(config)?;
    OtlpFormat::new(config)?;
    remote_write(config)?;
    config.file_exporter.as_ref().map(FileExporter::new).transpose()?;
    config.prometheus_exporter.as_ref().map(PrometheusExporter::new).transpose()?;
    Addresses::new(config)?;
    http_client(config).map(drop)
}

/// Returns the protocols that at least one of the clients in `configs` sends.
pub fn protocols<'c>(configs: impl Iterator<Item = &'c ClientConfig> + Clone) -> Vec<Protocol> {
    let is_sent = |protocol: &Protocol| configs.clone().any(|config| request::is_wanted(*protocol, config));
    Protocol::ALL.into_iter().filter(is_sent).collect()
}

fn producer(config: &ClientConfig) -> Result<Option<Producer>> {
    let Some(kafka) = &config.kafka_producer else { return Ok(None) };
    let urls = [&config.url, &config.otlp_url, &config.metrics_url, &config.traces_url];
    if urls.iter().any(|url| !url.is_empty())
        || config.client_options() != ClientConfig::default().client_options()
    {
        return Err(Error::invalid(
            "a client with kafka_producer has no URL and no options of HTTP; TLS and credentials belong in \
             kafka_producer.authentication",
        ));
    }
    Producer::new(kafka).map(Some).map_err(|error| Error::invalid(format!("kafka_producer: {error}")))
}

fn remote_write(config: &ClientConfig) -> Result<Sender> {
    Sender::new(masked::urls(&server_name(config)), &config.protobuf_message)
}

fn http_client(config: &ClientConfig) -> Result<HttpClient> {
    let options = config.client_options();
    let identity = IdentityOptions {
        sigv4: config.sigv4.as_ref(),
        azuread: config.azuread.as_ref(),
        google_iam: config.google_iam.as_ref(),
    };
    let client = HttpClient::new(&options, Some(config.timeout.duration()))?;
    Ok(client.with_identity(identity.open(&options)?))
}

/// The address of a client in the status.
fn shown_url(config: &ClientConfig, part: OutboxPart, addresses: &Addresses) -> String {
    let url = match part {
        OutboxPart::Lines => &addresses.lines,
        OutboxPart::Signals if !request::is_wanted(Protocol::OtlpMetrics, config) => &addresses.traces,
        OutboxPart::Signals if !config.otlp_url.is_empty() => &addresses.otlp_metrics,
        OutboxPart::Signals => &addresses.metrics,
    };
    config.local_target().map_or_else(|| masked::urls(url.as_str()), str::to_owned)
}

impl Client {
    /// A client for the server in `config`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for settings that cannot be used.
    pub fn new(
        config: &ClientConfig,
        part: OutboxPart,
        outbox: Arc<Outbox>,
        facts: AgentFacts,
        registry: &Registry,
    ) -> Result<Self> {
        let producer = producer(config)?;
        let location = Location::new(config)?;
        let addresses = location.addresses();
        let host = addresses.lines.host_str().unwrap_or_default();
        let host = addresses.lines.port().map_or(host.to_owned(), |port| format!("{host}:{port}"));
        let host = config.local_target().map_or(host, str::to_owned);
        let format = OtlpFormat::new(config)?;
        let status = ClientStatus {
            name: if config.name.is_empty() { host.clone() } else { config.name.clone() },
            url: shown_url(config, part, addresses),
            ..ClientStatus::default()
        };
        Ok(Self {
            config: config.clone(),
            name: client_name(config, part),
            server: server_name(config),
            part,
            http: http_client(config)?,
            producer,
            file: config.file_exporter.as_ref().map(FileExporter::new).transpose()?,
            prometheus: config.prometheus_exporter.as_ref().map(PrometheusExporter::new).transpose()?,
            format,
            remote_write: remote_write(config)?,
            channel: (format.transport == Transport::Grpc).then(|| Channel::new(config)),
            location,
            outbox,
            metrics: ClientMetrics::new(registry, &host),
            status: Arc::new(Mutex::new(status)),
            facts,
            batch_bytes: AtomicUsize::new(batch_bytes_max(config)),
            takes_old_lines: AtomicBool::new(false),
            detail_work: DetailWork::default(),
        })
    }

    fn addresses(&self) -> &Addresses {
        self.location.addresses()
    }

    /// Returns the shared status of this client, which it updates while it runs.
    pub fn status(&self) -> Arc<Mutex<ClientStatus>> {
        self.status.clone()
    }

    /// Sends until `stop` becomes true. A request in flight is then cancelled, and sent again after the next
    /// start.
    pub async fn run(&self, mut stop: watch::Receiver<bool>) {
        let reader = self.outbox.reader(&self.name);
        // A server counts as working until it fails, because an outbox that is full already gives it nothing to accept.
        self.note_attempt(true);
        tokio::select! {
            () = self.send_all(reader) => {}
            () = self.report() => {}
            () = self.report_targets() => {}
            () = self.serve_metrics() => {}
            () = self.send_detail() => {}
            _ = stop.wait_for(|stop| *stop) => {}
        }
    }

    async fn send_all(&self, mut reader: OutboxReader) {
        if let Some(file) = &self.file {
            // An empty write reveals an unwritable path at startup.
            self.write_file(file, Vec::new()).await;
        }
        loop {
            let bytes = self.batch_bytes.load(Ordering::Relaxed) as u64;
            let portion = Portion { enough: bytes, max: bytes, wait: self.config.batchwait.duration() };
            let records = reader.next(portion).await;
            let requests = requests(&records, &self.config, self.part);
            self.status.lock().waiting_since_ns = match requests.first().map(Request::received_ns) {
                // The disk buffer stores no time for metrics and spans, so the time of the first attempt is
                // used.
                Some(0) => self.outbox.clock().now_ns(),
                since_ns => since_ns.unwrap_or(0),
            };
            self.note_waiting_bytes();
            self.send_requests(requests).await;
            reader.confirm();
            self.note_waiting_bytes();
        }
    }

    fn note_waiting_bytes(&self) {
        let waiting_bytes = self.outbox.waiting_bytes(&self.name);
        let mut status = self.status.lock();
        status.waiting_bytes = waiting_bytes;
        if waiting_bytes == 0 {
            status.waiting_since_ns = 0;
        }
    }

    async fn send_requests(&self, requests: Vec<Request<'_>>) {
        if let Some(file) = self.file.as_ref().filter(|_| !requests.is_empty()) {
            return self.write_file(file, requests).await;
        }
        for request in requests {
            match (&self.producer, &self.prometheus) {
                (Some(producer), _) => self.produce(producer, &request).await,
                (_, Some(exporter)) => self.expose(exporter, &request),
                _ => self.deliver(request).await,
            }
        }
    }

    fn note_attempt(&self, is_accepted: bool) {
        self.outbox.note_attempt(&self.name, self.part == OutboxPart::Lines, is_accepted);
    }

    fn note_sent(&self, request: &Request<'_>) {
        self.note_attempt(true);
        self.metrics.sent_lines.add(request.lines() as f64);
        let mut status = self.status.lock();
        status.sent_lines += request.lines();
        status.sent_requests += 1;
    }

    /// Sends a request until it is accepted or permanently rejected. A rejected request is split where
    /// possible, so that only the smallest rejected part is lost.
    async fn deliver(&self, mut request: Request<'_>) {
        if self.takes_old_lines.load(Ordering::Relaxed) && request.is_old(self.outbox.clock().now_ns()) {
            request.is_backfill = true;
        }
        // A stack of the parts that remain to be sent. The second half of a split is pushed first, to keep
        // the order.
        let mut open = vec![request];
        while let Some(mut request) = open.pop() {
            if self.channel.is_some() && request.encoded_bytes() > grpc::MESSAGE_BYTES_MAX {
                match request.split() {
                    Ok((first, second)) => {
                        open.extend([second, first]);
                        continue;
                    }
                    // The server may have a higher limit.
                    Err(whole) => request = whole,
                }
            }
            match self.send(&request).await {
                Outcome::Complete => {
                    self.note_sent(&request);
                    self.takes_old_lines.fetch_or(request.is_backfill, Ordering::Relaxed);
                    self.resize_batches(|bytes| bytes.saturating_mul(2));
                }
                Outcome::Partial { refused, text } => self.note_rejection(&request, refused, 200, &text),
                Outcome::Refused { status, text } => open.extend(self.rest(request, status, &text)),
                Outcome::Unwanted { status, text } => {
                    self.note_rejection(&request, request.lines(), status, &text);
                }
                Outcome::TooSlow => match request.split() {
                    Ok((first, second)) => {
                        self.resize_batches(|bytes| bytes / 2);
                        open.push(second);
                        open.push(first);
                    }
                    Err(request) => open.push(request),
                },
            }
        }
    }

    /// Returns the parts of a rejected request to retry, in reverse order because the caller pops them from a
    /// stack. Records the rejection if there is nothing to retry.
    fn rest<'r>(&self, mut request: Request<'r>, status: u16, text: &str) -> Vec<Request<'r>> {
        if !request.is_backfill && request.has_old_lines(self.outbox.clock().now_ns()) {
            // The lines may have been rejected for their age. A server that supports the backfill mark accepts lines of any age.
            request.is_backfill = true;
            return vec![request];
        }
        // The server has stored the other lines.
        if let Some(refused) = request::refused_lines(text).filter(|_| request.has_one_stream()) {
            self.note_rejection(&request, refused, status, text);
            return Vec::new();
        }
        // A server may have stored a part of the metrics or spans, unless the request was too large to be read. Logs of many sources
        // share a request, so one bad record must not take the others with it.
        let is_too_large = status == 413 || text.contains("request body too large");
        let parts =
            if self.part == OutboxPart::Lines || is_too_large { request.split() } else { Err(request) };
        match parts {
            Ok((first, second)) => vec![second, first],
            Err(request) => {
                self.note_rejection(&request, request.lines(), status, text);
                Vec::new()
            }
        }
    }

    fn resize_batches(&self, change: impl Fn(usize) -> usize) {
        let bytes_max = batch_bytes_max(&self.config);
        let bytes = change(self.batch_bytes.load(Ordering::Relaxed));
        self.batch_bytes.store(bytes.clamp(SLOW_BATCH_BYTES.min(bytes_max), bytes_max), Ordering::Relaxed);
    }

    /// Notes that the server has rejected `refused` rows of a request, and has stored the others.
    fn note_rejection(&self, request: &Request<'_>, refused: u64, status: u16, text: &str) {
        self.note_attempt(true);
        // `refused` may count spans or samples, but the counters below count only log lines.
        let lines = refused.min(request.lines());
        let reason = format!("status {status}: {}", start_of(text.trim(), REASON_BYTES_MAX));
        let stream = request.describe();
        tracing::warn!(
            %stream, refused, %reason, server = masked::urls(&self.part.name_of(&self.server)),
            "the server rejects data permanently; the data is dropped"
        );
        self.metrics.count_rejected(&status.to_string(), lines);
        self.metrics.sent_lines.add((request.lines() - lines) as f64);
        let mut state = self.status.lock();
        state.rejected_lines += lines;
        state.sent_lines += request.lines() - lines;
        state.last_rejection = Some(format!("{stream}: {reason}"));
    }

    /// Sends a request until the server accepts or rejects it, or is too slow for its size.
    async fn send(&self, request: &Request<'_>) -> Outcome {
        let body = &match request.encode(self.addresses().line_protocol, self.format) {
            Ok(body) => body,
            Err(error) => return Outcome::Unwanted { status: 400, text: error.to_string() },
        };
        let pauses = &self.config.backoff_config;
        let backoff = Backoff::new(pauses.min_period.duration(), pauses.max_period.duration());
        let timeout = self.config.timeout.duration();
        let slow_answers = &AtomicU32::new(0);
        let outcome = retry(backoff, |_| async move {
            let factor = 1u32.checked_shl(slow_answers.load(Ordering::Relaxed)).unwrap_or(u32::MAX);
            let timeout = timeout.saturating_mul(factor).min(TIMEOUT_MAX.max(timeout));
            let started = Instant::now();
            match self.post(request, body.clone(), timeout).await {
                Ok(answer) => self.meaning(request, &answer),
                Err(reason) => {
                    self.note_failure(&reason.to_string());
                    if started.elapsed() < timeout {
                        return Attempt::Again(None);
                    }
                    slow_answers.fetch_add(1, Ordering::Relaxed);
                    if request.lines() >= SPLIT_LINES_MIN {
                        Attempt::Last(Outcome::TooSlow)
                    } else {
                        Attempt::Again(None)
                    }
                }
            }
        });
        let outcome = outcome.await;
        if !matches!(outcome, Outcome::TooSlow) {
            self.status.lock().error = None;
        }
        outcome
    }

    /// Decides whether the server's `answer` is final for `request`, or whether to retry.
    fn meaning(&self, request: &Request<'_>, answer: &Answer) -> Attempt<Outcome> {
        let unwanted = || Attempt::Last(Outcome::Unwanted { status: answer.status, text: answer.text() });
        match answer.verdict() {
            Verdict::Accepted => {
                let is_otlp = request.is_otlp(self.addresses().line_protocol);
                let rejected = self.format.rejected_rows(&answer.body).filter(|_| is_otlp);
                Attempt::Last(
                    rejected.map_or(Outcome::Complete, |(refused, text)| Outcome::Partial { refused, text }),
                )
            }
            Verdict::Refused => {
                Attempt::Last(Outcome::Refused { status: answer.status, text: answer.text() })
            }
            Verdict::Blocked => unwanted(),
            Verdict::Limited if self.config.drop_rate_limited_batches => unwanted(),
            // The request is retried, because the operator can correct a wrong token or path while the data waits,
            // and some proxies answer 404 while their server is down.
            Verdict::Unknown | Verdict::Denied | Verdict::Limited | Verdict::Busy => {
                self.note_failure(&answer.reason());
                Attempt::Again(answer.wanted_pause())
            }
        }
    }

    /// Notes why a request has to be sent again.
    fn note_failure(&self, reason: &str) {
        self.note_attempt(false);
        self.metrics.retries.inc();
        self.note_waiting_bytes();
        if self.status.lock().error.replace(reason.to_owned()).is_none() {
            tracing::warn!(%reason, server = masked::urls(&self.part.name_of(&self.server)), "cannot send; lines wait in the disk buffer");
        }
    }

    async fn post_to(
        &self,
        addresses: &Addresses,
        request: &Request<'_>,
        body: bytes::Bytes,
        timeout: Duration,
    ) -> Result<Answer> {
        if !request.is_remote_write() {
            let headers = request.headers(addresses.line_protocol, self.format);
            return self.post_once(addresses, request, &headers, body, timeout).await;
        }
        // Scraped samples go to the client's tenant. Other tenants must not get their help texts.
        let is_described = self.remote_write.describes_series() && request.tenant() == self.config.tenant_id;
        let descriptions = if is_described {
            self.facts.sources.scrapers.descriptions_for(&self.server)
        } else {
            Vec::new()
        };
        let sent = self.remote_write.send(&body, &descriptions, move |message| {
            Box::pin(async move {
                self.post_once(addresses, request, &message.headers, message.body, timeout).await
            })
        });
        sent.await
    }

    /// Posts `body` once. `protocol` holds the headers that the protocol requires, which replace configured
    /// headers of the same name.
    async fn post_once(
        &self,
        addresses: &Addresses,
        request: &Request<'_>,
        protocol: &[(&str, &str)],
        body: bytes::Bytes,
        timeout: Duration,
    ) -> Result<Answer> {
        let url = request.target(addresses);
        let channel = self.channel.as_ref().filter(|_| request.is_otlp(addresses.line_protocol));
        let post = channel.map_or_else(|| self.http.push(url.as_str()), |channel| channel.request(url))?;
        let is_free = |name: &str| !protocol.iter().any(|(taken, _)| name.eq_ignore_ascii_case(taken));
        let own = self.config.headers.iter().filter(|(name, _)| is_free(name));
        let tenant = Some(("x-scope-orgid", request.tenant())).filter(|(_, tenant)| !tenant.is_empty());
        let backfill = request.is_backfill.then_some(("x-trefoil-backfill", "true"));
        let headers = own.chain(tenant).chain(protocol.iter().copied()).chain(backfill);
        let post = headers.fold(post, |post, (name, value)| post.header(name, value));
        let started = Instant::now();
        let bytes = body.len() as f64;
        self.metrics.encoded_bytes.add(bytes);
        let response = self.http.send(post.timeout(timeout).body(body)).await;
        let answer = match (channel, response) {
            (Some(channel), response) => channel.answer(response).await,
            (None, Ok(response)) => Ok(Answer::read(response).await),
            (None, Err(error)) => Err(error),
        };
        let status = answer.as_ref().map_or(0, |answer| answer.status);
        self.metrics.request_seconds(&status.to_string()).observe(started.elapsed().as_secs_f64());
        if answer.as_ref().is_ok_and(|answer| answer.verdict() == Verdict::Accepted) {
            self.metrics.sent_bytes.add(bytes);
        }
        answer
    }
}

fn batch_bytes_max(config: &ClientConfig) -> usize {
    usize::try_from(config.batchsize.0).unwrap_or(usize::MAX).max(1)
}

#[cfg(test)]
mod tests;
