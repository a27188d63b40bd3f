use super::*;

#[test]
fn words_become_a_search() {
    assert_eq!(to_query(r#" a.b -"5 0" "#), r#"{service_name=~".+"} | search "a.b -\"5 0\"""#);
}

#[test]
fn words_become_line_filters_for_other_servers() {
    assert_eq!(
        to_line_filters(r#" a.b -health "card refused" -"5 0" "" / "#),
        r#"{service_name=~".+"} |~ "(?i)a\\.b" !~ "(?i)health" |~ "(?i)card refused" !~ "(?i)5 0" |~ "(?i)/""#
    );
    assert_eq!(to_line_filters("a OR b"), r#"{service_name=~".+"} |~ "(?i)a|b""#);
}

#[test]
fn queries_are_no_words() {
    for text in [
        "connection refused",
        r#""card refused""#,
        "/api/cart",
        "(timeout",
        "db (timeout OR refused)",
        "Connection refused (os error 111)",
    ] {
        assert!(is_only_words(text), "{text}");
    }
    for text in
        ["", "up", "up == 0", "1 + 1", "rate(a[5m]", "sum (a", "sum by (a) (b", "{app=", "a[$__interval]"]
    {
        assert!(!is_only_words(text), "{text}");
    }
    assert_eq!(metric_names("timeout -health"), ["timeout", "health"]);
    assert_eq!(metric_names("GET /api/orders"), ["GET", "api", "orders"]);
    assert_eq!(metric_names("Mozilla/5.0"), ["Mozilla"]);
    assert!(metric_names("up == 0").is_empty() && metric_names("1 - 1").is_empty());
}

#[test]
fn numbers_and_dates_are_words() {
    for text in ["1823456789012350000", "0x1F", "NaN", "2026-11-01", "11/2026"] {
        assert!(is_only_words(text), "{text}");
    }
}
