//! The server's own log: logfmt on standard error, with a level that can be changed while the server runs.

use crate::terminal::CLEAR_LINE;
use api::context::LogLevel;
use base::Error;
use demo::LogCopy;
use std::fmt::Write as _;
use std::io::IsTerminal as _;
use std::sync::Arc;
use tokio::sync::mpsc;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};
use tracing_subscriber::{EnvFilter, Registry, reload};

/// Reads and changes the log level.
#[derive(Clone)]
pub struct LogLevelHandle {
    filter: reload::Handle<EnvFilter, Registry>,
    level: Arc<parking_lot::Mutex<String>>,
}

/// Number of lines buffered for the reader of the log copy. Beyond that, lines are dropped from the copy.
const COPY_LINES_MAX: usize = 1024;
const LEVELS: &[&str] = &["debug", "info", "warn", "error"];
/// The crates of this project, separated by commas. Other libraries only log warnings and errors.
const CRATES: &str = env!("TREFOIL_CRATES");

impl LogLevel for LogLevelHandle {
    fn get(&self) -> String {
        self.level.lock().clone()
    }

    fn set(&self, level: &str) -> base::Result<()> {
        if !LEVELS.contains(&level) {
            return Err(Error::invalid(format!("unrecognized log level \"{level}\"")));
        }
        self.filter
            .reload(filter_for(level))
            .map_err(|error| Error::bug("cannot change the log level").with_source(error))?;
        level.clone_into(&mut self.level.lock());
        Ok(())
    }
}

fn filter_for(level: &str) -> EnvFilter {
    let directives: Vec<String> = CRATES.split(',').map(|name| format!("{name}={level}")).collect();
    EnvFilter::new(format!("warn,{}", directives.join(",")))
}

/// Starts logging at `level`. Returns a copy of the log when `with_copy` is set.
pub fn start(level: &str, with_copy: bool) -> (LogLevelHandle, Option<LogCopy>) {
    let (filter, handle) = reload::Layer::new(filter_for(level));
    let (sender, receiver) = mpsc::channel(COPY_LINES_MAX);
    let layer =
        LogfmtLayer { copy: with_copy.then_some(sender), is_terminal: std::io::stderr().is_terminal() };
    let subscriber = Registry::default().with(filter).with(layer);
    // Fails when logging was started before, as in tests. Then the first subscriber stays.
    let _ = tracing::subscriber::set_global_default(subscriber);
    let level = Arc::new(parking_lot::Mutex::new(level.to_owned()));
    (LogLevelHandle { filter: handle, level }, with_copy.then_some(receiver))
}

/// Writes events as logfmt.
struct LogfmtLayer {
    copy: Option<mpsc::Sender<(i64, Vec<u8>)>>,
    /// On a terminal a progress bar may have to be cleared first.
    is_terminal: bool,
}

impl<S: Subscriber> Layer<S> for LogfmtLayer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let now_ns = base::Clock::System.now_ns();
        let metadata = event.metadata();
        let level = match *metadata.level() {
            Level::ERROR => "error",
            Level::WARN => "warn",
            Level::INFO => "info",
            Level::DEBUG => "debug",
            Level::TRACE => "trace",
        };
        let time = model::time::rfc3339(now_ns);
        let mut line = LogfmtLine(format!("ts={time} level={level} caller={}", metadata.target()));
        event.record(&mut line);
        eprintln!("{}{}", if self.is_terminal { CLEAR_LINE } else { "" }, line.0);
        if let Some(copy) = &self.copy {
            // Logging never waits: a slow reader loses lines of the copy.
            let _ = copy.try_send((now_ns, line.0.into_bytes()));
        }
    }
}

/// A line of `name=value` pairs.
struct LogfmtLine(String);

impl LogfmtLine {
    fn add(&mut self, name: &str, value: &str) {
        let name = if name == "message" { "msg" } else { name };
        // Libraries put whole URLs into their errors, so no caller can be trusted to mask them.
        let value: &str = if value.contains("://") { &masked(name, value) } else { value };
        let needs_quotes = value.is_empty() || value.contains([' ', '=', '"', '\n', '\t', '\\']);
        let _ = if needs_quotes {
            write!(self.0, " {name}={}", model::labels::GoQuoted(value))
        } else {
            write!(self.0, " {name}={value}")
        };
    }
}

/// Masks the URLs in `value`. The query of the field `manual` stays, because it is a section that this program has named.
fn masked(name: &str, value: &str) -> String {
    match value.rsplit_once("?page=").filter(|_| name == "manual") {
        Some((address, section)) => format!("{}?page={section}", base::masked::urls(address)),
        None => base::masked::urls(value),
    }
}

impl Visit for LogfmtLine {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.add(field.name(), value);
    }

    fn record_debug(&mut self, field: &Field, value: &dyn std::fmt::Debug) {
        self.add(field.name(), &format!("{value:?}"));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_a_link_to_the_manual_keeps_its_page() {
        let link = "http://me:hush@host/ui/manual?page=guide/a#b";
        assert_eq!(super::masked("manual", link), "http://xxxxx@host/ui/manual?page=guide/a#b");
        assert_eq!(super::masked("url", link), "http://xxxxx@host/ui/manual?page=xxxxx#b");
    }
}
