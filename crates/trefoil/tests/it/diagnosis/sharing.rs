//! Readers share a recent diagnosis, but only of the data that each of them may see.

use super::laws::{NOW_NS, post, start, time};
use crate::harness::Client;
use reqwest::Method;
use serde_json::{Value, json};
use std::time::Duration;

async fn push(client: &Client, service: &str, kilobytes: i64) {
    let lines = (0..kilobytes)
        .step_by(50)
        .map(|at| json!([time(10 + at / 50), "x".repeat(1000 * kilobytes.min(50) as usize)]));
    let stream = json!({"stream": {"service_name": service}, "values": Vec::from_iter(lines)});
    post(client, "/loki/api/v1/push", json!({"streams": [stream]})).await;
}

async fn services(client: &Client, parameters: &str) -> String {
    let (_, text) =
        client.send(Method::GET, &format!("/trefoil/api/v1/findings?{parameters}"), String::new()).await;
    let answer: Value = serde_json::from_str(&text).unwrap();
    Vec::from_iter(answer["services"].as_array().unwrap().iter().filter_map(|one| one["name"].as_str()))
        .join(" ")
}

#[tokio::test]
async fn a_diagnosis_is_shared_only_within_its_tenant_policy_range_and_time() {
    let (clock, server) = start().await;
    let acme = server.member_of("acme").await;
    let other = server.member_of("other").await;
    let reader = json!({"tenants": ["acme"], "permissions": ["read"]});
    let mut team = reader.clone();
    team["selectors"] = json!([r#"{service_name="b"}"#]);
    let colleague = server.token(reader).await;
    let team = server.token(team).await;
    push(&acme, "a", 4400).await;
    push(&other, "z", 4400).await;
    assert_eq!(services(&acme, "").await, "a");
    push(&acme, "b", 1).await;
    clock.advance(Duration::from_secs(5)).await;
    assert_eq!(services(&colleague, "").await, "a", "the diagnosis is shared");
    assert_eq!([services(&team, "").await, services(&other, "").await], ["b", "z"]);
    assert_eq!([services(&acme, "since=2h").await, services(&acme, "environment=test").await], ["a b", ""]);
    clock.advance(Duration::from_secs(25)).await;
    assert_eq!(services(&acme, "").await, "a b", "it has expired");
    push(&acme, "c", 100).await;
    assert_eq!(services(&acme, "").await, "a b c", "much data has arrived");
    let start_seconds = NOW_NS / base::unit::SECOND_NS - 3600;
    post(
        &acme,
        &format!(r#"/loki/api/v1/delete?query={{service_name="b"}}&start={start_seconds}"#),
        Value::Null,
    )
    .await;
    assert_eq!(services(&acme, "").await, "a c", "data was deleted");
}
