use super::*;
use base::unit::SECOND_NS;
use model::Signal;
use model::span::sampling::SamplingState;
use serde_json::json;
use wire::otlp::traces::{encode_proto, json};

/// One span of the trace `id`, with further fields in JSON.
fn span(id: u8, fields: Value) -> Value {
    let mut span = json!({
        "traceId": format!("{id:02x}").repeat(16), "spanId": "0101010101010101", "name": "get",
        "startTimeUnixNano": "1000000000", "endTimeUnixNano": "1001000000",
    });
    span.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    span
}

fn with(key: &str, value: Value) -> Value {
    json!({"attributes": [{"key": key, "value": value}]})
}

fn note(sampler: &mut TailSampler, spans: &[Value]) {
    let resource = with("service.name", json!({"stringValue": "shop"}));
    let text =
        json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": spans}]}]}).to_string();
    let body = encode_proto::traces(&json::traces(text.as_bytes()).unwrap().scopes);
    sampler.note(None, Telemetry::decode(Signal::Span, &body).unwrap(), 0);
}

fn sampler(policies: &str) -> TailSampler {
    TailSampler::new(&json!({"policies": config::yaml::parse(policies).unwrap()})).unwrap()
}

/// Traces 1 to 8 have one peculiarity each.
fn kept(policies: &str) -> Vec<u8> {
    let mut sampler = sampler(policies);
    let plain: Vec<Value> = (1..=8).map(|id| span(id, json!({}))).collect();
    note(&mut sampler, &plain);
    note(
        &mut sampler,
        &[
            span(2, json!({"status": {"code": 2}})),
            span(3, json!({"endTimeUnixNano": "1600000000"})),
            span(4, with("url", json!({"stringValue": "/health/live"}))),
            span(5, with("status", json!({"intValue": "503"}))),
            span(6, with("forced", json!({"boolValue": true}))),
            span(7, json!({"traceState": "a=1, vendor=x", "flags": 1})),
            span(8, json!({"events": [{"name": "exception"}]})),
            span(8, json!({})),
        ],
    );
    (1..=8).filter(|id| sampler.verdict(None, &[*id; 16], SECOND_NS).is_kept()).collect()
}

#[test]
fn each_policy_keeps_its_traces() {
    let health = "{type: string_attribute, string_attribute: {key: url, values: [^/health], enabled_regex_matching: true}}";
    let error = "{name: e, type: status_code, status_code: {status_codes: [ERROR]}}";
    let all = "{name: a, type: always_sample}";
    let cases: [(&str, &[u8]); 20] = [
        (all, &[1, 2, 3, 4, 5, 6, 7, 8]),
        (error, &[2]),
        ("{type: latency, latency: {threshold_ms: 500}}", &[3]),
        ("{type: latency, latency: {threshold_ms: 1, upper_threshold_ms: 599}}", &[]),
        (health, &[4]),
        ("{type: string_attribute, string_attribute: {key: url, values: [/health]}}", &[]),
        (
            "{type: string_attribute, string_attribute: {key: service.name, values: [shop], invert_match: true}}",
            &[],
        ),
        ("{type: numeric_attribute, numeric_attribute: {key: status, min_value: 500}}", &[5]),
        ("{type: numeric_attribute, numeric_attribute: {key: status, min_value: 400, max_value: 499}}", &[]),
        ("{type: boolean_attribute, boolean_attribute: {key: forced, value: true}}", &[6]),
        ("{type: trace_state, trace_state: {key: vendor, values: [x]}}", &[7]),
        ("{type: trace_flags}", &[7]),
        ("{type: span_count, span_count: {min_spans: 3}}", &[8]),
        (
            r#"{type: ottl_condition, ottl_condition: {span: ['attributes["status"] == 503'], spanevent: ['name == "exception"']}}"#,
            &[5, 8],
        ),
        ("{type: rate_limiting, rate_limiting: {spans_per_second: 3}}", &[1, 2, 3]),
        ("{type: bytes_limiting, bytes_limiting: {bytes_per_second: 1, burst_capacity: 100}}", &[1]),
        (&format!("{{type: and, and: {{and_sub_policy: [{all}, {error}]}}}}"), &[2]),
        (&format!("{{type: not, not: {{not_sub_policy: {health}}}}}"), &[1, 2, 3, 5, 6, 7, 8]),
        (&format!("{all}, {{type: drop, drop: {{drop_sub_policy: [{health}]}}}}"), &[1, 2, 3, 5, 6, 7, 8]),
        (
            &format!(
                "{{type: composite, composite: {{max_total_spans_per_second: 10, composite_sub_policy: [{error}, {all}], \
                 rate_allocation: [{{policy: e, percent: 70}}, {{policy: a, percent: 30}}]}}}}"
            ),
            &[1, 2, 3],
        ),
    ];
    for (policies, expected) in cases {
        assert_eq!(kept(&format!("[{policies}]")), expected, "{policies}");
    }
}

#[test]
fn a_share_of_traces_is_kept_by_the_hash_of_their_ids() {
    let mut sampler = sampler("[{type: probabilistic, probabilistic: {sampling_percentage: 25}}]");
    note(&mut sampler, &(1..=255).map(|id| span(id, json!({}))).collect::<Vec<_>>());
    let kept = (1..=255).filter(|id| sampler.verdict(None, &[*id; 16], 0).is_kept()).count();
    assert!((40..90).contains(&kept), "{kept} of 255");
}

#[test]
fn late_spans_follow_the_decision() {
    let mut sampler = sampler("[{type: status_code, status_code: {status_codes: [ERROR]}}]");
    note(&mut sampler, &[span(1, json!({})), span(2, json!({"status": {"code": 2}}))]);
    assert_eq!(
        (sampler.verdict(None, &[1; 16], 0).is_kept(), sampler.verdict(None, &[2; 16], 0).is_kept()),
        (false, true)
    );
    note(&mut sampler, &[span(1, json!({"status": {"code": 2}})), span(2, json!({}))]);
    assert_eq!(
        (sampler.verdict(None, &[1; 16], 0).is_kept(), sampler.verdict(None, &[2; 16], 0).is_kept()),
        (false, true)
    );
    assert_eq!(sampler.open_traces(), 0);
}

#[test]
fn a_decision_is_not_forgotten_while_spans_wait_for_it() {
    let mut sampler = sampler("[{type: status_code, status_code: {status_codes: [ERROR]}}]");
    sampler.decisions_max = 2;
    let error = || json!({"status": {"code": 2}});
    note(&mut sampler, &[span(1, json!({})), span(2, error()), span(2, json!({}))]);
    assert_eq!(
        (sampler.verdict(None, &[1; 16], 0).is_kept(), sampler.verdict(None, &[2; 16], 0).is_kept()),
        (false, true)
    );
    note(&mut sampler, &[span(1, error())]);
    for id in 3..9 {
        note(&mut sampler, &[span(id, json!({}))]);
        assert!(!sampler.verdict(None, &[id; 16], 0).is_kept());
    }
    assert_eq!(
        (sampler.verdict(None, &[1; 16], 0).is_kept(), sampler.verdict(None, &[2; 16], 0).is_kept()),
        (false, true)
    );
    assert_eq!((sampler.open_traces(), sampler.decisions.len()), (0, 2));
}

#[test]
fn unknown_policies_and_keys_are_named() {
    for (policy, expected) in [
        (json!({"name": "a", "type": "magic"}), "policy \"a\": there is no type \"magic\""),
        (json!({"type": "latency", "latency": {"treshold_ms": 1}}), "latency.treshold_ms"),
        (json!({"type": "and"}), "and_sub_policy is missing"),
        (json!({"type": "status_code", "status_code": {"status_codes": ["BAD"]}}), "not \"BAD\""),
    ] {
        let error = TailSampler::new(&json!({"policies": [policy]})).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

/// Sums of the weights of the kept traces among 4,000, for those that fail (one in four) and for the others.
fn estimates(mut sampler: TailSampler) -> [f64; 2] {
    let ids: Vec<_> = (0..4000u32).map(|at| xxh3_128_with_seed(&at.to_le_bytes(), 0).to_be_bytes()).collect();
    let fails = |at: usize| at.is_multiple_of(4);
    let of_trace = |(at, id): (usize, &TraceId)| {
        span(0, json!({"traceId": base::hex::encode(id), "status": {"code": if fails(at) { 2 } else { 0 }}}))
    };
    note(&mut sampler, &ids.iter().enumerate().map(of_trace).collect::<Vec<_>>());
    let mut sums = [0.0; 2];
    for (at, id) in ids.iter().enumerate() {
        let verdict = sampler.verdict(None, id, 0);
        let state = SamplingState::read(&verdict.trace_state(b"").unwrap_or_default());
        if verdict.is_kept() {
            sums[usize::from(!fails(at))] += 1.0 / state.probability().unwrap_or(1.0);
        }
    }
    sums
}

#[test]
fn the_weights_of_kept_traces_add_up_to_all_traces() {
    let error = "{name: e, type: status_code, status_code: {status_codes: [ERROR]}}";
    let share =
        |percent: u8| format!("{{type: probabilistic, probabilistic: {{sampling_percentage: {percent}}}}}");
    let fifth = share(20);
    let half = share(50);
    let most = share(80);
    let salted = "{type: probabilistic, probabilistic: {sampling_percentage: 50, hash_salt: other}}";
    for policies in [
        format!("{half}, {salted}"),
        format!("{{type: and, and: {{and_sub_policy: [{half}, {salted}]}}}}"),
        format!("{half}, {{type: drop, drop: {{drop_sub_policy: [{salted}]}}}}"),
        format!("{fifth}, {{type: not, not: {{not_sub_policy: {most}}}}}"),
        format!("{error}, {fifth}"),
        format!("{fifth}, {error}"),
        format!("{fifth}, {{type: and, and: {{and_sub_policy: [{error}, {half}]}}}}"),
        format!("{{type: not, not: {{not_sub_policy: {most}}}}}"),
        format!("{{type: always_sample}}, {{type: drop, drop: {{drop_sub_policy: [{error}, {half}]}}}}"),
        format!("{fifth}, {{type: rate_limiting, rate_limiting: {{spans_per_second: 500}}}}"),
        format!(
            "{{type: composite, composite: {{max_total_spans_per_second: 9000, composite_sub_policy: [{error}, {fifth}]}}}}"
        ),
    ] {
        for stops in [false, true] {
            let list = config::yaml::parse(&format!("[{policies}]")).unwrap();
            let sampler =
                TailSampler::new(&json!({"policies": list, "sample_on_first_match": stops})).unwrap();
            let [failed, others] = estimates(sampler);
            let is_near = (failed / 1000.0 - 1.0).abs() < 0.2 && (others / 3000.0 - 1.0).abs() < 0.12;
            assert!(is_near, "{policies}, {stops}: {failed} of 1000 and {others} of 3000");
        }
    }
    assert_eq!(estimates(sampler(&format!("[{fifth}, {error}]")))[0], 1000.0, "failures are all kept");
    let policies = config::yaml::parse(&format!("[{fifth}]")).unwrap();
    let unrecorded = TailSampler::new(&json!({"policies": policies, "record_probability": false})).unwrap();
    assert!(estimates(unrecorded)[1] < 750.0);
}
