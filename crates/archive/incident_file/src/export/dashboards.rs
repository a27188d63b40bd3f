//! Dashboards that belong to an incident.

use crate::Document;
use redact::Redactor;
use serde_json::Value;
use std::collections::HashSet;

/// Label names that indicate that a dashboard can select any service.
const SERVICE_WORDS: [&str; 2] = ["service_name", "resource.service.name"];

/// Selects the dashboards that contain one of `words` (all of them if `words` is `None`), plus their ancestor folders. Each input document
/// comes with the name of its folder.
pub fn choose(
    documents: Vec<(Document, Option<String>)>,
    words: Option<HashSet<String>>,
    redactor: Option<&Redactor>,
) -> Vec<Document> {
    let is_wanted =
        |dashboard: &Document| words.as_ref().is_none_or(|words| has_word(&dashboard.content, words));
    let mut chosen = HashSet::new();
    for entry in documents.iter().filter(|(one, _)| one.name.starts_with("board/") && is_wanted(one)) {
        // Add the dashboard and its ancestor folders, and stop at a folder that is already chosen.
        let mut next = Some(entry);
        while let Some((_, folder)) = next.filter(|(one, _)| chosen.insert(one.name.clone())) {
            next = documents.iter().find(|(one, _)| Some(&one.name) == folder.as_ref());
        }
    }
    let documents = documents.into_iter().filter(|(one, _)| chosen.contains(&one.name));
    let cleaned = documents.filter_map(|(Document { name, content }, _)| {
        let Some(redactor) = redactor else { return Some(Document { name, content }) };
        // A document that is no JSON cannot be shown, nor be searched for secrets.
        let mut value: Value = serde_json::from_slice(&content).ok()?;
        redactor.json("", &mut value);
        Some(Document { name, content: value.to_string().into() })
    });
    cleaned.collect()
}

fn has_word(dashboard: &[u8], words: &HashSet<String>) -> bool {
    let text = String::from_utf8_lossy(dashboard).replace("\\n", " ");
    let is_part = |c: char| c.is_alphanumeric() || matches!(c, '_' | '-' | '.' | ':');
    text.split(|c| !is_part(c)).any(|word| words.contains(word) || SERVICE_WORDS.contains(&word))
}
