//! Decoder for `io.prometheus.write.v2.Request` of remote write 2.0.
//!
//! A request has a table of all texts (symbols). Series refer to them by position, and each series has the metadata of its
//! metric.

use crate::error::WireError;
use crate::prometheus::histogram::histogram;
use crate::prometheus::{FLOATS_MAX, PARTS_MAX, SYMBOLS_MAX, push_bounded};
use crate::protobuf::{FieldReader, FieldValue};
use crate::series::{Exemplar, Label, METRIC_NAME, MetricMetadata, MetricType, Series, SeriesVisitor};
use model::varint;

/// Decodes a body after decompression and passes its content to `visitor`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] when the body is damaged, the first symbol is not empty, or a reference exceeds the table, and
/// errors of the visitor. The visitor has then received the series before the error.
pub fn decode(body: &[u8], visitor: &mut impl SeriesVisitor) -> Result<(), WireError> {
    let symbols = SymbolTable::decode(body)?;
    // Reused for all series.
    let mut buffer = Series::default();
    let mut fields = FieldReader::new(body, "Request");
    while let Some((number, value)) = fields.next_field()? {
        if number == 5 {
            buffer.clear();
            let metadata = symbols.series(value.bytes("Timeseries")?, &mut buffer)?;
            let name = buffer.label(METRIC_NAME).unwrap_or(b"");
            if metadata != MetricMetadata::default() && !name.is_empty() {
                visitor.visit_metadata(MetricMetadata { name, ..metadata });
            }
            visitor.visit_series(&buffer)?;
        }
    }
    Ok(())
}

/// The table of texts.
struct SymbolTable<'a>(Vec<&'a [u8]>);

impl<'a> SymbolTable<'a> {
    /// Collects the symbols in a pass of its own, because they may come after the series.
    fn decode(body: &'a [u8]) -> Result<Self, WireError> {
        let mut symbols = Vec::new();
        let mut fields = FieldReader::new(body, "Request");
        while let Some((number, value)) = fields.next_field()? {
            if number == 4 {
                push_bounded(&mut symbols, value.bytes("Symbols")?, SYMBOLS_MAX, "symbols")?;
            }
        }
        match symbols.first() {
            None | Some(&b"") => Ok(Self(symbols)),
            Some(_) => Err(WireError::invalid("the first symbol is not the empty string")),
        }
    }

    fn get(&self, at: u64) -> Result<&'a [u8], WireError> {
        let symbol = usize::try_from(at).ok().and_then(|at| self.0.get(at));
        symbol.copied().ok_or_else(|| {
            WireError::invalid(format!("symbol {at} is referred to, there are only {}", self.0.len()))
        })
    }

    fn series(&self, bytes: &'a [u8], out: &mut Series<'a>) -> Result<MetricMetadata<'a>, WireError> {
        let mut metadata = MetricMetadata::default();
        let mut labels = LabelRefs::default();
        let mut created_ms = 0;
        let mut fields = FieldReader::new(bytes, "TimeSeries");
        while let Some((number, value)) = fields.next_field()? {
            match number {
                1 => labels.decode(value, self, &mut out.labels)?,
                2 => {
                    let (start_ms, sample) = sample(value.bytes("Samples")?)?;
                    out.add_start(start_ms, sample.0);
                    push_bounded(&mut out.floats, sample, FLOATS_MAX, "samples")?;
                }
                3 => {
                    let histogram = histogram(value.bytes("Histograms")?)?;
                    push_bounded(&mut out.histograms, histogram, PARTS_MAX, "histograms")?;
                }
                4 => {
                    let exemplar = self.exemplar(value.bytes("Exemplars")?)?;
                    push_bounded(&mut out.exemplars, exemplar, PARTS_MAX, "exemplars")?;
                }
                5 => metadata = self.metadata(value.bytes("Metadata")?)?,
                6 => created_ms = value.varint("CreatedTimestamp")? as i64,
                _ => {}
            }
        }
        if let Some((ts_ms, _)) = out.floats.first() {
            out.add_start(created_ms, *ts_ms);
        }
        labels.finish()?;
        Ok(metadata)
    }

    fn exemplar(&self, bytes: &'a [u8]) -> Result<Exemplar<'a>, WireError> {
        let mut out = Exemplar::default();
        let mut labels = LabelRefs::default();
        let mut fields = FieldReader::new(bytes, "Exemplar");
        while let Some((number, value)) = fields.next_field()? {
            match number {
                1 => labels.decode(value, self, &mut out.labels)?,
                2 => out.value = f64::from_bits(value.fixed64("Value")?),
                3 => out.ts_ms = value.varint("Timestamp")? as i64,
                _ => {}
            }
        }
        labels.finish()?;
        Ok(out)
    }

    fn metadata(&self, bytes: &'a [u8]) -> Result<MetricMetadata<'a>, WireError> {
        let mut out = MetricMetadata::default();
        let mut fields = FieldReader::new(bytes, "Metadata");
        while let Some((number, value)) = fields.next_field()? {
            match number {
                1 => out.kind = MetricType::from_number(value.varint("Type")?),
                3 => out.help = self.get(value.varint("HelpRef")?)?,
                4 => out.unit = self.get(value.varint("UnitRef")?)?,
                _ => {}
            }
        }
        Ok(out)
    }
}

/// Decodes a sample into its counter's start time, its timestamp and its value. Times are Unix milliseconds. Older senders put the start
/// time in the series instead.
fn sample(bytes: &[u8]) -> Result<(i64, (i64, f64)), WireError> {
    let mut start_ms = 0;
    let mut ts_ms = 0;
    let mut sample = 0.0;
    let mut fields = FieldReader::new(bytes, "Sample");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => sample = f64::from_bits(value.fixed64("Value")?),
            2 => ts_ms = value.varint("Timestamp")? as i64,
            3 => start_ms = value.varint("StartTimestamp")? as i64,
            _ => {}
        }
    }
    Ok((start_ms, (ts_ms, sample)))
}

/// Decodes labels from a list of references: name, value, name, value and so on. The list may be packed or not.
#[derive(Default)]
struct LabelRefs<'a> {
    /// Name of the label whose value comes next.
    name: Option<&'a [u8]>,
}

impl<'a> LabelRefs<'a> {
    fn decode(
        &mut self,
        value: FieldValue<'_>,
        symbols: &SymbolTable<'a>,
        out: &mut Vec<Label<'a>>,
    ) -> Result<(), WireError> {
        let FieldValue::Bytes(mut packed) = value else {
            return self.add(symbols.get(value.varint("LabelsRefs")?)?, out);
        };
        while !packed.is_empty() {
            let at = varint::take(&mut packed).ok_or_else(|| WireError::invalid("unexpected EOF"))?;
            self.add(symbols.get(at)?, out)?;
        }
        Ok(())
    }

    fn add(&mut self, symbol: &'a [u8], out: &mut Vec<Label<'a>>) -> Result<(), WireError> {
        match self.name.take() {
            None => self.name = Some(symbol),
            Some(name) => push_bounded(out, (name, symbol), PARTS_MAX, "labels")?,
        }
        Ok(())
    }

    /// Checks that no name is left without a value.
    fn finish(&self) -> Result<(), WireError> {
        match self.name {
            None => Ok(()),
            Some(_) => Err(WireError::invalid("labels are references in pairs, there is one too many")),
        }
    }
}
