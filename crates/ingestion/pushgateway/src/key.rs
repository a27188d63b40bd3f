//! The grouping key in the path of a request.

use base::{Error, Result};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use model::Labels;
use std::collections::BTreeMap;
use wire::exposition::labels::is_legacy_name;

const PATH_BYTES_MAX: usize = 16 << 10;

/// The labels that identify a group, `job` among them. An empty value removes the label from the pushed series.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupingKey(BTreeMap<String, String>);

impl GroupingKey {
    /// Reads the part of a path after `/metrics/`, such as `job/backup/path@base64/L3Zhcg`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`], and [`base::ErrorKind::Limit`] for a path that is too long.
    pub fn parse(path: &str) -> Result<Self> {
        if path.len() > PATH_BYTES_MAX {
            return Err(Error::limit(format!(
                "the grouping key has {} bytes, but the limit is {PATH_BYTES_MAX}; use fewer or shorter labels",
                path.len()
            )));
        }
        // A trailing slash after a name means an empty value (the Node.js client writes this). After a value, it is ignored.
        let ends_with_value = |path: &&str| !path.matches('/').count().is_multiple_of(2);
        let mut segments = path.strip_suffix('/').filter(ends_with_value).unwrap_or(path).split('/');
        let mut labels = BTreeMap::new();
        while let Some(name) = segments.next() {
            let value = segments.next().ok_or_else(|| {
                Error::invalid(format!(
                    "the label {name:?} of the grouping key has no value; write /{name}@base64/= for an empty one"
                ))
            })?;
            let (name, value) = label(&unescape(name)?, unescape(value)?)?;
            // A repeated label keeps its last value, but `job` keeps its first, as in the Pushgateway.
            if name != "job" || labels.is_empty() {
                labels.insert(name, value);
            }
        }
        match labels.get("job") {
            Some(job) if !job.is_empty() => Ok(Self(labels)),
            _ => Err(Error::invalid("job name is required")),
        }
    }

    pub(crate) fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// The labels of the series `name` that has no labels of its own.
    pub(crate) fn series(&self, name: &str) -> Labels {
        without_empty(self.pairs().chain([("__name__", name)]).collect())
    }

    /// Identifies the group without its values, which an ingest rule may mask.
    pub(crate) fn digest(&self) -> String {
        digest(without_empty(self.pairs().collect()).bytes())
    }
}

/// Encodes the labels that have a value. Unlike [`Labels::from_pairs`], it takes linear time.
pub fn without_empty(labels: BTreeMap<&str, &str>) -> Labels {
    let mut bytes = Vec::new();
    for (name, value) in labels.into_iter().filter(|(_, value)| !value.is_empty()) {
        model::varint::put_bytes(&mut bytes, name.as_bytes());
        model::varint::put_bytes(&mut bytes, value.as_bytes());
    }
    model::LabelsRef::from_canonical(&bytes).to_owned()
}

/// The first 15 bytes of the SHA-256 of `bytes`. Digests are stored, so they must never change.
pub fn digest(bytes: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(&aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, bytes).as_ref()[..15])
}

fn unescape(segment: &str) -> Result<String> {
    let text = percent_encoding::percent_decode_str(segment).decode_utf8();
    Ok(text
        .map_err(|_| Error::invalid(format!("{segment:?} in the grouping key is not UTF-8")))?
        .into_owned())
}

/// Decodes one label of the path. If the `written` name ends with `@base64`, the value is in URL-safe base64.
fn label(written: &str, value: String) -> Result<(String, String)> {
    let plain = written.strip_suffix("@base64").unwrap_or(written);
    let name = unescape_name(plain).unwrap_or_else(|| plain.to_owned());
    if !is_legacy_name(plain, false) || name.is_empty() || name.starts_with("__") {
        return Err(Error::invalid(format!(
            "improper label name {plain:?}; use letters, digits and underscores, and do not begin with __"
        )));
    }
    if plain == written {
        return Ok((name, value));
    }
    let bytes = URL_SAFE_NO_PAD.decode(value.trim_end_matches('=')).ok();
    let text = bytes.and_then(|bytes| String::from_utf8(bytes).ok()).ok_or_else(|| {
        Error::invalid(format!("the value {value:?} of the label {plain} is not UTF-8 in URL-safe base64"))
    })?;
    Ok((name, text))
}

/// Reads Prometheus' value encoding of a name, in which `U__a_2e_b__c` stands for `a.b_c`.
fn unescape_name(escaped: &str) -> Option<String> {
    let mut name = String::new();
    let mut rest = escaped.strip_prefix("U__")?;
    while let Some((plain, after)) = rest.split_once('_') {
        let code;
        (code, rest) = after.split_once('_')?;
        name.push_str(plain);
        name.push(if code.is_empty() { '_' } else { char::from_u32(u32::from_str_radix(code, 16).ok()?)? });
    }
    Some(name + rest)
}
