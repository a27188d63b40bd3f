//! The objects that reserve the new bucket for a move. The copier deletes objects in the new bucket, so it needs a claim. Only an empty
//! bucket can be claimed, or for a directory one without an installation.

use super::synchronize::is_copied;
use super::{FOLDER, Process, Route, names_in, read_text};
use crate::Bucket;
use base::{Error, Result};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Name of the claim.
pub const CLAIM: &str = "cluster/move/claim";
/// Name of the object that is written at the switch. It shows that the previous bucket is no longer needed.
const ARRIVED: &str = "cluster/move/arrived";
/// Name of the object in a directory that begins its move. Its random content tells equal paths of two hosts apart.
pub const SOURCE: &str = "cluster/move/source";

/// Content of the claim.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    /// A random id that distinguishes this bucket from one that was emptied or merely has the same name.
    pub id: String,
    /// Address and prefix of the previous bucket.
    pub from: String,
}

pub async fn read_claim(new: &Bucket) -> Result<Option<Claim>> {
    let Some(text) = read_text(new, CLAIM).await? else { return Ok(None) };
    let damaged = |error| Error::corrupt(format!("{}: {CLAIM} is damaged", new.place())).with_source(error);
    serde_json::from_str(&text).map(Some).map_err(damaged)
}

pub async fn has_arrived(new: &Bucket) -> Result<bool> {
    Ok(read_text(new, ARRIVED).await?.is_some())
}

pub async fn mark_arrival(new: &Bucket) -> Result<()> {
    new.put(ARRIVED, Bytes::from_static(b"arrived")).await
}

/// Whether a server or a restore has stored something in `new`. An unfinished copy does not count.
pub async fn has_installation(new: &Bucket) -> Result<bool> {
    if read_claim(new).await?.is_some() {
        return has_arrived(new).await;
    }
    let has_catalogue = !new.list("catalogue").await?.is_empty();
    Ok(has_catalogue || new.list("cluster").await?.iter().any(|object| is_copied(&object.name)))
}

/// The name of `previous` in a claim.
async fn name_in_claim(previous: &Bucket) -> Result<String> {
    let place = previous.place();
    if previous.local_directory().is_none() {
        return Ok(place);
    }
    let source = read_text(previous, SOURCE).await?.unwrap_or_default();
    Ok(format!("{place} (move {source})"))
}

/// The state of a new bucket that a move can use.
pub enum Target {
    Empty,
    Claimed(Claim),
    /// The new and the previous storage settings refer to the same objects.
    Previous,
}

/// Finds out whether the new bucket can take the move.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] if it has other data.
pub async fn inspect(Route { previous, new, .. }: &Route) -> Result<Target> {
    let from = name_in_claim(previous).await?;
    let to = new.place();
    let claim = read_claim(new).await?;
    let is_in_use = has_arrived(new).await?;
    match claim {
        Some(claim) if claim.from == from && !is_in_use => return Ok(Target::Claimed(claim)),
        Some(claim) if !is_in_use => {
            return Err(Error::invalid(format!(
                "{to} has an unfinished copy of {}, but this server moves from {from}; name that bucket in the same way in \
                 trefoil.previous_storage on all nodes, or delete all objects in the new one",
                claim.from
            )));
        }
        _ => {}
    }
    if let Some(directory) = previous.local_directory() {
        if !has_installation(new).await? {
            return Ok(Target::Empty);
        }
        return Err(Error::invalid(format!(
            "cannot move to {to}, because it has data of a server; empty it if that is only a copy from an earlier attempt, or delete {} \
             to add this server's data to it",
            directory.join(FOLDER).display()
        )));
    }
    match new.list("").await?.into_iter().find(|object| is_copied(&object.name)) {
        None => Ok(Target::Empty),
        Some(_) if are_one_bucket(previous, new).await? => Ok(Target::Previous),
        Some(object) => Err(Error::invalid(format!(
            "cannot move to {to}, because it has other objects, such as {}; name an empty bucket or another \
             common.storage.object_store.storage_prefix, or empty this one if it has only copies from an earlier attempt",
            object.name
        ))),
    }
}

/// Checks the new bucket and claims it. If both settings turn out to name the same objects, it ends the move and returns `None`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] if the bucket is refused, or has other data.
pub async fn claim(route: &Route) -> Result<Option<Claim>> {
    let new = &route.new;
    new.check().await?;
    match inspect(route).await? {
        Target::Empty => {}
        Target::Claimed(claim) => return Ok(Some(claim)),
        Target::Previous => return route.arrive().await.map(|()| None),
    }
    let from = name_in_claim(&route.previous).await?;
    let to = new.place();
    let claim = Claim { id: format!("{:032x}", rand::random::<u128>()), from };
    let bytes = serde_json::to_vec(&claim)
        .map_err(|e| Error::bug("cannot write the claim of a bucket").with_source(e))?;
    if new.create(CLAIM, bytes.into()).await? {
        return Ok(Some(claim));
    }
    let other = read_claim(new).await?.filter(|other| other.from == claim.from);
    other.map(Some).ok_or_else(|| Error::unavailable(format!("another move has claimed {to}")))
}

/// Whether an object that is written to `previous` appears in `new`, as after a change of the endpoint's name.
async fn are_one_bucket(previous: &Bucket, new: &Bucket) -> Result<bool> {
    let name = format!("{FOLDER}/probe-{:016x}", rand::random::<u64>());
    previous.put(&name, Bytes::from_static(b"probe")).await?;
    let found = read_text(new, &name).await;
    // A failed deletion does no harm: the object is small, and nobody reads it.
    let _ = previous.delete(&name).await;
    Ok(found?.is_some())
}

/// Records in the new bucket that the process `own` can write to it. Returns the keys of all processes that have registered.
pub async fn register(new: &Bucket, own: &Process) -> Result<BTreeSet<String>> {
    let folder = format!("{FOLDER}/processes");
    let key = own.key();
    let mut keys = names_in(new, &folder).await?;
    if keys.insert(key.clone()) {
        new.put(&format!("{folder}/{key}"), Bytes::copy_from_slice(own.node.as_bytes())).await?;
    }
    Ok(keys)
}
