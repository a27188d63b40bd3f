use super::custom_buckets::CustomBuckets;
use super::labels::{float_text, series_labels, write_series};
use super::*;
use proptest::prelude::*;

/// Writes what it receives as one line each.
#[derive(Default)]
struct Lines(Vec<String>);

impl ExpositionVisitor for Lines {
    fn visit_sample(&mut self, sample: Sample<'_>) -> Result<(), WireError> {
        let labels = series_labels(sample.series, sample.kind)?;
        let labels: Vec<_> = labels.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let value = match &sample.value {
            SampleValue::Float(value) => value.to_string(),
            SampleValue::Histogram(h) => {
                format!("count {} sum {} {:?} {:?}", h.count, h.sum, h.positive, h.custom_values)
            }
        };
        let mut line = format!("{} {value}", labels.join(","));
        if let Some(ts_ms) = sample.ts_ms {
            line.push_str(&format!(" at {ts_ms}"));
        }
        for exemplar in &sample.exemplars {
            line.push_str(&format!(" # {:?} {} {:?}", exemplar.labels, exemplar.value, exemplar.ts_ms));
        }
        self.0.push(line);
        Ok(())
    }

    fn visit_description(&mut self, metric: &str, description: Description<'_>) {
        self.0.push(format!("{metric}: {description:?}"));
    }
}

fn lines(format: ExpositionFormat, body: &[u8]) -> Result<Vec<String>, String> {
    let mut lines = Lines::default();
    format.decode(body, HistogramForm::Both, &mut lines).map_err(|error| error.to_string())?;
    Ok(lines.0)
}

#[test]
fn text_of_prometheus() {
    let text = r#"# HELP http_requests_total Requests \\ by\ncode.
# TYPE http_requests_total counter
http_requests_total{method="post",code="200",} 1027 1395066363000
http_requests_total { method = "a\"b\\c\nd" , code="400" }   3
# a comment

no_labels +Inf
{"my.metric", "a.b"="c"} NaN
# TYPE h histogram
h_bucket{le="1"} 5
"#;
    assert_eq!(
        lines(ExpositionFormat::Text, text.as_bytes()).unwrap(),
        [
            "http_requests_total: Help(\"Requests \\\\ by\\ncode.\")",
            "http_requests_total: Kind(Counter)",
            "__name__=http_requests_total,method=post,code=200 1027 at 1395066363000",
            "__name__=http_requests_total,method=a\"b\\c\nd,code=400 3",
            "__name__=no_labels inf",
            "__name__=my.metric,a.b=c NaN",
            "h: Kind(Histogram)",
            "__name__=h_bucket,le=1.0 5",
        ]
    );
}

#[test]
fn open_metrics() {
    let text = "# TYPE foo counter\n# UNIT foo seconds\nfoo_total{a=\"#\"} 17.0 1520879607.789 # {trace_id=\"KOO5S4vxi0o\"} 0.67 1520879606.1\n# EOF\n";
    assert_eq!(
        lines(ExpositionFormat::OpenMetrics, text.as_bytes()).unwrap(),
        [
            "foo: Kind(Counter)",
            "foo: Unit(\"seconds\")",
            "__name__=foo_total,a=# 17 at 1520879607789 # [(\"trace_id\", \"KOO5S4vxi0o\")] 0.67 Some(1520879606100)",
        ]
    );
    for (text, error) in [
        ("a 1\n", "the text does not end with # EOF"),
        ("# EOF\na 1\n", "there is text behind # EOF"),
        ("a{b=\"c\" 1\n# EOF", "line 1: the labels of a series have no end"),
        ("a\n# EOF", "line 1: a sample has no value"),
        ("a 1 2 3\n# EOF", "line 1: unexpected text \"3\""),
        ("<html>\n# EOF", "line 1: a sample has no value"),
        ("a x\n# EOF", "line 1: unexpected text \"x\""),
        ("{\"a\",\"b\"} 1\n# EOF", "line 1: a series has the second name \"b\""),
    ] {
        assert_eq!(lines(ExpositionFormat::OpenMetrics, text.as_bytes()).unwrap_err(), error, "{text}");
    }
}

/// Encodes a field with bytes.
fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
    [&[number << 3 | 2, bytes.len() as u8], bytes].concat()
}

fn double(number: u8, value: f64) -> Vec<u8> {
    [&[number << 3 | 1][..], &value.to_le_bytes()].concat()
}

#[test]
fn protobuf_with_native_and_classic_buckets() {
    let bucket = [vec![1 << 3, 2], double(2, 0.5)].concat();
    let histogram = [
        vec![1 << 3, 3],
        double(2, 4.5),
        field(3, &bucket),
        vec![5 << 3, 2],
        double(6, 0.001),
        // Spans: one of two buckets at 1, with the counts 1 and 2.
        field(12, &[1 << 3, 2, 2 << 3, 2]),
        field(13, &[2, 2]),
    ]
    .concat();
    let label = [field(1, b"a"), field(2, b"b")].concat();
    let metric = [field(1, &label), field(7, &histogram)].concat();
    let family = [field(1, b"h"), vec![3 << 3, 4], field(4, &metric)].concat();
    let body = [vec![family.len() as u8], family].concat();
    assert_eq!(
        lines(ExpositionFormat::Protobuf, &body).unwrap(),
        [
            "h: Kind(Histogram)",
            "__name__=h,a=b count 3 sum 4.5 Buckets { spans: [(1, 2)], counts: [1.0, 2.0] } []",
            "__name__=h_bucket,a=b,le=0.5 2",
            "__name__=h_bucket,a=b,le=+Inf 3",
            "__name__=h_sum,a=b 4.5",
            "__name__=h_count,a=b 3",
        ]
    );
    assert!(lines(ExpositionFormat::Protobuf, &body[..body.len() - 1]).is_err());
}

#[test]
fn classic_histograms_become_native() {
    let text = "# TYPE h histogram\nh_bucket{a=\"b\",le=\"1\"} 2\nh_bucket{a=\"b\",le=\"2.5\"} 5\nh_bucket{a=\"b\",le=\"+Inf\"} 6\nh_sum{a=\"b\"} 9\nh_count{a=\"b\"} 6\n# TYPE g gauge\ng 1\n";
    let mut out = Lines::default();
    let mut visitor = CustomBuckets::new(&mut out, false);
    ExpositionFormat::Text.decode(text.as_bytes(), HistogramForm::Classic, &mut visitor).unwrap();
    visitor.finish().unwrap();
    assert_eq!(
        out.0,
        [
            "h: Kind(Histogram)",
            "g: Kind(Gauge)",
            "__name__=h,a=b count 6 sum 9 Buckets { spans: [(0, 3)], counts: [2.0, 3.0, 1.0] } [1.0, 2.5]",
            "__name__=g 1",
        ]
    );
}

#[test]
fn a_bucket_up_to_minus_infinity_does_not_shift_the_counts() {
    let text = "# TYPE h histogram\nh_bucket{le=\"-Inf\"} 0\nh_bucket{le=\"1\"} 5\nh_bucket{le=\"+Inf\"} 7\n";
    let mut out = Lines::default();
    let mut visitor = CustomBuckets::new(&mut out, false);
    ExpositionFormat::Text.decode(text.as_bytes(), HistogramForm::Classic, &mut visitor).unwrap();
    visitor.finish().unwrap();
    assert!(out.0[1].ends_with("counts: [5.0, 2.0] } [1.0]"), "{:?}", out.0);
}

#[test]
fn numbers_in_labels() {
    for (value, text) in [
        (1.0, "1.0"),
        (0.25, "0.25"),
        (1e6, "1e+06"),
        (1234567.0, "1.234567e+06"),
        (100_000.0, "100000.0"),
        (0.00001, "1e-05"),
        (0.0001, "0.0001"),
        (f64::INFINITY, "+Inf"),
        (-2.0, "-2.0"),
    ] {
        assert_eq!(float_text(value), text);
    }
}

proptest! {
    #[test]
    fn written_series_are_read_back(name in "[a-z.]{1,5}", labels in prop::collection::btree_map("[a-z .]{1,4}", ".{0,6}", 0..4)) {
        let labels: Vec<_> = labels.into_iter().map(|(name, value)| (Cow::Owned(name), Cow::Owned(value))).collect();
        let mut text = String::new();
        write_series(&mut text, &name, &labels);
        let mut expected = vec![(Cow::Borrowed("__name__"), Cow::Owned(name))];
        expected.extend(labels);
        prop_assert_eq!(series_labels(&text, MetricType::Unknown).unwrap(), expected);
    }

    #[test]
    fn any_bytes_are_survived(body in prop::collection::vec(any::<u8>(), 0..200)) {
        for format in [ExpositionFormat::Text, ExpositionFormat::OpenMetrics, ExpositionFormat::Protobuf] {
            let _ = lines(format, &body);
        }
    }
}
