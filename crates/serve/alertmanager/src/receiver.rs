//! Receivers of notifications. Each integration is a type with its settings, which formats notifications for its service.

mod discord;
mod email;
mod incidentio;
mod jira;
mod mattermost;
mod opsgenie;
mod pagerduty;
mod pushover;
mod request;
mod rocketchat;
mod slack;
mod sns;
mod teams;
mod telegram;
mod texts;
mod victorops;
mod webex;
mod webhook;
mod wechat;

use crate::global::GlobalConfig;
use crate::memory::Memory;
use crate::message::{Message, Templates};
use crate::schedule::{EscalationStep, ScheduleConfig};
use base::{Error, Result};
use config::client::ClientOptions;
use connect::HttpClient;
pub use email::{Attachment, Letter};
use model::BoxFuture;
pub use request::wanted_pause;
use request::{Receipt, Request};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use texts::Formatter;

/// Time for a request without a setting.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Message, client and memory for a notification.
struct Delivery<'a> {
    format: &'a Formatter<'a>,
    client: &'a HttpClient,
    memory: &'a mut Memory,
}

/// Settings of an integration.
trait Receiver: fmt::Debug + Send + Sync {
    /// Fills missing values with those of `global`, and checks them.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if a value is missing in both.
    fn complete(&mut self, global: &GlobalConfig) -> Result<()>;

    /// The requests with a notification, which are sent one after the other.
    ///
    /// # Errors
    /// An error in a template, or a file with a secret that cannot be read.
    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>>;

    /// Place in the service to which notifications go, such as a channel. Empty if the settings name none, or only by a secret.
    fn target(&self) -> &str {
        ""
    }

    /// The settings, if they are those of mails.
    fn as_email(&self) -> Option<&email::EmailConfig> {
        None
    }

    /// Notifies the service, and returns its last answer.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] if a later attempt may succeed.
    fn notify<'a>(&'a self, delivery: Delivery<'a>) -> BoxFuture<'a, Result<Receipt>> {
        Box::pin(async move { send_all(self.requests(delivery.format)?, delivery.client).await })
    }

    /// Prepares the client, and whatever else notifications need.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for settings and files that cannot be used.
    fn prepare(&self, client: HttpClient) -> Result<HttpClient> {
        Ok(client)
    }
}

/// Sends requests one after the other, and returns the last answer.
async fn send_all(requests: impl IntoIterator<Item = Request>, client: &HttpClient) -> Result<Receipt> {
    let mut answer = Receipt::default();
    for request in requests {
        answer = request.send(client).await?;
    }
    Ok(answer)
}

/// Declares the settings of an integration: each key with its type and default. All have `send_resolved`, `http_config` and `timeout`.
macro_rules! settings {
    ($(#[$doc:meta])* $name:ident, resolved: $resolved:literal, { $($(#[doc = $field_doc:literal])* $(#[serde($option:tt)])? $field:ident: $type:ty = $default:expr,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Debug)]
        pub struct $name {
            pub send_resolved: bool,
            pub http_config: Option<config::client::ClientOptions>,
            pub timeout: base::unit::Period,
            $($(#[doc = $field_doc])* pub $field: $type,)*
        }

        base::setting::deserialize_fields!($name {
            send_resolved [] [], http_config [] [], timeout [] [], $($field [$($option)?] [],)*
        });

        impl Default for $name {
            fn default() -> Self {
                Self {
                    send_resolved: $resolved,
                    http_config: None,
                    timeout: base::unit::Period(0),
                    $($field: $default,)*
                }
            }
        }
    };
}

use settings;

/// Declares all integrations: the key of each in a receiver, with the type of its settings.
macro_rules! integrations {
    ($($key:ident: $type:ty,)*) => {
        /// A receiver as written in the configuration.
        #[derive(Clone, Debug, Default)]
        pub struct ReceiverConfig {
            pub name: String,
            /// People who take turns in getting the notifications.
            pub schedule: Option<ScheduleConfig>,
            /// Receivers that are told as well if nobody acknowledges.
            pub escalation: Vec<EscalationStep>,
            $(pub $key: Vec<$type>,)*
        }

        base::setting::deserialize_fields!(ReceiverConfig { name [] [], schedule [] [], escalation [] [], $($key [] [],)* });

        impl ReceiverConfig {
            /// Fills missing values with those of `global`.
            ///
            /// # Errors
            /// [`base::ErrorKind::Invalid`] if a value is missing in both.
            pub fn complete(&mut self, global: &GlobalConfig) -> Result<()> {
                let name = &self.name;
                let in_receiver = |error: Error| Error::invalid(format!("receiver {name:?}: {error}"));
                $(self.$key.iter_mut().try_for_each(|config| config.complete(global)).map_err(in_receiver)?;)*
                Ok(())
            }

            /// The integrations, ready to notify.
            ///
            /// # Errors
            /// [`base::ErrorKind::Invalid`] for options of requests that cannot be used.
            pub fn integrations(&self, global: &GlobalConfig) -> Result<Vec<Integration>> {
                let mut integrations = Vec::new();
                $(for (at, config) in self.$key.iter().enumerate() {
                    let http = config.http_config.as_ref().unwrap_or(&global.http_config);
                    let client = client(http, config.timeout.duration())?;
                    integrations.push(Integration {
                        name: format!("{}[{at}]", stringify!($key).trim_end_matches("_configs")),
                        sends_resolved: config.send_resolved,
                        client: config.prepare(client)?,
                        receiver: Arc::new(config.clone()),
                    });
                })*
                Ok(integrations)
            }
        }
    };
}

integrations! {
    webhook_configs: webhook::WebhookConfig,
    email_configs: email::EmailConfig,
    pagerduty_configs: pagerduty::PagerdutyConfig,
    opsgenie_configs: opsgenie::OpsgenieConfig,
    slack_configs: slack::SlackConfig,
    mattermost_configs: mattermost::MattermostConfig,
    rocketchat_configs: rocketchat::RocketchatConfig,
    msteams_configs: teams::TeamsConfig,
    msteamsv2_configs: teams::TeamsV2Config,
    discord_configs: discord::DiscordConfig,
    telegram_configs: telegram::TelegramConfig,
    webex_configs: webex::WebexConfig,
    wechat_configs: wechat::WechatConfig,
    pushover_configs: pushover::PushoverConfig,
    victorops_configs: victorops::VictorOpsConfig,
    sns_configs: sns::SnsConfig,
    jira_configs: jira::JiraConfig,
    incidentio_configs: incidentio::IncidentioConfig,
}

/// Integration of a receiver.
#[derive(Clone)]
pub struct Integration {
    /// Kind and position in the receiver, such as `webhook[0]`.
    pub name: String,
    /// Whether resolved alerts are sent.
    pub sends_resolved: bool,
    client: HttpClient,
    receiver: Arc<dyn Receiver>,
}

impl fmt::Debug for Integration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

impl Integration {
    /// Place in the service to which notifications go, such as a channel; may be empty.
    pub fn target(&self) -> &str {
        self.receiver.target()
    }

    /// Notifies the service about `message`, and returns its answer. `memory` has the texts of the last notification about its group.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] if a later attempt may succeed, otherwise [`base::ErrorKind::Invalid`].
    pub fn notify<'a>(
        &'a self,
        templates: &'a Templates,
        message: &'a Message,
        memory: &'a mut Memory,
    ) -> BoxFuture<'a, Result<String>> {
        Box::pin(async move {
            let format = &Formatter { templates, message };
            let answer = self.receiver.notify(Delivery { format, client: &self.client, memory }).await?;
            Ok(answer.summary)
        })
    }

    /// Sends `letter` and returns the answer; `None` if the integration sends no mails. `message` fills templates in addresses.
    pub async fn send_letter(
        &self,
        templates: &Templates,
        message: &Message,
        letter: &Letter,
    ) -> Option<Result<String>> {
        Some(email::send_letter(self.receiver.as_email()?, &Formatter { templates, message }, letter).await)
    }
}

/// A client with the options of an integration. The environment names the proxy where they do not.
fn client(options: &ClientOptions, timeout: Duration) -> Result<HttpClient> {
    let options = ClientOptions { proxy_from_environment: true, ..options.clone() };
    HttpClient::new(&options, Some(if timeout.is_zero() { TIMEOUT } else { timeout }))
}

/// A template that stands in the set of default templates.
fn named(template: &str) -> String {
    format!("{{{{ template \"{template}\" . }}}}")
}

/// Sets `value` to `default` if it is empty.
fn or_default(value: &mut String, default: &str) {
    if value.is_empty() {
        default.clone_into(value);
    }
}

/// Takes a text, or the file that has it, from the global settings if neither is set.
fn or_global([text, file]: [&mut String; 2], [global_text, global_file]: [&String; 2]) {
    if text.is_empty() && file.is_empty() {
        text.clone_from(global_text);
        file.clone_from(global_file);
    }
}

/// Fails with `reason` unless one of `values` is set.
fn require(values: &[&String], reason: &str) -> Result<()> {
    match values.iter().any(|value| !value.is_empty()) {
        true => Ok(()),
        false => Err(Error::invalid(reason)),
    }
}

/// Fails unless exactly one of both keys is set.
fn require_one(key: &str, text: &str, file: &str) -> Result<()> {
    match text.is_empty() != file.is_empty() {
        true => Ok(()),
        false => Err(Error::invalid(format!("set either {key} or {key}_file"))),
    }
}

#[cfg(test)]
mod tests;
