"""Settings of integrations, with a template in every field that Alertmanager formats. All addresses are those of the stand-in."""

from random import Random
from typing import Any

Json = dict[str, Any]

# Every request has this text somewhere, so that it can be assigned to its group.
GROUP = "GROUP{{ .RouteLabels.id }}{{ range .GroupLabels.Values }}.{{ . }}{{ end }}END"
TEMPLATES = (
    "{{ .Status | toUpper }} for {{ .Receiver | title }}",
    "{{ .Alerts.Firing | len }} firing and {{ len .Alerts.Resolved }} resolved",
    "{{ range .Alerts }}{{ .Labels.instance }}:{{ .Status | printf `%.1s` }}{{ end }}",
    "first {{ (index .Alerts 0).Annotations.summary }}",
    "id {{ (index .Alerts 0).Fingerprint }}",
    '{{ or .CommonAnnotations.summary "several problems" }}',
    'of {{ (.CommonLabels.Remove .GroupLabels.Names).Names | join "/" }}.',
    "by{{ range .GroupLabels.SortedPairs }} {{ .Name }}{{ end }}",
    '{{ if match "^crit" .CommonLabels.severity }}urgent{{ else }}later{{ end }}',
    'on {{ reReplaceAll "(.*)-(.*)" "$2 of $1" .CommonLabels.instance }}.',
    "{{ .ExternalURL }}/?q={{ .CommonAnnotations.summary | urlquery }}",
)
WORD = "key-{{ .Status }}"


def choice_by_severity(critical: str, other: str) -> str:
    return '{{ if eq .CommonLabels.severity "critical" }}' + critical + "{{ else }}" + other + "{{ end }}"


def integrations(random: Random, url: str) -> dict[str, Json]:
    """Returns the settings of each kind of integration."""

    def texts(names: str) -> Json:
        return {name: f"{name} {random.choice(TEMPLATES)}" for name in names.split()}

    attachment = {**texts("title title_link color image_url thumb_url"), "fields": [texts("title value")], "text": GROUP}
    chat = {**attachment, **texts("channel username pretext footer fallback icon_emoji icon_url")}
    button = {**texts("type text style name value"), "confirm": texts("text title ok_text dismiss_text")}
    return {
        "webhook": random.choice(
            [
                {"url": f"{url}/{GROUP}", "max_alerts": 1},
                {"url": url, "payload": {"group": GROUP, "count": "{{ len .Alerts }}", WORD: "{{ .Status | toJson }}"}},
                {"url": url, "payload": {"group": GROUP, "alerts": "{{ .Alerts | toJson }}", "list": [texts("a b")]}},
            ]
        ),
        "slack": {"api_url": url, **chat, **texts("message_text callback_id"), "actions": [button]},
        "mattermost": {
            "webhook_url": url,
            **chat,
            **texts("author_name author_link author_icon footer_icon type"),
            "props": texts("card"),
            "priority": {"priority": choice_by_severity("urgent", "important")},
        },
        "rocketchat": {
            "api_url": url,
            "token": "token",
            "token_id": "id",
            **attachment,
            **texts("channel emoji icon_url message_text"),
            "actions": [texts("text url msg")],
        },
        "pagerduty": {
            "url": url,
            "routing_key": WORD,
            "group": GROUP,
            "severity": choice_by_severity("critical", "info"),
            **texts("client client_url description source class component"),
            "details": {**texts("firing resolved"), "labels": "{{ .CommonLabels | toJson }}"},
            "images": [texts("src alt href")],
            "links": [texts("href text")],
        },
        "opsgenie": {
            "api_url": url,
            "api_key": WORD,
            "source": GROUP,
            "priority": choice_by_severity("P1", "P4"),
            "tags": '{{ .CommonLabels.Values | join "," }}',
            **texts("message description entity actions note"),
            "details": texts("detail"),
            "responders": [{"type": choice_by_severity("teams", "user"), **texts("name")}],
        },
        "victorops": {
            "api_url": url,
            "api_key": "key",
            "routing_key": WORD,
            "state_message": GROUP,
            "message_type": choice_by_severity("CRITICAL", "WARNING"),
            **texts("entity_display_name monitoring_tool"),
            "custom_fields": texts("custom"),
        },
        "incidentio": {"url": url, "alert_source_token": "token", "metadata": {"group": GROUP, **texts("detail")}},
        "discord": {"webhook_url": url, "message": GROUP, **texts("title content")},
        "msteams": {"webhook_url": url, "text": GROUP, **texts("title summary")},
        "msteamsv2": {"webhook_url": url, "text": GROUP, **texts("title")},
        "telegram": {"api_url": url, "bot_token": "token", "chat_id": 1, "message": f"{GROUP} {random.choice(TEMPLATES)}"},
        "webex": {"api_url": url, "message": GROUP, "room_id": WORD, "http_config": {"authorization": {"credentials": "key"}}},
    }


def receiver(random: Random, name: str, url: str) -> Json:
    """Returns a receiver with a plain webhook, the witness of all that happens in its groups, and one random integration."""
    settings: Json = {"name": name, "webhook_configs": [{"url": f"{url}/witness/{GROUP}"}]}
    kind, integration = random.choice(list(integrations(random, f"{url}/service").items()))
    if random.random() < 0.5:
        integration["send_resolved"] = random.random() < 0.5
    settings.setdefault(f"{kind}_configs", []).append(integration)
    return settings
