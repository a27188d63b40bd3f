//! `trefoil check`: shows how each key of a configuration file, or of a Helm chart's values, is handled. It also checks
//! rule files and dashboards.

mod pipelines;
mod report;
mod store;
mod values;

use crate::args::CheckOptions;
use crate::terminal::Colors;
use alertmanager::tenant::ConfigFiles;
use anyhow::{Context as _, Result, bail};
use base::unit::ByteSize;
use config::{Config, Limits};
use migrate::agent::{Collector, TranslatedFiles};
use migrate::chart::Chart;
use migrate::effect::Effects;
use migrate::{FileKind, KeyEffect, LoadedConfig, Product, RefusedKey, product};
use model::Signal;
use query::logql::run::compile_predicate;
use report::{print_attention, print_differences, print_effects, print_untranslated};
use rules::expression::Ambiguous;
use rules::source::RuleFiles;
use serde_json::Value;
use server::{ConfigSource, Installation, error_text};

/// Runs `trefoil check`.
pub async fn run(options: &CheckOptions) -> Result<()> {
    let (chart, product) = named_origin(options)?;
    if options.bucket {
        return check_bucket(options, product).await;
    }
    // `loki`, `mimir` and `tempo` name both a chart and a product. The file decides, unless values are asked for.
    let is_chart = chart.is_some() && (product.is_none() || options.translate);
    if let Some(file) = migrate::read_values(&options.file, options.expand_env, is_chart) {
        if let (None, Some(product)) = (chart, product) {
            bail!("{} is {}, and no configuration of {product}", options.file.display(), FileKind::of(&file));
        }
        return values::check(options, chart, &file);
    }
    if options.from.is_none()
        && let Some(collector) = Collector::at(&options.file, options.expand_env)?
    {
        return check_agent(options, collector).await;
    }
    let file = migrate::read_yaml(&options.file, options.expand_env)?;
    let kind = product.map_or_else(|| FileKind::of(&file), FileKind::Server);
    let path = options.file.display();
    match kind {
        FileKind::Server(_) | FileKind::Runtime | FileKind::Rules | FileKind::Dashboard
            if options.translate =>
        {
            bail!(
                "--translate is for the values of a Helm chart, which --from can name; the server reads {path} as it is"
            )
        }
        FileKind::Server(product) => check_config(options, product, &file),
        FileKind::Runtime => check_runtime_file(options),
        FileKind::Rules => {
            println!("This is {kind}.\n");
            super::rules::check(std::slice::from_ref(&options.file))
        }
        FileKind::Dashboard => check_dashboard(options),
        _ => bail!("{path} is {kind}"),
    }
}

/// The chart and the product that have the name in `--from`.
fn named_origin(options: &CheckOptions) -> Result<(Option<Chart>, Option<Product>)> {
    let Some(name) = &options.from else { return Ok((None, None)) };
    match (Chart::named(name), Product::named(name)) {
        (None, None) => bail!(
            "--from {name}: no such chart or product is supported. The charts are {}. The products are trefoil, loki, mimir, tempo, \
             prometheus and alertmanager",
            Chart::ALL.map(Chart::name).join(", ")
        ),
        named => Ok(named),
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

/// The keys of the file were read as YAML, which allows more than the JSON that an import needs.
fn check_dashboard(options: &CheckOptions) -> Result<()> {
    let text = base::text_file::read(&options.file)?;
    serde_json::from_str::<serde::de::IgnoredAny>(&text)
        .with_context(|| format!("the dashboard {} is not valid JSON", options.file.display()))?;
    println!("This is {}.", FileKind::Dashboard);
    println!("Its JSON is valid. The import lists the panels and settings that Trefoil does not support.");
    Ok(())
}

/// Checks a configuration of the agent or another collector.
async fn check_agent(options: &CheckOptions, collector: Collector) -> Result<()> {
    // Temporary data directory for the copies of modules.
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
        print_attention(&translated.components, &[]);
        return Ok(());
    }
    println!("This is a configuration of {collector}.\n");
    let loaded = agent_loader::load(&run);
    let mut effects = match &loaded {
        Ok(file) => file.effects.clone(),
        Err(_) if !translated.components.is_empty() => translated.components.clone(),
        Err(_) => migrate::agent::effects(&translated.settings),
    };
    if translated.components.is_empty() {
        migrate::verdicts::verify_agent(&translated.settings, &mut effects);
    }
    // Keys of lists occur once for each item.
    let mut shown = std::collections::HashSet::new();
    effects.retain(|effect| shown.insert(effect.clone()));
    print_effects(&effects);
    print_attention(&effects, &[]);
    let unset: Vec<String> = loaded.iter().flat_map(|file| file.unset.clone()).collect();
    let checked = loaded.and_then(|file| match agent::runtime::check(&file.config, compile_predicate) {
        Ok(()) => Ok(file),
        Err(error) => Err(file.explain(error)),
    });
    let file = match checked {
        Ok(file) => file,
        Err(error) => {
            println!();
            bail!("the agent does not start with this file: {}", all_reasons(&error, &translated));
        }
    };
    print!("{}", pipelines::tree(&file.config));
    print_differences(collector, &file.differences);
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
        let Err(error) = part.and_then(|config| Ok(agent::runtime::check(&config, compile_predicate)?))
        else {
            continue;
        };
        let reason = error_text::with_causes(&error);
        // An error for the whole file names a list item by its index, and an error for a part names it by its name. So compare
        // only the text after that.
        if !reasons.contains(reason.split_once("].").map_or(reason.as_str(), |(_, rest)| rest)) {
            reasons = format!("{reasons}\n{reason}");
        }
    }
    reasons
}

/// Chooses the product whose configuration format the file is checked against. If the file cannot be meant for the server in the working
/// directory, `source` gets a new data directory.
fn choose_product(source: &mut ConfigSource, suggested: Product) -> Result<Product> {
    let installation = Installation::find(source.clone())?;
    let product = installation.product();
    let other =
        installation.directory_of_other_file().filter(|_| source.data.is_none() && product != suggested);
    let Some(other) = other.filter(|_| source.is_named_after(suggested) || installation.load().is_err())
    else {
        return Ok(product);
    };
    source.data = Some(other.with_file_name(format!("data-{}", suggested.name())));
    Ok(suggested)
}

fn config_source(options: &CheckOptions) -> ConfigSource {
    ConfigSource {
        config_file: Some(options.file.clone()),
        product: options.from.as_deref().and_then(Product::named),
        expand_env: options.expand_env,
        data: options.data.clone(),
        ..ConfigSource::default()
    }
}

async fn check_bucket(options: &CheckOptions, product: Option<Product>) -> Result<()> {
    let file = migrate::read_yaml(&options.file, options.expand_env)?;
    let kind = product.map_or_else(|| FileKind::of(&file), FileKind::Server);
    let FileKind::Server(suggested) = kind else {
        bail!("{} is {kind}, but --bucket needs the configuration of a server", options.file.display());
    };
    let mut source = config_source(options);
    choose_product(&mut source, suggested)?;
    store::check(&source.load()?.config).await
}

fn check_config(options: &CheckOptions, suggested: Product, file: &Value) -> Result<()> {
    let mut source = config_source(options);
    let product = choose_product(&mut source, suggested)?;
    let mut effects = product::translate(product, file).effects;
    let sources =
        migrate::Sources { file: Some(&options.file), product: Some(product), ..Default::default() };
    migrate::verdicts::verify(&sources, file, &mut effects);
    let loaded = source.verify();
    if let Some(refused) = loaded.as_ref().err().and_then(|error| error.downcast_ref::<RefusedKey>()) {
        mark_refused(&mut effects, refused);
    }
    println!("This is a configuration of {product}.\n");
    print_effects(&effects);
    print_attention(&effects, loaded.as_ref().map(|loaded| loaded.notes.as_slice()).unwrap_or_default());
    let file = options.file.display();
    if matches!(product, Product::Alertmanager)
        && let Err(error) = ConfigFiles::read(&options.file).and_then(|files| files.setup())
    {
        println!();
        bail!("Trefoil's Alertmanager does not accept this file: {error}");
    }
    if let Some(reason) = product.refusal() {
        println!("\nThe file is valid. {reason}.");
        return Ok(());
    }
    match loaded {
        Ok(loaded) => {
            print_derived_limits(&loaded);
            print_storage(&loaded.config);
            if !loaded.names_retention {
                println!(
                    "A retention that the installation has stored applies instead; see Server → Retention in the UI."
                );
            }
            check_rule_files(&loaded.config)?;
            print_missing_receivers(&loaded.config);
        }
        Err(error) => {
            println!();
            bail!("the server does not start with this file: {}", error_text::with_causes(&error));
        }
    }
    let expand = if options.expand_env { " -config.expand-env=true" } else { "" };
    let verdict = if effects.iter().any(|(_, effect)| effect.is_unknown_key()) {
        "The server starts, but ignores the unknown keys above; correct or remove them. Run it with:"
    } else {
        "The file is valid; run it with:"
    };
    let from = source.product.map(|product| format!(" -config.from={}", product.name())).unwrap_or_default();
    let data = source.data.map(|data| format!(" --data {}", data.display())).unwrap_or_default();
    println!("\n{verdict}\ntrefoil -config.file={file}{from}{data}{expand}");
    Ok(())
}

/// Fails for an invalid rule file. A missing or unreadable one is only named, because the check often runs on another host.
fn check_rule_files(config: &Config) -> Result<()> {
    let files = RuleFiles { patterns: config.rule_files.clone(), tenant_directory: config.rule_directory() };
    let ambiguous = Ambiguous::preferring(config.ruler.prefer_promql);
    match files.read() {
        Ok(groups) => groups.iter().for_each(|(_, group)| super::rules::print_warnings(group, ambiguous)),
        Err(error) if files.has_invalid_file() => bail!("{error}"),
        Err(error) => println!("The rule files were not checked: {error}"),
    }
    Ok(())
}

/// Names an Alertmanager's file that the check could not read, because it may exist only on the server's host.
fn print_missing_receivers(config: &Config) {
    let file = &config.alertmanager.fallback_config_file;
    if !file.is_empty() && !std::path::Path::new(file).exists() {
        println!("{file} is not on this host, and the server does not start without it.");
    }
}

fn print_storage(config: &Config) {
    println!("\nData directory: {}", config.common.path_prefix);
    for signal in Signal::ALL {
        println!("Retention of {}: {}", signal.name(), server::retention_text(config, signal));
    }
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

/// Attaches a rejection that depends on several keys to the one key that it names.
fn mark_refused(effects: &mut Effects, refused: &RefusedKey) {
    let effect = KeyEffect::Refused(refused.reason.clone().into());
    match effects.iter_mut().find(|(key, _)| *key == refused.key) {
        Some((_, of_key)) => *of_key = effect,
        None => effects.push((refused.key.clone(), effect)),
    }
}
