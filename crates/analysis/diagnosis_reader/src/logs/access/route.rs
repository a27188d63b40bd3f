//! Shortens routes, and writes the LogQL stages that select their lines.

use logline::route::{ID, REST};
use model::labels::GoQuoted;

/// The field in which `| parse` gives the route.
pub const LABEL: &str = "route";

/// Cuts `route` to its first `segments`, for sites whose paths contain product or user names. With 2
/// segments, `GET /a/b/c` becomes `GET /a/b/*`.
pub fn shortened(route: &str, segments: usize) -> String {
    match route.match_indices('/').nth(segments) {
        Some((end, _)) => format!("{}/{REST}", &route[..end]),
        None => route.to_owned(),
    }
}

/// A filter for the lines in which [`LABEL`] has `route`, or a longer route if that is shortened.
pub fn filter(route: &str) -> String {
    match route.strip_suffix(REST) {
        Some(start) => format!(" | {LABEL}=~{}", GoQuoted(&format!("{}.*", regex::escape(start)))),
        None => format!(" | {LABEL}={}", GoQuoted(route)),
    }
}

/// A filter for the lines in which `label` has a path of `route`, perhaps within a URL or a request line.
pub fn path_filter(label: &str, route: &str) -> String {
    let segment = |segment: &str| match segment {
        ID => "[^/ ]+".to_owned(),
        REST => "[^ ]*".to_owned(),
        _ => regex::escape(segment),
    };
    let path = Vec::from_iter(route.split('/').map(segment)).join("/");
    format!(" | {label}=~{}", GoQuoted(&format!(".*{path}([ ?].*)?")))
}
