//! Telegram's bot API.

use super::request::Request;
use super::texts::{Formatter, truncated};
use super::{Receiver, named, or_default, or_global, require, secret, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use base::{Error, Result};
use config::{LocalPath, Secret};
use serde_json::json;

const TEXT_CHARS_MAX: usize = 4096;

/// Longest entity, such as `&#128293;`.
const ENTITY_CHARS_MAX: usize = 10;

settings! {
    TelegramConfig, resolved: true, {
        api_url: String = String::new(),
        bot_token: Secret = Secret::default(),
        bot_token_file: LocalPath = LocalPath::default(),
        chat_id: i64 = 0,
        chat_id_file: LocalPath = LocalPath::default(),
        message_thread_id: i64 = 0,
        message: String = named("telegram.default.message"),
        disable_notifications: bool = false,
        parse_mode: String = "HTML".to_owned(),
    }
}

impl Receiver for TelegramConfig {
    fn markup(&self) -> Markup {
        match self.parse_mode.to_ascii_lowercase().as_str() {
            "html" => Markup::TelegramHtml,
            "markdown" => Markup::TelegramMarkdown,
            "markdownv2" => Markup::TelegramMarkdownV2,
            _ => Markup::TelegramPlain,
        }
    }

    fn complete(&mut self, global: &GlobalConfig) -> Result<()> {
        or_default(&mut self.api_url, &global.telegram_api_url);
        let inherited = (&global.telegram_bot_token, &global.telegram_bot_token_file);
        let has_bot_token = or_global(&mut self.bot_token, &mut self.bot_token_file, inherited);
        require(has_bot_token, "missing bot_token or bot_token_file on telegram_config")?;
        let has_chat = self.chat_id != 0 || !self.chat_id_file.is_empty();
        require(has_chat, "missing chat_id or chat_id_file on telegram_config")
    }

    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        let text = format.required_text(&self.message)?;
        let (text, parse_mode) = match self.parse_mode.as_str() {
            "HTML" => (fitting_html(text), "HTML"),
            mode => {
                let fits = text.chars().nth(TEXT_CHARS_MAX).is_none();
                // Telegram rejects unclosed markup, so a truncated text is sent without a parse mode.
                (truncated(text, TEXT_CHARS_MAX), if fits { mode } else { "" })
            }
        };
        let chat_id = match self.chat_id {
            0 => {
                let text = secret(&Secret::default(), &self.chat_id_file)?;
                text.parse().map_err(|_| Error::invalid(format!("{} holds no number", self.chat_id_file)))?
            }
            id => id,
        };
        let mut body = json!({
            "chat_id": chat_id,
            "text": text,
            "disable_notification": self.disable_notifications,
            "disable_web_page_preview": true,
        });
        if !parse_mode.is_empty() {
            body["parse_mode"] = parse_mode.into();
        }
        if self.message_thread_id != 0 {
            body["message_thread_id"] = self.message_thread_id.into();
        }
        let token = secret(&self.bot_token, &self.bot_token_file)?;
        let url = format!("{}/bot{token}/sendMessage", self.api_url.trim_end_matches('/'));
        Ok(vec![Request::json(url, &body)])
    }
}

/// The message, or its start if it is too long. The start has no elements, because Telegram rejects those without an end.
fn fitting_html(html: String) -> String {
    if shown_chars(&html).nth(TEXT_CHARS_MAX).is_none() {
        return html;
    }
    shown_chars(&html).take(TEXT_CHARS_MAX - 1).chain(["…"]).collect()
}

/// The characters and entities outside of tags. Only these count towards the limit.
fn shown_chars(mut html: &str) -> impl Iterator<Item = &str> {
    let tokens = std::iter::from_fn(move || {
        let last = match html.chars().next()? {
            '<' => html.find('>').unwrap_or(html.len() - 1),
            '&' => html.bytes().take(ENTITY_CHARS_MAX).position(|byte| byte == b';').unwrap_or(0),
            c => c.len_utf8() - 1,
        };
        let token;
        (token, html) = html.split_at(last + 1);
        Some(token)
    });
    tokens.filter(|token| !token.starts_with('<'))
}
