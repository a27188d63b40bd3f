//! Hides the secrets of a configuration before clients see it.

use config::yaml;
use serde_json::Value;

/// Text instead of a secret.
const SECRET: &str = "<secret>";

/// Text instead of the URL of a webhook, in which `amtool` needs a scheme.
const SECRET_URL: &str = "http://secret";

/// Keys whose values are secrets.
const SECRET_KEYS: &[&str] = &[
    "alert_source_token",
    "api_secret",
    "client_secret",
    "mattermost_webhook_url",
    "rocketchat_token",
    "rocketchat_token_id",
    "token_id",
    "wechat_api_secret",
    "password",
    "credentials",
    "bearer_token",
    "smtp_auth_password",
    "smtp_auth_secret",
    "auth_password",
    "slack_api_url",
    "opsgenie_api_key",
    "victorops_api_key",
    "api_key",
    "routing_key",
    "service_key",
    "webhook_url",
    "bot_token",
    "token",
    "user_key",
    "secret_key",
    "auth_secret",
    "secrets",
    "slack_app_token",
    "app_token",
    "telegram_bot_token",
];

/// Returns the configuration `text` without its secrets.
pub fn masked(text: &str) -> String {
    let mut file = yaml::parse_inferring_types(text).unwrap_or_default();
    mask("", &mut file);
    yaml::to_string(&file).unwrap_or_default()
}

/// Text that stands for the value of `key` below the key `parent`; `None` if the value is no secret.
pub fn mask_of(parent: &str, key: &str) -> Option<&'static str> {
    match (parent, key) {
        ("webhook_configs", "url") => Some(SECRET_URL),
        ("slack_configs", "api_url") | ("proxy_connect_header", _) => Some(SECRET),
        (section, "key") if section.ends_with("tls_config") => Some(SECRET),
        (_, key) => SECRET_KEYS.contains(&key).then_some(SECRET),
    }
}

/// Masks the secrets in `value`, which stands below the key `parent`.
fn mask(parent: &str, value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| mask(parent, item)),
        Value::Object(pairs) => {
            for (key, value) in pairs {
                match (value, mask_of(parent, key)) {
                    (Value::String(text), Some(secret)) if !text.is_empty() => secret.clone_into(text),
                    // A secret of digits alone.
                    (value @ (Value::Number(_) | Value::Bool(_)), Some(secret)) => *value = secret.into(),
                    (Value::Array(items), Some(secret)) => items.fill(secret.into()),
                    // The URL of a proxy or a server can have a password.
                    (Value::String(text), None) => *text = base::masked::urls(text),
                    (value, _) => mask(key, value),
                }
            }
        }
        _ => {}
    }
}
