//! Lines to measure with: generated ones, and lines of a file repeated until they fill a page.

use model::{LabelsRef, RowColumns, RowRef};

/// Pseudo-random numbers, the same in each run.
pub struct Random(pub u64);

impl Random {
    /// The next number below `limit`.
    pub fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % limit
    }

    /// One of `choices`. The first ones are the most frequent.
    fn pick<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        let count = choices.len() as u64;
        choices[self.below(count).min(self.below(count)) as usize]
    }

    fn hex(&mut self, digits: usize) -> String {
        (0..digits).map(|_| char::from(b"0123456789abcdef"[self.below(16) as usize])).collect()
    }
}

/// Generates a line for a Unix time in milliseconds.
type LineGenerator = fn(&mut Random, u64) -> String;

/// Generators by the name of their format.
pub const GENERATORS: [(&str, LineGenerator); 4] =
    [("json", json), ("logfmt", logfmt), ("nginx", nginx), ("java", java)];

const PATHS: [&str; 6] = ["/api/items", "/api/orders", "/api/cart", "/login", "/healthz", "/api/users"];
const MESSAGES: [&str; 6] = [
    "request finished",
    "cache miss, asking the database",
    "order placed",
    "retrying after timeout",
    "connection refused",
    "user logged in",
];

fn level(random: &mut Random) -> &'static str {
    random.pick(&["info", "debug", "warn", "error"])
}

/// Time of day of a Unix time.
fn time_of_day(ms: u64) -> String {
    format!("{:02}:{:02}:{:02}.{:03}", ms / 3_600_000 % 24, ms / 60_000 % 60, ms / 1000 % 60, ms % 1000)
}

fn json(random: &mut Random, ms: u64) -> String {
    format!(
        "{{\"time\":\"2026-11-21T{}Z\",\"level\":\"{}\",\"service\":\"checkout\",\"msg\":\"{}\",\"trace_id\":\"{}\",\
         \"http\":{{\"method\":\"{}\",\"path\":\"{}/{}\",\"status\":{},\"duration_ms\":{}}},\"user\":{},\"ok\":{}}}",
        time_of_day(ms),
        level(random),
        random.pick(&MESSAGES),
        random.hex(32),
        random.pick(&["GET", "POST", "PUT"]),
        random.pick(&PATHS),
        random.below(100_000),
        random.pick(&["200", "200", "200", "404", "500", "502"]),
        random.below(2000),
        random.below(5000),
        random.pick(&["true", "false"]),
    )
}

fn logfmt(random: &mut Random, ms: u64) -> String {
    format!(
        "ts=2026-11-21T{}Z level={} caller=metrics.go:{} org_id=tenant-{} traceID={} latency=fast query=\"{{app=\\\"{}\\\"}}\" \
         duration={}.{}ms status={} throughput={}MB total_bytes={}",
        time_of_day(ms),
        level(random),
        100 + random.below(5),
        random.below(40),
        random.hex(16),
        random.pick(&["web", "db", "queue", "auth"]),
        random.below(900),
        random.below(1_000_000),
        random.pick(&["200", "200", "400", "499", "500"]),
        random.below(300),
        random.below(90_000_000),
    )
}

fn nginx(random: &mut Random, ms: u64) -> String {
    format!(
        "10.{}.{}.{} - - [21/Nov/2026:{} +0000] \"{} {}/{}?page={} HTTP/1.1\" {} {} \"https://shop.example/{}\" \
         \"Mozilla/5.0 (X11; Linux x86_64) {}\" {:.3}",
        random.below(4),
        random.below(256),
        random.below(256),
        &time_of_day(ms)[..8],
        random.pick(&["GET", "POST"]),
        random.pick(&PATHS),
        random.below(20_000),
        random.below(20),
        random.pick(&["200", "200", "200", "304", "404", "502"]),
        random.below(60_000),
        random.pick(&["", "cart", "search", "item"]),
        random.pick(&["Firefox/131.0", "Chrome/130.0.0.0 Safari/537.36", "curl/8.5.0"]),
        random.below(3000) as f64 / 1000.0,
    )
}

fn java(random: &mut Random, ms: u64) -> String {
    let class = random.pick(&["OrderService", "CartRepository", "PaymentClient", "SessionFilter"]);
    match random.below(6) {
        0 => format!(
            "\tat com.example.shop.{class}.{}({class}.java:{})",
            random.pick(&["run", "find", "save"]),
            random.below(400)
        ),
        1 => format!(
            "java.lang.IllegalStateException: order {} is {}",
            random.below(1_000_000),
            random.pick(&["closed", "unknown"])
        ),
        _ => format!(
            "2026-11-21 {} {:5} {} --- [http-nio-8080-exec-{}] c.example.shop.{class} : {} for user {} in {} ms",
            time_of_day(ms),
            level(random).to_uppercase(),
            17,
            random.below(20),
            random.pick(&MESSAGES),
            random.below(100_000),
            random.below(4000),
        ),
    }
}

/// Rows with lines from `next_line`, about `bytes` in all. Timestamps have nanoseconds and exponentially
/// distributed gaps, which is nearly the worst case for their compression.
pub fn generate(bytes: usize, mut next_line: impl FnMut(&mut Random, u64) -> Vec<u8>) -> RowColumns {
    let mut random = Random(1);
    let mut lines: Vec<(i64, Vec<u8>)> = Vec::new();
    let mut ts_ns = 1_700_000_000_000_000_000i64;
    let mut generated = 0;
    while generated < bytes {
        let gap = -((random.below(1_000_000) as f64 + 1.0) / 1_000_001.0).ln() * 2e7;
        ts_ns += gap as i64;
        let line = next_line(&mut random, (ts_ns / 1_000_000) as u64);
        generated += line.len();
        lines.push((ts_ns, line));
    }
    let rows =
        lines.iter().map(|(ts_ns, line)| RowRef { ts_ns: *ts_ns, body: line, metadata: LabelsRef::EMPTY });
    RowColumns::from_rows(rows)
}

/// Rows with the lines of `text`, about `bytes` in all. When lines are used again, a quarter of their digits
/// change.
pub fn repeat(text: &[u8], bytes: usize) -> RowColumns {
    let lines: Vec<&[u8]> = text.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()).collect();
    let mut at = 0;
    generate(bytes, |random, _| {
        let mut line = lines[at % lines.len()].to_vec();
        for digit in line.iter_mut().filter(|byte| at >= lines.len() && byte.is_ascii_digit()) {
            if random.below(4) == 0 {
                *digit = b'0' + random.below(10) as u8;
            }
        }
        at += 1;
        line
    })
}
