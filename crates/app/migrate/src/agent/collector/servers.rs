//! Translates the headers, TLS settings and credentials of exporters into the agent's client options.

use super::super::translation::oauth2;
use config::keys::{Harmless, Keys};
use serde_json::{Map, Value, json};

/// Keys of a client.
pub type Options = Map<String, Value>;

/// The only request header that the agent forwards with the data.
pub const TENANT_HEADER: &str = "X-Scope-OrgID";
/// The message for rejecting any other forwarded header.
pub const ONLY_TENANT: &str = "of a sender's headers the agent passes on only X-Scope-OrgID, under that name; set a fixed value instead";

const MODERN: &str =
    "the agent offers only the authenticated ciphers of TLS 1.2 and 1.3 with forward secrecy";
const TLS: Harmless = &[
    ("reload_interval", "the agent reads changed certificates by itself"),
    ("include_system_ca_certs_pool", "the agent always trusts the CAs of the system, too"),
    ("cipher_suites", MODERN),
    ("include_insecure_cipher_suites", MODERN),
    ("curve_preferences", MODERN),
];

/// Takes the headers and TLS of an exporter, apart from `tls.insecure`.
pub fn connection(keys: &Keys) -> Options {
    let mut options = Options::from_iter([("forward_tenant".to_owned(), false.into())]);
    if keys.peek()["headers"].is_array() {
        for header in keys.items("headers") {
            set_header(&mut options, &header.text("name").unwrap_or_default(), header.take("value"));
        }
    } else {
        for (name, value) in keys.child("headers").entries() {
            set_header(&mut options, &name, Some(value.take_all()).filter(|value| !value.is_null()));
        }
    }
    let tls = tls(&keys.section("tls"));
    if !tls.is_empty() {
        options.insert("tls_config".to_owned(), tls.into());
    }
    options
}

/// Takes a section `tls`, apart from `insecure`, and returns it as `tls_config`.
pub fn tls(keys: &Keys) -> Options {
    keys.allow(TLS);
    let mut tls = keys.renamed(&[
        "insecure_skip_verify",
        "ca_file",
        "ca_pem=ca",
        "ca_pem_file=ca_file",
        "cert_file",
        "cert_pem=cert",
        "cert_pem_file=cert_file",
        "key_file",
        "key_pem=key",
        "key_pem_file=key_file",
        "server_name",
        "server_name_override=server_name",
    ]);
    tls.retain(|_, value| value != "");
    for key in ["min_version", "max_version"] {
        match keys.text(key).unwrap_or_default().trim_start_matches(['T', 'L', 'S', ' ']) {
            "" => {}
            "1.3" | "13" => _ = tls.insert(key.to_owned(), "TLS13".into()),
            // The agent has no versions below 1.2.
            "1" | "1.0" | "1.1" | "1.2" | "12" => _ = tls.insert(key.to_owned(), "TLS12".into()),
            other => keys.refuse(key, &format!("the version must be 1.2 or 1.3, not {other:?}")),
        }
    }
    tls
}

/// Replaces or removes a header. The name is matched case-insensitively.
pub fn set_header(options: &mut Options, name: &str, value: Option<Value>) {
    if let Some(Value::Object(headers)) = options.get_mut("headers") {
        headers.retain(|known, _| !known.eq_ignore_ascii_case(name));
    }
    if let Some(value) = value {
        options.entry("headers").or_insert(Value::Null)[name] = value;
    }
}

fn set_header_file(options: &mut Options, name: &str, file: &Value) {
    set_header(options, name, None);
    options.entry("http_headers").or_insert(Value::Null)[name] = json!({"files": [file]});
}

/// Adds the credentials of the extension that the section `auth` names.
pub fn add_authenticator(options: &mut Options, auth: &Keys, extensions: &Keys) {
    let Some(name) = auth.text("authenticator") else { return };
    let first = extensions.child(&name).text("additional_auth");
    for name in first.iter().chain([&name]) {
        let kind = name.split('/').next().unwrap_or(name);
        if !extensions.has(name) {
            auth.refuse("authenticator", &format!("`extensions` does not define {name:?}"));
        } else if !add_credentials(options, kind, &extensions.section(name)) {
            auth.refuse("authenticator", &unknown_authenticator(name));
        }
    }
}

/// Reason for rejecting the authenticator `name`.
pub fn unknown_authenticator(name: &str) -> String {
    format!(
        "the agent cannot use the authenticator {name:?}; use basic, bearer, OAuth 2, SigV4 or header authentication"
    )
}

/// Reads the keys of a Collector or Alloy authenticator into `options`. Returns whether its `kind` is known.
pub fn add_credentials(options: &mut Options, kind: &str, keys: &Keys) -> bool {
    match kind {
        "basicauth" | "basic_auth" | "otelcol.auth.basic" => {
            const KEYS: &[&str] = &["username", "username_file", "password", "password_file"];
            let outer = keys.renamed(KEYS);
            let inner = keys.section("client_auth").renamed(KEYS);
            let credentials = if inner.is_empty() { outer } else { inner };
            if credentials.is_empty() {
                keys.refuse("client_auth", "an exporter needs a username and a password here");
            }
            set_header(options, "authorization", None);
            options.insert("basic_auth".to_owned(), credentials.into());
        }
        "bearertokenauth" | "bearer_token_auth" | "otelcol.auth.bearer" => bearer(options, keys),
        "oauth2client" | "oauth2_client" | "otelcol.auth.oauth2" => {
            set_header(options, "authorization", None);
            options.insert("oauth2".to_owned(), oauth2_client(keys));
        }
        "sigv4auth" | "sigv4_auth" | "otelcol.auth.sigv4" => {
            if keys.text("service").as_deref() != Some("aps") {
                keys.refuse(
                    "service",
                    "the agent signs only for Amazon Managed Service for Prometheus; set it to aps",
                );
            }
            let mut signature = keys.renamed(&["region"]);
            let role = keys.section("assume_role");
            signature.extend(role.renamed(&["arn=role_arn", "external_id"]));
            role.allow(&[
                ("session_name", "the agent names its sessions itself"),
                ("sts_region", "the credentials of a role are the same in all regions"),
            ]);
            options.insert("sigv4".to_owned(), signature.into());
        }
        "headers_setter" => keys.items("headers").iter().for_each(|rule| header_rule(options, rule)),
        "otelcol.auth.headers" => keys.items("header").iter().for_each(|rule| header_rule(options, rule)),
        _ => {
            keys.take_all();
            return false;
        }
    }
    true
}

/// Takes the keys of an authenticator for OAuth 2, and returns them as `oauth2`.
pub fn oauth2_client(keys: &Keys) -> Value {
    const KEYS: &[&str] =
        &["client_id", "client_secret", "client_secret_file", "token_url", "scopes", "endpoint_params"];
    keys.only("grant_type", &json!("client_credentials"), "the agent has only the grant client_credentials");
    keys.allow(&[
        ("timeout", "a request for a token is repeated until it succeeds"),
        ("expiry_buffer", "the agent renews tokens before they expire"),
        ("tls.insecure", "the scheme of token_url decides whether TLS is used"),
    ]);
    let mut settings = keys.renamed(KEYS);
    let tls = tls(&keys.section("tls"));
    if !tls.is_empty() {
        settings.insert("tls_config".to_owned(), tls.into());
    }
    oauth2(settings.into())
}

/// Translates a bearer authenticator. The usual `Authorization: SCHEME TOKEN` becomes `authorization`, and
/// any other form becomes an entry of `http_headers`.
fn bearer(options: &mut Options, keys: &Keys) {
    let header = keys.text("header").unwrap_or_else(|| "Authorization".to_owned());
    let scheme = keys.text("scheme").unwrap_or_else(|| "Bearer".to_owned());
    let file = keys.take("filename").or(keys.take("token_file"));
    let token = keys.texts("tokens").into_iter().next().or(keys.text("token")).unwrap_or_default();
    set_header(options, &header, None);
    if header.eq_ignore_ascii_case("authorization") && !scheme.is_empty() {
        let mut authorization =
            file.map_or(json!({"credentials": token}), |file| json!({"credentials_file": file}));
        if scheme != "Bearer" {
            authorization["type"] = scheme.into();
        }
        options.insert("authorization".to_owned(), authorization);
        return;
    }
    match file {
        None => {
            let value = json!({"secrets": [format!("{scheme} {token}").trim_start()]});
            options.entry("http_headers").or_insert(Value::Null)[header] = value;
        }
        Some(file) if scheme.is_empty() => set_header_file(options, &header, &file),
        Some(_) => keys.refuse("scheme", "with another header than Authorization, write the scheme into the token's file and set it to \"\""),
    }
}

/// Applies one rule of `headers_setter` or `otelcol.auth.headers`. The only header that can be copied from
/// the incoming request is the tenant header, which turns the forwarding of the tenant back on.
fn header_rule(options: &mut Options, rule: &Keys) {
    let name = rule.text("key").unwrap_or_default();
    let value = rule.take("value");
    let file = rule.take("value_file");
    let source = rule.text("from_context");
    let default = rule.take("default_value");
    rule.only("from_attribute", &json!(""), ONLY_TENANT);
    let headers = options.get("headers").and_then(Value::as_object);
    let is_set = headers.is_some_and(|headers| headers.keys().any(|known| known.eq_ignore_ascii_case(&name)));
    match (rule.text("action").as_deref().unwrap_or("upsert"), is_set) {
        ("upsert", _) | ("insert", false) | ("update", true) => {}
        ("insert" | "update", _) => return,
        ("delete", _) => return set_header(options, &name, None),
        (other, _) => {
            return rule
                .refuse("action", &format!("it must be insert, update, upsert or delete, not {other:?}"));
        }
    }
    match (source, file) {
        (Some(source), _) if [&source, &name].iter().all(|name| name.eq_ignore_ascii_case(TENANT_HEADER)) => {
            set_header(options, &name, None);
            options.remove("forward_tenant");
            options.extend(default.map(|tenant| ("tenant_id".to_owned(), tenant)));
        }
        (Some(_), _) => rule.refuse("from_context", ONLY_TENANT),
        (None, Some(file)) => set_header_file(options, &name, &file),
        (None, None) if value.is_none() => rule.refuse("value", "a header needs a value"),
        (None, None) => set_header(options, &name, value),
    }
}
