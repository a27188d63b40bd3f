//! A Trefoil with all signals and a rule that hides fields, and the cost of its queries for readers with different policies.

mod administrator;
mod queries;

pub use administrator::{Administrator, HIDDEN_FIELDS};
pub use queries::{Query, WORKLOADS, Workload};

use crate::scrapes::Scrapes;
use crate::shop::{SECOND_NS, Traces};
use anyhow::{Result, ensure};
use model::LabelsBuilder;
use serde_json::Value;
use std::path::Path;
use std::time::{Duration, Instant};

/// Fewest runs of each query for each reader.
const ROUNDS_MIN: usize = 3;

/// A server with data.
pub struct Fixture {
    pub admin: Administrator,
    trace_ids: Vec<String>,
    end_ns: i64,
}

impl Fixture {
    /// Starts `program` with `settings` as for its `--set`. Puts three quarters of the data into blocks, and the newest quarter into
    /// heads. A `size` of 1 stands for 2 MB of logs, 6 scrape targets and 500 traces.
    pub async fn start(program: &Path, settings: &[String], size: usize) -> Result<Self> {
        let admin = Administrator::of_new_server(program, settings).await?;
        let mut corpus = crate::corpus::generate(size * 2_000_000, (size * 5).max(20));
        for (stream, team) in corpus.streams.iter_mut().zip(["bank", "shop"].into_iter().cycle()) {
            stream.labels = LabelsBuilder::from(stream.labels.as_ref()).set("namespace", team).build();
        }
        let end_ns = corpus.range_ns.1;
        let traces = Traces::between(end_ns - WORKLOADS[2].range_seconds * SECOND_NS, end_ns, size * 500, 7);
        let scrapes = Scrapes::new(size * 6, 30);
        let samples = scrapes.bodies().map(|body| snap::raw::Encoder::new().compress_vec(&body));
        let mut pushes = [
            ("/loki/api/v1/push", crate::pushes::bodies(&corpus).collect()),
            ("/api/v1/write", samples.collect::<Result<_, _>>()?),
            ("/v1/traces", traces.bodies),
        ];
        for is_flushed in [true, false] {
            for (path, bodies) in &mut pushes {
                let count = if is_flushed { bodies.len() * 3 / 4 } else { bodies.len() };
                for body in bodies.drain(..count) {
                    admin.post(path, "application/x-protobuf", body).await?;
                }
            }
            for path in ["/flush", "/compact"].into_iter().filter(|_| is_flushed) {
                admin.post(path, "application/json", Vec::new()).await?;
            }
        }
        Ok(Self { admin, trace_ids: traces.ids, end_ns })
    }

    /// Returns the median CPU seconds of `query` for each reader, which is a token, the text for `TEAM`, and whether its reads are
    /// recorded. Readers take turns at being first, and each round has another range, so that no result can come from a cache.
    pub async fn measure(
        &self,
        workload: &Workload,
        query: &Query,
        readers: &[(&str, &str, bool)],
        seconds: f64,
    ) -> Result<Vec<f64>> {
        let &(name, path, text, pointer) = query;
        let started = Instant::now();
        let mut costs = vec![Vec::new(); readers.len()];
        for round in
            (0..).take_while(|round| *round < ROUNDS_MIN || started.elapsed().as_secs_f64() < seconds)
        {
            let path = path.replace("ID", &self.trace_ids[round * 997 % self.trace_ids.len()]);
            let end_ns = self.end_ns - round as i64 * SECOND_NS / 100;
            let mut counts = Vec::new();
            for at in (0..readers.len()).map(|turn| (turn + round) % readers.len()) {
                let (token, matcher, is_recorded) = readers[at];
                let params = [
                    (if path.contains("/v1/") { "query" } else { "q" }, text.replace("TEAM", matcher)),
                    ("start", model::time::rfc3339(end_ns - workload.range_seconds * SECOND_NS)),
                    ("end", model::time::rfc3339(end_ns)),
                    ("step", (workload.range_seconds / 120).to_string()),
                ];
                let before = self.admin.server_usage()?;
                let answer = self.admin.get(token, is_recorded, &path, &params).await?;
                // The kernel adds the time of a thread only when the thread pauses.
                tokio::time::sleep(Duration::from_millis(1)).await;
                costs[at].push(self.admin.server_usage()?.cpu_since(&before));
                let answer: Value = serde_json::from_str(&answer)?;
                counts.push(answer.pointer(pointer).and_then(Value::as_array).map_or(0, Vec::len));
            }
            ensure!(
                counts.iter().all(|count| *count > 0 && *count == counts[0]),
                "{name}: the readers get {counts:?} results"
            );
        }
        costs.iter_mut().for_each(|runs| runs.sort_by(f64::total_cmp));
        Ok(costs.iter().map(|runs| runs[runs.len() / 2]).collect())
    }
}
