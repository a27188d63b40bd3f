use super::*;
use model::Tenant;
use rules::group::{Group, GroupDefaults, GroupKey, Origin};

const STEP: i64 = 10;

fn group() -> Group {
    let text = "{name: g, rules: [{record: r, expr: up, labels: {team: x}}]}";
    let key = GroupKey {
        tenant: Tenant::single(),
        origin: Origin::File,
        namespace: String::new(),
        name: "g".to_owned(),
    };
    Group::new(key, rules::file::parse_group(text).unwrap(), GroupDefaults::every(STEP)).unwrap()
}

fn series(host: &str, times: &[i64]) -> MetricSeries {
    let labels = Labels::from_pairs([("__name__", "up"), ("host", host)]);
    MetricSeries { labels, points: times.iter().map(|time| (*time, 1.5.into())).collect() }
}

/// Times of the values and, with a minus, of the markers of each host.
fn times(samples: &Samples) -> Vec<(String, Vec<i64>)> {
    let signed = |(time, value): &(i64, f64)| if value.to_bits() == STALE_BITS { -time } else { *time };
    let host = |labels: &Labels| labels.get("host").unwrap().to_owned();
    samples.iter().map(|(labels, points)| (host(labels), points.iter().map(signed).collect())).collect()
}

#[test]
fn series_end_once_where_they_have_no_value() {
    let group = group();
    let mut last = LastStep::default();
    let rule = &group.rules[0];
    let input = [series("a", &[10, 20, 50]), series("b", &[10, 20, 30, 40, 50])];
    let first = recorded(rule, &input, &[10, 20, 30, 40, 50], STEP, &mut last).unwrap();
    assert_eq!(
        times(&first),
        [("a".to_owned(), vec![10, 20, -30, 50]), ("b".to_owned(), vec![10, 20, 30, 40, 50])]
    );
    assert_eq!(first.keys().next().unwrap().to_string(), "{__name__=\"r\", host=\"a\", team=\"x\"}");
    let second = recorded(rule, &[series("b", &[60, 70])], &[60, 70], STEP, &mut last).unwrap();
    assert_eq!(times(&second), [("a".to_owned(), vec![-60]), ("b".to_owned(), vec![60, 70])]);
    // Samples of the running rule lie between, so nothing has ended.
    let third = recorded(rule, &[], &[100], STEP, &mut last).unwrap();
    assert!(third.is_empty(), "{third:?}");
}

#[test]
fn equal_labels_are_refused() {
    let group = group();
    let input = [series("a", &[10]), series("a", &[10])];
    assert!(recorded(&group.rules[0], &input, &[10], STEP, &mut LastStep::default()).is_err());
}
