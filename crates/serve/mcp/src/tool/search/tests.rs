use super::*;

#[test]
fn lines_with_a_message_field_are_grouped_without_their_other_fields() {
    for line in [
        r#"{"level":"error","msg":"order 7 failed","customer":{"name":"Ana \"Nina\""},"err": "timeout"}"#,
        r#"level=error msg="order 8 failed" customer=Bob err=timeout"#,
    ] {
        assert_eq!(message_words(line), ["order", "failed", "timeout"], "{line}");
    }
    assert_eq!(message_words("level=info cart 7 saved"), ["level", "info", "cart", "saved"]);
    assert_eq!(message_words("09:10:21.335 [main] WARN  com.shop.App -- cart 7 saved"), ["cart", "saved"]);
}
