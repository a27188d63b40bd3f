use super::*;
use base::unit::{Period, SECOND_NS};
use model::Labels;
use model::sample::STALE_BITS;
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

mod twin;

fn mapper(yaml: &str) -> base::Result<Mapper> {
    Mapper::new("file", &config::yaml::parse(yaml).unwrap(), Period::seconds(60))
}

fn settings(yaml: &str) -> Settings {
    let labels = Labels::from_pairs([]);
    Settings {
        mapper: mapper(yaml).unwrap(),
        labels,
        honors_labels: false,
        series_max: 1000,
        bytes_max: 1 << 20,
    }
}

/// The samples of each series, which is written as `name,label=value`.
fn samples(snapshots: &[Snapshot]) -> BTreeMap<String, Vec<(i64, f64)>> {
    let mut all = BTreeMap::new();
    for row in snapshots.iter().flat_map(Snapshot::rows) {
        let pairs: Vec<_> = row.labels.iter().map(|(name, value)| format!("{name}={value}")).collect();
        assert!(row.samples.is_sorted_by(|a, b| a.0 < b.0));
        assert!(all.insert(pairs.join(",").replace("__name__=", ""), row.samples).is_none());
    }
    all
}

/// The last value of each series, followed by the drops.
fn outcome(aggregator: &mut Aggregator, seconds: i64) -> String {
    let values = samples(&aggregator.flush(seconds * SECOND_NS)).into_iter();
    let values = values.map(|(name, samples)| format!("{name} {}", samples.last().unwrap().1));
    let drops =
        aggregator.take_report().drops.into_iter().map(|(reason, (count, _))| format!("{reason:?} {count}"));
    values.chain(drops).collect::<Vec<_>>().join("; ")
}

/// An aggregator that has received `lines`, which are separated by spaces.
fn fed(settings: Settings, lines: &str) -> Aggregator {
    let mut aggregator = Aggregator::new(settings);
    aggregator.add(lines.replace(' ', "\n").as_bytes(), SECOND_NS);
    aggregator
}

#[test]
fn lines_of_all_dialects() {
    for (lines, expected) in [
        ("9a.b--c:1|c\r 9a.b--c:2|c|@0.5:1|c", "_9a_b_c 6"),
        ("ab,k.x=v:1|c ab#k.x=v:1|c a[k.x=v]b:1|c ab:1|c|#k.x:v", "ab,k_x=v 4"),
        ("a:1|c|c:in-7 a:1:2|c|@1|e:it-false,cn-x|card:low|T1700000000", "a 4"),
        ("a:1|c|#url:http://x,bare,__name__:b", "a,url=http://x 1; InvalidTag 2"),
        ("a:5|g a:+2|g|@0.1 a:-3|g", "a 4"),
        ("a:::1|s a:x|s a:x|s", "a 2"),
        (
            "a:250:500|ms",
            "a,quantile=0.5 0.25; a,quantile=0.9 0.5; a,quantile=0.99 0.5; a_count 2; a_sum 0.75",
        ),
        ("a a:1 :1|c a:x|c a:NaN|g a:1|x a:1|c|@-1 _e{9,1}:a|b _sc|a|4 b:1|c", "b 1; Malformed 9"),
        ("a:-1|c a_sum:1|c a:1|ms a_sum:1|g a_sum:1|g|#k:v up:0|g", "a_sum 1; NegativeCounter 1; Conflict 4"),
        ("_sc|db.up|2|h:a|#k:v|m:x", "db_up,host=a,k=v 2"),
    ] {
        assert_eq!(outcome(&mut fed(settings("{}"), lines), 2), expected, "{lines}");
    }
}

#[test]
fn mappings_follow_statsd_exporter() {
    let yaml = r#"
mappings:
- {match: 'a\.(?P<rest>.*)', match_type: regex, name: r, labels: {rest: $rest}, honor_labels: true}
- {match: a.*, name: "${1}_total", match_metric_type: counter, labels: {k: $1, v: 1}, scale: 2, help: x}
- {match: a.b, name: specific}
- {match: t, name: t, timer_type: histogram, histogram_options: {buckets: [1, .inf]}}
- {match: q, name: q, summary_options: {quantiles: [{quantile: 1, error: 0.1}], max_age: 30s, buf_cap: 1}}
- {match: g, name: g, signed_gauges: absolute}
- {match: "*", action: drop}
"#;
    for (lines, expected) in [
        ("a.b:1|c|#k:tag a.b:3|g", "b_total,k=b,v=1 2; specific 3"),
        ("a.b.c:1|c a.b.c:1|c|#rest:tag", "r,rest=b.c 1; r,rest=tag 1"),
        ("t:1:2|d", "t_bucket,le=+Inf 2; t_bucket,le=1.0 1; t_count 2; t_sum 3"),
        ("q:1:2|h", "q,quantile=1.0 2; q_count 2; q_sum 3"),
        ("g:-5|g g:-5|g x:1|c", "g -5; Mapping 1"),
    ] {
        assert_eq!(outcome(&mut fed(settings(yaml), lines), 2), expected);
    }
    let unordered = settings(&format!("{yaml}defaults: {{glob_disable_ordering: true}}"));
    assert_eq!(outcome(&mut fed(unordered, "a.b:1|c"), 2), "specific 1");
}

#[test]
fn wrong_mappings_are_named() {
    for (rule, key) in [
        ("match: a*, name: a", "match"),
        ("match: a", "name"),
        ("match: a, name: a, lables: {a: b}", "lables"),
        ("match: a, name: a, labels: {a.b: c}", "labels"),
        ("match: a, name: a, action: keep", "action"),
        ("match: a, name: a, buckets: [2, 1]", "buckets"),
        ("match: a, name: a, quantiles: [{quantile: 99}]", "quantile"),
    ] {
        let error = mapper(&format!("mappings: [{{{rule}}}]")).err().unwrap().to_string();
        assert!(error.contains(&format!(".{key}")), "{error}");
    }
    assert!(mapper("[{match: a, name: b}]").is_err());
    assert!(Mapper::new("file", &serde_json::Value::Null, Period(0)).is_ok());
}

#[test]
fn tags_replace_common_labels_only_if_allowed() {
    for (honors_labels, expected) in [(false, "a,exported_job=x,job=j 1"), (true, "a,job=x 1")] {
        let settings =
            Settings { labels: Labels::from_pairs([("job", "j")]), honors_labels, ..settings("{}") };
        assert_eq!(outcome(&mut fed(settings, "a:1|c|#job:x"), 2), expected);
    }
}

#[test]
fn events_and_checks_become_log_lines() {
    let lines = r"_e{4,4}:é|x|a\nb|t:error|d:5|#k.x:v,bare _e{3,1}:é|x|é _sc|db|1|m:m\:x|y|c:in-7";
    let events = fed(settings("{}"), lines).take_report().events;
    let texts: Vec<_> = events.iter().map(|event| (&*event.text, &*event.metadata["level"])).collect();
    assert_eq!(texts, [("é|x: a\nb", "error"), ("é|x: é", "info"), ("db is WARNING: m:x|y", "warn")]);
    assert_eq!((events[0].ts_ns, &*events[0].metadata["k_x"]), (5 * SECOND_NS, "v"));
}

#[test]
fn expiry_frees_the_limit_and_the_name() {
    let mut aggregator = fed(Settings { series_max: 1, ..settings("{}") }, "a:1|c b:1|c a:1|c");
    assert_eq!(outcome(&mut aggregator, 100), "a 2; SeriesLimit 1");
    assert_eq!(samples(&aggregator.flush(101 * SECOND_NS))["a"][1].1.to_bits(), STALE_BITS);
    aggregator.add(b"a:7|g", 102 * SECOND_NS);
    assert_eq!(outcome(&mut aggregator, 103), "a 7");
}

#[test]
fn sets_quantiles_and_events_have_bounded_memory() {
    let lines: String = (0..1000).map(|at| format!("s:{at}|s t:{at}|h ")).collect();
    let mut aggregator = fed(Settings { bytes_max: 4000, ..settings("{}") }, &lines);
    let found = samples(&aggregator.flush(2 * SECOND_NS));
    assert!(found["s"][0].1 < 250.0);
    assert_eq!(found["t_count"], [(1000, 0.0), (2000, 1000.0)]);
    let event = format!("_e{{1,60000}}:a|{}", "x".repeat(60_000));
    (0..150).for_each(|_| aggregator.add(event.as_bytes(), 0));
    let report = aggregator.take_report();
    assert!(report.drops[&DropReason::MemoryLimit].0 > 1000);
    assert_eq!(report.events.len() as u64 + report.drops[&DropReason::EventQueue].0, 150);
}

#[test]
fn new_settings_restart_only_the_series_that_they_change() {
    let mut aggregator = fed(settings("{}"), "a:1|c b:1|c");
    let ended = samples(
        &aggregator.reconfigure(settings("mappings: [{match: b, name: b, scale: 5}]"), 2 * SECOND_NS),
    );
    assert_eq!(format!("{ended:?}"), r#"{"b": [(1000, 0.0), (2000, 1.0), (2001, NaN)]}"#);
    aggregator.add(b"a:1|c\nb:1|c", 2 * SECOND_NS);
    let found = samples(&aggregator.flush(2 * SECOND_NS));
    assert_eq!((found["a"][1].1, &found["b"][..]), (2.0, &[(2002, 0.0), (2003, 5.0)][..]));
}

#[test]
fn a_long_line_in_a_stream_costs_only_itself() {
    let text = format!("a:1|c\n{}:1|c\na:2|c\na:4|c", "x".repeat(LINE_BYTES_MAX));
    for (size, is_complete, expected) in
        [(7, true, "a 7; TooLarge 1"), (1 << 20, false, "a 3; Malformed 1; TooLarge 1")]
    {
        let mut aggregator = Aggregator::new(settings("{}"));
        let mut framing = Framing::default();
        text.as_bytes().chunks(size).for_each(|piece| framing.add(piece, &mut aggregator, 0));
        framing.end(is_complete, &mut aggregator, 0);
        assert_eq!(outcome(&mut aggregator, 2), expected);
    }
}
