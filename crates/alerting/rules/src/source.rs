//! Rule files on this host: files that match patterns, and directories with each tenant's files.

mod watch;

pub use watch::{CHECK_INTERVAL, FileWatch, Trigger};

use crate::file::{RuleGroup, error_budgets, parse_file};
use crate::group::{GroupKey, GroupSource, Origin};
use base::{Error, Result};
use model::Tenant;
use model::path_pattern::{entries, file_name, matching_files};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const FILE_BYTES_MAX: u64 = 64 << 20;

/// Configured locations of rule files.
#[derive(Clone, Debug, Default)]
pub struct RuleFiles {
    /// Paths or patterns, as in Prometheus' `rule_files`. Their groups belong to the tenant of a
    /// single-tenant server.
    pub patterns: Vec<String>,
    /// Directory with a folder for each tenant, as Loki and Mimir have it.
    pub tenant_directory: Option<PathBuf>,
}

impl RuleFiles {
    /// Whether neither a pattern nor a directory is configured.
    pub fn is_empty(&self) -> bool {
        self.patterns.is_empty() && self.tenant_directory.is_none()
    }

    /// Reads and parses all groups. Waits for the disk.
    ///
    /// # Errors
    /// The errors of all files that cannot be loaded.
    pub fn read(&self) -> Result<Vec<(GroupKey, RuleGroup)>> {
        let loaded = FileWatch::default().check(self, Trigger::Reload).unwrap_or_default();
        if loaded.errors.is_empty() {
            Ok(loaded.groups)
        } else {
            Err(Error::invalid(loaded.errors.join("\n")))
        }
    }

    /// Whether a file can be read, but is no valid rule file. Waits for the disk.
    pub fn has_invalid_file(&self) -> bool {
        self.texts().iter().any(|(id, content)| content.text().is_ok() && parse(id, content).is_err())
    }

    /// Reads all files. A pattern or folder that cannot be listed counts as a file that cannot be read. Waits for the disk.
    fn texts(&self) -> Vec<(FileId, Content)> {
        let single = Some(Tenant::single());
        let mut places = Vec::from_iter(
            self.patterns
                .iter()
                .map(|pattern| (single.clone(), PathBuf::from(pattern), matching_files(pattern))),
        );
        // Loki's examples name a directory that need not exist.
        if let Some(directory) = self.tenant_directory.as_ref().filter(|directory| directory.exists()) {
            match entries(directory) {
                Ok(folders) => {
                    places.extend(folders.into_iter().filter(|path| path.is_dir()).map(list_folder))
                }
                Err(error) => places.push((None, directory.clone(), Err(error))),
            }
        }
        let mut texts = Vec::new();
        for (tenant, place, paths) in places {
            let id = |path: &Path| FileId { tenant: tenant.clone(), name: path.display().to_string() };
            match paths {
                Ok(paths) => texts.extend(paths.iter().map(|path| (id(path), read_file(path)))),
                Err(error) => texts.push((id(&place), Content::Failure(error.to_string()))),
            }
        }
        texts
    }
}

/// A rule file, or a pattern or directory whose files cannot be listed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct FileId {
    /// Owner of the file; `None` for a directory that may hold the files of any tenant.
    tenant: Option<Tenant>,
    /// Path as text.
    name: String,
}

/// The outcome of reading a file.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Content {
    Text(Arc<str>),
    /// The reason why it cannot be read.
    Failure(String),
}

impl Content {
    fn text(&self) -> Result<&str> {
        match self {
            Self::Text(text) => Ok(text),
            Self::Failure(reason) => Err(Error::invalid(reason.clone())),
        }
    }
}

/// The rules of all files. A file that cannot be loaded contributes its last valid groups.
#[derive(Debug, Default)]
pub struct LoadedFiles {
    pub groups: Vec<(GroupKey, RuleGroup)>,
    /// One text for each file that cannot be loaded, and for each conflict between groups.
    pub errors: Vec<String>,
    pub unknown: UnknownFiles,
}

/// The files that have not been valid since the start. Their groups may have firing alerts, and must not count as removed.
#[derive(Debug, Default)]
pub struct UnknownFiles {
    files: Vec<(FileId, Content)>,
    /// Paths of the files whose groups are known.
    known: BTreeSet<String>,
}

impl UnknownFiles {
    /// The paths of those files that belong to `tenant`.
    pub(crate) fn names(&self, tenant: &Tenant) -> Vec<String> {
        let own = self.files.iter().filter(|(id, _)| id.tenant.as_ref() == Some(tenant));
        own.map(|(id, _)| id.name.clone()).collect()
    }

    /// Whether the group `key` may be in one of these files. Its namespace is the path of its file, or is written in that file.
    pub(crate) fn may_have(&self, key: &GroupKey) -> bool {
        let namespace = &key.namespace;
        let may_have = |(id, content): &(FileId, Content)| {
            id.tenant.as_ref().is_none_or(|tenant| *tenant == key.tenant)
                && (id.name == *namespace || content.text().ok().is_none_or(|text| text.contains(namespace)))
        };
        key.source() == GroupSource::Files
            && !self.known.contains(namespace)
            && self.files.iter().any(may_have)
    }
}

/// The tenant of `folder`, the folder, and its files.
fn list_folder(folder: PathBuf) -> (Option<Tenant>, PathBuf, Result<Vec<PathBuf>>) {
    let tenant = Tenant::new(&file_name(&folder));
    let own = tenant.as_ref().ok().cloned();
    let paths = tenant.and_then(|_| entries(&folder));
    (own, folder, paths.map(|paths| paths.into_iter().filter(|path| path.is_file()).collect()))
}

fn read_file(path: &Path) -> Content {
    if fs::metadata(path).is_ok_and(|metadata| metadata.len() > FILE_BYTES_MAX) {
        return Content::Failure(format!(
            "the rule file {} is larger than {FILE_BYTES_MAX} bytes",
            path.display()
        ));
    }
    read_text(path)
        .map_or_else(|error| Content::Failure(error.to_string()), |text| Content::Text(text.into()))
}

/// The groups of a file, or all its errors.
fn parse(id: &FileId, content: &Content) -> Result<Vec<(GroupKey, RuleGroup)>> {
    let name = &id.name;
    let tenant = id.tenant.clone().unwrap_or_else(Tenant::single);
    let file = parse_file(content.text()?).map_err(|errors| {
        let errors: Vec<_> = errors.iter().map(|error| format!("{name}:{error}")).collect();
        Error::invalid(format!("invalid rule file: {}", errors.join("\n")))
    })?;
    let namespace = file.namespace.as_ref().unwrap_or(name);
    let with_key = |group: RuleGroup| (GroupKey::new(&tenant, Origin::File, namespace, &group.name), group);
    Ok(file.groups.into_iter().map(with_key).collect())
}

/// Returns an error for each SLO that counts other requests towards the error budget of an earlier one, which the API refuses too. Its
/// group still runs, because its alerts work.
fn shared_budget_errors(groups: &[(GroupKey, RuleGroup)]) -> Vec<String> {
    let mut seen = BTreeMap::new();
    let mut errors = Vec::new();
    for (group, definition) in groups {
        for (budget, sli) in error_budgets(definition) {
            let slo = budget.slo;
            let (other, other_sli) = *seen.entry((&group.tenant, budget)).or_insert((group, sli));
            if other_sli != sli {
                errors.push(format!(
                    "{group}: {other} has an SLO named {slo:?} too, and both share one error budget; set another name"
                ));
            }
        }
    }
    errors
}

pub(crate) fn read_text(path: &Path) -> Result<String> {
    base::text_file::read(path)
        .map_err(|error| Error::invalid(format!("cannot read {}", path.display())).with_source(error))
}

#[cfg(test)]
mod tests;
