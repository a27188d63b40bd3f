//! A full disk of the write-ahead log.

use super::*;
use std::process::Command;
use std::time::{Duration, Instant};

/// Small file system in memory, unmounted when dropped.
struct SmallDisk(TempDir);

impl SmallDisk {
    /// Mounts the file system. Returns `None` if this process may not mount.
    fn mount(bytes: u32) -> Option<Self> {
        let dir = tempfile::tempdir().unwrap();
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", &format!("size={bytes}"), "tmpfs"]).arg(dir.path());
        mount.output().is_ok_and(|output| output.status.success()).then_some(Self(dir))
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let unmounted = Command::new("umount").arg("-l").arg(self.0.path()).status();
        assert!(unmounted.is_ok_and(|status| status.success()));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn a_full_log_is_emptied_and_accepts_rows_again() {
    let disk = SmallDisk::mount(2 << 20).expect("mounting a small disk needs root");
    let mut setup = TestSetup::new();
    setup.config.ingester.wal.dir = disk.0.path().join("wal").display().to_string();
    let store = setup.open().await;
    let text = noise(120_000);
    let mut accepted = Vec::new();
    let mut refusals = 0;
    let began = Instant::now();
    // Three times as much as the disk holds. Several clients retry all the time.
    while accepted.len() < 60 {
        let ts_ns = accepted.len() as i64;
        let rows = [(ts_ns, text.as_str())];
        let appends = ["a", "b"].map(|app| store.append(batch(app, &rows)));
        for (app, appended) in ["a", "b"].iter().zip(futures_util::future::join_all(appends).await) {
            match appended {
                Ok(_) => accepted.push((*app, ts_ns)),
                Err(error) => {
                    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
                    refusals += 1;
                    tokio::time::sleep(Duration::from_millis(2)).await;
                }
            }
        }
        assert!(began.elapsed() < Duration::from_secs(60), "{} rows accepted", accepted.len());
    }
    assert!(refusals > 0);
    let rows = rows_of(&runs(&store, selection(Direction::Forward)).await);
    for (app, ts_ns) in accepted {
        assert!(rows.iter().any(|row| row.0 == app && row.1 == ts_ns), "{app} {ts_ns}");
    }
    kill(store).await;
}
