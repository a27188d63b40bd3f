use super::*;
use crate::lines::AdmittedLines;
use crate::lines::{LinePush, decode};
use model::{Labels, RowRef};
use proptest::prelude::*;
use wire::port::{BodyFormat, MessageFormat, PushError};

const NOW_NS: i64 = 1_741_640_400_000_000_000;

/// A push with one line in each of `streams`.
fn body(streams: &[&[(&str, &str)]]) -> Vec<u8> {
    let labels: Vec<Labels> = streams.iter().map(|pairs| Labels::from_pairs(pairs.iter().copied())).collect();
    let row = RowRef { ts_ns: NOW_NS, body: b"x", metadata: LabelsRef::EMPTY };
    let streams: Vec<_> = labels.iter().map(|labels| (labels.as_ref(), vec![row])).collect();
    wire::loki::encode::push_body(&streams)
}

fn pushed(
    body: &[u8],
    tenant: &str,
    limits: &Arc<Limits>,
    streams: &StreamCache,
) -> Result<AdmittedLines, PushError> {
    decode(&LinePush {
        format: BodyFormat { compression: None, message: MessageFormat::LokiProto },
        body: body.to_vec().into(),
        tenant: Tenant::new(tenant).unwrap(),
        limits: limits.clone(),
        policies: Default::default(),
        streams: streams.clone(),
        received_ns: NOW_NS,
        is_backfill: false,
        decompressed_bytes_max: 1 << 20,
    })
}

#[test]
fn cached_streams_are_admitted_like_new_ones() {
    let limits = Arc::new(Limits::default());
    let streams = StreamCache::default();
    let body = body(&[&[("app", "a"), ("level", "warn")], &[("app", "b")]]);
    let first = pushed(&body, "t", &limits, &streams).unwrap();
    assert_eq!(streams.0.len(), 2);
    let again = pushed(&body, "t", &limits, &streams).unwrap();
    assert_eq!(first.batch.bytes(), again.batch.bytes());
    let stream = again.batch.streams().next().unwrap();
    assert_eq!(stream.labels.to_string(), r#"{app="a", level="warn", service_name="a"}"#);
    let levels: Vec<_> =
        again.batch.streams().flat_map(|s| s.rows()).map(|row| row.metadata.to_string()).collect();
    assert_eq!(levels, [r#"{detected_level="warn"}"#, r#"{detected_level="unknown"}"#]);
}

#[test]
fn labels_are_checked_again_for_other_limits_and_tenants() {
    let wide = Arc::new(Limits::default());
    let streams = StreamCache::default();
    let body = body(&[&[("app", "a"), ("env", "b")]]);
    assert_eq!(pushed(&body, "t", &wide, &streams).unwrap().batch.row_count(), 1);
    let narrow = Arc::new(Limits { max_label_names_per_series: 1, ..Limits::default() });
    for _ in 0..2 {
        let rejected = pushed(&body, "t", &narrow, &streams).unwrap();
        assert_eq!((rejected.batch.row_count(), rejected.rejections.response().is_some()), (0, true));
    }
    assert_eq!(streams.0.len(), 1, "rejected streams are not cached");
    assert_eq!(pushed(&body, "u", &wide, &streams).unwrap().batch.tenant().as_str(), "u");
    assert_eq!(streams.0.len(), 2);
}

#[test]
fn invalid_labels_reject_only_their_stream() {
    let limits = Arc::new(Limits::default());
    let streams = StreamCache::default();
    let known = snap::raw::Decoder::new().decompress_vec(&body(&[&[("app", "a")]])).unwrap();
    pushed(&body(&[&[("app", "a")]]), "t", &limits, &streams).unwrap();
    let mut both = known.clone();
    // A stream with the labels `{`.
    both.extend_from_slice(b"\x0a\x05\x0a\x01{\x12\x00");
    let both = snap::raw::Encoder::new().compress_vec(&both).unwrap();
    let admitted = pushed(&both, "t", &limits, &streams).unwrap();
    assert_eq!((admitted.batch.row_count(), admitted.received.lines), (1, 2));
    assert!(admitted.rejections.response().unwrap().1.starts_with("couldn't parse labels"));
}

/// A length-delimited protobuf field.
fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
    [&[number << 3 | 2, bytes.len() as u8], bytes].concat()
}

#[test]
fn errors_of_the_body_come_before_those_of_labels() {
    let limits = Arc::new(Limits::default());
    let streams = StreamCache::default();
    let stream =
        |labels: &str, entry: &[u8]| field(1, &[field(1, labels.as_bytes()), field(2, entry)].concat());
    let mut seconds = vec![8];
    model::varint::put(&mut seconds, (NOW_NS / 1_000_000_000) as u64);
    let time = field(1, &seconds);
    let wrong_labels = stream("{", &[time, field(2, b"x")].concat());
    let text = |parts: &[&[u8]]| {
        let body = snap::raw::Encoder::new().compress_vec(&parts.concat()).unwrap();
        let error = pushed(&body, "t", &limits, &streams).unwrap_err();
        String::from_utf8_lossy(&error.text).into_owned()
    };
    assert!(text(&[&wrong_labels]).contains("couldn't parse labels"));
    assert!(text(&[&wrong_labels, b"\x0a\x05"]).contains("unexpected EOF"));
}

/// Lines in seconds after [`NOW_NS`], with a text and one of several sets of metadata. Some are too old or too new.
type RawLines = Vec<(i64, String, Option<u8>)>;

fn raw_streams() -> impl Strategy<Value = Vec<(u8, RawLines)>> {
    let line =
        (prop_oneof![-5i64..5, Just(-1_000_000), Just(1_000_000)], "[a-z=]{0,8}", prop::option::of(0u8..3));
    prop::collection::vec((0u8..4, prop::collection::vec(line, 0..4)), 0..5)
}

proptest! {
    /// Admission stream by stream, with the streams cached or not, gives the same as admission of the whole push.
    #[test]
    fn pushes_are_admitted_stream_by_stream_as_at_once(raw in raw_streams()) {
        let sets = [Labels::default(), Labels::from_pairs([("trace_id", "1")]), Labels::from_pairs([("level", "err")])];
        let labels = |app: u8| Labels::from_pairs([("app", app.to_string().as_str())]);
        let named: Vec<_> = raw.iter().map(|(app, lines)| (labels(*app), lines)).collect();
        let streams: Vec<_> = named.iter().map(|(labels, lines)| {
            let rows = lines.iter().map(|(after, text, set)| RowRef {
                ts_ns: NOW_NS + after * 1_000_000_000,
                body: text.as_bytes(),
                metadata: sets[set.map_or(0, usize::from)].as_ref(),
            });
            (labels.as_ref(), rows.collect::<Vec<_>>())
        }).collect();
        let body = wire::loki::encode::push_body(&streams);
        let message = snap::raw::Decoder::new().decompress_vec(&body).unwrap();
        let limits = Arc::new(Limits::default());
        let tenant = Tenant::new("t").unwrap();
        let known = StreamCache::default();
        let policies = &Default::default();
        let context = crate::lines::AdmissionContext {
            tenant: &tenant, limits: &limits, policies, streams: &known, now_ns: NOW_NS, is_backfill: false
        };
        let at_once = crate::lines::admit(&wire::loki::proto::push(&message).unwrap(), context);
        for _ in 0..2 {
            let by_stream = pushed(&body, "t", &limits, &known).unwrap();
            prop_assert_eq!(by_stream.batch.bytes(), at_once.batch.bytes());
            prop_assert_eq!(by_stream.received, at_once.received);
            prop_assert_eq!(by_stream.bytes, at_once.bytes);
            let response = |admitted: &AdmittedLines| admitted.rejections.response();
            prop_assert_eq!(response(&by_stream), response(&at_once));
        }
    }
}
