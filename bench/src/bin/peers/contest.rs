//! Trefoil, the baseline and one peer with the same data. They take turns, so that only one of them works at a time.

use crate::figures::{Figures, Reference, Role};
use crate::report::{Table, ratio_cell};
use crate::timing::{self, Cache, Cost};
use crate::{Run, ingest};
use anyhow::{Context as _, Result, ensure};
use bench::server::{Kind, Server};
use bench::usage::{files_below, size_of_directory};
use bytes::Bytes;
use model::Signal;
use std::fmt::Debug;

/// Fewest queries that get a row with their mean.
const SUMMARY_QUERIES_MIN: usize = 3;

/// The data of a contest, and the place of its rows.
#[derive(Clone, Copy)]
pub struct DataSet {
    pub folder: &'static str,
    pub table: Table,
    /// Beginning of the names of its rows, if the table has other data too.
    pub prefix: &'static str,
    pub peer: Option<Kind>,
}

impl DataSet {
    /// The data that most rows of `table` are about.
    pub const fn main(folder: &'static str, table: Table, peer: Kind) -> Self {
        Self { folder, table, prefix: "", peer: Some(peer) }
    }
}

pub struct Contest<'a> {
    run: &'a Run,
    data: DataSet,
    /// Trefoil, the baseline if there is one, and the peer unless it is missing.
    pub servers: Vec<Server>,
    roles: Vec<Role>,
    /// Name and CPU time of each query since the last summary.
    queries: Vec<(String, Cache, Figures)>,
    warm_queries: usize,
}

impl<'a> Contest<'a> {
    /// Starts the servers. `title` describes their data.
    pub async fn start(run: &'a Run, data: DataSet, title: &str) -> Result<Self> {
        let beside = data.peer.map_or(String::new(), |peer| format!(", beside {peer:?}"));
        let title = format!("{}{title}{beside}", data.prefix);
        run.report.describe(data.table, &(title[..1].to_uppercase() + &title[1..]));
        let mut launches = Vec::new();
        for program in run.programs() {
            launches.push((program.role, format!("{:?}", program.role), program.launch_without_limits()?));
        }
        if let Some(peer) = data.peer {
            launches.extend(run.peer(peer)?.map(|launch| (Role::Peer, peer.name(), launch)));
        }
        let mut servers = Vec::new();
        let mut roles = Vec::new();
        for (role, name, launch) in launches {
            let folder = run.folder.join(data.folder).join(name);
            let is_rewritten = role == Role::Trefoil && run.options.rewrite;
            if folder.exists() && (is_rewritten || !folder.join(ingest::COSTS_FILE).exists()) {
                std::fs::remove_dir_all(&folder)?;
            }
            servers.push(launch.in_folder(folder).start().await?);
            roles.push(role);
        }
        Ok(Self { run, data, servers, roles, queries: Vec::new(), warm_queries: 0 })
    }

    /// Starts Trefoil with one more setting on a copy of its data of a finished contest. Trefoil with the original is the peer.
    pub async fn start_copy(
        run: &'a Run,
        data: DataSet,
        title: &str,
        setting: (&'static str, &str),
    ) -> Result<Self> {
        run.report.describe(data.table, title);
        let original = run.folder.join(data.folder).join(format!("{:?}", Role::Trefoil));
        let copy = original.with_file_name("copy");
        if copy.exists() {
            std::fs::remove_dir_all(&copy)?;
        }
        for file in files_below(&original)? {
            let target = copy.join(file.strip_prefix(&original)?);
            std::fs::create_dir_all(target.parent().unwrap_or(&copy))?;
            std::fs::copy(file, target)?;
        }
        let program = &run.programs()[0];
        let changed =
            program.launch_without_limits()?.set(setting.0, setting.1).in_folder(copy).start().await?;
        let servers = vec![changed, program.launch_without_limits()?.in_folder(original).start().await?];
        let roles = vec![Role::Trefoil, Role::Peer];
        Ok(Self { run, data, servers, roles, queries: Vec::new(), warm_queries: 0 })
    }

    /// Figures of `costs`, which are in the order of the servers.
    pub fn figures<T>(&self, costs: &[T], value: impl Fn(&T) -> f64) -> Figures {
        Figures::of(self.roles.iter().copied().zip(costs.iter().map(value)))
    }

    /// The servers that are a Trefoil, with their roles.
    pub fn trefoils(&self) -> impl Iterator<Item = (Role, &Server)> {
        self.roles.iter().copied().zip(&self.servers).filter(|(role, _)| *role != Role::Peer)
    }

    pub fn wants(&self, name: &str) -> bool {
        self.run.report.wants(&format!("{}{name}", self.data.prefix))
    }

    pub fn row(&self, name: &str, unit: &'static str, figures: Figures, note: &str) {
        self.run.report.row(self.data.table, &format!("{}{name}", self.data.prefix), unit, figures, note);
    }

    /// Sends its `bodies` to each server that has no kept data. Returns the costs, and a note about those of an earlier run.
    pub async fn fill(
        &mut self,
        signal: Signal,
        senders: usize,
        bodies: impl Fn(Kind) -> Vec<Bytes>,
    ) -> Result<(Vec<ingest::Costs>, String)> {
        let mut costs = Vec::new();
        let mut notes = Vec::new();
        for (server, role) in self.servers.iter_mut().zip(&self.roles) {
            if let Some(kept) = ingest::kept_costs(server)? {
                notes.push(format!("{role:?}: earlier run"));
                costs.push(kept);
            } else {
                let bodies = bodies(server.kind());
                costs.push(ingest::fill(server, signal, senders, bodies).await?);
            }
        }
        Ok((costs, notes.join("; ")))
    }

    /// Like [`Contest::fill`], and reports the costs.
    pub async fn ingest(
        &mut self,
        signal: Signal,
        senders: usize,
        bodies: impl Fn(Kind) -> Vec<Bytes>,
    ) -> Result<()> {
        let (costs, note) = self.fill(signal, senders, bodies).await?;
        for (at, (name, unit)) in ingest::ROWS.iter().enumerate() {
            self.row(name, unit, self.figures(&costs, |cost| cost[at]), &note);
        }
        let mut stored = Vec::new();
        for server in &self.servers {
            stored.push(server.stored_bytes().await?);
        }
        let index_bytes = size_of_directory(&self.servers[0].data().join("bucket/keys")).unwrap_or(0);
        let note = format!("with {:.2} MB of key indexes", index_bytes as f64 / 1e6);
        self.row("stored", "MB", self.figures(&stored, |bytes| *bytes as f64 / 1e6), &note);
        Ok(())
    }

    pub async fn warm_and_cold(
        &mut self,
        name: &str,
        ask: impl AsyncFn(&Server, usize) -> Result<()>,
    ) -> Result<()> {
        for cache in Cache::BOTH {
            self.measure(name, cache, &ask).await?;
        }
        Ok(())
    }

    /// Measures `ask`, which gets the number of the round and checks its answer.
    pub async fn measure(
        &mut self,
        query: &str,
        cache: Cache,
        ask: impl AsyncFn(&Server, usize) -> Result<()>,
    ) -> Result<()> {
        self.measure_first(self.servers.len(), query, cache, ask).await
    }

    /// Like [`Contest::measure`], for a query that the peer lacks.
    pub async fn measure_without_peer(
        &mut self,
        query: &str,
        cache: Cache,
        ask: impl AsyncFn(&Server, usize) -> Result<()>,
    ) -> Result<()> {
        self.measure_first(self.trefoils().count(), query, cache, ask).await
    }

    async fn measure_first(
        &mut self,
        servers: usize,
        query: &str,
        cache: Cache,
        ask: impl AsyncFn(&Server, usize) -> Result<()>,
    ) -> Result<()> {
        let name = format!("{query}, {}", cache.name());
        let options = &self.run.options;
        if !self.wants(&name) {
            return Ok(());
        }
        let rounds: Box<dyn Iterator<Item = usize>> = match cache {
            Cache::Warm => Box::new(timing::warm_rounds(options.rounds.into())),
            Cache::Cold => Box::new(1..=options.cold_rounds.into()),
        };
        let mut cpu_ms = Vec::new();
        let mut wall_ms = Vec::new();
        for round in rounds {
            let mut costs = vec![Cost::default(); servers];
            for at in timing::turns(servers, round) {
                let server = &mut self.servers[at];
                if cache == Cache::Cold {
                    timing::make_cold(server).await?;
                }
                let asked = timing::cost(server, ask(server, round)).await;
                costs[at] = asked.with_context(|| format!("{name}: {:?}", self.roles[at]))?.1;
            }
            if round > 0 {
                cpu_ms.push(self.figures(&costs, |cost| cost.cpu_ms));
                wall_ms.push(self.figures(&costs, |cost| cost.wall_ms));
            }
        }
        let cpu_ms = Figures::median(&cpu_ms);
        let wall_ms = Figures::median(&wall_ms);
        let note = format!("wall time {:.1} ms, ratio {}", wall_ms.own, ratio_cell(wall_ms.ratio));
        self.row(&name, "ms CPU", cpu_ms, &note);
        if servers == self.servers.len() {
            self.queries.push((query.to_owned(), cache, cpu_ms));
        }
        self.warm_queries += usize::from(cache == Cache::Warm);
        Ok(())
    }

    /// Measures a query as Grafana writes it beside its plain equivalent, warm and without the peer. `ask` gets one of the two `texts`,
    /// and returns the part of the answer that must be equal.
    pub async fn measure_form<T: PartialEq + Debug>(
        &self,
        name: &str,
        texts: [&str; 2],
        ask: impl AsyncFn(&Server, &str) -> Result<T>,
    ) -> Result<()> {
        if !self.wants(name) {
            return Ok(());
        }
        let trefoils = self.trefoils().collect::<Vec<_>>();
        let mut rounds = Vec::new();
        let mut first = None;
        for round in timing::warm_rounds(self.run.options.rounds.into()) {
            let mut pairs = vec![[0.0; 2]; trefoils.len()];
            for at in timing::turns(trefoils.len(), round) {
                let (role, server) = trefoils[at];
                for (cpu_ms, text) in pairs[at].iter_mut().zip(texts) {
                    let (answer, cost) =
                        timing::cost(server, ask(server, text)).await.context(name.to_owned())?;
                    *cpu_ms = cost.cpu_ms;
                    match &first {
                        None => first = Some(answer),
                        Some(first) => ensure!(
                            answer == *first,
                            "{name}: {role:?} answers {text} with {:.300} instead of {:.300}",
                            format!("{answer:?}"),
                            format!("{first:?}")
                        ),
                    }
                }
            }
            rounds.extend((round > 0).then(|| Figures::of_pairs(Reference::PlainForm, &pairs)));
        }
        let figures = Figures::median(&rounds);
        let note = figures.baseline_ratio.map(|ratio| format!("the baseline's ratio is {ratio:.2}"));
        self.row(name, "ms CPU", figures, &note.unwrap_or_default());
        Ok(())
    }

    /// Reports the peak memory since the restart after the ingest. A cold query would reset it, so only warm ones may come before.
    pub fn report_peak_memory(&self) -> Result<()> {
        if self.warm_queries > 0 {
            let usages = self.servers.iter().map(Server::usage).collect::<Result<Vec<_>>>()?;
            let figures = self.figures(&usages, |usage| usage.peak_memory_mb);
            let note = self.warm_queries;
            self.row("peak memory over warm queries", "MB", figures, &format!("{note} queries"));
        }
        Ok(())
    }

    /// Sums up the queries since the last summary, as a `group` such as "searches".
    pub fn summarize(&mut self, group: &str) {
        let queries = std::mem::take(&mut self.queries);
        for cache in Cache::BOTH {
            let rows: Vec<_> = queries.iter().filter(|query| query.1 == cache).collect();
            if rows.len() < SUMMARY_QUERIES_MIN {
                continue;
            }
            let figures: Vec<_> = rows.iter().map(|query| query.2).collect();
            let ratios = rows.iter().filter_map(|(name, _, figures)| Some((name, figures.ratio?)));
            let note = ratios.max_by(|a, b| a.1.total_cmp(&b.1)).map(|(name, ratio)| {
                let median = ratio_cell(Figures::median(&figures).ratio);
                format!("median ratio {median}; largest {ratio:.2}, for {name}")
            });
            let name =
                format!("{}geometric mean of {} {} {group}", self.data.prefix, rows.len(), cache.name());
            let mean = Figures::geometric_mean(&figures);
            self.run.report.summary(self.data.table, &name, "ms CPU", mean, &note.unwrap_or_default());
        }
    }

    /// Sums up the remaining queries, and shuts the servers down.
    pub async fn finish(mut self) -> Result<()> {
        self.summarize("queries");
        for server in &mut self.servers {
            server.stop().await?;
            if self.run.options.data.is_some() {
                eprintln!("  kept for {}: {}", server.url(), server.command_line());
            }
        }
        Ok(())
    }
}
