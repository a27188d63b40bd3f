//! Nodes fill their local copies from each other while the bucket is unavailable.
//!
//! A local copy is stale if its node was down, or if only that node has lost access to the bucket. Without this exchange, the node would
//! store data that a new rule masks, accept a revoked token, and show deleted rows.

use super::background::Parts;
use super::copy::DocumentCopy;
use super::listing::{Listing, object_name};
use super::{Documents, Versions, decode, newest_versions};
use crate::StateKind;
use crate::kind::DocumentUsage;
use base::{Error, Result};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use bucket::Bucket;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

/// No further document is added to a response once its objects have this size. The next request gets the
/// rest.
const ANSWER_BYTES_MAX: u64 = 8 << 20;

/// Minimum time between two exchanges for documents that nodes follow. `OTHERS_PAUSE` applies to the other
/// documents.
const FOLLOWED_PAUSE: Duration = Duration::from_secs(1);
const OTHERS_PAUSE: Duration = Duration::from_secs(10);

/// The other nodes of a cluster.
pub trait Peers: Send + Sync {
    /// Passes `request` to [`answer_peer`] on some nodes, and returns the answers that arrive in time.
    fn ask(&self, request: Bytes) -> BoxFuture<'_, Vec<Bytes>>;
}

#[derive(Serialize, Deserialize)]
struct Request {
    folder: String,
    /// The documents in the sender's copy.
    versions: Versions,
}

#[derive(Default, Serialize, Deserialize)]
struct Answer {
    /// Whether the requester has all documents of the folder once it has stored `newer`.
    is_complete: bool,
    newer: Vec<NewerDocument>,
}

#[derive(Serialize, Deserialize)]
struct NewerDocument {
    name: String,
    /// The oldest version that is needed to read the newest one.
    first_version: u64,
    /// The objects that the sender of the request lacks, in base64 by version.
    objects: BTreeMap<u64, String>,
}

/// Sets the `peers` that all documents of `bucket` are fetched from during an outage. Only the first call has an effect.
pub fn set_peers(bucket: &Bucket, peers: Box<dyn Peers>) {
    let _ = Parts::of(bucket).peers.set(peers);
}

/// Returns the document versions that this node's local copy of `bucket` has and the sender of `request`
/// lacks.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a request that cannot be read, and errors of the disk.
pub fn answer_peer<'a>(bucket: &'a Bucket, request: &'a [u8]) -> BoxFuture<'a, Result<Bytes>> {
    Box::pin(async move {
        let Request { folder, versions } = serde_json::from_slice(request)
            .map_err(|error| Error::invalid("cannot read a request for documents").with_source(error))?;
        // A newer release may have kinds that this one lacks.
        let kind = StateKind::ALL.iter().find(|kind| kind.folder() == Some(&folder));
        let documents = kind.map(|kind| Documents::open(bucket, *kind));
        match documents.as_ref().and_then(Documents::copy) {
            Some(copy) => encode(&newer_documents(&copy, &versions).await?),
            None => encode(&Answer::default()),
        }
    })
}

async fn newer_documents(copy: &DocumentCopy<'_>, known: &Versions) -> Result<Answer> {
    let mut answer = Answer { is_complete: copy.is_complete().await, newer: Vec::new() };
    let mut bytes = 0;
    for (name, listing) in copy.list("").await? {
        let known_version = known.get(&name).copied().unwrap_or(0);
        if listing.newest() <= known_version {
            continue;
        }
        if bytes >= ANSWER_BYTES_MAX {
            answer.is_complete = false;
            break;
        }
        bytes += listing.sizes.range(known_version + 1..).map(|(_, bytes)| bytes).sum::<u64>();
        match newer_document(copy, name, &listing, known_version).await {
            Ok(document) => answer.newer.push(document),
            // The document has just been replaced.
            Err(_) => answer.is_complete = false,
        }
    }
    Ok(answer)
}

async fn newer_document(
    copy: &DocumentCopy<'_>,
    name: String,
    listing: &Listing,
    known_version: u64,
) -> Result<NewerDocument> {
    let mut objects = BTreeMap::new();
    for (version, _) in listing.sizes.range(known_version + 1..) {
        let object = copy.bucket.get(&object_name(&name, *version)).await?;
        objects.insert(*version, BASE64_STANDARD.encode(object));
    }
    let first_version = listing.sizes.keys().next().copied().unwrap_or_default();
    Ok(NewerDocument { name, first_version, objects })
}

impl Documents {
    /// Updates `copy` with newer documents from some peers, unless it was updated a moment ago. Concurrent callers share one
    /// exchange.
    pub(crate) fn catch_up_with_peers<'a>(&'a self, copy: &'a DocumentCopy<'a>) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let Some(peers) = Parts::of(&self.root).peers.get() else { return };
            let pause = match self.usage {
                DocumentUsage::Followed | DocumentUsage::Urgent => FOLLOWED_PAUSE,
                DocumentUsage::Bulky | DocumentUsage::Unannounced => OTHERS_PAUSE,
            };
            let mut exchanged_at = self.part.exchanged_at.lock().await;
            if exchanged_at.is_some_and(|at| at.elapsed() < pause) {
                return;
            }
            if let Err(error) = self.exchange_with(&**peers, copy).await {
                tracing::debug!(%error, folder = self.bucket.prefix(), "cannot copy the documents of a peer");
            }
            *exchanged_at = Some(Instant::now());
        })
    }

    async fn exchange_with(&self, peers: &dyn Peers, copy: &DocumentCopy<'_>) -> Result<()> {
        let discards = self.part.discards.load(Ordering::Relaxed);
        let folder = self.kind.folder().unwrap_or_default().to_owned();
        let request = Request { folder, versions: newest_versions(copy.list("").await?) };
        let mut is_complete = false;
        let mut outcome = Ok(());
        for answer in peers.ask(encode(&request)?).await {
            let kept = self.keep_answer(copy, &answer).await;
            is_complete |= matches!(kept, Ok(true));
            outcome = outcome.and(kept.map(drop));
        }
        // This comes last, because from then on readers assume that a document which the copy lacks does not exist.
        if is_complete {
            copy.set_complete(discards).await?;
        }
        outcome
    }

    /// Stores the documents of a peer's `answer` in `copy`. Returns whether the copy has all documents now.
    async fn keep_answer(&self, copy: &DocumentCopy<'_>, answer: &[u8]) -> Result<bool> {
        let Answer { is_complete, newer } = serde_json::from_slice(answer)
            .map_err(|error| Error::corrupt("cannot read the documents of a peer").with_source(error))?;
        let mut outcome = Ok(is_complete);
        for NewerDocument { name, first_version, objects } in newer {
            let intact = |(version, text): (u64, String)| {
                let object = Bytes::from(BASE64_STANDARD.decode(text).ok()?);
                decode(object.clone()).is_ok().then_some((version, object))
            };
            let kept = match objects.into_iter().map(intact).collect::<Option<BTreeMap<_, _>>>() {
                Some(objects) => copy.keep(&name, first_version, &objects).await,
                None => Err(self.corrupt(&name, "the copy of a peer is damaged")),
            };
            outcome = kept.and(outcome);
        }
        outcome
    }
}

fn encode(message: &impl Serialize) -> Result<Bytes> {
    let json = serde_json::to_vec(message);
    json.map(Bytes::from).map_err(|error| Error::bug("a message for a peer has no JSON").with_source(error))
}
