//! Decoder for `ExportMetricsServiceRequest` in JSON. [`crate::otlp::json`] describes the encoding.

use crate::error::{InvalidItems, WireError};
use crate::go_json::Reader;
use crate::otlp::json::{id, key_values, list, next_member, number, resource, scope};
use crate::otlp::metrics::{
    CUMULATIVE, DataPoints, ExponentialBuckets, ExponentialHistogramDataPoint, HistogramDataPoint, Metric,
    MetricData, MetricsData, NumberDataPoint, PointExemplar, PointHeader, ResourceMetrics, ScopeMetrics, Sum,
    SummaryDataPoint,
};
use model::labels::GoQuoted;

/// Decodes a request.
///
/// # Errors
/// The errors of [`crate::otlp::json::logs`].
pub fn metrics(body: &[u8]) -> Result<MetricsData<'_>, WireError> {
    let mut reader = Reader::new(body);
    let reader = &mut reader;
    let mut out = MetricsData::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"resourceMetrics" | b"resource_metrics" => list(reader, &mut out.resources, resource_metrics)?,
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}

fn resource_metrics<'a>(reader: &mut Reader<'a>) -> Result<ResourceMetrics<'a>, WireError> {
    let mut out = ResourceMetrics::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"resource" => resource(reader, &mut out.attributes)?,
            b"scopeMetrics"
            | b"scope_metrics"
            | b"instrumentationLibraryMetrics"
            | b"instrumentation_library_metrics" => list(reader, &mut out.scopes, scope_metrics)?,
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}

fn scope_metrics<'a>(reader: &mut Reader<'a>) -> Result<ScopeMetrics<'a>, WireError> {
    let mut out = ScopeMetrics::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"scope" | b"instrumentationLibrary" | b"instrumentation_library" => {
                scope(reader, &mut out.scope)?;
            }
            b"metrics" => list(reader, &mut out.metrics, metric)?,
            b"schemaUrl" | b"schema_url" => out.schema_url = reader.string()?,
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}

fn metric<'a>(reader: &mut Reader<'a>) -> Result<Metric<'a>, WireError> {
    let mut out = Metric::default();
    let invalid = &mut out.invalid_points;
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"name" => out.name = reader.string()?,
            b"description" => out.description = reader.string()?,
            b"unit" => out.unit = reader.string()?,
            b"gauge" => out.data = MetricData::Gauge(points(reader, number_point, invalid)?.0.points),
            b"sum" => {
                let (points, is_monotonic) = points(reader, number_point, invalid)?;
                out.data = MetricData::Sum(Sum { points, is_monotonic });
            }
            b"histogram" => out.data = MetricData::Histogram(points(reader, histogram_point, invalid)?.0),
            b"exponentialHistogram" | b"exponential_histogram" => {
                out.data = MetricData::ExponentialHistogram(points(reader, exponential_point, invalid)?.0);
            }
            b"summary" => out.data = MetricData::Summary(points(reader, summary_point, invalid)?.0.points),
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}

/// Decodes the data of a metric of any type: its data points, and whether it is monotonic.
fn points<'a, P>(
    reader: &mut Reader<'a>,
    point: fn(&mut Reader<'a>) -> Result<P, WireError>,
    invalid: &mut InvalidItems,
) -> Result<(DataPoints<P>, bool), WireError> {
    let mut out = DataPoints::default();
    let mut is_monotonic = false;
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"dataPoints" | b"data_points" => {
                while reader.next_element()? {
                    if let Some(point) = invalid.check(reader.attempt(point)?)? {
                        reader.budget.push(&mut out.points, point)?;
                    }
                }
            }
            b"aggregationTemporality" | b"aggregation_temporality" => out.temporality = temporality(reader)?,
            b"isMonotonic" | b"is_monotonic" => is_monotonic = reader.bool()?,
            _ => drop(reader.skip()?),
        }
    }
    Ok((out, is_monotonic))
}

/// Decodes an `AggregationTemporality`, which is a number or the name of a constant.
pub(super) fn temporality(reader: &mut Reader<'_>) -> Result<i32, WireError> {
    if reader.peek_token() != b'"' {
        return number(reader, "ReadInt32");
    }
    let name = reader.string()?;
    match name.strip_prefix(b"AGGREGATION_TEMPORALITY_") {
        Some(b"UNSPECIFIED") => Ok(0),
        Some(b"DELTA") => Ok(1),
        Some(b"CUMULATIVE") => Ok(CUMULATIVE),
        _ => {
            let name = String::from_utf8_lossy(&name);
            Err(reader.error("ReadEnumValue", format!("unknown string value {}", GoQuoted(&name))))
        }
    }
}

/// Decodes a field that data points of all types have. Skips other fields.
fn header_field<'a>(
    reader: &mut Reader<'a>,
    name: &[u8],
    header: &mut PointHeader<'a>,
) -> Result<(), WireError> {
    match name {
        b"attributes" => header.attributes = key_values(reader, 0)?,
        b"startTimeUnixNano" | b"start_time_unix_nano" => header.start_ns = number(reader, "ReadUint64")?,
        b"timeUnixNano" | b"time_unix_nano" => header.time_ns = number(reader, "ReadUint64")?,
        b"flags" => header.flags = number(reader, "ReadUint32")?,
        _ => drop(reader.skip()?),
    }
    Ok(())
}

fn float(reader: &mut Reader<'_>) -> Result<f64, WireError> {
    number(reader, "ReadFloat64")
}

fn count(reader: &mut Reader<'_>) -> Result<u64, WireError> {
    number(reader, "ReadUint64")
}

fn number_point<'a>(reader: &mut Reader<'a>) -> Result<NumberDataPoint<'a>, WireError> {
    let mut out = NumberDataPoint::default();
    let mut value = None;
    while let Some(name) = reader.next_field()? {
        match name.as_ref() {
            name if reader.peek_token() == b'n' => {
                reader.skip()?;
                // JavaScript writes NaN and the infinities as `null`. Without a value, the point would be stored as 0.
                value = value.or(matches!(name, b"asDouble" | b"as_double").then_some(f64::NAN));
            }
            b"asDouble" | b"as_double" => value = Some(float(reader)?),
            b"asInt" | b"as_int" => value = Some(number::<i64>(reader, "ReadInt64")? as f64),
            b"exemplars" => list(reader, &mut out.exemplars, exemplar)?,
            other => header_field(reader, other, &mut out.header)?,
        }
    }
    Ok(NumberDataPoint { value: value.unwrap_or(0.0), ..out })
}

fn histogram_point<'a>(reader: &mut Reader<'a>) -> Result<HistogramDataPoint<'a>, WireError> {
    let mut out = HistogramDataPoint::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"count" => out.count = count(reader)?,
            b"sum" => out.sum = Some(float(reader)?),
            b"bucketCounts" | b"bucket_counts" => list(reader, &mut out.bucket_counts, count)?,
            b"explicitBounds" | b"explicit_bounds" => list(reader, &mut out.explicit_bounds, float)?,
            b"exemplars" => list(reader, &mut out.exemplars, exemplar)?,
            other => header_field(reader, other, &mut out.header)?,
        }
    }
    Ok(out)
}

fn exponential_point<'a>(reader: &mut Reader<'a>) -> Result<ExponentialHistogramDataPoint<'a>, WireError> {
    let mut out = ExponentialHistogramDataPoint::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"count" => out.count = count(reader)?,
            b"sum" => out.sum = Some(float(reader)?),
            b"scale" => out.scale = number(reader, "ReadInt32")?,
            b"zeroCount" | b"zero_count" => out.zero_count = count(reader)?,
            b"zeroThreshold" | b"zero_threshold" => out.zero_threshold = float(reader)?,
            b"positive" => out.positive = exponential_buckets(reader)?,
            b"negative" => out.negative = exponential_buckets(reader)?,
            b"exemplars" => list(reader, &mut out.exemplars, exemplar)?,
            other => header_field(reader, other, &mut out.header)?,
        }
    }
    Ok(out)
}

fn exponential_buckets(reader: &mut Reader<'_>) -> Result<ExponentialBuckets, WireError> {
    let mut out = ExponentialBuckets::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"offset" => out.offset = number(reader, "ReadInt32")?,
            b"bucketCounts" | b"bucket_counts" => list(reader, &mut out.counts, count)?,
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}

fn summary_point<'a>(reader: &mut Reader<'a>) -> Result<SummaryDataPoint<'a>, WireError> {
    let mut out = SummaryDataPoint::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"count" => out.count = count(reader)?,
            b"sum" => out.sum = float(reader)?,
            b"quantileValues" | b"quantile_values" => list(reader, &mut out.quantiles, quantile)?,
            other => header_field(reader, other, &mut out.header)?,
        }
    }
    Ok(out)
}

fn quantile(reader: &mut Reader<'_>) -> Result<(f64, f64), WireError> {
    let mut out = (0.0, 0.0);
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"quantile" => out.0 = float(reader)?,
            b"value" => out.1 = float(reader)?,
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}

fn exemplar<'a>(reader: &mut Reader<'a>) -> Result<PointExemplar<'a>, WireError> {
    let mut out = PointExemplar::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"timeUnixNano" | b"time_unix_nano" => out.time_ns = number(reader, "ReadUint64")?,
            b"asDouble" | b"as_double" => out.value = float(reader)?,
            b"asInt" | b"as_int" => out.value = number::<i64>(reader, "ReadInt64")? as f64,
            // An invalid ID only removes the exemplar's link to its trace. It must not fail the request.
            b"traceId" | b"trace_id" if reader.peek_token() == b'"' => {
                out.trace_id = id(reader, "TraceID").unwrap_or_default();
            }
            b"spanId" | b"span_id" if reader.peek_token() == b'"' => {
                out.span_id = id(reader, "SpanID").unwrap_or_default();
            }
            b"filteredAttributes" | b"filtered_attributes" => out.attributes = key_values(reader, 0)?,
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}
