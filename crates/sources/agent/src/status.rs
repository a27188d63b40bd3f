//! State of sources and servers, for `trefoil agent status` and metrics.

use crate::stage::decisions::SourceDecisions;
use crate::targets::Scrapers;
use model::labels::GoQuoted;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::Arc;
use wire::targets::TargetList;

/// State of the agent.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct AgentStatus {
    /// Sources, by job and name.
    pub sources: Vec<SourceStatus>,
    /// Servers.
    pub clients: Vec<ClientStatus>,
    /// Size of the outbox on the disk.
    pub outbox_bytes: u64,
    /// Present while sources wait for room in the outbox.
    pub outbox_warning: Option<String>,
    /// Reason why the last reload had no effect.
    pub reload_error: Option<String>,
    /// Scrape jobs and their targets.
    #[serde(default)]
    pub scrapes: TargetList,
    #[serde(default)]
    pub unmatched_patterns: UnmatchedPatterns,
    /// For each job, the files in its watched folders that it does not read.
    #[serde(default)]
    pub unread_files: BTreeMap<String, UnreadFiles>,
}

/// Maximum number of unread files that the status lists for one job.
pub const UNREAD_FILES_MAX: usize = 1000;

/// The files in the watched folders of a job that the job does not read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct UnreadFiles {
    /// The first [`UNREAD_FILES_MAX`] files.
    pub files: Vec<UnreadFile>,
    /// Number of the files beyond that limit.
    pub more_files: u64,
    /// Size of the files beyond that limit.
    pub more_bytes: u64,
}

/// A file in a watched folder that is not read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct UnreadFile {
    pub path: String,
    /// Its size.
    pub bytes: u64,
    /// Why it is not read. Files are shown in groups with the same reason, so it should not repeat the path.
    pub reason: String,
}

/// For each job, its patterns that match no log file.
pub type UnmatchedPatterns = BTreeMap<String, BTreeSet<String>>;

/// State of a source.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SourceStatus {
    /// Job that it belongs to.
    pub job: String,
    /// File, address or command.
    pub name: String,
    /// The name to show instead of `name`, if any: a container's name, or `namespace/pod/container`.
    #[serde(default)]
    pub display_name: Option<String>,
    /// Where the times of its entries come from; `None` before its first line, and for sources of other data.
    #[serde(default)]
    pub time_format: Option<String>,
    /// Lines since the agent was started.
    pub lines: u64,
    /// Bytes since the agent was started.
    pub bytes: u64,
    /// Lines since the agent was started that were longer than the limit of the source.
    #[serde(default)]
    pub truncated_lines: u64,
    /// Lines since the agent was started that were appended to the entry before them.
    #[serde(default)]
    pub joined_lines: u64,
    /// Lines since the agent was started that became several entries because of their length.
    #[serde(default)]
    pub split_lines: u64,
    /// Lines since the agent was started that stages, rules or limits have dropped, and blank lines between entries.
    #[serde(default)]
    pub left_out_lines: u64,
    /// Bytes that are still to be read; `None` where that is unknown.
    pub lag_bytes: Option<u64>,
    /// Time of the last line, Unix nanoseconds; 0 before the first one.
    pub last_ns: i64,
    /// Last failure, if it still lasts.
    pub error: Option<String>,
    /// Whether the source is a port that could not be opened.
    #[serde(skip)]
    pub is_closed_port: bool,
    /// Records what the stages did with this source's lines. [`SourceRegistry::all`] copies the values to the
    /// fields above.
    #[serde(skip)]
    pub decisions: Arc<SourceDecisions>,
}

impl SourceStatus {
    /// Returns the name to show to the user.
    pub fn known_name(&self) -> &str {
        self.display_name.as_deref().unwrap_or(&self.name)
    }

    fn snapshot(&self) -> Self {
        let decisions = &self.decisions;
        Self {
            left_out_lines: decisions.left_out.get(),
            joined_lines: decisions.joined.get(),
            truncated_lines: decisions.truncated.get(),
            time_format: decisions.time_format().or_else(|| self.time_format.clone()),
            ..self.clone()
        }
    }
}

/// State of a server that gets lines.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ClientStatus {
    pub name: String,
    /// Address.
    pub url: String,
    /// Accepted lines since the agent was started.
    pub sent_lines: u64,
    /// Accepted requests since the agent was started.
    #[serde(default)]
    pub sent_requests: u64,
    /// Lines that it has permanently rejected since the agent was started.
    pub rejected_lines: u64,
    /// Stream and reason of the last permanent rejection.
    pub last_rejection: Option<String>,
    /// Bytes in the outbox that it has not confirmed.
    pub waiting_bytes: u64,
    /// Time at which the log lines in flight entered the outbox; for other data, the time of the first
    /// attempt to send. In Unix nanoseconds; 0 if nothing is waiting.
    pub waiting_since_ns: i64,
    /// Error of the last request; cleared when a retry succeeds.
    pub error: Option<String>,
    /// Address of the client's scrape endpoint while its port cannot be opened.
    #[serde(skip)]
    pub closed_port: Option<String>,
}

/// Collects the states of sources. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct SourceRegistry {
    sources: Arc<Mutex<BTreeMap<(String, String), SourceStatus>>>,
    unmatched: Arc<Mutex<UnmatchedPatterns>>,
    unread: Arc<Mutex<BTreeMap<String, UnreadFiles>>>,
    /// The sources that scrape, with their targets.
    pub scrapers: Scrapers,
}

impl SourceRegistry {
    /// Changes the state of the source `name`, which is created if it is new.
    pub fn update(&self, job: &str, name: &str, change: impl FnOnce(&mut SourceStatus)) {
        let mut sources = self.sources.lock();
        let source = sources.entry((job.to_owned(), name.to_owned())).or_insert_with(|| SourceStatus {
            job: job.to_owned(),
            name: name.to_owned(),
            ..SourceStatus::default()
        });
        change(source);
    }

    /// Removes a source that has ended.
    pub fn remove(&self, job: &str, name: &str) {
        self.sources.lock().remove(&(job.to_owned(), name.to_owned()));
    }

    pub fn remove_job(&self, job: &str) {
        self.sources.lock().retain(|(other, _), _| other != job);
        self.unmatched.lock().remove(job);
        self.unread.lock().remove(job);
    }

    /// Replaces the patterns of `job` that match no log file. Returns those that were not listed before.
    pub fn set_unmatched(&self, job: &str, patterns: BTreeSet<String>) -> BTreeSet<String> {
        let mut unmatched = self.unmatched.lock();
        let new = &patterns - &unmatched.remove(job).unwrap_or_default();
        if !patterns.is_empty() {
            unmatched.insert(job.to_owned(), patterns);
        }
        new
    }

    pub fn unmatched(&self) -> UnmatchedPatterns {
        self.unmatched.lock().clone()
    }

    /// Replaces the files that `job` does not read. Those after the first [`UNREAD_FILES_MAX`] are only counted.
    pub fn set_unread(&self, job: &str, files: impl IntoIterator<Item = UnreadFile>) {
        let mut list = UnreadFiles::default();
        for file in files {
            if list.files.len() < UNREAD_FILES_MAX {
                list.files.push(file);
            } else {
                list.more_files += 1;
                list.more_bytes = list.more_bytes.saturating_add(file.bytes);
            }
        }
        let mut unread = self.unread.lock();
        if list.files.is_empty() {
            unread.remove(job);
        } else {
            unread.insert(job.to_owned(), list);
        }
    }

    pub fn unread(&self) -> BTreeMap<String, UnreadFiles> {
        self.unread.lock().clone()
    }

    /// The address of a port that could not be opened.
    pub fn closed_port(&self) -> Option<String> {
        self.sources.lock().values().find(|source| source.is_closed_port).map(|source| source.name.clone())
    }

    pub fn all(&self) -> Vec<SourceStatus> {
        self.sources.lock().values().map(SourceStatus::snapshot).collect()
    }
}

/// Metrics of sources in Prometheus' text format, under the names that Promtail's dashboards know.
pub fn metrics(sources: &[SourceStatus]) -> String {
    type Number = fn(&SourceStatus) -> Option<u64>;
    let metrics: [(&str, &str, &str, Number); 4] = [
        ("promtail_read_lines_total", "counter", "Lines that were read.", |source| Some(source.lines)),
        ("promtail_read_bytes_total", "gauge", "Bytes that were read.", |source| Some(source.bytes)),
        ("trefoil_agent_source_lag_bytes", "gauge", "Bytes that are still to be read.", |source| {
            source.lag_bytes
        }),
        ("trefoil_agent_source_failed", "gauge", "1 if the source cannot be read.", |source| {
            Some(source.error.is_some().into())
        }),
    ];
    let mut out = String::new();
    for (name, kind, help, number) in metrics {
        // Writing to a string cannot fail.
        let _ = writeln!(out, "# HELP {name} {help}\n# TYPE {name} {kind}");
        for source in sources {
            let Some(number) = number(source) else { continue };
            let job = GoQuoted(&source.job);
            let path = GoQuoted(&source.name);
            let _ = writeln!(out, "{name}{{job={job},path={path}}} {number}");
        }
    }
    let _ = writeln!(
        out,
        "# HELP promtail_files_active_total Sources that are read.\n# TYPE promtail_files_active_total gauge"
    );
    let _ = writeln!(out, "promtail_files_active_total {}", sources.len());
    out
}
