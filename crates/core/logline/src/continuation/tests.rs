use super::*;

#[test]
fn traces_of_many_languages_continue_an_entry() {
    for line in [
        "\tat org.example.Shop.pay(Shop.java:12)",
        "java.lang.IllegalStateException: no connection",
        "Caused by: java.net.ConnectException: refused",
        "Traceback (most recent call last):",
        "  File \"shop.py\", line 3, in <module>",
        "ValueError: invalid literal",
        "KeyboardInterrupt",
        "   at Shop.Pay() in Shop.cs:line 12",
        "--- End of stack trace from previous location ---",
        "goroutine 1 [running]:",
        "#0 /srv/shop.php(12): pay()",
        "",
        "}",
    ] {
        assert!(looks_like_continuation(line.as_bytes()), "{line}");
    }
    for line in
        ["ERROR: no connection", "Error", "connected to 10.0.0.1", "# comment", "shop.Error was here", "exit"]
    {
        assert!(!looks_like_continuation(line.as_bytes()), "{line}");
    }
}
