//! Encodes and decodes an incident file (`docs/internals/format/incident.md`).
//!
//! The file consists of `MAGIC`, a version byte, a sequence of parts, and an XXH3 checksum of all preceding
//! bytes. Each part has a kind byte, a length-prefixed name and length-prefixed content. The manifest and the
//! documents are compressed with zstd, and blocks are stored as they are.

use crate::Manifest;
use base::{Error, Result};
use bytes::Bytes;
use model::varint;
use xxhash_rust::xxh3::xxh3_64;

const MAGIC: &[u8; 8] = b"TRFINCID";
const VERSION: u8 = 1;

/// Largest file. It is written and read in one piece.
pub const FILE_BYTES_MAX: u64 = 256 << 20;

/// Maximum number of parts, and maximum combined size in bytes of the decompressed manifest and documents.
const PARTS_MAX: usize = 4096;
const TEXT_BYTES_MAX: usize = 64 << 20;

/// Maximum number of values in a document. Parsed, each takes tens of bytes.
const DOCUMENT_VALUES_MAX: usize = 2 << 20;

/// Latest allowed time in a range. It is in the year 2200, so that adding margins in nanoseconds cannot overflow.
const TIME_MS_MAX: i64 = 7_258_118_400_000;

const COMPRESSION_LEVEL: i32 = 9;

// Kinds of parts.
const MANIFEST: u8 = 0;
const BLOCK: u8 = 1;
const DOCUMENT: u8 = 2;

/// Content of a file.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct IncidentFile {
    pub manifest: Manifest,
    /// Blocks of the tenant [`model::Tenant::single`]. [`IncidentFile::decode`] does not look into them.
    pub blocks: Vec<Bytes>,
    pub documents: Vec<Document>,
}

/// A dashboard, or a folder of dashboards.
#[derive(Clone, Debug, PartialEq)]
pub struct Document {
    /// `board/NAME` or `folder/NAME`.
    pub name: String,
    /// A JSON object.
    pub content: Bytes,
}

impl IncidentFile {
    /// # Errors
    /// [`base::ErrorKind::Limit`] for a file that [`IncidentFile::decode`] would reject as too large.
    pub fn encode(&self) -> Result<Vec<u8>> {
        let manifest = serde_json::to_vec(&self.manifest);
        let manifest = manifest.map_err(|e| Error::bug("the manifest cannot be written").with_source(e))?;
        let unreadable = |reason: String| {
            Error::limit(format!(
                "the file could not be opened: {reason}; choose fewer services or dashboards"
            ))
        };
        serde_json::from_slice::<Manifest>(&manifest).map_err(|error| unreadable(error.to_string()))?;
        self.documents
            .iter()
            .try_for_each(|one| check_values(&one.name, &one.content))
            .map_err(|error| unreadable(error.to_string()))?;
        let text_bytes = manifest.len() + self.documents.iter().map(|one| one.content.len()).sum::<usize>();
        let parts = 1 + self.blocks.len() + self.documents.len();
        if text_bytes > TEXT_BYTES_MAX || parts > PARTS_MAX {
            return Err(Error::limit(format!(
                "the file would have {parts} parts and {text_bytes} bytes of dashboards; the maximum is {PARTS_MAX} and \
                 {TEXT_BYTES_MAX}; choose fewer dashboards"
            )));
        }
        let mut out =
            Vec::with_capacity(self.blocks.iter().map(Bytes::len).sum::<usize>() + text_bytes + 4096);
        out.extend(MAGIC);
        out.push(VERSION);
        put_part(&mut out, MANIFEST, "", &compress(&manifest)?);
        for Document { name, content } in &self.documents {
            put_part(&mut out, DOCUMENT, name, &compress(content)?);
        }
        self.blocks.iter().for_each(|block| put_part(&mut out, BLOCK, "", block));
        out.extend(xxh3_64(&out).to_le_bytes());
        check_size(out.len() as u64)?;
        Ok(out)
    }

    /// # Errors
    /// [`base::ErrorKind::Invalid`] for other files and those of newer programs, [`base::ErrorKind::Corrupt`] for damaged ones.
    pub fn decode(bytes: &Bytes) -> Result<Self> {
        let Some(rest) = bytes.strip_prefix(MAGIC) else {
            return Err(Error::invalid("this is not an incident file; `trefoil incident` makes one"));
        };
        if let Some(version) = rest.first().filter(|version| **version != VERSION) {
            return Err(Error::invalid(format!(
                "the file has version {version}, and this program reads version {VERSION}; use a newer Trefoil"
            )));
        }
        match bytes.split_last_chunk() {
            Some((covered, sum))
                if covered.len() > MAGIC.len() && xxh3_64(covered) == u64::from_le_bytes(*sum) =>
            {
                Self::decode_parts(&bytes.slice(MAGIC.len() + 1..covered.len()))
            }
            _ => Err(Error::corrupt("the checksum is wrong: the file was cut off or changed; copy it again")),
        }
    }

    /// Decodes the bytes between version and checksum. This is also the entry point of the fuzz target.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decode_parts(bytes: &Bytes) -> Result<Self> {
        let mut file = Self::default();
        let mut manifest = None;
        let mut rest = &bytes[..];
        let mut text_bytes_left = TEXT_BYTES_MAX;
        for _ in 0..PARTS_MAX {
            let Some((kind, after)) = rest.split_first() else { break };
            rest = after;
            let part = varint::take_bytes(&mut rest).zip(varint::take_bytes(&mut rest));
            let (name, content) = part.ok_or_else(|| Error::corrupt("a part is longer than the file"))?;
            match *kind {
                MANIFEST if manifest.is_none() => {
                    manifest = Some(decode_manifest(&decompress(content, &mut text_bytes_left)?)?);
                }
                BLOCK => file.blocks.push(bytes.slice_ref(content)),
                DOCUMENT => file.add_document(name, decompress(content, &mut text_bytes_left)?)?,
                kind => return Err(Error::corrupt(format!("a part of the kind {kind} is not expected"))),
            }
        }
        if !rest.is_empty() {
            return Err(Error::corrupt(format!("the file has more than {PARTS_MAX} parts")));
        }
        file.manifest = manifest.ok_or_else(|| Error::corrupt("the manifest is missing"))?;
        Ok(file)
    }

    /// Validates a document and adds it. Only dashboards and folders are accepted, because a server would act
    /// on other documents, such as rules and receivers.
    fn add_document(&mut self, name: &[u8], content: Vec<u8>) -> Result<()> {
        let name = String::from_utf8_lossy(name);
        let is_plain = |own: &str| {
            let is_valid = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
            (1..=200).contains(&own.len()) && own.chars().all(is_valid)
        };
        let is_valid = matches!(name.split_once('/'), Some(("board" | "folder", own)) if is_plain(own));
        if !is_valid || self.documents.iter().any(|other| other.name == name) {
            let name: String = name.chars().take(80).collect();
            return Err(Error::corrupt(format!("a document called {name:?} is not expected")));
        }
        check_values(&name, &content)?;
        self.documents.push(Document { name: name.into_owned(), content: content.into() });
        Ok(())
    }
}

/// Rejects a file that is too large.
pub(crate) fn check_size(bytes: u64) -> Result<()> {
    if bytes > FILE_BYTES_MAX {
        return Err(Error::limit(format!(
            "the file would have more than {} MiB; choose a shorter range or fewer services",
            FILE_BYTES_MAX >> 20
        )));
    }
    Ok(())
}

/// Rejects a JSON document with too many values. It estimates their number without parsing, by counting the
/// commas and opening brackets outside strings.
fn check_values(name: &str, json: &[u8]) -> Result<()> {
    let mut count = 0;
    let mut is_in_string = false;
    let mut is_escaped = false;
    for byte in json {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => is_in_string = !is_in_string,
            b',' | b'[' | b'{' if !is_in_string => count += 1,
            _ => {}
        }
    }
    if count > DOCUMENT_VALUES_MAX {
        Err(Error::corrupt(format!("{name} has {count} values, and the maximum is {DOCUMENT_VALUES_MAX}")))
    } else {
        Ok(())
    }
}

fn put_part(out: &mut Vec<u8>, kind: u8, name: &str, content: &[u8]) {
    out.push(kind);
    varint::put_bytes(out, name.as_bytes());
    varint::put_bytes(out, content);
}

fn decode_manifest(text: &[u8]) -> Result<Manifest> {
    let manifest = serde_json::from_slice::<Manifest>(text);
    let manifest = manifest.map_err(|e| Error::corrupt("the manifest is damaged").with_source(e))?;
    let Manifest { start_ms, end_ms, .. } = manifest;
    if !(0 <= start_ms && start_ms < end_ms && end_ms <= TIME_MS_MAX) {
        return Err(Error::corrupt(format!("the range from {start_ms} to {end_ms} is invalid")));
    }
    Ok(manifest)
}

fn compress(text: &[u8]) -> Result<Vec<u8>> {
    zstd::bulk::compress(text, COMPRESSION_LEVEL).map_err(|e| Error::bug("cannot compress").with_source(e))
}

/// Decompresses a zstd frame that declares its content size, and subtracts that size from `bytes_left`.
fn decompress(frame: &[u8], bytes_left: &mut usize) -> Result<Vec<u8>> {
    let size = zstd::zstd_safe::get_frame_content_size(frame).ok().flatten();
    let size = size.and_then(|size| usize::try_from(size).ok()).filter(|size| size <= bytes_left);
    let size = size.ok_or_else(|| {
        Error::corrupt(format!(
            "manifest and dashboards are damaged, or unpack to more than {TEXT_BYTES_MAX} bytes"
        ))
    })?;
    *bytes_left -= size;
    zstd::bulk::decompress(frame, size).map_err(|e| Error::corrupt("a part is damaged").with_source(e))
}

#[cfg(test)]
mod tests;
