use super::*;
use crate::file::Rule;

fn sample(labels: &[(&str, &str)], value: f64) -> ResultSample {
    ResultSample { labels: Labels::from_pairs(labels.iter().copied()), value: value.into() }
}

/// Expands `text` as an annotation for a sample with the value 12345.678.
fn expand_with(text: &str, queries: &mut QueryResults) -> String {
    let rule = Rule {
        alert: "High".to_owned(),
        annotations: [("a".to_owned(), text.to_owned())].into(),
        ..Rule::default()
    };
    let templates = match AlertTemplates::parse(&rule.alert, &rule.labels, &rule.annotations) {
        Ok(templates) => templates,
        Err(error) => return error.to_string(),
    };
    let external = External {
        labels: ExternalLabels::new(&[("dc".to_owned(), "eu".to_owned())].into()),
        url: "http://trefoil:3100/logs".to_owned(),
    };
    let sample = sample(&[("__name__", "up"), ("instance", "db.example.org:9100")], 12_345.678);
    let mut expander = Expander::new(&templates, &external, 1_700_000_000_000_000_000, queries);
    expander.annotations(&sample, 1 << 20).0[0].1.clone()
}

fn expand(text: &str) -> String {
    expand_with(text, &mut QueryResults::default())
}

#[test]
fn functions_and_variables_of_prometheus() {
    for (text, expected) in [
        ("plain", "plain"),
        (
            "{{ $labels.instance }} of {{ $externalLabels.dc }}: {{ $value }}",
            "db.example.org:9100 of eu: 12345.678",
        ),
        ("{{ .Labels.none }}|{{ .Value | humanize }}", "|12.35k"),
        (
            "{{ humanize1024 $value }} {{ humanizeDuration $value }} {{ humanizePercentage 0.5 }}",
            "12.06ki 3h 25m 45s 50%",
        ),
        ("{{ humanizeTimestamp 0 }} {{ now }}", "1970-01-01 00:00:00 +0000 UTC 1.7e+09"),
        ("{{ stripPort $labels.instance }} {{ stripDomain $labels.instance }}", "db.example.org db:9100"),
        ("{{ stripDomain \"10.0.0.1:80\" }} {{ stripPort \"[::1]:80\" }}", "10.0.0.1:80 ::1"),
        ("{{ reReplaceAll \"(.*):.*\" \"$1\" $labels.instance | toUpper }}", "DB.EXAMPLE.ORG"),
        ("{{ if match \"^db\" $labels.instance }}a{{ else }}b{{ end }}", "a"),
        ("{{ printf \"%.2f\" $value }} {{ title \"a b\" }} {{ parseDuration \"1m30s\" }}", "12345.68 A B 90"),
        ("{{ externalURL }} {{ pathPrefix }}", "http://trefoil:3100/logs /logs"),
        ("{{ tableLink \"a b\" }}", "/graph?g0.expr=a+b&g0.tab=1"),
        ("{{ $value | toTime }}{{ end }}", "annotation \"a\": template: __alert_High:1: unexpected {{end}}"),
    ] {
        assert_eq!(expand(text), expected, "{text}");
    }
    let error = expand("{{ first 5 }}");
    assert!(error.starts_with("<error expanding template: error executing template "), "{error}");
}

#[test]
fn queries_are_answered_on_the_second_pass() {
    let text = "{{ with query \"up\" }}{{ . | first | value }} {{ . | first | label \"job\" }}{{ end }}\
        {{ range query \"up\" | sortByLabel \"job\" }} {{ .Labels.job }}={{ .Value }}{{ end }}";
    let mut queries = QueryResults::default();
    expand_with(text, &mut queries);
    assert_eq!(queries.take_missing(), ["up".to_owned()].into());
    queries.insert("up".to_owned(), Ok(vec![sample(&[("job", "b")], 2.0), sample(&[("job", "a")], 1.0)]));
    assert_eq!(expand_with(text, &mut queries), "2 b a=1 b=2");
    assert!(queries.take_missing().is_empty());
    queries.insert("up".to_owned(), Err(Error::limit("too many series")));
    assert!(expand_with(text, &mut queries).contains("error calling query: too many series"));
}

#[test]
fn labels_are_templates_and_lose_the_metric_name() {
    let rule = Rule {
        alert: "High".to_owned(),
        labels: [
            ("host".to_owned(), "{{ $labels.instance | stripPort }}".to_owned()),
            ("instance".to_owned(), String::new()),
            ("severity".to_owned(), "page".to_owned()),
        ]
        .into(),
        ..Rule::default()
    };
    let samples = [sample(&[("__name__", "up"), ("instance", "a:1")], 1.0)];
    let templates = AlertTemplates::parse(&rule.alert, &rule.labels, &rule.annotations).unwrap();
    let external = External::default();
    let mut queries = QueryResults::default();
    let labels =
        Expander::new(&templates, &external, 0, &mut queries).labels(&samples[0], quota::Limit::fixed(0));
    assert_eq!(labels.unwrap().to_string(), "{alertname=\"High\", host=\"a\", severity=\"page\"}");
}

#[test]
fn values_are_bounded() {
    let doubled = "{{ $a := args 1 }}{{ range 60 }}{{ $a = args $a $a }}{{ end }}{{ $a }}";
    assert!(expand(doubled).contains("more than 1000000 elements"), "{}", expand(doubled));
}

#[test]
fn output_lists_and_regular_expressions_are_bounded() {
    let long = expand(r#"{{ range 1000 }}{{ printf "%9999s" "é" }}{{ end }}"#);
    assert!(long.ends_with(TRUNCATED) && long.len() <= 1 << 20);
    assert!(expand(r#"{{ match "\\pL{900}" "a" }}"#).contains("the regular expression would take"));
    let mut queries = QueryResults::default();
    queries.insert("up".to_owned(), Ok(vec![sample(&[], 1.0); 10_000]));
    let repeated = expand_with(r#"{{ range 1000 }}{{ $x := query "up" }}{{ end }}"#, &mut queries);
    assert!(repeated.contains("more than 1000000 steps"), "{repeated}");
}
