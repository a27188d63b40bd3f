//! The documents which say that a server has left its directory for an object store (`docs/internals/format/document.md`).

use anyhow::Result;
use bucket::Bucket;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tenant_state::{Documents, Edit, StateKind};

const MARKER: &str = "target";
/// Content of a node's document of [`StateKind::OlderBlocks`] when the bucket has all its blocks.
const NO_OLDER_BLOCKS: &[u8] = b"{}";

/// The first and last time of the missing rows in Unix nanoseconds, by the name of their signal.
pub type Ranges = BTreeMap<&'static str, [i64; 2]>;

/// The record in a local storage that says where its data goes.
#[derive(Serialize, Deserialize)]
pub struct Marker {
    /// Address of the object store.
    pub target: String,
    /// The node's name when the copy began. It names the document of [`StateKind::OlderBlocks`], because a container gets a new name on
    /// each start.
    pub node: String,
    /// When the object store had all the data, in Unix nanoseconds; `None` until then.
    pub finished_ns: Option<i64>,
    /// Whether a restore has added the documents. Adding them again would bring back what users have deleted since.
    #[serde(default)]
    pub has_documents: bool,
}

pub async fn read(local: &Bucket) -> Result<Option<Marker>> {
    let Some(document) = Documents::open(local, StateKind::MoveMarker).read(MARKER).await? else {
        return Ok(None);
    };
    Ok(Some(serde_json::from_slice(&document.content)?))
}

pub async fn write(local: &Bucket, marker: &Marker) -> Result<()> {
    let documents = Documents::open(local, StateKind::MoveMarker);
    let content = serde_json::to_vec(marker)?;
    documents.update(MARKER, |_| Ok(Edit::Replace(content.clone(), ()))).await?;
    Ok(())
}

/// Records in both storages that `node` begins to add the blocks of `local` to `bucket`, or continues to.
pub async fn begin_copy(local: &Bucket, bucket: &Bucket, node: &str, ranges: &Ranges) -> Result<Marker> {
    let target = bucket.address().to_owned();
    let has_documents =
        read(local).await?.is_some_and(|earlier| earlier.target == target && earlier.has_documents);
    let marker = Marker { target, node: node.to_owned(), finished_ns: None, has_documents };
    write(local, &marker).await?;
    publish(bucket, node, ranges).await?;
    Ok(marker)
}

/// Records which rows of `node` the bucket lacks, so that no backup counts as complete without them.
pub async fn publish(bucket: &Bucket, node: &str, ranges: &Ranges) -> Result<()> {
    let content = serde_json::to_vec(ranges)?;
    // The name of a single server may contain characters that are not allowed in that of an object.
    let name = node.replace(['/', '#'], "-");
    let documents = Documents::open(bucket, StateKind::OlderBlocks);
    Ok(documents.update(&name, |_| Ok(Edit::Replace(content.clone(), ()))).await?)
}

/// Records that all blocks of `local` are in `bucket`, if a server had started to add them.
pub async fn finish_copy(local: &Bucket, bucket: &Bucket) -> Result<()> {
    let Some(marker) = read(local).await?.filter(|marker| marker.target == bucket.address()) else {
        return Ok(());
    };
    publish(bucket, &marker.node, &Ranges::new()).await?;
    write(local, &Marker { finished_ns: Some(bucket.clock().now_ns()), ..marker }).await
}

/// Whether a node has said that its disk has rows which `bucket` lacks.
pub async fn has_missing_rows(bucket: &Bucket) -> Result<bool> {
    let documents = Documents::open(bucket, StateKind::OlderBlocks);
    for name in documents.versions("").await?.into_keys() {
        if documents.read(&name).await?.is_some_and(|document| document.content != NO_OLDER_BLOCKS) {
            return Ok(true);
        }
    }
    Ok(false)
}
