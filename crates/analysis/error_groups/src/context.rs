//! The service, user and other context of an occurrence, under the names that loggers and SDKs use.

use crate::Request;
use exceptions::cut;
use logline::Line;
use model::log_fields::{LINES, TRACE_ID};
use model::service::{Place, PlacePart};
use model::span::{RESOURCE, TraceId};
use model::{Labels, Signal, semconv};

/// Attributes of spans that name a user, by precedence.
pub fn user_attributes() -> impl Iterator<Item = &'static str> {
    let others = ["customer.id", "user_id", "customer_id", "userId", "app.user.id", "usr.id", "user.name"];
    semconv::USER_ID.iter().copied().chain(others)
}

// Field names in order of precedence, in lower case and without separators.
const USERS: &[&str] = &["userid", "enduserid", "customerid", "appuserid", "usrid", "username", "user"];
const VERSIONS: &[&str] = &["serviceversion", "appkubernetesioversion", "version"];
const INSTANCES: &[&str] = &["k8spodname", "pod", "serviceinstanceid", "instance", "hostname", "host"];

/// The service name used for streams that have none.
pub const UNKNOWN_SERVICE: &str = "unknown_service";

const VALUE_BYTES_MAX: usize = 128;
/// Number of bytes searched for ids at the start and at the end of a line. A long stack trace may lie between the two parts.
const LINE_BYTES_MAX: usize = 16 << 10;
const NAME_BYTES_MAX: usize = 32;

/// The context of an occurrence. Unknown values are empty.
#[derive(Clone, Copy, Debug, Default)]
pub struct Context<'a> {
    pub user: &'a str,
    pub version: &'a str,
    pub instance: &'a str,
    pub trace: &'a str,
}

impl<'a> Context<'a> {
    /// Fills the unknown values from labels, metadata or attributes.
    pub fn or_pairs(self, pairs: &mut dyn Iterator<Item = (&'a str, &'a str)>) -> Self {
        // Each field holds the precedence of its best name so far, and its value. A lower rank wins, so 0
        // protects a known value and `usize::MAX` accepts any name.
        let mut found = [self.user, self.version, self.instance, self.trace]
            .map(|value| (if value.is_empty() { usize::MAX } else { 0 }, value));
        let mut buffer = [0; NAME_BYTES_MAX];
        for (name, value) in pairs.filter(|(_, value)| !matches!(*value, "" | "-" | "null")) {
            let name = normalise(name, &mut buffer);
            let rank_in = |names: &[&str]| names.iter().position(|known| known.as_bytes() == name);
            let of_trace = TRACE_ID.names(LINES).position(|known| letters_of(known).eq(name.iter().copied()));
            let ranks = [rank_in(USERS), rank_in(VERSIONS), rank_in(INSTANCES), of_trace];
            for (rank, best) in ranks.into_iter().zip(&mut found) {
                if let Some(rank) = rank.filter(|rank| *rank < best.0) {
                    *best = (rank, cut(value, VALUE_BYTES_MAX));
                }
            }
        }
        let [user, version, instance, trace] = found.map(|(_, value)| value);
        Self { user, version, instance, trace }
    }

    /// Fills in a missing user and trace from the text of a line. A `host` or `version` in the text is ignored, because it may describe a
    /// peer.
    pub fn or_line(self, line: &'a str) -> Self {
        if !self.user.is_empty() && !self.trace.is_empty() {
            return self;
        }
        let head = cut(line, LINE_BYTES_MAX);
        let tail = &line[cut(line, line.len().saturating_sub(LINE_BYTES_MAX)).len().max(head.len())..];
        let Self { user, trace, .. } = self.or_pairs(&mut pairs_in(head).chain(pairs_in(tail)));
        let trace = if trace.is_empty() { trace_id_in(head).unwrap_or("") } else { trace };
        Self { user, trace, ..self }
    }

    /// Whether a hidden-field rule or an ingest rule has masked the user, or a part of it.
    pub fn has_masked_user(&self) -> bool {
        self.user.contains(hidden_fields::MASK)
    }

    /// `None` for a missing or invalid id. Ids of 64 bits are padded, as in spans.
    pub fn trace_id(&self) -> Option<TraceId> {
        let id = u128::from_str_radix(self.trace, 16).ok().filter(|id| *id != 0 && self.trace.len() >= 16)?;
        Some(id.to_be_bytes())
    }
}

impl Request {
    /// Returns the active location filters, each with the location parts that may hold its value. Any of the
    /// parts can match, but only a different value in the first part excludes a stream.
    fn place_filters(&self) -> impl Iterator<Item = (&'static [PlacePart], &str)> {
        let filters: [(&'static [PlacePart], &str); 3] = [
            (&[PlacePart::Environment], &self.environment),
            (&[PlacePart::Namespace, PlacePart::ServiceNamespace], &self.namespace),
            (&[PlacePart::Cluster], &self.cluster),
        ];
        filters.into_iter().filter(|(_, wanted)| !wanted.is_empty())
    }

    pub(crate) fn selects(&self, place: &Place) -> bool {
        self.place_filters().all(|(parts, wanted)| parts.iter().any(|part| place.get(*part) == Some(wanted)))
    }

    /// Whether the filters select a stream with `labels`. `None` if it lacks a label, in which case the place of its service
    /// decides.
    pub(crate) fn selects_stream(&self, labels: &Labels) -> Option<bool> {
        let mut is_selected = Some(true);
        for (parts, wanted) in self.place_filters() {
            if parts.iter().any(|part| values_of(labels, *part).any(|value| value == wanted)) {
                continue;
            }
            if values_of(labels, parts[0]).next().is_some() {
                return Some(false);
            }
            is_selected = None;
        }
        is_selected
    }
}

/// The values of all labels of `part`, in any case and with any separators.
fn values_of(labels: &Labels, part: PlacePart) -> impl Iterator<Item = &str> {
    labels.iter().filter_map(move |(name, value)| {
        let mut buffer = [0; NAME_BYTES_MAX];
        let mut known_buffer = [0; NAME_BYTES_MAX];
        let name = normalise(name, &mut buffer);
        part.labels().iter().any(|known| normalise(known, &mut known_buffer) == name).then_some(value)
    })
}

/// Writes the letters and digits of `name` to `buffer` in lower case, without the resource prefix. For
/// example, `user_id` and `userId` both become `userid`.
fn normalise<'b>(name: &str, buffer: &'b mut [u8; NAME_BYTES_MAX]) -> &'b [u8] {
    let letters = letters_of(name.strip_prefix(RESOURCE).unwrap_or(name));
    let length = buffer.iter_mut().zip(letters).map(|(slot, letter)| *slot = letter).count();
    &buffer[..length]
}

fn letters_of(name: &str) -> impl Iterator<Item = u8> {
    name.bytes().filter(u8::is_ascii_alphanumeric).map(|letter| letter.to_ascii_lowercase())
}

/// The trace id that the format of `line` has, as Spring Boot's has one without a name.
fn trace_id_in(line: &str) -> Option<&str> {
    let parsed = Line::parse(line.as_bytes());
    let id = cut(str::from_utf8(parsed.trace_id()?).ok()?, VALUE_BYTES_MAX);
    let start = line.find(id)?;
    Some(&line[start..start + id.len()])
}

/// Finds `name=value`, `"name": "value"` and `TraceID: value` anywhere in a line, without parsing it.
fn pairs_in(line: &str) -> impl Iterator<Item = (&str, &str)> {
    line.match_indices(['=', ':']).filter_map(|(at, separator)| {
        let before = line[..at].strip_suffix('"').unwrap_or(&line[..at]);
        let is_name = |byte: &u8| byte.is_ascii_alphanumeric() || b"_.-".contains(byte);
        let name =
            &before[before.len() - before.bytes().rev().take(NAME_BYTES_MAX).take_while(is_name).count()..];
        // A colon introduces a value only after a quoted name or a name that ends in `ID` or `Id`. In a
        // sentence such as "cannot load user: timeout", it does not.
        let is_pair = separator == "=" || before.len() < at || name.ends_with("ID") || name.ends_with("Id");
        let rest = cut(&line[at + 1..], VALUE_BYTES_MAX);
        let rest = if separator == ":" { rest.trim_start() } else { rest };
        // Reads `"user":{"id":17}` as the user 17.
        let rest = rest.strip_prefix("{\"id\":").unwrap_or(rest);
        let value = match rest.strip_prefix('"') {
            Some(quoted) => quoted.split('"').next(),
            None => rest.split(|c: char| c.is_whitespace() || ",;{}[]()\"\\".contains(c)).next(),
        };
        value.filter(|_| is_pair).map(|value| (name, value))
    })
}

pub fn service_label(signal: Signal) -> &'static str {
    match signal {
        Signal::Line | Signal::Sample => "service_name",
        Signal::Span => "resource.service.name",
    }
}
