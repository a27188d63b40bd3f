//! Terms of a search that name a field, such as `status:500` and `request_id=a7`.

use super::Needle;
use super::spelling::{self, COLOURS};
use crate::fields::append_label_name;
use crate::matcher::{MatchOp, Matcher};
use crate::row::DETECTED_LEVEL;
use base::Result;
use std::collections::BTreeMap;

/// Stands between the parts of a name: a sign, or the start of a JSON object with the members before the next part.
const NAME_SEPARATOR: &str = r#"(?:[._-]|\\*":\s*\{(?:[^{}]|\{[^{}]*\})*")"#;

/// The quote around a name or a value, if it has one.
const QUOTE: &str = r#"\\*["']?"#;

/// A search for a field whose value begins with a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FieldTerm<'t> {
    /// The name as it was typed. It begins with an ASCII letter.
    pub name: &'t str,
    /// The start of the value; never empty.
    pub value: &'t str,
    /// Whether `value` may end inside a word. Otherwise `status:50` does not find status 500.
    pub is_prefix: bool,
}

impl FieldTerm<'_> {
    /// Matchers for the streams that have one of `terms` as a label, with one matcher for each name.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if the values are too long for a regular expression.
    pub fn label_matchers(terms: &[Self]) -> Result<Vec<Matcher>> {
        let mut patterns: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for term in terms {
            for name in term.label_names() {
                patterns.entry(name).or_default().push(term.value_pattern());
            }
        }
        let matcher = |(name, any): (String, Vec<String>)| {
            Matcher::new(&name, MatchOp::Regex, &format!("(?i)(?:{}).*", any.join("|")))
        };
        patterns.into_iter().map(matcher).collect()
    }

    /// The names under which labels and metadata hold the field.
    pub(super) fn label_names(&self) -> Vec<String> {
        let mut name = String::new();
        append_label_name(&mut name, self.name);
        // A row shows its detected level as its level.
        let detected = (name == "level").then(|| DETECTED_LEVEL.to_owned());
        [name].into_iter().chain(detected).collect()
    }

    /// The needle for a value of metadata.
    pub(super) fn value_needle(&self) -> Result<Needle> {
        spelling::needle_of_pattern(&format!("^{}", self.value_pattern()))
    }

    /// The needle for the field in the text of a line, as in `"status":500`, `status="500"` and `status: 500`.
    pub(super) fn text_needle(&self) -> Result<Needle> {
        let parts = Vec::from_iter(self.name.split(['.', '_', '-']).map(spelling::pattern));
        let name = parts.join(NAME_SEPARATOR);
        let value = self.value_pattern();
        // A colour code ends with a letter, so no word begins after it.
        let start = r"(?:\b|\[[0-?]*m)";
        spelling::needle_of_pattern(&format!(
            r"{start}{name}{QUOTE}{COLOURS}\s*[=:]>?{COLOURS}\s*{COLOURS}{QUOTE}{value}"
        ))
    }

    fn value_pattern(&self) -> String {
        let ends_word = !self.is_prefix && self.value.ends_with(|last: char| last.is_ascii_alphanumeric());
        format!("{}{}", spelling::pattern(self.value), if ends_word { r"\b" } else { "" })
    }
}
