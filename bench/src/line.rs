//! Generates log lines from few words and many different IDs and numbers.

use std::fmt::Write;

/// Random numbers (xorshift64*). Every run gets the same ones.
pub struct Random(u64);

impl Default for Random {
    fn default() -> Self {
        Self(0x9e37_79b9_7f4a_7c15)
    }
}

impl Random {
    pub fn next_u64(&mut self) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        self.0.wrapping_mul(0x2545_f491_4f6c_dd1d)
    }

    pub fn below(&mut self, limit: u64) -> u64 {
        self.next_u64() % limit.max(1)
    }

    fn choose<'a>(&mut self, words: &[&'a str]) -> &'a str {
        words[self.below(words.len() as u64) as usize]
    }
}

const PATHS: &[&str] =
    &["/api/orders", "/api/users/login", "/static/app.js", "/api/cart", "/health", "/api/search"];
const LEVELS: &[&str] = &["info", "info", "info", "info", "debug", "warn", "error"];
const MESSAGES: &[&str] =
    &["order stored", "user logged in", "cache miss", "connection refused", "retrying call", "job done"];
const CLASSES: &[&str] = &["com.shop.orders.OrderService", "com.shop.pay.PayClient", "org.web.Dispatcher"];
const AGENTS: &[&str] = &[
    "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36",
    "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X)",
    "curl/8.5.0",
    "kube-probe/1.30",
];
const CONTROLLERS: &[&str] = &["replica_set.go", "deployment_controller.go", "kubelet.go", "reconciler.go"];
const SPACES: &[&str] = &["shop", "pay", "monitoring", "kube-system"];

/// Generates a line of `kind`, one of `corpus::KINDS`.
pub fn generate(kind: &str, random: &mut Random) -> String {
    let mut text = String::with_capacity(320);
    // Writing to a string cannot fail.
    let _ = match kind {
        "nginx" => nginx(&mut text, random),
        "json" => json(&mut text, random),
        "logfmt" => logfmt(&mut text, random),
        "java" => java(&mut text, random),
        _ => k8s(&mut text, random),
    };
    text
}

/// Generates a line of `kind` that also names a user and a deployment.
pub fn generate_long(kind: &str, random: &mut Random) -> String {
    let text = generate(kind, random);
    let user = random.below(50_000);
    let build = random.below(3);
    let region = random.choose(&["eu-west-1", "us-east-2", "ap-south-1"]);
    match text.strip_suffix('}') {
        Some(open) => format!(r#"{open},"user":"u{user}","region":"{region}","version":"2.14.{build}"}}"#),
        None => format!("{text} user=u{user} region={region} version=2.14.{build}"),
    }
}

/// Generates a JSON line of 14 fields, of which `http.status` is at least 500 in one line of 50.
pub fn generate_nested(random: &mut Random) -> String {
    let status = if random.below(50) == 0 { 500 + random.below(4) } else { 200 };
    let level = random.choose(LEVELS);
    let message = random.choose(MESSAGES);
    let path = random.choose(PATHS);
    let class = random.choose(CLASSES);
    let method = random.choose(&["GET", "GET", "POST", "PUT"]);
    let trace = random.next_u64();
    let span = random.next_u64() >> 16;
    let latency = latency_ms(random);
    let bytes = random.below(90_000);
    let user = random.below(50_000);
    let thread = random.below(16);
    let plan = random.choose(&["free", "team", "enterprise"]);
    let space = random.choose(SPACES);
    let http = format!(r#"{{"method":"{method}","path":"{path}","status":{status},"bytes":{bytes}}}"#);
    format!(
        r#"{{"level":"{level}","logger":"{class}","thread":"worker-{thread}","msg":"{message}","http":{http},"latency_ms":{latency},"user":{{"id":"u{user}","plan":"{plan}"}},"team":"{space}","trace_id":"{trace:016x}","span_id":"{span:012x}"}}"#
    )
}

fn status(random: &mut Random) -> u16 {
    [200, 200, 200, 204, 304, 404, 500, 502][random.below(8) as usize]
}

/// A duration in milliseconds. Short ones are more frequent.
fn duration_ms(random: &mut Random) -> u64 {
    let most = random.below(2000) + 1;
    random.below(most)
}

/// A duration with up to two decimals.
fn latency_ms(random: &mut Random) -> f64 {
    (100 * duration_ms(random) + random.below(100)) as f64 / 100.0
}

fn nginx(text: &mut String, random: &mut Random) -> std::fmt::Result {
    let a = random.below(4);
    let b = random.below(250);
    let c = random.below(250);
    let ms = duration_ms(random);
    write!(
        text,
        "10.{a}.{b}.{c} - - [21/Nov/2026:10:{:02}:{:02} +0000] ",
        random.below(60),
        random.below(60)
    )?;
    write!(text, "\"GET {}?id={} HTTP/1.1\" ", random.choose(PATHS), random.below(100_000))?;
    write!(text, "{} {} \"-\" \"{}\" ", status(random), random.below(50_000), random.choose(AGENTS))?;
    write!(text, "{}.{:03}", ms / 1000, ms % 1000)
}

fn json(text: &mut String, random: &mut Random) -> std::fmt::Result {
    write!(text, "{{\"level\":\"{}\",\"msg\":\"{}\",", random.choose(LEVELS), random.choose(MESSAGES))?;
    write!(
        text,
        "\"trace_id\":\"{:016x}\",\"span_id\":\"{:012x}\",",
        random.next_u64(),
        random.next_u64() >> 16
    )?;
    write!(text, "\"status\":{},\"latency_ms\":{},", status(random), latency_ms(random))?;
    write!(text, "\"http\":{{\"path\":\"{}\",\"bytes\":{}}}}}", random.choose(PATHS), random.below(90_000))
}

fn logfmt(text: &mut String, random: &mut Random) -> std::fmt::Result {
    write!(
        text,
        "level={} msg=\"{}\" path={} ",
        random.choose(LEVELS),
        random.choose(MESSAGES),
        random.choose(PATHS)
    )?;
    write!(text, "status={} duration={}ms ", status(random), latency_ms(random))?;
    write!(text, "request_id={:016x} shard={}", random.next_u64(), random.below(64))
}

fn java(text: &mut String, random: &mut Random) -> std::fmt::Result {
    let class = random.choose(CLASSES);
    let message = random.choose(MESSAGES);
    write!(text, "2026-11-21 10:{:02}:{:02},{:03} ", random.below(60), random.below(60), random.below(1000))?;
    let failed = random.below(4) == 0;
    let level = if failed { "ERROR" } else { random.choose(&["INFO", "INFO", "WARN", "DEBUG"]) };
    write!(
        text,
        "{level} [worker-{}] {class} - {message} for order {}",
        random.below(16),
        random.below(1 << 20)
    )?;
    for _ in 0..if failed { 2 + random.below(6) } else { 0 } {
        let part = random.choose(&["Service", "Client", "Proxy"]);
        write!(text, "\n\tat {class}.call({part}.java:{})", random.below(900))?;
    }
    Ok(())
}

fn k8s(text: &mut String, random: &mut Random) -> std::fmt::Result {
    let level = random.choose(&["I", "I", "I", "W", "E"]);
    write!(
        text,
        "{level}1121 10:{:02}:{:02}.{:06}       1 ",
        random.below(60),
        random.below(60),
        random.below(1_000_000)
    )?;
    write!(
        text,
        "{}:{}] \"{}\" ",
        random.choose(CONTROLLERS),
        100 + random.below(40) * 7,
        random.choose(MESSAGES)
    )?;
    write!(
        text,
        "pod=\"{}/web-{:05x}-{:05x}\" ",
        random.choose(SPACES),
        random.below(300) * 2741,
        random.below(900) * 611
    )?;
    write!(
        text,
        "node=\"ip-10-0-{}-{}\" took=\"{}ms\"",
        random.below(4),
        random.below(60),
        duration_ms(random)
    )
}
