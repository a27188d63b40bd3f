//! Turns the path of a request into its route.

/// Placeholder for a path segment that varies, such as an id.
const ID: &str = "{id}";
/// Placeholder for all remaining path segments.
const REST: &str = "*";
const SEGMENTS_MAX: usize = 6;
const SEGMENT_BYTES_MAX: usize = 40;

/// The method and the path of `target`, without its host, query and ids. For example, `GET` and
/// `https://shop/users/42/orders?page=2` give `GET /users/{id}/orders`. It is empty if `target` has no path.
pub fn of(method: &str, target: &str) -> String {
    let target = target.split(['?', '#', ' ']).next().unwrap_or_default();
    let path = match target.split_once("://") {
        Some((_, rest)) if !target.starts_with('/') => rest.find('/').map_or("/", |start| &rest[start..]),
        _ => target,
    };
    let Some(path) = path.strip_prefix('/') else { return String::new() };
    let mut segments: Vec<&str> =
        path.split('/').take(SEGMENTS_MAX + 1).map(|one| if is_id(one) { ID } else { one }).collect();
    if let Some(rest) = segments.get_mut(SEGMENTS_MAX) {
        *rest = REST;
    }
    format!("{method} /{}", segments.join("/")).trim_start().to_owned()
}

fn is_id(segment: &str) -> bool {
    let digits = segment.bytes().filter(u8::is_ascii_digit).count();
    // Names such as `v2`, `oauth2` and `s3` have one digit at their end.
    let is_name = digits == 1 && segment.len() > 1 && segment.ends_with(|c: char| c.is_ascii_digit());
    let is_name = is_name && !segment.contains(['-', '_']);
    segment.len() > SEGMENT_BYTES_MAX || segment.contains(['@', '%']) || (digits > 0 && !is_name)
}

/// Cuts `route` to its first `segments`, for sites whose paths contain product or user names. With 2
/// segments, `GET /a/b/c` becomes `GET /a/b/*`.
pub fn shortened(route: &str, segments: usize) -> String {
    match route.match_indices('/').nth(segments) {
        Some((end, _)) => format!("{}/{REST}", &route[..end]),
        None => route.to_owned(),
    }
}

/// Returns a regular expression for the paths of `route`; `None` if the route has no path.
pub fn expression(route: &str) -> Option<String> {
    let segment = |segment: &str| match segment {
        ID => "[^/ ]+".to_owned(),
        REST => "[^ ]*".to_owned(),
        _ => regex::escape(segment),
    };
    Some(Vec::from_iter(route[route.find('/')?..].split('/').map(segment)).join("/"))
}
