//! Alloy's OTLP exporters as clients of the agent.

use super::super::network::Network;
use super::super::translation::{Endpoint, oauth2};
use super::id;
use super::syntax::{Block, Expression};
use super::values::Values;
use crate::effect::KeyEffect;
use config::keys::Keys;
use serde_json::{Map, Value, json};

/// Adds an OTLP exporter.
pub fn add(block: &Block, values: &Values<'_>, network: &mut Network) -> KeyEffect {
    let settings = values.keys(block).take_all();
    let client = settings.get("client").unwrap_or(&Value::Null);
    let mut options = Map::new();
    let headers = client.get("headers").filter(|headers| crate::tree::is_section(headers));
    options.extend(headers.map(|headers| ("headers".to_owned(), headers.clone())));
    options.extend(client.get("proxy_url").map(|proxy| ("proxy_url".to_owned(), proxy.clone())));
    if let Some(tls) = client.get("tls") {
        let tls = Value::from(super::client::tls(&Keys::new("", tls)));
        if tls != json!({}) {
            options.insert("tls_config".to_owned(), tls);
        }
    }
    let auth = block.inner("client").find_map(|client| client.attribute("auth"));
    if let Some(Expression::Reference(path)) = auth {
        let Some(credentials) = credentials(path, values) else {
            // Without its credentials, the server would refuse everything.
            let reason =
                format!("the agent cannot use the credentials of {path}, and the server would get nothing");
            return KeyEffect::Refused(reason.into());
        };
        options.extend([credentials]);
    }
    let endpoint = client.get("endpoint").and_then(Value::as_str);
    let endpoints = match endpoint {
        Some(endpoint) if block.name == "otelcol.exporter.otlp" => {
            vec![Endpoint::of_grpc(
                endpoint,
                client.pointer("/tls/insecure") == Some(&Value::Bool(true)),
                options,
            )]
        }
        _ => Endpoint::of_otlp_exporter(&settings, endpoint, &options),
    };
    super::servers::add(&id(block), endpoints, network)
}

/// The credentials of a component `otelcol.auth.KIND` as an option of a client.
fn credentials(path: &str, values: &Values<'_>) -> Option<(String, Value)> {
    let (_, block) = values.component(path)?;
    let settings = values.keys(block);
    match block.name.as_str() {
        "otelcol.auth.basic" => {
            // Newer versions have them in a block.
            let inner = if settings.has("client_auth") { settings.section("client_auth") } else { settings };
            let keys = ["username", "username_file", "password", "password_file"];
            Some(("basic_auth".to_owned(), inner.renamed(&keys).into()))
        }
        "otelcol.auth.bearer" if settings.take("scheme").is_none_or(|scheme| scheme == "Bearer") => {
            let keys = ["token=credentials", "token_file=credentials_file"];
            Some(("authorization".to_owned(), settings.renamed(&keys).into()))
        }
        "otelcol.auth.oauth2" => {
            let keys = [
                "client_id",
                "client_secret",
                "client_secret_file",
                "token_url",
                "scopes",
                "endpoint_params",
            ];
            Some(("oauth2".to_owned(), oauth2(settings.renamed(&keys).into())))
        }
        _ => None,
    }
}
