//! Regular expressions that are compiled on first use. Character classes are ASCII only, which keeps the
//! compiled expressions small.

use regex::bytes::{Captures, Regex, RegexBuilder};
use std::sync::OnceLock;

pub struct Expression {
    text: &'static str,
    compiled: OnceLock<Option<Regex>>,
}

/// Compiles `text`, which is a constant. An invalid one fails the tests.
fn compile(text: &str) -> Option<Regex> {
    let compiled = RegexBuilder::new(text).unicode(false).build();
    debug_assert!(compiled.is_ok(), "{compiled:?}");
    compiled.ok()
}

/// Returns the text of a capture group, or an empty string if the group did not match or is not UTF-8.
pub fn group<'t>(groups: &Captures<'t>, name: &str) -> &'t str {
    groups.name(name).and_then(|one| str::from_utf8(one.as_bytes()).ok()).unwrap_or_default()
}

impl Expression {
    pub const fn new(text: &'static str) -> Self {
        Self { text, compiled: OnceLock::new() }
    }

    fn get(&self) -> Option<&Regex> {
        self.compiled.get_or_init(|| compile(self.text)).as_ref()
    }

    pub fn is_match(&self, text: impl AsRef<[u8]>) -> bool {
        self.get().is_some_and(|regex| regex.is_match(text.as_ref()))
    }

    pub fn captures<'t>(&self, text: &'t [u8]) -> Option<Captures<'t>> {
        self.get()?.captures(text)
    }

    pub fn all_captures<'t>(&self, text: &'t [u8]) -> impl Iterator<Item = Captures<'t>> {
        self.get().into_iter().flat_map(|regex| regex.captures_iter(text))
    }

    pub fn replace_all(&self, text: &str, replacement: &str) -> String {
        let Some(regex) = self.get() else { return text.to_owned() };
        String::from_utf8_lossy(&regex.replace_all(text.as_bytes(), replacement.as_bytes())).into_owned()
    }
}
