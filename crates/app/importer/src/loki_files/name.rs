//! The names of objects.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

/// The identity of a chunk within its tenant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ChunkRef {
    /// The hash of the stream's labels.
    pub fingerprint: u64,
    /// The time of the first line, rounded down.
    pub from_ms: i64,
    /// The time of the last line, rounded up.
    pub through_ms: i64,
    /// The CRC-32C of the whole object.
    pub checksum: u32,
}

/// A way to name chunks. It depends on the schema and on the object store, and the index does not record it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Layout {
    /// Whether each stream has a folder, as it does from schema v12.
    pub nested: bool,
    /// Whether the file name is in base64, as it is on a file system.
    pub base64: bool,
    /// The character between the numbers.
    pub delimiter: char,
}

impl Layout {
    /// The layout in S3 and GCS up to schema v11.
    pub const V11: Self = Self { nested: false, base64: false, delimiter: ':' };
    /// The layout in S3 and GCS from schema v12.
    pub const V12: Self = Self { nested: true, ..Self::V11 };

    /// Lists the layouts that Loki uses unless `chunk_delimiter` is set.
    pub fn common() -> [Self; 6] {
        let folder = |layout| Self { base64: true, ..layout };
        let azure = |layout| Self { delimiter: '-', ..layout };
        [Self::V12, folder(Self::V12), azure(Self::V12), Self::V11, folder(Self::V11), azure(Self::V11)]
    }

    /// Returns the name of a chunk, relative to the root of the bucket.
    pub fn name(self, tenant: &str, chunk: ChunkRef) -> String {
        let ChunkRef { fingerprint, from_ms, through_ms, checksum } = chunk;
        let delimiter = self.delimiter;
        let encode = |text: String| if self.base64 { STANDARD.encode(text) } else { text };
        let tail = format!("{from_ms:x}{delimiter}{through_ms:x}{delimiter}{checksum:x}");
        if self.nested {
            format!("{tenant}/{fingerprint:x}/{}", encode(tail))
        } else {
            encode(format!("{tenant}/{fingerprint:x}{delimiter}{tail}"))
        }
    }
}

/// The kind of an object, derived from its name. A `day` is counted from 1970.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Object {
    /// A chunk of log lines.
    Chunk { tenant: String, chunk: ChunkRef, layout: Layout },
    /// A TSDB index of one tenant, or of all tenants before compaction.
    Index { day: i64, tenant: Option<String> },
    /// An index of boltdb-shipper.
    BoltIndex { day: i64 },
    /// A database of delete requests.
    DeleteRequests,
    /// Any other object, such as rules or bloom filters.
    Other,
}

impl Object {
    /// Classifies a name that is relative to the root of the bucket. The index may have any prefix.
    pub fn parse(name: &str) -> Self {
        parse_chunk(name, false)
            .or_else(|| parse_chunk(&decode_file_name(name)?, true))
            // A chunk is fetched by the name that its layout generates, so a name that spells the numbers differently is not a chunk.
            .filter(|(tenant, chunk, layout)| layout.name(tenant, *chunk) == name)
            .map(|(tenant, chunk, layout)| Self::Chunk { tenant, chunk, layout })
            .or_else(|| parse_index(name))
            .unwrap_or(Self::Other)
    }
}

/// Returns the day of a table such as `index_19700`. Only five digits count, because the prefix may end with a digit.
pub fn table_day(folder: &str) -> Option<i64> {
    let folder = folder.trim_end_matches('/');
    let digits = folder.bytes().rev().take(5).take_while(u8::is_ascii_digit).count();
    folder[folder.len() - digits..].parse().ok()
}

fn decode_file_name(name: &str) -> Option<String> {
    let (folder, file) = name.split_at(name.rfind('/').map_or(0, |slash| slash + 1));
    Some(format!("{folder}{}", String::from_utf8(STANDARD.decode(file).ok()?).ok()?))
}

/// Parses `TENANT/FINGERPRINT/FROM:THROUGH:CHECKSUM`, or the flat form with a delimiter in place of the
/// second slash. The numbers are hexadecimal. `base64` says whether the caller had to decode the name.
fn parse_chunk(name: &str, base64: bool) -> Option<(String, ChunkRef, Layout)> {
    let (tenant, rest) = name.split_once('/').filter(|(tenant, _)| !tenant.is_empty())?;
    let is_delimiter = |character: char| !character.is_ascii_hexdigit();
    let mut numbers = rest.split(is_delimiter);
    let mut next = || u64::from_str_radix(numbers.next()?, 16).ok();
    let chunk = ChunkRef {
        fingerprint: next()?,
        from_ms: next()?.try_into().ok()?,
        through_ms: next()?.try_into().ok()?,
        checksum: next()?.try_into().ok()?,
    };
    let mut delimiters = rest.chars().filter(|character| is_delimiter(*character));
    let layout = Layout { nested: delimiters.next()? == '/', base64, delimiter: delimiters.next()? };
    Some((tenant.to_owned(), chunk, layout))
}

/// Recognises the files of the index by the last parts of their names:
///
/// - `delete_requests/delete_requests.gz` and its variants hold delete requests.
/// - `TABLE/TENANT/FILE.tsdb`, with `compactor` in the file name, is the compacted index of one tenant.
/// - `TABLE/FILE.tsdb` is an index of all tenants. Both kinds may end with `.gz`.
/// - Any other `.gz` file in a table belongs to boltdb-shipper.
fn parse_index(name: &str) -> Option<Object> {
    let mut parts = name.rsplit('/');
    let file = parts.next()?;
    let parent = parts.next()?;
    let grandparent = parts.next();
    let stem = file.strip_suffix(".gz").unwrap_or(file);
    if parent == "delete_requests" && matches!(stem, "delete_requests" | "delete_requests.sqlite") {
        return Some(Object::DeleteRequests);
    }
    let Some(stem) = stem.strip_suffix(".tsdb") else {
        // A prefix or a tenant may also end with digits, but is unlikely to look like a day after 1997.
        let day = grandparent.into_iter().chain([parent]).filter_map(table_day).find(|day| *day >= 10_000)?;
        return file.ends_with(".gz").then_some(Object::BoltIndex { day });
    };
    let is_compacted = matches!(stem.split('-').collect::<Vec<_>>()[..], [_, "compactor", _, _, _]);
    Some(match grandparent.and_then(table_day).filter(|_| is_compacted) {
        Some(day) => Object::Index { day, tenant: Some(parent.to_owned()) },
        None => Object::Index { day: table_day(parent)?, tenant: None },
    })
}

#[cfg(test)]
mod tests;
