//! Decodes arbitrary bytes as a page, for fuzz targets and tests.

use crate::cached_page::CachedPage;
use crate::counts::{CountAccumulator, CountQuery, CountTable};
use crate::line::FieldBounds;
use crate::page::Page;
use crate::rows::RunSummary;
use crate::scan_request::ScanRequest;
use crate::section::PageBody;
use crate::template_index::TemplateIndex;
use bytes::Bytes;
use model::fields::{Comparisons, LineFormat, NumberReader, PatternPiece, TestedField};
use model::go_regex::GoRegex;
use model::{
    FieldProjection, LineFilter, Needle, Predicate, Projection, Reduction, RunStats, ScanStats, SpanFields,
    TimeGrid, TimeRange,
};

/// Reads `bytes` as a directory entry followed by a body, and scans it with requests that reach all decoders. Ignores checksums
/// and errors: the only failure is a panic.
pub fn decode_untrusted(mut bytes: &[u8]) {
    let Ok(page) = Page::take(&mut bytes) else { return };
    let parts = [Bytes::copy_from_slice(bytes)];
    let cache = CachedPage::default();
    let body = PageBody {
        sections: &page.sections,
        run_rows: &page.run_rows,
        starts: &[0],
        parts: &parts,
        has_checksums: false,
        cache: Some(&cache),
    };
    let runs: Vec<u32> = (0..page.run_rows.len() as u32).collect();
    let some_runs: Vec<u32> = runs.iter().copied().filter(|run| run % 8 == 3).collect();
    let scan = |runs: &[u32], summaries: &[RunSummary], request: &ScanRequest| {
        let _ = page.scan_body(&body, runs, summaries, request, &ScanStats::default());
    };
    let key = bytes.first_chunk().copied().unwrap_or_default();
    search_requests(key).iter().for_each(|request| scan(&runs, &[], request));
    let bounds = FieldBounds::from_bytes(bytes);
    for request in field_requests() {
        let _ = request.range_filters().iter().any(|filter| bounds.rule_out(filter));
        scan(&runs, &[], &request);
        scan(&some_runs, &[], &request);
    }
    let request = count_request();
    scan(&runs, &[], &request);
    let stats = RunStats { min_ns: 1, max_ns: 1, rows: 1, bytes: 0 };
    let summaries: Vec<RunSummary> =
        runs.iter().map(|run| RunSummary { stats, merge_group: run % 2 }).collect();
    scan(&runs, &summaries, &request);
    if let Ok(table) = CountTable::read(parts[0].as_ref(), &page.run_rows) {
        let stats = RunStats { min_ns: i64::MIN, max_ns: i64::MAX, rows: 1, bytes: 0 };
        let mut counts = CountAccumulator::new(&request);
        let runs = runs.iter().map(|run| (*run, stats, run % 2));
        let _ = page.count_query(Some(&table), &request).and_then(|query| query.add(runs, &mut counts));
        let _ = counts.into_rows();
    }
    search_template_index(&parts[0], page.run_rows.len(), key);
    scan(&some_runs, &[], &ScanRequest::all());
    let floats =
        ScanRequest::new(TimeRange::new(-5, i64::MAX), &[], Projection { body: true, metadata: false });
    let floats = floats.with_reduction(Some(Reduction::floats().into()));
    // Floats are decoded only when they are used.
    for (_, rows) in page.scan_body(&body, &runs, &[], &floats, &ScanStats::default()).unwrap_or_default() {
        let _ = rows.floats();
    }
}

/// Reads `raw` as the template index of two pages with `runs` runs each, and counts its matches.
fn search_template_index(raw: &Bytes, runs: usize, key: model::filter::BodyKey) {
    let Ok(index) = TemplateIndex::read(raw, [runs; 2].into_iter()) else { return };
    let stats = RunStats { min_ns: i64::MIN, max_ns: i64::MAX, rows: 1, bytes: 0 };
    for matches in search_requests(key).iter().filter_map(|request| index.search(request).ok()) {
        matches.of_run(1, 0, TimeRange::ALL);
        let table = matches.counts(0);
        let request = count_request();
        let runs = (0..runs as u32).map(|run| (run, stats, 0));
        CountQuery::new(table.as_ref(), &request)
            .and_then(|query| query.add(runs, &mut CountAccumulator::new(&request)));
    }
}

/// Builds requests for complete rows: unfiltered, filtered by text, and filtered by trace.
fn search_requests(key: model::filter::BodyKey) -> Vec<ScanRequest> {
    let with_needle = |needle: Needle| {
        let filter = LineFilter { negated: false, any: vec![needle] };
        ScanRequest::new(TimeRange::ALL, &[Predicate::Line(filter)], Projection::ALL)
    };
    let trace = ScanRequest::new(TimeRange::ALL, &[Predicate::Key(key)], Projection::ALL);
    let trace_times = trace.with_projection(Projection { body: false, metadata: false });
    let texts = ["=1", "error", "a3ce929d0e0e0001"].map(|text| with_needle(Needle::text(text.as_bytes())));
    let regex = GoRegex::new("(?i)time.?out|refused|[0-9]{2}ms").ok();
    let regex = regex.map(|regex| with_needle(Needle::Regex(regex.into())));
    let spans = |fields| {
        let reduction = Reduction { spans: Some(fields), ..Reduction::default() };
        ScanRequest::all().with_reduction(Some(reduction.into()))
    };
    let fields = SpanFields { durations: true, parents: true, details: true, ..SpanFields::default() };
    let distinct = SpanFields { attribute_names: true, distinct_values: true, ..fields };
    let trace_states = SpanFields { trace_states: true, ..SpanFields::default() };
    let names = Some(vec!["service\x1fi".to_owned()]);
    let values = Reduction {
        names,
        spans: Some(SpanFields { distinct_values: true, ..fields }),
        ..Reduction::default()
    };
    let of_trace =
        trace.clone().with_reduction(Some(Reduction { spans: Some(fields), ..Reduction::default() }.into()));
    [ScanRequest::all(), trace, trace_times, spans(fields), spans(distinct), spans(trace_states)]
        .into_iter()
        .chain([of_trace, ScanRequest::all().with_reduction(Some(values.into()))])
        .chain(texts)
        .chain(regex)
        .collect()
}

/// Requests for lines with only two fields, one for each format.
fn field_requests() -> Vec<ScanRequest> {
    let text = |text: &str| PatternPiece::Text(text.as_bytes().into());
    let capture = |name: &str| PatternPiece::Capture((name != "_").then(|| name.into()));
    let pattern = [capture("id"), text(" "), capture("_"), text("\" "), capture("status"), text(" ")];
    let expression = GoRegex::new(r#"(?P<id>\S+) [^"]*"[^"]*" (?P<status>\w+)"#).ok();
    let expression = expression.and_then(|expression| expression.pieces()).map(LineFormat::Regexp);
    let formats = [
        LineFormat::Json,
        LineFormat::Logfmt,
        LineFormat::JsonAndLogfmt,
        LineFormat::Any { computed: &["status"] },
        LineFormat::Pattern(pattern.into()),
    ];
    let request = |format| {
        let names = vec!["id".to_owned(), "status".to_owned()];
        let outcome = std::sync::Arc::new(|value: &str| value.bytes().next().filter(u8::is_ascii_digit));
        let read = |text: &[u8]| std::str::from_utf8(text).ok()?.parse::<u32>().ok().map(f64::from);
        let reader = NumberReader { name: "whole number", unit: "", read };
        let comparisons =
            Some(Comparisons { reader, thresholds: vec![100.0], required: Some(100.0..=f64::MAX) });
        let tested =
            vec![TestedField { name: "id".to_owned(), description: String::new(), outcome, comparisons }];
        let number = Some("status".to_owned());
        let number_reader = Some(reader);
        let fields = Some(FieldProjection { format, names: names.clone(), tested, number, number_reader });
        let reduction = Reduction { fields, names: Some(names), ..Reduction::default() };
        ScanRequest::all().with_reduction(Some(reduction.into()))
    };
    let requests = formats.into_iter().chain(expression).map(request);
    requests.flat_map(|request| [request.with_range_filters(|_| false), Some(request)]).flatten().collect()
}

/// Request that only counts rows.
fn count_request() -> ScanRequest {
    let grid = Some(TimeGrid { edge_ns: 0, width_ns: 1 << 40 });
    let names = Some(vec!["id".to_owned(), "status".to_owned()]);
    let request = ScanRequest::new(TimeRange::ALL, &[], Projection { body: false, metadata: true });
    request.with_reduction(Some(Reduction { names, grid, ..Reduction::default() }.into()))
}
