//! incident.io.

use super::request::Request;
use super::texts::Formatter;
use super::webhook::body;
use super::{Receiver, is_set, require, require_one, secret, settings};
use crate::global::GlobalConfig;
use crate::message::Markup;
use base::Result;
use config::client::AuthorizationConfig;
use config::{LocalPath, Secret};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Largest notification that the service accepts.
const BODY_BYTES_MAX: usize = 512 << 10;

settings! {
    IncidentioConfig, resolved: true, {
        url: Secret = Secret::default(),
        url_file: LocalPath = LocalPath::default(),
        alert_source_token: Secret = Secret::default(),
        alert_source_token_file: LocalPath = LocalPath::default(),
        max_alerts: usize = 0,
        metadata: BTreeMap<String, String> = BTreeMap::new(),
    }
}

impl Receiver for IncidentioConfig {
    fn markup(&self) -> Markup {
        Markup::Plain
    }

    fn complete(&mut self, global: &GlobalConfig) -> Result<()> {
        require_one("url", &self.url, &self.url_file)?;
        let has_token = is_set(&self.alert_source_token, &self.alert_source_token_file);
        let http = self.http_config.as_ref().unwrap_or(&global.http_config).client_options();
        require(
            has_token || http.authorization != AuthorizationConfig::default(),
            "at least one of alert_source_token, alert_source_token_file or http_config.authorization must be configured",
        )
    }

    fn requests(&self, format: &Formatter<'_>) -> Result<Vec<Request>> {
        let url = secret(&self.url, &self.url_file)?;
        let with_alerts = |max_alerts| -> Result<Request> {
            let mut body = body(format, "1", max_alerts);
            if !self.metadata.is_empty() {
                body["metadata"] = format.value(&json!(self.metadata), Value::String)?;
            }
            Ok(Request::json(url.clone(), &body))
        };
        let mut request = with_alerts(self.max_alerts)?;
        if request.body.len() > BODY_BYTES_MAX {
            // One alert is enough for opening an incident.
            request = with_alerts(1)?;
        }
        Ok(vec![request.with_token(&secret(&self.alert_source_token, &self.alert_source_token_file)?)])
    }
}
