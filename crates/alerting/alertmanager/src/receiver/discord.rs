//! Discord.

use super::request::Request;
use super::texts::Formatter;
use super::{Receiver, named, require_one, secret, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use base::Result;
use config::{LocalPath, Secret};
use serde_json::{Value, json};

const TITLE_CHARS_MAX: usize = 256;
const TEXT_CHARS_MAX: usize = 4096;
const CONTENT_CHARS_MAX: usize = 2000;

/// Colors of firing and resolved alerts.
const RED: u32 = 0x00_99_2d_22;
const GREEN: u32 = 0x00_2e_cc_71;

settings! {
    DiscordConfig, resolved: true, {
        webhook_url: Secret = Secret::default(),
        webhook_url_file: LocalPath = LocalPath::default(),
        content: String = named("discord.default.content"),
        title: String = named("discord.default.title"),
        message: String = named("discord.default.message"),
        username: String = String::new(),
        avatar_url: String = String::new(),
    }
}

impl Receiver for DiscordConfig {
    fn markup(&self) -> Markup {
        Markup::Discord
    }

    fn complete(&mut self, _global: &GlobalConfig) -> Result<()> {
        require_one("webhook_url", &self.webhook_url, &self.webhook_url_file)
    }

    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        let mut body = format.texts(&[("username", &self.username), ("avatar_url", &self.avatar_url)])?;
        body.insert("content".to_owned(), format.limited_text(&self.content, CONTENT_CHARS_MAX)?.into());
        let embed = json!({
            "title": format.limited_text(&self.title, TITLE_CHARS_MAX)?,
            "description": format.limited_text(&self.message, TEXT_CHARS_MAX)?,
            "color": if format.message.is_firing() { RED } else { GREEN },
        });
        body.insert("embeds".to_owned(), json!([embed]));
        let url = secret(&self.webhook_url, &self.webhook_url_file)?;
        Ok(vec![Request::json(url, &Value::Object(body))])
    }
}
