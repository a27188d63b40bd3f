//! Finds the streams of a metric in a head, also by the value of another label.
//!
//! Most sample queries name a metric, and one metric has only a small share of all streams. A rule or a panel
//! often repeatedly reads only the streams with one label value, such as `job="api"`. Streams are only added
//! to a head, so lists are extended by the streams that are new since the last query for them.

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use model::{LabelsRef, METRIC_NAME, MatchOp, Matcher};
use std::borrow::Cow;
use std::hash::BuildHasher as _;

/// Once a metric has this many streams, they are also listed by label value. Fewer streams are quick to compare one by one.
const LISTED_BY_VALUE: usize = 64;
/// Maximum number of labels by whose values the streams of a metric are listed.
const VALUE_LISTS_MAX: usize = 4;

/// Memory of a metric or value besides its list of streams.
const LIST_BYTES: usize = 96;
/// Memory of a stream in a list, which may be half empty.
const STREAM_BYTES: usize = 2 * size_of::<u32>();

/// Streams by the name of their metric.
#[derive(Debug, Default)]
pub struct StreamsByMetric {
    /// Number of streams that were read.
    streams: usize,
    by_name: HashMap<Box<str>, MetricStreams, RandomState>,
    held_bytes: usize,
}

#[derive(Debug, Default)]
struct MetricStreams {
    /// Positions of all streams of the metric, ascending.
    all: Vec<u32>,
    /// The same streams, indexed by the values of the labels that queries match on.
    by_label: Vec<StreamsByValue>,
}

/// Streams of one metric by the value of a label.
#[derive(Debug)]
struct StreamsByValue {
    label: Box<str>,
    /// Number of the metric's streams that were read.
    streams: usize,
    /// Lists by the hash of the value.
    by_hash: HashMap<u64, ValueStreams, RandomState>,
}

/// Streams whose values of a label have the same hash.
#[derive(Debug, Default)]
struct ValueStreams {
    streams: Vec<u32>,
    /// Whether the streams have different values whose hashes collide.
    is_mixed: bool,
}

/// Whether `matchers` name a metric, so that its streams can be found in lists.
pub fn name_metric(matchers: &[Matcher]) -> bool {
    matchers.iter().any(|matcher| is_value(matcher) && matcher.name == METRIC_NAME)
}

/// Whether `matcher` selects the streams with one value.
fn is_value(matcher: &Matcher) -> bool {
    matcher.op == MatchOp::Equal && !matcher.value.is_empty()
}

/// Whether `matcher` is a regular expression that only matches streams that have the label.
fn is_pattern(matcher: &Matcher) -> bool {
    matcher.op == MatchOp::Regex && !matcher.matches_empty()
}

impl StreamsByMetric {
    /// Positions of the streams that `matchers` can match, ascending. The matchers must name a metric, see [`name_metric`].
    /// `labels` returns the labels of the stream at a position below `streams`.
    pub fn candidates<'s>(
        &mut self,
        matchers: &[Matcher],
        streams: usize,
        labels: impl Fn(usize) -> Option<LabelsRef<'s>>,
    ) -> Cow<'_, [u32]> {
        let (names, others): (Vec<&Matcher>, Vec<_>) = matchers
            .iter()
            .filter(|matcher| is_value(matcher) || is_pattern(matcher))
            .partition(|matcher| is_value(matcher) && matcher.name == METRIC_NAME);
        let Some(name) = names.first().map(|matcher| matcher.value.as_str()) else { return Cow::default() };
        self.read_streams(streams, &labels);
        let Some(metric) = self.by_name.get_mut(name) else { return Cow::default() };
        if metric.all.len() < LISTED_BY_VALUE {
            return Cow::Borrowed(&metric.all);
        }
        for matcher in &others {
            metric.list_values(&matcher.name, &labels, &mut self.held_bytes);
        }
        let metric = &*metric;
        // Return the shortest list that any one matcher gives. Patterns cost more, so they are tried only if
        // the lists by value are still long.
        let (values, patterns): (Vec<&Matcher>, Vec<_>) =
            others.into_iter().partition(|matcher| is_value(matcher));
        let lists = values.into_iter().filter_map(|matcher| metric.with_value(matcher));
        let fewest = lists.min_by_key(|list| list.len()).unwrap_or(&metric.all);
        if fewest.len() < LISTED_BY_VALUE {
            return Cow::Borrowed(fewest);
        }
        let lists = patterns.into_iter().filter_map(|matcher| metric.with_pattern(matcher, &labels));
        match lists.min_by_key(Vec::len).filter(|list| list.len() < fewest.len()) {
            Some(list) => Cow::Owned(list),
            None => Cow::Borrowed(fewest),
        }
    }

    /// Indexes the streams that were added since the last query.
    fn read_streams<'s>(&mut self, streams: usize, labels: &impl Fn(usize) -> Option<LabelsRef<'s>>) {
        for at in self.streams..streams {
            let Some(name) = labels(at).and_then(|labels| labels.get(METRIC_NAME)) else { continue };
            self.held_bytes += STREAM_BYTES;
            match self.by_name.get_mut(name) {
                Some(metric) => metric.all.push(at as u32),
                None => {
                    let metric = MetricStreams { all: vec![at as u32], by_label: Vec::new() };
                    self.by_name.insert(name.into(), metric);
                    self.held_bytes += LIST_BYTES;
                }
            }
        }
        self.streams = streams;
    }

    /// Number of known streams for the metric that `matchers` name.
    pub fn stream_count(&self, matchers: &[Matcher]) -> usize {
        let mut names = matchers.iter().filter(|matcher| is_value(matcher) && matcher.name == METRIC_NAME);
        let metric = names.next().and_then(|name| self.by_name.get(name.value.as_str()));
        metric.map_or(0, |metric| metric.all.len())
    }

    /// Bytes of memory.
    pub fn held_bytes(&self) -> u64 {
        self.held_bytes as u64
    }
}

impl MetricStreams {
    /// Brings the lists by the values of `label` up to date. Does nothing for a new label if
    /// `VALUE_LISTS_MAX` labels have lists already.
    fn list_values<'s>(
        &mut self,
        label: &str,
        labels: &impl Fn(usize) -> Option<LabelsRef<'s>>,
        held_bytes: &mut usize,
    ) {
        if !self.by_label.iter().any(|list| *list.label == *label) {
            if self.by_label.len() == VALUE_LISTS_MAX {
                return;
            }
            let by_hash = HashMap::default();
            self.by_label.push(StreamsByValue { label: label.into(), streams: 0, by_hash });
        }
        let Some(list) = self.by_label.iter_mut().find(|list| *list.label == *label) else { return };
        let value_of = |at: u32| labels(at as usize).and_then(|labels| labels.get(label));
        for at in self.all.iter().skip(list.streams) {
            let Some(value) = value_of(*at) else { continue };
            let hash = list.by_hash.hasher().hash_one(value);
            let same = list.by_hash.entry(hash).or_insert_with(|| {
                *held_bytes += LIST_BYTES;
                ValueStreams::default()
            });
            same.is_mixed |= same.streams.first().is_some_and(|first| value_of(*first) != Some(value));
            same.streams.push(*at);
            *held_bytes += STREAM_BYTES;
        }
        list.streams = self.all.len();
    }

    /// Streams that may have the value of `matcher`; `None` if they are not listed by the values of its label.
    fn with_value(&self, matcher: &Matcher) -> Option<&[u32]> {
        let list = self.by_label.iter().find(|list| *list.label == *matcher.name)?;
        let hash = list.by_hash.hasher().hash_one(matcher.value.as_str());
        Some(list.by_hash.get(&hash).map_or(&[], |same| same.streams.as_slice()))
    }

    /// Returns the streams whose value may match `matcher`, ascending; `None` if its label is not indexed.
    /// The regular expression runs only once for each distinct value.
    fn with_pattern<'s>(
        &self,
        matcher: &Matcher,
        labels: &impl Fn(usize) -> Option<LabelsRef<'s>>,
    ) -> Option<Vec<u32>> {
        let list = self.by_label.iter().find(|list| *list.label == *matcher.name)?;
        let mut streams = Vec::new();
        for same in list.by_hash.values() {
            let first = same.streams.first().and_then(|at| labels(*at as usize)?.get(&matcher.name));
            if same.is_mixed || first.is_some_and(|value| matcher.matches(value)) {
                streams.extend_from_slice(&same.streams);
            }
        }
        streams.sort_unstable();
        Some(streams)
    }
}

#[cfg(test)]
mod tests;
