use super::*;
use crate::outbox::{Content, Importance};
use crate::source::job::JobContext;
use crate::stage::{Pipeline, StageContext};
use base::unit::{MS_NS, SECOND_NS};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::io::Write as _;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinHandle;

const WRITTEN: &str = "2024-11-03T10:00:00Z";
const WRITTEN_NS: i64 = 1_730_628_000 * SECOND_NS;

/// A running job. The tests have one thread, so it reads nothing until they wait.
struct Port {
    address: String,
    context: JobContext,
    stopping: watch::Sender<bool>,
    task: JoinHandle<()>,
    _dir: tempfile::TempDir,
}

impl Port {
    async fn open(mut syslog: Value, stages: Value) -> Self {
        let [port] = testkit::free_ports().unwrap();
        let dir = tempfile::tempdir().unwrap();
        let address = format!("127.0.0.1:{port}");
        let context = JobContext::for_test(dir.path());
        (syslog["listen_address"], syslog["labels"]) = (json!(address), json!({"job": "test"}));
        let config = serde_json::from_value(json!({"syslog": syslog})).unwrap();
        let source = source(&config, &AgentConfig::default()).unwrap().unwrap();
        let pipeline = Pipeline::parse(stages.as_array().unwrap(), &StageContext::default()).unwrap();
        let job = Arc::new(Job::new("test", pipeline, Importance::Normal, &context));
        let (stopping, stop) = Stop::new();
        let task = tokio::spawn(async move { source.run(job, stop).await.unwrap() });
        while context.sources.all().is_empty() {
            tokio::task::yield_now().await;
        }
        Self { address, context, stopping, task, _dir: dir }
    }

    fn connect_and_send(&self, text: &str) -> std::net::TcpStream {
        let mut stream = std::net::TcpStream::connect(&self.address).unwrap();
        stream.write_all(text.as_bytes()).unwrap();
        stream
    }

    fn send_datagram(&self, text: &str) {
        std::net::UdpSocket::bind("127.0.0.1:0").unwrap().send_to(text.as_bytes(), &self.address).unwrap();
    }

    async fn wait_for_lines(&self, count: u64) {
        let read = async {
            while self.context.sources.all()[0].lines < count {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(20), read).await.unwrap();
    }

    /// Stops the job, and returns the rows that a server would keep.
    async fn stop(self) -> BTreeSet<(i64, String)> {
        let mut reader = self.context.outbox.reader("test");
        let mut rows = BTreeSet::new();
        self.stopping.send_replace(true);
        self.task.await.unwrap();
        self.context.intake.store(Default::default()).await;
        while let Some(record) = reader.next_record().unwrap() {
            for part in record.parts {
                let Content::Lines(batch) = part.content else { continue };
                for stream in batch.streams() {
                    let text = |body: &[u8]| String::from_utf8(body.to_vec()).unwrap();
                    rows.extend(stream.rows().map(|row| (row.ts_ns, text(row.body))));
                }
            }
        }
        rows
    }
}

fn message(time: &str, text: &str) -> String {
    format!("<14>1 {time} host app - - - {text}\n")
}

#[tokio::test]
async fn equal_lines_of_several_connections_are_all_kept() {
    let from_text = json!([
        {"regex": {"expression": "(?P<time>.*)"}},
        {"timestamp": {"source": "time", "format": "RFC3339"}},
    ]);
    for (syslog, stages) in [(json!({"use_incoming_timestamp": true}), json!([])), (json!({}), from_text)] {
        let port = Port::open(syslog, stages).await;
        (0..3).for_each(|_| drop(port.connect_and_send(&message(WRITTEN, WRITTEN).repeat(2))));
        port.wait_for_lines(6).await;
        let rows = port.stop().await;
        assert_eq!(rows.len(), 6);
        assert!(rows.iter().all(|(ts_ns, _)| ts_ns / MS_NS == WRITTEN_NS / MS_NS), "{rows:?}");
    }
}

#[tokio::test]
async fn equal_datagrams_are_kept_among_those_of_other_senders() {
    let port = Port::open(json!({"listen_protocol": "udp", "use_incoming_timestamp": true}), json!([])).await;
    port.send_datagram(&message(WRITTEN, "login failed"));
    (1..=40).for_each(|at| port.send_datagram(&message(&format!("2024-11-03T10:00:01.{at:06}Z"), "exact")));
    port.send_datagram(&message(WRITTEN, "login failed"));
    port.wait_for_lines(42).await;
    let rows = port.stop().await;
    assert_eq!(rows.len(), 42);
    assert!(rows.contains(&(WRITTEN_NS + SECOND_NS + 40_000, "exact".to_owned())));
}

#[test]
fn the_header_is_kept_as_far_as_no_label_has_it() {
    let labels = model::Labels::from_pairs([("host", "db1"), ("level", "informational")]);
    let metadata = header_metadata(&parse("<14>1 - db1 cron 7 - - done"), labels.as_ref());
    let pairs = Vec::from_iter(metadata.iter().map(|(name, value)| format!("{name}={value}")));
    assert_eq!(pairs, ["syslog_app_name=cron", "syslog_proc_id=7", "syslog_facility=user"]);
}

#[tokio::test]
async fn a_stop_reads_the_connections_that_have_arrived() {
    let port = Port::open(json!({}), json!([])).await;
    let open: Vec<_> = (0..20).map(|_| port.connect_and_send(&message("-", "text").repeat(50))).collect();
    assert_eq!(port.stop().await.len(), open.len() * 50);
}

#[tokio::test]
async fn a_stop_reads_the_datagrams_that_have_arrived() {
    let port = Port::open(json!({"listen_protocol": "udp"}), json!([])).await;
    (0..50).for_each(|_| port.send_datagram(&message("-", "text")));
    assert_eq!(port.stop().await.len(), 50);
}

#[tokio::test]
async fn a_time_ahead_of_the_clock_is_replaced_by_that_of_reading() {
    let port = Port::open(json!({"use_incoming_timestamp": true}), json!([])).await;
    let now_ns = port.context.clock.now_ns();
    let ahead = jiff::Timestamp::from_second(now_ns / SECOND_NS + 3600).unwrap();
    drop(port.connect_and_send(&message(&ahead.to_string(), "text")));
    port.wait_for_lines(1).await;
    let (ts_ns, _) = port.stop().await.pop_first().unwrap();
    assert!((now_ns..now_ns + 60 * SECOND_NS).contains(&ts_ns));
}

#[tokio::test]
async fn the_zero_byte_that_ends_a_datagram_is_removed() {
    let port = Port::open(json!({"listen_protocol": "udp"}), json!([])).await;
    port.send_datagram("<11>payment failed\n\0");
    port.wait_for_lines(1).await;
    assert_eq!(port.stop().await.pop_first().unwrap().1, "payment failed");
}

#[tokio::test]
async fn lines_of_one_read_get_rising_times() {
    let port = Port::open(json!({}), json!([])).await;
    drop(port.connect_and_send(&["c", "b", "a"].map(|text| message("-", text)).concat()));
    port.wait_for_lines(3).await;
    assert_eq!(port.stop().await.into_iter().map(|(_, text)| text).collect::<String>(), "cba");
}

#[tokio::test]
async fn a_stop_tells_the_sender_and_stores_no_message_that_it_cuts() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let port = Port::open(json!({}), json!([])).await;
    let mut stream = tokio::net::TcpStream::connect(&port.address).await.unwrap();
    let sender = async {
        assert_eq!(stream.read(&mut [0]).await.unwrap(), 0);
        stream.write_all(b"<14>complete\n<14>cu").await.unwrap();
    };
    let (rows, ()) = tokio::join!(port.stop(), sender);
    assert_eq!(rows.into_iter().map(|(_, text)| text).collect::<Vec<_>>(), ["complete"]);
}

#[tokio::test]
async fn a_traceback_of_python_is_one_entry() {
    let port = Port::open(json!({}), json!([])).await;
    let traceback = "failed\nTraceback (most recent call last):\n  File \"shop.py\", line 1\nKeyError: 1";
    let _open = port.connect_and_send(&format!("<11>{traceback}\0<14>1 order placed\0"));
    port.wait_for_lines(2).await;
    let texts: Vec<_> = port.stop().await.into_iter().map(|(_, text)| text).collect();
    assert_eq!(texts, [traceback, "1 order placed"]);
}

#[tokio::test]
async fn a_single_line_is_sent_while_its_connection_stays_open() {
    let port = Port::open(json!({}), json!([])).await;
    let _open = port.connect_and_send(&message("-", "text"));
    port.wait_for_lines(1).await;
    assert_eq!(port.stop().await.len(), 1);
}

#[tokio::test]
async fn a_message_without_a_text_is_counted() {
    let port = Port::open(json!({"listen_protocol": "udp"}), json!([])).await;
    port.send_datagram("<14>1 - host app - - -");
    port.wait_for_lines(1).await;
    assert_eq!(port.context.sources.all()[0].left_out_lines, 1);
    assert!(port.stop().await.is_empty());
}
