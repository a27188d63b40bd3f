//! Receivers get the same messages as from the real Prometheus and Alertmanager, in recorded random histories.
//! `tests/alert_histories/README.md` describes the histories, the intended differences, and how to record more.

mod comparison;
mod recording;
mod replay;

use recording::Recording;
use std::path::Path;

const SAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/alert_histories/sample.jsonl.gz");

#[tokio::test]
async fn receivers_get_the_messages_of_prometheus_and_alertmanager() {
    let file = std::env::var("TREFOIL_TEST_HISTORIES").unwrap_or_else(|_| SAMPLE.to_owned());
    let mut recording = Recording::read(Path::new(&file));
    if let Ok(names) = std::env::var("TREFOIL_TEST_HISTORY") {
        recording.histories.retain(|history| names.split(',').any(|name| name == history.name));
    }
    assert!(!recording.histories.is_empty(), "{file} has no such history");
    let sent = replay::run(&recording).await;
    let report = comparison::compare(&recording, sent);
    println!("{report}");
    assert!(report.differences.is_empty(), "some groups got other messages than from Alertmanager");
}
