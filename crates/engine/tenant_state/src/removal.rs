//! Removal of the documents of a tenant.

use crate::kind::OnRemoval;
use crate::{Documents, Edit, StateKind};
use base::Result;
use bucket::Bucket;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use model::Tenant;

/// Documents that are emptied at a time.
const DOCUMENTS_AT_ONCE: usize = 16;

/// Empties all documents of `tenant` as their kinds declare, and deletes their earlier versions. Returns the number of documents that
/// had content.
///
/// # Errors
/// Errors of the bucket. A repeated call goes on.
pub fn empty_documents<'a>(bucket: &'a Bucket, tenant: &'a Tenant) -> BoxFuture<'a, Result<u64>> {
    Box::pin(async move {
        let mut count = 0;
        for kind in StateKind::ALL {
            let OnRemoval::Emptied(empty_content) = kind.declaration().on_removal else { continue };
            let documents = &Documents::open(bucket, *kind);
            documents.check_current()?;
            let names = documents.versions(tenant.as_str()).await?.into_keys();
            let empty = |name: String| async move { empty(documents, &name, empty_content(&name)).await };
            let had_content: Vec<bool> =
                stream::iter(names).map(empty).buffer_unordered(DOCUMENTS_AT_ONCE).try_collect().await?;
            count += had_content.into_iter().map(u64::from).sum::<u64>();
        }
        Ok(count)
    })
}

/// Returns whether the document had other content.
async fn empty(documents: &Documents, name: &str, content: &str) -> Result<bool> {
    let had_content = documents
        .update(name, |present| match present.is_some_and(|present| present.content != content) {
            true => Ok(Edit::Replace(content.into(), true)),
            false => Ok(Edit::Keep(false)),
        })
        .await?;
    documents.erase_history(name).await?;
    Ok(had_content)
}
