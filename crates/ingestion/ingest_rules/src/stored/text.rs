//! Rules as the text of requests and answers.

use crate::IngestRule;
use base::{Error, Result};
use config::yaml::{self, Tree};
use serde_json::Value;

/// Parses one rule in JSON or YAML.
///
/// # Errors
/// [`base::ErrorKind::Invalid`].
pub fn parse_rule(body: &[u8]) -> Result<IngestRule> {
    IngestRule::read(parse(body)?)
}

/// Parses `rules: […]` in JSON or YAML. With `allows_single`, the body can be one rule instead.
///
/// # Errors
/// [`base::ErrorKind::Invalid`].
pub fn parse_rules(body: &[u8], allows_single: bool) -> Result<Vec<IngestRule>> {
    let mut value = parse(body)?;
    let has_one_key = value.as_object().is_some_and(|keys| keys.len() == 1);
    match value.get_mut("rules").map(Value::take) {
        Some(Value::Array(rules)) if has_one_key => rules.into_iter().map(IngestRule::read).collect(),
        None if allows_single => Ok(vec![IngestRule::read(value)?]),
        _ => Err(Error::invalid(
            "the body must have the key rules with a list of ingest rules, and no other key",
        )),
    }
}

fn parse(body: &[u8]) -> Result<Value> {
    let text = base::text_file::decode(body.to_vec())
        .map_err(|error| Error::invalid(format!("cannot read the body: {error}")))?;
    // YAML lacks JSON's escapes for surrogate pairs.
    serde_json::from_str(&text).or_else(|_| {
        yaml::parse(&text)
            .map_err(|error| Error::invalid(format!("the body is neither JSON nor YAML: {error}")))
    })
}

/// One rule as YAML.
///
/// # Errors
/// Errors of [`Tree::to_yaml`].
pub fn rule_yaml(rule: &IngestRule) -> Result<String> {
    Tree::of(rule)?.to_yaml()
}

/// The YAML that [`parse_rules`] reads.
///
/// # Errors
/// Errors of [`Tree::to_yaml`].
pub fn rules_yaml(rules: &[IngestRule]) -> Result<String> {
    Tree::of(&std::collections::BTreeMap::from([("rules", rules)]))?.to_yaml()
}
