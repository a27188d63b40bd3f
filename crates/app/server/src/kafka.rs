//! Consumers of Kafka, whose records go to the stores.

use crate::stores::Stores;
use anyhow::Result;
use api::context::Context;
use api::push::kafka::KafkaReceiver;
use config::Role;
use kafka::Consumer;
use store::Phase;
use tokio::sync::watch;

/// Running consumers.
pub struct Consumers {
    /// Each consumer holds a receiver until it has ended.
    stop: watch::Sender<bool>,
}

impl Consumers {
    /// Starts the consumers, if this process receives pushes. They join their groups when the stores are ready.
    ///
    /// # Errors
    /// Settings that cannot be used.
    pub fn start(context: &Context, stores: &Stores) -> Result<Self> {
        let (config, stop) = (context.config(), watch::Sender::new(false));
        let is_distributor = Role::of_target(&config.target)?.contains(&Role::Distributor);
        for settings in config.kafka_consumers.iter().filter(|_| is_distributor) {
            let consumer =
                Consumer::new(settings, config.common.path_prefix.clone().into(), context.registry())?;
            let receiver = KafkaReceiver { context: context.clone(), labels: settings.labels.clone() };
            let (mut progress, mut stop) = (stores.startup_progress(), stop.subscribe());
            task::spawn("kafka_consumer", async move {
                while progress.phase() != Phase::Ready {
                    tokio::select! {
                        is_starting = progress.changed() => if !is_starting { return },
                        _ = stop.changed() => return,
                    }
                }
                consumer.run(&receiver, async { _ = stop.changed().await }).await;
            });
        }
        Ok(Self { stop })
    }

    /// Returns when all consumers have committed what is stored, and have left their groups.
    pub async fn shutdown(&self) {
        self.stop.send_replace(true);
        self.stop.closed().await;
    }
}
