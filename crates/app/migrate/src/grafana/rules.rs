//! Translates Grafana's rule groups into the keys of a rule file.

use super::condition::{NoData, Operand, Translator};
use super::math::Math;
use super::texts::{interpolate, template};
use super::{Report, RuleCheck, Variables, list, scalar_text, text};
use base::{Error, Result};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// The label that routes a rule's alerts to the contact point that the rule names. Its value is the number of the route.
const ROUTE_LABEL: &str = "grafana_route";

/// Notes that make the import fail even though the rule is written, because the rule may stay silent while Grafana's fires.
const FAILING_NOTES: [&str; 5] =
    [UNCERTAIN_PAIRS, OVERWRITTEN_LABEL, FIRES_ON_ERROR, KEEPS_LAST_STATE, RECOVERY_THRESHOLD];
const FIRES_ON_ERROR: &str = "it is written without execErrState: Alerting, so it does not fire when its query fails; \
    send RuleGroupFrozen to the same receiver";
const KEEPS_LAST_STATE: &str = "it is written without noDataState: KeepLast, so its alerts are resolved when the data ends; \
    set keep_firing_for to the longest gap in the data";
const RECOVERY_THRESHOLD: &str = "it is written without its recovery threshold, so a value between the two thresholds ends \
    a pending or firing alert; set keep_firing_for, or move the threshold";
const OVERWRITTEN_LABEL: &str = "it is written, but one of its labels overwrites a label by which its query is grouped, so it \
    fails whenever two series become equal; rename the label, or remove it from by (…)";
const UNCERTAIN_PAIRS: &str = "it is written, but may never fire, because the labels by which Grafana pairs the series of its \
    queries depend on the data; check that its expression has results, or group each query with by (…)";

/// Difference that all rules share.
const QUERY_ERRORS: &str = "a rule whose query fails starts no alert of its own, such as DatasourceError; \
    RuleGroupFrozen reports outages and timeouts, and cortex_prometheus_rule_evaluation_failures_total counts errors";

/// Returns the groups, and routes for the rules that name a contact point.
pub fn translate(
    groups: &[&Value],
    check: RuleCheck<'_>,
    variables: Variables<'_>,
    report: &mut Report,
) -> (Vec<Value>, Vec<Value>) {
    let mut translated = Vec::new();
    let mut settings = Vec::new();
    for group in groups {
        let folder = text(group, "folder").replace("$$", "$");
        let mut rules = Vec::new();
        for rule in list(group, "rules") {
            let title = text(rule, "title");
            let mut notes = BTreeSet::new();
            let own = interpolated(rule, variables)
                .and_then(|rule| rules_of(&rule, labels(&rule, &folder, &mut settings), &mut notes));
            match own.and_then(|own| own.iter().try_for_each(check).map(|()| own)) {
                Ok(own) => {
                    rules.extend(own);
                    let failing = FAILING_NOTES.into_iter().filter(|note| notes.remove(*note));
                    report.left_out.extend(failing.map(|note| format!("rule {title:?}: {note}")));
                    report.changed.extend(notes.iter().map(|note| format!("rule {title:?}: {note}")));
                }
                Err(reason) => report.left_out.push(format!("rule {title:?}: {reason}")),
            }
        }
        if !rules.is_empty() {
            // Groups of different folders may have the same name.
            let name = format!("{folder}/{}", text(group, "name").replace("$$", "$"));
            let interval = group.get("interval").map_or("1m".to_owned(), scalar_text);
            translated
                .push(json!({"name": name.trim_start_matches('/'), "interval": interval, "rules": rules}));
        }
    }
    if !translated.is_empty() {
        report.changed.push(QUERY_ERRORS.to_owned());
    }
    let route = |(number, settings): (usize, Value)| {
        let mut route = settings.as_object().cloned().unwrap_or_default();
        route.insert("matchers".to_owned(), json!([format!("{ROUTE_LABEL}=\"{number}\"")]));
        Value::Object(route)
    };
    (translated, (1..).zip(settings).map(route).collect())
}

/// Returns the labels of `rule`. If the rule has its own notification settings, they are added to `settings`
/// unless they are already there, and the label `grafana_route` gets their position, counted from 1.
fn labels(rule: &Value, folder: &str, settings: &mut Vec<Value>) -> Map<String, Value> {
    let mut labels = rule["labels"].as_object().cloned().unwrap_or_default();
    if !folder.is_empty() && rule["record"].is_null() {
        labels.insert("grafana_folder".to_owned(), folder.into());
    }
    if let Some(own) = rule.get("notification_settings").filter(|own| own.is_object()) {
        let at = settings.iter().position(|known| known == own).unwrap_or_else(|| {
            settings.push(own.clone());
            settings.len() - 1
        });
        labels.insert(ROUTE_LABEL.to_owned(), (at + 1).to_string().into());
    }
    labels
}

/// Returns the translated rule, followed by the rules that fire when its queries have no data, one for each
/// data source.
///
/// The latter depend on `noDataState`: there are none for `OK` and `KeepLast`, they keep the rule's name for
/// `Alerting`, and they are called `DatasourceNoData` otherwise.
fn rules_of(
    rule: &Value,
    mut labels: Map<String, Value>,
    notes: &mut BTreeSet<&'static str>,
) -> Result<Vec<Value>> {
    let mut translator = Translator::new(list(rule, "data"));
    let title = text(rule, "title");
    let metric = text(rule, "record.metric");
    let operand = match metric {
        "" => translator.condition(&Math::Reference(text(rule, "condition").to_owned()))?,
        _ => translator.reference(text(rule, "record.from"))?,
    };
    let expr = translator.finish(&operand);
    let no_data = translator.no_data();
    notes.extend(translator.has_uncertain_pairs.then_some(UNCERTAIN_PAIRS));
    notes.extend(translator.has_recovery_threshold.then_some(RECOVERY_THRESHOLD));
    notes.extend(translator.notes);
    if !metric.is_empty() {
        notes.extend(labels.keys().any(|name| operand.is_grouped_by(name)).then_some(OVERWRITTEN_LABEL));
        return if rule["isPaused"] == true {
            Err(Error::invalid("it is paused, which a recording rule cannot be"))
        } else {
            Ok(vec![json!({"record": metric, "expr": expr, "labels": labels})])
        };
    }
    let mut annotations = rule["annotations"].as_object().cloned().unwrap_or_default();
    annotations.retain(|name, _| !name.starts_with("__"));
    if rule["isPaused"] == true {
        annotations.insert("trefoil_paused".to_owned(), "true".into());
    }
    for value in labels.values_mut().chain(annotations.values_mut()) {
        *value = template(&scalar_text(value), list(rule, "data"), operand.shown.as_deref(), notes)?.into();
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
        notes.insert(FIRES_ON_ERROR);
    }
    if text(rule, "noDataState") == "KeepLast" {
        notes.insert(KEEPS_LAST_STATE);
    }
    let mut without_data = alert.clone();
    keep_overwritten_labels(&mut alert, rule, &operand);
    annotations.retain(|name, _| name == "trefoil_paused" || name == "runbook_url");
    annotations.insert("summary".to_owned(), "The query of this rule has no data".into());
    without_data["annotations"] = annotations.into();
    match text(rule, "noDataState") {
        "OK" | "KeepLast" => return Ok(vec![alert]),
        "Alerting" => without_data["labels"]["grafana_state_reason"] = "NoData".into(),
        _ => {
            (without_data["alert"], without_data["labels"]["rulename"]) =
                ("DatasourceNoData".into(), title.into());
        }
    }
    let of_sources = no_data.into_iter().map(|condition| no_data_rule(without_data.clone(), condition));
    Ok(std::iter::once(alert).chain(of_sources).collect())
}

/// If a label of Grafana's `rule` overwrites a series label, copies the series label to `series_NAME`. Otherwise two series could become
/// one alert, which fails the whole evaluation. An alert gets no copy of a label that its series lacks.
fn keep_overwritten_labels(alert: &mut Value, rule: &Value, operand: &Operand) {
    let names = rule["labels"].as_object().into_iter().flat_map(Map::keys);
    for name in names.filter(|name| operand.may_have_label(name) && !name.starts_with("__")) {
        let labels = &mut alert["labels"];
        let copy = format!("series_{name}");
        let keeps_value = scalar_text(&labels[name]).replace(' ', "") == format!("{{{{$labels.{name}}}}}");
        if !keeps_value && labels.get(&copy).is_none() {
            labels[copy] = format!("{{{{ index $labels {} }}}}", json!(name)).into();
        }
    }
}

/// Completes `rule` with `condition`, and with the labels by which policies route Grafana's alerts on missing data.
fn no_data_rule(mut rule: Value, condition: NoData) -> Value {
    rule["expr"] = condition.expr.into();
    for (name, value) in [("datasource_uid", condition.source_uid), ("ref_id", condition.ref_ids)] {
        if !value.is_empty() && rule["labels"][name].is_null() {
            rule["labels"][name] = value.into();
        }
    }
    rule
}

/// Returns `rule` with the environment variables in its title and labels expanded, as Grafana's provisioning
/// does. Queries and annotations stay unchanged.
fn interpolated(rule: &Value, variables: Variables<'_>) -> Result<Value> {
    let mut rule = rule.clone();
    if let Some(title) = rule.get_mut("title") {
        *title = interpolate(&scalar_text(title), variables)?.into();
    }
    for value in rule.get_mut("labels").and_then(Value::as_object_mut).into_iter().flat_map(Map::values_mut) {
        *value = interpolate(&scalar_text(value), variables)?.into();
    }
    Ok(rule)
}
