//! Groups of rules of Grafana in the keys of a rule file.

use super::condition::{Translator, absence};
use super::math::Math;
use super::{Report, RuleCheck, list, scalar_text, text};
use base::{Error, Result};
use regex::{Captures, Regex};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// Label that leads the alerts of a rule to the contact point that it names. Its value is the number of the route.
const ROUTE_LABEL: &str = "grafana_route";

/// `$values.B`, `$values.B.Value` and `$values.B.Labels`, also with `index`.
static VALUES: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r#"(?:\$values\.(\w+)|\(\s*index \$values "([^"]*)"\s*\)|index \$values "([^"]*)")(\.Value|\.Labels)?"#).ok()
});

/// Returns the groups, and routes for the rules that name a contact point.
pub fn translate(groups: &[&Value], check: RuleCheck<'_>, report: &mut Report) -> (Vec<Value>, Vec<Value>) {
    let (mut translated, mut settings) = (Vec::new(), Vec::new());
    for group in groups {
        let (folder, mut rules) = (text(group, "folder"), Vec::new());
        for rule in list(group, "rules") {
            let title = text(rule, "title");
            let mut notes = BTreeSet::new();
            let own = rules_of(rule, labels(rule, folder, &mut settings), &mut notes);
            match own.and_then(|own| own.iter().try_for_each(check).map(|()| own)) {
                Ok(own) => {
                    rules.extend(own);
                    report.changed.extend(notes.iter().map(|note| format!("rule {title:?}: {note}")));
                }
                Err(reason) => report.left_out.push(format!("rule {title:?}: {reason}")),
            }
        }
        if !rules.is_empty() {
            // Groups of different folders may have the same name.
            let name = format!("{folder}/{}", text(group, "name"));
            let interval = group.get("interval").map_or("1m".to_owned(), scalar_text);
            translated
                .push(json!({"name": name.trim_start_matches('/'), "interval": interval, "rules": rules}));
        }
    }
    let route = |(number, settings): (usize, &Value)| {
        let mut route = settings.as_object().cloned().unwrap_or_default();
        route.insert("matchers".to_owned(), json!([format!("{ROUTE_LABEL}=\"{number}\"")]));
        Value::Object(route)
    };
    (translated, (1..).zip(settings).map(route).collect())
}

/// Labels of `rule`. Adds its notification settings to `settings`, unless they are there.
fn labels<'a>(rule: &'a Value, folder: &str, settings: &mut Vec<&'a Value>) -> Map<String, Value> {
    let mut labels = rule["labels"].as_object().cloned().unwrap_or_default();
    if !folder.is_empty() && rule["record"].is_null() {
        labels.insert("grafana_folder".to_owned(), folder.into());
    }
    if let Some(own) = rule.get("notification_settings").filter(|own| own.is_object()) {
        let at = settings.iter().position(|known| *known == own).unwrap_or_else(|| {
            settings.push(own);
            settings.len() - 1
        });
        labels.insert(ROUTE_LABEL.to_owned(), (at + 1).to_string().into());
    }
    labels
}

/// The rule itself, and one for the case that its queries have no data.
fn rules_of(
    rule: &Value,
    labels: Map<String, Value>,
    notes: &mut BTreeSet<&'static str>,
) -> Result<Vec<Value>> {
    let mut translator = Translator::new(list(rule, "data"));
    if let metric @ [_, ..] = text(rule, "record.metric").as_bytes() {
        let expr = translator.value(&Math::Reference(text(rule, "record.from").to_owned()))?;
        notes.extend(translator.notes);
        return match rule["isPaused"] == true {
            true => Err(Error::invalid("it is paused, which a recording rule cannot be")),
            false => {
                Ok(vec![json!({"record": String::from_utf8_lossy(metric), "expr": expr, "labels": labels})])
            }
        };
    }
    let (title, condition) = (text(rule, "title"), text(rule, "condition"));
    let expr = translator.condition(&Math::Reference(condition.to_owned()))?;
    let mut annotations = rule["annotations"].as_object().cloned().unwrap_or_default();
    annotations.retain(|name, _| !name.starts_with("__"));
    if rule["isPaused"] == true {
        annotations.insert("trefoil_paused".to_owned(), "true".into());
    }
    let mut names = BTreeSet::new();
    let (labels, mut annotations) = (templates(labels, &mut names), templates(annotations, &mut names));
    if names.len() > 1 || names.contains(condition) || (!names.is_empty() && translator.queries.len() > 1) {
        notes.insert("$values has become $value, which is the left side of the comparison; check the texts");
    }
    let mut alert = json!({"alert": title, "expr": expr, "labels": labels, "annotations": annotations});
    for (key, name) in
        [("for", "for"), ("keepFiringFor", "keep_firing_for"), ("keep_firing_for", "keep_firing_for")]
    {
        if let Some(period) = rule.get(key).filter(|period| !period.is_null()) {
            alert[name] = scalar_text(period).into();
        }
    }
    if text(rule, "execErrState") == "Alerting" {
        notes
            .insert("it does not fire when its query fails; the server's own alerts tell of rules that fail");
    }
    notes.extend(translator.notes);
    let absences: Vec<_> = translator.queries.iter().map(|query| format!("({})", absence(query))).collect();
    let mut without_data = alert.clone();
    annotations.retain(|name, _| name == "trefoil_paused" || name == "runbook_url");
    annotations.insert("summary".to_owned(), "The query of this rule has no data".into());
    (without_data["expr"], without_data["annotations"]) = (absences.join(" or ").into(), annotations.into());
    match text(rule, "noDataState") {
        _ if absences.is_empty() => return Ok(vec![alert]),
        "OK" | "KeepLast" => return Ok(vec![alert]),
        "Alerting" => without_data["labels"]["grafana_state_reason"] = "NoData".into(),
        _ => {
            (without_data["alert"], without_data["labels"]["rulename"]) =
                ("DatasourceNoData".into(), title.into())
        }
    }
    Ok(vec![alert, without_data])
}

/// `texts` with Prometheus' variables instead of `$values`. Adds the names of the queries whose values they show to `names`.
fn templates(texts: Map<String, Value>, names: &mut BTreeSet<String>) -> Map<String, Value> {
    let Some(values) = &*VALUES else { return texts };
    let mut variable = |found: &Captures<'_>| {
        if found.get(4).is_some_and(|field| field.as_str() == ".Labels") {
            return "$labels";
        }
        names.extend((1..4).find_map(|group| found.get(group)).map(|name| name.as_str().to_owned()));
        "$value"
    };
    let translate =
        |(name, text): (String, Value)| (name, values.replace_all(&scalar_text(&text), &mut variable).into());
    texts.into_iter().map(translate).collect()
}
