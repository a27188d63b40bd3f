//! Discovers the region of a bucket if the configuration names none. A store rejects a request that is signed for the wrong region and
//! names the right one, which is then used to sign the retry.

use async_trait::async_trait;
use futures_util::StreamExt as _;
use futures_util::stream::{self, BoxStream};
use http::StatusCode;
use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use object_store::list::{PaginatedListOptions, PaginatedListResult, PaginatedListStore};
use object_store::path::Path;
use object_store::{
    ClientOptions, CopyOptions, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta, ObjectStore,
    PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use parking_lot::Mutex;
use std::fmt;
use std::sync::Arc;

/// Prefix of the error message for a response that redirects a request to another region.
pub const REDIRECTED: &str = "the store redirects to the region";
const NAME_BYTES_MAX: usize = 64;

/// The region for which requests are signed.
#[derive(Debug)]
pub struct Region {
    name: Mutex<String>,
    /// Whether the region is set in the configuration. If so, a redirect to another region is an error.
    is_fixed: bool,
}

impl Region {
    pub fn new(name: String, is_fixed: bool) -> Arc<Self> {
        Arc::new(Self { name: Mutex::new(name), is_fixed })
    }

    fn follow(&self, named: &str) {
        let mut name = self.name.lock();
        if !self.is_fixed && *name != named {
            tracing::info!(region = named, "the store has named the region of the bucket");
            named.clone_into(&mut name);
        }
    }
}

/// Extracts the region from an AWS endpoint, such as `eu-west-1` from `s3.eu-west-1.amazonaws.com`. Returns
/// `None` for other hosts, and for those without a region.
pub fn region_of_host(endpoint: &str) -> Option<&str> {
    let host = endpoint.rsplit("://").next()?.split(['/', ':']).next()?;
    let labels = host.trim_end_matches(".cn").strip_suffix(".amazonaws.com")?;
    let last = labels.trim_end_matches(".vpce").rsplit('.').next()?;
    let region = last.trim_start_matches("s3-").trim_start_matches("fips-");
    (region.matches('-').count() >= 2 && region.ends_with(|c: char| c.is_ascii_digit())).then_some(region)
}

/// Creates HTTP clients that update the `Region` when an error response names the bucket's region.
#[derive(Debug)]
pub struct RegionConnector<C>(pub C, pub Arc<Region>);

#[derive(Debug)]
struct RegionReader(HttpClient, Arc<Region>);

impl<C: HttpConnector> HttpConnector for RegionConnector<C> {
    fn connect(&self, options: &ClientOptions) -> Result<HttpClient> {
        Ok(HttpClient::new(RegionReader(self.0.connect(options)?, self.1.clone())))
    }
}

#[async_trait]
impl HttpService for RegionReader {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let response = self.0.execute(request).await?;
        let is_moved = response.status() == StatusCode::MOVED_PERMANENTLY;
        if !is_moved && response.status() != StatusCode::BAD_REQUEST {
            return Ok(response);
        }
        let (parts, body) = response.into_parts();
        let body = body.bytes().await?;
        let text = String::from_utf8_lossy(&body).into_owned();
        let in_header = parts.headers.get("x-amz-bucket-region").and_then(|value| value.to_str().ok());
        let in_body = || Some(text.split_once("<Region>")?.1.split_once("</Region>")?.0);
        if let Some(named) = in_header.or_else(in_body).filter(|name| is_region_name(name)) {
            self.1.follow(named);
            // The error is built here, because the client would drop the region name from its own error.
            if is_moved {
                return Err(HttpError::new_boxed(
                    HttpErrorKind::Unknown,
                    format!("{REDIRECTED} {named}").into(),
                ));
            }
        }
        Ok(HttpResponse::from_parts(parts, body.into()))
    }
}

/// Whether `name` is a plausible region name. It must be validated because it becomes part of Amazon's host name.
fn is_region_name(name: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&name.len())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

/// A client that is built again when its [`Region`] changes.
#[derive(Clone)]
pub struct RegionalClient(Arc<Clients>);

struct Clients {
    builder: AmazonS3Builder,
    region: Arc<Region>,
    built: Mutex<Option<(String, AmazonS3)>>,
}

impl RegionalClient {
    pub fn new(builder: AmazonS3Builder, region: Arc<Region>) -> Self {
        Self(Arc::new(Clients { builder, region, built: Mutex::default() }))
    }

    /// The client for the current region.
    pub fn current(&self) -> Result<AmazonS3> {
        let Clients { builder, region, built } = &*self.0;
        let mut built = built.lock();
        let name = region.name.lock().clone();
        if let Some((_, client)) = built.as_ref().filter(|(built_for, _)| *built_for == name) {
            return Ok(client.clone());
        }
        let client = builder.clone().with_region(&name).build()?;
        *built = Some((name, client.clone()));
        Ok(client)
    }

    fn stream<T: Send + 'static>(
        &self,
        make: impl FnOnce(AmazonS3) -> BoxStream<'static, Result<T>>,
    ) -> BoxStream<'static, Result<T>> {
        self.current().map_or_else(|error| stream::iter([Err(error)]).boxed(), make)
    }
}

// `Debug` is written by hand, because the builder holds secrets.
impl fmt::Debug for RegionalClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("RegionalClient").field(&self.0.region).finish()
    }
}

impl fmt::Display for RegionalClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("S3")
    }
}

#[async_trait]
impl ObjectStore for RegionalClient {
    async fn put_opts(&self, path: &Path, payload: PutPayload, options: PutOptions) -> Result<PutResult> {
        self.current()?.put_opts(path, payload, options).await
    }

    async fn put_multipart_opts(
        &self,
        path: &Path,
        options: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        self.current()?.put_multipart_opts(path, options).await
    }

    async fn get_opts(&self, path: &Path, options: GetOptions) -> Result<GetResult> {
        self.current()?.get_opts(path, options).await
    }

    fn delete_stream(&self, paths: BoxStream<'static, Result<Path>>) -> BoxStream<'static, Result<Path>> {
        self.stream(|client| client.delete_stream(paths))
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        self.stream(|client| client.list(prefix))
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.current()?.list_with_delimiter(prefix).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.current()?.copy_opts(from, to, options).await
    }
}

#[async_trait]
impl PaginatedListStore for RegionalClient {
    async fn list_paginated(
        &self,
        prefix: Option<&str>,
        options: PaginatedListOptions,
    ) -> Result<PaginatedListResult> {
        self.current()?.list_paginated(prefix, options).await
    }
}
