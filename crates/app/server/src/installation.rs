//! Finds the installation that a command line means: its configuration file, the product as whose file that is read, and its data
//! directory. Every command that reads a server's configuration begins with [`Installation::find`].
//!
//! The keys of a file only suggest a product, and the product decides the default ports, directory and retention. So a data directory
//! records how it was run, and that record wins over the keys.

mod last_run;
mod retention;

pub use retention::retention_text;

use crate::config_source::ConfigSource;
use anyhow::{Result, bail};
use config::Config;
use last_run::{DirectoryUse, LastRun};
use migrate::{FileKind, LoadedConfig, MixedFile, Product};
use model::Signal;
use retention::DefaultRetention;
use serde_json::Value;
use std::path::{Path, PathBuf};

/// The variable that names the configuration file of a command line that names none. The image sets it, because arguments of a
/// container replace those of the image.
const DEFAULT_FILE_VARIABLE: &str = "TREFOIL_DEFAULT_CONFIG";

/// Configuration of the service that packages install.
const SERVICE_FILE: &str = "/etc/trefoil/trefoil.yaml";

const NOT_RECORDED: &str =
    "cannot record how the server runs; name the product of its file with -config.from";

/// A command line with everything that it leaves open decided. A reload keeps these decisions.
#[derive(Clone, Debug)]
pub struct Installation {
    /// Its file and its directory are the chosen ones.
    source: ConfigSource,
    product: Product,
    basis: Basis,
    directory: Directory,
    default_retention: DefaultRetention,
    /// Other data directories that the command line may mean, and that have data.
    unread_directories: Vec<PathBuf>,
    /// Whether 0.1.0 has run here without reading the default file.
    has_run_without_file: bool,
}

/// The reason for which a file is read as that of a product.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Basis {
    /// `-config.from` names the product, or there is no file.
    CommandLine,
    LastRun,
    FileName,
    Keys,
}

/// A possible data directory.
#[derive(Clone, Debug)]
struct Directory {
    path: PathBuf,
    usage: DirectoryUse,
}

impl Directory {
    fn at(path: PathBuf) -> Self {
        Self { usage: DirectoryUse::of(&path), path }
    }
}

impl Installation {
    /// Finds the installation of `source`. Changes nothing on the disk.
    ///
    /// # Errors
    /// A file that cannot be read, or is no configuration of a server.
    pub fn find(mut source: ConfigSource) -> Result<Self> {
        let names_file = source.config_file.is_some();
        source.config_file = source.config_file.or_else(default_file);
        let is_default_file = source.config_file.is_some() && source.config_file == default_file();
        let keys = source.read_file()?;
        let suggested = match (&source.config_file, source.product) {
            (None, _) => Product::Trefoil,
            (Some(_), Some(named)) => named,
            (Some(path), None) => match FileKind::of(&keys) {
                FileKind::Server(product) => product,
                other => bail!("{} is {other}", path.display()),
            },
        };

        // The first candidate is the directory that 0.1.0 uses with this command line.
        let mut candidates = directories_of_file(&source, suggested, &keys);
        let without_file = source.data_directory(Product::Trefoil, &Value::Null);
        let may_have_run_without_file =
            is_default_file && (!names_file || candidates[0].path != without_file);
        if may_have_run_without_file {
            candidates
                .insert(if names_file { candidates.len() } else { 0 }, Directory::at(without_file.clone()));
        }
        candidates.retain(|candidate| candidate.usage != DirectoryUse::New);
        let used = choose_directory(&candidates, &source);

        let (product, basis) = choose_product(&source, suggested, &keys, used);
        let directory = used.cloned().unwrap_or_else(|| Directory::at(source.data_directory(product, &keys)));
        let mut unread_directories: Vec<_> =
            candidates.into_iter().map(|other| other.path).filter(|other| *other != directory.path).collect();
        unread_directories.dedup();
        let has_run_without_file = may_have_run_without_file
            && directory.path == without_file
            && matches!(directory.usage, DirectoryUse::Unrecorded { .. });
        let default_retention = DefaultRetention::of(&source, product, &directory.usage);
        if directory.path != source.data_directory(product, &keys) {
            source.data = Some(directory.path.clone());
        }
        Ok(Self {
            source,
            product,
            basis,
            directory,
            default_retention,
            unread_directories,
            has_run_without_file,
        })
    }

    /// Like [`Installation::find`], for a command that needs a server that exists. If neither `source` nor the working directory has
    /// one, it is the service of a package.
    ///
    /// # Errors
    /// The errors of [`Installation::find`].
    pub fn find_existing(source: ConfigSource) -> Result<Self> {
        Self::find(with_service_file(source, default_file(), Path::new(SERVICE_FILE)))
    }

    /// The product as whose configuration the file is read.
    pub fn product(&self) -> Product {
        self.product
    }

    /// Whether the last run in the data directory had this file.
    pub fn has_run(&self) -> bool {
        self.directory.usage.last_run().is_some_and(|last| last.had_file_of(&self.source))
    }

    /// Reads the file again and loads the configuration.
    ///
    /// # Errors
    /// An invalid configuration, and a file whose settings need another product.
    pub fn load(&self) -> Result<LoadedConfig> {
        let notes = self.check_keys()?;
        let mut loaded =
            self.source.load_as(self.product, self.default_retention != DefaultRetention::Off)?;
        loaded.notes.extend(notes);
        loaded.notes.extend(self.directory_notes());
        Ok(loaded)
    }

    /// Checks that the file loses no setting by being read as that of this product, and returns a warning if there is doubt.
    fn check_keys(&self) -> Result<Option<String>> {
        let (keys, product) = (self.source.read_file()?, self.product);
        let reason = match self.basis {
            Basis::CommandLine => return Ok(None),
            Basis::LastRun => format!("the server in {} has run in that way", self.directory.path.display()),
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
        match &self.directory.usage {
            DirectoryUse::Unrecorded { damage, .. } => notes.extend(damage.clone()),
            DirectoryUse::Recorded { last_run: LastRun { config_file: Some(file), .. }, .. }
                if self.source.config_file.is_none() =>
            {
                notes.push(format!(
                    "{path} was last used with -config.file={file}, whose settings do not apply now"
                ));
            }
            _ => {}
        }
        notes
    }

    /// Rejects a default file that 0.1.0 has not read, if it would move the ports or the data, or change the retention.
    pub(crate) fn check_unread_file(&self, config: &Config) -> Result<()> {
        let Some(file) = self.source.config_file.as_ref().filter(|_| self.has_run_without_file) else {
            return Ok(());
        };
        let source = ConfigSource { config_file: None, ..self.source.clone() };
        let earlier = source.load_as(Product::Trefoil, false)?.config;
        let mut server_keys = earlier.server.changed_keys(&config.server).into_iter();
        let changes = [
            ("ports", server_keys.any(|key| key.ends_with("_port"))),
            ("tenants", earlier.has_default_tenant() != config.has_default_tenant()),
            (
                "storage",
                earlier.common.storage != config.common.storage
                    || earlier.ingester.wal != config.ingester.wal,
            ),
            (
                "retention",
                Signal::ALL
                    .iter()
                    .any(|&signal| retention_text(&earlier, signal) != retention_text(config, signal)),
            ),
        ];
        let Some((setting, _)) = changes.iter().find(|(_, is_changed)| *is_changed) else { return Ok(()) };
        let (file, directory) = (file.display(), std::path::absolute(&self.directory.path)?);
        bail!(
            "the server in {0} has run without {file}, which would change its {setting}. To apply the file, add `-config.file={file} \
             --data {0}`. To run without it, set {DEFAULT_FILE_VARIABLE} to an empty value",
            directory.display()
        )
    }

    /// Marks a new directory, so that the files that a failed start leaves there are not taken for those of 0.1.0.
    pub(crate) fn claim_new_directory(&self, config: &Config) {
        if self.directory.usage == DirectoryUse::New
            && let Err(error) = last_run::mark_as_new(Path::new(&config.common.path_prefix))
        {
            tracing::warn!(%error, "{NOT_RECORDED}");
        }
    }

    /// Logs how the server runs, and records it in the data directory.
    pub(crate) fn record(&self, config: &Config) {
        let last_run = LastRun::new(&self.source, self.product, retention::of_metrics(config));
        let [logs_retention, metrics_retention, traces_retention] =
            Signal::ALL.map(|signal| retention_text(config, signal));
        let path = &PathBuf::from(&config.common.path_prefix);
        tracing::info!(
            config_file = last_run.config_file,
            product = self.product.name(),
            data_directory = %std::path::absolute(path).as_ref().unwrap_or(path).display(),
            logs_retention,
            metrics_retention,
            traces_retention,
            "configuration loaded"
        );
        // A server must start on a full disk, because its retention makes room there.
        if let Err(error) = last_run.write(path) {
            tracing::warn!(%error, "{NOT_RECORDED}");
        }
    }
}

fn default_file() -> Option<PathBuf> {
    std::env::var_os(DEFAULT_FILE_VARIABLE).map(PathBuf::from).filter(|file| file.exists())
}

fn with_service_file(
    mut source: ConfigSource,
    default_file: Option<PathBuf>,
    service_file: &Path,
) -> ConfigSource {
    let names_server = source.config_file.is_some() || source.data.is_some() || !source.set.is_empty();
    if !names_server {
        let has_local_server = source.data_directory(Product::Trefoil, &Value::Null).exists();
        if default_file.is_none() && !has_local_server && service_file.exists() {
            source.config_file = Some(service_file.to_owned());
        }
        // The service and the pods of the chart have this flag.
        source.expand_env = true;
    }
    source
}

/// The directories that the file with `keys` may mean, beginning with that of the `suggested` product.
fn directories_of_file(source: &ConfigSource, suggested: Product, keys: &Value) -> Vec<Directory> {
    let mut directories = vec![Directory::at(source.data_directory(suggested, keys))];
    if source.product.is_some() || source.config_file.is_none() {
        return directories;
    }
    let names_directory = suggested.named_directory(keys).is_some();
    for product in Product::ALL.into_iter().filter(|product| *product != suggested) {
        if names_directory && product.named_directory(keys).is_none() {
            continue;
        }
        let other = Directory::at(source.data_directory(product, keys));
        let had_this_file = other.usage.last_run().is_some_and(|last| last.had_file_of(source));
        // Any file may be the first one of a server that has run without a file.
        if had_this_file || product == Product::Trefoil {
            directories.push(other);
        }
    }
    directories
}

/// Chooses the directory that was last run with the file of `source`, or else the first one.
fn choose_directory<'a>(used: &'a [Directory], source: &ConfigSource) -> Option<&'a Directory> {
    let starts = used.iter().filter_map(|directory| match &directory.usage {
        DirectoryUse::Recorded { last_run, started } if last_run.had_file_of(source) => {
            Some((started, directory))
        }
        _ => None,
    });
    starts.max_by_key(|(started, _)| *started).map(|(_, directory)| directory).or(used.first())
}

/// `used` is the data directory, unless that is new.
fn choose_product(
    source: &ConfigSource,
    suggested: Product,
    keys: &Value,
    used: Option<&Directory>,
) -> (Product, Basis) {
    if source.product.is_some() || source.config_file.is_none() {
        return (suggested, Basis::CommandLine);
    }
    let has_own_name = source.is_named_after(Product::Trefoil);
    match used.map(|used| (&used.path, used.usage.last_run())) {
        Some((_, Some(last))) if last.had_file_of(source) || !has_own_name => (last.product, Basis::LastRun),
        // 0.1.0 leaves no record. It follows the keys, so it can have used another directory only without this file.
        Some((path, None)) if *path == source.data_directory(suggested, keys) => (suggested, Basis::Keys),
        Some((_, None)) => (Product::Trefoil, Basis::LastRun),
        _ if has_own_name => (Product::Trefoil, Basis::FileName),
        _ => (suggested, Basis::Keys),
    }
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
    }
}
