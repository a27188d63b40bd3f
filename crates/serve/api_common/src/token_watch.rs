//! Cancels running requests, streamed responses and websockets when their token or session ends or loses a permission.

use crate::authentication::{Caller, Evidence};
use crate::error::HttpError;
use auth::Principal;
use auth::token::{Rejection, TokenRegistry};
use axum::body::{Body, HttpBody};
use axum::response::Response;
use bytes::Bytes;
use hyper::body::{Frame, SizeHint};
use model::BoxFuture;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

/// Size of the parts in which a response is sent. The token is checked before each part, so after a revocation a slow reader gets only what
/// the connection has already buffered.
const PART_BYTES: usize = 64 << 10;

/// Interval at which a user's session is rechecked while their request is running.
const WATCH_INTERVAL: Duration = Duration::from_millis(500);

/// The caller of a request, with the means to check it again. An extension of the request and of its response.
#[derive(Clone)]
pub struct TokenWatch {
    tokens: Arc<TokenRegistry>,
    caller: Caller,
}

impl TokenWatch {
    pub fn new(tokens: Arc<TokenRegistry>, caller: Caller) -> Self {
        Self { tokens, caller }
    }

    /// Waits until the token or session is revoked, expires or loses a permission. Returns the error for the client.
    pub async fn ended(self) -> HttpError {
        match &self.caller.evidence {
            Evidence::ServiceToken(token) => self.tokens.wait_until_invalid(token).await.into(),
            Evidence::Person(sign_in, proof) => loop {
                tokio::time::sleep(WATCH_INTERVAL).await;
                // The check holds locks that all requests share. It runs as its own task, because this future
                // is not polled while a client has stopped reading, and would then keep these locks.
                let sign_in = sign_in.clone();
                let proof = proof.clone();
                let check =
                    base::task::spawn_job("session_check", async move { sign_in.authenticate(&proof).await });
                if let Err(rejection) = self.compare(check.await.unwrap_or(Err(Rejection::Unknown))) {
                    return rejection.into();
                }
            },
        }
    }

    /// Checks the caller again, against the state that this node already has.
    fn check(&self) -> Result<(), Rejection> {
        match &self.caller.evidence {
            Evidence::ServiceToken(token) => self.tokens.check_again(token),
            Evidence::Person(sign_in, proof) => self.compare(sign_in.principal(proof)),
        }
    }

    fn compare(&self, current: Result<Principal, Rejection>) -> Result<(), Rejection> {
        let earlier = &self.caller.principal;
        current?
            .includes(earlier)
            .then_some(())
            .ok_or_else(|| Rejection::Forbidden(format!("{earlier} has lost a permission")))
    }
}

/// Aborts a long response when its token ends. This must run after all middleware that buffers the body.
pub fn watch_body(mut response: Response) -> Response {
    let is_short = response.body().size_hint().upper().is_some_and(|bytes| bytes <= PART_BYTES as u64);
    match response.extensions_mut().remove::<TokenWatch>().filter(|_| !is_short) {
        Some(watch) => response.map(|body| {
            Body::new(WatchedBody { body, rest: Bytes::new(), ended: Box::pin(watch.clone().ended()), watch })
        }),
        None => response,
    }
}

struct WatchedBody {
    body: Body,
    /// Data of the last frame that were not passed on yet.
    rest: Bytes,
    watch: TokenWatch,
    /// Wakes the connection while `body` has nothing new.
    ended: BoxFuture<'static, HttpError>,
}

impl HttpBody for WatchedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        if let Err(rejection) = self.watch.check() {
            return Poll::Ready(Some(Err(axum::Error::new(rejection.to_string()))));
        }
        if let Poll::Ready(error) = self.ended.as_mut().poll(cx) {
            self.ended = Box::pin(std::future::pending());
            return Poll::Ready(Some(Err(axum::Error::new(error.text().to_owned()))));
        }
        if self.rest.is_empty() {
            match ready!(Pin::new(&mut self.body).poll_frame(cx)) {
                Some(Ok(frame)) if frame.is_data() => self.rest = frame.into_data().unwrap_or_default(),
                other => return Poll::Ready(other),
            }
        }
        let length = self.rest.len().min(PART_BYTES);
        Poll::Ready(Some(Ok(Frame::data(self.rest.split_to(length)))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        let exact = self.body.size_hint().exact();
        exact.map_or_else(SizeHint::new, |bytes| SizeHint::with_exact(bytes + self.rest.len() as u64))
    }
}
