//! Rocket.Chat.

use super::request::{Failure, Request, error_unless};
use super::slack::{SlackField, fields};
use super::texts::Formatter;
use super::{Receiver, named, or_default, or_global, require, secret, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use base::Result;
use config::{LocalPath, Secret};
use serde::Deserialize;
use serde_json::{Value, json};

const TITLE_CHARS_MAX: usize = 1024;

settings! {
    RocketchatConfig, resolved: false, {
        api_url: String = String::new(),
        token_id: Secret = Secret::default(),
        token_id_file: LocalPath = LocalPath::default(),
        token: Secret = Secret::default(),
        token_file: LocalPath = LocalPath::default(),
        channel: String = String::new(),
        color: String = "{{ if eq .Status \"firing\" }}red{{ else }}green{{ end }}".to_owned(),
        title: String = named("rocketchat.default.title"),
        title_link: String = named("rocketchat.default.titlelink"),
        text: String = named("rocketchat.default.text"),
        message_text: String = String::new(),
        fields: Vec<SlackField> = Vec::new(),
        short_fields: bool = false,
        emoji: String = named("rocketchat.default.emoji"),
        icon_url: String = named("rocketchat.default.iconurl"),
        image_url: String = String::new(),
        thumb_url: String = String::new(),
        /// Has no effect in Alertmanager either.
        link_names: bool = false,
        actions: Vec<Action> = Vec::new(),
    }
}

/// Button below a message.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Action {
    pub text: String,
    pub url: String,
    pub msg: String,
}

impl Receiver for RocketchatConfig {
    fn markup(&self) -> Markup {
        Markup::WithoutEscapes
    }

    fn complete(&mut self, global: &GlobalConfig) -> Result<()> {
        or_default(&mut self.api_url, &global.rocketchat_api_url);
        let inherited = (&global.rocketchat_token, &global.rocketchat_token_file);
        let has_token = or_global(&mut self.token, &mut self.token_file, inherited);
        let inherited = (&global.rocketchat_token_id, &global.rocketchat_token_id_file);
        let has_token_id = or_global(&mut self.token_id, &mut self.token_id_file, inherited);
        require(has_token_id, "no global Rocketchat TokenID set either inline or in a file")?;
        require(has_token, "no global Rocketchat Token set either inline or in a file")
    }

    fn target(&self) -> &str {
        &self.channel
    }

    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        let mut attachment = format.texts(&[
            ("title_link", &self.title_link),
            ("text", &self.text),
            ("image_url", &self.image_url),
            ("thumb_url", &self.thumb_url),
            ("color", &self.color),
        ])?;
        attachment.insert("title".to_owned(), format.limited_text(&self.title, TITLE_CHARS_MAX)?.into());
        if !self.fields.is_empty() {
            attachment.insert("fields".to_owned(), fields(&self.fields, self.short_fields, format)?.into());
        }
        if !self.actions.is_empty() {
            let actions = self.actions.iter().map(|action| {
                let mut button =
                    format.texts(&[("text", &action.text), ("url", &action.url), ("msg", &action.msg)])?;
                button.insert("type".to_owned(), "button".into());
                Ok(Value::Object(button))
            });
            attachment.insert("actions".to_owned(), actions.collect::<Result<Vec<_>>>()?.into());
        }
        let mut body = format.texts(&[
            ("channel", &self.channel),
            ("text", &self.message_text),
            ("emoji", &self.emoji),
            ("avatar", &self.icon_url),
        ])?;
        body.insert("attachments".to_owned(), json!([attachment]));
        let url = format!("{}/api/v1/chat.postMessage", self.api_url.trim_end_matches('/'));
        let request = Request::json(url, &Value::Object(body))
            .with_header("x-auth-token", secret(&self.token, &self.token_file)?)
            .with_header("x-user-id", secret(&self.token_id, &self.token_id_file)?);
        let find_failure = |_, answer: &str| error_unless("success", answer).map(|_| Failure::Refused);
        Ok(vec![Request { find_failure: Some(find_failure), ..request }])
    }
}
