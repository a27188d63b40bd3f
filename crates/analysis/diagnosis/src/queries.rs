//! Queries that show the data behind a fact.

use crate::report::{Language, Query};
use crate::system::System;
use model::semconv;

/// The further condition for spans whose request was rejected, or has failed.
pub fn rejected() -> String {
    let conditions = Vec::from_iter(semconv::HTTP_STATUS.iter().map(|name| format!("span.{name} >= 400")));
    format!(" && ({})", conditions.join(" || "))
}

/// A string literal that LogQL, PromQL and TraceQL all read.
pub fn literal(text: &str) -> String {
    let mut literal = String::from('"');
    for character in text.chars() {
        match character {
            '"' | '\\' => literal.extend(['\\', character]),
            _ if character.is_control() => literal.push_str(&format!("\\u{:04x}", u32::from(character))),
            _ => literal.push(character),
        }
    }
    literal + "\""
}

/// Finds the spans of a service that meet further conditions, each of which begins with ` && `.
pub fn spans(system: &System<'_>, service: &str, conditions: &str) -> Query {
    let text = match system.observations.selectors.get(service) {
        Some(selectors) => format!("{{ {}{conditions} }}", selectors.spans),
        None => format!("{{ resource.service.name = {}{conditions} }}", literal(service)),
    };
    Query { language: Language::Traceql, text }
}

/// Finds the spans of a server that are children of such spans of a client.
pub fn answers(system: &System<'_>, client: &str, conditions: &str, server: &str) -> Query {
    let text = format!("{} > {}", spans(system, client, conditions).text, spans(system, server, "").text);
    Query { language: Language::Traceql, text }
}

pub fn named(operation: &str) -> String {
    format!(" && name = {}", literal(operation))
}

pub fn slower_than(seconds: f64) -> String {
    format!(" && duration > {:.0}ms", (seconds * 1e3).clamp(1.0, 1e9))
}

pub fn lines(system: &System<'_>, service: &str) -> Query {
    let text = match system.observations.selectors.get(service) {
        Some(selectors) => selectors.lines.clone(),
        None => format!("{{service_name={}}}", literal(service)),
    };
    Query { language: Language::Logql, text }
}

pub fn error_lines(system: &System<'_>, service: &str) -> Query {
    let text = format!("{} | detected_level=~\"error|critical|fatal\"", lines(system, service).text);
    Query { language: Language::Logql, text }
}
