use super::*;
use crate::alert::Pace;
use crate::evaluator::tests::{Fixture, S, START};
use crate::expression::{Ambiguous, Expression};
use crate::group::RuleStatus;
use crate::recorder::Recorder;
use crate::sources::sources;
use model::{Labels, Signal, Tenant};
use std::sync::Arc;
use stopped_sources::{Feed, LabelValues, SourceKind, Stop};

/// The series of the single tenant whose label `name` has one of `values`.
pub(super) fn series(name: &str, values: &[&str]) -> Feed {
    let mut labels = LabelValues::of_names([name]);
    values.iter().for_each(|value| labels.add(&Labels::from_pairs([(name, *value)])));
    Feed::series(Some([Tenant::single()].into()), labels)
}

/// Lets a scraper with `feed` be stopped between these seconds.
pub(super) fn stop(fixture: &Fixture, feed: Feed, since: i64, ended: Option<i64>) {
    fixture.environment.stops.set(vec![Stop {
        node: "n".into(),
        source: stopped_sources::Source::new(SourceKind::Scraper, feed),
        failure: None,
        since_ns: (START + since) * S,
        earliest_ns: (START + since - 60) * S,
        is_dismissed: false,
        ended_ns: ended.map(|second| (START + second) * S),
    }]);
}

#[test]
fn rules_may_read_only_the_feeds_that_their_selectors_include() {
    let feeds = [
        ("all", Feed::everything()),
        ("job", series("job", &["node", "db"])),
        ("spans", series("__name__", &["traces_slo_requests_total"])),
        ("logs", Feed { signals: [Signal::Line].into(), ..Feed::everything() }),
        ("other", Feed { tenants: Some([Tenant::new("other").unwrap()].into()), ..Feed::everything() }),
    ];
    for (text, expected) in [
        ("vector(1)", ""),
        ("up == 0", "all job"),
        (r#"up{job="node"} == 0"#, "all job"),
        (r#"up{job="api"} == 0"#, "all"),
        (r#"up{job!="node"} == 0"#, "all job"),
        (r#"up{job!="node", job!~"d."} == 0"#, "all"),
        (r#"absent(up{job=""})"#, "all"),
        (r#"up{job="api"} unless max_over_time(up{job="db"}[1h:1m])"#, "all job"),
        (r#"rate(traces_slo_requests_total{job="api"}[5m])"#, "all spans"),
        (r#"count({__name__=~"traces_.+"})"#, "all job spans"),
        (r#"sum(rate({job="node"}[5m]))"#, "all logs"),
        (r#"up{job="api"} / logql(rate({app="a"}[5m]))"#, "all logs"),
        ("{ status = error } | rate()", "all"),
    ] {
        let read = sources(&Expression::parse(text, Ambiguous::LogQl).unwrap());
        let may_read =
            |feed: &Feed| read.iter().any(|one| feed.may_match(&Tenant::single(), one.signal, &one.matchers));
        let names: Vec<_> = feeds.iter().filter(|(_, feed)| may_read(feed)).map(|(name, _)| *name).collect();
        assert_eq!(names.join(" "), expected, "{text}");
    }
}

/// A group that is evaluated every 15 seconds.
struct Scene {
    fixture: Fixture,
    group: GroupEvaluator,
    /// Time of the next evaluation.
    second: i64,
}

impl Scene {
    fn new(rules: &str) -> Self {
        let fixture = Fixture::new();
        let group = fixture.evaluator(&format!("{{name: g, rules: [{rules}]}}"), None);
        Self { fixture, group, second: 0 }
    }

    /// Evaluates up to the second `last`, and before each evaluation writes `up` for these instances.
    async fn run(&mut self, last: i64, up: &[(&str, f64)]) {
        while self.second <= last {
            let clock = &self.fixture.environment.clock;
            let ts_ns = (START + self.second) * S;
            clock.advance(ts_ns - clock.now_ns());
            for (instance, value) in up {
                self.fixture.push(instance, self.second, *value).await;
            }
            let pace = Pace { interval_ns: 15 * S, ..Pace::default() };
            self.group.rules.iter_mut().for_each(|state| state.alerts.pace = pace);
            self.group.evaluate(ts_ns).await;
            self.second += 15;
        }
    }

    fn stop(&self, feed: Feed, since: i64, ended: Option<i64>) {
        stop(&self.fixture, feed, since, ended);
    }

    fn health(&self) -> String {
        Vec::from_iter(self.group.group.status().rules.iter().map(RuleStatus::health)).join(" ")
    }

    /// The name and the instance of each firing alert of the rules.
    fn firing(&self) -> String {
        let alerts = self.group.group.status().rules.into_iter().flat_map(|rule| rule.alerts);
        let texts = alerts.filter(|alert| alert.fired_ns.is_some()).map(|alert| {
            ["alertname", "instance"].map(|name| alert.texts.labels.get(name).unwrap_or_default()).concat()
        });
        Vec::from_iter(texts).join(" ")
    }
}

#[tokio::test]
async fn a_stop_freezes_only_the_rules_that_have_lost_a_stream_and_is_named_by_an_alert() {
    let mut scene = Scene::new(
        r#"{alert: Down, expr: up == 0}, {alert: Gone, expr: 'absent(up{instance="1"})'}, {record: r, expr: count(up)},
        {alert: Few, expr: r < 2}, {alert: Live, expr: 'up{instance="2"} > 5'}, {alert: Watchdog, expr: vector(1)}"#,
    );
    scene.run(60, &[("1", 0.0), ("2", 1.0)]).await;
    scene.stop(Feed::everything(), 70, None);
    scene.run(900, &[("2", 1.0)]).await;
    assert_eq!([scene.health(), scene.firing()], ["err err err err ok ok", "Down1 Watchdog"]);
    let inbox = std::mem::take(&mut *scene.fixture.inbox.0.lock());
    let frozen = inbox
        .iter()
        .find(|message| message.texts.labels.get("alertname") == Some("RuleGroupFrozen"))
        .unwrap();
    let description = &frozen.texts.annotations[0].1;
    assert!(
        description.contains("the scraper on n has been stopped since 2023-11-14T22:14:30Z"),
        "{description}"
    );
    scene.stop(Feed::everything(), 70, Some(905));
    scene.run(960, &[("2", 1.0)]).await;
    assert_eq!(scene.firing(), "Down1 Watchdog", "the next scrape is awaited");
    scene.run(990, &[("1", 1.0), ("2", 1.0)]).await;
    assert_eq!([scene.health(), scene.firing()], ["ok ok ok ok ok ok", "Watchdog"]);
}

#[tokio::test]
async fn a_sender_that_fails_outside_of_the_stopped_feed_is_reported() {
    let mut scene = Scene::new("{alert: Few, expr: count(up) < 2}");
    scene.run(60, &[("1", 1.0), ("2", 1.0)]).await;
    scene.stop(series("instance", &["2", "3"]), 70, None);
    scene.run(375, &[("2", 1.0)]).await;
    assert_eq!([scene.health(), scene.firing()], ["ok", "Few"]);
}

#[tokio::test]
async fn a_series_with_a_stale_marker_is_not_missing() {
    let mut scene = Scene::new("{alert: Few, expr: count(up) < 2}");
    scene.run(60, &[("1", 1.0), ("2", 1.0)]).await;
    scene.fixture.push("1", 65, f64::from_bits(model::sample::STALE_BITS)).await;
    scene.stop(Feed::everything(), 70, None);
    scene.run(300, &[("2", 1.0)]).await;
    assert_eq!([scene.health(), scene.firing()], ["ok", "Few"]);
}

#[tokio::test]
async fn the_series_of_a_target_that_is_down_are_not_missing() {
    for (up, expected) in [(0.0, "ok"), (1.0, "err")] {
        let mut scene = Scene::new("{alert: Gone, expr: absent(load)}");
        let mut recorder = Recorder::new(Arc::new(scene.fixture.store.clone()), Tenant::single());
        recorder.add(
            Labels::from_pairs([("__name__", "load"), ("instance", "1")]),
            (START + 60) * S,
            &1.0.into(),
        );
        recorder.flush(0).await.unwrap();
        scene.stop(Feed::everything(), 70, None);
        scene.run(300, &[("1", up)]).await;
        assert_eq!(scene.health(), expected);
    }
}

#[tokio::test]
async fn a_selector_that_never_had_a_series_proves_no_absence_while_nothing_can_arrive() {
    for (feed, expected) in [(Feed::everything(), ""), (series("instance", &["1"]), "Gone")] {
        let mut scene = Scene::new("{alert: Gone, expr: absent(up)}");
        scene.stop(feed, 0, None);
        scene.run(300, &[]).await;
        assert_eq!([scene.health(), scene.firing()], ["ok", expected]);
    }
}

#[tokio::test]
async fn alerts_on_live_series_begin_in_time_while_those_on_silent_ones_stand_still() {
    let mut scene = Scene::new(
        "{alert: Down, expr: up == 0, for: 2m}, {alert: Few, expr: count(up) < 2},
        {alert: Lacks, expr: 'up unless on() up{instance=\"1\"}'}",
    );
    scene.run(60, &[("1", 0.0), ("2", 1.0)]).await;
    scene.stop(series("instance", &["1"]), 70, None);
    scene.run(105, &[("2", 1.0)]).await;
    scene.run(225, &[("2", 0.0)]).await;
    assert_eq!(scene.firing(), "");
    scene.run(240, &[("2", 0.0)]).await;
    assert_eq!(scene.firing(), "Down2");
    scene.run(600, &[("2", 1.0)]).await;
    assert_eq!([scene.health(), scene.firing()], ["err err err", ""]);
    // The first alert was pending for 75 seconds before the stop.
    scene.stop(series("instance", &["1"]), 70, Some(605));
    scene.run(645, &[("1", 0.0), ("2", 1.0)]).await;
    assert_eq!(scene.firing(), "");
    scene.run(660, &[("1", 0.0), ("2", 1.0)]).await;
    assert_eq!(scene.firing(), "Down1");
}

#[tokio::test]
async fn the_wait_for_a_sender_that_stays_away_ends() {
    let mut scene = Scene::new("{alert: Gone, expr: absent(up)}");
    scene.run(60, &[("1", 1.0)]).await;
    scene.stop(Feed::everything(), 70, None);
    scene.run(600, &[]).await;
    scene.stop(Feed::everything(), 70, Some(605));
    scene.run(735, &[]).await;
    assert_eq!(scene.firing(), "");
    scene.run(750, &[]).await;
    assert_eq!(scene.firing(), "Gone");
}

#[tokio::test]
async fn a_range_waits_until_the_gap_has_left_it() {
    for is_filled in [false, true] {
        let mut scene = Scene::new("{alert: Few, expr: 'count_over_time(up[3m]) < 10', for: 150s}");
        scene.run(300, &[("1", 1.0)]).await;
        scene.stop(Feed::everything(), 310, None);
        scene.run(900, &[]).await;
        for second in (315..=900).step_by(15).filter(|_| is_filled) {
            scene.fixture.push("1", second, 1.0).await;
        }
        scene.stop(Feed::everything(), 310, Some(905));
        scene.run(1020, &[("1", 1.0)]).await;
        assert!(scene.group.group.status().rules[0].warning.as_ref().unwrap().contains("not complete yet"));
        assert!(scene.group.group.status().rules[0].alerts.is_empty());
        scene.run(1230, &[("1", 1.0)]).await;
        assert_eq!([scene.health(), scene.firing()], ["ok", ""]);
    }
}

#[tokio::test]
async fn short_failures_of_a_live_target_do_not_add_up_and_a_count_of_failures_fires() {
    let mut scene =
        Scene::new("{alert: Down, expr: up == 0, for: 1m}, {alert: Some, expr: count(up == 0) > 0}");
    scene.run(60, &[("1", 1.0), ("2", 1.0)]).await;
    scene.stop(series("instance", &["1"]), 70, None);
    for round in 1..=4 {
        scene.run(60 * round + 30, &[("2", 1.0)]).await;
        scene.run(60 * round + 60, &[("2", 0.0)]).await;
    }
    assert_eq!([scene.health(), scene.firing()], ["err err", "Some"]);
}

#[tokio::test]
async fn a_second_stop_that_is_noticed_late_ends_no_alert() {
    let mut scene =
        Scene::new("{alert: Down, expr: up == 0}, {alert: Long, expr: 'max_over_time(up[2m]) == 0'}");
    scene.run(60, &[("1", 0.0), ("2", 0.0)]).await;
    scene.stop(series("instance", &["1"]), 70, None);
    scene.run(600, &[("2", 0.0)]).await;
    scene.run(660, &[]).await;
    scene.stop(series("instance", &["2"]), 605, None);
    scene.run(1200, &[]).await;
    assert_eq!(scene.firing(), "Down1 Down2 Long1 Long2");
}

#[tokio::test]
async fn a_stopped_source_whose_samples_show_for_a_moment_ends_no_alert() {
    let mut scene = Scene::new("{alert: Down, expr: up == 0}");
    scene.run(60, &[("1", 1.0)]).await;
    scene.stop(series("instance", &["1"]), 70, None);
    scene.run(300, &[]).await;
    scene.run(330, &[("1", 0.0)]).await;
    scene.run(1200, &[]).await;
    assert_eq!(scene.firing(), "Down1");
}

#[tokio::test]
async fn an_error_just_before_a_stop_begins_its_alert() {
    let mut scene = Scene::new("{alert: Failed, expr: 'min_over_time(up[1m]) == 0'}");
    scene.run(60, &[("1", 1.0)]).await;
    scene.fixture.push("1", 65, 0.0).await;
    scene.stop(Feed::everything(), 70, None);
    scene.run(600, &[]).await;
    assert_eq!(scene.firing(), "Failed1");
}

#[tokio::test]
async fn an_slo_pages_for_the_errors_of_live_targets_and_stores_no_partial_sums() {
    let fixture = Fixture::new();
    let slo = "{name: g, interval: 1m, slos: [{service: web, target: 99, requests: total, errors: failed}]}";
    let mut group = fixture.evaluator(slo, None);
    let mut failed = 0.0;
    let mut begun = Vec::new();
    for minute in 0..20 {
        let ts_ns = (START + minute * 60) * S;
        fixture.environment.clock.advance(ts_ns - fixture.environment.clock.now_ns());
        let mut recorder = Recorder::new(Arc::new(fixture.store.clone()), Tenant::single());
        failed += if minute >= 12 { 100.0 } else { 0.0 };
        for (instance, failed) in
            [("live", failed), ("lost", 0.0)].into_iter().take(if minute > 6 { 1 } else { 2 })
        {
            for (name, value) in [("total", minute as f64 * 100.0), ("failed", failed)] {
                recorder.add(
                    Labels::from_pairs([("__name__", name), ("instance", instance)]),
                    ts_ns,
                    &value.into(),
                );
            }
        }
        recorder.flush(0).await.unwrap();
        if minute > 6 {
            stop(&fixture, series("instance", &["lost"]), 370, None);
        }
        group.evaluate(ts_ns).await;
        let alerts = group.group.status().rules.into_iter().flat_map(|rule| rule.alerts);
        let new = alerts.filter(|alert| alert.fired_ns == Some(ts_ns));
        begun.extend(new.map(|alert| (minute, alert.texts.labels.get("alertname").unwrap().to_owned())));
    }
    // The errors are 6 % of the requests from minute 14 on, and the alert waits for two minutes.
    assert_eq!(begun, [(16, "ErrorBudgetBurnsFast".to_owned())]);
    assert_eq!(fixture.query("count_over_time(slo:requests:rate5m[12m])", 19 * 60).await, "");
}

#[tokio::test]
async fn a_healthy_rule_with_the_name_of_a_frozen_one_hides_none_of_its_results() {
    let mut scene = Scene::new(
        r#"{record: r, expr: 'up{instance="3"}'}, {record: r, expr: 'up{instance!="3"}'}, {alert: Down, expr: r == 0}"#,
    );
    scene.run(60, &[("1", 1.0), ("2", 1.0), ("3", 1.0)]).await;
    scene.stop(series("instance", &["1"]), 70, None);
    scene.run(120, &[("2", 0.0), ("3", 0.0)]).await;
    assert_eq!([scene.health(), scene.firing()], ["ok err err", "Down2 Down3"]);
}

#[tokio::test]
async fn a_sample_from_the_last_moment_of_a_stop_begins_its_alert() {
    let mut scene = Scene::new("{alert: Down, expr: up == 0}");
    scene.run(60, &[("1", 1.0)]).await;
    scene.stop(Feed::everything(), 70, None);
    scene.run(300, &[]).await;
    scene.fixture.push("1", 304, 0.0).await;
    scene.stop(Feed::everything(), 70, Some(305));
    scene.run(315, &[]).await;
    assert_eq!([scene.health(), scene.firing()], ["err", "Down1"]);
}

#[tokio::test]
async fn an_alert_on_a_computed_metric_outlasts_a_stop_of_scrapes() {
    let mut scene = Scene::new("{alert: Incident, expr: trefoil_findings}");
    let mut recorder = Recorder::new(Arc::new(scene.fixture.store.clone()), Tenant::single());
    recorder.add(Labels::from_pairs([("__name__", "trefoil_findings")]), START * S, &1.0.into());
    recorder.flush(0).await.unwrap();
    scene.run(60, &[("1", 1.0)]).await;
    scene.stop(series("instance", &["1"]), 70, None);
    scene.run(600, &[]).await;
    assert_eq!([scene.health(), scene.firing()], ["err", "Incident"]);
}
