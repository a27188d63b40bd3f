//! Decoder for `prometheus.WriteRequest` of remote write 1.0: series with their labels as text, and separate metadata.

use crate::error::WireError;
use crate::prometheus::histogram::histogram;
use crate::prometheus::simple_series::SimpleGroup;
use crate::prometheus::{FLOATS_MAX, PARTS_MAX, push_bounded};
use crate::protobuf::FieldReader;
use crate::series::{Exemplar, Label, MetricMetadata, MetricType, Series, SeriesVisitor};

/// Decodes a body after decompression and passes its content to `visitor`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the text of Go's protobuf decoder, and errors of the visitor. The visitor has then received
/// the series before the error.
pub fn decode(body: &[u8], visitor: &mut impl SeriesVisitor) -> Result<(), WireError> {
    // Reused for all series.
    let mut buffer = Series::default();
    let mut group = SimpleGroup::default();
    let mut rest = body;
    // Alternate between the fast path, which reads a group of simple series, and the general decoder. A group
    // that is not full has stopped at the end of the body or at a field that is not a simple series, so that
    // field is decoded next.
    loop {
        group.read(&mut rest);
        for (message, simple) in group.series() {
            if !visitor.visit_simple_series(&simple)? {
                visit_series(message, &mut buffer, visitor)?;
            }
        }
        if group.is_full() {
            continue;
        }
        let mut fields = FieldReader::new(rest, "WriteRequest");
        match fields.next_field()? {
            None => return Ok(()),
            Some((1, value)) => visit_series(value.bytes("Timeseries")?, &mut buffer, visitor)?,
            Some((3, value)) => visitor.visit_metadata(metadata(value.bytes("Metadata")?)?),
            Some(_) => {}
        }
        rest = fields.rest();
    }
}

/// Decodes any `TimeSeries` into `buffer`, and passes it to `visitor`.
fn visit_series<'a>(
    message: &'a [u8],
    buffer: &mut Series<'a>,
    visitor: &mut impl SeriesVisitor,
) -> Result<(), WireError> {
    buffer.clear();
    series(message, buffer)?;
    visitor.visit_series(buffer)
}

fn series<'a>(bytes: &'a [u8], out: &mut Series<'a>) -> Result<(), WireError> {
    let mut fields = FieldReader::new(bytes, "TimeSeries");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => push_bounded(&mut out.labels, label(value.bytes("Labels")?)?, PARTS_MAX, "labels")?,
            2 => push_bounded(&mut out.floats, sample(value.bytes("Samples")?)?, FLOATS_MAX, "samples")?,
            3 => {
                let exemplar = exemplar(value.bytes("Exemplars")?)?;
                push_bounded(&mut out.exemplars, exemplar, PARTS_MAX, "exemplars")?;
            }
            4 => {
                let histogram = histogram(value.bytes("Histograms")?)?;
                push_bounded(&mut out.histograms, histogram, PARTS_MAX, "histograms")?;
            }
            _ => {}
        }
    }
    Ok(())
}

fn label(bytes: &[u8]) -> Result<Label<'_>, WireError> {
    let mut out: Label<'_> = (b"", b"");
    let mut fields = FieldReader::new(bytes, "Label");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => out.0 = value.bytes("Name")?,
            2 => out.1 = value.bytes("Value")?,
            _ => {}
        }
    }
    Ok(out)
}

/// Decodes a sample: Unix milliseconds and value.
fn sample(bytes: &[u8]) -> Result<(i64, f64), WireError> {
    let mut ts_ms = 0;
    let mut sample = 0.0;
    let mut fields = FieldReader::new(bytes, "Sample");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => sample = f64::from_bits(value.fixed64("Value")?),
            2 => ts_ms = value.varint("Timestamp")? as i64,
            _ => {}
        }
    }
    Ok((ts_ms, sample))
}

fn exemplar(bytes: &[u8]) -> Result<Exemplar<'_>, WireError> {
    let mut out = Exemplar::default();
    let mut fields = FieldReader::new(bytes, "Exemplar");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => push_bounded(&mut out.labels, label(value.bytes("Labels")?)?, PARTS_MAX, "labels")?,
            2 => out.value = f64::from_bits(value.fixed64("Value")?),
            3 => out.ts_ms = value.varint("Timestamp")? as i64,
            _ => {}
        }
    }
    Ok(out)
}

fn metadata(bytes: &[u8]) -> Result<MetricMetadata<'_>, WireError> {
    let mut out = MetricMetadata::default();
    let mut fields = FieldReader::new(bytes, "MetricMetadata");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => out.kind = MetricType::from_number(value.varint("Type")?),
            2 => out.name = value.bytes("MetricFamilyName")?,
            4 => out.help = value.bytes("Help")?,
            5 => out.unit = value.bytes("Unit")?,
            _ => {}
        }
    }
    Ok(out)
}
