//! Records of the outbox (`docs/internals/format/outbox.md`): lines and requests that wait for a server, with the positions up to which their
//! sources were read.

use crate::route::Servers;
use base::{Error, Result};
use bytes::Bytes;
use model::{Batch, Signal, Tenant, varint};
use std::sync::Arc;

const MAGIC: &[u8; 3] = b"TFO";
/// Version of the records that are written.
const VERSION: u8 = 2;
/// Version of stored records that have neither content for some servers nor logs in OTLP. Their layout is the same.
const FIRST_VERSION: u8 = 1;
/// Maximum decompressed size of a record. A record exceeds [`super::RECORD_BYTES_MAX`] by at most one request
/// or line.
const CONTENT_BYTES_MAX: u64 = 256 << 20;
/// Fast compression. Text shrinks to about a sixth.
const ZSTD_LEVEL: i32 = 1;
/// Estimated size of a part's header, for preallocation.
const PART_HEADER_BYTES: usize = 64;

const LINES: u8 = 0;
const REQUEST: u8 = 1;
/// Kinds of content that are followed by the names of their servers.
const LINES_FOR_SERVERS: u8 = 2;
const REQUEST_FOR_SERVERS: u8 = 3;

/// A record.
#[derive(Clone, Debug, Default)]
pub struct Record {
    /// Positions of sources after the lines of this record, by the key of the source. An empty position removes the source.
    pub positions: Vec<(String, String)>,
    /// Content by importance.
    pub parts: Vec<Part>,
}

/// Content with the same importance.
#[derive(Clone, Debug)]
pub struct Part {
    /// Servers that get the content.
    pub servers: Servers,
    /// Importance of the source.
    pub importance: Importance,
    /// The content.
    pub content: Content,
}

/// Importance of a source. When the outbox is full, less important lines are dropped first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Importance {
    /// Dropped first.
    Low = 0,
    /// The usual importance.
    #[default]
    Normal = 1,
    /// Dropped last.
    High = 2,
}

/// The payload of a part.
#[derive(Clone, Debug)]
pub enum Content {
    /// Lines of a tenant.
    Lines(Batch),
    /// An encoded request with metrics, traces or OTLP logs.
    Request(SignalRequest),
}

/// An encoded request with metrics, traces or OTLP logs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignalRequest {
    /// Protocol, which says where the request goes.
    pub protocol: Protocol,
    /// Tenant; `None` means the client's own tenant.
    pub tenant: Option<Tenant>,
    /// Body.
    pub body: Bytes,
}

/// Protocol of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Protocol {
    /// Prometheus remote write 1.0, compressed by snappy.
    RemoteWrite = 0,
    /// OTLP traces as protobuf.
    OtlpTraces = 1,
    /// OTLP metrics as protobuf.
    OtlpMetrics = 2,
    /// OTLP logs as protobuf.
    OtlpLogs = 3,
}

impl Importance {
    /// Reads `low`, `normal` or `high`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for any other text.
    pub fn parse(text: &str) -> Result<Self> {
        match text {
            "low" => Ok(Self::Low),
            "normal" | "" => Ok(Self::Normal),
            "high" => Ok(Self::High),
            other => Err(Error::invalid(format!("importance must be low, normal or high, not {other:?}"))),
        }
    }

    fn from_number(number: u8) -> Result<Self> {
        [Self::Low, Self::Normal, Self::High]
            .get(usize::from(number))
            .copied()
            .ok_or_else(|| corrupt("importance"))
    }
}

impl Protocol {
    /// All protocols, by their numbers.
    pub const ALL: [Self; 4] = [Self::RemoteWrite, Self::OtlpTraces, Self::OtlpMetrics, Self::OtlpLogs];

    /// Signal of the requests.
    pub fn signal(self) -> Signal {
        match self {
            Self::RemoteWrite | Self::OtlpMetrics => Signal::Sample,
            Self::OtlpTraces => Signal::Span,
            Self::OtlpLogs => Signal::Line,
        }
    }

    fn from_number(number: u8) -> Result<Self> {
        Self::ALL.get(usize::from(number)).copied().ok_or_else(|| corrupt("protocol"))
    }
}

impl Record {
    /// Encodes the record.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`] when the content cannot be compressed.
    pub fn encode(&self) -> Result<Bytes> {
        let mut out = MAGIC.to_vec();
        out.push(VERSION);
        varint::put(&mut out, self.positions.len() as u64);
        for (key, position) in &self.positions {
            varint::put_bytes(&mut out, key.as_bytes());
            varint::put_bytes(&mut out, position.as_bytes());
        }
        let mut content =
            Vec::with_capacity(self.content_bytes() as usize + PART_HEADER_BYTES * self.parts.len());
        for part in &self.parts {
            match &part.content {
                Content::Lines(batch) => {
                    part.put_kind(LINES, LINES_FOR_SERVERS, &mut content);
                    varint::put_bytes(&mut content, batch.bytes());
                }
                Content::Request(request) => {
                    part.put_kind(REQUEST, REQUEST_FOR_SERVERS, &mut content);
                    content.push(request.protocol as u8);
                    varint::put_bytes(
                        &mut content,
                        request.tenant.as_ref().map_or("", Tenant::as_str).as_bytes(),
                    );
                    varint::put_bytes(&mut content, &request.body);
                }
            }
        }
        let compressed = zstd::bulk::compress(&content, ZSTD_LEVEL);
        out.extend(compressed.map_err(|error| Error::bug("cannot compress a record").with_source(error))?);
        Ok(out.into())
    }

    /// Decodes a record.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decode(bytes: &[u8]) -> Result<Self> {
        let (positions, rest) = positions(bytes)?;
        // With the size in its header, a frame is decompressed in one pass, without a window and without copies.
        let size = zstd::zstd_safe::get_frame_content_size(rest).map_err(|_| corrupt("content"))?;
        let size = size.unwrap_or(CONTENT_BYTES_MAX);
        if size > CONTENT_BYTES_MAX {
            return Err(corrupt("too much content"));
        }
        let content = zstd::bulk::decompress(rest, size as usize);
        let content = Bytes::from(content.map_err(|error| corrupt("content").with_source(error))?);
        let mut rest = &content[..];
        let mut parts = Vec::new();
        while !rest.is_empty() {
            parts.push(part(&content, &mut rest)?);
        }
        Ok(Self { positions, parts })
    }

    /// Size of the content.
    pub fn content_bytes(&self) -> u64 {
        let part_bytes = |content: &Content| match content {
            Content::Lines(batch) => batch.bytes().len(),
            Content::Request(request) => request.body.len(),
        };
        self.parts.iter().map(|part| part_bytes(&part.content) as u64).sum()
    }

    /// Positions in an encoded record. The content is not read.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decode_positions(bytes: &[u8]) -> Result<Vec<(String, String)>> {
        positions(bytes).map(|(positions, _)| positions)
    }
}

impl Part {
    /// Whether the server `name` gets the content.
    pub fn is_for(&self, name: &str) -> bool {
        self.servers.as_ref().is_none_or(|servers| servers.iter().any(|server| server == name))
    }

    /// Appends the kind of the content, its importance, and the names of its servers.
    fn put_kind(&self, for_all: u8, for_servers: u8, out: &mut Vec<u8>) {
        out.extend([if self.servers.is_some() { for_servers } else { for_all }, self.importance as u8]);
        if let Some(servers) = &self.servers {
            varint::put(out, servers.len() as u64);
            servers.iter().for_each(|server| varint::put_bytes(out, server.as_bytes()));
        }
    }
}

type Positions = Vec<(String, String)>;

fn positions(bytes: &[u8]) -> Result<(Positions, &[u8])> {
    let mut rest = bytes.strip_prefix(MAGIC).ok_or_else(|| corrupt("wrong magic"))?;
    match rest.split_first() {
        Some((&(FIRST_VERSION | VERSION), tail)) => rest = tail,
        Some((version, _)) => {
            return Err(corrupt(&format!("version {version} is not known; this program reads 1 and 2")));
        }
        None => return Err(corrupt("cut header")),
    }
    let count = varint::take(&mut rest).ok_or_else(|| corrupt("cut header"))?;
    let mut positions = Vec::new();
    for _ in 0..count {
        let mut text = || std::str::from_utf8(varint::take_bytes(&mut rest)?).ok().map(str::to_owned);
        let (Some(key), Some(position)) = (text(), text()) else { return Err(corrupt("cut positions")) };
        positions.push((key, position));
    }
    Ok((positions, rest))
}

/// Decodes one part and advances `rest`, which must be a suffix of `content`.
fn part(content: &Bytes, rest: &mut &[u8]) -> Result<Part> {
    let cut = || corrupt("cut part");
    let byte = |rest: &mut &[u8]| -> Result<u8> {
        let (first, tail) = rest.split_first().ok_or_else(cut)?;
        *rest = tail;
        Ok(*first)
    };
    let kind = byte(rest)?;
    let importance = Importance::from_number(byte(rest)?)?;
    let servers = match kind {
        LINES_FOR_SERVERS | REQUEST_FOR_SERVERS => Some(server_names(rest).ok_or_else(cut)?),
        _ => None,
    };
    let content = match kind {
        LINES | LINES_FOR_SERVERS => {
            let batch = varint::take_bytes(rest).ok_or_else(cut)?;
            Content::Lines(Batch::decode(content.slice_ref(batch))?)
        }
        REQUEST | REQUEST_FOR_SERVERS => {
            let protocol = Protocol::from_number(byte(rest)?)?;
            let tenant = std::str::from_utf8(varint::take_bytes(rest).ok_or_else(cut)?).unwrap_or_default();
            let tenant = if tenant.is_empty() { None } else { Some(Tenant::new(tenant)?) };
            let body = varint::take_bytes(rest).ok_or_else(cut)?;
            Content::Request(SignalRequest { protocol, tenant, body: content.slice_ref(body) })
        }
        _ => return Err(corrupt("unknown kind of content")),
    };
    Ok(Part { servers, importance, content })
}

fn server_names(rest: &mut &[u8]) -> Option<Arc<[String]>> {
    let count = varint::take(rest)?;
    let name = |rest: &mut &[u8]| std::str::from_utf8(varint::take_bytes(rest)?).ok().map(str::to_owned);
    // Each name consumes at least one byte, so a corrupt count cannot make this loop for long.
    (0..count).map(|_| name(rest)).collect()
}

fn corrupt(message: &str) -> Error {
    Error::corrupt(format!("record of the disk buffer: {message}"))
}

#[cfg(test)]
mod tests;
