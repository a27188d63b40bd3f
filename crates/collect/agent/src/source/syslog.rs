//! Receives messages of syslog over UDP, TCP and TLS.

mod framing;
mod message;

use super::job::Job;
use super::labels::MessageLabels;
use super::stop::Stop;
use super::{JobSource, Source};
use crate::entry::{Entry, SourceId};
use crate::stage::log_receiver::{Input, SyslogInput};
use agent_config::{AgentConfig, LogSourceConfig, SyslogConfig};
use axum::serve::Listener;
use base::{Error, Result};
use config::tls::TlsConfig;
use connect::PortTls;
pub use framing::Framing;
use logfile::TimeSettings;
use logfile::time::parse_single;
pub use message::{Message, parse};
use model::BoxFuture;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::sync::Semaphore;

/// Connections at the same time. Further ones wait.
const CONNECTIONS_MAX: usize = 4096;
/// Text that is read at once.
const READ_BYTES: usize = 64 << 10;

/// Everything that receivers of a job share.
struct Receiver {
    config: SyslogConfig,
    labels: Arc<MessageLabels>,
    input: Option<Arc<SyslogInput>>,
    job: Arc<Job>,
    last_source: AtomicU64,
}

/// The two ends of a connection or datagram.
#[derive(Clone, Copy)]
struct Ends {
    peer: SocketAddr,
    local: SocketAddr,
}

impl Ends {
    fn new(peer: SocketAddr, local: SocketAddr) -> Self {
        Self { peer: connect::listen::canonical(peer), local: connect::listen::canonical(local) }
    }
}

/// Checks the settings.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a wrong protocol or certificate.
pub fn check(config: &SyslogConfig) -> Result<()> {
    match config.listen_protocol.as_str() {
        "tcp" => tls(config).map(drop),
        "udp" if config.tls_config.is_set() => Err(Error::invalid("syslog: there is no TLS over UDP")),
        "udp" => Ok(()),
        other => Err(Error::invalid(format!("syslog.listen_protocol must be tcp or udp, not {other:?}"))),
    }
}

/// Encryption of connections; `None` if it is not set. With CAs, every client needs a certificate unless `client_auth_type`
/// says otherwise.
fn tls(config: &SyslogConfig) -> Result<Option<PortTls>> {
    let tls = &config.tls_config;
    let has_authorities = !tls.client_ca_file.is_empty() || !tls.client_ca.is_empty();
    let client_auth_type = match tls.client_auth_type.as_str() {
        "" if has_authorities => "RequireAndVerifyClientCert".to_owned(),
        kind => kind.to_owned(),
    };
    PortTls::open("syslog.tls_config", &TlsConfig { client_auth_type, ..tls.clone() }, &[])
}

struct Syslog {
    /// Set for the Collector's receiver, whose messages an operator parses.
    input: Option<Arc<SyslogInput>>,
    config: SyslogConfig,
    labels: Arc<MessageLabels>,
}

pub(super) fn source(job: &LogSourceConfig, _: &AgentConfig) -> Result<JobSource> {
    let (config, input) = match (Input::of(job)?, &job.syslog) {
        (Some(Input::Syslog(input)), _) => (input.port.clone(), Some(Arc::from(input))),
        (_, Some(config)) => (config.clone(), None),
        _ => return Ok(None),
    };
    check(&config)?;
    Ok(Some(Box::new(Syslog { input, config, labels: Arc::new(MessageLabels::new(&job.relabel_configs)?) })))
}

impl Source for Syslog {
    fn run(&self, job: Arc<Job>, mut stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let (config, labels) = (self.config.clone(), self.labels.clone());
            let receiver = Arc::new(Receiver {
                config,
                labels,
                input: self.input.clone(),
                job,
                last_source: AtomicU64::new(0),
            });
            let received = match self.config.listen_protocol.as_str() {
                "udp" => receiver.receive_datagrams(&mut stop).await,
                _ => receiver.accept_connections(&mut stop).await,
            };
            let address = &self.config.listen_address;
            received.map_err(|error| {
                Error::unavailable(format!("cannot receive syslog messages at {address}")).with_source(error)
            })
        })
    }

    fn status_name(&self) -> Option<&str> {
        Some(&self.config.listen_address)
    }
}

impl Receiver {
    async fn receive_datagrams(self: Arc<Self>, stop: &mut Stop) -> std::io::Result<()> {
        let address = &self.config.listen_address;
        let socket = self.job.note_port(address, connect::listen::udp(address).await)?;
        let (mut buffer, local) = (vec![0; 64 << 10], socket.local_addr()?);
        loop {
            let (length, peer) = tokio::select! {
                received = socket.recv_from(&mut buffer) => received?,
                () = stop.wait() => return Ok(()),
            };
            let datagram = &buffer[..length];
            let messages = match &self.input {
                Some(input) => input.messages_of_datagram(datagram),
                None if self.is_raw() => {
                    self.take_messages(&mut self.framing(), &mut datagram.to_vec(), true)
                }
                None => vec![String::from_utf8_lossy(datagram).trim_end().to_owned()],
            };
            self.deliver(messages, 0, Ends::new(peer, local)).await;
        }
    }

    async fn accept_connections(self: Arc<Self>, stop: &mut Stop) -> std::io::Result<()> {
        let tls = tls(&self.config).map_err(std::io::Error::other)?;
        let address = &self.config.listen_address;
        let mut listener = self.job.note_port(address, connect::listen::tcp(address).await)?;
        let wanted = self.input.as_ref().and_then(|input| input.connections_max);
        let room = Arc::new(Semaphore::new(wanted.unwrap_or(CONNECTIONS_MAX).min(CONNECTIONS_MAX)));
        let mut connections = task::Group::new();
        loop {
            let (stream, peer) = tokio::select! {
                // Waits out errors: the other connections go on when a process has too many files open.
                accepted = Listener::accept(&mut listener) => accepted,
                Some(_) = connections.join_next() => continue,
                () = stop.wait() => break,
            };
            let Ok(permit) = room.clone().acquire_owned().await else { break };
            let Ok(ends) = stream.local_addr().map(|local| Ends::new(peer, local)) else { continue };
            let (receiver, tls, stop) = (self.clone(), tls.clone(), stop.clone());
            connections.spawn_job("syslog_connection", async move {
                let read = match tls {
                    Some(tls) => match tls.accept(stream).await {
                        Ok(stream) => receiver.read_connection(stream, ends, stop).await,
                        Err(error) => Err(error),
                    },
                    None => receiver.read_connection(stream, ends, stop).await,
                };
                if let Err(error) = read {
                    tracing::debug!(%peer, %error, "a syslog connection has failed");
                }
                drop(permit);
            });
        }
        while connections.join_next().await.is_some() {}
        Ok(())
    }

    async fn read_connection(
        &self,
        mut stream: impl AsyncRead + Unpin,
        ends: Ends,
        mut stop: Stop,
    ) -> std::io::Result<()> {
        let source = self.last_source.fetch_add(1, Ordering::Relaxed) + 1;
        let idle_timeout = self.config.idle_timeout.duration().max(Duration::from_secs(1));
        let (mut buffer, mut framing) = (Vec::new(), self.framing());
        let result = loop {
            buffer.reserve(READ_BYTES);
            let read = tokio::select! {
                read = tokio::time::timeout(idle_timeout, stream.read_buf(&mut buffer)) => read,
                () = stop.wait() => break Ok(()),
            };
            match read {
                Ok(Ok(0)) | Err(_) => break Ok(()),
                Ok(Ok(_)) => {
                    self.deliver(self.take_messages(&mut framing, &mut buffer, false), source, ends).await;
                }
                Ok(Err(error)) => break Err(error),
            }
        };
        self.deliver(self.take_messages(&mut framing, &mut buffer, true), source, ends).await;
        self.job.end_input(source).await;
        result
    }

    fn is_raw(&self) -> bool {
        self.config.syslog_format == "raw"
    }

    fn framing(&self) -> Framing {
        let framing =
            Framing::new(usize::try_from(self.config.max_message_length.0).unwrap_or(usize::MAX).max(512));
        if self.is_raw() {
            framing.raw(if self.config.use_null_terminator_delimiter { 0 } else { b'\n' })
        } else {
            framing
        }
    }

    /// Takes the complete messages from the front of `buffer`. With `is_final`, the last one needs no end.
    fn take_messages(&self, framing: &mut Framing, buffer: &mut Vec<u8>, is_final: bool) -> Vec<String> {
        if let Some(input) = &self.input {
            return input.take_messages(buffer, is_final);
        }
        let mut messages = framing.take_messages(buffer);
        if is_final {
            messages.extend(
                Some(String::from_utf8_lossy(buffer).trim().to_owned()).filter(|text| !text.is_empty()),
            );
        }
        messages
    }

    /// Passes messages through the stages and to the outbox.
    async fn deliver(&self, messages: Vec<String>, source: SourceId, Ends { peer, local }: Ends) {
        let now_ns = self.job.clock.now_ns();
        let entries = match &self.input {
            Some(input) => {
                let attributes = input.attributes(peer, local);
                let entry = |(ts_ns, text): (i64, String)| {
                    let labels = model::Labels::from_pairs([
                        (
                            "host",
                            parse(text.trim_start_matches(|c: char| c.is_ascii_digit() || c == ' ')).hostname,
                        ),
                        ("job", self.job.name.as_str()),
                    ]);
                    Entry { source, metadata: attributes.clone(), ..Entry::new(ts_ns, text, &labels) }
                };
                (now_ns..).zip(messages).map(entry).collect()
            }
            None => messages
                .iter()
                .filter_map(|text| Some(Entry { source, ..self.entry(text, peer, now_ns)? }))
                .collect(),
        };
        self.job.send(&self.config.listen_address, entries, None).await;
    }

    /// The line of a message; `None` if it has no text or a rule of relabelling drops it.
    fn entry(&self, text: &str, peer: SocketAddr, now_ns: i64) -> Option<Entry> {
        let message = if self.is_raw() { message::parse_raw(text) } else { parse(text) };
        let address = peer.ip().to_string();
        let mut facts = facts(&message, &address);
        if self.config.label_structured_data {
            let data = message.data.iter().map(|(name, value)| (format!("sd_{name}"), value.as_str()));
            facts.extend(data.map(|(name, value)| (format!("__syslog_message_{name}"), value)));
        }
        let labels = self
            .labels
            .apply(&self.config.labels, facts.iter().map(|(name, value)| (name.as_str(), *value)))?;
        let line = if self.config.use_rfc5424_message { text } else { message.text };
        let written_ns = || {
            let zone = jiff::tz::TimeZone::system();
            parse_single(
                message.time,
                &TimeSettings { zone, order: None, first_year: None, latest_ns: now_ns },
            )
        };
        let ts_ns = if self.config.use_incoming_timestamp { written_ns() } else { None };
        (!line.is_empty()).then(|| Entry::new(ts_ns.unwrap_or(now_ns), line.to_owned(), &labels))
    }
}

fn facts<'m>(message: &Message<'m>, address: &'m str) -> Vec<(String, &'m str)> {
    let facts = [
        ("connection_ip_address", address),
        ("connection_hostname", address),
        ("message_severity", message.severity),
        ("message_facility", message.facility),
        ("message_hostname", message.hostname),
        ("message_app_name", message.app_name),
        ("message_proc_id", message.proc_id),
        ("message_msg_id", message.msg_id),
    ];
    let present = facts.into_iter().filter(|(_, value)| !value.is_empty());
    present.map(|(name, value)| (format!("__syslog_{name}"), value)).collect()
}
