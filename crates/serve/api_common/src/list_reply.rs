//! Replies that list the objects of a tenant. They are encoded piece by piece while the client reads, away from the threads that
//! answer requests, so a list takes little memory however long it is.

use crate::context::Context;
use crate::error::HttpResult;
use axum::body::Body;
use axum::response::IntoResponse as _;
use base::{Error, Lease, Result};
use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt as _};
use http::header;
use model::Tenant;
use serde::Serialize;

/// A piece is sent once it reaches this size. A reply that fits into one piece has a known length and can be compressed.
pub(crate) const PIECE_BYTES: usize = 256 << 10;

/// Number of pieces in memory at once: the one being encoded, plus those in the connection's buffers.
const PIECES_IN_MEMORY: u64 = 4;

/// Appends the next part of a reply to a buffer. Returns `false` after the last part.
pub type WritePart = Box<dyn FnMut(&mut Vec<u8>) -> Result<bool> + Send>;

/// A list whose memory is reserved.
pub struct ListReply {
    lease: Lease,
}

impl ListReply {
    /// Reserves the memory of the pieces, and `held_bytes` for what the reply keeps until its client has read it, such as
    /// pointers to the objects.
    ///
    /// # Errors
    /// 503 while other requests use up the memory of the tenant.
    pub fn new(context: &Context, tenant: &Tenant, held_bytes: u64) -> HttpResult<Self> {
        let bytes = held_bytes.saturating_add(PIECES_IN_MEMORY * PIECE_BYTES as u64);
        Ok(Self { lease: context.request_resources(tenant).memory.lease(bytes)? })
    }

    /// Answers with `open`, the items as JSON with commas between them, and `close`.
    pub async fn json<T: Serialize>(
        self,
        open: impl Into<String>,
        mut items: impl Iterator<Item = T> + Send + 'static,
        close: impl Into<String>,
    ) -> HttpResult {
        let mut open = Some(open.into());
        let close = close.into();
        let write = move |buffer: &mut Vec<u8>| {
            let separator = open.take().map_or(&b","[..], |open| {
                buffer.extend_from_slice(open.as_bytes());
                b""
            });
            let Some(item) = items.next() else {
                buffer.extend_from_slice(close.as_bytes());
                return Ok(false);
            };
            buffer.extend_from_slice(separator);
            serde_json::to_writer(buffer, &item)
                .map_err(|error| Error::bug("cannot write JSON").with_source(error))?;
            Ok(true)
        };
        self.parts("application/json", Box::new(write)).await
    }

    /// Answers with the parts that `write` appends.
    pub async fn parts(self, content_type: &'static str, write: WritePart) -> HttpResult {
        let pieces = stream::try_unfold(Some(write), |write| async {
            let Some(mut write) = write else { return Ok(None) };
            base::task::run_blocking(move || {
                let mut piece = Vec::new();
                let mut has_more = true;
                while has_more && piece.len() < PIECE_BYTES {
                    has_more = write(&mut piece)?;
                }
                Ok(Some((Bytes::from(piece), has_more.then_some(write))))
            })
            .await
        });
        self.pieces(content_type, pieces.boxed()).await
    }

    /// Responds with pieces of any size. An error within the first [`PIECE_BYTES`] becomes the response. A later error aborts the
    /// connection, so that no client mistakes a partial list for a complete one.
    pub async fn pieces(
        self,
        content_type: &'static str,
        mut pieces: BoxStream<'static, Result<Bytes>>,
    ) -> HttpResult {
        let headers = [(header::CONTENT_TYPE, content_type)];
        let mut first = Vec::new();
        while first.len() < PIECE_BYTES {
            match pieces.next().await.transpose()? {
                Some(piece) => first.extend_from_slice(&piece),
                None => return Ok((headers, first).into_response()),
            }
        }
        let rest = pieces.inspect(move |piece| {
            let _held = &self.lease;
            if let Err(error) = piece {
                tracing::warn!(%error, "a list was broken off");
            }
        });
        Ok((headers, Body::from_stream(stream::iter([Ok(Bytes::from(first))]).chain(rest))).into_response())
    }
}
