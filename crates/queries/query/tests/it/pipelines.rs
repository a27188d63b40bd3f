//! Sums, tables and joins over random pipelines equal what the log lines of these pipelines give.

use crate::page_store::PageStore;
use base::unit::{HOUR_NS, SECOND_NS};
use base::{Clock, Pool};
use limits::Limits;
use model::{
    Direction, Labels, LabelsRef, PerSignal, QueryResult, RowColumns, RowRef, Select, Stream, Tenant,
};
use proptest::prelude::*;
use proptest::sample::select;
use query::join::Stores;
use query::logql::run::RangeQuery;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const END_NS: i64 = 1_741_640_400 * SECOND_NS;

const FORMATS: [&str; 4] = ["json", "logfmt", "plain", "packed"];

/// Format of the lines, the parser, and its labels for the method and for the duration.
const PARSERS: [(&str, &str, &str, &str); 18] = [
    ("json", "json", "request_method", "took"),
    ("json", r#"json method="request.method", ms="took""#, "method", "ms"),
    ("json", r#"json method="list[0]", took"#, "method", "took"),
    ("json", r#"json took="request.method", request="took""#, "took", "request"),
    ("json", r#"json app="request.method", ms="absent""#, "app_extracted", "ms"),
    ("json", r#"json took | json method="request.method""#, "method", "took"),
    ("logfmt", "logfmt", "request_method", "took"),
    ("logfmt", "logfmt --strict --keep-empty", "verb", "took"),
    ("logfmt", r#"logfmt method="verb", ms="took""#, "method", "ms"),
    ("logfmt", r#"logfmt --strict method="request_method", took"#, "method", "took"),
    ("logfmt", r#"logfmt took="verb", verb="took""#, "took", "verb"),
    ("logfmt", r#"logfmt app="verb", ms="absent""#, "app_extracted", "ms"),
    ("logfmt", r#"logfmt | logfmt method="verb""#, "method", "took"),
    ("plain", r#"pattern "<_> [<method>] [<ms>] <_>""#, "method", "ms"),
    ("plain", r"regexp `\[(?P<app>\w*)\] \[(?P<ms>\d*)\]`", "app_extracted", "ms"),
    ("json", "parse", "request_method", "took"),
    ("logfmt", "parse", "verb", "took"),
    ("packed", "unpack", "verb", "took"),
];

/// Stages after the parser, in which `$m` and `$d` are its labels.
const STAGES: [&str; 10] = [
    r#"| $m="m1""#,
    r#"| $m!="m2""#,
    r#"| $m=~"m[12]|""#,
    r#"| $d!="" | $d > 2"#,
    r#"| $m="m3" or $d="1""#,
    r#"| absent="""#,
    r#"| drop $m="m1""#,
    "| keep $m, $d",
    r#"| line_format "{{.$m}}" != "m3""#,
    r#"| label_format both="{{.$m}}-{{.$d}}" | both!="m1-1""#,
];

/// Position in the time range in thousandths, method and duration. A field is missing where its number is 0.
type Line = (i64, u8, u8);

fn text(format: &str, at: usize, (_, method, took): Line) -> String {
    let (start, of_method, of_took, end) = match format {
        "json" => {
            (r#"{"mdc":{"traceId":"@"}"#, r#","request":{"method":"m@"},"list":["m@"]"#, r#","took":@"#, "}")
        }
        "logfmt" => ("otelTraceID=@ trace=none", " request.method=m@ verb=m@", " took=@", ""),
        "plain" => ("TraceID=@", " [m@]", " [@]", " done"),
        _ => (r#"{"_entry":"trace_id=@""#, r#","verb":"m@""#, r#","took":"@""#, "}"),
    };
    let field = |template: &str, value: u8| match value {
        0 if format == "plain" => " []".to_owned(),
        0 => String::new(),
        _ => template.replace('@', &value.to_string()),
    };
    start.replace('@', &format!("{:032x}", at + 1)) + &field(of_method, method) + &field(of_took, took) + end
}

/// The same lines in each format, over a time range that ends at [`END_NS`].
struct Fixture {
    stores: Stores,
    length_ns: i64,
}

impl Fixture {
    fn new(mut lines: Vec<Line>, length_ns: i64) -> Self {
        lines.sort_unstable();
        let mut store = PageStore::new();
        for format in FORMATS {
            let texts: Vec<_> = lines.iter().enumerate().map(|(at, line)| text(format, at, *line)).collect();
            let rows = texts.iter().zip(&lines).zip(0i64..).map(|((text, line), at)| RowRef {
                ts_ns: END_NS - length_ns + length_ns / 1000 * line.0 + at,
                body: text.as_bytes(),
                metadata: LabelsRef::EMPTY,
            });
            let stream = Arc::new(Stream::new(Labels::from_pairs([("app", format)])));
            store.add(vec![(stream, RowColumns::from_rows(rows))]).unwrap();
        }
        let store: Arc<dyn Select> = Arc::new(store);
        let stores =
            Stores::new(PerSignal::new(|_| store.clone()), Pool::new(1).unwrap(), Clock::manual(END_NS));
        Self { stores, length_ns }
    }

    fn ask(&self, query: &str, start_ns: i64) -> QueryResult {
        let request = RangeQuery {
            tenants: vec![Tenant::single()],
            query: query.to_owned(),
            start_ns,
            end_ns: END_NS,
            step_ns: self.length_ns,
            interval_ns: 0,
            limit: 1000,
            direction: Direction::Forward,
            categorize: false,
            align: false,
            cursor: None,
            partial: None,
            now_ns: END_NS,
        };
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let outcome = runtime.block_on(self.stores.logs().range(request, &Limits::default()));
        outcome.unwrap_or_else(|error| panic!("{query}: {error}")).answer
    }

    /// Labels of the lines of `query`, by their time.
    fn lines(&self, query: &str) -> BTreeMap<i64, Labels> {
        let QueryResult::Streams(all) = self.ask(query, END_NS - self.length_ns) else { panic!("{query}") };
        all.iter()
            .flat_map(|stream| stream.lines.iter().map(|line| (line.ts_ns, stream.labels.clone())))
            .collect()
    }

    fn assert_lines(&self, query: &str, expected: &[i64]) {
        assert_eq!(self.lines(query).into_keys().collect::<Vec<_>>(), expected, "{query}");
        let count = (!expected.is_empty()).then(|| (String::new(), expected.len() as f64));
        self.assert_sums(&format!("sum(count_over_time({query} [all]))"), "", &count.into_iter().collect());
    }

    fn assert_sums(&self, query: &str, by: &str, expected: &BTreeMap<String, f64>) {
        let start_ns = if query.contains("[all]") { END_NS } else { END_NS - self.length_ns };
        let query = query.replace("[all]", &format!("[{}h]", self.length_ns / HOUR_NS));
        let values: Vec<(String, f64)> = match self.ask(&query, start_ns) {
            QueryResult::Matrix(all) => {
                all.iter().map(|one| (value(&one.labels, by), one.points[0].1)).collect()
            }
            QueryResult::Vector(all) => all.iter().map(|one| (value(&one.labels, by), one.value)).collect(),
            _ => panic!("{query}"),
        };
        // A table has NaN for the sum of no values. An empty label and a missing one make two series, as in Loki.
        let mut found = BTreeMap::new();
        for (group, sum) in values.into_iter().filter(|(_, sum)| !sum.is_nan()) {
            *found.entry(group).or_insert(0.0) += sum;
        }
        assert_eq!(&found, expected, "{query}");
    }
}

fn value(labels: &Labels, name: &str) -> String {
    labels.get(name).unwrap_or("").to_owned()
}

fn compare_sums(fixture: &Fixture, query: &str, (method, took): (&str, &str)) {
    let mut counts = BTreeMap::new();
    let mut sums = BTreeMap::new();
    for labels in fixture.lines(query).values() {
        *counts.entry(value(labels, method)).or_insert(0.0) += 1.0;
        if let Ok(took) = value(labels, took).parse::<f64>() {
            *sums.entry(value(labels, method)).or_insert(0.0) += took;
        }
    }
    for (query, expected) in [
        (format!("sum by ({method}) (count_over_time({query} [all]))"), &counts),
        (format!("{query} | stats count() by ({method})"), &counts),
        (format!("sum by ({method}) (sum_over_time({query} | unwrap {took} [all]))"), &sums),
        (format!("{query} | stats sum({took}) by ({method})"), &sums),
    ] {
        fixture.assert_sums(&query, method, expected);
    }
}

fn compare_joins(fixture: &Fixture, (selector, stages): (&str, &str), method: &str, window: &str) {
    let query = format!("{selector} {stages}");
    let other = r#"{app="logfmt"} | logfmt"#;
    let lines = fixture.lines(&query);
    let others = fixture.lines(other);
    let times = |lines: &BTreeMap<i64, Labels>, passes: &dyn Fn(i64, &Labels) -> bool| -> Vec<i64> {
        lines.iter().filter(|(ts_ns, labels)| passes(**ts_ns, labels)).map(|(ts_ns, _)| *ts_ns).collect()
    };
    let methods: BTreeSet<_> = lines.values().filter_map(|labels| labels.get(method)).collect();
    let with_method =
        times(&others, &|_, labels| labels.get("verb").is_some_and(|verb| methods.contains(verb)));
    fixture.assert_lines(&format!("{other} | verb in {method} of logql({query})"), &with_method);
    let by_series =
        format!("{other} | verb in {method} of logql(sum by ({method}) (rate({query} [{window}])))");
    assert_eq!(times(&fixture.lines(&by_series), &|_, _| true), with_method, "{by_series}");
    fixture.assert_lines(&format!("{other} | trace in logql({query})"), &times(&lines, &|_, _| true));
    for (word, is_in) in [("in", true), ("not in", false)] {
        let of_m1 = format!(r#"logql({other} | verb="m1")"#);
        let by_label = times(&lines, &|_, labels| (value(labels, method) == "m1") == is_in);
        fixture.assert_lines(&format!("{query} | {method} {word} verb of {of_m1}"), &by_label);
        let by_trace = times(&lines, &|ts_ns, _| (value(&others[&ts_ns], "verb") == "m1") == is_in);
        fixture.assert_lines(&format!("{query} | trace {word} {of_m1}"), &by_trace);
        fixture.assert_lines(&format!("{selector} | trace {word} {of_m1} {stages}"), &by_trace);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2, max_shrink_iters: 0, ..ProptestConfig::default() })]

    #[test]
    fn sums_tables_and_joins_equal_their_lines(
        lines in prop::collection::vec((1i64..1000, 0u8..6, 0u8..5), 1..80),
        stages in prop::array::uniform18(prop::collection::vec(select(&STAGES[..]), 0..3)),
    ) {
        for (hours, window) in [(1, "5s"), (720, "1m")] {
            let fixture = Fixture::new(lines.clone(), hours * HOUR_NS);
            for ((format, parser, method, took), stages) in PARSERS.into_iter().zip(&stages) {
                let selector = format!(r#"{{app="{format}"}}"#);
                let parsed = fixture.lines(&format!(r#"{selector} | {parser} | {method}!="""#));
                assert_eq!(parsed.len(), lines.iter().filter(|line| line.1 > 0).count(), "{parser}");
                let stages = format!("| {parser} {}", stages.join(" ")).replace("$m", method).replace("$d", took);
                compare_sums(&fixture, &format!("{selector} {stages}"), (method, took));
                compare_joins(&fixture, (&selector, &stages), method, window);
            }
        }
    }
}
