//! Compares the aggregator with one that keeps every value.

use super::*;

const MAPPINGS: &str = "{defaults: {summary_options: {max_age: 50s}}, mappings: [{match: h, name: h, observer_type: histogram, buckets: [0, 50]}]}";

struct Observation {
    second: i64,
    value: i32,
    weight: usize,
}

/// The series of a metric that is named after its type.
fn expected(kind: &str, tag: u8, sent: &[Observation], flushed: i64, now: i64) -> Vec<(String, f64)> {
    let since = |second: i64| -> Vec<i32> {
        sent.iter()
            .filter(|sent| sent.second >= second)
            .flat_map(|sent| vec![sent.value; sent.weight])
            .collect()
    };
    let row = |suffix: &str, label: &str, value: f64| (format!("{kind}{suffix},k={tag}{label}"), value);
    let all = since(0);
    let mut recent = since((now / 10 - 4) * 10);
    let sum = f64::from(all.iter().sum::<i32>());
    let mut rows = vec![row("_sum", "", sum), row("_count", "", all.len() as f64)];
    recent.sort_unstable();
    match kind {
        "c" => return vec![row("", "", sum)],
        "s" => return vec![row("", "", BTreeSet::from_iter(since(flushed + 1)).len() as f64)],
        "g" => {
            let last =
                sent.iter().fold(0, |last, sent| if sent.value < 0 { last + sent.value } else { sent.value });
            return vec![row("", "", last.into())];
        }
        "h" => rows.extend([("0.0", 0), ("50.0", 50), ("+Inf", i32::MAX)].map(|(text, bound)| {
            row("_bucket", &format!(",le={text}"), all.iter().filter(|value| **value <= bound).count() as f64)
        })),
        _ => rows.extend([0.5, 0.9, 0.99].map(|quantile| {
            let value = recent.get(((quantile * recent.len() as f64).ceil() as usize).saturating_sub(1));
            row("", &format!(",quantile={quantile}"), value.map_or(f64::NAN, |value| f64::from(*value)))
        })),
    }
    rows
}

proptest! {
    #[test]
    fn flushes_match(rounds in prop::collection::vec(
        (1..50_i64, prop::collection::vec((0..5_usize, 0..2_u8, -40..200_i32, 0..3_u32), 0..30)), 1..8,
    )) {
        let mut aggregator = Aggregator::new(settings(MAPPINGS));
        let mut now = 0;
        let mut twin = BTreeMap::<_, Vec<Observation>>::new();
        for (pause, lines) in rounds {
            let flushed = now;
            for (kind, tag, value, halvings) in lines {
                now += 1;
                let kind = ["c", "g", "s", "h", "d"][kind];
                let weight = 1 << halvings;
                let line = format!("{kind}:{value}|{kind}|@{}|#k:{tag}", 1.0 / weight as f64);
                aggregator.add(line.as_bytes(), now * SECOND_NS);
                if kind != "c" || value >= 0 {
                    twin.entry((kind, tag)).or_default().push(Observation { second: now, value, weight });
                }
            }
            now += pause;
            twin.retain(|_, sent| sent.iter().any(|sent| sent.second > flushed.min(now - 60)));
            let rows: BTreeMap<_, _> = twin.iter().flat_map(|((kind, tag), sent)| expected(kind, *tag, sent, flushed, now)).collect();
            let mut found = samples(&aggregator.flush(now * SECOND_NS));
            found.retain(|_, samples| samples.last().unwrap().1.to_bits() != STALE_BITS);
            prop_assert_eq!((found.len(), aggregator.series_count()), (rows.len(), rows.len()));
            for (name, exact) in rows {
                let value = found[&name].last().unwrap().1;
                let error = if name.contains("quantile") { exact.abs() / 32.0 } else { 0.0 };
                prop_assert!((value - exact).abs() <= error || (value.is_nan() && exact.is_nan()), "{name}: {value}, not {exact}");
            }
        }
    }
}
