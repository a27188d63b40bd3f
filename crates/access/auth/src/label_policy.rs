//! The header `X-Prom-Label-Policy`, by which a gateway restricts a request to some streams, as it does for Loki and Mimir.
//!
//! An entry is `TENANT:SELECTOR`, with the selector percent-encoded. Entries are repeated headers, or are joined by commas. A stream
//! must match one selector of its tenant.

use crate::token::Restriction;
use base::{Error, Result};
use model::Tenant;
use std::collections::BTreeMap;

/// Maximum number of entries in one request.
const ENTRIES_MAX: usize = 200;

/// Maximum total size of the header's values in one request.
const BYTES_MAX: usize = 32 << 10;

/// Splits the `values` of the header into the selectors of each tenant. `Roles::policy` parses the selectors.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a malformed entry, and beyond the limits. An empty value is malformed too, because a gateway
/// sends it when it has failed to find the policy.
pub fn parse(values: &[&[u8]]) -> Result<BTreeMap<Tenant, Restriction>> {
    let entries = || values.iter().flat_map(|value| value.split(|byte| *byte == b','));
    let count = entries().count();
    let bytes = values.iter().map(|value| value.len()).sum::<usize>();
    if count > ENTRIES_MAX || bytes > BYTES_MAX {
        return Err(Error::invalid(format!(
            "it has {count} entries in {bytes} bytes, but the limits are {ENTRIES_MAX} entries and {BYTES_MAX} bytes; \
             join values in a regular expression"
        )));
    }
    let mut restrictions = BTreeMap::<Tenant, Restriction>::new();
    for entry in entries() {
        let (tenant, selector) = split_entry(entry).ok_or_else(|| {
            Error::invalid(format!(
                "the entry {:?} is not TENANT:SELECTOR; percent-encode the selector, including its commas",
                String::from_utf8_lossy(entry)
            ))
        })?;
        restrictions.entry(Tenant::new(tenant)?).or_default().selectors.push(selector);
    }
    Ok(restrictions)
}

fn split_entry(entry: &[u8]) -> Option<(&str, String)> {
    let (tenant, selector) = str::from_utf8(entry).ok()?.trim().split_once(':')?;
    Some((tenant, percent_decode(selector).filter(|selector| !selector.trim().is_empty())?))
}

/// Percent-decodes `text` like a URL path segment. Unlike in form decoding, `+` is kept, because regular expressions such as `.+` need it.
fn percent_decode(text: &str) -> Option<String> {
    // The library keeps a broken escape as text, which could make a selector permit other data than intended.
    let begins_with_code = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    if !text.split('%').skip(1).all(begins_with_code) {
        return None;
    }
    percent_encoding::percent_decode_str(text).decode_utf8().ok().map(String::from)
}

#[cfg(test)]
mod tests;
