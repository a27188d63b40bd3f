//! Receives messages of syslog over UDP, TCP and TLS.

mod message;

use super::job::Job;
use super::labels::MessageLabels;
use super::stop::Stop;
use crate::entry::{Entry, SourceId};
use crate::outbox::Delivery;
use crate::stage::Flush;
use agent_config::SyslogConfig;
use axum::serve::Listener;
use base::{Error, Result};
use config::tls::TlsConfig;
use connect::PortTls;
use logfile::TimeSettings;
use logfile::time::parse_single;
pub use message::{Message, parse};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::net::{TcpListener, UdpSocket};
use tokio::sync::Semaphore;

/// Pause before a port is tried again.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// Connections at the same time. Further ones wait.
const CONNECTIONS_MAX: usize = 4096;
/// Text that is read at once.
const READ_BYTES: usize = 64 << 10;
/// Time after which lines that stages have kept are looked at.
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);

/// Everything that receivers of a job share.
struct Receiver {
    config: SyslogConfig,
    labels: MessageLabels,
    job: Arc<Job>,
    last_source: AtomicU64,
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

/// Encryption of connections; `None` if it is not set. With authorities, every client needs a certificate unless `client_auth_type`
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

/// Receives messages until `stop` is set.
pub async fn run(config: SyslogConfig, labels: MessageLabels, job: Arc<Job>, mut stop: Stop) {
    let receiver = Arc::new(Receiver { config, labels, job, last_source: AtomicU64::new(0) });
    while !stop.is_set() {
        let received = match receiver.config.listen_protocol.as_str() {
            "udp" => receiver.clone().receive_datagrams(&mut stop).await,
            _ => receiver.clone().accept_connections(&mut stop).await,
        };
        if let Err(error) = received {
            let address = &receiver.config.listen_address;
            tracing::warn!(%address, %error, "cannot receive syslog messages; trying again");
            receiver.job.note_error(address, &error.to_string());
            stop.sleep(RETRY_PAUSE).await;
        }
    }
}

impl Receiver {
    async fn receive_datagrams(self: Arc<Self>, stop: &mut Stop) -> std::io::Result<()> {
        let socket = UdpSocket::bind(&self.config.listen_address).await?;
        self.job.note_start(&self.config.listen_address);
        let mut buffer = vec![0; 64 << 10];
        loop {
            let (length, peer) = tokio::select! {
                received = socket.recv_from(&mut buffer) => received?,
                () = stop.wait() => return Ok(()),
            };
            let text = String::from_utf8_lossy(&buffer[..length]).into_owned();
            self.deliver(vec![text.trim_end().to_owned()], 0, peer).await;
        }
    }

    async fn accept_connections(self: Arc<Self>, stop: &mut Stop) -> std::io::Result<()> {
        let tls = tls(&self.config).map_err(std::io::Error::other)?;
        let mut listener = TcpListener::bind(&self.config.listen_address).await?;
        self.job.note_start(&self.config.listen_address);
        let room = Arc::new(Semaphore::new(CONNECTIONS_MAX));
        let mut connections = task::Group::new();
        loop {
            let (stream, peer) = tokio::select! {
                // Waits out errors: the other connections go on when a process has too many files open.
                accepted = Listener::accept(&mut listener) => accepted,
                Some(_) = connections.join_next() => continue,
                () = stop.wait() => break,
            };
            let Ok(permit) = room.clone().acquire_owned().await else { break };
            let (receiver, tls, stop) = (self.clone(), tls.clone(), stop.clone());
            connections.spawn_job("syslog_connection", async move {
                let read = match tls {
                    Some(tls) => match tls.accept(stream).await {
                        Ok(stream) => receiver.read_connection(stream, peer, stop).await,
                        Err(error) => Err(error),
                    },
                    None => receiver.read_connection(stream, peer, stop).await,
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
        peer: SocketAddr,
        mut stop: Stop,
    ) -> std::io::Result<()> {
        let source = self.last_source.fetch_add(1, Ordering::Relaxed) + 1;
        let message_bytes_max =
            usize::try_from(self.config.max_message_length.0).unwrap_or(usize::MAX).max(512);
        let idle_timeout = self.config.idle_timeout.duration().max(Duration::from_secs(1));
        let (mut buffer, mut last_read) = (Vec::new(), tokio::time::Instant::now());
        let result = loop {
            buffer.reserve(READ_BYTES);
            let read = tokio::select! {
                read = tokio::time::timeout(FLUSH_INTERVAL, stream.read_buf(&mut buffer)) => read,
                () = stop.wait() => break Ok(()),
            };
            match read {
                Ok(Ok(0)) => break Ok(()),
                Ok(Ok(_)) => last_read = tokio::time::Instant::now(),
                Ok(Err(error)) => break Err(error),
                Err(_) if last_read.elapsed() > idle_timeout => break Ok(()),
                Err(_) => {
                    self.deliver(Vec::new(), source, peer).await;
                    continue;
                }
            }
            let messages = take_messages(&mut buffer, message_bytes_max);
            self.deliver(messages, source, peer).await;
        };
        // The last message may have no end.
        let rest = String::from_utf8_lossy(&buffer).trim().to_owned();
        self.deliver(Some(rest).filter(|text| !text.is_empty()).into_iter().collect(), source, peer).await;
        let mut entries = Vec::new();
        self.job.pipeline.lock().flush(Flush::Source(source), &mut entries);
        self.job.deliver(Delivery { entries, ..Delivery::default() }).await;
        self.job.end_source(source);
        result
    }

    /// Passes messages through the stages and to the outbox.
    async fn deliver(&self, messages: Vec<String>, source: SourceId, peer: SocketAddr) {
        let job = &self.job;
        let now_ns = job.clock.now_ns();
        let (count, bytes) = (messages.len() as u64, messages.iter().map(|text| text.len() as u64).sum());
        let mut entries = Vec::new();
        let pause = {
            let mut pipeline = job.pipeline.lock();
            for text in &messages {
                if let Some(mut entry) = self.entry(text, peer, now_ns) {
                    entry.source = source;
                    pipeline.process(entry, &mut entries);
                }
            }
            pipeline.flush(Flush::Idle(now_ns), &mut entries);
            pipeline.take_pause()
        };
        if count > 0 {
            job.note_lines(&self.config.listen_address, count, bytes, now_ns, None);
        }
        if !entries.is_empty() {
            job.deliver(Delivery { entries, ..Delivery::default() }).await;
        }
        tokio::time::sleep(pause).await;
    }

    /// The line of a message; `None` if it has no text or a rule of relabelling drops it.
    fn entry(&self, text: &str, peer: SocketAddr, now_ns: i64) -> Option<Entry> {
        let message = parse(text);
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

/// Takes complete messages from the front of `buffer`: `12 <34>1 - …` with their length before them, or one in each line. Longer
/// ones than `bytes_max` are cut.
fn take_messages(buffer: &mut Vec<u8>, bytes_max: usize) -> Vec<String> {
    let (mut messages, mut start) = (Vec::new(), 0);
    while let Some(rest) = buffer.get(start..).filter(|rest| !rest.is_empty()) {
        let digits = rest.iter().take(6).take_while(|byte| byte.is_ascii_digit()).count();
        let counted = digits > 0 && rest.get(digits) == Some(&b' ') && rest.get(digits + 1) == Some(&b'<');
        // The mark that tells both forms apart is not there yet.
        if digits == rest.len() || (digits > 0 && rest.len() == digits + 1 && rest[digits] == b' ') {
            break;
        }
        let (text_start, end, next) = if counted {
            let length =
                std::str::from_utf8(&rest[..digits]).ok().and_then(|text| text.parse::<usize>().ok());
            let end = digits + 1 + length.unwrap_or(0);
            (digits + 1, end, end)
        } else {
            match memchr::memchr2(b'\n', 0, rest) {
                Some(end) => (0, end, end + 1),
                None if rest.len() >= bytes_max => (0, bytes_max, rest.len()),
                None => break,
            }
        };
        if end > rest.len() {
            break;
        }
        let text = &rest[text_start..end.min(text_start + bytes_max)];
        let text = String::from_utf8_lossy(text).trim_end().to_owned();
        messages.extend(Some(text).filter(|text| !text.is_empty()));
        start += next;
    }
    buffer.drain(..start);
    messages
}

#[cfg(test)]
mod tests {
    use super::take_messages;

    #[test]
    fn messages_end_by_length_or_line() {
        let mut buffer = b"5 <1>ab7 <2>c\nde<3>one\n<4>two\r\n12".to_vec();
        assert_eq!(take_messages(&mut buffer, 100), ["<1>ab", "<2>c\nde", "<3>one", "<4>two"]);
        assert_eq!(buffer, b"12");
        buffer.extend_from_slice(b" <5>");
        assert!(take_messages(&mut buffer, 100).is_empty(), "the rest is on its way");
        buffer.extend_from_slice(b"123456789x\n");
        assert_eq!(take_messages(&mut buffer, 100), ["<5>123456789", "x"]);
        let mut long = vec![b'a'; 1000];
        assert_eq!(take_messages(&mut long, 100), ["a".repeat(100)]);
    }
}
