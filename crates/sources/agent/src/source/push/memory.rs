//! The memory budget that all push ports share.
//!
//! A push reserves memory before it allocates it. Its `Reservation` is resized at each step: while the body
//! arrives (`read`), for decompression (`unpack`) and for decoding (`hold_decoded`). A push that can never
//! fit is rejected with 413. If it only has to wait for other pushes, it is rejected with 503.

use super::unavailable;
use agent_config::AgentLimitsConfig;
use axum::body::{Body, Bytes, HttpBody as _};
use axum::http::StatusCode;
use base::{Error, Result};
use futures_util::StreamExt as _;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use wire::decode_budget::DECODED_BYTES_PER_BYTE;
use wire::port::{BodyFormat, MessageFormat, PushError};

/// Maximum size of a body as it is sent, and after decompression.
const BODY_BYTES_MAX: u64 = 32 << 20;
const MESSAGE_BYTES_MAX: u64 = 128 << 20;
/// Largest default budget. More would not make pushes faster, and the agent shares its host with the programs that it serves.
const DEFAULT_BYTES_MAX: u64 = 256 << 20;
/// Longest pause within a body. A client that stalls would otherwise keep its part of the budget.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// Quarters of the budget that may be in use while a body is still arriving. If new bodies could take all of
/// it, no push of a burst would have room to finish.
const BODY_QUARTERS: u64 = 3;
/// Factor by which the room for a decompressed message grows until the message fits.
const GROWTH: u64 = 4;
/// Memory for each entry and each pair of metadata of a decoded push in Loki's JSON.
const JSON_ITEM_BYTES: u64 = 96;

/// Sizes of a budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PushLimits {
    /// Budget for all pushes together.
    shared_bytes: u64,
    /// Limit for a single push. If it exceeds `shared_bytes`, pushes that large are accepted one at a time.
    single_bytes: u64,
}

impl PushLimits {
    /// The limits that `config` sets in a container or on a host with `available_bytes`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for more than 100 percent.
    pub fn new(config: &AgentLimitsConfig, available_bytes: u64) -> Result<Self> {
        let fixed = |bytes| Ok(Self { shared_bytes: bytes, single_bytes: bytes });
        match (config.max_inflight_bytes.0, u64::from(config.max_inflight_percent)) {
            (_, percent @ 101..) => Err(Error::invalid(format!(
                "limits_config.max_inflight_percent is {percent}; the maximum is 100"
            ))),
            (0, 0) => Ok(Self {
                shared_bytes: (available_bytes / 2).min(DEFAULT_BYTES_MAX),
                single_bytes: available_bytes / 2,
            }),
            (0, percent) => fixed(available_bytes / 100 * percent),
            (bytes, _) => fixed(bytes),
        }
    }

    /// Returns how much of the shared budget a push of `bytes` uses. The charge for a huge push is capped, so
    /// that it leaves room for small pushes but not for a second huge one.
    fn charge(self, bytes: u64) -> u64 {
        if self.single_bytes > self.shared_bytes { bytes.min(self.shared_bytes / 8 * 5) } else { bytes }
    }
}

/// The budget. Cloning shares it, and its limits can change while pushes hold parts of it.
#[derive(Clone, Debug)]
pub struct PushMemory(Arc<Mutex<Usage>>);

#[derive(Debug)]
struct Usage {
    limits: PushLimits,
    used_bytes: u64,
    /// Numbers of pushes that were rejected with 503 and with 413.
    busy: u64,
    too_large: u64,
}

impl Default for PushMemory {
    /// A budget without a limit.
    fn default() -> Self {
        let limits = PushLimits { shared_bytes: u64::MAX, single_bytes: u64::MAX };
        Self(Arc::new(Mutex::new(Usage { limits, used_bytes: 0, busy: 0, too_large: 0 })))
    }
}

impl PushMemory {
    pub fn set_limits(&self, limits: PushLimits) {
        self.0.lock().limits = limits;
    }

    /// An empty reservation for one push.
    pub fn reservation(&self) -> Reservation {
        Reservation { memory: self.clone(), charged_bytes: 0 }
    }

    /// Metrics in Prometheus' text format.
    pub fn metrics(&self) -> String {
        let Usage { limits: PushLimits { shared_bytes, .. }, used_bytes, busy, too_large } = *self.0.lock();
        format!(
            "# HELP trefoil_agent_push_memory_bytes Memory that pushes in progress have reserved.\n\
             # TYPE trefoil_agent_push_memory_bytes gauge\n\
             trefoil_agent_push_memory_bytes {used_bytes}\n\
             # HELP trefoil_agent_push_memory_limit_bytes Memory budget of all push ports.\n\
             # TYPE trefoil_agent_push_memory_limit_bytes gauge\n\
             trefoil_agent_push_memory_limit_bytes {shared_bytes}\n\
             # HELP trefoil_agent_push_rejected_total Pushes that did not fit into the memory budget.\n\
             # TYPE trefoil_agent_push_rejected_total counter\n\
             trefoil_agent_push_rejected_total{{reason=\"busy\"}} {busy}\n\
             trefoil_agent_push_rejected_total{{reason=\"too_large\"}} {too_large}\n"
        )
    }
}

/// The part of the budget that one push holds. Dropping returns it.
#[derive(Debug)]
pub struct Reservation {
    memory: PushMemory,
    charged_bytes: u64,
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.memory.0.lock().used_bytes -= self.charged_bytes;
    }
}

type PushResult<T> = std::result::Result<T, PushError>;

impl Reservation {
    /// Resizes the reservation to `bytes`, the total memory that the push needs from now on.
    ///
    /// # Errors
    /// 413 if that can never fit, 503 while other pushes hold too much.
    pub fn hold(&mut self, bytes: u64) -> PushResult<()> {
        self.hold_within(bytes, 4)
    }

    /// Resizes the reservation to `bytes`. While other pushes hold memory, the total may fill only `quarters` quarters of the
    /// budget.
    fn hold_within(&mut self, bytes: u64, quarters: u64) -> PushResult<()> {
        let mut usage = self.memory.0.lock();
        let limits @ PushLimits { shared_bytes, single_bytes } = usage.limits;
        if bytes > single_bytes {
            usage.too_large += 1;
            return Err(too_large(format!(
                "the push needs {bytes} bytes of memory, more than the {single_bytes} bytes that one may take; send smaller batches, \
                 give the agent more memory, or raise limits_config.max_inflight_bytes"
            )));
        }
        let charge = limits.charge(bytes);
        let of_others = usage.used_bytes - self.charged_bytes;
        if charge > self.charged_bytes
            && of_others > 0
            && of_others.saturating_add(charge) > shared_bytes / 4 * quarters
        {
            usage.busy += 1;
            return Err(unavailable(&format!(
                "other pushes hold {of_others} of the agent's {shared_bytes} bytes for pushes; send this one again later, or raise \
                 limits_config.max_inflight_bytes"
            )));
        }
        (usage.used_bytes, self.charged_bytes) = (of_others + charge, charge);
        Ok(())
    }

    /// The part of the budget that other pushes leave.
    fn free_bytes(&self) -> u64 {
        let usage = self.memory.0.lock();
        usage.limits.shared_bytes.saturating_sub(usage.used_bytes - self.charged_bytes)
    }

    /// Reads `body`. Memory is reserved as bytes arrive, so a `Content-Length` alone reserves nothing.
    ///
    /// # Errors
    /// The errors of [`Reservation::hold`]; 413 for more than [`BODY_BYTES_MAX`]; 503 for a body that stalls or breaks off.
    pub async fn read(&mut self, body: Body) -> PushResult<Bytes> {
        let announced = body.size_hint().exact().unwrap_or(0);
        let mut bytes = Vec::new();
        let mut stream = body.into_data_stream();
        let mut length = 0;
        let mut refusal = None;
        while length <= BODY_BYTES_MAX {
            let part = match tokio::time::timeout(IDLE_TIMEOUT, stream.next()).await {
                Ok(None) => return refusal.map_or_else(|| Ok(Bytes::from(bytes)), Err),
                Ok(Some(Ok(part))) => part,
                Ok(Some(Err(error))) => {
                    return Err(unavailable(&format!("the body cannot be read: {error}")));
                }
                Err(_) => {
                    return Err(unavailable(&format!(
                        "no part of the body has arrived for {IDLE_TIMEOUT:?}"
                    )));
                }
            };
            length += part.len() as u64;
            // The rest of a rejected body is read and discarded, because a client that is still sending would
            // not see the response.
            if refusal.is_some() {
                continue;
            }
            // The buffer grows by doubling, but not beyond the announced length.
            let capacity = if announced > 0 {
                length.next_power_of_two().min(announced.max(length))
            } else {
                length.next_power_of_two()
            };
            refusal = self.hold_within(capacity, BODY_QUARTERS).err();
            if refusal.is_some() {
                bytes = Vec::new();
                self.hold(0)?;
            } else {
                bytes.reserve_exact(capacity as usize - bytes.len());
                bytes.extend_from_slice(&part);
            }
        }
        let length = announced.max(length);
        Err(too_large(format!(
            "a body of {length} bytes is larger than the maximum of {BODY_BYTES_MAX}; send smaller batches"
        )))
    }

    /// Decompresses `body`, and leaves the reservation as large as the message.
    ///
    /// # Errors
    /// The errors of [`Reservation::hold`] and [`BodyFormat::unpack`].
    pub fn unpack(&mut self, format: &BodyFormat, body: Bytes) -> PushResult<Bytes> {
        if format.compression.is_none() && format.message != MessageFormat::LokiProto {
            return self.hold(body.len() as u64).map(|()| body);
        }
        let body_bytes = body.len() as u64;
        // Only half of the remaining limit is usable, because a growing buffer briefly exists twice.
        let fitting_bytes = self.memory.0.lock().limits.single_bytes.saturating_sub(body_bytes) / 2;
        let mut guess_bytes = body_bytes.max(16 << 10) * GROWTH;
        let mut room_bytes = 0;
        loop {
            // The decompressed size is unknown in advance, so each attempt allows more room. The guess is
            // capped at the free memory, so that one that is too high does not cause a 503. The cap is
            // dropped once the free memory is at most a quarter more than the previous attempt had.
            guess_bytes = guess_bytes.saturating_mul(GROWTH);
            let free_bytes = self.free_bytes().saturating_sub(body_bytes) / 2;
            let tried_bytes = if free_bytes > room_bytes + room_bytes / 4 {
                guess_bytes.min(free_bytes)
            } else {
                guess_bytes
            };
            room_bytes = tried_bytes.min(fitting_bytes).min(MESSAGE_BYTES_MAX);
            self.hold(body_bytes + 2 * room_bytes)?;
            match format.unpack(&body, room_bytes) {
                Err(error)
                    if error.status == StatusCode::PAYLOAD_TOO_LARGE && room_bytes < MESSAGE_BYTES_MAX =>
                {
                    if room_bytes == fitting_bytes {
                        // This exceeds the limit of a single push on purpose, so that `hold` returns the error for that limit.
                        self.hold(body_bytes + 2 * (room_bytes + 1))?;
                    }
                }
                unpacked => {
                    drop(body);
                    return unpacked.and_then(|message| self.hold(message.len() as u64).map(|()| message));
                }
            }
        }
    }

    /// Reserves the peak memory for decoding `message`, and returns that size.
    ///
    /// # Errors
    /// The errors of [`Reservation::hold`].
    pub fn hold_decoded(&mut self, format: &MessageFormat, message: &[u8]) -> PushResult<u64> {
        let bytes = message.len() as u64;
        let most = bytes * DECODED_BYTES_PER_BYTE as u64;
        let decoded_bytes = match format {
            // Series are decoded one at a time, and the request that is built from them reserves memory as it
            // grows.
            MessageFormat::RemoteWriteV1 | MessageFormat::RemoteWriteV2 => bytes,
            MessageFormat::LokiJson => {
                // Each entry has a `[`, and each metadata pair has a `:`, so this is an upper bound.
                let items = memchr::memchr2_iter(b'[', b':', message).count() as u64;
                most.min(bytes + items * JSON_ITEM_BYTES)
            }
            _ => most,
        };
        self.hold(bytes + decoded_bytes).map(|()| bytes + decoded_bytes)
    }
}

fn too_large(text: String) -> PushError {
    PushError::new(StatusCode::PAYLOAD_TOO_LARGE, text)
}

#[cfg(test)]
mod tests;
