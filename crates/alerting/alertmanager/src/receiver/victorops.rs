//! VictorOps, now Splunk On-Call.

use super::request::Request;
use super::texts::Formatter;
use super::{Receiver, named, or_default, or_global, require, secret, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use base::Result;
use config::{LocalPath, Secret};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use template::strings::url_encode;

const MESSAGE_CHARS_MAX: usize = 20_480;

/// Types of events that open an incident. Others count as the last.
const EVENTS: [&str; 3] = ["INFO", "WARNING", "CRITICAL"];

settings! {
    VictorOpsConfig, resolved: true, {
        api_key: Secret = Secret::default(),
        api_key_file: LocalPath = LocalPath::default(),
        api_url: String = String::new(),
        routing_key: Secret = Secret::default(),
        message_type: String = "CRITICAL".to_owned(),
        state_message: String = named("victorops.default.state_message"),
        entity_display_name: String = named("victorops.default.entity_display_name"),
        monitoring_tool: String = named("victorops.default.monitoring_tool"),
        custom_fields: BTreeMap<String, String> = BTreeMap::new(),
    }
}

impl Receiver for VictorOpsConfig {
    fn markup(&self) -> Markup {
        Markup::Plain
    }

    fn complete(&mut self, global: &GlobalConfig) -> Result<()> {
        or_default(&mut self.api_url, &global.victorops_api_url);
        let inherited = (&global.victorops_api_key, &global.victorops_api_key_file);
        let has_api_key = or_global(&mut self.api_key, &mut self.api_key_file, inherited);
        require(has_api_key, "no global VictorOps API Key set")?;
        require(!self.routing_key.is_empty(), "missing Routing key in VictorOps config")
    }

    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        let key = secret(&self.api_key, &self.api_key_file)?;
        let routing_key =
            url_encode(&format.text(self.routing_key.reveal())?).replace('+', "%20").replace("%2F", "/");
        let url = format!("{}/{key}/{routing_key}", self.api_url.trim_end_matches('/'));
        let kind = format.text(&self.message_type)?;
        let kind = if format.message.is_firing() {
            EVENTS.into_iter().find(|event| *event == kind).unwrap_or("CRITICAL")
        } else {
            "RECOVERY"
        };
        let mut body: Map<String, Value> = Map::new();
        let mut add = |name: &str, text: String| body.insert(name.to_owned(), text.into());
        add("message_type", kind.to_owned());
        add("entity_id", format.message.group_hash());
        add("entity_display_name", format.text(&self.entity_display_name)?);
        add("state_message", format.limited_text(&self.state_message, MESSAGE_CHARS_MAX)?);
        add("monitoring_tool", format.text(&self.monitoring_tool)?);
        for (name, text) in &self.custom_fields {
            add(name, format.text(text)?);
        }
        Ok(vec![Request::json(url, &Value::Object(body))])
    }
}
