use super::*;
use proptest::prelude::*;
use serde_json::Value;
use std::io::Read as _;

fn detector() -> LevelDetector {
    LevelDetector::new(&Limits::default()).unwrap()
}

fn of_text(line: &str) -> &'static str {
    detector().of_text(line.as_bytes())
}

#[test]
fn words_count_when_they_stand_alone() {
    for (line, level) in [
        ("this has an error inside", "error"),
        ("[ERROR] bracket", "error"),
        ("E0310 12:00:00 klog", "unknown"),
        ("info then warn then err", "info"),
        ("warning: Trace me", "warn"),
        ("stacktrace trace", "trace"),
        ("errors", "unknown"),
        ("error_code", "unknown"),
        ("CRITICAL!", "critical"),
        ("fatal and critical", "fatal"),
        ("éerror", "error"),
        ("\u{aa}error", "unknown"),
        ("informational", "unknown"),
        ("GET /docs/error-codes HTTP/1.1", "unknown"),
        ("removed error.log and db:error", "unknown"),
        ("ended with an error.", "error"),
        ("10:00:00|ERROR|<13>", "error"),
        ("<Error> void DB::run()", "error"),
        ("[10:00:00] local.ERROR: no such class", "error"),
        ("org.acme.Error: thrown, then a warning", "warn"),
        ("[0701/114930:WARNING:dns.cc(306)] failed", "warn"),
        ("from error", "error"),
        ("10:00\u{a0}ERROR\u{a0}no stock", "error"),
        ("10:00\u{202f}WARN\u{202f}low stock", "warn"),
        ("errorä", "unknown"),
        ("Jan 04, 2027 9:18:16 AM Shop pay\nSEVERE: no card in trace 7", "error"),
        ("INFO a severe storm", "info"),
        ("severe storm", "unknown"),
        ("farmerror mError", "unknown"),
        ("", "unknown"),
    ] {
        // Bytes are characters of Latin-1: the last byte of é is not a letter there, that of ª is.
        assert_eq!(of_text(line), level, "{line}");
    }
}

#[test]
fn the_level_in_a_known_prefix_precedes_the_words_of_the_message() {
    for (line, level) in [
        ("E0104 09:01:47.819000       1 pods.go:330] no info about the pod", "error"),
        (r#"I0104 09:01:47.819000 4711 sync.go:7] "Synced" err="<nil>""#, "info"),
        ("W0104 09:01:47.819000       1 a.go:1] slow", "warn"),
        ("F0104 09:01:47.819000       1 a.go:1] no port", "fatal"),
        ("2027-01-04 09:01:47.819 UTC [26] LOG:  statement: SELECT error FROM jobs", "info"),
        ("2027-01-04 09:01:47 +03 [26-1] ann@shop PANIC:  no space", "fatal"),
        ("2027-01-04 09:01:47.819 UTC [26] debug@shop ERROR:  deadlock detected", "error"),
        ("2027-01-04 09:01:47.819 UTC [26] DEBUG5:  commit", "debug"),
        ("2027-01-04 09:01:47.819 UTC [26] STATEMENT:  SELECT 1", "unknown"),
        ("2027-01-04 09:01:47.819 ERROR [26] LOG: no file", "error"),
        ("2027/01/04 09:01:43 [crit] 13#13: *7 no space", "critical"),
        ("2027/01/04 09:01:43 [notice] 13#13: reopening the error log", "info"),
        ("2027/01/04 09:01:43 [alert] sent to the team", "unknown"),
        ("[Mon Jan 04 04:01:43.779109 2027] [core:emerg] [pid 13] no port", "fatal"),
        ("[Mon Jan 04 04:01:43.779109 2027] [php:error] [pid 13] no class", "error"),
        ("[Sun Dec 04 04:47:44 2005] [notice] reopening the error log", "info"),
        ("[Sun Dec 04 04:47:44 2005] [core:crit] no memory", "critical"),
        ("[Sun Dec 04 04:47:44.779109 2005] [emerg] no lock", "fatal"),
        ("1:M 04 Jan 2027 09:15:15.481 * Ready to accept connections", "info"),
        ("2906:M 04 Jan 2027 09:15:15.481 # Connection with replica lost.", "warn"),
        ("1:S 04 Jan 2027 09:15:15.481 # Error condition on socket for SYNC", "error"),
        (r#"192.0.2.1 - - [04/Jan/2027:09:01:45 +0000] "GET / HTTP/1.1" 503 12"#, "unknown"),
    ] {
        assert_eq!(of_text(line), level, "{line}");
        (0..line.len()).for_each(|end| _ = of_text(&line[..end]));
    }
}

#[test]
fn logfmt_is_read_up_to_the_first_bad_pair() {
    for (line, level) in [
        ("level=warn msg=x", "warn"),
        ("a=b lvl=ERR", "error"),
        ("severity=Critical msg=info", "critical"),
        ("lvl=debug LEVEL=\"info\"", "info"),
        ("msg=\"level=error\" x=y", "error"),
        ("msg=\"quoted \\\" text\" level=debug", "debug"),
        ("a=b=c level=warn error", "warn"),
        ("=novalue level=error", "error"),
        ("level= warn", "warn"),
        ("level=10 x", "unknown"),
        ("level=information", "info"),
        ("open=\"never level=debug", "debug"),
        ("err=nil all good", "error"),
    ] {
        assert_eq!(of_text(line), level, "{line}");
    }
}

#[test]
fn json_is_searched_two_objects_deep() {
    for (line, level) in [
        (r#"{"level":"INFO"}"#, "info"),
        (r#"  {"a":[{"level":"error"}],"severity" : "WARNING"}  "#, "warn"),
        (r#"{"log":{"level":"error"}}"#, "error"),
        (r#"{"a":{"b":{"level":"x"}},"m":"plain"}"#, "unknown"),
        (r#"{"a":{"level":"debug"},"level":"info"}"#, "debug"),
        (r#"{"level":5,"lvl":"dbg"}"#, "debug"),
        (r#"{"level":"odd","msg":"an error"}"#, "error"),
        (r#"{"Lvl":"warn","x":tru,"level":"info"}"#, "warn"),
        (r#"{"x":nope,"y":}"#, "unknown"),
        (r#"{level:"debug",x:1}"#, "debug"),
        (r#"{"k":"a\\\"}","level":"trace"}"#, "trace"),
        ("{}", "unknown"),
    ] {
        assert_eq!(of_text(line), level, "{line}");
    }
    let limits = Limits { log_level_from_json_max_depth: 1, ..Limits::default() };
    let detector = LevelDetector::new(&limits).unwrap();
    assert_eq!(detector.of_text(br#"{"a":{"level":"debug"},"level":"info"}"#), "info");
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

#[test]
fn colours_hide_no_level() {
    for (line, level) in [
        ("10:00:00.123 \x1b[31mERROR\x1b[0;39m 1 --- no stock", "error"),
        ("an error \x1b[2mlevel\x1b[0m=\x1b[32minfo\x1b[0m", "info"),
        ("\x1b[K\x1b[38;5;3mWARN\x1b[m \x1b[", "warn"),
        (r#"{"level":"\u001b[33mwarn\u001b[39m"}"#, "warn"),
        ("\x1b[1mterror\x1b[0m", "unknown"),
    ] {
        assert_eq!(of_text(line), level, "{line:?}");
    }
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

/// Reference implementation: compares each word at each position.
fn naive_words(line: &[u8]) -> &'static str {
    const WORDS: [(&str, &str); 10] = [
        ("SEVERE", "error"),
        ("trace", "trace"),
        ("debug", "debug"),
        ("fatal", "fatal"),
        ("critical", "critical"),
        ("error", "error"),
        ("err", "error"),
        ("warning", "warn"),
        ("warn", "warn"),
        ("info", "info"),
    ];
    let text: String = line.iter().copied().map(char::from).collect();
    let chars: Vec<char> = text.chars().collect();
    let is_word = |c: char| c == '_' || c.is_alphanumeric() && !"²³¹¼½¾".contains(c);
    let joins = |c: char| is_word(c) || "/\\-@%#&+~$".contains(c);
    for start in 0..chars.len() {
        for (word, level) in WORDS {
            let end = start + word.len();
            let Some(found) = chars.get(start..end) else { continue };
            let found: String = found.iter().collect();
            if found.to_ascii_lowercase() != word && found != word {
                continue;
            }
            let before: String = chars[..start].iter().collect();
            let behind: String = chars[end..].iter().collect();
            let is_level = before.ends_with(['.', ':'])
                && behind.starts_with(':')
                && found == found.to_ascii_uppercase();
            let is_free = before.chars().last().is_none_or(|c| !joins(c) && !".:".contains(c));
            let mut next = behind.chars();
            let is_ended = match (next.next(), next.next()) {
                (Some('.'), second) => !second.is_some_and(is_word),
                (first, _) => !first.is_some_and(joins),
            };
            let has_space = String::from_utf8_lossy(&line[end..]).starts_with(char::is_whitespace);
            if (is_free || is_level) && (is_ended || has_space) {
                return level;
            }
        }
    }
    "unknown"
}

proptest! {
    #[test]
    fn one_pass_finds_what_a_search_for_each_word_finds(
        parts in proptest::collection::vec(prop_oneof![
            "(trace|SEVERE|severe|DEBUG|Fatal|critical|error|Err|warning|WARN|info)", "[a-z _.:/é²ª\u{a0}-]{0,3}",
        ], 0..8),
        noise in proptest::collection::vec(any::<u8>(), 0..20),
    ) {
        let mut line = parts.concat().into_bytes();
        prop_assert_eq!(words::find(&line), naive_words(&line), "{}", parts.concat());
        line.extend(noise);
        prop_assert_eq!(words::find(&line), naive_words(&line));
    }

    #[test]
    fn lines_that_are_not_read_as_logfmt_tell_no_level_by_it(
        line in "(level|Lvl|severity|x|=|=|==|\"| |\\\\|warn|info|é|trace me|some longer text ){0,24}",
    ) {
        let detector = detector();
        let text = line.as_bytes();
        let fields = &detector.fields;
        let field = text.contains(&b'=').then(|| logfmt::find(text, fields)).flatten().and_then(canonical);
        prop_assert_eq!(detector.of_text(text), field.unwrap_or_else(|| naive_words(text)));
    }

    #[test]
    fn any_line_has_a_level(line in proptest::collection::vec(any::<u8>(), 0..60), shape in "[{}\\[\\]\":,=a \\\\level]{0,40}") {
        let detector = detector();
        let _ = detector.of_text(&line);
        let _ = detector.of_text(shape.as_bytes());
        let _ = detector.of_text(format!("{{{shape}}}").as_bytes());
    }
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

/// Detected levels equal those of Loki in all recorded lines of queries without a pipeline, except where colours hide the level from Loki.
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
                assert_eq!(String::from_utf8_lossy(level), coloured.unwrap_or(want), "{line}");
                checked += 1;
            }
        }
    }
    println!("{checked} lines");
    assert!(checked > 1000, "{checked}");
}
