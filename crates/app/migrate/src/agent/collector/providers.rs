//! Resolves the references in an OpenTelemetry Collector file: `${env:NAME}`, `${NAME}`, `${file:PATH}` and
//! `${yaml:TEXT}`.
//!
//! They are replaced before the translation, in one pass. `$$` is a dollar sign, and the value of a variable is never searched again.

use anyhow::{Context as _, Result, bail};
use serde_json::Value;
use std::collections::BTreeSet;

/// Maximum depth of nested file includes.
const DEPTH_MAX: usize = 8;
/// Maximum number of files that one configuration may include.
const FILES_MAX: usize = 1000;

/// Replaces the references in one file.
pub struct Providers<'e> {
    environment: &'e dyn Fn(&str) -> Option<String>,
    hides_values: bool,
    files_read: usize,
    /// Whether the file has any reference.
    pub has_references: bool,
    /// Variables that have neither a value nor a default.
    pub unset: BTreeSet<String>,
    /// Variables whose values contain references that the Collector would expand in turn.
    pub with_references: BTreeSet<String>,
}

impl<'e> Providers<'e> {
    /// Providers for a file that is run.
    pub fn new(environment: &'e dyn Fn(&str) -> Option<String>) -> Self {
        Self {
            environment,
            hides_values: false,
            files_read: 0,
            has_references: false,
            unset: BTreeSet::new(),
            with_references: BTreeSet::new(),
        }
    }

    /// Creates providers for a file that will be printed. Variables are kept, in the agent's syntax, unless the translation needs their
    /// values.
    pub fn hiding(environment: &'e dyn Fn(&str) -> Option<String>) -> Self {
        Self { hides_values: true, ..Self::new(environment) }
    }

    /// Returns `file` with its references replaced.
    ///
    /// # Errors
    /// Files that cannot be read, and providers that the agent does not have.
    pub fn resolve(&mut self, file: &Value) -> Result<Value> {
        self.value(file, "", 0)
    }

    fn value(&mut self, value: &Value, path: &str, depth: usize) -> Result<Value> {
        match value {
            Value::Array(items) => items.iter().map(|item| self.value(item, path, depth)).collect(),
            Value::Object(entries) => entries
                .iter()
                .map(|(key, entry)| {
                    Ok((key.clone(), self.value(entry, &crate::tree::joined(path, key), depth)?))
                })
                .collect(),
            Value::String(text) => self.text(text, path, depth),
            other => Ok(other.clone()),
        }
    }

    /// Replaces the references in `text`, which is the value of the key at the dotted `path`. If the whole
    /// text is one reference (`is_alone`), the result may be a number, a boolean, a list or a section.
    fn text(&mut self, text: &str, path: &str, depth: usize) -> Result<Value> {
        let mut done = String::new();
        let mut rest = text;
        while let Some((before, after)) = rest.split_once('$') {
            done += before;
            let Some((reference, after)) = reference(after) else {
                // This `$` begins no reference. A file for printing keeps it escaped as `$$`.
                done += if self.hides_values { "$$" } else { "$" };
                rest = after.strip_prefix('$').unwrap_or(after);
                continue;
            };
            self.has_references = true;
            let is_alone = reference.len() + 3 == text.len();
            let value = match reference.split_once(':').filter(|(name, place)| is_provider(name, place)) {
                Some(("file", file)) => self.file(file, is_alone, path, depth)?,
                Some(("yaml", text)) => typed(text, is_alone),
                Some((provider, _)) if provider != "env" => {
                    bail!(
                        "${{{provider}:…}}: the agent has the providers env, file and yaml; write the value into one of these"
                    )
                }
                named => {
                    let variable = named.map_or(reference, |(_, variable)| variable);
                    let value = self.variable(variable)?;
                    if is_alone && value.is_empty() && is_switch(path) {
                        return Ok(Value::Bool(false));
                    }
                    let is_hidden = self.hides_values && !is_needed(path, &value, after.is_empty());
                    if is_hidden {
                        format!("${{{variable}}}").into()
                    } else {
                        typed(&value, is_alone && !is_text(path))
                    }
                }
            };
            match value {
                Value::String(value) => done += &value,
                other if is_alone => return Ok(other),
                _ => bail!("${{{reference}}} is a section or a list, and cannot be a part of a text"),
            }
            rest = after;
        }
        Ok((done + rest).into())
    }

    /// Returns the value of `NAME`, `NAME:-default` or `NAME:default`. An unset variable without a default is
    /// empty.
    fn variable(&mut self, variable: &str) -> Result<String> {
        if variable.contains("${") {
            bail!(
                "a variable stands inside another one; the agent replaces variables once, so write a fixed name and default"
            );
        }
        let (name, default) =
            variable.split_once(':').map_or((variable, None), |(name, rest)| (name, Some(rest)));
        let default = default.map(|default| default.strip_prefix('-').unwrap_or(default).to_owned());
        let value = (self.environment)(name).or(default).unwrap_or_else(|| {
            self.unset.insert(name.to_owned());
            String::new()
        });
        if value.contains("$$") || value.contains("${") {
            self.with_references.insert(name.to_owned());
        }
        Ok(value)
    }

    fn file(&mut self, file: &str, is_alone: bool, path: &str, depth: usize) -> Result<Value> {
        self.files_read += 1;
        if depth >= DEPTH_MAX || self.files_read > FILES_MAX {
            bail!(
                "${{file:{file}}}: more than {DEPTH_MAX} files follow each other, or more than {FILES_MAX} are included"
            );
        }
        let content = base::text_file::read(std::path::Path::new(file))
            .with_context(|| format!("cannot read ${{file:{file}}}"))?;
        match typed(content.trim_end_matches(['\r', '\n']), is_alone && !is_text(path)) {
            Value::String(text) if self.hides_values && !is_needed(path, &text, true) => {
                Ok(format!("<content of {file}>").into())
            }
            value => self.value(&value, path, depth + 1),
        }
    }
}

/// Splits `{REFERENCE}REST`. A numbered regex capture group, such as `${1}`, is not a reference.
fn reference(text: &str) -> Option<(&str, &str)> {
    /// Limits the search for the closing brace, which keeps the time linear.
    const LENGTH_MAX: usize = 4096;
    let text =
        text.strip_prefix('{').filter(|text| !text.starts_with(|first: char| first.is_ascii_digit()))?;
    let end = text.bytes().take(LENGTH_MAX).position(|byte| byte == b'}')?;
    Some((&text[..end], &text[end + 1..]))
}

/// Whether `${name:place}` names a provider. `${NAME:-default}` and `${NAME:default}` are variables.
fn is_provider(name: &str, place: &str) -> bool {
    name.starts_with(|first: char| first.is_ascii_lowercase())
        && !name.contains('_')
        && !place.starts_with('-')
}

/// Parses a value as YAML if the reference was the entire string. A scalar such as `0123` is kept as it was written.
fn typed(text: &str, is_alone: bool) -> Value {
    let is_kept = |value: &Value| match value {
        Value::Object(_) | Value::Array(_) => true,
        Value::Bool(_) | Value::Number(_) => {
            serde_json::to_string(value).is_ok_and(|written| written == text)
        }
        _ => false,
    };
    is_alone.then(|| config::yaml::parse(text).ok().filter(is_kept)).flatten().unwrap_or_else(|| text.into())
}

/// Whether the key at `path` takes a boolean. The Collector reads an empty variable there as `false`.
fn is_switch(path: &str) -> bool {
    const ENDINGS: &[&str] = &[".include_metadata", ".tls.insecure", ".tls.insecure_skip_verify"];
    ENDINGS.iter().any(|ending| path.ends_with(ending))
}

/// Whether the key at `path` takes a text, even one that looks like a YAML list or section.
fn is_text(path: &str) -> bool {
    const ENDINGS: &[&str] =
        &["password", "username", "token", "secret", "credentials", "regex", "pattern", "inline"];
    path.contains(".headers.") || ENDINGS.iter().any(|ending| path.ends_with(ending))
}

/// Whether the translation needs the real value at `path`, even in a file for printing. Such values are not
/// secrets: component names, limits, switches and ports. `ends_text` says that nothing follows the reference
/// in its string.
fn is_needed(path: &str, value: &str, ends_text: bool) -> bool {
    let is_address = !path.starts_with("exporters.")
        && [".endpoint", ".listen_address"].iter().any(|key| path.ends_with(key));
    ["service.", "processors.memory_limiter"].iter().any(|start| path.starts_with(start))
        || ["true", "false"].contains(&value)
        || (is_address && ends_text && !value.contains(['@', '/']))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn environment(name: &str) -> Option<String> {
        let all = [("A", "x$$${B}"), ("PORT", "4000"), ("LIST", "[a, b]"), ("EMPTY", "")];
        all.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
    }

    #[test]
    fn variables_are_replaced_once() {
        let mut providers = Providers::new(&environment);
        for (text, expected) in [
            ("pa$$word${env:A}", json!("pa$wordx$$${B}")),
            ("$${bank} ${1} $1 $A $${file:/none} ${", json!("${bank} ${1} $1 $A ${file:/none} ${")),
            ("$$${PORT}", json!("$4000")),
            ("${env:PORT}", json!(4000)),
            ("${LIST}", json!(["a", "b"])),
            ("${env:C:-c}${C:d}${env:EMPTY:-e}${env:D}", json!("cd")),
        ] {
            assert_eq!(providers.resolve(&text.into()).unwrap(), expected, "{text}");
        }
        assert_eq!(providers.unset, BTreeSet::from(["D".to_owned()]));
        assert_eq!(providers.resolve(&json!({"password": "${LIST}"})).unwrap()["password"], "[a, b]");
    }

    #[test]
    fn an_unset_switch_is_off() {
        let file = json!({"otlp": {"tls": {"insecure": "${env:UNSET}", "ca_file": "${env:UNSET}"}}});
        let resolved = Providers::new(&environment).resolve(&file).unwrap();
        assert_eq!(resolved["otlp"]["tls"], json!({"insecure": false, "ca_file": ""}));
    }

    #[test]
    fn a_printed_file_has_ports_but_no_secrets() {
        let file = json!({"receivers": {"endpoint": "${env:A}:${env:PORT}", "password": "$$${env:PORT}"}});
        let shown = Providers::hiding(&environment).resolve(&file).unwrap();
        assert_eq!(shown["receivers"], json!({"endpoint": "${A}:4000", "password": "$$${PORT}"}));
    }

    #[test]
    fn files_are_included_as_sections_or_texts_and_other_providers_are_named() {
        let folder = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| {
            std::fs::write(folder.path().join(name), text).unwrap();
            format!("${{file:{}}}", folder.path().join(name).display())
        };
        let token = file("token", "0123\n");
        let section = file("section", &format!("a: {{header: 'Bearer {token}'}}"));
        let value = json!({"exporters": section, "key": token});
        assert_eq!(
            Providers::new(&environment).resolve(&value).unwrap(),
            json!({"exporters": {"a": {"header": "Bearer 0123"}}, "key": "0123"})
        );
        assert!(!Providers::hiding(&environment).resolve(&value).unwrap().to_string().contains("0123"));
        let circle = file("circle", &file("circle", ""));
        for (text, named) in
            [("${http://a/b}", "${http:"), ("${file:/none}", "/none"), (&circle, "follow each other")]
        {
            let error = Providers::new(&environment).resolve(&text.into()).unwrap_err().to_string();
            assert!(error.contains(named), "{error}");
        }
    }
}
