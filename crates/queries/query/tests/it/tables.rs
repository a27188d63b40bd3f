//! Tables and subqueries against naive evaluations of the same lines, which lie in sealed pages.

use crate::page_store::PageStore;
#[allow(dead_code)] // other tests use the rest
use base::unit::ByteSize;
use base::{ErrorKind, Pool, Result};
use limits::Limits;
use model::{Direction, Labels, LabelsRef, QueryResult, RowColumns, RowRef, STATISTIC_LABEL, Stream, Tenant};
use proptest::prelude::*;
use query::logql::run::{InstantQuery, LogEngine, QueryOutcome, RangeQuery};
use query::logql::{parse, pretty};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const SECOND_NS: i64 = 1_000_000_000;

/// A line; a field is missing where its number is 0.
#[derive(Clone, Debug)]
struct Line {
    second: i64,
    app: u8,
    path: u8,
    user: u32,
    took_ms: u8,
}

impl Line {
    fn text(&self, at: usize) -> String {
        if self.took_ms == 13 {
            return format!("no JSON {at}");
        }
        let fields = [
            (self.path > 0).then(|| format!(r#""path":"/{}""#, self.path)),
            (self.user > 0).then(|| format!(r#""user":{}"#, self.user)),
            (self.took_ms > 0).then(|| format!(r#""took":"{}ms""#, self.took_ms)),
            Some(format!(r#""at":{at}"#)),
        ];
        format!("{{{}}}", fields.into_iter().flatten().collect::<Vec<_>>().join(","))
    }

    /// The line as `| json` sees it.
    fn parsed(&self) -> Self {
        if self.took_ms == 13 { Self { path: 0, user: 0, took_ms: 0, ..*self } } else { self.clone() }
    }
}

fn lines() -> impl Strategy<Value = Vec<Line>> {
    let line = (0i64..100, 0u8..2, 0u8..4, 0u32..6, 0u8..20)
        .prop_map(|(second, app, path, user, took_ms)| Line { second, app, path, user, took_ms });
    prop::collection::vec(line, 0..400)
}

fn engine(lines: &[Line]) -> LogEngine {
    let mut store = PageStore::new();
    let numbered: Vec<_> = lines.iter().enumerate().collect();
    for page in numbered.chunks(250) {
        let run = |app: u8| {
            let own = page.iter().filter(|(_, line)| line.app == app);
            let mut texts: Vec<_> = own.map(|(at, line)| (line.second * SECOND_NS, line.text(*at))).collect();
            texts.sort();
            let rows = texts.iter().map(|(ts_ns, text)| RowRef {
                ts_ns: *ts_ns,
                body: text.as_bytes(),
                metadata: LabelsRef::EMPTY,
            });
            let labels = Labels::from_pairs([("app", app.to_string().as_str())]);
            (Arc::new(Stream::new(labels)), RowColumns::from_rows(rows))
        };
        store.add([0, 1].map(run).into_iter().filter(|(_, rows)| !rows.is_empty()).collect()).unwrap();
    }
    LogEngine::new(Arc::new(store), Pool::new(2).unwrap())
}

/// A request for the seconds from 10 to 90.
fn request(query: &str, step_seconds: i64) -> RangeQuery {
    RangeQuery {
        tenants: vec![Tenant::single()],
        query: query.to_owned(),
        start_ns: 10 * SECOND_NS,
        end_ns: 90 * SECOND_NS,
        step_ns: step_seconds * SECOND_NS,
        interval_ns: 0,
        limit: 100,
        direction: Direction::Backward,
        categorize: false,
        align: false,
        cursor: None,
        partial: None,
        now_ns: 0,
    }
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(future)
}

fn ask(engine: &LogEngine, query: &str) -> Result<QueryOutcome> {
    block_on(engine.range(request(query, 1), &Limits::default()))
}

type Row = (Vec<String>, Vec<f64>);

fn rows(outcome: &QueryOutcome) -> Vec<Row> {
    let (QueryResult::Vector(cells), Some(columns)) = (&outcome.answer, &outcome.columns) else {
        panic!("no table")
    };
    let row = |cells: &[model::Point]| {
        let names: Vec<_> = cells.iter().map(|cell| cell.labels.get(STATISTIC_LABEL).unwrap()).collect();
        assert_eq!(names, columns.statistics);
        let labels = columns.by.iter().map(|name| cells[0].labels.get(name).unwrap_or("").to_owned());
        (labels.collect(), cells.iter().map(|cell| cell.value).collect())
    };
    cells.chunks(columns.statistics.len()).map(row).collect()
}

fn is_close(a: f64, b: f64) -> bool {
    (a - b).abs() < 1e-9 || (a.is_nan() && b.is_nan())
}

/// Sum, mean, least, greatest, deviation and the quantile 0.9.
fn naive_statistics(mut values: Vec<f64>) -> [f64; 6] {
    values.sort_by(f64::total_cmp);
    let (Some(min), Some(max)) = (values.first(), values.last()) else { return [f64::NAN; 6] };
    let sum = values.iter().sum::<f64>();
    let count = values.len() as f64;
    let variance = values.iter().map(|value| (value - sum / count).powi(2)).sum::<f64>() / count;
    let rank = 0.9 * (count - 1.0);
    let low = values[rank.floor() as usize];
    let high = values[rank.ceil() as usize];
    [sum, sum / count, *min, *max, variance.sqrt(), low + (high - low) * rank.fract()]
}

fn naive_table(lines: &[Line], count_above: usize, limit: usize) -> Vec<Row> {
    let mut groups: BTreeMap<(u8, u8), Vec<Line>> = BTreeMap::new();
    for line in lines.iter().filter(|line| (10..90).contains(&line.second)).map(Line::parsed) {
        // Rows without a path come last.
        groups.entry((line.path.wrapping_sub(1), line.app)).or_default().push(line);
    }
    let row = |lines: Vec<Line>| {
        let users: Vec<u32> = lines.iter().map(|line| line.user).filter(|user| *user > 0).collect();
        let took = lines.iter().filter(|line| line.took_ms > 0).map(|line| f64::from(line.took_ms) / 1e3);
        let counts = [lines.len(), users.len(), users.iter().collect::<BTreeSet<_>>().len()];
        let path = if lines[0].path == 0 { String::new() } else { format!("/{}", lines[0].path) };
        let values = counts.map(|count| count as f64).into_iter().chain(naive_statistics(took.collect()));
        (vec![path, lines[0].app.to_string()], values.collect())
    };
    let mut rows: Vec<Row> =
        groups.into_values().filter(|lines| lines.len() > count_above).map(row).collect();
    rows.sort_by(|a, b| b.1[1].total_cmp(&a.1[1]));
    rows.truncate(limit);
    rows
}

const SUBQUERY_FUNCTIONS: [&str; 9] = [
    "sum_over_time(",
    "avg_over_time(",
    "min_over_time(",
    "max_over_time(",
    "stddev_over_time(",
    "quantile_over_time(0.9,",
    "count_over_time(",
    "first_over_time(",
    "last_over_time(",
];

/// A function of [`SUBQUERY_FUNCTIONS`] at the second `at`, over the values of `inner`.
fn naive_subquery(
    (function, range, step, offset): (usize, i64, i64, i64),
    at: i64,
    inner: impl Fn(i64) -> Option<f64>,
) -> Option<f64> {
    let seconds = (at - offset - range + 1..=at - offset).filter(|second| second % step == 0);
    let values: Vec<f64> = seconds.filter_map(inner).collect();
    let others = [values.len() as f64, *values.first()?, *values.last()?];
    naive_statistics(values).into_iter().chain(others).nth(function)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn a_table_equals_the_naive_one(lines in lines(), count_above in 0usize..30, limit in 1usize..10) {
        let query = format!(
            r#"{{app=~".+"}} | json | stats count(), count(user) as known, unique(user), sum(took), avg(took),
               min(took), max(took), stddev(took), p90(took) by (path, app)
               | count > {count_above} | sort by (count(user) desc) | limit {limit}"#
        );
        let found = rows(&ask(&engine(&lines), &query).unwrap());
        let expected = naive_table(&lines, count_above, limit);
        prop_assert_eq!(found.len(), expected.len());
        for (found, expected) in found.iter().zip(&expected) {
            let is_equal = found.0 == expected.0 && found.1.iter().zip(&expected.1).all(|(a, b)| is_close(*a, *b));
            prop_assert!(is_equal, "{found:?} is not {expected:?}");
        }
    }

    #[test]
    fn nested_subqueries_equal_the_naive_ones(
        lines in lines(),
        windows in prop::array::uniform2((0usize..9, 1i64..25, 1i64..9, -5i64..9)),
        step in 1i64..30,
        depth in 1usize..3,
    ) {
        let mut query = r#"sum(count_over_time({app="1"}[3s]))"#.to_owned();
        for (function, range, step, offset) in &windows[..depth] {
            query = format!("{}{query}[{range}s:{step}s] offset {offset}s)", SUBQUERY_FUNCTIONS[*function]);
        }
        let count = |at: i64| {
            let count = lines.iter().filter(|line| line.app == 1 && (at - 2..=at).contains(&line.second)).count();
            (count > 0).then_some(count as f64)
        };
        let inner = |at| naive_subquery(windows[0], at, count);
        let value = |at| if depth == 1 { inner(at) } else { naive_subquery(windows[1], at, inner) };
        let expected: Vec<_> = (10..=90).step_by(step as usize).filter_map(|at| Some((at, value(at)?))).collect();
        let outcome = block_on(engine(&lines).range(request(&query, step), &Limits::default())).unwrap();
        let QueryResult::Matrix(matrix) = outcome.answer else { panic!("no matrix") };
        let found: Vec<_> = matrix.iter().flat_map(|series| &series.points).collect();
        let is_equal = |(a, b): (&&(i64, f64), &(i64, f64))| a.0 == b.0 * SECOND_NS && is_close(a.1, b.1);
        prop_assert!(found.len() == expected.len() && found.iter().zip(&expected).all(is_equal), "{query}: {found:?} {expected:?}");
    }
}

fn many_users(count: u32) -> LogEngine {
    let line =
        |user| Line { second: 20, app: 0, path: 1 + (user % 3 / 2) as u8, user, took_ms: (user % 14) as u8 };
    engine(&(1..=count).map(line).collect::<Vec<_>>())
}

#[test]
fn a_table_says_what_it_leaves_out() {
    let engine = many_users(140);
    let outcome = ask(&engine, r#"{app="0"} | json | stats count(), sum(path) by (user)"#).unwrap();
    assert_eq!(rows(&outcome).len(), 100);
    assert_eq!(rows(&outcome)[0].1[0], 10.0, "the lines without a user are the largest group");
    let warnings = outcome.warnings.join("\n");
    for part in ["could not read are counted too (10)", "of path that are no number", "first 100 of 131 rows"]
    {
        assert!(warnings.contains(part), "{warnings}");
    }
    let clean =
        ask(&engine, r#"{app="0"} | json | __error__="" | stats count(), max(took) | max_took > 5ms"#)
            .unwrap();
    assert_eq!((rows(&clean), clean.warnings), (vec![(vec![], vec![130.0, 0.012])], vec![]));
    assert_eq!(rows(&ask(&engine, r#"{app="none"} | stats count()"#).unwrap()), [(vec![], vec![0.0])]);
}

#[test]
fn memory_grows_with_groups_and_is_limited() {
    let engine = many_users(10_000);
    let limits = Limits { max_query_memory: ByteSize(600 << 10), ..Limits::default() };
    let ask = |by: &str| {
        let query = format!(r#"{{app="0"}} | json | stats count(), p99(took) by ({by})"#);
        block_on(engine.range(request(&query, 1), &limits))
    };
    assert_eq!(rows(&ask("path").unwrap()).len(), 3);
    let error = ask("user").unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Limit);
    assert!(error.message().contains("group by labels with fewer values"), "{error}");
}

#[test]
fn the_canonical_and_the_formatted_text_mean_the_same() {
    let long = "x".repeat(100);
    for query in [
        format!(r#"{{a="{long}"}} | json | STATS count() as sum by (path)"#),
        format!(
            r#"{{a="{long}"}} |= "b" | stats p999(duration), median(bytes) as m | m > 1KB or m < 2 | limit 3"#
        ),
        r#"{a="b"} | stats count(), unique(u) by (stats, limit) | sort by unique(u) desc, limit"#.to_owned(),
        format!(r#"quantile_over_time(0.5, (rate({{a="{long}"}}[1m]) / vector(2))[1h:] offset -5m)"#),
        r#"max_over_time(avg_over_time({a="b"} | unwrap x [1m]) by (a) [1d:1h]) > 1"#.to_owned(),
    ] {
        let expr = parse(&query).unwrap();
        assert_eq!(parse(&expr.to_string()).unwrap(), expr, "{expr}");
        assert_eq!(parse(&pretty(&expr)).unwrap(), expr, "{}", pretty(&expr));
    }
    let labels = r#"{a="b"} | stats="x" | limit>5 | json stats="a" | drop stats"#;
    assert_eq!(parse(labels).unwrap().to_string(), labels);
}

#[test]
fn mistakes_are_named() {
    let engine = many_users(1);
    for (query, part) in [
        (r#"{a="b"} | stats mean(x)"#, "no function mean"),
        (r#"{a="b"} | stats p100(x)"#, "no function p100"),
        (r#"{a="b"} | stats sum()"#, "expecting IDENTIFIER"),
        (r#"{a="b"} | stats count() by (count)"#, "two columns are called count"),
        (r#"{a="b"} | stats count() | sort by (x)"#, "no column x; it has count"),
        (r#"{a="b"} | stats count() by (x) | x="1""#, "conditions on labels stand before stats"),
        (r#"{a="b"} | stats count() | limit 1 | sort by (count)"#, "then sort by, then limit"),
        (r#"{a="b"} | stats count() | limit 0"#, "above 0"),
        (r#"{a="b"} | stats count() | limit 99999"#, "max_entries_limit_per_query"),
        (r#"{a="b"} | distinct x | stats count()"#, "cannot stand before stats"),
        (r#"rate(vector(1)[1h:1m])"#, "rate takes no subquery"),
        (r#"max_over_time(({a="b"})[1h:1m])"#, "needs series"),
        (r#"max_over_time(vector(1) + vector(2)[1h:1m])"#, "need parentheses"),
        (r#"max_over_time(vector(1)[30d:1s])"#, "at most 100000"),
    ] {
        let error = ask(&engine, query).unwrap_err();
        assert!(error.message().contains(part), "{query}: {error}");
    }
    let query = r#"{a="b"} | stats count()"#.to_owned();
    let instant =
        InstantQuery { tenants: vec![Tenant::single()], query, time_ns: 0, partial: None, now_ns: 0 };
    assert!(
        block_on(engine.instant(instant, &Limits::default())).unwrap_err().message().contains("query_range")
    );
}

#[test]
fn explanations_show_tables_and_subqueries() {
    let engine = many_users(1);
    let explain = |query| block_on(engine.explain_range(&request(query, 1), &Limits::default())).unwrap();
    let table = explain(r#"{app="0"} | json | stats p99(took) by (path) | limit 3"#);
    let stages: Vec<_> = table.leaves[0].stages.iter().map(|stage| stage.text.as_str()).collect();
    assert_eq!(stages, ["| json", "| stats p99(took) by (path)", "| limit 3"]);
    assert!(table.leaves[0].reads.contains("only path, took is decoded"), "{}", table.leaves[0].reads);
    let subquery = explain(r#"max_over_time(sum(rate({app="0"}[1s]))[8s:2s])"#);
    assert_eq!(subquery.root, ["max_over_time [8s:2s]", "└─ leaf 1"]);
    assert_eq!(subquery.leaves[0].start_ns, 3 * SECOND_NS + 1);
}
