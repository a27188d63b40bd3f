use super::*;
use base::unit::DAY_NS;
use model::Labels;

#[test]
fn selectors_and_pins_keep_samples_beyond_the_default_period() {
    let day_ms = DAY_NS / MS_NS;
    let description = serde_json::json!({
        "tenant": "a",
        "now_ns": 100 * DAY_NS,
        "retention_period": "5d",
        "retention_stream": [{"selector": "{job=\"billing\"}", "priority": 1, "period": "50d"}],
        "pinned_ranges_ms": [[10 * day_ms, 11 * day_ms]],
    });
    let kept = serde_json::from_value::<Destination>(description).unwrap().kept_samples().unwrap();
    let kept_days = |job: &str| {
        let is_kept = kept.of_series(Labels::from_pairs([("job", job)]).as_ref());
        [9, 10, 12, 49, 50, 94, 95].into_iter().filter(|day| is_kept(*day * day_ms)).collect::<Vec<i64>>()
    };
    assert_eq!(kept_days("shop"), [10, 95]);
    assert_eq!(kept_days("billing"), [10, 50, 94, 95]);
}

#[test]
fn only_the_rejected_part_of_a_request_counts_as_rejected() {
    let partly = (200, r#"{"rejected":2,"deleted":1,"error":"too new"}"#.to_owned());
    let stored = (200, r#"{"rejected":0,"deleted":3,"error":null}"#.to_owned());
    let expected = Unstored { rejected: 2, deleted: 4, error: Some("too new".to_owned()) };
    assert_eq!(add_up(&[partly, stored.clone()], 10), expected);
    let expected = Unstored { rejected: 10, deleted: 0, error: Some("forbidden".to_owned()) };
    assert_eq!(add_up(&[stored, (403, "forbidden".to_owned())], 10), expected);
}
