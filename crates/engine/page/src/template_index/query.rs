//! Tests the conditions on texts of a request on each template of an index.
//!
//! The needle `failed after 3` has the *core* `iled after `, which begins and ends with bytes that no variable has. So the
//! template of each line that contains the needle contains the template of the core. The bytes around the core decide the rest:
//! `fa` must be the end of the literal before it or of a variable, and `3` can only be the start of a variable.

use super::VARIABLE;
use super::literals::literals_of;
use super::mask::{Masker, is_variable_byte};
use super::read::TemplateIndex;
use crate::condition::{Condition, PreparedRegex, TextPattern, lowercase_pieces};
use base::Result;
use memchr::memmem::Finder;
use std::cell::OnceCell;

/// Most probes that are searched for one text, or for one alternative of an expression.
const PROBES_MAX: usize = 3;

/// Whether the lines of a template match. The order makes `min` a conjunction and `max` a disjunction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    Never,
    /// It depends on the variables.
    Maybe,
    Always,
}

impl Verdict {
    fn negated(self) -> Self {
        match self {
            Self::Never => Self::Always,
            Self::Maybe => Self::Maybe,
            Self::Always => Self::Never,
        }
    }
}

/// The part of a needle that lies in one literal.
#[derive(Debug)]
struct Probe {
    /// Bytes in front of the core, which may belong to a variable.
    prefix: Vec<u8>,
    /// One literal of the template of the core.
    core: Finder<'static>,
    suffix: Vec<u8>,
    /// The verdict of a template that has the part: only a needle without digits can be certain.
    verdict_max: Verdict,
}

impl Probe {
    /// The probes of `needle`; none if a variable can hold all of it.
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

    /// The probes of all `needles` that rule out most; `None` if there are none.
    fn best_of(needles: &[impl AsRef<[u8]>], verdict_max: Verdict) -> Option<Vec<Self>> {
        let mut probes =
            Vec::from_iter(needles.iter().flat_map(|needle| Self::all_of(needle.as_ref(), verdict_max)));
        probes.sort_by_key(|probe| std::cmp::Reverse(probe.core.needle().len()));
        // Nearly every literal has a given byte.
        let useful = probes.iter().take(PROBES_MAX).filter(|probe| probe.core.needle().len() > 1).count();
        probes.truncate(useful.max(1));
        (!probes.is_empty()).then_some(probes)
    }

    /// The literals that may have this part of the needle, with their verdicts. `text` is that of `index` in some case.
    fn find(&self, index: &TemplateIndex, text: &[u8]) -> Vec<(usize, Verdict)> {
        let (mut found, mut from) = (Vec::new(), 0);
        while let Some(start) = self.core.find(&text[from..]).map(|offset| from + offset) {
            let literal = index.literal_at(start);
            let range = index.text_range(literal);
            let (before, behind) =
                (&text[range.start..start], &text[start + self.core.needle().len()..range.end]);
            let left = side_verdict(&self.prefix, before.last(), before.ends_with(&self.prefix));
            let right = side_verdict(&self.suffix, behind.first(), behind.starts_with(&self.suffix));
            let verdict = left.min(right).min(self.verdict_max);
            found.extend((verdict != Verdict::Never).then_some((literal, verdict)));
            from = if verdict == self.verdict_max { range.end } else { start + 1 };
        }
        found
    }
}

/// Whether lines have the `side` of a needle beside its core. Their template has the byte `neighbour` there, and `has_side` if
/// its bytes are those of the side.
fn side_verdict(side: &[u8], neighbour: Option<&u8>, has_side: bool) -> Verdict {
    match neighbour {
        Some(&VARIABLE) if !side.is_empty() => Verdict::Maybe,
        _ if has_side => Verdict::Always,
        _ => Verdict::Never,
    }
}

/// Holds for a template that has all probes of one alternative.
#[derive(Debug)]
struct Requirement {
    alternatives: Vec<Vec<Probe>>,
    /// Whether the probes are in lower case, and stand for any case.
    is_lowercase: bool,
}

/// A text or an expression of a line filter.
#[derive(Debug)]
struct Pattern {
    /// Without any, templates cannot tell whether a line matches.
    requirements: Vec<Requirement>,
    /// An expression that matches every line with a literal that it matches.
    unanchored: Option<PreparedRegex>,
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
    conditions: Vec<(bool, Vec<Pattern>)>,
}

impl TemplateQuery {
    pub fn new(conditions: &[Condition]) -> Self {
        let texts = conditions.iter().filter_map(|condition| match condition {
            Condition::Text(text) => Some((text.negated, text.patterns.iter().map(Pattern::new).collect())),
            _ => None,
        });
        Self { conditions: texts.collect() }
    }

    /// Whether templates can decide one of the conditions.
    pub fn is_useful(&self) -> bool {
        self.conditions
            .iter()
            .any(|(_, patterns)| patterns.iter().all(|pattern| !pattern.requirements.is_empty()))
    }

    /// The verdict of each template of `index`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub(super) fn verdicts(&self, index: &TemplateIndex) -> Result<Vec<Verdict>> {
        let search = IndexSearch { index, lowercase: OnceCell::new() };
        let mut all = search.same(Verdict::Always);
        for (is_negated, patterns) in &self.conditions {
            let mut any = search.same(Verdict::Never);
            for pattern in patterns {
                combine(&mut any, &search.of_pattern(pattern)?, Verdict::max);
            }
            combine(&mut all, &any, |all, any| all.min(if *is_negated { any.negated() } else { any }));
        }
        Ok(all)
    }
}

fn combine(verdicts: &mut [Verdict], others: &[Verdict], operator: impl Fn(Verdict, Verdict) -> Verdict) {
    verdicts.iter_mut().zip(others).for_each(|(verdict, other)| *verdict = operator(*verdict, *other));
}

/// Computes verdicts for all templates of an index.
struct IndexSearch<'i> {
    index: &'i TemplateIndex,
    /// The text of the index in lower case.
    lowercase: OnceCell<Vec<u8>>,
}

impl IndexSearch<'_> {
    fn same(&self, verdict: Verdict) -> Vec<Verdict> {
        vec![verdict; self.index.template_count()]
    }

    fn of_pattern(&self, pattern: &Pattern) -> Result<Vec<Verdict>> {
        let index = self.index;
        let mut verdicts =
            self.same(if pattern.requirements.is_empty() { Verdict::Maybe } else { Verdict::Always });
        // Literals with the first probe of an alternative. A literal that matches by itself is among them.
        let mut candidates = Vec::new();
        for Requirement { alternatives, is_lowercase } in &pattern.requirements {
            let text: &[u8] = if *is_lowercase {
                self.lowercase.get_or_init(|| index.text.to_ascii_lowercase())
            } else {
                &index.text
            };
            let mut any = self.same(Verdict::Never);
            candidates.clear();
            for probes in alternatives {
                let mut all = self.same(Verdict::Always);
                for (at, probe) in probes.iter().enumerate() {
                    let found = probe.find(index, text);
                    candidates.extend(found.iter().filter(|_| at == 0).map(|(literal, _)| *literal));
                    combine(&mut all, &self.of_literals(found)?, Verdict::min);
                }
                combine(&mut any, &all, Verdict::max);
            }
            combine(&mut verdicts, &any, Verdict::min);
            if verdicts.iter().all(|verdict| *verdict == Verdict::Never) {
                return Ok(verdicts);
            }
        }
        if let Some(PreparedRegex { regex, .. }) = &pattern.unanchored {
            let is_match = |literal: &usize| {
                let text = &index.text[index.text_range(*literal)];
                text.split(|byte| *byte == VARIABLE).any(|part| regex.matches_valid_part(part))
            };
            let certain = candidates.into_iter().filter(is_match).map(|literal| (literal, Verdict::Always));
            combine(&mut verdicts, &self.of_literals(certain)?, Verdict::max);
        }
        Ok(verdicts)
    }

    /// The highest verdict of the `literals` of each template.
    fn of_literals(&self, literals: impl IntoIterator<Item = (usize, Verdict)>) -> Result<Vec<Verdict>> {
        let mut verdicts = self.same(Verdict::Never);
        for (literal, verdict) in literals {
            self.index.for_each_template(literal, |templates| {
                verdicts[templates].iter_mut().for_each(|known| *known = verdict.max(*known));
            })?;
        }
        Ok(verdicts)
    }
}
