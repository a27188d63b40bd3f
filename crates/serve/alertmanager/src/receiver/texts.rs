//! Texts of a notification, within the lengths that services accept.

use crate::message::{Escaping, Message, Templates};
use base::Result;
use serde_json::{Map, Value};

/// Stands for what was cut off.
const ELLIPSIS: char = '…';

/// Names the alerts in one line.
const SUBJECT: &str = "{{ template \"__subject\" . }}";

/// Formats the texts of one notification.
pub struct Formatter<'a> {
    pub templates: &'a Templates,
    pub message: &'a Message,
}

impl Formatter<'_> {
    /// Formats a text.
    pub fn text(&self, template: &str) -> Result<String> {
        self.templates.format(template, self.message, Escaping::None)
    }

    /// Formats HTML.
    pub fn html(&self, template: &str) -> Result<String> {
        self.templates.format(template, self.message, Escaping::Html)
    }

    /// Formats a text with at most `length` characters.
    pub fn limited_text(&self, template: &str, length: usize) -> Result<String> {
        Ok(truncated(self.text(template)?, length))
    }

    /// Formats a text that a service requires. The subject takes the place of an empty one, such as an annotation that not all alerts
    /// share: without a text nobody would be notified.
    pub fn required_text(&self, template: &str) -> Result<String> {
        self.required(template, Escaping::None)
    }

    /// Formats HTML that a service requires.
    pub fn required_html(&self, template: &str) -> Result<String> {
        self.required(template, Escaping::Html)
    }

    fn required(&self, template: &str, escaping: Escaping) -> Result<String> {
        let text = self.templates.format(template, self.message, escaping)?;
        match text.trim().is_empty() {
            true => self.templates.format(SUBJECT, self.message, escaping),
            false => Ok(text),
        }
    }

    /// Formats several texts. Empty ones are left out.
    pub fn texts(&self, templates: &[(&str, &String)]) -> Result<Map<String, Value>> {
        let mut texts = Map::new();
        for (name, template) in templates {
            let text = self.text(template)?;
            if !text.is_empty() {
                texts.insert((*name).to_owned(), text.into());
            }
        }
        Ok(texts)
    }

    /// Formats all texts in `value`, which `parse` may turn into other values.
    pub fn value(&self, value: &Value, parse: fn(String) -> Value) -> Result<Value> {
        Ok(match value {
            Value::String(text) => parse(self.text(text)?),
            Value::Array(items) => {
                items.iter().map(|item| self.value(item, parse)).collect::<Result<Vec<_>>>()?.into()
            }
            Value::Object(pairs) => {
                let pairs = pairs.iter().map(|(key, value)| Ok((self.text(key)?, self.value(value, parse)?)));
                Value::Object(pairs.collect::<Result<_>>()?)
            }
            other => other.clone(),
        })
    }
}

/// Lists and objects that a template has made. Other texts stay texts.
pub fn structured(text: String) -> Value {
    match serde_json::from_str(&text) {
        Ok(value @ (Value::Array(_) | Value::Object(_))) => value,
        _ => text.into(),
    }
}

/// Parts of a list that is separated by commas.
pub fn parts(text: &str) -> Vec<String> {
    text.split(',').map(str::trim).filter(|part| !part.is_empty()).map(str::to_owned).collect()
}

/// The start of `text` with at most `length` characters. A shortened text ends with an ellipsis.
pub fn truncated(text: String, length: usize) -> String {
    match text.char_indices().nth(length) {
        None => text,
        Some(_) => text.chars().take(length.saturating_sub(1)).chain([ELLIPSIS]).collect(),
    }
}

/// The start of `text` with at most `length` bytes. A shortened text ends with an ellipsis.
pub fn truncated_bytes(mut text: String, length: usize) -> String {
    if text.len() > length {
        text.truncate(text.floor_char_boundary(length.saturating_sub(ELLIPSIS.len_utf8())));
        text.push(ELLIPSIS);
    }
    text
}
