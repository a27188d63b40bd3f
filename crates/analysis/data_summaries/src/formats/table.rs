//! The table of formats. The expressions must mean the same in Go and in JavaScript, and contain no backtick.

use super::{Format, LevelRule, Parser, Route};

/// The formats of loggers. The levels that they state are stored at ingestion.
const LOGGERS: [&str; 11] = [
    // klog and glog.
    r"^(?P<severity>[IWEF])\d{4} \d\d:\d\d:\d\d\.\d+ +(?P<pid>\d+) (?P<source>[^ \]]+)\] (?P<message>.*)",
    // PostgreSQL, with its own prefix or Debian's.
    r"^\d{4}-\d\d-\d\d [\d:.]+ \S+ \[(?P<pid>\d+)(?:-\d+)?\] (?:(?P<user>[^ @]*)@(?P<database>\S*) )?(?P<severity>[A-Z]+\d?):  (?P<message>(?:duration: (?P<duration_ms>[\d.]+) ms)?.*)",
    // Redis.
    r"^(?P<pid>\d+):(?P<role>[MSCX]) \d\d \w{3} \d{4} [\d:.]+ [#*.-] (?P<message>.*)",
    // The error log of nginx.
    r"^\d{4}/\d\d/\d\d [\d:]+ \[(?P<severity>[a-z]+)\] (?P<pid>\d+)#\d+: (?:\*\d+ )?(?P<message>.*)",
    // The error log of Apache.
    r"^\[\w{3} \w{3} [^\]]+\] \[(?P<module>\w*):(?P<severity>\w+)\] \[pid (?P<pid>\d+)[^\]]*\] (?:\[client (?P<client>[^\]]+)\] )?(?P<message>.*)",
    // The error log of gunicorn.
    r"^\[\d{4}-\d\d-\d\d [^\]]+\] \[(?P<pid>\d+)\] \[(?P<severity>[A-Z]+)\] (?P<message>.*)",
    // Spring Boot.
    r"^\d{4}-\d\d-\d\d[T ]\S+ +(?P<severity>[A-Z]+) (?P<pid>\d+) --- (?:\[[^\] ]+\] )??\[ *(?P<thread>[^\]]*)\] (?:\[(?:(?P<trace_id>[0-9a-f]{32})-(?P<span_id>[0-9a-f]{16})| *)\] )?(?P<logger>\S+) +: (?P<message>.*)",
    // Logback and Log4j.
    r"^[\d:.]{12} \[(?P<thread>[^\]]+)\] (?P<severity>[A-Z]+) +(?P<logger>\S+) --? (?P<message>.*)",
    // java.util.logging, whose entries have two lines.
    r"^\w{3} \d\d, \d{4} [\d:]+\D+?[AP]M (?P<logger>\S+)(?: (?P<function>\S+))?\r?\n(?P<severity>[A-Z]+): (?P<message>.*)",
    // Python's logging with OpenTelemetry's instrumentation.
    r"^\d{4}-\d\d-\d\d [\d:,]+ (?P<severity>[A-Z]+) \[(?P<logger>[^\]]+)\] \[(?P<source>[^\]]+)\] \[trace_id=(?P<trace_id>\w+) span_id=(?P<span_id>\w+)[^\]]*\] - (?P<message>.*)",
    // Python's logging.
    r"^(?P<severity>DEBUG|INFO|WARNING|ERROR|CRITICAL):(?P<logger>[\w.]+):(?P<message>.*)",
];

/// Go's packages log and slog. It comes last, because some access logs begin in the same way.
const GO: &str =
    r"^\d{4}/\d\d/\d\d \d\d:\d\d:\d\d(?:\.\d+)? (?:(?P<severity>DEBUG|INFO|WARN|ERROR) )?(?P<message>.*)";

/// The fields of the common and the combined format that a diagnosis does not read.
const CLIENT: &str = r#"^(?:\S+:\d+ )?(?P<client>\S+) \S+ (?:-|(?P<user>\S+)) \[[^\]]*\] "[^"]*" \d+ (?:-|(?P<bytes>\d+))(?: "(?:-|(?P<referer>[^"]*))" "(?:-|(?P<user_agent>[^"]*))")?"#;

pub fn formats() -> Vec<Format> {
    let loggers = LOGGERS.into_iter().map(logger);
    let access_logs = diagnosis_reader::access_log_expressions().map(|expression| access_log(&expression));
    loggers.chain(access_logs).chain([logger(GO)]).collect()
}

fn logger(expression: &str) -> Format {
    Format { parsers: vec![Parser::new(expression)], route: None, level: None }
}

fn access_log(expression: &str) -> Format {
    let parser = Parser::new(expression);
    let route = Route::new(&parser);
    let level = LevelRule::new(&parser);
    Format { parsers: vec![parser, Parser::new(CLIENT)], route: Some(route), level: Some(level) }
}
