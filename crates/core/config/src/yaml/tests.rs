use super::*;
use crate::scrape::ScrapeConfig;
use crate::{Config, Limits};
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeMap;

fn texts(yaml: &str) -> BTreeMap<String, String> {
    read(parse(yaml).unwrap()).unwrap()
}

#[test]
fn a_declared_text_is_the_one_that_was_written() {
    let written = [
        "no",
        "y",
        "True",
        "1.10",
        "012345678901",
        "007",
        "1e3",
        "1e+06",
        "0x1F",
        "1_000",
        "+5",
        ".5",
        "1e999",
        ".INF",
        ".nan",
        "5",
        "-5",
        "1.5",
        "true",
        "12e4567",
        "a b",
        "18446744073709551616",
        "0o17",
        "2026-12-01",
        "12:30:45",
    ];
    for text in written {
        for yaml in [
            format!("a: {text}"),
            format!("a: {text}  # x\nb: 1"),
            format!("{{a: {text}, b: 1}}"),
            format!("a: '{text}'"),
        ] {
            assert_eq!(texts(&yaml)["a"], text, "{yaml}");
        }
    }
    assert_eq!(texts("{a: , b: ~, c: null}").into_values().collect::<String>(), "");
    assert_eq!(texts("x: &a 1.10\ny: *a").into_values().collect::<Vec<_>>(), ["1.10", "1.10"]);
    assert_eq!(texts("é: ü\na: 1.10")["a"], "1.10", "places are counted in bytes");
}

#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
struct Types {
    whole: u64,
    float: f64,
    truth: bool,
    list: Vec<f64>,
    maybe: Option<u16>,
    any: Value,
}

#[test]
fn numbers_and_truth_values_are_read_where_they_are_declared() {
    let types = |yaml: &str| read::<Types>(parse(yaml).unwrap());
    let read =
        types("{whole: 1e+06, float: 1.10, truth: yes, list: [1, 2.50, '3'], maybe: 0x10, any: [1.10, 2]}")
            .unwrap();
    let expected = Types {
        whole: 1_000_000,
        float: 1.1,
        truth: true,
        list: vec![1.0, 2.5, 3.0],
        maybe: Some(16),
        any: json!(["1.10", 2]),
    };
    assert_eq!(read, expected);
    assert_eq!(types("{whole: , float: ~, truth: null, maybe: }").unwrap(), Types::default());
    for (yaml, word) in [
        ("whole: many", "many"),
        ("whole: -1", "-1"),
        ("truth: 2", "2"),
        ("truth: perhaps", "perhaps"),
        ("maybe: 70000", "70000"),
    ] {
        let error = types(yaml).unwrap_err().to_string();
        assert!(error.contains(word), "{yaml}: {error}");
    }
}

#[test]
fn settings_of_all_kinds_are_read() {
    let config: Config = read(serde_json::to_value(Config::default()).unwrap()).unwrap();
    assert_eq!(config, Config::default());
    let job: ScrapeConfig =
        read(parse("{job_name: 1.10, basic_auth: {password: 0123456}, scrape_timeout: }").unwrap()).unwrap();
    assert_eq!((job.job_name.as_str(), job.basic_auth.password.reveal()), ("1.10", "0123456"));
    let limits: Limits = read(
        parse("{max_line_size: 1e+06, ingestion_rate_limit_bytes: 30000000.0, per_stream_rate_limit: 3_000_000, max_query_length: 0.0}")
            .unwrap(),
    )
    .unwrap();
    assert_eq!((limits.max_line_size.0, limits.ingestion_rate_limit_bytes.0), (1_000_000, 30_000_000));
    assert_eq!(limits.per_stream_rate_limit.0, 3_000_000);
    assert!(limits.max_query_length.is_zero());
}

#[test]
fn quoted_texts_may_go_on_in_the_column_of_their_key() {
    let yaml = "a:\n  b: \"one\n  it's two\n\n  three\"\n  c: 'four\n\nfive'\n  d: |\n    \"six\n";
    let expected = json!({"a": {"b": "one it's two\nthree", "c": "four\nfive", "d": "\"six\n"}});
    assert_eq!(parse(yaml).unwrap(), expected);
    assert!(parse("a: \"never\nends").is_err());
    assert!(parse("a: [").is_err());
}

#[test]
fn integers_beyond_64_bits_keep_their_digits() {
    for digits in ["123456789012345678901234567890", "-123456789012345678901234567890", &"9".repeat(60)] {
        let job: Job = from_str(&format!("{{name: {digits}, value: {digits}}}")).unwrap();
        assert_eq!((job.name.as_str(), job.value), (digits, digits.parse().unwrap()));
    }
}

#[test]
fn scalars_are_found_with_their_places() {
    let yaml = "a: &x 'é b' # c\nb: {c: [1.10, *x], d: }\ne: |\n  one # no comment\n  two\nf: g\n";
    let found = scalars(yaml).unwrap();
    let found: Vec<_> =
        found.iter().map(|scalar| (scalar.keys.join("."), &yaml[scalar.range.clone()])).collect();
    let block = "|\n  one # no comment\n  two";
    let expected = [("a", "'é b'"), ("b.c", "1.10"), ("b.c", "'é b'"), ("e", block), ("f", "g")];
    assert_eq!(found, expected.map(|(keys, written)| (keys.to_owned(), written)));
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Job {
    name: String,
    value: f64,
    any: Value,
    steps: Vec<WithLocation<Job>>,
}

#[test]
fn errors_have_path_and_place() {
    for (text, expected) in [
        (
            "steps:\n- {}\n- value: x",
            "steps[1].value: invalid type: string \"x\", expected f64 at line 3, column 10",
        ),
        ("name: a\nvalue: []", "value: invalid type: sequence, expected f64 at line 2, column 8"),
    ] {
        assert_eq!(from_str::<Job>(text).unwrap_err().with_path(), expected);
    }
    let error = from_str::<Job>("steps:\n- name: a\n  nmae:\n").unwrap_err();
    assert!(error.message().starts_with("unknown field `nmae`"), "{error}");
    assert_eq!(error.location(), Location { line: 3, column: 3 });
    let error = read::<Job>(json!({"steps": [{"value": true}]})).unwrap_err();
    assert_eq!(error.with_path(), "steps[0].value: invalid type: boolean `true`, expected f64");
    assert_eq!(from_str::<Job>("name: a\nname: b").unwrap_err().location().line, 2);
    assert!(Config::from_value(json!({"tuning": {}})).is_err());
}

#[test]
fn documents_keep_texts_aliases_and_places() {
    let text = "\u{feff}name: é\n---\n---\nsteps:\n- &a {name: 1.10, value: -.inf, any: [1.10, no], steps: }\n- *a\n- {<<: *a, value: 2}";
    let jobs: Vec<Job> = documents(text).unwrap().iter().map(|tree| tree.read().unwrap()).collect();
    let [_, job] = &jobs[..] else { panic!("{jobs:?}") };
    let steps: Vec<_> =
        job.steps.iter().map(|step| (step.location.line, &*step.value.name, step.value.value)).collect();
    assert_eq!(steps, [(5, "1.10", f64::NEG_INFINITY), (6, "1.10", f64::NEG_INFINITY), (7, "1.10", 2.0)]);
    assert_eq!(job.steps[0].value.any, json!([1.1, false]));
    assert_eq!(from_str::<Job>("\u{feff}name: 007").unwrap().name, "007");
    for empty in ["", "# nothing", "---"] {
        assert!(from_str::<Job>(empty).unwrap().name.is_empty() && documents(empty).unwrap().is_empty());
    }
}

#[test]
fn settings_are_written_in_the_order_of_their_declaration() {
    let config = Config::default();
    assert_eq!(write(&config).unwrap(), serde_saphyr::to_string(&config).unwrap());
    assert_eq!(config.to_value().unwrap(), serde_json::to_value(&config).unwrap());
}

#[test]
fn a_no_break_space_is_named() {
    let error = super::parse("a: 1\nb:\u{a0}2\nc: 3\n").unwrap_err().to_string();
    assert!(error.contains("line 2 has a no-break space"), "{error}");
}

#[test]
fn aliases_are_limited_only_by_what_they_expand_to() {
    let aliases = |value: &str, count: usize| format!("- &a {value}\n{}", "- *a\n".repeat(count));
    assert_eq!(from_str::<Vec<BTreeMap<String, String>>>(&aliases("{b: c}", 300)).unwrap().len(), 301);
    assert!(documents(&aliases("{b: c}", 300)).is_ok());
    let error = parse(&aliases(&"x".repeat(256 << 10), 300)).unwrap_err().to_string();
    assert!(error.contains("ScalarBytes"), "{error:.300}");
}

#[test]
fn a_short_text_cannot_expand_to_many_nodes() {
    let text = |count: usize| format!("- &a [{}]\n{}", ["x"; 1000].join(","), "- *a\n".repeat(count));
    assert!(parse(&text(50)).is_ok());
    let error = parse(&text(200)).unwrap_err().to_string();
    assert!(error.contains("alias replay limit exceeded"), "{error:.300}");
}
