//! A law over the histories of folders in which real loggers write: each line is read once, or its file is listed with a reason, wherever
//! the job stops and starts. `TREFOIL_FOLDER_SEEDS=FIRST..END` chooses other seeds.

use super::loggers::{Program, Scheme};
use super::*;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use std::time::SystemTime;

impl Logs {
    /// The names of the files that the status lists as unread, with the reasons.
    fn unread(&self) -> BTreeMap<String, String> {
        let files = self.context.sources.unread().remove("test").unwrap_or_default().files;
        files
            .into_iter()
            .map(|file| (file.path.rsplit('/').next().unwrap().to_owned(), file.reason))
            .collect()
    }

    /// Adds lines to `found` until `missing` finds nothing.
    async fn read_until(
        &mut self,
        found: &mut Vec<String>,
        missing: impl Fn(&Self, &[String]) -> Vec<String>,
    ) {
        let deadline = Instant::now() + WAIT;
        loop {
            found.extend(self.rows_so_far().into_iter().map(|(_, _, line)| line));
            let missing = missing(self, found);
            if missing.is_empty() {
                return;
            }
            assert!(Instant::now() < deadline, "missing: {missing:?}; listed: {:?}", self.unread());
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    async fn wait_for_unread(&mut self, expected: &[(&str, &str)]) {
        let differs = |logs: &Self, found: &[String]| {
            assert_eq!(found, [""; 0]);
            let listed = logs.unread();
            let is_listed =
                |(name, word): &(&str, &str)| listed.get(*name).is_some_and(|why| why.contains(word));
            let is_same = listed.len() == expected.len() && expected.iter().all(is_listed);
            Vec::from_iter((!is_same).then(|| format!("{expected:?}")))
        };
        self.read_until(&mut Vec::new(), differs).await;
    }
}

/// The lines that are neither `found` nor in a listed file. Being listed is enough only if the job names fewer files than the folder has.
fn unaccounted(logs: &Logs, programs: &[Program], pattern: &str, found: &[String]) -> Vec<String> {
    let found: HashSet<_> = found.iter().collect();
    let listed = logs.unread();
    let is_excused = |file: &String| pattern == "*.log" && listed.contains_key(file);
    let lines = programs.iter().flat_map(|program| &program.files_of_lines);
    let missing = lines.filter(|(line, file)| !found.contains(line) && !is_excused(file));
    let by_file: BTreeMap<_, _> = missing.map(|(line, file)| (file, line)).collect();
    by_file.into_iter().map(|(file, line)| format!("{line} in {file}")).collect()
}

async fn check_folder(seed: u64) {
    let mut logs = Logs::new();
    let mut random = StdRng::seed_from_u64(seed);
    let schemes = [seed, random.random()].map(|number| Scheme::choose(number, &mut random));
    let writes_other_names =
        |scheme: &Scheme| matches!(scheme, Scheme::JavaLogging { .. } | Scheme::OwnNames);
    let patterns =
        if schemes.iter().any(writes_other_names) { &["", "", "*"][..] } else { &["", "", "*", "*.log"] };
    let pattern = *patterns.choose(&mut random).unwrap();
    logs.closes_files = random.random_bool(0.25);
    // Logs may notice a rotation before the next search, or after it.
    logs.search = Duration::from_millis(*[2, 100].choose(&mut random).unwrap());
    print!(
        "seed {seed}: {schemes:?} in {pattern:?}, {:?}, closes files: {}:",
        logs.search, logs.closes_files
    );
    let start = |at: usize| Program::start(&logs.path(""), ["api", "shop"][at], schemes[at]);
    let mut programs = [start(0), start(1)];
    let mut found = Vec::new();
    for program in &mut programs {
        program.write(2);
    }
    logs.start(pattern);
    logs.read_until(&mut found, |logs, found| unaccounted(logs, &programs, pattern, found)).await;
    for _ in 0..16 {
        if random.random_bool(0.25) {
            print!(" {}", if logs.running.is_some() { "stop" } else { "start" });
            if logs.running.is_some() { logs.stop().await } else { logs.start(pattern) }
        }
        let at = random.random_range(0..2);
        if random.random_bool(0.6) {
            print!(" rotate");
            programs[at].rotate();
        }
        print!(" {at}:{}", programs[at].files_of_lines.len());
        programs[at].write(*[1, 3, 50].choose(&mut random).unwrap());
    }
    println!();
    // A restart must add nothing. Repeated lines would come before the further ones.
    for further_lines in 0..3 {
        if logs.running.is_none() {
            logs.start(pattern);
        }
        for program in programs.iter_mut().filter(|_| further_lines > 0) {
            program.write(1);
        }
        logs.read_until(&mut found, |logs, found| unaccounted(logs, &programs, pattern, found)).await;
        logs.stop().await;
    }
    found.extend(logs.rows_so_far().into_iter().map(|(_, _, line)| line));
    let mut unsent: HashSet<_> = programs.iter().flat_map(|program| program.files_of_lines.keys()).collect();
    found.retain(|line| !unsent.remove(line));
    assert_eq!(found, [""; 0], "seed {seed} has repeated or damaged lines");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_line_in_a_folder_is_read_once_or_listed() {
    let seeds = std::env::var("TREFOIL_FOLDER_SEEDS").unwrap_or("0..21".to_owned());
    let (first, end) = seeds.split_once("..").unwrap();
    for seed in first.parse().unwrap()..end.parse().unwrap() {
        check_folder(seed).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_file_of_a_folder_that_is_not_read_has_a_reason() {
    let mut logs = Logs::new();
    for name in [".hidden.log", "secret.log", "secret.log.1", "a.log.1", "java.log.0", "a.log"] {
        logs.append(name, format!("{name}\n"));
    }
    logs.append("a.log.2.gz", schemes::gzip(b"packed\n"));
    logs.append("program", b"\x7fELF\x02\x01\x01\0");
    for name in ["a.log.1", "a.log.2.gz", "java.log.0"] {
        logs.set_modified(name, SystemTime::now() - Duration::from_secs(3600));
    }
    let labels = serde_json::json!({"__path__": logs.path(""), "__path_exclude__": logs.path("secret.log")});
    logs.start_job(serde_json::json!({"static_configs": [{"labels": labels}]}));
    assert_eq!(logs.lines(1).await, ["a.log"]);
    let reasons = [
        ("java.log.0", "rotated"),
        (".hidden.log", "hidden"),
        ("a.log.1", "rotated"),
        ("a.log.2.gz", "compressed"),
        ("program", "not a text"),
        ("secret.log", "excluded"),
        ("secret.log.1", "excluded"),
    ];
    logs.wait_for_unread(&reasons).await;
    logs.append("secret.log.1", "more\n");
    logs.append("java.log.0", "more\n");
    let rows: Vec<_> =
        logs.rows(2).await.into_iter().map(|(name, _, line)| format!("{name}: {line}")).collect();
    assert_eq!(rows, ["java.log.0: java.log.0", "java.log.0: more"]);
    logs.wait_for_unread(&reasons[1..]).await;
    logs.stop().await;
}

fn job_with_exclusion(logs: &Logs, pattern: &str, exclude: &str) -> serde_json::Value {
    let labels = serde_json::json!({"__path__": logs.path(pattern), "__path_exclude__": logs.path(exclude)});
    serde_json::json!({"static_configs": [{"labels": labels}]})
}

#[tokio::test(flavor = "multi_thread")]
async fn an_excluded_file_is_not_read_as_a_rotation() {
    for (pattern, name, is_listed) in
        [("*.log", "a_2022-09-09.log", true), ("", "a.log.1", true), ("a.log", "a.log.1", false)]
    {
        let mut logs = Logs::new();
        logs.append(name, "excluded\n");
        logs.set_modified(name, SystemTime::now() - Duration::from_secs(1));
        logs.append("a.log", "wanted\n");
        logs.start_job(job_with_exclusion(&logs, pattern, name));
        assert_eq!(logs.lines(1).await, ["wanted"], "{pattern}");
        if is_listed {
            logs.wait_for_unread(&[(name, "excluded")]).await;
        }
        logs.expect_silence().await;
        logs.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_excluded_file_is_read_only_as_the_rest_of_its_log() {
    let mut logs = Logs::new();
    logs.append("a.log.2", "an old line that is excluded\n".repeat(100));
    logs.set_modified("a.log.2", SystemTime::now() - Duration::from_secs(3600));
    logs.append("a.log", "1\n");
    let job = job_with_exclusion(&logs, "a.log*", "a.log.*");
    logs.start_job(job.clone());
    assert_eq!(logs.lines(1).await, ["1"]);
    logs.stop().await;
    logs.append("a.log.2", "excluded\n");
    logs.append("a.log", "2\n");
    logs.rename("a.log", "a.log.1");
    logs.append("a.log", "3\n");
    logs.start_job(job);
    assert_eq!(logs.lines(2).await, ["2", "3"]);
    logs.expect_silence().await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_live_file_that_the_pattern_does_not_name_is_listed() {
    let mut logs = Logs::new();
    logs.append("a.log", "1\n");
    logs.start("*.log");
    logs.lines(1).await;
    logs.append("a.log.1", "2\n");
    logs.wait_for_unread(&[("a.log.1", "no pattern")]).await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_that_begins_like_another_is_listed_until_it_differs() {
    let mut logs = Logs::new();
    logs.append("out.log", "listening\nready\n");
    logs.start("*.log");
    logs.lines(2).await;
    logs.append("out-1.log", "listening\n");
    logs.wait_for_unread(&[("out-1.log", "copy")]).await;
    logs.append("out-1.log", "ready\nGET /\n");
    assert_eq!(logs.lines(3).await, ["listening", "ready", "GET /"]);
    logs.wait_for_unread(&[]).await;
    logs.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_numbered_file_that_grows_below_a_log_of_the_same_name_is_read() {
    let mut logs = Logs::new();
    std::fs::create_dir(logs.path("java")).unwrap();
    logs.append("a.log", "1\n");
    logs.append("java/a.log.0", "2\n");
    logs.start("");
    assert_eq!(logs.lines(1).await, ["1"]);
    logs.wait_for_unread(&[("a.log.0", "rotated")]).await;
    logs.append("java/a.log.0", "3\n");
    assert_eq!(logs.lines(2).await, ["2", "3"]);
    logs.stop().await;
}
