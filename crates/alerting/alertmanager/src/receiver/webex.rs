//! Webex.

use super::request::Request;
use super::texts::{Formatter, truncated_bytes};
use super::{Receiver, named, or_default, require, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use base::Result;
use config::client::AuthorizationConfig;
use serde_json::json;

const TEXT_BYTES_MAX: usize = 7439;

settings! {
    WebexConfig, resolved: true, {
        api_url: String = String::new(),
        room_id: String = String::new(),
        message: String = named("webex.default.message"),
    }
}

impl Receiver for WebexConfig {
    fn markup(&self) -> Markup {
        Markup::Markdown
    }

    fn complete(&mut self, global: &GlobalConfig) -> Result<()> {
        or_default(&mut self.api_url, &global.webex_api_url);
        require(!self.room_id.is_empty(), "missing room_id on webex_config")?;
        let http = self.http_config.as_ref().map(|http| http.client_options().authorization);
        let has_credentials =
            http.is_some_and(|authorization| authorization != AuthorizationConfig::default());
        require(has_credentials, "missing webex_configs.http_config.authorization")
    }

    fn target(&self) -> &str {
        &self.room_id
    }

    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        let body = json!({
            "markdown": truncated_bytes(format.required_text(&self.message)?, TEXT_BYTES_MAX),
            "roomId": format.text(&self.room_id)?,
        });
        Ok(vec![Request::json(self.api_url.clone(), &body)])
    }
}
