//! Responses that may lack data. A handler reads incomplete data only through its request's [`MissingData`].
//! [`answer`] wraps every handler, and lets the response pass only if the handler has reported every reason
//! why data may be missing.
//!
//! A *doubt* is weaker than a reason: a node does not answer, and data is missing only if that node is
//! partitioned rather than dead. Doubts become warnings and never fail a request.

use crate::error::HttpError;
use axum::extract::{FromRequestParts, Request};
use axum::response::{IntoResponse as _, Response};
use base::{Error, Result};
use http::StatusCode;
use http::request::Parts;
use model::{BoxFuture, Completeness, PartialResponse};
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use wire::response::missing_data::{HEADER, header_value};

/// Reasons why the answer to one request may lack data. Clones share them.
#[derive(Clone)]
pub struct MissingData(Option<Arc<Reasons>>);

#[derive(Default)]
struct Reasons {
    partial: PartialResponse,
    /// Number of reasons that the handler has reported. Reasons are only ever added.
    told: AtomicUsize,
}

impl MissingData {
    /// A [`MissingData`] under which any read that may lack data fails.
    pub const REJECTED: Self = Self(None);

    /// Returns the completeness that the reads of the request require. Outside of [`answer`] nobody would check the reasons, so
    /// reads must be complete there.
    pub fn completeness(&self) -> Completeness {
        self.0.as_ref().map_or(Completeness::REQUIRED, |reasons| reasons.partial.completeness())
    }

    /// Marks the reasons collected so far as reported, and returns them together with the doubts. The caller must put them into its
    /// response body.
    #[must_use]
    pub fn tell(&self) -> Vec<String> {
        let mut texts = self.texts();
        if let Some(reasons) = &self.0 {
            reasons.told.store(texts.len(), Ordering::Relaxed);
            texts.extend(reasons.partial.doubts());
        }
        texts
    }

    /// Marks the reasons collected so far as reported, so that only the response header carries them. Use this for selection lists in
    /// formats that have no field for warnings. Otherwise one damaged block would make such lists fail until the block expires.
    pub fn tell_in_header(&self) {
        drop(self.tell());
    }

    /// Fails if data may be missing.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] with the reasons.
    pub fn require_none(&self) -> Result<()> {
        let texts = self.texts();
        if texts.is_empty() { Ok(()) } else { Err(refusal(&texts)) }
    }

    fn texts(&self) -> Vec<String> {
        self.0.as_ref().map_or_else(Vec::new, |reasons| reasons.partial.reasons())
    }
}

impl<S: Sync> FromRequestParts<S> for MissingData {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(parts.extensions.get().cloned().unwrap_or(Self(None)))
    }
}

fn refusal(reasons: &[String]) -> Error {
    Error::unavailable(format!("the answer would be incomplete: {}", reasons.join("; ")))
}

/// Answers `request` with `handler`. A response that may lack data gets the header with the reasons. It becomes a 503 if the
/// handler has not reported all of them. A 404 also becomes a 503, because the requested object may exist. A doubt is in the
/// header too, but changes no status.
pub fn answer(
    mut request: Request,
    handler: impl FnOnce(Request) -> BoxFuture<'static, Response>,
) -> BoxFuture<'static, Response> {
    let reasons = Arc::new(Reasons::default());
    request.extensions_mut().insert(MissingData(Some(reasons.clone())));
    let response = handler(request);
    Box::pin(async move { checked(response.await, &reasons) })
}

fn checked(mut response: Response, reasons: &Reasons) -> Response {
    let mut texts = reasons.partial.reasons();
    let status = response.status();
    let is_failure = status.as_u16() >= 400 && status != StatusCode::NOT_FOUND;
    if is_failure {
        return response;
    }
    if status == StatusCode::NOT_FOUND && !texts.is_empty()
        || reasons.told.load(Ordering::Relaxed) < texts.len()
    {
        return HttpError::from(refusal(&texts)).into_response();
    }
    texts.extend(reasons.partial.doubts());
    if !texts.is_empty() {
        response.headers_mut().insert(HEADER, header_value(&texts));
    }
    response
}

#[cfg(test)]
mod tests;
