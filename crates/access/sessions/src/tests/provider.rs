//! A strict provider that tests can make misbehave. It rotates refresh tokens, and like Dex has one for each person.
//! `tests/keycloak` checks the habits that it takes from Keycloak against the real one.

use super::*;
use crate::{CallbackOutcome, OidcRedirect};
use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair};
use axum::extract::{Form, State};
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD, Engine as _};
use http::{HeaderMap, StatusCode, Uri};
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use parking_lot::Mutex;
use std::collections::HashMap;

type Parameters = HashMap<String, String>;

pub struct Behaviour {
    pub issuer: String,
    clock: Clock,
    pub key: EncodingKey,
    /// Replace the claims of tokens and of the userinfo.
    pub claims: Value,
    pub userinfo: Value,
    /// Status and error of the token and userinfo endpoints.
    pub error: Option<(u16, &'static str)>,
    pub is_down: bool,
    /// Whether requests take effect, but get no answer.
    pub hangs: bool,
    pub has_userinfo: bool,
    pub needs_consent: bool,
    pub issues_refresh_tokens: bool,
    /// Whether it has the paths of Keycloak, and issues a refresh token for each sign-in, also without the scope `offline_access`.
    pub is_keycloak: bool,
    /// Scopes that the configuration lists, and those that this client may not request.
    pub offered_scopes: Vec<&'static str>,
    pub forbidden_scopes: Vec<&'static str>,
    pub signs_userinfo: bool,
    /// The parameter `scope` of each authorization request.
    pub requested_scopes: Vec<String>,
    pub refreshes: usize,
    pub key_reads: usize,
    authorizations: HashMap<String, Parameters>,
    /// Subjects by their refresh token.
    pub grants: HashMap<String, String>,
}

pub fn new_key() -> EncodingKey {
    EncodingKey::from_ec_der(
        EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).unwrap().to_pkcs8v1().unwrap().as_ref(),
    )
}

fn merged(mut value: Value, changes: &Value) -> Value {
    value.as_object_mut().unwrap().extend(changes.as_object().cloned().unwrap_or_default());
    value
}

impl Behaviour {
    pub fn all_claims(&self, changes: &Value) -> Value {
        let now = self.clock.now_ns() / SECOND_NS;
        let claims = json!({
            "iss": self.issuer, "aud": "trefoil", "sub": "1", "iat": now, "exp": now + 60,
            "preferred_username": "shop-editor", "email": "shop@example.org", "groups": ["shop", "staff"],
        });
        merged(merged(claims, changes), &self.claims)
    }

    pub fn token(&self, changes: &Value) -> String {
        self.sign(&self.all_claims(changes))
    }

    fn sign(&self, claims: &Value) -> String {
        jsonwebtoken::encode(&Header::new(Algorithm::ES256), claims, &self.key).unwrap()
    }

    fn issue(&mut self, form: &Parameters) -> Option<Value> {
        let (subject, nonce, may_refresh) = if form["grant_type"] == "refresh_token" {
            self.refreshes += 1;
            (self.grants.remove(&form["refresh_token"])?, None, true)
        } else {
            let asked = self.authorizations.remove(&form["code"])?;
            let hash = BASE64_URL_SAFE_NO_PAD.encode(digest(&SHA256, form["code_verifier"].as_bytes()));
            (hash == asked["code_challenge"] && asked["redirect_uri"] == form["redirect_uri"])
                .then_some(())?;
            let has_scope = self.is_keycloak || asked["scope"].contains("offline_access");
            let has_consent = !self.needs_consent || asked.contains_key("prompt");
            (asked["sub"].clone(), Some(asked["nonce"].clone()), has_scope && has_consent)
        };
        let refresh_token = format!("refresh-{}", crate::secrets::random_id().unwrap());
        self.grants.retain(|_, owner| self.is_keycloak || *owner != subject);
        self.grants.insert(refresh_token.clone(), subject.clone());
        Some(json!({
            "id_token": self.token(&json!({"sub": subject, "nonce": nonce})),
            "access_token": subject,
            "refresh_token": (may_refresh && self.issues_refresh_tokens).then_some(refresh_token),
        }))
    }
}

async fn answer(
    State(provider): State<Provider>,
    uri: Uri,
    headers: HeaderMap,
    Form(form): Form<Parameters>,
) -> (StatusCode, String) {
    let (status, body) = respond(&provider, &uri, &headers, &form);
    if provider.0.lock().hangs {
        std::future::pending::<()>().await;
    }
    (status, body.as_str().map_or_else(|| body.to_string(), str::to_owned))
}

fn respond(provider: &Provider, uri: &Uri, headers: &HeaderMap, form: &Parameters) -> (StatusCode, Value) {
    let mut provider = provider.0.lock();
    let url = format!("http://{}", headers["host"].to_str().unwrap());
    let authorization = headers.get("authorization").map_or("", |value| value.to_str().unwrap());
    let base = if provider.is_keycloak { "/protocol/openid-connect" } else { "" };
    let (status, body) = match (uri.path(), provider.error) {
        _ if provider.is_down => (502, Value::Null),
        ("/.well-known/openid-configuration", _) => (
            200,
            json!({
                "issuer": provider.issuer, "authorization_endpoint": format!("{url}{base}/auth"), "token_endpoint": format!("{url}/token"),
                "userinfo_endpoint": format!("{url}/userinfo"), "jwks_uri": format!("{url}/keys"),
                "revocation_endpoint": format!("{url}/revoke"), "scopes_supported": provider.offered_scopes,
            }),
        ),
        ("/keys", _) => {
            provider.key_reads += 1;
            let key = Jwk::from_encoding_key(&provider.key, Algorithm::ES256).unwrap();
            (
                200,
                json!({"keys": [{"kty": "future"}, {"kty": "oct", "k": BASE64_URL_SAFE_NO_PAD.encode([7; 32])}, key]}),
            )
        }
        (_, Some((status, error))) => (status, json!({ "error": error })),
        ("/userinfo", _) if !provider.has_userinfo => (404, Value::Null),
        ("/userinfo", _) => {
            let claims = merged(json!({"sub": authorization.strip_prefix("Bearer ")}), &provider.userinfo);
            (200, if provider.signs_userinfo { provider.sign(&claims).into() } else { claims })
        }
        _ if authorization != format!("Basic {}", BASE64_STANDARD.encode("trefoil:a%2Bb%3A~")) => {
            (401, json!({"error": "invalid_client"}))
        }
        ("/revoke", _) => {
            provider.grants.remove(&form["token"]);
            (200, Value::Null)
        }
        _ => provider.issue(form).map_or((400, json!({"error": "invalid_grant"})), |tokens| (200, tokens)),
    };
    (StatusCode::from_u16(status).unwrap(), body)
}

#[derive(Clone)]
pub struct Provider(pub Arc<Mutex<Behaviour>>);

impl Provider {
    /// Starts a provider, and configures a cluster for it.
    pub async fn start() -> (Self, Cluster) {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let issuer = format!("http://{}", listener.local_addr().unwrap());
        let oidc = json!({"issuer": issuer, "client_id": "trefoil", "client_secret": "a+b:~", "access_token_audiences": ["api", "https://trefoil.example.org/mcp"]});
        let cluster = Cluster::new(json!({"external_url": "https://trefoil.example.org", "oidc": oidc}));
        let provider = Self(Arc::new(Mutex::new(Behaviour {
            issuer,
            clock: cluster.clock.clone(),
            key: new_key(),
            claims: Value::Null,
            userinfo: Value::Null,
            error: None,
            is_down: false,
            hangs: false,
            has_userinfo: true,
            needs_consent: false,
            issues_refresh_tokens: true,
            is_keycloak: false,
            offered_scopes: vec!["openid", "email", "phone", "offline_access"],
            forbidden_scopes: Vec::new(),
            signs_userinfo: false,
            requested_scopes: Vec::new(),
            refreshes: 0,
            key_reads: 0,
            authorizations: HashMap::new(),
            grants: HashMap::new(),
        })));
        tokio::spawn(
            axum::serve(listener, axum::Router::new().fallback(answer).with_state(provider.clone()))
                .into_future(),
        );
        (provider, cluster)
    }

    /// Lets `subject` sign in at the provider. Returns the parameters `code` or `error`, and `state`, of the callback.
    pub fn authorize(&self, redirect: &OidcRedirect, subject: &str) -> Vec<(String, String)> {
        let mut asked: Parameters =
            reqwest::Url::parse(&redirect.url).unwrap().query_pairs().into_owned().collect();
        assert_eq!(asked["code_challenge_method"], "S256");
        let code = crate::secrets::random_id().unwrap();
        let state = asked["state"].clone();
        let mut provider = self.0.lock();
        provider.requested_scopes.push(asked["scope"].clone());
        if asked["scope"].split(' ').any(|scope| provider.forbidden_scopes.contains(&scope)) {
            return vec![("error".to_owned(), "invalid_scope".to_owned()), ("state".to_owned(), state)];
        }
        asked.insert("sub".to_owned(), subject.to_owned());
        provider.authorizations.insert(code.clone(), asked);
        vec![("code".to_owned(), code), ("state".to_owned(), state)]
    }

    /// Follows `redirect` as a browser does. Returns the session and the return address.
    pub async fn follow(
        &self,
        node: &SignIn,
        redirect: OidcRedirect,
        subject: &str,
    ) -> base::Result<(Proof, String)> {
        self.follow_in(&mut None, node, redirect, subject).await
    }

    /// Like [`Provider::follow`], in a browser with the secret `cookie`.
    pub async fn follow_in(
        &self,
        cookie: &mut Option<String>,
        node: &SignIn,
        mut redirect: OidcRedirect,
        subject: &str,
    ) -> base::Result<(Proof, String)> {
        for _ in 0..5 {
            let callback = self.authorize(&redirect, subject);
            match node.finish_oidc(&callback, &redirect.cookie, cookie.as_deref(), CLIENT).await? {
                CallbackOutcome::SignedIn { session, return_to, browser } => {
                    *cookie = Some(browser);
                    return Ok((Proof::of_session(&session.secret).unwrap(), return_to));
                }
                CallbackOutcome::NextAttempt(again) => redirect = again,
            }
        }
        panic!("the redirects do not end");
    }

    pub async fn sign_in(&self, node: &SignIn, subject: &str) -> base::Result<Proof> {
        Ok(self.follow(node, node.start_oidc("/").await?, subject).await?.0)
    }
}
