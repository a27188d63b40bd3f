//! Cache of compiled regular expressions.
//!
//! Dashboards repeat a few selectors, and compiling `.+` takes longer than many queries. A cached entry is
//! never used for matching. Callers get clones, which share the compiled program but have their own scratch
//! memory, so an entry never grows beyond the size of its program.

use super::memory::{count_bytes, count_in_total, estimated_bytes};
use super::{GoRegex, SIZE_LIMIT_BYTES};
use base::Result;
use quick_cache::sync::Cache;
use std::sync::LazyLock;

const MAX_ENTRIES: usize = 128;
const MAX_TEXT_BYTES: usize = 1024;

/// Expressions with a larger program are compiled each time. This bounds the memory of the cache.
const MAX_PROGRAM_BYTES: usize = 128 << 10;

/// Text of an expression, and whether it has to match the whole text.
type Key = (Box<str>, bool);

#[derive(Clone)]
struct CacheEntry {
    regex: GoRegex,
    /// Estimating parses the expression, which the cache must save too.
    estimated_bytes: u64,
}

static COMPILED: LazyLock<Cache<Key, CacheEntry>> = LazyLock::new(|| Cache::new(MAX_ENTRIES));

/// Returns the expression from the cache, or else calls `compile` with the maximum program size in bytes.
/// Either way, it counts towards the current total.
pub(super) fn get_or_compile(
    text: &str,
    anchored: bool,
    compile: impl Fn(usize) -> Result<GoRegex>,
) -> Result<GoRegex> {
    if text.len() > MAX_TEXT_BYTES {
        count_in_total(text)?;
        return compile(SIZE_LIMIT_BYTES);
    }
    let key = (Box::from(text), anchored);
    if let Some(cached) = COMPILED.get(&key) {
        count_bytes(|| cached.estimated_bytes)?;
        return Ok(cached.regex);
    }
    count_in_total(text)?;
    let Ok(small) = compile(MAX_PROGRAM_BYTES) else { return compile(SIZE_LIMIT_BYTES) };
    COMPILED.insert(key, CacheEntry { regex: small.clone(), estimated_bytes: estimated_bytes(text) });
    Ok(small)
}
