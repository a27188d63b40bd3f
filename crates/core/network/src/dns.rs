//! DNS lookups. The system resolver only finds host addresses, so this module queries DNS servers directly for other record types.

use base::{Error, Result};
use futures_util::future::BoxFuture;
use simple_dns::rdata::{OPT, RData};
use simple_dns::{CLASS, Name, Packet, PacketFlag, QCLASS, QTYPE, Question, RCODE, TYPE, header_buffer};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};

/// Timeout for the response of one server.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The UDP response size that queries advertise with EDNS. Without EDNS, Consul returns only three random records of a service.
const UDP_ANSWER_BYTES_MAX: u16 = 4096;

/// File with the DNS servers of this host.
const RESOLV_CONF: &str = "/etc/resolv.conf";

/// Maximum number of bytes of a name, as text without its last dot, and of one label in it.
const NAME_BYTES_MAX: usize = 253;
const LABEL_BYTES_MAX: usize = 63;

/// Addresses of the host `name` as `HOST:PORT`, sorted.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] if there is none.
pub fn host_addresses(name: &str, port: u16) -> BoxFuture<'_, Result<Vec<String>>> {
    Box::pin(async move {
        let error = || Error::unavailable(format!("cannot find the address of {name}"));
        let addresses = tokio::net::lookup_host((name, port)).await.map_err(|e| error().with_source(e))?;
        let mut addresses: Vec<_> = addresses.map(|address| address.to_string()).collect();
        addresses.sort_unstable();
        addresses.dedup();
        if addresses.is_empty() { Err(error()) } else { Ok(addresses) }
    })
}

/// Hosts and ports in the SRV records of `name`, as `HOST:PORT`.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] if no server answers, or the name has no such records.
pub fn service_addresses(name: &str) -> BoxFuture<'_, Result<Vec<String>>> {
    Box::pin(async move {
        let records = records(name, RecordKind::Service).await?;
        let mut addresses: Vec<_> = records.iter().filter_map(Record::service_address).collect();
        addresses.sort_unstable();
        addresses.dedup();
        if addresses.is_empty() {
            Err(Error::unavailable(format!("{name} has no SRV records")))
        } else {
            Ok(addresses)
        }
    })
}

/// Type of the records that are looked up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordKind {
    /// `SRV`: hosts and ports of a service.
    Service,
    /// `A`: IPv4 addresses.
    Ipv4,
    /// `AAAA`: IPv6 addresses.
    Ipv6,
    /// `MX`: mail servers.
    Mail,
    /// `NS`: name servers.
    NameServer,
}

/// Content of a record. Names end with a dot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Record {
    /// Host and port of a service.
    Service(String, u16),
    /// Address of a host.
    Address(IpAddr),
    /// Mail server.
    Mail(String),
    NameServer(String),
}

impl Record {
    /// `HOST:PORT` of an SRV record; `None` for other records.
    pub fn service_address(&self) -> Option<String> {
        let Self::Service(host, port) = self else { return None };
        Some(format!("{}:{port}", host.trim_end_matches('.')))
    }
}

impl RecordKind {
    fn number(self) -> TYPE {
        match self {
            Self::Service => TYPE::SRV,
            Self::Ipv4 => TYPE::A,
            Self::Ipv6 => TYPE::AAAA,
            Self::Mail => TYPE::MX,
            Self::NameServer => TYPE::NS,
        }
    }
}

/// Records of `name`, which is tried with each search domain of this host. Empty if no such name exists.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] if no server answers. It is then unknown whether records exist. [`base::ErrorKind::Invalid`] for a
/// malformed name.
pub fn records(name: &str, kind: RecordKind) -> BoxFuture<'_, Result<Vec<Record>>> {
    Box::pin(async move {
        let text = tokio::fs::read_to_string(RESOLV_CONF).await;
        let text = text
            .map_err(|error| Error::unavailable(format!("cannot read {RESOLV_CONF}")).with_source(error))?;
        ResolverConfig::parse(&text).records(name, kind).await
    })
}

/// Servers and search domains of this host.
#[derive(Debug, PartialEq)]
struct ResolverConfig {
    servers: Vec<SocketAddr>,
    domains: Vec<String>,
    /// Names with fewer dots are tried with the search domains first.
    ndots: usize,
}

impl ResolverConfig {
    fn parse(text: &str) -> Self {
        let mut config = Self { servers: Vec::new(), domains: Vec::new(), ndots: 1 };
        for line in text.lines() {
            let mut words = line.split_whitespace();
            match words.next() {
                Some("nameserver") => {
                    let address = words.next().and_then(|word| word.parse::<IpAddr>().ok());
                    config.servers.extend(address.map(|address| SocketAddr::new(address, 53)));
                }
                Some("search" | "domain") => {
                    // systemd writes `search .` for no domain.
                    let domains =
                        words.map(|domain| domain.trim_end_matches('.')).filter(|domain| !domain.is_empty());
                    config.domains = domains.map(str::to_owned).collect();
                }
                Some("options") => {
                    let ndots = words.find_map(|word| word.strip_prefix("ndots:")?.parse().ok());
                    config.ndots = ndots.unwrap_or(config.ndots);
                }
                _ => {}
            }
        }
        config
    }

    async fn records(&self, name: &str, kind: RecordKind) -> Result<Vec<Record>> {
        let mut failure = None;
        for name in self.full_names(name) {
            match self.ask_all(&name, kind).await {
                Ok(records) if !records.is_empty() => return Ok(records),
                Ok(_) => {}
                Err(error) => failure = failure.or(Some(error)),
            }
        }
        // If the lookup of any candidate name has failed, report that error: the name may have records.
        failure.map_or(Ok(Vec::new()), Err)
    }

    /// Queries one server after the other for the records of the full `name`, until one answers.
    async fn ask_all(&self, name: &str, kind: RecordKind) -> Result<Vec<Record>> {
        let mut failure = Error::unavailable(format!("{RESOLV_CONF} names no DNS server"));
        for server in &self.servers {
            match ask(*server, name, kind).await {
                Ok(records) => return Ok(records),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// The names that `name` can stand for, in the order in which they are tried.
    fn full_names(&self, name: &str) -> Vec<String> {
        if name.ends_with('.') {
            return vec![name.trim_end_matches('.').to_owned()];
        }
        let mut names: Vec<String> = self.domains.iter().map(|domain| format!("{name}.{domain}")).collect();
        let at = if name.matches('.').count() >= self.ndots { 0 } else { names.len() };
        names.insert(at, name.to_owned());
        names
    }
}

/// Queries `server` for the records of `name`, sorted.
async fn ask(server: SocketAddr, name: &str, kind: RecordKind) -> Result<Vec<Record>> {
    let failed = |reason: String| {
        Error::unavailable(format!("the DNS server {server} does not resolve {name}: {reason}"))
    };
    // An ID that can be guessed would make it easy to forge answers.
    let id = rand::random();
    let over_udp = query(id, name, kind, true)?;
    let over_tcp = query(id, name, kind, false)?;
    let exchange = async {
        let answer = ask_udp(server, &over_udp).await?;
        if needs_tcp(&answer) { ask_tcp(server, &over_tcp).await } else { Ok(answer) }
    };
    let answer = tokio::time::timeout(TIMEOUT, exchange).await.map_err(|_| failed("no answer".to_owned()))?;
    let answer = answer.map_err(|error: std::io::Error| failed(error.to_string()))?;
    parse_answer(id, &answer).map_err(|error| failed(error.to_string()))
}

/// Whether an answer over UDP may lack records. Only its header is read, because it may end within a record.
fn needs_tcp(answer: &[u8]) -> bool {
    let is_truncated = header_buffer::has_flags(answer, PacketFlag::TRUNCATION).unwrap_or(false);
    // Treat a large response as possibly truncated, because Consul drops records that do not fit and by default does not set the flag.
    let may_be_full = answer.len() > usize::from(UDP_ANSWER_BYTES_MAX / 4);
    let rejects_edns = matches!(header_buffer::rcode(answer), Ok(RCODE::FormatError | RCODE::NotImplemented));
    is_truncated || may_be_full || rejects_edns
}

fn query(id: u16, name: &str, kind: RecordKind, has_edns: bool) -> Result<Vec<u8>> {
    let invalid = || Error::invalid(format!("{name:?} is no DNS name"));
    // Check only the lengths. The library would apply the rules for host names, and DNS allows more characters than those.
    if name.len() > NAME_BYTES_MAX
        || name.split('.').any(|label| label.is_empty() || label.len() > LABEL_BYTES_MAX)
    {
        return Err(invalid());
    }
    let mut packet = Packet::new_query(id);
    packet.set_flags(PacketFlag::RECURSION_DESIRED);
    let question =
        Question::new(Name::new_unchecked(name), QTYPE::TYPE(kind.number()), QCLASS::CLASS(CLASS::IN), false);
    packet.questions.push(question);
    *packet.opt_mut() = has_edns.then(|| OPT {
        opt_codes: Vec::new(),
        udp_packet_size: UDP_ANSWER_BYTES_MAX,
        version: 0,
        flags: 0,
    });
    packet.build_bytes_vec().map_err(|_| invalid())
}

async fn ask_udp(server: SocketAddr, query: &[u8]) -> std::io::Result<Vec<u8>> {
    let local: SocketAddr = if server.is_ipv4() { ([0, 0, 0, 0], 0).into() } else { ([0u16; 8], 0).into() };
    let socket = UdpSocket::bind(local).await?;
    // A connected socket receives packets only from this server.
    socket.connect(server).await?;
    socket.send(query).await?;
    let mut answer = vec![0; usize::from(UDP_ANSWER_BYTES_MAX)];
    loop {
        let length = socket.recv(&mut answer).await?;
        // Skip packets whose first two bytes, the query ID, do not match.
        if answer.get(..2) == query.get(..2) {
            answer.truncate(length);
            return Ok(answer);
        }
    }
}

async fn ask_tcp(server: SocketAddr, query: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect(server).await?;
    let length = u16::try_from(query.len()).unwrap_or(u16::MAX);
    stream.write_all(&length.to_be_bytes()).await?;
    stream.write_all(query).await?;
    let mut answer = vec![0; usize::from(stream.read_u16().await?)];
    stream.read_exact(&mut answer).await?;
    Ok(answer)
}

/// Records in the answer to the query `id`, sorted. An unknown name has none.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] for a damaged answer, an answer to another query, and one that reports an error.
pub fn parse_answer(id: u16, answer: &[u8]) -> Result<Vec<Record>> {
    let packet =
        Packet::parse(answer).map_err(|error| Error::unavailable(format!("invalid answer: {error}")))?;
    if packet.id() != id || !packet.has_flags(PacketFlag::RESPONSE) {
        return Err(Error::unavailable("invalid answer: it does not belong to the query"));
    }
    match packet.rcode() {
        RCODE::NoError | RCODE::NameError => {}
        code => return Err(Error::unavailable(format!("the server reports {code:?}"))),
    }
    let records = packet.answers.iter().filter_map(|record| match &record.rdata {
        RData::SRV(service) => Some(Record::Service(format!("{}.", service.target), service.port)),
        RData::A(host) => Some(Record::Address(Ipv4Addr::from(host.address).into())),
        RData::AAAA(host) => Some(Record::Address(Ipv6Addr::from(host.address).into())),
        RData::MX(mail) => Some(Record::Mail(format!("{}.", mail.exchange))),
        RData::NS(server) => Some(Record::NameServer(format!("{}.", server.0))),
        _ => None,
    });
    let mut records: Vec<_> = records.collect();
    records.sort_unstable();
    records.dedup();
    Ok(records)
}

#[cfg(test)]
mod tests;
