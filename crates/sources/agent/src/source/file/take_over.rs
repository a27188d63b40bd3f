//! Resumes a log where another collector stopped, even if the log has been rotated since.
//!
//! Promtail and Alloy store an offset by path, and `place_by_path` uses file times to find the file that it
//! refers to. The OpenTelemetry Collector identifies a file by its first bytes, and a Docker cursor is a
//! time; `place_by_content` handles both.

use super::old::OldPosition;
use super::position::{self, FileId, FilePosition};
use super::{FileFollower, FileLabels, names};
use crate::outbox::Delivery;
use model::LabelsBuilder;
use serde::Deserialize;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _};
use std::path::{Path, PathBuf};

/// Maximum length of a line in a Docker log file whose time is parsed. Docker splits messages at 16 KiB.
const DOCKER_LINE_BYTES_MAX: u64 = 1 << 20;

/// The place at which another collector has stopped reading a log.
enum OldPlace {
    /// An offset in the file at the log's path.
    Current(u64),
    /// An offset in a file into which the log was rotated.
    Rotated(File, u64),
    /// A file that was removed or compressed, or that cannot be recognised.
    Gone,
}

impl FileFollower {
    /// Returns the offset at which reading `file` continues after another collector; `None` if there is none, or if this agent has
    /// read the log. A position in a rotated file becomes the agent's own, so that the rest of that file is read first.
    pub(super) async fn take_over(
        &mut self,
        path: &Path,
        id: FileId,
        file: &File,
        labels: &FileLabels,
    ) -> Option<u64> {
        if self.known.of_file(id).next().is_some() || self.known.last_of_log(path).is_some() {
            return None;
        }
        let place = match self.old_position(path, labels) {
            Some(old) => self.place_by_path(path, file, old),
            None => self.place_by_content(path)?,
        };
        match place {
            OldPlace::Current(offset) => return Some(offset),
            OldPlace::Rotated(rotated, offset) => {
                let id = FileId::of(&rotated.metadata().ok()?);
                let position = FilePosition::in_file(path, &rotated, offset).ok()?;
                self.last_order += 1;
                let position = FilePosition { order: self.last_order, ..position };
                let positions = self.note_position(id, position).into_iter().collect();
                self.job.deliver(Delivery { positions, ..Delivery::default() }).await;
            }
            OldPlace::Gone => tracing::warn!(
                file = %path.display(),
                "a log file was replaced after the previous collector stopped, and its former file cannot be identified; the new \
                 file is read from its start, and lines around the change may be repeated or missing"
            ),
        }
        Some(0)
    }

    /// Returns the offset in the decompressed text of `file` after the lines that Promtail or Alloy has read.
    /// For compressed files, their position is a number of lines.
    pub(super) fn take_over_compressed(
        &self,
        path: &Path,
        file: &File,
        labels: &FileLabels,
    ) -> io::Result<u64> {
        let old = self.old_position(path, labels).filter(|old| position::created_ns(file) <= old.written_ns);
        // Lines are counted by the byte `\n`, which does not work in every encoding.
        let Some(old) = old.filter(|_| self.encoding.is_none()) else { return Ok(0) };
        let Some(text) = logfile::open_compressed(path, File::open(path)?).map_err(io::Error::other)? else {
            return Ok(0);
        };
        let mut text = BufReader::new(text);
        let mut offset = 0;
        for _ in 0..old.value {
            match text.skip_until(b'\n')? {
                0 => break,
                bytes => offset += bytes as u64,
            }
        }
        Ok(offset)
    }

    fn old_position(&self, path: &Path, labels: &FileLabels) -> Option<&OldPosition> {
        let targets = labels.of("").into_iter().chain(labels.copies());
        let labels: Vec<String> = targets
            .map(|labels| LabelsBuilder::from(labels.as_ref()).remove("filename").build().to_string())
            .collect();
        let job = self.job.name.as_str();
        self.job.imported().of_file(path, job, &labels).or_else(|| self.legacy.of_file(path, job, &labels))
    }

    /// Finds the file to which `old` refers. Promtail and Alloy store only a path, so the file's times have
    /// to decide.
    fn place_by_path(&self, path: &Path, file: &File, old: &OldPosition) -> OldPlace {
        let has_offset = |file: &File| file.metadata().is_ok_and(|metadata| metadata.len() >= old.value);
        let is_younger = |file: &File| position::created_ns(file) > old.written_ns;
        if old.value == 0 {
            // No text was read by which a rotated file could be recognised.
            let has_new_text = |(_, file): &(PathBuf, File)| {
                file.metadata().is_ok_and(|metadata| metadata.len() > 0)
                    && position::modified_ns(file) > old.written_ns
            };
            let is_rotated = self.unknown_rotations(path).iter().any(has_new_text);
            return if is_rotated { OldPlace::Gone } else { OldPlace::Current(0) };
        }
        if has_offset(file) && !is_younger(file) {
            return OldPlace::Current(old.value);
        }
        let mut rotated = self.unknown_rotations(path).into_iter().map(|(_, file)| file);
        let former = if is_younger(file) {
            // The log was renamed: its former file is the newest one that existed when the position was
            // written.
            rotated.rfind(|file| !is_younger(file))
        } else {
            // The log was copied and truncated: its former text is in the first copy made after the position
            // was written.
            rotated.find(|file| position::modified_ns(file) > old.written_ns)
        };
        former.filter(has_offset).map_or(OldPlace::Gone, |file| OldPlace::Rotated(file, old.value))
    }

    /// Finds the newest file of the log that the other collector had begun to read. It is recognised by the
    /// time in a container's cursor, or else by the first bytes that the Collector stored.
    fn place_by_content(&self, path: &Path) -> Option<OldPlace> {
        let imported = self.job.imported();
        let has_containers = !self.targets.config().docker_sd_configs.is_empty();
        let container = path.file_name()?.to_str().and_then(|name| name.strip_suffix("-json.log"));
        let cursor_seconds =
            container.filter(|_| has_containers).and_then(|id| imported.cursor_seconds(id, &self.job.name));
        if cursor_seconds.is_none() && imported.by_head.is_empty() {
            return None;
        }
        let offset_in = |path: &Path| match cursor_seconds {
            Some(seconds) => offset_of_second(path, seconds).ok().filter(|offset| *offset > 0),
            None => imported.offset_by_head(path),
        };
        if let Some(offset) = offset_in(path) {
            return Some(OldPlace::Current(offset));
        }
        let mut newest_first = self.unknown_rotations(path).into_iter().rev();
        newest_first.find_map(|(path, file)| Some(OldPlace::Rotated(file, offset_in(&path)?)))
    }

    /// Opens the plain rotated files of a log that have no position, the oldest first.
    fn unknown_rotations(&self, path: &Path) -> Vec<(PathBuf, File)> {
        let origin = self.listings.origin(path);
        let open = |other: PathBuf| {
            if names::is_packed(&other)
                || names::doubtful_scheme(&origin, &other).is_some()
                || !other.is_file()
            {
                return None;
            }
            let file = File::open(&other).ok()?;
            let id = FileId::of(&file.metadata().ok()?);
            self.known.of_file(id).next().is_none().then_some((other, file))
        };
        let mut files: Vec<_> =
            self.listings.rotated_paths(&origin, false).into_iter().filter_map(open).collect();
        files.sort_by_cached_key(|(_, file)| position::modified_ns(file));
        files
    }
}

/// Returns the offset of the first line in Docker's file at `path` that is not known to be older than the Unix second `seconds`.
fn offset_of_second(path: &Path, seconds: i64) -> io::Result<u64> {
    #[derive(Deserialize)]
    struct DockerLine {
        time: String,
    }
    let mut file = BufReader::new(File::open(path)?);
    let mut line = Vec::new();
    let mut offset = 0;
    loop {
        line.clear();
        file.by_ref().take(DOCKER_LINE_BYTES_MAX).read_until(b'\n', &mut line)?;
        let parsed = serde_json::from_slice::<DockerLine>(&line).ok();
        let time = parsed.and_then(|parsed| parsed.time.parse::<jiff::Timestamp>().ok());
        if !line.ends_with(b"\n") || time.is_none_or(|time| time.as_second() >= seconds) {
            return Ok(offset);
        }
        offset += line.len() as u64;
    }
}
