//! Reads the final response of an HTTP probe, reports its metrics, and decides whether the probe succeeded.

use super::PHASES;
use crate::{Report, failed, regex, regexes};
use agent_config::{HeaderMatchConfig, HttpProbeConfig};
use base::{Error, Result};
use flate2::read::{DeflateDecoder, MultiGzDecoder};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::header::{self, HeaderMap};
use hyper::{Response, Version};
use model::go_regex::GoRegex;
use std::io::Read as _;
use std::time::UNIX_EPOCH;

/// Default limit on the size of a body that is kept in memory.
const KEPT_BYTES_MAX: u64 = 16 << 20;

/// The conditions that a probe module sets for the response.
pub struct AnswerConditions {
    statuses: Vec<u16>,
    versions: Vec<String>,
    /// Header conditions. The flag is `true` if the header must match the regex, and `false` if it must not.
    headers: Vec<(HeaderMatchConfig, GoRegex, bool)>,
    forbidden_texts: Vec<GoRegex>,
    required_texts: Vec<GoRegex>,
    compression: Compression,
    /// Whether the body is kept in memory, to decompress it or match it against a regex. Otherwise it is only
    /// counted.
    keeps_body: bool,
    body_bytes_max: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Compression {
    None,
    Gzip,
    Deflate,
}

/// Adds the metrics of a probe that gets no answer.
pub fn declare(report: &mut Report) {
    report.declare(&[
        "probe_http_status_code",
        "probe_http_version",
        "probe_http_content_length",
        "probe_http_uncompressed_body_length",
        "probe_failed_due_to_regex",
    ]);
}

impl AnswerConditions {
    pub fn new(config: &HttpProbeConfig) -> Result<Self> {
        let compression = match config.compression.to_lowercase().as_str() {
            "" | "identity" => Compression::None,
            "gzip" => Compression::Gzip,
            "deflate" => Compression::Deflate,
            other => {
                return Err(Error::invalid(format!(
                    "compression is {other:?}; use gzip, deflate or identity"
                )));
            }
        };
        let forbidden = config.fail_if_header_matches.iter().map(|header| (header, false));
        let headers = forbidden.chain(config.fail_if_header_not_matches.iter().map(|header| (header, true)));
        let headers =
            headers.map(|(header, must_match)| Ok((header.clone(), regex(&header.regexp)?, must_match)));
        let forbidden_texts = regexes(&config.fail_if_body_matches_regexp)?;
        let required_texts = regexes(&config.fail_if_body_not_matches_regexp)?;
        let keeps_body =
            compression != Compression::None || !forbidden_texts.is_empty() || !required_texts.is_empty();
        let body_bytes_max = match config.body_size_limit.0 {
            0 if keeps_body => KEPT_BYTES_MAX,
            0 => u64::MAX,
            bytes => bytes,
        };
        Ok(Self {
            statuses: config.valid_status_codes.clone(),
            versions: config.valid_http_versions.clone(),
            headers: headers.collect::<Result<_>>()?,
            forbidden_texts,
            required_texts,
            compression,
            keeps_body,
            body_bytes_max,
        })
    }

    /// Reads the answer to its end, and judges it. The body of a redirect is read only if a condition needs it.
    pub async fn check(
        &self,
        response: Response<Incoming>,
        is_redirect: bool,
        report: &mut Report,
    ) -> Result<()> {
        let (head, body) = response.into_parts();
        let (version, number) = match head.version {
            Version::HTTP_2 => ("HTTP/2.0", 2.0),
            Version::HTTP_11 => ("HTTP/1.1", 1.1),
            _ => ("HTTP/1.0", 1.0),
        };
        let text = |name| head.headers.get(name)?.to_str().ok();
        report.set("probe_http_status_code", &[], f64::from(head.status.as_u16()));
        report.set("probe_http_version", &[], number);
        let length = match head.status.as_u16() {
            204 | 304 => Some(0),
            _ if head.headers.contains_key(header::TRANSFER_ENCODING) => None,
            _ => text(header::CONTENT_LENGTH).and_then(|text| text.parse::<u64>().ok()),
        };
        report.set("probe_http_content_length", &[], length.map_or(-1.0, |length| length as f64));
        let modified = text(header::LAST_MODIFIED).and_then(|text| httpdate::parse_http_date(text).ok());
        if let Some(time) = modified.and_then(|time| time.duration_since(UNIX_EPOCH).ok()) {
            report.set("probe_http_last_modified_timestamp_seconds", &[], time.as_secs_f64());
        }
        let mut length = 0;
        let is_open_ended = network::ends_with_connection(head.version, &head.headers);
        let body = if is_redirect && !self.keeps_body {
            Ok(Vec::new())
        } else {
            report.timed(PHASES, "transfer", self.read(body, is_open_ended, &mut length)).await
        };
        report.set("probe_http_uncompressed_body_length", &[], length as f64);
        let is_listed = self.statuses.contains(&head.status.as_u16());
        if !(is_listed || (self.statuses.is_empty() && head.status.is_success())) {
            return Err(Error::unavailable(format!("the status is {}", head.status)));
        }
        let body = body?;
        let matched = self.check_headers(&head.headers).and_then(|()| self.check_body(&body));
        report.set("probe_failed_due_to_regex", &[], f64::from(matched.is_err()));
        if !self.versions.is_empty() && !self.versions.iter().any(|valid| valid == version) {
            return Err(Error::unavailable(format!("{version} is not among valid_http_versions")));
        }
        matched
    }

    /// Reads the body and returns it decompressed, or empty if `keeps_body` is false. `length` receives its
    /// size in bytes, capped at the limit, even after an error.
    ///
    /// `is_open_ended` means that the body ends when the connection closes. A missing TLS `close_notify` is
    /// then not an error.
    async fn read(&self, mut body: Incoming, is_open_ended: bool, length: &mut u64) -> Result<Vec<u8>> {
        let mut kept = Vec::new();
        let max = self.body_bytes_max;
        let too_long =
            || Error::unavailable(format!("the body is longer than {max} bytes; raise body_size_limit"));
        while let Some(frame) = body.frame().await {
            if is_open_ended && frame.as_ref().is_err_and(|error| network::lacks_close_notify(error)) {
                break;
            }
            let Ok(bytes) = frame.map_err(failed("cannot read the body"))?.into_data() else { continue };
            *length += bytes.len() as u64;
            if *length > max {
                *length = max;
                return Err(too_long());
            }
            if self.keeps_body {
                kept.extend_from_slice(&bytes);
            }
        }
        // Decompress up to one byte more than the limit, to detect a body that exceeds it.
        let mut plain = Vec::new();
        let beyond = max.saturating_add(1);
        let read = match self.compression {
            Compression::None => return Ok(kept),
            Compression::Gzip => MultiGzDecoder::new(&kept[..]).take(beyond).read_to_end(&mut plain),
            Compression::Deflate => DeflateDecoder::new(&kept[..]).take(beyond).read_to_end(&mut plain),
        };
        *length = max.min(read.map_err(failed("cannot decompress the body"))? as u64);
        if plain.len() as u64 > max { Err(too_long()) } else { Ok(plain) }
    }

    fn check_headers(&self, headers: &HeaderMap) -> Result<()> {
        for (HeaderMatchConfig { header, allow_missing, .. }, regex, must_match) in &self.headers {
            let values: Vec<_> = headers.get_all(header.as_str()).iter().collect();
            let matches = values.iter().any(|value| regex.is_match(value.as_bytes()));
            if values.is_empty() && !allow_missing {
                return Err(Error::unavailable(format!("the header {header} is missing")));
            }
            if !values.is_empty() && matches != *must_match {
                let verb = if matches { "matches" } else { "does not match" };
                return Err(Error::unavailable(format!("the header {header} {verb} {:?}", regex.text())));
            }
        }
        Ok(())
    }

    fn check_body(&self, body: &[u8]) -> Result<()> {
        if let Some(regex) = self.forbidden_texts.iter().find(|regex| regex.is_match(body)) {
            return Err(Error::unavailable(format!("the body matches {:?}", regex.text())));
        }
        match self.required_texts.iter().find(|regex| !regex.is_match(body)) {
            Some(regex) => Err(Error::unavailable(format!("the body does not match {:?}", regex.text()))),
            None => Ok(()),
        }
    }
}
