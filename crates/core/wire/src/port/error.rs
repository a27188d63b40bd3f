//! Rejections of pushes.

use super::grpc::Code;
use crate::WireError;
use base::ErrorKind;
use http::StatusCode;

/// An error keeps this much of the start and of the end of its text. The middle of a longer one only quotes the request.
const TEXT_END_BYTES: usize = 4 << 10;

/// A rejected push, or the rejected part of one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PushError {
    /// Status over HTTP.
    pub status: StatusCode,
    /// The gRPC status, if it cannot be derived from the HTTP status.
    code: Option<Code>,
    /// Text without a line end. It may quote the body, so it need not be UTF-8.
    pub text: Vec<u8>,
    /// A specific reason, for callers that need more than the status to react.
    pub reason: Option<PushErrorReason>,
}

/// A reason for a [`PushError`] to which callers react.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PushErrorReason {
    /// Some log lines are older than the tenant's limits allow. They may be accepted as a backfill.
    LinesTooOld,
}

impl PushError {
    /// An error with `text`, which has no line end. A long text loses its middle.
    pub fn new(status: StatusCode, text: impl Into<Vec<u8>>) -> Self {
        let mut text: Vec<u8> = text.into();
        if text.len() > 2 * TEXT_END_BYTES {
            text =
                [&text[..TEXT_END_BYTES], b" ... ".as_slice(), &text[text.len() - TEXT_END_BYTES..]].concat();
        }
        Self { status, code: None, text, reason: None }
    }

    /// 400: the request is wrong.
    pub fn bad_request(text: impl Into<Vec<u8>>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, text)
    }

    /// Creates an error with an explicit gRPC status.
    pub fn of_call(code: Code, text: impl Into<Vec<u8>>) -> Self {
        Self { code: Some(code), ..Self::bad_request(text) }
    }

    /// Status over gRPC.
    pub fn code(&self) -> Code {
        self.code.unwrap_or_else(|| Code::from_http(self.status))
    }

    /// The text for logs.
    pub fn message(&self) -> String {
        String::from_utf8_lossy(&self.text).into_owned()
    }
}

/// HTTP status of errors of `kind`.
pub fn status_of(kind: ErrorKind) -> StatusCode {
    match kind {
        ErrorKind::Invalid | ErrorKind::Limit => StatusCode::BAD_REQUEST,
        ErrorKind::Rate => StatusCode::TOO_MANY_REQUESTS,
        ErrorKind::Missing => StatusCode::NOT_FOUND,
        ErrorKind::Conflict => StatusCode::CONFLICT,
        ErrorKind::Unavailable | ErrorKind::Busy => StatusCode::SERVICE_UNAVAILABLE,
        // The status of nginx for "client closed request", which Loki's dashboards know too.
        ErrorKind::Cancelled => StatusCode::from_u16(499).unwrap_or(StatusCode::REQUEST_TIMEOUT),
        ErrorKind::Corrupt | ErrorKind::Bug => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

impl From<base::Error> for PushError {
    fn from(error: base::Error) -> Self {
        Self::new(status_of(error.kind()), error.to_string())
    }
}

impl From<WireError> for PushError {
    fn from(error: WireError) -> Self {
        let status = match error.kind() {
            ErrorKind::Limit => StatusCode::PAYLOAD_TOO_LARGE,
            _ => StatusCode::BAD_REQUEST,
        };
        Self::new(status, error.text())
    }
}
