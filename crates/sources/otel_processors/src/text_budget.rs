//! Limits the bytes that statements and stages may process for one record. A server runs its tenants' statements, and thirty statements
//! that each double a string would exhaust its memory. There is no limit outside [`within`].

use base::{Error, Result};
use std::cell::Cell;
use wire::otlp::value::AnyValue;

thread_local! {
    static BYTES_LEFT: Cell<Option<usize>> = const { Cell::new(None) };
}

/// Removes the budget when dropped, also after a panic.
struct Reset;

impl Drop for Reset {
    fn drop(&mut self) {
        BYTES_LEFT.set(None);
    }
}

/// Runs `work` on this thread with a budget of `bytes`.
///
/// # Errors
/// [`base::ErrorKind::Limit`] if it was used up, so that the result is incomplete.
pub fn within<T>(bytes: usize, work: impl FnOnce() -> T) -> Result<T> {
    let _reset = Reset;
    BYTES_LEFT.set(Some(bytes));
    let result = work();
    if spend(0) {
        Ok(result)
    } else {
        Err(Error::limit(format!("it handles more than {bytes} bytes for one record")))
    }
}

/// Takes `bytes` from the budget. Returns `false` if the work must stop, because the budget is used up or the job is cancelled.
pub fn spend(bytes: usize) -> bool {
    let Some(left) = BYTES_LEFT.get() else { return true };
    let left = if base::pool::is_cancelled() { 0 } else { left.saturating_sub(bytes) };
    BYTES_LEFT.set(Some(left));
    left > 0
}

/// Like [`spend`], for `count` texts of `bytes` each. A function whose result can be far larger than its arguments calls it first.
pub(crate) fn reserve(count: usize, bytes: usize) -> Result<()> {
    if spend(count.saturating_mul(bytes)) { Ok(()) } else { Err(Error::limit("the result is too large")) }
}

/// Like [`spend`], for the size of `value`.
pub(crate) fn spend_value(value: &AnyValue<'_>) -> bool {
    /// Maximum nesting depth. Deeper values could overflow the stack when they are copied.
    const DEPTH_MAX: usize = 200;
    fn visit(value: &AnyValue<'_>, depth: usize) -> bool {
        spend(if depth > DEPTH_MAX { usize::MAX } else { size_of_val(value) })
            && match value {
                AnyValue::String(bytes) | AnyValue::Bytes(bytes) => spend(bytes.len()),
                AnyValue::Array(items) => items.iter().all(|item| visit(item, depth + 1)),
                AnyValue::Map(pairs) => {
                    pairs.iter().all(|pair| spend(pair.key.len()) && visit(&pair.value, depth + 1))
                }
                _ => true,
            }
    }
    BYTES_LEFT.get().is_none() || visit(value, 0)
}
