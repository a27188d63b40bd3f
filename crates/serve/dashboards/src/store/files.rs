//! Dashboards from files of the operator. Their names in the API begin with `file-`.

use std::fs;
use std::path::Path;

const PREFIX: &str = "file-";
const EXTENSION: &str = "json";

/// Most files that are listed.
const FILES_MAX: usize = 1000;

/// Names of the dashboards in `directory`, sorted; none without a directory.
pub fn list(directory: &str) -> Vec<String> {
    if directory.is_empty() {
        return Vec::new();
    }
    let entries = fs::read_dir(directory).into_iter().flatten().flatten().take(FILES_MAX);
    let mut names: Vec<String> = entries
        .filter_map(|entry| {
            let path = entry.path();
            let stem = path.file_stem()?.to_str()?;
            (path.extension()? == EXTENSION).then(|| format!("{PREFIX}{stem}"))
        })
        .collect();
    names.sort();
    names
}

/// Content of a dashboard that [`list`] names; `None` for any other name.
pub fn read(directory: &str, name: &str) -> Option<Vec<u8>> {
    let stem = name.strip_prefix(PREFIX)?;
    // A name with a separator could leave the directory.
    if directory.is_empty() || stem.contains(['/', '\\', '\0']) {
        return None;
    }
    fs::read(Path::new(directory).join(format!("{stem}.{EXTENSION}"))).ok()
}
