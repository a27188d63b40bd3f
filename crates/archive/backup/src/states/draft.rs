//! A backup state that is being written. It begins with the documents of an earlier state, and becomes
//! visible atomically when `Draft::finish` commits it.

use super::destination::{BucketStates, Destination, Place};
use super::documents;
use super::files::{self, UnsyncedFolders};
use super::folder::{DOCUMENTS, Folder, RECORD, StateId};
use super::record::Record;
use anyhow::Result;
use bucket::Bucket;
use std::path::PathBuf;

pub struct Draft {
    pub documents: Bucket,
    /// The names of the document objects that the draft began with.
    pub first_objects: Vec<String>,
    place: DraftPlace,
}

enum DraftPlace {
    Folder(Folder, UnsyncedFolders),
    Bucket(BucketStates, StateId),
}

impl Draft {
    /// Begins with the documents of the state `base`.
    pub async fn begin(destination: &Destination, base: Option<StateId>) -> Result<Self> {
        let bucket = match &destination.place {
            Place::Folder(folder) => {
                return Self::in_folder(folder, base.map(|id| folder.documents(id))).await;
            }
            Place::Bucket(bucket) => bucket,
        };
        let id = bucket.clean().await?;
        let documents = destination.documents(id)?;
        let mut first_objects = Vec::new();
        if let Some(base) = base {
            let base = destination.documents(base)?;
            first_objects = documents::objects(&base).await?;
            documents::copy(&base, &documents, first_objects.clone()).await?;
        }
        Ok(Self { documents, first_objects, place: DraftPlace::Bucket(bucket.clone(), id) })
    }

    /// Begins with the documents of the bucket in the folder `base`.
    pub async fn in_folder(folder: &Folder, base: Option<PathBuf>) -> Result<Self> {
        let first_objects = match &base {
            Some(base) => documents::objects(&folder.bucket(base)?).await?,
            None => Vec::new(),
        };
        let unfinished = folder.unfinished();
        let names = first_objects.clone();
        let unsynced = base::task::run_blocking(move || {
            files::remove_folder(&unfinished)?;
            files::link(&base.unwrap_or_default(), &unfinished.join(DOCUMENTS), &names)
        });
        let place = DraftPlace::Folder(folder.clone(), unsynced.await?);
        Ok(Self { documents: folder.bucket(&folder.unfinished().join(DOCUMENTS))?, first_objects, place })
    }

    pub async fn finish(self, record: &Record) -> Result<StateId> {
        let bytes = record.encode()?;
        match self.place {
            DraftPlace::Bucket(bucket, id) => bucket.add(id, bytes).await.map(|()| id),
            DraftPlace::Folder(folder, unsynced) => {
                let id = folder.ids()?.last().map_or(1, |last| last.saturating_add(1));
                base::task::run_blocking(move || {
                    unsynced.sync()?;
                    base::file::replace_file(&folder.unfinished().join(RECORD), &bytes)?;
                    files::rename(&folder.unfinished(), &folder.state(id)).map(|()| id)
                })
                .await
            }
        }
    }

    pub async fn discard(self) -> Result<()> {
        match self.place {
            DraftPlace::Bucket(bucket, id) => bucket.remove(id).await,
            DraftPlace::Folder(folder, _) => {
                base::task::run_blocking(move || files::remove_folder(&folder.unfinished())).await
            }
        }
    }
}
