//! Sends recorded requests to the HTTP service over the in-memory store and compares the responses with those of Loki.
//!
//! `TREFOIL_LOKI_ANSWERS` names the folder with the recording and the program that compares, which needs Python with PyYAML.

use api::server::Server;
use serde_json::Value;
use testkit::{Corpus, Exception};
use tokio::task::spawn_blocking;

/// Requests whose responses differ, by their ids.
const EXCEPTIONS: &[Exception] = &[
    Exception {
        reason: "Loki counts a stream whose chunk overlaps the range, although none of its lines is in the range",
        cases: &["c6847d191ccd", "88b3d6517775"],
    },
    Exception {
        reason: "Loki sums the sizes of chunks, rounded to KiB and without metadata",
        cases: &[
            "6fca82a2e1ac",
            "e24c9cc9d41f",
            "60c7dfdb287f",
            "29b010888365",
            "2da3a7f08a98",
            "2a28a7bb7633",
            "64a407299b7b",
            "0b3a81018ac2",
        ],
    },
    Exception {
        reason: "a volume with too many series returns the largest ones instead of an error",
        cases: &["56dca33193a6"],
    },
    Exception {
        reason: "the line of an access log has the level of its status, where Loki finds none",
        cases: &[
            "d320096b59d9",
            "757fac569e47",
            "a16719002941",
            "7a189029822c",
            "d5083f26eb36",
            "073d671b029c",
            "0610f0fa7b9c",
            "2ff9a21cee95",
            "9d7f33abeeea",
            "73a06e61f60c",
        ],
    },
    Exception { reason: "Loki fails to merge the shards of several days", cases: &["065a3b27699f"] },
    Exception {
        reason: "more content encodings are accepted; the last two cases read the streams of these pushes",
        cases: &["e0751af5708e", "8d1c4b0c3f3f", "d0d93d394264", "0b5c3f25e045"],
    },
    Exception {
        reason: "long metadata and long OTLP bodies are shortened; the last case lists the stream of such a body",
        cases: &["d159b0a541f3", "c0a2ca81d8cf"],
    },
    Exception {
        reason: "the error about a JSON value of the wrong type explains it before Loki's text, which the tests of `wire` compare",
        cases: &[
            "f350e8d9efd5",
            "66cdabd9b0a8",
            "625605071735",
            "62bf6fba92b8",
            "b2c79b37da46",
            "1604c405a2f1",
            "25d7a9ca9070",
            "4c42506ed43b",
            "f7fc71134733",
        ],
    },
    Exception {
        reason: "attributes that get one name are all kept, with a suffix, whereas Loki keeps one of them",
        cases: &["51cd35273e37"],
    },
    Exception { reason: "there are no schema periods, so the time 0 is accepted", cases: &["66a27f8952e9"] },
    Exception {
        reason: "lines out of order are accepted",
        cases: &["6bd312ca7729", "4ddfeaa582d9", "6b78aaa6042a"],
    },
    Exception {
        reason: "the store in memory has no limit on active streams",
        cases: &["5691016868b5", "4b4cd87e93a7"],
    },
    Exception {
        reason: "a push above the burst size is stored if the whole burst is available; the last case reads its line",
        cases: &["62179ffa6df1", "8e11ac97a4ea"],
    },
    Exception {
        reason: "the server of this test has no delete requests",
        cases: &["ddcb3c51ea79", "75e74bf440b2", "dab2d24d819e"],
    },
    Exception {
        reason: "without rules the status is 404, where Loki reports its missing folder with 400",
        cases: &["1d61ebd3e53f", "b0bf2a3d99e7"],
    },
    Exception { reason: "a range includes its start, even if it ends there too", cases: &["fe4c7f74a8b8"] },
    Exception { reason: "Loki loses the series of a sum that selects a tenant", cases: &["dfd7db667fa5"] },
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Loki's recorded answers"]
async fn responses_equal_those_of_loki() {
    let folder = Corpus::LokiAnswers.folder().unwrap();
    let overrides = folder.join("loki-reference-overrides.yaml");
    let server = Server::bind(crate::reference_server::context(Some(&overrides)).unwrap()).await.unwrap();
    let url = format!("http://{}", server.addresses()[0].1);
    tokio::spawn(server.run(std::future::pending()));
    let scratch = tempfile::tempdir().unwrap();
    let report = scratch.path().join("report.json");
    let mut compare = testkit::python();
    compare
        .current_dir(&folder)
        .args(["diff.py", "--corpus", "visible.jsonl", "--golden", "golden", "--push", "-q"])
        // The exceptions decide instead of a share. The store in memory has no flush to wait for.
        .args(["--filter", "^(api|push)[.]", "--require", "0", "--settle", "0", "--wait", "5"])
        .args(["--b", &url, "--report"])
        .arg(&report);
    let output = spawn_blocking(move || compare.output()).await.unwrap().expect("Python starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let report: Value =
        serde_json::from_str(&String::from_utf8_lossy(&std::fs::read(report).unwrap())).unwrap();
    let differences = report["diffs"].as_array().unwrap().iter();
    let differences: Vec<_> =
        differences.map(|one| (one["id"].as_str().unwrap().to_owned(), one.to_string())).collect();
    let compared = report["total"].as_u64().unwrap();
    println!("{} of {compared} responses differ", differences.len());
    assert!(compared > 700, "only {compared} responses were compared");
    testkit::assert_only_exceptions_differ(&differences, EXCEPTIONS);
}
