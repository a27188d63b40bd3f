//! Replays recordings of real programs through the stages of an agent without configuration. The entries must equal the
//! programs' log calls. `tests/programs/README.md` says how those are known.

// Functions outside of tests may panic as well.
#![allow(clippy::unwrap_used)]

use base::Clock;
use model::Labels;
use serde_json::json;
use stages::entry::Entry;
use stages::{Flush, LineAge, Pipeline, StageContext};
use std::collections::BTreeMap;
use std::path::Path;

const RECORDINGS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/programs/recordings");
const SECOND_NS: i64 = 1_000_000_000;
const FLUSH_INTERVAL_NS: i64 = SECOND_NS / 4;
/// Time after the last write by which the stages must have released everything.
const REST_NS: i64 = 15 * SECOND_NS;
const OLD_AGE_NS: i64 = 3600 * SECOND_NS;

/// Programs whose entries differ from their log calls, with the forms in which they do.
const EXCEPTIONS: &[(&str, &[Form])] = &[
    // Its banner has a plain sentence as its second line.
    ("aiohttp", &[File, Docker, OldFile, OldDocker]),
    // Its development server starts with two calls of several plain sentences.
    ("django", &[File, Docker, OldFile, OldDocker]),
    // Its banner has two plain sentences.
    ("echo", &[File, Docker, OldFile, OldDocker]),
    // Its warning about proxies at the start has a plain sentence as its second line.
    ("gin", &[File, Docker, OldFile, OldDocker]),
];

/// How the output of a program reaches the agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    /// Both streams are appended to one watched file.
    File,
    /// Docker appends them to a watched file of JSON.
    Docker,
    /// The agent finds the complete file later. Its lines may have no time, or one of an unknown zone.
    OldFile,
    /// The agent finds Docker's complete file later.
    OldDocker,
}
use Form::{Docker, File, OldDocker, OldFile};

/// A write call: its time, its stream, the reason why it continues the stream's last log call, and its text.
type Write = (i64, String, Option<String>, String);
/// A log call or an entry, with its time.
type TimedText = (i64, String);

#[test]
fn entries_of_a_watched_file_equal_the_log_calls() {
    check(File);
}

#[test]
fn entries_of_a_running_container_equal_the_log_calls() {
    check(Docker);
}

#[test]
fn entries_of_an_old_file_equal_the_log_calls() {
    check(OldFile);
}

#[test]
fn entries_of_an_old_container_equal_the_log_calls() {
    check(OldDocker);
}

fn check(form: Form) {
    let recordings = recordings();
    assert!(recordings.len() >= 57, "{RECORDINGS} has only {} recordings", recordings.len());
    assert!(
        EXCEPTIONS.iter().all(|(name, _)| recordings.contains_key(*name)),
        "an exception has no recording"
    );
    let mut failures = Vec::new();
    for (name, writes) in &recordings {
        let found = differences(&log_calls(writes), replay(writes, form), form != OldFile);
        let is_exception = EXCEPTIONS.iter().any(|(known, forms)| known == name && forms.contains(&form));
        match (found.is_empty(), is_exception) {
            (true, true) => {
                failures.push(format!("{name} passes as {form:?}; remove it from the exceptions"));
            }
            (false, false) => failures.push(format!("{name} fails as {form:?}:\n  {}", found.join("\n  "))),
            _ => {}
        }
    }
    assert!(failures.is_empty(), "\n{}", failures.join("\n"));
}

fn recordings() -> BTreeMap<String, Vec<Write>> {
    let read = |path: &Path| {
        let text = std::fs::read_to_string(path).unwrap();
        let writes = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        (path.file_stem().unwrap().to_string_lossy().into_owned(), writes)
    };
    std::fs::read_dir(RECORDINGS).unwrap().map(|file| read(&file.unwrap().path())).collect()
}

fn log_calls(writes: &[Write]) -> Vec<TimedText> {
    let mut calls = Vec::<TimedText>::new();
    let mut last_of_stream = BTreeMap::new();
    for (time_ns, stream, continues, text) in writes {
        if continues.is_none() {
            last_of_stream.insert(stream, calls.len());
            calls.push((*time_ns, String::new()));
        }
        calls[last_of_stream[stream]].1.push_str(text);
    }
    calls
}

/// For each write, its time and the lines of the log file that it completes.
fn lines_of_writes(writes: &[Write], is_docker: bool) -> Vec<(i64, Vec<String>)> {
    let mut rests = BTreeMap::<&str, String>::new();
    let mut batches = Vec::new();
    for (time_ns, stream, _, text) in writes {
        let rest = rests.entry(if is_docker { stream } else { "" }).or_default();
        rest.push_str(text);
        let complete: String = rest.drain(..rest.rfind('\n').map_or(0, |at| at + 1)).collect();
        let time = jiff::Timestamp::from_nanosecond(i128::from(*time_ns)).unwrap();
        let record = |line| format!(r#"{{"log":{},"stream":"{stream}","time":"{time}"}}"#, json!(line));
        let lines = if is_docker {
            complete.split_inclusive('\n').map(record).collect()
        } else {
            complete.lines().map(str::to_owned).collect()
        };
        batches.push((*time_ns, lines));
    }
    batches
}

fn replay(writes: &[Write], form: Form) -> Vec<TimedText> {
    let is_docker = matches!(form, Docker | OldDocker);
    let age = if matches!(form, File | Docker) { LineAge::Live } else { LineAge::Old };
    let mut batches = lines_of_writes(writes, is_docker);
    batches.retain(|(_, lines)| !lines.is_empty());
    if age == LineAge::Old {
        batches =
            vec![(writes[0].0 + OLD_AGE_NS, batches.into_iter().flat_map(|(_, lines)| lines).collect())];
    }

    let clock = Clock::manual(batches[0].0);
    let context = StageContext { clock: clock.clone(), ..StageContext::new(logql::run::compile_predicate) };
    let job = if is_docker {
        json!({"docker_sd_configs": [{}], "find_times": true})
    } else {
        json!({"static_configs": [{"labels": {"__path__": "/var/log"}}], "find_times": true})
    };
    let mut pipeline = Pipeline::of_job(&serde_json::from_value(job).unwrap(), &context).unwrap();
    let labels = Labels::from_pairs([("job", "app")]);
    let mut entries = Vec::new();
    let mut offset = 0;
    let mut read_ns = 0;
    for (time_ns, lines) in batches {
        wait_until(time_ns, &clock, &mut pipeline, &mut entries);
        pipeline.learn(0, &lines.iter().map(String::as_str).collect::<Vec<_>>(), age);
        for line in lines {
            read_ns = time_ns.max(read_ns + 1);
            let next_offset = offset + line.len() as u64 + 1;
            pipeline.process(Entry { offset, ..Entry::new(read_ns, line, &labels) }, &mut entries);
            offset = next_offset;
        }
    }
    wait_until(clock.now_ns() + REST_NS, &clock, &mut pipeline, &mut entries);
    entries.into_iter().map(|entry| (entry.ts_ns, entry.line)).collect()
}

fn wait_until(time_ns: i64, clock: &Clock, pipeline: &mut Pipeline, entries: &mut Vec<Entry>) {
    while clock.now_ns() < time_ns {
        clock.advance(FLUSH_INTERVAL_NS.min(time_ns - clock.now_ns()));
        pipeline.flush(Flush::Idle(clock.now_ns()), entries);
    }
}

fn visible(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map(str::trim_end).filter(|line| !line.is_empty())
}

fn differences(calls: &[TimedText], mut entries: Vec<TimedText>, compares_times: bool) -> Vec<String> {
    let mut found = Vec::new();
    for (time_ns, text) in calls {
        let Some(at) = entries.iter().position(|(_, entry)| visible(entry).eq(visible(text))) else {
            found.push(format!("call without an entry: {text:?}"));
            continue;
        };
        let off_ns = entries.remove(at).0 - time_ns;
        if compares_times && off_ns.abs() > 60 * SECOND_NS {
            found.push(format!("time off by {} s: {text:?}", off_ns / SECOND_NS));
        }
    }
    found.extend(entries.iter().map(|(_, text)| format!("entry without a call: {text:?}")));
    found
}
