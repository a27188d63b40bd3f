//! Lines from topics of Kafka, one for each record, as Promtail reads them.
//!
//! The position of a partition is stored in the outbox together with its lines. An agent that was killed
//! before committing its offset resumes from that position, so no line is sent again with a new timestamp.

use super::job::Job;
use super::labels::MessageLabels;
use super::push::lines::LineReceiver;
use super::stop::Stop;
use super::{JobSource, Source};
use crate::entry::Entry;
use agent_config::{AgentConfig, LogSourceConfig};
use base::Result;
use config::kafka::KafkaLinesConfig;
use kafka::{Consumer, Delivery, Handler};
use model::BoxFuture;
use std::sync::Arc;
use wire::port::{PushError, PushOutcome};

/// Kind of the positions.
const KIND: &str = "kafka";

struct TopicLines {
    config: KafkaLinesConfig,
    labels: Arc<MessageLabels>,
    lines: Arc<LineReceiver>,
    job: Arc<Job>,
}

struct Topics {
    config: KafkaLinesConfig,
    labels: Arc<MessageLabels>,
}

pub(super) fn source(job: &LogSourceConfig, _: &AgentConfig) -> Result<JobSource> {
    let Some(config) = job.kafka.clone() else { return Ok(None) };
    if config.topics.is_empty() {
        return Err(base::Error::invalid("kafka.topics: name at least one"));
    }
    Consumer::check(&config.consumer())?;
    Ok(Some(Box::new(Topics { config, labels: Arc::new(MessageLabels::new(&job.relabel_configs)?) })))
}

impl Source for Topics {
    fn run(&self, job: Arc<Job>, mut stop: Stop) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let consumer =
                Consumer::new(&self.config.consumer(), job.outbox().directory().to_owned(), job.registry())?;
            let lines = Arc::new(LineReceiver::new(KIND, job.clone())?);
            job.note_start(KIND);
            let handler = TopicLines { config: self.config.clone(), labels: self.labels.clone(), lines, job };
            consumer.run(&handler, stop.wait()).await;
            Ok(())
        })
    }

    fn status_name(&self) -> Option<&str> {
        Some(KIND)
    }
}

impl TopicLines {
    fn key(&self, topic: &str, partition: i32) -> String {
        self.job.key(KIND, &format!("{topic}/{partition}"))
    }
}

impl Handler for TopicLines {
    fn store<'a>(
        &'a self,
        delivery: &'a Delivery<'_>,
    ) -> BoxFuture<'a, std::result::Result<PushOutcome, PushError>> {
        Box::pin(async move {
            let partition = delivery.partition.to_string();
            let now_ns = self.job.clock.now_ns();
            let mut entries = Vec::with_capacity(delivery.records.len());
            for (at, record) in (0..).zip(delivery.records) {
                let key = String::from_utf8_lossy(&record.key);
                let offset = record.offset.to_string();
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
        })
    }

    fn position(&self, topic: &str, partition: i32) -> Option<String> {
        self.job.outbox().position(&self.key(topic, partition))
    }

    fn note_error(&self, error: &str) {
        self.job.note_error(KIND, error);
    }
}
