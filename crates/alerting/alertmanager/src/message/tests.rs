use super::*;
use crate::alert::tests::alert;

/// A notification at second 100 about one firing alert and one that was resolved at second 50.
pub fn message() -> Message {
    Message {
        receiver: "team".to_owned(),
        group_key: "{}:{alertname=\"Disk<1>\"}".to_owned(),
        group_labels: Labels::from_pairs([("alertname", "Disk<1>")]),
        route_labels: Labels::from_pairs([("book", "<b>")]),
        reason: Reason::NewAlerts,
        alerts: vec![alert("Disk<1>", "a", 10, 500, 90), alert("Disk<1>", "b", 10, 50, 50)],
        omitted: None,
        original_hash: None,
        external_url: "http://trefoil/alertmanager".to_owned(),
        now_ns: 100_000_000_000,
    }
}

fn format(text: &str, markup: Markup) -> String {
    let files =
        BTreeMap::from([("own.tmpl".to_owned(), "{{ define \"own\" }}<{{ .Status }}>{{ end }}".to_owned())]);
    Templates::parse(&files).unwrap().format(text, &message(), markup).unwrap()
}

#[test]
fn templates_see_the_data_of_alertmanager() {
    for (template, expected) in [
        ("{{ .Receiver }} {{ .Status }} {{ .ExternalURL }}", "team firing http://trefoil/alertmanager"),
        ("{{ template \"own\" . }}", "<firing>"),
        ("{{ len .Alerts }} {{ len .Alerts.Firing }} {{ .Alerts.Resolved | len }}", "2 1 1"),
        ("{{ range .Alerts }}{{ .Labels.host }}={{ .Status }} {{ end }}", "a=firing b=resolved "),
        ("{{ .CommonLabels.alertname }}{{ .CommonLabels.host }}", "Disk<1>"),
        ("{{ range .CommonLabels.SortedPairs }}{{ .Name }}:{{ .Value }}{{ end }}", "alertname:Disk<1>"),
        ("{{ (index .Alerts 0).Labels.Names | join \",\" }}", "alertname,host"),
        ("{{ ((index .Alerts 0).Labels.Remove (stringSlice \"alertname\")).Values | join \",\" }}", "a"),
        ("{{ .CommonAnnotations.summary | toUpper }}", "IT IS DOWN"),
        ("{{ (index .Alerts.Resolved 0).EndsAt.Unix }}", "50"),
        ("{{ (index .Alerts 0).StartsAt | date \"15:04:05\" }}", "00:00:10"),
        ("{{ reReplaceAll \"D(.)sk\" \"$1\" .GroupLabels.alertname }}", "i<1>"),
        ("{{ if match \"^Disk\" .GroupLabels.alertname }}yes{{ end }}", "yes"),
        ("{{ title \"a b\" }} {{ trimSpace \" x \" }}", "A B x"),
        ("{{ template \"slack.default.title\" . }}", "[FIRING:1] Disk<1>"),
        ("{{ routeLabels \"book\" }}{{ routeLabels \"none\" }} {{ .RouteLabels.book }}", "<b> <b>"),
        ("{{ .NotificationReason }}", "new alerts added"),
        (
            "{{ (toDate \"2006-01-02\" \"1970-01-02\").Unix }} {{ base64decode (base64encode \"a?>\") }}",
            "86400 a?>",
        ),
    ] {
        assert_eq!(format(template, Markup::Plain), expected, "{template}");
    }
    assert_eq!(format("{{ routeLabels \"book\" }}", Markup::Html), "&lt;b&gt;");
    assert_eq!(format("<b>{{ .GroupLabels.alertname }}</b>", Markup::Html), "<b>Disk&lt;1&gt;</b>");
    assert_eq!(format("{{ .GroupLabels.alertname | safeHtml }}", Markup::Html), "Disk<1>");
}

#[test]
fn html_is_escaped_where_it_is_printed() {
    let labels = [("v", "R&D \"a\"<b>'"), ("u", "http://p/g?q=a b&x=%41%zz'"), ("j", "JavaScript:x")];
    let message = Message { group_labels: Labels::from_pairs(labels), ..message() };
    let templates = Templates::parse(&BTreeMap::new()).unwrap();
    let variables = "{{ $v := .GroupLabels.v }}{{ $u := .GroupLabels.u }}{{ $j := .GroupLabels.j }}";
    for (text, expected) in [
        ("{{ if eq (slice $v 0 4) `R&D ` }}ours{{ end }} {{ len $v }}", "ours 11"),
        ("{{ $v | toUpper }}", "R&amp;D &#34;A&#34;&lt;B&gt;&#39;"),
        ("{{ $v | html }}", "R&amp;D &#34;a&#34;&lt;b&gt;&#39;"),
        ("{{ `<br>` }}{{ $x := safeHtml `<br>&lt;` }}{{ $x }}", "&lt;br&gt;<br>&lt;"),
        ("{{ printf `<i>%s</i>` (html `<`) | safeHtml }}{{ safeHtml `<` | toUpper }}", "<i>&lt;</i>&lt;"),
        ("{{ (dict).none }}", ""),
        ("<a href=\"/?q={{ $v }}\">", "<a href=\"/?q=R%26D%20%22a%22%3cb%3e%27\">"),
        ("<a href=\"/?q={{ $v | urlquery }}\">", "<a href=\"/?q=R%26D+%22a%22%3Cb%3E%27\">"),
        ("<img src='/a/{{ $j }}/{{ $v }}'>", "<img src='/a/JavaScript:x/R&amp;D%20%22a%22%3cb%3e%27'>"),
        (
            "<a href=\"{{ $u }}\">{{ $u }}</a>",
            "<a href=\"http://p/g?q=a%20b&amp;x=%41%25zz%27\">http://p/g?q=a b&amp;x=%41%zz&#39;</a>",
        ),
        ("<a id=a HREF = '{{ $j }}'>", "<a id=a HREF = '#ZgotmplZ'>"),
        ("<a href='{{ `java` }}{{ `script:x` }}'>", "<a href='java#ZgotmplZ'>"),
        ("<a href='{{ $j | safeUrl }}'>", "<a href='JavaScript:x'>"),
        ("<a href='http://{{ `host:80` }}'>", "<a href='http://host:80'>"),
        ("<a title='>{{ safeHtml `'` }}' id={{ `a b=` }}>", "<a title='>&#39;' id=a&#32;b&#61;>"),
        ("1 < 2 href='{{ $j }} a'", "1 < 2 href='JavaScript:x a'"),
    ] {
        for markup in [Markup::Html, Markup::TelegramHtml] {
            let html = templates.format(&format!("{variables}{text}"), &message, markup).unwrap();
            assert_eq!(html, expected, "{text}");
        }
    }
}

#[test]
fn the_default_texts_name_the_alerts() {
    let text = format("{{ template \"telegram.default.message\" . }}", Markup::Plain);
    assert!(
        text.starts_with("Alerts Firing:\nIt is down\nLabels:\n - alertname = Disk<1>\n - host = a\n"),
        "{text}"
    );
    assert!(text.contains("Alerts Resolved:\nIt is down\n"), "{text}");
    let html = format("{{ template \"email.default.html\" . }}", Markup::Html);
    assert!(html.contains("Disk&lt;1&gt;") && !html.contains("<1>"), "{html}");
}

/// A message about alerts of different rules, which have these values.
fn message_with_values(values: &[f64]) -> Message {
    let alerts = values.iter().enumerate().map(|(at, value)| Alert {
        value: Some(*value),
        annotations: Labels::from_pairs([("summary", format!("Summary {at}").as_str())]),
        generator_url: format!("http://trefoil/graph/{at}"),
        ..alert(&format!("Rule{at}"), "a", 10, 500, 90)
    });
    Message { alerts: alerts.collect(), group_labels: Labels::default(), ..message() }
}

#[test]
fn each_default_text_has_the_name_summary_value_and_link_of_each_alert() {
    let templates = Templates::parse(&BTreeMap::new()).unwrap();
    let message = message_with_values(&[0.64812, 1_234_567.0]);
    let chats = ["slack", "mattermost", "rocketchat", "msteams", "msteamsv2"]
        .map(|name| format!("{name}.default.text"));
    let others = ["discord", "telegram", "webex", "wechat", "pushover", "sns"]
        .map(|name| format!("{name}.default.message"));
    for name in chats.iter().chain(&others).map(String::as_str).chain(["email.default.html"]) {
        let text =
            templates.format(&format!("{{{{ template {name:?} . }}}}"), &message, Markup::Plain).unwrap();
        for part in ["Rule0", "Summary 0", "0.6481", "graph/0", "Rule1", "Summary 1", "1.235M", "graph/1"] {
            assert!(text.contains(part), "{name} lacks {part}: {text}");
        }
    }
}

#[test]
fn values_are_short_and_a_long_list_says_that_it_is_cut() {
    let templates = Templates::parse(&BTreeMap::new()).unwrap();
    let format = |text: &str, values: &[f64]| {
        templates.format(text, &message_with_values(values), Markup::Slack).unwrap()
    };
    let values = [0.0, 3.0, -0.5, 9999.0, 12_340.0, f64::INFINITY];
    assert_eq!(format("{{ range .Alerts }}{{ .Value }} {{ end }}", &values), "0 3 -0.5 9999 12.34k +Inf ");
    let slack = "{{ template \"slack.default.text\" . }}";
    assert_eq!(
        format(slack, &[0.0]),
        "*Rule0* · host=a\nSummary 0\nValue: 0\n<http://trefoil/graph/0|Open on trefoil>\n"
    );
    assert!(!format(slack, &[1.0; 10]).contains("Not all"));
    let text = format(slack, &[1.0; 11]);
    assert!(
        text.ends_with("graph/9|Open on trefoil>\n\nNot all alerts are listed: 11 firing, 0 resolved\n"),
        "{text}"
    );
}

#[test]
fn an_own_definition_replaces_a_default_text() {
    let own = "{{ define \"slack.default.text\" }}own{{ end }}{{ define \"__text_alert_list_markdown\" }}list {{ end }}";
    let templates = Templates::parse(&BTreeMap::from([("own.tmpl".to_owned(), own.to_owned())])).unwrap();
    let format = |text| templates.format(text, &message_with_values(&[1.0]), Markup::Plain).unwrap();
    assert_eq!(format("{{ template \"slack.default.text\" . }}"), "own");
    assert!(format("{{ template \"mattermost.default.text\" . }}").contains("list Value: 1"));
}

#[test]
fn errors_of_templates_are_named() {
    let templates = Templates::parse(&BTreeMap::new()).unwrap();
    for text in ["{{ template \"none\" . }}", "{{ .Nothing }}", "{{ nothing }}", "{{ if }}"] {
        assert!(templates.format(text, &message(), Markup::Plain).is_err(), "{text}");
    }
    let files = BTreeMap::from([("a.tmpl".to_owned(), "{{ define }}".to_owned())]);
    assert!(Templates::parse(&files).unwrap_err().to_string().contains("a.tmpl"));
}

#[test]
fn labels_of_a_route_read_each_other() {
    let texts = [
        ("a", "{{ routeLabels \"b\" }} on {{ .GroupLabels.alertname }}"),
        ("b", "{{ .Status }} {{ .NotificationReason }}"),
        ("cycle", "{{ routeLabels \"other\" }}"),
        ("other", "{{ routeLabels \"cycle\" }}"),
    ];
    let texts = texts.map(|(name, text)| (name.to_owned(), text.to_owned())).into();
    let message = Message { reason: Reason::Unknown, ..message() };
    let labels = Templates::parse(&BTreeMap::new()).unwrap().route_labels(&texts, &message);
    let expected = Labels::from_pairs([("a", "firing unknown on Disk<1>"), ("b", "firing unknown")]);
    assert_eq!(labels, expected, "a cycle has no value");
}

#[test]
fn own_templates_can_use_the_common_ones() {
    let text = "{{ template \"__text_alert_list\" .Alerts.Firing }}";
    let expected = "Labels:\n - alertname = Disk<1>\n - host = a\nAnnotations:\n - summary = It is down\nSource: http://trefoil/graph\n";
    assert_eq!(format(text, Markup::Plain), expected);
    let markdown = format("{{ template \"__text_alert_list_markdown\" .Alerts.Firing }}", Markup::Plain);
    assert!(markdown.contains("\n\nAnnotations:\n - summary"), "{markdown}");
    for name in [
        "__description",
        "__subject",
        "__alertmanagerURL",
        "wechat.default.agent_id",
        "rocketchat.default.alias",
    ] {
        format(&format!("{{{{ template \"{name}\" . }}}}"), Markup::Plain);
    }
    assert_eq!(format("{{ template \"slack.default.color\" . }}", Markup::Plain), "danger");
}

#[test]
fn the_worst_alert_decides_about_the_priority() {
    let templates = Templates::parse(&BTreeMap::new()).unwrap();
    for (severities, expected) in [
        (&["warning", "critical", "info"][..], "High"),
        (&["info", "warning", "info"], "Medium"),
        (&["info"], "Low"),
        (&["page"], ""),
    ] {
        let alerts = severities.iter().map(|severity| {
            let alert = alert("A", "a", 10, 500, 90);
            let labels = Labels::from_pairs([("alertname", "A"), ("severity", severity)]);
            Alert { labels, ..alert }
        });
        let message = Message { alerts: alerts.collect(), ..message() };
        let text = "{{ template \"jira.default.priority\" . }}";
        assert_eq!(templates.format(text, &message, Markup::Plain).unwrap(), expected);
    }
}

/// A tenant's template must not take all memory, nor end the process.
#[test]
fn work_is_bounded() {
    let error = |text: &str| {
        let templates = Templates::parse(&BTreeMap::new()).unwrap();
        templates.format(text, &message(), Markup::Plain).unwrap_err().to_string()
    };
    for (text, expected) in [
        ("{{ repeat 10000 (repeat 10000 `x`) }}", "longer than"),
        (
            "{{ $l := list 1 }}{{ range 60 }}{{ $l = list $l $l }}{{ end }}{{ $l }}",
            "more than 1000000 elements",
        ),
        ("{{ $l := list 1 }}{{ range 900000 }}{{ $l = list $l }}{{ end }}", "200 levels"),
        ("{{ $d := dict }}{{ range 900000 }}{{ $d = dict `a` $d }}{{ end }}", "200 levels"),
        ("{{ $l := list $ }}{{ range 14 }}{{ $l = list $l $l }}{{ end }}{{ $l }}", "longer than"),
        ("{{ $l := list $ }}{{ range 14 }}{{ $l = list $l $l }}{{ end }}{{ toJson $l }}", "longer than"),
        ("{{ $l := list $ }}{{ range 14 }}{{ $l = list $l $l }}{{ end }}{{ join `,` $l }}", "longer than"),
    ] {
        assert!(error(text).contains(expected), "{text}: {}", error(text));
    }
}
