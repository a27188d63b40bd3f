//! Groups symptoms by their cause and time, and ranks the groups.

use crate::cause;
use crate::change::SIGNIFICANCE_STRONG;
use crate::describe::{self, split};
use crate::distinction::distinction;
use crate::explain::can_overload;
use crate::novelty;
use crate::observations::Deployment;
use crate::report::{Basis, Confidence, Evidence, Finding, Kind, Section, State, Unit};
use crate::symptom::{Standing, Subject, Symptom};
use crate::system::{RELEASE_SECONDS, System, WHOLE};
use crate::timeline::{PRESENT_SECONDS, largest, overlap, total};
use crate::wording::{amount, counted, duration, names, quote};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hasher as _;
use std::ops::Range;

const EVIDENCE_MAX: usize = 8;
const CANDIDATES_MAX: usize = 3;
/// Symptoms whose spans are searched for the onset.
const ONSET_SYMPTOMS_MAX: usize = 3;
/// A deployment explains a network delay that began at most this long after it. New pods show such a delay at once or not at all.
const NETWORK_DEPLOYMENT_SECONDS_MAX: f64 = 180.0;
/// Longest problem that a single restart explains.
const RESTART_SECONDS_MAX: f64 = 180.0;
/// Episodes that are closer are one occurrence.
const PAUSE_SECONDS_MIN: f64 = 60.0;
/// Significance that a finding needs while it goes on, and after it has ended.
const NOTABLE_SIGNIFICANCES: (f64, f64) = (9.0, 14.0);
/// Kinds that explain more come first. A finding gets the first of these kinds that its cause shows.
const KINDS: [Kind; 14] = [
    Kind::OomKills,
    Kind::Restarts,
    Kind::Retries,
    Kind::TrafficSurge,
    Kind::Network,
    Kind::Unreachable,
    Kind::Saturation,
    Kind::Errors,
    Kind::QueueLag,
    Kind::Latency,
    Kind::NewErrors,
    Kind::MissingOperation,
    Kind::TrafficDrop,
    Kind::Silence,
];

/// Symptoms with one cause that follow each other closely. The strongest comes first.
struct Group<'a> {
    symptoms: Vec<&'a Symptom>,
    /// The symptom that says best what is wrong with the cause.
    lead: &'a Symptom,
    /// The symptom for the headline: failed or slow requests where they were measured, as near to the cause as possible.
    harm: &'a Symptom,
    is_incident: bool,
    /// The times of the symptoms that matter, in order.
    occurrences: Vec<Range<usize>>,
    /// Whether every occurrence showed the same sign as `harm`, so that its sentence describes all of them.
    is_always_alike: bool,
}

/// The findings, ranked. Symptoms are sorted by strength.
pub fn rank(system: &System<'_>, symptoms: &[Symptom]) -> Vec<Finding> {
    let mut by_id: BTreeMap<(usize, Kind), Group<'_>> = BTreeMap::new();
    for group in groups(system, symptoms) {
        let key = (group.lead.cause, group.lead.kind);
        let merged = match by_id.remove(&key) {
            Some(earlier) if earlier.is_incident && !group.is_incident => earlier,
            Some(earlier) if earlier.is_incident == group.is_incident => {
                let is_always_alike =
                    earlier.is_always_alike && group.is_always_alike && is_alike(earlier.harm, group.harm);
                Group {
                    occurrences: [earlier.occurrences, group.occurrences].concat(),
                    is_always_alike,
                    ..group
                }
            }
            _ => group,
        };
        by_id.insert(key, merged);
    }
    let mut findings: Vec<Finding> = by_id.values().map(|group| group.finding(system)).collect();
    // A guessed cause takes the rank of its strongest effect, which then comes after it.
    for index in 0..findings.len() {
        let Finding { cause, candidates, section, score, .. } = findings[index].clone();
        let guess = candidates.first().filter(|_| cause.basis == Basis::Simultaneous);
        if let Some(origin) =
            findings.iter_mut().find(|one| Some(&one.service) == guess && one.section == section)
        {
            origin.score = origin.score.max(score);
            findings[index].score /= 2.0;
        }
    }
    findings
        .sort_by(|a, b| a.section.cmp(&b.section).then(b.score.total_cmp(&a.score)).then(a.id.cmp(&b.id)));
    findings
}

/// Groups in the order of time for each cause.
fn groups<'a>(system: &System<'_>, symptoms: &'a [Symptom]) -> Vec<Group<'a>> {
    let mut sorted: Vec<&Symptom> = symptoms.iter().collect();
    // Harm decides the bounds of a group, so that a long harmless change does not join separate incidents.
    sorted.sort_by_key(|symptom| (symptom.cause, !symptom.is_incident(), symptom.episode.steps.start));
    let slack = system.timeline.steps_in(PRESENT_SECONDS / 2.0);
    let mut groups = Vec::new();
    for symptoms in sorted.chunk_by(|a, b| a.cause == b.cause) {
        let mut parts: Vec<(Range<usize>, Vec<&Symptom>)> = Vec::new();
        for &symptom in symptoms {
            let steps = &symptom.episode.steps;
            match parts.iter_mut().rev().find(|(part, _)| overlap(part, steps, slack)) {
                Some((part, members)) => {
                    if symptom.is_incident() || !members[0].is_incident() {
                        part.end = part.end.max(steps.end);
                    }
                    members.push(symptom);
                }
                None => parts.push((steps.clone(), vec![symptom])),
            }
        }
        parts.sort_by_key(|(part, _)| part.start);
        groups.extend(parts.into_iter().filter_map(|(_, members)| Group::new(system, members)));
    }
    groups
}

impl<'a> Group<'a> {
    fn new(system: &System<'_>, mut symptoms: Vec<&'a Symptom>) -> Option<Self> {
        symptoms.sort_by(|a, b| b.strength().total_cmp(&a.strength()));
        let is_serving = |one: &Symptom| {
            let (steps, requests) = (&one.episode.steps, &system.nodes[one.cause].requests.count);
            total(requests, &(steps.start.midpoint(steps.end)..steps.end)) > 0.0
        };
        let is_harmful =
            symptoms.iter().any(|one| one.is_incident() && !(one.is_indirect && is_serving(one)));
        let is_incident = symptoms.iter().any(|symptom| symptom.is_incident());
        let counts =
            |symptom: &&&Symptom| symptom.is_incident() == is_incident && symptom.episode.significance > 0.0;
        let mut times: Vec<Range<usize>> =
            symptoms.iter().filter(counts).map(|one| one.episode.steps.clone()).collect();
        times.sort_by_key(|steps| steps.start);
        let mut occurrences: Vec<Range<usize>> = Vec::new();
        for steps in times {
            match occurrences.last_mut() {
                Some(last) if steps.start < last.end + system.timeline.steps_in(PAUSE_SECONDS_MIN) => {
                    last.end = last.end.max(steps.end);
                }
                _ => occurrences.push(steps),
            }
        }
        let latest = occurrences.last()?;
        let least = if system.timeline.is_ongoing(latest) {
            NOTABLE_SIGNIFICANCES.0
        } else {
            NOTABLE_SIGNIFICANCES.1
        };
        if symptoms.iter().all(|symptom| symptom.is_minor || symptom.episode.significance < least) {
            return None;
        }
        let lead = lead_of(system, &symptoms, latest, is_incident)?;
        let is_felt = |one: &&Symptom| {
            let is_current = one.is_harmful && !one.is_old && one.episode.steps.end > latest.start;
            is_current && one.subject != Subject::Other && matches!(one.sign, Kind::Errors | Kind::Latency)
        };
        let felt = symptoms.iter().copied().filter(is_felt).filter(|_| lead.subject == Subject::Other);
        let is_part = |one: &Symptom| matches!(one.subject, Subject::Requests(_, Some(_)));
        let harm =
            felt.min_by_key(|one| (one.path.len(), one.sign, one.is_explained, is_part(one))).unwrap_or(lead);
        let shows_harm = |occurrence: &Range<usize>| {
            symptoms.iter().any(|one| is_alike(one, harm) && overlap(&one.episode.steps, occurrence, 0))
        };
        let is_always_alike = occurrences.iter().all(shows_harm);
        Some(Self { symptoms, lead, harm, is_incident: is_harmful, occurrences, is_always_alike })
    }

    /// Computes the score by which findings are ranked. The strongest symptom counts in full, and each further kind of sign adds
    /// a fraction. Among similar scores, an earlier start ranks higher, and so does a problem that is still visible at the very
    /// end. The score is lower for a cause that is old or rarely used.
    fn score(&self, system: &System<'_>, is_deployed: bool) -> f64 {
        let mut signs = BTreeSet::new();
        let distinct = self
            .symptoms
            .iter()
            .filter(|symptom| signs.insert((symptom.sign, symptom.node == symptom.cause)));
        let strength: f64 =
            distinct.zip([1.0, 0.3, 0.2, 0.1]).map(|(symptom, weight)| symptom.strength() * weight).sum();
        let age = 1.0 - self.latest().start as f64 / system.timeline.steps as f64;
        let is_paused =
            |seconds| self.latest().end + system.timeline.steps_in(seconds) < system.timeline.settled;
        let pause = 0.25 * f64::from(is_paused(PAUSE_SECONDS_MIN / 2.0))
            + 0.3 * f64::from(is_paused(PAUSE_SECONDS_MIN * 0.75));
        let at_cause = self
            .symptoms
            .iter()
            .filter(|one| one.kind == self.lead.kind && !one.is_explained && one.path.len() <= 1);
        let is_near = |one: &&&Symptom| one.path.is_empty() || matches!(one.subject, Subject::Calls(_));
        let current =
            at_cause.filter(is_near).filter(|one| one.is_old == self.lead.is_old).chain([&self.lead]);
        let weight = current.map(|one| novelty::weight(system, one)).fold(0.0, f64::max);
        weight * strength * (1.0 + 0.1 * age + 0.1 * f64::from(is_deployed) - pause)
    }

    fn latest(&self) -> Range<usize> {
        self.occurrences.last().cloned().unwrap_or_default()
    }

    /// Whether a symptom had ended before the latest occurrence.
    fn is_past(&self, symptom: &Symptom) -> bool {
        symptom.episode.steps.end <= self.latest().start
    }

    /// The end of a summary that says how often the problem occurred; empty if it did once.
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

    /// The deployments near the onset in the same environment: those of the cause first, and the newest first.
    fn deployments<'o>(&self, system: &System<'o>) -> Vec<(usize, &'o Deployment)> {
        let lead = self.lead;
        let seconds =
            if lead.kind == Kind::Network { NETWORK_DEPLOYMENT_SECONDS_MAX } else { RELEASE_SECONDS };
        let mut all =
            Vec::from_iter(system.deployments(self.latest().start.min(lead.episode.steps.start), seconds));
        all.retain(|(id, _)| !lead.episode.is_against_day_before() && !system.are_apart(*id, lead.node));
        all.sort_by_key(|(id, one)| (*id != lead.cause, std::cmp::Reverse(one.at_ns)));
        all
    }

    /// The start of the first failed or slow span in the first step, or else the start of that step.
    fn onset_ms(&self, system: &System<'_>) -> i64 {
        let (start, traces) = (self.latest().start, &system.traces);
        let is_first = |one: &&&Symptom| {
            matches!(one.sign, Kind::Errors | Kind::Unreachable | Kind::Latency | Kind::Network)
                && one.episode.steps.start == start
                && one.episode.baseline.first().is_some_and(|steps| steps.start < start)
        };
        let first = self.symptoms.iter().filter(is_first).take(ONSET_SYMPTOMS_MAX);
        let spans = first.flat_map(|one| split(system, one.subject, one.sign, &one.episode).0);
        let times = spans.filter(|span| traces.steps[*span] == start).map(|span| traces.spans[span].start_ns);
        times.min().map_or(system.timeline.start_ms(start), |time_ns| time_ns / 1_000_000)
    }

    fn finding(&self, system: &System<'_>) -> Finding {
        let (lead, timeline, latest) = (self.lead, &system.timeline, self.latest());
        let id = id_of(lead.kind, system.name(lead.cause));
        let (is_ongoing, is_expected) =
            (timeline.is_ongoing(&latest), system.observations.expected.contains(&id));
        let deployments = self.deployments(system);
        let (summary, mut evidence) = self.account(system, &deployments);
        let names = |nodes: &mut dyn Iterator<Item = usize>, most: usize| -> Vec<String> {
            let mut seen = BTreeSet::from([lead.cause, WHOLE]);
            nodes
                .filter(|node| seen.insert(*node))
                .take(most)
                .map(|node| system.name(node).to_owned())
                .collect()
        };
        let doubts = if lead.sign == Kind::MissingOperation { &[] } else { &lead.candidates[..] };
        let others =
            lead.attribution.guess.iter().chain(doubts.iter().rev()).chain(&self.symptoms[0].candidates);
        // Findings are filtered by this list, so it is complete.
        let affected = names(&mut self.symptoms.iter().flat_map(|one| &one.path).copied(), usize::MAX);
        let is_own_error = |one: &&Symptom| {
            one.node == lead.cause && one.message.is_some() && one.standing >= Standing::OwnError
        };
        let (mut cause, is_conclusive) =
            cause::of(system, lead, self.symptoms.iter().any(is_own_error), &affected);
        let sign = (!std::ptr::eq(self.harm, lead)).then(|| evidence_of(system, lead));
        cause.sign = sign.as_ref().map(|fact| fact.text.clone());
        let statement =
            self.is_incident.then(|| Evidence { text: cause.text.clone(), ..Evidence::default() });
        evidence.splice(1..1, statement.into_iter().chain(sign));
        // A log line can also be missing because somebody changed a setting.
        let is_clear = self.symptoms.iter().any(|one| {
            one.subject != Subject::Statement && one.episode.significance >= 1.5 * SIGNIFICANCE_STRONG
        });
        Finding {
            id,
            service: system.name(lead.cause).to_owned(),
            kind: lead.kind,
            state: if is_ongoing { State::Ongoing } else { State::Ended },
            section: match (self.is_incident && !is_expected, is_ongoing) {
                (true, true) => Section::Now,
                (true, false) => Section::Earlier,
                (false, _) => Section::WorthALook,
            },
            summary,
            cause,
            confidence: if is_clear && is_conclusive && doubts.is_empty() {
                Confidence::Strong
            } else {
                Confidence::Weak
            },
            score: self.score(system, deployments.iter().any(|(id, _)| *id == lead.cause))
                * if is_ongoing || self.is_incident { 1.0 } else { 0.5 },
            start_ms: self.onset_ms(system),
            end_ms: (!is_ongoing).then(|| timeline.start_ms(latest.end)),
            occurrences: self.occurrences.len() as u32,
            is_expected,
            affected,
            candidates: names(&mut others.copied(), CANDIDATES_MAX),
            evidence,
            chart: lead.chart.clone(),
        }
    }

    /// The summary and the evidence.
    fn account(&self, system: &System<'_>, deployments: &[(usize, &Deployment)]) -> (String, Vec<Evidence>) {
        let (lead, harm) = (self.lead, self.harm);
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
            let (name, value) = (apart.name, apart.value);
            summary += &format!(
                "; {} with {name} = {value}",
                if apart.bad_share > 0.97 { "only" } else { "mostly" }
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
        let (listed, further) = deployments.split_at(deployments.len().min(CANDIDATES_MAX));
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

    fn add_other_facts(&self, system: &System<'_>, evidence: &mut Vec<Evidence>) {
        let (lead, harm) = (self.lead, self.harm);
        let current =
            || [lead].into_iter().chain(self.symptoms.iter().copied().filter(|one| !self.is_past(one)));
        for signs in [&[Kind::Errors, Kind::Unreachable][..], &[Kind::Latency]] {
            evidence.extend(
                current().filter(|one| signs.contains(&one.sign)).find_map(|one| commonest(system, one)),
            );
        }
        let mut others: Vec<&Symptom> = self.symptoms.clone();
        others.sort_by_key(|one| (one.node != lead.cause, self.is_past(one)));
        let mut titles = BTreeSet::from([&lead.chart.title, &harm.chart.title]);
        let mut signs = BTreeMap::from([((lead.node, lead.sign), 1)]);
        for symptom in others.into_iter().filter(|one| titles.insert(&one.chart.title)) {
            let count = signs.entry((symptom.node, symptom.sign)).or_default();
            *count += 1;
            if *count <= 2 && evidence.len() < EVIDENCE_MAX {
                let mut item = evidence_of(system, symptom);
                item.trace_id.take_if(|_| self.is_past(symptom));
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

/// Chooses among the symptoms of the latest occurrence. A harmless change leads only if it came with the harm and can cause it.
fn lead_of<'a>(
    system: &System<'_>,
    symptoms: &[&'a Symptom],
    latest: &Range<usize>,
    is_incident: bool,
) -> Option<&'a Symptom> {
    let is_harmful = |kind: Kind| symptoms.iter().any(|one| one.kind == kind && one.is_incident());
    let rated = symptoms.iter().filter(|one| !one.is_explained).map(|&one| {
        let steps = &one.episode.steps;
        let is_current = overlap(steps, latest, 2) && (one.is_incident() || !one.is_old || !is_incident);
        let can_cause = match one.kind {
            Kind::OomKills | Kind::Restarts => true,
            Kind::Saturation if one.episode.baseline.is_empty() || 2 * steps.len() < latest.len() => false,
            Kind::Saturation => {
                is_harmful(Kind::Latency) || is_harmful(Kind::Network) || one.chart.unit == Unit::Share
            }
            _ => can_overload(system, one),
        };
        // One restart explains a short problem. If the problem lasts, the restart has only brought the new release or setting.
        let is_outlasted = one.kind == Kind::Restarts
            && latest.len() > system.timeline.steps_in(RESTART_SECONDS_MAX).max(2 * steps.len())
            && !symptoms.iter().any(|other| other.sign == Kind::Restarts && other.is_harmful);
        let counts =
            if is_incident { is_harmful(one.kind) || can_cause } else { one.kind == symptoms[0].kind };
        // A process that waits for CPU time seems to have a slow network.
        let is_contention = one.kind == Kind::Saturation && one.chart.unit == Unit::Cores && one.is_harmful;
        let ranked_as = if is_contention { Kind::TrafficSurge } else { one.kind };
        let rank = KINDS.iter().position(|kind| *kind == ranked_as).unwrap_or(KINDS.len());
        let is_at_cause =
            one.node == one.cause || matches!(one.subject, Subject::Calls(_)) && one.path.len() <= 1;
        let is_direct = one.sign == one.kind || one.sign == Kind::TrafficDrop;
        let is_whole = !matches!(one.subject, Subject::Requests(_, Some(_)));
        let points = [
            (is_current, 2_000.0),
            (counts && !is_outlasted, 1_000.0),
            (is_at_cause, 8.0),
            (is_direct, 4.0),
            (one.episode.significance > 0.0, 2.0),
            (is_whole, 1.0),
        ];
        (
            one,
            points.iter().map(|(holds, points)| f64::from(*holds) * points).sum::<f64>()
                - 40.0 * rank as f64
                - 20.0 * f64::from(is_contention),
        )
    });
    largest(rated).map(|(symptom, _)| symptom).or(symptoms.first().copied())
}

fn is_alike(a: &Symptom, b: &Symptom) -> bool {
    (a.node, a.sign) == (b.node, b.sign)
}

fn evidence_of(system: &System<'_>, symptom: &Symptom) -> Evidence {
    // The traces of a message are those of all its episodes. A trace may begin a step before its message.
    let steps = symptom.episode.steps.start.saturating_sub(1)..=symptom.episode.steps.end;
    let may_be_within =
        |id: &&u128| system.traces.step_of_trace(**id).is_none_or(|step| steps.contains(&step));
    let trace_id = symptom.trace_ids.iter().find(may_be_within).map(|id| format!("{id:032x}"));
    Evidence { text: format!("{}.", symptom.text), time_ms: None, query: symptom.query.clone(), trace_id }
}

/// The most frequent message of the failed spans of a symptom, or name of its slow calls of a database or an outside host.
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
    let mut counts = BTreeMap::new();
    for index in split(system, symptom.subject, symptom.sign, &symptom.episode).0.into_iter().take(1_000) {
        let span = &system.traces.spans[index];
        let text = if symptom.sign == Kind::Latency { Some(&span.name) } else { span.error.as_ref() };
        if let Some(text) = text.filter(|text| !text.trim().is_empty()) {
            counts.entry(text).or_insert((0.0, index)).0 += 1.0;
        }
    }
    let ((text, example), _) =
        largest(counts.into_iter().map(|(text, (count, span))| ((text, span), count)))?;
    let text = format!("The most frequent {what} is {}.", quote(text));
    let trace_id = Some(format!("{:032x}", system.traces.spans[example].trace_id));
    let query = describe::query_of(system, symptom.subject, symptom.sign, &symptom.episode, Some(example));
    Some(Evidence { text, time_ms: None, query, trace_id })
}

/// A URL-safe id. A name that had to be changed or cut is followed by its FNV-1a hash, so that ids stay distinct.
fn id_of(kind: Kind, service: &str) -> String {
    let kind = format!("{kind:?}").to_lowercase();
    let safe: String =
        service.chars().filter(|c| c.is_ascii_alphanumeric() || "-_".contains(*c)).take(64).collect();
    if service.is_empty() {
        kind
    } else if safe == service {
        format!("{kind}-{safe}")
    } else {
        let mut hasher = fnv::FnvHasher::default();
        hasher.write(service.as_bytes());
        format!("{kind}-{safe}-{:016x}", hasher.finish())
    }
}
