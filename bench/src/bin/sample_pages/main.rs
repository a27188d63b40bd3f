//! Sizes and speeds of sample pages, on generated series and on scrapes from files:
//! `cargo x bench --sample-pages [DIRECTORY...]`.
//!
//! A directory has the scrapes of one target in the Prometheus text format. A file is named after the time of its scrape,
//! such as `1795275005256.txt` (Unix milliseconds). Pages have runs of 60 to 480 samples, of as many series as fit. Speeds
//! are per CPU second of this thread on Linux, and per second of wall time elsewhere.

mod generate;
mod scrapes;

use model::sample::float_body;
use model::{LabelsRef, Projection, RowColumns, RowRef, ScanStats, Signal, TimeRange};
use page::{BodyEncoding, RunSlice, ScanRequest, SealedPage};
use std::time::Instant;

/// Unix nanoseconds and values of one series.
pub type Series = Vec<(i64, f64)>;

/// Number of scans per measurement.
const SCANS: u32 = 20;

/// CPU seconds of this thread; wall time since `start` where the system does not count them.
fn cpu_seconds(start: Instant) -> f64 {
    let schedule = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    let on_cpu_ns = schedule.split(' ').next().and_then(|field| field.parse::<f64>().ok());
    on_cpu_ns.map_or_else(|| start.elapsed().as_secs_f64(), |ns| ns / 1e9)
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!(
        "{:28} {:>4} | {:>7} {:>6} {:>6} {:>6} {:>6} | {:>6} {:>6} | {:>6} {:>6} {:>6}",
        "series",
        "rows",
        "B/row",
        "times",
        "heads",
        "planes",
        "entry",
        "text",
        "gain",
        "seal",
        "all",
        "one run"
    );
    let mut data_sets = vec![("generated".to_owned(), generate::series())];
    for directory in std::env::args().skip(1) {
        data_sets.push((directory.clone(), scrapes::read(std::path::Path::new(&directory))?));
    }
    for (name, series) in &data_sets {
        for run_rows in [60, 120, 240, 480] {
            measure(name, series, run_rows)?;
        }
    }
    Ok(())
}

/// Splits series into runs of `run_rows` samples, and groups the runs of one time range into pages.
fn pages(series: &[Series], run_rows: usize) -> Vec<Vec<RowColumns>> {
    let longest = series.iter().map(Vec::len).max().unwrap_or(0);
    let mut out = Vec::new();
    // The last time range is left out if it is shorter: its pages would distort the average.
    for start in (0..longest).step_by(run_rows).filter(|start| start + run_rows <= longest) {
        let mut page = Vec::new();
        let mut rows = 0;
        for run in series.iter().filter_map(|all| all.get(start..all.len().min(start + run_rows))) {
            if rows + run.len() > page::PAGE_ROWS_MAX {
                out.push(std::mem::take(&mut page));
                rows = 0;
            }
            if !run.is_empty() {
                rows += run.len();
                page.push(columns(run));
            }
        }
        out.push(page);
    }
    out
}

fn columns(run: &[(i64, f64)]) -> RowColumns {
    let bodies: Vec<[u8; 9]> = run.iter().map(|(_, value)| float_body(*value)).collect();
    let rows = run.iter().zip(&bodies);
    RowColumns::from_rows(rows.map(|((ts_ns, _), body)| RowRef {
        ts_ns: *ts_ns,
        body,
        metadata: LabelsRef::EMPTY,
    }))
}

/// Seals and scans all pages, and prints sizes and times per sample.
fn measure(name: &str, series: &[Series], run_rows: usize) -> Result<(), Box<dyn std::error::Error>> {
    let started = Instant::now();
    let mut rows = 0;
    let mut runs = 0;
    let mut stored = [0u64; 4];
    let mut text = 0;
    let mut seconds = [0.0; 3];
    for page in pages(series, run_rows) {
        let slices: Vec<RunSlice<'_>> = page.iter().map(|rows| RunSlice::new(rows, 0..rows.len())).collect();
        text += page::seal_as(Signal::Sample, &slices, BodyEncoding::Text)?.page.body_len();
        let before = cpu_seconds(started);
        let sealed = (0..4).map(|_| page::seal(Signal::Sample, &slices)).next_back();
        let sealed = sealed.ok_or("no page")??;
        seconds[0] += (cpu_seconds(started) - before) / 4.0;
        rows += sealed.page.rows();
        runs += slices.len();
        for section in sealed.page.sections() {
            let column = match section.tag.number() {
                1 => 0,
                12 => 1,
                13 => 2,
                _ => 3,
            };
            stored[column] += u64::from(section.stored_len);
        }
        let mut entry = Vec::new();
        sealed.page.put(&mut entry);
        stored[3] += entry.len() as u64;
        let all: Vec<u32> = (0..slices.len() as u32).collect();
        seconds[1] += scan(&sealed, &all)?;
        seconds[2] += scan(&sealed, &[slices.len() as u32 / 2])?;
    }
    if rows == 0 {
        return Ok(());
    }
    let per_row = |bytes: u64| bytes as f64 / rows as f64;
    let ns_per_row = |measurement: usize| seconds[measurement] * 1e9 / rows as f64;
    let total: u64 = stored.iter().sum();
    println!(
        "{:28} {:>4} | {:7.3} {:6.3} {:6.3} {:6.3} {:6.3} | {:6.3} {:6.2} | {:6.1} {:6.1} {:6.2} ns/row",
        name.rsplit('/').next().unwrap_or(name),
        rows as usize / runs,
        per_row(total),
        per_row(stored[0]),
        per_row(stored[1]),
        per_row(stored[2]),
        per_row(stored[3]),
        per_row(text),
        text as f64 / total as f64,
        ns_per_row(0),
        ns_per_row(1),
        ns_per_row(2),
    );
    Ok(())
}

/// CPU seconds of one scan of the selected runs.
fn scan(sealed: &SealedPage, selected: &[u32]) -> Result<f64, base::Error> {
    let request = ScanRequest::new(TimeRange::ALL, &[], Projection::ALL);
    let started = Instant::now();
    let before = cpu_seconds(started);
    for _ in 0..SCANS {
        sealed.page.scan(std::slice::from_ref(&sealed.body), selected, &request, &ScanStats::default())?;
    }
    Ok((cpu_seconds(started) - before) / f64::from(SCANS))
}
