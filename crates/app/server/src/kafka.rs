//! Runs the Kafka consumers, which ingest records into the stores.

use crate::sources::Sources;
use crate::stores::Stores;
use anyhow::Result;
use api::context::Context;
use config::Role;
use config::kafka::KafkaConsumerConfig;
use kafka::Consumer;
use model::Tenant;
use push_pipeline::kafka::KafkaReceiver;
use std::sync::Arc;
use stopped_sources::{Feed, Report, Source, SourceKind};
use store::Phase;
use tokio::sync::watch;

/// Running consumers.
pub struct Consumers {
    /// Tells the consumers to stop. Each task stays subscribed until it ends, so `shutdown` can wait for all
    /// of them.
    stop: watch::Sender<bool>,
}

impl Consumers {
    /// Starts the consumers, if this process receives pushes. They join their groups when the stores are ready.
    ///
    /// # Errors
    /// Settings that cannot be used.
    pub fn start(context: &Context, stores: &Stores, sources: &Sources) -> Result<Self> {
        let config = context.config();
        let stop = watch::Sender::new(false);
        let is_distributor = Role::of_target(&config.target)?.contains(&Role::Distributor);
        for settings in config.kafka_consumers.iter().filter(|_| is_distributor) {
            let consumer =
                Consumer::new(settings, config.common.path_prefix.clone().into(), context.registry())?;
            let source = source(&consumer, settings, !config.has_default_tenant());
            let consumer = Arc::new(consumer);
            let reporting = consumer.clone();
            sources.add(move || vec![Report { source: source.clone(), failure: reporting.stall() }]);
            let receiver =
                KafkaReceiver { context: context.pushes().clone(), labels: settings.labels.clone() };
            let mut progress = stores.startup_progress();
            let mut stop = stop.subscribe();
            base::task::spawn("kafka_consumer", async move {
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

    /// Stops the consumers. Returns when all have committed the offsets of the stored records and left their
    /// groups.
    pub async fn shutdown(&self) {
        self.stop.send_replace(true);
        self.stop.closed().await;
    }
}

/// Describes the data that `consumer` may deliver. Records may have any labels. If `names_tenants` is true,
/// they may belong to any tenant, unless the settings name one.
fn source(consumer: &Consumer, settings: &KafkaConsumerConfig, names_tenants: bool) -> Source {
    let tenant = if names_tenants { Tenant::new(&settings.tenant_id).ok() } else { Some(Tenant::single()) };
    let feed = Feed {
        tenants: tenant.map(|tenant| [tenant].into()),
        signals: consumer.signals().into_iter().collect(),
        ..Feed::everything()
    };
    Source { kind: SourceKind::Kafka, name: settings.group_id.clone(), feed }
}
