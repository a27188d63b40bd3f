//! Decoder for `io.prometheus.client.MetricFamily`, the only format with native histograms.
//!
//! Histograms and summaries are turned into the series that the text formats have for them.

use super::labels::{LabelText, float_text, write_series};
use super::{Description, ExpositionVisitor, HistogramForm, Sample, SampleExemplar, SampleValue};
use crate::WireError;
use crate::prometheus::histogram::{BucketCounts, deltas, float, floats, span};
use crate::prometheus::{PARTS_MAX, push_bounded};
use crate::protobuf::{FieldReader, FieldValue};
use crate::series::MetricType;
use model::sample::{Buckets, Histogram, ResetHint};
use model::varint::{self, unzigzag};
use std::borrow::Cow;

/// Decodes `body`, a sequence of length-delimited messages.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a damaged body, and the errors of `visitor`.
pub fn decode(
    mut body: &[u8],
    form: HistogramForm,
    visitor: &mut dyn ExpositionVisitor,
) -> Result<(), WireError> {
    while !body.is_empty() {
        let family = varint::take_bytes(&mut body).ok_or_else(|| WireError::invalid("unexpected EOF"))?;
        decode_family(family, form, visitor)?;
    }
    Ok(())
}

fn decode_family(
    bytes: &[u8],
    form: HistogramForm,
    visitor: &mut dyn ExpositionVisitor,
) -> Result<(), WireError> {
    let mut name = "";
    let mut kind = MetricType::Counter;
    let mut help = None;
    let mut unit = None;
    let mut fields = FieldReader::new(bytes, "MetricFamily");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => name = text(value, "Name")?,
            2 => help = Some(text(value, "Help")?),
            3 => kind = metric_type(value.varint("Type")?),
            5 => unit = Some(text(value, "Unit")?),
            _ => {}
        }
    }
    visitor.visit_description(name, Description::Kind(kind));
    if let Some(help) = help {
        visitor.visit_description(name, Description::Help(Cow::Borrowed(help)));
    }
    if let Some(unit) = unit.filter(|unit| !unit.is_empty()) {
        visitor.visit_description(name, Description::Unit(unit));
    }
    let mut fields = FieldReader::new(bytes, "MetricFamily");
    while let Some((number, value)) = fields.next_field()? {
        if number == 4 {
            let writer =
                MetricWriter { name, kind, form, labels: Vec::new(), ts_ms: None, visitor: &mut *visitor };
            decode_metric(writer, value.bytes("Metric")?)?;
        }
    }
    Ok(())
}

fn metric_type(number: u64) -> MetricType {
    match number {
        0 => MetricType::Counter,
        1 => MetricType::Gauge,
        2 => MetricType::Summary,
        4 => MetricType::Histogram,
        5 => MetricType::GaugeHistogram,
        _ => MetricType::Unknown,
    }
}

/// Writes the samples of one metric, each with the metric's labels.
struct MetricWriter<'a, 'v> {
    name: &'a str,
    kind: MetricType,
    form: HistogramForm,
    labels: Vec<LabelText<'a>>,
    ts_ms: Option<i64>,
    visitor: &'v mut dyn ExpositionVisitor,
}

impl<'a> MetricWriter<'a, '_> {
    /// Writes a sample of the metric, with `suffix` appended to its name and an optional extra `label`.
    fn write(
        &mut self,
        suffix: &str,
        label: Option<(&'static str, f64)>,
        value: SampleValue,
        exemplars: Vec<SampleExemplar<'a>>,
    ) -> Result<(), WireError> {
        if let Some((name, value)) = label {
            self.labels.push((Cow::Borrowed(name), Cow::Owned(float_text(value))));
        }
        let mut series = String::new();
        write_series(&mut series, &format!("{}{suffix}", self.name), &self.labels);
        if label.is_some() {
            self.labels.pop();
        }
        self.visitor.visit_sample(Sample {
            series: &series,
            kind: self.kind,
            ts_ms: self.ts_ms,
            value,
            exemplars,
        })
    }

    fn write_float(&mut self, suffix: &str, value: f64) -> Result<(), WireError> {
        self.write(suffix, None, SampleValue::Float(value), Vec::new())
    }
}

fn decode_metric<'a>(mut writer: MetricWriter<'a, '_>, bytes: &'a [u8]) -> Result<(), WireError> {
    let mut fields = FieldReader::new(bytes, "Metric");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => push(&mut writer.labels, label(value.bytes("Label")?)?)?,
            6 => writer.ts_ms = Some(value.varint("TimestampMs")? as i64),
            _ => {}
        }
    }
    let mut fields = FieldReader::new(bytes, "Metric");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            2 | 5 => {
                let (value, _) = number_and_exemplar(value.bytes("Gauge")?)?;
                writer.write_float("", value)?;
            }
            3 => {
                let (value, exemplar) = number_and_exemplar(value.bytes("Counter")?)?;
                writer.write("", None, SampleValue::Float(value), exemplar.into_iter().collect())?;
            }
            4 => write_summary(&mut writer, value.bytes("Summary")?)?,
            7 => write_histogram(&mut writer, value.bytes("Histogram")?)?,
            _ => {}
        }
    }
    Ok(())
}

/// Decodes a gauge, a counter or an untyped metric, which have their value in the same field.
fn number_and_exemplar(bytes: &[u8]) -> Result<(f64, Option<SampleExemplar<'_>>), WireError> {
    let mut number = 0.0;
    let mut exemplar = None;
    let mut fields = FieldReader::new(bytes, "Counter");
    while let Some((field, value)) = fields.next_field()? {
        match field {
            1 => number = float(value, "Value")?,
            2 => exemplar = Some(decode_exemplar(value.bytes("Exemplar")?)?),
            _ => {}
        }
    }
    Ok((number, exemplar))
}

fn write_summary(writer: &mut MetricWriter<'_, '_>, bytes: &[u8]) -> Result<(), WireError> {
    let mut count = 0;
    let mut sum = 0.0;
    let mut fields = FieldReader::new(bytes, "Summary");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => count = value.varint("SampleCount")?,
            2 => sum = float(value, "SampleSum")?,
            3 => {
                let mut quantile = 0.0;
                let mut observed = 0.0;
                let mut fields = FieldReader::new(value.bytes("Quantile")?, "Quantile");
                while let Some((number, value)) = fields.next_field()? {
                    match number {
                        1 => quantile = float(value, "Quantile")?,
                        2 => observed = float(value, "Value")?,
                        _ => {}
                    }
                }
                writer.write("", Some(("quantile", quantile)), SampleValue::Float(observed), Vec::new())?;
            }
            _ => {}
        }
    }
    writer.write_float("_sum", sum)?;
    writer.write_float("_count", count as f64)
}

/// Content of a histogram: classic buckets, native ones, or both.
#[derive(Default)]
struct HistogramFields<'a> {
    count: u64,
    float_count: f64,
    sum: f64,
    /// Upper bound, cumulative count and exemplar.
    classic: Vec<(f64, f64, Option<SampleExemplar<'a>>)>,
    schema: i32,
    zero_threshold: f64,
    zero_count: u64,
    float_zero_count: f64,
    negative: SideFields,
    positive: SideFields,
    exemplars: Vec<SampleExemplar<'a>>,
}

/// Native buckets of one sign.
#[derive(Default)]
struct SideFields {
    spans: Vec<(i32, u32)>,
    counts: BucketCounts,
}

impl SideFields {
    fn buckets(self, is_integer: bool) -> Buckets {
        Buckets { spans: self.spans, counts: self.counts.absolute(is_integer) }
    }
}

fn write_histogram<'a>(writer: &mut MetricWriter<'a, '_>, bytes: &'a [u8]) -> Result<(), WireError> {
    let fields = histogram_fields(bytes)?;
    // Float counts, if present, override the integer ones.
    let is_integer = fields.float_count <= 0.0 && fields.float_zero_count <= 0.0;
    let count = if fields.float_count > 0.0 { fields.float_count } else { fields.count as f64 };
    let is_native = !fields.positive.spans.is_empty()
        || !fields.negative.spans.is_empty()
        || fields.zero_threshold > 0.0
        || fields.zero_count > 0
        || fields.float_zero_count > 0.0;
    let has_infinite = fields.classic.last().is_some_and(|(bound, ..)| *bound == f64::INFINITY);
    // `form` decides what is written. Classic series are the fallback for a histogram without native buckets,
    // and `Both` adds them to a native histogram only if it has classic buckets.
    let is_native = is_native && writer.form != HistogramForm::Classic;
    let has_classic = !is_native || (writer.form == HistogramForm::Both && !fields.classic.is_empty());
    if is_native {
        let histogram = Histogram {
            schema: fields.schema,
            is_integer,
            reset_hint: if writer.kind == MetricType::GaugeHistogram {
                ResetHint::Gauge
            } else {
                ResetHint::Unknown
            },
            zero_threshold: fields.zero_threshold,
            zero_count: if is_integer { fields.zero_count as f64 } else { fields.float_zero_count },
            count,
            sum: fields.sum,
            positive: fields.positive.buckets(is_integer),
            negative: fields.negative.buckets(is_integer),
            custom_values: Vec::new(),
        };
        let exemplars = if fields.exemplars.is_empty() {
            fields.classic.iter().filter_map(|(_, _, exemplar)| exemplar.clone()).collect()
        } else {
            fields.exemplars
        };
        writer.write("", None, SampleValue::Histogram(Box::new(histogram)), exemplars)?;
    }
    if !has_classic {
        return Ok(());
    }
    for (bound, count, exemplar) in fields.classic {
        let exemplars = exemplar.into_iter().collect();
        writer.write("_bucket", Some(("le", bound)), SampleValue::Float(count), exemplars)?;
    }
    if !has_infinite {
        writer.write("_bucket", Some(("le", f64::INFINITY)), SampleValue::Float(count), Vec::new())?;
    }
    writer.write_float("_sum", fields.sum)?;
    writer.write_float("_count", count)
}

fn histogram_fields(bytes: &[u8]) -> Result<HistogramFields<'_>, WireError> {
    let mut out = HistogramFields::default();
    let mut fields = FieldReader::new(bytes, "Histogram");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => out.count = value.varint("SampleCount")?,
            2 => out.sum = float(value, "SampleSum")?,
            3 => push(&mut out.classic, classic_bucket(value.bytes("Bucket")?)?)?,
            4 => out.float_count = float(value, "SampleCountFloat")?,
            5 => out.schema = unzigzag(value.varint("Schema")?) as i32,
            6 => out.zero_threshold = float(value, "ZeroThreshold")?,
            7 => out.zero_count = value.varint("ZeroCount")?,
            8 => out.float_zero_count = float(value, "ZeroCountFloat")?,
            9 => push(&mut out.negative.spans, span(value.bytes("NegativeSpan")?)?)?,
            10 => deltas(value, "NegativeDelta", &mut out.negative.counts.deltas)?,
            11 => floats(value, "NegativeCount", &mut out.negative.counts.floats)?,
            12 => push(&mut out.positive.spans, span(value.bytes("PositiveSpan")?)?)?,
            13 => deltas(value, "PositiveDelta", &mut out.positive.counts.deltas)?,
            14 => floats(value, "PositiveCount", &mut out.positive.counts.floats)?,
            16 => push(&mut out.exemplars, decode_exemplar(value.bytes("Exemplar")?)?)?,
            _ => {}
        }
    }
    Ok(out)
}

fn classic_bucket(bytes: &[u8]) -> Result<(f64, f64, Option<SampleExemplar<'_>>), WireError> {
    let mut bound = 0.0;
    let mut count = 0;
    let mut float_count = 0.0;
    let mut exemplar = None;
    let mut fields = FieldReader::new(bytes, "Bucket");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => count = value.varint("CumulativeCount")?,
            2 => bound = float(value, "UpperBound")?,
            3 => exemplar = Some(decode_exemplar(value.bytes("Exemplar")?)?),
            4 => float_count = float(value, "CumulativeCountFloat")?,
            _ => {}
        }
    }
    Ok((bound, if float_count > 0.0 { float_count } else { count as f64 }, exemplar))
}

fn decode_exemplar(bytes: &[u8]) -> Result<SampleExemplar<'_>, WireError> {
    let mut out = SampleExemplar::default();
    let mut fields = FieldReader::new(bytes, "Exemplar");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => push(&mut out.labels, label(value.bytes("Label")?)?)?,
            2 => out.value = float(value, "Value")?,
            3 => out.ts_ms = Some(timestamp_ms(value.bytes("Timestamp")?)?),
            _ => {}
        }
    }
    Ok(out)
}

/// Decodes `google.protobuf.Timestamp`.
fn timestamp_ms(bytes: &[u8]) -> Result<i64, WireError> {
    let mut seconds = 0i64;
    let mut nanos = 0i64;
    let mut fields = FieldReader::new(bytes, "Timestamp");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => seconds = value.varint("Seconds")? as i64,
            2 => nanos = value.varint("Nanos")? as i64,
            _ => {}
        }
    }
    Ok(seconds.saturating_mul(1000).saturating_add(nanos / 1_000_000))
}

fn label(bytes: &[u8]) -> Result<LabelText<'_>, WireError> {
    let mut name = "";
    let mut label_value = "";
    let mut fields = FieldReader::new(bytes, "LabelPair");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => name = text(value, "Name")?,
            2 => label_value = text(value, "Value")?,
            _ => {}
        }
    }
    Ok((Cow::Borrowed(name), Cow::Borrowed(label_value)))
}

fn text<'a>(value: FieldValue<'a>, field: &str) -> Result<&'a str, WireError> {
    let text = std::str::from_utf8(value.bytes(field)?);
    text.map_err(|_| WireError::invalid(format!("the field {field} is not UTF-8")))
}

fn push<T>(list: &mut Vec<T>, item: T) -> Result<(), WireError> {
    push_bounded(list, item, PARTS_MAX, "labels, buckets or exemplars of a metric")
}
