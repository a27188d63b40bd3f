//! Byte budgets: limits on the memory that requests, queries and caches hold.
//!
//! Code that is about to hold memory takes a [`Lease`] on a [`ByteBudget`] first. Beyond the limit the lease is
//! rejected, so that one large request fails instead of the whole process.
//!
//! Budgets can be nested: for example, one query's budget is a part of the budget for all queries. A lease
//! then counts in both.

use crate::error::{Error, ErrorKind, Result};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

/// A nested budget takes bytes from its parent in multiples of this size. All threads share the parent, so updating it for each lease would
/// cause contention.
const STEP_BYTES: i64 = 64 << 10;

/// A limit on bytes in use. Cloning shares it.
#[derive(Clone, Debug)]
pub struct ByteBudget(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    name: &'static str,
    limit_bytes: i64,
    /// Can be negative for a moment, if one thread returns a step before another thread has recorded taking it.
    used_bytes: AtomicI64,
    peak_bytes: AtomicI64,
    refusal: Refusal,
    whole: Option<ByteBudget>,
}

/// Error for a lease beyond the limit.
#[derive(Clone, Copy, Debug)]
pub struct Refusal {
    /// Kind of the error.
    pub kind: ErrorKind,
    /// Suffix of the error message, which says how to request less and which setting controls the limit.
    pub advice: &'static str,
}

impl Default for Refusal {
    fn default() -> Self {
        Self { kind: ErrorKind::Limit, advice: "" }
    }
}

impl ByteBudget {
    /// Makes a budget of `limit_bytes`. Errors mention `name`.
    pub fn new(name: &'static str, limit_bytes: u64) -> Self {
        Self::with_refusal(name, limit_bytes, Refusal::default())
    }

    /// Makes a budget whose errors have the kind and the advice in `refusal`.
    pub fn with_refusal(name: &'static str, limit_bytes: u64, refusal: Refusal) -> Self {
        Self::build(name, limit_bytes, refusal, None)
    }

    /// Makes a budget without a limit, which only counts.
    pub fn unbounded(name: &'static str) -> Self {
        Self::new(name, u64::MAX)
    }

    /// Makes a budget that is a part of this one: its leases count here too, in steps of 64 KiB.
    #[must_use]
    pub fn part(&self, name: &'static str, limit_bytes: u64, refusal: Refusal) -> Self {
        Self::build(name, limit_bytes, refusal, Some(self.clone()))
    }

    fn build(name: &'static str, limit_bytes: u64, refusal: Refusal, whole: Option<Self>) -> Self {
        Self(Arc::new(Inner {
            name,
            limit_bytes: i64::try_from(limit_bytes).unwrap_or(i64::MAX),
            used_bytes: AtomicI64::new(0),
            peak_bytes: AtomicI64::new(0),
            refusal,
            whole,
        }))
    }

    /// Takes `bytes` from the budget until the lease is dropped.
    ///
    /// # Errors
    /// [`crate::ErrorKind::Limit`], or the kind of the [`Refusal`], when less than `bytes` is left.
    pub fn lease(&self, bytes: u64) -> Result<Lease> {
        let mut lease = Lease { budget: self.clone(), bytes: 0 };
        lease.grow(bytes)?;
        Ok(lease)
    }

    fn take(&self, bytes: i64) -> Result<()> {
        let inner = &*self.0;
        // One atomic step: if a rejected lease were counted for a moment, smaller leases that fit would be
        // rejected by other threads meanwhile.
        let add = |used: i64| used.checked_add(bytes).filter(|after| *after <= inner.limit_bytes);
        let previous = inner.used_bytes.try_update(Ordering::Relaxed, Ordering::Relaxed, add);
        let before = previous.map_err(|used| inner.exceeded(used, bytes))?;
        if let Some(whole) = &inner.whole {
            let steps = steps_between(before, before + bytes);
            if steps > 0
                && let Err(refused) = whole.take(steps)
            {
                // Other threads may have changed the usage meanwhile, so the rollback can cross a different number of steps.
                let now = inner.used_bytes.fetch_sub(bytes, Ordering::Relaxed);
                whole.add(steps + steps_between(now, now - bytes));
                return Err(refused);
            }
        }
        inner.peak_bytes.fetch_max(before + bytes, Ordering::Relaxed);
        Ok(())
    }

    /// Adds `bytes`, which may be negative, without checking the limit.
    fn add(&self, bytes: i64) {
        if bytes == 0 {
            return;
        }
        let before = self.0.used_bytes.fetch_add(bytes, Ordering::Relaxed);
        if let Some(whole) = &self.0.whole {
            whole.add(steps_between(before, before + bytes));
        }
    }

    /// Bytes currently leased.
    pub fn used_bytes(&self) -> u64 {
        u64::try_from(self.0.used_bytes.load(Ordering::Relaxed)).unwrap_or(0)
    }

    /// Maximum of [`ByteBudget::used_bytes`] so far.
    pub fn peak_bytes(&self) -> u64 {
        self.0.peak_bytes.load(Ordering::Relaxed).unsigned_abs()
    }

    /// Lets [`ByteBudget::peak_bytes`] begin again at the current use.
    pub fn reset_peak(&self) {
        self.0.peak_bytes.store(self.0.used_bytes.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    /// The limit in bytes.
    pub fn limit_bytes(&self) -> u64 {
        self.0.limit_bytes.unsigned_abs()
    }
}

impl Inner {
    fn exceeded(&self, used: i64, more: i64) -> Error {
        let name = self.name;
        let limit = self.limit_bytes;
        let Refusal { kind, advice } = self.refusal;
        let separator = if advice.is_empty() { "" } else { "; " };
        let text = format!(
            "{name} memory limit exceeded: {used} bytes in use, {more} more requested, limit {limit} \
             bytes{separator}{advice}"
        );
        Error::new(kind, text)
    }
}

/// Bytes that a nested budget takes from its parent (or returns, if negative) when its usage changes from `before` to `after`. The results
/// for all changes add up to the current usage, rounded up to [`STEP_BYTES`].
fn steps_between(before: i64, after: i64) -> i64 {
    let rounded = |bytes: i64| bytes.saturating_add(STEP_BYTES - 1).div_euclid(STEP_BYTES) * STEP_BYTES;
    rounded(after) - rounded(before)
}

/// Bytes taken from a [`ByteBudget`]. Dropping the lease returns them.
#[derive(Debug)]
pub struct Lease {
    budget: ByteBudget,
    bytes: u64,
}

impl Lease {
    /// Size of the lease.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Takes `more` bytes from the budget.
    ///
    /// # Errors
    /// The errors of [`ByteBudget::lease`]; the lease then keeps its size.
    pub fn grow(&mut self, more: u64) -> Result<()> {
        self.budget.take(i64::try_from(more).unwrap_or(i64::MAX))?;
        self.bytes += more;
        Ok(())
    }

    /// Returns `less` bytes to the budget, at most the whole lease.
    pub fn shrink(&mut self, less: u64) {
        let less = less.min(self.bytes);
        // The cast is safe: a lease never exceeds the limit, which is an `i64`.
        self.budget.add(-(less as i64));
        self.bytes -= less;
    }

    /// Grows or shrinks the lease to `bytes`.
    ///
    /// # Errors
    /// The errors of [`ByteBudget::lease`]; the lease then keeps its size.
    pub fn resize(&mut self, bytes: u64) -> Result<()> {
        match bytes.checked_sub(self.bytes) {
            Some(more) => self.grow(more),
            None => {
                self.shrink(self.bytes - bytes);
                Ok(())
            }
        }
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.shrink(self.bytes);
    }
}

#[cfg(test)]
mod tests;
