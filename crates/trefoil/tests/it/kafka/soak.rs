//! `cargo x kafka`: 20,000 rows a second through Kafka while the programs are killed in turn, and their cost beside the direct way.
//!
//! An agent gets lines, samples and spans, and writes them to topics. The server reads these, apart from one with raw lines, which a
//! second agent reads and pushes.

use super::broker::Broker;
use super::{
    consumer, lines, post, post_json, post_samples, server_with, spans, start_agent, stored_samples,
    stored_spans, value,
};
use crate::harness::{Agent, Server, free_ports, wait_for, wait_for_value};
use base::Clock;
use serde_json::{Value, json};
use std::fmt::Write as _;
use std::time::{Duration, Instant};

const TICK: Duration = Duration::from_millis(100);
/// Rows of a tick.
const LINES: u64 = 1240;
const RAW_LINES: u64 = 400;
const SAMPLES: u64 = 300;
const SPANS: u64 = 60;
const STREAMS: u64 = 20;
const KILL_INTERVAL: Duration = Duration::from_secs(15);
/// Ticks of each way in the comparison.
const COMPARED_TICKS: u64 = 400;
const TOPICS: &[&str] = &["otlp_logs", "otlp_metrics", "otlp_spans", "raw"];

/// A push with the lines of `tick`, which are numbered from 0 over all ticks.
fn push(job: &str, tick: u64, count: u64, time_ns: i64) -> Vec<u8> {
    let streams = (0..STREAMS).map(|stream| {
        let mut values = String::new();
        for at in (stream..count).step_by(STREAMS as usize) {
            let number = tick * count + at;
            let time_ns = time_ns + at as i64;
            let user = number * 7919 % 10_007;
            let took = number * 31 % 997;
            write!(values, r#",["{time_ns}","n={number} level=info method=GET path=/api/orders/{user} status=200 took={took}ms"]"#).unwrap();
        }
        format!(r#"{{"stream":{{"job":"{job}","pod":"{stream}"}},"values":[{}]}}"#, &values[1..])
    });
    format!(r#"{{"streams":[{}]}}"#, streams.collect::<Vec<_>>().join(",")).into()
}

/// Sends the rows of `ticks` ticks to the two ports of an agent, each request until it is taken. Returns the time that this took.
async fn load([port, raw_port]: [u16; 2], ticks: u64) -> Duration {
    let started = tokio::time::Instant::now();
    let start_ns = Clock::System.now_ns();
    let url = |port| format!("http://127.0.0.1:{port}/loki/api/v1/push");
    let lines_url = url(port);
    let raw_url = url(raw_port);
    for tick in 0..ticks {
        let since = TICK * tick as u32;
        tokio::time::sleep_until(started + since).await;
        let time_ns = start_ns + since.as_nanos() as i64;
        let spans = spans(tick * 20, time_ns);
        tokio::join!(
            post(&lines_url, "application/json", push("shop", tick, LINES, time_ns)),
            post(&raw_url, "application/json", push("raw", tick, RAW_LINES, time_ns)),
            post_samples(port, SAMPLES as usize, time_ns / 1_000_000),
            post_json(port, "/v1/traces", &spans),
        );
    }
    started.elapsed()
}

/// An agent whose first port leads to the client `all`, and the second to `raw`.
async fn writer(ports: [u16; 2], mut all: Value, mut raw: Value) -> Agent {
    (all["name"], raw["name"], raw["signals"]) = ("all".into(), "raw".into(), json!(["logs"]));
    (all["batchwait"], raw["batchwait"]) = ("100ms".into(), "100ms".into());
    let receivers = [("all", ports[0]), ("raw", ports[1])]
        .map(|(name, port)| json!({"name": name, "http_port": port, "send_to": [name]}));
    start_agent(json!({"receivers": receivers, "clients": [all, raw]})).await
}

fn producer(broker: &Broker, logs: Value) -> Value {
    json!({"kafka_producer": {"brokers": [broker.address()], "logs": logs}})
}

/// Waits for all rows of `ticks`, and checks that there are no others.
async fn check(server: &Server, ticks: u64) {
    wait_for_value("samples", ticks * SAMPLES, async || stored_samples(server).await).await;
    for (job, count) in [("shop", ticks * LINES), ("raw", ticks * RAW_LINES)] {
        wait_for_value(job, count, async || lines(server, &format!("{{job=\"{job}\"}}")).await).await;
        // A line that is missing and another that is there twice would leave the count as it is.
        let query = format!("sum(sum_over_time({{job=\"{job}\"}} | logfmt n | unwrap n [1h]))");
        assert_eq!(value(server, "/loki/api/v1/query", &query).await, count * (count - 1) / 2, "{job}");
    }
    wait_for_value("spans", ticks * SPANS, async || stored_spans(server).await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a long run: cargo x kafka"]
async fn each_row_is_stored_once_while_all_are_killed_in_turn() {
    let minutes: u64 = std::env::var("TREFOIL_KAFKA_MINUTES").map_or(10, |text| text.parse().unwrap());
    let mut broker = Broker::apache_kafka(3, TOPICS);
    let mut server = server_with(&[consumer(&broker, json!({}))]).await;
    let ports = free_ports();
    let ticks = minutes * 600;
    let raw = producer(&broker, json!({"topic": "raw", "encoding": "raw"}));
    let mut writer = writer(ports, producer(&broker, json!({})), raw).await;
    let topic = json!({"brokers": [broker.address()], "topics": ["raw"], "labels": {"job": "raw"}, "use_incoming_timestamp": true});
    let client = json!({"url": server.url(), "backoff_config": {"max_period": "2s"}});
    let mut reader =
        start_agent(json!({"clients": [client], "scrape_configs": [{"job_name": "raw", "kafka": topic}]}))
            .await;
    let is_sent = tokio::sync::Notify::new();
    let mut kills = 0;
    let sending = async {
        let took = load(ports, ticks).await;
        is_sent.notify_one();
        took
    };
    let killing = async {
        while tokio::time::timeout(KILL_INTERVAL, is_sent.notified()).await.is_err() {
            let program =
                [None, Some(&mut reader), None, Some(&mut writer)].into_iter().nth(kills % 4).flatten();
            match program {
                Some(program) => {
                    program.kill();
                    tokio::time::sleep(Duration::from_secs(1)).await;
                    program.start().await;
                }
                None if kills % 4 == 0 => {
                    let node = kills / 4 % 3 + 1;
                    broker.execute(&format!("kill {node}"));
                    broker.execute(&format!("start {node}"));
                }
                None => {
                    server.kill();
                    server.start().await;
                }
            }
            kills += 1;
        }
    };
    let (took, ()) = tokio::join!(sending, killing);
    let rows = ticks * (LINES + RAW_LINES + SAMPLES + SPANS);
    println!("{rows} rows in {took:.0?}, {:.0} a second, {kills} kills", rows as f64 / took.as_secs_f64());
    check(&server, ticks).await;
    println!("each row is stored once");
}

/// Times from the push of a line to the agent until a query finds it, sorted.
async fn delays(server: &Server, port: u16) -> Vec<Duration> {
    let mut delays = Vec::new();
    let began = Instant::now();
    while began.elapsed() < TICK * COMPARED_TICKS as u32 {
        let started = Instant::now();
        let time_ns = Clock::System.now_ns().to_string();
        post_json(
            port,
            "/loki/api/v1/push",
            &json!({"streams": [{"stream": {"job": "probe"}, "values": [[time_ns, "probe"]]}]}),
        )
        .await;
        let query = [("query", "{job=\"probe\"}"), ("start", &time_ns)];
        while server.get("/loki/api/v1/query_range", &query).await["result"] == json!([]) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        delays.push(started.elapsed());
        tokio::time::sleep(Duration::from_millis(437)).await;
    }
    delays.sort();
    delays
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a long run: cargo x kafka"]
async fn cost_beside_the_direct_way() {
    println!("| way | agent | server | broker | median delay | longest delay |");
    for is_direct in [true, false] {
        let mut broker = Broker::apache_kafka(1, TOPICS);
        let server = server_with(&Vec::from_iter((!is_direct).then(|| consumer(&broker, json!({}))))).await;
        let client = if is_direct { json!({"url": server.url()}) } else { producer(&broker, json!({})) };
        let ports = free_ports();
        let agent = writer(ports, client.clone(), client).await;
        wait_for("the group", async || {
            is_direct || server.metric("trefoil_kafka_partitions{", "").await > 0.0
        })
        .await;
        let mut cpu = async || {
            let of_broker: f64 = broker.execute("cpu").parse().unwrap();
            [agent.process().cpu_seconds(), server.metric("process_cpu_seconds_total", "").await, of_broker]
        };
        let before = cpu().await;
        let (_, delays) = tokio::join!(load(ports, COMPARED_TICKS), delays(&server, ports[0]));
        let after = cpu().await;
        let millions = (COMPARED_TICKS * (LINES + RAW_LINES + SAMPLES + SPANS)) as f64 / 1e6;
        let [of_agent, of_server, of_broker] = [0, 1, 2].map(|at| (after[at] - before[at]) / millions);
        let way = if is_direct { "direct" } else { "Kafka" };
        let median = delays[delays.len() / 2];
        let longest = delays[delays.len() - 1];
        println!(
            "| {way} | {of_agent:.2} | {of_server:.2} | {of_broker:.2} | {median:.0?} | {longest:.0?} |"
        );
        check(&server, COMPARED_TICKS).await;
    }
    println!("CPU in seconds for a million rows");
}
