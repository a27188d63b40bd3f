//! Rules, alerting, dashboards and other documents of tenants in a backup (`docs/internals/format/document.md`).

use anyhow::Result;
use bucket::Bucket;
use deletion::deletes::requests::with_forgotten;
use model::Tenant;
use std::collections::BTreeSet;
use tenant_state::kind::Backup;
use tenant_state::{Document, Documents, Edit, StateKind};

/// Name of the document with the stored people.
pub(crate) const PEOPLE_DOCUMENT: &str = "people";

/// Copies the newest version of each document to a backup, where it replaces the version of an earlier backup. Returns how many differed.
pub async fn backup(storage: &Bucket, folder: &Bucket, tenant: Option<&Tenant>) -> Result<u64> {
    let mut copied = 0;
    for kind in kinds(tenant) {
        copied += copy(storage, folder, kind, tenant).await?;
    }
    Ok(copied)
}

/// Returns the document kinds in a backup of `tenant`, or of all tenants. If several kinds share a folder, only one of them is returned.
pub(crate) fn kinds(tenant: Option<&Tenant>) -> impl Iterator<Item = StateKind> {
    let is_included = move |kind: &StateKind| match kind.declaration().backup {
        Backup::Copied | Backup::Merged => true,
        Backup::WithAllTenants => tenant.is_none(),
        Backup::WithRows | Backup::Omitted => false,
    };
    let mut folders = BTreeSet::new();
    StateKind::ALL.iter().copied().filter(is_included).filter(move |kind| folders.insert(kind.folder()))
}

async fn copy(from: &Bucket, to: &Bucket, kind: StateKind, tenant: Option<&Tenant>) -> Result<u64> {
    let from = Documents::open(from, kind);
    let to = Documents::open(to, kind);
    let mut copied = 0;
    for name in from.versions("").await?.into_keys().filter(|name| belongs_to(name, tenant)) {
        let Some(document) = from.read(&name).await? else { continue };
        let decide = |present: Option<Document>| {
            let content = match present.as_ref().filter(|_| kind == StateKind::DeleteRequests) {
                Some(present) => with_forgotten(&present.content, &document.content)?,
                None => document.content.to_vec(),
            };
            Ok(match present {
                Some(present) if present.content == content => Edit::Keep(false),
                _ => Edit::Replace(content, true),
            })
        };
        copied += u64::from(to.update(&name, decide).await?);
    }
    Ok(copied)
}

/// Whether the document `name` in the folder of `kind` has the stored people.
pub(crate) fn is_people(kind: StateKind, name: &str) -> bool {
    kind.folder() == StateKind::People.folder() && name == PEOPLE_DOCUMENT
}

pub(crate) fn belongs_to(name: &str, tenant: Option<&Tenant>) -> bool {
    tenant.is_none_or(|tenant| name.split('/').next() == Some(tenant.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const DELETES: &str = "deletes";

    fn documents(bucket: &Bucket, folder: &str) -> Documents {
        Documents::open(bucket, *StateKind::ALL.iter().find(|kind| kind.folder() == Some(folder)).unwrap())
    }

    async fn write(bucket: &Bucket, part: &str, name: &str, version: u64, content: &str) {
        let documents = documents(bucket, part);
        assert!(
            documents
                .change(name, |turn| async move { turn.replace(version, content.as_bytes()).await.map(Some) })
                .await
                .unwrap()
        );
    }

    async fn read(bucket: &Bucket, part: &str, name: &str) -> Option<String> {
        let document = documents(bucket, part).read(name).await.unwrap()?;
        Some(String::from_utf8(document.content.to_vec()).unwrap())
    }

    #[tokio::test]
    async fn the_changed_documents_of_a_tenant_are_copied() {
        let [storage, folder] = [0; 2].map(|_| Bucket::memory());
        let acme = Tenant::new("acme").unwrap();
        write(&storage, "rules", "acme/loki", 0, "old").await;
        write(&storage, "metadata/metrics", "acme", 0, "{}").await;
        write(&storage, "rules", "other/loki", 0, "other").await;
        assert_eq!(backup(&storage, &folder, Some(&acme)).await.unwrap(), 2);
        write(&storage, "rules", "acme/loki", 1, "new").await;
        assert_eq!(backup(&storage, &folder, Some(&acme)).await.unwrap(), 1);
        assert_eq!(read(&folder, "rules", "acme/loki").await.as_deref(), Some("new"));
        assert_eq!(read(&folder, "rules", "other/loki").await, None);
    }

    #[tokio::test]
    async fn a_backup_remembers_finished_requests() {
        let [storage, folder] = [0; 2].map(|_| Bucket::memory());
        let request = |id: &str, finished: &str| {
            format!(
                r#"{{"id":"{id}","query":"{{app=\"a\"}}","start_ns":0,"end_ns":9,"created_ns":1,"finished_ns":{finished},"deleted_rows":0}}"#
            )
        };
        let first = [request("00000001", "5"), request("00000002", "null"), request("00000003", "null")];
        write(&storage, DELETES, "acme", 0, &format!("[{}]", first.join(","))).await;
        backup(&storage, &folder, None).await.unwrap();
        // The first was forgotten after a month, and the second cancelled.
        write(&storage, DELETES, "acme", 1, &format!("[{}]", request("00000003", "6"))).await;
        for _ in 0..2 {
            backup(&storage, &folder, None).await.unwrap();
            let expected = format!("[{},{}]", request("00000001", "5"), request("00000003", "6"));
            assert_eq!(read(&folder, DELETES, "acme").await.unwrap(), expected);
        }
    }
}
