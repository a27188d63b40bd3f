use crate::{Sources, load};

/// Number of warnings for a file of Prometheus with one expression and one relabelling rule.
fn count(expr: &str, relabeling: &str) -> usize {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("prometheus.yml");
    let job = format!("{{job_name: a, metric_relabel_configs: [{{action: drop, {relabeling}}}]}}");
    std::fs::write(&path, format!("{{rule_files: [rules.yml], scrape_configs: [{job}]}}")).unwrap();
    std::fs::write(directory.path().join("rules.yml"), format!("expr: {expr}")).unwrap();
    load(Sources { file: Some(&path), ..Sources::default() }).unwrap().notes.len()
}

#[test]
fn matchers_with_whole_numbers_get_a_warning() {
    for (expr, expected) in [
        (r#"a{quantile="99"}"#, 1),
        (r#""a{job=\"b\", le != \"5\"}""#, 1),
        ("a{le=~'1|5'}", 1),
        (r#"a{le="5.0"} + a{le="+Inf"} + a{le=~"5([.]0)?"} + a{handle="5"}"#, 0),
    ] {
        assert_eq!(count(expr, "source_labels: [a]"), expected, "{expr}");
    }
}

#[test]
fn relabelling_by_whole_numbers_gets_a_warning() {
    for (relabeling, expected) in [
        ("source_labels: [le], regex: '5'", 1),
        ("source_labels: [__name__, le], regex: 'a_bucket;(0.05|5)'", 1),
        ("source_labels: [le], regex: '5|5.0|0.5'", 0),
        ("source_labels: [le], regex: '5([.]0)?'", 0),
        ("source_labels: [code, le], regex: '200;.*'", 0),
    ] {
        assert_eq!(count("up", relabeling), expected, "{relabeling}");
    }
}
