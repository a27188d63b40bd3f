//! Scrapes the metrics of other programs, as Prometheus does.
//!
//! A [`Scraper`] gets `scrape_configs` and passes on what it scrapes to a [`Receiver`]: batches of samples, and the descriptions of
//! metrics. It knows no storage, so a server and an agent use it in the same way.
//!
//! ```text
//! Scraper ─ Job (one for each job_name: discovery, relabelling) ─ Target (one task each: fetch, decode, write)
//! ```

mod adaptive;
mod answer;
mod context;
mod empty_job;
mod endpoint;
mod failure_log;
mod fetch;
mod job;
pub mod list;
mod metrics;
pub mod operator;
mod report;
mod scraper;
mod series_cache;
mod settings;
mod share;
mod status;
mod target;
mod target_settings;

pub use endpoint::is_loopback;
pub use scraper::{Environment, Scraper, WeakScraper};
pub use settings::JobSettings;
pub use share::{DescribedTarget, Peers, decode_untrusted};
pub use status::{DroppedTarget, Health, JobStatus, TargetStatus};

use base::Result;
use model::select::BoxFuture;
use model::{Batch, Labels};
use std::sync::Arc;
use std::time::Duration;
pub use wire::series::MetricDescription;

/// Address of targets that the [`OwnProber`] answers for.
pub const OWN_PROBER: &str = "self";

/// Runs probes inside this process, so that no port has to be opened that others could also reach.
pub trait OwnProber: Send + Sync + 'static {
    /// The metrics of a probe as text, in time for a scrape that ends after `timeout`. An empty `module` is the default one.
    ///
    /// # Errors
    /// The probe cannot be run. A probe that runs and fails is not an error.
    fn probe<'a>(
        &'a self,
        module: &'a str,
        target: &'a str,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<String>>;
}

/// Receives what is scraped.
pub trait Receiver: Send + Sync + 'static {
    /// Stores or sends the samples of a scrape. Each stream of the batch is a series with the label `__name__`, and its rows are
    /// [`model::sample::Sample`]s: floats, native histograms and exemplars, whose labels are the metadata of the row. The next
    /// scrape of the target waits until this returns.
    ///
    /// # Errors
    /// The samples are lost. The scraper counts and logs this.
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<()>>;

    /// Like [`Receiver::append`], for receivers that need the discovered labels of the target and its descriptions of metrics.
    ///
    /// # Errors
    /// The errors of [`Receiver::append`].
    fn append_of_target<'a>(
        &'a self,
        batch: Batch,
        _discovered: &'a Labels,
        _descriptions: &'a (dyn Fn() -> Vec<MetricDescription> + Sync),
    ) -> BoxFuture<'a, Result<()>> {
        self.append(batch)
    }

    /// Returns a receiver for the samples of a new target, if it has to remember something about each target.
    fn for_target(&self) -> Option<Arc<dyn Receiver>> {
        None
    }

    /// Prepares for the samples of the next scrape. Returns whether the receiver now gives the series different labels than in the last
    /// scrape. If so, the receiver must end the old series; `markers` creates a staleness marker for each series of the last scrape. An
    /// adaptive job then omits no sample of the next scrape, so that the new series start at once.
    fn begin_scrape<'a>(&'a self, _markers: &'a (dyn Fn() -> Batch + Sync)) -> BoxFuture<'a, bool> {
        Box::pin(std::future::ready(false))
    }

    /// Called before the samples of a scrape are passed on, with the time within which the next scrape's samples are due.
    fn expect_next(&self, _within: Duration) {}

    /// Learns about metrics that a target has described for the first time, or in another way than before.
    fn describe(&self, metrics: Vec<MetricDescription>);
}
