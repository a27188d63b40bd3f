//! The limits and habits of single services.

use super::*;
use mail_parser::MessageParser;
use model::Labels;

fn templates_with(definition: &str) -> Templates {
    Templates::parse(&[("own.tmpl".to_owned(), definition.to_owned())].into()).unwrap()
}

fn mail(settings: &str, templates: &Templates) -> crate::smtp::Mail {
    let config =
        config(&format!("email_configs: [{{from: t@example.org, smarthost: localhost, {settings}}}]"));
    let settings = &config.receivers["r"].email_configs[0];
    email::mail(settings, &Formatter::new(templates, &message(), Markup::Plain)).unwrap().1
}

async fn outcome(receiver: &str) -> Result<String> {
    integration(receiver)
        .notify(&Clients::default(), &templates(), &message(), &mut Memory::new(), &|_| ())
        .await
}

#[tokio::test]
async fn only_a_request_without_an_answer_may_have_arrived() {
    let mute = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let receiver =
        format!("webhook_configs: [{{url: 'http://{}', timeout: 50ms}}]", mute.local_addr().unwrap());
    assert!(may_have_arrived(&outcome(&receiver).await.unwrap_err()));
    let (url, _requests) = server(&[(503, ""), (400, "")]).await;
    for _ in 0..2 {
        assert!(!may_have_arrived(
            &outcome(&format!("webhook_configs: [{{url: '{url}'}}]")).await.unwrap_err()
        ));
    }
}

#[tokio::test]
async fn a_web_page_is_no_answer_of_slack() {
    let (url, _requests) = server(&[(200, "<!DOCTYPE html>"), (200, r#"{"success":true}"#), (204, "")]).await;
    for is_delivered in [false, true, true] {
        assert_eq!(outcome(&format!("slack_configs: [{{api_url: '{url}'}}]")).await.is_ok(), is_delivered);
    }
}

#[test]
fn fallback_texts_follow_a_redefined_title() {
    for service in ["slack", "mattermost"] {
        let templates =
            templates_with(&format!("{{{{ define \"{service}.default.title\" }}}}Own{{{{ end }}}}"));
        let text =
            templates.format(&named(&format!("{service}.default.fallback")), &message(), Markup::Plain);
        assert!(text.unwrap().starts_with("Own | http"));
    }
}

#[test]
fn a_label_can_mention_an_owner_by_id() {
    for (owner, is_kept) in
        [("<!subteam^S01>", true), ("<@U01>", true), ("<!here>", false), ("<@U01> <!here>", false)]
    {
        let mut message = message();
        message.alerts.truncate(1);
        message.alerts[0].labels = Labels::from_pairs([("owner", owner)]);
        message.alerts[0].annotations = Labels::from_pairs([("summary", owner)]);
        let text = templates().format("{{ .CommonAnnotations.summary }}", &message, Markup::Slack).unwrap();
        assert_eq!(text == owner, is_kept, "{text}");
    }
}

#[test]
fn the_service_key_of_pagerduty_wins() {
    assert_eq!(body("pagerduty_configs: [{service_key: s, routing_key: r}]").1["service_key"], "s");
}

#[test]
fn keys_are_templates() {
    let request =
        |receiver: &str| requests(&receiver.replace("KEY", "'{{ .Receiver }}'"), &message()).remove(0);
    assert_eq!(request("opsgenie_configs: [{api_key: KEY}]").headers[0].1, "GenieKey team");
    assert!(
        request("pushover_configs: [{token: KEY, user_key: KEY}]").body.starts_with(b"token=team&user=team&")
    );
    let sns = request("sns_configs: [{topic_arn: t, sigv4: {region: r}, attributes: {KEY: v}}]");
    assert!(String::from_utf8(sns.body).unwrap().contains("Name=team"));
}

#[test]
fn tags_and_details_fit_opsgenie() {
    let tags = format!("{},", "t".repeat(60)).repeat(30);
    let long = "ä".repeat(9000);
    let (_, alert) = body(&format!(
        "opsgenie_configs: [{{api_key: k, tags: '{tags}', details: {{a: {long}, b: {long}, c: short}}}}]"
    ));
    assert_eq!(alert["tags"], json!(vec!["t".repeat(49) + "…"; 20]));
    let details = alert["details"].as_object().unwrap();
    let chars: usize =
        details.iter().map(|(name, text)| name.len() + text.as_str().unwrap().chars().count()).sum();
    assert_eq!((chars, &details["c"]), (8000, &json!("short")));
}

#[tokio::test]
async fn opsgenie_is_asked_whether_it_has_created_the_alert() {
    const QUEUED: (u16, &str) = (202, r#"{"requestId":"r1"}"#);
    const DENIED: (u16, &str) = (403, "");
    const FAILED: (u16, &str) = (200, r#"{"data":{"isSuccess":false,"status":"No such team"}}"#);
    let (url, mut requests) = server(&[QUEUED, FAILED, QUEUED, DENIED, DENIED, DENIED, DENIED]).await;
    let receiver = format!("opsgenie_configs: [{{api_key: k, api_url: '{url}'}}]");
    assert!(outcome(&receiver).await.unwrap_err().to_string().contains("No such team"));
    assert_eq!(asked(&mut requests, 2).await[1].0, "GET /v2/alerts/requests/r1");
    assert!(outcome(&receiver).await.unwrap().contains("not confirmed"));
}

#[test]
fn telegram_counts_only_the_text_that_it_shows() {
    let links = r#"<a href="http://example.org/">&lt;</a>"#.repeat(4096);
    assert_eq!(
        body(&format!("telegram_configs: [{{bot_token: t, chat_id: 1, message: '{links}'}}]")).1["text"],
        links
    );
}

#[test]
fn a_mail_with_own_html_gets_no_built_in_text() {
    let has_text =
        |settings: &str, templates: Templates| mail(settings, &templates).content.contains("text/plain");
    assert!(!has_text("to: a@b, html: own", templates()));
    assert!(!has_text("to: a@b", templates_with(r#"{{ define "email.default.html" }}own{{ end }}"#)));
    assert!(has_text("to: a@b, html: own, text: own", templates()));
    assert!(has_text("to: a@b, html: ''", templates()));
}

#[test]
fn each_mail_has_its_own_id() {
    let id = || {
        mail("to: a@b", &templates())
            .content
            .lines()
            .find(|line| line.starts_with("Message-Id"))
            .map(str::to_owned)
    };
    assert_ne!(id(), id());
}

#[test]
fn a_quoted_name_is_encoded_whole() {
    let mail = mail(r#"to: '"Müller, A" <a@b>, "x@y, \"Z" <c@d>'"#, &templates());
    assert_eq!(mail.to, ["a@b", "c@d"]);
    assert!(mail.content.is_ascii(), "{}", mail.content);
    let parsed = MessageParser::new().parse(&mail.content).unwrap();
    let names: Vec<_> = parsed.to().unwrap().mailboxes().map(|one| one.name().unwrap()).collect();
    assert_eq!(names, ["Müller, A", "x@y, \"Z"]);
}

#[test]
fn recipients_are_an_address_list() {
    for (to, first) in [
        ("a@b (Lee, Anna), c@d", "a@b"),
        ("team: a@b, c@d;", "a@b"),
        ("a@b; c@d", "a@b"),
        ("Lee, Anna <a@b>, root, ,\r\nc@d,", "a@b"),
        ("\"a,z\"@b, c@d", "\"a,z\"@b"),
    ] {
        assert_eq!(mail(&format!("to: {to:?}"), &templates()).to, [first, "c@d"], "{to}");
    }
}

#[test]
fn ids_and_headers_without_addresses_are_not_encoded() {
    let id = format!("<{}@b>", "a".repeat(100));
    let headers = format!("{{references: '{id}', to: 'nobody:;', content-type: text/own}}");
    let content = mail(&format!("to: a@b, headers: {headers}"), &templates()).content;
    assert!(content.contains(&id) && content.contains("To: nobody:;\r\n"), "{content}");
    assert!(!content.contains("text/own"), "{content}");
}

/// Some servers take a dot between bare line breaks for the end of the mail.
#[test]
fn a_mail_has_no_bare_line_breaks() {
    for start in ["a", "ä", &"word ".repeat(300)] {
        for end in ["\n.\nb", "\r.\rb", "\r\n.\nb", "\r"] {
            let text = format!("{start} and some more words that need no encoding{end}");
            let content = mail(&format!("to: a@b, html: '', text: {text:?}"), &templates()).content;
            assert!(content.is_ascii() && !content.replace("\r\n", "").contains(['\r', '\n']), "{content:?}");
        }
    }
}
