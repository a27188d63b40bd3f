//! `eventlogmessage` and `windowsevent`: extract the `name: value` lines of a message in Windows' event log.

use super::Stage;
use crate::entry::{Entry, Value};
use agent_config::EventLogMessageStageConfig;
use std::sync::Arc;

/// The stage `eventlogmessage`.
pub struct EventLogMessage(EventLogMessageStageConfig);

impl EventLogMessage {
    pub fn new(config: EventLogMessageStageConfig) -> Self {
        Self(config)
    }
}

impl Stage for EventLogMessage {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let Some(message) = entry.extracted.text(&self.0.source).map(|text| text.into_owned()) else {
            return Some(entry);
        };
        for line in message.lines() {
            let Some((name, value)) = line.split_once(':') else { continue };
            extract(&mut entry, &self.0, name.trim(), value.trim());
        }
        Some(entry)
    }
}

/// The stage `windowsevent`. A message consists of a description and further sections, separated by blank
/// lines.
///
/// If a section begins with a heading, that prefixes its names: `Account Name: x` under `Subject:` is
/// extracted as `Subject_AccountName`. A line without a colon is appended to the previous value after a
/// comma.
pub struct WindowsEvent(pub EventLogMessageStageConfig);

impl Stage for WindowsEvent {
    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let Some(message) = entry.extracted.text(&self.0.source).map(|text| text.replace("\r\n", "\n"))
        else {
            return Some(entry);
        };
        let mut sections = message.split("\n\n");
        extract(&mut entry, &self.0, "Description", sections.next().unwrap_or_default().trim());
        for section in sections {
            let mut prefix = String::new();
            let mut pairs = Vec::<(String, String)>::new();
            for (at, line) in section.lines().enumerate() {
                match line.split_once(':').map(|(name, value)| (name.replace([' ', '\t'], ""), value.trim()))
                {
                    Some((name, "")) if at == 0 => prefix = format!("{name}_"),
                    Some((name, value)) => pairs.push((format!("{prefix}{name}"), value.to_owned())),
                    None => pairs
                        .last_mut()
                        .into_iter()
                        .for_each(|(_, value)| *value += &format!(",{}", line.trim())),
                }
            }
            pairs.iter().for_each(|(name, value)| extract(&mut entry, &self.0, name, value));
        }
        Some(entry)
    }
}

/// Stores one extracted value under a valid label name. If that name is taken, it gets the suffix
/// `_extracted`, unless `overwrite_existing` is set.
fn extract(entry: &mut Entry, config: &EventLogMessageStageConfig, name: &str, value: &str) {
    let mut label = label_name(name);
    if label.is_empty() || (label != name && config.drop_invalid_labels) {
        return;
    }
    if entry.extracted.text(&label).is_some() && !config.overwrite_existing {
        label.push_str("_extracted");
    }
    entry.extracted.set(&Arc::from(label), Value::Text(value.to_owned()));
}

/// `name` with underscores for characters that labels cannot have.
pub fn label_name(name: &str) -> String {
    let clean = |c: char| if c.is_ascii_alphanumeric() || c == '_' { c } else { '_' };
    let label: String = name.chars().map(clean).collect();
    if label.starts_with(|c: char| c.is_ascii_digit()) { format!("_{label}") } else { label }
}
