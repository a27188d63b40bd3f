use super::*;
use proptest::prelude::*;

fn of_text(line: &str) -> &'static str {
    LevelReader::standard().read(line.as_bytes()).map_or("unknown", |found| found.level.name())
}

#[test]
fn words_count_when_they_stand_alone() {
    for (line, level) in [
        ("this has an error inside", "error"),
        ("[ERROR] bracket", "error"),
        ("E0310 12:00:00 klog", "unknown"),
        ("info then warn then err", "info"),
        ("warning: Trace me", "warn"),
        ("stacktrace trace", "trace"),
        ("errors", "unknown"),
        ("all done err=nil /a?q=error {'error': None}", "unknown"),
        ("error_code", "unknown"),
        ("CRITICAL!", "critical"),
        ("fatal and critical", "fatal"),
        ("éerror", "error"),
        ("\u{aa}error", "unknown"),
        ("informational", "unknown"),
        ("GET /docs/error-codes HTTP/1.1", "unknown"),
        ("removed error.log and db:error", "unknown"),
        ("ended with an error.", "error"),
        ("10:00:00|ERROR|<13>", "error"),
        ("<Error> void DB::run()", "error"),
        ("[10:00:00] local.ERROR: no such class", "error"),
        ("org.acme.Error: thrown, then a warning", "warn"),
        ("[0701/114930:WARNING:dns.cc(306)] failed", "warn"),
        ("from error", "error"),
        ("10:00\u{a0}ERROR\u{a0}no stock", "error"),
        ("10:00\u{202f}WARN\u{202f}low stock", "warn"),
        ("errorä", "unknown"),
        ("Jan 04, 2027 9:18:16 AM Shop pay\nSEVERE: no card in trace 7", "error"),
        ("INFO a severe storm", "info"),
        ("severe storm", "unknown"),
        ("farmerror mError", "unknown"),
        ("", "unknown"),
    ] {
        // Bytes are characters of Latin-1: the last byte of é is not a letter there, that of ª is.
        assert_eq!(of_text(line), level, "{line}");
    }
}

#[test]
fn the_level_in_a_known_prefix_precedes_the_words_of_the_message() {
    for (line, level) in [
        ("E0104 09:01:47.819000       1 pods.go:330] no info about the pod", "error"),
        (r#"I0104 09:01:47.819000 4711 sync.go:7] "Synced" err="<nil>""#, "info"),
        ("W0104 09:01:47.819000       1 a.go:1] slow", "warn"),
        ("F0104 09:01:47.819000       1 a.go:1] no port", "fatal"),
        ("2027-01-04 09:01:47.819 UTC [26] LOG:  statement: SELECT error FROM jobs", "info"),
        ("2027-01-04 09:01:47 +03 [26-1] ann@shop PANIC:  no space", "fatal"),
        ("2027-01-04 09:01:47.819 UTC [26] debug@shop ERROR:  deadlock detected", "error"),
        ("2027-01-04 09:01:47.819 UTC [26] DEBUG5:  commit", "debug"),
        ("2027-01-04 09:01:47.819 UTC [26] STATEMENT:  SELECT 1", "unknown"),
        ("2027-01-04 09:01:47.819 ERROR [26] LOG: no file", "error"),
        ("2027/01/04 09:01:43 [crit] 13#13: *7 no space", "critical"),
        ("2027/01/04 09:01:43 [notice] 13#13: reopening the error log", "info"),
        ("2027/01/04 09:01:43 [alert] sent to the team", "critical"),
        ("[Mon Jan 04 04:01:43.779109 2027] [core:emerg] [pid 13] no port", "fatal"),
        ("[Mon Jan 04 04:01:43.779109 2027] [php:error] [pid 13] no class", "error"),
        ("[Sun Dec 04 04:47:44 2005] [notice] reopening the error log", "info"),
        ("[Sun Dec 04 04:47:44 2005] [core:crit] no memory", "critical"),
        ("[Sun Dec 04 04:47:44.779109 2005] [emerg] no lock", "fatal"),
        ("1:M 04 Jan 2027 09:15:15.481 * Ready to accept connections", "info"),
        ("2906:M 04 Jan 2027 09:15:15.481 # Connection with replica lost.", "warn"),
        ("1:S 04 Jan 2027 09:15:15.481 # Error condition on socket for SYNC", "warn"),
        (r#"192.0.2.1 - - [04/Jan/2027:09:01:45 +0000] "GET / HTTP/1.1" 503 12"#, "error"),
    ] {
        assert_eq!(of_text(line), level, "{line}");
        (0..line.len()).for_each(|end| _ = of_text(&line[..end]));
    }
}

#[test]
fn the_first_level_field_of_logfmt_counts() {
    for (line, level) in [
        ("level=warn msg=x", "warn"),
        ("a=b lvl=ERR", "error"),
        ("severity=Critical msg=info", "critical"),
        ("lvl=debug LEVEL=\"info\"", "debug"),
        ("msg=\"level=error\" x=y", "unknown"),
        ("msg=\"quoted \\\" text\" level=debug", "debug"),
        ("a=b=c level=warn error", "warn"),
        ("=novalue level=error", "error"),
        ("level= warn", "unknown"),
        ("level=10 x", "unknown"),
        ("level=information", "info"),
        ("open=\"never level=debug", "unknown"),
        ("err=nil all good", "unknown"),
        ("severity=high level=info", "info"),
        ("pid=7 WARN: slow", "warn"),
        ("started with [level=debug]", "debug"),
        ("started with log_level=debug", "unknown"),
        ("2026-03-14 10:15:01 ERROR cannot set level=debug", "error"),
    ] {
        assert_eq!(of_text(line), level, "{line}");
    }
}

#[test]
fn json_is_searched_two_objects_deep() {
    for (line, level) in [
        (r#"{"level":"INFO"}"#, "info"),
        (r#"  {"a":[{"level":"error"}],"severity" : "WARNING"}  "#, "warn"),
        (r#"{"log":{"level":"error"}}"#, "error"),
        (r#"{"a":{"b":{"level":"x"}},"m":"plain"}"#, "unknown"),
        (r#"{"a":{"level":"debug"},"level":"info"}"#, "info"),
        (r#"{"a":{"level":"debug"},"level":50}"#, "error"),
        (r#"{"log":"level=\"warn\" msg=error\n"}"#, "warn"),
        (r#"{"level":5,"lvl":"dbg"}"#, "debug"),
        (r#"{"level":"odd","msg":"an error"}"#, "unknown"),
        (r#"{"Lvl":"warn","x":tru,"level":"info"}"#, "warn"),
        (r#"{"x":nope,"y":}"#, "unknown"),
        (r#"{level:"debug",x:1}"#, "debug"),
        (r#"{"k":"a\\\"}","level":"trace"}"#, "trace"),
        ("{}", "unknown"),
    ] {
        assert_eq!(of_text(line), level, "{line}");
    }
    let reader = LevelReader::new(&["sev".to_owned()], 1);
    assert_eq!(reader.read(br#"{"a":{"sev":"debug"},"level":"info"}"#), None);
    assert_eq!(reader.read(br#"{"sev":"debug"}"#), LevelSource::Field.of(Some(LogLevel::Debug)));
}

#[test]
fn colours_hide_no_level() {
    for (line, level) in [
        ("10:00:00.123 \x1b[31mERROR\x1b[0;39m 1 --- no stock", "error"),
        ("an error \x1b[2mlevel\x1b[0m=\x1b[32minfo\x1b[0m", "info"),
        ("\x1b[K\x1b[38;5;3mWARN\x1b[m \x1b[", "warn"),
        (r#"{"level":"\u001b[33mwarn\u001b[39m"}"#, "warn"),
        ("\x1b[1mterror\x1b[0m", "unknown"),
    ] {
        assert_eq!(of_text(line), level, "{line:?}");
    }
}

proptest! {
    #[test]
    fn any_line_can_be_read(line in proptest::collection::vec(any::<u8>(), 0..60), shape in "[{}\\[\\]\":,=a \\\\level]{0,40}") {
        for line in [&line, shape.as_bytes(), format!("{{\"{shape}}}").as_bytes(), format!("10:00:00 {shape}").as_bytes()] {
            LevelReader::standard().read(line);
        }
    }
}
