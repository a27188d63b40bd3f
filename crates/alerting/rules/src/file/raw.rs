//! Rule files as they are written, with the positions of their parts.

use super::RuleError;
use super::slo::Slo;
use base::unit::Period;
use config::yaml::{self, Location, WithLocation};
use serde::{Deserialize, Deserializer};
use std::collections::BTreeMap;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Document {
    /// Namespace of the groups, in files for `mimirtool`.
    pub namespace: Option<String>,
    /// Groups; `None` for a key without a value.
    pub groups: Option<Vec<WithLocation<Group>>>,
    /// SLOs, which form the group `slos`.
    pub slos: Option<Vec<WithLocation<Slo>>>,
}

/// A group as written.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Group {
    pub name: String,
    pub interval: Option<Period>,
    #[serde(alias = "evaluation_delay")]
    pub query_offset: Option<Period>,
    pub limit: Option<usize>,
    #[serde(deserialize_with = "texts")]
    pub labels: BTreeMap<String, String>,
    pub source_tenants: Option<Vec<String>>,
    pub align_evaluation_time_on_interval: Option<bool>,
    pub rules: Option<Vec<WithLocation<Rule>>>,
    /// The owner as JSON, which only stored groups may have.
    pub trefoil_owner: Option<String>,
    /// SLOs, whose rules follow the others.
    pub slos: Option<Vec<WithLocation<Slo>>>,
}

impl Group {
    /// Creates the group `slos` for the top-level SLOs of a file.
    pub fn of_slos(slos: Vec<WithLocation<Slo>>) -> WithLocation<Self> {
        let location = slos.first().map_or(Location::default(), |first| first.location);
        WithLocation {
            value: Self { name: "slos".to_owned(), slos: Some(slos), ..Self::default() },
            location,
        }
    }

    pub fn rules(&self) -> &[WithLocation<Rule>] {
        self.rules.as_deref().unwrap_or_default()
    }

    pub fn slos(&self) -> &[WithLocation<Slo>] {
        self.slos.as_deref().unwrap_or_default()
    }

    /// Total length of all texts, including the copies in the rules that SLOs generate.
    pub fn text_bytes(&self) -> usize {
        let rules = self.rules().iter().map(|rule| rule.value.text_bytes());
        let slos = self.slos().iter().map(|slo| slo.value.text_bytes());
        let tenants = self.source_tenants.iter().flatten().map(String::len);
        self.name.len() + map_bytes(&self.labels) + rules.chain(slos).chain(tenants).sum::<usize>()
    }
}

/// A rule as written.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Rule {
    pub record: Option<String>,
    pub alert: Option<String>,
    pub expr: Option<WithLocation<String>>,
    #[serde(rename = "for")]
    pub hold: Option<Period>,
    pub keep_firing_for: Option<Period>,
    #[serde(deserialize_with = "texts")]
    pub labels: BTreeMap<String, String>,
    #[serde(deserialize_with = "texts")]
    pub annotations: BTreeMap<String, String>,
}

impl Rule {
    /// The rule, unchecked.
    pub fn to_rule(&self) -> super::Rule {
        super::Rule {
            record: self.record.clone().unwrap_or_default(),
            alert: self.alert.clone().unwrap_or_default(),
            expr: self.expr.as_ref().map(|expr| expr.value.clone()).unwrap_or_default(),
            hold: self.hold.unwrap_or_default(),
            keep_firing_for: self.keep_firing_for.unwrap_or_default(),
            labels: self.labels.clone(),
            annotations: self.annotations.clone(),
        }
    }

    fn text_bytes(&self) -> usize {
        let texts = [self.record.as_ref(), self.alert.as_ref(), self.expr.as_ref().map(|expr| &expr.value)];
        let maps = map_bytes(&self.labels) + map_bytes(&self.annotations);
        maps + texts.into_iter().flatten().map(String::len).sum::<usize>()
    }
}

/// Length of all names and texts.
pub fn map_bytes(texts: &BTreeMap<String, String>) -> usize {
    texts.iter().map(|(name, text)| name.len() + text.len()).sum()
}

/// Deserializes a map of strings. A key without a value, as templating tools often leave it, gets an empty
/// string.
pub fn texts<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, String>, D::Error> {
    let texts = Option::<BTreeMap<String, Option<String>>>::deserialize(deserializer)?;
    Ok(texts.into_iter().flatten().map(|(name, text)| (name, text.unwrap_or_default())).collect())
}

/// Reads the documents of a file; an empty one has none.
///
/// # Errors
/// Text that is not YAML, an unknown key, or a value of the wrong type.
pub fn documents(text: &str) -> Result<Vec<Document>, RuleError> {
    let trees = yaml::documents(text);
    trees.and_then(|trees| trees.iter().map(yaml::Tree::read).collect()).map_err(|error| yaml_error(&error))
}

pub fn yaml_error(error: &yaml::Error) -> RuleError {
    RuleError::at(error.location(), error.message().to_owned())
}
