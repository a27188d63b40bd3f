//! Reads a configuration that is embedded in the values as text. If it is a Helm template, only the sections without template actions are
//! read.

use super::Chart;
use crate::effect::{KeyEffect, ignored, refused};
use crate::tree;
use serde_json::Value;

/// Keys that decide who reads the data, and where and how long they are kept.
const DECISIVE_KEYS: [&str; 9] = [
    "auth_enabled",
    "multitenancy_enabled",
    "cert_file",
    "retention_period",
    "block_retention",
    "compactor_blocks_retention_period",
    "bucketnames",
    "bucket_name",
    "container_name",
];

/// The parts of a text that can be read, and those that cannot.
pub struct ConfigText<'a> {
    /// The top-level sections that are plain YAML.
    pub sections: Value,
    /// The lines of the remaining sections that have no template action and are outside any condition or
    /// loop.
    unread_lines: Vec<&'a str>,
    /// Whether the whole text is plain YAML.
    pub is_complete: bool,
}

impl<'a> ConfigText<'a> {
    /// Reads the parts of `text` that do not depend on template evaluation.
    pub fn read(text: &'a str) -> Self {
        if let Some(sections) = parse(text) {
            return Self { sections, unread_lines: Vec::new(), is_complete: true };
        }
        let mut read = Self { sections: tree::empty(), unread_lines: Vec::new(), is_complete: false };
        for section in top_level_sections(text) {
            let is_certain = section.iter().all(|(_, is_conditional)| !is_conditional);
            let lines: Vec<&str> = section.iter().map(|(line, _)| *line).collect();
            match parse(&lines.join("\n")).filter(|_| is_certain) {
                Some(keys) => tree::merge(&mut read.sections, keys),
                None => read.unread_lines.extend(
                    section
                        .iter()
                        .filter(|(line, is_conditional)| !is_conditional && !line.contains("{{"))
                        .map(|(line, _)| line),
                ),
            }
        }
        read
    }

    /// Whether the dotted `key` is in a section without template actions, so that no other Helm value can affect it.
    pub fn fixes(&self, key: &str) -> bool {
        self.is_complete || key.split('.').next().is_some_and(|section| self.sections.get(section).is_some())
    }

    /// Returns the effect of the sections that were not read. In the charts' own templates, these mostly insert other values, which are
    /// translated anyway.
    pub fn effect_of_rest(&self, chart: Chart) -> Option<KeyEffect> {
        let is_decisive = |(key, value): (&str, &str)| {
            let is_default =
                ["", "0", "0s"].contains(&value.trim()) || value.trim() == "false" && chart != Chart::Loki;
            DECISIVE_KEYS.contains(&key) && !is_default
        };
        if self.unread_lines.iter().filter_map(|line| line.trim().split_once(':')).any(is_decisive) {
            return Some(refused(
                "a section that sets tenants, TLS, retention or a bucket is a template or no valid YAML; replace the text by the \
                 configuration that `helm template` shows",
            ));
        }
        (!self.is_complete).then_some(ignored(
            "sections that are templates are not read; if you have changed them, replace the text by the configuration that \
             `helm template` shows",
        ))
    }
}

fn parse(text: &str) -> Option<Value> {
    config::yaml::parse(text).ok().filter(|file| file.is_object() && !text.contains("{{"))
}

/// Splits `text` into top-level sections. Each line comes with a flag that says whether it is inside a
/// template condition or loop.
fn top_level_sections(text: &str) -> Vec<Vec<(&str, bool)>> {
    let mut sections = Vec::<Vec<_>>::new();
    let mut depth = 0_usize;
    for line in text.lines() {
        if line.starts_with(|first: char| first.is_ascii_alphabetic()) {
            sections.push(Vec::new());
        }
        // A template action at the start of a line stands between sections, so it does not by itself make a section unreadable.
        let is_between = line.starts_with("{{") && !line.contains("indent") || line.trim().is_empty();
        if let Some(section) = sections.last_mut().filter(|_| !is_between) {
            section.push((line, depth > 0));
        }
        for action in line.split("{{").skip(1) {
            match action.trim_start_matches(['-', ' ']).split([' ', '-', '}', '(']).next() {
                Some("if" | "with" | "range") => depth += 1,
                Some("end") => depth = depth.saturating_sub(1),
                _ => {}
            }
        }
    }
    sections
}
