//! The reference page of all keys.

use crate::Config;
use base::setting::Setting;
use serde_json::Value;
use std::collections::HashMap;
use std::fmt::Write as _;

const INTRODUCTION: &str = "\
# Configuration

Every key with its default. This page is generated from the declarations by `trefoil config --reference`.

Durations are written as `1h30m`, sizes as `256KB` (1 KB is 1024 bytes). An empty default means that the key is not set.
";

/// Every key with its default and meaning, as Markdown.
pub fn reference_page() -> String {
    let defaults = Config::default_keys();
    let mut page = Page { text: INTRODUCTION.to_owned(), paths: HashMap::new() };
    page.add_section("", Config::SETTINGS, &defaults);
    page.text
}

struct Page {
    text: String,
    /// Path of each section on the page by its type. A type that stands at several places is described once.
    paths: HashMap<&'static str, String>,
}

impl Page {
    /// Adds a table of `settings` and then the sections among them.
    fn add_section(&mut self, path: &str, settings: &[Setting], defaults: &Value) {
        let title = if path.is_empty() { "Top level" } else { path };
        // Writing to a string cannot fail.
        let _ = write!(self.text, "\n## {title}\n\n| key | default | meaning |\n|---|---|---|\n");
        let mut sections = Vec::new();
        for setting in settings {
            // Fields that are not in the file have no key.
            let name = setting.name.trim_start_matches("r#");
            let Some(default) = defaults.get(name) else { continue };
            let mut meaning =
                setting.doc.split_whitespace().collect::<Vec<_>>().join(" ").replace('|', "\\|");
            if let Some(section) =
                setting.section.or_else(|| client_section(name).filter(|_| default.is_object()))
            {
                let path = if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") };
                match self.paths.get(section.type_name) {
                    Some(described) => {
                        let _ = write!(meaning, " Same keys as `{described}`.");
                    }
                    None => {
                        self.paths.insert(section.type_name, path.clone());
                        sections.push((path, section.settings, default));
                    }
                }
            }
            let _ = writeln!(self.text, "| `{name}` | {} | {meaning} |", default_text(default));
        }
        for (path, settings, defaults) in sections {
            self.add_section(&path, settings, defaults);
        }
    }
}

/// Returns the keys below the HTTP client option `name`. These options are declared with a default, so `settings!` does not
/// describe them as sections.
fn client_section(name: &str) -> Option<base::setting::Section> {
    use crate::client::{AuthorizationConfig, BasicAuthConfig, TlsClientConfig};
    let (type_name, settings) = match name {
        "basic_auth" => ("BasicAuthConfig", BasicAuthConfig::SETTINGS),
        "authorization" => ("AuthorizationConfig", AuthorizationConfig::SETTINGS),
        "tls_config" => ("TlsClientConfig", TlsClientConfig::SETTINGS),
        _ => return None,
    };
    Some(base::setting::Section { type_name, settings })
}

fn default_text(default: &Value) -> String {
    match default {
        Value::Object(_) | Value::Null => String::new(),
        Value::String(text) if text.is_empty() => String::new(),
        Value::String(text) => format!("`{text}`"),
        other => format!("`{other}`"),
    }
}

#[cfg(test)]
mod tests;
