//! Listings that either return every object or fail.
//!
//! Some S3-compatible stores mark a page as truncated but give no continuation token. `object_store` reads only the token, and would treat
//! such a page as the last one. So this module reads the `IsTruncated` flag from the response, and resumes the listing after the last key.
//! Azure's responses have no such flag.

use super::Backend;
use async_trait::async_trait;
use futures_util::TryStreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use object_store::client::{HttpClient, HttpConnector, HttpError, HttpRequest, HttpResponse, HttpService};
use object_store::list::{PaginatedListOptions, PaginatedListResult, PaginatedListStore};
use object_store::path::Path;
use object_store::{ClientOptions, ListResult, ObjectMeta, Result};
use quick_xml::events::Event;
use std::collections::BTreeSet;
use std::sync::Arc;

impl Backend {
    /// Lists the objects below `directory`. Some backends ignore `after`.
    pub fn list(&self, directory: &Path, after: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        if let Some(route) = &self.route {
            return route.clone().list(directory.clone(), after.cloned());
        }
        let Some(pages) = &self.pages else {
            let below = Some(directory).filter(|path| !path.is_root());
            return after
                .map_or_else(|| self.store.list(below), |after| self.store.list_with_offset(below, after));
        };
        let options = PaginatedListOptions { offset: after.map(Path::to_string), ..Default::default() };
        let objects = |page: ListResult| stream::iter(page.objects.into_iter().map(Ok));
        Box::pin(pages.list(directory, options).map_ok(objects).try_flatten())
    }

    /// Lists the folders directly below `directory`.
    pub fn folders<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<BTreeSet<Path>>> {
        match &self.route {
            Some(route) => route.folders(directory),
            None => Box::pin(self.own_folders(directory)),
        }
    }

    async fn own_folders(&self, directory: &Path) -> Result<BTreeSet<Path>> {
        let Some(pages) = &self.pages else {
            let below = Some(directory).filter(|path| !path.is_root());
            return Ok(self.store.list_with_delimiter(below).await?.common_prefixes.into_iter().collect());
        };
        let options = PaginatedListOptions { delimiter: Some("/".into()), ..Default::default() };
        let mut listing = pages.list(directory, options);
        let mut folders = BTreeSet::new();
        while let Some(page) = listing.try_next().await? {
            folders.extend(page.common_prefixes);
        }
        Ok(folders)
    }
}

/// A store with S3-style paginated listings. Its HTTP client must come from a [`TruncationConnector`].
#[derive(Clone)]
pub struct Pages(pub Arc<dyn PaginatedListStore>);

impl std::fmt::Debug for Pages {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Pages")
    }
}

impl Pages {
    fn list(
        &self,
        directory: &Path,
        options: PaginatedListOptions,
    ) -> BoxStream<'static, Result<ListResult>> {
        let prefix = (!directory.is_root()).then(|| format!("{directory}/"));
        let listing = Listing {
            pages: self.clone(),
            prefix,
            next: Some(options),
            last: String::new(),
            resumed_after: String::new(),
            is_sorted: true,
        };
        Box::pin(stream::try_unfold(listing, |mut listing| async move {
            let page = listing.next_page().await;
            page.map(|page| page.map(|page| (page, listing)))
        }))
    }
}

/// A listing in progress.
struct Listing {
    pages: Pages,
    prefix: Option<String>,
    /// The request for the next page; `None` at the end.
    next: Option<PaginatedListOptions>,
    /// All keys up to this one were listed.
    last: String,
    /// The key after which the listing was last resumed, because a truncated page had no continuation token.
    resumed_after: String,
    /// Whether the keys have been ascending so far. If not, the listing cannot be resumed after a key.
    is_sorted: bool,
}

impl Listing {
    async fn next_page(&mut self) -> Result<Option<ListResult>> {
        let Some(asked) = self.next.take() else { return Ok(None) };
        let PaginatedListResult { result: mut page, page_token } =
            self.pages.0.list_paginated(self.prefix.as_deref(), asked.clone()).await?;
        // A store that ignores the offset restarts from the beginning, so keys that were already listed are dropped.
        page.objects.retain(|object| object.location.as_ref() > self.resumed_after.as_str());
        self.note_keys(&page);
        self.next = match page_token.filter(|token| !token.is_empty()) {
            Some(token) if asked.page_token.as_ref() == Some(&token) => {
                return Err(cut_short("repeats its continuation token"));
            }
            Some(token) => Some(PaginatedListOptions { page_token: Some(token), ..asked }),
            None if page.extensions.get::<TruncationFlag>().is_none() => None,
            None if !self.is_sorted => {
                return Err(cut_short("gives no continuation token, and does not sort its keys"));
            }
            None if self.last == self.resumed_after => {
                return Err(cut_short("neither gives a continuation token nor goes on after start-after"));
            }
            None => {
                self.resumed_after.clone_from(&self.last);
                Some(PaginatedListOptions { offset: Some(self.last.clone()), page_token: None, ..asked })
            }
        };
        Ok(Some(page))
    }

    fn note_keys(&mut self, page: &ListResult) {
        for object in &page.objects {
            let key = object.location.as_ref();
            self.is_sorted &= key > self.last.as_str();
            key.clone_into(&mut self.last);
        }
        self.is_sorted &= page.common_prefixes.is_sorted_by_key(|folder| format!("{folder}/"));
        // `0` is the character after `/`, so this sorts after all keys in the folder and before the next folder.
        if let Some(end) = page.common_prefixes.iter().map(|folder| format!("{folder}0")).max()
            && end > self.last
        {
            self.last = end;
        }
    }
}

fn cut_short(reason: &str) -> object_store::Error {
    let text =
        format!("the store cuts the listing short, and {reason}; it must implement ListObjectsV2 completely");
    object_store::Error::Generic { store: "list", source: text.into() }
}

/// Extension of a response that is not the last page of its listing.
#[derive(Clone, Copy)]
struct TruncationFlag;

/// Creates clients that note whether a page of a listing says that it is truncated.
#[derive(Debug)]
pub struct TruncationConnector<C>(pub C);

#[derive(Debug)]
struct TruncationReader(HttpClient);

impl<C: HttpConnector> HttpConnector for TruncationConnector<C> {
    fn connect(&self, options: &ClientOptions) -> Result<HttpClient> {
        Ok(HttpClient::new(TruncationReader(self.0.connect(options)?)))
    }
}

#[async_trait]
impl HttpService for TruncationReader {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let is_listing =
            request.uri().query().is_some_and(|query| query.split('&').any(|pair| pair == "list-type=2"));
        let response = self.0.execute(request).await?;
        if !is_listing || !response.status().is_success() {
            return Ok(response);
        }
        let (mut parts, body) = response.into_parts();
        let body = body.bytes().await?;
        if is_truncated(&String::from_utf8_lossy(&body)) {
            parts.extensions.insert(TruncationFlag);
        }
        Ok(HttpResponse::from_parts(parts, body.into()))
    }
}

/// Reads the flag from the XML of a page. `object_store` parses the page next, and reports invalid XML.
fn is_truncated(xml: &str) -> bool {
    let mut reader = quick_xml::Reader::from_str(xml);
    loop {
        match reader.read_event() {
            Ok(Event::Start(tag)) if tag.local_name().as_ref() == "IsTruncated" => break,
            Ok(Event::Eof) | Err(_) => return false,
            Ok(_) => {}
        }
    }
    let Ok(Event::Text(text)) = reader.read_event() else { return false };
    let value = text.trim_ascii();
    value.eq_ignore_ascii_case("true") || value == "1"
}
