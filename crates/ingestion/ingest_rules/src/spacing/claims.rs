//! Lets the nodes of a cluster agree on the timestamps of identical log lines.
//!
//! A message has three little-endian numbers of eight bytes for each line: the hash of the row, its time, and the id of the line.
//! The answer has the same form, with the times that the lines get.

use super::{LineSpacer, Place, with_times};
use base::{Error, Result};
use foldhash::HashMap;
use model::{Batch, BoxFuture, Tenant};
use std::collections::VecDeque;

/// Claims in one message. The table is locked while a node answers it.
const MESSAGE_CLAIMS_MAX: usize = 10_000;

/// The nodes that hold the cluster-wide tables.
pub trait SharedTimes: Send + Sync {
    /// Passes `message` through [`crate::TenantRules::answer_claims`] on the nodes of `tenant`. `local` answers for this node.
    fn relay<'a>(
        &'a self,
        tenant: &'a Tenant,
        message: Vec<u8>,
        local: &'a (dyn Fn(&[u8]) -> Result<Vec<u8>> + Sync),
    ) -> BoxFuture<'a, Result<Vec<u8>>>;
}

/// A line's request for a `Place`: its row hash and desired timestamp.
#[derive(Clone, Copy, Debug)]
pub struct Claim {
    pub place: Place,
    /// The id of the line. It is the same in a retry.
    pub line: u64,
}

fn encode(claims: &[Claim]) -> Vec<u8> {
    let numbers = claims.iter().flat_map(|claim| [claim.place.0, claim.place.1 as u64, claim.line]);
    numbers.flat_map(u64::to_le_bytes).collect()
}

fn decode(message: &[u8]) -> Result<Vec<Claim>> {
    let (numbers, odd_bytes) = message.as_chunks::<8>();
    let (claims, odd_numbers) = numbers.as_chunks::<3>();
    if !odd_bytes.is_empty() || !odd_numbers.is_empty() || claims.len() > MESSAGE_CLAIMS_MAX {
        return Err(Error::corrupt("another node sent a damaged message with times of log lines"));
    }
    let claims = claims.iter().map(|claim| claim.map(u64::from_le_bytes));
    Ok(claims.map(|[row, ts_ns, line]| Claim { place: (row, ts_ns as i64), line }).collect())
}

impl LineSpacer {
    /// Grants a timestamp from this node's table to each claim in `message`, and returns the encoded answer.
    pub fn answer(&self, message: &[u8], now_ns: i64) -> Result<Vec<u8>> {
        let mut claims = decode(message)?;
        let [_, coarse] = &self.tables;
        let mut table = coarse.lock();
        for claim in &mut claims {
            table.expire(now_ns);
            claim.place.1 = table.grant(*claim);
        }
        drop(table);
        Ok(encode(&claims))
    }

    /// Moves the lines of `batch` to the times that the cluster grants to their `claims`. The streams keep their positions.
    pub async fn settle(&self, batch: Batch, claims: &[Claim]) -> Result<Batch> {
        let Some(shared) = &self.shared else { return Ok(batch) };
        let now_ns = batch.received_ns();
        let mut granted = Vec::new();
        let local = |message: &[u8]| self.answer(message, now_ns);
        for part in claims.chunks(MESSAGE_CLAIMS_MAX) {
            granted.extend(decode(&shared.relay(batch.tenant(), encode(part), &local).await?)?);
        }
        Ok(self.with_granted_times(batch, claims, &granted))
    }

    /// Returns `batch` with the timestamps in `granted`, which has one answer for each of the `claims`. Rows
    /// are matched by content hash and timestamp instead of position, because some may have left the batch
    /// since the rules ran.
    fn with_granted_times(&self, batch: Batch, claims: &[Claim], granted: &[Claim]) -> Batch {
        let pairs = || claims.iter().zip(granted).map(|(claim, granted)| (claim.place, granted.place.1));
        let contested = pairs().filter(|(place, ts_ns)| place.1 != *ts_ns);
        // For each place at which some claim has moved, the granted timestamps of all its claims, in the
        // order of the rows.
        let mut times_ns: HashMap<Place, VecDeque<i64>> =
            contested.map(|(place, _)| (place, VecDeque::new())).collect();
        if times_ns.is_empty() {
            return batch;
        }
        for (place, ts_ns) in pairs() {
            times_ns.entry(place).and_modify(|times_ns| times_ns.push_back(ts_ns));
        }
        with_times(&batch, |_, labels, row| {
            let granted_ns = times_ns.get_mut(&(self.for_stream(&batch, labels).content(row), row.ts_ns));
            granted_ns.and_then(VecDeque::pop_front).unwrap_or(row.ts_ns)
        })
    }
}
