use super::*;
use model::Labels;

/// 2026-12-20T10:00:00Z
const NOW_NS: i64 = 1_797_760_800_000_000_000;

fn context() -> StageContext {
    StageContext { clock: Clock::manual(NOW_NS), ..StageContext::new(logql::run::compile_predicate) }
}

fn pipeline(yaml: &str, context: &StageContext) -> Pipeline {
    let stages: Vec<Value> = config::yaml::from_str(yaml).unwrap();
    Pipeline::parse(&stages, context).unwrap()
}

fn entry(line: &str) -> Entry {
    Entry::new(NOW_NS, line.to_owned(), &Labels::from_pairs([("job", "test")]))
}

/// Result of stages for one line.
fn run(yaml: &str, line: &str) -> Option<Entry> {
    pipeline(yaml, &context()).apply(entry(line))
}

/// Labels of the result as text.
fn labels(yaml: &str, line: &str) -> String {
    run(yaml, line).unwrap().labels.build().to_string()
}

#[test]
fn json_fields_become_labels_and_the_line() {
    let yaml = r#"
- json:
    expressions: {level: , app: 'meta.app', port: meta.port, first: 'tags[0]', '"odd.name"': '"odd.name"', missing: x}
- labels: {level: , app: , port: , first: , missing: }
- output: {source: text}
- json: {expressions: {text: msg}}
- output: {source: text}
"#;
    let line = r#"{"level":"warn","meta":{"app":"shop","port":8080},"tags":["a","b"],"msg":"hello"}"#;
    let mut entry = run(yaml, line).unwrap();
    let labels = entry.labels.build().to_string();
    assert_eq!(labels, r#"{app="shop", first="a", job="test", level="warn", port="8080"}"#);
    assert_eq!(entry.line, "hello");
    assert_eq!(run(yaml, "no json").unwrap().line, "no json");
    assert!(run("[{json: {expressions: {a: }, drop_malformed: true}}]", "no json").is_none());
}

#[test]
fn logfmt_and_regex_extract_values() {
    let yaml = "[{logfmt: {mapping: {l: level, app: , extra: }}}, {logfmt: {mapping: {user: }, source: extra}}, {labels: {l: , app: , user: }}]";
    let line = r#"level=WARN app=loki flag msg="a \"b\"" extra="user=foo""#;
    assert_eq!(labels(yaml, line), r#"{app="loki", job="test", l="WARN", user="foo"}"#);
    let yaml =
        r"[{regex: {expression: '^(?P<ip>\S+) (?P<rest>.*)$'}}, {labels: {ip: }}, {output: {source: rest}}]";
    let mut entry = run(yaml, "1.2.3.4 GET /").unwrap();
    assert_eq!((entry.labels.get("ip"), entry.line.as_str()), (Some("1.2.3.4"), "GET /"));
    assert_eq!(entry.labels.build().get("job"), Some("test"));
}

#[test]
fn empty_matches_do_not_split_characters() {
    let line = |yaml: &str, line: &str| run(yaml, line).unwrap().line;
    assert_eq!(line(r"[{replace: {expression: '(\d*)', replace: ''}}]", "Jürgen 4711"), "Jürgen ");
    let template = |text: &str| {
        line(&format!("[{{template: {{source: a, template: '{text}'}}}}, {{output: {{source: a}}}}]"), "")
    };
    assert_eq!(template(r#"{{ regexFindAll "x*" "äx" -1 | len }}"#), "2");
    assert_eq!(template(r#"{{ regexSplit "x*" "äöxü" -1 }}"#), "[ä ö ü]");
    assert_eq!(
        template(r#"{{ regexSplit "," ",ä,ö," -1 | len }} {{ regexSplit "," "a,b,c" 2 }}"#),
        "4 [a b,c]"
    );
}

#[test]
fn replace_changes_groups() {
    let line = |yaml: &str, line: &str| run(yaml, line).unwrap().line;
    assert_eq!(
        line(r"[{replace: {expression: 'password (\S+)', replace: '****'}}]", "password xyz!"),
        "password ****"
    );
    assert_eq!(line(r"[{replace: {expression: '(\d+)', replace: '<{{ .Value }}>'}}]", "a1b22"), "a<1>b<22>");
    assert_eq!(line(r"[{replace: {expression: 'a (\S+\s)', replace: ''}}]", "a b c"), "a c");
    let yaml = r"[{replace: {expression: '(?P<user>\w+) in', replace: '{{ .Value | ToUpper }}'}}, {labels: {user: }}]";
    let entry = run(yaml, "frank in").unwrap();
    assert_eq!((entry.line.as_str(), entry.labels.get("user")), ("FRANK in", Some("FRANK")));
    assert_eq!(line("[{decolorize: }]", "\x1b[1;31mred\x1b[0m"), "red");
}

#[test]
fn templates_see_values_and_the_line() {
    let yaml = r#"
- logfmt: {mapping: {app: , level: }}
- template: {source: app, template: '{{ ToUpper .Value }}-{{ .level }}'}
- template: {source: text, template: '{{ .app }}: {{ .Entry }} {{ .job }}'}
- output: {source: text}
"#;
    assert_eq!(run(yaml, "app=a level=b").unwrap().line, "A-b: app=a level=b test");
    let yaml = r#"[{template: {source: h, template: '{{ "abc" | Sha2Hash "s" }}'}}, {output: {source: h}}]"#;
    assert_eq!(run(yaml, "x").unwrap().line.len(), 64);
    assert!(
        Pipeline::parse(&[serde_json::json!({"template": {"source": "a", "template": "{{"}})], &context())
            .is_err()
    );
}

#[test]
fn timestamps_are_read_in_many_formats() {
    let time = |settings: &str, text: &str| {
        let yaml =
            format!("[{{regex: {{expression: '(?P<t>.*)'}}}}, {{timestamp: {{source: t, {settings}}}}}]");
        run(&yaml, text).unwrap().ts_ns
    };
    let expected = 1_562_708_916_000_000_123;
    assert_eq!(time("format: RFC3339Nano", "2019-07-09T21:48:36.000000123Z"), expected);
    assert_eq!(time("format: Unix", "1562708916.000000123"), expected);
    assert_eq!(time("format: UnixNs", "1562708916000000123"), expected);
    assert_eq!(time("format: UnixMs", "1562708916000"), expected - 123);
    assert_eq!(time("format: '02/Jan/2006:15:04:05 -0700'", "09/Jul/2019:23:48:36 +0200"), expected - 123);
    let berlin = "format: '2006-01-02 15:04:05', location: Europe/Berlin";
    assert_eq!(time(berlin, "2019-07-09 23:48:36"), expected - 123);
    assert_eq!(time("format: RFC3339, fallback_formats: [Unix]", "1562708916"), expected - 123);
    let hour_ns = base::unit::HOUR_NS;
    assert_eq!(time("format: 'Jan _2 15:04:05'", "Dec 20 09:00:00"), NOW_NS - hour_ns, "this year");
    assert_eq!(
        time("format: 'Jan _2 15:04:05'", "Dec 31 10:00:00"),
        NOW_NS - 354 * 24 * hour_ns,
        "last year"
    );
    assert_eq!(time("format: RFC3339", "2026-12-20T9:00:00Z"), NOW_NS - hour_ns);
    let named = "format: 'Jan _2 15:04:05 MST', location: Europe/Berlin";
    for text in ["Dec 20 09:00:00 GMT", "Dec 20 10:00:00 CET"] {
        assert_eq!(time(named, text), NOW_NS - hour_ns, "{text}");
    }
    assert_eq!(time("format: RFC3339, action_on_failure: skip", "x"), NOW_NS);
}

#[test]
fn a_line_without_time_follows_the_one_before() {
    let mut pipeline =
        pipeline("[{regex: {expression: '(?P<t>.*)'}}, {timestamp: {source: t, format: Unix}}]", &context());
    let times = ["10", "x", "y", "11"].map(|line| pipeline.apply(entry(line)).unwrap().ts_ns);
    assert_eq!(times, [10_000_000_000, 10_000_000_001, 10_000_000_002, 11_000_000_000]);
}

#[test]
fn container_formats_are_unwrapped_and_joined() {
    let mut cri = pipeline("[{cri: }]", &context());
    let mut apply = |line: &str, offset| {
        let mut entry = entry(line);
        entry.offset = offset;
        cri.apply(entry)
    };
    assert!(apply("2019-01-01T01:00:00.000000001Z stderr P one ", 0).is_none());
    let other = apply("2019-01-01T01:00:00.000000002Z stdout F other", 10).unwrap();
    assert_eq!((other.line.as_str(), other.labels.get("stream")), ("other", Some("stdout")));
    let joined = apply("2019-01-01T01:00:00.000000003Z stderr F two", 20).unwrap();
    assert_eq!((joined.line.as_str(), joined.offset, joined.ts_ns % 10), ("one two", 0, 1));
    assert_eq!(apply("something else", 30).unwrap().line, "something else");
    assert!(apply("2019-01-01T01:00:00Z stdout P rest", 40).is_none());
    assert_eq!(cri.kept_from(0), Some(40), "a crash must not lose it");
    let mut rest = Vec::new();
    cri.flush(Flush::Source(0), &mut rest);
    assert_eq!((rest.len(), cri.kept_from(0)), (1, None));

    let line = r#"{"log":"log message\n","stream":"stderr","time":"2019-04-30T02:12:41.8443515Z"}"#;
    let entry = run("[{docker: {}}]", line).unwrap();
    assert_eq!((entry.line.as_str(), entry.labels.get("stream")), ("log message", Some("stderr")));
    assert_eq!(entry.ts_ns, 1_556_590_361_844_351_500);
}

#[test]
fn lines_are_joined_until_one_begins_an_entry() {
    let context = context();
    let mut pipeline =
        pipeline("[{multiline: {firstline: '^\\[', max_wait_time: 3s, max_lines: 3}}]", &context);
    let mut apply = |line: &str| pipeline.apply(entry(line)).map(|entry| entry.line);
    assert_eq!(apply("[1] a"), None);
    assert_eq!(apply(" b"), None);
    assert_eq!(apply("[2] c").unwrap(), "[1] a\n b");
    assert_eq!([apply("d"), apply("e")], [None, None]);
    assert_eq!(apply("f").unwrap(), "[2] c\nd\ne", "no more than three lines");
    assert_eq!([apply(""), apply("")], [None, None]);
    context.clock.advance(4_000_000_000);
    let mut rest = Vec::new();
    pipeline.flush(Flush::Idle(context.clock.now_ns()), &mut rest);
    assert_eq!(rest[0].line, "f", "without the empty lines at its end");
}

#[test]
fn lines_pass_until_their_stream_has_a_first_line() {
    let mut pipeline = pipeline("[{multiline: {firstline: '^[0-9]'}}]", &context());
    let other = || Entry::new(NOW_NS, "{}".to_owned(), &Labels::from_pairs([("job", "other")]));
    assert_eq!(pipeline.apply(entry("banner")).unwrap().line, "banner");
    assert!(pipeline.apply(entry("1 error")).is_none());
    assert_eq!(pipeline.apply(other()).unwrap().line, "{}");
    let mut out = Vec::new();
    pipeline.flush(Flush::Idle(i64::MAX), &mut out);
    // The rest of a stack trace that comes after a pause is still one entry.
    pipeline.process(entry(" a"), &mut out);
    pipeline.process(entry(" b"), &mut out);
    pipeline.flush(Flush::All, &mut out);
    assert_eq!(out.iter().map(|entry| entry.line.as_str()).collect::<Vec<_>>(), ["1 error", " a\n b"]);
}

#[test]
fn the_reserved_label_chooses_the_tenant() {
    for (yaml, expected) in [
        ("[{static_labels: {__tenant_id__: hr}}]", Some("hr")),
        ("[{labels: {__tenant_id__: job}}]", Some("test")),
        ("[{relabel: [{target_label: __tenant_id__, replacement: hr}]}]", Some("hr")),
        ("[{tenant: {value: shop}}, {static_labels: {__tenant_id__: hr}}]", Some("hr")),
        ("[{static_labels: {__tenant_id__: hr}}, {tenant: {value: shop}}]", Some("shop")),
        ("[{static_labels: {__tenant_id__: 'a/b'}}]", None),
    ] {
        let mut out = Vec::new();
        pipeline(yaml, &context()).process(entry("x"), &mut out);
        assert_eq!(out[0].tenant.as_ref().map(model::Tenant::as_str), expected, "{yaml}");
        assert_eq!(out[0].labels.build().to_string(), r#"{job="test"}"#, "{yaml}");
    }
}

#[test]
fn labels_of_a_sender_do_not_choose_the_tenant() {
    let labels = Labels::from_pairs([("__tenant_id__", "hr"), ("app___tenant_id__", "hr")]);
    for (yaml, expected) in [
        ("[]", None),
        ("[{relabel: [{action: labelmap, regex: 'app_(.+)'}]}]", None),
        (
            "[{static_labels: {__tenant_id__: shop}}, {relabel: [{action: labelmap, regex: 'app_(.+)'}]}]",
            Some("shop"),
        ),
    ] {
        let mut out = Vec::new();
        pipeline(yaml, &context()).process(Entry::new(NOW_NS, "x".to_owned(), &labels), &mut out);
        assert_eq!(out[0].tenant.as_ref().map(model::Tenant::as_str), expected, "{yaml}");
    }
}

#[test]
fn lines_of_different_tenants_are_not_joined() {
    let mut pipeline = pipeline("[{multiline: {firstline: '^[0-9]'}}]", &context());
    assert!(pipeline.apply(entry("1 error")).is_none());
    let other = Entry { tenant: model::Tenant::new("hr").ok(), ..entry(" salary") };
    assert_eq!(pipeline.apply(other).unwrap().line, "1 error");
}

#[test]
fn card_numbers_are_replaced() {
    for (settings, line, expected) in [
        (
            "{}",
            "paid with 4242424242424242, order 4242424242424243",
            "paid with **REDACTED**, order 4242424242424243",
        ),
        ("{replacement: '#'}", "4032032513548443 4032032513548443", "# #"),
        ("{}", "4242 4242 4242 4242", "4242 4242 4242 4242"),
        ("{delimiters: ' -'}", "é 4242 4242-4242 4242 - ü", "é **REDACTED** - ü"),
        ("{min_length: 17}", "4242424242424242", "4242424242424242"),
        ("{}", "no number", "no number"),
    ] {
        assert_eq!(run(&format!("[{{luhn: {settings}}}]"), line).unwrap().line, expected);
    }
    let yaml = "[{logfmt: {mapping: {card: }}}, {luhn: {source: card}}, {labels: {card: }}]";
    assert_eq!(labels(yaml, "card=4242424242424242"), r#"{card="**REDACTED**", job="test"}"#);
}

#[test]
fn groups_of_an_expression_can_be_labels() {
    let yaml = "[{regex: {expression: 'user=(?P<user>\\w+)', labels_from_groups: true}}]";
    assert_eq!(labels(yaml, "login user=bob"), r#"{job="test", user="bob"}"#);
}

#[test]
fn lines_are_dropped_and_counted() {
    let context = context();
    let apply = |yaml: &str, line: &str| pipeline(yaml, &context).apply(entry(line)).is_some();
    assert!(!apply("[{drop: {expression: '.*debug.*'}}]", "a debug line"));
    assert!(apply("[{drop: {expression: '.*debug.*', longer_than: 1kb}}]", "a debug line"));
    assert!(!apply("[{drop: {longer_than: 4, drop_counter_reason: long}}]", "12345"));
    assert!(apply("[{drop: {older_than: 24h}}]", "new"));
    let by_value = "[{logfmt: {mapping: {level: , msg: }}}, {drop: {source: level, value: error}}]";
    assert!(!apply(by_value, "level=error") && apply(by_value, "level=info") && apply(by_value, "x=1"));
    let joined = "[{logfmt: {mapping: {level: , msg: }}}, {drop: {source: [level, msg], separator: '#', expression: 'error#.*push'}}]";
    assert!(!apply(joined, "level=error msg=push") && apply(joined, "level=error msg=pull"));
    let in_one_text = joined.replace("[level, msg]", "'level, msg'");
    assert!(!apply(&in_one_text, "level=error msg=push") && apply(&in_one_text, "level=error msg=pull"));
    assert!(!apply(r#"[{match: {selector: '{job="test"} |= "noisy"', action: drop}}]"#, "noisy"));
    assert!(apply(r#"[{match: {selector: '{job="other"} |= "noisy"', action: drop}}]"#, "noisy"));
    assert!(apply("[{sampling: {rate: 1}}]", "a") && !apply("[{sampling: {rate: 0}}]", "a"));
    let metrics = context.metrics.render(context.clock.now_ns());
    assert!(metrics.contains("logentry_dropped_lines_total{reason=\"long\"} 1"), "{metrics}");
    assert!(metrics.contains("logentry_dropped_lines_total{reason=\"match_stage\"} 1"), "{metrics}");
}

#[test]
fn stages_run_on_matching_lines_only() {
    let yaml = r#"
- match:
    selector: '{job="test"} |~ "^a"'
    stages: [{static_labels: {kind: a}}, {tenant: {value: team-a}}]
- match: {selector: '{job="x"}', stages: [{static_labels: {kind: x}}]}
"#;
    let entry = run(yaml, "a1").unwrap();
    assert_eq!((entry.labels.get("kind"), entry.tenant.unwrap().as_str()), (Some("a"), "team-a"));
    assert_eq!(run(yaml, "b").unwrap().labels.get("kind"), None);
    // Unlike those of queries, selectors can match streams that have none of their labels.
    let any =
        r#"[{match: {selector: '{runtime=~"cri|", job!="x"}', stages: [{static_labels: {kind: any}}]}}]"#;
    assert_eq!(run(any, "b").unwrap().labels.get("kind"), Some("any"));
}

#[test]
fn filters_of_match_see_the_labels_of_their_own_stream_among_very_many() {
    let yaml = r#"[{match: {selector: '{job="test"} | json | kind="noisy" and n="1"', action: drop}}]"#;
    let mut pipeline = pipeline(yaml, &context());
    // More streams than the stage remembers.
    for number in 0..10_010 {
        let pod = number.to_string();
        let is_noisy = number % 3 == 0;
        let kind = if is_noisy { "noisy" } else { "quiet" };
        let labels = Labels::from_pairs([("job", "test"), ("kind", kind), ("pod", &pod)]);
        let kept = pipeline.apply(Entry::new(NOW_NS, r#"{"n":1}"#.to_owned(), &labels));
        assert_eq!(kept.is_none(), is_noisy, "{labels}");
    }
}

#[test]
fn labels_move_into_metadata_and_the_line() {
    let mut entry = run("[{structured_metadata: {pod: job}}, {static_labels: {a: 1}}]", "x").unwrap();
    assert_eq!(entry.metadata, [("pod".to_owned(), "test".to_owned())]);
    assert_eq!(entry.labels.build().to_string(), r#"{a="1"}"#);
    let packed = run("[{static_labels: {a: b}}, {pack: {labels: [a]}}]", "x \"y\"").unwrap();
    assert_eq!(packed.line, r#"{"_entry":"x \"y\"","a":"b"}"#);
    assert_eq!(labels("[{static_labels: {a: b}}, {labeldrop: [job]}]", ""), r#"{a="b"}"#);
    assert_eq!(labels("[{static_labels: {a: b}}, {labelallow: [job]}]", ""), r#"{job="test"}"#);
}

#[test]
fn lines_are_limited_and_measured() {
    let context = context();
    let mut limit = pipeline("[{limit: {rate: 10, burst: 2, drop: true}}]", &context);
    let mut passed = || (0..5).filter(|_| limit.apply(entry("x")).is_some()).count();
    assert_eq!(passed(), 2);
    context.clock.advance(100_000_000);
    assert_eq!(passed(), 1);
    let mut waiting = pipeline("[{limit: {rate: 10, burst: 1}}]", &context);
    assert!((0..3).all(|_| waiting.apply(entry("x")).is_some()));
    assert_eq!(waiting.take_pause().as_millis(), 200);
    let mut hardly =
        pipeline("[{limit: {rate: 1e-300, burst: 1}}, {limit: {rate: 1e-300, burst: 1}}]", &context);
    assert!((0..2).all(|_| hardly.apply(entry("x")).is_some()));
    assert!(hardly.take_pause().as_secs() > 1_000_000);

    let yaml = r"
- logfmt: {mapping: {ms: , status: }}
- metrics:
    lines_total: {type: Counter, description: Lines, config: {match_all: true, action: inc}}
    failed_total: {type: Counter, source: status, config: {value: '500', action: inc}}
    took: {type: Histogram, prefix: p_, source: ms, config: {buckets: [10, 100]}}
";
    let mut metrics = pipeline(yaml, &StageContext { clock: Clock::System, ..context.clone() });
    for line in ["ms=5 status=200", "ms=50 status=500"] {
        metrics.apply(entry(line));
    }
    let text = context.metrics.render(context.clock.now_ns());
    for line in [
        "promtail_custom_lines_total{job=\"test\"} 2",
        "promtail_custom_failed_total{job=\"test\"} 1",
        "p_took_bucket{job=\"test\",le=\"10\"} 1",
        "p_took_bucket{job=\"test\",le=\"100\"} 2",
        "p_took_sum{job=\"test\"} 55",
    ] {
        assert!(text.contains(line), "{line} is not in\n{text}");
    }
}

#[test]
fn messages_of_windows_are_split() {
    let yaml = r"[{json: {expressions: {message: , Overwritten: }}}, {eventlogmessage: {overwrite_existing: true}}, {labels: {Image: , Overwritten: , Message_type: }}]";
    let line =
        r#"{"Overwritten": "old", "message": "Message type:\r\nOverwritten: new\r\nImage: C:\\a.exe"}"#;
    assert_eq!(labels(yaml, line), r#"{Image="C:\\a.exe", Message_type="", Overwritten="new", job="test"}"#);
}

#[test]
fn times_are_found_and_traces_joined() {
    let context = context();
    let mut pipeline = Pipeline::default();
    pipeline.find_times(&context);
    let lines = [
        "2026-12-20 09:59:58Z ERROR x",
        "java.lang.Exception: y",
        "\tat a.b(c)",
        "2026-12-20 09:59:59Z b",
        "2026-12-20 09:59:59Z b",
    ];
    pipeline.learn(1, &lines, LineAge::Live);
    let mut found = Vec::new();
    for (offset, line) in (0..).zip(lines) {
        let mut entry = entry(line);
        (entry.source, entry.offset) = (1, offset);
        found.extend(pipeline.apply(entry));
    }
    assert_eq!(pipeline.kept_from(1), Some(4));
    pipeline.flush(Flush::Source(1), &mut found);
    let texts: Vec<&str> = found.iter().map(|entry| entry.line.as_str()).collect();
    assert_eq!(texts, [lines[..3].join("\n").as_str(), lines[3], lines[4]]);
    assert_eq!(found[1].ts_ns, NOW_NS - 1_000_000_000);
}

#[test]
fn lines_that_keep_coming_do_not_stay_in_an_old_entry() {
    let context = context();
    let mut pipeline = Pipeline::default();
    let first = "2026-12-20 09:00:00Z starting";
    pipeline.find_times(&context);
    pipeline.learn(0, &[first], LineAge::Live);
    let mut found = Vec::from_iter(pipeline.apply(entry(first)));
    for _ in 0..30 {
        context.clock.advance(500_000_000);
        found.extend(pipeline.apply(Entry { ts_ns: context.clock.now_ns(), ..entry("  working") }));
    }
    pipeline.flush(Flush::All, &mut found);
    let seconds: Vec<i64> = found.iter().map(|entry| (entry.ts_ns - NOW_NS) / 1_000_000_000).collect();
    assert_eq!(seconds[..2], [-3600, 10]);
}

#[test]
fn wrong_stages_are_refused_with_their_name() {
    for (yaml, expected) in [
        ("[{jsn: {}}]", "stage jsn: there is no such stage"),
        ("[{regex: {expression: '('}}]", "stage regex: error parsing regexp"),
        ("[{drop: {}}]", "stage drop: set at least one"),
        ("[{drop: {source: level, expresion: debug}}]", "stage drop: unknown key \"expresion\""),
        ("[{match: {selector: 'x'}}]", "stage match: selector"),
        ("[a]", "a stage must be a map"),
    ] {
        let stages: Vec<Value> = config::yaml::from_str(yaml).unwrap();
        let error = Pipeline::parse(&stages, &context()).unwrap_err().to_string();
        assert!(error.starts_with(expected), "{yaml}: {error}");
    }
}

#[test]
fn rules_change_labels_and_drop_lines() {
    let yaml = "
- labels: {level: }
- relabel:
    - {source_labels: [job], regex: '(.*)st', target_label: __short}
    - {source_labels: [__short, level], separator: '-', target_label: name}
    - {action: labeldrop, regex: level}
    - {source_labels: [name], regex: te-debug, action: drop}
";
    let yaml = yaml.replacen("- labels", "- logfmt: {mapping: {level: }}\n- labels", 1);
    assert_eq!(labels(&yaml, "level=info"), r#"{job="test", name="te-info"}"#);
    assert!(run(&yaml, "level=debug").is_none());
    let error =
        Pipeline::parse(&[serde_json::json!({"relabel": [{"action": "x"}]})], &context()).unwrap_err();
    assert!(error.to_string().contains("unknown relabel action"), "{error}");
}

#[test]
fn pipelines_know_whether_they_can_keep_lines() {
    let part = "2026-12-20T10:00:00Z stdout P begins";
    for (yaml, line) in [
        (r"[{multiline: {firstline: '^\S'}}]", "begins"),
        (r#"[{match: {selector: '{job="test"}', stages: [{multiline: {firstline: '^\S'}}]}}]"#, "begins"),
        ("[{cri: }]", part),
        ("[{labels: {a: }}]", "ends"),
        ("[]", "ends"),
    ] {
        let mut pipeline = pipeline(yaml, &context());
        let is_kept = pipeline.apply(entry(line)).is_none();
        assert_eq!((pipeline.can_keep(), pipeline.kept_from(0).is_some()), (is_kept, is_kept), "{yaml}");
    }
    let mut found = Pipeline::default();
    let line = "2026-12-20 10:00:00 begins";
    found.find_times(&context());
    found.learn(0, &[line], LineAge::Live);
    assert!(found.apply(entry(line)).is_none(), "a stack trace may follow");
    assert!(found.can_keep() && found.kept_from(0).is_some());
}

#[test]
fn secrets_are_replaced() {
    let line =
        |settings: &str, line: &str| run(&format!("[{{secretfilter: {settings}}}]"), line).unwrap().line;
    // In parts, so that no scanner takes this file for a leak.
    let token = ["ghp", "_0123456789abcdefghijABCDEFGHIJ012345"].concat();
    let key = ["AKIA", "Z7Q3MXW2K4PLRT6B"].concat();
    let named = "{redact_with: <$SECRET_NAME>}";
    assert_eq!(line(named, &format!("token={token} for {key}")), "token=<github-pat> for <aws-access-token>");
    assert_eq!(line("{}", &format!("a {token} b")), "a REDACTED b");
    assert_eq!(line("{redact_percent: 80}", &format!("a {token} b")), "a ghp_0123... b");
    assert_eq!(
        line("{redact_percent: 100}", r#"{"password": "x9Kq2mVt7Lp4Zr"}"#),
        r#"{"password": "REDACTED"}"#
    );
    assert_eq!(line(named, "postgres://shop:s3cr3t@db/x"), "postgres://shop:<password-in-url>@db/x");
    assert_eq!(line("{allowlist: [^ghp_0123]}", &token), token);
    for harmless in
        ["GET /api/keys 200", "token=expired", "key=aaaaaaaaaaaaaaaa", "auth: authorization_failed"]
    {
        assert_eq!(line(named, harmless), harmless);
    }
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("rules.toml");
    let rules = "[extend]\nuseDefault = true\ndisabledRules = ['github-pat']\n[[rules]]\nid = 'pin'\nregex = 'pin (\\d+)'\n\
                 keywords = ['PIN']\n[[rules.allowlists]]\nstopwords = ['0000']";
    std::fs::write(&file, rules).unwrap();
    let own = format!("{{redact_with: <$SECRET_NAME>, gitleaks_config: '{}'}}", file.display());
    let expected = format!("pin <pin>, pin 0000, {token}, <aws-access-token>");
    assert_eq!(line(&own, &format!("pin 1234, pin 0000, {token}, {key}")), expected);
}

#[test]
fn secretfilter_knows_each_form_and_keeps_json_valid() {
    let line =
        |settings: &str, line: &str| run(&format!("[{{secretfilter: {settings}}}]"), line).unwrap().line;
    for redact::forms::Form { text, expected } in redact::forms::secrets() {
        assert_eq!(line("{redact_with: '*'}", &text), expected);
        for percent in [10, 50, 80] {
            let json = line(
                &format!("{{redact_percent: {percent}}}"),
                &serde_json::json!({"log": text}).to_string(),
            );
            assert!(serde_json::from_str::<serde_json::Value>(&json).is_ok(), "{json}");
        }
    }
    for text in redact::forms::ordinary() {
        assert_eq!(line("{}", &text), text);
    }
}

#[test]
fn statements_change_lines_metadata_and_labels() {
    let yaml = r#"
- transform:
    statements:
      - merge_maps(log.attributes, ParseJSON(log.body), "upsert")
      - set(log.body, log.attributes["msg"])
      - set(resource.attributes["service.name"], log.attributes["app"])
      - keep_keys(log.attributes, ["user"])
"#;
    let mut entry = run(yaml, r#"{"msg":"hello","app":"shop","user":7}"#).unwrap();
    assert_eq!(
        (entry.line.as_str(), &entry.metadata[..]),
        ("hello", &[("user".to_owned(), "7".to_owned())][..])
    );
    assert_eq!(entry.labels.build().to_string(), r#"{job="test", service_name="shop"}"#);
    assert_eq!(run(yaml, "no json").unwrap().line, "no json");
}

#[test]
fn patterns_and_expressions_for_names_extract_values() {
    let pattern = "[{pattern: {pattern: '<ip> <_> [<time>] <rest>', labels_from_groups: true}}]";
    assert_eq!(labels(pattern, "a b [c d] e [f] g"), r#"{ip="a", job="test", rest="e [f] g", time="c d"}"#);
    assert_eq!(labels(pattern, "alone"), r#"{ip="alone", job="test"}"#);
    for (stage, line) in [("json", r#"{"pod_a":1,"other":2}"#), ("logfmt", "pod_a=1 other=2")] {
        let yaml = format!(
            "[{{{stage}: {{regex: '.'}}}}, {{structured_metadata_regex: ^pod_}}, {{labels_from_metadata: {{a: pod_a}}}}]"
        );
        let mut entry = run(&yaml, line).unwrap();
        assert_eq!(entry.metadata, [("pod_a".to_owned(), "1".to_owned())]);
        assert_eq!(entry.labels.build().to_string(), r#"{a="1", job="test"}"#);
        assert!(
            pipeline("[{structured_metadata_drop: [pod_a]}]", &context())
                .apply(entry)
                .unwrap()
                .metadata
                .is_empty()
        );
    }
    let event = "[{json: {expressions: {message: }}}, {windowsevent: {}}, {labels: {Description: , User_LogonID: , Rights: }}]";
    let line = r#"{"message": "Logon.\r\n\r\nUser:\r\n\tLogon ID:\t7\r\n\r\nRights:\tread\r\n\twrite"}"#;
    assert_eq!(
        labels(event, line),
        r#"{Description="Logon.", Rights="read,write", User_LogonID="7", job="test"}"#
    );
}

#[test]
fn arrays_are_split_and_long_texts_cut() {
    let yaml = "[{match: {selector: '{job=\"test\"}', stages: [{split_json: {}}]}}, {truncate: {rules: [{limit: 8B, suffix: ..}]}}]";
    let mut stages = pipeline(yaml, &context());
    let mut out = Vec::new();
    for line in [r#"[{"a": 1}, [2], "long long text"]"#, "[]", "no array"] {
        stages.process(entry(line), &mut out);
    }
    let lines: Vec<&str> = out.iter().map(|entry| entry.line.as_str()).collect();
    assert_eq!(lines, [r#"{"a": 1}"#, "[2]", "\"long ..", "no array"]);
    assert_eq!(out[2].extracted.text("truncated").unwrap(), "line");
    let luhn = "[{luhn: {replacement: x, skip_regex: 'id=\\d+'}}]";
    assert_eq!(run(luhn, "id=4242424242424242 4242424242424242").unwrap().line, "id=4242424242424242 x");
}

#[test]
fn half_a_surrogate_pair_does_not_make_json_malformed() {
    let line = r#"{"log":"cut \ud83d \ud83d\ude00 \\ud83d \udce9"}"#;
    for yaml in [
        "[{json: {expressions: {log: }, drop_malformed: true}}, {output: {source: log}}]",
        "[{template: {source: t, template: '{{ (fromJson .Entry).log }}'}}, {output: {source: t}}]",
        r#"[{transform: {statements: ['set(log.body, ParseJSON(log.body)["log"])']}}]"#,
    ] {
        assert_eq!(run(yaml, line).unwrap().line, "cut \u{fffd} 😀 \\ud83d \u{fffd}", "{yaml}");
    }
    assert_eq!(run("[{docker: {}}]", r#"{"log":"cut \ud83d\n"}"#).unwrap().line, "cut \u{fffd}");
}

#[test]
fn an_applications_own_field_log_is_no_part_of_a_line() {
    let line = r#"{"log":"{\"log\":\"text\"}\n","stream":"stdout"}"#;
    assert_eq!(run("[{docker: {}}, {docker: {}}]", line).unwrap().line, "text");
}

#[test]
fn a_text_gives_the_same_entries_from_a_file_and_from_a_container() {
    const RUNTIME_TIME: &str = "2026-12-20T10:00:00Z";
    let entries = [
        "2026-12-20 09:59:57 INFO started",
        "2026-12-20 09:59:58 ERROR x\njava.lang.Exception: y\n\tat a.b(c)\nCaused by: java.io.IOException\n\t... 3 more",
        "2026-12-20 09:59:59 ERROR z\nTraceback (most recent call last):\n  File \"a.py\", line 1\nValueError: 1",
        "panic: out of range\n\ngoroutine 1 [running]:\nmain.main()\n\t/a.go:3",
    ];
    let docker = |line: &str| {
        serde_json::json!({"log": format!("{line}\n"), "stream": "stderr", "time": RUNTIME_TIME}).to_string()
    };
    type Wrap = fn(&str) -> String;
    let jobs: [(&str, Wrap); 6] = [
        ("static_configs: [{}]", str::to_owned),
        ("kubernetes_logs: {}", str::to_owned),
        ("docker_source: {}", str::to_owned),
        ("docker_sd_configs: [{}]", docker),
        ("pipeline_stages: [{docker: {}}]", docker),
        ("pipeline_stages: [{cri: {}}]", |line| format!("{RUNTIME_TIME} stdout F {line}")),
    ];
    for (job, wrap) in jobs {
        let config = config::yaml::from_str(&format!("find_times: true\n{job}")).unwrap();
        let mut pipeline = Pipeline::of_job(&config, &context()).unwrap();
        let mut found = Vec::new();
        for line in entries.iter().flat_map(|entry| entry.lines()).map(wrap) {
            pipeline.learn(0, &[&line], LineAge::Live);
            pipeline.process(entry(&line), &mut found);
        }
        pipeline.flush(Flush::All, &mut found);
        assert_eq!(Vec::from_iter(found.iter().map(|entry| entry.line.as_str())), entries, "{job}");
        assert!(job.starts_with("static") || found.iter().all(|entry| entry.ts_ns == NOW_NS), "{job}");
    }
}

#[test]
fn every_source_joins_the_stack_traces_of_a_text_without_times() {
    let entries = [
        "started",
        "  an indented line",
        "java.lang.Exception: y\n\tat a.b(c)\nCaused by: java.io.IOException\n\t... 3 more",
        r#"{"msg":"next"}"#,
        "Traceback (most recent call last):\n  File \"a.py\", line 1\nValueError: 1",
        "done",
    ];
    for job in [
        "static_configs: [{}]",
        "stdin: {}",
        "kubernetes_logs: {}",
        "docker_source: {}",
        "syslog: {}",
        "journal: {}",
    ] {
        let config = config::yaml::from_str(&format!("find_times: true\n{job}")).unwrap();
        let mut pipeline = Pipeline::of_job(&config, &context()).unwrap();
        let mut found = Vec::new();
        for line in entries.iter().flat_map(|entry| entry.lines()) {
            pipeline.learn(0, &[line], LineAge::Live);
            pipeline.process(entry(line), &mut found);
        }
        pipeline.flush(Flush::All, &mut found);
        assert_eq!(Vec::from_iter(found.iter().map(|entry| entry.line.as_str())), entries, "{job}");
    }
}

#[test]
fn no_nesting_of_a_json_expression_overflows_the_stack() {
    let forms = [
        ("(", ")"),
        ("[", "]"),
        ("{a: ", "}"),
        ("!", ""),
        ("not_null(", ")"),
        ("", "[]"),
        ("", "|@"),
        ("*.", ""),
        ("[']', b.c, ", "]"),
    ];
    for (before, after) in forms {
        for depth in [32, 64, 20_000] {
            let expression = format!("{}a{}", before.repeat(depth), after.repeat(depth));
            match Pipeline::parse(
                &[serde_json::json!({"json": {"expressions": {"x": expression}}})],
                &context(),
            ) {
                Ok(mut pipeline) => assert!(pipeline.apply(entry(r#"{"a":1}"#)).is_some()),
                Err(error) => {
                    assert!(depth > 32 && error.to_string().contains("the limit is 64"), "{error}")
                }
            }
        }
    }
}

#[test]
fn a_long_expression_of_little_depth_is_accepted() {
    let expression = format!("length([{}'{}'])", "a.b || c[0], ".repeat(500), "(.".repeat(500));
    let stage = serde_json::json!({"json": {"expressions": {"x": expression}}});
    let result = Pipeline::parse(&[stage], &context()).unwrap().apply(entry("{}")).unwrap();
    assert_eq!(result.extracted.text("x").as_deref(), Some("501"));
}
