//! Builds push requests from outbox records, and encodes and splits them.

use super::http::{Addresses, LineProtocol};
use super::otlp::{self, OtlpFormat};
use super::{LOGS, METRICS, OutboxPart, TRACES};
use crate::outbox::{CLIENT_TENANT, Content, Protocol, Record, SignalRequest};
use crate::route::buffer_names;
use agent_config::{ClientConfig, TextMap};
use base::unit::HOUR_NS;
use bytes::Bytes;
use indexmap::IndexMap;
use kafka::Outgoing;
use model::{Labels, LabelsBuilder, LabelsRef, RowRef, Signal};
use reqwest::Url;
use wire::protobuf::{FieldReader, FieldValue};

/// A server may reject log lines that are older than this. Lines that are tailed live are younger.
const OLD_NS: i64 = HOUR_NS;

/// The data of one push request.
#[derive(Debug)]
pub struct Request<'r> {
    tenant: String,
    /// Time at which the oldest lines entered the outbox, in Unix nanoseconds; 0 if it is unknown.
    received_ns: i64,
    /// Whether the server is asked to accept lines of any age.
    pub is_backfill: bool,
    body: Body<'r>,
}

#[derive(Debug)]
enum Body<'r> {
    Lines(Vec<(Labels, Vec<RowRef<'r>>)>),
    Signal(Box<SignalRequest>),
}

/// Builds the requests for one `part` of `records`: one request with the log lines of each tenant, batches of
/// OTLP logs, and other requests unchanged. Content for other servers is left out.
pub fn requests<'r>(records: &'r [Record], config: &ClientConfig, part: OutboxPart) -> Vec<Request<'r>> {
    // Maps each tenant to the time at which its first batch was received, and to its rows by stream.
    let mut tenants: IndexMap<String, (i64, IndexMap<Labels, Vec<RowRef<'r>>>)> = IndexMap::new();
    let mut others = Vec::new();
    let names = buffer_names(config);
    let own = records
        .iter()
        .flat_map(|record| &record.parts)
        .filter(|part| names.iter().any(|name| part.is_for(name)));
    for content in own.map(|part| &part.content) {
        match content {
            Content::Lines(batch) if part == OutboxPart::Lines => {
                let tenant = match batch.tenant().as_str() {
                    CLIENT_TENANT => &config.tenant_id,
                    _ if !config.forward_tenant && config.takes_otlp_logs() => &config.tenant_id,
                    tenant => tenant,
                };
                let (_, streams) = tenants
                    .entry(tenant.to_owned())
                    .or_insert_with(|| (batch.received_ns(), IndexMap::new()));
                for stream in batch.streams() {
                    let labels = with_external_labels(stream.labels, &config.external_labels);
                    streams.entry(labels).or_default().extend(stream.rows());
                }
            }
            Content::Request(request)
                if part == OutboxPart::of(request.protocol) && is_wanted(request.protocol, config) =>
            {
                let tenant = request
                    .tenant
                    .as_ref()
                    .filter(|_| config.forward_tenant)
                    .map_or(config.tenant_id.as_str(), |tenant| tenant.as_str());
                others.push(Request {
                    tenant: tenant.to_owned(),
                    received_ns: 0,
                    is_backfill: false,
                    body: Body::Signal(Box::new(request.clone())),
                });
            }
            Content::Lines(_) | Content::Request(_) => {}
        }
    }
    let lines = tenants.into_iter().filter(|(_, (_, streams))| !streams.is_empty());
    let lines = lines.map(|(tenant, (received_ns, streams))| Request {
        tenant,
        received_ns,
        is_backfill: false,
        body: Body::Lines(streams.into_iter().collect()),
    });
    // Requests for Kafka are not joined, because Kafka has its own limit on the size of a message.
    if part == OutboxPart::Lines && config.kafka_producer.is_none() {
        others = join_logs(others, super::batch_bytes_max(config));
    }
    lines.chain(others).collect()
}

/// Joins consecutive requests with OTLP logs of one tenant. Otherwise each read of a file and each datagram would take a round trip.
fn join_logs(requests: Vec<Request<'_>>, bytes_max: usize) -> Vec<Request<'_>> {
    let mut joined = Vec::new();
    let mut rest = requests.into_iter().peekable();
    while let Some(mut first) = rest.next() {
        let mut bodies: Vec<Bytes> = vec![first.otlp()];
        let mut bytes: usize = first.encoded_bytes();
        while let Some(next) =
            rest.next_if(|next| next.tenant == first.tenant && bytes + next.encoded_bytes() <= bytes_max)
        {
            bytes += next.encoded_bytes();
            bodies.push(next.otlp());
        }
        if bodies.len() > 1
            && let Body::Signal(request) = &mut first.body
        {
            // In protobuf, concatenated messages are one message with the items of all.
            let body: Vec<u8> = bodies.concat();
            request.body = body.into();
        }
        joined.push(first);
    }
    joined
}

/// Whether requests of `protocol` are sent to the server in `config`.
pub fn is_wanted(protocol: Protocol, config: &ClientConfig) -> bool {
    // A server that only accepts OTLP has no remote write endpoint.
    if protocol == Protocol::RemoteWrite && !config.takes_remote_write() {
        return false;
    }
    if config.prometheus_exporter.is_some() && protocol != Protocol::OtlpMetrics {
        return false;
    }
    let signal = match protocol {
        Protocol::RemoteWrite | Protocol::OtlpMetrics => METRICS,
        Protocol::OtlpTraces => TRACES,
        Protocol::OtlpLogs => LOGS,
    };
    config.signals.is_empty() || config.signals.iter().any(|name| name == signal)
}

/// Returns `labels` plus the client's external labels that they lack. An empty result becomes `job="agent"`,
/// because servers reject streams without labels.
fn with_external_labels(labels: LabelsRef<'_>, external: &TextMap) -> Labels {
    if external.0.is_empty() && !labels.is_empty() {
        return labels.to_owned();
    }
    let mut builder = LabelsBuilder::from(labels);
    for (name, value) in external.iter() {
        if builder.get(name).is_none() {
            builder.set(name, value);
        }
    }
    if builder.is_empty() {
        builder.set("job", "agent");
    }
    builder.build()
}

/// Iterates over the values of the protobuf field `number` in `message`, up to the first decoding error.
fn fields(message: &[u8], number: u32) -> impl Iterator<Item = FieldValue<'_>> {
    let mut reader = FieldReader::new(message, "logs");
    std::iter::from_fn(move || reader.next_field().ok().flatten())
        .filter(move |(found, _)| *found == number)
        .map(|(_, value)| value)
}

fn messages(message: &[u8], number: u32) -> impl Iterator<Item = &[u8]> {
    fields(message, number).filter_map(|value| value.bytes("logs").ok())
}

/// Returns `time_unix_nano` (field 1) of an encoded log record, or else `observed_time_unix_nano` (field 11).
/// Without either, it returns `i64::MAX`, so that the record never counts as old.
fn time_of(record: &[u8]) -> i64 {
    let time = fields(record, 1).chain(fields(record, 11)).find_map(|value| match value {
        FieldValue::Fixed64(ns) if ns != 0 => i64::try_from(ns).ok(),
        _ => None,
    });
    time.unwrap_or(i64::MAX)
}

impl<'r> Request<'r> {
    /// An empty push of `tenant`.
    pub fn without_lines(tenant: &str) -> Self {
        Self { tenant: tenant.to_owned(), received_ns: 0, is_backfill: false, body: Body::Lines(Vec::new()) }
    }

    /// Tenant; empty if the server has none.
    pub fn tenant(&self) -> &str {
        &self.tenant
    }

    /// Time at which its oldest lines came into the outbox, Unix nanoseconds; 0 if it is unknown.
    pub fn received_ns(&self) -> i64 {
        self.received_ns
    }

    /// Number of lines.
    pub fn lines(&self) -> u64 {
        match &self.body {
            Body::Lines(streams) => streams.iter().map(|(_, rows)| rows.len() as u64).sum(),
            Body::Signal(_) => self.log_records().count() as u64,
        }
    }

    /// Whether some lines are so old that a server may reject them.
    pub fn has_old_lines(&self, now_ns: i64) -> bool {
        self.times().any(|ts_ns| ts_ns < now_ns.saturating_sub(OLD_NS))
    }

    /// Whether the request has log lines, and all of them are so old that a server may reject them.
    pub fn is_old(&self, now_ns: i64) -> bool {
        self.lines() > 0 && self.times().all(|ts_ns| ts_ns < now_ns.saturating_sub(OLD_NS))
    }

    fn times(&self) -> impl Iterator<Item = i64> {
        let streams: &[_] = match &self.body {
            Body::Lines(streams) => streams,
            Body::Signal(_) => &[],
        };
        streams
            .iter()
            .flat_map(|(_, rows)| rows.iter().map(|row| row.ts_ns))
            .chain(self.log_records().map(time_of))
    }

    /// The encoded records of a request with OTLP logs.
    fn log_records(&self) -> impl Iterator<Item = &[u8]> {
        let body: &[u8] = match &self.body {
            Body::Signal(request) if request.protocol == Protocol::OtlpLogs => &request.body,
            _ => &[],
        };
        // The field numbers lead through `resource_logs` and `scope_logs` to `log_records`.
        messages(body, 1).flat_map(|resource| messages(resource, 2)).flat_map(|scope| messages(scope, 2))
    }

    /// Whether all lines are of one stream.
    pub fn has_one_stream(&self) -> bool {
        matches!(&self.body, Body::Lines(streams) if streams.len() == 1)
    }

    /// Describes the content for error messages: the labels of the first stream, or else the protocol.
    pub fn describe(&self) -> String {
        match &self.body {
            Body::Lines(streams) => streams.first().map(|(labels, _)| labels.to_string()).unwrap_or_default(),
            Body::Signal(request) => format!("{:?}", request.protocol),
        }
    }

    /// The lines by their streams.
    pub fn streams(&self) -> Vec<(LabelsRef<'_>, Vec<RowRef<'_>>)> {
        let Body::Lines(streams) = &self.body else { return Vec::new() };
        streams.iter().map(|(labels, rows)| (labels.as_ref(), rows.clone())).collect()
    }

    /// The content for Kafka. `streams` must come from [`Request::streams`].
    pub fn outgoing<'o>(&'o self, streams: &'o [(LabelsRef<'o>, Vec<RowRef<'o>>)]) -> Outgoing<'o> {
        match &self.body {
            Body::Lines(_) => Outgoing::Lines(streams),
            Body::Signal(request) if request.protocol == Protocol::RemoteWrite => {
                Outgoing::RemoteWrite(&request.body)
            }
            Body::Signal(request) => Outgoing::Otlp(request.protocol.signal(), &request.body),
        }
    }

    /// Signal of the content.
    pub fn signal(&self) -> Signal {
        match &self.body {
            Body::Lines(_) => Signal::Line,
            Body::Signal(request) => request.protocol.signal(),
        }
    }

    /// Returns the size of a request that is already encoded. It is 0 for lines, whose size `batchsize`
    /// limits.
    pub fn encoded_bytes(&self) -> usize {
        match &self.body {
            Body::Lines(_) => 0,
            Body::Signal(request) => request.body.len(),
        }
    }

    /// The content as protobuf, for a request that [`Request::is_otlp`].
    pub fn otlp(&self) -> Bytes {
        match &self.body {
            Body::Lines(_) => wire::otlp::encode_logs::logs(&self.streams()).into(),
            Body::Signal(request) => request.body.clone(),
        }
    }

    /// The body as bytes. Lines are encoded for `protocol`.
    ///
    /// # Errors
    /// The errors of [`OtlpFormat::encode`].
    pub fn encode(&self, protocol: LineProtocol, format: OtlpFormat) -> base::Result<Bytes> {
        match &self.body {
            _ if self.is_otlp(protocol) => format.encode(self.signal(), self.otlp()),
            Body::Lines(_) => Ok(wire::loki::encode::push_body(&self.streams()).into()),
            // Remote write is compressed already.
            Body::Signal(request) => Ok(request.body.clone()),
        }
    }

    /// Address to which the request goes.
    pub fn target<'a>(&self, addresses: &'a Addresses) -> &'a Url {
        match &self.body {
            Body::Lines(_) => &addresses.lines,
            Body::Signal(request) => match request.protocol {
                Protocol::RemoteWrite => &addresses.metrics,
                Protocol::OtlpTraces => &addresses.traces,
                Protocol::OtlpMetrics => &addresses.otlp_metrics,
                Protocol::OtlpLogs => &addresses.otlp_logs,
            },
        }
    }

    /// Whether the request is sent as OTLP. For lines, this depends on `protocol`.
    pub fn is_otlp(&self, protocol: LineProtocol) -> bool {
        match &self.body {
            Body::Lines(_) => protocol == LineProtocol::Otlp,
            Body::Signal(request) => request.protocol != Protocol::RemoteWrite,
        }
    }

    /// Whether this is a remote write request.
    pub fn is_remote_write(&self) -> bool {
        matches!(&self.body, Body::Signal(request) if request.protocol == Protocol::RemoteWrite)
    }

    /// Returns the HTTP headers for a Loki push or an OTLP request.
    pub fn headers(&self, protocol: LineProtocol, format: OtlpFormat) -> Vec<(&'static str, &'static str)> {
        // Loki's push API expects snappy compression without a `Content-Encoding` header.
        if self.is_otlp(protocol) {
            format.headers()
        } else {
            vec![("content-type", "application/x-protobuf")]
        }
    }

    /// Splits the request in half: by streams, by the lines of its only stream, or by the items of an encoded
    /// request.
    ///
    /// # Errors
    /// The request itself if it cannot be split.
    pub fn split(self) -> Result<(Self, Self), Self> {
        if let Body::Signal(request) = &self.body {
            let halves = match request.protocol {
                Protocol::RemoteWrite => otlp::series_halves(&request.body),
                protocol => otlp::halves(protocol.signal(), &request.body),
            };
            let part = |half: Vec<u8>| {
                let body = Body::Signal(Box::new(SignalRequest { body: half.into(), ..(**request).clone() }));
                Self { tenant: self.tenant.clone(), body, ..self }
            };
            return halves.map(|[first, second]| (part(first), part(second))).ok_or(self);
        }
        let Self { tenant, received_ns, is_backfill, body } = self;
        let part =
            |streams| Self { tenant: tenant.clone(), received_ns, is_backfill, body: Body::Lines(streams) };
        match body {
            Body::Lines(mut streams) if streams.len() > 1 => {
                let second = streams.split_off(streams.len() / 2);
                Ok((part(streams), part(second)))
            }
            Body::Lines(mut streams) if streams.first().is_some_and(|(_, rows)| rows.len() > 1) => {
                let mut second = Vec::new();
                if let Some((labels, rows)) = streams.first_mut() {
                    second.push((labels.clone(), rows.split_off(rows.len() / 2)));
                }
                Ok((part(streams), part(second)))
            }
            body => Err(Self { tenant, received_ns, is_backfill, body }),
        }
    }
}

/// Parses the number of rejected lines from a Loki error such as `total ignored: 2 out of 10`. Loki has
/// stored the other lines.
pub fn refused_lines(text: &str) -> Option<u64> {
    let rest = text.split("total ignored: ").nth(1)?;
    rest.split(' ').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_of_one_tenant_are_joined_up_to_the_batch_size() {
        let request = |tenant: &str| {
            // One resource with one scope and one empty record.
            let body = Bytes::from_static(&[10, 4, 18, 2, 18, 0]);
            let body =
                Body::Signal(Box::new(SignalRequest { protocol: Protocol::OtlpLogs, tenant: None, body }));
            Request { tenant: tenant.to_owned(), received_ns: 0, is_backfill: false, body }
        };
        let joined = join_logs(["a", "a", "a", "b"].into_iter().map(request).collect(), 12);
        let counts: Vec<_> = joined.iter().map(|request| (request.tenant(), request.lines())).collect();
        assert_eq!(counts, [("a", 2), ("a", 1), ("b", 1)]);
    }
}
