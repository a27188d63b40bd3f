//! A control group with a limit on memory, as a container has.

use anyhow::{Context as _, Result};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Number of groups that this process has created.
static GROUPS: AtomicUsize = AtomicUsize::new(0);

/// A control group below that of this process. It is removed when this is dropped.
pub struct Container {
    directory: PathBuf,
}

impl Container {
    /// Creates a group whose processes are killed beyond `limit_bytes`. Needs root.
    pub fn create(limit_bytes: u64) -> Result<Self> {
        let groups = std::fs::read_to_string("/proc/self/cgroup")?;
        let own = |prefix: &str| groups.lines().find_map(|line| Some(line.split_once(prefix)?.1.to_owned()));
        let (parent, limit_file) = match own(":memory:/") {
            Some(path) => (Path::new("/sys/fs/cgroup/memory").join(path), "memory.limit_in_bytes"),
            // In version 2 a group with processes cannot have groups with limits, so this one is a sibling.
            None => {
                let own = own("0::/").context("this host has no control groups for memory")?;
                (
                    Path::new("/sys/fs/cgroup").join(Path::new(&own).parent().unwrap_or(Path::new(""))),
                    "memory.max",
                )
            }
        };
        let number = GROUPS.fetch_add(1, Ordering::Relaxed);
        let container =
            Self { directory: parent.join(format!("trefoil-bench-{}-{number}", std::process::id())) };
        std::fs::create_dir(&container.directory)
            .and_then(|()| std::fs::write(container.directory.join(limit_file), limit_bytes.to_string()))
            .with_context(|| format!("cannot create {}; run this as root", container.directory.display()))?;
        Ok(container)
    }

    /// Command that runs `program` in the group.
    pub fn command(&self, program: &Path) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", r#"echo $$ >"$0/cgroup.procs" && exec "$@""#]).arg(&self.directory).arg(program);
        command
    }
}

impl Drop for Container {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir(&self.directory);
    }
}
