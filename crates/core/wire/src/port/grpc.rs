//! Framing, compression and status of gRPC calls. Messages are decoded and encoded without generated code, so a request is one message
//! after a prefix of five bytes, and the status is in the trailers of the response.
//!
//! Retryable errors use `UNAVAILABLE`, because OTLP clients retry `RESOURCE_EXHAUSTED` only if the server specifies a delay.

use super::{Answer, PushError};
use crate::decompress::Encoding;
use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use percent_encoding::{AsciiSet, CONTROLS, percent_encode};

const GRPC_STATUS: HeaderName = HeaderName::from_static("grpc-status");
const GRPC_MESSAGE: HeaderName = HeaderName::from_static("grpc-message");

/// Bytes before a message: a flag for compression, and the length.
pub const PREFIX_BYTES: usize = 5;

/// Maximum number of bytes of an error text in a header.
const ERROR_BYTES_MAX: usize = 4096;

/// Status codes of gRPC for errors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u16)]
pub enum Code {
    /// The request is wrong.
    InvalidArgument = 3,
    /// There is no such thing.
    NotFound = 5,
    /// The client may not do this.
    PermissionDenied = 7,
    /// The request is too large.
    ResourceExhausted = 8,
    /// There is no such method.
    Unimplemented = 12,
    /// The message is damaged.
    Internal = 13,
    /// The client should retry the call.
    Unavailable = 14,
    /// The client is not authenticated.
    Unauthenticated = 16,
}

impl Code {
    /// Status of a call that would fail with `status` over HTTP.
    pub fn from_http(status: StatusCode) -> Self {
        match status {
            StatusCode::BAD_REQUEST | StatusCode::UNPROCESSABLE_ENTITY => Self::InvalidArgument,
            StatusCode::UNAUTHORIZED => Self::Unauthenticated,
            StatusCode::NOT_FOUND => Self::NotFound,
            StatusCode::PAYLOAD_TOO_LARGE => Self::ResourceExhausted,
            StatusCode::TOO_MANY_REQUESTS => Self::Unavailable,
            status if status.is_server_error() => Self::Unavailable,
            // Any other status means a blocked tenant, because `block_ingestion_status_code` can be set to any value.
            _ => Self::PermissionDenied,
        }
    }
}

/// Extracts the single message from `body`, and returns it with the compression that `headers` name.
///
/// # Errors
/// [`Code::Internal`] unless there is exactly one message; [`Code::Unimplemented`] for an unknown compression.
pub fn unframe(headers: &HeaderMap, body: &Bytes) -> Result<(Option<Encoding>, Bytes), PushError> {
    let invalid = |text: &str| PushError::of_call(Code::Internal, text);
    let Some(([flag, a, b, c, d], rest)) = body.split_first_chunk::<PREFIX_BYTES>() else {
        return Err(invalid("missing request message"));
    };
    let length = u32::from_be_bytes([*a, *b, *c, *d]) as usize;
    match rest.len() {
        len if len < length => return Err(invalid("request message is cut")),
        len if len > length => return Err(invalid("more than one request message")),
        _ => {}
    }
    let compression = if *flag == 1 { compression(headers)? } else { None };
    Ok((compression, body.slice(PREFIX_BYTES..)))
}

fn compression(headers: &HeaderMap) -> Result<Option<Encoding>, PushError> {
    let name = headers.get("grpc-encoding").map_or(&b""[..], HeaderValue::as_bytes);
    match name {
        b"" | b"identity" => Ok(None),
        b"gzip" => Ok(Some(Encoding::Gzip)),
        b"deflate" => Ok(Some(Encoding::Deflate)),
        b"snappy" => Ok(Some(Encoding::Snappy)),
        b"zstd" => Ok(Some(Encoding::Zstd)),
        other => {
            let text = [b"unsupported grpc-encoding ", other].concat();
            Err(PushError::of_call(Code::Unimplemented, text))
        }
    }
}

/// Builds a response from encoded messages (exactly one, except for streaming calls), or from an error.
pub fn answer<M: AsRef<[u8]>>(result: Result<&[M], &PushError>) -> Answer {
    let mut headers = HeaderMap::new();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    headers.insert("grpc-accept-encoding", HeaderValue::from_static("identity,gzip,deflate,snappy,zstd"));
    let mut body = Vec::new();
    let mut trailers = None;
    match result {
        Ok(messages) => {
            for message in messages {
                let message = message.as_ref();
                body.push(0);
                body.extend_from_slice(&(message.len() as u32).to_be_bytes());
                body.extend_from_slice(message);
            }
            trailers = Some(HeaderMap::from_iter([(GRPC_STATUS, HeaderValue::from_static("0"))]));
        }
        // A response without a message has its status in the headers instead of the trailers.
        Err(error) => {
            headers.insert(GRPC_STATUS, HeaderValue::from(error.code() as u16));
            if let Ok(text) = HeaderValue::from_str(&percent_encoded(&error.text)) {
                headers.insert(GRPC_MESSAGE, text);
            }
        }
    }
    Answer { status: StatusCode::OK, headers, body: body.into(), trailers }
}

/// Answer to a rejected call.
pub fn refusal(error: &PushError) -> Answer {
    answer::<&[u8]>(Err(error))
}

/// `text` in the encoding of the header `grpc-message`.
fn percent_encoded(text: &[u8]) -> String {
    const ESCAPED: &AsciiSet = &CONTROLS.add(b'%');
    percent_encode(&text[..text.len().min(ERROR_BYTES_MAX)], ESCAPED).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_texts_are_escaped() {
        assert_eq!(percent_encoded("a% é\n".as_bytes()), "a%25 %C3%A9%0A");
    }
}
