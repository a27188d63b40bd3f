//! The receiver `hostmetrics`, which reads the files of Linux below `/proc`.

mod cpu;
mod files;
mod memory;
mod network;
mod process;
mod storage;

use crate::metrics::{Catalog, Resource, Table};
use crate::settings::{Schedule, refuse_entity_events, scrape_timeout};
use crate::{Output, Receiver};
use base::{Error, Result};
use config::keys::Keys;
use files::{Host, field};
use futures_util::future::try_join_all;
use model::BoxFuture;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;

/// Takes measurements. Those that it has added before an error are still sent.
type Measure = Box<dyn FnMut(&Host, &mut Scrape) -> Result<()> + Send>;
/// Takes the settings of a scraper.
type ReadSettings = fn(&Keys, &mut Catalog) -> Measure;

const SCRAPERS: &[(&str, Table, ReadSettings)] = &[
    ("cpu", cpu::CPU, cpu::cpu),
    ("disk", storage::DISK, storage::disk),
    ("filesystem", storage::FILESYSTEM, storage::filesystem),
    ("load", cpu::LOAD, cpu::load),
    ("memory", memory::MEMORY, |_, _| Box::new(memory::memory)),
    ("network", network::NETWORK, network::network),
    ("paging", memory::PAGING, |_, _| Box::new(memory::paging)),
    ("process", process::PROCESS, process::process),
    ("processes", process::PROCESSES, |_, _| Box::new(process::processes)),
    ("system", cpu::SYSTEM, |_, _| Box::new(cpu::system)),
];

/// One run of a scraper.
#[derive(Default)]
struct Scrape {
    boot_ns: i64,
    now_ns: i64,
    system: Resource,
    processes: Vec<Resource>,
}

struct Scraper {
    name: &'static str,
    catalog: Catalog,
    measure: Arc<Mutex<Measure>>,
}

/// Measures the host.
pub struct HostReceiver {
    host: Arc<Host>,
    schedule: Schedule,
    timeout: Duration,
    scrapers: Vec<Scraper>,
}

impl HostReceiver {
    /// Takes the settings, and notes their errors in `keys`.
    pub fn new(keys: &Keys) -> Self {
        let sections = keys.section("scrapers").entries();
        let names = SCRAPERS.iter().map(|row| row.0).collect::<Vec<_>>().join(", ");
        if sections.is_empty() {
            keys.refuse("scrapers", &format!("name at least one of {names}"));
        }
        let mut scrapers = Vec::new();
        for (name, keys) in sections {
            let Some((name, table, read)) = SCRAPERS.iter().find(|row| row.0 == name) else {
                keys.refuse("", &format!("the agent does not have this scraper; it has {names}"));
                continue;
            };
            let scope = format!("hostmetricsreceiver/internal/scraper/{name}scraper");
            let mut catalog = Catalog::new(&scope, "https://opentelemetry.io/schemas/1.9.0");
            catalog.declare(&keys, "", table);
            let measure = Arc::new(Mutex::new(read(&keys, &mut catalog)));
            scrapers.push(Scraper { name, catalog, measure });
        }
        refuse_entity_events(keys);
        let host = Arc::new(Host::new(&keys.text("root_path").unwrap_or_default()));
        Self { host, schedule: Schedule::read(keys, 60), timeout: scrape_timeout(keys), scrapers }
    }

    async fn repeat(&self, scraper: &Scraper, boot_ns: i64, output: &dyn Output) -> Result<()> {
        let report = |error: Error| output.report(&format!("scraper {}: {error}", scraper.name));
        let mut ticks = self.schedule.ticks();
        loop {
            ticks.tick().await;
            let measured = tokio::time::timeout(self.timeout, async {
                // The thread holds the lock, so that a read that hangs blocks only one thread.
                let mut measure = scraper.measure.clone().lock_owned().await;
                let host = self.host.clone();
                let mut scrape = Scrape { boot_ns, now_ns: output.now_ns(), ..Scrape::default() };
                base::task::run_blocking(move || (measure(&host, &mut scrape), scrape)).await
            });
            let Ok((result, Scrape { system, processes: mut resources, .. })) = measured.await else {
                report(Error::unavailable(format!(
                    "it did not finish within the timeout of {:?}",
                    self.timeout
                )));
                continue;
            };
            resources.push(system);
            scraper.catalog.select(&mut resources);
            scraper.catalog.emit(resources.iter().collect(), boot_ns, output).await?;
            result.unwrap_or_else(report);
        }
    }
}

impl Receiver for HostReceiver {
    fn collect<'a>(&'a self, output: &'a dyn Output) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let boot_ns = field(&self.host.read("stat")?, "btime").saturating_mul(1_000_000_000);
            try_join_all(self.scrapers.iter().map(|scraper| self.repeat(scraper, boot_ns, output)))
                .await
                .map(drop)
        })
    }
}
