//! Version 1 of the layout, which write-ahead logs of earlier releases hold.

use super::{Batch, BatchBuilder, corrupt};
use crate::labels::LabelsRef;
use crate::row::RowRef;
use crate::varint;
use base::Result;

/// Decodes the streams in `rest` and encodes them in the current version with `builder`.
pub fn convert(mut rest: &[u8], mut builder: BatchBuilder) -> Result<Batch> {
    while !rest.is_empty() {
        let (labels, row_count, mut rows) = take_stream(&mut rest).ok_or_else(|| corrupt("cut stream"))?;
        LabelsRef::check(labels.bytes())?;
        for _ in 0..row_count {
            let row = take_row(&mut rows).ok_or_else(|| corrupt("cut row"))?;
            LabelsRef::check(row.metadata.bytes())?;
            builder.add_row(row);
        }
        if !rows.is_empty() {
            return Err(corrupt("bytes after the last row of a stream"));
        }
        builder.end_stream(labels);
    }
    Ok(builder.build())
}

/// Labels, number of rows, and the encoded rows.
fn take_stream<'a>(rest: &mut &'a [u8]) -> Option<(LabelsRef<'a>, u64, &'a [u8])> {
    let labels = LabelsRef::from_canonical(varint::take_bytes(rest)?);
    Some((labels, varint::take(rest)?, varint::take_bytes(rest)?))
}

fn take_row<'a>(rest: &mut &'a [u8]) -> Option<RowRef<'a>> {
    let ts_ns = varint::take_i64(rest)?;
    let body = varint::take_bytes(rest)?;
    let metadata = LabelsRef::from_canonical(varint::take_bytes(rest)?);
    Some(RowRef { ts_ns, body, metadata })
}
