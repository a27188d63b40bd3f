//! The server's startup output on the terminal: startup progress, followed by its addresses and suggested first commands.

use crate::output;
use crate::terminal::{Colors, ProgressBar, bytes_text};
use server::StartupProgress;
use std::io::Write as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use store::Phase;

/// Content of the greeting.
pub struct Greeting {
    pub url: String,
    /// Whether commands without `--addr` use this server.
    pub is_default: bool,
    /// Name and address of the other ports.
    other_ports: Vec<(&'static str, SocketAddr)>,
    data: PathBuf,
    /// Log files of the demo. `None` without the demo.
    followed_files: Option<Vec<PathBuf>>,
    /// Whether the first steps may include a push.
    is_open: bool,
    /// Whether other hosts can use the server without authentication.
    pub is_exposed: bool,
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
    /// Creates the greeting for `server`, whose data directory is `data`. `is_open` is false if the server restricts changes by anonymous
    /// callers.
    pub fn new(server: &api::Server, data: &Path, is_open: bool) -> Self {
        let addresses = server.addresses();
        Self {
            url: format!("{}{}", server.local_url(), server.path_prefix()),
            other_ports: addresses.iter().filter(|(name, _)| *name != "http").copied().collect(),
            data: std::fs::canonicalize(data).unwrap_or_else(|_| data.to_owned()),
            followed_files: None,
            is_open,
            is_exposed: false,
            is_default: false,
        }
    }

    /// Sets the log files that the demo follows.
    pub fn set_followed_files(&mut self, files: Vec<PathBuf>) {
        self.followed_files = Some(files);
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
        self.print();
    }

    /// Prints the greeting. Write errors are ignored, so that the server keeps running if standard output is
    /// closed.
    fn print(&self) {
        let text = self.text(Colors::stdout(), &program()).replace(output::escape(), "\x1b");
        let _ = std::io::stdout().write_all(text.as_bytes());
    }

    /// Addresses and first steps. `program` is the command that starts this program.
    fn text(&self, colors: Colors, program: &str) -> String {
        let mut lines = vec![
            format!("{} {}", colors.bold("Trefoil"), env!("CARGO_PKG_VERSION")),
            format!("  open        {}/", colors.success(&self.url)),
        ];
        lines.extend(self.other_ports.iter().map(|(name, address)| format!("  {name:<11} {address}")));
        lines.push(format!("  data        {}", self.data.display()));
        lines.extend(build_warning().map(|warning| format!("  build       {}", colors.warning(warning))));
        if self.is_exposed {
            let warning = "anybody on the network, without a token; `trefoil setup` adds tokens and TLS";
            lines.push(format!("  access      {}", colors.warning(warning)));
        }
        let queries: &[&str] = match &self.followed_files {
            Some(files) => {
                lines.push(format!("  logs        {}", files_text(files)));
                lines.push(String::new());
                lines.push("A small shop runs here, and has four incidents each hour. Find their causes in the browser, or from".to_owned());
                lines.push("another terminal:".to_owned());
                DEMO_QUERIES
            }
            None if !self.is_open => {
                lines.push("\nQuery it from another terminal:".to_owned());
                &["query up"]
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
