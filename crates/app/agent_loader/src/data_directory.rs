//! Finds the data directory of an agent that has no `--data` flag, even when it is restarted from another working directory.
//!
//! The default directory is relative, so that containers keep it in their volume and agents in different directories stay apart. A symlink
//! in the user's state directory therefore maps each command line to the directory that it used.

use crate::ConfigSource;
use agent::runtime::DEFAULT_DIRECTORY;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

/// The data directory for one run of the agent.
#[derive(Debug)]
pub struct DataDirectory {
    pub path: PathBuf,
    /// The symlink for this command line; `None` if its directory is not remembered.
    link: Option<PathBuf>,
    /// Whether `path` is the default directory and has no disk buffer yet.
    is_new_default: bool,
}

impl DataDirectory {
    /// Chooses the directory for `source`. A default directory that already has a disk buffer in the working
    /// directory always stays in use.
    pub fn find(source: &ConfigSource) -> Self {
        if source.data != Path::new(DEFAULT_DIRECTORY) {
            return Self { path: source.data.clone(), link: None, is_new_default: false };
        }
        let link = link_name(source).and_then(|name| Some(links_folder()?.join(name)));
        let is_new = !has_outbox(&source.data);
        let earlier = link.as_deref().and_then(target_of).filter(|_| is_new);
        let is_new_default = is_new && earlier.is_none();
        Self { path: earlier.unwrap_or_else(|| source.data.clone()), link, is_new_default }
    }

    /// Remembers the directory of an agent that has opened its disk buffer at `outbox`, and logs a message if it does not continue an
    /// earlier run.
    pub fn remember(&self, outbox: &Path) {
        // The configuration may keep the disk buffer elsewhere.
        let Some(own) = fs::canonicalize(&self.path).ok().filter(|_| outbox.starts_with(&self.path)) else {
            return;
        };
        let earlier = self.link.as_deref().and_then(target_of);
        if let Some(earlier) = earlier.as_ref().filter(|earlier| **earlier != own) {
            tracing::warn!(
                directory = %own.display(), earlier = %earlier.display(),
                "this command has last run with another data directory than that of this folder, so it may send files again; \
                 choose one with --data"
            );
        } else if self.is_new_default {
            report_new(&own);
        }
        if let Some(link) = self.link.as_ref().filter(|_| earlier.as_ref() != Some(&own))
            && let Err(error) = write_link(link, &own)
        {
            tracing::info!(%error, link = %link.display(), "cannot remember the data directory; a start from another folder needs --data");
        }
    }
}

fn has_outbox(directory: &Path) -> bool {
    directory.join("outbox").exists()
}

fn links_folder() -> Option<PathBuf> {
    let directory = |name| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let state = directory("XDG_STATE_HOME").or_else(|| Some(directory("HOME")?.join(".local/state")))?;
    Some(state.join("trefoil/agents"))
}

/// Returns a name that identifies the sources and servers of a command line. Returns `None` if identical command lines can be different
/// agents, because they depend on standard input or the environment.
fn link_name(source: &ConfigSource) -> Option<String> {
    if source.stdin || source.expand_env || source.paths.iter().any(|path| path == "-") {
        return None;
    }
    let place = |path: &Path| match std::path::absolute(path) {
        Ok(absolute) if !path.to_string_lossy().contains("://") => absolute.components().collect(),
        _ => path.to_owned(),
    };
    let mut paths: Vec<PathBuf> = source.paths.iter().map(|path| place(Path::new(path))).collect();
    paths.sort();
    let file = source.config_file.as_deref().map(place);
    let parts = (paths, file, &source.server, &source.org_id, &source.label, &source.set);
    Some(format!("{:016x}", model::stream::fingerprint(&serde_json::to_vec(&parts).ok()?)))
}

/// Returns the data directory that `link` points to, if it has a disk buffer and the same owner as the link.
/// Another user may since have created a directory at that path, for example in `/tmp`.
fn target_of(link: &Path) -> Option<PathBuf> {
    let target = fs::read_link(link).ok()?;
    let is_own = fs::metadata(&target).ok()?.uid() == fs::symlink_metadata(link).ok()?.uid();
    (is_own && has_outbox(&target)).then_some(target)
}

fn links() -> impl Iterator<Item = PathBuf> {
    let entries = links_folder().and_then(|folder| fs::read_dir(folder).ok());
    entries.into_iter().flatten().flatten().map(|entry| entry.path())
}

fn report_new(own: &Path) {
    let directory = own.display();
    match links().filter_map(|link| target_of(&link)).find(|other| other != own) {
        Some(other) => tracing::warn!(
            %directory, other = %other.display(),
            "this data directory is new, so files that another agent has sent are sent again; to continue that agent, name its \
             directory with --data"
        ),
        None => tracing::info!(
            %directory,
            "this data directory is new; if this agent has run in another folder before, name that directory with --data, or its \
             files are sent again"
        ),
    }
}

/// Replaces `link`, and removes the links to directories that are gone.
fn write_link(link: &Path, target: &Path) -> std::io::Result<()> {
    link.parent().map_or(Ok(()), fs::create_dir_all)?;
    for old in links().filter(|old| old == link || !old.exists()) {
        // Another agent may have removed it just now.
        _ = fs::remove_file(old);
    }
    std::os::unix::fs::symlink(target, link)
}
