//! Errors after which nobody knows whether a service has taken a notification.

use base::{Error, ErrorKind};
use std::fmt;

/// The reason why no answer came.
#[derive(Debug)]
struct NoAnswer(Error);

impl fmt::Display for NoAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl std::error::Error for NoAnswer {}

/// Wraps a connection error, so that `may_have_arrived` recognises it. Other errors, such as those of the
/// firewall, are returned unchanged.
pub fn unanswered(error: Error) -> Error {
    match error.kind() {
        ErrorKind::Unavailable => Error::unavailable("no answer").with_source(NoAnswer(error)),
        _ => error,
    }
}

/// Whether the service may have taken a notification in spite of `error`, because no answer came.
/// The HTTP client does not tell a failed connect from a lost answer, so both count.
pub fn may_have_arrived(error: &Error) -> bool {
    std::error::Error::source(error).is_some_and(|source| source.is::<NoAnswer>())
}
