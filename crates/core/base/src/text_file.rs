//! Reads files that people write. Editors on Windows may begin them with a byte order mark, which is not a part of their text.

use encoding_rs_io::DecodeReaderBytesBuilder;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

const MARK: &str = "\u{feff}";

/// Returns `text` without a byte order mark at its start.
pub fn without_mark(text: &str) -> &str {
    text.strip_prefix(MARK).unwrap_or(text)
}

/// Reads a file without its byte order mark. A file with a UTF-16 byte order mark is converted to UTF-8.
///
/// # Errors
/// The errors of the file system.
pub fn read_bytes(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    let mut content = Vec::new();
    DecodeReaderBytesBuilder::new()
        .utf8_passthru(true)
        .strip_bom(true)
        .build(file)
        .read_to_end(&mut content)?;
    Ok(content)
}

/// Reads a file as [`read_bytes`] does, as text.
///
/// # Errors
/// The errors of the file system, and text in another encoding.
pub fn read(path: impl AsRef<Path>) -> io::Result<String> {
    decode(std::fs::read(path)?)
}

/// Converts the content of a file as [`read`] does.
///
/// # Errors
/// Text in another encoding.
pub fn decode(content: Vec<u8>) -> io::Result<String> {
    // A byte order mark overrides UTF-8.
    let (text, encoding, has_invalid_bytes) = encoding_rs::UTF_8.decode(&content);
    if has_invalid_bytes {
        let cause = format!("is not valid {}", encoding.name());
        return Err(unreadable(&text, char::REPLACEMENT_CHARACTER, &cause));
    }
    if text.contains('\0') {
        return Err(unreadable(&text, '\0', "has a zero byte, as UTF-16 without a byte order mark does"));
    }
    Ok(text.into_owned())
}

/// Returns an error about the first line of `text` that has `character`.
fn unreadable(text: &str, character: char, cause: &str) -> io::Error {
    let line_number = 1 + text.lines().take_while(|line| !line.contains(character)).count();
    io::Error::new(io::ErrorKind::InvalidData, format!("line {line_number} {cause}; save the file as UTF-8"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_mark_gives_the_same_text() {
        let marked = "\u{feff}grüße: 𝄞";
        let little = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
        let file = tempfile::NamedTempFile::new().unwrap();
        let contents: [Vec<u8>; 4] = [marked.into(), "grüße: 𝄞".into(), little, big];
        for content in contents {
            std::fs::write(file.path(), content).unwrap();
            assert_eq!(read(file.path()).unwrap(), "grüße: 𝄞");
            assert_eq!(read_bytes(file.path()).unwrap(), "grüße: 𝄞".as_bytes());
        }
    }

    #[test]
    fn unreadable_text_names_its_line_and_the_cause() {
        let error = |content: &[u8]| decode(content.to_vec()).unwrap_err().to_string();
        assert_eq!(error(b"a\ngr\xfc"), "line 2 is not valid UTF-8; save the file as UTF-8");
        assert!(error(b"\xff\xfea").starts_with("line 1 is not valid UTF-16LE"));
        assert!(error(b"a\0:\0").contains("UTF-16 without a byte order mark"));
    }
}
