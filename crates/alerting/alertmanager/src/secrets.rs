//! Removes the secrets of a configuration from the responses and errors of receivers. Services repeat URLs
//! and keys there, and every reader sees these texts in the notification history.

use config::{LocalPath, Secret};
use std::collections::BTreeSet;

/// Start of a placeholder for a secret, before its number and `>`.
pub const PLACEHOLDER: &str = "<secret ";

/// Text instead of a secret.
pub const MASK: &str = "<secret>";

/// Minimum length of a secret that is masked. Shorter values occur in ordinary words too often.
const SECRET_BYTES_MIN: usize = 6;

/// Minimum lengths at which a path segment or query value of a URL counts as a key: if it contains a digit,
/// and if it does not.
const KEY_BYTES_MIN: usize = 8;
const WORD_KEY_BYTES_MIN: usize = 17;

/// The secrets of a configuration.
#[derive(Clone, Debug, Default)]
pub struct Secrets {
    /// The longest comes first.
    pieces: Vec<Secret>,
    /// Files that may have more of them. They can change at any time.
    files: Vec<LocalPath>,
}

impl Secrets {
    pub fn new<'a>(texts: impl Iterator<Item = &'a str>, files: BTreeSet<String>) -> Self {
        let mut pieces: Vec<_> = texts.flat_map(pieces).collect::<BTreeSet<_>>().into_iter().collect();
        pieces.sort_by_key(|piece| std::cmp::Reverse(piece.len()));
        Self {
            pieces: pieces.into_iter().map(Secret::new).collect(),
            files: files.into_iter().map(LocalPath::from).collect(),
        }
    }

    pub fn extend(&mut self, other: &Self) {
        self.pieces.extend_from_slice(&other.pieces);
        self.pieces.sort_by_key(|piece| std::cmp::Reverse(piece.reveal().len()));
        self.files.extend_from_slice(&other.files);
    }

    /// `text` without the secrets.
    pub fn remove_from(&self, text: &str) -> String {
        let in_files: Vec<_> = self.files.iter().filter_map(|file| network::secret("", file).ok()).collect();
        let all = in_files.iter().flat_map(|text| pieces(text)).chain(self.pieces.iter().map(Secret::reveal));
        let mut text = without_credentials(&base::masked::urls(text));
        for piece in all {
            if text.contains(piece) {
                text = text.replace(piece, MASK);
            }
        }
        text
    }
}

/// The texts to mask for `secret`: the secret itself and, for a URL, the parts that a server may repeat.
/// These are the path with the query, the password, and each segment that looks like a key.
fn pieces(secret: &str) -> Vec<&str> {
    let mut pieces = vec![secret.trim()];
    if let Some((_, rest)) = secret.split_once("://") {
        let (authority, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let password = authority.rsplit_once('@').and_then(|(user, _)| user.split_once(':'));
        let is_key = |part: &&str| {
            part.len()
                >= if part.contains(|c: char| c.is_ascii_digit()) {
                    KEY_BYTES_MIN
                } else {
                    WORD_KEY_BYTES_MIN
                }
        };
        pieces.extend([path].into_iter().chain(password.map(|(_, password)| password)));
        pieces.extend(path.split(['/', '?', '&', '=']).filter(is_key));
    }
    pieces.retain(|piece| piece.len() >= SECRET_BYTES_MIN);
    pieces
}

/// Masks the credentials after `Basic` and `Bearer` in `text`. They are encoded or come from a token server,
/// so they do not match a configured secret.
fn without_credentials(text: &str) -> String {
    let is_token = |c: char| c.is_ascii_alphanumeric() || "+/=._~-".contains(c);
    let mut text = text.to_owned();
    for scheme in ["Basic ", "Bearer "] {
        let parts = text.split(scheme).enumerate().map(|(at, part)| {
            let rest = part.trim_start_matches(is_token);
            // An ordinary word follows in sentences such as "Bearer token is missing".
            let is_word = part[..part.len() - rest.len()].bytes().all(|byte| byte.is_ascii_lowercase());
            if at == 0 || is_word { part.to_owned() } else { format!("{MASK}{rest}") }
        });
        text = parts.collect::<Vec<_>>().join(scheme);
    }
    text
}
