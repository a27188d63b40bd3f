use super::*;
use jiff::tz::TimeZone;

fn settings() -> TimeSettings {
    let latest: jiff::Timestamp = "2026-12-20T12:00:00Z".parse().unwrap();
    TimeSettings {
        zone: TimeZone::UTC,
        order: None,
        first_year: None,
        latest_ns: latest.as_nanosecond() as i64,
    }
}

/// Entries of `text` as `time text`.
fn entries(text: &str) -> Vec<String> {
    entries_in("UTC", text)
}

/// Entries of a file on a host in `zone`.
fn entries_in(zone: &str, text: &str) -> Vec<String> {
    let settings = TimeSettings { zone: TimeZone::get(zone).unwrap(), ..settings() };
    let log = || LogText {
        name: "test".into(),
        modified_ns: None,
        lines: LineReader::new("test", Box::new(text.as_bytes())),
    };
    let mut reader = EntryReader::new(log(), &settings, false, || Some(survey(log().lines))).unwrap();
    let mut entries = Vec::new();
    let mut entry = Entry::default();
    while reader.next(&mut entry).unwrap() {
        let time = jiff::Timestamp::from_nanosecond(i128::from(entry.ts_ns)).unwrap();
        entries.push(format!("{time} {}", String::from_utf8_lossy(&entry.text)));
    }
    entries
}

#[test]
fn stack_traces_belong_to_their_line() {
    let text = "\
2026-12-20 10:00:00 INFO start
2026-12-20 10:00:01 ERROR payment failed
java.lang.IllegalStateException: no connection
\tat org.example.Shop.pay(Shop.java:12)
\t... 12 more

Caused by: java.net.ConnectException: refused
2026-12-20 10:00:02 WARNING next
Traceback (most recent call last):
  File \"shop.py\", line 3, in <module>
ValueError: bad

2026-12-20 10:00:03 INFO end
";
    let entries = entries(text);
    assert_eq!(entries.len(), 4, "{entries:#?}");
    assert!(
        entries[1].starts_with("2026-12-20T10:00:01Z 2026-12-20 10:00:01 ERROR payment failed\njava.lang")
    );
    assert!(entries[1].ends_with("12 more\n\nCaused by: java.net.ConnectException: refused"));
    assert!(entries[2].ends_with("WARNING next\nTraceback (most recent call last):\n  File \"shop.py\", line 3, in <module>\nValueError: bad"));
}

#[test]
fn frequent_lines_without_a_time_stand_alone() {
    let text = "banner\nready\n10:00:00 a\none\ntwo\nthree\n10:00:05 b\nfour\n  more of four\nfive\n";
    let expected = [
        "2026-12-20T10:00:00Z banner",
        "2026-12-20T10:00:00Z ready",
        "2026-12-20T10:00:00Z 10:00:00 a",
        "2026-12-20T10:00:00Z one",
        "2026-12-20T10:00:00Z two",
        "2026-12-20T10:00:00Z three",
        "2026-12-20T10:00:05Z 10:00:05 b",
        "2026-12-20T10:00:05Z four\n  more of four",
        "2026-12-20T10:00:05Z five",
    ];
    assert_eq!(entries(text), expected);
}

#[test]
fn equal_lines_stay_apart_and_lines_without_times_in_order() {
    let text = "Dec 20 10:00:00 x\nDec 20 10:00:00 x\nDec 20 10:00:00 y\n";
    let times: Vec<String> =
        entries(text).iter().map(|entry| entry.split(' ').next().unwrap().to_owned()).collect();
    assert_eq!(
        times,
        ["2026-12-20T10:00:00Z", "2026-12-20T10:00:00.000000001Z", "2026-12-20T10:00:00.000000001Z"]
    );
    let text = "a\na\n  b\n";
    let expected = [
        "2026-12-20T12:00:00.000000001Z a",
        "2026-12-20T12:00:00.000000002Z a",
        "2026-12-20T12:00:00.000000003Z   b",
    ];
    assert_eq!(entries(text), expected);
}

#[test]
fn objects_in_json_are_not_extended() {
    let text = "{\"time\":\"2026-12-20T10:00:00Z\"}\npanic: x\n\ngoroutine 1 [running]:\nmain.main()\n{\"time\":\"2026-12-20T10:00:01Z\"}\n";
    let expected = [
        "2026-12-20T10:00:00Z {\"time\":\"2026-12-20T10:00:00Z\"}",
        "2026-12-20T10:00:00Z panic: x\n\ngoroutine 1 [running]:\nmain.main()",
        "2026-12-20T10:00:01Z {\"time\":\"2026-12-20T10:00:01Z\"}",
    ];
    assert_eq!(entries(text), expected);
}

#[test]
fn a_crash_begins_an_entry() {
    let traceback = "Traceback (most recent call last):\n  File \"a.py\", line 1, in <module>\nKeyError: 1";
    let logged = format!("2026-12-20T10:00:00Z ERROR failed\n{traceback}");
    for crash in [
        "panic: x\n\ngoroutine 1 [running]:\nmain.main()",
        "thread 'main' panicked at a.rs:1:2:\nno stock",
        "Exception in thread \"main\" a.Error\n\tat a.B.c(B.java:1)",
        "/srv/a.js:2\nstart()\n^\n\nTypeError: x\n    at /srv/a.js:2:1",
        traceback,
    ] {
        let found = entries(&format!("{logged}\n{crash}\n2026-12-20T10:00:01Z INFO started\n"));
        assert_eq!(found[..2], [&logged, crash].map(|text| format!("2026-12-20T10:00:00Z {text}")));
    }
    assert_eq!(entries("placed\nthread 'main' panicked at a.rs:1:2:\nno stock\nstarted\n").len(), 3);
}

#[test]
fn a_line_with_another_header_begins_an_entry() {
    let text = "[2026-12-20 10:00:00 +0000] [7] [INFO] Booting\nINFO:root:placed\n\
                127.0.0.1 - - [20/Dec/2026:10:00:01 +0000] \"GET / HTTP/1.1\" 200\n\
                2026-12-20 10:00:02,000 INFO next\nTraceback (most recent call last):\n  File \"a.py\", line 1\nKeyError: 1\n";
    let lines: Vec<usize> = entries(text).iter().map(|entry| entry.lines().count()).collect();
    assert_eq!(lines, [1, 1, 1, 1, 3]);
}

#[test]
fn the_total_of_a_table_is_a_row_of_its_own() {
    assert_eq!(entries("2026-03-14 10:00:00,\"a\",1\n2026-03-14 10:00:01,\"b\",2\nTotal,,3\n").len(), 3);
}

#[test]
fn a_pipe_gives_entries_at_once() {
    let text = LogText {
        name: "pipe".into(),
        modified_ns: None,
        lines: LineReader::new("pipe", Box::new(LivePipe(0))),
    };
    let mut reader = EntryReader::new(text, &settings(), true, || None).unwrap();
    let mut entry = Entry::default();
    for expected in ["10:00:00 a", "10:00:01 b"] {
        assert!(reader.next(&mut entry).unwrap());
        assert_eq!(entry.text, expected.as_bytes());
    }

    /// Gives two lines and would then wait forever.
    struct LivePipe(usize);
    impl std::io::Read for LivePipe {
        fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
            self.0 += 1;
            let line = ["10:00:00 a\n", "10:00:01 b\n"].get(self.0 - 1).expect("reads only when it must");
            buffer[..line.len()].copy_from_slice(line.as_bytes());
            Ok(line.len())
        }
    }
}

#[test]
fn lines_behind_a_date_belong_to_its_entry() {
    let query = |second: u32| {
        format!(
            "# Time: 2026-12-20T10:00:0{second}.5Z\n# User@Host: shop[shop] @ localhost []  Id: 2\n# Query_time: 2.000268\n\
             SET timestamp=1766214393;\nselect * from orders where day > '2020-01-01 00:00:00';\n"
        )
    };
    let oracle = |second: u32| {
        format!("2026-12-20T10:00:0{second}.123456+00:00\nORA-00600: error\nIncident in: /u01\n")
    };
    let old_tomcat = |second: u32| {
        format!(
            "Dec 20, 2026 10:00:0{second} AM org.x invoke\nSEVERE: failed\njava.lang.Error\n\tat a.B(C.java:7)\n"
        )
    };
    for record in [&query as &dyn Fn(u32) -> String, &oracle, &old_tomcat] {
        let found = entries(&(record(1) + &record(2)));
        assert_eq!(found.len(), 2, "{found:#?}");
        assert!(
            found[1].starts_with("2026-12-20T10:00:02") && found[1].ends_with(record(2).trim_end()),
            "{found:#?}"
        );
    }
    // The time of a second stands before its first query alone.
    let second_query = "# User@Host: shop[shop] @ localhost []\n# Query_time: 3\nselect 2;\n";
    let found = entries(&(query(1) + second_query + &query(2)));
    assert_eq!(found.len(), 3, "{found:#?}");
    assert!(found[1].starts_with("2026-12-20T10:00:01.5Z # User@Host"), "{found:#?}");
}

#[test]
fn timed_lines_of_a_stack_trace_of_php_belong_together() {
    let at = "[20-Dec-2026 10:00:00 Europe/Berlin] PHP";
    let text =
        format!("{at} Fatal error:  no\n{at} Stack trace:\n{at}   1. {{main}}() /a.php:0\n{at} Notice:  x\n");
    let found = entries(&text);
    assert_eq!(found.len(), 2, "{found:#?}");
    assert!(
        found[0].starts_with("2026-12-20T09:00:00Z") && found[0].ends_with("{main}() /a.php:0"),
        "{found:#?}"
    );
}

#[test]
fn stack_traces_stay_whole_without_times() {
    let text = "INFO start\nTraceback (most recent call last):\n  File \"a.py\", line 3\n    pay()\nValueError: bad\nINFO next\n";
    let texts: Vec<String> =
        entries(text).iter().map(|entry| entry.split_once(' ').unwrap().1.to_owned()).collect();
    assert_eq!(texts, ["INFO start", text[11..text.len() - 11].trim_end(), "INFO next"]);
}

#[test]
fn w3c_logs_are_in_utc_and_their_directives_stand_alone() {
    let head = "#Software: IIS\n#Version: 1.0\n#Date: 2026-12-18 23:59:00\n";
    let text = format!(
        "{head}#Fields: time c-ip\n23:59:58 10.0.0.5\n00:00:01 10.0.0.5\n{head}#Fields: time c-ip\n23:59:59 10.0.0.5\n"
    );
    let found = entries_in("Europe/Berlin", &text);
    let rows: Vec<&String> = found.iter().filter(|entry| entry.ends_with("10.0.0.5")).collect();
    assert_eq!(
        rows,
        [
            "2026-12-18T23:59:58Z 23:59:58 10.0.0.5",
            "2026-12-19T00:00:01Z 00:00:01 10.0.0.5",
            "2026-12-18T23:59:59Z 23:59:59 10.0.0.5"
        ]
    );
    assert!(found[0].starts_with("2026-12-18T23:59:00Z #Software"), "{found:#?}");
    let local = "#Version: 1.5\n#Time Format: Local\n#Fields: date time action\n\n2026-12-18 10:00:00 DROP\n";
    let found = entries_in("Europe/Berlin", local);
    assert!(found.len() == 4 && found[3].starts_with("2026-12-18T09:00:00Z"), "{found:#?}");
}

#[test]
fn events_of_a_json_array_are_entries() {
    let text = "{\n  \"events\": [\n    {\n      \"timestamp\": 1766214393000,\n      \"message\": \"a b\"\n    },\n    \
                {\"timestamp\": 1766214394000}\n  ],\n  \"nextToken\": \"x\"\n}\n";
    let expected = [
        "2025-12-20T07:06:33Z {\"timestamp\":1766214393000,\"message\":\"a b\"}",
        "2025-12-20T07:06:34Z {\"timestamp\":1766214394000}",
    ];
    assert_eq!(entries(text), expected);
}

/// Times of the entries that contain `row`.
fn times_of_rows(text: &str) -> Vec<String> {
    entries(text).iter().filter(|entry| entry.contains("row")).map(|entry| entry[..19].to_owned()).collect()
}

#[test]
fn the_time_of_a_row_is_found_in_each_form_of_file() {
    let forms = [
        "\"2026-03-DD\",\"10:00:00\",\"row\"",
        "\"7\";\"DD.03.2026\";\"10:00:00\";\"row\"",
        "10:00:00,2026-03-DD,row",
        "\"10:00:00 AM\",\"3/DD/2026\",\"row\"",
        "2026-03-DD 10:00:00,\"row, \"\"quoted\"\"\n2020-01-01 00:00:00 row goes on\",x",
        "GET /row?since=2020-01-01T00:00:00Z [DD/Mar/2026:10:00:00 +0000]",
        "{\"uri\":\"/row 2020-01-01T00:00:00Z\",\"time_iso8601\":\"2026-03-DDT10:00:00+00:00\"}",
        "<189>45: edge1: *Mar DD 10:00:00.123 UTC: %SYS-5-CONFIG_I: row",
        "000046: .Mar DD 2026 10:00:00.123: %SYS-5-CONFIG_I: row",
        "<189>: 2026 Mar DD 10:00:00 UTC: %ETHPORT-5-IF_UP: row",
    ];
    for form in forms {
        for (zeros, end) in [(0, "\n"), (0, "\r\n"), (0, "\r"), (300_000, "\n")] {
            let text = "\0".repeat(zeros) + &["14", "15"].map(|day| form.replace("DD", day) + end).concat();
            assert_eq!(
                times_of_rows(&text),
                ["2026-03-14T10:00:00", "2026-03-15T10:00:00"],
                "{form} {zeros} {end:?}"
            );
        }
    }
    assert_eq!(times_of_rows("1773482400.250 row expires 2020-01-01 00:00:00\n"), ["2026-03-14T10:00:00"]);
}

#[test]
fn a_quote_that_is_never_closed_joins_no_rows() {
    let rows = ["row", "\"row\"", "\"row", "row", "row"].map(|cell| format!("2026-03-14 10:00:00,{cell}\n"));
    assert_eq!(times_of_rows(&rows.concat()).len(), 5);
}

#[test]
fn the_date_in_a_banner_is_not_that_of_the_file() {
    let found = entries("shop 1.4.2 (built 2026-05-01T10:00:00Z)\nlistening\nfailed\n");
    assert!(found.iter().all(|entry| entry.starts_with("2026-12-20T12:00:00")), "{found:?}");
    let runs = entries("started at 2026-05-01 10:00:00\na\nb\nstarted at 2026-05-02 10:00:00\nc\nd\n");
    assert_eq!(runs[5], "2026-05-02T10:00:00Z d");
}

#[test]
fn equal_lines_stay_apart_however_late_they_are() {
    let line = |n: usize| format!("2026-12-20 10:{:02}:{:02} poll\n", n * 7 % 600 / 60, n * 7 % 60);
    let found = entries(&(0..2000).map(line).collect::<String>());
    assert_eq!(found.iter().collect::<std::collections::HashSet<_>>().len(), 2000);
}
