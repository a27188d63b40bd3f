//! Persists the list of agents across restarts, so that a silent agent stays listed.
//! `docs/internals/format/last-run.md` describes the file.

use base::unit::MS_NS;
use base::{Clock, Error, Result};
use cluster::checked_json;
use fleet::agents::{AgentRegistry, SavedAgent};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

const FILE: &str = "agent-list";
const MAGIC: &str = "trefoil-agent-list";

/// Longest and shortest time between two saves.
const INTERVAL_MAX: Duration = Duration::from_secs(60);
const INTERVAL_MIN: Duration = Duration::from_secs(1);

/// Restores `agents` from the data directory `data`, and saves them there from now on.
pub fn keep(data: &Path, agents: Arc<AgentRegistry>, clock: Clock) {
    let path = data.join(FILE);
    match read(&path) {
        Ok(saved) => agents.restore(saved),
        Err(error) => {
            tracing::warn!(%error, "the list of agents lacks those that were silent before this start")
        }
    }
    base::task::spawn_restarting("agent_list", move || {
        save_changes(path.clone(), agents.clone(), clock.clone())
    });
}

fn read(path: &Path) -> Result<Vec<SavedAgent>> {
    match std::fs::read(path) {
        Ok(bytes) => checked_json::decode(MAGIC, &path.display().to_string(), &bytes),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(Error::unavailable(format!("cannot read {}: {error}", path.display()))),
    }
}

async fn save_changes(path: PathBuf, agents: Arc<AgentRegistry>, clock: Clock) {
    // The task neither wakes nor writes until the first agent appears.
    agents.membership_changed().await;
    let mut written = None;
    loop {
        let all = agents.saved(clock.now_ns() / MS_NS);
        let path = path.clone();
        if written.as_ref() != Some(&all) {
            let write = move || base::replace_file(&path, &checked_json::encode(MAGIC, &all)?).map(|()| all);
            let failed = |error: &Error| tracing::warn!(%error, "cannot save the list of agents");
            written = base::task::run_blocking(write).await.inspect_err(failed).ok();
        }
        tokio::time::sleep(INTERVAL_MIN).await;
        let _ = tokio::time::timeout(INTERVAL_MAX, agents.membership_changed()).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_golden_list_is_read_and_written() {
        let golden = include_bytes!("agent_list/golden-1");
        let agents = AgentRegistry::new(quota::Quotas::default());
        agents.restore(checked_json::decode(MAGIC, FILE, golden).unwrap());
        assert_eq!(checked_json::encode(MAGIC, &agents.saved(0)).unwrap()[..], golden[..]);
    }
}
