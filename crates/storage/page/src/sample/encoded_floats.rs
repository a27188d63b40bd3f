//! Copies the floats of a run out of their page without decoding them, as [`EncodedFloats`].
//!
//! A copy exists only in memory. It consists of the length of its heads, the heads of its times and values, and then their byte planes.
//!
//! A reference into the cached page would save the copy, but one short series would then keep a whole page in memory,
//! outside of all budgets.

use super::clocks::LaneColumn;
use super::floats::FloatColumn;
use super::integers::ColumnHead;
use base::{Error, Result};
use model::{EncodedFloats, ReducedRows, RunRows, TimeRange, varint};
use std::ops::Range;

/// Consecutive rows of a lane, at least one.
pub struct LaneRows {
    positions: Range<usize>,
    /// Unix nanoseconds of the first and the last row.
    times_ns: (i64, i64),
    /// Whether each row is newer than the one before.
    is_ascending: bool,
}

impl LaneRows {
    /// Finds the rows of `lane` in `range`. `decoded` returns the lane's timestamps, and is called only if they are not evenly spaced.
    pub fn in_range<'t>(
        lane: &LaneColumn<'_>,
        decoded: impl FnOnce() -> &'t [i64],
        range: TimeRange,
    ) -> Option<Self> {
        let Some((clock_start_ns, interval_ns)) = lane.head.straight_line(lane.count) else {
            return Self::of_times(decoded(), range);
        };
        let time_ns = |row: usize| clock_start_ns + (lane.part.start + row) as i64 * interval_ns;
        let rows_before = |ts_ns: i64| {
            let rows = ts_ns.max(time_ns(0)).abs_diff(time_ns(0)).div_ceil(interval_ns.unsigned_abs());
            rows.min(lane.part.len() as u64) as usize
        };
        let positions = rows_before(range.start_ns)..rows_before(range.end_ns);
        (!positions.is_empty()).then(|| Self {
            times_ns: (time_ns(positions.start), time_ns(positions.end - 1)),
            positions,
            is_ascending: true,
        })
    }

    fn of_times(all_ns: &[i64], range: TimeRange) -> Option<Self> {
        let positions = crate::time_search::rows_in_range(all_ns, 0..all_ns.len(), range);
        let ts_ns = all_ns.get(positions.clone())?;
        let times_ns = (*ts_ns.first()?, *ts_ns.last()?);
        Some(Self { positions, times_ns, is_ascending: ts_ns.is_sorted_by(|one, next| one < next) })
    }
}

/// Buffers that are reused from run to run.
#[derive(Default)]
pub struct RunCopier {
    heads: Vec<u8>,
    planes: Vec<u8>,
}

impl RunCopier {
    /// Copies `rows` of the run with these `times` and `values`. The rows are decoded instead if several have the same timestamp.
    pub fn copy(&mut self, times: &LaneColumn<'_>, values: &FloatColumn<'_>, rows: &LaneRows) -> RunRows {
        let Self { heads, planes } = self;
        heads.clear();
        planes.clear();
        let in_clock = times.part.start + rows.positions.start..times.part.start + rows.positions.end;
        times.head.put_part(times.planes, times.count, in_clock, planes).put(heads);
        values.put_part(rows.positions.clone(), heads, planes);
        let mut bytes = Vec::with_capacity(varint::len(heads.len() as u64) + heads.len() + planes.len());
        varint::put_bytes(&mut bytes, heads);
        bytes.extend_from_slice(planes);
        let floats = EncodedFloats {
            bytes: bytes.into(),
            decoder: decode,
            count: rows.positions.len() as u32,
            times_ns: rows.times_ns,
            may_have_markers: values.may_have_markers(),
        };
        if rows.is_ascending {
            return RunRows::Encoded(floats.into());
        }
        let (ts_ns, values) = floats.columns();
        RunRows::Reduced(ReducedRows::from_floats(ts_ns, values))
    }
}

fn decode(bytes: &[u8], count: usize, out: &mut Vec<(i64, f64)>) {
    let decoded = try_decode(bytes, count, out);
    debug_assert!(decoded.is_ok(), "a copy is made of columns that were checked");
}

fn try_decode(mut planes: &[u8], count: usize, out: &mut Vec<(i64, f64)>) -> Result<()> {
    let mut heads = varint::take_bytes(&mut planes).ok_or_else(|| Error::bug("a copy of floats is cut"))?;
    let times = ColumnHead::take(&mut heads)?;
    let time_planes = times.take_planes(count, &mut planes)?;
    let values = FloatColumn::take(count, &mut heads, &mut planes)?;
    // Times at equal distances are written in the same pass as the values.
    let start = out.len();
    let line = times.straight_line(count);
    let (mut next_ns, interval_ns) = line.unwrap_or_default();
    let with_time = move |value| {
        let ts_ns = next_ns;
        next_ns += interval_ns;
        (ts_ns, value)
    };
    values.append_as(out, with_time, |float| &mut float.1);
    if line.is_none() {
        let mut ts_ns = Vec::new();
        times.decode(time_planes, count, &mut ts_ns);
        out[start..].iter_mut().zip(ts_ns).for_each(|(float, ts_ns)| float.0 = ts_ns);
    }
    Ok(())
}
