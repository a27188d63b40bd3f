use super::*;
use crate::data::{
    FieldContent, LOG, METRIC, POINTS, RESOURCE, Record, ResourceGroup, SCOPE, SPAN, ScopeGroup, attribute,
};
use model::{Labels, Signal};
use serde_json::json;
use wire::otlp::value::{AnyValue, KeyValue};

type Pairs<'a> = &'a [(&'a str, &'a str)];

fn with(mut record: Record<'static>, pairs: Pairs<'_>) -> Record<'static> {
    record.attributes_mut().extend(pairs.iter().map(|(key, value)| KeyValue {
        key: key.as_bytes().to_vec().into(),
        value: AnyValue::String(value.as_bytes().to_vec().into()),
    }));
    record
}

fn data(signal: Signal, resource: Pairs<'_>, items: Vec<Record<'static>>) -> Telemetry<'static> {
    let scope = ScopeGroup { scope: Record::new(&SCOPE), items, others: Vec::new() };
    let group = ResourceGroup {
        resource: with(Record::new(&RESOURCE), resource),
        scopes: vec![scope],
        others: Vec::new(),
    };
    Telemetry { signal, peer: None, resources: vec![group] }
}

/// Spans with a trace id that ends with a number.
fn spans(resource: Pairs<'_>, items: &[Pairs<'_>]) -> Telemetry<'static> {
    let span = |(at, pairs): (usize, &Pairs<'_>)| {
        let mut span = with(Record::new(&SPAN), pairs);
        let mut id = vec![1; 16];
        // The end of an id is random.
        id[9..].copy_from_slice(&(at as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes()[1..]);
        span.set_field(1, Some(FieldContent::Bytes(id.into())));
        span.set_field(5, Some(FieldContent::Bytes(format!("span {at}").into_bytes().into())));
        span
    };
    data(Signal::Span, resource, items.iter().enumerate().map(span).collect())
}

fn text(record: &mut Record<'_>) -> String {
    let pair = |pair: &KeyValue<'_>| {
        format!("{}={}", String::from_utf8_lossy(&pair.key), String::from_utf8_lossy(&pair.value.text()))
    };
    record.attributes().iter().map(pair).collect::<Vec<_>>().join(" ")
}

/// Attributes of all resources and items, as `RESOURCE: ITEM, ITEM`.
fn shown(mut data: Telemetry<'_>) -> String {
    let groups = data.resources.iter_mut().map(|group| {
        let items: Vec<String> =
            group.scopes.iter_mut().flat_map(|scope| &mut scope.items).map(text).collect();
        format!("{}: {}", text(&mut group.resource), items.join(", "))
    });
    groups.collect::<Vec<_>>().join("; ")
}

fn run(name: &str, settings: Value, data: Telemetry<'static>) -> String {
    run_with(name, &settings, data, &pods::PodTable::default())
}

fn run_with(name: &str, settings: &Value, data: Telemetry<'static>, pods: &pods::PodTable) -> String {
    let processor = parse(name, settings, pods).unwrap_or_else(|error| panic!("{name} {settings}: {error}"));
    shown(processor.process(data, 0).unwrap())
}

#[test]
fn attributes_are_changed_by_actions() {
    let actions = json!({"actions": [
        {"key": "env", "value": "prod", "action": "insert"},
        {"key": "user", "action": "delete"},
        {"key": "copy", "from_attribute": "a", "action": "upsert"},
        {"key": "a", "value": 7, "action": "update"},
        {"key": "missing", "value": 7, "action": "update"},
        {"pattern": "^secret\\.", "action": "delete"},
        {"key": "url", "pattern": "^(?P<scheme>[a-z]+)://(?P<host>[^/]+)", "action": "extract"},
    ]});
    let item: Pairs<'_> = &[("user", "x"), ("a", "1"), ("secret.b", "2"), ("url", "http://shop/x")];
    assert_eq!(
        run("attributes", actions, spans(&[], &[item])),
        ": a=7 url=http://shop/x env=prod copy=1 scheme=http host=shop"
    );
    let chosen = json!({
        "include": {"match_type": "strict", "attributes": [{"key": "env", "value": "dev"}]},
        "actions": [{"key": "env", "action": "delete"}],
    });
    assert_eq!(
        run("attributes", chosen, spans(&[], &[&[("env", "dev")], &[("env", "prod")]])),
        ": , env=prod"
    );
    let hashed = json!({"attributes": [{"key": "a", "action": "hash"}]});
    assert_eq!(
        run("resource", hashed, spans(&[("a", "1")], &[&[("a", "1")]])),
        "a=6b86b273ff34fce19d6b804eff5a3f5747ada4eaa22f1d49c01e52ddb7875b4b: a=1"
    );
}

#[test]
fn filters_remove_what_their_conditions_name() {
    let items: &[Pairs<'_>] = &[&[("a", "1")], &[("a", "2")], &[("b", "1")]];
    let by_span = json!({"traces": {"span": ["attributes[\"a\"] == \"1\"", "name == \"span 2\""]}});
    assert_eq!(run("filter", by_span, spans(&[], items)), ": a=2");
    let inferred = json!({"trace_conditions": [
        "span.attributes[\"a\"] == \"1\"", {"context": "resource", "conditions": ["attributes[\"x\"] == nil"]},
    ]});
    assert_eq!(run("filter", inferred, spans(&[], items)), "");
    let by_service = json!({"spans": {"exclude": {"match_type": "regexp", "services": ["sho."]}}});
    assert_eq!(run("filter", by_service.clone(), spans(&[("service.name", "shop")], items)), "");
    assert_eq!(
        run("filter", by_service, spans(&[("service.name", "web")], items)),
        "service.name=web: a=1, a=2, b=1"
    );
}

#[test]
fn points_are_removed_with_their_metric() {
    let point = |value: &str| with(Record::new(&POINTS[0]), &[("a", value)]);
    let metric = |name: &str, points| {
        let mut metric = Record::new(&METRIC);
        metric.set_field(1, Some(FieldContent::Bytes(name.as_bytes().to_vec().into())));
        metric.set_inner_number(5);
        metric.put_inner(points, true);
        metric
    };
    let metrics = vec![metric("m", vec![point("1"), point("2")]), metric("n", vec![point("1")])];
    let settings = json!({"metrics": {"datapoint": ["attributes[\"a\"] == \"1\""]}});
    let processor = parse("filter", &settings, &pods::PodTable::default()).unwrap();
    let mut left = processor.process(data(Signal::Sample, &[], metrics), 0).unwrap();
    let items = &mut left.resources[0].scopes[0].items;
    assert_eq!((items.len(), items[0].take_inner().len()), (1, 1));
}

#[test]
fn empty_matches_do_not_split_characters() {
    let data = || spans(&[], &[&[("a", "ü1")]]);
    let blocked = json!({"allow_all_keys": true, "blocked_values": ["[0-9]*"]});
    assert_eq!(run("redaction", blocked, data()), ": a=****ü****");
    for (replacement, expected) in [("-", ": a=-ü-"), ("<$0>", ": a=<>ü<1>")] {
        let statement = format!(r#"replace_pattern(span.attributes["a"], "[0-9]*", "{replacement}")"#);
        assert_eq!(run("transform", json!({"trace_statements": [statement]}), data()), expected);
    }
}

#[test]
fn secrets_are_masked() {
    let settings = json!({
        "allow_all_keys": false, "allowed_keys": ["card", "note", "ok"], "ignored_keys": ["kept"],
        "blocked_values": ["4[0-9]{12}(?:[0-9]{3})?"], "blocked_key_patterns": [".*token.*"],
    });
    let item: Pairs<'_> =
        &[("card", "4111111111111111"), ("note", "has 4111111111111 in it"), ("other", "x"), ("kept", "y")];
    assert_eq!(run("redaction", settings, spans(&[], &[item])), ": card=**** note=has **** in it kept=y");
    let body = json!({"allow_all_keys": true, "blocked_key_patterns": ["token"], "blocked_values": ["secret"], "summary": "debug"});
    let processor = parse("redaction", &body, &pods::PodTable::default()).unwrap();
    let mut log = Record::new(&LOG);
    let pair = |key: &str, value: &str| KeyValue {
        key: key.as_bytes().to_vec().into(),
        value: AnyValue::String(value.as_bytes().to_vec().into()),
    };
    let inner = vec![pair("my_token", "x"), pair("text", "a secret"), pair("ok", "y")];
    let map = AnyValue::Map(vec![KeyValue { key: b"inner".into(), value: AnyValue::Map(inner) }]);
    let mut encoded = Vec::new();
    crate::data::put_value(&mut encoded, &map);
    log.set_field(5, Some(FieldContent::Bytes(encoded.into())));
    let mut found = processor.process(data(Signal::Line, &[], vec![log]), 0).unwrap();
    let log = &mut found.resources[0].scopes[0].items[0];
    let expected = r#"{"inner":{"my_token":"****","ok":"y","text":"a ****"}}"#;
    assert_eq!(crate::ottl::body(log).text(), expected.as_bytes());
    assert_eq!(
        text(log),
        "redaction.body.masked.keys=inner.my_token,inner.text redaction.body.masked.count=2"
    );
    let settings = json!({"allow_all_keys": true, "blocked_key_patterns": [".*token.*"]});
    assert_eq!(
        run("redaction", settings, spans(&[], &[&[("my_token", "x"), ("a", "b")]])),
        ": my_token=**** a=b"
    );
}

#[test]
fn statements_change_records() {
    let settings = json!({"trace_statements": [
        {"context": "resource", "statements": ["set(attributes[\"service.name\"], \"shop\") where attributes[\"service.name\"] == nil"]},
        {"context": "span", "conditions": ["name == \"span 1\""], "statements": ["delete_key(attributes, \"a\")"]},
        {"statements": ["set(span.attributes[\"of\"], resource.attributes[\"service.name\"])"]},
    ]});
    assert_eq!(
        run("transform", settings, spans(&[], &[&[("a", "1")], &[("a", "1")]])),
        "service.name=shop: a=1 of=shop, of=shop"
    );
}

#[test]
fn a_share_of_the_traces_is_kept() {
    let none: Pairs<'_> = &[];
    let items = vec![none; 200];
    let count = |settings: Value| {
        let processor = parse("probabilistic_sampler", &settings, &pods::PodTable::default()).unwrap();
        processor.process(spans(&[], &items), 0).unwrap().len()
    };
    assert_eq!(
        (count(json!({"sampling_percentage": 100})), count(json!({"sampling_percentage": 0}))),
        (200, 0)
    );
    for settings in [json!({"sampling_percentage": 50}), json!({"sampling_percentage": 50, "hash_seed": 22})]
    {
        let kept = count(settings.clone());
        assert!((60..140).contains(&kept), "{settings}: {kept}");
        assert_eq!(kept, count(settings), "the choice depends on the id alone");
    }
}

#[test]
fn samplers_in_a_row_record_the_probability_of_both() {
    let none: Pairs<'_> = &[];
    let sampler = |mode: &str, hash_seed: u32| {
        let settings = json!({"sampling_percentage": 50, "mode": mode, "hash_seed": hash_seed});
        parse("probabilistic_sampler", &settings, &pods::PodTable::default()).unwrap()
    };
    for (first, second, expected) in [
        (sampler("hash_seed", 1), sampler("hash_seed", 1), 0.5),
        (sampler("hash_seed", 1), sampler("hash_seed", 22), 0.25),
        (sampler("hash_seed", 1), sampler("proportional", 0), 0.25),
        (sampler("proportional", 0), sampler("hash_seed", 1), 0.25),
    ] {
        let mut kept = second.process(first.process(spans(&[], &vec![none; 2000]), 0).unwrap(), 0).unwrap();
        assert!((kept.len() as f64 / 2000.0 / expected - 1.0).abs() < 0.15, "{} for {expected}", kept.len());
        for span in &mut kept.resources[0].scopes[0].items {
            let state = model::span::sampling::SamplingState::read(str::from_utf8(&span.text(3)).unwrap());
            assert_eq!(state.probability(), Some(expected));
        }
    }
}

#[test]
fn pods_are_found_by_what_they_send() {
    let labels = |pairs: &[(&str, &str)]| {
        let mut labels = model::LabelsBuilder::default();
        for (name, value) in pairs {
            labels.set(&format!("__meta_kubernetes_{name}"), value);
        }
        labels.build()
    };
    let pod: Labels = labels(&[
        ("namespace", "web"),
        ("pod_name", "shop-5d8-x"),
        ("pod_uid", "u1"),
        ("pod_ip", "10.0.0.7"),
        ("pod_node_name", "n1"),
        ("pod_controller_kind", "ReplicaSet"),
        ("pod_controller_name", "shop-5d8"),
        ("pod_controller_uid", "r1"),
        ("pod_label_app", "shop"),
        ("namespace_label_team", "sales"),
        ("pod_resource_attributes", "{\"service.version\": \"2\"}"),
    ]);
    let pods = pods::PodTable::default();
    pods.replace(vec![pod]);
    let settings = json!({
        "extract": {
            "metadata": ["k8s.pod.name", "k8s.deployment.name", "k8s.replicaset.uid", "k8s.job.uid"], "otel_annotations": true,
            "labels": [{"tag_name": "app", "key": "app", "from": "pod"}, {"tag_name": "team", "key": "team", "from": "namespace"}],
        },
        "pod_association": [{"sources": [{"from": "resource_attribute", "name": "k8s.pod.uid"}]}, {"sources": [{"from": "connection"}]}],
    });
    let found = "service.version=2 k8s.pod.name=shop-5d8-x k8s.deployment.name=shop k8s.replicaset.uid=r1 app=shop team=sales: a=1";
    let by_uid = spans(&[("k8s.pod.uid", "u1")], &[&[("a", "1")]]);
    assert_eq!(run_with("k8sattributes", &settings, by_uid, &pods), format!("k8s.pod.uid=u1 {found}"));
    let peer = Some("10.0.0.7".parse().unwrap());
    let by_address = Telemetry { peer, ..spans(&[], &[&[("a", "1")]]) };
    assert_eq!(
        run_with("k8sattributes", &settings, by_address, &pods),
        format!("k8s.pod.ip=10.0.0.7 {found}")
    );
    let other = spans(&[("k8s.pod.uid", "u2")], &[&[("a", "1")]]);
    assert_eq!(run_with("k8sattributes", &settings, other, &pods), "k8s.pod.uid=u2: a=1");
}

#[test]
fn items_are_grouped_by_attributes() {
    let log = |pairs| with(Record::new(&LOG), pairs);
    let items = vec![
        log(&[("host", "a"), ("x", "1")]),
        log(&[("host", "b"), ("x", "2")]),
        log(&[("host", "a"), ("x", "3")]),
    ];
    let settings = json!({"keys": ["host"]});
    assert_eq!(
        run("groupbyattrs", settings, data(Signal::Line, &[("r", "1")], items)),
        "r=1 host=a: x=1, x=3; r=1 host=b: x=2"
    );
}

#[test]
fn facts_about_this_machine_are_added() {
    let settings = json!({"detectors": ["system"], "override": false});
    let processor = parse("resourcedetection", &settings, &pods::PodTable::default()).unwrap();
    let mut found = processor.process(spans(&[], &[&[]]), 0).unwrap();
    let attributes = found.resources[0].resource.attributes();
    assert_eq!(
        attribute(attributes, b"os.type").map(|value| value.text().into_owned()),
        Some(if cfg!(target_os = "macos") { "darwin" } else { "linux" }.into())
    );
    assert!(attribute(attributes, b"host.name").is_some());
}

#[test]
fn unknown_settings_are_refused() {
    for (name, settings, reason) in [
        ("attributes", json!({"actions": [{"key": "a", "action": "remove"}]}), "remove"),
        ("filter", json!({"traces": {"spans": ["true"]}}), "traces.spans"),
        ("transform", json!({"trace_statements": ["nothing(name)"]}), "nothing"),
        ("redaction", json!({"blocked": ["a"]}), "blocked"),
        ("span", json!({}), "there is no processor \"span\""),
    ] {
        let error = parse(name, &settings, &pods::PodTable::default()).unwrap_err().to_string();
        assert!(error.contains(reason), "{name}: {error}");
    }
}

#[test]
fn filters_ask_for_levels_by_name_and_for_attributes_of_points() {
    let log = |severity: u64, name: &str| {
        let mut log = with(Record::new(&LOG), &[("n", name)]);
        log.set_field(2, Some(FieldContent::Varint(severity)));
        log
    };
    for min in [json!("info"), json!(9)] {
        let settings =
            json!({"logs": {"include": {"match_type": "strict", "severity_number": {"min": min}}}});
        assert_eq!(
            run("filter", settings, data(Signal::Line, &[], vec![log(5, "debug"), log(9, "info")])),
            ": n=info"
        );
    }
    let metric = |value: &str| {
        let mut metric = with(Record::new(&METRIC), &[("n", value)]);
        metric.set_inner_number(5);
        metric.put_inner(vec![with(Record::new(&POINTS[0]), &[("l", value)])], true);
        metric
    };
    for (condition, expected) in
        [(r#"HasAttrOnDatapoint("l", "a")"#, ": n=b"), (r#"HasAttrKeyOnDatapoint("l")"#, "")]
    {
        let metrics = data(Signal::Sample, &[], vec![metric("a"), metric("b")]);
        assert_eq!(run("filter", json!({"metrics": {"metric": [condition]}}), metrics), expected);
    }
}

#[test]
fn all_wrong_settings_are_named_at_once() {
    let settings = json!({"eror_mode": false, "log_statements": [{"statements": ["first()", "second()"], "contxt": "log"}]});
    let error = parse("transform", &settings, &pods::PodTable::default()).unwrap_err().to_string();
    for part in ["eror_mode", "first", "second", "log_statements[0].contxt"] {
        assert!(error.contains(part), "{part} in {error}");
    }
}

#[test]
fn an_empty_resource_does_not_shift_routes() {
    let mut request = spans(&[("team", "a")], &[]);
    request.resources.extend(spans(&[("team", "b")], &[&[("n", "1")]]).resources);
    let table = json!([{"condition": "attributes[\"team\"] == \"a\"", "pipelines": ["a"]}]);
    for (pipeline, expected) in [("a", ""), ("rest", "team=b: n=1")] {
        let settings = json!({"table": table, "default_pipelines": ["rest"], "pipeline": pipeline});
        assert_eq!(run("routing", settings, request.clone()), expected);
    }
}

#[test]
fn totals_of_deltas_belong_to_a_tenant_and_expire() {
    use crate::ottl::points::{Number, SUM, TIME};
    let processor =
        parse("deltatocumulative", &json!({"max_streams": 2}), &pods::PodTable::default()).unwrap();
    let add = |tenant: &str, second: i64| {
        let mut metric = Record::new(&METRIC);
        let mut point = Record::new(&POINTS[0]);
        point.set_field(TIME, Some(FieldContent::Fixed64(second as u64)));
        Number::Int(5).set(&mut point);
        metric.set_inner_number(SUM);
        metric.set_inner_field(2, 1);
        metric.put_inner(vec![point], true);
        let tenant = Tenant::try_from(tenant.to_owned()).unwrap();
        let request = data(Signal::Sample, &[], vec![metric]);
        let mut out = processor.process_for(Some(&tenant), request, second * base::unit::SECOND_NS).unwrap();
        Number::of(&mut out.resources.first_mut()?.scopes[0].items[0].take_inner()[0]).map(Number::as_float)
    };
    assert_eq!([add("a", 1), add("b", 2), add("a", 3)], [Some(5.0), Some(5.0), Some(10.0)]);
    assert_eq!([add("a", 3), add("c", 4)], [None, None], "a repeated point, and a third stream");
    assert_eq!([add("c", 400), add("a", 400)], [Some(5.0), Some(5.0)]);
}

#[test]
fn only_selected_pods_give_their_metadata() {
    let mut labels = model::LabelsBuilder::default();
    for (name, value) in
        [("namespace", "web"), ("pod_name", "shop"), ("pod_uid", "u1"), ("pod_label_tier", "front")]
    {
        labels.set(&format!("__meta_kubernetes_{name}"), value);
    }
    let pods = pods::PodTable::default();
    pods.replace(vec![labels.build()]);
    for (settings, is_selected) in [
        (json!({"filter": {"namespace": "web", "labels": [{"key": "tier", "value": "front"}]}}), true),
        (
            json!({"filter": {"fields": [{"key": "metadata.name", "value": "shop", "op": "not-equals"}]}}),
            false,
        ),
        (json!({"filter": {"node": "other"}}), false),
        (json!({"exclude": {"pods": [{"name": "^sh"}]}}), false),
    ] {
        let shown = run_with("k8sattributes", &settings, spans(&[("k8s.pod.uid", "u1")], &[&[]]), &pods);
        assert_eq!(shown.contains("k8s.pod.name=shop"), is_selected, "{settings}");
    }
}

#[test]
fn only_real_keys_may_be_unused() {
    let starts = |name: &str, settings: Value| parse(name, &settings, &pods::PodTable::default()).is_ok();
    let action = |key: &str, value: &Value| {
        let mut action = json!({"key": "a", "action": "delete"});
        action[key] = value.clone();
        json!({"actions": [action]})
    };
    for unused in [json!(null), json!([]), json!({}), json!(false)] {
        assert!(!starts("redaction", json!({"blockd_values": unused})));
        assert!(!starts("filter", json!({"url_sanitizer": unused})));
        assert!(!starts("attributes", action("form_context", &unused)));
        assert!(starts("attributes", action("from_context", &unused)));
        assert!(starts("redaction", json!({"url_sanitizer": unused, "blocked_values": null})));
        assert!(starts("resourcedetection", json!({"disable_keep_alives": unused})));
    }
    assert!(!starts("redaction", json!({"url_sanitizer": {"enabled": true}})));
}
