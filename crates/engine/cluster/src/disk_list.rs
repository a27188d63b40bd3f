//! The list of disks in the bucket. `docs/format/cluster.md` describes its objects.
//!
//! An object never changes: a disk writes the next one, and deletes the one before it. Who has made sure that all rows of a disk
//! are in blocks deletes its objects.

use crate::disks::{CopySet, Disk};
use crate::member::Member;
use crate::members::Members;
use crate::membership::MemberStatus;
use base::{Clock, Error, ErrorKind, Result};
use bucket::{Bucket, OtherServers};
use model::BoxFuture;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

const PREFIX: &str = "cluster/disks";
/// First word of an object, before its version and the checksum of the JSON behind the line.
const MAGIC: &str = "trefoil disk";
const VERSION: u32 = 1;

/// Lost disks of a server without a cluster that stay in the list until somebody confirms the loss.
const LOST_MAX: usize = 10;

/// Disks that may have rows in no block.
pub struct DiskList {
    bucket: Bucket,
    clock: Clock,
    /// Disks by the name of their object, as read last.
    known: Mutex<BTreeMap<String, Disk>>,
}

/// Result of [`DiskList::find_missing`].
pub struct Listing {
    /// The whole list.
    pub listed: Vec<Disk>,
    /// Members that do not answer, and whose disks were removed from the list: all their rows are in blocks.
    pub removed: Vec<Arc<Member>>,
}

#[derive(Serialize, Deserialize)]
struct Content {
    node: Arc<str>,
    copies: Vec<CopySet>,
}

impl DiskList {
    /// The list in `bucket`.
    pub fn new(bucket: Bucket, clock: Clock) -> Self {
        Self { bucket, clock, known: Mutex::default() }
    }

    /// Number for an announcement after the one with the number `last`.
    pub fn next_number(&self, last: u64) -> u64 {
        u64::try_from(self.clock.now_ns()).unwrap_or(0).max(last + 1)
    }

    /// Writes what is true of `disk` from now on. Only the process that has the disk calls this, one call after the other.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`]. Then the object before it may still be there.
    pub fn write<'a>(&'a self, disk: &'a Disk) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let name = object_name(&disk.id, disk.number);
            self.bucket
                .put(&name, encode(disk)?.into())
                .await
                .inspect_err(|_| self.bucket.forget_listings())?;
            self.delete(&disk.id, |other| other != name).await
        })
    }

    /// Reads the newest object of each disk.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`]; [`ErrorKind::Invalid`] for an object of a newer program.
    pub fn read(&self) -> BoxFuture<'_, Result<Vec<Disk>>> {
        Box::pin(async move {
            let mut newest: BTreeMap<String, String> = BTreeMap::new();
            // Rows of a cluster depend on this list, and a node that dies may not have announced its last change.
            let objects = match self.bucket.other_servers() {
                OtherServers::None => self.bucket.list_watched(PREFIX).await?,
                OtherServers::Announcing | OtherServers::Unknown => self.bucket.list(PREFIX).await?,
            };
            // Objects come sorted by name, so the newest of a disk is the last.
            for object in objects {
                if let Some(id) = disk_of(&object.name) {
                    newest.insert(id.to_owned(), object.name);
                }
            }
            let mut disks = BTreeMap::new();
            for (id, name) in newest {
                let known = self.known.lock().get(&name).cloned();
                let disk = match known {
                    Some(disk) => Some(disk),
                    None => self.read_one(&id, &name).await?,
                };
                disks.extend(disk.map(|disk| (name, disk)));
            }
            *self.known.lock() = disks.clone();
            Ok(disks.into_values().collect())
        })
    }

    /// Reads the list, and tells `members` which disks are missing because no healthy member has them.
    ///
    /// # Errors
    /// Errors of [`DiskList::read`].
    pub fn find_missing<'a>(&'a self, members: &'a Members) -> BoxFuture<'a, Result<Listing>> {
        Box::pin(async move {
            let view = members.view();
            let listed = self.read().await?;
            let is_removed = |status: &&MemberStatus| {
                let member = &status.member;
                // An ingester tells of its disk before it acknowledges anything.
                let would_be_listed = member.reports() && (member.is_listed || member.copies_number == 0);
                !status.is_healthy && would_be_listed && !listed.iter().any(|disk| member.has_disk(disk))
            };
            let removed = view.ingesters().filter(is_removed).map(|status| status.member.clone()).collect();
            let view = members.view();
            let has_member = |disk: &Disk| {
                let mut members = view.members().iter().filter(|status| status.is_healthy);
                members.any(|status| status.member.has_disk(disk))
            };
            let missing = listed.iter().filter(|disk| !has_member(disk));
            members.set_missing_disks(missing.cloned().collect());
            Ok(Listing { listed, removed })
        })
    }

    /// Removes the oldest of the missing disks whose rows nobody else has, if there are more than [`LOST_MAX`]. For a server without a
    /// cluster: if it keeps no disk, it loses one with each crash.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn forget_oldest<'a>(&'a self, members: &'a Members) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let has_no_copies = |disk: &&Disk| disk.copies.iter().all(|set| set.disks.is_empty());
            let view = members.view();
            let mut lost: Vec<&Disk> = view.missing_disks().iter().filter(has_no_copies).collect();
            lost.sort_by_key(|disk| std::cmp::Reverse(disk.number));
            for disk in lost.into_iter().skip(LOST_MAX) {
                self.remove(&disk.id, disk.number).await?;
                members.release(&disk.node, &disk.id);
            }
            Ok(())
        })
    }

    /// Removes the disk called `id`, whose rows are all in blocks, or are given up. What it has told after the announcement `number`
    /// stays: its node may have come back meanwhile, and taken new rows.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn remove<'a>(&'a self, id: &'a str, number: u64) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { self.delete(id, |object| number_of(object) <= number).await })
    }

    /// The disk in an object; `None` if it was replaced or removed meanwhile.
    async fn read_one(&self, id: &str, name: &str) -> Result<Option<Disk>> {
        match self.bucket.get(name).await {
            Ok(bytes) => decode(id, number_of(name), &bytes).map(Some),
            Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Deletes the objects of the disk called `id` that are outdated, and tells servers without a cluster that the list has changed.
    async fn delete(&self, id: &str, is_outdated: impl Fn(&str) -> bool) -> Result<()> {
        let deleting = async {
            for object in self.bucket.list(&format!("{PREFIX}/{id}")).await? {
                if disk_of(&object.name) == Some(id) && is_outdated(&object.name) {
                    self.bucket.delete(&object.name).await?;
                }
            }
            Ok(())
        };
        let deleted = deleting.await;
        if self.bucket.other_servers() != OtherServers::Announcing {
            self.bucket.announce_change().await;
        }
        deleted
    }
}

fn object_name(id: &str, number: u64) -> String {
    format!("{PREFIX}/{id}/{number:020}")
}

/// Id of the disk to which an object belongs.
fn disk_of(object: &str) -> Option<&str> {
    let (id, number) = object.strip_prefix(PREFIX)?.strip_prefix('/')?.split_once('/')?;
    number.bytes().all(|byte| byte.is_ascii_digit()).then_some(id)
}

fn number_of(object: &str) -> u64 {
    object.rsplit('/').next().and_then(|number| number.parse().ok()).unwrap_or(0)
}

fn encode(disk: &Disk) -> Result<Vec<u8>> {
    let content = Content { node: disk.node.clone(), copies: disk.copies.clone() };
    let json =
        serde_json::to_vec(&content).map_err(|e| Error::bug("cannot describe a disk").with_source(e))?;
    let mut bytes = format!("{MAGIC} {VERSION} {:016x}\n", xxh3_64(&json)).into_bytes();
    bytes.extend(json);
    Ok(bytes)
}

/// Decodes the object `number` of the disk called `id`.
///
/// # Errors
/// [`ErrorKind::Corrupt`]; [`ErrorKind::Invalid`] for an object of a newer program.
pub fn decode(id: &str, number: u64, bytes: &[u8]) -> Result<Disk> {
    let damaged = || Error::corrupt(format!("the object of the disk {id} in {PREFIX} is damaged; delete it"));
    let end = bytes.iter().position(|byte| *byte == b'\n').ok_or_else(damaged)?;
    let (header, json) = (std::str::from_utf8(&bytes[..end]).map_err(|_| damaged())?, &bytes[end + 1..]);
    let (version, checksum) =
        header.strip_prefix(MAGIC).and_then(|rest| rest.trim_start().split_once(' ')).ok_or_else(damaged)?;
    match version.parse::<u32>().map_err(|_| damaged())? {
        VERSION => {}
        0 => return Err(damaged()),
        _ => {
            return Err(Error::invalid(format!(
                "the object of the disk {id} in {PREFIX} has version {version}, which is newer than this program; update it"
            )));
        }
    }
    if u64::from_str_radix(checksum, 16) != Ok(xxh3_64(json)) {
        return Err(damaged());
    }
    let Content { node, copies } = serde_json::from_slice(json).map_err(|e| damaged().with_source(e))?;
    Ok(Disk { id: id.into(), node, number, copies })
}

#[cfg(test)]
mod tests;
