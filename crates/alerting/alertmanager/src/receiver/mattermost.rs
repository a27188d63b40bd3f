//! Mattermost.

use super::request::Request;
use super::slack::{SlackField, fields};
use super::texts::{Formatter, truncated};
use super::{Receiver, named, or_global, require, secret, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use base::Result;
use config::{LocalPath, Secret};
use serde::Deserialize;
use serde_json::{Value, json};

const TEXT_CHARS_MAX: usize = 16_383;

/// Priorities, the most urgent first.
const PRIORITIES: [&str; 3] = ["urgent", "important", "standard"];

settings! {
    MattermostConfig, resolved: true, {
        webhook_url: Secret = Secret::default(),
        webhook_url_file: LocalPath = LocalPath::default(),
        channel: String = String::new(),
        username: String = named("mattermost.default.username"),
        text: String = named("mattermost.default.text"),
        fallback: String = named("mattermost.default.fallback"),
        color: String = named("mattermost.default.color"),
        pretext: String = String::new(),
        author_name: String = String::new(),
        author_link: String = String::new(),
        author_icon: String = String::new(),
        title: String = named("mattermost.default.title"),
        title_link: String = named("mattermost.default.titlelink"),
        fields: Vec<SlackField> = Vec::new(),
        thumb_url: String = String::new(),
        footer: String = String::new(),
        footer_icon: String = String::new(),
        image_url: String = String::new(),
        icon_url: String = String::new(),
        icon_emoji: String = String::new(),
        /// Replaces the attachment that is made of the keys above.
        attachments: Vec<Attachment> = Vec::new(),
        r#type: String = String::new(),
        props: Props = Props::default(),
        priority: Priority = Priority::default(),
    }
}

/// Part of a message, with a frame around it.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Attachment {
    pub fallback: String,
    pub color: String,
    pub pretext: String,
    pub text: String,
    pub author_name: String,
    pub author_link: String,
    pub author_icon: String,
    pub title: String,
    pub title_link: String,
    pub fields: Vec<SlackField>,
    pub thumb_url: String,
    pub footer: String,
    pub footer_icon: String,
    pub image_url: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Props {
    pub card: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Priority {
    pub priority: String,
    pub requested_ack: bool,
    pub persistent_notifications: bool,
}

impl Attachment {
    fn format(&self, format: &Formatter<'_>) -> Result<Value> {
        let mut attachment = format.texts(&[
            ("color", &self.color),
            ("pretext", &self.pretext),
            ("text", &self.text),
            ("author_name", &self.author_name),
            ("author_link", &self.author_link),
            ("author_icon", &self.author_icon),
            ("title_link", &self.title_link),
            ("thumb_url", &self.thumb_url),
            ("footer", &self.footer),
            ("footer_icon", &self.footer_icon),
            ("image_url", &self.image_url),
        ])?;
        // Some views show these two as they are, with any escapes.
        let titles = [("fallback", &self.fallback), ("title", &self.title)];
        attachment.extend(format.with(Markup::WithoutEscapes).texts(&titles)?);
        if let Some(Value::String(text)) = attachment.get_mut("text") {
            *text = truncated(std::mem::take(text), TEXT_CHARS_MAX);
        }
        if !self.fields.is_empty() {
            attachment.insert("fields".to_owned(), fields(&self.fields, false, format)?.into());
        }
        Ok(Value::Object(attachment))
    }
}

impl Priority {
    /// Only urgent messages are repeated until somebody reads them, and standard ones need no confirmation.
    fn format(&self, format: &Formatter<'_>) -> Result<Value> {
        let name = format.text(&self.priority)?.to_lowercase();
        let name = PRIORITIES.into_iter().find(|known| *known == name).unwrap_or(PRIORITIES[2]);
        Ok(json!({
            "priority": name,
            "requested_ack": self.requested_ack && name != PRIORITIES[2],
            "persistent_notifications": self.persistent_notifications && name == PRIORITIES[0],
        }))
    }
}

impl MattermostConfig {
    /// The attachment that is made of the settings.
    fn attachment(&self) -> Attachment {
        Attachment {
            fallback: self.fallback.clone(),
            color: self.color.clone(),
            pretext: self.pretext.clone(),
            text: self.text.clone(),
            author_name: self.author_name.clone(),
            author_link: self.author_link.clone(),
            author_icon: self.author_icon.clone(),
            title: self.title.clone(),
            title_link: self.title_link.clone(),
            fields: self.fields.clone(),
            thumb_url: self.thumb_url.clone(),
            footer: self.footer.clone(),
            footer_icon: self.footer_icon.clone(),
            image_url: self.image_url.clone(),
        }
    }
}

impl Receiver for MattermostConfig {
    fn markup(&self) -> Markup {
        Markup::Markdown
    }

    fn complete(&mut self, global: &GlobalConfig) -> Result<()> {
        let inherited = (&global.mattermost_webhook_url, &global.mattermost_webhook_url_file);
        let has_webhook_url = or_global(&mut self.webhook_url, &mut self.webhook_url_file, inherited);
        require(has_webhook_url, "missing webhook_url or webhook_url_file on mattermost_config")
    }

    fn target(&self) -> &str {
        &self.channel
    }

    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        let mut body = format.texts(&[
            ("channel", &self.channel),
            ("username", &self.username),
            ("icon_url", &self.icon_url),
            ("icon_emoji", &self.icon_emoji),
            ("type", &self.r#type),
        ])?;
        let attachments = match self.attachments.as_slice() {
            [] => vec![self.attachment().format(format)?],
            own => {
                let text = format.limited_text(&self.text, TEXT_CHARS_MAX)?;
                body.insert("text".to_owned(), text.into());
                own.iter().map(|attachment| attachment.format(format)).collect::<Result<_>>()?
            }
        };
        body.insert("attachments".to_owned(), attachments.into());
        if !self.props.card.is_empty() {
            body.insert("props".to_owned(), json!({"card": format.text(&self.props.card)?}));
        }
        if !self.priority.priority.is_empty() {
            body.insert("priority".to_owned(), self.priority.format(format)?);
        }
        let url = secret(&self.webhook_url, &self.webhook_url_file)?;
        require(!url.is_empty(), "webhook url missing")?;
        Ok(vec![Request::json(url, &Value::Object(body))])
    }
}
