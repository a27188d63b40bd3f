//! Laws over generated logs, whose log calls are known, and examples of times.

use crate::decisions::SourceDecisions;
use crate::entry::Entry;
use crate::{Flush, LineAge, Pipeline, StageContext};
use base::Clock;
use base::unit::{HOUR_NS, MINUTE_NS, SECOND_NS};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use model::Labels;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use std::sync::Arc;

/// 2026-12-20T10:00:00Z
const START_NS: i64 = 1_797_760_800 * SECOND_NS;
const MS_NS: i64 = SECOND_NS / 1000;

/// Log calls of common programs. `%…` is the time of the call, and `MESSAGE` the place of a message.
const TIMED_CALLS: &[&str] = &[
    "[%F %T %z] [7] [INFO] MESSAGE",
    "%F %T,123 WARNING [orders] MESSAGE",
    "127.0.0.1 - - [%d/%b/%Y:%T %z] \"GET /orders HTTP/1.1\" 200 15 \"-\" \"MESSAGE\"",
    "{\"level\":30,\"time\":%s000,\"msg\":\"MESSAGE\"}",
    "level=info time=%FT%T%:z msg=\"MESSAGE\"",
    "1:M %d %b %Y %T.123 * MESSAGE",
    "%T.123 [main] INFO shop.Cart -- MESSAGE",
    "%b %d %T web-1 cron[7]: MESSAGE",
    "%F %T ERROR MESSAGE\njava.lang.IllegalStateException: no stock\nfor this cart\n\tat a.B.c(B.java:1)\nCaused by: a.Gone\n\t... 3 more",
    "%FT%T%:z\tERROR\tshop/main.go:9\tMESSAGE\nmain.(*Cart).add\n\t/srv/main.go:9\nruntime.main\n\t/go/proc.go:283",
    "%b %d, %Y %-I:%M:%S %p org.shop.Cart add\nSEVERE: MESSAGE\njava.lang.Error\n\tat a.B.c(B.java:7)",
    "%F %T.123 [9] ERROR:  MESSAGE\n%F %T.123 [9] DETAIL:  Key (id)=(1) exists.\n%F %T.123 [9] STATEMENT:  insert\n\tinto orders",
];
const UNTIMED_CALLS: &[&str] = &[
    "INFO:root:order MESSAGE",
    "ERROR:root:payment MESSAGE",
    "INFO:     127.0.0.1:38610 - \"GET /products HTTP/1.1\" 200 MESSAGE",
    " INFO shop: order MESSAGE",
    "order MESSAGE",
    "GET /orders 200 MESSAGE",
    "{\"level\":\"info\",\"message\":\"login\",\"createdAt\":\"MESSAGE\"}",
    "cart MESSAGE {\n  id: 7,\n  since: 2024-03-01T00:00:00.000Z\n}",
    "ERROR:    Exception in MESSAGE\nTraceback (most recent call last):\n  File \"a.py\", line 3, in f\n    g()\nKeyError: 7\n\n\
     During handling of the above exception, another exception occurred:\n\nTraceback (most recent call last):\n  \
     File \"a.py\", line 5, in f\n    raise OutOfStock()\nshop.OutOfStock: 7",
    "panic: order MESSAGE\n\ngoroutine 1 [running]:\nmain.add({0x1, 0x2}, 0x3)\n\t/srv/main.go:3 +0x4b\nexit status 2",
    "/srv/a.js:2\nstart()\n^\n\nTypeError: MESSAGE\n    at /srv/a.js:2:1\n\nNode.js v20.20.2",
    "Exception in thread \"main\" a.Gone: MESSAGE\n\tat a.B.c(B.java:1)",
];
/// Texts in messages that can be read as times.
const DATES: &[&str] = &[
    "2024-03-01 00:00:00",
    "2024-03-01T10:00:00.000Z",
    "since 2026-12-20 08:00:00",
    "1709251200",
    "00:03:12",
    "[01/Mar/2024:10:00:00 +0000]",
    "time=2024-03-01T10:00:00Z",
];

#[derive(Clone, Debug)]
struct Call {
    form: &'static str,
    message: &'static str,
    ts_ns: i64,
}

impl Call {
    fn text(&self) -> String {
        self.text_at(self.ts_ns)
    }

    /// The text of a program whose clock shows `ts_ns`.
    fn text_at(&self, ts_ns: i64) -> String {
        let time = Timestamp::from_nanosecond(ts_ns.into()).unwrap().to_zoned_datetime(TimeZone::system());
        time.strftime(self.form).to_string().replace("MESSAGE", self.message)
    }
}

fn calls() -> impl Strategy<Value = Vec<Call>> {
    let forms = prop::collection::vec(select([TIMED_CALLS, UNTIMED_CALLS].concat()), 1..5);
    let steps = prop::collection::vec((any::<Index>(), select(vec![1, 1, 300, 1500, 90_000])), 1..25);
    (forms, steps).prop_map(|(forms, steps)| {
        let mut ts_ns = START_NS;
        let call = |(form, pause_ms): (Index, i64)| {
            ts_ns += pause_ms * MS_NS;
            Call { form: forms[form.index(forms.len())], message: "placed", ts_ns }
        };
        steps.into_iter().map(call).collect()
    })
}

/// The stages of a job with `find_times`, and the entries that have left them.
struct Reader {
    clock: Clock,
    pipeline: Pipeline,
    offset: u64,
    entries: Vec<Entry>,
}

impl Reader {
    fn new(job: &str) -> Self {
        let context = StageContext { clock: Clock::manual(START_NS), ..StageContext::default() };
        let config = config::yaml::from_str(&format!("find_times: true\n{job}")).unwrap();
        let pipeline = Pipeline::of_job(&config, &context).unwrap();
        Self { clock: context.clock, pipeline, offset: 0, entries: Vec::new() }
    }

    fn of_file() -> Self {
        Self::new("static_configs: [{}]")
    }

    fn of_container() -> Self {
        Self::new("pipeline_stages: [{cri: {}}]")
    }

    fn read(&mut self, now_ns: i64, text: &str, age: LineAge) {
        self.clock.advance(now_ns - self.clock.now_ns());
        self.pipeline.flush(Flush::Idle(now_ns), &mut self.entries);
        let lines: Vec<&str> = text.lines().collect();
        self.pipeline.learn(1, &lines, age);
        for line in lines {
            let entry = Entry::new(now_ns, line.to_owned(), &Labels::default());
            self.pipeline.process(Entry { source: 1, offset: self.offset, ..entry }, &mut self.entries);
            self.offset += 1;
        }
    }

    fn finish(mut self) -> Vec<(i64, String)> {
        self.pipeline.flush(Flush::Source(1), &mut self.entries);
        self.entries.into_iter().map(|entry| (entry.ts_ns, entry.line)).collect()
    }
}

/// The entries of texts that are appended to a file at their times.
fn read_live(texts: impl IntoIterator<Item = (i64, String)>) -> Vec<(i64, String)> {
    let mut reader = Reader::of_file();
    texts.into_iter().for_each(|(ts_ns, text)| reader.read(ts_ns, &text, LineAge::Live));
    reader.finish()
}

fn written(calls: &[Call]) -> Vec<(i64, String)> {
    calls.iter().map(|call| (call.ts_ns, call.text())).collect()
}

fn texts(entries: &[(i64, String)]) -> Vec<&str> {
    entries.iter().map(|(_, text)| text.as_str()).collect()
}

fn cri(ts_ns: i64, stream: &str, line: &str) -> String {
    format!("{} {stream} F {line}\n", Timestamp::from_nanosecond(ts_ns.into()).unwrap())
}

proptest! {
    #[test]
    fn live_entries_are_the_log_calls_in_any_zone(calls in calls(), half_hours in -24..=28_i64) {
        // A time with a zone is right wherever it was written.
        let mut written = written(&calls);
        for (call, (ts_ns, text)) in calls.iter().zip(&mut written) {
            let has_zone = ["%z", "%:z", "%s"].iter().any(|zone| call.form.contains(zone));
            *text = call.text_at(*ts_ns + if has_zone { 0 } else { half_hours * HOUR_NS / 2 });
        }
        let found = read_live(written.clone());
        prop_assert_eq!(texts(&found), texts(&written));
        for ((found_ns, text), (ts_ns, _)) in found.iter().zip(&written) {
            prop_assert!(found_ns.abs_diff(*ts_ns) <= SECOND_NS as u64, "{text}");
        }
    }

    #[test]
    fn the_entries_of_an_old_file_are_the_log_calls(calls in calls()) {
        let written = written(&calls);
        let mut reader = Reader::of_file();
        reader.read(START_NS + 2 * HOUR_NS, &texts(&written).join("\n"), LineAge::Old);
        let found = reader.finish();
        prop_assert_eq!(texts(&found), texts(&written));
        for (call, (found_ns, text)) in calls.iter().zip(&found) {
            let is_certain = TIMED_CALLS.contains(&call.form) && !["1:M", "%T"].iter().any(|start| call.form.starts_with(start));
            prop_assert!(!is_certain || found_ns.abs_diff(call.ts_ns) <= SECOND_NS as u64, "{text}");
        }
    }

    #[test]
    fn an_inserted_timed_line_changes_no_other_entry(
        calls in calls(),
        at in any::<Index>(),
        form in select(&TIMED_CALLS[..8]),
        age_ns in select(vec![0, 40 * MINUTE_NS, 100 * 24 * HOUR_NS, -HOUR_NS]),
    ) {
        let mut changed = written(&calls);
        let at = at.index(calls.len());
        let ts_ns = calls[at].ts_ns;
        changed.insert(at, (ts_ns, Call { form, message: "inserted", ts_ns }.text_at(ts_ns - age_ns)));
        let mut found = read_live(changed);
        found.retain(|(_, text)| !text.contains("inserted"));
        prop_assert_eq!(found, read_live(written(&calls)));
    }

    #[test]
    fn dates_in_messages_change_no_time(mut calls in calls(), date in select(DATES), every in 1..6_usize) {
        let times = |calls: &[Call]| Vec::from_iter(read_live(written(calls)).into_iter().map(|(ts_ns, _)| ts_ns));
        let before = times(&calls);
        calls.iter_mut().step_by(every).for_each(|call| call.message = date);
        prop_assert_eq!(times(&calls), before);
    }

    #[test]
    fn a_container_keeps_its_calls_and_times(calls in calls()) {
        let written = written(&calls);
        let mut reader = Reader::of_container();
        let lines = written.iter().flat_map(|(ts_ns, text)| text.lines().map(|line| cri(*ts_ns, "stderr", line)));
        reader.read(START_NS + 2 * HOUR_NS, &lines.collect::<String>(), LineAge::Old);
        prop_assert_eq!(reader.finish(), written);
    }

    #[test]
    fn lines_that_were_stamped_seconds_apart_are_never_joined(calls in calls()) {
        let written = written(&calls);
        let mut reader = Reader::of_container();
        let lines: Vec<&str> = written.iter().flat_map(|(_, text)| text.lines()).filter(|line| !line.is_empty()).collect();
        let stamped = (0..).zip(&lines).map(|(at, line)| cri(START_NS + at * 2 * SECOND_NS, "stdout", line));
        reader.read(START_NS + HOUR_NS, &stamped.collect::<String>(), LineAge::Old);
        let found = reader.finish();
        prop_assert_eq!(texts(&found), lines);
    }

    /// A restart reads the file again from the first held line, so no released entry may have a line behind that.
    #[test]
    fn standard_output_splits_no_trace(calls in calls(), every in 1..4_usize) {
        let mut errors = written(&calls);
        let mut reader = Reader::of_container();
        errors.retain(|(_, text)| text.contains(['\t', '^']) || text.contains("Traceback"));
        errors.retain(|(_, text)| !text.contains("SEVERE"));
        let lines = errors.iter().flat_map(|(ts_ns, text)| text.lines().map(move |line| (*ts_ns, line)));
        for (at, (ts_ns, line)) in lines.enumerate() {
            let request = if at % every == 0 { cri(ts_ns, "stdout", "GET /orders 200") } else { String::new() };
            reader.read(START_NS, &(cri(ts_ns, "stderr", line) + &request), LineAge::Live);
            let released_lines: u64 = reader.entries.iter().map(|entry| entry.line.lines().count() as u64).sum();
            prop_assert_eq!(reader.pipeline.kept_from(1).unwrap_or(reader.offset), released_lines);
        }
        let mut found = reader.finish();
        found.retain(|(_, text)| text != "GET /orders 200");
        prop_assert_eq!(found, errors);
    }
}

fn lines_of_entries(text: &str) -> Vec<usize> {
    read_live([(START_NS, text.to_owned())]).iter().map(|(_, text)| text.lines().count()).collect()
}

#[test]
fn a_trace_stays_with_an_error_line_but_not_with_an_ordinary_one() {
    let python = "Traceback (most recent call last):\n  File \"a.py\", line 1, in <module>\nKeyError: 1";
    let node = "TypeError: x\n    at /srv/a.js:2:1\n    at /srv/a.js:3:1";
    for (first, trace, expected) in [
        ("ERROR:root:payment", python, &[4][..]),
        ("Internal Server Error: /orders", python, &[4]),
        ("2026-12-20 10:00:00 payment", python, &[4]),
        ("2026-12-20 10:00:00 INFO no error", python, &[1, 3]),
        ("listening", python, &[1, 3]),
        ("2026-12-20T10:00:00Z error: payment", node, &[4]),
        ("GET /error 500", node, &[1, 3]),
    ] {
        assert_eq!(lines_of_entries(&format!("{first}\n{trace}")), expected, "{first}");
    }
    assert_eq!(lines_of_entries(&format!("ERROR:root:payment\n{python}\n{python}\n{node}")), [4, 3, 3]);
}

#[test]
fn blank_lines_are_no_entries() {
    let mut reader = Reader::of_file();
    let decisions = Arc::<SourceDecisions>::default();
    reader.pipeline.decide_for(decisions.clone());
    reader.read(START_NS, "\n{\"a\":1}\n\n{\"a\":2}\n \nINFO x\n\n", LineAge::Live);
    assert_eq!((decisions.left_out.get(), decisions.joined.get()), (3, 1));
    assert_eq!(texts(&reader.finish()), ["{\"a\":1}", "{\"a\":2}", "INFO x"]);
}

/// The age in minutes of each entry of `text`, and their time format.
fn ages(text: &str, age: LineAge) -> (Vec<i64>, Option<String>) {
    let mut reader = Reader::of_file();
    let decisions = Arc::<SourceDecisions>::default();
    reader.pipeline.decide_for(decisions.clone());
    reader.read(START_NS, text, age);
    (
        reader.finish().iter().map(|(ts_ns, _)| (START_NS - ts_ns) / MINUTE_NS).collect(),
        decisions.time_format(),
    )
}

#[test]
fn only_an_old_file_is_searched_for_times_and_hands_them_on() {
    let timed = "2026-12-20T09:00:00Z a\n2026-12-20T09:10:00Z b\npanic: c";
    let exotic = "job a of node-7 at rack 4 | 2026-12-20T09:00:00Z\njob b of node-7 at rack 4 | 2026-12-20T09:10:00Z\nc";
    let mostly_untimed = "2026-12-20T09:00:00Z booting\nINFO:root:a\nINFO:root:b";
    let mentions = "INFO:root:since 2026-12-20T09:00:00Z\nINFO:root:since 2026-12-20T09:10:00Z\nINFO:root:c";
    for (text, old, live) in [
        (timed, [60, 50, 50], [60, 50, 0]),
        (exotic, [60, 50, 0], [0; 3]),
        (mostly_untimed, [60, 0, 0], [60, 0, 0]),
        (mentions, [0; 3], [0; 3]),
    ] {
        assert_eq!([ages(text, LineAge::Old).0, ages(text, LineAge::Live).0], [old, live], "{text}");
    }
}

#[test]
fn a_log_that_is_copied_into_place_keeps_its_times() {
    // Some of these ages equal the difference between two zones.
    let call = Call { form: "%F %T a", message: "", ts_ns: START_NS };
    let expected: Vec<i64> = (0..200).rev().collect();
    let lines = expected.iter().map(|minutes| call.text_at(START_NS - minutes * MINUTE_NS) + "\n");
    assert_eq!(ages(&lines.collect::<String>(), LineAge::Live).0, expected);
}

#[test]
fn the_decisions_name_the_origin_of_times() {
    let zoneless = |age_ns| Call { form: "%F %T a", message: "", ts_ns: START_NS - age_ns }.text();
    for (text, expected) in [
        ("a".to_owned(), "time of reading"),
        (zoneless(0) + "\nb", "date and time at the start"),
        (zoneless(2 * HOUR_NS), "time of reading; the log is 2h behind"),
        (zoneless(-HOUR_NS), "time of reading; the log is 1h ahead"),
        ("{\"time\":1797760800000}".to_owned(), "Unix time in JSON"),
    ] {
        assert_eq!(ages(&text, LineAge::Live).1.as_deref(), Some(expected));
    }
}
