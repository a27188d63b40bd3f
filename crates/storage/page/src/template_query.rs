//! A request's text conditions, prepared for searching a template index.
//!
//! The needle `failed after 3` has the *core* `iled after `, which begins and ends with bytes that cannot be part of a variable. If a line
//! contains the needle, its template therefore contains the masked core. The bytes around the core decide the rest: `fa` must be the end of
//! the preceding literal or of a variable, and `3` can only be the start of a variable.

use crate::condition::{Condition, PreparedRegex, TextPattern, lowercase_pieces};
use crate::template_mask::{Masker, VARIABLE, is_variable_byte, literals_of};
use memchr::memmem::Finder;

/// Maximum number of probes for one text, or for one alternative of an expression.
const PROBES_MAX: usize = 3;

/// Whether the lines of a template match. The order makes `min` a conjunction and `max` a disjunction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    Never,
    /// Whether a line matches depends on its variables.
    Maybe,
    Always,
}

impl Verdict {
    pub fn negated(self) -> Self {
        match self {
            Self::Never => Self::Always,
            Self::Maybe => Self::Maybe,
            Self::Always => Self::Never,
        }
    }
}

/// The part of a needle that lies in one literal.
#[derive(Debug)]
pub struct Probe {
    /// Bytes in front of the core, which may belong to a variable.
    pub prefix: Vec<u8>,
    /// A finder for one literal of the masked core.
    pub core: Finder<'static>,
    pub suffix: Vec<u8>,
    /// The strongest verdict for a template that contains this probe. Only a needle without digits can give a certain match.
    pub verdict_max: Verdict,
}

impl Probe {
    /// Returns one probe for each literal of the masked core of `needle`. Returns no probe if the whole
    /// needle could lie inside a variable.
    fn all_of(needle: &[u8], verdict_max: Verdict) -> Vec<Self> {
        let is_fixed = |byte: &u8| !is_variable_byte(*byte);
        let Some((start, last)) = needle.iter().position(is_fixed).zip(needle.iter().rposition(is_fixed))
        else {
            return Vec::new();
        };
        let mut core = Vec::new();
        Masker::default().append_template(&needle[start..=last], &mut core);
        let verdict_max = if needle.iter().any(u8::is_ascii_digit) { Verdict::Maybe } else { verdict_max };
        let probe = |literal: &[u8]| Self {
            prefix: if literal.starts_with(&[VARIABLE]) { Vec::new() } else { needle[..start].to_vec() },
            core: Finder::new(literal).into_owned(),
            suffix: if literal.ends_with(&[VARIABLE]) { Vec::new() } else { needle[last + 1..].to_vec() },
            verdict_max,
        };
        literals_of(&core).map(probe).collect()
    }

    /// Returns the most selective probes of all `needles`, or `None` if they have no probes.
    fn best_of(needles: &[impl AsRef<[u8]>], verdict_max: Verdict) -> Option<Vec<Self>> {
        let mut probes =
            Vec::from_iter(needles.iter().flat_map(|needle| Self::all_of(needle.as_ref(), verdict_max)));
        probes.sort_by_key(|probe| std::cmp::Reverse(probe.core.needle().len()));
        // One-byte probes are not selective, because nearly every literal contains a given byte.
        let useful = probes.iter().take(PROBES_MAX).filter(|probe| probe.core.needle().len() > 1).count();
        probes.truncate(useful.max(1));
        (!probes.is_empty()).then_some(probes)
    }
}

/// A requirement that a template meets if it contains all probes of at least one alternative.
#[derive(Debug)]
pub struct Requirement {
    pub alternatives: Vec<Vec<Probe>>,
    /// Whether the probes are in lower case and match case-insensitively.
    pub is_lowercase: bool,
}

/// A text or an expression of a line filter.
#[derive(Debug)]
pub struct Pattern {
    /// The requirements for a match. If there are none, templates cannot decide whether a line matches.
    pub requirements: Vec<Requirement>,
    /// The expression, if it is unanchored. If it matches a literal, it then matches every line that contains the literal.
    pub unanchored: Option<PreparedRegex>,
}

impl Pattern {
    fn new(pattern: &TextPattern) -> Self {
        let requirement = |is_lowercase| move |alternatives| Requirement { alternatives, is_lowercase };
        match pattern {
            TextPattern::Text(text) => {
                let probes = Probe::best_of(&[text.bytes()], Verdict::Always).map(|probes| vec![probes]);
                Self { requirements: Vec::from_iter(probes.map(requirement(false))), unanchored: None }
            }
            TextPattern::Regex(regex) => {
                let literals = regex.required_texts().filter(|texts| !texts.is_lowercase);
                let literals: Option<Vec<_>> = literals.and_then(|texts| {
                    texts.any_of.iter().map(|text| Probe::best_of(&[text], Verdict::Maybe)).collect()
                });
                let pieces = lowercase_pieces(&regex.regex);
                let pieces: Option<Vec<_>> =
                    pieces.iter().map(|pieces| Probe::best_of(pieces, Verdict::Maybe)).collect();
                let requirements =
                    literals.map(requirement(false)).into_iter().chain(pieces.map(requirement(true)));
                Self {
                    requirements: requirements.collect(),
                    unanchored: regex.is_unanchored.then(|| regex.clone()),
                }
            }
        }
    }
}

/// The conditions on texts of a request, prepared for templates.
#[derive(Debug)]
pub struct TemplateQuery {
    /// Whether each condition is negated, and its patterns.
    pub conditions: Vec<(bool, Vec<Pattern>)>,
}

impl TemplateQuery {
    pub fn new(conditions: &[Condition]) -> Self {
        let texts = conditions.iter().filter_map(|condition| match condition {
            Condition::Text(text) => Some((text.negated, text.patterns.iter().map(Pattern::new).collect())),
            _ => None,
        });
        Self { conditions: texts.collect() }
    }

    /// Whether the template index can help, because at least one condition has requirements for all its
    /// patterns.
    pub fn is_useful(&self) -> bool {
        self.conditions
            .iter()
            .any(|(_, patterns)| patterns.iter().all(|pattern| !pattern.requirements.is_empty()))
    }
}
