//! Parents of spans.
//!
//! The parent of most spans is another row of the same trace, or is shared with an earlier row. In these cases, a row stores only the
//! position of that row within the trace. Any other parent id is stored in full.
//!
//! | code of a row | parent |
//! |---|---|
//! | 0 | none |
//! | 1 | the next stored id |
//! | 2 + 2 · place | the span at this place of the trace |
//! | 3 + 2 · place | the parent of the span at this place, which is an earlier row |

use super::parts::SPAN_ID_BYTES;
use crate::planes;
use base::{Error, Result};
use hashbrown::HashMap;
use model::span::SpanId;

const NONE: u32 = 0;
const STORED_ID: u32 = 1;
const SPAN: u32 = 2;
const PARENT: u32 = 3;

/// Encodes the parents, and returns the content of two sections: the code of each row, and the stored ids. `traces` has the trace number of
/// each row, which is less than `trace_count`. `ids` has the span id and the parent id of each row.
pub fn encode(traces: &[u32], trace_count: usize, ids: &[(SpanId, SpanId)]) -> (Vec<u8>, Vec<u8>) {
    // Maps a trace and an id to the code that refers to this id. The first loop enters all span ids, because
    // a parent may come after its child. The second loop adds each parent id that had to be stored, so that
    // siblings can refer to it.
    let mut codes_by_id: HashMap<(u32, SpanId), u32, foldhash::fast::RandomState> =
        HashMap::with_capacity_and_hasher(ids.len(), Default::default());
    let mut trace_lengths = vec![0u32; trace_count];
    let rows = traces.iter().zip(ids);
    let mut places = Vec::with_capacity(ids.len());
    for (trace, (span, _)) in rows.clone() {
        let place = trace_lengths.get_mut(*trace as usize).map_or(0, |length| {
            *length += 1;
            *length - 1
        });
        codes_by_id.entry((*trace, *span)).or_insert(SPAN + 2 * place);
        places.push(place);
    }
    let mut codes = Vec::with_capacity(ids.len());
    let mut stored_ids = Vec::new();
    for ((trace, (_, parent)), place) in rows.zip(places) {
        if *parent == SpanId::default() {
            codes.push(NONE);
            continue;
        }
        let mut is_new = false;
        let code = *codes_by_id.entry((*trace, *parent)).or_insert_with(|| {
            is_new = true;
            PARENT + 2 * place
        });
        if is_new {
            stored_ids.extend_from_slice(parent);
        }
        codes.push(if is_new { STORED_ID } else { code });
    }
    (planes::encode(&codes), stored_ids)
}

/// Parent id of each row, from the sections that [`encode`] returned. `spans` has the span id of each row.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode(
    traces: &[u32],
    trace_count: usize,
    spans: &[SpanId],
    codes: &[u8],
    stored_ids: &[u8],
) -> Result<Vec<SpanId>> {
    resolve(traces, trace_count, spans, planes::decode(codes, traces.len())?, stored_ids)
}

/// Like [`decode`], for only `rows`. These must ascend, and include all rows of their traces.
///
/// It copies the codes, ids and trace numbers of these rows, and resolves them as if they were a whole page.
/// Places stay valid because they count only the rows of one trace.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode_rows(
    rows: &[u32],
    traces: &[u32],
    spans: &[SpanId],
    codes: &[u8],
    stored_ids: &[u8],
) -> Result<Vec<SpanId>> {
    let all_codes = planes::decode(codes, traces.len())?;
    let (stored_ids, _) = stored_ids.as_chunks::<SPAN_ID_BYTES>();
    let mut own_traces = Vec::with_capacity(rows.len());
    let mut own_spans = Vec::with_capacity(rows.len());
    let mut own_codes = Vec::with_capacity(rows.len());
    let mut own_ids = Vec::new();
    let mut counted_rows = 0;
    let mut earlier_ids = 0u32;
    for row in rows.iter().map(|row| *row as usize) {
        let code = *all_codes.get(row).ok_or_else(corrupt)?;
        // The index of a stored id is the number of earlier rows with the code `STORED_ID`.
        if code == STORED_ID {
            let between = all_codes.get(counted_rows..row).ok_or_else(corrupt)?;
            earlier_ids += between.iter().map(|code| u32::from(*code == STORED_ID)).sum::<u32>();
            counted_rows = row;
            own_ids.extend_from_slice(stored_ids.get(earlier_ids as usize).ok_or_else(corrupt)?);
        }
        own_traces.push(*traces.get(row).ok_or_else(corrupt)?);
        own_spans.push(*spans.get(row).ok_or_else(corrupt)?);
        own_codes.push(code);
    }
    let trace_count = own_traces.iter().max().map_or(0, |last| *last as usize + 1);
    resolve(&own_traces, trace_count, &own_spans, own_codes, &own_ids)
}

fn corrupt() -> Error {
    Error::corrupt("spans: wrong parents")
}

/// Parent id of each row, from its code.
fn resolve(
    traces: &[u32],
    trace_count: usize,
    spans: &[SpanId],
    codes: Vec<u32>,
    stored_ids: &[u8],
) -> Result<Vec<SpanId>> {
    let trace_rows = TraceRows::new(traces, trace_count);
    let (mut stored_ids, rest) = stored_ids.as_chunks::<SPAN_ID_BYTES>();
    let mut parents: Vec<SpanId> = Vec::with_capacity(codes.len());
    for (trace, code) in traces.iter().zip(codes) {
        let row = || trace_rows.get(*trace, (code - SPAN) / 2).ok_or_else(corrupt);
        parents.push(match code {
            NONE => SpanId::default(),
            STORED_ID => {
                let (id, later) = stored_ids.split_first().ok_or_else(corrupt)?;
                stored_ids = later;
                *id
            }
            code if code.is_multiple_of(2) => *spans.get(row()?).ok_or_else(corrupt)?,
            _ => *parents.get(row()?).ok_or_else(corrupt)?,
        });
    }
    if stored_ids.is_empty() && rest.is_empty() { Ok(parents) } else { Err(corrupt()) }
}

/// Rows of each trace, in the order of the page.
struct TraceRows {
    /// End of each trace in `rows`.
    ends: Vec<u32>,
    rows: Vec<u32>,
}

impl TraceRows {
    /// Sorts rows by the number of their trace, which must be less than `trace_count`.
    fn new(traces: &[u32], trace_count: usize) -> Self {
        // Counting sort: `ends` first holds the lengths, then the start offsets, which advance to the ends as rows are inserted.
        let mut ends = vec![0u32; trace_count];
        for trace in traces {
            ends[*trace as usize] += 1;
        }
        let mut sum = 0;
        for end in &mut ends {
            sum += std::mem::replace(end, sum);
        }
        let mut rows = vec![0; traces.len()];
        for (row, trace) in traces.iter().enumerate() {
            let end = &mut ends[*trace as usize];
            rows[*end as usize] = row as u32;
            *end += 1;
        }
        Self { ends, rows }
    }

    /// The row at `place` of a trace.
    fn get(&self, trace: u32, place: u32) -> Option<usize> {
        let start = trace.checked_sub(1).map_or(Some(0), |last| self.ends.get(last as usize).copied())?;
        let at = start.checked_add(place)?;
        (at < *self.ends.get(trace as usize)?).then_some(())?;
        self.rows.get(at as usize).map(|row| *row as usize)
    }
}
