use super::*;

#[test]
fn samples_are_read_with_their_labels() {
    let text = "# HELP a b\n# TYPE a counter\na_total 5\nb{x=\"1\",y=\"\\\"q\\\" \\\\ \\n\"} 1.5 1766214393000\nc{} +Inf\n\nbroken{x=\n";
    let samples = parse(text);
    let text: Vec<String> = samples.iter().map(|(labels, value)| format!("{labels:?} {value}")).collect();
    assert_eq!(
        text,
        [
            r#"[("__name__", "a_total")] 5"#,
            r#"[("__name__", "b"), ("x", "1"), ("y", "\"q\" \\ \n")] 1.5"#,
            r#"[("__name__", "c")] inf"#,
        ]
    );
}
