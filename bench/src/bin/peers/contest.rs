//! Trefoil and one peer with the same data. They take turns, so that only one of them works at a time.

use crate::Run;
use crate::report::{Figures, median};
use anyhow::{Context as _, Result, bail};
use bench::server::{Kind, Launch, Server};
use bench::usage::{files_below, size_of_directory};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use model::Signal;
use std::path::Path;
use std::time::{Duration, Instant};

/// Pushes that are in progress at once.
pub const SENDERS: usize = 4;
/// File with the figures of an ingest. Kept data without it is incomplete.
const INGEST_FILE: &str = "ingest.json";
/// Names and units of the figures of an ingest.
const INGEST_ROWS: [(&str, &str); 5] = [
    ("ingest and flush", "s CPU"),
    ("ingest and flush, wall time", "s"),
    ("ingest with merges and key indexes", "s CPU"),
    ("peak memory of ingest", "MB"),
    ("peak memory with merges", "MB"),
];
/// The kernel adds a thread's CPU time when the thread pauses, which is shortly after the answer.
const ACCOUNTING_DELAY: Duration = Duration::from_millis(2);

pub struct Contest<'a> {
    run: &'a Run,
    /// Trefoil, and the peer unless it is missing.
    pub servers: Vec<Server>,
    /// Ratios of the CPU time of all queries, and whether each was cold.
    ratios: Vec<(bool, f64)>,
}

/// Prepares a Trefoil with the settings of this benchmark.
pub fn trefoil(run: &Run) -> Result<Launch> {
    Ok(Launch::new(Kind::Trefoil, &run.trefoil)?
        .without_span_metrics()
        .set("compactor.retention_delete_delay", "0s")
        .set("limits_config.reject_old_samples", false)
        .set("limits_config.max_query_series", 100_000)
        .set("limits_config.max_query_length", "0s")
        .set("limits_config.max_search_duration", "0s")
        .set("limits_config.max_metrics_duration", "0s")
        .args(run.options.set.iter().map(|setting| format!("--set={setting}"))))
}

impl<'a> Contest<'a> {
    /// Starts both servers in the folder `name`, and begins their table.
    pub async fn start(run: &'a Run, name: &str, title: &str, peer: Kind) -> Result<Self> {
        run.report.heading(&format!("{name}: {title}"), &peer.name());
        let (program, option) = match peer {
            Kind::VictoriaLogs => (&run.options.victoria_logs, "--victoria-logs"),
            Kind::VictoriaMetrics => (&run.options.victoria_metrics, "--victoria-metrics"),
            Kind::VictoriaTraces => (&run.options.victoria_traces, "--victoria-traces"),
            Kind::ClickHouse => (&run.options.chdb_python, "--chdb-python"),
            _ => bail!("{peer:?} is no peer of this benchmark"),
        };
        let (mut launches, mut servers) = (vec![(Kind::Trefoil, trefoil(run)?)], Vec::new());
        match program {
            Some(program) => launches.push((peer, Launch::new(peer, program)?)),
            None => run.report.missing(format!("{peer:?}; name its program with {option}")),
        }
        for (kind, launch) in launches {
            let folder = run.folder.join(name).join(kind.name());
            let is_rewritten = kind == Kind::Trefoil && run.options.rewrite;
            if folder.exists() && (is_rewritten || !folder.join(INGEST_FILE).exists()) {
                std::fs::remove_dir_all(&folder)?;
            }
            servers.push(launch.in_folder(folder).start().await?);
        }
        Ok(Self { run, servers, ratios: Vec::new() })
    }

    /// Starts Trefoil with one more setting on a copy of its data of the finished contest `name`. Trefoil with the original is the peer.
    pub async fn start_copy(
        run: &'a Run,
        name: &str,
        title: &str,
        setting: (&'static str, &str),
    ) -> Result<Self> {
        run.report.heading(&format!("{name}: {title}"), "before");
        let original = run.folder.join(name).join(Kind::Trefoil.name());
        let copy = original.with_file_name("copy");
        if copy.exists() {
            std::fs::remove_dir_all(&copy)?;
        }
        for file in files_below(&original)? {
            let target = copy.join(file.strip_prefix(&original)?);
            std::fs::create_dir_all(target.parent().unwrap_or(&copy))?;
            std::fs::copy(file, target)?;
        }
        let changed = trefoil(run)?.set(setting.0, setting.1).in_folder(copy).start().await?;
        let servers = vec![changed, trefoil(run)?.in_folder(original).start().await?];
        Ok(Self { run, servers, ratios: Vec::new() })
    }

    /// Sends its `bodies` to each server that has no kept data, as fast as it takes them.
    pub async fn ingest(
        &mut self,
        signal: Signal,
        senders: usize,
        bodies: impl Fn(Kind) -> Vec<Bytes>,
    ) -> Result<()> {
        let (mut costs, mut stored, mut note) = (Vec::new(), Vec::new(), String::new());
        for server in &mut self.servers {
            let file = server.data().with_file_name(INGEST_FILE);
            if file.exists() {
                note += &format!("({:?}: earlier run) ", server.kind());
            } else {
                let cost = ingest(server, signal, senders, bodies(server.kind())).await?;
                // A peer may hold a part of its data only in memory until it shuts down.
                server.stop().await?;
                std::fs::write(&file, serde_json::to_vec(&cost)?)?;
                server.start_again().await?;
            }
            costs.push(serde_json::from_slice::<[f64; INGEST_ROWS.len()]>(&std::fs::read(file)?)?);
            stored.push(server.stored_bytes().await?);
        }
        for (at, (name, unit)) in INGEST_ROWS.iter().enumerate() {
            self.run.report.row(name, unit, Figures::of(&costs, |cost| cost[at]), &note);
        }
        let index_bytes = size_of_directory(&self.servers[0].data().join("bucket/keys")).unwrap_or(0);
        let note = format!("with {:.2} MB of key indexes", index_bytes as f64 / 1e6);
        self.run.report.row("stored", "MB", Figures::of(&stored, |bytes| *bytes as f64 / 1e6), &note);
        Ok(())
    }

    /// Measures `ask`, which gets the number of the round and checks its answer. Returns Trefoil's CPU time if the row is selected.
    pub async fn warm(
        &mut self,
        name: &str,
        ask: impl AsyncFn(&Server, usize) -> Result<()>,
    ) -> Result<Option<f64>> {
        let name = format!("{name}, warm");
        self.measure(&name, false, ask).await.context(name)
    }

    /// Like [`Contest::warm`], but each round follows a restart with files that are not in the kernel's cache.
    pub async fn cold(&mut self, name: &str, ask: impl AsyncFn(&Server, usize) -> Result<()>) -> Result<()> {
        let name = format!("{name}, cold");
        self.measure(&name, true, ask).await.context(name).map(drop)
    }

    pub async fn warm_and_cold(
        &mut self,
        name: &str,
        ask: impl AsyncFn(&Server, usize) -> Result<()>,
    ) -> Result<()> {
        self.warm(name, &ask).await?;
        self.cold(name, &ask).await
    }

    async fn measure(
        &mut self,
        name: &str,
        is_cold: bool,
        ask: impl AsyncFn(&Server, usize) -> Result<()>,
    ) -> Result<Option<f64>> {
        let Run { options, report, .. } = self.run;
        if !report.wants(name) {
            return Ok(None);
        }
        let (mut cpu_ms, mut wall_ms) = (Vec::new(), Vec::new());
        // Round 0 fills the caches.
        for round in if is_cold { 1..=options.cold_rounds } else { 0..=options.rounds } {
            let mut costs = Vec::new();
            for server in &mut self.servers {
                if is_cold {
                    server.stop().await?;
                    evict(&server.data())?;
                    server.start_again().await?;
                    wait_until_idle(server).await?;
                }
                let (before, started) = (server.usage()?, Instant::now());
                ask(server, round.into()).await.context(server.kind().name())?;
                let wall_seconds = started.elapsed().as_secs_f64();
                tokio::time::sleep(ACCOUNTING_DELAY).await;
                costs.push((server.usage()?.cpu_since(&before), wall_seconds));
            }
            if round > 0 {
                cpu_ms.push(Figures::of(&costs, |cost| cost.0 * 1e3));
                wall_ms.push(Figures::of(&costs, |cost| cost.1 * 1e3));
            }
        }
        let cpu_ms = Figures::median(&cpu_ms);
        report.times(name, cpu_ms, Figures::median(&wall_ms));
        self.ratios.extend(cpu_ms.ratio.map(|ratio| (is_cold, ratio)));
        Ok(Some(cpu_ms.own))
    }

    /// Sums up the queries since the last summary.
    pub fn summarize(&mut self, queries: &str) {
        for (state, is_cold) in [("warm", false), ("cold", true)] {
            let ratios: Vec<f64> =
                self.ratios.iter().filter(|row| row.0 == is_cold).map(|row| row.1).collect();
            let (count, largest) = (ratios.len(), ratios.iter().copied().fold(0.0, f64::max));
            let mean = (ratios.iter().map(|ratio| ratio.ln()).sum::<f64>() / count as f64).exp();
            if let Some(median) = median(ratios).filter(|_| count > 1) {
                println!(
                    "  ratios of {count} {state} {queries}: median {median:.2}, geometric mean {mean:.2}, largest {largest:.2}"
                );
            }
        }
        self.ratios.clear();
    }

    /// Ends the table, and shuts both servers down.
    pub async fn finish(mut self) -> Result<()> {
        self.summarize("queries");
        for server in &mut self.servers {
            server.stop().await?;
            if self.run.options.data.is_some() {
                println!("  kept for {}: {}", server.url(), server.command_line());
            }
        }
        Ok(())
    }
}

/// Returns the values of the [`INGEST_ROWS`].
async fn ingest(
    server: &Server,
    signal: Signal,
    senders: usize,
    bodies: Vec<Bytes>,
) -> Result<[f64; INGEST_ROWS.len()]> {
    let (before, started) = (server.usage()?, Instant::now());
    stream::iter(bodies).map(|body| server.push(signal, body)).buffered(senders).try_collect::<()>().await?;
    server.flush().await?;
    let (flushed, seconds) = (server.usage()?, started.elapsed().as_secs_f64());
    server.merge().await?;
    let merged = server.usage()?;
    Ok([
        flushed.cpu_since(&before),
        seconds,
        merged.cpu_since(&before),
        flushed.peak_memory_mb,
        merged.peak_memory_mb,
    ])
}

/// Removes all files below `folder` from the kernel's page cache.
fn evict(folder: &Path) -> Result<()> {
    for path in files_below(folder)? {
        let file = std::fs::File::open(path)?;
        // Dirty pages would stay.
        file.sync_data()?;
        rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed)?;
    }
    Ok(())
}

/// Waits until the server uses less than a tenth of a core, because work that follows a start does not belong to the first query.
pub async fn wait_until_idle(server: &Server) -> Result<()> {
    const WINDOW: Duration = Duration::from_millis(50);
    for _ in 0..2400 {
        let before = server.usage()?;
        tokio::time::sleep(WINDOW).await;
        if server.usage()?.cpu_since(&before) < WINDOW.as_secs_f64() / 10.0 {
            return Ok(());
        }
    }
    bail!("{:?} is still busy two minutes after its start", server.kind())
}

/// Fails unless an answer has the `expected` number of rows, or this sum.
pub fn check(found: usize, expected: usize) -> Result<()> {
    anyhow::ensure!(found == expected, "the answer counts {found} instead of {expected}");
    Ok(())
}
