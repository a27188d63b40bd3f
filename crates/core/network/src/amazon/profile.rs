//! Profiles in the configuration files of the AWS CLI.

use crate::variable;
use base::{Error, Result};
use object_store::aws::AwsCredential;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// Profile that is used when none is named.
const DEFAULT: &str = "default";

/// A profile with the keys that matter here.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Profile {
    name: String,
    keys: BTreeMap<String, String>,
    /// Region; may be empty.
    pub region: String,
    /// Keys of the source profile, whose credentials are used to assume this profile's role.
    source: BTreeMap<String, String>,
}

impl Profile {
    /// Reads the profile `name`, or else the one in `AWS_PROFILE`, or else the default profile. Returns `None` if no profile is
    /// named and there is no default profile.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if a named profile does not exist.
    pub fn read(name: &str) -> Result<Option<Self>> {
        let text = |variable_name: &str, file: &str| {
            let path = match variable(variable_name) {
                path if path.is_empty() => std::env::home_dir().unwrap_or_default().join(".aws").join(file),
                path => PathBuf::from(path),
            };
            base::text_file::read(path).unwrap_or_default()
        };
        let credentials = text("AWS_SHARED_CREDENTIALS_FILE", "credentials");
        let config = text("AWS_CONFIG_FILE", "config");
        let named = [name.to_owned(), variable("AWS_PROFILE")].into_iter().find(|name| !name.is_empty());
        let profile = Self::find(named.as_deref().unwrap_or(DEFAULT), &credentials, &config);
        match (profile, named) {
            (None, Some(name)) => Err(Error::invalid(format!(
                "there is no profile {name:?} in ~/.aws/credentials and ~/.aws/config"
            ))),
            (profile, _) => Ok(profile),
        }
    }

    /// Finds a profile in the texts of both files. The credentials file takes precedence.
    pub(super) fn find(name: &str, credentials: &str, config: &str) -> Option<Self> {
        let keys = |name: &str| {
            let header = if name == DEFAULT { name.to_owned() } else { format!("profile {name}") };
            let mut keys = section(config, &header);
            keys.extend(section(credentials, name));
            keys
        };
        let found = keys(name);
        if found.is_empty() {
            return None;
        }
        let source = found.get("source_profile").map(|source| keys(source)).unwrap_or_default();
        let region = found.get("region").cloned().unwrap_or_default();
        Some(Self { name: name.to_owned(), keys: found, region, source })
    }

    /// Returns the ARN of the profile's role and its external ID, which may be empty; `None` if the profile
    /// has no role.
    pub fn role(&self) -> Option<(String, String)> {
        let external_id = self.keys.get("external_id").cloned().unwrap_or_default();
        Some((self.keys.get("role_arn")?.clone(), external_id))
    }

    /// Returns the keys of the source profile, or else those of this profile. `None` if they have only other
    /// settings, such as a region.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for credential sources that are not supported here, such as `credential_process` or SSO.
    pub fn credential(&self) -> Result<Option<AwsCredential>> {
        const FOREIGN: [&str; 4] =
            ["credential_process", "sso_session", "sso_start_url", "web_identity_token_file"];
        for keys in [&self.source, &self.keys] {
            if let (Some(key_id), Some(secret_key)) =
                (keys.get("aws_access_key_id"), keys.get("aws_secret_access_key"))
            {
                let token = keys.get("aws_session_token").cloned();
                return Ok(Some(AwsCredential {
                    key_id: key_id.clone(),
                    secret_key: secret_key.clone(),
                    token,
                }));
            }
            if let Some(key) = FOREIGN.into_iter().find(|key| keys.contains_key(*key)) {
                return Err(Error::invalid(format!(
                    "the profile {:?} of Amazon has {key}, which is not supported; use keys or a role of the host",
                    self.name
                )));
            }
        }
        Ok(None)
    }
}

/// Keys below `[header]`.
fn section(text: &str, header: &str) -> BTreeMap<String, String> {
    let mut keys = BTreeMap::new();
    let mut is_inside = false;
    for line in text.lines() {
        if let Some(found) = line.trim().strip_prefix('[').and_then(|line| line.split_once(']')) {
            is_inside = found.0.split_whitespace().eq(header.split_whitespace());
        } else if is_inside
            // Indented lines belong to the key above them.
            && !line.starts_with([' ', '\t', '#', ';'])
            && let Some((key, value)) = line.split_once('=')
        {
            keys.insert(key.trim().to_owned(), value.trim().to_owned());
        }
    }
    keys
}
