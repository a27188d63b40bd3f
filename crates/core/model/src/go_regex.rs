//! Regular expressions in the syntax of Go (RE2), executed by the `regex` crate.
//!
//! The two syntaxes look alike but differ in many details. `\w`, `\d`, `\s` and `\b` are ASCII in Go. `&&`, `--` and
//! `~~` within a class, `(?x)` and `\<` have a meaning only in Rust. `\Q…\E`, a literal `{`, repeated flags and
//! duplicate group names exist only in Go. Therefore `syntax` parses each expression by Go's grammar, with Go's error
//! texts, and translates it into Rust's syntax. Patching individual differences instead would leave users to
//! run into the ones that were overlooked.

mod class;
mod compiled_cache;
mod expand;
mod invalid_utf8;
mod literal;
mod memory;
mod sequence;
mod syntax;

use crate::fields::RegexpPiece;
use base::{Error, Result};
use invalid_utf8::ReplacementMatch;
pub use invalid_utf8::decode_utf8;
pub use memory::{count_in_total, estimated_bytes, leasing, within_total};
use regex::bytes::{Captures, Match};
use regex_syntax::hir::Hir;
use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

/// Returns a regular expression that matches exactly `text`, as Go's `regexp.QuoteMeta` does.
pub fn quote_meta(text: &str) -> String {
    let escaped = |c: char| r"\.+*?()|[]{}^$".contains(c).then_some('\\').into_iter().chain([c]);
    text.chars().flat_map(escaped).collect()
}

/// Maximum size of a compiled expression.
const SIZE_LIMIT_BYTES: usize = 32 << 20;

/// A compiled regular expression.
#[derive(Clone)]
pub struct GoRegex {
    /// The expression in Go's syntax.
    text: String,
    compiled: regex::bytes::Regex,
    group_names: Vec<Option<String>>,
    required_literal: Option<Vec<u8>>,
    exact_literals: Option<Vec<Vec<u8>>>,
    pieces: Option<Arc<[RegexpPiece]>>,
    replacement_match: ReplacementMatch,
}

impl GoRegex {
    /// Compiles an expression that may match any part of a text. `.` does not match a newline.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the message of Go's parser, and the refusals of [`within_total`].
    pub fn new(text: &str) -> Result<Self> {
        compiled_cache::get_or_compile(text, false, |size_limit_bytes| {
            Self::compile(text, syntax::Flags::default(), size_limit_bytes, |pattern| pattern)
        })
    }

    /// Compiles an expression that has to match the whole text, as label matchers of Prometheus do. `.` matches newlines,
    /// too. This equals `^(?s:…)$`, but `a)|(b` is an error.
    ///
    /// # Errors
    /// The errors of [`GoRegex::new`].
    pub fn anchored(text: &str) -> Result<Self> {
        let flags = syntax::Flags { dot_newline: true, ..syntax::Flags::default() };
        compiled_cache::get_or_compile(text, true, |size_limit_bytes| {
            Self::compile(text, flags, size_limit_bytes, |pattern| format!("^(?:{pattern})$"))
        })
    }

    fn compile(
        text: &str,
        flags: syntax::Flags,
        size_limit_bytes: usize,
        wrap: impl Fn(String) -> String,
    ) -> Result<Self> {
        let translated = syntax::translate(text, flags).map_err(|e| Error::invalid(e.to_string()))?;
        let too_large = || Error::invalid(format!("error parsing regexp: expression too large: `{text}`"));
        let hir = parse_translated(&translated.pattern).ok_or_else(too_large)?;
        let compiled = regex::bytes::RegexBuilder::new(&wrap(translated.pattern))
            .nest_limit(syntax::RUST_NEST_LIMIT)
            .size_limit(size_limit_bytes)
            .build()
            .map_err(|_| too_large())?;
        let pieces = sequence::pieces(&hir, &translated.group_names);
        let replacement_match = ReplacementMatch::new(&hir);
        let has_literals = replacement_match != ReplacementMatch::ByLiteral;
        Ok(Self {
            text: text.to_owned(),
            compiled,
            group_names: translated.group_names,
            pieces: pieces.map(Arc::from),
            required_literal: literal::required_literal(&hir).filter(|_| has_literals),
            exact_literals: literal::exact_literals(&hir).filter(|_| has_literals),
            replacement_match,
        })
    }

    /// Whether the expression matches `haystack`. As in Go, an invalid byte counts as the character U+FFFD.
    pub fn is_match(&self, haystack: &[u8]) -> bool {
        if self.matches_valid_part(haystack) {
            return true;
        }
        // Only texts that do not match are checked for invalid bytes, and only if those could make a difference.
        self.replacement_match != ReplacementMatch::Never
            && matches!(decode_utf8(haystack), Cow::Owned(text) if self.compiled.is_match(text.as_bytes()))
    }

    /// Whether the expression matches valid UTF-8 within `haystack`. If so, an expression without anchors or
    /// word boundaries also matches every text that contains `haystack`. [`GoRegex::is_match`] gives no such
    /// guarantee, because invalid bytes at the ends of a substring may belong to valid characters in the
    /// whole text.
    pub fn matches_valid_part(&self, haystack: &[u8]) -> bool {
        self.compiled.is_match(haystack)
    }

    /// Whether a matching text must contain the bytes of the expression's literals. This is false if a
    /// literal is U+FFFD, which an invalid byte also matches.
    pub fn requires_literals(&self) -> bool {
        self.replacement_match != ReplacementMatch::ByLiteral
    }

    /// The expression in Go's syntax.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The compiled expression, for access to captures. It is meant for valid UTF-8; see [`decode_utf8`].
    pub fn compiled(&self) -> &regex::bytes::Regex {
        &self.compiled
    }

    /// All matches in `haystack`, like Go's `Regexp.FindAll`.
    pub fn find_all<'h>(&self, haystack: &'h [u8]) -> impl Iterator<Item = Match<'h>> {
        self.compiled.find_iter(haystack).filter(|found| !splits_character(haystack, found))
    }

    /// The groups of all matches in `haystack`, like Go's `Regexp.FindAllSubmatch`.
    pub fn captures_all<'h>(&self, haystack: &'h [u8]) -> impl Iterator<Item = Captures<'h>> {
        let all = self.compiled.captures_iter(haystack);
        all.filter(|captures| captures.get(0).is_some_and(|found| !splits_character(haystack, &found)))
    }

    /// Name of each capturing group by its number. Group 0 is the whole match and has no name.
    ///
    /// Unlike [`regex::bytes::Regex::capture_names`], this includes names that only Go allows: duplicates, and names
    /// that start with a digit.
    pub fn group_names(&self) -> &[Option<String>] {
        &self.group_names
    }

    /// The expression as a sequence of simple pieces; `None` when it is more complex than that. Pages match such
    /// sequences without the regex engine.
    pub fn pieces(&self) -> Option<Arc<[RegexpPiece]>> {
        self.pieces.clone()
    }

    /// The longest text that every match contains, so that a fast substring search can rule out most lines. `None` when
    /// there is none, for example in a case-insensitive expression.
    pub fn required_literal(&self) -> Option<&[u8]> {
        self.required_literal.as_deref()
    }

    /// Returns all texts that the expression can match, if there are only a few (`a|b|c[0-3]`), so that they
    /// can be looked up in an index. An expression from [`GoRegex::anchored`] matches exactly these texts;
    /// one from [`GoRegex::new`] matches any text that contains one of them.
    pub fn exact_literals(&self) -> Option<&[Vec<u8>]> {
        self.exact_literals.as_deref()
    }

    /// Appends `template` to `out` and replaces `$1`, `$name` and `${name}` by captures, like Go's `Regexp.Expand`. A name
    /// extends as far as possible, `$$` stands for `$`, and an unknown group is empty.
    pub fn expand(&self, template: &[u8], captures: &Captures<'_>, out: &mut Vec<u8>) {
        self.expand_within(template, captures, usize::MAX, out);
    }

    /// Like [`GoRegex::expand`], but stops when `out` is longer than `bytes_max`: a short template can repeat a long capture often.
    pub fn expand_within(
        &self,
        template: &[u8],
        captures: &Captures<'_>,
        bytes_max: usize,
        out: &mut Vec<u8>,
    ) {
        expand::expand(&self.group_names, template, captures, bytes_max, out);
    }

    /// Replaces every match in `haystack` by the expanded `template`, like Go's `Regexp.ReplaceAll`.
    pub fn replace_all<'h>(&self, haystack: &'h [u8], template: &[u8]) -> Cow<'h, [u8]> {
        self.compiled.replace_all(haystack, |captures: &Captures<'_>| {
            let mut out = Vec::new();
            if captures.get(0).is_some_and(|found| !splits_character(haystack, &found)) {
                self.expand(template, captures, &mut out);
            }
            out
        })
    }
}

/// Parses an expression in Rust's syntax; `None` if it exceeds a limit of that parser.
fn parse_translated(pattern: &str) -> Option<Hir> {
    regex_syntax::ParserBuilder::new()
        .utf8(false)
        .nest_limit(syntax::RUST_NEST_LIMIT)
        .build()
        .parse(pattern)
        .ok()
}

/// Whether `found` is an empty match inside a multi-byte character. The `regex` crate finds such matches
/// because it advances byte by byte; Go does not find them.
fn splits_character(haystack: &[u8], found: &Match<'_>) -> bool {
    let is_continuation_byte = |byte: &u8| byte & 0b1100_0000 == 0b1000_0000;
    found.is_empty() && haystack.get(found.start()).is_some_and(is_continuation_byte)
}

impl fmt::Debug for GoRegex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "GoRegex({:?})", self.text)
    }
}

impl PartialEq for GoRegex {
    fn eq(&self, other: &Self) -> bool {
        self.compiled.as_str() == other.compiled.as_str()
    }
}

#[cfg(test)]
mod tests;
