//! Measures pushes and queries of logs.

use anyhow::{Result, ensure};
use bench::corpus::Corpus;
use bench::pushes;
use bench::queries::logs::{Query, describe, request};
use bench::server::{Kind, Launch, Server};
use bench::usage::{Usage, files_below, size_of_directory};
use serde_json::Value;
use std::path::Path;
use std::time::Instant;

/// Cost of a request.
#[derive(Default)]
pub struct Cost {
    pub cpu_seconds: f64,
    /// CPU seconds of the first run, for queries that are measured several times.
    pub first_cpu_seconds: f64,
    pub wall_seconds: f64,
    /// Bytes that a query fetched from storage.
    pub fetched_bytes: u64,
    /// Description of the result of a query.
    pub result: String,
}

/// Runs of a query with warm caches.
const WARM_RUNS: u32 = 5;

/// Prepares a server with an empty data directory.
pub fn launch(program: &Path) -> Result<Launch> {
    Ok(Launch::new(Kind::Trefoil, program)?.set("limits_config.max_query_series", 10_000))
}

/// Starts a server with an empty data directory.
pub async fn start_server(program: &Path, settings: &[(&'static str, &str)]) -> Result<Server> {
    let launch = settings.iter().fold(launch(program)?, |launch, (key, value)| launch.set(key, *value));
    launch.start().await
}

/// Restarts the server. Returns the seconds until it is ready.
pub async fn restart(server: &mut Server) -> Result<f64> {
    server.stop().await?;
    let started = Instant::now();
    server.start_again().await?;
    Ok(started.elapsed().as_secs_f64())
}

pub fn resident_memory_mb(server: &Server) -> Result<f64> {
    Ok(server.usage()?.memory_mb)
}

/// Pushes all lines in the order of their timestamps. The requests are created before the measurement,
/// because agents run on other hosts.
pub async fn push(server: &Server, corpus: &Corpus) -> Result<Cost> {
    let bodies: Vec<_> = pushes::bodies(corpus).collect();
    let before = server.usage()?;
    let started = Instant::now();
    for body in bodies {
        server.push(model::Signal::Line, body).await?;
    }
    cost_since(server, started, &before)
}

/// Executes an administrative operation, such as `flush`.
pub async fn operate(server: &Server, operation: &str) -> Result<Cost> {
    let before = server.usage()?;
    let started = Instant::now();
    server.post(operation).await?;
    cost_since(server, started, &before)
}

/// Runs a query several times and returns the run with the median CPU time.
pub async fn query(server: &Server, query: &Query, corpus: &Corpus) -> Result<Cost> {
    let first = query_once(server, query, corpus).await?;
    let mut costs = Vec::new();
    for _ in 0..WARM_RUNS {
        costs.push(query_once(server, query, corpus).await?);
    }
    costs.sort_unstable_by(|one, other| one.cpu_seconds.total_cmp(&other.cpu_seconds));
    let median = costs.swap_remove(costs.len() / 2);
    Ok(Cost { first_cpu_seconds: first.cpu_seconds, ..median })
}

/// Runs a query once and checks its result.
pub async fn query_once(server: &Server, query: &Query, corpus: &Corpus) -> Result<Cost> {
    let before = server.usage()?;
    let started = Instant::now();
    let (path, params) = request(query, corpus.range_ns);
    let text = server.get(&format!("loki/api/v1/{path}"), &params).await?;
    let cost = cost_since(server, started, &before)?;
    let body: Value = serde_json::from_str(&text)?;
    let (result, total) = describe(&body["data"]["result"]);
    if let Some(expected) = query.expected {
        let name = query.name;
        ensure!(total == expected as f64, "{name}: {result}, sum {total}, expected {expected}");
    }
    let fetched = body["data"]["stats"]["querier"]["store"]["chunk"]["compressedBytes"].as_u64();
    Ok(Cost { result, fetched_bytes: fetched.unwrap_or(0), ..cost })
}

fn cost_since(server: &Server, started: Instant, before: &Usage) -> Result<Cost> {
    let wall_seconds = started.elapsed().as_secs_f64();
    Ok(Cost { cpu_seconds: server.usage()?.cpu_since(before), wall_seconds, ..Cost::default() })
}

/// Number and size of all stored objects.
pub fn stored_objects(server: &Server) -> Result<(usize, u64)> {
    let bucket = server.data().join("bucket");
    Ok((files_below(&bucket)?.len(), size_of_directory(&bucket)?))
}
