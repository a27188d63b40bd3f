//! The Compose files of a project, and the short and long forms of their values. Variables are left as they are written.

use crate::kind::FileKind;
use crate::product::Product;
use crate::{public, tree};
use anyhow::{Context as _, Result, anyhow, bail};
use serde_json::{Map, Value};
use std::path::{Path, PathBuf};

/// The lists of a service that a later file appends to. A later file replaces all other lists.
const GROWING_LISTS: [&str; 7] =
    ["volumes", "ports", "configs", "secrets", "env_file", "extra_hosts", "links"];
/// Keys of a service that are either a list or a map.
const MAPS: [&str; 3] = ["environment", "networks", "depends_on"];

/// The files that the user has named.
pub struct Project {
    /// The directory against which relative paths are resolved.
    pub directory: PathBuf,
    /// Whether the files are Compose files, and not configurations of the products.
    pub is_compose: bool,
    /// Absolute paths of the files.
    pub paths: Vec<PathBuf>,
    /// The merged Compose files.
    pub file: Value,
    /// Product of each file, unless they are Compose files.
    pub products: Vec<Product>,
}

impl Project {
    pub fn read(files: &[PathBuf]) -> Result<Self> {
        let paths = files.iter().map(std::path::absolute).collect::<Result<Vec<_>, _>>()?;
        let mut file = tree::empty();
        let mut products = Vec::new();
        for path in &paths {
            let text =
                base::text_file::read(path).with_context(|| format!("cannot read {}", path.display()))?;
            // A configuration file may have a variable in a position where YAML allows no braces.
            let keys = parse(&text, path)
                .or_else(|_| parse(&crate::variables::expand_with(&text, |_, _| None), path))?;
            match FileKind::of(&keys) {
                _ if keys.get("services").is_some() && has_merge_tag(&text) => bail!(
                    "{} has !reset or !override, which are not applied here; save the output of `docker compose config \
                     --no-interpolate`, and name that file",
                    path.display()
                ),
                _ if keys.get("services").is_some() => add_file(&mut file, keys),
                FileKind::Server(product) => products.push(product_of(product, &keys)),
                other => bail!("{} is {other}", path.display()),
            }
        }
        let is_compose = products.is_empty();
        if !is_compose && products.len() < paths.len() {
            bail!("name either Compose files or configuration files, not both");
        }
        let first = paths.first().and_then(|path| path.parent()).filter(|_| is_compose);
        let directory = first.map_or_else(std::env::current_dir, |first| Ok(first.to_owned()))?;
        Ok(Self { directory, is_compose, paths, file, products })
    }

    /// The services with their names.
    pub fn services(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.file["services"].as_object().into_iter().flatten()
    }
}

/// A Loki or Prometheus file may contain only keys that Trefoil also has, and is then detected as Trefoil's. This corrects the guess.
fn product_of(product: Product, keys: &Value) -> Product {
    match product {
        Product::Trefoil if keys.get("rule_files").or(keys.get("alerting")).is_some() => Product::Prometheus,
        Product::Trefoil => Product::Loki,
        other => other,
    }
}

/// Parses the YAML `text` of the file at `path`.
pub fn parse(text: &str, path: &Path) -> Result<Value> {
    let keys = config::yaml::parse(text)
        .map_err(|error| anyhow!("{} is not valid YAML: {}", path.display(), public::syntax_error(&error)))?;
    match keys {
        Value::Null => Ok(tree::empty()),
        Value::Object(_) => Ok(keys),
        _ => bail!("{} must contain a map of sections", path.display()),
    }
}

/// Whether `text` has a tag that removes what an earlier file has set, such as a published port. The parser drops tags.
fn has_merge_tag(text: &str) -> bool {
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    lines.flat_map(str::split_whitespace).any(|word| ["!reset", "!override"].contains(&word))
}

/// Merges a further Compose file into `merged`.
fn add_file(merged: &mut Value, mut file: Value) {
    for (name, service) in file["services"].as_object_mut().into_iter().flatten() {
        let Some(service) = service.as_object_mut() else { continue };
        for (key, value) in service {
            if MAPS.contains(&key.as_str()) {
                *value = entries(value).into();
            } else if GROWING_LISTS.contains(&key.as_str()) && !value.is_object() {
                *value = items(&merged["services"][name][key]).iter().chain(items(value)).cloned().collect();
            }
        }
    }
    merge_keeping_nulls(merged, file);
}

/// Merges like [`tree::merge`], for maps in which a key without a value has a meaning.
fn merge_keeping_nulls(base: &mut Value, over: Value) {
    match (base, over) {
        (Value::Object(base), Value::Object(over)) => {
            for (key, value) in over {
                merge_keeping_nulls(base.entry(key).or_insert(Value::Null), value);
            }
        }
        (Value::Object(_), Value::Null) => {}
        (base, over) => *base = over,
    }
}

/// The items of a list. A single value is a list of one.
pub fn items(value: &Value) -> &[Value] {
    match value {
        Value::Array(items) => items,
        Value::Null => &[],
        single => std::slice::from_ref(single),
    }
}

/// The entries of a map, or of a list of `NAME` and `NAME=VALUE`.
pub fn entries(value: &Value) -> Map<String, Value> {
    let entry = |item: &Value| match text(item).split_once('=') {
        Some((name, value)) => (name.to_owned(), value.into()),
        None => (text(item), Value::Null),
    };
    value.as_object().cloned().unwrap_or_else(|| items(value).iter().map(entry).collect())
}

/// A scalar as it is written; empty for null.
pub fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

/// All texts in `value`, at any depth.
pub fn texts(value: &Value) -> Vec<&str> {
    match value {
        Value::String(text) => vec![text],
        Value::Array(items) => items.iter().flat_map(texts).collect(),
        Value::Object(keys) => keys.values().flat_map(texts).collect(),
        _ => Vec::new(),
    }
}

/// Applies `change` to all texts in `value`, at any depth.
pub fn change_texts(value: &mut Value, change: &mut dyn FnMut(&str) -> String) {
    match value {
        Value::String(text) => *text = change(text),
        Value::Array(items) => items.iter_mut().for_each(|item| change_texts(item, change)),
        Value::Object(keys) => keys.values_mut().for_each(|item| change_texts(item, change)),
        _ => {}
    }
}

/// Splits the short form of a port or volume at its colons, except those in variables and IPv6 addresses.
pub fn fields(text: &str) -> Vec<&str> {
    let mut depth = 0_usize;
    let is_separator = |c| {
        match c {
            '{' | '[' => depth += 1,
            '}' | ']' => depth = depth.saturating_sub(1),
            _ => {}
        }
        c == ':' && depth == 0
    };
    text.split(is_separator).collect()
}
