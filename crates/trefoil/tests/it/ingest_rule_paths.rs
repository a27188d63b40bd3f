//! Ingest rules from files hold on every way into a server, and in a cluster.

use crate::harness::{Random, Server, http_client, now_ns, program, wait_for};
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;
use wire::series::Series;

const EMAIL: &str = "buyer@example.com";
const HASH_KEY: &str = "a-key-that-no-page-shows";

async fn post(server: &Server, path: &str, headers: &[(&str, &str)], body: Vec<u8>) -> (u16, String) {
    let request = http_client().post(format!("{}{path}", server.url())).body(body);
    let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
    let answer = request.send().await.unwrap();
    (answer.status().as_u16(), answer.text().await.unwrap())
}

async fn post_json(server: &Server, path: &str, body: Value, backfill: &str) {
    let headers = [("content-type", "application/json"), ("x-trefoil-backfill", backfill)];
    let (status, text) = post(server, path, &headers, body.to_string().into()).await;
    assert!(status < 300 && !text.contains("rejected"), "{path}: {status} {text}");
}

/// Writes one sample of each series, whose labels are written as `a=b c=d`.
async fn remote_write(server: &Server, series: &[String]) -> (u16, String) {
    let series = series.iter().map(|text| Series {
        labels: text
            .split(' ')
            .filter_map(|pair| pair.split_once('='))
            .map(|(name, value)| (name.as_bytes(), value.as_bytes()))
            .collect(),
        floats: vec![(now_ns() / 1_000_000 - 1000, 1.0)],
        ..Series::default()
    });
    let message = wire::prometheus::encode::write_request(&series.collect::<Vec<_>>(), &[]);
    let body = snap::raw::Encoder::new().compress_vec(&message).unwrap();
    post(server, "/api/v1/write", &[("content-type", "application/x-protobuf")], body).await
}

async fn text_of(server: &Server, path: &str) -> String {
    http_client()
        .get(format!("{}{path}", server.url()))
        .send()
        .await
        .unwrap()
        .error_for_status()
        .unwrap()
        .text()
        .await
        .unwrap()
}

async fn promql(server: &Server, query: &str) -> Value {
    server.get("/prometheus/api/v1/query", &[("query", query)]).await["result"].take()
}

async fn count(server: &Server, effect: &str, rule: &str) -> f64 {
    server.metric(&format!("trefoil_ingest_rule_{effect}_rows_total"), &format!("rule=\"{rule}\"")).await
}

fn is_on_disk(path: &Path, text: &str) -> bool {
    match std::fs::read_dir(path) {
        Ok(mut entries) => entries.any(|entry| is_on_disk(&entry.unwrap().path(), text)),
        Err(_) => crate::harness::file_holds(path, text),
    }
}

fn zipkin_span(number: u64, service: &str) -> Value {
    json!({
        "traceId": format!("{number:032x}"), "id": "0000000000000001", "name": format!("mail {EMAIL}"), "kind": "SERVER",
        "timestamp": now_ns() / 1000 - 5_000_000, "duration": number * 1000, "localEndpoint": {"serviceName": service},
    })
}

/// Sends [`EMAIL`] in three lines, two series and two spans.
async fn push_with_each_protocol(server: &Server) {
    let time = now_ns().to_string();
    for backfill in ["false", "true"] {
        let values = json!([[time, format!("{backfill} to {EMAIL}"), {"to": EMAIL}], [time, "health"]]);
        post_json(
            server,
            "/loki/api/v1/push",
            json!({"streams": [{"stream": {"app": EMAIL}, "values": values}]}),
            backfill,
        )
        .await;
    }
    let attributes = json!([{"key": "to", "value": {"stringValue": EMAIL}}]);
    for text in [EMAIL, "health"] {
        let record = json!({"timeUnixNano": time, "body": {"stringValue": text}, "attributes": attributes});
        post_json(
            server,
            "/otlp/v1/logs",
            json!({"resourceLogs": [{"scopeLogs": [{"logRecords": [record]}]}]}),
            "false",
        )
        .await;
    }
    let metric = json!({"name": "otlp", "gauge": {"dataPoints": [{"timeUnixNano": time, "asDouble": 1, "attributes": attributes}]}});
    post_json(
        server,
        "/otlp/v1/metrics",
        json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": [metric]}]}]}),
        "false",
    )
    .await;
    assert!(remote_write(server, &[format!("__name__=written to={EMAIL}")]).await.0 < 300);
    let span = json!({
        "traceId": format!("{:032x}", 9000), "spanId": "0000000000000001", "name": EMAIL, "startTimeUnixNano": time,
        "endTimeUnixNano": time, "events": [{"name": "exception", "attributes": attributes}],
    });
    post_json(server, "/v1/traces", json!({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]}), "false")
        .await;
    post_json(server, "/api/v2/spans", json!([zipkin_span(1000, "mail")]), "false").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_protocol_stores_what_a_rule_removes() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let target = listener.local_addr().unwrap();
    let page =
        async || ([("content-type", "text/plain; version=0.0.4")], format!("scraped{{to=\"{EMAIL}\"}} 1\n"));
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(page)).into_future());
    let mut rules = vec![
        json!({"name": "health", "signal": "logs", "selector": "{} |= `health`", "action": "drop"}),
        json!({"name": "quarter", "signal": "traces", "selector": "{ resource.service.name = `shop` }", "action": "sample", "rate": 0.25}),
    ];
    for (signal, action) in [("logs", "mask"), ("metrics", "hash"), ("traces", "mask")] {
        rules.push(json!({"name": signal, "signal": signal, "selector": "{}", "action": action, "values": ["email"]}));
    }
    let mut server = Server::with_limits(&format!(
        "metrics_generator_collection_interval: 1s, ingest_rules: {}",
        json!(rules)
    ));
    server.add_config(&format!(
        "distributor: {{ingest_rules_hash_key: {HASH_KEY}}}\n\
         scrape_configs: [{{job_name: a, scrape_interval: 1s, static_configs: [{{targets: ['{target}']}}]}}]\n"
    ));
    server.start().await;
    push_with_each_protocol(&server).await;
    for (effect, rule, rows) in
        [("dropped", "health", 3.0), ("changed", "logs", 3.0), ("changed", "traces", 2.0)]
    {
        assert_eq!(count(&server, effect, rule).await, rows, "{rule}");
    }
    post_json(
        &server,
        "/api/v2/spans",
        (1..=400).map(|number| zipkin_span(number, "shop")).collect(),
        "false",
    )
    .await;
    let estimate = (400.0 - count(&server, "dropped", "quarter").await) * 4.0;
    assert!((320.0..480.0).contains(&estimate), "{estimate}");
    let calls = format!(
        "round(traces_spanmetrics_calls_total{{service='shop', span_name='mail ***'}}) == {estimate}"
    );
    for query in [&calls, "count by (to) ({to=~'[0-9a-f]{16}'}) == 3"] {
        wait_for(query, async || promql(&server, query).await != json!([])).await;
    }
    let series = server
        .get(
            "/prometheus/api/v1/query_exemplars",
            &[("query", "traces_spanmetrics_latency_bucket{service='shop'}")],
        )
        .await;
    let exemplars: Vec<_> =
        series.as_array().unwrap().iter().flat_map(|one| one["exemplars"].as_array().unwrap()).collect();
    assert!(!exemplars.is_empty());
    for exemplar in exemplars {
        let path = format!("/tempo/api/traces/{}", exemplar["labels"]["traceID"].as_str().unwrap());
        assert!(text_of(&server, &path).await.contains("mail ***"));
    }
    let config = text_of(&server, "/config").await;
    assert!(config.contains("ingest_rules_hash_key") && !config.contains(HASH_KEY));
    server.kill();
    assert!(is_on_disk(&server.data(), "true to ***") && !is_on_disk(&server.data(), EMAIL));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rule_covers_the_name_under_which_a_field_was_sent() {
    let fields = ["note", "log", "hostname", "appname", "owner", "otelTraceID", "service.instance.id"];
    let rules = ["logs", "metrics"]
        .map(|signal| json!({"name": signal, "signal": signal, "selector": "{}", "action": "hash", "fields": fields}));
    // An earlier rule must not remove the record of renamings.
    let clear = json!({"name": "clear", "signal": "logs", "selector": "{}", "action": "transform", "statements": [r#"keep_keys(attributes, ["trace_id"])"#]});
    let rules = Vec::from_iter([clear].into_iter().chain(rules));
    // The record must not count against this limit.
    let mut server = Server::with_limits(&format!(
        "max_structured_metadata_entries_count: 1, ingest_rules: {}",
        json!(rules)
    ));
    server.add_config(&format!("distributor: {{ingest_rules_hash_key: {HASH_KEY}}}\n"));
    server.start().await;
    for (path, body) in [
        (
            "/jsonline?_msg_field=note&_stream_fields=team=owner",
            json!({"note": EMAIL, "owner": EMAIL, "otelTraceID": EMAIL}),
        ),
        ("/jsonline", json!({"hostname": EMAIL, "appname": EMAIL})),
        ("/jsonline", json!({"msg": "plain", "fromhost": "plain-host"})),
        (
            "/loki/api/v1/push",
            json!({"streams": [{"stream": {"host": "loki-host"}, "values": [[now_ns().to_string(), "loki"]]}]}),
        ),
    ] {
        post_json(&server, path, body, "false").await;
    }
    let point = format!(r#"events,appname={EMAIL} log="{EMAIL}""#);
    assert_eq!(post(&server, "/influx/write", &[], point.into()).await.0, 204);
    let resource = json!({"attributes": [{"key": "service.instance.id", "value": {"stringValue": EMAIL}}]});
    let metric = json!({"name": "up", "gauge": {"dataPoints": [{"timeUnixNano": (now_ns() - 1_000_000_000).to_string(), "asDouble": 1}]}});
    let metrics =
        json!({"resourceMetrics": [{"resource": resource, "scopeMetrics": [{"metrics": [metric]}]}]});
    post_json(&server, "/v1/metrics", metrics, "false").await;
    // The same labels as those of the OTLP series, but not from the attribute.
    assert!(remote_write(&server, &[format!("__name__=up instance={EMAIL}")]).await.0 < 300);

    let series = promql(&server, "up").await;
    let mut instances: Vec<_> =
        series.as_array().unwrap().iter().map(|one| one["metric"]["instance"].as_str().unwrap()).collect();
    instances.retain(|instance| *instance != EMAIL);
    let ([hash], 2) = (&instances[..], series.as_array().unwrap().len()) else { panic!("{series}") };
    let lines = async |query: &str| {
        let answer = server.get("/loki/api/v1/query_range", &[("query", query), ("since", "1h")]).await;
        answer["result"].as_array().unwrap().clone()
    };
    for query in [
        format!(r#"{{team="{hash}"}} |~ "^{hash}$" | trace_id="{hash}""#),
        format!(r#"{{host="{hash}", service_name="{hash}"}}"#),
        format!(r#"{{measurement="events", service_name="{hash}"}} |~ "^{hash}$""#),
        r#"{host="plain-host"} |~ "^plain$""#.to_owned(),
        r#"{host="loki-host"} |= "loki""#.to_owned(),
    ] {
        assert_eq!(lines(&query).await.len(), 1, "{query}");
    }
    let all = json!(lines(r#"{service_name=~".+"}"#).await).to_string();
    assert!(!all.contains(EMAIL) && !all.contains(model::RENAMED_FIELDS), "{all}");
}

#[tokio::test(flavor = "multi_thread")]
async fn relabelling_follows_ha_deduplication_and_precedes_the_limits() {
    let mut server = Server::with_limits(
        "accept_ha_samples: true, max_label_names_per_metric_series: 3, ingestion_rate: 0.001, ingestion_burst_size: 5, \
         drop_labels: [cluster, pod, node], metric_relabel_configs: [{source_labels: [__name__], regex: noise, action: drop}, \
         {source_labels: [__meta_tenant_id, __replica__, pod], target_label: origin}]",
    );
    server.start().await;
    for replica in ["one", "two"] {
        let common = format!("__replica__={replica} cluster=c node=n");
        let mut series: Vec<_> = (0..50).map(|pod| format!("__name__=noise {common} pod={pod}")).collect();
        series.push(format!("__name__=kept {common} pod={replica}"));
        let (status, text) = remote_write(&server, &series).await;
        assert!(status < 300, "{status} {text}");
    }
    let stored = server.get("/prometheus/api/v1/series", &[("match[]", "{__name__=~'kept|noise'}")]).await;
    assert_eq!(stored, json!([{"__name__": "kept", "origin": "fake;;one"}]));
    assert_eq!(count(&server, "dropped", "metric_relabel_configs").await, 50.0);
    // The dropped samples have left room under the rate limit.
    let (status, text) =
        remote_write(&server, &["__name__=wide a=1 b=2".to_owned(), "__name__=narrow".to_owned()]).await;
    assert!(status == 400 && text.contains("ingest rule \"metric_relabel_configs\""), "{status} {text}");
    assert_ne!(promql(&server, "narrow").await, json!([]));
}

#[test]
fn the_check_and_the_start_name_an_invalid_rule() {
    let limits = "ingest_rules: [{name: joined, signal: logs, selector: '{}', action: parse, stages: [{multiline: {}}]}]";
    let own = Server::with_limits(limits);
    let overridden = Server::new("");
    let runtime = overridden.dir().join("runtime.yaml");
    std::fs::write(&runtime, format!("overrides: {{a: {{{limits}}}}}")).unwrap();
    overridden.add_config(&format!("runtime_config: {{file: {}}}\n", runtime.display()));
    for (argument, file) in [
        ("check", own.config()),
        ("check", runtime),
        ("--config.file", own.config()),
        ("--config.file", overridden.config()),
    ] {
        let output = Command::new(program()).arg(argument).arg(file).output().unwrap();
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && text.contains("ingest rule \"joined\": the stage multiline"),
            "{text}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_that_is_repeated_at_another_node_is_stored_once() {
    let folder = tempfile::tempdir().unwrap();
    let runtime = folder.path().join("runtime.yaml");
    let write_rules = |rate: f64| {
        let rules = json!([
            {"name": "half", "signal": "logs", "selector": "{}", "action": "sample", "rate": rate},
            {"name": "mail", "signal": "logs", "selector": "{}", "action": "hash", "values": ["email"]},
        ]);
        let new = folder.path().join("new");
        std::fs::write(&new, json!({"overrides": {"a": {"ingest_rules": rules}}}).to_string()).unwrap();
        std::fs::rename(new, &runtime).unwrap();
    };
    write_rules(0.5);
    let names = ["n1", "n2", "n3"];
    let mut nodes =
        names.map(|name| Server::node(name, "all", &folder.path().join("bucket"), 0, &["bucket".to_owned()]));
    for node in &mut nodes {
        node.change_config(|config| {
            config["runtime_config"] = json!({"file": runtime, "period": "100ms"});
            config["distributor"] = json!({"ingest_rules_hash_key": HASH_KEY});
        });
        node.start().await;
    }
    for node in &nodes {
        node.wait_for_ring(&names.map(|name| (name, "ACTIVE"))).await;
    }
    let values: Vec<_> = (0..400).map(|at| json!([now_ns().to_string(), format!("{at} {EMAIL}")])).collect();
    let body = json!({"streams": [{"stream": {"app": "shop"}, "values": values}]}).to_string();
    let push = async |node: &Server, tenant: &str| {
        let request = http_client().post(format!("{}/loki/api/v1/push", node.url())).body(body.clone());
        let request = request.header("x-scope-orgid", tenant).header("content-type", "application/json");
        wait_for("a push", async || request.try_clone().unwrap().send().await.unwrap().status() == 204).await;
        node.lines_of(tenant).await
    };
    let first = push(&nodes[0], "a").await;
    assert!((120..280).contains(&first.len()) && !first.concat().contains(EMAIL), "{first:?}");
    assert_eq!(push(&nodes[0], "b").await.len(), 400);
    write_rules(50.0);
    wait_for("the failed reload", async || nodes[1].log_tail().contains("the rate is 50")).await;
    nodes[0].kill();
    assert_eq!(push(&nodes[1], "a").await, first);
    write_rules(1.0);
    wait_for("the new rate", async || push(&nodes[2], "a").await.len() == 400).await;
}

/// A document with [`EMAIL`] at `path`, within objects, arrays and strings of JSON.
fn nested_document(random: &mut Random, path: &str) -> Value {
    let (first, rest) = path.split_once('.').unwrap();
    let mut document = json!({"message": "booked", "app": "shop"});
    document[first] = rest.rsplit('.').fold(json!(EMAIL), |inner, key| {
        let object = json!({key: inner, "room": 7});
        match random.below(3) {
            0 => object,
            1 => json!([object]),
            _ => json!(object.to_string()),
        }
    });
    document
}

#[tokio::test]
async fn a_mask_finds_its_path_in_the_documents_of_every_protocol() {
    let fields = ["guests.email", "cc.recipient", "order.items.buyer.mail", "message.sender"];
    let rule =
        json!({"name": "paths", "signal": "logs", "selector": "{}", "action": "mask", "fields": fields});
    let mut server = Server::with_limits(&format!("ingest_rules: [{rule}]"));
    server.start().await;
    let mut random = Random(5);
    let mut sent = 0;
    for (number, field) in fields.repeat(6).into_iter().enumerate() {
        let mut document = nested_document(&mut random, field);
        document["number"] = number.into();
        let values = json!([[now_ns().to_string(), document.to_string()]]);
        let streams = json!({"streams": [{"stream": {"app": "shop"}, "values": values}]});
        for (path, body) in [
            ("/loki/api/v1/push", streams.to_string()),
            ("/jsonline", format!("{document}\n")),
            ("/elasticsearch/shop/_bulk", format!("{{\"create\":{{}}}}\n{document}\n")),
            ("/services/collector/event", json!({"event": document}).to_string()),
        ] {
            let (status, text) =
                post(&server, path, &[("content-type", "application/json")], body.into()).await;
            assert!(status < 300, "{path}: {status} {text}");
            sent += 1;
        }
    }
    let end = (now_ns() + 60_000_000_000).to_string();
    let params = [("query", r#"{service_name=~".+"}"#), ("limit", "1000"), ("end", end.as_str())];
    let stored = server.get("/loki/api/v1/query_range", &params).await["result"].to_string();
    assert_eq!((stored.matches(EMAIL).count(), stored.matches("***").count()), (0, sent), "{stored}");
}
