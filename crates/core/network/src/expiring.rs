//! Caches tokens and credentials that expire, and provides helpers for the requests that fetch them.

use crate::body::read_body;
use crate::connector::plain_client;
use base::{Error, Result};
use futures_util::future::BoxFuture;
use serde_json::Value;
use std::fmt;
use std::time::{Duration, Instant};
use tokio::sync::Mutex;

/// A value is replaced this long before it expires, but not before half of its lifetime has passed.
const MARGIN: Duration = Duration::from_secs(300);
/// Lifetime of a token whose server does not state one.
const VALIDITY: Duration = Duration::from_secs(300);
/// Longest time for which a value is used.
const VALIDITY_MAX: Duration = Duration::from_secs(3600);
/// Minimum age at which a rejected value is replaced. Replacing a fresh value is pointless, because the next one would be
/// rejected too.
const REFUSED_AGE: Duration = Duration::from_secs(30);
/// Timeout of a token request.
pub const TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum size of a response.
pub const ANSWER_BYTES_MAX: usize = 1 << 20;
/// Maximum number of characters of a response that are quoted in an error.
const ERROR_CHARS_MAX: usize = 300;

/// A value that is fetched again shortly before it expires.
pub struct Expiring<T>(Mutex<Option<Entry<T>>>);

struct Entry<T> {
    value: T,
    asked: Instant,
    ends: Instant,
}

impl<T> Default for Expiring<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T: Clone> Expiring<T> {
    /// Returns the current value, or else runs `fetch`, which returns a new value and its lifetime. Concurrent callers share one
    /// fetch.
    ///
    /// # Errors
    /// The errors of `fetch`.
    pub async fn get(&self, fetch: impl Future<Output = Result<(T, Duration)>>) -> Result<T> {
        let mut current = self.0.lock().await;
        if let Some(fetched) = &*current
            && Instant::now() < fetched.ends
        {
            return Ok(fetched.value.clone());
        }
        let asked = Instant::now();
        let (value, validity) = fetch.await?;
        let validity = validity.min(VALIDITY_MAX);
        let ends = asked + validity.saturating_sub(MARGIN).max(validity / 2);
        *current = Some(Entry { value: value.clone(), asked, ends });
        Ok(value)
    }

    /// Forgets the value, because a server does not accept it.
    pub async fn clear(&self) {
        *self.0.lock().await = None;
    }

    /// Discards the value after a server has rejected a request with it. A fresh value is kept, because the rejection may have
    /// another cause.
    pub async fn clear_if_old(&self) {
        let mut current = self.0.lock().await;
        if current.as_ref().is_some_and(|fetched| fetched.asked.elapsed() >= REFUSED_AGE) {
            *current = None;
        }
    }
}

impl<T> fmt::Debug for Expiring<T> {
    /// Omits the value, which may be a secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Expiring")
    }
}

/// Client for requests to token servers.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a proxy in the environment that cannot be used.
pub fn client() -> Result<reqwest::Client> {
    plain_client(TIMEOUT)
}

/// Text of a successful answer.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] for other answers, with their text.
pub fn answer(request: reqwest::RequestBuilder) -> BoxFuture<'static, Result<String>> {
    Box::pin(async move {
        let failed =
            |error: reqwest::Error| Error::unavailable("the token server does not answer").with_source(error);
        answer_text(request.send().await.map_err(failed)?).await
    })
}

/// Like [`answer`], for a request that was sent already.
pub fn answer_text(response: reqwest::Response) -> BoxFuture<'static, Result<String>> {
    Box::pin(async move {
        let status = response.status();
        let url = response.url().clone();
        let text = read_body(response, ANSWER_BYTES_MAX).await?;
        let text = String::from_utf8_lossy(&text).into_owned();
        if status.is_success() {
            return Ok(text);
        }
        let text: String = text.trim().chars().take(ERROR_CHARS_MAX).collect();
        Err(Error::unavailable(format!("{url} answers with status {}: {text}", status.as_u16())))
    })
}

/// The token in an answer of OAuth 2.0, with the time for which it is valid.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] for an answer without a token.
pub fn parse_token(answer: &str) -> Result<(String, Duration)> {
    let answer: Value = serde_json::from_str(answer).map_err(|error| {
        Error::unavailable("the answer of the token server is not JSON").with_source(error)
    })?;
    let token = answer["access_token"].as_str();
    let token =
        token.ok_or_else(|| Error::unavailable("the answer of the token server has no access_token"))?;
    // Some Azure services and PayPal send the number as a string.
    let seconds = answer["expires_in"].as_f64().or_else(|| answer["expires_in"].as_str()?.parse().ok());
    let seconds = seconds.filter(|seconds| *seconds > 0.0);
    let validity = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    Ok((token.to_owned(), validity.unwrap_or(VALIDITY)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_an_old_token_is_replaced_when_it_is_refused() {
        let token = Expiring::default();
        let get = async |value: &'static str| token.get(async { Ok((value, VALIDITY_MAX)) }).await.unwrap();
        assert_eq!(get("first").await, "first");
        token.clear_if_old().await;
        assert_eq!(get("second").await, "first");
        token.0.lock().await.as_mut().unwrap().asked -= REFUSED_AGE;
        token.clear_if_old().await;
        assert_eq!(get("second").await, "second");
    }
}
