//! Masks request headers and parameters when settings are shown to operators, because any of their values can
//! be a credential.

use crate::Secret;
use serde::Serializer;

/// Names whose values are shown.
const PUBLIC: [&str; 7] =
    ["x-scope-orgid", "content-type", "accept", "user-agent", "grant_type", "audience", "resource"];

/// Writes `headers` with asterisks instead of the values that may be secret.
///
/// # Errors
/// The errors of `serializer`.
pub fn serialize<M, S: Serializer>(headers: &M, serializer: S) -> Result<S::Ok, S::Error>
where
    for<'a> &'a M: IntoIterator<Item = (&'a String, &'a String)>,
{
    serializer.collect_map(headers.into_iter().map(|(name, value)| {
        let is_public = PUBLIC.iter().any(|public| name.eq_ignore_ascii_case(public));
        let text = if is_public { value.clone() } else { Secret::new(value.as_str()).masked().to_owned() };
        (name, text)
    }))
}
