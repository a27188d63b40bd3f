//! Turns groups of symptoms into ranked findings.

mod evidence;
mod group;
mod headline;
mod score;

use crate::cause;
use crate::describe::split;
use crate::observations::Deployment;
use crate::report::{Basis, Confidence, Evidence, Finding, Kind, Section, State};
use crate::symptom::{Standing, Subject, Symptom};
use crate::system::{RELEASE_SECONDS, System, WHOLE};
use crate::thresholds::findings::{
    CLEAR_SIGNIFICANCE_MIN, GUESSED_EFFECT_DIVISOR, NETWORK_DEPLOYMENT_SECONDS_MAX, ONSET_SYMPTOMS_MAX,
    RELATED_DEPLOYMENT_SECONDS_MAX, SAME_ONSET_SECONDS_MAX,
};
use evidence::evidence_of;
use group::Group;
use score::ScoreFacts;
use std::collections::BTreeSet;
use std::hash::Hasher as _;

const CANDIDATES_MAX: usize = 3;

/// The findings, ranked. Symptoms are sorted by strength.
pub fn rank(system: &System<'_>, symptoms: &[Symptom]) -> Vec<Finding> {
    let mut findings = Vec::from_iter(group::all(system, symptoms).iter().map(|group| group.finding(system)));
    // A guessed cause takes the score of its strongest effect if that is higher, and the effect is demoted to
    // come after it.
    for index in 0..findings.len() {
        let Finding { cause, candidates, section, score, .. } = findings[index].clone();
        let guess = candidates.first().filter(|_| cause.basis == Basis::Simultaneous);
        if let Some(origin) =
            findings.iter_mut().find(|one| Some(&one.service) == guess && one.section == section)
        {
            origin.score = origin.score.max(score);
            findings[index].score /= GUESSED_EFFECT_DIVISOR;
        }
    }
    findings
        .sort_by(|a, b| a.section.cmp(&b.section).then(b.score.total_cmp(&a.score)).then(a.id.cmp(&b.id)));
    findings
}

/// Sets `part_of` of each of the ranked `findings` to the first higher-ranked incident that began at about
/// the same time and has the same probable cause.
pub fn relate(findings: &mut [Finding]) {
    fn probable_cause(one: &Finding) -> &String {
        one.candidates.first().filter(|_| one.cause.basis == Basis::Simultaneous).unwrap_or(&one.service)
    }
    for index in 0..findings.len() {
        let own = &findings[index];
        let is_whole = |other: &&Finding| {
            let is_incident = other.section != Section::WorthALook && other.part_of.is_none();
            let fits_section =
                own.section == other.section || own.section == Section::WorthALook && !own.is_expected;
            let began_together = own.start_ms.abs_diff(other.start_ms) as f64 <= 1e3 * SAME_ONSET_SECONDS_MAX;
            is_incident && fits_section && began_together && probable_cause(own) == probable_cause(other)
        };
        findings[index].part_of = findings[..index].iter().find(is_whole).map(|whole| whole.id.clone());
    }
}

impl Group<'_> {
    /// Returns the deployments of the involved services near the onset. Deployments of the cause come first, then the newest.
    fn deployments<'o>(&self, system: &System<'o>) -> Vec<(usize, &'o Deployment)> {
        let lead = self.lead;
        let seconds =
            if lead.kind == Kind::Network { NETWORK_DEPLOYMENT_SECONDS_MAX } else { RELEASE_SECONDS };
        let mut all =
            Vec::from_iter(system.deployments(self.latest().start.min(lead.episode.steps.start), seconds));
        let is_involved = |id: &usize| {
            let has_part =
                |one: &&Symptom| one.cause == *id || one.path.contains(id) || one.candidates.contains(id);
            self.symptoms.iter().any(has_part)
                || lead.attribution.guess == Some(*id)
                || system.calls(*id, lead.cause)
        };
        all.retain(|(id, _)| !lead.episode.is_against_day_before() && is_involved(id));
        all.retain(|(id, one)| *id == lead.cause || self.is_recent(system, one));
        all.sort_by_key(|(id, one)| (*id != lead.cause, std::cmp::Reverse(one.at_ns)));
        all
    }

    fn is_recent(&self, system: &System<'_>, deployment: &Deployment) -> bool {
        system
            .deployments(self.latest().start, RELATED_DEPLOYMENT_SECONDS_MAX)
            .any(|(_, one)| one == deployment)
    }

    /// The time at which the latest occurrence began: the start of the first failed or slow span in its first
    /// step, or else the start of that step.
    fn onset_ms(&self, system: &System<'_>) -> i64 {
        let start = self.latest().start;
        let traces = &system.traces;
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
        let lead = self.lead;
        let timeline = &system.timeline;
        let latest = self.latest();
        let id = id_of(lead.kind, system.name(lead.cause));
        let is_ongoing = timeline.is_ongoing(&latest);
        let is_expected = system.observations.expected.contains(&id);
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
        let complains = |one: &&&Symptom| one.standing == Standing::Complaint && !self.is_past(one);
        let others = others.chain(self.symptoms.iter().filter(complains).map(|one| &one.node));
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
            one.subject != Subject::Statement && one.episode.significance >= CLEAR_SIGNIFICANCE_MIN
        });
        let deployment =
            deployments.iter().find(|(id, _)| *id == lead.cause).map(|(_, deployment)| *deployment);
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
            headline: headline::of(system, self, deployment.filter(|one| self.is_recent(system, one))),
            summary,
            cause,
            confidence: if is_clear && is_conclusive && doubts.is_empty() {
                Confidence::Strong
            } else {
                Confidence::Weak
            },
            score: ScoreFacts::of(system, self, deployment.is_some()).score(),
            start_ms: self.onset_ms(system),
            end_ms: (!is_ongoing).then(|| timeline.start_ms(latest.end)),
            occurrences: self.occurrences.len() as u32,
            is_expected,
            affected,
            candidates: names(&mut others.copied(), CANDIDATES_MAX),
            part_of: None,
            evidence,
            chart: lead.chart.clone(),
        }
    }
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
