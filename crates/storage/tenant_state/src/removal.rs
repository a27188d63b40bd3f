//! Removal of the documents of a tenant.

use crate::kind::OnRemoval;
use crate::{Document, Documents, Edit, StateKind};
use base::{ErrorKind, Result};
use futures_util::future::BoxFuture;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use model::Tenant;
use std::collections::BTreeSet;

/// Maximum number of documents that are emptied concurrently.
const DOCUMENTS_AT_ONCE: usize = 16;

impl Documents {
    /// Empties the documents of `tenant` in this bucket, for every kind that is emptied on removal, and
    /// deletes their earlier versions. Returns the number of documents that had content.
    ///
    /// # Errors
    /// Errors of the bucket. Calling it again continues the work.
    pub fn empty_all_kinds<'a>(&'a self, tenant: &'a Tenant) -> BoxFuture<'a, Result<u64>> {
        Box::pin(async move {
            let mut folders = BTreeSet::new();
            let mut count = 0;
            for kind in StateKind::ALL {
                let OnRemoval::Emptied(empty_content) = kind.declaration().on_removal else { continue };
                if !folders.insert(kind.folder()) {
                    continue;
                }
                let documents = &self.of_kind(*kind);
                let versions = documents.versions(tenant.as_str()).await?;
                documents.check_current()?;
                let empty = |(name, version): (String, u64)| async move {
                    documents.empty(&name, version, empty_content(&name)).await
                };
                let had_content: Vec<bool> = stream::iter(versions)
                    .map(empty)
                    .buffer_unordered(DOCUMENTS_AT_ONCE)
                    .try_collect()
                    .await?;
                count += had_content.into_iter().map(u64::from).sum::<u64>();
            }
            Ok(count)
        })
    }

    /// Replaces the content of the document `name` with `content`, and erases its earlier versions. `version`
    /// is its listed version. Returns whether the document had other content.
    async fn empty(&self, name: &str, version: u64, content: &str) -> Result<bool> {
        let replace = |present: Option<Document>| {
            if present.is_some_and(|present| present.content != content) {
                Ok(Edit::Replace(content.into(), true))
            } else {
                Ok(Edit::Keep(false))
            }
        };
        let had_content = match self.update(name, replace).await {
            // A damaged document may still hold data of the tenant, so it is replaced without being read.
            Err(error) if error.kind() == ErrorKind::Corrupt => {
                self.change(
                    name,
                    |turn| async move { turn.replace(version, content.as_bytes()).await.map(Some) },
                )
                .await?
            }
            result => result?,
        };
        self.erase_history(name).await?;
        Ok(had_content)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bucket::Bucket;

    #[test]
    fn kinds_that_share_a_folder_are_emptied_and_copied_alike() {
        let treatment = |kind: &StateKind| {
            let empty = match kind.declaration().on_removal {
                OnRemoval::Emptied(content) => Some(["a", "a/config", "a/silences"].map(content)),
                _ => None,
            };
            (empty, kind.declaration().backup)
        };
        for kind in StateKind::ALL.iter().filter(|kind| kind.folder().is_some()) {
            let first = StateKind::ALL.iter().find(|other| other.folder() == kind.folder()).unwrap();
            assert_eq!(treatment(kind), treatment(first), "{kind:?} and {first:?}");
        }
    }

    #[tokio::test]
    async fn no_object_keeps_the_content_of_a_removed_tenant() {
        let bucket = Bucket::memory();
        let is_emptied = |kind: &&StateKind| matches!(kind.declaration().on_removal, OnRemoval::Emptied(_));
        let mut kinds: Vec<_> = StateKind::ALL.iter().filter(is_emptied).collect();
        kinds.dedup_by_key(|kind| kind.folder());
        for kind in &kinds {
            for name in ["shop", "shop/a", "shop/a", "shop-2"] {
                let content = format!("of {name}.");
                let write = |_| Ok(Edit::Replace(content.clone().into(), ()));
                Documents::open(&bucket, **kind).update(name, write).await.unwrap();
            }
        }
        bucket.put("pins/shop/b/00000000000000000007", "damaged, of shop/b.".into()).await.unwrap();
        Documents::open(&bucket, StateKind::Pins)
            .empty_all_kinds(&Tenant::new("shop").unwrap())
            .await
            .unwrap();
        let mut contents = Vec::new();
        for object in bucket.list("").await.unwrap() {
            let content = String::from_utf8(bucket.get(&object.name).await.unwrap().to_vec()).unwrap();
            contents.extend(content.split_once("of ").map(|(_, owner)| owner.to_owned()));
        }
        assert_eq!(contents, vec!["shop-2."; kinds.len()]);
    }
}
