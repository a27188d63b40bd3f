//! Sends the type, help and unit of metrics.

use crate::connection::Connection;
use crate::version::{AgreedVersion, Version};
use config::scrape::MetadataConfig;
use hashbrown::HashMap;
use outbox::Verdict;
use parking_lot::Mutex;
use wire::series::MetricDescription;

/// Descriptions by the name of the metric.
#[derive(Default)]
pub struct DescriptionTable(HashMap<String, MetricDescription>);

impl DescriptionTable {
    /// The description of the metric to which series called `name` belong. Those of a histogram have suffixes.
    pub fn get(&self, name: &str) -> Option<&MetricDescription> {
        let suffixes = ["_bucket", "_count", "_sum", "_total"].iter();
        let families = suffixes.filter_map(|suffix| name.strip_suffix(suffix));
        std::iter::once(name).chain(families).find_map(|name| self.0.get(name))
    }
}

type Source = Box<dyn Fn() -> Vec<MetricDescription> + Send + Sync>;

/// Source of the descriptions, which the process has only after its start.
#[derive(Default)]
pub struct Descriptions(Mutex<Option<Source>>);

impl Descriptions {
    /// Sets the source.
    pub fn set(&self, source: Source) {
        *self.0.lock() = Some(source);
    }

    /// All descriptions by name.
    pub fn table(&self) -> DescriptionTable {
        DescriptionTable(self.all().into_iter().map(|metric| (metric.name.clone(), metric)).collect())
    }

    fn all(&self) -> Vec<MetricDescription> {
        self.0.lock().as_ref().map(|source| source()).unwrap_or_default()
    }
}

/// Sends all descriptions again and again, if the settings want it and the server gets them apart from series. Never returns.
pub async fn send_descriptions(
    connection: &Connection,
    version: &AgreedVersion,
    config: &MetadataConfig,
    descriptions: &Descriptions,
) {
    if !config.send || config.send_interval.is_zero() {
        return std::future::pending().await;
    }
    loop {
        tokio::time::sleep(config.send_interval.duration()).await;
        if version.get() == Version::V2 {
            continue;
        }
        for part in descriptions.all().chunks(config.max_samples_per_send.max(1) as usize) {
            let metrics = part.iter().map(MetricDescription::as_metadata);
            let message = wire::prometheus::encode::write_request(&[], &metrics.collect::<Vec<_>>());
            let Ok(body) = snap::raw::Encoder::new().compress_vec(&message) else { continue };
            let reason = match connection.post(Version::V1, body).await {
                Ok(answer) if answer.verdict() == Verdict::Accepted => continue,
                Ok(answer) => answer.reason(),
                Err(error) => error.to_string(),
            };
            // The next round sends them again.
            tracing::debug!("cannot send descriptions of metrics: {reason}");
            break;
        }
    }
}
