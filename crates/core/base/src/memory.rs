//! Memory that this process may use: that of its container (control group), or of the host.

/// Used if neither control groups nor the host tell, in bytes.
const UNKNOWN_BYTES: u64 = 4 << 30;

/// Bytes of memory that this process may use.
pub fn available_bytes() -> u64 {
    crate::platform::memory_limit_bytes().unwrap_or(UNKNOWN_BYTES)
}
