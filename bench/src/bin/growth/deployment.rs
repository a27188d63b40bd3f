//! Runs a server over an object store that counts its requests.

use crate::questions::Request;
use anyhow::{Result, ensure};
use bench::object_store::{ObjectStore, Traffic};
use bench::server::{Kind, Launch, Server};
use bench::usage::{Usage, size_of_directory};
use model::Signal;
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// A running server and its object store.
pub struct Deployment {
    pub store: Arc<ObjectStore>,
    server: Server,
}

/// Cost of a request to the server. `requests` and `bytes` are those to the object store.
#[derive(Clone, Copy, Default)]
pub struct Cost {
    pub cpu_ms: f64,
    pub wall_ms: f64,
    pub requests: u64,
    pub bytes: u64,
}

impl std::ops::AddAssign for Cost {
    fn add_assign(&mut self, other: Self) {
        self.cpu_ms += other.cpu_ms;
        self.wall_ms += other.wall_ms;
        self.requests += other.requests;
        self.bytes += other.bytes;
    }
}

impl Deployment {
    /// Starts `program` with the objects in the folder `bucket`.
    pub async fn start(program: &Path, bucket: &Path) -> Result<Self> {
        // The server would miss the disk of an earlier one.
        drop(std::fs::remove_dir_all(bucket.join("cluster")));
        let (store, port) = ObjectStore::start(bucket).await?;
        let launch = Launch::new(Kind::Trefoil, program)?
            .with_object_store(port)
            .without_span_metrics()
            .set("limits_config.max_query_series", 10_000)
            .set("limits_config.max_query_length", "0s")
            .set("limits_config.max_search_duration", "0s")
            .set("limits_config.max_metrics_duration", "0s");
        Ok(Self { store, server: launch.start().await? })
    }

    /// Restarts the server with empty caches. Returns the cost until shortly after it is ready.
    pub async fn restart(&mut self) -> Result<Cost> {
        self.server.kill()?;
        std::fs::remove_dir_all(self.server.data())?;
        let before = self.traffic();
        let began = Instant::now();
        self.server.start_again().await?;
        // Work that follows belongs to the start, not to the first query.
        tokio::time::sleep(Duration::from_millis(100)).await;
        Ok(Cost { cpu_ms: self.usage()?.thread_seconds * 1e3, ..self.cost_since(before, began) })
    }

    pub fn set_latency(&self, latency: Duration) {
        *self.store.latency.lock() = latency;
    }

    pub fn usage(&self) -> Result<Usage> {
        self.server.usage()
    }

    /// Size of the key indexes of `signal`, without parts that wait for their deletion.
    pub fn index_bytes(&self, signal: Signal) -> u64 {
        let folder =
            self.store.folder.join(format!("keys/{}/{}/manifests", signal.name(), model::Tenant::single()));
        let files = std::fs::read_dir(&folder).into_iter().flatten().flatten();
        let manifests =
            files.filter_map(|file| index::keys::Manifest::decode(&std::fs::read(file.path()).ok()?).ok());
        let parts: u64 = manifests.flat_map(|manifest| manifest.parts).map(|part| part.size_bytes).sum();
        parts + size_of_directory(&folder).unwrap_or(0)
    }

    /// Requests to the object store so far, and their bytes.
    fn traffic(&self) -> (u64, u64) {
        let mut sum = Traffic::default();
        self.store.traffic.lock().values().for_each(|traffic| sum += *traffic);
        (sum.reads + sum.writes, sum.bytes)
    }

    /// Wall time and traffic, without CPU time.
    fn cost_since(&self, before: (u64, u64), began: Instant) -> Cost {
        let wall_ms = began.elapsed().as_secs_f64() * 1e3;
        let after = self.traffic();
        Cost { cpu_ms: 0.0, wall_ms, requests: after.0 - before.0, bytes: after.1 - before.1 }
    }

    async fn measure<T>(&self, work: impl Future<Output = Result<T>>) -> Result<(T, Cost)> {
        let before = self.traffic();
        let usage = self.usage()?;
        let began = Instant::now();
        let done = work.await?;
        let cost = self.cost_since(before, began);
        Ok((done, Cost { cpu_ms: self.usage()?.cpu_since(&usage) * 1e3, ..cost }))
    }

    /// Sends a body with rows of `signal`.
    pub async fn write(&self, signal: Signal, body: Vec<u8>) -> Result<()> {
        self.server.write(signal, body).await
    }

    /// Executes an administrative operation, such as `flush`.
    pub async fn post(&self, operation: &str) -> Result<Cost> {
        Ok(self.measure(self.server.post(operation)).await?.1)
    }

    /// Runs a query, and checks the number of its results.
    pub async fn ask(&self, request: &Request) -> Result<Cost> {
        let Request { path, parameters, list, results } = request;
        let (text, cost) = self.measure(self.server.get(path, parameters)).await?;
        let answer: Value = serde_json::from_str(&text)?;
        let found = answer.pointer(list).and_then(Value::as_array).map_or(0, Vec::len);
        ensure!(results.contains(&found), "{path} {parameters:?}: {found} results instead of {results:?}");
        ensure!(answer["warnings"].as_array().is_none_or(Vec::is_empty), "{path}: {}", answer["warnings"]);
        Ok(cost)
    }
}
