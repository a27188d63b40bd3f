use super::*;
use serde_json::json;

#[test]
fn a_large_answer_loses_the_end_of_its_largest_list_and_says_so() {
    let lines: Vec<_> = (0..100).map(|number| format!("{number} {}", "ä".repeat(400))).collect();
    let answer = finish(json!({"lines": lines, "services": ["a", "b"]}), vec!["own".to_owned()]);
    let shown = items(&answer["lines"]).len();
    assert!((ANSWER_BYTES_MAX * 3 / 4..=ANSWER_BYTES_MAX).contains(&answer.to_string().len()));
    assert_eq!((&answer["lines"], &answer["services"]), (&json!(lines[..shown]), &json!(["a", "b"])));
    assert_eq!(answer["notes"][0], "own");
    assert!(text_of(&answer["notes"][1]).starts_with(&format!("lines was cut from 100 to {shown} items")));
    assert_eq!(finish(json!({"lines": ["a"]}), Vec::new()), json!({"lines": ["a"]}));
}

#[test]
fn numbers_are_short() {
    let numbers = [0.000_123_456, 0.916_666, 12.0, 1_798_235_820.4, -1.0 / 3.0].map(rounded);
    assert_eq!(json!(numbers).to_string(), "[0.0001235,0.9167,12,1798235820.4,-0.3333]");
}

#[test]
fn a_series_is_summed_up_without_values_that_are_not_finite() {
    let values = json!([[0, "1"], [5, "3"], [60, "NaN"], [70, "+Inf"], [110, "8"], [120, "4"]]);
    let all = series::read(&json!({"data": {"result": [{"metric": {"job": "a"}, "values": values}]}}));
    let expected = json!({
        "labels": {"job": "a"}, "last": 4, "min": 1, "max": 8, "maxAt": "1970-01-01T00:01:50Z", "mean": 4,
        "lastAt": "1970-01-01T00:02:00Z", "notFinite": ["+Inf", "NaN"],
        "values": [2, null, null, null, null, null, null, null, null, null, null, 6],
    });
    let range = model::TimeRange::new(0, 120 * SECOND_NS);
    let steps = series::Steps { range, step_seconds: 5, last_ns: range.end_ns, is_absent_zero: false };
    assert_eq!(all[0].json(steps), expected);
}

#[test]
fn amounts_keep_two_decimals() {
    assert_eq!(json!([5_468_266.45, 123.456].map(rounded)).to_string(), "[5468266.45,123.46]");
}

#[test]
fn almost_all_is_not_rounded_to_all() {
    assert_eq!(json!([0.999_96, 99.996, 1.0].map(rounded)).to_string(), "[0.99996,99.996,1]");
}
