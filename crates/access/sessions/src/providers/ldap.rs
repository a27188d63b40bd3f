//! A client of an LDAP directory: it searches for a user and their groups, and checks a password by binding as that user.

mod account;

use crate::providers::profile::{Failure, Profile};
use base::unit::SECOND_NS;
use base::{Clock, Error, Result, hex};
use config::sign_in::LdapConfig;
use ldap3::{
    Ldap, LdapConnAsync, LdapConnSettings, LdapError, Scope, SearchEntry, SearchOptions, ldap_escape,
};
use reqwest::Url;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

/// Timeout for all LDAP requests of one user lookup together.
const TIMEOUT: Duration = Duration::from_secs(8);

/// Maximum number of concurrent connections.
const CONNECTIONS_MAX: usize = 64;

/// Maximum number of entries that a search returns.
const ENTRIES_MAX: i32 = 5_000;

/// Result codes of RFC 4511.
const SIZE_LIMIT_EXCEEDED: u32 = 4;
const BUSY: u32 = 51;
const UNAVAILABLE: u32 = 52;

/// Attributes that describe a user.
const USER_ATTRIBUTES: [&str; 5] = ["uid", "sAMAccountName", "memberOf", "entryUUID", "objectGUID"];

/// Checks that `config` is either left at its defaults or complete.
///
/// # Errors
/// [`base::ErrorKind::Invalid`], with the key that is missing or wrong.
pub fn check(config: &LdapConfig) -> Result<()> {
    let invalid = |text: &str| Err(Error::invalid(format!("trefoil.sign_in.ldap.{text}")));
    let changed = config.changed_keys(&LdapConfig::default());
    if config.url.is_empty() {
        return changed.first().map_or(Ok(()), |key| {
            invalid(&format!("url is missing, although {key} is set; add the server's URL"))
        });
    }
    if !Url::parse(&config.url).is_ok_and(|url| matches!(url.scheme(), "ldap" | "ldaps") && url.has_host()) {
        return invalid(&format!("url is {:?}, but must be ldaps://HOST or ldap://HOST", config.url));
    }
    if config.user_base_dn.is_empty() {
        return invalid("user_base_dn is missing; an example is ou=people,dc=example,dc=org");
    }
    if changed.contains(&"bind_password") && changed.contains(&"bind_password_file") {
        return invalid("bind_password and bind_password_file are both set; remove one of them");
    }
    if changed.contains(&"group_filter") && config.group_base_dn.is_empty() {
        return invalid("group_base_dn is missing, so group_filter would have no effect");
    }
    if changed.contains(&"tls_config") && !is_ldaps(config) && !config.start_tls {
        return invalid(
            "tls_config has no effect on ldap:// with start_tls: false; remove one of the two keys",
        );
    }
    for (key, template, dn) in
        [("user_filter", &config.user_filter, "{dn}"), ("group_filter", &config.group_filter, "dc=a")]
    {
        let example = filter(template, "a", dn);
        if example == *template || ldap3::parse_filter(&example).is_err() {
            return invalid(&format!(
                "{key} is {template:?}, but must be an LDAP filter with a placeholder, such as (uid={{user}})"
            ));
        }
    }
    bind_password(config)
        .and_then(|_| network::check_client_config(&config.tls_config))
        .map_err(|error| Error::invalid(format!("trefoil.sign_in.ldap: {error}")))
}

/// One directory. Each call has a connection of its own, because a bind changes the permissions of a connection.
pub struct Directory {
    config: Arc<LdapConfig>,
    connections: Arc<Semaphore>,
    clock: Clock,
}

impl Directory {
    /// A client for `config`. Sends no request.
    pub fn new(config: &LdapConfig, clock: Clock) -> Self {
        Self {
            config: Arc::new(config.clone()),
            connections: Arc::new(Semaphore::new(CONNECTIONS_MAX)),
            clock,
        }
    }

    /// Checks `password` and returns the profile of `user`.
    ///
    /// # Errors
    /// See [`Failure`].
    pub async fn authenticate(&self, user: &str, password: &str) -> Result<Profile, Failure> {
        // A bind without a password is an anonymous one, which succeeds (RFC 4513, 5.1.2). Some servers end a password at a NUL.
        if password.is_empty() || password.contains('\0') {
            return Err(Failure::Rejected("the password is empty".to_owned()));
        }
        self.run(user, Some(password.to_owned())).await
    }

    /// Returns the current profile of `user`, without checking a password.
    ///
    /// # Errors
    /// See [`Failure`].
    pub async fn look_up(&self, user: &str) -> Result<Profile, Failure> {
        self.run(user, None).await
    }

    async fn run(&self, user: &str, password: Option<String>) -> Result<Profile, Failure> {
        let config = self.config.clone();
        let connections = self.connections.clone();
        let user = user.to_owned();
        let now_seconds = self.clock.now_ns() / SECOND_NS;
        let work = async move {
            let _connection = connections.acquire().await;
            let mut settings = LdapConnSettings::new().set_starttls(config.start_tls && !is_ldaps(&config));
            if config.start_tls || is_ldaps(&config) {
                settings = settings.set_config(Arc::new(network::client_config(&config.tls_config)?));
            }
            let (connection, mut ldap) = LdapConnAsync::with_settings(settings, &config.url).await?;
            let requests = async move {
                let profile = read_profile(&mut ldap, &config, &user, password.as_deref(), now_seconds).await;
                // The profile is already known, so a failed unbind does not matter.
                let _ = ldap.unbind().await;
                profile
            };
            // The connection's result is ignored, because a connection error also fails the running request.
            tokio::join!(requests, connection.drive()).0
        };
        // The library panics on some malformed responses, which must fail only this job.
        match base::task::spawn_job("ldap", tokio::time::timeout(TIMEOUT, work)).await {
            Ok(Ok(result)) => result,
            _ => Err(Failure::Unavailable(format!(
                "the LDAP server gives no valid answer within {} s",
                TIMEOUT.as_secs()
            ))),
        }
    }
}

impl From<LdapError> for Failure {
    fn from(error: LdapError) -> Self {
        Self::Unavailable(format!("the LDAP server cannot be searched: {error}"))
    }
}

fn is_ldaps(config: &LdapConfig) -> bool {
    config.url.to_ascii_lowercase().starts_with("ldaps:")
}

fn bind_password(config: &LdapConfig) -> Result<String> {
    let password = network::secret(config.bind_password.reveal(), &config.bind_password_file)?;
    if password.is_empty() == config.bind_dn.is_empty() {
        Ok(password)
    } else {
        Err(Error::invalid(
            "bind_dn and bind_password belong together; set both, or neither for anonymous searches",
        ))
    }
}

/// Looks up `user` in four steps: binds as the service account if one is configured, finds the user's entry
/// and checks that the account is enabled, collects the groups, and binds as the user if there is a
/// `password` to check.
async fn read_profile(
    ldap: &mut Ldap,
    config: &LdapConfig,
    user: &str,
    password: Option<&str>,
    now_seconds: i64,
) -> Result<Profile, Failure> {
    if !config.bind_dn.is_empty() {
        ldap.simple_bind(&config.bind_dn, &bind_password(config)?).await?.success()?;
    }
    let attributes: Vec<&str> = USER_ATTRIBUTES.into_iter().chain(account::attributes()).collect();
    let entries =
        search(ldap, &config.user_base_dn, &filter(&config.user_filter, user, ""), &attributes).await?;
    let entry = match &entries[..] {
        [entry] if !entry.dn.is_empty() => entry,
        [_] => return Err(Failure::Rejected("the LDAP entry has no DN".to_owned())),
        _ => {
            return Err(Failure::Rejected(format!(
                "user_filter finds {} LDAP entries instead of one",
                entries.len()
            )));
        }
    };
    account::check(entry, now_seconds)?;
    let first = |names: [&str; 2]| names.iter().find_map(|name| values(entry, name).first()).cloned();
    // Use the name as the directory entry spells it, because `memberUid` is compared case-sensitively.
    let name = first(["sAMAccountName", "uid"]).unwrap_or_else(|| user.to_owned());
    // Groups from `memberOf` are identified only by their full DN, because any branch of the directory may have a group of the same name.
    let mut groups = values(entry, "memberOf").to_vec();
    if !config.group_base_dn.is_empty() {
        let found =
            search(ldap, &config.group_base_dn, &filter(&config.group_filter, &name, &entry.dn), &["cn"])
                .await?;
        groups =
            found.iter().flat_map(|group| values(group, "cn").iter().chain([&group.dn])).cloned().collect();
    }
    if let Some(password) = password {
        match ldap.simple_bind(&entry.dn, password).await?.rc {
            0 => {}
            BUSY | UNAVAILABLE => return Err(Failure::Unavailable("the LDAP server is busy".to_owned())),
            code => {
                return Err(Failure::Rejected(format!(
                    "the LDAP server rejects the password with code {code}"
                )));
            }
        }
    }
    let binary_id = || Some(hex::encode(entry.bin_attrs.get("objectGUID")?.first()?));
    Ok(Profile {
        subject: entry.dn.clone(),
        name,
        groups,
        fingerprint: first(["entryUUID", "objectGUID"]).or_else(binary_id).unwrap_or_default(),
        warning: String::new(),
    })
}

async fn search(
    ldap: &mut Ldap,
    base: &str,
    filter: &str,
    attributes: &[&str],
) -> Result<Vec<SearchEntry>, Failure> {
    let ldap = ldap.with_search_options(SearchOptions::new().sizelimit(ENTRIES_MAX));
    let result = ldap.search(base, Scope::Subtree, filter, attributes).await?;
    if result.1.rc == SIZE_LIMIT_EXCEEDED {
        return Err(Failure::Unconfirmed(format!(
            "the LDAP search below {base} finds too many entries; narrow its filter"
        )));
    }
    Ok(result.success()?.0.into_iter().map(SearchEntry::construct).collect())
}

/// Fills in the placeholders of `template`. A value is never searched for further placeholders.
fn filter(template: &str, user: &str, dn: &str) -> String {
    let parts: Vec<String> =
        template.split("{dn}").map(|part| part.replace("{user}", &ldap_escape(user))).collect();
    parts.join(&ldap_escape(dn))
}

fn values<'a>(entry: &'a SearchEntry, attribute: &str) -> &'a [String] {
    entry
        .attrs
        .iter()
        .find(|(name, _)| name.eq_ignore_ascii_case(attribute))
        .map_or(&[], |(_, values)| values)
}
