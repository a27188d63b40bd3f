//! Interprets the HTTP responses of servers that data was sent to.

use futures_util::future::BoxFuture;
use reqwest::header::{HeaderMap, HeaderValue, RETRY_AFTER};
use reqwest::{Response, StatusCode};
use std::time::{Duration, SystemTime};

/// Maximum number of bytes that are read from a response body.
const BODY_BYTES_MAX: usize = 1 << 20;
/// Maximum number of characters of a response body that are quoted in messages.
const REASON_CHARS_MAX: usize = 500;
/// Upper bound for `Retry-After`, so that a wrong date cannot stop delivery indefinitely.
const PAUSE_MAX: Duration = Duration::from_secs(3600);
/// The response of a Go server to a plain HTTP request on its TLS port.
const NEEDS_TLS: &[u8] = b"Client sent an HTTP request to an HTTPS server";
/// Words in a proxy's error page that indicate a TLS problem.
const TLS_WORDS: [&str; 4] = ["SSL", "TLS", "HTTPS", "certificate"];

/// The meaning of an HTTP status for the data that was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The server has the data.
    Accepted,
    /// The server rejects the data itself and will never accept all of it, although it may accept a part.
    Refused,
    /// The server accepts nothing from this sender, and wants the sender to drop the data.
    Blocked,
    /// The URL is wrong: the server does not accept this kind of data there.
    Unknown,
    /// The server rejects the sender, for example because of its token. The data stays queued, so that the settings can be corrected.
    Denied,
    /// The sender exceeds a rate limit.
    Limited,
    /// The server has a temporary problem, and may accept the same data later.
    Busy,
}

impl Verdict {
    /// The meaning of `status`.
    pub fn of_status(status: u16) -> Self {
        match status {
            // Loki's default status for tenants whose pushes are blocked.
            260 => Self::Blocked,
            200..300 => Self::Accepted,
            // Thanos responds with 409 to samples that it will never accept.
            400 | 409 | 413 | 415 | 422 => Self::Refused,
            404 | 405 | 501 => Self::Unknown,
            429 => Self::Limited,
            408 | 425 | 500..600 => Self::Busy,
            _ => Self::Denied,
        }
    }
}

/// A server's HTTP response.
#[derive(Clone, Debug)]
pub struct Answer {
    /// HTTP status code.
    pub status: u16,
    /// Headers.
    pub headers: HeaderMap,
    /// Start of the body.
    pub body: Vec<u8>,
}

impl Answer {
    /// Reads a response. A failure to read the body is ignored, because it does not change the verdict. A
    /// [`grpc_failure`] gets status 421, so that the data waits for the correct port.
    pub fn read(mut response: Response) -> BoxFuture<'static, Self> {
        Box::pin(async move {
            if let Some(text) = grpc_failure(&response) {
                let status = StatusCode::MISDIRECTED_REQUEST.as_u16();
                return Self { status, headers: HeaderMap::new(), body: text.into_bytes() };
            }
            let status = response.status().as_u16();
            let headers = std::mem::take(response.headers_mut());
            let mut body = Vec::new();
            while body.len() < BODY_BYTES_MAX
                && let Ok(Some(part)) = response.chunk().await
            {
                body.extend_from_slice(&part[..part.len().min(BODY_BYTES_MAX - body.len())]);
            }
            Self { status, headers, body }
        })
    }

    /// The verdict of the status, except that a successful response with a web page counts as denied. A proxy may answer requests
    /// without a token with its login page and a success status. A status 400 about TLS counts as denied, too, because
    /// proxies answer an expired client certificate with it.
    pub fn verdict(&self) -> Verdict {
        match Verdict::of_status(self.status) {
            Verdict::Accepted if self.is_page() => Verdict::Denied,
            Verdict::Refused if self.status == 400 && self.is_about_tls() => Verdict::Denied,
            verdict => verdict,
        }
    }

    /// Whether the body reports a TLS problem. A web page alone does not show that: a proxy may replace the server's rejection of bad data
    /// with its own page, and retrying such a request would block all later data for ever.
    fn is_about_tls(&self) -> bool {
        let mut words = self.body.split(|byte| !byte.is_ascii_alphanumeric());
        self.body.starts_with(NEEDS_TLS)
            || (self.is_page() && words.any(|word| TLS_WORDS.iter().any(|known| known.as_bytes() == word)))
    }

    fn is_page(&self) -> bool {
        let text = self.body.trim_ascii_start();
        let begins =
            |begin: &[u8]| text.get(..begin.len()).is_some_and(|start| start.eq_ignore_ascii_case(begin));
        begins(b"<!doctype html") || begins(b"<html")
    }

    /// Body as text.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).trim().to_owned()
    }

    /// Status and text for messages.
    pub fn reason(&self) -> String {
        let mut text = self.text();
        if let Some((end, _)) = text.char_indices().nth(REASON_CHARS_MAX) {
            // Drop a partial word at the end: it may be a secret, which can only be recognised and masked when it is complete.
            let is_in_word = |c: char| c.is_ascii_alphanumeric() || "+/=._~-".contains(c);
            text = format!("{}…", text[..end].trim_end_matches(is_in_word));
        }
        format!("status {}: {text}", self.status)
    }

    /// The pause that the server requests in `Retry-After`; `None` means that the normal backoff applies.
    pub fn wanted_pause(&self) -> Option<Duration> {
        self.headers.get(RETRY_AFTER).and_then(|value| pause(value, SystemTime::now()))
    }
}

/// The error in a response that looks like a success. A gRPC port may answer plain HTTP with status 200 and a gRPC error.
pub fn grpc_failure(response: &Response) -> Option<String> {
    let code = response
        .headers()
        .get("grpc-status")
        .filter(|code| *code != "0" && response.status().is_success())?;
    Some(format!(
        "this is a gRPC port, which answers with gRPC status {} and stores nothing; use the HTTP port of the server",
        code.as_bytes().escape_ascii()
    ))
}

/// Parses `Retry-After`, which is a number of seconds or a date. Returns `None` for zero or a past date, so the normal backoff applies.
fn pause(value: &HeaderValue, now: SystemTime) -> Option<Duration> {
    let text = value.to_str().ok()?.trim();
    let pause = match text.parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => httpdate::parse_http_date(text).ok()?.duration_since(now).ok()?,
    };
    (!pause.is_zero()).then_some(pause.min(PAUSE_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_tells_who_is_at_fault() {
        let expected = [
            (Verdict::Accepted, &[200, 202, 204][..]),
            (Verdict::Refused, &[400, 409, 413, 415, 422]),
            (Verdict::Blocked, &[260]),
            (Verdict::Unknown, &[404, 405, 501]),
            (Verdict::Denied, &[302, 401, 403, 407]),
            (Verdict::Limited, &[429]),
            (Verdict::Busy, &[408, 500, 502, 503, 504]),
        ];
        for (verdict, statuses) in expected {
            for status in statuses {
                assert_eq!(Verdict::of_status(*status), verdict, "{status}");
            }
        }
    }

    #[test]
    fn a_login_is_no_success() {
        let verdict = |status, body: &str| {
            Answer { status, headers: HeaderMap::new(), body: body.as_bytes().to_vec() }.verdict()
        };
        assert_eq!(verdict(200, "\n<!DOCTYPE html><title>Log in</title>"), Verdict::Denied);
        assert_eq!(verdict(200, "<html lang=en>"), Verdict::Denied);
        assert_eq!(verdict(503, "<html>"), Verdict::Busy);
        for text in ["", "ok", "{}", "<", "<response/>"] {
            assert_eq!(verdict(200, text), Verdict::Accepted, "{text}");
        }
    }

    #[test]
    fn a_bad_connection_is_not_the_fault_of_the_data() {
        let verdict = |status, body: &str| {
            Answer { status, headers: HeaderMap::new(), body: body.as_bytes().to_vec() }.verdict()
        };
        assert_eq!(verdict(400, "<html>\r\n<head><title>400 The SSL certificate error"), Verdict::Denied);
        assert_eq!(verdict(400, "Client sent an HTTP request to an HTTPS server.\n"), Verdict::Denied);
        assert_eq!(verdict(400, "<html>The plain HTTP request was sent to HTTPS port"), Verdict::Denied);
        let own_page = "<html>400 Bad Request <a href=https://help>Apache OpenSSL/3.0</a>";
        assert_eq!(verdict(400, own_page), Verdict::Refused, "the page may hide a rejection of the data");
        assert_eq!(verdict(400, "entry too far behind"), Verdict::Refused);
        assert_eq!(verdict(413, "<html>"), Verdict::Refused, "a smaller request passes the proxy");
    }

    #[test]
    fn a_pause_is_a_number_of_seconds_or_a_date() {
        // 784111777 is the date in the examples of RFC 9110.
        let now = SystemTime::UNIX_EPOCH + Duration::from_secs(784_111_777 - 30);
        let expected = [
            ("7", Some(7)),
            ("0", None),
            ("-5", None),
            ("soon", None),
            ("Sun, 06 Nov 1994 08:49:37 GMT", Some(30)),
            ("Sunday, 06-Nov-94 08:49:37 GMT", Some(30)),
            ("Sun, 06 Nov 1994 08:49:07 GMT", None),
            ("Sun, 06 Nov 1994 08:00:00 GMT", None),
            ("Sat, 06 Nov 2094 08:49:37 GMT", Some(3600)),
            ("99999999999999", Some(3600)),
        ];
        for (text, seconds) in expected {
            let value = HeaderValue::from_static(text);
            assert_eq!(pause(&value, now), seconds.map(Duration::from_secs), "{text}");
        }
    }
}
