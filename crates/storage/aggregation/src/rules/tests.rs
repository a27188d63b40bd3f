use super::*;
use base::unit::Period;
use model::MatchOp;

fn rule(selector: &str, without: &str, days: i64) -> AggregationRule {
    let selector = selector.to_owned();
    let without = vec![without.to_owned()];
    AggregationRule { selector, without, after: Period(days * DAY_NS), ..AggregationRule::default() }
}

fn rules(rules: &[AggregationRule]) -> Result<Rules> {
    Rules::new(rules, &|text| {
        let (name, value) = text.split_once('=').ok_or_else(|| Error::invalid("no matcher"))?;
        Ok(RowSelector { streams: vec![Matcher::new(name, MatchOp::Equal, value)?], rows: Vec::new() })
    })
}

#[test]
fn wrong_rules_are_named() {
    let valid = || rule("job=a", "pod", 1);
    for (wrong, words) in [
        (rule("", "pod", 1), "no selector"),
        (rule("job", "pod", 1), "invalid selector"),
        (rule("job=a", "pod", 0), "at least 24h"),
        (rule("job=a", "le", 1), "removes `le`"),
        (rule("job=a", "__name__", 1), "removes `__name__`"),
        (AggregationRule { without: Vec::new(), ..valid() }, "labels to remove"),
        (AggregationRule { interval: Period(0), ..valid() }, "divide 1h"),
        (AggregationRule { interval: Period(7 * MINUTE_NS), ..valid() }, "divide 1h"),
        (AggregationRule { metric_type: "sum".to_owned(), ..valid() }, "counter or gauge"),
    ] {
        let error = rules(&[valid(), wrong]).unwrap_err().to_string();
        assert!(error.contains("rule 2") && error.contains(words), "{error}");
    }
}

#[test]
fn all_due_rules_apply() {
    let rules = rules(&[rule("job=a", "pod", 1), rule("pod=", "zone", 5)]).unwrap();
    let series = Labels::from_pairs([("job", "a"), ("pod", "p"), ("zone", "z")]);
    let at = |now_ns| rules.due(Day(0), now_ns).target(&series).unwrap().map(|target| target.labels);
    assert_eq!(at(2 * DAY_NS - 1), None);
    assert_eq!(at(2 * DAY_NS), Some(Labels::from_pairs([("job", "a"), ("zone", "z")])));
    assert_eq!(at(6 * DAY_NS), Some(Labels::from_pairs([("job", "a")])));
}
