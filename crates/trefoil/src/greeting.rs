//! The server's startup output on the terminal: startup progress, followed by its addresses, suggested first commands, and the link
//! that creates the first administrator. It goes to standard output, and not to the log, which the server may store.

use crate::output;
use crate::terminal::{Colors, ProgressBar, bytes_text};
use config::Config;
use model::Signal;
use server::{FirstAdmin, FirstAdminOffer, RunningServer, StartupProgress};
use std::io::Write as _;
use std::net::SocketAddr;
use std::path::PathBuf;
use store::Phase;

/// Content of the greeting.
pub struct Greeting {
    pub url: String,
    /// Whether commands without `--addr` use this server.
    pub is_default: bool,
    /// Name and address of the other ports.
    other_ports: Vec<(&'static str, SocketAddr)>,
    data: PathBuf,
    /// The retention in force. `None` if everything is kept.
    retention: Option<String>,
    /// Log files of the demo. `None` without the demo.
    followed_files: Option<Vec<PathBuf>>,
    /// `None` if the server needs no administrator.
    first_admin: Option<FirstAdmin>,
}

/// Maximum number of followed files that are listed.
const LISTED_FILES_MAX: usize = 3;
/// First commands of the demo: the diagnosis, and a query in each language.
const DEMO_QUERIES: &[&str] = &[
    "diagnose",
    r#"query '{service_name="payment"} |= "error"'"#,
    r#"query 'sum by (service) (rate(http_requests_total{status=~"5.."}[1m]))'"#,
    "query '{ status = error }'",
    "tail '{namespace=\"shop\"}'",
];

/// Returns a warning if the program was built with a Cargo profile that does not inherit from `release`.
pub fn build_warning() -> Option<&'static str> {
    (env!("TREFOIL_PROFILE") != "release")
        .then_some("not optimised; for production, run `cargo install --locked --path crates/trefoil`")
}

impl Greeting {
    /// Creates the greeting for `server`.
    pub fn new(server: &RunningServer) -> Self {
        let http = server.http();
        let data = server.data();
        Self {
            url: format!("{}{}", http.local_url(), http.path_prefix()),
            other_ports: http.addresses().into_iter().filter(|(name, _)| *name != "http").collect(),
            data: std::fs::canonicalize(data).unwrap_or_else(|_| data.to_owned()),
            retention: retention_summary(&server.config_in_force()),
            followed_files: None,
            first_admin: server.first_admin(),
            is_default: false,
        }
    }

    /// Sets the log files that the demo follows. The demo needs no administrator.
    pub fn set_followed_files(&mut self, files: Vec<PathBuf>) {
        self.followed_files = Some(files);
        self.first_admin = None;
    }

    /// Shows the replay of the write-ahead logs as progress bar and prints the greeting when all stores are
    /// ready. Prints nothing when the start fails: the reason is in the log.
    pub async fn print_when_ready(self, mut progress: StartupProgress) {
        let mut bar = None;
        loop {
            match progress.phase() {
                Phase::Opening => {}
                Phase::Replaying { done_bytes, total_bytes } => bar
                    .get_or_insert_with(|| ProgressBar::new("replaying the log", total_bytes, false))
                    .set(done_bytes, &format!("of {}", bytes_text(total_bytes))),
                Phase::Ready => break,
                Phase::Failed(_) | Phase::Draining | Phase::Closed => return,
            }
            if !progress.changed().await {
                return;
            }
        }
        drop(bar);
        print(&self.text(Colors::stdout(), &program()));
        let Some(first_admin) = self.first_admin.clone() else { return };
        match first_admin.offer().await {
            Ok(Some(offer)) => print(&self.offer_text(&offer, Colors::stdout(), &program())),
            Ok(None) => {}
            Err(error) => tracing::warn!(%error, "cannot make the link that creates the administrator"),
        }
    }

    /// The way to the first administrator. The link is alone on its line, so that it can be clicked, and found in a journal.
    fn offer_text(&self, offer: &FirstAdminOffer, colors: Colors, program: &str) -> String {
        let invite = format!("{program} people invite NAME --role admin{}", self.addr_option());
        match offer {
            FirstAdminOffer::Link(path) => format!(
                "Open this link within an hour to create the administrator. It works once:\n  {}\n\
                 From another host, put this host's name into the link. For a new one, run `{invite}`.\n\n",
                colors.success(&format!("{}/{path}", self.url))
            ),
            FirstAdminOffer::Command => {
                format!(
                    "This server has no administrator. Create one on this host:\n  {}\n\n",
                    colors.bold(&invite)
                )
            }
        }
    }

    /// Addresses and first steps. `program` is the command that starts this program.
    fn text(&self, colors: Colors, program: &str) -> String {
        let mut lines = vec![
            format!("{} {}", colors.bold("Trefoil"), env!("CARGO_PKG_VERSION")),
            format!("  open        {}/", colors.success(&self.url)),
        ];
        lines.extend(self.other_ports.iter().map(|(name, address)| format!("  {name:<11} {address}")));
        lines.push(format!("  data        {}", self.data.display()));
        if let Some(retention) = &self.retention {
            lines.push(format!("  retention   {retention}; see Server → Retention"));
        }
        lines.extend(build_warning().map(|warning| format!("  build       {}", colors.warning(warning))));
        let queries: &[&str] = match &self.followed_files {
            Some(files) => {
                lines.push(format!("  logs        {}", files_text(files)));
                lines.push(String::new());
                lines.push("A small shop runs here, and has four incidents each hour. Find their causes in the browser, or from".to_owned());
                lines.push("another terminal:".to_owned());
                DEMO_QUERIES
            }
            None => {
                lines.push(
                    "\nLoad a log file from another terminal, or let an agent send to this address:"
                        .to_owned(),
                );
                let load = format!("{program} load FILE --label app=shop{}", self.addr_option());
                lines.push(format!("  {}", colors.bold(&load)));
                lines.push("\nThen query it:".to_owned());
                &["query '{app=\"shop\"}' --since 1d"]
            }
        };
        let commands = queries.iter().map(|query| format!("{program} {query}{}", self.addr_option()));
        lines.extend(commands.map(|command| format!("  {}", colors.bold(&command))));
        lines.join("\n") + "\n\n"
    }

    /// The option that commands need to find this server. Empty for the default address.
    fn addr_option(&self) -> String {
        if self.is_default { String::new() } else { format!(" --addr {}", self.url) }
    }
}

/// Prints `text`. Write errors are ignored, so that the server keeps running if standard output is closed.
fn print(text: &str) {
    let _ = std::io::stdout().write_all(text.replace(output::escape(), "\x1b").as_bytes());
}

/// One line about the periods and the size limit in `config`. `None` if it has neither.
fn retention_summary(config: &Config) -> Option<String> {
    let [logs, metrics, traces] = Signal::ALL.map(|signal| server::retention_text(config, signal));
    let mut parts = Vec::new();
    if logs != metrics || logs != traces {
        parts.push(format!("logs {logs}; metrics {metrics}; traces {traces}"));
    } else if logs != "forever" {
        parts.push(logs);
    }
    if let Some(limit) = config.retention.total.filter(|size| size.0 > 0) {
        parts.push(format!("up to {limit}, then the oldest days are deleted"));
    }
    (!parts.is_empty()).then(|| parts.join("; "))
}

/// One line about the log files that the demo follows.
fn files_text(files: &[PathBuf]) -> String {
    let names: Vec<String> =
        files.iter().take(LISTED_FILES_MAX).map(|file| file.display().to_string()).collect();
    match files.len() - names.len() {
        _ if files.is_empty() => "Trefoil's own; this host has no readable files below /var/log".to_owned(),
        0 => format!("Trefoil's own, and {}", names.join(", ")),
        more => format!("Trefoil's own, and {} and {more} more", names.join(", ")),
    }
}

/// The command that starts this program: its name when it is on the PATH, otherwise its path.
pub fn program() -> String {
    const NAME: &str = "trefoil";
    let Ok(executable) = std::env::current_exe() else { return NAME.to_owned() };
    let path = std::env::var_os("PATH").unwrap_or_default();
    let on_path = std::env::split_paths(&path).map(|dir| dir.join(NAME)).find(|file| file.is_file());
    if on_path.and_then(|file| std::fs::canonicalize(file).ok()).is_some_and(|file| file == executable) {
        return NAME.to_owned();
    }
    let directory = std::env::current_dir().unwrap_or_default();
    executable.strip_prefix(directory).unwrap_or(&executable).display().to_string()
}

#[cfg(test)]
mod tests;
