//! One rule, as it is written and compiled.

use crate::MASK;
use crate::field_name::FieldName;
use crate::renaming::{self, PossibleCopy};
use crate::value_kind::ValueKind;
use aws_lc_rs::hmac::{self, HMAC_SHA256, Key};
use base::{Error, Result};
use model::fields::LineFormat;
use model::go_regex::GoRegex;
use regex::bytes::{Regex, RegexBuilder};
use regex_syntax::hir::{Class, Hir, HirKind};
use serde::{Deserialize, Serialize, Serializer};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// Maximum number of fields, kinds and patterns of a rule together. Each pattern is one more pass over every text.
const ENTRIES_MAX: usize = 256;

/// Bytes of the HMAC that replace a value. Hashes are stored, so their form must never change.
const HASH_BYTES: usize = 8;

pub type Rules = [Arc<Rule>];

/// A rule as it is written. Unknown keys are errors, because a node that ignored one would hide too little.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RuleSource {
    pub name: String,
    fields: BTreeSet<String>,
    values: BTreeSet<String>,
    patterns: BTreeSet<String>,
}

impl RuleSource {
    /// Fields, kinds and patterns, each with the number of its list.
    pub fn entries(&self) -> impl Iterator<Item = (usize, &String)> {
        let lists = [&self.fields, &self.values, &self.patterns].into_iter().enumerate();
        lists.flat_map(|(list, entries)| entries.iter().map(move |entry| (list, entry)))
    }
}

/// A compiled rule. It is compared, printed and serialized as its source.
#[derive(Deserialize)]
#[serde(try_from = "RuleSource")]
pub struct Rule {
    pub source: RuleSource,
    pub fields: Vec<FieldName>,
    /// Labels that count as one of the fields.
    copies: Vec<PossibleCopy>,
    pub kinds: Vec<ValueKind>,
    pub patterns: Vec<GoRegex>,
    /// Matches every text that has one of the fields without escapes; `None` without fields.
    field_filter: Option<Regex>,
    /// Whether no pattern can reach from one field of a line into another.
    has_local_patterns: bool,
    /// Key of the hashes that replace values. Only the single rule of a [`crate::Rewriter`] can have a key.
    hash_key: Option<Box<Key>>,
}

impl Rule {
    pub fn new(name: &str, fields: &[String], values: &[String], patterns: &[String]) -> Result<Self> {
        let [fields, values, patterns] =
            [fields, values, patterns].map(|list| list.iter().cloned().collect());
        RuleSource { name: name.to_owned(), fields, values, patterns }.try_into()
    }

    pub fn for_rewriting(
        fields: &[String],
        values: &[String],
        patterns: &[String],
        hash_key: Option<&[u8]>,
    ) -> Result<Self> {
        let [fields, values, patterns] =
            [fields, values, patterns].map(|list| list.iter().cloned().collect());
        let rule = Self::compile(RuleSource { name: String::new(), fields, values, patterns })?;
        // Rewriting destroys a value, so labels that only might be copies of a hidden field are left alone.
        let copies = renaming::unrecorded_copies(&rule.fields);
        Ok(Self { hash_key: hash_key.map(|key| Box::new(Key::new(HMAC_SHA256, key))), copies, ..rule })
    }

    /// Whether masking one field of a line in `format` gives the same result without the line's other fields.
    pub fn masks_fields_alone(&self, format: &LineFormat) -> bool {
        self.has_local_patterns
            && match format {
                LineFormat::Json => true,
                // A card number, or the value in `password: a b=c`, can continue past a space.
                LineFormat::Logfmt => self.fields.is_empty() && !self.kinds.contains(&ValueKind::Card),
                // A capture may be any part of a hidden value, and a mask may change the pairs that are found in a JSON object
                // or the format of a line.
                LineFormat::Pattern(_)
                | LineFormat::Regexp(_)
                | LineFormat::JsonAndLogfmt
                | LineFormat::Any { .. } => false,
            }
    }

    fn compile(source: RuleSource) -> Result<Self> {
        let count = source.entries().count();
        if !(1..=ENTRIES_MAX).contains(&count) {
            return Err(Error::invalid(format!(
                "the rule has {count} entries in fields, values and patterns; give it 1 to {ENTRIES_MAX}"
            )));
        }
        let mut fields = source.fields.iter().map(|name| FieldName::new(name)).collect::<Result<Vec<_>>>()?;
        let stored_forms = fields.iter().flat_map(|name| [name.as_label(), name.as_escaped()]);
        fields.extend(stored_forms.flatten().collect::<Vec<_>>());
        let patterns = source.patterns.iter().map(|text| pattern(text)).collect::<Result<Vec<_>>>()?;
        let is_local_pattern =
            |regex: &GoRegex| regex_syntax::parse(regex.compiled().as_str()).is_ok_and(|hir| is_local(&hir));
        Ok(Self {
            kinds: source.values.iter().map(|name| ValueKind::new(name)).collect::<Result<_>>()?,
            has_local_patterns: patterns.iter().all(is_local_pattern),
            patterns,
            field_filter: (!fields.is_empty()).then(|| field_filter(&fields)).transpose()?,
            copies: renaming::possible_copies(&fields),
            fields,
            source,
            hash_key: None,
        })
    }
}

/// The text that takes the place of `value`.
pub fn replacement(rules: &Rules, value: &[u8]) -> Cow<'static, str> {
    match rules.first().and_then(|rule| rule.hash_key.as_deref()) {
        Some(key) => base::hex::encode(&hmac::sign(key, value).as_ref()[..HASH_BYTES]).into(),
        None => MASK.into(),
    }
}

/// A cheap check whether `text` may contain a hidden field and so needs the full search.
pub fn may_have_field(rules: &Rules, text: &[u8]) -> bool {
    let mut filters = rules.iter().filter_map(|rule| rule.field_filter.as_ref()).peekable();
    // A key of JSON may spell any letter as an escape.
    let is_unicode_escape = |at: usize| matches!(text.get(at + 1), Some(b'u' | b'U'));
    filters.peek().is_some()
        && (filters.any(|filter| filter.is_match(text))
            || memchr::memchr_iter(b'\\', text).any(is_unicode_escape))
}

/// Whether `text` has the name of a label that may be a copy of a hidden field.
pub fn may_have_copy(rules: &Rules, text: &[u8]) -> bool {
    let mut copies = rules.iter().flat_map(|rule| &rule.copies);
    copies.any(|copy| memchr::memmem::find(text, copy.label().as_bytes()).is_some())
}

/// Whether the value of the field with this name or path is hidden.
pub fn hides_field(rules: &Rules, path: &[u8]) -> bool {
    // A rule for the field `name` must not hide metric names, and later rules need the record of renamings.
    path != b"__name__"
        && path != renaming::RECORD.as_bytes()
        && rules.iter().any(|rule| rule.fields.iter().any(|field| field.is_in(path)))
}

/// Whether `label` may have got its `value` from a hidden field with another name.
pub fn hides_copy(rules: &Rules, label: &str, value: &str) -> bool {
    rules.iter().flat_map(|rule| &rule.copies).any(|copy| copy.includes(label, value))
}

fn pattern(text: &str) -> Result<GoRegex> {
    let regex = GoRegex::new(text)?;
    if regex.is_match(b"") {
        return Err(Error::invalid(format!(
            "the pattern `{text}` matches the empty text; let it require at least one character"
        )));
    }
    Ok(regex)
}

/// Whether an expression matches neither the ends of a line nor any character between fields of JSON or logfmt.
fn is_local(hir: &Hir) -> bool {
    let has_delimiter =
        |first: char, last: char| first <= ' ' || "\",={}".contains(|c| (first..=last).contains(&c));
    match hir.kind() {
        HirKind::Literal(literal) => {
            !literal.0.iter().any(|byte| has_delimiter((*byte).into(), (*byte).into()))
        }
        HirKind::Class(Class::Unicode(class)) => {
            !class.iter().any(|range| has_delimiter(range.start(), range.end()))
        }
        HirKind::Class(Class::Bytes(class)) => {
            !class.iter().any(|range| has_delimiter(range.start().into(), range.end().into()))
        }
        HirKind::Look(_) => !hir.properties().look_set().contains_anchor(),
        kind => kind.subs().iter().all(is_local),
    }
}

fn field_filter(fields: &[FieldName]) -> Result<Regex> {
    let literal = |field: &FieldName| field.longest_word().escape_ascii().to_string();
    let words: Vec<String> = fields.iter().map(literal).collect();
    // The expression contains only the words, because a two-byte alternative would disable the vectorized search.
    let filter = RegexBuilder::new(&words.join("|")).unicode(false).case_insensitive(true).build();
    filter.map_err(|error| Error::invalid("the field names cannot be compiled").with_source(error))
}

impl TryFrom<RuleSource> for Rule {
    type Error = Error;

    fn try_from(source: RuleSource) -> Result<Self> {
        let name = source.name.clone();
        Self::compile(source)
            .map_err(|error| Error::invalid(format!("trefoil.hidden_fields.{name}: {error}")))
    }
}

impl Serialize for Rule {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.source.serialize(serializer)
    }
}

impl std::fmt::Debug for Rule {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.source.fmt(f)
    }
}

impl PartialEq for Rule {
    fn eq(&self, other: &Self) -> bool {
        self.source == other.source
    }
}

impl Eq for Rule {}

impl Hash for Rule {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.source.hash(state);
    }
}
