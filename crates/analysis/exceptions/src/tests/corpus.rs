//! The recorded output of real programs, against the truth of each log call (`tests/programs/README.md`).

use crate::{Evidence, Exception, error_texts, may_be_crash};
use logline::Line;
use model::DETECTED_LEVEL;
use model::log_level::LogLevel;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::fs;

const PROGRAMS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/programs");

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Truth {
    level: String,
    status: Option<u16>,
    bug: String,
    exception: String,
    cause: String,
    crash: bool,
}

struct Call {
    program: String,
    text: String,
    truth: Truth,
}

impl Call {
    fn level(&self) -> Option<LogLevel> {
        Line::parse(self.text.as_bytes()).level()
    }

    fn exception(&self) -> Exception {
        Exception::of_log(&self.text, [(DETECTED_LEVEL, self.level().map_or("unknown", LogLevel::name))])
    }

    /// Decides as the scan for errors does.
    fn is_error(&self) -> bool {
        let needed = Evidence::needed_by(&self.text, self.level().map_or("unknown", LogLevel::name));
        let is_candidate = error_texts().any(|text| self.text.contains(text));
        self.level() >= Some(LogLevel::Error)
            || (is_candidate && needed.is_some_and(|needed| needed.is_given_by(&self.exception())))
    }
}

fn calls_of(program: &str) -> Vec<Call> {
    let read = |folder: &str| fs::read_to_string(format!("{PROGRAMS}/{folder}/{program}.jsonl")).unwrap();
    let mut texts = Vec::<String>::new();
    let mut last_of_stream = BTreeMap::new();
    for write in read("recordings").lines() {
        let write: serde_json::Value = serde_json::from_str(write).unwrap();
        let stream = write[1].to_string();
        if write[2].is_null() {
            last_of_stream.insert(stream.clone(), texts.len());
            texts.push(String::new());
        }
        texts[last_of_stream[&stream]].push_str(write[3].as_str().unwrap());
    }
    let truths: Vec<Truth> = read("truths").lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(texts.len(), truths.len(), "{program}");
    let call = |(text, truth): (String, Truth)| Call {
        program: program.to_owned(),
        text: text.trim_matches('\n').to_owned(),
        truth,
    };
    texts.into_iter().zip(truths).map(call).collect()
}

/// Fails with the first call of each program for which `fault` returns a text.
fn check(mut fault: impl FnMut(&Call) -> Option<String>) {
    let files =
        Vec::from_iter(fs::read_dir(format!("{PROGRAMS}/truths")).unwrap().map(|file| file.unwrap().path()));
    assert!(files.len() >= 40);
    let mut faults = Vec::new();
    for file in files {
        let calls = calls_of(file.file_stem().unwrap().to_str().unwrap());
        let describe = |call: &Call| {
            Some(format!("{}: {}\n{}", call.program, fault(call)?, crate::cut(&call.text, 300)))
        };
        faults.extend(calls.iter().find_map(describe));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n\n"));
}

#[test]
fn no_healthy_call_is_an_error() {
    check(|call| {
        let is_healthy = match &*call.truth.level {
            // The panic of this request has no label.
            "" if call.program == "gin" && call.text.contains("GET /crash ") => false,
            // In a bare message, a misleading word gives the level.
            "" => {
                call.truth.exception.is_empty() && !call.truth.crash && call.level() < Some(LogLevel::Error)
            }
            level => matches!(level, "info" | "warn"),
        };
        (is_healthy && call.truth.bug.is_empty() && call.is_error()).then(|| call.exception().title())
    });
}

#[test]
fn each_bug_and_each_call_at_an_error_level_is_an_error() {
    check(|call| {
        let is_expected = match &*call.truth.level {
            // The message of this bug has `level=debug`, and `console.error` writes no level of its own.
            "" if call.program == "node-console" && call.truth.bug == "invoice" => false,
            "" => !call.truth.bug.is_empty(),
            // Sidekiq logs a failed job as a warning, because it will try again.
            level => !matches!(level, "info" | "warn"),
        };
        (is_expected && !call.is_error()).then(|| format!("{:?}", call.level()))
    });
}

#[test]
fn each_exception_has_its_type_and_its_cause() {
    check(|call| {
        let found = call.exception();
        let cause = found.causes.last().map_or("", |cause| &cause.kind);
        let Truth { exception, bug, .. } = &call.truth;
        let is_right = if call.program == "spring-boot" && bug == "payment" {
            // Tomcat prints only the frames of the root cause.
            found.kind == call.truth.cause
        } else {
            // Only the causes of bugs are labelled.
            found.kind == *exception && (bug.is_empty() || cause == call.truth.cause)
        };
        // Puma names an exception in this sentence before the runtime reports it.
        let is_mention = call.text.starts_with("! Unable to load application");
        (!exception.is_empty() && !is_mention && !is_right).then(|| format!("{} from {cause}", found.kind))
    });
}

#[test]
fn only_the_end_of_a_process_is_a_crash() {
    check(|call| {
        let is_crash = may_be_crash(&call.text) && call.exception().is_crash();
        // MariaDB, Redis and the JVM report a signal without an exception, and Spring Boot logs its failed start like any error.
        let is_unrecognised = matches!(&*call.program, "mariadb" | "redis" | "tomcat" | "spring-boot");
        // Tornado ends with a traceback when someone stops it with Ctrl+C, which is no fault.
        let is_stopped = call.truth.exception == "KeyboardInterrupt";
        (is_crash != (call.truth.crash && !is_unrecognised && !is_stopped))
            .then(|| format!("{:?}", call.truth))
    });
}

#[test]
fn different_bugs_are_different_groups() {
    let mut bugs = BTreeMap::new();
    check(|call| {
        let bug = Some(&call.truth.bug).filter(|bug| !bug.is_empty())?;
        let known =
            bugs.entry((call.program.clone(), call.exception().fingerprint())).or_insert_with(|| bug.clone());
        (known != bug).then(|| format!("{bug} is in the group of {known}"))
    });
}

#[test]
fn one_bug_is_one_group() {
    let mut groups = BTreeMap::new();
    check(|call| {
        let Truth { bug, status, crash, .. } = Some(&call.truth).filter(|truth| !truth.bug.is_empty())?;
        // A crash has other callers than the caught exception, and Gin's access log has no frames.
        let form = format!("{} {bug} {crash} {status:?}", call.program);
        let fingerprint = call.exception().fingerprint();
        (*groups.entry(form).or_insert(fingerprint) != fingerprint).then(|| call.exception().title())
    });
}

#[test]
fn titles_have_no_header() {
    check(|call| {
        let title = call.is_error().then(|| call.exception().title())?;
        title.starts_with(|c: char| c.is_ascii_digit() || "[{*".contains(c)).then_some(title)
    });
}
