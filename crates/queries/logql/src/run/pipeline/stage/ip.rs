//! Address filters such as `ip("10.0.0.0/8")`, which search a text for an address.

use base::{Error, Result};
use std::net::IpAddr;

/// An address, a range of addresses or a network.
#[derive(Clone, Debug)]
pub enum IpMatcher {
    /// Addresses of one family from `first` to `last`, both inclusive.
    Range { first: IpAddr, last: IpAddr },
    /// A single IPv6 address with a zone. It matches nothing, because zones are not recognised in texts.
    WithZone,
}

impl IpMatcher {
    /// Compiles `1.2.3.4`, `1.2.3.4-1.2.3.9` or `1.2.3.0/24`, IPv4 or IPv6.
    ///
    /// # Errors
    /// Loki's message.
    pub fn compile(text: &str) -> Result<Self> {
        let matcher = Self::single(text).or_else(|| Self::network(text)).or_else(|| Self::range(text));
        matcher
            .ok_or_else(|| Error::invalid(format!("ip: invalid pattern: {}", query_shared::go::quote(text))))
    }

    fn single(text: &str) -> Option<Self> {
        if let Some((address, zone)) = text.split_once('%') {
            let is_v6 = address.parse::<std::net::Ipv6Addr>().is_ok();
            return (is_v6 && !zone.is_empty()).then_some(Self::WithZone);
        }
        let address = text.parse().ok()?;
        Some(Self::Range { first: address, last: address })
    }

    fn range(text: &str) -> Option<Self> {
        let (first, last) = text.split_once('-')?;
        let first = first.parse::<IpAddr>().ok()?;
        let last = last.parse::<IpAddr>().ok()?;
        (first.is_ipv4() == last.is_ipv4() && first <= last).then_some(Self::Range { first, last })
    }

    fn network(text: &str) -> Option<Self> {
        let (address, prefix_len) = text.split_once('/')?;
        let is_canonical = prefix_len == "0" || !prefix_len.starts_with('0');
        if !is_canonical || prefix_len.len() > 3 || !prefix_len.bytes().all(|c| c.is_ascii_digit()) {
            return None;
        }
        let prefix_len: u32 = prefix_len.parse().ok()?;
        Some(match address.parse::<IpAddr>().ok()? {
            IpAddr::V4(address) if prefix_len <= 32 => {
                let mask = u32::MAX.checked_shl(32 - prefix_len).unwrap_or(0);
                let first = u32::from(address) & mask;
                Self::Range { first: IpAddr::V4(first.into()), last: IpAddr::V4((first | !mask).into()) }
            }
            IpAddr::V6(address) if prefix_len <= 128 => {
                let mask = u128::MAX.checked_shl(128 - prefix_len).unwrap_or(0);
                let first = u128::from(address) & mask;
                Self::Range { first: IpAddr::V6(first.into()), last: IpAddr::V6((first | !mask).into()) }
            }
            _ => return None,
        })
    }

    fn contains(&self, address: IpAddr) -> bool {
        match self {
            // All IPv4 addresses compare less than all IPv6 addresses, so another family is never in the
            // range.
            Self::Range { first, last } => *first <= address && address <= *last,
            Self::WithZone => false,
        }
    }

    /// Whether `text` contains a matching address. As in Loki, a candidate is recognised by its first few
    /// characters, and extends over all following characters that can occur in an address.
    pub fn is_in(&self, text: &[u8]) -> bool {
        let mut at = 0;
        while at < text.len() {
            let rest = &text[at..];
            let len = match (starts_v4(rest), starts_v6(rest)) {
                (true, _) => rest.iter().take_while(|c| c.is_ascii_digit() || **c == b'.').count(),
                (_, true) => {
                    rest.iter().take_while(|c| c.is_ascii_hexdigit() || matches!(c, b'.' | b':')).count()
                }
                _ => 0,
            };
            let address = std::str::from_utf8(&rest[..len]).ok().and_then(|text| text.parse().ok());
            if address.is_some_and(|address| self.contains(address)) {
                return true;
            }
            at += len + 1;
        }
        false
    }
}

/// Whether `text` has at least four bytes and starts with a digit, and one of the next three bytes is a dot.
fn starts_v4(text: &[u8]) -> bool {
    match text {
        [first, a, b, c, ..] => first.is_ascii_digit() && [a, b, c].contains(&&b'.'),
        _ => false,
    }
}

/// Whether `text` starts with one to four hexadecimal digits and a colon, or with `::` and such a digit. Only
/// the first five bytes count.
fn starts_v6(text: &[u8]) -> bool {
    let start: &[u8] = match text.first_chunk::<5>() {
        Some(start) => start,
        None if text.len() >= 3 => text,
        None => return false,
    };
    if let [b':', b':', digit, ..] = start {
        return digit.is_ascii_hexdigit();
    }
    let digits = start.iter().take_while(|c| c.is_ascii_hexdigit()).count();
    (1..=4).contains(&digits) && start.get(digits) == Some(&b':')
}
