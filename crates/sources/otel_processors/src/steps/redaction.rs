//! `redaction`: removes attributes that are not allowed, and masks sensitive values.
//!
//! `action` first decides from the key whether an attribute is ignored, removed or masked entirely. In the
//! remaining attributes, only the parts that match `blocked_values` are masked. `redact` applies this to
//! attributes, and `redact_body` recursively to log bodies. Finally, `note` reports what was done in summary
//! attributes such as `redaction.masked.count`.

use super::Processor;
use super::settings::Settings;
use crate::data::{Attributes, FieldContent, LOG, Telemetry, attribute, put_value, set_attribute};
use crate::ottl::{body, md5, sha1};
use aws_lc_rs::digest;
use base::{Error, Result};
use model::go_regex::GoRegex;
use wire::otlp::value::AnyValue;

const MASK: &str = "****";
const BODY: u32 = 5;
/// Prefixes of the summary attributes that report what was redacted in attributes and in log bodies.
const OF_ATTRIBUTES: &str = "redaction";
const OF_BODY: &str = "redaction.body";

/// The processor `redaction`.
#[derive(Debug)]
pub struct Redaction {
    allows_all_keys: bool,
    allowed_keys: Vec<String>,
    ignored_keys: Vec<String>,
    ignored_patterns: Vec<GoRegex>,
    blocked_patterns: Vec<GoRegex>,
    blocked_values: Vec<GoRegex>,
    allowed_values: Vec<GoRegex>,
    checks_all_types: bool,
    hash: Option<fn(&str) -> String>,
    summary: Summary,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Summary {
    None,
    Counts,
    Names,
}

/// Treatment of a key.
#[derive(Clone, Copy, PartialEq)]
enum KeyAction {
    Ignored,
    Removed,
    Masked,
    /// The action depends on the value.
    Open,
}

/// The names of the inspected keys, grouped by outcome.
#[derive(Default)]
struct Findings {
    removed: Vec<String>,
    masked: Vec<String>,
    allowed: Vec<String>,
    ignored: Vec<String>,
}

fn matches(patterns: &[GoRegex], text: &[u8]) -> bool {
    patterns.iter().any(|regex| regex.is_match(text))
}

/// Whether `key` is a summary attribute that an earlier redaction processor may have written.
fn is_of_summary(key: &[u8]) -> bool {
    const ENDS: [&[u8]; 7] = [
        b"redacted.keys",
        b"redacted.count",
        b"masked.keys",
        b"masked.count",
        b"allowed.keys",
        b"allowed.count",
        b"ignored.count",
    ];
    let rest = key.strip_prefix(b"redaction.").map(|rest| rest.strip_prefix(b"body.").unwrap_or(rest));
    rest.is_some_and(|rest| ENDS.contains(&rest))
}

impl Redaction {
    pub fn new(settings: &Settings) -> Result<Self> {
        let patterns = |key: &str| -> Result<Vec<GoRegex>> {
            let texts: Vec<String> = settings.take(key);
            texts.iter().map(|text| GoRegex::new(text)).collect()
        };
        let ignored_patterns = patterns("ignored_key_patterns")?;
        let blocked_patterns = patterns("blocked_key_patterns")?;
        let blocked_values = patterns("blocked_values")?;
        let allowed_values = patterns("allowed_values")?;
        Ok(Self {
            allows_all_keys: settings.take("allow_all_keys"),
            allowed_keys: settings.take("allowed_keys"),
            ignored_keys: settings.take("ignored_keys"),
            ignored_patterns,
            blocked_patterns,
            blocked_values,
            allowed_values,
            checks_all_types: settings.take("redact_all_types"),
            hash: match settings.take::<String>("hash_function").as_str() {
                "" | "none" => None,
                "md5" => Some(md5),
                "sha1" => Some(sha1),
                "sha3" => Some(|text| {
                    base::hex::encode(digest::digest(&digest::SHA3_256, text.as_bytes()).as_ref())
                }),
                other => {
                    return Err(Error::invalid(format!(
                        "the agent has the hash_function md5, sha1 and sha3, not {other:?}"
                    )));
                }
            },
            summary: match settings.take::<String>("summary").as_str() {
                "" | "silent" => Summary::None,
                "info" => Summary::Counts,
                "debug" => Summary::Names,
                other => {
                    return Err(Error::invalid(format!(
                        "summary must be silent, info or debug, not {other:?}"
                    )));
                }
            },
        })
    }

    fn mask(&self, text: &str) -> String {
        self.hash.map_or_else(|| MASK.to_owned(), |hash| hash(text))
    }

    fn action(&self, key: &[u8]) -> KeyAction {
        let is_one_of = |names: &[String]| names.iter().any(|name| name.as_bytes() == key);
        if is_one_of(&self.ignored_keys) || matches(&self.ignored_patterns, key) {
            KeyAction::Ignored
        } else if !self.allows_all_keys && !is_one_of(&self.allowed_keys) && !is_of_summary(key) {
            KeyAction::Removed
        } else if matches(&self.blocked_patterns, key) {
            KeyAction::Masked
        } else {
            KeyAction::Open
        }
    }

    /// `text` with blocked parts masked; `None` if it has none.
    fn masked(&self, text: &str) -> Option<String> {
        let mut masked: Option<String> = None;
        for regex in &self.blocked_values {
            let old = masked.as_deref().unwrap_or(text);
            if !regex.is_match(old.as_bytes()) {
                continue;
            }
            let mut new = String::new();
            let mut end = 0;
            for found in regex.find_all(old.as_bytes()) {
                let part = |start: usize, end: usize| old.get(start..end).unwrap_or_default();
                new.push_str(part(end, found.start()));
                new.push_str(&self.mask(part(found.start(), found.end())));
                end = found.end();
            }
            new.push_str(old.get(end..).unwrap_or_default());
            masked = Some(new);
        }
        masked
    }

    fn mask_all(&self, value: &mut AnyValue<'_>) {
        let new = self.mask(&String::from_utf8_lossy(&value.text()));
        *value = AnyValue::String(new.into_bytes().into());
    }

    /// Masks the text of a value. Returns whether there was anything to mask.
    fn mask_text(&self, value: &mut AnyValue<'_>) -> bool {
        let masked = self.masked(&String::from_utf8_lossy(&value.text()));
        let has_changed = masked.is_some();
        if let Some(masked) = masked {
            *value = AnyValue::String(masked.into_bytes().into());
        }
        has_changed
    }

    /// Masks the texts in the value of an attribute, also those in lists and maps.
    fn mask_value(&self, value: &mut AnyValue<'_>) -> bool {
        // The value is converted to one string, so a pattern can also match keys and punctuation.
        if matches!(value, AnyValue::String(_)) || self.checks_all_types {
            return self.mask_text(value);
        }
        match value {
            AnyValue::Array(items) => items.iter_mut().fold(false, |any, item| self.mask_value(item) | any),
            AnyValue::Map(pairs) => {
                pairs.iter_mut().fold(false, |any, pair| self.mask_value(&mut pair.value) | any)
            }
            _ => false,
        }
    }

    fn redact(&self, pairs: &mut Attributes<'_>) {
        let mut findings = Findings::default();
        pairs.retain_mut(|pair| {
            let action = self.action(&pair.key);
            let list = match action {
                KeyAction::Ignored => &mut findings.ignored,
                KeyAction::Removed => &mut findings.removed,
                _ if self.allows(&pair.value) => &mut findings.allowed,
                KeyAction::Masked => {
                    self.mask_all(&mut pair.value);
                    &mut findings.masked
                }
                KeyAction::Open if self.mask_value(&mut pair.value) => &mut findings.masked,
                KeyAction::Open => return true,
            };
            list.push(String::from_utf8_lossy(&pair.key).into_owned());
            action != KeyAction::Removed
        });
        self.note(findings, OF_ATTRIBUTES, pairs);
    }

    /// Whether `value` matches `allowed_values`, which exempts it from masking.
    fn allows(&self, value: &AnyValue<'_>) -> bool {
        let has_text = self.checks_all_types || matches!(value, AnyValue::String(_));
        has_text && matches(&self.allowed_values, &value.text())
    }

    /// Redacts the body of a log record, or a part of it that `path` names. Returns whether it has changed.
    fn redact_body(&self, value: &mut AnyValue<'_>, path: &str, findings: &mut Findings) -> bool {
        let below = |name: &str| if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") };
        match value {
            AnyValue::Empty => false,
            AnyValue::Array(items) => items.iter_mut().enumerate().fold(false, |any, (at, item)| {
                self.redact_body(item, &below(&format!("[{at}]")), findings) | any
            }),
            AnyValue::Map(pairs) => {
                let mut has_changed = false;
                pairs.retain_mut(|pair| {
                    let name = below(&String::from_utf8_lossy(&pair.key));
                    match self.action(&pair.key) {
                        KeyAction::Ignored => findings.ignored.push(name),
                        KeyAction::Removed => {
                            findings.removed.push(name);
                            has_changed = true;
                            return false;
                        }
                        KeyAction::Masked => {
                            self.mask_all(&mut pair.value);
                            findings.masked.push(name);
                            has_changed = true;
                        }
                        KeyAction::Open => has_changed |= self.redact_body(&mut pair.value, &name, findings),
                    }
                    true
                });
                has_changed
            }
            _ => {
                let name = || if path.is_empty() { "body".to_owned() } else { path.to_owned() };
                if matches(&self.allowed_values, &value.text()) {
                    findings.allowed.push(name());
                    return false;
                }
                let has_changed = self.mask_text(value);
                findings.masked.extend(has_changed.then(name));
                has_changed
            }
        }
    }

    /// Writes the summary attributes for `findings` to `pairs`, merging them with the summaries of earlier processors.
    fn note(&self, findings: Findings, prefix: &str, pairs: &mut Attributes<'_>) {
        if self.summary == Summary::None {
            return;
        }
        let Findings { removed, masked, allowed, ignored } = findings;
        let lists = [("redacted", removed), ("masked", masked), ("allowed", allowed), ("ignored", ignored)];
        for (kind, mut names) in lists.into_iter().filter(|(_, names)| !names.is_empty()) {
            let keys = format!("{prefix}.{kind}.keys");
            let count = format!("{prefix}.{kind}.count");
            let before = match attribute(pairs, count.as_bytes()) {
                Some(AnyValue::Int(before)) => *before,
                _ => 0,
            };
            let sum = before.saturating_add(names.len() as i64);
            if self.summary == Summary::Names && kind != "ignored" {
                if let Some(AnyValue::String(before)) = attribute(pairs, keys.as_bytes()) {
                    let before = String::from_utf8_lossy(before).into_owned();
                    names.extend(before.split(',').filter(|name| !name.is_empty()).map(str::to_owned));
                }
                names.sort_unstable();
                let names = AnyValue::String(names.join(",").into_bytes().into());
                set_attribute(pairs, keys.into_bytes().into(), names);
            }
            set_attribute(pairs, count.into_bytes().into(), AnyValue::Int(sum));
        }
    }
}

impl Processor for Redaction {
    fn process<'a>(&'a self, mut data: Telemetry<'a>, _: i64) -> Result<Telemetry<'a>> {
        for group in &mut data.resources {
            self.redact(group.resource.attributes_mut());
            for scope in &mut group.scopes {
                self.redact(scope.scope.attributes_mut());
                for item in &mut scope.items {
                    if std::ptr::eq(item.kind(), &LOG) {
                        self.redact(item.attributes_mut());
                        let mut text = body(item);
                        let mut findings = Findings::default();
                        if self.redact_body(&mut text, "", &mut findings) {
                            let mut out = Vec::new();
                            put_value(&mut out, &text);
                            item.set_field(BODY, Some(FieldContent::Bytes(out.into())));
                        }
                        self.note(findings, OF_BODY, item.attributes_mut());
                        continue;
                    }
                    // Points of metrics, and attributes and events of spans. A metric has metadata instead of attributes.
                    self.redact(item.attributes_mut());
                    let mut inner = item.take_inner();
                    inner.iter_mut().for_each(|inner| self.redact(inner.attributes_mut()));
                    item.put_inner(inner, false);
                }
            }
        }
        Ok(data)
    }
}
