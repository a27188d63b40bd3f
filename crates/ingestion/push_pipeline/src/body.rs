//! The memory of pushes. All bodies and their decoded rows share one budget.

use crate::context::PushContext;
use crate::headroom;
use base::{ByteBudget, Lease};
use bytes::Bytes;
use http::StatusCode;
use wire::decode_budget::{DECODED_BYTES_PER_BYTE, MemoryRefused, with_memory};
use wire::port::{BodyFormat, PushError};

/// Text of the response, 503, when the budget is used up. Clients repeat the push.
const BUSY_TEXT: &str = "The server cannot accept more requests at this time.";

/// One decompressed body may use at most the budget divided by this number.
const BODIES_AT_ONCE: u64 = 4;

/// Bodies as received may use at most the budget divided by this number. The rest is reserved for their decoded rows: if new bodies could
/// use it all, no push in a burst could ever finish.
const SENT_SHARE: u64 = 2;

/// While pushes use no more than the budget divided by this number, the memory usage of the process is not checked.
const UNCHECKED_SHARE: u64 = 16;

/// Body of a push with its part of the budget.
pub struct PushBody {
    /// The body as sent.
    pub bytes: Bytes,
    /// Returns its bytes to the budget when it is dropped.
    pub lease: BodyLease,
}

/// Part of the budget for bodies.
pub struct BodyLease {
    lease: Lease,
    budget: ByteBudget,
    /// Bytes that another lease holds for the same push.
    sibling_bytes: u64,
    /// Memory limit of the whole process.
    process_bytes_max: u64,
}

impl BodyLease {
    /// Makes an empty lease.
    ///
    /// # Errors
    /// 503 when the budget is used up.
    pub fn new(context: &PushContext) -> Result<Self, PushError> {
        let budget = context.memory().clone();
        let lease = budget.lease(0).map_err(|_| busy())?;
        Ok(Self { lease, budget, sibling_bytes: 0, process_bytes_max: context.parts().process_bytes_max })
    }

    /// Creates a second, empty lease for the same push. If the two leases together can never fit, the push gets a 413, so that it is not
    /// retried in vain.
    pub fn sibling(&self) -> Result<Self, PushError> {
        let lease = self.budget.lease(0).map_err(|_| busy())?;
        Ok(Self { lease, budget: self.budget.clone(), sibling_bytes: self.lease.bytes(), ..*self })
    }

    /// Grows the lease to `bytes`, the size of the body as it was sent.
    ///
    /// # Errors
    /// 413 for a body that can never fit, 503 while other pushes take too much of the budget.
    pub fn reserve_body(&mut self, bytes: u64) -> Result<(), PushError> {
        let Some(more) = bytes.checked_sub(self.lease.bytes()).filter(|more| *more > 0) else {
            return Ok(());
        };
        let share_bytes = self.budget.limit_bytes() / SENT_SHARE;
        if bytes > share_bytes {
            return Err(never_fits(bytes, share_bytes));
        }
        let all_bytes = self.budget.used_bytes() + more;
        // The memory of the process is not checked for the only push in progress. Otherwise a process whose memory never shrinks
        // would reject every push.
        let is_burst = all_bytes > bytes && all_bytes > self.budget.limit_bytes() / UNCHECKED_SHARE;
        if all_bytes > share_bytes || (is_burst && !headroom::fits(all_bytes, self.process_bytes_max)) {
            return Err(busy());
        }
        self.grow(more)
    }

    /// Maximum size of the body after decompression.
    pub fn decompressed_bytes_max(&self) -> u64 {
        self.budget.limit_bytes() / BODIES_AT_ONCE
    }

    /// Takes `bytes` more from the budget.
    ///
    /// # Errors
    /// 413 when the whole budget is too small, 503 when it has fewer left.
    pub fn grow(&mut self, bytes: u64) -> Result<(), PushError> {
        let needed_bytes = (self.lease.bytes() + self.sibling_bytes).saturating_add(bytes);
        if needed_bytes > self.budget.limit_bytes() {
            return Err(never_fits(needed_bytes, self.budget.limit_bytes()));
        }
        self.lease.grow(bytes).map_err(|_| busy())
    }

    /// Runs `decode`, and meanwhile takes the memory of decompression and decoders from the budget.
    ///
    /// # Errors
    /// The errors of `decode`. 413 for a push that needs more than one may take, 503 when the budget is used up.
    pub fn decode<T>(&self, decode: impl FnOnce() -> Result<T, PushError>) -> Result<T, PushError> {
        // If a push could take the whole budget, other pushes would stop it before it is known never to fit, and its sender
        // would retry for ever.
        let share_bytes = self.budget.limit_bytes() - self.decompressed_bytes_max();
        let held_bytes = self.lease.bytes() + self.sibling_bytes;
        let bytes_max = share_bytes.saturating_sub(held_bytes);
        let lease = self.budget.lease(0).map_err(|_| busy())?;
        match with_memory(lease, bytes_max, decode) {
            Ok(decoded) => decoded,
            Err(MemoryRefused { needed_bytes }) if needed_bytes > bytes_max => {
                Err(never_fits(held_bytes.saturating_add(needed_bytes), share_bytes))
            }
            Err(_) => Err(busy()),
        }
    }

    /// Decompresses `body`, up to `bytes_max`, and reserves the most memory that decoding the whole message can take.
    ///
    /// # Errors
    /// 400 for a damaged body, 413 for one that is too large, 503 when the budget is used up.
    pub fn unpack(&mut self, format: &BodyFormat, body: &Bytes, bytes_max: u64) -> Result<Bytes, PushError> {
        let bytes_per_byte = DECODED_BYTES_PER_BYTE as u64;
        let left_bytes = self.budget.limit_bytes().saturating_sub(self.lease.bytes());
        let message = format.unpack(body, bytes_max.min(left_bytes / bytes_per_byte))?;
        self.grow(message.len() as u64 * bytes_per_byte)?;
        Ok(message)
    }

    /// Resizes the lease to `body_bytes` plus `row_bytes`, the size of the decoded rows. This releases the
    /// memory that was reserved for decoding.
    ///
    /// # Errors
    /// The errors of [`BodyLease::grow`].
    pub fn hold_rows(&mut self, body_bytes: u64, row_bytes: u64) -> Result<(), PushError> {
        let needed_bytes = body_bytes + row_bytes;
        self.lease.shrink(self.lease.bytes().saturating_sub(needed_bytes));
        self.grow(needed_bytes - self.lease.bytes())
    }
}

fn busy() -> PushError {
    PushError::new(StatusCode::SERVICE_UNAVAILABLE, BUSY_TEXT)
}

fn never_fits(bytes: u64, limit_bytes: u64) -> PushError {
    let text = format!(
        "the push needs at least {bytes} bytes of memory, more than the {limit_bytes} bytes that one may take; send smaller batches, \
         give the server more memory, or raise distributor.max_inflight_bytes"
    );
    PushError::new(StatusCode::PAYLOAD_TOO_LARGE, text)
}

/// The body of a push that arrived in one piece, such as a packet.
///
/// # Errors
/// 503 when the budget is used up.
pub fn complete(context: &PushContext, bytes: Bytes) -> Result<PushBody, PushError> {
    let mut lease = BodyLease::new(context)?;
    lease.reserve_body(bytes.len() as u64)?;
    Ok(PushBody { bytes, lease })
}
