//! Bounds the memory of all regular expressions in one query. An expression of ten bytes can compile to megabytes, and a query can have
//! thousands.
//!
//! Expressions are compiled in many places, such as matchers, stages and relabelling rules, so the total belongs to the thread:
//! while [`within_total`] runs, each expression is counted before it is compiled.

use super::syntax;
use base::{Error, Lease, Result};
use regex_syntax::hir::{Class, Hir, HirKind};
use regex_syntax::utf8::Utf8Sequences;
use std::cell::RefCell;
use std::pin::pin;

/// Maximum memory of the expressions in one [`within_total`].
const TOTAL_BYTES_MAX: u64 = 64 << 20;

/// A total up to this size takes no lease, so that a request can parse many stored queries in turn.
const UNLEASED_BYTES_MAX: u64 = 1 << 20;

/// Memory of an expression besides its automata.
const EXPRESSION_BYTES: u64 = 4096;

/// Memory in the forward and reverse automata: of a state, and of a range of bytes in a class.
const STATE_BYTES: u64 = 48;
const RANGE_BYTES: u64 = 20;

/// Memory of a class such as `\pL` in a syntax tree.
const PARSED_CLASS_BYTES: u64 = 16 << 10;

thread_local! {
    /// `None` outside of [`within_total`].
    static TOTAL: RefCell<Option<Total>> = const { RefCell::new(None) };
    /// The lease of the request that this thread is polling.
    static LEASE: RefCell<Option<Lease>> = const { RefCell::new(None) };
}

#[derive(Default)]
struct Total {
    bytes: u64,
    leased_bytes: u64,
    refusal: Option<Error>,
}

impl Total {
    fn add(&mut self, bytes: u64) -> Result<()> {
        self.bytes = self.bytes.saturating_add(bytes);
        if self.bytes > TOTAL_BYTES_MAX {
            return Err(Error::invalid(format!(
                "the regular expressions would take at least {} bytes of memory together, but the limit is {TOTAL_BYTES_MAX}; use \
                 fewer or simpler ones",
                self.bytes
            )));
        }
        if self.bytes > UNLEASED_BYTES_MAX {
            let more_bytes = self.bytes - self.leased_bytes;
            LEASE.with_borrow_mut(|lease| lease.as_mut().map_or(Ok(()), |lease| lease.grow(more_bytes)))?;
            self.leased_bytes = self.bytes;
        }
        Ok(())
    }
}

/// Clears a thread-local value when dropped, so that a panic does not leave it to the thread's next task.
struct ClearOnDrop(fn());

impl Drop for ClearOnDrop {
    fn drop(&mut self) {
        (self.0)();
    }
}

/// Runs `work`, whose regular expressions may take 64 MiB together. Nested calls share the total of the outermost.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] beyond the total, or the refusal of the request's [lease](leasing), even if `work` has ignored it;
/// otherwise the error of `work`.
pub fn within_total<T, E: From<Error>>(work: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
    if TOTAL.with_borrow(Option::is_some) {
        return work();
    }
    TOTAL.set(Some(Total::default()));
    let _clear = ClearOnDrop(|| TOTAL.set(None));
    let result = work();
    match TOTAL.take().and_then(|total| total.refusal) {
        Some(refusal) => Err(refusal.into()),
        None => result,
    }
}

/// Runs `request`, and adds to `lease` the expressions of each [`within_total`] that it calls in its own task.
pub async fn leasing<T>(lease: Lease, request: impl Future<Output = T>) -> T {
    let mut lease = Some(lease);
    let mut request = pin!(request);
    std::future::poll_fn(|context| {
        let outer = LEASE.replace(lease.take());
        let clear = ClearOnDrop(|| LEASE.set(None));
        let poll = request.as_mut().poll(context);
        lease = LEASE.take();
        drop(clear);
        LEASE.set(outer);
        poll
    })
    .await
}

/// Counts `text` towards the current total, if there is one. Compiling does so too, so this is for an expression that is compiled later.
///
/// # Errors
/// The refusals of [`within_total`].
pub fn count_in_total(text: &str) -> Result<()> {
    count_bytes(|| estimated_bytes(text))
}

/// Like [`count_in_total`], for an expression that takes `bytes`.
pub(super) fn count_bytes(bytes: impl FnOnce() -> u64) -> Result<()> {
    TOTAL.with_borrow_mut(|total| {
        let Some(total) = total else { return Ok(()) };
        if total.refusal.is_none() {
            total.refusal = total.add(bytes()).err();
        }
        total.refusal.as_ref().map_or(Ok(()), |refusal| Err(Error::new(refusal.kind(), refusal.message())))
    })
}

/// Estimates the memory of `text` as a compiled expression, without compiling it. It is 0 for an invalid one.
pub fn estimated_bytes(text: &str) -> u64 {
    // The syntax tree alone must not exceed the total.
    let classes = text.matches(r"\p").count() + text.matches(r"\P").count();
    let parsed_bytes = classes as u64 * PARSED_CLASS_BYTES;
    if parsed_bytes > TOTAL_BYTES_MAX {
        return parsed_bytes;
    }
    let Ok(translated) = syntax::translate(text, syntax::Flags::default()) else { return 0 };
    let Some(hir) = super::parse_translated(&translated.pattern) else { return 0 };
    let mut bytes = EXPRESSION_BYTES;
    // Each part of the expression, with the number of copies that the repetitions around it make.
    let mut parts = vec![(&hir, 1_u64)];
    while let Some((part, copies)) = parts.pop() {
        bytes = bytes.saturating_add(own_bytes(part).saturating_mul(copies));
        let repeats = match part.kind() {
            HirKind::Repetition(repetition) => repetition.max.unwrap_or(repetition.min).max(1),
            _ => 1,
        };
        let inner_copies = copies.saturating_mul(u64::from(repeats));
        parts.extend(part.kind().subs().iter().map(|inner| (inner, inner_copies)));
    }
    bytes
}

/// Memory of one copy of `part`, without the parts inside it.
fn own_bytes(part: &Hir) -> u64 {
    match part.kind() {
        HirKind::Literal(literal) => literal.0.len() as u64 * STATE_BYTES,
        HirKind::Class(Class::Bytes(class)) => STATE_BYTES + class.ranges().len() as u64 * RANGE_BYTES,
        HirKind::Class(Class::Unicode(class)) => {
            let sequences = class.iter().flat_map(|range| Utf8Sequences::new(range.start(), range.end()));
            STATE_BYTES + sequences.map(|sequence| sequence.len() as u64).sum::<u64>() * RANGE_BYTES
        }
        _ => STATE_BYTES,
    }
}

#[cfg(test)]
mod tests;
