//! Rule files on this host: those that patterns name, and directories with the files of each tenant.

mod watch;

pub use watch::{CHECK_INTERVAL, FileWatch, Trigger};

use crate::file::{RuleGroup, error_budgets, parse_file};
use crate::group::{GroupKey, Origin};
use base::{Error, Result};
use model::Tenant;
use model::path_pattern::{entries, file_name, matching_files};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use xxhash_rust::xxh3::Xxh3;

const FILE_BYTES_MAX: u64 = 64 << 20;

/// Places of rule files.
#[derive(Clone, Debug, Default)]
pub struct RuleFiles {
    /// Paths or patterns, as in Prometheus' `rule_files`. Their groups belong to the tenant of servers without tenants.
    pub patterns: Vec<String>,
    /// Directory with a folder for each tenant, as Loki and Mimir have it.
    pub tenant_directory: Option<PathBuf>,
}

impl RuleFiles {
    /// Whether no place is configured.
    pub fn is_empty(&self) -> bool {
        self.patterns.is_empty() && self.tenant_directory.is_none()
    }

    /// Reads and parses all groups. Waits for the disk.
    ///
    /// # Errors
    /// A file that cannot be read, and all errors in the first invalid file.
    pub fn read(&self) -> Result<Vec<(GroupKey, RuleGroup)>> {
        self.texts()?.parse()
    }

    /// Reads all files. Waits for the disk.
    ///
    /// # Errors
    /// A file that cannot be read.
    pub fn texts(&self) -> Result<RuleTexts> {
        let mut texts = Vec::new();
        for pattern in &self.patterns {
            for path in matching_files(pattern)? {
                texts.push(RuleText::read(&path, &Tenant::single())?);
            }
        }
        // Loki's examples name a directory that need not exist.
        let directory = self.tenant_directory.as_ref().filter(|directory| directory.exists());
        let folders = directory.map_or(Ok(Vec::new()), |directory| entries(directory))?;
        for folder in folders.into_iter().filter(|path| path.is_dir()) {
            let tenant = Tenant::new(&file_name(&folder))?;
            for path in entries(&folder)?.into_iter().filter(|path| path.is_file()) {
                texts.push(RuleText::read(&path, &tenant)?);
            }
        }
        Ok(RuleTexts(texts))
    }
}

/// Contents of all rule files.
#[derive(Debug)]
pub struct RuleTexts(Vec<RuleText>);

#[derive(Debug)]
struct RuleText {
    /// Path as text.
    name: String,
    tenant: Tenant,
    text: Arc<str>,
}

impl RuleTexts {
    /// Hash of names, tenants and contents. Parsing many rules takes much longer.
    pub fn hash(&self) -> u64 {
        let mut hash = Xxh3::new();
        for RuleText { name, tenant, text } in &self.0 {
            for part in [name.as_str(), tenant.as_str(), text] {
                hash.update(&(part.len() as u64).to_le_bytes());
                hash.update(part.as_bytes());
            }
        }
        hash.digest()
    }

    /// Parses all groups.
    ///
    /// # Errors
    /// All errors in the first invalid file.
    pub fn parse(&self) -> Result<Vec<(GroupKey, RuleGroup)>> {
        let (mut groups, mut keys) = (Vec::new(), BTreeSet::new());
        for RuleText { name, tenant, text } in &self.0 {
            let file = parse_file(text).map_err(|errors| {
                let errors: Vec<_> = errors.iter().map(|error| format!("{name}:{error}")).collect();
                Error::invalid(format!("invalid rule file: {}", errors.join("\n")))
            })?;
            let namespace = file.namespace.as_ref().unwrap_or(name);
            for group in file.groups {
                let key = GroupKey::new(tenant, Origin::File, namespace, &group.name);
                if !keys.insert(key.clone()) {
                    return Err(Error::invalid(format!(
                        "{name}: the group {:?} exists in the namespace {namespace:?} already",
                        key.name
                    )));
                }
                groups.push((key, group));
            }
        }
        warn_of_shared_budgets(&groups);
        Ok(groups)
    }
}

/// Such SLOs still load, because their alerts work and a rejected file would stop all its rules.
fn warn_of_shared_budgets(groups: &[(GroupKey, RuleGroup)]) {
    let mut seen = BTreeMap::new();
    for (group, definition) in groups {
        for (budget, _) in error_budgets(definition) {
            let slo = budget.slo;
            if let Some(other) = seen.insert((&group.tenant, budget), group) {
                tracing::warn!(slo, %group, %other, "two SLOs share one error budget; give each its own name");
            }
        }
    }
}

impl RuleText {
    fn read(path: &Path, tenant: &Tenant) -> Result<Self> {
        let name = path.display().to_string();
        if fs::metadata(path).is_ok_and(|metadata| metadata.len() > FILE_BYTES_MAX) {
            return Err(Error::limit(format!("the rule file {name} is larger than {FILE_BYTES_MAX} bytes")));
        }
        Ok(Self { name, tenant: tenant.clone(), text: read_text(path)?.into() })
    }
}

pub(crate) fn read_text(path: &Path) -> Result<String> {
    base::text_file::read(path)
        .map_err(|error| Error::invalid(format!("cannot read {}", path.display())).with_source(error))
}

#[cfg(test)]
mod tests;
