use super::*;
use serde_json::json;

const FILE: &str = r#"# Who is told. api_key: old
global:
  slack_api_url: &hook 'https://hooks.example/T0/abc' # the channel's
  smtp_auth_password: 123456
  http_config: {proxy_url: 'http://me:hidden@proxy:3128'}
route: {receiver: team}
receivers:
  - name: team
    # api_url: https://hooks.example/T0/older
    slack_configs: [{channel: '#alerts', text: "a # b"}]
    pagerduty_configs:
      - routing_key: >-
          abc
          def
    opsgenie_configs: [{api_key: *hook}]
"#;

#[test]
fn secrets_are_hidden_and_come_back() {
    let editable = EditableText::new(FILE, true);
    let expected = r#"# Who is told. api_key: <secret 1>
global:
  slack_api_url: &hook <secret 2> # the channel's
  smtp_auth_password: <secret 3>
  http_config: {proxy_url: <secret 4>}
route: {receiver: team}
receivers:
  - name: team
    # api_url: <secret 5>
    slack_configs: [{channel: '#alerts', text: "a # b"}]
    pagerduty_configs:
      - routing_key: <secret 6>
    opsgenie_configs: [{api_key: *hook}]
"#;
    assert_eq!(editable.text, expected);
    let document = |text: &str| yaml::parse_inferring_types(text).unwrap();
    assert_eq!(document(&editable.restore(&editable.text).unwrap()), document(FILE));
    // A receiver moves, is copied, and somebody adds quotation marks.
    let moved = "a: ['<secret 6>', \"<secret 2>\", <secret 3>, <secret 6>]";
    let expected = json!({"a": ["abc def", "https://hooks.example/T0/abc", 123456, "abc def"]});
    assert_eq!(document(&editable.restore(moved).unwrap()), expected);
    for unknown in ["a: <secret 7>", "a: <secret 0>", "a: <secret 1", "a: <secret x>"] {
        let error = editable.restore(unknown).unwrap_err().to_string();
        assert!(error.contains("matches no secret"), "{error}");
    }
}

#[test]
fn comments_are_left_out_for_those_who_may_not_see_the_secrets_in_them() {
    let text = EditableText::new(FILE, false).text;
    assert!(
        !text.contains("older") && !text.contains("Who is told") && !text.contains("the channel"),
        "{text}"
    );
    assert!(text.contains("channel: '#alerts', text: \"a # b\"") && text.starts_with("global:\n"), "{text}");
}

#[test]
fn a_reader_sees_no_secret_in_less_usual_places() {
    for receiver in [
        "webhook_configs: [{<<: &base {url: 'http://a/hidden'}, url: 'http://b'}]",
        "webhook_configs: [{url: 'http://b', http_config: {proxy_url: 'http://hidden@proxy'}}]",
        "webhook_configs: [{url: 'http://b', http_config: {proxy_url: \"http://u:a'hidden@proxy\"}}]",
        "webhook_configs: [{url: 'http://b', payload: {auth: {value: hidden}, pass: hidden}}]",
        "email_configs: [{to: a@b, from: a@b, smarthost: 'a:25', headers: {X-Api-Key: hidden}}]",
        "pagerduty_configs: [{routing_key: k, url: 'http://b/hidden'}]",
    ] {
        let text = format!("route: {{receiver: r}}\nreceivers: [{{name: r, {receiver}}}]\n");
        let shown =
            [EditableText::new(&text, false).text, crate::config::Config::parse(&text).unwrap().masked_text];
        assert!(
            shown.iter().all(|shown| shown.contains("receivers") && !shown.contains("hidden")),
            "{shown:?}"
        );
    }
}
