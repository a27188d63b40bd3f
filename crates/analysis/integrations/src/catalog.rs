//! The integrations that a server knows.

use crate::Integration;
use crate::check::ALL;
use base::{Error, Result};
use config::integrations::IntegrationsConfig;
use model::Matcher;
use model::path_pattern::{entries, file_name};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, LazyLock, OnceLock};

/// Names and texts of the files that are compiled into the program.
const BUILT_IN: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/files.rs"));

/// The built-in files, parsed at their first use so that they do not delay a start. A test checks that all are valid.
static PARSED: LazyLock<Vec<Integration>> =
    LazyLock::new(|| BUILT_IN.iter().filter_map(|(name, text)| decode(name, text).ok()).collect());

const EXTENSIONS: [&str; 2] = [".yaml", ".yml"];
const FILE_BYTES_MAX: u64 = 1 << 20;
/// Maximum number of integration files from the operator. Every dashboard listing checks for all of them.
const FILES_MAX: usize = 200;

/// The built-in integrations plus the operator's own. The default catalog has only built-in integrations. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Catalog(Arc<Contents>);

#[derive(Debug, Default)]
struct Contents {
    of_operator: Vec<Integration>,
    enabled_alerts: Vec<String>,
    /// Selects the metrics by which any integration is recognised.
    recognising_names: OnceLock<Option<Matcher>>,
}

impl Catalog {
    /// The integrations that come with the program, after a check of each.
    ///
    /// # Errors
    /// A file is invalid, which a test rules out.
    pub fn built_in() -> Result<Self> {
        for (name, text) in BUILT_IN {
            Integration::parse(name, text).map_err(|error| in_file(&format!("{name}.yaml"), &error))?;
        }
        Ok(Self::default())
    }

    /// Loads the catalog for a server with these settings. Does blocking disk I/O.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a file that is invalid or cannot be read, and for an unknown name in `enable_alerts`.
    pub fn open(config: &IntegrationsConfig) -> Result<Self> {
        let of_operator = match config.directory.as_str() {
            "" => Vec::new(),
            directory => read_directory(Path::new(directory))?,
        };
        let enabled_alerts = config.enable_alerts.clone();
        let catalog = Self(Arc::new(Contents { of_operator, enabled_alerts, ..Contents::default() }));
        match config.enable_alerts.iter().find(|name| *name != ALL && catalog.get(name).is_none()) {
            None => Ok(catalog),
            Some(name) => Err(Error::invalid(format!(
                "integrations.enable_alerts names {name:?}, which is no integration; use {ALL}, or some of {}",
                catalog.iter().map(|known| known.name.as_str()).collect::<Vec<_>>().join(", ")
            ))),
        }
    }

    /// Returns all integrations, in the order of their names. An operator's integration replaces a built-in
    /// one with the same name.
    pub fn iter(&self) -> impl Iterator<Item = &Integration> {
        let all = PARSED.iter().chain(&self.0.of_operator);
        all.map(|integration| (&integration.name, integration)).collect::<BTreeMap<_, _>>().into_values()
    }

    pub fn get(&self, name: &str) -> Option<&Integration> {
        self.0.of_operator.iter().chain(PARSED.iter()).find(|integration| integration.name == name)
    }

    /// The integrations in `integrations.directory`.
    pub fn of_operator(&self) -> &[Integration] {
        &self.0.of_operator
    }

    /// Whether `integrations.enable_alerts` names any integration.
    pub fn enables_any_alerts(&self) -> bool {
        !self.0.enabled_alerts.is_empty()
    }

    /// Whether `integrations.enable_alerts` names `integration`. The value `all` does not cover integrations
    /// with `only_by_name`.
    pub fn enables_alerts_of(&self, integration: &Integration) -> bool {
        self.0
            .enabled_alerts
            .iter()
            .any(|name| (name == ALL && !integration.only_by_name) || *name == integration.name)
    }

    pub(crate) fn recognising_names(&self) -> &OnceLock<Option<Matcher>> {
        &self.0.recognising_names
    }
}

impl Integration {
    /// Parses and checks the text of a file.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with a line for each problem.
    pub fn parse(name: &str, text: &str) -> Result<Self> {
        let integration = decode(name, text)?;
        match crate::check::problems(&integration).as_slice() {
            [] => Ok(integration),
            problems => Err(Error::invalid(problems.join("\n"))),
        }
    }

    /// Reads and checks a file. The integration is named after the file. Does blocking disk I/O.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with a line for each problem, which begins with `path`.
    pub fn read(path: &Path) -> Result<Self> {
        let read = || {
            let name =
                name_of(path).ok_or_else(|| Error::invalid("the name of the file must end with .yaml"))?;
            if let Some(file) = std::fs::metadata(path).ok().filter(|file| file.len() > FILE_BYTES_MAX) {
                let text =
                    format!("it has {} bytes, but the limit is {FILE_BYTES_MAX}; split it", file.len());
                return Err(Error::invalid(text));
            }
            let text = base::text_file::read(path).map_err(|error| Error::invalid(error.to_string()))?;
            Self::parse(&name, &text)
        };
        read().map_err(|error| in_file(&path.display().to_string(), &error))
    }
}

fn decode(name: &str, text: &str) -> Result<Integration> {
    let decoded = config::yaml::from_str(text).map_err(|error| Error::invalid(error.to_string()))?;
    Ok(Integration { name: name.to_owned(), ..decoded })
}

fn in_file(file: &str, error: &Error) -> Error {
    let lines: Vec<_> = error.to_string().lines().map(|line| format!("{file}: {line}")).collect();
    Error::invalid(lines.join("\n"))
}

fn name_of(path: &Path) -> Option<String> {
    let file = file_name(path);
    EXTENSIONS.iter().find_map(|extension| file.strip_suffix(extension)).map(str::to_owned)
}

fn read_directory(directory: &Path) -> Result<Vec<Integration>> {
    let shown = directory.display();
    if !directory.is_dir() {
        let text = format!("integrations.directory names {shown}, which is no directory; create it");
        return Err(Error::invalid(text));
    }
    let mut paths = entries(directory)?;
    paths.retain(|path| name_of(path).is_some_and(|name| !name.starts_with('.')));
    if paths.len() > FILES_MAX {
        let text =
            format!("{shown} has {} integrations, but the limit is {FILES_MAX}; remove some", paths.len());
        return Err(Error::invalid(text));
    }
    let mut integrations: Vec<Integration> = Vec::new();
    for path in paths {
        let integration = Integration::read(&path)?;
        if integrations.iter().any(|other| other.name == integration.name) {
            let name = integration.name;
            return Err(Error::invalid(format!("{shown} has both {name}.yaml and {name}.yml; remove one")));
        }
        integrations.push(integration);
    }
    Ok(integrations)
}
