//! Choice of items by `include` and `exclude`.

use super::settings::Settings;
use crate::connectors::span;
use crate::data::{KIND_NAMES, Kind, LOG, METRIC, Record, SPAN, attribute};
use crate::ottl::value_text;
use base::{Error, Result};
use model::go_regex::GoRegex;
use serde_json::Value;
use wire::otlp::value::AnyValue;

// Field numbers in the protobuf messages of OTLP.
const SCOPE_NAME: u32 = 1;
const SCOPE_VERSION: u32 = 2;
const METRIC_NAME: u32 = 1;
const LOG_SEVERITY_NUMBER: u32 = 2;
const LOG_SEVERITY_TEXT: u32 = 3;

/// Severity number of a log record that has no severity.
const SEVERITY_UNSPECIFIED: u64 = 0;
/// Kind of a span that has none, and of items that are not spans.
const KIND_UNSPECIFIED: usize = 0;

/// The processor whose configuration is read, which decides the key names of the conditions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Properties {
    /// Keys of `attributes`.
    Items,
    /// Keys of `filter` for metrics.
    Metrics,
    /// Keys of `filter` for logs.
    Logs,
}

/// Items that `include` names, without those that `exclude` names.
#[derive(Debug, Default)]
pub struct Match {
    include: Option<Conditions>,
    exclude: Option<Conditions>,
}

/// Conditions that must all hold. In `resources` and `attributes` every entry must match; in the other lists
/// one match is enough. An empty list matches everything.
#[derive(Debug, Default)]
struct Conditions {
    services: Vec<Text>,
    names: Vec<Text>,
    kinds: Vec<Text>,
    bodies: Vec<Text>,
    severities: Vec<Text>,
    severity_min: Option<MinimumSeverity>,
    libraries: Vec<(Text, Option<Text>)>,
    resources: Vec<(String, Option<Text>)>,
    attributes: Vec<(String, Option<Text>)>,
    /// Set for `exclude` in the metrics filter, where a match of either the resource or the name is enough.
    resource_suffices: bool,
}

/// A condition on the severity number of a log record.
#[derive(Clone, Copy, Debug)]
struct MinimumSeverity {
    number: u64,
    /// Whether records without a severity match.
    matches_undefined: bool,
}

impl MinimumSeverity {
    fn matches(self, severity: u64) -> bool {
        if severity == SEVERITY_UNSPECIFIED { self.matches_undefined } else { severity >= self.number }
    }
}

#[derive(Debug)]
enum Text {
    Exact(String),
    Regex(Box<GoRegex>),
}

impl Text {
    fn new(text: String, is_regex: bool) -> Result<Self> {
        if is_regex {
            GoRegex::new(&text).map(|regex| Self::Regex(Box::new(regex)))
        } else {
            Ok(Self::Exact(text))
        }
    }

    fn matches(&self, text: &[u8]) -> bool {
        match self {
            Self::Exact(own) => own.as_bytes() == text,
            Self::Regex(regex) => regex.is_match(text),
        }
    }
}

impl Match {
    /// Reads `include` and `exclude`; `None` if there are neither.
    pub fn read(settings: &Settings, properties: Properties) -> Result<Option<Self>> {
        let side = |key: &str| {
            let section = settings.section(key);
            if section.is_empty() {
                return Ok(None);
            }
            let conditions = Conditions::read(&section, properties)?;
            let resource_suffices = properties == Properties::Metrics && key == "exclude";
            Ok::<_, Error>(Some(Conditions { resource_suffices, ..conditions }))
        };
        let include = side("include")?;
        let exclude = side("exclude")?;
        Ok((include.is_some() || exclude.is_some()).then_some(Self { include, exclude }))
    }

    /// Whether an item is chosen.
    pub fn chooses(&self, resource: &mut Record<'_>, scope: &mut Record<'_>, item: &mut Record<'_>) -> bool {
        let mut holds =
            |side: &Option<Conditions>| side.as_ref().map(|side| side.hold(resource, scope, item));
        holds(&self.include).unwrap_or(true) && !holds(&self.exclude).unwrap_or(false)
    }
}

impl Conditions {
    fn read(keys: &Settings, properties: Properties) -> Result<Self> {
        let match_type: String = keys.take("match_type");
        let is_regex = match match_type.as_str() {
            "" | "strict" => false,
            "regexp" => true,
            other => {
                return Err(Error::invalid(format!(
                    "the agent has the match_type strict and regexp, not {other:?}"
                )));
            }
        };
        keys.allow(&[("regexp", "it only sets the size of a cache")]);
        let matcher = |text: String| {
            if match_type.is_empty() {
                Err(Error::invalid("match_type is missing; set it to strict or regexp"))
            } else {
                Text::new(text, is_regex)
            }
        };
        let texts = |texts: Vec<String>| -> Result<Vec<Text>> { texts.into_iter().map(matcher).collect() };
        let pairs = |sections: Vec<Settings>| -> Result<Vec<(String, Option<Text>)>> {
            let pair = |section: Settings| {
                let key: String = section.take("key");
                let upper: String = section.take("Key");
                let value: Option<Value> = section.optional("value").or(section.optional("Value"));
                let text = value.map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned));
                let text = text.map(matcher).transpose()?;
                Ok((if key.is_empty() { upper } else { key }, text))
            };
            sections.into_iter().map(pair).collect()
        };
        if properties == Properties::Metrics {
            return Ok(Self {
                names: texts(keys.take("metric_names"))?,
                resources: pairs(keys.sections("resource_attributes"))?,
                ..Self::default()
            });
        }
        let is_filter = properties == Properties::Logs;
        let key_name = |items: &'static str, logs: &'static str| if is_filter { logs } else { items };
        let mut names: Vec<String> = keys.take("span_names");
        names.extend(keys.take::<Vec<String>>("metric_names"));
        let libraries = keys.sections("libraries").into_iter().map(|library| {
            let found =
                (matcher(library.take("name"))?, library.optional("version").map(matcher).transpose()?);
            Ok::<_, Error>(found)
        });
        let libraries = libraries.collect::<Result<_, _>>()?;
        let severity = keys.section(key_name("log_severity_number", "severity_number"));
        let severity_min = severity.optional("min").map(severity_number).transpose()?;
        let matches_undefined: bool = severity.take("match_undefined");
        let severity_min = severity_min.map(|number| MinimumSeverity { number, matches_undefined });
        Ok(Self {
            services: texts(keys.take("services"))?,
            names: texts(names)?,
            kinds: texts(keys.take("span_kinds"))?,
            bodies: texts(keys.take(key_name("log_bodies", "bodies")))?,
            severities: texts(keys.take(key_name("log_severity_texts", "severity_texts")))?,
            severity_min,
            libraries,
            resources: pairs(keys.sections(key_name("resources", "resource_attributes")))?,
            attributes: pairs(keys.sections(key_name("attributes", "record_attributes")))?,
            resource_suffices: false,
        })
    }

    fn hold(&self, resource: &mut Record<'_>, scope: &mut Record<'_>, item: &mut Record<'_>) -> bool {
        if !self.matches_service(resource) {
            return false;
        }
        if !self.resources.is_empty() {
            let has_all = has_attributes(resource, &self.resources);
            if self.resource_suffices && (has_all || self.names.is_empty()) {
                return has_all;
            }
            if !self.resource_suffices && !has_all {
                return false;
            }
        }
        self.matches_library(scope)
            && self.matches_name(item)
            && self.matches_span_kind(item)
            && self.matches_log_fields(item)
            && has_attributes(item, &self.attributes)
    }

    fn matches_service(&self, resource: &mut Record<'_>) -> bool {
        if self.services.is_empty() {
            return true;
        }
        let service = attribute(resource.attributes(), b"service.name");
        let name = service.map(AnyValue::text).unwrap_or_default();
        is_allowed(&self.services, &name)
    }

    fn matches_library(&self, scope: &mut Record<'_>) -> bool {
        let library = scope.text(SCOPE_NAME);
        let version = scope.text(SCOPE_VERSION);
        let is_library = |(name, wanted): &(Text, Option<Text>)| {
            name.matches(&library) && wanted.as_ref().is_none_or(|wanted| wanted.matches(&version))
        };
        self.libraries.is_empty() || self.libraries.iter().any(is_library)
    }

    /// Items other than spans and metrics have the empty name.
    fn matches_name(&self, item: &mut Record<'_>) -> bool {
        let name = if is_of_kind(item, &SPAN) {
            item.text(span::NAME)
        } else if is_of_kind(item, &METRIC) {
            item.text(METRIC_NAME)
        } else {
            b"".into()
        };
        is_allowed(&self.names, &name)
    }

    fn matches_span_kind(&self, item: &mut Record<'_>) -> bool {
        let number =
            if is_of_kind(item, &SPAN) { item.number(span::KIND) as usize } else { KIND_UNSPECIFIED };
        is_allowed(&self.kinds, KIND_NAMES.get(number).unwrap_or(&"").as_bytes())
    }

    /// Checks the severity and the body of a log record. Other items always match.
    fn matches_log_fields(&self, item: &mut Record<'_>) -> bool {
        if !is_of_kind(item, &LOG) {
            return true;
        }
        let severity = item.number(LOG_SEVERITY_NUMBER);
        self.severity_min.is_none_or(|minimum| minimum.matches(severity))
            && is_allowed(&self.bodies, &value_text(item))
            && is_allowed(&self.severities, &item.text(LOG_SEVERITY_TEXT))
    }
}

/// Whether `value` matches one of `patterns`. An empty list allows every value.
fn is_allowed(patterns: &[Text], value: &[u8]) -> bool {
    patterns.is_empty() || patterns.iter().any(|pattern| pattern.matches(value))
}

/// Whether `record` has all `wanted` keys, each with a matching value if a pattern is given.
fn has_attributes(record: &mut Record<'_>, wanted: &[(String, Option<Text>)]) -> bool {
    wanted.iter().all(|(key, pattern)| {
        let found = attribute(record.attributes(), key.as_bytes());
        found.is_some_and(|found| pattern.as_ref().is_none_or(|pattern| pattern.matches(&found.text())))
    })
}

fn is_of_kind(item: &Record<'_>, kind: &'static Kind) -> bool {
    std::ptr::eq(item.kind(), kind)
}

/// A severity number, or the name of one such as `INFO2`.
fn severity_number(text: String) -> Result<u64> {
    match (text.parse(), crate::ottl::constant(&format!("SEVERITY_NUMBER_{}", text.to_uppercase()))) {
        (Ok(number), _) => Ok(number),
        (_, Some(AnyValue::Int(number))) => Ok(number as u64),
        _ => Err(Error::invalid(format!("{text:?} is no severity; use a number or a name such as INFO"))),
    }
}
