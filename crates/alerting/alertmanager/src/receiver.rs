//! Receivers of notifications. Each integration is a type with its settings, which formats notifications for its service.

mod clients;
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

use crate::author::Author;
use crate::global::GlobalConfig;
use crate::memory::Memory;
use crate::message::{Markup, Message, Templates};
pub use crate::no_answer::may_have_arrived;
use crate::schedule::{EscalationStep, ScheduleConfig};
use base::{Error, Result};
use clients::ClientSettings;
pub use clients::Clients;
use config::client::ClientOptions;
use config::cloud::AmazonIdentityConfig;
use config::{LocalPath, Secret};
pub use email::{Attachment, Letter};
use model::BoxFuture;
use network::{Firewall, HttpClient};
pub use request::wanted_pause;
use request::{Receipt, Request};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use texts::Formatter;

/// Timeout of a request if the receiver configures none.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Message, client and memory for a notification.
struct Delivery<'a> {
    format: &'a Formatter<'a>,
    client: &'a HttpClient,
    memory: &'a mut Memory,
    /// See [`Integration::notify`].
    formatted: &'a (dyn Fn(usize) + Sync),
}

/// Settings of an integration.
trait Receiver: fmt::Debug + Send + Sync {
    /// The markup in which the service reads texts. Text from data is escaped for it.
    fn markup(&self) -> Markup;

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

    /// Returns the settings if this is an email integration.
    fn as_email(&self) -> Option<&email::EmailConfig> {
        None
    }

    /// Notifies the service, and returns its last answer.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] if a later attempt may succeed.
    fn notify<'a>(&'a self, delivery: Delivery<'a>) -> BoxFuture<'a, Result<Receipt>> {
        Box::pin(async move {
            let requests = self.requests(delivery.format)?;
            (delivery.formatted)(requests.iter().map(|request| request.url.len() + request.body.len()).sum());
            send_all(requests, delivery.client).await
        })
    }

    /// Checks the certificates and keys that are set outside `http_config`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for settings and files that cannot be used.
    fn check(&self) -> Result<()> {
        Ok(())
    }

    /// Checks for mistakes that keep a notification from some of its recipients. A stored configuration is not checked, so that it still
    /// reaches the others.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the mistake.
    fn check_recipients(&self) -> Result<()> {
        Ok(())
    }

    /// Makes sure that no missing value is taken from this host.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the keys that a tenant must set.
    fn restrict_to_tenant(&mut self) -> Result<()> {
        Ok(())
    }

    /// The identity that signs requests, with the name of Amazon's service.
    fn amazon_identity(&self) -> Option<(&AmazonIdentityConfig, &'static str)> {
        None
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
            /// Receivers that are notified as well if nobody acknowledges.
            pub escalation: Vec<EscalationStep>,
            $(pub $key: Vec<$type>,)*
            /// Why integrations of a stored configuration cannot be used, by their names.
            problems: BTreeMap<String, String>,
        }

        base::setting::deserialize_fields!(ReceiverConfig { name [] [], schedule [] [], escalation [] [], $($key [] [],)* });

        impl ReceiverConfig {
            /// Fills missing values with those of `global`.
            ///
            /// # Errors
            /// [`base::ErrorKind::Invalid`] if a value is missing in both.
            pub fn complete(&mut self, global: &GlobalConfig, author: Author) -> Result<()> {
                // Deserialisation reserves room for at least four elements, and these are large.
                $(self.$key.shrink_to_fit();)*
                $(for (at, config) in self.$key.iter_mut().enumerate() {
                    if let Err(error) = complete(config, global, author) {
                        if author != Author::StoredTenant {
                            return Err(Error::invalid(format!("receiver {:?}: {error}", self.name)));
                        }
                        self.problems.insert(integration_name(stringify!($key), at), error.to_string());
                    }
                })*
                Ok(())
            }

            /// The integrations, ready to notify. `common` are the options of those without an `http_config`.
            ///
            /// # Errors
            /// [`base::ErrorKind::Invalid`] for options of requests that cannot be used.
            pub(crate) fn integrations(&self, common: &CommonOptions) -> Result<Vec<Integration>> {
                let mut integrations = Vec::new();
                $(for (at, config) in self.$key.iter().enumerate() {
                    let name = integration_name(stringify!($key), at);
                    let (client, problem) = common.client(config, config.http_config.as_ref(), config.timeout.duration())?;
                    integrations.push(Integration {
                        problem: self.problems.get(&name).cloned().or(problem),
                        name,
                        sends_resolved: config.send_resolved,
                        client,
                        receiver: Arc::new(config.clone()),
                    });
                })*
                integrations.shrink_to_fit();
                Ok(integrations)
            }
        }
    };
}

/// `webhook[0]` for the first item of `webhook_configs`.
fn integration_name(key: &str, at: usize) -> String {
    format!("{}[{at}]", key.trim_end_matches("_configs"))
}

fn complete(config: &mut dyn Receiver, global: &GlobalConfig, author: Author) -> Result<()> {
    config.complete(global)?;
    if author == Author::Operator { Ok(()) } else { config.restrict_to_tenant() }
}

/// The options of requests in the section `global`, which many integrations share and which are checked once.
pub(crate) struct CommonOptions {
    author: Author,
    firewall: Firewall,
    options: Arc<ClientOptions>,
    problem: Option<String>,
}

impl CommonOptions {
    pub(crate) fn new(global: &GlobalConfig, author: Author, firewall: Firewall) -> Self {
        let options = options_of(&global.http_config);
        let problem = HttpClient::check(&options).err().map(|error| error.to_string());
        Self { author, firewall, options, problem }
    }

    /// Returns the HTTP client settings for `receiver`, from its `own` options or else the global ones.
    /// Invalid options or receiver settings are an error, with two exceptions: [`Author::StoredTenant`] gets
    /// the error's text beside the settings, and [`Author::Reader`] ignores it.
    fn client(
        &self,
        receiver: &dyn Receiver,
        own: Option<&ClientOptions>,
        timeout: Duration,
    ) -> Result<(ClientSettings, Option<String>)> {
        if matches!(self.author, Author::Operator | Author::Tenant) {
            receiver.check_recipients()?;
        }
        let options = own.map_or_else(|| self.options.clone(), options_of);
        let checked = match own {
            Some(_) => HttpClient::check(&options),
            None => self.problem.clone().map_or(Ok(()), |problem| Err(Error::invalid(problem))),
        };
        let problem = match (checked.and_then(|()| receiver.check()), self.author) {
            // A reader sees placeholders instead of secrets, and these cannot pass the checks.
            (Ok(()), _) | (Err(_), Author::Reader) => None,
            (Err(error), Author::StoredTenant) => Some(error.to_string()),
            (Err(error), Author::Operator | Author::Tenant) => return Err(error),
        };
        let amazon = receiver.amazon_identity().map(|(config, service)| Arc::new((config.clone(), service)));
        let timeout = if timeout.is_zero() { TIMEOUT } else { timeout };
        Ok((ClientSettings { options, timeout, firewall: self.firewall.clone(), amazon }, problem))
    }
}

/// Uses the proxy from the environment unless `options` name one. This also applies to tenants' receivers,
/// because that proxy may be the only way out of the operator's network.
fn options_of(options: &ClientOptions) -> Arc<ClientOptions> {
    Arc::new(ClientOptions { proxy_from_environment: true, ..options.clone() })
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

#[derive(Clone)]
pub struct Integration {
    /// Kind and position in the receiver, such as `webhook[0]`.
    pub name: String,
    pub sends_resolved: bool,
    /// Why it notifies nobody, if it is of a stored configuration that would be rejected today.
    pub problem: Option<String>,
    client: ClientSettings,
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
    /// An integration that formats everything before it sends calls `formatted` with the size of its requests.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] if a later attempt may succeed, otherwise [`base::ErrorKind::Invalid`].
    pub fn notify<'a>(
        &'a self,
        clients: &'a Clients,
        templates: &'a Templates,
        message: &'a Message,
        memory: &'a mut Memory,
        formatted: &'a (dyn Fn(usize) + Sync),
    ) -> BoxFuture<'a, Result<String>> {
        Box::pin(async move {
            self.check_usable()?;
            let format = &Formatter::new(templates, message, self.receiver.markup());
            let client = &clients.get(&self.client)?;
            Ok(self.receiver.notify(Delivery { format, client, memory, formatted }).await?.summary)
        })
    }

    /// The name without the position, such as `webhook`.
    pub fn kind(&self) -> &str {
        self.name.split('[').next().unwrap_or_default()
    }

    /// Whether the integration can send a [`Letter`].
    pub fn sends_mails(&self) -> bool {
        self.receiver.as_email().is_some()
    }

    /// Sends `letter` and returns the answer. `message` fills templates in addresses.
    ///
    /// # Errors
    /// The errors of [`Integration::notify`], and [`base::ErrorKind::Invalid`] if the integration sends no mails.
    pub async fn send_letter(
        &self,
        clients: &Clients,
        templates: &Templates,
        message: &Message,
        letter: &Letter,
    ) -> Result<String> {
        self.check_usable()?;
        let config = self
            .receiver
            .as_email()
            .ok_or_else(|| Error::invalid(format!("{} sends no mails", self.name)))?;
        email::send_letter(
            &clients.firewall_for(&self.client),
            config,
            &Formatter::new(templates, message, Markup::Plain),
            letter,
        )
        .await
    }

    fn check_usable(&self) -> Result<()> {
        let unusable = |problem| {
            Error::invalid(format!("the stored configuration of {} cannot be used: {problem}", self.name))
        };
        self.problem.as_ref().map(unusable).map_or(Ok(()), Err)
    }
}

/// Returns the secret in `file` if one is configured, and otherwise `text`. Receivers read files only through
/// this function, so every file that they read is named by a [`LocalPath`].
fn secret(text: &Secret, file: &LocalPath) -> Result<String> {
    network::secret(text.reveal(), file)
}

/// Returns the action that calls the default template with this name.
fn named(template: &str) -> String {
    format!("{{{{ template \"{template}\" . }}}}")
}

/// Sets `value` to `default` if it is empty.
fn or_default(value: &mut String, default: &str) {
    if value.is_empty() {
        default.clone_into(value);
    }
}

/// Takes a text, or the file that has it, from the global settings if neither is set. Returns whether one is set afterwards.
fn or_global(text: &mut Secret, file: &mut LocalPath, global: (&Secret, &LocalPath)) -> bool {
    if !is_set(text, file) {
        (*text, *file) = (global.0.clone(), global.1.clone());
    }
    is_set(text, file)
}

/// Fails with `reason` unless `condition` holds.
fn require(condition: bool, reason: &str) -> Result<()> {
    if condition { Ok(()) } else { Err(Error::invalid(reason)) }
}

fn is_set(text: &Secret, file: &LocalPath) -> bool {
    !text.is_empty() || !file.is_empty()
}

/// Fails unless exactly one of both keys is set.
fn require_one(key: &str, text: &Secret, file: &LocalPath) -> Result<()> {
    require(text.is_empty() != file.is_empty(), &format!("set either {key} or {key}_file"))
}

#[cfg(test)]
mod tests;
