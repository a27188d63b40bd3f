//! One search for words and one filter for the lines of a trace, through the command line, MCP and delete requests.

use crate::harness::{Server, http_client, now_ns, run_on};
use crate::mcp_tools::check_answer;
use crate::shop_incident::{call_tool, send};
use base::unit::SECOND_NS;
use reqwest::Method;
use serde_json::{Value, json};

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const SPAN: &str = "00f067aa0ba902b7";
const LINKED_TRACE: &str = "0af7651916cd43dd8448eb211c80319c";

fn attribute(key: &str, value: &str) -> Value {
    json!({"key": key, "value": {"stringValue": value}})
}

/// Stores one span, four lines of its trace in different formats, and an event of no trace.
async fn fill(server: &Server) {
    let start_ns = now_ns() - 30 * SECOND_NS;
    let time = |seconds: i64| (start_ns + seconds * SECOND_NS).to_string();
    let resource = json!({"attributes": [attribute("service.name", "orders")]});
    let exception =
        [attribute("exception.type", "SQLException"), attribute("exception.message", "Deadlock found")];
    let records = json!([
        {"timeUnixNano": time(0), "body": {"stringValue": "order failed"}, "attributes": exception, "traceId": TRACE, "spanId": SPAN},
        {"timeUnixNano": time(4), "eventName": "cart.emptied"},
    ]);
    let span = json!({
        "traceId": TRACE, "spanId": SPAN, "name": "consume", "startTimeUnixNano": time(0), "endTimeUnixNano": time(2),
        "attributes": [attribute("order.id", "A,7")], "links": [{"traceId": LINKED_TRACE, "spanId": SPAN}],
    });
    for (signal, body) in [
        ("logs", json!({"resourceLogs": [{"resource": resource, "scopeLogs": [{"logRecords": records}]}]})),
        ("traces", json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": [span]}]}]})),
    ] {
        assert!(send(Method::POST, &format!("{}/otlp/v1/{signal}", server.url()), "", &body).await.0 < 300);
    }
    let values = [
        [time(1), json!({"msg": "in JSON", "traceId": TRACE}).to_string()],
        [time(2), format!("msg=logfmt trace_id={TRACE}")],
        [time(3), format!("INFO 1 --- [stock] [{TRACE}-{SPAN}] Stock : in plain text")],
    ];
    server.push(&json!({"streams": [{"stream": {"service_name": "stock"}, "values": values}]})).await;
}

fn check_command_line(server: &Server) {
    let count = |query: &str| run_on(server, &["query", query, "-o", "raw"]).lines().count();
    let of_all = |stage: String| count(&format!(r#"{{service_name=~"orders|stock"}} | {stage}"#));
    assert_eq!(run_on(server, &["query", "order DEADLOCK", "-o", "raw"]), "order failed\n");
    assert_eq!((count("\"order failed\" -deadlock"), of_all(format!("search \"{TRACE}\""))), (0, 4));
    assert_eq!((of_all(format!("trace \"{TRACE}\"")), of_all(format!("span \"{SPAN}\""))), (4, 2));
    assert_eq!(of_all("trace.duration > 1s".to_owned()), 4);
    assert_eq!(count(r#"{service_name="stock"} |= "plain" | trace.duration > 1s"#), 1);
    assert_eq!(count("exception.type=SQLException"), 1);
    assert_eq!(count("service_name:stock logfmt OR msg:in"), 2);
    assert_eq!(count(&format!("{TRACE}.")), 4);
    assert_eq!(count("stock/plain OR logfmt"), 1);
    let event = run_on(server, &["query", "--no-labels", "cart.emptied"]);
    assert!(event.ends_with(" cart.emptied\n"), "{event}");

    // The first column is a time.
    let csv = |query: &str| {
        let out = run_on(server, &["query", query, "-o", "csv"]);
        Vec::from_iter(out.lines().map(|row| row.split_once(',').unwrap().1.to_owned()))
    };
    let lines = csv(r#"{service_name="stock"} |= "logfmt" | keep service_name"#);
    assert_eq!(
        lines,
        ["line,service_name,other_labels".to_owned(), format!("msg=logfmt trace_id={TRACE},stock,")]
    );
    assert_eq!(csv(r#"{service_name="stock"} | stats count() by (service_name)"#), ["count", "3"]);
    let series = csv(r#"sum by (service_name) (count_over_time({service_name="stock"}[1h]))"#);
    assert_eq!([&series[0], &series[series.len() - 1]], ["value,service_name", "3,stock"]);
    let select = "{ } | select(span.order.id, resource.service.name, name, duration, span:id, kind)";
    let heading =
        "duration_ms,service,name,trace,span.order.id,resource.service.name,name,duration,span:id,kind";
    let row = format!(r#"2000,orders,consume,{TRACE},"A,7",orders,consume,2s,{SPAN},unspecified"#);
    assert_eq!(csv(select), [heading.to_owned(), row]);
    let table = run_on(server, &["traces", "{ } | select(.order.id)"]);
    assert!(table.contains("  .order.id\n") && table.ends_with("  A,7\n"), "{table}");
}

async fn check_tools(url: &str) {
    let tool = async |name: &str, arguments: Value| {
        let answer = call_tool(url, "", name, &arguments).await;
        check_answer(name, &answer);
        answer
    };
    let found = tool("search", json!({"text": "deadlock", "start": "now-1h", "service": "orders"})).await;
    let exception = "SQLException: Deadlock found";
    assert_eq!(json!([found["lines"], found["groups"][0]["exception"]]), json!([1, exception]), "{found}");
    let trace = tool("trace", json!({"id": TRACE})).await;
    let span = &trace["spans"][0];
    let lines = trace["lines"].as_array().unwrap();
    assert_eq!(json!([span["linkedTraces"], span["linkCount"]]), json!([[LINKED_TRACE], 1]));
    assert_eq!((lines.len(), &lines[0]["exception"]), (4, &json!(exception)));
    let count = tool("ask", json!({"query": "{} | count_over_time() by (name)"})).await;
    assert_eq!(count["series"][0]["total"], 1, "{count}");
}

#[tokio::test(flavor = "multi_thread")]
async fn all_clients_find_words_and_ids_in_texts_and_attributes() {
    let mut server = Server::new("");
    server.start().await;
    fill(&server).await;
    for _place in ["head", "block"] {
        check_command_line(&server);
        check_tools(&server.url()).await;
        assert!(
            http_client().post(format!("{}/flush", server.url())).send().await.unwrap().status().is_success()
        );
    }
    for stages in [r#"search "deadlock""#, r#"parse | user="7""#] {
        let query = format!(r#"{{service_name="orders"}} | {stages}"#);
        let url = format!("{}/loki/api/v1/delete?start=1700000000&query={query}", server.url());
        let (status, text) = send(Method::POST, &url, "", &Value::Null).await;
        assert!(
            status == 400 && text.to_string().contains("cannot select lines to delete"),
            "{status} {text}"
        );
    }
}
