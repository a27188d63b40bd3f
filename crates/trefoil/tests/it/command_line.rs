//! Runs every command against a server and checks its output.

use crate::harness::{Server, http_client, run, run_on, trefoil};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use testkit::Corpus;

/// Lines of a file without their line breaks (`\n` or `\r\n`).
fn read_lines(path: &Path) -> Vec<String> {
    std::fs::read_to_string(path).unwrap().lines().map(str::to_owned).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn loaded_files_are_returned_unchanged() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("generated.log");
    let lines =
        (0..9000).map(|n| format!("{n} GET /item/{} \"naïve 日本語\" took={}ms\r\n", n % 70, n * 7 % 900));
    std::fs::write(&path, lines.collect::<String>()).unwrap();
    push_and_check(&[path]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Loghub's samples"]
async fn real_log_files_are_returned_unchanged() {
    push_and_check(&Corpus::Loghub.files("log").unwrap()).await;
}

async fn push_and_check(files: &[PathBuf]) {
    let mut server = Server::new("");
    server.start().await;
    let mut push = trefoil(&["push", "--label", "app=files", "--addr", &server.url()]);
    let printed = run(push.args(files));
    let lines: Vec<Vec<String>> = files.iter().map(|path| read_lines(path)).collect();
    let count: usize = lines.iter().map(Vec::len).sum();
    assert!(printed.err.starts_with(&format!("{count} lines, ")), "{}", printed.err);
    let plural = if files.len() == 1 { "" } else { "s" };
    assert!(printed.err.contains(&format!(" from {} file{plural} in ", files.len())), "{}", printed.err);
    let query = format!("query them with: trefoil query '{{app=\"files\"}}' --addr {}\n", server.url());
    assert!(printed.err.ends_with(&query), "{}", printed.err);

    check_files(&server, files, &lines);
    server.flush().await;
    check_files(&server, files, &lines);
}

fn check_files(server: &Server, files: &[PathBuf], lines: &[Vec<String>]) {
    for (path, lines) in files.iter().zip(lines) {
        let selector = format!("{{app=\"files\", filename=\"{}\"}}", path.display());
        let found =
            run_on(server, &["query", &selector, "--limit", "0", "-o", "raw", "--forward", "--quiet"]);
        assert!(found.lines().eq(lines.iter()), "{} has changed", path.display());
        let newest = run_on(server, &["query", &selector, "--limit", "3", "-o", "raw"]);
        assert!(newest.lines().eq(lines.iter().rev().take(3)), "{newest}");
    }
}

/// A server with two streams, each with ten lines of nine bytes.
async fn start_small_server() -> (Server, tempfile::TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let mut server = Server::new("");
    server.start().await;
    for app in ["shop", "till"] {
        let path = dir.path().join(app);
        let lines: String = (0..10).map(|n| format!("{app} no {n}\n")).collect();
        std::fs::write(&path, lines).unwrap();
        let label = format!("app={app}");
        let printed =
            run(trefoil(&["push", "--quiet", "--label", &label, "--addr", &server.url()]).arg(&path));
        assert_eq!((printed.out.as_str(), printed.err.as_str()), ("", ""));
    }
    (server, dir)
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_print_lists_and_tables() {
    let (server, dir) = start_small_server().await;
    let shop = dir.path().join("shop");
    let till = dir.path().join("till");
    assert_eq!(run_on(&server, &["labels"]), "app\nfilename\nservice_name\n");
    assert_eq!(run_on(&server, &["labels", "app"]), "shop\ntill\n");
    let stream = |app: &str, path: &Path| {
        format!("{{app=\"{app}\", filename=\"{}\", service_name=\"{app}\"}}\n", path.display())
    };
    let both = stream("shop", &shop) + &stream("till", &till);
    assert_eq!(run_on(&server, &["series"]), both);
    assert_eq!(run_on(&server, &["series", "{app=\"till\"}"]), stream("till", &till));
    assert_eq!(
        run_on(&server, &["series", "--analyze-labels"]),
        "2 streams, 3 labels\n\
         label         values  streams\n\
         app           2       2\n\
         filename      2       2\n\
         service_name  2       2\n"
    );
    let stats = run_on(&server, &["stats", "{app=~\".+\"}"]);
    // Each line has 9 bytes of text and 21 of metadata: `detected_level` and `unknown`.
    assert_eq!(stats, "         count\nstreams  2\nchunks   2\nentries  20\nbytes    600 (600 B)\n");
    let volume = run_on(&server, &["volume", "{app=~\".+\"}", "--by", "app"]);
    let bar = "█".repeat(30);
    assert_eq!(
        volume,
        format!("series        bytes\n{{app=\"shop\"}}  300 B  {bar}\n{{app=\"till\"}}  300 B  {bar}\n")
    );
    let counts = run_on(&server, &["instant", "sum by (app) (count_over_time({app=~\".+\"}[1h]))"]);
    assert_eq!(counts, "series        value\n{app=\"shop\"}  10\n{app=\"till\"}  10\n");
    assert_eq!(run_on(&server, &["instant", "1 + 1"]), "2\n");
    let json = run_on(&server, &["query", "{app=\"shop\"} |= \"no 7\"", "-o", "jsonl", "-q"]);
    let row: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(row["line"], "shop no 7");
    assert_eq!(row["labels"]["app"], "shop");
    assert_eq!(row["metadata"], serde_json::json!(["detected_level"]));
    let series =
        run_on(&server, &["query", "sum by (app) (count_over_time({app=\"shop\"}[1h]))", "-o", "jsonl"]);
    let last: serde_json::Value = serde_json::from_str(series.lines().last().unwrap()).unwrap();
    assert_eq!((&last["labels"]["app"], &last["value"]), (&"shop".into(), &10.0.into()));
    let refused = trefoil(&["query", "{app=", "--addr", &server.url()]).output().unwrap();
    let err = String::from_utf8(refused.stderr).unwrap();
    assert_eq!(refused.status.code(), Some(1));
    assert!(err.starts_with("trefoil: parse error"), "{err}");
    check_words_and_variables(&server);
    check_status_lists(&server, dir.path()).await;
}

fn check_words_and_variables(server: &Server) {
    assert_eq!(run_on(server, &["query", "\"NO 7\" -shop", "-o", "raw"]), "till no 7\n");
    assert_eq!(run_on(server, &["query", "till", "-o", "raw", "-n", "1"]), "till no 9\n");
    assert_eq!(run_on(server, &["instant", "$__rate_interval"]), "300\n");
    let count = run_on(server, &["instant", "sum(count_over_time({app=\"shop\"}[$__auto]))"]);
    assert!(count.ends_with("10\n"), "{count}");
}

async fn check_status_lists(server: &Server, dir: &Path) {
    let post = async |path: &str, body: serde_json::Value| {
        let request = http_client().post(format!("{}/alertmanager/api/v2/{path}", server.url()));
        let request = request.header("content-type", "application/json").body(body.to_string());
        assert_eq!(request.send().await.unwrap().status(), 200);
    };
    let has_row = |command: &str, cells: &[&str]| {
        let table = run_on(server, &[command]);
        assert!(table.lines().any(|row| cells.iter().all(|cell| row.contains(cell))), "{table}");
    };
    let alert = |name| serde_json::json!({"labels": {"alertname": name, "app": "shop"}, "annotations": {"summary": "No orders"}});
    post("alerts", serde_json::json!([alert("Down"), alert("Slow")])).await;
    let silence = serde_json::json!({
        "matchers": [{"name": "alertname", "value": "Sl.*", "isRegex": true}],
        "startsAt": "2020-01-01T00:00:00Z",
        "endsAt": model::time::rfc3339(base::Clock::System.now_ns() + base::unit::HOUR_NS),
        "createdBy": "ann",
        "comment": "known",
    });
    post("silences", silence).await;
    has_row("alerts", &["Down", "firing", "app=\"shop\"", "No orders"]);
    has_row("alerts", &["Slow", "silenced"]);
    has_row("silences", &["active", "alertname=~\"Sl.*\"", "ann", "known"]);
    std::fs::write(dir.join("failures"), "ERROR the card was refused\n").unwrap();
    run(trefoil(&["push", "-q", "--label", "app=bank", "--addr", &server.url()]).arg(dir.join("failures")));
    has_row("errors", &["1  ", "bank", "the card was refused"]);
    has_row("usage", &["till", "300 B", " 10 "]);
}

#[tokio::test(flavor = "multi_thread")]
async fn tail_prints_existing_and_new_lines() {
    let (server, dir) = start_small_server().await;
    let mut tail = trefoil(&["tail", "{app=\"shop\"}", "-n", "2", "-o", "raw", "--addr", &server.url()])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut printed = BufReader::new(tail.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert_eq!(printed.next().as_deref(), Some("shop no 8"));
    assert_eq!(printed.next().as_deref(), Some("shop no 9"));
    let more = dir.path().join("more");
    std::fs::write(&more, "one more\nand another").unwrap();
    run(trefoil(&["push", "-q", "--label", "app=shop", "--addr", &server.url()]).arg(&more));
    assert_eq!(printed.next().as_deref(), Some("one more"));
    assert_eq!(printed.next().as_deref(), Some("and another"));
    tail.kill().unwrap();
    tail.wait().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn tail_goes_on_after_a_restart_with_each_line_once() {
    let (mut server, dir) = start_small_server().await;
    let url = server.url();
    let push = |text: &str| {
        let path = dir.path().join("more");
        std::fs::write(&path, text).unwrap();
        run(trefoil(&["push", "-q", "--label", "app=shop", "--addr", &url]).arg(&path));
    };
    let mut tail = trefoil(&["tail", "{app=\"shop\"}", "-n", "1", "-o", "raw", "--addr", &url])
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut printed = BufReader::new(tail.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert_eq!(printed.next().as_deref(), Some("shop no 9"));
    push("before");
    assert_eq!(printed.next().as_deref(), Some("before"));
    server.kill();
    server.start().await;
    push("after");
    push("last");
    assert_eq!([printed.next().as_deref(), printed.next().as_deref()], [Some("after"), Some("last")]);
    tail.kill().unwrap();
    tail.wait().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_name_the_cause_once_with_an_example() {
    let (server, _dir) = start_small_server().await;
    for (args, expected) in [
        (
            &["instant", "hello"][..],
            "there is no metric hello in this time range. To search lines: trefoil query '{",
        ),
        (
            &["query", "rate(a[$__rate_interval]) +"],
            "trefoil: invalid parameter \"query\": 1:28: parse error",
        ),
        (&["query", "{app="], "An example: trefoil query '{app=\"shop\"} |= \"error\"'"),
        (&["query", "{ span.x = "], "An example: trefoil query '{ resource.service.name = \"shop\""),
        (&["query", "{app=\"x\"}", "--from", "soon"], "--from \"soon\" is no time; examples are now, -1h"),
        (&["tail", "{app="], "An example: trefoil tail"),
        (&["labels", "--addr", "ftp://x"], "an example is --addr http://127.0.0.1:3100"),
        (&["config", "--set", "server.http_listen_prot=1"], "unknown key in --set"),
    ] {
        let done = trefoil(args).env("LOKI_ADDR", server.url()).output().unwrap();
        let err = String::from_utf8(done.stderr).unwrap();
        assert!(done.status.code() == Some(1) && err.contains(expected), "{args:?}: {err}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_may_leave() {
    let (server, _dir) = start_small_server().await;
    for command in ["config --reference", "query '{app=\"shop\"}' -o raw", "completions bash", "labels"] {
        let script =
            format!("{} {command} 2>&1 | true; exit ${{PIPESTATUS[0]}}", env!("CARGO_BIN_EXE_trefoil"));
        let done =
            Command::new("bash").args(["-c", &script]).env("LOKI_ADDR", server.url()).output().unwrap();
        let text = String::from_utf8_lossy(&done.stderr).into_owned();
        assert!(done.status.success() && !text.contains("panicked"), "{command}: {text}");
    }
}

#[test]
fn a_missing_server_gives_a_helpful_error() {
    let done = trefoil(&["labels", "--addr", "http://127.0.0.1:9"]).output().unwrap();
    assert_eq!(done.status.code(), Some(1));
    let err = String::from_utf8(done.stderr).unwrap();
    assert!(err.starts_with("trefoil: no response from http://127.0.0.1:9; start a server with"), "{err}");
}

#[test]
fn check_and_config_explain_a_file() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("loki.yaml");
    let text = "server:\n  http_listen_port: ${PORT:3201}\n\
                memberlist: {join_members: [a]}\n\
                limits_config: {retention_period: 30d}\n\
                trefoil: {head_memory: 1GB}\n\
                nonsense: 1\n";
    std::fs::write(&file, text).unwrap();
    let path = file.to_str().unwrap();
    let printed = run(&mut trefoil(&["check", "--expand-env", path]));
    assert_eq!(
        printed.out,
        format!(
            "This is a configuration of Trefoil.\n\n\
             ignored     limits_config.retention_period  a new installation applies it from Trefoil's own file; \
             otherwise it has no effect without compactor.retention_enabled\n\
             used        memberlist.join_members\n\
             ignored     nonsense                        unknown key; see `trefoil config --reference`\n\
             used        server.http_listen_port\n\
             used        trefoil.head_memory\n\
             \nThese limits of each tenant are not set, and follow trefoil.head_memory (1GB here):\n\n\
             max_global_series_per_user           500000\n\
             metrics_generator_max_active_series  100000\n\
             max_global_streams_per_user          100000\n\
             ingestion_rate_mb                    32\n\
             ingestion_burst_size_mb              64\n\
             ingestion_rate_limit_bytes           32000000\n\
             ingestion_burst_size_bytes           64000000\n\
             \nData directory: ./data\n\
             Retention of logs: forever\nRetention of metrics: forever\nRetention of traces: forever\n\
             A retention that the installation has stored applies instead; see Server → Retention in the UI.\n\
             \nThe server starts, but ignores the unknown keys above; correct or remove them. Run it with:\n\
             trefoil -config.file={path} -config.expand-env=true\n"
        )
    );
    let printed = run(trefoil(&["config", "--config.file", path, "--config.expand-env"]).env("PORT", "3202"));
    assert!(printed.out.contains("\n  http_listen_port: 3202\n"), "{}", printed.out);
    let without = trefoil(&["check", path]).output().unwrap();
    assert_eq!(without.status.code(), Some(1));
    let err = String::from_utf8(without.stderr).unwrap();
    assert!(err.contains("${PORT:3201}") && err.contains("--expand-env"), "{err}");
}

#[test]
fn check_reads_the_receivers_of_an_alertmanager() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("alertmanager.yml");
    let text =
        "route: {receiver: a}\nreceivers: [{name: a, webhook_configs: [{url: 'http://127.0.0.1:9'}]}]\n";
    std::fs::write(&file, text).unwrap();
    let path = file.to_str().unwrap();
    let printed = run(&mut trefoil(&["check", path]));
    assert!(
        printed.out.contains("is valid. Name this file in alertmanager.fallback_config_file"),
        "{}",
        printed.out
    );
    std::fs::write(&file, text.replace("receiver: a", "receiver: b")).unwrap();
    let refused = trefoil(&["check", path]).output().unwrap();
    assert_eq!(refused.status.code(), Some(1));
    let err = String::from_utf8(refused.stderr).unwrap();
    assert!(err.contains("undefined receiver \"b\" used in route"), "{err}");
}

#[test]
#[ignore = "needs Loki's recorded answers"]
fn a_configuration_of_loki_is_valid() {
    let file = Corpus::LokiAnswers.folder().unwrap().join("loki-reference.yaml");
    let flag = format!("-config.file={}", file.display());
    let mut command = trefoil(&[&flag, "-config.expand-env=true", "-verify-config"]);
    command.env("CONF_HTTP_PORT", "3100").env("CONF_GRPC_PORT", "9095");
    let printed = run(command.env("CONF_DATA_DIR", "/data").env("CONF_OVERRIDES", ""));
    assert_eq!(printed.out, "config is valid\n");
    assert!(
        printed.err.contains(
            "not used: compactor.working_directory: compaction and retention need no working directory\n"
        ),
        "{}",
        printed.err
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn loki_flags_work() {
    let mut server = Server::new("");
    let log = server.data().join("elsewhere");
    server.flags = vec![
        "-target".to_owned(),
        "all".to_owned(),
        format!("-ingester.wal-dir={}", log.display()),
        "-validation.reject-old-samples=false".to_owned(),
        "-querier.max-concurrent".to_owned(),
        "7".to_owned(),
    ];
    server.start().await;
    let config =
        http_client().get(format!("{}/config", server.url())).send().await.unwrap().text().await.unwrap();
    assert!(config.contains("max_concurrent: 7") && config.contains("reject_old_samples: false"), "{config}");
    assert!(log.is_dir() && !server.data().join("wal").exists());
}

/// The text behind `name` in a report.
fn row<'a>(report: &'a str, name: &str) -> &'a str {
    let row = report.lines().find_map(|line| line.strip_prefix("  ")?.strip_prefix(name)?.strip_prefix(' '));
    row.unwrap_or_else(|| panic!("no row {name} in\n{report}")).trim_start()
}

#[tokio::test(flavor = "multi_thread")]
async fn explain_prints_plan_estimate_and_actual_costs() {
    let (server, dir) = start_small_server().await;
    let query = "{app=\"shop\"} |= \"no 7\" | json | status>=500";
    let report = run_on(&server, &["explain", query]);
    let mut lines = report.lines();
    assert_eq!((lines.next(), lines.next()), (Some(query), Some("")));
    assert_eq!(lines.next(), Some(format!("leaf 1  {query}").as_str()));
    assert_eq!(row(&report, "selector"), "{app=\"shop\"}");
    assert_eq!(
        row(&report, "stages"),
        "|= \"no 7\"      store  searched in templates and columns; filters skip pages without its words and long ids"
    );
    assert!(
        report.contains("| status>=500  engine label filter after json: the label comes from the line\n"),
        "{report}"
    );
    assert_eq!((row(&report, "streams"), row(&report, "in memory")), ("1", "10 lines, 300 B"));
    assert_eq!(row(&report, "in blocks"), "0 of 0 in the time range, 0 pages");
    assert!(report.ends_with("Use --run to see its actual costs.\n"), "{report}");

    server.flush().await;
    let count = "sum by (app) (count_over_time({app=~\".+\"}[1h])) > 1";
    let report = run_on(&server, &["explain", count, "--run"]);
    assert!(report.contains("\n  >\n  ├─ leaf 1\n  └─ 1\n\nleaf 1  count_over_time("), "{report}");
    assert_eq!((row(&report, "streams"), row(&report, "in memory")), ("2", "0 lines, 0 B"));
    assert_eq!(row(&report, "in blocks"), "1 of 1 in the time range, 1 page");
    assert!(row(&report, "filters").starts_with("not used: "), "{report}");
    assert!(row(&report, "to fetch").starts_with("directory "), "{report}");
    assert_eq!(row(&report, "pages"), "1 of 1 read, 0 skipped by filters");
    assert!(row(&report, "lines").starts_with("20 read from blocks, 0 from memory; "), "{report}");
    let json: serde_json::Value =
        serde_json::from_str(&run_on(&server, &["explain", count, "--json"])).unwrap();
    assert_eq!(json["leaves"][0]["estimate"]["pages"], 1);
    assert_eq!(json["actual"], serde_json::Value::Null);
    check_inspect(&server, dir.path());
}

/// Inspects the only block of `server` and damaged copies of it in `dir`.
fn check_inspect(server: &Server, dir: &Path) {
    let bucket = server.data().join("bucket");
    let find = Command::new("find").arg(&bucket).args(["-name", "*.block"]).output().unwrap();
    let path = String::from_utf8(find.stdout).unwrap().lines().next().unwrap().to_owned();
    let report = run(&mut trefoil(&["inspect", &path])).out;
    assert!(report.starts_with(&format!("{path}\n  tenant    fake, logs\n")), "{report}");
    assert_eq!(row(&report, "rows"), "20 in 2 streams and 1 page");
    for line in ["\nspace\n", "\nstreams\n", "\npages\n", "\npage 0: sections\n", " times (rises) "] {
        assert!(report.contains(line), "{line} is not in\n{report}");
    }
    assert!(report.contains("{app=\"shop\", filename="), "{report}");
    // The block can also be named as in the storage.
    let name = path.strip_prefix(&format!("{}/", bucket.display())).unwrap();
    let data = server.data().display().to_string();
    let named = run(&mut trefoil(&["inspect", name, "--data", &data])).out;
    assert_eq!(named.lines().skip(1).collect::<Vec<_>>(), report.lines().skip(1).collect::<Vec<_>>());
    let json = run(&mut trefoil(&["inspect", &path, "--json"])).out;
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!((&json["block"]["rows"], &json["pages"][0]["rows"]), (&20.into(), &20.into()));

    let fails = |args: &[&str], why: &str| {
        let done = trefoil(args).output().unwrap();
        let err = String::from_utf8(done.stderr).unwrap();
        assert_eq!(done.status.code(), Some(1), "{err}");
        assert!(err.starts_with("trefoil: ") && err.contains(why), "{err}");
    };
    fails(&["inspect", &path, "--page", "9"], "there is no page 9: the block has 1 pages, numbered from 0");
    fails(&["inspect", "no/such.block", "--data", &data], "is neither a local file nor an object in");
    let damaged = dir.join("damaged.block");
    let bytes = std::fs::read(&path).unwrap();
    let damage = |at: usize| {
        let mut bytes = bytes.clone();
        bytes[at] ^= 1;
        std::fs::write(&damaged, bytes).unwrap();
        damaged.display().to_string()
    };
    fails(&["inspect", &damage(10)], "wrong checksum");
    fails(&["inspect", &damage(bytes.len() - 20)], "wrong checksum of the footer");
    fails(&["inspect", &damage(bytes.len() - 120)], "wrong checksum in the tail");
    std::fs::write(&damaged, &bytes[..50]).unwrap();
    fails(&["inspect", &damaged.display().to_string()], "an object of 50 bytes is too small to be a block");
}

#[tokio::test(flavor = "multi_thread")]
async fn query_prints_tables() {
    let mut server = Server::new("");
    server.start().await;
    let start_ns = crate::harness::now_ns() - 60_000_000_000;
    let lines =
        ["path=/a took=1s", "path=/a took=500ms", "path=/b", "path=/c took=2s"].into_iter().zip(start_ns..);
    let values: Vec<_> = lines.map(|(line, ts_ns)| [ts_ns.to_string(), line.to_owned()]).collect();
    server.push(&serde_json::json!({"streams": [{"stream": {"app": "shop"}, "values": values}]})).await;
    let query = r#"{app="shop"} | logfmt | stats count(), avg(took) by (path) | limit 2"#;
    assert_eq!(run_on(&server, &["query", query]), "path  count  avg_took\n/a    2      0.75\n/b    1\n");
    assert_eq!(run_on(&server, &["query", "-o", "raw", query]), "/a\t2\t0.75\n/b\t1\t\n");
    let objects = run_on(&server, &["query", "-o", "jsonl", query]);
    let last: serde_json::Value = serde_json::from_str(objects.lines().last().unwrap()).unwrap();
    assert_eq!(last, serde_json::json!({"path": "/b", "count": 1, "avg_took": null}));
    assert!(run_on(&server, &["explain", query]).contains("computes count, avg_took in one reading"));
}

#[tokio::test(flavor = "multi_thread")]
async fn query_says_what_its_result_leaves_out() {
    let mut server = Server::with_limits("max_entries_limit_per_query: 4");
    server.start().await;
    let start_ns = crate::harness::now_ns() - 60_000_000_000;
    let values: Vec<_> = (0..6).map(|n| [(start_ns + n).to_string(), format!("id={n}")]).collect();
    server.push(&serde_json::json!({"streams": [{"stream": {"app": "shop"}, "values": values}]})).await;
    let query = |text: &str, flags: &[&str]| {
        let output = trefoil(&["query", text, "--addr", &server.url()]).args(flags).output().unwrap();
        let rows = String::from_utf8(output.stdout).unwrap().lines().count();
        (output.status.code(), rows, String::from_utf8(output.stderr).unwrap())
    };
    let all = ["--limit", "0", "-o", "raw"];
    for stage in ["distinct id", "sort by (id)", "stats count() by (id)"] {
        let (code, rows, err) = query(&format!("{{app=\"shop\"}} | logfmt | {stage}"), &all);
        assert_eq!((code, rows), (Some(1), 4), "{stage}: {err}");
        assert!(err.contains("the result may be cut off"), "{stage}: {err}");
        let (code, rows, err) = query(&format!("{{app=\"shop\"}} | logfmt | id < 3 | {stage}"), &all);
        assert_eq!((code, rows), (Some(0), 3), "{stage}: {err}");
    }
    let (code, _, err) = query("sum(rate({app=\"shop\"}[1m]))", &["--since", "30d"]);
    assert_eq!(code, Some(0), "{err}");
    assert!(err.contains("evaluated every 3h with a window of 1m"), "{err}");
}

#[test]
fn checks_name_the_filters_that_differ_from_loki() {
    let dir = tempfile::tempdir().unwrap();
    let rules =
        "groups: [{name: g, rules: [{alert: Done, expr: 'rate({a=`b`} | json | msg=~`done.*` [1m]) > 0'}]}]";
    std::fs::write(dir.path().join("rules.yaml"), rules).unwrap();
    std::fs::write(dir.path().join("trefoil.yaml"), "rule_files: [rules.yaml]").unwrap();
    for args in [&["rules", "check", "rules.yaml"][..], &["check", "trefoil.yaml"]] {
        let printed = run(trefoil(args).current_dir(dir.path())).out;
        assert!(printed.contains(r#"| msg=~"done.*" in the rule Done"#), "{printed}");
    }
}

#[test]
fn check_reads_rule_files_and_dashboards() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("file");
    let cases = [
        ("groups: [{name: g, rules: [{alert: Down, expr: up == 0}]}]", true, "1 rules found"),
        ("groups: [{name: g, rules: [{alert: Down, expr: up ==}]}]", false, "1 of 1 files are invalid"),
        (r#"{"title": "Shop", "panels": []}"#, true, "This is a dashboard"),
        (r#"{"title": "Shop", "panels": [],}"#, false, "is not valid JSON"),
    ];
    for (text, is_valid, expected) in cases {
        std::fs::write(&file, text).unwrap();
        let done = trefoil(&["check"]).arg(&file).output().unwrap();
        let printed = String::from_utf8([done.stdout, done.stderr].concat()).unwrap();
        assert_eq!(done.status.success(), is_valid, "{printed}");
        assert!(printed.contains(expected), "{printed}");
    }
}
