//! Tokens that a running server accepts.

use super::passwords::PasswordUsers;
use super::shared::{SharedToken, SharedVersion, share_file};
use super::{Permission, Rejection, SECRET_PREFIX, SharedTokens, Token, TokenFile, TokenRequest, hash};
use crate::audit::{AuditEntry, AuditLog};
use arc_swap::ArcSwap;
use base::{Clock, Error, Reload, Result};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use config::{Config, Secret};
use hashbrown::HashMap;
use http::{HeaderMap, StatusCode, header};
use model::time::rfc3339;
use model::{BoxFuture, Tenant};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Time between two looks at the file. A token that was revoked there may be used this long.
const FILE_INTERVAL: Duration = Duration::from_secs(1);

/// Time between two looks at the tokens in the bucket. A token that was revoked at another node may be used this long.
const SHARED_INTERVAL: Duration = Duration::from_secs(10);

/// Shortest time between two looks at the tokens in the bucket for requests with an unknown token.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// Time that the bucket has for an answer.
const BUCKET_TIMEOUT: Duration = Duration::from_secs(5);

/// Tokens that a running server accepts. The default accepts none.
#[derive(Debug, Default)]
pub struct TokenRegistry {
    clock: Clock,
    file: Option<TokenFile>,
    shared: Option<SharedTokens>,
    known: Mutex<KnownTokens>,
    /// Tokens by the hash of their secret.
    by_hash: ArcSwap<HashMap<String, Arc<Token>>>,
    /// Start of the last look at the tokens in the bucket. Held while one looks, so that others wait for the result.
    last_look: tokio::sync::Mutex<Option<Instant>>,
    /// A token of this process for requests to itself, with its secret.
    own: Option<(Secret, Arc<Token>)>,
    users: Option<PasswordUsers>,
    audit: Option<Arc<AuditLog>>,
}

/// Tokens by their place.
#[derive(Debug, Default)]
struct KnownTokens {
    file: Vec<Token>,
    /// `None` until the bucket has answered.
    shared: Option<SharedVersion>,
}

/// A token in a list.
#[derive(Clone, Debug)]
pub struct ListedToken {
    /// The token.
    pub token: Token,
    /// Whether it stands in the file of a node.
    pub is_in_file: bool,
}

impl TokenRegistry {
    /// Reads the tokens in the file that `config` names, if it requires tokens. Those in `shared` are accepted from the first
    /// [`TokenRegistry::look`] on.
    ///
    /// # Errors
    /// The file exists but cannot be used.
    pub fn open(config: &Config, shared: Option<SharedTokens>, clock: Clock) -> Result<Self> {
        if !config.trefoil.require_token {
            return Ok(Self::default());
        }
        let file = TokenFile::new(config.token_file());
        let request = TokenRequest {
            tenants: vec![Tenant::single()],
            permissions: [Permission::Write, Permission::Admin].into(),
            ..TokenRequest::default()
        };
        let (secret, own) = Token::create(request, clock.now_ns())?;
        let users = PasswordUsers::new(&config.trefoil.basic_auth_users)?;
        let own = Some((Secret::new(secret), Arc::new(own)));
        let registry = Self { clock, shared, own, users, ..Self::default() };
        registry.set_file(file.read()?)?;
        Ok(Self { file: Some(file), ..registry })
    }

    /// Notes wrong tokens, and changes of the file, in `audit`.
    #[must_use]
    pub fn with_audit(mut self, audit: Option<Arc<AuditLog>>) -> Self {
        self.audit = audit;
        self
    }

    /// Notes the refusal of a request that has a wrong token. One without any is no attempt: browsers begin like this.
    pub async fn record_rejection(&self, client: String, rejection: &Rejection) {
        if let Some(audit) = &self.audit
            && *rejection != Rejection::Missing
        {
            audit.refused(client, &rejection.to_string()).await;
        }
    }

    /// Reads the shared tokens for the first time, and says so if nobody has a token yet.
    pub fn start(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let Some(file) = &self.file else { return };
            if let Err(error) = self.look().await {
                tracing::warn!(%error, "cannot read the shared tokens yet");
            } else if self.users.is_none() && self.list().is_empty() {
                tracing::warn!(file = %file.path().display(), "there are no tokens yet, so no request is answered; \
                create one with `trefoil token create`");
            }
        })
    }

    /// Secret by which this process may push to the tenant of servers without tenants, and read its own metrics.
    pub fn own_secret(&self) -> Option<&str> {
        self.own.as_ref().map(|(secret, _)| secret.reveal())
    }

    /// The token of a request, or what its user may do.
    ///
    /// # Errors
    /// The errors of [`TokenRegistry::token`]. 503 when a token could not be looked up.
    pub fn authenticate<'a>(
        &'a self,
        headers: &'a HeaderMap,
    ) -> BoxFuture<'a, Result<Arc<Token>, Rejection>> {
        Box::pin(async move {
            let refused = match self.token(headers) {
                Err(error) if error.status() == StatusCode::UNAUTHORIZED => error,
                result => return result,
            };
            let Some((user, secret)) = credentials(headers) else { return Err(refused) };
            if let Some(users) = &self.users
                && let Some(token) = users.authenticate(&user, &secret).await
            {
                return Ok(token);
            }
            if !secret.starts_with(SECRET_PREFIX) || self.file.is_none() || refused != Rejection::Unknown {
                return Err(refused);
            }
            // It may have been created a moment ago, also at another node.
            self.look_again().await.map_err(|error| {
                let text = format!("the token is not known yet, and the bucket does not answer: {error}");
                Rejection::Unavailable(text)
            })?;
            self.token(headers)
        })
    }

    /// The token of a request, among those that are known.
    ///
    /// # Errors
    /// 401 without a token, or with an unknown or expired one; 403 when the user name is not a tenant of the token.
    pub fn token(&self, headers: &HeaderMap) -> Result<Arc<Token>, Rejection> {
        let (user, secret) = credentials(headers).ok_or(Rejection::Missing)?;
        let token = self.by_hash.load().get(&hash(&secret)).cloned().ok_or(Rejection::Unknown)?;
        if let Some(expires_ns) = token.expires_ns.filter(|expires_ns| *expires_ns <= self.clock.now_ns()) {
            let text = format!("the token {:?} has expired at {}", token.name, rfc3339(expires_ns));
            return Err(Rejection::Expired(text));
        }
        let is_tenant = |tenant: &Tenant| user == tenant.as_str();
        if user.is_empty() || token.tenants.is_empty() || token.tenants.iter().any(is_tenant) {
            return Ok(token);
        }
        let text = format!(
            "the token {:?} belongs to {}, not to {user:?}",
            token.name,
            tenants_text(&token.tenants)
        );
        Err(Rejection::OtherTenant(text))
    }

    /// Reads the file whenever it has changed, and the shared tokens now and then. What cannot be read stays in force. Never returns.
    pub fn reload_on_change(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let Some(file) = &self.file else { return std::future::pending().await };
            let mut tokens = Reload::new("the tokens");
            let mut looked = Instant::now();
            let mut last_error = None;
            loop {
                let mut change = None;
                tokens.update(file.text(), |text| {
                    change = self.set_file(file.parse(text)?)?;
                    Ok::<_, Error>(())
                });
                let has_changed = change.is_some();
                self.note_file(change).await;
                if has_changed || looked.elapsed() >= SHARED_INTERVAL {
                    looked = Instant::now();
                    let error = self.look().await.err().map(|error| error.to_string());
                    if let Some(error) = error.as_ref().filter(|error| last_error.as_ref() != Some(*error)) {
                        tracing::warn!(
                            error,
                            "cannot read the shared tokens; those that are known stay in force"
                        );
                    }
                    last_error = error;
                }
                tokio::time::sleep(FILE_INTERVAL).await;
            }
        })
    }

    /// Reads the shared tokens if they have changed, and shares those of this node's file.
    async fn look(&self) -> Result<()> {
        let Some(shared) = &self.shared else { return Ok(()) };
        let known = self.known.lock().shared.as_ref().map(|known| known.version);
        let look = async {
            if let Some(newer) = shared.read_newer(known).await? {
                self.set_shared(newer);
            }
            let Some(disk) = shared.disk() else { return Ok(()) };
            let file = self.known.lock().file.clone();
            let is_shared = self.known.lock().shared.as_ref().is_some_and(|known| {
                let mut tokens = known.tokens.clone();
                share_file(&mut tokens, &file, disk);
                tokens == known.tokens
            });
            if !is_shared {
                let change = |tokens: &mut Vec<SharedToken>| {
                    share_file(tokens, &file, disk);
                    Ok(())
                };
                self.set_shared(shared.update(change).await?.1);
            }
            Ok(())
        };
        let timed_out = |_| Error::unavailable(format!("no answer within {} s", BUCKET_TIMEOUT.as_secs()));
        tokio::time::timeout(BUCKET_TIMEOUT, look).await.map_err(timed_out)?
    }

    /// Looks at the shared tokens after this call has begun. Many calls at a time look once, and at most once each second.
    async fn look_again(&self) -> Result<()> {
        let called = Instant::now();
        let mut last_look = self.last_look.lock().await;
        if let Some(last) = *last_look {
            if last > called {
                return Ok(());
            }
            tokio::time::sleep_until(last + LOOK_INTERVAL).await;
        }
        *last_look = Some(Instant::now());
        if let Some(file) = &self.file {
            // An invalid file is reported where it is read regularly.
            let change = file.read().and_then(|tokens| self.set_file(tokens));
            self.note_file(change.unwrap_or_default()).await;
        }
        self.look().await
    }

    /// All tokens, ordered by name, except for revoked ones and this process's own.
    pub fn list(&self) -> Vec<ListedToken> {
        let known = self.known.lock();
        let shared = known.shared.iter().flat_map(|shared| &shared.tokens);
        let is_shared = |token: &&Token| !shared.clone().any(|entry| entry.token.sha256 == token.sha256);
        let of_file = known.file.iter().filter(is_shared);
        let of_file = of_file.map(|token| ListedToken { token: token.clone(), is_in_file: true });
        let listed = shared
            .clone()
            .filter(|entry| !entry.revoked)
            .map(|entry| ListedToken { token: entry.token.clone(), is_in_file: !entry.files.is_empty() });
        let mut tokens: Vec<_> = listed.chain(of_file).collect();
        tokens.sort_by(|a, b| a.token.name.cmp(&b.token.name));
        tokens
    }

    /// Creates a token that all nodes accept. Returns its secret and the token.
    ///
    /// # Errors
    /// Errors of [`Token::create`], a name that another token has, and a bucket that does not answer.
    pub fn create(&self, request: TokenRequest) -> BoxFuture<'_, Result<(String, Token)>> {
        Box::pin(async move {
            let (secret, token) = Token::create(request, self.clock.now_ns())?;
            let is_taken = |name: &str| Error::invalid(format!("there is a token called {name:?} already"));
            if self.list().iter().any(|other| other.token.name == token.name) {
                return Err(is_taken(&token.name));
            }
            let change = |tokens: &mut Vec<SharedToken>| {
                if tokens.iter().any(|other| !other.revoked && other.token.name == token.name) {
                    return Err(is_taken(&token.name));
                }
                tokens.push(SharedToken { token: token.clone(), files: Vec::new(), revoked: false });
                Ok(())
            };
            let ((), shared) = self.shared()?.update(change).await?;
            self.set_shared(shared);
            Ok((secret, token))
        })
    }

    /// Revokes all tokens called `name`, also those in files. Returns `false` if there is none.
    ///
    /// # Errors
    /// A bucket that does not answer.
    pub fn revoke<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            let of_file: Vec<Token> =
                self.known.lock().file.iter().filter(|token| token.name == name).cloned().collect();
            let change = |tokens: &mut Vec<SharedToken>| {
                let count = tokens.iter().filter(|entry| entry.token.name == name && !entry.revoked).count();
                // A file brings its token back unless the document says that it is revoked.
                let is_in_file = |entry: &SharedToken| {
                    !entry.files.is_empty() || of_file.iter().any(|token| token.sha256 == entry.token.sha256)
                };
                tokens.retain(|entry| entry.token.name != name || is_in_file(entry));
                tokens
                    .iter_mut()
                    .filter(|entry| entry.token.name == name)
                    .for_each(|entry| entry.revoked = true);
                let mut added = 0;
                for token in &of_file {
                    if !tokens.iter().any(|entry| entry.token.sha256 == token.sha256) {
                        tokens.push(SharedToken { token: token.clone(), files: Vec::new(), revoked: true });
                        added += 1;
                    }
                }
                Ok(count + added > 0)
            };
            let (is_known, shared) = self.shared()?.update(change).await?;
            self.set_shared(shared);
            Ok(is_known)
        })
    }

    fn shared(&self) -> Result<&SharedTokens> {
        self.shared.as_ref().ok_or_else(|| {
            Error::invalid(
                "this server does not require tokens: set trefoil.require_token to true; without a server, \
                 `trefoil token create -config.file=FILE` creates them",
            )
        })
    }

    fn set_shared(&self, shared: SharedVersion) {
        let mut known = self.known.lock();
        // A slower request may have read an earlier version.
        if known.shared.as_ref().is_none_or(|known| known.version <= shared.version) {
            known.shared = Some(shared);
            self.accept(&known);
        }
    }

    /// Notes a change of the file.
    async fn note_file(&self, change: Option<String>) {
        if let (Some(details), Some(audit)) = (change, &self.audit) {
            audit.write(AuditEntry { kind: "tokens", details, ..AuditEntry::default() }).await;
        }
    }

    /// Accepts the tokens of the file. Returns what has changed, if anything has.
    fn set_file(&self, tokens: Vec<Token>) -> Result<Option<String>> {
        let is_hash = |text: &str| text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        if let Some(token) = tokens.iter().find(|token| !is_hash(&token.sha256)) {
            return Err(Error::invalid(format!("sha256 of the token {:?} is no SHA-256", token.name)));
        }
        let lower = |token: Token| Token { sha256: token.sha256.to_ascii_lowercase(), ..token };
        let tokens: Vec<Token> = tokens.into_iter().map(lower).collect();
        let mut known = self.known.lock();
        let change = (known.file != tokens).then(|| difference(&known.file, &tokens));
        known.file = tokens;
        self.accept(&known);
        Ok(change)
    }

    /// Accepts the tokens in `known` and no others, except for this process's own.
    fn accept(&self, known: &KnownTokens) {
        let shared = || known.shared.iter().flat_map(|shared| &shared.tokens);
        let mut by_hash: HashMap<String, Arc<Token>> = HashMap::new();
        for token in shared().map(|entry| &entry.token) {
            let versions = by_hash.get(&token.sha256).map(|other| other.narrowed_by(token));
            by_hash.insert(token.sha256.clone(), Arc::new(versions.unwrap_or_else(|| token.clone())));
        }
        // On its own node, a file says what holds.
        by_hash.extend(known.file.iter().map(|token| (token.sha256.clone(), Arc::new(token.clone()))));
        for entry in shared().filter(|entry| entry.revoked) {
            by_hash.remove(&entry.token.sha256);
        }
        by_hash.extend(self.own.iter().map(|(_, own)| (own.sha256.clone(), own.clone())));
        self.by_hash.store(Arc::new(by_hash));
    }
}

/// Names of the tokens that were added to the file and removed from it.
fn difference(before: &[Token], after: &[Token]) -> String {
    let names = |tokens: &[Token], others: &[Token]| {
        let names: Vec<&str> =
            tokens.iter().filter(|token| !others.contains(token)).map(|token| token.name.as_str()).collect();
        if names.is_empty() { "none".to_owned() } else { names.join(", ") }
    };
    format!(
        "the file of tokens has changed; added: {}; removed: {}",
        names(after, before),
        names(before, after)
    )
}

/// `the tenant a`, or `the tenants a, b`.
pub fn tenants_text(tenants: &[Tenant]) -> String {
    let names: Vec<&str> = tenants.iter().map(Tenant::as_str).collect();
    format!("the tenant{} {}", if names.len() > 1 { "s" } else { "" }, names.join(", "))
}

/// User name and secret in the header `Authorization`. The user name is empty with `Bearer`.
pub fn credentials(headers: &HeaderMap) -> Option<(String, String)> {
    let (scheme, value) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.trim().split_once(' ')?;
    let value = value.trim();
    if scheme.eq_ignore_ascii_case("bearer") {
        return Some((String::new(), value.to_owned()));
    }
    if !scheme.eq_ignore_ascii_case("basic") {
        return None;
    }
    let decoded = String::from_utf8(BASE64_STANDARD.decode(value).ok()?).ok()?;
    let (user, password) = decoded.split_once(':')?;
    Some((user.to_owned(), password.to_owned()))
}
