mod allocations;

use super::*;
use crate::rows::PAGE_BYTES;
use crate::scan_request::ScanRequest;
use crate::section::Tag;
use crate::untrusted::decode_untrusted;
use model::fields::LineFormat;
use model::{
    FieldProjection, Labels, LineFilter, Needle, Predicate, Projection, Reduction, RowColumns, RowRef,
    ScanStats, TimeRange, varint,
};
use proptest::prelude::*;
use std::fs;
use std::path::{Path, PathBuf};

fn lines(count: i64) -> RowColumns {
    let metadata =
        [Labels::from_pairs([("trace_id", "0af7651916cd43dd8448eb211c80319c")]), Labels::default()];
    let texts: Vec<String> = (0..count)
        .map(|n| match n % 3 {
            0 => format!("GET /api/items/{n} 200 {}ms", n % 17),
            1 => format!("level=error msg=\"connection refused\" id=4bf92f3577b34da6a3ce929d0e0e{n:04}"),
            _ => String::new(),
        })
        .collect();
    let rows = texts.iter().zip(0..).map(|(text, n)| RowRef {
        ts_ns: 1_700_000_000_000_000_000 + n * 250_000_000,
        body: text.as_bytes(),
        metadata: metadata[(n % 2) as usize].as_ref(),
    });
    RowColumns::from_rows(rows)
}

fn seal_runs(rows: &[RowColumns]) -> SealedPage {
    sealed_as(rows, BodyEncoding::Smallest)
}

fn sealed_as(rows: &[RowColumns], encoding: BodyEncoding) -> SealedPage {
    let slices: Vec<RunSlice<'_>> = rows.iter().map(|rows| RunSlice::new(rows, 0..rows.len())).collect();
    seal_as(Signal::Line, &slices, encoding).unwrap()
}

/// Content of a golden file: directory entry, body and filters, each with its length.
fn golden_content(sealed: &SealedPage) -> Vec<u8> {
    let mut entry = Vec::new();
    sealed.page.put(&mut entry);
    let mut out = Vec::new();
    for part in [&entry, &sealed.body[..], &sealed.search] {
        varint::put_bytes(&mut out, part);
    }
    out
}

fn scan_all(page: &Page, body: &Bytes) -> Result<Vec<(u32, RowColumns)>> {
    scan(page, body, &ScanRequest::all())
}

fn scan(page: &Page, body: &Bytes, request: &ScanRequest) -> Result<Vec<(u32, RowColumns)>> {
    let selected: Vec<u32> = (0..page.run_rows().len() as u32).collect();
    let runs = page.scan(std::slice::from_ref(body), &selected, request, &ScanStats::default())?;
    Ok(runs.into_iter().map(|(run, rows)| (run, rows.into_plain())).collect())
}

fn fields() -> ScanRequest {
    let fields = FieldProjection::new(LineFormat::Logfmt, vec!["msg".to_owned()]);
    ScanRequest::all().with_reduction(Some(Reduction { fields: Some(fields), ..Reduction::default() }.into()))
}

fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/sealed").join(name)
}

/// Reads a golden file, which must have the content `written`. With `TREFOIL_WRITE_GOLDEN` set, writes it first.
fn golden(name: &str, written: &[u8]) -> Vec<u8> {
    let path = path(name);
    if std::env::var_os("TREFOIL_WRITE_GOLDEN").is_some() {
        fs::write(&path, written).unwrap();
    }
    let golden = fs::read(&path).unwrap();
    assert!(written == golden, "what is written now differs from {name}");
    golden
}

/// The files must always be readable. If the encoder changes, keep them and add new ones.
#[test]
fn golden_pages() {
    let rows = [lines(40), lines(7)];
    assert_golden("golden-v4.page", &seal_runs(&rows), &rows);
    // Lengths are pco files.
    assert_reads(&fs::read(path("golden-v3.page")).unwrap(), &rows);
    // Times are pco files.
    assert_reads(&fs::read(path("golden-v2.page")).unwrap(), &rows);
    // There is no filter of words.
    assert_reads(&fs::read(path("golden-v1.page")).unwrap(), &rows);
    let rows = [lines(600), lines(7)];
    let sealed = seal_runs(&rows);
    assert_eq!(sealed.page.kind(), PageKind::LineColumns);
    assert_golden("golden-columns-v6.page", &sealed, &rows);
    // Lengths are pco files.
    assert_reads(&fs::read(path("golden-columns-v5.page")).unwrap(), &rows);
    // Times are pco files.
    assert_reads(&fs::read(path("golden-columns-v4.page")).unwrap(), &rows);
    // Ids in filters may extend over the end of a text.
    assert_reads(&fs::read(path("golden-columns-v3.page")).unwrap(), &rows);
    // There is no filter of words.
    assert_reads(&fs::read(path("golden-columns-v2.page")).unwrap(), &rows);
    // Columns have no alphabets.
    assert_reads(&fs::read(path("golden-columns-v1.page")).unwrap(), &rows);
}

/// The random id takes most bytes in both forms, so columns save little.
#[test]
fn short_lines_with_fields_get_columns_although_these_are_hardly_smaller() {
    let formats: [fn(u64, u64, f64) -> String; 3] = [
        |id, status, ms| {
            format!(
                r#"{{"level": "info", "msg": "handled request", "id": "{id:016x}", "status": {status}, "ms": {ms}}}"#
            )
        },
        |id, status, ms| format!(r#"{{"id":"{id:016x}","status":{status},"ms":{ms}}}"#),
        |id, status, ms| format!("level=info msg=handled id={id:016x} status={status} took={ms}ms"),
    ];
    for format in formats {
        let line = |number: u64| {
            let id = model::stream::fingerprint(&number.to_le_bytes());
            let chance = model::stream::fingerprint(&id.to_le_bytes());
            format(
                id,
                if chance.is_multiple_of(50) { 500 } else { 200 },
                ((chance >> 8) % 100_000) as f64 / 100.0,
            )
        };
        let texts: Vec<String> = (0..8000).map(line).collect();
        let rows = texts.iter().zip(0..).map(|(text, ts_ns)| RowRef {
            ts_ns,
            body: text.as_bytes(),
            metadata: model::LabelsRef::EMPTY,
        });
        let rows = [RowColumns::from_rows(rows)];
        let chosen = seal_runs(&rows);
        let as_text = sealed_as(&rows, BodyEncoding::Text);
        assert_eq!(chosen.page.kind(), PageKind::LineColumns, "{}", texts[0]);
        assert!(chosen.body.len() * 90 <= as_text.body.len() * 100, "{}", texts[0]);
    }
}

fn assert_golden(name: &str, sealed: &SealedPage, rows: &[RowColumns]) {
    assert_reads(&golden(name, &golden_content(sealed)), rows);
}

fn assert_reads(golden: &[u8], rows: &[RowColumns]) {
    let mut rest = golden;
    let mut part = || varint::take_bytes(&mut rest).unwrap();
    let mut entry = part();
    let body = Bytes::copy_from_slice(part());
    let filter = part();
    let page = Page::take(&mut entry).unwrap();
    for ((_, found), expected) in scan_all(&page, &body).unwrap().iter().zip(rows) {
        assert_eq!(found, expected);
    }
    let may_match = |needle: &str| {
        let needle = LineFilter { negated: false, any: vec![Needle::text(needle.as_bytes())] };
        let request = ScanRequest::new(TimeRange::ALL, &[Predicate::Line(needle)], Projection::ALL);
        page.may_match(filter, &request).unwrap()
    };
    assert!(may_match("4BF92f3577b34da6"));
    assert!(!may_match("4bf92f3577b34da7a3ce929d0e0e4736"));
    assert!(may_match("CONNECTION refused"));
    let has_words = page.sections.iter().any(|section| section.tag == Tag::WORD_FILTER);
    assert_eq!(may_match("connection reset"), !has_words);
}

#[test]
fn directory_entries_round_trip() {
    let sealed = seal_runs(&[lines(5), lines(600)]);
    let mut entry = Vec::new();
    sealed.page.put(&mut entry);
    let mut input = entry.as_slice();
    assert_eq!(Page::take(&mut input).unwrap(), sealed.page);
    assert!(input.is_empty());
    for cut in 0..entry.len() {
        assert!(Page::take(&mut &entry[..cut]).is_err(), "cut at {cut}");
    }
}

#[test]
fn unknown_kinds_and_sections_are_refused() {
    let sealed = seal_runs(&[lines(5)]);
    let mut entry = Vec::new();
    sealed.page.put(&mut entry);
    entry[0] = 9;
    assert!(Page::take(&mut entry.as_slice()).unwrap_err().message().contains("unknown kind 9"));
    let mut page = sealed.page.clone();
    page.sections[0].tag = Tag::body(100);
    let mut entry = Vec::new();
    page.put(&mut entry);
    assert!(Page::take(&mut entry.as_slice()).unwrap_err().message().contains("unknown section 100"));
}

#[test]
fn pages_without_rows_or_with_too_many_are_refused() {
    assert_eq!(seal(Signal::Line, &[]).unwrap_err().kind(), base::ErrorKind::Bug);
    let rows = lines(PAGE_ROWS_MAX as i64 + 1);
    let slice = RunSlice::new(&rows, 0..PAGE_ROWS_MAX + 1);
    assert_eq!(seal(Signal::Line, &[slice]).unwrap_err().kind(), base::ErrorKind::Bug);
}

#[test]
fn fitting_slices_are_as_long_as_possible() {
    let rows = lines(1000);
    let all = RunSlice::new(&rows, 0..1000).raw_bytes();
    assert_eq!(RunSlice::new(&rows, 0..1000).fitting_end(0, 0), 1000);
    assert_eq!(RunSlice::new(&rows, 0..1000).fitting_end(PAGE_BYTES - all, 0), 1000);
    assert!(RunSlice::new(&rows, 0..1000).fitting_end(PAGE_BYTES - all + 1, 0) < 1000);
    assert_eq!(RunSlice::new(&rows, 0..1000).fitting_end(PAGE_BYTES, 0), 0);
    assert_eq!(RunSlice::new(&rows, 10..1000).fitting_end(0, PAGE_ROWS_MAX - 3), 13);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    /// Checksums detect each changed byte. Without checksums, decoding must not panic.
    #[test]
    fn corrupt_pages_are_refused(at: usize, to: u8, in_columns: bool) {
        let encoding = if in_columns { BodyEncoding::Columns } else { BodyEncoding::Text };
        let sealed = sealed_as(&[lines(30), lines(3)], encoding);
        prop_assert_eq!(sealed.page.kind() == PageKind::LineColumns, in_columns);
        let mut body = sealed.body.to_vec();
        let at_body = at % body.len();
        let is_changed = body[at_body] != to;
        body[at_body] = to;
        let corrupt = Bytes::from(body.clone());
        // Only requests for fields read the alphabets of columns.
        let is_refused = scan_all(&sealed.page, &corrupt).is_err() || scan(&sealed.page, &corrupt, &fields()).is_err();
        prop_assert_eq!(is_refused, is_changed);
        let mut bytes = Vec::new();
        sealed.page.put(&mut bytes);
        let length = bytes.len() + body.len();
        bytes.extend_from_slice(&body);
        bytes[at % length] = to;
        decode_untrusted(&bytes);
        bytes[(at / 7) % length] ^= to | 1;
        decode_untrusted(&bytes);
    }
}
