//! Builds the `__meta_*` labels that describe a discovered target.

use crate::ADDRESS;
use base::{Error, Result};
use model::{Labels, LabelsBuilder};
use network::json_text;
use serde_json::Value;

/// Builds labels whose names begin with a common prefix, such as `__meta_docker_`.
#[derive(Clone, Debug)]
pub struct MetaLabels {
    prefix: &'static str,
    labels: LabelsBuilder,
}

impl MetaLabels {
    /// Starts without labels.
    pub fn new(prefix: &'static str) -> Self {
        Self { prefix, labels: LabelsBuilder::default() }
    }

    pub fn set_address(&mut self, address: &str) -> &mut Self {
        self.labels.set(ADDRESS, address);
        self
    }

    /// Sets a label without adding the prefix to its name.
    pub fn set_plain(&mut self, name: &str, value: &str) -> &mut Self {
        self.labels.set(name, value);
        self
    }

    /// Sets a label. Characters that label names cannot have become `_`. An empty value sets nothing.
    pub fn set(&mut self, name: &str, value: &str) -> &mut Self {
        if !value.is_empty() {
            let clean = |c: char| if c.is_ascii_alphanumeric() || c == '_' { c } else { '_' };
            let name: String = name.chars().map(clean).collect();
            self.labels.set(&format!("{}{name}", self.prefix), value);
        }
        self
    }

    /// Sets a label to a text, number or boolean of JSON. Other values set nothing.
    pub fn set_json(&mut self, name: &str, value: &Value) -> &mut Self {
        self.set(name, &json_text(value))
    }

    /// Sets a label for each entry of a map.
    pub fn set_map(&mut self, prefix: &str, map: &Value) -> &mut Self {
        for (name, value) in map.as_object().into_iter().flatten() {
            self.set_json(&format!("{prefix}{name}"), value);
        }
        self
    }

    /// Sets a label to `texts` joined by `separator`. The separator is also added at both ends, so that one regular expression
    /// matches an item at any position. An empty list sets nothing.
    pub fn set_list(
        &mut self,
        name: &str,
        texts: impl IntoIterator<Item = String>,
        separator: &str,
    ) -> &mut Self {
        let texts: Vec<_> = texts.into_iter().collect();
        if !texts.is_empty() {
            self.set(name, &format!("{separator}{}{separator}", texts.join(separator)));
        }
        self
    }

    pub fn build(&mut self) -> Labels {
        self.labels.build()
    }
}

/// Items of a list; none for other values.
pub fn json_items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Takes the list at `key` out of an answer. An answer without this key has no items.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] for an answer that is no object, or has something else at `key`.
pub fn take_items(answer: &mut Value, key: &str) -> Result<Vec<Value>> {
    match answer.get_mut(key).map(Value::take) {
        Some(Value::Array(items)) => Ok(items),
        Some(Value::Null) => Ok(Vec::new()),
        None if answer.is_object() => Ok(Vec::new()),
        _ => Err(Error::unavailable(format!("invalid answer: {key:?} is not a list"))),
    }
}

/// `HOST:PORT`, with brackets around an IPv6 address.
pub fn host_and_port(host: &str, port: &str) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}
