//! Receives the same pushes as a server: OTLP, Jaeger and Zipkin spans, samples and log lines.
//!
//! `receive` skips discarded signals and retries. `accept` converts logs to lines, unless they are in OTLP
//! and the receiver has a `send_to`. Everything else becomes a request (`requests::of_push`), traces always
//! in OTLP. `store` first distributes spans among the sampling group, if there is one, and then passes them
//! to the tail sampler. Other requests go straight to the graph and the outbox.

mod auth;
mod group;
mod http;
mod kafka;
mod packets;
mod requests;

use super::job::Job;
use super::push::lines::LineReceiver;
use super::push::memory::PushMemory;
use super::push::retries::StoredRequests;
use super::push::{
    Push, Receiver, TENANT_HEADER, bind_address, endpoints_at, serve_with_tls, tls, unavailable,
};
use super::stop::Stop;
use crate::graph::{GraphInput, becomes_entries};
use crate::outbox::SignalRequest;
use crate::sampling::Sampling;
use ::kafka::Consumer;
use agent_config::OtlpReceiverConfig;
use auth::Credentials;
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::map_response;
use axum::response::Response;
use base::{Error, Result};
use group::{AgentGroup, GROUP_HEADER, RESOLVE_INTERVAL};
use model::Signal;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use wire::decode_budget::DECODED_BYTES_PER_BYTE;
use wire::port::cors::AllowedOrigins;
use wire::port::{MessageFormat, PushError, PushOutcome};

/// Error text for a request that the agent could not store.
const NOT_STORED: &str =
    "the agent is shutting down, its disk is full, or more spans wait for sampling than it can hold";

/// Error text for a signal that no server gets. The request is rejected, because data that is accepted and then dropped would be
/// missed only much later.
const NOT_SENT: &str =
    "no server of this agent gets such data; see `signals`, `metrics_url` and `otlp_url` of its clients";
/// Interval at which the tail sampler decides on the buffered traces.
const SAMPLING_INTERVAL: Duration = Duration::from_secs(1);

/// Everything that requests share.
struct OtlpReceiver {
    job: Arc<Job>,
    lines: LineReceiver,
    stored_requests: StoredRequests,
    /// Tail sampler, which buffers traces until it decides on them; `None` if all traces are sent.
    sampler: Option<Sampling>,
    /// Other agents, each of which decides on some of the traces.
    group: Option<AgentGroup>,
    /// Entry into the graph for all data that is not converted to lines.
    graph_input: GraphInput,
    credentials: Option<Credentials>,
    config: OtlpReceiverConfig,
}

/// Receives requests until `stop` is set.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for settings that cannot be used, which [`check`] finds; errors of the disk.
pub async fn run(config: OtlpReceiverConfig, job: Arc<Job>, stop: Stop) -> Result<()> {
    let group = group(&config)?;
    let tls = tls::open(&config.tls)?;
    let paths = http::paths(&config)?;
    let headers = http::response_headers(&config)?;
    let credentials = config.auth.as_ref().map(Credentials::new).transpose()?;
    let graph_input = GraphInput::new(job.graph(), config.send_to.as_ref())?;
    let mut sampler = Sampling::of_receiver(&job.name, &config.sampling);
    if let Some(sampling) = &mut sampler {
        sampling.is_masked_later = graph_input.can_mask_spans();
        sampling.open(job.outbox(), job.clock.now_ns()).await?;
    } else {
        let send = |requests| job.store(graph_input.accepted(requests, job.clock.now_ns()));
        Sampling::release_all(job.outbox(), &job.name, send).await?;
    }
    let consumer = config.kafka_consumer.as_ref().map(|topics| {
        Consumer::new(topics, job.outbox().directory().to_owned(), job.registry())
            .map(|consumer| (consumer, topics.labels.clone()))
    });
    let consumer = consumer.transpose()?;
    let lines = LineReceiver::new(&job.name, job.clone())?;
    let receiver = Arc::new(OtlpReceiver {
        lines,
        stored_requests: StoredRequests::default(),
        sampler,
        group,
        graph_input,
        credentials,
        config: config.clone(),
        job: job.clone(),
    });
    let add_headers = move |mut response: Response| {
        response.headers_mut().extend(headers.clone());
        std::future::ready(response)
    };
    let router = endpoints_at(paths).layer(map_response(add_headers)).with_state(receiver.clone());
    let loopback = network::listen::loopback().to_string();
    let host = if config.listen_address.is_empty() { &loopback } else { &config.listen_address };
    let allowed = AllowedOrigins(config.allowed_origins.clone().into());
    let servers = tcp_ports(&config).into_iter().map(|port| {
        let router = router.clone();
        let allowed = allowed.clone();
        let job = &job;
        let mut stop = stop.clone();
        let tls = tls.clone();
        async move {
            serve_with_tls(&network::listen::address(host, port), tls, router, allowed, job, &mut stop).await;
        }
    });
    let packets = [config.jaeger_udp_port, config.jaeger_binary_port].into_iter().filter(|port| *port != 0);
    let packets = packets.map(|port| {
        packets::receive(receiver.clone(), bind_address(&network::listen::address(host, port)), stop.clone())
    });
    tokio::join!(
        kafka::receive(receiver.clone(), consumer, stop.clone()),
        receiver.find_group(stop.clone()),
        futures_util::future::OptionFuture::from(
            receiver.credentials.as_ref().map(|own| own.renew(stop.clone()))
        ),
        receiver.send_sampled_traces(stop.clone()),
        futures_util::future::join_all(servers),
        futures_util::future::join_all(packets),
    );
    job.sources.remove_job(&job.name);
    Ok(())
}

/// Checks the settings.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for settings that cannot be used.
pub fn check(config: &OtlpReceiverConfig) -> Result<()> {
    let topics = config.kafka_consumer.as_ref().map(Consumer::check).transpose();
    topics.map_err(|error| Error::invalid(format!("kafka_consumer: {error}")))?;
    check_ports(config).map_err(|error| Error::invalid(format!("receiver {:?}: {error}", config.name)))?;
    group(config).map(drop)
}

fn check_ports(config: &OtlpReceiverConfig) -> Result<()> {
    let is_plain =
        config.jaeger_udp_port != 0 || config.jaeger_binary_port != 0 || !config.sampling.group.is_empty();
    if is_plain && (config.tls.is_set() || config.auth.is_some()) {
        return Err(Error::invalid(
            "UDP ports and sampling.group have no tls and no auth; move them to another entry of `receivers`",
        ));
    }
    if let Some(name) =
        config.discarded_signals.iter().find(|name| Signal::ALL.iter().all(|signal| signal.name() != *name))
    {
        return Err(Error::invalid(format!("discarded_signals has {name:?}; use logs, metrics or traces")));
    }
    tls::open(&config.tls)?;
    config.auth.as_ref().map(Credentials::new).transpose()?;
    http::paths(config)?;
    http::response_headers(config).map(drop)
}

/// The distinct TCP ports that are turned on. Each serves all protocols.
fn tcp_ports(config: &OtlpReceiverConfig) -> BTreeSet<u16> {
    let ports = [
        config.http_port,
        config.grpc_port,
        config.zipkin_port,
        config.jaeger_http_port,
        config.jaeger_grpc_port,
    ];
    ports.into_iter().filter(|port| *port != 0).collect()
}

fn group(config: &OtlpReceiverConfig) -> Result<Option<AgentGroup>> {
    let names = &config.sampling.group;
    if !names.is_empty() && config.http_port == 0 {
        return Err(Error::invalid(
            "otlp.sampling.group needs otlp.http_port, by which agents pass on spans",
        ));
    }
    (!names.is_empty()).then(|| AgentGroup::new(names, config.http_port)).transpose()
}

impl Receiver for OtlpReceiver {
    fn memory(&self) -> &PushMemory {
        self.job.push_memory()
    }

    fn is_authorized(&self, headers: &HeaderMap) -> bool {
        self.credentials.as_ref().is_none_or(|credentials| credentials.accepts(headers))
    }

    async fn receive(&self, mut push: Push) -> std::result::Result<PushOutcome, PushError> {
        let signal = push.protocol.signal();
        if !self.config.include_metadata {
            push.headers.remove(TENANT_HEADER);
        }
        if self.config.discarded_signals.iter().any(|name| name == signal.name()) {
            return Ok(PushOutcome::default());
        }
        self.stored_requests.store_once(push, |push| self.accept(push)).await
    }
}

impl OtlpReceiver {
    /// Stores a push that is neither discarded nor a retry.
    async fn accept(&self, mut push: Push) -> std::result::Result<PushOutcome, PushError> {
        let signal = push.protocol.signal();
        // OTLP logs with a route stay in OTLP, which the steps need. All other logs are converted to lines here.
        let is_otlp = matches!(push.format, MessageFormat::OtlpProto | MessageFormat::OtlpJson);
        if becomes_entries(signal) && !(is_otlp && self.graph_input.has_route()) {
            return self.lines.accept(push).await;
        }
        let is_from_group = push.headers.contains_key(GROUP_HEADER);
        let peer = push.peer;
        let (request, outcome) = requests::of_push(&mut push)?;
        if let Some(request) = request {
            // Reserves memory for the copies: steps and sampling decode the request again. Without them, it
            // is only copied into a record.
            let is_decoded = self.graph_input.has_route() || self.sampler.is_some() || self.group.is_some();
            let copies = if is_decoded { 1 + DECODED_BYTES_PER_BYTE } else { 2 };
            push.memory.hold(copies as u64 * request.body.len() as u64)?;
            if !self.graph_input.is_sent(request.protocol, self.job.outbox()) {
                return Err(PushError::new(StatusCode::NOT_FOUND, NOT_SENT));
            }
            if let Some(peer) = peer.filter(|_| !is_from_group) {
                self.job.graph().wait_for_pod(peer).await;
            }
            self.store(signal, request, peer, is_from_group).await?;
        }
        Ok(outcome)
    }

    /// Looks up the agents of the group, until `stop` is set.
    async fn find_group(&self, mut stop: Stop) {
        let Some(group) = &self.group else { return };
        while !stop.is_set() {
            group.resolve().await;
            stop.sleep(RESOLVE_INTERVAL).await;
        }
    }

    /// Sends the traces that the sampler keeps, until `stop` is set.
    async fn send_sampled_traces(&self, mut stop: Stop) {
        let Some(sampling) = &self.sampler else { return };
        while !stop.is_set() {
            stop.sleep(SAMPLING_INTERVAL).await;
            let now_ns = self.job.clock.now_ns();
            let send = |requests| self.job.store(self.graph_input.accepted(requests, now_ns));
            let prepare = |requests| self.graph_input.unsampled(requests, now_ns);
            sampling.release(self.job.outbox(), now_ns, stop.is_set(), send, prepare).await;
        }
        sampling.close().await;
    }

    /// Stores a request. Returns when it is on disk, either on this agent or on another agent in the sampling
    /// group.
    async fn store(
        &self,
        signal: Signal,
        request: SignalRequest,
        peer: Option<IpAddr>,
        is_from_group: bool,
    ) -> std::result::Result<(), PushError> {
        // Sampling and forwarding defer the steps, so the request is checked now. Otherwise the steps check it immediately.
        if self.sampler.is_some() || self.group.is_some() {
            self.graph_input.check(&request)?;
        }
        let bytes = request.body.len() as u64;
        let now_ns = self.job.clock.now_ns();
        self.job.note_lines(&self.job.name, 1, bytes, now_ns, None);
        let requests = match &self.group {
            Some(group) if signal.forms_traces() && !is_from_group => group.distribute(request).await?,
            _ => vec![request],
        };
        match &self.sampler {
            _ if requests.is_empty() => Ok(()),
            Some(sampling) if signal.forms_traces() => {
                for request in requests {
                    let added = sampling.add(request, self.job.outbox(), now_ns).await;
                    added.map_err(|error| unavailable(&error.to_string()))?;
                }
                Ok(())
            }
            _ => {
                if self.job.store_requests(requests, peer).await? {
                    Ok(())
                } else {
                    Err(unavailable(NOT_STORED))
                }
            }
        }
    }
}
