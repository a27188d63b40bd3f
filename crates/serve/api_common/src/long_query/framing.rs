//! Finds the request lines in the bytes of an HTTP/1 connection.
//!
//! Bodies end by their `Content-Length` or their last chunk. After anything unusual, all further bytes of the connection count as
//! body. So hyper and this module cannot disagree on where a request begins, unless hyper has closed the connection before.

/// Number of bytes inspected in each header line. The names and values that matter here are shorter.
const HEADER_BYTES_MAX: usize = 256;

/// Kind of the bytes at some position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    RequestLine {
        /// Whether the part ends with the line's end.
        is_complete: bool,
    },
    /// Headers and bodies.
    Other,
}

/// Position in the requests of a connection.
#[derive(Debug, Default)]
pub struct RequestFraming {
    state: State,
    /// Start of the current line, at most [`HEADER_BYTES_MAX`] long.
    line: Vec<u8>,
    head: Head,
    /// Bytes so far of the current request line with its headers, or of trailers.
    head_bytes: usize,
    head_bytes_max: usize,
}

/// The headers that determine where the current request ends.
#[derive(Debug, Default)]
struct Head {
    /// Length of the body; `None` without a header that tells it.
    content_length: Option<u64>,
    /// Whether there is a `Transfer-Encoding`. hyper then reads chunks, whatever the `Content-Length` is, or rejects the request.
    is_chunked: bool,
    /// Whether the client asks for another protocol.
    wants_upgrade: bool,
    /// Whether the end of the current request is unknown.
    is_endless: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    RequestLine,
    Headers,
    /// Inside a body with this many bytes left.
    Body(u64),
    /// In the line with the size of a chunk.
    ChunkSize,
    /// Inside a chunk with this many bytes left, including the line end after it.
    Chunk(u64),
    /// After the last chunk.
    Trailers,
    /// After a request for another protocol, which the server may have granted or not.
    AfterUpgrade,
    /// All further bytes are passed on.
    Endless,
}

impl RequestFraming {
    /// Stops looking for request lines on this connection.
    pub fn stop(&mut self) {
        self.state = State::Endless;
    }

    /// Size of the longest request line with headers on this connection, whether or not they have ended.
    pub fn head_bytes_max(&self) -> usize {
        self.head_bytes_max
    }

    /// Whether the next byte belongs to a body.
    pub fn is_in_body(&self) -> bool {
        matches!(self.state, State::Body(_) | State::Chunk(_) | State::Endless)
    }

    /// Skips `len` bytes if they all belong to a body. Returns false, and skips nothing, otherwise.
    pub fn skip_body(&mut self, len: usize) -> bool {
        match &mut self.state {
            State::Endless => true,
            State::Body(left) | State::Chunk(left) if *left > len as u64 => {
                *left -= len as u64;
                true
            }
            _ => false,
        }
    }

    /// Kind and length of the first part of `input`, which is not empty.
    pub fn next_part(&mut self, input: &[u8]) -> (Part, usize) {
        match self.state {
            State::Endless => (Part::Other, input.len()),
            State::AfterUpgrade => {
                // The server grants only WebSocket upgrades, without extensions. An HTTP method begins with
                // an upper-case letter. A WebSocket frame cannot, because these letters have a bit set that
                // is reserved for extensions.
                self.state = if input[0].is_ascii_uppercase() { State::RequestLine } else { State::Endless };
                self.next_part(input)
            }
            State::Body(left) | State::Chunk(left) => {
                let len = usize::try_from(left).map_or(input.len(), |left| left.min(input.len()));
                self.state = match (self.state, left - len as u64) {
                    (State::Body(_), 0) => self.after_request(),
                    (State::Body(_), left) => State::Body(left),
                    (_, 0) => State::ChunkSize,
                    (_, left) => State::Chunk(left),
                };
                (Part::Other, len)
            }
            State::RequestLine | State::Headers | State::ChunkSize | State::Trailers => {
                let line_end = memchr::memchr(b'\n', input).map(|at| at + 1);
                let len = line_end.unwrap_or(input.len());
                let space = HEADER_BYTES_MAX - self.line.len();
                self.line.extend_from_slice(&input[..len.min(space)]);
                self.head_bytes += len;
                self.head_bytes_max = self.head_bytes_max.max(self.head_bytes);
                let is_request_line = self.state == State::RequestLine;
                if line_end.is_some() {
                    self.end_line();
                }
                if is_request_line {
                    (Part::RequestLine { is_complete: line_end.is_some() }, len)
                } else {
                    (Part::Other, len)
                }
            }
        }
    }

    fn end_line(&mut self) {
        let line = std::mem::take(&mut self.line);
        let is_empty = matches!(line.as_slice(), b"\n" | b"\r\n");
        // hyper holds the empty lines before a request until its headers end.
        let ends_head = is_empty && self.state != State::RequestLine;
        if ends_head || self.state == State::ChunkSize {
            self.head_bytes = 0;
        }
        match self.state {
            // Clients may send an empty line before a request.
            State::RequestLine if is_empty => {}
            // The start of HTTP/2, and tunnels.
            State::RequestLine if line.starts_with(b"PRI ") || line.starts_with(b"CONNECT ") => self.stop(),
            State::RequestLine => (self.state, self.head) = (State::Headers, Head::default()),
            State::ChunkSize => {
                self.state = match chunk_size(&line) {
                    None => State::Endless,
                    Some(0) => State::Trailers,
                    Some(size) => State::Chunk(size.saturating_add(2)),
                }
            }
            // Among trailers, hyper does not take a line feed alone for the end of a line.
            State::Trailers if !line.ends_with(b"\r\n") => self.stop(),
            State::Trailers if is_empty => self.state = self.after_request(),
            State::Trailers => {}
            // Only `State::Headers` remains. An empty line ends the headers, which then determine how the
            // body is framed.
            _ if !is_empty => self.head.add(&line),
            _ if self.head.is_endless => self.stop(),
            _ if self.head.is_chunked => self.state = State::ChunkSize,
            _ => {
                self.state = match self.head.content_length {
                    None | Some(0) => self.after_request(),
                    Some(length) => State::Body(length),
                }
            }
        }
    }

    fn after_request(&self) -> State {
        if self.head.wants_upgrade { State::AfterUpgrade } else { State::RequestLine }
    }
}

impl Head {
    fn add(&mut self, line: &[u8]) {
        let colon = line.iter().position(|byte| *byte == b':').unwrap_or(line.len());
        let name = &line[..colon];
        let value = line.get(colon + 1..).unwrap_or(&[]);
        let is_folded = matches!(line.first(), Some(b' ' | b'\t'));
        if is_folded {
            self.is_endless = true;
        } else if name.eq_ignore_ascii_case(b"transfer-encoding") {
            self.is_chunked = true;
        } else if name.eq_ignore_ascii_case(b"upgrade") {
            self.wants_upgrade = true;
        } else if name.eq_ignore_ascii_case(b"content-length") {
            let length = std::str::from_utf8(value).ok().map(str::trim);
            let length = length.filter(|length| length.bytes().all(|byte| byte.is_ascii_digit()));
            let length: Option<u64> = length.and_then(|length| length.parse().ok());
            // Leading zeros can push the number beyond the inspected part of the line.
            let is_cut = !line.ends_with(b"\n");
            let differs = self.content_length.is_some_and(|earlier| Some(earlier) != length);
            self.is_endless |= is_cut || length.is_none() || differs;
            self.content_length = length;
        }
    }
}

/// Parses the size line of a chunk. Returns `None` if the line is truncated or has no size.
fn chunk_size(line: &[u8]) -> Option<u64> {
    let line = line.strip_suffix(b"\r\n")?;
    let digits = line.iter().take_while(|byte| byte.is_ascii_hexdigit()).count();
    u64::from_str_radix(std::str::from_utf8(&line[..digits]).ok()?, 16).ok()
}
