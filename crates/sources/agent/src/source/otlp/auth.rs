//! Credentials that a receiver requires of its senders.

use crate::source::stop::Stop;
use agent_config::ReceiverAuthConfig;
use aws_lc_rs::digest::{SHA256, digest};
use axum::http::{HeaderMap, HeaderName};
use base::{Error, Result};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use parking_lot::RwLock;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

/// Time between two reads of the files with credentials.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(5);
/// Beginnings of the hashes that `htpasswd` writes.
const HASHES: &[&str] = &["$apr1$", "$1$", "$2a$", "$2b$", "$2x$", "$2y$", "$5$", "$6$", "{SHA}", "{SSHA}"];

pub struct Credentials {
    config: ReceiverAuthConfig,
    header: HeaderName,
    /// Digests of the accepted header values. Comparing digests keeps timing from revealing anything about a
    /// credential.
    accepted: RwLock<BTreeSet<Vec<u8>>>,
}

impl Credentials {
    /// Reads the credentials.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if there are none, or a file cannot be used.
    pub fn new(config: &ReceiverAuthConfig) -> Result<Self> {
        let header = HeaderName::try_from(&config.header);
        let header = header.map_err(|_| Error::invalid("auth.header must be the name of an HTTP header"))?;
        let accepted = read(config)?;
        if accepted.is_empty() {
            return Err(Error::invalid(
                "auth has no token and no user with a password; add one, or remove the section",
            ));
        }
        Ok(Self { config: config.clone(), header, accepted: RwLock::new(accepted) })
    }

    /// Whether a request has valid credentials.
    pub fn accepts(&self, headers: &HeaderMap) -> bool {
        let value = headers.get(&self.header);
        value.is_some_and(|value| self.accepted.read().contains(digest(&SHA256, value.as_bytes()).as_ref()))
    }

    /// Follows changes of the files until `stop` is set.
    pub async fn renew(&self, mut stop: Stop) {
        while !stop.is_set() {
            match read(&self.config) {
                Ok(accepted) => *self.accepted.write() = accepted,
                Err(error) => tracing::warn!(%error, "the receiver keeps its previous credentials"),
            }
            stop.sleep(RENEWAL_INTERVAL).await;
        }
    }
}

fn read(config: &ReceiverAuthConfig) -> Result<BTreeSet<Vec<u8>>> {
    let file = |path: &str| match path {
        "" => Ok(String::new()),
        _ => base::text_file::read(Path::new(path))
            .map_err(|error| Error::invalid(format!("auth: cannot read {path}: {error}"))),
    };
    let tokens = file(&config.tokens_file)?;
    let users = file(&config.htpasswd_file)?;
    let tokens = entries(&tokens).filter_map(|line| line.split_whitespace().next());
    let tokens =
        tokens.chain(config.tokens.iter().map(config::Secret::reveal)).filter(|token| !token.is_empty());
    let mut values: Vec<String> =
        tokens.map(|token| format!("{} {token}", config.scheme).trim().to_owned()).collect();
    // The lines are read in reverse, so that the last entry of a user wins.
    let mut seen = BTreeSet::new();
    for line in entries(&users).chain(entries(config.htpasswd.reveal())).rev() {
        let entry = line.split_once(':').filter(|(_, password)| !password.is_empty());
        let (user, password) =
            entry.ok_or_else(|| Error::invalid("auth: each line of htpasswd must be USER:PASSWORD"))?;
        if HASHES.iter().any(|start| password.starts_with(start)) {
            return Err(Error::invalid(
                "auth: the agent does not verify hashes in htpasswd; write the plain password, or use tokens",
            ));
        }
        if seen.insert(user) {
            values.push(format!("Basic {}", BASE64_STANDARD.encode(line)));
        }
    }
    Ok(values.iter().map(|value| digest(&SHA256, value.as_bytes()).as_ref().to_vec()).collect())
}

/// The lines of `text` that are neither empty nor comments.
fn entries(text: &str) -> impl DoubleEndedIterator<Item = &str> {
    text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_configured_credentials_are_accepted() {
        let new = |yaml: &str| Credentials::new(&config::yaml::from_str(yaml).unwrap());
        let credentials = new("{tokens: [a, ''], htpasswd: \"u:o\\nu:p\"}").unwrap();
        for (value, expected) in
            [("Bearer a", true), ("Basic dTpw", true), ("Basic dTpv", false), ("Bearer", false), ("a", false)]
        {
            let headers = HeaderMap::from_iter([(axum::http::header::AUTHORIZATION, value.parse().unwrap())]);
            assert_eq!(credentials.accepts(&headers), expected, "{value}");
        }
        assert!(!credentials.accepts(&HeaderMap::new()));
        for unusable in
            ["{}", "{tokens: ['']}", "{htpasswd: 'u:'}", "{htpasswd: 'u:{SHA}a'}", "{tokens_file: /none}"]
        {
            assert!(new(unusable).is_err(), "{unusable}");
        }
    }
}
