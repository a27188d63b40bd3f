//! Names by which kinds of errors travel between nodes.

use base::ErrorKind;

const KINDS: &[ErrorKind] = &[
    ErrorKind::Invalid,
    ErrorKind::Limit,
    ErrorKind::Rate,
    ErrorKind::Missing,
    ErrorKind::Conflict,
    ErrorKind::Unavailable,
    ErrorKind::Busy,
    ErrorKind::Cancelled,
    ErrorKind::Corrupt,
    ErrorKind::Bug,
];

/// Name of `kind` on the wire. It never changes.
pub fn name(kind: ErrorKind) -> &'static str {
    match kind {
        ErrorKind::Invalid => "invalid",
        ErrorKind::Limit => "limit",
        ErrorKind::Rate => "rate",
        ErrorKind::Missing => "missing",
        ErrorKind::Conflict => "conflict",
        ErrorKind::Unavailable => "unavailable",
        ErrorKind::Busy => "busy",
        ErrorKind::Cancelled => "cancelled",
        ErrorKind::Corrupt => "corrupt",
        ErrorKind::Bug => "bug",
    }
}

/// The kind called `text`. Kinds of a newer program count as unavailable, after which callers try again.
pub fn parse(text: &str) -> ErrorKind {
    KINDS.iter().copied().find(|kind| name(*kind) == text).unwrap_or(ErrorKind::Unavailable)
}
