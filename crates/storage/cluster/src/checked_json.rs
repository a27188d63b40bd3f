//! JSON after a header line with its kind, version and checksum, as `docs/internals/format/cluster.md`
//! describes it.

use base::{Error, Result};
use serde::Serialize;
use serde::de::DeserializeOwned;
use xxhash_rust::xxh3::xxh3_64;

const VERSION: u32 = 1;

/// Encodes `content`. `magic` names its kind.
///
/// # Errors
/// [`base::ErrorKind::Bug`].
pub fn encode(magic: &str, content: &impl Serialize) -> Result<Vec<u8>> {
    Ok(with_header(magic, to_json(content)?))
}

fn with_header(magic: &str, json: Vec<u8>) -> Vec<u8> {
    let mut bytes = format!("{magic} {VERSION} {:016x}\n", xxh3_64(&json)).into_bytes();
    bytes.extend(json);
    bytes
}

/// Encodes `content` alone, for a message that has a checksum already.
///
/// # Errors
/// [`base::ErrorKind::Bug`].
pub fn to_json(content: &impl Serialize) -> Result<Vec<u8>> {
    serde_json::to_vec(content).map_err(|e| Error::bug("cannot encode JSON").with_source(e))
}

/// Decodes the output of [`encode`]. `what` names the data in error messages.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`]; [`base::ErrorKind::Invalid`] for bytes of a newer program.
pub fn decode<T: DeserializeOwned>(magic: &str, what: &str, bytes: &[u8]) -> Result<T> {
    serde_json::from_slice(json_of(magic, what, bytes)?).map_err(|e| damaged(what).with_source(e))
}

fn json_of<'a>(magic: &str, what: &str, bytes: &'a [u8]) -> Result<&'a [u8]> {
    let damaged = || damaged(what);
    let end = bytes.iter().position(|byte| *byte == b'\n').ok_or_else(damaged)?;
    let header = std::str::from_utf8(&bytes[..end]).map_err(|_| damaged())?;
    let json = &bytes[end + 1..];
    let (version, checksum) =
        header.strip_prefix(magic).and_then(|rest| rest.trim_start().split_once(' ')).ok_or_else(damaged)?;
    match version.parse::<u32>().map_err(|_| damaged())? {
        VERSION if u64::from_str_radix(checksum, 16) == Ok(xxh3_64(json)) => Ok(json),
        0 | VERSION => Err(damaged()),
        _ => Err(Error::invalid(format!(
            "{what} has version {version}, which is newer than this program; update it"
        ))),
    }
}

fn damaged(what: &str) -> Error {
    Error::corrupt(format!("{what} is damaged; delete it"))
}
