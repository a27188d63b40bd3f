//! Re-checks active users with the identity provider, so that a removed user or a lost group takes effect
//! within a minute.
//!
//! `keep_confirmed` looks at the age of the provider's last answer about an account. From 40 s it starts a
//! renewal round, and from 50 s the request also waits for the result.
//!
//! A round (`run_round`) selects the accounts that are due (`due_accounts`), stores a lease on them so that
//! no other node uses their refresh tokens, queries the provider (`renew`), and stores the answers. It runs
//! as a separate task, because a client that disconnects must not cause the loss of a rotated refresh token.

use super::SignIn;
use crate::providers::{Failure, Profile};
use crate::records::{Account, Edits, Entries, Entry, Lease, Status};
use crate::secrets::random_id;
use auth::SignInMethod;
use base::metrics::Metric;
use base::unit::{MINUTE_NS, SECOND_NS};
use base::{Error, Result};
use futures_util::future::join_all;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep, timeout};

/// Thresholds for the age of the provider's last answer about an active account. From `JOIN_AGE_NS` the account is included in
/// the next round, from `START_AGE_NS` its requests start a round, and from `WAIT_AGE_NS` they also wait for the result.
const JOIN_AGE_NS: i64 = 20 * SECOND_NS;
const START_AGE_NS: i64 = 40 * SECOND_NS;
const WAIT_AGE_NS: i64 = 50 * SECOND_NS;

/// An answer whose timestamp is further than this in the future counts as old. Otherwise a node whose clock is ahead would delay
/// removals.
const SKEW_NS_MAX: i64 = 5 * SECOND_NS;

/// Timeout for renewing one person at the provider. Together with the check that the provider responds, it must stay below
/// [`LEASE_NS`].
const PROVIDER_TIMEOUT: Duration = Duration::from_secs(12);

/// Time after which a node treats a lease as abandoned. It counts from when that node first saw the lease, so the clocks of nodes
/// need not agree.
const LEASE_NS: i64 = 25 * SECOND_NS;

/// A lease that is this old by its own timestamp is treated as abandoned at once. An `Unavailable` status that is this old no
/// longer counts as a known outage of the provider.
const LONG_AGO_NS: i64 = 10 * MINUTE_NS;

/// Maximum time that a request waits for a round. `OUTAGE_WAIT_MAX` applies instead during a known outage of the provider.
const WAIT_MAX: Duration = Duration::from_secs(40);
const OUTAGE_WAIT_MAX: Duration = Duration::from_secs(2);

/// Interval at which a waiting request checks this node's view of the sessions.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Pause before the next round after a bucket failure.
const BUCKET_PAUSE_NS: i64 = 15 * SECOND_NS;

/// Maximum number of accounts in one round.
const ROUND_ACCOUNTS_MAX: usize = 128;

static CHECKS: Metric = Metric::counter(
    "trefoil_sign_in_checks_total",
    "Attempts to confirm a signed-in person with the identity provider. With the results unavailable and no_bucket, earlier groups stay in force.",
    &["result"],
);

/// The result of a round's check that the OpenID provider answers.
type ProviderCheck = OnceCell<Result<()>>;

/// The state of one node's rounds.
#[derive(Default)]
pub(super) struct Renewals {
    /// Held during a round.
    turn: Arc<tokio::sync::Mutex<()>>,
    /// The last request time for each account that was used in the last minute.
    used_ns: Mutex<HashMap<String, i64>>,
    /// Time at which this node first saw each lease.
    leases_ns: Mutex<HashMap<String, i64>>,
    bucket_failed_ns: Mutex<Option<i64>>,
}

impl SignIn {
    /// Waits until the provider's last answer about the account `id` is recent enough. Also returns if the provider cannot be
    /// queried.
    pub(super) async fn keep_confirmed(self: &Arc<Self>, id: &str) -> Result<()> {
        let began = Instant::now();
        let mut first_checked_ns = None;
        loop {
            let account = self.store.entries().account(id).filter(|account| is_renewable(account)).cloned();
            let Some(account) = account else { return Ok(()) };
            let now_ns = self.clock.now_ns();
            self.renewals.used_ns.lock().insert(account.id.clone(), now_ns);
            let age_ns = age_ns(&account, now_ns);
            let is_paused = self
                .renewals
                .bucket_failed_ns
                .lock()
                .is_some_and(|at_ns| (0..BUCKET_PAUSE_NS).contains(&(now_ns - at_ns)));
            // An answer that arrived while waiting is fresh, even if the clock of the node that stored it makes it look old.
            let has_answer = *first_checked_ns.get_or_insert(account.checked_ns) != account.checked_ns;
            if age_ns < START_AGE_NS || is_paused || has_answer {
                return Ok(());
            }
            if let Ok(turn) = self.renewals.turn.clone().try_lock_owned() {
                let this = self.clone();
                base::task::spawn_job("session_renewal", async move {
                    let _turn = turn;
                    if let Err(error) = this.run_round().await {
                        this.note_bucket_failure(&error);
                    }
                });
            }
            let is_down = matches!(account.status, Status::Unavailable(_)) && age_ns < LONG_AGO_NS;
            if age_ns < WAIT_AGE_NS || is_down && began.elapsed() >= OUTAGE_WAIT_MAX {
                return Ok(());
            }
            if began.elapsed() >= WAIT_MAX {
                return Err(Error::unavailable(format!(
                    "the session was not confirmed within {} s; try again",
                    WAIT_MAX.as_secs()
                )));
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Leases the accounts that are due, queries the provider about them, and stores the answers.
    async fn run_round(&self) -> Result<()> {
        let due = self.due_accounts(&self.store.entries());
        if due.iter().all(|account| age_ns(account, self.clock.now_ns()) < START_AGE_NS) {
            // Another node has the lease, and this one waits for its answer.
            return self.store.read_again().await;
        }
        let lease = Some(Lease { id: random_id()?, taken_ns: self.clock.now_ns() });
        let leased = |entries: &Entries, id: &str| {
            entries.account(id).filter(|account| account.lease == lease).cloned()
        };
        let take = |entries: &Entries, edits: &mut Edits| {
            // Lease only the accounts that have not changed since `due` was computed, for example by another
            // node's lease.
            for account in due.iter().filter(|account| entries.account(&account.id) == Some(account)) {
                edits.set(Entry::Account(Arc::new(Account { lease: lease.clone(), ..(**account).clone() })));
            }
            Ok(())
        };
        self.store.change(&take).await?;
        let before: Vec<_> =
            due.iter().filter_map(|account| leased(&self.store.entries(), &account.id)).collect();
        if before.is_empty() {
            return Ok(());
        }
        let check = ProviderCheck::new();
        let after = join_all(before.iter().map(|account| self.renew(account, &check))).await;
        let store = |entries: &Entries, edits: &mut Edits| {
            // Skip accounts that have lost the lease: a sign-in or sign-out has changed them in the meantime, and takes
            // precedence.
            let answers = before.iter().zip(&after).filter(|(old, _)| leased(entries, &old.id).is_some());
            let (renamed, others): (Vec<_>, Vec<_>) = answers.partition(|(old, new)| old.id != new.id);
            for (_, account) in others {
                edits.set(Entry::Account(account.clone()));
                // A rejected person loses their sessions and approved device requests. Their personal tokens
                // stay stored.
                if matches!(account.status, Status::Rejected(_)) {
                    let is_token = |id: &str| {
                        entries.credential(id).is_some_and(|credential| credential.token.is_some())
                    };
                    entries.owned_by(&account.id).filter(|id| !is_token(id)).for_each(|id| edits.remove(id));
                }
            }
            // Store renamed accounts last, so that the answer about a previous owner of the new name cannot overwrite them.
            for (_, account) in renamed {
                entries.set_account(edits, account);
            }
            Ok(())
        };
        // Only this task has the new refresh tokens, so it retries until the bucket is available again.
        while let Err(error) = self.store.change(&store).await {
            self.note_bucket_failure(&error);
            sleep(Duration::from_secs(2)).await;
        }
        *self.renewals.bucket_failed_ns.lock() = None;
        join_all(before.iter().zip(&after).map(|(before, after)| self.report(before, after))).await;
        Ok(())
    }

    /// The accounts for the next round, the oldest first.
    fn due_accounts(&self, entries: &Entries) -> Vec<Arc<Account>> {
        let now_ns = self.clock.now_ns();
        let mut used_ns = self.renewals.used_ns.lock();
        let mut leases_ns = self.renewals.leases_ns.lock();
        used_ns.retain(|_, at_ns| now_ns - *at_ns < MINUTE_NS);
        leases_ns.retain(|_, at_ns| now_ns - *at_ns < LONG_AGO_NS);
        let mut is_dead = |lease: &Lease| {
            let seen_ns = *leases_ns.entry(lease.id.clone()).or_insert(now_ns);
            now_ns - seen_ns >= LEASE_NS || now_ns.saturating_sub(lease.taken_ns) >= LONG_AGO_NS
        };
        let mut due: Vec<_> = used_ns.keys().filter_map(|id| entries.account(id)).cloned().collect();
        due.retain(|account| {
            is_renewable(account)
                && age_ns(account, now_ns) >= JOIN_AGE_NS
                && account.lease.as_ref().is_none_or(&mut is_dead)
        });
        due.sort_by_key(|account| -age_ns(account, now_ns));
        due.truncate(ROUND_ACCOUNTS_MAX);
        due
    }

    fn note_bucket_failure(&self, error: &Error) {
        self.registry.counter(&CHECKS, &["no_bucket"]).inc();
        // Restart the lease timeouts: during a bucket outage, the holder of a lease cannot store its answer either.
        self.renewals.leases_ns.lock().clear();
        if self.renewals.bucket_failed_ns.lock().replace(self.clock.now_ns()).is_none() {
            tracing::warn!(%error, "sessions cannot be confirmed without the bucket; people keep their earlier groups");
        }
    }

    /// Queries the provider, and returns the updated account with its lease released.
    async fn renew(&self, old: &Account, check: &ProviderCheck) -> Arc<Account> {
        let began_ns = self.clock.now_ns();
        let mut grant = old.grant.clone();
        let status = match self.ask_provider(old, &mut grant, check).await {
            Ok(mut profile) => {
                if profile.name.is_empty() {
                    profile.name.clone_from(&old.person.name);
                }
                let new = self.account(old.person.method, profile);
                if (new.person.subject == old.person.subject && new.fingerprint == old.fingerprint)
                    || new.is_renamed(old)
                {
                    let id = if new.is_renamed(old) { new.id.clone() } else { old.id.clone() };
                    return Arc::new(Account { id, grant, checked_ns: began_ns, ..new });
                }
                Status::Rejected("the user name belongs to another entry of the directory now".to_owned())
            }
            Err(Failure::Rejected(text)) => Status::Rejected(text),
            Err(Failure::Unconfirmed(text)) => Status::Unconfirmed(text),
            // An outage must not let in somebody who was locked out before it.
            Err(Failure::Unavailable(_)) if matches!(old.status, Status::Unconfirmed(_)) => {
                old.status.clone()
            }
            Err(Failure::Unavailable(text)) => Status::Unavailable(text),
        };
        if matches!(status, Status::Rejected(_)) {
            grant.clear();
        }
        Arc::new(Account { grant, status, checked_ns: self.clock.now_ns(), lease: None, ..old.clone() })
    }

    /// Fetches the current profile of `account` from LDAP or the OpenID provider. `stored_grant` is updated
    /// even if the renewal fails or times out, because the provider may already have rotated the refresh
    /// token.
    async fn ask_provider(
        &self,
        account: &Account,
        stored_grant: &mut String,
        check: &ProviderCheck,
    ) -> Result<Profile, Failure> {
        if let (SignInMethod::Ldap, Some(directory)) = (account.person.method, &self.passwords.directory) {
            return directory.look_up(stored_grant).await;
        }
        let oidc = self.oidc()?;
        let Some(mut grant) = oidc.cipher.unseal(&account.id, stored_grant) else {
            return Err(Failure::Unconfirmed(
                "the session was encrypted with another session_secret or cluster secret".to_owned(),
            ));
        };
        if let Err(error) = check.get_or_init(|| oidc.provider.check_answers()).await {
            return Err(Failure::Unavailable(error.to_string()));
        }
        let answer =
            timeout(PROVIDER_TIMEOUT, oidc.provider.renew(&account.person.subject, &mut grant)).await;
        *stored_grant = oidc.cipher.seal(&account.id, &grant)?;
        answer.map_err(|_| {
            Error::unavailable(format!(
                "the identity provider does not answer within {} s",
                PROVIDER_TIMEOUT.as_secs()
            ))
        })?
    }

    /// Counts an answer, and logs or audits it if it changes something.
    async fn report(&self, before: &Account, after: &Account) {
        let result = match after.status {
            Status::Confirmed => "confirmed",
            Status::Unavailable(_) => "unavailable",
            Status::Unconfirmed(_) => "unconfirmed",
            Status::Rejected(_) => "rejected",
        };
        self.registry.counter(&CHECKS, &[result]).inc();
        let person = &after.person;
        let has_changed = std::mem::discriminant(&before.status) != std::mem::discriminant(&after.status);
        match &after.status {
            Status::Confirmed if before.id != after.id => {
                let details = format!(
                    "was renamed from {}, and has the groups {:?}",
                    before.person.binding_name(),
                    person.groups
                );
                self.audit("sign-in", person, "", details).await;
            }
            Status::Confirmed
                if before.person.groups != person.groups
                    || matches!(before.status, Status::Unconfirmed(_)) =>
            {
                self.audit(
                    "sign-in",
                    person,
                    "",
                    format!("was confirmed with the groups {:?}", person.groups),
                )
                .await;
            }
            Status::Unavailable(error) if has_changed => {
                tracing::warn!(
                    person = person.binding_name(),
                    error,
                    "a person cannot be confirmed, and keeps the earlier groups"
                );
            }
            Status::Unconfirmed(reason) | Status::Rejected(reason) if has_changed => {
                tracing::info!(person = person.binding_name(), reason, "a person has lost access");
                self.audit("sign-out", person, "", format!("lost access: {reason}")).await;
            }
            _ => {}
        }
    }
}

/// Whether there is a provider to query. Local users are read from the configuration, and a proxy cannot be
/// queried.
fn is_renewable(account: &Account) -> bool {
    matches!(account.person.method, SignInMethod::Oidc | SignInMethod::Ldap)
        && !matches!(account.status, Status::Rejected(_))
}

/// The age of the provider's last answer about `account`. An answer dated more than `SKEW_NS_MAX` in the
/// future gets the age `WAIT_AGE_NS`, which forces a renewal.
fn age_ns(account: &Account, now_ns: i64) -> i64 {
    let age_ns = now_ns.saturating_sub(account.checked_ns);
    if age_ns < -SKEW_NS_MAX { WAIT_AGE_NS } else { age_ns }
}
