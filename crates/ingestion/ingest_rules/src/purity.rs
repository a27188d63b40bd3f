//! Rejects stages and functions that could produce different rows for a retried push, or that access anything beyond the tenant's data.

use base::{Error, Result};
use serde_json::Value;

const STATE: &str = "keeps state between lines";
const CLOCK: &str = "reads the clock";
const FILE: &str = "reads a file";
const RANDOM: &str = "is random";
const IN_AGENT: &str = "use it in the agent";

/// Stages that need no further check. A new stage of the agent is rejected until it is listed.
#[rustfmt::skip]
const PURE_STAGES: [&str; 19] = [
    "decolorize", "eventlogmessage", "json", "labelallow", "labeldrop", "labels", "labels_from_metadata", "logfmt", "luhn",
    "non_indexed_labels", "output", "pattern", "regex", "static_labels", "structured_metadata", "structured_metadata_drop",
    "structured_metadata_regex", "truncate", "windowsevent",
];

const OTTL_FUNCTIONS: [(&str, &str); 3] = [("Now", CLOCK), ("UUID", RANDOM), ("UUIDv7", RANDOM)];
const TEMPLATE_FUNCTIONS: [(&str, &str); 2] =
    [("now", CLOCK), ("dateInZone", "can read the time zone of the host")];

fn rejection(subject: &str, reason: &str, advice: &str) -> Error {
    Error::invalid(format!("{subject} cannot be used in an ingest rule, because it {reason}; {advice}"))
}

/// Checks an entry of `stages`. Entries that are no stage at all are left to the parser.
pub fn check_stage(stage: &Value) -> Result<()> {
    check_tenant_label(stage)?;
    for (name, keys) in stage.as_object().into_iter().flatten() {
        check_keys(name, keys)?;
        if let Some((reason, advice)) = stage_problem(name, keys) {
            return Err(rejection(&format!("the stage {name}"), reason, advice));
        }
        match name.as_str() {
            "replace" | "template" => check_template(keys[name].as_str().unwrap_or_default())?,
            "transform" => texts(&keys["statements"]).try_for_each(check_statement)?,
            _ => {}
        }
    }
    Ok(())
}

/// Why a stage is not allowed, with advice, or `None` if it is allowed.
fn stage_problem(name: &str, keys: &Value) -> Option<(&'static str, &'static str)> {
    let is_set = |key: &str| !keys[key].is_null();
    // In Go's time layouts, the year is `06` or `2006`. The other entries match named formats that determine
    // the year.
    let has_year =
        |format: &str| ["06", "Unix", "RFC", "ANSIC", "RubyDate"].iter().any(|part| format.contains(part));
    let has_years = texts(&keys["fallback_formats"]).chain(keys["format"].as_str()).all(has_year);
    Some(match name {
        "cri" | "docker" | "limit" | "metrics" | "multiline" => (STATE, IN_AGENT),
        "geoip" => (FILE, IN_AGENT),
        "tenant" => ("changes the tenant", IN_AGENT),
        "sampling" => (RANDOM, "use the action sample"),
        "match" => ("has a selector of its own", "write a further rule with that selector"),
        "relabel" => ("is an action here", "use the action relabel"),
        "drop" if is_set("older_than") => (CLOCK, "remove older_than"),
        "pack" if keys["ingest_timestamp"] != false => (CLOCK, "set ingest_timestamp to false"),
        "secretfilter" if is_set("gitleaks_config") => (FILE, "remove gitleaks_config"),
        "secretfilter" if is_set("rate") && keys["rate"] != 1.0 => (RANDOM, "remove rate"),
        "timestamp" if keys["action_on_failure"] != "skip" => (STATE, "set action_on_failure to skip"),
        "timestamp" if !has_years => (CLOCK, "use formats with a year"),
        "drop" | "pack" | "replace" | "secretfilter" | "template" | "timestamp" | "transform" => return None,
        _ if PURE_STAGES.contains(&name) || !stages::STAGE_NAMES.contains(&name) => return None,
        _ => ("does not turn one line into one line", IN_AGENT),
    })
}

fn texts(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// Rejects unknown keys, which the agent only logs.
fn check_keys(name: &str, keys: &Value) -> Result<()> {
    let Some((_, known)) = agent_config::STAGES.iter().find(|(stage, _)| *stage == name && name != "metrics")
    else {
        return Ok(());
    };
    let mut keys = keys.as_object().into_iter().flat_map(serde_json::Map::keys);
    match keys.find(|key| !known.iter().any(|setting| setting.name == **key)) {
        Some(key) => {
            Err(Error::invalid(format!("the stage {name} has no key {key:?}; correct or remove it")))
        }
        None => Ok(()),
    }
}

/// Rejects the label by which an agent chooses the tenant.
pub fn check_tenant_label(settings: &Value) -> Result<()> {
    if settings.to_string().contains("__tenant_id__") {
        Err(rejection("the label __tenant_id__", "changes the tenant", IN_AGENT))
    } else {
        Ok(())
    }
}

/// Checks a statement of OTTL.
pub fn check_statement(statement: &str) -> Result<()> {
    check_words(statement, &OTTL_FUNCTIONS)
}

/// Checks the code in each `{{ … }}` action of a template.
fn check_template(template: &str) -> Result<()> {
    template.match_indices("{{").try_for_each(|(at, _)| {
        let code = without_literals(&template[at..]).take_while(|c| *c != '}');
        check_words(&code.collect::<String>(), &TEMPLATE_FUNCTIONS)
    })
}

/// Rejects `code` if it names one of `functions` outside quotes. Each function is paired with the reason for
/// rejecting it.
fn check_words(code: &str, functions: &[(&str, &str)]) -> Result<()> {
    let code: String = without_literals(code).collect();
    // `.now` is a field and `$now` a variable.
    let words = code.split(|c: char| !c.is_alphanumeric() && !"_.$".contains(c));
    let mut names = words.filter_map(|word| word.split('.').next());
    match names.find_map(|word| functions.iter().find(|(name, _)| *name == word)) {
        Some((name, reason)) => Err(rejection(&format!("the function {name}"), reason, IN_AGENT)),
        None => Ok(()),
    }
}

/// The characters of `code`, with spaces in place of quoted texts.
fn without_literals(code: &str) -> impl Iterator<Item = char> {
    let mut quote = None;
    let mut is_escaped = false;
    code.chars().map(move |c| {
        match quote {
            None if !"\"`'".contains(c) => return c,
            None => quote = Some(c),
            Some(open) if c == open && !is_escaped => quote = None,
            Some(open) => is_escaped = c == '\\' && open != '`' && !is_escaped,
        }
        ' '
    })
}
