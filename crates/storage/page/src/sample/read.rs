//! Decodes runs of samples from their sections.
//!
//! A row is either a float or an *other* row (a histogram or an exemplar). The two kinds are stored apart,
//! and `RowKinds` says how they alternate within a run. `decode_times` interleaves their timestamps, which
//! are stored as one *lane* per run and kind. `Reader` interleaves their bodies.

use super::clocks::{LaneTimes, Lanes};
use super::floats::FloatColumn;
use super::kinds::RowKinds;
use super::{HEADS_TAG, KINDS_TAG, OTHERS_TAG, PLANES_TAG};
use crate::section::PageBody;
use base::{Error, Result};
use model::sample::{FLOAT_BODY_BYTES as FLOAT_BYTES, float_body};
use std::ops::Range;

/// Decodes the timestamps of all rows of a page from the raw TIMES section. Rows of runs for which `is_needed` is false may
/// get the timestamp 0.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode_times(
    raw: &[u8],
    body: &PageBody<'_>,
    run_rows: &[u32],
    is_needed: impl Fn(usize) -> bool,
) -> Result<Vec<i64>> {
    let kinds = RowKinds::read_all(body.decoded(KINDS_TAG)?.as_deref(), run_rows)?;
    let lanes = Lanes::read(raw, &lane_lengths(&kinds))?;
    let mut lanes = LaneTimes::new(raw, &lanes);
    let mut out = vec![0; kinds.iter().map(|run| run.rows).sum()];
    let mut rest = out.as_mut_slice();
    let mut lane = 0;
    for (at, run) in kinds.iter().enumerate() {
        let (run_times, later) = rest.split_at_mut(run.rows);
        rest = later;
        for (floats, rows) in [(true, run.float_count()), (false, run.other_count())] {
            if rows > 0 && is_needed(at) {
                put_lane(run_times, run, floats, lanes.get(lane));
            }
            lane += usize::from(rows > 0);
        }
    }
    Ok(out)
}

/// Copies the timestamps in `lane` to the rows of `run` that they belong to: the float rows if `floats` is
/// set, otherwise the other rows.
fn put_lane(run_times: &mut [i64], run: &RowKinds, floats: bool, lane: &[i64]) {
    if lane.len() == run_times.len() {
        run_times.copy_from_slice(lane);
        return;
    }
    let rows = run_times.iter_mut().zip(run.are_floats()).filter(|(_, is_float)| *is_float == floats);
    for ((row, _), ts_ns) in rows.zip(lane) {
        *row = *ts_ns;
    }
}

/// Returns the row count for each lane in a page.
pub(super) fn lane_lengths(kinds: &[RowKinds]) -> Vec<usize> {
    kinds.iter().flat_map(|run| [run.float_count(), run.other_count()]).filter(|rows| *rows > 0).collect()
}

/// Location of one run.
#[derive(Debug)]
struct Run {
    /// Rows in the page.
    rows: Range<usize>,
    kinds: RowKinds,
    /// Start offsets of this run in the reader's `heads`, `planes` and `others`.
    starts: [usize; 3],
}

/// Restores bodies of samples.
#[derive(Debug)]
pub struct Reader<'b> {
    ends: &'b [u32],
    runs: Vec<Run>,
    heads: Vec<u8>,
    planes: Vec<u8>,
    others: Vec<u8>,
}

impl<'b> Reader<'b> {
    /// Reads the sections of a page. `ends` has the end of each body.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn open(body: &PageBody<'_>, run_rows: &[u32], ends: &'b [u32]) -> Result<Self> {
        let kinds = RowKinds::read_all(body.decoded(KINDS_TAG)?.as_deref(), run_rows)?;
        let section = |tag| body.decoded(tag).map(Option::unwrap_or_default);
        let heads = section(HEADS_TAG)?;
        let planes = section(PLANES_TAG)?;
        let others = section(OTHERS_TAG)?;
        let mut reader = Self { ends, runs: Vec::with_capacity(kinds.len()), heads, planes, others };
        let mut heads = reader.heads.as_slice();
        let mut planes = reader.planes.as_slice();
        // `first` is the next run's first row, and `other` is its byte offset in `others`.
        let mut first = 0;
        let mut other = 0;
        for kinds in kinds {
            let rows = first..first + kinds.rows;
            first = rows.end;
            let starts = [reader.heads.len() - heads.len(), reader.planes.len() - planes.len(), other];
            if kinds.float_count() > 0 {
                FloatColumn::take(kinds.float_count(), &mut heads, &mut planes)?;
            }
            other += other_bytes(ends, &rows, &kinds)?;
            reader.runs.push(Run { rows, kinds, starts });
        }
        if heads.is_empty() && planes.is_empty() && other == reader.others.len() && first == ends.len() {
            return Ok(reader);
        }
        Err(Error::corrupt("samples: sections of wrong lengths"))
    }

    /// Writes all bodies to `out`, which is cleared first.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn rebuild(&self, out: &mut Vec<u8>) -> Result<()> {
        out.clear();
        out.reserve(self.ends.last().map_or(0, |end| *end as usize));
        let mut values = Vec::new();
        self.runs.iter().try_for_each(|run| self.put_run(run, &mut values, out))
    }

    /// The bodies of `rows`, which ascend, and the end of each.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn rebuild_rows(&self, rows: &[u32]) -> Result<(Vec<u8>, Vec<u32>)> {
        let mut bytes = Vec::new();
        let mut ends = Vec::with_capacity(rows.len());
        let mut values = Vec::new();
        let mut run_bodies = Vec::new();
        let mut rest = rows;
        for run in &self.runs {
            let within = rest.partition_point(|row| (*row as usize) < run.rows.end);
            let (rows_of_run, later) = rest.split_at(within);
            rest = later;
            if rows_of_run.is_empty() {
                continue;
            }
            run_bodies.clear();
            self.put_run(run, &mut values, &mut run_bodies)?;
            let run_start = start_of(self.ends, run.rows.start);
            for row in rows_of_run {
                let row = *row as usize;
                let span = start_of(self.ends, row) - run_start..start_of(self.ends, row + 1) - run_start;
                bytes.extend_from_slice(run_bodies.get(span).unwrap_or(&[]));
                ends.push(bytes.len() as u32);
            }
        }
        Ok((bytes, ends))
    }

    /// Appends the bodies of `run` to `out`. `values` is a scratch buffer.
    fn put_run(&self, run: &Run, values: &mut Vec<f64>, out: &mut Vec<u8>) -> Result<()> {
        let [heads, planes, others] = run.starts;
        let cut = || Error::corrupt("samples: cut section");
        let mut heads = self.heads.get(heads..).ok_or_else(cut)?;
        let mut planes = self.planes.get(planes..).ok_or_else(cut)?;
        let mut others = self.others.get(others..).ok_or_else(cut)?;
        values.clear();
        if run.kinds.float_count() > 0 {
            let floats = FloatColumn::take(run.kinds.float_count(), &mut heads, &mut planes)?;
            floats.decode(values);
        }
        if run.kinds.other_count() == 0 {
            let start = out.len();
            out.resize(start + FLOAT_BYTES * values.len(), 0);
            let (places, _) = out.split_at_mut(start).1.as_chunks_mut::<FLOAT_BYTES>();
            for (place, value) in places.iter_mut().zip(&*values) {
                *place = float_body(*value);
            }
            return Ok(());
        }
        let mut floats = values.iter();
        for (row, is_float) in run.rows.clone().zip(run.kinds.are_floats()) {
            if is_float {
                out.extend_from_slice(&float_body(floats.next().copied().unwrap_or_default()));
            } else {
                let length = start_of(self.ends, row + 1) - start_of(self.ends, row);
                let (body, rest) = others.split_at_checked(length).ok_or_else(cut)?;
                others = rest;
                out.extend_from_slice(body);
            }
        }
        Ok(())
    }
}

/// Start of the body of `row`.
fn start_of(ends: &[u32], row: usize) -> usize {
    row.checked_sub(1).and_then(|last| ends.get(last)).map_or(0, |end| *end as usize)
}

/// Bytes of the bodies in `rows` that are not floats.
///
/// [`base::ErrorKind::Corrupt`] if the body of a float row has the wrong length.
fn other_bytes(ends: &[u32], rows: &Range<usize>, kinds: &RowKinds) -> Result<usize> {
    // If the run has rows of only one kind, its total length is enough. A run of only floats must have no
    // bytes left over.
    if kinds.other_count() == 0 || kinds.float_count() == 0 {
        let all_bytes = start_of(ends, rows.end).checked_sub(start_of(ends, rows.start));
        let other_bytes = all_bytes.and_then(|all| all.checked_sub(FLOAT_BYTES * kinds.float_count()));
        let has_other_bytes = |bytes: &usize| kinds.float_count() == 0 || *bytes == 0;
        return other_bytes.filter(has_other_bytes).ok_or_else(|| Error::corrupt("samples: wrong lengths"));
    }
    let mut sum = 0;
    for (row, is_float) in rows.clone().zip(kinds.are_floats()) {
        let length = start_of(ends, row + 1).saturating_sub(start_of(ends, row));
        match is_float {
            true if length != FLOAT_BYTES => return Err(Error::corrupt(format!("float of {length} bytes"))),
            true => {}
            false => sum += length,
        }
    }
    Ok(sum)
}
