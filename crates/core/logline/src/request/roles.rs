//! Tells which part of a request a field holds.
//!
//! Loggers nest and spell the same few words in many ways. A name is therefore split into words, and filler such as `http` or `res` is
//! dropped: `http.response.status_code`, `res.statusCode` and `StatusCode` all become `statuscode`.

use super::duration::{Duration, Unit};
use model::log_level::LogLevel;

/// No name with a role has a longer essence.
const ESSENCE_BYTES_MAX: usize = 32;
/// A longer name has no role. Without a limit, the long name of an object would be read again for each of its members.
const NAME_BYTES_MAX: usize = 256;
const DURATION_WORDS: [&str; 8] =
    ["duration", "latency", "elapsedtime", "elapsed", "took", "timetaken", "processingtime", "time"];

/// The part of a request that a field holds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Role {
    Status(u16),
    GrpcCode,
    Method,
    /// `GET /cart HTTP/1.1`.
    RequestLine,
    Route,
    Path,
    /// An absolute URL. Servers log paths, whereas clients log URLs.
    Url,
    Upstream,
    Address,
    Message,
    Duration(Duration),
}

pub const METHODS: [&[u8]; 7] = [b"GET", b"POST", b"PUT", b"DELETE", b"PATCH", b"HEAD", b"OPTIONS"];

pub fn is_method(word: &[u8]) -> bool {
    METHODS.contains(&word)
}

pub fn parse_status(text: &[u8]) -> Option<u16> {
    let digits @ [b'1'..=b'5', b'0'..=b'9', b'0'..=b'9'] = text else { return None };
    Some(digits.iter().fold(0, |status, digit| status * 10 + u16::from(digit - b'0')))
}

/// PHP escapes the slashes in JSON.
fn is_path(value: &[u8]) -> bool {
    matches!(value, [b'/', ..] | [b'\\', b'/', ..])
}

fn is_url(value: &[u8]) -> bool {
    value.windows(3).any(|bytes| bytes == b"://")
}

fn is_request_line(value: &[u8]) -> bool {
    let (method, rest) = value.split_at(value.iter().take_while(|byte| byte.is_ascii_uppercase()).count());
    is_method(method) && rest.strip_prefix(b" ").is_some_and(is_path)
}

/// The words of a name in lower case, without filler.
#[derive(Default)]
struct Essence {
    bytes: [u8; ESSENCE_BYTES_MAX],
    length: usize,
    /// Whether a word such as `request` or `res` was dropped.
    is_of_request: bool,
}

impl Essence {
    /// Adds the words of `name`. Returns `None` if they are too long.
    fn add(&mut self, name: &[u8]) -> Option<()> {
        if name.len() > NAME_BYTES_MAX {
            return None;
        }
        let is_same_word = |one: &u8, next: &u8| {
            one.is_ascii_alphanumeric()
                && next.is_ascii_alphanumeric()
                && !(one.is_ascii_lowercase() && next.is_ascii_uppercase())
        };
        for word in name.chunk_by(is_same_word).filter(|word| word[0].is_ascii_alphanumeric()) {
            let lower = self.bytes.get_mut(self.length..self.length + word.len())?;
            lower.copy_from_slice(word);
            lower.make_ascii_lowercase();
            match &*lower {
                b"request" | b"req" | b"response" | b"res" | b"resp" => self.is_of_request = true,
                b"http" | b"server" | b"downstream" | b"total" | b"event" | b"fields" | b"attributes" => {}
                b"properties" | b"context" | b"extra" | b"data" | b"record" | b"span" | b"in" => {}
                _ => self.length += word.len(),
            }
        }
        Some(())
    }

    /// The duration in `value`, if the name is a word for one with an optional unit, such as `latencyms`.
    fn duration(&self, value: &[u8]) -> Option<Duration> {
        let name = str::from_utf8(&self.bytes[..self.length]).ok()?.trim_start_matches("grpc");
        let suffix = DURATION_WORDS.iter().find_map(|word| name.strip_prefix(word))?;
        let unit = if suffix.is_empty() { None } else { Some(Unit::of_name(suffix)?) };
        let duration = Duration::parse(value, unit)?;
        let is_timestamp = name == "time" && !self.is_of_request && duration.unit.is_none();
        (!is_timestamp).then_some(duration)
    }
}

/// The role of the field `name` in the object `parent`, judging by the name and the `value` as it is written.
pub fn role_of(parent: &[u8], name: &[u8], value: &[u8]) -> Option<Role> {
    let mut essence = Essence::default();
    essence.add(parent)?;
    essence.add(name)?;
    Some(match &essence.bytes[..essence.length] {
        _ if matches!(value, b"" | b"-") => return None,
        b"status" | b"statuscode" | b"code" => Role::Status(parse_status(value)?),
        b"grpccode" => Role::GrpcCode,
        b"method" | b"verb" if is_method(value) => Role::Method,
        b"route" | b"urlroute" | b"endpoint" if is_path(value) => Role::Route,
        b"grpcmethod" => Role::Route,
        b"path" | b"uri" | b"url" | b"urlpath" | b"target" | b"originalurl" if is_path(value) => Role::Path,
        b"url" | b"uri" | b"urlfull" if is_url(value) && essence.is_of_request => Role::Path,
        b"url" | b"uri" | b"urlfull" if is_url(value) => Role::Url,
        b"" if essence.is_of_request && is_request_line(value) => Role::RequestLine,
        b"upstreamcluster" | b"proxyupstreamname" | b"upstreamname" | b"backendname" | b"backend" => {
            Role::Upstream
        }
        b"servicename" if name == b"ServiceName" => Role::Upstream,
        b"upstream" | b"upstreamaddr" | b"upstreamhost" | b"serviceaddr" => Role::Address,
        b"msg" | b"message" | b"log" => Role::Message,
        b"" if name == b"event" => Role::Message,
        _ => Role::Duration(essence.duration(value)?),
    })
}

/// The least that shows fields to describe a request: a status, and a method or a path. The search for a level collects it on its way.
#[derive(Clone, Copy, Debug, Default)]
pub struct RequestSigns {
    status: Option<u16>,
    has_target: bool,
}

impl RequestSigns {
    /// Considers a field.
    #[inline]
    pub fn note(&mut self, name: &[u8], value: &[u8]) {
        self.note_nested(b"", name, value);
    }

    /// Considers a field of the object `parent`. Its value rules most fields out before their names are read.
    #[inline]
    pub(crate) fn note_nested(&mut self, parent: &[u8], name: &[u8], value: &[u8]) {
        let is_candidate = match value {
            [b'1'..=b'5', _, _] => {
                self.status.is_none() && matches!(name.last(), Some(b's' | b'e' | b'S' | b'E'))
            }
            [b'/' | b'\\' | b'G' | b'P' | b'D' | b'H' | b'O', ..] => {
                !self.has_target && (is_path(value) || is_method(value) || is_request_line(value))
            }
            _ => false,
        };
        if is_candidate {
            self.note_candidate(parent, name, value);
        }
    }

    fn note_candidate(&mut self, parent: &[u8], name: &[u8], value: &[u8]) {
        let role = match (parent, name) {
            (b"", b"status") => parse_status(value).map(Role::Status),
            (b"", b"method") if is_method(value) => Some(Role::Method),
            _ => role_of(parent, name, value),
        };
        match role {
            Some(Role::Status(status)) => self.status = Some(status),
            Some(Role::Method | Role::RequestLine | Role::Route | Role::Path) => self.has_target = true,
            _ => {}
        }
    }

    /// The level of the status, if the fields describe a request.
    pub fn level(self) -> Option<LogLevel> {
        self.status.filter(|_| self.has_target).map(LogLevel::of_status)
    }
}
