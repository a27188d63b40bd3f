//! Sizes and speeds of span pages on generated traces: `cargo x bench --span-pages`.
//!
//! - `wide`: 20 services that call each other, with 10 to 40 spans per trace.
//! - `shop`: requests to a web shop, with the services, scopes and attributes of the OpenTelemetry demo.
//!
//! The traces are split into pages as in a block of the store. Speeds are per CPU second of this thread on Linux, and per
//! second of wall time elsewhere.

mod random;
mod shop;
mod trace;
mod wide;

use base::Result;
use model::{Predicate, Projection, RowColumns, ScanStats, Signal, TimeRange};
use page::{BodyEncoding, Page, RunSlice, ScanRequest, SealedPage};
use std::time::Instant;
use trace::{Trace, streams};

/// Number of scans per measurement.
const ROUNDS: u32 = 10;
/// Columns whose bytes per span are printed: a name, and the tag numbers of its sections.
const COLUMNS: [(&str, &[u16]); 13] = [
    ("times", &[1]),
    ("lengths", &[2]),
    ("text", &[6]),
    ("trace ids", &[15]),
    ("trace numbers", &[16]),
    ("span ids", &[17]),
    ("parents", &[18]),
    ("parent ids", &[19]),
    ("durations", &[20]),
    ("forms", &[21]),
    ("form numbers", &[22]),
    ("extras", &[23]),
    ("extra numbers", &[24]),
];

/// CPU seconds of this thread; wall time since `start` where the system does not count them.
fn cpu_seconds(start: Instant) -> f64 {
    let schedule = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    let on_cpu_ns = schedule.split(' ').next().and_then(|field| field.parse::<f64>().ok());
    on_cpu_ns.map_or_else(|| start.elapsed().as_secs_f64(), |ns| ns / 1e9)
}

/// Runs `work` `rounds` times, and returns the CPU seconds of one run.
fn average_seconds(rounds: u32, mut work: impl FnMut() -> Result<()>) -> Result<f64> {
    let started = Instant::now();
    let before = cpu_seconds(started);
    (0..rounds).try_for_each(|_| work())?;
    Ok((cpu_seconds(started) - before) / f64::from(rounds))
}

fn main() -> Result<()> {
    for (name, traces) in [("wide", wide::traces(3000)), ("shop", shop::traces(4000))] {
        let spans: usize = traces.iter().map(|trace| trace.len()).sum();
        println!("\n{name}: {} traces, {:.1} spans each", traces.len(), spans as f64 / traces.len() as f64);
        let streams = streams(&traces);
        for encoding in [BodyEncoding::Text, BodyEncoding::Smallest] {
            measure(&traces, &streams, encoding)?;
        }
    }
    Ok(())
}

/// Splits streams into pages, each with as many rows as fit.
fn pages(streams: &[RowColumns]) -> Vec<Vec<RunSlice<'_>>> {
    let mut out = Vec::new();
    let mut page = Vec::new();
    let mut bytes = 0;
    let mut rows = 0;
    for stream in streams {
        let mut start = 0;
        while start < stream.len() {
            let rest = RunSlice::new(stream, start..stream.len());
            let end = rest.fitting_end(bytes, rows);
            if end == start {
                out.push(std::mem::take(&mut page));
                (bytes, rows) = (0, 0);
                continue;
            }
            let slice = RunSlice::new(stream, start..end);
            bytes += slice.raw_bytes();
            rows += end - start;
            page.push(slice);
            start = end;
        }
    }
    out.push(page);
    out
}

/// Seals and scans all pages, and prints sizes and times per span.
fn measure(traces: &[Trace], streams: &[RowColumns], encoding: BodyEncoding) -> Result<()> {
    let mut rows = 0;
    let mut runs = 0;
    let mut stored = 0;
    let mut column_bytes = [0u64; COLUMNS.len()];
    let mut seal = 0.0;
    let mut read = [0.0; 2];
    let mut sealed_pages = Vec::new();
    let pages = pages(streams);
    for slices in &pages {
        let mut last = None;
        seal += average_seconds(3, || {
            last = Some(page::seal_as(Signal::Span, slices, encoding)?);
            Ok(())
        })?;
        let Some(sealed) = last else { continue };
        rows += sealed.page.rows();
        runs += slices.len();
        stored += stored_bytes(&sealed);
        for (sum, (_, tags)) in column_bytes.iter_mut().zip(COLUMNS) {
            *sum += section_bytes(&sealed.page, tags);
        }
        let bodies = Projection { body: true, metadata: false };
        for (seconds, projection) in read.iter_mut().zip([Projection::ALL, bodies]) {
            let request = ScanRequest::new(TimeRange::ALL, &[], projection);
            *seconds += average_seconds(ROUNDS, || scan(&sealed, &request).map(drop))?;
        }
        sealed_pages.push(sealed);
    }
    let per_row = |bytes: u64| bytes as f64 / rows as f64;
    println!("{encoding:?}: {} pages, {:.0} spans per page", pages.len(), rows as f64 / pages.len() as f64);
    println!("  runs per page {:.1}, stored {:.2} B/span", runs as f64 / pages.len() as f64, per_row(stored));
    let bodies: u64 = column_bytes.iter().skip(2).sum();
    let named =
        COLUMNS.iter().zip(&column_bytes).map(|((name, _), bytes)| format!("{name} {:.2}", per_row(*bytes)));
    println!("  bodies {:.2}: {}", per_row(bodies), named.collect::<Vec<_>>().join(", "));
    let [all, bodies] = read.map(|seconds| seconds * 1e9 / rows as f64);
    println!("  ns/span: seal {:.0}, read {all:.0}, bodies {bodies:.0}", seal * 1e9 / rows as f64);
    look_up(traces, &sealed_pages)
}

/// Looks up 20 traces, each in all pages whose filter may contain its id.
fn look_up(traces: &[Trace], pages: &[SealedPage]) -> Result<()> {
    let ids_only = Projection { body: false, metadata: false };
    let bodies = Projection { body: true, metadata: false };
    for (name, projection) in [("all", Projection::ALL), ("bodies", bodies), ("no bodies", ids_only)] {
        let mut seconds = 0.0;
        let mut needed_bytes = 0;
        let mut page_scans = 0;
        let mut found = 0;
        let mut spans = 0;
        for trace in traces.iter().step_by(traces.len() / 20) {
            let Some(first) = trace.first() else { continue };
            let request =
                ScanRequest::new(TimeRange::ALL, &[Predicate::Key(first.span.trace_id)], projection);
            for page in pages {
                if page.page.may_match(&page.search, &request)? {
                    page_scans += 1;
                    needed_bytes += page
                        .page
                        .needed_ranges(&request)
                        .iter()
                        .map(|part| part.end - part.start)
                        .sum::<u64>();
                    found += scan(page, &request)?;
                    seconds += average_seconds(3, || scan(page, &request).map(drop))?;
                }
            }
            spans += trace.len();
        }
        let per_scan = |amount: f64| amount / f64::from(page_scans);
        println!(
            "  look-up, {name}: {found} of {spans} spans, {:.0} KiB and {:.0} us per page",
            per_scan(needed_bytes as f64 / 1024.0),
            per_scan(seconds * 1e6)
        );
    }
    Ok(())
}

/// Stored bytes of the sections with these tag numbers.
fn section_bytes(page: &Page, tags: &[u16]) -> u64 {
    let sections = page.sections().iter().filter(|section| !section.tag.in_search());
    sections.filter(|s| tags.contains(&s.tag.number())).map(|s| u64::from(s.stored_len)).sum()
}

/// Bytes of a page with its directory entry and filters.
fn stored_bytes(sealed: &SealedPage) -> u64 {
    let mut entry = Vec::new();
    sealed.page.put(&mut entry);
    sealed.page.body_len() + sealed.page.search_len() + entry.len() as u64
}

/// Scans all runs of a page, and returns the number of rows found.
fn scan(sealed: &SealedPage, request: &ScanRequest) -> Result<usize> {
    let all: Vec<u32> = (0..sealed.page.run_rows().len() as u32).collect();
    let body = std::slice::from_ref(&sealed.body);
    let runs = sealed.page.scan(body, &all, request, &ScanStats::default())?;
    Ok(runs.iter().map(|(_, rows)| rows.len()).sum())
}
