mod accounts;
mod history;
mod lines;
mod loggers;
mod notifications;
mod rotation;
mod schemes;
mod take_over;

use super::position::FilePosition;
use super::*;
use crate::outbox::{Content, Importance, Outbox, OutboxReader};
use crate::source::job::JobContext;
use crate::source::stop::Stop;
use crate::stage::{Pipeline, StageContext};
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt;
use tokio::sync::watch;

/// A folder with logs, and an outbox that nobody empties.
struct Logs {
    dir: tempfile::TempDir,
    outbox: Arc<Outbox>,
    reader: OutboxReader,
    context: JobContext,
    stages: String,
    starts_at_end: bool,
    /// Whether the job behaves as at the limit of open files.
    closes_files: bool,
    /// Time after which a last line without a line break is sent; `None` for never.
    rest: Option<Duration>,
    search: Duration,
    running: Option<(watch::Sender<bool>, std::thread::JoinHandle<()>)>,
}

/// Longest wait for something that must happen.
const WAIT: Duration = Duration::from_secs(15);
const TIMES: FileTimes = FileTimes {
    poll_min: Duration::from_millis(1),
    poll_max: Duration::from_millis(2),
    search: Duration::from_millis(2),
};

impl Logs {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("logs")).unwrap();
        let context = JobContext::for_test(&dir.path().join("outbox"));
        let outbox = context.outbox.clone();
        let reader = context.outbox.reader("test");
        Self {
            dir,
            outbox,
            reader,
            context,
            stages: "[]".to_owned(),
            starts_at_end: false,
            closes_files: false,
            rest: None,
            search: TIMES.search,
            running: None,
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join("logs").join(name)
    }

    fn append(&self, name: &str, text: impl AsRef<[u8]>) {
        let mut file = std::fs::OpenOptions::new().create(true).append(true).open(self.path(name)).unwrap();
        file.write_all(text.as_ref()).unwrap();
    }

    /// Starts to follow the files that `pattern` names.
    fn start(&mut self, pattern: &str) {
        self.start_job(serde_json::json!({
            "static_configs": [{"labels": {"job": "test", "__path__": self.path(pattern)}}],
            "start_at_end": self.starts_at_end,
        }));
    }

    fn start_job(&mut self, config: serde_json::Value) {
        let config: LogSourceConfig = serde_json::from_value(config).unwrap();
        let stages: Vec<serde_json::Value> = config::yaml::from_str(&self.stages).unwrap();
        let pipeline = Pipeline::parse(&stages, &StageContext::default()).unwrap();
        let job = Arc::new(Job::new("test", pipeline, Importance::Normal, &self.context));
        let (stopping, stop) = Stop::new();
        let runtime = tokio::runtime::Handle::current();
        let number_max = if self.closes_files { 0 } else { u64::MAX };
        let rest = self.rest.unwrap_or(Duration::MAX);
        let times = FileTimes { search: self.search, ..TIMES };
        let follow = move || {
            let mut follower = FileFollower::new(&config, times, job).unwrap();
            follower.descriptors.number_max = number_max;
            follower.line_rules.rest = rest;
            runtime.block_on(follower.run(stop));
        };
        self.running = Some((stopping, std::thread::spawn(follow)));
    }

    async fn stop(&mut self) {
        let (stopping, thread) = self.running.take().unwrap();
        stopping.send_replace(true);
        tokio::task::spawn_blocking(move || thread.join().unwrap()).await.unwrap();
        self.context.intake.store(Delivery::default()).await;
    }

    /// Waits for `count` further lines and returns them.
    async fn lines(&mut self, count: usize) -> Vec<String> {
        self.rows(count).await.into_iter().map(|(_, _, line)| line).collect()
    }

    /// Waits for `count` further lines and returns them with the names of their files and their times.
    async fn rows(&mut self, count: usize) -> Vec<(String, i64, String)> {
        let mut lines = Vec::new();
        let deadline = Instant::now() + WAIT;
        while lines.len() < count {
            assert!(Instant::now() < deadline, "only {lines:?}");
            match self.next_rows() {
                Some(rows) => lines.extend(rows),
                None => tokio::time::sleep(Duration::from_millis(5)).await,
            }
        }
        lines
    }

    /// The further lines that the outbox has now.
    fn rows_so_far(&mut self) -> Vec<(String, i64, String)> {
        std::iter::from_fn(|| self.next_rows()).flatten().collect()
    }

    fn next_rows(&mut self) -> Option<Vec<(String, i64, String)>> {
        let mut lines = Vec::new();
        for part in self.reader.next_record().unwrap()?.parts {
            let Content::Lines(batch) = part.content else { continue };
            for stream in batch.streams() {
                let labels = stream.labels.to_string();
                let name = labels.rsplit('/').next().unwrap().split('"').next().unwrap();
                lines.extend(
                    stream.rows().map(|row| {
                        (name.to_owned(), row.ts_ns, String::from_utf8(row.body.to_vec()).unwrap())
                    }),
                );
            }
        }
        Some(lines)
    }

    /// Asserts that no further line comes.
    async fn expect_silence(&mut self) {
        tokio::time::sleep(Duration::from_millis(300)).await;
        while let Some(record) = self.reader.next_record().unwrap() {
            assert!(record.parts.is_empty(), "{record:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn growth_renaming_and_cutting_are_followed() {
    let mut logs = Logs::new();
    logs.append("a.log", "one\ntwo\nhal");
    logs.start("*.log");
    assert_eq!(logs.lines(2).await, ["one", "two"], "a line without line break waits");
    logs.append("a.log", "f\r\n");
    assert_eq!(logs.lines(1).await, ["half"]);

    logs.append("a.log", "before\n");
    std::fs::rename(logs.path("a.log"), logs.path("a.log.1")).unwrap();
    logs.append("a.log.1", "late\n");
    logs.append("a.log", "after\n");
    assert_eq!(logs.lines(3).await, ["before", "late", "after"]);

    std::fs::copy(logs.path("a.log"), logs.path("a.log.2")).unwrap();
    std::fs::write(logs.path("a.log"), "").unwrap();
    logs.append("a.log", "cut\n");
    assert_eq!(logs.lines(1).await, ["cut"]);
    logs.expect_silence().await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn text_that_was_rotated_away_meanwhile_is_found() {
    let mut logs = Logs::new();
    logs.append("a.log", "first line of the oldest file\n1\n");
    logs.start("a.log");
    logs.lines(2).await;
    logs.stop().await;
    logs.append("a.log", "2\n3\n");
    // Two rotations, the first with compression.
    let text = std::fs::read(logs.path("a.log")).unwrap();
    std::fs::write(logs.path("a.log.2.zst"), zstd::encode_all(&text[..], 1).unwrap()).unwrap();
    std::fs::remove_file(logs.path("a.log")).unwrap();
    std::thread::sleep(Duration::from_millis(20));
    logs.append("a.log.1", "4\n5\n");
    logs.append("a.log", "6\n");
    logs.start("a.log");
    assert_eq!(logs.lines(5).await, ["2", "3", "4", "5", "6"]);
    logs.stop().await;
    logs.start("*");
    logs.expect_silence().await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_late_writer_and_a_wrong_time_of_a_file_lose_nothing() {
    let mut logs = Logs::new();
    let expect = async |logs: &mut Logs, lines: &[&str]| {
        logs.start("a.log");
        assert_eq!(logs.lines(lines.len()).await, lines);
        logs.stop().await;
    };
    let rotate = |logs: &Logs, name: &str, line: &str| {
        std::fs::rename(logs.path("a.log"), logs.path(name)).unwrap();
        logs.append("a.log", line);
    };
    logs.append("a.log", "1\n");
    expect(&mut logs, &["1"]).await;
    rotate(&logs, "a.log.3", "2\n");
    let future = std::time::SystemTime::now() + Duration::from_secs(3600);
    File::open(logs.path("a.log")).unwrap().set_modified(future).unwrap();
    expect(&mut logs, &["2"]).await;
    logs.append("a.log.3", "3\n");
    expect(&mut logs, &["3"]).await;
    logs.append("a.log", "4\n");
    rotate(&logs, "a.log.2", "5\n");
    rotate(&logs, "a.log.1", "6\n");
    expect(&mut logs, &["4", "5", "6"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_that_was_copied_and_cut_meanwhile_loses_nothing() {
    let mut logs = Logs::new();
    logs.append("a.log", "a line that is long enough\n1\n");
    logs.start("a.log");
    logs.lines(2).await;
    logs.stop().await;
    logs.append("a.log", "2\n");
    std::fs::copy(logs.path("a.log"), logs.path("a.log.1")).unwrap();
    std::fs::write(logs.path("a.log"), "3\n").unwrap();
    logs.start("*.log*");
    assert_eq!(logs.lines(2).await, ["2", "3"]);
    logs.expect_silence().await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_copy_of_a_log_that_is_not_cut_yet_is_left_out() {
    let mut logs = Logs::new();
    logs.append("a.log", "a line that is long enough\n1\n");
    logs.start("a.log");
    logs.lines(2).await;
    logs.stop().await;
    // Renamed, and then copied, before the agent has seen the new file.
    logs.append("a.log", "2\n");
    std::fs::rename(logs.path("a.log"), logs.path("a.log.2")).unwrap();
    logs.append("a.log", "3\n4\n");
    // Short texts are told apart by their times.
    std::thread::sleep(Duration::from_millis(20));
    std::fs::copy(logs.path("a.log"), logs.path("a.log.1")).unwrap();
    logs.start("a.log");
    assert_eq!(logs.lines(3).await, ["2", "3", "4"]);
    logs.expect_silence().await;
    std::fs::write(logs.path("a.log"), "").unwrap();
    logs.append("a.log", "5\n");
    assert_eq!(logs.lines(1).await, ["5"]);
    logs.stop().await;
    logs.start("a.log");
    logs.expect_silence().await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_that_was_read_is_known_after_a_restart() {
    let mut logs = Logs::new();
    logs.append("a.log", "one\ntwo\n");
    logs.start("a.log");
    logs.lines(2).await;
    logs.stop().await;
    logs.append("a.log", "three\n");
    std::fs::copy(logs.path("a.log"), logs.path("a.log.1")).unwrap();
    std::fs::write(logs.path("a.log"), "").unwrap();
    logs.start("a.log");
    assert_eq!(logs.lines(1).await, ["three"]);
    logs.stop().await;
    // The copy is compressed, and the log is copied and cut again.
    let text = std::fs::read(logs.path("a.log.1")).unwrap();
    std::fs::write(logs.path("a.log.2.zst"), zstd::encode_all(&text[..], 1).unwrap()).unwrap();
    std::fs::remove_file(logs.path("a.log.1")).unwrap();
    logs.append("a.log", "four\n");
    std::fs::copy(logs.path("a.log"), logs.path("a.log.1")).unwrap();
    std::fs::write(logs.path("a.log"), "").unwrap();
    logs.append("a.log", "five\n");
    logs.start("a.log");
    assert_eq!(logs.lines(2).await, ["four", "five"]);
    logs.expect_silence().await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn equal_short_files_are_each_read_once() {
    let mut logs = Logs::new();
    logs.append("a.log", "done\n");
    logs.start("a.log");
    assert_eq!(logs.lines(1).await, ["done"]);
    logs.stop().await;
    // Two further runs of the program, each with a rotation and the compression of the former file.
    let packed = zstd::encode_all(&b"done\n"[..], 1).unwrap();
    for number in [3, 2] {
        std::fs::write(logs.path(&format!("a.log.{number}.zst")), &packed).unwrap();
    }
    std::fs::remove_file(logs.path("a.log")).unwrap();
    std::thread::sleep(Duration::from_millis(20));
    logs.append("a.log.1", "done\n");
    std::thread::sleep(Duration::from_millis(20));
    logs.append("a.log", "done\nnew\n");
    logs.start("a.log");
    assert_eq!(logs.lines(4).await, ["done", "done", "done", "new"]);
    logs.expect_silence().await;
    logs.stop().await;
    logs.start("a.log");
    logs.expect_silence().await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn logs_that_are_rotated_faster_than_they_are_looked_at_lose_nothing() {
    const ROTATIONS: usize = 40;
    let mut logs = Logs::new();
    logs.append("old.log", "old\n");
    logs.start("*.log");
    assert_eq!(logs.lines(1).await, ["old"]);
    for name in ["a.log", "b.log"] {
        // The first file is gone before the log is found.
        for rotation in 0..ROTATIONS {
            for number in (1..rotation).rev() {
                let from = logs.path(&format!("{name}.{number}"));
                std::fs::rename(from, logs.path(&format!("{name}.{}", number + 1))).unwrap();
            }
            if rotation > 0 {
                std::fs::rename(logs.path(name), logs.path(&format!("{name}.1"))).unwrap();
            }
            logs.append(name, format!("{name} {rotation}\n"));
        }
        let expected: Vec<String> = (0..ROTATIONS).map(|rotation| format!("{name} {rotation}")).collect();
        assert_eq!(logs.lines(ROTATIONS).await, expected);
    }
    logs.expect_silence().await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rotated_files_of_a_new_log_are_read_since_its_job_exists() {
    const HOUR: Duration = Duration::from_secs(3600);
    let mut logs = Logs::new();
    let write_old = |logs: &Logs, name: &str, text: &str| {
        logs.append(name, text);
        let file = File::options().append(true).open(logs.path(name)).unwrap();
        file.set_modified(std::time::SystemTime::now() - HOUR).unwrap();
    };
    write_old(&logs, "a.log.1", "older than the job\n");
    logs.append("a.log", "1\n");
    logs.start("a.log");
    assert_eq!(logs.lines(1).await, ["1"]);
    logs.stop().await;

    // Another job was started two hours ago, and killed before it had seen the log.
    logs.start("b.log");
    logs.stop().await;
    let (key, since_ns) = logs.outbox.positions("search|").into_iter().next().unwrap();
    let earlier_ns = since_ns.parse::<i64>().unwrap() - 2 * HOUR.as_nanos() as i64;
    let positions = vec![(key, earlier_ns.to_string())];
    logs.context.intake.store(Delivery { positions, ..Delivery::default() }).await;
    write_old(&logs, "b.log.1", "2\n");
    logs.append("b.log", "3\n");
    logs.start("b.log");
    assert_eq!(logs.lines(2).await, ["2", "3"]);
    logs.expect_silence().await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a file system with creation times"]
async fn changed_settings_skip_no_lines_of_new_files() {
    let mut logs = Logs::new();
    logs.starts_at_end = true;
    logs.append("a.log", "old\n");
    logs.append("other.log", "old\n");
    File::open(logs.path("a.log"))
        .unwrap()
        .metadata()
        .unwrap()
        .created()
        .expect("this file system does not tell when files were created");
    logs.start("[ab].log");
    wait_for_source(&logs, |_, _| true).await;
    logs.expect_silence().await;
    logs.append("a.log", "1\n");
    assert_eq!(logs.lines(1).await, ["1"]);
    logs.stop().await;
    // Written while the agent gets other settings, and at least one step of the times of files later.
    std::thread::sleep(Duration::from_millis(20));
    logs.append("b.log", "2\n");
    logs.start("*.log");
    assert_eq!(logs.lines(1).await, ["2"]);
    logs.expect_silence().await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_that_a_stage_keeps_are_read_again() {
    let mut logs = Logs::new();
    logs.stages = "[{multiline: {firstline: '^[0-9]', max_wait_time: 1h}}]".to_owned();
    logs.append("a.log", "1\n a\n2\n b\n");
    logs.start("a.log");
    assert_eq!(logs.lines(1).await, ["1\n a"]);
    logs.stop().await;
    logs.append("a.log", " c\n3\n");
    logs.start("a.log");
    assert_eq!(logs.lines(1).await, ["2\n b\n c"]);
    logs.stop().await;
    assert!(logs.outbox.bytes() > 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn encodings_and_long_lines_are_read() {
    let mut logs = Logs::new();
    let wide: Vec<u8> = "\u{feff}grün\r\nrot\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    logs.append("a.log", wide);
    logs.start("a.log");
    assert_eq!(logs.lines(2).await, ["grün", "rot"]);
    logs.stop().await;
    logs.append("b.log", b"gr\xfcn ist die Farbe der B\xe4ume\n");
    logs.start("b.log");
    assert_eq!(logs.lines(1).await, ["grün ist die Farbe der Bäume"]);
    logs.stop().await;
    let long = "ü".repeat(300_000);
    logs.append("c.log", format!("{long}\nshort\n"));
    logs.start("c.log");
    let lines = logs.lines(4).await;
    assert_eq!((lines[..lines.len() - 1].concat(), lines.last().unwrap().as_str()), (long, "short"));
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn utf16_without_a_mark_is_read_only_with_the_setting() {
    let mut logs = Logs::new();
    logs.append("a.log", "grün\r\nrot\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>());
    logs.start("*.log");
    let deadline = Instant::now() + WAIT;
    while logs.context.sources.unread().is_empty() {
        assert!(Instant::now() < deadline, "the status lists no unread file");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    assert!(logs.context.sources.unread()["test"].files[0].reason.contains("`encoding: utf-16le`"));
    assert!(logs.context.sources.unmatched().is_empty(), "the file exists");
    logs.stop().await;
    assert!(logs.rows_so_far().is_empty());
    let groups = serde_json::json!([{"labels": {"__path__": logs.path("*.log")}}]);
    logs.start_job(serde_json::json!({"static_configs": groups, "encoding": "utf-16le"}));
    assert_eq!(logs.lines(2).await, ["grün", "rot"]);
    logs.stop().await;
}

#[test]
fn a_mark_counts_in_a_file_that_was_opened_empty() {
    // The line break of UTF-16BE is a zero and the byte that `decoded` appends.
    assert_eq!(decoded(&[b"\xfe\xff\0o\0k\0"], None), ["ok"]);
}

/// Reads a file that grows by one of `lines` at a time.
fn decoded(lines: &[&[u8]], encoding: Option<Encoding>) -> Vec<String> {
    let mut file = tempfile::tempfile().unwrap();
    let mut reader = FileReader::plain(file.try_clone().unwrap(), 0, encoding).unwrap();
    let mut buffer = ReadBuffer::default();
    let mut found = Vec::new();
    let mut state = FileLines::new(LineRules::new(0), &reader);
    for line in lines {
        file.write_all(line).unwrap();
        file.write_all(b"\n").unwrap();
        let Chunk::Text(text) = reader.read(&mut buffer).unwrap() else { panic!("the file only grows") };
        let taken = state.take(Path::new("a.log"), &mut reader, &text, false, 0).unwrap();
        found.extend(taken.lines.into_iter().map(|(_, line)| line));
    }
    found
}

#[test]
fn a_stray_byte_does_not_change_later_utf8() {
    let lines = decoded(&[b"GET /\xff\xfe", "Jürgen, 5 €".as_bytes(), b"Gr\xc3\xbc\xc3\x9fe \xff"], None);
    assert_eq!(lines[1..], ["Jürgen, 5 €", "Grüße \u{fffd}"]);
    let lines = decoded(&[b"gr\xfcn ist die Farbe der B\xe4ume", "Jürgen".as_bytes(), b"gr\xfcn"], None);
    assert_eq!(lines, ["grün ist die Farbe der Bäume", "Jürgen", "grün"]);
    assert_eq!(decoded(&[b"gr\xfcn"], Some("utf-8".parse().unwrap())), ["gr\u{fffd}n"]);
}

#[test]
fn a_character_that_the_container_runtime_has_cut_is_whole() {
    let text = "aü€𝄞z";
    for cut in 1..text.len() {
        let (start, end) = text.as_bytes().split_at(cut);
        let first = [b"2026-01-01T00:00:00Z stdout P ".as_slice(), start].concat();
        let last = [b"2026-01-01T00:00:00Z stdout F ".as_slice(), end].concat();
        let lines =
            decoded(&[first.as_slice(), b"2026-01-01T00:00:00Z stderr F other", last.as_slice()], None);
        let texts: Vec<&str> = lines.iter().map(|line| line.splitn(4, ' ').last().unwrap()).collect();
        assert_eq!((format!("{}{}", texts[0], texts[2]).as_str(), texts[1]), (text, "other"), "cut at {cut}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn archives_that_are_found_empty_are_no_logs() {
    let mut logs = Logs::new();
    let text = b"a line that is long enough\n1\n";
    logs.append("a.log", text);
    logs.start("*.log*");
    logs.lines(2).await;
    // The second is no archive by its name.
    for name in ["a.log.1.zst", "a.log.1.packed"] {
        logs.append(name, "");
        std::thread::sleep(Duration::from_millis(50));
        logs.append(name, zstd::encode_all(&text[..], 1).unwrap());
        logs.expect_silence().await;
    }
    logs.append("a.log", "2\n");
    assert_eq!(logs.lines(1).await, ["2"]);
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a user who cannot read every file"]
async fn a_file_that_may_not_be_read_shows_in_the_status() {
    let mut logs = Logs::new();
    logs.append("a.log", "1\n");
    let allow = |logs: &Logs, mode: u32| {
        std::fs::set_permissions(logs.path("a.log"), PermissionsExt::from_mode(mode)).unwrap();
    };
    allow(&logs, 0);
    assert!(File::open(logs.path("a.log")).is_err(), "this user may read everything");
    logs.start("*.log");
    wait_for_source(&logs, |_, error| error.contains("denied")).await;
    allow(&logs, 0o644);
    assert_eq!(logs.lines(1).await, ["1"]);
    wait_for_source(&logs, |_, error| error.is_empty()).await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn links_to_docker_logs_are_reported_while_they_dangle_and_followed_through_rotation() {
    let mut logs = Logs::new();
    logs.stages = "[{cri: {docker_fallback: true}}]".to_owned();
    let line = |text: &str| format!("{}\n", serde_json::json!({"log": format!("{text}\n")}));
    std::os::unix::fs::symlink(logs.path("docker/c-json.log"), logs.path("0.log")).unwrap();
    logs.start("*.log");
    wait_for_source(&logs, |_, error| error.contains("docker/c-json.log, which does not exist")).await;
    std::fs::create_dir(logs.path("docker")).unwrap();
    logs.append("docker/c-json.log", line("1"));
    assert_eq!(logs.lines(1).await, ["1"]);
    logs.stop().await;
    logs.append("docker/c-json.log", line("2"));
    std::fs::rename(logs.path("docker/c-json.log"), logs.path("docker/c-json.log.1")).unwrap();
    logs.append("docker/c-json.log", line("3"));
    logs.start("*.log");
    assert_eq!(logs.lines(2).await, ["2", "3"]);
    logs.append("1.log", format!("2024-05-01T10:00:00Z stdout F {}", line("own")));
    assert_eq!(logs.lines(1).await, [line("own").trim()], "the JSON of an application stays");
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_file_of_a_pod_is_read_although_it_is_removed_before_its_labels_come() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, axum::Router::new().fallback(|| async { "{}" })).await });
    let mut logs = Logs::new();
    std::fs::create_dir_all(logs.path("shop_job_u1/app")).unwrap();
    logs.append("shop_job_u1/app/0.log", "1\n");
    logs.start_job(
        serde_json::json!({"kubernetes_sd_configs": [{"api_server": url, "directory": logs.path("")}]}),
    );
    wait_for_source(&logs, |lag_bytes, _| lag_bytes == Some(2)).await;
    logs.expect_silence().await;
    std::fs::remove_dir_all(logs.path("shop_job_u1")).unwrap();
    assert_eq!(logs.lines(1).await, ["1"]);
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_see_the_labels_of_deleted_pods_whose_files_are_removed() {
    use serde_json::json;
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let (changes, served) = watch::channel(String::new());
    let app = axum::Router::new().fallback(move |uri: axum::http::Uri| {
        let text = if uri.to_string().contains("watch=") { served.borrow().clone() } else { "{}".to_owned() };
        std::future::ready(text)
    });
    tokio::spawn(async { axum::serve(listener, app).await });
    let mut logs = Logs::new();
    let mut events = Vec::new();
    for name in ["public", "secret"] {
        std::fs::create_dir_all(logs.path(&format!("pods/shop_{name}_u1/app"))).unwrap();
        logs.append(&format!("pods/shop_{name}_u1/app/0.log"), format!("{name}\n"));
        let metadata = json!({"namespace": "shop", "name": name, "uid": "u1", "labels": {"app": name}});
        let pod = json!({"metadata": metadata, "spec": {"containers": [{"name": "app"}]}});
        events.extend(["ADDED", "DELETED"].map(|kind| format!("{}\n", json!({"type": kind, "object": pod}))));
    }
    logs.start_job(json!({
        "kubernetes_sd_configs": [{"api_server": url, "directory": logs.path("pods")}],
        "relabel_configs": [{"source_labels": ["__meta_kubernetes_pod_label_app"], "regex": "secret", "action": "drop"}],
    }));
    wait_for_source(&logs, |lag_bytes, _| lag_bytes == Some(7)).await;
    logs.expect_silence().await;
    std::fs::remove_dir_all(logs.path("pods")).unwrap();
    changes.send_replace(events.concat());
    assert_eq!(logs.lines(1).await, ["public"]);
    logs.expect_silence().await;
    logs.stop().await;
}

/// Waits for a source whose lag and error pass `test`.
async fn wait_for_source(logs: &Logs, test: impl Fn(Option<u64>, &str) -> bool) {
    let deadline = Instant::now() + WAIT;
    while !logs
        .context
        .sources
        .all()
        .into_iter()
        .any(|source| test(source.lag_bytes, &source.error.unwrap_or_default()))
    {
        assert!(Instant::now() < deadline, "no source has the expected status");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

#[test]
fn a_spacing_mark_is_stored_as_two_numbers() {
    let spacing = Some(logfile::SpacingMark { newest_ns: 100, free_offset_ns: 7 });
    let position = FilePosition { spacing, ..FilePosition::new(Path::new("a"), 0, b"", b"", 0) };
    let stored = serde_json::to_value(&position).unwrap();
    assert_eq!(stored["spacing"], serde_json::json!([100, 7]));
    assert_eq!(serde_json::from_value::<FilePosition>(stored).unwrap(), position);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pattern_is_in_the_status_until_it_matches() {
    let mut logs = Logs::new();
    logs.append("a.log", "1\n");
    let groups = ["a.log", "b*.log"].map(|name| serde_json::json!({"labels": {"__path__": logs.path(name)}}));
    logs.start_job(serde_json::json!({"static_configs": groups}));
    logs.lines(1).await;
    assert_eq!(logs.context.sources.unmatched()["test"], [logs.path("b*.log").display().to_string()].into());
    logs.append("b1.log", "2\n");
    logs.lines(1).await;
    assert!(logs.context.sources.unmatched().is_empty());
    logs.stop().await;
}
