use super::*;
use crate::ci::steps::CHECK;
use crate::testing::Folder;
use std::io::Read;
use std::time::Duration;

fn start(folder: &Folder, script: &str, timeout_seconds: u64) -> Job {
    let step = Step { name: "step", command: "sh -c", timeout_seconds, ..CHECK };
    Job::start(&Task { step, args: vec![script.to_owned()] }, &folder.0, None).unwrap()
}

fn wait(job: &mut Job) -> StepResult {
    loop {
        if let Some(result) = job.poll().unwrap() {
            return result;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_step_has_its_status_its_output_and_the_cpu_time_of_its_children() {
    let folder = Folder::empty();
    let mut job =
        start(&folder, "(i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done); echo a; echo b >&2", 600);
    let result = wait(&mut job);
    assert_eq!((result.outcome, job.titled_log().as_str()), (Outcome::Passed, "-- the log of step\na\nb\n"));
    assert!(result.cpu_seconds > 0.005, "{}", result.cpu_seconds);
    assert_eq!(wait(&mut start(&folder, "exit 3", 600)).outcome, Outcome::Failed);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_step_that_hangs_is_ended_even_if_it_ignores_the_request() {
    let folder = Folder::empty();
    let result = wait(&mut start(&folder, "trap '' TERM; sleep 120", 1));
    assert!(result.outcome == Outcome::TimedOut && result.wall_seconds < 100.0);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn processes_that_a_step_leaves_behind_are_ended() {
    let folder = Folder::empty();
    let pipe = folder.0.join("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let mut job = start(&folder, &format!("exec >'{}'; (sleep 120; echo alive) &", pipe.display()), 600);
    let mut reader = File::open(&pipe).unwrap();
    let mut text = String::new();
    assert_eq!(wait(&mut job).outcome, Outcome::Passed);
    drop(job);
    reader.read_to_string(&mut text).unwrap();
    assert_eq!(text, "");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_failed_test_is_announced_once() {
    let folder = Folder::empty();
    let mut job = start(&folder, "echo 'PASS a'; echo 'FAIL b'", 600);
    wait(&mut job);
    assert_eq!(job.new_failures(), ["step reports: FAIL b"]);
    assert!(job.new_failures().is_empty());
}
