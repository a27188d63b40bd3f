use super::*;
use base::metrics::Registry;
use base::unit::ByteSize;
use base::{Error, ErrorKind, Result};
use limits::Limits;
use model::attribute::Value;
use model::span::{Event, Span, SpanHead};
use model::{Batch, BatchBuilder, BoxFuture, Labels, RowRef, Signal, Tenant};
use parking_lot::Mutex;
use proptest::prelude::*;
use std::collections::BTreeSet;
use std::sync::Arc;

const NOW_NS: i64 = 1_800_000_000_000_000_000;

fn key() -> HashKey {
    HashKey::new("sixteen bytes or more")
}

/// Reads rules in YAML's flow style, without braces. Their names are `r0`, `r1` and so on, and the default selector is `{}`.
fn rules(signal: Signal, texts: &[&str]) -> Result<Vec<IngestRule>> {
    let rule = |(at, text): (usize, &&str)| {
        let selector = if text.starts_with("selector") { "" } else { "selector: '{}', " };
        IngestRule::read(
            config::yaml::parse(&format!("{{name: r{at}, signal: {}, {selector}{text}}}", signal.name()))
                .unwrap(),
        )
    };
    texts.iter().enumerate().map(rule).collect()
}

fn compile(signal: Signal, texts: &[&str]) -> Result<RuleSet> {
    RuleSet::compile(&rules(signal, texts)?, &key())
}

fn apply(texts: &[&str], batch: &Batch) -> RuleOutcome {
    compile(batch.signal(), texts).unwrap().apply(batch, &Limits::default()).unwrap()
}

/// Reads `a=b c=d`.
fn labels(text: &str) -> Labels {
    Labels::from_pairs(text.split(' ').filter_map(|pair| pair.split_once('=')))
}

/// A batch of labels, body and metadata. Neighbours with equal labels are one stream.
fn batch(signal: Signal, rows: &[(&str, &str, &str)]) -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), signal, NOW_NS);
    for stream in rows.chunk_by(|one, next| one.0 == next.0) {
        for (_, body, metadata) in stream {
            batch.add_row(RowRef {
                ts_ns: NOW_NS,
                body: body.as_bytes(),
                metadata: labels(metadata).as_ref(),
            });
        }
        batch.end_stream(labels(stream[0].0).as_ref());
    }
    batch.build()
}

/// The sorted rows of a batch, after a round trip through its encoding.
fn rows(batch: &Batch) -> Vec<String> {
    let decoded = Batch::decode(batch.bytes().clone()).unwrap();
    let mut rows = Vec::new();
    assert_eq!(decoded.row_count(), batch.row_count());
    assert!(decoded.label_checks().eq(batch.label_checks()));
    for stream in decoded.streams() {
        let text = |row: RowRef<'_>| {
            format!("{} {} {}", stream.labels, String::from_utf8_lossy(row.body), row.metadata)
        };
        rows.extend(stream.rows().map(text));
    }
    rows.sort();
    rows
}

fn span(number: u128) -> Span {
    Span {
        trace_id: number.to_be_bytes(),
        span_id: [1; 8],
        start_ns: NOW_NS,
        name: "get".to_owned(),
        ..Span::default()
    }
}

fn span_batch(spans: impl IntoIterator<Item = Span>) -> Batch {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, NOW_NS);
    for span in spans {
        let mut body = Vec::new();
        span.encode_body(&mut body);
        batch.add_row(RowRef { ts_ns: span.start_ns, body: &body, metadata: span.metadata().as_ref() });
    }
    batch.end_stream(labels("resource.service.name=shop").as_ref());
    batch.build()
}

fn spans(batch: &Batch) -> Vec<Span> {
    batch.streams().flat_map(|stream| stream.rows()).map(|row| Span::decode(&row).unwrap()).collect()
}

#[test]
fn each_rule_sees_the_result_of_the_one_before() {
    let input = [
        ("app=a pod=1", r#"{"team":"x","status":200}"#, ""),
        ("app=a pod=1", r#"{"team":"y","status":500}"#, ""),
        ("app=a pod=1", "no JSON", ""),
        ("app=b pod=2", "other", ""),
    ];
    let texts = [
        r#"selector: '{app="a"} | json | status < 400', action: drop"#,
        "action: parse, stages: [{json: {expressions: {team: '', status: ''}}}, {labels: {team: ''}}, {structured_metadata: {status: ''}}]",
        r#"selector: '{team="y"}', action: relabel, relabel_configs: [{action: labeldrop, regex: pod}, {target_label: __tmp, replacement: x}]"#,
        r#"selector: '{} | status="500"', action: transform, statements: ['set(log.body, "failed")']"#,
        "action: drop, disabled: true",
    ];
    let outcome = apply(&texts, &batch(Signal::Line, &input));
    let expected = [("app=a team=y", "failed", "status=500"), input[2], input[3]];
    assert_eq!(rows(&outcome.batch), rows(&batch(Signal::Line, &expected)));
    let effects =
        outcome.effects.iter().map(|effect| (effect.dropped_rows, effect.dropped_bytes, effect.changed_rows));
    assert_eq!(effects.collect::<Vec<_>>(), [(1, 25, 0), (0, 0, 1), (0, 0, 1), (0, 0, 1), (0, 0, 0)]);
}

#[test]
fn a_batch_without_an_effect_is_not_copied() {
    let input = batch(Signal::Line, &[("app=a", "text", "a=b"), ("job=trefoil/audit", "me@example.com", "")]);
    let texts = [
        r#"selector: '{app!="a"}', action: drop"#,
        "action: mask, values: [email]",
        "action: parse, stages: [{decolorize: {}}]",
    ];
    assert_eq!(apply(&texts, &input).batch.bytes().as_ptr(), input.bytes().as_ptr());
}

#[test]
fn a_value_has_one_hash_in_all_signals_and_another_for_each_tenant() {
    // The first bytes of HMAC-SHA256 of `42` with the key `/sixteen bytes or more`.
    const HASH: &str = "5401084da7a2ba73";
    let rule = ["action: hash, fields: [user]"];
    let lines = |user: &str, number: &str| {
        let stream = format!("user={user} service_name={user}");
        let pair = format!("user={user}");
        let json = format!(r#"{{"user":"{user}","a":{{"user":{number}}}}}"#);
        batch(Signal::Line, &[(&stream, &json, &pair), (&stream, &format!("{pair} a=b user=\"{user}\""), "")])
    };
    assert_eq!(rows(&apply(&rule, &lines("42", "42")).batch), rows(&lines(HASH, &format!("\"{HASH}\""))));
    let series = |user: &str| {
        batch(
            Signal::Sample,
            &[(&format!("__name__=a user={user}"), "1", ""), ("__name__=b", "1", &format!("user={user}"))],
        )
    };
    assert_eq!(rows(&apply(&rule, &series("42")).batch), rows(&series(HASH)));
    let with_user = |user: Value| {
        let mut span = Span { attributes: vec![("user".to_owned(), user)], ..span(1) };
        span.details.events.push(Event { attributes: span.attributes.clone(), ..Event::default() });
        span
    };
    let hashed = apply(&rule, &span_batch([with_user(Value::Int(42))])).batch;
    assert_eq!(spans(&hashed), [with_user(Value::String(HASH.to_owned()))]);
    let other =
        RuleSet::compile(&rules(Signal::Sample, &rule).unwrap(), &key().for_tenant(&Tenant::single()))
            .unwrap();
    assert!(!rows(&other.apply(&series("42"), &Limits::default()).unwrap().batch).concat().contains(HASH));
}

#[test]
fn lines_and_spans_of_a_trace_are_sampled_together() {
    let rule = ["action: sample, rate: 0.25"];
    let kept = spans(&apply(&rule, &span_batch((1..=2000).map(span))).batch);
    let kept: BTreeSet<String> = kept.iter().map(|span| base::hex::encode(&span.trace_id)).collect();
    assert!((440..560).contains(&kept.len()), "{}", kept.len());
    let texts: Vec<String> = (1..=2000).map(|number| format!("trace_id={number:032x}")).collect();
    let lines = |keep: &dyn Fn(&str) -> bool| {
        let texts = texts.iter().filter(|text| keep(&text[9..])).map(String::as_str);
        batch(
            Signal::Line,
            &texts.flat_map(|text| [("a=b", text, ""), ("a=b", "line", text)]).collect::<Vec<_>>(),
        )
    };
    assert_eq!(rows(&apply(&rule, &lines(&|_| true)).batch), rows(&lines(&|id| kept.contains(id))));
    let texts: Vec<String> = (0..2000).map(|number| format!("{number} trace_id={:032}", 0)).collect();
    let untraced: Vec<_> = texts.iter().map(|text| ("a=b", text.as_str(), "")).collect();
    assert!((440..560).contains(&apply(&rule, &batch(Signal::Line, &untraced)).batch.row_count()));
}

#[test]
fn a_span_records_the_lowest_rate_of_its_rules_and_the_probability_of_its_sender() {
    let texts = [
        "selector: '{ status != error }', action: sample, rate: 0.5",
        "selector: '{ status != error }', action: sample, rate: 0.2",
        "action: sample, rate: 0.8",
    ];
    for (state, status, weight) in
        [("", 0, 5.0), ("ot=th:8", 0, 10.0), ("", 2, 1.25), ("trefoil=unsampled", 0, 0.0)]
    {
        let mut input: Vec<Span> = (1..=100).map(|number| Span { status, ..span(number) }).collect();
        input.iter_mut().for_each(|span| span.details.trace_state = state.to_owned());
        let kept = apply(&texts, &span_batch(input)).batch;
        assert!(!kept.is_empty() && (kept.row_count() == 100) == (weight == 0.0));
        for row in kept.streams().flat_map(|stream| stream.rows()) {
            let found = Limits::default().span_weights().of_row(
                row.metadata,
                &SpanHead::read(row.body).unwrap(),
                row.metadata,
            );
            assert!((found - weight).abs() < 1e-6, "{state} {status}: {found}");
        }
    }
}

#[test]
fn statements_change_spans_and_their_resources_within_the_limits() {
    let rule = r#"selector: '{ name = "get" }', action: transform, statements: ['set(span.attributes["a"], "0123456789abcdefghij")',
        'set(resource.attributes["op"], span.name)', 'delete_key(spanevent.attributes, "a")']"#;
    let other = Span { name: "put".to_owned(), ..span(2) };
    let limits = Limits { ingestion_max_attribute_bytes: ByteSize(12), ..Limits::default() };
    let result = compile(Signal::Span, &[rule])
        .unwrap()
        .apply(&span_batch([span(1), other.clone()]), &limits)
        .unwrap()
        .batch;
    let attributes = vec![("a".to_owned(), Value::String("0123456789ab".to_owned()))];
    assert_eq!(spans(&result), [other, Span { attributes, ..span(1) }]);
    assert!(result.streams().map(|stream| stream.labels.get("resource.op")).eq([None, Some("get")]));
}

#[test]
fn results_beyond_a_limit_are_rejected_with_the_name_of_the_rule() {
    let limits = Limits {
        max_line_size: ByteSize(8),
        shorten_long_lines: false,
        max_label_names_per_series: 2,
        max_label_value_length: 20,
        max_structured_metadata_size: ByteSize(3),
        enforced_labels: vec!["app".to_owned()],
        ..Limits::default()
    };
    let repeated = |text: &str| [text; 60].join(", ");
    let statements = |text: &str| format!("{{transform: {{statements: [{}]}}}}", repeated(text));
    for (stages, expected) in [
        ("{replace: {expression: t, replace: longer}}", "max_line_size is 8"),
        ("{static_labels: {b: c, d: e}}", "max_label_names_per_series is 2"),
        ("{static_labels: {b: abcdefghijklmnopqrstu}}", "max_label_value_length is 20"),
        ("{static_labels: {job: trefoil/audit}}", "\"trefoil/audit\" is reserved"),
        ("{static_labels: {job: trefoil/alerts}}", "\"trefoil/alerts\" is reserved"),
        ("{static_labels: {a.b: c}}", "no valid label name"),
        ("{static_labels: {b: c}}, {labeldrop: [app]}", "enforced_labels"),
        ("{labeldrop: [app]}", "no labels"),
        ("{structured_metadata: {app: ''}}", "max_structured_metadata_size is 3"),
        ("{timestamp: {source: app, format: Unix, action_on_failure: skip}}", "reject_old_samples_max_age"),
        (&repeated("{template: {source: app, template: '{{.Value}}{{.Value}}'}}"), "more than"),
        (
            &repeated(&format!("{{replace: {{expression: t, replace: {}}}}}", "t".repeat(9000))),
            "handles more than",
        ),
        (&statements(r#"'set(log.body, Concat([log.body, log.body], ""))'"#), "handles more than"),
        (
            &statements(&format!(r#"'replace_pattern(log.body, "t", "{}")'"#, "t".repeat(9000))),
            "handles more than",
        ),
    ] {
        let set = compile(
            Signal::Line,
            &[&format!("selector: '{{app=\"1\"}}', action: parse, stages: [{stages}]")],
        )
        .unwrap();
        let outcome = set
            .apply(&batch(Signal::Line, &[("app=2", "text", ""), ("app=1", "text", "")]), &limits)
            .unwrap();
        let RejectedRows { rows, reason } = outcome.rejected;
        assert!(reason.contains(expected) && reason.contains("\"r0\""), "{stages:.100}: {reason}");
        assert_eq!((rows, outcome.effects[0].rejected_rows, outcome.batch.row_count()), (1, 1, 1));
    }
    let set = compile(
        Signal::Line,
        &[r#"action: parse, stages: [{replace: {expression: a, replace: '{{ repeat 200000 "a" }}'}}]"#],
    );
    let error =
        set.unwrap().apply(&batch(Signal::Line, &[("a=b", "a", ""); 50]), &Limits::default()).unwrap_err();
    assert!(error.to_string().contains("adds more than"), "{error}");
}

#[test]
fn functions_that_multiply_a_text_stop_at_the_budget() {
    let long = "k".repeat(30_000);
    let numbers = ["1"; 1000].join(",");
    let list = format!(r#"{{"{long}":[{numbers}]}}"#);
    let map = serde_json::Value::from_iter((0..1000).map(|at| (at.to_string(), "v"))).to_string();
    let xml = format!(r#"{{"xml":"{}{}"}}"#, "<b>".repeat(100), "</b>".repeat(100));
    for (line, statement) in [
        (&list, "flatten(log.cache)".to_owned()),
        (&map, format!(r#"replace_all_matches(log.cache, "*", "{long}")"#)),
        (&map, format!(r#"replace_all_patterns(log.cache, "value", "v", "v", SHA256, "%s{long}")"#)),
        (&xml, r#"set(log.body, GetXML(log.cache["xml"], "//b[.//b[.//b[.//b]]]"))"#.to_owned()),
    ] {
        let rule =
            format!("action: transform, statements: ['set(log.cache, ParseJSON(log.body))', '{statement}']");
        let outcome =
            apply(&[&rule], &batch(Signal::Line, &[("a=b", line, ""), ("a=b", r#"{"a":"v"}"#, "")]));
        assert!(outcome.rejected.reason.contains("handles more than"), "{statement:.60}");
        assert_eq!(outcome.batch.row_count(), 1);
    }
}

#[test]
fn rules_stop_when_nobody_waits_for_their_result() {
    let set = compile(Signal::Line, &["action: mask, values: [email]"]).unwrap();
    let (sender, events) = std::sync::mpsc::channel();
    let job = base::Pool::new(1).unwrap().run(move || {
        sender.send(None).unwrap();
        while !base::pool::is_cancelled() {
            std::thread::yield_now();
        }
        let result = set.apply(&batch(Signal::Line, &[("a=b", "text", "")]), &Limits::default());
        sender.send(result.err().map(|error| error.kind())).unwrap();
    });
    events.recv().unwrap();
    drop(job);
    assert_eq!(events.recv().unwrap(), Some(ErrorKind::Cancelled));
}

#[test]
fn invalid_and_impure_rules_are_rejected_by_name() {
    let expect = |signal, text: &str, expected: &str| {
        let error = compile(signal, &[text]).err().expect(text).to_string();
        assert!(error.starts_with("ingest rule \"r0\": ") && error.contains(expected), "{text}: {error}");
    };
    for name in [
        "cri",
        "docker",
        "geoip",
        "limit",
        "match",
        "metrics",
        "multiline",
        "pack",
        "sampling",
        "split_json",
        "tenant",
        "timestamp",
    ] {
        expect(
            Signal::Line,
            &format!("action: parse, stages: [{{{name}: {{}}}}]"),
            &format!("the stage {name} cannot"),
        );
    }
    for (stage, expected) in [
        ("drop: {older_than: 1h}", "reads the clock"),
        ("secretfilter: {gitleaks_config: rules.toml}", "reads a file"),
        ("secretfilter: {rate: '0.5'}", "is random"),
        ("timestamp: {source: a, format: 'Jan 2', action_on_failure: skip}", "with a year"),
        (r#"template: {source: a, template: '"{{ printf "}}%v" now.Unix }}'}"#, "function now"),
        ("static_labels: {__tenant_id__: other}", "changes the tenant"),
        ("json: {expresions: {a: b}}", "expresions"),
        ("jason: {}", "no such stage"),
    ] {
        expect(Signal::Line, &format!("action: parse, stages: [{{{stage}}}]"), expected);
    }
    for (signal, text, expected) in [
        (Signal::Span, "action: transform, statements: ['set(span.name, UUID())']", "function UUID"),
        (Signal::Line, "action: transform, statements: ['set(log.time, Now())']", "function Now"),
        (Signal::Line, "action: drop, rate: 0.5", "has no key rate"),
        (Signal::Line, "action: drop, filter: a", "filter"),
        (Signal::Line, "selector: {}, action: drop", "in single quotes"),
        (Signal::Line, "action: mask, fields: password", "fields: invalid type"),
        (Signal::Line, "action: mask", "needs fields or"),
        (Signal::Line, "action: sample, rate: 10", "the rate is 10"),
        (Signal::Line, "selector: '', action: drop", "it is empty"),
        (Signal::Line, "selector: '{} | distinct a', action: drop", "remove `| distinct"),
        (Signal::Span, "selector: '{} >> {}', action: drop", "single spans"),
        (Signal::Sample, "action: sample, rate: 0.5", "metrics have no action sample"),
        (Signal::Sample, "action: relabel, relabel_configs: [{action: drop, regexp: a}]", "regexp"),
    ] {
        expect(signal, text, expected);
    }
    let keyless =
        RuleSet::compile(&rules(Signal::Line, &["action: hash, values: [ip]"]).unwrap(), &HashKey::default());
    assert!(keyless.err().unwrap().to_string().contains("distributor.ingest_rules_hash_key"));
    compile(
        Signal::Line,
        &[r#"action: parse, stages: [{template: {source: a, template: 'now {{ .now }} now {{ "now" }}'}}]"#],
    )
    .unwrap();
}

struct Store(Mutex<Option<Arc<[IngestRule]>>>);

impl StoredRules for Store {
    fn rules<'a>(&'a self, _: &'a Tenant) -> BoxFuture<'a, Result<Arc<[IngestRule]>>> {
        Box::pin(std::future::ready(self.0.lock().clone().ok_or_else(|| Error::unavailable("unknown"))))
    }
}

#[tokio::test]
async fn stored_rules_follow_those_of_the_limits_and_fail_closed() {
    let store = Arc::new(Store(Mutex::new(None)));
    let registry = Registry::default();
    let tenant = Tenant::single();
    let all = TenantRules::new(HashKey::default(), Some(store.clone()), registry.clone());
    let set = |texts: &[&str]| *store.0.lock() = Some(rules(Signal::Sample, texts).unwrap().into());
    let limits = Arc::new(Limits { drop_labels: vec!["k8s.pod-id".to_owned()], ..Limits::default() });
    let input =
        batch(Signal::Sample, &[("__name__=a k8s.pod-id=1", "1", ""), ("__name__=b k8s_pod-id=1", "1", "")]);
    let push = async || {
        let rules = all.get(&tenant, Signal::Sample, &limits).await.map_err(|error| error.kind())?.unwrap();
        let outcome =
            rules.apply(&input, &[], &limits, &spacing::LineSpacer::default(), Default::default()).unwrap();
        rules.count(&outcome.effects);
        Ok(outcome.batch.row_count())
    };
    assert_eq!(push().await, Err(ErrorKind::Unavailable));
    set(&[]);
    assert_eq!(push().await, Ok(2));
    set(&[
        r#"selector: '{"k8s.pod-id"="1"}', action: drop"#,
        r#"selector: '{"k8s_pod-id"="1"}', action: drop"#,
    ]);
    assert_eq!(push().await, Ok(1));
    assert!(registry.render().contains("rule=\"r1\""));
    set(&["action: hash, fields: [a]"]);
    assert_eq!(push().await, Err(ErrorKind::Unavailable));
    set(&[]);
    let disabled = Arc::new(Limits { metric_relabeling_enabled: false, ..(*limits).clone() });
    assert!(all.get(&tenant, Signal::Sample, &disabled).await.unwrap().is_none());
    assert!(!registry.render().contains("rule=\""));
}

#[tokio::test]
async fn a_change_of_the_rules_ends_only_the_series_that_it_replaces_or_drops() {
    let store = Arc::new(Store(Mutex::new(None)));
    let all = TenantRules::new(HashKey::default(), Some(store.clone()), Registry::default());
    let tenant = Tenant::single();
    let limits = Arc::new(Limits::default());
    let open = async || Intake::open(&all, &tenant, Signal::Sample, &limits).await.unwrap();
    let set = |texts: &[&str]| *store.0.lock() = Some(rules(Signal::Sample, texts).unwrap().into());
    set(&[]);
    let without = open().await;
    set(&[
        "action: relabel, relabel_configs: [{action: labeldrop, regex: team}]",
        "selector: c, action: drop",
    ]);
    let with = open().await;
    assert!(with.has_rules_of(&open().await) && !with.has_rules_of(&without));
    let admit = |intake: &Intake, body: &str| {
        let series = ["__name__=a team=x", "__name__=b", "__name__=c"].map(|labels| (labels, body, ""));
        intake.admit(&ScrapedSamples(batch(Signal::Sample, &series)), Arrival::default(), &limits).unwrap()
    };
    let changed = |old, new| rows(admit(new, "value").ending_other_series(&admit(old, "end")).batch());
    let expected = |all: &[(&str, &str, &str)]| rows(&batch(Signal::Sample, all));
    assert_eq!(
        changed(&without, &with),
        expected(&[
            ("__name__=a team=x", "end", ""),
            ("__name__=a", "value", ""),
            ("__name__=b", "value", ""),
            ("__name__=c", "end", "")
        ])
    );
    assert_eq!(
        changed(&with, &without),
        expected(&[
            ("__name__=a team=x", "value", ""),
            ("__name__=a", "end", ""),
            ("__name__=b", "value", ""),
            ("__name__=c", "value", "")
        ])
    );
}

/// Actions and selectors of the comparison. The first four and three of them also fit metrics.
const ACTIONS: [&str; 7] = [
    "drop",
    "relabel, relabel_configs: [{source_labels: [b], target_label: a}]",
    "relabel, relabel_configs: [{source_labels: [b], regex: '1', action: keep}]",
    "hash, fields: [c]",
    "sample, rate: 0.7",
    "parse, stages: [{logfmt: {mapping: {a: ''}}}, {labels: {a: ''}}]",
    "mask, fields: [a]",
];
const SELECTORS: [&str; 5] = ["{}", r#"{a="1"}"#, r#"{b=~"2|3"}"#, r#"{} |= "a=2""#, r#"{a="2"} | c="1""#];

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn cached_rules_on_a_batch_equal_single_rules_on_single_rows(
        is_log: bool,
        choices in prop::collection::vec((0..15_usize, 0..28_usize), 1..6),
        picks in prop::collection::vec((0..4_usize, 0..3_usize, 0..2_usize), 1..30),
    ) {
        static CACHE: std::sync::LazyLock<plan::PlanCache> = std::sync::LazyLock::new(plan::PlanCache::default);
        let (signal, selectors, actions) = if is_log { (Signal::Line, 5, 7) } else { (Signal::Sample, 3, 4) };
        let text = |(s, a): &(usize, usize)| format!("selector: '{}', action: {}", SELECTORS[s % selectors], ACTIONS[a % actions]);
        let texts: Vec<String> = choices.iter().map(text).collect();
        let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
        let streams = ["__name__=m a=1 b=1", "__name__=m a=1 b=2", "__name__=m a=2 b=1 c=1", "__name__=m b=3"];
        let input: Vec<_> = picks.iter().map(|(s, b, m)| (streams[*s], ["a=1", "a=2", "c=3"][*b], ["", "c=1"][*m])).collect();
        let limits = Limits::default();
        let mut counts = Vec::new();
        let mut singles: Vec<Batch> = input.chunks(1).map(|row| batch(signal, row)).collect();
        for text in texts.chunks(1) {
            let set = compile(signal, text).unwrap();
            let mut dropped = 0;
            let mut changed = 0;
            for single in &mut singles {
                let new = set.apply(single, &limits).unwrap().batch;
                dropped += single.row_count() - new.row_count();
                changed += u64::from(!new.is_empty() && rows(&new) != rows(single));
                *single = new;
            }
            counts.push((dropped, changed));
        }
        let mut expected: Vec<String> = singles.iter().flat_map(rows).collect();
        expected.sort();
        let set = compile(signal, &texts).unwrap();
        for _ in 0..2 {
            let outcome = set.apply_cached(&batch(signal, &input), &[], &limits, &CACHE, &spacing::LineSpacer::default(), Default::default()).unwrap();
            prop_assert_eq!(&rows(&outcome.batch), &expected);
            let found: Vec<_> = outcome.effects.iter().map(|effect| (effect.dropped_rows, effect.changed_rows)).collect();
            prop_assert_eq!(&found, &counts);
        }
    }
}

#[test]
fn series_that_a_rule_merges_are_reported_once() {
    let rule = ["action: relabel, relabel_configs: [{action: labeldrop, regex: user}]"];
    for (series, collides) in [
        (["__name__=hits user=a", "__name__=hits user=b", "__name__=up"], true),
        (["__name__=hits user=a", "__name__=misses user=b", "__name__=up"], false),
        (["__name__=up", "__name__=hits user=a", "__name__=up"], false),
    ] {
        let before = batch(Signal::Sample, &series.map(|labels| (labels, "12345678", "")));
        let after = apply(&rule, &before).batch;
        let watch = crate::collisions::CollisionWatch::default();
        assert_eq!(watch.find(&before, &after), collides.then(|| labels("__name__=hits")), "{series:?}");
        assert_eq!(watch.find(&before, &after), None);
    }
}
