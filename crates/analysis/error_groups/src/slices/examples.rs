//! Reads the newest occurrences of one group, which summaries do not store.

use super::{MARGIN_NS, Slices};
use crate::collector::Collector;
use crate::context::UNKNOWN_SERVICE;
use crate::group::Examples;
use crate::{Marks, Request};
use base::Result;
use base::unit::{DAY_NS, HOUR_NS, MS_NS};
use model::TimeRange;

impl Slices<'_> {
    /// Gives the group `number` of `all` its examples, from the newest steps of its histogram that have occurrences.
    pub async fn add_examples(&self, mut all: Collector, number: u64) -> Result<Collector> {
        // The span of an event may have begun long before the event, but within the same slice. If no example
        // is found, search again with spans that began earlier.
        for span_ns in [0, HOUR_NS, DAY_NS] {
            all = self.read_examples(all, number, span_ns + MARGIN_NS).await?;
            let examples = all.groups.get(&number).and_then(|group| group.examples.as_ref());
            if examples.is_none_or(|examples| !examples.is_empty()) {
                break;
            }
        }
        Ok(all)
    }

    /// Reads the examples from the log lines, and from the spans that began at most `span_ns` before the step of their event.
    async fn read_examples(&self, mut all: Collector, number: u64, span_ns: i64) -> Result<Collector> {
        let Some(group) = all.groups.get_mut(&number) else { return Ok(all) };
        // The unknown service is a placeholder that no label has, so it cannot be selected by its name.
        let name = &group.service.name;
        let service = if name == UNKNOWN_SERVICE { &self.request.service } else { name };
        let step_ns = group.histogram.step_ms * MS_NS;
        let starts_ns: Vec<i64> = group.histogram.occupied_steps().map(|(ms, _)| ms * MS_NS).collect();
        let mut examples = Examples::default();
        let mut is_late = false;
        let mut end_ns = self.range.end_ns.min(group.last.ts_ns.saturating_add(1));
        for start_ns in starts_ns.into_iter().rev() {
            if examples.is_full() || is_late {
                break;
            }
            let slice = TimeRange::new(
                start_ns.saturating_sub(span_ns).max(self.covered_since_ns),
                end_ns.min(start_ns.saturating_add(step_ns)),
            );
            let request = Request { range: self.read_range(slice), ..self.request.clone() };
            let mut collector = self.reader.collector(&request, &Marks::new(), Some(number))?;
            (collector.counted, collector.services) = (slice, all.services.clone());
            (collector.merges, collector.merged_keys) = (all.merges.clone(), all.merged_keys.clone());
            let mut scope = self.scope(slice, service);
            scope.spans_since_ns = self.spans_since_ns;
            let found = if examples.is_empty() || self.is_patient() {
                self.before_timeout(self.reader.scan(collector, request.range, &scope)).await?
            } else {
                None
            };
            is_late = found.is_none();
            if let Some(older) = found.and_then(|mut found| found.groups.remove(&number)?.examples) {
                examples.append(*older);
            }
            end_ns = slice.start_ns;
        }
        group.examples = Some(Box::new(examples));
        if is_late {
            all.note(
                "There was no time to read all of the newest occurrences. Choose a shorter range.".into(),
            );
        }
        Ok(all)
    }
}
