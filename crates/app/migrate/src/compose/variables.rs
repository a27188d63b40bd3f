//! Handles variables in Compose files and configuration files.
//!
//! Their values may be secrets, so the result must keep the variables instead of their values. During the
//! translation, each variable is replaced by a placeholder, which is a plain word such as
//! `trefoilvariable0x`.
//!
//! `keep_of_compose` and `keep_of_file` create the placeholders, and pass the variables on to the new
//! service. `resolve` turns a placeholder into its value, and `show` and `write` turn it back into `${NAME}`.

use super::notes::Notes;
use super::project::{self, change_texts};
use anyhow::{Context as _, Result};
use config::yaml::ToTree as _;
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Start of all placeholders.
const PLACEHOLDER: &str = "trefoilvariable";
/// A prefix that forces the YAML writer to quote a string. The value of a variable may contain characters that need quoting.
const NEEDS_QUOTES: &str = "#trefoilquotes";
/// Deepest nesting of defaults, as in `${A:-${B:-c}}`.
const DEPTH_MAX: usize = 16;

/// Prefixes of the environment variables that cloud and proxy clients read implicitly, without a key in the
/// configuration.
const IMPLICIT: [&str; 6] = ["AWS_", "AZURE_", "GOOGLE_", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"];

/// The variables of a project.
#[derive(Default)]
pub struct Variables {
    /// Values from `.env` and the process, with which Compose replaces its variables.
    values: BTreeMap<String, String>,
    /// The variables that have a placeholder. The number in a placeholder is the variable's index in this list.
    kept: Vec<Variable>,
    /// The `environment` of the new service.
    pub passed: Map<String, Value>,
    /// The `env_file` of the new service.
    pub env_files: Vec<Value>,
    /// The value of each variable that the new service gets, with the first service that had it.
    owners: BTreeMap<String, (String, String)>,
    conflicts: BTreeSet<String>,
}

struct Variable {
    name: String,
    /// The variable in the syntax of Trefoil's configuration.
    written: String,
    value: String,
}

/// The variables of one container.
#[derive(Default)]
pub struct Environment {
    service: String,
    values: BTreeMap<String, (String, Origin)>,
}

/// Where a container gets a variable from.
enum Origin {
    /// An entry of `environment`, with its value as it is written.
    Entry(Value),
    /// An entry of `env_file`.
    File(Value),
    /// The environment of this process, which is used for the container if there is no Compose file.
    Process,
}

impl Variables {
    pub fn new(directory: &Path, process: &BTreeMap<String, String>) -> Result<Self> {
        let mut variables = Self { values: process.clone(), ..Self::default() };
        for (name, value) in read_env_file(&directory.join(".env"))? {
            let value = variables.interpolate(&value);
            variables.values.entry(name).or_insert(value);
        }
        Ok(variables)
    }

    /// Replaces the variables in a `text` of a Compose file by their values.
    pub fn interpolate(&self, text: &str) -> String {
        interpolate(text, &self.values, 0, &mut |_, _, value| value)
    }

    /// Returns the variables of `service`, or those of this process if `service` is null. Implicitly read variables are passed on to the
    /// new service.
    pub fn environment(&mut self, name: &str, service: &Value, directory: &Path) -> Result<Environment> {
        let mut values = BTreeMap::new();
        if service.is_null() {
            values.extend(
                self.values.iter().map(|(name, value)| (name.clone(), (value.clone(), Origin::Process))),
            );
        }
        for entry in project::items(&service["env_file"]) {
            let path = self.interpolate(&project::text(entry.get("path").unwrap_or(entry)));
            let of_file = read_env_file(&directory.join(path))?.into_iter();
            values.extend(of_file.map(|(name, value)| (name, (value, Origin::File(entry.clone())))));
        }
        for (name, written) in project::entries(&service["environment"]) {
            let value = match &written {
                Value::Null => self.values.get(&name).cloned().unwrap_or_default(),
                written => self.interpolate(&project::text(written)),
            };
            values.insert(name, (value, Origin::Entry(written)));
        }
        let environment = Environment { service: name.to_owned(), values };
        for (variable, (value, origin)) in &environment.values {
            if IMPLICIT.iter().any(|start| variable.to_uppercase().starts_with(start)) {
                self.pass(name, variable, value, origin);
            }
        }
        Ok(environment)
    }

    /// Replaces the variables in a `text` of the Compose file by placeholders.
    pub fn keep_of_compose(&mut self, service: &str, text: &str) -> String {
        let values = self.values.clone();
        interpolate(text, &values, 0, &mut |name, written, value| {
            self.pass(service, name, &value, &Origin::Entry(written.into()));
            self.placeholder(name, format!("${{{name}}}"), value)
        })
    }

    /// Replaces the variables in the `text` of a configuration file by placeholders.
    pub fn keep_of_file(&mut self, environment: &Environment, text: &str) -> String {
        crate::variables::expand_with(text, |name, default| {
            let found = environment.values.get(name);
            if let Some((value, origin)) = found {
                self.pass(&environment.service, name, value, origin);
            }
            let value = found.map(|(value, _)| value.as_str()).filter(|value| !value.is_empty());
            let written =
                if default.is_empty() { format!("${{{name}}}") } else { format!("${{{name}:-{default}}}") };
            Some(self.placeholder(name, written, value.unwrap_or(default).to_owned()))
        })
    }

    fn placeholder(&mut self, name: &str, written: String, value: String) -> String {
        let known = self.kept.iter().position(|kept| kept.written == written && kept.value == value);
        placeholder(known.unwrap_or_else(|| {
            self.kept.push(Variable { name: name.to_owned(), written, value });
            self.kept.len() - 1
        }))
    }

    /// Gives the variable `name` of `service` to the new service.
    fn pass(&mut self, service: &str, name: &str, value: &str, origin: &Origin) {
        let (first, owner) =
            self.owners.entry(name.to_owned()).or_insert((value.to_owned(), service.to_owned()));
        let mut differs = first != value;
        match origin {
            Origin::Entry(written) => {
                // Two values that are both unknown here may still differ where the project runs.
                differs |= self.passed.entry(name).or_insert(written.clone()) != written && value.is_empty();
            }
            Origin::File(entry) if !self.env_files.contains(entry) => self.env_files.push(entry.clone()),
            Origin::File(_) | Origin::Process => {}
        }
        if differs {
            self.conflicts.insert(format!(
                "the variable {name} has different values in {owner} and {service}; rename one"
            ));
        }
    }

    /// Replaces the placeholders in `text` by the values of their variables.
    pub fn resolve(&self, text: &str) -> String {
        self.replace(text, |kept| &kept.value)
    }

    /// Returns `settings` with the values of all variables.
    pub fn resolved(&self, settings: &Value) -> Value {
        let mut settings = settings.clone();
        change_texts(&mut settings, &mut |text| self.resolve(text));
        settings
    }

    /// Replaces the placeholders in `text` by their variables.
    pub fn show(&self, text: &str) -> String {
        self.replace(text, |kept| &kept.written)
    }

    fn replace(&self, text: &str, by: fn(&Variable) -> &String) -> String {
        let mut parts = text.split(PLACEHOLDER);
        let mut replaced = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let found = part
                .split_once('x')
                .and_then(|(at, rest)| Some((self.kept.get(at.parse::<usize>().ok()?)?, rest)));
            replaced.extend(found.map_or([PLACEHOLDER, part], |(kept, rest)| [by(kept), rest]));
        }
        replaced
    }

    /// Writes `settings` as YAML, and returns whether they contain variables. If they do, other dollar signs are escaped.
    pub fn write(&self, settings: &Value) -> Result<(String, bool)> {
        let mut settings = settings.clone();
        change_texts(&mut settings, &mut |text| {
            if text.contains(PLACEHOLDER) { format!("{NEEDS_QUOTES}{text}") } else { text.to_owned() }
        });
        let text = settings.to_tree()?.to_yaml_without_blocks()?;
        if !text.contains(PLACEHOLDER) {
            return Ok((text, false));
        }
        Ok((self.show(&text.replace('$', "$$").replace(NEEDS_QUOTES, "")), true))
    }

    /// Reports the variables of a replaced service that the new service does not get. They may have an effect without a configuration key,
    /// as `TZ` does.
    pub fn report_dropped(&self, environment: &Environment, notes: &mut Notes) {
        let dropped = environment.values.iter().filter(|(name, (_, origin))| match origin {
            Origin::Entry(_) => !self.passed.contains_key(*name),
            Origin::File(entry) => !self.env_files.contains(entry),
            Origin::Process => false,
        });
        let names = Vec::from_iter(dropped.map(|(name, _)| name.as_str())).join(", ");
        if !names.is_empty() {
            notes.attention.push(format!(
                "{}: no setting names the variables {names}, so the new service does not get them; add those that it needs",
                environment.service
            ));
        }
    }

    /// Reports the variables that conflict or have no value.
    pub fn report(&self, notes: &mut Notes) {
        notes.refusals.extend(self.conflicts.iter().cloned());
        let unset = self.kept.iter().filter(|kept| kept.value.is_empty()).map(|kept| kept.name.as_str());
        let unset = unset.collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>().join(", ");
        if !unset.is_empty() {
            notes.attention.push(format!(
                "these variables have no value here, so the check took them as empty: {unset}"
            ));
        }
    }
}

fn placeholder(number: usize) -> String {
    format!("{PLACEHOLDER}{number}x")
}

/// Reads the lines `NAME=VALUE` of a file. Such files are often missing from a checkout, and then have no variables.
fn read_env_file(path: &Path) -> Result<Vec<(String, String)>> {
    if !path.is_file() {
        return Ok(Vec::new());
    }
    let text = base::text_file::read(path).with_context(|| format!("cannot read {}", path.display()))?;
    let entry = |line: &str| {
        let (name, value) = line.trim_start_matches("export ").split_once('=')?;
        let value = value.trim();
        let quoted = ['"', '\''].into_iter().find_map(|quote| value.strip_prefix(quote)?.rsplit_once(quote));
        let (value, _) = quoted.or_else(|| value.split_once(" #")).unwrap_or((value, ""));
        Some((name.trim().to_owned(), value.trim_end().to_owned()))
    };
    Ok(text.lines().map(str::trim).filter(|line| !line.starts_with('#')).filter_map(entry).collect())
}

/// A callback that takes a variable's name, its text as written, and its value, and returns the replacement text.
type Replacer<'a> = &'a mut dyn FnMut(&str, &str, String) -> String;

/// Replaces the variables in `text`, which has the syntax of Compose: `$NAME`, `${NAME}`, `${NAME:-default}`
/// and `${NAME:+alternative}`. With the colon, an empty value counts as unset. `$$` is a dollar sign.
fn interpolate(text: &str, values: &BTreeMap<String, String>, depth: usize, replace: Replacer<'_>) -> String {
    let name_length =
        |text: &str| text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len());
    let mut replaced = String::new();
    let mut rest = text;
    while let Some(at) = rest.find('$') {
        replaced.push_str(&rest[..at]);
        rest = &rest[at..];
        // `inner` is the reference without `$` and braces, and `length` is its whole length.
        let (inner, length) = match rest.strip_prefix("${").map(closing_brace) {
            Some(Some(end)) => (&rest[2..2 + end], end + 3),
            Some(None) => break,
            None => (&rest[1..=name_length(&rest[1..])], name_length(&rest[1..]) + 1),
        };
        let (name, modifier) = inner.split_at(name_length(inner));
        if name.is_empty() || name.starts_with(|c: char| c.is_ascii_digit()) {
            replaced.push('$');
            rest = rest.strip_prefix("$$").unwrap_or(&rest[1..]);
            continue;
        }
        let value = values.get(name).filter(|value| !(modifier.starts_with(':') && value.is_empty()));
        let value = match (modifier.trim_start_matches(':').split_at_checked(1), value) {
            (Some(("-", other)), None) | (Some(("+", other)), Some(_)) if depth < DEPTH_MAX => {
                interpolate(other, values, depth + 1, &mut |_, _, value| value)
            }
            (_, value) => value.cloned().unwrap_or_default(),
        };
        replaced.push_str(&replace(name, &rest[..length], value));
        rest = &rest[length..];
    }
    replaced + rest
}

/// Returns the position in `text` of the brace that closes the one opened just before `text`.
fn closing_brace(text: &str) -> Option<usize> {
    let mut depth = 1_usize;
    text.find(|c| {
        match c {
            '{' => depth += 1,
            '}' => depth -= 1,
            _ => {}
        }
        depth == 0
    })
}
