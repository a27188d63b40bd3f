//! Separates objects whose names differ only in case, on a file system that ignores case.
//!
//! The first spelling of a name owns it. For reads, listings and deletions, any other spelling does not exist, as in other stores, and a
//! put to it fails. Otherwise the tenant `team` would read, replace and delete the objects of `Team`. Range reads bypass this guard,
//! because the reader got the object's name and size from an earlier request.

use async_trait::async_trait;
use base::platform::has_other_case;
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt as _, TryStreamExt as _};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta, ObjectStore,
    ObjectStoreExt as _, PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use std::path::PathBuf;
use std::sync::Arc;
use std::{fmt, io};

/// A local directory that compares names exactly.
#[derive(Clone, Debug)]
pub struct CaseGuard {
    store: Arc<LocalFileSystem>,
    directory: PathBuf,
}

#[derive(Clone, Copy, PartialEq)]
enum Intent {
    Find,
    Create,
}

impl CaseGuard {
    /// Wraps `store`, whose objects are in `directory`.
    pub fn new(store: LocalFileSystem, directory: &std::path::Path) -> Self {
        Self { store: Arc::new(store), directory: directory.to_owned() }
    }

    /// Returns the first component of `path` that exists on disk with a different letter case.
    async fn conflict(&self, path: &Path, intent: Intent) -> Result<Option<String>> {
        let directory = self.directory.clone();
        let path = path.to_string();
        let found = base::task::run_blocking(move || find_conflict(directory, &path, intent)).await;
        found.map_err(|error| Error::Generic { store: "directory", source: error.into() })
    }

    async fn check_found(&self, path: &Path) -> Result<()> {
        match self.conflict(path, Intent::Find).await? {
            Some(_) => Err(Error::NotFound {
                path: path.to_string(),
                source: io::Error::from(io::ErrorKind::NotFound).into(),
            }),
            None => Ok(()),
        }
    }

    async fn check_created(&self, path: &Path) -> Result<()> {
        let Some(part) = self.conflict(path, Intent::Create).await? else { return Ok(()) };
        let text = format!(
            "{part:?} differs only in case from a name that exists, and this file system ignores case; choose another name, or move \
             the data to a case-sensitive volume"
        );
        // This kind of error is not retried, and concerns only its folder.
        Err(Error::PermissionDenied { path: path.to_string(), source: text.into() })
    }

    async fn hides(&self, prefix: Option<&Path>) -> Result<bool> {
        let Some(prefix) = prefix else { return Ok(false) };
        Ok(self.conflict(prefix, Intent::Find).await?.is_some())
    }
}

fn find_conflict(mut directory: PathBuf, path: &str, intent: Intent) -> io::Result<Option<String>> {
    let mut parts = path.split('/').peekable();
    while let Some(part) = parts.next() {
        // A folder is created before it is checked, so that only one of two concurrent spellings passes.
        if intent == Intent::Create && parts.peek().is_some() {
            base::file::create_directory(&directory.join(part))?;
        }
        if has_other_case(&directory, part)? {
            return Ok(Some(part.to_owned()));
        }
        directory.push(part);
    }
    Ok(None)
}

impl fmt::Display for CaseGuard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.store, f)
    }
}

#[async_trait]
impl ObjectStore for CaseGuard {
    async fn put_opts(&self, path: &Path, payload: PutPayload, options: PutOptions) -> Result<PutResult> {
        self.check_created(path).await?;
        self.store.put_opts(path, payload, options).await
    }

    async fn put_multipart_opts(
        &self,
        path: &Path,
        options: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        self.check_created(path).await?;
        self.store.put_multipart_opts(path, options).await
    }

    async fn get_opts(&self, path: &Path, options: GetOptions) -> Result<GetResult> {
        self.check_found(path).await?;
        self.store.get_opts(path, options).await
    }

    fn delete_stream(&self, paths: BoxStream<'static, Result<Path>>) -> BoxStream<'static, Result<Path>> {
        let guard = self.clone();
        let delete = move |path: Path| {
            let guard = guard.clone();
            async move {
                guard.check_found(&path).await?;
                guard.store.delete(&path).await.map(|()| path)
            }
        };
        paths.and_then(delete).boxed()
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        let guard = self.clone();
        let prefix = prefix.cloned();
        let listing = async move {
            let is_hidden = guard.hides(prefix.as_ref()).await?;
            Ok::<_, Error>(if is_hidden {
                stream::empty().boxed()
            } else {
                guard.store.list(prefix.as_ref())
            })
        };
        stream::once(listing).try_flatten().boxed()
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        let mut listing = self.store.list_with_delimiter(prefix).await?;
        if self.hides(prefix).await? {
            listing.common_prefixes.clear();
            listing.objects.clear();
        }
        Ok(listing)
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.check_found(from).await?;
        self.check_created(to).await?;
        self.store.copy_opts(from, to, options).await
    }
}
