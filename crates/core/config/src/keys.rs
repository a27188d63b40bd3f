//! A tree of settings that tracks which keys were read (taken), so that code that translates another
//! program's configuration cannot silently drop a key.
//!
//! Reading never fails. A value of the wrong type, a rejected key and a key that nobody took are all reported together at the end, by
//! [`Keys::findings`] or [`Keys::finish`] of the root. Clones and sections share their state with the root.

use base::{Error, Result};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use std::cell::{Cell, OnceCell, RefCell};
use std::rc::Rc;

/// Keys that may have no effect, each with the reason. A dotted path leads into a section.
pub type Harmless = &'static [(&'static str, &'static str)];

/// The reason that is given for a key that nobody took.
pub const UNKNOWN: &str = "the agent does not have this key; check its spelling, or remove it";

/// A section, list or single value of a configuration.
#[derive(Clone, Debug, Default)]
pub struct Keys(Rc<Node>);

#[derive(Debug, Default)]
struct Node {
    path: String,
    value: Value,
    /// Set when the section or list is opened. From then on, each child has to be taken individually.
    children: OnceCell<Vec<(String, Keys)>>,
    is_taken: Cell<bool>,
    /// The findings so far. All nodes of a tree share them, including the nodes that represent an absent section.
    noted: Rc<RefCell<Vec<Finding>>>,
}

/// A key that does not have the effect that its file expects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// Path from the root, such as `operators[2].regex`.
    pub path: String,
    /// Consequence for the configuration.
    pub verdict: Verdict,
}

/// The consequence of a [`Finding`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// A table lists the key as harmless, with this reason.
    Harmless(&'static str),
    /// The key or its value cannot be used, for this reason.
    Refused(String),
    /// Nobody took the key.
    Unknown,
}

impl Keys {
    /// Makes the root of a tree. `path` stands before all paths in findings, and may be empty.
    pub fn new(path: &str, value: &Value) -> Self {
        Self(Rc::new(Node { path: path.to_owned(), value: value.clone(), ..Node::default() }))
    }

    /// The path of this section in findings.
    pub fn path(&self) -> &str {
        &self.0.path
    }

    /// Returns the value without taking it, for decisions about its form.
    pub fn peek(&self) -> &Value {
        &self.0.value
    }

    /// Whether the section has `key`, even without a value, as in `protocols: {grpc: }`. This does not take it.
    pub fn has(&self, key: &str) -> bool {
        self.0.value.get(key).is_some()
    }

    /// Returns the value at `key` without taking or opening it. An absent one is null. Dots in `key` have no special meaning.
    pub fn child(&self, key: &str) -> Self {
        let found = self.open_section().iter().find(|(name, _)| name == key);
        found.map_or_else(|| self.below(self.path_of(key), Value::Null), |(_, child)| child.clone())
    }

    /// Opens the section `key`, whose keys then have to be taken one by one. An absent section is empty.
    pub fn section(&self, key: &str) -> Self {
        let section = self.child(key);
        section.open_section();
        section
    }

    /// Opens the list `key`, and returns its items. A single value counts as a list of one item, like a block
    /// that appears only once in an Alloy configuration.
    pub fn items(&self, key: &str) -> Vec<Self> {
        let list = self.child(key);
        match list.peek() {
            Value::Null | Value::Array(_) => list.open().iter().map(|(_, item)| item.clone()).collect(),
            _ => vec![list],
        }
    }

    /// Returns all keys of a section whose names the user chooses, without taking them.
    pub fn entries(&self) -> Vec<(String, Self)> {
        self.open_section().to_vec()
    }

    /// Takes this value with everything below it. The caller must reject any unknown keys in it.
    pub fn take_all(&self) -> Value {
        self.0.is_taken.set(true);
        self.0.value.clone()
    }

    /// Takes the keys of this section that nobody has taken or opened. The caller must reject any unknown
    /// keys in them.
    pub fn take_rest(&self) -> Map<String, Value> {
        let rest = self.open_section().iter().filter(|(_, child)| child.is_untouched());
        rest.map(|(key, child)| (key.clone(), child.take_all())).collect()
    }

    /// Takes the value at `key`; `None` if it is absent or null. The caller must reject any unknown keys in
    /// it.
    pub fn take(&self, key: &str) -> Option<Value> {
        Some(self.child(key).take_all()).filter(|value| !value.is_null())
    }

    /// Takes the value at `key` as a `T`. A value of another type is rejected.
    pub fn read<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        crate::yaml::read(self.take(key)?).map_err(|error| self.refuse(key, &error.to_string())).ok()
    }

    /// Takes the text at `key`.
    pub fn text(&self, key: &str) -> Option<String> {
        self.read(key)
    }

    /// Takes the list of texts at `key`, which is empty if the key is absent.
    pub fn texts(&self, key: &str) -> Vec<String> {
        self.read(key).unwrap_or_default()
    }

    /// Takes the boolean at `key`.
    pub fn flag(&self, key: &str) -> Option<bool> {
        self.read(key)
    }

    /// Takes the `keys` that are present. `old=new` gives a key another name in the result.
    pub fn renamed(&self, keys: &[&str]) -> Map<String, Value> {
        let pair = |key: &&str| {
            let (old, new) = key.split_once('=').unwrap_or((key, key));
            Some((new.to_owned(), self.take(old)?))
        };
        keys.iter().filter_map(pair).collect()
    }

    /// Takes `key`, and rejects it with `reason` unless it is absent or has the one value that is supported.
    pub fn only(&self, key: &str, supported: &Value, reason: &str) {
        // YAML leaves the type of a scalar open until it is read.
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let is_same = |value: &Value| match supported {
            Value::Bool(flag) => crate::yaml::read::<bool>(value.clone()).is_ok_and(|value| value == *flag),
            _ => text(value) == text(supported),
        };
        if self.take(key).is_some_and(|value| !is_same(&value)) {
            self.refuse(key, reason);
        }
    }

    /// Rejects `key`, whether it is present or not. An empty key rejects this whole section.
    pub fn refuse(&self, key: &str, reason: &str) {
        let refused = if key.is_empty() { self.clone() } else { self.child(key) };
        refused.note(Verdict::Refused(reason.to_owned()));
    }

    /// Accepts the keys of `table` that nobody has taken or opened, with everything below them.
    pub fn allow(&self, table: Harmless) {
        for (path, reason) in table {
            let step = |section: Self, key: &str| section.has(key).then(|| section.child(key));
            if let Some(found) = path.split('.').try_fold(self.clone(), step).filter(Self::is_untouched) {
                found.note(Verdict::Harmless(reason));
            }
        }
    }

    /// Returns the rejected and harmless keys of the whole tree, and the keys below this section that nobody took.
    pub fn findings(&self) -> Vec<Finding> {
        if self.0.value.is_object() || self.0.value.is_null() {
            self.open();
        }
        let mut findings = self.0.noted.borrow().clone();
        self.add_unknown(&mut findings);
        findings
    }

    /// Fails if a key is rejected or unknown.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with one line for each such key.
    pub fn finish(&self) -> Result<()> {
        let line = |Finding { path, verdict }| match verdict {
            Verdict::Harmless(_) => None,
            Verdict::Refused(reason) if path.is_empty() => Some(reason),
            Verdict::Refused(reason) => Some(format!("{path}: {reason}")),
            Verdict::Unknown => Some(format!("{path}: {UNKNOWN}")),
        };
        let lines: Vec<String> = self.findings().into_iter().filter_map(line).collect();
        if lines.is_empty() { Ok(()) } else { Err(Error::invalid(lines.join("\n"))) }
    }

    fn add_unknown(&self, findings: &mut Vec<Finding>) {
        match self.0.children.get() {
            _ if self.0.is_taken.get() => {}
            Some(children) => children.iter().for_each(|(_, child)| child.add_unknown(findings)),
            None => findings.push(Finding { path: self.0.path.clone(), verdict: Verdict::Unknown }),
        }
    }

    fn is_untouched(&self) -> bool {
        !self.0.is_taken.get() && self.0.children.get().is_none()
    }

    fn note(&self, verdict: Verdict) {
        self.0.is_taken.set(true);
        let finding = Finding { path: self.0.path.clone(), verdict };
        let mut noted = self.0.noted.borrow_mut();
        if !noted.contains(&finding) {
            noted.push(finding);
        }
    }

    fn open_section(&self) -> &[(String, Self)] {
        if self.0.value.is_object() || self.0.value.is_null() {
            return self.open();
        }
        self.refuse("", "a section with keys is expected here");
        &[]
    }

    fn open(&self) -> &[(String, Self)] {
        self.0.children.get_or_init(|| match &self.0.value {
            Value::Object(keys) => keys
                .iter()
                .map(|(key, value)| (key.clone(), self.below(self.path_of(key), value.clone())))
                .collect(),
            Value::Array(items) => {
                let item = |(at, item)| (String::new(), self.below(format!("{}[{at}]", self.0.path), item));
                items.iter().cloned().enumerate().map(item).collect()
            }
            _ => Vec::new(),
        })
    }

    fn below(&self, path: String, value: Value) -> Self {
        Self(Rc::new(Node { path, value, noted: self.0.noted.clone(), ..Node::default() }))
    }

    fn path_of(&self, key: &str) -> String {
        // After a typo such as `{password:secret}`, the value is part of the key. Cut it off, so that findings do not show it.
        let key = key.split([' ', '\t', ':', '=']).next().unwrap_or_default();
        if self.0.path.is_empty() { key.to_owned() } else { format!("{}.{key}", self.0.path) }
    }
}

#[cfg(test)]
mod tests;
