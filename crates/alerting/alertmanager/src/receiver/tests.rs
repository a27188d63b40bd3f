mod guards;
mod services;

use super::*;
use crate::config::Config;
use crate::message::tests::message;
use crate::testing::{Requests, next, server};
use base::ErrorKind;
use network::{Identity, Trust};
use request::Failure;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The configuration of a receiver that has the settings `receiver`.
fn config(receiver: &str) -> Config {
    let file = format!("route: {{receiver: r}}\nreceivers:\n- name: r\n  {receiver}");
    Config::parse(&file).unwrap_or_else(|error| panic!("{receiver}: {error}"))
}

/// The only integration in `receiver`.
fn integration(receiver: &str) -> Integration {
    let config = config(receiver);
    let mut integrations = config.integrations(Trust::Full).unwrap().remove("r").unwrap();
    assert_eq!(integrations.len(), 1);
    integrations.remove(0)
}

fn templates() -> Templates {
    Templates::parse(&BTreeMap::new()).unwrap()
}

pub(super) fn requests(receiver: &str, message: &Message) -> Vec<Request> {
    let receiver = integration(receiver).receiver;
    receiver.requests(&Formatter::new(&templates(), message, receiver.markup())).unwrap()
}

/// The result of a notification about `message`, with the kind of its error.
async fn notify(
    integration: &Integration,
    message: &Message,
    memory: &mut Memory,
) -> std::result::Result<(), ErrorKind> {
    integration
        .notify(&Clients::default(), &templates(), message, memory, &|_| ())
        .await
        .map(drop)
        .map_err(|error| error.kind())
}

fn body(receiver: &str) -> (String, Value) {
    let request = requests(receiver, &message()).remove(0);
    (request.url, serde_json::from_slice(&request.body).unwrap())
}

fn resolved() -> Message {
    Message { now_ns: 600_000_000_000, ..message() }
}

#[test]
fn webhooks_get_version_4_of_the_format() {
    let (url, body) = body("webhook_configs: [{url: 'http://127.0.0.1:1/x'}]");
    assert_eq!(url, "http://127.0.0.1:1/x");
    let labels = |host: &str| json!({"alertname": "Disk<1>", "host": host});
    let alert = |host: &str, status: &str, ends: &str| {
        json!({
            "status": status,
            "labels": labels(host),
            "annotations": {"summary": "It is down"},
            "startsAt": "1970-01-01T00:00:10Z",
            "endsAt": ends,
            "generatorURL": "http://trefoil/graph",
            "fingerprint": body["alerts"][usize::from(host == "b")]["fingerprint"],
        })
    };
    let expected = json!({
        "receiver": "team",
        "status": "firing",
        "alerts": [alert("a", "firing", "0001-01-01T00:00:00Z"), alert("b", "resolved", "1970-01-01T00:00:50Z")],
        "groupLabels": {"alertname": "Disk<1>"},
        "commonLabels": {"alertname": "Disk<1>"},
        "commonAnnotations": {"summary": "It is down"},
        "routeLabels": {"book": "<b>"},
        "notification_reason": "new alerts added",
        "externalURL": "http://trefoil/alertmanager",
        "version": "4",
        "groupKey": "{}:{alertname=\"Disk<1>\"}",
        "truncatedAlerts": 0,
    });
    assert_eq!(body, expected);
}

#[test]
fn a_webhook_can_have_a_payload_of_its_own() {
    let receiver = "webhook_configs: [{url: 'http://127.0.0.1:1/{{ .Receiver }}', \
        payload: {text: '{{ .Status }} \"now\"', '{{ .Receiver }}': ['{{ len .Alerts }}', 'a: b', '- c', '# d', '', '{\"e\": 1}'], labels: '{{ toJson .GroupLabels }}', \
        fixed: 5}}]";
    let (url, body) = body(receiver);
    let expected = json!({
        "text": "firing \"now\"", "team": [2, "a: b", "- c", "# d", "", {"e": 1}], "labels": {"alertname": "Disk<1>"}, "fixed": 5
    });
    assert_eq!((url.as_str(), body), ("http://127.0.0.1:1/team", expected));
}

#[test]
fn slack_gets_an_attachment() {
    let (url, body) = body(
        "slack_configs: [{api_url: 'http://127.0.0.1:1/', channel: '#a', fields: [{title: t, value: '{{ .Status }}'}]}]",
    );
    assert_eq!((url.as_str(), &body["channel"]), ("http://127.0.0.1:1/", &json!("#a")));
    let attachment = &body["attachments"][0];
    assert_eq!(attachment["title"], "[FIRING:1] Disk&lt;1&gt;");
    let text = "*Disk&lt;1&gt;* · host=a\nIt is down\n<http://trefoil/graph|Open on trefoil>\n\n\
                Resolved: *Disk&lt;1&gt;* · host=b\nIt is down\n<http://trefoil/graph|Open on trefoil>\n";
    assert_eq!((&attachment["color"], &attachment["text"]), (&json!("danger"), &json!(text)));
    assert_eq!(attachment["fields"], json!([{"title": "t", "value": "firing", "short": false}]));

    let application = "slack_configs: [{app_token: t, channel: '#a', message_text: '{{ .Status }}'}]";
    let request = requests(application, &message()).remove(0);
    assert_eq!(request.url, "https://slack.com/api/chat.postMessage");
    assert_eq!(request.headers, [("authorization", "Bearer t".to_owned())]);
    let body: Value = serde_json::from_slice(&request.body).unwrap();
    assert_eq!(body["text"], "firing");
}

#[test]
fn incidents_are_opened_and_closed() {
    let receiver = "pagerduty_configs: [{routing_key: k, url: 'http://127.0.0.1:1/', details: {team: '{{ .Receiver }}'}}]";
    let (_, opened) = body(receiver);
    assert_eq!((&opened["event_action"], &opened["routing_key"]), (&json!("trigger"), &json!("k")));
    assert_eq!(opened["payload"]["summary"], "[FIRING:1] Disk<1>");
    assert_eq!(opened["payload"]["custom_details"]["team"], "team");
    assert_eq!(opened["payload"]["custom_details"]["num_firing"], "1");
    let closed: Value = serde_json::from_slice(&requests(receiver, &resolved())[0].body).unwrap();
    assert_eq!((&closed["event_action"], &closed["dedup_key"]), (&json!("resolve"), &opened["dedup_key"]));

    let receiver = "victorops_configs: [{api_key: k, api_url: 'http://127.0.0.1:1/', routing_key: 'a b/{{ .Receiver }}', message_type: x, \
            custom_fields: {host: h}}]";
    let (url, opened) = body(receiver);
    assert_eq!((url.as_str(), &opened["host"]), ("http://127.0.0.1:1/k/a%20b/team", &json!("h")));
    assert_eq!(
        (&opened["message_type"], &opened["monitoring_tool"]),
        (&json!("CRITICAL"), &json!("Alertmanager"))
    );
    let closed: Value = serde_json::from_slice(&requests(receiver, &resolved())[0].body).unwrap();
    assert_eq!((&closed["message_type"], &closed["entity_id"]), (&json!("RECOVERY"), &opened["entity_id"]));

    let receiver =
        "opsgenie_configs: [{api_key: k, api_url: 'http://127.0.0.1:1/', tags: 'a, b', update_alerts: true}]";
    let opened = requests(receiver, &message());
    assert_eq!(opened.len(), 3);
    assert_eq!(opened[0].url, "http://127.0.0.1:1/v2/alerts");
    assert_eq!(opened[0].headers, [("authorization", "GenieKey k".to_owned())]);
    let updates: Vec<_> = opened[1..].iter().map(|update| update.method.as_str()).collect();
    assert_eq!(updates, ["PUT", "PUT"], "other methods are refused");
    let alert: Value = serde_json::from_slice(&opened[0].body).unwrap();
    assert_eq!((&alert["tags"], alert.get("priority")), (&json!(["a", "b"]), None));
    let closed = requests(receiver, &resolved());
    let alias = alert["alias"].as_str().unwrap();
    assert_eq!(closed[0].url, format!("http://127.0.0.1:1/v2/alerts/{alias}/close?identifierType=alias"));
}

#[test]
fn chats_get_a_short_message() {
    let (_, teams) = body("msteams_configs: [{webhook_url: 'http://127.0.0.1:1/'}]");
    assert_eq!((&teams["@type"], &teams["title"]), (&json!("MessageCard"), &json!("[FIRING:1] Disk‹1›")));
    let (_, teams) = body("msteamsv2_configs: [{webhook_url: 'http://127.0.0.1:1/'}]");
    assert_eq!(teams["attachments"][0]["content"]["body"][0]["text"], "[FIRING:1] Disk&lt;1&gt;");
    let (_, discord) = body("discord_configs: [{webhook_url: 'http://127.0.0.1:1/'}]");
    assert_eq!(discord["embeds"][0]["title"], "[FIRING:1] Disk<\u{200b}1>");
    let (url, webex) = body(
        "webex_configs: [{api_url: 'http://127.0.0.1:1/', room_id: r, http_config: {authorization: {credentials: t}}}]",
    );
    assert_eq!((url.as_str(), &webex["roomId"]), ("http://127.0.0.1:1/", &json!("r")));
    assert!(webex["markdown"].as_str().unwrap().contains("Disk&lt;1&gt;"), "{webex}");
    let (url, telegram) =
        body("telegram_configs: [{api_url: 'http://127.0.0.1:1', bot_token: t, chat_id: -5}]");
    assert_eq!((url.as_str(), &telegram["chat_id"]), ("http://127.0.0.1:1/bott/sendMessage", &json!(-5)));
    assert!(telegram["text"].as_str().unwrap().contains("Disk&lt;1&gt;"), "the text is HTML");
}

#[test]
fn forms_are_encoded_and_signed() {
    let text = |request: &Request| String::from_utf8(request.body.clone()).unwrap();
    let receiver =
        "pushover_configs: [{user_key: u, token: t, api_url: 'http://127.0.0.1:1/', priority: '2'}]";
    let pushover = text(&requests(receiver, &message())[0]);
    assert!(pushover.starts_with("token=t&user=u&title=%5BFIRING%3A1%5D"), "{pushover}");
    let receiver = "sns_configs: [{api_url: 'http://127.0.0.1:1', topic_arn: 'arn:x.fifo', message: 'a b', subject: s, \
        attributes: {k: v}, sigv4: {region: r, access_key: AK, secret_key: SK}}]";
    let sns = requests(receiver, &message()).remove(0);
    assert!(
        text(&sns).contains("TopicArn=arn%3Ax.fifo&MessageGroupId=")
            && text(&sns).contains("-100000000000&Subject=")
            && text(&sns).contains("entry.1.Name=k"),
        "{}",
        text(&sns)
    );
    assert!(matches!(
        Clients::default().get(&integration(receiver).client).unwrap().identity(),
        Some(Identity::Amazon(_))
    ));
}

#[test]
fn mails_have_a_text_and_an_html_part() {
    let receiver = "email_configs: [{to: 'Ä <a@example.org>, b@example.org', from: t@example.org, smarthost: 'localhost:25', \
        threading: {enabled: true}, headers: {subject: \"Grüße\\r\\nBcc: x\"}}]";
    let settings = &config(receiver).receivers["r"].email_configs[0];
    let (server, mail) =
        email::mail(settings, &Formatter::new(&templates(), &message(), Markup::Plain)).unwrap();
    assert!(server.requires_tls && server.credentials.is_none());
    assert_eq!(
        (mail.from.as_str(), &mail.to[..]),
        ("t@example.org", &["a@example.org".to_owned(), "b@example.org".to_owned()][..])
    );
    let (head, body) = mail.content.split_once("\r\n\r\n").unwrap();
    assert!(head.contains("Subject: =?utf-8?B?") && !head.contains("\r\nBcc"), "{head}");
    assert!(head.contains("In-Reply-To: <alert-") && head.contains("-1970-01-01@localhost>"), "{head}");
    assert!(head.contains("To: =?utf-8?B?w4Q=?= <a@example.org>, <b@example.org>"), "{head}");
    assert!(
        body.contains("text/plain")
            && body.contains("text/html")
            && body.lines().all(|line| line.len() <= 78)
    );
}

#[test]
fn a_mail_needs_an_address_and_may_have_a_long_word() {
    let mail = |to: &str, subject: &str| {
        let receiver = format!(
            "email_configs: [{{to: '{to}', from: t@example.org, smarthost: localhost, headers: {{subject: {subject}}}}}]"
        );
        let settings = &config(&receiver).receivers["r"].email_configs[0];
        email::mail(settings, &Formatter::new(&templates(), &message(), Markup::Plain)).map(|(_, mail)| mail)
    };
    let long = mail("\"Lee, Anna\" <a@example.org>", &"x".repeat(1500)).unwrap();
    assert_eq!(long.to, ["a@example.org"]);
    assert!(long.content.lines().all(|line| line.len() < 100), "{}", long.content);
    let error = mail("root", "x").err().unwrap().to_string();
    assert!(error.contains("\"root\"") && error.contains("name@example.org"), "{error}");
}

#[test]
fn a_new_configuration_has_no_recipient_that_would_be_skipped() {
    for (to, is_valid) in [
        ("a@b, root", false),
        ("a@b, c@d", true),
        ("\"Lee, Anna\" <a@b>", true),
        ("a@b, {{ .CommonLabels.owner }}", true),
    ] {
        let receiver = format!("email_configs: [{{to: '{to}', from: t@example.org, smarthost: localhost}}]");
        assert_eq!(config(&receiver).integrations(Trust::Full).is_ok(), is_valid, "{to}");
    }
}

#[test]
fn mails_have_short_lines() {
    let to = (0..100).map(|number| format!("<user{number}@example.org>")).collect::<Vec<_>>().join(", ");
    let receiver = format!(
        "email_configs: [{{to: '{to}', from: t@example.org, smarthost: localhost, headers: {{subject: '{}'}}}}]",
        "several words ".repeat(100)
    );
    let settings = &config(&receiver).receivers["r"].email_configs[0];
    let (server, mail) =
        email::mail(settings, &Formatter::new(&templates(), &message(), Markup::Plain)).unwrap();
    assert_eq!(server.address, "localhost:25");
    assert!(mail.content.lines().all(|line| line.len() < 100), "{}", mail.content);
    let (head, _) = mail.content.split_once("\r\n\r\n").unwrap();
    let head = format!("{head}\r\n").replace("\r\n ", " ");
    assert!(head.contains(&format!("To: {to}\r\n")), "{head}");
    assert!(head.contains(&format!("Subject: {}\r\n", "several words ".repeat(100).trim())), "{head}");
}

#[test]
fn long_texts_end_with_an_ellipsis() {
    use texts::{truncated, truncated_bytes};
    assert_eq!(truncated("äbc".to_owned(), 3), "äbc");
    assert_eq!(truncated("äbcd".to_owned(), 3), "äb…");
    assert_eq!(truncated_bytes("äbcd".to_owned(), 5), "äbcd");
    assert_eq!(truncated_bytes("ääää".to_owned(), 6), "ä…");
    assert_eq!(truncated_bytes("aaaaa".to_owned(), 4), "a…");
}

/// A notification about so many alerts.
fn many(alerts: usize) -> Message {
    let message = message();
    Message { alerts: message.alerts.into_iter().cycle().take(alerts).collect(), ..message }
}

#[test]
fn long_notifications_fit_their_services() {
    let json = |receiver: &str, message: &Message| -> Value {
        serde_json::from_slice(&requests(receiver, message)[0].body).unwrap()
    };
    let webex = "webex_configs: [{room_id: r, message: '{{ range .Alerts }}ääää{{ end }}', http_config: {authorization: {credentials: t}}}]";
    let text = json(webex, &many(2000))["markdown"].as_str().unwrap().to_owned();
    assert!((7430..=7439).contains(&text.len()) && text.ends_with('…'), "{}", text.len());

    for (receiver, bytes) in [("msteams", 14_000), ("msteamsv2", 24_000)] {
        let receiver = format!("{receiver}_configs: [{{webhook_url: 'http://127.0.0.1:1/'}}]");
        let card = json(&receiver, &many(2000));
        let text = card.get("text").unwrap_or(&card["attachments"][0]["content"]["body"][1]["text"]);
        assert!(text.as_str().unwrap().ends_with('…'), "{text}");
        let stored = Value::from(text.to_string()).to_string().len();
        assert!((bytes * 9 / 10..=bytes).contains(&stored), "{receiver}: {stored}");
    }

    let wechat = "wechat_configs: [{api_secret: s, corp_id: c, message_type: markdown}]";
    let text = json(wechat, &many(2000))["markdown"]["content"].as_str().unwrap().len();
    assert!((2040..=2048).contains(&text), "{text}");

    let sns = "sns_configs: [{topic_arn: t, sigv4: {region: r}, message: '{{ range .Alerts }}a{{ end }}', attributes: {k: v}}]";
    let body = String::from_utf8(requests(sns, &many(300_000)).remove(0).body).unwrap();
    let message = body.split('&').find_map(|pair| pair.strip_prefix("Message=")).unwrap();
    assert_eq!(message.len(), (256 << 10) - "kStringv".len());

    let pagerduty = "pagerduty_configs: [{routing_key: k}]";
    let event = requests(pagerduty, &many(20_000)).remove(0).body;
    assert!(event.len() < 10_000, "the service takes 512 kB");
    let event: Value = serde_json::from_slice(&event).unwrap();
    assert!(
        event["payload"]["custom_details"]["error"].as_str().unwrap().contains("20000 alerts"),
        "{event}"
    );

    let telegram = |settings: &str| {
        let receiver = format!("telegram_configs: [{{bot_token: t, chat_id: 1, {settings}}}]");
        let body = json(&receiver, &many(700));
        let text = body["text"].as_str().unwrap().to_owned();
        let shown = text.replace("&lt;", "<").replace("&gt;", ">");
        assert!(shown.chars().count() == 4096 && text.ends_with('…'), "{text}");
        (text, body.get("parse_mode").is_some())
    };
    let (text, _) =
        telegram("message: '<pre>{{ range .Alerts }}<b>{{ .Labels.alertname }}</b>12345{{ end }}</pre>'");
    assert!(text.starts_with("Disk&lt;1&gt;12345Disk") && !text.contains('<'), "{text}");
    for shift in 0..8 {
        let (text, _) = telegram(&format!(
            "message: '{}{{{{ range .Alerts }}}}&lt;&lt;&lt;&lt;&lt;&lt;{{{{ end }}}}'",
            "x".repeat(shift)
        ));
        assert!(text.ends_with(";…"), "{text}");
    }
    let (_, is_parsed) = telegram(
        "parse_mode: Markdown, message: '{{ range .Alerts }}*{{ .Labels.alertname }}* 123456789012345{{ end }}'",
    );
    assert!(!is_parsed, "markup without its end is refused");

    let incidentio = "incidentio_configs: [{url: 'http://127.0.0.1:1/', alert_source_token: t}]";
    let event = json(incidentio, &many(5000));
    assert_eq!((event["alerts"].as_array().unwrap().len(), &event["truncatedAlerts"]), (1, &json!(4999)));
}

#[test]
fn the_first_version_of_pagerduty_has_an_address_of_its_own() {
    let receiver = "pagerduty_configs: [{service_key: k, details: {list: [a, '{{ .Status }}'], map: {n: 1}, json: '{{ toJson .GroupLabels }}'}}]";
    let request = requests(receiver, &message()).remove(0);
    assert_eq!(request.url, "https://events.pagerduty.com/generic/2010-04-15/create_event.json");
    assert_eq!(request.find_failure.unwrap()(403, "Forbidden"), Some(Failure::Busy));
    let event: Value = serde_json::from_slice(&request.body).unwrap();
    assert_eq!((&event["service_key"], &event["event_type"]), (&json!("k"), &json!("trigger")));
    let details = &event["details"];
    assert_eq!(details["list"], json!(["a", "firing"]));
    assert_eq!((&details["map"], &details["json"]), (&json!({"n": 1}), &json!({"alertname": "Disk<1>"})));
    let url = |receiver: &str| requests(receiver, &message()).remove(0).url;
    assert_eq!(url("pagerduty_configs: [{routing_key: k}]"), "https://events.pagerduty.com/v2/enqueue");
}

#[test]
fn teams_of_opsgenie_are_separate_responders() {
    let receiver = "opsgenie_configs: [{api_key: k, responders: [{name: 'a, b', type: teams}, {username: u, type: user}, {name: '', type: ''}]}]";
    let alert: Value = serde_json::from_slice(&requests(receiver, &message())[0].body).unwrap();
    let team = |name: &str| json!({"name": name, "type": "team"});
    assert_eq!(alert["responders"], json!([team("a"), team("b"), {"username": "u", "type": "user"}]));
}

#[tokio::test]
async fn services_accept_refuse_and_are_busy() {
    for (receiver, accepted, refused) in [
        ("webhook_configs: [{url: '{url}'}]", (200, ""), (400, "bad")),
        ("slack_configs: [{api_url: '{url}'}]", (200, "ok"), (404, "no_channel")),
        (
            "slack_configs: [{app_token: t, app_url: '{url}'}]",
            (200, r#"{"ok":true,"ts":"1","channel":"C"}"#),
            (200, r#"{"ok":false,"error":"not_in_channel"}"#),
        ),
        (
            "mattermost_configs: [{webhook_url: '{url}'}]",
            (200, "ok"),
            (400, r#"{"id":"web.incoming_webhook.channel.app_error"}"#),
        ),
        (
            "rocketchat_configs: [{api_url: '{url}', token: t, token_id: i}]",
            (200, r#"{"success":true}"#),
            (200, r#"{"success":false,"error":"error-invalid-channel"}"#),
        ),
        ("msteams_configs: [{webhook_url: '{url}'}]", (200, "1"), (400, "Bad payload")),
        (
            "msteams_configs: [{webhook_url: '{url}'}]",
            (200, "1"),
            (
                200,
                "Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error 413 with ContextId x.",
            ),
        ),
        ("msteamsv2_configs: [{webhook_url: '{url}'}]", (202, ""), (400, "")),
        (
            "discord_configs: [{webhook_url: '{url}'}]",
            (204, ""),
            (404, r#"{"message":"Unknown Webhook","code":10015}"#),
        ),
        (
            "telegram_configs: [{api_url: '{url}', bot_token: t, chat_id: 1}]",
            (200, r#"{"ok":true,"result":{}}"#),
            (400, r#"{"ok":false,"error_code":400,"description":"Bad Request: can't parse entities"}"#),
        ),
        (
            "webex_configs: [{api_url: '{url}', room_id: r, http_config: {authorization: {credentials: t}}}]",
            (200, "{}"),
            (404, "{}"),
        ),
        (
            "pushover_configs: [{api_url: '{url}', user_key: u, token: t}]",
            (200, r#"{"status":1}"#),
            (400, r#"{"user":"invalid","status":0}"#),
        ),
        (
            "pagerduty_configs: [{url: '{url}', routing_key: k}]",
            (202, r#"{"status":"success"}"#),
            (400, r#"{"status":"invalid event","errors":["Length of 'routing_key' is incorrect"]}"#),
        ),
        (
            "opsgenie_configs: [{api_url: '{url}', api_key: k}]",
            (202, r#"{"result":"Request will be processed"}"#),
            (422, r#"{"message":"Request body is not processable"}"#),
        ),
        (
            "victorops_configs: [{api_url: '{url}', api_key: k, routing_key: r}]",
            (200, r#"{"result":"success"}"#),
            (404, ""),
        ),
        (
            "sns_configs: [{api_url: '{url}', topic_arn: t, sigv4: {region: r, access_key: AK, secret_key: SK}}]",
            (200, "<PublishResponse/>"),
            (400, "<ErrorResponse/>"),
        ),
        (
            "incidentio_configs: [{url: '{url}', alert_source_token: t}]",
            (202, r#"{"status":"success"}"#),
            (401, r#"{"message":"unauthorized"}"#),
        ),
    ] {
        let answers = Box::leak(Box::new([accepted, refused, (503, "down"), (429, "slow down")]));
        let (url, mut requests) = server(answers).await;
        let integration = integration(&receiver.replace("{url}", &url));
        let expected =
            [Ok(()), Err(ErrorKind::Invalid), Err(ErrorKind::Unavailable), Err(ErrorKind::Unavailable)];
        for expected in expected {
            assert_eq!(notify(&integration, &message(), &mut Memory::new()).await, expected, "{receiver}");
            assert!(next(&mut requests).await.0.starts_with("POST /"), "{receiver}");
        }
    }
}

#[tokio::test]
async fn some_services_are_busy_with_other_statuses() {
    for (receiver, answer) in [
        ("slack_configs: [{app_token: t, app_url: '{url}'}]", (200, r#"{"ok":false,"error":"ratelimited"}"#)),
        (
            "rocketchat_configs: [{api_url: '{url}', token: t, token_id: i}]",
            (429, r#"{"success":false,"error":"Error, too many requests."}"#),
        ),
        (
            "msteams_configs: [{webhook_url: '{url}'}]",
            (
                200,
                "Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error 429 with ContextId x.",
            ),
        ),
        (
            "sns_configs: [{api_url: '{url}', topic_arn: t, sigv4: {region: r, access_key: AK, secret_key: SK}}]",
            (400, "<ErrorResponse><Error><Code>Throttling</Code></Error></ErrorResponse>"),
        ),
        (
            "wechat_configs: [{api_url: '{url}', api_secret: s, corp_id: c}]",
            (200, r#"{"errcode":-1,"errmsg":"system busy"}"#),
        ),
    ] {
        let (url, _requests) = server(Box::leak(Box::new([answer]))).await;
        let integration = integration(&receiver.replace("{url}", &url));
        let notified = notify(&integration, &message(), &mut Memory::new()).await;
        assert_eq!(notified, Err(ErrorKind::Unavailable), "{receiver}");
    }
}

#[test]
fn texts_that_services_would_refuse_are_replaced() {
    let json = |receiver: &str| body(receiver).1;
    // Not all alerts have this annotation with the same value.
    let empty = "'{{ .CommonAnnotations.none }}'";
    let event =
        json(&format!("pagerduty_configs: [{{routing_key: k, description: {empty}, severity: page}}]"));
    let payload = &event["payload"];
    assert_eq!((&payload["summary"], &payload["severity"]), (&json!("[FIRING:1] Disk<1>"), &json!("error")));
    let event = json("pagerduty_configs: [{routing_key: k, severity: '{{ \"Warning\" }}'}]");
    assert_eq!(event["payload"]["severity"], "warning");

    let alert = json(&format!(
        "opsgenie_configs: [{{api_key: k, message: {empty}, description: {empty}, priority: high}}]"
    ));
    assert_eq!(alert["message"], "[FIRING:1] Disk<1>");
    assert!(alert.get("priority").is_none() && alert.get("description").is_none(), "{alert}");
    assert_eq!(json("opsgenie_configs: [{api_key: k, priority: P1}]")["priority"], "P1");

    let telegram = json(&format!("telegram_configs: [{{bot_token: t, chat_id: 1, message: {empty}}}]"));
    assert_eq!(telegram["text"], "[FIRING:1] Disk&lt;1&gt;");
    let issue = json(
        "jira_configs: [{api_url: 'http://127.0.0.1:1/', project: P, issue_type: Bug, summary: \"a\\nb\"}]",
    );
    assert_eq!(issue["fields"]["summary"], "a b");
}

#[test]
fn subjects_of_sns_are_short_ascii_texts() {
    let subject = |text: &str| {
        let receiver = format!("sns_configs: [{{topic_arn: t, sigv4: {{region: r}}, subject: \"{text}\"}}]");
        let body = String::from_utf8(requests(&receiver, &message()).remove(0).body).unwrap();
        let subject = body.split('&').find_map(|pair| pair.strip_prefix("Subject=")).unwrap_or_default();
        subject.replace('+', " ")
    };
    assert_eq!(subject(" Größe\\n1"), "Gr%3F%3Fe 1");
    assert_eq!(subject(&"a".repeat(99)), "a".repeat(99));
    assert_eq!(subject(&"a".repeat(100)), format!("{}...", "a".repeat(96)));
}

#[tokio::test]
async fn errors_name_the_reason_but_not_the_url() {
    let (url, _requests) = server(&[(404, "no_channel")]).await;
    let refused = integration(&format!("slack_configs: [{{api_url: '{url}/secret'}}]"));
    let away = integration("slack_configs: [{api_url: 'http://127.0.0.1:1/secret'}]");
    for (integration, words) in [(refused, "no_channel"), (away, "onnect")] {
        let error = integration
            .notify(&Clients::default(), &templates(), &message(), &mut Memory::new(), &|_| ())
            .await
            .unwrap_err()
            .to_string();
        assert!(error.contains(words) && !error.contains("secret"), "{error}");
    }
}

#[tokio::test]
async fn requests_have_the_options_of_their_receiver() {
    let (url, mut requests) = server(&[]).await;
    let mut head = async |options: &str| {
        let receiver = format!("webhook_configs: [{{url: '{url}', http_config: {options}}}]");
        notify(&integration(&receiver), &message(), &mut Memory::new()).await.unwrap();
        next(&mut requests).await.0
    };
    assert!(head("{basic_auth: {username: u, password: p}}").await.contains("authorization: Basic dTpw"));
    assert!(head("{bearer_token: t}").await.contains("authorization: Bearer t"));
    let headers = head("{http_headers: {X-A: {values: [a], secrets: [s]}}}").await;
    assert!(headers.contains("x-a: a") && headers.contains("x-a: s"), "{headers}");
    assert!(!head("{authorization: , basic_auth: }").await.contains("authorization"));
}

#[tokio::test]
async fn requests_to_sns_are_signed() {
    let (url, mut requests) = server(&[]).await;
    let receiver = format!(
        "sns_configs: [{{api_url: '{url}', phone_number: '1', sigv4: {{region: r, access_key: AK, secret_key: SK}}}}]"
    );
    notify(&integration(&receiver), &message(), &mut Memory::new()).await.unwrap();
    let (head, _) = next(&mut requests).await;
    let line = head.lines().find(|line| line.starts_with("authorization: ")).unwrap();
    assert!(
        line.contains("AWS4-HMAC-SHA256 Credential=AK/") && line.contains("/r/sns/aws4_request"),
        "{line}"
    );
    for (region, url) in [
        ("eu-west-1", "https://sns.eu-west-1.amazonaws.com/"),
        ("cn-north-1", "https://sns.cn-north-1.amazonaws.com.cn/"),
    ] {
        assert_eq!(network::service_url("sns", region), url);
    }
    // The settings leave everything to the host. No request is made before there is a notification to send.
    integration("sns_configs: [{topic_arn: t, sigv4: {role_arn: r, profile: p}}]");
}

#[tokio::test]
async fn a_message_in_slack_can_be_changed() {
    let answer = (200, r#"{"ok":true,"ts":"17.1","channel":"C1"}"#);
    let (first_url, mut requests) = server(Box::leak(Box::new([answer; 4]))).await;
    let receiver = format!(
        "slack_configs: [{{app_token: t, app_url: '{first_url}/api/chat.postMessage', channel: '#a', update_message: true}}]"
    );
    let integration = integration(&receiver);
    let mut memory = Memory::new();
    let mut asked = async |message: &Message| {
        notify(&integration, message, &mut memory).await.unwrap();
        let (head, body) = next(&mut requests).await;
        let body: Value = serde_json::from_str(&body).unwrap();
        (head.split(' ').nth(1).unwrap().to_owned(), body["channel"].clone(), body["ts"].clone())
    };
    let post = ("/api/chat.postMessage".to_owned(), json!("#a"), Value::Null);
    let update = ("/api/chat.update".to_owned(), json!("C1"), json!("17.1"));
    assert_eq!(asked(&message()).await, post);
    assert_eq!(asked(&message()).await, update);
    assert_eq!(asked(&resolved()).await, update);
    assert_eq!(asked(&message()).await, post, "another incident");

    let gone = (200, r#"{"ok":false,"error":"message_not_found"}"#);
    let (url, mut requests) = server(Box::leak(Box::new([answer, gone, answer]))).await;
    let integration = self::integration(&receiver.replace(&first_url, &url));
    let mut memory = Memory::new();
    let mut paths = Vec::new();
    for _ in 0..2 {
        notify(&integration, &message(), &mut memory).await.unwrap();
    }
    for _ in 0..3 {
        paths.push(next(&mut requests).await.0.split(' ').nth(1).unwrap().to_owned());
    }
    assert_eq!(paths, [&*post.0, &*update.0, &*post.0], "a deleted message is posted again");
    assert_eq!(memory["ts"], "17.1");

    let webhook = "route: {receiver: a}\nreceivers: [{name: a, slack_configs: [{api_url: 'http://a/', update_message: true}]}]";
    assert!(Config::parse(webhook).unwrap_err().to_string().contains("update_message needs the token"));
}

#[tokio::test]
async fn wechat_gets_a_token_first() {
    let token = (200, r#"{"errcode":0,"errmsg":"ok","access_token":"a&b","expires_in":7200}"#);
    let answers = Box::leak(Box::new([
        token,
        (200, r#"{"errcode":0,"errmsg":"ok"}"#),
        (200, r#"{"errcode":42001,"errmsg":"access_token expired"}"#),
        token,
        (200, r#"{"errcode":81013,"errmsg":"user & party & tag all invalid"}"#),
    ]));
    let (url, mut requests) = server(answers).await;
    let receiver = format!(
        "wechat_configs: [{{api_url: '{url}/cgi-bin/', api_secret: s, corp_id: c, to_user: u, message_type: markdown}}]"
    );
    let integration = integration(&receiver);
    for expected in [Ok(()), Err(ErrorKind::Unavailable), Err(ErrorKind::Invalid)] {
        assert_eq!(notify(&integration, &message(), &mut Memory::new()).await, expected);
    }
    let mut paths = Vec::new();
    for _ in 0..5 {
        let (head, body) = next(&mut requests).await;
        let is_message = head.starts_with("POST ");
        paths.push(head.split(' ').nth(1).unwrap().to_owned());
        assert!(!is_message || body.contains(r#""markdown":{"content":"[FIRING:1]"#), "{body}");
    }
    let get = "/cgi-bin/gettoken?corpsecret=s&corpid=c";
    let send = "/cgi-bin/message/send?access_token=a%26b";
    assert_eq!(paths, [get, send, send, get, send]);
}

/// The next requests to Jira: method, path, and what the function picks from the body.
async fn asked(requests: &mut Requests, count: usize) -> Vec<(String, Value)> {
    let mut asked = Vec::new();
    for _ in 0..count {
        let (head, body) = next(requests).await;
        let line: Vec<_> = head.split(' ').take(2).collect();
        asked.push((line.join(" "), serde_json::from_str(&body).unwrap_or_default()));
    }
    asked
}

#[tokio::test]
async fn jira_has_one_issue_for_each_group() {
    let found = r#"{"issues":[{"key":"OPS-1","fields":{"status":{"statusCategory":{"key":"new"}}}}]}"#;
    let transitions = r#"{"transitions":[{"id":"11","name":"Start"},{"id":"31","name":"Close"}]}"#;
    let answers = Box::leak(Box::new([
        (200, r#"{"issues":[],"total":0}"#),
        (201, r#"{"key":"OPS-1"}"#),
        (200, found),
        (204, ""),
        (200, found),
        (204, ""),
        (200, transitions),
        (204, ""),
        (200, r#"{"issues":[]}"#),
        (400, r#"{"errorMessages":["The value 'OPS' does not exist for the field 'project'."]}"#),
        (200, r#"{"issues":[]}"#),
    ]));
    let (url, mut requests) = server(answers).await;
    let receiver = format!(
        "jira_configs: [{{api_url: '{url}/rest/api/2', project: OPS, issue_type: Bug, labels: [alert], \
        summary: {{template: '{{{{ .Status }}}}', enable_update: false}}, resolve_transition: Close, fields: {{customfield_1: {{value: a}}}}}}]"
    );
    let integration = integration(&receiver);
    let mut memory = Memory::new();

    notify(&integration, &message(), &mut memory).await.unwrap();
    let first = asked(&mut requests, 2).await;
    assert_eq!(first[0].0, "POST /rest/api/2/search");
    let query = first[0].1["jql"].as_str().unwrap();
    assert!(query.starts_with("statusCategory != Done and project=\"OPS\" and labels=\"ALERT{"), "{query}");
    assert_eq!(first[1].0, "POST /rest/api/2/issue");
    let fields = &first[1].1["fields"];
    assert_eq!((&fields["summary"], &fields["project"]), (&json!("firing"), &json!({"key": "OPS"})));
    assert_eq!((&fields["customfield_1"], &fields["labels"][1]), (&json!({"value": "a"}), &json!("alert")));
    assert!(fields["description"].as_str().unwrap().contains("Alerts Firing"), "{fields}");

    notify(&integration, &message(), &mut memory).await.unwrap();
    let second = asked(&mut requests, 2).await;
    assert_eq!(
        (second[1].0.as_str(), second[1].1["fields"].get("summary")),
        ("PUT /rest/api/2/issue/OPS-1", None)
    );

    notify(&integration, &resolved(), &mut memory).await.unwrap();
    let third = asked(&mut requests, 4).await;
    assert_eq!(third[2].0, "GET /rest/api/2/issue/OPS-1/transitions");
    assert_eq!(
        third[3],
        ("POST /rest/api/2/issue/OPS-1/transitions".to_owned(), json!({"transition": {"id": "31"}}))
    );

    assert_eq!(notify(&integration, &message(), &mut memory).await, Err(ErrorKind::Invalid));
    // Nobody needs an issue about alerts that have ended.
    assert_eq!(notify(&integration, &resolved(), &mut memory).await, Ok(()));
}

#[tokio::test]
async fn projects_in_jira_may_have_no_priorities() {
    let refusal = r#"{"errorMessages":[],"errors":{"priority":"Field 'priority' cannot be set. It is not on the appropriate screen, or unknown."}}"#;
    let answers =
        Box::leak(Box::new([(200, r#"{"issues":[]}"#), (400, refusal), (201, r#"{"key":"OPS-1"}"#)]));
    let (url, mut requests) = server(answers).await;
    let receiver = format!(
        "jira_configs: [{{api_url: '{url}/rest/api/2', project: OPS, issue_type: Bug, priority: High}}]"
    );
    notify(&integration(&receiver), &message(), &mut Memory::new()).await.unwrap();
    let priorities =
        asked(&mut requests, 3).await.into_iter().map(|(_, body)| body["fields"]["priority"].clone());
    assert_eq!(priorities.collect::<Vec<_>>()[1..], [json!({"name": "High"}), Value::Null]);
}
