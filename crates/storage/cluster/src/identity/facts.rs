//! Gathers the facts that decide a start, and words its refusals.

use super::home::Home;
use super::{IdObject, Identity, RESET, RESTORED_COPY, differ};
use crate::installation::Refusal;
use crate::installation::start::{Content, Facts};
use base::{Error, ErrorKind, Result};
use bucket::Bucket;

impl Identity {
    /// Returns the facts about this process and `bucket`, whose id is in `object`. A restart needs no further request.
    pub(super) async fn gather(&self, bucket: &Bucket, object: Option<&IdObject>) -> Result<Facts> {
        let home_id = self.home.as_ref().and_then(Home::id);
        let is_restored_home = match home_id {
            Some(id) if object.is_none() => is_restored_from(bucket, id).await?,
            _ => false,
        };
        let is_restart = !self.disk.is_new && object.is_some_and(|object| self.disk.owns(&object.id));
        let content =
            if is_restart || self.is_complete { Content::Blocks } else { content_of(bucket).await? };
        let home_here = self.home.as_ref().filter(|home| home.id_at(&self.place).is_some());
        let is_directory = bucket.local_directory().is_some();
        Ok(Facts {
            is_node: !self.is_single_server,
            stored_id: object.map(|object| object.id.clone()),
            has_other_label: object.is_some_and(|object| differ(&self.label, &object.label)),
            content,
            known_id: self.id.clone(),
            home_id: home_id.map(str::to_owned),
            is_restored_home,
            may_be_other_place: home_here.is_some_and(|home| is_directory || !home.knows_prefix()),
            disk: self.disk.clone(),
        })
    }

    /// Returns the error for `refusal`, with instructions for the operator. `object` is the id in the bucket.
    pub(super) fn refuse(&self, refusal: Refusal, object: Option<&IdObject>) -> Error {
        let place = &self.place;
        let text = match refusal {
            Refusal::OtherLabel => format!(
                "{place} belongs to the cluster {:?}, but memberlist.cluster_label is {:?}; give each cluster its own bucket or \
                 its own common.storage.object_store.storage_prefix",
                object.map_or("", |object| object.label.as_str()),
                self.label
            ),
            Refusal::OtherThanMembers => format!(
                "{place} has the id of another cluster than the one that this node has joined; nodes of a cluster need the same \
                 common.storage; {RESET}"
            ),
            Refusal::OtherThanDisk | Refusal::Emptied | Refusal::Elsewhere => {
                self.home.as_ref().and_then(|home| home.mismatch(place, object.is_some())).unwrap_or_default()
            }
        };
        Error::new(ErrorKind::Conflict, text)
    }
}

async fn content_of(bucket: &Bucket) -> Result<Content> {
    let folders = bucket.unless_away(bucket.folders()).await?;
    if folders.iter().any(|folder| folder == "catalogue") {
        return Ok(Content::Blocks);
    }
    Ok(if folders.is_empty() { Content::Empty } else { Content::NoBlocks })
}

/// Whether a backup of the installation `id` was restored into `bucket`.
async fn is_restored_from(bucket: &Bucket, id: &str) -> Result<bool> {
    match bucket.unless_away(bucket.get(RESTORED_COPY)).await {
        Err(error) if error.kind() == ErrorKind::Missing => Ok(false),
        origin => Ok(origin? == id),
    }
}
