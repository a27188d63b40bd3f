//! Masks secrets in settings whose type is a plain string. For example, a URL may contain a password, and a
//! `__param_` label may set a secret URL parameter.

use serde::Serializer;
use std::collections::BTreeMap;

/// Text instead of a secret within a URL, as [`base::masked`] writes it.
const MASK_IN_URL: &str = "xxxxx";

/// Text instead of a whole value, as [`crate::Secret`] writes it.
pub const MASK: &str = "********";

/// Words that name a secret only as a whole, because many other words contain them.
const SECRET_WORDS: [&str; 7] = ["pass", "pwd", "pw", "jwt", "bearer", "community", "session"];

/// Whether a parameter or header of this name may hold a secret.
pub fn is_secret(name: &str) -> bool {
    let is_secret_word = |word: &str| SECRET_WORDS.iter().any(|secret| word.eq_ignore_ascii_case(secret));
    base::masked::is_secret(name) || name.split(['_', '-', '.']).any(is_secret_word)
}

/// Whether a label of a target may hold a secret. Only labels that begin with `__` count, because all others are stored with each sample.
pub fn is_secret_label(name: &str) -> bool {
    name.strip_prefix("__").is_some_and(|name| is_secret(name.strip_prefix("param_").unwrap_or(name)))
}

/// The value of a target's label, as pages may show it.
pub fn label(name: &str, value: &str) -> String {
    if is_secret_label(name) && !value.is_empty() { MASK.to_owned() } else { text(value) }
}

/// Replaces the credentials and secret parameters of all URLs in `text`. A text without spaces may be a URL without a scheme.
pub fn text(text: &str) -> String {
    let text = without_credentials(text);
    let text =
        if text.contains(char::is_whitespace) { base::masked::urls(&text) } else { base::masked::url(&text) };
    match text.split_once('?') {
        Some((before, query)) => format!("{before}?{}", parameters(query)),
        None => text,
    }
}

/// Masks the credentials in a proxy URL. Such a URL has no path, so everything between the scheme and the last `@` is
/// credentials, whatever characters it contains.
pub fn proxy_url(url: &str) -> String {
    let Some((before, host)) = url.rsplit_once('@') else { return base::masked::url(url) };
    let start = before.find("://").map_or(0, |at| at + 3);
    let user_end = before[start..].find(':').map_or(start, |at| start + at + 1);
    format!("{}{MASK_IN_URL}@{host}", &before[..user_end])
}

/// Replaces the secret values in parameters such as `a=b&token=c`.
pub fn parameters(query: &str) -> String {
    let parameter = |parameter: &str| {
        let Some((name, rest)) = parameter.split_once('=') else { return parameter.to_owned() };
        let end = rest.find(|c: char| c.is_whitespace() || "&?#\"'".contains(c)).unwrap_or(rest.len());
        let (value, behind) = rest.split_at(end);
        let is_name = !name.contains(char::is_whitespace);
        if is_name && !value.is_empty() && (is_secret(name) || is_encoded_secret(value)) {
            format!("{name}={MASK_IN_URL}{behind}")
        } else {
            parameter.to_owned()
        }
    };
    query.split_inclusive(['&', '?']).map(parameter).collect()
}

/// Whether `value` is a URL in percent-encoding that has a secret, as the parameter `target` of an exporter can be.
fn is_encoded_secret(value: &str) -> bool {
    let codes = [("%3A", ":"), ("%2F", "/"), ("%40", "@"), ("%3F", "?"), ("%3D", "="), ("%26", "&")];
    let decoded = codes.iter().fold(value.to_owned(), |text, (code, sign)| text.replace(code, sign));
    decoded != value && base::masked::url(&decoded) != decoded
}

/// Masks the credentials that [`base::masked::urls`] misses: a token used as the user name
/// (`https://token@host`), and a password with characters that should have been percent-encoded
/// (`https://me:a/b@host`).
fn without_credentials(text: &str) -> String {
    let mut parts = text.split("://");
    let mut masked = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        masked.push_str("://");
        let url = part.split(|c: char| c.is_whitespace() || c == '"').next().unwrap_or_default();
        let authority = url.split(['/', '?', '#']).next().unwrap_or_default();
        let is_port = |port: &str| port.bytes().all(|byte| byte.is_ascii_digit());
        let secret = match (authority.rfind('@'), authority.split_once(':')) {
            (Some(at), _) => (!authority[..at].contains(':')).then_some(0..at),
            // An unencoded `/`, `?` or `#` in a password ends `authority` before the `@`. This shows as a
            // colon that belongs to neither a port nor an IPv6 address.
            (None, Some((user, rest))) if !user.starts_with('[') && !is_port(rest) => {
                url.rfind('@').map(|at| user.len() + 1..at)
            }
            _ => None,
        };
        match secret {
            Some(secret) => masked.extend([&part[..secret.start], MASK_IN_URL, &part[secret.end..]]),
            None => masked.push_str(part),
        }
    }
    masked
}

/// Writes the parameters of a URL with asterisks instead of the values that may be secret.
///
/// # Errors
/// The errors of `serializer`.
pub fn serialize_parameters<S: Serializer>(
    parameters: &BTreeMap<String, Vec<String>>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_map(parameters.iter().map(|(name, values)| {
        let shown = |value: &String| if is_secret(name) { MASK.to_owned() } else { value.clone() };
        (name, values.iter().map(shown).collect::<Vec<_>>())
    }))
}
