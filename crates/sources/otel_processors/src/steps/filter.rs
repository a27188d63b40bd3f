//! `filter`: removes records for which a condition holds.

use super::Processor;
use super::matching::{Match, Properties};
use super::settings::Settings;
use super::transform::{ErrorMode, all_or_errors, context_of};
use super::walk;
use crate::data::Telemetry;
use crate::ottl::{Condition, Context};
use base::Result;
use model::Signal;

/// A list of conditions for one signal and context. A record is dropped if any of them holds.
type Conditions = (Signal, Context, Vec<Condition>, ErrorMode);

/// A configuration section: its name, its signal, and the key and OTTL context of each list of conditions.
type Section = (&'static str, Signal, &'static [(&'static str, &'static str)]);

/// The processor `filter`.
#[derive(Debug)]
pub struct Filter {
    conditions: Vec<Conditions>,
    matches: Vec<(Signal, Match)>,
}

/// Lists of conditions by section and key.
const SECTIONS: &[Section] = &[
    ("traces", Signal::Span, &[("resource", "resource"), ("span", "span"), ("spanevent", "spanevent")]),
    (
        "metrics",
        Signal::Sample,
        &[("resource", "resource"), ("metric", "metric"), ("datapoint", "datapoint")],
    ),
    ("logs", Signal::Line, &[("resource", "resource"), ("log_record", "log")]),
];

impl Filter {
    pub fn new(settings: &Settings) -> Result<Self> {
        let errors = ErrorMode::read(settings, ErrorMode::Ignore);
        let mut conditions = Vec::new();
        let mut matches = Vec::new();
        for (section, signal, lists) in SECTIONS {
            let keys = settings.section(section);
            for (key, context) in *lists {
                keys.check(key, add(&mut conditions, *signal, Some(context), keys.take(key), errors));
            }
            let properties = match signal {
                Signal::Sample => Properties::Metrics,
                Signal::Line | Signal::Span => Properties::Logs,
            };
            matches.extend(Match::read(&keys, properties)?.map(|found| (*signal, found)));
        }
        let spans = settings.section("spans");
        matches.extend(Match::read(&spans, Properties::Items)?.map(|found| (Signal::Span, found)));
        for (key, signal) in [
            ("trace_conditions", Signal::Span),
            ("metric_conditions", Signal::Sample),
            ("log_conditions", Signal::Line),
        ] {
            let (texts, sections) = settings.texts_and_sections(key);
            for text in texts {
                settings.check(key, add(&mut conditions, signal, None, vec![text], errors));
            }
            for section in sections {
                let context = section.take::<String>("context");
                let errors = ErrorMode::read(&section, errors);
                section.check(
                    "conditions",
                    add(&mut conditions, signal, Some(&context), section.take("conditions"), errors),
                );
            }
        }
        Ok(Self { conditions, matches })
    }
}

fn add(
    conditions: &mut Vec<Conditions>,
    signal: Signal,
    context: Option<&str>,
    texts: Vec<String>,
    errors: ErrorMode,
) -> Result<()> {
    if texts.is_empty() {
        return Ok(());
    }
    let context = context_of(signal, context, &texts)?;
    let parsed = all_or_errors(texts.iter().map(|text| Condition::parse(text, context)))?;
    conditions.push((signal, context, parsed, errors));
    Ok(())
}

impl Processor for Filter {
    fn process<'a>(&'a self, mut data: Telemetry<'a>, now_ns: i64) -> Result<Telemetry<'a>> {
        let own = data.signal;
        for (_, context, conditions, errors) in self.conditions.iter().filter(|(signal, ..)| *signal == own) {
            walk::retain(&mut data, *context, now_ns, &mut |ctx| {
                for condition in conditions {
                    if errors.filter(condition.holds(ctx), false)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            })?;
        }
        for (_, found) in self.matches.iter().filter(|(signal, _)| *signal == own) {
            for group in &mut data.resources {
                for scope in &mut group.scopes {
                    scope.items.retain_mut(|item| found.chooses(&mut group.resource, &mut scope.scope, item));
                }
            }
            data.remove_empty();
        }
        Ok(data)
    }
}
