use super::*;

/// The terms of `text`, with `;` between terms, `|` between alternatives, and each field in brackets.
fn shown(text: &str) -> String {
    let word = |word: &SearchWord<'_>| match word.field {
        Some(FieldTerm { name, value, is_prefix }) => {
            format!("{}[{name} {value}{}]", word.text, if is_prefix { "…" } else { "" })
        }
        None => word.text.to_owned(),
    };
    let term = |term: &Term<'_>| {
        let sign = if term.is_excluded { "-" } else { "" };
        format!("{sign}{}", Vec::from_iter(term.any.iter().map(word)).join("|"))
    };
    Vec::from_iter(terms(text).iter().map(term)).join(";")
}

#[test]
fn or_joins_its_neighbours() {
    for (text, expected) in [
        (r#"db timeout OR "card refused" OR lost -health"#, "db;timeout|card refused|lost;-health"),
        (r#"db AND ("a b" OR c) -(d OR "e f")"#, "db;a b|c;-d|e f"),
        ("a OR -b OR c", "a;-b;c"),
        (r#"OR a or b "OR" c AND"#, "OR;a;or;b;OR;c;AND"),
        ("open() (5)", "open();(5)"),
    ] {
        assert_eq!(shown(text), expected);
    }
}

#[test]
fn a_pair_is_a_text_and_a_field() {
    for (text, expected) in [
        ("db:5432 -a.b=c", "db:5432[db 5432];-a.b=c[a.b c]"),
        (r#"msg="card refused" "id=7""#, r#"msg="card refused"[msg card refused];id=7[id 7]"#),
        ("status:5*", "status:5[status 5…]"),
        ("error: 10:15 http://a a::b __name__=up", "error:;10:15;http://a;a::b;__name__=up"),
    ] {
        assert_eq!(shown(text), expected);
    }
}

#[test]
fn stars_and_the_full_stop_after_an_id_are_dropped() {
    assert_eq!(shown("refus* *lock* 7f3a9c2e. a-12345,"), "refus;lock;7f3a9c2e;a-12345");
    assert_eq!(shown(r#"* *** 10.0.1. failed. "a*" "7f3a9c2e.""#), "*;***;10.0.1.;failed.;a*;7f3a9c2e.");
}
