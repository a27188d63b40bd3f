//! Reads the services that are replaced, and translates their configuration files and flags into Trefoil's
//! keys.
//!
//! For each service, `Reader::read` parses the command line, finds the configuration file through the
//! container's mounts (`read_file`), translates it with the tables of its product (`translate_file`), and
//! applies the flags and the product's defaults (`add_flags`).

use super::command::{CommandLine, IMAGES, Image, image_name};
use super::mounts::{Content, Mounts, normalized};
use super::notes::Notes;
use super::project::{self, Project, change_texts, text};
use super::variables::{Environment, Variables};
use crate::product::{self, Defaults, Product};
use crate::{Sources, differences, limits, public, scraping, storage, tree, verdicts, web_config};
use anyhow::{Context as _, Result, anyhow, bail};
use config::{Config, Role};
use serde_json::Value;
use std::path::{Path, PathBuf};

/// Keys whose values affect the translation. Variables in these keys are expanded.
const DECIDING_KEYS: [&str; 13] = [
    "auth_enabled",
    "multitenancy_enabled",
    "target",
    "server.http_listen_address",
    "server.http_listen_port",
    "server.http_path_prefix",
    "distributor.receivers",
    "compactor.retention_enabled",
    "common.path_prefix",
    "common.storage.backend",
    "blocks_storage.backend",
    "storage.trace.backend",
    "schema_config",
];

/// A service that is replaced.
pub struct Source {
    pub name: String,
    pub product: Product,
    /// The service's section of the Compose file; null if the user named its configuration file instead.
    pub service: Value,
    pub mounts: Mounts,
    /// The path of the configuration file in the container; `None` if the service uses the image's default file, or no file.
    pub config_file: Option<PathBuf>,
    pub expands_env: bool,
    /// The service's configuration, with the keys of its original product.
    pub original: Value,
    /// The service's configuration and flags, translated to Trefoil's keys.
    pub settings: Value,
    /// The service's original settings as Trefoil would read them.
    pub config: Config,
    /// The service's HTTP port.
    pub port: u16,
    /// The directory against which relative paths are resolved.
    pub working_directory: PathBuf,
}

/// Reads the services to replace, in the order of [`IMAGES`]. A service that cannot be read becomes a refusal.
pub fn read_all(
    project: &Project,
    keep: &[String],
    variables: &mut Variables,
    notes: &mut Notes,
) -> Result<Vec<Source>> {
    if let Some(name) = keep.iter().find(|name| project.file["services"].get(name).is_none()) {
        bail!("--keep names {name:?}, but the Compose file has no such service");
    }
    note_unread(project, keep, variables, notes);
    let mut sources = Vec::new();
    for image in &IMAGES {
        let of_image = |(name, service): &(&String, &Value)| {
            image_name(&variables.interpolate(&text(&service["image"]))) == image.name
                && !keep.contains(name)
                && !prepares_volume(service)
        };
        let services =
            project.services().filter(of_image).map(|(name, service)| (name.clone(), service, None));
        let files =
            project.paths.iter().zip(&project.products).filter(|(_, product)| **product == image.product);
        let found: Vec<_> = services
            .chain(files.map(|(path, _)| (image.name.to_owned(), &Value::Null, Some(path))))
            .collect();
        match &found[..] {
            [] => {}
            [(name, service, file)] => {
                let reader = Reader { name, service, image, project, variables, notes };
                match reader.read(file.map(PathBuf::as_path)) {
                    Ok(source) => sources.push(source),
                    Err(error) => notes.refusals.push(variables.show(&format!("{name}: {error:#}"))),
                }
            }
            several => notes.refusals.push(format!(
                "{} are all {}, but one server replaces only one of them; if they are parts of one installation, such as read, \
                 write and backend, delete all but one from the Compose file and give it -target=all; otherwise leave the others \
                 as they are with --keep",
                several.iter().map(|(name, ..)| name.as_str()).collect::<Vec<_>>().join(", "),
                image.product
            )),
        }
    }
    Ok(sources)
}

/// Whether `service` uses the image of a server only to set the owner of a volume.
fn prepares_volume(service: &Value) -> bool {
    let words =
        [project::texts(&service["entrypoint"]), project::texts(&service["command"])].concat().join(" ");
    ["chown", "chmod"].iter().any(|program| words.contains(program))
        && !words.contains("config.file")
        && !words.contains("exec")
}

/// Reports the parts of a project that are not read and may contain a server.
fn note_unread(project: &Project, keep: &[String], variables: &Variables, notes: &mut Notes) {
    if project.file.get("include").is_some() {
        notes.refusals.push(format!("files of `include` are not read; {FLATTEN}"));
    }
    for (name, service) in project.services().filter(|(name, _)| !keep.contains(name)) {
        let image = variables.interpolate(&text(&service["image"]));
        let is_known = |name: &str| IMAGES.iter().any(|known| known.name == name);
        if is_known(name) && !is_known(image_name(&image)) {
            let advice = if service.get("extends").is_some() {
                FLATTEN
            } else {
                "name the configuration files instead"
            };
            notes.attention.push(format!(
                "{name} stays as it is, because its image is not known; to replace it, {advice}"
            ));
        }
    }
}

const FLATTEN: &str = "write one file with `docker compose config --no-interpolate`, and translate that";

struct Reader<'a> {
    name: &'a str,
    service: &'a Value,
    image: &'a Image,
    project: &'a Project,
    variables: &'a mut Variables,
    notes: &'a mut Notes,
}

impl Reader<'_> {
    /// Reads the service, or the configuration `file` that stands for it.
    fn read(mut self, file: Option<&Path>) -> Result<Source> {
        let name = self.name;
        let service = self.service;
        let product = self.image.product;
        if service.get("extends").is_some() {
            bail!("`extends` is not read; {FLATTEN}");
        }
        let (mut line, mounts, working_directory) = if let Some(file) = file {
            let expands_env = !matches!(product, Product::Prometheus | Product::Alertmanager);
            let config_file = Some(file.to_string_lossy().into_owned());
            (
                CommandLine { config_file, expands_env, pairs: Vec::new() },
                Mounts::of_host(),
                self.project.directory.clone(),
            )
        } else {
            let directory = service["working_dir"].as_str().unwrap_or(self.image.working_directory);
            let mounts = Mounts::of_service(service, self.project, self.variables);
            (CommandLine::of_service(name, service, self.image, self.variables)?, mounts, directory.into())
        };
        let mut source = Source {
            name: name.to_owned(),
            product,
            service: service.clone(),
            mounts,
            config_file: line.config_file.as_ref().map(|path| normalized(&working_directory.join(path))),
            expands_env: line.expands_env,
            original: tree::empty(),
            settings: tree::empty(),
            config: Config::default(),
            port: self.image.port,
            working_directory,
        };
        let environment = self.variables.environment(name, service, &self.project.directory)?;
        source.original = self.read_file(&mut source, &environment)?;
        self.add_native_flags(&mut source, &mut line)?;
        let file = self.translate_file(&mut source, &environment);
        self.add_flags(&mut source, line, file)?;
        self.variables.report_dropped(&environment, self.notes);
        Ok(source)
    }

    /// Returns the keys of the configuration file, with placeholders for its variables.
    fn read_file(&mut self, source: &mut Source, environment: &Environment) -> Result<Value> {
        let Some(path) = source.config_file.clone() else {
            if matches!(source.product, Product::Tempo | Product::Mimir) {
                return Ok(tree::empty());
            }
            bail!("its command has no flag config.file; add it");
        };
        let content = source.mounts.covering(&path).map(|mount| &mount.content);
        let (default_path, defaults) = self.image.config;
        let is_official =
            self.service.get("build").is_none() && !text(&self.service["image"]).contains("bitnami");
        let written = match (source.mounts.host_path(&path), content) {
            (Some(host), _) => {
                base::text_file::read(&host).with_context(|| format!("cannot read {}", host.display()))?
            }
            (None, Some(Content::Inline(content))) => self.variables.keep_of_compose(self.name, content),
            (None, None) if is_official && path == Path::new(default_path) => {
                let note = format!(
                    "{}: nothing is mounted at {default_path}, so the defaults of its image are used",
                    self.name
                );
                let has_other_file = source.mounts.0.iter().any(|mount| mount.target.extension().is_some());
                (if has_other_file { &mut self.notes.attention } else { &mut self.notes.harmless })
                    .push(note);
                source.config_file = None;
                defaults.to_owned()
            }
            _ => bail!(
                "its configuration {} is in its image or in a volume, where it cannot be read; mount it from the host",
                path.display()
            ),
        };
        let written =
            if source.expands_env { self.variables.keep_of_file(environment, &written) } else { written };
        project::parse(&written, &path)
    }

    /// Handles the flags that have no key in Trefoil: those that are keys of the product's own file, and those of Alertmanager.
    fn add_native_flags(&mut self, source: &mut Source, line: &mut CommandLine) -> Result<()> {
        let name = self.name;
        if matches!(source.product, Product::Tempo | Product::Mimir) {
            let mut pairs = line.take(&[
                "storage.trace.",
                "blocks_storage.",
                "common.storage.backend",
                "multitenancy.enabled",
            ]);
            pairs.iter_mut().for_each(|pair| *pair = pair.replacen("multitenancy.", "multitenancy_", 1));
            tree::merge(&mut source.original, tree::from_pairs(&pairs)?);
        }
        if source.product == Product::Alertmanager {
            if !line.take(&["cluster.peer="]).is_empty() {
                bail!(
                    "it has peers, with which Trefoil cannot share silences and notifications; add `--keep {name}`"
                );
            }
            if !line.take(&["ruler.external_url="]).is_empty() {
                self.notes.attention.push(format!(
                    "{name}: --web.external-url is not used, because the Alertmanager's page is /alertmanager on Trefoil's port; set \
                     ruler.external_url to the URL of that port for links in notifications"
                ));
            }
            line.take(&["cluster.", "storage.path=", "data."]);
        }
        for key in DECIDING_KEYS {
            if let Some(value) = tree::at(&source.original, key).map(|value| self.variables.resolved(value)) {
                tree::set(&mut source.original, key, value);
            }
        }
        Ok(())
    }

    /// Returns the configuration file in the keys of Trefoil and Loki.
    fn translate_file(&mut self, source: &mut Source, environment: &Environment) -> Value {
        let mut file = source.original.clone();
        match (source.product, &source.config_file) {
            (Product::Loki, _) => return file,
            (Product::Alertmanager, path) => {
                let mut file = tree::empty();
                if let Some(path) = path {
                    tree::set(&mut file, "alertmanager.fallback_config_file", path.to_string_lossy().into());
                }
                return file;
            }
            (Product::Prometheus, Some(path)) => {
                scraping::resolve_paths(&mut file, path.parent().unwrap_or(path));
                // Prometheus replaces variables only here.
                if let Some(labels) = file.pointer_mut("/global/external_labels") {
                    change_texts(labels, &mut |text| self.variables.keep_of_file(environment, text));
                }
            }
            _ => {}
        }
        let translation = product::translate(source.product, &file);
        self.notes.add_effects(self.name, &translation.effects);
        translation.file
    }

    /// Reports the overridden keys and the known differences of `source`. `file` is the result of its keys and `flags`.
    fn note_differences(&mut self, source: &Source, file: &Value, flags: &[String]) -> Result<()> {
        let original = self.variables.resolved(&source.original);
        let mut effects = product::translate(source.product, &original).effects;
        let reported = effects.clone();
        let sources = Sources {
            file: source.config_file.as_deref(),
            product: Some(source.product),
            flags,
            ..Sources::default()
        };
        if sources.file.is_some() {
            verdicts::mark_overridden(&sources, &original, &mut effects);
        }
        effects.retain(|effect| !reported.contains(effect));
        self.notes.add_effects(self.name, &effects);
        let locate = |path: &Path| source.mounts.host_path(&source.working_directory.join(path));
        let runtime = differences::read_runtime_files(&source.config, &locate);
        let rules = differences::read_rules(super::rule_files::files(source));
        let found = differences::of_server(source.product, file, &source.config, &runtime, &rules)?;
        self.notes.attention.extend(found.iter().map(|note| format!("{}: {note}", self.name)));
        Ok(())
    }

    /// Adds the flags and the product's defaults to `file`, and completes `source` with the result.
    fn add_flags(&mut self, source: &mut Source, mut line: CommandLine, mut file: Value) -> Result<()> {
        for pair in line.take(&[web_config::FLAG]) {
            let path = source.working_directory.join(pair.split_once('=').unwrap_or_default().1);
            tree::merge(&mut file, read_web_config(&path, &source.mounts)?);
        }
        // The new server accepts the pushes of all replaced products, so this flag is dropped.
        line.take(&[crate::flags::prometheus::RECEIVER]);
        let mut flags = tree::from_pairs(&line.pairs)?;
        limits::parse_maps(&mut flags)?;
        tree::merge(&mut file, flags.clone());
        if source.product == Product::Prometheus && !product::has_retention(&self.variables.resolved(&file)) {
            product::set_prometheus_retention(&mut file);
        }
        tree::add_defaults(&mut file, source.product.defaults(Defaults::Server));
        self.notes.summary.extend(product::add_migration_defaults(source.product, &mut file));
        tree::set_default(&mut file, "auth_enabled", false.into());
        tree::set_default(&mut file, "server.http_listen_port", self.image.port.into());
        let translation = product::translate_with_flags(Product::Trefoil, &file, &flags);
        self.notes.add_effects(self.name, &translation.effects);
        source.config = Config::from_value(self.variables.resolved(&translation.file))
            .map_err(|error| anyhow!("invalid configuration: {}", public::value_error(&error)))?;
        let resolved = self.variables.resolved(&file);
        storage::apply(&mut source.config, &resolved)?;
        self.note_differences(source, &resolved, &line.pairs)?;
        storage::check_backend(&source.original, &source.config)?;
        let roles = Role::of_target(&source.config.target)?;
        if !Role::ALL.iter().all(|role| roles.contains(role)) {
            bail!(
                "its target is {:?}, but only a service that runs all components can be replaced",
                source.config.target
            );
        }
        source.port = source.config.server.http_listen_port;
        source.settings = translation.file;
        if source.product == Product::Loki {
            // Flags can name the store, too.
            source.original = file;
        }
        Ok(())
    }
}

/// Returns the settings in the file of `--web.config.file`, which is at `path` in the container.
fn read_web_config(path: &Path, mounts: &Mounts) -> Result<Value> {
    let host =
        mounts.host_path(path).with_context(|| format!("{} is not mounted from the host", path.display()))?;
    let mut settings = tree::empty();
    web_config::apply(&host.to_string_lossy(), &mut settings)?;
    let written = crate::read_yaml(&host, false)?;
    for key in web_config::PATHS {
        if let Some(name) = written["tls_server_config"][key].as_str().filter(|name| !name.is_empty()) {
            let inside = path.with_file_name("").join(name);
            tree::set(
                &mut settings,
                &format!("server.http_tls_config.{key}"),
                inside.to_string_lossy().into(),
            );
        }
    }
    Ok(settings)
}

impl Source {
    /// The names under which other containers reach the service.
    pub fn hosts(&self) -> Vec<String> {
        let networks = self.service["networks"].as_object().into_iter().flatten();
        let aliases = networks.flat_map(|(_, network)| project::items(&network["aliases"]));
        let others = [&self.service["container_name"], &self.service["hostname"]].into_iter().chain(aliases);
        let mut hosts: Vec<_> =
            others.filter_map(Value::as_str).chain([self.name.as_str()]).map(str::to_owned).collect();
        hosts.sort();
        hosts.dedup();
        hosts
    }

    /// Whether the service stores logs, metrics or traces.
    pub fn stores_data(&self) -> bool {
        self.product != Product::Alertmanager
    }
}
