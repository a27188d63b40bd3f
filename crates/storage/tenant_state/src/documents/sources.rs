//! The sources from which a read takes the objects of a document: the bucket, the local copy, or both.

use super::listing::{Listing, object_name};
use super::{Documents, Format, decode};
use base::Result;
use bucket::Bucket;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// The sources that a read uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Places {
    Bucket,
    LocalCopy,
    /// Reads the newest version from whichever source has it.
    Both,
}

/// The objects of one document in the bucket and in the local copy.
pub(crate) struct Sources<'a> {
    documents: &'a Documents,
    name: &'a str,
    copy: Option<Bucket>,
    /// The objects in the bucket.
    pub stored: Listing,
    /// The objects in the local copy.
    pub kept: Listing,
    /// Objects that were read, by version.
    pub objects: Mutex<BTreeMap<u64, Bytes>>,
}

impl<'a> Sources<'a> {
    /// Lists the document `name` in `places`.
    pub async fn list(documents: &'a Documents, name: &'a str, places: Places) -> Result<Self> {
        let copy = documents.copy().filter(|_| places != Places::Bucket);
        // The copy is listed first. In the opposite order, a write between the two listings would look like a
        // loss in the bucket.
        let mut kept = match &copy {
            Some(copy) if places == Places::LocalCopy => Listing::of(&copy.bucket, name).await?,
            Some(copy) => Listing::of(&copy.bucket, name).await.unwrap_or_default(),
            None => Listing::default(),
        };
        let mut stored = Listing::default();
        if places != Places::LocalCopy {
            stored = Listing::of(&documents.bucket, name).await?;
            // If the copy is ahead only because the document was removed on purpose, drop it instead of
            // restoring it.
            if let Some(copy) = &copy
                && kept.newest() > stored.newest()
                && documents.removed_version(name).await? >= kept.newest()
            {
                copy.remove(name, std::mem::take(&mut kept).newest()).await;
            }
        }
        Ok(Self {
            documents,
            name,
            copy: copy.map(|copy| copy.bucket),
            stored,
            kept,
            objects: Mutex::default(),
        })
    }

    /// The newest version; 0 for none.
    pub fn newest(&self) -> u64 {
        self.stored.newest().max(self.kept.newest())
    }

    /// Reads the object of `version`.
    pub async fn get(&self, version: u64) -> Result<(Format, Bytes)> {
        let stored = self.stored.sizes.get(&version);
        let kept = self.kept.sizes.get(&version);
        match &self.copy {
            // The bucket lacks this version, or was not listed, so only the local copy can have it.
            Some(copy) if stored.is_none() && (kept.is_some() || self.stored.sizes.is_empty()) => {
                return self.get_from(copy, version).await;
            }
            // Only older versions are read from the local copy. The newest one comes from the bucket, which also exposes a copy
            // with a different history.
            Some(copy) if kept.is_some() && stored == kept && version < self.newest() => {
                if let Ok(found) = self.get_from(copy, version).await {
                    return Ok(found);
                }
            }
            _ => {}
        }
        self.get_from(&self.documents.bucket, version).await
    }

    async fn get_from(&self, bucket: &Bucket, version: u64) -> Result<(Format, Bytes)> {
        let object = bucket.get(&object_name(self.name, version)).await?;
        let decoded = decode(object.clone()).map_err(|problem| self.documents.corrupt(self.name, problem))?;
        self.objects.lock().insert(version, object);
        Ok(decoded)
    }
}

#[cfg(test)]
mod tests;
