//! Runs the agent, and reloads its configuration without a gap.

use crate::args::{AGENT_DATA_DIRECTORY, AgentRunOptions};
use crate::server_log;
use agent::{Agent, AgentOptions, Configuration};
use agent_loader::{ConfigSource, DataDirectory, RemoteConfig, load_in_cluster, modules};
use anyhow::{Result, bail};
use api::context::LogLevel as _;
use base::Clock;
use base::metrics::Registry;
use migrate::KeyEffect;
use migrate::agent::{AgentFile, Collector};
use model::time::rfc3339;
use query::logql::run::compile_predicate;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{mpsc, oneshot};

/// Interval at which the configuration is checked for changes, which trigger a reload.
const WATCH_INTERVAL: Duration = Duration::from_secs(10);
/// How long a stopping agent waits for servers to acknowledge its last lines.
const LAST_LINES_TIMEOUT: Duration = Duration::from_secs(5);

/// Rejects arguments such as `validate agent.yaml`. They would be taken as log files, and the configuration would be shipped with its
/// secrets.
pub fn reject_unknown_command(paths: &[String]) -> Result<()> {
    let is_word = |text: &str| text.len() > 1 && text.chars().all(|c| c.is_ascii_lowercase() || c == '-');
    if let [word, _, ..] = paths
        && is_word(word)
        && !Path::new(word).exists()
    {
        bail!(
            "{word:?} is neither a command of the agent nor a file; `trefoil agent check FILE` checks a configuration, \
             --config.file runs it, and ./{word} follows a log that does not exist yet"
        );
    }
    Ok(())
}

/// Rejects Promtail's `--inspect` in a dry run, because it is not supported. Otherwise it only warns, since a leftover flag must not stop
/// log collection.
fn check_inspect(options: &AgentRunOptions) -> Result<()> {
    let text = "--inspect is not supported; --dry-run without it prints the time, labels and line after the last stage, so remove \
                the later stages to see the result of an earlier one";
    match (options.inspect, options.dry_run) {
        (true, true) => bail!(text),
        (true, false) => tracing::warn!("{text}"),
        (false, _) => {}
    }
    Ok(())
}

/// Runs until Ctrl-C or SIGTERM, or until all sources have ended.
pub async fn run(options: AgentRunOptions) -> Result<()> {
    let mut source = options.source();
    let (log_level, _) = server_log::start("info", false);
    check_inspect(&options)?;
    source.check_paths()?;
    let data = DataDirectory::find(&source);
    source.data.clone_from(&data.path);
    let remote = RemoteConfig::new(&mut source, compile_predicate)?;
    if let Some(remote) = &remote {
        remote.start().await;
    }
    let file = load_in_cluster(&source).await?;
    if options.print_config {
        eprint!("{}", migrate::to_public_yaml(&file.config)?);
    }
    agent::runtime::check(&file.config, compile_predicate).map_err(|error| file.explain(error))?;
    warn_if_data_is_overridden(&options.data, &file);
    if options.verify_config {
        println!("config is valid");
        return Ok(());
    }
    if options.dry_run {
        return print_dry_run(&file);
    }
    let programs = source.programs(&file);
    if let Err(error) = log_level.set(&file.config.server.log_level) {
        tracing::warn!(%error, "server.log_level is not used");
    }
    report(&file);
    let config = file.config;
    let outbox = agent::runtime::outbox_directory(&config, &data.path);
    if !config.processors.is_empty() || config.scrape_configs.iter().any(|job| job.receiver.is_some()) {
        crate::allocator::keep_freed_memory_briefly();
    }
    let server = config.server.clone();
    let agent = start_agent(Configuration { config, programs }, data.path.clone()).await?;
    data.remember(&outbox);
    record_dialect(&source, &outbox);
    let (reload, reloads) = mpsc::channel(1);
    let (stop_server, server_stopped) = oneshot::channel::<()>();
    if !server.disable {
        match agent::server::bind(&server).await {
            Ok(listener) => {
                let agent = agent.clone();
                let reload = reload.clone();
                let stopped = async { drop(server_stopped.await) };
                base::task::spawn("agent_http", async move {
                    agent::server::serve(listener, &server, agent, reload, stopped).await;
                });
            }
            // Keep running, because collecting matters more than reporting the status.
            Err(error) => tracing::warn!(%error, "`trefoil agent status` and /metrics do not work"),
        }
    }
    // Install the handler before logging the start, because an unhandled SIGHUP would kill the agent.
    let hangup = signal(SignalKind::hangup()).ok();
    log_start(&agent);
    tokio::select! {
        () = server::stop_signal() => {}
        () = reload_on_request(&agent, &source, &outbox, remote.as_ref(), reloads, hangup) => {}
        () = agent.export_positions() => {}
        () = agent.wait_until_ended() => {}
    }
    tracing::info!("shutting down");
    agent.stop(LAST_LINES_TIMEOUT).await;
    drop(stop_server);
    base::task::check()?;
    // A blocked read of standard input would keep the process alive.
    std::process::exit(0)
}

async fn start_agent(configuration: Configuration, directory: PathBuf) -> base::Result<Arc<Agent>> {
    let registry = Registry::default();
    base::task::count_panics_in(&registry);
    // Later steps of the clock are measured against this reading.
    Clock::System.confirmed_ns();
    let options =
        AgentOptions { directory, registry, clock: Clock::System, predicate_compiler: compile_predicate };
    Agent::start(configuration, options).await
}

fn log_start(agent: &Agent) {
    if let Some(warning) = crate::greeting::build_warning() {
        tracing::info!("this build is {warning}");
    }
    for client in &agent.status().clients {
        tracing::info!(server = base::masked::urls(&client.url), "sending");
    }
}

fn print_dry_run(file: &AgentFile) -> Result<()> {
    agent::dry_run::run(&file.config, compile_predicate, &mut |mut entry| {
        println!("{}\t{}\t{}", rfc3339(entry.ts_ns), entry.labels.build(), entry.line);
    })?;
    Ok(())
}

/// The configuration wins over `--data`, because moving the disk buffer of an existing agent would strand its unsent data.
fn warn_if_data_is_overridden(data: &Path, file: &AgentFile) {
    let config = &file.config;
    let key = match (config.disk_buffer.directory.is_empty(), config.positions.filename.is_empty()) {
        (false, _) => "disk_buffer.directory",
        (true, false) => "positions.filename",
        (true, true) => return,
    };
    if data != Path::new(AGENT_DATA_DIRECTORY) {
        tracing::warn!(
            "the disk buffer is not in --data {}, because the configuration sets {key}; disk_buffer.directory chooses its place",
            data.display()
        );
    }
}

/// Logs the dialect of the current configuration file, and records it in the disk buffer. A change of dialect gets a warning, because the
/// defaults differ. It is not an error, because users do replace a file with its translation.
fn record_dialect(source: &ConfigSource, outbox: &Path) {
    // A pipe can be read only once.
    let Some(file) = source.config_file.as_ref().filter(|file| file.is_file() || file.is_dir()) else {
        return;
    };
    let Ok(dialect) = Collector::at(file, source.expand_env) else { return };
    let dialect = dialect.unwrap_or(Collector::Agent);
    let record = outbox.join("dialect");
    tracing::info!(file = %file.display(), %dialect, "configuration loaded");
    let name = match dialect {
        Collector::Agent => "agent",
        Collector::Alloy => "alloy",
        Collector::OpenTelemetry => "collector",
    };
    match std::fs::read_to_string(&record) {
        Ok(before) if before == name => return,
        Ok(before) => tracing::warn!(
            %before, now = %name,
            "the configuration has another dialect than before, and so other defaults; `trefoil check` shows how it is read"
        ),
        Err(_) => {}
    }
    if let Err(error) = base::replace_file(&record, name.as_bytes()) {
        tracing::warn!(%error, "cannot record the dialect of the configuration");
    }
}

/// Logs keys without effect, and the differences from other collectors.
fn report(file: &AgentFile) {
    let message = if file.is_translated {
        "the agent differs from the collector that this file was written for"
    } else {
        "if this file comes from Promtail, the agent differs from it"
    };
    for note in &file.differences {
        // This is not logged as a warning, because many files cannot avoid these differences.
        tracing::info!(difference = note.title, note = note.to_string(), "{message}");
    }
    for (key, effect) in &file.effects {
        if let KeyEffect::Ignored(reason) | KeyEffect::Refused(reason) = effect {
            tracing::warn!(%key, %reason, "configuration key is not used");
        }
    }
}

/// Applies the configuration again after SIGHUP, a request, or a change of its files or on the server. Never returns.
async fn reload_on_request(
    agent: &Arc<Agent>,
    options: &ConfigSource,
    outbox: &Path,
    remote: Option<&RemoteConfig>,
    mut requests: mpsc::Receiver<()>,
    mut hangup: Option<Signal>,
) {
    let mut modified = modified(options);
    let mut last_error = None;
    loop {
        let asked = async {
            match &mut hangup {
                Some(hangup) => drop(hangup.recv().await),
                None => std::future::pending().await,
            }
        };
        let is_request = tokio::select! {
            () = asked => true,
            Some(()) = requests.recv() => true,
            () = tokio::time::sleep(WATCH_INTERVAL) => false,
        };
        if let Some(remote) = remote {
            let refreshed = remote.refresh().await;
            if refreshed.is_err() || last_error.is_some() {
                note_reload(agent, &mut last_error, refreshed);
            }
        }
        let now_modified = self::modified(options);
        // A failure is reported when the configuration is loaded.
        let has_new_modules =
            modules::folder(options).exists() && modules::refresh(options).await.unwrap_or(true);
        if !is_request && !has_new_modules && now_modified == modified {
            continue;
        }
        modified = now_modified;
        let applied = match load_in_cluster(options).await {
            Ok(file) => {
                report(&file);
                let programs = options.programs(&file);
                agent
                    .apply(Configuration { config: file.config, programs })
                    .await
                    .map_err(anyhow::Error::from)
            }
            Err(error) => Err(error),
        };
        note_reload(agent, &mut last_error, applied.map(|()| record_dialect(options, outbox)));
    }
}

/// Logs the result of a configuration reload, unless it repeats the previous failure. A failure is also kept for the status.
fn note_reload(agent: &Agent, last_error: &mut Option<String>, result: Result<()>) {
    let error = result.err().map(|error| format!("{error:#}"));
    match &error {
        Some(text) if error != *last_error => {
            tracing::error!(error = %text, "cannot load the configuration; the previous one stays");
        }
        Some(_) => {}
        None => tracing::info!("the configuration was loaded"),
    }
    agent.note_reload_error(error.clone());
    *last_error = error;
}

/// Times of the last changes of the configuration files.
fn modified(options: &ConfigSource) -> Vec<(PathBuf, Option<SystemTime>)> {
    let Some(path) = &options.config_file else { return Vec::new() };
    let files = std::fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
    let time = |path: PathBuf| {
        let modified = std::fs::metadata(&path).and_then(|metadata| metadata.modified()).ok();
        (path, modified)
    };
    let mut times: Vec<_> = std::iter::once(path.clone()).chain(files).map(time).collect();
    times.sort();
    times
}
