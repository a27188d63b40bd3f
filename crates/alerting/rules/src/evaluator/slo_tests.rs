//! SLOs with one name and different owners.

use super::tests::{Fixture, S, START, evaluate};
use super::*;
use crate::file::{RuleGroup, parse_group};
use crate::group::{GroupDefaults, GroupKey, Origin};
use crate::owner::Owner;
use label_access::{HiddenFields, Policy};
use model::Tenant;

/// An SLO `web` whose bad requests are `errors`. With `is_of_team`, the team `shop` owns it.
fn evaluator(fixture: &Fixture, errors: &str, is_of_team: bool) -> GroupEvaluator {
    let slo = format!("{{service: web, target: 99, requests: total, errors: {errors}, labels: {{a.b: c}}}}");
    let policy = Policy::new(&[r#"{team="shop"}"#.to_owned()], HiddenFields::default()).unwrap();
    let owner = is_of_team.then(|| Owner { name: "ada".to_owned(), policy });
    let definition = RuleGroup { owner, ..parse_group(&format!("{{name: g, slos: [{slo}]}}")).unwrap() };
    let namespace = errors.to_owned();
    let name = "g".to_owned();
    let key = GroupKey { tenant: Tenant::single(), origin: Origin::PrometheusApi, namespace, name };
    let group = Group::new(key, definition, GroupDefaults::every(15 * S)).unwrap();
    GroupEvaluator::new(fixture.environment.clone(), Arc::new(group), None)
}

/// Writes series that rise from 0 to their value in the minute before `START + second`.
async fn push(fixture: &Fixture, second: i64, series: &[(&str, (&str, &str), f64)]) {
    let mut recorder = Recorder::new(Arc::new(fixture.store.clone()), Tenant::single());
    for (name, label, value) in series {
        let labels = Labels::from_pairs([(METRIC_NAME, *name), ("slo", "web"), *label]);
        recorder.add(labels.clone(), (START + second - 60) * S, &0.0.into());
        recorder.add(labels, (START + second) * S, &(*value).into());
    }
    recorder.flush(0).await.unwrap();
}

const SHOP: (&str, &str) = ("team", "shop");

#[tokio::test]
async fn the_slo_of_a_team_changes_neither_the_budget_nor_the_alerts_of_a_wider_one() {
    let fixture = Fixture::new();
    push(&fixture, 0, &[("total", SHOP, 100.0), ("many", SHOP, 100.0), ("few", SHOP, 2.0)]).await;
    evaluate(&mut evaluator(&fixture, "many", true), 1).await;
    evaluate(&mut evaluator(&fixture, "few", false), 2).await;
    for (team, budget, alert) in [("shop", -99, "ErrorBudgetBurnsFast"), ("", -1, "ErrorBudgetBurnsSlowly")] {
        let left = format!("round(sum(slo:budget_left:ratio{{team=\"{team}\"}}))");
        assert_eq!(fixture.query(&left, 3).await, format!("{{}} {budget}"));
        let alerts = format!("count by (alertname) (ALERTS{{team=\"{team}\"}})");
        assert_eq!(fixture.query(&alerts, 3).await, format!("{{alertname=\"{alert}\"}} 1"));
    }
}

#[tokio::test]
async fn the_budget_keeps_the_rates_of_earlier_releases_and_of_earlier_group_labels() {
    for (is_of_team, label) in [(true, SHOP), (false, ("tier", "web"))] {
        let fixture = Fixture::new();
        push(&fixture, -3600, &[("slo:requests:rate5m", label, 100.0), ("slo:errors:rate5m", label, 3.0)])
            .await;
        evaluate(&mut evaluator(&fixture, "none", is_of_team), 1).await;
        assert_eq!(fixture.query("round(sum(slo:budget_left:ratio))", 2).await, "{} -2");
    }
}

#[tokio::test]
async fn slos_with_one_name_and_owner_alert_on_their_own_errors() {
    let fixture = Fixture::new();
    push(&fixture, 0, &[("total", SHOP, 100.0), ("some", SHOP, 10.0)]).await;
    evaluate(&mut evaluator(&fixture, "none", false), 1).await;
    evaluate(&mut evaluator(&fixture, "some", false), 2).await;
    assert_eq!(fixture.query(r#"count(ALERTS{severity="critical"})"#, 3).await, "{} 1");
}

#[tokio::test]
async fn slos_that_count_other_requests_into_one_budget_have_a_warning() {
    let fixture = Fixture::new();
    let warns = async |group: &mut GroupEvaluator| {
        evaluate(group, 1).await;
        let mut warnings = group.group.status().rules.into_iter().filter_map(|rule| rule.warning);
        warnings.any(|text| text.contains(r#"another group has an SLO named "web""#))
    };
    let mut first = evaluator(&fixture, "few", false);
    let _of_team = evaluator(&fixture, "many", true);
    assert!(!warns(&mut first).await);
    let mut rival = evaluator(&fixture, "some", false);
    assert!(warns(&mut first).await && warns(&mut rival).await);
    drop(rival);
    assert!(!warns(&mut first).await);
}

#[tokio::test]
async fn a_pushed_error_counter_that_appears_above_zero_gives_a_warning() {
    for (first, other, warns) in [(0.0, "up", false), (7.0, "up", true), (7.0, "scrape_series_added", false)]
    {
        let fixture = Fixture::new();
        push(&fixture, 0, &[("total", SHOP, 100.0), (other, SHOP, 1.0)]).await;
        push(&fixture, 600, &[("total", SHOP, 100.0)]).await;
        let mut recorder = Recorder::new(Arc::new(fixture.store.clone()), Tenant::single());
        recorder.add(Labels::from_pairs([(METRIC_NAME, "bad"), SHOP]), START * S, &first.into());
        recorder.flush(0).await.unwrap();
        let mut group = evaluator(&fixture, "bad", true);
        for second in [1, 601] {
            evaluate(&mut group, second).await;
            let mut warnings = group.group.status().rules.into_iter().filter_map(|rule| rule.warning);
            assert_eq!(
                warnings.any(|text| text.contains("are an estimate")),
                warns,
                "{first} {other} {second}"
            );
        }
    }
}

#[tokio::test]
async fn a_new_latency_begins_a_new_budget() {
    let evaluator = |fixture: &Fixture, latency: &str| {
        let text =
            format!("{{name: g, slos: [{{service: web, name: web, target: 99, latency: {latency}}}]}}");
        let namespace = "n".to_owned();
        let name = "g".to_owned();
        let key = GroupKey { tenant: Tenant::single(), origin: Origin::PrometheusApi, namespace, name };
        let group = Group::new(key, parse_group(&text).unwrap(), GroupDefaults::every(15 * S)).unwrap();
        GroupEvaluator::new(fixture.environment.clone(), Arc::new(group), None)
    };
    let fixture = Fixture::new();
    for (second, latency, seconds, slow, left) in [(0, "100ms", "0.1", 50.0, -49), (3600, "2s", "2", 0.0, 1)]
    {
        let mut recorder = Recorder::new(Arc::new(fixture.store.clone()), Tenant::single());
        for (name, value) in [("traces_slo_requests_total", 100.0), ("traces_slo_bad_requests_total", slow)] {
            let labels = Labels::from_pairs([(METRIC_NAME, name), ("service", "web"), ("latency", seconds)]);
            recorder.add(labels.clone(), (START + second - 60) * S, &0.0.into());
            recorder.add(labels, (START + second) * S, &value.into());
        }
        recorder.flush(0).await.unwrap();
        evaluate(&mut evaluator(&fixture, latency), second + 1).await;
        assert_eq!(
            fixture.query("round(sum(slo:budget_left:ratio))", second + 2).await,
            format!("{{}} {left}")
        );
    }
}
