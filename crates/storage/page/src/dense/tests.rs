use super::*;
use crate::codec::Codec;
use crate::page::{Page, PageKind};
use crate::rows::SealOptions;
use crate::rows::{BodyEncoding, RunSlice};
use crate::scan_request::ScanRequest;
use crate::sealed::{SealedPage, seal_with};
use crate::section::{PageBody, SectionWriter};
use crate::untrusted::decode_untrusted;
use base::unit::{DAY_NS, HOUR_NS, SECOND_NS};
use bytes::Bytes;
use model::fields::{LineFormat, PatternPiece};
use model::go_regex::GoRegex;
use model::{
    FieldProjection, Labels, LineFilter, Needle, Predicate, Projection, Reduction, RowColumns, RowRef,
    ScanStats, TimeRange, varint,
};
use proptest::prelude::*;
use std::path::Path;

/// A minute before midnight in UTC, so that clocks start again.
const START_NS: i64 = 19_700 * DAY_NS - 60 * SECOND_NS;
const FORMATS: usize = 9;

fn random(kind: u64, number: u64) -> u64 {
    xxhash_rust::xxh3::xxh3_64_with_seed(&number.to_le_bytes(), kind)
}

/// Time of day, and all nine digits of the fraction.
fn clock(ns: i64) -> (String, String) {
    let seconds = ns.rem_euclid(DAY_NS) / SECOND_NS;
    let hours = seconds / 3600;
    let minutes = seconds / 60 % 60;
    (format!("{hours:02}:{minutes:02}:{:02}", seconds % 60), format!("{:09}", ns.rem_euclid(SECOND_NS)))
}

/// Line `n` in one of the [`FORMATS`].
fn line(format: usize, n: u64, ts_ns: i64, trace: &str, span: &str) -> String {
    let (utc, fraction) = clock(ts_ns);
    // The program has another time zone, and has read its clock a little earlier.
    let (local, local_fraction) = clock(ts_ns + 8 * HOUR_NS - (random(1, n) % 900_000) as i64);
    let ms = &local_fraction[..3];
    let trimmed = fraction.trim_end_matches('0');
    let message =
        ["[pay][Order 17 paid]", "[find][Seat(a=1, b=2) at 09:00:00]", "Failed: bad 500"][n as usize % 3];
    match format {
        0 => format!(
            r#"{{"log":"{local}.{ms} INFO T: {trace} S: {span} {message}\n","time":"2023-12-08T{utc}.{trimmed}Z"}}"#
        ),
        1 => format!("{local},{ms} INFO {message}"),
        2 => format!(r#"{{"ts":{ts_ns},"msg":"{message}"}}"#),
        3 => format!("ts={}.{} status={}", ts_ns / SECOND_NS, &fraction[..6], 200 + random(2, n) % 5),
        4 => format!("level=info trace_id={trace} span_id={span} took={}ms", random(3, n) % 900),
        5 => format!(r#"time="2023-12-08 {local},{ms}+08:00" parent="00-{trace}-{span}-01""#),
        6 => format!("{} done", clock(random(4, n) as i64).0),
        7 => format!("id=x{trace} {} {span}{span} 24:00:00 {utc}.{fraction}1", trace.to_uppercase()),
        _ => String::new(),
    }
}

/// Rows of which number `n` has the format `format_of(n)`. Each `gap`th has no metadata.
fn rows(count: u64, gap: u64, format_of: impl Fn(u64) -> usize) -> RowColumns {
    let mut ts_ns = START_NS;
    let row = |n: u64| {
        ts_ns += (random(5, n) % 400_000_000) as i64;
        let trace = format!("{:016x}{:016x}", random(6, n / 8), random(7, n / 8));
        let span = format!("{:016x}", random(8, n / 2));
        let pairs = [("span_id", span.as_str()), ("trace_id", trace.as_str())];
        let metadata = if n % gap == gap - 1 { Labels::default() } else { Labels::from_pairs(pairs) };
        (ts_ns, line(format_of(n), n, ts_ns, &trace, &span), metadata)
    };
    let rows: Vec<_> = (0..count).map(row).collect();
    RowColumns::from_rows(rows.iter().map(|(ts_ns, text, metadata)| RowRef {
        ts_ns: *ts_ns,
        body: text.as_bytes(),
        metadata: metadata.as_ref(),
    }))
}

/// Seals `rows` as two runs, of which the second is the older one.
fn seal(rows: &RowColumns, encoding: BodyEncoding, is_dense: bool) -> SealedPage {
    let slices = [rows.len() / 3..rows.len(), 0..rows.len() / 3].map(|range| RunSlice::new(rows, range));
    seal_with(Signal::Line, &slices, SealOptions { encoding, is_dense, ..SealOptions::default() }).unwrap()
}

/// Times and texts that a scan returns from only the bytes that the page asks for.
fn scan(page: &Page, body: &Bytes, runs: &[u32], request: &ScanRequest) -> Vec<(i64, Vec<u8>)> {
    let part = |range: std::ops::Range<u64>| body.slice(range.start as usize..range.end as usize);
    let parts: Vec<Bytes> = page.needed_ranges(request).into_iter().map(part).collect();
    let mut found = Vec::new();
    for (_, rows) in page.scan(&parts, runs, request, &ScanStats::default()).unwrap() {
        found.extend(rows.into_plain().rows().map(|row| (row.ts_ns, row.body.to_vec())));
    }
    found.sort();
    found
}

fn naive_scan(rows: &RowColumns, is_match: impl Fn(usize, &[u8]) -> bool) -> Vec<(i64, Vec<u8>)> {
    let matching = rows.rows().enumerate().filter(|(at, row)| is_match(*at, row.body));
    let mut found: Vec<_> = matching.map(|(_, row)| (row.ts_ns, row.body.to_vec())).collect();
    found.sort();
    found
}

fn search(needle: Needle) -> ScanRequest {
    let filter = Predicate::Line(LineFilter { negated: false, any: vec![needle] });
    ScanRequest::new(TimeRange::ALL, &[filter], Projection { body: true, metadata: false })
}

/// Encodings of the references of a page, sorted.
fn references(sealed: &SealedPage) -> String {
    let columns = sealed.page.describe(&sealed.body).unwrap().columns;
    let mut encodings: Vec<&str> = columns.iter().map(|column| column.encoding).collect();
    encodings.retain(|encoding| ["metadata", "time"].contains(encoding));
    encodings.sort_unstable();
    encodings.join(" ")
}

#[test]
fn times_and_ids_of_rows_are_stored_once() {
    let expected = [
        (0, "metadata metadata time time"),
        (1, "time"),
        (2, "time"),
        (3, "time"),
        (4, "metadata metadata"),
        (5, "metadata metadata time"),
    ];
    for (format, expected) in expected {
        let rows = rows(900, u64::MAX, |_| format);
        let [usual, dense] = [false, true].map(|is_dense| seal(&rows, BodyEncoding::Smallest, is_dense));
        assert!(references(&dense).starts_with(expected), "format {format}: {}", references(&dense));
        assert_eq!(dense.page.kind(), PageKind::LineReferences);
        assert!(dense.page.is_dense() && !usual.page.is_dense());
        let usual_bytes = usual.body.len();
        let dense_bytes = dense.body.len();
        assert!(dense_bytes + 500 < usual_bytes, "format {format}: {dense_bytes} of {usual_bytes} bytes");
    }
}

#[test]
fn times_that_do_not_follow_their_rows_are_no_references() {
    let dense = seal(&rows(900, u64::MAX, |_| 6), BodyEncoding::Columns, true);
    assert_eq!((dense.page.kind(), references(&dense).as_str()), (PageKind::LineColumns, ""));
    assert!(dense.page.is_dense());
}

#[test]
fn fields_of_references_are_those_of_usual_columns() {
    let text = |text: &str| PatternPiece::Text(text.as_bytes().into());
    let pattern = [PatternPiece::Capture(Some("clock".into())), text(" INFO "), PatternPiece::Capture(None)];
    let cases = [
        (0, LineFormat::Json, "time"),
        (1, LineFormat::Pattern(pattern.into()), "clock"),
        (3, LineFormat::Logfmt, "ts"),
        (4, LineFormat::Logfmt, "span_id"),
    ];
    for (format, parser, name) in cases {
        let fields = Some(FieldProjection::new(parser, vec![name.to_owned()]));
        let request = ScanRequest::new(TimeRange::ALL, &[], Projection { body: true, metadata: false })
            .with_reduction(Some(Reduction { fields, ..Reduction::default() }.into()));
        let rows = rows(300, u64::MAX, |_| format);
        let [usual, dense] = [false, true].map(|is_dense| {
            let SealedPage { page, body, .. } = seal(&rows, BodyEncoding::Columns, is_dense);
            assert_eq!(page.kind() == PageKind::LineReferences, is_dense);
            scan(&page, &body, &[0, 1], &request)
        });
        assert_eq!(dense, usual, "format {format}");
        assert_ne!(dense, naive_scan(&rows, |_, _| true), "format {format}: the other fields are left out");
    }
}

#[test]
fn lines_with_too_many_templates_become_a_table_of_references() {
    let word =
        |n: u64| -> String { (0..9).map(|at| char::from(b'g' + (random(at, n) % 20) as u8)).collect() };
    let row = |n: u64| {
        let ts_ns = START_NS + (n * 1_000_000 + random(12, n) % 1_000_000) as i64;
        let (clock, fraction) = clock(ts_ns);
        (ts_ns, format!("{clock}.{fraction} {}", word(n / 2)))
    };
    let lines: Vec<_> = (0..400).map(row).collect();
    let metadata = model::LabelsRef::EMPTY;
    let rows = RowColumns::from_rows(lines.iter().map(|(ts_ns, text)| RowRef {
        ts_ns: *ts_ns,
        body: text.as_bytes(),
        metadata,
    }));
    let [usual, dense] = [false, true].map(|is_dense| seal(&rows, BodyEncoding::Columns, is_dense));
    assert_eq!((usual.page.kind(), dense.page.kind()), (PageKind::Text, PageKind::LineReferences));
    let request = search(Needle::text(&lines[77].1.as_bytes()[12..]));
    assert!(dense.page.may_match(&dense.search, &request).unwrap());
    assert_eq!(scan(&dense.page, &dense.body, &[0, 1], &request), naive_scan(&rows, |at, _| at == 77));
}

/// Rows with these lines, a second apart.
fn rows_of(lines: &[String]) -> RowColumns {
    RowColumns::from_rows((0..).zip(lines).map(|(n, text)| RowRef {
        ts_ns: START_NS + n * SECOND_NS,
        body: text.as_bytes(),
        metadata: model::LabelsRef::EMPTY,
    }))
}

#[test]
fn the_id_of_a_request_is_stored_once_for_all_modules() {
    const REQUESTS: u64 = 600;
    let id = |request: u64| {
        let hex = format!("{:016x}{:016x}", random(13, request), random(14, request));
        format!("req-{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
    };
    let modules = ["auth", "policy", "quota", "wsgi", "store"];
    let line = |n: u64| format!("DEBUG app.{} [{}] done", modules[n as usize % 5], id(n / 5));
    let rows = rows_of(&Vec::from_iter((0..5 * REQUESTS).map(line)));
    let [usual, dense] = [false, true].map(|is_dense| seal(&rows, BodyEncoding::Columns, is_dense));
    let columns = usual.page.describe(&usual.body).unwrap().columns;
    assert_eq!(Vec::from_iter(columns.iter().map(|column| column.distinct)), [Some(REQUESTS as u32)]);
    // Indexes in byte planes take over a byte a request, and move-to-front codes nearly nothing.
    assert!(dense.body.len() + 600 < usual.body.len(), "{} of {}", dense.body.len(), usual.body.len());
    for needle in [id(77), id(599)[9..30].to_owned()] {
        let request = search(Needle::text(needle.as_bytes()));
        let expected = naive_scan(&rows, |_, text| memchr::memmem::find(text, needle.as_bytes()).is_some());
        assert_eq!((expected.len(), scan(&dense.page, &dense.body, &[0, 1], &request)), (5, expected));
    }
}

#[test]
fn times_are_references_also_if_only_some_rows_have_one() {
    let rows = rows(4000, u64::MAX, |n| if random(15, n).is_multiple_of(3) { 8 } else { 1 });
    let dense = seal(&rows, BodyEncoding::Columns, true);
    assert_eq!(references(&dense), "time time", "the seconds and the milliseconds");
    assert_eq!(scan(&dense.page, &dense.body, &[0, 1], &ScanRequest::all()), naive_scan(&rows, |_, _| true));
}

#[test]
fn sections_are_compressed_with_more_effort() {
    let rows = rows(900, u64::MAX, |_| 0);
    let [usual, dense] = [false, true].map(|is_dense| seal(&rows, BodyEncoding::Text, is_dense));
    assert_eq!((dense.page.kind(), &dense.search[..16]), (PageKind::Text, &usual.search[..16]));
    assert!(dense.body.len() < usual.body.len(), "{} of {} bytes", dense.body.len(), usual.body.len());
}

/// The file must always be readable. If the encoder changes, keep it and add a new one.
#[test]
fn golden_page() {
    let rows = rows(600, u64::MAX, |n| [0, 0, 2, 5][n as usize % 4]);
    let sealed = seal(&rows, BodyEncoding::Columns, true);
    let mut entry = Vec::new();
    let mut written = Vec::new();
    sealed.page.put(&mut entry);
    for part in [&entry, &sealed.body[..], &sealed.search] {
        varint::put_bytes(&mut written, part);
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/dense/golden-references-v2.page");
    if std::env::var_os("TREFOIL_WRITE_GOLDEN").is_some() {
        std::fs::write(&path, &written).unwrap();
    }
    let golden = std::fs::read(path).unwrap();
    assert!(written == golden, "what is written now differs from the golden file");
    for mut rest in [include_bytes!("golden-references-v1.page").as_slice(), &golden] {
        let page = Page::take(&mut varint::take_bytes(&mut rest).unwrap()).unwrap();
        let body = Bytes::copy_from_slice(varint::take_bytes(&mut rest).unwrap());
        assert_eq!(page.kind(), PageKind::LineReferences);
        assert_eq!(scan(&page, &body, &[0, 1], &ScanRequest::all()), naive_scan(&rows, |_, _| true));
    }
}

/// Directory entry and body of a page whose sections are not compressed, so that damage reaches their decoders.
fn uncompressed(SealedPage { page, body, .. }: &SealedPage) -> Vec<u8> {
    let sections = page.sections();
    let run_rows = page.run_rows();
    let parts = std::slice::from_ref(body);
    let body = PageBody { sections, run_rows, starts: &[0], parts, has_checksums: true, cache: None };
    let mut plain = SectionWriter::default();
    for section in sections.iter().filter(|section| !section.tag.in_search()) {
        let (codec, bytes) = match section.codec {
            Codec::Zstd => (Codec::None, body.decoded(section.tag).unwrap().unwrap()),
            codec => (codec, body.required(section.tag).unwrap().1.to_vec()),
        };
        let store = |out: &mut Vec<u8>| {
            out.extend_from_slice(&bytes);
            Ok(codec)
        };
        plain.add(section.tag, section.raw_len as usize, store).unwrap();
    }
    let mut bytes = Vec::new();
    Page { sections: plain.sections, ..page.clone() }.put(&mut bytes);
    [bytes, plain.bytes].concat()
}

#[test]
fn damaged_references_cause_no_panic() {
    let sealed = seal(&rows(120, u64::MAX, |n| [0, 2][n as usize % 2]), BodyEncoding::Columns, true);
    assert!(references(&sealed).contains("metadata time"), "{}", references(&sealed));
    let intact = uncompressed(&sealed);
    for round in 0..300 {
        let mut bytes = intact.clone();
        // Templates and streams are at the end.
        let at = bytes.len() - 1 - random(9, round) as usize % (bytes.len() / 3);
        bytes[at] = random(10, round) as u8;
        decode_untrusted(&bytes);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]

    #[test]
    fn scans_and_filters_agree_with_the_rows(
        formats in prop::collection::vec(0..FORMATS, 1..4),
        count in 100u64..260,
        gap in prop_oneof![3 => Just(u64::MAX), 1 => 1u64..90],
        parts in prop::collection::vec((any::<usize>(), any::<usize>(), 1usize..40), 6),
    ) {
        let rows = rows(count, gap, |n| formats[random(11, n) as usize % formats.len()]);
        let SealedPage { page, body, search: filters, .. } = seal(&rows, BodyEncoding::Columns, true);
        let of_older_run = naive_scan(&rows, |at, _| at < rows.len() / 3);
        prop_assert_eq!(scan(&page, &body, &[1], &ScanRequest::all()), of_older_run);
        for (row, start, len) in parts {
            let text = rows.rows().nth(row % rows.len()).unwrap().body;
            let start = start % text.len().max(1);
            let part = std::str::from_utf8(&text[start..text.len().min(start + len)]).unwrap();
            let request = search(Needle::text(part.as_bytes()));
            let expected = naive_scan(&rows, |_, text| memchr::memmem::find(text, part.as_bytes()).is_some());
            prop_assert!(page.may_match(&filters, &request).unwrap(), "{}", part);
            prop_assert_eq!(scan(&page, &body, &[0, 1], &request), expected, "{}", part);
            let escaped: Vec<String> = part.to_uppercase().bytes().map(|byte| format!("\\x{byte:02x}")).collect();
            let regex = GoRegex::new(&format!("(?i){}", escaped.concat())).unwrap();
            let expected = naive_scan(&rows, |_, text| regex.is_match(text));
            prop_assert_eq!(scan(&page, &body, &[0, 1], &search(Needle::Regex(regex.into()))), expected, "{}", part);
        }
    }

    #[test]
    fn offsets_restore_any_ticks(row_ns: i64, ticks: u64, stored in (0u8..=9, 0u8..2, 0u8..20)) {
        let Some(format) = crate::line::TimeFormat::from_bytes(stored.into()) else { return Ok(()) };
        prop_assert_eq!(format.bytes(), <[u8; 3]>::from(stored));
        let valid = ticks % format.period();
        prop_assert_eq!(format.ticks()(row_ns, format.offset()(row_ns, valid)), valid);
        prop_assert!(format.ticks()(row_ns, ticks) < format.period());
    }
}
