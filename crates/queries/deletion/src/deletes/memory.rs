//! Estimates the memory of a parsed query before it is parsed. A regular expression of twenty bytes can compile to megabytes, and a
//! query can have thousands.

use base::{Error, Result};
use model::go_regex::estimated_bytes;
use model::{BoxFuture, Tenant};
use parking_lot::Mutex;
use query_shared::go::unquote;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum memory of one compiled query that is kept in memory.
pub const QUERY_BYTES_MAX: u64 = 32 << 20;

/// Fixed memory overhead of a parsed query. `TEXT_FACTOR` is the memory per byte of query text, for the text, the syntax tree and the
/// compiled stages.
const QUERY_BYTES: u64 = 1024;
const TEXT_FACTOR: u64 = 16;

/// One lock for each tenant that is currently compiling a query.
static TURNS: Mutex<BTreeMap<Tenant, Arc<tokio::sync::Mutex<()>>>> = Mutex::new(BTreeMap::new());

/// Runs `compile` on a blocking thread after the earlier calls for `tenant`. The compiler takes tens of megabytes before it finds an
/// expression too large, so a tenant must not run many at once.
pub fn compile_in_turn<T: Send + 'static>(
    tenant: &Tenant,
    compile: impl FnOnce() -> T + Send + 'static,
) -> BoxFuture<'static, T> {
    let turn = turn_of(tenant);
    Box::pin(async move {
        let turn = turn.lock_owned().await;
        base::task::run_blocking(move || {
            // The lock is held until the work ends, even if the caller has been dropped.
            let _turn = turn;
            compile()
        })
        .await
    })
}

fn turn_of(tenant: &Tenant) -> Arc<tokio::sync::Mutex<()>> {
    let mut turns = TURNS.lock();
    turns.retain(|_, turn| Arc::strong_count(turn) > 1);
    turns.entry(tenant.clone()).or_default().clone()
}

/// Memory that `query`, in any of the three languages, takes when it is compiled. This parses its regular expressions, so
/// it belongs in [`compile_in_turn`].
///
/// # Errors
/// [`base::ErrorKind::Limit`] as soon as the query is known to be too large to keep.
pub fn query_memory_bytes(query: &str) -> Result<u64> {
    let has_regexes = query.contains('~') || query.contains("regexp");
    let mut regexes = strings(if has_regexes { query } else { "" });
    let mut bytes = QUERY_BYTES + TEXT_FACTOR * query.len() as u64;
    while bytes <= QUERY_BYTES_MAX {
        let Some(text) = regexes.next() else { return Ok(bytes) };
        bytes = (bytes + text.len() as u64).saturating_add(regex_bytes(&text));
    }
    Err(Error::limit(format!(
        "the query would take at least {bytes} bytes of memory with its compiled regular expressions, but the limit is \
         {QUERY_BYTES_MAX}; use fewer or simpler expressions"
    )))
}

/// Returns the string literals of a query and the text between them. Every quote that does not follow a
/// backslash is treated as the start of a string, even a closing quote, so that a quote in a comment cannot
/// hide a string.
fn strings(query: &str) -> impl Iterator<Item = String> {
    let starts = query.match_indices(['"', '\'', '`']).filter(|(at, _)| !query[..*at].ends_with('\\'));
    starts.map(|(at, quote)| {
        let rest = &query[at + 1..];
        let mut is_escaped = false;
        let end = rest.bytes().position(|byte| {
            let is_end = !is_escaped && quote.as_bytes() == [byte];
            is_escaped = !is_escaped && byte == b'\\' && quote != "`";
            is_end
        });
        let text = &rest[..end.unwrap_or(rest.len())];
        let unquoted = match quote {
            "`" => None,
            "'" => {
                unquote(&format!("\"{}\"", text.replace("\\'", "'").replace('"', "_").replace("\\_", "_")))
            }
            _ => unquote(&format!("\"{text}\"")),
        };
        unquoted.unwrap_or_else(|| text.to_owned())
    })
}

/// Memory of `text` as a regular expression; 0 for plain text, which takes about its length, and for an invalid one.
fn regex_bytes(text: &str) -> u64 {
    if !text.contains(['.', '*', '+', '?', '|', '[', '(', '{', '\\']) {
        return 0;
    }
    estimated_bytes(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn regular_expressions_count_by_their_compiled_size_however_they_are_written() {
        let bytes = |query: &str| query_memory_bytes(query).unwrap();
        assert!(bytes(r#"{app="shop"} |= "user=7.1""#) < 2000);
        assert!((4000..40_000).contains(&bytes(r#"{app=~"shop.*"} |~ "user=(7|8)""#)));
        for large in [
            r"{a=~`\pL{20}`}",
            r#"{a=~"\\pL{20}"}"#,
            r#"{a=~"\x5cpL\x7b20}"}"#,
            r#"{a=~'"\'\x5cpL{20}'}"#,
            "{a=\"b\"} # \"\n | regexp \"\\\\pL{20}\"",
        ] {
            assert!(bytes(large) > 500_000, "{large}: {}", bytes(large));
        }
    }
}
