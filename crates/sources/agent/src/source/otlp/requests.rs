//! Turns pushes into the requests that the agent sends on: samples as remote write 1.0 or OTLP, spans as OTLP.

use crate::outbox::{Protocol, SignalRequest};
use crate::source::push::Push;
use crate::source::push::memory::Reservation;
use forward::compressed;
use wire::otlp::metrics::json_to_proto;
use wire::otlp::traces::encode_proto;
use wire::port::{MessageFormat, PushError, PushOutcome, SampleCounts, spans};
use wire::prometheus::encode::write_request;
use wire::prometheus::{write_v1, write_v2};
use wire::series::{MetricMetadata, Series, SeriesVisitor};
use wire::{WireError, otlp};

/// Converts `push` to the request that is forwarded; `None` if that is empty. Spans that a server would
/// reject are left out.
///
/// # Errors
/// 400 for a damaged message, and for spans of which none can be taken; 413 for one that would take too much memory.
pub fn of_push(push: &mut Push) -> Result<(Option<SignalRequest>, PushOutcome), PushError> {
    let tenant = push.tenant()?;
    let message = std::mem::take(&mut push.message);
    let mut outcome = PushOutcome::default();
    let held_bytes = push.memory.hold_decoded(&push.format, &message)?;
    let (protocol, body) = match (push.protocol.signal(), &push.format) {
        (_, MessageFormat::RemoteWriteV1 | MessageFormat::RemoteWriteV2) => {
            let mut request = WriteRequest {
                message: Vec::new(),
                samples: SampleCounts::default(),
                memory: &mut push.memory,
                held_bytes,
                refusal: None,
            };
            let decoded = match push.format {
                MessageFormat::RemoteWriteV1 => write_v1::decode(&message, &mut request),
                _ => write_v2::decode(&message, &mut request),
            };
            request.refusal.map_or(decoded.map_err(PushError::from), Err)?;
            outcome.samples = request.samples;
            let body = compressed(&request.message);
            (Protocol::RemoteWrite, body.map_err(|error| PushError::bad_request(error.to_string()))?)
        }
        (model::Signal::Sample, MessageFormat::OtlpJson) => {
            let mut points = json_to_proto::PointCounts::default();
            let body = json_to_proto::counted_metrics(&message, &mut points)?;
            let error = points.invalid.first_error.map(PushError::from);
            outcome = PushOutcome { stored: points.valid, rejected: points.invalid.count, error, ..outcome };
            (Protocol::OtlpMetrics, body.into())
        }
        (model::Signal::Sample, MessageFormat::OtlpProto) => {
            otlp::metrics::proto::metrics(&message)?;
            (Protocol::OtlpMetrics, message)
        }
        (model::Signal::Line, MessageFormat::OtlpJson) => {
            (Protocol::OtlpLogs, json_to_proto::logs(&message)?.into())
        }
        (model::Signal::Line, _) => {
            // The records are validated now. They may be converted to lines later, when the sender can no longer be told about
            // damage.
            otlp::proto::logs(&message)?;
            (Protocol::OtlpLogs, message)
        }
        (_, MessageFormat::OtlpProto) if has_trace_ids(&message)? => (Protocol::OtlpTraces, message),
        (_, format) => {
            let traces = spans(format, &message)?;
            let stored = traces.scopes.iter().map(|scope| scope.spans.len() as u64).sum();
            let rejected = traces.rejected;
            let error = (rejected.count > 0).then(|| PushError::bad_request(rejected.reason));
            outcome = PushOutcome { stored, rejected: rejected.count, error, ..outcome };
            (Protocol::OtlpTraces, encode_proto::traces(&traces.scopes).into())
        }
    };
    Ok(((!body.is_empty()).then_some(SignalRequest { protocol, tenant, body }), outcome))
}

/// Whether an OTLP request has spans, each with a trace id. Logs and metrics have the same outer fields as
/// spans, so the caller fully decodes any other request, to report to the sender what a server would reject.
fn has_trace_ids(message: &[u8]) -> Result<bool, WireError> {
    let mut has_ids = None;
    crate::spans::spans(message, &mut |span| *has_ids.get_or_insert(true) &= span.trace_id.len() == 16)?;
    Ok(has_ids == Some(true))
}

/// Builds a remote write 1.0 request from a push of either version.
struct WriteRequest<'m> {
    message: Vec<u8>,
    samples: SampleCounts,
    memory: &'m mut Reservation,
    /// Memory that is reserved for the push itself, not counting `message`.
    held_bytes: u64,
    /// Why `message` could not grow.
    refusal: Option<PushError>,
}

impl WriteRequest<'_> {
    /// Reserves room for `bytes` more, and returns whether that succeeded. Version 2 stores each string once
    /// for all series, so the 1.0 request can be far larger than the push.
    fn reserve(&mut self, bytes: usize) -> bool {
        let needed = self.message.len() + bytes;
        if needed > self.message.capacity() && self.refusal.is_none() {
            let capacity = needed + needed / 2;
            // The compressed copy is at most about as large.
            self.refusal = self.memory.hold(self.held_bytes + 2 * capacity as u64).err();
            self.message.reserve_exact(if self.refusal.is_none() {
                capacity - self.message.len()
            } else {
                0
            });
        }
        self.refusal.is_none()
    }
}

impl SeriesVisitor for WriteRequest<'_> {
    fn visit_series(&mut self, series: &Series<'_>) -> Result<(), WireError> {
        self.samples.samples += series.floats.len() as u64;
        self.samples.histograms += series.histograms.len() as u64;
        self.samples.exemplars += series.exemplars.len() as u64;
        let no_room = || WireError::too_large("the request does not fit into the memory budget");
        let exemplar_labels = series.exemplars.iter().flat_map(|exemplar| &exemplar.labels);
        let text_bytes =
            series.labels.iter().chain(exemplar_labels).map(|(name, value)| name.len() + value.len());
        let part = self.reserve(text_bytes.sum()).then(|| write_request(std::slice::from_ref(series), &[]));
        let part = part.filter(|part| self.reserve(part.len())).ok_or_else(no_room)?;
        // Concatenated protobuf messages are equivalent to one merged message.
        self.message.extend(part);
        Ok(())
    }

    fn visit_metadata(&mut self, metadata: MetricMetadata<'_>) {
        let part = write_request(&[], &[metadata]);
        if self.reserve(part.len()) {
            self.message.extend(part);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source::push::memory::{PushLimits, PushMemory};
    use agent_config::AgentLimitsConfig;
    use axum::http::HeaderMap;
    use base::unit::ByteSize;
    use wire::port::Protocol as PushProtocol;
    use wire::prometheus::encode::v2::RequestV2;

    fn of(protocol: PushProtocol, format: MessageFormat, message: &[u8]) -> Result<Request, PushError> {
        let message = message.to_vec().into();
        let memory = PushMemory::default();
        let limits =
            AgentLimitsConfig { max_inflight_bytes: ByteSize(8 << 20), ..AgentLimitsConfig::default() };
        memory.set_limits(PushLimits::new(&limits, 0).unwrap());
        let memory = memory.reservation();
        let (request, outcome) =
            of_push(&mut Push { protocol, format, message, headers: HeaderMap::new(), peer: None, memory })?;
        Ok((request.map(|request| (request.protocol, request.body.to_vec())), outcome))
    }

    type Request = (Option<(Protocol, Vec<u8>)>, PushOutcome);

    #[test]
    fn samples_are_sent_on_as_remote_write_1() {
        let labels = vec![(&b"__name__"[..], &b"up"[..])];
        let series = Series { labels, floats: vec![(5, 1.0), (6, 0.0)], ..Series::default() };
        let mut version_2 = RequestV2::default();
        version_2.add(&series, None);
        let version_1 = write_request(std::slice::from_ref(&series), &[]);
        for (format, message) in [
            (MessageFormat::RemoteWriteV1, version_1.clone()),
            (MessageFormat::RemoteWriteV2, version_2.encode()),
        ] {
            let (request, outcome) = of(PushProtocol::RemoteWrite, format, &message).unwrap();
            let (protocol, body) = request.unwrap();
            let sent = snap::raw::Decoder::new().decompress_vec(&body).unwrap();
            assert_eq!((protocol, sent), (Protocol::RemoteWrite, version_1.clone()));
            assert_eq!(outcome.samples, SampleCounts { samples: 2, ..SampleCounts::default() });
        }
    }

    #[test]
    fn texts_that_version_2_names_once_count_for_each_series() {
        let long = vec![b'a'; 100_000];
        let mut request = RequestV2::default();
        let series = Series {
            labels: vec![(&b"__name__"[..], &long[..])],
            floats: vec![(5, 1.0)],
            ..Series::default()
        };
        (0..100).for_each(|_| request.add(&series, None));
        let error =
            of(PushProtocol::RemoteWrite, MessageFormat::RemoteWriteV2, &request.encode()).unwrap_err();
        assert!(error.status == 413 && error.message().contains("max_inflight_bytes"), "{error:?}");
    }

    #[test]
    fn json_is_sent_on_as_protobuf() {
        let metrics = br#"{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"clicks"}]}]}]}"#;
        let protocol = PushProtocol::Otlp(model::Signal::Sample);
        let (protocol, body) = of(protocol, MessageFormat::OtlpJson, metrics).unwrap().0.unwrap();
        assert_eq!(protocol, Protocol::OtlpMetrics);
        assert_eq!(
            &*otlp::metrics::proto::metrics(&body).unwrap().resources[0].scopes[0].metrics[0].name,
            b"clicks"
        );
        let logs = br#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"timeUnixNano":"5","severityNumber":"SEVERITY_NUMBER_WARN","flags":1}]}]}]}"#;
        let protocol = PushProtocol::Otlp(model::Signal::Line);
        let (protocol, body) = of(protocol, MessageFormat::OtlpJson, logs).unwrap().0.unwrap();
        assert_eq!(protocol, Protocol::OtlpLogs);
        let mut data = otel_processors::Telemetry::decode(model::Signal::Line, &body).unwrap();
        let log = &mut data.resources[0].scopes[0].items[0];
        assert_eq!((log.number(1), log.number(2), log.number(8)), (5, 13, 1));
        let spans = br#"[{"traceId":"1a","id":"1","name":"get","timestamp":5},{"traceId":"","id":"1","name":"lost"}]"#;
        let (request, outcome) = of(PushProtocol::ZipkinV2, MessageFormat::ZipkinJsonV2, spans).unwrap();
        let (protocol, body) = request.unwrap();
        assert_eq!(protocol, Protocol::OtlpTraces);
        let decoded = otlp::traces::proto::traces(&body).unwrap();
        assert_eq!(decoded.scopes[0].spans[0].name, "get");
        assert_eq!((outcome.stored, outcome.rejected), (1, 1), "the client is told about the other one");
    }

    #[test]
    fn damaged_and_empty_messages_are_not_sent_on() {
        let traces = PushProtocol::Otlp(model::Signal::Span);
        let metrics = PushProtocol::Otlp(model::Signal::Sample);
        for (protocol, format) in [
            (traces, MessageFormat::OtlpProto),
            (traces, MessageFormat::OtlpJson),
            (metrics, MessageFormat::OtlpProto),
            (metrics, MessageFormat::OtlpJson),
            (PushProtocol::RemoteWrite, MessageFormat::RemoteWriteV1),
            (traces, MessageFormat::Unknown("text/plain".to_owned())),
        ] {
            assert!(of(protocol, format.clone(), b"\x0a\x09x").is_err(), "{format:?}");
        }
        assert_eq!(of(traces, MessageFormat::OtlpProto, b"").unwrap(), (None, PushOutcome::default()));
    }
}
