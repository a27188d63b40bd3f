mod shortcuts;

use super::dictionary::Dictionary;
use super::parents;
use super::parts::SpanParts;
use crate::planes;
use crate::{
    BodyEncoding, Page, PageKind, RunSlice, ScanRequest, SealOptions, SealedPage, seal_as, seal_with,
    sort_rows,
};
use bytes::Bytes;
use model::attribute::Value;
use model::span::{Event, Link, Span, SpanDetails, SpanId, TraceId};
use model::{
    Labels, LabelsRef, LineFilter, MatchOp, Matcher, Needle, Predicate, Projection, Reduction, RowColumns,
    RowRef, RunRows, ScanStats, Signal, SpanFields, SpanRef, TimeRange,
};
use proptest::prelude::*;
use std::collections::BTreeSet;

#[derive(Clone, Debug)]
struct Row {
    ts_ns: i64,
    body: Vec<u8>,
    metadata: Labels,
}

impl Row {
    fn as_ref(&self) -> RowRef<'_> {
        RowRef { ts_ns: self.ts_ns, body: &self.body, metadata: self.metadata.as_ref() }
    }

    fn from_span(span: &Span) -> Self {
        let mut body = Vec::new();
        span.encode_body(&mut body);
        Self { ts_ns: span.start_ns, body, metadata: span.metadata() }
    }
}

/// Sorts rows and removes duplicates.
fn sorted_run(rows: &[Row]) -> RowColumns {
    sort_rows(rows.iter().map(Row::as_ref).collect()).0
}

/// The trace id number `n`. Number 0 is the zero id.
fn trace_id(n: u8) -> TraceId {
    if n == 0 { TraceId::default() } else { [[n; 8], *b"ABCDEFGH"].concat().try_into().unwrap() }
}

fn any_details() -> impl Strategy<Value = SpanDetails> {
    let event = (any::<i64>(), "[a-z]{0,3}").prop_map(|(ts_ns, name)| Event {
        ts_ns,
        name,
        attributes: vec![("a".to_owned(), Value::Int(ts_ns))],
        dropped_attributes: 1,
    });
    let link = (0u8..3).prop_map(|id| Link { trace_id: trace_id(id), ..Link::default() });
    let events = (prop::collection::vec(event, 0..3), prop::collection::vec(link, 0..2));
    let non_default = (prop::sample::select(vec![0, 0x101, u32::MAX]), "(ot=th:[8c])?", events).prop_map(
        |(flags, trace_state, (events, links))| SpanDetails {
            trace_state,
            flags,
            events,
            links,
            ..SpanDetails::default()
        },
    );
    prop_oneof![2 => Just(SpanDetails::default()), 1 => non_default]
}

fn any_span() -> impl Strategy<Value = Span> {
    let ids = (0u8..4, 0u8..6, 0u8..8);
    let duration = prop_oneof![3 => 0i64..1_000_000, 1 => any::<i64>()];
    let texts =
        (prop::sample::select(vec!["GET", "", "SELECT", "é"]), prop::sample::select(vec!["", "late"]));
    (ids, -30i64..30, duration, texts, (0u8..6, 0u8..3), any_details()).prop_map(
        |((trace, span, parent), start_ns, duration_ns, (name, message), (kind, status), details)| Span {
            trace_id: trace_id(trace),
            span_id: [span; 8],
            parent_id: [parent; 8],
            start_ns,
            duration_ns,
            name: name.to_owned(),
            kind,
            status,
            status_message: message.to_owned(),
            attributes: vec![("code".to_owned(), Value::Int(i64::from(span % 3)))],
            details,
        },
    )
}

/// Mostly spans. The others are truncated spans, spans whose duration is a varint with a superfluous byte, and arbitrary
/// bytes.
fn any_row() -> impl Strategy<Value = Row> {
    let truncated = (any_span(), 0usize..60).prop_map(|(span, length)| {
        let mut row = Row::from_span(&span);
        row.body.truncate(length);
        row
    });
    let long_duration = any_span().prop_map(|span| {
        let mut row = Row::from_span(&Span { duration_ns: 0, ..span });
        row.body[32] = 0x80;
        row.body.insert(33, 0);
        row
    });
    let bytes = (-30i64..30, prop::collection::vec(0u8..3, 0..50)).prop_map(|(ts_ns, body)| Row {
        ts_ns,
        body,
        metadata: Labels::default(),
    });
    prop_oneof![12 => any_span().prop_map(|span| Row::from_span(&span)), 1 => truncated, 1 => long_duration, 1 => bytes]
}

fn any_runs() -> impl Strategy<Value = Vec<RowColumns>> {
    let spans = prop::collection::vec(any_span().prop_map(|span| Row::from_span(&span)), 1..40);
    let rows = prop_oneof![spans, prop::collection::vec(any_row(), 1..40)];
    prop::collection::vec(rows.prop_map(|rows| sorted_run(&rows)), 1..6)
}

fn seal_runs(runs: &[RowColumns], encoding: BodyEncoding) -> SealedPage {
    seal_runs_with(runs, SealOptions { encoding, ..SealOptions::default() })
}

fn summary(has_summary: bool) -> SealOptions {
    SealOptions { has_summary, ..SealOptions::default() }
}

fn seal_runs_with(runs: &[RowColumns], options: SealOptions) -> SealedPage {
    let slices: Vec<RunSlice<'_>> = runs.iter().map(|rows| RunSlice::new(rows, 0..rows.len())).collect();
    seal_with(Signal::Span, &slices, options).unwrap()
}

/// Scans with only the byte ranges that the page says it needs.
fn scan(sealed: &SealedPage, selected: &[u32], request: &ScanRequest) -> Vec<(u32, RowColumns)> {
    let parts = sealed.page.needed_ranges(request);
    let parts: Vec<Bytes> =
        parts.iter().map(|part| sealed.body.slice(part.start as usize..part.end as usize)).collect();
    let runs = sealed.page.scan(&parts, selected, request, &ScanStats::default()).unwrap();
    runs.into_iter().map(|(run, rows)| (run, rows.into_plain())).collect()
}

fn needed_bytes(sealed: &SealedPage, request: &ScanRequest) -> u64 {
    sealed.page.needed_ranges(request).iter().map(|part| part.end - part.start).sum()
}

fn naive_scan(
    run: &RowColumns,
    range: TimeRange,
    predicates: &[Predicate],
    projection: Projection,
) -> RowColumns {
    let rows =
        run.rows().filter(|row| range.contains(row.ts_ns) && predicates.iter().all(|p| p.matches(row)));
    let mut out = RowColumns::from_rows(rows);
    out.project(projection);
    out
}

fn any_predicates() -> impl Strategy<Value = Vec<Predicate>> {
    let key = (0u8..5).prop_map(|id| Predicate::Key(trace_id(id)));
    let metadata = "[0-3]?".prop_map(|value| {
        Predicate::Metadata(Matcher::new("code\u{1f}i", MatchOp::NotEqual, &value).unwrap())
    });
    let text =
        (any::<bool>(), prop::sample::select(vec!["GET", "late", ""])).prop_map(|(negated, needle)| {
            Predicate::Line(LineFilter { negated, any: vec![Needle::text(needle.as_bytes())] })
        });
    prop::collection::vec(prop_oneof![4 => key, 1 => metadata, 1 => text], 0..3)
}

proptest! {
    #[test]
    fn bodies_round_trip(row in any_row()) {
        let parts = SpanParts::split(&row.body);
        let mut body = Vec::new();
        parts.put(&mut body);
        prop_assert_eq!(parts.body_len(), body.len());
        prop_assert_eq!(body, row.body);
    }

    #[test]
    fn scans_find_the_rows_of_a_naive_scan(
        runs in any_runs(),
        mask: u8,
        range in prop_oneof![
            Just(TimeRange::ALL),
            (-35i64..35, -35i64..35).prop_map(|(a, b)| TimeRange::new(a.min(b), a.max(b))),
        ],
        predicates in any_predicates(),
        projection in (any::<bool>(), any::<bool>()).prop_map(|(body, metadata)| Projection { body, metadata }),
        encoding in prop::sample::select(vec![BodyEncoding::Text, BodyEncoding::Smallest, BodyEncoding::Smallest]),
        has_summary: bool,
    ) {
        let sealed = seal_runs_with(&runs, SealOptions { encoding, ..summary(has_summary) });
        let in_columns = if has_summary { PageKind::SummarizedSpans } else { PageKind::Spans };
        let expected_kind = if encoding == BodyEncoding::Text { PageKind::Text } else { in_columns };
        prop_assert_eq!(sealed.page.kind(), expected_kind);
        let selected: Vec<u32> = (0..runs.len() as u32).filter(|run| mask & (1 << run) != 0).collect();
        let request = ScanRequest::new(range, &predicates, projection);
        let found = scan(&sealed, &selected, &request);
        let expected: Vec<(u32, RowColumns)> = selected
            .iter()
            .map(|run| (*run, naive_scan(&runs[*run as usize], range, &predicates, projection)))
            .filter(|(_, rows)| !rows.is_empty())
            .collect();
        if !expected.is_empty() && !predicates.iter().any(|p| matches!(p, Predicate::Line(_))) {
            prop_assert!(sealed.page.entry_may_match(&request));
            prop_assert!(sealed.page.may_match(&sealed.search, &request).unwrap());
        }
        prop_assert_eq!(found, expected);
    }

    #[test]
    fn columns_have_the_spans_of_a_naive_scan(
        runs in prop::collection::vec(prop::collection::vec(any_span(), 1..20), 1..5),
        mask: u8,
        range in prop_oneof![
            Just(TimeRange::ALL),
            (-35i64..35, -35i64..35).prop_map(|(a, b)| TimeRange::new(a.min(b), a.max(b))),
        ],
        predicates in any_predicates(),
        keys in prop::option::of(prop::collection::vec(1u8..5, 0..3)),
        fields in any::<(bool, bool, bool, bool, bool)>(),
        status in prop::option::weighted(0.3, 0u8..3),
        has_summary: bool,
    ) {
        let runs: Vec<RowColumns> =
            runs.iter().map(|spans| sorted_run(&spans.iter().map(Row::from_span).collect::<Vec<_>>())).collect();
        let is_column_condition = |predicate: &Predicate| !matches!(predicate, Predicate::Line(_));
        let mut predicates: Vec<Predicate> = predicates.into_iter().filter(is_column_condition).collect();
        predicates.extend(keys.map(|keys| Predicate::Keys(keys.into_iter().map(trace_id).collect())));
        let fields = SpanFields { durations: fields.0, parents: fields.1, details: fields.2, trace_states: fields.3, ignores_span_ids: fields.4, status, ..SpanFields::default() };
        let reduction = Reduction { spans: Some(fields), ..Reduction::default() };
        let sealed = seal_runs_with(&runs, summary(has_summary));
        let selected: Vec<u32> = (0..runs.len() as u32).filter(|run| mask & (1 << run) != 0).collect();
        let request = ScanRequest::new(range, &predicates, Projection::ALL).with_reduction(Some(reduction.into()));
        let parts = sealed.page.needed_ranges(&request);
        let parts: Vec<Bytes> =
            parts.iter().map(|part| sealed.body.slice(part.start as usize..part.end as usize)).collect();
        let found = sealed.page.scan(&parts, &selected, &request, &ScanStats::default()).unwrap();
        let found: Vec<(u32, Vec<Span>)> = found.into_iter().map(|(run, rows)| {
            let RunRows::Spans(spans) = rows else { panic!("rows instead of columns") };
            (run, spans.spans().map(SpanRef::to_span).collect())
        }).collect();
        let expected = selected.iter().map(|run| {
            let rows = naive_scan(&runs[*run as usize], range, &predicates, Projection::ALL);
            let span = |row| {
                let mut span = Span::decode(&row).unwrap();
                span.span_id = if fields.ignores_span_ids && !fields.parents { SpanId::default() } else { span.span_id };
                span.duration_ns *= i64::from(fields.durations);
                span.parent_id = if fields.parents { span.parent_id } else { SpanId::default() };
                let trace_state = if fields.trace_states { span.details.trace_state.clone() } else { String::new() };
                span.details = if fields.details { span.details } else { SpanDetails { trace_state, ..SpanDetails::default() } };
                span
            };
            let has_status = |span: &Span| status.is_none_or(|status| span.status == status);
            (*run, rows.rows().map(span).filter(has_status).collect::<Vec<Span>>())
        });
        let expected: Vec<(u32, Vec<Span>)> = expected.filter(|(_, spans)| !spans.is_empty()).collect();
        prop_assert_eq!(found, expected);
    }

    #[test]
    fn distinct_values_are_those_of_the_spans(
        runs in prop::collection::vec(prop::collection::vec(any_span(), 1..20), 1..5),
        mask: u8,
        names_only: bool,
        has_summary: bool,
    ) {
        let rows: Vec<RowColumns> =
            runs.iter().map(|spans| sorted_run(&spans.iter().map(Row::from_span).collect::<Vec<_>>())).collect();
        let sealed = seal_runs_with(&rows, summary(has_summary));
        let selected: Vec<u32> = (0..runs.len() as u32).filter(|run| mask & (1 << run) != 0).collect();
        let fields = SpanFields {
            details: true,
            attribute_names: names_only,
            distinct_values: true,
            ..SpanFields::default()
        };
        let names = names_only.then(Vec::new);
        let reduction = Reduction { names, spans: Some(fields), ..Reduction::default() };
        let request = ScanRequest::all().with_reduction(Some(reduction.into()));
        let parts = sealed.page.needed_ranges(&request);
        let parts: Vec<Bytes> =
            parts.iter().map(|part| sealed.body.slice(part.start as usize..part.end as usize)).collect();
        let mut forms = BTreeSet::new();
        let mut codes = BTreeSet::new();
        let mut events = BTreeSet::new();
        for (_, rows) in sealed.page.scan(&parts, &selected, &request, &ScanStats::default()).unwrap() {
            let RunRows::Spans(spans) = rows else { panic!("rows instead of columns") };
            let columns = &spans.columns;
            prop_assert_eq!(columns.attributes.names(&spans.range.clone()), ["code"]);
            let rows = || spans.range.clone();
            forms.extend(rows().filter_map(|row| Some(columns.forms.get(row)?.name.clone())));
            codes.extend(rows().filter_map(|row| Some(columns.attributes.get(row, "code")?.text.to_owned())));
            let details = rows().filter_map(|row| columns.details.get(row));
            events.extend(details.flat_map(|details| &details.events).map(|event| event.name.clone()));
        }
        let spans = || selected.iter().flat_map(|run| &runs[*run as usize]);
        prop_assert_eq!(forms, spans().map(|span| span.name.clone()).collect::<BTreeSet<String>>());
        let code = |span: &Span| (span.span_id[0] % 3).to_string();
        prop_assert_eq!(codes, spans().filter(|_| !names_only).map(code).collect::<BTreeSet<String>>());
        let names = spans().flat_map(|span| &span.details.events).map(|event| event.name.clone());
        prop_assert_eq!(events, names.collect::<BTreeSet<String>>());
    }

    /// The checksums of sections are not checked here, so that wrong bytes reach the decoders. They must not panic, and
    /// must not return more rows than the page has.
    #[test]
    fn corrupt_pages_neither_panic_nor_grow(runs in any_runs(), changes in prop::collection::vec((any::<usize>(), any::<u8>()), 1..6), has_summary: bool) {
        let sealed = seal_runs_with(&runs, summary(has_summary));
        let mut bytes = Vec::new();
        sealed.page.put(&mut bytes);
        bytes.extend_from_slice(&sealed.body);
        for (position, byte) in changes {
            let position = position % bytes.len();
            bytes[position] = byte;
            crate::decode_untrusted(&bytes);
        }
    }

    #[test]
    fn planes_round_trip(numbers in prop::collection::vec(prop_oneof![0u32..3, 0u32..70_000, any::<u32>()], 0..40)) {
        prop_assert_eq!(planes::decode(&planes::encode(&numbers), numbers.len()).unwrap(), numbers);
    }

    #[test]
    fn corrupt_columns_neither_panic_nor_grow(raw: Vec<u8>, planes: Vec<u8>, rows in 1usize..6) {
        let values = Dictionary::read(raw.clone(), &planes, rows);
        prop_assert!(values.is_err() || (0..rows).all(|row| values.as_ref().unwrap().get(row).len() <= raw.len()));
        let traces: Vec<u32> = (0..rows as u32).map(|row| row / 2).collect();
        let spans = vec![SpanId::default(); rows];
        let decoded = parents::decode(&traces, rows.div_ceil(2), &spans, &planes, &raw);
        prop_assert!(decoded.is_err() || decoded.unwrap().len() == rows);
    }
}

#[test]
fn parents_refer_to_rows_of_the_trace() {
    let id = |n: u8| [n; 8];
    let traces = [0, 1, 0, 0, 1, 0];
    // In trace 0: a root, its child, two siblings whose parent is not in the page, and again a sibling. In trace 1: two
    // siblings whose parent is not in the page.
    let ids = [(1, 0), (1, 9), (2, 1), (3, 7), (4, 9), (5, 7)].map(|(span, parent)| (id(span), id(parent)));
    let (planes, stored_ids) = parents::encode(&traces, 2, &ids);
    assert_eq!(planes, [0, 1, 2, 1, 3, 3 + 2 * 2]);
    assert_eq!(stored_ids, [id(9), id(7)].concat());
    let spans = ids.map(|(span, _)| span);
    assert_eq!(
        parents::decode(&traces, 2, &spans, &planes, &stored_ids).unwrap(),
        ids.map(|(_, parent)| parent)
    );
    // A reference to the parent of a later row, and one beyond the end of the trace.
    for wrong in [[3, 1, 2, 1, 3, 3], [0, 1, 2, 1, 3, 2 + 2 * 4]] {
        assert!(parents::decode(&traces, 2, &spans, &wrong, &stored_ids).is_err());
    }
}

/// Traces of service number `service`, with five spans each.
fn service_spans(traces: u64, service: u64) -> RowColumns {
    let mut rows = Vec::new();
    for trace in 0..traces {
        let scattered = |n: u64| (trace * 97 + n + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let id = |n: u64| scattered(service * 8 + n).to_be_bytes();
        for n in 0..5 {
            let failed = trace % 50 == 7 && n == 4;
            let trace_id = [scattered(80), scattered(81)].map(u64::to_be_bytes).concat().try_into().unwrap();
            rows.push(Row::from_span(&Span {
                trace_id,
                span_id: id(n),
                parent_id: if n == 0 { [0; 8] } else { id((n - 1) / 2) },
                start_ns: 1_700_000_000_000_000_000 + (trace * 20_000_000 + n * 1_000_000) as i64,
                duration_ns: 1_000_000 + (scattered(90 + n) >> 44) as i64,
                name: ["GET /items/{id}", "authorize", "SELECT items", "render"][n as usize % 4].to_owned(),
                kind: [2, 1, 3, 1][n as usize % 4],
                status: if failed { 2 } else { 0 },
                status_message: if failed { format!("no item {trace}") } else { String::new() },
                attributes: vec![("service".to_owned(), Value::Int(service as i64))],
                details: SpanDetails { flags: 0x101, ..SpanDetails::default() },
            }));
        }
    }
    sorted_run(&rows)
}

#[test]
fn span_pages_are_smaller_than_text_pages() {
    let runs = [service_spans(400, 0), service_spans(400, 1)];
    let [text, columns] = [BodyEncoding::Text, BodyEncoding::Smallest]
        .map(|encoding| seal_runs(&runs, encoding).page.body_len());
    assert!(columns * 10 < text * 9, "{columns} of {text}");
}

#[test]
fn a_trace_is_found_without_fetching_bodies() {
    let runs = [service_spans(400, 0), service_spans(400, 1)];
    let sealed = seal_runs(&runs, BodyEncoding::Smallest);
    let trace_id = runs[1].row(777).body.first_chunk().copied().unwrap();
    let predicates = [Predicate::Key(trace_id)];
    let request = ScanRequest::new(TimeRange::ALL, &predicates, Projection { body: false, metadata: false });
    assert!(
        needed_bytes(&sealed, &request) * 2
            < needed_bytes(&sealed, &request.with_projection(Projection::ALL))
    );
    let found = scan(&sealed, &[0, 1], &request.with_projection(Projection::ALL));
    let expected =
        [0, 1].map(|at| (at, naive_scan(&runs[at as usize], TimeRange::ALL, &predicates, Projection::ALL)));
    assert_eq!(found, expected);
    assert_eq!(found.iter().map(|(_, rows)| rows.len()).sum::<usize>(), 10);
    let lengths = |found: &[(u32, RowColumns)]| -> Vec<usize> {
        found.iter().flat_map(|(_, rows)| (0..rows.len()).map(|row| rows.body_len(row))).collect()
    };
    let without = scan(&sealed, &[0, 1], &request);
    assert!(without.iter().all(|(_, rows)| rows.bodies.is_empty()));
    assert_eq!(lengths(&without), lengths(&found));
}

/// Two pages and a run in memory overlap. The merged rows of each trace must be complete and without duplicates.
#[test]
fn a_trace_in_overlapping_pages_is_merged_without_duplicates() {
    let all = service_spans(60, 0);
    let places = [0..120, 100..200, 180..300].map(|range| all.slice(range));
    for trace in [0, 20, 23, 37, 59] {
        let predicates = [Predicate::Key(all.row(5 * trace).body.first_chunk().copied().unwrap())];
        let request = ScanRequest::new(TimeRange::ALL, &predicates, Projection::ALL);
        let mut found = vec![crate::filter_rows(&places[2], None, None, &request, &ScanStats::default())];
        for rows in &places[..2] {
            let sealed = seal_runs(std::slice::from_ref(rows), BodyEncoding::Smallest);
            found.extend(scan(&sealed, &[0], &request).into_iter().map(|(_, rows)| rows));
        }
        let (merged, _) = crate::merge(&found.iter().collect::<Vec<_>>());
        assert_eq!(merged, all.slice(5 * trace..5 * trace + 5));
    }
}

#[test]
fn times_and_lengths_are_read_without_fetching_bodies() {
    let runs = [service_spans(400, 0)];
    let sealed = seal_runs(&runs, BodyEncoding::Smallest);
    let request = ScanRequest::new(TimeRange::ALL, &[], Projection { body: false, metadata: false });
    assert!(needed_bytes(&sealed, &request) < sealed.page.body_len() / 3);
    let found = scan(&sealed, &[0], &request);
    assert_eq!((found[0].1.len(), found[0].1.bodies.len()), (2000, 0));
    assert_eq!(found[0].1.body_len(7), runs[0].body_len(7));
}

/// The golden files must stay readable. If the format changes, add a new file and keep the old ones.
#[test]
fn golden_pages() {
    let row = |ts_ns: i64, body: &[u8]| Row { ts_ns, body: body.to_vec(), metadata: Labels::default() };
    let event = Event { ts_ns: 6, name: "retry".to_owned(), ..Event::default() };
    let span = Span {
        trace_id: trace_id(7),
        parent_id: [9; 8],
        start_ns: 5,
        duration_ns: -3,
        details: SpanDetails { events: vec![event], ..SpanDetails::default() },
        ..Span::default()
    };
    let sibling = Span { span_id: [8; 8], start_ns: 6, name: "é".to_owned(), ..span.clone() };
    let runs = [
        service_spans(30, 0),
        sorted_run(&[
            Row::from_span(&span),
            Row::from_span(&sibling),
            row(1, b""),
            row(2, b"no span"),
            row(3, &[1; 40]),
        ]),
        service_spans(20, 1),
    ];
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src/span");
    let current =
        [("golden-spans-v3.page", PageKind::Spans), ("golden-summarized-v1.page", PageKind::SummarizedSpans)];
    for (file, kind) in current {
        let sealed = seal_runs_with(&runs, summary(kind == PageKind::SummarizedSpans));
        let mut entry = Vec::new();
        sealed.page.put(&mut entry);
        let mut written = Vec::new();
        for part in [&entry, &sealed.body[..], &sealed.search] {
            model::varint::put_bytes(&mut written, part);
        }
        if std::env::var_os("TREFOIL_WRITE_GOLDEN").is_some() {
            std::fs::write(folder.join(file), &written).unwrap();
        }
        let golden = std::fs::read(folder.join(file)).unwrap();
        assert!(written == golden, "the written page differs from {file}");
        assert_decodes(&golden, kind, &runs);
    }
    // Version 2 has no planes for lengths; version 1 has other encodings of times, too.
    for old in ["golden-spans-v2.page", "golden-spans-v1.page"] {
        assert_decodes(&std::fs::read(folder.join(old)).unwrap(), PageKind::Spans, &runs);
    }
}

fn assert_decodes(mut golden: &[u8], kind: PageKind, runs: &[RowColumns]) {
    let mut part = || model::varint::take_bytes(&mut golden).unwrap();
    let mut entry = part();
    let body = Bytes::copy_from_slice(part());
    let filter = part();
    let page = Page::take(&mut entry).unwrap();
    assert_eq!(page.kind(), kind);
    let found = page.scan(&[body], &[0, 1, 2], &ScanRequest::all(), &ScanStats::default()).unwrap();
    assert_eq!(found.into_iter().map(|(_, rows)| rows.into_plain()).collect::<Vec<_>>(), runs);
    let may_match = |predicate: Predicate| {
        let request = ScanRequest::new(TimeRange::ALL, &[predicate], Projection::ALL);
        page.entry_may_match(&request) && page.may_match(filter, &request).unwrap()
    };
    assert!(may_match(Predicate::Key(trace_id(7))) && !may_match(Predicate::Key(trace_id(8))));
    let service = |value| Predicate::Metadata(Matcher::new("service\u{1f}i", MatchOp::Equal, value).unwrap());
    assert!(may_match(service("1")) && !may_match(service("2")));
}

/// A page has names with few values, with distinct values, and more names than columns.
#[test]
fn a_search_of_a_summarized_page_fetches_only_its_attribute() {
    let span = |number: i64| {
        let text = |name: &str, value: i64| (name.to_owned(), Value::String(format!("value-{value}")));
        let own = text(&format!("own{:02}", number % 70), number % 3);
        let attributes = vec![text("distinct", number * 7919), text("few", number % 4), own];
        Row::from_span(&Span {
            span_id: number.to_be_bytes(),
            start_ns: number,
            attributes,
            ..Span::default()
        })
    };
    let runs = [sorted_run(&Vec::from_iter((0..700).map(span)))];
    let sealed = seal_runs_with(&runs, summary(true));
    assert_eq!(scan(&sealed, &[0], &ScanRequest::all()), [(0, runs[0].clone())]);
    for (name, value, columns) in
        [("distinct", "value-7919", 1), ("few", "value-3", 1), ("own69", "value-0", 0)]
    {
        let predicates = [Predicate::Metadata(Matcher::new(name, MatchOp::Equal, value).unwrap())];
        let request =
            ScanRequest::new(TimeRange::ALL, &predicates, Projection { body: true, metadata: false });
        assert!(
            sealed.page.entry_may_match(&request) && sealed.page.may_match(&sealed.search, &request).unwrap()
        );
        let needed =
            sealed.page.needed_sections(&request).filter_map(|one| crate::rows::metadata_column(one.tag));
        assert_eq!(needed.count(), columns, "{name}");
        let expected = naive_scan(&runs[0], TimeRange::ALL, &predicates, request.projection);
        assert_eq!(scan(&sealed, &[0], &request), [(0, expected)], "{name}");
    }
}

/// Pages with the maximum number of rows: in one run or in runs of one row each, and in one trace or in traces of one row
/// each.
#[test]
fn full_pages_round_trip() {
    for traces in [1, crate::PAGE_ROWS_MAX] {
        let bodies: Vec<Vec<u8>> = (0..crate::PAGE_ROWS_MAX)
            .map(|n| {
                let id = |n: usize| (n as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes();
                let trace_id = [id(n % traces), id(1)].concat().try_into().unwrap();
                let parent_id = id(n / 2);
                let span =
                    Span { trace_id, span_id: id(n), parent_id, duration_ns: n as i64, ..Span::default() };
                Row::from_span(&span).body
            })
            .collect();
        let rows = bodies.iter().zip(0..);
        let all = RowColumns::from_rows(rows.map(|(body, ts_ns)| RowRef {
            ts_ns,
            body,
            metadata: LabelsRef::EMPTY,
        }));
        for run_rows in [1, all.len()] {
            let starts = (0..all.len()).step_by(run_rows);
            let slices: Vec<RunSlice<'_>> =
                starts.map(|start| RunSlice::new(&all, start..start + run_rows)).collect();
            // `seal_as` verifies that the page decodes to the same rows.
            let sealed = seal_as(Signal::Span, &slices, BodyEncoding::Smallest).unwrap();
            assert_eq!(sealed.page.kind(), PageKind::Spans);
            let last = slices.len() as u32 - 1;
            let found = scan(&sealed, &[last], &ScanRequest::all());
            assert_eq!(found, [(last, all.slice(slices[last as usize].range.clone()))]);
        }
    }
}
