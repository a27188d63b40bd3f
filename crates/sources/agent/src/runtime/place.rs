//! Chooses the directory of the outbox. By default it is next to the positions of the replaced collector,
//! which are on persistent storage. Several agents can keep their positions in one folder, so an outbox there
//! records its owner.

use agent_config::AgentConfig;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use xxhash_rust::xxh3::xxh3_64;

/// Default of `trefoil agent --data`.
pub const DEFAULT_DIRECTORY: &str = "data/agent";
/// Name of the agent's directory in the folder of another collector.
const DIRECTORY_NAME: &str = "trefoil-agent";
/// Name of the file in an outbox that names its owner.
const OWNER_FILE: &str = "owner";
/// Mode bit of folders such as `/tmp`, which all users share and which may be emptied at boot.
const STICKY_BIT: u32 = 0o1000;

/// The location of an agent's outbox.
pub struct OutboxPlace {
    /// Directory of the outbox.
    pub directory: PathBuf,
    /// Name of the agent in a folder that others may use too: the name of its positions file, or else its working directory.
    owner: Option<String>,
    /// The usual directory, if the agent avoids it because it belongs to another agent.
    avoided: Option<PathBuf>,
}

/// Returns the disk buffer directory for an agent whose `--data` is `data`.
pub fn outbox_directory(config: &AgentConfig, data: &Path) -> PathBuf {
    OutboxPlace::find(config, data).directory
}

impl OutboxPlace {
    /// Chooses the location for an agent whose `--data` is `data`. Nothing is written.
    pub fn find(config: &AgentConfig, data: &Path) -> Self {
        let chosen = |directory: PathBuf| Self { directory, owner: None, avoided: None };
        if !config.disk_buffer.directory.is_empty() {
            return chosen(PathBuf::from(&config.disk_buffer.directory));
        }
        let positions = Path::new(&config.positions.filename);
        if let Some(folder) = positions.parent() {
            let owner = positions.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let usual = folder.join(DIRECTORY_NAME);
            // Earlier releases name no owner, and their outbox must stay in use.
            let is_taken = owner_of(&usual).is_some_and(|other| other != owner);
            return Self::select(usual, folder.join(separate_name(&owner)), &owner, is_taken);
        }
        Self::in_old_folder(config, data).unwrap_or_else(|| chosen(data.join("outbox")))
    }

    /// Returns a location in a storage folder of Alloy or the Collector. `None` if the user has chosen
    /// `data`, if `data` already has an outbox, or if no such folder is suitable.
    fn in_old_folder(config: &AgentConfig, data: &Path) -> Option<Self> {
        if data != Path::new(DEFAULT_DIRECTORY) || data.join("outbox").exists() {
            return None;
        }
        let owner = std::env::current_dir().ok()?.to_string_lossy().into_owned();
        let place_in = |folder: &Path| {
            let usual = folder.join(DIRECTORY_NAME).join("outbox");
            // A disk buffer without an owner belongs to an agent with `--data` or `--storage.path`.
            let is_taken =
                owner_of(&usual).map_or_else(|| usual.join("wal").exists(), |other| other != owner);
            Self::select(usual, folder.join(separate_name(&owner)).join("outbox"), &owner, is_taken)
        };
        let folders = || config.positions.take_over.iter().map(Path::new);
        // An existing outbox stays in use even if its folder has become read-only, so that the start fails with the reason.
        let existing = folders().map(place_in).find(|place| place.directory.exists());
        existing.or_else(|| folders().find(|folder| is_suitable(folder)).map(place_in))
    }

    /// Chooses `separate` if `usual` belongs to another agent, or if `separate` exists already. Otherwise
    /// chooses `usual`.
    fn select(usual: PathBuf, separate: PathBuf, owner: &str, is_taken: bool) -> Self {
        let owner = Some(owner.to_owned());
        if is_taken || separate.exists() {
            Self { directory: separate, owner, avoided: Some(usual) }
        } else {
            Self { directory: usual, owner, avoided: None }
        }
    }

    /// Names this agent as the owner of its outbox. Call it while the outbox is open, and therefore locked.
    pub fn claim(&self) {
        let Some(owner) = &self.owner else { return };
        if owner_of(&self.directory).is_some() {
            return;
        }
        if let Some(avoided) = &self.avoided {
            tracing::warn!(
                other = %avoided.display(), own = %self.directory.display(),
                "a disk buffer belongs to an agent with another positions file or working directory, so this agent starts a new \
                 one; if both are the same agent, set disk_buffer.directory to the other one, or its data is not sent"
            );
        }
        if let Err(error) = base::replace_file(&self.directory.join(OWNER_FILE), owner.as_bytes()) {
            tracing::warn!(%error, "cannot mark the disk buffer as this agent's; set disk_buffer.directory to keep its place");
        }
    }
}

fn owner_of(outbox: &Path) -> Option<String> {
    std::fs::read_to_string(outbox.join(OWNER_FILE)).ok()
}

/// Returns the directory name that `owner` uses in a folder whose usual directory is taken.
fn separate_name(owner: &str) -> String {
    format!("{DIRECTORY_NAME}-{:016x}", xxh3_64(owner.as_bytes()))
}

/// Whether a new outbox can be kept in `folder`.
fn is_suitable(folder: &Path) -> bool {
    let metadata = std::fs::metadata(folder);
    metadata.is_ok_and(|metadata| metadata.is_dir() && metadata.permissions().mode() & STICKY_BIT == 0)
        && rustix::fs::access(folder, rustix::fs::Access::WRITE_OK).is_ok()
}
