//! `trefoil check`: shows what becomes of each key of a configuration file, or of the values of a Helm chart.

mod pipelines;

use crate::args::{CheckOptions, RunOptions};
use crate::terminal::Colors;
use alertmanager::tenant::ConfigFiles;
use anyhow::{Context as _, Result, bail};
use base::unit::ByteSize;
use config::Limits;
use migrate::agent::{Collector, TranslatedFiles};
use migrate::chart::{self, Chart};
use migrate::effect::Effects;
use migrate::{FileKind, KeyEffect, LoadedConfig, Product, RefusedKey, product};
use serde_json::Value;
use server::error_text;

/// Width of the first column, with the effect of a key.
const EFFECT_WIDTH: usize = 10;
/// Longest key that widens the column of keys.
const KEY_WIDTH_MAX: usize = 60;

/// Advice for values that the chart rejects as they are.
const ADD_BUCKET: &str =
    "Add bucket.type, bucket.name and bucket.region: several pods need an object store that they share.";

/// Runs `trefoil check`.
pub async fn run(options: &CheckOptions) -> Result<()> {
    let file = match migrate::read_values(&options.file, options.expand_env) {
        Some(values) => values,
        None => match Collector::at(&options.file, options.expand_env)? {
            Some(collector) => return check_agent(options, collector).await,
            None => migrate::read_yaml(&options.file, options.expand_env)?,
        },
    };
    let (kind, path) = (FileKind::of(&file), options.file.display());
    match kind {
        FileKind::Values(chart) => check_values(options, chart, &file),
        FileKind::Umbrella => check_umbrella(options, &file),
        FileKind::Server(_) | FileKind::Runtime if options.translate => {
            bail!("--translate is for the values of a Helm chart; the server reads {path} as it is")
        }
        FileKind::Server(product) => check_config(options, product, &file),
        FileKind::Runtime => check_runtime_file(options),
        FileKind::Collector(_) | FileKind::Other(_) => bail!("{path} is {kind}"),
    }
}

fn check_runtime_file(options: &CheckOptions) -> Result<()> {
    let text = base::text_file::read(&options.file)?;
    let (overrides, warnings) = migrate::parse_overrides(&text, &Limits::default())?;
    server::RuntimeLimits::check_ingest_rules(&overrides)?;
    println!("This is a runtime file with the limits of {} tenants.", overrides.len());
    for warning in &warnings {
        println!("{} {warning}", Colors::stdout().warning("not used"));
    }
    Ok(())
}

/// Checks a configuration of the agent or another collector.
async fn check_agent(options: &CheckOptions, collector: Collector) -> Result<()> {
    // For the copies of modules.
    let data = tempfile::tempdir().context("cannot make a temporary folder")?;
    let run = agent_loader::ConfigSource {
        config_file: Some(options.file.clone()),
        expand_env: options.expand_env,
        data: data.path().to_owned(),
        ..Default::default()
    };
    if let Err(error) = agent_loader::modules::refresh(&run).await {
        eprintln!("{}\n", error_text::with_causes(&error));
    }
    let translated = agent_loader::translate(&run)?;
    if options.translate {
        print!("{}", migrate::to_yaml(&translated.settings)?);
        print_untranslated(&translated.components);
        return Ok(());
    }
    println!("This is a configuration of {collector}.\n");
    let loaded = agent_loader::load(&run);
    let mut effects = match &loaded {
        Ok(file) => file.effects.clone(),
        Err(_) if !translated.components.is_empty() => translated.components.clone(),
        Err(_) => migrate::agent::effects(&translated.settings),
    };
    // Keys of lists occur once for each item.
    let mut shown = std::collections::HashSet::new();
    effects.retain(|effect| shown.insert(effect.clone()));
    print_effects(&effects);
    let unset: Vec<String> = loaded.iter().flat_map(|file| file.unset.clone()).collect();
    let checked = loaded.and_then(|file| match agent::runtime::check(&file.config) {
        Ok(()) => Ok(file.config),
        Err(error) => Err(file.explain(error)),
    });
    let config = match checked {
        Ok(config) => config,
        Err(error) => {
            println!();
            bail!("the agent does not start with this file: {}", all_reasons(&error, &translated));
        }
    };
    print!("{}", pipelines::tree(&config));
    if !unset.is_empty() {
        println!("\nThese variables are not set, and count as empty: {}", unset.join(", "));
    }
    let expand = if options.expand_env { " -config.expand-env=true" } else { "" };
    println!(
        "\nThe file is valid; run it with:\ntrefoil agent -config.file={}{expand}",
        options.file.display()
    );
    Ok(())
}

/// The text of `first`, followed by the errors inside sources, processors and clients that it does not name.
fn all_reasons(first: &anyhow::Error, translated: &TranslatedFiles) -> String {
    let mut reasons = error_text::with_causes(first);
    for part in translated.parts() {
        let Err(error) = part.and_then(|config| Ok(agent::runtime::check(&config)?)) else { continue };
        let reason = error_text::with_causes(&error);
        // The whole file names an item of a list by its index, and a part by its name.
        if !reasons.contains(reason.split_once("].").map_or(reason.as_str(), |(_, rest)| rest)) {
            reasons = format!("{reasons}\n{reason}");
        }
    }
    reasons
}

/// Prints a YAML comment for each key that a translation lacks.
fn print_untranslated(effects: &Effects) {
    for (key, effect) in effects {
        if let KeyEffect::Ignored(reason) | KeyEffect::Refused(reason) = effect {
            println!("{}", format!("# not translated: {key}: {reason}").replace(['\r', '\n'], " "));
        }
    }
}

fn check_umbrella(options: &CheckOptions, file: &Value) -> Result<()> {
    let mut parts = chart::umbrella::parts(file);
    let names = parts.iter().map(|part| part.name).collect::<Vec<_>>().join(", ");
    parts.retain(|part| options.part.as_ref().is_none_or(|wanted| wanted == part.name));
    let [part] = &parts[..] else {
        bail!(
            "{} has values for several charts, or not for this one; choose one of {names} with --part",
            options.file.display()
        );
    };
    let others = file
        .as_object()
        .into_iter()
        .flat_map(|keys| keys.keys())
        .filter(|key| ![part.name, "global"].contains(&key.as_str()));
    let others = others.map(String::as_str).collect::<Vec<_>>().join(", ");
    eprintln!("The chart installs others. Only the values below `{}` are read.", part.name);
    if !others.is_empty() {
        eprintln!("These are left out: {others}.");
    }
    check_values(options, part.chart, &part.values)
}

fn check_values(options: &CheckOptions, chart: Chart, file: &Value) -> Result<()> {
    let translated = chart::translate(chart, file);
    let mut refused = translated.effects.clone();
    refused.retain(|(_, effect)| matches!(effect, KeyEffect::Refused(_)));
    if options.translate && !refused.is_empty() {
        bail!("{}", migrate::effect::warnings(&refused).join("\n"));
    }
    if options.translate {
        print!("{}", migrate::to_yaml(&translated.values)?);
        print_untranslated(&translated.effects);
        if translated.lacks_bucket() {
            eprintln!("{ADD_BUCKET}");
        }
        return Ok(());
    }
    println!("These are values for the Helm chart {}.\n", translated.chart);
    print_effects(&translated.effects);
    // This output ends up in the logs of CI; only `--translate` prints the secrets.
    println!("\nThe same for the chart of Trefoil:\n\n{}", migrate::to_public_yaml(&translated.values)?);
    if !refused.is_empty() {
        bail!("the server does not start with the refused keys; remove them first");
    }
    if translated.lacks_bucket() {
        println!("{ADD_BUCKET}\n");
    }
    let part = options.part.as_ref().map(|name| format!(" --part {name}")).unwrap_or_default();
    let file = options.file.display();
    println!("Write them to a file with:\ntrefoil check {file}{part} --translate > trefoil.yaml");
    Ok(())
}

fn check_config(options: &CheckOptions, product: Product, file: &Value) -> Result<()> {
    let run = RunOptions {
        config_file: Some(options.file.clone()),
        expand_env: options.expand_env,
        ..RunOptions::default()
    };
    let mut effects = product::translate(product, file).effects;
    let loaded = run.source().verify();
    if let Some(refused) = loaded.as_ref().err().and_then(|error| error.downcast_ref::<RefusedKey>()) {
        mark_refused(&mut effects, refused);
    }
    println!("This is a configuration of {product}.\n");
    print_effects(&effects);
    let file = options.file.display();
    if matches!(product, Product::Alertmanager)
        && let Err(error) = ConfigFiles::read(&options.file).and_then(|files| files.setup())
    {
        println!();
        bail!("Trefoil's Alertmanager does not accept this file: {error}");
    }
    if let Some(reason) = product.refusal() {
        println!("\n{reason}.");
        return Ok(());
    }
    match loaded {
        Ok(loaded) => print_derived_limits(&loaded),
        Err(error) => {
            println!();
            bail!("the server does not start with this file: {}", error_text::with_causes(&error));
        }
    }
    let expand = if options.expand_env { " -config.expand-env=true" } else { "" };
    let verdict = match effects.iter().any(|(_, effect)| migrate::is_unknown(effect)) {
        true => "The server starts, but ignores the unknown keys above; correct or remove them. Run it with:",
        false => "The file is valid; run it with:",
    };
    println!("\n{verdict}\ntrefoil -config.file={file}{expand}");
    Ok(())
}

fn print_derived_limits(loaded: &LoadedConfig) {
    let Some(name_width) = loaded.derived_limits.iter().map(|limit| limit.name.len()).max() else { return };
    let head_memory = ByteSize(loaded.config.memory_plan().head_bytes);
    println!(
        "\nThese limits of each tenant are not set, and follow trefoil.head_memory ({head_memory} here):\n"
    );
    for limit in &loaded.derived_limits {
        println!("{:<name_width$}  {}", limit.name, limit.value);
    }
}

/// Shows a rejection that depends on several keys at the one that it names.
fn mark_refused(effects: &mut Effects, refused: &RefusedKey) {
    let effect = KeyEffect::Refused(refused.reason.clone().into());
    match effects.iter_mut().find(|(key, _)| *key == refused.key) {
        Some((_, of_key)) => *of_key = effect,
        None => effects.push((refused.key.clone(), effect)),
    }
}

fn print_effects(effects: &Effects) {
    let colors = Colors::stdout();
    let widths = effects.iter().map(|(key, _)| key.len()).filter(|width| *width <= KEY_WIDTH_MAX);
    let key_width = widths.max().unwrap_or(0);
    for (key, effect) in effects {
        let (word, note) = match effect {
            KeyEffect::Used => ("used", String::new()),
            KeyEffect::UsedAs(target) => ("used", format!("as {target}")),
            KeyEffect::NotNeeded(reason) => ("not needed", reason.to_string()),
            KeyEffect::Ignored(reason) => ("ignored", reason.to_string()),
            KeyEffect::Refused(reason) => ("refused", reason.to_string()),
        };
        let word = format!("{word:<EFFECT_WIDTH$}");
        let word = match effect {
            KeyEffect::Used | KeyEffect::UsedAs(_) => colors.success(&word),
            KeyEffect::NotNeeded(_) => colors.dim(&word),
            KeyEffect::Ignored(_) => colors.warning(&word),
            KeyEffect::Refused(_) => colors.error(&word),
        };
        println!("{}", format!("{word}  {key:<key_width$}  {note}").trim_end());
    }
}
