use super::*;
use serde_json::Value;
use std::io::Read as _;

fn detector() -> LevelDetector {
    LevelDetector::new(&Limits::default()).unwrap()
}

fn of_text(line: &str) -> &'static str {
    detector().of_text(line.as_bytes())
}

#[test]
fn a_level_in_words_precedes_a_number() {
    let detector = detector();
    for (pairs, level) in [
        (&[("level", "50")][..], "error"),
        (&[("level", "300")], "warn"),
        (&[("levelno", "20")], "info"),
        (&[("PRIORITY", "2")], "critical"),
        (&[("level", "40"), ("levelname", "ERROR")], "error"),
        (&[("levelname", "INFO"), ("level", "20")], "info"),
        (&[("@l", "Verbose")], "trace"),
        (&[("levelname", "INFO"), ("severity", "SEVERE")], "error"),
        (&[("levelname", "odd")], "unknown"),
    ] {
        let metadata = set(pairs);
        let found = detector.level(None, detector.hints(&metadata), LevelHints::default(), b"");
        assert_eq!(found, level.as_bytes(), "{pairs:?}");
        let member = |(name, value): &(&str, &str)| match value.parse::<u16>() {
            Ok(number) => format!(r#""{name}":{number}"#),
            Err(_) => format!(r#""{name}":"{value}""#),
        };
        let line = format!("{{{}}}", pairs.iter().map(member).collect::<Vec<_>>().join(","));
        assert_eq!(of_text(&line), level, "{line}");
    }
    assert_eq!(of_text(r#"{"level":30,"msg":"no error"}"#), "info");
    assert_eq!(of_text(r#"{"player":{"level":50},"severity":50}"#), "unknown");
}

#[test]
fn a_number_in_a_label_is_a_level() {
    let detector = detector();
    for (label, line, level) in
        [("50", "no info", "error"), ("40", r#"{"levelname":"ERROR"}"#, "error"), ("7", "", "7")]
    {
        let found = detector.level(
            Some(label.as_bytes()),
            LevelHints::default(),
            LevelHints::default(),
            line.as_bytes(),
        );
        assert_eq!(found, level.as_bytes(), "{label}");
    }
}

#[test]
fn a_request_in_the_metadata_has_the_level_of_its_status_unless_the_line_states_one() {
    let detector = detector();
    let metadata = set(&[("http_request_method", "GET"), ("http_response_status_code", "503")]);
    for (line, level) in [("request for info", "error"), ("WARN request", "warn")] {
        let found = detector.level(None, detector.hints(&metadata), LevelHints::default(), line.as_bytes());
        assert_eq!(found, level.as_bytes(), "{line}");
    }
}

#[test]
fn the_settings_of_a_tenant_say_where_the_level_is() {
    let line = br#"{"a":{"b":{"grade":"warn"}}}"#;
    let limits = Limits { log_level_fields: vec!["grade".to_owned()], ..Limits::default() };
    assert_eq!(LevelDetector::new(&limits).unwrap().of_text(line), "unknown");
    let limits = Limits { log_level_from_json_max_depth: 3, ..limits };
    assert_eq!(LevelDetector::new(&limits).unwrap().of_text(line), "warn");
}

#[test]
fn the_level_of_a_line_precedes_that_of_its_shipper() {
    let detector = detector();
    for (pair, line) in [
        (("PRIORITY", "6"), "ERROR no stock"),
        (("PRIORITY", "5"), "level=error msg=a"),
        (("log_level", "info"), r#"{"level":"error"}"#),
    ] {
        let metadata = set(&[pair]);
        let found = detector.level(None, detector.hints(&metadata), LevelHints::default(), line.as_bytes());
        assert_eq!(found, b"error", "{pair:?}");
    }
    assert_eq!(of_text(r#"{"log":"ERROR no stock","PRIORITY":"6"}"#), "error");
}

fn set(pairs: &[(&str, &str)]) -> MetadataSet {
    let pairs: Vec<_> = pairs.iter().map(|(n, v)| (n.as_bytes().into(), v.as_bytes().into())).collect();
    let mut set = MetadataSet::default();
    set.fill(&pairs);
    set
}

#[test]
fn hints_count_before_the_text() {
    let detector = detector();
    let level = |label: Option<&'static str>, own: &[(&str, &str)], shared: &[(&str, &str)]| {
        let own = set(own);
        let shared = set(shared);
        let label = label.map(str::as_bytes);
        let level = detector.level(label, detector.hints(&own), detector.hints(&shared), b"level=debug");
        String::from_utf8(level.to_vec()).unwrap()
    };
    assert_eq!(level(None, &[], &[]), "debug");
    assert_eq!(level(None, &[("severity_number", "17")], &[]), "error");
    assert_eq!(level(None, &[("severity_number", "99")], &[]), "unknown");
    assert_eq!(level(None, &[("severity_number", "x")], &[]), "info");
    assert_eq!(level(None, &[("severity_text", "WARN"), ("severity_number", "1")], &[]), "warn");
    assert_eq!(level(None, &[("severity_text", "WARN")], &[("level", "Fatal")]), "fatal");
    assert_eq!(level(None, &[("level", "info")], &[("level", "own word")]), "own word");
    assert_eq!(level(None, &[("level", "gold"), ("severity_number", "17")], &[]), "error");
    assert_eq!(level(None, &[("severity", "low"), ("severity_number", "21")], &[]), "fatal");
    assert_eq!(level(None, &[("severity_text", "AUDIT"), ("severity_number", "9")], &[]), "AUDIT");
    assert_eq!(level(None, &[("level", "warn"), ("severity_number", "17")], &[]), "warn");
    assert_eq!(level(Some("Trc"), &[("level", "info")], &[]), "trace");
    assert_eq!(level(Some("info"), &[("detected_level", "forced")], &[]), "forced");
    assert_eq!(level(None, &[("level", "")], &[]), "");
    let off = Limits { discover_log_levels: false, ..Limits::default() };
    assert!(LevelDetector::new(&off).is_none());
}

/// Resolves references to the string table of the recording.
fn expand(value: &Value, strings: &[Value]) -> Value {
    match value {
        Value::Object(fields) => match fields.get("$").and_then(Value::as_u64) {
            Some(at) if fields.len() == 1 => strings[at as usize].clone(),
            _ => fields.iter().map(|(key, value)| (key.clone(), expand(value, strings))).collect(),
        },
        Value::Array(items) => items.iter().map(|item| expand(item, strings)).collect(),
        other => other.clone(),
    }
}

/// Detected levels equal those of Loki in all recorded lines of queries without a pipeline, except where colours hide the level from Loki, and for
/// access logs.
#[test]
#[ignore = "needs Loki's recorded answers"]
fn levels_are_those_that_loki_found() {
    let dir = testkit::Corpus::LokiAnswers.folder().unwrap();
    let mut text = Vec::new();
    let file = std::fs::File::open(dir.join("golden/visible.json.gz")).unwrap();
    flate2::read::GzDecoder::new(file).read_to_end(&mut text).unwrap();
    let recording: Value = serde_json::from_str(&String::from_utf8_lossy(&text)).unwrap();
    let strings = recording["strings"].as_array().unwrap();
    let cases = std::fs::read_to_string(dir.join("visible.jsonl")).unwrap();
    let detector = detector();
    let mut checked = 0;
    for case in cases.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()) {
        let query = case["query"].as_str().unwrap_or("");
        let is_selector = query.starts_with('{') && query.ends_with('}') && !query.contains('|');
        let answer = &recording["answers"][case["id"].as_str().unwrap()];
        if !is_selector || answer["data"]["type"] != "streams" || !answer["data"]["flags"].is_null() {
            continue;
        }
        for stream in expand(&answer["data"]["streams"], strings).as_array().unwrap() {
            let labels: Value = serde_json::from_str(stream[0].as_str().unwrap()).unwrap();
            let labels = labels.as_object().unwrap();
            let pairs = labels.iter().filter(|(name, _)| *name != DETECTED_LEVEL);
            let pairs: Vec<_> = pairs.map(|(name, value)| (name.as_str(), value.as_str().unwrap())).collect();
            let want = labels.get(DETECTED_LEVEL).map_or("", |level| level.as_str().unwrap());
            if want == "forced" || want.is_empty() {
                continue;
            }
            let pairs = set(&pairs);
            for entry in stream[1].as_array().unwrap() {
                let line = entry[1].as_str().unwrap();
                let level =
                    detector.level(None, detector.hints(&pairs), LevelHints::default(), line.as_bytes());
                let coloured =
                    line.split_once("level=\x1b[").and_then(|(_, rest)| rest.split(['m', '\x1b']).nth(1));
                let status =
                    line.split_once(" HTTP/").and_then(|(_, rest)| rest.split(' ').nth(1)?.parse().ok());
                let of_status =
                    status.filter(|_| want == UNKNOWN).map(|status| LogLevel::of_status(status).name());
                assert_eq!(String::from_utf8_lossy(level), coloured.or(of_status).unwrap_or(want), "{line}");
                checked += 1;
            }
        }
    }
    println!("{checked} lines");
    assert!(checked > 1000, "{checked}");
}
