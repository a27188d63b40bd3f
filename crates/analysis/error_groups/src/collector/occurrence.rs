//! Combines all reports of an exception into one occurrence. The occurrence has the fields of every report,
//! and the group of the most informative report.
//!
//! One exception may be recorded by several nested spans, and also logged. `add_event` first looks for an
//! earlier event of the same occurrence, and the event with the longer stack trace decides the group.
//! `pair_with_line` then looks for the log line. `complete` adds missing fields to an occurrence that is
//! already counted, and `replace` takes it out of its group so that it can be counted in another.

use super::{Collector, MARGIN_NS, Report};
use crate::context::Context;
use crate::id;
use crate::pairing::{EventKeys, LoggedError, Recording, Tally, has_growing_stack};
use model::span::TraceId;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// An exception event of a span.
pub(super) struct EventReport<'a> {
    pub report: &'a Report<'a>,
    pub context: Context<'a>,
    pub trace: TraceId,
    /// The group number derived from the event's own texts.
    pub number: u64,
    /// The time of the event, which may lie after the range.
    pub event_ns: i64,
    pub recording: Recording,
}

impl Collector {
    /// Adds an event to the occurrence that it reports. Returns whether the occurrence is counted by this event.
    pub(super) fn add_event(&mut self, event: &EventReport<'_>) -> bool {
        let EventReport { report, context, trace, number, event_ns, recording } = *event;
        let Some(language) = self.groups.get(&number).map(|group| group.language) else { return false };
        let [kind, _, message, stack, _] = report.texts;
        let text_hash = (has_growing_stack(language) && !message.is_empty()).then(|| {
            [kind, message]
                .iter()
                .fold(report.origin.key, |seed, text| xxh3_64_with_seed(text.as_bytes(), seed))
        });
        let own = Tally {
            group: number,
            ts_ns: report.ts_ns,
            is_counted: self.counted.contains(recording.start_ns),
            stack_bytes: if language.is_some() { stack.len() } else { 0 },
            fields: self.pairing.fields_of(&context),
        };
        let is_in_slice = own.is_counted;
        let keys = EventKeys { trace, group: number, text_hash, ts_ns: event_ns };
        let (slot, known) = self.pairing.add_event(&keys, recording, &own);
        let (tally, is_first) = match known {
            Some(known) if known.group == number || known.stack_bytes >= own.stack_bytes => {
                (self.complete(known, &own, context.trace), false)
            }
            Some(known) => {
                let own = self.replace(&known, own, context.trace);
                self.pair_with_line(own, event)
            }
            None => self.pair_with_line(own, event),
        };
        if is_in_slice {
            self.record(tally.group, report, &tally.fields.context(context.trace), is_first);
        }
        self.pairing.update(slot, tally);
        is_first && is_in_slice
    }

    /// Looks for the log line that reports `event`. Returns the resulting occurrence, and whether it still has to be counted.
    fn pair_with_line(&mut self, own: Tally, event: &EventReport<'_>) -> (Tally, bool) {
        let Some(line) = self.take_line(event) else { return (own, true) };
        let logged = Tally {
            // A line without a trace may belong to another service with the same name, whose group must not get these fields.
            group: if line.has_trace { line.group } else { own.group },
            ts_ns: line.ts_ns,
            is_counted: self.counted.contains(line.ts_ns),
            stack_bytes: usize::MAX,
            fields: line.fields,
        };
        // Traces may be sampled and logs are not, so the log line decides the group, unless only the event has a stack trace.
        // A later slice that does not read this span counts the line in any case.
        let is_counted_later =
            line.ts_ns >= self.counted.end_ns && event.recording.start_ns < self.counted.end_ns - MARGIN_NS;
        let groups = self.groups.get(&logged.group).zip(self.groups.get(&own.group));
        let lacks_stack =
            groups.is_some_and(|(line, event)| line.error != event.error && line.language.is_none());
        if lacks_stack && own.stack_bytes > 0 && !is_counted_later {
            (self.replace(&logged, own, event.context.trace), true)
        } else {
            (self.complete(logged, &own, event.context.trace), false)
        }
    }

    /// Takes the log line that reports the same error as `event`. `twins` are the groups of that error under
    /// other location labels that may belong to the same service.
    fn take_line(&mut self, event: &EventReport<'_>) -> Option<LoggedError> {
        let number = event.number;
        let group = self.groups.get(&event.number)?;
        let is_similar = |other| self.groups.get(&other).is_some_and(|other| other.may_report(group));
        let twins = self.groups.range(id::related(number)).filter_map(|(key, other)| {
            (*key != number && other.error == group.error && other.may_share_service(group)).then_some(*key)
        });
        self.pairing.take_line(event.trace, number, event.event_ns, twins, &is_similar)
    }

    /// Fills in the missing fields of the occurrence `known` from `other`, which is another report of it.
    fn complete(&mut self, known: Tally, other: &Tally, trace: &str) -> Tally {
        let fields = known.fields.or(&other.fields);
        if let Some(group) = self.groups.get_mut(&known.group).filter(|_| known.is_counted) {
            group.complete(known.ts_ns, &known.fields.context(trace), &fields.context(trace));
        }
        Tally { fields, ..known }
    }

    /// Removes the occurrence `known` from its group, because its more informative report `better` belongs to another group.
    fn replace(&mut self, known: &Tally, better: Tally, trace: &str) -> Tally {
        if let Some(group) = self.groups.get_mut(&known.group).filter(|_| known.is_counted) {
            group.remove(known.ts_ns, &known.fields.context(trace));
        }
        Tally { fields: better.fields.or(&known.fields), ..better }
    }
}
