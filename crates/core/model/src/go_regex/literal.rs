//! Literal texts within an expression, for searches without the regex engine.

use regex_syntax::hir::literal::Extractor;
use regex_syntax::hir::{Hir, HirKind};

/// Maximum number of texts that are looked up one by one.
const EXACT_LITERALS_MAX: usize = 64;

/// Implements [`super::GoRegex::required_literal`].
pub fn required_literal(hir: &Hir) -> Option<Vec<u8>> {
    longest(hir).filter(|bytes| !bytes.is_empty()).map(<[u8]>::to_vec)
}

fn longest(hir: &Hir) -> Option<&[u8]> {
    match hir.kind() {
        HirKind::Literal(literal) => Some(&literal.0),
        HirKind::Capture(group) => longest(&group.sub),
        HirKind::Repetition(repetition) if repetition.min > 0 => longest(&repetition.sub),
        HirKind::Concat(parts) => parts.iter().filter_map(longest).max_by_key(|bytes| bytes.len()),
        _ => None,
    }
}

/// Implements [`super::GoRegex::exact_literals`]. Expressions with `^`, `$` or `\b` have none, since these match no
/// characters.
pub fn exact_literals(hir: &Hir) -> Option<Vec<Vec<u8>>> {
    if !hir.properties().look_set().is_empty() {
        return None;
    }
    let texts = Extractor::new().limit_total(EXACT_LITERALS_MAX).extract(hir);
    if !texts.is_exact() {
        return None;
    }
    Some(texts.literals()?.iter().map(|text| text.as_bytes().to_vec()).collect())
}
