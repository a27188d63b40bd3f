//! Negotiates the remote write version with a server.
//!
//! If 2.0 is configured and a response suggests that the server does not know it (`is_unknown`), the sender
//! falls back to 1.0. If the server then rejects 1.0 with status 415, the sender returns to 2.0 for good. A
//! configured 1.0 never changes.

use base::{Error, Result};
use outbox::{Answer, Verdict};
use parking_lot::Mutex;
use std::fmt;

/// Headers in which a server of version 2.0 counts what it has written.
const WRITTEN_HEADERS: [&str; 3] = [
    "x-prometheus-remote-write-samples-written",
    "x-prometheus-remote-write-histograms-written",
    "x-prometheus-remote-write-exemplars-written",
];

/// Version of remote write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Version {
    /// `prometheus.WriteRequest`.
    #[default]
    V1,
    /// `io.prometheus.write.v2.Request`. Series have the metadata of their metric.
    V2,
}

impl Version {
    /// The version whose message has the name `message`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for other names.
    pub fn of_message(message: &str) -> Result<Self> {
        match message {
            "prometheus.WriteRequest" => Ok(Self::V1),
            "io.prometheus.write.v2.Request" => Ok(Self::V2),
            other => Err(Error::invalid(format!(
                "protobuf_message {other:?} is unknown; use prometheus.WriteRequest or io.prometheus.write.v2.Request"
            ))),
        }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::V1 => "remote write 1.0",
            Self::V2 => "remote write 2.0",
        })
    }
}

/// The protocol version used for a server: the configured one, unless the server's responses show that it supports only the other.
#[derive(Debug)]
pub struct AgreedVersion(Mutex<Agreement>);

#[derive(Debug)]
struct Agreement {
    version: Version,
    /// Whether the version is final, so that responses can no longer change it.
    is_certain: bool,
}

impl AgreedVersion {
    /// Starts with the configured version. Every server that supports 2.0 must also support 1.0, so only 1.0 is certain from the
    /// start.
    pub fn new(version: Version) -> Self {
        Self(Mutex::new(Agreement { version, is_certain: version == Version::V1 }))
    }

    /// The version of the next message.
    pub fn get(&self) -> Version {
        self.0.lock().version
    }

    /// Returns whether a message that was sent in `version` must be sent again in the other version, because
    /// `answer` shows that `server` does not support it. Switches the agreed version unless it is final.
    pub fn is_refuted_by(&self, version: Version, answer: &Answer, server: &str) -> bool {
        let mut agreement = self.0.lock();
        if !is_unknown(version, answer) {
            return false;
        }
        // If the versions differ, the answer to a concurrent request has changed it already.
        if version == agreement.version && !agreement.is_certain {
            *agreement = match version {
                Version::V2 => Agreement { version: Version::V1, is_certain: false },
                // The server supports only 2.0, but does not report what it has written.
                Version::V1 => Agreement { version: Version::V2, is_certain: true },
            };
            tracing::warn!(
                remote = server,
                "the server does not know {version}; it gets {} from now on",
                agreement.version
            );
        }
        version != agreement.version
    }
}

/// Whether this response may come from a server that does not know `version`. A version 1.0 server may read a
/// 2.0 message as an empty message, which it accepts, or as an invalid one.
fn is_unknown(version: Version, answer: &Answer) -> bool {
    let mut written = WRITTEN_HEADERS.iter().filter_map(|name| answer.headers.get(*name)).peekable();
    match (version, answer.status) {
        (_, 415) => true,
        (Version::V1, _) => false,
        (Version::V2, 400) => written.peek().is_none(),
        (Version::V2, _) => answer.verdict() == Verdict::Accepted && written.all(|count| count == "0"),
    }
}
