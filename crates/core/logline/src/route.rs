//! Turns the path of a request into its route.

use std::borrow::Cow;

/// Placeholder for a path segment that varies, such as an id.
pub const ID: &str = "{id}";
/// Placeholder for all remaining path segments.
pub const REST: &str = "*";
const SEGMENTS_MAX: usize = 6;
const SEGMENT_BYTES_MAX: usize = 40;

/// The path of `target` without its host, query and ids. For example, `https://shop/users/42/orders?page=2` gives
/// `/users/{id}/orders`. It is empty if `target` has no path.
pub fn of(target: &[u8]) -> Cow<'_, [u8]> {
    let path = path_of(target);
    if segments(path).all(|(at, segment)| at < SEGMENTS_MAX && !is_id(segment)) {
        return path.into();
    }
    let mut route = Vec::with_capacity(path.len() + ID.len());
    append(path, &mut route);
    route.into()
}

/// Appends the text that [`of`] returns to `route`, for a caller that reuses a buffer.
pub fn append(target: &[u8], route: &mut Vec<u8>) {
    for (at, segment) in segments(path_of(target)).take(SEGMENTS_MAX + 1) {
        route.push(b'/');
        route.extend_from_slice(match at {
            SEGMENTS_MAX => REST.as_bytes(),
            _ if is_id(segment) => ID.as_bytes(),
            _ => segment,
        });
    }
}

fn path_of(target: &[u8]) -> &[u8] {
    let target = &target[..memchr::memchr3(b'?', b'#', b' ', target).unwrap_or(target.len())];
    match target {
        [b'/', ..] => target,
        _ => path_of_url(target).unwrap_or_default(),
    }
}

fn segments(path: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    path.split(|byte| *byte == b'/').skip(1).enumerate()
}

fn path_of_url(url: &[u8]) -> Option<&[u8]> {
    let scheme_end = memchr::memchr(b':', url)?;
    let host = url[scheme_end..].strip_prefix(b"://")?;
    Some(memchr::memchr(b'/', host).map_or(b"/", |start| &host[start..]))
}

fn is_id(segment: &[u8]) -> bool {
    let digits = segment.iter().filter(|byte| byte.is_ascii_digit()).count();
    // Names such as `v2`, `oauth2` and `2fa` have one digit at an end.
    let is_name = digits == 1
        && matches!(segment, [b'0'..=b'9', _, ..] | [_, .., b'0'..=b'9'])
        && !segment.iter().any(|byte| matches!(byte, b'-' | b'_'));
    segment.len() > SEGMENT_BYTES_MAX
        || segment.iter().any(|byte| matches!(byte, b'@' | b'%'))
        || (digits > 0 && !is_name)
}
