//! The files that a container gets from `volumes`, `configs` and `secrets`, and their paths on this host.

use super::project::{self, Project, text};
use super::variables::Variables;
use model::path_pattern;
use regex::Regex;
use serde_json::Value;
use std::path::{Component, Path, PathBuf};

/// Maximum number of directory entries that are visited below one mount, and their greatest depth. A mount may be a whole source
/// tree or disk.
const ENTRIES_MAX: usize = 5000;
const DEPTH_MAX: usize = 6;

/// A file or directory in a container.
#[derive(Clone, Debug)]
pub struct Mount {
    /// Absolute path in the container.
    pub target: PathBuf,
    pub content: Content,
    /// The key of the service that lists the mount.
    pub list: &'static str,
    /// The source of a volume, or the whole entry of a config or secret, as it is written.
    pub written: Value,
    /// The relabeling option `z` or `Z` with its comma, or empty.
    label: &'static str,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Content {
    /// A path of this host.
    Host(PathBuf),
    /// A text in the Compose file.
    Inline(String),
    /// A volume or external object with this name, which cannot be read here.
    Named(String),
}

impl Mount {
    /// The entry of its list that mounts the same content read-only at `target`.
    pub fn entry(&self, target: &Path) -> Value {
        match self.list {
            "volumes" => format!("{}:{}:ro{}", text(&self.written), target.display(), self.label).into(),
            _ => self.written.clone(),
        }
    }
}

/// All mounts of a container.
#[derive(Clone, Debug, Default)]
pub struct Mounts(pub Vec<Mount>);

impl Mounts {
    /// Returns the mounts as a program on this host sees them: the whole file system at `/`.
    pub fn of_host() -> Self {
        let content = Content::Host("/".into());
        Self(vec![Mount { target: "/".into(), content, list: "volumes", written: Value::Null, label: "" }])
    }

    pub fn of_service(service: &Value, project: &Project, variables: &Variables) -> Self {
        let host = |path: &str| match path.strip_prefix("~/") {
            Some(below) => Path::new(&variables.interpolate("${HOME}")).join(below),
            None => normalized(&project.directory.join(path)),
        };
        let mut mounts = Vec::new();
        for (written, target, options) in project::items(&service["volumes"]).iter().filter_map(volume) {
            let source = variables.interpolate(&written);
            let is_path = source.starts_with(['.', '~']) || source.contains('/');
            let label = [",z", ",Z"].into_iter().find(|label| options.contains(&label[1..]));
            mounts.push(Mount {
                target: normalized(Path::new(&variables.interpolate(&target))),
                content: if is_path { Content::Host(host(&source)) } else { Content::Named(source) },
                list: "volumes",
                written: written.into(),
                label: label.unwrap_or_default(),
            });
        }
        for (list, directory) in [("configs", "/"), ("secrets", "/run/secrets")] {
            for entry in project::items(&service[list]) {
                let name = text(entry.get("source").unwrap_or(entry));
                let target = entry.get("target").map_or_else(|| name.clone(), text);
                let declared = &project.file[list][&name];
                let content = match (declared["file"].as_str(), declared["content"].as_str()) {
                    (Some(file), _) => Content::Host(host(&variables.interpolate(file))),
                    (None, Some(content)) => Content::Inline(content.to_owned()),
                    (None, None) => Content::Named(name),
                };
                let target = Path::new(directory).join(variables.interpolate(&target));
                mounts.push(Mount { target, content, list, written: entry.clone(), label: "" });
            }
        }
        // A mount in a later Compose file replaces an earlier one at the same path.
        mounts.reverse();
        mounts.sort_by(|a, b| a.target.cmp(&b.target));
        mounts.dedup_by(|a, b| a.target == b.target);
        Self(mounts)
    }

    /// The innermost mount that contains `path`.
    pub fn covering(&self, path: &Path) -> Option<&Mount> {
        let path = normalized(path);
        self.0.iter().rfind(|mount| path.starts_with(&mount.target))
    }

    /// Maps `path` in the container to the path on this host.
    pub fn host_path(&self, path: &Path) -> Option<PathBuf> {
        let mount = self.covering(path)?;
        let Content::Host(host) = &mount.content else { return None };
        Some(normalized(&host.join(normalized(path).strip_prefix(&mount.target).ok()?)))
    }

    /// Returns the files on this host that match the glob `pattern`, which is a path in the container.
    ///
    /// They can come from the mount that contains the fixed prefix of the pattern, or from mounts below that
    /// prefix. For `/etc/rules/*.yml`, these could be a directory mounted at `/etc`, and a single file
    /// mounted at `/etc/rules/a.yml`.
    pub fn matching(&self, pattern: &str) -> Vec<PathBuf> {
        let pattern = normalized(Path::new(pattern));
        let is_fixed = |part: &Component<'_>| !part.as_os_str().to_string_lossy().contains(['*', '?', '[']);
        let start: PathBuf = pattern.components().take_while(is_fixed).collect();
        let mut files = self.host_path(&start).map_or_else(Vec::new, |host| {
            let rest = pattern.strip_prefix(&start).unwrap_or(&pattern);
            path_pattern::matching_files(&normalized(&host.join(rest)).to_string_lossy()).unwrap_or_default()
        });
        let expression = regex::escape(&pattern.to_string_lossy());
        let wildcards = [(r"\*", "[^/]*"), (r"\?", "[^/]"), (r"\[", "["), (r"\]", "]")];
        let expression = wildcards.iter().fold(expression, |text, (sign, class)| text.replace(sign, class));
        let Ok(expression) = Regex::new(&format!("^{expression}$")) else { return files };
        for mount in self.0.iter().filter(|mount| mount.target.starts_with(&start) && mount.target != start) {
            let Content::Host(host) = &mount.content else { continue };
            files.extend(files_below(host).into_iter().filter(|file| {
                let inside = normalized(&mount.target.join(file.strip_prefix(host).unwrap_or(file)));
                expression.is_match(&inside.to_string_lossy())
            }));
        }
        files.sort();
        files.dedup();
        files
    }
}

/// The source, target and options of an entry of `volumes`; `None` for one without a source.
fn volume(entry: &Value) -> Option<(String, String, String)> {
    let Some(short) = entry.as_str() else {
        let mut source = entry["source"].as_str()?.to_owned();
        if entry["type"] == "bind" && !source.starts_with(['.', '/', '~', '$']) {
            source.insert_str(0, "./");
        }
        return Some((source, text(&entry["target"]), text(&entry["bind"]["selinux"])));
    };
    match project::fields(short)[..] {
        [source, target] => Some((source.to_owned(), target.to_owned(), String::new())),
        [source, target, options] => Some((source.to_owned(), target.to_owned(), options.to_owned())),
        _ => None,
    }
}

/// Removes `.`, `..` and a final slash from `path`, without asking the file system.
pub fn normalized(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir => _ = normal.pop(),
            part => normal.push(part),
        }
    }
    normal
}

/// Returns the file at `path`, or the files below that directory in breadth-first order. Hidden files are left out.
pub fn files_below(path: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut level = vec![path.to_owned()];
    let mut budget = ENTRIES_MAX;
    for _ in 0..DEPTH_MAX {
        files.extend(level.iter().filter(|path| path.is_file()).cloned());
        let directories = level.iter().filter(|path| path.is_dir() && !path.ends_with("node_modules"));
        level = directories
            .flat_map(|path| path_pattern::entries(path).unwrap_or_default())
            .take(budget)
            .collect();
        budget -= level.len();
    }
    files
}
