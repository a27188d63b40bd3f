//! Slack: a message with one attachment.

use super::request::{Failure, Receipt, Request, error_unless};
use super::texts::Formatter;
use super::{Delivery, Memory, Receiver, is_set, named, or_default, require, secret, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use crate::secrets::PLACEHOLDER;
use base::{Error, ErrorKind, Result};
use config::client::AuthorizationConfig;
use config::{LocalPath, Secret};
use model::BoxFuture;
use serde::Deserialize;
use serde_json::{Map, Value, json};

const TITLE_CHARS_MAX: usize = 1024;

/// Methods of the API that post and change messages.
const POST_METHOD: &str = "chat.postMessage";
const UPDATE_METHOD: &str = "chat.update";

/// Keys of the facts by which a message is changed: its time, which is its identity, and the id of its channel.
const MESSAGE_KEYS: [&str; 2] = ["ts", "channel"];

/// Errors after which Slack may take the same message. Its API tells them with status 200.
const BUSY_ERRORS: [&str; 5] =
    ["fatal_error", "internal_error", "ratelimited", "request_timeout", "service_unavailable"];

settings! {
    /// Slack, and services with the same webhooks.
    SlackConfig, resolved: false, {
        api_url: Secret = Secret::default(),
        api_url_file: LocalPath = LocalPath::default(),
        app_token: Secret = Secret::default(),
        app_token_file: LocalPath = LocalPath::default(),
        app_url: String = String::new(),
        message_text: String = String::new(),
        channel: String = String::new(),
        username: String = named("slack.default.username"),
        color: String = named("slack.default.color"),
        title: String = named("slack.default.title"),
        title_link: String = named("slack.default.titlelink"),
        pretext: String = named("slack.default.pretext"),
        text: String = named("slack.default.text"),
        fields: Vec<SlackField> = Vec::new(),
        short_fields: bool = false,
        footer: String = named("slack.default.footer"),
        fallback: String = named("slack.default.fallback"),
        callback_id: String = named("slack.default.callbackid"),
        icon_emoji: String = named("slack.default.iconemoji"),
        icon_url: String = named("slack.default.iconurl"),
        image_url: String = String::new(),
        thumb_url: String = String::new(),
        link_names: bool = false,
        mrkdwn_in: Vec<String> = Vec::new(),
        actions: Vec<Value> = Vec::new(),
        /// Changes the message about a group instead of posting another one.
        update_message: bool = false,
    }
}

/// Field of an attachment, also in services that have copied them from Slack.
#[derive(Clone, Debug, Default, Deserialize, PartialEq)]
#[serde(default, deny_unknown_fields)]
pub struct SlackField {
    pub title: String,
    pub value: String,
    pub short: Option<bool>,
}

/// Formats the fields of an attachment. `is_short` is the default for fields that do not set `short`.
pub fn fields(fields: &[SlackField], is_short: bool, format: &Formatter<'_>) -> Result<Vec<Value>> {
    let field = |field: &SlackField| {
        Ok(json!({
            "title": format.text(&field.title)?,
            "value": format.text(&field.value)?,
            "short": field.short.unwrap_or(is_short),
        }))
    };
    fields.iter().map(field).collect()
}

impl SlackConfig {
    /// Whether the settings have credentials for an application, instead of a webhook.
    fn has_token(&self) -> bool {
        is_set(&self.app_token, &self.app_token_file)
    }

    fn attachment(&self, format: &Formatter<'_>) -> Result<Value> {
        let mut attachment = format.texts(&[
            ("title_link", &self.title_link),
            ("pretext", &self.pretext),
            ("text", &self.text),
            ("fallback", &self.fallback),
            ("callback_id", &self.callback_id),
            ("image_url", &self.image_url),
            ("thumb_url", &self.thumb_url),
            ("footer", &self.footer),
            ("color", &self.color),
        ])?;
        let title = format.limited_text(&self.title, TITLE_CHARS_MAX)?;
        if !title.is_empty() {
            attachment.insert("title".to_owned(), title.into());
        }
        let markdown = match self.mrkdwn_in.as_slice() {
            [] => json!(["fallback", "pretext", "text"]),
            names => json!(names),
        };
        attachment.insert("mrkdwn_in".to_owned(), markdown);
        if !self.fields.is_empty() {
            attachment.insert("fields".to_owned(), fields(&self.fields, self.short_fields, format)?.into());
        }
        if !self.actions.is_empty() {
            let actions = self.actions.iter().map(|action| format.value(action, Value::String));
            attachment.insert("actions".to_owned(), actions.collect::<Result<Vec<_>>>()?.into());
        }
        Ok(Value::Object(attachment))
    }

    fn request(&self, format: &Formatter<'_>, memory: &Memory) -> Result<Request> {
        let mut body: Map<String, Value> = format.texts(&[
            ("channel", &self.channel),
            ("text", &self.message_text),
            ("username", &self.username),
            ("icon_emoji", &self.icon_emoji),
            ("icon_url", &self.icon_url),
        ])?;
        if self.link_names {
            body.insert("link_names".to_owned(), true.into());
        }
        body.insert("attachments".to_owned(), json!([self.attachment(format)?]));
        let mut url = secret(&self.api_url, &self.api_url_file)?;
        if self.update_message && MESSAGE_KEYS.iter().all(|key| memory.contains_key(*key)) {
            url = url.replace(POST_METHOD, UPDATE_METHOD);
            body.extend(memory.iter().map(|(key, value)| (key.clone(), value.as_str().into())));
        }
        let request = Request::json(url, &Value::Object(body));
        let request = Request { find_failure: Some(find_failure), ..request };
        Ok(request.with_token(&secret(&self.app_token, &self.app_token_file)?))
    }
}

fn find_failure(_: u16, answer: &str) -> Option<Failure> {
    // Slack redirects a wrong URL to a web page. Services that copy its webhooks may answer with JSON or with nothing.
    let answer = answer.trim();
    if !(answer.is_empty() || answer.eq_ignore_ascii_case("ok") || answer.starts_with('{')) {
        return Some(Failure::Refused);
    }
    let error = error_unless("ok", answer)?;
    Some(if BUSY_ERRORS.contains(&error.as_str()) { Failure::Busy } else { Failure::Refused })
}

impl Receiver for SlackConfig {
    fn markup(&self) -> Markup {
        Markup::Slack
    }

    /// An application has a token, and posts to a common URL instead of one of its own.
    fn complete(&mut self, global: &GlobalConfig) -> Result<()> {
        or_default(&mut self.app_url, &global.slack_app_url);
        let has_url = is_set(&self.api_url, &self.api_url_file);
        if !has_url && !self.has_token() {
            self.app_token.clone_from(&global.slack_app_token);
            self.app_token_file.clone_from(&global.slack_app_token_file);
        }
        if self.has_token() {
            self.api_url = Secret::new(self.app_url.as_str());
        } else if !has_url {
            self.api_url.clone_from(&global.slack_api_url);
            self.api_url_file.clone_from(&global.slack_api_url_file);
        }
        let has_url = is_set(&self.api_url, &self.api_url_file);
        require(has_url, "no global Slack API URL set either inline or in a file")?;
        let authorization = self.http_config.as_ref().unwrap_or(&global.http_config).client_options();
        let has_credentials =
            self.has_token() || authorization.authorization != AuthorizationConfig::default();
        let url = self.api_url.reveal();
        // A preview for somebody who may not see the URL has a placeholder here.
        let may_post = url.ends_with(POST_METHOD) || url.starts_with(PLACEHOLDER);
        if self.update_message && !(has_credentials && may_post) {
            return Err(Error::invalid(format!(
                "update_message needs the token of an application (app_token) and an api_url that ends with {POST_METHOD}: \
                 webhooks cannot change messages"
            )));
        }
        Ok(())
    }

    fn target(&self) -> &str {
        &self.channel
    }

    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        Ok(vec![self.request(format, &Memory::new())?])
    }

    fn notify<'a>(&'a self, delivery: Delivery<'a>) -> BoxFuture<'a, Result<Receipt>> {
        Box::pin(async move {
            let Delivery { format, client, memory, .. } = delivery;
            let mut answer = self.request(format, memory)?.send(client).await;
            // The message may be deleted, or too old for a change. Another one takes its place.
            if !memory.is_empty() && answer.as_ref().is_err_and(|error| error.kind() == ErrorKind::Invalid) {
                answer = self.request(format, &Memory::new())?.send(client).await;
            }
            let answer = answer?;
            memory.clear();
            // Alerts that fire after all were resolved begin another message.
            if self.update_message && format.message.is_firing() {
                let message: Value = serde_json::from_str(&answer.text).unwrap_or_default();
                let known = MESSAGE_KEYS.map(|key| Some((key.to_owned(), message[key].as_str()?.to_owned())));
                memory.extend(known.into_iter().flatten());
            }
            Ok(answer)
        })
    }
}
