use super::*;
use crate::{Health, MetricDescription};
use base::unit::Period;
use config::discovery::StaticTargetsConfig;
use model::Batch;
use model::sample::{Sample, is_stale};
use model::select::BoxFuture;
use std::io::Write as _;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

/// Collects the newest value of each series by the name of the metric; `None` after its end.
#[derive(Default)]
struct CollectedScrapes {
    values: Mutex<BTreeMap<String, Option<f64>>>,
    metrics: Mutex<Vec<String>>,
}

impl Receiver for CollectedScrapes {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<()>> {
        let mut values = self.values.lock();
        for stream in batch.streams() {
            for row in stream.rows() {
                if let Some(Sample::Float(value)) = Sample::decode(row.body) {
                    let name = stream.labels.get("__name__").unwrap().to_owned();
                    values.insert(name, (!is_stale(value)).then_some(value));
                }
            }
        }
        Box::pin(std::future::ready(Ok(())))
    }

    fn describe(&self, metrics: Vec<MetricDescription>) {
        self.metrics.lock().extend(metrics.into_iter().map(|metric| metric.name));
    }
}

/// Starts a program with metrics that answers compressed, and only with the right credentials. Returns its address.
async fn exporter(body: &'static str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                if stream.read_buf(&mut request).await.unwrap() == 0 {
                    break;
                }
            }
            let request = String::from_utf8(request).unwrap();
            let is_allowed = request.contains("authorization: Basic bWU6c2VjcmV0")
                && request.contains("accept-encoding: gzip")
                && request.contains("x-prometheus-scrape-timeout-seconds: 0.5");
            let status = if is_allowed { "200 OK" } else { "401 Unauthorized" };
            let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
            encoder.write_all(body.as_bytes()).unwrap();
            let body = encoder.finish().unwrap();
            let head = format!(
                "HTTP/1.1 {status}\r\ncontent-type: text/plain; version=0.0.4\r\ncontent-encoding: gzip\r\ncontent-length: {}\r\nconnection: close\r\n\r\n",
                body.len()
            );
            stream.write_all(&[head.as_bytes(), &body].concat()).await.unwrap();
        }
    });
    address
}

fn job(name: &str, address: &str) -> ScrapeConfig {
    let mut config = ScrapeConfig {
        job_name: name.to_owned(),
        scrape_interval: Some(Period(500_000_000)),
        static_configs: vec![StaticTargetsConfig {
            targets: vec![address.to_owned()],
            ..StaticTargetsConfig::default()
        }],
        ..ScrapeConfig::default()
    };
    config.basic_auth.username = "me".to_owned();
    config.basic_auth.password = config::Secret::new("secret");
    config
}

fn scraper(collected: &Arc<CollectedScrapes>) -> Scraper {
    Scraper::new(Environment {
        receiver: collected.clone(),
        tenant: Tenant::single(),
        pool: Pool::new(1).unwrap(),
        clock: Clock::System,
        registry: Registry::default(),
        seed: 0,
    })
}

async fn wait_for(mut is_reached: impl FnMut() -> bool) {
    let wait = async {
        while !is_reached() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), wait).await.expect("the state is reached");
}

#[tokio::test]
async fn a_target_is_scraped_until_it_is_removed() {
    let address = exporter("# HELP a Letters.\na 5\n").await;
    let collected = Arc::new(CollectedScrapes::default());
    let scraper = scraper(&collected);
    let global = GlobalConfig::default();
    scraper.apply(&global, &[job("x", &address)]).unwrap();
    let value = |name: &str| collected.values.lock().get(name).copied();
    wait_for(|| value("up") == Some(Some(1.0)) && value("a") == Some(Some(5.0))).await;
    assert_eq!(value("scrape_samples_scraped"), Some(Some(1.0)));
    assert_eq!(*collected.metrics.lock(), ["a"]);
    let status = &scraper.status()[0];
    assert_eq!((status.name.as_str(), status.active[0].health), ("x", Health::Up));
    assert_eq!(status.active[0].url, format!("http://{address}/metrics"));
    // Without the credentials the target is down, and its series end.
    let mut changed = job("x", &address);
    changed.basic_auth.username.clear();
    scraper.apply(&global, &[changed]).unwrap();
    wait_for(|| value("up") == Some(Some(0.0)) && value("a") == Some(None)).await;
    // On a busy host an answer may come too late.
    wait_for(|| scraper.status()[0].active[0].last_error.starts_with("server returned HTTP status 401"))
        .await;
    scraper.apply(&global, &[]).unwrap();
    wait_for(|| value("up") == Some(None)).await;
    assert!(scraper.status().is_empty());
}

#[tokio::test]
async fn a_target_that_does_not_listen_is_down() {
    let [port] = testkit::free_ports().unwrap();
    let address = format!("127.0.0.1:{port}");
    let collected = Arc::new(CollectedScrapes::default());
    let scraper = scraper(&collected);
    scraper.apply(&GlobalConfig::default(), &[job("x", &address)]).unwrap();
    wait_for(|| collected.values.lock().get("up") == Some(&Some(0.0))).await;
    let error = scraper.status()[0].active[0].last_error.clone();
    assert!(error.starts_with(&format!("Get \"http://{address}/metrics\": ")), "{error}");
    scraper.shutdown().await;
    assert!(collected.values.lock()["up"].is_some(), "series go on after a restart");
}
