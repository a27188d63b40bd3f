//! `routing`: passes on the data that the Collector's `routing` connector would send to one of its pipelines.
//!
//! The routes are tried in order. Each route first marks the records that match. If the route names this
//! pipeline, those records are copied to the output. Unless its action is `copy`, they are then removed, so
//! that later routes do not see them. A default pipeline also receives the records that remain at the end.

use super::settings::Settings;
use super::transform::ErrorMode;
use super::{Processor, walk};
use crate::data::Telemetry;
use crate::ottl::{Condition, Context, EvalContext, Statement, named_contexts};
use base::{Error, Result};
use model::Signal;

/// The routing table, seen from one pipeline.
#[derive(Debug)]
pub struct Routing {
    routes: Vec<Route>,
    /// Whether the pipeline receives the records that no route has moved.
    is_default: bool,
    errors: ErrorMode,
}

#[derive(Debug)]
struct Route {
    context: Context,
    /// The condition or statement as it is written.
    text: String,
    rule: Rule,
    /// Whether later routes see the matching records, too.
    copies: bool,
    has_pipeline: bool,
}

#[derive(Debug)]
enum Rule {
    Condition(Condition),
    Statement(Statement),
}

impl Routing {
    pub fn new(settings: &Settings) -> Result<Self> {
        let pipeline: String = settings.take("pipeline");
        let mut routes: Vec<Route> = Vec::new();
        for route in settings.each("table", |keys| Route::new(keys, &pipeline)) {
            // The Collector ignores a repeated condition.
            if !routes.iter().any(|other| other.context == route.context && other.text == route.text) {
                routes.push(route);
            }
        }
        if pipeline.is_empty() || settings.sections("table").is_empty() {
            return Err(Error::invalid(
                "routing needs a table with at least one route, and the name of a pipeline",
            ));
        }
        if settings.optional("match_once") == Some(false) {
            return Err(Error::invalid("match_once: false is not supported; give the routes `action: copy`"));
        }
        Ok(Self {
            routes,
            is_default: settings.take::<Vec<String>>("default_pipelines").contains(&pipeline),
            errors: ErrorMode::read(settings, ErrorMode::Propagate),
        })
    }
}

impl Route {
    fn new(keys: &Settings, pipeline: &str) -> Result<Self> {
        let mut condition: String = keys.take("condition");
        let statement: String = keys.take("statement");
        let pipelines: Vec<String> = keys.take("pipelines");
        if condition.is_empty() == statement.is_empty() || pipelines.is_empty() {
            return Err(Error::invalid("a route needs pipelines, and either a condition or a statement"));
        }
        // The statement `route() where X` is the condition `X`, and a bare `route()` matches everything.
        if let Some(rest) = statement.trim().strip_prefix("route()").map(str::trim) {
            condition =
                if rest.is_empty() { "true" } else { rest.strip_prefix("where").unwrap_or_default().trim() }
                    .to_owned();
        }
        let text = if condition.is_empty() { statement } else { condition.clone() };
        let context = match keys.take::<String>("context").as_str() {
            "" => Some(named_contexts(&text).into_iter().max().unwrap_or(Context::Resource)),
            name => Context::parse(name),
        };
        let context = context.filter(|context| *context != Context::SpanEvent).ok_or_else(|| {
            Error::invalid("context must be resource, span, metric, datapoint or log; the agent cannot route by the headers of a request")
        })?;
        let rule = if condition.is_empty() {
            Rule::Statement(Statement::parse(&text, context)?)
        } else {
            Rule::Condition(Condition::parse(&text, context)?)
        };
        let copies = match keys.take::<String>("action").as_str() {
            "" | "move" => false,
            "copy" => true,
            other => return Err(Error::invalid(format!("action must be move or copy, not {other:?}"))),
        };
        Ok(Self { context, text, rule, copies, has_pipeline: pipelines.iter().any(|name| name == pipeline) })
    }

    fn applies_to(&self, signal: Signal) -> bool {
        let context_signal = match self.context {
            Context::Log => Signal::Line,
            Context::Metric | Context::DataPoint => Signal::Sample,
            Context::Span => Signal::Span,
            _ => return true,
        };
        signal == context_signal
    }

    fn matches<'a>(&'a self, ctx: &mut EvalContext<'_, 'a>) -> Result<bool> {
        match &self.rule {
            Rule::Condition(condition) => condition.holds(ctx),
            Rule::Statement(statement) => statement.run_if_chosen(ctx),
        }
    }
}

impl Processor for Routing {
    fn process<'a>(&'a self, mut data: Telemetry<'a>, now_ns: i64) -> Result<Telemetry<'a>> {
        // Each walk removes empty resources, and all walks must visit the same records.
        data.remove_empty();
        let mut routed = Telemetry { signal: data.signal, peer: data.peer, resources: Vec::new() };
        for route in self.routes.iter().filter(|route| route.applies_to(routed.signal)) {
            // A statement can change the record, so it runs once, before the data are divided.
            let mut matches = Vec::new();
            walk::retain(&mut data, route.context, now_ns, &mut |ctx| {
                matches.push(self.errors.filter(route.matches(ctx), false)?);
                Ok(true)
            })?;
            if !matches.contains(&true) {
                continue;
            }
            let keep = |data: &mut Telemetry<'a>, wanted: bool| {
                let mut matches = matches.iter();
                walk::retain(data, route.context, now_ns, &mut |_| Ok(matches.next() == Some(&wanted)))
            };
            if route.has_pipeline {
                let mut matching = data.clone();
                keep(&mut matching, true)?;
                routed.resources.append(&mut matching.resources);
            }
            if !route.copies {
                keep(&mut data, false)?;
            }
        }
        if self.is_default {
            routed.resources.append(&mut data.resources);
        }
        Ok(routed)
    }
}
