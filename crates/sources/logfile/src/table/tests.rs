use crate::lines::LINE_BYTES_MAX;
use crate::{Entry, EntryReader, LineReader, LogText, TimeSettings};
use jiff::Timestamp;
use jiff::tz::TimeZone;

/// Entries of `text` as `time text`, with whole seconds.
fn entries(text: &str) -> Vec<String> {
    let latest_ns = 1_797_768_000_000_000_000;
    let settings = TimeSettings { zone: TimeZone::UTC, order: None, first_year: None, latest_ns };
    let lines = LineReader::new("test", Box::new(text.as_bytes()));
    let log = LogText { name: "test".into(), modified_ns: None, lines };
    let mut reader = EntryReader::new(log, &settings, false, || None).unwrap();
    let mut entries = Vec::new();
    let mut entry = Entry::default();
    while reader.next(&mut entry).unwrap() {
        let time = Timestamp::from_second(entry.ts_ns / base::unit::SECOND_NS).unwrap();
        entries.push(format!("{time} {}", String::from_utf8_lossy(&entry.text)));
    }
    entries
}

#[test]
fn the_header_names_the_fields_and_the_column_of_the_time() {
    let header = "User,account_created,Timestamp\n";
    let rows = "anna,2019-05-01 08:00:00,2026-03-04 10:15:01\n,,\n\nben,2021-07-02 09:00:00,\n";
    let expected = [
        r#"2026-03-04T10:15:01Z {"user":"anna","account_created":"2019-05-01 08:00:00","timestamp":"2026-03-04 10:15:01"}"#,
        r#"2026-03-04T10:15:01Z {"user":"ben","account_created":"2021-07-02 09:00:00"}"#,
    ];
    for separator in [",", ";", "\t", ", "] {
        assert_eq!(
            entries(&[header, rows, header].concat().replace(',', separator)),
            expected,
            "{separator:?}"
        );
    }
}

#[test]
fn a_time_is_found_in_two_columns_and_under_an_unknown_name() {
    for text in [
        "\"Date\",\"Time\",\"User\"\n\"2026-03-14\",\"10:00:00\",\"a\"\n",
        "Time,User,Date\n10:00:00,a,2026-03-14\n",
        "Datum;Uhrzeit;Text\n14.03.2026;10:00:00;a\n",
        "Message,Seen\nlast backup was 2020-01-01 00:00:00,2026-03-14 10:00:00\n",
    ] {
        let found = entries(text);
        assert!(found.len() == 1 && found[0].starts_with("2026-03-14T10:00:00Z {"), "{text}: {found:?}");
    }
}

#[test]
fn a_cell_without_a_name_keeps_its_lines_and_quotes() {
    let text = "Level,Date and Time\r\nError,3/14/2026 11:15:02 AM,\"no \"\"shop\"\"\r\n\r\ncode 5\"\r\n";
    let expected = r#"2026-03-14T11:15:02Z {"level":"Error","date_and_time":"3/14/2026 11:15:02 AM","column_3":"no \"shop\"\n\ncode 5"}"#;
    assert_eq!(entries(text), [expected]);
}

#[test]
fn a_first_line_that_may_be_an_event_is_kept() {
    for text in [
        "Starting, please wait\n2026-03-14 10:00:00,123 INFO ready\n",
        "anna,login\nben,logout\n",
        "time=10:00:00,user=anna\ntime=10:00:01,user=ben\n",
    ] {
        let texts = Vec::from_iter(entries(text).iter().map(|entry| entry[21..].to_owned()));
        assert_eq!(texts, Vec::from_iter(text.lines()));
    }
}

#[test]
fn a_header_is_found_below_other_lines() {
    let table = "time;user\r\n2026-03-14 10:00:00;\"anna\"\r\n";
    let row = r#"{"time":"2026-03-14 10:00:00","user":"anna"}"#;
    for (text, expected) in [
        (format!("sep=;\r\n{table}"), vec![row]),
        (format!("sep=|\nLogins\n{table}").replace(';', "|"), vec!["Logins", row]),
        (format!("Logins;\n;\n{table}"), vec!["Logins;", row]),
        (format!("The \"logins\n\n{table}"), vec!["The \"logins", row]),
        (
            format!("# Exported: 2017-12-28\n# By: ben\n{table}"),
            vec!["# Exported: 2017-12-28", "# By: ben", row],
        ),
        (format!("```csv\n{table}```\n\nThat is all; bye\n"), vec!["```csv", row, "```", "That is all; bye"]),
    ] {
        let expected = Vec::from_iter(expected.iter().map(|text| format!("2026-03-14T10:00:00Z {text}")));
        assert_eq!(entries(&text), expected);
    }
}

#[test]
fn a_text_log_with_commas_is_no_table() {
    for text in [
        "Starting\nanna,ben\n2026-03-14 10:00:00,123 INFO ready\n2026-03-14 10:00:01,123 INFO done\n",
        "2026-03-14 09:00:00 INFO report\ntime,user,amount\n2026-03-14 10:00:00,anna,5\n",
        "Starting\ntime,user,amount\n2026-03-14 10:00:00,anna,5\n2026-03-14 10:00:01 a\n2026-03-14 10:00:02 b\n",
        "anna,login,5\nben,logout,none\ncarl,login,7\n",
    ] {
        let stored = String::from_iter(entries(text).iter().map(|entry| entry[21..].to_owned() + "\n"));
        assert_eq!(stored, text);
    }
}

#[test]
fn a_row_that_is_too_long_is_split_without_a_loss() {
    let start = "time,message\n2026-03-14 10:00:00,\"a\nb\"\n2026-03-14 10:00:01,\"";
    let lines = LINE_BYTES_MAX / 100;
    let found = entries(&(start.to_owned() + &("~".repeat(199) + "\n").repeat(lines)));
    assert!(found.iter().all(|entry| entry[21..].len() <= LINE_BYTES_MAX));
    assert_eq!(found.concat().matches('~').count(), 199 * lines);
}
