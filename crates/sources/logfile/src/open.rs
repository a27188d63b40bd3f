//! Opens files, decompresses them and unpacks archives, by their content.

use crate::content::{self, Content};
use crate::encoding::Encoding;
use crate::lines::LineReader;
use crate::read_error::read_error;
use crate::unpack::unpack;
use base::unit::{DAY_NS, SECOND_NS};
use base::{Error, Result};
use std::fs::File;
use std::io::{BufReader, Cursor, ErrorKind, Read, Seek, SeekFrom};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::UNIX_EPOCH;

/// Maximum nesting depth of compression and archives. An example of nesting is `app.log.gz` inside `logs.zip`.
const DEPTH_MAX: usize = 5;
/// Number of bytes at the start of a file or archive member that are read to detect its format.
const START_BYTES: usize = 4096;
/// Earlier modification times are placeholders: archives and images store dates such as 1980-01-01 if the real date is unknown.
const OLDEST_FILE_NS: i64 = 20 * 365 * DAY_NS;
/// The reason why [`Content::Unreadable`] is skipped.
const UNREADABLE: &str = "a binary file, or UTF-16 without a byte order mark; read such a file by itself, with \
                          --encoding utf-16le or utf-16be";

/// A text in a file: the file itself, or a member of an archive.
pub struct LogText<'a> {
    /// Path of the file; for a member of an archive followed by `/` and its name.
    pub name: String,
    /// Time of the last change in Unix nanoseconds, where it is known.
    pub modified_ns: Option<i64>,
    pub lines: LineReader<'a>,
}

/// A part of a file that has no lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SkippedText {
    /// Name as in [`LogText`].
    pub name: String,
    /// Why it was skipped, phrased to complete a sentence, such as "a program".
    pub reason: String,
}

/// Receives each text of a file. An error ends the reading.
pub type TextVisitor<'v> = dyn FnMut(LogText<'_>) -> Result<()> + 'v;

/// Reads all texts of the file at `path`. `encoding` applies to texts without a byte order mark. `read_bytes` is
/// increased by the bytes that are read from the file, for progress.
///
/// # Errors
/// [`base::ErrorKind::Missing`] and [`base::ErrorKind::Invalid`] for files that cannot be opened or unpacked; errors of
/// `visit`.
pub fn open(
    path: &Path,
    encoding: Option<Encoding>,
    read_bytes: &Arc<AtomicU64>,
    visit: &mut TextVisitor<'_>,
) -> Result<Vec<SkippedText>> {
    let name = path.to_string_lossy().into_owned();
    let file = File::open(path).map_err(|error| read_error(&name, error))?;
    let metadata = file.metadata().map_err(|error| read_error(&name, error))?;
    let modified = metadata.modified().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    let modified_ns = modified.and_then(|since| i64::try_from(since.as_nanos()).ok());
    let mut file = CountingReader { file, read_bytes: read_bytes.clone() };
    let mut opener = Opener { encoding, visit, skipped: Vec::new() };
    let start = read_start(&mut file).map_err(|error| read_error(&name, error))?;
    if content::detect(&start) == Content::Zip {
        opener.zip(&name, file)?;
    } else {
        let input = Cursor::new(start.clone()).chain(file);
        opener.text(name, modified_ns, &start, Box::new(input), 0)?;
    }
    Ok(opener.skipped)
}

/// Reads all texts of `input`, which is called `name`. Returns lines as soon as a pipe has them.
///
/// # Errors
/// Errors of [`open`].
pub fn open_stream(
    name: &str,
    encoding: Option<Encoding>,
    mut input: impl Read,
    visit: &mut TextVisitor<'_>,
) -> Result<Vec<SkippedText>> {
    let mut opener = Opener { encoding, visit, skipped: Vec::new() };
    let start = read_start(&mut input).map_err(|error| read_error(name, error))?;
    let input = Cursor::new(start.clone()).chain(input);
    opener.text(name.to_owned(), None, &start, Box::new(input), 0)?;
    Ok(opener.skipped)
}

/// Unpacks one file.
struct Opener<'v, 'f> {
    encoding: Option<Encoding>,
    visit: &'v mut TextVisitor<'f>,
    skipped: Vec<SkippedText>,
}

impl Opener<'_, '_> {
    /// Reads `input`, whose first bytes are `start`.
    fn text(
        &mut self,
        name: String,
        modified_ns: Option<i64>,
        start: &[u8],
        input: Box<dyn Read + '_>,
        depth: usize,
    ) -> Result<()> {
        let unpacked: Box<dyn Read + '_> = match content::detect(start) {
            Content::Text => return self.visit(name, modified_ns, start, input),
            Content::Binary(_) | Content::Unreadable if self.encoding.is_some() => {
                return self.visit(name, modified_ns, start, input);
            }
            Content::Binary(what) => {
                self.skip(name, what);
                return Ok(());
            }
            Content::Unreadable => {
                self.skip(name, UNREADABLE);
                return Ok(());
            }
            _ if depth == DEPTH_MAX => {
                self.skip(name, "packed too many times");
                return Ok(());
            }
            Content::Zip => {
                self.skip(name, "a zip archive inside another file; unpack it first");
                return Ok(());
            }
            Content::Tar => return self.tar(&name, input, depth),
            content => unpack(content, &name, input)?,
        };
        self.part(name, modified_ns, unpacked, depth + 1)
    }

    /// Reads a part whose first bytes are not known yet.
    fn part(
        &mut self,
        name: String,
        modified_ns: Option<i64>,
        mut input: Box<dyn Read + '_>,
        depth: usize,
    ) -> Result<()> {
        let start = read_start(&mut input).map_err(|error| read_error(&name, error))?;
        let input = Cursor::new(start.clone()).chain(input);
        self.text(name, modified_ns, &start, Box::new(input), depth)
    }

    fn visit(
        &mut self,
        name: String,
        modified_ns: Option<i64>,
        start: &[u8],
        input: Box<dyn Read + '_>,
    ) -> Result<()> {
        let modified_ns = modified_ns.filter(|modified_ns| *modified_ns > OLDEST_FILE_NS);
        let input: Box<dyn Read + '_> = match Encoding::of_mark(start).or(self.encoding) {
            Some(encoding) => Box::new(encoding.reader(input)),
            // The library would wait for three bytes, and so hold back a short first line of a pipe.
            None => input,
        };
        let lines = LineReader::new(&name, input);
        (self.visit)(LogText { name, modified_ns, lines })
    }

    fn skip(&mut self, name: String, reason: &str) {
        self.skipped.push(SkippedText { name, reason: reason.to_owned() });
    }

    fn tar(&mut self, archive: &str, input: Box<dyn Read + '_>, depth: usize) -> Result<()> {
        let mut tar = tar::Archive::new(input);
        for member in tar.entries().map_err(|error| read_error(archive, error))? {
            let member = member.map_err(|error| read_error(archive, error))?;
            if !member.header().entry_type().is_file() {
                continue;
            }
            let name = format!("{archive}/{}", String::from_utf8_lossy(&member.path_bytes()));
            let seconds = member.header().mtime().ok().and_then(|seconds| i64::try_from(seconds).ok());
            let modified_ns = seconds.and_then(|seconds| seconds.checked_mul(SECOND_NS));
            self.part(name, modified_ns, Box::new(member), depth + 1)?;
        }
        Ok(())
    }

    /// Reads a zip archive. Its directory is at the end, so it cannot come from a pipe.
    fn zip(&mut self, archive: &str, mut file: CountingReader) -> Result<()> {
        let zip_error = |error: zip::result::ZipError| {
            Error::invalid(format!("cannot read {archive}")).with_source(error.to_string())
        };
        file.seek(SeekFrom::Start(0)).map_err(|error| read_error(archive, error))?;
        let mut zip = zip::ZipArchive::new(BufReader::new(file)).map_err(zip_error)?;
        for position in 0..zip.len() {
            let member = match zip.by_index(position) {
                Ok(member) => member,
                Err(error) => {
                    self.skip(format!("{archive}/{position}"), &error.to_string());
                    continue;
                }
            };
            if member.is_dir() {
                continue;
            }
            let name = format!("{archive}/{}", String::from_utf8_lossy(member.name_raw()));
            let modified_ns = member.last_modified().and_then(|time| {
                let date = jiff::civil::date(time.year() as i16, time.month() as i8, time.day() as i8);
                let time = date.at(time.hour() as i8, time.minute() as i8, time.second() as i8, 0);
                i64::try_from(
                    time.to_zoned_datetime(jiff::tz::TimeZone::system()).ok()?.timestamp().as_nanosecond(),
                )
                .ok()
            });
            self.part(name, modified_ns, Box::new(member), 1)?;
        }
        Ok(())
    }
}

/// Reads as many bytes as are needed to know the content.
fn read_start(input: &mut impl Read) -> std::io::Result<Vec<u8>> {
    let mut start = vec![0; START_BYTES];
    let mut length = 0;
    while length < START_BYTES {
        match input.read(&mut start[length..]) {
            Ok(0) => break,
            Ok(count) => length += count,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
        if content::is_clear(&start[..length]) {
            break;
        }
    }
    start.truncate(length);
    Ok(start)
}

/// Counts the bytes that are read from a file.
struct CountingReader {
    file: File,
    read_bytes: Arc<AtomicU64>,
}

impl Read for CountingReader {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        let count = self.file.read(buffer)?;
        self.read_bytes.fetch_add(count as u64, Ordering::Relaxed);
        Ok(count)
    }
}

impl Seek for CountingReader {
    fn seek(&mut self, position: SeekFrom) -> std::io::Result<u64> {
        self.file.seek(position)
    }
}

#[cfg(test)]
mod tests;
