//! Loads log files into a server and reads their lines back.

use crate::harness::{Server, run, run_on, trefoil, wait_for_value};
use serde_json::Value;
use std::io::Write as _;
use std::process::Stdio;

/// A line of each of many programs, with its time in UTC.
const LINES: &[(&str, &str, &str)] = &[
    ("android", "03-17 16:13:38.811  1702  2395 D WindowManager: open", "03-17T16:13:38.811Z"),
    ("apache", "[Sun Dec 04 04:47:44 2005] [notice] workerEnv.init() ok", "2005-12-04T04:47:44Z"),
    (
        "bluegene",
        "- 1117838570 2005.06.03 R02 2005-06-03-15.42.50.675872 R02 RAS KERNEL INFO ok",
        "2005-06-03T22:42:50Z",
    ),
    ("hdfs", "081109 203615 148 INFO dfs.DataNode: terminating", "2008-11-09T20:36:15Z"),
    ("cluster", "134681 node-246 unix.hw state 1077804742 1 unavailable", "2004-02-26T14:12:22Z"),
    ("hadoop", "2015-10-18 18:01:47,978 INFO [main] org.x: created", "2015-10-18T18:01:47.978Z"),
    ("health", "20171224-1:2:35:89|Step_LSC|30002312|tick", "2017-12-24T01:02:35.089Z"),
    ("linux", "Jun 14 15:16:01 combo sshd[19939]: check pass", "06-14T15:16:01Z"),
    ("mac", "Jul  1 09:00:55 host kernel[0]: unplug = 0", "07-01T09:00:55Z"),
    (
        "openstack",
        "api.log.1.2017-05-16_13:53:08 2017-05-16 00:00:00.008 25746 INFO nova",
        "2017-05-16T00:00:00.008Z",
    ),
    ("proxifier", "[10.30 16:49:06] chrome.exe - open", "10-30T16:49:06Z"),
    ("spark", "17/06/09 20:10:40 INFO executor: registered", "2017-06-09T20:10:40Z"),
    ("windows", "2016-09-28 04:30:30, Info                  CBS    Loaded", "2016-09-28T04:30:30Z"),
    ("zookeeper", "2015-07-29 17:41:44,747 - INFO  [Quorum:2181@774] - time out", "2015-07-29T17:41:44.747Z"),
    (
        "nginx",
        "127.0.0.1 - - [10/Oct/2020:13:55:36 -0700] \"GET / HTTP/1.1\" 200 612",
        "2020-10-10T20:55:36Z",
    ),
    ("json", "{\"level\":\"info\",\"ts\":1600000000.5,\"msg\":\"x\"}", "2020-09-13T12:26:40.5Z"),
];

/// Rows that `trefoil query` prints as JSON, the oldest first.
fn rows(server: &Server, query: &str) -> Vec<Value> {
    let args = ["query", query, "--from", "2000-01-01", "--limit", "0", "--forward", "-q", "-o", "jsonl"];
    let printed = run_on(server, &args);
    printed.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_keep_their_own_times() {
    let dir = tempfile::tempdir().unwrap();
    let mut server = Server::new("");
    server.start().await;
    for (name, line, _) in LINES {
        std::fs::write(dir.path().join(name), format!("{line}\n{line}\n")).unwrap();
    }
    let load = || run(trefoil(&["load", "--timezone", "UTC", "--addr", &server.url()]).arg(dir.path()));
    let printed = load();
    assert!(printed.err.starts_with("32 lines from 16 files in "), "{}", printed.err);
    let link =
        format!("or open their last 30 days at: {}/ui/logs?q=%7Bjob%3D%22load%22%7D&from=", server.url());
    assert!(printed.err.contains(&link), "{}", printed.err);
    // Reading decades in parts takes a while, so all files are read at once.
    let all = rows(&server, "{job=\"load\"}");
    for (name, line, expected) in LINES {
        let is_of_file =
            |row: &&Value| row["labels"]["filename"].as_str().unwrap().ends_with(&format!("/{name}"));
        let rows: Vec<&Value> = all.iter().filter(is_of_file).collect();
        let time = rows[0]["timestamp"].as_str().unwrap();
        assert!(time.ends_with(expected), "{name}: {time}, expected {expected}");
        // Equal lines of one time are two lines.
        assert_eq!((rows.len(), rows[1]["line"].as_str()), (2, Some(*line)), "{name}");
    }
    // A file that is loaded again changes nothing.
    load();
    assert_eq!(rows(&server, "{job=\"load\"}").len(), 32);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_names_its_service_unless_a_label_does() {
    let dir = tempfile::tempdir().unwrap();
    let mut server = Server::new("");
    server.start().await;
    std::fs::create_dir(dir.path().join("nginx")).unwrap();
    let loads = [
        ("shop.log.1", &[][..]),
        ("nginx/access.log", &["-l", "site=eu"][..]),
        ("out.log", &["-l", "app=mail"][..]),
    ];
    for (second, (file, labels)) in loads.into_iter().enumerate() {
        std::fs::write(dir.path().join(file), format!("2020-01-01 10:00:0{second} x\n")).unwrap();
        run(trefoil(&["load", file, "--addr", &server.url()]).args(labels).current_dir(dir.path()));
    }
    let rows = rows(&server, "{filename=~\".+\"}");
    let services = Vec::from_iter(rows.iter().map(|row| row["labels"]["service_name"].as_str().unwrap()));
    assert_eq!(services, ["shop", "nginx", "mail"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn printed_lines_can_be_loaded_into_another_server() {
    let mut from = Server::new("");
    let mut to = Server::new("");
    from.start().await;
    to.start().await;
    let now_ns =
        std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_nanos() as i64;
    let values: Vec<Value> = (0..2500)
        .map(|n| serde_json::json!([(now_ns - 1_000_000_000 + n / 3).to_string(), format!("line {n} \"é\""), {"trace_id": format!("t{}", n % 5)}]))
        .collect();
    from.push(&serde_json::json!({"streams": [{"stream": {"app": "shop"}, "values": values}]})).await;
    let export = ["query", "{app=\"shop\"}", "--limit", "0", "--forward", "-o", "jsonl", "-q"];
    let exported = run_on(&from, &export);
    assert_eq!(exported.lines().count(), 2500);
    let mut load = trefoil(&["load", "-", "-q", "--addr", &to.url()]).stdin(Stdio::piped()).spawn().unwrap();
    load.stdin.take().unwrap().write_all(exported.as_bytes()).unwrap();
    assert!(load.wait().unwrap().success());
    assert!(run_on(&to, &export) == exported, "the copy differs");
    assert_eq!(run_on(&to, &["series"]), run_on(&from, &["series"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pipe_is_sent_as_it_comes() {
    let mut server = Server::new("");
    server.start().await;
    let url = server.url();
    let mut push = trefoil(&["push", "-", "-q", "-l", "app=live", "--addr", &url])
        .stdin(Stdio::piped())
        .spawn()
        .unwrap();
    push.stdin.as_mut().unwrap().write_all(b"one\ntwo\n").unwrap();
    let lines = || run_on(&server, &["query", "{app=\"live\"}", "-o", "raw", "-q", "--forward"]);
    wait_for_value("the lines", "one\ntwo\n".to_owned(), async || lines()).await;
    push.kill().unwrap();
    push.wait().unwrap();
}

#[test]
fn a_missing_server_is_told_at_once() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("a.log");
    std::fs::write(&file, "x\n").unwrap();
    for command in ["push", "load"] {
        let done = trefoil(&[command, "--addr", "http://127.0.0.1:9"]).arg(&file).output().unwrap();
        let err = String::from_utf8(done.stderr).unwrap();
        assert_eq!(done.status.code(), Some(1), "{err}");
        assert!(err.contains("no response from http://127.0.0.1:9; start a server with `trefoil`"), "{err}");
        assert!(!err.contains("trying again"), "{err}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn problems_are_named_and_the_rest_is_loaded() {
    let dir = tempfile::tempdir().unwrap();
    let file = |name: &str, data: &[u8]| {
        std::fs::write(dir.path().join(name), data).unwrap();
        dir.path().join(name)
    };
    let mut server = Server::new("");
    server.start().await;
    let good = file("good.log", b"2020-01-01 10:00:00 x\n");
    let packed = zstd::encode_all(&b"2020-01-01 10:00:01 y\n"[..], 1).unwrap();
    let cut = file("cut.log", &packed[..packed.len() - 6]);
    let done = trefoil(&["load", "--addr", &server.url()]).args([&cut, &good]).output().unwrap();
    let err = String::from_utf8(done.stderr).unwrap();
    assert_eq!(done.status.code(), Some(1));
    assert!(err.contains("cut.log") && err.contains("stored lines are not duplicated"), "{err}");
    assert_eq!(rows(&server, "{filename=~\".*good.log\"}").len(), 1);
    let program = file("program", b"\x7fELF\x02\x01\x01");
    let done = trefoil(&["load", "--addr", &server.url()]).arg(&program).output().unwrap();
    assert!(String::from_utf8(done.stderr).unwrap().contains("program is a program"));
}
