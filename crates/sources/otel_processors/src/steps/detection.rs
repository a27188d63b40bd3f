//! `resourcedetection`: adds facts about this host to resources.

use super::Processor;
use super::settings::Settings;
use crate::data::{FieldContent, Telemetry, attribute, set_attribute};
use base::{Error, Result};
use config::keys::Harmless;
use std::borrow::Cow;
use wire::otlp::value::AnyValue;

/// The attributes of the `system` detector, each with whether it is enabled by default.
const SYSTEM: &[(&str, bool)] =
    &[("host.name", true), ("os.type", true), ("host.arch", false), ("host.id", false)];

/// The semantic conventions that the detector `system` follows.
const SCHEMA_URL: &str = "https://opentelemetry.io/schemas/1.40.0";
const SCHEMA_URL_FIELD: u32 = 3;

const HARMLESS: Harmless = &[
    ("system", "it has no effect without the detector system"),
    ("timeout", "the agent's detectors make no network requests"),
    ("fail_on_missing_metadata", "the agent's detectors make no network requests"),
    ("refresh_interval", "the environment and the identity of the host do not change while the agent runs"),
];

/// The processor `resourcedetection`.
#[derive(Debug)]
pub struct Detection {
    facts: Vec<(String, String)>,
    /// Whether the facts replace attributes that resources have.
    overrides: bool,
    has_schema: bool,
}

impl Detection {
    pub fn new(settings: &Settings) -> Result<Self> {
        let detectors: Vec<String> = settings.optional("detectors").unwrap_or_else(|| vec!["env".to_owned()]);
        let mut facts: Vec<(String, String)> = Vec::new();
        for detector in &detectors {
            let found = match detector.as_str() {
                "env" => of_environment(&std::env::var("OTEL_RESOURCE_ATTRIBUTES").unwrap_or_default()),
                "system" => of_system(&settings.section("system"))?,
                other => {
                    return Err(Error::invalid(format!(
                        "the agent has the detectors env and system, not {other:?}; write what it finds to \
                         OTEL_RESOURCE_ATTRIBUTES"
                    )));
                }
            };
            // The first detector that knows a fact wins.
            facts.extend(
                found
                    .into_iter()
                    .filter(|(name, _)| facts.iter().all(|(known, _)| known != name))
                    .collect::<Vec<_>>(),
            );
        }
        let wanted: Vec<String> = settings.take("attributes");
        facts.retain(|(name, _)| wanted.is_empty() || wanted.contains(name));
        settings.allow(HARMLESS);
        let has_schema = detectors.iter().any(|name| name == "system");
        Ok(Self { facts, has_schema, overrides: settings.optional("override").unwrap_or(true) })
    }
}

/// Parses pairs such as `a=1,b=2`, whose values are percent-encoded.
fn of_environment(text: &str) -> Vec<(String, String)> {
    let pairs = text.split(',').filter_map(|pair| pair.split_once('='));
    pairs.map(|(name, value)| (name.trim().to_owned(), percent_decoded(value.trim()))).collect()
}

fn percent_decoded(text: &str) -> String {
    percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned()
}

fn of_system(settings: &Settings) -> Result<Vec<(String, String)>> {
    let sources: Vec<String> = settings.take("hostname_sources");
    if let Some(other) =
        sources.iter().find(|source| !["dns", "os", "cname", "lookup"].contains(&source.as_str()))
    {
        return Err(Error::invalid(format!(
            "hostname_sources can have dns, os, cname and lookup, not {other:?}"
        )));
    }
    let toggles = settings.section("resource_attributes");
    let mut facts = Vec::new();
    for (name, default) in SYSTEM {
        let is_wanted = toggles.section(name).optional("enabled").unwrap_or(*default);
        let value = match *name {
            "host.name" => Some(host_name(sources.first().is_none_or(|source| source != "os"))),
            "host.id" => std::fs::read_to_string("/etc/machine-id").ok(),
            "os.type" => Some(match std::env::consts::OS {
                "macos" => "darwin".to_owned(),
                other => other.to_owned(),
            }),
            _ => Some(match std::env::consts::ARCH {
                "x86_64" => "amd64".to_owned(),
                "aarch64" => "arm64".to_owned(),
                other => other.to_owned(),
            }),
        };
        if let (true, Some(value)) = (is_wanted, value) {
            facts.push(((*name).to_owned(), value.trim().to_owned()));
        }
    }
    Ok(facts)
}

/// Returns the host name. With `is_qualified`, it prefers the first name on the line of `/etc/hosts` that
/// lists the host, unless that name starts with `localhost`.
fn host_name(is_qualified: bool) -> String {
    let name = base::platform::host_name();
    let hosts =
        is_qualified.then(|| std::fs::read_to_string("/etc/hosts").ok()).flatten().unwrap_or_default();
    let qualified = hosts.lines().find_map(|line| {
        let mut names = line.split('#').next()?.split_whitespace().skip(1);
        names
            .clone()
            .next()
            .filter(|first| !first.starts_with("localhost") && names.any(|other| other == name))
    });
    qualified.unwrap_or(&name).to_owned()
}

impl Processor for Detection {
    fn process<'a>(&'a self, mut data: Telemetry<'a>, _: i64) -> Result<Telemetry<'a>> {
        for group in &mut data.resources {
            if self.has_schema && group.others.iter().all(|(number, _)| *number != SCHEMA_URL_FIELD) {
                group.others.push((SCHEMA_URL_FIELD, FieldContent::Bytes(SCHEMA_URL.as_bytes().into())));
            }
            for (name, value) in &self.facts {
                if self.overrides || attribute(group.resource.attributes(), name.as_bytes()).is_none() {
                    let value = AnyValue::String(Cow::Borrowed(value.as_bytes()));
                    set_attribute(group.resource.attributes_mut(), Cow::Borrowed(name.as_bytes()), value);
                }
            }
        }
        Ok(data)
    }
}
