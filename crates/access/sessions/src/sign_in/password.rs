//! Sign-in with a password, of a local user or of one in an LDAP directory.

use super::{NewCredential, SIGN_INS, SignIn, printable};
use crate::providers::ldap::Directory;
use crate::providers::{Failure, Profile};
use crate::records::Account;
use crate::secrets::sha256;
use crate::settings::password_hashes;
use auth::SignInMethod;
use auth::audit::AuditEntry;
use auth::token::PasswordUsers;
use base::{Clock, Error, Result};
use config::Config;
use config::sign_in::{LocalUserConfig, SignInConfig};
use std::collections::{BTreeMap, HashSet};
use tokio::sync::Semaphore;

/// Maximum number of password checks that are waiting or running. Local passwords are checked one at a time.
const WAITING_MAX: usize = 32;

/// The settings of sign-in that a reload changes: local users, and the groups that role bindings name.
pub struct People {
    pub(super) users: BTreeMap<String, LocalUserConfig>,
    passwords: Option<PasswordUsers>,
    pub(super) bound_groups: HashSet<String>,
}

impl People {
    /// The people of `config`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a password that is not a bcrypt hash.
    pub fn new(config: &Config, clock: &Clock) -> Result<Self> {
        let settings = &config.trefoil.sign_in;
        let groups = config.trefoil.role_bindings.iter().flat_map(|binding| &binding.groups);
        Ok(Self {
            users: settings.users.clone(),
            passwords: PasswordUsers::new(&password_hashes(settings), clock.now_ns())?,
            bound_groups: groups.cloned().collect(),
        })
    }

    /// The local user `name` as the configuration has it. The fingerprint is a hash of the salted password hash, so it does not help to
    /// guess the password.
    pub(super) fn local_profile(&self, name: &str) -> Option<Profile> {
        let user = self.users.get(name)?;
        let fingerprint = sha256(user.password_hash.reveal());
        Some(Profile {
            subject: name.to_owned(),
            groups: user.groups.clone(),
            fingerprint,
            ..Profile::default()
        })
    }
}

/// The LDAP directory, and the semaphore that limits pending password checks.
pub(super) struct Passwords {
    pub directory: Option<Directory>,
    waiting: Semaphore,
}

impl Passwords {
    pub fn new(settings: &SignInConfig, clock: &Clock) -> Self {
        let directory =
            (!settings.ldap.url.is_empty()).then(|| Directory::new(&settings.ldap, clock.clone()));
        Self { directory, waiting: Semaphore::new(WAITING_MAX) }
    }
}

impl SignIn {
    /// Checks the password and starts a session. Returns `None` for a wrong user or password; only the audit log tells which.
    ///
    /// # Errors
    /// Fails after too many attempts, or if the LDAP directory or the bucket is unavailable.
    pub async fn sign_in_with_password(
        &self,
        user: &str,
        password: &str,
        client: &str,
    ) -> Result<Option<NewCredential>> {
        let busy = |_| {
            Error::busy(format!("{WAITING_MAX} passwords are being checked, which is the limit; try again"))
        };
        let _turn = self.passwords.waiting.try_acquire().map_err(busy)?;
        let user = printable(user.trim());
        // LDAP ignores case and spaces in user names, so normalize the name. Otherwise each spelling would get a fresh rate limit.
        let folded: String = user.to_lowercase().chars().filter(|c| c.is_alphanumeric()).collect();
        let keys = [&format!("{folded} {client}"), client, &folded];
        for (limit, key) in self.limits.passwords.iter().zip(keys) {
            if let Err(error) = limit.take(key, self.clock.now_ns()) {
                self.note_failed_sign_in(client, &format!("the sign-in of {user:?} has failed: {error}"))
                    .await;
                return Err(error);
            }
        }
        let checked = self.check_password(&user, password).await;
        if let Err(failure) = &checked {
            let details = format!("the sign-in of {user:?} has failed: {failure}");
            if matches!(failure, Failure::Rejected(_)) {
                self.note_wrong_password(client, details).await;
                return Ok(None);
            }
            self.note_failed_sign_in(client, &details).await;
        }
        self.limits.passwords.iter().zip(keys).for_each(|(limit, key)| limit.refund(key));
        let account = checked.map_err(|failure| Error::unavailable(failure.to_string()))?;
        self.start_session(account, client).await.map(Some)
    }

    /// Writes one audit entry per wrong password, so that other failures from the same address cannot hide it. The rate limits bound the
    /// number of entries.
    async fn note_wrong_password(&self, client: &str, details: String) {
        self.registry.counter(&SIGN_INS, &["failure"]).inc();
        if let Some(audit) = &self.audit {
            audit
                .write(AuditEntry { client: client.to_owned(), details, ..AuditEntry::new("refused", None) })
                .await;
        }
    }

    async fn check_password(&self, user: &str, password: &str) -> Result<Account, Failure> {
        // Take one snapshot of the users, so that the profile has the fingerprint of the hash that was checked even if a reload happens
        // meanwhile.
        let people = self.people();
        let directory = &self.passwords.directory;
        // Run the local check for every name, so that the response time does not reveal which users are local.
        let is_correct = match &people.passwords {
            Some(local) => !password.is_empty() && local.authenticate(user, password).await.is_some(),
            None => false,
        };
        match (people.local_profile(user), directory) {
            (Some(profile), _) if is_correct => Ok(self.account(SignInMethod::Local, profile)),
            (Some(_), _) => Err(Failure::Rejected("the password is wrong".to_owned())),
            (None, Some(directory)) if !user.is_empty() => {
                let profile = directory.authenticate(user, password).await?;
                Ok(Account { grant: user.to_owned(), ..self.account(SignInMethod::Ldap, profile) })
            }
            (None, _) => Err(Failure::Rejected("there is no such user".to_owned())),
        }
    }
}
