use super::*;
use bytes::Bytes;
use model::go_regex::GoRegex;
use model::{
    Labels, LineFilter, MatchOp, Matcher, Needle, Predicate, Projection, RowColumns, RowRef, ScanStats,
    Signal, Stream, Tenant, TimeRange,
};
use page::ScanRequest;
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

type Streams = Vec<(Arc<Stream>, RowColumns)>;

fn tenant() -> Tenant {
    Tenant::new("t1").unwrap()
}

fn stream(pairs: &[(&str, &str)]) -> Arc<Stream> {
    Arc::new(Stream::new(Labels::from_pairs(pairs.iter().copied())))
}

/// `count` rows of about `bytes` each, one second apart.
fn rows(count: i64, bytes: usize, seed: i64) -> RowColumns {
    let texts: Vec<String> = (0..count)
        .map(|n| {
            let id = xxhash_rust::xxh3::xxh3_128(&(n * 1000 + seed).to_le_bytes());
            format!("level=info id={id:032x} n={n} {}", "x".repeat(bytes.saturating_sub(56)))
        })
        .collect();
    let lines = texts.iter().zip(0..).map(|(text, n)| RowRef {
        ts_ns: 1_700_000_000_000_000_000 + seed + n * 1_000_000_000,
        body: text.as_bytes(),
        metadata: model::LabelsRef::EMPTY,
    });
    RowColumns::from_rows(lines)
}

fn build_block(streams: Streams) -> (BlockMeta, Bytes) {
    build(tenant(), Signal::Line, streams, 5..=9).unwrap()
}

fn slice(object: &Bytes, range: &Range<u64>) -> Bytes {
    object.slice(range.start as usize..range.end as usize)
}

fn open_block(meta: &BlockMeta, object: &Bytes) -> Block {
    Block::open(meta.clone(), &slice(object, &meta.tail_range())).unwrap()
}

/// Rows that match `request` by labels, and the number of pages that filters excluded.
fn scan_block(
    block: &Block,
    object: &Bytes,
    matchers: &[Matcher],
    request: &ScanRequest,
) -> (BTreeMap<Labels, RowColumns>, u64) {
    let ordinals = block.matching_streams(matchers, request.range).unwrap();
    let mut plan = block.plan(&ordinals, request);
    let mut dropped = 0;
    if plan.needs_filters {
        let range = block.planned_search_range(&plan);
        let search = block.check_search(range.clone(), slice(object, &range)).unwrap();
        dropped = block.prune(&mut plan, &ordinals, &search, request).unwrap();
    }
    let mut found: BTreeMap<Labels, Vec<RowColumns>> = BTreeMap::new();
    for page in &plan.pages {
        let parts: Vec<Bytes> = page.parts.iter().map(|part| slice(object, part)).collect();
        for (ordinal, rows) in block.scan_page(page, &parts, request, &ScanStats::default()).unwrap() {
            found.entry(block.stream(ordinal).unwrap().labels.clone()).or_default().push(rows.into_plain());
        }
    }
    let joined = found.into_iter().map(|(labels, runs)| {
        let joined = RowColumns::from_rows(runs.iter().flat_map(|rows| rows.rows()));
        (labels, joined)
    });
    (joined.collect(), dropped)
}

fn needle(text: &str) -> Predicate {
    Predicate::Line(LineFilter { negated: false, any: vec![Needle::text(text.as_bytes())] })
}

/// A large stream over several pages, between small streams that share pages, and a stream with huge rows.
fn mixed() -> Streams {
    let mut streams: Streams = (0..20)
        .map(|n| (stream(&[("app", "small"), ("pod", &format!("p{n:02}"))]), rows(30, 100, n)))
        .collect();
    streams.push((stream(&[("app", "large")]), rows(30_000, 200, 50)));
    streams.push((stream(&[("app", "huge")]), rows(2, 3 << 20, 60)));
    streams
}

#[test]
fn rows_of_any_size_are_returned_unchanged() {
    let (meta, object) = build_block(mixed());
    let block = open_block(&meta, &object);
    assert_eq!((meta.rows, meta.streams), (30_602, 22));
    assert_eq!((meta.received_min_ns, meta.received_max_ns), (5, 9));
    assert_eq!(
        block.page_count(),
        5,
        "two huge rows, three of the large stream; the small ones fit in its last"
    );
    let (found, _) = scan_block(&block, &object, &[], &ScanRequest::all());
    for (stream, rows) in mixed() {
        assert_eq!(&found[&stream.labels], &rows, "{}", stream.labels);
    }
}

#[test]
fn the_same_rows_give_the_same_object() {
    let (meta, object) = build_block(mixed());
    let mut other = mixed();
    other.reverse();
    assert_eq!(build_block(other), (meta.clone(), object));
    assert!(meta.name.starts_with("t1/logs/2023-11-14/") && meta.name.ends_with(".block"), "{}", meta.name);
}

#[test]
fn a_stream_can_be_added_in_several_calls() {
    let whole = rows(1000, 100, 0);
    let mut builder = BlockBuilder::new(tenant(), Signal::Line, 0..=0);
    let stream = stream(&[("app", "a")]);
    for piece in [0..400, 400..401, 401..1000] {
        let piece = RowColumns::from_rows(whole.rows().skip(piece.start).take(piece.len()));
        builder.push(&stream, vec![piece.into()]).unwrap();
    }
    let (meta, object) = builder.finish().unwrap();
    let (found, _) = scan_block(&open_block(&meta, &object), &object, &[], &ScanRequest::all());
    assert_eq!(&found[&stream.labels], &whole);
    assert_eq!(meta.streams, 1);
}

#[test]
fn rows_and_streams_out_of_order_are_rejected() {
    let refused = |streams: &[(&str, RowColumns)]| {
        let mut builder = BlockBuilder::new(tenant(), Signal::Line, 0..=0);
        let pushed = streams
            .iter()
            .try_for_each(|(app, rows)| builder.push(&stream(&[("app", app)]), vec![rows.clone().into()]));
        pushed.and_then(|()| builder.finish().map(|_| ())).unwrap_err().kind()
    };
    let a = rows(2, 60, 0);
    let b = rows(2, 60, 1);
    assert_eq!(refused(&[("b", a.clone()), ("a", b.clone())]), base::ErrorKind::Bug);
    assert_eq!(refused(&[("a", rows(2, 60, 9)), ("a", a.clone())]), base::ErrorKind::Bug);
    assert_eq!(refused(&[]), base::ErrorKind::Bug);
    let mut backwards = a.clone();
    backwards.ts_ns.reverse();
    assert_eq!(refused(&[("a", backwards)]), base::ErrorKind::Bug);
}

#[test]
fn filters_exclude_pages_without_the_id() {
    let (meta, object) = build_block(mixed());
    let block = open_block(&meta, &object);
    let id = "id=00000000000000000000000000000000";
    let request = ScanRequest::new(TimeRange::ALL, &[needle(id)], Projection::ALL);
    let (found, dropped) = scan_block(&block, &object, &[], &request);
    assert!(found.is_empty());
    assert_eq!(dropped, block.page_count() as u64);
    let first = rows(30, 100, 7).row(3).body.to_vec();
    let cut = std::str::from_utf8(&first[15..35]).unwrap().to_owned();
    let (found, dropped) =
        scan_block(&block, &object, &[], &ScanRequest::new(TimeRange::ALL, &[needle(&cut)], Projection::ALL));
    assert_eq!(found.values().map(RowColumns::len).sum::<usize>(), 1);
    assert!(dropped + 2 >= block.page_count() as u64, "one page has it, at most one more is opened in vain");
}

#[test]
fn a_small_selection_reads_a_small_part_of_a_block() {
    let (meta, object) = build_block(mixed());
    let block = open_block(&meta, &object);
    let large = [Matcher::new("app", MatchOp::Equal, "large").unwrap()];
    let from_ns = meta.min_ns + 29_000 * 1_000_000_000;
    let range = TimeRange::new(from_ns, i64::MAX);
    let request = ScanRequest::new(range, &[], Projection { body: false, metadata: false });
    let plan = block.plan(&block.matching_streams(&large, range).unwrap(), &request);
    assert_eq!((plan.pages.len(), plan.needs_filters), (1, false));
    assert!(plan.pages[0].fetch_bytes() < meta.size_bytes / 20);
    let facts =
        block.stream_stats(block.matching_streams(&large, range).unwrap()[0], TimeRange::ALL).unwrap();
    assert_eq!(facts.runs.iter().map(|run| run.rows).sum::<u64>(), 30_000);
    assert_eq!(facts.stream, stream(&[("app", "large")]));
    let early = TimeRange::new(0, 1);
    assert!(block.matching_streams(&[], early).unwrap().is_empty());
}

#[test]
fn the_catalogue_can_be_rebuilt_from_the_object() {
    let (meta, object) = build_block(mixed());
    let footer = object.slice(object.len() - FOOTER_BYTES..);
    assert_eq!(tail_len(&footer).unwrap(), meta.tail_bytes);
    let tail = slice(&object, &meta.tail_range());
    assert_eq!(read_meta(&meta.name, object.len() as u64, &tail).unwrap(), meta);
    let json = serde_json::to_string(&meta).unwrap();
    assert_eq!(serde_json::from_str::<BlockMeta>(&json).unwrap(), meta);
}

#[test]
fn damage_is_found() {
    let (meta, object) = build_block(vec![(stream(&[("app", "a")]), rows(10, 100, 0))]);
    let tail_start = meta.tail_range().start as usize;
    for at in 0..object.len() {
        let mut bytes = object.to_vec();
        bytes[at] ^= 0x10;
        let bytes = Bytes::from(bytes);
        let tail = slice(&bytes, &meta.tail_range());
        decode_untrusted(&tail);
        let opened = Block::open(meta.clone(), &tail);
        assert_eq!(opened.is_err(), at >= tail_start, "byte {at}");
        let Ok(block) = opened else { continue };
        let plan = block.plan(&[0], &ScanRequest::all());
        let parts: Vec<Bytes> = plan.pages[0].parts.iter().map(|part| slice(&bytes, part)).collect();
        let scanned = block.scan_page(&plan.pages[0], &parts, &ScanRequest::all(), &ScanStats::default());
        let in_body = (tail::HEADER_BYTES..plan.pages[0].parts[0].end as usize).contains(&at);
        assert_eq!(scanned.is_err(), in_body, "byte {at}");
        let search = block.search_range();
        let in_search = (search.start as usize..search.end as usize).contains(&at);
        let checked = block.check_search(search.clone(), slice(&bytes, &search)).unwrap();
        assert_eq!(checked.is_damaged(0), in_search, "byte {at}");
    }
    let other = BlockMeta { tenant: Tenant::single(), ..meta.clone() };
    assert!(Block::open(other, &slice(&object, &meta.tail_range())).is_err());
    for cut in 0..FOOTER_BYTES + 20 {
        let tail = object.slice(object.len() - cut..);
        assert!(Block::open(meta.clone(), &tail).is_err(), "last {cut} bytes");
    }
}

#[test]
fn the_error_for_an_unknown_version_names_it() {
    let (meta, object) = build_block(vec![(stream(&[("app", "a")]), rows(1, 60, 0))]);
    let mut bytes = object.to_vec();
    let version_at = bytes.len() - 24;
    bytes[version_at] = 3;
    let refused = Block::open(meta.clone(), &bytes[meta.tail_range().start as usize..]).unwrap_err();
    assert!(refused.message().contains("version 3"), "{refused}");
}

/// The golden files of all versions must stay readable. If a codec writes other bytes, keep the old file for
/// reading and add a new one for writing.
#[test]
fn golden_block() {
    let streams = || -> Streams {
        vec![
            (stream(&[("app", "web"), ("pod", "b")]), rows(3, 80, 1)),
            (stream(&[("job", "cron")]), rows(2, 60, 2)),
            (stream(&[("app", "web"), ("pod", "a")]), rows(20, 100, 3)),
        ]
    };
    let (meta, object) = build_block(streams());
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src/block");
    let path = folder.join("golden-v4.block");
    if std::env::var_os("TREFOIL_WRITE_GOLDEN").is_some() {
        std::fs::write(&path, &object).unwrap();
    }
    let golden = Bytes::from(std::fs::read(&path).unwrap());
    assert!(object == golden, "what is written now differs from golden-v4.block");
    assert_eq!(meta.name, "t1/logs/2023-11-14/05bd7a475201172d940fd98acfae1034.block");
    let old = |file: &str, name: &str| {
        let old = Bytes::from(std::fs::read(folder.join(file)).unwrap());
        let last = |bytes: usize| old.slice(old.len() - bytes..);
        let tail = last(tail_len(&last(FOOTER_BYTES)).unwrap() as usize);
        let name = format!("t1/logs/2023-11-14/{name}.block");
        (read_meta(&name, old.len() as u64, &tail).unwrap(), old)
    };
    // Without word filters.
    let first = old("golden-v1.block", "5ee4ca4d4b8691f27982a84e72467493");
    // Without the codec *rises* for timestamps.
    let second = old("golden-v2.block", "d08ac3017c44152065d94f7e4b45901f");
    // Without planes for text lengths.
    let third = old("golden-v3.block", "d44430619fb9417ce275138f48e530ce");
    for (meta, golden) in [(meta, golden), first, second, third] {
        let (found, _) = scan_block(&open_block(&meta, &golden), &golden, &[], &ScanRequest::all());
        for (stream, rows) in streams() {
            assert_eq!(&found[&stream.labels], &rows);
        }
    }
}

#[test]
fn the_bounds_of_a_numeric_field_leave_pages_out_of_the_plan() {
    use model::fields::{Comparisons, LineFormat, NumberReader, TestedField};
    let reader = NumberReader { name: "n", unit: "", read: |text| str::from_utf8(text).ok()?.parse().ok() };
    let comparisons =
        Some(Comparisons { reader, thresholds: vec![2500.0], required: Some(2500.0..=f64::MAX) });
    let outcome = Arc::new(|_: &str| None);
    let tested = vec![TestedField { name: "n".into(), description: String::new(), outcome, comparisons }];
    let all = model::FieldProjection::new(LineFormat::Logfmt, vec!["n".into()]);
    let fields = Some(model::FieldProjection { tested, ..all });
    let request =
        ScanRequest::all().with_reduction(Some(model::Reduction { fields, ..Default::default() }.into()));
    let planned_pages = |label: &str| {
        let (meta, object) = build_block(vec![(stream(&[(label, "3000")]), rows(3000, 1000, 1))]);
        Vec::from_iter(open_block(&meta, &object).plan(&[0], &request).pages.iter().map(|page| page.page))
    };
    assert_eq!(planned_pages("app"), [1]);
    assert_eq!(planned_pages("n"), [0, 1], "the query tests the stream label");
}

/// The pages that are read for spans of this least duration and this earliest end.
fn pages_with_spans(block: &Block, duration_min_ns: Option<i64>, end_min_ns: Option<i64>) -> Vec<u32> {
    let spans = Some(model::SpanFields { duration_min_ns, end_min_ns, ..Default::default() });
    let request =
        ScanRequest::all().with_reduction(Some(model::Reduction { spans, ..Default::default() }.into()));
    block.plan(&[0, 1, 2], &request).page_numbers().collect()
}

/// Three time slices. The first stream of the block comes last, and another one is missing in between.
#[test]
fn golden_block_with_time_slices() {
    let spans = |service: u8, times: Range<i64>| {
        let span = |start_ns: i64| {
            let attributes = vec![("odd".to_owned(), model::attribute::Value::Int(start_ns % 2))];
            let trace_id = [start_ns as u8; 16];
            let span_id = [service; 8];
            let span = model::span::Span { trace_id, span_id, start_ns, attributes, ..Default::default() };
            let mut body = Vec::new();
            span.encode_body(&mut body);
            (start_ns, body, span.metadata())
        };
        let spans = Vec::from_iter(times.map(span));
        let rows =
            spans.iter().map(|(ts_ns, body, set)| RowRef { ts_ns: *ts_ns, body, metadata: set.as_ref() });
        (stream(&[("app", &service.to_string())]), RowColumns::from_rows(rows))
    };
    let options = BlockOptions { layout: Layout::TimeSlices, ..BlockOptions::default() };
    let mut builder = BlockBuilder::with_options(tenant(), Signal::Span, 5..=9, options);
    let slices = [vec![(1, 0..4), (2, 1..3)], vec![(2, 4..9)], vec![(0, 9..12), (1, 10..11), (2, 9..10)]];
    let mut expected: BTreeMap<Labels, RowColumns> = BTreeMap::new();
    for slice in slices {
        for (stream, rows) in slice.into_iter().map(|(service, times)| spans(service, times)) {
            let known = expected.entry(stream.labels.clone()).or_default();
            *known = RowColumns::from_rows(known.rows().chain(rows.rows()));
            builder.push(&stream, vec![rows.into()]).unwrap();
        }
        builder.end_slice().unwrap();
    }
    let (meta, object) = builder.finish().unwrap();
    let older: [&[u8]; 2] =
        [include_bytes!("golden-slices-v1.block"), include_bytes!("golden-slices-v2.block")];
    for (older, has_no_versions) in older.map(Bytes::from_static).into_iter().zip([false, true]) {
        let size_bytes = older.len() as u64;
        let tail_bytes = tail_len(&older).unwrap();
        let block = open_block(&BlockMeta { size_bytes, tail_bytes, ..meta.clone() }, &older);
        assert_eq!(scan_block(&block, &older, &[], &ScanRequest::all()).0, expected);
        assert_eq!(block.has_no_versions(), has_no_versions);
        assert_eq!(pages_with_spans(&block, Some(1), Some(9)), [0, 1, 2], "it has no bounds");
    }
    let block = open_block(&meta, &object);
    assert!(block.has_no_versions());
    assert_eq!(pages_with_spans(&block, Some(0), Some(8)), [1, 2]);
    assert_eq!(pages_with_spans(&block, None, Some(9)), [2]);
    assert_eq!(pages_with_spans(&block, Some(1), None), [0u32; 0]);
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src/block/golden-slices-v3.block");
    if std::env::var_os("TREFOIL_WRITE_GOLDEN").is_some() {
        std::fs::write(&path, &object).unwrap();
    }
    let golden = Bytes::from(std::fs::read(&path).unwrap());
    assert!(object == golden, "what is written now differs from golden-slices-v3.block");
    let block = open_block(&meta, &golden);
    assert_eq!(
        (block.layout(), block.page_count(), &golden[..6]),
        (Layout::TimeSlices, 3, &b"TRFB\x02\x00"[..])
    );
    assert_eq!(scan_block(&block, &golden, &[], &ScanRequest::all()).0, expected);
    let starts_ns = Vec::from_iter(block.run_stats(1, TimeRange::ALL).iter().map(|run| run.min_ns));
    assert_eq!(starts_ns, [0, 10]);
    for at in meta.tail_range().start as usize..golden.len() {
        for bits in [0x01, 0x02, 0x80] {
            let mut damaged = golden.to_vec();
            damaged[at] ^= bits;
            decode_untrusted(&damaged[meta.tail_range().start as usize..]);
        }
    }
}

/// Log lines of sixteen systems, one stream each.
#[test]
#[ignore = "needs Loghub's samples"]
fn real_log_lines_are_returned_unchanged() {
    let mut streams: Streams = Vec::new();
    for file in testkit::Corpus::Loghub.files("log").unwrap() {
        let text = std::fs::read(&file).unwrap();
        let lines = text.split(|byte| *byte == b'\n').zip(0i64..).map(|(text, n)| RowRef {
            ts_ns: 1_700_000_000_000_000_000 + n * 37_000_111,
            body: text,
            metadata: model::LabelsRef::EMPTY,
        });
        let lines = RowColumns::from_rows(lines);
        streams.push((stream(&[("app", &file.file_stem().unwrap().to_string_lossy())]), lines));
    }
    let (meta, object) = build_block(streams.clone());
    println!("{} bytes of text in a block of {}", meta.raw_bytes, meta.size_bytes);
    assert!(meta.size_bytes * 6 < meta.raw_bytes);
    let (found, _) = scan_block(&open_block(&meta, &object), &object, &[], &ScanRequest::all());
    for (stream, rows) in &streams {
        assert_eq!(&found[&stream.labels], rows, "{}", stream.labels);
    }
}

fn any_streams() -> impl Strategy<Value = Streams> {
    let row = (0i64..40, "[ab]{0,4}", 0u8..3);
    let rows = prop::collection::vec(row, 1..12).prop_map(|rows| {
        let owned: Vec<(i64, String, Labels)> = rows
            .into_iter()
            .map(|(ts, text, level)| {
                (ts, text, Labels::from_pairs([("level", format!("l{level}").as_str())]))
            })
            .collect();
        let lines = owned.iter().map(|(ts_ns, text, metadata)| RowRef {
            ts_ns: *ts_ns,
            body: text.as_bytes(),
            metadata: metadata.as_ref(),
        });
        page::sort_rows(lines.collect()).0
    });
    let named = prop::collection::btree_map((0u8..4, 0u8..4), rows, 1..8);
    named.prop_map(|streams| {
        let named = streams.into_iter().map(|((app, pod), rows)| {
            (stream(&[("app", &format!("a{app}")), ("pod", &format!("p{pod}"))]), rows)
        });
        named.collect()
    })
}

fn any_predicate() -> impl Strategy<Value = Predicate> {
    prop_oneof![
        ("[ab]{0,2}", any::<bool>()).prop_map(|(text, negated)| Predicate::Line(LineFilter {
            negated,
            any: vec![Needle::text(text.as_bytes())]
        })),
        prop::sample::select(vec!["^a", "b+$", "(?i)AB|bb"]).prop_map(|text| Predicate::Line(LineFilter {
            negated: false,
            any: vec![Needle::Regex(Arc::new(GoRegex::new(text).unwrap()))]
        })),
        (0u8..4).prop_map(|n| Predicate::Metadata(
            Matcher::new("level", MatchOp::Equal, &format!("l{n}")).unwrap()
        )),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(120))]

    #[test]
    fn scans_match_naive_filtering(
        streams in any_streams(),
        predicates in prop::collection::vec(any_predicate(), 0..3),
        (start, end) in (0i64..40, 0i64..41),
        app in prop::sample::select(vec!["a0", "a1|a2", ".*", "a[^3]", "none"]),
    ) {
        let range = TimeRange::new(start, end);
        let matchers = [Matcher::new("app", MatchOp::Regex, app).unwrap()];
        let mut expected = BTreeMap::new();
        for (stream, rows) in &streams {
            let passing = rows.rows().filter(|row| range.contains(row.ts_ns) && predicates.iter().all(|p| p.matches(row)));
            let passing = RowColumns::from_rows(passing);
            if matchers[0].matches_labels(stream.labels.as_ref()) && !passing.is_empty() {
                expected.insert(stream.labels.clone(), passing);
            }
        }
        let (meta, object) = build_block(streams);
        let request = ScanRequest::new(range, &predicates, Projection::ALL);
        let (found, _) = scan_block(&open_block(&meta, &object), &object, &matchers, &request);
        prop_assert_eq!(found, expected);
    }

    #[test]
    fn any_bytes_are_refused(tail in prop::collection::vec(any::<u8>(), 0..300)) {
        decode_untrusted(&tail);
        prop_assert!(tail_len(&tail).is_err());
    }
}
