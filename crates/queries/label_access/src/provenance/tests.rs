use super::*;
use crate::tests::{SHOP, masking, policy};

fn rule(policy: Policy, rule_labels: &[&str]) -> Provenance {
    Provenance {
        policy,
        rule_labels: rule_labels.iter().map(ToString::to_string).collect(),
        plain_annotations: vec!["runbook".into()],
        series_annotations: vec!["summary".into()],
        reports_events: false,
    }
}

#[test]
fn a_reader_sees_only_the_texts_that_quote_permitted_data() {
    let plain = Labels::from_pairs([("team", "shop"), ("severity", "page")]);
    let with_card = Labels::from_pairs([("team", "shop"), ("card", "4111")]);
    let global = |labels: &[&str]| Some(rule(Policy::unrestricted(), labels));
    let all = ["runbook", "summary", "other", "evidence"];
    for (reader, labels, provenance, shows, shown) in [
        (policy(&[]), &plain, None, (true, true), &all[..]),
        (policy(&[SHOP]), &plain, Some(rule(policy(&[SHOP]), &["team"])), (true, true), &all),
        (policy(&[SHOP]), &plain, global(&["severity"]), (false, true), &all[..2]),
        (policy(&[SHOP]), &plain, global(&["team"]), (false, false), &all[..1]),
        (policy(&[SHOP]), &plain, Some(Provenance::opaque(policy(&[]))), (false, true), &[]),
        (policy(&[SHOP]), &plain, None, (false, true), &all[..3]),
        (masking(&[SHOP]), &plain, global(&["severity", "card"]), (false, false), &all[..1]),
        (masking(&[SHOP]), &with_card, global(&[]), (false, false), &all[..1]),
        (masking(&[SHOP]), &with_card, None, (false, false), &[]),
    ] {
        let view = reader.view_alert(labels, provenance.as_ref()).unwrap();
        assert_eq!((view.shows_rule, view.shows_series), shows, "{view:?}");
        for name in all {
            let expected = shown.contains(&name).then_some("text");
            assert_eq!(view.annotation(name, "text").as_deref(), expected, "{name} {view:?}");
        }
    }
}

#[test]
fn alerts_of_others_are_absent_and_hidden_values_are_masked() {
    let reader = masking(&[SHOP]);
    let provenance = rule(masking(&[SHOP]), &[]);
    let labels = |team, card| Labels::from_pairs([("team", team), ("card", card)]);
    assert!(reader.view_alert(&labels("bank", "4111"), Some(&provenance)).is_none());
    let view = reader.view_alert(&labels("shop", "4111"), Some(&provenance)).unwrap();
    assert_eq!(view.labels, labels("shop", "***"));
    assert_eq!(view.annotation("summary", "ask buyer@shop.test").unwrap(), "ask ***");
    assert_eq!(view.annotation("card", "4111").unwrap(), "***");
}

#[test]
fn a_provenance_is_stored_without_its_defaults() {
    let opaque = Provenance::opaque(Policy::unrestricted());
    assert_eq!(serde_json::to_string(&opaque).unwrap(), "{}");
    for provenance in [opaque, rule(masking(&[SHOP]), &["severity"])] {
        assert_eq!(serde_json::from_value::<Provenance>(serde_json::json!(provenance)).unwrap(), provenance);
    }
}

#[test]
fn the_size_counts_every_name_and_selector() {
    let texts_bytes = ["severity", "runbook", "summary", SHOP].concat().len() + 4 * size_of::<String>();
    assert_eq!(rule(policy(&[SHOP]), &["severity"]).size_bytes(), size_of::<Provenance>() + texts_bytes);
}
