//! Lines from topics of Kafka, one for each record, as Promtail reads them.
//!
//! The position of a partition goes into the outbox together with its lines. An agent that was killed before its commit goes on there, so
//! no line gets a second time of reading.

use super::job::Job;
use super::labels::MessageLabels;
use super::push::lines::LineReceiver;
use super::stop::Stop;
use crate::entry::Entry;
use base::Result;
use config::kafka::KafkaLinesConfig;
use kafka::{Consumer, Delivery, Handler};
use std::sync::Arc;
use wire::port::{PushError, PushOutcome};

/// Kind of the positions.
const KIND: &str = "kafka";

struct TopicLines {
    config: KafkaLinesConfig,
    labels: MessageLabels,
    lines: Arc<LineReceiver>,
    job: Arc<Job>,
}

/// Checks the settings.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for settings that cannot be used.
pub fn check(config: &KafkaLinesConfig) -> Result<()> {
    if config.topics.is_empty() {
        return Err(base::Error::invalid("kafka.topics: name at least one"));
    }
    Consumer::check(&config.consumer())
}

/// Returns the task that reads the topics until `stop` is set.
///
/// # Errors
/// The errors of [`check`].
pub fn start(
    config: KafkaLinesConfig,
    labels: MessageLabels,
    job: Arc<Job>,
    mut stop: Stop,
) -> Result<impl Future<Output = ()>> {
    let consumer = Consumer::new(&config.consumer(), job.outbox().directory().to_owned(), job.registry())?;
    let lines = Arc::new(LineReceiver::new(KIND, job.clone())?);
    let handler = TopicLines { config, labels, lines: lines.clone(), job };
    Ok(async move {
        handler.job.note_start(KIND);
        lines.flush_beside(stop.clone(), consumer.run(&handler, stop.wait())).await;
    })
}

impl TopicLines {
    fn key(&self, topic: &str, partition: i32) -> String {
        self.job.key(KIND, &format!("{topic}/{partition}"))
    }
}

#[async_trait::async_trait]
impl Handler for TopicLines {
    async fn store(&self, delivery: &Delivery<'_>) -> std::result::Result<PushOutcome, PushError> {
        let (partition, now_ns) = (delivery.partition.to_string(), self.job.clock.now_ns());
        let mut entries = Vec::with_capacity(delivery.records.len());
        for (at, record) in (0..).zip(delivery.records) {
            let (key, offset) = (String::from_utf8_lossy(&record.key), record.offset.to_string());
            let facts = [
                ("__meta_kafka_topic", delivery.topic),
                ("__meta_kafka_partition", &partition),
                ("__meta_kafka_group_id", &self.config.group_id),
                ("__meta_kafka_member_id", delivery.member_id),
                ("__meta_kafka_message_key", if key.is_empty() { "none" } else { &key }),
                ("__meta_kafka_message_offset", &offset),
            ];
            let Some(labels) = self.labels.apply(&self.config.labels, facts) else { continue };
            let ts_ns =
                if self.config.use_incoming_timestamp { delivery.time_ns(record) } else { now_ns + at };
            entries.push(Entry::new(ts_ns, String::from_utf8_lossy(&record.value).into_owned(), &labels));
        }
        let position = (self.key(delivery.topic, delivery.partition), delivery.position.clone());
        let lines = self.lines.clone();
        super::push::run_to_end(async move { lines.deliver_at(entries, Some(position)).await }).await
    }

    fn position(&self, topic: &str, partition: i32) -> Option<String> {
        self.job.outbox().position(&self.key(topic, partition))
    }

    fn note_error(&self, error: &str) {
        self.job.note_error(KIND, error);
    }
}
