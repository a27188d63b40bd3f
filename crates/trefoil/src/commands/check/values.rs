//! `trefoil check` for the values of a Helm chart.

use super::report::{print_attention, print_effects, print_untranslated};
use crate::args::CheckOptions;
use anyhow::{Result, bail};
use migrate::agent::{Collector, differences};
use migrate::chart::{self, Chart, umbrella};
use migrate::{FileKind, KeyEffect};
use serde_json::Value;

/// Error for values that the chart rejects as they are.
const ADD_BUCKET: &str = "the translated values are incomplete: they need an object store, and the original names none that Trefoil \
                          can use. Add bucket.type, bucket.name and bucket.region to them";

/// Checks or translates `file`. `named` is the chart in `--from`.
pub fn check(options: &CheckOptions, named: Option<Chart>, file: &Value) -> Result<()> {
    let kind = FileKind::of(file);
    // The section `loki` of loki-stack looks like a part of an umbrella chart.
    let is_whole =
        named == Some(Chart::LokiStack) && file.get("loki-stack").is_none() && options.part.is_none();
    match (kind, named) {
        (FileKind::Umbrella, _) if !is_whole => check_part(options, named, file),
        (_, Some(chart)) | (FileKind::Values(chart), None) => check_values(options, chart, file),
        _ => bail!("{} is {kind}", options.file.display()),
    }
}

/// Checks the values for one of the charts that an umbrella chart installs.
fn check_part(options: &CheckOptions, named: Option<Chart>, file: &Value) -> Result<()> {
    let path = options.file.display();
    let mut parts = umbrella::parts(file);
    let names = parts.iter().map(|part| part.name).collect::<Vec<_>>().join(", ");
    parts.retain(|part| options.part.as_ref().is_none_or(|wanted| wanted == part.name));
    let [part] = &parts[..] else {
        bail!("{path} has values for several charts, or not for this one; choose one of {names} with --part");
    };
    let Some(chart) = named.or(part.chart) else {
        bail!("{path} is {}", FileKind::UnknownValues);
    };
    let keys = file.as_object().into_iter().flat_map(|keys| keys.keys()).map(String::as_str);
    let others = keys.filter(|key| ![part.name, "global"].contains(key)).collect::<Vec<_>>().join(", ");
    eprintln!("The chart installs others. Only the values below `{}` are read.", part.name);
    if !others.is_empty() {
        eprintln!("These are left out: {others}.");
    }
    check_values(options, chart, &part.values)
}

fn check_values(options: &CheckOptions, chart: Chart, file: &Value) -> Result<()> {
    let mut translated = chart::translate(chart, file);
    migrate::verdicts::verify_values(file, &mut translated);
    // Wrap the stages in a minimal agent configuration, to find their differences from Promtail.
    let stages = &translated.values["agent"]["logs"]["stages"];
    let pods = serde_json::json!({"scrape_configs": [{"job_name": "pods", "pipeline_stages": stages}]});
    if let Ok(pods) = migrate::agent::parse(&pods) {
        let found = differences::find(&pods.config, &[Collector::Agent], Vec::new());
        translated.notes.extend(found.iter().map(ToString::to_string));
    }
    let mut refused = translated.effects.clone();
    refused.retain(|(_, effect)| matches!(effect, KeyEffect::Refused(_)));
    if !options.translate {
        println!("These are values for the Helm chart {chart}.\n");
        print_effects(&translated.effects);
        // This output ends up in the logs of CI; only `--translate` prints the secrets.
        println!("\nThe same for the chart of Trefoil:\n\n{}", migrate::to_public_yaml(&translated.values)?);
    }
    if !refused.is_empty() {
        let reasons = migrate::effect::warnings(&refused).join("\n- ");
        bail!("these values for the chart {chart} cannot be translated:\n- {reasons}");
    }
    if options.translate {
        println!("# Translated from values for the Helm chart {chart}.");
        print!("{}", migrate::to_yaml(&translated.values)?);
        print_untranslated(&translated.effects);
    }
    print_attention(&translated.effects, &translated.notes);
    if !options.translate {
        let option = |name, value: &Option<String>| {
            value.as_ref().map(|value| format!(" --{name} {value}")).unwrap_or_default()
        };
        let file = options.file.display();
        let from = option("from", &options.from);
        let part = option("part", &options.part);
        println!("Write them to a file with:\ntrefoil check {file}{from}{part} --translate > trefoil.yaml");
    }
    if translated.lacks_bucket() {
        bail!(ADD_BUCKET);
    }
    Ok(())
}
