use super::*;
use serde_json::json;

fn try_ask(query: &str, more: &str) -> HttpResult<Value> {
    let escaped: Vec<_> = query.bytes().map(|byte| format!("%{byte:02X}")).collect();
    answer(&Params::parse(&format!("query={}&{more}", escaped.concat()))?)
}

fn ask(query: &str, more: &str) -> Value {
    try_ask(query, more).unwrap_or_else(|error| panic!("{query}: {error:?}"))
}

/// The cells of a table whose columns are separated by `¦`.
fn rows<const N: usize>(table: &str) -> Vec<[&str; N]> {
    let cells = table.trim().lines().map(|line| line.split('¦').map(str::trim).collect::<Vec<_>>());
    cells.map(|cells| cells.try_into().unwrap()).collect()
}

#[test]
fn only_the_comparison_that_gives_the_value_is_read_and_changed() {
    for [rule, values, comparison, changed] in rows(
        r#"
        a > 0.9 unless b == 1 ¦ a unless b == 1 ¦ > 0.9 ¦ a >= 7 unless b == 1
        (a / (b > 0) > 0.9) and on (c) d > 2 ¦ (a / (b > 0)) and on (c) d > 2 ¦ > 0.9 ¦ (a / (b > 0) >= 7) and on (c) d > 2
        (2 * 5 < a) # > 3 ¦ a ¦ > 10.0 ¦ (a >= 7) # > 3
        a == 0 or b == 0 ¦ a == 0 or b == 0 ¦ null null ¦ (a == 0 or b == 0) >= 7
        rate(a[$__rate_interval]) # b ¦ rate(a[$__rate_interval]) ¦ null null ¦ rate(a[$__rate_interval]) >= 7 # b
        (rate({a="\">é"}[1m])>-1) # > 2 ¦ rate({a="\">é"}[1m]) ¦ > -1.0 ¦ (rate({a="\">é"}[1m]) >= 7) # > 2
        rate({a="b"} | c > 3 [1m]) > 1 AND vector(1) > 0 ¦ rate({a="b"} | c > 3 [1m]) AND vector(1) > 0 ¦ > 1.0 ¦ rate({a="b"} | c > 3 [1m]) >= 7 AND vector(1) > 0
        {} > {} | max_over_time(duration) > 500ms ¦ traceql({} > {} | max_over_time(duration)) ¦ > 0.5 ¦ {} > {} | max_over_time(duration) >= 7
        "#,
    ) {
        let form = ask(rule, "");
        let read = format!("{} {}", form["comparison"]["operator"], form["comparison"]["threshold"]);
        assert_eq!(
            json!([form["expr"], form["values"], read.replace('"', "")]),
            json!([rule, values, comparison])
        );
        assert_eq!(ask(rule, "operator=>=&threshold=7")["expr"], changed);
    }
}

#[test]
fn the_query_of_a_page_becomes_a_rule_and_the_builder_gets_it_back() {
    for [language, query, rule, source] in rows(
        r#"
        traceql ¦ { name = "with (" } with (most_recent=true) ¦ sum_over_time(traceql({ name = "with (" } | count_over_time())[5m:1m]) > 0 ¦ { name = "with (" } | count_over_time()
        traceql ¦ { } | count_over_time() by (name) ¦ sum_over_time(traceql({ } | count_over_time() by (name))[5m:1m]) > 0 ¦ { } | count_over_time() by (name)
        traceql ¦ { } | rate() // a ¦ traceql({ } | rate()) ¦ { } | rate()
        promql ¦ sum(up == bool 0) > bool 2 ¦ sum(up == bool 0) > 2 ¦ sum(up == bool 0)
        promql ¦ traceql({ } | count_over_time()) > 1 ¦ traceql({ } | count_over_time()) > 1 ¦ traceql({ } | count_over_time())
        promql ¦ (sum(up) or on () vector(0)) < 1 ¦ (sum(up) or on () vector(0)) < 1 ¦ (sum(up) or on () vector(0))
        logql ¦ {a="b"} | stats count() by (c) | limit 5 ¦ sum by (c) (count_over_time({a="b"} [5m])) > 0 ¦ sum by (c) (count_over_time({a="b"} [5m]))
        logql ¦ {a="b"} |= "c" | sort by (d) # e ¦ sum(count_over_time({a="b"} |= "c" [5m])) > 0 ¦ sum(count_over_time({a="b"} |= "c" [5m]))
        "#,
    ) {
        let form = ask(query, &format!("language={language}&from_page=true"));
        assert_eq!(json!([form["expr"], form["source"]["text"]]), json!([rule, source]));
    }
}

#[test]
fn each_written_rule_is_read_back_with_its_unit() {
    for [values, unit, series] in rows(
        r#"
        sum_over_time(traceql({ } | count_over_time() by (name))[5m:1m]) ¦ spans ¦ many
        traceql({ } | quantile_over_time(duration, 0.95)) ¦ s ¦ one
        sum(count_over_time({a="b"} | pattern "<by>" [5m])) ¦ lines ¦ one
        sum by (a, c) (count_over_time({a="b"} [5m])) ¦ lines ¦ many
        avg_over_time({a="b"} | unwrap bytes(c) | __error__="" [5m]) by (a) ¦ bytes ¦ many
        sum(rate({app="a"} |= "error" [5m])) / sum(rate({app="a"}[5m])) ¦ percentunit ¦ one
        sum(rate(calls_total{code="a/b"}[5m])) / sum(rate(calls_total[5m])) ¦ percentunit ¦ one
        rate(a_seconds_sum[5m]) / rate(a_seconds_count[5m]) ¦ s ¦ many
        histogram_quantile(0.9, sum by (le) (rate(a_seconds_bucket[5m]))) ¦ s ¦ one
        100 * (1 - free_bytes / size_bytes) ¦ percent ¦ many
        sum(rate(calls_total[5m])) ¦ /s ¦ one
        free_bytes / 1024 ¦ ¦ many
        node_load1 / cpus ¦ ¦ many
        count(free_bytes) ¦ ¦ one
        up{job="or"} ¦ ¦ many
        "#,
    ) {
        let mut rule = values.to_owned();
        for operator in tree::COMPARISONS {
            for fires in [true, false] {
                let written =
                    ask(&rule, &format!("operator={operator}&threshold=1&fires_without_data={fires}"));
                rule = written["expr"].as_str().unwrap().to_owned();
                let form = ask(&rule, "");
                let read =
                    ["values", "unit", "isGrouped", "firesWithoutData", "comparison"].map(|key| &form[key]);
                let comparison = json!({"operator": operator, "threshold": 1.0});
                assert_eq!(json!(read), json!([values, unit, series == "many", fires, comparison]), "{rule}");
            }
        }
    }
}

#[test]
fn the_origin_of_a_query_decides_its_language_only_if_both_are_possible() {
    for [rule, usual, from_metrics] in rows(
        r#"
        count_over_time({job="a"}[5m]) > 0 ¦ logql ¦ promql
        rate({app="a"} != "ok" [5m]) > 1 ¦ logql ¦ logql
        bytes_rate({app="a"}[5m]) > 1 ¦ logql ¦ logql
        up{job=~"a|b"} != 1 ¦ promql ¦ promql
        logql(rate({app="a"} |= "x" [5m])) > 1 ¦ promql ¦ promql
        { status = error } | rate() > 1 ¦ promql ¦ promql
        "#,
    ) {
        assert_eq!(
            ["", "language=promql"].map(|more| ask(rule, more)["language"].clone()),
            [usual, from_metrics]
        );
    }
}

#[test]
fn the_form_finds_the_threshold_of_each_shipped_alert() {
    let catalog = integrations::Catalog::default();
    let names = integrations::StoredNames::default();
    for alert in catalog.iter().flat_map(|integration| &integration.alerts) {
        let rule = alert.expression(None, &names);
        let form = ask(&rule, "language=promql");
        assert_eq!(json!([form["expr"], form["isFiltered"]]), json!([rule, true]));
        query::promql::parse(form["values"].as_str().unwrap()).unwrap();
        let firing = ask(&rule, "language=promql&fires_without_data=true");
        assert_eq!(
            json!([firing["firesWithoutData"], firing["comparison"]]),
            json!([true, form["comparison"]]),
            "{rule}"
        );
        if let Some(threshold) = alert.default_threshold() {
            assert_eq!(form["comparison"]["threshold"], threshold, "{rule}");
            let operator = form["comparison"]["operator"].as_str().unwrap();
            let changed = ask(&rule, &format!("language=promql&operator={operator}&threshold=0.123"));
            assert_eq!(alert.threshold_in(changed["expr"].as_str().unwrap()), Some(0.123), "{rule}");
        }
    }
}

#[test]
fn invalid_parameters_are_rejected_and_the_longest_chains_are_split() {
    for more in ["threshold=NaN", "operator=or", "language=sql", "from_page=true", "fires_without_data=1"] {
        assert!(try_ask("up", more).is_err(), "{more}");
    }
    for term in ["a", r#"rate({a="b"}[1m])"#] {
        assert_eq!(ask(&format!("{} > 1", [term; 990].join(" + ")), "")["comparison"]["threshold"], 1.0);
    }
}
