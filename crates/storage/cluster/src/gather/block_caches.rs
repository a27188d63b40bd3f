//! Shares blocks between the disk caches of nodes. The writer of a new block copies it to one more node, and
//! a node that cannot reach the bucket asks its peers for the ranges that it needs. Neither costs a request
//! to the bucket.

use super::message::{take_header, with_header};
use super::others::{first_answer, sharing_members};
use crate::member::{Member, Role, State};
use crate::transport::{Request, Service, Transport};
use crate::view::ViewReceiver;
use base::{Error, Result};
use bucket::{Bucket, PeerCaches};
use bytes::Bytes;
use model::BoxFuture;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::timeout;

/// Name of the operation that reads a range of a block from the disk cache.
const READ_CACHE: &str = "read_cache";
/// Name of the operation that writes a range of a block to the disk cache.
const FILL_CACHE: &str = "fill_cache";

/// Suffix of block names. No other objects are shared.
const BLOCK_ENDING: &str = ".block";
/// Longest range in a message.
const RANGE_BYTES_MAX: u64 = 32 << 20;
/// Bytes of a block that are copied with one request.
const COPY_BYTES: usize = 16 * bucket::page::PAGE_BYTES;
/// Timeout for reading or writing one range on another node.
const RANGE_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout for copying a block, including the wait for a free slot.
const COPY_TIMEOUT: Duration = Duration::from_secs(60);
/// Maximum number of blocks that are copied at the same time.
const PARALLEL_COPIES: usize = 4;
/// Maximum number of nodes that are tried in sequence until one accepts the copy.
const RECEIVERS_MAX: usize = 2;

/// Header of both requests. In [`FILL_CACHE`] the bytes of the range follow.
#[derive(Serialize, Deserialize)]
struct BlockRange {
    name: String,
    range: Range<u64>,
    /// Size of the block; 0 in [`READ_CACHE`].
    block_bytes: u64,
}

impl BlockRange {
    /// Decodes a request into its header and the bytes after the header.
    fn decode(body: &[u8]) -> Result<(Self, &[u8])> {
        let (header, bytes): (Self, _) = take_header(body)?;
        let Self { name, range, .. } = &header;
        let is_bounded = range.end.checked_sub(range.start).is_some_and(|length| length <= RANGE_BYTES_MAX);
        if !name.ends_with(BLOCK_ENDING) || !is_bounded {
            return Err(Error::invalid(format!(
                "{range:?} of {name:?} is no range of a block with at most {RANGE_BYTES_MAX} bytes"
            )));
        }
        Ok((header, bytes))
    }
}

/// Lets `bucket` use the disk caches of the nodes in `view`. Returns the services through which those nodes
/// use this node's cache.
pub fn share_block_caches(
    bucket: &Bucket,
    transport: Arc<dyn Transport>,
    view: ViewReceiver,
) -> [(&'static str, Arc<dyn Service>); 2] {
    bucket.set_peer_caches(Arc::new(BlockCaches {
        transport,
        view,
        turns: Arc::new(Semaphore::new(PARALLEL_COPIES)),
    }));
    [(READ_CACHE, Arc::new(ReadService(bucket.clone()))), (FILL_CACHE, Arc::new(FillService(bucket.clone())))]
}

#[derive(Clone)]
struct BlockCaches {
    transport: Arc<dyn Transport>,
    view: ViewReceiver,
    turns: Arc<Semaphore>,
}

impl fmt::Debug for BlockCaches {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("BlockCaches")
    }
}

impl BlockCaches {
    /// Returns the nodes that can receive a copy, best first. Ingesters, which keep their disks, and nodes in
    /// another zone are preferred.
    fn receivers(&self) -> Vec<Arc<Member>> {
        let view = self.view.borrow().clone();
        let own_zone = view.member(view.own_name()).map(|own| &own.member.zone);
        let mut members = sharing_members(&view);
        members.retain(|member| member.state == State::Active && !member.read_only);
        members
            .sort_by_key(|member| (!member.roles.contains(&Role::Ingester), Some(&member.zone) == own_zone));
        members.truncate(RECEIVERS_MAX);
        members
    }

    async fn copy(&self, bucket: &Bucket, name: &str, block_bytes: u64) {
        let _turn = self.turns.acquire().await;
        for receiver in self.receivers() {
            match self.copy_to(&receiver, bucket, name, block_bytes).await {
                Ok(()) => return,
                Err(error) => {
                    tracing::debug!(block = name, node = %receiver.name, %error, "cannot copy a block to another cache");
                }
            }
        }
    }

    async fn copy_to(&self, receiver: &Member, bucket: &Bucket, name: &str, block_bytes: u64) -> Result<()> {
        for start in (0..block_bytes).step_by(COPY_BYTES) {
            let range = start..block_bytes.min(start + COPY_BYTES as u64);
            let bytes = bucket.get_cached(name, range.clone()).await?;
            let body = with_header(&BlockRange { name: name.to_owned(), range, block_bytes }, &bytes)?;
            self.transport
                .send(&receiver.address, Request { operation: FILL_CACHE, body, timeout: RANGE_TIMEOUT })
                .await?;
        }
        Ok(())
    }
}

impl PeerCaches for BlockCaches {
    fn read<'a>(&'a self, name: &'a str, range: Range<u64>) -> BoxFuture<'a, Option<Bytes>> {
        Box::pin(async move {
            name.ends_with(BLOCK_ENDING).then_some(())?;
            let body = with_header(&BlockRange { name: name.to_owned(), range, block_bytes: 0 }, &[]).ok()?;
            let view = self.view.borrow().clone();
            first_answer(
                &*self.transport,
                &view,
                Request { operation: READ_CACHE, body, timeout: RANGE_TIMEOUT },
            )
            .await
        })
    }

    fn spread(&self, bucket: &Bucket, name: &str, object_bytes: u64) {
        let caches = self.clone();
        let bucket = bucket.clone();
        let name = name.to_owned();
        base::task::spawn_job("cache_copy", async move {
            if timeout(COPY_TIMEOUT, caches.copy(&bucket, &name, object_bytes)).await.is_err() {
                tracing::debug!(
                    block = name,
                    "copying a block to another cache takes longer than {COPY_TIMEOUT:?}"
                );
            }
        });
    }
}

struct ReadService(Bucket);

impl Service for ReadService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let (BlockRange { name, range, .. }, _) = BlockRange::decode(&body)?;
            self.0.get_cached(&name, range).await
        })
    }
}

struct FillService(Bucket);

impl Service for FillService {
    fn answer(&self, body: Bytes, _timeout: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(async move {
            let (BlockRange { name, range, block_bytes }, bytes) = BlockRange::decode(&body)?;
            self.0
                .put_cached(&name, block_bytes, range.start, body.slice_ref(bytes))
                .await
                .map(|()| Bytes::new())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_bounded_ranges_of_blocks_are_passed_on() {
        let is_accepted = |name: &str, start, end| {
            let header = BlockRange { name: name.to_owned(), range: start..end, block_bytes: 0 };
            BlockRange::decode(&with_header(&header, &[]).unwrap()).is_ok()
        };
        assert!(is_accepted("a/logs/day/1.block", 5, 5 + RANGE_BYTES_MAX));
        assert!(!is_accepted("a/logs/day/1.block", 5, 6 + RANGE_BYTES_MAX));
        assert!(!is_accepted("a/logs/day/1.block", 5, 4));
        assert!(!is_accepted("cluster/id", 0, 1));
    }
}
