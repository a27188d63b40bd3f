use super::*;
use crate::entry::Entry;
use model::Labels;

fn options(directory: &Path, bytes_max: u64) -> OutboxOptions {
    OutboxOptions {
        directory: directory.to_owned(),
        bytes_max,
        when_full: WhenFull::Drop,
        registry: Registry::default(),
        clock: Clock::System,
    }
}

/// Lines `numbers` of a source, with the position behind them.
fn delivery(numbers: std::ops::Range<u64>, text: &str) -> Delivery {
    let labels = Labels::from_pairs([("job", "test")]);
    let position = ("file|test|1".to_owned(), numbers.end.to_string());
    let entries = numbers.map(|number| Entry::new(number as i64, format!("{number} {text}"), &labels));
    Delivery { entries: entries.collect(), positions: vec![position], ..Delivery::default() }
}

/// Texts of the lines in all records that can be read now.
fn read_all(reader: &mut OutboxReader) -> Vec<String> {
    let mut lines = Vec::new();
    while let Some(record) = reader.next_record().unwrap() {
        for part in record.parts {
            let Content::Lines(batch) = part.content else { continue };
            let rows = batch.streams().flat_map(|stream| stream.rows()).collect::<Vec<_>>();
            lines.extend(rows.iter().map(|row| String::from_utf8(row.body.to_vec()).unwrap()));
        }
    }
    lines
}

fn numbers(lines: &[String]) -> Vec<u64> {
    lines.iter().map(|line| line.split(' ').next().unwrap().parse().unwrap()).collect()
}

#[tokio::test]
async fn lines_and_positions_survive_together() {
    let directory = tempfile::tempdir().unwrap();
    let clients = ["a".to_owned(), "b".to_owned()];
    for round in 0..4 {
        let (outbox, intake) = Outbox::open(options(directory.path(), 1 << 30)).unwrap();
        let expected = (round > 0).then(|| (round * 100).to_string());
        assert_eq!(outbox.position("file|test|1"), expected, "round {round}");
        outbox.set_clients(&clients);
        assert!(intake.store(delivery(round * 100..round * 100 + 50, "x")).await);
        assert!(intake.store(delivery(round * 100 + 50..(round + 1) * 100, "x")).await);
        let mut reader = outbox.reader("a");
        let read = numbers(&read_all(&mut reader));
        assert_eq!(read, (round * 100..(round + 1) * 100).collect::<Vec<_>>(), "each line once for a");
        reader.confirm();
        assert_eq!(
            numbers(&read_all(&mut outbox.reader("b"))).len() as u64,
            (round + 1) * 100,
            "b has confirmed nothing"
        );
        outbox.close().await;
    }
    let (outbox, _intake) = Outbox::open(options(directory.path(), 1 << 30)).unwrap();
    outbox.set_clients(&["c".to_owned()]);
    assert_eq!(
        numbers(&read_all(&mut outbox.reader("c"))).len(),
        400,
        "a new server takes the place of those that are gone"
    );
}

/// Number of lines that were counted as dropped.
fn dropped(registry: &Registry) -> usize {
    let metrics = registry.render();
    let counters =
        metrics.lines().filter(|line| line.starts_with("trefoil_agent_outbox_dropped_lines_total{"));
    counters.map(|line| line.rsplit(' ').next().unwrap().parse::<f64>().unwrap()).sum::<f64>() as usize
}

/// Text of 25 KB that hardly shrinks.
fn noise() -> String {
    (0..1600).map(|_| format!("{:016x}", rand::random::<u64>())).collect()
}

#[tokio::test]
async fn lines_that_are_being_sent_are_not_dropped() {
    let directory = tempfile::tempdir().unwrap();
    let options = options(directory.path(), 1 << 20);
    let registry = options.registry.clone();
    let (outbox, intake) = Outbox::open(options).unwrap();
    outbox.set_clients(&["slow".to_owned()]);
    let mut reader = outbox.reader("slow");
    let mut read = Vec::new();
    for round in 0..200u64 {
        assert!(intake.store(delivery(round..round + 1, &noise())).await);
        // The server takes a record now and then, and confirms it later.
        if round % 20 == 0 {
            reader.confirm();
            let record = reader.next_record().unwrap().unwrap();
            for part in record.parts {
                let Content::Lines(batch) = part.content else { continue };
                read.extend(batch.streams().flat_map(|stream| stream.rows()).map(|row| row.ts_ns as u64));
            }
        }
    }
    assert!(dropped(&registry) > 0, "the outbox was not full");
    read.extend(numbers(&read_all(&mut reader)));
    assert!(read.is_sorted(), "{read:?}");
    assert_eq!(dropped(&registry) + read.len(), 200, "a line is either sent or counted as dropped");
}

#[tokio::test]
async fn a_full_outbox_drops_the_oldest_of_the_least_important_lines() {
    let directory = tempfile::tempdir().unwrap();
    let options = options(directory.path(), 1 << 20);
    let registry = options.registry.clone();
    let (outbox, intake) = Outbox::open(options).unwrap();
    outbox.set_clients(&["absent".to_owned()]);
    for round in 0..200u64 {
        let level = if round % 2 == 0 { "level=debug" } else { "level=error" };
        let mut delivery = delivery(round..round + 1, &format!("{level} {}", noise()));
        delivery.importance = if round % 10 == 0 { Importance::High } else { Importance::Normal };
        assert!(intake.store(delivery).await);
    }
    assert!(outbox.bytes() < 2 << 20, "{} bytes", outbox.bytes());
    assert_eq!(outbox.position("file|test|1").unwrap(), "200", "positions stay");
    let left = numbers(&read_all(&mut outbox.reader("absent")));
    assert!(left.is_sorted(), "{left:?}");
    let errors = left.iter().filter(|number| *number % 2 == 1).count();
    let important = left.iter().filter(|number| *number % 10 == 0).count();
    assert!(
        errors > left.len() / 2 && important > 15,
        "{errors} errors and {important} important lines of {left:?}"
    );
    assert_eq!(dropped(&registry) + left.len(), 200, "each dropped line is counted");
}

#[tokio::test]
async fn the_outbox_of_earlier_versions_is_taken_over() {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/outbox/golden");
    let directory = tempfile::tempdir().unwrap();
    std::fs::create_dir(directory.path().join("wal")).unwrap();
    for file in ["wal/00000000000000000001.wal", "positions.json", "delivered.json"] {
        std::fs::copy(golden.join(file), directory.path().join(file)).unwrap();
    }
    let (outbox, intake) = Outbox::open(options(directory.path(), 1 << 30)).unwrap();
    outbox.set_clients(&["a".to_owned(), "b".to_owned()]);
    assert_eq!(outbox.position("file|test|1").unwrap(), "5");
    assert!(intake.store(delivery(5..6, "third")).await);
    assert_eq!(numbers(&read_all(&mut outbox.reader("a"))), [3, 4, 5], "a has confirmed the first record");
    assert_eq!(numbers(&read_all(&mut outbox.reader("b"))), [0, 1, 2, 3, 4, 5]);
}

#[tokio::test]
async fn a_full_disk_is_freed_when_all_servers_have_everything() {
    let directory = tempfile::tempdir().unwrap();
    let (outbox, intake) = Outbox::open(options(directory.path(), 1 << 19)).unwrap();
    outbox.set_clients(&["a".to_owned()]);
    let mut count = 0;
    while outbox.bytes() < 1 << 16 {
        assert!(intake.store(delivery(count..count + 1, &noise())).await);
        count += 1;
    }
    // Without its directory, the WAL cannot begin the segment that the next record needs.
    let log = directory.path().join("wal");
    let away = directory.path().join("away");
    std::fs::rename(&log, &away).unwrap();
    let (is_stored, ()) = tokio::join!(intake.store(delivery(count..count + 1, "x")), async {
        tokio::time::sleep(Duration::from_millis(200)).await;
        std::fs::rename(&away, &log).unwrap();
        let mut reader = outbox.reader("a");
        assert_eq!(read_all(&mut reader).len() as u64, count);
        reader.confirm();
        outbox.queue.remove_confirmed().await.unwrap();
        assert!(outbox.bytes() < 1000, "{} bytes stay", outbox.bytes());
    });
    assert!(is_stored);
    assert_eq!(outbox.position("file|test|1").unwrap(), (count + 1).to_string());
}

#[tokio::test]
async fn a_delivery_that_is_larger_than_a_record_arrives_in_order() {
    let directory = tempfile::tempdir().unwrap();
    let (outbox, intake) = Outbox::open(options(directory.path(), 1 << 30)).unwrap();
    outbox.set_clients(&["a".to_owned()]);
    let text = "x".repeat(1 << 20);
    let body = Bytes::from(vec![0; RECORD_BYTES_MAX / 2 + 1]);
    let request = SignalRequest { protocol: Protocol::OtlpTraces, tenant: None, body };
    let large = Delivery { requests: vec![(request, None); 3], ..delivery(0..40, &text) };
    assert!(intake.store(large).await);
    let mut reader = outbox.reader("a");
    let mut lines = Vec::new();
    let mut requests = 0;
    while let Some(record) = reader.next_record().unwrap() {
        assert!(record.content_bytes() <= 2 * RECORD_BYTES_MAX as u64);
        for part in record.parts {
            match part.content {
                Content::Lines(batch) => lines.extend(
                    batch.streams().flat_map(|stream| stream.rows()).map(|row| row.ts_ns).collect::<Vec<_>>(),
                ),
                Content::Request(_) => requests += 1,
            }
        }
        // The position is in the last record alone, so that a crash between them loses nothing.
        assert_eq!(record.positions.is_empty(), lines.len() + requests < 43);
    }
    assert_eq!((lines, requests), ((0..40).collect(), 3));
}

#[tokio::test]
async fn dropped_metrics_are_counted() {
    let directory = tempfile::tempdir().unwrap();
    let options = options(directory.path(), 1 << 20);
    let registry = options.registry.clone();
    let (outbox, intake) = Outbox::open(options).unwrap();
    outbox.set_clients(&["absent".to_owned()]);
    for _ in 0..200 {
        let request = SignalRequest { protocol: Protocol::RemoteWrite, tenant: None, body: noise().into() };
        assert!(intake.store(Delivery::of_requests(vec![request])).await);
    }
    let mut reader = outbox.reader("absent");
    let mut left = 0;
    while let Some(record) = reader.next_record().unwrap() {
        left += record.parts.len();
    }
    let metrics = registry.render();
    let line = metrics
        .lines()
        .find(|line| line.starts_with("trefoil_agent_outbox_dropped_requests_total "))
        .unwrap();
    assert_eq!(line.rsplit(' ').next().unwrap().parse::<f64>().unwrap() as usize + left, 200);
    assert!(left < 200);
}

#[tokio::test]
async fn positions_do_not_fill_the_outbox() {
    let directory = tempfile::tempdir().unwrap();
    let (outbox, intake) = Outbox::open(options(directory.path(), 1 << 20)).unwrap();
    outbox.set_clients(&["absent".to_owned()]);
    // As many files as a busy host has, each with a line now and then.
    for round in 0..200 {
        let positions =
            (0..100).map(|file| (format!("file|test|{file}"), format!("{round} {}", "x".repeat(300))));
        assert!(
            intake
                .store(Delivery { positions: positions.collect(), ..delivery(round..round + 1, "x") })
                .await
        );
    }
    assert!(outbox.bytes() < 3 << 19, "{} bytes", outbox.bytes());
    outbox.close().await;
    drop((outbox, intake));
    let (outbox, _intake) = Outbox::open(options(directory.path(), 1 << 20)).unwrap();
    assert!(outbox.position("file|test|99").unwrap().starts_with("199 "), "the newest stay");
}

#[test]
fn held_lines_count_as_text_and_are_not_written_after_their_release() {
    let position = |text: &str| vec![("held|a".to_owned(), text.to_owned())];
    let deliveries = ["secret", ""].map(|text| Delivery { positions: position(text), ..Delivery::default() });
    assert_eq!(deliveries[0].text_bytes(), 6);
    assert_eq!(build::record(deliveries.into(), 0).0.positions, position(""));
}

#[test]
fn a_trace_id_does_not_make_a_line_the_first_to_drop() {
    use level::LevelClass::{Debug, Info, Warning};
    for (text, expected) in [
        ("trace_id=1 level=error", Warning),
        ("trace_id=1 paid", Info),
        ("ERRO[0003] full", Warning),
        (r#"::1 - - [04/Jan/2027:09:01:45 +0000] "GET /?debug=1 HTTP/1.1" 500 0"#, Warning),
        ("TRACE no error", Debug),
    ] {
        let row = model::RowRef { ts_ns: 0, body: text.as_bytes(), metadata: model::LabelsRef::EMPTY };
        assert_eq!(level::class_of(model::LabelsRef::EMPTY, &row), expected, "{text}");
    }
}
