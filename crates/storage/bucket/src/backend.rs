//! Opens the storage that the configuration names. Each kind of storage is a file here, and a row of [`STORES`].

mod azure;
mod case_guard;
mod checksums;
mod directory;
mod gcs;
mod listing;
mod proxy;
mod s3;
mod single_writer;

pub use directory::open_at as open_directory;
pub use s3::REDIRECTED;

use base::{Error, Result};
use bytes::Bytes;
use checksums::ChecksumUploads;
use config::Config;
use config::storage::HttpClientConfig;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use listing::Pages;
use object_store::list::PaginatedListStore;
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{
    Certificate, ClientOptions, GetOptions, GetResult, ObjectMeta, ObjectStore, ObjectStoreExt as _, PutMode,
    RetryConfig,
};
use single_writer::SingleWriter;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// Storage of objects.
#[derive(Clone, Debug)]
pub struct Backend {
    /// The client of the `object_store` crate. Its listings can be incomplete and it ignores `route`, so use the methods of [`Backend`].
    pub store: Arc<dyn ObjectStore>,
    /// The same client as `store`, set only for stores with S3-style paginated listings.
    pub pages: Option<Pages>,
    /// Name of the backend in errors. Keys of the disk cache are derived from it.
    pub address: String,
    /// Local directory of the objects. `None` for remote objects, whose ranges are joined and cached.
    pub directory: Option<PathBuf>,
    /// Meaning of status 409.
    pub conflicts: Conflicts,
    /// Uploads with checksums. `None` for storage that never demands them.
    pub checksums: Option<Arc<ChecksumUploads>>,
    /// Set if objects are created without conditional puts.
    pub single_writer: Option<Arc<SingleWriter>>,
    /// Set while the objects are being moved here from another bucket, which receives all requests until the
    /// move ends.
    pub route: Option<Arc<dyn Router>>,
}

/// Passes a backend's requests on to other backends. Its methods mirror the methods of [`Backend`].
pub trait Router: std::fmt::Debug + Send + Sync {
    /// Names the backends for errors.
    fn name(&self) -> String;
    /// Returns the backend that currently serves reads, and the name of `path` in that backend.
    fn resolve<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, object_store::Result<(&'a Backend, Path)>>;
    fn put<'a>(
        &'a self,
        path: &'a Path,
        bytes: Bytes,
        mode: PutMode,
    ) -> BoxFuture<'a, object_store::Result<()>>;
    fn delete<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, object_store::Result<()>>;
    fn list(
        self: Arc<Self>,
        directory: Path,
        after: Option<Path>,
    ) -> BoxStream<'static, object_store::Result<ObjectMeta>>;
    fn folders<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, object_store::Result<BTreeSet<Path>>>;
}

/// Meaning of status 409 as the answer to a put that must create its object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conflicts {
    /// The object exists.
    Exists,
    /// Another request for the same name is in progress, and the put should be repeated.
    Repeat,
}

impl Conflicts {
    /// Whether the put that has failed with `error` should be repeated.
    pub fn asks_to_repeat(self, error: &object_store::Error) -> bool {
        const CONFLICT: u16 = 409;
        self == Self::Repeat && status_of(error) == Some(CONFLICT)
    }
}

/// Extracts the HTTP status from an error. `object_store` exposes it only in the error message.
pub fn status_of(e: &object_store::Error) -> Option<u16> {
    let text = e.to_string();
    let (_, status) = text.split_once("status code: ")?;
    status.get(..3)?.parse().ok()
}

/// Opens a kind of storage if the configuration names a bucket of it.
type Open = fn(&Config) -> Result<Option<Backend>>;

/// All kinds of object stores. The first that the configuration names is used, otherwise a local directory.
const STORES: &[Open] = &[s3::open, azure::open, gcs::open];

/// Opens the storage that `config` names. Sends no request.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a wrong configuration, [`base::ErrorKind::Unavailable`] when the
/// directory cannot be created.
pub fn open(config: &Config) -> Result<Backend> {
    open_store(config)?.map_or_else(|| directory::open_at(&config.block_directory()), Ok)
}

/// Like [`open`], but `None` if `config` names no object store.
pub fn open_store(config: &Config) -> Result<Option<Backend>> {
    STORES.iter().find_map(|open| open(config).transpose()).transpose()
}

/// Like [`open`], but the local directory is `chunks_directory`, and is not created.
pub fn open_existing(config: &Config) -> Result<Backend> {
    let path = std::path::Path::new(&config.common.storage.filesystem.chunks_directory);
    open_store(config)?.map_or_else(|| directory::open_existing(path), Ok)
}

/// An empty backend in memory, for tests. It counts as remote, so that tests take the same path as S3.
pub fn memory() -> Backend {
    Backend::remote(InMemory::new(), "memory".to_owned())
}

impl Backend {
    /// Creates a backend for a remote store in which status 409 means that the object already exists.
    fn remote(store: impl ObjectStore, address: String) -> Self {
        Self {
            store: Arc::new(store),
            pages: None,
            address,
            directory: None,
            conflicts: Conflicts::Exists,
            checksums: None,
            single_writer: None,
            route: None,
        }
    }

    /// Like [`Self::remote`], for a store with paginated listings such as S3.
    fn paginated(store: impl ObjectStore + PaginatedListStore + Clone, address: String) -> Self {
        Self { pages: Some(Pages(Arc::new(store.clone()))), ..Self::remote(store, address) }
    }

    /// Makes one attempt to upload an object.
    pub fn put<'a>(
        &'a self,
        path: &'a Path,
        bytes: Bytes,
        mode: PutMode,
    ) -> BoxFuture<'a, object_store::Result<()>> {
        Box::pin(async move {
            match (&self.route, &self.single_writer, mode) {
                (Some(route), _, mode) => route.put(path, bytes, mode).await,
                (_, Some(writer), PutMode::Create) => writer.create(self, path, bytes).await,
                (_, _, mode) => self.upload(path, bytes, mode).await,
            }
        })
    }

    /// Makes one attempt to read an object.
    pub async fn get(&self, path: &Path, options: GetOptions) -> object_store::Result<GetResult> {
        let Some(route) = &self.route else { return self.store.get_opts(path, options).await };
        let (backend, path) = route.resolve(path).await?;
        backend.store.get_opts(&path, options).await
    }

    /// Makes one attempt to read the attributes of an object.
    pub async fn head(&self, path: &Path) -> object_store::Result<ObjectMeta> {
        let Some(route) = &self.route else { return self.store.head(path).await };
        let (backend, path) = route.resolve(path).await?;
        backend.store.head(&path).await
    }

    async fn upload(&self, path: &Path, bytes: Bytes, mode: PutMode) -> object_store::Result<()> {
        match &self.checksums {
            Some(checksums) => checksums.put(&*self.store, path, bytes.into(), mode).await,
            None => self.store.put_opts(path, bytes.into(), mode.into()).await.map(drop),
        }
    }

    /// Makes one attempt to delete an object.
    pub fn delete<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, object_store::Result<()>> {
        if let Some(route) = &self.route {
            return route.delete(path);
        }
        if let Some(writer) = &self.single_writer {
            writer.release(path);
        }
        Box::pin(self.store.delete(path))
    }
}

/// Options of the HTTP client. Only connecting has a timeout here: the module `request` limits and retries
/// whole requests, the same way for all backends.
fn client_options(http: &HttpClientConfig, allow_http: bool) -> Result<(ClientOptions, RetryConfig)> {
    let mut options = ClientOptions::new()
        .with_allow_http(allow_http)
        .with_connect_timeout(Duration::from_secs(5))
        .with_timeout_disabled();
    if http.insecure_skip_verify {
        options = options.with_allow_invalid_certificates(true);
    }
    if !http.ca_file.is_empty() {
        let failed = || Error::invalid(format!("cannot use http_config.ca_file {:?}", http.ca_file));
        let pem = base::text_file::read_bytes(&http.ca_file).map_err(|e| failed().with_source(e))?;
        for certificate in Certificate::from_pem_bundle(&pem).map_err(|e| failed().with_source(e))? {
            options = options.with_root_certificate(certificate);
        }
    }
    Ok((options, RetryConfig { max_retries: 0, ..RetryConfig::default() }))
}

/// Validates `url`, which was built from `settings`. The client would panic on its first request to an invalid URL.
fn check_url(url: &str, settings: &str) -> Result<()> {
    let invalid = || Error::invalid(format!("{url:?} is not a valid URL; correct {settings}"));
    // The client uses both parsers, and each accepts some texts that the other one rejects.
    reqwest::Url::parse(url).map_err(|e| invalid().with_source(e))?;
    url.parse::<http::Uri>().map(drop).map_err(|e| invalid().with_source(e))
}

fn first_non_empty<const N: usize>(texts: [&str; N]) -> Option<String> {
    texts.into_iter().find(|text| !text.is_empty()).map(str::to_owned)
}

#[cfg(test)]
mod tests;
