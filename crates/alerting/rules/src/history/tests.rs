use super::*;
use crate::file::parse_group;
use crate::group::{Group, GroupDefaults, GroupKey, Origin};
use base::unit::SECOND_NS;
use model::Tenant;

#[test]
fn periods_begin_and_end_with_the_expression() {
    let group = parse_group("{name: g, rules: [{alert: A, expr: up == 0, for: 20s}]}").unwrap();
    let key = GroupKey {
        tenant: Tenant::single(),
        origin: Origin::File,
        namespace: String::new(),
        name: "g".to_owned(),
    };
    let group = Group::new(key, group, GroupDefaults::every(10 * SECOND_NS)).unwrap();
    let series = |instance: &str, seconds: &[i64]| MetricSeries {
        labels: Labels::from_pairs([("instance", instance)]),
        points: seconds.iter().map(|second| (second * SECOND_NS, 0.0.into())).collect(),
    };
    let series = [series("a", &[10, 20, 30, 50]), series("b", &[20])];
    let times: Vec<_> = (1..=5).map(|step| step * 10 * SECOND_NS).collect();
    let periods = alert_periods(&group.rules[0], &times, &series).unwrap();
    let texts = periods.iter().map(|period| {
        let seconds = |ns: Option<i64>| ns.map(|ns| ns / SECOND_NS);
        let instance = period.labels.get("instance").unwrap();
        (instance, period.active_ns / SECOND_NS, seconds(period.fired_ns), seconds(period.resolved_ns))
    });
    assert_eq!(
        texts.collect::<Vec<_>>(),
        [("a", 10, Some(30), Some(40)), ("b", 20, None, Some(30)), ("a", 50, None, None)]
    );
}
