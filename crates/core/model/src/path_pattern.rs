//! Patterns for paths of files, as in Prometheus' `rule_files`: `*`, `?` and `[a-z]` match within a name.

use crate::go_regex::GoRegex;
use base::{Error, Result};
use std::fs;
use std::path::{Component, Path, PathBuf};

/// Returns the files that match `pattern`, sorted. Wildcards do not match hidden entries, because Kubernetes
/// keeps older versions of mounted files there.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a malformed pattern, and for a path without wildcards that does not exist.
pub fn matching_files(pattern: &str) -> Result<Vec<PathBuf>> {
    // Expand one component at a time. `paths` holds all matches of the components so far, and the empty path
    // stands for the current directory.
    let mut paths = vec![PathBuf::new()];
    for component in Path::new(pattern).components() {
        let name = component.as_os_str().to_string_lossy();
        if !matches!(component, Component::Normal(_)) || !name.contains(['*', '?', '[']) {
            paths.iter_mut().for_each(|path| path.push(component));
            continue;
        }
        let regex = GoRegex::anchored(&expression(&name))?;
        let matches = |path: &PathBuf| regex.is_match(file_name(path).as_bytes());
        let mut found = Vec::new();
        for directory in paths.iter().filter(|path| path.as_os_str().is_empty() || path.is_dir()) {
            let place = if directory.as_os_str().is_empty() { Path::new(".") } else { directory };
            found.extend(
                entries(place)?.into_iter().filter(matches).map(|path| directory.join(file_name(&path))),
            );
        }
        paths = found;
    }
    let has_wildcards = pattern.contains(['*', '?', '[']);
    if !has_wildcards && !paths.iter().all(|path| path.exists()) {
        return Err(Error::invalid(format!("the file {pattern} does not exist")));
    }
    paths.retain(|path| path.is_file());
    Ok(paths)
}

/// Entries of a directory, sorted by name, without the hidden ones.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a directory that cannot be read.
pub fn entries(directory: &Path) -> Result<Vec<PathBuf>> {
    let entries = fs::read_dir(directory)
        .map_err(|error| Error::invalid(format!("cannot read {}", directory.display())).with_source(error))?;
    let mut paths: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    paths.retain(|path| !file_name(path).starts_with('.'));
    paths.sort_unstable();
    Ok(paths)
}

/// Last component of `path`.
pub fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Regular expression for a name with wildcards.
fn expression(name: &str) -> String {
    let mut expression = String::new();
    let mut is_in_brackets = false;
    for c in name.chars() {
        match c {
            '[' | ']' => {
                is_in_brackets = c == '[';
                expression.push(c);
            }
            c if is_in_brackets => expression.push(c),
            '*' => expression.push_str(".*"),
            '?' => expression.push('.'),
            c if c.is_ascii_punctuation() && c != '_' => expression.extend(['\\', c]),
            c => expression.push(c),
        }
    }
    expression
}
