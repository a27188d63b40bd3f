//! Configuration in Alertmanager's YAML format.

mod editable;
mod masked;

pub use crate::global::GlobalConfig;
pub use editable::EditableText;
use masked::masked;

use crate::interval::{TimeInterval, TimeIntervalConfig};
use crate::matchers::{Matchers, all_matchers};
use crate::receiver::ReceiverConfig;
use crate::route::{Route, RouteConfig};
use crate::schedule::Schedule;
use base::{Error, Result};
use config::yaml;
use serde::Deserialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// A configuration file as written.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ConfigFile {
    /// Defaults of receivers.
    pub global: GlobalConfig,
    /// Root of the routing tree.
    pub route: Option<RouteConfig>,
    /// Alerts that silence others.
    pub inhibit_rules: Vec<InhibitRuleConfig>,
    /// Targets of notifications.
    pub receivers: Vec<ReceiverConfig>,
    /// Paths or patterns of files with templates.
    pub templates: Vec<String>,
    /// Named time intervals.
    pub time_intervals: Vec<NamedIntervals>,
    /// Older name of `time_intervals`.
    pub mute_time_intervals: Vec<NamedIntervals>,
    /// Where Alertmanager sends traces of its own work. Trefoil sends none.
    pub tracing: Option<Value>,
    /// Where Alertmanager records its events. Trefoil has them in the tenant's logs.
    pub event_recorder: Option<Value>,
}

/// Named time intervals.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NamedIntervals {
    name: String,
    #[serde(default)]
    time_intervals: Vec<TimeIntervalConfig>,
}

/// Rule by which an alert silences others.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct InhibitRuleConfig {
    /// Name of the rule, for its readers.
    pub name: String,
    source_match: BTreeMap<String, String>,
    source_match_re: BTreeMap<String, String>,
    source_matchers: Vec<String>,
    target_match: BTreeMap<String, String>,
    target_match_re: BTreeMap<String, String>,
    target_matchers: Vec<String>,
    equal: Vec<String>,
}

/// Parsed rule by which an alert silences others.
#[derive(Clone, Debug)]
pub struct InhibitRule {
    /// Conditions on the alert that silences.
    pub source: Matchers,
    /// Conditions on the alerts that are silenced.
    pub target: Matchers,
    /// Labels whose values must be equal in both.
    pub equal: Vec<String>,
}

/// Configuration that is ready to be used.
#[derive(Clone, Debug)]
pub struct Config {
    /// Text of the file without its secrets.
    pub masked_text: String,
    /// Defaults of receivers.
    pub global: GlobalConfig,
    /// Root of the routing tree.
    pub route: Route,
    /// Rules of inhibition.
    pub inhibit_rules: Vec<InhibitRule>,
    /// Receivers by name.
    pub receivers: BTreeMap<String, ReceiverConfig>,
    /// On-call schedules by the names of their receivers.
    pub schedules: BTreeMap<String, Schedule>,
    /// Patterns of template files.
    pub templates: Vec<String>,
    /// Time intervals by name.
    pub intervals: BTreeMap<String, Vec<TimeInterval>>,
    /// Sections of the file that have no effect.
    pub unused_sections: Vec<&'static str>,
}

impl Config {
    /// Parses a file and checks that all names in it exist.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the text of Alertmanager where it has the same check.
    pub fn parse(text: &str) -> Result<Self> {
        let file: ConfigFile = yaml::from_str(text)
            .map_err(|error| Error::invalid(format!("invalid Alertmanager configuration: {error}")))?;
        let route = file.route.ok_or_else(|| Error::invalid("no routes provided"))?;
        let mut receivers = BTreeMap::new();
        for mut receiver in file.receivers {
            receiver.complete(&file.global)?;
            let name = receiver.name.clone();
            if name.is_empty() {
                return Err(Error::invalid("missing name in receiver"));
            }
            if receivers.insert(name.clone(), receiver).is_some() {
                return Err(Error::invalid(format!("notification config name {name:?} is not unique")));
            }
        }
        let schedules = schedules(&receivers)?;
        check_escalations(&receivers)?;
        let mut intervals = BTreeMap::new();
        for named in file.time_intervals.iter().chain(&file.mute_time_intervals) {
            let parsed = named.time_intervals.iter().map(TimeInterval::parse).collect::<Result<Vec<_>>>()?;
            if intervals.insert(named.name.clone(), parsed).is_some() {
                return Err(Error::invalid(format!("time interval {:?} is not unique", named.name)));
            }
        }
        let route = Route::parse(&route)?;
        let unused = [("tracing", file.tracing.is_some()), ("event_recorder", file.event_recorder.is_some())];
        check_names(&route, &receivers.keys().collect(), &intervals.keys().collect())?;
        Ok(Self {
            masked_text: masked(text),
            global: file.global,
            route,
            inhibit_rules: file.inhibit_rules.iter().map(InhibitRule::parse).collect::<Result<_>>()?,
            receivers,
            schedules,
            templates: file.templates,
            intervals,
            unused_sections: unused.iter().filter(|(_, is_set)| *is_set).map(|(name, _)| *name).collect(),
        })
    }
}

/// Schedules of `receivers`. Their people must be receivers that notify somebody themselves.
fn schedules(receivers: &BTreeMap<String, ReceiverConfig>) -> Result<BTreeMap<String, Schedule>> {
    let mut schedules = BTreeMap::new();
    for (name, config) in receivers.iter().filter_map(|(name, one)| Some((name, one.schedule.as_ref()?))) {
        let in_receiver = |error: Error| Error::invalid(format!("receiver {name:?}: schedule: {error}"));
        let schedule = Schedule::parse(config).map_err(in_receiver)?;
        let has_contact = |person: &&String| receivers.get(*person).is_some_and(|one| one.schedule.is_none());
        if let Some(person) = schedule.people.iter().find(|person| !has_contact(person)) {
            let text = format!("{person:?} must be a receiver without a schedule");
            return Err(in_receiver(Error::invalid(text)));
        }
        schedules.insert(name.clone(), schedule);
    }
    Ok(schedules)
}

/// Only the receiver of a route escalates, so steps of the receiver of a step would never be taken.
fn check_escalations(receivers: &BTreeMap<String, ReceiverConfig>) -> Result<()> {
    for (name, config) in receivers {
        let steps = config.escalation.iter().map(|step| &step.receiver);
        for other in steps.chain(config.schedule.iter().flat_map(|schedule| &schedule.people)) {
            let problem = match receivers.get(other) {
                None => format!("there is no receiver {other:?}"),
                Some(found) if found.escalation.is_empty() => continue,
                Some(_) => format!("{other:?} has an escalation itself; write all steps here"),
            };
            return Err(Error::invalid(format!("receiver {name:?}: escalation: {problem}")));
        }
    }
    Ok(())
}

fn check_names(route: &Route, receivers: &BTreeSet<&String>, intervals: &BTreeSet<&String>) -> Result<()> {
    if !receivers.contains(&route.receiver) {
        return Err(Error::invalid(format!("undefined receiver {:?} used in route", route.receiver)));
    }
    let mut used = route.mute_time_intervals.iter().chain(&route.active_time_intervals);
    if let Some(name) = used.find(|name| !intervals.contains(name)) {
        return Err(Error::invalid(format!("undefined time interval {name:?} used in route")));
    }
    route.routes.iter().try_for_each(|route| check_names(route, receivers, intervals))
}

impl InhibitRule {
    fn parse(config: &InhibitRuleConfig) -> Result<Self> {
        Ok(Self {
            source: all_matchers(&config.source_match, &config.source_match_re, &config.source_matchers)?,
            target: all_matchers(&config.target_match, &config.target_match_re, &config.target_matchers)?,
            equal: config.equal.clone(),
        })
    }
}

#[cfg(test)]
mod tests;
