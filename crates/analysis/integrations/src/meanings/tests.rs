use super::*;

fn read(text: &str) -> Result<Meanings, String> {
    config::yaml::from_str(text).map_err(|error| error.to_string())
}

#[test]
fn mistakes_are_named_with_their_fix() {
    let measure = |keys: &str| format!("measures: [{{title: t, metric: m, {keys}}}]");
    for (text, expected) in [
        ("requests: [{count: 'rate(a[5m])'}]".to_owned(), "is no selector of PromQL"),
        ("requests: [{count: '{job=\"a\"}'}]".to_owned(), "must name one metric"),
        ("requests: [{count: a, failed: [b]}]".to_owned(), "conditions on labels and no metric"),
        ("requests: [{count: a, duration: {histogram: b}}]".to_owned(), "needs a unit"),
        ("requests: [{count: a, duration: {histogram: b_seconds_sum}}]".to_owned(), "without labels, _sum"),
        ("requests: [{count: a, service_pattern: '.+'}]".to_owned(), "has no group"),
        ("requests: [{count: a, errors: b}]".to_owned(), "errors"),
        ("statuses: [{labels: [a], failed: '.*', succeeded: ok}]".to_owned(), "matches a missing label"),
        (measure("kind: saturation, subject: host, share_of: a, free_of: b"), "only one of"),
        (measure("kind: faults, subject: host, share_of: a"), "must be saturation"),
        (measure("kind: errors, subject: host, reading: rate"), "wrong reading"),
        (measure("kind: faults, subject: object"), "needs the labels"),
        (measure("kind: faults, subject: pod, service: [a]"), "must be object"),
    ] {
        let error = read(&text).unwrap_err();
        assert!(error.contains(expected), "{text}: {error}");
    }
}

#[test]
fn precedence_does_not_depend_on_the_order_of_files() {
    let files = [
        "requests: [{count: a, source: proxy, priority: 9}, {count: c}]",
        "requests: [{count: d, priority: 1}, {count: b}, {count: e, source: spans}]",
    ];
    let files = files.map(|text| read(text).unwrap());
    for merged in [Meanings::merged(&files), Meanings::merged(files.iter().rev())] {
        assert_eq!(merged.requests.iter().map(|one| &*one.count.name).collect::<String>(), "edbca");
    }
}
