//! Identity of a cluster: its bucket, and a name where the operator gave one.
//!
//! All nodes of a cluster store blocks in one bucket. The object `cluster/id` in it has a random id, which nodes compare
//! with each message. So two clusters stay apart when addresses are used again, and nodes with separate buckets, whose
//! blocks would be missing in each other's answers, learn what is wrong.
//!
//! A copy of a bucket has the same id. So a starting node also leaves a mark there, which the others look for. The formats are
//! described in `docs/format/cluster.md`.

mod home;

use base::{Error, ErrorKind, Result};
use bucket::Bucket;
use home::Home;
use model::BoxFuture;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::time::Duration;

/// Name of the object with the id.
const OBJECT: &str = "cluster/id";
/// Prefix of the marks of starting nodes.
const MARKS: &str = "cluster/marks";
/// Time after which a mark is looked for once more. Shared directories can show a new file late.
const SECOND_LOOK_AFTER: Duration = Duration::from_secs(1);
/// Time that the bucket has for a mark. A node starts also while it does not answer.
const MARK_TIMEOUT: Duration = Duration::from_secs(5);
/// How a cluster moves, as a part of messages.
const MOVE: &str =
    "to move to another place, stop all nodes, copy all objects, and start all nodes with the new place";
/// First field of the object.
const FORMAT: &str = "trefoil cluster";

/// Identity of a cluster, as one node knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// `memberlist.cluster_label` of the node.
    label: String,
    /// Id of the bucket; `None` until the bucket has answered.
    id: Option<String>,
    /// Address of the bucket, for messages.
    bucket: String,
    /// Content of this node's mark in the bucket, while it looks for others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    mark: Option<String>,
    /// Whether this node has created the id.
    #[serde(skip)]
    is_new: bool,
    /// The cluster that the data directory of this node belongs to.
    #[serde(skip)]
    home: Option<Home>,
}

/// Content of the object.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct IdObject {
    format: String,
    version: u32,
    id: String,
    label: String,
}

impl Identity {
    /// The identity of a node whose bucket has not answered yet.
    pub fn new(bucket: &Bucket, label: &str) -> Self {
        let bucket = bucket.address().to_owned();
        Self { label: label.to_owned(), id: None, bucket, mark: None, is_new: false, home: None }
    }

    /// Refuses other buckets than the first one that was used with the data directory `directory`.
    pub fn with_home(self, directory: &Path) -> Self {
        Self { home: Some(Home::open(directory)), ..self }
    }

    /// Whether the bucket has answered.
    pub fn is_complete(&self) -> bool {
        self.id.is_some()
    }

    /// Whether this node is the first one of the cluster.
    pub fn is_new(&self) -> bool {
        self.is_new
    }

    /// Reads the id of the bucket. It stays unknown if there is none yet.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] when the bucket belongs to another cluster; [`ErrorKind::Unavailable`] when it does not
    /// answer.
    pub fn read(self, bucket: &Bucket) -> BoxFuture<'_, Result<Self>> {
        Box::pin(async move {
            match IdObject::read(bucket).await? {
                Some(object) => self.with(object),
                None => {
                    self.home.iter().try_for_each(|home| home.check(None, &self.bucket))?;
                    Ok(self)
                }
            }
        })
    }

    /// Reads the id of the bucket. The first node of a cluster creates it.
    ///
    /// # Errors
    /// Errors of [`Identity::read`].
    pub fn complete(self, bucket: &Bucket) -> BoxFuture<'_, Result<Self>> {
        Box::pin(async move {
            let mut identity = self.read(bucket).await?;
            if identity.is_complete() {
                return Ok(identity);
            }
            let object = IdObject {
                format: FORMAT.to_owned(),
                version: 1,
                id: format!("{:032x}", rand::random::<u128>()),
                label: identity.label.clone(),
            };
            identity.is_new = bucket.create(OBJECT, object.encode()?.into()).await?;
            if identity.is_new { identity.with(object) } else { identity.read(bucket).await }
        })
    }

    fn with(mut self, object: IdObject) -> Result<Self> {
        if differ(&self.label, &object.label) {
            return Err(Error::new(
                ErrorKind::Conflict,
                format!(
                    "{} belongs to the cluster {:?}, but memberlist.cluster_label is {:?}; give each cluster its own bucket or \
                     its own common.storage.object_store.storage_prefix",
                    self.bucket, object.label, self.label
                ),
            ));
        }
        if let Some(home) = &mut self.home {
            home.check(Some(&object.id), &self.bucket)?;
            home.note(&object.id, &self.bucket);
        }
        self.id = Some(object.id);
        Ok(self)
    }

    /// Writes a mark to the bucket, by which others see that the node `own_name` uses the same one. Without an answer of the bucket there
    /// is none.
    pub fn with_mark<'a>(mut self, bucket: &'a Bucket, own_name: &'a str) -> BoxFuture<'a, Self> {
        Box::pin(async move {
            let (name, content) = (mark_name(own_name), format!("{:032x}", rand::random::<u128>()));
            let writing = async {
                bucket.delete(&name).await?;
                bucket.create(&name, content.clone().into()).await
            };
            if let Ok(Ok(true)) = tokio::time::timeout(MARK_TIMEOUT, writing).await {
                self.mark = Some(content);
            }
            self
        })
    }

    /// Removes the mark.
    pub fn without_mark<'a>(mut self, bucket: &'a Bucket, own_name: &'a str) -> BoxFuture<'a, Self> {
        Box::pin(async move {
            if self.mark.take().is_some() {
                // The next start replaces a mark that stays.
                let _ = tokio::time::timeout(MARK_TIMEOUT, bucket.delete(&mark_name(own_name))).await;
            }
            self
        })
    }

    /// Checks that this node's bucket has an id, because that of the node `other_name` has one.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] with the way to correct it.
    pub fn check_existence(&self, own_name: &str, other: &Self, other_name: &str) -> Result<()> {
        if self.is_complete() { Ok(()) } else { Err(self.different_places(own_name, other, other_name)) }
    }

    /// Checks that the mark of the node `other_name` is in this node's bucket.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] with the way to correct it.
    pub fn check_mark<'a>(
        &'a self,
        own_name: &'a str,
        other: &'a Self,
        other_name: &'a str,
        bucket: &'a Bucket,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let Some(mark) = &other.mark else { return Ok(()) };
            for is_last in [false, true] {
                match bucket.get(&mark_name(other_name)).await {
                    Ok(found) if found == mark => return Ok(()),
                    // Only an answer can show that the buckets differ.
                    Err(error) if error.kind() != ErrorKind::Missing => return Ok(()),
                    _ if is_last => {}
                    _ => tokio::time::sleep(SECOND_LOOK_AFTER).await,
                }
            }
            Err(self.different_places(own_name, other, other_name))
        })
    }

    fn different_places(&self, own_name: &str, other: &Self, other_name: &str) -> Error {
        let text = format!(
            "node {other_name:?} stores blocks in {} and node {own_name:?} in {}, which are different places; nodes of a cluster need \
             the same common.storage; {MOVE}",
            other.bucket, self.bucket
        );
        Error::new(ErrorKind::Conflict, text)
    }

    /// Checks that the nodes `own_name` and `other_name` belong to the same cluster.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] with the reason and the way to correct it.
    pub fn check(&self, own_name: &str, other: &Self, other_name: &str) -> Result<()> {
        if differ(&self.label, &other.label) {
            let text = format!(
                "node {other_name:?} belongs to the cluster {:?} and node {own_name:?} to {:?}; correct \
                 memberlist.cluster_label or memberlist.join_members",
                other.label, self.label
            );
            return Err(Error::new(ErrorKind::Conflict, text));
        }
        match (&self.id, &other.id) {
            (Some(own_id), Some(other_id)) if own_id != other_id => {
                Err(self.different_places(own_name, other, other_name))
            }
            _ => Ok(()),
        }
    }
}

/// Whether both labels are given and not the same.
fn differ(a: &str, b: &str) -> bool {
    !a.is_empty() && !b.is_empty() && a != b
}

fn mark_name(node: &str) -> String {
    format!("{MARKS}/{node}")
}

impl IdObject {
    /// The object in `bucket`; `None` if there is none.
    async fn read(bucket: &Bucket) -> Result<Option<Self>> {
        match bucket.get(OBJECT).await {
            Ok(bytes) => Self::decode(&bytes).map(Some),
            Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn encode(&self) -> Result<Vec<u8>> {
        serde_json::to_vec(self).map_err(|e| Error::bug("cannot write the id of the cluster").with_source(e))
    }

    fn decode(bytes: &[u8]) -> Result<Self> {
        let object: Self = serde_json::from_slice(bytes)
            .map_err(|e| Error::corrupt(format!("the object {OBJECT} is damaged")).with_source(e))?;
        match object.version {
            1 if object.format == FORMAT => Ok(object),
            1 => Err(Error::corrupt(format!("the object {OBJECT} has the format {:?}", object.format))),
            version => Err(Error::invalid(format!(
                "the object {OBJECT} has version {version}, which is newer than this program; update it"
            ))),
        }
    }
}

#[cfg(test)]
mod tests;
