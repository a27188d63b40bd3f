//! Queries over pages have the same answers with reduced rows as with whole ones.

use crate::page_store::PageStore;
use base::Pool;
use limits::Limits;
use model::{Direction, Labels, LabelsRef, RowColumns, RowRef, Stream, Tenant};
use proptest::prelude::*;
use query::logql::run::{InstantQuery, LogEngine, PartialResults, RangeQuery};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// A line and its structured metadata.
type Line = (String, Labels);

/// A page with the lines of several streams, one per nanosecond. Every other stream has a label `c` that
/// clashes with a field.
fn store(lines: &[Vec<Line>]) -> Arc<PageStore> {
    let runs = lines.iter().enumerate().map(|(at, lines)| {
        let pod = at.to_string();
        let labels = [("app", "x"), ("pod", pod.as_str()), ("c", "5")];
        let labels = Labels::from_pairs(labels.into_iter().take(2 + at % 2));
        let rows = lines.iter().zip(0..).map(|((text, metadata), ts_ns)| RowRef {
            ts_ns,
            body: text.as_bytes(),
            metadata: metadata.as_ref(),
        });
        (Arc::new(Stream::new(labels)), RowColumns::from_rows(rows))
    });
    let mut store = PageStore::new();
    store.add(runs.collect()).unwrap();
    Arc::new(store)
}

/// Answer to a metric query as text, and the bytes of bodies that the store returned for it.
pub fn evaluate(store: &Arc<PageStore>, query: &str, reduces_rows: bool) -> (String, u64) {
    store.reduces_rows.store(reduces_rows, Ordering::Relaxed);
    let before = store.body_bytes.load(Ordering::Relaxed);
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let query = InstantQuery {
        tenants: vec![Tenant::single()],
        query: query.to_owned(),
        time_ns: 500,
        partial: None,
        now_ns: 0,
    };
    let answer = runtime.block_on(async {
        let engine = LogEngine::new(store.clone(), Pool::new(1).unwrap());
        engine.instant(query, &Limits::default()).await
    });
    let answer = match answer {
        Ok(outcome) => format!("{:?}", outcome.answer),
        Err(error) => format!("{error}"),
    };
    (answer, store.body_bytes.load(Ordering::Relaxed) - before)
}

fn range_query(query: &str, step_ns: i64) -> RangeQuery {
    RangeQuery {
        tenants: vec![Tenant::single()],
        query: query.to_owned(),
        start_ns: 0,
        end_ns: 1000,
        step_ns,
        interval_ns: 0,
        limit: 0,
        direction: Direction::Forward,
        categorize: true,
        align: true,
        cursor: None,
        partial: None,
        now_ns: 0,
    }
}

/// Answer to a metric query at several steps, as text.
fn evaluate_steps(store: &Arc<PageStore>, query: &str, step_ns: i64, reduces_rows: bool) -> String {
    store.reduces_rows.store(reduces_rows, Ordering::Relaxed);
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let engine = LogEngine::new(store.clone(), Pool::inline());
    let answer = runtime.block_on(engine.range(range_query(query, step_ns), &Limits::default()));
    answer.map_or_else(|error| error.to_string(), |outcome| format!("{:?}", outcome.answer))
}

/// Answer to a log query as text, and the bytes of bodies that the store returned for it. If the answer may
/// be partial, the engine does not use the prefilter.
fn first_lines(store: &Arc<PageStore>, query: &str, limit: usize, is_partial: bool) -> (String, u64) {
    let before = store.body_bytes.load(Ordering::Relaxed);
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let deadline = std::time::Instant::now() + std::time::Duration::from_secs(600);
    let query = RangeQuery {
        limit,
        direction: if limit.is_multiple_of(2) { Direction::Backward } else { Direction::Forward },
        partial: is_partial
            .then_some(PartialResults { deadline, sleep_until: |_| Box::pin(std::future::pending()) }),
        ..range_query(query, 1000)
    };
    let answer = runtime.block_on(async {
        let engine = LogEngine::new(store.clone(), Pool::new(1).unwrap());
        engine.range(query, &Limits::default()).await
    });
    let answer = answer.map(|outcome| outcome.answer);
    (format!("{answer:?}"), store.body_bytes.load(Ordering::Relaxed) - before)
}

#[test]
fn the_prefilter_reads_only_matching_lines_whole() {
    let lines: Vec<String> = (0..400)
        .map(|n| {
            format!(r#"{{"status":{},"path":"/a/{n}","text":"some words for all"}}"#, 200 + n % 400 / 399)
        })
        .collect();
    let lines = lines.into_iter().map(|line| (line, Labels::default()));
    let store = store(&[lines.collect()]);
    let rare = r#"{app="x"} | json | status > 200"#;
    let (prefiltered, few_bytes) = first_lines(&store, rare, 10, false);
    let (complete, all_bytes) = first_lines(&store, rare, 10, true);
    assert_eq!(prefiltered, complete);
    assert!(prefiltered.contains("/a/399"), "{prefiltered}");
    assert!(few_bytes * 2 < all_bytes, "{few_bytes} bytes of {all_bytes}");
}

#[test]
fn the_prefilter_finds_the_same_lines_if_it_starts_again() {
    // Each stream has a page for the whole range, and only the last ones have the lines at both ends of it.
    let mut store = PageStore::new();
    for pod in 0..60 {
        let texts: Vec<String> = (0..1000)
            .map(|n| {
                let is_inside = n.min(999 - n) > 60 - pod;
                format!(r#"{{"status":{},"n":{n}}}"#, if is_inside && (n + pod) % 3 == 0 { 500 } else { 200 })
            })
            .collect();
        let rows = texts.iter().zip(0..);
        let rows =
            rows.map(|(text, ts_ns)| RowRef { ts_ns, body: text.as_bytes(), metadata: LabelsRef::EMPTY });
        let labels = Labels::from_pairs([("app", "x"), ("pod", &*pod.to_string())]);
        store.add(vec![(Arc::new(Stream::new(labels)), RowColumns::from_rows(rows))]).unwrap();
    }
    // With a comparison of numbers, the store would return too few rows for a restart.
    let store = Arc::new(store);
    let query = r#"{app="x"} | json | status =~ "5..""#;
    for limit in [10, 11] {
        let before = store.selections.load(Ordering::Relaxed);
        let prefiltered = first_lines(&store, query, limit, false).0;
        assert_eq!(store.selections.load(Ordering::Relaxed) - before, 3);
        assert_eq!(prefiltered, first_lines(&store, query, limit, true).0);
    }
}

/// Bytes of bodies read for `query` with reduced and with whole rows. Checks that the answers are the same.
fn bytes_read(lines: &[String], query: &str) -> (u64, u64) {
    let lines = lines.iter().map(|line| (line.clone(), Labels::default()));
    let store = store(&[lines.collect()]);
    let (reduced, reduced_bytes) = evaluate(&store, query, true);
    let (complete, complete_bytes) = evaluate(&store, query, false);
    assert_eq!(reduced, complete, "{query}");
    assert!(reduced.contains("labels"), "{reduced}");
    (reduced_bytes, complete_bytes)
}

#[test]
fn only_needed_fields_are_read() {
    let json: Vec<String> = (0..200)
        .map(|n| {
            format!(
                r#"{{"time":"2026-11-21T10:00:00.{n:03}Z","msg":"say \"{n}\"","http":{{"status":{},"path":"/a/{n}"}},"list":[{n}],"ms":{n}.5}}"#,
                [200, 404, 500][n % 3]
            )
        })
        .collect();
    let sum = r#"sum by (http_status) (count_over_time({app="x"} | json | ms > 50 [1s]))"#;
    let (reduced, complete) = bytes_read(&json, sum);
    // One line for each status and outcome of the filter.
    let line_bytes = |n| format!(r#"{{"http":{{"status":200}},"ms":{n}.5}}"#).len() as u64;
    assert_eq!(reduced, [0, 1, 2, 50, 51, 52].map(line_bytes).iter().sum::<u64>());
    assert!(reduced * 3 < complete);
    let logfmt: Vec<String> = (0..200)
        .map(|n| {
            format!(r#"ts=2026-11-21T10:00:00.{n:03}Z level=info query="{{a=\"{n}\"}}" took={n}ms p99={n} x"#)
        })
        .collect();
    let longest = r#"max_over_time({app="x"} | logfmt | unwrap duration(took) [1s]) by (level)"#;
    let (reduced, complete) = bytes_read(&logfmt, longest);
    // The durations are returned as numbers.
    assert_eq!(reduced, 0);
    assert!(reduced * 3 < complete);
    let outer = r#"max by (level) (max_over_time({app="x"} | logfmt | unwrap duration(took) [1s]))"#;
    assert_eq!(bytes_read(&logfmt, outer).0, reduced);
    // These queries need all fields or the text itself.
    for query in [
        r#"sum(count_over_time({app="x"} | logfmt [1s])) without (ts, took)"#,
        r#"sum by (took) (bytes_over_time({app="x"} | logfmt | level="info" [1s]))"#,
        r#"sum by (took) (count_over_time({app="x"} | logfmt | line_format "{{.level}}" | logfmt [1s]))"#,
        r#"sum by (took) (count_over_time({app="x"} | logfmt --strict | level="info" [1s]))"#,
    ] {
        let (reduced, complete) = bytes_read(&logfmt, query);
        assert_eq!(reduced, complete, "{query}");
    }
}

#[test]
fn a_query_may_need_every_field_of_its_lines() {
    let lines = Vec::from_iter((0..400).map(|n| format!("a={n} b={}", n * 7)));
    for parser in ["json | logfmt | drop __error__, __error_details__", "parse"] {
        let query = format!(r#"sum by (a, b) (count_over_time({{app="x"}} | {parser} [1s]))"#);
        let (reduced, complete) = bytes_read(&lines, &query);
        assert!(reduced >= complete, "{reduced} and {complete} bytes for {parser}");
    }
}

#[test]
fn parse_reads_whole_lines_only_for_text_formats_and_computed_fields() {
    let query = r#"sum by (status) (count_over_time({app="x"} | parse | status >= 300 [1s]))"#;
    for (form, is_shortened) in [
        (r#"{"path":"/a/N","status":S}"#, true),
        ("path=/a/N status=S", true),
        (r#"{"path":"/a/N","status":null,"code":S}"#, false),
        ("path=/a/N code=S", false),
        (r#"192.0.2.1 - - [04/Jan/2027:09:01:45 +0000] "GET /a/N HTTP/1.1" S 5"#, false),
    ] {
        let line = |n: usize| form.replace('N', &n.to_string()).replace('S', ["200", "404", "500"][n % 3]);
        let (reduced, complete) = bytes_read(&Vec::from_iter((0..400).map(line)), query);
        assert_eq!(reduced < complete / 10, is_shortened, "{reduced} and {complete} bytes for {form}");
    }
}

#[test]
fn the_forms_that_grafana_writes_read_as_little_as_their_plain_equivalents() {
    let line = |n: usize| match n % 2 {
        0 => format!(
            r#"{{"msg":"user {n} came {}","url":"/a?page={n}","status":{}}}"#,
            ["in", "by again"][n % 4 / 2],
            200 + n % 3 * 150
        ),
        _ => format!("msg=\"user {n} left\" status={}", 200 + n % 3 * 150),
    };
    let lines: Vec<String> = (0..400).map(line).collect();
    let count = |stages: &str| format!(r#"sum by (level) (count_over_time({{app="x"}} {stages} [1s]))"#);
    for stages in [
        r#"| json | logfmt | drop __error__, __error_details__ | status="500""#,
        r#"| json | status="500" | line_format "{{.msg}} {{__line__}}" | drop __error__"#,
    ] {
        let (reduced, complete) = bytes_read(&lines, &count(stages));
        assert!(reduced < 100 && complete > 9_000, "{reduced} and {complete} bytes for {stages}");
    }
    // Here the second parser finds the field.
    let lines: Vec<String> =
        (0..400).map(|n| format!(r#"{{"msg":"user {n} got status={} again"}}"#, 200 + n % 3 * 150)).collect();
    bytes_read(&lines, &count(r#"| json | logfmt | status="500""#));
}

#[test]
fn a_template_still_runs_if_the_query_tests_its_error() {
    let lines = (0..10).map(|n| (format!("n={}", n % 5), Labels::default()));
    let store = store(&[lines.collect()]);
    let count = |stages: &str| {
        evaluate(&store, &format!(r#"sum(count_over_time({{app="x"}} | logfmt {stages} [1s]))"#), true).0
    };
    let dividing = r#"| line_format "{{div 10 (int .n)}}""#;
    assert_eq!(count(&format!(r#"{dividing} | __error__="""#)), count("| n != 0"));
    assert_eq!(count(dividing), count(""));
}

#[test]
fn tested_and_unwrapped_values_and_other_formats_need_few_texts() {
    let line = |n: usize| match n % 4 {
        0 => format!(r#"{{"id":"{n:08x}","status":{},"size":{}}}"#, [200, 404, 500][n % 3], n * 7919),
        1 => format!(r#"{{"id":"{n:08x}","msg":"no size"}}"#),
        _ => format!("id={n:08x} took={n}.5ms size={} level=info", n * 7919),
    };
    let lines: Vec<String> = (0..400).map(line).collect();
    for query in [
        r#"sum(count_over_time({app="x"} | json | __error__="" | size > 1000000 [1s]))"#,
        r#"sum(count_over_time({app="x"} | json s="size", id | s > 9000 or id =~ ".*a" | __error__="" [1s]))"#,
        r#"sum by (status) (sum_over_time({app="x"} | json | id =~ ".*0" | unwrap size | __error__="" [1s]))"#,
        r#"sum(count_over_time({app="x"} |= "took" | logfmt | took > 100ms | size < 2MB [1s]))"#,
        r#"max_over_time({app="x"} |= "took" | logfmt | unwrap duration(took) [1s]) by ()"#,
        r#"avg_over_time({app="x"} |= "took" | logfmt took, size | took > 100ms | unwrap size [1s]) by ()"#,
    ] {
        let (reduced, complete) = bytes_read(&lines, query);
        assert!(reduced < 200 && complete > 9_000, "{reduced} and {complete} bytes for {query}");
    }
}

/// Values of fields. Each list holds values that often stand in the same field.
const VALUES: [&[&str]; 7] = [
    &["1", "2", "500", "33"],
    &["1.5", "-3", "1e3", "12ab", "7"],
    &["true", "false", "null", "1"],
    &["x1", "b", "info", "warn"],
    &["a b1", "", "2s", "k=3", "é2", "}", "{1", "in b=4 x", "in a="],
    &[r#"q\"1"#, r"t\\", r"bad\q", r"\u00e9 1", "1"],
    &["x", "2", "nul", r"\", r#"""#, "3 4", "="],
];

/// Position of the key in [`KEYS`], position of the list in [`VALUES`], and style of writing.
type Field = (usize, usize, u8);

const KEYS: [&str; 12] = ["a", "b", "c", "n", "x", "n_x", "app", "a b", "1a", "_1a", "é", "p99"];

fn json(fields: &[Field], chosen: &[u8], depth: usize) -> String {
    let mut out = "{".to_owned();
    for (at, (key, values, style)) in fields.iter().enumerate() {
        let value = VALUES[*values][usize::from(chosen[at % chosen.len()]) % VALUES[*values].len()];
        let value = match style % 8 {
            0..=2 => format!("\"{value}\""),
            3 | 4 => value.to_owned(),
            5 => format!("[\"{value}\",{{\"a\":{value}}},[1]]"),
            6 if depth < 3 => json(&fields[at + 1..], &chosen[1..], depth + 1),
            _ => format!("{{\"x\": \"{value}\" }}"),
        };
        let comma = if at > 0 { [",", ", ", " ,"][usize::from(style / 8 % 3)] } else { "" };
        let colon = [":", ": "][usize::from(style / 32 % 2)];
        out.push_str(&format!("{comma}\"{}\"{colon}{value}", KEYS[*key]));
    }
    out + "}"
}

fn logfmt(fields: &[Field], chosen: &[u8]) -> String {
    let mut out = String::new();
    for (at, (key, values, style)) in fields.iter().enumerate() {
        let value = VALUES[*values][usize::from(chosen[at % chosen.len()]) % VALUES[*values].len()];
        let key = KEYS[*key];
        let pair = match style % 8 {
            0..=3 => format!("{key}={value}"),
            4 | 5 => format!("{key}=\"{value}\""),
            6 => format!("{key}={value}\"{value} b=1\""),
            _ => value.to_owned(),
        };
        let space = if style / 8 % 16 == 0 { "" } else { " " };
        out.push_str(&format!("{pair}{space}"));
    }
    out
}

#[derive(Clone, Debug)]
struct Shape {
    fields: Vec<Field>,
    is_json: bool,
}

impl Shape {
    fn line(&self, chosen: &[u8], damage: u8) -> String {
        let line = if self.is_json { json(&self.fields, chosen, 0) } else { logfmt(&self.fields, chosen) };
        match damage {
            0 => line.chars().take(line.len() / 2).collect(),
            1 => line + " }\" behind",
            2 => line.replacen("a", "\\", 1),
            _ => line,
        }
    }
}

/// Metadata, some with the name of a field or label, and some with a different value in each line.
fn any_metadata() -> impl Strategy<Value = Labels> {
    let name = prop::sample::select(vec!["a", "b", "level", "app", "__error__", "trace_id"]);
    let pairs = prop::collection::vec((name, 0u32..4), 0..3);
    let labels = |(mut pairs, id): (Vec<(&str, u32)>, u32)| {
        pairs.iter_mut().filter(|(name, _)| *name == "trace_id").for_each(|(_, value)| *value = id);
        let pairs: Vec<(&str, String)> =
            pairs.into_iter().map(|(name, value)| (name, value.to_string())).collect();
        Labels::from_pairs(pairs.iter().map(|(name, value)| (*name, value.as_str())))
    };
    prop_oneof![2 => Just(Labels::default()), 1 => (pairs, any::<u32>()).prop_map(labels)]
}

fn any_lines() -> impl Strategy<Value = Vec<Vec<Line>>> {
    let field = (0..KEYS.len(), prop_oneof![4 => 0usize..4, 1 => 4usize..7], any::<u8>());
    let shape = (prop::collection::vec(field, 1..7), any::<bool>())
        .prop_map(|(fields, is_json)| Shape { fields, is_json });
    let chosen = (0u8..3, prop::collection::vec(any::<u8>(), 7..10)).prop_map(|(few, chosen)| {
        chosen.into_iter().map(|one| if few > 0 { one % 2 } else { one }).collect()
    });
    let row = (any::<usize>(), chosen, 0u8..200, 0usize..3, any_metadata());
    (prop::collection::vec(shape, 1..4), prop::collection::vec(row, 20..120)).prop_map(|(shapes, rows)| {
        let mut lines = vec![Vec::new(); 3];
        for (shape, chosen, damage, stream, metadata) in rows {
            let chosen: Vec<u8> = chosen;
            lines[stream].push((shapes[shape % shapes.len()].line(&chosen, damage), metadata));
        }
        lines.retain(|lines| !lines.is_empty());
        lines
    })
}

fn any_name() -> impl Strategy<Value = &'static str> {
    prop::sample::select(vec![
        "a",
        "b",
        "c",
        "n_x",
        "x",
        "app",
        "app_extracted",
        "a_b",
        "_1a",
        "p99",
        "level",
    ])
}

/// A parser with filters before and after it.
fn any_filter() -> impl Strategy<Value = String> {
    let parser = prop::sample::select(vec![
        "",
        "| json",
        "| json",
        "| logfmt",
        "| logfmt",
        "| json | logfmt",
        "| json | logfmt | drop __error__, __error_details__",
        "| logfmt | json",
        "| parse",
        "| logfmt --keep-empty",
        "| logfmt --strict",
        "| logfmt b, y=\"a\"",
        "| json b, y=\"n.x\"",
        "| json a=\"n\", y=\"[\\\"a b\\\"]\", c",
    ]);
    let filter = prop_oneof![
        any_name().prop_map(|name| format!("| {name} > 2")),
        any_name().prop_map(|name| format!("| {name} != \"b\"")),
        (any_name(), any_name()).prop_map(|(a, b)| format!("| {a} > 1 or {b} = \"x1\"")),
        (any_name(), any_name()).prop_map(|(a, b)| format!("| {a} =~ \".+\" | {b} > 1s")),
        any_name().prop_map(|name| format!("| drop {name}")),
        any_name().prop_map(|name| format!("| keep {name}")),
        Just("| __error__ = \"\"".to_owned()),
        Just(String::new()),
    ];
    let before = prop::sample::select(vec!["", "", "|= \"1\"", "!= \"500\"", "|> \"<_>1<_>\""]);
    (parser, filter, before).prop_map(|(parser, filter, before)| format!("{before} {parser} {filter}"))
}

fn any_query() -> impl Strategy<Value = String> {
    let value = prop_oneof![
        Just(None),
        any_name().prop_map(|name| Some(format!("| unwrap {name}"))),
        any_name().prop_map(|name| Some(format!("| unwrap {name} | __error__ = \"\""))),
    ];
    // Lines lie in nanoseconds 0 to 120, and queries are evaluated at 500.
    let range = prop::sample::select(vec!["1s", "490ns", "460ns"]);
    let function = prop::sample::select(vec![
        "max_over_time(",
        "min_over_time(",
        "sum_over_time(",
        "quantile_over_time(0.3, ",
        "quantile_over_time(0.99, ",
    ]);
    (any_filter(), value, any_name(), any_name(), 0u8..4, range, function).prop_map(
        |(filter, value, first, second, group, range, function)| {
            let groups = [
                format!("by ({first})"),
                format!("by ({first}, {second})"),
                "by ()".into(),
                "by (__error__)".into(),
            ];
            let group = &groups[usize::from(group)];
            let log = format!("{{app=\"x\"}} {filter}");
            match value {
                None => format!("sum {group} (count_over_time({log} [{range}]))"),
                Some(unwrap) => format!("{function}{log} {unwrap} [{range}]) {group}"),
            }
        },
    )
}

/// Lines as services write them: numbers with many values, several kinds of lines in a stream, and a few odd values.
fn service_lines() -> impl Strategy<Value = Vec<Vec<Line>>> {
    const ODD: [&str; 9] = ["", "x", "-4", "007", "2.5", "1e2", "NaN", "a=1", r"\u0031"];
    let row = (0usize..9, 0u32..300, 0u32..300, 0usize..ODD.len() * 30, 0usize..3, any_metadata());
    (any::<u16>(), any::<bool>(), any::<bool>(), prop::collection::vec(row, 60..250)).prop_map(
        |(kinds, has_odd_values, has_metadata, rows)| {
            let mut lines = vec![Vec::new(); 3];
            for (kind, a, b, odd, stream, metadata) in rows {
                let c = a * b % 5;
                let level = ["info", "warn"][b as usize % 2];
                let a =
                    ODD.get(odd).filter(|_| has_odd_values).map_or(a.to_string(), |odd| (*odd).to_owned());
                let line = match if kinds >> kind & 1 == 1 { kind } else { usize::from(kinds >> 15) } {
                    0 => format!(r#"{{"level":"{level}","a":"{a}","b":{b},"c":{c},"n":{{"x":{b}}}}}"#),
                    1 => format!("level={level} a={a} b={b} c={c} x={b}ms"),
                    2 => format!(r#"{{"b":{b},"x":"{c}s","a":{a}}}"#),
                    3 => format!(r#"{{"a":{b},"a":{c},"b":-{b}}}"#),
                    4 => format!(r#"a="{a}" b={c} b={b} x="{b}ms" level={level}"#),
                    5 => format!(r#"{{"level":"{level}","b":{b},"a":"#),
                    6 => format!("{a} {b} GET /{c}"),
                    7 => format!(r#"x{c} {{"a":{b}}}"#),
                    _ => format!(r#" {{"a":{b}}}"#),
                };
                lines[stream].push((line, if has_metadata { metadata } else { Labels::default() }));
            }
            lines.retain(|lines| !lines.is_empty());
            lines
        },
    )
}

/// A parser with filters on the fields of [`service_lines`].
fn service_filter() -> impl Strategy<Value = String> {
    let parser = prop::sample::select(vec![
        "json",
        "json",
        "logfmt",
        "json | logfmt",
        "json | logfmt | drop __error__, __error_details__",
        "logfmt --keep-empty",
        r#"json a, b, c="a", x="n.x", level="n""#,
        r#"json a="b", b="a", c"#,
        r#"logfmt a, b="a", c="b", x"#,
        r#"pattern "<a> <b> GET <_>""#,
        "parse",
    ]);
    let filter =
        (service_name(), service_name(), 0u32..300, 0u8..12).prop_map(|(name, other, n, kind)| match kind {
            0 | 1 => format!("| {name} >= {n}"),
            2 => format!("| {name} < {n} or {other} == 2"),
            3 => format!("| {name} > {n}ms"),
            4 => format!("| {name} <= {n}B and {other} != 1"),
            5 => format!("| {name} =~ \"1.*|a.*\""),
            6 => format!("| {name} != \"1\""),
            7 => format!("| drop {name}=~\".*1\""),
            8 => "| drop __error__".to_owned(),
            9 => "| __error__ != \"LabelFilterErr\"".to_owned(),
            _ => "| __error__ = \"\"".to_owned(),
        });
    (parser, prop::collection::vec(filter, 0..4))
        .prop_map(|(parser, filters)| format!("{{app=\"x\"}} | {parser} {}", filters.join(" ")))
}

fn service_name() -> impl Strategy<Value = &'static str> {
    prop::sample::select(vec!["a", "a", "b", "b", "c", "c_extracted", "x", "n_x", "level"])
}

fn service_query() -> impl Strategy<Value = String> {
    let group = prop_oneof![3 => Just(""), 2 => service_name(), 1 => Just("__error__"), 1 => Just("pod, c")];
    let range = prop::sample::select(vec!["1s", "20ns", "30ns"]);
    (service_filter(), service_name(), group, range, 0u8..9).prop_map(|(log, name, group, range, kind)| {
        match kind {
            0 => format!("sum by ({group}) (sum_over_time({log} | unwrap {name} [{range}]))"),
            1 => {
                format!("sum by ({group}) (sum_over_time({log} | unwrap {name} | __error__=\"\" [{range}]))")
            }
            2 => format!("max_over_time({log} | unwrap {name} | b > 99 [{range}]) by ({group})"),
            3 => format!("quantile_over_time(0.5, {log} | unwrap {name} [{range}]) by ({group})"),
            4 => format!("max by ({group}) (max_over_time({log} | unwrap {name} [{range}]))"),
            5 => format!("min by ({group}) (min_over_time({log} | unwrap {name} | __error__=`` [{range}]))"),
            _ => format!("sum by ({group}) (count_over_time({log} [{range}]))"),
        }
    })
}

/// A quantity as programs write it. The first three notations are floats, the next three durations, and the last two sizes.
fn quantity(notation: usize, n: u32) -> String {
    let hundredths = f64::from(n) / 100.0;
    match notation {
        0 => format!("{hundredths:.2}"),
        1 => (hundredths / 3.0).to_string(),
        2 => ((1u64 << 53) - 200 + u64::from(n)).to_string(),
        3 => format!("{hundredths}ms"),
        4 => format!("{:?}", std::time::Duration::from_nanos(u64::from(n).pow(4))),
        5 => format!("{}m{hundredths}s", n % 3),
        // A query cannot name a size of zero.
        6 => format!("{}KiB", f64::from(n + 1) / 100.0),
        _ => format!("{}{}", n + 1, ["B", "kB", "MB"][n as usize % 3]),
    }
}

/// Lines in which the field `v` is optional and has varying places, and a query that compares it with one of its values, or unwraps it.
fn quantities_and_query() -> impl Strategy<Value = (Vec<Vec<Line>>, String)> {
    const ODD: [&str; 6] = ["", "-", "0", "-1.5", "1e400", "NaN"];
    let rows = prop::collection::vec((0u32..400, 0u8..5, 0usize..ODD.len() * 30), 60..400);
    let op = prop::sample::select(vec![">", ">=", "<", "<=", "==", "!="]);
    let options = (0usize..8, any::<bool>(), prop::bool::weighted(0.2), prop::sample::select(vec![80, 400]));
    (rows, options, op, 0u8..5).prop_map(|(rows, (notation, is_json, has_odd_values, distinct), op, kind)| {
        let mut lines = vec![Vec::new(); 2];
        for (at, (n, shape, odd)) in rows.iter().enumerate() {
            let odd = ODD.get(*odd).filter(|_| has_odd_values);
            let v = odd.map_or_else(|| quantity(notation, n % distinct), |odd| (*odd).to_owned());
            let v = if is_json && notation > 2 { format!("\"{v}\"") } else { v };
            let line = match (is_json, shape) {
                (true, 0) => format!(r#"{{"id":{at}}}"#),
                (true, 1) => format!(r#"{{"v":{v},"id":{at}}}"#),
                (true, _) => format!(r#"{{"id":{at},"g":{shape},"v":{v}}}"#),
                (false, 0) => format!("id={at}"),
                (false, 1) => format!("v={v} id={at}"),
                (false, _) => format!("id={at} g={shape} v={v}"),
            };
            lines[usize::from(at % 10 == 0)].push((line, Labels::default()));
        }
        let [first, second] = [0, 1].map(|at| quantity(notation, rows[at].0 % distinct));
        let pods = ["0", "1", ".+"][rows.len() % 3];
        let log = format!(r#"{{pod=~"{pods}"}} | {}"#, if is_json { "json" } else { "logfmt" });
        let unwrap = ["v", "duration(v)", "bytes(v)"][notation / 3];
        let query = match kind {
            0 | 1 => format!("sum by (g) (count_over_time({log} | v {op} {first} | __error__=`` [1s]))"),
            2 => {
                format!("sum(count_over_time({log} | v {op} {first} or v > {second} | drop __error__ [1s]))")
            }
            3 => format!("quantile_over_time(0.4, {log} | unwrap {unwrap} | __error__=`` [1s]) by (g)"),
            _ => format!("max_over_time({log} | id > 9 | unwrap {unwrap} [1s]) by ()"),
        };
        (lines, query)
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(150))]
    #[test]
    fn numbers_give_the_results_of_their_texts((lines, query) in quantities_and_query()) {
        let store = store(&lines);
        let of_texts = evaluate(&store, &query, false).0;
        prop_assert!(!of_texts.contains("parse error"), "{}: {}", query, of_texts);
        prop_assert_eq!(evaluate(&store, &query, true).0, of_texts, "{}", query);
    }

    #[test]
    fn filters_and_sums_of_numbers_have_the_same_answers(
        lines in service_lines(),
        queries in prop::collection::vec((service_query(), prop::sample::select(vec![20i64, 1000])), 12),
        filter in service_filter(),
    ) {
        let store = store(&lines);
        let prefiltered = first_lines(&store, &filter, 7, false).0;
        prop_assert_eq!(prefiltered, first_lines(&store, &filter, 7, true).0, "{}", filter);
        for (query, step_ns) in queries {
            let answer = |reduces_rows| evaluate_steps(&store, &query, step_ns, reduces_rows);
            prop_assert_eq!(answer(true), answer(false), "{}", query);
        }
    }
}

/// Forms of lines, in which `A` and `B` stand for numbers. Fields are constant, absent, repeated, nested, quoted or no numbers.
const COMPARED_FORMS: [&str; 16] = [
    r#"{"a":A,"b":B.5,"c":A}"#,
    r#"{"b":"B","a":A}"#,
    r#"{"first":true,"a":9,"b":"3"}"#,
    r#"{"b":B}"#,
    r#"{"a":A,"a":B}"#,
    r#"{"a":true,"b":B,"a":A}"#,
    r#"{"a":{"b":A},"a_b":B}"#,
    r#"{"a":-A,"b":"xB"}"#,
    r#"{"msg":"got a=A again","a":B}"#,
    r#"{"a":A,"b":"#,
    "a=A b=B.5 c=B",
    r#"only b="B""#,
    "again a=9 a=A b=3",
    "a b=B a=A",
    "a=A=B b=",
    "took A of B",
];

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]
    #[test]
    fn pages_rule_out_only_lines_that_the_query_drops(
        forms in prop::sample::subsequence(&COMPARED_FORMS[..], 1..5),
        rows in prop::collection::vec((0usize..12, 0u8..12, 0u8..12), 100..200),
        metadata_name in prop::sample::select(vec!["a", "other", "other"]),
        queries in prop::collection::vec(any::<([[u8; 3]; 2], u8, u8)>(), 6),
    ) {
        let mut lines = vec![Vec::new(); 2];
        for (at, (form, a, b)) in rows.iter().enumerate() {
            let text = forms[form % forms.len()].replace('A', &a.to_string()).replace('B', &b.to_string());
            lines[at % 2].push((text, Labels::from_pairs((at % 7 == 0).then_some((metadata_name, "10")))));
        }
        let store = store(&lines);
        let pick = |texts: &[&'static str], at: u8| texts[usize::from(at) % texts.len()];
        for (conditions, parser, connective) in queries {
            let [first, second] = conditions.map(|[name, op, number]| {
                let name = pick(&["a", "a", "a", "b", "b", "c", "c_extracted", "a_b"], name);
                format!("{name} {} {}", pick(&[">", ">=", "<", "<=", "==", "!="], op), number % 12)
            });
            let parser = pick(&["json", "logfmt", "json | logfmt", "logfmt --keep-empty", "json a=`b`", "parse"], parser);
            let log = format!("{{app=`x`}} | {parser} | {first} {} {second}", pick(&["|", "and", "or"], connective));
            let query = format!("sum by (pod) (count_over_time({log} | drop __error__ [1s]))");
            let expected = evaluate(&store, &query, false).0;
            prop_assert!(!expected.contains("parse error"), "{}: {}", query, expected);
            prop_assert_eq!(evaluate(&store, &query, true).0, expected, "{}", query);
        }
    }
}

#[test]
fn a_page_returns_no_line_that_a_comparison_rules_out() {
    let lines =
        Vec::from_iter((0..400).map(|n| format!(r#"{{"ms":{n}.5,"status":{}}}"#, 200 + n % 20 / 19 * 300)));
    let query = "sum(count_over_time({app=`x`} | json | ms > 390 | status >= 500 [1s]))";
    assert_eq!(bytes_read(&lines, query).0, lines[399].len() as u64);
}

/// A value of a field. Each kind gets another encoding in a page that has enough of them.
fn measurement(kind: u8, random: u32) -> String {
    match kind {
        0 => (random % 250).to_string(),
        1 => (random % 2000).to_string(),
        2 => (random % 300_000).to_string(),
        3 => format!("{:03}", random % 400),
        4 => format!("{}.{}", random % 30, random % 7),
        5 => format!("{}ms", random % 80 * 9),
        6 => format!("\"{}\"", random % 300),
        _ => ["200", "-1", "1e2", "500", "\"x\"", "null", "\"\""][random as usize % 7].to_owned(),
    }
}

/// Pages of one stream whose lines have the fields `a` and `b`, of other kinds in each page. With `has_odd_lines`, some lines
/// lack a field, have it twice or are cut.
fn pages_of_measurements(
    kinds: &[[u8; 2]],
    randoms: &[[u32; 3]],
    is_json: bool,
    has_odd_lines: bool,
) -> Arc<PageStore> {
    let stream = Arc::new(Stream::new(Labels::from_pairs([("app", "x")])));
    let mut store = PageStore::new();
    for (page, kinds) in (0..).zip(kinds) {
        let line = |[a, b, odd]: &[u32; 3]| {
            let a = measurement(kinds[0], *a);
            let b = measurement(kinds[1], *b);
            match (is_json, if has_odd_lines { odd % 40 } else { 3 }) {
                (true, 0) => format!(r#"{{"b":{b}}}"#),
                (true, 1) => format!(r#"{{"a":{a},"b":{b},"a":{b}}}"#),
                (true, 2) => format!(r#"{{"a":{a},"b":"#),
                (true, _) => format!(r#"{{"a":{a},"b":{b},"id":"{odd:08x}"}}"#),
                (false, 0) => format!("b={b}"),
                (false, 1) => format!("a={a} b={b} a={b}"),
                (false, 2) => format!("a={a} b=\""),
                (false, _) => format!("a={a} b={b} id={odd:08x}"),
            }
        };
        let lines: Vec<String> = randoms.iter().map(line).collect();
        let rows = lines.iter().zip(page * 300..).map(|(text, ts_ns)| RowRef {
            ts_ns,
            body: text.as_bytes(),
            metadata: model::LabelsRef::EMPTY,
        });
        store.add(vec![(stream.clone(), RowColumns::from_rows(rows))]).unwrap();
    }
    Arc::new(store)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn thresholds_over_several_pages_have_the_same_answers(
        kinds in prop::collection::vec([0u8..8, 0u8..8], 2..4),
        randoms in prop::collection::vec(any::<[u32; 3]>(), 260..300),
        (is_json, has_odd_lines) in any::<(bool, bool)>(),
        thresholds in prop::collection::vec((0u32..600, 0u32..600), 4),
    ) {
        let store = pages_of_measurements(&kinds, &randoms, is_json, has_odd_lines);
        let parser = if is_json { "json" } else { "logfmt" };
        for (kind, (n, m)) in thresholds.into_iter().enumerate() {
            let filter = match kind {
                0 => format!("a >= {n} | b < {m}.5"),
                1 => format!("a > {n} and a <= {m}000 or b == {m}"),
                2 => format!("a > {n}ms | b != 500"),
                _ => format!("a =~ \"0.*|.*{}\" | b > {m}B", n % 10),
            };
            let log = format!("{{app=\"x\"}} | {parser} | {filter}");
            let prefiltered = first_lines(&store, &log, 9, false);
            let complete = first_lines(&store, &log, 9, true);
            prop_assert_eq!(prefiltered.0, complete.0, "{}", log);
            for errors in ["", "| __error__ = \"\"", "| drop __error__"] {
                let query = format!("sum(count_over_time({log} {errors} [200ns]))");
                let reduced = evaluate_steps(&store, &query, 200, true);
                prop_assert_eq!(evaluate_steps(&store, &query, 200, false), reduced, "{}", query);
            }
            store.reduces_rows.store(true, Ordering::Relaxed);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]
    #[test]
    fn metric_queries_have_the_same_answers(lines in any_lines(), queries in prop::collection::vec(any_query(), 1..8)) {
        let store = store(&lines);
        for query in queries {
            let reduced = evaluate(&store, &query, true);
            let complete = evaluate(&store, &query, false);
            prop_assert_eq!(reduced.0, complete.0, "{}", query);
        }
    }

    #[test]
    fn log_queries_have_the_same_answers(
        lines in any_lines(),
        queries in prop::collection::vec((any_filter(), 0usize..9), 1..8),
        reduces_rows: bool,
    ) {
        let store = store(&lines);
        store.reduces_rows.store(reduces_rows, Ordering::Relaxed);
        for (filter, limit) in queries {
            let query = format!("{{app=\"x\"}} {filter}");
            let prefiltered = first_lines(&store, &query, limit, false).0;
            prop_assert_eq!(prefiltered, first_lines(&store, &query, limit, true).0, "{} {}", query, limit);
        }
    }
}
