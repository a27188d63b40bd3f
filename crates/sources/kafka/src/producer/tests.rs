//! A producer at a broker with the limits of hosted services.

use super::*;
use crate::batch::{Batches, CHECKSUM_END};
use crate::protocol::ApiVersions;
use crate::protocol::codec::{Reader, Writer};
use crate::protocol::log::Metadata;
use model::Labels;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

const THROTTLE: Duration = Duration::from_millis(20);
const MESSAGE_BYTES_MAX: usize = 4096;

/// Takes only batches without compression, and throttles each write.
#[derive(Default)]
struct Broker {
    port: u16,
    /// Arrival and bytes of the batches of each write.
    writes: Vec<(Instant, usize)>,
    compressions: Vec<u8>,
    records: Vec<Record>,
    /// Time of the first answer to a write.
    rejected_ms: Option<i64>,
}

impl Broker {
    fn answer(&mut self, mut request: Reader) -> Result<Vec<u8>> {
        let key = request.i16()?;
        let mut out = Writer::default();
        out.i32(request.skip(2)?.i32()?);
        let _client = request.text()?;
        if key == ApiVersions::KEY {
            out.i16(0).array(&[(Produce::KEY, 3), (Metadata::KEY, 1)], |out, (key, version)| {
                out.i16(*key).i16(*version).i16(*version);
            });
        } else if key == Metadata::KEY {
            // Broker 0 leads the four partitions of the only topic.
            out.i32(1).i32(0).text("127.0.0.1").i32(self.port.into()).text("").i32(0);
            out.i32(1).i16(0).text("otlp_logs").i8(0);
            out.array(&[0, 1, 2, 3], |out, index| _ = out.i16(0).i32(*index).i32(0).i32(0).i32(0));
        } else {
            let batches = request.skip(8)?.partitions(Reader::bytes)?;
            let compression = batches[0].1[CHECKSUM_END + 1];
            self.writes.push((Instant::now(), batches.iter().map(|(_, batch)| batch.len()).sum()));
            self.compressions.push(compression);
            self.rejected_ms.get_or_insert(Clock::System.now_ns() / MS_NS);
            let code = if compression == 0 { Code::NONE } else { Code::UNSUPPORTED_FORMAT };
            out.partitions(&batches, |out, _| _ = out.i16(code.0).i64(0).i64(0)).i32(ms(THROTTLE));
            for (_, batch) in batches.into_iter().filter(|_| code == Code::NONE) {
                self.records.extend(Batches::new(batch, Vec::new()).next().unwrap().records?.flatten());
            }
        }
        Ok(out.0)
    }

    /// Serves a single connection: a producer must not evade the throttle with another.
    async fn serve(&mut self, listener: TcpListener) {
        let (socket, _) = listener.accept().await.unwrap();
        drop(listener);
        self.serve_connection(socket, u32::MAX).await;
    }

    /// Closes the connection at a request above `bytes_max`.
    async fn serve_connection(&mut self, mut socket: TcpStream, bytes_max: u32) {
        while let Ok(length) = socket.read_u32().await {
            if length > bytes_max {
                return;
            }
            let mut request = vec![0; length as usize];
            socket.read_exact(&mut request).await.unwrap();
            let answer = self.answer(Reader(request.into())).unwrap();
            socket.write_all(&Writer::default().bytes(&answer).0).await.unwrap();
        }
    }
}

/// Writes a line of `bytes` between two short ones to a broker that closes so many connections at it. Returns the numbers of written and
/// dropped lines.
async fn write_with_disconnects(bytes: usize, disconnects: u32) -> (usize, u64) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut broker = Broker { port: listener.local_addr().unwrap().port(), ..Broker::default() };
    let mut config = KafkaProducerConfig {
        brokers: vec![format!("127.0.0.1:{}", broker.port)],
        compression: "none".to_owned(),
        ..KafkaProducerConfig::default()
    };
    (config.max_message_bytes.0, config.logs.encoding) = (MESSAGE_BYTES_MAX as u64, "raw".to_owned());
    let labels = Labels::from_pairs([("job", "app")]);
    let text = vec![b'x'; bytes];
    let rows =
        [1, bytes, 1].map(|length| RowRef { ts_ns: 1, body: &text[..length], metadata: labels.as_ref() });
    let streams = [(labels.as_ref(), Vec::from(rows))];
    let writing = async {
        let producer = Producer::new(&config).unwrap();
        let pauses = Backoff::new(THROTTLE, THROTTLE);
        producer.write(Outgoing::Lines(&streams), &[], pauses, &|_| {}).await.unwrap()
    };
    let serving = async {
        for connection in 0..100 {
            let (socket, _) = listener.accept().await.unwrap();
            broker.serve_connection(socket, if connection < disconnects { 1000 } else { u32::MAX }).await;
        }
    };
    let outcome = tokio::select! {
        outcome = writing => outcome,
        () = serving => panic!("the producer never gives up"),
    };
    (broker.records.len(), outcome.too_large)
}

#[tokio::test]
async fn only_an_oversized_row_that_always_breaks_the_connection_is_dropped() {
    assert_eq!(write_with_disconnects(2 * MESSAGE_BYTES_MAX, u32::MAX).await, (2, 1));
    assert_eq!(write_with_disconnects(2 * MESSAGE_BYTES_MAX, DISCONNECTS_MAX - 1).await, (3, 0));
    assert_eq!(write_with_disconnects(MESSAGE_BYTES_MAX / 2, 4 * DISCONNECTS_MAX).await, (3, 0));
}

#[tokio::test]
async fn writes_follow_the_compression_size_and_throttle_of_the_broker() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut broker = Broker { port: listener.local_addr().unwrap().port(), ..Broker::default() };
    let mut config = KafkaProducerConfig {
        brokers: vec![format!("127.0.0.1:{}", broker.port)],
        ..KafkaProducerConfig::default()
    };
    (config.max_message_bytes.0, config.logs.encoding) = (MESSAGE_BYTES_MAX as u64, "raw".to_owned());
    let labels: Vec<Labels> =
        (0..20).map(|pod| Labels::from_pairs([("pod", pod.to_string().as_str())])).collect();
    let streams: Vec<_> = labels
        .iter()
        .map(|labels| {
            (labels.as_ref(), vec![RowRef { ts_ns: 1, body: &[b'x'; 900], metadata: labels.as_ref() }])
        })
        .collect();
    let writing = async {
        let producer = Producer::new(&config).unwrap();
        let pauses = Backoff::new(THROTTLE, THROTTLE);
        producer.write(Outgoing::Lines(&streams), &[], pauses, &|error| panic!("{error}")).await.unwrap();
    };
    tokio::join!(writing, broker.serve(listener));
    assert_eq!(broker.records.len(), 20);
    assert_eq!(broker.compressions[..3], [Compression::Snappy as u8, Compression::Gzip as u8, 0]);
    assert!(broker.writes.iter().all(|(_, bytes)| *bytes <= MESSAGE_BYTES_MAX), "{:?}", broker.writes);
    assert!(broker.writes.windows(2).all(|pair| pair[1].0 - pair[0].0 >= THROTTLE));
    assert!(broker.records.iter().all(|record| Some(record.time_ms) > broker.rejected_ms));
}
