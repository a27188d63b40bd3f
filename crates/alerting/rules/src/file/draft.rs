//! A rule group from a client, before its SLOs are expanded into rules and its expressions are parsed. Limits
//! are checked at this stage, because parsing can take a thousand times the memory of the request.

use super::size::{GroupSize, SizeCounter};
use super::slo::{RULES_PER_SLO, SLO_TARGET};
use super::{RuleGroup, check, raw};
use base::unit::Period;
use base::{Error, Result};
use config::yaml::WithLocation;

/// YAML aliases and SLOs may expand the texts of a group to this size, or to this multiple of the request
/// size if that is larger.
const EXPANDED_BYTES_MAX: usize = 16 << 20;
const EXPANSION_FACTOR_MAX: usize = 8;

/// Maximum number of errors that a response lists.
const ERRORS_MAX: usize = 100;

/// A group that is valid YAML with known keys.
#[derive(Debug)]
pub struct GroupDraft(WithLocation<raw::Group>);

impl GroupDraft {
    /// Reads the YAML of a group.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if `text` is not a rule group, and [`base::ErrorKind::Limit`] if it
    /// expands too much.
    pub fn decode(text: &str) -> Result<Self> {
        let group: WithLocation<raw::Group> = config::yaml::from_str(text)
            .map_err(|error| Error::invalid(format!("unable to decoded rule group: {}", error.message())))?;
        let limit = EXPANDED_BYTES_MAX.max(text.len().saturating_mul(EXPANSION_FACTOR_MAX));
        match group.value.text_bytes() {
            bytes if bytes <= limit => Ok(Self(group)),
            bytes => Err(Error::limit(format!(
                "with its YAML aliases and SLOs expanded, the group has {bytes} bytes of text, but the limit is {limit}; \
                 split the group or shorten the texts that it repeats"
            ))),
        }
    }

    pub fn name(&self) -> &str {
        &self.0.value.name
    }

    pub fn interval(&self) -> Option<Period> {
        self.0.value.interval.filter(|interval| !interval.is_zero())
    }

    /// Counts the rules and SLOs. The other fields of the result are 0.
    pub fn counts(&self) -> GroupSize {
        let rules = self.0.value.rules();
        let slos = self.0.value.slos().len();
        // The API returns an SLO as its generated rules, and clients send those back, so count such SLOs too.
        let expanded = rules.iter().filter(|rule| rule.value.record.as_deref() == Some(SLO_TARGET)).count();
        GroupSize { rules: rules.len() + RULES_PER_SLO * slos, slos: slos + expanded, ..GroupSize::default() }
    }

    /// Estimates the size that the group will have in `namespace`. To save memory, it expands one SLO at a
    /// time.
    pub fn size(&self, namespace: &str) -> GroupSize {
        let group = &self.0.value;
        let tenants = group.source_tenants.as_deref().unwrap_or_default();
        let mut counter = SizeCounter::new(namespace, &group.name, &group.labels, tenants);
        group.rules().iter().for_each(|rule| counter.add(&rule.value.to_rule()));
        let of_slos = group.slos().iter().flat_map(|slo| slo.value.rules(slo.location).unwrap_or_default());
        of_slos.for_each(|rule| counter.add(&rule.to_rule()));
        counter.size
    }

    /// Makes the rules of SLOs, and checks all rules.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the errors of the group.
    pub fn check(self) -> Result<RuleGroup> {
        let mut errors = Vec::new();
        let mut groups = check::groups(vec![self.0], &mut errors);
        match groups.pop() {
            Some(group) if errors.is_empty() => Ok(group),
            _ => {
                let more = errors.len().saturating_sub(ERRORS_MAX);
                let mut texts: Vec<_> =
                    errors.into_iter().take(ERRORS_MAX).map(|error| error.message).collect();
                texts.extend((more > 0).then(|| format!("and {more} more errors")));
                Err(Error::invalid(texts.join("; ")))
            }
        }
    }
}
