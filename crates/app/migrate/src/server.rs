//! Loads the configuration of the server: defaults, then the file, then flags.
//!
//! `resolve` translates another product's file into Trefoil's keys (`translate_file`), merges `--set` and the
//! flags over it, and adds the product's defaults. It then checks all keys once more as Trefoil's own, parses
//! them into a `Config`, and derives the settings that depend on others, such as the object store and the
//! memory limits.

use crate::effect::{self, KeyEffect, RefusedKey};
use crate::flags::prometheus::RECEIVER;
use crate::kind::FileKind;
use crate::product::{self, Defaults, Product};
use crate::{
    access_values, differences, limits, public, read_yaml, review, scraping, storage, tree, variables,
    web_config,
};
use anyhow::{Result, bail};
use config::{Config, DerivedLimit};
use model::path_pattern::matching_files;
use serde_json::Value;
use std::collections::HashMap;
use std::path::Path;

/// The prefix of the pair for `-distributor.drop-label`. Each use of that flag adds a label to those in the file.
const DROP_LABEL_FLAG: &str = "limits_config.drop_labels=";

const PERMISSIONS: &str = "trefoil.anonymous_permissions";

/// A configuration with the warnings about its file.
pub struct LoadedConfig {
    /// The effective configuration.
    pub config: Config,
    /// The product that the file is written for.
    pub product: Product,
    /// Whether the sources decide the retention, so that the one that the installation stores does not apply.
    pub names_retention: bool,
    /// Keys without effect, each with the reason.
    pub warnings: Vec<String>,
    /// Warnings about settings that have an effect, but probably not the intended one.
    pub notes: Vec<String>,
    /// The limits that no source sets, and that are derived from the available memory.
    pub derived_limits: Vec<DerivedLimit>,
    /// The values of the derived limits for a server with several tenants. The configuration alone does not say whether there are several.
    pub shared_limits: Vec<DerivedLimit>,
}

impl LoadedConfig {
    /// Sets the memory-derived limits to their values for a server with several tenants.
    pub fn share_limits(&mut self) {
        self.shared_limits.iter().for_each(|limit| limit.apply(&mut self.config.limits_config));
        self.derived_limits.clone_from(&self.shared_limits);
    }
}

/// The sources of a server's settings. Later sources override earlier ones.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sources<'a> {
    /// Configuration file.
    pub file: Option<&'a Path>,
    /// The product that the file is written for; `None` to detect it from the keys.
    pub product: Option<Product>,
    /// Whether a file of Prometheus without a retention setting keeps metrics forever, instead of for 15 days.
    pub keeps_metrics: bool,
    /// Whether the server replaces a Prometheus, and so grants only the permissions and opens only the ports that Prometheus did.
    pub replaces_prometheus: bool,
    /// Whether environment variables are expanded in the file.
    pub expand_env: bool,
    /// Pairs `KEY=VALUE` of `--set`.
    pub set: &'a [String],
    /// The `KEY=VALUE` pairs that the flags of other products translate to.
    pub flags: &'a [String],
    /// Memory of the container or host, from which defaults of limits are derived. With 0 they have their lowest values.
    pub available_bytes: u64,
}

/// Loads the configuration that `sources` have.
///
/// # Errors
/// A file that cannot be read or is not YAML, a value of the wrong type, a malformed flag; a [`RefusedKey`].
pub fn load(sources: Sources<'_>) -> Result<LoadedConfig> {
    let original = sources.file.map(|path| read_yaml(path, sources.expand_env)).transpose()?;
    let (mut loaded, file) = resolve(&sources, &original.unwrap_or_else(tree::empty))?;
    // The ruler reports patterns that cannot be searched.
    let rule_files =
        loaded.config.rule_files.iter().flat_map(|pattern| matching_files(pattern).unwrap_or_default());
    let runtime = differences::read_runtime_files(&loaded.config, &|path| Some(path.to_owned()));
    let rules = differences::read_rules(rule_files);
    loaded.notes.extend(differences::of_server(loaded.product, &file, &loaded.config, &runtime, &rules)?);
    Ok(loaded)
}

/// Loads the configuration as if the file of `sources` had the keys `original`. Also returns all keys, translated into Trefoil's.
pub(crate) fn resolve(sources: &Sources<'_>, original: &Value) -> Result<(LoadedConfig, Value)> {
    let (product, mut file, mut warnings) = translate_file(sources, original.clone())?;
    check_names(sources.set)?;
    let is_addition = |pair: &&String| pair.starts_with(DROP_LABEL_FLAG) || pair.starts_with(RECEIVER);
    let pairs = sources.set.iter().chain(sources.flags.iter().filter(|pair| !is_addition(pair)));
    let (web, pairs): (Vec<_>, Vec<_>) = pairs.partition(|pair| pair.starts_with(web_config::FLAG));
    for (_, path) in web.iter().filter_map(|pair| pair.split_once('=')) {
        web_config::apply(path, &mut file)?;
    }
    let mut flags = tree::from_pairs(pairs)?;
    limits::parse_maps(&mut flags)?;
    tree::merge(&mut file, flags.clone());
    // A flag separates the names with commas.
    if let Some(names) = tree::text(&file, PERMISSIONS).map(str::to_owned) {
        tree::set(&mut file, PERMISSIONS, names.split(',').map(str::trim).collect());
    }
    crate::retention::expand(&mut file)?;
    let mut notes = overridden_by_flags(sources);
    if product == Product::Prometheus && !product::has_retention(&file) {
        if sources.keeps_metrics {
            notes.push(product::PROMETHEUS_RETENTION_OFF.to_owned());
        } else {
            product::set_prometheus_retention(&mut file);
        }
    }
    tree::add_defaults(&mut file, product.defaults(Defaults::Server));
    scraping::prepare(&mut file)?;
    // From here on, all keys are Trefoil's own.
    let translation = product::translate_with_flags(Product::Trefoil, &file, &flags);
    effect::check(&translation.effects)?;
    check_users(&file)?;
    access_values::check(&file)?;
    warnings.extend(effect::warnings(&translation.effects));
    let set_limits = tree::at(&translation.file, "limits_config").cloned().unwrap_or_default();
    let mut config = Config::from_value(translation.file).map_err(|error| {
        let meant = review::suggestion_for(&error);
        let hint = variables::hint(&error.with_path(), sources.expand_env);
        anyhow::anyhow!("invalid configuration: {}{meant}{hint}", public::value_error(&error))
    })?;
    let is_set = |name: &str| tree::at(&set_limits, name).is_some();
    config.limits_config.enforce_stated(&is_set);
    let shared_limits = config.shared_limits(sources.available_bytes, &is_set);
    let derived_limits = derive_limits(&mut config, product, sources.available_bytes, &is_set);
    storage::apply(&mut config, &file)?;
    storage::check_backend(&file, &config)?;
    if matches!(product, Product::Tempo | Product::Mimir) {
        // The translation no longer has the name of the backend.
        storage::check_backend(original, &config)?;
    }
    config.file_product = product.name();
    close_replaced_ports(&mut config, &file);
    close_port_of_loki(&mut config, &file, sources);
    set_anonymous_permissions(&mut config, &file, product, sources);
    let dropped = sources.flags.iter().filter_map(|pair| pair.strip_prefix(DROP_LABEL_FLAG));
    config.limits_config.drop_labels.extend(dropped.filter(|name| !name.is_empty()).map(str::to_owned));
    limits::check(&mut config.limits_config)?;
    limits::check_retention(&config)?;
    let unmapped = crate::policies::warnings(&config.limits_config);
    warnings.extend(unmapped.iter().map(|warning| format!("limits_config.{warning}")));
    if config.ruler.external_labels.is_empty() {
        config.ruler.external_labels.clone_from(&config.global.external_labels);
    }
    // Passwords protect nothing unless every request needs one or a token.
    config.trefoil.require_token |=
        !config.trefoil.basic_auth_users.is_empty() || config.trefoil.sign_in.is_enabled();
    let names_retention = crate::retention::is_named(&file, product);
    let loaded =
        LoadedConfig { config, product, names_retention, warnings, notes, derived_limits, shared_limits };
    Ok((loaded, file))
}

/// Returns a warning for each key of `--set` to which a flag of another product gives a different value. The
/// warning omits the values, because they may be secrets.
fn overridden_by_flags(sources: &Sources<'_>) -> Vec<String> {
    let flags = sources.flags.iter().filter(|pair| !pair.starts_with(DROP_LABEL_FLAG));
    let flags: HashMap<_, _> = flags.filter_map(|pair| pair.split_once('=')).collect();
    let set = sources.set.iter().filter_map(|pair| pair.split_once('='));
    set.filter(|(key, value)| flags.get(key).is_some_and(|of_flag| of_flag != value))
        .map(|(key, _)| {
            format!("--set {key} has no effect, because another flag sets the same key; remove one of them")
        })
        .collect()
}

/// Sets the memory-derived limits for a server with one tenant, and returns them.
fn derive_limits(
    config: &mut Config,
    product: Product,
    available_bytes: u64,
    is_set: &dyn Fn(&str) -> bool,
) -> Vec<DerivedLimit> {
    const SPAN_METRICS: &str = "metrics_generator_max_active_series";
    let mut derived = config.derive_limits(available_bytes, is_set);
    // Tempo has no such limit. A server with several tenants still gets one, because no memory budget bounds span metrics.
    if product == Product::Tempo && !is_set(SPAN_METRICS) {
        config.limits_config.metrics_generator_max_active_series = 0;
        derived.retain(|limit| limit.name != SPAN_METRICS);
    }
    derived
}

/// Rejects a user without a password. A typo can make the password part of the name, which later errors would quote.
fn check_users(file: &Value) -> Result<()> {
    let key = "trefoil.basic_auth_users";
    let users = tree::at(file, key).and_then(Value::as_object);
    match users.into_iter().flatten().find(|(_, password)| password.is_null()) {
        Some((user, _)) => Err(RefusedKey::error(
            tree::joined(key, tree::without_value(user)),
            "the user has no password; write a colon, a space and its bcrypt hash behind the name",
        )),
        None => Ok(()),
    }
}

/// Closes the default OTLP ports if `file` gives their receivers other addresses. An explicitly configured port stays open.
fn close_replaced_ports(config: &mut Config, file: &Value) {
    let receivers = &config.distributor.receivers.otlp.protocols;
    let server = &mut config.server;
    for (key, port, receiver) in [
        ("server.otlp_grpc_port", &mut server.otlp_grpc_port, &receivers.grpc),
        ("server.otlp_http_port", &mut server.otlp_http_port, &receivers.http),
    ] {
        if !receiver.endpoint.is_empty() && tree::at(file, key).is_none() {
            *port = 0;
        }
    }
}

/// Closes Loki's port for gRPC on a server that replaces Prometheus, unless `file` sets it.
fn close_port_of_loki(config: &mut Config, file: &Value, sources: &Sources<'_>) {
    let is_default = tree::at(file, "server.grpc_listen_port").is_none();
    if sources.replaces_prometheus && is_default && !config.joins_cluster() {
        config.server.grpc_listen_port = 0;
    }
}

/// Lets callers without identity do what `product` allows, unless `file` lists their permissions. Prometheus' flags add to both.
fn set_anonymous_permissions(config: &mut Config, file: &Value, product: Product, sources: &Sources<'_>) {
    let settings = &mut config.trefoil;
    let names = &mut settings.anonymous_permissions;
    if tree::at(file, PERMISSIONS).is_none() {
        // A file that only resembles Prometheus' belongs to a server that has always taken pushes.
        let name = if sources.replaces_prometheus { "read" } else { product.name() };
        *names = vec![name.to_owned()];
    }
    if names.iter().any(|name| name == "all") {
        return;
    }
    let mut additions: Vec<&str> =
        sources.flags.iter().filter_map(|pair| pair.strip_prefix(RECEIVER)).collect();
    let follows_prometheus =
        product == Product::Prometheus && names.iter().all(|name| name != Product::Trefoil.name());
    if follows_prometheus {
        // Prometheus always answers queries. Its other two APIs are off by default, so an operator who turns them on means its visitors.
        let switches = [
            ("read", sources.replaces_prometheus),
            ("admin-api", settings.enable_admin_api),
            ("lifecycle", settings.enable_lifecycle),
        ];
        additions.extend(switches.into_iter().filter(|(_, is_on)| *is_on).map(|(name, _)| name));
    }
    for addition in additions {
        if names.iter().all(|name| name != addition) {
            names.push(addition.to_owned());
        }
    }
}

/// Rejects unknown keys in `--set`. Flags are not checked, because Loki has flags that Trefoil does not know, and command lines with them
/// must keep working.
fn check_names(set: &[String]) -> Result<()> {
    for pair in set {
        let Some((key, _)) = pair.split_once('=').filter(|(key, _)| *key != web_config::FLAG) else {
            continue;
        };
        let mut file = tree::empty();
        tree::set(&mut file, key, true.into());
        let effects = product::translate(Product::Trefoil, &file).effects;
        match effects.iter().find(|(_, effect)| effect.is_unknown_key()) {
            Some((path, KeyEffect::Ignored(_))) => {
                let meant = Product::Trefoil.review().nearest(path);
                let meant = meant.map(|meant| format!("; did you mean `{meant}`?")).unwrap_or_default();
                let reason = "unknown key in --set; `trefoil config --reference` lists all, for example server.http_listen_port";
                return Err(RefusedKey::error(key, format!("{reason}{meant}")));
            }
            Some((_, KeyEffect::Refused(reason))) => return Err(RefusedKey::error(key, reason.as_str())),
            _ => {}
        }
    }
    Ok(())
}

/// Translates the `file` of `sources`, which may belong to another product, into the keys of Trefoil. Returns warnings about the keys of
/// another product.
fn translate_file(sources: &Sources<'_>, mut file: Value) -> Result<(Product, Value, Vec<String>)> {
    let Some(path) = sources.file else { return Ok((Product::Trefoil, tree::empty(), Vec::new())) };
    let product = match sources.product.map_or_else(|| FileKind::of(&file), FileKind::Server) {
        FileKind::Server(product) => product,
        other => bail!("{} is {other}", path.display()),
    };
    let mut own_sections = tree::empty();
    if product == Product::Prometheus {
        // Trefoil's own sections are checked later, together with the flags, and their paths stay relative to the working directory.
        own_sections = product::take_own_sections(&mut file);
        scraping::resolve_paths(&mut file, path.parent().unwrap_or(Path::new("")));
    }
    if let Some(reason) = product.refusal() {
        bail!("{} is a configuration of {product}. {reason}", path.display());
    }
    if product == Product::Trefoil {
        crate::own_paths::resolve(&mut file, path);
    }
    if product.has_own_keys() {
        return Ok((product, file, Vec::new()));
    }
    let mut translation = product::translate(product, &file);
    effect::check(&translation.effects)?;
    tree::merge(&mut translation.file, own_sections);
    Ok((product, translation.file, effect::warnings(&translation.effects)))
}

#[cfg(test)]
mod limit_tests;
#[cfg(test)]
mod tests;
