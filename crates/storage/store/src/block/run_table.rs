//! Run table of a block (`docs/internals/format/block.md`): the stream, times and bytes of each run. The numbers of rows are in the page
//! directory, which has the runs in the same order.

use super::Layout;
use base::{Error, Result};
use model::RunStats;
use model::varint::{self, unzigzag, zigzag};
use page::Page;

/// Decoded run table.
#[derive(Debug)]
pub struct RunTable {
    /// Runs in the order of the pages.
    pub runs: Vec<RunStats>,
    /// For each stream ordinal, the total number of runs of this stream and all earlier streams. A separate
    /// list for each stream would take four times as much memory.
    pub stream_ends: Vec<u32>,
    /// Present if the block has time slices. Otherwise the runs are in the order of their streams.
    pub slices: Option<SlicedRuns>,
}

/// Streams of the runs of a block with time slices.
#[derive(Debug)]
pub struct SlicedRuns {
    /// Ordinal of each run's stream, in the order of the pages.
    pub ordinals: Vec<u32>,
    /// Positions of the runs, sorted by stream and time.
    pub by_stream: Vec<u32>,
}

/// Encodes `runs` with the ordinals of their streams, in the order of the pages.
pub fn encode(layout: Layout, runs: &[(u32, RunStats)]) -> Vec<u8> {
    let mut out = Vec::new();
    let mut last_ns = 0i64;
    let mut last_ordinal = 0;
    for of_stream in runs.chunk_by(|a, b| a.0 == b.0) {
        if layout == Layout::ByStream {
            varint::put(&mut out, of_stream.len() as u64);
        }
        for (ordinal, run) in of_stream {
            if layout == Layout::TimeSlices {
                varint::put(&mut out, zigzag(i64::from(*ordinal) - i64::from(last_ordinal)));
            }
            varint::put(&mut out, run.bytes);
            varint::put(&mut out, zigzag(run.min_ns.wrapping_sub(last_ns)));
            varint::put(&mut out, run.max_ns.wrapping_sub(run.min_ns) as u64);
            (last_ns, last_ordinal) = (run.min_ns, *ordinal);
        }
    }
    out
}

fn corrupt(what: &str) -> Error {
    Error::corrupt(format!("block: {what}"))
}

/// Reads the runs one after the other.
struct RunReader<'a> {
    input: &'a [u8],
    runs: Vec<RunStats>,
}

impl RunReader<'_> {
    fn number(&mut self) -> Result<u64> {
        varint::take(&mut self.input).ok_or_else(|| corrupt("truncated run table"))
    }

    fn add_run(&mut self, rows: u32) -> Result<RunStats> {
        let bytes = self.number()?;
        let step = self.number()?;
        let length = self.number()?;
        let min_ns = self.runs.last().map_or(0, |last| last.min_ns).wrapping_add(unzigzag(step));
        let run = RunStats { min_ns, max_ns: min_ns.wrapping_add(length as i64), rows: rows.into(), bytes };
        self.runs.push(run);
        Ok(run)
    }
}

/// Decodes the table of a block with `stream_count` streams and `pages`.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode(layout: Layout, input: &[u8], stream_count: u32, pages: &[Page]) -> Result<RunTable> {
    let runs = Vec::with_capacity(pages.iter().map(|page| page.run_rows().len()).sum());
    let mut reader = RunReader { input, runs };
    let (stream_ends, slices) = match layout {
        Layout::ByStream => (read_by_stream(&mut reader, stream_count, pages)?, None),
        Layout::TimeSlices => {
            let ordinals = read_by_page(&mut reader, stream_count, pages)?;
            let (stream_ends, by_stream) = sort_by_stream(&ordinals, stream_count);
            (stream_ends, Some(SlicedRuns { ordinals, by_stream }))
        }
    };
    if !reader.input.is_empty() {
        return Err(corrupt("the run table has more runs than the pages"));
    }
    Ok(RunTable { runs: reader.runs, stream_ends, slices })
}

/// Returns the end of the runs of each stream.
fn read_by_stream(reader: &mut RunReader<'_>, stream_count: u32, pages: &[Page]) -> Result<Vec<u32>> {
    let mut rows = pages.iter().flat_map(|page| page.run_rows());
    let mut stream_ends = Vec::new();
    for _ in 0..stream_count {
        for _ in 0..reader.number()? {
            reader.add_run(
                *rows.next().ok_or_else(|| corrupt("the run table has more runs than the pages"))?,
            )?;
        }
        stream_ends.push(reader.runs.len() as u32);
    }
    match rows.next() {
        Some(_) => Err(corrupt("the run table has fewer runs than the pages")),
        None => Ok(stream_ends),
    }
}

/// Returns the ordinal of each run. Ordinals must ascend within a page, and times within a stream.
fn read_by_page(reader: &mut RunReader<'_>, stream_count: u32, pages: &[Page]) -> Result<Vec<u32>> {
    let mut ordinals = Vec::new();
    let mut newest_ns = vec![i64::MIN; stream_count as usize];
    for (position, rows) in pages.iter().flat_map(|page| page.run_rows().iter().enumerate()) {
        let step = unzigzag(reader.number()?);
        let ordinal = ordinals.last().map_or(0, |last| i64::from(*last)).saturating_add(step);
        let run = reader.add_run(*rows)?;
        let newest_ns = usize::try_from(ordinal).ok().and_then(|ordinal| newest_ns.get_mut(ordinal));
        let is_in_order = |newest_ns: &&mut i64| (position == 0 || step > 0) && **newest_ns <= run.min_ns;
        *newest_ns.filter(is_in_order).ok_or_else(|| corrupt("a run is out of order"))? = run.max_ns;
        ordinals.push(ordinal as u32);
    }
    Ok(ordinals)
}

/// Returns the end of the runs of each stream, and the positions of the runs by stream. All `ordinals` are below `stream_count`.
fn sort_by_stream(ordinals: &[u32], stream_count: u32) -> (Vec<u32>, Vec<u32>) {
    // Counting sort: `ends` has first the lengths, then the starts, which move to the ends as runs are inserted.
    let mut ends = vec![0u32; stream_count as usize];
    ordinals.iter().for_each(|ordinal| ends[*ordinal as usize] += 1);
    let mut sum = 0;
    for end in &mut ends {
        sum += std::mem::replace(end, sum);
    }
    let mut by_stream = vec![0; ordinals.len()];
    for (position, ordinal) in (0..).zip(ordinals) {
        let end = &mut ends[*ordinal as usize];
        by_stream[*end as usize] = position;
        *end += 1;
    }
    (ends, by_stream)
}
