use super::*;
use crate::installation::last_run::{self, LastRun};
use base::unit::Period;
use std::fs;
use tempfile::TempDir;

const SCRAPING: &str = "scrape_configs: []";

/// A data directory in which a server has run without leaving a record, and a command line for it.
struct UsedDirectory {
    root: TempDir,
    source: ConfigSource,
}

impl UsedDirectory {
    fn with_file(name: &str, text: &str) -> Self {
        let root = tempfile::tempdir().unwrap();
        let file = root.path().join(name);
        fs::write(&file, text).unwrap();
        fs::create_dir_all(root.path().join("wal/metrics")).unwrap();
        fs::write(root.path().join("wal/metrics/LOCK"), "").unwrap();
        let data = Some(root.path().to_owned());
        Self { root, source: ConfigSource { config_file: Some(file), data, ..ConfigSource::default() } }
    }

    /// Returns the retention period of metrics after a start, or the text of the refusal.
    fn start(&self) -> Result<Period, String> {
        let installation = Installation::find(self.source.clone()).unwrap();
        let config = installation.load().unwrap().config;
        installation.check_retention_is_meant(&config).map_err(|error| error.to_string())?;
        installation.record(&config);
        Ok(of_metrics(&config))
    }
}

fn days(count: i64) -> Period {
    Period(count * base::unit::DAY_NS)
}

#[test]
fn a_file_that_may_be_of_prometheus_needs_its_product_once() {
    for name in ["prometheus.yml", "trefoil.yaml"] {
        for (product, period) in [(Product::Prometheus, days(15)), (Product::Trefoil, Period(0))] {
            let mut directory = UsedDirectory::with_file(name, SCRAPING);
            let refusal = directory.start().unwrap_err();
            assert!(refusal.contains(&format!("-config.from={}", product.name())), "{refusal}");
            directory.source.product = Some(product);
            assert_eq!(directory.start(), Ok(period), "{name}");
            directory.source.product = None;
            assert_eq!(directory.start(), Ok(period), "{name}");
        }
    }
}

#[test]
fn a_damaged_record_does_not_turn_the_default_of_prometheus_on() {
    let directory = UsedDirectory::with_file("prometheus.yml", SCRAPING);
    fs::write(directory.root.path().join(last_run::FILE), "damaged").unwrap();
    assert!(directory.start().unwrap_err().contains("-config.from=prometheus"));
}

#[test]
fn a_file_whose_readings_delete_the_same_needs_no_flag() {
    for (text, period) in [
        ("{scrape_configs: [], storage: {tsdb: {retention: {time: 30d}}}}", days(30)),
        (
            "{compactor: {retention_enabled: true}, limits_config: {compactor_blocks_retention_period: 7d}}",
            days(7),
        ),
        ("{scrape_configs: [], limits_config: {max_line_size: 1MB}}", Period(0)),
        ("retention: forever", Period(0)),
    ] {
        assert_eq!(UsedDirectory::with_file("config.yaml", text).start(), Ok(period), "{text}");
    }
}

#[test]
fn the_key_retention_needs_a_confirmation_unless_the_record_shows_that_it_applies() {
    for has_record in [false, true] {
        let mut directory = UsedDirectory::with_file("trefoil.yaml", "retention: 30d");
        if has_record {
            let last_run = LastRun::new(&directory.source, Product::Trefoil, Period(0));
            last_run.write(directory.root.path()).unwrap();
        }
        assert!(directory.start().unwrap_err().contains("--set retention=VALUE"));
        directory.source.set.push("retention=30d".to_owned());
        assert_eq!(directory.start(), Ok(days(30)));
        directory.source.set.clear();
        assert_eq!(directory.start(), Ok(days(30)));
    }
}
