//! Tails files through every kind of rotation: rename, copy and truncate, and compression.
//!
//! A *log* is a path together with all files that have been at that path. `schedule` decides when a log gets
//! a *turn*, and a *round* gives one to every log that is due. In a turn, `FileFollower::look_at`:
//!
//! - opens the file at the path if necessary, and any rotated files with unread text (`open_log`);
//! - reads a chunk of the current file, and starts over if the file was truncated (`restart_file`);
//! - sends the rest of the rotated files (`read_rotated`) before that chunk, so lines stay in order;
//! - at the end of the file, checks whether it is still at the path, and otherwise treats it as rotated.
//!
//! Positions are stored together with the lines, and after a restart the agent finds text that was rotated
//! away in the meantime.

mod batch;
mod configuration;
mod containers;
mod decoder;
mod descriptors;
mod folder_watch;
mod folders;
mod history;
mod known;
mod lines;
mod links;
mod listings;
mod live;
mod missing;
mod names;
mod old;
mod pods;
mod position;
mod reader;
mod records;
mod rotation;
mod schedule;
mod search;
mod spacing;
mod start;
mod survey;
mod take_over;
mod targets;
mod unread;
mod unseen;
mod watch;

pub use configuration::is_configuration;
pub use containers::FileLabels;
pub use old::{OldPosition, OldPositions};
pub use position::{FilePosition, unix_ns};
pub use records::read_records;
pub use schedule::FileTimes;
pub use targets::Targets;

use super::job::Job;
use crate::entry::{Entry, SourceId};
use crate::outbox::Delivery;
use crate::stage::decisions::READING_TIME;
use crate::stage::{Flush, LineAge};
use agent_config::LogSourceConfig;
use base::Result;
use known::KnownPositions;
use lines::{FileLines, LineRules};
use listings::Listings;
use logfile::Encoding;
use logfile::content::{Content, detect_with_encoding};
use position::FileId;
use reader::{Chunk, FileReader, ReadBuffer};
use records::FileRecords;
use rotation::Horizon;
use spacing::LogSpacer;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Separates the file id from the path of its log in the key of a position.
const KEY_SEPARATOR: char = '|';
/// Rotated files are closed when nothing was written to them for this long, once the new file has lines.
const ROTATED_WAIT: Duration = Duration::from_secs(10);
/// Longest time for which a rotated file stays open because the new one is empty.
const IDLE_WRITER_WAIT: Duration = Duration::from_secs(24 * 3600);
/// Number of bytes at the start of a file that are used to detect whether it is text.
const START_BYTES: usize = 512;
/// Maximum number of chunks that are read from the rotated files of a log before other logs get a turn.
const TURN_CHUNKS: usize = 16;
/// Bytes before the stored position that are re-read after a restart, so that stages can learn the log's
/// format.
const LEARNED_BYTES: u64 = 256 << 10;
/// If a file appears while the job runs but has not been modified for this long, its content counts as old
/// rather than live.
const OLD_AGE: Duration = Duration::from_secs(60);

/// Offset between the source ids of the copies that several targets get of one file's lines. Each copy has
/// its own id, because stages must not join lines of different copies.
const COPY_STEP: SourceId = 1 << 40;

/// Follows the files of a job.
pub struct FileFollower {
    job: Arc<Job>,
    targets: Targets,
    schedule: schedule::Schedule,
    /// Time at which the job first searched for these files, possibly in an earlier process, in Unix nanoseconds.
    since_ns: i64,
    /// Patterns that the job had before it was edited, each with the time at which it was first searched.
    earlier_patterns: Vec<(targets::PathPattern, i64)>,
    descriptors: descriptors::DescriptorLimit,
    encoding: Option<Encoding>,
    /// Files that the first search finds are read from their end if they were created by this time, in Unix
    /// nanoseconds.
    skipped_until_ns: Option<i64>,
    line_rules: LineRules,
    /// Whether the logs of the first search have not had their first turn yet.
    is_first_round: bool,
    /// Time at which the last search began, Unix nanoseconds.
    searched_ns: i64,
    logs: BTreeMap<PathBuf, Log>,
    /// Files from the last search that are named like rotated files. They become logs if they prove to be
    /// `live`.
    numbered: targets::FoundFiles,
    left_out: unread::LeftOutFiles,
    /// For each opened log, the state that gives equal lines distinct timestamps.
    spacers: HashMap<PathBuf, LogSpacer>,
    /// The log that last opened each file. Closed files stay until the next search.
    opened_by: HashMap<FileId, PathBuf>,
    known: KnownPositions,
    horizons: HashMap<PathBuf, Horizon>,
    listings: Listings,
    /// Positions in the `legacy_positions_file` of the job.
    legacy: OldPositions,
    /// The highest `order` among the known positions.
    last_order: u64,
    /// Timestamp of the last line, in Unix nanoseconds. Each line gets a later one, which preserves their
    /// order.
    last_ns: i64,
    buffer: ReadBuffer,
    next_source: SourceId,
}

/// A log: the current file at a path, and its rotated predecessors.
struct Log {
    labels: FileLabels,
    /// `None` while there is no file at the path.
    current: Option<OpenFile>,
    /// Rotated files that were not read to their end, oldest first.
    rotated: Vec<OpenFile>,
    /// Rotated files that could not be read since the last line of the file at the path.
    damaged: Vec<FileId>,
    /// Reason why the file at the path cannot be read, which is logged once.
    failure: String,
    /// Hash of the log's sibling files, if the last search found that they must be checked for unread text.
    unchecked: Option<u64>,
    /// Hash of the sibling files when they were last checked while the log had a current file.
    checked: Option<u64>,
    /// Sibling files that have new text but match no pattern of the job.
    unnamed: Vec<PathBuf>,
    /// Whether the file at the path is not opened because it may be the copy of another log.
    is_copy: bool,
    /// Whether the first search found this log, and it has not had its first turn yet.
    is_initial: bool,
    /// Whether the previous file was open when it was rotated away, so that none of its lines can be missing.
    is_followed: bool,
    turn: schedule::Turn,
}

impl Log {
    fn new(labels: FileLabels, is_initial: bool) -> Self {
        Self {
            labels,
            current: None,
            rotated: Vec::new(),
            damaged: Vec::new(),
            failure: String::new(),
            unchecked: None,
            checked: None,
            unnamed: Vec::new(),
            is_copy: false,
            is_initial,
            is_followed: false,
            turn: schedule::Turn::default(),
        }
    }

    fn files(&self) -> impl Iterator<Item = &OpenFile> {
        self.current.iter().chain(&self.rotated)
    }

    /// Whether the log must be checked again even if none of its files changes.
    fn has_deadline(&self) -> bool {
        let has_incomplete_line = |file: &OpenFile| file.lag_bytes.is_some_and(|bytes| bytes > 0);
        self.current.as_ref().is_some_and(has_incomplete_line)
            || !self.rotated.is_empty()
            || self.unchecked.is_some()
            || self.labels.are_pending
            || !self.failure.is_empty()
    }
}

/// A file that is read.
struct OpenFile {
    path: PathBuf,
    /// See [`FilePosition::target`].
    target: Option<String>,
    id: FileId,
    source: SourceId,
    reader: FileReader,
    /// Offset of the position that was last submitted to the outbox; `u64::MAX` forces a new one.
    stored_offset: u64,
    /// Bytes to be read, as the status shows them.
    lag_bytes: Option<u64>,
    changed: Instant,
    /// Whether no line of the file's current content has been read yet.
    is_new: bool,
    /// Modification time of the file before the last search for rotated files, in Unix nanoseconds.
    searched_ns: Option<i64>,
    /// The highest number of additional targets that have received copies of its lines.
    copies: u64,
    /// Lines that begin before this offset count as old, because they were not written while the job was
    /// watching.
    old_bytes: u64,
    lines: Option<FileLines>,
    records: Option<FileRecords>,
}

impl OpenFile {
    /// Returns the source ids under which stages see the file's lines and their copies.
    fn sources(&self) -> impl Iterator<Item = SourceId> {
        (0..=self.copies).map(|copy| self.source + copy * COPY_STEP)
    }
}

impl FileFollower {
    /// Prepares to follow the files of `config`, from where an earlier process stopped.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for settings that cannot be used.
    pub fn new(config: &LogSourceConfig, times: FileTimes, job: Arc<Job>) -> Result<Self> {
        let targets = Targets::new(config)?;
        let config = targets.config();
        let encoding = targets.encoding();
        let mut known = KnownPositions::default();
        for (key, text) in job.positions("file") {
            let id = key.split(KEY_SEPARATOR).next().and_then(FileId::parse);
            if let (Some(id), Ok(position)) = (id, serde_json::from_str(&text)) {
                known.insert(id, position);
            }
        }
        let last_order = known.all().map(|(_, position)| position.order).max();
        let mut legacy = OldPositions::default();
        if last_order.is_none() && !config.legacy_positions_file.is_empty() {
            legacy.add(Path::new(&config.legacy_positions_file));
        }
        // The Collector, too, ignores `start_at` once it has stored positions: a file without one is new.
        let skips_old_text = config.start_at_end && !job.imported().has_storage_of(&job.name);
        Ok(Self {
            horizons: history::stored_horizons(&job),
            legacy,
            schedule: schedule::Schedule::new(times),
            since_ns: job.clock.now_ns(),
            earlier_patterns: Vec::new(),
            descriptors: descriptors::DescriptorLimit::of_process(),
            line_rules: LineRules::new(job.context.limits.line_bytes_max()),
            job,
            encoding,
            is_first_round: true,
            searched_ns: 0,
            numbered: BTreeMap::new(),
            left_out: unread::LeftOutFiles::default(),
            skipped_until_ns: skips_old_text.then_some(i64::MAX),
            logs: BTreeMap::new(),
            spacers: HashMap::new(),
            last_order: last_order.unwrap_or(0),
            opened_by: HashMap::new(),
            listings: Listings::default(),
            last_ns: 0,
            known,
            buffer: ReadBuffer::default(),
            next_source: 1,
            targets,
        })
    }

    /// Stores when the job first searched, removes expired positions and starts watching pods. Must run
    /// before the first search.
    async fn prepare(&mut self) {
        self.note_first_search().await;
        self.note_patterns().await;
        self.forget_old_files().await;
        self.targets.watch_pods().await;
    }

    /// Searches for the files that the targets name.
    async fn find_logs(&mut self, is_first: bool) {
        let untargeted = self.search();
        let removed = self.note_removed(untargeted).await;
        // A log that is removed after the first search is open, and is read to its end.
        if is_first {
            missing::warn_of_removed(&self.job.name, &removed);
        }
        // Which archives are rotated files depends on the logs that were found, so a second search may be
        // needed.
        if (self.note_unseen().await || is_first)
            && self.changed_logs().missing.keys().any(|log| !self.logs.contains_key(log))
        {
            self.search();
        }
    }

    /// Ends a round, in which every log that was due has had its turn.
    fn end_round(&mut self) {
        self.listings = Listings::default();
        // Files that appear later are new.
        (self.skipped_until_ns, self.is_first_round) = (None, false);
        self.list_unread();
    }

    /// Reads from a log, and reports any failure in the status. The caller has taken the log out of
    /// `self.logs`. Returns whether there may be more lines.
    async fn take_turn(&mut self, path: &Path, log: &mut Log) -> bool {
        let looked = self.look_at(path, log).await;
        if looked.is_ok() && !log.failure.is_empty() {
            self.job.note_start(&path.to_string_lossy());
            log.failure.clear();
        }
        self.close_if_needed(log);
        log.is_initial = false;
        looked.unwrap_or_else(|error| {
            let failure = error.to_string();
            if log.failure != failure {
                tracing::warn!(file = %path.display(), %error, "cannot read a log file; it is opened again");
            }
            self.job.note_error(&path.to_string_lossy(), &failure);
            (log.current, log.failure) = (None, failure);
            false
        })
    }

    /// Whether the new `file`, of which `text` has been read, can be followed as text.
    fn begins_as_text(&self, file: &OpenFile, text: &[u8]) -> io::Result<bool> {
        let start = &text[..text.len().min(START_BYTES)];
        let content = detect_with_encoding(start, self.encoding);
        if !file.reader.is_compressed() {
            return Ok(content == Content::Text);
        }
        if content == Content::Unreadable {
            // A search does not look into archives, so it cannot report this one.
            return Err(io::Error::other(format!("it is {}", survey::Reason::Unreadable.text())));
        }
        Ok(true)
    }

    /// Reads new lines of one log. Returns whether there may be more to read at once.
    async fn look_at(&mut self, path: &Path, log: &mut Log) -> io::Result<bool> {
        if !self.reopen_if_changed(path, log).await {
            return Ok(false);
        }
        if log.current.is_none() {
            self.open_log(path, log).await?;
        }
        if log.labels.are_pending {
            return Ok(false);
        }
        let mut text = Vec::new();
        if let Some(current) = &mut log.current {
            text = match current.reader.read(&mut self.buffer)? {
                Chunk::Text(text) => text,
                Chunk::Truncated => {
                    self.restart_file(path, log).await;
                    return Ok(true);
                }
            };
        }
        let is_new = |log: &Log| log.current.as_ref().is_some_and(|current| current.is_new);
        if let Some(current) = &log.current
            && current.is_new
        {
            if !self.begins_as_text(current, &text)? {
                // The file was empty when it was found, and has turned out not to be text. The next search
                // skips it.
                log.current = None;
                return Ok(false);
            }
            configuration::check(&self.targets, path, &text)?;
        }
        // The text of the current file has been read above, so all older lines are in the rotated files by now. They are sent
        // first.
        if self.read_rotated(log).await {
            return Ok(true);
        }
        // The log may have been rotated again between the search for rotated files and the first read of this
        // file. An empty file may even have been written, copied and truncated between two reads.
        let has_changed = |file: &OpenFile| file.reader.file().map(position::modified_ns) != file.searched_ns;
        let may_be_rotated =
            is_new(log) && (!text.is_empty() || log.current.as_ref().is_some_and(has_changed));
        if log.current.is_some()
            && (may_be_rotated || log.unchecked.is_some())
            && self.check_beside(path, log).await
        {
            return Ok(true);
        }
        let Some(current) = &mut log.current else { return Ok(false) };
        if self.process(&log.labels, current, &text, false).await {
            log.damaged.clear();
            return Ok(true);
        }
        // `text` is empty or an incomplete line.
        let lag_bytes = (!current.reader.is_compressed()).then_some(text.len() as u64);
        if lag_bytes != current.lag_bytes {
            current.lag_bytes = lag_bytes;
            let name = path.to_string_lossy();
            self.job.sources.update(&self.job.name, &name, |status| status.lag_bytes = lag_bytes);
        }
        if is_at_path(current.id, path) {
            return Ok(false);
        }
        // The writer may go on until it notices the rotation.
        current.changed = Instant::now();
        log.rotated.extend(log.current.take());
        log.is_followed = true;
        self.open_log(path, log).await?;
        Ok(true)
    }

    /// Reads the rotated files of a log, oldest first, and closes those that cannot grow any more. Returns
    /// `true` if the turn ended before all their text was read.
    async fn read_rotated(&mut self, log: &mut Log) -> bool {
        let mut chunks = 0;
        while let Some(file) = log.rotated.first_mut() {
            if chunks == TURN_CHUNKS {
                return true;
            }
            chunks += 1;
            let (text, has_failed) = match file.reader.read(&mut self.buffer) {
                Ok(Chunk::Text(text)) => (text, false),
                // The file was truncated after its rotation, so there is nothing left to read.
                Ok(Chunk::Truncated) => (Vec::new(), true),
                Err(error) => {
                    tracing::warn!(file = %file.path.display(), %error, "cannot read the rest of a rotated log file");
                    log.damaged.push(file.id);
                    (Vec::new(), true)
                }
            };
            if !text.is_empty() && self.process(&log.labels, file, &text, false).await {
                continue;
            }
            let is_last = log.rotated.len() == 1;
            let Some(file) = log.rotated.first_mut() else { break };
            // The writer may keep the newest rotated file open until it writes to the new file.
            let is_awaited = log.current.as_ref().is_some_and(|current| current.is_new)
                && text.is_empty()
                && file.changed.elapsed() < IDLE_WRITER_WAIT
                && file.reader.is_linked();
            let may_grow = is_last
                && !has_failed
                && !self.descriptors.is_exceeded_by(&file.reader)
                && !file.reader.is_compressed()
                && (is_awaited || file.changed.elapsed() < ROTATED_WAIT);
            if may_grow {
                return false;
            }
            self.process(&log.labels, file, &text, true).await;
            self.finish(file).await;
            log.rotated.remove(0);
        }
        false
    }

    /// Opens the file at `path`, and rotated files that were not read to their end.
    ///
    /// `log.current` stays `None` if the file is missing, is already being read, or may be a copy of another
    /// log.
    async fn open_log(&mut self, path: &Path, log: &mut Log) -> io::Result<()> {
        let was_copy = std::mem::take(&mut log.is_copy);
        let file = match File::open(path) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.check_missing(path, log).await;
                return self.check_link(path, log);
            }
            Err(error) => return Err(error),
        };
        log.unchecked = None;
        let id = FileId::of(&file.metadata()?);
        if self.is_open(id) || log.rotated.iter().any(|rotated| rotated.id == id) {
            // The file is already being read under its former name, or through a link.
            self.note_shared(path, id).await;
            return Ok(());
        }
        if names::is_packed(path) {
            let offset = match self.known.get(id, path) {
                Some(known) => known.offset,
                None => self.start_of_compressed(path, &file, &log.labels)?,
            };
            let reader = FileReader::compressed(path, file, offset, self.encoding)?;
            let mut file = self.open_file(path, log, id, reader);
            if offset > 0
                && let Some(position) = self.new_position(&mut file)
            {
                self.job.deliver(Delivery { positions: vec![position], ..Delivery::default() }).await;
            }
            log.current = Some(file);
            return Ok(());
        }
        let imported = self.take_over(path, id, &file, &log.labels).await;
        let start = self.start_of(path, id, &file, imported);
        log.is_copy = start.is_none();
        self.left_out.is_stale |= log.is_copy || was_copy;
        let Some(offset) = start else { return Ok(()) };
        let reader = FileReader::plain(file, offset, self.encoding)?;
        let file = self.open_file(path, log, id, reader);
        self.keep_former_position(&file).await;
        if offset > 0 && self.targets.filelog().is_none() {
            let lines = file.reader.lines_before(LEARNED_BYTES);
            let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
            self.job.pipeline.lock().learn(file.source, &lines, LineAge::Processed);
        }
        (log.current, log.is_followed) = (Some(file), false);
        let lacks_known_text = self.open_unread(path, log).await.lacks_known_text;
        if !self.open_former_target(path, log) && lacks_known_text && offset == 0 {
            history::warn_of_lost_file(path);
        }
        if (self.skipped_until_ns.is_some() || (offset > 0 && self.known.get(id, path).is_none()))
            && let Some(file) = &mut log.current
        {
            // Otherwise a restart before the first new line would begin at the start.
            let positions = self.new_position(file).into_iter().collect();
            self.job.deliver(Delivery { positions, ..Delivery::default() }).await;
        }
        Ok(())
    }

    /// Restarts a truncated file from its beginning, and looks for unread text in its rotated copy.
    async fn restart_file(&mut self, path: &Path, log: &mut Log) {
        let Some(current) = &mut log.current else { return };
        tracing::info!(file = %path.display(), "log file was truncated; reading it from its start");
        self.finish(current).await;
        self.begin_spacing(path);
        current.reader.restart();
        current.lines.iter_mut().for_each(|lines| lines.restart(&current.reader));
        (current.records, current.old_bytes) = (None, 0);
        (current.source, current.stored_offset, current.is_new) = (self.next_source, u64::MAX, true);
        self.next_source += 1;
        self.open_unread(path, log).await;
    }

    fn open_file(&mut self, path: &Path, log: &Log, id: FileId, reader: FileReader) -> OpenFile {
        self.opened_by.insert(id, path.to_owned());
        self.begin_spacing(path);
        let source = self.next_source;
        self.next_source += 1;
        // A position at another offset belongs to an earlier text, and must be replaced even if the new text
        // is equally long.
        let known_offset = self.known.get(id, path).map(|known| known.offset);
        let stored_offset = known_offset.filter(|offset| *offset == reader.offset()).unwrap_or(u64::MAX);
        let lag_bytes = reader.lag_bytes();
        self.job.sources.update(&self.job.name, &path.to_string_lossy(), |status| {
            status.lag_bytes = lag_bytes;
            status.display_name.clone_from(&log.labels.display_name);
            // The operators of a receiver do not report where they take timestamps from.
            status.time_format = self.targets.filelog().is_none().then(|| READING_TIME.to_owned());
        });
        // The existing text is old if the first search found the log or the file has been idle. If the
        // remaining length is unknown, all of the file is old.
        let old_bytes = match lag_bytes {
            Some(bytes) if log.is_initial || reader.age(self.job.clock.now_ns()) >= OLD_AGE => {
                reader.offset() + bytes
            }
            Some(_) => 0,
            None => u64::MAX,
        };
        let path = path.to_owned();
        let changed = Instant::now();
        let is_new = reader.offset() == 0;
        OpenFile {
            target: links::target_of(&path, id),
            path,
            id,
            source,
            reader,
            stored_offset,
            lag_bytes,
            changed,
            is_new,
            searched_ns: None,
            copies: 0,
            old_bytes,
            lines: None,
            records: None,
        }
    }

    /// Prepares the spacer of the log at `path` for its next file.
    fn begin_spacing(&mut self, path: &Path) {
        if let Some(spacer) = self.spacers.get_mut(path) {
            return spacer.begin_file();
        }
        let mark = self.known.last_of_log(path).and_then(|(_, position)| position.spacing);
        self.spacers.insert(path.to_owned(), LogSpacer::new(mark));
    }

    /// Gives equal lines of the log at `path` distinct timestamps. Call it before creating the position that
    /// follows these lines, because the position stores the spacer's state.
    fn space(&mut self, path: &Path, entries: &mut [Entry]) {
        if let Some(spacer) = self.spacers.get_mut(path) {
            entries.iter_mut().for_each(|entry| spacer.space(entry));
        }
    }

    /// Returns the file `id` if another log has it open. The log whose turn it is cannot be found, because it
    /// is not in `self.logs`.
    fn open_elsewhere(&self, id: FileId) -> Option<&OpenFile> {
        let log = self.logs.get(self.opened_by.get(&id)?)?;
        // The inode of a closed file is free for another one as soon as it is removed.
        log.files().find(|file| file.id == id && (!file.reader.is_closed() || is_at_path(id, &file.path)))
    }

    fn is_open(&self, id: FileId) -> bool {
        self.open_elsewhere(id).is_some()
    }

    /// Returns the key and value of the file's new position; `None` if it has not changed. The position stays
    /// before the first line that a stage still holds.
    fn new_position(&mut self, file: &mut OpenFile) -> Option<(String, String)> {
        let kept_from = file.sources().filter_map(|source| self.job.pipeline.lock().kept_from(source)).min();
        let offset = kept_from.unwrap_or(file.reader.offset());
        if offset == file.stored_offset {
            return None;
        }
        file.stored_offset = offset;
        let mut position = file.reader.position(&file.path, offset, self.job.clock.now_ns());
        self.last_order += 1;
        position.order = self.last_order;
        position.target.clone_from(&file.target);
        position.spacing = self.spacers.get(&file.path).and_then(LogSpacer::mark);
        self.note_position(file.id, position)
    }

    /// Notes the position in the file `id`, and returns it for the outbox.
    fn note_position(&mut self, id: FileId, position: FilePosition) -> Option<(String, String)> {
        let stored = (position_key(&self.job, id, &position.path), serde_json::to_string(&position).ok()?);
        self.known.insert(id, position);
        Some(stored)
    }

    /// Forgets a position, and returns the entry that deletes it from the outbox; `None` if it was unknown.
    fn forget_position(&mut self, id: FileId, path: &Path) -> Option<(String, String)> {
        self.known.remove(id, path).then(|| (position_key(&self.job, id, path), String::new()))
    }

    /// Delivers the last lines of a file, which stages may have kept.
    async fn finish(&mut self, file: &mut OpenFile) {
        let mut entries = Vec::new();
        file.sources().for_each(|source| self.job.pipeline.lock().flush(Flush::Source(source), &mut entries));
        self.space(&file.path, &mut entries);
        if file.reader.has_ended() {
            // The stored position does not say yet that the file is complete, so this forces a new one.
            file.stored_offset = u64::MAX;
        }
        let positions: Vec<_> = self.new_position(file).into_iter().collect();
        if !entries.is_empty() || !positions.is_empty() {
            self.job.deliver(Delivery { entries, positions, ..Delivery::default() }).await;
        }
        file.sources().for_each(|source| self.job.end_source(source));
    }

    /// Delivers the held lines that stages release after being idle, with the updated positions of their
    /// files.
    async fn flush_idle(&mut self) {
        let mut entries = Vec::new();
        self.job.pipeline.lock().flush(Flush::Idle(self.job.clock.now_ns()), &mut entries);
        if entries.is_empty() && self.targets.filelog().is_none() {
            return;
        }
        let sources: HashSet<SourceId> = entries.iter().map(|entry| entry.source % COPY_STEP).collect();
        let mut logs = std::mem::take(&mut self.logs);
        let released = logs.values().flat_map(Log::files).filter(|file| sources.contains(&file.source));
        let paths: HashMap<SourceId, &Path> = released.map(|file| (file.source, &*file.path)).collect();
        for entry in &mut entries {
            if let Some(path) = paths.get(&(entry.source % COPY_STEP)) {
                self.space(path, std::slice::from_mut(entry));
            }
        }
        let files = logs.values_mut().flat_map(|log| log.current.iter_mut().chain(&mut log.rotated));
        // With the `recombine` operator, lines of one file can be released as part of another file's record,
        // so any file with records may have a new position.
        let changed = files.filter(|file| {
            sources.contains(&file.source)
                || (file.records.is_some() && file.stored_offset < file.reader.offset())
        });
        let positions: Vec<_> = changed.filter_map(|file| self.new_position(file)).collect();
        self.logs = logs;
        if !entries.is_empty() || !positions.is_empty() {
            self.job.deliver(Delivery { entries, positions, ..Delivery::default() }).await;
        }
    }
}

/// Key of a position in the outbox.
fn position_key(job: &Job, id: FileId, path: &Path) -> String {
    job.key("file", &format!("{id}{KEY_SEPARATOR}{}", path.display()))
}

/// Whether the file `id` is still at `path`.
fn is_at_path(id: FileId, path: &Path) -> bool {
    std::fs::metadata(path).is_ok_and(|metadata| FileId::of(&metadata) == id)
}

#[cfg(test)]
mod tests;
