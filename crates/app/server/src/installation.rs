//! Resolves a command line to an installation: the configuration file, the product whose configuration format
//! the file is read in, and the data directory. A server begins with [`Installation::find`], and every command
//! that reads a server's configuration with [`Installation::find_existing`].
//!
//! The keys of a file only suggest a product, and the product decides the default ports, directory and
//! retention. A data directory therefore records how it was last run, and that record takes precedence over
//! the keys.

mod backup_record;
mod directory;
mod doubts;
mod files;
mod last_run;
mod local_server;
mod moved_paths;
pub(crate) mod remembered_file;
mod replacement;
mod retention;
pub(crate) mod setup_certificate;
pub(crate) mod setup_link;

pub use local_server::LocalServer;
pub use retention::retention_text;

use crate::config_source::ConfigSource;
use anyhow::{Result, bail, ensure};
use config::{Config, Limits};
use directory::{Candidates, Directory, holds_server, nearby_server};
use doubts::OtherReadings;
use last_run::{DirectoryUse, LastRun};
use migrate::{FileKind, LoadedConfig, MixedFile, Product};
use model::Signal;
use retention::DefaultRetention;
use serde_json::Value;
use std::path::{Path, PathBuf};

/// The environment variable that names the configuration file if the command line does not. The image sets
/// it, because a container's arguments replace the image's arguments.
const DEFAULT_FILE_VARIABLE: &str = "TREFOIL_DEFAULT_CONFIG";

/// Configuration of the service that packages install.
pub(crate) const SERVICE_FILE: &str = "/etc/trefoil/trefoil.yaml";

/// The name that the manual and the setup give to a configuration in the working directory.
pub(crate) const USUAL_FILE: &str = "trefoil.yaml";

/// The data directory of the demo, unless its command line names one.
const DEMO_DIRECTORY: &str = "demo-data";

const NOT_RECORDED: &str =
    "cannot record how the server runs; name the product of its file with -config.from";

/// A command line whose unspecified choices, such as the product and the data directory, have been resolved.
/// A reload keeps these choices.
#[derive(Clone, Debug)]
pub struct Installation {
    /// The command line, updated with the chosen configuration file and data directory.
    source: ConfigSource,
    product: Product,
    basis: Basis,
    directory: Directory,
    default_retention: DefaultRetention,
    /// Whether this server has replaced a Prometheus server.
    replaces_prometheus: bool,
    is_demo: bool,
    /// Whether the file is the one of the last run, because the command line names none.
    is_file_remembered: bool,
    /// Other data directories that the command line could refer to, and that contain data.
    unread_directories: Vec<PathBuf>,
    other_readings: OtherReadings,
    /// Fingerprint of the file before it was first read.
    file_at_start: Option<u64>,
    /// Changes the limits of each configuration that is loaded.
    adjust_limits: Option<fn(&mut Limits)>,
}

/// The reason why a file is read as a particular product's configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Basis {
    /// `-config.from` names the product, or there is no file.
    CommandLine,
    LastRun,
    /// The directory has data, but the keys of the file would choose another one.
    Directory,
    FileName,
    Keys,
}

impl Installation {
    /// Finds the installation that `source` starts. Changes nothing on the disk.
    ///
    /// # Errors
    /// The file cannot be read or is not a server configuration, its product cannot be determined without
    /// `-config.from`, or the server would lose settings or files with which it has run.
    pub fn find(source: ConfigSource) -> Result<Self> {
        let installation = Self::with_any_file(source)?;
        installation.check_last_run_is_repeated()?;
        Ok(installation)
    }

    /// Like [`Installation::find`], for commands that work on a server. If neither `source` nor the working
    /// directory identifies a server, the service installed by the package is used.
    ///
    /// # Errors
    /// The errors of [`Installation::find`].
    pub fn find_existing(source: ConfigSource) -> Result<Self> {
        Self::with_any_file(with_service_file(source, default_file(), Path::new(SERVICE_FILE)))
    }

    /// Returns the installation of the demo. It shares neither a file nor a directory with a server, whose data
    /// would get the invented services, and whose receivers their alerts.
    ///
    /// # Errors
    /// `source` names a file, or the directory of a server.
    pub fn of_demo(mut source: ConfigSource) -> Result<Self> {
        if let Some(file) = &source.config_file {
            bail!(
                "the demo does not read {}, whose storage and receivers may be those of a server; remove -config.file and \
                 TREFOIL_CONFIG, and change settings with --set",
                file.display()
            );
        }
        let directory = source.named_directory().unwrap_or_else(|| DEMO_DIRECTORY.into());
        let is_of_demo = DirectoryUse::of(&directory).last_run().is_some_and(|last| last.is_demo);
        ensure!(
            is_of_demo || !holds_server(&directory),
            "{} belongs to a server, and the demo would mix its invented data into it; name a new directory with --data",
            directory.display()
        );
        source.data = Some(directory);
        Ok(Self { is_demo: true, ..Self::with_chosen_file(source, false)? })
    }

    /// Uses the file that `source` names, or else the image's file, or else the one of the last run.
    fn with_any_file(mut source: ConfigSource) -> Result<Self> {
        let names_file = source.config_file.is_some();
        source.config_file = source.config_file.or_else(default_file);
        let is_file_remembered = remembered_file::follow(&mut source, default_file().as_deref())?;
        Ok(Self { is_file_remembered, ..Self::with_chosen_file(source, names_file)? })
    }

    /// Chooses the product and the directory for the file of `source`. `names_file` means that the command line names it.
    fn with_chosen_file(mut source: ConfigSource, names_file: bool) -> Result<Self> {
        let is_default_file = source.config_file.is_some() && source.config_file == default_file();
        let file_at_start = files::of_main_file(&source);
        let keys = source.read_file()?;
        let suggested = match (&source.config_file, source.product) {
            (None, _) => Product::Trefoil,
            (Some(_), Some(named)) => named,
            (Some(path), None) => match FileKind::of(&keys) {
                FileKind::Server(product) => product,
                other => bail!("{} is {other}", path.display()),
            },
        };

        let mut candidates = Candidates::of_file(&source, suggested, &keys);
        if is_default_file && source.named_directory().is_none() {
            candidates.add_those_of_image(names_file);
        }
        let used = candidates.choose(&source);
        let (product, basis) = choose_product(&source, suggested, &keys, used)?;
        let of_file = source.data_directory(product, &keys);
        let directory = used.cloned().unwrap_or_else(|| Directory::at(of_file.clone()));
        let unread_directories = candidates.others(&directory);

        let is_file_confirmed = names_file && directory.path == of_file;
        let other_readings = OtherReadings {
            as_prometheus: basis != Basis::CommandLine
                && suggested == Product::Prometheus
                && directory.is_at(&source.data_directory(Product::Prometheus, &keys)),
            without_file: is_default_file
                && !is_file_confirmed
                && directory.is_at(&source.data_directory(Product::Trefoil, &Value::Null)),
        };
        let default_retention = DefaultRetention::of(&source, product, &directory.usage);
        let replaces_prometheus = replacement::replaces_prometheus(&source, product, &directory);
        if directory.path != of_file {
            source.data = Some(directory.path.clone());
        }
        if product == Product::Trefoil {
            moved_paths::check(&source, &keys, &directory)?;
        }
        Ok(Self {
            source,
            product,
            basis,
            directory,
            default_retention,
            replaces_prometheus,
            is_demo: false,
            is_file_remembered: false,
            unread_directories,
            other_readings,
            file_at_start,
            adjust_limits: None,
        })
    }

    /// Fails if the remembered file alone may not repeat the last run.
    fn check_last_run_is_repeated(&self) -> Result<()> {
        let Some(last_run) = self.directory.usage.last_run() else { return Ok(()) };
        let Some(file) = self.source.config_file.as_ref().filter(|_| self.is_file_remembered) else {
            return Ok(());
        };
        let directory = self.directory.path.display();
        // The server may have run without the file since then, and its retention could delete what was kept.
        ensure!(
            last_run.used_file || setup_link::exists(&self.directory.path),
            "{directory} was used with {0}, but its record does not say whether that holds for the last start; start once with \
             -config.file={0}, or delete {directory}/last-run to run without the file",
            file.display()
        );
        // Flags are not recorded, because they may hold secrets. Without them, another product's file may let everybody in.
        let has_lost_flags = last_run.has_flags && !self.source.has_flags();
        ensure!(
            self.product == Product::Trefoil || !has_lost_flags,
            "the server in {directory} has last run with a file of {} and with further flags; repeat its whole command line",
            self.product
        );
        Ok(())
    }

    /// The configuration file; `None` for the defaults.
    pub fn config_file(&self) -> Option<&PathBuf> {
        self.source.config_file.as_ref()
    }

    /// The product whose configuration format the file is read in.
    pub fn product(&self) -> Product {
        self.product
    }

    /// Returns the data directory if its last run decided the product, although that run used a different
    /// file.
    pub fn directory_of_other_file(&self) -> Option<&Path> {
        let had_file = self.directory.usage.last_run().is_some_and(|last| last.had_file_of(&self.source));
        (matches!(self.basis, Basis::LastRun | Basis::Directory) && !had_file).then_some(&self.directory.path)
    }

    /// Lets `adjust` change the configured limits, now and at each reload. The limits then no longer depend
    /// on the number of tenants.
    #[must_use]
    pub fn with_adjusted_limits(self, adjust: fn(&mut Limits)) -> Self {
        Self { adjust_limits: Some(adjust), ..self }
    }

    /// Reads the file again and loads the configuration.
    ///
    /// # Errors
    /// The configuration is invalid, or the file has settings that only work for another product.
    pub fn load(&self) -> Result<LoadedConfig> {
        let notes = self.check_keys()?;
        let has_default_retention = self.default_retention != DefaultRetention::Off;
        let mut loaded =
            self.source.load_with(self.product, has_default_retention, self.replaces_prometheus)?;
        if let Some(adjust) = self.adjust_limits {
            adjust(&mut loaded.config.limits_config);
            loaded.derived_limits.clear();
            loaded.shared_limits.clear();
        }
        loaded.notes.extend(notes);
        loaded.notes.extend(auth::cancelled_restrictions(&loaded.config.trefoil.role_bindings));
        loaded.notes.extend(self.directory_notes());
        Ok(loaded)
    }

    /// Checks that no setting is lost when the file is read as this product's configuration. Returns a
    /// warning if there is doubt.
    fn check_keys(&self) -> Result<Option<String>> {
        let keys = self.source.read_file()?;
        let product = self.product;
        let reason = match self.basis {
            Basis::CommandLine => return Ok(None),
            Basis::LastRun => format!("the server in {} has run in that way", self.directory.path.display()),
            Basis::Directory => {
                format!("{} has data, and no record of how its server has run", self.directory.path.display())
            }
            Basis::FileName => "of its name".to_owned(),
            Basis::Keys => "of the keys that it had at the start".to_owned(),
        };
        let suggested = Product::of(&keys);
        if suggested == product {
            let mixed = MixedFile::of(&keys, &self.source.loki_flags).filter(|_| product == Product::Trefoil);
            return mixed.map_or(Ok(None), |mixed| mixed.check(&self.directory.path));
        }
        let reading = format!("the file is read as a configuration of {product}, because {reason}");
        let advice = format!(
            "Add -config.from={} to confirm that, or -config.from={} for the ports, data directory and retention of {suggested}",
            product.name(),
            suggested.name()
        );
        if let Some(key) = migrate::product::lost_key(&keys, suggested, product) {
            bail!("{key} would not have the effect that it has in {suggested}: {reading}. {advice}");
        }
        let is_doubtful = !suggested.has_own_keys() && !self.source.is_named_after(product);
        Ok(is_doubtful.then(|| format!("{reading}, although its keys fit {suggested}. {advice}")))
    }

    fn directory_notes(&self) -> Vec<String> {
        let path = self.directory.path.display();
        let unread = |other: &PathBuf| {
            format!(
                "the data directory is {path}; {0} also has data, which only `--data {0}` reads",
                other.display()
            )
        };
        let mut notes: Vec<_> = self.unread_directories.iter().map(unread).collect();
        if let DirectoryUse::Unrecorded { damage } = &self.directory.usage {
            notes.extend(damage.clone());
        }
        if self.source.config_file.is_none() && !self.is_demo && Path::new(USUAL_FILE).exists() {
            notes.push(format!(
                "{USUAL_FILE} is not read; start once with -config.file={USUAL_FILE} to use it from then on"
            ));
        }
        notes
    }

    /// Marks a new directory, so that the files of a failed start are not mistaken for data without a record.
    pub(crate) fn claim_new_directory(&self, config: &Config) {
        if self.directory.usage == DirectoryUse::New
            && let Err(error) = last_run::mark_as_new(Path::new(&config.common.path_prefix))
        {
            tracing::warn!(%error, "{NOT_RECORDED}");
        }
    }

    fn last_run(&self, config: &Config) -> LastRun {
        let last_run = LastRun::new(&self.source, self.product, retention::of_metrics(config));
        LastRun {
            replaces_prometheus: self.replaces_prometheus,
            reads_retention: true,
            used_file: self.source.config_file.is_some(),
            paths_start_at_file: self.product == Product::Trefoil,
            is_demo: self.is_demo,
            ..last_run
        }
    }

    /// Logs how the server runs, and records it. `in_force` is `config` with the stored retention, if that applies.
    pub(crate) fn log_and_record(&self, config: &Config, in_force: &Config) {
        let last_run = self.last_run(config);
        let [logs_retention, metrics_retention, traces_retention] =
            Signal::ALL.map(|signal| retention_text(in_force, signal));
        let path = &PathBuf::from(&config.common.path_prefix);
        tracing::info!(
            config_file = last_run.config_file,
            product = self.product.name(),
            data_directory = %std::path::absolute(path).as_ref().unwrap_or(path).display(),
            logs_retention,
            metrics_retention,
            traces_retention,
            total_limit = in_force.retention.total.filter(|size| size.0 > 0).map(|size| size.to_string()),
            "configuration loaded"
        );
        self.record(config);
    }

    /// Records in the data directory how the server runs.
    fn record(&self, config: &Config) {
        let last_run = self.last_run(config);
        let path = &PathBuf::from(&config.common.path_prefix);
        // The next container may lack a file that is mounted over the image's, and must then find that of the setup.
        if let Some(file) = last_run.config_file.as_deref().map(Path::new)
            && Some(file) != default_file().as_deref()
            && let Err(error) = setup_link::update(path, file)
        {
            tracing::warn!(%error, "a start without -config.file will use the file of `trefoil setup`");
        }
        // A server must start on a full disk, because its retention makes room there.
        if let Err(error) = last_run.write(path) {
            tracing::warn!(%error, "{NOT_RECORDED}");
        }
    }
}

/// Whether this process runs in the container image.
pub fn is_in_image() -> bool {
    default_file().is_some()
}

pub(crate) fn default_file() -> Option<PathBuf> {
    std::env::var_os(DEFAULT_FILE_VARIABLE).map(PathBuf::from).filter(|file| file.exists())
}

/// Falls back to the configuration file of the packaged service if the command line names no server, there is
/// no default file, and the working directory has no server.
fn with_service_file(
    mut source: ConfigSource,
    default_file: Option<PathBuf>,
    service_file: &Path,
) -> ConfigSource {
    if source.config_file.is_none() && source.named_directory().is_none() {
        if default_file.is_none() && nearby_server().is_none() && service_file.exists() {
            source.config_file = Some(service_file.to_owned());
        }
        // The packaged service and the Helm chart's pods run with `-config.expand-env`.
        source.expand_env = true;
    }
    source
}

/// Chooses the product, and returns it with the reason for the choice. `used` is the data directory, or
/// `None` if that directory is new.
///
/// The command line decides first, then the last run in the directory, then a file name such as
/// `trefoil.yaml`, and finally the keys, which suggest `suggested`. The file name does win over a last run
/// that used another file.
fn choose_product(
    source: &ConfigSource,
    suggested: Product,
    keys: &Value,
    used: Option<&Directory>,
) -> Result<(Product, Basis)> {
    if source.product.is_some() || source.config_file.is_none() {
        return Ok((suggested, Basis::CommandLine));
    }
    // No server can run with such a file, so no data directory has a record of it.
    if suggested.refusal().is_some() {
        return Ok((suggested, Basis::Keys));
    }
    let has_own_name = source.is_named_after(Product::Trefoil);
    let of_file = if has_own_name { (Product::Trefoil, Basis::FileName) } else { (suggested, Basis::Keys) };
    let Some(Directory { path, usage }) = used else { return Ok(of_file) };
    Ok(match usage {
        DirectoryUse::Recorded { last_run, .. } if last_run.had_file_of(source) || !has_own_name => {
            (last_run.product, Basis::LastRun)
        }
        // The keys choose another directory, so the data here was written without this file.
        _ if !has_own_name && *path != source.data_directory(suggested, keys) => {
            (Product::Trefoil, Basis::Directory)
        }
        _ => of_file,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_service_of_a_package_is_found() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("trefoil.yaml");
        assert_eq!(with_service_file(ConfigSource::default(), None, &file).config_file, None);
        std::fs::write(&file, "").unwrap();
        let found = with_service_file(ConfigSource::default(), None, &file);
        assert_eq!((found.config_file.as_ref(), found.expand_env), (Some(&file), true));
        let named = ConfigSource { data: Some(dir.path().to_owned()), ..ConfigSource::default() };
        assert_eq!(with_service_file(named, None, &file).config_file, None);
        let preview = ConfigSource { set: vec!["retention=14d".to_owned()], ..ConfigSource::default() };
        assert_eq!(with_service_file(preview, None, &file).config_file, Some(file));
    }

    #[test]
    fn the_demo_runs_only_in_a_directory_of_its_own() {
        let dir = tempfile::tempdir().unwrap();
        let source = ConfigSource { data: Some(dir.path().to_owned()), ..ConfigSource::default() };
        let start = |installation: Installation| installation.record(&installation.load().unwrap().config);
        for _ in 0..2 {
            start(Installation::of_demo(source.clone()).unwrap());
        }
        let with_file = ConfigSource { config_file: Some("trefoil.yaml".into()), ..source.clone() };
        assert!(Installation::of_demo(with_file).unwrap_err().to_string().contains("does not read"));
        start(Installation::find(source.clone()).unwrap());
        assert!(Installation::of_demo(source).unwrap_err().to_string().contains("belongs to a server"));
    }
}
