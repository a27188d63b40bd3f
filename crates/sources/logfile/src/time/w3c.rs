//! Directives of W3C's extended log format, which IIS, CloudFront and many proxies write. Its times are in UTC, and lines may have
//! no date of their own.

use logline::time::parse::{WrittenTime, parse};

/// Facts about the times of a file that its directives tell.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct W3cLog {
    /// The times are local, as in the log of Windows' firewall.
    pub is_local: bool,
}

impl W3cLog {
    /// Recognises the format by its mandatory `#Fields:` directive.
    pub fn find<'a>(mut sample: impl Iterator<Item = &'a [u8]> + Clone) -> Option<Self> {
        sample
            .clone()
            .any(|line| line.starts_with(b"#Fields:"))
            .then(|| Self { is_local: sample.any(|line| line.eq_ignore_ascii_case(b"#Time Format: Local")) })
    }
}

/// Whether `line` is a directive: `#Version: 1.0`.
pub fn is_directive(line: &[u8]) -> bool {
    line.first() == Some(&b'#') && line.contains(&b':')
}

/// The time at which the lines after `line` begin: `#Date: 2026-12-20 10:00:00`.
pub fn start_time(line: &[u8]) -> Option<WrittenTime> {
    let text = line.strip_prefix(b"#Date:")?;
    parse(text.trim_ascii_start()).map(|(time, _)| time)
}
