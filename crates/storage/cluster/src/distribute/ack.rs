//! Encoding of acknowledgements. The number of rejected streams comes first. Each stream then has its
//! position, a code for the reason, and two numbers that belong to the reason. All are varints.

use base::{Error, Result};
use bytes::Bytes;
use model::append::UsedBy;
use model::{Ack, RejectReason, RejectedStream, varint};

const STREAM_LIMIT: u64 = 1;
const STREAM_RATE: u64 = 2;
/// The second number in a stream limit's encoding if the limit is an owner's, not the tenant's.
const OWNER_LIMIT: u64 = 4;
/// The second number that marks late deltas.
const LATE_DELTAS: u64 = 5;
/// The second number of a tenant's stream limit holds two values. Its remainder after division by this constant says who has
/// used up the limit, and the quotient is their number of streams.
const USERS: u64 = 8;

fn encode_used_by(used_by: UsedBy) -> u64 {
    let (user, streams) = match used_by {
        UsedBy::All => (0, 0),
        UsedBy::Holder(streams) => (1, streams),
        UsedBy::FirstOwner(streams) => (2, streams),
        UsedBy::SecondOwner(streams) => (3, streams),
    };
    streams.saturating_mul(USERS).saturating_add(user)
}

fn decode_used_by(number: u64) -> UsedBy {
    let streams = number / USERS;
    match number % USERS {
        1 => UsedBy::Holder(streams),
        2 => UsedBy::FirstOwner(streams),
        3 => UsedBy::SecondOwner(streams),
        _ => UsedBy::All,
    }
}

/// Encodes `ack`.
pub fn encode(ack: &Ack) -> Bytes {
    let mut out = Vec::new();
    varint::put(&mut out, ack.rejected.len() as u64);
    for RejectedStream { stream, reason } in &ack.rejected {
        varint::put(&mut out, *stream as u64);
        match reason {
            RejectReason::StreamLimit { limit, used_by } => [STREAM_LIMIT, *limit, encode_used_by(*used_by)],
            RejectReason::OwnerLimit { limit } => [STREAM_LIMIT, *limit, OWNER_LIMIT],
            RejectReason::LateDeltas { rows } => [STREAM_LIMIT, *rows, LATE_DELTAS],
            RejectReason::StreamRate { limit_bytes, requested_bytes } => {
                [STREAM_RATE, *limit_bytes, *requested_bytes]
            }
        }
        .into_iter()
        .for_each(|number| varint::put(&mut out, number));
    }
    out.into()
}

/// Decodes what [`encode`] made.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode(mut bytes: &[u8]) -> Result<Ack> {
    let corrupt = || Error::corrupt("another node sent a damaged acknowledgement");
    let count = varint::take(&mut bytes).ok_or_else(corrupt)?;
    let mut rejected = Vec::new();
    for _ in 0..count {
        let mut take = || varint::take(&mut bytes).ok_or_else(corrupt);
        let stream = usize::try_from(take()?).map_err(|_| corrupt())?;
        let reason = match [take()?, take()?, take()?] {
            [STREAM_LIMIT, limit, OWNER_LIMIT] => RejectReason::OwnerLimit { limit },
            [STREAM_LIMIT, rows, LATE_DELTAS] => RejectReason::LateDeltas { rows },
            [STREAM_LIMIT, limit, used_by] => {
                RejectReason::StreamLimit { limit, used_by: decode_used_by(used_by) }
            }
            [STREAM_RATE, limit_bytes, requested_bytes] => {
                RejectReason::StreamRate { limit_bytes, requested_bytes }
            }
            _ => return Err(corrupt()),
        };
        rejected.push(RejectedStream { stream, reason });
    }
    if bytes.is_empty() { Ok(Ack { rejected }) } else { Err(corrupt()) }
}
