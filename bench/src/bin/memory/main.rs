//! Benchmark of memory: whether a server bears a load in a container, and how much writing takes beside VictoriaLogs.
//!
//! `cargo x bench --memory [--container-mb 1024] [--lines 5000] [--spans 2000] [--series 100000] [--minutes 10]`,
//! `cargo x bench --memory --roles [--history-minutes 0]` with the same rates and minutes, or
//! `cargo x bench --memory --write-mb 1040 [--victoria-logs PATH]`; see `docs/internals/design/memory.md`.

mod container;
mod load;
mod roles;

use anyhow::{Context as _, Result, bail, ensure};
use bench::server::{Kind, Launch, Server};
use bench::{corpus, pushes};
use container::Container;
use load::{Client, Rates};
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

/// Time in which a second tenant sends four times the load.
const PEAK: Duration = Duration::from_secs(60);
/// Time without requests after which memory is measured once more.
const QUIET: Duration = Duration::from_secs(20);

struct Options {
    trefoil: PathBuf,
    victoria_logs: Option<PathBuf>,
    /// Settings of the server, as for its `--set`.
    settings: Vec<String>,
    container_mb: u64,
    rates: Rates,
    minutes: u64,
    write_mb: Option<usize>,
    /// Whether a cluster with one process for each role bears the load.
    has_roles: bool,
    /// Minutes of samples that this cluster gets before the load.
    history_minutes: usize,
}

fn options() -> Result<Options> {
    let mut options = Options {
        trefoil: bench::built_server()?,
        victoria_logs: None,
        settings: Vec::new(),
        container_mb: 1024,
        rates: Rates { lines: 5000, spans: 2000, series: 100_000 },
        minutes: 10,
        write_mb: None,
        has_roles: false,
        history_minutes: 0,
    };
    let mut args = std::env::args().skip(1);
    while let Some(arg) = args.next() {
        let mut value = || args.next().with_context(|| format!("{arg} needs a value"));
        match arg.as_str() {
            "--trefoil" => options.trefoil = value()?.into(),
            "--victoria-logs" => options.victoria_logs = Some(value()?.into()),
            "--set" => options.settings.push(value()?),
            "--container-mb" => options.container_mb = value()?.parse()?,
            "--lines" => options.rates.lines = value()?.parse()?,
            "--spans" => options.rates.spans = value()?.parse()?,
            "--series" => options.rates.series = value()?.parse()?,
            "--minutes" => options.minutes = value()?.parse()?,
            "--roles" => options.has_roles = true,
            "--history-minutes" => options.history_minutes = value()?.parse()?,
            "--write-mb" => options.write_mb = Some(value()?.parse()?),
            _ => bail!(
                "unknown option {arg}; known are --trefoil, --set, --container-mb, --lines, --spans, --series, --minutes, \
                 --roles, --history-minutes, --write-mb, --victoria-logs"
            ),
        }
    }
    Ok(options)
}

#[tokio::main]
async fn main() -> Result<()> {
    let options = options()?;
    match options.write_mb {
        Some(megabytes) => write(&options, megabytes).await,
        None if options.has_roles => {
            let duration = Duration::from_secs(options.minutes * 60);
            roles::run(&options.trefoil, &options.settings, options.rates, options.history_minutes, duration)
                .await
        }
        None => bear_load(&options).await,
    }
}

/// Starts Trefoil with tenants.
async fn start(command: Command, settings: &[String]) -> Result<Server> {
    let settings = settings.iter().map(|setting| format!("--set={setting}"));
    Launch::of_command(Kind::Trefoil, command)?.set("auth_enabled", true).args(settings).start().await
}

/// Sends the load for the minutes, and then lets the troubles happen while it goes on. Fails if the server is killed, or lacks
/// a line that it has acknowledged.
async fn bear_load(options: &Options) -> Result<()> {
    let Options { container_mb, rates, minutes, .. } = *options;
    println!("{container_mb} MB for {rates:?}");
    let container = Container::create(container_mb << 20)?;
    let mut server = start(container.command(&options.trefoil), &options.settings).await?;
    let usual = Client::new(server.url(), "usual");
    let crowd = Client::new(server.url(), "crowd");
    let phases = async {
        let phases = Phases { server: &mut server, usual: &usual, crowd: &crowd };
        phases.run(rates, Duration::from_secs(minutes * 60)).await
    };
    tokio::select! {
        sent = usual.send(rates) => sent?,
        asked = usual.look_at_dashboards(&[]) => asked?,
        done = phases => done?,
    }
    for client in [&usual, &crowd] {
        client.check_lines().await?;
    }
    usual.flush().await?;
    tokio::time::sleep(QUIET).await;
    println!("quiet, with all rows in blocks: {:.0} MB", server.usage()?.memory_mb);
    Ok(())
}

/// Troubles of a server, one after the other.
struct Phases<'a> {
    server: &'a mut Server,
    usual: &'a Client,
    /// Tenant that makes the trouble.
    crowd: &'a Client,
}

impl Phases<'_> {
    async fn run(mut self, rates: Rates, steady: Duration) -> Result<()> {
        let wait = async |time| {
            tokio::time::sleep(time).await;
            Ok(())
        };
        println!(
            "{:<28}{:>10}{:>10}{:>10}{:>16}{:>16}",
            "", "peak, MB", "end, MB", "cores", "pushes rejected", "queries failed"
        );
        let crowd = self.crowd;
        self.measure("the load", wait(steady)).await?;
        let peak = async { tokio::time::timeout(PEAK, crowd.send(rates.times(4))).await.unwrap_or(Ok(())) };
        self.measure("five times the load", peak).await?;
        self.measure("a burst of large pushes", crowd.send_burst()).await?;
        self.server.kill()?;
        self.server.start_again().await?;
        self.measure("replay after kill -9", wait(QUIET)).await
    }

    /// Prints what the server uses during `work`.
    async fn measure(&mut self, name: &str, work: impl Future<Output = Result<()>>) -> Result<()> {
        let before = self.server.usage()?;
        let started = std::time::Instant::now();
        tokio::select! {
            done = work => done?,
            status = self.server.end() => bail!("{name}: the server ended after {:.0?} with {}", started.elapsed(), status?),
        }
        let usage = self.server.usage()?;
        self.server.reset_peak()?;
        let usual = self.usual.take_counts();
        let crowd = self.crowd.take_counts();
        println!(
            "{name:<28}{:>10.0}{:>10.0}{:>10.2}{:>16}{:>16}",
            usage.peak_memory_mb,
            usage.memory_mb,
            (usage.cpu_seconds - before.cpu_seconds) / started.elapsed().as_secs_f64(),
            format!("{} of {}", usual.refused + crowd.refused, usual.pushes + crowd.pushes),
            format!("{} of {}", usual.failed, usual.queries),
        );
        Ok(())
    }
}

/// Writes the lines of the benchmark of lines as fast as each server takes them.
async fn write(options: &Options, megabytes: usize) -> Result<()> {
    let bodies: Vec<bytes::Bytes> =
        pushes::bodies(&corpus::generate(megabytes << 20, 1067)).map(Into::into).collect();
    let mut servers = vec![("Trefoil", start(Command::new(&options.trefoil), &options.settings).await?)];
    if let Some(program) = &options.victoria_logs {
        servers.push(("VictoriaLogs", Launch::new(Kind::VictoriaLogs, program)?.start().await?));
    }
    for (name, server) in servers {
        // Tenants of VictoriaLogs are numbers.
        let client = Client::new(server.url(), "1");
        let started = std::time::Instant::now();
        for body in &bodies {
            client.push(server.push_path(model::Signal::Line), body.clone()).await?;
        }
        ensure!(client.take_counts().refused == 0, "{name} rejected pushes");
        let seconds = started.elapsed().as_secs_f64();
        server.flush().await?;
        if server.kind() == Kind::Trefoil {
            server.merge().await?;
        }
        tokio::time::sleep(QUIET).await;
        let usage = server.usage()?;
        println!(
            "{name}: peak {:.0} MB, quiet {:.0} MB, {seconds:.1} s for the pushes, {:.1} CPU seconds with \
             compaction, {:.0} MB written to the disk",
            usage.peak_memory_mb,
            usage.memory_mb,
            usage.cpu_seconds,
            usage.disk_bytes as f64 / 1e6
        );
    }
    Ok(())
}
