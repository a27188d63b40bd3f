use super::*;

#[test]
fn tildes_are_escapes_only_with_the_parameter() {
    for (sent, resolved) in [
        ("/rules/shop~1web/a~01~1b?path_escapes=tilde", Some("/rules/shop%2Fweb/a~1%2Fb")),
        (
            "http://a/label/b~1c/values?x=~1&path_escapes=tilde&y=2",
            Some("http://a/label/b%2Fc/values?x=~1&y=2"),
        ),
        ("/rules/shop~1web", None),
        ("/rules/shop~1web?query=path_escapes=tilde", None),
    ] {
        assert_eq!(resolve(&sent.parse().unwrap()).map(|uri| uri.to_string()).as_deref(), resolved, "{sent}");
    }
}
