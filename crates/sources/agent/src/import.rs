//! Imports the positions of other agents at the first start. Promtail's positions file is also kept up to
//! date, so that users can roll back.

use crate::source::file::{FilePosition, OldPosition, OldPositions, unix_ns};
use base::{Error, Result};
use config::yaml;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use wire::bolt;
use wire::otlp::value::from_base64;

/// Name of Alloy's files with positions. Each component has one in a folder of its own.
const ALLOY_FILE: &str = "positions.yml";
/// Limits for the search of a positions folder: the depth of subfolders, and the number of files.
const DEPTH_MAX: usize = 4;
const FILES_MAX: usize = 10_000;
/// Largest file with positions.
const FILE_BYTES_MAX: u64 = 1 << 30;
/// Maximum length of a fingerprint, the first bytes by which the Collector recognises a file.
const HEAD_BYTES_MAX: usize = 64 << 10;

/// The files and folders whose positions cannot be read, each with the reason.
type Failures = BTreeMap<PathBuf, Error>;

impl OldPositions {
    /// Adds the positions in `place`: a file of Promtail, or a folder of Alloy or of the Collector's extension `file_storage`.
    /// Logs each file and folder that cannot be read. A `place` that does not exist has no positions.
    pub fn add(&mut self, place: &Path) {
        for (file, error) in self.add_readable(place) {
            tracing::error!(
                file = %file.display(), %error,
                "cannot take over the positions of another agent; its logs are treated as new, so lines may be repeated or skipped"
            );
        }
    }

    fn add_readable(&mut self, place: &Path) -> Failures {
        let mut failures = Failures::new();
        if !place.is_dir() {
            failures.extend(self.add_promtail(place).err().map(|error| (place.to_owned(), error)));
            return failures;
        }
        let mut files = Vec::new();
        add_files(place, DEPTH_MAX, &mut files, &mut failures);
        for file in files {
            let added = if name_of(&file) == ALLOY_FILE {
                self.add_alloy(&file)
            } else if file.parent() == Some(place) || is_receiver_storage(&file) {
                self.add_collector(&file)
            } else {
                continue;
            };
            failures.extend(added.err().map(|error| (file, error)));
        }
        // Longer fingerprints come first, because they distinguish files that have the same first lines.
        self.by_head.sort_by_key(|(head, _)| std::cmp::Reverse(head.len()));
        failures
    }

    fn add_promtail(&mut self, file: &Path) -> Result<()> {
        let written_ns = written_ns(file);
        for (path, value) in read(file)? {
            if let Ok(value) = value.parse() {
                let position = OldPosition { value, written_ns, ..OldPosition::default() };
                self.by_path.entry(path.into()).or_default().push(position);
            } else if let Some(job) = path.strip_prefix("cursor-").or(path.strip_prefix("journal-")) {
                self.journal_cursors.entry(job.to_owned()).or_insert(value);
            }
        }
        Ok(())
    }

    fn add_alloy(&mut self, file: &Path) -> Result<()> {
        let component = file.parent().map(name_of).unwrap_or_default();
        let written_ns = written_ns(file);
        for AlloyEntry { path, labels, offset } in parse_alloy(&read_text(file)?)? {
            let Ok(value) = offset.parse() else { continue };
            let position = OldPosition { value, written_ns, component: component.clone(), labels };
            self.by_path.entry(path.into()).or_default().push(position);
        }
        Ok(())
    }

    /// Adds the positions in a file of `file_storage`. Other files have none.
    fn add_collector(&mut self, file: &Path) -> Result<()> {
        if std::fs::metadata(file).map_err(read_error)?.len() > FILE_BYTES_MAX {
            return Err(Error::limit(format!("it has more than {FILE_BYTES_MAX} bytes")));
        }
        let content = std::fs::read(file).map_err(read_error)?;
        let Some(pairs) = bolt::pairs(&content) else {
            return if is_receiver_storage(file) { Err(Error::corrupt("it is damaged")) } else { Ok(()) };
        };
        let mut result = Ok(());
        for (_, value) in pairs.iter().filter(|(key, _)| String::from_utf8_lossy(key).contains("knownFiles"))
        {
            match known_files(value) {
                Some(found) => {
                    self.by_head.extend(found);
                    self.storages.insert(name_of(file));
                }
                None => result = Err(Error::invalid("its positions have an unknown form")),
            }
        }
        result
    }
}

fn is_receiver_storage(file: &Path) -> bool {
    name_of(file).starts_with("receiver_")
}

/// Parses the Collector's `knownFiles` value: a count, then a JSON object for each file. Returns the
/// fingerprint and the offset of each file; `None` if the format is unknown.
fn known_files(value: &[u8]) -> Option<Vec<(Vec<u8>, u64)>> {
    let mut objects = serde_json::Deserializer::from_slice(value).into_iter::<Value>();
    objects.next()?.ok()?.as_u64()?;
    let mut found = Vec::new();
    for object in objects {
        let object = object.ok()?;
        let head = from_base64(object["Fingerprint"]["first_bytes"].as_str()?.as_bytes())?;
        // An empty fingerprint belongs to an empty file, of which nothing was read.
        if !head.is_empty() && head.len() <= HEAD_BYTES_MAX {
            found.push((head, object["Offset"].as_u64()?));
        }
    }
    Some(found)
}

fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Returns the time of the last change of `file` in Unix nanoseconds; the largest number if it is unknown.
fn written_ns(file: &Path) -> i64 {
    std::fs::metadata(file).and_then(|metadata| metadata.modified()).map_or(i64::MAX, unix_ns)
}

fn read_error(error: std::io::Error) -> Error {
    Error::unavailable(error.to_string())
}

/// The text of `file`, which is empty if there is no such file.
fn read_text(file: &Path) -> Result<String> {
    match std::fs::read_to_string(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(String::new()),
        result => result.map_err(read_error),
    }
}

fn add_files(folder: &Path, depth: usize, files: &mut Vec<PathBuf>, failures: &mut Failures) {
    let listed = std::fs::read_dir(folder).and_then(|entries| {
        for entry in entries {
            let entry = entry?;
            // Symbolic links are not followed, so the search cannot loop.
            let kind = entry.file_type()?;
            if kind.is_dir() && depth > 0 {
                add_files(&entry.path(), depth - 1, files, failures);
            } else if kind.is_file() && files.len() >= FILES_MAX {
                return Err(std::io::Error::other(format!("only {FILES_MAX} files are searched")));
            } else if kind.is_file() {
                files.push(entry.path());
            }
        }
        Ok(())
    });
    failures.extend(listed.err().map(|error| (folder.to_owned(), read_error(error))));
}

/// A position in a file of Alloy.
#[derive(Deserialize)]
struct AlloyEntry {
    path: String,
    #[serde(default)]
    labels: String,
    #[serde(default)]
    offset: String,
}

/// Parses a positions file of Alloy. Its keys are maps (`? path: …`, then `: OFFSET`), which [`yaml::parse`]
/// cannot represent, so the text is first rewritten as a list (`- path: …`, then `offset: OFFSET`). This
/// supports only the layout that Alloy writes; any other is an error.
fn parse_alloy(text: &str) -> Result<Vec<AlloyEntry>> {
    let mut list = String::new();
    let mut key_indentation = None;
    for line in text.lines() {
        let content = line.trim_start_matches(' ');
        let indentation = &line[..line.len() - content.len()];
        // The further lines of a long text are indented more deeply, and may begin with anything.
        let is_entry = key_indentation.is_none_or(|known| known == indentation);
        match content.split_at_checked(2).filter(|_| is_entry) {
            Some(("? ", key)) => {
                key_indentation = Some(indentation);
                list.extend([indentation, "- ", key]);
            }
            Some((": ", offset)) => list.extend([indentation, "  offset: ", offset]),
            _ => list.push_str(line),
        }
        list.push('\n');
    }
    match parse_yaml(&list)?.get_mut("positions").map(Value::take) {
        Some(entries) if !entries.is_null() && entries != json!({}) => read_yaml(entries),
        _ => Ok(Vec::new()),
    }
}

fn parse_yaml(text: &str) -> Result<Value> {
    yaml::parse(text).map_err(|error| Error::invalid(error.to_string()))
}

fn read_yaml<T: DeserializeOwned>(value: Value) -> Result<T> {
    yaml::read(value).map_err(|error| Error::invalid(error.to_string()))
}

/// Content of Promtail's positions file, which is YAML.
#[derive(Deserialize)]
struct PromtailPositions {
    #[serde(default)]
    positions: Option<BTreeMap<String, String>>,
}

/// Reads the entries of Promtail's positions file. A missing file has no entries.
fn read(file: &Path) -> Result<BTreeMap<String, String>> {
    parse(&read_text(file)?)
}

fn parse(text: &str) -> Result<BTreeMap<String, String>> {
    if text.trim().is_empty() {
        return Ok(BTreeMap::new());
    }
    let file = read_yaml::<Option<PromtailPositions>>(parse_yaml(text)?)?;
    Ok(file.and_then(|file| file.positions).unwrap_or_default())
}

/// Writes the positions of files in Promtail's format, if they have changed. Other entries of the file stay.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] when the file cannot be written.
pub fn write<'p>(file: &Path, positions: impl Iterator<Item = &'p str>) -> Result<()> {
    let known = read(file);
    let mut all = known.as_ref().cloned().unwrap_or_default();
    let mut positions: Vec<FilePosition> =
        positions.filter_map(|text| serde_json::from_str(text).ok()).collect();
    // A log can have positions in rotated files as well; the newest counts.
    positions.sort_by_key(|position| position.order);
    for position in positions {
        let Some(key) = position.promtail_key() else { continue };
        all.insert(key.to_string_lossy().into_owned(), position.offset.to_string());
    }
    if all.is_empty() || known.as_ref().is_ok_and(|known| *known == all) {
        return Ok(());
    }
    let text = yaml::to_string(&json!({"positions": all}))?;
    base::replace_file(file, text.as_bytes())?;
    if let Err(error) = known {
        tracing::warn!(file = %file.display(), %error, "the positions file of Promtail was unreadable, and has been replaced");
    }
    Ok(())
}

#[cfg(test)]
mod tests;
