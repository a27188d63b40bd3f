//! Finds out what the path of a client's `url` means. `https://host/logs` may be the push API itself, which a proxy has renamed, or
//! the prefix of all paths of a server. Only the server's answers can tell.

use super::http::{Addresses, LineProtocol};
use super::request::Request;
use super::{Client, shown_url};
use ::outbox::{Answer, Verdict};
use agent_config::ClientConfig;
use base::{Error, Result};
use bytes::Bytes;
use std::sync::OnceLock;
use std::time::Duration;

/// The addresses that a client's settings can mean.
pub struct Location {
    /// With `url` as the push API.
    given: Addresses,
    /// With `url` as a prefix; `None` if it is clearly the push API.
    below: Option<Addresses>,
    /// Whether `url` is a prefix. Set once a response of the server has settled the question.
    is_below: OnceLock<bool>,
}

impl Location {
    /// # Errors
    /// The errors of [`Addresses::new`].
    pub fn new(config: &ClientConfig) -> Result<Self> {
        Ok(Self {
            given: Addresses::new(config)?,
            below: Addresses::below_path(config),
            is_below: OnceLock::new(),
        })
    }

    pub fn addresses(&self) -> &Addresses {
        self.below.as_ref().filter(|_| self.is_below.get() == Some(&true)).unwrap_or(&self.given)
    }

    /// Returns the addresses with `url` as a prefix, as long as it is undecided whether they are the right
    /// ones.
    fn alternative(&self) -> Option<&Addresses> {
        self.below.as_ref().filter(|_| self.is_below.get().is_none())
    }
}

/// Whether `answer` says that there is no push API at its address: it is a 404 or 405, a redirect, or a web page.
fn is_wrong_path(answer: &Answer) -> bool {
    answer.verdict() == Verdict::Unknown || (answer.verdict() == Verdict::Denied && answer.status < 400)
}

impl Client {
    /// Posts `request`, after finding out, if necessary, whether the client's `url` is a prefix.
    pub(super) async fn post(&self, request: &Request<'_>, body: Bytes, timeout: Duration) -> Result<Answer> {
        if let Some(below) = self.location.alternative() {
            let at_given = request.target(&self.location.given);
            let at_below = request.target(below);
            // A push of log lines can try both addresses itself. Other requests rely on an empty push.
            if *at_below == below.lines {
                return self.post_lines_to_either(below, request, body, timeout).await;
            }
            if at_given != at_below {
                self.locate(request.tenant()).await?;
            }
        }
        self.post_to(self.addresses(), request, body, timeout).await
    }

    /// Locates the push API with an empty push, unless its path is already known. Until then, other requests
    /// must not go to the root of the host, because another application may be served there.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] if the response is inconclusive, for example because the server is
    /// down.
    pub(super) async fn locate(&self, tenant: &str) -> Result<()> {
        let Some(below) = self.location.alternative() else { return Ok(()) };
        let request = Request::without_lines(tenant);
        let body = request.encode(LineProtocol::Loki, self.format)?;
        let answer = self.post_lines_to_either(below, &request, body, self.config.timeout.duration()).await?;
        if self.location.alternative().is_some() && !is_wrong_path(&answer) {
            return Err(Error::unavailable(answer.reason()));
        }
        Ok(())
    }

    /// Posts log lines to the configured URL. If no push API is there, tries again with that URL as a prefix.
    async fn post_lines_to_either(
        &self,
        below: &Addresses,
        request: &Request<'_>,
        body: Bytes,
        timeout: Duration,
    ) -> Result<Answer> {
        let mut answer = self.post_to(&self.location.given, request, body.clone(), timeout).await?;
        let is_below = is_wrong_path(&answer);
        if is_below {
            answer = self.post_to(below, request, body, timeout).await?;
        }
        // Some servers reject an empty push, which still confirms the path. The rejection of a real push does
        // not, because a proxy may reject it for its size without checking the path.
        if answer.verdict() == Verdict::Accepted
            || (answer.verdict() == Verdict::Refused && request.lines() == 0)
        {
            self.decide(is_below);
        }
        Ok(answer)
    }

    fn decide(&self, is_below: bool) {
        if self.location.is_below.set(is_below).is_ok() {
            self.status.lock().url = shown_url(&self.config, self.part, self.addresses());
        }
    }
}
