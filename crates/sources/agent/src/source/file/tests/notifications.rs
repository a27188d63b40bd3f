//! Followers whose regular check never comes, or whose notifications fail.

use super::super::folder_watch::FolderWatch;
use super::super::schedule::Schedule;
use super::super::watch::{Inboxes, Notifier, StartWatcher, start_inotify};
use super::*;
use notify::event::Flag;
use notify::{Event, EventKind, NullWatcher};
use rand::{RngExt as _, SeedableRng as _};
use std::fs;
use std::os::unix::fs::symlink;

/// Longer than any test.
const NEVER: Duration = Duration::from_secs(3600);
const WITHOUT_CHECKS: FileTimes = FileTimes { search: NEVER, ..TIMES };

/// Accepts every folder and sends nothing, like a network file system.
const SILENT: StartWatcher = |_| Ok(Some(Box::new(NullWatcher)));

impl Logs {
    fn follow(&mut self, pattern: &str, times: FileTimes, notifier: Arc<Notifier>) {
        let config = serde_json::json!({"static_configs": [{"labels": {"__path__": self.path(pattern)}}]});
        let config: LogSourceConfig = serde_json::from_value(config).unwrap();
        let stages: Vec<serde_json::Value> = config::yaml::from_str(&self.stages).unwrap();
        let pipeline = Pipeline::parse(&stages, &StageContext::default()).unwrap();
        let job = Arc::new(Job::new("test", pipeline, Importance::Normal, &self.context));
        let (stopping, stop) = Stop::new();
        let runtime = tokio::runtime::Handle::current();
        let follow = move || {
            let mut follower = FileFollower::new(&config, times, job).unwrap();
            follower.schedule = Schedule::with_notifier(times, notifier);
            runtime.block_on(follower.run(stop));
        };
        self.running = Some((stopping, std::thread::spawn(follow)));
    }

    async fn write_and_expect(&mut self, name: &str, line: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        self.append(name, format!("{line}\n"));
        assert_eq!(self.lines(1).await, [line], "{name}");
    }
}

/// Lets the searches pass that follow a change, so that they cannot find the next one.
async fn come_to_rest() {
    tokio::time::sleep(Duration::from_millis(2300)).await;
}

fn watch_log(log: &Path, notifier: Arc<Notifier>, busy_time: Duration) -> FolderWatch {
    let mut watch = FolderWatch::new(notifier, busy_time);
    renew(&mut watch, log);
    watch
}

fn renew(watch: &mut FolderWatch, log: &Path) -> Vec<PathBuf> {
    watch.note_search();
    watch.watch(log.parent().map(Path::to_owned).into_iter(), std::iter::once(log)).logs
}

async fn wait_for_notification(watch: &FolderWatch) {
    tokio::time::timeout(Duration::from_secs(90), watch.changed()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn any_changes_are_noticed_without_checks() {
    let runs = (0..4).map(|seed| async move {
        let mut logs = Logs::new();
        let mut random = rand::rngs::StdRng::seed_from_u64(seed);
        logs.follow("later/*/logs/*.log", WITHOUT_CHECKS, Notifier::of_process());
        for step in 0..12 {
            let folder = format!("later/{}", random.random_range(0..2));
            let name = format!("{folder}/logs/{}.log", random.random_range(0..2));
            // The file or folder may not exist yet.
            let _ = match random.random_range(0..8) {
                0 => fs::rename(logs.path(&name), logs.path(&format!("{name}.{step}"))),
                1 => fs::remove_file(logs.path(&name)),
                2 => fs::remove_dir_all(logs.path(&folder)),
                3 => fs::remove_dir_all(logs.path("later")),
                _ => Ok(()),
            };
            logs.write_and_expect(&name, &format!("step {step} of seed {seed}")).await;
        }
        logs.stop().await;
    });
    futures_util::future::join_all(runs).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn links_into_other_folders_are_followed_without_checks() {
    let mut logs = Logs::new();
    for folder in ["containers", "pods", "docker"] {
        fs::create_dir(logs.path(folder)).unwrap();
    }
    logs.append("docker/a-json.log", "first\n");
    symlink(logs.path("docker/a-json.log"), logs.path("pods/0.log")).unwrap();
    symlink("../pods/0.log", logs.path("containers/a.log")).unwrap();
    logs.follow("containers/*.log", WITHOUT_CHECKS, Notifier::of_process());
    assert_eq!(logs.lines(1).await, ["first"]);
    come_to_rest().await;
    logs.write_and_expect("docker/a-json.log", "behind two links").await;

    symlink("../later/b-json.log", logs.path("pods/new")).unwrap();
    fs::rename(logs.path("pods/new"), logs.path("pods/0.log")).unwrap();
    come_to_rest().await;
    logs.write_and_expect("later/b-json.log", "a target in a new folder").await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn held_lines_are_released_without_checks() {
    let mut logs = Logs::new();
    logs.stages = "[{multiline: {firstline: '^begin', max_wait_time: 300ms}}]".to_owned();
    logs.append("a.log", "");
    logs.follow("*.log", WITHOUT_CHECKS, Notifier::of_process());
    come_to_rest().await;
    logs.write_and_expect("a.log", "begin\n more").await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_rests_until_lost_notifications_are_reported() {
    static INBOXES: std::sync::OnceLock<Inboxes> = std::sync::OnceLock::new();
    let notifier = Notifier::new(|inboxes| SILENT(INBOXES.get_or_init(|| inboxes).clone()));
    let mut logs = Logs::new();
    logs.append("a.log", "first\n");
    logs.follow("*.log", WITHOUT_CHECKS, notifier);
    assert_eq!(logs.lines(1).await, ["first"]);
    // On a loaded host, a look that is still to come may find a line. A follower that polls finds all of them.
    let mut found = 0;
    loop {
        come_to_rest().await;
        logs.append("a.log", format!("line {found}\n"));
        if tokio::time::timeout(Duration::from_secs(1), logs.lines(1)).await.is_err() {
            break;
        }
        found += 1;
        assert!(found < 5, "the log is polled");
    }
    INBOXES.get().unwrap().deliver(Ok(Event::new(EventKind::Other).set_flag(Flag::Rescan)));
    assert_eq!(logs.lines(1).await, [format!("line {found}")]);
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn logs_are_polled_if_nothing_can_be_watched() {
    let mut logs = Logs::new();
    logs.append("a.log", "");
    logs.follow(
        "*.log",
        WITHOUT_CHECKS,
        Notifier::new(|_| Err(notify::Error::generic("too many instances"))),
    );
    come_to_rest().await;
    logs.write_and_expect("a.log", "in a known file").await;
    logs.write_and_expect("b.log", "in a new file").await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_that_changes_in_silence_is_polled_from_then_on() {
    const CHECK: Duration = Duration::from_secs(4);
    let mut logs = Logs::new();
    logs.append("a.log", "");
    logs.follow("*.log", FileTimes { search: CHECK, ..TIMES }, Notifier::new(SILENT));
    come_to_rest().await;
    // With one line for each check, these would take 160 seconds.
    let start = Instant::now();
    for number in 0..40 {
        logs.write_and_expect("a.log", &format!("line {number}")).await;
        assert!(start.elapsed() < 20 * CHECK);
    }
    logs.stop().await;
}

#[test]
fn a_folder_that_changes_in_silence_is_polled_from_then_on() {
    let dir = tempfile::tempdir().unwrap();
    let log = dir.path().join("a.log");
    let mut watch = watch_log(&log, Notifier::new(SILENT), NEVER);
    renew(&mut watch, &log);
    assert!(!watch.check_watched().has_new_names && !watch.is_polled(&log));
    let change = |seconds| {
        File::open(dir.path())
            .unwrap()
            .set_modified(std::time::UNIX_EPOCH + Duration::from_secs(seconds))
            .unwrap();
    };
    change(1);
    assert!(!watch.has_polled_changed());
    assert!(watch.check_watched().has_new_names);
    renew(&mut watch, &log);
    assert!(watch.is_polled(&log) && !watch.has_polled_changed());
    change(2);
    assert!(watch.has_polled_changed());
}

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
async fn writes_are_notified_to_each_job_and_reads_are_not() {
    let dir = tempfile::tempdir().unwrap();
    let notifier = Notifier::new(start_inotify);
    let log = dir.path().join("a.log");
    let other = dir.path().join("a.log.0");
    fs::write(&log, "a line\n").unwrap();
    let mut other = File::create(other).unwrap();
    let ended = watch_log(&log, notifier.clone(), NEVER);
    let mut watch = watch_log(&log, notifier, NEVER);
    drop(ended);
    fs::read(&log).unwrap();
    assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 2);
    // Notifications keep their order, so those of the reads would come first.
    other.write_all(b"grown\n").unwrap();
    wait_for_notification(&watch).await;
    let news = watch.take_news();
    assert!(news.has_other_writes && !news.has_new_names && news.logs.is_empty(), "{news:?}");
}

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
async fn a_busy_folder_is_polled_for_a_while() {
    let dir = tempfile::tempdir().unwrap();
    let log = dir.path().join("a.log");
    let mut files = [&log, &dir.path().join("b.log")].map(|path| File::create(path).unwrap());
    let mut watch = watch_log(&log, Notifier::new(start_inotify), Duration::ZERO);
    for round in 0.. {
        assert!(round < 1000, "every write wakes the agent");
        // The kernel merges equal notifications that follow each other.
        (0..100).for_each(|line| files[line % 2].write_all(b"a line\n").unwrap());
        wait_for_notification(&watch).await;
        watch.take_news();
        if watch.is_polled(&log) {
            break;
        }
    }
    // This drops a notification that was delivered while the watch ended.
    watch.take_news();
    files[0].write_all(b"unseen\n").unwrap();
    assert!(tokio::time::timeout(Duration::from_millis(200), watch.changed()).await.is_err());
    assert_eq!(renew(&mut watch, &log), [log.as_path()], "it may have changed unseen");
    assert!(!watch.is_polled(&log));
    files[0].write_all(b"seen\n").unwrap();
    wait_for_notification(&watch).await;
}
