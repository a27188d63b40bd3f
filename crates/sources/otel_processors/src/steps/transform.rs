//! `transform`: runs statements on records.

use super::Processor;
use super::settings::Settings;
use super::walk;
use crate::data::Telemetry;
use crate::ottl::{Condition, Context, Statement, named_contexts};
use base::{Error, Result};
use model::Signal;

/// The processor `transform`.
#[derive(Debug)]
pub struct Transform {
    groups: Vec<(Signal, Group)>,
}

/// Statements that run one after the other on each record.
#[derive(Debug)]
struct Group {
    context: Context,
    /// If there are conditions, the statements run only on records for which at least one holds.
    conditions: Vec<Condition>,
    statements: Vec<Statement>,
    errors: ErrorMode,
}

/// How an error in a statement or condition is handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorMode {
    /// Processing continues with the next statement or condition.
    Ignore,
    /// The whole request fails.
    Propagate,
}

impl ErrorMode {
    /// The mode in `settings`, or `default`.
    pub fn read(settings: &Settings, default: Self) -> Self {
        let mode = match settings.optional::<String>("error_mode").as_deref() {
            None | Some("") => Ok(default),
            Some("ignore" | "silent") => Ok(Self::Ignore),
            Some("propagate") => Ok(Self::Propagate),
            Some(other) => {
                Err(Error::invalid(format!("error_mode must be ignore, silent or propagate, not {other:?}")))
            }
        };
        settings.check("error_mode", mode).unwrap_or(default)
    }

    /// Applies the mode to `result`. An ignored error is logged and replaced by `default`.
    pub fn filter<T>(self, result: Result<T>, default: T) -> Result<T> {
        match (result, self) {
            (Err(error), Self::Ignore) => {
                tracing::debug!(%error, "a rule has no effect on a record");
                Ok(default)
            }
            (result, _) => result,
        }
    }
}

impl Transform {
    pub fn new(settings: &Settings) -> Result<Self> {
        let errors = ErrorMode::read(settings, ErrorMode::Ignore);
        let mut groups = Vec::new();
        for (key, signal) in [
            ("trace_statements", Signal::Span),
            ("metric_statements", Signal::Sample),
            ("log_statements", Signal::Line),
        ] {
            let (texts, sections) = settings.texts_and_sections(key);
            if !texts.is_empty() {
                groups.extend(
                    settings
                        .check(key, Group::new(signal, None, &[], &texts, errors))
                        .map(|group| (signal, group)),
                );
            }
            for section in sections {
                let context: String = section.take("context");
                let conditions: Vec<String> = section.take("conditions");
                let statements: Vec<String> = section.take("statements");
                let errors = ErrorMode::read(&section, errors);
                let group = Group::new(signal, Some(&context), &conditions, &statements, errors);
                groups.extend(section.check("statements", group).map(|group| (signal, group)));
            }
        }
        settings.allow(&[("profile_statements", "the agent receives no profiles")]);
        settings.only_off("flatten_data");
        Ok(Self { groups })
    }
}

/// Returns the context in which `texts` run: the one called `name`, or else the innermost one that their
/// paths refer to. If they call a function that works on a whole metric or span, the context is at least that
/// item's.
pub fn context_of(signal: Signal, name: Option<&str>, texts: &[String]) -> Result<Context> {
    let own: &[Context] = match signal {
        Signal::Line => &[Context::Log],
        Signal::Sample => &[Context::Metric, Context::DataPoint],
        Signal::Span => &[Context::Span, Context::SpanEvent],
    };
    let context = match name.filter(|name| !name.is_empty()) {
        Some(name) => Context::parse(name),
        None => {
            let named = texts.iter().flat_map(|text| named_contexts(text)).max();
            let needs_item = [
                "aggregate_on_",
                "convert_",
                "copy_metric",
                "extract_",
                "IsRootSpan",
                "merge_histogram_buckets",
                "scale_metric",
                "set_semconv_",
            ];
            let needs_item = texts.iter().any(|text| needs_item.iter().any(|name| text.contains(name)));
            Some(named.map_or(own[0], |named| if needs_item { named.max(own[0]) } else { named }))
        }
    };
    let context = context.filter(|context| *context <= Context::Scope || own.contains(context));
    context.ok_or_else(|| {
        Error::invalid(format!(
            "the agent has no context {:?} for {}",
            name.unwrap_or_default(),
            signal.name()
        ))
    })
}

/// Collects the results, or fails with one line for each error.
pub fn all_or_errors<T>(results: impl Iterator<Item = Result<T>>) -> Result<Vec<T>> {
    let mut errors = Vec::new();
    let all =
        results.filter_map(|result| result.map_err(|error| errors.push(error.to_string())).ok()).collect();
    if errors.is_empty() { Ok(all) } else { Err(Error::invalid(errors.join("\n"))) }
}

impl Group {
    fn new(
        signal: Signal,
        context: Option<&str>,
        conditions: &[String],
        statements: &[String],
        errors: ErrorMode,
    ) -> Result<Self> {
        let all = [conditions, statements].concat();
        let context = context_of(signal, context, &all)?;
        let conditions = conditions.iter().map(|text| Condition::parse(text, context));
        let statements = statements.iter().map(|text| Statement::parse(text, context));
        Ok(Self {
            context,
            conditions: all_or_errors(conditions)?,
            statements: all_or_errors(statements)?,
            errors,
        })
    }
}

impl Processor for Transform {
    fn process<'a>(&'a self, mut data: Telemetry<'a>, now_ns: i64) -> Result<Telemetry<'a>> {
        let own = data.signal;
        for (_, group) in self.groups.iter().filter(|(signal, _)| *signal == own) {
            walk::retain(&mut data, group.context, now_ns, &mut |ctx| {
                let mut is_chosen = group.conditions.is_empty();
                for condition in &group.conditions {
                    is_chosen = is_chosen || group.errors.filter(condition.holds(ctx), false)?;
                }
                if is_chosen {
                    for statement in &group.statements {
                        group.errors.filter(statement.run(ctx), ())?;
                    }
                }
                Ok(true)
            })?;
        }
        Ok(data)
    }
}
