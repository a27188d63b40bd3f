use super::*;
use model::sample::{STALE_BITS, float_body};
use model::{Labels, Signal, Tenant};
use std::collections::BTreeMap;

const USUAL: Period = Period::seconds(15);

/// Samples by the name of their metric and their second.
type History = BTreeMap<String, BTreeMap<i64, f64>>;

/// Scrapes a target for an hour. Returns all scraped samples and the written ones.
fn simulate(min_seconds: i64, mut target: impl FnMut(i64) -> Vec<(&'static str, f64)>) -> (History, History) {
    let config = AdaptiveScrapeConfig {
        enabled: true,
        min_interval: Period::seconds(min_seconds),
        ..Default::default()
    };
    let settings = AdaptiveSettings::new(&config).unwrap().unwrap();
    let mut adaptation = Adaptation::default();
    let builder = || BatchBuilder::new(Tenant::single(), Signal::Sample, 0);
    let mut all = History::new();
    let mut written = History::new();
    let mut now_ns = 0;
    while now_ns < 3600 * SECOND_NS {
        let mut scraped = builder();
        let mut out = builder();
        for (name, value) in target(now_ns / SECOND_NS) {
            scraped.add_row(RowRef { ts_ns: now_ns, body: &float_body(value), metadata: LabelsRef::EMPTY });
            scraped.end_stream(Labels::from_pairs([("__name__", name)]).as_ref());
            all.entry(name.to_owned()).or_default().insert(now_ns / SECOND_NS, value);
        }
        let moment = ScrapeMoment { scheduled_ns: now_ns, ts_ms: now_ns / MS_NS, usual: USUAL };
        let rows = adaptation.thin(&settings, &scraped.build(), moment, &mut out);
        let out = out.build();
        assert_eq!(rows, out.row_count());
        for stream in out.streams() {
            let series = written.entry(stream.labels.get("__name__").unwrap().to_owned()).or_default();
            for row in stream.rows() {
                let Some(Sample::Float(value)) = Sample::decode(row.body) else { panic!() };
                assert!(series.keys().all(|second| *second < row.ts_ns / SECOND_NS), "samples are in order");
                series.insert(row.ts_ns / SECOND_NS, value);
            }
        }
        now_ns += adaptation.interval(USUAL).0;
    }
    (all, written)
}

fn gaps(series: &BTreeMap<i64, f64>) -> Vec<i64> {
    series.keys().zip(series.keys().skip(1)).map(|(a, b)| b - a).collect()
}

#[test]
fn what_is_written_tells_the_same_as_what_was_scraped() {
    for (seed, rarity) in [(1, 2), (2, 5), (3, 20), (4, 100)] {
        let mut values = [("a", 0.0), ("b", 0.0), ("time_bucket", 0.0), ("time_sum", 0.0), ("db_up", 1.0)];
        let (all, written) = simulate(5, |second| {
            for (name, value) in &mut values[..4] {
                *value += f64::from(
                    xxh3_64_with_seed(format!("{name}{second}").as_bytes(), seed).is_multiple_of(rarity),
                );
            }
            values.to_vec()
        });
        for (name, scraped) in &all {
            let kept = &written[name];
            assert!(gaps(kept).iter().all(|gap| *gap <= 60), "{name}");
            for ((before, old), (second, value)) in scraped.iter().zip(scraped.iter().skip(1)) {
                assert_eq!(kept.range(..=second).next_back().unwrap().1, value);
                assert!(
                    old == value || (kept.contains_key(before) && kept.contains_key(second)),
                    "{name} at {second}"
                );
            }
        }
        assert!(written["time_bucket"].keys().eq(written["time_sum"].keys()));
        assert_eq!(written["db_up"], all["db_up"]);
        assert!(written["a"].len() < all["a"].len());
    }
}

#[test]
fn the_pace_follows_the_changes() {
    let (all, _) =
        simulate(0, |second| vec![("a", f64::from(second >= 400)), ("go_goroutines", second as f64)]);
    assert_eq!(gaps(&all["a"])[..15], [15, 15, 15, 30, 30, 30, 60, 60, 60, 60, 60, 15, 15, 15, 30]);
    let volatile = |second| vec![("a", second as f64)];
    assert!(gaps(&simulate(0, volatile).0["a"]).iter().all(|gap| *gap == 15));
    assert_eq!(gaps(&simulate(5, volatile).0["a"]).last(), Some(&5));
    let (all, written) = simulate(5, |second| vec![("a", second as f64), ("b", 1.0), ("c", 1.0)]);
    assert_eq!((all["b"].len(), written["a"].len(), written["b"].len()), (240, 240, 60));
}

#[test]
fn the_end_of_a_series_is_written_at_once() {
    let (_, written) = simulate(0, |second| match second {
        0..30 => vec![("a", 1.0), ("b", second as f64)],
        30 => vec![("a", f64::from_bits(STALE_BITS)), ("b", 30.0)],
        _ => vec![],
    });
    assert!(is_stale(written["a"][&30]));
}

#[test]
fn intervals_that_break_queries_are_refused() {
    let config =
        AdaptiveScrapeConfig { enabled: true, max_interval: Period::seconds(300), ..Default::default() };
    assert!(AdaptiveSettings::new(&config).unwrap_err().to_string().contains("max_interval is 5m"));
    assert!(AdaptiveSettings::new(&AdaptiveScrapeConfig::default()).unwrap().is_none());
}
