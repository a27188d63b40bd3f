use super::*;
use crate::Portion;
use crate::feed::Feed;

const NOW: Portion = Portion { enough: 1, max: u64::MAX, wait: Duration::ZERO };

fn options(directory: &Path) -> QueueOptions {
    QueueOptions {
        directory: directory.join("log"),
        positions_file: directory.join("positions.json"),
        // Each record closes its segment.
        segment_bytes: 1,
        waiting_bytes: 1 << 20,
        kept_from: 0,
        name: "test",
        registry: Registry::default(),
    }
}

fn open(directory: &Path, servers: &[&str]) -> Queue {
    let queue = Queue::open(options(directory)).unwrap();
    queue.set_servers(&names(servers));
    queue
}

fn names(servers: &[&str]) -> Vec<String> {
    servers.iter().map(|name| (*name).to_owned()).collect()
}

async fn append(queue: &Queue, texts: &[&'static str]) {
    for text in texts {
        queue.append(Bytes::from_static(text.as_bytes())).await.unwrap();
    }
}

fn feed(queue: &Queue, server: &str) -> Feed<String> {
    let decode = |payload: Bytes| {
        String::from_utf8(payload.to_vec())
            .map_err(|error| base::Error::corrupt("no text").with_source(error))
    };
    queue.feed(server, decode, |text| text.len() as u64)
}

/// All texts that wait for `server`, without a confirmation.
fn waiting(queue: &Queue, server: &str) -> Vec<String> {
    let mut feed = feed(queue, server);
    std::iter::from_fn(|| feed.next_record().unwrap()).collect()
}

#[tokio::test]
async fn each_server_gets_everything_once_over_restarts() {
    let directory = tempfile::tempdir().unwrap();
    let queue = open(directory.path(), &["a", "away"]);
    append(&queue, &["1", "2"]).await;
    let mut a = feed(&queue, "a");
    assert_eq!(a.next(NOW).await, ["1", "2"]);
    a.confirm();
    append(&queue, &["3"]).await;
    assert_eq!(a.next(NOW).await, ["3"], "it was not confirmed");
    queue.close().await;
    let queue = open(directory.path(), &["a", "away"]);
    assert_eq!(waiting(&queue, "a"), ["3"]);
    assert_eq!(waiting(&queue, "away"), ["1", "2", "3"], "a server that was never reached misses nothing");
    append(&queue, &["4"]).await;
    assert_eq!(waiting(&queue, "a"), ["3", "4"]);
}

#[tokio::test]
async fn servers_come_and_go() {
    let directory = tempfile::tempdir().unwrap();
    let queue = open(directory.path(), &["a"]);
    append(&queue, &["1"]).await;
    let mut a = feed(&queue, "a");
    a.next(NOW).await;
    a.confirm();
    append(&queue, &["2"]).await;
    queue.set_servers(&names(&["a", "new"]));
    append(&queue, &["3"]).await;
    assert_eq!(waiting(&queue, "new"), ["3"]);
    queue.set_servers(&names(&["new", "corrected a"]));
    assert_eq!(waiting(&queue, "corrected a"), ["2", "3"], "it takes the place of a");
}

#[tokio::test]
async fn a_server_that_returns_gets_only_what_was_waiting_for_it() {
    let directory = tempfile::tempdir().unwrap();
    let queue = open(directory.path(), &["a", "b"]);
    append(&queue, &["1"]).await;
    queue.set_servers_with_grace(&names(&["a"]));
    append(&queue, &["2"]).await;
    queue.close().await;
    let queue = open(directory.path(), &["a", "new"]);
    assert!(waiting(&queue, "new").is_empty(), "it does not take the place of b");
    queue.set_servers_with_grace(&names(&["a", "b"]));
    append(&queue, &["3"]).await;
    queue.close().await;
    let queue = open(directory.path(), &["a", "b"]);
    assert_eq!(waiting(&queue, "b"), ["1", "3"]);
    queue.set_servers_with_grace(&names(&["b"]));
    queue.forget_removed();
    queue.set_servers_with_grace(&names(&["a", "b"]));
    assert!(waiting(&queue, "a").is_empty());
}

#[tokio::test]
async fn a_server_skips_each_of_several_absences() {
    let directory = tempfile::tempdir().unwrap();
    for record in ["1", "2", "3"] {
        let queue = open(directory.path(), &["a", "b"]);
        append(&queue, &[record]).await;
        queue.set_servers_with_grace(&names(&["a"]));
        append(&queue, &["only for a"]).await;
        queue.close().await;
    }
    assert_eq!(waiting(&open(directory.path(), &["a", "b"]), "b"), ["1", "2", "3"]);
}

#[tokio::test]
async fn a_renamed_server_keeps_its_own_place() {
    let directory = tempfile::tempdir().unwrap();
    let queue = open(directory.path(), &["a", "away"]);
    append(&queue, &["1"]).await;
    let mut a = feed(&queue, "a");
    a.next(NOW).await;
    a.confirm();
    queue.rename_server("a", "new a");
    queue.rename_server("away", "new a");
    queue.set_servers(&names(&["new a", "away"]));
    append(&queue, &["2"]).await;
    assert_eq!(waiting(&queue, "new a"), ["2"]);
    assert_eq!(waiting(&queue, "away"), ["1", "2"], "the name was taken");
}

#[tokio::test]
async fn without_valid_positions_servers_get_the_whole_queue() {
    let directory = tempfile::tempdir().unwrap();
    let positions = directory.path().join("positions.json");
    for damaged in ["", "{\"a\":[1,", "{\"a\":[77,0]}"] {
        let queue = open(directory.path(), &["a"]);
        append(&queue, &["x"]).await;
        let mut a = feed(&queue, "a");
        a.next(NOW).await;
        a.confirm();
        let all = queue.segment_sizes().len();
        queue.close().await;
        std::fs::write(&positions, damaged).unwrap();
        let queue = open(directory.path(), &["a"]);
        assert_eq!(waiting(&queue, "a").len(), all, "{damaged:?}");
        queue.close().await;
    }
}

#[tokio::test]
async fn a_portion_waits_for_others() {
    let directory = tempfile::tempdir().unwrap();
    let queue = open(directory.path(), &["a"]);
    let mut a = feed(&queue, "a");
    append(&queue, &["12", "34", "56", "78"]).await;
    let portion = Portion { enough: 3, max: 5, wait: Duration::from_secs(60) };
    assert_eq!(a.next(portion).await, ["12", "34", "56"], "more than enough is there");
    let (next, ()) = tokio::join!(a.next(portion), async {
        tokio::time::sleep(Duration::from_millis(50)).await;
        append(&queue, &["9"]).await;
    });
    assert_eq!(next, ["78", "9"]);
    append(&queue, &["1"]).await;
    let next = a.next(Portion { wait: Duration::from_millis(20), ..portion }).await;
    assert_eq!(next, ["1"], "nothing else came in time");
}

#[tokio::test]
async fn the_last_segment_goes_when_the_disk_is_full_and_all_have_it() {
    let directory = tempfile::tempdir().unwrap();
    let queue = open(directory.path(), &["a"]);
    queue.keep_from(u64::MAX);
    append(&queue, &["1", "2", "3"]).await;
    let full = queue.bytes();
    // Without its directory, the WAL cannot begin the segment that the next record needs.
    let log = directory.path().join("log");
    let away = directory.path().join("away");
    std::fs::rename(&log, &away).unwrap();
    queue.append(Bytes::from_static(b"4")).await.unwrap_err();
    std::fs::rename(&away, &log).unwrap();
    let mut a = feed(&queue, "a");
    assert_eq!(a.next(NOW).await, ["1", "2", "3"]);
    a.confirm();
    let removal = async {
        while queue.segment_sizes().len() != 1 || queue.bytes() >= full / 3 {
            tokio::time::sleep(Duration::from_millis(10)).await;
            queue.remove_confirmed().await.unwrap();
        }
    };
    // The feed waits for more, and notices meanwhile that the segment is closed.
    tokio::select! {
        records = a.next(NOW) => panic!("there are further records: {records:?}"),
        () = removal => {}
        () = tokio::time::sleep(Duration::from_secs(60)) => panic!("{:?} stay", queue.segment_sizes()),
    }
    append(&queue, &["4"]).await;
    assert_eq!(a.next(NOW).await, ["4"]);
}

#[tokio::test]
async fn a_reader_skips_what_was_removed() {
    let directory = tempfile::tempdir().unwrap();
    let queue = open(directory.path(), &["a"]);
    append(&queue, &["1", "2", "3"]).await;
    let mut a = feed(&queue, "a");
    assert_eq!(a.next_record().unwrap().unwrap(), "1");
    assert!(queue.remove_oldest().await.unwrap());
    assert!(queue.remove_oldest().await.unwrap());
    assert!(!queue.remove_oldest().await.unwrap(), "the newest stays");
    assert_eq!(a.next(NOW).await, ["3"]);
}

#[tokio::test]
async fn segments_that_are_read_stay_as_they_are() {
    let directory = tempfile::tempdir().unwrap();
    let queue = open(directory.path(), &["a"]);
    append(&queue, &["1", "2", "3", "4"]).await;
    let mut a = feed(&queue, "a");
    a.next_record().unwrap();
    a.next_record().unwrap();
    let segments: Vec<u64> = queue.segment_sizes().into_keys().collect();
    let change = |segment| queue.rewrite_segment(segment, |_| Bytes::from_static(b"x")).unwrap();
    let changed: Vec<bool> = segments.into_iter().map(change).collect();
    assert_eq!(changed, [false, false, true, false], "two are read, and the last is written");
    assert_eq!(a.next(NOW).await, ["x", "4"]);
}
