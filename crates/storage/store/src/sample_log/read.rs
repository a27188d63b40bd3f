//! Decodes records of samples.

use super::{EXACT_TIME, FLOAT, HAS_COUNT, HAS_LABELS, KIND_BITS, MAGIC, MS_NS, ROW, SERIES_FLAG_BITS};
use crate::decimals::SCALES;
use base::{Error, Result};
use hashbrown::HashMap;
use model::varint::{self, unzigzag};
use model::{Batch, BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant, float_body};

/// Reader of all records of a log, oldest first. It keeps the labels that later records refer to.
#[derive(Debug)]
pub struct SeriesLogReader {
    signal: Signal,
    segment: u64,
    /// Labels in the segment, by tenant and number.
    labels: HashMap<(Tenant, u32), Labels>,
}

impl SeriesLogReader {
    /// Reader of the WAL of `signal`.
    pub fn new(signal: Signal) -> Self {
        Self { signal, segment: 0, labels: HashMap::new() }
    }

    /// Decodes a record of `segment`. The batch is empty if the record was encoded for another segment and
    /// its samples were written again later. Series whose labels were damaged are left out and logged.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decode(&mut self, segment: u64, payload: &[u8]) -> Result<Batch> {
        if self.segment != segment {
            self.segment = segment;
            self.labels.clear();
        }
        self.take(payload).ok_or_else(|| Error::corrupt("samples: cut record"))?
    }

    /// Decodes the record `payload`. Returns `None` if it is truncated.
    fn take(&mut self, payload: &[u8]) -> Option<Result<Batch>> {
        let mut rest = payload.strip_prefix(MAGIC)?;
        let input = &mut rest;
        let segment = varint::take(input)?;
        let received_ns = varint::take_i64(input)?;
        let tenant = Tenant::new(std::str::from_utf8(varint::take_bytes(input)?).ok()?).ok()?;
        let signal = self.signal;
        let new_batch = || BatchBuilder::new(tenant.clone(), signal, received_ns);
        let mut batch = new_batch();
        let mut last_ns = 0;
        let mut last_number = 0i64;
        let mut missing = 0;
        while !input.is_empty() {
            let head = varint::take(input)?;
            last_number = last_number.checked_add(unzigzag(head >> SERIES_FLAG_BITS))?;
            let number = u32::try_from(last_number).ok()?;
            let labels = if head & HAS_LABELS != 0 {
                let labels = match LabelsRef::check(varint::take_bytes(input)?) {
                    Ok(labels) => labels.to_owned(),
                    Err(error) => return Some(Err(error)),
                };
                if segment == self.segment {
                    self.labels.insert((tenant.clone(), number), labels.clone());
                }
                Some(labels)
            } else if segment != self.segment {
                // The reference is not valid in this segment, so the writer has written the samples again.
                return Some(Ok(new_batch().build()));
            } else {
                self.labels.get(&(tenant.clone(), number)).cloned()
            };
            let count = if head & HAS_COUNT != 0 { varint::take(input)? } else { 1 };
            for _ in 0..count {
                last_ns = take_time(input, last_ns)?;
                let float;
                let (body, metadata) = match take_value(input)? {
                    Value::Float(value) => {
                        float = float_body(value);
                        (&float[..], LabelsRef::EMPTY)
                    }
                    Value::Row(body, metadata) => match LabelsRef::check(metadata) {
                        Ok(metadata) => (body, metadata),
                        Err(error) => return Some(Err(error)),
                    },
                };
                if labels.is_some() {
                    batch.add_row(RowRef { ts_ns: last_ns, body, metadata });
                }
            }
            match &labels {
                Some(labels) => batch.end_stream(labels.as_ref()),
                None => missing += 1,
            }
        }
        if missing > 0 {
            tracing::error!(
                missing,
                "samples of the write-ahead log are lost, because the labels of their series are damaged"
            );
        }
        Some(Ok(batch.build()))
    }
}

fn take_time(input: &mut &[u8], last_ns: i64) -> Option<i64> {
    match varint::take(input)? {
        EXACT_TIME => varint::take_i64(input),
        delta_ms => Some(last_ns.wrapping_add(unzigzag(delta_ms >> 1).wrapping_mul(MS_NS))),
    }
}

enum Value<'a> {
    Float(f64),
    /// Body and metadata of a row that is not a float.
    Row(&'a [u8], &'a [u8]),
}

fn take_value<'a>(input: &mut &'a [u8]) -> Option<Value<'a>> {
    let head = varint::take(input)?;
    if let Some(scale) = SCALES.get((head & ((1 << KIND_BITS) - 1)) as usize) {
        return Some(Value::Float(unzigzag(head >> KIND_BITS) as f64 / scale));
    }
    match head {
        FLOAT => Some(Value::Float(f64::from_bits(varint::take_i64(input)? as u64))),
        ROW => Some(Value::Row(varint::take_bytes(input)?, varint::take_bytes(input)?)),
        _ => None,
    }
}
