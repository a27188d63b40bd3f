use super::*;
use model::Labels;

fn remaining(query: &str, lines: &[&str]) -> Vec<String> {
    let deletion = RowDeletion::new(Signal::Line, &Tenant::single(), query, TimeRange::new(10, 20)).unwrap();
    let labels = Labels::from_pairs([("app", "shop")]);
    let rows = (10..).zip(lines);
    let rows = rows.map(|(ts_ns, line)| RowRef { ts_ns, body: line.as_bytes(), metadata: LabelsRef::EMPTY });
    let rows = RowColumns::from_rows(rows);
    let left = deletion.apply(labels.as_ref(), &rows).unwrap_or(rows);
    left.rows().map(|row| String::from_utf8_lossy(row.body).into_owned()).collect()
}

#[test]
fn only_matching_lines_are_chosen() {
    let lines = ["user=7 ms=5", "user=8 ms=x", "no fields"];
    assert_eq!(remaining("{app=\"shop\"}", &lines), [""; 0]);
    assert_eq!(remaining("{app=\"other\"}", &lines), lines);
    assert_eq!(remaining("{app=\"shop\"} |= \"user=7\"", &lines), lines[1..]);
    assert_eq!(remaining("{app=\"shop\"} | logfmt | user=\"8\"", &lines), [lines[0], lines[2]]);
    assert_eq!(
        remaining("{app=\"shop\"} | logfmt | ms > 1", &lines),
        lines[2..],
        "the query shows a broken number"
    );
    assert_eq!(remaining("{app=\"shop\"} | logfmt | ms > 1 | __error__=\"\"", &lines), lines[1..]);
    let cut = [r#"{"user":"7","address":"12 Long Stre"#, r#"{"user":"8","address":"3 Sho"#];
    assert_eq!(remaining(r#"{app="shop"} | json | user="7""#, &cut), cut[1..]);
}

#[test]
fn each_chosen_line_passes_a_prefilter_and_few_others_do() {
    let texts = [
        r#"{"user":"7"}"#,
        r#"{"user" : 7 }"#,
        r#"{"user":7"#,
        r#"{"user":"\u0037","a":"-b.c+"}"#,
        r#"{"user":"x y","u":{"id":7}}"#,
        r#"{"user":"77","note":"\"a\"\n"}"#,
        r#"user="\u0037" a=-b.c+"#,
        "user=7 ms=5",
        "user=17",
        "",
    ];
    let with = Labels::from_pairs([("app", "a"), ("user", "7")]);
    let without = Labels::from_pairs([("app", "a")]);
    // The number of the texts that pass a prefilter without labels and metadata.
    for (stages, passing) in [
        (r#"|= "user=7""#, 1),
        (r#"| user="7""#, 0),
        (r#"| user!="7""#, 10),
        (r#"| json | user="7""#, 7),
        (r#"| json user="u.id" | user="7""#, 7),
        (r#"| logfmt | user="7""#, 7),
        (r#"| json | a="-b.c+""#, 2),
        (r#"| json | user="x y""#, 10),
        (r#"| json | user="7" or user="77""#, 10),
        (r#"| line_format "7" |= "7""#, 10),
    ] {
        let query = format!(r#"{{app="a"}} {stages}"#);
        let deletion = RowDeletion::new(Signal::Line, &Tenant::single(), &query, TimeRange::ALL).unwrap();
        let prefilters = deletion.prefilters();
        let mut chosen = 0;
        for (labels, metadata) in [(&without, &without), (&with, &without), (&without, &with)] {
            let mut passed = 0;
            for text in texts {
                let row = RowRef { ts_ns: 0, body: text.as_bytes(), metadata: metadata.as_ref() };
                let passes =
                    prefilters.iter().any(|one| crate::deletes::preview::passes(one, labels.as_ref(), &row));
                let is_chosen = deletion.apply(labels.as_ref(), &RowColumns::from_rows([row])).is_some();
                assert!(passes || !is_chosen, "{stages} on {text} with {labels} and {metadata}");
                (passed, chosen) = (passed + usize::from(passes), chosen + usize::from(is_chosen));
            }
            assert!(labels != metadata || passed == passing, "{stages}: {passed}");
        }
        assert!(chosen > 0, "{stages}");
    }
}

#[test]
fn lines_outside_of_the_range_stay() {
    let lines: Vec<String> = (10..25).map(|second| second.to_string()).collect();
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    assert_eq!(remaining("{app=\"shop\"}", &lines), lines[10..]);
}

#[test]
fn a_query_that_does_not_choose_single_lines_is_named_in_the_error() {
    for (query, problem) in [
        (r#"rate({a="b"}[1m])"#, "metric query"),
        (r#"{a="b"} | logfmt | distinct user"#, "distinct and sort"),
        (r#"{a="b"} | logfmt | sort by user"#, "distinct and sort"),
        (r#"{a="b"} |= "#, "line 1, col"),
    ] {
        let error = RowDeletion::new(Signal::Line, &Tenant::single(), query, TimeRange::ALL).unwrap_err();
        let text = error.to_string();
        assert_eq!(error.kind(), base::ErrorKind::Invalid, "{text}");
        assert!(text.starts_with(&format!("invalid query expression {query}: ")), "{text}");
        assert!(text.contains(problem), "{text}");
    }
}

#[test]
fn samples_and_spans_are_chosen_by_their_languages() {
    let tenant = Tenant::single();
    let deletion = |signal, query| RowDeletion::new(signal, &tenant, query, TimeRange::ALL);
    let samples = deletion(Signal::Sample, "up{job=~\"a|b\"}").unwrap();
    assert!(samples.removes_streams());
    assert!(samples.matches(Labels::from_pairs([("__name__", "up"), ("job", "a")]).as_ref()));
    assert!(!samples.matches(Labels::from_pairs([("__name__", "down"), ("job", "a")]).as_ref()));
    assert!(deletion(Signal::Sample, "rate(up[5m])").is_err());
    assert!(deletion(Signal::Span, "{}").unwrap().removes_streams());
    assert!(!deletion(Signal::Span, "{ span.user = \"7\" }").unwrap().removes_streams());
    assert!(deletion(Signal::Span, "{} | rate()").is_err());
}

#[test]
fn a_filter_on_resources_takes_whole_streams() {
    let streams = |query| {
        let deletion = RowDeletion::new(Signal::Span, &Tenant::single(), query, TimeRange::ALL).unwrap();
        deletion
            .of_whole_streams()
            .map(|part| part.matchers.iter().map(ToString::to_string).collect::<String>())
    };
    assert_eq!(
        streams(r#"{ resource.a = "x" && resource.b =~ "y+" }"#).unwrap(),
        r#"resource.a="x"resource.b=~"y+""#
    );
    for query in
        [r#"{ resource.a = "x" && status = error }"#, r#"{ resource.a =~ ".*" }"#, r#"{ span.a = "x" }"#]
    {
        assert_eq!(streams(query), None, "{query}");
    }
}
