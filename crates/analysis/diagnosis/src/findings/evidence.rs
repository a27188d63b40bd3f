//! Writes the summary of a finding and the facts behind it.

use super::group::Group;
use crate::describe::{self, split};
use crate::distinction::distinction;
use crate::observations::Deployment;
use crate::report::{Evidence, Kind, Unit};
use crate::symptom::{Subject, Symptom};
use crate::system::{Role, System, WHOLE};
use crate::thresholds::evidence::ONLY_SHARE_MIN;
use crate::wording::{amount, counted, duration, names, quote, words_of};
use std::collections::{BTreeMap, BTreeSet};

const EVIDENCE_MAX: usize = 8;
const DEPLOYMENTS_MAX: usize = 3;
/// Maximum number of spans searched for the most frequent error or statement.
const EXAMINED_SPANS_MAX: usize = 1_000;

impl Group<'_> {
    /// Returns the end of a summary, which says how often the problem occurred. It is empty if the problem occurred only once.
    fn repetitions(&self, system: &System<'_>) -> String {
        let [first, _, ..] = &self.occurrences[..] else { return String::new() };
        let span = duration(system.timeline.seconds_of(&(first.start..system.timeline.steps)));
        let times = counted(self.occurrences.len() as f64, "time");
        if self.is_always_alike {
            return format!("; it happened {times} in the last {span}");
        }
        let name = if self.lead.cause == WHOLE { "the system" } else { system.name(self.lead.cause) };
        format!("; {name} had problems {times} in the last {span}")
    }

    /// Returns the finding's summary sentence, and the list of evidence for it.
    pub fn account(
        &self,
        system: &System<'_>,
        deployments: &[(usize, &Deployment)],
    ) -> (String, Vec<Evidence>) {
        let lead = self.lead;
        let harm = self.harm;
        let mut summary = harm.text.clone();
        let mut evidence = vec![evidence_of(system, harm)];
        let mut fact =
            |text: String, time_ms| evidence.push(Evidence { text, time_ms, ..Evidence::default() });
        let own =
            || [lead].into_iter().chain(self.symptoms.iter().copied().filter(|one| one.node == lead.cause));
        // Where several clients see the problem, an attribute of one client's process does not describe it.
        let is_other_client =
            |one: &&Symptom| one.node != lead.node && one.is_incident() && one.path.len() <= 1;
        let is_merged = system.nodes[lead.cause].is_place() || self.symptoms.iter().any(is_other_client);
        let of_all = |one: &Symptom| {
            distinction(system, one.subject, one.sign, &one.episode)
                .filter(|apart| !(is_merged && apart.is_of_source && one.node != lead.cause))
        };
        if let Some(apart) = own().take(3).find_map(of_all) {
            let name = apart.name;
            let value = apart.value;
            summary += &format!(
                "; {} with {name} = {value}",
                if apart.bad_share > ONLY_SHARE_MIN { "only" } else { "mostly" }
            );
            let [bad, good] = [apart.bad_share, apart.good_share].map(|share| amount(share, Unit::Share));
            fact(
                format!("{bad} of the failed or slow spans have {name} = {value}, but {good} of the others."),
                None,
            );
        }
        if let Some((_, own)) = deployments.first().filter(|(id, _)| *id == lead.cause) {
            let of = if harm.node == lead.cause { String::new() } else { format!("{} ", own.service) };
            summary += &format!("; it began after the deployment of {of}{}", own.version);
        }
        let (listed, further) = deployments.split_at(deployments.len().min(DEPLOYMENTS_MAX));
        for (_, Deployment { service, version, previous, at_ns }) in listed {
            let replaced =
                if previous.is_empty() { String::new() } else { format!(" in place of {previous}") };
            fact(format!("Version {version} of {service} was deployed{replaced}."), Some(at_ns / 1_000_000));
        }
        if !further.is_empty() {
            fact(
                format!(
                    "There were also deployments of {}.",
                    names(further.iter().map(|(_, one)| &*one.service))
                ),
                None,
            );
        }
        summary += &(self.repetitions(system) + ".");
        self.add_other_facts(system, &mut evidence);
        (summary, evidence)
    }

    /// Appends the most frequent error and slow statement, then further symptoms up to `EVIDENCE_MAX` items,
    /// and a note on simultaneous problems. Each chart title appears once, and each sign at most twice per
    /// node.
    fn add_other_facts(&self, system: &System<'_>, evidence: &mut Vec<Evidence>) {
        let lead = self.lead;
        let harm = self.harm;
        let current =
            || [lead].into_iter().chain(self.symptoms.iter().copied().filter(|one| !self.is_past(one)));
        for signs in [&[Kind::Errors, Kind::Unreachable][..], &[Kind::Latency]] {
            let mut nearest_first = Vec::from_iter(current().filter(|one| signs.contains(&one.sign)));
            nearest_first.sort_by_key(|one| one.path.len());
            evidence.extend(nearest_first.into_iter().find_map(|one| commonest(system, one)));
        }
        let mut others: Vec<&Symptom> = self.symptoms.clone();
        // A database's own reports best describe what is wrong with calls to it, whichever node is to blame.
        let is_witness =
            |one: &Symptom| one.node == lead.cause || system.nodes[one.node].role == Role::Database;
        others.sort_by_key(|one| (!is_witness(one), self.is_past(one)));
        let mut titles = BTreeSet::from([&lead.chart.title, &harm.chart.title]);
        let mut signs = BTreeMap::from([((lead.node, lead.sign), 1)]);
        for symptom in others.into_iter().filter(|one| titles.insert(&one.chart.title)) {
            let count = signs.entry((symptom.node, symptom.sign)).or_default();
            *count += 1;
            if *count <= 2 && evidence.len() < EVIDENCE_MAX {
                let mut item = evidence_of(system, symptom);
                if self.is_past(symptom) {
                    (item.trace_id, item.time_ms) = (None, item.start_ms);
                }
                evidence.push(item);
            }
        }
        if !lead.attribution.simultaneous.is_empty() {
            let others = names(lead.attribution.simultaneous.iter().map(|id| system.name(*id)));
            let text = format!("It began together with problems of {others}, to which no link is known.");
            evidence.push(Evidence { text, ..Evidence::default() });
        }
    }
}

pub fn evidence_of(system: &System<'_>, symptom: &Symptom) -> Evidence {
    // A message's traces come from all its episodes. A trace may begin a step before its message.
    let steps = symptom.episode.steps.start.saturating_sub(1)..=symptom.episode.steps.end;
    let may_be_within =
        |id: &&u128| system.traces.step_of_trace(**id).is_none_or(|step| steps.contains(&step));
    let trace_id = symptom.trace_ids.iter().find(may_be_within).map(|id| format!("{id:032x}"));
    Evidence {
        text: format!("{}.", symptom.text),
        query: symptom.query.clone(),
        count: symptom.rows.map(|rows| rows.round() as u64),
        trace_id,
        ..during(system, symptom)
    }
}

/// Returns evidence that has only the time range of a symptom filled in.
fn during(system: &System<'_>, symptom: &Symptom) -> Evidence {
    let timeline = &system.timeline;
    let steps = &symptom.episode.steps;
    let [start_ms, end_ms] = [steps.start, steps.end].map(|step| Some(timeline.start_ms(step)));
    Evidence { start_ms, end_ms, ..Evidence::default() }
}

/// Whether an error says more than that a request has failed. For example, `HTTP 500` does not.
fn is_informative(error: &str) -> bool {
    const EMPTY_WORDS: [&str; 8] =
        ["http", "error", "status", "code", "internal", "server", "request", "failed"];
    words_of(error).iter().any(|word| !EMPTY_WORDS.iter().any(|empty| word.eq_ignore_ascii_case(empty)))
}

/// Returns the most frequent error message among a symptom's failed spans. For slow calls to a database or an external host, returns the
/// most frequent statement.
fn commonest(system: &System<'_>, symptom: &Symptom) -> Option<Evidence> {
    let what = match (symptom.sign, symptom.subject) {
        (Kind::Latency, Subject::Calls(edge))
            if !system.nodes[system.edges[edge].server].is_instrumented() =>
        {
            format!("slow call to {}", system.name(system.edges[edge].server))
        }
        (Kind::Latency, _) => return None,
        _ => format!("error in {}", system.name(symptom.node)),
    };
    let mut by_text: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for index in
        split(system, symptom.subject, symptom.sign, &symptom.episode).0.into_iter().take(EXAMINED_SPANS_MAX)
    {
        let span = &system.traces.spans[index];
        let text = match symptom.sign {
            Kind::Latency => span.statement.as_deref().or(Some(&span.name)),
            _ => span.error.as_deref().filter(|error| is_informative(error)),
        };
        text.into_iter().for_each(|text| by_text.entry(text).or_default().push(index));
    }
    let (text, examples) = by_text.into_iter().min_by_key(|(_, spans)| std::cmp::Reverse(spans.len()))?;
    Some(Evidence {
        text: format!("The most frequent {what} is {}.", quote(text)),
        query: describe::query_of(system, symptom.subject, symptom.sign, &symptom.episode, &examples),
        trace_id: Some(format!("{:032x}", system.traces.spans[examples[0]].trace_id)),
        ..during(system, symptom)
    })
}
