//! Converts an AlertmanagerConfig object to the format of Alertmanager's configuration file, as the
//! Prometheus operator does.
//!
//! `Converter` walks the `spec`. It renames fields to snake case, except those in `RENAMED`, resolves
//! references to Secrets, and rewrites the few values whose form differs. Names of receivers and time
//! intervals get a prefix: `team` becomes `NAMESPACE/OBJECT/team`. `alertmanager_config` then restricts the
//! route and the inhibition rules to the object's namespace, if the `MatcherStrategy` requires it.

use super::names::snake_case;
use super::references::{FREE_MAPS, References};
use super::schema::check_fields;
use crate::objects::KubernetesApi;
use crate::selection::SelectedObject;
use base::{Error, Result};
use serde_json::{Map, Value, json};

/// Fields whose key is not their name in snake case, as (parent field or empty for any, field, key).
const RENAMED: [(&str, &str, &str); 11] = [
    ("", "bearerTokenSecret", "bearer_token"),
    ("", "keySecret", "key"),
    ("", "urlSecret", "url"),
    ("", "sourceMatch", "source_matchers"),
    ("", "targetMatch", "target_matchers"),
    ("", "pagerDutyImageConfigs", "images"),
    ("", "pagerDutyLinkConfigs", "links"),
    ("", "useAWSHTTPClient", "use_aws_http_client"),
    ("", "useFIPSSTSEndpoint", "use_fips_sts_endpoint"),
    ("pagerDutyLinkConfigs", "alt", "text"),
    ("discordConfigs", "apiURL", "webhook_url"),
];

/// The alerts to which an object applies: the operator's `alertmanagerConfigMatcherStrategy`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MatcherStrategy {
    /// Alerts of its own namespace.
    OnNamespace,
    /// Like `OnNamespace`, except that an object in the given namespace applies to all alerts.
    OnNamespaceExcept(String),
    /// All alerts.
    None,
}

impl MatcherStrategy {
    /// Parses the operator's name of a strategy.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for another name, and outside of a pod for the strategy that needs its namespace.
    pub fn parse(name: &str) -> Result<Self> {
        match name {
            "OnNamespace" => Ok(Self::OnNamespace),
            "OnNamespaceExceptForAlertmanagerNamespace" => {
                KubernetesApi::own_namespace().map(Self::OnNamespaceExcept)
            }
            "None" => Ok(Self::None),
            _ => Err(Error::invalid(format!(
                "{name:?} is unknown; use OnNamespace, OnNamespaceExceptForAlertmanagerNamespace or None"
            ))),
        }
    }

    fn restricts(&self, namespace: &str) -> bool {
        match self {
            Self::OnNamespace => true,
            Self::OnNamespaceExcept(other) => other != namespace,
            Self::None => false,
        }
    }
}

/// Converts the `spec` in `object`. The `route` of the result belongs below the root route. The result contains secrets.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for wrong fields, files, and Secrets that cannot be read.
pub fn alertmanager_config(
    object: &SelectedObject<Value>,
    references: &References,
    strategy: &MatcherStrategy,
) -> Result<Value> {
    check_fields("AlertmanagerConfig", &object.content)?;
    let mut config = Converter { object, references }.value("", "spec", &object.content)?;
    let restrict = |section: &mut Value, key: &str| {
        if strategy.restricts(&object.namespace) {
            let own = Value::from(format!("namespace={}", json!(object.namespace)));
            section[key] = section[key].as_array().into_iter().flatten().cloned().chain([own]).collect();
        }
    };
    if let Some(route) = config.get_mut("route") {
        if route["receiver"].is_null() {
            return Err(Error::invalid("spec.route.receiver: this field is required"));
        }
        // An object must not stop alerts from reaching the routes after it.
        route["continue"] = true.into();
        restrict(route, "matchers");
    }
    for rule in config.get_mut("inhibit_rules").and_then(Value::as_array_mut).into_iter().flatten() {
        restrict(rule, "source_matchers");
        restrict(rule, "target_matchers");
    }
    Ok(config)
}

struct Converter<'a> {
    object: &'a SelectedObject<Value>,
    references: &'a References,
}

impl Converter<'_> {
    /// Converts `value`, which is the value of `field` below the field `parent`, or one item in that value.
    fn value(&self, parent: &str, field: &str, value: &Value) -> Result<Value> {
        if FREE_MAPS.contains(&field) || value.is_null() {
            return Ok(value.clone());
        }
        if let Some(secret) = self.references.resolve(field, value, &self.object.namespace) {
            // A Secret that was made from a file often ends with a line break.
            let is_url = field.to_lowercase().contains("url");
            return secret.map(|secret| if is_url { text(&secret).trim().into() } else { secret });
        }
        Ok(match (parent, field, value) {
            (_, "headers" | "details" | "customFields", Value::Array(pairs)) => {
                pairs.iter().map(|pair| (text(&pair["key"]), text(&pair["value"]))).collect()
            }
            (_, _, Value::Array(items)) => {
                items.iter().map(|item| self.value(parent, field, item)).collect::<Result<_>>()?
            }
            (_, "matchers" | "sourceMatch" | "targetMatch", _) => matcher(value)?.into(),
            (_, "daysOfMonth", _) => {
                format!("{}:{}", text(&value["start"]), text(value.get("end").unwrap_or(&value["start"])))
                    .into()
            }
            (_, "threading", _) => {
                json!({"enabled": true, "thread_by_date": text(&value["threadByDate"]).to_lowercase()})
            }
            (_, _, Value::Object(fields)) => self.section(field, fields)?.into(),
            (_, "weekdays" | "months", _) => text(value).to_lowercase().into(),
            ("receivers" | "muteTimeIntervals", "name", _)
            | (_, "receiver" | "muteTimeIntervals" | "activeTimeIntervals", _) => {
                format!("{}/{}/{}", self.object.namespace, self.object.name, text(value)).into()
            }
            _ if field.ends_with("File") => {
                return Err(Error::invalid(format!(
                    "{parent}.{field} names a file of the server; use a Secret"
                )));
            }
            _ => value.clone(),
        })
    }

    fn section(&self, parent: &str, fields: &Map<String, Value>) -> Result<Map<String, Value>> {
        let mut section = Map::new();
        for (field, value) in fields {
            let is_unused = match field.as_str() {
                // An empty `html` requests a plain-text email.
                "html" => false,
                // Receivers always use the proxy of the environment unless they name one.
                "proxyFromEnvironment" => true,
                "url" if fields.get("urlSecret").is_some_and(Value::is_object) => true,
                _ => value == "" || value.as_array().is_some_and(Vec::is_empty),
            };
            let value = if is_unused { Value::Null } else { self.value(parent, field, value)? };
            if !value.is_null() {
                let renamed = RENAMED
                    .iter()
                    .find(|(above, name, _)| *name == field.as_str() && ["", parent].contains(above));
                section.insert(
                    renamed.map_or_else(|| snake_case(field), |(_, _, key)| (*key).to_owned()),
                    value,
                );
            }
        }
        Ok(section)
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

/// Formats a matcher such as `"severity"="page"`. Name and value are quoted, so that neither can end the
/// matcher.
fn matcher(fields: &Value) -> Result<String> {
    let kind = text(&fields["matchType"]);
    let operator = match kind.as_str() {
        "" if fields["regex"] == true => "=~",
        "" => "=",
        known @ ("=" | "!=" | "=~" | "!~") => known,
        other => return Err(Error::invalid(format!("matchType is {other:?}; use =, !=, =~ or !~"))),
    };
    Ok(format!("{}{operator}{}", json!(text(&fields["name"])), json!(text(&fields["value"]))))
}
