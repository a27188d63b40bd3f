//! Identity of a cluster: its bucket, and a name where the operator gave one.
//!
//! All nodes of a cluster store blocks in one bucket. The object `cluster/id` in it has a random id, which
//! nodes compare in each message. This keeps two clusters apart when addresses are reused. It also gives a
//! clear error to nodes with separate buckets, whose blocks would be missing from each other's query results.
//!
//! A copy of a bucket has the same id. So a starting node also leaves a mark there, which the others look for. Each node also notes
//! the id on its disk, so that it can join without the bucket, and put back an id that the bucket has lost. The formats are
//! described in `docs/internals/format/cluster.md`.

mod facts;
mod home;
mod place;
pub mod presence;
mod secret;
mod single_server;

pub use secret::StoredSecret;
pub use single_server::SingleServerClaim;

use crate::installation::start::decide;
use crate::installation::{DiskFacts, Refusal, Start};
use base::{Error, ErrorKind, Result};
use bucket::{Bucket, RepairKind};
use home::Home;
use model::BoxFuture;
use place::Place;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::time::Duration;

/// Name of the object with the id.
const OBJECT: &str = "cluster/id";
/// Name of the object by which a restore marks a storage as a copy. It has the id of the original (`docs/internals/format/backup.md`).
pub const RESTORED_COPY: &str = "cluster/restored-copy";
/// Prefix of the marks of starting nodes.
const MARKS: &str = "cluster/marks";
/// Delay before a missing mark is read a second time. Shared directories can show a new file late.
const SECOND_LOOK_AFTER: Duration = Duration::from_secs(1);
/// Timeout for writing or deleting a mark. A node also starts while the bucket does not answer.
const MARK_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for reading the mark of another node, which is waiting for the response.
const LOOK_TIMEOUT: Duration = Duration::from_secs(2);
/// Advice in error messages on how to move a cluster to another bucket.
const MOVE: &str = "to move to another bucket, name the present one in trefoil.previous_storage";
/// Advice in error messages on how to get the old id of a cluster back.
const RESET: &str = "if the bucket is the same and has got a new id after it lost the old one, stop the nodes that have started since, \
                     and delete their cluster.json and the object cluster/id";
/// First field of the object.
const FORMAT: &str = "trefoil cluster";

/// Identity of a cluster, as one node knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// `memberlist.cluster_label` of the node.
    label: String,
    /// Id of the cluster; `None` until the disk, the bucket or a member has reported it.
    id: Option<String>,
    #[serde(flatten)]
    place: Place,
    /// Content of this node's mark in the bucket, while it looks for others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    mark: Option<String>,
    /// Whether this node has created the id.
    #[serde(skip)]
    is_new: bool,
    /// Whether the bucket had the id when it was read last.
    #[serde(skip)]
    is_stored: bool,
    /// The decision when the bucket was read last.
    #[serde(skip)]
    decision: Option<Start>,
    /// The decision with which [`Identity::complete`] has first succeeded.
    #[serde(skip)]
    start: Option<Start>,
    #[serde(skip)]
    is_single_server: bool,
    #[serde(skip)]
    disk: DiskFacts,
    /// Whether [`Identity::complete`] has succeeded.
    #[serde(skip)]
    is_complete: bool,
    /// Names of the keys with which this node connects to others.
    #[serde(skip)]
    keys: Vec<String>,
    /// The secret that the cluster keeps in its bucket; `None` if this node does not use it.
    #[serde(skip)]
    secret: Option<StoredSecret>,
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
        Self { label: label.to_owned(), place: Place::of(bucket), ..Self::default() }
    }

    /// Adopts the id that the data directory `directory` has recorded for this bucket. Later checks reject a
    /// bucket with another id.
    pub fn with_home(self, directory: &Path) -> Self {
        let home = Home::open(directory);
        Self { id: home.id_at(&self.place).map(str::to_owned), home: Some(home), ..self }
    }

    /// Sets the state of the data directory, which decides the standing.
    pub fn with_disk(self, disk: DiskFacts) -> Self {
        Self { disk, ..self }
    }

    /// Sets the names of the keys with which this node connects to others.
    pub fn with_keys(self, keys: Vec<String>) -> Self {
        Self { keys, ..self }
    }

    /// Whether the bucket has confirmed the id.
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// The id, if the bucket has confirmed it.
    pub fn confirmed_id(&self) -> Option<String> {
        self.id.clone().filter(|_| self.is_complete)
    }

    /// The way in which this process has started, if the bucket has confirmed the id.
    pub fn start(&self) -> Option<Start> {
        self.start
    }

    /// Whether the disk, the bucket or a member has reported the id.
    pub fn has_id(&self) -> bool {
        self.id.is_some()
    }

    /// Whether this node is the first one of the cluster.
    pub fn is_new(&self) -> bool {
        self.is_new
    }

    /// Whether the data directory has been part of a cluster.
    pub fn was_member(&self) -> bool {
        self.home.as_ref().is_some_and(Home::is_noted)
    }

    /// Addresses that other members had when this node last saw any.
    pub fn last_addresses(&self) -> &[String] {
        self.home.as_ref().map_or(&[], |home| home.addresses_at(&self.place))
    }

    /// Replaces [`Identity::last_addresses`], also on the disk.
    pub fn note_addresses(&mut self, addresses: Vec<String>) {
        if let Some(home) = &mut self.home {
            home.note_addresses(addresses);
        }
    }

    /// Reads the id in the bucket, if there is one, and decides the start.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] when the bucket belongs to another cluster; [`ErrorKind::Unavailable`] when it does not
    /// answer.
    pub fn read(mut self, bucket: &Bucket) -> BoxFuture<'_, Result<Self>> {
        Box::pin(async move {
            let object = bucket.unless_away(Box::pin(IdObject::read(bucket))).await?;
            let facts = self.gather(bucket, object.as_ref()).await?;
            let decision = decide(&facts);
            match decision {
                Start::Join(_) | Start::First => self.id = facts.stored_id,
                Start::FollowRestore(_) => self.id = facts.home_id,
                // A member may still report the id, so this refusal waits until something is to be written.
                Start::Refuse(Refusal::Elsewhere) => {}
                Start::Refuse(refusal) => return Err(self.refuse(refusal, object.as_ref())),
                Start::PutBack(_) | Start::Adopt => {}
            }
            self.is_stored = object.is_some();
            self.decision = Some(decision);
            Ok(self)
        })
    }

    /// Makes sure that the bucket has the id: puts back one that this node knows. The first node of a cluster creates it. Also puts
    /// back the stored secret, if this node uses it.
    ///
    /// # Errors
    /// Errors of [`Identity::read`].
    pub fn complete(self, bucket: &Bucket) -> BoxFuture<'_, Result<Self>> {
        Box::pin(async move {
            let mut identity = self.read(bucket).await?;
            if !identity.is_stored {
                identity = identity.store(bucket).await?;
            }
            if let (Some(home), Some(id)) = (&mut identity.home, &identity.id) {
                home.note(id, &identity.place, identity.secret.clone());
            }
            if let Some(secret) = &identity.secret {
                secret.put_back(bucket).await?;
            }
            if identity.is_stored && !identity.is_complete {
                identity.is_complete = true;
                identity.start = identity.decision;
            }
            Ok(identity)
        })
    }

    async fn store(mut self, bucket: &Bucket) -> Result<Self> {
        self.check_may_write()?;
        let id = self.id.clone().unwrap_or_else(|| format!("{:032x}", rand::random::<u128>()));
        let object = IdObject { format: FORMAT.to_owned(), version: 1, id, label: self.label.clone() };
        if !bucket.unless_away(bucket.create(OBJECT, object.encode()?.into())).await? {
            return self.read(bucket).await;
        }
        self.is_new |= self.id.is_none();
        if matches!(self.decision, Some(Start::PutBack(_))) {
            bucket.note_repair(RepairKind::Cluster, OBJECT);
        }
        Ok(Self { id: Some(object.id), is_stored: true, ..self })
    }

    /// Fails if the last read has found that the bucket is not this node's.
    fn check_may_write(&self) -> Result<()> {
        match self.decision {
            Some(Start::Refuse(refusal)) => Err(self.refuse(refusal, None)),
            _ => Ok(()),
        }
    }

    /// Adopts the id of the member `other` if this node has none and both use the same bucket: `other` has
    /// seen this node's mark, or has the same bucket address. The id is checked when the bucket answers.
    pub fn learn(&mut self, other: &Self, has_seen_mark: bool) {
        if self.id.is_none() && (has_seen_mark || self.place.may_be(&other.place)) {
            self.id.clone_from(&other.id);
        }
    }

    /// Takes the id in a presence record of the bucket if this node has none.
    pub fn learn_from_record(&mut self, record: &presence::Record) {
        self.id = self.id.take().or_else(|| record.id.clone());
    }

    /// Writes a mark to the bucket, by which other nodes can verify that the node `own_name` uses the same
    /// bucket. If the write fails, the identity has no mark.
    pub fn with_mark<'a>(mut self, bucket: &'a Bucket, own_name: &'a str) -> BoxFuture<'a, Self> {
        Box::pin(async move {
            let name = mark_name(own_name);
            let content = format!("{:032x}", rand::random::<u128>());
            let writing = async {
                bucket.delete(&name).await?;
                bucket.create(&name, content.clone().into()).await
            };
            if let Ok(Ok(true)) =
                tokio::time::timeout(MARK_TIMEOUT, bucket.unless_away(Box::pin(writing))).await
            {
                self.mark = Some(content);
            }
            self
        })
    }

    /// Removes the mark.
    pub fn without_mark<'a>(mut self, bucket: &'a Bucket, own_name: &'a str) -> BoxFuture<'a, Self> {
        Box::pin(async move {
            if self.mark.take().is_some() {
                // A failure is harmless, because the next start replaces a leftover mark.
                let name = mark_name(own_name);
                let _ = tokio::time::timeout(MARK_TIMEOUT, bucket.unless_away(bucket.delete(&name))).await;
            }
            self
        })
    }

    /// Fails if the node `other_name` knows a cluster id and this node does not, which shows that they use
    /// different buckets.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] with instructions for the operator.
    pub fn check_existence(&self, own_name: &str, other: &Self, other_name: &str) -> Result<()> {
        match (&self.id, &other.id) {
            (None, Some(_)) => Err(self.different_places(own_name, other, other_name)),
            _ => Ok(()),
        }
    }

    /// Checks that the mark of the node `other_name` is in this node's bucket. Returns whether it was seen there.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] with instructions for the operator.
    pub fn check_mark<'a>(
        &'a self,
        own_name: &'a str,
        other: &'a Self,
        other_name: &'a str,
        bucket: &'a Bucket,
    ) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            let Some(mark) = &other.mark else { return Ok(false) };
            let name = mark_name(other_name);
            for is_last in [false, true] {
                match tokio::time::timeout(LOOK_TIMEOUT, bucket.get(&name)).await {
                    Ok(Ok(found)) if found == mark => return Ok(true),
                    // A failed or timed-out read does not show that the buckets differ.
                    Ok(Err(error)) if error.kind() != ErrorKind::Missing => return Ok(false),
                    Err(_) => return Ok(false),
                    _ if is_last => {}
                    _ => tokio::time::sleep(SECOND_LOOK_AFTER).await,
                }
            }
            Err(self.different_places(own_name, other, other_name))
        })
    }

    fn different_places(&self, own_name: &str, other: &Self, other_name: &str) -> Error {
        let place = &self.place;
        let other_place = &other.place;
        let text = if place.may_be(other_place) {
            format!(
                "the nodes {other_name:?} and {own_name:?} both name {place}, but have not found the same objects there, as happens with \
                 local directories of two hosts; nodes of a cluster need the same common.storage; {MOVE}; {RESET}"
            )
        } else {
            format!(
                "node {other_name:?} stores blocks in {other_place} and node {own_name:?} in {place}, which are different places; nodes of \
                 a cluster need the same common.storage; {MOVE}"
            )
        };
        Error::new(ErrorKind::Conflict, text)
    }

    /// Checks that the nodes `own_name` and `other_name` belong to the same cluster.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] with the reason and instructions for the operator.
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

/// The id of the installation in `bucket`. `None` if no server has stored one, or if its object is damaged.
///
/// # Errors
/// Errors of the bucket.
pub fn stored_id(bucket: &Bucket) -> BoxFuture<'_, Result<Option<String>>> {
    Box::pin(async move {
        match IdObject::read(bucket).await {
            Err(error) if error.kind() == ErrorKind::Corrupt => Ok(None),
            read => Ok(read?.map(|object| object.id)),
        }
    })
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
