//! Rule files of the replaced services. One setting decides for all of them whether an ambiguous expression is LogQL or PromQL.

use super::data;
use super::notes::Notes;
use super::project::{items, text};
use super::source::Source;
use crate::product::{Product, named_file};
use crate::tree;
use std::path::{Path, PathBuf};

/// The key of the directory with a folder of rule files for each tenant.
pub const DIRECTORY: &str = "ruler_storage.local.directory";
const PREFER_PROMQL: &str = "ruler.prefer_promql";

/// The directory of the container with the rules of Loki or Mimir.
fn directory(source: &Source) -> Option<PathBuf> {
    source.config.rule_directory().map(|directory| source.working_directory.join(directory))
}

/// The rule files of `source` on this host.
pub fn files(source: &Source) -> Vec<PathBuf> {
    let of_tenants = directory(source).map(|directory| format!("{}/*/*", directory.display()));
    let patterns = source.config.rule_files.iter().cloned().chain(of_tenants);
    patterns.flat_map(|pattern| source.mounts.matching(&pattern)).collect()
}

/// Makes all `sources` use the same key for the rule directory and the same language for ambiguous rules. Returns all rule files on this
/// host.
pub fn collect(sources: &mut [Source], notes: &mut Notes) -> Vec<PathBuf> {
    // `of_logs` is the first ambiguous rule of Loki, and `of_metrics` the first of any other product.
    let mut all = Vec::new();
    let mut of_logs = None;
    let mut of_metrics = None;
    for source in sources.iter_mut() {
        let files = files(source);
        for pattern in
            source.config.rule_files.iter().filter(|pattern| source.mounts.matching(pattern).is_empty())
        {
            let name = &source.name;
            let pattern = named_file(pattern);
            notes.attention.push(format!(
                "{name}: no file on this host matches {pattern} of rule_files, so it was not checked"
            ));
        }
        keep_directory(source, !files.is_empty(), notes);
        tree::take(&mut source.settings, PREFER_PROMQL);
        let ambiguous = if source.product == Product::Loki { &mut of_logs } else { &mut of_metrics };
        *ambiguous = ambiguous.take().or_else(|| files.iter().find_map(|file| ambiguous_rule(file)));
        all.extend(files);
    }
    if let (Some(of_logs), Some(of_metrics)) = (&of_logs, &of_metrics) {
        notes.refusals.push(format!(
            "the rules {of_logs} and {of_metrics} are valid in both LogQL and PromQL, and one server reads all such rules in one \
             language; add a metric name to the second, or the filter |= \"\" to the first"
        ));
    }
    let has_logs = sources.iter().any(|source| source.product == Product::Loki);
    if let (true, Some(first)) = (of_metrics.is_some() || !has_logs, sources.first_mut()) {
        tree::set(&mut first.settings, PREFER_PROMQL, true.into());
    }
    all
}

/// Keeps the rule directory if it has files or its own mount. Most Loki configurations name an empty directory in the data volume.
fn keep_directory(source: &mut Source, has_files: bool, notes: &mut Notes) {
    tree::take(&mut source.settings, "ruler.storage");
    tree::take(&mut source.settings, "ruler_storage");
    let Some(directory) = directory(source) else { return };
    let is_data = |target: &Path| data::old_directory(source).is_some_and(|data| data.starts_with(target));
    let has_mount = source.mounts.covering(&directory).is_some_and(|mount| !is_data(&mount.target))
        && source.mounts.host_path(&directory).is_none_or(|host| host.is_dir());
    if has_files || has_mount {
        tree::set(&mut source.settings, DIRECTORY, directory.to_string_lossy().into());
    } else {
        notes.harmless.push(format!(
            "{}: {} is not read, because no rule files are mounted there",
            source.name,
            directory.display()
        ));
    }
}

/// The name and file of the first rule in `file` whose selectors can mean logs or metrics.
fn ambiguous_rule(file: &Path) -> Option<String> {
    let keys = crate::read_yaml(file, false).ok()?;
    let mut rules = items(&keys["groups"]).iter().flat_map(|group| items(&group["rules"]));
    let rule = rules.find(|rule| {
        let expression = text(&rule["expr"]);
        let is_logql = matches!(logql_syntax::parse(&expression), Ok(logql_syntax::ast::Expr::Metric(_)));
        expression.contains('{') && is_logql && promql_syntax::parse(&expression).is_ok()
    })?;
    Some(format!("{} in {}", text(rule.get("alert").unwrap_or(&rule["record"])), file.display()))
}
