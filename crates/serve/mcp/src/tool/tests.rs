use super::*;
use crate::ApiAnswer;
use crate::answer::{items, text_of};
use base::unit::{Period, SECOND_NS};

/// The present in Unix seconds. It is no multiple of the steps.
const NOW: i64 = 1_800_000_007;

/// A server that answers by the path and the parameters of a request.
struct Server(fn(&str, &Value) -> Value);

impl Api for Server {
    fn lookback(&self) -> Period {
        Period(0)
    }

    fn get<'a>(
        &'a self,
        path: &'a str,
        params: &'a [(&str, String)],
    ) -> BoxFuture<'a, Result<ApiAnswer, ToolError>> {
        let params: Map<String, Value> =
            params.iter().map(|(name, value)| ((*name).to_owned(), Value::from(value.as_str()))).collect();
        let json = (self.0)(path, &Value::Object(params));
        Box::pin(async move { Ok(ApiAnswer { json, missing: Vec::new() }) })
    }
}

async fn call(name: &str, arguments: Value, api: fn(&str, &Value) -> Value) -> Value {
    Tool::named(name).unwrap().call(&Server(api), &arguments, NOW * SECOND_NS).await.unwrap()
}

fn column(list: &Value, field: &str) -> Value {
    items(list).iter().map(|item| item[field].clone()).collect()
}

fn matrix(values: Value) -> Value {
    json!({"data": {"result": [{"metric": {}, "values": values}]}})
}

fn streams(texts: &[&str]) -> Value {
    let values: Vec<_> = texts.iter().zip(1..100).map(|(text, at)| json!([at, text])).collect();
    json!({"data": {"resultType": "streams", "result": [{"stream": {}, "values": values}]}})
}

#[tokio::test]
async fn log_lines_after_the_end_are_not_counted() {
    let arguments = json!({"query": "sum(count_over_time({a=\"b\"}[1d]))", "since": "1d"});
    let answer = call("ask", arguments, |path, _| {
        if path == "/loki/api/v1/query" {
            json!({"data": {"result": [{"metric": {}, "value": [NOW, "126"]}]}})
        } else {
            matrix(json!([[NOW - 7, "120"], [NOW + 353, "210"]]))
        }
    })
    .await;
    assert_eq!(json!([answer["series"][0]["last"], answer["series"][0]["max"]]), json!([126, 126]));
}

#[tokio::test]
async fn steps_without_log_lines_count_as_zero() {
    let api: fn(&str, &Value) -> Value = |path, _| {
        if path == "/loki/api/v1/query" { Value::Null } else { matrix(json!([[NOW - 30, "61"]])) }
    };
    let arguments = json!({"query": "sum(rate({a=\"b\"}[$__interval]))", "since": "1m"});
    let answer = call("ask", arguments.clone(), api).await;
    let series = &answer["series"][0];
    assert_eq!(json!([series["mean"], series["min"], series["last"]]), json!([1, 0, 0]));
    assert_eq!(call("compare", arguments, api).await["series"][0]["mean"], 1);
    let arguments = json!({"query": "max_over_time({a=\"b\"} | unwrap ms [1s])", "since": "1m"});
    assert_eq!(call("ask", arguments, api).await["series"][0]["mean"], 61);
}

#[tokio::test]
async fn the_last_value_is_that_at_the_end() {
    let arguments = json!({"query": "up == 0", "since": "1m"});
    let ended = call("ask", arguments.clone(), |_, _| matrix(json!([[NOW - 1, "0"]]))).await;
    assert_eq!(ended["series"][0]["last"], Value::Null);
    let infinite = call("ask", arguments, |_, _| matrix(json!([[NOW - 1, "1"], [NOW, "+Inf"]]))).await;
    assert_eq!(infinite["series"][0]["last"], Value::Null);
    assert_eq!(infinite["series"][0]["notFinite"], json!(["+Inf"]));
    let spans = call("ask", json!({"query": "{} | rate()"}), |path, _| {
        if path == "/tempo/api/metrics/query" {
            json!({"series": [{"labels": [], "value": 0.5}]})
        } else {
            json!({"series": [{"labels": [], "samples": [{"timestampMs": (NOW + 53) * 1000, "value": 0.1}]}]})
        }
    })
    .await;
    assert_eq!(json!([spans["series"][0]["last"], spans["series"][0]["min"]]), json!([0.5, 0.5]));
}

#[tokio::test]
async fn different_messages_are_different_groups() {
    let answer = call("search", json!({}), |_, _| {
        streams(&[
            "订单1支付失败",
            "订单22支付失败",
            "用户456登录成功",
            r#"{"msg": "\u0412\u0445\u043e\u0434"}"#,
            r#"{"msg": "\u0421\u0431\u043e\u0439"}"#,
            r#"{"message": "", "event": "paid"}"#,
            r#"{"message": "", "event": "declined"}"#,
            "GET /cart 200",
            "GET /cart 502",
        ])
    })
    .await;
    assert_eq!(column(&answer["groups"], "count"), json!([2, 1, 1, 1, 1, 1, 1, 1]));
}

#[tokio::test]
async fn sorted_lines_keep_their_order() {
    let arguments = json!({"query": "{a=\"b\"} | logfmt | sort by (ms desc)"});
    let answer = call("ask", arguments, |_, _| streams(&["ms=900", "ms=20"])).await;
    assert_eq!(column(&answer["lines"], "text"), json!(["ms=900", "ms=20"]));
}

fn alerts_api(path: &str, params: &Value) -> Value {
    let labels = json!({"alertname": "Sick", "service": "web"});
    let since = "2027-01-15T07:50:00Z";
    match path {
        "/prometheus/api/v1/alerts" => {
            json!({"data": {"alerts": [{"labels": labels, "state": "firing", "activeAt": since}]}})
        }
        "/alertmanager/api/v2/alerts" => json!([
            {"labels": {"alertname": "Sick", "service": "web", "site": "a"}, "status": {"silencedBy": ["1"]}},
            {"labels": {"alertname": "Posted"}, "startsAt": since},
        ]),
        "/prometheus/api/v1/query_range" if text_of(&params["query"]).contains("Sick") => {
            json!({"data": {"result": [
                {"metric": {"service": "web"}, "values": [[NOW, "1"]]},
                {"metric": {"service": "cart"}, "values": [[NOW - 900, "1"]]},
            ]}})
        }
        _ => Value::Null,
    }
}

#[tokio::test]
async fn posted_silenced_and_past_alerts_are_shown() {
    let overview = call("overview", json!({}), alerts_api).await;
    assert_eq!(column(&overview["alerts"], "name"), json!(["Sick", "Posted"]));
    assert_eq!(column(&overview["alerts"], "mutedBy"), json!(["silence", null]));
    let evidence = call("evidence", json!({"alert": "Sick"}), alerts_api).await;
    assert_eq!(column(&evidence["alerts"], "state"), json!(["firing", "resolved"]));
}

#[tokio::test]
async fn a_display_name_finds_the_errors_of_its_service() {
    let answer = call("errors", json!({"service": "api (billing)"}), |_, params| {
        let group = |namespace: &str| {
            let name = format!("api ({namespace})");
            json!({"service": "api", "displayName": name, "place": {"namespace": namespace}})
        };
        if params["service"] == "api (billing)" { json!({"errors": [group("billing")]}) } else { Value::Null }
    })
    .await;
    assert_eq!(column(&answer["errors"], "place"), json!(["namespace=billing"]));
}

#[tokio::test]
async fn a_cut_trace_keeps_the_ancestors_of_a_failure() {
    let api: fn(&str, &Value) -> Value = |_, _| {
        let span = |id: &str, parent: &str, end_ns: i64, code: &str| json!({"spanId": id, "name": id, "parentSpanId": parent, "endTimeUnixNano": end_ns, "status": {"code": code}});
        let spans = [
            span("root", "", 900, ""),
            span("render", "root", 100, ""),
            span("cache", "root", 3, ""),
            span("redis", "cache", 2, "STATUS_CODE_ERROR"),
        ];
        json!({"trace": {"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]}})
    };
    let answer = call("trace", json!({"id": "1a", "limit": 3}), api).await;
    assert_eq!(column(&answer["spans"], "name"), json!(["root", "cache", "redis"]));
    let answer = call("trace", json!({"id": "1a", "limit": 2}), api).await;
    assert_eq!(column(&answer["spans"], "isParentOmitted"), json!([true, null]));
}

#[tokio::test]
async fn a_logql_scalar_is_the_last_value() {
    // The time of a scalar is in milliseconds, as in Loki.
    let answer = call("ask", json!({"query": "1 + 1", "since": "1m"}), |path, _| {
        if path == "/loki/api/v1/query" {
            json!({"data": {"resultType": "scalar", "result": [NOW * 1000, "2"]}})
        } else {
            matrix(json!([[NOW - 1, "2"]]))
        }
    })
    .await;
    assert_eq!(column(&answer["series"], "last"), json!([2]));
}

#[tokio::test]
async fn the_overview_names_the_alerts_that_fired() {
    let answer = call("overview", json!({}), |path, _| {
        if path == "/prometheus/api/v1/query" {
            json!({"data": {"result": [{"metric": {"alertname": "Sick"}, "value": [NOW, "1"]}]}})
        } else {
            Value::Null
        }
    })
    .await;
    assert_eq!(json!([answer["alerts"], answer["firedAlerts"]]), json!([[], ["Sick"]]));
}

#[tokio::test]
async fn the_evidence_of_an_alert_is_about_the_service_in_its_namespace() {
    let answer = call("evidence", json!({"alert": "Sick"}), |path, params| match path {
        "/prometheus/api/v1/alerts" => {
            let labels = json!({"alertname": "Sick", "service": "api", "namespace": "shop"});
            json!({"data": {"alerts": [{"labels": labels, "state": "firing", "activeAt": "2027-01-15T07:50:00Z"}]}})
        }
        "/trefoil/api/v1/evidence" if params["namespace"] == "shop" => json!({"message": {"text": "of shop"}}),
        "/trefoil/api/v1/evidence" => json!({"hasNamesakes": true, "message": {"text": "of all"}}),
        "/loki/api/v1/query_range" if text_of(&params["query"]).contains(r#" namespace="shop""#) => {
            assert!(logql_syntax::parse(text_of(&params["query"])).is_ok(), "{params}");
            streams(&["shop failed"])
        }
        _ => Value::Null,
    })
    .await;
    assert_eq!(answer["message"]["text"], "of shop");
    assert_eq!(column(&answer["errors"], "text"), json!(["shop failed"]));
}

#[tokio::test]
async fn parsed_labels_are_shown_if_the_text_lacks_them() {
    let answer = call("ask", json!({"query": "{a=\"b\"} | json"}), |_, _| {
        let line = |detail: &str| json!(["1", "timeout", {"parsed": {"detail": detail}}]);
        json!({"data": {"resultType": "streams", "result": [{"values": [line("timeout"), line("no pool")]}]}})
    })
    .await;
    assert_eq!(column(&answer["lines"], "labels"), json!([{}, {"detail": "no pool"}]));
}

#[tokio::test]
async fn a_cut_chain_of_failures_keeps_its_deepest_spans() {
    let answer = call("trace", json!({"id": "1a", "limit": 2}), |_, _| {
        let spans = [("a", ""), ("b", "a"), ("c", "b"), ("d", "c")].map(|(id, parent)| {
            json!({"spanId": id, "name": id, "parentSpanId": parent, "status": {"code": "STATUS_CODE_ERROR"}})
        });
        json!({"trace": {"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]}})
    })
    .await;
    assert_eq!(column(&answer["spans"], "name"), json!(["c", "d"]));
}

fn java_record() -> Value {
    let of_sender = (0..25).map(|at| (format!("os_{at}"), Value::from("x")));
    let mut metadata = Map::from_iter(of_sender);
    let own =
        [("trace_id", "1a"), ("user", "7"), ("event_name", "order.failed"), ("exception_type", "Deadlock")];
    metadata.extend(own.map(|(name, value)| (name.to_owned(), value.into())));
    let stream = json!({"stream": {"zone": "a"}, "values": [["1", "", {"structuredMetadata": metadata}]]});
    json!({"data": {"resultType": "streams", "result": [stream]}})
}

#[tokio::test]
async fn a_record_shows_its_own_attributes_before_those_of_its_sender() {
    let answer = call("ask", json!({"query": "{a=\"b\"}"}), |_, _| java_record()).await;
    let labels = &answer["commonLabels"];
    assert_eq!(
        json!([labels["trace_id"], labels["user"], labels["zone"]]),
        json!(["1a", "7", "a"]),
        "{answer}"
    );
    assert_eq!(answer["lines"][0]["text"], "order.failed");
    let group = &call("search", json!({}), |_, _| java_record()).await["groups"][0];
    assert_eq!(json!([group["text"], group["exception"]]), json!(["order.failed", "Deadlock"]));
}

#[tokio::test]
async fn times_may_be_relative() {
    let answer =
        call("ask", json!({"query": "up", "start": "now-2h", "end": "now-90m"}), |_, _| Value::Null).await;
    assert_eq!(
        json!([answer["start"], answer["end"]]),
        json!(["2027-01-15T06:00:07Z", "2027-01-15T06:30:07Z"])
    );
}

/// `trefoil mcp` gives clients its own schemas with the answers of a server that may be newer.
#[test]
fn the_schemas_of_answers_allow_new_fields_and_values() {
    for tool in &TOOLS {
        let schema = tool.output_schema().to_string();
        for restriction in [r#"Properties":false"#, r#""enum":"#, r#""const":"#] {
            assert!(!schema.contains(restriction), "{} has {restriction}", tool.name);
        }
    }
}
