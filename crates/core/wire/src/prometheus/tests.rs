use super::*;
use crate::WireError;
use crate::series::{Exemplar, Label, MetricMetadata, MetricType, Series, SeriesVisitor, SimpleSeries};
use model::LabelsRef;
use model::sample::{Buckets, Histogram, ResetHint, STALE_BITS};
use proptest::prelude::*;

type OwnedLabels = Vec<(String, String)>;

/// Collects the content of a request.
#[derive(Debug, Default, PartialEq)]
struct CollectedSeries {
    series: Vec<OwnedSeries>,
    metadata: Vec<(String, MetricType, String, String)>,
}

#[derive(Clone, Debug, Default, PartialEq)]
struct OwnedSeries {
    labels: OwnedLabels,
    /// Values by their bits, so that NaN equals NaN.
    floats: Vec<(i64, u64)>,
    histograms: Vec<(i64, Histogram)>,
    exemplars: Vec<(i64, u64, OwnedLabels)>,
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn owned(labels: &[Label<'_>]) -> OwnedLabels {
    labels.iter().map(|(name, value)| (text(name), text(value))).collect()
}

impl SeriesVisitor for CollectedSeries {
    fn visit_series(&mut self, series: &Series<'_>) -> Result<(), WireError> {
        let exemplars = series.exemplars.iter();
        self.series.push(OwnedSeries {
            labels: owned(&series.labels),
            floats: series.floats.iter().map(|(ts_ms, value)| (*ts_ms, value.to_bits())).collect(),
            histograms: series.histograms.clone(),
            exemplars: exemplars.map(|e| (e.ts_ms, e.value.to_bits(), owned(&e.labels))).collect(),
        });
        Ok(())
    }

    fn visit_metadata(&mut self, metadata: MetricMetadata<'_>) {
        self.metadata.push((text(metadata.name), metadata.kind, text(metadata.help), text(metadata.unit)));
    }
}

/// Collects the same, but takes simple series as they are.
#[derive(Default)]
struct SimpleCollector {
    collected: CollectedSeries,
    simple_count: usize,
}

impl SeriesVisitor for SimpleCollector {
    fn visit_series(&mut self, series: &Series<'_>) -> Result<(), WireError> {
        self.collected.visit_series(series)
    }

    fn visit_simple_series(&mut self, series: &SimpleSeries<'_>) -> Result<bool, WireError> {
        let labels: Vec<Label<'_>> = LabelsRef::check(series.labels).unwrap().pairs().collect();
        let longest = |lengths: &mut dyn Iterator<Item = usize>| lengths.max().unwrap_or(0);
        assert_eq!(series.label_count, labels.len());
        assert_eq!(series.name_len_max, longest(&mut labels.iter().map(|label| label.0.len())));
        assert_eq!(series.value_len_max, longest(&mut labels.iter().map(|label| label.1.len())));
        assert_eq!(series.has_metric_name, labels.iter().any(|label| label.0 == b"__name__"));
        assert!(labels.iter().all(|label| !label.0.is_empty() && !label.1.is_empty()));
        self.simple_count += 1;
        self.collected.visit_series(&Series {
            labels,
            floats: vec![(series.ts_ms, series.value)],
            ..Series::default()
        })?;
        Ok(true)
    }

    fn visit_metadata(&mut self, metadata: MetricMetadata<'_>) {
        self.collected.visit_metadata(metadata);
    }
}

fn borrowed(labels: &OwnedLabels) -> Vec<Label<'_>> {
    labels.iter().map(|(name, value)| (name.as_bytes(), value.as_bytes())).collect()
}

impl OwnedSeries {
    fn borrowed(&self) -> Series<'_> {
        let exemplars = self.exemplars.iter().map(|(ts_ms, bits, labels)| Exemplar {
            ts_ms: *ts_ms,
            value: f64::from_bits(*bits),
            labels: borrowed(labels),
        });
        Series {
            labels: borrowed(&self.labels),
            floats: self.floats.iter().map(|(ts_ms, bits)| (*ts_ms, f64::from_bits(*bits))).collect(),
            histograms: self.histograms.clone(),
            exemplars: exemplars.collect(),
            ..Series::default()
        }
    }
}

fn decode_v1(body: &[u8]) -> Result<CollectedSeries, String> {
    let mut out = CollectedSeries::default();
    write_v1::decode(body, &mut out).map(|()| out).map_err(|error| error.to_string())
}

fn decode_v2(body: &[u8]) -> Result<CollectedSeries, String> {
    let mut out = CollectedSeries::default();
    write_v2::decode(body, &mut out).map(|()| out).map_err(|error| error.to_string())
}

/// The messages as the `prost` crate encodes them, to compare with.
mod twin {
    #[derive(Clone, PartialEq, prost::Message)]
    pub struct Request {
        #[prost(string, repeated, tag = "4")]
        pub symbols: Vec<String>,
        #[prost(message, repeated, tag = "5")]
        pub timeseries: Vec<TimeSeries>,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub struct ChunkedReadResponse {
        #[prost(message, repeated, tag = "1")]
        pub chunked_series: Vec<ChunkedSeries>,
        #[prost(int64, tag = "2")]
        pub query_index: i64,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub struct ChunkedSeries {
        #[prost(message, repeated, tag = "1")]
        pub labels: Vec<Label>,
        #[prost(message, repeated, tag = "2")]
        pub chunks: Vec<Chunk>,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub struct Label {
        #[prost(string, tag = "1")]
        pub name: String,
        #[prost(string, tag = "2")]
        pub value: String,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub struct Chunk {
        #[prost(int64, tag = "1")]
        pub min_time_ms: i64,
        #[prost(int64, tag = "2")]
        pub max_time_ms: i64,
        #[prost(int32, tag = "3")]
        pub r#type: i32,
        #[prost(bytes = "vec", tag = "4")]
        pub data: Vec<u8>,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub struct TimeSeries {
        #[prost(uint32, repeated, tag = "1")]
        pub labels_refs: Vec<u32>,
        #[prost(message, repeated, tag = "2")]
        pub samples: Vec<Sample>,
        #[prost(message, repeated, tag = "3")]
        pub histograms: Vec<Histogram>,
        #[prost(message, repeated, tag = "4")]
        pub exemplars: Vec<Exemplar>,
        #[prost(message, optional, tag = "5")]
        pub metadata: Option<Metadata>,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub struct Sample {
        #[prost(double, tag = "1")]
        pub value: f64,
        #[prost(int64, tag = "2")]
        pub timestamp: i64,
        #[prost(int64, tag = "3")]
        pub start_timestamp: i64,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub struct Exemplar {
        #[prost(uint32, repeated, packed = "false", tag = "1")]
        pub labels_refs: Vec<u32>,
        #[prost(double, tag = "2")]
        pub value: f64,
        #[prost(int64, tag = "3")]
        pub timestamp: i64,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub struct Metadata {
        #[prost(int32, tag = "1")]
        pub r#type: i32,
        #[prost(uint32, tag = "3")]
        pub help_ref: u32,
        #[prost(uint32, tag = "4")]
        pub unit_ref: u32,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub struct Span {
        #[prost(sint32, tag = "1")]
        pub offset: i32,
        #[prost(uint32, tag = "2")]
        pub length: u32,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub struct Histogram {
        #[prost(uint64, tag = "1")]
        pub count_int: u64,
        #[prost(double, optional, tag = "2")]
        pub count_float: Option<f64>,
        #[prost(double, tag = "3")]
        pub sum: f64,
        #[prost(sint32, tag = "4")]
        pub schema: i32,
        #[prost(double, tag = "5")]
        pub zero_threshold: f64,
        #[prost(uint64, tag = "6")]
        pub zero_count_int: u64,
        #[prost(double, tag = "7")]
        pub zero_count_float: f64,
        #[prost(message, repeated, tag = "8")]
        pub negative_spans: Vec<Span>,
        #[prost(sint64, repeated, tag = "9")]
        pub negative_deltas: Vec<i64>,
        #[prost(double, repeated, tag = "10")]
        pub negative_counts: Vec<f64>,
        #[prost(message, repeated, tag = "11")]
        pub positive_spans: Vec<Span>,
        #[prost(sint64, repeated, tag = "12")]
        pub positive_deltas: Vec<i64>,
        #[prost(double, repeated, tag = "13")]
        pub positive_counts: Vec<f64>,
        #[prost(int32, tag = "14")]
        pub reset_hint: i32,
        #[prost(int64, tag = "15")]
        pub timestamp: i64,
        #[prost(double, repeated, tag = "16")]
        pub custom_values: Vec<f64>,
        #[prost(int64, tag = "17")]
        pub start_timestamp: i64,
    }
}

fn twin_request() -> twin::Request {
    let symbols = ["", "__name__", "up", "job", "a", "trace_id", "t1", "Is it up?", "seconds"];
    let integer = twin::Histogram {
        count_int: 12,
        sum: 1.5,
        schema: -2,
        zero_threshold: 0.001,
        zero_count_int: 2,
        negative_spans: vec![twin::Span { offset: -3, length: 1 }],
        negative_deltas: vec![4],
        positive_spans: vec![twin::Span { offset: 1, length: 2 }, twin::Span { offset: 3, length: 1 }],
        positive_deltas: vec![1, 2, -1],
        reset_hint: 2,
        timestamp: 3000,
        start_timestamp: 1,
        ..twin::Histogram::default()
    };
    let custom = twin::Histogram {
        count_float: Some(3.5),
        schema: -53,
        positive_spans: vec![twin::Span { offset: 0, length: 2 }],
        positive_counts: vec![1.0, 2.5],
        custom_values: vec![0.1, 0.2],
        reset_hint: 3,
        timestamp: 4000,
        ..twin::Histogram::default()
    };
    let labels_refs = vec![1, 2, 3, 4];
    let sample = |value, timestamp| twin::Sample { value, timestamp, start_timestamp: 7 };
    twin::Request {
        symbols: symbols.map(str::to_owned).to_vec(),
        timeseries: vec![
            twin::TimeSeries {
                labels_refs: labels_refs.clone(),
                samples: vec![sample(1.0, 1000), sample(f64::from_bits(STALE_BITS), 2000)],
                exemplars: vec![twin::Exemplar { labels_refs: vec![5, 6], value: 0.5, timestamp: 900 }],
                metadata: Some(twin::Metadata { r#type: 1, help_ref: 7, unit_ref: 8 }),
                histograms: Vec::new(),
            },
            twin::TimeSeries { labels_refs, histograms: vec![integer, custom], ..Default::default() },
        ],
    }
}

#[test]
fn decodes_all_fields_of_version_2() {
    let body = prost::Message::encode_to_vec(&twin_request());
    let read = decode_v2(&body).unwrap();
    let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    let labels = vec![pair("__name__", "up"), pair("job", "a")];
    let integer = Histogram {
        schema: -2,
        is_integer: true,
        reset_hint: ResetHint::NotReset,
        zero_threshold: 0.001,
        zero_count: 2.0,
        count: 12.0,
        sum: 1.5,
        positive: Buckets { spans: vec![(1, 2), (3, 1)], counts: vec![1.0, 3.0, 2.0] },
        negative: Buckets { spans: vec![(-3, 1)], counts: vec![4.0] },
        custom_values: Vec::new(),
    };
    let custom = Histogram {
        schema: -53,
        is_integer: false,
        reset_hint: ResetHint::Gauge,
        zero_threshold: 0.0,
        zero_count: 0.0,
        count: 3.5,
        sum: 0.0,
        positive: Buckets { spans: vec![(0, 2)], counts: vec![1.0, 2.5] },
        negative: Buckets::default(),
        custom_values: vec![0.1, 0.2],
    };
    let first = OwnedSeries {
        labels: labels.clone(),
        floats: vec![(1000, 1f64.to_bits()), (2000, STALE_BITS)],
        exemplars: vec![(900, 0.5f64.to_bits(), vec![pair("trace_id", "t1")])],
        histograms: Vec::new(),
    };
    let second =
        OwnedSeries { labels, histograms: vec![(3000, integer), (4000, custom)], ..OwnedSeries::default() };
    assert_eq!(read.series, [first, second]);
    let metadata = ("up".to_owned(), MetricType::Counter, "Is it up?".to_owned(), "seconds".to_owned());
    assert_eq!(read.metadata, [metadata]);
    assert_eq!(decode_v1(&body).unwrap().series, [], "version 1 does not know these fields");
}

/// Starts of counters in a request, by series.
#[derive(Default)]
struct CollectedStarts(Vec<Vec<i64>>);

impl SeriesVisitor for CollectedStarts {
    fn visit_series(&mut self, series: &Series<'_>) -> Result<(), WireError> {
        self.0.push(series.starts_ms.clone());
        Ok(())
    }

    fn visit_metadata(&mut self, _: MetricMetadata<'_>) {}
}

#[test]
fn recent_starts_of_counters_are_kept() {
    let sample = |start_timestamp, timestamp| twin::Sample { value: 5.0, timestamp, start_timestamp };
    let cases = [
        (vec![sample(7, 1000), sample(7, 2000)], vec![7]),
        (vec![sample(7, 1000), sample(1500, 2000)], vec![7, 1500]),
        (vec![sample(0, 1000), sample(2000, 2000), sample(4000, 3000)], vec![]),
        (vec![sample(1000, 301_000), sample(1000, 301_001)], vec![1000]),
        (vec![sample(1000, 301_001), sample(i64::MIN, i64::MAX)], vec![]),
    ];
    for (samples, expected) in cases {
        let mut request = twin_request();
        request.timeseries.truncate(1);
        request.timeseries[0].samples = samples;
        let mut body = prost::Message::encode_to_vec(&request);
        let mut starts = CollectedStarts::default();
        write_v2::decode(&body, &mut starts).unwrap();
        assert_eq!(starts.0, [expected]);
        // Early senders have the start in the series: here in a second one, with the sample at 1000 ms.
        let mut series = b"\x12\x03\x10\xe8\x07".to_vec();
        crate::protobuf::put_varint(&mut series, 6, 900);
        crate::protobuf::put_bytes(&mut body, 5, &series);
        let mut starts = CollectedStarts::default();
        write_v2::decode(&body, &mut starts).unwrap();
        assert_eq!(starts.0[1], [900]);
    }
}

#[test]
fn invalid_references_are_error() {
    let error = |change: fn(&mut twin::Request)| {
        let mut request = twin_request();
        change(&mut request);
        decode_v2(&prost::Message::encode_to_vec(&request)).unwrap_err()
    };
    assert_eq!(
        error(|request| request.timeseries[0].labels_refs = vec![1, 9]),
        "symbol 9 is referred to, there are only 9"
    );
    assert_eq!(
        error(|request| request.timeseries[0].labels_refs = vec![1, 2, 3]),
        "labels are references in pairs, there is one too many"
    );
    assert_eq!(
        error(|request| request.timeseries[0].exemplars[0].labels_refs = vec![1]),
        "labels are references in pairs, there is one too many"
    );
    assert_eq!(
        error(|request| request.symbols[0] = "x".to_owned()),
        "the first symbol is not the empty string"
    );
    assert_eq!(decode_v2(b"").unwrap(), CollectedSeries::default());
}

/// The encoded sample `up{a="b"} 1.5` at 1000 ms, and the metadata of `up`.
const GOLDEN_V1: &[u8] = b"\x0a\x26\x0a\x0e\x0a\x08__name__\x12\x02up\x0a\x06\x0a\x01a\x12\x01b\
    \x12\x0c\x09\0\0\0\0\0\0\xf8\x3f\x10\xe8\x07\
    \x1a\x0b\x08\x02\x12\x02up\x22\x01h\x2a\0";

#[test]
fn decodes_the_golden_bytes_of_version_1() {
    let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    let read = decode_v1(GOLDEN_V1).unwrap();
    let series = OwnedSeries {
        labels: vec![pair("__name__", "up"), pair("a", "b")],
        floats: vec![(1000, 1.5f64.to_bits())],
        ..OwnedSeries::default()
    };
    assert_eq!(read.series.first(), Some(&series));
    assert_eq!(read.metadata, [("up".to_owned(), MetricType::Gauge, "h".to_owned(), String::new())]);
    let metadata = MetricMetadata { name: b"up", kind: MetricType::Gauge, help: b"h", unit: b"" };
    let written = encode::write_request(&[series.borrowed()], &[metadata]);
    assert_eq!(decode_v1(&written).unwrap(), read);
    assert_eq!(decode_v1(&GOLDEN_V1[..20]).unwrap_err(), "unexpected EOF");
}

#[test]
fn empty_messages_do_not_fill_the_memory() {
    let error = |number: u8, message: &[u8], times: usize| {
        let mut series = Vec::new();
        for _ in 0..times {
            crate::protobuf::put_bytes(&mut series, u32::from(number), message);
        }
        let mut body = Vec::new();
        crate::protobuf::put_bytes(&mut body, 1, &series);
        decode_v1(&body).unwrap_err()
    };
    // Contains only an unknown field.
    let empty = b"\x78\x01";
    assert_eq!(error(2, empty, FLOATS_MAX + 1), "more than 1048576 samples at once; send fewer");
    for (number, what) in [(1, "labels"), (3, "exemplars"), (4, "histograms")] {
        let expected = format!("more than 65536 {what} at once; send fewer");
        assert_eq!(error(number, empty, PARTS_MAX + 1), expected);
    }
    let mut deltas = Vec::new();
    crate::protobuf::put_bytes(&mut deltas, 12, &[0; PARTS_MAX + 1]);
    assert_eq!(error(4, &deltas, 1), "more than 65536 buckets at once; send fewer");
}

#[test]
fn decodes_read_requests() {
    use crate::protobuf::{put_bytes, put_varint};
    let request = |op, value: &[u8]| {
        let mut matcher = Vec::new();
        let mut query = Vec::new();
        let mut body = Vec::new();
        put_varint(&mut matcher, 1, op);
        put_bytes(&mut matcher, 2, b"job");
        put_bytes(&mut matcher, 3, value);
        put_varint(&mut query, 1, 1000);
        put_varint(&mut query, 2, 2000);
        put_bytes(&mut query, 3, &matcher);
        put_bytes(&mut body, 1, &query);
        read::read_request(&body).map(|request| request.queries).map_err(|error| error.to_string())
    };
    for (op, text) in ["=", "!=", "=~", "!~"].into_iter().enumerate() {
        let queries = request(op as u64, b"a.*").unwrap();
        assert_eq!((queries.len(), queries[0].start_ms, queries[0].end_ms), (1, 1000, 2000));
        assert_eq!(queries[0].matchers[0].to_string(), format!("job{text}\"a.*\""));
    }
    assert_eq!(request(4, b"a").unwrap_err(), "invalid matcher type 4");
    assert_eq!(request(0, b"\xff").unwrap_err(), "a matcher is not UTF-8");
    assert!(request(2, b"(").is_err());
}

#[test]
fn streams_of_chunks() {
    // The client accepts chunks and samples, and prefers chunks: both forms of the repeated field.
    for field in [&[2 << 3 | 2, 2, 1, 0][..], &[2 << 3, 1, 2 << 3, 0]] {
        assert!(read::read_request(field).unwrap().prefers_chunks);
    }
    assert!(!read::read_request(&[2 << 3, 0]).unwrap().prefers_chunks);
    let floats: Vec<_> = (0..200).map(|at| (at * 1000, at as f64)).collect();
    let series = Series { labels: vec![(b"a", b"b")], floats: floats.clone(), ..Series::default() };
    let body = read::chunked_response(&[vec![], vec![series]]);
    let mut rest = &body[..];
    let length = model::varint::take(&mut rest).unwrap() as usize;
    let (checksum, message) = rest.split_first_chunk::<4>().unwrap();
    assert_eq!((message.len(), u32::from_be_bytes(*checksum)), (length, chunk::checksum(message)));
    let message = <twin::ChunkedReadResponse as prost::Message>::decode(message).unwrap();
    assert_eq!(message.query_index, 1);
    let [series] = &message.chunked_series[..] else { panic!("{message:?}") };
    assert_eq!((series.labels[0].name.as_str(), series.labels[0].value.as_str()), ("a", "b"));
    let chunks = series.chunks.iter().flat_map(|chunk| {
        match chunk::decode(chunk.r#type as u8, &chunk.data).unwrap() {
            chunk::ChunkSamples::Floats(floats) => floats,
            other => panic!("{other:?}"),
        }
    });
    assert_eq!(chunks.collect::<Vec<_>>(), floats);
    assert_eq!((series.chunks[1].min_time_ms, series.chunks[1].max_time_ms), (120_000, 199_000));
}

fn labels() -> impl Strategy<Value = OwnedLabels> {
    proptest::collection::vec(("[a-z_é]{0,4}", ".{0,4}"), 0..4)
}

fn buckets(is_integer: bool) -> impl Strategy<Value = Buckets> {
    let count = (-1000i64..1_000_000).prop_map(move |n| if is_integer { n as f64 } else { n as f64 / 8.0 });
    let spans = proptest::collection::vec((any::<i32>(), any::<u32>()), 0..4);
    (spans, proptest::collection::vec(count, 0..6)).prop_map(|(spans, counts)| Buckets { spans, counts })
}

fn histogram() -> impl Strategy<Value = (i64, Histogram)> {
    let sides = any::<bool>().prop_flat_map(|integer| (Just(integer), buckets(integer), buckets(integer)));
    let numbers = (0u32..1000, 0u32..1000, -10i32..10, any::<i64>(), 0u8..4);
    (sides, numbers, proptest::collection::vec(-100i32..100, 0..4)).prop_map(
        |((is_integer, positive, negative), (count, zeros, schema, ts_ms, reset), bounds)| {
            let histogram = Histogram {
                schema,
                is_integer,
                reset_hint: ResetHint::from_number(reset).unwrap(),
                zero_threshold: 0.25,
                zero_count: f64::from(zeros),
                count: f64::from(count),
                sum: f64::from(schema) / 3.0,
                positive,
                negative,
                custom_values: bounds.into_iter().map(f64::from).collect(),
            };
            (ts_ms, histogram)
        },
    )
}

fn series() -> impl Strategy<Value = OwnedSeries> {
    let floats = proptest::collection::vec((any::<i64>(), any::<u64>()), 0..4);
    let exemplars = proptest::collection::vec((any::<i64>(), any::<u64>(), labels()), 0..3);
    (labels(), floats, proptest::collection::vec(histogram(), 0..3), exemplars).prop_map(
        |(labels, floats, histograms, exemplars)| OwnedSeries { labels, floats, histograms, exemplars },
    )
}

/// Series as senders write them, with labels of all lengths.
fn scraped_series() -> impl Strategy<Value = OwnedSeries> {
    let names = prop_oneof![Just("__name__".to_owned()), "[a-zA-Z_]{1,20}", "a{1,130}"];
    let labels = proptest::collection::btree_map(names, "[ -~]{1,40}|x{1,130}", 0..6);
    (labels, any::<i64>(), prop_oneof![Just(0u64), any::<u64>()]).prop_map(|(labels, ts_ms, bits)| {
        OwnedSeries {
            labels: labels.into_iter().collect(),
            floats: vec![(ts_ms, bits)],
            ..OwnedSeries::default()
        }
    })
}

#[test]
fn scraped_series_are_simple() {
    let labels = [("__name__", "up"), ("instance", "a:9100"), ("instance_id", "7"), ("job", "node")];
    let labels: Vec<Label<'_>> =
        labels.iter().map(|(name, value)| (name.as_bytes(), value.as_bytes())).collect();
    let series = |labels: &[Label<'static>], floats: &[(i64, f64)]| Series {
        labels: labels.to_vec(),
        floats: floats.to_vec(),
        ..Series::default()
    };
    let simple_count = |series: Series<'_>| {
        let mut collector = SimpleCollector::default();
        write_v1::decode(&encode::write_request(&[series], &[]), &mut collector).unwrap();
        collector.simple_count
    };
    assert_eq!(simple_count(series(&labels, &[(5, 1.5)])), 1);
    assert_eq!(simple_count(series(&labels, &[(5, 0.0)])), 1);
    assert_eq!(simple_count(series(&labels, &[(5, 1.5), (6, 1.5)])), 0, "two samples");
    let first = labels[0];
    let last = labels[3];
    assert_eq!(simple_count(series(&[last, first], &[(5, 1.5)])), 0, "not sorted");
    assert_eq!(simple_count(series(&[first, first], &[(5, 1.5)])), 0, "repeated");
    assert_eq!(simple_count(series(&[first, (b"job", b"")], &[(5, 1.5)])), 0, "empty");
    assert_eq!(simple_count(series(&[first, (b"job", "é".as_bytes())], &[(5, 1.5)])), 0, "not ASCII");
}

#[test]
fn groups_of_simple_series_keep_the_order_of_the_request() {
    let values: Vec<String> = (0..100).map(|at| "v".repeat(1 + at)).collect();
    let series = values.iter().zip(1..).map(|(value, at)| Series {
        labels: vec![(&b"__name__"[..], &b"up"[..]), (&b"pod"[..], value.as_bytes())],
        // Series without a sample, and with two, end a group.
        floats: vec![(at, 1.5); usize::from(at != 70) + usize::from(at == 33)],
        ..Series::default()
    });
    let body = encode::write_request(&series.collect::<Vec<_>>(), &[]);
    let mut collector = SimpleCollector::default();
    write_v1::decode(&body, &mut collector).unwrap();
    assert_eq!(collector.simple_count, 98);
    assert_eq!(collector.collected.series, decode_v1(&body).unwrap().series);
}

proptest! {
    #[test]
    fn simple_series_are_read_like_others(
        series in proptest::collection::vec(prop_oneof![4 => scraped_series(), 1 => series()], 0..6),
        damaged_at in any::<u16>(), byte in any::<u8>(),
    ) {
        let borrowed: Vec<_> = series.iter().map(OwnedSeries::borrowed).collect();
        let mut body = encode::write_request(&borrowed, &[]);
        for is_damaged in [false, true] {
            if is_damaged && !body.is_empty() {
                let at = usize::from(damaged_at) % body.len();
                body[at] = byte;
            }
            let mut collector = SimpleCollector::default();
            let read = write_v1::decode(&body, &mut collector).map(|()| collector.collected);
            // Texts are compared, because damage can make a number NaN, which equals nothing.
            let read = read.map_err(|error| error.to_string());
            let expected = decode_v1(&body);
            prop_assert_eq!(format!("{read:?}"), format!("{expected:?}"));
        }
    }

    #[test]
    fn encoded_requests_decode_to_the_same(series in proptest::collection::vec(series(), 0..4)) {
        let borrowed: Vec<_> = series.iter().map(OwnedSeries::borrowed).collect();
        let body = encode::write_request(&borrowed, &[]);
        prop_assert_eq!(decode_v1(&body).unwrap().series, series);
    }

    #[test]
    fn any_bytes_are_decoded_or_refused(bytes in proptest::collection::vec(any::<u8>(), 0..200), at in any::<u16>()) {
        let _ = (decode_v1(&bytes), decode_v2(&bytes), read::read_request(&bytes));
        // Damaged requests get further than random bytes.
        let mut body = prost::Message::encode_to_vec(&twin_request());
        let at = usize::from(at) % body.len();
        body.splice(at..at + 1, bytes.iter().take(3).copied());
        let _ = decode_v2(&body);
        let mut body = GOLDEN_V1.to_vec();
        let at = at % body.len();
        body.splice(at..at + 1, bytes.iter().take(3).copied());
        let _ = decode_v1(&body);
    }
}
