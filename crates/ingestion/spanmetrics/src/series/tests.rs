use super::*;
use model::sample::{Sample, is_stale};
use model::{Signal, Tenant};

const SECOND_NS: i64 = 1_000_000_000;
const FAMILY: Family<'_> = Family {
    counters: &["c"],
    histograms: &["h"],
    bounds: &[1.0, 2.0],
    is_gauge: false,
    subject: Subject::OtherSpans,
};

fn add(table: &mut SeriesTable, name: &str, value: f64, now_ns: i64) {
    let key = [&[0], name.as_bytes()].concat();
    let group = table.group(&key, &FAMILY, "shop", 12, now_ns, |labels| {
        labels.set("name", name);
    });
    group.add(0, 1.0);
    group.observe(0, (value, 1.0), FAMILY.bounds, [1; 16], now_ns);
}

/// Samples as `metric{label}=value@second`.
fn collected(table: &mut SeriesTable, now_ns: i64, last_ns: i64) -> Vec<String> {
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, now_ns);
    table.collect(&mut batch, now_ns, last_ns, "traceID");
    let mut samples = Vec::new();
    for stream in batch.build().streams() {
        let labels = stream.labels.iter().map(|(_, value)| value).collect::<Vec<_>>().join(",");
        for row in stream.rows() {
            let value = match Sample::decode(row.body).unwrap() {
                Sample::Float(value) if is_stale(value) => "stale".to_owned(),
                Sample::Float(value) => value.to_string(),
                other => format!("{other:?} {}", row.metadata.get("traceID").unwrap().len()),
            };
            samples.push(format!("{labels}={value}@{}", row.ts_ns / SECOND_NS));
        }
    }
    samples.sort();
    samples
}

#[test]
fn series_begin_at_zero_and_go_on() {
    let mut table = SeriesTable::default();
    add(&mut table, "a", 1.0, 20 * SECOND_NS);
    add(&mut table, "a", 1.5, 21 * SECOND_NS);
    let samples = collected(&mut table, 30 * SECOND_NS, 15 * SECOND_NS);
    let has = |samples: &[String], sample: &str| samples.iter().any(|other| other == sample);
    for sample in ["c,a=0@15", "c,a=2@30", "h_count,a=2@30", "h_sum,a=2.5@30", "h_bucket,1,a=0@15"] {
        assert!(has(&samples, sample), "{sample} is not in {samples:?}");
    }
    for sample in
        ["h_bucket,1,a=1@30", "h_bucket,2,a=2@30", "h_bucket,+Inf,a=2@30", "h_bucket,2,a=Exemplar(1.5) 32@21"]
    {
        assert!(has(&samples, sample), "{sample} is not in {samples:?}");
    }
    assert_eq!(samples.len(), 6 * 2 + 1);
    add(&mut table, "a", 9.0, 31 * SECOND_NS);
    let samples = collected(&mut table, 45 * SECOND_NS, 30 * SECOND_NS);
    assert!(has(&samples, "c,a=3@45") && samples.len() == 6, "no zeros and no exemplar so soon: {samples:?}");
}

#[test]
fn idle_series_get_a_sample_at_each_collection() {
    let mut table = SeriesTable::default();
    add(&mut table, "a", 0.5, SECOND_NS);
    collected(&mut table, 15 * SECOND_NS, 0);
    for second in (30..=900).step_by(15) {
        let samples = collected(&mut table, second * SECOND_NS, (second - 15) * SECOND_NS);
        assert!(samples.len() == 6 && samples.contains(&format!("c,a=1@{second}")), "{second}: {samples:?}");
    }
}

#[test]
fn what_exceeds_the_limit_is_counted_together() {
    let mut table = SeriesTable::default();
    for name in ["a", "b", "c", "d", "c", "a"] {
        add(&mut table, name, 0.5, SECOND_NS);
    }
    let samples = collected(&mut table, 2 * SECOND_NS, SECOND_NS);
    for sample in ["c,a=2@2", "c,b=1@2", "c,true=3@2"] {
        assert!(samples.iter().any(|other| other == sample), "{sample} is not in {samples:?}");
    }
    assert_eq!((table.overflowed, table.len()), (3, 18));
}

#[test]
fn series_end_when_nothing_comes() {
    let mut table = SeriesTable::default();
    add(&mut table, "a", 0.5, SECOND_NS);
    collected(&mut table, 2 * SECOND_NS, SECOND_NS);
    let later_ns = STALE_NS + 3 * SECOND_NS;
    let samples = collected(&mut table, later_ns, 2 * SECOND_NS);
    assert!(samples.len() == 6 && samples.iter().all(|sample| sample.contains("=stale@")), "{samples:?}");
    assert_eq!((table.len(), collected(&mut table, later_ns, later_ns).len()), (0, 0));
}

#[test]
fn a_service_that_has_used_up_the_limit_does_not_stop_others() {
    let mut table = SeriesTable::default();
    let family = Family { counters: &["calls"], histograms: &[], bounds: &[], ..FAMILY };
    let mut add = |service: &str, names: std::ops::Range<u32>| {
        for name in names {
            let key = [&[0], service.as_bytes(), &name.to_be_bytes()].concat();
            table.group(&key, &family, service, 100, 1, |_| {}).add(0, 1.0);
        }
        std::mem::take(&mut table.overflowed)
    };
    assert_eq!([add("shop", 0..150), add("bank", 0..10), add("shop", 0..100)], [50, 0, 0]);
    assert_eq!(table.len(), 111, "with one for the overflow");
    let mut batch = BatchBuilder::new(Tenant::single(), Signal::Sample, 1);
    table.collect(&mut batch, 2 * STALE_NS, 1, "trace");
    assert_eq!((table.len(), table.groups.len()), (0, 0));
}
