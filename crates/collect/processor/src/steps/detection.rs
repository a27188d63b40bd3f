//! `resourcedetection`: adds facts about this machine to resources.

use super::Processor;
use super::settings::Settings;
use crate::data::{Telemetry, attribute, set_attribute};
use base::{Error, Result};
use serde_json::Value;
use std::borrow::Cow;
use wire::otlp::value::AnyValue;

/// Facts of the detector `system`, and whether they are added without being asked for.
const SYSTEM: &[(&str, bool)] =
    &[("host.name", true), ("os.type", true), ("host.arch", false), ("host.id", false)];

/// The processor `resourcedetection`.
#[derive(Debug)]
pub struct Detection {
    facts: Vec<(String, String)>,
    /// Whether the facts replace attributes that resources have.
    overrides: bool,
}

impl Detection {
    pub fn new(settings: &mut Settings) -> Result<Self> {
        let detectors: Vec<String> =
            settings.optional("detectors")?.unwrap_or_else(|| vec!["env".to_owned()]);
        let mut facts: Vec<(String, String)> = Vec::new();
        let mut system = settings.section("system")?;
        for detector in &detectors {
            let found = match detector.as_str() {
                "env" => of_environment(&std::env::var("OTEL_RESOURCE_ATTRIBUTES").unwrap_or_default()),
                "system" => of_system(&mut system)?,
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
        let wanted: Vec<String> = settings.take("attributes")?;
        facts.retain(|(name, _)| wanted.is_empty() || wanted.contains(name));
        settings.skip(&["timeout", "refresh_interval", "fail_on_missing_metadata"]);
        Ok(Self { facts, overrides: settings.optional("override")?.unwrap_or(true) })
    }
}

/// Pairs such as `a=1,b=2`, whose values are written as in URLs.
fn of_environment(text: &str) -> Vec<(String, String)> {
    let pairs = text.split(',').filter_map(|pair| pair.split_once('='));
    pairs.map(|(name, value)| (name.trim().to_owned(), percent_decoded(value.trim()))).collect()
}

fn percent_decoded(text: &str) -> String {
    percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned()
}

fn of_system(settings: &mut Settings) -> Result<Vec<(String, String)>> {
    settings.skip(&["hostname_sources"]);
    let mut toggles = settings.section("resource_attributes")?;
    let mut facts = Vec::new();
    for (name, default) in SYSTEM {
        let toggle: Value = toggles.take(name)?;
        let is_wanted = toggle.get("enabled").and_then(Value::as_bool).unwrap_or(*default);
        let value = match *name {
            "host.name" => std::fs::read_to_string("/proc/sys/kernel/hostname").ok(),
            "host.id" => std::fs::read_to_string("/etc/machine-id").ok(),
            "os.type" => Some(std::env::consts::OS.to_owned()),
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
    toggles.finish()?;
    settings.finish()?;
    Ok(facts)
}

impl Processor for Detection {
    fn process<'a>(&'a self, mut data: Telemetry<'a>, _: i64) -> Result<Telemetry<'a>> {
        for group in &mut data.resources {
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
