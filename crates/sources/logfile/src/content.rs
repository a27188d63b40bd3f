//! Recognises compression, archives and binary files by their first bytes. Names of files are no evidence: `messages.1` may be
//! compressed, and `app.gz` may not.

use crate::Encoding;

/// Kind of content.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// Lines of text.
    Text,
    /// Compressed by gzip.
    Gzip,
    /// Compressed by zstd.
    Zstd,
    /// Compressed by bzip2.
    Bzip2,
    /// Compressed by xz.
    Xz,
    /// Compressed by lz4.
    Lz4,
    /// A zip archive.
    Zip,
    /// A tar archive.
    Tar,
    /// Binary content, with a human-readable name for its format.
    Binary(&'static str),
    /// Too many control characters for text: an unknown binary format, or text whose encoding must be given.
    Unreadable,
}

/// First bytes of compressed files and archives.
const PACKED: &[(&[u8], Content)] = &[
    (b"\x1f\x8b", Content::Gzip),
    (b"\x28\xb5\x2f\xfd", Content::Zstd),
    (b"BZh", Content::Bzip2),
    (b"\xfd7zXZ\x00", Content::Xz),
    (b"\x04\x22\x4d\x18", Content::Lz4),
    (b"PK\x03\x04", Content::Zip),
    (b"PK\x05\x06", Content::Zip),
];

/// First bytes of files that people may mistake for logs, or that lie beside them.
const BINARY: &[(&[u8], &str)] = &[
    (b"LPKSHHRH", "a journal of systemd; print it with `journalctl -o short-iso --file FILE`"),
    (b"ElfFile\x00", "an event log of Windows; export it as text"),
    (b"7z\xbc\xaf\x27\x1c", "a 7z archive; unpack it first"),
    (b"Rar!\x1a\x07", "a RAR archive; unpack it first"),
    (b"\x1f\x9d", "compressed by `compress`; unpack it first"),
    (b"\x7fELF", "a program"),
    (b"SQLite format 3\x00", "an SQLite database"),
    (b"%PDF-", "a PDF document"),
    (b"\x89PNG", "a picture"),
    (b"PAR1", "a Parquet file"),
];

/// Position and text of the magic of a tar archive.
const TAR_MARK: (usize, &[u8]) = (257, b"ustar");

/// Recognises the content of a file that begins with `start`.
pub fn detect(start: &[u8]) -> Content {
    detect_with_encoding(start, None)
}

/// Recognises the content of a file that begins with `start`, and whose text would be in `encoding`.
pub fn detect_with_encoding(start: &[u8], encoding: Option<Encoding>) -> Content {
    if let Some((_, content)) = PACKED.iter().find(|(magic, _)| start.starts_with(magic)) {
        return *content;
    }
    if start.get(TAR_MARK.0..).is_some_and(|rest| rest.starts_with(TAR_MARK.1)) {
        return Content::Tar;
    }
    match BINARY.iter().find(|(magic, _)| start.starts_with(magic)) {
        Some((_, name)) => Content::Binary(name),
        None if is_readable(start, encoding) => Content::Text,
        None => Content::Unreadable,
    }
}

/// Whether `start` is enough to know the content, so that a pipe need not be read further.
pub fn is_clear(start: &[u8]) -> bool {
    let may_become_magic = |magic: &[u8]| start.len() < magic.len() && magic.starts_with(start);
    let is_open = PACKED.iter().any(|(magic, _)| may_become_magic(magic))
        || BINARY.iter().any(|(magic, _)| may_become_magic(magic));
    // The header of a tar archive and text in UTF-16 contain zeros.
    !is_open && !start.contains(&0)
}

fn is_readable(start: &[u8], encoding: Option<Encoding>) -> bool {
    if Encoding::of_mark(start).is_some() {
        return true;
    }
    match encoding {
        // In all other encodings, control characters are single bytes.
        Some(encoding) if encoding.is_utf16() => !is_binary(encoding.decode(start).as_bytes()),
        _ => !is_binary(start),
    }
}

/// Whether more than 5% of `start` are control characters other than those that are common in logs, such as
/// tabs and escapes.
fn is_binary(start: &[u8]) -> bool {
    // A log that was truncated while it was written begins with zeros.
    let zeros = start.iter().take_while(|byte| **byte == 0).count();
    let text = &start[zeros..];
    let is_control =
        |byte: &&u8| **byte < b' ' && !matches!(**byte, b'\t' | b'\n' | b'\r' | 0x08 | 0x0c | 0x1b);
    text.iter().filter(is_control).count() * 20 > text.len()
}

#[cfg(test)]
mod tests;
