//! Log lines in the default formats of the shop's programs. They are untidy on purpose. Otherwise a feature that needs a level, a time and
//! a trace id in known places would look correct in the demo.

use super::ShopSpan;
use base::unit::MS_NS;
use std::fmt::Display;

pub const NGINX_ACCESS_LOG: &str = "/var/log/nginx/access.log";
pub const NGINX_ERROR_LOG: &str = "/var/log/nginx/error.log";
pub const POSTGRES_LOG: &str = "/var/log/postgresql/postgresql-17-main.log";

const USER_AGENTS: [&str; 3] = [
    "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0",
    "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/138.0.0.0 Safari/537.36",
    "ShopApp/5.1 (iPhone; iOS 18.5)",
];

/// Timestamp of a line in Unix nanoseconds, with a method for each format.
#[derive(Clone, Copy)]
pub struct LineAt(pub i64);

impl LineAt {
    /// nginx's combined format, which has no duration, no upstream and no trace id.
    pub fn nginx_access(self, client: i64, request: &str, status: u16, bytes: i64) -> String {
        let time = self.time("%d/%b/%Y:%H:%M:%S +0000");
        let agent = USER_AGENTS[client as usize % USER_AGENTS.len()];
        format!(
            r#"203.0.113.{client} - - [{time}] "{request} HTTP/1.1" {status} {bytes} "https://shop.example/" "{agent}""#
        )
    }

    /// nginx's error about a file that does not exist.
    pub fn nginx_missing_file(self, client: i64, path: &str) -> String {
        // nginx numbers its connections, and the shop gets one every 400 ms.
        let time = self.time("%Y/%m/%d %H:%M:%S");
        let connection = self.0 / MS_NS / 400 % 1_000_000;
        format!(
            "{time} [error] 812#812: *{connection} open() \"/var/www/shop{path}\" failed (2: No such file or directory), \
             client: 203.0.113.{client}, server: shop.example, request: \"GET {path} HTTP/1.1\", host: \"shop.example\""
        )
    }

    /// pino-http's line about a request: a numeric level, nested fields, and the message at the end.
    pub fn pino(self, page: &ShopSpan) -> String {
        let (level, message) =
            if page.error.is_some() { (50, "request errored") } else { (30, "request completed") };
        let (method, url) = page.name.split_once(' ').unwrap_or_default();
        let time = self.0 / MS_NS;
        let took_ms = (self.0 - page.start_ns) / MS_NS;
        let pod = page.moment.pod(page.service).name;
        let status = page.status_code.unwrap_or_default();
        let ShopSpan { trace_id, span_id, .. } = page;
        format!(
            "{{\"level\":{level},\"time\":{time},\"pid\":1,\"hostname\":\"{pod}\",\
             \"req\":{{\"method\":\"{method}\",\"url\":\"{url}\"}},\
             \"trace_id\":\"{trace_id}\",\"span_id\":\"{span_id}\",\"trace_flags\":\"01\",\
             \"res\":{{\"statusCode\":{status}}},\"responseTime\":{took_ms},\"msg\":\"{message}\"}}"
        )
    }

    /// The JSON of Go's slog. `fields` are further members of the object.
    pub fn slog(self, level: &str, message: &str, fields: &str) -> String {
        let time = self.time("%Y-%m-%dT%H:%M:%S%.fZ");
        format!(r#"{{"time":"{time}","level":"{level}","msg":"{message}",{fields}}}"#)
    }

    /// Go's package log, which has no levels.
    pub fn go_log(self, message: &str) -> String {
        format!("{} {message}", self.time("%Y/%m/%d %H:%M:%S"))
    }

    /// Spring Boot's console, which gives the ids of trace and span without their names.
    pub fn spring_boot(self, span: &ShopSpan, level: &str, message: &str) -> String {
        let time = self.time("%Y-%m-%dT%H:%M:%S%.3fZ");
        let thread = span.start_ns % 9 + 1;
        let ShopSpan { service, trace_id, span_id, .. } = span;
        let logger = "org.shop.stock.StockController";
        format!(
            "{time} {level:>5} 1 --- [{service}] [nio-8080-exec-{thread}] [{trace_id}-{span_id}] {logger:<40} : {message}"
        )
    }

    /// Python's logging with OpenTelemetry's instrumentation.
    pub fn python(self, span: &ShopSpan, level: &str, line_number: u32, message: &str) -> String {
        let time = self.time("%Y-%m-%d %H:%M:%S,%3f");
        let ShopSpan { service, trace_id, span_id, .. } = span;
        format!(
            "{time} {level} [{service}.consumer] [consumer.py:{line_number}] [trace_id={trace_id} span_id={span_id} \
             resource.service.name={service} trace_sampled=True] - {message}"
        )
    }

    /// PostgreSQL with Debian's prefix. `session` is `USER@DATABASE` and a space, or empty for a background process.
    pub fn postgres(self, pid: i64, session: &str, severity: &str, message: &str) -> String {
        format!("{} UTC [{pid}] {session}{severity}:  {message}", self.time("%Y-%m-%d %H:%M:%S%.3f"))
    }

    fn time(self, format: &str) -> impl Display {
        jiff::Timestamp::from_nanosecond(i128::from(self.0)).unwrap_or_default().strftime(format)
    }
}
