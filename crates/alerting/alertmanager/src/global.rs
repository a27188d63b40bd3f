//! Settings that all receivers share.

use base::unit::{MINUTE_NS, Period};
use config::client::{ClientOptions, TlsClientConfig};
use config::{LocalPath, Secret};

/// Declares the section `global`: each key with its type and default.
macro_rules! global {
    ($($field:ident: $type:ty = $default:expr,)*) => {
        #[derive(Clone, Debug)]
        pub struct GlobalConfig {
            $(pub $field: $type,)*
        }

        base::setting::deserialize_fields!(GlobalConfig { $($field [] [],)* });

        impl Default for GlobalConfig {
            fn default() -> Self {
                Self { $($field: $default,)* }
            }
        }
    };
}

global! {
    resolve_timeout: Period = Period(5 * MINUTE_NS),
    http_config: ClientOptions = ClientOptions::default(),
    smtp_from: String = String::new(),
    smtp_hello: String = "localhost".to_owned(),
    smtp_smarthost: String = String::new(),
    smtp_auth_username: String = String::new(),
    smtp_auth_password: Secret = Secret::default(),
    smtp_auth_password_file: LocalPath = LocalPath::default(),
    smtp_auth_secret: Secret = Secret::default(),
    smtp_auth_secret_file: LocalPath = LocalPath::default(),
    smtp_auth_identity: String = String::new(),
    smtp_require_tls: bool = true,
    smtp_tls_config: Option<TlsClientConfig> = None,
    smtp_force_implicit_tls: Option<bool> = None,
    slack_api_url: Secret = Secret::default(),
    slack_api_url_file: LocalPath = LocalPath::default(),
    slack_app_token: Secret = Secret::default(),
    slack_app_token_file: LocalPath = LocalPath::default(),
    slack_app_url: String = "https://slack.com/api/chat.postMessage".to_owned(),
    pagerduty_url: Secret = Secret::new("https://events.pagerduty.com/v2/enqueue"),
    opsgenie_api_url: String = "https://api.opsgenie.com/".to_owned(),
    opsgenie_api_key: Secret = Secret::default(),
    opsgenie_api_key_file: LocalPath = LocalPath::default(),
    telegram_api_url: String = "https://api.telegram.org".to_owned(),
    telegram_bot_token: Secret = Secret::default(),
    telegram_bot_token_file: LocalPath = LocalPath::default(),
    victorops_api_url: String = "https://alert.victorops.com/integrations/generic/20131114/alert/".to_owned(),
    victorops_api_key: Secret = Secret::default(),
    victorops_api_key_file: LocalPath = LocalPath::default(),
    webex_api_url: String = "https://webexapis.com/v1/messages".to_owned(),
    wechat_api_url: String = "https://qyapi.weixin.qq.com/cgi-bin/".to_owned(),
    wechat_api_secret: Secret = Secret::default(),
    wechat_api_secret_file: LocalPath = LocalPath::default(),
    wechat_api_corp_id: String = String::new(),
    jira_api_url: String = String::new(),
    rocketchat_api_url: String = "https://open.rocket.chat/".to_owned(),
    rocketchat_token: Secret = Secret::default(),
    rocketchat_token_file: LocalPath = LocalPath::default(),
    rocketchat_token_id: Secret = Secret::default(),
    rocketchat_token_id_file: LocalPath = LocalPath::default(),
    mattermost_webhook_url: Secret = Secret::default(),
    mattermost_webhook_url_file: LocalPath = LocalPath::default(),
}
