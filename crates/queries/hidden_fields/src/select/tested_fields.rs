//! Lets the store test the values of fields that need no mask, as most do.

use crate::masker::Masker;
use crate::rule::hides_field;
use crate::text;
use aws_lc_rs::digest::{SHA256, digest};
use model::fields::TestedField;
use std::sync::Arc;

/// Returns the tests of `field` for use on stored lines. Only values that need no mask are tested and treated as interchangeable, so the
/// reader's tests never see a hidden value. Returns `None` if the field is hidden by name.
pub fn stored_tests(masker: &Masker, field: &TestedField) -> Option<TestedField> {
    if hides_field(&masker.rules, field.name.as_bytes()) {
        return None;
    }
    let rules = masker.rules.clone();
    let visible_outcome = field.outcome.clone();
    let has_patterns = rules.iter().any(|rule| !rule.patterns.is_empty());
    let outcome = move |value: &str| {
        // Masking the value alone is not enough, because its context in the line matters. A pattern may begin
        // at the colon before a JSON number, an escape may be decoded together with the text around it, and
        // the members of an object may be hidden by a path that begins outside the value.
        let may_be_hidden = value.contains(['%', '&'])
            || text::has_members(value.as_bytes())
            || text::mask(&rules, value.as_bytes()).is_some()
            || has_patterns && text::mask(&rules, format!(":{value}").as_bytes()).is_some();
        if may_be_hidden { None } else { visible_outcome(value) }
    };
    let rules_hash = digest(&SHA256, format!("{:?}", masker.rules).as_bytes());
    Some(TestedField {
        name: field.name.clone(),
        // Pages cache test outcomes under this description for all readers, so it must identify the rules.
        description: format!(
            "{} unless hidden by {}",
            field.description,
            base::hex::encode(rules_hash.as_ref())
        ),
        outcome: Arc::new(outcome),
        comparisons: None,
    })
}
