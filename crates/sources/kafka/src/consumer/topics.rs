//! Decides which topics a consumer reads, and which signal and encoding each of them has.

use crate::encoding::{Encoding, check_topic, default_topic, section};
use base::{Error, Result};
use config::kafka::KafkaConsumerConfig;
use model::Signal;
use regex::Regex;

/// Topics of all signals.
pub struct Topics(Vec<SignalTopics>);

struct SignalTopics {
    signal: Signal,
    encoding: Encoding,
    names: Vec<String>,
    patterns: Vec<Regex>,
    excluded: Vec<Regex>,
}

fn pattern(text: &String) -> Result<Regex> {
    Regex::new(text).map_err(|error| {
        Error::invalid(format!("topics: {text:?} is no regular expression")).with_source(error)
    })
}

impl Topics {
    pub fn new(config: &KafkaConsumerConfig) -> Result<Self> {
        let sections =
            [(Signal::Line, &config.logs), (Signal::Sample, &config.metrics), (Signal::Span, &config.traces)];
        let has_topics = sections.iter().any(|(_, section)| !section.topics.is_empty());
        let mut all: Vec<SignalTopics> = Vec::new();
        for (signal, config) in sections {
            let (patterns, mut names): (Vec<_>, Vec<_>) =
                config.topics.iter().cloned().partition(|name| name.starts_with('^'));
            names.extend((!has_topics).then(|| default_topic(signal).to_owned()));
            for name in &names {
                check_topic(name)?;
                if let Some(other) = all.iter().find(|other| other.names.contains(name)) {
                    let first = section(other.signal);
                    let second = section(signal);
                    return Err(Error::invalid(format!(
                        "the topic {name} is listed in {first} and in {second}; a topic holds one signal"
                    )));
                }
            }
            all.push(SignalTopics {
                signal,
                encoding: Encoding::parse(&config.encoding, signal)?,
                names,
                patterns: patterns.iter().map(pattern).collect::<Result<_>>()?,
                excluded: config.exclude_topics.iter().map(pattern).collect::<Result<_>>()?,
            });
        }
        all.retain(|topics| !topics.names.is_empty() || !topics.patterns.is_empty());
        Ok(Self(all))
    }

    /// Returns the topics that are configured by name rather than by pattern, whether or not they exist.
    pub fn names(&self) -> Vec<String> {
        self.0.iter().flat_map(|topics| &topics.names).cloned().collect()
    }

    pub fn signals(&self) -> Vec<Signal> {
        self.0.iter().map(|topics| topics.signal).collect()
    }

    pub fn has_patterns(&self) -> bool {
        self.0.iter().any(|topics| !topics.patterns.is_empty())
    }

    /// Returns the signal and encoding of `topic`; `None` if it is not read. A name takes precedence over a
    /// pattern. Patterns never match Kafka's internal topics, which start with `__`.
    pub fn content(&self, topic: &str) -> Option<(Signal, Encoding)> {
        let matches = |patterns: &[Regex]| patterns.iter().any(|pattern| pattern.is_match(topic));
        let named = self.0.iter().find(|topics| topics.names.iter().any(|name| name == topic));
        let matched = || self.0.iter().find(|topics| matches(&topics.patterns) && !matches(&topics.excluded));
        let found = named.or_else(|| matched().filter(|_| !topic.starts_with("__")))?;
        Some((found.signal, found.encoding))
    }
}
