//! Limit on the memory that a request takes while it is decoded.
//!
//! An empty protobuf message takes two bytes in a request and about a hundred in memory, and attributes of a resource are
//! copied for each of its scopes. So a small request can be made to fill the memory. Decoders therefore count what they
//! allocate against a budget that grows with the length of the request. Real requests stay far below it.
//!
//! A caller covers that memory in one of two ways. It reserves the most that a request may take, or it runs the decoders in
//! [`with_memory`], which leases what they take. The second way admits larger requests, and more at a time.

use crate::error::WireError;
use base::Lease;
use std::cell::{Cell, RefCell};

/// Maximum memory, in bytes, that one byte of a request may take once decoded.
pub const DECODED_BYTES_PER_BYTE: usize = 16;

/// Memory that any request may take, however short it is.
const DECODED_BYTES_MIN: usize = 4 << 20;

/// A lease grows when it is this far behind. All threads share its budget, so growing it for each item would cause contention.
const LEASE_STEP_BYTES: u64 = 64 << 10;

/// A budget passes its use on to the lease in whole steps of this size, so that most lines need no access to the thread's account.
const CHARGE_STEP_BYTES: usize = 4 << 10;

thread_local! {
    /// Present while this thread runs [`with_memory`]. Decoders never wait, so all that they take belongs to one request.
    static ACCOUNT: RefCell<Option<Account>> = const { RefCell::new(None) };
}

/// The memory that decompression and decoding of one request have taken.
struct Account {
    lease: Lease,
    bytes: u64,
    bytes_max: u64,
    is_refused: bool,
}

impl Account {
    fn add(&mut self, bytes: u64) -> Result<(), WireError> {
        self.bytes = self.bytes.saturating_add(bytes);
        if self.bytes - self.lease.bytes() < LEASE_STEP_BYTES {
            return Ok(());
        }
        self.is_refused =
            self.is_refused || self.bytes > self.bytes_max || self.lease.resize(self.bytes).is_err();
        if self.is_refused { Err(WireError::too_large("no memory is left for decoding")) } else { Ok(()) }
    }
}

/// Returns the lease of this thread, also when a decoder panics.
struct AccountGuard;

impl Drop for AccountGuard {
    fn drop(&mut self) {
        ACCOUNT.set(None);
    }
}

/// Decoding has stopped for lack of memory.
#[derive(Debug)]
pub struct MemoryRefused {
    /// Memory that it needed up to then.
    pub needed_bytes: u64,
}

/// Runs `decode`, and meanwhile grows the empty `lease` by the memory that decompression and decoders take. Calls must not be nested.
///
/// # Errors
/// They need more than `bytes_max`, or more than the budget of `lease` has left.
pub fn with_memory<T>(lease: Lease, bytes_max: u64, decode: impl FnOnce() -> T) -> Result<T, MemoryRefused> {
    ACCOUNT.set(Some(Account { lease, bytes: 0, bytes_max, is_refused: false }));
    let _guard = AccountGuard;
    let decoded = decode();
    match ACCOUNT.take() {
        Some(account) if account.is_refused => Err(MemoryRefused { needed_bytes: account.bytes }),
        _ => Ok(decoded),
    }
}

/// Adds `bytes` to the lease of [`with_memory`], if there is one.
///
/// # Errors
/// [`base::ErrorKind::Limit`] when the lease cannot grow.
#[inline]
pub(crate) fn charge(bytes: usize) -> Result<(), WireError> {
    ACCOUNT.with_borrow_mut(|account| account.as_mut().map_or(Ok(()), |account| account.add(bytes as u64)))
}

/// Memory that is left for decoding one request.
#[derive(Debug)]
pub struct DecodeBudget {
    body_len: usize,
    limit_bytes: usize,
    left_bytes: Cell<usize>,
}

impl DecodeBudget {
    /// Makes the budget for a body of `body_len` bytes.
    pub fn new(body_len: usize) -> Self {
        let limit_bytes = body_len.saturating_mul(DECODED_BYTES_PER_BYTE).max(DECODED_BYTES_MIN);
        Self { body_len, limit_bytes, left_bytes: Cell::new(limit_bytes) }
    }

    /// Takes `bytes` for memory that is held until the request is decoded.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] when less is left.
    #[inline]
    pub fn take(&self, bytes: usize) -> Result<(), WireError> {
        let left = self.left_bytes.get().checked_sub(bytes).ok_or_else(|| self.used_up())?;
        self.left_bytes.set(left);
        let used_bytes = self.limit_bytes - left;
        let steps = used_bytes / CHARGE_STEP_BYTES - (used_bytes - bytes) / CHARGE_STEP_BYTES;
        if steps == 0 { Ok(()) } else { charge(steps * CHARGE_STEP_BYTES) }
    }

    #[cold]
    fn used_up(&self) -> WireError {
        WireError::too_large(format!(
            "a body of {} bytes would take more than {} bytes when it is decoded: send fewer or less empty items at once",
            self.body_len, self.limit_bytes
        ))
    }

    /// Appends `item` to `list` and charges its size to the budget.
    ///
    /// # Errors
    /// The errors of [`DecodeBudget::take`].
    pub fn push<T>(&self, list: &mut Vec<T>, item: T) -> Result<(), WireError> {
        self.take(size_of::<T>())?;
        list.push(item);
        Ok(())
    }
}
