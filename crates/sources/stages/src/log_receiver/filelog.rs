//! The settings of `filelog`.

use super::ordering::Ordering;
use super::splitter::{Boundary, Splitter};
use super::{choice, is_on, regex, starts_at_end};
use agent_config::{LogSourceConfig, StaticLogsConfig};
use base::unit::Period;
use config::keys::{Harmless, Keys};
use model::go_regex::GoRegex;
use otel_operators::{Attributes, LogRecord, Pipeline, text};
use otel_processors::data::set_attribute;
use parking_lot::Mutex;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::Duration;
use wire::otlp::value::KeyValue;

const HARMLESS: Harmless = &[
    ("poll_interval", "the agent polls each file as often as it grows"),
    ("max_concurrent_files", "all files are read in turns"),
    ("max_batches", "all files are read in turns"),
    ("fingerprint_size", "files are recognised by their inode and their content"),
    ("initial_buffer_size", "the buffer grows as needed"),
    ("polls_to_archive", "positions are kept for 30 days"),
    ("file_cache_advise", "it only concerns the page cache"),
];

/// A key, the attribute that it adds, and how to find its value.
type FileAttribute = (&'static str, &'static str, fn(&Path) -> Option<String>);

const FILE_ATTRIBUTES: &[FileAttribute] = &[
    ("include_file_name", "log.file.name", name_of),
    ("include_file_path", "log.file.path", |path| {
        Some(path.strip_prefix(".").unwrap_or(path).display().to_string())
    }),
    ("include_file_name_resolved", "log.file.name_resolved", |path| name_of(&path.canonicalize().ok()?)),
    ("include_file_path_resolved", "log.file.path_resolved", |path| {
        Some(path.canonicalize().ok()?.display().to_string())
    }),
    ("include_file_owner_name", "log.file.owner.name", |path| {
        Some(account("/etc/passwd", path.metadata().ok()?.uid()))
    }),
    ("include_file_owner_group_name", "log.file.owner.group.name", |path| {
        Some(account("/etc/group", path.metadata().ok()?.gid()))
    }),
    ("include_file_permissions", "log.file.permissions", |path| {
        Some(format!("{:03o}", path.metadata().ok()?.mode() & 0o777))
    }),
];

/// Which files `filelog` reads, and how it makes records of them.
pub struct Filelog {
    /// The settings that ordinary jobs have too.
    pub job: LogSourceConfig,
    pub exclude: Vec<String>,
    pub ordering: Option<Ordering>,
    pub splitter: Splitter,
    pub header: Option<Header>,
    /// An incomplete record is sent when the file has not grown for this long. Zero means never.
    pub flush_period: Duration,
    pub has_record_number: bool,
    pub has_record_offset: bool,
    attributes: Vec<&'static FileAttribute>,
}

/// Lines at the start of a file that become attributes of its records.
pub struct Header {
    pub splitter: Splitter,
    pattern: GoRegex,
    operators: Mutex<Pipeline<()>>,
}

impl Filelog {
    pub(super) fn new(keys: &Keys) -> Self {
        let mut splitter = Splitter::new(keys);
        splitter.truncates =
            choice(keys, "max_log_size_behavior", &["split", "truncate"]) == Some("truncate");
        let job_label = keys.peek()["attributes"]["job"]
            .as_str()
            .filter(|job| !job.contains("EXPR("))
            .unwrap_or("filelog");
        let mut job = LogSourceConfig {
            static_configs: keys
                .texts("include")
                .into_iter()
                .map(|pattern| group(pattern, job_label))
                .collect(),
            encoding: splitter.encoding.map_or("", |encoding| encoding.name()).to_owned(),
            start_at_end: starts_at_end(keys),
            ignore_older_than: keys.read("exclude_older_than").unwrap_or(Period(0)),
            ..LogSourceConfig::default()
        };
        job.decompression.enabled = choice(keys, "compression", &["gzip", "auto"]).is_some();
        if job.static_configs.is_empty() {
            keys.refuse("include", "name at least one file or pattern");
        }
        choice(keys, "on_truncate", &["ignore", "read_whole_file"]);
        keys.only(
            "delete_after_read",
            &false.into(),
            "the agent never deletes log files; remove the key, and use logrotate",
        );
        keys.only("acquire_fs_lock", &false.into(), "the agent does not lock log files; remove the key");
        keys.allow(HARMLESS);
        let is_included = |(key, ..): &&FileAttribute| keys.flag(key).unwrap_or(*key == "include_file_name");
        Self {
            job,
            exclude: keys.texts("exclude"),
            ordering: Ordering::new(&keys.section("ordering_criteria")),
            header: Header::new(&keys.section("header"), splitter.clone()),
            splitter,
            flush_period: keys
                .read::<Period>("force_flush_period")
                .map_or(Duration::from_millis(500), |period| period.duration()),
            has_record_number: is_on(keys, "include_file_record_number"),
            has_record_offset: is_on(keys, "include_file_record_offset"),
            attributes: FILE_ATTRIBUTES.iter().filter(is_included).collect(),
        }
    }

    /// Returns the attributes that all records of the file at `path` have.
    pub fn attributes_of(&self, path: &Path) -> Attributes {
        let pair = |(_, name, find): &&FileAttribute| {
            Some(KeyValue { key: name.as_bytes().into(), value: text(find(path)?) })
        };
        self.attributes.iter().filter_map(pair).collect()
    }
}

impl Header {
    fn new(keys: &Keys, mut splitter: Splitter) -> Option<Self> {
        if keys.peek().is_null() {
            return None;
        }
        if keys.peek()["pattern"].as_str().is_none_or(str::is_empty) {
            keys.refuse("pattern", "a regular expression for the lines of the header is required");
        }
        splitter.boundary = Boundary::Newline;
        let operators = Mutex::new(Pipeline::new(&keys.items("metadata_operators")));
        Some(Self { splitter, pattern: regex(keys, "pattern", "")?, operators })
    }

    /// Adds the attributes in `line` to those of its file. Returns whether the line belongs to the header.
    pub fn read(&self, line: Vec<u8>, attributes: &mut Attributes, now_ns: i64) -> bool {
        if !self.pattern.is_match(&line) {
            return false;
        }
        let mut operators = self.operators.lock();
        let mut parsed = Vec::new();
        operators.process(LogRecord { body: text(line), ..LogRecord::default() }, (), now_ns, &mut parsed);
        operators.flush(|()| true, now_ns, &mut parsed);
        for pair in parsed.into_iter().flat_map(|(record, ())| record.attributes) {
            set_attribute(attributes, pair.key, pair.value);
        }
        true
    }
}

fn group(pattern: String, job: &str) -> StaticLogsConfig {
    let mut group = StaticLogsConfig::default();
    // A final `**` would match only folders.
    let pattern = if pattern.ends_with("/**") { pattern + "/*" } else { pattern };
    group.labels.0.insert("__path__".to_owned(), pattern);
    group.labels.0.insert("job".to_owned(), job.to_owned());
    group
}

fn name_of(path: &Path) -> Option<String> {
    Some(path.file_name()?.to_string_lossy().into_owned())
}

/// Looks up the name of a user or group. An unknown one is called by its number.
fn account(table: &str, id: u32) -> String {
    let table = std::fs::read_to_string(table).unwrap_or_default();
    let id = id.to_string();
    let line = table.lines().find(|line| line.split(':').nth(2) == Some(&id));
    line.and_then(|line| line.split(':').next()).map_or(id, str::to_owned)
}
