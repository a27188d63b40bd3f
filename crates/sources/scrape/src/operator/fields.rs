//! Converts the fields of the operator's objects to Prometheus configuration keys, and replaces secret references with their values.

use base::{Error, Result};
use kubernetes::operator::{FREE_MAPS, OWN_TOKEN_FILE, References, snake_case};
use serde_json::{Map, Value};
use std::path::{Component, Path};

/// Fields whose key is not just their name with underscores.
const RENAMED: [(&str, &str); 17] = [
    ("bearerTokenSecret", "bearer_token"),
    ("keySecret", "key"),
    ("tokenRef", "token"),
    ("interval", "scrape_interval"),
    ("path", "metrics_path"),
    ("relabelings", "relabel_configs"),
    ("relabelingConfigs", "relabel_configs"),
    ("metricRelabelings", "metric_relabel_configs"),
    ("scrapeClassicHistograms", "always_scrape_classic_histograms"),
    ("nameValidationScheme", "metric_name_validation_scheme"),
    ("nameEscapingScheme", "metric_name_escaping_scheme"),
    ("dockerSwarmSDConfigs", "dockerswarm_sd_configs"),
    ("digitalOceanSDConfigs", "digitalocean_sd_configs"),
    ("lightSailSDConfigs", "lightsail_sd_configs"),
    ("puppetDBSDConfigs", "puppetdb_sd_configs"),
    ("ec2SDConfigs", "ec2_sd_configs"),
    ("enableHTTP2", "enable_http2"),
];

/// Keys whose values Prometheus expects in lower case.
const LOWERCASE: [&str; 6] = [
    "scheme",
    "role",
    "action",
    "service_discovery_role",
    "metric_name_validation_scheme",
    "metric_name_escaping_scheme",
];

/// Keys for which an empty text is a value. For all others it stands for the default.
const MAY_BE_EMPTY: [&str; 2] = ["replacement", "separator"];

/// Converts the `spec` of an object in `namespace` to Prometheus keys. Fields with no Prometheus equivalent stay where they are.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for secrets that cannot be read, and for files outside of `allowed_files`.
pub fn convert(
    spec: &Value,
    namespace: &str,
    references: &References,
    allowed_files: &[String],
) -> Result<Value> {
    Converter { namespace, references, allowed_files }.value("", spec)
}

struct Converter<'a> {
    namespace: &'a str,
    references: &'a References,
    allowed_files: &'a [String],
}

impl Converter<'_> {
    fn value(&self, field: &str, value: &Value) -> Result<Value> {
        if FREE_MAPS.contains(&field) {
            return Ok(value.clone());
        }
        if let Some(text) = self.references.resolve(field, value, self.namespace) {
            return text;
        }
        match value {
            Value::Array(items) => items.iter().map(|item| self.value(field, item)).collect(),
            Value::Object(fields) => self.object(fields).map(Value::Object),
            other => Ok(other.clone()),
        }
    }

    fn object(&self, fields: &Map<String, Value>) -> Result<Map<String, Value>> {
        let mut converted = Map::new();
        for (field, value) in fields {
            let key = key_of(field);
            let value = match self.value(field, value)? {
                Value::Null => continue,
                Value::String(text) if text.is_empty() && !MAY_BE_EMPTY.contains(&key.as_str()) => continue,
                Value::String(text) if text == "AllowUTF8" && key.ends_with("scheme") => "allow-utf-8".into(),
                Value::String(text) if LOWERCASE.contains(&key.as_str()) => text.to_lowercase().into(),
                Value::String(text) if key == "native_histogram_min_bucket_factor" => quantity(&text)?.into(),
                other => other,
            };
            let (key, value) = match self.check_files(&key, &value) {
                Ok(()) => (key, value),
                Err(refusal) => self.other_token(&key, &value).unwrap_or(Err(refusal))?,
            };
            converted.insert(key, value);
        }
        Ok(converted)
    }

    /// If `key` and `value` name the service account token file of this process, returns a field that holds
    /// the token for monitors instead. For example, `bearer_token_file` becomes `bearer_token`.
    fn other_token(&self, key: &str, value: &Value) -> Option<Result<(String, Value)>> {
        let key = key.strip_suffix("_file").filter(|key| ["bearer_token", "credentials"].contains(key))?;
        let token = self.references.token().filter(|_| *value == OWN_TOKEN_FILE)?;
        Some(token.map(|token| (key.to_owned(), token.into())))
    }

    /// Rejects files that are not allowed. Otherwise anyone who can write a monitor could have any file of this process sent to
    /// an address of their choice.
    fn check_files(&self, key: &str, value: &Value) -> Result<()> {
        let path = match value {
            // No object of the operator has `httpHeaders`. It is rejected, because a header named like one of `FREE_MAPS` would
            // hide its files from this check.
            _ if key == "http_headers" => {
                return Err(Error::invalid("there is no field httpHeaders; remove it"));
            }
            Value::Array(paths) if key == "files" => {
                return paths.iter().try_for_each(|path| self.check_files(key, path));
            }
            Value::String(path) if key == "files" || key.ends_with("_file") => Some(path.as_str()),
            Value::String(address) if key == "host" => address.strip_prefix("unix://"),
            _ => None,
        };
        let Some(path) = path.map(Path::new) else { return Ok(()) };
        let leads_up = path.components().any(|part| part == Component::ParentDir);
        if !leads_up && self.allowed_files.iter().any(|allowed| path.starts_with(allowed)) {
            return Ok(());
        }
        let fix = if path == Path::new(OWN_TOKEN_FILE) {
            "set prometheus_operator.service_account"
        } else {
            "add the file to prometheus_operator.allowed_files"
        };
        Err(Error::invalid(format!("{key} names the file {path:?}; use a Secret, or {fix}")))
    }
}

/// Converts a field name to a Prometheus key. For example, `httpSDConfigs` becomes `http_sd_configs`.
fn key_of(field: &str) -> String {
    if let Some((_, key)) = RENAMED.iter().find(|(name, _)| *name == field) {
        return (*key).to_owned();
    }
    snake_case(field)
}

/// A small number as Kubernetes writes it: `1.1` or `1100m`.
fn quantity(text: &str) -> Result<f64> {
    let (number, divisor) = text.strip_suffix('m').map_or((text, 1.0), |number| (number, 1000.0));
    let number: f64 = number.parse().map_err(|_| Error::invalid(format!("{text:?} is no number")))?;
    Ok(number / divisor)
}
