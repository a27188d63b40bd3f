//! The device flow (RFC 8628): a program gets a personal token once a person has approved its code in the browser.

use super::credentials::keep_owner;
use super::{NewCredential, Proof, SignIn, printable};
use crate::records::{Account, Decision, DeviceRequest, Edits, Entries, Entry, PersonalToken};
use crate::secrets::{new_secret, random_bytes, sha256};
use base::secret::SecretKind;
use base::unit::MINUTE_NS;
use base::{Error, ErrorKind, Result};
use std::sync::Arc;

/// Time within which a request must be approved.
const LIFETIME_NS: i64 = 10 * MINUTE_NS;

/// Maximum number of pending requests.
const REQUESTS_MAX: usize = 500;

/// The letters of user codes. There are no vowels, so that codes do not form words (RFC 8628, 6.1).
const ALPHABET: &[u8; 20] = b"BCDFGHJKLMNPQRSTVWXZ";

/// The codes of a new request.
pub struct DeviceCodes {
    /// Secret with which the program polls.
    pub device_code: String,
    /// Code that the person compares or types, such as `BCDF-GHJK`.
    pub user_code: String,
    pub lifetime_ns: i64,
}

/// The answer to a program that polls.
pub enum DevicePoll {
    Pending,
    Denied,
    /// The code has expired, was used, or never existed.
    Expired,
    Approved(NewCredential),
}

impl SignIn {
    /// Stores the request of the program `name`.
    ///
    /// # Errors
    /// Personal tokens are disabled, a limit is reached, or the bucket does not answer.
    pub async fn start_device(&self, name: &str, client: &str) -> Result<DeviceCodes> {
        self.check_tokens_enabled()?;
        let now_ns = self.clock.now_ns();
        self.limits.devices_by_client.take(client, now_ns)?;
        self.limits.devices.take("", now_ns)?;
        let random = u64::from_le_bytes(random_bytes()?);
        // The code is the lowest eight digits of `random` in base 20.
        let mut user_code: String =
            (0..8).map(|at| char::from(ALPHABET[(random / 20_u64.pow(at) % 20) as usize])).collect();
        user_code.insert(4, '-');
        let device_code = new_secret(SecretKind::DeviceCode)?;
        let request = Arc::new(DeviceRequest {
            id: sha256(&device_code),
            user_code: user_code_hash(&user_code),
            name: printable(name),
            client: client.to_owned(),
            expires_ns: now_ns + LIFETIME_NS,
            decision: Decision::Pending,
        });
        let store = |entries: &Entries, edits: &mut Edits| {
            if entries.devices(now_ns).count() >= REQUESTS_MAX {
                let text = format!(
                    "{REQUESTS_MAX} programs wait for an approval, which is the limit; try again in some minutes"
                );
                return Err(Error::new(ErrorKind::Rate, text));
            }
            edits.set(Entry::Device(request.clone()));
            Ok(())
        };
        self.store.change(&store).await?;
        Ok(DeviceCodes { device_code, user_code, lifetime_ns: LIFETIME_NS })
    }

    /// The waiting request with `user_code`, for the person of `proof`.
    ///
    /// # Errors
    /// There is none, the person has tried too many codes or cannot have tokens, or the bucket does not answer.
    pub async fn device_request(&self, proof: &Proof, user_code: &str) -> Result<Arc<DeviceRequest>> {
        let owner = self.token_owner(proof)?;
        let now_ns = self.clock.now_ns();
        let hash = user_code_hash(user_code);
        let person = Account::id_of(&owner.person);
        self.limits.user_codes.take(&person, now_ns)?;
        self.store.read_again().await?;
        let entries = self.store.entries();
        let request = entries
            .devices(now_ns)
            .find(|request| request.user_code == hash && request.decision == Decision::Pending);
        request.cloned().inspect(|_| self.limits.user_codes.refund(&person)).ok_or_else(unknown_code)
    }

    /// Approves or denies the request with `user_code`.
    ///
    /// # Errors
    /// The errors of [`SignIn::device_request`].
    pub async fn decide_device(
        &self,
        proof: &Proof,
        user_code: &str,
        approves: bool,
        client: &str,
    ) -> Result<()> {
        let owner = self.token_owner(proof)?;
        let pending = self.device_request(proof, user_code).await?;
        let decision = if approves { Decision::Approved(owner.id.clone()) } else { Decision::Denied };
        let decided = Arc::new(DeviceRequest { decision, ..(*pending).clone() });
        let store = |entries: &Entries, edits: &mut Edits| {
            // The request must be unchanged, or already have this decision, because the closure may run again
            // after its edits were stored.
            if !entries.devices(self.clock.now_ns()).any(|request| *request == pending || *request == decided)
            {
                return Err(unknown_code());
            }
            edits.set(Entry::Device(decided.clone()));
            keep_owner(entries, edits, proof, &owner)
        };
        self.store.change(&store).await?;
        let verb = if approves { "approved" } else { "denied" };
        let details =
            format!("{verb} the personal token {:?} for a program at {}", pending.name, pending.client);
        self.audit("tokens", &owner.person, client, details).await;
        Ok(())
    }

    /// Returns the state of a device request to the polling program. The token is handed out only once.
    ///
    /// # Errors
    /// The person has too many tokens, or the bucket does not answer.
    pub async fn poll_device(&self, device_code: &str) -> Result<DevicePoll> {
        self.store.read_again().await?;
        let id = sha256(device_code);
        let request =
            self.store.entries().devices(self.clock.now_ns()).find(|request| request.id == id).cloned();
        let Some(request) = request else { return Ok(DevicePoll::Expired) };
        let account = match &request.decision {
            Decision::Pending => return Ok(DevicePoll::Pending),
            Decision::Denied => return Ok(DevicePoll::Denied),
            Decision::Approved(account) => account,
        };
        let token = PersonalToken { name: request.name.clone(), ..PersonalToken::default() };
        let new = self.new_credential(
            account,
            Some(token),
            &request.client,
            self.settings.personal_token_lifetime.0,
        )?;
        let exchange = |entries: &Entries, edits: &mut Edits| {
            let Some(owner) = entries.account(account).filter(|_| entries.has(&id)) else { return Ok(()) };
            edits.remove(&id);
            self.add_credential(entries, edits, &owner.person, &new.credential)
        };
        self.store.change(&exchange).await?;
        // Of several concurrent polls, only the one that removed the request has stored its token.
        let has_won = self.store.entries().has(&new.credential.id);
        Ok(if has_won { DevicePoll::Approved(new) } else { DevicePoll::Expired })
    }
}

/// Hashes a user code, ignoring case, dashes and spaces.
fn user_code_hash(code: &str) -> String {
    sha256(&code.replace(['-', ' '], "").to_ascii_uppercase())
}

fn unknown_code() -> Error {
    Error::new(
        ErrorKind::Missing,
        "no program waits with this code; it may have expired, so run `trefoil login` again",
    )
}
