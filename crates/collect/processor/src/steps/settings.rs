//! Reads settings key by key, and names those that nobody has read.

use base::{Error, Result};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

/// Keys that are not read yet.
#[derive(Debug, Default)]
pub struct Settings {
    keys: Map<String, Value>,
    /// Name of the section in messages, with a dot behind it.
    path: String,
}

impl Settings {
    /// The keys of `value`, which is an object or null.
    pub fn new(value: &Value) -> Result<Self> {
        Self::at(value, String::new())
    }

    fn at(value: &Value, path: String) -> Result<Self> {
        match value {
            Value::Null => Ok(Self { path, ..Self::default() }),
            Value::Object(keys) => Ok(Self { keys: keys.clone(), path }),
            other => Err(Error::invalid(format!(
                "{}: a section is expected, not {other}",
                path.trim_end_matches('.')
            ))),
        }
    }

    /// The value of a key, or its default.
    pub fn take<T: DeserializeOwned + Default>(&mut self, key: &str) -> Result<T> {
        Ok(self.optional(key)?.unwrap_or_default())
    }

    /// The value of a key; `None` if it is not there.
    pub fn optional<T: DeserializeOwned>(&mut self, key: &str) -> Result<Option<T>> {
        match self.keys.remove(key) {
            None | Some(Value::Null) => Ok(None),
            Some(value) => match config::yaml::read(value) {
                Ok(value) => Ok(Some(value)),
                Err(error) => Err(Error::invalid(format!("{}{key}: {error}", self.path))),
            },
        }
    }

    /// A section below this one; one without keys if it is not there.
    pub fn section(&mut self, key: &str) -> Result<Self> {
        let value = self.keys.remove(key).unwrap_or_default();
        Self::at(&value, format!("{}{key}.", self.path))
    }

    /// The sections in the list `key`.
    pub fn sections(&mut self, key: &str) -> Result<Vec<Self>> {
        let items: Vec<Value> = match self.keys.remove(key) {
            None | Some(Value::Null) => Vec::new(),
            Some(Value::Array(items)) => items,
            Some(single) => vec![single],
        };
        let path = |at: usize| format!("{}{key}[{at}].", self.path);
        items.iter().enumerate().map(|(at, item)| Self::at(item, path(at))).collect()
    }

    /// Whether there are keys that were not read.
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Reads keys that have no meaning here.
    pub fn skip(&mut self, keys: &[&str]) {
        self.keys.retain(|key, _| !keys.contains(&key.as_str()));
    }

    /// Refuses keys that were not read.
    pub fn finish(&self) -> Result<()> {
        let is_on = |value: &Value| match value {
            Value::Null | Value::Bool(false) => false,
            Value::Array(items) => !items.is_empty(),
            Value::Object(keys) => !keys.is_empty(),
            _ => true,
        };
        match self.keys.iter().find(|(_, value)| is_on(value)) {
            Some((key, _)) => {
                Err(Error::invalid(format!("the agent does not have the key {}{key}", self.path)))
            }
            None => Ok(()),
        }
    }
}
