//! Rejections of pushes.

use super::grpc::Code;
use crate::WireError;
use base::ErrorKind;
use http::StatusCode;

/// A rejected push, or the rejected part of one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PushError {
    /// Status over HTTP.
    pub status: StatusCode,
    /// Status over gRPC where it does not follow from that over HTTP.
    code: Option<Code>,
    /// Text without a line end. It may quote the body, so it need not be UTF-8.
    pub text: Vec<u8>,
}

impl PushError {
    /// An error with `text`, which has no line end.
    pub fn new(status: StatusCode, text: impl Into<Vec<u8>>) -> Self {
        Self { status, code: None, text: text.into() }
    }

    /// 400: the request is wrong.
    pub fn bad_request(text: impl Into<Vec<u8>>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, text)
    }

    /// An error about a call of gRPC.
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

impl From<WireError> for PushError {
    fn from(error: WireError) -> Self {
        let status = match error.kind() {
            ErrorKind::Limit => StatusCode::PAYLOAD_TOO_LARGE,
            _ => StatusCode::BAD_REQUEST,
        };
        Self::new(status, error.text())
    }
}
