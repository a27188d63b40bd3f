//! Microsoft Teams, by a connector or by a workflow.

use super::request::{Failure, Request};
use super::texts::{Formatter, truncated_bytes};
use super::{Receiver, named, require_one, secret, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use base::Result;
use config::{LocalPath, Secret};
use serde_json::{Value, json};

/// Largest texts, with the escapes of JSON within JSON. Teams stores at most 28 KB, to which connectors add markup of their own: they
/// reject messages from about 15 KB on.
const CONNECTOR_TEXT_BYTES_MAX: usize = 14_000;
const WORKFLOW_TEXT_BYTES_MAX: usize = 24_000;

/// Begin of the words with which a connector reports an error of Teams. It answers with status 200 all the same.
const CONNECTOR_ERROR: &str = "Microsoft Teams endpoint returned HTTP error ";

settings! {
    /// Microsoft Teams, by a connector.
    TeamsConfig, resolved: true, {
        webhook_url: Secret = Secret::default(),
        webhook_url_file: LocalPath = LocalPath::default(),
        title: String = named("msteams.default.title"),
        summary: String = named("msteams.default.summary"),
        text: String = named("msteams.default.text"),
    }
}

settings! {
    /// Microsoft Teams, by a workflow.
    TeamsV2Config, resolved: true, {
        webhook_url: Secret = Secret::default(),
        webhook_url_file: LocalPath = LocalPath::default(),
        title: String = named("msteamsv2.default.title"),
        text: String = named("msteamsv2.default.text"),
    }
}

impl Receiver for TeamsConfig {
    fn markup(&self) -> Markup {
        Markup::Markdown
    }

    fn complete(&mut self, _global: &GlobalConfig) -> Result<()> {
        require_one("webhook_url", &self.webhook_url, &self.webhook_url_file)
    }

    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        let body = json!({
            "@context": "http://schema.org/extensions",
            "@type": "MessageCard",
            "title": format.with(Markup::WithoutEscapes).text(&self.title)?,
            "summary": format.with(Markup::WithoutEscapes).text(&self.summary)?,
            "text": fitting(format.text(&self.text)?, CONNECTOR_TEXT_BYTES_MAX),
            "themeColor": if format.message.is_firing() { "8C1A1A" } else { "2DC72D" },
        });
        let request = Request::json(secret(&self.webhook_url, &self.webhook_url_file)?, &body);
        Ok(vec![Request { find_failure: Some(find_failure), ..request }])
    }
}

fn find_failure(_: u16, answer: &str) -> Option<Failure> {
    let (_, status) = answer.split_once(CONNECTOR_ERROR)?;
    let status = status.get(..3).and_then(|status| status.parse().ok());
    status.and_then(Failure::of_status).or(Some(Failure::Refused))
}

/// The start of `text` that has at most `bytes_max` as JSON within JSON.
fn fitting(mut text: String, bytes_max: usize) -> String {
    loop {
        let bytes = Value::from(Value::from(text.as_str()).to_string()).to_string().len();
        if bytes <= bytes_max {
            return text;
        }
        let length = text.len() * bytes_max / bytes;
        text = truncated_bytes(text, length);
    }
}

impl Receiver for TeamsV2Config {
    fn markup(&self) -> Markup {
        Markup::Markdown
    }

    fn complete(&mut self, _global: &GlobalConfig) -> Result<()> {
        require_one("webhook_url", &self.webhook_url, &self.webhook_url_file)
    }

    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        let color = if format.message.is_firing() { "Attention" } else { "Good" };
        let body = json!({
            "type": "message",
            "attachments": [{
                "contentType": "application/vnd.microsoft.card.adaptive",
                "contentUrl": null,
                "content": {
                    "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
                    "type": "AdaptiveCard",
                    "version": "1.2",
                    "body": [
                        {"type": "TextBlock", "text": format.text(&self.title)?, "weight": "Bolder",
                            "size": "Medium", "wrap": true, "style": "heading", "color": color},
                        {"type": "TextBlock", "text": fitting(format.text(&self.text)?, WORKFLOW_TEXT_BYTES_MAX), "wrap": true},
                    ],
                    "msteams": {"width": "full"},
                },
            }],
        });
        Ok(vec![Request::json(secret(&self.webhook_url, &self.webhook_url_file)?, &body)])
    }
}
