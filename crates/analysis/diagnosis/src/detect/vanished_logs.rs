//! Detects log lines that used to accompany each request or call and are now missing, as when a caught exception skips the code after it.
//!
//! One log statement can produce several patterns, because its arguments differ. The patterns are therefore
//! sorted by their words, and a *family* is a range of patterns with a common prefix. `judge` splits families
//! recursively until the line count of one matches a request or call count in the first half of the data.
//! `compare` then looks for episodes in which the lines fall short of that count.

use crate::change::{Episode, Noise, Test};
use crate::observations::{Level, Message, Observations, Series};
use crate::report::{Kind, Unit};
use crate::symptom::{Subject, Symptom, chart};
use crate::system::{RELEASE_SECONDS, System};
use crate::thresholds::vanished_logs::{
    LASTING_SECONDS_MIN, LINES_MIN, MISSING_FACTOR, MISSING_LINES_MIN, MISSING_SHARE_MIN,
    STEP_MISMATCH_SHARE_MAX, TOTAL_MISMATCH_SHARE_MAX,
};
use crate::timeline::{Timeline, first_step, largest, ratio, ratios, total};
use crate::wording::{amount, quote_line, window, words_of};
use std::collections::BTreeMap;
use std::ops::Range;

/// Maximum number of patterns examined for each service.
const PATTERNS_MAX: usize = 200;

/// The log patterns of a service, and the request and call counts that its log statements may track.
struct Logger<'a> {
    system: &'a System<'a>,
    node: usize,
    /// Sorted by their words.
    patterns: Vec<&'a Message>,
    /// Number of leading words that each pattern shares with the next one.
    shared: Vec<usize>,
    /// Prefix sums: `sums[i]` has the line counts of the first `i` patterns together.
    sums: Vec<Series>,
    /// The counts of the service's requests, of the requests of each operation, and of its calls to each callee. Each series
    /// comes with its total in `early`.
    references: Vec<(&'a [f64], f64)>,
    /// The steps in which statements and references are matched.
    early: Range<usize>,
}

pub fn detect(system: &System<'_>, observations: &Observations, symptoms: &mut Vec<Symptom>) {
    let mut by_node: BTreeMap<usize, Vec<&Message>> = BTreeMap::new();
    for message in observations.messages.iter().filter(|message| message.level == Level::Info) {
        if let Some(node) = system.node_id(&message.service).filter(|id| system.nodes[*id].is_instrumented())
        {
            by_node.entry(node).or_default().push(message);
        }
    }
    for (node, mut patterns) in by_node {
        patterns.truncate(PATTERNS_MAX);
        let logger = Logger::new(system, node, patterns);
        let mut found = Vec::new();
        logger.judge(0..logger.patterns.len(), &[], &mut found);
        // A new version may word its logs differently.
        found.retain(|one| {
            system.deployments(one.episode.steps.start, RELEASE_SECONDS).all(|(id, _)| id != node)
        });
        symptoms.extend(found);
    }
}

/// Offsets each surplus of lines against missing lines in the neighbouring steps, because a request and its log line may fall
/// into different steps.
fn settle(missing: &mut [f64]) {
    for step in 0..missing.len() {
        let mut surplus = (-missing[step]).max(0.0);
        missing[step] += surplus;
        for other in [step.wrapping_sub(1), step + 1] {
            if let Some(lack) = missing.get_mut(other) {
                let part = surplus.min(lack.max(0.0));
                (*lack, surplus) = (*lack - part, surplus - part);
            }
        }
    }
}

impl<'a> Logger<'a> {
    fn new(system: &'a System<'a>, id: usize, patterns: Vec<&'a Message>) -> Self {
        let node = &system.nodes[id];
        let timeline = &system.timeline;
        let mut worded: Vec<_> = patterns.into_iter().map(|one| (words_of(&one.text), one)).collect();
        worded.sort_by(|a, b| a.0.cmp(&b.0));
        let common = |a: &[&str], b: &[&str]| a.iter().zip(b).take_while(|(a, b)| a == b).count();
        let shared = worded.windows(2).map(|two| common(&two[0].0, &two[1].0)).collect();
        let patterns: Vec<&Message> = worded.into_iter().map(|(_, message)| message).collect();
        let mut sum = timeline.zeros();
        let mut sums = vec![timeline.zeros()];
        for message in &patterns {
            Timeline::add(&mut sum, &message.count);
            sums.push(sum.clone());
        }
        let first = (first_step(&sum).max(first_step(&node.requests.count)) + 1).min(timeline.steps);
        let early = first..first + (timeline.steps - first) / 2;
        let loads = [&node.requests].into_iter().chain(node.operations.iter().map(|(_, load)| load));
        let loads = loads.chain(system.outgoing(id).map(|(_, edge)| &edge.calls));
        let references = loads.map(|load| (&load.count[..], total(&load.count, &early)));
        let references = references.filter(|(_, count)| *count >= LINES_MIN).collect();
        Self { system, node: id, patterns, shared, sums, references, early }
    }

    fn lines(&self, family: &Range<usize>) -> Series {
        self.sums[family.end].iter().zip(&self.sums[family.start]).map(|(a, b)| a - b).collect()
    }

    /// Tests a family of patterns as a whole if it tracks one of the `references`, and otherwise tests its
    /// subfamilies. `kin` has the line counts of the enclosing family if its patterns share a prefix, and is
    /// empty otherwise.
    fn judge(&self, family: Range<usize>, kin: &[f64], symptoms: &mut Vec<Symptom>) {
        let lines = self.lines(&family);
        let count = total(&lines, &self.early);
        if count < LINES_MIN {
            return;
        }
        let follows = |index: &usize| {
            let (counts, sum) = self.references[*index];
            let differences = self.early.clone().map(|step| (lines[step] - counts[step]).abs());
            (count - sum).abs() <= TOTAL_MISMATCH_SHARE_MAX * count + 1.0
                && differences.sum::<f64>() <= STEP_MISMATCH_SHARE_MAX * count
        };
        let followed: Vec<usize> = (0..self.references.len()).filter(follows).collect();
        let least = self.shared[family.start..family.end - 1].iter().min();
        if !followed.is_empty() && least != Some(&0) {
            // The family is one statement. Its parts differ in their arguments, which may change with the users.
            return self.compare(&family, [&lines, kin], &followed, symptoms);
        }
        let Some(least) = least else { return };
        // Split the family wherever neighbouring patterns share only the family's common prefix.
        let mut start = family.start;
        for last in family.clone().filter(|last| last + 1 == family.end || self.shared[*last] == *least) {
            self.judge(start..last + 1, if *least > 0 { &lines } else { &[] }, symptoms);
            start = last + 1;
        }
    }

    /// Compares the lines of a family with the references that they used to follow. Lines count as missing only if there are
    /// fewer of them than each of these references predicts.
    fn compare(
        &self,
        family: &Range<usize>,
        [lines, kin]: [&[f64]; 2],
        followed: &[usize],
        symptoms: &mut Vec<Symptom>,
    ) {
        let timeline = &self.system.timeline;
        let node = &self.system.nodes[self.node];
        let (counts, _) = self.references[followed[0]];
        if (self.early.start..timeline.settled)
            .all(|step| lines[step] >= (1.0 - MISSING_SHARE_MIN) * counts[step])
        {
            return;
        }
        let mut due = timeline.zeros();
        let mut missing = timeline.zeros();
        for step in self.early.start..timeline.settled {
            due[step] = followed.iter().map(|index| self.references[*index].0[step]).fold(f64::MAX, f64::min);
            missing[step] = due[step] - lines[step];
        }
        settle(&mut missing);
        let test = Test::new(Noise::Binomial, &missing, &due, MISSING_FACTOR, timeline);
        for episode in (Test { difference: MISSING_SHARE_MIN, episode_steps: 2, ..test }).episodes() {
            let lost = episode.during(&due) - episode.during(lines);
            let share = ratio(lost, episode.during(&due)).min(1.0);
            let without =
                |all: &[f64]| -> Series { all.iter().zip(lines).map(|(all, own)| all - own).collect() };
            // If similar lines have appeared instead, only an argument of the statement has changed.
            let is_replaced = episode.excess(&without(kin), &due) >= lost / 2.0;
            // If the other lines are missing as well, the collector has lost them.
            let (usual, level) = episode.levels(&without(&node.lines), &node.requests.count);
            let is_alone = episode.during(&node.lines) > 0.0 && level >= usual * (1.0 - share / 2.0);
            if share >= MISSING_SHARE_MIN && lost >= MISSING_LINES_MIN && is_alone && !is_replaced {
                let symptom = self.describe(family, [lines, &due], share, episode);
                symptoms.extend(symptom.map(|symptom| Symptom { events: lost, ..symptom }));
            }
        }
    }

    fn describe(
        &self,
        family: &Range<usize>,
        [lines, due]: [&[f64]; 2],
        share: f64,
        episode: Episode,
    ) -> Option<Symptom> {
        let timeline = &self.system.timeline;
        let deficit =
            |index: usize| (self.patterns[index], -episode.excess(&self.lines(&(index..index + 1)), due));
        let (message, _) = largest(family.clone().map(deficit))?;
        let quoted = quote_line(&message.text);
        let text = format!(
            "{} skipped the log line {quoted} in {} of cases {}, though its requests continued",
            message.service,
            amount(share, Unit::Share),
            window(timeline, &episode.steps)
        );
        let title = format!("{quoted} for each request or call");
        let chart = chart(timeline, title, Unit::Number, ratios(lines, due), Some(1.0));
        Some(Symptom {
            subject: Subject::Statement,
            is_harmful: !episode.is_recurring && timeline.seconds_of(&episode.steps) >= LASTING_SECONDS_MIN,
            severity: share / 2.0,
            query: message.query.clone(),
            ..Symptom::new(self.node, Kind::MissingOperation, episode, text, chart)
        })
    }
}
