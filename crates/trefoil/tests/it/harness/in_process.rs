//! A wired server inside the test's process. It has a runtime of its own, whose timers jump with its clock, and which ends all its tasks.

use super::Log;
use base::Clock;
use futures_util::FutureExt;
use server::{ConfigSource, ServerOptions, StopSignals};
use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tracing::Dispatch;
use tracing::level_filters::LevelFilter;

/// Name of the threads of a server's runtime.
pub(super) const THREAD_NAME: &str = "test-server";

/// A running server. Its tasks are dropped with it.
pub(super) struct InProcess {
    clock: Clock,
    stop: Option<oneshot::Sender<()>>,
    /// The runtime ends when this is dropped.
    alive: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
    log_file: PathBuf,
}

/// Advances the time of one server.
pub(super) struct TimeControl(mpsc::UnboundedSender<JumpRequest>);

struct JumpRequest {
    step: Duration,
    arrived: oneshot::Sender<()>,
    released: std::sync::mpsc::Receiver<()>,
}

/// A jump in time. The server stands still after it, until this is dropped.
pub(super) struct Jump {
    arrived: oneshot::Receiver<()>,
    _release: std::sync::mpsc::Sender<()>,
}

impl InProcess {
    /// Starts a server as the command line does with `config_file`. Its log and the error that ends it are written to `log`.
    pub fn spawn(config_file: PathBuf, clock: Clock, log: &Log) -> (Self, TimeControl) {
        let (stop, stopped) = oneshot::channel();
        let (alive, dropped) = oneshot::channel();
        let (jumps, requests) = mpsc::unbounded_channel();
        let own_clock = clock.clone();
        let log_file = log.path().to_owned();
        let log = log.open();
        let run = move || {
            let source = ConfigSource { config_file: Some(config_file), ..ConfigSource::default() };
            let dispatch = write_log_to(log, &source);
            let _default = tracing::dispatcher::set_default(&dispatch);
            runtime(dispatch).block_on(async {
                tokio::select! {
                    result = serve(source, clock.clone(), stopped) => if let Err(error) = result {
                        tracing::error!("{}", server::error_text::with_causes(&error));
                    },
                    () = follow(requests, &clock) => {}
                    error = base::task::failed() => tracing::error!("{error}"),
                    _ = dropped => {}
                }
            });
        };
        let thread = thread::Builder::new().name(THREAD_NAME.to_owned()).stack_size(base::pool::STACK_BYTES);
        let thread = Some(thread.spawn(run).unwrap());
        (
            Self { clock: own_clock, stop: Some(stop), alive: Some(alive), thread, log_file },
            TimeControl(jumps),
        )
    }

    pub fn clock(&self) -> &Clock {
        &self.clock
    }

    /// Asks the server to end in order, as SIGTERM does.
    pub fn stop(&mut self) {
        self.stop = None;
    }

    pub fn has_ended(&self) -> bool {
        self.thread.as_ref().is_none_or(JoinHandle::is_finished)
    }
}

impl Drop for InProcess {
    fn drop(&mut self) {
        self.alive = None;
        let has_panicked = self.thread.take().is_some_and(|thread| thread.join().is_err());
        // The server survives the panics of most tasks, and only logs them.
        let log = std::fs::read_to_string(&self.log_file).unwrap_or_default();
        let is_error = |line: &str| line.split_whitespace().nth(1) == Some("ERROR");
        let task_panic = log.lines().find(|line| is_error(line) && line.contains("panicked"));
        if !thread::panicking() {
            assert!(!has_panicked && task_panic.is_none(), "the server has panicked: {task_panic:?}");
        }
    }
}

impl TimeControl {
    /// Lets `step` pass for the server, unless it has ended.
    pub fn jump(&self, step: Duration) -> Jump {
        let (arrived, arrival) = oneshot::channel();
        let (release, released) = std::sync::mpsc::channel();
        let _ = self.0.send(JumpRequest { step, arrived, released });
        Jump { arrived: arrival, _release: release }
    }
}

impl Jump {
    /// Returns when the server has the new time, or has ended.
    pub async fn arrival(&mut self) {
        let _ = (&mut self.arrived).await;
    }
}

fn write_log_to(log: File, source: &ConfigSource) -> Dispatch {
    // `serve` reports a file that cannot be loaded.
    let level = source.load().ok().and_then(|loaded| loaded.config.server.log_level.parse().ok());
    let subscriber = tracing_subscriber::fmt().with_writer(Arc::new(log));
    Dispatch::new(subscriber.with_max_level(level.unwrap_or(LevelFilter::INFO)).finish())
}

/// Only a runtime with one thread can advance its timers.
fn runtime(log: Dispatch) -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .thread_name(THREAD_NAME)
        .thread_stack_size(base::pool::STACK_BYTES)
        .on_thread_start(move || std::mem::forget(tracing::dispatcher::set_default(&log)))
        .build()
        .unwrap()
}

async fn serve(source: ConfigSource, clock: Clock, stopped: oneshot::Receiver<()>) -> anyhow::Result<()> {
    let installation = server::Installation::find(source)?;
    let migrate::LoadedConfig { config, shared_limits, .. } = installation.load()?;
    let api::context::Process { build, log_level, .. } = api::context::Process::default();
    let server =
        server::start(ServerOptions { config, shared_limits, installation, build, log_level, clock }).await?;
    let signals = StopSignals { stop: stopped.map(drop).boxed(), abort: std::future::pending().boxed() };
    server.run(signals, Box::pin(async {})).await
}

/// Advances `clock` and the timers of this runtime together. Never returns.
async fn follow(mut requests: mpsc::UnboundedReceiver<JumpRequest>, clock: &Clock) {
    while let Some(JumpRequest { step, arrived, released }) = requests.recv().await {
        clock.advance(step.as_nanos() as i64);
        tokio::time::pause();
        // The first poll advances the time. The future then yields, and a paused runtime that waits would advance it further.
        let _ = tokio::time::advance(step).now_or_never();
        tokio::time::resume();
        let _ = arrived.send(());
        let _ = released.recv();
    }
    std::future::pending::<()>().await;
}
