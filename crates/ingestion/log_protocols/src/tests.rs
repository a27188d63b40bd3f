use super::*;
use crate::elasticsearch::{Endpoint, Sender, bulk_answer, decode_bulk};
use hidden_fields::renaming::RECORD;
use limits::Limits;
use proptest::prelude::*;
use serde_json::{Value, json};
use wire::WireError;

pub fn decoded<T>(
    limits: &Limits,
    parameters: &[(&str, &str)],
    decode: impl FnOnce(&mut DocumentsBuilder<'_>) -> Result<T, WireError>,
) -> (Documents, T) {
    let parameter = |name: &str| parameters.iter().find(|pair| pair.0 == name).map_or("", |pair| pair.1);
    let mapping = FieldMapping::new(limits, &parameter).unwrap();
    let mut documents = DocumentsBuilder::new(&mapping, 1 << 24);
    let result = decode(&mut documents).unwrap();
    (documents.build(), result)
}

/// Each line as `labels|time|metadata|text`.
fn lines(documents: &Documents) -> Vec<String> {
    let mut lines = Vec::new();
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    for stream in &documents.streams {
        let labels: Vec<_> = stream.labels.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let push = documents.push(stream, &stream.lines);
        for entry in push.entries(&push.streams()[0]) {
            let pairs: Vec<_> = entry
                .metadata
                .iter()
                .filter(|(name, _)| **name != *RECORD.as_bytes())
                .map(|(name, value)| format!("{}={}", text(name), text(value)))
                .collect();
            lines.push(format!(
                "{}|{}|{}|{}",
                labels.join(" "),
                entry.ts_ns.max(0),
                pairs.join(" "),
                text(entry.line)
            ));
        }
    }
    lines
}

fn rejected(documents: &Documents) -> Vec<usize> {
    documents.rejections.errors().map(|(item, _)| item).collect()
}

fn line_of(limits: &Limits, parameters: &[(&str, &str)], document: &str) -> String {
    lines(&decoded(limits, parameters, |documents| json_lines::decode(document.as_bytes(), documents)).0)
        .concat()
}

#[test]
fn fields_land_where_they_belong() {
    for (document, expected) in [
        (
            r#"{"@timestamp":"2027-01-15T08:00:00.5Z","log":{"level":"WARNING"},"message":"a\"","service":{"name":"cart"},"trace.id":"ab"}"#,
            "service_name=cart|1800000000500000000|detected_level=warn log_level=WARNING trace_id=ab|a\"",
        ),
        (
            r#"{"message":" a","fromhost":"vm","facility":"user","priority":"err","timereported":"2027-01-15T09:00:00.000001+01:00"}"#,
            "host=vm|1800000000000001000|detected_level=error facility=user priority=err| a",
        ),
        (
            r#"{"level":50,"time":1800000000001,"msg":"a"}"#,
            "|1800000000001000000|detected_level=error level=50|a",
        ),
        (
            r#"{"log":"b","message":"a","time":0.25,"index":7,"priority":1,"x":[1],"y":null}"#,
            "|0|index=7 log=b priority=1 time=0.25 x=[1]|a",
        ),
        (r#"{"log":"","app":""}"#, "|0||"),
        (r#"{"app":"a","spanId":"1"}"#, r#"service_name=a|0|span_id=1|{"app":"a","spanId":"1"}"#),
    ] {
        assert_eq!(line_of(&Limits::default(), &[], document), expected);
    }
    let parameters = [
        ("_msg_field", "x,t"),
        ("_time_field", "at"),
        ("_stream_fields", "a.b,zone=z"),
        ("_service_field", "-"),
    ];
    let document = r#"{"t":"a","at":"1800000000","a":{"b":1},"z":2,"app":3}"#;
    assert_eq!(
        line_of(&Limits::default(), &parameters, document),
        "a_b=1 zone=2|1800000000000000000|app=3|a"
    );
    for (parameter, value) in
        [("ignore_fields", "a"), ("_stream_fields", "=a"), ("_msg_field", &"a,".repeat(64))]
    {
        assert!(
            FieldMapping::new(&Limits::default(), &|name| if name == parameter { value } else { "" })
                .is_err()
        );
    }
}

#[test]
fn common_senders_get_their_level_time_service_and_host() {
    for (members, expected) in [
        (r#""level":400"#, "|0|detected_level=error level=400"),
        (r#""level":40,"levelname":"ERROR""#, "|0|detected_level=error level=40 levelname=ERROR"),
        (r#""levelname":"INFO","level":20"#, "|0|detected_level=info level=20 levelname=INFO"),
        (r#""@t":"2027-01-15T08:00:00Z","@l":"Fatal""#, "|1800000000000000000|_l=Fatal detected_level=fatal"),
        (
            r#""instant":{"epochSecond":1800000000,"nanoOfSecond":5}"#,
            "|1800000000000000005|instant_nanoOfSecond=5",
        ),
        (
            r#""ts":1800000001,"instant":{"epochSecond":1800000000,"nanoOfSecond":5}"#,
            "|1800000001000000000|instant_epochSecond=1800000000 instant_nanoOfSecond=5",
        ),
        (
            r#""PROGRAM":"sshd","PRIORITY":"err","HOST":"a""#,
            "host=a service_name=sshd|0|PRIORITY=err detected_level=error",
        ),
        (r#""source":"stdout","tag":"cart""#, "service_name=cart|0|source=stdout"),
        // Tags with ids, and the host of a request, must not become labels.
        (r#""source":"stdout","tag":"cart/0123456789ab""#, "|0|source=stdout tag=cart/0123456789ab"),
        (r#""tag":"sshd[17]:","host":"a.example""#, "|0|host=a.example tag=sshd[17]:"),
    ] {
        assert_eq!(
            line_of(&Limits::default(), &[], &format!(r#"{{"msg":"a",{members}}}"#)),
            format!("{expected}|a")
        );
    }
    let chosen =
        line_of(&Limits::default(), &[("_service_field", "tag")], r#"{"msg":"a","tag":"0123456789ab"}"#);
    assert_eq!(chosen, "service_name=0123456789ab|0||a");
}

#[test]
fn local_times_and_other_dates_neither_move_a_document_nor_get_it_rejected() {
    let limits = Limits::default();
    let mapping =
        FieldMapping::new(&limits, &|_| "").unwrap().received_at(1_800_000_000_000_000_000, &limits);
    let body = br#"{"msg":"a","asctime":"2027-01-15 08:00:00,000"}
{"msg":"b","asctime":"2027-01-15 09:00:00,000"}
{"msg":"c","time":"2027-01-15T09:00:00Z"}
{"msg":"d","asctime":"2027-01-15 00:00:00,000"}
{"msg":"e","datetime":"2026-01-15T08:00:00Z"}"#;
    let mut documents = DocumentsBuilder::new(&mapping, 1 << 20);
    json_lines::decode(body, &mut documents).unwrap();
    assert_eq!(
        lines(&documents.build()),
        [
            "|1800000000000000000||a",
            "|0|asctime=2027-01-15 09:00:00,000|b",
            "|1800003600000000000||c",
            "|0|asctime=2027-01-15 00:00:00,000|d",
            "|0|datetime=2026-01-15T08:00:00Z|e"
        ]
    );
}

#[test]
fn a_document_stays_whole_if_a_field_would_be_lost() {
    let many = |count| (0..count).map(|at| format!(r#""f{at}":1"#)).collect::<Vec<_>>().join(",");
    for (limits, members) in [
        (Limits::default(), r#""a.b":1,"a_b":2"#.to_owned()),
        (Limits::default(), r#""日本":1"#.to_owned()),
        (Limits::default(), format!(r#""a":"{}""#, "x".repeat(70_000))),
        (Limits { max_structured_metadata_entries_count: 128, ..Limits::default() }, many(129)),
        (Limits { max_structured_metadata_entries_count: 0, ..Limits::default() }, many(1025)),
        (Limits { allow_structured_metadata: false, ..Limits::default() }, r#""trace_id":"1""#.to_owned()),
    ] {
        let document = format!(r#"{{{members},"msg":"a","app":"b"}}"#);
        assert_eq!(line_of(&limits, &[], &document), format!("service_name=b|0||{document}"));
    }
}

#[test]
fn times_have_many_forms() {
    for text in [
        "1800000000.123",
        "1800000000123",
        "1800000000123000.0",
        "1800000000123000000",
        "1.800000000123E9",
        "2027-01-15 08:00:00,123",
        "2027-01-15T03:00:00.123-0500",
    ] {
        assert_eq!(time::parse_ns(text.as_bytes()), Some(1_800_000_000_123_000_000), "{text}");
    }
    for text in ["", "12", "-800000000", "9999999999", "1e999", "2027-01-15", "9999-01-15T00:00:00Z"] {
        assert_eq!(time::parse_ns(text.as_bytes()), None, "{text}");
    }
}

#[test]
fn a_bad_line_costs_no_other() {
    let body = b"\xef\xbb\xbf{\"msg\":\"a\"}\r\n\n{\"msg\":\n[1]\n{}{}\n{}\0a\n{\"msg\":\"\xff\"}";
    let (documents, _) = decoded(&Limits::default(), &[], |documents| json_lines::decode(body, documents));
    assert_eq!(lines(&documents), ["|0||a", "|0||\u{fffd}"]);
    assert_eq!(rejected(&documents), [2, 3, 4, 5]);
}

#[test]
fn a_body_that_is_one_array_has_elements() {
    for (body, noun, texts, bad) in [
        (
            "\u{feff} [\n {\"msg\":\n\"a\"}, 1, [{}], {\"msg\":\"]\"}\n]\n",
            "element",
            "|0||a|0||]",
            &[1, 2][..],
        ),
        ("[]", "element", "", &[]),
        ("[1]\n{\"msg\":\"a\"}", "line", "|0||a", &[0]),
        ("[{\"msg\":\"a\"},{\"ms", "line", "", &[0]),
    ] {
        let (documents, found) =
            decoded(&Limits::default(), &[], |documents| json_lines::decode(body.as_bytes(), documents));
        assert_eq!(
            (found, &*lines(&documents).concat(), &*rejected(&documents)),
            (noun, texts, bad),
            "{body}"
        );
    }
}

#[test]
fn only_the_first_member_of_an_action_counts() {
    // The document would be an action if it came first.
    let document = r#"{"index":{"_id":"1"},"msg":"a"}"#;
    for (action, index, has_pipeline, is_repeated) in [
        (r#"{"index":{"_index":"a","pipeline":null},"attempts":0}"#, "a", false, true),
        (r#"{"create":{"_index":"a","pipeline":"p"},"delete":{"_index":"b"}}"#, "a", true, false),
        (r#"{"index":{"_index":"a","pipeline":"_none"}"#, "a", false, false),
        (r#"{"index":{"_index":"a"}},"#, "a", false, false),
        (r#"{"index":{"routing":"r","_index":null,"dynamic_templates":{"a":"b"}}}"#, "url", false, false),
    ] {
        let body = format!("{action}\n{document}");
        let (documents, actions) =
            decoded(&Limits::default(), &[], |documents| decode_bulk(body.as_bytes(), "url", documents));
        assert_eq!(
            lines(&documents),
            [format!("index={index} service_name={index}|0|index_id=1|a")],
            "{action}"
        );
        let found = (actions.len(), actions[0].has_pipeline(), Sender::ItemRetrier.repeats_batch(&actions));
        assert_eq!(found, (1, has_pipeline, is_repeated), "{action}");
    }
    for action in [r#"{"attempts":0,"index":{}}"#, r#"{"index":null}"#, r#"{"index":{"_index":"a""#, "{}"] {
        let body = format!("{action}\n{document}");
        let (documents, _) =
            decoded(&Limits::default(), &[], |documents| decode_bulk(body.as_bytes(), "url", documents));
        assert_eq!((lines(&documents).len(), rejected(&documents)), (0, vec![0]), "{action}");
    }
}

#[test]
fn each_action_has_its_status() {
    let body = r#"{"create":{"_index":"filebeat-8.19.0-2027.01.15","_id":7}}
{"msg":"a"}
{"delete":{"_id":"1"}}
{"update":{"_id":"1"}}
{"doc":{}}
{"crea
{"msg":"of a damaged action"}
{"index":{}}
{"index":{}}
{"update":{"a":1}}"#;
    let (documents, actions) =
        decoded(&Limits::default(), &[], |documents| decode_bulk(body.as_bytes(), "app-2048", documents));
    assert_eq!(
        lines(&documents),
        [
            "index=filebeat-8.19.0 service_name=filebeat-8.19.0|0|_id=7|a",
            r#"index=app-2048 service_name=app-2048|0||{"update":{"a":1}}"#
        ]
    );
    assert_eq!(rejected(&documents), [1, 2, 3, 4]);
    let answer = bulk_answer(&actions, Sender::Other, 0, &|item| documents.rejections.get(item));
    let answer: Value = serde_json::from_slice(&answer).unwrap();
    let created =
        json!({"status": 201, "_index": "filebeat-8.19.0-2027.01.15", "_id": "7", "result": "created"});
    assert_eq!((&answer["errors"], &answer["items"][0]["create"]), (&json!(true), &created));
    assert_eq!(answer["items"][1]["delete"]["status"], 400);
    let short = bulk_answer(&actions[..1], Sender::FluentBit, 0, &|_| None);
    assert_eq!(short, br#"{"took":0,"errors":false,"items":[{"create":{"status":201}}]}"#);
}

#[test]
fn searches_and_changes_are_not_taken_for_documents() {
    for path in [
        "",
        "_search",
        "a/_search",
        "a/b/_search",
        "a/_update/1",
        "a/b/1/_update",
        "a/_delete_by_query",
        "_security/user/a",
    ] {
        assert_eq!(Endpoint::new(false, path, ""), Endpoint::Unsupported, "{path}");
    }
    for path in ["a/_doc", "a/_doc/", "system/events", "a/_create/b/c", "<a-{now/d}>/_doc"] {
        assert!(matches!(Endpoint::new(false, path, ""), Endpoint::Document(_)), "{path}");
    }
    for path in ["<a-{now/d}-000001>", "<a-{now/d}>/_alias/b", "a/b/_mapping", "a/_settings", "_aliases"] {
        assert!(matches!(Endpoint::new(false, path, ""), Endpoint::Setup(_)), "{path}");
    }
}

#[test]
fn every_request_for_addresses_is_sniffing() {
    for path in ["_nodes/http", "_nodes/_all/http", "_nodes/settings,http/"] {
        assert_eq!(Endpoint::new(true, path, ""), Endpoint::Sniffing, "{path}");
    }
    for path in ["_nodes/ingest", "_template/http"] {
        assert!(matches!(Endpoint::new(true, path, ""), Endpoint::Handshake(_)), "{path}");
    }
}

#[test]
fn events_follow_each_other_in_any_way() {
    let body = r#"[{"event":"a","time":"1800000000.5","source":"s","fields":{"msg":"f"}},
 {"event":
{"line":"b","ts":1800000000}}]{"event":oops}{"event":"}{"} {"time":1800000000}{"event":"x","time":"noon"}
{"event":"cut
{"fields":{"metric_name:a":"high"}}{"event":"metric","fields":{"metric_name":"a.b","_value":1}}{"event":7,"host":"i","time":0}"#;
    let defaults = splunk::Defaults::new(&|name| if name == "host" { "h" } else { "" });
    let (documents, metrics) = decoded(&Limits::default(), &[], |documents| {
        splunk::decode_events(body.as_bytes(), &defaults, documents)
    });
    assert_eq!(
        lines(&documents),
        [
            "host=h|1800000000500000000|_source=s msg=f|a",
            "host=h|1800000000000000000||b",
            "host=h|0||}{",
            "host=i|0||7"
        ]
    );
    assert_eq!((rejected(&documents), metrics.len()), (vec![2, 4, 5, 6, 7], 1));
}

#[test]
fn tiny_items_count_against_the_memory_limit() {
    let mapping = FieldMapping::new(&Limits::default(), &|_| "").unwrap();
    for item in ["{}\n", "x\n"] {
        let error =
            json_lines::decode(item.repeat(1000).as_bytes(), &mut DocumentsBuilder::new(&mapping, 100_000));
        assert_eq!(error.unwrap_err().kind(), base::ErrorKind::Limit);
    }
}

fn flatten(name: String, value: &Value, out: &mut Vec<(String, String)>) {
    match value {
        Value::Object(members) => {
            members.iter().for_each(|(key, value)| flatten(format!("{name}_{key}"), value, out));
        }
        Value::String(text) => out.push((name, text.clone())),
        other => out.push((name, other.to_string())),
    }
}

fn values() -> impl Strategy<Value = Value> {
    prop_oneof!["[a{}\"\\\\\n😀]{1,4}".prop_map(Value::from), any::<i64>().prop_map(Value::from)]
        .prop_recursive(4, 20, 4, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
                prop::collection::btree_map("[a-c]", inner, 0..3).prop_map(Value::from_iter),
            ]
        })
}

proptest! {
    #[test]
    fn metadata_are_the_leaves_of_the_tree(value in values()) {
        let mut pairs = Vec::new();
        flatten("x".to_owned(), &value, &mut pairs);
        let pairs: Vec<_> = pairs.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let line = line_of(&Limits::default(), &[], &json!({"msg": "a", "x": value}).to_string());
        prop_assert_eq!(line, format!("|0|{}|a", pairs.join(" ")));
    }

    #[test]
    fn an_array_loses_no_element(array in prop::collection::vec(values(), 0..4)) {
        let body = serde_json::to_vec_pretty(&array).unwrap();
        let elements = crate::json::elements(&body).unwrap();
        prop_assert_eq!(elements.map(|text| serde_json::from_slice(text).unwrap()).collect::<Vec<Value>>(), array);
    }

    #[test]
    fn events_around_a_cut_one_are_kept(value in values(), cut in any::<prop::sample::Index>()) {
        let event = json!({"event": value}).to_string().into_bytes();
        let body = [&event[..], &event[..=cut.index(event.len() - 1)], b"\n", &event, &event].concat();
        prop_assert_eq!(crate::json::objects(&body).filter(|object| *object == event).count(), 3);
    }
}
