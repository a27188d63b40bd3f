//! Translates expressions from Go's syntax (`regexp/syntax` with the flags `Perl`) into the `regex` crate's
//! syntax.
//!
//! `Translator::translate` makes one pass, with a stack of open groups. Each literal, class or closed group
//! becomes an `Atom`, which remembers the flags in force, and a repetition operator modifies the last atom.
//! `Group::flush` joins the atoms, and writes a directive such as `(?i)` wherever the flags change. The
//! parameter `before` is always the rest of the expression from the start of the current token.

use super::class;
use std::fmt;

/// Maximum nesting of groups. Go allows a syntax tree of 1000 levels, but the `regex` crate walks the tree by recursion
/// and would need a large stack.
const DEPTH_MAX: usize = 200;

/// Limit on nesting for the `regex` crate. Each group makes up to four levels there: the group itself, an alternation, a
/// concatenation and a repetition.
pub const RUST_NEST_LIMIT: u32 = 4 * DEPTH_MAX as u32 + 16;

/// Maximum of a repeat count, and of the product of nested ones. Go has the same limit.
const COPIES_MAX: u32 = 1000;

/// Texts of Go's `syntax.ErrorCode`.
pub mod error_text {
    #![allow(missing_docs)] // the texts are the documentation
    pub const CHAR_RANGE: &str = "invalid character class range";
    pub const ESCAPE: &str = "invalid escape sequence";
    pub const NAMED_CAPTURE: &str = "invalid named capture";
    pub const PERL_SYNTAX: &str = "invalid or unsupported Perl syntax";
    pub const NESTED_REPETITION: &str = "invalid nested repetition operator";
    pub const REPEAT_COUNT: &str = "invalid repeat count";
    pub const MISSING_BRACKET: &str = "missing closing ]";
    pub const MISSING_PAREN: &str = "missing closing )";
    pub const MISSING_ARGUMENT: &str = "missing argument to repetition operator";
    pub const TRAILING_BACKSLASH: &str = "trailing backslash at end of expression";
    pub const UNEXPECTED_PAREN: &str = "unexpected )";
    pub const DEPTH: &str = "expression nests too deeply";
}

/// An error in an expression, displayed as Go does.
#[derive(Debug, PartialEq, Eq)]
pub struct SyntaxError {
    /// One of [`error_text`].
    text: &'static str,
    /// The offending part of the expression.
    part: String,
}

impl SyntaxError {
    /// Makes the error `text` about `part` of an expression.
    pub fn new(text: &'static str, part: &str) -> Self {
        Self { text, part: part.to_owned() }
    }
}

impl fmt::Display for SyntaxError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "error parsing regexp: {}: `{}`", self.text, self.part)
    }
}

type Result<T> = std::result::Result<T, SyntaxError>;

/// Flags that `(?imsU)` sets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Flags {
    /// `i`: letters match in upper and lower case.
    pub fold_case: bool,
    /// `m`: `^` and `$` match at line ends.
    pub multi_line: bool,
    /// `s`: `.` matches a newline.
    pub dot_newline: bool,
    /// `U`: repetitions are lazy, and greedy with `?`.
    pub ungreedy: bool,
}

impl Flags {
    /// Sets the flag `name`. Returns false when it does not exist.
    fn set(&mut self, name: char, on: bool) -> bool {
        match name {
            'i' => self.fold_case = on,
            'm' => self.multi_line = on,
            's' => self.dot_newline = on,
            'U' => self.ungreedy = on,
            _ => return false,
        }
        true
    }

    /// The group, such as `(?i-s)`, that changes these flags to `to`. `U` is not part of it: repetitions are written lazy or
    /// greedy one by one.
    fn directive(self, to: Self) -> String {
        let flags = [
            ('i', self.fold_case, to.fold_case),
            ('m', self.multi_line, to.multi_line),
            ('s', self.dot_newline, to.dot_newline),
        ];
        let on: String = flags.iter().filter(|(_, was, is)| !was && *is).map(|(name, ..)| *name).collect();
        let off: String = flags.iter().filter(|(_, was, is)| *was && !is).map(|(name, ..)| *name).collect();
        match (on.is_empty(), off.is_empty()) {
            (true, true) => String::new(),
            (_, true) => format!("(?{on})"),
            (_, false) => format!("(?{on}-{off})"),
        }
    }
}

/// An expression in the syntax of the `regex` crate.
#[derive(Debug)]
pub struct Translation {
    /// The expression. Its groups have the same numbers as in Go.
    pub pattern: String,
    /// Names of the groups in Go. Group 0 is the whole match.
    pub group_names: Vec<Option<String>>,
}

/// An atom with its repetition operator.
struct Atom {
    text: String,
    /// Flags that apply to the atom.
    flags: Flags,
    /// Largest product of nested repeat counts within the atom.
    copies: u32,
    is_repeated: bool,
}

/// A group that is not closed yet. The outermost one is the whole expression.
struct Group {
    /// Its translated opening, such as `(?:`.
    opening: String,
    /// Flags outside the group, which are restored when the group closes.
    outer: Flags,
    /// Flags at the end of `text`.
    written: Flags,
    /// Translation of the alternatives before the current one, each followed by `|`.
    text: String,
    /// Atoms of the current alternative.
    atoms: Vec<Atom>,
    /// Largest `Atom::copies` among the atoms that were flushed to `text`.
    copies: u32,
}

impl Group {
    fn new(opening: String, outer: Flags) -> Self {
        Self { opening, outer, written: outer, text: String::new(), atoms: Vec::new(), copies: 1 }
    }

    /// Appends the current alternative to the text.
    fn flush(&mut self) {
        for atom in self.atoms.drain(..) {
            self.text += &self.written.directive(atom.flags);
            self.text += &atom.text;
            self.written = atom.flags;
            self.copies = self.copies.max(atom.copies);
        }
    }
}

struct Translator<'t> {
    expression: &'t str,
    /// The part that is not translated yet.
    rest: &'t str,
    flags: Flags,
    /// Open groups around `group`.
    outer: Vec<Group>,
    group: Group,
    group_names: Vec<Option<String>>,
}

/// Translates `text`. `flags` apply from its start.
///
/// # Errors
/// The error that Go reports.
pub fn translate(text: &str, flags: Flags) -> Result<Translation> {
    let mut translator = Translator {
        expression: text,
        rest: text,
        flags,
        outer: Vec::new(),
        group: Group::new(String::new(), Flags::default()),
        group_names: vec![None],
    };
    translator.translate()?;
    if !translator.outer.is_empty() {
        return Err(SyntaxError::new(error_text::MISSING_PAREN, text));
    }
    translator.group.flush();
    Ok(Translation { pattern: translator.group.text, group_names: translator.group_names })
}

impl<'t> Translator<'t> {
    fn translate(&mut self) -> Result<()> {
        // `last_repeat` is the expression from the previous token on, if that token was a repetition
        // operator.
        let mut last_repeat: Option<&'t str> = None;
        while let Some(first) = self.rest.chars().next() {
            let before = self.rest;
            self.rest = &before[first.len_utf8()..];
            let mut repeat = None;
            match first {
                '(' => self.open(before)?,
                ')' => self.close()?,
                '|' => {
                    self.group.flush();
                    self.group.text.push('|');
                }
                '^' | '$' | '.' => self.push(first.to_string()),
                '[' => {
                    let (text, rest) = class::bracket(before)?;
                    self.rest = rest;
                    self.push(text);
                }
                '\\' => self.escape(before)?,
                '*' | '+' | '?' => {
                    self.repeat(before, &first.to_string(), 1, last_repeat)?;
                    repeat = Some(before);
                }
                '{' => match counts(before) {
                    None => self.push(class::literal('{' as u32)),
                    Some(counts) => {
                        self.rest = counts.rest;
                        self.repeat_counted(before, counts, last_repeat)?;
                        repeat = Some(before);
                    }
                },
                c => self.push(class::literal(c as u32)),
            }
            last_repeat = repeat;
        }
        Ok(())
    }

    fn push(&mut self, text: String) {
        self.group.atoms.push(Atom { text, flags: self.flags, copies: 1, is_repeated: false });
    }

    fn open(&mut self, before: &'t str) -> Result<()> {
        if before.starts_with("(?") {
            return self.open_perl(before);
        }
        self.group_names.push(None);
        self.enter("(".to_owned())
    }

    fn enter(&mut self, opening: String) -> Result<()> {
        if self.outer.len() >= DEPTH_MAX {
            return Err(SyntaxError::new(error_text::DEPTH, self.expression));
        }
        let group = Group::new(opening, self.flags);
        self.outer.push(std::mem::replace(&mut self.group, group));
        Ok(())
    }

    fn close(&mut self) -> Result<()> {
        let outer = self
            .outer
            .pop()
            .ok_or_else(|| SyntaxError::new(error_text::UNEXPECTED_PAREN, self.expression))?;
        let mut group = std::mem::replace(&mut self.group, outer);
        group.flush();
        self.flags = group.outer;
        self.group.atoms.push(Atom {
            text: format!("{}{})", group.opening, group.text),
            flags: group.outer,
            copies: group.copies,
            is_repeated: false,
        });
        Ok(())
    }

    /// Translates `(?P<name>`, `(?<name>`, `(?flags:` or `(?flags)`.
    fn open_perl(&mut self, before: &'t str) -> Result<()> {
        let name_at = if before.starts_with("(?P<") && before.len() > 4 {
            Some(4)
        } else if before.starts_with("(?<") && before.len() > 3 {
            Some(3)
        } else {
            None
        };
        match name_at {
            Some(name_at) => self.open_named(before, name_at),
            None => self.open_flags(before),
        }
    }

    fn open_named(&mut self, before: &'t str, name_at: usize) -> Result<()> {
        let Some(end) = before.find('>') else {
            return Err(SyntaxError::new(error_text::NAMED_CAPTURE, before));
        };
        let name = &before[name_at..end];
        if name.is_empty() || !name.bytes().all(|b| b == b'_' || b.is_ascii_alphanumeric()) {
            return Err(SyntaxError::new(error_text::NAMED_CAPTURE, &before[..=end]));
        }
        // The regex crate rejects these names. Such a group is translated without a name, and `group_names` has it.
        let is_go_only = name.starts_with(|c: char| c.is_ascii_digit())
            || self.group_names.iter().any(|n| n.as_deref() == Some(name));
        self.group_names.push(Some(name.to_owned()));
        self.rest = &before[end + 1..];
        self.enter(if is_go_only { "(".to_owned() } else { format!("(?P<{name}>") })
    }

    fn open_flags(&mut self, before: &'t str) -> Result<()> {
        let mut rest = &before[2..];
        let mut flags = self.flags;
        // Flags after a `-` are cleared. `(?-)` is an error, because no flag follows.
        let mut is_on = true;
        let mut has_flag = false;
        while let Some(c) = rest.chars().next() {
            rest = &rest[c.len_utf8()..];
            match c {
                '-' if is_on => (is_on, has_flag) = (false, false),
                ':' | ')' if is_on || has_flag => {
                    self.rest = rest;
                    if c == ':' {
                        self.enter("(?:".to_owned())?;
                    }
                    self.flags = flags;
                    return Ok(());
                }
                _ if flags.set(c, is_on) => has_flag = true,
                _ => break,
            }
        }
        Err(SyntaxError::new(error_text::PERL_SYNTAX, consumed(before, rest)))
    }

    /// Translates an escape sequence outside of a class.
    fn escape(&mut self, before: &'t str) -> Result<()> {
        let after = before.get(2..);
        match before.as_bytes().get(1) {
            Some(b'A') => self.push_escape(r"\A", after),
            Some(b'z') => self.push_escape(r"\z", after),
            Some(b'b') => self.push_escape(r"(?-u:\b)", after),
            Some(b'B') => self.push_escape(r"(?-u:\B)", after),
            Some(b'C') => return Err(SyntaxError::new(error_text::ESCAPE, r"\C")),
            Some(b'Q') => {
                let quoted = after.unwrap_or_default();
                let (literals, rest) = quoted.split_once(r"\E").unwrap_or((quoted, ""));
                for c in literals.chars() {
                    self.push(class::literal(c as u32));
                }
                self.rest = rest;
            }
            _ => {
                let (text, rest) = match class::class_escape(before)? {
                    Some((text, rest)) => (format!("[{text}]"), rest),
                    None => {
                        let (c, rest) = class::char_escape(before)?;
                        (class::literal(c), rest)
                    }
                };
                self.rest = rest;
                self.push(text);
            }
        }
        Ok(())
    }

    fn push_escape(&mut self, text: &str, after: Option<&'t str>) {
        self.rest = after.unwrap_or_default();
        self.push(text.to_owned());
    }

    fn repeat_counted(&mut self, before: &'t str, counts: Counts<'t>, last: Option<&'t str>) -> Result<()> {
        let too_many = |count: Option<u32>| count.is_some_and(|count| count > COPIES_MAX);
        if too_many(Some(counts.min)) || too_many(counts.max) || counts.max.is_some_and(|m| counts.min > m) {
            return Err(SyntaxError::new(error_text::REPEAT_COUNT, consumed(before, counts.rest)));
        }
        let operator = match counts.max {
            Some(max) => format!("{{{},{max}}}", counts.min),
            None => format!("{{{},}}", counts.min),
        };
        self.repeat(before, &operator, counts.max.unwrap_or(counts.min.max(1)), last)
    }

    /// Applies a repetition operator to the last atom. `before` is the expression from the operator on.
    /// `copies` is the operator's largest explicit count, or 1 if it has none. `last` is set if another
    /// repetition operator directly precedes this one, which is an error.
    fn repeat(&mut self, before: &'t str, operator: &str, copies: u32, last: Option<&'t str>) -> Result<()> {
        let mut lazy = self.flags.ungreedy;
        if let Some(after) = self.rest.strip_prefix('?') {
            self.rest = after;
            lazy = !lazy;
        }
        if let Some(last) = last {
            return Err(SyntaxError::new(error_text::NESTED_REPETITION, consumed(last, self.rest)));
        }
        let error = |text| Err(SyntaxError::new(text, consumed(before, self.rest)));
        let Some(atom) = self.group.atoms.last_mut() else {
            return error(error_text::MISSING_ARGUMENT);
        };
        atom.copies = if copies == 0 { 1 } else { atom.copies.saturating_mul(copies) };
        if copies >= 2 && atom.copies > COPIES_MAX {
            return error(error_text::REPEAT_COUNT);
        }
        // In Go, `a*(?i)?` is an optional `a*`. Without a group around `a*`, the `?` would make it lazy.
        if atom.is_repeated {
            atom.text = format!("(?:{})", atom.text);
        }
        atom.text += operator;
        atom.text += if lazy { "?" } else { "" };
        atom.is_repeated = true;
        Ok(())
    }
}

/// Returns the text that the parser consumed from `before`. `rest` must be a suffix of `before`.
fn consumed<'t>(before: &'t str, rest: &str) -> &'t str {
    &before[..before.len() - rest.len()]
}

/// A repetition `{min,max}`.
struct Counts<'t> {
    min: u32,
    max: Option<u32>,
    rest: &'t str,
}

/// Parses `{2}`, `{2,}` or `{2,3}`. `None` for any other form, in which the brace is a literal. Numbers that are too large
/// become [`u32::MAX`].
fn counts(text: &str) -> Option<Counts<'_>> {
    let (min, rest) = number(text.strip_prefix('{')?)?;
    let (max, rest) = match rest.strip_prefix(',') {
        None => (Some(min), rest),
        Some(rest) if rest.starts_with('}') => (None, rest),
        Some(rest) => number(rest).map(|(max, rest)| (Some(max), rest))?,
    };
    Some(Counts { min, max, rest: rest.strip_prefix('}')? })
}

/// Parses digits without leading zeros.
fn number(text: &str) -> Option<(u32, &str)> {
    let end = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let digits = &text[..end];
    if digits.is_empty() || digits.len() > 1 && digits.starts_with('0') {
        return None;
    }
    Some((digits.parse().unwrap_or(u32::MAX), &text[end..]))
}
