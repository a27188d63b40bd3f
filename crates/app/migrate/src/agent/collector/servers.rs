//! Headers, TLS and credentials of exporters as clients of the agent have them.

use super::super::translation::oauth2;
use serde_json::{Map, Value};

/// Headers, TLS and credentials of an exporter as a client of the agent has them.
///
/// # Errors
/// The name of an authenticator that the agent does not have.
pub fn client_options<'f>(settings: &'f Value, file: &Value) -> Result<Map<String, Value>, &'f str> {
    const TLS_KEYS: &[(&str, &str)] = &[
        ("insecure_skip_verify", "insecure_skip_verify"),
        ("ca_file", "ca_file"),
        ("ca_pem", "ca"),
        ("cert_file", "cert_file"),
        ("cert_pem", "cert"),
        ("key_file", "key_file"),
        ("key_pem", "key"),
        ("server_name_override", "server_name"),
    ];
    let mut options = Map::new();
    if let Some(headers) = settings.get("headers").filter(|headers| headers.is_object()) {
        options.insert("headers".to_owned(), headers.clone());
    }
    options.extend(settings.get("proxy_url").map(|proxy| ("proxy_url".to_owned(), proxy.clone())));
    let tls = settings.get("tls").unwrap_or(&Value::Null);
    let tls = TLS_KEYS.iter().filter_map(|(old, new)| Some(((*new).to_owned(), tls.get(old)?.clone())));
    let mut tls: Map<String, Value> = tls.collect();
    for key in ["min_version", "max_version"] {
        let version = settings.pointer(&format!("/tls/{key}")).map(Value::to_string);
        // The agent has no versions below 1.2.
        let version = version.map(|version| if version.contains("1.3") { "TLS13" } else { "TLS12" });
        tls.extend(version.map(|version| (key.to_owned(), version.into())));
    }
    if !tls.is_empty() {
        options.insert("tls_config".to_owned(), tls.into());
    }
    let Some(name) = settings.pointer("/auth/authenticator").and_then(Value::as_str) else {
        return Ok(options);
    };
    let extension =
        file.get("extensions").and_then(|extensions| extensions.get(name)).unwrap_or(&Value::Null);
    let texts = |section: &Value, keys: &[(&str, &str)]| -> Value {
        let pairs = keys.iter().filter_map(|(old, new)| Some(((*new).to_owned(), section.get(old)?.clone())));
        Value::Object(pairs.collect())
    };
    let (key, value) = match name.split('/').next().unwrap_or(name) {
        "basicauth" | "basic_auth" if extension.get("client_auth").is_some() => {
            let keys = [("username", "username"), ("password", "password")];
            ("basic_auth", texts(&extension["client_auth"], &keys))
        }
        "bearertokenauth" | "bearer_token_auth" if extension.get("scheme").is_none() => {
            ("authorization", texts(extension, &[("token", "credentials"), ("filename", "credentials_file")]))
        }
        "oauth2client" | "oauth2_client" => {
            const KEYS: [&str; 5] = ["client_id", "client_secret", "token_url", "scopes", "endpoint_params"];
            ("oauth2", oauth2(texts(extension, &KEYS.map(|key| (key, key)))))
        }
        // The agent signs only for Amazon's service for Prometheus.
        "sigv4auth" | "sigv4_auth" if extension["service"] == "aps" => {
            let mut signature = texts(extension, &[("region", "region")]);
            if let Some(role) = extension.pointer("/assume_role/arn") {
                signature["role_arn"] = role.clone();
            }
            ("sigv4", signature)
        }
        _ => return Err(name),
    };
    options.insert(key.to_owned(), value);
    Ok(options)
}
