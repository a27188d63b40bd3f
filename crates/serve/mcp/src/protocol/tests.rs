use super::*;
use crate::{Api, ApiAnswer};

/// A server that rejects every query.
struct Refusing;

impl Api for Refusing {
    fn lookback(&self) -> base::unit::Period {
        base::unit::Period(0)
    }

    fn get<'a>(
        &'a self,
        path: &'a str,
        _: &'a [(&str, String)],
    ) -> BoxFuture<'a, Result<ApiAnswer, ToolError>> {
        Box::pin(async move { Err(ToolError::new(403, &format!("no {path}"))) })
    }
}

impl Runner for Refusing {
    fn run<'a>(
        &'a self,
        tool: &'static Tool,
        arguments: &'a Value,
    ) -> BoxFuture<'a, Result<Value, ToolError>> {
        Box::pin(tool.call(self, arguments, 1_800_000_000_000_000_000))
    }
}

fn request(method: &str, params: Value) -> Value {
    json!({"jsonrpc": "2.0", "id": 7, "method": method, "params": params})
}

async fn send(message: &Value, headers: Option<Headers<'_>>) -> (u16, Value) {
    let Reply { status, message } = reply(message.to_string().as_bytes(), headers, &Refusing).await;
    (status, message.unwrap_or_default())
}

#[tokio::test]
async fn the_handshake_agrees_on_a_revision() {
    for (offered, agreed) in [("2025-03-26", "2025-03-26"), ("1999-01-01", "2025-11-25")] {
        let (_, reply) = send(&request("initialize", json!({"protocolVersion": offered})), None).await;
        assert_eq!((&reply["id"], &reply["result"]["protocolVersion"]), (&json!(7), &json!(agreed)));
    }
    let notification = json!({"jsonrpc": "2.0", "method": "notifications/initialized"});
    assert_eq!(send(&notification, None).await, (202, Value::Null));
    let (_, replies) = send(&json!([notification, request("ping", Value::Null)]), None).await;
    assert_eq!(replies, json!([{"jsonrpc": "2.0", "id": 7, "result": {}}]));
}

#[tokio::test]
async fn stateless_requests_need_their_revision_and_headers_that_agree() {
    let call = |version: &str| {
        request(
            "tools/call",
            json!({"name": "overview", "_meta": {VERSION_KEY: version, CAPABILITIES_KEY: {}}}),
        )
    };
    let headers = |name| {
        Some(Headers { version: Some(STATELESS_VERSION), method: Some("tools/call"), name: Some(name) })
    };
    for name in ["overview", "=?base64?b3ZlcnZpZXc=?="] {
        assert_eq!(send(&call(STATELESS_VERSION), headers(name)).await.1["result"]["resultType"], "complete");
    }
    for (message, headers, code) in [
        (call(STATELESS_VERSION), headers("ask"), HEADER_MISMATCH),
        (call(STATELESS_VERSION), Some(Headers::default()), HEADER_MISMATCH),
        (call("2099-01-01"), None, UNSUPPORTED_VERSION),
        (request("tools/call", json!({})), headers("ask"), INVALID_PARAMS),
        (json!([]), None, INVALID_REQUEST),
        (json!({"id": 1, "method": "ping"}), None, INVALID_REQUEST),
    ] {
        let (status, reply) = send(&message, headers).await;
        assert_eq!((status, reply["error"]["code"].as_i64()), (400, Some(code)), "{message}");
    }
}

#[tokio::test]
async fn a_model_is_told_how_to_correct_its_call() {
    for (name, arguments, expected) in [
        ("ask", json!({}), "query is missing"),
        ("ask", json!({"query": "up", "limit": 101}), "limit is 101, must be a whole number from 1 to 100"),
        ("ask", json!({"query": "up", "step": 1}), "no parameter \"step\", only query, language"),
        ("ask", json!({"query": "up", "start": "noon"}), "now is 2027-01-15T08:00:00Z"),
        ("ask", json!({"query": "up", "since": "-1h"}), "must be a duration"),
        ("ask", json!({"query": "up{"}), "As PromQL"),
        ("ask", json!({"query": "up", "limit": "5", "end": null}), "no /prometheus/api/v1/query_range"),
        ("search", json!({"level": "bad"}), "one of error, warn"),
        ("labels", json!({"name": "../../../flush?"}), "must have only letters"),
        ("trace", json!({"id": "../x"}), "hexadecimal"),
        ("overview", json!([]), "must be a JSON object"),
    ] {
        let (_, reply) =
            send(&request("tools/call", json!({"name": name, "arguments": arguments})), None).await;
        assert_eq!(reply["result"]["isError"], true);
        assert!(text_of(&reply["result"]["content"][0]["text"]).contains(expected), "{reply}");
    }
}
