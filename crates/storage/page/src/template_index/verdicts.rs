//! Tests a [`TemplateQuery`] on each template of an index.
//!
//! Every step yields one verdict per template. Verdicts are combined with `min` for "and" and `max` for "or".
//! From the inside out:
//!
//! - `find` searches the distinct literals for a probe, and `of_literals` passes their verdicts on to their
//!   templates.
//! - `of_pattern` requires all probes of an alternative, any alternative of a requirement, and all
//!   requirements.
//! - `verdicts` requires any pattern of a condition, and all conditions.

use super::read::TemplateIndex;
use crate::condition::PreparedRegex;
use crate::template_mask::VARIABLE;
use crate::template_query::{Pattern, Probe, Requirement, TemplateQuery, Verdict};
use base::Result;
use std::cell::OnceCell;

/// The verdict of each template of `index`.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn verdicts(query: &TemplateQuery, index: &TemplateIndex) -> Result<Vec<Verdict>> {
    let search = IndexSearch { index, lowercase: OnceCell::new() };
    let mut all = search.same(Verdict::Always);
    for (is_negated, patterns) in &query.conditions {
        let mut any = search.same(Verdict::Never);
        for pattern in patterns {
            combine(&mut any, &search.of_pattern(pattern)?, Verdict::max);
        }
        combine(&mut all, &any, |all, any| all.min(if *is_negated { any.negated() } else { any }));
    }
    Ok(all)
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
        // The literals that contain the first probe of any alternative of the last requirement. They include
        // every literal that the expression matches on its own.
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
                    let found = find(probe, index, text);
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
        // An unanchored expression that matches the fixed text between two variables matches every line of
        // the template.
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

    /// Returns, for each template, the highest verdict among those of its literals that are in `literals`.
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

/// The literals that may have `probe`, with their verdicts. `text` is `index`'s text, possibly in another
/// letter case.
fn find(probe: &Probe, index: &TemplateIndex, text: &[u8]) -> Vec<(usize, Verdict)> {
    let mut found = Vec::new();
    let mut from = 0;
    while let Some(start) = probe.core.find(&text[from..]).map(|offset| from + offset) {
        let literal = index.literal_at(start);
        let range = index.text_range(literal);
        let before = &text[range.start..start];
        let behind = &text[start + probe.core.needle().len()..range.end];
        let left = side_verdict(&probe.prefix, before.last(), before.ends_with(&probe.prefix));
        let right = side_verdict(&probe.suffix, behind.first(), behind.starts_with(&probe.suffix));
        let verdict = left.min(right).min(probe.verdict_max);
        found.extend((verdict != Verdict::Never).then_some((literal, verdict)));
        // Skip the rest of the literal if no further occurrence could improve its verdict.
        from = if verdict == probe.verdict_max { range.end } else { start + 1 };
    }
    found
}

/// Decides whether lines contain `side`, the needle's prefix or suffix, next to the core. `neighbour` is the template's byte next to the
/// core, and `has_side` says whether the template's bytes there equal `side`.
fn side_verdict(side: &[u8], neighbour: Option<&u8>, has_side: bool) -> Verdict {
    match neighbour {
        Some(&VARIABLE) if !side.is_empty() => Verdict::Maybe,
        _ if has_side => Verdict::Always,
        _ => Verdict::Never,
    }
}
