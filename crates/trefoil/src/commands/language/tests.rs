use super::*;

#[test]
fn languages_are_recognized() {
    for (text, expected) in [
        (r#"{app="shop"}"#, Language::Logql),
        (r#"{app="shop"} |= "error" | json"#, Language::Logql),
        (r#"sum by (app) (rate({app=~".+"}[5m]))"#, Language::Logql),
        ("up", Language::Promql),
        (r#"rate({"http.requests"}[$__rate_interval])"#, Language::Promql),
        (r#"rate({app="shop"}[$__auto])"#, Language::Logql),
        ("sum by (job) (rate(http_requests_total[5m]))", Language::Promql),
        (r#"up{job="shop"} == 0"#, Language::Promql),
        ("{ status = error }", Language::Traceql),
        (r#"{ resource.service.name = "shop" && duration > 500ms }"#, Language::Traceql),
        ("{ } | rate() by(resource.service.name)", Language::Traceql),
        (r#"{ resource.service.name = "shop" &&"#, Language::Traceql),
        ("{app=", Language::Logql),
        (r#"rate({app="shop"}[5m]"#, Language::Logql),
        ("rate(http_requests_total[5m]", Language::Promql),
        (r#"rate(http_requests_total{status="500"}[5m]"#, Language::Promql),
    ] {
        assert_eq!(recognize(text), expected, "{text}");
    }
}

#[test]
fn examples_are_valid() {
    for language in [Language::Logql, Language::Promql, Language::Traceql] {
        let query = example(language).split('\'').nth(1).unwrap();
        assert_eq!(recognize(query), language, "{query}");
    }
    assert!(is_metric_query(Language::Traceql, "{ } | rate()") && !is_metric_query(Language::Traceql, "{ }"));
    assert!(is_metric_query(Language::Logql, "1 + 1") && !is_metric_query(Language::Logql, r#"{a="b"}"#));
}

#[test]
fn words_get_a_search_as_example() {
    let error = with_example(anyhow!("syntax error"), Language::Logql, "connection refused").to_string();
    assert!(
        error.ends_with(r#"trefoil query '{service_name=~".+"} | search "connection refused"'"#),
        "{error}"
    );
}

#[test]
fn an_empty_result_names_its_language_and_the_others() {
    for (text, reading) in [
        (r#"{ name = "a" }"#, Some("LogQL; add --lang promql for metrics, or --lang traceql for traces")),
        (r#"rate({job="shop"}[5m])"#, Some("LogQL; add --lang promql for metrics")),
        (r#"{app="shop"} |= "error""#, Some("LogQL")),
        ("up / down", Some("PromQL")),
        ("{ status = error }", Some("TraceQL")),
        ("{app=", None),
    ] {
        let expected = reading.map(|reading| format!("note: the query was read as {reading}"));
        assert_eq!(language_note(text), expected, "{text}");
    }
}
