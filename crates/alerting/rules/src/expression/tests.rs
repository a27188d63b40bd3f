use super::*;

fn language(text: &str) -> &'static str {
    match Expression::parse(text, Ambiguous::LogQl).unwrap_or_else(|error| panic!("{text}: {error}")).syntax {
        Syntax::PromQl(_) => "PromQL",
        Syntax::LogQl => "LogQL",
        Syntax::TraceQl(_) => "TraceQL",
    }
}

#[test]
fn the_text_tells_the_language() {
    for (text, expected) in [
        ("up == 0", "PromQL"),
        ("1", "PromQL"),
        ("vector(1)", "PromQL"),
        ("sum by (job) (rate({__name__=\"http_requests_total\"}[5m]))", "PromQL"),
        ("count({job=\"shop\"})", "PromQL"),
        ("sum(rate({app=\"shop\"}[5m])) > 5", "LogQL"),
        ("sum by (app) (count_over_time({app=\"shop\"} |= \"error\" [5m])) > 0", "LogQL"),
        ("{app=\"shop\"} | parse | stats count() by (route)", "LogQL"),
        ("{ status = error } | rate() by(resource.service.name)", "TraceQL"),
    ] {
        assert_eq!(language(text), expected, "{text}");
    }
}

#[test]
fn rules_of_prometheus_may_select_by_labels_alone() {
    for text in ["absent_over_time({job=\"shop\"}[5m])", "sum(rate({app=\"shop\"}[5m])) > 5"] {
        assert_eq!(language(text), "LogQL", "{text}");
        let expression = Expression::parse(text, Ambiguous::PromQl).unwrap();
        assert!(matches!(expression.syntax, Syntax::PromQl(_)), "{text}");
        assert!(expression.may_read("anything"), "{text}");
    }
    let lines = Expression::parse("rate({app=\"shop\"} |= \"x\" [5m])", Ambiguous::PromQl).unwrap();
    assert!(matches!(lines.syntax, Syntax::LogQl));
}

#[test]
fn errors_are_those_of_the_likely_language() {
    for (text, words) in [
        ("sum(up", "unclosed"),
        ("up[5m]", "range vector"),
        ("\"text\"", "string"),
        ("{app=\"shop\"} |= \"error\"", "count"),
        ("{app=\"shop\"} | stats count(), max(took)", "a rule for each statistic"),
        ("{app=\"shop\"} | stats count() by (path) | sort by (path) | limit 1", "sorted by the label path"),
        ("{ status = error }", "metrics function"),
        ("rate({app=\"shop\"} |! \"x\" [5m])", "parse error"),
        ("", "parse error"),
    ] {
        let error = Expression::parse(text, Ambiguous::LogQl)
            .map(|e| panic!("{text}: {e:?}"))
            .unwrap_err()
            .to_string();
        assert!(error.contains(words), "{text}: {error}");
    }
}

#[test]
fn metrics_that_are_read() {
    let may_read = |text: &str, name: &str| Expression::parse(text, Ambiguous::LogQl).unwrap().may_read(name);
    assert!(may_read("a + rate(b[5m])", "b"));
    assert!(!may_read("a + rate(b[5m])", "c"));
    assert!(may_read("{__name__=~\"job:.*\"}", "job:x"));
    assert!(may_read("count({job=\"shop\"})", "anything"));
    assert!(!may_read("sum(rate({app=\"shop\"}[5m]))", "b"));
}
