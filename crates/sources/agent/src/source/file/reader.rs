//! Reads new lines from a file that may be appended to, truncated or compressed meanwhile.
//!
//! `FileReader::read` returns the text after the current offset without consuming it, and `advance` consumes
//! the part that the caller has used. An incomplete line is therefore returned again by the next read. Each
//! read of a plain file also re-reads the last consumed bytes, and reports a truncation if they have changed.

use super::decoder::LineDecoder;
use super::position::{FileId, FilePosition, HEAD_BYTES, TAIL_BYTES, modified_ns, unix_ns};
use logfile::Encoding;
use std::fs::{File, Metadata};
use std::io::{self, Read};
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Bytes that are read at once.
pub const READ_BYTES: usize = 256 << 10;
/// Maximum number of bytes that are read at once to find where a line or a log record ends.
const WINDOW_BYTES_MAX: usize = 64 << 20;
/// Size of the longest byte order mark, that of UTF-8.
const MARK_BYTES_MAX: usize = 3;

/// Buffer that the readers of all files share.
#[derive(Debug)]
pub struct ReadBuffer(Vec<u8>);

impl Default for ReadBuffer {
    fn default() -> Self {
        Self(vec![0; TAIL_BYTES + READ_BYTES])
    }
}

/// Reads the lines of one file.
pub struct FileReader {
    input: Input,
    /// Byte offset after the last line that was taken. For a compressed file, it is an offset in the decompressed text.
    offset: u64,
    /// The last bytes before `offset`. They are compared on each read to detect that the file was
    /// overwritten.
    tail: Vec<u8>,
    /// First bytes of the text that was read. They are kept here because the file may have been overwritten since.
    head: Vec<u8>,
    decoder: LineDecoder,
    /// Modification time of the file when it was last read, Unix nanoseconds. The file may have been overwritten since.
    modified_ns: i64,
    /// Bytes that the next read asks for.
    window_bytes: usize,
}

enum Input {
    Plain(File),
    /// A plain file whose descriptor was closed, with its metadata at that time.
    Closed(Box<Metadata>),
    Compressed {
        path: PathBuf,
        text: Box<dyn Read>,
        /// Decompressed text that has not been consumed yet.
        rest: Vec<u8>,
        is_at_end: bool,
    },
}

/// Result of looking for new text.
#[derive(Debug, PartialEq, Eq)]
pub enum Chunk {
    /// The text after the last line, which may be empty.
    Text(Vec<u8>),
    /// The file was truncated or overwritten.
    Truncated,
}

impl FileReader {
    /// Reads `file` from `offset` on. `encoding` applies unless the file has a byte order mark.
    ///
    /// # Errors
    /// Errors of the file.
    pub fn plain(file: File, offset: u64, encoding: Option<Encoding>) -> io::Result<Self> {
        let mut start = [0; MARK_BYTES_MAX];
        let length = file.read_at(&mut start, 0)?;
        let encoding = Encoding::of_mark(&start[..length]).or(encoding);
        let modified_ns = modified_ns(&file);
        let mut reader = Self {
            input: Input::Plain(file),
            offset,
            tail: Vec::new(),
            head: Vec::new(),
            decoder: LineDecoder::new(encoding),
            modified_ns,
            window_bytes: READ_BYTES,
        };
        reader.tail = reader.text_before(offset)?;
        reader.head = reader.start_of_text(offset)?;
        Ok(reader)
    }

    /// Reads the text of the compressed `file`, which is at `path`, from `offset` on.
    ///
    /// # Errors
    /// [`io::ErrorKind::InvalidData`] if it is not compressed; errors of the file.
    pub fn compressed(path: &Path, file: File, offset: u64, encoding: Option<Encoding>) -> io::Result<Self> {
        let modified_ns = modified_ns(&file);
        let text = logfile::open_compressed(path, file).map_err(io::Error::other)?;
        let mut text = text.ok_or(io::ErrorKind::InvalidData)?;
        let mut head = Vec::new();
        text.by_ref().take(offset.min(HEAD_BYTES as u64)).read_to_end(&mut head)?;
        // A compressed stream cannot seek, so decompress up to `offset`, keeping only the head and the tail.
        let behind_head = offset - head.len() as u64;
        let tail_bytes = behind_head.min(TAIL_BYTES as u64);
        io::copy(&mut text.by_ref().take(behind_head - tail_bytes), &mut io::sink())?;
        let mut tail = head.clone();
        text.by_ref().take(tail_bytes).read_to_end(&mut tail)?;
        tail.drain(..tail.len().saturating_sub(TAIL_BYTES));
        let encoding = Encoding::of_mark(&head).or(encoding);
        let input = Input::Compressed { path: path.to_owned(), text, rest: Vec::new(), is_at_end: false };
        Ok(Self {
            input,
            offset,
            tail,
            head,
            decoder: LineDecoder::new(encoding),
            modified_ns,
            window_bytes: READ_BYTES,
        })
    }

    /// Returns the offset just after the last consumed line.
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// The last bytes before [`Self::offset`].
    pub fn tail(&self) -> &[u8] {
        &self.tail
    }

    /// Whether the start of this file matches the head hash of `position`.
    pub fn has_head_of(&self, position: &FilePosition) -> bool {
        position.has_head(&self.head)
    }

    /// Whether the file is open, and no longer has the text that was read.
    pub fn is_truncated(&self) -> bool {
        self.file().is_some() && !self.text_before(self.offset).is_ok_and(|text| text.ends_with(&self.tail))
    }

    /// Returns the time since the file's modification, as of the last read.
    pub fn age(&self, now_ns: i64) -> Duration {
        let age_ns = now_ns.saturating_sub(self.modified_ns);
        Duration::from_nanos(u64::try_from(age_ns).unwrap_or(0))
    }

    /// Returns the number of unread bytes after [`Self::offset`]; `None` for compressed and closed files.
    pub fn lag_bytes(&self) -> Option<u64> {
        match &self.input {
            Input::Plain(file) => Some(file.metadata().ok()?.len().saturating_sub(self.offset)),
            _ => None,
        }
    }

    /// The file, unless it is compressed or closed.
    pub fn file(&self) -> Option<&File> {
        match &self.input {
            Input::Plain(file) => Some(file),
            _ => None,
        }
    }

    /// Closes a plain file until [`Self::resume`].
    pub fn close(&mut self) {
        if let Some(Ok(metadata)) = self.file().map(File::metadata) {
            self.input = Input::Closed(Box::new(metadata));
        }
    }

    pub fn is_closed(&self) -> bool {
        matches!(self.input, Input::Closed(_))
    }

    /// Whether the metadata `now` belongs to the closed file, and shows that there is nothing new to read.
    pub fn is_unchanged(&self, now: &Metadata) -> bool {
        // The time from the last read is compared, because the file may have been overwritten just before it
        // was closed.
        self.is_closed_file(now)
            && now.len() == self.offset
            && now.modified().is_ok_and(|time| unix_ns(time) <= self.modified_ns)
    }

    /// Continues reading from the reopened `file`. Returns `false` if it is not the file that was closed.
    pub fn resume(&mut self, file: File) -> bool {
        let is_same = file.metadata().is_ok_and(|now| self.is_closed_file(&now));
        if is_same {
            self.input = Input::Plain(file);
        }
        is_same
    }

    fn is_closed_file(&self, now: &Metadata) -> bool {
        matches!(&self.input, Input::Closed(then) if FileId::of(then) == FileId::of(now) && then.created().ok() == now.created().ok())
    }

    /// Whether this is an open, uncompressed file that has not been deleted.
    pub fn is_linked(&self) -> bool {
        self.file().is_some_and(|file| file.metadata().is_ok_and(|metadata| metadata.nlink() > 0))
    }

    /// Whether this is a compressed file that has been read completely.
    pub fn has_ended(&self) -> bool {
        matches!(&self.input, Input::Compressed { rest, is_at_end: true, .. } if rest.is_empty())
    }

    /// Whether the file is compressed, which means that it cannot grow.
    pub fn is_compressed(&self) -> bool {
        matches!(self.input, Input::Compressed { .. })
    }

    /// Returns another reader at the start of the same file.
    ///
    /// # Errors
    /// Errors of the file.
    pub fn reopen(&self) -> io::Result<Self> {
        match &self.input {
            Input::Plain(file) => Self::plain(file.try_clone()?, 0, self.encoding()),
            Input::Closed(_) => Err(io::ErrorKind::NotFound.into()),
            Input::Compressed { path, .. } => Self::compressed(path, File::open(path)?, 0, self.encoding()),
        }
    }

    /// The encoding that was given, or that the start of the file shows. `None` for UTF-8.
    pub fn encoding(&self) -> Option<Encoding> {
        self.decoder.fixed_encoding()
    }

    /// Whether the file may already have more text after `text`, which was just read.
    pub fn has_more(&self, text: &[u8]) -> bool {
        match &self.input {
            Input::Plain(_) | Input::Closed(_) => text.len() >= self.window_bytes,
            Input::Compressed { is_at_end, .. } => !is_at_end,
        }
    }

    /// Enlarges the read window, so that the next read returns more than `text`. Returns `false` at the
    /// limit.
    pub fn widen(&mut self, text: &[u8]) -> bool {
        self.window_bytes = (2 * text.len()).clamp(READ_BYTES, WINDOW_BYTES_MAX);
        self.window_bytes > text.len()
    }

    /// Starts again at the beginning of the file. Skips the sparse hole that a writer leaves if it keeps its
    /// offset after a truncation.
    pub fn restart(&mut self) {
        self.offset = match &self.input {
            Input::Plain(file) => rustix::fs::seek(file, rustix::fs::SeekFrom::Data(0)).unwrap_or(0),
            _ => 0,
        };
        self.tail.clear();
        self.head = self.start_of_text(self.offset).unwrap_or_default();
    }

    /// Returns the text after the current offset, without consuming it.
    ///
    /// # Errors
    /// Errors of the file.
    pub fn read(&mut self, buffer: &mut ReadBuffer) -> io::Result<Chunk> {
        let chunk = self.read_chunk(buffer)?;
        // The mark may be new: the file was empty or compressed when it was opened, or it was overwritten since.
        if self.offset == 0
            && let Chunk::Text(text) = &chunk
            && let Some(encoding) = Encoding::of_mark(text)
        {
            self.decoder = LineDecoder::new(Some(encoding));
        }
        Ok(chunk)
    }

    fn read_chunk(&mut self, buffer: &mut ReadBuffer) -> io::Result<Chunk> {
        match &mut self.input {
            Input::Plain(file) => {
                let known = self.tail.len();
                if buffer.0.len() < TAIL_BYTES + self.window_bytes {
                    buffer.0.resize(TAIL_BYTES + self.window_bytes, 0);
                }
                let window = &mut buffer.0[..TAIL_BYTES + self.window_bytes];
                let length = file.read_at(window, self.offset - known as u64)?;
                if buffer.0.get(..length.min(known)) != Some(&self.tail[..]) {
                    return Ok(Chunk::Truncated);
                }
                if length > known {
                    self.modified_ns = modified_ns(file);
                }
                Ok(Chunk::Text(buffer.0[known..length].to_vec()))
            }
            Input::Closed(_) => Ok(Chunk::Text(Vec::new())),
            Input::Compressed { text, rest, is_at_end, .. } => {
                if !*is_at_end && rest.len() < self.window_bytes {
                    let length = text.by_ref().take(READ_BYTES as u64).read_to_end(rest)?;
                    *is_at_end = length == 0;
                }
                Ok(Chunk::Text(rest.clone()))
            }
        }
    }

    /// Decodes the next `line`. `evidence` is the line plus the text after it, and is used if the encoding
    /// must be guessed.
    pub fn decode(&mut self, line: &[u8], is_first: bool, evidence: &[u8]) -> String {
        self.decoder.decode(line, is_first, evidence)
    }

    /// Advances the offset past `taken`, which must be a prefix of the text that was just read.
    pub fn advance(&mut self, taken: &[u8]) {
        self.window_bytes = READ_BYTES;
        let missing = HEAD_BYTES - self.head.len();
        if self.head.len() as u64 == self.offset {
            self.head.extend_from_slice(&taken[..taken.len().min(missing)]);
        }
        self.offset += taken.len() as u64;
        self.tail.extend_from_slice(&taken[taken.len().saturating_sub(TAIL_BYTES)..]);
        self.tail.drain(..self.tail.len().saturating_sub(TAIL_BYTES));
        if let Input::Compressed { rest, .. } = &mut self.input {
            rest.drain(..taken.len());
        }
    }

    /// The first bytes of the text before `offset`.
    fn start_of_text(&self, offset: u64) -> io::Result<Vec<u8>> {
        let Input::Plain(file) = &self.input else { return Ok(Vec::new()) };
        let mut text = vec![0; offset.min(HEAD_BYTES as u64) as usize];
        file.read_exact_at(&mut text, 0)?;
        Ok(text)
    }

    /// The last bytes before `offset`.
    fn text_before(&self, offset: u64) -> io::Result<Vec<u8>> {
        let Input::Plain(file) = &self.input else { return Ok(Vec::new()) };
        let mut text = vec![0; offset.min(TAIL_BYTES as u64) as usize];
        let start = offset - text.len() as u64;
        file.read_exact_at(&mut text, start)?;
        Ok(text)
    }

    /// Returns the lines in the last `bytes` before the offset, from which stages learn the format. They are
    /// preceded by the `#` directives at the start of the file, which can state its time zone.
    pub fn lines_before(&self, bytes: u64) -> Vec<String> {
        let Input::Plain(file) = &self.input else { return Vec::new() };
        let start = self.offset.saturating_sub(bytes);
        let mut text = vec![0; (self.offset - start) as usize];
        if file.read_exact_at(&mut text, start).is_err() || self.encoding().is_some() {
            return Vec::new();
        }
        let text = String::from_utf8_lossy(&text);
        let head = String::from_utf8_lossy(if start > 0 { &self.head } else { &[] });
        let directives = head.lines().take_while(|line| line.starts_with('#'));
        // The first line may be cut.
        directives.chain(text.lines().skip(usize::from(start > 0))).map(str::to_owned).collect()
    }

    /// Returns the position for `offset`, which must be the offset of a line, with the hashes by which the
    /// file is recognised.
    pub fn position(&self, path: &Path, offset: u64, now_ns: i64) -> FilePosition {
        let tail = if offset == self.offset {
            self.tail.clone()
        } else {
            self.text_before(offset).unwrap_or_default()
        };
        let head = &self.head[..self.head.len().min(usize::try_from(offset).unwrap_or(usize::MAX))];
        let mut position = FilePosition::new(path, offset, head, &tail, now_ns.min(self.modified_ns));
        position.is_complete = offset == self.offset && self.has_ended();
        position
    }
}
