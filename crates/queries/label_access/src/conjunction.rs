//! Boolean logic on conjunctions: lists of matchers that must all match. A conjunction is the only condition
//! on streams that a store understands, so a policy with several selectors needs several selections.
//! `disjoint` rewrites them so that no stream is read twice. For example, `{a="1"}` or `{b="2"}` becomes
//! `{a="1"}` and `{b="2", a!="1"}`.

use base::{Error, Result};
use model::go_regex::GoRegex;
use model::{MatchOp, Matcher};

/// Matchers that must all match.
pub type Conjunction = Vec<Matcher>;

/// Maximum number of selections that one selection is split into.
const SELECTIONS_MAX: usize = 64;

/// Returns the values that `matcher` compares with; `None` for a regular expression that is not a short list of literals.
pub fn literal_values(matcher: &Matcher) -> Option<Vec<String>> {
    if matches!(matcher.op, MatchOp::Equal | MatchOp::NotEqual) {
        return Some(vec![matcher.value.clone()]);
    }
    let regex = GoRegex::anchored(&matcher.value).ok()?;
    regex.exact_literals()?.iter().map(|value| String::from_utf8(value.clone()).ok()).collect()
}

/// Returns the same condition on another label, without compiling it again.
pub fn renamed(matcher: &Matcher, name: &str) -> Matcher {
    let mut matcher = matcher.clone();
    name.clone_into(&mut matcher.name);
    matcher
}

fn opposite(op: MatchOp) -> MatchOp {
    match op {
        MatchOp::Equal => MatchOp::NotEqual,
        MatchOp::NotEqual => MatchOp::Equal,
        MatchOp::Regex => MatchOp::NotRegex,
        MatchOp::NotRegex => MatchOp::Regex,
    }
}

/// Result of `matcher` for all streams that match `known`; `None` if it may differ among them.
fn outcome(known: &[Matcher], matcher: &Matcher) -> Option<bool> {
    known.iter().filter(|fact| fact.name == matcher.name && !fact.is_hint()).find_map(|fact| {
        // A known matcher decides if it fixes the value, if it is the same matcher or its negation, or if it
        // rules out the value that `matcher` compares with.
        if fact.op == MatchOp::Equal {
            Some(matcher.matches(&fact.value))
        } else if fact.value == matcher.value && [fact.op, opposite(fact.op)].contains(&matcher.op) {
            Some(fact.op == matcher.op)
        } else if matches!(matcher.op, MatchOp::Equal | MatchOp::NotEqual) && !fact.matches(&matcher.value) {
            Some(matcher.op == MatchOp::NotEqual)
        } else {
            None
        }
    })
}

/// Combines two conjunctions, omitting the matchers of `added` that `known` implies. Returns `None` if no stream can match both.
pub fn and(known: &[Matcher], added: &[Matcher]) -> Option<Conjunction> {
    let mut all = known.to_vec();
    for matcher in added {
        match outcome(&all, matcher) {
            Some(true) => {}
            Some(false) => return None,
            None => all.push(matcher.clone()),
        }
    }
    Some(all)
}

/// Returns disjoint conjunctions for the streams that match `kept` but not `removed`. Each one fails a
/// different matcher of `removed`, and passes those before it. For example, removing `{a="1", b="2"}` from
/// `{}` gives `{a!="1"}` and `{a="1", b!="2"}`.
fn subtract(mut kept: Conjunction, removed: &[Matcher]) -> Result<Vec<Conjunction>> {
    let Some(both) = and(&kept, removed) else { return Ok(vec![kept]) };
    let mut parts = Vec::new();
    for matcher in both.into_iter().skip(kept.len()) {
        parts.extend(and(&kept, &[Matcher::new(&matcher.name, opposite(matcher.op), &matcher.value)?]));
        kept.push(matcher);
    }
    Ok(parts)
}

/// Returns mutually exclusive conjunctions that together match the same streams as `alternatives`.
pub fn disjoint(alternatives: &[Conjunction]) -> Result<Vec<Conjunction>> {
    let mut all = Vec::new();
    for (at, alternative) in alternatives.iter().enumerate() {
        let mut parts = vec![alternative.clone()];
        for earlier in &alternatives[..at] {
            for part in std::mem::take(&mut parts) {
                parts.extend(subtract(part, earlier)?);
            }
            check_count(all.len() + parts.len())?;
        }
        all.extend(parts);
    }
    Ok(all)
}

/// Fails if `count` selections are too many.
pub fn check_count(count: usize) -> Result<()> {
    if count <= SELECTIONS_MAX {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "the selectors of the access policy would split each query into more than {SELECTIONS_MAX} selections; use fewer \
         labels, and selectors that differ in only one label"
    )))
}

#[cfg(test)]
mod tests;
