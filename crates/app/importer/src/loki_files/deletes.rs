//! Delete requests, from the compactor's databases and from Loki's API.
//!
//! One unreadable request fails the whole list, because an import without it would restore deleted lines.

use crate::loki_files::compression::{Decompressor, Encoding, GZIP_START};
use crate::loki_files::sqlite::{self, Value};
use base::{Error, Result};
use std::collections::{HashMap, HashSet};

/// The largest list of delete requests, both as it is stored and decompressed.
pub const MAX_DELETE_FILE_BYTES: usize = 128 << 20;
/// Maximum number of requests in one list. In BoltDB, each shard counts as a request.
const MAX_REQUESTS: usize = 500_000;
const NS_PER_MS: i64 = 1_000_000;
const PROCESSED: &str = "processed";

/// A request to delete the lines that a query finds in a time range.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DeleteRequest {
    pub tenant: String,
    pub id: String,
    /// A LogQL log query, which may have a pipeline.
    pub query: String,
    /// The first time that is deleted.
    pub start_ns: i64,
    /// The last time that is deleted.
    pub end_ns: i64,
    pub created_ns: i64,
    /// Whether the compactor has removed the lines from all indexed chunks.
    pub processed: bool,
}

/// Reads the requests of all tenants from a BoltDB or SQLite file, which may be compressed with gzip.
///
/// # Errors
/// Fails if any part of the file is damaged or exceeds a limit.
pub fn read_delete_requests(object: &[u8]) -> Result<Vec<DeleteRequest>> {
    check_size(object)?;
    let mut file = object;
    let mut buffer = Vec::new();
    if object.starts_with(&GZIP_START) {
        Decompressor::default().decompress(Encoding::Gzip, object, MAX_DELETE_FILE_BYTES, &mut buffer)?;
        file = &buffer;
    }
    let mut requests = Vec::new();
    let outcome = if file.starts_with(sqlite::FILE_START) {
        read_sqlite(file, &mut requests)
    } else {
        wire::bolt::pairs(file).and_then(|pairs| read_bolt(&pairs, file.len(), &mut requests))
    };
    check_count(requests.len())?;
    outcome.ok_or_else(|| {
        Error::corrupt("the file is damaged, or is not a BoltDB or SQLite database of delete requests")
    })?;
    Ok(merge_shards(requests))
}

/// Parses the answer of `GET /loki/api/v1/delete` for a tenant.
///
/// # Errors
/// Fails if the text is not such an answer or exceeds a limit.
pub fn parse_delete_requests(tenant: &str, json: &[u8]) -> Result<Vec<DeleteRequest>> {
    /// A request with times in seconds, which have up to three decimals.
    #[derive(serde::Deserialize)]
    struct Item {
        request_id: String,
        query: String,
        start_time: f64,
        end_time: f64,
        created_at: f64,
        status: String,
    }
    check_size(json)?;
    let items: Option<Vec<Item>> = serde_json::from_slice(json).map_err(|error| {
        Error::corrupt("the text is not a list of Loki's delete requests").with_source(error)
    })?;
    let items = items.unwrap_or_default();
    check_count(items.len())?;
    let from_seconds = |seconds: f64| to_ns((seconds * 1000.0).round() as i64);
    let convert = |item: Item| DeleteRequest {
        tenant: tenant.to_owned(),
        id: item.request_id,
        query: item.query,
        start_ns: from_seconds(item.start_time),
        end_ns: from_seconds(item.end_time),
        created_ns: from_seconds(item.created_at),
        processed: item.status == PROCESSED,
    };
    Ok(merge_shards(items.into_iter().map(convert).collect()))
}

fn check_size(file: &[u8]) -> Result<()> {
    match file.len() {
        ..=MAX_DELETE_FILE_BYTES => Ok(()),
        size => Err(Error::limit(format!(
            "the delete requests have {size} bytes, and the limit is {MAX_DELETE_FILE_BYTES}"
        ))),
    }
}

fn check_count(count: usize) -> Result<()> {
    match count {
        ..=MAX_REQUESTS => Ok(()),
        _ => Err(Error::limit(format!("the number of delete requests exceeds the limit of {MAX_REQUESTS}"))),
    }
}

fn to_ns(time_ms: i64) -> i64 {
    time_ms.saturating_mul(NS_PER_MS)
}

fn to_text(bytes: &[u8]) -> Option<String> {
    str::from_utf8(bytes).ok().map(str::to_owned)
}

fn read_sqlite(file: &[u8], out: &mut Vec<DeleteRequest>) -> Option<()> {
    use Value::{Integer, Text};
    let columns = [
        "user_id",
        "id",
        "query",
        "start_time",
        "end_time",
        "created_at",
        "total_shards",
        "processed_shards",
    ];
    sqlite::read_table(file, "requests", &columns, &mut |row| {
        let [
            Text(tenant),
            Text(id),
            Text(query),
            Integer(start),
            Integer(end),
            Integer(created),
            Integer(total),
            Integer(done),
        ] = *row
        else {
            return None;
        };
        out.push(DeleteRequest {
            tenant: to_text(tenant)?,
            id: to_text(id)?,
            query: to_text(query)?,
            start_ns: to_ns(start),
            end_ns: to_ns(end),
            created_ns: to_ns(created),
            processed: done > 0 && done >= total,
        });
        check_count(out.len()).ok()
    })
}

/// Joins the two keys of each shard: `1\0SHARD` holds its status, and `2:SHARD\0CREATED:START:END` its query. `SHARD` is
/// `TENANT:ID`, followed by `:NUMBER` for all shards but the first.
fn read_bolt(pairs: &[wire::bolt::Pair<'_>], file_bytes: usize, out: &mut Vec<DeleteRequest>) -> Option<()> {
    // The pairs of a damaged file can overlap, and their copies would then be far larger than the file.
    pairs.iter().try_fold(file_bytes, |left, (key, value)| left.checked_sub(key.len() + value.len()))?;
    let statuses: HashMap<_, _> =
        pairs.iter().filter_map(|(key, status)| Some((key.strip_prefix(b"1\0")?, *status))).collect();
    let mut complete = HashSet::new();
    for (key, query) in pairs {
        let Some(key) = key.strip_prefix(b"2:") else { continue };
        let (shard, times) = str::from_utf8(key).ok()?.split_once('\0')?;
        // A cancelled request can leave its query behind.
        let Some(status) = statuses.get(shard.as_bytes()) else { continue };
        complete.insert(shard);
        let mut names = shard.split(':').map(str::to_owned);
        let mut times = times.split(':').map(|time| i64::from_str_radix(time, 16).ok().map(to_ns));
        out.push(DeleteRequest {
            tenant: names.next()?,
            id: names.next()?,
            query: to_text(query)?,
            created_ns: times.next()??,
            start_ns: times.next()??,
            end_ns: times.next()??,
            processed: *status == PROCESSED.as_bytes(),
        });
        check_count(out.len()).ok()?;
    }
    // A status without a query means that a request could not be read, so the whole list fails.
    (complete.len() == statuses.len()).then_some(())
}

/// Joins adjacent shards of a request. Loki 2 leaves a millisecond between them, which the request did cover. A larger gap stays,
/// because the shards in it were cancelled.
fn merge_shards(mut requests: Vec<DeleteRequest>) -> Vec<DeleteRequest> {
    requests.sort_unstable();
    requests.dedup_by(|next, merged| {
        let continues = (&next.tenant, &next.id, &next.query) == (&merged.tenant, &merged.id, &merged.query)
            && next.start_ns <= merged.end_ns.saturating_add(NS_PER_MS);
        if continues {
            merged.end_ns = merged.end_ns.max(next.end_ns);
            merged.processed &= next.processed;
        }
        continues
    });
    requests
}

#[cfg(test)]
mod tests;
