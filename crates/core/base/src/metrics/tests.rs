use super::*;

static LINES: Metric = Metric::counter("lines_total", "Lines seen.", &["tenant"]);
static WAIT: Metric = Metric::histogram("wait_seconds", "Wait.", &[], &[0.1, 1.0]);
static OPEN: Metric = Metric::gauge("open", "Open.", &[]);

#[test]
fn renders_prometheus_text() {
    let registry = Registry::default();
    registry.counter(&LINES, &["a\"b"]).add(2.0);
    registry.counter(&LINES, &["a\"b"]).inc();
    registry.gauge(&OPEN, &[]).set(4.0);
    registry.gauge(&OPEN, &[]).add(-1.5);
    for value in [0.1, 0.5, 7.0] {
        registry.histogram(&WAIT, &[]).observe(value);
    }
    let expected = "\
# HELP lines_total Lines seen.
# TYPE lines_total counter
lines_total{tenant=\"a\\\"b\"} 3
# HELP open Open.
# TYPE open gauge
open 2.5
# HELP wait_seconds Wait.
# TYPE wait_seconds histogram
wait_seconds_bucket{le=\"0.1\"} 1
wait_seconds_bucket{le=\"1\"} 2
wait_seconds_bucket{le=\"+Inf\"} 3
wait_seconds_sum 7.6
wait_seconds_count 3
";
    assert_eq!(registry.render(), expected);
}

static ROWS: Metric = Metric::counter("rows_total", "Rows.", &[]);

#[test]
fn an_alias_shows_the_same_count() {
    let registry = Registry::default();
    for _ in 0..2 {
        let counter = registry.counter(&LINES, &["a"]);
        registry.add_alias(&ROWS, &[], &counter);
        counter.inc();
    }
    let text = registry.render();
    assert!(text.contains("lines_total{tenant=\"a\"} 2\n") && text.contains("\nrows_total 2\n"), "{text}");
}

#[test]
fn twins_have_the_numbers_of_others() {
    static GROUPS: Metric = Metric::counter("cortex_failures_total", "Failures.", &["user", "rule_group"]);
    let registry = Registry::default();
    for (user, group, failures) in [("a", "g", 1.0), ("b", "g", 2.0), ("b", "h", 4.0)] {
        registry.counter(&GROUPS, &[user, group]).add(failures);
    }
    let twin = |name, labels| Twin { name, of: GROUPS.name, labels, only: None, is_largest: false };
    let by_group: &[(&str, &str)] = &[("group", "rule_group")];
    let rendered = registry.render_twins(&[
        twin("failures_total", by_group),
        Twin { only: Some(("user", "b")), ..twin("of_b", &[]) },
        Twin { is_largest: true, ..twin("worst", &[]) },
        Twin { of: "missing", ..twin("nothing", &[]) },
        twin("cortex_failures_total", &[]),
    ]);
    let expected = "\
# HELP failures_total Failures.
# TYPE failures_total counter
failures_total{group=\"g\"} 3
failures_total{group=\"h\"} 4
# HELP of_b Failures.
# TYPE of_b counter
of_b 6
# HELP worst Failures.
# TYPE worst counter
worst 4
";
    assert_eq!(rendered, expected);
}
