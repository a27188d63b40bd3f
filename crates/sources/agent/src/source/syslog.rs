//! Receives messages of syslog over UDP, TCP and TLS.

mod framing;
mod message;
mod sockets;

use super::job::Job;
use super::labels::MessageLabels;
use super::stop::Stop;
use super::{JobSource, Source};
use crate::entry::{Entry, SourceId};
use crate::stage::decisions::READING_TIME;
use crate::stage::log_receiver::{Input, SyslogInput};
use agent_config::{AgentConfig, LogSourceConfig, SyslogConfig};
use base::{Error, Result};
use config::tls::TlsConfig;
pub use framing::Framing;
use logfile::TimeSettings;
use logfile::time::{is_ahead_of_clock, parse_unix_ns};
pub use message::{Message, parse};
use model::{BoxFuture, LabelsRef};
use network::PortTls;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// Everything that receivers of a job share.
struct Receiver {
    config: SyslogConfig,
    labels: Arc<MessageLabels>,
    input: Option<Arc<SyslogInput>>,
    job: Arc<Job>,
    last_source: AtomicU64,
    has_warned_of_time_ahead: AtomicBool,
}

/// The two ends of a connection or datagram.
#[derive(Clone, Copy)]
struct Ends {
    peer: SocketAddr,
    local: SocketAddr,
}

impl Ends {
    fn new(peer: SocketAddr, local: SocketAddr) -> Self {
        Self { peer: network::listen::canonical(peer), local: network::listen::canonical(local) }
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

/// Opens the TLS settings; `None` without TLS. If a client CA is set, every client needs a certificate unless
/// `client_auth_type` says otherwise.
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
            job.number_lines();
            let config = self.config.clone();
            let labels = self.labels.clone();
            let receiver = Arc::new(Receiver {
                config,
                labels,
                input: self.input.clone(),
                job,
                last_source: AtomicU64::new(0),
                has_warned_of_time_ahead: AtomicBool::new(false),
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

    /// Takes the complete messages from the front of `buffer`. With `is_final`, also returns an unterminated
    /// last message.
    fn take_messages(&self, framing: &mut Framing, buffer: &mut Vec<u8>, is_final: bool) -> Vec<String> {
        if let Some(input) = &self.input {
            return input.take_messages(buffer, is_final);
        }
        let mut messages = framing.take_messages(buffer);
        if is_final && framing.is_waiting() {
            framing.stop_waiting();
            messages.extend(framing.take_messages(buffer));
        }
        if framing.truncated_count > 0 {
            self.note_truncated(std::mem::take(&mut framing.truncated_count));
        }
        if is_final {
            messages.extend(
                Some(String::from_utf8_lossy(buffer).trim().to_owned()).filter(|text| !text.is_empty()),
            );
        }
        messages
    }

    /// Notes for the status whether the port was opened, and which times its messages get.
    fn note_port<T>(&self, bound: std::io::Result<T>) -> std::io::Result<T> {
        let address = &self.config.listen_address;
        let socket = self.job.note_port(address, bound)?;
        let keeps_times = self.input.is_some() || self.config.use_incoming_timestamp;
        self.job
            .note_time_format(address, if keeps_times { "time of the syslog header" } else { READING_TIME });
        Ok(socket)
    }

    fn note_truncated(&self, count: u64) {
        self.job.sources.update(&self.job.name, &self.config.listen_address, |source| {
            if source.decisions.truncated.get() == 0 {
                tracing::warn!(
                    job = %self.job.name, limit = %self.config.max_message_length,
                    "a syslog message is truncated; raise max_message_length, and see `trefoil agent status` for the count"
                );
            }
            source.decisions.truncated.add(count);
        });
    }

    fn messages_of_datagram(&self, datagram: &[u8]) -> Vec<String> {
        match &self.input {
            Some(input) => input.messages_of_datagram(datagram),
            None if self.is_raw() => self.take_messages(&mut self.framing(), &mut datagram.to_vec(), true),
            None => {
                // Python's `SysLogHandler` ends each message with a zero byte.
                let is_trailer = |c: char| c == '\0' || c.is_whitespace();
                vec![String::from_utf8_lossy(datagram).trim_end_matches(is_trailer).to_owned()]
            }
        }
    }

    /// Passes messages through the stages and to the outbox.
    async fn deliver(&self, messages: Vec<String>, source: SourceId, Ends { peer, local }: Ends) {
        let now_ns = self.job.clock.now_ns();
        let read_lines = messages.len();
        let entries: Vec<Entry> = match &self.input {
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
            None => (now_ns..)
                .zip(&messages)
                .filter_map(|(read_ns, text)| Some(Entry { source, ..self.entry(text, peer, read_ns)? }))
                .collect(),
        };
        self.job.note_left_out(&self.config.listen_address, read_lines - entries.len());
        self.job.send(&self.config.listen_address, entries, None).await;
    }

    /// Converts a message to a log line; `None` if it has no text or a relabelling rule drops it.
    fn entry(&self, text: &str, peer: SocketAddr, read_ns: i64) -> Option<Entry> {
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
        let ts_ns =
            if self.config.use_incoming_timestamp { self.written_ns(&message, peer, read_ns) } else { None };
        if line.is_empty() {
            return None;
        }
        let mut entry = Entry::new(ts_ns.unwrap_or(read_ns), line.to_owned(), &labels);
        if self.config.keep_header && !self.config.use_rfc5424_message {
            entry.metadata = header_metadata(&message, labels.as_ref());
        }
        Some(entry)
    }

    /// Returns the timestamp of `message`; `None` if it cannot be parsed or lies in the future, as for a
    /// sender in a time zone east of the agent. Queries would miss such a line until that time, or the server
    /// would reject it.
    fn written_ns(&self, message: &Message<'_>, peer: SocketAddr, read_ns: i64) -> Option<i64> {
        let zone = jiff::tz::TimeZone::system();
        let settings = TimeSettings { zone, order: None, first_year: None, latest_ns: read_ns };
        let ts_ns = parse_unix_ns(message.time, &settings)?;
        if !is_ahead_of_clock(ts_ns, read_ns) {
            return Some(ts_ns);
        }
        if !self.has_warned_of_time_ahead.swap(true, Ordering::Relaxed) {
            tracing::warn!(
                job = %self.job.name, %peer, time = message.time,
                "timestamps of syslog messages are ahead of the clock, so these messages get the time of reading; if the sender \
                 is in another time zone, let it send RFC 5424 or set TZ for the agent"
            );
        }
        None
    }
}

/// The fields of the header that would be lost, because no label has their values.
fn header_metadata(message: &Message<'_>, labels: LabelsRef<'_>) -> Vec<(String, String)> {
    let fields = [
        ("syslog_hostname", message.hostname),
        ("syslog_app_name", message.app_name),
        ("syslog_proc_id", message.proc_id),
        ("syslog_msg_id", message.msg_id),
        ("syslog_facility", message.facility),
        ("syslog_severity", message.severity),
    ];
    let is_lost = |field: &str| !field.is_empty() && labels.iter().all(|(_, value)| value != field);
    let lost = fields.into_iter().filter(|(_, field)| is_lost(field));
    lost.map(|(name, field)| (name.to_owned(), field.to_owned())).collect()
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

#[cfg(test)]
mod tests;
