//! Reads the settings of a processor through [`Keys`], so that all wrong and unknown keys are reported together.

use base::{Error, Result};
use config::keys::{Harmless, Keys};
use serde::de::DeserializeOwned;
use serde_json::Value;

/// A section of the settings.
#[derive(Debug)]
pub struct Settings(Keys);

impl Settings {
    /// Reads all settings of a processor.
    pub fn read<T>(value: &Value, read: impl FnOnce(&Self) -> Result<T>) -> Result<T> {
        let root = Self::open(Keys::new("", value));
        let result = root.attempt(read);
        root.0.finish()?;
        result.ok_or_else(|| Error::bug("the settings were rejected without a reason"))
    }

    /// Wraps a section. Its errors are collected in `keys`.
    pub fn open(keys: Keys) -> Self {
        Self(keys)
    }

    pub fn keys(&self) -> &Keys {
        &self.0
    }

    /// Runs `read` and records its error for this section. Keys that it did not reach are not reported as unknown.
    fn attempt<T>(&self, read: impl FnOnce(&Self) -> Result<T>) -> Option<T> {
        self.check("", read(self))
    }

    /// Returns the value of `result`, or records its error for `key` so that reading can continue.
    pub fn check<T>(&self, key: &str, result: Result<T>) -> Option<T> {
        result.map_err(|error| self.0.refuse(key, error.message())).ok()
    }

    /// Returns the value of a key, or its default.
    pub fn take<T: DeserializeOwned + Default>(&self, key: &str) -> T {
        self.optional(key).unwrap_or_default()
    }

    pub fn optional<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        self.0.read(key)
    }

    /// Returns a section below this one, which is empty if it is absent.
    pub fn section(&self, key: &str) -> Self {
        Self::open(self.0.section(key))
    }

    /// Returns the sections in the list `key`.
    pub fn sections(&self, key: &str) -> Vec<Self> {
        self.0.items(key).into_iter().map(Self::open).collect()
    }

    /// Reads each section in the list `key`, and goes on after one that fails.
    pub fn each<T>(&self, key: &str, mut read: impl FnMut(&Self) -> Result<T>) -> Vec<T> {
        self.sections(key).iter().filter_map(|section| section.attempt(&mut read)).collect()
    }

    /// Splits a list that can have both texts and sections.
    pub fn texts_and_sections(&self, key: &str) -> (Vec<String>, Vec<Self>) {
        let (texts, sections): (Vec<_>, Vec<_>) =
            self.0.items(key).into_iter().partition(|item| item.peek().is_string());
        let texts = texts.iter().filter_map(|item| item.take_all().as_str().map(str::to_owned));
        (texts.collect(), sections.into_iter().map(Self::open).collect())
    }

    /// Whether the section has no keys.
    pub fn is_empty(&self) -> bool {
        is_empty(self.0.peek())
    }

    /// Accepts keys that have no effect, for the reasons in `table`.
    pub fn allow(&self, table: Harmless) {
        self.0.allow(table);
    }

    /// Rejects a feature of the Collector unless it is switched off.
    pub fn only_off(&self, key: &str) {
        self.0.only(
            key,
            &false.into(),
            "the agent does not have this feature; set it to false, or remove it",
        );
    }
}

pub fn is_empty(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.is_empty(),
        Value::Object(keys) => keys.is_empty(),
        other => other.is_null(),
    }
}
