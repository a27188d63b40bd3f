//! `| search`, `| trace` and `| span` find what a look at each record finds, however the records are stored.

use super::layout::{Layouts, Row, sort_by_arrival};
use super::random::Random;
use super::{NOW_NS, START_NS, limits};
use base::unit::SECOND_NS;
use model::labels::GoQuoted;
use model::{Direction, Labels, QueryResult, Signal, Tenant};
use query::join::Stores;
use query::logql::run::RangeQuery;
use std::collections::{BTreeMap, BTreeSet};

const WORDS: &str = "deadlock;Timeout;ЗАКАЗ;502;card refused;a.b;order-7f3a9c2e41d8b6057;error";
const TRACES: &str =
    "4bf92f3577b34da6a3ce929d0e0e4736;0af7651916cd43dd8448eb211c80319c;000000000000000080f198ee56343ba8";
const SPANS: &str = "00f067aa0ba902b7;b7ad6b7169203331";
const COUNT: i64 = 400;

/// A row, and what a search has to find in it.
struct Record {
    row: Row,
    words: Vec<&'static str>,
    ids: Option<[&'static str; 2]>,
}

/// Records of the stream `plain` have no attributes, so that some pages have none.
fn record(random: &Random, number: i64) -> Record {
    let app = if number < COUNT / 2 { "plain" } else { random.text("plain;otlp;otlp") };
    let mut text = format!("line n{}", number % 100);
    let mut stream = vec![("app", app)];
    let mut metadata = vec![("detected_level", "error".to_owned())];
    let mut words = Vec::new();
    for name in ["exception_message", "user", "event_name"].into_iter().filter(|_| random.one_in(8)) {
        let word = random.text(WORDS);
        words.push(word);
        match app {
            "otlp" if !random.one_in(3) => metadata.push((name, format!("x{word}\n\tat y"))),
            _ => text += &format!(" {word},"),
        }
    }
    metadata.extend((app == "otlp").then(|| ("observed_timestamp", "1750200".to_owned())));
    metadata.extend((app == "otlp").then(|| ("process_command_args", WORDS.to_owned())));
    let ids = random.one_in(6).then(|| [random.text(TRACES), random.text(SPANS)]);
    if let Some([whole, span]) = ids {
        let trace =
            random.pick(&[whole.to_owned(), whole.to_uppercase(), whole.trim_start_matches('0').to_owned()]);
        match random.below(if app == "otlp" { 9 } else { 4 }) {
            0 => text = format!(r#"{{"msg":"{text}","traceId":"{trace}","spanId":"{span}"}}"#),
            1 => text += &format!(" trace_id={trace} span_id={span}"),
            2 => text += &format!(" [{trace}-{span}]"),
            3 => stream
                .extend([(random.text("trace_id;traceId"), whole), (random.text("span_id;spanId"), span)]),
            4 => metadata.extend([("traceID", trace), ("spanID", span.to_owned())]),
            5 => metadata.push(("traceparent", format!("00-{whole}-{span}-01"))),
            6 => metadata.extend([("mdc_traceId", trace), ("X_B3_SpanId", span.to_owned())]),
            _ => metadata.extend([("trace_id", trace), ("span_id", span.to_owned())]),
        }
    }
    let metadata = Labels::from_pairs(metadata.iter().map(|(name, value)| (*name, value.as_str())));
    let stream = Labels::from_pairs(stream);
    let ts_ns = START_NS + (number + 1) * SECOND_NS;
    Record { row: Row { stream, ts_ns, body: text.into_bytes(), metadata }, words, ids }
}

/// A stage, and the records that pass it.
fn stage(random: &Random, records: &[Record]) -> (String, Vec<bool>) {
    if random.one_in(3) {
        let (at, keyword, ids) = random.pick(&[(0, "trace", TRACES), (1, "span", SPANS)]);
        let ids = Vec::from_iter((0..random.between(1, 2)).map(|_| random.text(ids)));
        let texts = Vec::from_iter(ids.iter().map(|id| format!("{id:?}")));
        let passes = records.iter().map(|one| one.ids.is_some_and(|own| ids.contains(&own[at])));
        return (format!("| {keyword} {}", texts.join(" or ")), passes.collect());
    }
    let terms =
        Vec::from_iter((0..random.between(1, 2)).map(|at| (random.text(WORDS), random.one_in(4 - 2 * at))));
    let typed = terms.iter().map(|(word, is_excluded)| {
        let word = random.pick(&[word.to_lowercase(), word.to_uppercase()]);
        format!("{}\"{word}\"", if *is_excluded { "-" } else { "" })
    });
    let passes =
        |one: &Record| terms.iter().all(|(word, is_excluded)| one.words.contains(word) != *is_excluded);
    (format!("| search `{}`", Vec::from_iter(typed).join(" ")), records.iter().map(passes).collect())
}

async fn result(stores: &Stores, query: String, limit: usize) -> QueryResult {
    let end_ns = START_NS + (COUNT + 1) * SECOND_NS;
    let request = RangeQuery {
        tenants: vec![Tenant::single()],
        start_ns: if query.starts_with('{') { START_NS } else { end_ns },
        query,
        end_ns,
        step_ns: SECOND_NS,
        interval_ns: 0,
        limit,
        direction: Direction::Forward,
        categorize: false,
        align: false,
        cursor: None,
        partial: None,
        now_ns: NOW_NS,
    };
    stores.logs().range(request, &limits(1 << 30)).await.unwrap().answer
}

#[tokio::test(flavor = "multi_thread")]
async fn searches_find_the_records_with_their_words_and_ids() {
    let mut found_count = 0;
    for seed in 0..testkit::campaign(5, 12) {
        let random = &Random::new(seed);
        let records = Vec::from_iter((0..COUNT).map(|number| record(random, number)));
        let mut rows = Vec::from_iter(records.iter().map(|one| one.row.clone()));
        sort_by_arrival(&mut rows, |row| row.ts_ns, random);
        let layouts = Layouts::new(Signal::Line, &rows, &rows[..1], random).await;
        for _ in 0..25 {
            let (stage, passes) = stage(random, &records);
            let passing = records.iter().zip(passes).filter(|(_, passes)| *passes);
            let expected = Vec::from_iter(passing.map(|(one, _)| one.row.ts_ns));
            // The engine evaluates further searches for ids, which the repetition thus reaches.
            let stages = match random.below(4) {
                0 => format!(r#"| line_format "x" | drop user, trace_id {stage} {stage} {stage}"#),
                1 => format!(r#"{stage} |= "line""#),
                _ => stage,
            };
            let query = format!(r#"{{app=~".+"}} {stages}"#);
            let limit = random.pick(&[3, 1000]);
            for stores in [&layouts.plain, &layouts.stored, &layouts.crowded] {
                let QueryResult::Streams(streams) = result(stores, query.clone(), limit).await else {
                    panic!()
                };
                let mut found =
                    Vec::from_iter(streams.iter().flat_map(|one| &one.lines).map(|line| line.ts_ns));
                found.sort_unstable();
                assert_eq!(found, expected[..expected.len().min(limit)], "seed {seed}: {query}");
                let count = format!("sum(count_over_time({query} [1h]))");
                let QueryResult::Matrix(series) = result(stores, count, limit).await else { panic!() };
                let count: f64 = series.iter().flat_map(|one| &one.points).map(|point| point.1).sum();
                assert_eq!(count as usize, expected.len(), "seed {seed}: the count of {query}");
            }
            found_count += usize::from(!expected.is_empty());
        }
    }
    assert!(found_count > 80, "{found_count}");
}

/// The times of the lines that `| search` finds for `text`.
async fn found_times(stores: &Stores, text: &str) -> BTreeSet<i64> {
    let query = format!(r#"{{app=~".+"}} | search {}"#, GoQuoted(text));
    let QueryResult::Streams(streams) = result(stores, query, 1000).await else { panic!() };
    streams.iter().flat_map(|one| &one.lines).map(|line| line.ts_ns).collect()
}

/// The stages whose fields a search must find.
const PARSERS: &[&str] = &["json", "logfmt", "parse"];
const VALUES: &str = "Müller;支付失败;ЗАКАЗ;paid😀;/api/orders;<nil>;C:\\new;it's;a&b=c;say \"hello\";one\ttwo;\
    \x1b[31mrefused\x1b[0m;order-7f3a9c2e41d8b6057/é;10.0.0.1:5432";

/// `value` as the inside of a JSON or logfmt string, with each character in one of the spellings that loggers use.
fn escaped(random: &Random, value: &str) -> String {
    let spelling = |letter: char| {
        let literal = letter.to_string();
        let units = Vec::from_iter(literal.encode_utf16());
        let by_number =
            units.iter().map(|unit| random.pick(&[format!("\\u{unit:04x}"), format!("\\u{unit:04X}")]));
        match letter {
            'a'..='z' | 'A'..='Z' | '0'..='9' | '_' | '.' | '-' => literal,
            _ if letter == '\x1b' || random.one_in(2) => by_number.collect::<String>(),
            '"' | '\\' | '/' => format!("\\{letter}"),
            '\t' => "\\t".to_owned(),
            _ => literal,
        }
    };
    value.chars().map(spelling).collect()
}

/// A line in JSON, logfmt or a text format. Most lines have no value of [`VALUES`], so that filters and indexes rule out pages.
fn escaped_line(random: &Random, number: i64) -> Row {
    let plain = if random.one_in(4) { random.text(VALUES) } else { "handled" };
    let value = escaped(random, plain);
    let text = match random.below(8) {
        0..=2 => format!(r#"{{"a":{{"msg":"{value}"}}}}"#),
        3..=5 => format!(r#"msg="{value}" ok=true"#),
        6 => format!("09:10:21.335 [main] \x1b[33mWARN\x1b[0m com.shop.App -- {plain}"),
        _ => r#"192.0.2.1 - - [04/Jan/2027:09:01:45 +0000] "GET /items/7?q=x HTTP/1.1" 502 5 "-" "curl/8.5""#
            .to_owned(),
    };
    Row {
        stream: Labels::from_pairs([("app", random.text("web;jobs"))]),
        ts_ns: START_NS + (number + 1) * SECOND_NS,
        body: text.into_bytes(),
        metadata: Labels::default(),
    }
}

/// Each word in the values that one of [`PARSERS`] extracts, with the times of its lines.
async fn extracted_words(stores: &Stores) -> BTreeMap<String, BTreeSet<i64>> {
    let mut words: BTreeMap<String, BTreeSet<i64>> = BTreeMap::new();
    for parser in PARSERS {
        let query = format!(r#"{{app=~".+"}} | {parser}"#);
        let QueryResult::Streams(streams) = result(stores, query, 1000).await else { panic!() };
        for stream in &streams {
            // A route is computed, so it is no text of the line.
            let is_in_text = |name: &str| !matches!(name, "app" | "route") && !name.starts_with("__");
            let fields = stream.labels.iter().filter(|(name, _)| is_in_text(name));
            let parts = fields.flat_map(|(_, value)| value.split([' ', '"']));
            for word in parts.filter(|word| !word.is_empty()) {
                words.entry(word.to_owned()).or_default().extend(stream.lines.iter().map(|line| line.ts_ns));
            }
        }
    }
    words
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_finds_every_word_that_a_parser_extracts() {
    for seed in 0..testkit::campaign(2, 8) {
        let random = &Random::new(seed);
        let mut rows = Vec::from_iter((0..COUNT).map(|number| escaped_line(random, number)));
        sort_by_arrival(&mut rows, |row| row.ts_ns, random);
        let layouts = Layouts::new(Signal::Line, &rows, &rows[..1], random).await;
        let words = extracted_words(&layouts.plain).await;
        assert!(words.len() > 12, "seed {seed}: {words:?}");
        for (word, times) in &words {
            for stores in [&layouts.plain, &layouts.stored, &layouts.crowded] {
                let found = found_times(stores, &format!("\"{word}\"")).await;
                assert!(found.is_superset(times), "seed {seed}: {word:?}");
            }
        }
    }
}

/// A line with `status` in one of the places for a field. Only the later lines have attributes, so that some pages have none.
fn line_with_status(random: &Random, number: i64, status: &'static str) -> Row {
    let mut stream = vec![("app", "web")];
    let mut metadata = vec![("detected_level", if status == "500" { "error" } else { "info" })];
    let mut text = "sent 500 bytes".to_owned();
    match random.below(if number < COUNT / 2 { 3 } else { 4 }) {
        0 => text = format!(r#"{{"status":{status},"bytes":500}}"#),
        1 => text += &format!(r#" status="{status}""#),
        2 => stream.push(("status", status)),
        _ => metadata.push(("status", status)),
    }
    Row {
        stream: Labels::from_pairs(stream),
        ts_ns: START_NS + (number + 1) * SECOND_NS,
        body: text.into_bytes(),
        metadata: Labels::from_pairs(metadata),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_field_is_found_wherever_a_record_has_it() {
    for seed in 0..testkit::campaign(2, 8) {
        let random = &Random::new(seed);
        let statuses = Vec::from_iter((0..COUNT).map(|_| random.text("200;200;404;500;5001")));
        let lines = (0..).zip(&statuses).map(|(number, status)| line_with_status(random, number, status));
        let lines = Vec::from_iter(lines);
        let mut rows = lines.clone();
        sort_by_arrival(&mut rows, |row| row.ts_ns, random);
        let layouts = Layouts::new(Signal::Line, &rows, &rows[..1], random).await;
        for (text, wanted) in [
            ("status:500", &["500"][..]),
            ("status=5*", &["500", "5001"][..]),
            ("level:error", &["500"][..]),
            ("-level:error -status:200", &["404", "5001"][..]),
            ("status:404 OR status:500", &["404", "500"][..]),
            // The engine evaluates the terms that would need too many selections.
            ("app:web app:web app:web app:web status:5* -status:500", &["5001"][..]),
        ] {
            let passing = lines.iter().zip(&statuses).filter(|(_, status)| wanted.contains(status));
            let expected = BTreeSet::from_iter(passing.map(|(row, _)| row.ts_ns));
            for stores in [&layouts.plain, &layouts.stored, &layouts.crowded] {
                assert_eq!(found_times(stores, text).await, expected, "seed {seed}: {text}");
            }
        }
    }
}
