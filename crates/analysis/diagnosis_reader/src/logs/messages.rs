//! Groups lines into messages: errors and warnings by their fingerprint, as the Errors page does, and other lines by their pattern.

use super::meaning::{common_filters, dependency, word_filters};
use super::sample::{Lines, ServiceLines, fair_share};
use super::streams::level_matcher;
use super::variants::Variant;
use super::writer::Writer;
use crate::examples::Examples;
use crate::grid;
use base::Result;
use diagnosis::observations::{Level, Message, Name};
use diagnosis::report::{Language, Query};
use logql::patterns::cluster;
use model::DETECTED_LEVEL;
use model::labels::GoQuoted;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Minimum number of sampled lines for a message. A rare message appears in a sample only now and then, and
/// would look new.
const SAMPLED_LINES_MIN: usize = 10;
/// Maximum number of messages per level, shared among the services, and per service. The rarest messages are
/// dropped.
const MESSAGES_MAX: f64 = 5_000.0;
const SERVICE_MESSAGES_MAX: usize = 200;
const WORDINGS_MAX: usize = 4;

/// A message, with what is known about its lines.
pub struct MessageGroup {
    pub message: Message,
    pub(super) writer: Writer,
    /// Whether its lines come from an access log, and are neither errors nor warnings.
    pub(super) is_access_log: bool,
}

/// Returns a key that identifies an error within a service; `None` for a message grouped by pattern.
pub fn key(message: &Message) -> Option<(Name, u64)> {
    (message.fingerprint != 0).then(|| (message.service.clone(), message.fingerprint))
}

/// The variants of one message, the most frequent first, and the LogQL filter stages that select their lines.
struct Members<'a> {
    variants: Vec<&'a Variant>,
    filters: String,
}

impl Members<'_> {
    fn lines(&self) -> usize {
        self.variants.iter().map(|one| one.steps.len()).sum()
    }

    fn is_crash(&self) -> bool {
        self.variants.iter().any(|one| one.meaning.message.is_crash)
    }

    fn level(&self) -> Level {
        self.variants.first().map_or(Level::Info, |one| one.meaning.message.level)
    }
}

/// Groups the variants of a service into messages. Crashes come first, then errors and warnings, then the
/// rest, each by descending number of lines.
fn members(lines: &ServiceLines) -> Vec<Members<'_>> {
    fn text(variant: &Variant) -> &str {
        &variant.meaning.message.text
    }
    let mut variants: Vec<&Variant> = lines.variants.iter().filter(|one| !text(one).is_empty()).collect();
    variants.sort_by_key(|one| (Reverse(one.steps.len()), text(one), &one.meaning.filters));
    // A variant with `filters` is grouped by its fingerprint and level. The others are clustered by pattern,
    // with ordinary lines (index 0) kept apart from request lines (index 1).
    let mut errors = BTreeMap::new();
    let mut others = [Vec::new(), Vec::new()];
    for variant in variants {
        let Some(filters) = &variant.meaning.filters else {
            others[usize::from(variant.is_request)].push(variant);
            continue;
        };
        let Message { fingerprint, level, .. } = variant.meaning.message;
        let new = || Members { variants: Vec::new(), filters: filters.clone() };
        let members = errors.entry((fingerprint, level as u8)).or_insert_with(new);
        members.filters = common_filters(&members.filters, filters);
        members.variants.push(variant);
    }
    let clusters = others.into_iter().flat_map(|own| cluster(own, |variant| text(variant).as_bytes()));
    let patterns = clusters.map(|cluster| Members {
        filters: word_filters(&cluster.pattern, |_| true),
        variants: cluster.members,
    });
    let mut all: Vec<Members<'_>> = errors.into_values().chain(patterns).collect();
    all.sort_by_cached_key(|one| (!one.is_crash(), one.level() == Level::Info, Reverse(one.lines())));
    all
}

/// Builds the message for `members`. Returns `None` if it comes from a sample with fewer than `lines_min` of
/// its lines, unless it is a crash.
fn message(lines: &ServiceLines, members: &Members<'_>, lines_min: usize) -> Option<MessageGroup> {
    let mut count = vec![0.0; lines.stored.len()];
    let mut traces = Examples::default();
    let mut writer = Writer::default();
    let mut wordings = BTreeMap::new();
    for variant in &members.variants {
        let text = &variant.meaning.message.text;
        // A wording is one pattern among the texts of an error. It holds an example text and its own counts.
        let mut own = (variant.meaning.filters.is_some() && wordings.len() < WORDINGS_MAX).then(|| {
            wordings
                .entry(exceptions::pattern_of(text))
                .or_insert_with(|| (text.clone(), vec![0.0; count.len()]))
        });
        for step in variant.steps.iter().map(|step| usize::from(*step)) {
            count[step] += lines.weight(step);
            own.iter_mut().for_each(|own| own.1[step] += lines.weight(step));
        }
        traces.merge(&variant.traces);
        writer.merge(&variant.writer);
    }
    let is_crash = members.is_crash();
    let read = members.lines();
    // If the weighted count does not exceed the lines read, none of the lines were scaled up from a sample.
    let is_reliable = is_crash || read >= lines_min || grid::total(&count) <= read as f64;
    let first = members.variants.first().filter(|_| is_reliable)?;
    let mut message = Message {
        count,
        wordings: if wordings.len() > 1 { wordings.into_values().collect() } else { Vec::new() },
        trace_ids: traces.ids(),
        is_crash,
        is_client_error: members.variants.iter().all(|one| one.meaning.message.is_client_error),
        ..first.meaning.message.clone()
    };
    if first.meaning.filters.is_none() && !first.is_request {
        message.dependency = dependency::find(&exceptions::Exception::default(), &message.text);
    }
    Some(MessageGroup { is_access_log: first.is_plain_request, message, writer })
}

/// Returns the messages, and the services for which some were dropped. For an earlier day, even the rare
/// messages of a sample are kept, because they prove that a message is not new.
pub fn group(lines: &Lines, is_earlier: bool) -> Result<(Vec<MessageGroup>, BTreeSet<Name>)> {
    let condition = level_matcher(lines.level)?;
    let condition = format!("{DETECTED_LEVEL}{}{}", condition.op.text(), GoQuoted(&condition.value));
    let lines_min = if is_earlier { 0 } else { SAMPLED_LINES_MIN };
    let mut all = Vec::new();
    let mut cut = BTreeSet::new();
    let services = lines.services.iter().take_while(|_| !base::pool::is_cancelled());
    let services: Vec<_> = services.map(|(service, own)| (service, own, members(own))).collect();
    let share = fair_share(services.iter().map(|(.., groups)| groups.len() as f64).collect(), MESSAGES_MAX);
    let kept = (share as usize).clamp(1, SERVICE_MESSAGES_MAX);
    for (service, own, groups) in services {
        if groups.len() > kept {
            cut.insert(service.clone());
        }
        for members in groups.iter().take(kept) {
            let Some(mut group) = message(own, members, lines_min) else { continue };
            let text = format!("{}{} | {condition}", own.selector, members.filters);
            group.message.service = service.clone();
            group.message.query = Some(Query { language: Language::Logql, text });
            all.push(group);
        }
    }
    Ok((all, cut))
}

/// Merges messages that have the same error and level, but whose lines were stored with different levels.
pub fn merge_equal(groups: Vec<MessageGroup>) -> Vec<MessageGroup> {
    let mut merged = Vec::<MessageGroup>::new();
    let mut positions = BTreeMap::new();
    for group in groups {
        let key = key(&group.message).map(|key| (key, group.message.level as u8));
        let position = key.map(|key| *positions.entry(key).or_insert(merged.len()));
        let Some(known) = position.and_then(|position| merged.get_mut(position)) else {
            merged.push(group);
            continue;
        };
        grid::add(&mut known.message.count, &group.message.count);
        known.message.is_crash |= group.message.is_crash;
        known.writer.merge(&group.writer);
    }
    merged
}

/// Adds the exceptions from spans to the messages from logs. If an exception is in both, each step keeps the
/// larger count, so that it is not counted twice.
pub fn add_exceptions(messages: &mut Vec<Message>, exceptions: Vec<Message>) {
    let keys = messages.iter().enumerate().rev().filter_map(|(position, one)| Some((key(one)?, position)));
    let logged = BTreeMap::from_iter(keys);
    for exception in exceptions {
        let Some(position) = key(&exception).and_then(|key| logged.get(&key)) else {
            messages.push(exception);
            continue;
        };
        let known = &mut messages[*position];
        known.count.iter_mut().zip(exception.count).for_each(|(count, other)| *count = count.max(other));
        if known.trace_ids.is_empty() {
            known.trace_ids = exception.trace_ids;
        }
    }
}
