//! Looks up SRV records, which the resolver of the operating system does not offer.

use base::{Error, Result};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};

/// Time for one question to one server.
const TIMEOUT: Duration = Duration::from_secs(2);
/// Most bytes of an answer over UDP.
const UDP_BYTES_MAX: usize = 512;
/// Type of SRV records.
const SRV: u16 = 33;
/// The class of the Internet.
const INTERNET: u16 = 1;
/// Most bytes of a name and of one label in it.
const NAME_BYTES_MAX: usize = 255;
const LABEL_BYTES_MAX: usize = 63;
/// Compression pointers that are followed within one name.
const POINTERS_MAX: usize = 16;

/// Host and port that a record leads to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    /// Host name, without a dot at the end.
    pub host: String,
    pub port: u16,
}

/// Servers and search list, as `/etc/resolv.conf` has them.
#[derive(Debug, PartialEq, Eq)]
pub struct Resolver {
    servers: Vec<SocketAddr>,
    search: Vec<String>,
    /// Names with fewer dots are tried with the search list first.
    dots: usize,
}

impl Resolver {
    /// The resolver that the operating system is configured with.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when `/etc/resolv.conf` names no server.
    pub fn from_system() -> Result<Self> {
        let file = Path::new("/etc/resolv.conf");
        let resolver = Self::parse(&std::fs::read_to_string(file).unwrap_or_default());
        match resolver.servers.is_empty() {
            true => Err(Error::unavailable(format!("{} names no DNS server", file.display()))),
            false => Ok(resolver),
        }
    }

    fn parse(text: &str) -> Self {
        let mut resolver = Self { servers: Vec::new(), search: Vec::new(), dots: 1 };
        for line in text.lines() {
            let mut words = line.split_whitespace();
            match words.next() {
                Some("nameserver") => {
                    let address = words.next().and_then(|word| word.parse::<IpAddr>().ok());
                    resolver.servers.extend(address.map(|address| SocketAddr::new(address, 53)));
                }
                Some("search") => resolver.search = words.map(str::to_owned).collect(),
                Some("options") => {
                    let dots = words.find_map(|word| word.strip_prefix("ndots:")?.parse().ok());
                    resolver.dots = dots.unwrap_or(resolver.dots);
                }
                _ => {}
            }
        }
        resolver
    }

    /// Targets of the SRV records called `name`; none if there is no such record.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when no server answers.
    pub async fn lookup(&self, name: &str) -> Result<Vec<Target>> {
        let mut failure = None;
        for name in self.full_names(name) {
            match self.ask_servers(&name).await {
                Ok(targets) if targets.is_empty() => {}
                Ok(targets) => return Ok(targets),
                Err(error) => failure = Some(error),
            }
        }
        failure.map_or(Ok(Vec::new()), Err)
    }

    /// The names that `name` can stand for, in the order in which they are tried.
    fn full_names(&self, name: &str) -> Vec<String> {
        if let Some(full) = name.strip_suffix('.') {
            return vec![full.to_owned()];
        }
        let mut names: Vec<String> = self.search.iter().map(|domain| format!("{name}.{domain}")).collect();
        let at = if name.matches('.').count() >= self.dots { 0 } else { names.len() };
        names.insert(at, name.to_owned());
        names
    }

    async fn ask_servers(&self, name: &str) -> Result<Vec<Target>> {
        let id = rand::random::<u16>();
        let question = question(id, name)?;
        let mut failure = Error::unavailable("there is no DNS server");
        for server in &self.servers {
            let asking = async {
                let mut answer = ask_over_udp(*server, &question).await?;
                if is_truncated(&answer) {
                    answer = ask_over_tcp(*server, &question).await?;
                }
                Ok::<_, std::io::Error>(answer)
            };
            let answer = tokio::time::timeout(TIMEOUT, asking).await.map_err(std::io::Error::from).flatten();
            match answer {
                Ok(answer) => match targets(id, &answer) {
                    Some(targets) => return Ok(targets),
                    None => failure = Error::unavailable(format!("the DNS server {server} cannot answer")),
                },
                Err(error) => {
                    let text = format!("the DNS server {server} does not answer");
                    failure = Error::unavailable(text).with_source(error);
                }
            }
        }
        Err(failure)
    }
}

async fn ask_over_udp(server: SocketAddr, question: &[u8]) -> std::io::Result<Vec<u8>> {
    let any = if server.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" };
    let socket = UdpSocket::bind(any).await?;
    // Answers of other senders are dropped by the system.
    socket.connect(server).await?;
    socket.send(question).await?;
    let mut answer = vec![0; UDP_BYTES_MAX];
    let length = socket.recv(&mut answer).await?;
    answer.truncate(length);
    Ok(answer)
}

async fn ask_over_tcp(server: SocketAddr, question: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect(server).await?;
    let length = u16::try_from(question.len()).map_err(std::io::Error::other)?;
    stream.write_all(&[&length.to_be_bytes(), question].concat()).await?;
    let mut answer = vec![0; usize::from(stream.read_u16().await?)];
    stream.read_exact(&mut answer).await?;
    Ok(answer)
}

/// A question for the SRV records of `name`.
fn question(id: u16, name: &str) -> Result<Vec<u8>> {
    // Recursion desired, one question.
    let mut message = [id, 0x0100, 1, 0, 0, 0].map(u16::to_be_bytes).concat();
    for label in name.split('.') {
        if label.is_empty() || label.len() > LABEL_BYTES_MAX || name.len() > NAME_BYTES_MAX {
            return Err(Error::invalid(format!("{name:?} is no DNS name")));
        }
        message.push(label.len() as u8);
        message.extend_from_slice(label.as_bytes());
    }
    message.push(0);
    message.extend_from_slice(&SRV.to_be_bytes());
    message.extend_from_slice(&INTERNET.to_be_bytes());
    Ok(message)
}

/// Whether the answer was too long for UDP.
fn is_truncated(answer: &[u8]) -> bool {
    answer.get(2).is_some_and(|flags| flags & 2 != 0)
}

/// Targets in the answer to the question `id`. None are in the answer for an unknown name. `None` for damaged answers, answers
/// to other questions and failures of the server.
pub fn targets(id: u16, answer: &[u8]) -> Option<Vec<Target>> {
    const NO_ERROR: u16 = 0;
    const UNKNOWN_NAME: u16 = 3;
    let mut reader = Reader { message: answer, at: 0 };
    let [answer_id, flags, questions, answers, _, _] =
        [reader.u16()?, reader.u16()?, reader.u16()?, reader.u16()?, reader.u16()?, reader.u16()?];
    let is_answer = flags & 0x8000 != 0;
    if answer_id != id || !is_answer {
        return None;
    }
    match flags & 0xf {
        NO_ERROR => {}
        UNKNOWN_NAME => return Some(Vec::new()),
        _ => return None,
    }
    for _ in 0..questions {
        reader.name()?;
        reader.skip(4)?;
    }
    let mut targets = Vec::new();
    for _ in 0..answers {
        reader.name()?;
        let [record_type, _class] = [reader.u16()?, reader.u16()?];
        reader.skip(4)?; // time to live
        let length = usize::from(reader.u16()?);
        let end = Some(reader.at + length).filter(|end| *end <= answer.len())?;
        if record_type == SRV {
            reader.skip(4)?; // priority and weight
            let port = reader.u16()?;
            targets.push(Target { host: reader.name()?, port });
        }
        // An alias (CNAME) may stand before the records.
        reader.at = end;
    }
    Some(targets)
}

/// Reads a DNS message.
struct Reader<'a> {
    message: &'a [u8],
    at: usize,
}

impl Reader<'_> {
    fn skip(&mut self, bytes: usize) -> Option<()> {
        self.at = self.at.checked_add(bytes).filter(|at| *at <= self.message.len())?;
        Some(())
    }

    fn u16(&mut self) -> Option<u16> {
        let bytes = self.message.get(self.at..)?.first_chunk::<2>()?;
        self.at += 2;
        Some(u16::from_be_bytes(*bytes))
    }

    /// A name, whose end may stand elsewhere in the message.
    fn name(&mut self) -> Option<String> {
        let mut labels: Vec<&str> = Vec::new();
        let (mut at, mut end, mut pointers, mut bytes) = (self.at, None, 0, 0);
        loop {
            let length = *self.message.get(at)?;
            match length {
                0 => break,
                1..=63 => {
                    let label = self.message.get(at + 1..at + 1 + usize::from(length))?;
                    bytes += label.len() + 1;
                    if bytes > NAME_BYTES_MAX {
                        return None;
                    }
                    labels.push(std::str::from_utf8(label).ok()?);
                    at += 1 + label.len();
                }
                192..=255 => {
                    let low = *self.message.get(at + 1)?;
                    pointers += 1;
                    if pointers > POINTERS_MAX {
                        return None;
                    }
                    end.get_or_insert(at + 2);
                    at = usize::from(length & 0x3f) << 8 | usize::from(low);
                }
                _ => return None,
            }
        }
        self.at = end.unwrap_or(at + 1);
        Some(labels.join("."))
    }
}

#[cfg(test)]
mod tests;
