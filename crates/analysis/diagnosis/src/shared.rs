//! Finds causes that the call graph does not lead to: hosts and zones, dependencies named in errors, and errors shared by several services.
//!
//! Symptoms with the same cause and time form a *suspect* (`gather`), whose *standing* says how likely it is
//! to be the origin (`assess`). `places`, `named` and `links` then run in this order. Each may attach a
//! suspect that has no parent yet to the suspect that explains it. Finally, the symptoms of each suspect get
//! the cause at the root of its tree.

mod links;
mod named;
mod places;

use crate::describe::load_of;
use crate::observations::Message;
use crate::report::Kind;
use crate::signs::is_failed_answer;
use crate::symptom::{Attribution, Standing, Subject, Symptom};
use crate::system::{Node, Role, System, WHOLE};
use crate::thresholds::suspects::{
    COMMON_SHARE_MIN, DEPLOYMENT_SECONDS_MAX, PROXY_SIZE_SHIFT, RELAYED_SIZE_PENALTY, SLACK_SECONDS,
    SURGE_FACTOR,
};
use crate::timeline::{overlap, ratio};
use std::collections::BTreeSet;
use std::ops::Range;

/// Phrases that servers log when they reload their configuration, and the number of reloads that counts as routine.
const RELOADS: [&str; 4] = ["reconfiguring", "signal process started", "reloading", "Reloading"];
const RELOADS_MAX: usize = 4;

/// The time of a problem.
#[derive(Clone, Debug, Default)]
struct Period {
    steps: Range<usize>,
    /// The steps at which the problem began or recurred.
    onsets: BTreeSet<usize>,
}

/// The symptoms of one cause and time.
#[derive(Default)]
struct Suspect {
    cause: usize,
    /// Indexes of the symptoms. Among the symptoms that began together with the suspect, the one with the highest standing comes
    /// first.
    symptoms: Vec<usize>,
    period: Period,
    is_incident: bool,
    standing: Standing,
    /// Breaks ties between suspects of equal standing. A problem is usually most severe at its origin.
    size: f64,
    /// The kinds of change that began with it.
    signs: BTreeSet<Kind>,
    /// Whether the suspect logs errors that report the failure of something else.
    has_relayed_errors: bool,
    /// The index of the suspect that explains this one.
    parent: Option<usize>,
    /// An additional symptom that explains why the suspect is blamed, if its own symptoms do not.
    account: Option<Symptom>,
    /// Other nodes that fit the evidence about as well.
    rivals: Vec<usize>,
    attribution: Attribution,
}

struct Inquiry<'a> {
    system: &'a System<'a>,
    symptoms: &'a [Symptom],
    suspects: Vec<Suspect>,
    slack: usize,
}

/// Gives symptoms the causes that they share, and adds the symptoms that say why.
pub fn reassign(system: &System<'_>, symptoms: &mut Vec<Symptom>) {
    let slack = system.timeline.steps_in(SLACK_SECONDS);
    let mut inquiry = Inquiry { system, symptoms, suspects: Vec::new(), slack };
    inquiry.gather();
    places::blame(&mut inquiry);
    named::blame(&mut inquiry);
    links::blame(&mut inquiry);
    let roots: Vec<usize> = (0..inquiry.suspects.len()).map(|index| inquiry.root(index)).collect();
    let kinds: Vec<Option<Kind>> = inquiry.suspects.iter().map(|suspect| inquiry.kind_of(suspect)).collect();
    let suspects = inquiry.suspects;
    for (suspect, root) in suspects.iter().zip(roots) {
        let cause = suspects[root].cause;
        let is_root = suspect.parent.is_none();
        let account = suspect.account.clone().map(|account| {
            symptoms.push(account);
            symptoms.len() - 1
        });
        for index in suspect.symptoms.iter().copied().chain(account) {
            let symptom = &mut symptoms[index];
            symptom.attribution =
                Attribution { standing: suspects[root].standing, ..suspects[root].attribution.clone() };
            if is_root {
                symptom.candidates.extend(&suspect.rivals);
            } else {
                symptom.explain_by(cause, kinds[root].unwrap_or(symptom.kind));
            }
        }
    }
}

impl Period {
    fn of(symptom: &Symptom) -> Self {
        let steps = symptom.episode.steps.clone();
        Self { onsets: symptom.strikes.iter().copied().chain([steps.start]).collect(), steps }
    }

    /// Whether two problems happened together: they overlap, and either share most of their time or have
    /// onsets within `slack` steps of each other.
    fn coincides(&self, other: &Self, slack: usize) -> bool {
        let is_near =
            |onset: &usize| other.onsets.range(onset.saturating_sub(slack)..=onset + slack).next().is_some();
        overlap(&self.steps, &other.steps, slack)
            && (self.shares_most_time(other) || self.onsets.iter().any(is_near))
    }

    fn shares_most_time(&self, other: &Self) -> bool {
        let a = &self.steps;
        let b = &other.steps;
        let common = a.end.min(b.end).saturating_sub(a.start.max(b.start));
        common as f64 >= COMMON_SHARE_MIN * a.len().max(b.len()) as f64
    }

    fn first_onset(&self) -> usize {
        self.onsets.first().copied().unwrap_or(self.steps.start)
    }
}

impl Suspect {
    fn new(cause: usize, period: Period, is_incident: bool) -> Self {
        Self { cause, period, is_incident, ..Self::default() }
    }

    fn shows(&self, signs: &[Kind]) -> bool {
        signs.iter().any(|sign| self.signs.contains(sign))
    }
}

impl Inquiry<'_> {
    /// Builds suspects from the symptoms that have an onset. As for findings, the harmful symptoms set their time ranges.
    fn gather(&mut self) {
        let symptoms = self.symptoms;
        let has_onset = |one: &Symptom| one.cause != WHOLE && !one.is_old;
        let mut order: Vec<usize> =
            (0..symptoms.len()).filter(|index| has_onset(&symptoms[*index])).collect();
        order.sort_by_key(|index| {
            let one = &symptoms[*index];
            (one.cause, !one.is_incident(), one.is_minor, one.episode.steps.start)
        });
        for indexes in order.chunk_by(|a, b| symptoms[*a].cause == symptoms[*b].cause) {
            let mut own: Vec<Suspect> = Vec::new();
            for &index in indexes {
                let symptom = &symptoms[index];
                let period = Period::of(&symptoms[index]);
                let joins = |suspect: &Suspect| {
                    suspect.period.coincides(&period, self.slack)
                        || suspect.is_incident && overlap(&suspect.period.steps, &period.steps, 0)
                };
                let position = own.iter().rposition(joins).unwrap_or_else(|| {
                    own.push(Suspect::new(symptom.cause, period.clone(), symptom.is_incident()));
                    own.len() - 1
                });
                let suspect = &mut own[position];
                if symptom.is_incident() || suspect.period.coincides(&period, self.slack) {
                    suspect.period.onsets.extend(period.onsets);
                }
                if symptom.is_incident() {
                    suspect.period.steps.end = suspect.period.steps.end.max(period.steps.end);
                }
                suspect.symptoms.push(index);
            }
            own.iter_mut().for_each(|suspect| self.assess(suspect));
            self.suspects.extend(own);
        }
    }

    /// Sets the standing of a suspect: how strongly the symptoms that began with it suggest that it is the origin.
    fn assess(&self, suspect: &mut Suspect) {
        let mut best = None;
        for (position, symptom) in suspect.symptoms.iter().map(|index| &self.symptoms[*index]).enumerate() {
            let is_telling = !symptom.is_minor || symptom.standing > Standing::Unclear;
            if symptom.is_explained
                || !is_telling
                || !suspect.period.coincides(&Period::of(symptom), self.slack)
            {
                continue;
            }
            suspect.signs.insert(symptom.sign);
            suspect.has_relayed_errors |= symptom.standing == Standing::Relayed;
            let standing = if self.is_general_surge(symptom) { Standing::Surge } else { symptom.standing };
            let key = (standing.max(Standing::Unclear), self.size_of(symptom));
            if best.is_none_or(|(best, _)| key > best) {
                best = Some((key, position));
            }
        }
        let Some(((standing, size), position)) = best else { return };
        suspect.symptoms.swap(0, position);
        let is_proxy = self.system.nodes[suspect.cause].role == Role::Proxy;
        // Failures and latency reach a proxy from its upstreams, so it ranks lower for these. Changes of traffic reach the proxy
        // first, so it ranks higher for those.
        let direction = if suspect.shows(&[Kind::Errors, Kind::Latency, Kind::NewErrors]) {
            -PROXY_SIZE_SHIFT
        } else {
            PROXY_SIZE_SHIFT
        };
        suspect.size = size + direction * f64::from(is_proxy)
            - RELAYED_SIZE_PENALTY * f64::from(suspect.has_relayed_errors);
        // A callee that answered this node with a failure is closer to the origin, even if the callee itself only reports a timeout.
        let is_passed_on = |one: &Symptom| {
            let is_current = one.is_harmful && suspect.period.shares_most_time(&Period::of(one));
            is_current
                && one.node == suspect.cause
                && one
                    .message
                    .is_some_and(|index| is_failed_answer(&self.system.observations.messages[index].text))
        };
        let passes_on = standing == Standing::Unclear
            && suspect.symptoms.iter().any(|index| is_passed_on(&self.symptoms[*index]));
        let standing = if passes_on { Standing::Relayed } else { standing };
        let is_deployed = suspect.is_incident && self.is_deployed(suspect);
        suspect.standing = if is_deployed { standing.max(Standing::Deployed) } else { standing };
    }

    /// Returns the size of a symptom, for breaking ties: the failed share, or the share of the duration that
    /// was added. Traffic changes get a size from -2 to -1, so they rank below both, with the busiest first.
    fn size_of(&self, symptom: &Symptom) -> f64 {
        let episode = &symptom.episode;
        let Some(load) = load_of(self.system, symptom.subject) else {
            return if symptom.standing > Standing::Unclear { symptom.severity } else { 0.0 };
        };
        match symptom.sign {
            Kind::Errors | Kind::Unreachable => episode.levels(&load.failed, &load.count).1,
            Kind::Latency | Kind::Network => {
                let (usual, mean) = episode.levels(&load.seconds, &load.count);
                1.0 - ratio(usual, mean)
            }
            _ => ratio(episode.before(&load.count), episode.before(&self.system.busiest)).min(1.0) - 2.0,
        }
    }

    /// Whether `symptom` is a surge of the whole system's traffic, which shows in more than three quarters of
    /// the instrumented services.
    fn is_general_surge(&self, symptom: &Symptom) -> bool {
        let has_grown = |node: &Node, factor: f64| {
            let (usual, rate) = symptom.episode.rates(&node.requests.count);
            rate >= factor * usual
        };
        // Retries multiply the requests of only some services.
        let counted = || self.system.services().map(|(_, node)| node).filter(|node| node.is_instrumented());
        symptom.kind == Kind::TrafficSurge
            && symptom.subject == Subject::Requests(symptom.cause, None)
            && has_grown(&self.system.nodes[WHOLE], SURGE_FACTOR)
            && 4 * counted().filter(|node| has_grown(node, SURGE_FACTOR.sqrt())).count()
                > 3 * counted().count()
    }

    /// Whether a suspect got a new version, or loaded its configuration again, shortly before its problem.
    fn is_deployed(&self, suspect: &Suspect) -> bool {
        let timeline = &self.system.timeline;
        let start = suspect.period.steps.start;
        let name = self.system.name(suspect.cause);
        let steps = start.saturating_sub(timeline.steps_in(DEPLOYMENT_SECONDS_MAX))..start + 2;
        let is_reload = |message: &&Message| {
            *message.service == *name && RELOADS.iter().any(|words| message.text.contains(words))
        };
        let is_only_then = |message: &Message| {
            let mut logged = message.count.iter().enumerate().filter(|(_, count)| **count > 0.0);
            logged.clone().count() <= RELOADS_MAX && logged.any(|(step, _)| steps.contains(&step))
        };
        self.system.deployments(start, DEPLOYMENT_SECONDS_MAX).any(|(id, _)| id == suspect.cause)
            || self.system.observations.messages.iter().filter(is_reload).any(is_only_then)
    }

    fn coincide(&self, a: usize, b: usize) -> bool {
        self.suspects[a].period.coincides(&self.suspects[b].period, self.slack)
    }

    /// Whether the harm of `effect` began too long before `origin` to be its result. Their onsets can still coincide, because a
    /// problem gets another onset whenever it continues after a pause or a gap in the data.
    fn began_before(&self, effect: &Suspect, origin: &Suspect) -> bool {
        // Scrapes and probes date an outage exactly, whereas rare events blur an onset.
        let is_dated = |symptom: &Symptom| symptom.sign == Kind::Unreachable && symptom.measure.is_some();
        let has_exact_onset = origin.symptoms.first().is_some_and(|index| is_dated(&self.symptoms[*index]));
        effect.is_incident
            && effect.period.steps.start + self.slack < origin.period.first_onset()
            && (has_exact_onset || !origin.period.shares_most_time(&effect.period))
    }

    /// Returns the suspect at `node` that began at the same time as the suspect `other`.
    fn suspect_at(&self, node: usize, other: usize) -> Option<usize> {
        (0..self.suspects.len())
            .rfind(|index| self.suspects[*index].cause == node && self.coincide(*index, other))
    }

    /// Returns the suspect whose symptoms include failed or slow requests at `node`, and that began at about
    /// the same time as the suspect `other`.
    fn suspect_behind(&self, node: usize, other: usize) -> Option<usize> {
        let is_harm = |one: &Symptom| {
            one.node == node
                && one.is_incident()
                && matches!(one.sign, Kind::Errors | Kind::Latency | Kind::Network)
        };
        let harms =
            |index: usize| self.suspects[index].symptoms.iter().any(|at| is_harm(&self.symptoms[*at]));
        (0..self.suspects.len())
            .rfind(|index| *index != other && self.coincide(*index, other) && harms(*index))
    }

    /// Adds a suspect without symptoms at a node, with the time of another one.
    fn add_suspect(&mut self, node: usize, other: usize) -> usize {
        let Suspect { period, is_incident, .. } = &self.suspects[other];
        self.suspects.push(Suspect::new(node, period.clone(), *is_incident));
        self.suspects.len() - 1
    }

    fn root(&self, mut index: usize) -> usize {
        while let Some(parent) = self.suspects[index].parent {
            index = parent;
        }
        index
    }

    /// Makes `parent` the parent of `effect`, unless `effect` already has a parent or this would close a
    /// cycle. Returns whether it did.
    fn attach(&mut self, effect: usize, parent: usize) -> bool {
        let is_possible = self.suspects[effect].parent.is_none() && self.root(parent) != effect;
        if is_possible {
            self.suspects[effect].parent = Some(parent);
        }
        is_possible
    }

    /// The kind of problem to which a suspect's effects are attributed.
    fn kind_of(&self, suspect: &Suspect) -> Option<Kind> {
        let first = suspect.symptoms.first().map(|index| &self.symptoms[*index]);
        suspect.account.as_ref().or(first).map(|symptom| symptom.kind)
    }

    /// Copies a symptom so that it describes `cause`. It adds no strength to a finding.
    fn account(&self, symptom: usize, cause: usize, kind: Kind, text: String) -> Symptom {
        let mut account =
            Symptom { cause, kind, text, is_explained: false, ..self.symptoms[symptom].clone() };
        (account.path, account.candidates) = (vec![account.node], Vec::new());
        account.episode.significance = 0.0;
        account
    }
}
