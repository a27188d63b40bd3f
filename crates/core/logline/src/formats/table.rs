//! The table of text formats. A line has the first one that matches its start.
//!
//! In a pattern, `<kind>` is a value of one of the kinds in [`super::pattern::Kind`], and `<name:kind>` makes it the field `name`. A space
//! stands for one or more, and also matches at the end of a line. `{…}` is optional. All else stands for itself. Nothing is tried twice:
//! a value or an optional part that has matched stays so, even if the rest then fails. A pattern can begin with `<month_time>`, a time
//! that begins with the name of its month.
//!
//! Each row needs a line in `examples.txt`.

use model::log_level::LogLevel;

/// A row of the table.
pub struct Row {
    pub name: &'static str,
    pub pattern: &'static str,
    /// Optional parts behind the pattern, which are matched only when a field needs them.
    pub tail: &'static str,
    /// The level of all lines of the row.
    pub level: Option<LogLevel>,
}

const fn row(name: &'static str, pattern: &'static str) -> Row {
    Row { name, pattern, tail: "", level: None }
}

impl Row {
    const fn then(self, tail: &'static str) -> Self {
        Self { tail, ..self }
    }

    const fn at(self, level: LogLevel) -> Self {
        Self { level: Some(level), ..self }
    }
}

/// The name of the row for a time, a level or both before a message.
pub const GENERAL: &str = "general";

/// The fields behind the status in the common and the combined format, and those that programs and administrators append.
const COMBINED: &str = concat!(
    "{ <bytes:count>}{ <referer:quoted> <user_agent:quoted>",
    // ingress-nginx.
    "{ <number> <duration_s:decimal> [<upstream:text>]{ [<text>]} <address:word>{,}}",
    // Traefik.
    "{ <number> <upstream:quoted> {<address:quoted>}{<address:word>} <duration_ms:number>ms}",
    // Apache's `%D`.
    "{ <duration_us:number><end>}",
    "}<extras>",
);

#[rustfmt::skip]
pub const ROWS: &[Row] = &[
    // Loggers.
    row("spring", "<time> <level> <pid:number> --- [<thread:text>] {[<trace_id:hex>-<span_id:hex>] }{[ ] }<logger:word> : <message>"),
    row("spring", "<time> <level> <pid:number> --- [<text>] [<thread:text>] {[<trace_id:hex>-<span_id:hex>] }{[ ] }<logger:word> : <message>"),
    row("logback", "<time> [<thread>] <level> <logger:word> -{-} <message>"),
    row("python", "<time> <level> [<logger:text>] [<source:text>] [trace_id=<trace_id:hex> span_id=<span_id:hex><text>] - <message>"),
    row("python", "<time> - <logger:word> - <level> - <message>"),
    row("python", "<level>:<logger:word>:<message>"),
    row("tomcat", "<time> <level> [<thread:text>] <logger:name> {- }<message>"),
    row("java.util.logging", "<time> <logger:word>{ <function:word>}\n<level>: <message>"),
    row("celery", "[<time>: <level>/<process:text>] {<task:word>[<task_id:word>]: }<message>"),
    row("flask", "[<time>] <level> in <logger:word>: <message>"),
    row("tornado", "[<letter> <number> <time> <source:place>] <message>"),
    row("gunicorn", "[<time>] [<pid:number>] [<level>] <message>"),
    row("loguru", "<time> | <level> | <source:word> - <message>"),
    row("dotnet", "<level>: <logger:word>[<event_id:number>] <message>"),
    row("serilog", "[<time> <level>] <message>"),
    row("env_logger", "[<time> <level> <logger:word>] <message>"),
    row("tracing", "<time> <level> <logger:name>: <message>"),
    row("klog", "<letter><number> <time> <pid:number> <source:word>] <message>"),
    row("logrus", "<level>[<number>] <message>"),
    row("zap", "<time>\t<level>\t<source:place>\t<message>"),
    row("zap", "<time>\t<level>\t<logger:word>\t<source:place>\t<message>"),
    row("zerolog", "<time> <level> <source:place> > <message>"),
    row("capnslog", "<time> <letter> | {<logger:word>: }<message>"),
    row("ruby", "<capitals>, [<time> #<pid:number>] <level> -- <logger:text>: {[<request_id:word>] }<message>"),
    row("monolog", "[<time>] <logger:word>.<level>: <message>"),
    row("php", "PHP <level>{ error}: <message>"),
    row("php", "PHP Parse error: <message>").at(LogLevel::Fatal),
    row("nestjs", "[Nest] <pid:number> - <text>M <level> {[<logger:text>] }<message>"),
    // Its warnings and errors begin with their level.
    row("consola", "ℹ <message>").at(LogLevel::Info),
    row("android", "<time> <pid:number> <thread:number> <letter> <logger:text>: <message>"),

    // Servers.
    row("postgresql", "<time> [<pid:number>{-<number>}] {{<user:word>}@{<database:word>} }<level>:  <message>")
        .then("{duration: <duration_ms:decimal> ms}"),
    // The details of a message, such as `STATEMENT`.
    row("postgresql", "<time> [<pid:number>{-<number>}] {{<user:word>}@{<database:word>} }<severity:capitals>:  <message>"),
    // The same two with the prefix of Amazon RDS.
    row("postgresql", "<time>:{<client:word>(<number>)}{[local]}:{<user:word>}@{<database:word>}:[<pid:number>]:<level>:  <message>")
        .then("{duration: <duration_ms:decimal> ms}"),
    row("postgresql", "<time>:{<client:word>(<number>)}{[local]}:{<user:word>}@{<database:word>}:[<pid:number>]:\
                       <severity:capitals>:  <message>"),
    row("mysql", "<time> <thread:number> [<level>] {[<code:word>] [<subsystem:word>] }<message>"),
    row("redis", "<pid:number>:<role:capitals> <number> <word> <number> <time> <mark> <message>"),
    row("nginx", "<time> [<level>] <pid:number>#<number>: {*<number> }<message>"),
    row("apache", "[<time>] [{<module:word>}:<level>] {[pid <pid:number><text>] }{[client <client:text>] }<message>"),
    row("lighttpd", "<time>: (<source:word>) {[<level>] }<message>"),
    row("haproxy", "[<level>] (<pid:number>) : <message>"),

    // Envelopes around the line of another program.
    row("cri", "<time> std<word> <capitals> <message>"),
    row("syslog", "<time> <host:host> <program:word>[<pid:number>]: <message>"),
    row("syslog", "<month_time> <host:host> <program:host>: <message>"),
    row("syslog", "<priority>1 <word> <host:word> <program:word> <pid:word> <word> {-}{[<text>] }<message>"),
    row("syslog", "<priority><message>"),

    // Access logs.
    row("combined", "<common_log>").then(COMBINED),
    row("envoy", "<request> <status> <word> {<word> <word> <quoted> }<number> <bytes:number> <duration_ms:number> <word> <quoted> \
                  <user_agent:quoted> <quoted> <quoted> <address:quoted>").then("{ <upstream:word>}"),
    row("haproxy_access", "<client:address> [<text>] <word> <upstream:word>/<address:word> <word>/<word>/<word>/<word>/{+}\
                           <duration_ms:number> <status> <bytes:word> <to_request>{<request>}"),
    row("aws", "{<word> <time> }<word> <client:address> <address:word> <word> {-1}{<duration_s:decimal>} <word> <status> <word> \
                <number> <bytes:number> <request>").then("{ <user_agent:quoted>}{<text>:targetgroup/<upstream:word>/}"),
    row("gin", "[GIN] <text>| <status> | <duration:word> | <client:word> | <method> {<path:quoted>}{<path:word>}"),
    row("chi", "{[<word>] }<request> from <client:word> - <status> <bytes:number>B in <duration:word>"),
    row("rails", "{[<request_id:word>] }Completed <status><text> in <duration_ms:decimal>ms"),
    row("uwsgi", "[pid: <text>] <client:word> <text>[<text>] <method> <path:word> => generated <bytes:number> bytes in \
                  <duration_ms:number> msecs <text>(HTTP/<decimal> <status>)"),
    row("aspnet", "Request finished HTTP/<decimal> <method> <path:word> - <status>").then("<extras>"),
    row("aspnet", "Request finished HTTP/<decimal> <method> <path:word> <word> <word> - <status>").then("<extras>"),
    row("morgan", "<method> <path:word> <status> <duration_ms:decimal> ms - <bytes:count>"),
    row("morgan", "{<client:address> <user:word> }<method> <path:word>{ HTTP/<decimal>} <status> <bytes:count> - <duration_ms:decimal> ms"),
    row("tornado", "<status> <method> <path:word> (<client:word>) <duration_ms:decimal>ms"),
    row("php_server", "<client:address> [<status>]: <method> <path:word>"),

    // Any other logger. It precedes the rows that search a whole line, because a stated level beats a status.
    row(GENERAL, "<header>"),
    // uvicorn, Django, PHP-FPM, and formats that administrators have defined.
    row("request", "{<client:address> - }<to_request><request> <status>").then(COMBINED),
    // A client that speaks no HTTP leaves any text in the place of the request.
    row("request", "<quoted> <status> <bytes:count><end>"),
    // Serilog, Next.js, and sentences that applications write themselves.
    row("request", "<to_method><method> <path:word>{ HTTP/<decimal>} {-> }{- }{responded }{status=}{status: }<status><outcome>")
        .then("<extras>"),
];
