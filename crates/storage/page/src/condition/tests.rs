use super::*;

fn regex(text: &str) -> Arc<GoRegex> {
    Arc::new(GoRegex::new(text).unwrap())
}

fn line(needles: Vec<Needle>, negated: bool) -> Condition {
    Condition::new(&Predicate::Line(LineFilter { negated, any: needles }))
}

#[test]
fn each_match_contains_a_literal() {
    for (expression, matching, other) in [
        ("error", "an error", "none"),
        (".*error.*timeout", "error and timeout", "nothing at all"),
        ("(?i)error", "an eRRor", "none"),
        ("a+(warn|error): ", "aaerror: ", "hello"),
        ("(foo|bar)baz[0-9]+", "xbarbaz7", "qux"),
        ("^status=(4|5)[0-9]{2}$", "status=500", "state"),
        ("(?:^|,)needle", "needle", "haystack"),
    ] {
        let literals = Literals::new(&regex(expression)).unwrap_or_else(|| panic!("{expression} has none"));
        assert!(literals.find(matching.as_bytes()).is_some(), "{expression}");
        assert!(literals.find(other.as_bytes()).is_none(), "{expression}");
    }
    for expression in ["", ".*", "[a-z]+", "a|b", "x?", r"\d+", "(foo)?", "error\u{fffd}"] {
        assert!(Literals::new(&regex(expression)).is_none(), "{expression}");
    }
}

#[test]
fn each_alternative_has_its_pieces() {
    let slices = |text: &str| {
        literals::lowercase_pieces(&regex(text))
            .into_iter()
            .map(|slices| slices.into_iter().map(|p| String::from_utf8(p).unwrap()).collect::<Vec<_>>())
            .collect::<Vec<_>>()
    };
    assert_eq!(slices("id=(ABC1) .*x"), [vec!["id=abc1 ", "x"]]);
    assert_eq!(slices("(?i)deadBEEF01"), [["deadbeef01"]]);
    assert_eq!(slices("(?i)ok"), [["o"]]);
    assert_eq!(slices("foo1x|bar2y"), [["foo1x"], ["bar2y"]]);
    assert_eq!(slices(r"\bab(c|de)?f{2}g"), [["ab", "f", "g"]]);
    assert_eq!(slices(".*x(foo1|bar2)y.*z"), [["xfoo1y", "z"], ["xbar2y", "z"]]);
}

#[test]
fn each_match_contains_a_text_in_some_case() {
    let texts = |text: &str| {
        literals::lowercase_texts(&regex(text))
            .map(|t| t.iter().map(|t| String::from_utf8_lossy(t).into_owned()).collect::<Vec<_>>())
    };
    let some = |texts: &[&str]| Some(texts.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>());
    assert_eq!(texts("(?i)TIME.?OUT|refuseD"), some(&["refu", "time"]));
    assert_eq!(texts("a.*(warning|Errors?) [0-9]"), some(&["error", "warning "]));
    assert_eq!(texts("(?i)ok|error"), None);
    assert_eq!(texts("[0-9]+|error"), None);
    assert!(literals::is_unanchored(&regex("a.?b|(?i)c")));
    for anchored in ["^a", "a$", r"\bword", r"a\B", "(?m)^a|b"] {
        assert!(!literals::is_unanchored(&regex(anchored)), "{anchored}");
    }
}

#[test]
fn filter_probes_need_a_key_for_each_alternative() {
    let long = Needle::text(b"4bf92f3577b34da6a3ce");
    let short = Needle::text(b"deaf 42");
    assert!(line(vec![long.clone()], false).filter_probe().is_some());
    assert!(line(vec![long.clone()], true).filter_probe().is_none());
    assert!(line(vec![long.clone(), short], false).filter_probe().is_none());
    assert!(
        line(vec![long, Needle::Regex(regex("(?i)4BF92F3577B34DA6A3CE.*"))], false).filter_probe().is_some()
    );
    let metadata =
        |op, value| Condition::Metadata(Matcher::new("trace_id", op, value).unwrap()).filter_probe();
    assert!(metadata(MatchOp::Equal, "abc").is_some());
    assert!(metadata(MatchOp::Equal, "").is_none());
    assert!(metadata(MatchOp::NotEqual, "abc").is_none());
    assert!(metadata(MatchOp::Regex, "abc").is_none());
}

#[test]
fn word_filters_rule_out_pages() {
    let mut grams = word::WordGrams::default();
    grams.add(b"Connection refused by peer");
    let bytes = filter::build(grams.keys().unwrap()).unwrap();
    let words = Filters { words: Some(Filter::read(&bytes).unwrap()), ..Filters::default() };
    let may_match = |needle: Needle| line(vec![needle], false).filter_probe().unwrap().may_match(&words);
    let text = |text: &str| Needle::text(text.as_bytes());
    for present in ["onnec", "tion refused", "REFU", "refuse to", "4bf92f3577b34da6a3ce refused"] {
        assert!(may_match(text(present)), "{present}");
    }
    for absent in ["connects", "refused them", "Connection timeout"] {
        assert!(!may_match(text(absent)), "{absent}");
    }
    for (expression, expected) in [
        ("(?i)TIME.?OUT|refuseD", true),
        ("(?i)TIME.?OUT|refUTEd|.*(timer|zebra)s", false),
        ("warn.*(absent|peer)", false),
        ("Connection.*(absent|peer)", true),
        ("Connection.*(absent|zebra)", false),
    ] {
        assert_eq!(may_match(Needle::Regex(regex(expression))), expected, "{expression}");
    }
    assert!(line(vec![text("deaf")], false).filter_probe().is_none());
    assert!(line(vec![text("refused")], true).filter_probe().is_none());
    // Without a filter of words, the page cannot be ruled out.
    let probe = line(vec![text("zebra")], false).filter_probe().unwrap();
    assert!(probe.may_match(&Filters::default()) && !probe.may_match(&words));
}

#[test]
fn id_filters_rule_out_pages() {
    let mut set = gram::KeySet::default();
    set.add_ids(b"trace 4bf92f3577b34da6a3ce929d0e0e4736 done");
    let bytes = filter::build(set.keys()).unwrap();
    let filters = Filters { ids: Some(Filter::read(&bytes).unwrap()), ..Filters::default() };
    let may_match = |needle: &str| {
        line(vec![Needle::text(needle.as_bytes())], false).filter_probe().unwrap().may_match(&filters)
    };
    assert!(may_match("2f3577b34da6a3ce9"));
    assert!(!may_match("00000000000000001"));
    let either = regex("00000000000000001|(?i)2F3577B34DA6A3CE9");
    assert!(line(vec![Needle::Regex(either)], false).filter_probe().unwrap().may_match(&filters));
}
