//! Pushover.

use super::request::Request;
use super::texts::{Formatter, truncated};
use super::{Receiver, is_set, named, require, secret, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use base::Result;
use base::unit::{Period, SECOND_NS};
use config::{LocalPath, Secret};

/// Longest texts that the service accepts.
const TITLE_CHARS_MAX: usize = 250;
const MESSAGE_CHARS_MAX: usize = 1024;
const URL_CHARS_MAX: usize = 512;
const URL_TITLE_CHARS_MAX: usize = 100;

settings! {
    PushoverConfig, resolved: true, {
        user_key: Secret = Secret::default(),
        user_key_file: LocalPath = LocalPath::default(),
        token: Secret = Secret::default(),
        token_file: LocalPath = LocalPath::default(),
        title: String = named("pushover.default.title"),
        message: String = named("pushover.default.message"),
        url: String = named("pushover.default.url"),
        url_title: String = String::new(),
        device: String = String::new(),
        sound: String = String::new(),
        priority: String = "{{ if eq .Status \"firing\" }}2{{ else }}0{{ end }}".to_owned(),
        retry: Period = Period::seconds(60),
        expire: Period = Period::seconds(3600),
        ttl: Period = Period(0),
        html: bool = false,
        monospace: bool = false,
        api_url: String = "https://api.pushover.net/1/messages.json".to_owned(),
    }
}

impl Receiver for PushoverConfig {
    fn markup(&self) -> Markup {
        if self.html { Markup::Html } else { Markup::Plain }
    }

    fn complete(&mut self, _global: &GlobalConfig) -> Result<()> {
        require(
            is_set(&self.user_key, &self.user_key_file),
            "one of user_key or user_key_file must be configured",
        )?;
        require(is_set(&self.token, &self.token_file), "one of token or token_file must be configured")
    }

    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        let message = format.text(&self.message)?;
        // Only the message can be HTML.
        let format = &format.with(Markup::Plain);
        let message = truncated(message.trim().to_owned(), MESSAGE_CHARS_MAX);
        let seconds = |ns: i64| (ns / SECOND_NS).to_string();
        let mut pairs = vec![
            ("token", format.text(&secret(&self.token, &self.token_file)?)?),
            ("user", format.text(&secret(&self.user_key, &self.user_key_file)?)?),
            ("title", format.limited_text(&self.title, TITLE_CHARS_MAX)?),
            // An empty message is rejected.
            ("message", if message.is_empty() { "(no details)".to_owned() } else { message }),
            ("url", format.limited_text(&self.url, URL_CHARS_MAX)?),
            ("url_title", format.limited_text(&self.url_title, URL_TITLE_CHARS_MAX)?),
            ("priority", format.text(&self.priority)?),
            ("retry", seconds(self.retry.ns())),
            ("expire", seconds(self.expire.ns())),
            ("device", format.text(&self.device)?),
            ("sound", format.text(&self.sound)?),
        ];
        for (name, is_set) in [("html", self.html), ("monospace", self.monospace)] {
            if is_set {
                pairs.push((name, "1".to_owned()));
            }
        }
        if !self.ttl.is_zero() {
            pairs.push(("ttl", seconds(self.ttl.ns())));
        }
        pairs.retain(|(_, value)| !value.is_empty());
        Ok(vec![Request::form(self.api_url.clone(), &pairs)])
    }
}
