//! Labels of routes: texts about a group for its notifications. Their values are templates that can read each other.

use super::{Markup, Message, Templates};
use base::{Error, Result};
use model::Labels;
use std::collections::BTreeMap;
use template::{Host, Value};

/// Maximum length of a chain in which each label reads the next.
const DEPTH_MAX: usize = 32;

/// Largest size of all labels of a group.
const BYTES_MAX: usize = 64 << 10;

/// Labels that are formatted already.
pub struct KnownLabels<'a> {
    pub labels: &'a Labels,
}

impl Host for KnownLabels<'_> {
    fn query(&mut self, name: &str) -> Result<Value<'static>> {
        Ok(Value::text(self.labels.get(name).unwrap_or_default().to_owned()))
    }
}

/// Formats labels when they are read.
struct Formatter<'a> {
    templates: &'a Templates,
    texts: &'a BTreeMap<String, String>,
    message: &'a Message,
    formatted: BTreeMap<&'a str, String>,
    /// Size of the values in `formatted`.
    bytes: usize,
    /// Labels that are being formatted: each reads the next.
    open: Vec<&'a str>,
}

impl Formatter<'_> {
    fn value(&mut self, name: &str) -> Result<String> {
        let templates = self.templates;
        let texts = self.texts;
        let message = self.message;
        let Some((name, text)) = texts.get_key_value(name) else { return Ok(String::new()) };
        if let Some(value) = self.formatted.get(name.as_str()) {
            return Ok(value.clone());
        }
        if self.open.contains(&name.as_str()) || self.open.len() == DEPTH_MAX {
            return Err(Error::invalid(format!(
                "route label cycle detected: {} -> {name}",
                self.open.join(" -> ")
            )));
        }
        self.open.push(name);
        let value = templates.format_with(text, message, Markup::Plain, self);
        self.open.pop();
        let value = value?;
        let bytes = self.bytes + value.len();
        if bytes > BYTES_MAX {
            return Err(Error::invalid(format!(
                "the labels of the route would have {bytes} bytes, but the limit is {BYTES_MAX}; shorten them"
            )));
        }
        self.bytes = bytes;
        self.formatted.insert(name, value.clone());
        Ok(value)
    }
}

impl Host for Formatter<'_> {
    fn query(&mut self, name: &str) -> Result<Value<'static>> {
        self.value(name).map(Value::text)
    }
}

impl Templates {
    /// Formats the labels of a route for the group in `message`. Those with errors are left out.
    pub fn route_labels(&self, texts: &BTreeMap<String, String>, message: &Message) -> Labels {
        if texts.is_empty() {
            return Labels::default();
        }
        let templates = self;
        let message = &message.excerpt(true);
        let formatted = BTreeMap::new();
        let open = Vec::new();
        let mut formatter = Formatter { templates, texts, message, formatted, bytes: 0, open };
        for name in texts.keys() {
            if let Err(error) = formatter.value(name) {
                tracing::error!(label = name, %error, "cannot format the label of a route");
            }
        }
        Labels::from_pairs(formatter.formatted.iter().map(|(name, value)| (*name, value.as_str())))
    }
}
