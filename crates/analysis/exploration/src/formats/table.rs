//! The table of formats. The expressions must mean the same in Go and in JavaScript, and contain no backtick.

use super::{Format, LevelRule, Parser, Route};

type Prefixes = &'static [(&'static str, &'static str)];

const STATUSES: Prefixes = &[("5", "error"), ("4", "warn"), ("", "info")];
const KLOG: Prefixes = &[("I", "info"), ("W", "warn"), ("E", "error"), ("F", "fatal")];
const POSTGRESQL: Prefixes = &[("LOG", "info"), ("NOTICE", "info"), ("DEBUG", "debug"), ("PANIC", "fatal")];
const SYSLOG: Prefixes =
    &[("notice", "info"), ("crit", "critical"), ("alert", "critical"), ("emerg", "fatal")];

/// Formats of loggers, with the values of `severity` that are no words for the detection of levels at ingest.
const LOGGERS: [(&str, Prefixes); 8] = [
    // klog and glog.
    (
        r"^(?P<severity>[IWEF])\d{4} \d\d:\d\d:\d\d\.\d+ +(?P<pid>\d+) (?P<source>[^ \]]+)\] (?P<message>.*)",
        KLOG,
    ),
    // PostgreSQL, with its own prefix or Debian's.
    (
        r"^\d{4}-\d\d-\d\d [\d:.]+ \S+ \[(?P<pid>\d+)(?:-\d+)?\] (?:(?P<user>[^ @]*)@(?P<database>\S*) )?(?P<severity>[A-Z]+\d?):  (?P<message>(?:duration: (?P<duration_ms>[\d.]+) ms)?.*)",
        POSTGRESQL,
    ),
    // The error log of nginx.
    (
        r"^\d{4}/\d\d/\d\d [\d:]+ \[(?P<severity>[a-z]+)\] (?P<pid>\d+)#\d+: (?:\*\d+ )?(?P<message>.*)",
        SYSLOG,
    ),
    // The error log of Apache.
    (
        r"^\[\w{3} \w{3} [^\]]+\] \[(?P<module>\w*):(?P<severity>\w+)\] \[pid (?P<pid>\d+)[^\]]*\] (?:\[client (?P<client>[^\]]+)\] )?(?P<message>.*)",
        SYSLOG,
    ),
    // Spring Boot.
    (
        r"^\d{4}-\d\d-\d\d[T ]\S+ +(?P<severity>[A-Z]+) (?P<pid>\d+) --- (?:\[[^\] ]+\] )??\[ *(?P<thread>[^\]]*)\] (?:\[(?:(?P<trace_id>[0-9a-f]{32})-(?P<span_id>[0-9a-f]{16})| *)\] )?(?P<logger>\S+) +: (?P<message>.*)",
        &[],
    ),
    // Logback and Log4j.
    (r"^[\d:.]{12} \[(?P<thread>[^\]]+)\] (?P<severity>[A-Z]+) +(?P<logger>\S+) --? (?P<message>.*)", &[]),
    // Python's logging with OpenTelemetry's instrumentation.
    (
        r"^\d{4}-\d\d-\d\d [\d:,]+ (?P<severity>[A-Z]+) \[(?P<logger>[^\]]+)\] \[(?P<source>[^\]]+)\] \[trace_id=(?P<trace_id>\w+) span_id=(?P<span_id>\w+)[^\]]*\] - (?P<message>.*)",
        &[],
    ),
    // Python's logging.
    (r"^(?P<severity>DEBUG|INFO|WARNING|ERROR|CRITICAL):(?P<logger>[\w.]+):(?P<message>.*)", &[]),
];

/// Go's packages log and slog. It comes last, because some access logs begin in the same way.
const GO: &str =
    r"^\d{4}/\d\d/\d\d \d\d:\d\d:\d\d(?:\.\d+)? (?:(?P<severity>DEBUG|INFO|WARN|ERROR) )?(?P<message>.*)";

/// The fields of the common and the combined format that a diagnosis does not read.
const CLIENT: &str = r#"^(?:\S+:\d+ )?(?P<client>\S+) \S+ (?:-|(?P<user>\S+)) \[[^\]]*\] "[^"]*" \d+ (?:-|(?P<bytes>\d+))(?: "(?:-|(?P<referer>[^"]*))" "(?:-|(?P<user_agent>[^"]*))")?"#;

pub fn formats() -> Vec<Format> {
    let loggers = LOGGERS.into_iter().map(|(expression, prefixes)| logger(expression, prefixes));
    let access_logs = diagnosis_reader::access_log_expressions().map(|expression| access_log(&expression));
    loggers.chain(access_logs).chain([logger(GO, &[])]).collect()
}

fn logger(expression: &str, prefixes: Prefixes) -> Format {
    let parser = Parser::new(expression);
    let level = (!prefixes.is_empty()).then(|| LevelRule::new(&parser, "severity", prefixes));
    Format { parsers: vec![parser], route: None, level }
}

fn access_log(expression: &str) -> Format {
    let parser = Parser::new(expression);
    let (route, level) = (Route::new(&parser), LevelRule::new(&parser, "status", STATUSES));
    Format { parsers: vec![parser, Parser::new(CLIENT)], route: Some(route), level: Some(level) }
}
