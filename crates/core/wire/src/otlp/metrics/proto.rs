//! Decoder for `ExportMetricsServiceRequest` in protobuf. Texts are borrowed from the body.

use crate::decode_budget::DecodeBudget;
use crate::error::{InvalidItems, WireError};
use crate::otlp::metrics::{
    DataPoints, ExponentialBuckets, ExponentialHistogramDataPoint, HistogramDataPoint, Metric, MetricData,
    MetricsData, NumberDataPoint, PointExemplar, PointHeader, ResourceMetrics, ScopeMetrics, Sum,
    SummaryDataPoint,
};
use crate::otlp::proto::{id, key_value, resource, scope};
use crate::protobuf::{FieldReader, FieldValue};
use model::varint::{self, unzigzag};

/// Decodes a request.
///
/// # Errors
/// The errors of [`crate::otlp::proto::logs`].
pub fn metrics(body: &[u8]) -> Result<MetricsData<'_>, WireError> {
    let mut out = MetricsData::default();
    let budget = &DecodeBudget::new(body.len());
    let mut fields = FieldReader::new(body, "ExportMetricsServiceRequest");
    while let Some((number, value)) = fields.next_field()? {
        if number == 1 {
            budget.push(&mut out.resources, resource_metrics(value.bytes("ResourceMetrics")?, budget)?)?;
        }
    }
    Ok(out)
}

fn resource_metrics<'a>(bytes: &'a [u8], budget: &DecodeBudget) -> Result<ResourceMetrics<'a>, WireError> {
    let mut out = ResourceMetrics::default();
    let mut fields = FieldReader::new(bytes, "ResourceMetrics");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => resource(value.bytes("Resource")?, budget, &mut out.attributes)?,
            2 => budget.push(&mut out.scopes, scope_metrics(value.bytes("ScopeMetrics")?, budget)?)?,
            _ => {}
        }
    }
    Ok(out)
}

fn scope_metrics<'a>(bytes: &'a [u8], budget: &DecodeBudget) -> Result<ScopeMetrics<'a>, WireError> {
    let mut out = ScopeMetrics::default();
    let mut fields = FieldReader::new(bytes, "ScopeMetrics");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => scope(value.bytes("Scope")?, budget, &mut out.scope)?,
            2 => budget.push(&mut out.metrics, metric(value.bytes("Metrics")?, budget)?)?,
            3 => out.schema_url = value.bytes("SchemaUrl")?.into(),
            _ => {}
        }
    }
    Ok(out)
}

fn metric<'a>(bytes: &'a [u8], budget: &DecodeBudget) -> Result<Metric<'a>, WireError> {
    let mut out = Metric::default();
    let invalid = &mut out.invalid_points;
    let mut fields = FieldReader::new(bytes, "Metric");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => out.name = value.bytes("Name")?.into(),
            2 => out.description = value.bytes("Description")?.into(),
            3 => out.unit = value.bytes("Unit")?.into(),
            5 => {
                out.data = MetricData::Gauge(
                    points(value.bytes("Gauge")?, "Gauge", budget, number_point, invalid)?.0.points,
                );
            }
            7 => {
                let (points, is_monotonic) =
                    points(value.bytes("Sum")?, "Sum", budget, number_point, invalid)?;
                out.data = MetricData::Sum(Sum { points, is_monotonic });
            }
            9 => {
                out.data = MetricData::Histogram(
                    points(value.bytes("Histogram")?, "Histogram", budget, histogram_point, invalid)?.0,
                );
            }
            10 => {
                let bytes = value.bytes("ExponentialHistogram")?;
                out.data = MetricData::ExponentialHistogram(
                    points(bytes, "ExponentialHistogram", budget, exponential_point, invalid)?.0,
                );
            }
            11 => {
                out.data = MetricData::Summary(
                    points(value.bytes("Summary")?, "Summary", budget, summary_point, invalid)?.0.points,
                );
            }
            _ => {}
        }
    }
    Ok(out)
}

/// Decodes the data of a metric of any type: its data points, and whether it is monotonic. Types differ in which of these
/// fields they have, but not in the field numbers.
fn points<'a, P>(
    bytes: &'a [u8],
    message: &'static str,
    budget: &DecodeBudget,
    point: fn(&'a [u8], &DecodeBudget) -> Result<P, WireError>,
    invalid: &mut InvalidItems,
) -> Result<(DataPoints<P>, bool), WireError> {
    let mut out = DataPoints::default();
    let mut is_monotonic = false;
    let mut fields = FieldReader::new(bytes, message);
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => {
                if let Some(point) = invalid.check(point(value.bytes("DataPoints")?, budget))? {
                    budget.push(&mut out.points, point)?;
                }
            }
            2 => out.temporality = value.varint("AggregationTemporality")? as i32,
            3 => is_monotonic = value.varint("IsMonotonic")? != 0,
            _ => {}
        }
    }
    Ok((out, is_monotonic))
}

fn number_point<'a>(bytes: &'a [u8], budget: &DecodeBudget) -> Result<NumberDataPoint<'a>, WireError> {
    let mut out = NumberDataPoint::default();
    let mut fields = FieldReader::new(bytes, "NumberDataPoint");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            2 => out.header.start_ns = value.fixed64("StartTimeUnixNano")?,
            3 => out.header.time_ns = value.fixed64("TimeUnixNano")?,
            4 => out.value = float(value, "AsDouble")?,
            5 => budget.push(&mut out.exemplars, exemplar(value.bytes("Exemplars")?, budget)?)?,
            6 => out.value = value.fixed64("AsInt")? as i64 as f64,
            7 => attribute(value, budget, &mut out.header)?,
            8 => out.header.flags = value.varint("Flags")? as u32,
            _ => {}
        }
    }
    Ok(out)
}

fn histogram_point<'a>(bytes: &'a [u8], budget: &DecodeBudget) -> Result<HistogramDataPoint<'a>, WireError> {
    let mut out = HistogramDataPoint::default();
    let mut fields = FieldReader::new(bytes, "HistogramDataPoint");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            2 => out.header.start_ns = value.fixed64("StartTimeUnixNano")?,
            3 => out.header.time_ns = value.fixed64("TimeUnixNano")?,
            4 => out.count = value.fixed64("Count")?,
            5 => out.sum = Some(float(value, "Sum")?),
            6 => repeated_fixed64(value, "BucketCounts", &mut out.bucket_counts, |bits| bits)?,
            7 => repeated_fixed64(value, "ExplicitBounds", &mut out.explicit_bounds, f64::from_bits)?,
            8 => budget.push(&mut out.exemplars, exemplar(value.bytes("Exemplars")?, budget)?)?,
            9 => attribute(value, budget, &mut out.header)?,
            10 => out.header.flags = value.varint("Flags")? as u32,
            _ => {}
        }
    }
    Ok(out)
}

fn exponential_point<'a>(
    bytes: &'a [u8],
    budget: &DecodeBudget,
) -> Result<ExponentialHistogramDataPoint<'a>, WireError> {
    let mut out = ExponentialHistogramDataPoint::default();
    let mut fields = FieldReader::new(bytes, "ExponentialHistogramDataPoint");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => attribute(value, budget, &mut out.header)?,
            2 => out.header.start_ns = value.fixed64("StartTimeUnixNano")?,
            3 => out.header.time_ns = value.fixed64("TimeUnixNano")?,
            4 => out.count = value.fixed64("Count")?,
            5 => out.sum = Some(float(value, "Sum")?),
            6 => out.scale = unzigzag(value.varint("Scale")?) as i32,
            7 => out.zero_count = value.fixed64("ZeroCount")?,
            8 => out.positive = exponential_buckets(value.bytes("Positive")?, budget)?,
            9 => out.negative = exponential_buckets(value.bytes("Negative")?, budget)?,
            10 => out.header.flags = value.varint("Flags")? as u32,
            11 => budget.push(&mut out.exemplars, exemplar(value.bytes("Exemplars")?, budget)?)?,
            14 => out.zero_threshold = float(value, "ZeroThreshold")?,
            _ => {}
        }
    }
    Ok(out)
}

fn exponential_buckets(bytes: &[u8], budget: &DecodeBudget) -> Result<ExponentialBuckets, WireError> {
    let mut out = ExponentialBuckets::default();
    let mut fields = FieldReader::new(bytes, "Buckets");
    while let Some((number, value)) = fields.next_field()? {
        match (number, value) {
            (1, value) => out.offset = unzigzag(value.varint("Offset")?) as i32,
            (2, FieldValue::Bytes(mut packed)) => {
                while !packed.is_empty() {
                    let count =
                        varint::take(&mut packed).ok_or_else(|| WireError::invalid("unexpected EOF"))?;
                    budget.push(&mut out.counts, count)?;
                }
            }
            (2, value) => budget.push(&mut out.counts, value.varint("BucketCounts")?)?,
            _ => {}
        }
    }
    Ok(out)
}

fn summary_point<'a>(bytes: &'a [u8], budget: &DecodeBudget) -> Result<SummaryDataPoint<'a>, WireError> {
    let mut out = SummaryDataPoint::default();
    let mut fields = FieldReader::new(bytes, "SummaryDataPoint");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            2 => out.header.start_ns = value.fixed64("StartTimeUnixNano")?,
            3 => out.header.time_ns = value.fixed64("TimeUnixNano")?,
            4 => out.count = value.fixed64("Count")?,
            5 => out.sum = float(value, "Sum")?,
            6 => budget.push(&mut out.quantiles, quantile(value.bytes("QuantileValues")?)?)?,
            7 => attribute(value, budget, &mut out.header)?,
            8 => out.header.flags = value.varint("Flags")? as u32,
            _ => {}
        }
    }
    Ok(out)
}

fn quantile(bytes: &[u8]) -> Result<(f64, f64), WireError> {
    let mut out = (0.0, 0.0);
    let mut fields = FieldReader::new(bytes, "ValueAtQuantile");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => out.0 = float(value, "Quantile")?,
            2 => out.1 = float(value, "Value")?,
            _ => {}
        }
    }
    Ok(out)
}

fn exemplar<'a>(bytes: &'a [u8], budget: &DecodeBudget) -> Result<PointExemplar<'a>, WireError> {
    let mut out = PointExemplar::default();
    let mut fields = FieldReader::new(bytes, "Exemplar");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            2 => out.time_ns = value.fixed64("TimeUnixNano")?,
            3 => out.value = float(value, "AsDouble")?,
            // An invalid ID only removes the exemplar's link to its trace. It must not fail the request.
            4 => out.span_id = id(value, "SpanID").unwrap_or_default(),
            5 => out.trace_id = id(value, "TraceID").unwrap_or_default(),
            6 => out.value = value.fixed64("AsInt")? as i64 as f64,
            7 => {
                budget
                    .push(&mut out.attributes, key_value(value.bytes("FilteredAttributes")?, 0, budget)?)?;
            }
            _ => {}
        }
    }
    Ok(out)
}

fn attribute<'a>(
    value: FieldValue<'a>,
    budget: &DecodeBudget,
    header: &mut PointHeader<'a>,
) -> Result<(), WireError> {
    budget.push(&mut header.attributes, key_value(value.bytes("Attributes")?, 0, budget)?)
}

fn float(value: FieldValue<'_>, field: &str) -> Result<f64, WireError> {
    value.fixed64(field).map(f64::from_bits)
}

/// Decodes a repeated field of eight-byte numbers, which may be packed or not.
fn repeated_fixed64<T>(
    value: FieldValue<'_>,
    field: &str,
    out: &mut Vec<T>,
    read: impl Fn(u64) -> T,
) -> Result<(), WireError> {
    let FieldValue::Bytes(packed) = value else {
        out.push(read(value.fixed64(field)?));
        return Ok(());
    };
    let (chunks, rest) = packed.as_chunks::<8>();
    if !rest.is_empty() {
        return Err(WireError::invalid("unexpected EOF"));
    }
    out.extend(chunks.iter().map(|chunk| read(u64::from_le_bytes(*chunk))));
    Ok(())
}
