use super::*;

#[test]
fn only_lone_surrogates_are_replaced() {
    for unchanged in [r"\ud83d\uDE00", r"\\ud83d", r"\u00e9\", r"\é\ud8", r"\ud83é", r"\u+d83"] {
        assert!(matches!(replace_lone(unchanged), Cow::Borrowed(_)), "{unchanged}");
    }
    assert_eq!(replace_lone(r"\ude00\uD83D\ud83d\ude00\\\ud83d"), r"\ufffd\ufffd\ud83d\ude00\\\ufffd");
}
