//! Supports URL queries that Go's HTTP server accepts but hyper rejects.
//!
//! - hyper rejects URLs from 64 KiB on, but dashboards with many selected values send longer ones, because Grafana queries logs with
//!   GET.
//! - hyper rejects `"`, `<`, `>` and bytes that are not UTF-8, but `curl -g` sends a selector such as `{job="a"}` as it is typed.
//!
//! [`LongQueryStream`] stands between the socket and hyper. It percent-encodes those bytes in the query of an HTTP/1 request, and
//! moves a long query from the URL into a header, where [`query_of`] finds it. All other bytes pass unchanged. The fuzz target
//! `long_query` checks that the requests which hyper reads without it stay the same.
//!
//! It also leases the memory of long request lines and headers, which hyper holds before any handler knows of the request.

mod framing;

use base::{ByteBudget, Lease};
use framing::{Part, RequestFraming};
use http::uri::PathAndQuery;
use http::{HeaderMap, HeaderValue, Uri};
use std::hash::{BuildHasher as _, RandomState};
use std::io;
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::sync::LazyLock;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Longest request line, in bytes, that is passed to hyper with its query still in the URL. hyper's limit is 65,534 bytes for the URL
/// alone.
const LINE_BYTES_MAX: usize = 60_000;

/// Bytes of request lines and headers that are read at once.
const HEAD_READ_BYTES: usize = 8 << 10;

/// A request line with headers up to this size needs no lease, so that connections with long ones cannot lock others out.
const UNLEASED_HEAD_BYTES: usize = 16 << 10;

/// Header with the query of a long request, after [`SECRET`].
pub const QUERY_HEADER: &str = "x-trefoil-long-query";

/// Random prefix for the value of [`QUERY_HEADER`]. Clients do not know it, so they cannot use the header to get a query past a proxy that
/// checks only URLs.
static SECRET: LazyLock<String> = LazyLock::new(|| {
    let random = || RandomState::new().hash_one(0);
    format!("{:016x}{:016x}:", random(), random())
});

/// The query string of a request, from its URL or, for a long one, from the header.
pub fn query_of<'a>(uri: &'a Uri, headers: &'a HeaderMap) -> &'a [u8] {
    let long = headers.get(QUERY_HEADER).and_then(|value| value.as_bytes().strip_prefix(SECRET.as_bytes()));
    long.unwrap_or_else(|| uri.query().unwrap_or("").as_bytes())
}

/// Puts `query`, which is too long for a URL, into the header where [`query_of`] finds it. It must be escaped as in a URL.
pub fn put_long_query(headers: &mut HeaderMap, query: &str) {
    if let Ok(value) = HeaderValue::try_from([SECRET.as_str(), query].concat()) {
        headers.insert(QUERY_HEADER, value);
    }
}

/// Removes a long query from the headers and returns it. Other nodes do not know [`SECRET`], so a forwarded request cannot keep the query
/// in this header.
pub fn take_long_query(headers: &mut HeaderMap) -> Option<Vec<u8>> {
    let value = headers.remove(QUERY_HEADER)?;
    value.as_bytes().strip_prefix(SECRET.as_bytes()).map(<[u8]>::to_vec)
}

/// Whether `byte` is percent-encoded in a query. Valid UTF-8 is encoded too, because the header of a long query takes only ASCII.
fn needs_escape(byte: u8) -> bool {
    matches!(byte, b'"' | b'<' | b'>') || !byte.is_ascii()
}

/// The request line `line` with its query percent-encoded, which makes it up to three times as long. `None` if nothing changes.
fn with_escaped_query(line: &[u8]) -> Option<Vec<u8>> {
    let (start, rest) = line.split_at(memchr::memchr(b'?', line)?);
    let (query, end) = rest.split_at(memchr::memchr(b' ', rest)?);
    if !query.iter().copied().any(needs_escape) {
        return None;
    }
    let digit = |value: u8| b"0123456789ABCDEF"[usize::from(value)];
    let mut escaped = start.to_vec();
    for &byte in query {
        if needs_escape(byte) {
            escaped.extend_from_slice(&[b'%', digit(byte >> 4), digit(byte & 0xf)]);
        } else {
            escaped.push(byte);
        }
    }
    escaped.extend_from_slice(end);
    Some(escaped)
}

/// The request line `line` with its query in a header. `None` for a line without a query, or one that hyper rejects at any
/// length.
fn with_query_in_header(line: &[u8]) -> Option<Vec<u8>> {
    let mut parts = line.splitn(4, |byte| *byte == b' ');
    let method = parts.next()?;
    let target = parts.next()?;
    let version = parts.next()?;
    let query_start = memchr::memchr(b'?', target).filter(|start| *start > 0)?;
    let path = &target[..query_start];
    let query = &target[query_start + 1..];
    // Other targets, such as `host:80`, cannot have a query, and would become valid without it.
    let can_have_query = [&b"/"[..], b"http://", b"https://"].iter().any(|start| path.starts_with(start));
    // A question mark behind `#` belongs to the fragment.
    if parts.next().is_some() || !can_have_query || path.contains(&b'#') || !is_query(query) {
        return None;
    }
    let secret = SECRET.as_bytes();
    // `version` still ends with the line break of the request line, so the new header starts on its own line.
    let parts = [method, b" ", path, b" ", version, QUERY_HEADER.as_bytes(), b": ", secret, query, b"\r\n"];
    Some(parts.concat())
}

/// Whether `query` is a valid query of any length. It is ASCII, so it can be checked in parts.
fn is_query(query: &[u8]) -> bool {
    !query.contains(&b'#')
        && query.chunks(LINE_BYTES_MAX).all(|part| PathAndQuery::try_from([b"/?", part].concat()).is_ok())
}

/// A connection on which queries of HTTP/1 requests arrive percent-encoded, and long ones in a header.
pub struct LongQueryStream<S> {
    stream: S,
    framing: RequestFraming,
    /// Start of a request line whose end has not arrived. At most `line_bytes_max` long.
    line: Vec<u8>,
    line_bytes_max: usize,
    /// Longest request line that keeps its query.
    plain_line_bytes_max: usize,
    /// Bytes for the reader, from `output_start` on.
    output: Vec<u8>,
    output_start: usize,
    /// Never shrinks, because hyper keeps its buffer for as long as the connection.
    head_lease: Option<Lease>,
}

impl<S> LongQueryStream<S> {
    /// Wraps `stream`, accepting request lines of up to `line_bytes_max` bytes.
    pub fn new(stream: S, line_bytes_max: usize) -> Self {
        Self::with_plain_lines(stream, line_bytes_max, LINE_BYTES_MAX)
    }

    /// Like [`Self::new`], but moves queries of all lines longer than `plain_line_bytes_max`.
    pub fn with_plain_lines(stream: S, line_bytes_max: usize, plain_line_bytes_max: usize) -> Self {
        Self {
            stream,
            framing: RequestFraming::default(),
            line: Vec::new(),
            line_bytes_max,
            plain_line_bytes_max,
            output: Vec::new(),
            output_start: 0,
            head_lease: None,
        }
    }

    /// Takes long request lines and headers from `memory`. Reads fail when it is used up.
    #[must_use]
    pub fn with_memory(self, memory: &ByteBudget) -> Self {
        Self { head_lease: memory.lease(0).ok(), ..self }
    }

    fn lease_head(&mut self) -> io::Result<()> {
        let bytes = self.framing.head_bytes_max();
        match &mut self.head_lease {
            Some(lease) if bytes > UNLEASED_HEAD_BYTES => {
                lease.resize(bytes as u64).map_err(|error| io::Error::other(error.to_string()))
            }
            _ => Ok(()),
        }
    }

    /// Adds `input` to the output, except for an incomplete request line at its end.
    fn add(&mut self, mut input: &[u8]) {
        while !input.is_empty() {
            let (part, len) = self.framing.next_part(input);
            let (bytes, rest) = input.split_at(len);
            input = rest;
            match part {
                Part::Other => self.output.extend_from_slice(bytes),
                Part::RequestLine { is_complete } => {
                    self.line.extend_from_slice(bytes);
                    if is_complete {
                        self.end_line();
                    } else if self.line.len() > self.line_bytes_max {
                        // hyper rejects it.
                        self.framing.stop();
                        self.output.append(&mut self.line);
                    }
                }
            }
        }
    }

    fn end_line(&mut self) {
        let line = std::mem::take(&mut self.line);
        let line = with_escaped_query(&line).unwrap_or(line);
        let is_long = line.len() > self.plain_line_bytes_max;
        let long = if is_long { with_query_in_header(&line) } else { None };
        self.output.extend_from_slice(long.as_ref().unwrap_or(&line));
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for LongQueryStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = &mut *self;
        while this.output_start == this.output.len() {
            (this.output_start, this.output) = (0, Vec::new());
            if this.framing.is_in_body() {
                let start = buf.filled().len();
                ready!(Pin::new(&mut this.stream).poll_read(cx, buf))?;
                let input = &buf.filled()[start..];
                if this.framing.skip_body(input.len()) {
                    return Poll::Ready(Ok(()));
                }
                // The body ends in these bytes, and the next request may begin.
                let input = input.to_vec();
                buf.set_filled(start);
                this.add(&input);
                this.lease_head()?;
                continue;
            }
            // hyper reads the first bytes of a connection into a buffer that is too small for a request line.
            let mut bytes = [MaybeUninit::uninit(); HEAD_READ_BYTES];
            let mut head = ReadBuf::uninit(&mut bytes);
            ready!(Pin::new(&mut this.stream).poll_read(cx, &mut head))?;
            if !head.filled().is_empty() {
                this.add(head.filled());
                this.lease_head()?;
                continue;
            }
            // The client has closed the connection. hyper decides what a part of a request line means.
            this.output = std::mem::take(&mut this.line);
            if this.output.is_empty() {
                return Poll::Ready(Ok(()));
            }
        }
        let rest = &this.output[this.output_start..];
        let len = rest.len().min(buf.remaining());
        buf.put_slice(&rest[..len]);
        this.output_start += len;
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for LongQueryStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}

#[cfg(test)]
mod tests;
