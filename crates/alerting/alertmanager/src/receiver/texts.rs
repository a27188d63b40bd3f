//! Texts of a notification, within the lengths that services accept.

use crate::message::{Markup, Message, Templates};
use base::{Error, Result};
use serde_json::{Map, Value};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::runtime::{Handle, RuntimeFlavor};

/// Stands for what was cut off.
const ELLIPSIS: char = '…';

/// Names the alerts in one line.
const SUBJECT: &str = "{{ template \"__subject\" . }}";

/// A message with more alerts is formatted as blocking work. If its template fails, it is formatted again
/// with only this many alerts.
const FEW_ALERTS: usize = 100;

/// Formats the texts of one notification.
pub struct Formatter<'a> {
    templates: &'a Templates,
    pub message: &'a Message,
    markup: Markup,
    /// Size of all texts so far, and its limit.
    bytes: Arc<AtomicUsize>,
    bytes_max: usize,
}

impl<'a> Formatter<'a> {
    /// A formatter for a service that reads texts as `markup`.
    pub fn new(templates: &'a Templates, message: &'a Message, markup: Markup) -> Self {
        Self { templates, message, markup, bytes: Arc::default(), bytes_max: message.formatted_bytes_max() }
    }

    /// The same formatter for texts with another markup.
    pub fn with(&self, markup: Markup) -> Self {
        Self { markup, bytes: self.bytes.clone(), ..*self }
    }

    pub fn text(&self, template: &str) -> Result<String> {
        let format = |message: &Message| self.templates.format(template, message, self.markup);
        let text = if self.message.alerts.len() > FEW_ALERTS && template.contains("{{") {
            // With all alerts, the output can exceed the limits of a template. Listing only the first alerts is better than
            // sending no notification.
            beside_requests(|| {
                format(self.message).or_else(|_| format(&self.message.first_alerts(FEW_ALERTS)))
            })
        } else {
            format(self.message)
        }?;
        let bytes = self.bytes.fetch_add(text.len(), Ordering::Relaxed) + text.len();
        let bytes_max = self.bytes_max;
        if bytes > bytes_max {
            return Err(Error::invalid(format!(
                "the texts of the notification have {bytes} bytes, but the limit for its alerts is {bytes_max}; shorten its templates"
            )));
        }
        Ok(text)
    }

    /// Formats a text with at most `length` characters.
    pub fn limited_text(&self, template: &str, length: usize) -> Result<String> {
        Ok(truncated(self.text(template)?, length))
    }

    /// Formats a text that the service requires. If the result is empty, as for an annotation that not all
    /// alerts share, the subject is used instead, because nobody would be notified without a text.
    pub fn required_text(&self, template: &str) -> Result<String> {
        let text = self.text(template)?;
        if text.trim().is_empty() { self.text(SUBJECT) } else { Ok(text) }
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

/// Runs `format` while another thread takes over the tasks of this one. It borrows the message, so it cannot be a job of its own.
fn beside_requests(format: impl FnOnce() -> Result<String>) -> Result<String> {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(format),
        _ => format(),
    }
}

/// Parses `text` if it is a JSON list, object or quoted string, such as the output of `toJson`. Any other
/// text becomes a string value.
pub fn structured(text: String) -> Value {
    match serde_json::from_str(&text) {
        Ok(value @ (Value::Array(_) | Value::Object(_) | Value::String(_))) => value,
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
