//! Lists, copies and deletes the objects that store the documents of a backup state.

use super::files;
use crate::document_copies;
use anyhow::Result;
use bucket::Bucket;
use cluster::format_version::copy_version;
use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use model::Tenant;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use tenant_state::documents::{Format, decode};
use tenant_state::kind::Backup;
use tenant_state::{Documents, StateKind};

/// The folder that holds the storage format version. Each backup state has this folder next to its documents.
const FORMAT_FOLDER: &str = "cluster/format";

/// Objects that are copied or deleted at a time. Each is in memory as a whole.
const OBJECTS_AT_ONCE: usize = 4;

/// Returns the document kinds that a backup includes, one per folder, keyed by folder name.
fn kinds() -> BTreeMap<&'static str, StateKind> {
    let is_included =
        |kind: &&StateKind| !matches!(kind.declaration().backup, Backup::WithRows | Backup::Omitted);
    StateKind::ALL.iter().filter(is_included).filter_map(|kind| Some((kind.folder()?, *kind))).collect()
}

/// Lists the objects below `folder` whose last path segment is a version number, grouped by the rest of the name, lowest version
/// first. The blocks of a tenant with the same name as the folder have no such number, and are skipped.
async fn versions(bucket: &Bucket, folder: &str) -> Result<BTreeMap<String, Vec<String>>> {
    let mut versions = BTreeMap::<String, Vec<String>>::new();
    for object in bucket.list(folder).await? {
        if let Some((name, _)) = object.name.rsplit_once('/').filter(|(_, last)| last.parse::<u64>().is_ok())
        {
            versions.entry(name.to_owned()).or_default().push(object.name.clone());
        }
    }
    Ok(versions)
}

/// Lists the object names of all documents and of the format version. Any change to a document changes this list.
pub async fn objects(bucket: &Bucket) -> Result<Vec<String>> {
    let mut names = Vec::new();
    for folder in std::iter::once(FORMAT_FOLDER).chain(kinds().into_keys()) {
        names.extend(versions(bucket, folder).await?.into_values().flatten());
    }
    Ok(names)
}

/// Syncs the documents of `tenant`, or of all tenants, from `storage` to the bucket `state`. Returns the number of documents that changed.
pub async fn update(storage: &Bucket, state: &Bucket, tenant: Option<&Tenant>) -> Result<u64> {
    let copied = document_copies::backup(storage, state, tenant).await?;
    copy_version(storage, state).await?;
    let mut outdated = Vec::new();
    for (folder, kind) in kinds() {
        // `live` holds the documents that the storage still has; the others are removed from the backup. It
        // is `None` for delete requests and revoked tokens. These also apply to older states, so the backup
        // keeps them even if the storage has lost them.
        let live: Option<BTreeSet<String>> = match kind.declaration().backup {
            Backup::Copied => Some(Documents::open(storage, kind).versions("").await?.into_keys().collect()),
            _ => None,
        };
        for (name, mut objects) in versions(state, folder).await? {
            let name = name.get(folder.len() + 1..).unwrap_or_default();
            let is_copied = tenant.is_none_or(|tenant| name.split('/').next() == Some(tenant.as_str()));
            if is_copied && live.as_ref().is_some_and(|live| !live.contains(name)) {
                outdated.extend(objects);
            } else if let Some(newest) = objects.pop().filter(|_| !objects.is_empty())
                && matches!(decode(state.get(&newest).await?), Ok((Format::Whole, _)))
            {
                // Earlier versions may contain erased data, so they are removed. Only a journal needs its earlier versions.
                outdated.extend(objects);
            }
        }
    }
    remove(state, outdated).await.map(|()| copied)
}

/// Deletes the objects `names`. In a directory, it also removes the folders that become empty.
pub async fn remove(bucket: &Bucket, names: Vec<String>) -> Result<()> {
    if let Some(path) = bucket.local_directory().map(Path::to_owned) {
        return base::task::run_blocking(move || files::remove(&path, &names)).await;
    }
    for_each(names, |name| async move { bucket.delete(&name).await }).await
}

/// Copies the objects `names`.
pub async fn copy(from: &Bucket, to: &Bucket, names: Vec<String>) -> Result<()> {
    for_each(names, |name| async move { to.put(&name, from.get(&name).await?).await }).await
}

async fn for_each<F: Future<Output = base::Result<()>>>(
    names: Vec<String>,
    work: impl FnMut(String) -> F,
) -> Result<()> {
    Ok(stream::iter(names).map(work).buffer_unordered(OBJECTS_AT_ONCE).try_collect::<()>().await?)
}

/// Makes the documents in `to` exactly match those in `from`. Each argument is a local bucket together with its directory.
pub async fn mirror(from: (&Bucket, &Path), to: (&Bucket, &Path)) -> Result<()> {
    let wanted = objects(from.0).await?;
    let mut others = objects(to.0).await?;
    let names: BTreeSet<&String> = wanted.iter().collect();
    others.retain(|name| !names.contains(name) && !name.starts_with(FORMAT_FOLDER));
    let from = from.1.to_owned();
    let to = to.1.to_owned();
    base::task::run_blocking(move || {
        files::link(&from, &to, &wanted)?.sync()?;
        files::remove(&to, &others)
    })
    .await
}
