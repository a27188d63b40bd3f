//! Compares text pages and column pages: size, and speed of sealing, reading and searching.
//!
//! `cargo x bench --line-pages DIRECTORY [NEEDLE]` measures generated lines and the
//! `*.log` files of a directory. The lines of a file are repeated with other digits until they fill two
//! pages.
//!
//! Speeds are per CPU second of the measuring thread (on Linux), so that a busy host disturbs little.

mod word_filter;

use bench::page_lines;
use model::filter::Needle;
use model::{LineFilter, Predicate, Projection, RowColumns, ScanStats, TimeRange};
use page::{BodyEncoding, PageKind, RunSlice, ScanRequest, SealedPage};
use std::time::Instant;
use word_filter::FilteredPages;

/// CPU seconds of this thread; wall time since `start` where the system does not count these.
fn cpu_seconds(start: Instant) -> f64 {
    let schedule = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    let on_cpu_ns = schedule.split(' ').next().and_then(|field| field.parse::<f64>().ok());
    on_cpu_ns.map_or_else(|| start.elapsed().as_secs_f64(), |ns| ns / 1e9)
}

/// Scans for each request. A single one may take only microseconds.
const SCANS: u32 = 20;
/// Bytes of lines of each format.
const TEXT_BYTES: usize = 4 << 20;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments = std::env::args().skip(1);
    let directory = arguments.next().ok_or("measure DIRECTORY [NEEDLE]")?;
    let needle = arguments.next().unwrap_or_else(|| "no line has this".to_owned());
    let mut files: Vec<_> =
        std::fs::read_dir(directory)?.filter_map(|entry| Some(entry.ok()?.path())).collect();
    files.sort();
    println!(
        "{:16} {:7} | ratio: all, text | seal, read MB/s | ns/KiB: absent, id, word, (?i)regex | % of stored: filter, word filter",
        "lines", "kind"
    );
    let mut pages = FilteredPages::new();
    for file in files.iter().filter(|file| file.extension().is_some_and(|e| e == "log")) {
        let name = file.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        compare(&name, page_lines::repeat(&std::fs::read(file)?, TEXT_BYTES), &needle, &mut pages)?;
    }
    for (name, generate_line) in page_lines::GENERATORS {
        let lines = page_lines::generate(TEXT_BYTES, |random, ms| generate_line(random, ms).into_bytes());
        compare(name, lines, &needle, &mut pages)?;
    }
    pages.print_build_time();
    Ok(pages.print_false_positives()?)
}

/// Sums over the pages of one format.
#[derive(Default)]
struct Measurement {
    raw_bytes: u64,
    /// Stored bytes of lines, without timestamps and filters.
    text_bytes: u64,
    stored_bytes: u64,
    /// Stored bytes of id filters, and of the other sections in the search region.
    filter_bytes: [u64; 2],
    /// Number of text pages, and of column pages.
    page_counts: [u32; 2],
    /// CPU seconds to seal the pages, and for a scan with each request.
    seconds: [f64; 6],
}

impl Measurement {
    fn print(&self, name: &str, kind: &str) {
        let ratio = |stored: u64| self.raw_bytes as f64 / stored as f64;
        let share = |at: usize| 100.0 * self.filter_bytes[at] as f64 / self.stored_bytes as f64;
        let speed = |at: usize| self.raw_bytes as f64 / 1e6 / self.seconds[at];
        let per_kib = |at: usize| self.seconds[at] * 1e9 / (self.raw_bytes as f64 / 1024.0);
        println!(
            "{name:16} {kind:7} | {:6.2} {:6.2} | {:5.0} {:5.0} | {:5.0} {:5.0} {:5.0} {:5.0} | {:5.2} {:5.2} {:?}",
            ratio(self.stored_bytes),
            ratio(self.text_bytes),
            speed(0),
            speed(1),
            per_kib(2),
            per_kib(3),
            per_kib(4),
            per_kib(5),
            share(0),
            share(1),
            self.page_counts,
        );
    }
}

fn compare(
    name: &str,
    rows: RowColumns,
    needle: &str,
    pages: &mut FilteredPages,
) -> Result<(), Box<dyn std::error::Error>> {
    for (kind, choice) in [
        ("text", BodyEncoding::Text),
        ("columns", BodyEncoding::Columns),
        ("cheaper", BodyEncoding::Smallest),
    ] {
        measure(&rows, choice, needle)?.print(name, kind);
    }
    let mut from = 0;
    while from < rows.len() {
        let end = RunSlice::new(&rows, from..rows.len()).fitting_end(0, 0).max(from + 1);
        let part = rows.slice(from..end);
        let piece = RunSlice::new(&part, 0..part.len());
        let sealed = page::seal(model::Signal::Line, &[piece])?;
        pages.add(&part, sealed);
        from = end;
    }
    Ok(())
}

fn measure(
    rows: &RowColumns,
    choice: BodyEncoding,
    needle: &str,
) -> Result<Measurement, Box<dyn std::error::Error>> {
    let line = rows.row(rows.len() / 3).body;
    let longest_word =
        line.split(|byte| !byte.is_ascii_alphanumeric()).max_by_key(|word| word.len()).unwrap_or(line);
    let mut measurement = Measurement::default();
    let started = Instant::now();
    let mut from = 0;
    while from < rows.len() {
        let end = RunSlice::new(rows, from..rows.len()).fitting_end(0, 0).max(from + 1);
        let piece = RunSlice::new(rows, from..end);
        measurement.raw_bytes += piece.raw_bytes();
        let before = cpu_seconds(started);
        let sealed = page::seal_as(model::Signal::Line, &[piece], choice)?;
        measurement.seconds[0] += cpu_seconds(started) - before;
        measurement.page_counts[usize::from(sealed.page.kind() == PageKind::LineColumns)] += 1;
        for section in sealed.page.sections() {
            measurement.stored_bytes += u64::from(section.stored_len);
            let number = section.tag.number();
            if section.tag.in_search() {
                measurement.filter_bytes[usize::from(number > 1)] += u64::from(section.stored_len);
                continue;
            }
            // Sections of lines: TEXT to SMALL, and LONG.
            if (6..=10).contains(&number) || number >= 128 {
                measurement.text_bytes += u64::from(section.stored_len);
            }
        }
        let predicate = |needle| Predicate::Line(LineFilter { negated: false, any: vec![needle] });
        let regex = model::go_regex::GoRegex::new("(?i)exception|refused")?;
        let requests = [
            vec![],
            vec![predicate(Needle::text(needle.as_bytes()))],
            vec![predicate(Needle::text(longest_word))],
            vec![predicate(Needle::text(b"error"))],
            vec![predicate(Needle::Regex(regex.into()))],
        ];
        for (at, predicates) in requests.iter().enumerate() {
            measurement.seconds[at + 1] += scan(&sealed, predicates)?;
        }
        from = end;
    }
    Ok(measurement)
}

fn scan(sealed: &SealedPage, predicates: &[Predicate]) -> Result<f64, base::Error> {
    let request = ScanRequest::new(TimeRange::ALL, predicates, Projection::ALL);
    let started = Instant::now();
    let before = cpu_seconds(started);
    for _ in 0..SCANS {
        sealed.page.scan(std::slice::from_ref(&sealed.body), &[0], &request, &ScanStats::default())?;
    }
    Ok((cpu_seconds(started) - before) / f64::from(SCANS))
}
