use super::*;

fn message(line: &str, detected: Level) -> Message {
    Meaning::of_line(line, LabelsRef::EMPTY, detected, None).message
}

fn blamed(message: &Message) -> String {
    let text = match &message.dependency {
        None if message.is_client_error => "client".to_owned(),
        None => "nothing".to_owned(),
        Some(Dependency::Dns(name)) => format!("dns {name}"),
        Some(Dependency::Peer { host, port, product, .. }) => {
            let port = port.map(|port| port.to_string()).unwrap_or_default();
            format!("{} {host} {port}", if product.is_empty() { "peer" } else { product })
        }
    };
    text.trim_end().to_owned()
}

#[test]
fn errors_blame_a_dependency_a_client_or_nothing() {
    let lines = include_str!("lines.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let mut wrong = Vec::new();
    for [expected, line] in Vec::from_iter(lines).as_chunks().0 {
        let found = blamed(&message(&line.replace("\\n", "\n").replace("\\t", "\t"), Level::Error));
        wrong.extend((found != *expected).then(|| format!("{found}, not {expected}: {line}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_levels_of_servers_count_and_their_prefixes_are_not_quoted() {
    let postgresql = "2026-12-30 21:00:00.123 UTC [77] ";
    let redis = "9839:M 30 Dec 2026 21:43:52.802 ";
    for (prefix, line, expected) in [
        (postgresql, "PANIC:  could not write to file", (Level::Error, true, "could not write to file")),
        (postgresql, "shop@shop FATAL:  role is locked", (Level::Error, false, "role is locked")),
        (
            postgresql,
            "LOG:  database system is shut down",
            (Level::Warning, false, "database system is shut down"),
        ),
        (redis, "# Background saving error", (Level::Error, false, "Background saving error")),
        (redis, "# User requested shutdown...", (Level::Warning, false, "User requested shutdown...")),
        (
            "2026/12/30 21:00:00 ",
            "[crit] 7#7: accept4() failed (24: Too many open files)",
            (Level::Error, false, "accept4() failed (24: Too many open files)"),
        ),
    ] {
        let found = message(&format!("{prefix}{line}"), Level::Info);
        assert_eq!((found.level, found.is_crash, found.text.as_str()), expected);
    }
    for line in [format!("{postgresql}LOG:  checkpoint starting: time"), format!("{redis}* DB saved on disk")]
    {
        assert_eq!(message(&line, Level::Info).level, Level::Info);
    }
}

#[test]
fn a_text_has_the_innermost_cause_and_the_other_end() {
    let nginx = concat!(
        "2026/12/30 21:00:00 [error] 17075#17075: *8483 connect() failed (111: Connection refused) while connecting to upstream, ",
        r#"client: 192.0.2.1, server: _, request: "GET /cart HTTP/1.1", upstream: "http://127.0.0.1:8000/cart", host: "shop.example""#
    );
    let java = "java.io.IOException: no answer from stock:8080\n\tat shop.Stock.get(Stock.java:7)\n\
        Caused by: java.net.ConnectException: Connection refused\n\tat shop.Stock.open(Stock.java:9)";
    let expected = r#"connect() failed (111: Connection refused) while connecting to upstream, upstream: "http://127.0.0.1:8000/cart""#;
    assert_eq!(message(nginx, Level::Error).text, expected);
    assert_eq!(message(java, Level::Error).text, "ConnectException: Connection refused (stock:8080)");
    let wrapped = message(
        &format!("ERROR no order: {}certificate has expired", "a step failed: ".repeat(30)),
        Level::Error,
    )
    .text;
    assert!(wrapped.starts_with("no order") && wrapped.ends_with("certificate has expired"), "{wrapped}");
    assert_eq!(wrapped.chars().count(), TEXT_CHARS_MAX);
}

#[test]
fn slow_statements_are_warnings_without_their_values() {
    let postgresql = |rest: &str| format!("2026-12-30 21:00:00.123 UTC [77] LOG:  duration: {rest}");
    let mysql = "# Query_time: 2.000317  Lock_time: 0.000000  Rows_sent: 1\n# Rows_affected: 0\nuse shop;\nSET timestamp=1798664400;\n\
        SELECT * FROM t2\n  WHERE name = 'it''s' AND id IN (1, 2, 3);";
    let redis = "1:M 30 Dec 2026 21:00:00.802 # Slow script detected: still in execution after 5000 milliseconds. \
        You can try killing the script using the SCRIPT KILL command. Script name is: restock.";
    let statement = "slow statement: SELECT * FROM t2 WHERE name = ? AND id IN (?)";
    let messages = [
        postgresql(
            "2001.5 ms  statement: SELECT * FROM t2 WHERE name = 'ann' AND id IN (7) /* trace 5f2b */",
        ),
        postgresql("150.0 ms  execute <unnamed>: SELECT * FROM t2 WHERE name = $1 AND id IN ($2,$3)"),
        mysql.to_owned(),
    ]
    .map(|line| message(&line, Level::Info));
    for found in &messages {
        assert_eq!(
            (found.level, &*found.text, found.fingerprint),
            (Level::Warning, statement, messages[0].fingerprint)
        );
    }
    assert_eq!(message(redis, Level::Info).text, "slow statement: restock.");
    assert_eq!(message(&postgresql("0.3 ms  statement: SELECT 1"), Level::Info).level, Level::Info);
}
