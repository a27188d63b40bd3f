//! `filter`: removes records for which a condition holds.

use super::Processor;
use super::matching::{Match, Properties};
use super::settings::Settings;
use super::transform::{ErrorMode, context_of};
use super::walk;
use crate::data::Telemetry;
use crate::ottl::{Condition, Context};
use base::Result;
use model::Signal;
use serde_json::Value;

/// Conditions on records of a context, of which one must hold.
type Conditions = (Signal, Context, Vec<Condition>);

/// Name and signal of a section, and its lists with their contexts.
type Section = (&'static str, Signal, &'static [(&'static str, &'static str)]);

/// The processor `filter`.
#[derive(Debug)]
pub struct Filter {
    conditions: Vec<Conditions>,
    matches: Vec<(Signal, Match)>,
    errors: ErrorMode,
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
    pub fn new(settings: &mut Settings) -> Result<Self> {
        let errors = ErrorMode::read(settings, ErrorMode::Propagate)?;
        let (mut conditions, mut matches) = (Vec::new(), Vec::new());
        for (section, signal, lists) in SECTIONS {
            let mut keys = settings.section(section)?;
            for (key, context) in *lists {
                add(&mut conditions, *signal, Some(context), keys.take(key)?)?;
            }
            let properties = if *signal == Signal::Sample { Properties::Metrics } else { Properties::Logs };
            matches.extend(Match::read(&mut keys, properties)?.map(|found| (*signal, found)));
            keys.finish()?;
        }
        let mut spans = settings.section("spans")?;
        matches.extend(Match::read(&mut spans, Properties::Items)?.map(|found| (Signal::Span, found)));
        spans.finish()?;
        for (key, signal) in [
            ("trace_conditions", Signal::Span),
            ("metric_conditions", Signal::Sample),
            ("log_conditions", Signal::Line),
        ] {
            for item in settings.take::<Vec<Value>>(key)? {
                if let Value::String(text) = item {
                    add(&mut conditions, signal, None, vec![text])?;
                    continue;
                }
                let mut section = Settings::new(&item)?;
                let context: String = section.take("context")?;
                add(&mut conditions, signal, Some(&context), section.take("conditions")?)?;
                section.finish()?;
            }
        }
        Ok(Self { conditions, matches, errors })
    }
}

fn add(
    conditions: &mut Vec<Conditions>,
    signal: Signal,
    context: Option<&str>,
    texts: Vec<String>,
) -> Result<()> {
    if texts.is_empty() {
        return Ok(());
    }
    let context = context_of(signal, context, &texts)?;
    let parsed = texts.iter().map(|text| Condition::parse(text, context)).collect::<Result<_, _>>()?;
    conditions.push((signal, context, parsed));
    Ok(())
}

impl Processor for Filter {
    fn process<'a>(&'a self, mut data: Telemetry<'a>, now_ns: i64) -> Result<Telemetry<'a>> {
        let own = data.signal;
        for (_, context, conditions) in self.conditions.iter().filter(|(signal, ..)| *signal == own) {
            walk::retain(&mut data, *context, now_ns, &mut |ctx| {
                for condition in conditions {
                    if self.errors.filter(condition.holds(ctx), false)? {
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
